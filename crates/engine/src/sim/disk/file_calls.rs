//! Performs the calls that a handler in Rust has made on its files, in virtual time, and applies each of its
//! effects after the calls that precede it. The node is blocked meanwhile.
//!
//! This module is compiled only for nodes with files, and does not know what a crash keeps.

use rumormill_node::node::file_support::order::OrderedEffects;
use rumormill_node::node::file_support::{CallNote, CallTiming, FileDisk, PREVENTED, Root, has_files};

use crate::base::hash::hash_of;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::program_disks::SyncOutcome;
use crate::node::{EventOf, Node, Outbox};
use crate::sim::pending::ScheduledEvent;
use crate::sim::{FileCall, Programs, Sim, TraceEvent};
use crate::workload::EventCollector;

/// The time before a change that follows another call or an effect, and the shortest time of a sync.
/// Faults can begin in it.
pub(super) const GAP: Span = Span::from_nanos(1_000);

/// A handler whose calls have not all been performed.
#[derive(Debug)]
pub(super) struct HeldHandler<N: Node> {
    effects: OrderedEffects<N>,
    /// `None` if it can go on as soon as its node is not paused.
    wait: Option<Wait>,
    performed_count: usize,
    /// Whether anything has happened since the last gap that a crash could keep.
    needs_gap: bool,
    /// The last call that observers have seen, and how many such calls have been made in a row.
    last_call: Option<FileCall>,
    repeat_count: u32,
    /// One bit for each kind of call so far. After a rare call, all later steps of the handler are rare, too.
    earlier_calls: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wait {
    GapUntil(Time),
    Sync,
}

impl<N: Node> HeldHandler<N> {
    pub(super) fn new(outbox: Box<Outbox<N>>) -> Box<HeldHandler<N>> {
        let effects = OrderedEffects::new(outbox);
        Box::new(HeldHandler {
            effects,
            wait: None,
            performed_count: 0,
            needs_gap: false,
            last_call: None,
            repeat_count: 0,
            earlier_calls: 0,
        })
    }

    fn count_call(&mut self, name: Option<FileCall>) {
        self.performed_count += 1;
        if let Some(call) = name {
            self.earlier_calls |= 1 << call as u32;
            self.repeat_count = if name == self.last_call { self.repeat_count + 1 } else { 1 };
            self.last_call = name;
        }
    }

