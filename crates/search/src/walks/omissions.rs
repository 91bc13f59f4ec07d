//! Which late messages a scenario rules out, and how to allow them.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::groups::node_rates;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::late_messages::Lateness;
use rumormill_engine::sim::network::{Order, Profile};

use super::Walks;

/// Late messages or late copies, which no walk of a scenario has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LateOmission {
    /// Its name in reports.
    pub what: &'static str,
    /// The reason, or the change that allows it.
    pub why: &'static str,
}

impl Walks {
    /// Returns the late messages that no batch of the scenario has, if it has messages at all.
    pub(crate) fn find_late_omission(&self) -> Option<LateOmission> {
        let (omission, _) = find_late_omission(&self.scenario, &self.kinds)?;
        (self.nodes.len() > 1).then_some(omission)
    }
}

/// Returns the ways in which messages of a scenario with these kinds of faults may be late.
pub(crate) fn list_latenesses(scenario: &Scenario, kinds: &[NemesisKind]) -> &'static [Lateness] {
    match find_late_omission(scenario, kinds) {
        Some((_, remaining)) => remaining,
        None => &[Lateness::Original, Lateness::Copy],
    }
}

/// Returns which late messages a scenario rules out, if any, and which remain.
fn find_late_omission(
    scenario: &Scenario,
    kinds: &[NemesisKind],
) -> Option<(LateOmission, &'static [Lateness])> {
    let network = &scenario.network;
    let why = if network.order == Order::Fifo {
        "the links are fifo"
    } else if network.has_send_limits() || node_rates(scenario).is_some() {
        "they need a network without limits on bandwidth and size"
    } else if scenario.profile != Profile::Ideal {
        "they need the profile ideal"
    } else if !scenario.deviations.is_empty() {
        "they need a scenario without deviations"
    } else if !kinds.contains(&NemesisKind::Partition) && !kinds.contains(&NemesisKind::Slow) {
        "add the kind slow or partition"
    } else if !kinds.contains(&NemesisKind::Flaky) && network.duplicate.as_f64() == 0.0 {
        return Some((
            LateOmission { what: "late copies", why: "add the kind flaky" },
            &[Lateness::Original],
        ));
    } else {
        return None;
    };
    Some((LateOmission { what: "late messages", why }, &[]))
}
