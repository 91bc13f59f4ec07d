//! The functions for the content of open files. Those that change one refuse a real file.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{c_int, c_long, c_uint, c_void};
use std::ops::Range;
use std::os::unix::ffi::OsStrExt as _;

use libc::{EINVAL, iovec, off_t};
use rumormill_node::node::file_support::report_short_write;

use super::memory::{as_parts, as_slice, scatter, to_parts};
use super::refused::is_real_file;
use super::{DONE, Opaque, on_files, refuse};
use crate::simulation::os::current::is_in_host;
use crate::simulation::os::file_system::{FileResult, OpenFile, RangeLock, is_file};
use crate::simulation::os::kernel::Errno;
use crate::simulation::os::threads::thread::find_me;
use crate::simulation::os::threads::waits::delay_sync;
use crate::simulation::session::refusal::Refusal;

functions! {
    fn [pread, pread64](fd: c_int, buffer: Opaque, length: usize, offset: off_t) -> isize,
        if is_file(fd) => read_file(fd, &to_parts(buffer, length), Some(offset));
    fn [__pread_chk, __pread64_chk](fd: c_int, buffer: Opaque, length: usize, offset: off_t, room: usize) -> isize,
        if is_file(fd) && length <= room => read_file(fd, &to_parts(buffer, length), Some(offset));
    fn [preadv, preadv64](fd: c_int, parts: *const iovec, count: c_int, offset: off_t) -> isize,
        if is_file(fd) => as_parts(parts, count as usize).and_then(|parts| read_file(fd, parts, Some(offset)));
    fn [pwrite, pwrite64](fd: c_int, buffer: *const c_void, length: usize, offset: off_t) -> isize,
        if is_for_host(fd) => write_file(fd, &to_parts(buffer, length), Some(offset));
    fn [pwritev, pwritev64](fd: c_int, parts: *const iovec, count: c_int, offset: off_t) -> isize,
        if is_for_host(fd) =>
            as_parts(parts, count as usize).and_then(|parts| write_file(fd, parts, Some(offset)));
    fn [lseek, lseek64](fd: c_int, offset: off_t, origin: c_int) -> off_t,
        if is_file(fd) => on_files(|files| files.file(fd)?.seek(offset, origin));

    fn [ftruncate, ftruncate64](fd: c_int, length: off_t) -> c_int,
        if is_for_host(fd) =>
            on_files(|files| files.edit("ftruncate", fd, |file| file.set_length(length))).and(DONE);
    fn [fallocate, fallocate64](fd: c_int, mode: c_int, offset: off_t, length: off_t) -> c_int,
        if is_for_host(fd) => allocate(fd, mode, offset, length);
    // The next two return their error, and do not set `errno`.
    fn [posix_fallocate, posix_fallocate64](fd: c_int, offset: off_t, length: off_t) -> c_int,
        if is_for_host(fd) => Errno::Ok(allocate(fd, 0, offset, length).unwrap_or_else(|error| error));
    fn [posix_fadvise, posix_fadvise64](fd: c_int, offset: off_t, length: off_t, advice: c_int) -> c_int,
        if is_file(fd) => Errno::Ok(on_files(|files| files.file(fd)?.advise(advice)).err().unwrap_or(0));

    fn fsync(fd: c_int) -> c_int,
        if is_for_host(fd) => sync(fd, OpenFile::sync_all);
    fn fdatasync(fd: c_int) -> c_int,
        if is_for_host(fd) => sync(fd, OpenFile::sync_data);
    // It promises nothing about a crash.
    fn sync_file_range(fd: c_int, offset: off_t, length: off_t, flags: c_uint) -> c_int,
        if is_file(fd) => DONE;
    // Each host is a machine of its own, so its lock on a real file must not keep out the others.
    fn flock(fd: c_int, operation: c_int) -> c_int,
        if is_for_host(fd) =>
            if is_file(fd) { on_files(|files| files.file(fd)?.lock(operation)).and(DONE) } else { DONE };

    fn [mmap, mmap64](at: Opaque, length: usize, access: c_int, flags: c_int, fd: c_int, offset: off_t) -> Opaque,
        if flags & libc::MAP_ANONYMOUS == 0 && (is_file(fd) || may_write_back(fd, flags)) =>
            check_map(fd).and_then(|()| {
                let flags = (flags & libc::MAP_FIXED) | libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
                super::to_errno(real::mmap(at, length, access, flags, -1, 0) as isize)
            });
}

/// Returns whether a call that changes a file must not reach the real function.
pub(super) fn is_for_host(fd: c_int) -> bool {
    is_file(fd) || is_in_host()
}

fn check_offset(offset: Option<off_t>) -> Errno<Option<u64>> {
    offset.map(u64::try_from).transpose().or(Err(EINVAL))
}

pub(super) unsafe fn read_file(fd: c_int, parts: &[iovec], offset: Option<off_t>) -> Errno<usize> {
    let offset = check_offset(offset)?;
    let capacity = parts.iter().map(|part| part.iov_len).fold(0, usize::saturating_add);
    let bytes = on_files(|files| files.read(fd, capacity, offset))?;
    // SAFETY: the parts are valid.
    unsafe { scatter(&bytes, parts) }
}

