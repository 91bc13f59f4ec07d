//! Decides whether a saved failure is fixed: its own run must pass, and so must its [neighbours].
//!
//! `regress` and the assertions of tests share it. It reads no clock, and saves nothing.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::expect::Expect;
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_engine::workload::Verdict;

use crate::explicit::explicit;
use crate::judging::summary::is_failure;
use crate::protocol::Protocol;

mod later_load;
pub(super) mod lengths;
mod moves;
pub(super) mod neighbours;
mod pauses;
pub(super) mod rates;
mod trial;

pub use neighbours::{Effort, MIN_RUNS_OF_SYSTEM, Neighbours, RunCount};
pub use trial::{AnsweredRun, Trial, TrialVerdict};

/// A neighbour may have this many times as many events as its file allows, because it may take longer.
pub(super) const EVENTS_FACTOR: u64 = 10;

/// Maximum number of faults, and of deviations, that are moved one by one.
/// Each needs a run that shows where it can go.
const MAX_MOVED: usize = 6;

/// Returns what a run must meet once the bug is fixed: it passes, and keeps the bounds, unless they describe
/// the failure.
pub fn expect_pass(saved: &Expect) -> Expect {
    match saved.verdict {
        None | Some(Verdict::Pass) => Expect { bounds: saved.bounds.clone(), ..Expect::default() },
        Some(Verdict::Fail | Verdict::Unknown) => Expect::default(),
    }
}

/// Runs the neighbours of a saved failure until one fails. Returns `None` if its `own` run decides.
///
/// `keep_going` sees each neighbour, and stops the search by returning `false`.
pub fn retest(
    protocol: &dyn Protocol,
    file: &ScenarioFile,
    own: &AnsweredRun,
    effort: Effort,
    keep_going: &mut dyn FnMut(&Trial, RunCount) -> bool,
) -> Option<Neighbours> {
    let saved = &file.scenario;
    if (is_failure(saved, &own.summary) && !own.lacks_load) || !has_neighbours(saved) {
        return None;
    }

    // Bounds, and a limit of events, were written for one timing.
    let max_events = saved.max_events.saturating_mul(EVENTS_FACTOR);
    let scenario = explicit(protocol, &Scenario { expect: Expect::default(), max_events, ..saved.clone() });
    let first = Trial::new(protocol, scenario, own.clone());
    Some(neighbours::search(protocol, first, file, effort, keep_going))
}

/// Returns whether other timing can matter.
/// A scenario without faults that draws its requests was not saved for its timing.
fn has_neighbours(scenario: &Scenario) -> bool {
    let Scenario { operations, faults, nemesis, deviations, .. } = scenario;
    operations.is_some() || nemesis.is_some() || !faults.is_empty() || !deviations.is_empty()
}
