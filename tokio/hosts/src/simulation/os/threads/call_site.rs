//! The stack of a call, and what the names on it tell. They are looked up only when needed, which is slow.

use std::backtrace::Backtrace;
use std::sync::OnceLock;

use rumormill_engine::internal::hosts::{format_stack, list_callers_in};

use crate::simulation::os::current::OutsideHost;

/// Parts of the names of the functions that initialise a static once. futures-timer has one of its own.
/// With only line tables, the module `imp` of once_cell appears as `imp_std` or `imp_pl`.
const STATIC_INITIALISERS: [&str; 5] =
    ["::once::", "::once_lock::", "::lazy_lock::", "once_cell::imp", "futures_timer::"];

/// The same for the functions in which a thread spins or waits while a lock is taken, or a cell is
/// initialised.
const LOCK_WAITS: [&str; 7] = [
    "_contended",
    "::once::",
    "once_cell::imp",
    "parking_lot::raw_",
    "parking_lot_core::spinwait",
    "parking_lot_core::word_lock",
    "dashmap::lock::",
];

pub(crate) struct CallSite {
    stack: Backtrace,
    names: OnceLock<Names>,
}

struct Names {
    callers: Vec<String>,
    initialises_static: bool,
    waits_for_lock: bool,
}

impl CallSite {
    pub(crate) fn capture() -> CallSite {
        CallSite { stack: Backtrace::force_capture(), names: OnceLock::new() }
    }

    pub(super) fn callers(&self) -> &[String] {
        &self.find_names().callers
    }

    pub(super) fn initialises_static(&self) -> bool {
        self.find_names().initialises_static
    }

    pub(super) fn waits_for_lock(&self) -> bool {
        self.find_names().waits_for_lock
    }

    fn find_names(&self) -> &Names {
        let _outside = OutsideHost::begin();
        self.names.get_or_init(|| {
            let stack = format_stack(&self.stack);
            let has_any = |names: &[&str]| names.iter().any(|name| stack.contains(name));
            Names {
                callers: list_callers_in(&stack),
                initialises_static: has_any(&STATIC_INITIALISERS),
                waits_for_lock: has_any(&LOCK_WAITS),
            }
        })
    }
}
