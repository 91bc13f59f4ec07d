//! A model and its history without their types, as an object for the linearizability checker. So the search
//! is compiled only once.

use std::cell::{Cell, RefCell};
use std::hash::Hasher;

use super::Model;
use crate::base::hash::{IndexMap, IndexSet, hash_of};
use crate::base::id::NodeId;
use crate::base::value::Value;
use crate::node::wire::Payload;
use crate::workload::linearizability::{Certainty, FairAgenda, Object, Op};
use crate::workload::{Entry, HistoryIndex, Outcome, Reason};

/// Number of bytes of a state whose copy counts as one step of the search. Large states must not exhaust the
/// memory.
const BYTES_PER_STEP: u64 = 128;

/// An operation of the history.
#[derive(Clone)]
pub(super) struct ModelEntry<'a> {
    pub(super) node: NodeId,
    pub(super) request: &'a dyn Payload,
    pub(super) response: Option<&'a dyn Payload>,
    /// The hash of the request and the response. JSON alone does not tell `None` from `Some(None)`.
    pub(super) hash: u64,
    /// Why the operation certainly had no effect.
    pub(super) failure: Option<&'a Reason>,
    pub(super) is_read: bool,
    pub(super) key: Option<Value>,
    pub(super) invoked: HistoryIndex,
    pub(super) completed: HistoryIndex,
}

impl<'a> ModelEntry<'a> {
    pub(super) fn new<M: Model>(entry: &'a Entry<M::Request, M::Response>) -> ModelEntry<'a> {
        let response = if let Outcome::Ok(response) = &entry.outcome { Some(response) } else { None };
        ModelEntry {
            node: entry.node,
            request: &entry.request,
            response: response.map(|response| response as &dyn Payload),
            hash: hash_of(&(&entry.request, response)),
            failure: if let Outcome::Fail(reason) = &entry.outcome { Some(reason) } else { None },
            is_read: M::is_read(&entry.request),
            key: M::key(&entry.request),
            invoked: entry.invoked,
            completed: entry.completed,
        }
    }

    /// Returns whether this is an update that may or may not have taken effect.
    pub(super) fn is_indeterminate(&self) -> bool {
        !self.is_read && self.response.is_none() && self.failure.is_none()
    }
}

/// The states of a model that a search has met, by their ids.
pub(super) trait Machine {
    /// Returns the state after an operation, or `None` if the model gives another response.
    fn apply(&mut self, state: u32, entry: &ModelEntry<'_>) -> Option<u32>;

    /// Returns the response of the model.
    fn respond(&self, state: u32, request: &dyn Payload) -> Box<dyn Payload>;

    fn describe(&self, state: u32) -> String;

    /// Estimates the size of a state by the number of bytes that it feeds to a hasher.
    fn count_bytes(&self, state: u32) -> u64;
}

/// A function that returns a machine with only the initial state.
pub(super) type Start = fn() -> Box<dyn Machine>;

pub(super) fn start<M: Model>() -> Box<dyn Machine> {
    Box::new(IndexSet::from_iter([M::default()]))
}

impl<M: Model> Machine for IndexSet<M> {
    /// Returns the id of the state after the request, or `None` if the model gives another response.
    /// The id of a state is its index in this set, to which new states are added.
    fn apply(&mut self, state: u32, entry: &ModelEntry<'_>) -> Option<u32> {
        let before = &self[state as usize];
        let mut after = before.clone();
        let response = after.apply(downcast(entry.request));
        assert!(
            !entry.is_read || after == *before,
            "`is_read` is true for {:?}, but `apply` changes the state",
            entry.request
        );

        let is_legal = entry.response.is_none_or(|given| *downcast::<M::Response>(given) == response);
        if !is_legal {
            return None;
        }
        let (id, _) = self.insert_full(after);
        Some(id as u32)
    }

    fn respond(&self, state: u32, request: &dyn Payload) -> Box<dyn Payload> {
        Box::new(self[state as usize].clone().apply(downcast(request)))
    }

    fn describe(&self, state: u32) -> String {
        format!("{:?}", self[state as usize])
    }

    fn count_bytes(&self, state: u32) -> u64 {
        let mut counter = ByteCounter(0);
        self[state as usize].hash(&mut counter);
        counter.finish()
    }
}

fn downcast<T: 'static>(payload: &dyn Payload) -> &T {
    payload.as_any().and_then(|payload| payload.downcast_ref()).expect("the history is that of this model")
}

/// A hasher that measures its input.
struct ByteCounter(u64);

impl Hasher for ByteCounter {
    fn write(&mut self, bytes: &[u8]) {
        self.0 += bytes.len() as u64;
    }

    /// Counts the same on every platform.
    fn write_usize(&mut self, _: usize) {
        self.0 += 8;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

/// A request with its response, if it has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Action {
    /// The index of the first entry with an equal request and response.
    entry: usize,
    is_read: bool,
}

/// The operations on one copy of a model that change or show its state.
pub(super) struct ModelHistory<'a> {
    pub(super) entries: Vec<&'a ModelEntry<'a>>,
    /// One for each entry.
    pub(super) ops: Vec<Op<Action>>,
    pub(super) machine: RefCell<Box<dyn Machine>>,
    transitions: RefCell<IndexMap<(u32, Action), Option<u32>>>,
    steps: Cell<u64>,
}

impl<'a> ModelHistory<'a> {
    /// Converts the entries that have a response or may have taken effect into operations for the search.
    /// Entries with an equal request and response share one action, so that the search can treat them as
    /// interchangeable.
    pub(super) fn new(all: &'a [ModelEntry<'a>], start: Start) -> ModelHistory<'a> {
        let entries: Vec<_> =
            all.iter().filter(|entry| entry.response.is_some() || entry.is_indeterminate()).collect();
        let mut first_equals = IndexMap::default();
        let mut ops = Vec::new();
        for (index, entry) in entries.iter().enumerate() {
            let identity = (entry.hash, entry.request.body(), entry.response.map(Payload::body));
            let first_equal = *first_equals.entry(identity).or_insert(index);
            let action = Action { entry: first_equal, is_read: entry.is_read };
            let (certainty, ended) = match entry.response {
                Some(_) => (Certainty::Definite, Some(entry.completed.index)),
                None => (Certainty::Indeterminate, None),
            };
            ops.push(Op { action, invoked: entry.invoked.index, ended, certainty });
        }

        ModelHistory {
            entries,
            ops,
            machine: RefCell::new(start()),
            transitions: RefCell::default(),
            steps: Cell::new(0),
        }
    }
}

impl Object for ModelHistory<'_> {
    type Action = Action;
    type Agenda = FairAgenda;

    /// Returns the state after `action`, or `None` if the model gives another response in `state`.
    /// Results are cached. Each new one costs steps of the search, more for a large state.
    fn apply(&self, action: Action, state: u32) -> Option<u32> {
        *self.transitions.borrow_mut().entry((state, action)).or_insert_with(|| {
            let mut machine = self.machine.borrow_mut();
            self.steps.set(self.steps.get() + 1 + machine.count_bytes(state) / BYTES_PER_STEP);
            machine.apply(state, self.entries[action.entry])
        })
    }

    fn is_read_only(action: Action) -> bool {
        action.is_read
    }

    /// Returns the node that got the request: a node usually handles requests in the order of their
    /// invocations.
    fn route_of(&self, op: usize) -> Option<u32> {
        Some(self.entries[op].node.0)
    }

    fn take_steps(&self) -> u64 {
        self.steps.take()
    }
}
