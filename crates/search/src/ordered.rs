//! The ordered search: short runs that choose which input comes next, and not when.
//!
//! They run on the lean host, and are only screened. One that looks wrong is repeated by the simulator, as a
//! scenario with an `order`, and only that run can fail. A batch depends on nothing but its seed.
//!
//! `walk` chooses the steps, `screening` makes and judges a run, `host` is all that is compiled for a type of
//! node, and `variations` retests a saved order. Files, streams, services, wipes, rates of clocks and the
//! recovery after faults are left to the timed search.

use std::collections::BTreeMap;

use rumormill_engine::base::rng::Key;
use rumormill_engine::base::time::Span;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::expect::Expect;
use rumormill_engine::scenario::variation::with_random_rare_paths;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::fault::group::FaultGroup;
use rumormill_engine::sim::late_messages::Lateness;
use rumormill_engine::sim::order::Action;
use rumormill_engine::sim::order::player::Record;
use rumormill_engine::workload::Verdict;
use rumormill_harness::abandonment::{check_abandonment, spare_work};

use crate::judging::Summary;
use crate::known_failures::KnownFailure;
use crate::plan::loads::{Load, find_time_limit};
use crate::protocol::Protocol;
use crate::walks::omissions::list_latenesses;
use crate::walks::{BatchCounts, ChosenWalk, OpenSettings};

pub(crate) mod host;
pub(crate) mod screening;
#[cfg(test)]
mod tests;
pub(crate) mod variations;
mod walk;

use screening::{Ending, LeanRuns, Outcome, ScreenedRun, Suspicion};
use walk::{AllowedFaults, Walk};

/// Maximum number of nodes and clients. In a larger cluster, a few hundred steps do not finish one round.
const MAX_NODES: u32 = 16;

/// The inputs of the runs that share a seed, and so their requests, their rare paths and their settings.
const GROUP_INPUTS: u64 = 6_000;

/// The inputs on the lean host that cost as much as one event of the simulator, and as the start of a run.
const INPUTS_PER_EVENT: u64 = 2;
const START_INPUTS: u64 = 20;

/// The load from which runs take their requests, as far as the scenario leaves that open.
const LOAD: Load = Load { time_limit: Span::from_secs(3), rate: 40.0 };

/// The longest time that the steps of a run take, and so by which a message or a timer is late: with the
/// kind "long-outage", and otherwise. The latter is that of the faults that a nemesis draws by default.
const MAX_LONG_LENGTH: Span = Span::from_secs(600);
const MAX_LENGTH: Span = Span::from_secs(20);

/// What the ordered runs of a search may do.
#[derive(Clone, Debug)]
pub struct OrderedSearch {
    /// The scenario without its nemesis.
    scenario: Scenario,
    faults: AllowedFaults,
    /// The time after the warm-up in which no fault may begin, and that which the steps may then take.
    delay: Span,
    max_length: Span,
}

impl OrderedSearch {
    /// Prepares runs that replace the nemesis of a scenario. It makes none.
    ///
    /// Returns `None` unless the nodes follow an order, and the nemesis lets any message be late. Listed
    /// faults and requests have times, which an order cannot keep.
    pub fn new(protocol: &dyn Protocol, given: &Scenario, open: OpenSettings) -> Option<OrderedSearch> {
        let nemesis = given.nemesis.as_ref()?;
        let kinds = nemesis.kinds_to_mix();
        let latenesses = list_latenesses(given, &kinds);
        let has_listed_events =
            given.operations.is_some() || !given.faults.is_empty() || !given.deviations.is_empty();
        let is_limited = nemesis.max_faults.is_some() || given.members().present_count() > MAX_NODES;
        if !protocol.takes_order() || latenesses.is_empty() || has_listed_events || is_limited {
            return None;
        }

        let max_length = if !open.time_limit || !open.interval {
            nemesis.interval.min(find_time_limit(given)?)
        } else if kinds.contains(&NemesisKind::LongOutage) {
            MAX_LONG_LENGTH
        } else {
            MAX_LENGTH
        };

        let mut scenario = Scenario { nemesis: None, expect: Expect::default(), ..given.clone() };
        LOAD.apply(&mut scenario, open);
        Some(OrderedSearch {
            scenario,
            faults: AllowedFaults::of_kinds(&kinds, latenesses.contains(&Lateness::Copy)),
            delay: if open.delay { Span::ZERO } else { nemesis.delay },
            max_length,
        })
    }

