//! When clients send requests.
//! In an open loop each operation begins at its scheduled time, in a closed loop when a client is idle.
//!
//! The closed loop follows Maelstrom's generator (`gen/stagger`). If no client is idle, the next request
//! waits, and all later requests are delayed by the same amount. The configured rate is therefore a maximum.
//! This module knows no requests, nodes or responses.

use std::collections::VecDeque;
use std::ops::Range;

use serde::Serialize;

use crate::base::time::{Span, Time};
use crate::workload::Phase;

/// Statistics of a closed loop: how many requests were sent, and how far they fell behind schedule.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Pace {
    /// Number of concurrent clients.
    pub clients: u32,
    /// Duration of the load phase.
    pub lasts: Span,
    /// Number of requests sent in the load phase.
    pub asked: u64,
    /// Lag behind the schedule at the end of the load phase.
    pub late: Span,
    /// The part of `late` during which all clients were busy.
    /// In a real-time run, the rest of `late` means that the machine was too slow.
    pub all_waited: Span,
}

impl Pace {
    /// Returns the number of requests per second that were sent.
    pub fn rate(&self) -> f64 {
        if self.lasts == Span::ZERO { 0.0 } else { self.asked as f64 / self.lasts.as_secs_f64() }
    }
}

/// Tracks unfinished operations and, in a closed loop, when the next one is due.
#[derive(Clone, Debug)]
pub(in crate::sim) struct Pacing {
    /// Number of operations that have not ended, whether or not they have begun.
    unfinished: usize,
    /// Closed-loop operations that have not begun, as (scheduled time, operation index), sorted latest first.
    upcoming: Vec<(Time, u32)>,
    /// Time of the next operation, or [`Time::MAX`] if there is no next operation or if it waits for a
    /// client.
    due: Time,
    /// `None` in an open loop.
    closed_loop: Option<ClosedLoop>,
}

#[derive(Clone, Debug)]
struct ClosedLoop {
    /// End of the load phase. Requests that are delayed until then are never sent.
    load_end: Time,
    /// Current lag behind the schedule, added to the times of upcoming operations.
    lag: Span,
    /// Time since which the next operation has been waiting for any idle client.
    blocked_since: Option<Time>,
    /// For each worker, the indices of the operations that wait for it.
    waiting: Vec<VecDeque<u32>>,
    /// Operations that waited for a worker that is now idle.
    ready: VecDeque<u32>,
    /// Number of load-phase operations that have not ended.
    load_remaining: usize,
    /// Final-phase operations as (scheduled time, operation index), sorted latest first.
    /// They begin after the load phase.
    final_ops: Vec<(Time, u32)>,
    pace: Pace,
}

impl ClosedLoop {
    /// Returns when an operation that is scheduled for this time begins, given the current lag.
    fn due_time(&self, scheduled: Time, now: Time) -> Time {
        (scheduled + self.lag).max(now)
    }

    /// Returns whether the lag delays an operation to the end of the load phase or beyond.
    /// Always `false` once all operations of the load have ended, because final operations are never skipped.
    fn is_too_late(&self, scheduled: Time, now: Time) -> bool {
        if self.load_remaining == 0 {
            return false;
        }
        let due = self.due_time(scheduled, now);
        due > scheduled && due >= self.load_end
    }
}

/// An operation that is due.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) enum DueOperation {
    /// The operation with this index begins now.
    Ready(usize),
    /// The operation with this index begins now if a client is idle.
    IfIdle(usize),
}

/// Sorts (time, operation index) pairs in descending order, so that `pop` returns the earliest.
fn sort_latest_first(mut operations: Vec<(Time, u32)>) -> Vec<(Time, u32)> {
    operations.sort_unstable_by(|a, b| b.cmp(a));
    operations
}

impl Pacing {
    /// Creates open-loop pacing, which only counts unfinished operations. The caller schedules them.
    pub(in crate::sim) fn open_loop(operations: usize) -> Pacing {
        Pacing { upcoming: Vec::new(), due: Time::MAX, unfinished: operations, closed_loop: None }
    }

    /// Creates closed-loop pacing. `schedule` yields the time and phase of each operation; the range is that
    /// of the load phase. If the load phase ends late, the final phase is postponed by the same amount.
    pub(in crate::sim) fn closed_loop(
        schedule: &mut dyn Iterator<Item = (Time, Phase)>,
        workers: usize,
        Range { start, end: load_end }: Range<Time>,
    ) -> Pacing {
        let mut load = Vec::new();
        let mut final_ops = Vec::new();
        for ((time, phase), operation) in schedule.zip(0..) {
            match phase {
                Phase::Storm => load.push((time, operation)),
                Phase::Final => final_ops.push((time, operation)),
            }
        }

        let load = sort_latest_first(load);
        let final_ops = sort_latest_first(final_ops);
        let closed_loop = ClosedLoop {
            load_end,
            lag: Span::ZERO,
            blocked_since: None,
            waiting: vec![VecDeque::new(); workers],
            ready: VecDeque::new(),
            load_remaining: load.len(),
            final_ops,
            pace: Pace { clients: workers as u32, lasts: load_end.since(start), ..Pace::default() },
        };

        let unfinished = load.len() + closed_loop.final_ops.len();
        let mut pacing =
            Pacing { unfinished, upcoming: load, due: Time::MAX, closed_loop: Some(closed_loop) };
        pacing.update_due(Time::ZERO);
        pacing
    }

