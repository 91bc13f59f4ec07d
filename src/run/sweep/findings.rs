//! Output of a sweep: one screen of text for people, or JSON, CSV or Markdown.
//!
//! A merged sweep prints the same output as a sweep that was run in one piece.

use std::fmt::Write as _;

use serde_json::{Map, Value, json};

use super::answer::SHARED_GRAPH;
use super::columns::{Column, Quantiles, distributions, in_json};
use super::manifest::{Manifest, format_seeds};
use super::survey::{Row, SweepSummary};
use super::table::{Cell, Table};
use super::vary::{Point, format_unquoted, label};
use crate::base::figure::NEVER;
use crate::base::text::{format_count, printable, shell_word, wrapped};
use crate::base::time::Span;
pub use crate::former_names::findings::*;
use crate::scenario::Scenario;
use crate::sim::ENGINE;

/// Format version of the JSON summary.
pub const FORMAT: u32 = 2;
/// Name of the figure that measures cost. Among the grid points without a failed run, the cheapest one minimizes this figure.
pub const COST: &str = "msgs_per_value";
/// Like [`COST`], but in bytes. Only used if bytes were measured.
pub(super) const BYTES_COST: &str = "bytes_per_value";
/// Figure that the latency limit applies to.
pub const LATENCY: &str = "time_to_all_p99";
/// Maximum number of failure kinds in the text output. The JSON summary lists all kinds.
const MAX_PRINTED_KINDS: usize = 10;

/// The results of a sweep together with what was run.
#[derive(Debug)]
pub struct Findings<'a> {
    /// The scenario without the varied settings.
    pub scenario: &'a Scenario,
    /// Description of the sweep.
    pub manifest: &'a Manifest,
    /// Points of the grid.
    pub points: &'a [Point],
    /// Statistics over the runs.
    pub survey: &'a SweepSummary,
    /// Whether the scenario of the first failing run was saved. `None` if no attempt was made.
    pub kept: Option<SaveOutcome>,
    /// Latency limit: in every run, 99 % of the values must reach all nodes within this time.
    pub within: Option<Span>,
    /// Command that runs the scenario without the varied settings. Empty if unknown.
    pub command: String,
    /// Command that repeats the whole sweep. Empty if unknown.
    pub repeat: String,
}

/// Result of saving the scenario of the first failing run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SaveOutcome {
    /// The scenario was written to a file.
    Saved {
        /// Path of the file.
        path: String,
        /// Shell command that repeats the run.
        replay: String,
    },
    /// The scenario could not be saved.
    Unsaved {
        /// Reason.
        why: String,
    },
}

