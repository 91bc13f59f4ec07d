//! Linearizability checker for one register: searches for a valid order of the operations.
//!
//! In a valid order, every operation takes effect at one point between its invocation and its end (Herlihy and Wing,
//! "Linearizability", 1990). The search is that of Wing and Gong ("Testing and verifying concurrent objects", 1993), with Lowe's
//! cache of visited states and his just-in-time linearization ("Testing for linearizability", 2017): operations are only placed in
//! the order when the end of an operation requires it. This module knows no client, no node and no JSON.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::IndexMap;

use super::search_paths::{ParetoFrontier, SearchPath, SlotSet};
use crate::base::hash::BuildWordHasher;

/// Effect of an operation. Values are numbers. A register initially holds [`NULL`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum RegisterAction {
    /// Reads this value.
    Read(u32),
    /// Writes this value.
    Write(u32),
    /// Reads the first value and replaces it with the second.
    Cas(u32, u32),
}

/// Initial value of a register.
pub(super) const NULL: u32 = 0;

impl RegisterAction {
    /// Returns the value that the register must hold before the operation.
    pub(super) fn required_value(self) -> Option<u32> {
        match self {
            RegisterAction::Read(value) | RegisterAction::Cas(value, _) => Some(value),
            RegisterAction::Write(_) => None,
        }
    }

    /// Returns the value that the operation writes.
    pub(super) fn written_value(self) -> Option<u32> {
        match self {
            RegisterAction::Read(_) => None,
            RegisterAction::Write(value) | RegisterAction::Cas(_, value) => Some(value),
        }
    }

    /// Returns whether the operation never changes the register: a read, or a compare-and-set with two equal values.
    pub(super) fn is_read_only(self) -> bool {
        self.written_value().is_none_or(|value| self.required_value() == Some(value))
    }

    /// Returns the value after the operation, or `None` if it is impossible while the register holds `value`.
    fn apply(self, value: u32) -> Option<u32> {
        let is_enabled = self.required_value().is_none_or(|required| required == value);
        is_enabled.then(|| self.written_value().unwrap_or(value))
    }
}

/// Whether an operation took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Certainty {
    /// The operation certainly took effect.
    Definite,
    /// It is unknown whether the operation took effect.
    Indeterminate,
}

/// An operation on the register. Times are positions in the history, so no two are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Op {
    pub(super) action: RegisterAction,
    pub(super) invoked: u64,
    /// If the operation took effect, it did so before this time. `Invalid` if it can still take effect at any later time. Operations
    /// that certainly took effect have an end.
    pub(super) ended: Option<u64>,
    pub(super) certainty: Certainty,
}

/// Result of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Linearization {
    /// There is a valid order, after which the register holds this value.
    Valid(u32),
    /// There is no valid order of the operations up to the end of the operation at this position in the list.
    Invalid(usize),
    /// The search stopped because it reached its maximum number of steps. The furthest that it came is the end of the operation at
    /// this position in the list.
    GaveUp(usize),
}

/// Searches for a valid order in at most `max_steps` steps. Each step takes some hundred bytes of memory until the search ends.
pub(super) fn search(ops: &[Op], max_steps: u64) -> Linearization {
    let (ends, slots) = op_ends(ops);
    let unended = unended_ops(ops);
    let start = RegisterState { value: NULL, placed_updates: SlotSet::empty(slots) };
    let path = SearchPath {
        placed_reads: SlotSet::empty(slots),
        used_updates: SlotSet::empty(slots),
        used_unended: vec![0; unended.len()].into(),
    };
    let mut stack = vec![SearchNode { end: 0, state: start, path }];
    let mut visited: IndexMap<(usize, RegisterState), ParetoFrontier, BuildWordHasher> = IndexMap::default();
    let (mut steps, mut furthest) = (0, 0);
    while let Some(SearchNode { end, state, mut path }) = stack.pop() {
        let Some(next) = ends.get(end) else { return Linearization::Valid(state.value) };
        furthest = furthest.max(end);
        // An operation that changes nothing can be placed as early as possible: this never excludes a valid order.
        let satisfied = next.pending_reads.iter().filter(|(_, value)| *value == state.value);
        satisfied.for_each(|(slot, _)| path.placed_reads.set(*slot));
        let insertion = visited.entry((end, state.clone())).or_default().add(&path);
        steps += 1 + insertion.comparisons;
        if steps > max_steps {
            return Linearization::GaveUp(ends[furthest].op);
        }
        if insertion.is_new {
            next.push_successors(&unended, SearchNode { end, state, path }, &mut stack);
        }
    }
    Linearization::Invalid(ends[furthest].op)
}

