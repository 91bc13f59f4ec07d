//! The lists of a scenario whose entries can be removed: faults, deviations, operations and nodes.
//!
//! A removed node becomes absent, so the other nodes keep their names.
//! Faults, deviations and links that name it are adjusted or removed.

use rumormill_engine::base::id::{NodeId, NodeSet};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::groups::{NodeGroup, nodes_without_clients};
use rumormill_engine::sim::fault::program::{node_sets_mut, program_fault};
use rumormill_engine::sim::fault::{Fault, FaultKind, Group, Partition};
use rumormill_engine::sim::network::LinkOverride;

use super::clues::Clues;
use super::guarantees::keeps_shape;
use super::solvable::is_connected;
use super::{request_count, with_total_topology};

/// A list in a scenario from which the shrinker can remove entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum List {
    Faults,
    Deviations,
    Operations,
    Nodes,
}

/// The entries of a list that one pass tries to remove.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Entries {
    /// Those that the evidence does not name. Without evidence, these are all.
    Uncited,
    Cited,
}

/// The lengths of the ranges that one pass tries to remove.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Grain {
    /// The whole list, its halves and its quarters.
    Coarse,
    /// From eighths of the list down to single entries.
    Fine,
}

impl Grain {
    pub(super) fn first_chunk_len(self, list_len: usize) -> usize {
        match self {
            Grain::Coarse => list_len.max(1),
            Grain::Fine => (list_len / 8).max(1),
        }
    }

    /// Returns the length of the ranges for the next sweep over the list, or `None` if the pass is over.
    ///
    /// The length is halved. A coarse pass ends at quarters of the list, and leaves single entries to the
    /// fine pass.
    pub(super) fn next_chunk_len(self, chunk_len: usize, list_len: usize) -> Option<usize> {
        let half = chunk_len.min(list_len).div_ceil(2);
        match self {
            Grain::Coarse if half > 1 && half >= list_len / 4 => Some(half),
            Grain::Fine if chunk_len > 1 => Some(half.max(1)),
            Grain::Coarse | Grain::Fine => None,
        }
    }
}

impl List {
    /// Returns the positions of the cited or of the uncited entries in the list, ascending.
    /// Faults and deviations are never cited. Of the nodes of a system, only optional ones are returned.
    pub(super) fn positions(self, scenario: &Scenario, clues: &Clues, entries: Entries) -> Vec<usize> {
        let is_cited: Vec<bool> = match self {
            List::Faults => vec![false; scenario.faults.len()],
            List::Deviations => vec![false; scenario.deviations.len()],
            List::Operations => (0..request_count(scenario)).map(|index| clues.is_cited(index)).collect(),
            List::Nodes => {
                scenario.members().iter().map(|node| clues.nodes.binary_search(&node).is_ok()).collect()
            }
        };

        let mut positions: Vec<usize> = (0..is_cited.len())
            .filter(|position| is_cited[*position] == (entries == Entries::Cited))
            .collect();

        // The programs of a system rely on the counts that its file gives.
        if let (List::Nodes, Some(system)) = (self, &scenario.system) {
            let present: Vec<NodeId> = scenario.members().iter().collect();
            positions.retain(|position| system.optional.contains(present[*position]));
        }
        positions
    }

    /// Returns the scenario without the entries at these ascending positions. Returns `None` if that removes
    /// its last node, or the last that has clients.
    pub(super) fn without(self, scenario: &Scenario, positions: &[usize]) -> Option<Scenario> {
        let mut smaller = scenario.clone();
        match self {
            List::Faults => remove_at(&mut smaller.faults, positions),
            List::Deviations => remove_at(&mut smaller.deviations, positions),
            List::Operations => remove_at(smaller.operations.get_or_insert_default(), positions),
            List::Nodes => return without_members(scenario, positions),
        }
        Some(smaller)
    }
}

/// Removes the members at these positions, and switches to a full mesh if that splits the topology.
/// Returns `None` if no node with clients is left, or if the mesh would add cycles to a tree.
pub(super) fn without_members(scenario: &Scenario, positions: &[usize]) -> Option<Scenario> {
    let present: Vec<NodeId> = scenario.members().iter().collect();
    let remaining_count = present.len() - positions.len();
    if remaining_count == 0 {
        return None;
    }

    let removed = NodeSet::from_nodes(positions.iter().map(|position| present[*position]));
    let smaller = without_nodes(scenario, &removed);
    if nodes_without_clients(&smaller).len() == remaining_count {
        return None;
    }

    // No node can be expected to pass in a split topology.
    // A full mesh stays connected whichever nodes are removed.
    if !is_connected(&smaller) && is_connected(scenario) {
        return Some(with_total_topology(&smaller)).filter(|mesh| keeps_shape(scenario, mesh));
    }
    Some(smaller)
}

/// Removes the entries at these ascending positions.
fn remove_at<T>(list: &mut Vec<T>, positions: &[usize]) {
    let mut index = 0;
    list.retain(|_| {
        let is_removed = positions.binary_search(&index).is_ok();
        index += 1;
        !is_removed
    });
}

/// Marks nodes as absent, and removes their operations and all other references to them.
fn without_nodes(scenario: &Scenario, removed: &NodeSet) -> Scenario {
    let mut smaller = without_references(scenario, removed);
    if let Some(operations) = &mut smaller.operations {
        operations.retain(|operation| !removed.contains(operation.node));
    }
    let mut absent: Vec<NodeId> = scenario.absent.iter().chain(removed.iter()).collect();
    absent.sort_unstable();
    smaller.absent = NodeSet::from_nodes(absent);

    // A smaller cluster has fewer nodes to spare.
    let removed_count = removed.iter().count() as u32;
    smaller.tolerates = scenario.tolerates().map(|count| count.saturating_sub(removed_count));
    smaller
}

