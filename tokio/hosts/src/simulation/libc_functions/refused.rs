//! The functions that a host must not call. Each fails, and ends the test with its name.

use std::ffi::{c_char, c_int, c_void};
use std::mem::MaybeUninit;
use std::ptr::null;

use libc::{EPERM, mode_t, nfds_t, off_t, pollfd, timespec};

use super::memory::read_text;
use super::{is_ours, refuse};
use crate::simulation::current::{is_in_host, take_thread_announcement};
use crate::simulation::kernel::Errno;
use crate::simulation::refusal::Refusal::{self, Missing};

type Path = *const c_char;
/// A pointer that is only passed on.
type Opaque = *mut c_void;

functions! {
    fn pthread_create(thread: Opaque, attributes: Opaque, start: Opaque, argument: Opaque) -> c_int,
        if is_in_host() && !take_thread_announcement() => refuse_with(EPERM, Refusal::Thread);
    fn fork() -> c_int,
        if is_in_host() => refuse(Refusal::Process);
    fn posix_spawn(id: Opaque, path: Path, files: Opaque, flags: Opaque, args: Opaque, env: Opaque) -> c_int,
        if is_in_host() => refuse_with(EPERM, Refusal::Process);
    fn posix_spawnp(id: Opaque, path: Path, files: Opaque, flags: Opaque, args: Opaque, env: Opaque) -> c_int,
        if is_in_host() => refuse_with(EPERM, Refusal::Process);
    fn nanosleep(time: *const timespec, rest: *mut timespec) -> c_int,
        if is_in_host() => refuse_with(0, Refusal::Sleep);
    fn clock_nanosleep(clock: c_int, flags: c_int, time: *const timespec, rest: *mut timespec) -> c_int,
        if is_in_host() => refuse_with(0, Refusal::Sleep);

    fn open(path: Path, flags: c_int; mode: mode_t) -> c_int,
        if opens_for_change(path, flags) => refuse_file("open", path);
    fn open64(path: Path, flags: c_int; mode: mode_t) -> c_int,
        if opens_for_change(path, flags) => refuse_file("open", path);
    fn openat(folder: c_int, path: Path, flags: c_int; mode: mode_t) -> c_int,
        if opens_for_change(path, flags) => refuse_file("openat", path);
    fn openat64(folder: c_int, path: Path, flags: c_int; mode: mode_t) -> c_int,
        if opens_for_change(path, flags) => refuse_file("openat", path);
    fn mkdir(path: Path, mode: mode_t) -> c_int,
        if is_in_host() => refuse_file("mkdir", path);
    fn rmdir(path: Path) -> c_int,
        if is_in_host() => refuse_file("rmdir", path);
    fn rename(old: Path, new: Path) -> c_int,
        if is_in_host() => refuse_file("rename", old);
    fn unlink(path: Path) -> c_int,
        if is_in_host() => refuse_file("unlink", path);
    fn unlinkat(folder: c_int, path: Path, flags: c_int) -> c_int,
        if is_in_host() => refuse_file("unlinkat", path);
    fn linkat(old_folder: c_int, old: Path, new_folder: c_int, new: Path, flags: c_int) -> c_int,
        if is_in_host() => refuse_file("linkat", new);
    fn symlink(target: Path, path: Path) -> c_int,
        if is_in_host() => refuse_file("symlink", path);
    fn pwrite64(fd: c_int, buffer: Opaque, length: usize, offset: off_t) -> isize,
        if is_in_host() => refuse_file("pwrite", null());
    fn ftruncate64(fd: c_int, length: off_t) -> c_int,
        if is_in_host() => refuse_file("ftruncate", null());
    fn fsync(fd: c_int) -> c_int,
        if is_in_host() => refuse_file("fsync", null());
    fn fdatasync(fd: c_int) -> c_int,
        if is_in_host() => refuse_file("fdatasync", null());

    fn poll(fds: *mut pollfd, count: nfds_t, timeout: c_int) -> c_int,
        if polls_socket(fds, count) => refuse(Refusal::Blocking("poll"));
    fn dup2(old: c_int, new: c_int) -> c_int,
        if is_ours(old) || is_ours(new) => refuse(Missing("`dup2` on a socket"));
    fn sendfile(to: c_int, from: c_int, offset: Opaque, length: usize) -> isize,
        if is_ours(to) || is_ours(from) => refuse(Missing("`sendfile`"));
    fn sendfile64(to: c_int, from: c_int, offset: Opaque, length: usize) -> isize,
        if is_ours(to) || is_ours(from) => refuse(Missing("`sendfile`"));
    fn splice(from: c_int, offset: Opaque, to: c_int, to_offset: Opaque, length: usize, flags: u32) -> isize,
        if is_ours(to) || is_ours(from) => refuse(Missing("`splice`"));
    fn getifaddrs(list: Opaque) -> c_int,
        if is_in_host() => refuse(Missing("the list of network interfaces (`getifaddrs`)"));
    fn gethostbyname(name: Path) -> Opaque,
        if is_in_host() => refuse_with(0, Missing("`gethostbyname`"));
    fn getnameinfo(
        address: Opaque, size: u32, host: Opaque, host_size: u32, port: Opaque, port_size: u32, flags: c_int
    ) -> c_int,
        if is_in_host() && flags & libc::NI_NUMERICHOST == 0 =>
            refuse_with(libc::EAI_FAIL, Missing("a reverse look-up (`getnameinfo`)"));
}

/// Refuses a call whose result is not -1 then.
fn refuse_with(result: c_int, refusal: Refusal) -> Errno<c_int> {
    refuse(refusal).or(Ok(result))
}

/// # Safety
/// The path must be null or a string of C.
pub(super) unsafe fn refuse_file(call: &'static str, path: Path) -> Errno<c_int> {
    // SAFETY: the caller promises that.
    refuse(Refusal::File(call, unsafe { read_text(path) }))
}

/// # Safety
/// The path must be null or a string of C.
unsafe fn opens_for_change(path: Path, flags: c_int) -> bool {
    let may_change = flags & (libc::O_ACCMODE | libc::O_CREAT | libc::O_TRUNC) != libc::O_RDONLY;
    // SAFETY: the caller promises that.
    may_change && is_in_host() && unsafe { read_text(path) }.as_deref() != Some("/dev/null")
}

/// Returns whether a host is calling, with a regular file that is neither stdout nor stderr.
pub(super) fn is_real_file(fd: c_int) -> bool {
    if fd <= libc::STDERR_FILENO || !is_in_host() {
        return false;
    }

    let mut status = MaybeUninit::uninit();
    // SAFETY: the variable is a place for the result, and is read only after it has been filled.
    unsafe {
        libc::fstat(fd, status.as_mut_ptr()) == 0
            && status.assume_init().st_mode & libc::S_IFMT == libc::S_IFREG
    }
}

/// # Safety
/// The array must be null, or have `count` entries.
unsafe fn polls_socket(fds: *const pollfd, count: nfds_t) -> bool {
    // SAFETY: the caller promises that. The results in the array may be uninitialised, and are not read.
    is_in_host()
        && !fds.is_null()
        && (0..count as usize).any(|index| is_ours(unsafe { (*fds.add(index)).fd }))
}