pub(super) unsafe fn write_file(fd: c_int, parts: &[iovec], offset: Option<off_t>) -> Errno<usize> {
    let offset = check_offset(offset)?;
    let mut bytes = Vec::new();
    for part in parts {
        // SAFETY: the part has this length.
        bytes.extend_from_slice(unsafe { as_slice(part.iov_base.cast::<u8>(), part.iov_len) }?);
    }

    if find_me().is_some() && is_file(fd) && on_files(|files| Ok(files.file(fd)?.flags))? & libc::O_DSYNC != 0
    {
        delay_sync();
    }
    let written_bytes = on_files(|files| files.edit("write", fd, |file| file.write(&bytes, offset)))?;
    if written_bytes < bytes.len() {
        report_short_write(written_bytes, bytes.len());
    }
    Ok(written_bytes)
}

fn allocate(fd: c_int, mode: c_int, offset: off_t, length: off_t) -> Errno<c_int> {
    on_files(|files| files.edit("fallocate", fd, |file| file.allocate(mode, offset, length))).and(DONE)
}

fn sync(fd: c_int, call: fn(&OpenFile) -> FileResult<()>) -> Errno<c_int> {
    delay_sync();
    on_files(|files| if is_file(fd) { call(files.file(fd)?) } else { files.sync_real(fd) }).and(DONE)
}

/// Does what fcntl(2) does for the commands that only files have.
pub(super) unsafe fn control_file(fd: c_int, command: c_int, argument: c_long) -> Errno<c_int> {
    let flags = on_files(|files| Ok(files.file(fd)?.flags))?;
    match command {
        libc::F_GETFL => Ok(flags & !(libc::O_CREAT | libc::O_EXCL | libc::O_TRUNC | libc::O_CLOEXEC)),
        libc::F_SETFL if (argument as c_int ^ flags) & libc::O_APPEND == 0 => DONE,
        // A host is one process, so the locks of a process never conflict.
        libc::F_SETLK | libc::F_SETLKW => DONE,
        libc::F_GETLK | libc::F_OFD_GETLK | libc::F_OFD_SETLK | libc::F_OFD_SETLKW => {
            // SAFETY: the argument of these commands leads to a lock.
            unsafe { control_lock(fd, command, std::ptr::with_exposed_provenance_mut(argument as usize)) }
        }
        _ => refuse(Refusal::RareFileCall("a rare command of `fcntl` on a file")),
    }
}

unsafe fn control_lock(fd: c_int, command: c_int, place: *mut libc::flock) -> Errno<c_int> {
    if place.is_null() {
        return Err(libc::EFAULT);
    }
    // SAFETY: the place has a lock, of which the caller has set all but the process.
    let (kind, origin, start, length) =
        unsafe { ((*place).l_type.into(), (*place).l_whence.into(), (*place).l_start, (*place).l_len) };

    let conflict = on_files(|files| {
        let bytes = to_range(files.file(fd)?, origin, start, length)?;
        let wanted = RangeLock { bytes, is_exclusive: kind == libc::F_WRLCK };
        match (command, kind) {
            (libc::F_GETLK | libc::F_OFD_GETLK, _) => files.find_conflict(fd, &wanted).map(Some),
            (_, libc::F_UNLCK) => files.unlock_range(fd, &wanted.bytes).and(Ok(None)),
            _ if files.try_lock_range(fd, wanted)? => Ok(None),
            (libc::F_OFD_SETLKW, _) => Err(Refusal::WaitForLock.into()),
            _ => Err(libc::EAGAIN.into()),
        }
    })?;

    // SAFETY: a command that asks about a lock gets its answer there.
    unsafe {
        match conflict {
            None => {}
            Some(None) => (*place).l_type = libc::F_UNLCK as _,
            Some(Some(RangeLock { bytes, is_exclusive })) => place.write(libc::flock {
                l_type: if is_exclusive { libc::F_WRLCK } else { libc::F_RDLCK } as _,
                l_whence: libc::SEEK_SET as _,
                l_start: bytes.start as off_t,
                l_len: if bytes.end == u64::MAX { 0 } else { (bytes.end - bytes.start) as off_t },
                l_pid: -1,
            }),
        }
    }
    DONE
}

/// Returns the bytes of a lock. The length 0 stands for the rest of the file, and a negative one counts back.
fn to_range(file: &OpenFile, origin: c_int, start: off_t, length: off_t) -> FileResult<Range<u64>> {
    let base = match origin {
        libc::SEEK_SET => 0,
        libc::SEEK_CUR => file.seek(0, origin)?,
        libc::SEEK_END => file.metadata()?.len(),
        _ => return Err(EINVAL.into()),
    };
    let start = base.checked_add_signed(start).ok_or(EINVAL)?;
    let end = if length == 0 { u64::MAX } else { start.checked_add_signed(length).ok_or(EINVAL)? };
    Ok(start.min(end)..start.max(end))
}

/// Returns whether a host maps a real file in a way that could change it.
fn may_write_back(fd: c_int, flags: c_int) -> bool {
    // SAFETY: this command has no argument.
    let is_writable = || unsafe { libc::fcntl(fd, libc::F_GETFL) } & libc::O_ACCMODE == libc::O_RDWR;
    flags & libc::MAP_SHARED != 0 && is_real_file(fd) && is_writable()
}

/// Refuses a map unless plain memory can stand in for it. That holds for the `-shm` file of SQLite, which has
/// an index that each process builds anew.
fn check_map(fd: c_int) -> Errno<()> {
    on_files(|files| {
        let is_index = files.own_file("mmap", fd)?.path.as_os_str().as_bytes().ends_with(b"-shm");
        if is_index { Ok(()) } else { Err(Refusal::RareFileCall("a memory map of a file (`mmap`)").into()) }
    })
}
