//! Runs in which a steady load outlasts one fault. This module draws them, and judges whether the hosts have
//! recovered. The clients begin those steps themselves, so that shrinking does not try to drop thousands.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::variation::set_setting;
use rumormill_engine::sim::fault::{self, Busy, FaultKind, Group, Partition};
use rumormill_engine::sim::network::{Latency, LinkOverride};
use rumormill_engine::workload::{Citation, Problem, RunContext};
use rumormill_node::NodeId;
use rumormill_node::base::id::NodeSet;
use rumormill_node::base::rounded::{format_span, format_time};
use rumormill_node::base::text::format_thousands;
use rumormill_node::rng::{Key, Stream};
use rumormill_node::time::{Span, Time};
use serde::{Deserialize, Serialize};

use super::workload::{Event, Events};
use crate::outline::Outline;
use crate::session::Session;
use crate::{Fault, NetworkFault};

const PROBLEM_KIND: &str = "overload";

/// The setting that marks such a run.
const STEADY_LOAD_KEY: &str = "has_steady_load";

/// The number of cases that share such a run.
const CASES_PER_RUN: u64 = 2;

/// The time from the beginning of the load to the fault, and the bounds of the fault's length.
const LEAD_TIME: Span = Span::from_secs(3);
const FAULT_LENGTHS: [Span; 2] = [Span::from_secs(1), Span::from_secs(8)];

/// The number of the last seconds of the load in which half of the steps must succeed.
const JUDGED_SECONDS: usize = 5;

/// The longest time to recover that such a run outlasts.
const MAX_RECOVERY_TIME: Span = Span::from_secs(120);

/// What has happened to a steady load within one second.
#[derive(Clone, Copy, Debug, Default, Hash, Serialize, Deserialize)]
pub struct LoadSample {
    pub(crate) begun: u64,
    pub(crate) succeeded: u64,
    /// The requests that have no answer at its end. For hosts, these are the open steps.
    pub(crate) waiting: u64,
}

/// Returns the run with a steady load that belongs to the case of a seed, if it has one.
/// `calm` is a scenario of the test without faults.
pub fn draw_overload(session: &dyn Session, calm: impl FnOnce() -> Scenario, seed: u64) -> Option<Scenario> {
    let outline = session.outline();
    let rate: u32 = outline.roles.iter().filter_map(|role| role.steady_rate).sum();
    if rate == 0 || !seed.is_multiple_of(CASES_PER_RUN) {
        return None;
    }

    let stream = &mut Key::new(seed, "overload").stream();
    let mut scenario = Scenario { seed, operations: Some(Vec::new()), settle: Span::from_secs(1), ..calm() };
    let length = stream.span(FAULT_LENGTHS[0], FAULT_LENGTHS[1]);
    let at = Time::ZERO + scenario.warmup + LEAD_TIME;
    let faults =
        draw_fault(session, rate, stream).map(|fault| fault::Fault { at, lasts: Some(length), fault });
    scenario.faults = Vec::from_iter(faults);

    let judged_time = Span::from_secs(JUDGED_SECONDS as u64 + 1);
    let time_limit = LEAD_TIME + length + to_grace(outline, length) + judged_time;
    set_setting(&mut scenario.workload, "time_limit", time_limit);
    set_setting(&mut scenario.protocol, STEADY_LOAD_KEY, true);
    Some(scenario)
}

pub(crate) fn has_steady_load(scenario: &Scenario) -> bool {
    scenario.protocol.config.0.contains(STEADY_LOAD_KEY)
}

