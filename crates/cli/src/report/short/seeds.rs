//! The short report of many seeds.

use std::cmp::Reverse;
use std::time::Duration;

use rumormill_engine::base::bounds::round_up;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_node::base::text::format_count;
use rumormill_search::judging::rare_paths::describe_untried_paths;

use super::known::NOTHING_TO_JUDGE;
use super::pass::{Pass, forgiven_row};
use super::{describe_cost, describe_subject, format_figure};
use crate::report::network::{self, SHARED_GRAPH};
use crate::report::sentence::NO_FAULT_TOOK_EFFECT;
use crate::report::system;
use crate::report::terminal::{Row, Terminal, join_facts};
use crate::results::column::{Column, Quantiles};
use crate::results::seed_stats::{FAULT_EVENTS, SeedStats, format_excluded_rate};
use crate::results::tally::{CountedFailure, NO_FAULT_BEGAN, SeedResults, VerdictCount};

/// Maximum number of failing seeds that are named.
const MAX_NAMED_SEEDS: usize = 5;

/// What the network does also without faults, by the name of its figure.
const NETWORK_EFFECTS: [(&str, &str); 2] =
    [("dropped_by_loss", "lost messages"), ("duplicates", "duplicates")];

/// The figures whose labels present them as upper bounds, and which are therefore rounded up.
const UPPER_BOUNDS: [&str; 4] = ["time_to_answer_p99", "lag_p99", "stable_latency_p50", "stable_latency_max"];

/// The labels of figures whose names need the glossary, as (name, label, words before the value, words after
/// it).
const FIGURE_LABELS: [(&str, &str, &str, &str); 8] = [
    ("time_to_all_max", "time to all", "slowest value: ", ""),
    ("time_to_answer_p99", "time to answer", "99 % within ", ""),
    ("lag_p99", "lag", "99 % within ", ""),
    ("stable_latency_p50", "stable latency", "half within ", ""),
    ("stable_latency_max", "stable latency", "all within ", ""),
    ("msgs_per_value", "messages", "", " per value"),
    ("msgs_per_node_s", "messages", "", " per node and second"),
    ("acknowledged", "requests", "", " acknowledged"),
];

impl SeedResults {
    /// Returns a warning for each condition that should hold sometimes, but never did.
    pub(crate) fn unreached_conditions(&self) -> impl Iterator<Item = String> {
        let unreached = self.stats.reached.iter().filter(|(_, count)| *count == 0);
        unreached.map(|(name, _)| format!("\"{name}\" held in no seed, so the test never reaches that state"))
    }

    /// Says in how many seeds each kind of fault took effect, the most frequent first.
    /// Returns "" if there were no faults.
    pub(crate) fn describe_faults(&self) -> String {
        let mut counts: Vec<(&str, u64)> =
            self.breakdown.fault_kinds.iter().map(|(name, count)| (name.as_str(), *count)).collect();
        for ((_, figure), count) in FAULT_EVENTS.iter().zip(self.stats.acted) {
            let effect = NETWORK_EFFECTS.iter().find(|(name, _)| name == figure && count > 0);
            counts.extend(effect.map(|(_, name)| (*name, count)));
        }

        counts.sort_by_key(|(_, count)| Reverse(*count));
        let mut facts = Vec::new();
        for kinds in counts.chunk_by(|a, b| a.1 == b.1) {
            let names = kinds.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
            facts.push(match kinds[0].1 {
                0 => format!("{names} without effect"),
                count if facts.is_empty() => format!("{names} {}", self.in_seeds(count)),
                count => format!("{names} in {count}"),
            });
        }

        if self.breakdown.idle_runs > 0 && !self.has_only_idle_faults() {
            facts.push(format!("none took effect {}", self.in_seeds(self.breakdown.idle_runs)));
        }
        join_facts(facts)
    }

    /// Returns a phrase such as "in 3 seeds" or "in all 10 seeds".
    fn in_seeds(&self, count: u64) -> String {
        let all = if count == self.stats.runs && count > 1 { "all " } else { "" };
        format!("in {all}{}", format_count(count, "seed"))
    }
}

