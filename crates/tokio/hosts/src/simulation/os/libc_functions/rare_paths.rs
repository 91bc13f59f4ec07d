//! The rarer functions that read at a path. In the C library they make their system calls directly, and would
//! miss the files of a host. On a real path they all work as usual.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{c_int, c_long};

use libc::{AT_FDCWD, ENOTSUP};
use rumormill_node::fs;

use super::paths::{locate, to_c_path};
use super::{Opaque, Path, on_files, refuse, to_errno};
use crate::simulation::os::current::is_in_host;
use crate::simulation::os::file_system::Place;
use crate::simulation::os::kernel::Errno;
use crate::simulation::session::refusal::Refusal::RareFileCall;

functions! {
    // The disk of a host has no extended attributes, like some real ones.
    fn getxattr(path: Path, name: Path, value: Opaque, length: usize) -> isize,
        if is_in_host() =>
            route(AT_FDCWD, path, |path| real::getxattr(path, name, value, length), || Err(ENOTSUP));
    fn lgetxattr(path: Path, name: Path, value: Opaque, length: usize) -> isize,
        if is_in_host() =>
            route(AT_FDCWD, path, |path| real::lgetxattr(path, name, value, length), || Err(ENOTSUP));
    fn listxattr(path: Path, list: Opaque, length: usize) -> isize,
        if is_in_host() => route(AT_FDCWD, path, |path| real::listxattr(path, list, length), || Ok(0));
    fn llistxattr(path: Path, list: Opaque, length: usize) -> isize,
        if is_in_host() => route(AT_FDCWD, path, |path| real::llistxattr(path, list, length), || Ok(0));
    // It has the limits of the real root.
    fn pathconf(path: Path, name: c_int) -> c_long,
        if is_in_host() => {
            let of_root = || to_errno(real::pathconf(c"/".as_ptr(), name));
            route(AT_FDCWD, path, |path| real::pathconf(path, name), of_root)
        };

    fn [scandir, scandir64](path: Path, list: Opaque, filter: Opaque, order: Opaque) -> c_int,
        if is_in_host() =>
            refuse_own("`scandir`", AT_FDCWD, path, |path| real::scandir(path, list, filter, order));
    fn [scandirat, scandirat64](
        folder: c_int, path: Path, list: Opaque, filter: Opaque, order: Opaque
    ) -> c_int,
        if is_in_host() =>
            refuse_own("`scandirat`", folder, path, |path| real::scandir(path, list, filter, order));
    fn [ftw, ftw64](path: Path, visit: Opaque, max_open: c_int) -> c_int,
        if is_in_host() => refuse_own("`ftw`", AT_FDCWD, path, |path| real::ftw(path, visit, max_open));
    fn [nftw, nftw64](path: Path, visit: Opaque, max_open: c_int, flags: c_int) -> c_int,
        if is_in_host() =>
            refuse_own("`nftw`", AT_FDCWD, path, |path| real::nftw(path, visit, max_open, flags));
    fn inotify_add_watch(fd: c_int, path: Path, mask: u32) -> c_int,
        if is_in_host() =>
            refuse_own("`inotify_add_watch`", AT_FDCWD, path, |path| real::inotify_add_watch(fd, path, mask));
}

/// Calls `on_real` with the absolute form of a real path, and `on_own` if the host's disk has the path.
unsafe fn route<T: PartialEq + From<i8>>(
    folder: c_int,
    path: Path,
    on_real: impl FnOnce(Path) -> T,
    on_own: impl FnOnce() -> Errno<T>,
) -> Errno<T> {
    // SAFETY: the path is null or a string of C.
    match unsafe { locate(folder, path) }? {
        Place::Real(path) => to_errno(on_real(to_c_path(&path).as_ptr())),
        Place::Own(own) => on_files(|_| Ok(fs::metadata(&own.on_disk)?)).and_then(|_| on_own()),
        Place::System(_) => on_own(),
    }
}

/// Like [`route`], for a call that the host's disk lacks.
unsafe fn refuse_own(
    call: &'static str,
    folder: c_int,
    path: Path,
    on_real: impl FnOnce(Path) -> c_int,
) -> Errno<c_int> {
    // SAFETY: the path is null or a string of C.
    unsafe { route(folder, path, on_real, || refuse(RareFileCall(call))) }
}
