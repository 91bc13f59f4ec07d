//! The errors with which supervised servers have exited. It knows no process.

use rumormill_core::internal::ProcessEnd;

use crate::base::id::NodeId;
use crate::base::rounded::format_time;
use crate::base::text::format_count;
use crate::base::time::{Span, Time};
use crate::report::short::programs::describe_end;

/// Number of crashes without a fault after which a server counts as one that keeps crashing.
const MAX_UNEXPLAINED_CRASHES: usize = 3;

/// Minimum time for which a server must have run for its crash to count as such. One that exits sooner may only be
/// waiting for another server to start.
const MIN_UPTIME: Span = Span::from_secs(2);

/// The crashes of all servers.
pub(crate) struct Crashes {
    /// The record of each node, by index.
    records: Vec<Record>,
}

#[derive(Default)]
struct Record {
    started_at: Time,
    crashes: Vec<Crash>,
    /// Whether the server has exited with status 0 since its last crash, as a periodic job does.
    has_finished: bool,
}

struct Crash {
    at: Time,
    end: ProcessEnd,
    uptime: Span,
    cause: Cause,
}

/// Whether a fault may have caused a crash.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    Fault,
    Unexplained,
}

impl Crashes {
    pub(crate) fn new(node_count: usize) -> Crashes {
        Crashes { records: (0..node_count).map(|_| Record::default()).collect() }
    }

    pub(crate) fn note_start(&mut self, node: NodeId, now: Time) {
        self.records[node.index()].started_at = now;
    }

    pub(crate) fn note_clean_exit(&mut self, node: NodeId) {
        self.records[node.index()].has_finished = true;
    }

    pub(crate) fn note_crash(&mut self, node: NodeId, end: ProcessEnd, cause: Cause, now: Time) {
        let record = &mut self.records[node.index()];
        record.has_finished = false;
        record.crashes.push(Crash { at: now, end, uptime: now.since(record.started_at), cause });
    }

    /// Returns whether a server has crashed too often where no fault could reach it.
    pub(crate) fn keeps_crashing(&self, node: NodeId) -> bool {
        let counts = |crash: &&Crash| crash.cause == Cause::Unexplained && crash.uptime >= MIN_UPTIME;
        self.records[node.index()].crashes.iter().filter(counts).count() >= MAX_UNEXPLAINED_CRASHES
    }

    /// Returns whether a server has yet to show that it stays up: it must run twice as long as before its last crash.
    ///
    /// One crash under a fault is no reason for that doubt.
    pub(crate) fn is_watched(&self, node: NodeId, now: Time) -> bool {
        let Record { started_at, crashes, has_finished } = &self.records[node.index()];
        let Some(last) = crashes.last() else { return false };
        let is_suspect = crashes.len() > 1 || last.cause == Cause::Unexplained;
        is_suspect
            && !has_finished
            && (last.at >= *started_at || now.since(*started_at) <= last.uptime + last.uptime)
    }

    pub(crate) fn count_crashes_since(&self, node: NodeId, time: Time) -> usize {
        self.records[node.index()].crashes.iter().filter(|crash| crash.at >= time).count()
    }

    /// Returns words such as "its server crashed 3 times after the faults, and last exited with status 1 at 8 s".
    pub(crate) fn describe_crashes_since(&self, node: NodeId, time: Time) -> Option<String> {
        let crashes =
            Vec::from_iter(self.records[node.index()].crashes.iter().filter(|crash| crash.at >= time));
        let last = crashes.last()?;
        Some(format!(
            "its server crashed {} after the faults, and last {} at {}",
            format_count(crashes.len() as u64, "time"),
            describe_end(last.end),
            format_time(last.at)
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Time {
        Time::ZERO + Span::from_secs(seconds)
    }

    #[test]
    fn a_server_that_has_crashed_twice_must_outlast_its_last_life() {
        let node = NodeId(0);
        let mut crashes = Crashes::new(1);
        crashes.note_crash(node, ProcessEnd::Exited(1), Cause::Fault, at(8));
        crashes.note_start(node, at(9));
        assert!(!crashes.is_watched(node, at(10)));

        crashes.note_crash(node, ProcessEnd::Exited(1), Cause::Fault, at(17));
        crashes.note_start(node, at(18));
        assert_eq!([34, 35].map(|seconds| crashes.is_watched(node, at(seconds))), [true, false]);
        assert!(!crashes.keeps_crashing(node));
    }
}
