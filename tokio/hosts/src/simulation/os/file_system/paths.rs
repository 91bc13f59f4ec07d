//! Decides whether a path is on the real disk or on that of the host. It changes neither.
//!
//! A path is real for as long as its components exist there. The host's disk has no real folders, because a
//! crash must not lose those. So its top folder has the host's entries of all real folders, and their names
//! begin with the path of that folder, in which a similar character replaces each slash.

use std::cell::OnceCell;
use std::ffi::{OsStr, OsString};
use std::io::ErrorKind;
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::path::{Component, Path, PathBuf};

use rumormill_node::fs;
use rumormill_node::hash::stable_hash;

use super::FileResult;
use super::attributes::find_inode;
use crate::simulation::session::refusal::Refusal;

const FOLDED_SLASH: &str = "\u{2215}";

/// Maximum length of the path of a real folder within a name, in bytes. A longer one is replaced by its hash.
const MAX_PREFIX_BYTES: usize = 100;

/// Where a path leads.
pub(crate) enum Place {
    /// To something that exists on the real disk. The path is absolute.
    Real(PathBuf),
    Own(OwnPath),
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

impl Place {
    /// Returns the path for a call that changes it, and refuses a real one.
    pub(crate) fn into_own(self, call: &'static str) -> FileResult<OwnPath> {
        match self {
            Place::Real(path) => Err(Refusal::RealFile(call, path).into()),
            Place::Own(own) => Ok(own),
        }
    }
}

#[derive(Default)]
pub(super) struct Resolver {
    /// The working folder of the test program. The host's entries in it have their plain names.
    top: OnceCell<PathBuf>,
    /// `Some` if the host has chosen another one.
    pub(super) working_folder: Option<PathBuf>,
}

impl Resolver {
    fn find_top(&self) -> FileResult<&Path> {
        if let Some(top) = self.top.get() {
            return Ok(top);
        }
        let top = std::env::current_dir()?;
        Ok(self.top.get_or_init(|| top))
    }

    pub(super) fn is_top(&self, folder: &Path) -> bool {
        self.find_top().is_ok_and(|top| top == folder)
    }

    pub(super) fn find_working_folder(&self) -> FileResult<PathBuf> {
        self.working_folder.clone().map_or_else(|| self.find_top().map(Path::to_owned), Ok)
    }

    pub(super) fn resolve(&self, path: &Path) -> FileResult<Place> {
        let top = self.find_top()?;
        let whole = self.working_folder.as_deref().unwrap_or(top).join(path);
        let (start, rest) = whole.strip_prefix(top).map_or((Path::new(""), &*whole), |rest| (top, rest));

        let mut place = Place::Real(start.to_owned());
        for component in rest.components() {
            place = match place {
                Place::Real(folder) => self.follow_real(folder, component)?,
                Place::Own(own) => follow_own(own, component)?,
            };
        }

        // `components` leaves out these endings, with which a path must lead to a folder.
        let bytes = whole.as_os_str().as_bytes();
        let last_part = bytes.rsplit(|byte| *byte == b'/').find(|part| !part.is_empty()).unwrap_or_default();
        let end = match &mut place {
            Place::Real(path) => path,
            Place::Own(own) => &mut own.on_disk,
        };
        if last_part == b"." || last_part == b".." {
            end.push(".");
        } else if bytes.ends_with(b"/") {
            end.push("");
        }
        Ok(place)
    }

    fn follow_real(&self, folder: PathBuf, component: Component<'_>) -> FileResult<Place> {
        let path = folder.join(component);
        match path.symlink_metadata() {
            Ok(_) => Ok(Place::Real(path)),
            Err(error) if error.kind() == ErrorKind::NotFound => {
                let folder = if self.is_top(&folder) { folder } else { folder.canonicalize()? };
                let name = [&self.to_prefix(&folder)?, component.as_os_str().as_bytes()].concat();
                Ok(Place::Own(OwnPath {
                    absolute: folder.join(component),
                    on_disk: OsString::from_vec(name).into(),
                }))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the beginning of the names that the entries of a real folder have on the host's disk.
    fn to_prefix(&self, folder: &Path) -> FileResult<Vec<u8>> {
        let path = folder.strip_prefix(self.find_top()?).unwrap_or(folder).join("");
        let parts: Vec<_> = path.as_os_str().as_bytes().split(|byte| *byte == b'/').collect();
        let prefix = parts.join(FOLDED_SLASH.as_bytes());
        if prefix.len() <= MAX_PREFIX_BYTES {
            return Ok(prefix);
        }
        Ok(format!("{:016x}{FOLDED_SLASH}", stable_hash(&path.to_string_lossy())).into_bytes())
    }

    pub(super) fn list_own(&self, place: &Place) -> FileResult<Vec<Entry>> {
        let (folder, prefix) = match place {
            Place::Real(path) => (Path::new("."), Some(self.to_prefix(&path.canonicalize()?)?)),
            Place::Own(own) => (&*own.on_disk, None),
        };

        let mut entries = Vec::new();
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let name = match &prefix {
                Some(prefix) => unfold(&entry.file_name(), prefix),
                None => Some(entry.file_name()),
            };
            if let Some(name) = name {
                let metadata = entry.metadata()?;
                let kind = if metadata.is_dir() { libc::DT_DIR } else { libc::DT_REG };
                entries.push(Entry { name, inode: find_inode(&metadata), kind });
            }
        }
        Ok(entries)
    }
}

fn follow_own(mut own: OwnPath, component: Component<'_>) -> FileResult<Place> {
    if component != Component::ParentDir {
        own.absolute.push(component);
        own.on_disk.push(component);
        return Ok(Place::Own(own));
    }

    if !fs::metadata(&own.on_disk)?.is_dir() {
        return Err(libc::ENOTDIR.into());
    }
    own.absolute.pop();
    own.on_disk.pop();
    Ok(if own.on_disk.as_os_str().is_empty() { Place::Real(own.absolute) } else { Place::Own(own) })
}

/// Returns the name that an entry of the top folder has in the real folder with this prefix, if it is there.
fn unfold(name: &OsStr, prefix: &[u8]) -> Option<OsString> {
    let name = OsStr::from_bytes(name.as_bytes().strip_prefix(prefix)?);
    (!name.to_string_lossy().contains(FOLDED_SLASH)).then(|| name.to_owned())
}
