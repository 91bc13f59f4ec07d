//! The errors with which supervised servers have exited, and whether a fault can have caused them. It knows no process.

use std::cell::RefCell;

use rumormill_core::internal::ProcessEnd;

use crate::base::id::NodeId;
use crate::base::rounded::format_time;
use crate::base::text::format_count;
use crate::base::time::{Span, Time};
use crate::report::short::programs::describe_end;
use crate::sim::fault::Fault;

/// Number of crashes without a fault after which a server counts as one that keeps crashing.
const MAX_UNEXPLAINED_CRASHES: usize = 3;

/// Minimum time for which a server must have run for its crash to count as such. One that exits sooner may only be
/// waiting for another server to start.
const MIN_UPTIME: Span = Span::from_secs(2);

/// The crashes of all servers.
pub(crate) struct Exits {
    /// The record of each node, by index.
    records: Vec<Record>,
    /// A label for each node, by index. Nodes have the same one if packets connect them, directly or through others.
    groups: Vec<usize>,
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

impl Exits {
    pub(crate) fn new(node_count: usize) -> Exits {
        Exits {
            records: (0..node_count).map(|_| Record::default()).collect(),
            groups: (0..node_count).collect(),
        }
    }

    /// Notes a packet between two nodes, or from a client of one to the other.
    pub(crate) fn connect(&mut self, one: NodeId, other: NodeId) {
        let Some((&kept, &joined)) = self.groups.get(one.index()).zip(self.groups.get(other.index())) else {
            return;
        };
        if kept != joined {
            self.groups.iter_mut().filter(|label| **label == joined).for_each(|label| *label = kept);
        }
    }

    /// Returns whether a fault hits this node or one that is connected with it. A fault that names no node hits all.
    pub(crate) fn can_reach(&self, fault: &Fault, node: NodeId) -> bool {
        let named = RefCell::new(Vec::new());
        fault.clone().map_nodes(|named_node| {
            named.borrow_mut().push(named_node);
            named_node
        });
        let named = named.into_inner();
        named.is_empty()
            || named.iter().any(|other| self.groups.get(other.index()) == self.groups.get(node.index()))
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
    use crate::base::id::NodeSet;
    use crate::sim::fault::FaultKind;

    fn at(seconds: u64) -> Time {
        Time::ZERO + Span::from_secs(seconds)
    }

    #[test]
    fn a_fault_reaches_the_nodes_that_packets_connect_with_its_own() {
        let kill =
            Fault { at: Time::ZERO, lasts: None, fault: FaultKind::Kill(NodeSet::from_nodes([NodeId(0)])) };
        let mut exits = Exits::new(4);
        exits.connect(NodeId(1), NodeId(2));
        exits.connect(NodeId(1), NodeId(0));
        assert_eq!([0, 1, 2, 3].map(|node| exits.can_reach(&kill, NodeId(node))), [true, true, true, false]);
    }

    #[test]
    fn a_server_that_has_crashed_twice_must_outlast_its_last_life() {
        let node = NodeId(0);
        let mut exits = Exits::new(1);
        exits.note_crash(node, ProcessEnd::Exited(1), Cause::Fault, at(8));
        exits.note_start(node, at(9));
        assert!(!exits.is_watched(node, at(10)));

        exits.note_crash(node, ProcessEnd::Exited(1), Cause::Fault, at(17));
        exits.note_start(node, at(18));
        assert_eq!([34, 35].map(|seconds| exits.is_watched(node, at(seconds))), [true, false]);
        assert!(!exits.keeps_crashing(node));
    }
}
