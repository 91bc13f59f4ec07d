//! The record of messages for the judge of delivery.

use std::fmt;

use crate::call_counts::count_call;
use crate::hooks::HOST_HOOKS;
use crate::nodes::executor::push_record;

/// What a [`Channel`] promises. Each promise is checked by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Promise {
    /// Each message that was acknowledged arrives, at the latest some time after the faults.
    AtLeastOnce,
    /// No message arrives twice.
    AtMostOnce,
    /// If a message was acknowledged before its host sent another one, it does not arrive after that one.
    /// Only the first arrival of each message counts.
    InOrder,
}

/// The record of the messages for one receiver, or for a group of workers that share them.
/// `Sim::channel` creates it.
///
/// Any step or task may use it. A message is known by a number that the test chooses, such as
/// [`Step::id`](crate::Step::id). The test fails if a message arrives that was never sent, or if a
/// [`Promise`] is broken.
///
/// # Panics
/// Each method does if it is called outside a host or a client.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Channel {
    pub(crate) name: &'static str,
}

/// How far a message has come.
#[derive(Clone, Copy, PartialEq)]
pub enum Stage {
    Sent,
    Acknowledged,
    Received,
}

/// A call on a channel.
#[derive(Clone, Copy)]
pub struct Record {
    pub(crate) stage: Stage,
    pub(crate) channel: &'static str,
    pub(crate) message: u64,
}

impl Channel {
    /// Records that a message is about to be sent. From now on it may arrive. A retry has the same number.
    #[track_caller]
    pub fn record_send(self, message: u64) {
        count_call(|counts| counts.sends += 1);
        self.record(Stage::Sent, message);
    }

    /// Records that the system has accepted a message, so that the sender need not repeat it.
    #[track_caller]
    pub fn record_ack(self, message: u64) {
        self.record(Stage::Acknowledged, message);
    }

    /// Records that a message has reached the application.
    #[track_caller]
    pub fn record_receipt(self, message: u64) {
        count_call(|counts| counts.receipts += 1);
        self.record(Stage::Received, message);
    }

    #[track_caller]
    fn record(self, stage: Stage, message: u64) {
        let record = Record { stage, channel: self.name, message };
        let is_recorded =
            HOST_HOOKS.get().is_some_and(|hooks| (hooks.push_record)(record)) || push_record(record);
        assert!(
            is_recorded,
            "the channel `{}` is used outside a host; use it in a step or a task",
            self.name
        );
    }
}

impl fmt::Debug for Channel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Channel").field(&self.name).finish()
    }
}
