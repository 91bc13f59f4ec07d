//! Bounded input queues for killed or suspended nodes.
//! As in Maelstrom, inputs beyond the capacity are dropped.
//!
//! Used for simulated nodes and for real processes.

use std::collections::BTreeMap;

use crate::base::id::NodeId;

/// Maximum number of messages that wait for one node, as in Maelstrom.
pub const CAPACITY: usize = 10;

/// The queues of messages for nodes that are killed or suspended.
#[derive(Clone, Debug)]
pub struct Backlogs<T> {
    /// The queue of each node that was killed and has not started again, sorted by node.
    /// A `BTreeMap` would be a tenth of the code that is compiled for each node type.
    killed: Vec<(NodeId, Vec<T>)>,
    /// Nodes that are suspended. The caller stores their waiting messages; this map only counts them.
    suspended: BTreeMap<NodeId, Suspended>,
}

/// The counters of one suspended node.
#[derive(Clone, Debug, Default)]
struct Suspended {
    /// Number of active faults that suspend the node.
    faults: u32,
    /// Number of messages that have arrived since the node was suspended.
    waiting: usize,
}

impl<T> Default for Backlogs<T> {
    fn default() -> Backlogs<T> {
        Backlogs { killed: Vec::new(), suspended: BTreeMap::new() }
    }
}

impl<T> Backlogs<T> {
    /// Returns the position of a node in `killed`, or else the position at which it belongs.
    fn find_killed(&self, node: NodeId) -> Result<usize, usize> {
        self.killed.binary_search_by_key(&node, |(killed, _)| *killed)
    }

    /// Opens the queue of a killed node, unless the queue is already open.
    pub fn open_queue(&mut self, node: NodeId) {
        if let Err(position) = self.find_killed(node) {
            self.killed.insert(position, (node, Vec::new()));
        }
    }

    /// Returns whether the node was killed and has not started again.
    #[cfg(unix)]
    pub fn is_killed(&self, node: NodeId) -> bool {
        self.find_killed(node).is_ok()
    }

    /// Returns the queue of a killed node, or `None` if the queue is full or the node was not killed.
    pub fn queue(&mut self, node: NodeId, capacity: usize) -> Option<&mut Vec<T>> {
        let position = self.find_killed(node).ok()?;
        let (_, queue) = &mut self.killed[position];
        if queue.len() < capacity { Some(queue) } else { None }
    }

    /// Closes the queue of a killed node, and returns its messages in the order of their arrival.
    pub fn close_queue(&mut self, node: NodeId) -> Vec<T> {
        let Ok(position) = self.find_killed(node) else { return Vec::new() };
        let (_, queue) = self.killed.remove(position);
        queue
    }

    /// Visits the messages that wait for killed nodes, ordered by node and then by arrival.
    pub fn for_each<'a>(&'a self, visit: &mut dyn FnMut(NodeId, &'a T)) {
        for (node, queue) in &self.killed {
            for message in queue {
                visit(*node, message);
            }
        }
    }

    /// Begins a suspension of a node.
    /// The number of waiting messages is limited until all suspensions of the node have ended.
    pub fn suspend(&mut self, node: NodeId) {
        self.suspended.entry(node).or_default().faults += 1;
    }

    /// Ends one suspension of a node. Other suspensions of the node may continue.
    pub fn resume(&mut self, node: NodeId) {
        if let Some(suspension) = self.suspended.get_mut(&node) {
            suspension.faults -= 1;
            if suspension.faults == 0 {
                self.suspended.remove(&node);
            }
        }
    }

    /// Counts a message that arrives at a paused node.
    /// Returns `false` if the message must be dropped, because the node is suspended and its queue is full.
    pub fn try_admit(&mut self, node: NodeId) -> bool {
        let Some(suspension) = self.suspended.get_mut(&node) else { return true };
        suspension.waiting += 1;
        suspension.waiting <= CAPACITY
    }
}
