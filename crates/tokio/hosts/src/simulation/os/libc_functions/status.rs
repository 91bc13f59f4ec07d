//! The functions that read and change the attributes of files. They refuse to change those of a real one.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{CString, c_int, c_uint};
use std::time::Duration;

use libc::{AT_EMPTY_PATH, AT_FDCWD, AT_SYMLINK_NOFOLLOW, EFAULT, mode_t, timespec};
use rumormill_node::fs::{self, Metadata};

use super::files::is_for_host;
use super::memory::{read_value, write_value};
use super::paths::{is_change_for_host, locate, locate_own, to_c_path};
use super::{DONE, Path, on_files, to_errno};
use crate::simulation::os::current::{is_in_host, with_kernel};
use crate::simulation::os::file_system::{Place, Status, is_file};
use crate::simulation::os::kernel::Errno;

type Stat = *mut libc::stat;

/// With `AT_EMPTY_PATH`, this path stands for the descriptor itself.
const ITSELF: Path = c"".as_ptr();

const BLOCK_BYTES: u32 = 4_096;
/// The number of blocks of a disk, all of which it reports as free. That is a tebibyte.
const BLOCK_COUNT: u64 = 1 << 28;

functions! {
    fn [stat, stat64](path: Path, result: Stat) -> c_int,
        if is_in_host() || lacks_stat() => stat_at(AT_FDCWD, path, result, 0);
    fn [lstat, lstat64](path: Path, result: Stat) -> c_int,
        if is_in_host() || lacks_stat() => stat_at(AT_FDCWD, path, result, AT_SYMLINK_NOFOLLOW);
    fn [fstat, fstat64](fd: c_int, result: Stat) -> c_int,
        if is_file(fd) || lacks_stat() => stat_of(fd, result);
    fn [fstatat, fstatat64](folder: c_int, path: Path, result: Stat, flags: c_int) -> c_int,
        if is_for_host(folder) || lacks_stat() => stat_at(folder, path, result, flags);

    // Code that was compiled with glibc before 2.33 calls these instead. Later ones have them only for old
    // programs, so they cannot be looked up.
    fn [__xstat, __xstat64](version: c_int, path: Path, result: Stat) -> c_int,
        if true => stat_at(AT_FDCWD, path, result, 0);
    fn [__lxstat, __lxstat64](version: c_int, path: Path, result: Stat) -> c_int,
        if true => stat_at(AT_FDCWD, path, result, AT_SYMLINK_NOFOLLOW);
    fn [__fxstat, __fxstat64](version: c_int, fd: c_int, result: Stat) -> c_int,
        if true => stat_of(fd, result);
    fn [__fxstatat, __fxstatat64](version: c_int, folder: c_int, path: Path, result: Stat, flags: c_int) -> c_int,
        if true => stat_at(folder, path, result, flags);

    fn statx(folder: c_int, path: Path, flags: c_int, mask: c_uint, result: *mut libc::statx) -> c_int,
        if is_for_host(folder) => find_target(folder, path, flags).and_then(|target| match target {
            Target::Real(folder, path) => to_errno(real::statx(folder, path.as_ptr(), flags, mask, result)),
            Target::Own(status) => write_value(to_statx(&status), result).and(DONE),
        });
    fn access(path: Path, mode: c_int) -> c_int,
        if is_in_host() => check_access(AT_FDCWD, path, mode, 0);
    fn [euidaccess, eaccess](path: Path, mode: c_int) -> c_int,
        if is_in_host() => check_access(AT_FDCWD, path, mode, libc::AT_EACCESS);
    fn faccessat(folder: c_int, path: Path, mode: c_int, flags: c_int) -> c_int,
        if is_in_host() => check_access(folder, path, mode, flags);

    fn [statvfs, statvfs64](path: Path, result: *mut libc::statvfs) -> c_int,
        if is_in_host() => find_target(AT_FDCWD, path, 0).and_then(|target| match target {
            Target::Real(_, path) => to_errno(real::statvfs(path.as_ptr(), result)),
            Target::Own(_) => write_value(to_statvfs(), result).and(DONE),
        });
    fn [fstatvfs, fstatvfs64](fd: c_int, result: *mut libc::statvfs) -> c_int,
        if is_file(fd) => write_value(to_statvfs(), result).and(DONE);
    fn [statfs, statfs64](path: Path, result: *mut libc::statfs) -> c_int,
        if is_in_host() => find_target(AT_FDCWD, path, 0).and_then(|target| match target {
            Target::Real(_, path) => to_errno(real::statfs(path.as_ptr(), result)),
            Target::Own(_) => write_value(to_statfs(), result).and(DONE),
        });
    fn [fstatfs, fstatfs64](fd: c_int, result: *mut libc::statfs) -> c_int,
        if is_file(fd) => write_value(to_statfs(), result).and(DONE);

    fn [chmod, lchmod](path: Path, mode: mode_t) -> c_int,
        if is_change_for_host(path) => set_permissions(AT_FDCWD, path, mode, 0);
    fn fchmod(fd: c_int, mode: mode_t) -> c_int,
        if is_for_host(fd) => set_permissions(fd, ITSELF, mode, AT_EMPTY_PATH);
    fn fchmodat(folder: c_int, path: Path, mode: mode_t, flags: c_int) -> c_int,
        if is_change_for_host(path) => set_permissions(folder, path, mode, flags);
    // The disk keeps no owners.
    fn [chown, lchown](path: Path, user: c_uint, group: c_uint) -> c_int,
        if is_change_for_host(path) => find_own("chown", AT_FDCWD, path, 0).and(DONE);
    fn fchown(fd: c_int, user: c_uint, group: c_uint) -> c_int,
        if is_for_host(fd) => find_own("chown", fd, ITSELF, AT_EMPTY_PATH).and(DONE);
    fn fchownat(folder: c_int, path: Path, user: c_uint, group: c_uint, flags: c_int) -> c_int,
        if is_change_for_host(path) => find_own("chown", folder, path, flags).and(DONE);
    fn futimens(fd: c_int, times: *const [timespec; 2]) -> c_int,
        if is_for_host(fd) => set_times(fd, ITSELF, times, AT_EMPTY_PATH);
    fn utimensat(folder: c_int, path: Path, times: *const [timespec; 2], flags: c_int) -> c_int,
        if is_change_for_host(path) => set_times(folder, path, times, flags);
}

