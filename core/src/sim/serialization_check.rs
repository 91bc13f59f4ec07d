//! Checks that the payloads of a simulated node can be sent over a real network.
//!
//! The simulator passes payloads by value, so a type that cannot be serialized would pass every simulated test and fail in a real process. To
//! catch this, the first payload of each enum variant is serialized, parsed and compared. Later messages are checked at growing intervals,
//! because a list that is empty at first may later hold an invalid value.

use super::Sim;
use crate::base::id::max_node_id;
use crate::node::wire::{CheckedVariants, NotSerializable, check_round_trip};
use crate::node::{Data, Node};

/// The variants that were checked, and the first payload that failed.
#[derive(Clone, Debug)]
pub struct SerializationCheck {
    messages: CheckedVariants,
    /// Message count at which the next spot check is due, regardless of variant.
    next_check: u64,
    pub(super) requests: CheckedVariants,
    pub(super) responses: CheckedVariants,
    error: Option<NotSerializable>,
}

/// The default checks nothing.
impl Default for SerializationCheck {
    fn default() -> SerializationCheck {
        SerializationCheck {
            messages: CheckedVariants::ALL,
            next_check: u64::MAX,
            requests: CheckedVariants::ALL,
            responses: CheckedVariants::ALL,
            error: None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IsSerializable {
    Yes,
    No,
}

impl SerializationCheck {
    /// Returns a state in which no variant has been checked yet.
    pub fn check_all() -> SerializationCheck {
        let empty = CheckedVariants::default();
        SerializationCheck { messages: empty, next_check: 1, requests: empty, responses: empty, error: None }
    }

    /// Returns whether to check this message. `sent` is the number of messages sent so far, including this one.
    #[inline(always)]
    pub(super) fn is_due<M>(&mut self, message: &M, sent: u64) -> bool {
        self.messages.is_first(message) || sent >= self.next_check
    }

    /// Checks that a message is serializable and names only nodes of the cluster. Schedules the next spot check after 25% more messages.
    pub(super) fn check_message<M: Data>(
        &mut self,
        message: &M,
        sent: u64,
        node_count: u32,
    ) -> IsSerializable {
        self.next_check = sent + 1 + sent / 4;
        match max_node_id(message).filter(|node| node.0 >= node_count) {
            None => self.check_serializable(message),
            Some(node) => {
                self.error.get_or_insert(NotSerializable::unknown_node(message, node));
                IsSerializable::No
            }
        }
    }

    /// Checks that a payload survives a round trip through JSON. Stores the first error.
    pub(super) fn check_serializable<T: Data>(&mut self, payload: &T) -> IsSerializable {
        match check_round_trip(payload) {
            Ok(_) => IsSerializable::Yes,
            Err(error) => {
                self.error.get_or_insert(error);
                IsSerializable::No
            }
        }
    }

    /// Returns the first payload that failed, if any.
    pub(super) fn error(&self) -> Option<NotSerializable> {
        self.error.clone()
    }
}

impl<'a, N: Node, W> Sim<'a, N, W> {
    /// Checks that requests, responses and messages can be sent over the wire. The first payload of each variant is serialized and parsed. The run
    /// stops if the result differs.
    #[must_use]
    pub fn check_serialization(self) -> Sim<'a, N, W> {
        self.with_serialization_check(SerializationCheck::check_all())
    }

    /// Like [`check_serialization`](Sim::check_serialization), for repeated runs: skips the variants that an earlier run has checked.
    #[must_use]
    pub fn with_serialization_check(mut self, check: SerializationCheck) -> Sim<'a, N, W> {
        self.serialization_check = check;
        self
    }

    /// Returns the state of the checks, for the next run.
    pub fn serialization_check(&self) -> SerializationCheck {
        self.serialization_check.clone()
    }

    /// Checks that a payload can be serialized. If not, stops the run by setting the event limit to 0.
    #[cold]
    #[inline(never)]
    pub(super) fn check_payload<T: Data>(&mut self, payload: &T) {
        if self.serialization_check.check_serializable(payload) == IsSerializable::No {
            self.bounds.max_events = 0;
        }
    }

    /// Like [`check_payload`](Sim::check_payload), for a message between nodes.
    #[cold]
    #[inline(never)]
    pub(super) fn check_message(&mut self, message: &N::Message) {
        if self.serialization_check.check_message(message, self.counters.sent, self.env.members.id_count())
            == IsSerializable::No
        {
            self.bounds.max_events = 0;
        }
    }
}
