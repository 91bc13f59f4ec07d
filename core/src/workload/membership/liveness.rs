//! When each node was a live member of the cluster: from its start until it fails or leaves.

use std::collections::{BTreeMap, BTreeSet};
use std::iter;

use super::{Log, Membership, Request, Response};
use crate::base::id::{Members, NodeId};
use crate::base::sort;
use crate::base::time::Time;
use crate::workload::fault_period::FaultPeriod;
use crate::workload::{EntryOf, Outcome, Phase};

/// A period in which a node was down, had not started yet, or had left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Absence {
    pub(super) node: NodeId,
    pub(super) from: Time,
    /// [`Time::MAX`] if the node never returns.
    pub(super) to: Time,
    /// Whether the node left voluntarily, as opposed to failing.
    pub(super) has_left: bool,
}

/// The absences of all nodes.
#[derive(Debug)]
pub(super) struct NodeLiveness<'a> {
    pub(super) members: &'a Members,
    /// For each node with absences: the absences in order of time. They do not overlap.
    absences: BTreeMap<NodeId, Vec<Absence>>,
    /// Nodes that may or may not have left, because there was no response to the request.
    maybe_left: BTreeSet<NodeId>,
}

/// Groups absences by node, and merges those that overlap or touch.
fn merge_absences(mut all: Vec<Absence>) -> BTreeMap<NodeId, Vec<Absence>> {
    sort::by_key(&mut all, |absence| (absence.node, absence.from));
    let mut absences: BTreeMap<NodeId, Vec<Absence>> = BTreeMap::new();
    for absence in all {
        let merged = absences.entry(absence.node).or_default();
        match merged.last_mut().filter(|last| absence.from <= last.to) {
            Some(last) => last.to = last.to.max(absence.to),
            None => merged.push(absence),
        }
    }
    absences
}

