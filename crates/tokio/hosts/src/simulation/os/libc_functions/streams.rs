//! The functions that open a stream of C, or create a temporary file. Those of the C library would make
//! their system calls directly.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{CStr, c_char, c_int, c_void};

use libc::{AT_FDCWD, EINVAL, O_APPEND, O_CREAT, O_EXCL, O_RDWR, O_TRUNC, O_WRONLY};

use super::paths::{create_folder, is_change_for_host, may_change, open_at};
use super::refused::is_real_file;
use super::{Nullable, Path, check_pointer, on_files, on_host};
use crate::simulation::os::current::is_in_host;
use crate::simulation::os::file_system::is_file;
use crate::simulation::os::kernel::Errno;

/// The offset of `_fileno` in glibc's `FILE`, which is part of its binary interface on 64-bit Linux.
const DESCRIPTOR_OFFSET: usize = 112;

/// The part of a template that is replaced.
const PLACEHOLDER: &[u8] = b"XXXXXX";

functions! {
    fn [fopen, fopen64](path: Path, mode: *const c_char) -> Nullable,
        if is_in_host() || (is_for_writing(mode) && is_change_for_host(path)) => to_flags(CStr::from_ptr(mode))
            .and_then(|flags| open_at(AT_FDCWD, path, flags, 0o666))
            .and_then(|fd| open_stream(fd, mode).inspect_err(|_| _ = libc::close(fd)));
    fn fdopen(fd: c_int, mode: *const c_char) -> Nullable,
        if is_file(fd) || is_real_file(fd) => open_stream(fd, mode);

    fn [mkstemp, mkstemp64](template: *mut c_char) -> c_int,
        if is_change_for_host(template) => create_file(template, 0, 0);
    fn [mkostemp, mkostemp64](template: *mut c_char, flags: c_int) -> c_int,
        if is_change_for_host(template) => create_file(template, 0, flags);
    fn [mkstemps, mkstemps64](template: *mut c_char, suffix_length: c_int) -> c_int,
        if is_change_for_host(template) => create_file(template, suffix_length, 0);
    fn [mkostemps, mkostemps64](template: *mut c_char, suffix_length: c_int, flags: c_int) -> c_int,
        if is_change_for_host(template) => create_file(template, suffix_length, flags);
    fn mkdtemp(template: *mut c_char) -> Nullable,
        if is_change_for_host(template) =>
            try_names(template, 0, || create_folder(AT_FDCWD, template, 0o700)).and(Ok(template.cast()));
}

/// The `cookie_io_functions_t` of fopencookie(3). Our cookie is the descriptor.
#[repr(C)]
struct StreamFunctions {
    read: unsafe extern "C" fn(*mut c_void, *mut c_void, usize) -> isize,
    write: unsafe extern "C" fn(*mut c_void, *const c_void, usize) -> isize,
    seek: unsafe extern "C" fn(*mut c_void, *mut i64, c_int) -> c_int,
    close: unsafe extern "C" fn(*mut c_void) -> c_int,
}

// SAFETY: the signature is that of the C library.
unsafe extern "C" {
    fn fopencookie(cookie: *mut c_void, mode: *const c_char, functions: StreamFunctions) -> Nullable;
}

pub(super) unsafe fn is_for_writing(mode: *const c_char) -> bool {
    // SAFETY: the mode is a string of C.
    to_flags(unsafe { CStr::from_ptr(mode) }).is_ok_and(may_change)
}

fn to_flags(mode: &CStr) -> Errno<c_int> {
    let letters = mode.to_bytes().split(|byte| *byte == b',').next().unwrap_or_default();
    let access = |alone: c_int| if letters.contains(&b'+') { O_RDWR } else { alone };
    let flags = match letters.first() {
        Some(b'r') => access(libc::O_RDONLY),
        Some(b'w') => access(O_WRONLY) | O_CREAT | O_TRUNC,
        Some(b'a') => access(O_WRONLY) | O_CREAT | O_APPEND,
        Some(_) | None => return Err(EINVAL),
    };
    let flag_of = |letter: u8, flag: c_int| if letters.contains(&letter) { flag } else { 0 };
    Ok(flags | flag_of(b'x', O_EXCL) | flag_of(b'e', libc::O_CLOEXEC))
}

