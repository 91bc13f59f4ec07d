//! Former names of methods. Each line has the former name, and then the current name with its signature.

use std::ops::Range;
use std::path::PathBuf;

use rumormill_core::forward;

use crate::picture::Scale;
use crate::picture::TimeRange;
use crate::picture::svg::Drawing;
#[cfg(unix)]
use crate::process::{ErasedWorkload, Program, ProgramPool, UnsupportedProgram};
#[cfg(unix)]
use crate::protocol::Protocols;
#[cfg(unix)]
use crate::run::Protocol;
use crate::run::Summary;
use crate::run::report::{ColourMode, Report, ReportSummary};
use crate::run::sweep::Rate;
use crate::run::sweep::columns::Column;
use crate::run::sweep::columns::Quantiles;
use crate::run::sweep::compare::ComparedRuns;
use crate::run::sweep::compare::{Change, Comparison};
use crate::run::sweep::findings::Findings;
use crate::run::sweep::folder::{Folder, FolderError};
use crate::run::sweep::manifest::Manifest;
use crate::run::sweep::shard::Shard;
use crate::run::sweep::survey::{Row, SweepSummary};
use crate::run::sweep::table::Cell;
use crate::run::sweep::vary::Point;
use crate::scenario::document::ScenarioError;
use crate::time::Time;
use crate::workload::Verdict;

impl Scale {
    forward!(marks => ticks(self: &Self) -> Vec<f64>);
    forward!(even => linear(max: f64) -> Scale);
    forward!(at => position(self: &Self, number: f64, length: u32) -> u32);
}

impl Drawing {
    forward!(leave => add_space(self: &mut Self, pixels: u32));
}

#[cfg(unix)]
impl ProgramPool {
    forward!(gather => spawn_and_probe(program: Program, arguments: String) -> Result<ProgramPool, UnsupportedProgram>);
    forward!(shortage => resource_error(self: &Self) -> Option<&std::io::Error>);
    forward!(in_place_of => as_protocol(self: &'static Self, protocol: &'static dyn Protocol, judge: &'static dyn ErasedWorkload) -> &'static dyn Protocol);
}

#[cfg(unix)]
impl Protocols {
    forward!(played_by => with_program(self: Self, pool: &'static ProgramPool) -> Protocols);
}

impl Report<'_> {
    forward!(unmet => unmet_expectations(self: &Self) -> &[String]);
    forward!(text_in_short => short_text(self: &Self, paint: ColourMode) -> String);
    forward!(told => to_summary(self: &Self) -> ReportSummary);
}

impl ReportSummary {
    forward!(word => displayed_verdict(self: &Self) -> Verdict);
}

impl Column {
    forward!(head => heading(self: &Self) -> String);
    forward!(told => format_value(self: &Self, value: f64) -> String);
    forward!(of => value_in(self: &Self, summary: &Summary) -> Option<f64>);
}

impl Comparison {
    forward!(is_beyond_chance => is_significant(self: &Self, change: &Change) -> bool);
    forward!(least_pairs => min_pairs(self: &Self) -> u32);
    forward!(of => new(before: &ComparedRuns, after: &ComparedRuns, columns: &[Column]) -> Comparison);
}

impl Findings<'_> {
    forward!(head => header_text(self: &Self) -> String);
    forward!(is_good => meets_requirements(self: &Self, row: &Row) -> bool);
    forward!(all => total_runs(self: &Self) -> u64);
}

impl Folder {
    forward!(begin_again => restart(self: &mut Self, current: &Manifest) -> Result<PathBuf, FolderError>);
}

impl Manifest {
    forward!(read => parse(name: &str, text: &str) -> Result<Manifest, ScenarioError>);
    forward!(is_of_this_engine => has_current_engine(self: &Self) -> bool);
    forward!(differences_of_the_whole => differences_ignoring_shards(self: &Self, current: &Manifest) -> Vec<String>);
    forward!(share => shard_seeds(self: &Self) -> Range<u64>);
}

impl Cell {
    forward!(word => left_aligned(text: String) -> Cell);
}

impl Point {
    forward!(given => environment(self: &Self) -> Point);
    forward!(short => short_label(self: &Self) -> String);
}

impl TimeRange {
    forward!(shows => contains(self: &Self, time: Time) -> bool);
    forward!(touches => overlaps(self: &Self, from: Time, until: Time) -> bool);
}

impl Quantiles {
    forward!(named => with_names(self: &Self) -> [(&'static str, f64); 4]);
}

impl Shard {
    forward!(of => seeds_in(self: Self, seeds: &Range<u64>) -> Range<u64>);
}

impl Rate {
    forward!(of => from_counts(failures: u64, runs: u64) -> Rate);
}

impl SweepSummary {
    forward!(with => with_chart_columns(self: Self, columns: Vec<Column>) -> SweepSummary);
}
