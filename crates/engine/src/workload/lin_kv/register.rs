//! A register as an object for the [linearizability checker](linearizability), with the rules that prune its
//! search. A history with [unique values](blocks) needs no search.
//!
//! This module knows no client, no node and no JSON.

use crate::workload::linearizability::{self, Choices, INITIAL, Object, SearchNode, UnendedOps};
pub(in crate::workload) use crate::workload::linearizability::{Certainty, Linearization};

mod blocks;
mod deadlines;
mod unique_values;

use blocks::UniqueWrites;
use deadlines::{last_needs, with_deadlines_if_many};
use unique_values::UniqueValues;

/// Maximum number of steps of a search that only lengthens the order in a proof.
const MAX_ORDER_STEPS: u64 = 50_000;

/// An operation on the register.
pub(in crate::workload) type Op = linearizability::Op<RegisterAction>;
type OpEnd = linearizability::OpEnd<RegisterAction>;

/// Effect of an operation. Values are interned ids. A register initially holds [`NULL`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(in crate::workload) enum RegisterAction {
    /// Reads this value.
    Read(u32),
    /// Writes this value.
    Write(u32),
    /// Compare-and-set: reads the first value and replaces it with the second.
    Cas(u32, u32),
    /// A refused compare-and-set: finds any value but this one.
    Differs(u32),
}

/// Initial value of a register.
pub(in crate::workload) const NULL: u32 = INITIAL;

impl RegisterAction {
    /// Returns the value that the register must hold before the operation, if only one value will do.
    pub(super) fn required_value(self) -> Option<u32> {
        match self {
            RegisterAction::Read(value) | RegisterAction::Cas(value, _) => Some(value),
            RegisterAction::Write(_) | RegisterAction::Differs(_) => None,
        }
    }

    /// Returns the value that the operation writes.
    pub(super) fn written_value(self) -> Option<u32> {
        match self {
            RegisterAction::Read(_) | RegisterAction::Differs(_) => None,
            RegisterAction::Write(value) | RegisterAction::Cas(_, value) => Some(value),
        }
    }

    /// Returns whether the operation never changes the register: a read, or a compare-and-set that was
    /// refused or has two equal values.
    pub(super) fn is_read_only(self) -> bool {
        self.written_value().is_none_or(|value| self.required_value() == Some(value))
    }

    fn writes_one_of(self, values: &[u32]) -> bool {
        self.written_value().is_some_and(|value| values.contains(&value))
    }

    /// Returns the value after the operation, or `None` if it is impossible while the register holds `value`.
    pub(super) fn apply(self, value: u32) -> Option<u32> {
        match self {
            RegisterAction::Read(seen) if seen == value => Some(value),
            RegisterAction::Write(written) => Some(written),
            RegisterAction::Cas(from, to) if from == value => Some(to),
            RegisterAction::Differs(from) if from != value => Some(value),
            RegisterAction::Read(_) | RegisterAction::Cas(..) | RegisterAction::Differs(_) => None,
        }
    }
}

/// Checks whether a history is linearizable. `max_steps` limits the search, if the history needs one.
pub(in crate::workload) fn check(ops: &[Op], max_steps: u64) -> Linearization {
    match UniqueWrites::new(ops) {
        Some(history) => history.decide(),
        None => search(ops, max_steps),
    }
}

/// Searches depth-first for a linearization, within a [budget](linearizability::search) of steps.
fn search(ops: &[Op], max_steps: u64) -> Linearization {
    search_pruned(ops, max_steps, None)
}

/// Checks a history like `check`, and tries once more if that gives up.
/// The second search is pruned by the values that are written only once. Its result counts only if it finds a
/// valid order.
pub(super) fn check_twice(ops: &[Op], max_steps: u64) -> Linearization {
    let plain = check(ops, max_steps);
    let Linearization::GaveUp(_) = plain else { return plain };
    let Some(unique) = UniqueValues::find(ops) else { return plain };

    // The shortcut can find a valid order, but not the operation that fits nowhere.
    match search_pruned(ops, max_steps, Some(&unique)) {
        Linearization::Valid(value) => Linearization::Valid(value),
        Linearization::Invalid(_) | Linearization::GaveUp(_) => plain,
    }
}