    /// Returns the kind of the step that precedes a call. Of many equal calls in a row, only the first,
    /// second, fourth and so on are steps, so that unbuffered writes do not use up a walk.
    fn to_step(&self, next_call: Option<FileCall>) -> Option<u64> {
        let is_step = next_call != self.last_call || self.repeat_count.is_power_of_two();
        is_step
            .then(|| hash_of(&(self.earlier_calls, self.last_call, next_call, self.wait == Some(Wait::Sync))))
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    pub(in crate::sim) const HAS_FILES: bool = has_files::<N>();

    pub(super) fn file_disk(&mut self, id: NodeId) -> &mut FileDisk {
        &mut self.hosts.files_mut(id).expect("the node has made calls on files").disk
    }

    fn held_handler(&mut self, id: NodeId) -> Option<&mut HeldHandler<N>> {
        self.disk_mut(id)?.held_handler.as_deref_mut()
    }

    /// Returns a copy of a node's files, if it has any.
    pub fn copy_files(&self, id: NodeId) -> Option<Root> {
        Some(self.hosts.files(id)?.disk.copy_files())
    }

    /// Begins the calls of a handler that has returned.
    /// Returns the effects that are left to apply, or `None` if the node waits.
    pub(in crate::sim) fn hold_for_files(
        &mut self,
        id: NodeId,
        outbox: Box<Outbox<N>>,
    ) -> Option<Box<Outbox<N>>> {
        if self.hosts.files(id).is_none() {
            return Some(outbox);
        }

        self.leave_files(id);
        if self.file_disk(id).queued_calls().is_empty() {
            return Some(outbox);
        }
        self.perform_calls(id, HeldHandler::new(outbox))
    }

    /// Returns whether a gap of this node ends now.
    pub(super) fn is_gap_over(&mut self, id: NodeId) -> bool {
        let due = Some(Wait::GapUntil(self.now));
        self.held_handler(id).is_some_and(|handler| handler.wait == due)
    }

    pub(super) fn end_wait_for_files(&mut self, id: NodeId) {
        if let Some(handler) = self.held_handler(id) {
            handler.wait = None;
        }
    }

    /// Continues a handler whose wait has ended. Returns whether the node has one.
    pub(super) fn resume_held_handler(&mut self, id: NodeId) -> bool {
        let Some(disk) = self.disk_mut(id) else { return false };
        let Some(handler) = disk.held_handler.take_if(|handler| handler.wait.is_none()) else { return false };

        let may_repeat = self.hosts[id.index()].record_input_time(self.now);
        self.network.begin_sends(self.now, may_repeat);
        match self.perform_calls(id, handler) {
            Some(rest) => self.apply_effects_rare(id, rest),
            None => self.check_and_inject(id),
        }
        true
    }

    /// Performs calls and applies effects until the node must wait, or else returns the last effects.
    fn perform_calls(&mut self, id: NodeId, mut handler: Box<HeldHandler<N>>) -> Option<Box<Outbox<N>>> {
        while handler.wait.is_none() {
            let parts = &mut handler.effects.parts;
            if parts.front().is_some_and(|(call_count, _)| *call_count <= handler.performed_count)
                && let Some((_, part)) = parts.pop_front()
            {
                handler.needs_gap |= !part.effects.is_empty();
                self.drain_outbox(id, part);
            }
            if const { Self::HAS_STREAMS } {
                handler.needs_gap |= self.release_writes(id, handler.performed_count);
            }

            let Some(call) = self.file_disk(id).queued_calls().front() else {
                self.disks.file_step = handler.to_step(None);
                return Some(handler.effects.rest);
            };
            let timing = call.timing();
            if timing == CallTiming::Change && std::mem::take(&mut handler.needs_gap) {
                handler.wait = Some(self.begin_gap(id, GAP));
                break;
            }

            handler.count_call(call.name);
            handler.needs_gap |= timing != CallTiming::Instant;
            self.perform_call(id);
            match (timing, handler.effects.timer) {
                (CallTiming::Change | CallTiming::Instant, _) => {}
                (CallTiming::Stall(length), _) => {
                    let length = self.env.clocks.virtual_span(id, length).max(GAP);
                    handler.wait = Some(self.begin_gap(id, length));
                }
                (CallTiming::BackgroundSync, Some(timer)) => self.begin_sync(id, None, Some(timer)),
                (CallTiming::BackgroundSync, None) | (CallTiming::BlockingSync, _) => {
                    handler.wait = Some(Wait::Sync);
                    self.begin_sync(id, None, None);
                }
            }
        }

        let next_call = self.file_disk(id).queued_calls().iter().find_map(|call| call.name);
        self.disks.file_step = handler.to_step(next_call);
        self.disk_mut(id).expect("a running node has a disk").held_handler = Some(handler);
        None
    }

    /// Schedules the end of a time for which a node waits, and returns that wait.
    fn begin_gap(&mut self, id: NodeId, length: Span) -> Wait {
        self.queue.push(self.now + length, ScheduledEvent::FinishSync(id).into());
        Wait::GapUntil(self.now + length)
    }

    /// Reports and performs the next call of a node.
    pub(super) fn perform_call(&mut self, id: NodeId) {
        if self.observer.is_some() {
            self.report_call(id);
        }

        let now = self.now;
        self.file_disk(id).perform_call(now);
    }

    fn report_call(&mut self, id: NodeId) {
        let call = &self.file_disk(id).queued_calls()[0];
        let notes = call.notes.clone();
        if let Some(operation) = call.to_operation() {
            self.notify_observer(TraceEvent::File(id, &operation));
        }
        for note in &notes {
            self.notify_observer(match note {
                CallNote::ShortWrite(text) => TraceEvent::Split(id, text),
                CallNote::Log(text) => TraceEvent::Log(id, text),
            });
        }
    }

    /// Ends a node's oldest sync of a file, and reports its failure.
    pub(super) fn end_file_sync(&mut self, id: NodeId) -> SyncOutcome {
        let Some(failure) = self.file_disk(id).end_sync() else { return SyncOutcome::Durable };
        self.notify_observer(TraceEvent::File(id, &failure));
        SyncOutcome::Failed
    }

    /// Reports the change or the sync that a node would have begun next, had it not gone down.
    pub(in crate::sim) fn report_prevented_call(&mut self, id: NodeId) {
        if self.observer.is_some()
            && let Some(files) = self.hosts.files(id)
            && let Some(call) =
                files.disk.queued_calls().iter().find(|call| call.timing() != CallTiming::Instant)
            && let Some(mut operation) = call.to_operation()
        {
            operation.error = Some(PREVENTED.to_owned());
            self.notify_observer(TraceEvent::File(id, &operation));
        }
    }
}
