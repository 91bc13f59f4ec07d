//! Tells invariants which changes of a node could have left it, in a message or a response.
//!
//! It never looks at content, so any output may show all changes so far. Only the output at the end of a
//! background sync is taken to be about the state that this sync has written.

use std::ops::Range;

use rumormill_node::node::invariants::history::Exposure;

use crate::base::id::NodeId;
use crate::base::time::Time;

/// The output of handlers whose timers have the type `T`.
/// It compares counters, because a call for each message would slow down nodes without invariants.
pub(in crate::sim) struct Outputs<T> {
    /// What the last finished handler may have shown.
    pub(in crate::sim) exposure: Exposure,
    /// The number of messages and responses that are no output of the current handler.
    earlier_count: u64,
    /// The syncs whose timers have not fired, oldest first.
    syncs: Vec<BackgroundSync<T>>,
    /// The sync that the output of the current handler is about.
    finished_sync: Option<BackgroundSync<T>>,
}

struct BackgroundSync<T> {
    node: NodeId,
    timer: T,
    /// The number of the handler that has requested it.
    handler: u64,
    /// The time from that request to its end.
    period: Range<Time>,
}

impl<T: Eq> Outputs<T> {
    pub(in crate::sim) fn new() -> Outputs<T> {
        Outputs { exposure: Exposure::default(), earlier_count: 0, syncs: Vec::new(), finished_sync: None }
    }

    pub(in crate::sim) fn exclude_message(&mut self) {
        self.earlier_count += 1;
    }

    pub(in crate::sim) fn note_background_sync(&mut self, node: NodeId, timer: T, period: Range<Time>) {
        self.syncs.push(BackgroundSync { node, timer, handler: self.exposure.handler + 1, period });
    }

    /// Notes that the handler of a timer begins. After a pause, it may stand for several syncs.
    pub(in crate::sim) fn note_timer(&mut self, node: NodeId, timer: T, now: Time) {
        let finished = self
            .syncs
            .extract_if(.., |sync| sync.node == node && sync.timer == timer && sync.period.end <= now);
        self.finished_sync = finished.last();
    }

    /// Notes a response. If its request is newer than the finished sync, it cannot have waited for that.
    pub(in crate::sim) fn note_response(&mut self, invoked_at: Time) {
        self.finished_sync.take_if(|sync| sync.period.start < invoked_at);
    }

    pub(in crate::sim) fn note_outage(&mut self, node: NodeId) {
        self.syncs.retain(|sync| sync.node != node);
    }

    /// Updates `exposure` after a handler, or after the part of one that precedes a blocking sync.
    /// `count` is the number of all messages and responses so far.
    pub(in crate::sim) fn end_handler(&mut self, count: u64) {
        let has_output = count > self.earlier_count;
        self.earlier_count = count;

        let handler = self.exposure.handler + 1;
        let subject = self.finished_sync.take().map_or(handler, |sync| sync.handler);
        self.exposure = Exposure { handler, exposed_handler: if has_output { subject } else { 0 } };
    }
}