fn search_pruned(ops: &[Op], max_steps: u64, unique: Option<&UniqueValues>) -> Linearization {
    linearizability::search(&Register { unique }, &with_deadlines_if_many(ops), max_steps)
}

/// Returns the [longest legal order](linearizability::longest_order) of a history that is not linearizable.
/// If the history is too hard to search, the order lacks the open operations that it does not need.
pub(super) fn longest_order(ops: &[Op], misfit: usize) -> Vec<usize> {
    if let Some(history) = UniqueWrites::new(ops)
        && let Linearization::GaveUp(_) = search(ops, MAX_ORDER_STEPS)
    {
        return history.find_order_before(misfit);
    }
    linearizability::longest_order(&Register { unique: None }, &with_deadlines_if_many(ops))
}

struct Register<'a> {
    unique: Option<&'a UniqueValues>,
}

impl Object for Register<'_> {
    type Action = RegisterAction;
    type Agenda = Vec<SearchNode>;

    fn apply(&self, action: RegisterAction, value: u32) -> Option<u32> {
        action.apply(value)
    }

    fn is_read_only(action: RegisterAction) -> bool {
        action.is_read_only()
    }

    fn required_value(action: RegisterAction) -> Option<u32> {
        action.required_value()
    }

    /// Keeps only the groups that write a value which some operation must read.
    /// Keeps all if a compare-and-set was refused, because any update may be the reason for that.
    fn prune_unended(ops: &[Op], groups: &mut Vec<UnendedOps<RegisterAction>>) {
        let Some(needs) = last_needs(ops) else { return };
        groups.retain(|group| group.action.written_value().is_some_and(|value| needs.contains_key(&value)));
    }

    /// Returns the values that pending operations must still read, and those that compare-and-sets can turn
    /// into them.
    /// Returns `None`, which stands for all values, if a pending refused compare-and-set needs the register
    /// to hold anything but its current value.
    fn useful_values(choices: &Choices<'_, RegisterAction>) -> Option<Vec<u32>> {
        let Choices { end, node, unplaced, unended } = choices;
        if choices.unplaced_reads().any(|read| read == RegisterAction::Differs(node.state.value)) {
            return None;
        }

        // Any other update needs its input only if its result is needed. `add_predecessors` covers that.
        let always_tried = unplaced.iter().filter(|update| end.is_always_tried(update));
        let mut needed: Vec<u32> =
            choices.unplaced_reads().filter_map(RegisterAction::required_value).collect();
        needed.extend(always_tried.filter_map(|update| update.action.required_value()));

        let pending = unplaced.iter().map(|update| update.action);
        let actions: Vec<RegisterAction> = pending.chain(unended.iter().map(|(_, action)| *action)).collect();
        add_predecessors(&mut needed, &actions);
        Some(needed)
    }

    fn is_dead_end(&self, previous: u32, next: &SearchNode, end: &OpEnd) -> bool {
        self.unique.is_some_and(|unique| unique.is_replaced_early(previous, next, end))
    }
}

/// Adds each value that `actions` can turn into a value in `needed`.
/// For example, if 3 is needed, `Cas(1, 2)` and `Cas(2, 3)` add 2 and 1.
fn add_predecessors(needed: &mut Vec<u32>, actions: &[RegisterAction]) {
    loop {
        let writers = actions.iter().filter(|action| action.writes_one_of(needed));
        let mut sources = writers.filter_map(|action| action.required_value());
        let Some(source) = sources.find(|value| !needed.contains(value)) else { return };
        needed.push(source);
    }
}

#[cfg(test)]
mod tests;
