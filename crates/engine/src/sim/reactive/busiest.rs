//! Finds the node that takes part in most of the latest messages, which is usually a leader. It does not
//! look into messages.

use std::collections::VecDeque;

use crate::base::id::NodeId;
use crate::sim::{Envelope, TraceEvent};

/// Number of messages per peer among which the busiest node is found.
const RECENT_MESSAGES: usize = 4;

/// A sliding window over the messages of a run.
#[derive(Clone, Debug)]
pub struct BusiestFinder {
    busiest: NodeId,
    window: usize,
    /// The ends of the latest messages, and how many of them each node has.
    recent: VecDeque<[NodeId; 2]>,
    shares: Vec<u32>,
}

impl BusiestFinder {
    /// Creates a finder for a cluster with this many ids. `first` is the busiest until there are messages.
    pub fn new(id_count: u32, first: NodeId) -> BusiestFinder {
        BusiestFinder {
            busiest: first,
            window: RECENT_MESSAGES * id_count.saturating_sub(1).max(1) as usize,
            recent: VecDeque::new(),
            shares: vec![0; id_count as usize],
        }
    }

    /// Returns the node that takes part in most of the latest messages.
    #[inline]
    pub fn busiest(&self) -> NodeId {
        self.busiest
    }

    /// Counts the event if it is a message between nodes.
    pub fn see(&mut self, event: &TraceEvent<'_>) {
        if let TraceEvent::Deliver(envelope, _) | TraceEvent::Drop(envelope, ..) = *event
            && self.is_between_nodes(envelope)
        {
            self.add(envelope);
        }
    }

    pub(super) fn is_between_nodes(&self, Envelope { src, dst, .. }: Envelope) -> bool {
        src.index().max(dst.index()) < self.shares.len()
    }

    /// Adds a message to the sliding window, and drops the oldest one if the window is full.
    /// `shares` counts, for each node, the messages in the window that it has sent or received. If the
    /// sender's count now exceeds that of the busiest node, the sender takes that place, and the former
    /// busiest node is returned. A node never becomes the busiest by receiving.
    #[inline]
    pub(super) fn add(&mut self, Envelope { src, dst, .. }: Envelope) -> Option<NodeId> {
        if self.recent.len() == self.window
            && let Some([old_src, old_dst]) = self.recent.pop_front()
        {
            self.shares[old_src.index()] -= 1;
            self.shares[old_dst.index()] -= 1;
        }

        self.recent.push_back([src, dst]);
        self.shares[src.index()] += 1;
        self.shares[dst.index()] += 1;

        if self.shares[src.index()] <= self.shares[self.busiest.index()] {
            return None;
        }
        Some(std::mem::replace(&mut self.busiest, src))
    }
}
