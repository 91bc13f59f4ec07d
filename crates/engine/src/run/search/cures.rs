//! The settings with which a failing run passes, because its nodes need more time or better clocks than the
//! search has given them. A correct system may need one, so a report names each that it has seen work.
//!
//! Tests and hunts share this module. It changes only the scenario, and knows no step.

use rumormill_harness::panics::QuietThread;

use super::protocol::Protocol;
use crate::base::ratio::Rate;
use crate::base::time::Span;
use crate::run::judging::Summary;
use crate::run::judging::summary::count_forgiven;
use crate::scenario::Scenario;
use crate::sim::fault::FaultKind;
use crate::workload::Verdict;
use crate::workload::forgiven::Forgivable;

/// The further time to settle with which a run is tried.
const TRIED_SETTLE: Span = Span::from_secs(20 * 60);

/// The events that this may cost in addition to twice those of the run.
const SPARE_EVENTS: u64 = 200_000;

/// A change of a test or a scenario.
#[derive(Clone, Copy)]
enum Cure {
    /// Clocks run at the right speed.
    SteadyClocks,
    RightClocks,
    LongerSettling,
}

/// Returns a sentence for each cure of a run that has failed.
pub fn list_cures(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> Vec<String> {
    // Each run of a program takes real time.
    if summary.verdict != Verdict::Fail || scenario.program.is_some() {
        return Vec::new();
    }

    let _quiet = QuietThread::begin();
    let works = |cure: &Cure| {
        cure.apply(scenario, summary).is_some_and(|cured| is_clean(&protocol.run_for(&cured, &[])))
    };
    let of_clocks = [Cure::SteadyClocks, Cure::RightClocks].into_iter().find(works);
    let of_time = Some(Cure::LongerSettling).filter(works);
    of_clocks.into_iter().chain(of_time).map(|cure| cure.describe(scenario)).collect()
}

/// Returns whether a run has reached its end without a problem or a warning. A shrunk run often has no
/// request that succeeds before that end, and so no verdict.
pub fn is_clean(summary: &Summary) -> bool {
    let has_doubts = count_forgiven(summary).count(Forgivable::ClockError) > 0;
    summary.verdict != Verdict::Fail && summary.problems.is_empty() && !has_doubts
}

impl Cure {
    /// Returns the scenario with this cure, or `None` if that has nothing to do with its failure.
    fn apply(self, scenario: &Scenario, summary: &Summary) -> Option<Scenario> {
        let mut cured = scenario.clone();
        match self {
            Cure::SteadyClocks => cured = with_steady_clocks(scenario),
            Cure::RightClocks => cured.faults.retain(|fault| !matches!(fault.fault, FaultKind::Skew(_))),
            Cure::LongerSettling if summary.find_unsafe_problem().is_none() => {
                cured.settle = scenario.settle + TRIED_SETTLE;
                cured.max_events = scenario.max_events.min(2 * summary.counters.events + SPARE_EVENTS);
                return Some(cured);
            }
            Cure::LongerSettling => {}
        }
        (cured.faults != scenario.faults).then_some(cured)
    }

    fn describe(self, scenario: &Scenario) -> String {
        let cause = match self {
            Cure::SteadyClocks => {
                "the run passes if clocks run at the right speed. If the code may assume that, as a lease does"
            }
            Cure::RightClocks => "the run passes with right clocks. If the code may assume those",
            Cure::LongerSettling => "the run passes with 20 more minutes. If a repair may take that long",
        };
        let change = match (self, scenario.is_of_test()) {
            (Cure::SteadyClocks, true) => "add `.max_clock_drift(fraction)`",
            (Cure::RightClocks, true) => "add `.without_faults([Fault::ClockSkew])`",
            (Cure::SteadyClocks | Cure::RightClocks, false) => r#"list `nemesis.kinds` without "skew""#,
            (Cure::LongerSettling, true) => "add `.recovers_within(time)`",
            (Cure::LongerSettling, false) => r#"write "settle": "20m" in the scenario"#,
        };
        format!("{cause}, {change}")
    }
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
