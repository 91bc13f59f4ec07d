//! Folders and files in memory. A simulated node has two such trees: the one that its handlers see, and the
//! cache of its volume, which gets the same edits later. This module checks nothing.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::io;
use std::ops::Range;
use std::sync::Arc;

use super::calls::Edit;
use crate::base::text::printable;
use crate::node::volume::{Cache, CachedFile, Entry, Image, Inode, PageVisitor, ROOT, SharedPage};

/// The path by which reports name the root.
pub(super) const ROOT_PATH: &str = ".";

/// Clones share the pages of their files until one changes them.
#[derive(Clone, Debug)]
pub(super) struct Tree {
    pub(super) folders: BTreeMap<Inode, BTreeMap<OsString, Inode>>,
    pub(super) files: BTreeMap<Inode, Image>,
}

impl Tree {
    pub(super) fn new() -> Tree {
        Tree { folders: BTreeMap::from([(ROOT, BTreeMap::new())]), files: BTreeMap::new() }
    }

    /// Applies an edit. Its file may be missing, because a volume forgets a removed file even if it is open.
    pub(super) fn apply(&mut self, edit: &Edit) {
        match edit {
            Edit::CreateFile(entry) => {
                self.files.extend(entry.target.map(|file| (file, Image::default())));
                self.set_entry(entry);
            }
            Edit::CreateFolder(entry) => {
                self.folders.extend(entry.target.map(|folder| (folder, BTreeMap::new())));
                self.set_entry(entry);
            }
            Edit::Names(_, entries) => {
                for entry in entries {
                    self.set_entry(entry);
                }
            }
            Edit::Write { file, offset, bytes } => {
                if let Some(image) = self.files.get_mut(file) {
                    image.write(bytes, *offset);
                }
            }
            Edit::Resize { file, size } => {
                if let Some(image) = self.files.get_mut(file) {
                    image.resize(*size);
                }
            }
        }
    }

    fn set_entry(&mut self, Entry { folder, name, target }: &Entry) {
        let names = self.folders.get_mut(folder).expect("a path has led to the folder");
        match target {
            Some(target) => names.insert(name.clone(), *target),
            None => names.remove(name),
        };
    }

    pub(super) fn size_of(&self, file: Inode) -> u64 {
        self.files.get(&file).map_or(0, |image| image.size)
    }

    /// Returns `top` and all that is in it, with their paths. A power loss can leave a file with two names.
    pub(super) fn list_paths(&self, top: Inode, path: Arc<str>) -> Vec<(Inode, Arc<str>)> {
        let mut found = Vec::new();
        let mut pending = vec![(top, path)];
        while let Some((inode, path)) = pending.pop() {
            for (name, child) in self.folders.get(&inode).into_iter().flatten() {
                pending.push((*child, join(&path, name)));
            }
            found.push((inode, path));
        }
        found
    }
}

/// Returns the path by which reports name an entry of a folder.
pub(super) fn join(folder: &str, name: &OsStr) -> Arc<str> {
    let name = printable(&name.to_string_lossy());
    if folder == ROOT_PATH { name.into() } else { format!("{folder}/{name}").into() }
}

impl Cache for Tree {
    fn open(&mut self, file: Inode) -> io::Result<Option<Box<dyn CachedFile + '_>>> {
        let Some(image) = self.files.get_mut(&file) else { return Ok(None) };
        Ok(Some(Box::new(CachedImage(image))))
    }

    fn is_folder(&self, inode: Inode) -> bool {
        self.folders.contains_key(&inode)
    }

    fn forget(&mut self, inode: Inode) {
        self.folders.remove(&inode);
        self.files.remove(&inode);
    }
}

struct CachedImage<'a>(&'a mut Image);

impl CachedFile for CachedImage<'_> {
    fn size(&self) -> io::Result<u64> {
        Ok(self.0.size)
    }

    fn read_page(&self, number: u64) -> io::Result<SharedPage> {
        Ok(self.0.share_page(number))
    }

    fn visit_pages(&self, pages: &Range<u64>, visit: &mut PageVisitor<'_>) -> io::Result<()> {
        self.0.pages_in(pages).try_for_each(|(number, page)| visit(number, page))
    }

    fn write_at(&mut self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.0.write(bytes, offset);
        Ok(())
    }

    fn resize(&mut self, size: u64) -> io::Result<()> {
        self.0.resize(size);
        Ok(())
    }
}
