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

/// What the simulator needs to act for a node whose timers have the type `T`.
#[derive(Clone, Debug)]
pub struct StreamKernel<T> {
    pub stack: SharedStack,
    /// The timer whose handler drives the stack, and wakes the tasks.
    pub timer: T,
}

pub type KernelOf<N> = StreamKernel<<N as Node>::Timer>;

/// A function that returns the kernel of a node, unless its role has no streams.
/// It is opaque, so that `Node` leads users to no other type of this module.
pub struct KernelFinder<N: Node> {
    find: fn(&N) -> Option<KernelOf<N>>,
    as_segment: AsSegment<N>,
    to_message: fn(Segment) -> N::Message,
    on_release: ReleaseObserver<N>,
}

type AsSegment<N> = fn(&mut <N as Node>::Message) -> Option<&mut Segment>;

/// A function that gets a node, and the sender, the receiver and the time of a segment that had to wait for
/// the node's disk. The simulator sends such a segment outside any handler.
type ReleaseObserver<N> = fn(&N, NodeId, NodeId, &Segment, Time);

pub const fn to_kernel_finder<N: Node>(
    find: fn(&N) -> Option<KernelOf<N>>,
    as_segment: AsSegment<N>,
    to_message: fn(Segment) -> N::Message,
) -> KernelFinder<N> {
    KernelFinder { find, as_segment, to_message, on_release: |_, _, _, _, _| {} }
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

pub fn as_segment<N: Node>(message: &mut N::Message) -> Option<&mut Segment> {
    (N::FIND_STREAM_KERNEL?.as_segment)(message)
}

/// # Panics
/// If the node has no streams.
pub fn to_message<N: Node>(segment: Segment) -> N::Message {
    (N::FIND_STREAM_KERNEL.expect("only a node with streams sends segments").to_message)(segment)
}

impl<T> StreamKernel<T> {
    pub fn map_timer<U>(self, convert: fn(T) -> U) -> StreamKernel<U> {
        StreamKernel { stack: self.stack, timer: convert(self.timer) }
    }
}
