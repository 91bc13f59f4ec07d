//! The observer of a run in real time. Log lines are read by other threads, and merged into the events here.

use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_node::node::log::LogQueue;
use rumormill_node::time::Time;
use rumormill_search::judging::recovery::HeldEvents;

/// An optional observer, and the log lines that it has not seen yet.
pub(super) struct RealTimeObserver<'a> {
    observer: Option<&'a mut dyn Observer>,
    pub(super) log: LogQueue,
    last_time: Time,
    /// Takes the events in place of the observer, once the run has ended.
    pub(super) held: Option<HeldEvents>,
}

impl<'a> RealTimeObserver<'a> {
    pub(super) fn new(observer: Option<&'a mut dyn Observer>) -> RealTimeObserver<'a> {
        RealTimeObserver { observer, log: LogQueue::default(), last_time: Time::ZERO, held: None }
    }

    /// Reports the lines that have been read.
    pub(super) fn report_logs(&mut self, now: Time) {
        if self.log.is_empty() {
            return;
        }
        for line in self.log.take() {
            self.see(line.at.min(now), &TraceEvent::Log(line.node, &line.text));
        }
    }
}

impl Observer for RealTimeObserver<'_> {
    /// An event that another one has overtaken gets the time of that one, so that time never goes back.
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        self.last_time = self.last_time.max(now);
        match &mut self.held {
            Some(held) => held.as_observer().see(self.last_time, event),
            None => self.observer.see(self.last_time, event),
        }
    }

    fn wants_logs(&self) -> bool {
        self.observer.wants_logs()
    }
}
