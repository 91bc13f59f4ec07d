//! An open file, which passes each call on to a real one or to one in memory.

use std::fmt;
use std::io::{self, IoSlice, Read, Seek, SeekFrom, Write};
use std::panic::RefUnwindSafe;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;

use super::{Metadata, OpenOptions, TryLockError};

/// What a sync makes durable of a file.
#[derive(Clone, Copy, Debug)]
pub(super) enum SyncScope {
    All,
    Data,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LockKind {
    Exclusive,
    Shared,
}

pub(super) type BackgroundSync = Pin<Box<dyn Future<Output = io::Result<()>> + Send + Sync>>;

/// The calls on an open file.
pub(super) trait Handle: Send + Sync + RefUnwindSafe {
    fn read(&self, buffer: &mut [u8]) -> io::Result<usize>;
    fn write(&self, bytes: &[u8]) -> io::Result<usize>;
    #[cfg(unix)]
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize>;
    #[cfg(unix)]
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize>;
    fn seek(&self, position: SeekFrom) -> io::Result<u64>;
    fn set_len(&self, size: u64) -> io::Result<()>;
    fn metadata(&self) -> io::Result<Metadata>;
    fn sync(&self, scope: SyncScope) -> io::Result<()>;
    fn sync_in_background(self: Arc<Self>) -> BackgroundSync;
    fn lock(&self, kind: LockKind) -> io::Result<()>;
    fn try_lock(&self, kind: LockKind) -> Result<(), TryLockError>;
    fn unlock(&self) -> io::Result<()>;
}

/// An open file or folder, as in `std::fs`. On Unix it also implements `FileExt`.
#[non_exhaustive]
pub struct File(pub(super) Arc<dyn Handle>);

impl File {
    /// Opens a file for reading, or a folder for a sync of its names.
    #[track_caller]
    pub fn open<P: AsRef<Path>>(path: P) -> io::Result<File> {
        File::options().read(true).open(path)
    }

    /// Creates or truncates a file, and opens it for writing.
    #[track_caller]
    pub fn create<P: AsRef<Path>>(path: P) -> io::Result<File> {
        File::options().write(true).create(true).truncate(true).open(path)
    }

    /// Creates a file that must not exist, and opens it for reading and writing.
    #[track_caller]
    pub fn create_new<P: AsRef<Path>>(path: P) -> io::Result<File> {
        File::options().read(true).write(true).create_new(true).open(path)
    }

    /// Returns options that are all off.
    pub fn options() -> OpenOptions {
        OpenOptions::new()
    }

    /// Makes the content of a file durable, or the names in a folder, like `fsync`.
    ///
    /// Until then the node gets no input, and all that it sends after this call waits.
    pub fn sync_all(&self) -> io::Result<()> {
        self.0.sync(SyncScope::All)
    }

    /// Does what [`sync_all`](File::sync_all) does, but may leave out the file's times, like `fdatasync`.
    pub fn sync_data(&self) -> io::Result<()> {
        self.0.sync(SyncScope::Data)
    }

    /// Begins a [`sync_all`](File::sync_all) at once, and returns a future for its end.
    ///
    /// The other tasks of an async node go on meanwhile. What they write then is not covered by this sync.
    pub fn sync_in_background(&self) -> impl Future<Output = io::Result<()>> + Send + Sync + use<> {
        Arc::clone(&self.0).sync_in_background()
    }

    /// Truncates the file, or extends it with zeros. Its position stays.
    pub fn set_len(&self, size: u64) -> io::Result<()> {
        self.0.set_len(size)
    }

    /// Returns the type and the length.
    pub fn metadata(&self) -> io::Result<Metadata> {
        self.0.metadata()
    }

    /// Returns a handle that shares the position and the lock of this one.
    pub fn try_clone(&self) -> io::Result<File> {
        Ok(File(Arc::clone(&self.0)))
    }

    /// Takes an exclusive lock. A file in memory returns the error `Deadlock` where a real one would wait.
    pub fn lock(&self) -> io::Result<()> {
        self.0.lock(LockKind::Exclusive)
    }

    /// Does what [`lock`](File::lock) does, for a shared lock.
    pub fn lock_shared(&self) -> io::Result<()> {
        self.0.lock(LockKind::Shared)
    }

    /// Takes an exclusive lock, unless another handle has any lock.
    pub fn try_lock(&self) -> Result<(), TryLockError> {
        self.0.try_lock(LockKind::Exclusive)
    }

    /// Takes a shared lock, unless another handle has an exclusive one.
    pub fn try_lock_shared(&self) -> Result<(), TryLockError> {
        self.0.try_lock(LockKind::Shared)
    }

    /// Releases the lock of this handle.
    pub fn unlock(&self) -> io::Result<()> {
        self.0.unlock()
    }
}

impl fmt::Debug for File {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("File").finish_non_exhaustive()
    }
}

impl Read for &File {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl Write for &File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn write_vectored(&mut self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        let parts: Vec<&[u8]> = parts.iter().map(|part| &**part).collect();
        self.0.write(&parts.concat())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for &File {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.0.seek(position)
    }
}

impl Read for File {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl Write for File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn write_vectored(&mut self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        (&*self).write_vectored(parts)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Seek for File {
    fn seek(&mut self, position: SeekFrom) -> io::Result<u64> {
        self.0.seek(position)
    }
}

#[cfg(unix)]
impl std::os::unix::fs::FileExt for File {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.0.read_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        self.0.write_at(bytes, offset)
    }
}
