//! The order in which the search visits its nodes. It decides how soon a valid order is found, and never
//! whether there is one.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::SearchNode;
use crate::base::rng::{Key, Stream};

/// Number of groups of unended updates whose counters in a node take the memory of one step.
const GROUPS_PER_STEP: usize = 32;

/// The nodes that the search has yet to visit.
pub(in crate::workload) trait Agenda: Default {
    /// Whether detours are tried only at a second visit of a node. A *detour* places an update that never
    /// completed, or one that overtakes another operation on its route.
    const DEFERS_DETOURS: bool;

    /// Takes the successors of a node, of which the last is the most promising.
    fn add(&mut self, successors: &mut Vec<SearchNode>);

    fn take_next(&mut self) -> Option<SearchNode>;

    /// Drops the nodes before the end with this index, and returns their number.
    fn forget_before(&mut self, end: usize) -> usize;

    /// Returns the memory that was added since the last call, in steps of the search.
    fn take_steps(&mut self) -> u64 {
        0
    }
}

/// Depth-first search, for an object that can tell which updates are useful.
impl Agenda for Vec<SearchNode> {
    const DEFERS_DETOURS: bool = false;

    fn add(&mut self, successors: &mut Vec<SearchNode>) {
        self.append(successors);
    }

    fn take_next(&mut self) -> Option<SearchNode> {
        self.pop()
    }

    fn forget_before(&mut self, end: usize) -> usize {
        // The stack is sorted by `next_end`.
        let count = self.partition_point(|node| node.next_end < end);
        self.drain(..count);
        count
    }
}

/// An agenda for an object in which any update without a response might explain a response.
///
/// Depth-first search would try all subsets of these updates before it revises an earlier choice. This agenda
/// follows one path until it is stuck. It then resumes at some end, mostly a late one, with the node that has
/// the fewest detours.
pub(in crate::workload) struct FairAgenda {
    next: Option<SearchNode>,
    /// The index of each end that has waiting nodes, ascending, with these nodes.
    waiting: Vec<(usize, NodesByCost)>,
    added_count: u64,
    steps: u64,
    stream: Stream,
}

/// Nodes by their number of detours, and then with the newest first.
type NodesByCost = BTreeMap<(u32, Reverse<u64>), SearchNode>;

impl Default for FairAgenda {
    fn default() -> FairAgenda {
        let stream = Key::new(0, "agenda").stream();
        FairAgenda { next: None, waiting: Vec::new(), added_count: 0, steps: 0, stream }
    }
}

impl Agenda for FairAgenda {
    const DEFERS_DETOURS: bool = true;

    fn add(&mut self, successors: &mut Vec<SearchNode>) {
        // Charge the search for the memory of the new nodes.
        for node in &*successors {
            self.steps += (1 + node.path.used_unended.len() / GROUPS_PER_STEP) as u64;
        }

        // Continue with the most promising successor, unless it is deferred. The others wait at their ends.
        self.next = successors.pop_if(|node| !node.is_deferred);

        for node in successors.drain(..) {
            let position = self.waiting.partition_point(|(end, _)| *end < node.next_end);
            if self.waiting.get(position).is_none_or(|(end, _)| *end != node.next_end) {
                self.waiting.insert(position, (node.next_end, NodesByCost::new()));
            }
            self.added_count += 1;
            let (_, nodes) = &mut self.waiting[position];
            nodes.insert((node.detour_count, Reverse(self.added_count)), node);
        }
    }

    /// Returns the next node of the current path. If the path is stuck, picks a random end with waiting
    /// nodes, and returns its node with the fewest detours.
    fn take_next(&mut self) -> Option<SearchNode> {
        if self.next.is_some() || self.waiting.is_empty() {
            return self.next.take();
        }

        // The last end, the last 2, the last 4 and so on each get the same share of the attempts.
        // The highest exponent is `ilog2 + 1`, so that the widest choice includes all ends.
        let count = self.waiting.len() as u64;
        let exponent = self.stream.below(u64::from(count.ilog2()) + 2);
        let candidate_count = count.min(1 << exponent);
        let position = (count - 1 - self.stream.below(candidate_count)) as usize;

        let (_, nodes) = &mut self.waiting[position];
        let (_, node) = nodes.pop_first().expect("an end is listed only while it has nodes");
        if nodes.is_empty() {
            self.waiting.remove(position);
        }
        Some(node)
    }

    fn forget_before(&mut self, end: usize) -> usize {
        let count = self.waiting.partition_point(|(other, _)| *other < end);
        self.waiting.drain(..count).map(|(_, nodes)| nodes.len()).sum()
    }

    fn take_steps(&mut self) -> u64 {
        std::mem::take(&mut self.steps)
    }
}
