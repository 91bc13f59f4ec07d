//! The short report of many seeds, and what it needs to know about them in addition to [`SeedStats`].

use std::cmp::Reverse;
use std::hash::Hash;
use std::time::Duration;

use rumormill_core::internal::{FaultCoverage, FaultEffect, WarningKind, fault_coverage, fault_effects};

use super::pass::Pass;
use super::{describe_cost, describe_subject, format_figure};
use crate::base::hash::IndexMap;
use crate::base::text::format_count;
use crate::report::sentence::NO_FAULT_TOOK_EFFECT;
use crate::report::system;
use crate::report::terminal::{Row, Terminal, format_percent, join_facts};
use crate::report::warnings::WarningGroup;
use crate::report::{network, storm, warnings};
use crate::run::Summary;
use crate::scenario::Scenario;
use crate::sweep::answer::SHARED_GRAPH;
use crate::sweep::columns::{Column, Quantiles};
use crate::sweep::{FAULT_EVENTS, SeedOutcome, SeedStats};
use crate::workload::Verdict;

/// Maximum number of failing seeds that are named.
const MAX_NAMED_SEEDS: usize = 5;
/// Maximum number of kinds of warnings, and of failures, that are counted.
const MAX_KINDS: usize = 16;

/// What the network does also without faults, by the name of its figure.
const NETWORK_EFFECTS: [(&str, &str); 2] =
    [("dropped_by_loss", "lost messages"), ("duplicates", "duplicates")];

/// The labels of figures whose names need the glossary, as (name, label, words before the value, words after it).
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

/// The warnings, the faults and the kind of failure of one seed.
#[derive(Clone, Debug)]
pub(crate) struct SeedDetails {
    warnings: Vec<WarningGroup>,
    problem_name: String,
    /// The names of the kinds of faults, each with whether a fault of that kind took effect.
    fault_kinds: IndexMap<&'static str, bool>,
    coverage: FaultCoverage,
}

impl SeedDetails {
    pub(crate) fn new(scenario: &Scenario, summary: &Summary) -> SeedDetails {
        let mut warnings = warnings::by_importance(summary);
        warnings.truncate(MAX_KINDS);
        let mut fault_kinds = IndexMap::default();
        for (fault, effect) in summary.faults.iter().zip(fault_effects(summary, scenario)) {
            *fault_kinds.entry(storm::name_in_plural(&fault.fault)).or_default() |=
                effect == FaultEffect::TookEffect;
        }
        let (problem_name, coverage) =
            (super::failure::name_problem(summary), fault_coverage(summary, scenario));
        SeedDetails { warnings, problem_name, fault_kinds, coverage }
    }
}

/// Something that happened in several seeds.
#[derive(Clone, Debug)]
struct Occurrences {
    count: u64,
    first_seed: u64,
    /// The text of the first occurrence.
    text: String,
}

/// Statistics over all seeds, with their warnings and failures by kind.
#[derive(Clone, Debug, Default)]
pub(crate) struct SeedTally {
    pub(crate) stats: SeedStats,
    pub(crate) failing_seeds: Vec<u64>,
    pub(crate) unknown_seeds: Vec<u64>,
    failures: IndexMap<String, Occurrences>,
    warnings: IndexMap<WarningKind, Occurrences>,
    /// For each kind of fault, the number of seeds in which it took effect.
    fault_kinds: IndexMap<&'static str, u64>,
    /// Number of seeds that ask for faults, but in which none took effect.
    idle_seeds: u64,
}

impl SeedTally {
    /// Adds the result of a seed. Must be called in the order of the seeds.
    pub(crate) fn add(&mut self, outcome: &SeedOutcome, details: &SeedDetails) {
        self.stats.add(outcome);
        let seed = outcome.seed;
        if outcome.is_unknown {
            self.unknown_seeds.push(seed);
        } else if outcome.reason.is_some() {
            self.failing_seeds.push(seed);
            count_occurrence(&mut self.failures, details.problem_name.clone(), seed, &details.problem_name);
        }
        for (name, took_effect) in &details.fault_kinds {
            *self.fault_kinds.entry(name).or_default() += u64::from(*took_effect);
        }
        self.idle_seeds += u64::from(details.coverage == FaultCoverage::NoneTookEffect);
        for WarningGroup { kind, text, .. } in &details.warnings {
            count_occurrence(&mut self.warnings, *kind, seed, text);
        }
    }

    /// Returns the first warning of each kind, with the number of seeds that have one.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = (u64, &str)> {
        self.warnings.values().map(|warning| (warning.count, warning.text.as_str()))
    }

    /// Returns a warning for each condition that should hold sometimes, but never did.
    pub(crate) fn unreached_conditions(&self) -> impl Iterator<Item = String> {
        let unreached = self.stats.reached.iter().filter(|(_, count)| *count == 0);
        unreached.map(|(name, _)| format!("\"{name}\" held in no seed, so the test never reaches that state"))
    }

    /// Returns whether the seeds ask for faults, but none took effect in any of them.
    pub(crate) fn has_only_idle_faults(&self) -> bool {
        self.idle_seeds > 0 && self.idle_seeds == self.stats.runs
    }

    /// Says in how many seeds each kind of fault took effect, the most frequent first. Returns "" if there were no faults.
    pub(crate) fn describe_faults(&self) -> String {
        let mut counts: Vec<(&str, u64)> =
            self.fault_kinds.iter().map(|(name, count)| (*name, *count)).collect();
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
        if self.idle_seeds > 0 && !self.has_only_idle_faults() {
            facts.push(format!("none took effect {}", self.in_seeds(self.idle_seeds)));
        }
        join_facts(facts)
    }

    /// Returns a phrase such as "in 3 seeds" or "in all 10 seeds".
    fn in_seeds(&self, count: u64) -> String {
        let all = if count == self.stats.runs && count > 1 { "all " } else { "" };
        format!("in {all}{}", format_count(count, "seed"))
    }
}

