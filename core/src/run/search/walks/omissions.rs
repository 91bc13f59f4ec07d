//! What the walks of a scenario leave out although it often finds bugs, and how to allow it.

use super::Walks;
use crate::scenario::Scenario;
use crate::scenario::groups::node_rates;
use crate::sim::fault::NemesisKind;
use crate::sim::late_messages::Lateness;
use crate::sim::network::{Order, Profile};

/// Something that a search does not try.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Omission {
    /// Its name in reports.
    pub what: &'static str,
    /// The reason, or the change that allows it.
    pub why: &'static str,
}

impl Walks {
    /// Returns the late messages and the loads that no batch of the scenario has.
    /// Missing kinds of faults are not listed. `fixed_length` says why the time limit is not open, if so.
    pub fn list_omissions(&self, fixed_length: Option<&'static str>) -> Vec<Omission> {
        let mut omissions = Vec::new();
        if self.nodes.len() > 1 {
            omissions.extend(find_late_omission(&self.scenario, &self.kinds).map(|(omission, _)| omission));
        }
        if let Some(why) = fixed_length
            && self.scenario.operations.is_none()
        {
            omissions.push(Omission { what: "floods of requests", why });
        }
        omissions
    }
}

/// Returns the ways in which messages of a scenario with these kinds of faults may be late.
pub(super) fn list_latenesses(scenario: &Scenario, kinds: &[NemesisKind]) -> &'static [Lateness] {
    match find_late_omission(scenario, kinds) {
        Some((_, remaining)) => remaining,
        None => &[Lateness::Original, Lateness::Copy],
    }
}

/// Returns which late messages a scenario rules out, if any, and which remain.
fn find_late_omission(scenario: &Scenario, kinds: &[NemesisKind]) -> Option<(Omission, &'static [Lateness])> {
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
        return Some((Omission { what: "late copies", why: "add the kind flaky" }, &[Lateness::Original]));
    } else {
        return None;
    };
    Some((Omission { what: "late messages", why }, &[]))
}
