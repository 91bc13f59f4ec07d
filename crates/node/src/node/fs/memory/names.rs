//! The calls on paths in a view. Where several errors apply, each returns the one that Linux checks first.

use std::ffi::OsString;
use std::io::{self, ErrorKind};
use std::path::{Component, Path};
use std::sync::Arc;

use super::open_file::OpenFile;
use super::paths::Place;
use super::{SharedView, Usage, View};
use crate::base::hash::stable_hash;
use crate::node::file_operation::FileCall;
use crate::node::fs::calls::{Call, Edit, Finding, Work};
use crate::node::fs::root::Backend;
use crate::node::fs::tree::Tree;
use crate::node::fs::{File, FileType, Metadata, OpenOptions};
use crate::node::volume::{Cache as _, Entry, Inode, NameChange};

impl Backend for SharedView {
    fn open(&self, path: &Path, options: &OpenOptions) -> io::Result<File> {
        let view = &mut *self.lock();
        let place = Place::resolve(&view.tree, path)?;
        if options.read {
            note_read(view, &place);
        }
        refuse_if(options.can_create() && place.has_name() && place.has_slash, ErrorKind::IsADirectory)?;
        refuse_if(options.create_new && place.target.is_some(), ErrorKind::AlreadyExists)?;

        let inode = if options.can_create() && place.target.is_none() {
            create(view, &place, Edit::CreateFile)?
        } else {
            let inode = place.find(&view.tree)?;
            refuse_if(options.can_write() && view.tree.is_folder(inode), ErrorKind::IsADirectory)?;
            if options.truncate {
                view.resize(inode, 0);
            }
            inode
        };

        Ok(File(Arc::new(OpenFile::new(self, view, inode, options))))
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        let view = &mut *self.lock();
        let place = Place::resolve(&view.tree, path)?;
        note_read(view, &place);
        Ok(view.to_metadata(place.find(&view.tree)?))
    }

    fn list(&self, path: &Path) -> io::Result<Vec<(OsString, FileType)>> {
        let view = self.lock();
        let folder = Place::resolve(&view.tree, path)?.find(&view.tree)?;
        let names = view.tree.folders.get(&folder).ok_or(ErrorKind::NotADirectory)?;

        let mut entries: Vec<_> =
            names.iter().map(|(name, inode)| (name.clone(), view.to_metadata(*inode).file_type)).collect();
        entries.sort_by_cached_key(|(name, _)| {
            view.listing_key.with(stable_hash(&name.to_string_lossy())).stream().next_word()
        });
        Ok(entries)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let view = &mut *self.lock();
        let from = Place::resolve(&view.tree, from)?;
        let to = Place::resolve(&view.tree, to)?;
        let inode = check_renaming(&view.tree, &from, &to)?;
        if to.target == Some(inode) {
            return Ok(());
        }

        let new_path = to.describe(view);
        for (moved, path) in view.tree.list_paths(inode, Arc::clone(&new_path)) {
            view.usage(moved).path = path;
        }

        let change = if to.target.is_some() { NameChange::Replace } else { NameChange::Rename };
        let work = Work::Edit(Edit::Names(change, vec![from.to_entry(None), to.to_entry(Some(inode))]));
        let path = from.describe(view);
        view.record(Call {
            name: Some(FileCall::Rename),
            path,
            new_path: Some(new_path),
            work,
            notes: Vec::new(),
        });
        if let Some(replaced) = to.target {
            view.release_name(replaced);
        }
        Ok(())
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        let view = &mut *self.lock();
        let place = Place::resolve(&view.tree, path)?;
        let file = place.find(&view.tree)?;
        refuse_if(view.tree.is_folder(file), ErrorKind::IsADirectory)?;
        remove(view, &place, file);
        Ok(())
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        let view = &mut *self.lock();
        let place = Place::resolve(&view.tree, path)?;
        refuse_if(place.target.is_some(), ErrorKind::AlreadyExists)?;
        if view.faults.space.as_mut().is_some_and(|space| !space.claim_folder()) {
            return Err(view.refuse(place.describe(view), FileCall::Create));
        }
        create(view, &place, Edit::CreateFolder).map(drop)
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        let view = &mut *self.lock();
        let place = Place::resolve(&view.tree, path)?;
        refuse_if(place.last == Component::CurDir, ErrorKind::InvalidInput)?;
        let folder = place.find(&view.tree)?;
        check_empty_folder(&view.tree, folder)?;
        remove(view, &place, folder);
        Ok(())
    }
}

fn refuse_if(is_wrong: bool, kind: ErrorKind) -> io::Result<()> {
    if is_wrong { Err(kind.into()) } else { Ok(()) }
}

fn check_empty_folder(tree: &Tree, folder: Inode) -> io::Result<()> {
    let names = tree.folders.get(&folder).ok_or(ErrorKind::NotADirectory)?;
    refuse_if(!names.is_empty(), ErrorKind::DirectoryNotEmpty)
}

/// Returns what a renaming moves, if it is allowed.
fn check_renaming(tree: &Tree, from: &Place<'_>, to: &Place<'_>) -> io::Result<Inode> {
    refuse_if(!from.has_name() || !to.has_name(), ErrorKind::ResourceBusy)?;
    let inode = from.find(tree)?;
    refuse_if(to.has_slash && !tree.is_folder(inode), ErrorKind::NotADirectory)?;
    refuse_if(to.is_within(inode), ErrorKind::InvalidInput)?;

    if let Some(replaced) = to.target.filter(|replaced| *replaced != inode) {
        refuse_if(from.is_within(replaced), ErrorKind::DirectoryNotEmpty)?;
        if tree.is_folder(inode) {
            check_empty_folder(tree, replaced)?;
        } else {
            refuse_if(tree.is_folder(replaced), ErrorKind::IsADirectory)?;
        }
    }
    Ok(inode)
}

fn create(view: &mut View, place: &Place<'_>, to_edit: fn(Entry) -> Edit) -> io::Result<Inode> {
    let path = place.describe(view);
    view.take_pages(&path, 1)?;

    let inode = view.take_number();
    view.usages.insert(inode, Usage { path: Arc::clone(&path), name_count: 1, ..Usage::default() });
    view.record_on(path, FileCall::Create, Work::Edit(to_edit(place.to_entry(Some(inode)))));
    Ok(inode)
}

fn remove(view: &mut View, place: &Place<'_>, inode: Inode) {
    let edit = Edit::Names(NameChange::Remove, vec![place.to_entry(None)]);
    view.record_on(place.describe(view), FileCall::Remove, Work::Edit(edit));
    view.release_name(inode);
}

/// Shows the first attempt to read a path that has lost a change.
fn note_read(view: &mut View, place: &Place<'_>) {
    if view.unread_losses.is_empty() {
        return;
    }
    let path = place.describe(view);
    if view.unread_losses.remove(&*path) {
        let finding = match place.target {
            Some(inode) if view.tree.is_folder(inode) => Finding::Folder,
            Some(inode) => Finding::File { size: view.tree.size_of(inode) },
            None => Finding::Nothing,
        };
        view.record_on(path, FileCall::Read, Work::Read(finding));
    }
}
