//! Replaces a [rate](super::rates) of loss or duplication by deviations for the few messages that matter.
//!
//! Each message has its own random draws, so a run usually stays the same if deviations hit what the rate
//! has hit. Bisection then finds the needed ones, the last first. The scenarios on the way are longer than
//! the one with the rate, so only the result is accepted. This module proposes scenarios, and runs none.
//!
//! A rate stays if the failure needs more than six lost or duplicated messages, or if they are not found in
//! time. It also stays for servers, and for nodes that are not deterministic.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::FaultKind;

use super::rates::Effect;
use super::times::{round_up, set_storm_end, storm_end};

/// Maximum number of deviations in a result. A rate is easier to read than more of them, and a retest moves
/// only so many to the messages of a changed node.
const MAX_DEVIATIONS: usize = 6;

/// Number of seeds with which the copies of nodes in Rust are tried. A random copy may arrive before its
/// original, which no deviation can repeat.
const SEEDS_FOR_COPIES: u64 = 8;

/// One try to replace the rates of an effect.
#[derive(Clone, Copy)]
pub(super) struct Attempt {
    pub(super) effect: Effect,
    pub(super) seed: u64,
}

/// Returns the attempts for a scenario. Copies come first, because a named loss ties the run to its seed.
pub(super) fn list_attempts(scenario: &Scenario) -> Vec<Attempt> {
    let seed_count = if scenario.traits.is_costly() { 1 } else { SEEDS_FOR_COPIES };
    let mut attempts = Vec::new();
    for step in 0..seed_count {
        attempts.push(Attempt { effect: Effect::Duplication, seed: scenario.seed.wrapping_add(step) });
    }
    attempts.push(Attempt { effect: Effect::Loss, seed: scenario.seed });
    attempts
}

/// How far the naming has come. Together with the scenario, it determines the next proposal.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct NamingPosition {
    /// The index of the attempt.
    pub(super) attempt: usize,
    /// Number of its proposals that have been answered.
    pub(super) answer_count: u32,
    /// One bit for each answer, the lowest first. It is set if the proposal has failed.
    pub(super) answers: u64,
}

/// The next step of an attempt.
pub(super) enum Proposal {
    /// The caller is to answer whether this scenario fails.
    Probe(Scenario),
    /// This scenario has failed, and has few deviations.
    Result(Scenario),
    /// The rate stays.
    GiveUp,
}

impl NamingPosition {
    pub(super) fn add_answer(&mut self, has_failed: bool) {
        self.answers |= u64::from(has_failed) << self.answer_count;
        self.answer_count += 1;
    }

    pub(super) fn to_next_attempt(self) -> NamingPosition {
        NamingPosition { attempt: self.attempt + 1, ..NamingPosition::default() }
    }

    /// Replays the answers so far, and returns the step after them.
    /// `base` is the scenario without the rates, and `hits` has a deviation for each message that they hit.
    pub(super) fn propose(self, base: &Scenario, hits: &[Deviation]) -> Proposal {
        if self.answer_count >= u64::BITS {
            return Proposal::GiveUp;
        }

        let mut answers = (0..self.answer_count).map(|index| (self.answers >> index) & 1 == 1);
        match answers.next() {
            Some(true) => {}
            Some(false) => return Proposal::GiveUp,
            None => return Proposal::Probe(with_deviations(base, hits, &[])),
        }

        // The scenario fails with the needed deviations and this many of the first hits.
        let mut enough = hits.len();
        let mut needed = Vec::new();
        while enough > 0 {
            // It passes with one hit less than this. Most failures need few, so the first probe has none.
            let mut fewest = 0;
            while fewest < enough {
                let count = if fewest == 0 { 0 } else { usize::midpoint(fewest, enough) };
                match answers.next() {
                    Some(true) => enough = count,
                    Some(false) => fewest = count + 1,
                    None => return Proposal::Probe(with_deviations(base, &hits[..count], &needed)),
                }
            }

            if enough > 0 {
                enough -= 1;
                needed.insert(0, hits[enough]);
                if base.deviations.len() + needed.len() > MAX_DEVIATIONS {
                    return Proposal::GiveUp;
                }
            }
        }
        Proposal::Result(with_deviations(base, &[], &needed))
    }
}

fn with_deviations(base: &Scenario, first: &[Deviation], later: &[Deviation]) -> Scenario {
    let mut deviations = [&base.deviations[..], first, later].concat();
    deviations.sort_by_key(|deviation| deviation.injection_point().at);
    let mut scenario = Scenario { deviations, ..base.clone() };
    cover_deviations(&mut scenario);
    scenario
}

/// Extends the storm beyond the last deviation, as a valid scenario must. The rates of a network also hit
/// messages while the cluster settles. All faults end when they did.
fn cover_deviations(scenario: &mut Scenario) {
    let Some(last) = scenario.deviations.last().map(|deviation| deviation.injection_point().at) else {
        return;
    };
    let Some(end) = storm_end(scenario).filter(|end| *end <= last) else { return };

    set_storm_end(scenario, end);
    for fault in &mut scenario.faults {
        if fault.lasts.is_none() && !matches!(fault.fault, FaultKind::Join(_)) {
            fault.lasts = Some(end.since(fault.at));
        }
    }
    set_storm_end(scenario, round_up(last, 1));
}
