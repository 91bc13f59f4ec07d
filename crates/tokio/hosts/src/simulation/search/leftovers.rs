//! Finds the real files that a real run has left, so that the hosts begin as in a clean checkout.
//!
//! A host that finds its file does not create it, so only a *probe* tells such a file from a configuration:
//! a run without faults in which the file is missing. Probes have sessions of their own, and no verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use rumormill_engine::workload::Verdict;

use super::scenarios::to_calm;
use crate::Test;
use crate::simulation::host::subject::open_session;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::Refusal;
use crate::simulation::session::sharing::real_paths::{RealEntry, Record, View};
use crate::simulation::session::stop::Stop;

/// Maximum number of probes. Each file that the hosts cannot do without takes one.
const MAX_PROBES: usize = 30;

type Records = BTreeMap<PathBuf, Record>;

/// Returns the real paths that the hosts of a session have seen, although they are left from a real run.
pub(super) fn find_leftovers(session: &Session) -> BTreeSet<PathBuf> {
    let top = &session.sharing.real_paths.top;
    let records = session.sharing.real_paths.list_records();

    // The paths that the test has named with `real_path` are never leftovers.
    let kept: Vec<_> =
        session.machines.real_paths.iter().flat_map(|it| top.join(it).canonicalize()).collect();
    let list_paths = |entry| {
        let seen = records.iter().filter(move |(_, record)| record.view == View::Real(entry));
        seen.map(|(path, _)| path).filter(|path| !kept.iter().any(|kept| path.starts_with(kept)))
    };

    // A file that a host has tried to create is a leftover. Any other is a suspect, which needs a probe.
    let (mut leftovers, mut suspects): (BTreeSet<_>, BTreeSet<_>) =
        list_paths(RealEntry::File).cloned().partition(|path| records[path].is_wanted);

    // A stop that is not about a real file may have left a broken state, which a probe would meet.
    let has_unrelated_stop = session.stop.get().is_some_and(|stop| !is_about_real_file(&stop));
    if leftovers.is_empty() && has_unrelated_stop {
        return leftovers;
    }

    if let Some(probed) = probe(session, &leftovers, &mut suspects) {
        suspects.retain(|path| {
            let is_created = probed.get(path).is_some_and(|record| record.is_wanted);
            // Files that are only listed, such as the segments of a log, have other names after a first
            // start.
            let is_in_data_folder = || path.parent().is_some_and(|it| has_data(it, top, &probed));
            is_created || (records[path].is_listed && is_in_data_folder())
        });
        leftovers.extend(suspects);
    }

    // A folder of the project that the hosts would create is hidden unless they read something in it.
    let is_read = |path: &&PathBuf| !leftovers.contains(*path);
    let read_paths: Vec<_> = list_paths(RealEntry::File).filter(is_read).chain(&kept).collect();
    let folders = list_paths(RealEntry::Folder).filter(|folder| {
        let is_in_project = folder.parent().is_some_and(|parent| parent.starts_with(top));
        let has_read_path = || read_paths.iter().any(|path| path.starts_with(folder));
        records[*folder].is_wanted && is_in_project && !has_read_path()
    });
    leftovers.iter().chain(folders).cloned().collect()
}

fn is_about_real_file(stop: &Stop) -> bool {
    matches!(stop, Stop::Refusal { refusal: Refusal::RealFile(..), .. })
}

/// Makes probes in which the leftovers and the suspects are missing, until the hosts miss no suspect. One
/// that they miss is an input of theirs, so it is removed from the suspects, and the next probe has it.
/// After a probe that fails, that holds only for the last one that they have missed.
///
/// Returns what the last probe has seen, or `None` if no suspect remains or [`MAX_PROBES`] are not enough.
fn probe(
    session: &Session,
    leftovers: &BTreeSet<PathBuf>,
    suspects: &mut BTreeSet<PathBuf>,
) -> Option<Records> {
    for _ in 0..MAX_PROBES {
        if suspects.is_empty() {
            break;
        }

        let (verdict, records) = run_probe(session, leftovers.union(suspects).cloned());
        let missed = list_missed(&records, suspects);
        let Some(last_missed) = missed.last() else { return Some(records) };

        if verdict == Verdict::Fail {
            // A host that has failed for lack of the last file might have created the earlier ones later.
            suspects.remove(last_missed);
        } else {
            suspects.retain(|path| !missed.contains(path));
        }
    }
    None
}

/// Makes a run without faults in which these paths are missing. Returns its verdict, and what it has seen.
fn run_probe(session: &Session, hidden: impl Iterator<Item = PathBuf>) -> (Verdict, Records) {
    let mut test = Test { name: format!("{}-probe", session.test.name), ..session.test.clone() };
    test.leftovers.extend(hidden);

    let probe = open_session(test);
    let verdict = probe.protocol().run_for(&to_calm(&probe, 0), &[]).verdict;
    (verdict, probe.sharing.real_paths.list_records())
}

/// Returns the suspects that the hosts have looked up without creating them, in the order of their last
/// lookups.
fn list_missed(records: &Records, suspects: &BTreeSet<PathBuf>) -> Vec<PathBuf> {
    let is_missed = |record: &Record| record.last_lookup.is_some() && !record.is_wanted;
    let mut missed: Vec<_> =
        suspects.iter().filter(|path| records.get(*path).is_some_and(is_missed)).cloned().collect();
    missed.sort_by_key(|path| records[path].last_lookup);
    missed
}

/// Returns whether hosts create entries in a folder. The working folder and its parents have the files of the
/// project, so they do not count.
fn has_data(folder: &Path, top: &Path, records: &Records) -> bool {
    !top.starts_with(folder)
        && records.iter().any(|(path, record)| record.is_wanted && path.parent() == Some(folder))
}
