//! Keeps the faults of a system's candidates at the steps that they hit in the failing run.
//!
//! Without the requests before it, a request takes another path: a proxy picks another server, and a pool
//! must connect first. A fault that kept its time would miss its step. So a candidate has anchors, and its
//! run gives it new times.

use super::clues::Clues;
use super::trials::is_interrupted;
use crate::base::json_type::read_type_of_json;
use crate::run::Protocol;
use crate::run::anchors::{AnchoredRun, run_anchored};
use crate::scenario::{ExplicitOperation, Scenario};
use crate::sim::Observer;
use crate::sim::script::AnchoredFault;
use crate::sim::script::driver::lock_driver;

/// The end of a request from which an anchor counts its steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Counting {
    FromStart,
    /// A request that must first open its connections has more steps, but it ends as it did.
    FromEnd,
}

/// Gives a candidate the anchors of those faults of `smallest` that it has kept together with their requests.
/// One that has its anchors already stays as it is.
pub(super) fn with_anchors(
    mut candidate: Scenario,
    smallest: &Scenario,
    clues: &Clues,
    counting: Counting,
) -> Scenario {
    let anchors = clues.anchors.iter().filter_map(|anchor| renumber(anchor, &candidate, smallest, clues));
    let mut anchors = Vec::from_iter(anchors);
    if counting == Counting::FromStart {
        for anchor in &mut anchors {
            anchor.later_count = None;
        }
    }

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

/// Returns whether any anchor of a candidate counts from the end of its request.
pub(super) fn is_counted_from_end(candidate: &Scenario) -> bool {
    list_anchors(candidate).iter().any(|anchor| anchor.later_count.is_some())
}

/// Runs a candidate of the shrinker, whose faults wait for the steps of these anchors.
///
/// If an anchor counts from the end of its request, a run without the faults first shows which step that is.
/// If both counts name the same steps, an earlier candidate has tried them, so that first run is the result.
pub(super) fn run_candidate(
    protocol: &dyn Protocol,
    candidate: &Scenario,
    anchors: &[AnchoredFault],
    observer: &mut dyn Observer,
) -> AnchoredRun {
    let mut aims = Vec::from_iter(anchors.iter().map(|saved| (saved, saved.to_anchor())));
    if anchors.iter().any(|saved| saved.later_count.is_some()) {
        let mut calm = candidate.clone();
        calm.faults.retain(|fault| anchors.iter().all(|saved| saved.fault != fault.at));
        let probe = run_anchored(protocol, &calm, &[], observer);

        for (saved, anchor) in &mut aims {
            if let Some(found) = lock_driver(&probe.driver).to_log().find_from_end(saved) {
                *anchor = found;
            }
        }
        if is_interrupted(&probe.summary) || aims.iter().all(|(saved, anchor)| *anchor == saved.to_anchor()) {
            return probe;
        }
        observer.reset();
    }
    run_anchored(protocol, candidate, &aims, observer)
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
