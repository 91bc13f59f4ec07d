//! What a search may add to a run besides its scenario: a limit on restarts, and scripts.
//!
//! The faults that result are plain ones. A scenario that lists them has the same run without any steering.

use crate::sim::fault::FaultKind;
use crate::sim::script::driver::SharedDriver;

/// The additions to one run.
#[derive(Clone, Debug, Default)]
pub struct Steering {
    /// The number of restarts after which the nemesis "reactive" goes on with its other faults only.
    pub max_restarts: Option<u32>,
    /// What plays the scripts of the run, and finds its steps.
    pub driver: Option<SharedDriver>,
}

/// Returns the number of nodes or child processes that start again after a fault.
pub fn count_restarts(fault: &FaultKind) -> u32 {
    let nodes = match fault {
        FaultKind::Crash(nodes) | FaultKind::Kill(nodes) | FaultKind::Wipe(nodes) => nodes,
        FaultKind::Aimed(aimed) => &aimed.nodes,
        FaultKind::Stop(stop) => &stop.nodes,
        FaultKind::NewAddress(change) => &change.nodes,
        FaultKind::KillChild(_) => return 1,
        _ => return 0,
    };
    nodes.iter().count() as u32
}
