//! Moves faults and deviations to what the program does now: its syncs, answers and messages.
//!
//! A saved failure has only times.
//! After a change of the program, something else happens at those times, or nothing.

use rumormill_engine::base::hash::{IndexMap, IndexSet};
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::{
    Deviation, DiskEvent, InjectionPointId, InjectionTarget, InputSource, Late, NodeOutage, Sent, When,
};
use rumormill_engine::sim::fault::program::{FaultTiming, ProgramFault};
use rumormill_engine::sim::fault::{Fault, FaultKind, Outage};
use rumormill_engine::sim::{InjectionPoint, Observer, TraceEvent};

use super::pauses::{end_of, extend_storm, is_outage};
use crate::protocol::Protocol;

/// Maximum number of times to which one fault is moved.
const MAX_TIMES: usize = 24;

/// The time within which the packets of a system count as one moment.
const BURST: Span = Span::from_millis(1);

const NANOSECOND: Span = Span::from_nanos(1);

/// The times of a run at which a fault is most likely to do harm, each with its node.
#[derive(Default)]
pub(super) struct Moments {
    /// Late in a sync or a stall, and just after an answer or a call on a file.
    of_work: Vec<(Time, NodeId)>,
    /// Just after a request or a message has been sent.
    of_sending: Vec<(Time, NodeId)>,
    last_sync_starts: IndexMap<NodeId, Time>,
    /// Whether a fault can fall between any two calls on files, as it can for nodes in Rust.
    has_gaps: bool,
}

impl Observer for Moments {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        // As for an aimed fault, the very end would be too late for a program, whose clock is some
        // microseconds ahead.
        let late_in = |start: Time, length: Span| start + Span::from_nanos(length.as_nanos() / 16 * 15);
        match *event {
            TraceEvent::Sync { node, .. } => _ = self.last_sync_starts.insert(node, now),
            TraceEvent::Synced { node, .. } => {
                let start = self.last_sync_starts.get(&node).copied().unwrap_or(now);
                self.of_work.push((late_in(start, now.since(start)), node));
            }
            TraceEvent::Stall { node, lasts, .. } => self.of_work.push((late_in(now, lasts), node)),
            TraceEvent::File(node, _) if self.has_gaps => self.of_work.push((now + NANOSECOND, node)),
            TraceEvent::Response(_, _, node, _) => self.of_work.push((now + NANOSECOND, node)),
            TraceEvent::Invoke(_, _, node, ..) => self.of_sending.push((now + NANOSECOND, node)),
            TraceEvent::Deliver(envelope, _) => {
                self.of_sending
                    .extend([envelope.src, envelope.dst].map(|node| (envelope.sent + NANOSECOND, node)));
            }
            _ => {}
        }
    }

    fn wants_logs(&self) -> bool {
        false
    }
}

impl Moments {
    pub(super) fn of(protocol: &dyn Protocol) -> Moments {
        Moments { has_gaps: protocol.has_files(), ..Moments::default() }
    }

    /// Returns the times to which a fault of the scenario may move, the most promising first.
    ///
    /// Two orders alternate: the work since the last request before the fault, and all moments by their
    /// distance from the fault.
    pub(super) fn times_for(&self, scenario: &Scenario, fault: &Fault) -> Vec<Time> {
        let (nodes, latest_start) = match &fault.fault {
            FaultKind::Aimed(aimed) => (Some(&aimed.nodes), end_of(fault).unwrap_or(Time::MAX)),
            kind => (ProgramFault::find(kind).map(|facts| facts.nodes).or(fault.hosts()), fault.at),
        };

        // Any node may answer for the work of another, so a node without work of its own still has moments.
        let times_of = |moments: &[(Time, NodeId)], is_any_node: bool| -> Vec<Time> {
            let is_affected = |node: NodeId| is_any_node || nodes.is_none_or(|nodes| nodes.contains(node));
            moments.iter().filter(|(_, node)| is_affected(*node)).map(|(at, _)| *at).collect()
        };

        let requests = scenario.operations.iter().flatten().map(|operation| operation.at);
        let last_request = requests.filter(|at| *at <= latest_start).max().unwrap_or(Time::ZERO);
        let mut since_request = times_of(&self.of_work, true);
        since_request.retain(|at| *at >= last_request);
        since_request.sort_unstable();

        let mut nearest = [times_of(&self.of_work, false), times_of(&self.of_sending, false)].concat();
        nearest.sort_unstable_by_key(|at| (distance(*at, fault.at), *at));
        nearest.dedup();
        if scenario.traits.boots() {
            // Packets come in bursts, and two faults within one burst would mostly test the same.
            let mut bursts = IndexSet::default();
            let (distinct, similar): (Vec<Time>, Vec<Time>) =
                nearest.iter().partition(|at| bursts.insert(at.as_nanos() / BURST.as_nanos()));
            nearest = [distinct, similar].concat();
        }

        let pairs = (0..MAX_TIMES).flat_map(|rank| [since_request.get(rank), nearest.get(rank)]);
        pairs.flatten().copied().collect::<IndexSet<Time>>().into_iter().take(MAX_TIMES).collect()
    }
}

