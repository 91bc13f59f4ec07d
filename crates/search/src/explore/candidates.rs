//! Lists the deviations that are possible in a run, given its injection points and the bounds.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::sim::InjectionPoint;
use rumormill_engine::sim::deviations::{
    Deviation, DiskEvent, InjectionPointId, InjectionTarget, Late, NodeOutage, Sent, Side, When,
};

use super::{Bounds, Candidate, Kind};

/// Returns all deviations that the bounds allow at these injection points, in the order of the points.
pub(super) fn possible_deviations(
    points: &[InjectionPoint],
    bounds: &Bounds,
    storm_end: Time,
) -> Vec<Candidate> {
    let delayed_arrivals = delayed_arrival_times(points);
    let mut candidates = Vec::new();
    for (point, delayed_arrival) in points.iter().zip(delayed_arrivals) {
        let InjectionPointId { at, what: target, nth } = point.decided;
        let mut add = |deviation| candidates.push(Candidate { deviation, changes_state: point.bears });
        match target {
            InjectionTarget::Message { from, to } if is_in_bounds(from, bounds) => {
                // A late delivery has two possible times: just after the messages that are in flight with it,
                // and the end of the storm.
                let late_times = delayed_arrival.into_iter().chain([storm_end]);
                let late_times = late_times.filter(|until| *until > point.due);
                for &kind in &bounds.kinds {
                    add_message_deviations(kind, Sent { from, to, at, nth }, late_times.clone(), &mut add);
                }
            }
            InjectionTarget::Input { node, input } if is_in_bounds(node, bounds) => {
                let when = When { side: Side::Before, input };
                let before = NodeOutage { node, at, when, nth, lasts: bounds.lasting };
                for &kind in &bounds.kinds {
                    add_outages(kind, before, &mut add);
                }
            }
            InjectionTarget::Message { .. } | InjectionTarget::Input { .. } => {}
        }
    }
    candidates
}

fn is_in_bounds(node: NodeId, bounds: &Bounds) -> bool {
    bounds.nodes.as_ref().is_none_or(|nodes| nodes.contains(node))
}

/// Adds the deviations of one kind that can happen to a message.
fn add_message_deviations(
    kind: Kind,
    sent: Sent,
    late_times: impl Iterator<Item = Time>,
    add: &mut impl FnMut(Deviation),
) {
    let Sent { from, to, at, nth } = sent;
    match kind {
        Kind::Lose => add(Deviation::Lose(sent)),
        Kind::Delay => {
            for until in late_times {
                add(Deviation::Delay(Late { from, to, at, nth, until }));
            }
        }
        Kind::Duplicate => {
            for until in late_times {
                add(Deviation::Duplicate(Late { from, to, at, nth, until }));
            }
        }
        Kind::Crash | Kind::Wipe | Kind::Pause => {}
    }
}

/// Adds the outages of one kind that can begin just before or just after an input of a node.
/// `before` is the outage that begins just before the input.
fn add_outages(kind: Kind, before: NodeOutage, add: &mut impl FnMut(Deviation)) {
    let input = before.when.input;
    let after = NodeOutage { when: When { side: Side::After, input }, ..before };
    let is_write = matches!(input.to_disk_event(), Some(DiskEvent::Write { .. }));
    match kind {
        Kind::Crash if is_write => add(Deviation::Crash(after)),
        // Only a crash depends on which writes survive.
        Kind::Wipe | Kind::Pause if is_write => {}
        Kind::Crash => {
            add(Deviation::Crash(before));
            add(Deviation::Crash(after));
        }
        Kind::Wipe => {
            add(Deviation::Wipe(before));
            add(Deviation::Wipe(after));
        }
        // A pause after an input would equal one before the next input.
        Kind::Pause => add(Deviation::Pause(before)),
        Kind::Lose | Kind::Delay | Kind::Duplicate => {}
    }
}

/// Returns for each injection point the time to which its message can be delayed: just after the last message
/// of its group arrives.
///
/// A group is a maximal sequence of messages whose times in flight overlap.
/// A point gets `None` if it is not a message, or if its message already arrives last in its group.
fn delayed_arrival_times(points: &[InjectionPoint]) -> Vec<Option<Time>> {
    let is_message = |index: &usize| matches!(points[*index].decided.what, InjectionTarget::Message { .. });
    let messages: Vec<usize> = (0..points.len()).filter(is_message).collect();
    let mut delayed_arrivals = vec![None; points.len()];
    let mut ungrouped = &messages[..];
    while let Some(&first) = ungrouped.first() {
        // The group grows while the next message is sent no later than its last message arrives.
        let mut last_to_arrive = first;
        let mut group_len = 1;
        while let Some(&next) = ungrouped.get(group_len)
            && points[next].decided.at <= points[last_to_arrive].due
        {
            if points[next].due >= points[last_to_arrive].due {
                last_to_arrive = next;
            }
            group_len += 1;
        }

        let delayed_arrival = points[last_to_arrive].due + Span::from_nanos(1);
        let earlier = ungrouped[..group_len].iter().filter(|index| **index != last_to_arrive);
        for index in earlier {
            delayed_arrivals[*index] = Some(delayed_arrival);
        }

        ungrouped = &ungrouped[group_len..];
    }
    delayed_arrivals
}
