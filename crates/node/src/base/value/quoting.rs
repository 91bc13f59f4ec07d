//! A mode in which serde writes and reads each [`Value`](super::Value) as a string with its JSON text.
//! Only then can a value be the key of a map, because JSON has no other keys than strings.

use std::cell::Cell;

thread_local! {
    static IS_QUOTING: Cell<bool> = const { Cell::new(false) };
}

/// A guard that restores the earlier mode, also after a panic.
struct QuotingScope(bool);

impl Drop for QuotingScope {
    fn drop(&mut self) {
        IS_QUOTING.set(self.0);
    }
}

/// Calls `work` in that mode.
pub(crate) fn with_quoted_values<T>(work: impl FnOnce() -> T) -> T {
    let _scope = QuotingScope(IS_QUOTING.replace(true));
    work()
}

#[inline]
pub(super) fn is_quoting() -> bool {
    IS_QUOTING.get()
}
