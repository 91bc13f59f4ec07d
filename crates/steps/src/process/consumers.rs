//! Finds the steps that may poll for the messages of a channel, from what a run has shown so far.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

use crate::call_counts::CallCounts;
use crate::plan::{Action, RolePlan};

/// Where the messages of a run were sent and received.
#[derive(Default)]
pub(super) struct Consumers {
    /// The steps that have sent one, by the names of their roles and their own.
    producers: RefCell<BTreeSet<(&'static str, &'static str)>>,
    receipt_count: Cell<u64>,
    /// The receipts that steps and checks have recorded themselves.
    polled_count: Cell<u64>,
}

impl Consumers {
    pub(super) fn count_receipt(&self) {
        self.receipt_count.update(|count| count + 1);
    }

    /// Notes calls of a step or a check.
    pub(super) fn note_calls(&self, role: &RolePlan, action: &Action, calls: CallCounts) {
        self.polled_count.update(|count| count + calls.receipts);
        if calls.sends > 0 {
            self.producers.borrow_mut().insert((role.name, action.name));
        }
    }

    /// Returns whether a step is repeated while a message is missing. Further traffic could make a stuck
    /// message arrive, so no step is if it sends messages, or if a task of a host receives them.
    pub(super) fn may_poll(&self, role: &RolePlan, step: &Action) -> bool {
        self.receipt_count.get() <= self.polled_count.get()
            && !self.producers.borrow().contains(&(role.name, step.name))
    }
}
