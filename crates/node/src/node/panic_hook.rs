//! The one panic hook of the simulator and its adapters, which stays in front of the program's own hook.
//!
//! `set_hook` drops the hook that it replaces. So ours learns of that in its destructor, and wraps the new
//! one at once. A hook that has taken ours with `take_hook` and keeps it must call it.

use std::panic::{PanicHookInfo, set_hook, take_hook};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Once, OnceLock};

/// A function that sees a panic, and returns whether the later filters and the program's hook must not.
type Filter = fn(&PanicHookInfo<'_>) -> bool;

static FILTERS: [OnceLock<Filter>; 2] = [const { OnceLock::new() }; 2];
static IS_INSTALLED: AtomicBool = AtomicBool::new(false);

/// The users of the hook, in the order in which they see a panic.
#[derive(Clone, Copy, Debug)]
pub enum PanicFilter {
    /// The runtime of an async node or a host.
    Adapter,
    /// The code that catches the panics of handlers.
    Simulator,
}

impl PanicFilter {
    /// Shows all further panics of the process to `filter`. A repeated call is cheap, and keeps the first
    /// function.
    pub fn install(self, filter: Filter) {
        FILTERS[self as usize].get_or_init(|| filter);
        if !std::thread::panicking() {
            // The first runs of parallel tests must all wait for the hook.
            static FIRST: Once = Once::new();
            FIRST.call_once(wrap_hook);
            wrap_hook();
        }
    }
}

/// Our hook, with that of the program.
struct Hook(Box<dyn Fn(&PanicHookInfo<'_>) + Send + Sync>);

impl Hook {
    fn call(&self, info: &PanicHookInfo<'_>) {
        if !FILTERS.iter().filter_map(OnceLock::get).any(|filter| filter(info)) {
            self.0(info);
        }
    }
}

impl Drop for Hook {
    fn drop(&mut self) {
        IS_INSTALLED.store(false, Ordering::Release);
        // A thread that is panicking cannot change the hook, so the next run does.
        if !std::thread::panicking() {
            wrap_hook();
        }
    }
}

/// Puts our hook in front of the present one, unless it exists.
fn wrap_hook() {
    if !IS_INSTALLED.swap(true, Ordering::AcqRel) {
        let hook = Hook(take_hook());
        set_hook(Box::new(move |info| hook.call(info)));
    }
}