unsafe fn open_stream(fd: c_int, mode: *const c_char) -> Errno<Nullable> {
    let functions =
        StreamFunctions { read: read_stream, write: write_stream, seek: seek_stream, close: close_stream };
    // SAFETY: the mode is a string of C, and a new stream has a descriptor at that offset.
    unsafe {
        let flags = to_flags(CStr::from_ptr(mode))?;
        if flags & libc::O_ACCMODE != libc::O_RDONLY && is_real_file(fd) {
            on_files(|files| files.own_file("fdopen", fd).map(drop))?;
        }
        if !is_file(fd) {
            return check_pointer(real::fdopen(fd, mode));
        }

        // `fopencookie` looks for the `+` only among the first letters.
        let plain_mode = match (flags & libc::O_ACCMODE, flags & O_APPEND != 0) {
            (O_WRONLY, true) => c"a",
            (O_WRONLY, false) => c"w",
            (O_RDWR, true) => c"a+",
            (O_RDWR, false) => c"r+",
            _ => c"r",
        };
        if plain_mode == c"a" {
            libc::lseek(fd, 0, libc::SEEK_END);
        }

        let cookie = std::ptr::without_provenance_mut(fd as usize);
        let stream = check_pointer(fopencookie(cookie, plain_mode.as_ptr(), functions))?;
        // `fileno` returns this, which programs need for a sync.
        stream.byte_add(DESCRIPTOR_OFFSET).cast::<c_int>().write(fd);
        Ok(stream)
    }
}

unsafe extern "C" fn read_stream(cookie: *mut c_void, buffer: *mut c_void, length: usize) -> isize {
    // SAFETY: the buffer has this length.
    unsafe { libc::read(cookie.addr() as c_int, buffer, length) }
}

/// Writes until an error, because the stream takes a short write for one.
unsafe extern "C" fn write_stream(cookie: *mut c_void, buffer: *const c_void, length: usize) -> isize {
    let mut written = 0;
    while written < length {
        // SAFETY: the buffer has this length.
        let count =
            unsafe { libc::write(cookie.addr() as c_int, buffer.byte_add(written), length - written) };
        if count <= 0 {
            break;
        }
        written += count as usize;
    }
    written as isize
}

unsafe extern "C" fn seek_stream(cookie: *mut c_void, offset: *mut i64, origin: c_int) -> c_int {
    // SAFETY: the stream passes a place with the offset.
    unsafe {
        *offset = libc::lseek(cookie.addr() as c_int, *offset, origin);
        if *offset < 0 { -1 } else { 0 }
    }
}

unsafe extern "C" fn close_stream(cookie: *mut c_void) -> c_int {
    // SAFETY: the stream owns the descriptor.
    unsafe { libc::close(cookie.addr() as c_int) }
}

unsafe fn create_file(template: *mut c_char, suffix_length: c_int, flags: c_int) -> Errno<c_int> {
    let flags = (flags & !libc::O_ACCMODE) | O_RDWR | O_CREAT | O_EXCL;
    // SAFETY: the template is a string of C that may be changed.
    unsafe { try_names(template, suffix_length, || open_at(AT_FDCWD, template, flags, 0o600)) }
}

/// Fills the placeholder of a template with seeded letters, until `create` finds that name free.
unsafe fn try_names(
    template: *mut c_char,
    suffix_length: c_int,
    create: impl Fn() -> Errno<c_int>,
) -> Errno<c_int> {
    // SAFETY: the template is a string of C.
    let bytes = unsafe { CStr::from_ptr(template) }.to_bytes();
    let end = usize::try_from(suffix_length).ok().and_then(|length| bytes.len().checked_sub(length));
    let start = end.and_then(|end| bytes[..end].strip_suffix(PLACEHOLDER)).ok_or(EINVAL)?.len();

    loop {
        for index in start..start + PLACEHOLDER.len() {
            let letter = b'a' + on_host(|kernel| Ok(kernel.rng.below(26)))? as u8;
            // SAFETY: the index lies within the template, which may be changed.
            unsafe { template.add(index).write(letter as c_char) };
        }
        match create() {
            Err(libc::EEXIST) => {}
            result => return result,
        }
    }
}
