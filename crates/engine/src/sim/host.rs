//! A host: the place where a node runs, with its disk, its timers and, while it is paused, its inbox.
//!
//! A host knows no event queue and no network. Each `set_timer` call gets a generation number.
//! If the node resets or cancels the timer, the old generation is stale and does not fire.

use std::collections::VecDeque;
use std::hash::Hash;

use rumormill_harness::panics::discard;
use rumormill_node::node::file_support::has_files;
use rumormill_node::node::streams::KernelOf;

use super::disk::Disk;
use crate::base::hash::hash_of;
use crate::base::id::NodeId;
use crate::base::rng::MayRepeat;
use crate::base::time::{Span, Time};
use crate::node::Node;
use crate::node::client_hosts::HostedInputOf;

/// An input that is queued because its node is paused or killed.
#[derive(Debug)]
pub(crate) enum QueuedInput<N: Node> {
    /// The node starts when the host resumes.
    Start,
    Message {
        src: NodeId,
        sent: Time,
        message: N::Message,
    },
    Request {
        operation: usize,
    },
    Timer {
        timer: N::Timer,
        generation: u64,
    },
    /// A service's response. The number is the slot in which it is stored.
    ServiceResponse(u32),
    /// An input from the [host of a client program](crate::node::client_hosts).
    FromClientHost(HostedInputOf<N>),
}

impl<N: Node> QueuedInput<N> {
    fn is_start(&self) -> bool {
        matches!(self, QueuedInput::Start)
    }

    fn is_timer(&self) -> bool {
        matches!(self, QueuedInput::Timer { .. })
    }
}

/// Not derived, because a derived `Clone` would require that `N` is `Clone`.
impl<N: Node> Clone for QueuedInput<N> {
    fn clone(&self) -> QueuedInput<N> {
        match self {
            QueuedInput::Start => QueuedInput::Start,
            QueuedInput::Message { src, sent, message } => {
                QueuedInput::Message { src: *src, sent: *sent, message: message.clone() }
            }
            QueuedInput::Request { operation } => QueuedInput::Request { operation: *operation },
            QueuedInput::Timer { timer, generation } => {
                QueuedInput::Timer { timer: *timer, generation: *generation }
            }
            QueuedInput::ServiceResponse(slot) => QueuedInput::ServiceResponse(*slot),
            QueuedInput::FromClientHost(input) => QueuedInput::FromClientHost(input.clone()),
        }
    }
}

/// The host of one node. It starts at a cache line: in large clusters most deliveries miss the cache, and a
/// gossip node fits in one line.
#[derive(Debug)]
#[repr(align(64))]
pub(crate) struct Host<N: Node> {
    pub state: NodeState<N>,
    /// Number of times that the node has gone down.
    pub incarnation: u32,
    /// Time of the last input, or `Time::MAX` before the first one.
    last_input: Time,
    /// Number of faults that keep the host down.
    pub(crate) down_faults: u32,
    /// Number of faults that pause the host.
    pub(crate) pause_faults: u32,
    /// Whether the host's last pause has just ended.
    /// The host resumes once all other faults that end at this instant have ended, too.
    pub(crate) resume_pending: bool,
    /// State that few inputs need, stored apart to keep the host small.
    cold_state: Option<Box<HostColdState<N>>>,
}

#[derive(Debug)]
pub(crate) struct HostColdState<N: Node> {
    pub timers: HostTimers<N::Timer>,
    pub(crate) inbox: VecDeque<QueuedInput<N>>,
    /// `None` if the node is down, or never syncs.
    pub disk: Option<Box<Disk<N>>>,
    /// The byte streams of a node that was killed.
    pub(crate) orphans: Option<Box<KernelOf<N>>>,
}

/// A running node, or the durable state of a node that is down.
#[derive(Debug)]
pub(crate) enum NodeState<N: Node> {
    Up(N),
    Down(N::Durable),
}

impl<N: Node> Host<N> {
    pub(super) fn new() -> Host<N> {
        Host {
            state: NodeState::Down(N::Durable::default()),
            incarnation: 0,
            last_input: Time::MAX,
            down_faults: 0,
            pause_faults: 0,
            resume_pending: false,
            cold_state: None,
        }
    }

