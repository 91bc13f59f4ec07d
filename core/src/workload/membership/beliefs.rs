//! What each node believed about each other node, and when: an index of the events of a run.

use indexmap::{IndexMap, IndexSet};

use super::{Event, Listed, Membership, Response};
use crate::base::hash::BuildWordHasher;
use crate::base::id::NodeId;
use crate::base::sort;
use crate::base::time::Time;
use crate::workload::{EntryOf, EventCollector, Outcome, Phase};

/// The events of all nodes, in order of time.
#[derive(Clone, Debug, Default)]
pub struct Log {
    events: Vec<(Time, NodeId, Event)>,
    /// For each node, the times at which it ran again after it was down or paused.
    resumes: IndexMap<NodeId, Vec<Time>, BuildWordHasher>,
    /// `Some` if the events were derived from the lists that clients read.
    read_times: Option<ReadTimes>,
}

/// When clients read the lists of nodes that report no events.
#[derive(Clone, Debug)]
pub(super) struct ReadTimes {
    /// The first read of each node.
    first_reads: IndexMap<NodeId, Time, BuildWordHasher>,
    /// Time of the first final read. A change that only final reads show may have happened long before.
    first_final_read: Time,
}

impl ReadTimes {
    /// Returns whether a client had read the node's list by this time.
    pub(super) fn has_read(&self, node: NodeId, time: Time) -> bool {
        self.first_reads.get(&node).is_some_and(|first| *first <= time)
    }

    /// Returns whether `time` is in the phase of final reads. A change first seen then may have happened much earlier.
    pub(super) fn is_final(&self, time: Time) -> bool {
        time >= self.first_final_read
    }
}

impl EventCollector<Event> for Log {
    fn snapshot(&self) -> Option<Log> {
        Some(self.clone())
    }

    fn see(&mut self, time: Time, node: NodeId, event: &Event) {
        self.events.push((time, node, *event));
    }

    fn rise(&mut self, time: Time, node: NodeId) {
        self.resumes.entry(node).or_default().push(time);
    }
}

impl Log {
    pub(super) fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    pub(super) fn read_times(&self) -> Option<&ReadTimes> {
        self.read_times.as_ref()
    }

    /// Returns the first time at or after `from` at which `node` resumed, or [`Time::MAX`] if it never did.
    /// A log that was derived from reads knows no resume times, and returns `from`.
    pub(super) fn next_resume(&self, node: NodeId, from: Time) -> Time {
        if self.read_times.is_some() {
            return from;
        }
        let resumes = self.resumes.get(&node).map_or(&[][..], Vec::as_slice);
        resumes.get(resumes.partition_point(|time| *time < from)).copied().unwrap_or(Time::MAX)
    }

    /// Derives events by diffing the successive member lists that each node returned to clients. An event gets the time of the first
    /// read that shows it, which is later than the real change.
    pub(super) fn from_reads(history: &[EntryOf<Membership>]) -> Log {
        let mut reads: Vec<(Time, NodeId, &Listed, &Listed)> = Vec::new();
        let mut first_final_read = Time::MAX;
        for entry in history {
            if let Outcome::Ok(Response::MembersOk { alive, suspect }) = &entry.outcome {
                reads.push((entry.completed.at, entry.node, alive, suspect));
                if entry.phase == Phase::Final {
                    first_final_read = first_final_read.min(entry.completed.at);
                }
            }
        }
        sort::by_key(&mut reads, |(time, node, ..)| (*time, *node));
        let mut first_reads = IndexMap::default();
        let mut events = Vec::new();
        let mut last_lists: IndexMap<NodeId, (&Listed, &Listed), BuildWordHasher> = IndexMap::default();
        for (time, node, alive, suspect) in reads {
            let Some((was_alive, was_suspect)) = last_lists.insert(node, (alive, suspect)) else {
                // Treat the first list read from a node as its list at time 0.
                first_reads.insert(node, time);
                events.push((Time::ZERO, node, Event::Began { everybody: false }));
                let peers = alive.iter().chain(suspect.iter());
                events.extend(peers.map(|peer| (Time::ZERO, node, Event::Joined { peer })));
                continue;
            };
            let is_listed = |peer| alive.contains(peer) || suspect.contains(peer);
            let was_listed = |peer| was_alive.contains(peer) || was_suspect.contains(peer);
            let joined = alive.iter().chain(suspect.iter()).filter(|peer| !was_listed(*peer));
            events.extend(joined.map(|peer| (time, node, Event::Joined { peer })));
            let suspected = suspect.iter().filter(|peer| !was_suspect.contains(*peer));
            events.extend(suspected.map(|peer| (time, node, Event::Suspected { peer })));
            let refuted = was_suspect.iter().filter(|peer| alive.contains(*peer));
            events.extend(refuted.map(|peer| (time, node, Event::Refuted { peer })));
            let removed = was_alive.iter().chain(was_suspect.iter()).filter(|peer| !is_listed(*peer));
            events.extend(removed.map(|peer| (time, node, Event::Removed { peer })));
        }
        events.sort_by_key(|(time, ..)| *time);
        Log {
            events,
            resumes: IndexMap::default(),
            read_times: Some(ReadTimes { first_reads, first_final_read }),
        }
    }
}

