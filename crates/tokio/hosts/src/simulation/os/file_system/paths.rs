//! Decides whether a path is on the real disk or on that of the host. It changes neither.
//!
//! A path is real for as long as its components exist there, and no host has created them first. The host's
//! disk has no real folders, because a crash must not lose those. So its top folder has the host's entries of
//! all real folders, and their names begin with the path of that folder, in which a similar character
//! replaces each slash. Those in the working folder of the test have their plain names.

use std::ffi::{OsStr, OsString};
use std::fs::FileType;
use std::io::ErrorKind;
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::fs::DirEntryExt as _;
use std::path::{Component, Path, PathBuf};
use std::sync::Mutex;

use rumormill_harness::thread_pool::lock;
use rumormill_node::base::hash::stable_hash;
use rumormill_node::fs;

use super::FileResult;
use super::attributes::{Attributes, find_inode};
use super::system_files::{
    PROCESSES, Replacement, SystemFile, find_replacement, list_processes, list_system_folder, to_process_id,
};
use crate::simulation::os::identity::Identity;
use crate::simulation::session::refusal::Refusal;
use crate::simulation::session::sharing::real_paths::{Access, RealEntry, RealPaths, View};

const FOLDED_SLASH: &str = "\u{2215}";

/// The top folder of the host's disk. It also stands in for a real folder that has been removed.
const DISK_TOP: &str = ".";

/// Maximum length of the path of a real folder within a name, in bytes. A longer one is replaced by its hash.
const MAX_PREFIX_BYTES: usize = 100;

/// Where a path leads.
pub(crate) enum Place {
    /// To something that exists on the real disk. The path is absolute.
    Real(PathBuf),
    Own(OwnPath),
    System(SystemFile),
}

/// A path on the host's disk, which need not exist.
pub(crate) struct OwnPath {
    /// The path as the host knows it, without links, `.` and `..`.
    pub(crate) absolute: PathBuf,
    /// The path for `rumormill_node::fs`.
    pub(crate) on_disk: PathBuf,
}

/// An entry of a folder.
pub(crate) struct Entry {
    pub(crate) name: OsString,
    pub(crate) inode: u64,
    /// Its `d_type`, as in readdir(3).
    pub(crate) kind: u8,
}

/// The entries of a folder, the host's own first.
pub(crate) struct Contents {
    pub(crate) entries: Vec<Entry>,
    /// Whether the listing of the real disk has exactly these.
    pub(crate) is_all_real: bool,
}

impl Place {
    /// Returns the path for a call that changes it, and refuses a real one.
    pub(crate) fn into_own(self, call: &'static str) -> FileResult<OwnPath> {
        match self {
            Place::Real(path) => Err(Refusal::RealFile(call, path).into()),
            Place::Own(own) => Ok(own),
            Place::System(_) => Err(libc::EACCES.into()),
        }
    }
}

/// How far a path has led. Only the last component of each path here may be a link.
enum Position {
    Folder(PathBuf),
    RemovedFolder(PathBuf),
    /// A real file or link.
    Leaf(PathBuf),
    Own(OwnPath),
    System(SystemFile),
}

pub(super) struct Resolver<'a> {
    pub(super) identity: Identity,
    pub(super) real_paths: &'a RealPaths,
    pub(super) attributes: &'a Mutex<Attributes>,
}