fn distance(a: Time, b: Time) -> u64 {
    a.as_nanos().abs_diff(b.as_nanos())
}

/// Lets the fault with this index begin at another time. An aimed fault becomes its outage.
/// Faults that take no node down end no earlier. No fault moves into the warm-up, which a correct node may
/// need.
pub(super) fn move_fault(scenario: &mut Scenario, index: usize, at: Time) {
    let fault = &mut scenario.faults[index];
    let at = at.max(fault.at.min(Time::ZERO + scenario.warmup));
    if let FaultKind::Aimed(aimed) = &fault.fault {
        let nodes = aimed.nodes.clone();
        let lasts = Some(aimed.down);
        let outage =
            if aimed.fault == Outage::Kill { FaultKind::Kill(nodes) } else { FaultKind::Crash(nodes) };
        *fault = Fault { at, lasts, fault: outage };
    } else if !is_outage(&fault.fault) {
        fault.lasts = fault.lasts.map(|lasts| lasts + fault.at.since(at));
    }

    fault.at = at;
    let end = end_of(fault).unwrap_or(at + NANOSECOND);
    extend_storm(scenario, |_| end);
}

/// Returns the scenario in which the faults that wait for their chance, such as resets, last at least until
/// `end`.
pub(super) fn with_longer_waits(mut scenario: Scenario, end: Time) -> Scenario {
    for index in 0..scenario.faults.len() {
        let Fault { at, lasts, fault } = &mut scenario.faults[index];
        if matches!(
            fault,
            FaultKind::Stall(_)
                | FaultKind::Aimed(_)
                | FaultKind::Split(_)
                | FaultKind::FullDisk(_)
                | FaultKind::Lookups(_)
        ) || FaultTiming::Once.is_of(fault)
        {
            *lasts = lasts.map(|lasts| lasts.max(end.since(*at)));
            extend_storm(&mut scenario, |_| end);
        }
    }
    scenario
}

/// Returns the deviation at each of the points that can take its place, the nearest to `expected_at` first.
pub(super) fn list_places(
    deviation: Deviation,
    expected_at: Time,
    points: &[InjectionPoint],
) -> Vec<Deviation> {
    let saved = deviation.injection_point();
    let is_alike = |point: &InjectionPointId| match (saved.what, point.what) {
        (
            InjectionTarget::Input { node, input },
            InjectionTarget::Input { node: other, input: other_input },
        ) if is_crash_state(input) => node == other && is_crash_state(other_input),
        (target, other) => target == other,
    };

    let mut points: Vec<InjectionPointId> =
        points.iter().map(|point| point.decided).filter(is_alike).collect();
    points.sort_by_key(|point| {
        (point.what != saved.what, distance(point.at, expected_at), point.nth.abs_diff(saved.nth))
    });

    points.into_iter().map(|point| move_deviation(deviation, point)).collect()
}

/// Returns whether an input stands for one of the states that a crash can leave after a write.
fn is_crash_state(input: InputSource) -> bool {
    matches!(input.to_disk_event(), Some(DiskEvent::Write { .. }))
}

fn move_deviation(deviation: Deviation, InjectionPointId { at, what, nth }: InjectionPointId) -> Deviation {
    let move_late = |late: Late| Late { at, nth, until: at + late.until.since(late.at), ..late };
    let move_outage = |outage: NodeOutage| match what {
        InjectionTarget::Input { input, .. } => {
            NodeOutage { at, nth, when: When { input, ..outage.when }, ..outage }
        }
        InjectionTarget::Message { .. } => unreachable!("an outage begins at an input"),
    };

    match deviation {
        Deviation::Lose(sent) => Deviation::Lose(Sent { at, nth, ..sent }),
        Deviation::Delay(late) => Deviation::Delay(move_late(late)),
        Deviation::Duplicate(late) => Deviation::Duplicate(move_late(late)),
        Deviation::Crash(outage) => Deviation::Crash(move_outage(outage)),
        Deviation::Wipe(outage) => Deviation::Wipe(move_outage(outage)),
        Deviation::Pause(outage) => Deviation::Pause(move_outage(outage)),
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::scenario::document::Document;

    use super::*;

    #[test]
    fn no_fault_moves_into_the_warm_up() {
        let text = r#"{ "name": "x", "nodes": 1, "protocol": { "echo": {} }, "workload": { "echo": {} },
            "warmup": "5s", "faults": [{ "at": "6s", "for": "1s", "fault": { "crash": ["n0"] } }] }"#;
        let mut scenario = Scenario::read(&Document::parse("x", text).unwrap()).unwrap();
        move_fault(&mut scenario, 0, Time::ZERO);
        assert_eq!(scenario.faults[0].at, Time::ZERO + scenario.warmup);
    }
}
