//! Gives the nodes of a saved run other ids, so that it can run in a cluster that has grown.

use super::file::ScenarioFile;
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Time;
use crate::sim::deviations::{Deviation, InputSource};
use crate::sim::fault::{Fault, FaultKind};

/// Replaces the ids in all that happens in a run. The keys that describe its cluster stay as they are.
pub fn renumber(file: &mut ScenarioFile, map: &dyn Fn(NodeId) -> NodeId) {
    let scenario = &mut file.scenario;
    scenario.absent = NodeSet::from_nodes(scenario.absent.iter().map(map));
    scenario.faults = scenario.faults.drain(..).map(|fault| fault.map_nodes(map)).collect();

    for link in &mut scenario.network.links {
        let as_fault = Fault { at: Time::ZERO, lasts: None, fault: FaultKind::Link(link.clone()) };
        if let FaultKind::Link(moved) = as_fault.map_nodes(map).fault {
            *link = moved;
        }
    }
    for operation in scenario.operations.iter_mut().flatten() {
        operation.node = map(operation.node);
    }
    for deviation in &mut scenario.deviations {
        renumber_deviation(deviation, map);
    }
    for node in scenario.order.iter_mut().flat_map(|step| step.action.list_nodes_mut()) {
        *node = map(*node);
    }
    for anchor in file.anchors.iter_mut().flatten() {
        anchor.node = map(anchor.node);
    }
}

fn renumber_deviation(deviation: &mut Deviation, map: &dyn Fn(NodeId) -> NodeId) {
    match deviation {
        Deviation::Lose(sent) => {
            sent.from = map(sent.from);
            sent.to = map(sent.to);
        }
        Deviation::Delay(late) | Deviation::Duplicate(late) => {
            late.from = map(late.from);
            late.to = map(late.to);
        }
        Deviation::Crash(outage) | Deviation::Wipe(outage) | Deviation::Pause(outage) => {
            outage.node = map(outage.node);
            if let InputSource::Peer(sender) = &mut outage.when.input {
                *sender = map(*sender);
            }
        }
    }
}
