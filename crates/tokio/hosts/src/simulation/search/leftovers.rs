//! Finds the real files that a real run has left, so that the hosts begin as in a clean checkout.
//!
//! A host that finds its file does not create it, so only a *probe* tells such a file from a configuration:
//! a run without faults in which the file is missing. Probes have sessions of their own, and no verdict.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use rumormill_engine::run::of;
use rumormill_engine::workload::Verdict;

use super::scenarios::to_calm;
use crate::Test;
use crate::simulation::host::machine::Machine;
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
    let kept: Vec<_> =
        session.machines.real_paths.iter().flat_map(|it| top.join(it).canonicalize()).collect();
    let list_paths = |entry| {
        let seen = records.iter().filter(move |(_, record)| record.view == View::Real(entry));
        seen.map(|(path, _)| path).filter(|path| !kept.iter().any(|kept| path.starts_with(kept)))
    };

    let (mut leftovers, mut suspects): (BTreeSet<_>, BTreeSet<_>) =
        list_paths(RealEntry::File).cloned().partition(|path| records[path].is_wanted);
    // After a refusal of any other kind, a further run may meet the broken state that it has left.
    if leftovers.is_empty() && session.stop.get().is_some_and(|stop| !is_about_real_file(&stop)) {
        return leftovers;
    }

    if let Some(probed) = probe(session, &leftovers, &mut suspects) {
        // Files that are only listed, such as the segments of a log, have other names after a first start.
        suspects.retain(|path| {
            probed.get(path).is_some_and(|record| record.is_wanted)
                || (records[path].is_listed && path.parent().is_some_and(|it| has_data(it, top, &probed)))
        });
        leftovers.extend(suspects);
    }

    // A folder of the project that the hosts would create is hidden unless they read something in it.
    let is_read = |path: &&PathBuf| !leftovers.contains(*path);
    let read_paths: Vec<_> = list_paths(RealEntry::File).filter(is_read).chain(&kept).collect();
    let folders = list_paths(RealEntry::Folder).filter(|folder| {
        records[*folder].is_wanted
            && folder.parent().is_some_and(|parent| parent.starts_with(top))
            && !read_paths.iter().any(|path| path.starts_with(folder))
    });
    leftovers.iter().chain(folders).cloned().collect()
}

fn is_about_real_file(stop: &Stop) -> bool {
    matches!(stop, Stop::Refusal { refusal: Refusal::RealFile(..), .. })
}

/// Removes the suspects that the hosts ask for without creating them, and returns what the last probe has
/// seen. Returns `None` if no suspect remains, or if the probes have not come to an end.
fn probe(
    session: &Session,
    leftovers: &BTreeSet<PathBuf>,
    suspects: &mut BTreeSet<PathBuf>,
) -> Option<Records> {
    for _ in 0..MAX_PROBES {
        if suspects.is_empty() {
            break;
        }

        let mut test = Test { name: format!("{}-probe", session.test.name), ..session.test.clone() };
        test.leftovers.extend(leftovers.iter().chain(&*suspects).cloned());
        let probe = Session::open(test);
        let has_failed = of::<Machine>().run_for(&to_calm(&probe, 0), &[]).verdict == Verdict::Fail;

        let records = probe.sharing.real_paths.list_records();
        let mut missed: Vec<_> = records
            .iter()
            .filter(|(path, record)| suspects.contains(*path) && !record.is_wanted)
            .filter_map(|(path, record)| Some((record.last_lookup?, path)))
            .collect();
        if missed.is_empty() {
            return Some(records);
        }

        // A host that has failed for lack of one file may not have come to create the earlier ones.
        missed.sort();
        let first_needed = if has_failed { missed.len() - 1 } else { 0 };
        for (_, path) in &missed[first_needed..] {
            suspects.remove(*path);
        }
    }
    None
}

/// Returns whether hosts create entries in a folder. The working folder and its parents have the files of the
/// project, so they do not count.
fn has_data(folder: &Path, top: &Path, records: &Records) -> bool {
    !top.starts_with(folder)
        && records.iter().any(|(path, record)| record.is_wanted && path.parent() == Some(folder))
}
