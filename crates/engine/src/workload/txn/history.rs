//! Indexes a history: the outcome of each transaction, and the writes and reads of each key.
//! It looks for no anomalies.
//!
//! As in Maelstrom, the steps of the response replace those of the request.
//! For an unanswered transaction only the writes are known, and they may or may not have taken effect.

use std::fmt;

use super::step::{Step, Store};
use super::{Request, Response};
use crate::base::hash::IndexMap;
use crate::base::id::{ClientId, NodeId};
use crate::base::rounded::format_time;
use crate::base::value::Value;
use crate::workload::{Entry, HistoryIndex, Outcome};

/// Outcome of a transaction, in Jepsen's terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TxnStatus {
    Ok,
    Info,
    Fail,
}

/// The client, times and outcome of a transaction.
/// Its steps are in [`History`], so that this type need not be generic over the store.
#[derive(Clone, Debug)]
pub(super) struct Transaction {
    pub(super) client: ClientId,
    pub(super) node: NodeId,
    pub(super) invoked: HistoryIndex,
    /// When the client learned the outcome.
    pub(super) completed: HistoryIndex,
    pub(super) status: TxnStatus,
    /// Whether the steps in the response do not match those in the request.
    pub(super) has_wrong_steps: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct KeyWrite {
    pub(super) txn: usize,
    /// Position of the write among the steps of its transaction.
    pub(super) step: usize,
    /// Whether this write is the last write of the key in its transaction.
    pub(super) is_last_write: bool,
}

/// A read of a key by an acknowledged transaction.
#[derive(Clone, Debug)]
pub(super) struct KeyRead<'a, S: Store> {
    pub(super) txn: usize,
    pub(super) step: usize,
    pub(super) seen: Option<&'a S::Held>,
    /// Whether this read is the first step of its transaction that uses the key.
    pub(super) is_first_access: bool,
}

/// All writes and reads of a key.
#[derive(Clone, Debug)]
pub(super) struct KeyAccesses<'a, S: Store> {
    /// Writes by value.
    pub(super) writes: IndexMap<&'a Value, KeyWrite>,
    pub(super) reads: Vec<KeyRead<'a, S>>,
}

impl<S: Store> KeyAccesses<'_, S> {
    fn new() -> Self {
        KeyAccesses { writes: IndexMap::default(), reads: Vec::new() }
    }
}

/// A history of transactions.
#[derive(Clone, Debug)]
pub struct History<'a, S: Store> {
    /// The transactions in the order of invocation.
    pub(super) txns: Vec<Transaction>,
    /// The steps of each transaction.
    pub(super) steps: Vec<&'a [Step<S>]>,
    pub(super) keys: IndexMap<&'a Value, KeyAccesses<'a, S>>,
    /// The first `(key, value)` that was written twice.
    /// Reads of this value cannot be attributed to one write.
    pub(super) duplicate_write: Option<(&'a Value, &'a Value)>,
}

impl<'a, S: Store> History<'a, S> {
    /// Indexes the transactions of a history.
    /// An acknowledged transaction has the steps of its response, and any other has those of its request.
    pub(super) fn from_entries(entries: &'a [Entry<Request<S>, Response<S>>]) -> History<'a, S> {
        let mut history =
            History { txns: Vec::new(), steps: Vec::new(), keys: IndexMap::default(), duplicate_write: None };
        for entry in entries {
            let Request::Txn { txn: requested } = &entry.request;
            let (status, steps) = match &entry.outcome {
                Outcome::Ok(Response::TxnOk { txn }) => (TxnStatus::Ok, txn),
                Outcome::Fail(_) => (TxnStatus::Fail, requested),
                Outcome::Info(_) | Outcome::Open => (TxnStatus::Info, requested),
            };

            let has_wrong_steps = steps.len() != requested.len()
                || steps.iter().zip(requested).any(|(step, requested)| !step.is_same_request(requested));
            let Entry { client, node, invoked, completed, .. } = *entry;
            history.txns.push(Transaction { client, node, invoked, completed, status, has_wrong_steps });
            history.steps.push(steps);
            history.index_txn(history.txns.len() - 1);
        }
        history
    }

    /// Adds the writes of transaction `txn` to `keys`, and its reads if the transaction was acknowledged.
    /// Also notes the first value that is written to the same key twice.
    fn index_txn(&mut self, txn: usize) {
        let steps = self.steps[txn];
        let status = self.txns[txn].status;
        for (index, step) in steps.iter().enumerate() {
            let accesses = self.keys.entry(step.key()).or_insert_with(KeyAccesses::new);
            match step {
                Step::Write { value, .. } => {
                    let is_last_write = !steps[index + 1..]
                        .iter()
                        .any(|later| later.key() == step.key() && matches!(later, Step::Write { .. }));
                    let write = KeyWrite { txn, step: index, is_last_write };
                    if accesses.writes.insert(value, write).is_some() {
                        self.duplicate_write.get_or_insert((step.key(), value));
                    }
                }
                Step::Read { seen, .. } if status == TxnStatus::Ok => {
                    let is_first_access = steps[..index].iter().all(|earlier| earlier.key() != step.key());
                    accesses.reads.push(KeyRead { txn, step: index, seen: seen.as_ref(), is_first_access });
                }
                Step::Read { .. } => {}
            }
        }
    }

    /// Returns the index and the steps of each acknowledged transaction.
    pub(super) fn acknowledged_steps(&self) -> impl Iterator<Item = (usize, &'a [Step<S>])> {
        self.steps.iter().copied().enumerate().filter(|(txn, _)| self.txns[*txn].status == TxnStatus::Ok)
    }
}

impl Transaction {
    /// Returns the completion time if the transaction was acknowledged.
    pub(super) fn acknowledged_at(&self) -> Option<HistoryIndex> {
        match self.status {
            TxnStatus::Ok => Some(self.completed),
            TxnStatus::Info | TxnStatus::Fail => None,
        }
    }
}

/// Identifies a transaction in reports by its client, node and start.
impl fmt::Display for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Transaction { client, node, status, .. } = self;
        let start = format_time(self.invoked.at);
        match status {
            TxnStatus::Ok | TxnStatus::Fail => write!(f, "{client} at {node}, {start}"),
            TxnStatus::Info => write!(f, "{client} at {node}, {start}, unanswered"),
        }
    }
}
