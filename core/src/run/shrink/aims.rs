//! Keeps the faults of a system's candidates at the steps that they hit in the failing run.
//!
//! Without the requests before it, a request takes another path: a proxy picks another server, and a pool
//! must connect first. A fault that kept its time would miss its step. So a candidate has anchors, and its
//! run gives it new times.

use super::clues::Clues;
use crate::base::json_type::read_type_of_json;
use crate::scenario::{ExplicitOperation, Scenario};
use crate::sim::script::AnchoredFault;

/// Gives a candidate the anchors of those faults of `smallest` that it has kept together with their requests.
/// One that has its anchors already stays as it is.
pub(super) fn with_anchors(mut candidate: Scenario, smallest: &Scenario, clues: &Clues) -> Scenario {
    let anchors = clues.anchors.iter().filter_map(|anchor| renumber(anchor, &candidate, smallest, clues));
    let anchors = Vec::from_iter(anchors);
    if let Some(system) = &mut candidate.system
        && !anchors.is_empty()
    {
        system.anchors.get_or_insert(anchors);
    }
    candidate
}

fn renumber(
    anchor: &AnchoredFault,
    candidate: &Scenario,
    smallest: &Scenario,
    clues: &Clues,
) -> Option<AnchoredFault> {
    candidate.faults.iter().find(|fault| fault.at == anchor.fault)?;
    let old = smallest.operations.as_ref()?.get(anchor.request?)?;
    let sent = clues.record.fate_of(anchor.request?)?.sent;
    let is_same = |new: &&ExplicitOperation| {
        [old.at, sent].contains(&new.at) && new.client == old.client && new.request == old.request
    };

    let operations = candidate.operations.as_deref()?;
    let new = operations.iter().find(is_same)?;
    let earlier = operations.iter().filter(|other| other.at < new.at);
    let earlier_count = earlier.filter(|other| read_type_of_json(&other.request.0) == anchor.task).count();
    Some(AnchoredFault { repetition: 1 + earlier_count as u32, ..anchor.clone() })
}

/// Returns the anchors of a candidate.
pub(super) fn list_anchors(candidate: &Scenario) -> &[AnchoredFault] {
    candidate.system.as_ref().and_then(|system| system.anchors.as_deref()).unwrap_or_default()
}

/// Returns the plain scenario that a candidate stands for, given the clues of its run.
pub(super) fn as_played(candidate: &Scenario, clues: &Clues) -> Scenario {
    let mut plain = candidate.clone();
    if let Some(faults) = &clues.played_faults {
        plain.faults.clone_from(faults);
    }
    remove_anchors(&mut plain);
    plain
}

pub(super) fn remove_anchors(scenario: &mut Scenario) {
    if let Some(system) = &mut scenario.system {
        system.anchors = None;
    }
}