/// Draws one of the allowed faults that make work pile up, for all servers or for one.
fn draw_fault(session: &dyn Session, rate: u32, stream: &mut Stream) -> Option<FaultKind> {
    let outline = session.outline();
    let clients = outline.list_clients();
    let mut servers: Vec<_> =
        (0..outline.hosts.len() as u32).map(NodeId).filter(|id| !clients.contains(id)).collect();
    if servers.len() > 1 && stream.below(3) == 0 {
        servers = vec![stream.pick_one(&servers)];
    }
    let allows = |fault| session.allows_for_servers(fault);
    let nodes = || NodeSet::from_nodes(servers.iter().copied());

    // Such a node handles a half to a sixteenth of the load.
    let every = Span::from_nanos((2_000_000_000 << stream.below(4)) / u64::from(rate));
    let latency = Some(Latency::Exponential { mean: Span::from_millis(500) });
    let faults = [
        (allows(Fault::Busy), FaultKind::Busy(Busy { nodes: nodes(), every })),
        (allows(Fault::Pause), FaultKind::Pause(nodes())),
        (allows(Fault::Kill), FaultKind::Kill(nodes())),
        (
            outline.faults.contains(&NetworkFault::Slow),
            FaultKind::Link(LinkOverride { latency, ..LinkOverride::default() }),
        ),
        (
            outline.faults.contains(&NetworkFault::Partition) && !servers.is_empty(),
            FaultKind::Partition(Partition::Groups(vec![Group::Nodes(nodes()), Group::Rest])),
        ),
    ];

    let mut allowed: Vec<_> =
        faults.into_iter().filter_map(|(is_allowed, fault)| is_allowed.then_some(fault)).collect();
    stream.shuffle(&mut allowed);
    allowed.pop()
}

/// Returns the time that the hosts get after faults of this length. As for any step, it includes that length.
fn to_grace(outline: &Outline, length: Span) -> Span {
    MAX_RECOVERY_TIME.min(outline.recovery_time.into()) + length
}

/// Returns the problem of a run in which most steps of the steady load still fail after the time to recover.
/// A queue that drains is no collapse.
pub(super) fn find_collapse(outline: &Outline, events: &Events, context: &RunContext<'_>) -> Option<Problem> {
    let mut samples = Vec::new();
    for (time, node, event) in events {
        if let Event::Load(sample) = event {
            samples.push((*time, *node, *sample));
        }
    }
    let judged: &[_; JUDGED_SECONDS] = samples.last_chunk()?;
    let (first_time, _, _) = judged[0];
    let (last_time, client, _) = judged[JUDGED_SECONDS - 1];

    let faults = context.faults();
    let start = faults.iter().map(|fault| fault.from).min().unwrap_or(Time::ZERO);
    let end = faults.iter().map(|fault| fault.to).fold(start, Time::max);
    let has_had_time = end < first_time && first_time.since(end) >= to_grace(outline, end.since(start));

    let begun: u64 = judged.iter().map(|(.., sample)| sample.begun).sum();
    let succeeded: u64 = judged.iter().map(|(.., sample)| sample.succeeded).sum();
    let queue: Vec<_> = samples.iter().map(|(.., sample)| sample.waiting).collect();
    if !has_had_time || 2 * succeeded >= begun || is_draining(&queue) {
        return None;
    }

    let subject = if faults.is_empty() {
        "the steady load is too much even without a fault".to_owned()
    } else {
        format!(
            "the steady load is still collapsed {} after the fault has ended",
            format_span(last_time.since(end))
        )
    };
    let shown = [0, samples.len() / 3, 2 * samples.len() / 3, samples.len() - 1].map(|index| {
        let (time, _, sample) = samples[index];
        format!("{} at {}", format_thousands(sample.waiting), format_time(time))
    });
    let text = format!(
        "{subject}: in its last {JUDGED_SECONDS} s, {} of {} steps succeeded. The queue of unanswered work was {}. \
         Look for retries without a budget, and for work on requests whose clients have given up",
        format_thousands(succeeded),
        format_thousands(begun),
        shown.join(", ")
    );
    Some(context.cite(Problem::new(PROBLEM_KIND, text), || Citation::at(last_time, client)))
}

/// Returns whether a queue with these lengths, one for each second, shrinks at its end. If it does so slowly,
/// single seconds say little, so its last lengths are also compared with those of some seconds before.
fn is_draining(lengths: &[u64]) -> bool {
    let mut periods = lengths.rchunks_exact(JUDGED_SECONDS);
    let Some(last) = periods.next() else { return false };
    last.is_sorted_by(|earlier, later| earlier > later)
        || periods.nth(1).is_some_and(|earlier| last.iter().max() < earlier.iter().min())
}
