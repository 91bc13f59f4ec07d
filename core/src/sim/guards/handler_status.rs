//! The handler that a simulation is running, in a form that another thread can read.
//!
//! The simulator only writes it: a few plain stores for each handler, and no lock or clock.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU8, AtomicU64};

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::node::{Input, Node};
use crate::sim::Sim;

/// The kind of input of a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum InputKind {
    Message,
    Request,
    Timer,
    Topology,
    Answer,
    Start,
}

impl InputKind {
    const ALL: [InputKind; 6] = [
        InputKind::Message,
        InputKind::Request,
        InputKind::Timer,
        InputKind::Topology,
        InputKind::Answer,
        InputKind::Start,
    ];

    pub(in crate::sim) const fn of<R, M, T>(input: &Input<R, M, T>) -> InputKind {
        match input {
            Input::Request(..) => InputKind::Request,
            Input::Message(..) => InputKind::Message,
            Input::Timer(_) => InputKind::Timer,
            Input::Topology => InputKind::Topology,
            Input::Answer(..) => InputKind::Answer,
        }
    }

    /// Returns words that can follow "n0 was handling".
    pub(crate) const fn describe(self) -> &'static str {
        match self {
            InputKind::Message => "a message",
            InputKind::Request => "a request",
            InputKind::Timer => "a timer",
            InputKind::Topology => "the topology",
            InputKind::Answer => "a service's answer",
            InputKind::Start => "its start",
        }
    }
}

/// One call of a handler.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HandlerCall {
    pub(crate) node: NodeId,
    pub(crate) input: InputKind,
    pub(crate) at: Time,
    /// The number of events of the run so far, including the input.
    pub(crate) events: u64,
}

const RETURNED: u8 = 0;
const RUNNING: u8 = 1;
/// Like [`RUNNING`], after [`HandlerStatus::poll`] has seen this call.
const POLLED: u8 = 2;
const PANICKED: u8 = 3;

/// The latest call of a handler, and whether it has ended.
#[derive(Debug, Default)]
pub(crate) struct HandlerStatus {
    state: AtomicU8,
    /// The kind of input in the high half, and the node in the low half.
    input_and_node: AtomicU64,
    nanos: AtomicU64,
    events: AtomicU64,
}

/// A guard that is dropped only if its handler panics.
pub(in crate::sim) struct RunningHandler<'a>(&'a HandlerStatus);

impl RunningHandler<'_> {
    #[inline(always)]
    pub(in crate::sim) fn end(self) {
        self.0.state.store(RETURNED, Relaxed);
        std::mem::forget(self);
    }
}

impl Drop for RunningHandler<'_> {
    #[inline]
    fn drop(&mut self) {
        self.0.state.store(PANICKED, Relaxed);
    }
}

impl HandlerStatus {
    /// Records that a handler begins. Call `end` on the result when the handler returns.
    /// If the result is dropped instead, the status says that the handler has panicked.
    #[inline(always)]
    pub(in crate::sim) fn begin(
        &self,
        node: NodeId,
        input: InputKind,
        at: Time,
        events: u64,
    ) -> RunningHandler<'_> {
        self.input_and_node.store((input as u64) << 32 | u64::from(node.0), Relaxed);
        self.nanos.store(at.as_nanos(), Relaxed);
        self.events.store(events, Relaxed);
        self.state.store(RUNNING, Relaxed);
        RunningHandler(self)
    }

    pub(crate) fn latest_call(&self) -> HandlerCall {
        let input_and_node = self.input_and_node.load(Relaxed);
        HandlerCall {
            node: NodeId(input_and_node as u32),
            input: InputKind::ALL[(input_and_node >> 32) as usize],
            at: Time::from_nanos(self.nanos.load(Relaxed)),
            events: self.events.load(Relaxed),
        }
    }

    /// Returns the node and the input of a handler that is running or has panicked.
    pub(crate) fn describe_unfinished(&self) -> Option<(NodeId, &'static str)> {
        if self.state.load(Relaxed) == RETURNED {
            return None;
        }
        let call = self.latest_call();
        Some((call.node, call.input.describe()))
    }

    /// Returns whether the handler call that was running at the previous poll is still running.
    /// Marks a running call as seen, for the next poll.
    pub(crate) fn poll(&self) -> bool {
        // Each call begins as `RUNNING`, so `POLLED` is left only if no other call has begun since.
        self.state.compare_exchange(RUNNING, POLLED, Relaxed, Relaxed) == Err(POLLED)
    }
}

impl<N: Node, W> Sim<'_, N, W> {
    /// Makes the simulation write to this status, which an earlier one may have used.
    pub(crate) fn report_handlers_to(&mut self, status: &Arc<HandlerStatus>) {
        status.state.store(RETURNED, Relaxed);
        self.handler = Arc::clone(status);
    }

    pub(crate) fn handler_status(&self) -> &HandlerStatus {
        &self.handler
    }
}
