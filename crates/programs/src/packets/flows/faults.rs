//! Finds the faults that have hit the shown calls. A failure that is not fully shrunk has many others, which
//! may be nearer in time.

use rumormill_diagram::selection::choice::candidates::{Candidate, Subject};
use rumormill_diagram::selection::events::Events;
use rumormill_diagram::selection::timeline::Life;
use rumormill_engine::sim::fault::FaultKind;
use rumormill_node::base::hash::IndexSet;
use rumormill_node::id::{NodeId, NodeSet};
use rumormill_node::time::Time;

use super::calls::{Call, Leg};
use super::steps::Steps;
use super::to_lane;

/// A fault that could have a row.
struct Hit<'c> {
    candidate: &'c Candidate,
    from: Time,
    until: Time,
    /// `None` if it may concern any node.
    nodes: Option<NodeSet>,
    harm: Harm,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Harm {
    EndsProcess,
    EndsConnection,
    /// It delays, drops or changes something while it lasts.
    Lasts,
}

impl<'c> Hit<'c> {
    fn new(events: &Events<'_>, candidate: &'c Candidate) -> Option<Hit<'c>> {
        let (end, nodes, harm) = match candidate.subject {
            Subject::Life(node, life @ (Life::Crashes | Life::LosesDisk | Life::Pauses)) => {
                let harm = if life == Life::Pauses { Harm::Lasts } else { Harm::EndsProcess };
                (
                    events.lives.recovery_after(node, candidate.position),
                    Some(NodeSet::from_nodes([node])),
                    harm,
                )
            }
            Subject::FaultBegins(index) => {
                let period = &events.faults[&index];
                match &period.fault.fault {
                    FaultKind::Stop(stop) => (period.end, Some(stop.nodes.clone()), Harm::EndsProcess),
                    FaultKind::Reset(_) | FaultKind::KillChild(_) => (period.end, None, Harm::EndsConnection),
                    _ => (period.end, None, Harm::Lasts),
                }
            }
            _ => return None,
        };

        let until = end.map_or(Time::MAX, |end| events.entries[end].at);
        Some(Hit { candidate, from: events.entries[candidate.position].at, until, nodes, harm })
    }

    fn concerns(&self, node: NodeId) -> bool {
        self.nodes.as_ref().is_none_or(|nodes| nodes.contains(node))
    }
}

impl Steps<'_> {
    /// Returns the faults that break a call off, then those that drop or delay one, then the first that ends
    /// each server after a call.
    pub(in crate::packets) fn find_faults<'c>(&self, candidates: &[&'c Candidate]) -> Vec<&'c Candidate> {
        let mut hits: Vec<Hit<'c>> =
            candidates.iter().filter_map(|candidate| Hit::new(self.events, candidate)).collect();
        hits.sort_by_key(|hit| hit.candidate.position);
        let calls = self.calls.iter().map(|index| &self.flows.calls[*index]);

        let mut found = IndexSet::default();

        for Leg { passage, .. } in calls.clone().filter_map(|call| call.break_off) {
            found.extend(hits.iter().rposition(|hit| {
                hit.harm != Harm::Lasts && hit.from <= passage.sent && hit.concerns(to_lane(passage.src))
            }));
        }

        let disturbed =
            calls.clone().flat_map(Call::legs).filter(|leg| leg.is_disturbed(self.events.usual_latency));
        for Leg { passage, .. } in disturbed {
            let is_in_force = |hit: &Hit<'_>| {
                hit.harm != Harm::EndsConnection && hit.from <= passage.at && hit.until >= passage.sent
            };

            let in_force = hits
                .iter()
                .enumerate()
                .filter(|(_, hit)| is_in_force(hit) && hit.concerns(to_lane(passage.dst)));

            let longest = in_force.max_by_key(|(_, hit)| {
                (hit.nodes.is_some(), hit.until.min(passage.at).since(hit.from.max(passage.sent)))
            });
            found.extend(longest.map(|(index, _)| index));
        }

        // A short pause makes no call late, but the lane of its node is dotted.
        for step in &self.list {
            let ends = [step.leg.passage.src, step.leg.passage.dst].map(to_lane);
            found.extend(hits.iter().position(|hit| {
                matches!(hit.candidate.subject, Subject::Life(node, Life::Pauses) if ends.contains(&node))
                    && (hit.from..=hit.until).contains(&step.at)
            }));
        }

        for call in calls.clone() {
            for node in [call.callee, call.caller].map(to_lane) {
                found.extend(hits.iter().position(|hit| {
                    hit.harm == Harm::EndsProcess && hit.from >= call.first.sent && hit.concerns(node)
                }));
            }
        }

        // A call may also be slow because its server is paused while it works on it.
        for call in calls {
            let end = call.end().unwrap_or(Time::MAX);
            if end.since(call.first.sent) > self.events.usual_latency {
                found.extend(hits.iter().position(|hit| {
                    hit.harm == Harm::Lasts
                        && hit.from < end
                        && hit.until > call.first.sent
                        && hit.concerns(to_lane(call.callee))
                }));
            }
        }

        found.into_iter().map(|index| hits[index].candidate).collect()
    }
}
