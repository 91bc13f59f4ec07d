//! Keeps the durable state of one node in a folder, so that it survives the end of the process and a loss of
//! power.
//!
//! Each store writes the whole state to a new file, syncs it, renames it over the old one, and syncs the
//! folder. So a crash leaves the old state or the new one. This module does not know when a node must store;
//! the [`driver`](super::driver) says that.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use serde_json::value::RawValue;

use crate::base::time::{Span, Time};
use crate::node::Data;
#[cfg(feature = "fs")]
use crate::node::fs::Root;
use crate::node::stored_state::{read_state, write_state};
use crate::node::wall_clock::read_unix_time;

mod error;
mod format;

pub use error::DataError;
use format::Record;

const STATE_FILE: &str = "state.json";
/// The next version of the state file, until it is complete. It is never read.
const DRAFT_FILE: &str = "state.json.new";
const LOCK_FILE: &str = "lock";

/// Maximum length of a node's name that also names its folder, in bytes.
const MAX_NAME_BYTES: usize = 64;

/// The folder of one node. It is locked until this value is dropped or the process ends.
#[derive(Debug)]
#[non_exhaustive]
pub struct DataFolder {
    path: PathBuf,
    record: Record,
    is_loaded: bool,
    /// Whether `record` is known to be on disk, which it is not after a failed write.
    is_synced: bool,
    may_grow: bool,
    _lock: File,
}

impl DataFolder {
    /// Opens and locks a folder, which is created if necessary.
    /// `protocol` is a name that keeps other kinds of nodes from using the state.
    ///
    /// # Errors
    /// If the folder is in use or cannot be read, or if its file is damaged, has an unknown format, or
    /// belongs to another protocol.
    pub fn open(path: impl AsRef<Path>, protocol: &str) -> Result<DataFolder, DataError> {
        let path = path.as_ref().to_owned();
        fs::create_dir_all(&path).map_err(DataError::io(&path, "cannot be created as a folder"))?;
        let lock = lock_folder(&path)?;

        let file = path.join(STATE_FILE);
        let record = match fs::read(&file) {
            Ok(bytes) => Record::parse(&bytes, &file)?,
            // Without a state file, the folder is new. A dangling symbolic link is an error instead.
            Err(error) if error.kind() == ErrorKind::NotFound && !file.is_symlink() => {
                sync_ancestors(&path).map_err(DataError::io(&path, "cannot be synced"))?;
                let created_ns = read_unix_time().as_nanos();
                Record { protocol: protocol.to_owned(), created_ns, ..Record::default() }
            }
            Err(error) => return Err(DataError::io(&file, "cannot be read")(error)),
        };

        if record.protocol != protocol {
            return Err(DataError::OtherOwner {
                file,
                stored: format!("the protocol {}", record.protocol),
                given: protocol.to_owned(),
            });
        }

        Ok(DataFolder { path, record, is_loaded: false, is_synced: false, may_grow: false, _lock: lock })
    }

    /// Opens the folder of `node` inside `parent`, so that all nodes of a cluster can be given the same path.
    /// If `parent` has a state itself, it is the folder of one node, and is opened instead.
    ///
    /// # Errors
    /// Those of [`open`](DataFolder::open).
    pub fn open_in(parent: impl AsRef<Path>, protocol: &str, node: &str) -> Result<DataFolder, DataError> {
        let parent = parent.as_ref();
        if parent.join(STATE_FILE).symlink_metadata().is_ok() {
            DataFolder::open(parent, protocol)
        } else {
            DataFolder::open(parent.join(name_folder(node)), protocol)
        }
    }

    /// Lets [`load`](DataFolder::load) accept further members after the stored ones, which keep their ids.
    ///
    /// A majority of the new list need not overlap one of the old list, so this can make a protocol with
    /// quorums lose what it has acknowledged. So can one that places its data by the list of members.
    pub fn allow_growth(&mut self) {
        self.may_grow = true;
    }

    /// Returns the state from which `node` starts: the one that it stored last, or the default in a new
    /// folder. Call it once for each start.
    ///
    /// `nodes` names all members in the order of their ids.
    /// `node` and `nodes` must be the same at every start, because a state refers to nodes by their ids. Only
    /// after [`allow_growth`](DataFolder::allow_growth) may `nodes` be longer.
    ///
    /// # Errors
    /// If the state belongs to another node or cluster, or is not a `D`; the file then stays as it is.
    /// Also if the start cannot be recorded.
    pub fn load<D: Data + Default>(&mut self, node: &str, nodes: &[String]) -> Result<D, DataError> {
        let file = self.path.join(STATE_FILE);
        let record = &mut self.record;
        // At the first start, the folder becomes that of this node and cluster.
        if record.starts == 0 {
            record.state = encode_state(&D::default())?;
            record.node = node.to_owned();
            record.nodes = nodes.to_vec();
        }

        if record.node != node || !nodes.starts_with(&record.nodes) {
            let stored = format!("{} in the cluster {}", record.node, record.nodes.join(" "));
            let given = format!("{node} in the cluster {}", nodes.join(" "));
            return Err(DataError::OtherOwner { file, stored, given });
        }
        let added = &nodes[record.nodes.len()..];
        if !added.is_empty() && !self.may_grow {
            return Err(DataError::HasGrown { file, added: added.join(" ") });
        }

        let state = read_state(&record.state).map_err(|reason| DataError::OtherType { file, reason })?;
        record.nodes.extend_from_slice(added);

        // The write also makes the state durable, in case the last process was killed between its rename and
        // its sync.
        record.starts = record.starts.saturating_add(1);
        self.write()?;
        self.is_loaded = true;
        Ok(state)
    }

