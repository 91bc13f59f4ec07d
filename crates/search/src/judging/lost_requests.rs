//! The rule that a node in Rust answers each request while nothing disturbs it. A scenario demands that with
//! `must_answer`.
//!
//! Followers may ignore clients, so the rule applies only to a node that has served such a request before.

use rumormill_engine::base::hash::IndexMap;
use rumormill_engine::base::rounded::{format_span, format_time};
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Counters;
use rumormill_engine::workload::fault_period::find_first_disturbance;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::{Citation, EntryOf, Outcome, Phase, Problem, Reason, RunContext, Workload};

use super::summary::has_result;

/// The time for which nodes may fail requests after their start or the faults, as during an election.
pub const DEFAULT_RECOVERY_TIME: Span = Span::from_secs(10);

/// Returns the problem of the first request that a node has lost without a cause, and its citation.
pub(super) fn find_lost_request<W: Workload>(
    scenario: &Scenario,
    history: &[EntryOf<W>],
    counters: &Counters,
    context: &RunContext<'_>,
) -> Option<(Problem, Citation)> {
    // Nodes that answer after the timeout are only slow.
    if scenario.must_answer != Some(true) || counters.late > 0 {
        return None;
    }

    let calm = Time::ZERO + DEFAULT_RECOVERY_TIME..find_first_disturbance(context);
    let mut first_results = IndexMap::default();
    for entry in history.iter().filter(|entry| entry.phase == Phase::Storm) {
        let name = W::function(&entry.request);
        if has_result(entry) {
            first_results.entry((entry.node, name)).or_insert(entry);
        }

        let is_lost =
            matches!(entry.outcome, Outcome::Fail(Reason::TimedOut) | Outcome::Info(Reason::TimedOut));
        if is_lost
            && calm.contains(&entry.invoked.at)
            && calm.contains(&entry.completed.at)
            && let Some(served) = first_results.get(&(entry.node, name))
            && served.completed < entry.invoked
        {
            let text = format!(
                "{} did not answer the `{name}` of {} within {}, although there was no fault. Let it answer \
                 or reject each request. If it may drop some, {}, and remove the saved run",
                entry.node,
                format_time(entry.invoked.at),
                format_span(scenario.timeout),
                scenario.traits.wording.advise_key("must_answer", "false")
            );
            let citation = Citation::of(entry.invoked).with(served.invoked);
            return Some((Problem::new(ProblemKind::LostRequest, text), citation));
        }
    }
    None
}
