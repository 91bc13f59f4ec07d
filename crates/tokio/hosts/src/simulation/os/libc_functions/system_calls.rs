//! Passes a host's calls of `syscall` on to our functions for files, processes and cores. Libraries use it
//! where an old C library may lack a function.

use std::ffi::c_long;

use super::processes::{ITSELF, write_cores};
use super::{refuse, set_errno};
use crate::simulation::os::current::is_in_host;
use crate::simulation::os::file_system::is_file;
use crate::simulation::session::refusal::Refusal;

/// The system calls `faccessat` and `fchmodat` have one argument less than their functions.
const NO_FLAGS: c_long = 0;

// The crate libc lacks these three numbers for ARM, although Linux has the calls there.
const SYS_FCHMODAT2: c_long = 452;
const SYS_RENAMEAT: c_long = if cfg!(target_arch = "aarch64") { 38 } else { 264 };
const SYS_SYNC_FILE_RANGE: c_long = if cfg!(target_arch = "aarch64") { 84 } else { 277 };

/// Calls the function that has the arguments of the system call.
macro_rules! call {
    ($function:ident($($argument:ident),*)) => {
        // SAFETY: the caller promises that.
        unsafe { libc::$function($($argument as _),*) as c_long }
    };
}

/// Makes a call with the result and the `errno` of syscall(2). Returns `None` if Linux must make it.
///
/// # Safety
/// The arguments must be valid for the call.
pub(crate) unsafe fn route_system_call(number: c_long, arguments: [c_long; 6]) -> Option<c_long> {
    if !is_in_host() {
        return None;
    }
    let fail = |error: i32| {
        set_errno(error);
        -1
    };

    let [a, b, c, d, e, f] = arguments;
    Some(match number {
        // SAFETY: the caller promises that.
        libc::SYS_openat => unsafe { libc::openat(a as _, b as _, c as _, d) }.into(),
        // Callers then use the older call, as on an old kernel.
        libc::SYS_openat2 | SYS_FCHMODAT2 => fail(libc::ENOSYS),
        libc::SYS_close => call!(close(a)),
        // SAFETY: the caller promises that.
        libc::SYS_fcntl => unsafe { libc::fcntl(a as _, b as _, c) }.into(),
        libc::SYS_flock => call!(flock(a, b)),

        libc::SYS_read => call!(read(a, b, c)),
        libc::SYS_readv => call!(readv(a, b, c)),
        libc::SYS_pread64 => call!(pread(a, b, c, d)),
        libc::SYS_preadv => call!(preadv(a, b, c, d)),
        libc::SYS_preadv2 => call!(preadv2(a, b, c, d, f)),
        libc::SYS_write => call!(write(a, b, c)),
        libc::SYS_writev => call!(writev(a, b, c)),
        libc::SYS_pwrite64 => call!(pwrite(a, b, c, d)),
        libc::SYS_pwritev => call!(pwritev(a, b, c, d)),
        libc::SYS_pwritev2 => call!(pwritev2(a, b, c, d, f)),
        libc::SYS_lseek => call!(lseek(a, b, c)),
        libc::SYS_copy_file_range => call!(copy_file_range(a, b, c, d, e, f)),
        libc::SYS_truncate => call!(truncate(a, b)),
        libc::SYS_ftruncate => call!(ftruncate(a, b)),
        libc::SYS_fallocate => call!(fallocate(a, b, c, d)),
        libc::SYS_fsync => call!(fsync(a)),
        libc::SYS_fdatasync => call!(fdatasync(a)),
        SYS_SYNC_FILE_RANGE => call!(sync_file_range(a, b, c, d)),
        libc::SYS_syncfs => call!(syncfs(a)),

        libc::SYS_mkdirat => call!(mkdirat(a, b, c)),
        libc::SYS_unlinkat => call!(unlinkat(a, b, c)),
        SYS_RENAMEAT => call!(renameat(a, b, c, d)),
        libc::SYS_renameat2 => call!(renameat2(a, b, c, d, e)),
        libc::SYS_linkat => call!(linkat(a, b, c, d, e)),
        libc::SYS_symlinkat => call!(symlinkat(a, b, c)),
        libc::SYS_mknodat => call!(mknodat(a, b, c, d)),
        libc::SYS_chdir => call!(chdir(a)),
        libc::SYS_fchdir => call!(fchdir(a)),
        libc::SYS_chroot => call!(chroot(a)),
        libc::SYS_getdents64 if is_file(a as _) => {
            refuse(Refusal::RareFileCall("`getdents64`")).map_or_else(fail, c_long::from)
        }

        libc::SYS_fchmod => call!(fchmod(a, b)),
        libc::SYS_fchmodat => call!(fchmodat(a, b, c, NO_FLAGS)),
        libc::SYS_fchown => call!(fchown(a, b, c)),
        libc::SYS_fchownat => call!(fchownat(a, b, c, d, e)),
        libc::SYS_setxattr => call!(setxattr(a, b, c, d, e)),
        libc::SYS_lsetxattr => call!(lsetxattr(a, b, c, d, e)),
        libc::SYS_fsetxattr => call!(fsetxattr(a, b, c, d, e)),
        libc::SYS_removexattr => call!(removexattr(a, b)),
        libc::SYS_lremovexattr => call!(lremovexattr(a, b)),
        libc::SYS_fremovexattr => call!(fremovexattr(a, b)),

        libc::SYS_faccessat => call!(faccessat(a, b, c, NO_FLAGS)),
        libc::SYS_faccessat2 => call!(faccessat(a, b, c, d)),
        libc::SYS_readlinkat => call!(readlinkat(a, b, c, d)),
        libc::SYS_statfs => call!(statfs(a, b)),
        libc::SYS_fstat => call!(fstat(a, b)),
        libc::SYS_newfstatat => call!(fstatat(a, b, c, d)),
        libc::SYS_statx => call!(statx(a, b, c, d, e)),
        libc::SYS_utimensat if b == 0 => call!(futimens(a, c)),
        libc::SYS_utimensat => call!(utimensat(a, b, c, d)),

        libc::SYS_getpid => call!(getpid()),
        libc::SYS_getppid => call!(getppid()),
        libc::SYS_getpgid => call!(getpgid(a)),
        libc::SYS_getsid => call!(getsid(a)),
        libc::SYS_kill | libc::SYS_rt_sigqueueinfo => call!(kill(a, b)),
        libc::SYS_tgkill | libc::SYS_rt_tgsigqueueinfo => call!(kill(a, c)),
        libc::SYS_tkill => call!(kill(ITSELF, b)),
        libc::SYS_sched_setaffinity => call!(sched_setaffinity(a, b, c)),
        libc::SYS_sched_getaffinity => {
            // SAFETY: the caller promises that.
            unsafe { write_cores(b as _, c as _) }.map_or_else(fail, |length| length as c_long)
        }
        // Callers do without these, as on an old kernel.
        libc::SYS_pidfd_open
        | libc::SYS_pidfd_send_signal
        | libc::SYS_io_uring_setup
        | libc::SYS_io_uring_enter
        | libc::SYS_io_uring_register => fail(libc::ENOSYS),
        // SAFETY: the caller promises that.
        #[cfg(target_arch = "x86_64")]
        _ => unsafe { route_legacy_call(number, arguments) }?,
        #[cfg(target_arch = "aarch64")]
        _ => return None,
    })
}