/// State of a search: the value of the register, and the slots of the open operations that must happen and are already in the
/// order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct RegisterState {
    value: u32,
    placed_updates: SlotSet,
}

/// A search state, and the path that led to it. `end` is the index of the next [`OpEnd`] to process.
#[derive(Clone, Debug)]
struct SearchNode {
    end: usize,
    state: RegisterState,
    path: SearchPath,
}

/// Operations of one kind that have no end. Each may be placed in the order at any time after its beginning, or never.
#[derive(Clone, Debug)]
struct UnendedOps {
    action: RegisterAction,
    /// Beginning of each operation, in order.
    invoked: Vec<u64>,
}

/// An open operation that changes the register. In sorted order, operations that must happen come first, then those that end first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct PendingUpdate {
    certainty: Certainty,
    ended: u64,
    action: RegisterAction,
    /// Slot of the operation. Operations that are open at the same time have different slots.
    slot: usize,
}

/// The end of an operation. If the operation took effect, it must be in the order by then.
struct OpEnd {
    op: usize,
    time: u64,
    slot: usize,
    certainty: Certainty,
    /// Value that the operation must read.
    required_value: Option<u32>,
    /// Open operations that change nothing, with the values that they must read.
    pending_reads: Vec<(usize, u32)>,
    updates: Vec<PendingUpdate>,
}

/// Returns the ends of all operations in order, each with the operations that are open at that time, and the number of slots.
fn op_ends(ops: &[Op]) -> (Vec<OpEnd>, usize) {
    let starts =
        ops.iter().enumerate().filter(|(_, op)| op.ended.is_some()).map(|(i, op)| (op.invoked, i, false));
    let stops = ops.iter().enumerate().filter_map(|(i, op)| Some((op.ended?, i, true)));
    let mut events: Vec<(u64, usize, bool)> = starts.chain(stops).collect();
    events.sort_unstable();
    let (mut open, mut ends): (Vec<Option<usize>>, Vec<OpEnd>) = (Vec::new(), Vec::new());
    for (time, op, is_end) in events {
        if !is_end {
            match open.iter_mut().find(|slot| slot.is_none()) {
                Some(slot) => *slot = Some(op),
                None => open.push(Some(op)),
            }
            continue;
        }
        let slot =
            open.iter().position(|open| *open == Some(op)).expect("every operation that ends has begun");
        ends.push(OpEnd::new(ops, time, slot, &open));
        open[slot] = None;
    }
    (ends, open.len())
}

impl OpEnd {
    fn new(ops: &[Op], time: u64, slot: usize, open: &[Option<usize>]) -> OpEnd {
        let (mut reads, mut updates) = (Vec::new(), Vec::new());
        for (slot, op) in open.iter().enumerate().filter_map(|(slot, op)| Some((slot, &ops[(*op)?]))) {
            match (op.action.required_value(), op.ended) {
                (Some(value), _) if op.action.is_read_only() => reads.push((slot, value)),
                (_, Some(ended)) => {
                    updates.push(PendingUpdate { certainty: op.certainty, ended, action: op.action, slot })
                }
                (_, None) => {}
            }
        }
        updates.sort_unstable();
        let op = open[slot].expect("the slot contains the operation that ends");
        OpEnd {
            op,
            time,
            slot,
            certainty: ops[op].certainty,
            required_value: ops[op].action.required_value(),
            pending_reads: reads,
            updates,
        }
    }

    /// Adds all successors of a search state to `stack`. The search continues with the last one, so the most promising is added
    /// last.
    fn push_successors(&self, unended: &[UnendedOps], node: SearchNode, stack: &mut Vec<SearchNode>) {
        let SearchNode { end, state, path } = &node;
        let is_placed = state.placed_updates.has(self.slot)
            || path.placed_reads.has(self.slot)
            || path.used_updates.has(self.slot);
        if !is_placed {
            let first_new = stack.len();
            self.push_placements(unended, &node, stack);
            // Prefer states with the value that this operation must read, and among these, operations that must happen.
            stack[first_new..].reverse();
            stack[first_new..].sort_by_key(|node| Some(node.state.value) == self.required_value);
        }
        if is_placed || self.certainty == Certainty::Indeterminate {
            let mut next = SearchNode { end: end + 1, ..node };
            next.state.placed_updates.clear(self.slot);
            next.path.placed_reads.clear(self.slot);
            next.path.used_updates.clear(self.slot);
            stack.push(next);
        }
    }

