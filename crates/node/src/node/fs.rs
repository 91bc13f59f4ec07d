//! Files with the signatures of `std::fs`, which lose unsynced changes when a simulated node loses power.
//!
//! Set [`Node::FILES`](super::Node::FILES), and import this module in place of `std::fs`. Each node has a
//! folder of its own, its [`Root`]. Paths are relative to it, and one that leads out of it is an error.
//! `docs/guides/disks.md` has a whole node. There are no links, permissions or times.
//!
//! ```
//! use std::io::{self, Write};
//!
//! use rumormill_node::fs::{self, File, Root};
//!
//! /// Replaces the vote, so that a crash leaves the old one or the new one.
//! fn save(vote: &str) -> io::Result<()> {
//!     let mut draft = File::create("vote.new")?;
//!     draft.write_all(vote.as_bytes())?;
//!     draft.sync_all()?;
//!     fs::rename("vote.new", "vote")?;
//!     File::open(".")?.sync_all()
//! }
//!
//! // A handler needs no `Root`, because its host has chosen one.
//! Root::in_memory().run(|| {
//!     save("n2").unwrap();
//!     assert_eq!(fs::read_to_string("vote").unwrap(), "n2");
//! });
//! ```
//!
//! # Panics
//! Every call with a path panics if its thread has no root, as in a node that has not set `FILES`.

use std::io::{self, ErrorKind, Read as _, Write as _};
use std::path::Path;

pub(crate) mod calls;
pub(crate) mod damage;
pub(crate) mod disk;
pub(crate) mod faults;
mod file;
pub(crate) mod hosting;
mod listing;
mod memory;
mod options;
mod real;
mod remains;
pub(crate) mod root;
pub(crate) mod settings;
#[cfg(test)]
mod tests;
mod tree;

pub use file::File;
pub use listing::{DirEntry, FileType, Metadata, ReadDir};
pub use options::OpenOptions;
pub use real::TryLockError;
pub use root::Root;
use root::find_backend;

/// Reads a whole file.
#[track_caller]
pub fn read<P: AsRef<Path>>(path: P) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Reads a whole file, which must be UTF-8.
#[track_caller]
pub fn read_to_string<P: AsRef<Path>>(path: P) -> io::Result<String> {
    io::read_to_string(File::open(path)?)
}

/// Creates or truncates a file, and then writes to it. That is neither atomic nor synced.
#[track_caller]
pub fn write<P: AsRef<Path>, C: AsRef<[u8]>>(path: P, contents: C) -> io::Result<()> {
    File::create(path)?.write_all(contents.as_ref())
}

/// Copies the content of a file without a sync, and returns its length in bytes.
#[track_caller]
pub fn copy<P: AsRef<Path>, Q: AsRef<Path>>(from: P, to: Q) -> io::Result<u64> {
    let mut source = File::open(from)?;
    if !source.metadata()?.is_file() {
        return Err(io::Error::new(ErrorKind::InvalidInput, "only a file can be copied"));
    }
    io::copy(&mut source, &mut File::create(to)?)
}

/// Renames a file or a folder atomically, and replaces what has the new name.
/// The change is durable after a sync of the folder.
#[track_caller]
pub fn rename<P: AsRef<Path>, Q: AsRef<Path>>(from: P, to: Q) -> io::Result<()> {
    find_backend(&[from.as_ref(), to.as_ref()])?.rename(from.as_ref(), to.as_ref())
}

/// Removes the name of a file. Its open handles still work.
#[track_caller]
pub fn remove_file<P: AsRef<Path>>(path: P) -> io::Result<()> {
    find_backend(&[path.as_ref()])?.remove_file(path.as_ref())
}

/// Creates a folder. It is durable after a sync of its parent.
#[track_caller]
pub fn create_dir<P: AsRef<Path>>(path: P) -> io::Result<()> {
    find_backend(&[path.as_ref()])?.create_dir(path.as_ref())
}

/// Creates a folder and its missing parents, without a sync.
#[track_caller]
pub fn create_dir_all<P: AsRef<Path>>(path: P) -> io::Result<()> {
    let path = path.as_ref();
    let Some(parent) = path.parent() else { return find_backend(&[path]).map(drop) };

    let mut result = create_dir(path);
    if result.as_ref().is_err_and(|error| error.kind() == ErrorKind::NotFound) {
        create_dir_all(parent)?;
        result = create_dir(path);
    }
    if metadata(path).is_ok_and(|found| found.is_dir()) { Ok(()) } else { result }
}

/// Removes an empty folder.
#[track_caller]
pub fn remove_dir<P: AsRef<Path>>(path: P) -> io::Result<()> {
    find_backend(&[path.as_ref()])?.remove_dir(path.as_ref())
}

/// Removes a folder with all that is in it, one entry after the other.
#[track_caller]
pub fn remove_dir_all<P: AsRef<Path>>(path: P) -> io::Result<()> {
    for entry in read_dir(&path)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            remove_dir_all(entry.path())?;
        } else {
            remove_file(entry.path())?;
        }
    }
    remove_dir(path)
}

/// Lists a folder in no particular order. In a simulation, that order follows from the seed.
#[track_caller]
pub fn read_dir<P: AsRef<Path>>(path: P) -> io::Result<ReadDir> {
    let entries = find_backend(&[path.as_ref()])?.list(path.as_ref())?;
    Ok(ReadDir::new(path.as_ref(), entries))
}

/// Returns the type and the length of a file or a folder.
#[track_caller]
pub fn metadata<P: AsRef<Path>>(path: P) -> io::Result<Metadata> {
    find_backend(&[path.as_ref()])?.metadata(path.as_ref())
}

/// Returns whether a path leads to anything. Use this in place of `Path::exists`, which asks the real disk.
#[track_caller]
pub fn exists<P: AsRef<Path>>(path: P) -> io::Result<bool> {
    match metadata(path) {
        Ok(_) => Ok(true),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        Err(error) => Err(error),
    }
}