    /// Returns the search without the faults that these failures need. They would end most of its runs.
    pub fn avoid(&self, known: &[KnownFailure]) -> OrderedSearch {
        let needs = known.iter().flat_map(|failure| &failure.needs);
        OrderedSearch {
            faults: needs.fold(self.faults, |faults, harm| faults.without(*harm)),
            ..self.clone()
        }
    }

    /// Makes so many groups of runs, or fewer if one fails.
    ///
    /// Returns the run that fails, with its summary, or else the last one that has passed its screening.
    /// Returns `None` if there is neither, as with nodes that ask a service.
    pub fn search(&self, protocol: &dyn Protocol, seed: u64, group_count: u64) -> Option<ChosenWalk> {
        let mut counts = BatchCounts::default();
        let mut passing = None;
        for group in 0..group_count {
            let seed = Key::new(seed, "order").with(group).stream().next_word() >> 32;
            match self.run_group(protocol, seed, &mut counts)? {
                GroupEnd::Failed(scenario, summary) => {
                    spare_work();
                    return Some(ChosenWalk::with_summary(scenario, Some(*summary), counts));
                }
                GroupEnd::Passed(scenario) => passing = Some(scenario),
                GroupEnd::Unknown => {}
            }
        }
        Some(ChosenWalk::with_summary(passing?, None, counts))
    }

    /// Makes and counts the runs of one seed. Returns `None` if the nodes need more than the lean host has.
    fn run_group(&self, protocol: &dyn Protocol, seed: u64, counts: &mut BatchCounts) -> Option<GroupEnd> {
        let scenario = with_random_rare_paths(Scenario { seed, ..self.scenario.clone() });
        let mut runs = LeanRuns::new(protocol, &scenario);
        let last_event = counts.events + GROUP_INPUTS;
        let mut last_pass = None;
        let mut late_suspect = None;

        while counts.events < last_event && !check_abandonment() {
            let key = Key::new(seed, "steps").with(counts.walks);
            let mut walk = Walk::new(self.faults, self.delay, self.max_length, key);
            let run = runs.run(Ending::Drawn(counts.walks), &mut |player| walk.take_steps(player))?;
            count_run(&run, counts);

            match run.outcome {
                Outcome::Pass => last_pass = Some(run.record),
                Outcome::Unknown => {}
                // The last steps of clients race by themselves, and no shrinker can remove them. So a run
                // that goes wrong before its end explains the same bug better.
                Outcome::Suspect(Suspicion::End) if scenario.traits.has_steps => {
                    late_suspect.get_or_insert(run.record);
                }
                Outcome::Suspect(_) => {
                    if let Some(failed) = confirm(protocol, runs.to_scenario(&run.record), counts) {
                        return Some(failed);
                    }
                }
            }
        }

        let failed = late_suspect.and_then(|record| confirm(protocol, runs.to_scenario(&record), counts));
        let passed = || Some(GroupEnd::Passed(runs.to_scenario(&last_pass?)));
        Some(failed.or_else(passed).unwrap_or(GroupEnd::Unknown))
    }
}

/// Lets the simulator repeat a run that looks wrong. If that does not fail, its events are counted.
fn confirm(protocol: &dyn Protocol, suspect: Scenario, counts: &mut BatchCounts) -> Option<GroupEnd> {
    let summary = protocol.run_for(&suspect, &[]);
    if summary.verdict == Verdict::Fail {
        return Some(GroupEnd::Failed(suspect, Box::new(summary)));
    }
    counts.events += INPUTS_PER_EVENT * summary.counters.events;
    None
}

/// The last run of a group that has a verdict.
enum GroupEnd {
    Failed(Scenario, Box<Summary>),
    Passed(Scenario),
    Unknown,
}

fn count_run(run: &ScreenedRun, counts: &mut BatchCounts) {
    let Record { steps, requests } = &run.record.record;
    let mut faults: BTreeMap<Option<FaultGroup>, u64> = BTreeMap::new();
    for step in steps {
        let group = match step.action {
            Action::Lose(_) | Action::Copy(_) => None,
            Action::Pause(_) => Some(FaultGroup::Pause),
            Action::Crash(_) => Some(FaultGroup::Crash),
            Action::Kill(_) => Some(FaultGroup::Kill),
            Action::Skew(_) => Some(FaultGroup::WrongClock),
            Action::Request(_) | Action::Deliver(_) | Action::Timer(_) | Action::Sync(_) | Action::Run(_) => {
                continue;
            }
        };
        *faults.entry(group).or_default() += 1;
    }

    // One timed fault loses many messages, so each kind counts once towards what a pass needs.
    let fault_count = faults.len() as u64;
    counts.add_run(faults.into_iter(), fault_count, requests.len(), &run.reached);
    counts.events += START_INPUTS + run.input_count;
}
