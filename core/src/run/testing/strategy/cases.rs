//! Turns the seed of a property test into a scenario, with the strategies of a hunt.
//!
//! A case depends only on its seed, so that a saved seed repeats it. It therefore draws what a hunt would
//! measure or deal out in turn.

use super::verdicts::KnownOutcome;
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::run::search::lasting_outage::{LastingOutage, OutageChoice};
use crate::run::search::protocol::Protocol;
use crate::run::search::shrink::times::{set_storm_end, storm_end};
use crate::run::search::walks::size::set_rate;
use crate::run::search::walks::{ChosenWalk, FailingWalk, OpenSettings, SMALL_BATCH_COUNT, Walks};
use crate::scenario::Scenario;
use crate::scenario::document::Document;
use crate::scenario::system::to_driver;
use crate::sim::MultiObserver;
use crate::sim::reactive::steering::Steering;
use crate::sim::script::chains::Chains;
use crate::sim::script::effect::Absence;
use crate::sim::script::failovers::Failovers;
use crate::sim::script::scale;
use crate::sim::step::Clients;
use crate::workload::Verdict;

/// With the key `tolerates`, one in this many storms has nodes that are gone forever.
const OUTAGE_SHARE: u64 = 5;

/// Without walks, one in this many storms of a nemesis that reacts has chains of faults at steps.
const CHAINED_SHARE: u64 = 3;

/// The share of the load in which the faults of scripts may happen.
const SCRIPT_PERIOD_SHARE: f64 = 0.75;

/// A case is one of so many first batches of a hunt. It draws which, so that a saved seed repeats it.
const BATCH_COUNT: u64 = 59;

/// The intervals that cases draw if the scenario has none. A hunt measures it, and mostly gets 1 s.
const INTERVAL_MILLIS: [u64; 4] = [500, 1_000, 1_000, 4_000];

/// The length of the load if the scenario has none, in intervals.
const LOAD_INTERVALS: f64 = 10.0;

/// The requests in an interval that cases draw if the scenario has no rate.
const REQUESTS_PER_INTERVAL: [f64; 3] = [5.0, 10.0, 30.0];

/// The scenario of a seed, and what drawing it has shown.
pub(super) struct Case {
    pub(super) scenario: Scenario,
    pub(super) outcome: Option<KnownOutcome>,
    pub(super) failing_walk: Option<FailingWalk>,
}

/// The faults that replace a nemesis.
#[derive(Clone, Copy)]
enum ScriptKind {
    /// They begin at steps, in tests without walks.
    Chains,
    Failovers,
}

impl From<Scenario> for Case {
    fn from(scenario: Scenario) -> Case {
        Case { scenario, outcome: None, failing_walk: None }
    }
}

/// Returns the settings that the text of a checked scenario does not write.
pub(super) fn find_open_settings(text: &str, scenario: &Scenario) -> OpenSettings {
    let document = Document::parse("the scenario", text).expect("the scenario was checked");
    let root = document.root();
    let workload = &scenario.workload.name;
    let has_listed_events =
        scenario.operations.is_some() || !scenario.faults.is_empty() || !scenario.deviations.is_empty();
    OpenSettings {
        rate: root.find(&format!("workload.{workload}.rate")).is_none(),
        time_limit: root.find(&format!("workload.{workload}.time_limit")).is_none() && !has_listed_events,
        interval: root.find("nemesis.interval").is_none(),
    }
}

/// Runs the small batches with which a hunt begins, and returns the first walk that fails.
///
/// A test does this before its first case, because one usual case of slow nodes can take minutes. The seeds
/// are the same in each test, so a failure returns whichever saved seed comes first.
pub(super) fn find_small_failure(
    protocol: &dyn Protocol,
    template: &Scenario,
    open: OpenSettings,
) -> Option<Case> {
    for batch_number in 0..SMALL_BATCH_COUNT {
        let mut scenario = Scenario { seed: template.seed.wrapping_add(batch_number), ..template.clone() };
        let stream = &mut Key::new(scenario.seed, "walked").stream();
        fill_open_settings(&mut scenario, open, stream);

        if let Some(chosen) = search_batch(protocol, &scenario, open, batch_number)
            && chosen.failing.is_some()
        {
            return Some(Case { scenario: chosen.scenario, outcome: None, failing_walk: chosen.failing });
        }
    }
    None
}

/// Returns a lasting outage, a walk, failovers, or the scenario with its own nemesis.
pub(super) fn draw_like_hunt(protocol: &dyn Protocol, mut scenario: Scenario, open: OpenSettings) -> Case {
    let stream = &mut Key::new(scenario.seed, "walked").stream();
    fill_open_settings(&mut scenario, open, stream);
    if let Some(outage) = draw_lasting_outage(protocol, &scenario) {
        return outage.scenario.into();
    }

    let case = match stream.below(14) {
        0 => None,
        1 | 2 => play_scripts(protocol, &scenario, ScriptKind::Failovers),
        _ => choose_walk(protocol, &scenario, open, stream.below(BATCH_COUNT)),
    };
    case.unwrap_or_else(|| scenario.into())
}

