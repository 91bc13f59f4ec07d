//! Lists the deviations that are possible in a run, given its injection points and the bounds.

use super::{Bounds, Candidate, Kind};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::sim::InjectionPoint;
use crate::sim::deviations::{
    Deviation, DiskEvent, InjectionPointId, InjectionTarget, Late, NodeOutage, Sent, Side, When,
};

const SIDES: [Side; 2] = [Side::Before, Side::After];

/// Returns all deviations that the bounds allow at these injection points, in the order of the points.
pub(super) fn possible_deviations(
    points: &[InjectionPoint],
    bounds: &Bounds,
    storm_end: Time,
) -> Vec<Candidate> {
    let delayed_arrivals = delayed_arrival_times(points);
    let is_in_bounds = |node: NodeId| bounds.nodes.as_ref().is_none_or(|nodes| nodes.contains(node));
    let mut candidates = Vec::new();
    for (point, delayed_arrival) in points.iter().zip(delayed_arrivals) {
        let InjectionPointId { at, what: target, nth } = point.decided;
        let mut add = |deviation| candidates.push(Candidate { deviation, changes_state: point.bears });
        match target {
            InjectionTarget::Message { from, to } if is_in_bounds(from) => {
                let late = |until| Late { from, to, at, nth, until };
                // A late delivery has two possible times: just after the messages that are in flight with it,
                // and the end of the storm.
                let arrival_times =
                    || delayed_arrival.into_iter().chain([storm_end]).filter(|until| *until > point.due);
                for kind in &bounds.kinds {
                    match kind {
                        Kind::Lose => add(Deviation::Lose(Sent { from, to, at, nth })),
                        Kind::Delay => {
                            for until in arrival_times() {
                                add(Deviation::Delay(late(until)));
                            }
                        }
                        Kind::Duplicate => {
                            for until in arrival_times() {
                                add(Deviation::Duplicate(late(until)));
                            }
                        }
                        Kind::Crash | Kind::Wipe | Kind::Pause => {}
                    }
                }
            }
            InjectionTarget::Input { node, input } if is_in_bounds(node) => {
                let outage =
                    |side| NodeOutage { node, at, when: When { side, input }, nth, lasts: bounds.lasting };
                let is_write = matches!(input.to_disk_event(), Some(DiskEvent::Write { .. }));
                for kind in &bounds.kinds {
                    match kind {
                        Kind::Crash if is_write => add(Deviation::Crash(outage(Side::After))),
                        // Only a crash depends on which writes survive.
                        Kind::Wipe | Kind::Pause if is_write => {}
                        Kind::Crash => {
                            for side in &SIDES {
                                add(Deviation::Crash(outage(*side)));
                            }
                        }
                        Kind::Wipe => {
                            for side in &SIDES {
                                add(Deviation::Wipe(outage(*side)));
                            }
                        }
                        // There is no pause after an input, because it would equal a pause before the next
                        // input.
                        Kind::Pause => add(Deviation::Pause(outage(Side::Before))),
                        Kind::Lose | Kind::Delay | Kind::Duplicate => {}
                    }
                }
            }
            InjectionTarget::Message { .. } | InjectionTarget::Input { .. } => {}
        }
    }
    candidates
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
