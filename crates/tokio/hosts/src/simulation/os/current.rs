//! The host for which the calling thread works, if any.
//!
//! While a call is inside its kernel, the thread works for no host. So what the kernel itself calls, such as
//! the allocator, reaches the real C library.

use std::cell::Cell;
use std::sync::{Arc, Mutex};

use rumormill_harness::thread_pool::lock;
use rumormill_steps::error::Details;
use rumormill_steps::hooks::{HOST_HOOKS, HostHooks};

use super::kernel::Kernel;
use super::threads::activity::Activity;
use crate::simulation::session::limit::Limit;

pub(crate) type SharedKernel = Arc<Mutex<Kernel>>;

thread_local! {
    /// This has no destructor, so any thread can read it at any time, even in a signal handler.
    static IS_IN_HOST: Cell<bool> = const { Cell::new(false) };
    static HAS_WORKED_FOR_HOST: Cell<bool> = const { Cell::new(false) };
    static KERNEL: Cell<Option<SharedKernel>> = const { Cell::new(None) };
}

/// A guard during which the thread works for a host.
pub(crate) struct HostScope(());

impl HostScope {
    pub(crate) fn enter(kernel: &SharedKernel) -> HostScope {
        Activity::note_switch();
        adopt_thread(kernel);
        HostScope(())
    }
}

impl Drop for HostScope {
    fn drop(&mut self) {
        IS_IN_HOST.set(false);
        KERNEL.set(None);
        Activity::note_switch();
    }
}

/// A guard during which the calls of the thread reach the real C library, so that they change no host.
pub(crate) struct OutsideHost {
    was_in_host: bool,
}

impl OutsideHost {
    pub(crate) fn begin() -> OutsideHost {
        OutsideHost { was_in_host: IS_IN_HOST.replace(false) }
    }
}

impl Drop for OutsideHost {
    fn drop(&mut self) {
        IS_IN_HOST.set(self.was_in_host);
    }
}

/// Lets the calling thread work for a host from now on.
pub(crate) fn adopt_thread(kernel: &SharedKernel) {
    KERNEL.set(Some(Arc::clone(kernel)));
    HAS_WORKED_FOR_HOST.set(true);
    IS_IN_HOST.set(true);
}

/// Returns the kernel of the present host, for a thread that it starts.
pub(super) fn find_kernel() -> Option<SharedKernel> {
    let kernel = KERNEL.try_with(Cell::take).ok()??;
    KERNEL.set(Some(Arc::clone(&kernel)));
    Some(kernel)
}

pub(crate) fn is_in_host() -> bool {
    IS_IN_HOST.get()
}

/// Returns whether the calling thread is one of the simulator, even if it works for no host now.
pub(super) fn has_worked_for_host() -> bool {
    HAS_WORKED_FOR_HOST.get()
}

/// Calls the kernel of the present host. Returns `None` if there is none, or if the thread is ending.
pub(crate) fn with_kernel<T>(call: impl FnOnce(&mut Kernel) -> T) -> Option<T> {
    if !IS_IN_HOST.replace(false) {
        return None;
    }

    let result = KERNEL.try_with(Cell::take).ok().flatten().map(|kernel| {
        let result = call(&mut lock(&kernel));
        KERNEL.set(Some(kernel));
        result
    });
    IS_IN_HOST.set(true);
    result
}

/// Lets errors and channels reach the present host.
pub(crate) fn install_hooks() {
    HOST_HOOKS.get_or_init(|| HostHooks {
        push_record: |record| with_kernel(|kernel| kernel.push_record(record)).is_some(),
        note_error,
        run_outside: |work| {
            let _outside = OutsideHost::begin();
            work()
        },
    });
}

/// Shows the session an error that the code of the present host has returned.
fn note_error(text: &str, details: &Details) {
    with_kernel(|kernel| {
        kernel.session.note_host_text(text);
        if let Details::Cause(cause) = details {
            kernel.session.note_host_text(cause);
        }
    });
}

/// Ends the test of the present host, whose tasks have been ready for too many polls.
pub(crate) fn report_busy_task(count: u64, task: String) {
    with_kernel(|kernel| kernel.stop_at(Limit::Polls { count, task }));
}
