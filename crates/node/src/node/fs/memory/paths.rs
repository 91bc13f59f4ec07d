//! Resolves a path in a view, as Linux does. It changes nothing.

use std::ffi::OsStr;
use std::io::{self, ErrorKind};
use std::path::{Component, Path};
use std::sync::Arc;

use super::View;
use crate::node::fs::tree::{Tree, join};
use crate::node::volume::{Cache as _, Entry, Inode, ROOT};

/// Maximum lengths of a name and of a path, in bytes.
const MAX_NAME_BYTES: usize = 255;
const MAX_PATH_BYTES: usize = 4_095;

/// Where a path leads.
pub(super) struct Place<'a> {
    /// The folder in which its last component is looked up, and those above it.
    folder: Inode,
    ancestors: Vec<Inode>,
    pub(super) last: Component<'a>,
    pub(super) target: Option<Inode>,
    /// Whether the path ends with a slash, and so demands a folder.
    pub(super) has_slash: bool,
}

impl<'a> Place<'a> {
    /// Resolves a path that stays below the root. All but its last component must exist.
    pub(super) fn resolve(tree: &Tree, path: &'a Path) -> io::Result<Place<'a>> {
        let bytes = path.as_os_str().as_encoded_bytes();
        if bytes.contains(&0) {
            return Err(ErrorKind::InvalidInput.into());
        }
        if bytes.len() > MAX_PATH_BYTES {
            return Err(ErrorKind::InvalidFilename.into());
        }

        // `components` leaves out a last ".", with which a path is no longer the name of an entry.
        let last_part = bytes.rsplit(|byte| *byte == b'/').find(|part| !part.is_empty());
        let last_dot = (last_part.ok_or(ErrorKind::NotFound)? == b".").then_some(Component::CurDir);

        let has_slash = bytes.ends_with(b"/");
        let mut place = Place {
            folder: ROOT,
            ancestors: Vec::new(),
            last: Component::CurDir,
            target: Some(ROOT),
            has_slash,
        };
        for component in path.components().chain(last_dot) {
            place.follow(tree, component)?;
        }
        Ok(place)
    }

    /// Enters the target, and looks up the next component in it.
    fn follow(&mut self, tree: &Tree, component: Component<'a>) -> io::Result<()> {
        let folder = self.target.ok_or(ErrorKind::NotFound)?;
        let names = tree.folders.get(&folder).ok_or(ErrorKind::NotADirectory)?;
        if self.has_name() {
            self.ancestors.push(self.folder);
        } else if self.last == Component::ParentDir {
            self.ancestors.pop();
        }

        self.folder = folder;
        self.last = component;
        self.target = match component {
            Component::Normal(name) if name.len() > MAX_NAME_BYTES => {
                return Err(ErrorKind::InvalidFilename.into());
            }
            Component::Normal(name) => names.get(name).copied(),
            Component::CurDir => Some(folder),
            Component::ParentDir => self.ancestors.last().copied(),
            Component::RootDir | Component::Prefix(_) => unreachable!("the path is relative"),
        };
        Ok(())
    }

    /// Returns false if the path ends with "." or "..".
    pub(super) fn has_name(&self) -> bool {
        matches!(self.last, Component::Normal(_))
    }

    fn name(&self) -> &OsStr {
        self.last.as_os_str()
    }

    pub(super) fn is_within(&self, folder: Inode) -> bool {
        self.folder == folder || self.ancestors.contains(&folder)
    }

    /// Returns the file or folder, which must exist.
    pub(super) fn find(&self, tree: &Tree) -> io::Result<Inode> {
        let target = self.target.ok_or(ErrorKind::NotFound)?;
        if self.has_slash && !tree.is_folder(target) {
            return Err(ErrorKind::NotADirectory.into());
        }
        Ok(target)
    }

    pub(super) fn to_entry(&self, target: Option<Inode>) -> Entry {
        Entry { folder: self.folder, name: self.name().to_owned(), target }
    }

    /// Returns the path as reports write it.
    pub(super) fn describe(&self, view: &View) -> Arc<str> {
        join(&view.path_of(self.folder), self.name())
    }
}
