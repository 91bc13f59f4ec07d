//! Finds the call that would excuse a failure. It is advised only if the run passes with it.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::FaultKind;
use rumormill_harness::thread_pool::lock;
use rumormill_steps::session::remedy::{Remedy, find_failure};

use super::scenarios::has_syncing_roles;
use crate::simulation::session::Session;
use crate::simulation::session::refusal::Hint;

/// Adds a hint for each remedy that cures the failure of a run.
pub(super) fn advise(session: &Session, scenario: &Scenario) {
    let of_failure =
        find_failure(session, session.protocol(), scenario).and_then(|failure| failure.find_remedy());

    // If nothing that a closure waits for can have been lost, a timeout would only hide a deadlock.
    let of_failure = of_failure.filter(|remedy| *remedy != Remedy::Timeout || may_lose_packets(scenario));
    let of_syncs = has_syncing_roles(scenario).then_some(Remedy::WithoutCrashes);

    // What the hosts notice in these runs does not belong to the failure.
    let mut hints = std::mem::take(&mut *lock(&session.hints));
    for remedy in [of_failure, of_syncs].into_iter().flatten() {
        if remedy.cures(session.protocol(), scenario) {
            hints.insert(Hint::Remedy(remedy));
        }
    }
    *lock(&session.hints) = hints;
}

/// Returns whether a run has a fault after which a peer may never hear of a request, or of a reset.
/// That holds for any nemesis, for a lost packet, a crash or a wipe, and for each fault that is not known to
/// keep packets.
fn may_lose_packets(scenario: &Scenario) -> bool {
    use Deviation::{Crash, Lose, Wipe};

    scenario.nemesis.is_some()
        || scenario.faults.iter().any(|fault| !keeps_packets(&fault.fault))
        || scenario.deviations.iter().any(|deviation| matches!(deviation, Lose(_) | Crash(_) | Wipe(_)))
}

/// Returns whether, despite this fault, a peer gets each packet or else a reset.
fn keeps_packets(kind: &FaultKind) -> bool {
    use FaultKind::{ClockStep, FullDisk, Kill, Pause, Reset, Skew, Split};

    matches!(kind, Pause(_) | Kill(_) | Skew(_) | ClockStep(_) | FullDisk(_) | Reset(_) | Split(_))
}