impl Resolver<'_> {
    /// Returns where an absolute path leads.
    pub(super) fn resolve(&self, whole: &Path) -> FileResult<Place> {
        let top = &*self.real_paths.top;
        let (start, rest) = whole.strip_prefix(top).map_or((Path::new("/"), whole), |rest| (top, rest));

        let mut position = Position::Folder(start.to_owned());
        for component in rest.components() {
            position = self.follow(position, component)?;
        }
        let mut place = match position {
            Position::Folder(path) | Position::Leaf(path) => Place::Real(path),
            Position::RemovedFolder(absolute) => Place::Own(OwnPath { absolute, on_disk: DISK_TOP.into() }),
            Position::Own(own) => Place::Own(own),
            Position::System(file) => Place::System(file),
        };

        keep_folder_ending(whole, &mut place);
        Ok(place)
    }

    fn follow(&self, position: Position, component: Component<'_>) -> FileResult<Position> {
        if !matches!(component, Component::Normal(_) | Component::ParentDir) {
            return Ok(position);
        }

        let mut path = match position {
            Position::Folder(folder) | Position::RemovedFolder(folder) => folder,
            Position::Leaf(path) if path.metadata()?.is_dir() => path.canonicalize()?,
            Position::System(SystemFile { path, text: None }) => path,
            Position::Leaf(_) | Position::System(_) => return Err(libc::ENOTDIR.into()),
            Position::Own(own) => return self.follow_own(own, component),
        };
        if component == Component::ParentDir {
            path.pop();
        } else {
            path.push(component);
        }
        self.look_up(path)
    }

    fn follow_own(&self, mut own: OwnPath, component: Component<'_>) -> FileResult<Position> {
        if component != Component::ParentDir {
            own.absolute.push(component);
            own.on_disk.push(component);
            return Ok(Position::Own(own));
        }

        if !fs::metadata(&own.on_disk)?.is_dir() {
            return Err(libc::ENOTDIR.into());
        }
        own.absolute.pop();
        own.on_disk.pop();
        if own.on_disk.as_os_str().is_empty() { self.look_up(own.absolute) } else { Ok(Position::Own(own)) }
    }

    /// Returns what an entry of a real folder is.
    fn look_up(&self, path: PathBuf) -> FileResult<Position> {
        match find_replacement(self.identity, &path)? {
            Some(Replacement::RealFolder(folder)) => Ok(Position::Folder(folder)),
            Some(Replacement::File(file)) => Ok(Position::System(file)),
            None => self.look_up_on_disks(path),
        }
    }

    fn look_up_on_disks(&self, path: PathBuf) -> FileResult<Position> {
        let view = self.find_view(&path, Access::Lookup, || match path.symlink_metadata() {
            Ok(metadata) => Ok(to_real_entry(&path, metadata.file_type())),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(RealEntry::Missing),
            Err(error) => Err(error.into()),
        })?;

        Ok(match view {
            View::Real(RealEntry::Folder) => Position::Folder(path),
            View::Real(RealEntry::File | RealEntry::LinkToFolder) => Position::Leaf(path),
            View::RemovedFolder => Position::RemovedFolder(path),
            View::Real(RealEntry::Missing) | View::Own => {
                let (folder, name) = path.parent().zip(path.file_name()).expect("the root exists");
                let on_disk = OsString::from_vec([&self.to_prefix(folder), name.as_bytes()].concat()).into();
                Position::Own(OwnPath { absolute: path, on_disk })
            }
        })
    }

    /// Returns how the host sees an entry of a real folder. Its own disk comes first.
    fn find_view(
        &self,
        path: &Path,
        access: Access,
        find_real: impl FnOnce() -> FileResult<RealEntry>,
    ) -> FileResult<View> {
        if lock(self.attributes).own_entries.contains(path) {
            return Ok(View::Own);
        }
        Ok(self.real_paths.observe(path, find_real()?, access))
    }

    /// Returns the beginning of the names that the entries of a real folder have on the host's disk.
    fn to_prefix(&self, folder: &Path) -> Vec<u8> {
        let path = folder.strip_prefix(&self.real_paths.top).unwrap_or(folder).join("");
        let parts: Vec<_> = path.as_os_str().as_bytes().split(|byte| *byte == b'/').collect();
        let prefix = parts.join(FOLDED_SLASH.as_bytes());
        if prefix.len() <= MAX_PREFIX_BYTES {
            return prefix;
        }
        format!("{:016x}{FOLDED_SLASH}", stable_hash(&path.to_string_lossy())).into_bytes()
    }

    pub(super) fn list(&self, place: &Place) -> FileResult<Contents> {
        let entries = match place {
            Place::Real(path) => return self.list_real(&path.canonicalize()?),
            Place::Own(own) if own.on_disk == Path::new(DISK_TOP) => self.list_own_in_real(&own.absolute)?,
            Place::Own(own) => list_on_disk(&own.on_disk, |name| Some(name.to_owned()))?,
            Place::System(folder) => list_system_folder(self.identity, &folder.path),
        };
        Ok(Contents { entries, is_all_real: false })
    }

    fn list_own_in_real(&self, folder: &Path) -> FileResult<Vec<Entry>> {
        let prefix = self.to_prefix(folder);
        list_on_disk(Path::new(DISK_TOP), |name| unfold(name, &prefix))
    }

    /// Returns what a host sees in a real folder: its own entries, and real ones that no host has created.
    fn list_real(&self, folder: &Path) -> FileResult<Contents> {
        let mut entries = self.list_own_in_real(folder)?;
        if folder == Path::new(PROCESSES) {
            entries.extend(list_processes(self.identity));
        }
        let mut is_all_real = entries.is_empty();

        for entry in read_sorted_entries(folder)? {
            let path = entry.path();
            let file_type = entry.file_type()?;
            let kind = match self.find_view(&path, Access::Listing, || Ok(to_real_entry(&path, file_type)))? {
                View::Own => {
                    is_all_real = false;
                    continue;
                }
                View::Real(RealEntry::Folder) | View::RemovedFolder => libc::DT_DIR,
                View::Real(_) if file_type.is_file() => libc::DT_REG,
                View::Real(_) => libc::DT_UNKNOWN,
            };
            entries.push(Entry { name: entry.file_name(), inode: entry.ino(), kind });
        }
        Ok(Contents { entries, is_all_real })
    }
}

