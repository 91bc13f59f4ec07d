//! Which exits of programs are right responses to a fault.
//! This module knows neither roles nor who restarts them.

use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::summary::programs::ProcessEnd;
use signal_hook::consts::{SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS};

use crate::process::virtual_time::nodes::{Excuse, ExitCause};

/// Time after the end of a fault in which a program may still exit because of it.
const MAX_EXIT_DELAY: Span = Span::from_secs(10);

/// Maximum time for which a program counts as starting.
const MAX_START_TIME: Span = Span::from_secs(10);

/// Time for which a program still counts as starting once it listens.
/// Many open their ports before they join others.
const LISTENING_TIME: Span = Span::from_secs(1);

/// The signals with which no program gives up on purpose.
const DEFECT_SIGNALS: [i32; 5] = [SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGSYS];

#[derive(Default)]
pub(super) struct Excuses {
    /// For each node, the one whose fault ends last.
    latest: IndexMap<NodeId, Excuse>,
    /// The nodes that are starting again, each with the time until which they do.
    starts: IndexMap<NodeId, Time>,
}

impl Excuses {
    /// Notes a start after time 0. The new process has no excuse.
    pub(super) fn note_restart(&mut self, node: NodeId, now: Time) {
        self.latest.swap_remove(&node);
        self.starts.insert(node, now + MAX_START_TIME);
    }

    pub(super) fn is_starting(&self, node: NodeId) -> bool {
        self.starts.contains_key(&node)
    }

    pub(super) fn note_listening(&mut self, node: NodeId, now: Time) {
        self.starts.entry(node).and_modify(|end| *end = (now + LISTENING_TIME).min(*end));
    }

    pub(super) fn expire(&mut self, now: Time) {
        self.starts.retain(|_, end| now <= *end);
        self.latest.retain(|_, excuse| now.since(excuse.fault_end) <= MAX_EXIT_DELAY);
    }

    /// Notes that a node has met a fault.
    /// A program may refuse to start without a name, but not die of that later.
    pub(super) fn add(&mut self, node: NodeId, excuse: Excuse) {
        if excuse.cause == ExitCause::FailedLookup && !self.is_starting(node) {
            return;
        }
        if self.latest.get(&node).is_none_or(|latest| latest.fault_end <= excuse.fault_end) {
            self.latest.insert(node, excuse);
        }
    }

    /// Returns the excuse for this end of a process in the latest step of its node.
    pub(super) fn find(&self, node: NodeId, end: ProcessEnd) -> Option<Excuse> {
        let is_defect = matches!(end, ProcessEnd::Signaled(signal) if DEFECT_SIGNALS.contains(&signal));
        if is_defect { None } else { self.latest.get(&node).copied() }
    }
}
