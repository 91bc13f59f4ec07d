//! The journal of a disk: changes of folders, and of the sizes and blocks of files, wait here until a commit
//! makes them durable.
//!
//! In the ordered model these changes are the running transaction of ext4.
//! Steps order all changes and syncs of a disk.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;

use super::content::Update;
use super::{Cache, Inode, Volume};
use crate::base::hash::IndexMap;

/// Number of changes at which the journal is committed without a sync.
/// It limits memory, and the time that a sync takes to compute.
const MAX_CHANGES: usize = 4_096;

/// Number of written pages in the changes at which the same happens.
const MAX_PAGES: usize = 16_384;

#[derive(Debug, Default)]
pub struct Journal {
    step: u64,
    /// The step of the last sync, or of the last change other than an append.
    last_event: u64,
    /// The step up to which ext4 has committed all changes. The strict model may still lose some of them.
    pub(super) committed_step: u64,
    /// The durable entries of each folder, each with the step that has set it.
    /// `None` keeps an earlier change from undoing a removal.
    names: IndexMap<Inode, BTreeMap<OsString, (u64, Option<Inode>)>>,
    /// Changes that are not durable yet, in the order in which they become so.
    changes: Vec<Change>,
    /// How many entries in `names` and `changes` lead to each file or folder.
    /// An open file without a name counts as one.
    references: IndexMap<Inode, u32>,
}

#[derive(Debug)]
pub(super) struct Change {
    pub(super) step: u64,
    /// The paths as a report names them: one, two for a renaming, and none if it names only the lost bytes.
    pub(super) paths: Vec<String>,
    pub(super) effect: Effect,
}

#[derive(Debug)]
pub(super) enum Effect {
    /// Sets or removes entries of folders, atomically.
    Names(NameChange, Vec<Entry>),
    Content(Inode, Update),
}

/// A name in a folder, and what it leads to after a change.
#[derive(Clone, Debug)]
pub struct Entry {
    pub folder: Inode,
    pub name: OsString,
    pub target: Option<Inode>,
}

/// What a successful call has done to its paths.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NameChange {
    Create,
    Link,
    Remove,
    Rename,
    /// A renaming to a name that existed.
    Replace,
}

impl Change {
    /// Returns whether this changes the entries of that folder, or the content of that file.
    pub(super) fn concerns(&self, inode: Inode) -> bool {
        match &self.effect {
            Effect::Names(_, entries) => entries.iter().any(|entry| entry.folder == inode),
            Effect::Content(file, _) => *file == inode,
        }
    }

    fn count_pages(&self) -> usize {
        match &self.effect {
            Effect::Names(..) => 0,
            Effect::Content(_, update) => update.pages.len(),
        }
    }
}

impl Journal {
    pub(super) fn next_step(&mut self) -> u64 {
        self.step += 1;
        self.step
    }

    /// Returns the step of a sync.
    pub(super) fn next_event(&mut self) -> u64 {
        self.last_event = self.next_step();
        self.last_event
    }

    pub(super) fn last_event(&self) -> u64 {
        self.last_event
    }

    pub(super) fn add_reference(&mut self, target: Inode) {
        *self.references.entry(target).or_default() += 1;
    }

    pub fn has_reference(&self, target: Inode) -> bool {
        self.references.contains_key(&target)
    }

    pub(super) fn change_count(&self) -> usize {
        self.changes.len()
    }

    /// Adds an entry that was there before the run.
    pub fn add_durable_name(&mut self, folder: Inode, name: OsString, target: Inode) {
        self.names.entry(folder).or_default().insert(name, (0, Some(target)));
        self.add_reference(target);
    }

    pub fn list_durable_names(&self, folder: Inode) -> Vec<(OsString, Inode)> {
        let entries = self.names.get(&folder).into_iter().flatten();
        entries.filter_map(|(name, (_, target))| Some((name.clone(), (*target)?))).collect()
    }

    /// Returns what an entry of a folder leads to after all recorded changes.
    fn look_up(&self, folder: Inode, name: &OsString) -> Option<Inode> {
        let mut entries = self.changes.iter().rev().flat_map(|change| match &change.effect {
            Effect::Names(_, entries) => entries.as_slice(),
            Effect::Content(..) => &[],
        });
        match entries.find(|entry| entry.folder == folder && entry.name == *name) {
            Some(entry) => entry.target,
            None => self.names.get(&folder)?.get(name)?.1,
        }
    }

    /// Records the pages that a sync writes, and returns the step of that change. It goes before the sizes of
    /// the appends that have just been made: nothing has come between those and the sync, so no commit has
    /// one without the other.
    pub(super) fn record_sync_write(&mut self, file: Inode, update: Update) -> u64 {
        let earlier = self.changes.iter().rposition(|change| change.step <= self.last_event);
        let step = self.next_step();
        let change = Change { step, paths: Vec::new(), effect: Effect::Content(file, update) };
        self.changes.insert(earlier.map_or(0, |index| index + 1), change);
        step
    }

    /// Removes the pages from the change with this step, and keeps its size.
    pub(super) fn drop_data(&mut self, step: u64) {
        if let Some(Change { effect: Effect::Content(_, update), .. }) =
            self.changes.iter_mut().find(|change| change.step == step)
        {
            update.pages.clear();
        }
    }

