//! Linearizability checker for one object, such as a register or a model: searches for a valid order of the
//! operations.
//!
//! In a valid order, every operation takes effect at one point between its invocation and its end (Herlihy
//! and Wing, "Linearizability", 1990). The search is that of Wing and Gong ("Testing and verifying concurrent
//! objects", 1993), with Lowe's cache of visited states and his just-in-time linearization ("Testing for
//! linearizability", 2017): operations are only placed in the order when the end of an operation requires it.
//! This module knows no client, no node and no JSON.
//!
//! An operation is *pending* between its invocation and its end, and *placed* once it is in the order. Each
//! pending operation has a *slot*, a small index that is reused after its end, so that sets of pending
//! operations are small bit sets.

use crate::base::hash::IndexMap;

mod agenda;
mod longest_order;
mod search_paths;

pub(super) use agenda::{Agenda, FairAgenda};
use longest_order::{Order, OrderLog};
pub(super) use longest_order::{longest_order, select_shown};
use search_paths::{ParetoFrontier, SearchPath, SlotSet};

/// Minimum number of ends that the search can go back. It forgets older states and choices, so its memory
/// does not grow with the history.
const REMEMBERED_ENDS: usize = 10_000;
/// Maximum number of pending operations, summed over all ends: a constant, and a number for each operation.
/// Each takes up to 48 bytes.
const MAX_PENDING: usize = 16_000_000;
const MAX_PENDING_PER_OP: usize = 64;

/// The value of an object before the first operation.
pub(super) const INITIAL: u32 = 0;

/// The sequential specification of an object whose values are interned ids. The provided methods only guide
/// and prune the search.
pub(super) trait Object {
    /// A request together with its response, if that is known.
    type Action: Copy + Ord;
    type Agenda: Agenda;

    /// Returns the value after the operation, or `None` if it is impossible while the object holds `value`.
    fn apply(&self, action: Self::Action, value: u32) -> Option<u32>;

    /// Returns whether the operation changes no value.
    fn is_read_only(action: Self::Action) -> bool;

    /// Returns the value that the object must hold before the operation, if it is known that only one will
    /// do.
    fn required_value(_action: Self::Action) -> Option<u32> {
        None
    }

    /// Returns the route of the operation with this index. Operations with the same route usually take effect
    /// in the order of their invocations, so other orders are [detours](Agenda::DEFERS_DETOURS).
    fn route_of(&self, _op: usize) -> Option<u32> {
        None
    }

    /// Removes the groups that can explain no response.
    fn prune_unended(_ops: &[Op<Self::Action>], _groups: &mut Vec<UnendedOps<Self::Action>>) {}

    /// Returns the values for which it is worth placing an update that need never take effect. `None` stands
    /// for all.
    fn useful_values(_choices: &Choices<'_, Self::Action>) -> Option<Vec<u32>> {
        None
    }

    /// Returns whether `next`, a successor of a node with the value `previous`, cannot lead to a valid order.
    fn is_dead_end(&self, _previous: u32, _next: &SearchNode, _end: &OpEnd<Self::Action>) -> bool {
        false
    }

    /// Returns the work of [`apply`](Object::apply) since the last call, in steps of the search.
    fn take_steps(&self) -> u64 {
        0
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

/// An operation on the object. Times are positions in the history, so no two are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Op<A> {
    pub(super) action: A,
    pub(super) invoked: u64,
    /// History index of the completion. `None` for an indeterminate operation that may take effect at any
    /// later time.
    pub(super) ended: Option<u64>,
    pub(super) certainty: Certainty,
}

/// Result of a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Linearization {
    /// The history is linearizable, and leaves this value in the object.
    Valid(u32),
    /// The history is not linearizable up to the end of the operation with this index.
    Invalid(usize),
    /// The search hit its step limit. The field is the index of the last operation whose end the search
    /// reached.
    GaveUp(usize),
}

/// Searches for a linearization of `ops`.
///
/// The search visits the ends of the operations in time order. To pass the end of a definite operation, it
/// must have placed that operation in the order.
///
/// It gives up when its budget of `max_steps` steps is spent; a step takes a few hundred bytes. Each new end
/// that it reaches refills a part of the budget, and [`REMEMBERED_ENDS`] ends refill all of it.
pub(super) fn search<O: Object>(object: &O, ops: &[Op<O::Action>], max_steps: u64) -> Linearization {
    search_with_log(object, ops, max_steps, None)
}

