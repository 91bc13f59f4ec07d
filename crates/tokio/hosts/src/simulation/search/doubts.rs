//! The warning for unknown outcomes whose only cause is a wrong wall clock. It shows a shrunk run.
//!
//! They fail no test, because a correct lease refuses in the same way.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::forgiven::Forgivable;
use rumormill_steps::search::cures::with_steady_clocks;
use rumormill_steps::search::reduction::Reduction;
use rumormill_steps::testing::search::Search;
use rumormill_steps::testing::test_failure;

use super::scenarios::forbid_clock_errors;
use super::shrinking::shrink_briefly;
use crate::simulation::session::Session;

const ADVICE: &str =
    "look for a deadline or an expiry on the wall clock. A lease that refuses for that reason is harmless";

/// Returns the lines of the warning, if it is due. Each begins with a line break.
pub(super) fn warn_of_clock_errors(session: &Session, search: &Search<'_>) -> String {
    let example =
        search.list_examples(Forgivable::ClockError).iter().find_map(|run| illustrate(session, run));
    example.map_or_default(|run| format!("\nwarning: {run}\n  cause   {ADVICE}"))
}

/// Shrinks a run that was forgiven such an error, and returns its problem and its diagram.
/// Returns `None` if it does not fail once that is forbidden, or if the error needs a clock that drifts.
fn illustrate(session: &Session, scenario: &Scenario) -> Option<String> {
    let mut run = shrink_briefly(session, &forbid_clock_errors(scenario))?;
    if try_without_drift(&mut run) { test_failure::illustrate(&run) } else { None }
}

/// Gives all clocks the right speed if the run then still fails, and returns whether it does. Timers that
/// drift are a proper cause, because they fire early or late.
fn try_without_drift(run: &mut Reduction<'_>) -> bool {
    let steady = with_steady_clocks(run.scenario());
    run.try_simpler(steady.clone());
    run.scenario().faults == steady.faults
}
