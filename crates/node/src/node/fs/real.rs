//! The files of a node that runs for real: those of `std::fs` below one folder.
//!
//! A node cannot create links, and none is followed. That guards against mistakes, but not against another
//! program that changes the folder during a call.

use std::ffi::OsString;
pub use std::fs::TryLockError;
use std::future::poll_fn;
use std::io::{self, ErrorKind, Read as _, Seek as _, SeekFrom, Write as _};
#[cfg(unix)]
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Poll, Waker};
use std::{fs, thread};

use super::file::{BackgroundSync, Handle, LockKind, SyncScope};
use super::listing::Kind;
use super::root::Backend;
use super::{File, FileType, Metadata, OpenOptions};
use crate::node::data_folder::sync_ancestors;

#[derive(Clone)]
pub(super) struct RealFolder(Arc<Path>);

impl RealFolder {
    pub(super) fn create(path: &Path) -> io::Result<RealFolder> {
        fs::create_dir_all(path)?;
        sync_ancestors(path)?;
        Ok(RealFolder(path.canonicalize()?.into()))
    }

    /// Returns the real form of a path that leads through no link.
    fn locate(&self, path: &Path) -> io::Result<PathBuf> {
        if path.as_os_str().is_empty() {
            return Err(ErrorKind::NotFound.into());
        }

        let mut passed = self.0.to_path_buf();
        for component in path.components() {
            passed.push(component);
            if passed.is_symlink() {
                let text = format!("{passed:?} is a link, which could lead out of the node's folder");
                return Err(io::Error::new(ErrorKind::PermissionDenied, text));
            }
        }
        Ok(self.0.join(path))
    }
}

impl Backend for RealFolder {
    fn open(&self, path: &Path, options: &OpenOptions) -> io::Result<File> {
        let OpenOptions { read, write, append, truncate, create, create_new } = *options;
        let mut options = fs::File::options();
        options
            .read(read)
            .write(write)
            .append(append)
            .truncate(truncate)
            .create(create)
            .create_new(create_new);
        Ok(File(Arc::new(RealFile(options.open(self.locate(path)?)?))))
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        Ok(to_metadata(&fs::metadata(self.locate(path)?)?))
    }

    fn list(&self, path: &Path) -> io::Result<Vec<(OsString, FileType)>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(self.locate(path)?)? {
            let entry = entry?;
            entries.push((entry.file_name(), to_file_type(entry.file_type()?)));
        }
        Ok(entries)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(self.locate(from)?, self.locate(to)?)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(self.locate(path)?)
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        fs::create_dir(self.locate(path)?)
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir(self.locate(path)?)
    }
}

fn to_metadata(real: &fs::Metadata) -> Metadata {
    Metadata { file_type: to_file_type(real.file_type()), length: real.len(), inode: None }
}

fn to_file_type(real: fs::FileType) -> FileType {
    FileType(if real.is_file() {
        Kind::File
    } else if real.is_dir() {
        Kind::Folder
    } else if real.is_symlink() {
        Kind::Link
    } else {
        Kind::Other
    })
}

struct RealFile(fs::File);

/// What the thread of a background sync shares with its future.
#[derive(Default)]
struct SyncProgress {
    result: Option<io::Result<()>>,
    waker: Option<Waker>,
}

impl Handle for RealFile {
    fn read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        (&self.0).read(buffer)
    }

    fn write(&self, bytes: &[u8]) -> io::Result<usize> {
        (&self.0).write(bytes)
    }

    #[cfg(unix)]
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        self.0.read_at(buffer, offset)
    }

    #[cfg(unix)]
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        self.0.write_at(bytes, offset)
    }

    fn seek(&self, position: SeekFrom) -> io::Result<u64> {
        (&self.0).seek(position)
    }

    fn set_len(&self, size: u64) -> io::Result<()> {
        self.0.set_len(size)
    }

    fn metadata(&self) -> io::Result<Metadata> {
        Ok(to_metadata(&self.0.metadata()?))
    }

    fn sync(&self, scope: SyncScope) -> io::Result<()> {
        match scope {
            SyncScope::All => self.0.sync_all(),
            SyncScope::Data => self.0.sync_data(),
        }
    }

    /// A thread for each sync needs no runtime, and costs little compared with the sync.
    fn sync_in_background(self: Arc<Self>) -> BackgroundSync {
        let progress = Arc::new(Mutex::new(SyncProgress::default()));
        let reported = Arc::clone(&progress);
        let spawned = thread::Builder::new().spawn(move || {
            let result = self.0.sync_all();
            drop(self);

            let mut progress = reported.lock().unwrap_or_else(PoisonError::into_inner);
            progress.result = Some(result);
            if let Some(waker) = progress.waker.take() {
                drop(progress);
                waker.wake();
            }
        });

        Box::pin(async move {
            spawned?;
            poll_fn(|cx| {
                let mut progress = progress.lock().unwrap_or_else(PoisonError::into_inner);
                progress.waker = Some(cx.waker().clone());
                progress.result.take().map_or(Poll::Pending, Poll::Ready)
            })
            .await
        })
    }

    fn lock(&self, kind: LockKind) -> io::Result<()> {
        match kind {
            LockKind::Exclusive => self.0.lock(),
            LockKind::Shared => self.0.lock_shared(),
        }
    }

    fn try_lock(&self, kind: LockKind) -> Result<(), TryLockError> {
        match kind {
            LockKind::Exclusive => self.0.try_lock(),
            LockKind::Shared => self.0.try_lock_shared(),
        }
    }

    fn unlock(&self) -> io::Result<()> {
        self.0.unlock()
    }
}