/// Removes these nodes from all regions, edges, link overrides, groups, faults and deviations.
/// Entries that then name no node are dropped, and so is every deviation that names a removed node.
pub(super) fn without_references(scenario: &Scenario, removed: &NodeSet) -> Scenario {
    let mut smaller = scenario.clone();
    smaller.regions = scenario.regions.as_ref().and_then(|regions| regions.without(removed));
    smaller.edges = scenario.edges.as_ref().map(|edges| edges.without(removed));
    smaller.network.links =
        scenario.network.links.iter().filter_map(|change| link_without_nodes(change, removed)).collect();

    // A limit between regions is an error in a scenario without regions.
    if let (None, Some(limits)) = (&smaller.regions, &mut smaller.network.bandwidth) {
        limits.between_regions = None;
    }

    smaller.groups = scenario.groups.iter().filter_map(|group| group_without_nodes(group, removed)).collect();
    smaller.faults = scenario.faults.iter().filter_map(|fault| fault_without_nodes(fault, removed)).collect();
    smaller.deviations.retain(|deviation| !deviation.nodes().any(|node| removed.contains(node)));
    smaller
}

/// Returns `nodes` without `removed`, or `None` if no node is left.
fn subtract(nodes: &NodeSet, removed: &NodeSet) -> Option<NodeSet> {
    let remaining = NodeSet::from_nodes(nodes.iter().filter(|node| !removed.contains(*node)));
    if remaining.is_empty() { None } else { Some(remaining) }
}

/// Removes nodes from a group, or returns `None` if none is left.
///
/// Also clears the group's weight in `clients`, which explicit operations ignore. A weight of 0 stays,
/// because it excuses the nodes from the final request.
fn group_without_nodes(group: &NodeGroup, removed: &NodeSet) -> Option<NodeGroup> {
    let nodes = match &group.nodes {
        Some(Group::Nodes(nodes)) => Some(Group::Nodes(subtract(nodes, removed)?)),
        Some(Group::Rest) | None => group.nodes.clone(),
    };
    Some(NodeGroup { nodes, clients: group.clients.filter(|weight| *weight == 0), ..group.clone() })
}

/// Removes nodes from a link override. Returns `None` if it would apply to no link.
fn link_without_nodes(change: &LinkOverride, removed: &NodeSet) -> Option<LinkOverride> {
    // An unset `from` or `to` means all nodes, and stays unset.
    let mut change = change.clone();
    for nodes in change.between.iter_mut().flatten().chain(&mut change.from).chain(&mut change.to) {
        *nodes = subtract(nodes, removed)?;
    }
    Some(change)
}

/// Removes nodes from a fault. Returns `None` if it would have no effect.
fn fault_without_nodes(fault: &Fault, removed: &NodeSet) -> Option<Fault> {
    let prune = |nodes: &NodeSet| subtract(nodes, removed);
    let mut fault = fault.clone();
    match &mut fault.fault {
        FaultKind::Partition(Partition::Groups(groups)) => {
            let prune_group = |group: &Group| match group {
                Group::Nodes(nodes) => prune(nodes).map(Group::Nodes),
                Group::Rest => Some(Group::Rest),
            };
            *groups = groups.iter().filter_map(prune_group).collect();
            if groups.len() < 2 {
                return None;
            }
        }
        FaultKind::Partition(Partition::Ring { ring }) => *ring = prune(ring)?,
        FaultKind::Partition(Partition::Drawn(_)) => unreachable!("a scenario to be shrunk draws nothing"),
        FaultKind::Link(change) => *change = link_without_nodes(change, removed)?,
        // A fault that also hits the connections of clients has an effect without any peer.
        FaultKind::Reset(tcp) | FaultKind::Split(tcp) | FaultKind::SilentDrop(tcp) if tcp.clients => {
            tcp.nodes = prune(&tcp.nodes)?;
            tcp.peers = tcp.peers.as_ref().and_then(prune);
        }
        kind => {
            for nodes in targets_mut(kind) {
                *nodes = prune(nodes)?;
            }
        }
    }
    Some(fault)
}

/// Returns the sets of nodes that a fault names. Returns none for a partition or a link override.
pub(super) fn targets_mut(kind: &mut FaultKind) -> Vec<&mut NodeSet> {
    use FaultKind::*;
    match kind {
        Crash(nodes) | Wipe(nodes) | Pause(nodes) | Kill(nodes) | Suspend(nodes) | Join(nodes) => vec![nodes],
        Busy(busy) => vec![&mut busy.nodes],
        Skew(skew) => vec![&mut skew.nodes],
        Disk(disks) => vec![&mut disks.nodes],
        PauseClients(nodes) => vec![nodes],
        CutClients(cut) => vec![&mut cut.nodes],
        Action(action) => vec![&mut action.nodes],
        program_fault!() => node_sets_mut(kind),
        Stall(stall) => vec![&mut stall.nodes],
        Aimed(aimed) => vec![&mut aimed.nodes],
        Cut { from, to } | Hold { from, to } => vec![from, to],
        Partition(_) | Link(_) => Vec::new(),
    }
}
