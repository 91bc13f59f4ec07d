//! The seeds of a test: runs them in parallel, counts them with their figures, and keeps the one run that the
//! report explains.

use std::time::Duration;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_programs::clock::now;

use super::known::{SortedRun, Sorter};
use super::runner::{Batch, BatchEnd, Deadlines};
use super::scenario_run::ScenarioRun;
use crate::failure::Failure;
use crate::report::{Overridden, Report};
use crate::results::seed_stats::{FAULT_EVENTS, SeedOutcome};
use crate::results::tally::{RunOutcome, SeedResults};
use crate::subject::require_start;
use crate::sweep::columns::Column;

/// A run of one seed.
pub(crate) struct SeedRun<T> {
    pub(crate) sorted: SortedRun,
    /// What else explains a run that cannot be repeated.
    pub(crate) events: T,
}

/// Runs one seed. Returns `None` if a signal interrupted the run.
type RunSeed<'a, T> = &'a (dyn Fn(u64) -> Result<Option<SeedRun<T>>, Failure> + Sync);

/// What is kept of a run until it is counted.
pub(crate) struct CountedSeed<T> {
    pub(crate) outcome: RunOutcome,
    figures: SeedOutcome,
    pub(crate) elapsed: Duration,
    /// `None` if the run passes.
    pub(crate) run: Option<Box<SeedRun<T>>>,
}

pub(crate) struct CountedSeeds<T> {
    pub(crate) results: SeedResults,
    /// The first failure, or else the first run with an unknown verdict.
    pub(crate) example: Option<SeedRun<T>>,
    pub(crate) end: BatchEnd,
}

impl SeedRun<()> {
    /// Runs a scenario in virtual time, without observers and with only the figures that are needed.
    pub(crate) fn simulate(
        sorter: Sorter,
        scenario: Scenario,
        columns: &[Column],
    ) -> Result<SeedRun<()>, Failure> {
        let summary = sorter.subject.protocol.run_for(&scenario, &required_figures(&scenario, columns));
        require_start(&summary)?;
        Ok(SeedRun { sorted: sorter.sort_drawn(ScenarioRun { scenario, summary }), events: () })
    }
}

/// Returns the names of all figures that the outcome of a seed depends on.
fn required_figures<'a>(scenario: &'a Scenario, columns: &'a [Column]) -> Vec<&'a str> {
    let mut names: Vec<&str> = columns.iter().map(|column| column.name.as_str()).collect();
    for bounds in [&scenario.expect.bounds, &scenario.expect.storm] {
        names.extend(bounds.keys().map(String::as_str));
    }
    names.extend(FAULT_EVENTS.iter().map(|(_, name)| *name));
    names
}

/// Runs the seeds of a batch. `on_seed` sees each of them, in order.
pub(crate) fn count_seeds<T: Send>(
    batch: &Batch<'_>,
    columns: &[Column],
    run_seed: RunSeed<'_, T>,
    on_seed: &mut dyn FnMut(&CountedSeed<T>),
) -> Result<CountedSeeds<T>, Failure> {
    let run = |seed| {
        let started_at = now();
        let Some(run) = run_seed(seed)? else { return Ok(None) };
        let outcome = run.sorted.to_outcome();
        let ScenarioRun { scenario, summary } = &run.sorted.first;
        let report = Report::new(scenario, summary, Overridden::Yes, "");
        let figures = SeedOutcome::new(seed, summary, report.unmet_expectations(), columns);
        let run = (outcome.verdict != Verdict::Pass).then(|| Box::new(run));
        Ok(Some(CountedSeed { outcome, figures, elapsed: now() - started_at, run }))
    };

    let is_failure = |seed: &Option<CountedSeed<T>>| {
        seed.as_ref().is_some_and(|seed| seed.outcome.verdict == Verdict::Fail)
    };

    let mut results = SeedResults::default();
    let mut example = None;
    let batch = Batch { abandonment: Some(Deadlines::default()), ..batch.clone() };
    let (end, _) = batch.run(run, is_failure, |seed| {
        let Some(seed) = seed else { return Ok(()) };
        on_seed(&seed);
        let is_first_failure = seed.outcome.verdict == Verdict::Fail && results.tally.failed_runs == 0;
        if is_first_failure || example.is_none() {
            example = seed.run.map(|run| *run);
        }

        results.add(&seed.outcome, &seed.figures);
        Ok(())
    })?;

    Ok(CountedSeeds { results, example, end })
}
