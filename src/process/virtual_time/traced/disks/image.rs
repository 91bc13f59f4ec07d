//! The bytes of a file in memory. An image stores no page of zeros, so holes cost nothing.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt as _;

use rustix::fs::{SeekFrom, seek};

use crate::process::shortage;

/// Number of bytes in a page, which is also the block of the simulated file system.
pub(super) const PAGE: u64 = 4_096;

pub(super) type Page = [u8; PAGE as usize];

pub(super) static ZEROS: Page = [0; PAGE as usize];

/// Number of bytes that are read at once.
const CHUNK: u64 = 32 * PAGE;

#[derive(Debug, Default)]
pub(super) struct Image {
    pub(super) size: u64,
    /// Pages by their number. Bytes beyond `size` are zero.
    pages: BTreeMap<u64, Box<Page>>,
}

impl Image {
    pub(super) fn page(&self, number: u64) -> &Page {
        self.pages.get(&number).map_or(&ZEROS, |page| page)
    }

    pub(super) fn set_page(&mut self, number: u64, page: &Page) {
        // After a shortage the run has no result, so its data does not matter.
        if *page == ZEROS || shortage::claim(PAGE).is_err() {
            self.pages.remove(&number);
        } else {
            self.pages.insert(number, Box::new(*page));
        }
    }

    /// Returns the numbers of the pages in this range that are not all zeros.
    pub(super) fn list_pages(&self, pages: Range<u64>) -> impl Iterator<Item = u64> {
        self.pages.range(pages).map(|(number, _)| *number)
    }

    pub(super) fn resize(&mut self, size: u64) {
        drop(self.pages.split_off(&size.div_ceil(PAGE)));
        if let Some(page) = self.pages.get_mut(&(size / PAGE)) {
            page[(size % PAGE) as usize..].fill(0);
        }
        self.size = size;
    }
}

/// Returns the numbers of the pages that hold these bytes.
pub(super) fn to_pages(bytes: &Range<u64>) -> Range<u64> {
    let start = bytes.start / PAGE;
    start..if bytes.is_empty() { start } else { bytes.end.div_ceil(PAGE) }
}

/// Fills a buffer from this offset of a file, with zeros after its end.
pub(super) fn read_padded(file: &File, mut offset: u64, mut buffer: &mut [u8]) -> io::Result<()> {
    while !buffer.is_empty() {
        let count = file.read_at(buffer, offset)?;
        if count == 0 {
            break;
        }
        (buffer, offset) = (&mut buffer[count..], offset + count as u64);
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
    let (mut number, end) = (pages.start, pages.end.min(file.metadata()?.len().div_ceil(PAGE)));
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
