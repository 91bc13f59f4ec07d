//! The functions that a host must not call. Each fails, and ends the test with its name.

use std::ffi::{c_int, c_uint};
use std::mem::MaybeUninit;
use std::ptr::null_mut;

use libc::{EPERM, mode_t, nfds_t, off_t, pollfd};
use rumormill_harness::output::write_without_lock;

use super::paths::is_change_for_host;
use super::streams::is_for_writing;
use super::{Nullable, Opaque, Path, is_ours, on_files, refuse};
use crate::simulation::os::current::{is_in_host, with_kernel};
use crate::simulation::os::file_system::is_file;
use crate::simulation::os::kernel::Errno;
use crate::simulation::os::threads::Scheduling;
use crate::simulation::os::threads::lifecycle::FAILURE_STATUS;
use crate::simulation::session::refusal::Refusal::{self, Missing, RareFileCall};
use crate::simulation::session::stop::Stop;

functions! {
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
    // If the scheduler ends the program, no destructor of a host may run.
    fn exit(status: c_int) -> !,
        if is_in_host() || Scheduling::is_active() =>
            if Scheduling::is_active() { real::_exit(status) } else { refuse_exit(status) };
    fn _exit(status: c_int) -> !,
        if is_in_host() => refuse_exit(status);
    fn _Exit(status: c_int) -> !,
        if is_in_host() => refuse_exit(status);
    fn quick_exit(status: c_int) -> !,
        if is_in_host() => refuse_exit(status);

    fn link(old: Path, new: Path) -> c_int,
        if is_change_for_host(new) => refuse(RareFileCall("a hard link (`link`)"));
    fn linkat(old_folder: c_int, old: Path, new_folder: c_int, new: Path, flags: c_int) -> c_int,
        if is_change_for_host(new) => refuse(RareFileCall("a hard link (`linkat`)"));
    fn symlink(target: Path, path: Path) -> c_int,
        if is_change_for_host(path) => refuse(RareFileCall("a symbolic link (`symlink`)"));
    fn symlinkat(target: Path, folder: c_int, path: Path) -> c_int,
        if is_change_for_host(path) => refuse(RareFileCall("a symbolic link (`symlinkat`)"));
    fn mkfifo(path: Path, mode: mode_t) -> c_int,
        if is_change_for_host(path) => refuse(RareFileCall("a named pipe (`mkfifo`)"));
    fn mkfifoat(folder: c_int, path: Path, mode: mode_t) -> c_int,
        if is_change_for_host(path) => refuse(RareFileCall("a named pipe (`mkfifoat`)"));
    fn mknod(path: Path, mode: mode_t, device: libc::dev_t) -> c_int,
        if is_change_for_host(path) => refuse(RareFileCall("a special file (`mknod`)"));
    fn mknodat(folder: c_int, path: Path, mode: mode_t, device: libc::dev_t) -> c_int,
        if is_change_for_host(path) => refuse(RareFileCall("a special file (`mknodat`)"));
    fn [setxattr, lsetxattr](path: Path, name: Path, value: Opaque, length: usize, flags: c_int) -> c_int,
        if is_change_for_host(path) => refuse(RareFileCall("extended attributes (`setxattr`)"));
    fn fsetxattr(fd: c_int, name: Path, value: Opaque, length: usize, flags: c_int) -> c_int,
        if is_in_host() => refuse(RareFileCall("extended attributes (`fsetxattr`)"));
    fn [removexattr, lremovexattr](path: Path, name: Path) -> c_int,
        if is_change_for_host(path) => refuse(RareFileCall("extended attributes (`removexattr`)"));
    fn fremovexattr(fd: c_int, name: Path) -> c_int,
        if is_in_host() => refuse(RareFileCall("extended attributes (`fremovexattr`)"));
    fn [utime, utimes, lutimes](path: Path, times: Opaque) -> c_int,
        if is_change_for_host(path) => refuse(RareFileCall("an old function for the times of files (`utimes`)"));
    fn futimesat(folder: c_int, path: Path, times: Opaque) -> c_int,
        if is_change_for_host(path) => refuse(RareFileCall("an old function for the times of files (`futimesat`)"));
    fn futimes(fd: c_int, times: Opaque) -> c_int,
        if is_in_host() => refuse(RareFileCall("an old function for the times of files (`futimes`)"));
    fn [tmpfile, tmpfile64]() -> Nullable,
        if is_in_host() => refuse(RareFileCall("`tmpfile`")).and(Ok(null_mut()));
    fn [freopen, freopen64](path: Path, mode: Path, stream: Opaque) -> Nullable,
        if is_in_host() || (is_for_writing(mode) && is_change_for_host(path)) =>
            refuse(RareFileCall("`freopen`")).and(Ok(null_mut()));
    fn chroot(path: Path) -> c_int,
        if is_in_host() => refuse(RareFileCall("another root folder (`chroot`)"));
    fn sync() -> (),
        if is_in_host() => _ = refuse(RareFileCall("a sync of all files (`sync`)"));
    fn syncfs(fd: c_int) -> c_int,
        if is_in_host() => refuse(RareFileCall("a sync of all files (`syncfs`)"));
    fn [preadv2, preadv64v2](fd: c_int, parts: Opaque, count: c_int, offset: off_t, flags: c_int) -> isize,
        if is_file(fd) => refuse(RareFileCall("`preadv2`"));
    fn [pwritev2, pwritev64v2](fd: c_int, parts: Opaque, count: c_int, offset: off_t, flags: c_int) -> isize,
        if is_file(fd) || is_real_file(fd) => refuse(RareFileCall("`pwritev2`"));
    fn copy_file_range(
        from: c_int, offset: Opaque, to: c_int, to_offset: Opaque, length: usize, flags: c_uint
    ) -> isize,
        if is_copy_for_host(from, to) => refuse_copy(from, to, "`copy_file_range`", libc::EXDEV);

    fn poll(fds: *mut pollfd, count: nfds_t, timeout: c_int) -> c_int,
        if polls_socket(fds, count) => refuse(Refusal::Blocking("poll"));
    fn ppoll(fds: *mut pollfd, count: nfds_t, timeout: Opaque, signals: Opaque) -> c_int,
        if polls_socket(fds, count) => refuse(Refusal::Blocking("ppoll"));
    fn dup2(old: c_int, new: c_int) -> c_int,
        if [old, new].into_iter().any(|fd| is_ours(fd) || is_file(fd)) =>
            refuse(if is_ours(old) || is_ours(new) { Missing("`dup2` on a socket") } else { RareFileCall("`dup2` on a file") });
    fn [sendfile, sendfile64](to: c_int, from: c_int, offset: Opaque, length: usize) -> isize,
        if is_copy_for_host(from, to) => refuse_copy(from, to, "`sendfile`", libc::EINVAL);
    fn splice(from: c_int, offset: Opaque, to: c_int, to_offset: Opaque, length: usize, flags: u32) -> isize,
        if is_copy_for_host(from, to) => refuse_copy(from, to, "`splice`", libc::EINVAL);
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

fn is_copy_for_host(from: c_int, to: c_int) -> bool {
    [from, to].into_iter().any(|fd| is_file(fd) || is_network(fd)) || is_real_file(to)
}

/// Refuses a copy within the kernel. Between files, it returns the error after which callers read and write.
fn refuse_copy(from: c_int, to: c_int, name: &'static str, error: c_int) -> Errno<c_int> {
    if is_network(from) || is_network(to) {
        return refuse(Missing(name));
    }
    if is_real_file(to) {
        on_files(|files| files.own_file("write", to).map(drop))?;
    }
    Err(error)
}

/// Ends the test program as failed. The call can neither return nor unwind, and its own status could pass
/// for the success of all tests. Not even an ended process can stay behind here, because the standard library
/// lets only one thread of a program exit.
fn refuse_exit(status: c_int) -> ! {
    with_kernel(|kernel| {
        let stop = Stop::refuse_call(kernel.host().name, Refusal::Exit(status));
        write_without_lock(std::io::stderr(), &stop.to_string());
    });
    // SAFETY: any thread may call this at any time.
    unsafe { real::_exit(FAILURE_STATUS) }
}

/// Returns whether a host is calling, with a real, regular file that is neither stdout nor stderr.
pub(super) fn is_real_file(fd: c_int) -> bool {
    if fd <= libc::STDERR_FILENO || is_ours(fd) || is_file(fd) || !is_in_host() {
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
    if fd <= libc::STDERR_FILENO || is_file(fd) || !is_in_host() {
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
