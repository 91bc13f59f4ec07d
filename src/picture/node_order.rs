//! The vertical order of the nodes in drawings. Nodes on the same side of a partition are placed next to each other.

use std::collections::BTreeSet;

use super::RunView;
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::sort;
use crate::sim::network::Cut;
use crate::watch::recording::{RecordedFault, Recording};

/// Returns each node's side of a partition, by node index (`None` if it keeps all links). Returns `None` if the fault cuts no links.
pub(super) fn groups(fault: &RecordedFault, members: &Members) -> Option<Vec<Option<u32>>> {
    match fault.fault.cut(members)? {
        Cut::Groups(groups) => Some(groups),
        Cut::OneWay(from, to) => {
            let group_of = |node| if from.contains(node) { Some(0) } else { to.contains(node).then_some(1) };
            Some((0..members.id_count()).map(NodeId).map(group_of).collect())
        }
        Cut::Ring { place: positions, .. } => Some(positions),
    }
}

/// Returns the groups of the longest partition. If several last equally long, the first counts.
pub(super) fn groups_of_longest(run: &Recording, members: &Members) -> Option<Vec<Option<u32>>> {
    let duration = |fault: &&RecordedFault| fault.until.unwrap_or(run.ended).since(fault.from);
    let cuts = run.faults.values().filter(|fault| groups(fault, members).is_some());
    cuts.rev().max_by_key(duration).and_then(|fault| groups(fault, members))
}

/// Returns the nodes sorted by their groups in the longest partition, or by number if there was none.
pub(super) fn sorted_by_partition(run: &Recording, members: &Members) -> Vec<NodeId> {
    let mut nodes: Vec<NodeId> = members.iter().collect();
    if let Some(cut) = groups_of_longest(run, members) {
        sort::by_key(&mut nodes, |node| cut[node.index()].unwrap_or(u32::MAX));
    }
    nodes
}

/// Smaller clusters are drawn as one area, unless they have regions.
const SMALL_CLUSTER: u32 = 12;
/// Maximum number of groups of a partition that are drawn as areas.
const MAX_AREAS: usize = 6;

/// Returns the areas of the cluster: its regions, or else the sides of the longest partition, which have no name.
pub(super) fn areas(view: &RunView<'_>) -> Vec<(String, NodeSet)> {
    let members = view.members;
    let in_area =
        |contains: &dyn Fn(NodeId) -> bool| NodeSet::of(members.iter().filter(|node| contains(*node)));
    let regions = &view.spread.regions;
    let mut areas: Vec<(String, NodeSet)> =
        regions.iter().map(|(name, nodes)| (name.clone(), in_area(&|node| nodes.contains(node)))).collect();
    let is_in_region = |node| regions.iter().any(|(_, nodes)| nodes.contains(node));
    let cut = groups_of_longest(view.run, members)
        .filter(|_| regions.is_empty() && members.present() > SMALL_CLUSTER);
    let sides: BTreeSet<Option<u32>> = cut.iter().flatten().copied().collect();
    match cut.filter(|_| sides.len() <= MAX_AREAS) {
        Some(cut) => {
            areas.extend(
                sides.iter().map(|side| (String::new(), in_area(&|node| cut[node.index()] == *side))),
            );
        }
        None => areas.push((String::new(), in_area(&|node| !is_in_region(node)))),
    }
    areas.retain(|(_, nodes)| nodes.iter().next().is_some());
    areas
}
