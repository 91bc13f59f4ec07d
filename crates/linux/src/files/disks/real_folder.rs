//! The real folder behind a disk, and three ways to remove it: at the end of its run; by a small process, if
//! the simulator is killed; and by the next simulator, if that process is killed as well.

use std::ffi::OsStr;
use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, PermissionsExt as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

use rumormill_node::node::volume::Inode;
use rustix::fs::{Access, FlockOperation, StatVfsMountFlags, access, flock, statvfs};
use rustix::process::geteuid;

use super::paths::SHARED_MEMORY_PATH;
use crate::machine::private_names::random_word;
use crate::system::shortage;

/// The beginning of the name of every real folder.
const PREFIX: &str = "rumormill-disk-";

/// Number of bytes that /dev/shm must have free to be chosen. A container often has only 64 MiB.
const MIN_FREE_BYTES: u64 = 1 << 30;

/// Real roots are padded to this length in bytes, because the path of a script that is executed shifts the
/// addresses on its stack.
const ROOT_BYTES: usize = 56;

static PLACE: LazyLock<Place> = LazyLock::new(Place::prepare);

/// Where this process puts its disks.
struct Place {
    /// The beginning of each folder's path.
    prefix: PathBuf,
    folder_count: AtomicU64,
    /// The process that removes these folders when its stdin is closed, which happens however this process
    /// ends.
    _cleaner: Option<Child>,
}

impl Place {
    fn prepare() -> Place {
        let has_room = statvfs(SHARED_MEMORY_PATH).is_ok_and(|system| {
            !system.f_flag.contains(StatVfsMountFlags::NOEXEC)
                && system.f_bavail.saturating_mul(system.f_frsize) >= MIN_FREE_BYTES
        });
        let is_usable = has_room && access(SHARED_MEMORY_PATH, Access::WRITE_OK).is_ok();
        let parent = if is_usable { PathBuf::from(SHARED_MEMORY_PATH) } else { std::env::temp_dir() };
        let parent = parent.canonicalize().unwrap_or(parent);
        remove_stale_folders(&parent);
        _ = shortage::DISK_FOLDER.set(parent.clone());

        let prefix = parent.join(format!("{PREFIX}{:08x}-", random_word() as u32));
        let mut cleaner = Command::new("/bin/sh");
        cleaner
            .args(["-c", "read -r _; exec rm -rf -- \"$0\"*"])
            .arg(&prefix)
            .current_dir("/")
            .process_group(0);

        let cleaner = cleaner.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok();
        Place { prefix, folder_count: AtomicU64::new(0), _cleaner: cleaner }
    }
}

pub(super) fn is_name_of_disk(name: &OsStr) -> bool {
    name.as_encoded_bytes().starts_with(PREFIX.as_bytes())
}

/// Removes the folders of this user that no process has locked.
fn remove_stale_folders(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        if is_name_of_disk(&entry.file_name())
            && entry.metadata().is_ok_and(|real| real.is_dir() && real.uid() == geteuid().as_raw())
            && let Ok(folder) = File::open(entry.path())
            && flock(&folder, FlockOperation::NonBlockingLockExclusive).is_ok()
        {
            _ = remove_tree(&entry.path());
        }
    }
}

#[derive(Debug)]
pub(super) struct RealFolder {
    home: PathBuf,
    /// The folder for the mount point. It does not exist at first.
    pub(super) root: PathBuf,
    _lock: File,
}

impl RealFolder {
    pub(super) fn create() -> io::Result<RealFolder> {
        loop {
            let mut home = PLACE.prefix.clone().into_os_string();
            home.push(format!("{:06x}", PLACE.folder_count.fetch_add(1, Ordering::Relaxed)));
            let home = PathBuf::from(home);
            let with_path =
                |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", home.display()));
            DirBuilder::new().mode(0o700).create(&home).map_err(with_path)?;

            // Until it is locked, another simulator may take the folder for a stale one.
            let lock = match File::open(&home) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                result => result?,
            };
            flock(&lock, FlockOperation::LockExclusive)?;
            if !home.exists() {
                continue;
            }

            let width = ROOT_BYTES.saturating_sub(home.as_os_str().len() + 1);
            let root = home.join(format!("{:_<width$}", format!("{:016x}", random_word())));
            let folder = RealFolder { home, root, _lock: lock };
            DirBuilder::new().mode(0o700).create(folder.home.join("links"))?;

            // A process that drops its privileges must reach the root.
            // Other users cannot, because they cannot learn its name.
            if geteuid().is_root() {
                fs::set_permissions(&folder.home, Permissions::from_mode(0o711))?;
            }

            return Ok(folder);
        }
    }

    /// Returns the path of the link that keeps a file while a power loss could bring it back.
    pub(super) fn hidden_link(&self, file: Inode) -> PathBuf {
        self.home.join(format!("links/{file}"))
    }
}

impl Drop for RealFolder {
    fn drop(&mut self) {
        _ = remove_tree(&self.home);
    }
}

/// Removes a file or a folder, whatever the permissions of the folders in it are.
pub(super) fn remove_tree(path: &Path) -> io::Result<()> {
    if !fs::symlink_metadata(path)?.is_dir() {
        return fs::remove_file(path);
    }
    if fs::remove_dir_all(path).is_ok() {
        return Ok(());
    }

    fs::set_permissions(path, Permissions::from_mode(0o700))?;
    for entry in fs::read_dir(path)? {
        remove_tree(&entry?.path())?;
    }
    fs::remove_dir(path)
}
