//! What fits on a disk that is nearly full, because of its size or because of a fault.

use std::ops::Range;
use std::path::Path;

use rumormill_node::node::volume::{Inode, PAGE, to_pages};

use super::disk::Disk;
use super::paths::is_volatile;

/// A fault that leaves a disk little or no space. What a program frees meanwhile does not add to it.
#[derive(Clone, Copy, Debug)]
pub struct SpaceFault {
    /// The number by which the caller learns that the fault has hit.
    pub id: usize,
    pub free_bytes: u64,
    /// Whether files cannot grow within their last pages either.
    pub refuses_appends: bool,
}

impl Disk {
    /// Returns the fault that limits the space at a real path.
    fn find_space_fault(&self, path: &Path) -> Option<SpaceFault> {
        let fault = self.space_fault?;
        (!is_volatile(&self.describe(path))).then_some(fault)
    }

    /// Returns the pages that a program is told are free. It may act on that, so a fault has then hit.
    pub(super) fn show_free_pages(&mut self, path: &Path) -> u64 {
        let free = self.capacity_pages.saturating_sub(self.volume.used_pages());
        let Some(fault) = self.find_space_fault(path) else { return free };
        self.space_hit = Some(fault.id);
        free.min(fault.free_bytes / PAGE)
    }

    /// Takes pages for a real path from those that a fault has left. Returns how many it has got.
    fn claim_pages(&mut self, path: &Path, count: u64) -> u64 {
        let Some(fault) = self.find_space_fault(path) else { return count };
        let granted = count.min(fault.free_bytes / PAGE);
        self.space_fault = Some(SpaceFault { free_bytes: fault.free_bytes - granted * PAGE, ..fault });
        if granted < count {
            self.space_hit = Some(fault.id);
        }
        granted
    }

    /// Returns whether a fault leaves the one page that a new folder needs.
    pub(crate) fn claim_folder(&mut self, path: &Path) -> bool {
        self.claim_pages(path, 1) == 1
    }

    /// Returns whether all of `bytes` fit into a file of this size. Otherwise they take no space.
    pub(crate) fn claim_all(&mut self, file: Inode, path: &Path, size: u64, bytes: &Range<u64>) -> bool {
        let before = self.space_fault;
        let fits = self.claim_bytes(file, path, size, bytes) == *bytes;
        if !fits {
            self.space_fault = before;
        }
        fits
    }

    /// Returns the beginning of `bytes` that fits into a file of this size.
    /// Pages that it already has need no space.
    pub(crate) fn claim_bytes(
        &mut self,
        file: Inode,
        path: &Path,
        size: u64,
        bytes: &Range<u64>,
    ) -> Range<u64> {
        let mut bytes = bytes.clone();
        if let Some(fault) = self.find_space_fault(path)
            && fault.refuses_appends
            && bytes.end > size.max(bytes.start)
        {
            self.space_hit = Some(fault.id);
            bytes.end = size.max(bytes.start);
            if bytes.is_empty() {
                return bytes;
            }
        }

        let pages = to_pages(&bytes);
        let count_missing = |disk: &Disk, end: u64| {
            let beyond_size = end.saturating_sub(pages.start.max(size.div_ceil(PAGE)));
            disk.volume.count_missing(file, &(pages.start..end)).unwrap_or(beyond_size)
        };
        let missing = count_missing(self, pages.end);

        let mut granted = self.claim_pages(path, missing);
        if !self.has_room(granted) {
            granted = self.capacity_pages.saturating_sub(self.volume.used_pages());
        }
        if granted == missing {
            return bytes;
        }

        let mut end = pages.start + granted;
        while end < pages.end && count_missing(self, end + 1) <= granted {
            end += 1;
        }

        bytes.start..(end * PAGE).clamp(bytes.start, bytes.end)
    }
}
