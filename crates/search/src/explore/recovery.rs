//! Finds out whether an exploration can crash a node that recovers from an earlier crash.
//!
//! It cannot if outages last until the faults end, or if a program starts only with its next request and none
//! comes.

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::deviations::Deviation;

use super::{Bounds, Explorer, Kind};
use crate::protocol::Protocol;

/// Returns whether any crash within the bounds can be followed by another one of the same node.
/// It makes up to one run for each crash.
pub fn can_crash_in_recovery(protocol: &dyn Protocol, scenario: &Scenario, bounds: &Bounds) -> bool {
    let explorer = Explorer::new(protocol, scenario, Bounds { kinds: vec![Kind::Crash], ..bounds.clone() });
    let mut reruns = protocol.trials(scenario);
    for root in &explorer.roots {
        let Deviation::Crash(first) = root.deviation else { continue };
        let restart = first.at + first.lasts;
        if restart >= explorer.window.end {
            continue;
        }

        for next in explorer.candidates(&mut *reruns, &[root.deviation]) {
            if let Deviation::Crash(second) = next.deviation
                && second.node == first.node
                && second.at >= restart
            {
                return true;
            }
        }
    }
    false
}
