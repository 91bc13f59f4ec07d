//! Chooses the synced bytes that a fault damages. This module does not know when that happens.
//!
//! No program can tell damage in the last synced write of a file from a write that a crash has torn. So a
//! write is hit only once a later one to its file has been synced, or the file has been renamed.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use super::calls::Edit;
use super::tree::{ROOT_PATH, Tree};
use crate::base::rng::Stream;
use crate::base::text::{format_count, format_thousands};
use crate::node::adapters::{FLIPPED_BIT, LOST_WRITE, ZEROED_BLOCK};
use crate::node::volume::{Inode, NameChange, ROOT};

/// Maximum number of the latest writes that can be hit, and of the first bytes of each.
const MAX_WRITES: usize = 512;
const MAX_WRITE_BYTES: usize = 16 * 1_024;

/// The bytes of a block that is zeroed.
const SECTOR_BYTES: u64 = 512;

/// What happens to the bytes of a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DamageKind {
    FlippedBit,
    ZeroedBlock,
    /// The file has what it had before the write.
    LostWrite,
}

impl DamageKind {
    /// Returns the name of the rare path that causes it.
    pub fn to_path(self) -> &'static str {
        match self {
            DamageKind::FlippedBit => FLIPPED_BIT,
            DamageKind::ZeroedBlock => ZEROED_BLOCK,
            DamageKind::LostWrite => LOST_WRITE,
        }
    }
}

/// The bytes of one write, as they should be and as they are.
#[derive(Clone, Debug)]
pub struct Damage {
    kind: DamageKind,
    pub(super) path: Arc<str>,
    pub(super) file: Inode,
    pub(super) offset: u64,
    pub(super) good: Vec<u8>,
    pub(super) bad: Vec<u8>,
}

impl Damage {
    /// Returns whether the file still has the bad bytes.
    pub(super) fn is_in(&self, tree: &Tree) -> bool {
        read_bytes(tree, self.file, self.offset, self.bad.len()) == self.bad
    }

    /// Returns words that follow "n1 loses".
    pub(super) fn describe(&self) -> String {
        let differs = |index: &usize| self.good[*index] != self.bad[*index];
        let first = (0..self.good.len()).find(differs).unwrap_or(0);
        let last = (0..self.good.len()).rfind(differs).unwrap_or(0);

        let bytes = format_count((last + 1 - first) as u64, "synced byte");
        let offset = format_thousands(self.offset + first as u64);
        format!("{bytes} of {} at offset {offset} ({})", self.path, self.kind.to_path())
    }
}

struct PastWrite {
    file: Inode,
    offset: u64,
    before: Vec<u8>,
    after: Vec<u8>,
    /// The number of syncs of its file that had begun before it.
    sync_count: u64,
}

/// The numbers of the syncs of a file.
#[derive(Clone, Copy, Default)]
struct SyncCounts {
    begun: u64,
    /// Those that had begun when one has last succeeded.
    ended: u64,
    ended_at_rename: u64,
}

/// The latest writes of a disk.
#[derive(Default)]
pub(super) struct WriteLog {
    writes: VecDeque<PastWrite>,
    syncs: BTreeMap<Inode, SyncCounts>,
}

impl WriteLog {
    /// Notes an edit before it is applied to these files.
    pub(super) fn note_edit(&mut self, edit: &Edit, tree: &Tree) {
        match edit {
            Edit::Write { file, offset, bytes } => {
                let after = bytes[..bytes.len().min(MAX_WRITE_BYTES)].to_vec();
                let mut before = read_bytes(tree, *file, *offset, after.len());
                before.resize(after.len(), 0);

                if self.writes.len() == MAX_WRITES {
                    self.writes.pop_front();
                }
                let sync_count = self.counts_of(*file).begun;
                self.writes.push_back(PastWrite { file: *file, offset: *offset, before, after, sync_count });
            }
            Edit::Names(NameChange::Rename | NameChange::Replace, entries) => {
                for file in entries.iter().filter_map(|entry| entry.target) {
                    let counts = self.counts_of(file);
                    counts.ended_at_rename = counts.ended;
                }
            }
            Edit::Names(..) | Edit::Resize { .. } | Edit::CreateFile(_) | Edit::CreateFolder(_) => {}
        }
    }

    pub(super) fn begin_sync(&mut self, file: Inode) {
        self.counts_of(file).begun += 1;
    }

    pub(super) fn end_sync(&mut self, file: Inode) {
        let counts = self.counts_of(file);
        counts.ended = counts.begun;
    }

    fn counts_of(&mut self, file: Inode) -> &mut SyncCounts {
        self.syncs.entry(file).or_default()
    }

    /// Draws damage for the files that a power loss has left, if any write can be hit.
    pub(super) fn draw_damage(&self, kind: DamageKind, tree: &Tree, stream: &mut Stream) -> Option<Damage> {
        let paths: BTreeMap<_, _> = tree.list_paths(ROOT, ROOT_PATH.into()).into_iter().collect();
        let mut writes = self.list_settled_writes(tree);
        writes.retain(|write| paths.contains_key(&write.file));
        if writes.is_empty() {
            return None;
        }

        let first = stream.below(writes.len() as u64) as usize;
        writes.rotate_left(first);
        writes.into_iter().find_map(|write| {
            let bad = write.draw_bad_bytes(kind, stream);
            let path = Arc::clone(&paths[&write.file]);
            let PastWrite { file, offset, ref after, .. } = *write;
            (bad != *after).then(|| Damage { kind, path, file, offset, good: after.clone(), bad })
        })
    }

    /// Returns the writes whose bytes are still in their files, and cannot be taken for torn ones.
    fn list_settled_writes(&self, tree: &Tree) -> Vec<&PastWrite> {
        let is_intact = |write: &&PastWrite| {
            write.before != write.after
                && read_bytes(tree, write.file, write.offset, write.after.len()) == write.after
        };
        let mut writes: Vec<_> = self.writes.iter().filter(is_intact).collect();

        // For each file, the number of syncs before which a write must have been made.
        let mut limits: BTreeMap<_, _> =
            self.syncs.iter().map(|(file, it)| (*file, it.ended_at_rename)).collect();
        for write in writes.iter().filter(|write| write.sync_count < self.syncs[&write.file].ended) {
            limits.entry(write.file).and_modify(|limit| *limit = write.sync_count.max(*limit));
        }

        writes.retain(|write| write.sync_count < limits[&write.file]);
        writes
    }
}

impl PastWrite {
    fn draw_bad_bytes(&self, kind: DamageKind, stream: &mut Stream) -> Vec<u8> {
        let mut bytes = self.after.clone();
        let index = stream.below(bytes.len() as u64);
        match kind {
            DamageKind::FlippedBit => bytes[index as usize] ^= 1 << stream.below(8),
            DamageKind::ZeroedBlock => {
                let sector = (self.offset + index) / SECTOR_BYTES;
                for (offset, byte) in (self.offset..).zip(&mut bytes) {
                    if offset / SECTOR_BYTES == sector {
                        *byte = 0;
                    }
                }
            }
            DamageKind::LostWrite => bytes.clone_from(&self.before),
        }
        bytes
    }
}

/// Returns up to so many bytes of a file, and none if it is missing.
fn read_bytes(tree: &Tree, file: Inode, offset: u64, length: usize) -> Vec<u8> {
    let mut bytes = vec![0; length];
    let count = tree.files.get(&file).map_or(0, |image| image.read(&mut bytes, offset));
    bytes.truncate(count);
    bytes
}
