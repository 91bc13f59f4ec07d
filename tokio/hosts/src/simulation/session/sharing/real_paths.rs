//! What the hosts of a test have found on the real disk, in any run and any order. It never reads that disk.
//!
//! Other tests and programs change the real disk at any time. Two rules keep that from the hosts' own files:
//! a path that some host has created stays on the hosts' disks, and a real folder stays until the test ends.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use rumormill_engine::base::thread_pool::lock;

use super::Finding;

/// Maximum number of paths that a test remembers. Only random names reach it, and those do not recur.
const MAX_PATHS: usize = 50_000;

/// The folders whose entries come and go by themselves.
const VOLATILE_FOLDERS: [&str; 3] = ["/dev", "/proc", "/sys"];
/// The folders of the operating system, whose files many libraries read.
const SYSTEM_FOLDERS: [&str; 5] = ["/etc", "/lib", "/nix", "/run", "/usr"];

/// What the real disk has at a path.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum RealEntry {
    Missing,
    Folder,
    LinkToFolder,
    /// Anything else, including a link to it.
    File,
}

/// What a path is for the hosts.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum View {
    Real(RealEntry),
    /// Some host has created it on its own disk.
    Own,
    /// It was a real folder earlier in the test.
    RemovedFolder,
}

pub(crate) struct RealPaths {
    /// The working folder of the test program when the test began. Another test may change that, too.
    pub(crate) top: PathBuf,
    records: Mutex<BTreeMap<OsString, Record>>,
}

struct Record {
    view: View,
    /// Whether hosts have had another view earlier.
    has_changed: bool,
    /// Whether a host has tried to create this folder, and found the real one.
    is_wanted: bool,
}

impl RealPaths {
    pub(super) fn new() -> RealPaths {
        RealPaths { top: std::env::current_dir().unwrap_or_else(|_| "/".into()), records: Mutex::default() }
    }

    /// Notes what the real disk has now, and returns what hosts see there. The path must be absolute, and
    /// only its last component may be a link.
    pub(crate) fn observe(&self, path: &Path, entry: RealEntry) -> View {
        let found = View::Real(entry);
        let mut records = lock(&self.records);
        let Some(record) = records.get_mut(path.as_os_str()) else {
            if records.len() < MAX_PATHS && !is_in_any(path, &VOLATILE_FOLDERS) {
                records.insert(path.into(), Record { view: found, has_changed: false, is_wanted: false });
            }
            return found;
        };

        match record.view {
            View::Own | View::RemovedFolder => {}
            View::Real(earlier) if earlier == entry => {}
            View::Real(RealEntry::Folder) => record.view = View::RemovedFolder,
            View::Real(RealEntry::Missing | RealEntry::LinkToFolder | RealEntry::File) => {
                record.view = found;
                record.has_changed = true;
            }
        }
        record.view
    }

    /// Notes that a host has changed an entry of its own in a real folder.
    pub(crate) fn note_own_entry(&self, path: &Path) {
        if let Some(record) = lock(&self.records).get_mut(path.as_os_str())
            && record.view == View::Real(RealEntry::Missing)
        {
            record.view = View::Own;
        }
    }

    /// Notes that a host has tried to create a folder that really exists.
    pub(crate) fn note_wanted_folder(&self, path: &Path) {
        let without_slash: PathBuf = path.components().collect();
        if let Some(record) = lock(&self.records).get_mut(without_slash.as_os_str()) {
            record.is_wanted = true;
        }
    }

    /// Returns the real paths that may have affected the hosts, grouped by the reason.
    pub(super) fn list_findings(&self) -> Vec<Finding> {
        let records = lock(&self.records);
        let data_folders = self.find_data_folders(&records);

        let mut leftover_files = Vec::new();
        let mut other_files = Vec::new();
        let mut removed_folders = Vec::new();
        let mut changed_paths = Vec::new();
        let mut leftover_folders = Vec::new();
        for (path, record) in records.iter() {
            let path = Path::new(path);
            let is_in_data_folder = path.parent().is_some_and(|folder| data_folders.contains(folder));
            match record.view {
                View::Real(RealEntry::File) if is_in_data_folder => leftover_files.push(path),
                View::Real(RealEntry::File) if !self.is_system_file(path) => other_files.push(path),
                View::RemovedFolder => removed_folders.push(path),
                View::Real(_) | View::Own => {}
            }

            if record.has_changed {
                changed_paths.push(path);
            }
            if data_folders.contains(path) && (record.is_wanted || path.starts_with(&self.top)) {
                leftover_folders.push(path);
            }
        }

        let findings = [
            self.to_finding(Finding::LeftoverFiles, leftover_files),
            self.to_finding(Finding::ChangedPaths, changed_paths),
            self.to_finding(Finding::RemovedFolders, removed_folders),
            self.to_finding(Finding::OtherFiles, other_files),
            self.to_finding(Finding::LeftoverFolders, leftover_folders),
        ];
        findings.into_iter().flatten().collect()
    }

    /// Returns the real folders in which a host has created an entry, or which one has tried to create.
    fn find_data_folders<'a>(&self, records: &'a BTreeMap<OsString, Record>) -> BTreeSet<&'a Path> {
        let mut folders = BTreeSet::new();
        for (path, record) in records {
            let path = Path::new(path);
            if record.view == View::Own {
                folders.extend(path.parent());
            }
            if record.is_wanted {
                folders.insert(path);
            }
        }

        // The working folder and its parents have the files of the project, so they do not count.
        folders.retain(|folder| !self.top.starts_with(folder));
        folders
    }

    /// Returns whether a file is in one of the [`SYSTEM_FOLDERS`], and not below the working folder.
    fn is_system_file(&self, path: &Path) -> bool {
        is_in_any(path, &SYSTEM_FOLDERS) && !path.starts_with(&self.top)
    }

    /// Returns a finding unless there is no path. Paths below the working folder become relative.
    fn to_finding(&self, kind: fn(Vec<PathBuf>) -> Finding, paths: Vec<&Path>) -> Option<Finding> {
        let relative = paths.iter().map(|path| path.strip_prefix(&self.top).unwrap_or(path).to_owned());
        (!paths.is_empty()).then(|| kind(relative.collect()))
    }
}

fn is_in_any(path: &Path, folders: &[&str]) -> bool {
    folders.iter().any(|folder| path.starts_with(folder))
}
