//! A simulated file that is open, with the flags of open(2).

use std::io::{Read as _, Seek as _, SeekFrom, Write as _};
use std::ops::Range;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use libc::{EBADF, EINVAL, O_ACCMODE, O_APPEND, O_CREAT, O_EXCL, O_RDONLY, O_TRUNC, O_WRONLY};
use rumormill_node::fs::{File, Metadata, OpenOptions};
use rumormill_node::node::file_support::evict_pages;

use super::range_locks::RangeLocks;
use super::{FileResult, OwnPath};
use crate::simulation::session::refusal::Refusal;

pub(crate) struct OpenFile {
    file: File,
    /// Its absolute path, which follows renamings.
    pub(crate) path: PathBuf,
    pub(crate) flags: i32,
    /// Its duplicates share these.
    pub(super) range_locks: Arc<Mutex<RangeLocks>>,
}

/// Returns whether `flags` has all bits of `wanted`.
fn has_flags(flags: i32, wanted: i32) -> bool {
    flags & wanted == wanted
}

/// Returns whether these flags ask for appending, and also allow writes.
fn is_appending(flags: i32) -> bool {
    has_flags(flags, O_APPEND) && flags & O_ACCMODE != O_RDONLY
}

/// Returns the options for the flags of open(2). They cannot both append and truncate, so the caller
/// truncates in that case.
fn to_options(flags: i32) -> OpenOptions {
    let access = flags & O_ACCMODE;
    let creates = has_flags(flags, O_CREAT);
    let truncates = has_flags(flags, O_TRUNC);

    let mut options = File::options();
    options.read(access != O_WRONLY);
    // The disk creates and truncates only what it opens for writing.
    options.write(access != O_RDONLY || creates || truncates);
    options.create(creates).create_new(has_flags(flags, O_CREAT | O_EXCL));
    options.append(is_appending(flags)).truncate(truncates && !is_appending(flags));
    options
}

impl OpenFile {
    /// Opens a file on the disk of a host, as open(2) does with these flags.
    pub(super) fn open(own: &OwnPath, flags: i32) -> FileResult<OpenFile> {
        if has_flags(flags, O_CREAT | libc::O_DIRECTORY) {
            return Err(EINVAL.into());
        }
        if has_flags(flags, libc::O_DIRECTORY) && !File::open(&own.on_disk)?.metadata()?.is_dir() {
            return Err(libc::ENOTDIR.into());
        }

        let file = to_options(flags).open(&own.on_disk)?;
        // A new file must not count as truncated, because ext4 writes those back sooner.
        if has_flags(flags, O_TRUNC) && is_appending(flags) && file.metadata()?.len() > 0 {
            file.set_len(0)?;
        }
        if has_flags(flags, libc::O_DIRECT) {
            evict_pages(&file.metadata()?);
        }
        Ok(OpenFile { file, path: own.absolute.clone(), flags, range_locks: Arc::default() })
    }

    pub(super) fn try_clone(&self) -> FileResult<OpenFile> {
        Ok(OpenFile {
            file: self.file.try_clone()?,
            path: self.path.clone(),
            flags: self.flags,
            range_locks: Arc::clone(&self.range_locks),
        })
    }

    pub(crate) fn metadata(&self) -> FileResult<Metadata> {
        Ok(self.file.metadata()?)
    }

    /// Returns the bytes of the file that a read would get.
    pub(super) fn locate_read(&self, max_bytes: usize, offset: Option<u64>) -> FileResult<Range<u64>> {
        let metadata = self.metadata()?;
        let start = offset.map_or_else(|| (&self.file).stream_position(), Ok)?;
        let is_readable = metadata.is_file() && self.flags & O_ACCMODE != O_WRONLY;
        let end =
            if is_readable { metadata.len().min(start.saturating_add(max_bytes as u64)) } else { start };
        Ok(start..end)
    }