    /// Replaces the state, and returns when it is on disk. An unchanged state is not written again.
    ///
    /// # Errors
    /// If JSON cannot hold the state, or if it cannot be written.
    /// Stop the node then: the disk may have the old state or the new one.
    ///
    /// # Panics
    /// If the state was not [loaded](DataFolder::load) first.
    pub fn store<D: Data>(&mut self, state: &D) -> Result<(), DataError> {
        self.store_encoded(encode_state(state)?)
    }

    /// Does the work of `store`, for a state that is already encoded as JSON.
    pub(super) fn store_encoded(&mut self, state: Box<RawValue>) -> Result<(), DataError> {
        assert!(self.is_loaded, "a state is loaded before it is replaced");
        if self.is_synced && state.get() == self.record.state.get() {
            return Ok(());
        }
        self.record.state = state;
        self.write()
    }

    /// Returns the root of the node's own [files](super::fs), which is the subfolder `files`.
    ///
    /// # Errors
    /// If that folder cannot be created.
    #[cfg(feature = "fs")]
    pub fn files(&self) -> Result<Root, DataError> {
        let path = self.path.join("files");
        Root::open(&path).map_err(DataError::io(&path, "cannot be created as a folder"))
    }

    /// Returns the time since the folder was first used, by the system's clock.
    /// A monotonic clock that starts at this value continues after a restart.
    pub fn age(&self) -> Span {
        read_unix_time().since(Time::from_nanos(self.record.created_ns))
    }

    /// Returns how often a state was loaded from the folder.
    pub(super) fn starts(&self) -> u64 {
        self.record.starts
    }

    /// Replaces the state file atomically with `record`, and returns when the new file is on disk.
    fn write(&mut self) -> Result<(), DataError> {
        self.is_synced = false;
        let draft = self.path.join(DRAFT_FILE);
        write_synced(&draft, &self.record.to_bytes()).map_err(DataError::io(&draft, "cannot be written"))?;

        let file = self.path.join(STATE_FILE);
        fs::rename(&draft, &file).map_err(DataError::io(&file, "cannot be replaced"))?;
        sync_folder(&self.path).map_err(DataError::io(&self.path, "cannot be synced"))?;
        self.is_synced = true;
        Ok(())
    }
}

/// Serializes a state, and checks that it can be read back.
pub(super) fn encode_state<D: Data>(state: &D) -> Result<Box<RawValue>, DataError> {
    let written = write_state(state)
        .map_err(|reason| DataError::NotSerializable { type_name: std::any::type_name::<D>(), reason })?;
    Ok(written.json)
}

/// Locks a folder until the returned file is closed. Fails at once if the folder is already locked.
/// The lock is on a separate file, because each store replaces the state file.
fn lock_folder(folder: &Path) -> Result<File, DataError> {
    let path = folder.join(LOCK_FILE);
    let file = File::options().write(true).create(true).truncate(false).open(&path);
    let file = file.map_err(DataError::io(&path, "cannot be written"))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(DataError::InUse { folder: folder.to_owned() }),
        Err(TryLockError::Error(error)) => Err(DataError::io(&path, "cannot be locked")(error)),
    }
}

fn write_synced(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(bytes)?;
    file.sync_all()
}

/// Makes the names in a folder durable. Only Unix can open a folder as a file.
fn sync_folder(folder: &Path) -> io::Result<()> {
    if cfg!(unix) { File::open(folder)?.sync_all() } else { Ok(()) }
}

/// Makes the path to a folder durable, by syncing every folder above it.
/// Any of those may be new and not yet synced, even if a script or an earlier start has created it.
pub(super) fn sync_ancestors(folder: &Path) -> io::Result<()> {
    for ancestor in folder.canonicalize()?.ancestors().skip(1) {
        // A folder that may not be read, or whose file system has no syncs, was not created for this node.
        if let Err(error) = sync_folder(ancestor)
            && !matches!(
                error.kind(),
                ErrorKind::PermissionDenied
                    | ErrorKind::InvalidInput
                    | ErrorKind::ReadOnlyFilesystem
                    | ErrorKind::Unsupported
            )
        {
            return Err(error);
        }
    }
    Ok(())
}

/// Returns the name of a node's folder. It is the node's own name, if that is harmless on every system.
fn name_folder(node: &str) -> String {
    let is_harmless = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    if (1..=MAX_NAME_BYTES).contains(&node.len()) && node.bytes().all(is_harmless) {
        node.to_owned()
    } else {
        format!("node.{:08x}", crc32fast::hash(node.as_bytes()))
    }
}
