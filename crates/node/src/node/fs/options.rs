//! The options with which a file is opened.

use std::io::{self, ErrorKind};
use std::path::Path;

use super::File;
use super::root::find_backend;

/// The options with which a file is opened, as in `std::fs`.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct OpenOptions {
    pub(super) read: bool,
    pub(super) write: bool,
    pub(super) append: bool,
    pub(super) truncate: bool,
    pub(super) create: bool,
    pub(super) create_new: bool,
}

impl OpenOptions {
    /// Returns options that are all off.
    pub fn new() -> OpenOptions {
        OpenOptions::default()
    }

    /// Sets whether the file can be read.
    pub fn read(&mut self, read: bool) -> &mut OpenOptions {
        self.read = read;
        self
    }

    /// Sets whether the file can be written.
    pub fn write(&mut self, write: bool) -> &mut OpenOptions {
        self.write = write;
        self
    }

    /// Sets whether every write goes to the end of the file.
    pub fn append(&mut self, append: bool) -> &mut OpenOptions {
        self.append = append;
        self
    }

    /// Sets whether a file that exists is emptied.
    pub fn truncate(&mut self, truncate: bool) -> &mut OpenOptions {
        self.truncate = truncate;
        self
    }

    /// Sets whether a missing file is created.
    pub fn create(&mut self, create: bool) -> &mut OpenOptions {
        self.create = create;
        self
    }

    /// Sets whether the file is created, and must not exist.
    pub fn create_new(&mut self, create_new: bool) -> &mut OpenOptions {
        self.create_new = create_new;
        self
    }

    /// Opens a file with these options.
    #[track_caller]
    pub fn open<P: AsRef<Path>>(&self, path: P) -> io::Result<File> {
        if let Some(conflict) = self.find_conflict() {
            return Err(io::Error::new(ErrorKind::InvalidInput, conflict));
        }
        find_backend(&[path.as_ref()])?.open(path.as_ref(), self)
    }

    pub(super) fn can_write(&self) -> bool {
        self.write || self.append
    }

    pub(super) fn can_create(&self) -> bool {
        self.create || self.create_new
    }

    fn find_conflict(&self) -> Option<&'static str> {
        if !self.can_write() && (self.can_create() || self.truncate) {
            Some("`create` and `truncate` need `write` or `append`")
        } else if !self.can_write() && !self.read {
            Some("a file must be opened with `read`, `write` or `append`")
        } else if self.append && self.truncate && !self.create_new {
            Some("`append` and `truncate` exclude each other")
        } else {
            None
        }
    }
}