    /// Reads at an offset, or else at the position of the file.
    pub(super) fn read(&self, max_bytes: usize, offset: Option<u64>) -> FileResult<Vec<u8>> {
        let mut bytes = vec![0; max_bytes.min(self.metadata()?.len() as usize)];
        let count = match offset {
            Some(offset) => self.file.read_at(&mut bytes, offset)?,
            None => (&self.file).read(&mut bytes)?,
        };
        bytes.truncate(count);
        Ok(bytes)
    }

    /// Writes at an offset, or else at the position of the file.
    pub(crate) fn write(&self, bytes: &[u8], offset: Option<u64>) -> FileResult<usize> {
        self.check_writing(EBADF)?;
        let count = match offset {
            Some(offset) => self.file.write_at(bytes, offset)?,
            None => (&self.file).write(bytes)?,
        };

        // O_SYNC includes this flag.
        if self.flags & libc::O_DSYNC != 0 && count > 0 {
            self.file.sync_data()?;
        }
        Ok(count)
    }

    fn check_writing(&self, errno: i32) -> FileResult<()> {
        if self.flags & O_ACCMODE == O_RDONLY { Err(errno.into()) } else { Ok(()) }
    }

    pub(crate) fn seek(&self, offset: i64, origin: i32) -> FileResult<u64> {
        let length = self.metadata()?.len();
        let position = match (origin, u64::try_from(offset)) {
            (libc::SEEK_SET, Ok(offset)) => SeekFrom::Start(offset),
            (libc::SEEK_CUR, _) => SeekFrom::Current(offset),
            (libc::SEEK_END, _) => SeekFrom::End(offset),
            // A file system may report a file without holes.
            (libc::SEEK_DATA, Ok(offset)) if offset < length => SeekFrom::Start(offset),
            (libc::SEEK_HOLE, Ok(offset)) if offset < length => SeekFrom::Start(length),
            (libc::SEEK_DATA | libc::SEEK_HOLE, _) => return Err(libc::ENXIO.into()),
            _ => return Err(EINVAL.into()),
        };
        Ok((&self.file).seek(position)?)
    }

    pub(crate) fn set_length(&self, length: i64) -> FileResult<()> {
        self.check_writing(EINVAL)?;
        Ok(self.file.set_len(u64::try_from(length).or(Err(EINVAL))?)?)
    }

    /// Does what fallocate(2) does, but reserves no space.
    pub(crate) fn allocate(&self, mode: i32, offset: i64, length: i64) -> FileResult<()> {
        if offset < 0 || length <= 0 {
            return Err(EINVAL.into());
        }
        self.check_writing(EBADF)?;

        let end = offset.checked_add(length).ok_or(libc::EFBIG)?;
        match mode {
            0 if end as u64 > self.metadata()?.len() => self.set_length(end),
            0 | libc::FALLOC_FL_KEEP_SIZE => Ok(()),
            _ => Err(Refusal::RareFileCall("a rare mode of `fallocate`").into()),
        }
    }

    /// Does what posix_fadvise(2) does, but for the whole file.
    pub(crate) fn advise(&self, advice: i32) -> FileResult<()> {
        if advice == libc::POSIX_FADV_DONTNEED {
            evict_pages(&self.metadata()?);
        }
        Ok(())
    }

    pub(crate) fn sync_all(&self) -> FileResult<()> {
        Ok(self.file.sync_all()?)
    }

    pub(crate) fn sync_data(&self) -> FileResult<()> {
        Ok(self.file.sync_data()?)
    }

    /// Does what flock(2) does, and refuses to wait.
    pub(crate) fn lock(&self, operation: i32) -> FileResult<()> {
        let result = match operation & !libc::LOCK_NB {
            libc::LOCK_UN => return Ok(self.file.unlock()?),
            libc::LOCK_SH => self.file.try_lock_shared(),
            libc::LOCK_EX => self.file.try_lock(),
            _ => return Err(EINVAL.into()),
        };
        result.map_err(|_| match operation & libc::LOCK_NB {
            0 => Refusal::WaitForLock.into(),
            _ => libc::EWOULDBLOCK.into(),
        })
    }
}
