//! The longest legal order of a history that is not linearizable.
//!
//! It repeats the [search](super::search), and also records the way to each state. The search itself does
//! not, because most histories pass.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::{Object, Op, OpEnd, SearchNode, UnendedOps, op_ends, search_with_log};
use crate::base::hash::IndexMap;

/// Maximum number of steps at the end of the order that a proof shows, besides those of the conflict.
const MAX_SHOWN_STEPS: usize = 12;
/// Maximum number of operations outside the order that a proof shows, besides those of the conflict.
const MAX_SHOWN_UNPLACED: usize = 8;

/// An operation that the search has placed.
#[derive(Clone, Copy)]
enum Placed {
    /// The operation that has this slot at the end with this index.
    Pending { end: usize, slot: usize },
    /// The operation with this invocation, which never completed.
    Unended { invoked: u64 },
}

/// An order, as its length and the index of its last link in the list of all links.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Order {
    length: usize,
    last: Option<usize>,
}

/// The orders that a search has tried.
#[derive(Default)]
pub(super) struct OrderLog {
    /// Each placed operation with the index of the link before it.
    links: Vec<(Placed, Option<usize>)>,
    best: Order,
    /// The end that the best order reaches, and its number of detours.
    best_rank: (usize, Reverse<u32>),
}

impl OrderLog {
    /// Appends the pending read in `slot` to the order of `node`.
    pub(super) fn add_read(&mut self, node: &mut SearchNode, slot: usize) {
        self.extend(&mut node.order, Placed::Pending { end: node.next_end, slot });
    }

    /// Records the update, if any, that leads from `node` to its successor `next`.
    pub(super) fn add_update<A>(
        &mut self,
        node: &SearchNode,
        next: &mut SearchNode,
        end: &OpEnd<A>,
        unended: &[UnendedOps<A>],
    ) {
        if let Some(placed) = placed_between(node, next, end, unended) {
            self.extend(&mut next.order, placed);
        }
    }

    /// Remembers the order of `node` if it is the best so far.
    /// An order is better if it reaches a later end, then if it has fewer detours, and then if it is longer.
    pub(super) fn keep_if_best(&mut self, node: &SearchNode) {
        let rank = (node.next_end, Reverse(node.detour_count));
        if (rank, node.order.length) > (self.best_rank, self.best.length) {
            self.best = node.order;
            self.best_rank = rank;
        }
    }

    /// Appends `placed` to `order`. Orders are linked lists that share their beginnings, so nothing is
    /// copied.
    fn extend(&mut self, order: &mut Order, placed: Placed) {
        self.links.push((placed, order.last));
        *order = Order { length: order.length + 1, last: Some(self.links.len() - 1) };
    }
}

/// Returns the legal order that gets furthest through the history, as indexes into `ops`.
/// Of several, it takes the one with the fewest detours, and then the longest. It repeats the search without
/// a limit on steps, so an earlier search of `ops` must have ended within its limit.
pub(in crate::workload) fn longest_order<O: Object>(object: &O, ops: &[Op<O::Action>]) -> Vec<usize> {
    let mut log = OrderLog::default();
    search_with_log(object, ops, u64::MAX, Some(&mut log));
    let OrderLog { links, best, .. } = log;

    let Ok((ends, _)) = op_ends(object, ops) else { return Vec::new() };
    let by_invocation: IndexMap<u64, usize> = ops.iter().map(|op| op.invoked).zip(0..).collect();

    // Follow the links of the best order from its last operation back to its first.
    let mut order = Vec::new();
    let mut next_link = best.last;
    while let Some(link) = next_link {
        let (placed, previous_link) = links[link];
        let op = match placed {
            // An operation keeps its slot until its own end.
            Placed::Pending { end, slot } => {
                ends[end..].iter().find(|end| end.slot == slot).map(|end| end.op)
            }
            Placed::Unended { invoked } => by_invocation.get(&invoked).copied(),
        };
        if let Some(op) = op {
            order.push(op);
        }
        next_link = previous_link;
    }

    order.reverse();
    order
}

/// Returns the update that `next` has placed in addition to those of its predecessor `node`, if there is one.
fn placed_between<A>(
    node: &SearchNode,
    next: &SearchNode,
    end: &OpEnd<A>,
    unended: &[UnendedOps<A>],
) -> Option<Placed> {
    let mut slots = end.updates.iter().map(|update| update.slot);
    if let Some(slot) = slots.find(|slot| next.has_placed_update(*slot) && !node.has_placed_update(*slot)) {
        return Some(Placed::Pending { end: node.next_end, slot });
    }

    // Otherwise look for a group of updates that never completed, of which `next` has used one more.
    let used = &node.path.used_unended;
    let group = (0..unended.len()).find(|group| next.path.used_unended[*group] > used[*group])?;
    Some(Placed::Unended { invoked: unended[group].invoked[used[group] as usize] })
}

/// Returns the indexes of the operations that a proof shows, ascending.
/// These are `failing_op`, the `conflict`, the last few operations of `order`, and the last few that are not
/// in `order` although they began before `failing_op` ended.
pub(in crate::workload) fn select_shown<A>(
    ops: &[Op<A>],
    order: &[usize],
    failing_op: usize,
    conflict: &[usize],
) -> Vec<usize> {
    let mut shown: BTreeSet<usize> = conflict.iter().copied().chain([failing_op]).collect();
    shown.extend(order.iter().rev().take(MAX_SHOWN_STEPS));

    let placed: BTreeSet<usize> = order.iter().copied().collect();
    let begun = (0..ops.len()).filter(|op| Some(ops[*op].invoked) < ops[failing_op].ended);
    let unplaced = begun.filter(|op| !placed.contains(op));
    shown.extend(unplaced.rev().take(MAX_SHOWN_UNPLACED));
    shown.into_iter().collect()
}