/// Does the same for the calls that only x86-64 has. ARM has only their successors, such as `openat`.
///
/// # Safety
/// The arguments must be valid for the call.
#[cfg(target_arch = "x86_64")]
unsafe fn route_legacy_call(number: c_long, [a, b, c, ..]: [c_long; 6]) -> Option<c_long> {
    Some(match number {
        // SAFETY: the caller promises that.
        libc::SYS_open => unsafe { libc::open(a as _, b as _, c) }.into(),
        libc::SYS_creat => call!(creat(a, b)),
        libc::SYS_mkdir => call!(mkdir(a, b)),
        libc::SYS_rmdir => call!(rmdir(a)),
        libc::SYS_unlink => call!(unlink(a)),
        libc::SYS_rename => call!(rename(a, b)),
        libc::SYS_link => call!(link(a, b)),
        libc::SYS_symlink => call!(symlink(a, b)),
        libc::SYS_mknod => call!(mknod(a, b, c)),
        libc::SYS_chmod => call!(chmod(a, b)),
        libc::SYS_chown => call!(chown(a, b, c)),
        libc::SYS_lchown => call!(lchown(a, b, c)),
        libc::SYS_utime => call!(utime(a, b)),
        libc::SYS_utimes => call!(utimes(a, b)),
        libc::SYS_access => call!(access(a, b)),
        libc::SYS_readlink => call!(readlink(a, b, c)),
        libc::SYS_stat => call!(stat(a, b)),
        libc::SYS_lstat => call!(lstat(a, b)),
        _ => return None,
    })
}