fn count_occurrence<K: Hash + Eq>(kinds: &mut IndexMap<K, Occurrences>, kind: K, seed: u64, text: &str) {
    if kinds.len() < MAX_KINDS || kinds.contains_key(&kind) {
        let first = || Occurrences { count: 0, first_seed: seed, text: text.to_owned() };
        kinds.entry(kind).or_insert_with(first).count += 1;
    }
}

/// The result of many seeds of one scenario.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SeedsReport<'a> {
    pub(crate) scenario: &'a Scenario,
    pub(crate) tally: &'a SeedTally,
    pub(crate) columns: &'a [Column],
    /// More than the number of runs if a signal interrupted them.
    pub(crate) requested_runs: u64,
    /// What the report says about an option that has stopped the seeds early.
    pub(crate) stop_rows: &'a [Row],
}

impl SeedsReport<'_> {
    /// Returns the short report for seeds of which none failed and none had an unknown verdict.
    pub(crate) fn pass_text(&self, terminal: Terminal, elapsed: Duration) -> String {
        let (stats, requested_runs) = (&self.tally.stats, self.requested_runs);
        let count = format!("{} of {}", stats.runs, format_count(requested_runs, "seed"));
        let count = if stats.runs < requested_runs { format!("only {count} were run") } else { count };
        let caveat = if self.tally.has_only_idle_faults() { NO_FAULT_TOOK_EFFECT } else { "" };
        let heading = join_facts([
            caveat.to_owned(),
            count,
            describe_subject(self.scenario),
            describe_cost(terminal, elapsed),
        ]);
        let (verdict, sentence) = if stats.runs < requested_runs {
            (Verdict::Unknown, "No seed failed, but the test is not complete.".to_owned())
        } else if self.tally.has_only_idle_faults() {
            (Verdict::Pass, "No seed failed, but that says nothing about faults.".to_owned())
        } else {
            let rate = format_percent(stats.failure_rate().high);
            (
                Verdict::Pass,
                format!("A bug that shows in {rate} of the seeds or more would have been found (95 % sure)."),
            )
        };
        let mut warnings: Vec<String> = self.tally.unreached_conditions().collect();
        warnings.extend(
            self.tally.warnings().map(|(count, text)| format!("{}: {text}", self.tally.in_seeds(count))),
        );
        let mut rows =
            Vec::from_iter(self.scenario.shares_random_graph().then(|| Row::text("note", SHARED_GRAPH)));
        rows.extend(network::short_rows(self.scenario));
        rows.extend(self.faults_row());
        rows.extend(
            self.columns
                .iter()
                .zip(&stats.values)
                .filter_map(|(column, values)| self.figure_row(column, values)),
        );
        rows.push(Row::text("more", "add --verbose for all figures"));
        let requested = [self.stop_rows, &system::to_rows_of_seeds(self.scenario, &stats.reached)].concat();
        Pass { verdict, heading, sentence, requested, warnings, rows }.render(terminal)
    }

    /// Says how many seeds did not pass, such as "2 of 10 seeds (4, 9)".
    pub(super) fn describe_count(&self) -> String {
        let SeedStats { runs, failures, unknown, .. } = self.tally.stats;
        let mut text = match failures {
            0 => format!("no verdict in {unknown} of {}", format_count(runs, "seed")),
            _ => format!("{failures} of {}", format_count(runs, "seed")),
        };
        if failures > 0 && failures < runs {
            let mut seeds: Vec<String> =
                self.tally.failing_seeds.iter().take(MAX_NAMED_SEEDS).map(u64::to_string).collect();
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
        let SeedStats { failures, unknown, first_unknown, .. } = &self.tally.stats;
        let describe = |name: &str, count: u64, seed: u64| match count {
            1 => format!("{name} in seed {seed}"),
            _ => format!("{name} in {count} seeds (first: {seed})"),
        };
        let others = self.tally.failures.values().skip(1);
        let mut facts: Vec<_> =
            others.map(|kind| describe(&kind.text, kind.count, kind.first_seed)).collect();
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
        match self.tally.describe_faults().as_str() {
            "" if faults.is_empty() && nemesis.is_none() => {
                let kind = if self.scenario.system.is_some() { "swarm" } else { "partition" };
                Some(Row::text("faults", &format!("none; --nemesis {kind} adds some")))
            }
            "" => None,
            text => Some(Row::text("faults", text)),
        }
    }

    /// Returns a row with the median and the worst value of a figure. Returns `None` if it is always zero, or another column says more.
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
        let [median, worst] = [p50, worst].map(|value| format_figure(column.unit, value));
        let text = if median == worst {
            format!("{before}{median}{after} in the median seed")
        } else {
            format!("{before}{median}{after} in the median seed, {worst} in the worst")
        };
        Some(Row::text(label, &text))
    }
}