/// Like [`search`], but also records the orders that it tries in `log`, if there is one.
fn search_with_log<O: Object>(
    object: &O,
    ops: &[Op<O::Action>],
    max_steps: u64,
    mut log: Option<&mut OrderLog>,
) -> Linearization {
    let (ends, slot_count) = match op_ends(object, ops) {
        Ok(ends) => ends,
        Err(TooConcurrent { op }) => return Linearization::GaveUp(op),
    };

    let unended = unended_ops::<O>(ops);
    let mut successors = vec![SearchNode::initial(slot_count, unended.len())];
    let mut agenda = O::Agenda::default();
    agenda.add(&mut successors);

    let mut visited: IndexMap<(usize, ObjectState), ParetoFrontier> = IndexMap::default();
    let mut budget = max_steps;
    let mut furthest_end = 0;
    let mut is_exhaustive = true;
    while let Some(mut node) = agenda.take_next() {
        let Some(end) = ends.get(node.next_end) else { return Linearization::Valid(node.state.value) };

        // Each new end refills a share of the budget, so that `REMEMBERED_ENDS` ends refill all of it. After
        // every `REMEMBERED_ENDS` ends, the search forgets the states and nodes that lie further back.
        if node.next_end > furthest_end {
            furthest_end = node.next_end;
            budget = max_steps.min(budget.saturating_add(max_steps / REMEMBERED_ENDS as u64));
            if furthest_end.is_multiple_of(REMEMBERED_ENDS) {
                let oldest = furthest_end - REMEMBERED_ENDS;
                visited.retain(|(end, _), _| *end >= oldest);
                is_exhaustive &= agenda.forget_before(oldest) == 0;
            }
        }

        end.place_matching_reads(object, &mut node, log.as_deref_mut());
        if let Some(log) = &mut log {
            log.keep_if_best(&node);
        }

        // Charge the budget, and skip the node if a path that is at least as good has reached its state. A
        // deferred node is never skipped: it has been visited before, and still has its detours to try.
        let mut steps = 1 + object.take_steps() + agenda.take_steps();
        let mut is_new = true;
        if !node.is_deferred {
            let insertion = visited.entry((node.next_end, node.state.clone())).or_default().add(&node.path);
            steps += insertion.comparisons;
            is_new = insertion.is_new;
        }

        let Some(rest) = budget.checked_sub(steps) else {
            return Linearization::GaveUp(ends[furthest_end].op);
        };
        budget = rest;
        if !is_new {
            continue;
        }

        let previous_value = node.state.value;
        let logged_node = if log.is_some() { Some(node.clone()) } else { None };
        end.push_successors(object, &unended, node, &mut successors);
        successors.retain(|next| !object.is_dead_end(previous_value, next, end));

        if let Some(log) = &mut log
            && let Some(node) = &logged_node
        {
            for next in &mut successors {
                log.add_update(node, next, end, &unended);
            }
        }

        agenda.add(&mut successors);
    }

    // No node is left. That refutes the history only if no node was forgotten before its visit.
    let op = ends[furthest_end].op;
    if is_exhaustive { Linearization::Invalid(op) } else { Linearization::GaveUp(op) }
}

/// The object's value, and the slots of the pending definite updates that are already linearized.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct ObjectState {
    pub(super) value: u32,
    placed_updates: SlotSet,
}

#[derive(Clone, Debug)]
pub(super) struct SearchNode {
    /// Index of the next [`OpEnd`] to process.
    next_end: usize,
    pub(super) state: ObjectState,
    path: SearchPath,
    /// Whether the node has been visited, and only its detours are left to try.
    is_deferred: bool,
    /// Number of detours on the way to this node.
    detour_count: u32,
    /// Empty unless the search has an [`OrderLog`].
    order: Order,
}

impl SearchNode {
    /// Returns the node before the first end. `group_count` is the number of [`UnendedOps`].
    fn initial(slot_count: usize, group_count: usize) -> SearchNode {
        let no_slots = SlotSet::with_capacity(slot_count);
        let state = ObjectState { value: INITIAL, placed_updates: no_slots.clone() };
        let used_unended = vec![0; group_count].into();
        let path = SearchPath { placed_reads: no_slots.clone(), used_updates: no_slots, used_unended };
        SearchNode { next_end: 0, state, path, is_deferred: false, detour_count: 0, order: Order::default() }
    }

    /// Returns whether the pending update in `slot` is already linearized.
    pub(super) fn has_placed_update(&self, slot: usize) -> bool {
        self.state.placed_updates.contains(slot) || self.path.used_updates.contains(slot)
    }

