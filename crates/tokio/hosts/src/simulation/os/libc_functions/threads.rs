//! The functions that start, join and suspend threads. They pass each call on to the scheduler of the host.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{c_int, c_uint};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use libc::{EFAULT, EINVAL, clockid_t, pthread_key_t, pthread_t, timespec};

use super::call_sites::find_call_site;
use super::fair_locks::rule_out_fair_unlocking;
use super::{DONE, Opaque};
use crate::simulation::os::current::{OutsideHost, is_in_host, with_kernel};
use crate::simulation::os::kernel::Errno;
use crate::simulation::os::outside_threads::note_real_sleep;
use crate::simulation::os::threads::lifecycle::{self, NewThread};
use crate::simulation::os::threads::{Scheduling, waits};
use crate::simulation::session::limit::Limit;

/// The numbers of frames that tell two sites apart: of the start of a thread, and of a wait.
const START_DEPTH: usize = 64;
pub(super) const WAIT_DEPTH: usize = 32;

/// The function of a thread. `pthread_exit` unwinds it.
type Function = unsafe extern "C-unwind" fn(Opaque) -> Opaque;

// The functions of pthreads, and `clock_nanosleep`, return their error, and do not set `errno`.
functions! {
    fn pthread_create(handle: *mut pthread_t, attributes: Opaque, function: Function, argument: Opaque) -> c_int,
        if is_in_host() => Errno::Ok(create(handle, attributes, function, argument));
    fn pthread_join(handle: pthread_t, result: Opaque) -> c_int,
        if is_scheduled() => Errno::Ok(join(handle, result));
    fn sched_yield() -> c_int,
        if is_scheduled() => {
            waits::yield_turn();
            DONE
        };

    fn abort() -> !,
        if !rumormill_tokio::host_runtime::is_crashing() && lifecycle::has_lost_process() => lifecycle::stay_behind();

    // No signal interrupts a sleep, so none has a rest.
    fn nanosleep(time: *const timespec, rest: *mut timespec) -> c_int,
        if is_sleep_scheduled() => read_time(time).and_then(waits::sleep).and(DONE);
    fn clock_nanosleep(clock: clockid_t, flags: c_int, time: *const timespec, rest: *mut timespec) -> c_int,
        if is_sleep_scheduled() => {
            let clock = (flags & libc::TIMER_ABSTIME != 0).then_some(clock);
            Errno::Ok(read_timeout(time, clock).and_then(waits::sleep).err().unwrap_or(0))
        };
    // The C library does not call our `nanosleep` for these two.
    fn usleep(micros: c_uint) -> c_int,
        if is_scheduled() => waits::sleep(Duration::from_micros(micros.into())).and(DONE);
    fn sleep(seconds: c_uint) -> c_uint,
        if is_scheduled() => waits::sleep(Duration::from_secs(seconds.into())).and(DONE).or(Errno::Ok(0));
}

/// Returns whether the waits of the calling thread belong to the scheduler of a host.
pub(super) fn is_scheduled() -> bool {
    is_in_host() && !Scheduling::is_active()
}

/// Does the same for a sleep, and notes that of a thread outside the hosts.
fn is_sleep_scheduled() -> bool {
    note_real_sleep();
    is_scheduled()
}

unsafe fn read_time(time: *const timespec) -> Errno<Duration> {
    // SAFETY: the pointer is null or valid.
    let time = unsafe { time.as_ref() }.ok_or(EFAULT)?;
    let nanos = u32::try_from(time.tv_nsec).ok().filter(|nanos| *nanos < 1_000_000_000).ok_or(EINVAL)?;
    Ok(Duration::new(time.tv_sec.try_into().or(Err(EINVAL))?, nanos))
}

/// Returns the length of a timeout. With a clock, `time` is a deadline on that clock.
pub(super) unsafe fn read_timeout(time: *const timespec, clock: Option<clockid_t>) -> Errno<Duration> {
    let mut now = timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is null or valid, and the variable is a place for the result.
    unsafe {
        if let Some(clock) = clock {
            super::to_errno(libc::clock_gettime(clock, &raw mut now))?;
        }
        Ok(read_time(time)?.saturating_sub(read_time(&raw const now)?))
    }
}

/// What a new thread gets as its argument.
struct Start {
    thread: NewThread,
    function: Function,
    argument: Opaque,
}

/// The key whose destructor returns the last turn of a thread. The C library calls those of keys after the
/// destructors of Rust's thread-locals, which may still need turns. `None` if it has no key left.
static END_KEY: LazyLock<Option<pthread_key_t>> = LazyLock::new(|| {
    extern "C" fn end(_: Opaque) {
        lifecycle::end_thread();
    }

    let mut key = 0;
    // SAFETY: the variable is a place for the result, and the destructor ignores its argument.
    (unsafe { libc::pthread_key_create(&raw mut key, Some(end)) } == 0).then_some(key)
});

unsafe fn create(handle: *mut pthread_t, attributes: Opaque, function: Function, argument: Opaque) -> c_int {
    let _scheduling = Scheduling::begin();
    let Some(thread) = NewThread::prepare(|| find_call_site(START_DEPTH)) else { return libc::EAGAIN };
    let shared = Arc::clone(&thread.thread);
    let outside = OutsideHost::begin();
    rule_out_fair_unlocking();

    let start = Box::into_raw(Box::new(Start { thread, function, argument }));
    let error = match *END_KEY {
        // SAFETY: the arguments are the caller's, apart from a function that takes the box.
        Some(_) => unsafe { real::pthread_create(handle, attributes, run_thread, start.cast()) },
        None => libc::EAGAIN,
    };
    drop(outside);

    if error == 0 {
        // SAFETY: the C library has written the handle.
        lifecycle::add_thread(shared, unsafe { handle.read() });
    } else {
        // SAFETY: no thread has got the box.
        drop(unsafe { Box::from_raw(start) });
        with_kernel(|kernel| kernel.stop_at(Limit::Threads));
    }
    error
}

/// Runs a thread. It owns nothing while the function runs, so that `pthread_exit` may unwind it.
unsafe extern "C-unwind" fn run_thread(start: Opaque) -> Opaque {
    // SAFETY: the argument is the box of `create`, and the function is called as that was asked to call it.
    unsafe {
        let (function, argument) = begin_thread(*Box::from_raw(start.cast::<Start>()));
        let result = function(argument);
        lifecycle::end_function();
        result
    }
}

/// Prepares the calling thread, and waits for its first turn.
fn begin_thread(Start { thread, function, argument }: Start) -> (Function, Opaque) {
    let _scheduling = Scheduling::begin();
    // SAFETY: the key exists, and any value other than null makes the C library call its destructor.
    // `gettid` has no argument.
    let id = unsafe {
        libc::pthread_setspecific(END_KEY.expect("a thread starts only with a key"), std::ptr::dangling());
        libc::syscall(libc::SYS_gettid) as i32
    };
    thread.adopt(id);

    lifecycle::begin_function();

    // This takes locks of parking_lot, so other runs must see it as a part of a handler.
    let _outside = OutsideHost::begin();
    rule_out_fair_unlocking();
    (function, argument)
}

unsafe fn join(handle: pthread_t, result: Opaque) -> c_int {
    // SAFETY: the caller owns the handle. It never uses it again, even after an error, if it is std.
    unsafe {
        match waits::join(handle) {
            Ok(()) => real::pthread_join(handle, result),
            Err(error) => {
                libc::pthread_detach(handle);
                error
            }
        }
    }
}
