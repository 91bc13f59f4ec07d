//! The functions that take any descriptor. Each passes its call on to files, sockets or the host's output.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{c_int, c_long, c_ulong, c_void};
use std::ptr::{null, null_mut};

use libc::iovec;

use super::files::{control_file, read_file, write_file};
use super::memory::{as_parts, as_slice, to_parts};
use super::refused::{is_network, is_real_file};
use super::sockets::{control_device, receive_parts, send_parts};
use super::wake_ups::is_real_eventfd;
use super::{DONE, is_ours, on_files, on_host, to_errno};
use crate::simulation::os::current::with_kernel;
use crate::simulation::os::file_system::is_file;
use crate::simulation::os::kernel::{Descriptor, Errno, is_of_runtime};
use crate::simulation::os::output::is_output;
use crate::simulation::os::outside_threads::note_handoff;
use crate::simulation::os::threads::activity::Activity;

functions! {
    fn dup(fd: c_int) -> c_int,
        if is_ours(fd) || is_file(fd) => control(fd, libc::F_DUPFD, 0);
    fn close(fd: c_int) -> c_int,
        if is_ours(fd) || is_file(fd) => {
            with_kernel(|kernel| if is_file(fd) { kernel.files.close(fd) } else { kernel.close(fd) });
            DONE
        };
    fn [fcntl, fcntl64](fd: c_int, command: c_int; argument: c_long) -> c_int,
        if is_ours(fd) || is_file(fd) || copies_for_runtime(command) => control(fd, command, argument);
    fn ioctl(fd: c_int, command: c_ulong; argument: *mut c_void) -> c_int,
        if is_ours(fd) || is_file(fd) => match command {
            libc::FIOCLEX | libc::FIONCLEX => DONE,
            _ if is_file(fd) => Err(libc::ENOTTY),
            _ => control_device(fd, command, argument),
        };

    fn write(fd: c_int, buffer: *const c_void, length: usize) -> isize,
        if takes_writes(fd) => write_parts(fd, &to_parts(buffer, length));
    fn writev(fd: c_int, parts: *const iovec, count: c_int) -> isize,
        if takes_writes(fd) => as_parts(parts, count as usize).and_then(|parts| write_parts(fd, parts));

    fn read(fd: c_int, buffer: *mut c_void, length: usize) -> isize,
        if is_file(fd) || is_network(fd) => read_parts(fd, &to_parts(buffer, length));
    fn __read_chk(fd: c_int, buffer: *mut c_void, length: usize, room: usize) -> isize,
        if length <= room && (is_file(fd) || is_network(fd)) => read_parts(fd, &to_parts(buffer, length));
    fn readv(fd: c_int, parts: *const iovec, count: c_int) -> isize,
        if is_file(fd) || is_network(fd) =>
            as_parts(parts, count as usize).and_then(|parts| read_parts(fd, parts));
}

/// Returns whether a new runtime copies the socket on which tokio hears of signals. No host gets a signal,
/// and with a real copy for each, parallel tests would run out of descriptors.
fn copies_for_runtime(command: c_int) -> bool {
    command == libc::F_DUPFD_CLOEXEC && with_kernel(|kernel| kernel.is_booting()) == Some(true)
}

unsafe fn control(fd: c_int, command: c_int, argument: c_long) -> Errno<c_int> {
    match command {
        _ if !is_ours(fd) && !is_file(fd) => on_host(|kernel| kernel.open_for_runtime(Descriptor::Wakeup)),
        // std aborts unless this succeeds for each descriptor that it closes, wherever that happens.
        libc::F_GETFD => Ok(libc::FD_CLOEXEC),
        libc::F_SETFD => DONE,
        libc::F_DUPFD | libc::F_DUPFD_CLOEXEC if is_file(fd) => on_files(|files| files.duplicate(fd)),
        // SAFETY: the argument suits the command.
        _ if is_file(fd) => unsafe { control_file(fd, command, argument) },
        _ => on_host(|kernel| kernel.control(fd, command, argument as c_int)),
    }
}

fn takes_writes(fd: c_int) -> bool {
    is_file(fd) || is_network(fd) || is_real_file(fd) || is_output(fd) || is_real_eventfd(fd)
}

unsafe fn write_parts(fd: c_int, parts: &[iovec]) -> Errno<usize> {
    if is_of_runtime(fd) {
        with_kernel(|kernel| kernel.wake(fd));
        return Ok(size_of::<u64>());
    }

    // SAFETY: the parts are valid, and the other pointers are null.
    unsafe {
        if is_network(fd) {
            send_parts(fd, parts, 0, null(), 0)
        } else if is_output(fd) {
            print_parts(fd, parts)
        } else if !is_file(fd) && is_real_eventfd(fd) {
            note_handoff();
            to_errno(real::writev(fd, parts.as_ptr(), parts.len() as c_int)).map(isize::cast_unsigned)
        } else {
            write_file(fd, parts, None)
        }
    }
}

/// Takes all bytes for stdout or stderr, whether or not the run is observed.
unsafe fn print_parts(fd: c_int, parts: &[iovec]) -> Errno<usize> {
    let mut length = 0;
    for part in parts {
        // SAFETY: each part is valid.
        let bytes = unsafe { as_slice(part.iov_base.cast(), part.iov_len) }?;
        with_kernel(|kernel| kernel.output.as_mut().map(|output| output.write(bytes)));
        if fd == libc::STDERR_FILENO {
            Activity::with_abort_context(|context| context.add_output(bytes));
        }
        length += bytes.len();
    }
    Ok(length)
}

/// Unlike `recv`, a read into empty buffers succeeds without looking at the socket.
unsafe fn read_parts(fd: c_int, parts: &[iovec]) -> Errno<usize> {
    // SAFETY: the parts are valid.
    unsafe {
        if is_file(fd) {
            read_file(fd, parts, None)
        } else if parts.iter().all(|part| part.iov_len == 0) {
            Ok(0)
        } else {
            receive_parts(fd, parts, 0, null_mut(), null_mut()).map(|receipt| receipt.length)
        }
    }
}
