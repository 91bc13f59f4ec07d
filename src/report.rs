//! The report of a run: a text that begins with the verdict, short or with all figures, or one JSON object.
//!
//! It compares the summary of the run with the `expect` section of its scenario. It knows no protocol and no workload.

use serde_json::value::RawValue;

use crate::base::hash::IndexMap;
use crate::base::text::{format_count, printable};
use crate::base::time::Span;
use crate::run::Summary;
use crate::scenario::Scenario;
use crate::scenario::expect::{Bounds, Expect, valid_bounds};
use crate::sim::ENGINE;
use crate::workload::{Metric, Verdict};

pub(crate) mod ci_log;
pub(crate) mod difference;
mod edn;
mod json;
mod load;
mod map;
pub(crate) mod network;
pub(crate) mod node_logs;
pub(crate) mod sentence;
pub(crate) mod short;
mod storm;
mod summary;
pub(crate) mod terminal;
pub(crate) mod verbose;
mod warnings;

use map::Results;
use summary::UNEXPECTED_VERDICT;
pub use summary::{ReportSummary, ReportedFigure, ReportedProblem};

// Names in earlier releases.
#[doc(hidden)]
pub use self::{ReportSummary as Told, ReportedFigure as Shown, ReportedProblem as Trouble};

/// The version of the JSON report.
pub const FORMAT: u32 = 2;

/// The fields of a JSON object in their original order, with unparsed values.
pub(super) type RawFields<'a> = IndexMap<String, &'a RawValue>;

/// Whether the command line changed the scenario. The digest in `expect` is checked only for an unchanged scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Overridden {
    /// The run uses the scenario file as it is.
    No,
    /// An option such as `--seed` or `--set` changed the scenario.
    Yes,
}

/// Whether the verdict is coloured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ColourMode {
    /// Green, red or yellow.
    Colour,
    /// Plain text.
    Plain,
}

#[doc(hidden)]
pub use ColourMode as Paint;

/// The report of one run: its summary, compared with what the scenario expects.
#[derive(Debug)]
pub struct Report<'a> {
    scenario: &'a Scenario,
    summary: &'a Summary,
    /// The command that repeats the run.
    replay: &'a str,
    /// Expectations that the run does not meet, one sentence each.
    unmet: Vec<String>,
    /// Expectations in `expect.storm` that the faults do not meet, one sentence each.
    storm_unmet: Vec<String>,
    /// The digest that `expect` has in place of that of the run, as words that continue "expected". It is also in `unmet`.
    digest_mismatch: Option<String>,
    /// Notes that do not affect the exit code, one sentence each.
    notes: Vec<String>,
}

