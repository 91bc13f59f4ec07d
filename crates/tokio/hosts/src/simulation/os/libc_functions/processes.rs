//! The functions for the ids of processes, for signals and for cores. None of them reaches a real process.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{c_int, c_long, c_ulong};

use libc::{EINVAL, ESRCH, pid_t, pthread_t};

use super::memory::{scatter, to_parts};
use super::{DONE, Opaque, on_host};
use crate::simulation::os::current::{is_in_host, with_kernel};
use crate::simulation::os::identity::{CORE_COUNT, INIT_ID};
use crate::simulation::os::kernel::Errno;

/// The id that stands for the calling process.
pub(super) const ITSELF: pid_t = 0;

/// The bytes that our functions may need on the stack of a signal handler.
const SIGNAL_STACK_MARGIN: c_ulong = 64 << 10;

functions! {
    // A thread that is ending has no kernel any more, and this function cannot fail.
    fn getpid() -> pid_t,
        if is_in_host() =>
            Errno::Ok(with_kernel(|kernel| kernel.identity.process_id).unwrap_or_else(|| real::getpid()));
    fn getppid() -> pid_t,
        if is_in_host() => Errno::Ok(INIT_ID);
    // Each process leads its own group and session.
    fn getpgrp() -> pid_t,
        if is_in_host() => find_process(ITSELF);
    fn [getpgid, getsid](id: pid_t) -> pid_t,
        if is_in_host() => find_process(id);

    fn kill(id: pid_t, signal: c_int) -> c_int,
        if is_in_host() => send_signal(id, signal);
    fn killpg(group: pid_t, signal: c_int) -> c_int,
        if is_in_host() => if group < 0 { Err(EINVAL) } else { send_signal(-group, signal) };
    // The value is a union of an integer and a pointer, and is passed like the latter.
    fn sigqueue(id: pid_t, signal: c_int, value: Opaque) -> c_int,
        if is_in_host() => send_signal(id, signal);
    fn tgkill(id: pid_t, thread: pid_t, signal: c_int) -> c_int,
        if is_in_host() => send_signal(id, signal);
    fn raise(signal: c_int) -> c_int,
        if is_in_host() => send_signal(ITSELF, signal);
    fn pidfd_send_signal(fd: c_int, signal: c_int, details: Opaque, flags: u32) -> c_int,
        if is_in_host() => Errno::<c_int>::Err(libc::ENOSYS);

    // The standard library sizes its stacks for signals by this. It reports an overflow on such a stack,
    // through our `write`, and then aborts, which is a second signal.
    fn getauxval(kind: c_ulong) -> c_ulong,
        if kind == libc::AT_MINSIGSTKSZ => Errno::Ok(real::getauxval(kind) + SIGNAL_STACK_MARGIN);

    fn sysconf(name: c_int) -> c_long,
        if matches!(name, libc::_SC_NPROCESSORS_CONF | libc::_SC_NPROCESSORS_ONLN) && is_in_host() =>
            Errno::Ok(CORE_COUNT);
    fn [get_nprocs, get_nprocs_conf]() -> c_int,
        if is_in_host() => Errno::Ok(CORE_COUNT);
    fn sched_getcpu() -> c_int,
        if is_in_host() => DONE;
    fn sched_getaffinity(thread: pid_t, size: usize, set: Opaque) -> c_int,
        if is_in_host() => write_cores(size, set).and(DONE);
    fn pthread_getaffinity_np(thread: pthread_t, size: usize, set: Opaque) -> c_int,
        if is_in_host() => Errno::Ok(write_cores(size, set).err().unwrap_or(0));
    // The real functions would pin a thread of the simulator.
    fn sched_setaffinity(thread: pid_t, size: usize, set: Opaque) -> c_int,
        if is_in_host() => DONE;
    fn pthread_setaffinity_np(thread: pthread_t, size: usize, set: Opaque) -> c_int,
        if is_in_host() => DONE;
}

fn find_process(id: pid_t) -> Errno<pid_t> {
    on_host(|kernel| kernel.identity.find_process(id).ok_or(ESRCH))
}

fn send_signal(id: pid_t, signal: c_int) -> Errno<c_int> {
    on_host(|kernel| kernel.send_signal(id, signal)).and(DONE)
}

/// Fills a `cpu_set_t` of this size. Returns the number of bytes that the system call would have written.
pub(super) unsafe fn write_cores(size: usize, set: Opaque) -> Errno<usize> {
    let first_word: c_ulong = (1 << CORE_COUNT) - 1;
    if size == 0 || !size.is_multiple_of(size_of_val(&first_word)) {
        return Err(EINVAL);
    }

    let mut bytes = first_word.to_ne_bytes().to_vec();
    bytes.resize(size, 0);
    // SAFETY: the set has this size.
    unsafe { scatter(&bytes, &to_parts(set, size)) }.and(Ok(size_of_val(&first_word)))
}
