//! The functions that open, create, rename and remove files and folders. They refuse to change a real one.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{CString, c_char, c_int, c_uint};
use std::fs::File;
use std::os::fd::{FromRawFd as _, IntoRawFd as _};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::FileExt as _;
use std::ptr::null_mut;

use libc::{AT_FDCWD, O_CREAT, O_TRUNC, O_WRONLY, mode_t, off_t};
use rumormill_node::fs;

use super::files::is_for_host;
use super::memory::{read_path, scatter, to_parts};
use super::{DONE, Nullable, Path, on_files, on_host, to_errno};
use crate::simulation::os::current::{OutsideHost, is_in_host, with_kernel};
use crate::simulation::os::file_system::{FileSystem, OwnPath, Place, SystemFile, find_link_target};
use crate::simulation::os::kernel::Errno;
use crate::simulation::os::outside_work::{has_origin, refuse_change};
use crate::simulation::session::limit::Limit;
use crate::simulation::session::refusal::Refusal;

/// The real paths that a host may open for writing.
const OUTPUTS: [&str; 3] = ["/dev/null", "/dev/stdout", "/dev/stderr"];

functions! {
    fn [open, open64](path: Path, flags: c_int; mode: mode_t) -> c_int,
        if is_in_host() || (may_change(flags) && is_change_for_host(path)) => open_at(AT_FDCWD, path, flags, mode);
    fn [openat, openat64](folder: c_int, path: Path, flags: c_int; mode: mode_t) -> c_int,
        if is_in_host() || (may_change(flags) && is_change_for_host(path)) => open_at(folder, path, flags, mode);
    // C code that is compiled with `_FORTIFY_SOURCE` calls the next two.
    fn [__open_2, __open64_2](path: Path, flags: c_int) -> c_int,
        if is_in_host() || (may_change(flags) && is_change_for_host(path)) => open_at(AT_FDCWD, path, flags, 0);
    fn [__openat_2, __openat64_2](folder: c_int, path: Path, flags: c_int) -> c_int,
        if is_in_host() || (may_change(flags) && is_change_for_host(path)) => open_at(folder, path, flags, 0);
    fn [creat, creat64](path: Path, mode: mode_t) -> c_int,
        if is_change_for_host(path) => open_at(AT_FDCWD, path, O_CREAT | O_WRONLY | O_TRUNC, mode);
    fn [truncate, truncate64](path: Path, length: off_t) -> c_int,
        if is_change_for_host(path) => set_length(path, length);

    fn mkdir(path: Path, mode: mode_t) -> c_int,
        if is_change_for_host(path) => create_folder(AT_FDCWD, path, mode);
    fn mkdirat(folder: c_int, path: Path, mode: mode_t) -> c_int,
        if is_change_for_host(path) => create_folder(folder, path, mode);
    fn rmdir(path: Path) -> c_int,
        if is_change_for_host(path) => remove_at(AT_FDCWD, path, libc::AT_REMOVEDIR);
    fn unlink(path: Path) -> c_int,
        if is_change_for_host(path) => remove_at(AT_FDCWD, path, 0);
    fn unlinkat(folder: c_int, path: Path, flags: c_int) -> c_int,
        if is_change_for_host(path) => remove_at(folder, path, flags);
    fn remove(path: Path) -> c_int,
        if is_change_for_host(path) => match remove_at(AT_FDCWD, path, 0) {
            Err(libc::EISDIR) => remove_at(AT_FDCWD, path, libc::AT_REMOVEDIR),
            result => result,
        };
    fn rename(old: Path, new: Path) -> c_int,
        if is_change_for_host(new) => rename_at((AT_FDCWD, old), (AT_FDCWD, new), 0);
    fn renameat(old_folder: c_int, old: Path, new_folder: c_int, new: Path) -> c_int,
        if is_change_for_host(new) => rename_at((old_folder, old), (new_folder, new), 0);
    fn renameat2(old_folder: c_int, old: Path, new_folder: c_int, new: Path, flags: c_uint) -> c_int,
        if is_change_for_host(new) => rename_at((old_folder, old), (new_folder, new), flags);

    fn realpath(path: Path, result: *mut c_char) -> Nullable,
        if is_in_host() => resolve(path, result);
    fn __realpath_chk(path: Path, result: *mut c_char, room: usize) -> Nullable,
        if is_in_host() && room >= libc::PATH_MAX as usize => resolve(path, result);
    fn canonicalize_file_name(path: Path) -> Nullable,
        if is_in_host() => resolve(path, null_mut());
    fn readlink(path: Path, buffer: *mut c_char, length: usize) -> isize,
        if is_in_host() => read_link(AT_FDCWD, path, buffer, length);
    fn readlinkat(folder: c_int, path: Path, buffer: *mut c_char, length: usize) -> isize,
        if is_in_host() => read_link(folder, path, buffer, length);
    fn __readlink_chk(path: Path, buffer: *mut c_char, length: usize, room: usize) -> isize,
        if is_in_host() && length <= room => read_link(AT_FDCWD, path, buffer, length);
    fn __readlinkat_chk(folder: c_int, path: Path, buffer: *mut c_char, length: usize, room: usize) -> isize,
        if is_in_host() && length <= room => read_link(folder, path, buffer, length);

    fn getcwd(buffer: *mut c_char, length: usize) -> Nullable,
        if is_in_host() => write_working_folder(buffer, length);
    fn __getcwd_chk(buffer: *mut c_char, length: usize, room: usize) -> Nullable,
        if is_in_host() && length <= room => write_working_folder(buffer, length);
    fn get_current_dir_name() -> Nullable,
        if is_in_host() => write_working_folder(null_mut(), 0);
    fn chdir(path: Path) -> c_int,
        if is_in_host() => change_folder(AT_FDCWD, path);
    fn fchdir(fd: c_int) -> c_int,
        if is_for_host(fd) => change_folder(fd, c".".as_ptr());
}

