//! The outcome of a run for a tally, with its verdict and its cause as its report gives them.

use std::collections::BTreeSet;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::forgiven::Forgivable;
use rumormill_node::base::hash::IndexMap;
use rumormill_programs::report::failures::list_failed_servers;
use rumormill_search::Summary;
use rumormill_search::judging::fault_effects::{FaultEffect, fault_coverage, fault_effects};
use rumormill_search::judging::rare_paths::list_untried_paths;
use rumormill_search::judging::summary::programs::list_wrong_writes;
use rumormill_search::judging::summary::{count_forgiven, identify_failure};
use rumormill_search::judging::warnings::groups::list_counted;

use super::{Overridden, Report, storm};
use crate::results::reach::FaultGroup;
use crate::results::tally::{Cause, KnownTally, RunOutcome};

/// Returns the cause of a run that fails: its first problem, or else an expectation that it misses.
pub(crate) fn find_cause(scenario: &Scenario, summary: &Summary) -> Cause {
    let report = Report::new(scenario, summary, Overridden::Yes, "");
    let problem = summary.problems.first();
    let quote = problem.and_then(|problem| summary.programs.quotes_of(problem).first().copied());
    let words = problem.and_then(|problem| summary.programs.identity_of(&problem.kind));
    Cause {
        identity: identify_failure(scenario, summary).unwrap_or_default(),
        title: report.name_problem(),
        words: words.map(str::to_owned),
        kind: problem.map_or_default(|problem| problem.kind.to_string()),
        log: quote.map_or_default(|quote| quote.lines.clone()),
        servers: problem.map_or_default(|problem| list_failed_servers(summary, problem).to_vec()),
        wrong_writes: problem.map_or_default(|problem| list_wrong_writes(summary, problem)),
        message: report.describe_cause(),
    }
}

/// Returns what a tally counts of a run.
pub(crate) fn to_outcome(scenario: &Scenario, summary: &Summary) -> RunOutcome {
    let report = Report::new(scenario, summary, Overridden::Yes, "");
    let verdict = match summary.verdict {
        Verdict::Pass if !report.unmet_expectations().is_empty() => Verdict::Fail,
        verdict => verdict,
    };

    let cause = match verdict {
        Verdict::Pass => Cause::default(),
        Verdict::Fail => find_cause(scenario, summary),
        Verdict::Unknown => Cause { message: report.explain_unknown(), ..find_cause(scenario, summary) },
    };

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
        warnings: list_counted(scenario, summary),
        forgiven,
        fault_kinds,
        fault_groups,
        coverage: fault_coverage(summary, scenario),
        untried_paths: list_untried_paths(scenario, summary),
    }
}
