//! Keeps the faults of a server's candidates at the steps that they hit in the failing run.
//!
//! Without the requests before it, a request takes another path: a proxy picks another server, and a pool
//! must connect first. A fault that kept its time would miss its step. So a candidate has anchors, and its
//! run gives it new times. Rust nodes and Maelstrom nodes have no connections, so their faults keep
//! their times.

use rumormill_engine::base::hash::stable_hash;
use rumormill_engine::base::json_type::read_type_of_json;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Observer;
use rumormill_engine::sim::script::AnchoredFault;
use rumormill_engine::sim::script::driver::lock_driver;

use super::clues::Clues;
use super::trials::{is_interrupted, key_of};
use crate::anchors::{AnchoredRun, run_anchored};
use crate::protocol::Protocol;

/// The end of a request from which an anchor counts its steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Counting {
    FromStart,
    /// A request that must first open its connections has more steps, but it ends as it did.
    FromEnd,
}

/// A scenario that the shrinker proposes.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(super) scenario: Scenario,
    /// The steps for which some of its faults wait.
    pub(super) anchors: Vec<AnchoredFault>,
}

impl From<Scenario> for Candidate {
    fn from(scenario: Scenario) -> Candidate {
        Candidate { scenario, anchors: Vec::new() }
    }
}

impl Candidate {
    /// Copies to the candidate each anchor of `smallest` whose fault and request the candidate still has.
    /// A candidate that has anchors already is returned unchanged.
    pub(super) fn with_anchors(self, smallest: &Scenario, clues: &Clues, counting: Counting) -> Candidate {
        if !self.anchors.is_empty() {
            return self;
        }

        let kept =
            clues.anchors.iter().filter_map(|anchor| renumber(anchor, &self.scenario, smallest, clues));
        let mut anchors: Vec<_> = kept.collect();
        // An anchor counts from the end of its request only if it has a `later_count`.
        if counting == Counting::FromStart {
            for anchor in &mut anchors {
                anchor.later_count = None;
            }
        }
        Candidate { anchors, ..self }
    }

    /// Returns whether any of its anchors counts from the end of its request.
    pub(super) fn is_counted_from_end(&self) -> bool {
        self.anchors.iter().any(|anchor| anchor.later_count.is_some())
    }

    /// Returns a hash that identifies the candidate within one search.
    /// Without anchors, that is the key of its scenario.
    pub(super) fn to_key(&self) -> u64 {
        let key = key_of(&self.scenario);
        if self.anchors.is_empty() {
            return key;
        }
        let later_counts: Vec<_> = self.anchors.iter().map(|anchor| anchor.later_count).collect();
        stable_hash(&(key, &self.anchors, later_counts))
    }
}

/// Adapts an anchor of `smallest` to a candidate, which may have fewer requests before the anchor's request.
///
/// An anchor in the fifth write becomes one in the second write if three earlier writes were removed. Returns
/// `None` if the candidate lacks the anchor's fault or request.
fn renumber(
    anchor: &AnchoredFault,
    candidate: &Scenario,
    smallest: &Scenario,
    clues: &Clues,
) -> Option<AnchoredFault> {
    if !candidate.faults.iter().any(|fault| fault.at == anchor.fault) {
        return None;
    }

    // The candidate has the request at its planned time, or at the time when it was sent.
    let index = anchor.request?;
    let old = smallest.operations.as_ref()?.get(index)?;
    let sent = clues.record.fate_of(index)?.sent;
    let operations = candidate.operations.as_deref()?;
    let new = operations.iter().find(|new| {
        (new.at == old.at || new.at == sent) && new.client == old.client && new.request == old.request
    })?;

    let earlier = operations.iter().filter(|other| other.at < new.at);
    let earlier_count = earlier.filter(|other| read_type_of_json(&other.request.0) == anchor.task).count();
    Some(AnchoredFault { repetition: 1 + earlier_count as u32, ..anchor.clone() })
}

/// Runs a candidate of the shrinker, whose faults wait for the steps of these anchors.
///
/// If an anchor counts from the end of its request, a probe run without the anchored faults first shows which
/// step that is. The probe itself is returned if it was interrupted, or if it finds the same steps as
/// counting from the start, because an earlier candidate has tried those.
pub(super) fn run_candidate(
    protocol: &dyn Protocol,
    candidate: &Scenario,
    anchors: &[AnchoredFault],
    observer: &mut dyn Observer,
) -> AnchoredRun {
    let mut aims: Vec<_> = anchors.iter().map(|saved| (saved, saved.to_anchor())).collect();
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

/// Returns a candidate with the faults that its run really had, which differ if they waited for steps.
pub(super) fn as_played(candidate: &Scenario, clues: &Clues) -> Scenario {
    let mut plain = candidate.clone();
    if let Some(faults) = &clues.played_faults {
        plain.faults.clone_from(faults);
    }
    plain
}