/// Returns whether glibc is older than 2.33. Then `stat` and its relatives are not in its shared library.
fn lacks_stat() -> bool {
    static STAT: super::RealFunction = super::RealFunction::new("stat\0");

    extern "C" fn find() {
        STAT.find();
    }
    // SAFETY: the loader calls this before `main`, and it needs nothing of std's runtime.
    #[unsafe(link_section = ".init_array")]
    #[used]
    static BEFORE_MAIN: extern "C" fn() = find;

    STAT.find().is_none()
}

/// What a call asks about.
enum Target {
    /// The arguments for the real function.
    Real(c_int, CString),
    Own(Status),
}

unsafe fn is_itself(path: Path, flags: c_int) -> bool {
    // SAFETY: a path that is not null is a string of C.
    flags & AT_EMPTY_PATH != 0 && (path.is_null() || unsafe { *path } == 0)
}

unsafe fn find_target(folder: c_int, path: Path, flags: c_int) -> Errno<Target> {
    // SAFETY: the path is null or a string of C.
    let place = match unsafe { is_itself(path, flags) } {
        true if is_file(folder) => {
            return on_files(|files| Ok(Target::Own(files.to_status(&files.file(folder)?.metadata()?))));
        }
        true => return Ok(Target::Real(folder, CString::default())),
        // SAFETY: likewise.
        false => unsafe { locate(folder, path) }?,
    };

    match place {
        Place::Real(path) => Ok(Target::Real(AT_FDCWD, to_c_path(&path))),
        Place::System(file) => Ok(Target::Real(AT_FDCWD, to_c_path(file.to_stand_in()))),
        Place::Own(own) => on_files(|files| Ok(Target::Own(files.to_status(&fs::metadata(&own.on_disk)?)))),
    }
}

