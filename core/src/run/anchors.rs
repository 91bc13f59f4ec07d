//! Runs a scenario whose faults wait for their steps instead of their times.
//!
//! After a change of the program or of the scenario, something else happens at those times.
//! The run shows the new ones, so its result is again a plain scenario.

use super::shrink::times::storm_end;
use super::{Protocol, Summary};
use crate::base::time::Time;
use crate::scenario::Scenario;
use crate::scenario::system::to_driver;
use crate::sim::Observer;
use crate::sim::reactive::steering::Steering;
use crate::sim::script::driver::{SharedDriver, lock_driver};
use crate::sim::script::{Anchor, AnchoredFault};
use crate::sim::step::Clients;

/// A run in which faults have waited for their steps.
#[derive(Debug)]
pub struct AnchoredRun {
    /// The scenario that has the same run without anchors. It lacks the faults whose steps have not come.
    pub scenario: Scenario,
    /// The summary of that run.
    pub summary: Summary,
    /// For each of the given anchors, the position of its step among all of its task, if that step has come.
    pub positions: Vec<Option<u32>>,
    /// The driver of the run, which has kept its steps.
    pub(super) driver: SharedDriver,
}

/// Runs the explicit scenario of a system. Each fault that one of `aims` names waits for the step next to it.
pub fn run_anchored(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    aims: &[(&AnchoredFault, Anchor)],
    observer: &mut dyn Observer,
) -> AnchoredRun {
    let mut plain = scenario.clone();
    if let Some(system) = &mut plain.system {
        system.anchors = None;
    }
    let end = storm_end(scenario).unwrap_or(Time::MAX);
    let mut scripts = Vec::new();
    for (label, (saved, anchor)) in aims.iter().enumerate() {
        if let Some(index) = plain.faults.iter().position(|fault| fault.at == saved.fault) {
            let mut script = saved.to_script(&plain.faults.remove(index), anchor.clone(), end);
            script.rounds[0].lines[0].label = Some(label);
            scripts.push(script);
        }
    }

    let driver = to_driver(&plain, scripts, Clients::Programs, None).with_log().into_shared();
    let steering = Steering { driver: Some(driver.clone()), ..Steering::default() };
    let summary = protocol.run_steered(&plain, &steering, observer);

    let mut positions = vec![None; aims.len()];
    for fired in lock_driver(&driver).fired() {
        plain.faults.push(fired.fault.clone());
        positions[fired.label.expect("each line has a label")] = fired.step.map(|step| step.position);
    }
    AnchoredRun { scenario: plain, summary, positions, driver }
}
