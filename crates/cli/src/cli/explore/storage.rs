//! Stores the results of an exploration in a folder, and merges its shards.
//!
//! The folder has the format of a sweep that varies the number of deviations. The runs with the same number
//! of deviations are divided into numbered parts. Where a sweep has one line per seed, this folder has one
//! line per part.

use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

use rumormill_engine::scenario::document::Raw;
use rumormill_engine::sim::ENGINE;
use rumormill_search::explore::{Bounds, ExploreResults, PARTS, Part};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::{ExploreScope, report};
use crate::campaign::save::{self, with_program};
use crate::cli::load::LoadedScenario;
use crate::cli::page::Html;
use crate::cli::stored_sweep::{manifest_name, stored_points};
use crate::cli::{CliResult, Failure, tested_program};
use crate::interrupt::Interrupt;
use crate::report::terminal::Terminal;
use crate::sweep::checksum::{verify_checksum, with_checksum};
use crate::sweep::folder::Line;
use crate::sweep::manifest::{self, Manifest};
use crate::sweep::merge::{self, Merged};
use crate::sweep::vary::{Point, Vary};

/// The settings of an exploration that its manifest stores beside the scenario.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct ExploreSettings {
    seed: u64,
    bounds: Bounds,
}

/// Returns the manifest of this exploration, and a sweep [`Point`] for each number of deviations.
pub(super) fn build_manifest(scope: &ExploreScope<'_>) -> (Manifest, Vec<Point>) {
    let ExploreScope { loaded, base, bounds, shard, .. } = scope;
    let scenario = save::to_document(base);
    let scenario = with_program(scenario, tested_program::program_of(loaded).as_ref());
    let to_raw = |text: serde_json::Result<String>| {
        Raw(text.expect("the settings of an exploration can be written as JSON"))
    };

    let settings = ExploreSettings { seed: base.seed, bounds: bounds.clone() };
    let values = (0..=bounds.most).map(|deviations| Raw(deviations.to_string())).collect();
    let manifest = Manifest {
        format: manifest::FORMAT,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        engines: vec![ENGINE],
        id: manifest::id(base),
        seeds: 0..PARTS,
        vary: vec![Vary { key: "deviations".to_owned(), values }],
        shard: *shard,
        explore: Some(to_raw(serde_json::to_string(&settings))),
        protocol: Some(base.protocol_or_program().to_owned()),
        scenario: Raw(scenario.root().json()),
    };

    let points =
        manifest.points().expect("the numbers of deviations are all different, and there are at most 101");
    (manifest, points)
}

/// The stored result of one part of the runs.
pub(super) struct StoredPart {
    part: u64,
    line: String,
    /// The results of the part's runs.
    /// `None` if they were skipped, because a run with fewer deviations already breaks the protocol.
    runs: Option<Part>,
}

/// The JSON line of a [`StoredPart`], for writing.
#[derive(Serialize)]
struct PartToWrite<'a> {
    part: u64,
    set: &'a Option<Raw>,
    runs: &'a Option<Part>,
}

/// The JSON line of a [`StoredPart`], for reading.
#[derive(Deserialize)]
struct ParsedPart<'a> {
    part: u64,
    #[serde(borrow)]
    set: Option<&'a RawValue>,
    runs: Option<Part>,
}

impl StoredPart {
    pub(super) fn new(part: u64, point: &Point, runs: Option<Part>) -> StoredPart {
        let line = serde_json::to_string(&PartToWrite { part, set: &point.json(), runs: &runs });
        let line = with_checksum(&line.expect("a part can be written as JSON"));
        StoredPart { part, line, runs }
    }

    /// Returns whether all runs of the part were made, or the part was skipped.
    pub(super) fn is_complete(&self) -> bool {
        self.runs.as_ref().is_none_or(Part::is_complete)
    }

    pub(super) fn add_to(&self, results: &mut ExploreResults, deviations: u32) {
        if let Some(runs) = &self.runs {
            results.add(deviations, runs.clone());
        }
    }
}

impl Line for StoredPart {
    fn read(line: &str, part: u64, point: &Point) -> Option<StoredPart> {
        let parsed: ParsedPart<'_> = serde_json::from_str(verify_checksum(line)?).ok()?;
        let is_expected = parsed.part == part && point.is_stored_as(parsed.set);
        is_expected.then(|| StoredPart { part, line: line.to_owned(), runs: parsed.runs })
    }

    fn line(&self) -> &str {
        &self.line
    }

    fn seed(&self) -> u64 {
        self.part
    }
}

/// The shards of an exploration, and the folder for the merged result.
pub(in crate::cli) struct Shards<'a> {
    pub(in crate::cli) manifest: &'a Manifest,
    pub(in crate::cli) parts: &'a [merge::Part],
    pub(in crate::cli) target: &'a Path,
}

/// Merges the shards of an exploration, and prints the result.
pub(in crate::cli) fn merge_shards(
    shards: &Shards<'_>,
    loaded: &LoadedScenario<'_>,
    as_json: bool,
    html: &Html,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    let Shards { manifest, parts, target } = shards;
    let settings =
        manifest.explore.as_ref().map(|settings| serde_json::from_str::<ExploreSettings>(&settings.0));
    let Some(Ok(ExploreSettings { bounds, .. })) = settings else {
        return Err(Failure::bad_scenario(format!("{}: its bounds cannot be read", manifest_name(target))));
    };

    let points = stored_points(target, manifest)?;
    let interrupt = Interrupt::install()?;
    let mut results = ExploreResults::default();
    let on_line = |point: usize, line: &StoredPart| line.add_to(&mut results, point as u32);
    let merged = merge::merge(manifest, parts, &points, target, interrupt.flag(), on_line)?;
    if let Merged::Stopped(_) = merged {
        return Err(Failure::interrupted("interrupted; the same command continues where it stopped"));
    }

    let base = loaded.scenario.clone();
    let engines = manifest.engines.clone();
    let scope = ExploreScope { loaded, base, bounds, shard: None, engines, interrupt: &interrupt };
    report::print_report(
        &scope,
        results.without_excess_levels(),
        &BTreeMap::new(),
        as_json,
        html,
        terminal,
        out,
    )
}