/// Returns whether a call that changes a path must not reach the real function. For a thread outside the
/// hosts that works for one, it refuses the test, and the call then fails.
pub(super) unsafe fn is_change_for_host(path: Path) -> bool {
    // SAFETY: the path is null or a string of C.
    let is_refused = || unsafe { read_path(path) }.is_ok_and(|path| !is_output(path) && refuse_change(path));
    is_in_host() || (has_origin() && is_refused())
}

pub(super) fn may_change(flags: c_int) -> bool {
    flags & (libc::O_ACCMODE | O_CREAT | O_TRUNC) != libc::O_RDONLY
}

fn is_output(path: &std::path::Path) -> bool {
    OUTPUTS.iter().any(|output| path == std::path::Path::new(output))
}

/// Returns where a path leads.
pub(super) unsafe fn locate(folder: c_int, path: Path) -> Errno<Place> {
    // SAFETY: the path is null or a string of C.
    let path = unsafe { read_path(path) }?;
    on_files(|files| files.locate(folder, path))
}

/// Returns a path that this call wants to change, and refuses a real one.
pub(super) unsafe fn locate_own(call: &'static str, folder: c_int, path: Path) -> Errno<OwnPath> {
    // SAFETY: the path is null or a string of C.
    let path = unsafe { read_path(path) }?;
    on_files(|files| files.locate(folder, path)?.into_own(call))
}

pub(super) fn to_c_path(path: &std::path::Path) -> CString {
    CString::new(path.as_os_str().as_bytes()).expect("it consists of strings of C")
}

pub(super) unsafe fn open_at(folder: c_int, path: Path, flags: c_int, mode: mode_t) -> Errno<c_int> {
    // A file system need not offer files without a name, so callers then create one with a name.
    if flags & libc::O_TMPFILE == libc::O_TMPFILE {
        return Err(libc::EOPNOTSUPP);
    }

    // SAFETY: the path is null or a string of C.
    let path = unsafe { read_path(path) }?;
    let locate = if flags & O_CREAT == 0 { FileSystem::locate } else { FileSystem::locate_new };
    match on_files(|files| locate(files, folder, path))? {
        Place::Real(path) => open_real(&path, flags),
        Place::Own(own) => on_files(|files| files.open(&own, flags, mode)),
        Place::System(file) => open_system_file(&file, flags),
    }
}

/// Opens a real file in memory that has the text of a system file, and its path as a name.
fn open_system_file(file: &SystemFile, flags: c_int) -> Errno<c_int> {
    file.check_flags(flags)?;

    // SAFETY: the name is a string of C.
    let fd = check_limit(unsafe { libc::memfd_create(to_c_path(&file.path).as_ptr(), libc::MFD_CLOEXEC) })?;
    let _outside = OutsideHost::begin();
    // SAFETY: nothing else owns the new descriptor.
    let copy = unsafe { File::from_raw_fd(fd) };
    copy.write_all_at(file.text.as_deref().unwrap_or_default().as_bytes(), 0).or(Err(libc::ENOMEM))?;
    Ok(copy.into_raw_fd())
}

fn open_real(path: &std::path::Path, flags: c_int) -> Errno<c_int> {
    if flags & O_CREAT != 0 && flags & libc::O_EXCL != 0 {
        return Err(libc::EEXIST);
    }
    if may_change(flags) && !is_output(path) {
        return on_files(|_| {
            Err(if path.is_dir() {
                libc::EISDIR.into()
            } else {
                Refusal::RealFile("open", path.to_owned()).into()
            })
        });
    }

    // An output may be redirected to a file, whose earlier content must stay.
    let flags = if may_change(flags) { (flags & !(O_CREAT | O_TRUNC)) | libc::O_APPEND } else { flags };
    // SAFETY: the path is a string of C.
    check_limit(unsafe { real::open64(to_c_path(path).as_ptr(), flags, 0) })
}

