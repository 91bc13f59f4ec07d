//! Notices whether nodes read their wall clocks, so that a search spends time on wrong ones only if they do.
//!
//! The flag belongs to the thread, because the tasks of async nodes have no context. No run depends on it.

use std::cell::Cell;

use super::{Context, Node};
use crate::base::time::Time;

thread_local! {
    static HAS_READ: Cell<bool> = const { Cell::new(false) };
}

/// Records that the code of a node has read its wall clock.
#[inline(always)]
pub fn note_wall_clock_read() {
    HAS_READ.set(true);
}

/// Returns whether a node on this thread has read its wall clock since the last call.
pub fn take_wall_clock_read() -> bool {
    HAS_READ.take()
}

/// Returns [`Context::now`] without recording a read, for an adapter that only passes the time on.
pub fn peek_wall_clock<N: Node>(ctx: &Context<'_, N>) -> Time {
    ctx.env.now
}
