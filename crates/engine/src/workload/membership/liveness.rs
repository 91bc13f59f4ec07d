//! When each node was a live member of the cluster: from its start until it fails or leaves.
//!
//! A node that is restarted after it has left may have forgotten this.
//! The others may then admit it again, or keep it out. Both are correct.

use std::ops::Range;

use super::{Listed, Log, Membership, Request, Response};
use crate::base::id::{Members, NodeId};
use crate::base::time::Time;
use crate::workload::fault_period::FaultPeriod;
use crate::workload::{EntryOf, Outcome, Phase};

/// A period in which a node was down, had not started yet, or had left.
#[derive(Clone, Copy)]
pub(super) struct Absence {
    pub(super) node: NodeId,
    pub(super) from: Time,
    /// [`Time::MAX`] if the node never returns.
    pub(super) to: Time,
    /// Whether the node left voluntarily, as opposed to failing.
    pub(super) has_left: bool,
    /// Whether the node left at any point of the absence, which may have begun with a failure.
    pub(super) includes_leave: bool,
}

/// The absences of all nodes.
pub(super) struct NodeLiveness<'a> {
    pub(super) members: &'a Members,
    /// Sorted by node and time. The absences of a node do not overlap.
    absences: Vec<Absence>,
    /// Nodes that may or may not have left, because there was no response to the request, or because they
    /// returned after a restart.
    maybe_left: Listed,
}

/// Sorts absences by node and time, and merges the absences of a node that overlap or touch.
fn merge_absences(mut absences: Vec<Absence>) -> Vec<Absence> {
    absences.sort_by_key(|absence| (absence.node, absence.from));
    let mut merged: Vec<Absence> = Vec::new();
    for absence in absences {
        if let Some(last) = merged.last_mut()
            && last.node == absence.node
            && absence.from <= last.to
        {
            last.to = last.to.max(absence.to);
            last.includes_leave |= absence.includes_leave;
        } else {
            merged.push(absence);
        }
    }
    merged
}

/// Returns the alive members that an operation has returned, if it is a successful final read.
fn final_list(entry: &EntryOf<Membership>) -> Option<&Listed> {
    match &entry.outcome {
        Outcome::Ok(Response::MembersOk { alive, .. }) if entry.phase == Phase::Final => Some(alive),
        _ => None,
    }
}

/// Returns whether `node` is in its own final list. `None` if the node returned no final list.
fn lists_itself_at_end(history: &[EntryOf<Membership>], node: NodeId) -> Option<bool> {
    let own_list = history.iter().rev().filter(|entry| entry.node == node).find_map(final_list)?;
    Some(own_list.contains(node))
}

/// Returns whether another node has `node` in its final list.
fn is_listed_by_others_at_end(history: &[EntryOf<Membership>], node: NodeId) -> bool {
    let mut other_lists = history.iter().filter(|entry| entry.node != node).filter_map(final_list);
    other_lists.any(|list| list.contains(node))
}

/// Returns whether a node that did not answer its request to leave has left all the same.
/// A member would list itself in the end, unless a fault of that node, or one without an end, prevents it.
fn has_left_silently(node: NodeId, faults: &[FaultPeriod], history: &[EntryOf<Membership>]) -> bool {
    let is_disturbed = faults.iter().any(|fault| fault.nodes.contains(&node) || fault.to == Time::MAX);
    !is_disturbed && lists_itself_at_end(history, node) != Some(true)
}

/// Returns whether a fault ends the processes of its nodes.
fn takes_down(fault: &FaultPeriod) -> bool {
    matches!(fault.kind, "crash" | "wipe" | "kill" | "new_address")
}

/// Returns the end of the first outage of `node` that begins at or after `from` and ends with a restart.
fn next_restart(faults: &[FaultPeriod], node: NodeId, from: Time) -> Option<Time> {
    faults
        .iter()
        .filter(|fault| takes_down(fault) && fault.nodes.contains(&node))
        .filter(|fault| fault.from >= from && fault.to < Time::MAX)
        .map(|fault| fault.to)
        .min()
}

