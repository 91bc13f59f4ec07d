//! The warnings for unknown outcomes whose cause is doubtful. Each shows a shrunk run.

use rumormill_engine::internal::Forgivable;
use rumormill_engine::internal::hosts::{FailingRun, HostSearch, ShrunkRun};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::FaultKind;
use rumormill_node::ratio::Rate;

use super::scenarios::forbid;
use super::shrinking::shrink_briefly;
use crate::simulation::session::Session;

const LATE_ADVICE: &str = "look for a lost wake-up, or a broken connection that stays in a pool. A long \
    timeout for a request that a fault has lost is harmless";
const CLOCK_ADVICE: &str =
    "look for a deadline or an expiry on the wall clock. A lease that refuses for that reason is harmless";

/// Returns the lines of the warnings, each of which begins with a line break.
pub(super) fn warn_of_doubts(session: &Session, search: &HostSearch) -> String {
    let mut text = String::new();
    for (kind, advice) in [(Forgivable::LateError, LATE_ADVICE), (Forgivable::ClockError, CLOCK_ADVICE)] {
        if let Some(run) = search.list_examples(kind).iter().find_map(|run| illustrate(session, run, kind)) {
            text += &format!("\nwarning: {run}\n  cause   {advice}");
        }
    }
    text
}

/// Shrinks a run that was forgiven this kind of error, and returns its problem and its diagram.
/// Returns `None` if it does not fail once that kind is forbidden, or if the error needs a clock that drifts.
fn illustrate(session: &Session, scenario: &Scenario, kind: Forgivable) -> Option<String> {
    let mut run = shrink_briefly(session, &FailingRun { scenario: forbid(scenario, kind), walk: None })?;
    if kind == Forgivable::ClockError && !try_without_drift(&mut run) {
        return None;
    }
    run.illustrate()
}

/// Gives all clocks the right speed if the run then still fails, and returns whether it does. Timers that
/// drift are a proper cause, because they fire early or late.
fn try_without_drift(run: &mut ShrunkRun<'_>) -> bool {
    let mut steady = run.scenario().clone();
    for fault in &mut steady.faults {
        if let FaultKind::Skew(skew) = &mut fault.fault {
            skew.rate = Rate::ONE;
        }
    }
    run.try_simpler(steady.clone());
    run.scenario().faults == steady.faults
}
