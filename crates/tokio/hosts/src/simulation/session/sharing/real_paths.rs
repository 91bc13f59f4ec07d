//! What the hosts of a test have found on the real disk, in any run and any order. It never reads that disk.
//!
//! Other tests and programs change the real disk at any time. Two rules keep that from the hosts' own files:
//! a path that some host has created stays on the hosts' disks, and a real folder stays until the test ends.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use rumormill_harness::thread_pool::lock;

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
    /// Some host has created it on its own disk, or a real run has left it.
    Own,
    /// It was a real folder earlier in the test.
    RemovedFolder,
}

pub(crate) struct RealPaths {
    /// The working folder of the test program when the test began. Another test may change that, too.
    pub(crate) top: PathBuf,
    /// The real paths that the hosts do not see.
    leftovers: BTreeSet<PathBuf>,
    records: Mutex<BTreeMap<OsString, Record>>,
    /// The number of lookups so far.
    lookup_count: AtomicU64,
}

#[derive(Clone, Copy)]
pub(crate) struct Record {
    pub(crate) view: View,
    /// Whether hosts have had another view earlier.
    has_changed: bool,
    /// Whether a host has created it, or has tried to and found the real one.
    pub(crate) is_wanted: bool,
    /// Whether a listing of its folder has found it.
    pub(crate) is_listed: bool,
    /// The number of the latest lookup of its name, if there was one.
    pub(crate) last_lookup: Option<u64>,
}

/// How a host has come to a path.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Access {
    Lookup,
    Listing,
}

impl RealPaths {
    pub(super) fn new(leftovers: &BTreeSet<PathBuf>) -> RealPaths {
        RealPaths {
            top: std::env::current_dir().unwrap_or_else(|_| "/".into()),
            leftovers: leftovers.clone(),
            records: Mutex::default(),
            lookup_count: AtomicU64::new(0),
        }
    }

    /// Notes what the real disk has now, and returns what hosts see there. The path must be absolute, and
    /// only its last component may be a link.
    pub(crate) fn observe(&self, path: &Path, entry: RealEntry, access: Access) -> View {
        let found = if self.leftovers.contains(path) { View::Own } else { View::Real(entry) };
        let mut records = lock(&self.records);
        if !records.contains_key(path.as_os_str()) {
            if records.len() >= MAX_PATHS || is_in_any(path, &VOLATILE_FOLDERS) {
                return found;
            }
            let record = Record {
                view: found,
                has_changed: false,
                is_wanted: false,
                is_listed: false,
                last_lookup: None,
            };
            records.insert(path.into(), record);
        }

        let record = records.get_mut(path.as_os_str()).expect("it has been inserted");
        match access {
            Access::Lookup => record.last_lookup = Some(self.lookup_count.fetch_add(1, Ordering::Relaxed)),
            Access::Listing => record.is_listed = true,
        }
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

    /// Notes that a host has changed an entry of its own in a real folder, or has tried to create a real one.
    pub(crate) fn note_wanted(&self, path: &Path) {
        let without_slash: PathBuf = path.components().collect();
        if let Some(record) = lock(&self.records).get_mut(without_slash.as_os_str()) {
            record.is_wanted = true;
            if record.view == View::Real(RealEntry::Missing) {
                record.view = View::Own;
            }
        }
    }

    /// Returns what is known of each path, except those in the [`SYSTEM_FOLDERS`] outside the working folder.
    pub(crate) fn list_records(&self) -> BTreeMap<PathBuf, Record> {
        let records = lock(&self.records);
        let paths = records.iter().map(|(path, record)| (PathBuf::from(path), *record));
        paths.filter(|(path, _)| !is_in_any(path, &SYSTEM_FOLDERS) || path.starts_with(&self.top)).collect()
    }

    /// Returns the real paths that may have affected the hosts, grouped by the reason.
    pub(super) fn list_findings(&self) -> Vec<Finding> {
        let records = self.list_records();
        let select = |is_selected: fn(&Record) -> bool| {
            records.iter().filter(|(_, record)| is_selected(record)).map(|(path, _)| path).collect()
        };

        let findings = [
            self.to_finding(Finding::Leftovers, self.leftovers.iter().collect()),
            self.to_finding(Finding::ChangedPaths, select(|it| it.has_changed)),
            self.to_finding(Finding::RemovedFolders, select(|it| it.view == View::RemovedFolder)),
            self.to_finding(Finding::RealFiles, select(|it| it.view == View::Real(RealEntry::File))),
        ];
        findings.into_iter().flatten().collect()
    }

    /// Returns a finding unless there is no path. Paths below the working folder become relative.
    fn to_finding(&self, kind: fn(Vec<PathBuf>) -> Finding, paths: Vec<&PathBuf>) -> Option<Finding> {
        let relative = paths.iter().map(|path| path.strip_prefix(&self.top).unwrap_or(path).to_owned());
        (!paths.is_empty()).then(|| kind(relative.collect()))
    }
}

fn is_in_any(path: &Path, folders: &[&str]) -> bool {
    folders.iter().any(|folder| path.starts_with(folder))
}
