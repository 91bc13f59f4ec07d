//! Draws what survives a power loss, and makes the real folder hold exactly that.

use std::collections::BTreeMap;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::Path;
use std::{fs, io};

use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::base::rng::{Key, Stream};
use rumormill_node::base::text::format_thousands;
use rumormill_node::internal::DiskModel;

use super::content::{Content, Update, WHOLE_FILE};
use super::copies::copy_attributes;
use super::disk::{Disk, Inode, ROOT, sorted_names, walk};
use super::journal::{Change, Effect, NameChange};
use super::paths::{SHARED_MEMORY, VOLATILE_FOLDERS, is_volatile};
use super::real_folder::remove_tree;
use super::survival::LostChanges;
use crate::files::host::Leftovers;

/// Follows the lost bytes of a file whose program may have taken them for synced.
const RANGE_SYNC_REMARK: &str = " (sync_file_range makes nothing durable)";

/// Maximum number of the states for `explore` that keep a prefix of the journal and no data.
const MAX_PREFIX_STATES: u64 = 8;

impl Disk {
    /// Like `lose_power`, for the state with this number from 1 on: first the longest prefixes of the
    /// journal, and then random states.
    pub(super) fn lose_power_in_state(&mut self, number: u32) -> io::Result<Option<String>> {
        let number = u64::from(number);
        let length = self.journal.change_count() as u64;
        if number > length.min(MAX_PREFIX_STATES) {
            return self.lose_power(Some(&mut Key::new(number, "state").stream()));
        }
        self.commit_first(length + 1 - number);
        self.lose_power(None)
    }

    /// Loses all that is not durable or, with a `stream`, a random part of it.
    /// The node's processes must never run again.
    ///
    /// Returns all that is lost, in phrases that follow "n1 loses" and are separated by "; ".
    pub(super) fn lose_power(&mut self, mut stream: Option<&mut Stream>) -> io::Result<Option<String>> {
        self.truncated.clear();
        self.write_ends.clear();
        self.close_all()?;

        let mut paths = IndexMap::default();
        for (path, real) in walk(self.root())? {
            let inode = self.inode(real.ino());
            if real.is_dir() {
                self.folders.insert(inode, real);
            } else if self.files.get(&inode).is_some_and(|content| content.may_have_changed()) {
                paths.insert(inode, self.describe(&path));
            }
        }

        let model = stream.as_deref_mut().map_or(self.model, |stream| self.commit_random_changes(stream));
        let lost_changes = self.take_changes();
        let mut losses = Vec::new();
        let range_synced = std::mem::take(&mut self.range_synced);

        for (file, bytes) in self.lose_writes(&lost_changes, model, stream)? {
            if let Some(path) = paths.get(&file).filter(|path| !is_volatile(path)) {
                let count = format_thousands(bytes);
                let plural = if bytes == 1 { "" } else { "s" };
                let remark = if range_synced.contains(&file) { RANGE_SYNC_REMARK } else { "" };
                losses.push(format!("{count} unsynced byte{plural} of {path}{remark}"));
                self.unread_losses.insert(path.clone());
            }
        }

        if lost_changes.iter().any(|change| matches!(change.effect, Effect::Names(..))) {
            let root = self.root().to_owned();
            remove_tree(&root)?;
            self.rebuild(ROOT, &root, &mut IndexSet::default())?;
            self.forget_changes(&lost_changes);
        }

        self.clear_memory()?;
        let is_named = |change: &&Change| change.paths.first().is_some_and(|path| !is_volatile(path));

        // A renaming is how programs commit, so it comes first.
        let (renamings, others): (Vec<_>, Vec<_>) =
            lost_changes.iter().filter(is_named).partition(|change| change.paths.len() == 2);
        self.unread_losses.extend(renamings.iter().chain(&others).flat_map(|change| change.paths.clone()));
        losses.splice(..0, renamings.into_iter().map(describe_change));
        losses.extend(others.into_iter().map(describe_change));

        let distinct: Vec<_> = losses.into_iter().collect::<IndexSet<_>>().into_iter().collect();
        Ok((!distinct.is_empty()).then(|| distinct.join("; ")))
    }