fn to_real_entry(path: &Path, file_type: FileType) -> RealEntry {
    if file_type.is_dir() {
        RealEntry::Folder
    } else if file_type.is_symlink() && path.is_dir() {
        RealEntry::LinkToFolder
    } else {
        RealEntry::File
    }
}

/// Returns those entries of a folder on the host's disk to which `to_name` gives a name.
fn list_on_disk(folder: &Path, to_name: impl Fn(&OsStr) -> Option<OsString>) -> FileResult<Vec<Entry>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if let Some(name) = to_name(&entry.file_name()) {
            let metadata = entry.metadata()?;
            let kind = if metadata.is_dir() { libc::DT_DIR } else { libc::DT_REG };
            entries.push(Entry { name, inode: find_inode(&metadata), kind });
        }
    }
    Ok(entries)
}

/// Returns the name that an entry of the top folder has in the real folder with this prefix, if it is there.
fn unfold(name: &OsStr, prefix: &[u8]) -> Option<OsString> {
    let name = OsStr::from_bytes(name.as_bytes().strip_prefix(prefix)?);
    (!name.to_string_lossy().contains(FOLDED_SLASH)).then(|| name.to_owned())
}

/// Gives a place the `/`, `/.` or `/..` at the end of its path, as a `/` or a `/.`.
/// Such a path must lead to a folder, but `Path::components` does not show that.
fn keep_folder_ending(whole: &Path, place: &mut Place) {
    let resolved = match place {
        Place::Real(path) => path,
        Place::Own(own) => &mut own.on_disk,
        Place::System(_) => return,
    };

    let bytes = whole.as_os_str().as_bytes();
    let last_part = bytes.rsplit(|byte| *byte == b'/').find(|part| !part.is_empty()).unwrap_or_default();
    if last_part == b"." || last_part == b".." {
        resolved.push(".");
    } else if bytes.ends_with(b"/") {
        resolved.push("");
    }
}

/// Returns the entries of a real folder by name, without the folders of real processes.
fn read_sorted_entries(folder: &Path) -> std::io::Result<Vec<std::fs::DirEntry>> {
    let mut entries = std::fs::read_dir(folder)?.collect::<Result<Vec<_>, _>>()?;
    entries.retain(|entry| to_process_id(&entry.path()).is_none());
    entries.sort_by_cached_key(std::fs::DirEntry::file_name);
    Ok(entries)
}