/// Returns a file whose attributes this call wants to change, and refuses a real one.
unsafe fn find_own(call: &'static str, folder: c_int, path: Path, flags: c_int) -> Errno<Metadata> {
    // SAFETY: the path is null or a string of C.
    unsafe {
        if is_itself(path, flags) {
            return on_files(|files| files.own_file(call, folder)?.metadata());
        }
        let own = locate_own(call, folder, path)?;
        on_files(|_| Ok(fs::metadata(&own.on_disk)?))
    }
}

unsafe fn stat_of(fd: c_int, result: Stat) -> Errno<c_int> {
    // SAFETY: the result is a place for a status.
    if fd < 0 { Err(libc::EBADF) } else { unsafe { stat_at(fd, ITSELF, result, AT_EMPTY_PATH) } }
}

/// For a real file this makes the system call, whose status has the layout of that of the C library.
unsafe fn stat_at(folder: c_int, path: Path, result: Stat, flags: c_int) -> Errno<c_int> {
    // SAFETY: the paths are null or strings of C, and the result is a place for a status.
    unsafe {
        let stat_real = |folder: c_int, path: Path| {
            // On a host, `syscall` would lead back to this function.
            let call = || to_errno(libc::syscall(libc::SYS_newfstatat, folder, path, result, flags) as c_int);
            with_kernel(|_| call()).unwrap_or_else(call)
        };
        if !is_for_host(folder) || (!is_file(folder) && is_itself(path, flags)) {
            return stat_real(folder, path);
        }

        match find_target(folder, path, flags)? {
            Target::Real(folder, path) => stat_real(folder, path.as_ptr()),
            Target::Own(status) => write_value(to_stat(&status), result).and(DONE),
        }
    }
}

unsafe fn check_access(folder: c_int, path: Path, mode: c_int, flags: c_int) -> Errno<c_int> {
    // SAFETY: the paths are null or strings of C.
    unsafe {
        match find_target(folder, path, flags)? {
            Target::Real(folder, path) => to_errno(real::faccessat(folder, path.as_ptr(), mode, flags)),
            Target::Own(status) if mode & libc::X_OK != 0 && status.attributes.permissions & 0o111 == 0 => {
                Err(libc::EACCES)
            }
            Target::Own(_) => DONE,
        }
    }
}

unsafe fn set_permissions(folder: c_int, path: Path, mode: mode_t, flags: c_int) -> Errno<c_int> {
    // SAFETY: the path is null or a string of C.
    let file = unsafe { find_own("chmod", folder, path, flags) }?;
    on_files(|files| {
        files.set_permissions(&file, mode);
        Ok(0)
    })
}

/// Sets the time of the last change, which is the only one that a file has besides that of its creation.
unsafe fn set_times(folder: c_int, path: Path, times: *const [timespec; 2], flags: c_int) -> Errno<c_int> {
    // SAFETY: the path is null or a string of C, and the times are null or valid.
    let (file, times) = unsafe { (find_own("utimensat", folder, path, flags)?, read_value(times)) };
    let time = match times {
        Err(EFAULT) | Ok([_, timespec { tv_nsec: libc::UTIME_NOW, .. }]) => None,
        Ok([_, timespec { tv_nsec: libc::UTIME_OMIT, .. }]) => return DONE,
        Ok([_, timespec { tv_sec, tv_nsec: nanos @ 0..1_000_000_000 }]) => {
            Some(Duration::new(tv_sec.max(0) as u64, nanos as u32))
        }
        Ok(_) | Err(_) => return Err(libc::EINVAL),
    };

    on_files(|files| {
        files.set_time(&file, time.unwrap_or(files.now));
        Ok(0)
    })
}

