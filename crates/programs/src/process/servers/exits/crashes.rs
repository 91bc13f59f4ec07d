//! The exits of supervised servers. It knows no process.

use rumormill_node::base::rounded::format_time;
use rumormill_node::base::text::format_count;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::programs::ProcessEnd;

use crate::report::failures::describe_end;

/// Number of crashes without a fault after which a server counts as one that keeps crashing.
const MAX_UNEXPLAINED_CRASHES: usize = 3;

/// Minimum time for which a server must have run for its crash to count as such.
/// One that exits sooner may only be waiting for another server to start.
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
    /// Its exits with status 0, as those of a periodic job. They are no crashes, unless it must stay up.
    clean_exits: Vec<Crash>,
    must_stay_up: bool,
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

    pub(crate) fn note_clean_exit(&mut self, node: NodeId, now: Time) {
        let record = &mut self.records[node.index()];
        let exit = Crash {
            at: now,
            end: ProcessEnd::Exited(0),
            uptime: now.since(record.started_at),
            cause: Cause::Fault,
        };

        if record.must_stay_up {
            record.crashes.push(exit);
        } else {
            record.clean_exits.push(exit);
        }
    }

    /// Returns whether a server has exited with status 0 several times, but never before this time.
    pub(crate) fn has_begun_to_quit(&self, node: NodeId, time: Time) -> bool {
        matches!(&self.records[node.index()].clean_exits[..], [first, _, ..] if first.at >= time)
    }

    /// Lets all exits of a server count as crashes.
    pub(crate) fn require_to_stay_up(&mut self, node: NodeId) {
        let record = &mut self.records[node.index()];
        record.must_stay_up = true;
        record.crashes.append(&mut record.clean_exits);
        record.crashes.sort_by_key(|crash| crash.at);
    }

    pub(crate) fn must_stay_up(&self, node: NodeId) -> bool {
        self.records[node.index()].must_stay_up
    }

    /// Returns the nodes whose servers have exited in any way.
    pub(crate) fn list_exited(&self) -> Vec<NodeId> {
        let has_exited = |record: &Record| !record.crashes.is_empty() || !record.clean_exits.is_empty();
        (0..)
            .map(NodeId)
            .zip(&self.records)
            .filter(|(_, record)| has_exited(record))
            .map(|(node, _)| node)
            .collect()
    }

    pub(crate) fn note_crash(&mut self, node: NodeId, end: ProcessEnd, cause: Cause, now: Time) {
        let record = &mut self.records[node.index()];
        record.crashes.push(Crash { at: now, end, uptime: now.since(record.started_at), cause });
    }

    /// Returns whether a server has crashed too often where no fault could reach it.
    pub(crate) fn keeps_crashing(&self, node: NodeId) -> bool {
        let counts = |crash: &&Crash| crash.cause == Cause::Unexplained && crash.uptime >= MIN_UPTIME;
        self.records[node.index()].crashes.iter().filter(counts).count() >= MAX_UNEXPLAINED_CRASHES
    }

    /// Returns whether a server has yet to show that it stays up: it must run twice as long as before its
    /// last crash.
    ///
    /// One crash under a fault is no reason for that doubt.
    pub(crate) fn is_watched(&self, node: NodeId, now: Time) -> bool {
        let Record { started_at, crashes, clean_exits, .. } = &self.records[node.index()];
        let Some(last) = crashes.last() else { return false };
        let is_suspect = crashes.len() > 1 || last.cause == Cause::Unexplained;
        let has_finished = clean_exits.last().is_some_and(|exit| exit.at > last.at);
        is_suspect
            && !has_finished
            && (last.at >= *started_at || now.since(*started_at) <= last.uptime + last.uptime)
    }

    pub(crate) fn count_crashes_since(&self, node: NodeId, time: Time) -> usize {
        self.records[node.index()].crashes.iter().filter(|crash| crash.at >= time).count()
    }

    /// Returns words such as "its server ended 3 times after the faults, and last exited with status 1 at 8
    /// s".
    pub(crate) fn describe_crashes_since(&self, node: NodeId, time: Time) -> Option<String> {
        let crashes: Vec<_> =
            self.records[node.index()].crashes.iter().filter(|crash| crash.at >= time).collect();
        let last = crashes.last()?;
        Some(format!(
            "its server ended {} after the faults, and last {} at {}",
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
