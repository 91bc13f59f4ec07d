//! Evidence for a problem: the few operations that prove it, and the time at which it was certain.
//!
//! A judge names the operations in a [`Citation`](super::Citation). The summary of the run looks them up, and
//! keeps the result as [`Evidence`], which has no type parameter and is also stored as JSON.
//! crates/cli/src/report/json.md describes the keys.

use serde::{Deserialize, Serialize};

use crate::base::id::{ClientId, NodeId, by_name};
use crate::base::time::Time;
use crate::base::value::Value;

/// What proves a problem. `Summary::evidence_of` returns it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Evidence {
    /// The time from which no later event could have undone the violation.
    /// No cited operation begins after it.
    #[serde(rename = "certain_at_ns", with = "nanos")]
    pub certain_at: Time,
    /// The nodes concerned, the offending one first. Empty if the problem is one of the whole cluster.
    #[serde(with = "node_names")]
    pub nodes: Vec<NodeId>,
    /// The keys concerned, in workloads that [have keys](super::Workload::keys).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<Value>,
    /// The operations, in the order in which they began.
    /// Empty if no operation shows the problem, as for a crash.
    pub operations: Vec<CitedOperation>,
    /// The position in `operations` of the operation whose outcome is wrong.
    pub offending: Option<usize>,
    /// The argument, if the operations do not speak for themselves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proof: Option<Proof>,
    /// The place of a panic, such as `src/lib.rs:40:9`. It is known only while
    /// `QuietPanics` is in effect, as in all commands. For a program that has crashed, it is the place that
    /// its runtime has printed, such as `node.py:40`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub location: Option<String>,
}

impl Evidence {
    /// Returns evidence that names only a time and nodes.
    pub fn at(certain_at: Time, nodes: Vec<NodeId>) -> Evidence {
        Evidence {
            certain_at,
            nodes,
            keys: Vec::new(),
            operations: Vec::new(),
            offending: None,
            proof: None,
            location: None,
        }
    }

    /// Returns the operation whose outcome is wrong.
    pub fn offending_operation(&self) -> Option<&CitedOperation> {
        self.operations.get(self.offending?)
    }

    /// Replaces the `index` of every cited operation, including those of the proof, by `numbers[index]`.
    /// Before the call, `index` is a position in the history. Afterwards it is the operation's number in
    /// traces.
    #[doc(hidden)]
    pub fn renumber(&mut self, numbers: &[usize]) {
        let of_proof = self.proof.iter_mut().flat_map(|proof| proof.operations_mut());
        for operation in self.operations.iter_mut().chain(of_proof) {
            operation.index = numbers[operation.index];
        }
    }
}

/// An operation of a client, as evidence shows it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CitedOperation {
    /// The number of the operation in traces: its position among the planned operations, which the final
    /// requests follow.
    #[serde(rename = "operation")]
    pub index: usize,
    /// The client that sent the request.
    #[serde(with = "client_name")]
    pub client: ClientId,
    /// The node that received the request.
    #[serde(with = "by_name")]
    pub node: NodeId,
    /// Whether it is a [final request](super::Workload::final_request), which a scenario does not list.
    #[serde(rename = "final")]
    pub is_final: bool,
    /// When the client sent the request.
    #[serde(rename = "invoked_ns", with = "nanos")]
    pub invoked: Time,
    /// When the client got the response, or gave up. `None` if the run ended first.
    #[serde(rename = "completed_ns", with = "optional_nanos")]
    pub completed: Option<Time>,
    /// The outcome.
    pub outcome: OutcomeKind,
    /// The body of the request, unless it is very long.
    pub request: Option<Value>,
    /// The body of the response or of the error, unless there is none or it is very long.
    pub response: Option<Value>,
    /// The request in a few printable words, such as "write key 0 = 2".
    pub request_text: String,
    /// What matters about the outcome, in a few printable words, such as "ok" or "lacks 158".
    pub outcome_text: String,
}

impl CitedOperation {
    /// Returns an operation that has no outcome yet, and no texts.
    #[doc(hidden)]
    pub fn open(index: usize, client: ClientId, node: NodeId, invoked: Time) -> CitedOperation {
        CitedOperation {
            index,
            client,
            node,
            is_final: false,
            invoked,
            completed: None,
            outcome: OutcomeKind::Open,
            request: None,
            response: None,
            request_text: String::new(),
            outcome_text: String::new(),
        }
    }
}

/// An [`Outcome`](super::Outcome) without its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum OutcomeKind {
    /// The node answered the request.
    Ok,
    /// The operation certainly had no effect.
    Fail,
    /// The operation may or may not have taken effect.
    Info,
    /// The operation was still open when the run stopped.
    Open,
}

/// Why operations contradict each other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Proof {
    /// The operations of a key fit into no order.
    Linearizability(LinearizabilityProof),
    /// Each of some transactions had to come before the next.
    Cycle(CycleProof),
}