    fn has_placed(&self, slot: usize) -> bool {
        self.has_placed_update(slot) || self.path.placed_reads.contains(slot)
    }

    /// Returns a copy of this node in which the object holds `value`, and which is not deferred.
    fn with_value(&self, value: u32) -> SearchNode {
        let mut next = self.clone();
        next.state.value = value;
        next.is_deferred = false;
        next
    }
}

/// Operations with the same action that never completed. Each may take effect at any time after its
/// invocation, or never.
pub(super) struct UnendedOps<A> {
    pub(super) action: A,
    /// History index of each invocation, ascending.
    invoked: Vec<u64>,
}

/// A pending operation that changes the object. Sorts definite before indeterminate operations, then by
/// completion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct PendingUpdate<A> {
    pub(super) certainty: Certainty,
    ended: u64,
    pub(super) action: A,
    /// The index of this operation in each [`SlotSet`].
    pub(super) slot: usize,
    /// The slot of the pending operation that was invoked last before this one on its route.
    previous: Option<u32>,
}

impl<A: Eq> PendingUpdate<A> {
    /// Returns whether both updates have the same action and certainty.
    fn is_equal_to(&self, other: &PendingUpdate<A>) -> bool {
        self.action == other.action && self.certainty == other.certainty
    }
}

/// The completion of an operation: the last point at which it can be linearized.
pub(super) struct OpEnd<A> {
    /// Index of the operation that ends.
    op: usize,
    pub(super) time: u64,
    slot: usize,
    certainty: Certainty,
    /// Value that the operation must read.
    required_value: Option<u32>,
    /// Pending read-only operations, each with its slot.
    pending_reads: Vec<(usize, A)>,
    /// Pending operations that change the object.
    pub(super) updates: Vec<PendingUpdate<A>>,
}

/// The completions of all operations in time order, and the number of slots.
type EndsAndSlots<A> = (Vec<OpEnd<A>>, usize);

/// So many operations overlap that the ends up to that of `op` exceed [`MAX_PENDING`].
struct TooConcurrent {
    op: usize,
}

/// The invocation or the end of an operation. Sorts by time.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct OpEvent {
    time: u64,
    op: usize,
    is_end: bool,
}

/// Returns the ends of the operations in time order, and the number of slots that they need.
/// Each operation takes a free slot when it is invoked, and releases the slot when it ends. Operations
/// without an end are left out. Fails if so many operations overlap that the ends would take too much memory.
fn op_ends<O: Object>(object: &O, ops: &[Op<O::Action>]) -> Result<EndsAndSlots<O::Action>, TooConcurrent> {
    let mut events = Vec::with_capacity(2 * ops.len());
    for (index, op) in ops.iter().enumerate() {
        if let Some(ended) = op.ended {
            events.push(OpEvent { time: op.invoked, op: index, is_end: false });
            events.push(OpEvent { time: ended, op: index, is_end: true });
        }
    }
    events.sort_unstable();

    let mut pending: Vec<Option<usize>> = Vec::new();
    let mut ends: Vec<_> = Vec::new();
    // How many more pending operations the ends may store in total.
    let mut room = MAX_PENDING + MAX_PENDING_PER_OP * ops.len();
    for OpEvent { time, op, is_end } in events {
        // An end stores up to one operation per slot. Half of the events are ends, so charge half for each.
        room = room.checked_sub(pending.len() / 2).ok_or(TooConcurrent { op })?;
        if !is_end {
            match pending.iter_mut().find(|slot| slot.is_none()) {
                Some(slot) => *slot = Some(op),
                None => pending.push(Some(op)),
            }
            continue;
        }

        let slot = pending.iter().position(|pending| *pending == Some(op));
        let slot = slot.expect("every operation that ends has begun");
        ends.push(OpEnd::new(object, ops, time, slot, &pending));
        pending[slot] = None;
    }
    Ok((ends, pending.len()))
}

/// Returns for each slot the slot of the pending operation that was invoked last before it on the same route.
/// A route is a group of operations that usually take effect in the order of their invocations. `pending`
/// maps each slot to an index into `ops`. The result is empty if no pending operation has a route.
fn link_routes<O: Object>(object: &O, ops: &[Op<O::Action>], pending: &[Option<usize>]) -> Vec<Option<u32>> {
    let mut places = Vec::new();
    for (slot, op) in pending.iter().enumerate() {
        if let Some(op) = *op
            && let Some(route) = object.route_of(op)
        {
            places.push((route, ops[op].invoked, slot));
        }
    }
    if places.is_empty() {
        return Vec::new();
    }
    places.sort_unstable();

    let mut previous = vec![None; pending.len()];
    for neighbours in places.windows(2) {
        let (route, _, slot) = neighbours[0];
        let (next_route, _, next_slot) = neighbours[1];
        if route == next_route {
            previous[next_slot] = Some(slot as u32);
        }
    }
    previous
}

