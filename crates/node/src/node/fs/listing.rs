//! What a node can learn about files without opening them: their names, types and lengths.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{io, vec};

/// The type of an entry of a folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct FileType(pub(super) Kind);

/// Only a real folder can have the last two, and only if another program has put them there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Kind {
    File,
    Folder,
    Link,
    Other,
}

impl FileType {
    /// Returns whether it is a regular file.
    pub fn is_file(&self) -> bool {
        self.0 == Kind::File
    }

    /// Returns whether it is a folder.
    pub fn is_dir(&self) -> bool {
        self.0 == Kind::Folder
    }

    /// Returns whether it is a symbolic link, which this module neither creates nor follows.
    pub fn is_symlink(&self) -> bool {
        self.0 == Kind::Link
    }
}

/// The type and the length of a file or a folder.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Metadata {
    pub(super) file_type: FileType,
    pub(super) length: u64,
    /// `None` for a real file.
    pub(super) inode: Option<u64>,
}

impl Metadata {
    /// Returns the type.
    pub fn file_type(&self) -> FileType {
        self.file_type
    }

    /// Returns whether it is a regular file.
    pub fn is_file(&self) -> bool {
        self.file_type.is_file()
    }

    /// Returns whether it is a folder.
    pub fn is_dir(&self) -> bool {
        self.file_type.is_dir()
    }

    /// Returns the length of a file in bytes.
    #[expect(clippy::len_without_is_empty, reason = "the type of `std::fs` has no such method")]
    pub fn len(&self) -> u64 {
        self.length
    }
}

/// An iterator over the entries that a folder had when it was listed.
#[derive(Debug)]
#[non_exhaustive]
pub struct ReadDir {
    folder: PathBuf,
    entries: vec::IntoIter<(OsString, FileType)>,
}

impl ReadDir {
    pub(super) fn new(folder: &Path, entries: Vec<(OsString, FileType)>) -> ReadDir {
        ReadDir { folder: folder.to_owned(), entries: entries.into_iter() }
    }
}

impl Iterator for ReadDir {
    type Item = io::Result<DirEntry>;

    fn next(&mut self) -> Option<io::Result<DirEntry>> {
        let (name, file_type) = self.entries.next()?;
        Some(Ok(DirEntry { path: self.folder.join(&name), name, file_type }))
    }
}

/// An entry of a folder.
#[derive(Debug)]
#[non_exhaustive]
pub struct DirEntry {
    path: PathBuf,
    name: OsString,
    file_type: FileType,
}

impl DirEntry {
    /// Returns the path that was listed, joined with the entry's name.
    pub fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// Returns the entry's name.
    pub fn file_name(&self) -> OsString {
        self.name.clone()
    }

    /// Returns the type that the entry had when it was listed.
    pub fn file_type(&self) -> io::Result<FileType> {
        Ok(self.file_type)
    }

    /// Returns the type and the length that the entry has now.
    #[track_caller]
    pub fn metadata(&self) -> io::Result<Metadata> {
        super::metadata(&self.path)
    }
}
