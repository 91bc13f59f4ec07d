//! The part of an exploration's result that says what was not tried, as text and as JSON.

use serde_json::{Value, json};

use crate::base::text::{printable, wrapped};
use crate::run::explore::{Bounds, ExploreResults, Kind, LeftOut};
use crate::sweep::shard::Shard;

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
}

/// Lists what an exploration left out. `engines` are those that made its runs.
pub(super) fn list(
    results: &ExploreResults,
    bounds: &Bounds,
    shard: Option<Shard>,
    engines: &[u32],
) -> Vec<Omission> {
    let mut omissions = Vec::from_iter(shard.map(|_| Omission::OtherShards));
    let has_outages = bounds.kinds.iter().any(|kind| [Kind::Crash, Kind::Wipe, Kind::Pause].contains(kind));
    if has_outages
        && let Some(engine) = engines.iter().find(|engine| **engine < FIRST_ENGINE_WITH_DISK_POINTS)
    {
        omissions.push(Omission::DiskPoints(*engine));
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
        }
    }

    fn describe(&self) -> String {
        match self {
            Omission::Search(left_out) => left_out.to_string(),
            Omission::OtherShards => "the runs of the other shards".to_owned(),
            Omission::DiskPoints(engine) => format!(
                "outages at syncs and writes, which engine {engine} did not try; if the nodes sync, explore again with another --out DIR"
            ),
        }
    }
}

/// Returns the rows of the report, one for each omission.
pub(super) fn to_rows(omissions: &[Omission]) -> String {
    let mut text = String::new();
    for (index, omission) in omissions.iter().enumerate() {
        let label = if index == 0 { "left out" } else { "" };
        text += &wrapped(&format!("{label:<15} {}", printable(&omission.describe())), 16);
        text.push('\n');
    }
    text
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