impl Proof {
    /// Returns the operations that the proof refers to by position.
    pub fn operations(&self) -> &[CitedOperation] {
        match self {
            Proof::Linearizability(proof) => &proof.operations,
            Proof::Cycle(proof) => &proof.operations,
        }
    }

    #[doc(hidden)]
    pub fn operations_mut(&mut self) -> &mut Vec<CitedOperation> {
        match self {
            Proof::Linearizability(proof) => &mut proof.operations,
            Proof::Cycle(proof) => &mut proof.operations,
        }
    }
}

/// The longest legal order of the operations of a key, and the operation that cannot follow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LinearizabilityProof {
    /// The key. It is null for a model that is judged as a whole.
    pub key: Value,
    /// Whether the steps show the states of a [model](super::model), as `Debug` prints them.
    #[serde(rename = "model", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_of_model: bool,
    /// The cited operations and the last few others of the key, in the order in which they began.
    pub operations: Vec<CitedOperation>,
    /// The steps of the order that are among `operations`.
    /// An operation without a step had no effect, or had not yet taken effect.
    pub order: Vec<OrderStep>,
    /// The position in `operations` of the operation that fits nowhere.
    pub misfit: usize,
}

/// A step of a legal order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct OrderStep {
    /// The position of the operation in [`LinearizabilityProof::operations`].
    pub operation: usize,
    /// The number of steps directly before this one that are left out.
    pub skipped: usize,
    /// What the key held before the step, as short JSON text. A key that does not exist holds `null`.
    pub before: String,
    /// What the key held after the step.
    pub after: String,
}

/// A cycle of dependencies between transactions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CycleProof {
    /// The transactions. Texts call them T1, T2, and so on. Some may be needed only by the `premises`.
    pub operations: Vec<CitedOperation>,
    /// The edges. Each leads to the start of the next one, and the last to the start of the first.
    pub edges: Vec<DependencyEdge>,
    /// Sentences that derive the order of writes on which the edges rely, if no read shows it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub premises: Vec<String>,
}

/// The reason why one transaction had to come before another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct DependencyEdge {
    /// The position of the earlier transaction in [`CycleProof::operations`].
    pub from: usize,
    /// The position of the later transaction.
    pub to: usize,
    /// The kind of dependency.
    pub kind: DependencyKind,
    /// The key that both transactions used, for a dependency through data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<Value>,
    /// The reason in a sentence, such as "T2 read 3, which T1 appended to key 7".
    pub reason: String,
}

/// A kind of dependency between transactions. In JSON it has Elle's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum DependencyKind {
    /// The later transaction overwrote what the earlier one wrote.
    #[serde(rename = "ww")]
    WriteWrite,
    /// The later transaction read what the earlier one wrote.
    #[serde(rename = "wr")]
    WriteRead,
    /// The later transaction overwrote what the earlier one read.
    #[serde(rename = "rw")]
    ReadWrite,
    /// One client sent both, in this order.
    #[serde(rename = "process")]
    Process,
    /// The earlier transaction ended before the later one began.
    #[serde(rename = "realtime")]
    Realtime,
}

mod nanos {
    use serde::{Deserialize, Deserializer, Serializer};

    use crate::base::time::Time;

    pub(super) fn serialize<S: Serializer>(time: &Time, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_u64(time.as_nanos())
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Time, D::Error> {
        u64::deserialize(deserializer).map(Time::from_nanos)
    }
}

mod optional_nanos {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use crate::base::time::Time;

    pub(super) fn serialize<S: Serializer>(time: &Option<Time>, serializer: S) -> Result<S::Ok, S::Error> {
        time.map(Time::as_nanos).serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Time>, D::Error> {
        Ok(Option::deserialize(deserializer)?.map(Time::from_nanos))
    }
}

mod node_names {
    use serde::{Deserialize, Deserializer, Serializer};

    use crate::base::id::NodeId;

    pub(super) fn serialize<S: Serializer>(nodes: &[NodeId], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(nodes.iter().map(NodeId::to_string))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<NodeId>, D::Error> {
        let names = Vec::<String>::deserialize(deserializer)?;
        // The traces of earlier releases have names such as "db", and do not say which nodes these are.
        Ok(names.iter().filter_map(|name| name.parse().ok()).collect())
    }
}

mod client_name {
    use serde::{Deserialize, Deserializer, Serializer, de};

    use crate::base::id::ClientId;

    pub(super) fn serialize<S: Serializer>(client: &ClientId, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(client)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ClientId, D::Error> {
        let name = String::deserialize(deserializer)?;
        let id = name.strip_prefix('c').and_then(|digits| digits.parse().ok());
        id.map(ClientId).ok_or_else(|| de::Error::custom("a client's name is c and a number, such as c1"))
    }
}
