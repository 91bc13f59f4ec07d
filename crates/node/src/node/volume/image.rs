//! The bytes of a file in memory. Holes cost nothing, and all pages of zeros are one.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, LazyLock};

/// Number of bytes in a page, which is also the block of the simulated file system.
pub const PAGE: u64 = 4_096;

pub type Page = [u8; PAGE as usize];

pub type SharedPage = Arc<Page>;

pub static ZEROS: Page = [0; PAGE as usize];

#[derive(Clone, Debug, Default)]
pub struct Image {
    pub size: u64,
    /// Pages by their number. Bytes beyond `size` are zero.
    pages: BTreeMap<u64, SharedPage>,
}

impl Image {
    pub fn page(&self, number: u64) -> &Page {
        self.pages.get(&number).map_or(&ZEROS, |page| page)
    }

    /// Returns whether a page has been set, even if to zeros.
    pub fn has_page(&self, number: u64) -> bool {
        self.pages.contains_key(&number)
    }

    pub(super) fn set_page(&mut self, number: u64, page: SharedPage) {
        self.pages.insert(number, page);
    }

    pub fn list_pages(&self) -> impl Iterator<Item = u64> {
        self.pages.keys().copied()
    }

    pub fn count_pages(&self) -> u64 {
        self.pages.len() as u64
    }

    pub fn pages_in(&self, numbers: &Range<u64>) -> impl Iterator<Item = (u64, &Page)> {
        self.pages.range(numbers.clone()).map(|(number, page)| (*number, &**page))
    }

    pub fn share_page(&self, number: u64) -> SharedPage {
        self.pages.get(&number).map_or_else(|| share(&ZEROS), Arc::clone)
    }

    /// Reads from an offset up to the end, and returns the number of bytes.
    pub fn read(&self, buffer: &mut [u8], offset: u64) -> usize {
        let length = self.size.saturating_sub(offset).min(buffer.len() as u64) as usize;
        let mut done = 0;
        while done < length {
            let at = offset + done as u64;
            let rest = &self.page(at / PAGE)[(at % PAGE) as usize..];
            let count = rest.len().min(length - done);
            buffer[done..][..count].copy_from_slice(&rest[..count]);
            done += count;
        }
        length
    }

    pub fn write(&mut self, mut bytes: &[u8], mut offset: u64) {
        while !bytes.is_empty() {
            let page = self.pages.entry(offset / PAGE).or_insert_with(|| Arc::new(ZEROS));
            let rest = &mut Arc::make_mut(page)[(offset % PAGE) as usize..];
            let count = rest.len().min(bytes.len());
            rest[..count].copy_from_slice(&bytes[..count]);

            bytes = &bytes[count..];
            offset += count as u64;
            self.size = self.size.max(offset);
        }
    }

    /// Makes the whole pages among these bytes a hole. If they have no upper bound, cuts the file off.
    pub(super) fn free(&mut self, bytes: &Range<u64>) {
        if bytes.end == u64::MAX {
            self.resize(self.size.min(bytes.start));
        } else {
            self.pages.extract_if(to_whole_pages(bytes), |_, _| true).for_each(drop);
        }
    }

    pub fn resize(&mut self, size: u64) {
        drop(self.pages.split_off(&size.div_ceil(PAGE)));
        if let Some(page) = self.pages.get_mut(&(size / PAGE)) {
            // `fill` is a loop over bytes without the optimiser.
            let end = (size % PAGE) as usize;
            Arc::make_mut(page)[end..].copy_from_slice(&ZEROS[end..]);
        }
        self.size = size;
    }
}

pub fn share(page: &Page) -> SharedPage {
    static SHARED_ZEROS: LazyLock<SharedPage> = LazyLock::new(|| Arc::new(ZEROS));
    if *page == ZEROS { Arc::clone(&SHARED_ZEROS) } else { Arc::new(*page) }
}

/// Returns the numbers of the pages that hold nothing but these bytes.
pub(super) fn to_whole_pages(bytes: &Range<u64>) -> Range<u64> {
    let start = bytes.start.div_ceil(PAGE);
    start..start.max(bytes.end / PAGE)
}

/// Returns the numbers of the pages that hold these bytes.
pub fn to_pages(bytes: &Range<u64>) -> Range<u64> {
    let start = bytes.start / PAGE;
    start..if bytes.is_empty() { start } else { bytes.end.div_ceil(PAGE) }
}