/// The result of many seeds of one scenario.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SeedsReport<'a> {
    pub(crate) scenario: &'a Scenario,
    pub(crate) results: &'a SeedResults,
    pub(crate) columns: &'a [Column],
    /// More than the number of runs if a signal interrupted them.
    pub(crate) requested_runs: u64,
    /// What the report says about an option that has stopped the seeds early.
    pub(crate) stop_rows: &'a [Row],
}

impl SeedsReport<'_> {
    pub(crate) fn verdict(&self) -> Verdict {
        match VerdictCount::of(&self.results.tally).verdict_of(self.requested_runs) {
            Verdict::Pass if self.results.has_judged_too_little() || self.results.lacks_faults() => {
                Verdict::Unknown
            }
            verdict => verdict,
        }
    }

    /// Returns the short report for seeds of which none failed and none had an unknown verdict.
    pub(crate) fn pass_text(&self, terminal: Terminal, elapsed: Duration) -> String {
        let stats = &self.results.stats;
        let requested_runs = self.requested_runs;
        let count = format!("{} of {}", stats.runs, format_count(requested_runs, "seed"));
        let count = if stats.runs < requested_runs { format!("only {count} were run") } else { count };
        let caveat = if self.results.has_only_idle_faults() { NO_FAULT_TOOK_EFFECT } else { "" };
        let heading = join_facts([
            caveat.to_owned(),
            count,
            self.results.breakdown.known.describe_count(),
            describe_subject(self.scenario),
            describe_cost(terminal, elapsed),
        ]);

        let mut warnings: Vec<String> = self.results.unreached_conditions().collect();
        for warning in &self.results.tally.warnings {
            warnings.push(warning.format_after(&self.results.in_seeds(warning.runs)));
        }

        let known = &self.results.breakdown.known;
        let requested = [
            &known.to_rows(),
            self.stop_rows,
            &system::to_rows_of_seeds(self.scenario, known, &stats.reached),
        ]
        .concat();

        let (verdict, sentence) = self.conclude_without_failure();
        let rows = self.list_pass_rows();
        Pass { verdict, heading, sentence, requested, warnings, rows }.render(terminal)
    }

    /// Returns the verdict on seeds of which none has failed, and a sentence that says what they show.
    fn conclude_without_failure(&self) -> (Verdict, String) {
        let stats = &self.results.stats;
        if stats.runs < self.requested_runs {
            (Verdict::Unknown, "No seed failed, but the test is not complete.".to_owned())
        } else if self.results.has_judged_too_little() {
            (Verdict::Unknown, format!("This proves nothing: {NOTHING_TO_JUDGE}."))
        } else if self.results.lacks_faults() {
            (Verdict::Unknown, format!("No seed failed: {NO_FAULT_BEGAN}."))
        } else if self.results.breakdown.known.runs > 0 {
            (Verdict::Pass, "No seed had a new failure.".to_owned())
        } else if self.results.has_only_idle_faults() {
            (Verdict::Pass, "No seed failed, but that says nothing about faults.".to_owned())
        } else {
            let rate = format_excluded_rate(stats.runs, 1);
            (
                Verdict::Pass,
                format!("A bug that shows in {rate} of the seeds or more would have been found (95 % sure)."),
            )
        }
    }

    /// Returns the rows with what the seeds were forgiven, what they have tried, and their figures.
    fn list_pass_rows(&self) -> Vec<Row> {
        let mut rows = Vec::new();
        if self.scenario.shares_random_graph() {
            rows.push(Row::text("note", SHARED_GRAPH));
        }
        rows.extend(forgiven_row(self.results.tally.forgiven));
        rows.extend(network::short_rows(self.scenario));
        rows.extend(self.faults_row());

        let untried = describe_untried_paths(self.results.breakdown.untried_paths.iter().copied());
        rows.extend(untried.map(|text| Row::text("not tried", &text)));

        for (column, values) in self.columns.iter().zip(&self.results.stats.values) {
            rows.extend(self.figure_row(column, values));
        }
        rows.push(Row::text("more", "add --verbose for all figures"));
        rows
    }

    /// Says how many seeds did not pass, such as "2 of 10 seeds (4, 9)".
    pub(super) fn describe_count(&self) -> String {
        let SeedStats { runs, failures, unknown, .. } = self.results.stats;
        let mut text = match failures {
            0 => format!("no verdict in {unknown} of {}", format_count(runs, "seed")),
            _ => format!("{failures} of {}", format_count(runs, "seed")),
        };

        if failures > 0 && failures < runs {
            let mut seeds: Vec<String> =
                self.results.failing_seeds.iter().take(MAX_NAMED_SEEDS).map(u64::to_string).collect();
            seeds.extend((failures > seeds.len() as u64).then(|| "...".to_owned()));
            text += &format!(" ({})", seeds.join(", "));
        }

        if runs < self.requested_runs {
            text += &format!(", before the test of {} was interrupted", self.requested_runs);
        }
        text
    }

    /// Returns a row for the seeds that do not pass for another reason than the first failing one.
    pub(super) fn other_failures_row(&self) -> Option<Row> {
        let SeedStats { failures, unknown, first_unknown, .. } = &self.results.stats;
        let describe = |name: &str, count: u64, seed: u64| match count {
            1 => format!("{name} in seed {seed}"),
            _ => format!("{name} in {count} seeds (first: {seed})"),
        };

        // The other failures of the first failing seed have rows of their own, unless more seeds have them.
        let first_seed = self.results.failing_seeds.first();
        let is_shown =
            |failure: &&CountedFailure| failure.runs == 1 && Some(&failure.first_seed) == first_seed;
        let others = self.results.breakdown.failures.values().skip(1).filter(|failure| !is_shown(failure));
        let mut facts: Vec<_> =
            others.map(|kind| describe(&kind.title, kind.runs, kind.first_seed)).collect();
        facts.extend(
            first_unknown
                .iter()
                .filter(|_| *failures > 0)
                .map(|(seed, _)| describe("no verdict", *unknown, *seed)),
        );

        (!facts.is_empty()).then(|| Row::text("also", &join_facts(facts)))
    }

    /// Returns a row that says in how many seeds faults took effect.
    fn faults_row(&self) -> Option<Row> {
        let Scenario { faults, nemesis, .. } = self.scenario;
        match self.results.describe_faults().as_str() {
            "" if faults.is_empty() && nemesis.is_none() => {
                let kind = if self.scenario.system.is_some() { "swarm" } else { "partition" };
                Some(Row::text("faults", &format!("none; --nemesis {kind} adds some")))
            }
            "" => None,
            text => Some(Row::text("faults", text)),
        }
    }

    /// Returns a row with the median and the worst value of a figure.
    /// Returns `None` if it is always zero, or another column says more.
    fn figure_row(&self, column: &Column, values: &[f64]) -> Option<Row> {
        let Quantiles { p50, worst, .. } =
            Quantiles::of(column, values).filter(|_| values.iter().any(|value| *value != 0.0))?;
        let has_column = |name: String| self.columns.iter().any(|other| other.name == name);
        let has_maximum =
            column.name.strip_suffix("_p99").is_some_and(|prefix| has_column(format!("{prefix}_max")));
        if has_maximum || column.name == "attempts" {
            return None;
        }

        let plain_label = column.name.replace('_', " ");
        let known = FIGURE_LABELS.iter().find(|(name, ..)| *name == column.name);
        let (label, before, after) =
            known.map_or((&*plain_label, "", ""), |(_, label, before, after)| (label, before, after));
        let is_bound = UPPER_BOUNDS.contains(&column.name.as_str());
        let values = if is_bound { [p50, worst].map(round_up) } else { [p50, worst] };
        let [median, worst] = values.map(|value| format_figure(column.unit, value));
        let text = if median == worst {
            format!("{before}{median}{after} in the median seed")
        } else {
            format!("{before}{median}{after} in the median seed, {worst} in the worst")
        };
        Some(Row::text(label, &text))
    }
}