    /// Commits a random part of the journal. Returns the model by which data survives.
    fn commit_random_changes(&mut self, stream: &mut Stream) -> DiskModel {
        // In the remaining cases the strict model does what ext4 does, so it reaches all of its states.
        if self.model == DiskModel::Strict && stream.below(4) > 0 {
            self.commit(&mut |_| stream.below(2) == 1);
            return DiskModel::Strict;
        }

        let committed_step = self.journal.committed_step;
        self.commit(&mut |change| change.step < committed_step);

        // ext4 also commits by a timer, which may have fired after any change.
        let length = self.journal.change_count() as u64;
        // A commit between two changes is what programs forget most, so it gets half of the draws.
        let count = if length >= 2 && stream.below(2) == 0 {
            1 + stream.below(length - 1)
        } else {
            length * stream.below(2)
        };
        self.commit_first(count);
        DiskModel::Ordered
    }

    fn commit_first(&mut self, count: u64) {
        let mut index = 0;
        self.commit(&mut |_| {
            index += 1;
            index <= count
        });
    }

    /// Restores the content of all files. Returns those that have lost bytes, with the number of bytes.
    fn lose_writes(
        &mut self,
        lost_changes: &[Change],
        model: DiskModel,
        mut stream: Option<&mut Stream>,
    ) -> io::Result<Vec<(Inode, u64)>> {
        let changed = self.files.iter().filter(|(_, content)| content.may_have_changed());
        let mut changed: BTreeMap<Inode, Vec<(u64, &Update)>> =
            changed.map(|(file, _)| (*file, Vec::new())).collect();
        for change in lost_changes {
            if let Effect::Content(file, update) = &change.effect {
                changed.entry(*file).or_default().push((change.step, update));
            }
        }

        let first_step = lost_changes.first().map_or(u64::MAX, |change| change.step);
        let mut losses = Vec::new();
        for (file, updates) in changed {
            if let Some(stream) = stream.as_deref_mut() {
                self.prepare_write(file, &WHOLE_FILE)?;
                let lost = LostChanges { first_step, updates: &updates };
                self.change_content(file, |content| content.keep_random_writes(model, &lost, stream));
            }
            let bytes = self.change_opened(file, Content::restore)?;
            losses.extend(bytes.filter(|bytes| *bytes > 0).map(|bytes| (file, bytes)));
        }
        Ok(losses)
    }

    /// Creates a folder with its durable entries.
    /// Under the strict model a folder can have two durable names; it keeps the first.
    fn rebuild(&mut self, folder: Inode, path: &Path, visited: &mut IndexSet<Inode>) -> io::Result<()> {
        fs::create_dir(path)?;
        self.by_real_number.insert(fs::metadata(path)?.ino(), folder);
        for (name, inode) in self.journal.list_durable_names(folder) {
            let path = path.join(&name);
            if let Some(original) = self.lower.original_of(inode) {
                symlink(original, &path)?;
                self.by_real_number.insert(fs::symlink_metadata(&path)?.ino(), inode);
            } else if self.files.contains_key(&inode) {
                fs::hard_link(self.real.hidden_link(inode), path)?;
            } else if self.folders.contains_key(&inode) && visited.insert(inode) {
                self.rebuild(inode, &path, visited)?;
            } else {
                self.drop_durable_name(folder, name);
            }
        }

        copy_attributes(&self.folders[&folder], path)
    }

    /// Removes what a machine keeps only in memory.
    fn clear_memory(&mut self) -> io::Result<()> {
        self.ipc_ids = IndexMap::default();
        self.ipc_objects = Leftovers::default();
        let folder = self.root().join(SHARED_MEMORY);
        for name in sorted_names(&folder).unwrap_or_default() {
            remove_tree(&folder.join(&name))?;
            self.change_names(NameChange::Remove, &[&folder.join(name)])?;
        }

        self.lower.boot_count += 1;
        for folder in VOLATILE_FOLDERS {
            self.undo_changes_in(folder)?;
        }

        self.commit_all();
        Ok(())
    }
}

fn describe_change(change: &Change) -> String {
    let noun = match change.effect {
        Effect::Names(NameChange::Create | NameChange::Link, _) => "creation",
        Effect::Names(NameChange::Remove, _) => "removal",
        Effect::Names(NameChange::Rename | NameChange::Replace, _) => "renaming",
        Effect::Content(_, ref update) if update.freed.is_empty() => "extension",
        Effect::Content(..) => "truncation",
    };
    format!("the {noun} of {}", change.paths.join(" to "))
}