    /// Returns the time of the next operation of a closed loop, or [`Time::MAX`] if there is no next
    /// operation or if it waits for a client.
    #[inline]
    pub(in crate::sim) fn next_due(&self) -> Time {
        self.due
    }

    pub(in crate::sim) fn has_unfinished(&self) -> bool {
        self.unfinished > 0
    }

    pub(in crate::sim) fn is_closed(&self) -> bool {
        self.closed_loop.is_some()
    }

    /// Returns how much of the load was sent, or `None` in an open loop, which sends all of it on time.
    pub(in crate::sim) fn pace(&self) -> Option<Pace> {
        self.closed_loop.as_ref().map(|closed_loop| closed_loop.pace)
    }

    /// Peeks at the next closed-loop operation. Operations whose worker has just become idle go first.
    pub(in crate::sim) fn next(&self) -> Option<DueOperation> {
        match self.closed_loop.as_ref()?.ready.front() {
            Some(operation) => Some(DueOperation::Ready(*operation as usize)),
            None => self.upcoming.last().map(|(_, operation)| DueOperation::IfIdle(*operation as usize)),
        }
    }

    /// Dequeues the operation that `next` returned, and updates the lag behind the schedule.
    /// An operation that has waited for its own worker has not blocked the others, so it leaves the lag as it
    /// is.
    pub(in crate::sim) fn begin_next(&mut self, now: Time) {
        let Some(closed_loop) = &mut self.closed_loop else { return };
        let was_ready = closed_loop.ready.pop_front().is_some();
        if !was_ready && let Some((scheduled, _)) = self.upcoming.pop() {
            closed_loop.lag = self.due.since(scheduled);
            // The statistics cover only the load phase.
            if closed_loop.load_remaining > 0 {
                closed_loop.pace.late = closed_loop.lag;
            }
        }

        self.update_due(now);
    }

    /// Counts a load-phase request in the statistics. Does nothing in an open loop.
    pub(in crate::sim) fn count_request(&mut self) {
        if let Some(closed_loop) = &mut self.closed_loop {
            closed_loop.pace.asked += 1;
        }
    }

    /// Blocks the whole schedule until `mark_idle` reports an idle worker.
    pub(in crate::sim) fn wait_for_any(&mut self) {
        if let Some(closed_loop) = &mut self.closed_loop {
            closed_loop.blocked_since = Some(self.due);
            self.due = Time::MAX;
        }
    }

    /// Moves the next operation to the wait queue of `worker`. Later operations are not blocked.
    pub(in crate::sim) fn wait_for(&mut self, worker: usize, now: Time) {
        let Some((_, operation)) = self.upcoming.pop() else { return };
        let Some(closed_loop) = &mut self.closed_loop else { return };
        closed_loop.waiting[worker].push_back(operation);
        self.update_due(now);
    }

    /// Records that `worker` has become idle.
    /// Its first waiting operation becomes ready, and a blocked schedule continues.
    pub(in crate::sim) fn mark_idle(&mut self, worker: usize, now: Time) {
        let Some(closed_loop) = &mut self.closed_loop else { return };
        if let Some(operation) = closed_loop.waiting[worker].pop_front() {
            closed_loop.ready.push_back(operation);
        }
        if let Some(since) = closed_loop.blocked_since.take() {
            // The statistics cover only the load phase.
            let blocked_for = now.min(closed_loop.load_end).since(since);
            closed_loop.pace.all_waited = closed_loop.pace.all_waited + blocked_for;
        }
        self.update_due(now);
    }

    /// Counts an operation that the caller has scheduled during the run.
    pub(in crate::sim) fn add_operation(&mut self) {
        self.unfinished += 1;
    }

    /// Schedules an upcoming operation for another time. Returns `false` if it is not upcoming.
    pub(in crate::sim) fn move_operation(&mut self, operation: usize, at: Time, now: Time) -> bool {
        let Some(old) = self.upcoming.iter().rposition(|(_, other)| *other as usize == operation) else {
            return false;
        };
        self.upcoming.remove(old);

        let entry = (at, operation as u32);
        // `upcoming` is sorted latest first.
        let position = self.upcoming.partition_point(|other| *other > entry);
        self.upcoming.insert(position, entry);
        self.update_due(now);
        true
    }

