//! The timers of a node that runs in real time. This module does not know the node.

use crate::base::time::{Span, Time};

/// The pending timers with their deadlines, in the order in which they will fire.
/// Each timer occurs at most once.
#[derive(Debug)]
pub(super) struct Timers<T>(Vec<(Due, T)>);

/// When a node may get an input that it has caused itself.
#[derive(Clone, Copy, Debug)]
pub(super) struct Due {
    pub(super) at: Time,
    /// The number of stores that must be on disk first. Holding back the actions of the handler would not
    /// be enough, because a real node may also use sockets, files and threads.
    pub(super) store_count: u64,
}

/// When a handler was due, and when it ran. In real time, a handler runs a little later than it is due.
#[derive(Clone, Copy, Debug)]
pub(super) struct HandlerTime {
    pub(super) due: Time,
    pub(super) now: Time,
}

impl HandlerTime {
    /// Returns the times of a handler that runs exactly when it is due.
    pub(super) fn on_time(now: Time) -> HandlerTime {
        HandlerTime { due: now, now }
    }

    /// Returns the deadline of a timer that this handler sets.
    ///
    /// The delay counts from when the handler was due, so periodic timers do not drift.
    /// If that deadline has already passed, the delay counts from now, so missed periods are skipped.
    fn deadline(self, delay: Span) -> Time {
        let due = self.due + delay;
        if due > self.now { due } else { self.now + delay }
    }
}

impl<T: Copy + Eq> Timers<T> {
    pub(super) fn new() -> Timers<T> {
        Timers(Vec::new())
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Sets a timer. If the timer is already pending, it fires only at the new time.
    pub(super) fn set(&mut self, timer: T, delay: Span, time: HandlerTime, store_count: u64) {
        self.cancel(timer);
        let deadline = time.deadline(delay);
        let index = self.0.partition_point(|(due, _)| due.at <= deadline);
        self.0.insert(index, (Due { at: deadline, store_count }, timer));
    }

    pub(super) fn cancel(&mut self, timer: T) {
        self.0.retain(|(_, other)| *other != timer);
    }

    /// Returns when the next timer is due.
    pub(super) fn next_due(&self) -> Option<Time> {
        self.0.first().map(|(due, _)| due.at)
    }

    /// Removes and returns the timer that has been due for the longest time, unless it waits for a store.
    pub(super) fn take_due(&mut self, now: Time, finished_stores: u64) -> Option<(Time, T)> {
        let &(due, timer) = self.0.first()?;
        if due.at > now || due.store_count > finished_stores {
            return None;
        }

        self.0.remove(0);
        Some((due.at, timer))
    }
}
