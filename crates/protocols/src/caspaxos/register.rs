//! The replicated state of a key: its value, and which requests have been served.
//! It knows nothing about ballots.
//!
//! A node cannot always tell whether its proposal was decided, so it may propose the same batch again. The
//! register therefore stores the last batch that it served for each node, with the answers, and serves no
//! batch twice.

use std::sync::Arc;

use rumormill_node::id::NodeId;
use rumormill_node::value::Value;
use serde::{Deserialize, Serialize};

/// A client request for a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ask {
    /// Reads the value.
    Read,
    /// Sets the value.
    Write(Value),
    /// Compare-and-set: sets the second value if the key holds the first.
    Cas(Value, Value),
}

/// The answer to a client request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    /// The value that was read.
    Holds(Value),
    /// The value was set.
    Changed,
    /// A compare-and-set failed, because the key holds this value.
    Differs(Value),
}

/// Client requests of one node for one key, in order of arrival. They are submitted and applied together.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Batch {
    /// The node that received the requests.
    pub node: NodeId,
    /// The incarnation of that node: a random number below 2^53, drawn at each start.
    pub life: u64,
    /// Sequence number of the batch for this incarnation and key, from 1.
    pub number: u64,
    /// The requests.
    pub asks: Vec<Ask>,
}

/// Identifies a batch among those of one node and key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct BatchId {
    pub(super) incarnation: u64,
    pub(super) seq: u64,
}

impl Batch {
    pub(super) fn id(&self) -> BatchId {
        BatchId { incarnation: self.life, seq: self.number }
    }
}

/// The last batch that was served for an incarnation of a node.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct Served {
    node: NodeId,
    life: u64,
    number: u64,
    answers: Arc<[Answer]>,
}

/// The value of a key, null at first, and the batches that were served.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Register {
    value: Value,
    /// Shared, because each message and each acceptor has a copy of the register.
    served: Arc<Vec<Served>>,
}

impl Default for Register {
    fn default() -> Register {
        Register { value: null(), served: Arc::default() }
    }
}

/// Returns the value of a key that was never written.
pub(super) fn null() -> Value {
    Value::parse("null").expect("null is JSON")
}

impl Register {
    /// Applies a batch at most once, and stores its answers.
    /// Detects duplicates by node, incarnation (`life`) and sequence number.
    pub(super) fn serve(&mut self, batch: &Batch) {
        let index = self.served.iter().position(|last| (last.node, last.life) == (batch.node, batch.life));
        if index.is_some_and(|index| self.served[index].number >= batch.number) {
            return;
        }

        let answers = batch.asks.iter().map(|request| self.apply(request)).collect();
        let served = Served { node: batch.node, life: batch.life, number: batch.number, answers };
        let all_served = Arc::make_mut(&mut self.served);
        match index {
            Some(index) => all_served[index] = served,
            None => all_served.push(served),
        }
    }

    /// Applies one request to the value, and returns the answer for its client.
    fn apply(&mut self, request: &Ask) -> Answer {
        match request {
            Ask::Read => Answer::Holds(self.value.clone()),
            Ask::Cas(from, _) if *from != self.value => Answer::Differs(self.value.clone()),
            Ask::Write(value) | Ask::Cas(_, value) => {
                self.value = value.clone();
                Answer::Changed
            }
        }
    }

    /// Returns the stored answers to a batch of `node`, or `None` unless it is the last batch served for that
    /// incarnation of the node.
    pub(super) fn answers(&self, node: NodeId, BatchId { incarnation, seq }: BatchId) -> Option<&[Answer]> {
        let served = self
            .served
            .iter()
            .find(|last| last.node == node && last.life == incarnation && last.number == seq)?;
        Some(&served.answers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch(life: u64, number: u64, asks: Vec<Ask>) -> Batch {
        Batch { node: NodeId(1), life, number, asks }
    }

    #[test]
    fn a_batch_is_served_once_and_in_order() {
        let [one, two] = [1, 2].map(Value::from);
        let mut register = Register::default();
        let cas = |from: &Value, to: &Value| Ask::Cas(from.clone(), to.clone());
        let asks = vec![Ask::Read, Ask::Write(one.clone()), cas(&two, &one), cas(&one, &two), Ask::Read];
        let first = batch(7, 1, asks);
        register.serve(&first);

        let differs = Answer::Differs(one.clone());
        let answers =
            [Answer::Holds(null()), Answer::Changed, differs, Answer::Changed, Answer::Holds(two.clone())];
        assert_eq!(register.answers(NodeId(1), first.id()), Some(&answers[..]));

        let before = register.clone();
        register.serve(&first);
        assert_eq!(register, before);

        // Batches of another incarnation have their own sequence numbers.
        register.serve(&batch(8, 1, vec![Ask::Write(one.clone())]));
        assert_eq!(register.value, one);
        register.serve(&batch(7, 2, vec![Ask::Cas(one, two.clone())]));
        assert_eq!((register.value.clone(), register.answers(NodeId(1), first.id())), (two, None));
    }
}