/// A change of what a node believes about another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BeliefChange {
    Joined,
    Suspected,
    Refuted,
    Removed,
}

/// For each observer, the changes of its belief about one node.
type ByObserver = IndexMap<NodeId, Vec<(Time, BeliefChange)>, BuildWordHasher>;

/// All changes of member lists, indexed by the node that was added, suspected or removed.
#[derive(Debug, Default)]
pub(super) struct Beliefs {
    changes: IndexMap<NodeId, ByObserver, BuildWordHasher>,
    /// For each node, when it started with a fresh member list, as `(time, whether the list had all nodes)`.
    resets: IndexMap<NodeId, Vec<(Time, bool)>, BuildWordHasher>,
    /// Number of nodes that joined again under a new identity, although no other node had removed them since their last start.
    pub(super) needless_renewals: u64,
}

impl Beliefs {
    /// Indexes the events by the node that they are about, and counts needless renewals.
    pub(super) fn from_log(log: &Log) -> Beliefs {
        let mut beliefs = Beliefs::default();
        // Nodes that another node has removed since their last start.
        let mut removed: IndexSet<NodeId, BuildWordHasher> = IndexSet::default();
        for (time, node, event) in &log.events {
            let (peer, change) = match *event {
                Event::Began { everybody } => {
                    beliefs.resets.entry(*node).or_default().push((*time, everybody));
                    removed.swap_remove(node);
                    continue;
                }
                Event::Renewed => {
                    beliefs.needless_renewals += u64::from(!removed.swap_remove(node));
                    continue;
                }
                Event::Joined { peer } => (peer, BeliefChange::Joined),
                Event::Suspected { peer } => (peer, BeliefChange::Suspected),
                Event::Refuted { peer } => (peer, BeliefChange::Refuted),
                Event::Removed { peer } => {
                    removed.insert(peer);
                    (peer, BeliefChange::Removed)
                }
            };
            if peer != *node {
                beliefs.changes.entry(peer).or_default().entry(*node).or_default().push((*time, change));
            }
        }
        beliefs
    }

    /// Returns all changes of one kind, as `(time, observer, peer)`.
    pub(super) fn changes_of_kind(&self, kind: BeliefChange) -> impl Iterator<Item = (Time, NodeId, NodeId)> {
        self.changes.keys().flat_map(move |peer| {
            self.changes_about(*peer)
                .filter(move |(.., change)| *change == kind)
                .map(|(time, node, _)| (time, node, *peer))
        })
    }

    /// Returns the changes of beliefs about `peer` as `(time, observer, change)`, grouped by observer.
    pub(super) fn changes_about(&self, peer: NodeId) -> impl Iterator<Item = (Time, NodeId, BeliefChange)> {
        self.by_observer(peer)
            .flat_map(|(node, changes)| changes.iter().map(move |(time, change)| (*time, node, *change)))
    }

    /// Iterates over the observers that changed their belief about a node, each with its changes in order of time.
    pub(super) fn by_observer(
        &self,
        peer: NodeId,
    ) -> impl Iterator<Item = (NodeId, &[(Time, BeliefChange)])> {
        self.changes.get(&peer).into_iter().flatten().map(|(node, changes)| (*node, changes.as_slice()))
    }

    /// Returns when `node` started with a fresh member list, as `(time, whether the list had all nodes)`.
    pub(super) fn resets(&self, node: NodeId) -> &[(Time, bool)] {
        self.resets.get(&node).map_or(&[], Vec::as_slice)
    }

    /// Describes the period between two list resets of `node` that contains `time`.
    /// Returns `(whether the list began with all nodes, end of the period)`.
    pub(super) fn reset_period_at(&self, node: NodeId, time: Time) -> (bool, Time) {
        let resets = self.resets(node);
        let next = resets.partition_point(|(from, _)| *from <= time);
        let has_all = next.checked_sub(1).is_some_and(|last| resets[last].1);
        (has_all, resets.get(next).map_or(Time::MAX, |(from, _)| *from))
    }
}