impl<'a> Report<'a> {
    /// Compares a run with what its scenario expects.
    pub fn new(
        scenario: &'a Scenario,
        summary: &'a Summary,
        overridden: Overridden,
        replay: &'a str,
    ) -> Report<'a> {
        let expect = &scenario.expect;
        let mut unmet = Vec::new();
        let expected = expect.verdict.unwrap_or(Verdict::Pass);
        if summary.verdict != expected {
            unmet.push(format!("{UNEXPECTED_VERDICT} {expected}, but it is {}", summary.verdict));
        }
        if summary.passes_unexpectedly(scenario) {
            // Bounds and digest describe the expected failure, so they are not checked for a run that passes.
            unmet[0] += if expected == Verdict::Fail { FIXED_BUG_ADVICE } else { "" };
            let (storm_unmet, notes) = (Vec::new(), Vec::new());
            return Report { scenario, summary, replay, unmet, storm_unmet, digest_mismatch: None, notes };
        }
        let missed = |bounds| describe_missed_bounds(bounds, summary, &|_, metric| metric.to_string());
        unmet.extend(missed(&expect.bounds).iter().map(|text| format!("expected {text}")));
        let storm_unmet =
            missed(&expect.storm).iter().map(|text| format!("the storm: expected {text}")).collect();
        let (mut digest_mismatch, mut notes) = (None, Vec::new());
        if overridden == Overridden::No
            && let Some(mismatch) = describe_digest_mismatch(expect, &summary.digest.to_string())
        {
            // Digests depend on the engine, so a mismatch with the digest of another engine is only a note.
            if expect.engine == Some(ENGINE) {
                digest_mismatch = Some(mismatch)
            } else {
                notes.push(mismatch)
            }
        }
        unmet.extend(digest_mismatch.iter().map(|text| format!("expected {text}")));
        Report { scenario, summary, replay, unmet, storm_unmet, digest_mismatch, notes }
    }

    /// Returns a sentence for each unmet expectation, except those in `expect.storm`.
    pub fn unmet_expectations(&self) -> &[String] {
        &self.unmet
    }

    rumormill_core::former_name!(unmet => unmet_expectations(self: &Self) -> &[String]);

    fn all_unmet(&self) -> Vec<&str> {
        self.unmet.iter().chain(&self.storm_unmet).map(String::as_str).collect()
    }

    /// Returns 0 if all expectations are met, 2 if the verdict is unknown but another one was expected, and 1 otherwise.
    pub fn exit_code(&self) -> u8 {
        let expected = self.scenario.expect.verdict.unwrap_or(Verdict::Pass);
        match self.all_unmet().is_empty() {
            true => 0,
            false if self.summary.verdict == Verdict::Unknown && expected != Verdict::Unknown => 2,
            false => 1,
        }
    }

    /// Returns the verdict that the exit code stands for.
    pub(crate) fn outcome(&self) -> Verdict {
        match self.exit_code() {
            0 => Verdict::Pass,
            2 => Verdict::Unknown,
            _ => Verdict::Fail,
        }
    }

    /// Returns the results as the EDN map that Maelstrom prints at the end of a test.
    pub fn map(&self) -> String {
        let results = Results::new(self.scenario, self.summary);
        let edn = edn::pretty(&serde_json::to_string(&results).expect("results can be written as JSON"));
        let mut text = String::new();
        edn.lines().for_each(|line| verbose::write_line(&mut text, &printable(line)));
        text
    }

    /// Returns the first word of the report. A run that passes but misses an expectation fails, unless another verdict was expected.
    fn displayed_verdict(&self) -> Verdict {
        match (self.exit_code(), self.summary.verdict) {
            (1.., Verdict::Pass) if !self.summary.passes_unexpectedly(self.scenario) => Verdict::Fail,
            (_, verdict) => verdict,
        }
    }

    /// Says why a run without problems has no verdict.
    fn why_nothing_to_judge(&self) -> &'static str {
        match self.summary.counters.invocations {
            0 => "clients sent no requests, so there is nothing to judge",
            _ => "no value from a client was acknowledged, so there is nothing to judge",
        }
    }

    /// Returns the remark after the verdict, such as " (as expected)"; empty if the verdict needs none.
    fn verdict_remark(&self) -> String {
        let verdict = self.summary.verdict;
        let is_expected = self.scenario.expect.verdict == Some(verdict) && verdict != Verdict::Pass;
        let unmet_count = self.all_unmet().len();
        if self.summary.passes_unexpectedly(self.scenario) {
            let expects_unknown = self.scenario.expect.verdict == Some(Verdict::Unknown);
            return format!(" ({} was expected)", if expects_unknown { "unknown" } else { "a failure" });
        }
        match (is_expected, verdict, unmet_count) {
            (true, _, 0) => " (as expected)".to_owned(),
            (_, Verdict::Pass, 1) => " (1 expectation is not met)".to_owned(),
            (_, Verdict::Pass, 2..) => format!(" ({unmet_count} expectations are not met)"),
            (_, _, _) => String::new(),
        }
    }

    /// Returns a phrase such as "gossip under broadcast, 5 nodes, seed 7".
    fn describe_setup(&self) -> String {
        let Scenario { workload, seed, .. } = self.scenario;
        let nodes = format_count(self.scenario.members().present_count().into(), "node");
        format!("{} under {}, {nodes}, seed {seed}", self.scenario.protocol_or_program(), workload.name)
    }

    /// Describes our (strict) verdict and, if Maelstrom has this workload, the verdict that Maelstrom would give.
    fn describe_verdicts(&self) -> String {
        let verdict = self.summary.verdict;
        if !self.summary.is_in_maelstrom || self.summary.programs.has_client_programs {
            return format!("strict verdict {verdict}");
        }
        let maelstrom = match self.maelstrom_verdict() {
            ABORTED => "would have aborted".to_owned(),
            _ if self.summary.mutes => "would have stopped reading from a node".to_owned(),
            verdict => match difference::explain(self.scenario, self.summary) {
                Some(reason) => format!("says {verdict}, since {}", printable(&reason)),
                None => format!("says {verdict}"),
            },
        };
        let fails_only_expectations = verdict == Verdict::Pass && self.exit_code() != 0;
        let suffix = if fails_only_expectations { "" } else { " (decisive)" };
        format!("strict verdict {verdict}{suffix}; Maelstrom {maelstrom}")
    }

    /// Returns the verdict that Maelstrom would have printed for this run, or "aborted" if Maelstrom would have aborted the test.
    fn maelstrom_verdict(&self) -> &'static str {
        match map::verdict(self.scenario, self.summary) {
            _ if self.summary.aborts => ABORTED,
            Verdict::Pass => "pass",
            Verdict::Unknown => "unknown",
            Verdict::Fail => "fail",
        }
    }

    /// Returns each time limit in the scenario's `expect`, with the share of the run's main durations that are within it.
    fn shares_within(&self) -> Vec<(Span, f64)> {
        let Some(times) = self.summary.times.first() else { return Vec::new() };
        let bounds = valid_bounds(&self.scenario.expect.bounds);
        let limits = bounds.filter_map(|(name, bound)| bound.span().or_else(|| times.limit(name)));
        let mut limits: Vec<Span> = limits.collect();
        limits.sort_unstable();
        limits.dedup();
        limits.into_iter().filter_map(|limit| Some((limit, times.within(limit).as_f64()?))).collect()
    }
}

