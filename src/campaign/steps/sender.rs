//! Holds back the requests of a load, and releases them in their order. It records when each was sent, so that a scenario can repeat the run.
//!
//! Every request is sent in the end, because a check or a final request may rely on that.

use super::TICK;
use crate::base::hash::IndexSet;
use crate::base::time::{Span, Time};
use crate::scenario::Scenario;
use crate::sim::TraceEvent;

#[derive(Debug)]
pub(super) struct Sender {
    /// The client of each request.
    clients: Vec<u32>,
    /// The times of the requests that were sent before `end`.
    sent: Vec<Time>,
    open: IndexSet<usize>,
    /// The number of requests that are released, and the earliest time of the next one.
    released_count: usize,
    next_time: Time,
    min_gap: Span,
    /// The time before which even a request that is overdue is not sent.
    earliest: Time,
    /// The time at which all other requests are released.
    end: Time,
}

impl Sender {
    pub(super) fn new(scenario: &Scenario, min_gap: Span, end: Time) -> Sender {
        let operations = scenario.operations.iter().flatten();
        Sender {
            clients: operations.map(|operation| operation.client % scenario.client_count()).collect(),
            sent: Vec::new(),
            open: IndexSet::default(),
            released_count: 0,
            next_time: Time::ZERO,
            min_gap: min_gap.max(TICK),
            earliest: Time::ZERO,
            end,
        }
    }

    /// Releases this many requests from a time on. It replaces what was released before.
    pub(super) fn release(&mut self, count: usize, from: Time) {
        self.released_count = count;
        self.next_time = self.sent.last().map_or(from, |last| from.max(*last + self.min_gap));
    }

    /// Returns the time before which no request is sent.
    pub(super) fn next_time(&self) -> Time {
        let is_idle = |client: &u32| self.open.iter().all(|index| self.clients[*index] != *client);
        if !self.clients.get(self.sent.len()).is_some_and(is_idle) {
            return self.end;
        }
        // A request cannot wait any longer if the remaining ones would then exceed the rate.
        let needed = self.min_gap.as_nanos().saturating_mul(self.count_left() as u64 - 1);
        let latest =
            Time::from_nanos(self.end.as_nanos().saturating_sub(needed)).max(self.earliest).min(self.end);
        if self.released_count > 0 { self.next_time.min(latest) } else { latest }
    }

    pub(super) fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Invoke(index, ..) if index < self.clients.len() => {
                self.open.insert(index);
                // A client with a state may send several requests for one operation.
                if index == self.sent.len() {
                    self.sent.push(now);
                    self.earliest = now + self.min_gap;
                    self.release(self.released_count.saturating_sub(1), now);
                }
            }
            TraceEvent::Response(index, ..) | TraceEvent::TimedOut(index, ..) => {
                self.open.swap_remove(&index);
                self.earliest = self.earliest.max(now + TICK);
                self.next_time = self.next_time.max(now + TICK);
            }
            _ => {}
        }
    }

    pub(super) fn count_open(&self) -> usize {
        self.open.len()
    }

    pub(super) fn count_sent(&self) -> usize {
        self.sent.len()
    }

    pub(super) fn count_left(&self) -> usize {
        self.clients.len() - self.sent.len()
    }

    /// Returns the time that a scenario must give a request.
    pub(super) fn time_of(&self, index: usize) -> Time {
        self.sent.get(index).copied().unwrap_or(self.end)
    }
}
