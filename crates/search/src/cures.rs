//! The settings with which a run passes, because its nodes need more time or milder faults than the search
//! has given them. A correct system may need one, so a report names each that it has seen work.
//!
//! Tests and hunts share this module. It changes only the scenario, and knows no step.

use rumormill_engine::base::ratio::Rate;
use rumormill_engine::base::time::Span;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::traits::Wording;
use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::order::Action;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::forgiven::Forgivable;
use rumormill_harness::panics::QuietThread;
use rumormill_node::node::adapters::DAMAGE_PATHS;

use crate::judging::Summary;
use crate::judging::claims::Attempts;
use crate::judging::patience::find_chosen_settle;
use crate::judging::rare_paths::rare_path_uses;
use crate::judging::summary::count_forgiven;
use crate::protocol::Protocol;
use crate::shrink::without_faults;

/// The further time to settle, to start and to answer with which a run is tried.
const TRIED_SETTLE: Span = Span::from_secs(20 * 60);
const TRIED_WARMUP: Span = Span::from_secs(120);
const TRIED_TIMEOUT: Span = Span::from_secs(60);

/// The events that a trial may cost in addition to twice those of the run.
const SPARE_EVENTS: u64 = 1_000_000;

/// A change of a test or a scenario.
#[derive(Clone, Copy)]
enum Cure {
    /// Clocks run at the right speed.
    SteadyClocks,
    RightClocks,
    /// Each crash is a kill.
    NoPowerLoss,
    LongerSettling,
    LongerWarmup,
    LongerTimeout,
}