impl Findings<'_> {
    /// Returns the whole text output.
    pub fn text(&self) -> String {
        self.header_text() + &self.tables()
    }

    /// Returns the first part of the text output: the answer, the verdict and the totals over all runs.
    pub fn header_text(&self) -> String {
        let Findings { scenario: Scenario { name, nodes, workload, .. }, survey, .. } = self;
        let verdict = match survey.failures() {
            0 if survey.runs() < self.all() => "UNKNOWN",
            0 => "PASS",
            _ => "FAIL",
        };
        // If the protocol or the number of nodes is varied, the table lists its values, and this line omits them.
        let varies = |key: &str| self.manifest.vary.iter().any(|vary| vary.key == key);
        let protocol =
            if varies("protocol") { "several protocols" } else { self.scenario.protocol_or_program() };
        let nodes = if varies("nodes") {
            String::new()
        } else {
            format!(", {}", format_count((*nodes).into(), "node"))
        };
        let totals = format!(
            "{}: {} under {}{nodes}: {} of {} runs failed",
            printable(name),
            printable(protocol),
            printable(&workload.name),
            survey.failures(),
            survey.runs()
        );
        let answer = printable(&self.answer());
        let line = |word: &str, text: &str| wrapped(&format!("{word:<4}  {text}"), 6);
        // With varied settings some failures are expected, so the conclusion comes first and the verdict second.
        let mut text = match self.manifest.vary.is_empty() {
            true => format!("{}\n{}\n\n", line(verdict, &answer), line("", &totals)),
            false => format!("{}\n\n{}\n\n", wrapped(&answer, 0), line(verdict, &totals)),
        };
        if survey.warned > 0 {
            let (warned, runs) = (survey.warned, survey.runs());
            let warning = format!(
                "WARN  {warned} of {runs} runs have warnings; `run` with the seed of such a run shows them"
            );
            _ = writeln!(text, "{}\n", wrapped(&warning, 6));
        }
        self.write_overview_rows(&mut text);
        text
    }

    /// Writes the labelled rows below the verdict: seeds, failure rate, kinds of failures, and how to replay the first failure.
    fn write_overview_rows(&self, text: &mut String) {
        let survey = self.survey;
        let mut write_row = |label: &str, value: &str| {
            let line = format!("{label:<15} {}", printable(value));
            // Do not wrap lines that people copy.
            let is_copied = ["saved", "replay"].contains(&label);
            _ = writeln!(text, "{}", if is_copied { line } else { wrapped(&line, 16) });
        };
        write_row("seeds", &self.describe_seeds());
        if !self.manifest.has_current_engine() {
            let engines = self.manifest.engine_names(" and ");
            write_row(
                "engine",
                &format!(
                    "these runs were made by engine {engines}; this program has engine {ENGINE}, whose runs may differ"
                ),
            );
        }
        write_row("failure rate", &survey.rate().to_string());
        if self.shares_random_graph() {
            write_row("", SHARED_GRAPH);
        }
        self.write_failure_kinds(&mut write_row);
        if let Some(first) = &survey.first {
            let settings = self.settings_suffix(first.point);
            write_row("first failure", &format!("seed {}{settings}: {}", first.seed, first.reason));
        }
        match &self.kept {
            Some(SaveOutcome::Saved { path, replay }) => {
                write_row("saved", path);
                write_row("replay", replay);
            }
            Some(SaveOutcome::Unsaved { why }) => write_row("not saved", why),
            None => {}
        }
    }

    /// Formats the tables of figures, and the cheapest points.
    fn tables(&self) -> String {
        let (survey, mut text) = (self.survey, String::new());
        let table = match survey.points.as_slice() {
            [point] if self.manifest.vary.is_empty() => distributions(
                &survey.columns,
                &point.values,
                &format!("over {}", format_count(point.runs, "run")),
            ),
            _ => self.table().aligned(),
        };
        if !table.is_empty() {
            text.push('\n');
            table.lines().for_each(|line| _ = writeln!(text, "{}", printable(line)));
        }
        if !self.manifest.vary.is_empty() {
            text.push_str("\n50 %: the median over the runs of a table row; worst: the worst run\n");
        }
        for (index, cheapest) in self.cheapest().iter().enumerate() {
            let (blank_line, label) = if index == 0 { ("\n", "cheapest") } else { ("", "") };
            _ = writeln!(
                text,
                "{blank_line}{}",
                wrapped(&format!("{label:<15} {}", printable(cheapest)), 16)
            );
        }
        if let Some(fewest) = self.describe_fewest_bytes() {
            _ = writeln!(text, "{}", wrapped(&format!("{:<15} {}", "fewest bytes", printable(&fewest)), 16));
        }
        text
    }

    /// Returns the distribution of a figure over the runs of one point.
    pub fn quantiles(&self, row: &Row, figure: &str) -> Option<Quantiles> {
        let index = self.survey.all_columns().position(|column| column.name == figure)?;
        row.quantiles(self.survey.all_columns()).nth(index).flatten()
    }

    /// Returns whether all runs of a point passed and stayed within the latency limit.
    pub fn meets_requirements(&self, row: &Row) -> bool {
        let in_time = |limit: Span| {
            let latency = self.quantiles(row, LATENCY);
            latency.is_some_and(|latency| latency.worst <= limit.as_nanos() as f64)
        };
        row.runs > 0 && row.failures == 0 && self.within.is_none_or(in_time)
    }

    /// Describes the grid point with the fewest messages per value, among the points that satisfy [`Self::meets_requirements`].
    ///
    /// There is one sentence for each combination of environment settings, such as message loss, because users cannot choose these.
    pub fn cheapest(&self) -> Vec<String> {
        if self.manifest.vary.is_empty() || self.survey.runs() < self.all() {
            return Vec::new();
        }
        let cheapest =
            |(environment, indices): &(Point, Vec<usize>)| self.describe_cheapest(environment, indices);
        self.environments().iter().filter_map(cheapest).collect()
    }

    /// Describes the passing grid point with the fewest bytes per value. Needs a complete sweep with a single environment.
    fn describe_fewest_bytes(&self) -> Option<String> {
        if self.manifest.vary.is_empty() || self.survey.runs() < self.all() {
            return None;
        }
        let environments = self.environments();
        let [(_, indices)] = environments.as_slice() else { return None };
        let (index, bytes) = self.best_by(BYTES_COST, indices)?;
        Some(format!("{}: {bytes:.0} {BYTES_COST}", self.points[index]))
    }

    /// Describes the cheapest passing grid point of `environment`, or says that none passes. `indices` index into `self.points`.
    fn describe_cheapest(&self, environment: &Point, indices: &[usize]) -> Option<String> {
        let Findings { points, survey, within, .. } = self;
        let has_no_good_point = !indices.iter().any(|index| self.meets_requirements(&survey.points[*index]));
        let settings = if environment.0.is_empty() { String::new() } else { format!(" with {environment}") };
        let best = self.best_by(COST, indices).map(|(index, cost)| (&points[index], cost));
        Some(match (best, within) {
            (Some((point, cost)), None) => {
                format!("{point}: {cost:.2} {COST}, no failed run")
            }
            (Some((point, cost)), Some(limit)) => format!(
                "{point}: {cost:.2} {COST}, no failed run, and in each run 99 % of the values reached all nodes within {limit}"
            ),
            (None, Some(limit)) => format!(
                "none{settings}: at every point a run failed, or needed more than {limit} until 99 % of its values had reached all nodes"
            ),
            (None, None) if has_no_good_point => format!("none{settings}: at every point a run failed"),
            (None, None) => return None,
        })
    }

    /// Returns the number of runs of a complete sweep.
    pub fn all(&self) -> u64 {
        let shard_seeds = self.manifest.share();
        (shard_seeds.end - shard_seeds.start).saturating_mul(self.points.len() as u64)
    }

    /// Returns a text such as "0..50, shard 1/2 of 0..100 at 3 points", plus the number of missing runs, if any.
    fn describe_seeds(&self) -> String {
        let Manifest { seeds, shard, .. } = self.manifest;
        let shard_seeds = self.manifest.share();
        let shard_text =
            shard.map_or(String::new(), |shard| format!(", shard {shard} of {}", format_seeds(seeds)));
        let total = self.all();
        let missing = total.saturating_sub(self.survey.runs());
        let missing = if missing == 0 {
            String::new()
        } else {
            format!("; interrupted, {missing} of {total} runs missing")
        };
        let points = self.points.len();
        let points = if points == 1 { String::new() } else { format!(" at {points} points") };
        format!("{}{shard_text}{points}{missing}", format_seeds(&shard_seeds))
    }

    /// Calls `row(label, text)` for each of the most frequent kinds of failure.
    fn write_failure_kinds(&self, write_row: &mut impl FnMut(&str, &str)) {
        let kinds = self.survey.kinds();
        for (index, (fingerprint, kind)) in kinds.iter().take(MAX_PRINTED_KINDS).enumerate() {
            let settings = self.settings_suffix(kind.point);
            let line = format!("{} x {fingerprint} (first: seed {}{settings})", kind.count, kind.seed);
            write_row(if index == 0 { "kinds" } else { "" }, &line);
        }
        if kinds.len() > MAX_PRINTED_KINDS {
            let more = format_count((kinds.len() - MAX_PRINTED_KINDS) as u64, "more kind");
            write_row("", &format!("and {more} (--json lists them)"));
        }
    }

    /// Returns the command that repeats one run, or `None` if the command is unknown.
    pub fn replay(&self, point: usize, seed: u64) -> Option<String> {
        let set_options: String = self.points[point]
            .assignments()
            .iter()
            .map(|arg| format!(" --set {}", shell_word(arg)))
            .collect();
        (!self.command.is_empty()).then(|| format!("{} --seed {seed}{set_options}", self.command))
    }

    /// Returns " with SETTINGS" for the grid point at this index, or "" if nothing is varied.
    fn settings_suffix(&self, point: usize) -> String {
        if self.manifest.vary.is_empty() { String::new() } else { format!(" with {}", self.points[point]) }
    }

    /// Returns the column headings of the varied keys: the last part of each key, or the whole key if that part is ambiguous.
    fn key_headings(&self) -> Vec<String> {
        let keys = || self.manifest.vary.iter().map(|vary| vary.key.as_str());
        let last_segment = |key: &str| key.rsplit('.').next().unwrap_or_default().to_owned();
        let heading =
            |key: &str| match keys().filter(|other| last_segment(other) == last_segment(key)).count() {
                1 => last_segment(key),
                _ => key.to_owned(),
            };
        keys().map(heading).collect()
    }

    /// Builds the human-readable table, with one row per point and the median and the worst value of each figure.
    pub fn table(&self) -> Table {
        let mut head = self.key_headings();
        head.extend(["runs", "failed", "rate %", "95 % interval"].map(str::to_owned));
        let mut groups = vec![(String::new(), 1); head.len()];
        for column in &self.survey.columns {
            groups.push((column.heading(), 2));
            head.extend(["50 %", "worst"].map(str::to_owned));
        }
        let row_cells = |(point, row): (&Point, &Row)| {
            let rate = row.rate();
            let percent = |share: f64| format!("{:.2}", 100.0 * share);
            let mut cells: Vec<String> = point.0.iter().map(|(_, value)| label(value)).collect();
            cells.extend([row.runs, row.failures].map(|count| count.to_string()));
            cells.extend(match row.runs {
                0 => ["-".to_owned(), "-".to_owned()],
                _ => [percent(rate.estimate), format!("{} to {}", percent(rate.low), percent(rate.high))],
            });
            for (column, quantiles) in self.survey.columns.iter().zip(row.quantiles(&self.survey.columns)) {
                let to_cell =
                    |value: Option<f64>| value.map_or("-".to_owned(), |value| column.format_value(value));
                cells.push(to_cell(quantiles.map(|stats| stats.p50)));
                cells.push(to_cell(quantiles.map(|stats| stats.worst)));
            }
            cells.into_iter().map(Cell::number).collect()
        };
        let rows = self.points.iter().zip(&self.survey.points).map(row_cells).collect();
        Table { groups, keys: self.manifest.vary.len(), head, rows }
    }

    /// Formats the table as Markdown.
    pub fn markdown(&self) -> String {
        self.table().markdown()
    }

    /// Formats a table with one row per point as CSV, with full keys and all quantiles. Durations are in nanoseconds.
    pub fn csv(&self) -> String {
        let mut head: Vec<String> = self.manifest.vary.iter().map(|vary| vary.key.clone()).collect();
        head.extend(["runs", "failures", "failure_rate", "low", "high"].map(str::to_owned));
        for column in &self.survey.columns {
            head.extend(
                ["runs_with", "p50_of", "p95_of", "p99_of", "worst_of", "mean_of", "sd_of"]
                    .map(|prefix| format!("{prefix}_{}", column.key())),
            );
        }
        let row_cells = |(point, row): (&Point, &Row)| {
            let rate = row.rate();
            let mut cells: Vec<String> = point.0.iter().map(|(_, value)| format_unquoted(value)).collect();
            cells.extend([row.runs, row.failures].map(|count| count.to_string()));
            cells.extend([rate.estimate, rate.low, rate.high].map(|share| share.to_string()));
            for quantiles in row.quantiles(&self.survey.columns) {
                cells.push(quantiles.map_or(0, |quantiles| quantiles.runs).to_string());
                let values = quantiles.map(|stats| stats.for_programs().map(|(_, value)| csv_value(value)));
                cells.extend(values.unwrap_or_default());
            }
            cells.into_iter().map(Cell::number).collect()
        };
        let rows = self.points.iter().zip(&self.survey.points).map(row_cells).collect();
        Table { head, rows, ..Table::default() }.csv()
    }

    /// Returns the summary as a JSON object.
    pub fn json(&self) -> String {
        let Findings { scenario, manifest, points, survey, kept, .. } = self;
        let kind_json = |(fingerprint, kind): (&str, &super::survey::Kind)| {
            let settings = settings_json(&points[kind.point]);
            json!({ "fingerprint": fingerprint, "count": kind.count, "seed": kind.seed, "set": settings })
        };
        let point_json = |(point, row): (&Point, &Row)| {
            let figures =
                survey.columns.iter().map(Column::key).zip(row.quantiles(&survey.columns).map(in_json));
            let figures: Map<String, Value> = figures.collect();
            json!({
                "set": settings_json(point),
                "runs": row.runs,
                "failures": row.failures,
                "failure_rate": rate_json(row.rate()),
                "figures": figures,
            })
        };
        let (path, replay) = match kept {
            Some(SaveOutcome::Saved { path, replay }) => (Some(path), Some(replay)),
            Some(SaveOutcome::Unsaved { .. }) | None => (None, None),
        };
        let first = survey.first.as_ref().map(|first| {
            json!({
                "seed": first.seed, "set": settings_json(&points[first.point]), "fingerprint": first.fingerprint,
                "reason": first.reason, "digest": first.digest, "saved": path, "replay": replay,
            })
        });
        let json = json!({
            "format": FORMAT,
            "version": manifest.version,
            "engines": manifest.engines,
            "scenario": scenario.name,
            "id": manifest.id,
            "protocol": scenario.protocol_or_program(),
            "workload": scenario.workload.name,
            "seeds": format_seeds(&manifest.seeds),
            "shard": manifest.shard,
            "complete": survey.runs() == self.all(),
            "runs": survey.runs(),
            "failures": survey.failures(),
            "failure_rate": rate_json(survey.rate()),
            "shared_graph": self.shares_random_graph(),
            "kinds": survey.kinds().into_iter().map(kind_json).collect::<Vec<_>>(),
            "first_failure": first,
            "points": points.iter().zip(&survey.points).map(point_json).collect::<Vec<_>>(),
        });
        format!("{json:#}\n")
    }
}

/// Formats a value for CSV. An infinite value becomes [`NEVER`].
pub(crate) fn csv_value(value: f64) -> String {
    if value.is_infinite() { NEVER.to_owned() } else { value.to_string() }
}

fn settings_json(point: &Point) -> Value {
    let field = |(key, value): &(String, crate::scenario::document::Raw)| {
        (key.clone(), serde_json::from_str(&value.0).unwrap_or(Value::Null))
    };
    Value::Object(point.0.iter().map(field).collect())
}

fn rate_json(rate: super::Rate) -> Value {
    json!({ "estimate": rate.estimate, "low": rate.low, "high": rate.high })
}
