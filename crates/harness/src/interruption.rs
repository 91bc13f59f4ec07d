//! Lets long searches say what they have tried before Ctrl-C ends their process. This module prints nothing.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, Mutex};

use crate::thread_pool::lock;

/// The exit code of a shell's command that SIGINT has ended.
const INTERRUPTED_CODE: i32 = 130;

/// What the handler of the signal shares with the watches.
struct Signal {
    has_come: Arc<AtomicBool>,
    /// Whether no watch lives, so that the signal ends the process as usual.
    is_unwatched: Arc<AtomicBool>,
    watch_count: Mutex<usize>,
}

static SIGNAL: LazyLock<Signal> = LazyLock::new(|| {
    let signal = Signal {
        has_come: Arc::default(),
        is_unwatched: Arc::new(AtomicBool::new(true)),
        watch_count: Mutex::new(0),
    };
    #[cfg(unix)]
    {
        use signal_hook::{consts::SIGINT, flag};
        // Without these handlers, the signal only ends the process sooner.
        if flag::register_conditional_default(SIGINT, Arc::clone(&signal.is_unwatched)).is_ok() {
            _ = flag::register(SIGINT, Arc::clone(&signal.has_come));
        }
    }
    signal
});

/// A guard that postpones Ctrl-C. After that signal, the process ends when the last guard is dropped.
#[must_use = "the signal is postponed only as long as this value lives"]
pub struct InterruptionWatch(&'static Signal);

impl InterruptionWatch {
    pub fn begin() -> InterruptionWatch {
        let mut count = lock(&SIGNAL.watch_count);
        *count += 1;
        SIGNAL.is_unwatched.store(false, Ordering::SeqCst);
        InterruptionWatch(&SIGNAL)
    }

    pub fn is_interrupted(&self) -> bool {
        self.0.has_come.load(Ordering::SeqCst)
    }
}

impl Drop for InterruptionWatch {
    fn drop(&mut self) {
        let mut count = lock(&self.0.watch_count);
        *count -= 1;
        self.0.is_unwatched.store(*count == 0, Ordering::SeqCst);
        if *count == 0 && self.is_interrupted() {
            std::process::exit(INTERRUPTED_CODE);
        }
    }
}
