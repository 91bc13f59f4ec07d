//! The causes of unknown outcomes that only the hosts see, such as floods, restarts and held tasks.
//! The hosts note them for the judge, which knows the other faults.

use std::collections::VecDeque;

use rumormill_node::time::{Span, Time};

/// More than this many steps within this time are a flood, under which a right server may shed load.
pub const FLOOD_STEPS: usize = 40;
pub const FLOOD_TIME: Span = Span::from_secs(2);

/// What has happened in a run so far.
#[derive(Default)]
pub struct Causes {
    /// The times of the latest steps of all hosts.
    recent_steps: VecDeque<Time>,
    flooded_at: Option<Time>,
    has_had_backlog: bool,
    faulted_at: Option<Time>,
}

/// The number of a closed connection within its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClosingId(pub u64);

/// What may have made one step fail.
#[derive(Clone, Debug, Default)]
pub struct SeenCauses {
    /// The time of the latest fault that the hosts have seen.
    pub faulted_at: Option<Time>,
    /// The connections that one end has closed, and that the other has not replaced.
    pub closings: Vec<ClosingId>,
    /// Whether a session on UDP may have expired.
    pub has_expired_session: bool,
}

impl Causes {
    pub fn note_fault(&mut self, now: Time) {
        self.faulted_at = Some(now);
    }

    /// Notes a step, and returns whether a flood begins with it.
    pub fn note_step(&mut self, now: Time) -> bool {
        self.recent_steps.push_back(now);
        let oldest = if self.recent_steps.len() > FLOOD_STEPS { self.recent_steps.pop_front() } else { None };
        let is_flooded = oldest.is_some_and(|oldest| now.since(oldest) < FLOOD_TIME);
        if !is_flooded {
            return false;
        }

        let was_flooded = self.flooded_at.is_some_and(|earlier| now.since(earlier) < FLOOD_TIME);
        self.flooded_at = Some(now);
        self.note_fault(now);
        !was_flooded
    }

    /// Notes how many steps of a host are open. A flood lasts for as long as more than `FLOOD_STEPS` are.
    pub fn note_backlog(&mut self, open_count: usize, now: Time) {
        if open_count > FLOOD_STEPS {
            self.has_had_backlog = true;
            self.note_fault(now);
        }
    }

    /// Returns whether so many steps have been open that a right system may work on them for minutes, even
    /// after they were cancelled.
    pub(crate) fn has_had_backlog(&self) -> bool {
        self.has_had_backlog
    }

    /// Returns the time of the latest fault.
    pub fn faulted_at(&self) -> Option<Time> {
        self.faulted_at
    }
}
