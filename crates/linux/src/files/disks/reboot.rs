//! Makes the real folder of a disk hold exactly what has survived a power loss.

use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::Path;
use std::{fs, io};

use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::base::rng::Stream;
use rumormill_node::node::program_disks::DataLoss;
use rumormill_node::node::volume::{Inode, LostFile, NameChange, ROOT};

use super::copies::copy_attributes;
use super::disk::{Disk, sorted_names, walk};
use super::paths::{SHARED_MEMORY, VOLATILE_FOLDERS, is_volatile};
use super::real_folder::remove_tree;
use crate::files::host::Leftovers;

/// Follows the lost bytes of a file whose program may have taken them for synced.
const RANGE_SYNC_REMARK: &str = "sync_file_range makes nothing durable";

impl Disk {
    /// Loses unsynced changes, and returns them in words. The node's processes must never run again.
    pub(super) fn lose_power(&mut self, loss: DataLoss, stream: &mut Stream) -> io::Result<Option<String>> {
        let survival = self.volume.begin_power_loss(loss, stream)?;

        let mut paths = IndexMap::default();
        for (path, real) in walk(self.root())? {
            let inode = self.inode(real.ino());
            if real.is_dir() {
                self.volume.cache.folders.insert(inode, real);
            } else if self.volume.has_unsynced_data(inode) {
                paths.insert(inode, self.describe(&path));
            }
        }

        let losses = self.volume.lose_power(survival)?;
        let range_synced = std::mem::take(&mut self.range_synced);
        let name = |file| {
            let remark = range_synced.contains(&file).then(|| RANGE_SYNC_REMARK.to_owned());
            Some(LostFile { path: paths.get(&file)?.clone(), remark })
        };
        let text = losses.describe(&name, |path| !is_volatile(path), &mut self.unread_losses);

        if losses.has_lost_names() {
            let root = self.root().to_owned();
            remove_tree(&root)?;
            self.rebuild(ROOT, &root, &mut IndexSet::default())?;
        }
        self.volume.end_power_loss(&losses);
        self.clear_memory()?;
        Ok(text)
    }

    /// Creates a folder with its durable entries.
    /// Under the strict model a folder can have two durable names; it keeps the first.
    fn rebuild(&mut self, folder: Inode, path: &Path, visited: &mut IndexSet<Inode>) -> io::Result<()> {
        fs::create_dir(path)?;
        self.by_real_number.insert(fs::metadata(path)?.ino(), folder);
        for (name, inode) in self.volume.journal.list_durable_names(folder) {
            let path = path.join(&name);
            if let Some(original) = self.lower().original_of(inode) {
                symlink(original, &path)?;
                self.by_real_number.insert(fs::symlink_metadata(&path)?.ino(), inode);
            } else if self.volume.has_file(inode) {
                fs::hard_link(self.volume.cache.real.hidden_link(inode), path)?;
            } else if self.volume.cache.folders.contains_key(&inode) && visited.insert(inode) {
                self.rebuild(inode, &path, visited)?;
            } else {
                self.volume.drop_durable_name(folder, name);
            }
        }

        copy_attributes(&self.volume.cache.folders[&folder], path)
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

        self.lower_mut().boot_count += 1;
        for folder in VOLATILE_FOLDERS {
            self.undo_changes_in(folder)?;
        }

        self.volume.commit_all();
        Ok(())
    }
}
