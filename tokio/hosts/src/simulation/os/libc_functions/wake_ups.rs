//! Watches the real calls with which hosts and other threads wait for each other: those on futexes, and
//! writes to a real eventfd. It changes none of them.

use std::ffi::{c_int, c_long};
use std::sync::atomic::{AtomicU32, Ordering};

use super::call_sites::read_return_addresses;
use super::{read_errno, set_errno};
use crate::simulation::os::current::with_kernel;
use crate::simulation::os::outside_threads::{Watch, note_for_host};
use crate::simulation::os::threads::futexes::CONTENDED_MUTEX;
use crate::simulation::session::sharing::handoffs::{StackKey, WakeUp};

/// Makes a call of futex(2) with `call`, and returns its result and its `errno`.
///
/// # Safety
/// The arguments must be valid for the call.
pub(super) unsafe fn watch_futex(
    [address, operation, value, ..]: [c_long; 6],
    call: &dyn Fn() -> c_long,
) -> c_long {
    let Some(watch) = Watch::begin() else { return call() };
    let futex = address as usize;
    let expected = value as u32;

    match operation as c_int & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => {
            watch.note_wake(futex);
            call()
        }
        // Waits for a mutex are frequent, and their stacks would only show a lock.
        libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET if expected != CONTENDED_MUTEX => {
            watch.begin_wait(futex);
            let result = call();
            let errno = read_errno();

            // A wake-up that leaves the value as it was is a late one, for an earlier wait at this address.
            watch.end_wait(|| {
                // SAFETY: a futex is an atomic integer that outlives the waits on it.
                let word = unsafe { AtomicU32::from_ptr(std::ptr::with_exposed_provenance_mut(futex)) };
                (word.load(Ordering::Relaxed) != expected).then(identify_stack)
            });
            set_errno(errno);
            result
        }
        _ => call(),
    }
}

/// Returns whether a host is calling, with an eventfd that was opened outside it.
pub(super) fn is_real_eventfd(fd: c_int) -> bool {
    let target = with_kernel(|kernel| kernel.files.find_path(fd));
    matches!(target, Some(Ok(path)) if path.as_os_str() == "anon_inode:[eventfd]")
}

/// Notes that the present host wakes an event loop outside it, such as a runtime in a static.
pub(super) fn note_woken_event_loop() {
    note_for_host(WakeUp::EventLoop, identify_stack());
}

fn identify_stack() -> StackKey {
    let mut key = StackKey::default();
    read_return_addresses(&mut key);
    key
}
