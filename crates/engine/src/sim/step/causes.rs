//! Remembers to which task each recent instant of a node belongs.
//!
//! A message is seen only when it arrives, with the time at which it was sent.
//! That time leads back to the input which its sender was handling.

use std::collections::VecDeque;

use crate::base::time::{Span, Time};

/// Number of a node's latest instants that are kept.
const MAX_INSTANTS: usize = 1_024;

/// The index of a task's repetition. `None` for work that is not followed, such as that for a check.
pub(super) type Cause = Option<usize>;

/// The instants at which one node has worked, ascending.
#[derive(Clone, Debug, Default)]
pub(super) struct Causes(VecDeque<(Time, Cause)>);

impl Causes {
    /// Sets the cause of an instant. Of several inputs in one instant, the last counts.
    pub(super) fn set(&mut self, at: Time, cause: Cause) {
        match self.0.binary_search_by_key(&at, |(time, _)| *time) {
            Ok(index) => self.0[index].1 = cause,
            Err(index) => self.0.insert(index, (at, cause)),
        }
        if self.0.len() > MAX_INSTANTS {
            self.0.pop_front();
        }
    }

    /// Returns the cause of the latest instant before `at`, or `None` if there is none within `gap`.
    pub(super) fn find_before(&self, at: Time, gap: Span) -> Option<Cause> {
        let index = self.0.partition_point(|(time, _)| *time < at).checked_sub(1)?;
        let (time, cause) = self.0[index];
        if at.since(time) <= gap { Some(cause) } else { None }
    }

    /// Returns the cause of the node's work in the instant `at`.
    /// The result is `None` if no work is recorded for that instant, and `Some(None)` if the work is not
    /// followed.
    pub(super) fn find(&self, at: Time) -> Option<Cause> {
        match self.0.binary_search_by_key(&at, |(time, _)| *time) {
            Ok(index) => Some(self.0[index].1),
            // The instant is older than all that are kept, so its work is no longer followed.
            Err(0) if self.0.len() == MAX_INSTANTS => Some(None),
            Err(_) => None,
        }
    }
}
