//! Finds the calls that would excuse the failure of a test of nodes. The engine adds those that concern
//! clocks, power losses and slow repairs.

use rumormill_engine::run::search::cures::{is_clean, with_longer_warmup};
use rumormill_engine::run::strategy::test_search::TestSearch;
use rumormill_engine::scenario::Scenario;
use rumormill_harness::thread_pool::lock;

use super::session::NodeSession;
use crate::Promise;
use crate::judge::workload::{Failure, FailureKind};
use crate::session::remedy::{Remedy, find_failure};

/// Returns the row with the remedy for a shrunk run, or nothing if it has none.
pub(super) fn describe_remedy(session: &NodeSession, search: &TestSearch, scenario: &Scenario) -> String {
    let remedy = match find_failure(session, session.protocol, scenario) {
        Some(failure) => find_remedy(session, search, scenario, &failure),
        None => has_lost_message(session).then_some(Remedy::PollInCheck),
    };
    remedy.map_or_default(|remedy| format!("  note    {}\n", remedy.describe()))
}

/// Returns whether the latest run has lost a message, and no client has a check in which it could poll.
fn has_lost_message(session: &NodeSession) -> bool {
    let broken = lock(&session.findings.deliveries).last_broken;
    matches!(broken, Some((_, Promise::AtLeastOnce)))
        && session.outline.roles.iter().all(|role| !role.has_checks)
}

fn find_remedy(
    session: &NodeSession,
    search: &TestSearch,
    scenario: &Scenario,
    failure: &Failure,
) -> Option<Remedy> {
    if failure.kind == FailureKind::Divergence {
        return None;
    }

    // Other timing cures many a shrunk run by chance. So if a whole run fails without faults, that is tried.
    let protocol = session.protocol;
    let calm = search.draw_calm(scenario.seed);
    let is_unknown = failure.kind != FailureKind::Error;
    let is_alike =
        |other: &Failure| other.place == failure.place || (is_unknown && other.kind != FailureKind::Error);
    let calm_failure = calm.as_ref().and_then(|calm| find_failure(session, protocol, calm)).filter(is_alike);
    let tried = match calm.filter(|_| calm_failure.is_some()) {
        Some(calm) => find_remedy_without_faults(session, &calm),
        None => Some(Remedy::WithTimeout).filter(|it| is_unknown && it.cures(protocol, scenario)),
    };

    // The other remedies are those of tokio's errors and timeouts.
    let of_failure = calm_failure.as_ref().unwrap_or(failure).find_remedy();
    let of_failure = of_failure.filter(|it| ![Remedy::OrUnknown, Remedy::Timeout].contains(it));
    tried.or_else(|| of_failure.filter(|remedy| remedy.cures(protocol, scenario)))
}

/// Returns a remedy for a run without faults that fails.
fn find_remedy_without_faults(session: &NodeSession, calm: &Scenario) -> Option<Remedy> {
    if is_clean(&session.protocol.run_for(&with_longer_warmup(calm), &[])) {
        return Some(Remedy::Warmup);
    }

    let at_one_node = (0..session.node_count()).map(Remedy::At);
    [Remedy::WithTimeout].into_iter().chain(at_one_node).find(|remedy| remedy.cures(session.protocol, calm))
}
