//! The kernel of a node that is a real program with sockets.
//! Unlike a crash, a `kill` leaves the kernel running.
//!
//! Other nodes have no kernel, and users have no path to these types.

use super::{Context, Node};
use crate::base::time::Span;

/// A thread of a program that begins to wait before a system call.
#[derive(Clone, Copy, Debug)]
pub struct ThreadStall {
    /// The id of the thread, as the program sees it.
    pub thread: u32,
    /// The name of the system call.
    pub call: &'static str,
    /// How long the thread waits.
    pub lasts: Span,
    /// Whether the call writes data or changes a file.
    pub is_before_write: bool,
}

/// Handles an event in place of a node. Returns whether the kernel has consumed it.
pub type Kernel<N> = fn(KernelEvent<'_, N>, &mut Context<'_, N>) -> bool;

/// What a kernel gets to know.
#[derive(Debug)]
pub enum KernelEvent<'a, N: Node> {
    /// The node is about to be killed. It is `None` if it has not started yet.
    Kill(Option<&'a mut N>),
    /// The host goes down, and the kernel with it.
    Crash,
    /// The node has just been killed, or a timer fires that the kernel has set.
    Wake,
    /// A message arrives while the node is down.
    Message(&'a N::Message),
}