/// Returns a lasting outage, faults at steps, or the scenario as it is.
pub(super) fn draw_without_walks(protocol: &dyn Protocol, scenario: Scenario) -> Case {
    if let Some(outage) = draw_lasting_outage(protocol, &scenario) {
        return outage.scenario.into();
    }

    let reacts = scenario.nemesis.as_ref().is_some_and(|nemesis| nemesis.is_reactive());
    let is_chained = reacts && Key::new(scenario.seed, "chained").stream().below(CHAINED_SHARE) == 0;
    let case = if is_chained { play_scripts(protocol, &scenario, ScriptKind::Chains) } else { None };
    case.unwrap_or_else(|| scenario.into())
}

/// Draws the interval, the time limit and the rate of a scenario with a nemesis, as far as they are open.
fn fill_open_settings(scenario: &mut Scenario, open: OpenSettings, stream: &mut Stream) {
    let Some(nemesis) = &mut scenario.nemesis else { return };
    if open.interval {
        nemesis.interval = Span::from_millis(stream.pick_one(&INTERVAL_MILLIS));
    }

    // With a short interval, the nodes still get the time to start and to serve.
    let unit = nemesis.interval.max(Span::from_secs(1));
    let length = nemesis.delay + nemesis.delay + scale(unit, LOAD_INTERVALS);
    if open.time_limit && storm_end(scenario).is_some() {
        set_storm_end(scenario, Time::ZERO + scenario.warmup + length);
    }
    if open.rate {
        set_rate(scenario, (stream.pick_one(&REQUESTS_PER_INTERVAL) / unit.as_secs_f64()).ceil());
    }
}

/// Takes nodes away forever for one in `OUTAGE_SHARE` seeds, if the scenario says how many it tolerates.
fn draw_lasting_outage(protocol: &dyn Protocol, scenario: &Scenario) -> Option<LastingOutage> {
    if scenario.tolerates().is_none() || Key::new(scenario.seed, "minority").stream().below(OUTAGE_SHARE) > 0
    {
        return None;
    }
    LastingOutage::draw(protocol, scenario, OutageChoice::Drawn)
}

/// Runs a batch of walks, and returns the failing or else the last one.
/// Returns `None` without a nemesis, with one that limits its faults, and if no walk has a verdict.
fn search_batch(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    open: OpenSettings,
    batch_number: u64,
) -> Option<ChosenWalk> {
    if scenario.nemesis.as_ref()?.max_faults.is_some() {
        return None;
    }
    Walks::new(scenario, open, batch_number)?.search(protocol)
}

/// Returns the walk that stands for a batch, if its whole run has a verdict.
fn choose_walk(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    open: OpenSettings,
    batch_number: u64,
) -> Option<Case> {
    let ChosenWalk { scenario, failing, .. } = search_batch(protocol, scenario, open, batch_number)?;
    let outcome = match protocol.run_for(&scenario, &[]).verdict {
        Verdict::Pass => Some(KnownOutcome::Passes),
        Verdict::Fail => None,
        // Few requests of a walk succeed, so that is no sign of a node that never serves.
        Verdict::Unknown => return None,
    };
    Some(Case { scenario, outcome, failing_walk: failing })
}

/// Returns the scenario with its nemesis replaced by the faults of scripts.
/// Returns `None` without a nemesis, with one that limits its faults, and if none of its kinds fits.
fn play_scripts(protocol: &dyn Protocol, scenario: &Scenario, kind: ScriptKind) -> Option<Case> {
    let nemesis = scenario.nemesis.as_ref().filter(|nemesis| nemesis.max_faults.is_none())?;
    let absences: Vec<_> = nemesis.kinds_to_mix().into_iter().flat_map(Absence::list_of).copied().collect();
    if absences.is_empty() {
        return None;
    }

    let load_start = Time::ZERO + scenario.warmup;
    let length = storm_end(scenario)?.since(load_start);
    let end = load_start + scale(length, SCRIPT_PERIOD_SHARE);
    let period = (load_start + nemesis.delay).min(end)..end;
    let replicas: Vec<_> = scenario.members().iter().collect();
    let unit = nemesis.interval;
    let scripts = match kind {
        ScriptKind::Chains => Chains { absences, unit, period, replicas }.draw(scenario.seed),
        ScriptKind::Failovers => {
            vec![Failovers::new(&absences, replicas.len(), unit)?.draw(
                scenario.seed,
                length,
                period,
                replicas,
            )]
        }
    };

    // Only a run shows when the steps happen. Its faults are then written into the scenario.
    let calm = Scenario { nemesis: None, ..scenario.clone() };
    let driver = to_driver(&calm, scripts, Clients::Simulated, None).into_shared();
    let steering = Steering { driver: Some(driver), ..Steering::default() };
    let summary = protocol.run_steered_for_verdict(&calm, &steering, &mut MultiObserver(Vec::new()));
    Some(Scenario { faults: summary.faults, ..calm }.into())
}
