//! What a tally needs to know about one run.

use std::collections::BTreeSet;

use rumormill_core::internal::{
    FaultCoverage, FaultEffect, Forgivable, Forgiven, WarningKind, WrongWrites, count_forgiven,
    fault_coverage, fault_effects, identify_failure, list_untried_paths, list_wrong_writes,
};

use super::KnownTally;
use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::report::failures::list_failed_servers;
use crate::report::warnings::{self, WarningGroup};
use crate::report::{Overridden, Report, storm};
use crate::results::reach::FaultGroup;
use crate::run::Summary;
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, NemesisKind};
use crate::workload::Verdict;

/// The verdict, the warnings and the faults of a run.
#[derive(Clone, Debug)]
pub(crate) struct RunOutcome {
    pub(crate) seed: u64,
    /// A run that misses an expectation fails, although its judge lets it pass.
    pub(crate) verdict: Verdict,
    /// Why the run does not pass. Its texts are empty if it does.
    pub(crate) cause: Cause,
    /// The other failures of a run that has several.
    pub(crate) further_causes: Vec<Cause>,
    pub(crate) known: KnownTally,
    pub(crate) warnings: Vec<WarningGroup>,
    pub(crate) forgiven: Forgiven,
    /// The names of the kinds of faults, each with whether a fault of that kind took effect.
    pub(crate) fault_kinds: IndexMap<&'static str, bool>,
    /// The faults that took effect.
    pub(crate) fault_groups: BTreeSet<FaultGroup>,
    pub(crate) coverage: FaultCoverage,
    pub(crate) untried_paths: Vec<&'static str>,
}

/// The reason for a failure, or for an unknown verdict.
#[derive(Clone, Debug, Default)]
pub(crate) struct Cause {
    /// Equal for runs with the same problem: see [`identify_failure`].
    pub(crate) identity: String,
    /// A few words, such as "value lost".
    pub(crate) title: String,
    /// The part of the identity that tells it from others with this title.
    pub(crate) words: Option<String>,
    /// The kind of the first problem. It is empty for a missed bound.
    pub(crate) kind: String,
    /// The first log that is quoted with it.
    pub(crate) log: Vec<String>,
    /// The servers that have failed by themselves, as by an exit.
    pub(crate) servers: Vec<NodeId>,
    pub(crate) wrong_writes: BTreeSet<WrongWrites>,
    pub(crate) message: String,
}

impl Cause {
    /// Returns the cause of a run that fails: its first problem, or else an expectation that it misses.
    pub(crate) fn of_failure(scenario: &Scenario, summary: &Summary) -> Cause {
        let report = Report::new(scenario, summary, Overridden::Yes, "");
        let problem = summary.problems.first();
        let quote = problem.and_then(|problem| summary.programs.quotes_of(problem).first().copied());
        let words = problem.and_then(|problem| summary.programs.identity_of(&problem.kind));
        Cause {
            identity: identify_failure(scenario, summary).unwrap_or_default(),
            title: report.name_problem(),
            words: words.map(str::to_owned),
            kind: problem.map(|problem| problem.kind.to_string()).unwrap_or_default(),
            log: quote.map(|quote| quote.lines.clone()).unwrap_or_default(),
            servers: problem
                .map(|problem| list_failed_servers(summary, problem).to_vec())
                .unwrap_or_default(),
            wrong_writes: problem.map(|problem| list_wrong_writes(summary, problem)).unwrap_or_default(),
            message: report.describe_cause(),
        }
    }
}

impl RunOutcome {
    pub(crate) fn new(scenario: &Scenario, summary: &Summary) -> RunOutcome {
        let report = Report::new(scenario, summary, Overridden::Yes, "");
        let verdict = match summary.verdict {
            Verdict::Pass if !report.unmet_expectations().is_empty() => Verdict::Fail,
            verdict => verdict,
        };

        let cause = match verdict {
            Verdict::Pass => Cause::default(),
            Verdict::Fail => Cause::of_failure(scenario, summary),
            Verdict::Unknown => {
                Cause { message: report.explain_unknown(), ..Cause::of_failure(scenario, summary) }
            }
        };

        // If each seed draws its own kinds, some often do nothing.
        // The tally says which have done nothing in all runs.
        let mut kinds = scenario.nemesis.iter().flat_map(|nemesis| &nemesis.kinds);
        let mut warnings = warnings::list_relevant(summary);
        if kinds.any(|kind| matches!(kind, NemesisKind::Swarm | NemesisKind::Reactive)) {
            warnings.retain(|warning| !warning.kind.is_about_drawn_kind);
        }

        let mut fault_kinds = IndexMap::default();
        let mut fault_groups = BTreeSet::new();
        for (fault, effect) in summary.faults.iter().zip(fault_effects(summary, scenario)) {
            *fault_kinds.entry(storm::name_in_plural(&fault.fault)).or_default() |=
                effect == FaultEffect::TookEffect;
            if effect == FaultEffect::TookEffect {
                fault_groups.insert(FaultGroup::with_length(fault));
            }
        }

        let mut forgiven = count_forgiven(summary);
        forgiven.add(Forgivable::Exit, summary.programs.excused_exits.len());

        RunOutcome {
            seed: scenario.seed,
            verdict,
            cause,
            further_causes: Vec::new(),
            known: KnownTally::default(),
            warnings,
            forgiven,
            fault_kinds,
            fault_groups,
            coverage: fault_coverage(summary, scenario),
            untried_paths: list_untried_paths(scenario, summary),
        }
    }

    /// Treats the last faults of the scenario's list like those of a swarm: the tally says if their kind has
    /// done nothing in all runs.
    pub(crate) fn excuse_drawn_faults(&mut self, scenario: &Scenario, summary: &Summary, drawn_count: usize) {
        let to_warning = |(fault, effect): (&Fault, _)| match effect {
            FaultEffect::None(cause) => Some(WarningKind::of_idle_fault(fault.fault.name(), cause)),
            FaultEffect::TookEffect => None,
        };
        let kinds: Vec<_> =
            scenario.faults.iter().zip(fault_effects(summary, scenario)).map(to_warning).collect();
        let (written, drawn) = kinds.split_at((scenario.faults.len() - drawn_count).min(kinds.len()));
        self.warnings
            .retain(|warning| written.contains(&Some(warning.kind)) || !drawn.contains(&Some(warning.kind)));
    }
}
