//! What a search may add to a run of programs besides its scenario: a limit on restarts, and a driver of faults and requests.
//!
//! The faults that result are plain ones. A scenario that lists them, and the times of the requests, has the same run without any steering.

use std::sync::{Arc, Mutex};

use crate::base::time::Time;
use crate::sim::TraceEvent;
use crate::sim::fault::{Fault, FaultKind};

/// Chooses the faults of a run, and the times of its requests, from its events.
pub trait FaultDriver: Send {
    /// Called for each event, in order.
    fn see(&mut self, now: Time, event: &TraceEvent<'_>);

    /// Returns when [`act`](FaultDriver::act) is due, or [`Time::MAX`]. That must be later than the last event.
    fn due(&self) -> Time;

    /// Does what is due, and returns the fault that begins now, if any.
    fn act(&mut self, now: Time) -> Option<Fault>;

    /// Returns the time before which client programs get no request. If it moves back, it must stay later than the last event.
    fn requests_wait_until(&self) -> Time;
}

/// A driver whose owner reads its results after the run.
pub type SharedDriver = Arc<Mutex<dyn FaultDriver>>;

/// The additions to one run.
#[derive(Clone, Default)]
#[expect(missing_debug_implementations, reason = "a driver need not implement Debug")]
pub struct Steering {
    /// The number of restarts after which the nemesis "reactive" goes on with its other faults only.
    pub max_restarts: Option<u32>,
    /// It takes the place of the nemesis "reactive".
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
