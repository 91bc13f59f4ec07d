//! Notices a thread that calls `process::exit`, which could otherwise end a search with the code of a pass.
//!
//! `exit` runs the destructors of the calling thread's thread-locals, with glibc and on macOS. So does the
//! usual end of a thread, and this module cannot tell the two apart.

use std::cell::RefCell;
use std::sync::Arc;

/// What a thread calls when it ends, or ends the process.
pub type ExitHandler = Arc<dyn Fn() + Send + Sync>;

struct ExitGuard(RefCell<Option<ExitHandler>>);

impl Drop for ExitGuard {
    fn drop(&mut self) {
        if let Some(handler) = self.0.take() {
            handler();
        }
    }
}

thread_local! {
    static GUARD: ExitGuard = const { ExitGuard(RefCell::new(None)) };
}

/// Returns the handler of this thread.
pub fn find_exit_handler() -> Option<ExitHandler> {
    GUARD.try_with(|guard| guard.0.borrow().clone()).ok()?
}

/// Sets or removes the handler of this thread.
pub fn set_exit_handler(handler: Option<ExitHandler>) {
    _ = GUARD.try_with(|guard| guard.0.replace(handler));
}
