//! Discards the first runs of nodes with virtual ambient values, so that a result does not depend on what the
//! process or the thread has run before.
//!
//! The handler that first uses a static or a thread-local initialises it. That may take hash keys or random
//! numbers, as a `Regex` does, and the rest of the handler then gets other ones than in all later runs.
//! Nothing shows that this has happened, except that the next run differs.
//!
//! A search discards only a run that fails. A pass counts, because its random numbers are as good as any.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use rumormill_engine::base::rng::Reseed;
use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::InjectionPoint;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::order::player::Record;
use rumormill_engine::sim::reactive::steering::Steering;
use rumormill_engine::sim::script::driver::lock_driver;
use rumormill_engine::workload::Verdict;

use super::options::{Additions, RunOptions};
use super::{Judgement, RepeatedRuns, SnapshotUnsupported};
use crate::judging::Summary;
use crate::judging::warnings::{WarningKind, add_warnings, warn_of_differing_runs};
use crate::ordered::host::ScreenedHost;
use crate::walks::{Screening, Walker};

/// Maximum number of discarded runs. Each one that differs from the last may reach a further static.
/// With the kept run the number is prime, so that a static with a shorter cycle gives varying results.
const MAX_DISCARDED_RUNS: usize = 6;

/// Runs and judges a scenario once.
type RunOnce<'a> = &'a dyn Fn(&Scenario, RunOptions<'_>) -> Summary;

/// Runs a scenario, and returns the summary of a run that has initialised nothing.
///
/// A run with a digest or a log follows discarded runs, until two in a row are equal. A search needs neither,
/// and any order of a `HashMap` suits it, so its run is repeated only if it fails. If a search observes that
/// run, it must repeat it by itself.
pub(super) fn run_warm(run_once: RunOnce<'_>, scenario: &Scenario, options: RunOptions<'_>) -> Summary {
    let is_whole = options.additions.detail.has_digest() || options.additions.log.is_some();
    let is_watched =
        options.observer.is_some() || options.additions.log.is_some() || options.additions.steering.is_some();
    if !is_whole && is_watched {
        return run_once(scenario, options);
    }

    let first = run_unwatched(run_once, scenario, &options);
    if !is_whole && (first.verdict == Verdict::Unknown || first.fingerprint(scenario).is_none()) {
        return first;
    }

    let mut latest = run_unwatched(run_once, scenario, &options);
    let mut has_repeated = is_same_run(&first, &latest);
    if has_repeated && !is_watched {
        return latest;
    }

    for _ in 2..MAX_DISCARDED_RUNS {
        if has_repeated {
            break;
        }
        let next = run_unwatched(run_once, scenario, &options);
        has_repeated = is_same_run(&latest, &next);
        latest = next;
    }

    let mut kept = run_once(scenario, options);
    // A search compares its runs by itself.
    if is_whole && !is_same_run(&latest, &kept) && !has_repeated {
        warn_of_differing_runs(&mut kept);
    }
    if let Some(warning) = warn_of_discarded_run(&first, &kept) {
        add_warnings(&mut kept, [warning]);
    }
    kept
}

/// Makes the run that `options` describe, but leaves their observer, log and driver untouched.
fn run_unwatched(run_once: RunOnce<'_>, scenario: &Scenario, options: &RunOptions<'_>) -> Summary {
    let steering = options.additions.steering.map(|steering| Steering {
        max_restarts: steering.max_restarts,
        driver: steering.driver.as_ref().map(|driver| lock_driver(driver).clone().into_shared()),
    });
    let additions =
        Additions { steering: steering.as_ref(), detail: options.additions.detail, ..Additions::default() };
    run_once(scenario, RunOptions { reseed: options.reseed, observer: None, additions })
}

fn is_same_run(first: &Summary, second: &Summary) -> bool {
    first.digest == second.digest && first.counters == second.counters && first.problems == second.problems
}

/// Returns a warning if a discarded run has a failure that the kept one lacks.
///
/// That failure is real, although no command repeats it. It may also be the cause of the kept one, if it has
/// poisoned a static.
pub fn warn_of_discarded_run(discarded: &Summary, kept: &Summary) -> Option<(String, WarningKind)> {
    if discarded.verdict != Verdict::Fail {
        return None;
    }

    let problem = discarded.problems.first()?;
    if kept.problems.iter().any(|other| other.kind == problem.kind) {
        return None;
    }

    let text = format!(
        "a first run had a failure that does not repeat, probably because it initialised a static and so got \
         other random numbers. Other seeds may show it: {}",
        problem.text
    );
    Some((text, WarningKind::of(&"discarded run")))
}

/// Repeated runs that discard each result which may come from the first use of a static.
pub(super) struct WarmRuns<'a> {
    runs: Box<dyn RepeatedRuns + 'a>,
    /// The deviations of the scenario, until it has run once before its first snapshot.
    unrun_deviations: Option<Vec<Deviation>>,
}

impl<'a> WarmRuns<'a> {
    /// Wraps the runs of a scenario that has these deviations.
    pub(super) fn new(runs: Box<dyn RepeatedRuns + 'a>, deviations: Vec<Deviation>) -> WarmRuns<'a> {
        WarmRuns { runs, unrun_deviations: Some(deviations) }
    }
}

impl RepeatedRuns for WarmRuns<'_> {
    fn judge(&mut self, deviations: &[Deviation]) -> Judgement {
        let first = self.runs.judge(deviations);
        if first == Judgement::PASSES { first } else { self.runs.judge(deviations) }
    }

    fn decisions(&mut self, deviations: &[Deviation], window: &Range<Time>) -> Vec<InjectionPoint> {
        self.runs.decisions(deviations, window);
        self.runs.decisions(deviations, window)
    }

    fn fails_with(&mut self, reseed: Reseed) -> Result<Option<String>, SnapshotUnsupported> {
        if let Some(deviations) = self.unrun_deviations.take() {
            self.runs.judge(&deviations);
        }
        self.runs.fails_with(reseed)
    }

    /// A whole run repeats each walk that looks wrong, so this needs no warm-up.
    fn screen_walk(&mut self, walker: &mut Walker<'_>) -> Option<Screening> {
        self.runs.screen_walk(walker)
    }

    fn to_lean_host(&mut self, record: &Arc<Mutex<Record>>) -> Option<Box<dyn ScreenedHost + '_>> {
        self.runs.to_lean_host(record)
    }
}
