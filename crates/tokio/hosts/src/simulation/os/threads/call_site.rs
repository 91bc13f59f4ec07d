//! The stack of a call. Its names only explain a report, and are looked up only then, which is slow.

use std::backtrace::Backtrace;
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;

use rumormill_harness::callers::list_callers_in;
use rumormill_harness::stack_text::format_stack;

use crate::simulation::os::current::OutsideHost;

pub(crate) struct CallSite {
    stack: Backtrace,
    callers: OnceLock<Vec<String>>,
    /// Whether the scheduler of a process has ever ended a wait here.
    pub(super) has_private_waits: AtomicBool,
}

impl CallSite {
    pub(crate) fn capture() -> CallSite {
        CallSite {
            stack: Backtrace::force_capture(),
            callers: OnceLock::new(),
            has_private_waits: false.into(),
        }
    }

    pub(super) fn callers(&self) -> &[String] {
        let _outside = OutsideHost::begin();
        self.callers.get_or_init(|| list_callers_in(&format_stack(&self.stack)))
    }
}