impl<A: Copy + Ord> OpEnd<A> {
    /// Creates the end of the operation in `slot`. `pending` maps each slot to an index into `ops`, or to
    /// `None` if it is free.
    fn new<O: Object<Action = A>>(
        object: &O,
        ops: &[Op<A>],
        time: u64,
        slot: usize,
        pending: &[Option<usize>],
    ) -> Self {
        let previous = link_routes(object, ops, pending);
        let mut pending_reads = Vec::new();
        let mut updates = Vec::new();
        for (slot, index) in pending.iter().enumerate() {
            let Some(index) = *index else { continue };
            let Op { action, certainty, ended: Some(ended), .. } = ops[index] else { continue };
            if O::is_read_only(action) {
                pending_reads.push((slot, action));
            } else {
                let previous = previous.get(slot).copied().flatten();
                updates.push(PendingUpdate { certainty, ended, action, slot, previous });
            }
        }
        updates.sort_unstable();

        let op = pending[slot].expect("the slot contains the operation that ends");
        let Op { action, certainty, .. } = ops[op];
        OpEnd { op, time, slot, certainty, required_value: O::required_value(action), pending_reads, updates }
    }

    /// Linearizes the pending reads that match the value of `node`. They change nothing, so this never rules
    /// out a solution.
    fn place_matching_reads<O: Object<Action = A>>(
        &self,
        object: &O,
        node: &mut SearchNode,
        mut log: Option<&mut OrderLog>,
    ) {
        for (slot, action) in &self.pending_reads {
            if !node.path.placed_reads.contains(*slot) && object.apply(*action, node.state.value).is_some() {
                node.path.placed_reads.insert(*slot);
                if let Some(log) = &mut log {
                    log.add_read(node, *slot);
                }
            }
        }
    }

    /// Pushes the successors of `node` onto the empty `stack`, the most promising on top.
    /// While the operation that ends here is not placed, there is a successor for each update that can come
    /// next. One more successor moves on to the next end, if the operation is placed or need not take effect.
    fn push_successors<O: Object<Action = A>>(
        &self,
        object: &O,
        unended: &[UnendedOps<A>],
        node: SearchNode,
        stack: &mut Vec<SearchNode>,
    ) {
        let is_placed = node.has_placed(self.slot);
        if !is_placed {
            self.push_placements(object, unended, &node, stack);
            // The top of the stack is tried first. Reversing puts definite updates above indeterminate ones.
            // The stable sort then moves the states that hold this operation's required value to the very
            // top.
            stack.reverse();
            stack.sort_by_key(|node| Some(node.state.value) == self.required_value);
        }

        // Move on to the next end and free the slot. An indeterminate operation may end without having taken
        // effect. A deferred node has already done this at its first visit.
        if !node.is_deferred && (is_placed || self.certainty == Certainty::Indeterminate) {
            let mut next = SearchNode { next_end: node.next_end + 1, ..node };
            next.state.placed_updates.remove(self.slot);
            next.path.placed_reads.remove(self.slot);
            next.path.used_updates.remove(self.slot);
            stack.push(next);
        }
    }

