//! Converts the history of each key into input for the linearizability checker: operations on one register,
//! with interned values.
//!
//! Error 20 shows that the key held null, and error 22 of a compare-and-set that it held another value than
//! the expected one. Other failed operations are left out. A write without a response may have taken effect
//! at any time after its invocation, or never.

use super::register::{Certainty, NULL, Op, RegisterAction};
use super::{Request, Response};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::value::Value;
use crate::node::ErrorCode;
use crate::workload::{Entry, Outcome, Reason};

/// The operations on one key, in the form that the linearizability checker takes.
pub(super) struct KeyHistory<'a> {
    pub(super) key: &'a Value,
    /// Operations on the key, in the order of invocation.
    pub(super) ops: Vec<Op>,
    /// The history entry of each operation.
    pub(super) entries: Vec<&'a Entry<Request, Response>>,
    /// The writes and compare-and-sets that failed. Only explanations need them.
    pub(super) rejected: Vec<&'a Entry<Request, Response>>,
    /// Interned values: a value's id is its index. Null has id 0.
    values: IndexSet<Value>,
}

impl<'a> KeyHistory<'a> {
    /// Returns the history of every key, in the order in which clients first used the keys.
    pub(super) fn split_by_key(history: &'a [Entry<Request, Response>]) -> Vec<KeyHistory<'a>> {
        let mut keys: IndexMap<&Value, KeyHistory<'a>> = IndexMap::default();
        for entry in history {
            let key = entry.request.key();
            keys.entry(key).or_insert_with(|| KeyHistory::new(key)).add(entry);
        }
        keys.into_values().collect()
    }

    fn new(key: &'a Value) -> KeyHistory<'a> {
        let values = IndexSet::from_iter([Value::parse("null").expect("null is JSON")]);
        KeyHistory { key, ops: Vec::new(), entries: Vec::new(), rejected: Vec::new(), values }
    }

    /// Appends the entry as a register operation, unless it neither changes nor shows the value.
    /// A failed write or compare-and-set is also listed in `rejected`. An update without a response gets no
    /// end, because it may take effect at any later time.
    fn add(&mut self, entry: &'a Entry<Request, Response>) {
        if matches!(entry.outcome, Outcome::Fail(_)) && !matches!(entry.request, Request::Read { .. }) {
            self.rejected.push(entry);
        }

        let action = match (&entry.request, &entry.outcome) {
            (Request::Read { .. }, Outcome::Ok(Response::ReadOk { value })) => {
                RegisterAction::Read(self.intern(value))
            }
            (Request::Read { .. } | Request::Cas { .. }, outcome) if is_missing_key_error(outcome) => {
                RegisterAction::Read(NULL)
            }
            (Request::Cas { from, .. }, outcome) if is_error(outcome, ErrorCode::PreconditionFailed) => {
                match self.intern(from) {
                    // A store may distinguish a missing key from one that holds null, so it may refuse this
                    // request in any state.
                    NULL => return,
                    from => RegisterAction::Differs(from),
                }
            }
            (Request::Read { .. }, _) | (_, Outcome::Fail(_)) => return,
            (Request::Write { value, .. }, _) => RegisterAction::Write(self.intern(value)),
            (Request::Cas { from, to, .. }, _) => RegisterAction::Cas(self.intern(from), self.intern(to)),
        };

        let (certainty, ended) = match &entry.outcome {
            Outcome::Ok(_) | Outcome::Fail(_) => (Certainty::Definite, Some(entry.completed.index)),
            Outcome::Info(_) | Outcome::Open => (Certainty::Indeterminate, None),
        };
        self.ops.push(Op { action, invoked: entry.invoked.index, ended, certainty });
        self.entries.push(entry);
    }

    fn intern(&mut self, value: &Value) -> u32 {
        let (id, _) = self.values.insert_full(value.clone());
        u32::try_from(id).expect("a history has fewer than 2^32 values")
    }

    pub(super) fn value(&self, id: u32) -> &Value {
        &self.values[id as usize]
    }

    /// Returns the history without the compare-and-sets that were refused. Maelstrom ignores them.
    pub(super) fn without_refusals(&self) -> KeyHistory<'a> {
        let mut history = KeyHistory::new(self.key);
        for entry in self.entries.iter().filter(|entry| !is_refused_cas(entry)) {
            history.add(entry);
        }
        history
    }

    /// Returns a history of the same key that consists of `ops`, such as an excerpt.
    /// Each operation comes with the index of the operation in this history that it stands for. The result
    /// has no rejected updates.
    pub(super) fn with_ops(&self, ops: &[(usize, Op)]) -> KeyHistory<'a> {
        KeyHistory {
            key: self.key,
            ops: ops.iter().map(|(_, op)| *op).collect(),
            entries: ops.iter().map(|(index, _)| self.entries[*index]).collect(),
            rejected: Vec::new(),
            values: self.values.clone(),
        }
    }

    /// Returns all operations except reads of null. Maelstrom's model accepts such a read at any time.
    pub(super) fn without_null_reads(&self) -> Vec<Op> {
        self.ops.iter().filter(|op| op.action != RegisterAction::Read(NULL)).copied().collect()
    }
}

/// Returns whether a node answered that the key does not exist. This counts as a read of null.
pub(super) fn is_missing_key_error(outcome: &Outcome<Response>) -> bool {
    is_error(outcome, ErrorCode::KeyDoesNotExist)
}

pub(super) fn is_refused_cas(entry: &Entry<Request, Response>) -> bool {
    matches!((&entry.request, &entry.outcome), (Request::Cas { .. }, Outcome::Fail(_)))
}

fn is_error(outcome: &Outcome<Response>, code: ErrorCode) -> bool {
    matches!(outcome, Outcome::Fail(Reason::Rejected(error)) if error.code == code)
}
