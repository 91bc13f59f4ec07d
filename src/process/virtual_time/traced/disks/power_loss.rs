//! Draws what survives a power loss, and makes the real folder hold exactly that.

use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::Path;

use rumormill_core::internal::DiskModel;

use super::super::host::Leftovers;
use super::content::Survival;
use super::copies::copy_attributes;
use super::disk::{Disk, Inode, ROOT, sorted_names, walk};
use super::journal::{Change, Effect, NameChange};
use super::paths::{SHARED_MEMORY, is_volatile};
use super::real_folder::remove_tree;
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::rng::Stream;
use crate::base::text::format_thousands;

/// Maximum number of losses of one power loss that a report names.
const MAX_NAMED_LOSSES: usize = 3;

impl Disk {
    /// Loses all that is not durable or, with a `stream`, a random part of it. The node's processes must never run again.
    ///
    /// Returns what is lost, in words that follow "n1 loses".
    pub(super) fn lose_power(&mut self, mut stream: Option<&mut Stream>) -> io::Result<Option<String>> {
        let mut paths = IndexMap::default();
        for (path, real) in walk(self.root())? {
            let inode = self.inode(real.ino());
            if real.is_dir() {
                self.folders.insert(inode, real);
            } else if self.files.get(&inode).is_some_and(|content| content.may_have_changed()) {
                paths.insert(inode, self.describe(&path));
            }
        }
        stream.take_if(|stream| !self.commit_random_changes(stream));
        let lost_changes = self.take_changes();
        let mut losses = Vec::new();
        for (file, bytes) in self.lose_writes(&lost_changes, stream)? {
            if let Some(path) = paths.get(&file).filter(|path| !is_volatile(path)) {
                let plural = if bytes == 1 { "" } else { "s" };
                losses.push(format!("{} unsynced byte{plural} of {path}", format_thousands(bytes)));
            }
        }
        if lost_changes.iter().any(|change| matches!(change.effect, Effect::Names(..))) {
            let root = self.root().to_owned();
            remove_tree(&root)?;
            self.rebuild(ROOT, &root, &mut IndexSet::default())?;
            self.forget_changes(&lost_changes);
        }
        self.clear_memory()?;
        losses
            .extend(lost_changes.iter().filter(|change| !is_volatile(&change.paths[0])).map(describe_change));
        Ok(summarize(losses))
    }

    /// Commits a random part of the journal. Returns whether unsynced data may survive, too.
    fn commit_random_changes(&mut self, stream: &mut Stream) -> bool {
        if self.model == DiskModel::Strict {
            self.commit(&mut |_| stream.below(2) == 1);
            return true;
        }
        // Data survives only with the whole journal, because it may depend on any earlier change.
        let length = self.journal.change_count() as u64;
        let keeps_data = length == 0 || stream.below(2) == 1;
        let (count, mut index) = (if keeps_data { length } else { 1 + stream.below(length) }, 0);
        self.commit(&mut |_| {
            index += 1;
            index <= count
        });
        keeps_data
    }

    /// Restores the content of all files. Returns those that have lost bytes, with the number of bytes.
    fn lose_writes(
        &mut self,
        lost_changes: &[Change],
        mut stream: Option<&mut Stream>,
    ) -> io::Result<Vec<(Inode, u64)>> {
        let resized_file = |change: &Change| match change.effect {
            Effect::Resize(file, _) => Some(file),
            Effect::Names(..) => None,
        };
        let resized: IndexSet<Inode> = lost_changes.iter().filter_map(resized_file).collect();
        let changed =
            self.files.iter().filter(|(file, content)| content.may_have_changed() || resized.contains(*file));
        let changed: Vec<Inode> = changed.map(|(file, _)| *file).collect();
        let (step, mut losses) = (self.journal.next_step(), Vec::new());
        for file in changed {
            let Some(opened) = self.open(file)? else { continue };
            let survival = match stream.as_deref_mut().filter(|_| !resized.contains(&file)) {
                None => Survival::None,
                Some(stream) => match stream.below(3) {
                    0 => Survival::None,
                    1 => Survival::Some(self.model, stream),
                    _ => Survival::All,
                },
            };
            let bytes = self.change_content(file, |content| content.lose_power(&opened, survival, step));
            losses.extend(bytes.transpose()?.filter(|bytes| *bytes > 0).map(|bytes| (file, bytes)));
        }
        Ok(losses)
    }

    /// Creates a folder with its durable entries. Under the strict model a folder can have two durable names; it keeps the first.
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
        (self.ipc_ids, self.ipc_objects) = (IndexMap::default(), Leftovers::default());
        let folder = self.root().join(SHARED_MEMORY);
        for name in sorted_names(&folder).unwrap_or_default() {
            remove_tree(&folder.join(&name))?;
            self.change_names(NameChange::Remove, &[&folder.join(name)])?;
        }
        self.clear_run_folder()?;
        self.commit(&mut |_| true);
        Ok(())
    }
}

fn describe_change(change: &Change) -> String {
    let noun = match change.effect {
        Effect::Names(NameChange::Create | NameChange::Link, _) => "creation",
        Effect::Names(NameChange::Remove, _) => "removal",
        Effect::Names(NameChange::Rename | NameChange::Replace, _) => "renaming",
        Effect::Resize(_, change) if change.to > change.from => "extension",
        Effect::Resize(..) => "truncation",
    };
    format!("the {noun} of {}", change.paths.join(" to "))
}

/// Joins the first different losses to a phrase.
fn summarize(losses: Vec<String>) -> Option<String> {
    let mut losses = Vec::from_iter(IndexSet::from_iter(losses));
    if losses.len() > MAX_NAMED_LOSSES {
        let count = losses.split_off(MAX_NAMED_LOSSES - 1).len();
        losses.push(format!("{} other changes", format_thousands(count as u64)));
    }
    let last = losses.pop()?;
    Some(if losses.is_empty() { last } else { format!("{} and {last}", losses.join(", ")) })
}