    /// Pushes one successor of `node` for each update that can be linearized next.
    /// An update that need never take effect is tried only if it changes the value to a
    /// [useful](Object::useful_values) one.
    ///
    /// A *detour* places an update that never completed, or one that overtakes another operation on its
    /// route. If the agenda defers detours, the first visit of a node leaves them out, and pushes a deferred
    /// copy of the node that tries them later.
    fn push_placements<O: Object<Action = A>>(
        &self,
        object: &O,
        unended: &[UnendedOps<A>],
        node: &SearchNode,
        stack: &mut Vec<SearchNode>,
    ) {
        let current = node.state.value;
        let unplaced: Vec<_> =
            self.updates.iter().filter(|update| !node.has_placed_update(update.slot)).collect();
        let available = self.available_unended(unended, &node.path);
        let useful = O::useful_values(&Choices { end: self, node, unplaced: &unplaced, unended: &available });
        let is_useful =
            |value: u32| value != current && useful.as_ref().is_none_or(|useful| useful.contains(&value));

        let mut has_detours = !available.is_empty();
        for (index, update) in unplaced.iter().enumerate() {
            // If the agenda defers detours, the deferred copy tries only the detours, and the first visit
            // only the other updates.
            let is_detour = self.is_detour(update, node);
            has_detours |= is_detour;
            if O::Agenda::DEFERS_DETOURS && is_detour != node.is_deferred {
                continue;
            }

            let PendingUpdate { action, certainty, slot, .. } = **update;
            let Some(value) = object.apply(action, current) else { continue };

            // Of equal updates, try only the one that ends first, which also comes first in `unplaced`. The
            // others can still be placed later. If detours are deferred, the first visit tries all equal
            // updates, because the one that ends first may be a detour that this visit leaves out.
            let skips_equals = !O::Agenda::DEFERS_DETOURS || is_detour;
            if skips_equals && unplaced[..index].iter().any(|earlier| earlier.is_equal_to(update)) {
                continue;
            }

            if self.is_always_tried(update) || is_useful(value) {
                let mut next = node.with_value(value);
                match certainty {
                    Certainty::Definite => _ = next.state.placed_updates.insert(slot),
                    Certainty::Indeterminate => _ = next.path.used_updates.insert(slot),
                }
                stack.push(next);
            }
        }

        // Leave the detours, including all updates that never completed, to a second visit.
        if O::Agenda::DEFERS_DETOURS && !node.is_deferred && has_detours {
            stack.push(SearchNode { is_deferred: true, detour_count: node.detour_count + 1, ..node.clone() });
            return;
        }

        for (group, action) in available {
            let Some(value) = object.apply(action, current) else { continue };
            // A pending update with the same action takes precedence over an operation that never completed.
            if is_useful(value) && unplaced.iter().all(|update| update.action != action) {
                let mut next = node.with_value(value);
                next.path.used_unended[group] += 1;
                stack.push(next);
            }
        }
    }

    /// Returns whether placing `update` now would overtake the unplaced operation before it on its route.
    /// The operation that ends here is never a detour, because it cannot be placed later.
    fn is_detour(&self, update: &PendingUpdate<A>, node: &SearchNode) -> bool {
        update.slot != self.slot && update.previous.is_some_and(|slot| !node.has_placed(slot as usize))
    }

    /// Returns whether `update` is definite or ends here. Such an update is tried whether or not an operation
    /// needs its value.
    pub(super) fn is_always_tried(&self, update: &PendingUpdate<A>) -> bool {
        update.certainty == Certainty::Definite || update.slot == self.slot
    }

    /// Returns `(index, action)` for each group with an operation that was invoked before this end and that
    /// `path` has not used.
    fn available_unended(&self, groups: &[UnendedOps<A>], path: &SearchPath) -> Vec<(usize, A)> {
        let mut available = Vec::new();
        for (index, group) in groups.iter().enumerate() {
            let next_invoked = group.invoked.get(path.used_unended[index] as usize);
            if next_invoked.is_some_and(|invoked| *invoked < self.time) {
                available.push((index, group.action));
            }
        }
        available
    }
}

/// The updates that a node can place next.
pub(super) struct Choices<'a, A> {
    pub(super) end: &'a OpEnd<A>,
    pub(super) node: &'a SearchNode,
    pub(super) unplaced: &'a [&'a PendingUpdate<A>],
    /// The available updates that never completed, each with the index of its group.
    pub(super) unended: &'a [(usize, A)],
}

impl<A: Copy> Choices<'_, A> {
    /// Returns the pending read-only operations that the node has not linearized.
    pub(super) fn unplaced_reads(&self) -> impl Iterator<Item = A> {
        let reads =
            self.end.pending_reads.iter().filter(|(slot, _)| !self.node.path.placed_reads.contains(*slot));
        reads.map(|(_, action)| *action)
    }
}

/// Groups the updates that never completed by their action. Keeps only the groups that can explain a
/// response.
fn unended_ops<O: Object>(ops: &[Op<O::Action>]) -> Vec<UnendedOps<O::Action>> {
    let mut updates: Vec<_> =
        ops.iter().filter(|op| op.ended.is_none() && !O::is_read_only(op.action)).collect();
    updates.sort_by_key(|op| (op.action, op.invoked));
    if updates.is_empty() {
        return Vec::new();
    }

    let mut groups = Vec::new();
    for group in updates.chunk_by(|a, b| a.action == b.action) {
        let action = group[0].action;
        groups.push(UnendedOps { action, invoked: group.iter().map(|op| op.invoked).collect() });
    }

    O::prune_unended(ops, &mut groups);
    groups
}