fn to_stat(status: &Status) -> libc::stat {
    let time = status.attributes.modified_at;
    let seconds = time.as_secs() as i64;
    let nanos = i64::from(time.subsec_nanos());

    // SAFETY: the type has only integers, and these functions have no requirements.
    let (mut stat, user, group): (libc::stat, _, _) =
        unsafe { (std::mem::zeroed(), libc::geteuid(), libc::getegid()) };
    stat.st_dev = status.device;
    stat.st_ino = status.inode;
    stat.st_nlink = libc::nlink_t::from(status.link_count);
    stat.st_mode =
        status.attributes.permissions | if status.is_folder { libc::S_IFDIR } else { libc::S_IFREG };
    stat.st_uid = user;
    stat.st_gid = group;
    stat.st_size = status.length as i64;
    stat.st_blksize = BLOCK_BYTES as libc::blksize_t;
    stat.st_blocks = status.length.next_multiple_of(BLOCK_BYTES.into()) as i64 / 512;
    [stat.st_atime, stat.st_mtime, stat.st_ctime] = [seconds; 3];
    [stat.st_atime_nsec, stat.st_mtime_nsec, stat.st_ctime_nsec] = [nanos; 3];
    stat
}

fn to_statx(status: &Status) -> libc::statx {
    let stat = to_stat(status);
    // SAFETY: the type has only integers.
    let mut statx: libc::statx = unsafe { std::mem::zeroed() };
    statx.stx_mask = libc::STATX_BASIC_STATS | libc::STATX_BTIME;
    statx.stx_dev_major = libc::major(stat.st_dev);
    statx.stx_dev_minor = libc::minor(stat.st_dev);
    statx.stx_ino = stat.st_ino;
    statx.stx_nlink = status.link_count;
    statx.stx_mode = stat.st_mode as u16;
    statx.stx_uid = stat.st_uid;
    statx.stx_gid = stat.st_gid;
    statx.stx_size = status.length;
    statx.stx_blksize = BLOCK_BYTES;
    statx.stx_blocks = stat.st_blocks as u64;

    let to_timestamp = |time: Duration| {
        let mut timestamp = statx.stx_btime;
        timestamp.tv_sec = time.as_secs() as i64;
        timestamp.tv_nsec = time.subsec_nanos();
        timestamp
    };
    let [created_at, modified_at] =
        [status.attributes.created_at, status.attributes.modified_at].map(to_timestamp);
    statx.stx_btime = created_at;
    [statx.stx_atime, statx.stx_mtime, statx.stx_ctime] = [modified_at; 3];
    statx
}

fn to_statvfs() -> libc::statvfs {
    // SAFETY: the type has only integers.
    let mut disk: libc::statvfs = unsafe { std::mem::zeroed() };
    [disk.f_bsize, disk.f_frsize] = [BLOCK_BYTES.into(); 2];
    [disk.f_blocks, disk.f_bfree, disk.f_bavail] = [BLOCK_COUNT; 3];
    [disk.f_files, disk.f_ffree, disk.f_favail] = [BLOCK_COUNT; 3];
    disk.f_namemax = 255;
    disk
}

fn to_statfs() -> libc::statfs {
    // SAFETY: the type has only integers.
    let mut disk: libc::statfs = unsafe { std::mem::zeroed() };
    disk.f_type = libc::EXT4_SUPER_MAGIC;
    [disk.f_bsize, disk.f_frsize] = [BLOCK_BYTES.into(); 2];
    [disk.f_blocks, disk.f_bfree, disk.f_bavail] = [BLOCK_COUNT; 3];
    [disk.f_files, disk.f_ffree] = [BLOCK_COUNT; 2];
    disk.f_namelen = 255;
    disk
}
