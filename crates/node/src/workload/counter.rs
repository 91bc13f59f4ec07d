//! Counters: clients add numbers at any node, and every node must learn the sum.

use std::fmt;
use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use crate::base::id::NodeId;
use crate::node::Interface;

/// The numbers that clients may add. This is the only difference between g-counter and pn-counter.
pub trait Deltas: Clone + Copy + fmt::Debug + PartialEq + Eq + 'static {
    /// Name of the workload.
    const NAME: &'static str;
    /// Description of the workload in one sentence.
    const ABOUT: &'static str;

    /// Returns whether clients may add this number.
    fn allow(delta: i64) -> bool;

    /// Returns the error message for an add of `delta`, or `None` if the counter allows that add.
    fn refusal(delta: i64) -> Option<String> {
        if Self::allow(delta) {
            return None;
        }
        Some(format!("a {} cannot add {delta}, because it only grows; add 0 or more", Self::NAME))
    }
}

/// Allows no negative numbers, so the counter only grows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Growing;

impl Deltas for Growing {
    const NAME: &'static str = "g-counter";
    const ABOUT: &'static str = "clients add to a counter that only grows; every node must learn the sum";

    fn allow(delta: i64) -> bool {
        delta >= 0
    }
}

/// Allows any number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Any;

impl Deltas for Any {
    const NAME: &'static str = "pn-counter";
    const ABOUT: &'static str =
        "clients add to a counter and subtract from it; every node must learn the sum";

    fn allow(_: i64) -> bool {
        true
    }
}

/// A counter workload; `D` says which numbers clients may add.
#[derive(Clone, Copy, Debug)]
pub struct Counter<D>(PhantomData<fn() -> D>);

/// The counter that only grows.
pub type GCounter = Counter<Growing>;

/// The counter that grows and shrinks.
pub type PnCounter = Counter<Any>;

/// A request of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Add this number to the counter.
    Add {
        /// The number.
        delta: i64,
    },
    /// Return the sum.
    Read,
}

/// A response to a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The node has accepted the number.
    AddOk,
    /// The sum of all adds that the node knows.
    ReadOk {
        /// The sum. If it does not fit into 64 bits, the nearest number that does.
        value: i64,
    },
}

/// The part of the counter that holds the adds of one node. A node that loses its disk starts a new slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Slot {
    /// The node.
    pub node: NodeId,
    /// Random number that distinguishes the slots of one node.
    pub nonce: u64,
}

/// An event that a node emits.
/// `extent` is the version number of a slot: the sum of `|delta|` over its adds, which only grows.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Event {
    /// The slot's own node accepted a number from a client.
    Added {
        /// The slot.
        slot: Slot,
        /// The number.
        delta: i64,
        /// Sum of the absolute values of all numbers added in the slot, including this one.
        extent: u64,
    },
    /// The node has learned all adds of a slot up to `extent`.
    Learned {
        /// The slot.
        slot: Slot,
        /// Sum of the absolute values of the known adds.
        extent: u64,
    },
}

impl<D: Deltas> Interface for Counter<D> {
    type Request = Request;
    type Response = Response;
    type Event = Event;
}
