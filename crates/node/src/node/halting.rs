//! The way in which a node stops on purpose. This module does not know whether it has a reason to.

use std::cell::RefCell;
use std::fmt::Display;

thread_local! {
    /// The message of the latest halt on this thread.
    static MESSAGE: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Stops the process of the running node, because it cannot go on safely.
///
/// In a test that is right after a fault of the node's disk. It is also right for a node of the old version
/// of an upgrade, after an input, once at least half of the nodes are upgraded. An operator then removes the
/// cause: the node starts again with its damaged bytes restored, or as the new version. Any other halt fails
/// the test.
///
/// # Panics
/// Always. That is how the node stops, so the effects of its handler are dropped.
#[track_caller]
pub fn halt(reason: impl Display) -> ! {
    let message = format!("the node halts: {reason}");
    MESSAGE.set(Some(message.clone()));
    panic!("{message}")
}

/// Returns whether a panic of this thread with this message comes from [`halt`].
pub fn is_halt(message: &str) -> bool {
    MESSAGE.with_borrow(|latest| latest.as_deref() == Some(message))
}