    /// Adds to `stack` one search state for each operation that is possible next and can help to explain a read.
    fn push_placements(&self, unended: &[UnendedOps], node: &SearchNode, stack: &mut Vec<SearchNode>) {
        let SearchNode { end, state, path } = node;
        let is_unplaced = |update: &&PendingUpdate| {
            !state.placed_updates.has(update.slot) && !path.used_updates.has(update.slot)
        };
        let unplaced: Vec<&PendingUpdate> = self.updates.iter().filter(is_unplaced).collect();
        let group = |(kind, group): (usize, &UnendedOps)| {
            let invoked = group
                .invoked
                .get(path.used_unended[kind] as usize)
                .is_some_and(|invoked| *invoked < self.time);
            invoked.then_some((kind, group.action))
        };
        let unended: Vec<(usize, RegisterAction)> = unended.iter().enumerate().filter_map(group).collect();
        let needed = self.needed_values(&unplaced, &unended, path);
        let is_useful = |value: u32| value != state.value && needed.contains(&value);
        for (i, update) in unplaced.iter().enumerate() {
            // Of equal operations, only the one that ends first is tried.
            let is_equal =
                |other: &&PendingUpdate| (other.action, other.certainty) == (update.action, update.certainty);
            let Some(value) =
                update.action.apply(state.value).filter(|_| !unplaced[..i].iter().any(is_equal))
            else {
                continue;
            };
            let (mut state, mut path) = (RegisterState { value, ..state.clone() }, path.clone());
            match update.certainty {
                // The operation must happen anyway, so placing it in the order is progress even if the value stays the same.
                Certainty::Definite => state.placed_updates.set(update.slot),
                Certainty::Indeterminate if update.slot == self.slot || is_useful(value) => {
                    path.used_updates.set(update.slot)
                }
                Certainty::Indeterminate => continue,
            }
            stack.push(SearchNode { end: *end, state, path });
        }
        for (kind, action) in unended {
            // Equal operations with an end are used before those without.
            let has_no_pending = !unplaced.iter().any(|update| update.action == action);
            if let Some(value) = action.apply(state.value).filter(|value| has_no_pending && is_useful(*value))
            {
                let (state, mut path) = (RegisterState { value, ..state.clone() }, path.clone());
                path.used_unended[kind] += 1;
                stack.push(SearchNode { end: *end, state, path });
            }
        }
    }

    /// Returns the values that open operations still have to read, and the values from which compare-and-sets lead to these.
    fn needed_values(
        &self,
        unplaced: &[&PendingUpdate],
        unended: &[(usize, RegisterAction)],
        path: &SearchPath,
    ) -> Vec<u32> {
        let reads = self
            .pending_reads
            .iter()
            .filter(|(slot, _)| !path.placed_reads.has(*slot))
            .map(|(_, value)| *value);
        let mandatory = unplaced
            .iter()
            .filter(|update| update.certainty == Certainty::Definite || update.slot == self.slot);
        let mut needed: Vec<u32> =
            reads.chain(mandatory.filter_map(|update| update.action.required_value())).collect();
        let pending = unplaced.iter().map(|update| update.action);
        let actions: Vec<RegisterAction> = pending.chain(unended.iter().map(|(_, action)| *action)).collect();
        add_predecessors(&mut needed, &actions);
        needed
    }
}

/// Returns the kinds of operations without an end that could help to explain a read.
fn unended_ops(ops: &[Op]) -> Vec<UnendedOps> {
    let mut kinds: BTreeMap<RegisterAction, Vec<u64>> = BTreeMap::new();
    for op in ops.iter().filter(|op| op.ended.is_none() && !op.action.is_read_only()) {
        kinds.entry(op.action).or_default().push(op.invoked);
    }
    let actions: Vec<RegisterAction> = kinds.keys().copied().collect();
    let observed: BTreeSet<u32> =
        ops.iter().filter(|op| op.ended.is_some()).filter_map(|op| op.action.required_value()).collect();
    let mut needed: Vec<u32> = observed.into_iter().collect();
    add_predecessors(&mut needed, &actions);
    kinds.retain(|action, _| action.written_value().is_some_and(|value| needed.contains(&value)));
    let group = |(action, mut invoked): (RegisterAction, Vec<u64>)| {
        invoked.sort_unstable();
        UnendedOps { action, invoked }
    };
    kinds.into_iter().map(group).collect()
}

/// Adds every value from which a chain of these actions leads to a value in `needed`.
fn add_predecessors(needed: &mut Vec<u32>, actions: &[RegisterAction]) {
    loop {
        let writes_needed =
            |action: &&RegisterAction| action.written_value().is_some_and(|value| needed.contains(&value));
        let source = actions
            .iter()
            .filter(writes_needed)
            .find_map(|action| action.required_value().filter(|value| !needed.contains(value)));
        match source {
            Some(value) => needed.push(value),
            None => return,
        }
    }
}

#[cfg(test)]
mod tests;
