//! Watches the real calls with which hosts and other threads wait for each other: those on futexes, and
//! writes to a real eventfd. It changes none of them.

use std::ffi::{c_int, c_long};

use super::futexes::is_in_static;
use super::{read_errno, set_errno};
use crate::simulation::os::current::with_kernel;
use crate::simulation::os::outside_threads::Watch;
use crate::simulation::os::threads::futexes::{CONTENDED_MUTEX, PARKED_THREAD};

/// Makes a call of futex(2) with `call`, and returns its result and its `errno`.
pub(super) fn watch_futex([address, operation, value, ..]: [c_long; 6], call: &dyn Fn() -> c_long) -> c_long {
    let Some(watch) = Watch::begin() else { return call() };
    let futex = address as usize;
    let expected = value as u32;

    match operation as c_int & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => {
            watch.note_wake(futex);
            call()
        }
        // Waits for a mutex are frequent, and hand over no work.
        libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET if expected != CONTENDED_MUTEX => {
            watch.begin_wait(futex, expected == PARKED_THREAD && !is_in_static(futex));
            let result = call();
            let errno = read_errno();
            watch.end_wait();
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