    /// Returns a copy, or `None` if the node cannot be copied.
    pub(super) fn snapshot(&self) -> Option<Host<N>> {
        let state = match &self.state {
            NodeState::Up(node) => NodeState::Up(node.snapshot()?),
            NodeState::Down(disk) => NodeState::Down(disk.clone()),
        };

        let disk = match self.disk() {
            Some(disk) if const { N::DURABILITY.needs_sync() } => Some(disk.snapshot()?),
            _ => None,
        };

        let mut cold_state = None;
        if let Some(HostColdState { timers, inbox: inputs, orphans, .. }) = self.cold_state() {
            if orphans.is_some() {
                return None;
            }

            // `VecDeque::clone` would be several times as much code for each node type.
            let mut inbox = VecDeque::new();
            for input in inputs {
                inbox.push_back(input.clone());
            }
            cold_state = Some(Box::new(HostColdState { timers: timers.clone(), inbox, disk, orphans: None }));
        }

        let Host { incarnation, last_input, down_faults, pause_faults, resume_pending, .. } = *self;
        Some(Host { state, incarnation, last_input, down_faults, pause_faults, resume_pending, cold_state })
    }

    #[inline(always)]
    pub(crate) fn running_node(&mut self) -> &mut N {
        let NodeState::Up(node) = &mut self.state else { unreachable!("only a node that is up gets inputs") };
        node
    }

    /// Records the time of an input.
    /// Returns whether the host may have received another input at the same instant.
    pub(crate) fn record_input_time(&mut self, now: Time) -> MayRepeat {
        let previous = std::mem::replace(&mut self.last_input, now);
        if previous == now { MayRepeat::Possibly } else { MayRepeat::No }
    }

    /// Returns whether the host's last input arrived at this time.
    pub(crate) fn had_input_at(&self, time: Time) -> bool {
        self.last_input == time
    }

    /// Returns the timestamp for a fault that happens now: `now`, or 1 ns later if the host has already
    /// received an input at this instant. With equal timestamps, judges would wrongly order the fault before
    /// that input.
    pub(crate) fn timestamp_after_inputs(&self, now: Time) -> Time {
        if self.had_input_at(now) { now + Span::from_nanos(1) } else { now }
    }

    /// Loads the host into the CPU cache by reading one of its fields. The returned value has no meaning.
    pub(crate) fn prefetch(&self) -> u64 {
        self.last_input.as_nanos()
    }

    pub(crate) fn cold_state(&self) -> Option<&HostColdState<N>> {
        self.cold_state.as_deref()
    }

    /// Returns the rarely used state, which is allocated on first use.
    pub(crate) fn cold_state_mut(&mut self) -> &mut HostColdState<N> {
        self.cold_state.get_or_insert_with(|| {
            Box::new(HostColdState {
                timers: HostTimers::default(),
                inbox: VecDeque::new(),
                disk: None,
                orphans: None,
            })
        })
    }

    /// Returns whether the node can receive inputs immediately.
    #[inline]
    pub(crate) fn is_ready(&self) -> bool {
        self.pause_faults == 0 && !self.waits_for_sync() && matches!(self.state, NodeState::Up(_))
    }

    fn disk(&self) -> Option<&Disk<N>> {
        self.cold_state()?.disk.as_deref()
    }

    #[inline(always)]
    pub(crate) fn waits_for_sync(&self) -> bool {
        if const { N::DURABILITY.needs_sync() } { self.disk().is_some_and(Disk::blocks_node) } else { false }
    }

    /// Returns whether inputs go to the inbox: the node is paused or waits for a sync, but is not down.
    pub(crate) fn queues_inputs(&self) -> bool {
        (self.pause_faults > 0 || self.waits_for_sync()) && self.down_faults == 0
    }

    /// Returns the index of the first input in the inbox that `matches`.
    fn find_queued(&self, matches: fn(&QueuedInput<N>) -> bool) -> Option<usize> {
        let inbox = &self.cold_state()?.inbox;
        inbox.iter().position(matches)
    }

    /// Returns whether the node starts as soon as the host resumes.
    pub(crate) fn has_queued_start(&self) -> bool {
        self.find_queued(QueuedInput::is_start).is_some()
    }

