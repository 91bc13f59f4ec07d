//! The stored result of one run: a line of JSON, and the parsed fields that statistics need.
//!
//! A line that is read back gives the same statistics as the original run.

use rumormill_engine::base::figure::{Metric, NEVER};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Raw;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::problem_kind::Fingerprint;
use rumormill_node::base::hash::IndexMap;
use rumormill_search::Summary;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::checksum::{verify_checksum, with_checksum};
use super::columns::Column;
use super::folder::Line;
use super::vary::Point;
use crate::report::RawFields;

/// Result of one run.
#[derive(Clone, Debug, PartialEq)]
pub struct RunLine {
    /// Seed of the run.
    pub seed: u64,
    /// The stored line of JSON, including its line end.
    pub line: String,
    /// A short text that identifies the kind of failure, for grouping. `None` if the run passed.
    /// A run with an unknown verdict has one, too.
    pub fingerprint: Option<String>,
    /// Why the run failed, in a sentence with details.
    pub reason: Option<String>,
    /// Digest of the trace.
    pub digest: String,
    /// Figures by JSON key.
    /// A value is `None` if there was nothing to measure, and infinite if the measured event never happened.
    pub figures: IndexMap<String, Option<f64>>,
}

#[derive(Serialize)]
struct LineToWrite<'a> {
    seed: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    set: &'a Option<Raw>,
    verdict: Verdict,
    fingerprint: &'a Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: &'a Option<String>,
    digest: &'a str,
    figures: &'a IndexMap<String, Metric>,
}

#[derive(Deserialize)]
struct ParsedRunLine<'a> {
    seed: u64,
    #[serde(borrow)]
    set: Option<&'a RawValue>,
    fingerprint: Option<String>,
    reason: Option<String>,
    digest: String,
    #[serde(borrow)]
    figures: RawFields<'a>,
}

impl RunLine {
    /// Creates the line for a run at a point of the grid.
    ///
    /// Figures with a parameter, such as `time_to_all_within_400ms`, are stored only if `expect` bounds them
    /// or `requested` lists them.
    pub fn new(scenario: &Scenario, point: &Point, summary: &Summary, requested: &[Column]) -> RunLine {
        let fingerprint = summary.fingerprint(scenario);
        let reason = fingerprint.as_ref().map(|fingerprint| {
            let problem = summary.problems.first().filter(|_| summary.verdict != Verdict::Pass);
            problem.map_or_else(|| describe_failure(fingerprint, summary), |problem| problem.text.clone())
        });

        let digest = summary.digest.to_string();
        let requested = requested.iter().map(|column| column.name.as_str());
        let figures = summary.by_key(scenario, requested);
        let line = serde_json::to_string(&LineToWrite {
            seed: scenario.seed,
            set: &point.json(),
            verdict: summary.verdict,
            fingerprint: &fingerprint,
            reason: &reason,
            digest: &digest,
            figures: &figures,
        });

        let line = with_checksum(&line.expect("a run can be written as JSON"));
        let figures = figures.into_iter().map(|(key, metric)| (key, metric.as_f64())).collect();
        RunLine { seed: scenario.seed, line, fingerprint, reason, digest, figures }
    }

    /// Returns how the run counts in a sweep.
    /// A run that misses a bound fails, although its judge lets it pass.
    pub(crate) fn verdict(&self) -> Verdict {
        #[derive(Deserialize)]
        struct Stored<'a> {
            verdict: &'a str,
        }

        if self.fingerprint.is_none() {
            return Verdict::Pass;
        }

        match serde_json::from_str(&self.line) {
            Ok(Stored { verdict: "unknown" }) => Verdict::Unknown,
            Ok(_) | Err(_) => Verdict::Fail,
        }
    }
}

impl Line for RunLine {
    fn read(line: &str, seed: u64, point: &Point) -> Option<RunLine> {
        let parsed: ParsedRunLine<'_> = serde_json::from_str(verify_checksum(line)?).ok()?;
        if parsed.seed != seed || !point.is_stored_as(parsed.set) {
            return None;
        }

        let parse_figure = |(key, value): (String, &RawValue)| {
            let is_never = value.get().trim_matches('"') == NEVER;
            let value = if is_never { Some(f64::INFINITY) } else { value.get().parse().ok() };
            (key, value)
        };

        Some(RunLine {
            seed,
            line: line.to_owned(),
            figures: parsed.figures.into_iter().map(parse_figure).collect(),
            fingerprint: parsed.fingerprint,
            reason: parsed.reason,
            digest: parsed.digest,
        })
    }

    fn line(&self) -> &str {
        &self.line
    }

    fn seed(&self) -> u64 {
        self.seed
    }
}

/// Describes a failure for which no judge reported a problem: a missed bound, or an unknown verdict.
fn describe_failure(fingerprint: &str, summary: &Summary) -> String {
    match Fingerprint::parse(fingerprint) {
        Some(Fingerprint::Bound { figure: name }) => {
            let metric = summary.metric(name).unwrap_or(Metric::None);
            format!("the bound on {name} is missed: the value is {metric}")
        }
        Some(_) | None => format!("the verdict is {}", summary.verdict),
    }
}
