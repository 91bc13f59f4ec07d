//! The functions that list a folder. A real one without entries of the host keeps its real listing.
//!
//! # Safety
//! Each `unsafe fn` here needs arguments that are valid for the function of the C library which calls it.

use std::ffi::{c_char, c_int, c_long};
use std::os::unix::ffi::OsStrExt as _;
use std::ptr::null_mut;

use libc::dirent64;

use super::files::is_for_host;
use super::memory::write_value;
use super::paths::open_at;
use super::{DONE, Nullable, Opaque, Path, check_pointer, on_files};
use crate::simulation::os::current::is_in_host;
use crate::simulation::os::file_system::Entry;
use crate::simulation::os::kernel::Errno;

/// The bit that marks a `DIR*` as a [`Listing`]. A real one is aligned, so it lacks this bit.
const MARK: usize = 1;

functions! {
    fn opendir(path: Path) -> Nullable,
        if is_in_host() => {
            let flags = libc::O_RDONLY | libc::O_DIRECTORY | libc::O_CLOEXEC;
            open_at(libc::AT_FDCWD, path, flags, 0).and_then(|fd| begin(fd).inspect_err(|_| _ = libc::close(fd)))
        };
    fn fdopendir(fd: c_int) -> Nullable,
        if is_for_host(fd) => begin(fd);
    fn closedir(stream: Opaque) -> c_int,
        if is_listing(stream) => Errno::Ok(libc::close(Box::from_raw(to_listing(stream)).fd));
    fn dirfd(stream: Opaque) -> c_int,
        if is_listing(stream) => Errno::Ok((*to_listing(stream)).fd);

    fn [readdir, readdir64](stream: Opaque) -> Nullable,
        if is_listing(stream) => Errno::Ok(take_entry(to_listing(stream)).cast());
    fn [readdir_r, readdir64_r](stream: Opaque, entry: *mut dirent64, result: *mut *mut dirent64) -> c_int,
        if is_listing(stream) => copy_entry(take_entry(to_listing(stream)), entry, result);
    fn telldir(stream: Opaque) -> c_long,
        if is_listing(stream) => Errno::Ok((*to_listing(stream)).position);
    fn seekdir(stream: Opaque, position: c_long) -> (),
        if is_listing(stream) => (*to_listing(stream)).position = position as usize;
    fn rewinddir(stream: Opaque) -> (),
        if is_listing(stream) => (*to_listing(stream)).rewind();
}

/// The entries that a folder had when it was opened. It owns its descriptor.
struct Listing {
    fd: c_int,
    entries: Vec<Entry>,
    position: usize,
    /// The entry that was returned last.
    last: dirent64,
}

impl Listing {
    fn rewind(&mut self) {
        self.position = 0;
        if let Ok(contents) = on_files(|files| files.list(&files.locate(self.fd, ".".as_ref())?)) {
            self.entries = add_dots(contents.entries);
        }
    }
}

fn is_listing(stream: Opaque) -> bool {
    stream.addr() & MARK != 0
}

fn to_listing(stream: Opaque) -> *mut Listing {
    stream.map_addr(|address| address & !MARK).cast()
}

unsafe fn begin(fd: c_int) -> Errno<Nullable> {
    let entries = on_files(|files| {
        let contents = files.list(&files.locate(fd, ".".as_ref())?)?;
        Ok((!contents.is_all_real).then(|| add_dots(contents.entries)))
    });
    let Some(entries) = entries? else {
        // SAFETY: the caller gives the descriptor away.
        return check_pointer(unsafe { real::fdopendir(fd) });
    };

    // SAFETY: an entry has only integers.
    let listing = Listing { fd, entries, position: 0, last: unsafe { std::mem::zeroed() } };
    Ok(Box::into_raw(Box::new(listing)).map_addr(|address| address | MARK).cast())
}

fn add_dots(entries: Vec<Entry>) -> Vec<Entry> {
    let dots = [".", ".."].map(|name| Entry { name: name.into(), inode: 1, kind: libc::DT_DIR });
    dots.into_iter().chain(entries).collect()
}

/// Returns the next entry, which is valid until the next call, or null at the end.
unsafe fn take_entry(listing: *mut Listing) -> *mut dirent64 {
    // SAFETY: the listing is open, and only one thread uses it at a time.
    let Listing { entries, position, last, .. } = unsafe { &mut *listing };
    let Some(entry) = entries.get(*position) else { return null_mut() };
    *position += 1;

    last.d_ino = entry.inode;
    last.d_off = *position as i64;
    last.d_reclen = size_of::<dirent64>() as u16;
    last.d_type = entry.kind;
    // A name has at most 255 bytes, so a zero follows it.
    last.d_name.fill(0);
    for (place, byte) in last.d_name.iter_mut().zip(entry.name.as_bytes()) {
        *place = *byte as c_char;
    }
    last
}

unsafe fn copy_entry(next: *mut dirent64, entry: *mut dirent64, result: *mut *mut dirent64) -> Errno<c_int> {
    /// The bytes for which the caller must have room, which exclude the padding of the type.
    const ENTRY_BYTES: usize = std::mem::offset_of!(dirent64, d_name) + 256;

    // SAFETY: the caller's entry has that room, and the result is a place for a pointer.
    unsafe {
        if next.is_null() {
            return write_value(null_mut(), result).and(DONE);
        }
        entry.cast::<u8>().copy_from_nonoverlapping(next.cast(), ENTRY_BYTES);
        write_value(entry, result).and(DONE)
    }
}
