//! The layout of a disk, and its real paths as programs and reports name them.
//! The [resolver](super::resolver) translates the other way.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use rumormill_node::base::text::{printable, truncate_chars};
use rumormill_node::node::volume::Inode;

use super::disk::Disk;
use crate::PrivatePaths;

/// Where every node sees its own disk.
pub(super) const MOUNT_POINT: &str = "/simdisk";

// The folders at the mount point. The last three are not listed.
pub(super) const DATA: &str = "data";
pub(super) const TEMPORARY: &str = "tmp";
pub(super) const SHARED_MEMORY: &str = "shm";
pub(super) const HOST: &str = "host";
/// It has the names that only the simulator needs.
pub(super) const HELD: &str = ".held";

pub(super) const UNLISTED: [&str; 3] = [SHARED_MEMORY, HOST, HELD];

pub(super) const SHARED_MEMORY_PATH: &str = "/dev/shm";

/// The folders in which Linux keeps files only in memory.
pub(super) const VOLATILE_FOLDERS: [&str; 2] = [SHARED_MEMORY_PATH, "/run"];

/// Maximum length of a path in a report, in characters.
const MAX_DESCRIBED_CHARS: usize = 80;

/// Returns whether a path of a report lies where Linux keeps files only in memory.
pub(super) fn is_volatile(path: &str) -> bool {
    VOLATILE_FOLDERS.iter().any(|folder| Path::new(path).starts_with(folder))
}

impl Disk {
    /// Returns the path by which a program reaches the private form of an absolute path of the machine.
    pub(super) fn to_private(&self, path: &Path) -> PathBuf {
        if let Some(fixed) = self.to_fixed(path) {
            return fixed;
        }
        if self.is_all_private() {
            return path.to_owned();
        }
        Path::new(MOUNT_POINT).iter().chain([OsStr::new(HOST)]).chain(path.iter().skip(1)).collect()
    }

    /// Returns the fixed form of a path of the machine, if it lies in the project and is not one of the
    /// listed real paths.
    pub(crate) fn to_fixed(&self, path: &Path) -> Option<PathBuf> {
        if self.is_exempt(path) { None } else { self.project.to_fixed(path) }
    }

    /// If the private names of a folder of the machine are kept in a folder of the disk, returns that.
    pub(crate) fn find_private_part(&mut self, folder: &Path) -> Option<Inode> {
        let real = fs::metadata(self.root().join(TEMPORARY)).ok().filter(|_| folder == Path::new("/tmp"))?;
        Some(self.inode(real.ino()))
    }

    /// Returns whether the simulator itself goes through the folder at this real path.
    /// A link with that name would lead it to the machine.
    pub(crate) fn is_reserved(&self, real: &Path) -> bool {
        UNLISTED.iter().chain([&TEMPORARY]).any(|name| real == self.root().join(name))
    }

    /// If a real path lies on the disk or is a stand-in, returns it as the program sees it.
    pub(crate) fn to_virtual(&self, real: &Path) -> Option<Vec<u8>> {
        if let Some(path) = self.stand_ins.to_machine_path(real) {
            return Some(path.into_os_string().into_vec());
        }
        if let Ok(rest) = real.strip_prefix(self.root().join(HOST)) {
            return Some(self.to_private(&Path::new("/").join(rest)).into_os_string().into_vec());
        }
        let rest = real.as_os_str().as_bytes().strip_prefix(self.root().as_os_str().as_bytes())?;
        Some([MOUNT_POINT.as_bytes(), rest].concat())
    }

    /// Returns whether a real folder is the machine's root, or its private form.
    pub(crate) fn is_top(&self, real: &Path) -> bool {
        real == Path::new("/") || real == self.root().join(HOST)
    }

    /// Returns the folder in which the node's processes start, as they see it.
    pub(crate) fn start_folder(&self) -> PathBuf {
        self.to_private(self.project.real())
    }

    /// Returns the listed paths whose names belong to this real folder of the disk, by those names.
    /// They need not exist.
    pub(super) fn list_real_paths_in(&self, folder: &Path) -> BTreeMap<OsString, PathBuf> {
        let (PrivatePaths::AllExcept(listed), Ok(rest)) =
            (&self.private_paths, folder.strip_prefix(self.root().join(HOST)))
        else {
            return BTreeMap::new();
        };
        let original = Path::new("/").join(rest);
        let children = listed.iter().filter(|path| path.parent() == Some(&original));
        children.filter_map(|path| Some((path.file_name()?.to_owned(), path.clone()))).collect()
    }

    /// Returns the real folders below which the node can change files, if it cannot do so everywhere. These
    /// are the parents of the disk and of the listed paths, because each of those may be removed and created
    /// again.
    pub(crate) fn list_writable_folders(&self) -> Vec<PathBuf> {
        let PrivatePaths::AllExcept(listed) = &self.private_paths else { return Vec::new() };
        let paths = listed.iter().map(PathBuf::as_path).chain([self.root()]);
        paths.map(|path| path.parent().unwrap_or(path).to_owned()).collect()
    }

    /// Returns a real path of the disk as a user would write it: `data/log`, `./n0.db` or `/var/lib/x`.
    pub(super) fn shorten(&self, real: &Path) -> PathBuf {
        let path = real.strip_prefix(self.root()).unwrap_or(real);
        if let Ok(rest) = path.strip_prefix(SHARED_MEMORY) {
            return Path::new(SHARED_MEMORY_PATH).join(rest);
        }
        let Ok(rest) = path.strip_prefix(HOST) else { return path.to_owned() };
        let absolute = Path::new("/").join(rest);
        absolute.strip_prefix(self.project.real()).map_or(absolute.clone(), |rest| Path::new(".").join(rest))
    }

    /// Returns a real path of the disk for a report.
    pub(super) fn describe(&self, real: &Path) -> String {
        printable(&truncate_chars(&self.shorten(real).to_string_lossy(), MAX_DESCRIBED_CHARS))
    }
}
