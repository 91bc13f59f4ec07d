//! The kernel of a node that is a real program with sockets. Unlike a crash, a `kill` leaves the kernel running.
//!
//! Other nodes have no kernel, and users have no path to these types.

use super::{Context, Node};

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