impl NodeLiveness<'_> {
    /// Derives each node's absences from the faults and from the leave requests that took effect.
    pub(super) fn new<'a>(
        faults: &[FaultPeriod],
        history: &[EntryOf<Membership>],
        log: &Log,
        members: &'a Members,
    ) -> NodeLiveness<'a> {
        // A node that hangs forever counts as crashed.
        let hangs = |fault: &FaultPeriod| fault.to == Time::MAX && matches!(fault.kind, "pause" | "suspend");
        let is_down =
            |fault: &&FaultPeriod| matches!(fault.kind, "crash" | "wipe" | "kill" | "join") || hangs(fault);
        let outages = faults.iter().filter(is_down).flat_map(|fault| {
            fault.nodes.iter().map(|node| Absence {
                node: *node,
                from: fault.from,
                to: fault.to,
                has_left: false,
            })
        });
        let outages: Vec<Absence> = outages.collect();
        // A node that is paused or busy when its outage ends starts later.
        let extend_to_resume = |absence: &Absence| match absence.to {
            Time::MAX => *absence,
            end => Absence { to: log.next_resume(absence.node, end), ..*absence },
        };
        let extended_outages: Vec<Absence> = outages.iter().map(extend_to_resume).collect();
        let leaves = history.iter().filter(|entry| entry.request == Request::Leave);
        let is_unanswered =
            |entry: &&EntryOf<Membership>| matches!(entry.outcome, Outcome::Info(_) | Outcome::Open);
        let maybe_left = leaves.clone().filter(is_unanswered).map(|entry| entry.node).collect();
        let liveness = NodeLiveness { members, absences: merge_absences(outages), maybe_left };
        // Whether the node is in its own final list, which shows that it never got the leave request. `None` if the list proves nothing,
        // for example after a disk wipe.
        let lists_itself = |node: NodeId, invoked: Time| {
            let is_wiped = |fault: &FaultPeriod| {
                fault.kind == "wipe" && fault.to > invoked && fault.nodes.contains(&node)
            };
            let is_conclusive = log.read_times().is_none() && !faults.iter().any(is_wiped);
            let mut reads = history.iter().rev().filter(|entry| is_conclusive && entry.node == node);
            reads.find_map(|entry| match &entry.outcome {
                Outcome::Ok(Response::MembersOk { alive, .. }) if entry.phase == Phase::Final => {
                    Some(alive.contains(node))
                }
                _ => None,
            })
        };
        let departures = leaves.filter(|entry| match entry.outcome {
            Outcome::Ok(_) => true,
            Outcome::Fail(_) => false,
            Outcome::Info(_) | Outcome::Open => {
                let (node, invoked) = (entry.node, entry.invoked.at);
                // Without a conclusive final list, assume that the request was lost if the node was down, or went down before it could
                // handle the request.
                let is_lost = || {
                    !liveness.is_up(node, invoked)
                        || log.next_resume(node, invoked) > liveness.next_absence(node, invoked)
                };
                !lists_itself(node, invoked).unwrap_or_else(is_lost)
            }
        });
        let departures = departures.map(|entry| Absence {
            node: entry.node,
            from: entry.invoked.at,
            to: Time::MAX,
            has_left: true,
        });
        let absences = merge_absences(extended_outages.into_iter().chain(departures).collect());
        NodeLiveness { absences, ..liveness }
    }

    /// Returns the nodes with absences, each with its absences in order of time.
    pub(super) fn absences(&self) -> impl Iterator<Item = (NodeId, &[Absence])> {
        self.absences.iter().map(|(node, absences)| (*node, absences.as_slice()))
    }

    /// Returns when the node fails or leaves next.
    pub(super) fn next_absence(&self, node: NodeId, after: Time) -> Time {
        let absences = self.absences.get(&node).into_iter().flatten();
        absences.map(|absence| absence.from).find(|from| *from > after).unwrap_or(Time::MAX)
    }

    /// Returns whether the node was a live member at this time.
    pub(super) fn is_up(&self, node: NodeId, time: Time) -> bool {
        self.members.contains(node) && self.absence(node, time).is_none()
    }

    pub(super) fn absence(&self, node: NodeId, time: Time) -> Option<&Absence> {
        self.absences.get(&node)?.iter().find(|absence| absence.from <= time && time < absence.to)
    }

    /// Returns the half-open `(from, to)` periods in which `node` is live: the gaps between its absences.
    pub(super) fn live_periods(&self, node: NodeId) -> impl Iterator<Item = (Time, Time)> {
        let absences = self.absences.get(&node).map_or(&[][..], Vec::as_slice);
        let starts = iter::once(Time::ZERO).chain(absences.iter().map(|absence| absence.to));
        let ends = absences.iter().map(|absence| absence.from).chain([Time::MAX]);
        starts.zip(ends).filter(|(from, to)| from < to)
    }

    /// Returns the live periods of `node`, clipped to `from..to`.
    pub(super) fn live_periods_in(
        &self,
        node: NodeId,
        from: Time,
        to: Time,
    ) -> impl Iterator<Item = (Time, Time)> {
        let periods = self.live_periods(node).map(move |(start, end)| (start.max(from), end.min(to)));
        periods.filter(|(from, to)| from < to)
    }

    /// Returns whether `node` was sent a leave request whose outcome is unknown.
    pub(super) fn may_have_left(&self, node: NodeId) -> bool {
        self.maybe_left.contains(&node)
    }

    pub(super) fn is_up_at_end(&self, node: NodeId) -> bool {
        self.live_periods(node).last().is_some_and(|(_, to)| to == Time::MAX)
    }

    /// Returns the nodes that are certainly live members at the end of the run.
    pub(super) fn survivors(&self) -> impl Iterator<Item = NodeId> {
        let survives = |node: &NodeId| {
            !self.maybe_left.contains(node)
                && self
                    .absences
                    .get(node)
                    .is_none_or(|absences| absences.iter().all(|absence| absence.to < Time::MAX))
        };
        self.members.iter().filter(survives)
    }
}
