//! The part of an exploration's result that says what was not tried, as text and as JSON.

use rumormill_harness::panics::QuietPanics;
use rumormill_search::explore::recovery::can_crash_in_recovery;
use rumormill_search::explore::{ExploreResults, Kind, LeftOut};
use rumormill_search::judging::rare_paths::{describe_untried_paths, list_untried_paths};
use serde_json::{Value, json};

use super::ExploreScope;
use crate::cli::tested_program::{program_of, unavailable_program};
use crate::report::verbose;

/// The first engine whose explorations have deviations at syncs and writes.
const FIRST_ENGINE_WITH_DISK_POINTS: u32 = 5;

/// Something that the command did not try.
pub(super) enum Omission {
    /// What the search itself leaves out.
    Search(LeftOut),
    /// The runs of the other shards.
    OtherShards,
    /// Deviations at syncs and writes, in the stored runs of this engine.
    DiskPoints(u32),
    /// The states of a program's disk that were not picked.
    /// Unlike those of a Rust node, they are too many to list.
    ProgramDiskStates,
    /// A crash of a node that has restarted.
    Recovery,
    /// The rare paths that the scenario does not take, in words.
    RarePaths(String),
}

/// Lists what an exploration left out.
pub(super) fn list(scope: &ExploreScope<'_>, results: &ExploreResults) -> Vec<Omission> {
    let ExploreScope { loaded, base, bounds, shard, engines, interrupt } = scope;
    let mut omissions: Vec<_> = shard.map(|_| Omission::OtherShards).into_iter().collect();
    let has_outages = bounds.kinds.iter().any(|kind| [Kind::Crash, Kind::Wipe, Kind::Pause].contains(kind));
    if has_outages
        && let Some(engine) = engines.iter().find(|engine| **engine < FIRST_ENGINE_WITH_DISK_POINTS)
    {
        omissions.push(Omission::DiskPoints(*engine));
    }

    if bounds.kinds.contains(&Kind::Crash) {
        if program_of(loaded).is_some_and(|program| program.disk.is_some()) {
            omissions.push(Omission::ProgramDiskStates);
        }

        // With fewer runs, the search itself says that a second crash was left out.
        let has_tried_pairs = bounds.most >= 2 && results.survived_depth().is_some_and(|depth| depth >= 2);
        let can_run = unavailable_program(loaded.protocol(), base).is_none() && !interrupt.is_set();
        let _quiet = QuietPanics::begin();
        if has_tried_pairs && can_run && !can_crash_in_recovery(loaded.protocol(), base, bounds) {
            omissions.push(Omission::Recovery);
        }
    }

    if program_of(loaded).is_none() && base.program.is_none() && !interrupt.is_set() {
        let _quiet = QuietPanics::begin();
        let untried = list_untried_paths(base, &loaded.protocol().run_for(base, &[]));
        omissions.extend(describe_untried_paths(untried).map(Omission::RarePaths));
    }

    omissions.extend(results.left_out(bounds).into_iter().map(Omission::Search));
    omissions
}

impl Omission {
    fn name(&self) -> &'static str {
        match self {
            Omission::Search(left_out) => left_out.name(),
            Omission::OtherShards => "other_shards",
            Omission::DiskPoints(_) => "disk_points",
            Omission::ProgramDiskStates => "program_disk_states",
            Omission::Recovery => "crash_in_recovery",
            Omission::RarePaths(_) => "rare_paths",
        }
    }

    fn describe(&self) -> String {
        match self {
            Omission::Search(left_out) => left_out.to_string(),
            Omission::RarePaths(text) => text.clone(),
            Omission::OtherShards => "the runs of the other shards".to_owned(),
            Omission::DiskPoints(engine) => format!(
                "outages at syncs and writes, which engine {engine} did not try; if the nodes sync, explore again with another --out DIR"
            ),
            Omission::ProgramDiskStates => {
                "all but a sample of the states that a crash can leave on the program's disk".to_owned()
            }
            Omission::Recovery => {
                "a crash during a recovery, because no node runs again before the faults end (choose a shorter --lasting, or a longer \
                 time with requests)"
                    .to_owned()
            }
        }
    }
}

/// Returns the rows of the report, one for each omission.
pub(super) fn to_rows(omissions: &[Omission]) -> String {
    let label = |index| if index == 0 { "left out" } else { "" };
    omissions
        .iter()
        .enumerate()
        .map(|(index, omission)| verbose::row(label(index), &omission.describe()))
        .collect()
}

/// Returns the omissions in one sentence. Those that every exploration has are only hinted at.
pub(super) fn summarize<'a>(omissions: impl Iterator<Item = &'a Omission>) -> String {
    let is_particular = |omission: &&Omission| {
        !matches!(
            omission,
            Omission::Search(
                LeftOut::OtherOutages(_)
                    | LeftOut::OtherArrivals
                    | LeftOut::OtherFaults
                    | LeftOut::OtherSeeds
            )
        )
    };

    let mut texts: Vec<String> = omissions.filter(is_particular).map(Omission::describe).collect();
    texts.push("other seeds, other timing, faults of clocks and disks (--verbose)".to_owned());
    texts.join("; ")
}

pub(super) fn to_json(omissions: &[Omission]) -> Value {
    omissions.iter().map(|omission| json!({ "what": omission.name(), "text": omission.describe() })).collect()
}
