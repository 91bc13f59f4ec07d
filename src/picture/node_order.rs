//! How drawings arrange the nodes: the order of their rows, and the areas, links and shape of the cluster.

use std::collections::BTreeSet;

use serde::Serialize;

use super::RunView;
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::sort;
use crate::base::topology::Topology;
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

/// Maximum number of nodes of a drawing with the links between neighbours.
const MAX_LINKED_NODES: u32 = 400;

/// Returns each link between neighbours once. Large clusters, and those in which all nodes are neighbours, have none in drawings.
pub(super) fn links(
    members: &Members,
    topology: Option<Topology>,
    seed: Option<u64>,
) -> Vec<(NodeId, NodeId)> {
    let (count, mut links) = (members.id_count(), Vec::new());
    if let Some(topology) =
        topology.filter(|topology| *topology != Topology::Total && count <= MAX_LINKED_NODES)
    {
        let neighbours = topology.all_neighbours_with_seed(count, seed);
        for node in members.iter() {
            let is_new = |other: &NodeId| *other > node || !neighbours[other.index()].contains(&node);
            let others = neighbours[node.index()].iter().copied().filter(|other| members.contains(*other));
            links.extend(others.filter(is_new).map(|other| (node, other)));
        }
    }
    links
}

/// Returns the nodes in depth-first order of their links, so that neighbours tend to be adjacent.
pub(super) fn sorted_by_links(members: &Members, links: &[(NodeId, NodeId)]) -> Vec<NodeId> {
    let (mut sorted, mut visited) = (Vec::new(), BTreeSet::new());
    let mut stack: Vec<NodeId> = members.iter().collect();
    stack.reverse();
    while let Some(node) = stack.pop() {
        if visited.insert(node) {
            sorted.push(node);
            let own_links = links.iter().rev().filter(|(from, to)| *from == node || *to == node);
            stack.extend(own_links.map(|(from, to)| if *from == node { *to } else { *from }));
        }
    }
    sorted
}

/// The rows of node ids in a cluster that is drawn in the shape of its topology.
#[derive(Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Shape {
    Tree(Vec<Vec<u32>>),
    Grid(Vec<Vec<u32>>),
}

/// Smaller grids are drawn as a circle.
const MIN_GRID_NODES: u32 = 6;

/// Returns the shape of a tree or a grid. Regions take precedence over it.
pub(super) fn shape(view: &RunView<'_>, topology: Topology) -> Option<Shape> {
    let count = view.members.id_count();
    let rows = |first_length: u32, growth: u32| {
        let next_row = |(start, length): &(u32, u32)| Some((start + length, length * growth));
        let rows = std::iter::successors(Some((0, first_length)), next_row);
        let rows = rows.take_while(|(start, _)| *start < count);
        rows.map(|(start, length)| (start..count.min(start + length)).collect()).collect()
    };
    match topology {
        _ if !view.spread.regions.is_empty() => None,
        Topology::Tree | Topology::Tree2 => Some(Shape::Tree(rows(1, 2))),
        Topology::Tree3 => Some(Shape::Tree(rows(1, 3))),
        Topology::Tree4 => Some(Shape::Tree(rows(1, 4))),
        Topology::Grid => (count >= MIN_GRID_NODES).then(|| Shape::Grid(rows((count - 1).isqrt() + 1, 1))),
        Topology::Line
        | Topology::Total
        | Topology::Ring
        | Topology::RandomRegular(_)
        | Topology::Random { .. }
        | Topology::SmallWorld { .. } => None,
    }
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
        .filter(|_| regions.is_empty() && members.present_count() > SMALL_CLUSTER);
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
