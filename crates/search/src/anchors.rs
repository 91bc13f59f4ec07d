//! Finds the steps after which the faults of a run begin, and runs a scenario whose faults wait for these
//! steps instead of their times.
//!
//! After a change of the program or of the scenario, something else happens at those times.
//! The run shows the new ones, so its result is again a plain scenario.

use rumormill_engine::base::time::Time;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::system::to_driver;
use rumormill_engine::sim::Observer;
use rumormill_engine::sim::reactive::steering::Steering;
use rumormill_engine::sim::script::driver::{SharedDriver, lock_driver};
use rumormill_engine::sim::script::effect::Target;
use rumormill_engine::sim::script::{Anchor, AnchoredFault};
use rumormill_engine::sim::step::log::can_be_anchored;
use rumormill_harness::panics::QuietThread;

use crate::judging::Summary;
use crate::protocol::Protocol;
use crate::protocol::options::RunOptions;
use crate::shrink::times::storm_end;

/// Maximum number of events of the run that only finds anchors. By then the log of steps is usually full.
const MAX_RECORDED_EVENTS: u64 = 2_000_000;

/// A run in which faults have waited for their steps.
#[derive(Debug)]
pub(crate) struct AnchoredRun {
    /// The scenario that has the same run without anchors. It lacks the faults whose steps have not come.
    pub(crate) scenario: Scenario,
    /// The summary of that run.
    pub(crate) summary: Summary,
    /// For each of the given anchors, the position of its step among all of its task, if that step has come.
    pub(crate) positions: Vec<Option<u32>>,
    /// The driver of the run, which has kept its steps.
    pub(crate) driver: SharedDriver,
}

/// Returns the anchors of an explicit scenario's faults: the steps of nodes after which the faults begin.
///
/// A failing run of programs has `recorded` its anchors; without them, the result for programs is empty.
/// Nodes in Rust normally keep no log of their steps, so the scenario is run once more with such a log.
pub fn find_anchors(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    recorded: Option<&[AnchoredFault]>,
) -> Vec<AnchoredFault> {
    if let Some(anchors) = recorded {
        return anchors.to_vec();
    }
    if scenario.traits.is_costly() || !scenario.faults.iter().any(can_be_anchored) {
        return Vec::new();
    }

    let _quiet = QuietThread::begin();
    let limited = Scenario { max_events: scenario.max_events.min(MAX_RECORDED_EVENTS), ..scenario.clone() };
    let driver = to_driver(&limited, Vec::new(), protocol.locate_clients(), None).with_log().into_shared();
    let steering = Steering { driver: Some(driver.clone()), ..Steering::default() };
    let summary = protocol.run_with(
        &limited,
        RunOptions::steered(&steering, &mut None::<&mut dyn Observer>).for_verdict_of(&limited),
    );

    let mut anchors = lock_driver(&driver).to_log().list_anchors(&scenario.faults);
    anchors.retain(|anchor| anchor.fault <= summary.ended);
    anchors
}

/// Runs an explicit scenario in which some faults wait for a step instead of their time.
///
/// Each of `aims` pairs a saved fault with the step to wait for. A fault is identified by its time, and an
/// aim is ignored if the scenario has no fault at that time.
pub(crate) fn run_anchored(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    aims: &[(&AnchoredFault, Anchor)],
    observer: &mut dyn Observer,
) -> AnchoredRun {
    let mut plain = scenario.clone();
    let end = storm_end(scenario).unwrap_or(Time::MAX);
    let mut scripts = Vec::new();
    for (label, (saved, anchor)) in aims.iter().enumerate() {
        let Some(index) = plain.faults.iter().position(|fault| fault.at == saved.fault) else { continue };
        let mut script = saved.to_script(&plain.faults.remove(index), anchor.clone(), end);

        // The script has one line. Its label tells afterwards which aim has fired.
        let line = &mut script.rounds[0].lines[0];
        line.label = Some(label);
        // Only a system file says which nodes can take each other's place.
        if !scenario.traits.knows_spare_nodes {
            line.target = Target::Node(saved.node);
        }
        scripts.push(script);
    }

    let driver = to_driver(&plain, scripts, protocol.locate_clients(), None).with_log().into_shared();
    let steering = Steering { driver: Some(driver.clone()), ..Steering::default() };
    let summary = protocol.run_with(&plain, RunOptions::steered(&steering, observer));

    let mut positions = vec![None; aims.len()];
    for fired in lock_driver(&driver).fired() {
        plain.faults.push(fired.fault.clone());
        positions[fired.label.expect("each line has a label")] = fired.step.map(|step| step.position);
    }

    AnchoredRun { scenario: plain, summary, positions, driver }
}
