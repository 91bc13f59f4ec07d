//! The functions that a host must not call. Each fails, and ends the test with its name.

use std::ffi::{c_char, c_int, c_uint, c_void};
use std::mem::MaybeUninit;
use std::ptr::{null, null_mut};

use libc::{EPERM, mode_t, nfds_t, off_t, pollfd, timespec};
use rumormill_core::internal::write_without_lock;

use super::memory::read_text;
use super::{is_ours, refuse};
use crate::simulation::current::{is_in_host, take_thread_announcement, with_kernel};
use crate::simulation::kernel::{Errno, Limit};
use crate::simulation::refusal::Refusal::{self, Missing};

type Path = *const c_char;
/// A pointer that is only passed on.
type Opaque = *mut c_void;

/// The exit status of a test program with a failed test.
const FAILURE_STATUS: c_int = 101;

/// The paths that a host may open for writing.
const OUTPUTS: [&str; 3] = ["/dev/null", "/dev/stdout", "/dev/stderr"];

functions! {
    fn pthread_create(thread: Opaque, attributes: Opaque, start: Opaque, argument: Opaque) -> c_int,
        if is_in_host() => start_thread(|| real::pthread_create(thread, attributes, start, argument));
    fn fork() -> c_int,
        if is_in_host() => refuse(Refusal::Process);
    fn posix_spawn(id: Opaque, path: Path, files: Opaque, flags: Opaque, args: Opaque, env: Opaque) -> c_int,
        if is_in_host() => refuse_with(EPERM, Refusal::Process);
    fn posix_spawnp(id: Opaque, path: Path, files: Opaque, flags: Opaque, args: Opaque, env: Opaque) -> c_int,
        if is_in_host() => refuse_with(EPERM, Refusal::Process);
    fn execv(path: Path, args: Opaque) -> c_int,
        if is_in_host() => refuse(Refusal::Process);
    fn execvp(path: Path, args: Opaque) -> c_int,
        if is_in_host() => refuse(Refusal::Process);
    fn execve(path: Path, args: Opaque, env: Opaque) -> c_int,
        if is_in_host() => refuse(Refusal::Process);
    fn execvpe(path: Path, args: Opaque, env: Opaque) -> c_int,
        if is_in_host() => refuse(Refusal::Process);
    fn fexecve(fd: c_int, args: Opaque, env: Opaque) -> c_int,
        if is_in_host() => refuse(Refusal::Process);
    fn exit(status: c_int) -> !,
        if is_in_host() => refuse_exit(status);
    fn _exit(status: c_int) -> !,
        if is_in_host() => refuse_exit(status);
    fn _Exit(status: c_int) -> !,
        if is_in_host() => refuse_exit(status);
    fn quick_exit(status: c_int) -> !,
        if is_in_host() => refuse_exit(status);
    fn nanosleep(time: *const timespec, rest: *mut timespec) -> c_int,
        if is_in_host() => refuse_with(0, Refusal::Sleep);
    fn clock_nanosleep(clock: c_int, flags: c_int, time: *const timespec, rest: *mut timespec) -> c_int,
        if is_in_host() => refuse_with(0, Refusal::Sleep);

    fn open(path: Path, flags: c_int; mode: mode_t) -> c_int,
        if is_in_host() => open_file("open", path, flags, || real::open(path, flags, mode));
    fn open64(path: Path, flags: c_int; mode: mode_t) -> c_int,
        if is_in_host() => open_file("open", path, flags, || real::open64(path, flags, mode));
    fn openat(folder: c_int, path: Path, flags: c_int; mode: mode_t) -> c_int,
        if is_in_host() => open_file("openat", path, flags, || real::openat(folder, path, flags, mode));
    fn openat64(folder: c_int, path: Path, flags: c_int; mode: mode_t) -> c_int,
        if is_in_host() => open_file("openat", path, flags, || real::openat64(folder, path, flags, mode));
    fn mkdir(path: Path, mode: mode_t) -> c_int,
        if is_in_host() => refuse_new_folder(libc::AT_FDCWD, path);
    fn mkdirat(folder: c_int, path: Path, mode: mode_t) -> c_int,
        if is_in_host() => refuse_new_folder(folder, path);
    fn rmdir(path: Path) -> c_int,
        if is_in_host() => refuse_file("rmdir", path);
    fn rename(old: Path, new: Path) -> c_int,
        if is_in_host() => refuse_file("rename", old);
    fn renameat(old_folder: c_int, old: Path, new_folder: c_int, new: Path) -> c_int,
        if is_in_host() => refuse_file("renameat", old);
    fn renameat2(old_folder: c_int, old: Path, new_folder: c_int, new: Path, flags: c_uint) -> c_int,
        if is_in_host() => refuse_file("renameat", old);
    fn unlink(path: Path) -> c_int,
        if is_in_host() => refuse_file("unlink", path);
    fn unlinkat(folder: c_int, path: Path, flags: c_int) -> c_int,
        if is_in_host() => refuse_file("unlinkat", path);
    fn linkat(old_folder: c_int, old: Path, new_folder: c_int, new: Path, flags: c_int) -> c_int,
        if is_in_host() => refuse_file("linkat", new);
    fn symlink(target: Path, path: Path) -> c_int,
        if is_in_host() => refuse_file("symlink", path);
    fn chmod(path: Path, mode: mode_t) -> c_int,
        if is_in_host() => refuse_file("chmod", path);
    fn fchmod(fd: c_int, mode: mode_t) -> c_int,
        if is_in_host() => refuse_file("fchmod", null());
    fn pwrite(fd: c_int, buffer: Opaque, length: usize, offset: off_t) -> isize,
        if is_in_host() => refuse_file("pwrite", null());
    fn pwrite64(fd: c_int, buffer: Opaque, length: usize, offset: off_t) -> isize,
        if is_in_host() => refuse_file("pwrite", null());
    fn ftruncate(fd: c_int, length: off_t) -> c_int,
        if is_in_host() => refuse_file("ftruncate", null());
    fn ftruncate64(fd: c_int, length: off_t) -> c_int,
        if is_in_host() => refuse_file("ftruncate", null());
    fn copy_file_range(
        from: c_int, offset: Opaque, to: c_int, to_offset: Opaque, length: usize, flags: c_uint
    ) -> isize,
        if is_real_file(to) => refuse_file("copy_file_range", null());
    fn fsync(fd: c_int) -> c_int,
        if is_in_host() => refuse_file("fsync", null());
    fn fdatasync(fd: c_int) -> c_int,
        if is_in_host() => refuse_file("fdatasync", null());

    fn poll(fds: *mut pollfd, count: nfds_t, timeout: c_int) -> c_int,
        if polls_socket(fds, count) => refuse(Refusal::Blocking("poll"));
    fn ppoll(fds: *mut pollfd, count: nfds_t, timeout: Opaque, signals: Opaque) -> c_int,
        if polls_socket(fds, count) => refuse(Refusal::Blocking("ppoll"));
    fn dup2(old: c_int, new: c_int) -> c_int,
        if is_ours(old) || is_ours(new) => refuse(Missing("`dup2` on a socket"));
    fn sendfile(to: c_int, from: c_int, offset: Opaque, length: usize) -> isize,
        if is_network(from) || is_network(to) || is_real_file(to) => refuse(Missing("`sendfile`"));
    fn sendfile64(to: c_int, from: c_int, offset: Opaque, length: usize) -> isize,
        if is_network(from) || is_network(to) || is_real_file(to) => refuse(Missing("`sendfile`"));
    fn splice(from: c_int, offset: Opaque, to: c_int, to_offset: Opaque, length: usize, flags: u32) -> isize,
        if is_network(from) || is_network(to) || is_real_file(to) => refuse(Missing("`splice`"));
    fn getifaddrs(list: Opaque) -> c_int,
        if is_in_host() => refuse(Missing("the list of network interfaces (`getifaddrs`)"));
    fn gethostbyname(name: Path) -> Opaque,
        if is_in_host() => refuse_with(0, Missing("`gethostbyname`"));
    fn gethostbyname_r(
        name: Path, entry: Opaque, buffer: Opaque, length: usize, result: *mut Opaque, error: *mut c_int
    ) -> c_int,
        if is_in_host() => {
            const NO_RECOVERY: c_int = 3;
            result.write(null_mut());
            error.write(NO_RECOVERY);
            refuse_with(EPERM, Missing("`gethostbyname_r`"))
        };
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

/// Starts the thread of `spawn_blocking`, and refuses any other.
fn start_thread(start: impl FnOnce() -> c_int) -> Errno<c_int> {
    if !take_thread_announcement() {
        return refuse_with(EPERM, Refusal::Thread);
    }

    let error = start();
    if error != 0 {
        with_kernel(|kernel| kernel.stop_at(Limit::Threads));
    }
    Ok(error)
}

/// Opens a real file, unless that may change it.
///
/// # Safety
/// The path must be null or a string of C.
unsafe fn open_file(
    call: &'static str,
    path: Path,
    flags: c_int,
    open: impl FnOnce() -> c_int,
) -> Errno<c_int> {
    // SAFETY: the caller promises that.
    unsafe {
        if opens_for_change(path, flags) {
            return refuse_file(call, path);
        }
    }

    let fd = open();
    if fd >= 0 {
        return Ok(fd);
    }

    let error = std::io::Error::last_os_error().raw_os_error().unwrap_or(EPERM);
    if matches!(error, libc::EMFILE | libc::ENFILE) {
        with_kernel(|kernel| kernel.stop_at(Limit::OpenFiles));
    }
    Err(error)
}

/// Ends the test program as failed. The call can neither return nor unwind, and its own status could pass
/// for the success of all tests.
fn refuse_exit(status: c_int) -> ! {
    with_kernel(|kernel| {
        write_without_lock(std::io::stderr(), &Refusal::Exit(status).to_message(kernel.host().name));
    });
    // SAFETY: any thread may call this at any time.
    unsafe { real::_exit(FAILURE_STATUS) }
}

/// Refuses `mkdir` unless the path exists, so that `create_dir_all` works if it has nothing to do.
///
/// # Safety
/// The path must be a string of C.
unsafe fn refuse_new_folder(parent: c_int, path: Path) -> Errno<c_int> {
    // SAFETY: the caller promises that.
    unsafe {
        let exists = libc::faccessat(parent, path, libc::F_OK, 0) == 0;
        if exists { Err(libc::EEXIST) } else { refuse_file("mkdir", path) }
    }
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
    may_change && unsafe { read_text(path) }.is_some_and(|path| !OUTPUTS.contains(&&*path))
}

/// Returns whether a host is calling, with a regular file that is neither stdout nor stderr.
pub(super) fn is_real_file(fd: c_int) -> bool {
    if fd <= libc::STDERR_FILENO || !is_in_host() {
        return false;
    }

    let file = identify_file(fd);
    file.is_some() && file != identify_file(libc::STDOUT_FILENO) && file != identify_file(libc::STDERR_FILENO)
}

/// Returns the device and the inode of a regular file.
fn identify_file(fd: c_int) -> Option<(libc::dev_t, libc::ino_t)> {
    let mut status = MaybeUninit::uninit();
    // SAFETY: the variable is a place for the result, and is read only after it has been filled.
    let status = unsafe { (libc::fstat(fd, status.as_mut_ptr()) == 0).then(|| status.assume_init()) }?;
    (status.st_mode & libc::S_IFMT == libc::S_IFREG).then_some((status.st_dev, status.st_ino))
}

/// Returns whether a descriptor is simulated, or a host is calling with a real socket of IP, which its kernel
/// then refuses. Unix sockets do not count, because signal handlers write to them on any thread.
pub(super) fn is_network(fd: c_int) -> bool {
    if is_ours(fd) {
        return true;
    }
    if fd <= libc::STDERR_FILENO || !is_in_host() {
        return false;
    }

    let mut domain = libc::AF_UNSPEC;
    let mut size = size_of_val(&domain) as libc::socklen_t;
    // SAFETY: the variable has this size.
    unsafe { libc::getsockopt(fd, libc::SOL_SOCKET, libc::SO_DOMAIN, (&raw mut domain).cast(), &mut size) };
    matches!(domain, libc::AF_INET | libc::AF_INET6)
}

/// # Safety
/// The array must be null, or have `count` entries.
unsafe fn polls_socket(fds: *const pollfd, count: nfds_t) -> bool {
    // SAFETY: the caller promises that. The results in the array may be uninitialised, and are not read.
    is_in_host()
        && !fds.is_null()
        && (0..count as usize).any(|index| is_ours(unsafe { (*fds.add(index)).fd }))
}