    /// Marks an operation as ended. After the last operation of the load, the final phase follows.
    pub(in crate::sim) fn end_operation(&mut self, phase: Phase, now: Time) {
        self.unfinished -= 1;
        if phase == Phase::Storm
            && let Some(closed_loop) = &mut self.closed_loop
        {
            closed_loop.load_remaining -= 1;
            self.update_due(now);
        }
    }

    /// Recomputes `self.due`. Drops load operations that are delayed past `load_end`, and starts the final
    /// phase when the load is done.
    fn update_due(&mut self, now: Time) {
        let Some(closed_loop) = &mut self.closed_loop else { return };
        // An operation whose worker has become idle begins at once.
        if !closed_loop.ready.is_empty() {
            self.due = now;
            return;
        }

        if let Some(&(scheduled, _)) = self.upcoming.last()
            && closed_loop.is_too_late(scheduled, now)
        {
            // The lag has pushed the next request past the end of the load phase, so it and all later ones
            // are never sent.
            closed_loop.pace.late = closed_loop.load_end.since(scheduled);
            let unsent = std::mem::take(&mut self.upcoming).len();
            closed_loop.load_remaining -= unsent;
            self.unfinished -= unsent;
        }

        if closed_loop.load_remaining == 0 && !closed_loop.final_ops.is_empty() {
            self.upcoming = std::mem::take(&mut closed_loop.final_ops);
            // The final phase is postponed by as much as the load has ended late.
            closed_loop.lag = now.since(closed_loop.load_end);
        }

        self.due = match self.upcoming.last() {
            Some(&(scheduled, _)) if closed_loop.blocked_since.is_none() => {
                closed_loop.due_time(scheduled, now)
            }
            Some(_) | None => Time::MAX,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn millis(ms: u64) -> Time {
        Time::ZERO + Span::from_millis(ms)
    }

    /// Returns a load that ends after 100 ms, with one final operation after 110 ms.
    fn closed_loop(load: &[u64], workers: usize) -> Pacing {
        let load = load.iter().map(|time| (millis(*time), Phase::Storm));
        Pacing::closed_loop(&mut load.chain([(millis(110), Phase::Final)]), workers, Time::ZERO..millis(100))
    }

    /// Begins the next operation, and returns it with its time.
    fn begin_next(pacing: &mut Pacing) -> (usize, Time) {
        let (due, Some(DueOperation::Ready(operation) | DueOperation::IfIdle(operation))) =
            (pacing.next_due(), pacing.next())
        else {
            panic!("no operation is due")
        };
        pacing.begin_next(due);
        (operation, due)
    }

    #[test]
    fn the_interval_after_a_late_request_counts_from_that_request() {
        let mut pacing = closed_loop(&[10, 20, 30, 70], 1);
        assert_eq!(begin_next(&mut pacing), (0, millis(10)));
        pacing.wait_for_any();
        assert_eq!(pacing.next_due(), Time::MAX, "no client is idle");
        pacing.mark_idle(0, millis(45));
        assert_eq!(begin_next(&mut pacing), (1, millis(45)), "the request is 25 ms late");
        assert_eq!(begin_next(&mut pacing), (2, millis(55)));
        assert_eq!(begin_next(&mut pacing), (3, millis(95)), "the load does not catch up");

        let pace = pacing.pace().unwrap();
        assert_eq!((pace.late, pace.all_waited), (Span::from_millis(25), Span::from_millis(25)));
    }

    #[test]
    fn a_late_load_ends_in_time_and_the_final_operations_follow_its_last_answer() {
        let mut pacing = closed_loop(&[10, 20, 90], 1);
        begin_next(&mut pacing);
        pacing.wait_for_any();
        pacing.mark_idle(0, millis(60));
        pacing.end_operation(Phase::Storm, millis(60));
        assert_eq!(begin_next(&mut pacing), (1, millis(60)));
        assert_eq!(pacing.next_due(), Time::MAX, "the third request would be sent after 130 ms");
        assert_eq!(
            pacing.pace().unwrap().late,
            Span::from_millis(10),
            "the load ends 10 ms after the third request's time"
        );

        pacing.mark_idle(0, millis(105));
        pacing.end_operation(Phase::Storm, millis(105));
        assert_eq!(begin_next(&mut pacing), (3, millis(115)), "10 ms after the last response");
        assert!(pacing.has_unfinished());
        pacing.end_operation(Phase::Final, millis(116));
        assert!(!pacing.has_unfinished());
    }

    #[test]
    fn an_operation_that_waits_for_one_worker_holds_up_no_other() {
        let mut pacing = closed_loop(&[10, 10, 20], 2);
        assert_eq!(begin_next(&mut pacing), (0, millis(10)));
        pacing.wait_for(0, millis(10));
        assert_eq!(begin_next(&mut pacing), (2, millis(20)));
        pacing.mark_idle(0, millis(35));
        assert_eq!(pacing.next(), Some(DueOperation::Ready(1)), "the worker of operation 1 is idle");
        assert_eq!(begin_next(&mut pacing), (1, millis(35)));
    }
}
