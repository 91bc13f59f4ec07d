//! Finds the calls that would excuse the failure of a test of nodes. The engine adds those that concern
//! clocks, power losses and slow repairs.

use rumormill_engine::scenario::Scenario;
use rumormill_harness::thread_pool::lock;
use rumormill_search::Protocol;
use rumormill_search::cures::{is_clean, with_longer_warmup};

use super::session::NodeSession;
use crate::Promise;
use crate::judge::workload::{Failure, FailureKind};
use crate::session::remedy::{Remedy, find_failure};
use crate::testing::search::Search;
use crate::testing::test_failure::format_row;

/// Returns a row for each remedy of a shrunk run.
pub(super) fn describe_remedies(session: &NodeSession, search: &Search<'_>, scenario: &Scenario) -> String {
    let remedies = match find_failure(session, search.protocol, scenario) {
        Some(failure) => list_remedies(session, search, scenario, &failure),
        None => Vec::from_iter(has_lost_message(session).then_some(Remedy::PollInCheck)),
    };
    remedies.iter().map(|remedy| format_row("note", remedy.describe())).collect()
}

/// Returns whether the latest run has lost a message, and no client has a check in which it could poll.
fn has_lost_message(session: &NodeSession) -> bool {
    let broken = lock(&session.findings.deliveries).last_broken;
    matches!(broken, Some((_, Promise::AtLeastOnce)))
        && session.outline.roles.iter().all(|role| !role.has_checks)
}

fn list_remedies(
    session: &NodeSession,
    search: &Search<'_>,
    scenario: &Scenario,
    failure: &Failure,
) -> Vec<Remedy> {
    if failure.kind == FailureKind::Divergence {
        return Vec::new();
    }

    // Other timing cures many a shrunk run by chance. So if a whole run fails without faults, that is tried.
    let protocol = search.protocol;
    let is_unknown = |failure: &Failure| failure.kind != FailureKind::Error;
    if let Some(calm) = search.plan().draw_calm(scenario.seed)
        && let Some(calm_failure) = find_failure(session, protocol, &calm)
        && (calm_failure.place == failure.place || (is_unknown(failure) && is_unknown(&calm_failure)))
    {
        let own = find_own_remedy(&calm_failure).filter(|remedy| remedy.cures(protocol, &calm));
        return Vec::from_iter(find_remedy_without_faults(session, protocol, &calm).or(own));
    }

    let longer_wait = is_unknown(failure).then_some(Remedy::WithTimeout);
    let remedies = find_own_remedy(failure).into_iter().chain(longer_wait);
    remedies.filter(|remedy| remedy.cures(protocol, scenario)).collect()
}

/// Returns the remedy that belongs to the kind of a failure, unless it is one for tokio's errors or timeouts.
fn find_own_remedy(failure: &Failure) -> Option<Remedy> {
    failure.find_remedy().filter(|remedy| ![Remedy::OrUnknown, Remedy::Timeout].contains(remedy))
}

/// Returns a remedy for a run without faults that fails.
fn find_remedy_without_faults(
    session: &NodeSession,
    protocol: &dyn Protocol,
    calm: &Scenario,
) -> Option<Remedy> {
    if is_clean(&protocol.run_for(&with_longer_warmup(calm), &[])) {
        return Some(Remedy::Warmup);
    }

    let at_one_node = (0..session.node_count()).map(Remedy::At);
    [Remedy::WithTimeout].into_iter().chain(at_one_node).find(|remedy| remedy.cures(protocol, calm))
}
