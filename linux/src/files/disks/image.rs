//! The bytes of a file in memory. Holes cost nothing, and all pages of zeros are one.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::sync::{Arc, LazyLock};

use rustix::fs::{SeekFrom, seek};

use crate::system::shortage;

/// Number of bytes in a page, which is also the block of the simulated file system.
pub(super) const PAGE: u64 = 4_096;

pub(super) type Page = [u8; PAGE as usize];

pub(super) type SharedPage = Arc<Page>;

pub(super) static ZEROS: Page = [0; PAGE as usize];

/// Number of bytes that are read at once.
const CHUNK: u64 = 32 * PAGE;

#[derive(Debug, Default)]
pub(super) struct Image {
    pub(super) size: u64,
    /// Pages by their number. Bytes beyond `size` are zero.
    pages: BTreeMap<u64, SharedPage>,
}

impl Image {
    pub(super) fn page(&self, number: u64) -> &Page {
        self.pages.get(&number).map_or(&ZEROS, |page| page)
    }

    /// Returns whether a page has been set, even if to zeros.
    pub(super) fn has_page(&self, number: u64) -> bool {
        self.pages.contains_key(&number)
    }

    pub(super) fn set_page(&mut self, number: u64, page: SharedPage) {
        self.pages.insert(number, page);
    }

    pub(super) fn list_pages(&self) -> impl Iterator<Item = u64> {
        self.pages.keys().copied()
    }

    /// Makes the whole pages among these bytes a hole. If they have no upper bound, cuts the file off.
    pub(super) fn free(&mut self, bytes: &Range<u64>) {
        if bytes.end == u64::MAX {
            self.resize(self.size.min(bytes.start));
        } else {
            self.pages.extract_if(to_whole_pages(bytes), |_, _| true).for_each(drop);
        }
    }

    pub(super) fn resize(&mut self, size: u64) {
        drop(self.pages.split_off(&size.div_ceil(PAGE)));
        if let Some(page) = self.pages.get_mut(&(size / PAGE)) {
            Arc::make_mut(page)[(size % PAGE) as usize..].fill(0);
        }
        self.size = size;
    }
}

pub(super) fn share(page: &Page) -> SharedPage {
    static SHARED_ZEROS: LazyLock<SharedPage> = LazyLock::new(|| Arc::new(ZEROS));
    // After a shortage the run has no result, so its data does not matter.
    if *page == ZEROS || shortage::claim(PAGE).is_err() { Arc::clone(&SHARED_ZEROS) } else { Arc::new(*page) }
}

/// Returns the numbers of the pages that hold nothing but these bytes.
pub(super) fn to_whole_pages(bytes: &Range<u64>) -> Range<u64> {
    let start = bytes.start.div_ceil(PAGE);
    start..start.max(bytes.end / PAGE)
}

/// Returns the numbers of the pages that hold these bytes.
pub(super) fn to_pages(bytes: &Range<u64>) -> Range<u64> {
    let start = bytes.start / PAGE;
    start..if bytes.is_empty() { start } else { bytes.end.div_ceil(PAGE) }
}

pub(super) fn read_page(file: &File, number: u64) -> io::Result<SharedPage> {
    let mut page = ZEROS;
    read_padded(file, number * PAGE, &mut page)?;
    Ok(share(&page))
}

/// Fills a buffer from this offset of a file, with zeros after its end.
fn read_padded(file: &File, mut offset: u64, mut buffer: &mut [u8]) -> io::Result<()> {
    while !buffer.is_empty() {
        let count = file.read_at(buffer, offset)?;
        if count == 0 {
            break;
        }
        buffer = &mut buffer[count..];
        offset += count as u64;
    }

    // `fill` is a loop over bytes without the optimiser.
    for part in buffer.chunks_mut(ZEROS.len()) {
        part.copy_from_slice(&ZEROS[..part.len()]);
    }
    Ok(())
}

/// Visits the pages of a file in this range, with their numbers. Skips holes.
pub(super) fn visit_pages(
    file: &File,
    pages: &Range<u64>,
    mut visit: impl FnMut(u64, &Page) -> io::Result<()>,
) -> io::Result<()> {
    let mut number = pages.start;
    let end = pages.end.min(file.metadata()?.len().div_ceil(PAGE));
    let mut buffer = vec![0; (end.saturating_sub(number) * PAGE).min(CHUNK) as usize];
    while number < end {
        number = match seek(file, SeekFrom::Data(number * PAGE)) {
            Err(rustix::io::Errno::NXIO) => break,
            result => result.map_or(number, |offset| offset / PAGE),
        };

        let chunk = &mut buffer[..(end.saturating_sub(number) * PAGE).min(CHUNK) as usize];
        read_padded(file, number * PAGE, chunk)?;
        for page in chunk.as_chunks().0 {
            visit(number, page)?;
            number += 1;
        }
    }
    Ok(())
}