/// Advice for a run that passes although the scenario expects a failure.
const FIXED_BUG_ADVICE: &str =
    ". If you fixed the bug, keep the file as a regression test: `regress` in place of `run` expects a pass";

/// Stands in for Maelstrom's verdict if Maelstrom would have aborted the test.
const ABORTED: &str = "aborted";

/// Describes how a run's digest differs from the one in `expect`. Returns `None` if they are equal or no digest is expected.
fn describe_digest_mismatch(expect: &Expect, digest: &str) -> Option<String> {
    let pinned = expect.digest.as_deref().filter(|pinned| *pinned != digest)?;
    if expect.engine == Some(ENGINE) {
        return Some(format!(
            "the digest {pinned}, but it is {digest}: the scenario, the node or the program has changed since. If the \
             change is intended, write the new digest into `expect`, or remove `digest` there"
        ));
    }
    let origin = match expect.engine {
        Some(engine) => format!("it is from engine {engine}"),
        None => "`expect` does not say which engine it is from".to_owned(),
    };
    Some(format!(
        "the digest {pinned} in `expect` was not checked: {origin}, and this program has engine {ENGINE}. The verdict and the bounds \
         were checked. To check the digest, too, write \"digest\": \"{digest}\", \"engine\": {ENGINE}"
    ))
}

/// Describes each bound that a run does not meet, in words that continue "expected". `format` is given a figure's name and value.
fn describe_missed_bounds(
    bounds: &Bounds,
    summary: &Summary,
    format: &dyn Fn(&str, Metric) -> String,
) -> Vec<String> {
    let missed = valid_bounds(bounds).filter_map(|(name, bound)| {
        let metric = summary.metric(name).unwrap_or(Metric::None);
        let actual = match metric {
            Metric::None => "this run has no value for it".to_owned(),
            metric => format!("it is {}", format(name, metric)),
        };
        (!bound.is_satisfied_by(metric))
            .then(|| format!("{name} {}, but {actual}", space_after_operator(&bound.to_string())))
    });
    missed.collect()
}

/// Returns whether `test` generated the scenario's name, such as "broadcast-gossip". It only repeats the workload and the protocol.
fn has_generated_name(scenario: &Scenario) -> bool {
    let protocols = [&scenario.protocol.name, scenario.protocol_or_program()];
    protocols.map(|protocol| format!("{}-{protocol}", scenario.workload.name)).contains(&scenario.name)
}

/// Formats a bound for a sentence: `<5` becomes `< 5`, and `5` becomes `= 5`.
fn space_after_operator(bound: &str) -> String {
    let operator_len = bound.find(|c| !"<>=".contains(c)).unwrap_or(0);
    let (operator, limit) = bound.split_at(operator_len);
    format!("{} {limit}", if operator.is_empty() { "=" } else { operator })
}
