//! Answers about files that are the same in every run, whatever the real file system is: stat(2), statfs(2)
//! and getdents64(2).

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use rumormill_node::base::hash::hash_of;
use rumormill_node::node::volume::PAGE;

use super::disk::{Disk, sorted_names};
use super::lower_layer::FIRST_REVEALED_INODE;
use super::paths::UNLISTED;
use crate::ptrace::memory::NANOS_PER_SECOND;
use crate::table::StatLayout;

/// A major device number that Linux reserves for local use.
const DEVICE_MAJOR: u64 = 240;

impl Disk {
    /// Returns the words of a `struct stat`, or of a `struct statx` with the basic fields.
    pub(crate) fn stat(&mut self, real: &Metadata, layout: StatLayout) -> Vec<u64> {
        const BASIC_STATS: u64 = 0x7ff;
        let inode = self.inode(real.ino());

        // One link tells programs that a folder does not count its subfolders.
        let (links, size) = if real.is_dir() {
            (real.nlink().min(1), PAGE)
        } else {
            (self.count_names(inode, real), real.len())
        };
        let sectors = size.div_ceil(PAGE) * (PAGE / 512);
        let minor = u64::from(self.node.0) % 256;
        let [mode, user, group] = [real.mode(), real.uid(), real.gid()].map(u64::from);
        let times = *self.volume.times_mut(inode);
        let [accessed, modified, changed] = [times.accessed, times.modified, times.changed]
            .map(|nanos| [nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND]);

        match layout {
            StatLayout::Stat => {
                let head = [
                    DEVICE_MAJOR << 8 | minor,
                    inode,
                    links,
                    mode | user << 32,
                    group,
                    0,
                    size,
                    PAGE,
                    sectors,
                ];
                [&head[..], &accessed, &modified, &changed, &[0; 3]].concat()
            }
            StatLayout::Statx => {
                let head = [
                    BASIC_STATS | PAGE << 32,
                    0,
                    links | user << 32,
                    group | mode << 32,
                    inode,
                    size,
                    sectors,
                    0,
                ];

                let device = [0, DEVICE_MAJOR | minor << 32];
                [&head[..], &accessed, &[0; 2], &changed, &modified, &device, &[0; 14]].concat()
            }
        }
    }

    /// Returns the words of the `struct statfs` of an ext4 file system.
    pub(crate) fn statfs(&mut self, path: &Path) -> Vec<u64> {
        const EXT4: u64 = 0xef53;
        const VALID_FLAGS: u64 = 0x20;
        let total = self.capacity_pages;
        let free = self.show_free_pages(path);
        let free_inodes = total.saturating_sub(self.count_own_inodes());
        vec![EXT4, PAGE, total, free, free, total, free_inodes, 0, 255, PAGE, VALID_FLAGS, 0, 0, 0, 0]
    }

    /// Lists a real folder from `position` on, as far as `capacity` bytes allow.
    /// Returns the records of getdents64(2) and the next position, or `None` if not even one record fits.
    ///
    /// As in ext4, the position of an entry is a hash of its name.
    /// So it stays valid while other entries come and go.
    pub(crate) fn list(
        &mut self,
        folder: &Path,
        position: u64,
        capacity: usize,
    ) -> io::Result<Option<(Vec<u8>, u64)>> {
        // Some file systems refuse higher positions.
        const END: u64 = i32::MAX as u64;
        const HEADER_BYTES: usize = 19;
        if position >= END {
            return Ok(Some((Vec::new(), END)));
        }

        let unrevealed = self.reveal_all_but_files(folder)?;
        let mut entries = vec![(0, ".".into()), (1, "..".into())];
        let listed = self.list_real_paths_in(folder);
        let mut names = sorted_names(folder)?;
        names.retain(|name| !listed.contains_key(name));
        names.extend(unrevealed.keys().cloned());
        names.extend(listed.keys().filter(|name| listed[*name].symlink_metadata().is_ok()).cloned());

        for name in names {
            if folder != self.root() || UNLISTED.iter().all(|unlisted| name != *unlisted) {
                entries.push((
                    2 + self.listing_key.with(hash_of(&name.as_bytes())).stream().below(END - 2),
                    name,
                ));
            }
        }

        entries.sort_unstable();
        // Names with the same hash get successive positions, so that none is listed twice.
        for index in 1..entries.len() {
            entries[index].0 = entries[index].0.max(entries[index - 1].0 + 1);
        }

        entries.retain(|(place, _)| *place >= position);
        let mut records = Vec::new();
        for (index, (place, name)) in entries.iter().enumerate() {
            let start = records.len();
            let length = (HEADER_BYTES + name.len() + 1).next_multiple_of(8);
            if start + length > capacity {
                return Ok((start > 0).then_some((records, *place)));
            }

            let (inode, mode) = match (unrevealed.get(name), listed.get(name)) {
                (Some(inode), _) => (*inode, nix::libc::S_IFREG),
                // Its real number may be new in each run.
                (None, Some(path)) => (FIRST_REVEALED_INODE | place, fs::symlink_metadata(path)?.mode()),
                (None, None) => {
                    let real = fs::symlink_metadata(folder.join(name))?;
                    let inode = self.inode(real.ino());
                    let original =
                        self.lower().original_of(inode).and_then(|original| fs::metadata(original).ok());
                    original.map_or((inode, real.mode()), |original| (original.ino(), original.mode()))
                }
            };

            records.extend(inode.to_le_bytes());
            records.extend(entries.get(index + 1).map_or(END, |(place, _)| *place).to_le_bytes());
            records.extend((length as u16).to_le_bytes());
            records.push((mode >> 12) as u8);
            records.extend(name.as_bytes());
            records.resize(start + length, 0);
        }
        Ok(Some((records, END)))
    }
}