/// Returns the result of a real function that has just opened a file. Ends the test if too many are open.
fn check_limit(fd: c_int) -> Errno<c_int> {
    let result = to_errno(fd);
    if matches!(result, Err(libc::EMFILE | libc::ENFILE)) {
        with_kernel(|kernel| kernel.stop_at(Limit::OpenFiles));
    }
    result
}

unsafe fn set_length(path: Path, length: off_t) -> Errno<c_int> {
    // SAFETY: the path is null or a string of C.
    let own = unsafe { locate_own("truncate", AT_FDCWD, path) }?;
    on_files(|files| {
        let fd = files.open(&own, O_WRONLY, 0)?;
        let result = files.edit("truncate", fd, |file| file.set_length(length));
        files.close(fd);
        result.and(Ok(0))
    })
}

pub(super) unsafe fn create_folder(folder: c_int, path: Path, mode: mode_t) -> Errno<c_int> {
    // SAFETY: the path is null or a string of C.
    let path = unsafe { read_path(path) }?;
    on_files(|files| files.create_folder(&files.locate_new(folder, path)?, mode)).and(DONE)
}

unsafe fn remove_at(folder: c_int, path: Path, flags: c_int) -> Errno<c_int> {
    let is_folder = flags & libc::AT_REMOVEDIR != 0;
    // SAFETY: the path is null or a string of C.
    let own = unsafe { locate_own(if is_folder { "rmdir" } else { "unlink" }, folder, path) }?;
    on_files(|files| if is_folder { files.remove_folder(&own) } else { files.remove_file(&own) }).and(DONE)
}

/// Each path comes with the folder to which it is relative.
unsafe fn rename_at(old: (c_int, Path), new: (c_int, Path), flags: c_uint) -> Errno<c_int> {
    // SAFETY: the paths are null or strings of C.
    let (from, to) = unsafe { (locate_own("rename", old.0, old.1)?, read_path(new.1)?) };
    on_files(|files| files.rename(&from, &files.locate_new(new.0, to)?.into_own("rename")?, flags)).and(DONE)
}

unsafe fn resolve(path: Path, result: *mut c_char) -> Errno<Nullable> {
    // SAFETY: the path is null or a string of C.
    let place = unsafe { locate(AT_FDCWD, path) }?;
    let path = on_files(|_| match place {
        Place::Real(path) => Ok(path.canonicalize()?),
        Place::Own(own) => Ok(fs::metadata(&own.on_disk).and(Ok(own.absolute))?),
        Place::System(file) => Ok(file.path),
    })?;

    // SAFETY: the result is null, or has PATH_MAX bytes.
    match unsafe { write_path(&path, result, if result.is_null() { 0 } else { libc::PATH_MAX as usize }) } {
        Err(libc::ERANGE) => Err(libc::ENAMETOOLONG),
        result => result,
    }
}

unsafe fn write_working_folder(buffer: *mut c_char, length: usize) -> Errno<Nullable> {
    let path = on_files(|files| Ok(files.working_folder().to_owned()))?;
    // SAFETY: the buffer is null, or has this length.
    unsafe { write_path(&path, buffer, length) }
}

/// Writes a path as getcwd(3) does: without a buffer it allocates one, of the given length unless that is 0.
unsafe fn write_path(path: &std::path::Path, buffer: *mut c_char, length: usize) -> Errno<Nullable> {
    let path = to_c_path(path);
    let bytes = path.as_bytes_with_nul();
    let length = if buffer.is_null() && length == 0 { bytes.len() } else { length };
    if length < bytes.len() {
        return Err(if length == 0 { libc::EINVAL } else { libc::ERANGE });
    }

    // SAFETY: the buffer has this length, or is null if there is no memory.
    unsafe {
        let buffer = if buffer.is_null() { libc::malloc(length) } else { buffer.cast() };
        scatter(bytes, &to_parts(buffer, length)).or(Err(libc::ENOMEM)).and(Ok(buffer))
    }
}

unsafe fn read_link(folder: c_int, path: Path, buffer: *mut c_char, length: usize) -> Errno<isize> {
    // SAFETY: the path is null or a string of C, and the buffer has this length.
    unsafe {
        match locate(folder, path)? {
            Place::Real(path) => match on_host(|kernel| Ok(find_link_target(kernel.identity, &path)))? {
                Some(target) => {
                    scatter(target.as_bytes(), &to_parts(buffer.cast(), length)).map(usize::cast_signed)
                }
                None => to_errno(real::readlink(to_c_path(&path).as_ptr(), buffer, length)),
            },
            Place::System(_) => Err(libc::EINVAL),
            Place::Own(own) => on_files(|_| Ok(fs::metadata(&own.on_disk)?)).and(Err(libc::EINVAL)),
        }
    }
}

unsafe fn change_folder(folder: c_int, path: Path) -> Errno<c_int> {
    // SAFETY: the path is null or a string of C.
    let place = unsafe { locate(folder, path) }?;
    on_files(|files| files.change_working_folder(place)).and(DONE)
}
