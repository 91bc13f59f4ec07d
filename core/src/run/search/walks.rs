//! Walks: many short runs with few requests, whose dense faults begin and end at the steps of nodes.
//!
//! Bugs that need three faults show far sooner in such runs than in long ones. A walk is only screened. One
//! that looks wrong is repeated as an ordinary scenario, with its whole settling and recovery, and only that
//! run can fail. A batch of walks depends on nothing but its scenario and the seed in it.

use std::ops::Range;

use super::explicit::explicit_without_run;
use super::protocol::Protocol;
use super::shrink::times::storm_end;
use crate::base::id::NodeId;
use crate::base::rng::Key;
use crate::base::time::{Span, Time};
use crate::scenario::{ExplicitOperation, Scenario};
use crate::sim::fault::{Fault, NemesisKind};
use crate::sim::script::scale;
use crate::workload::Verdict;

pub(crate) mod cluster;
mod moves;
mod rarity;
mod shortening;
mod style;
#[cfg(test)]
mod tests;
mod walker;

use moves::Move;
use rarity::Rarity;
pub use shortening::FailingWalk;
use walker::Guide;
pub(crate) use walker::Walker;

/// The events of a batch. They cost a few times as much as the whole run that follows it.
const BATCH_EVENTS: u64 = 30_000;

/// The events that cost as much as the preparation of a run. So a batch of idle nodes ends, too.
const START_EVENTS: u64 = 50;

/// The share of the load in which faults may happen. Delayed messages arrive in the rest.
const FAULT_SHARE: f64 = 0.75;

/// The longest unit of time, as a share of the load.
const MAX_UNIT_SHARE: f64 = 0.2;

/// What the walks of a scenario may do.
#[derive(Clone, Debug)]
pub struct Walks {
    /// The scenario without its nemesis. Its length and its requests are the upper limits of a walk.
    scenario: Scenario,
    kinds: Vec<NemesisKind>,
    moves: Vec<Move>,
    nodes: Vec<NodeId>,
    /// A time that outlasts a failover.
    unit: Span,
    /// The time in which faults begin and end.
    period: Range<Time>,
    max_latency: Span,
}

/// The faults and requests of a walk.
#[derive(Clone, Debug, Default)]
pub(crate) struct Walk {
    faults: Vec<Fault>,
    /// The time of each request, and its index among those that the scenario draws.
    requests: Vec<(Time, usize)>,
    /// The reads of its screening so far.
    early_reads: Vec<ExplicitOperation>,
}

/// What a short settling has shown about a walk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Screening {
    verdict: Verdict,
    event_count: u64,
}

/// The walk that stands for a batch: the first that fails, or else the last with a verdict.
#[derive(Debug)]
pub struct ChosenWalk {
    /// An ordinary scenario that lists its faults and requests.
    pub scenario: Scenario,
    /// The number of walks that the batch has made.
    pub walk_count: u64,
    /// `None` if it passes.
    pub failing: Option<FailingWalk>,
}

impl Walks {
    /// Prepares walks that replace the nemesis of a scenario, with its kinds of faults and its initial delay.
    ///
    /// Returns `None` if the scenario has no nemesis, if walks can use none of its kinds, or if the load
    /// leaves no time for faults.
    pub fn new(scenario: &Scenario) -> Option<Walks> {
        let nemesis = scenario.nemesis.as_ref()?;
        let nodes: Vec<_> = scenario.members().iter().collect();
        let kinds = nemesis.kinds_to_mix();
        let moves = Move::list_allowed(&kinds, nodes.len());

        let load_start = Time::ZERO + scenario.warmup;
        let length = storm_end(scenario)?.since(load_start);
        let period = load_start + nemesis.delay..load_start + scale(length, FAULT_SHARE);
        let unit = nemesis.interval.min(scale(length, MAX_UNIT_SHARE));
        if moves.is_empty() || period.is_empty() || unit.is_zero() {
            return None;
        }

        Some(Walks {
            scenario: Scenario { nemesis: None, ..scenario.clone() },
            kinds,
            moves,
            nodes,
            unit,
            period,
            max_latency: scale(length, 1.0 - FAULT_SHARE),
        })
    }

    /// Runs one batch of walks, drawn from the scenario's seed, until one fails or its events are used up.
    ///
    /// Returns the failing walk, or else the last passing walk that has faults. Returns `None` if there is
    /// neither, or if the protocol does not support walks.
    pub fn search(&self, protocol: &dyn Protocol) -> Option<ChosenWalk> {
        let mut runs = protocol.trials(&self.scenario);
        let mut rarity = Rarity::default();
        let mut passing = None;
        let mut event_count = 0;
        let mut walk_count = 0;
        while event_count < BATCH_EVENTS {
            let key = Key::new(self.scenario.seed, "walk").with(walk_count);
            let mut walker =
                Walker::new(self, key, Guide::Rarity { rarity: &mut rarity, max_turns: usize::MAX });
            let screening = runs.screen_walk(&mut walker)?;
            walk_count += 1;
            event_count += START_EVENTS + screening.event_count;

            let (walk, turns) = walker.finish();
            match screening.verdict {
                Verdict::Pass if !walk.faults.is_empty() => passing = Some(walk),
                Verdict::Pass | Verdict::Unknown => {}
                // The screening settles only briefly, so a whole run must confirm the failure.
                Verdict::Fail => {
                    let scenario = walk.to_scenario(protocol, &self.scenario);
                    let summary = protocol.run_for(&scenario, &[]);
                    event_count += summary.counters.events;
                    if summary.verdict == Verdict::Fail {
                        let failing = FailingWalk::new(self, key, turns, &scenario, &summary);
                        return Some(ChosenWalk { scenario, walk_count, failing });
                    }
                }
            }
        }

        let scenario = passing?.to_scenario(protocol, &self.scenario);
        Some(ChosenWalk { scenario, walk_count, failing: None })
    }
}

impl Walk {
    /// Returns the scenario that has the same events as this walk of `base`, and then goes on without faults.
    pub(crate) fn to_scenario(&self, protocol: &dyn Protocol, base: &Scenario) -> Scenario {
        let mut scenario = explicit_without_run(protocol, base);
        scenario.faults.extend_from_slice(&self.faults);
        // Listed requests stay as they are. Of drawn ones, the walk has sent only some, at its own times.
        if base.operations.is_none() {
            let drawn = scenario.operations.take().unwrap_or_default();
            let to_operation =
                |&(at, index): &(Time, usize)| ExplicitOperation { at, ..drawn[index].clone() };
            scenario.operations = Some(self.requests.iter().map(to_operation).collect());
        }
        scenario
    }

    /// Returns the scenario of a walk that has stopped in a handler that does not return.
    /// It includes the reads that the screening has sent during the storm, as one may be the cause.
    pub(crate) fn to_unfinished_scenario(&self, protocol: &dyn Protocol, base: &Scenario) -> Scenario {
        let mut scenario = self.to_scenario(protocol, base);
        let end = storm_end(base).unwrap_or(Time::ZERO);
        let operations = scenario.operations.get_or_insert_default();
        operations.extend(self.early_reads.iter().filter(|read| read.at < end).cloned());
        operations.sort_by_key(|operation| operation.at);
        scenario
    }
}
