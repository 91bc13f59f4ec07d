//! The real files behind a disk, as the cache of its volume.
//! Each has a hidden link, so that a power loss can undo its removal.

use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _};

use rumormill_node::base::hash::IndexMap;
use rumormill_node::node::volume::{
    Cache, CachedFile, Inode, PAGE, Page, PageVisitor, SharedPage, ZEROS, share,
};
use rustix::fs::{SeekFrom, seek};

use super::lower_layer::LowerLayer;
use super::real_folder::RealFolder;
use crate::system::shortage;

/// Number of bytes that are read at once.
const CHUNK: u64 = 32 * PAGE;

#[derive(Debug)]
pub(crate) struct RealFiles {
    pub(super) real: RealFolder,
    /// Each folder, with its last known owner and permissions.
    pub(super) folders: IndexMap<Inode, Metadata>,
    pub(super) lower: LowerLayer,
}

impl RealFiles {
    pub(super) fn create() -> io::Result<RealFiles> {
        Ok(RealFiles {
            real: RealFolder::create()?,
            folders: IndexMap::default(),
            lower: LowerLayer::default(),
        })
    }

    /// Opens a file whatever its permissions are. Returns `None` if it is no regular file.
    pub(super) fn open_real(&self, file: Inode) -> io::Result<Option<File>> {
        let path = self.real.hidden_link(file);
        let real = fs::symlink_metadata(&path)?;
        if !real.is_file() {
            return Ok(None);
        }

        let open = || match File::options().read(true).write(true).open(&path) {
            // A program that is running cannot be opened for writing.
            Err(error) if error.kind() == io::ErrorKind::ExecutableFileBusy => File::open(&path).map(Some),
            result => result.map(Some),
        };
        if real.mode() & 0o600 == 0o600 {
            return open();
        }

        fs::set_permissions(&path, Permissions::from_mode(0o600))?;
        let result = open();
        fs::set_permissions(&path, real.permissions()).and(result)
    }
}

impl Cache for RealFiles {
    fn open(&mut self, file: Inode) -> io::Result<Option<Box<dyn CachedFile + '_>>> {
        let Some(opened) = self.open_real(file)? else { return Ok(None) };
        Ok(Some(Box::new(RealFile(opened))))
    }

    fn is_folder(&self, inode: Inode) -> bool {
        self.folders.contains_key(&inode)
    }

    fn forget(&mut self, inode: Inode) {
        self.lower.forget(inode);
        if self.folders.swap_remove(&inode).is_none() {
            _ = fs::remove_file(self.real.hidden_link(inode));
        }
    }
}

struct RealFile(File);

impl CachedFile for RealFile {
    fn size(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn read_page(&self, number: u64) -> io::Result<SharedPage> {
        let mut page = ZEROS;
        read_padded(&self.0, number * PAGE, &mut page)?;
        Ok(self.share(&page))
    }

    fn visit_pages(&self, pages: &Range<u64>, visit: &mut PageVisitor<'_>) -> io::Result<()> {
        visit_pages(&self.0, pages, visit)
    }

    fn write_at(&mut self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.0.write_all_at(bytes, offset)
    }

    fn resize(&mut self, size: u64) -> io::Result<()> {
        self.0.set_len(size)
    }

    fn share(&self, page: &Page) -> SharedPage {
        // After a shortage the run has no result, so its data does not matter.
        if *page == ZEROS || shortage::claim(PAGE).is_err() { share(&ZEROS) } else { share(page) }
    }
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
