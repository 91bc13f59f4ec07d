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

    pub(super) fn list_findings(&self) -> Vec<Finding> {
        let records = lock(&self.records);
        let select = |is_chosen: &dyn Fn(&Path, &Record) -> bool| -> Vec<&Path> {
            let all = records.iter().map(|(path, record)| (Path::new(path), record));
            all.filter(|(path, record)| is_chosen(path, record)).map(|(path, _)| path).collect()
        };

        // The working folder and its parents have the files of the project, so they do not count.
        let own_entries = select(&|_, record| record.view == View::Own);
        let mut data_folders: BTreeSet<_> = own_entries.into_iter().filter_map(Path::parent).collect();
        data_folders.extend(select(&|_, record| record.is_wanted));
        data_folders.retain(|folder| !self.top.starts_with(folder));

        let files = select(&|_, record| record.view == View::Real(RealEntry::File));
        let (leftovers, mut others): (Vec<_>, Vec<_>) =
            files.into_iter().partition(|file| file.parent().is_some_and(|it| data_folders.contains(it)));
        others.retain(|file| file.starts_with(&self.top) || !is_in_any(file, &SYSTEM_FOLDERS));
        let folders = select(&|path, record| {
            data_folders.contains(path) && (record.is_wanted || path.starts_with(&self.top))
        });

        let findings = [
            self.to_finding(Finding::LeftoverFiles, leftovers),
            self.to_finding(Finding::ChangedPaths, select(&|_, record| record.has_changed)),
            self.to_finding(Finding::RemovedFolders, select(&|_, record| record.view == View::RemovedFolder)),
            self.to_finding(Finding::OtherFiles, others),
            self.to_finding(Finding::LeftoverFolders, folders),
        ];
        findings.into_iter().flatten().collect()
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