/// Returns a sentence for each cure of a run that has failed.
pub fn list_cures(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> Vec<String> {
    if summary.verdict != Verdict::Fail || scenario.traits.is_costly() {
        return Vec::new();
    }

    let works = |cure: &Cure| cure.try_on(protocol, scenario, summary).is_some_and(|it| is_clean(&it));
    let of_faults = [Cure::SteadyClocks, Cure::RightClocks, Cure::NoPowerLoss].into_iter().find(works);
    let of_time = Some(Cure::LongerSettling).filter(works);
    of_faults.into_iter().chain(of_time).map(|cure| cure.describe(scenario)).collect()
}

/// Returns a sentence with the cure of a run that has served too little, if it also does so without faults.
pub fn find_cure_of_unserved(protocol: &dyn Protocol, scenario: &Scenario) -> Option<String> {
    if scenario.traits.is_costly() || scenario.traits.has_steps {
        return None;
    }

    let _quiet = QuietThread::begin();
    let calm = Scenario { nemesis: None, operations: None, ..without_faults(scenario) };
    let summary = Some(protocol.run_for(&calm, &[])).filter(has_served_little)?;
    let is_cured = |cured: Summary| cured.verdict == Verdict::Pass && !has_served_little(&cured);
    let works = |cure: &Cure| cure.try_on(protocol, &calm, &summary).is_some_and(is_cured);
    [Cure::LongerWarmup, Cure::LongerTimeout].into_iter().find(works).map(|cure| cure.describe(scenario))
}

/// Returns whether a run has no verdict, or has served less than three quarters of its requests.
fn has_served_little(summary: &Summary) -> bool {
    let mut all = Attempts::default();
    for (_, attempts) in summary.stats.list_attempts() {
        all.add(attempts);
    }
    summary.verdict == Verdict::Unknown || 4 * all.success_count < 3 * all.count
}

/// Returns whether a run has reached its end without a problem or a warning. A shrunk run often has no
/// request that succeeds before that end, and so no verdict.
pub fn is_clean(summary: &Summary) -> bool {
    let has_doubts = count_forgiven(summary).count(Forgivable::ClockError) > 0;
    summary.verdict != Verdict::Fail && summary.problems.is_empty() && !has_doubts
}

impl Cure {
    /// Repeats a run with this cure. Returns `None` if that has nothing to do with the run.
    fn try_on(self, protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> Option<Summary> {
        let cured = self.apply(scenario);
        let has_other_faults = cured.faults != scenario.faults || cured.order != scenario.order;
        let is_relevant = match self {
            Cure::SteadyClocks | Cure::RightClocks => has_other_faults,
            Cure::NoPowerLoss => {
                // A kill also spares the run its damage, which no sync would.
                let has_damage = rare_path_uses(summary)
                    .iter()
                    .any(|path| path.taken_count > 0 && DAMAGE_PATHS.contains(&path.name));
                has_other_faults && summary.disk.lossy_crashes > 0 && !has_damage
            }
            Cure::LongerSettling => summary.find_unsafe_problem().is_none(),
            Cure::LongerWarmup | Cure::LongerTimeout => true,
        };
        if !is_relevant {
            return None;
        }

        let _quiet = QuietThread::begin();
        let max_events = scenario.max_events.min(2 * summary.counters.events + SPARE_EVENTS);
        Some(protocol.run_for(&Scenario { max_events, ..cured }, &[]))
    }

    fn apply(self, scenario: &Scenario) -> Scenario {
        let mut cured = scenario.clone();
        match self {
            Cure::SteadyClocks => cured = with_steady_clocks(scenario),
            Cure::RightClocks => {
                cured.faults.retain(|fault| !matches!(fault.fault, FaultKind::Skew(_)));
                cured.order.retain(|step| !matches!(step.action, Action::Skew(_)));
            }
            Cure::NoPowerLoss => {
                for fault in &mut cured.faults {
                    if let FaultKind::Crash(nodes) = &fault.fault {
                        fault.fault = FaultKind::Kill(nodes.clone());
                    }
                }
                for step in &mut cured.order {
                    if let Action::Crash(restart) = step.action {
                        step.action = Action::Kill(restart);
                    }
                }
            }
            Cure::LongerSettling => cured.settle = scenario.settle + TRIED_SETTLE,
            Cure::LongerWarmup => cured = with_longer_warmup(scenario),
            Cure::LongerTimeout => cured.timeout = scenario.timeout + TRIED_TIMEOUT,
        }
        cured
    }

    fn describe(self, scenario: &Scenario) -> String {
        let cause = match self {
            Cure::SteadyClocks => {
                "if clocks run at the right speed. If the code may assume that, as a lease does"
            }
            Cure::RightClocks => "with right clocks. If the code may assume those",
            Cure::NoPowerLoss => {
                "if unsynced writes survive. Look for a missing sync, or for a start that mishandles a torn write. \
                 If a power loss need not be survived"
            }
            Cure::LongerSettling => "with 20 more minutes. If a repair may take that long",
            Cure::LongerWarmup => "if the clients begin later. If the nodes may need that long to start",
            Cure::LongerTimeout => "if the clients wait longer. If an answer may take that long",
        };
        let change = match (self, scenario.traits.wording != Wording::Keys) {
            (Cure::SteadyClocks, true) => "add `.max_clock_drift(fraction)`",
            (Cure::RightClocks, true) => "add `.without_faults([Fault::ClockSkew])`",
            (Cure::SteadyClocks | Cure::RightClocks, false) => {
                "list the kinds of the `nemesis` without `skew`"
            }
            (Cure::NoPowerLoss, true) => "add `.without_faults([Fault::Crash])`",
            (Cure::NoPowerLoss, false) => "list the kinds of the `nemesis` without those of crashes",
            (Cure::LongerSettling, true) if find_chosen_settle(scenario).is_some() => "raise that limit",
            (Cure::LongerSettling, true) => "add `.recovers_within(time)`",
            (Cure::LongerSettling, false) => "raise the scenario's `settle`",
            (Cure::LongerWarmup, true) => "add `sim.warmup(time)`",
            (Cure::LongerWarmup, false) => "raise the scenario's `warmup`",
            (Cure::LongerTimeout, true) => "raise the `timeout` with `sim.scenario`",
            (Cure::LongerTimeout, false) => "raise the scenario's `timeout`",
        };
        format!("the run passes {cause}, {change}")
    }
}

/// Returns a scenario whose clients begin much later.
pub fn with_longer_warmup(scenario: &Scenario) -> Scenario {
    Scenario { warmup: scenario.warmup + TRIED_WARMUP, ..scenario.clone() }
}

/// Returns a scenario whose clocks keep their offsets, but run at the right speed.
pub fn with_steady_clocks(scenario: &Scenario) -> Scenario {
    let mut steady = scenario.clone();
    for fault in &mut steady.faults {
        if let FaultKind::Skew(skew) = &mut fault.fault {
            skew.rate = Rate::ONE;
        }
    }
    steady
}
