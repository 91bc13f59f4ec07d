//! Stops the current thread in a debugger, if one is attached. It does not know why the thread stops.

use std::sync::atomic::{AtomicBool, Ordering};

static HAS_STOPPED: AtomicBool = AtomicBool::new(false);

/// Stops the calling thread in the debugger, and returns when the user continues. Without a debugger, it
/// returns at once. [`has_stopped_in_debugger`] then tells which has happened.
///
/// It raises SIGTRAP, which a debugger keeps from the program. So our handler runs only if there is none.
#[cfg(unix)]
pub fn stop_in_debugger() {
    use std::sync::Arc;

    use signal_hook::consts::SIGTRAP;
    use signal_hook::low_level::{raise, unregister};

    let was_handled = Arc::new(AtomicBool::new(false));
    // Without a handler, the signal would end the process.
    let Ok(handler) = signal_hook::flag::register(SIGTRAP, Arc::clone(&was_handled)) else { return };
    if raise(SIGTRAP).is_ok() && !was_handled.load(Ordering::SeqCst) {
        HAS_STOPPED.store(true, Ordering::Relaxed);
    }
    unregister(handler);
}

/// Does nothing, because only Unix has a signal for this.
#[cfg(not(unix))]
pub fn stop_in_debugger() {}

/// Returns whether a debugger has taken a stop of this process.
pub fn has_stopped_in_debugger() -> bool {
    HAS_STOPPED.load(Ordering::Relaxed)
}