    /// Removes and returns the input that a slow node handles next, if any.
    /// A node that is down takes only its queued start. A running node takes its first timer, or else its
    /// oldest input.
    pub(crate) fn take_most_urgent_input(&mut self) -> Option<QueuedInput<N>> {
        let index = match self.state {
            NodeState::Down(_) => self.find_queued(QueuedInput::is_start)?,
            NodeState::Up(_) => self.find_queued(QueuedInput::is_timer).unwrap_or(0),
        };
        self.cold_state_mut().inbox.remove(index)
    }

    /// Stops the node, drops its timers and unfinished syncs, and returns its inbox.
    ///
    /// The host keeps `surviving` as the node's durable state, or the node's present one if that is `None`. A
    /// node that is already down keeps the state that it has.
    pub(crate) fn crash(&mut self, surviving: Option<N::Durable>) -> VecDeque<QueuedInput<N>> {
        if let NodeState::Up(node) = &self.state {
            let down = NodeState::Down(surviving.unwrap_or_else(|| node.to_durable()));
            if const { has_files::<N>() } {
                // A real crash runs no destructor, and that of a store may panic after an error.
                discard(std::mem::replace(&mut self.state, down));
            } else {
                self.state = down;
            }
            self.incarnation += 1;
        }
        self.cold_state.take().map_or_default(|cold| cold.inbox)
    }

    /// Erases the disk of a node that is down.
    pub(crate) fn wipe(&mut self) {
        assert!(matches!(self.state, NodeState::Down(_)), "a disk is only wiped while its node is down");
        self.state = NodeState::Down(N::Durable::default());
    }
}

/// The pending timers of one host, sorted by hash. Setting a timer again replaces it.
#[derive(Clone, Debug)]
pub(crate) struct HostTimers<T>(Vec<PendingTimer<T>>);

#[derive(Clone, Debug)]
struct PendingTimer<T> {
    hash: u64,
    timer: T,
    generation: u64,
}

impl<T> Default for HostTimers<T> {
    fn default() -> HostTimers<T> {
        HostTimers(Vec::new())
    }
}

impl<T: Copy + Eq + Hash> HostTimers<T> {
    /// Sets a timer, or replaces its generation if it is already pending.
    pub(super) fn set(&mut self, timer: T, generation: u64) {
        match self.find(timer) {
            Ok(i) => self.0[i].generation = generation,
            Err(i) => self.0.insert(i, PendingTimer { hash: hash_of(&timer), timer, generation }),
        }
    }

    pub(crate) fn cancel(&mut self, timer: T) {
        if let Ok(i) = self.find(timer) {
            self.0.remove(i);
        }
    }

    /// Removes a timer that fires. Returns `false` if the timer is stale: the node has set it again, with a
    /// new generation, or cancelled it.
    pub(crate) fn fire(&mut self, timer: T, generation: u64) -> bool {
        let Ok(i) = self.find(timer) else { return false };
        let is_current = self.0[i].generation == generation;
        if is_current {
            self.0.remove(i);
        }
        is_current
    }

    /// Returns whether the timer is pending, and was not set again since it got this generation number.
    pub(crate) fn is_pending(&self, timer: T, generation: u64) -> bool {
        self.find(timer).is_ok_and(|i| self.0[i].generation == generation)
    }

    /// Returns `Ok(index)` of the timer, or `Err(insertion index)`, like `binary_search`.
    fn find(&self, timer: T) -> Result<usize, usize> {
        let hash = hash_of(&timer);
        let first = self.0.partition_point(|pending| pending.hash < hash);

        // Different timers may have the same hash.
        let mut index = first;
        while let Some(pending) = self.0.get(index)
            && pending.hash == hash
        {
            if pending.timer == timer {
                return Ok(index);
            }
            index += 1;
        }
        Err(first)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gossip_host_fits_one_cache_line() {
        assert_eq!(std::mem::size_of::<Host<crate::protocol::gossip::Gossip>>(), 64);
    }

    #[test]
    fn a_timer_that_moved_or_was_cancelled_does_not_fire() {
        let mut timers = HostTimers::default();
        timers.set("a", 1);
        timers.set("b", 2);
        timers.set("a", 3);
        assert!(!timers.fire("a", 1), "the timer was set again");
        assert!(timers.fire("a", 3));
        assert!(!timers.fire("a", 3), "the timer has fired");
        timers.cancel("b");
        assert!(!timers.fire("b", 2), "the timer was cancelled");
        timers.cancel("b");
    }
}
