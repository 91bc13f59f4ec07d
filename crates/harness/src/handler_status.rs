//! The handler that a simulation is running, in a form that another thread can read.
//!
//! The simulator only writes it: a few plain stores for each handler, and no lock or clock.

use std::sync::Mutex;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicU8, AtomicU64};

use rumormill_node::id::NodeId;
use rumormill_node::node::Input;
use rumormill_node::time::Time;

use crate::thread_pool::lock;

/// The kind of input of a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputKind {
    Message,
    Request,
    Timer,
    Topology,
    Answer,
    Start,
    /// The node is dropped, because its run has ended.
    End,
}

impl InputKind {
    const ALL: [InputKind; 7] = [
        InputKind::Message,
        InputKind::Request,
        InputKind::Timer,
        InputKind::Topology,
        InputKind::Answer,
        InputKind::Start,
        InputKind::End,
    ];

    pub const fn of<R, M, T>(input: &Input<R, M, T>) -> InputKind {
        match input {
            Input::Request(..) => InputKind::Request,
            Input::Message(..) => InputKind::Message,
            Input::Timer(_) => InputKind::Timer,
            Input::Topology => InputKind::Topology,
            Input::Answer(..) => InputKind::Answer,
        }
    }

    /// Returns words that can follow "n0 was handling".
    pub const fn describe(self) -> &'static str {
        match self {
            InputKind::Message => "a message",
            InputKind::Request => "a request",
            InputKind::Timer => "a timer",
            InputKind::Topology => "the topology",
            InputKind::Answer => "a service's answer",
            InputKind::Start => "its start",
            InputKind::End => "the end of the run",
        }
    }
}

/// One call of a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HandlerCall {
    pub node: NodeId,
    pub input: InputKind,
    pub at: Time,
    /// The number of events of the run so far, including the input.
    pub events: u64,
}

/// A panic, as the panic hook has seen it.
#[derive(Clone, Debug)]
pub struct SeenPanic {
    /// The file, the line and the column.
    pub location: String,
    pub message: String,
}

/// Maximum number of panics that are kept for one call of a handler.
const MAX_PANICS: usize = 4;

const RETURNED: u8 = 0;
const RUNNING: u8 = 1;
/// Like [`RUNNING`], after [`HandlerStatus::poll`] has seen this call.
const POLLED: u8 = 2;
const PANICKED: u8 = 3;

/// The latest call of a handler, and whether it has ended.
#[derive(Debug, Default)]
pub struct HandlerStatus {
    state: AtomicU8,
    /// The kind of input in the high half, and the node in the low half.
    input_and_node: AtomicU64,
    nanos: AtomicU64,
    events: AtomicU64,
    /// The name of the step of a test that the handler runs.
    pub(crate) step: Mutex<Option<&'static str>>,
    /// The first panics in or after one call, for the report if the process cannot go on.
    panics: Mutex<Vec<(HandlerCall, SeenPanic)>>,
}

/// A guard that is dropped only if its handler panics.
pub struct RunningHandler<'a>(&'a HandlerStatus);

impl RunningHandler<'_> {
    #[inline(always)]
    pub fn end(self) {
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
    pub fn begin(&self, node: NodeId, input: InputKind, at: Time, events: u64) -> RunningHandler<'_> {
        self.input_and_node.store((input as u64) << 32 | u64::from(node.0), Relaxed);
        self.nanos.store(at.as_nanos(), Relaxed);
        self.events.store(events, Relaxed);
        self.state.store(RUNNING, Relaxed);
        RunningHandler(self)
    }

    /// Records that a run without nodes begins a step. That lasts until the next one, or until `reset`.
    pub fn begin_step(&self, index: usize) {
        self.events.store(index as u64, Relaxed);
        self.state.store(RUNNING, Relaxed);
    }

    /// Records that nothing is running, and forgets all panics.
    pub fn reset(&self) {
        self.state.store(RETURNED, Relaxed);
        lock(&self.panics).clear();
        *lock(&self.step) = None;
    }

    /// If the latest handler has panicked, counts it as running again until the result is dropped.
    pub fn resume_panicked(&self) -> Option<RunningHandler<'_>> {
        self.state.compare_exchange(PANICKED, RUNNING, Relaxed, Relaxed).ok()?;
        Some(RunningHandler(self))
    }

    /// The same if it has returned. Call `end` on the result.
    pub fn resume_returned(&self) -> Option<RunningHandler<'_>> {
        self.state.compare_exchange(RETURNED, RUNNING, Relaxed, Relaxed).ok()?;
        Some(RunningHandler(self))
    }

    pub fn record_panic(&self, panic: &SeenPanic) {
        let latest = self.latest_call();
        let mut panics = lock(&self.panics);
        panics.retain(|(call, _)| *call == latest);
        if panics.len() < MAX_PANICS {
            panics.push((latest, panic.clone()));
        }
    }

    /// Returns the first panics since the latest handler has begun, including those that it has caught.
    pub fn list_panics(&self) -> Vec<SeenPanic> {
        let latest = self.latest_call();
        lock(&self.panics)
            .iter()
            .filter(|(call, _)| *call == latest)
            .map(|(_, panic)| panic.clone())
            .collect()
    }

    pub fn latest_call(&self) -> HandlerCall {
        let input_and_node = self.input_and_node.load(Relaxed);
        HandlerCall {
            node: NodeId(input_and_node as u32),
            input: InputKind::ALL[(input_and_node >> 32) as usize],
            at: Time::from_nanos(self.nanos.load(Relaxed)),
            events: self.events.load(Relaxed),
        }
    }

    pub fn is_running(&self) -> bool {
        matches!(self.state.load(Relaxed), RUNNING | POLLED)
    }

    /// Returns the node and the input of a handler that is running or has panicked.
    pub fn describe_unfinished(&self) -> Option<(NodeId, &'static str)> {
        if self.state.load(Relaxed) == RETURNED {
            return None;
        }
        let call = self.latest_call();
        Some((call.node, call.input.describe()))
    }

    /// Returns whether the handler call that was running at the previous poll is still running.
    /// Marks a running call as seen, for the next poll.
    pub fn poll(&self) -> bool {
        // Each call begins as `RUNNING`, so `POLLED` is left only if no other call has begun since.
        self.state.compare_exchange(RUNNING, POLLED, Relaxed, Relaxed) == Err(POLLED)
    }
}
