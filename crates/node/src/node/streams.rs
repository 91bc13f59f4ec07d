//! The kernel's side of the byte streams of an async node: ports, buffers and wakers around TCP.
//!
//! The node drives it in its handlers, and the simulator does while the node is paused or killed. This module
//! knows no runtime, and wakes no task itself.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::adapters::DEAD_STREAM_NOTE;
use super::{Context, Node};
use crate::base::id::NodeId;
use crate::base::time::Time;

mod holds;
mod pipe;
mod segment;
mod socket;
mod stack;

pub use holds::HeldSegment;
pub use segment::{STREAM_PREFIX, Segment, SegmentBody};
pub use socket::readiness::Readiness;
pub use socket::{Disturbance, ShortReads, SocketCall};
pub use stack::{Output, Stack};

/// The streams of a node. Clones share them.
#[derive(Clone, Debug)]
pub struct SharedStack(Arc<Mutex<Stack>>);

impl SharedStack {
    pub fn new(stack: Stack) -> SharedStack {
        SharedStack(Arc::new(Mutex::new(stack)))
    }

    /// Locks the stack even after a panic, because the destructors of tasks then still need it.
    #[inline]
    pub fn lock(&self) -> MutexGuard<'_, Stack> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Tells reports if no task will read the data of a segment, which the stack is about to receive.
    pub fn note_dead_stream<N: Node>(&self, from: NodeId, segment: &Segment, ctx: &mut Context<'_, N>) {
        if ctx.outbox.notes.0.is_some() && self.lock().discards(from, segment) {
            ctx.note(DEAD_STREAM_NOTE);
        }
    }
}

/// What the simulator needs to act for a node whose messages have the type `M`, and whose timers have `T`.
#[derive(Clone, Debug)]
pub struct StreamKernel<M, T> {
    pub stack: SharedStack,
    /// The timer whose handler drives the stack, and wakes the tasks.
    pub timer: T,
    pub as_segment: fn(&mut M) -> Option<&mut Segment>,
    pub to_message: fn(Segment) -> M,
}

pub type KernelOf<N> = StreamKernel<<N as Node>::Message, <N as Node>::Timer>;

/// A function that returns the kernel of a node, unless its role has no streams.
/// It is opaque, so that `Node` leads users to no other type of this module.
pub struct KernelFinder<N: Node> {
    find: fn(&N) -> Option<KernelOf<N>>,
    on_release: ReleaseObserver<N>,
}

/// A function that gets a node, and the sender, the receiver and the time of a segment that had to wait for
/// the node's disk. The simulator sends such a segment outside any handler.
type ReleaseObserver<N> = fn(&N, NodeId, NodeId, &Segment, Time);

pub const fn to_kernel_finder<N: Node>(find: fn(&N) -> Option<KernelOf<N>>) -> KernelFinder<N> {
    KernelFinder { find, on_release: |_, _, _, _, _| {} }
}

pub const fn with_release_observer<N: Node>(
    finder: KernelFinder<N>,
    on_release: ReleaseObserver<N>,
) -> KernelFinder<N> {
    KernelFinder { on_release, ..finder }
}

pub fn note_release<N: Node>(node: &N, from: NodeId, to: NodeId, segment: &Segment, now: Time) {
    if let Some(finder) = N::FIND_STREAM_KERNEL {
        (finder.on_release)(node, from, to, segment, now);
    }
}

pub fn find_kernel<N: Node>(node: &N) -> Option<KernelOf<N>> {
    (N::FIND_STREAM_KERNEL?.find)(node)
}

impl<M, T> StreamKernel<M, T> {
    pub(crate) fn map_timer<U>(self, convert: fn(T) -> U) -> StreamKernel<M, U> {
        let StreamKernel { stack, timer, as_segment, to_message } = self;
        StreamKernel { stack, timer: convert(timer), as_segment, to_message }
    }
}
