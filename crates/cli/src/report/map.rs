//! The results in the structure of the map that Maelstrom prints at the end of a test, with the same order,
//! nesting and names (maelstrom/src/maelstrom/core.clj). Names have underscores in place of hyphens here.
//!
//! `:perf`, `:timeline` and `:exceptions` are left out: they are about plots, and about errors of Maelstrom
//! itself.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::validity::Validity;
use rumormill_engine::workload::{Metric, Verdict};
use rumormill_node::ratio::Quotient;
use rumormill_search::{Stats, Summary};
use serde::Serialize;
use serde_json::value::RawValue;

use crate::maelstrom_rules::has_answered_closed_client;

/// The results of a run, with one field for each of Maelstrom's checkers.
#[derive(Serialize)]
pub(super) struct Results<'a> {
    pub(super) stats: &'a Stats,
    pub(super) availability: Availability,
    pub(super) net: Net,
    pub(super) workload: Box<RawValue>,
    valid: Validity,
}

/// The share of operations that succeeded, and whether it meets the bound of the scenario.
#[derive(Serialize)]
pub(super) struct Availability {
    valid: Validity,
    ok_fraction: Quotient,
}

/// Message counts.
/// `clients` counts messages to and from clients, and `servers` those among nodes and services.
#[derive(Serialize)]
pub(super) struct Net {
    all: NetCounts,
    clients: NetCounts,
    servers: NetCounts,
    valid: Validity,
}

/// Numbers of messages sent and received. A duplicate made by the network is not counted as sent.
#[derive(Serialize)]
struct NetCounts {
    send_count: u64,
    recv_count: u64,
    msg_count: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    msgs_per_op: Option<Quotient>,
}

impl<'a> Results<'a> {
    pub(super) fn new(scenario: &Scenario, summary: &'a Summary) -> Results<'a> {
        let Summary { stats, workload, .. } = summary;
        let validity = availability_verdict(scenario, summary).into();
        Results {
            stats,
            availability: Availability { valid: validity, ok_fraction: stats.availability() },
            net: Net::new(summary),
            workload: RawValue::from_string(workload.clone()).expect("the figures are JSON"),
            valid: verdict(scenario, summary).into(),
        }
    }
}

/// Returns the verdict of the whole map.
pub(super) fn verdict(scenario: &Scenario, summary: &Summary) -> Verdict {
    if is_pass_uncertain(scenario, summary) { Verdict::Unknown } else { merge_checkers(scenario, summary) }
}

/// Returns whether the checkers pass the run's history, but Maelstrom would have recorded another one.
pub(super) fn is_pass_uncertain(scenario: &Scenario, summary: &Summary) -> bool {
    merge_checkers(scenario, summary) == Verdict::Pass
        && has_answered_closed_client(&scenario.workload.name, &summary.counters)
}

/// Returns the worst verdict of all checkers (jepsen.checker/merge-valid).
fn merge_checkers(scenario: &Scenario, summary: &Summary) -> Verdict {
    summary.stats.verdict().max(availability_verdict(scenario, summary)).max(summary.maelstrom)
}

pub(super) fn availability_verdict(scenario: &Scenario, summary: &Summary) -> Verdict {
    let share = Metric::Number(summary.stats.availability().as_f64());
    match scenario.expect.bounds.get("availability") {
        Some(Ok(bound)) if !bound.is_satisfied_by(share) => Verdict::Fail,
        Some(_) | None => Verdict::Pass,
    }
}

impl Net {
    fn new(summary: &Summary) -> Net {
        let Summary { counters, greetings: setup_messages, .. } = summary;
        let op_count = counters.invocations;
        let client_sent = setup_messages + op_count + counters.answers;
        let client_received = client_sent - counters.requests_dropped;
        let per_op = |sent| (op_count > 0).then(|| Quotient::from_fraction(sent, op_count));
        let counts = |sent, recv_count, msgs_per_op| NetCounts {
            send_count: sent,
            recv_count,
            msg_count: sent,
            msgs_per_op,
        };

        let all_sent = counters.sent + client_sent;
        Net {
            all: counts(all_sent, counters.delivered + client_received, per_op(all_sent)),
            clients: counts(client_sent, client_received, None),
            servers: counts(counters.sent, counters.delivered, per_op(counters.sent)),
            valid: Verdict::Pass.into(),
        }
    }
}
