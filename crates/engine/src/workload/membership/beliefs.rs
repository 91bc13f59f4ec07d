//! What each node believed about each other node, and when: an index of the events of a run.

use super::{Event, Listed, Membership, Response};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::workload::{EntryOf, EventCollector, Outcome, Phase, node_slot};

/// The events of all nodes, in order of time.
#[derive(Clone, Debug, Default)]
pub struct Log {
    events: Vec<(Time, NodeId, Event)>,
    /// For each node, the times at which it restarted or resumed.
    resumes: Vec<Vec<Time>>,
    /// `Some` if the nodes emitted no events, so that the events were derived from the member lists that
    /// clients read.
    read_times: Option<ReadTimes>,
}

/// The times at which clients read member lists, for a log that was derived from these reads.
#[derive(Clone, Debug)]
pub(super) struct ReadTimes {
    /// For each node, when a client first read its member list.
    first_reads: IndexMap<NodeId, Time>,
    /// When the first read of the final phase completed.
    first_final_read: Time,
}

impl ReadTimes {
    /// Returns whether a client had read the node's list by this time.
    pub(super) fn has_read(&self, node: NodeId, time: Time) -> bool {
        self.first_reads.get(&node).is_some_and(|first| *first <= time)
    }

    /// Returns whether `time` is in the phase of final reads.
    /// A change that a final read reveals may be much older.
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
        node_slot(&mut self.resumes, node).push(time);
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
    /// Returns `from` if the log was derived from reads, which do not show when a node resumed.
    pub(super) fn next_resume(&self, node: NodeId, from: Time) -> Time {
        if self.read_times.is_some() {
            return from;
        }

        let Some(resumes) = self.resumes.get(node.index()) else { return Time::MAX };
        let next = resumes.partition_point(|time| *time < from);
        resumes.get(next).copied().unwrap_or(Time::MAX)
    }

    /// Returns the first time at or after `from` at which `node` reported that it starts as a member.
    pub(super) fn next_start(&self, node: NodeId, from: Time) -> Option<Time> {
        let first = self.events.partition_point(|(time, ..)| *time < from);
        for &(time, emitter, event) in &self.events[first..] {
            if emitter == node && matches!(event, Event::Began { .. }) {
                return Some(time);
            }
        }
        None
    }

    /// Returns the pairs `(node, peer)` in which the node has begun to suspect the peer after `time`.
    pub(super) fn list_suspicions_after(&self, time: Time) -> IndexSet<(NodeId, NodeId)> {
        let first = self.events.partition_point(|(at, ..)| *at <= time);
        let mut suspicions = IndexSet::default();
        for &(_, node, event) in &self.events[first..] {
            if let Event::Suspected { peer } = event {
                suspicions.insert((node, peer));
            }
        }
        suspicions
    }

    /// Derives events by diffing the successive member lists that each node returned to clients.
    /// An event gets the time of the first read that shows it, which is later than the real change.
    pub(super) fn from_reads(history: &[EntryOf<Membership>]) -> Log {
        let reads = ListRead::collect(history);
        let first_final_read = reads.iter().find(|read| read.is_final).map_or(Time::MAX, |read| read.time);

        let mut first_reads = IndexMap::default();
        let mut events = Vec::new();
        let mut latest_reads: Vec<Option<&ListRead<'_>>> = Vec::new();
        for read in &reads {
            let ListRead { time, node, .. } = *read;
            let previous_read = node_slot(&mut latest_reads, node).replace(read);
            match previous_read {
                Some(previous) => diff_lists(previous, read, &mut |event| events.push((time, node, event))),
                None => {
                    // Treat the first list read from a node as its list at time 0.
                    first_reads.insert(node, time);
                    events.push((Time::ZERO, node, Event::Began { everybody: false }));
                    for peer in read.members() {
                        events.push((Time::ZERO, node, Event::Joined { peer }));
                    }
                }
            }
        }

        events.sort_by_key(|(time, ..)| *time);
        Log { events, resumes: Vec::new(), read_times: Some(ReadTimes { first_reads, first_final_read }) }
    }
}

/// The member list that a node has returned to a client.
struct ListRead<'a> {
    /// When the client got the response.
    time: Time,
    node: NodeId,
    is_final: bool,
    alive: &'a Listed,
    suspect: &'a Listed,
}

