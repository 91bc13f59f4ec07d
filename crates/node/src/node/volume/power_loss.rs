//! Draws what survives a power loss, and makes the cached files hold exactly that.
//! The owner of the cache then rebuilds its folders from the durable names.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::content::{Content, Update, WHOLE_FILE};
use super::journal::{Change, Effect, NameChange};
use super::survival::LostChanges;
use super::{Cache, Inode, Volume};
use crate::base::hash::IndexSet;
use crate::base::rng::{Key, Stream};
use crate::base::text::format_thousands;
use crate::node::file_operation::describe_renaming;
use crate::node::machine_settings::DiskModel;
use crate::node::program_disks::DataLoss;

/// Number of partial losses that `explore` tries after each write.
pub const EXPLORED_STATES: u32 = 16;

/// Maximum number of the states for `explore` that keep a prefix of the journal and no data.
const MAX_PREFIX_STATES: u64 = 8;

/// What a power loss has undone.
#[derive(Debug)]
pub struct Losses {
    changes: Vec<Change>,
    /// The files that have lost data, each with the number of bytes.
    bytes: Vec<(Inode, u64)>,
}

/// How a report names a file that has lost data.
#[derive(Debug)]
pub struct LostFile {
    pub path: String,
    /// It follows in brackets.
    pub remark: Option<String>,
}

impl Losses {
    pub fn has_lost_names(&self) -> bool {
        self.changes.iter().any(|change| matches!(change.effect, Effect::Names(..)))
    }

    /// Returns the losses on the paths that are shown, and adds those to `paths`.
    /// The phrases follow "n1 loses", and are separated by "; ".
    pub fn describe(
        &self,
        name: &dyn Fn(Inode) -> Option<LostFile>,
        is_shown: fn(&str) -> bool,
        paths: &mut BTreeSet<String>,
    ) -> Option<String> {
        let is_named = |change: &&Change| change.paths.first().is_some_and(|path| is_shown(path));
        let (renamings, others): (Vec<_>, Vec<_>) =
            self.changes.iter().filter(is_named).partition(|change| change.paths.len() == 2);
        paths.extend(renamings.iter().chain(&others).flat_map(|change| change.paths.clone()));

        // A renaming is how programs commit, so it comes first.
        let mut phrases: IndexSet<String> = renamings.into_iter().map(describe_change).collect();
        for &(file, bytes) in &self.bytes {
            if let Some(LostFile { path, remark }) = name(file).filter(|file| is_shown(&file.path)) {
                let count = format_thousands(bytes);
                let plural = if bytes == 1 { "" } else { "s" };
                let remark = remark.map_or_default(|remark| format!(" ({remark})"));
                phrases.insert(format!("{count} unsynced byte{plural} of {path}{remark}"));
                paths.insert(path);
            }
        }
        phrases.extend(others.into_iter().map(describe_change));

        let phrases: Vec<_> = phrases.into_iter().collect();
        (!phrases.is_empty()).then(|| phrases.join("; "))
    }
}

impl<C: Cache> Volume<C> {
    /// Prepares a loss of unsynced data. Returns the generator for `lose_power`, if a random part survives.
    pub fn begin_power_loss(&mut self, loss: DataLoss, stream: &mut Stream) -> io::Result<Option<Stream>> {
        let survival = match loss {
            // In the other half of all cases, a crash loses all that was not synced.
            DataLoss::SomeUnsynced => (stream.below(2) == 1).then(|| stream.clone()),
            DataLoss::AllButState(number) => self.choose_state(u64::from(number)),
            DataLoss::AllUnsynced => None,
            DataLoss::Nothing | DataLoss::WholeDisk => unreachable!("the caller handles kills and wipes"),
        };

        self.truncated.clear();
        self.write_ends.clear();
        self.close_all()?;
        Ok(survival)
    }

    /// Prepares the state with this number from 1 on: first the longest prefixes of the journal, and then
    /// random states.
    fn choose_state(&mut self, number: u64) -> Option<Stream> {
        let length = self.journal.change_count() as u64;
        if number > length.min(MAX_PREFIX_STATES) {
            return Some(Key::new(number, "state").stream());
        }
        self.commit_first(length + 1 - number);
        None
    }

    /// Loses all that is not durable or, with a `stream`, a random part of it.
    /// The caller must rebuild its folders, and then call `end_power_loss`.
    pub fn lose_power(&mut self, mut stream: Option<Stream>) -> io::Result<Losses> {
        let model = stream.as_mut().map_or(self.model, |stream| self.commit_random_changes(stream));
        let changes = self.take_changes();
        let bytes = self.lose_writes(&changes, model, stream.as_mut())?;
        Ok(Losses { changes, bytes })
    }

    /// Frees the files and folders that have lost their last name.
    pub fn end_power_loss(&mut self, losses: &Losses) {
        self.forget_changes(&losses.changes);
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
                let tearing = self.tearing;
                self.change_content(file, |content| {
                    content.keep_random_writes(model, tearing, &lost, stream)
                });
            }
            let bytes = self.change_opened(file, Content::restore)?;
            losses.extend(bytes.filter(|bytes| *bytes > 0).map(|bytes| (file, bytes)));
        }
        Ok(losses)
    }
}

fn describe_change(change: &Change) -> String {
    let noun = match change.effect {
        Effect::Names(NameChange::Create | NameChange::Link, _) => "creation",
        Effect::Names(NameChange::Remove, _) => "removal",
        Effect::Names(NameChange::Rename | NameChange::Replace, _) => {
            return describe_renaming(&change.paths);
        }
        Effect::Content(_, ref update) if update.freed.is_empty() => "extension",
        Effect::Content(..) => "truncation",
    };
    format!("the {noun} of {}", change.paths.join(" to "))
}