/// Returns the periods in which faults keep nodes down, or delay their start. They may overlap.
fn list_outages(faults: &[FaultPeriod]) -> Vec<Absence> {
    let mut outages = Vec::new();
    for fault in faults {
        // A node that hangs forever counts as crashed.
        let is_hang = fault.to == Time::MAX && matches!(fault.kind, "pause" | "suspend");
        if is_hang || takes_down(fault) || fault.kind == "join" {
            for &node in &fault.nodes {
                outages.push(Absence {
                    node,
                    from: fault.from,
                    to: fault.to,
                    has_left: false,
                    includes_leave: false,
                });
            }
        }
    }
    outages
}

impl NodeLiveness<'_> {
    /// Derives each node's absences from the faults and from the leave requests that took effect.
    /// Also finds the nodes of which it is uncertain whether they have left.
    pub(super) fn new<'a>(
        faults: &[FaultPeriod],
        history: &[EntryOf<Membership>],
        log: &Log,
        members: &'a Members,
    ) -> NodeLiveness<'a> {
        let mut absences = list_outages(faults);
        // Liveness by the faults alone, which helps to decide whether a request to leave reached its node.
        let liveness_by_faults = NodeLiveness {
            members,
            absences: merge_absences(absences.clone()),
            maybe_left: Listed::default(),
        };

        // A node that is paused or busy at the end of its outage stays absent until it resumes.
        for absence in absences.iter_mut().filter(|absence| absence.to < Time::MAX) {
            absence.to = log.next_resume(absence.node, absence.to);
        }

        let mut maybe_left = Vec::new();
        let mut certainly_left = Vec::new();
        for leave in history.iter().filter(|operation| operation.request == Request::Leave) {
            let node = leave.node;
            let sent_at = leave.invoked.at;
            let is_acknowledged = match leave.outcome {
                Outcome::Ok(_) => true,
                Outcome::Info(_) | Outcome::Open => false,
                Outcome::Fail(_) => continue,
            };

            if !is_acknowledged && liveness_by_faults.is_request_lost(node, sent_at, faults, history, log) {
                maybe_left.push(node);
                continue;
            }

            // A node that restarts and lists itself in the end has forgotten that it left. The others may
            // admit it again or keep it out, so its absence ends only if one of them lists it, too.
            let mut absent_until = Time::MAX;
            if let Some(restart) = next_restart(faults, node, sent_at)
                && lists_itself_at_end(history, node) == Some(true)
            {
                maybe_left.push(node);
                if is_listed_by_others_at_end(history, node) {
                    absent_until = log.next_start(node, restart).unwrap_or(restart);
                }
            } else if is_acknowledged || has_left_silently(node, faults, history) {
                certainly_left.push(node);
            } else {
                maybe_left.push(node);
            }

            absences.push(Absence {
                node,
                from: sent_at,
                to: absent_until,
                has_left: true,
                includes_leave: true,
            });
        }

        // A node may be asked to leave several times. One certain leave outweighs the uncertain ones.
        let certainly_left: Listed = certainly_left.into_iter().collect();
        let maybe_left = maybe_left.into_iter().filter(|node| !certainly_left.contains(*node)).collect();
        NodeLiveness { members, absences: merge_absences(absences), maybe_left }
    }

    /// Returns whether an unanswered request to leave, sent at `sent_at`, counts as never having reached
    /// `node`.
    /// The node's own final list decides if it can; otherwise the faults do. `self` must have only the
    /// absences that faults have caused.
    fn is_request_lost(
        &self,
        node: NodeId,
        sent_at: Time,
        faults: &[FaultPeriod],
        history: &[EntryOf<Membership>],
        log: &Log,
    ) -> bool {
        let faults_of_node = || faults.iter().filter(|fault| fault.nodes.contains(&node));

        // A node that still lists itself never got the request, unless a later wipe made it forget.
        // The list proves nothing either if the log was derived from reads, as for external programs.
        let is_wiped_later = faults_of_node().any(|fault| fault.kind == "wipe" && fault.from > sent_at);
        let is_list_conclusive = log.read_times().is_none() && !is_wiped_later;
        if is_list_conclusive && let Some(lists_itself) = lists_itself_at_end(history, node) {
            return lists_itself;
        }

        // A node that is down drops requests, but after a kill they wait for its restart.
        let mut delivered_at = sent_at;
        if let Some(outage) = self.absence_at(node, sent_at) {
            let is_killed = faults_of_node()
                .any(|fault| fault.kind == "kill" && (outage.from..=sent_at).contains(&fault.from));
            if !is_killed || outage.to == Time::MAX {
                return true;
            }
            delivered_at = outage.to;
        }

        // A paused node loses its queued requests if it goes down before it resumes. So the request counts as
        // lost if the node's next outage comes before its next resume. A restart counts as a resume, too.
        log.next_resume(node, delivered_at) > self.next_absence(node, delivered_at)
    }

    /// Returns the absences of each node in order of time. Skips nodes that were never absent.
    pub(super) fn absences_by_node(&self) -> impl Iterator<Item = &[Absence]> {
        self.absences.chunk_by(|a, b| a.node == b.node)
    }

    fn absences_of(&self, node: NodeId) -> &[Absence] {
        let start = self.absences.partition_point(|absence| absence.node < node);
        let end = self.absences.partition_point(|absence| absence.node <= node);
        &self.absences[start..end]
    }

    fn absence_at(&self, node: NodeId, time: Time) -> Option<&Absence> {
        self.absences_of(node).iter().find(|absence| absence.from <= time && time < absence.to)
    }

    /// Returns the first time after `after` at which the node fails or leaves, or [`Time::MAX`].
    pub(super) fn next_absence(&self, node: NodeId, after: Time) -> Time {
        let next = self.absences_of(node).iter().find(|absence| absence.from > after);
        next.map_or(Time::MAX, |absence| absence.from)
    }

    /// Returns whether the node was a live member at this time.
    pub(super) fn is_up(&self, node: NodeId, time: Time) -> bool {
        self.members.contains(node) && self.absence_at(node, time).is_none()
    }

    /// Returns the periods in which `node` is live, clipped to `window`.
    /// They are the gaps between its absences.
    pub(super) fn live_periods(
        &self,
        node: NodeId,
        window: Range<Time>,
    ) -> impl Iterator<Item = Range<Time>> {
        let absences = self.absences_of(node);
        // Gap number `i` lies before absence number `i`, and the last gap after all absences.
        let gaps = (0..=absences.len()).map(move |gap| {
            let start = absences[..gap].last().map_or(Time::ZERO, |previous| previous.to);
            let end = absences.get(gap).map_or(Time::MAX, |next| next.from);
            start.max(window.start)..end.min(window.end)
        });
        gaps.filter(|period| !period.is_empty())
    }

    /// Returns the nodes that may or may not be members in the end.
    pub(super) fn uncertain_nodes(&self) -> Vec<NodeId> {
        self.maybe_left.iter().collect()
    }

    /// Returns whether `node` was asked to leave, and may or may not be a member in the end.
    pub(super) fn may_have_left(&self, node: NodeId) -> bool {
        self.maybe_left.contains(node)
    }

    pub(super) fn is_up_at_end(&self, node: NodeId) -> bool {
        self.live_periods(node, Time::ZERO..Time::MAX).any(|period| period.end == Time::MAX)
    }

    /// Returns the nodes that are certainly live members at the end of the run.
    pub(super) fn survivors(&self) -> impl Iterator<Item = NodeId> {
        self.members.iter().filter(|node| !self.may_have_left(*node) && self.always_returns(*node))
    }

    /// Returns whether every absence of `node` ends, which is also true if it has none.
    fn always_returns(&self, node: NodeId) -> bool {
        self.absences_of(node).iter().all(|absence| absence.to < Time::MAX)
    }
}