impl ListRead<'_> {
    /// Returns the successful reads of a history, sorted by time and node.
    fn collect(history: &[EntryOf<Membership>]) -> Vec<ListRead<'_>> {
        let mut reads = Vec::new();
        for entry in history {
            if let Outcome::Ok(Response::MembersOk { alive, suspect }) = &entry.outcome {
                let is_final = entry.phase == Phase::Final;
                reads.push(ListRead { time: entry.completed.at, node: entry.node, is_final, alive, suspect });
            }
        }

        reads.sort_by_key(|read| (read.time, read.node));
        reads
    }

    /// Iterates over the alive members, and then over the suspected ones.
    fn members(&self) -> impl Iterator<Item = NodeId> {
        self.alive.iter().chain(self.suspect.iter())
    }

    fn contains(&self, peer: NodeId) -> bool {
        self.alive.contains(peer) || self.suspect.contains(peer)
    }
}

/// Emits the events that turn a node's old list into its new one.
fn diff_lists(old: &ListRead<'_>, new: &ListRead<'_>, emit: &mut dyn FnMut(Event)) {
    for peer in new.members().filter(|peer| !old.contains(*peer)) {
        emit(Event::Joined { peer });
    }

    for peer in new.suspect.iter().filter(|peer| !old.suspect.contains(*peer)) {
        emit(Event::Suspected { peer });
    }

    for peer in old.suspect.iter().filter(|peer| new.alive.contains(*peer)) {
        emit(Event::Refuted { peer });
    }

    for peer in old.members().filter(|peer| !new.contains(*peer)) {
        emit(Event::Removed { peer });
    }
}

/// A change of what the node `observer` believes about another node.
#[derive(Clone, Copy)]
pub(super) struct BeliefChange {
    pub(super) time: Time,
    pub(super) observer: NodeId,
    pub(super) belief: Belief,
}

/// What an observer now believes about another node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Belief {
    Joined,
    Suspected,
    Removed,
}

/// The start of a node with a fresh member list.
#[derive(Clone, Copy)]
pub(super) struct Reset {
    pub(super) time: Time,
    /// Whether the fresh list has all nodes.
    pub(super) is_full: bool,
}

/// All changes of member lists, indexed by the node that was added, suspected or removed.
#[derive(Default)]
pub(super) struct Beliefs {
    /// For each node, the changes of what other nodes believe about it, in order of time.
    pub(super) changes: IndexMap<NodeId, Vec<BeliefChange>>,
    /// For each node, the resets of its own list.
    resets: Vec<Vec<Reset>>,
    /// How often a node rejoined under a new identity although no other node had removed it since its last
    /// start.
    pub(super) needless_renewals: u64,
}

impl Beliefs {
    /// Indexes the events by the node that they are about, and counts needless renewals.
    /// A renewal is needless if a node takes a new identity although no node has removed it since its last
    /// start or renewal.
    pub(super) fn from_log(log: &Log) -> Beliefs {
        let mut beliefs = Beliefs::default();
        // Nodes that some node has removed since their last start or renewal.
        let mut removed = IndexSet::default();
        for &(time, observer, event) in &log.events {
            let (peer, belief) = match event {
                Event::Began { everybody: is_full } => {
                    node_slot(&mut beliefs.resets, observer).push(Reset { time, is_full });
                    removed.swap_remove(&observer);
                    continue;
                }
                Event::Renewed => {
                    let was_removed = removed.swap_remove(&observer);
                    if !was_removed {
                        beliefs.needless_renewals += 1;
                    }
                    continue;
                }
                // No figure depends on refutations.
                Event::Refuted { .. } => continue,
                Event::Joined { peer } => (peer, Belief::Joined),
                Event::Suspected { peer } => (peer, Belief::Suspected),
                Event::Removed { peer } => {
                    removed.insert(peer);
                    (peer, Belief::Removed)
                }
            };

            if peer != observer {
                beliefs.changes.entry(peer).or_default().push(BeliefChange { time, observer, belief });
            }
        }
        beliefs
    }

    /// Returns the changes of what other nodes believe about `peer`, in order of time.
    pub(super) fn changes_about(&self, peer: NodeId) -> &[BeliefChange] {
        self.changes.get(&peer).map_or(&[], Vec::as_slice)
    }

    /// Returns the moments at which `node` started with a fresh member list, in order of time.
    pub(super) fn resets(&self, node: NodeId) -> &[Reset] {
        self.resets.get(node.index()).map_or(&[], Vec::as_slice)
    }

    /// Returns the node's last reset at or before `time`, and the time of its next reset or [`Time::MAX`].
    pub(super) fn resets_around(&self, node: NodeId, time: Time) -> (Option<&Reset>, Time) {
        let resets = self.resets(node);
        let (past, future) = resets.split_at(resets.partition_point(|reset| reset.time <= time));
        (past.last(), future.first().map_or(Time::MAX, |reset| reset.time))
    }
}