    /// Removes the write of a sync, and the sizes of the appends to its file that it has gone before.
    pub(super) fn withdraw(&mut self, file: Inode, step: u64) {
        let Some(index) = self.changes.iter().position(|change| change.step == step) else { return };
        self.changes
            .extract_if(index.., |change| change.step <= step && change.concerns(file))
            .for_each(drop);
    }
}

impl<C: Cache> Volume<C> {
    /// Records what a call has done to these entries. A report names it by the paths.
    pub fn change_names(
        &mut self,
        change: NameChange,
        paths: Vec<String>,
        entries: Vec<Entry>,
    ) -> io::Result<()> {
        // After an exchange, both names lead somewhere.
        if let (NameChange::Replace, [Entry { target: None, .. }, Entry { target: Some(file), .. }]) =
            (change, &entries[..])
        {
            self.allocate_delayed_pages(*file)?;
        }

        for entry in &entries {
            let old_target = if change == NameChange::Create {
                None
            } else {
                self.journal.look_up(entry.folder, &entry.name)
            };

            // A renaming does nothing if both names lead to the same file.
            if old_target.is_some() && old_target == entry.target {
                return Ok(());
            }

            for inode in old_target.into_iter().chain(entry.target) {
                self.mark_changed(inode);
            }
        }

        for target in entries.iter().filter_map(|entry| entry.target) {
            // The first name of a file takes over the reference of its descriptor.
            if !self.nameless.remove(&target) {
                self.journal.add_reference(target);
            }
        }

        let step = self.journal.next_event();
        self.record(step, paths, Effect::Names(change, entries));
        Ok(())
    }

    /// Records a change of the content of a file. A report names it by these paths.
    pub(super) fn record_update(&mut self, file: Inode, step: u64, paths: Vec<String>, update: Update) {
        let has_pages = !update.pages.is_empty();
        self.journal.next_event();
        self.record(step, paths, Effect::Content(file, update));
        if has_pages && self.journal.changes.iter().map(Change::count_pages).sum::<usize>() >= MAX_PAGES {
            self.commit_all();
        }
    }

    /// Records the size after an append.
    pub(super) fn record_append(&mut self, file: Inode, step: u64, growth: Update) {
        self.record(step, Vec::new(), Effect::Content(file, growth));
    }

    fn record(&mut self, step: u64, paths: Vec<String>, effect: Effect) {
        self.journal.changes.push(Change { step, paths, effect });
        if self.journal.changes.len() >= MAX_CHANGES {
            self.commit_all();
        }
    }

    pub fn commit_all(&mut self) {
        self.journal.committed_step = self.journal.next_event();
        self.commit(&mut |_| true);
    }

    /// Makes the selected changes durable.
    pub(super) fn commit(&mut self, is_selected: &mut dyn FnMut(&Change) -> bool) {
        let changes: Vec<Change> =
            self.journal.changes.extract_if(.., |change| is_selected(change)).collect();
        let mut released = Vec::new();
        for Change { step, effect, .. } in changes {
            match effect {
                Effect::Names(_, entries) => {
                    released.extend(entries.into_iter().filter_map(|entry| self.commit_entry(entry, step)));
                }
                Effect::Content(file, update) => {
                    _ = self.change_content(file, |content| content.commit(update, step))
                }
            }
        }

        self.release(released);
    }

    /// Makes an entry durable, unless a later one is. Returns the target that has lost a reference.
    fn commit_entry(&mut self, Entry { folder, name, target }: Entry, step: u64) -> Option<Inode> {
        let names = self.journal.names.entry(folder).or_default();
        if names.get(&name).is_some_and(|(set_at, _)| *set_at > step) {
            return target;
        }

        let is_last_word = self.journal.changes.first().is_none_or(|change| change.step > step);
        let old = if target.is_none() && is_last_word {
            names.remove(&name)
        } else {
            names.insert(name, (step, target))
        };
        old?.1
    }

    pub fn drop_durable_name(&mut self, folder: Inode, name: OsString) {
        let step = self.journal.next_step();
        let target = self.commit_entry(Entry { folder, name, target: None }, step);
        self.release(target.into_iter().collect::<Vec<_>>());
    }

    /// Removes and returns the changes that are not durable.
    /// The caller must undo them, and then call `forget_changes`.
    pub(super) fn take_changes(&mut self) -> Vec<Change> {
        std::mem::take(&mut self.journal.changes)
    }

    pub(super) fn forget_changes(&mut self, changes: &[Change]) {
        for change in changes {
            if let Effect::Names(_, entries) = &change.effect {
                self.release(entries.iter().filter_map(|entry| entry.target).collect());
            }
        }
    }

    /// Drops one reference to each of these. Frees what has no name, and what no power loss can bring back.
    pub(super) fn release(&mut self, mut inodes: Vec<Inode>) {
        while let Some(inode) = inodes.pop() {
            let Some(count) = self.journal.references.get_mut(&inode) else { continue };
            *count -= 1;
            if *count > 0 {
                continue;
            }

            self.journal.references.swap_remove(&inode);
            self.cache.forget(inode);
            self.truncated.remove(&inode);

            let entries = self.journal.names.swap_remove(&inode).unwrap_or_default();
            inodes.extend(entries.into_values().filter_map(|(_, target)| target));
            if let Some(content) = self.files.remove(&inode) {
                self.used_pages -= content.extents.count();
            }
        }
    }
}
