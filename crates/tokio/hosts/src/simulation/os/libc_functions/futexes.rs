//! Passes the calls of futex(2) on to the scheduler of the host. Rust makes them through `syscall`.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for that system call.

use std::ffi::{c_int, c_long};
use std::ptr::{null, with_exposed_provenance, with_exposed_provenance_mut};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use libc::timespec;
use rumormill_ambient::scope::libc_functions::watch_futexes_with;

use super::call_sites::find_call_site;
use super::threads::{WAIT_DEPTH, is_scheduled, read_timeout};
use super::wake_ups::watch_futex;
use super::{read_errno, set_errno};
use crate::simulation::os::kernel::Errno;
use crate::simulation::os::outside_threads::reserve_sleepers;
use crate::simulation::os::threads::Scheduling;
use crate::simulation::os::threads::futexes::{self, Futex};
use crate::simulation::os::threads::waits::WaitEnd;

// SAFETY: the linker defines these at the beginning and the end of the program. Only their addresses are
// used.
unsafe extern "C" {
    static __ehdr_start: u8;
    static _end: u8;
}

// SAFETY: the loader calls this before `main`, and it needs nothing of std's runtime.
#[unsafe(link_section = ".init_array")]
#[used]
static BEFORE_MAIN: extern "C" fn() = begin_routing;

extern "C" fn begin_routing() {
    reserve_sleepers();
    watch_futexes_with(route_futex);
}

/// Makes a call of futex(2) on any thread, and returns its result and its `errno`. `call` makes the real one.
unsafe fn route_futex(arguments: [c_long; 6], call: &dyn Fn() -> c_long) -> c_long {
    let call_for_real = || watch_futex(arguments, call);
    if Scheduling::is_active() {
        return call_for_real();
    }

    let is_of_host = is_scheduled();
    let _scheduling = Scheduling::begin();
    let [address, operation, value, ..] = arguments;
    match operation as c_int & libc::FUTEX_CMD_MASK {
        libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => {
            // SAFETY: the word is read only while a thread waits on it.
            let read = || unsafe { read_word(address) };
            let woken_count = futexes::wake(address as usize, value as u32 as usize, &read);
            let count = call_for_real();
            if is_of_host && count >= 0 {
                futexes::hand_over(address as usize);
            }
            if count < 0 { count } else { count + woken_count as c_long }
        }
        libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET if is_of_host => {
            // SAFETY: the arguments are valid.
            unsafe { wait(arguments) }.inspect_err(|error| set_errno(*error)).map_or(-1, |()| 0)
        }
        _ => call_for_real(),
    }
}

pub(super) fn is_in_static(address: usize) -> bool {
    ((&raw const __ehdr_start).addr()..(&raw const _end).addr()).contains(&address)
}

unsafe fn read_word(address: c_long) -> u32 {
    // SAFETY: a futex is an atomic integer that outlives the waits on it.
    unsafe { AtomicU32::from_ptr(with_exposed_provenance_mut(address as usize)) }.load(Ordering::SeqCst)
}

unsafe fn wait([address, operation, value, time, ..]: [c_long; 6]) -> Errno<()> {
    let operation = operation as c_int;
    // Only the second operation has a deadline in place of a length.
    let clock = match (operation & libc::FUTEX_CMD_MASK, operation & libc::FUTEX_CLOCK_REALTIME) {
        (libc::FUTEX_WAIT, _) => None,
        (_, 0) => Some(libc::CLOCK_MONOTONIC),
        (_, _) => Some(libc::CLOCK_REALTIME),
    };
    // SAFETY: the time is valid unless it is null.
    let timeout = (time != 0).then(|| unsafe { read_timeout(with_exposed_provenance(time as usize), clock) });
    let timeout = timeout.transpose()?;

    let futex = Futex {
        address: address as usize,
        expected: value as u32,
        is_in_static: is_in_static(address as usize),
        find_site: || find_call_site(WAIT_DEPTH),
        // SAFETY: the futex outlives this wait.
        read: &|| unsafe { read_word(address) },
        // SAFETY: likewise.
        wait_for_real: &|timeout| unsafe { wait_for_real(address, operation, value, timeout) },
    };
    if (futex.read)() != futex.expected {
        return Err(libc::EAGAIN);
    }

    match futexes::wait(&futex, timeout) {
        WaitEnd::Woken => Ok(()),
        WaitEnd::TimedOut => Err(libc::ETIMEDOUT),
    }
}

/// Waits in the real kernel. A signal counts as a wake-up, because callers must expect spurious ones.
unsafe fn wait_for_real(
    address: c_long,
    operation: c_int,
    value: c_long,
    timeout: Option<Duration>,
) -> WaitEnd {
    let time = timeout.map(|timeout| timespec {
        tv_sec: timeout.as_secs().try_into().unwrap_or(libc::time_t::MAX),
        tv_nsec: timeout.subsec_nanos().into(),
    });
    let time = time.as_ref().map_or(null(), std::ptr::from_ref);
    let operation = c_long::from(libc::FUTEX_WAIT | (operation & libc::FUTEX_PRIVATE_FLAG));

    // SAFETY: the futex is valid, and the time is null or outlives the call.
    let result = unsafe { libc::syscall(libc::SYS_futex, address, operation, value, time) };
    if result < 0 && read_errno() == libc::ETIMEDOUT { WaitEnd::TimedOut } else { WaitEnd::Woken }
}
