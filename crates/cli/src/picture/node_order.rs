//! How drawings arrange the nodes: the order of their rows, and the areas, links and shape of the cluster.

use std::collections::BTreeSet;

use rumormill_engine::sim::network::Cut;
use rumormill_node::base::topology::Topology;
use rumormill_node::id::{Members, NodeId, NodeSet};
use rumormill_programs::recording::{RecordedFault, Recording};
use serde::Serialize;

use super::RunView;
use super::data::Subject;

/// Returns each node's group in a partition, by node index, or `None` if the fault cuts no links.
///
/// A node that keeps all of its links has no group.
pub(super) fn partition_groups(fault: &RecordedFault, members: &Members) -> Option<Vec<Option<u32>>> {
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
pub(super) fn longest_partition(run: &Recording, members: &Members) -> Option<Vec<Option<u32>>> {
    let duration = |fault: &&RecordedFault| fault.until.unwrap_or(run.ended).since(fault.from);
    let cuts = run.faults.values().filter(|fault| partition_groups(fault, members).is_some());
    cuts.rev().max_by_key(duration).and_then(|fault| partition_groups(fault, members))
}

/// Returns the nodes sorted by their groups in the longest partition, and then by tier or by number.
pub(super) fn sorted_by_partition(run: &Recording, members: &Members) -> Vec<NodeId> {
    let mut nodes: Vec<NodeId> =
        find_tiers(run, members).map_or_else(|| members.iter().collect(), |tiers| tiers.concat());
    if let Some(groups) = longest_partition(run, members) {
        nodes.sort_by_key(|node| groups[node.index()].unwrap_or(u32::MAX));
    }
    nodes
}

/// Returns the nodes of a system by their distance from its clients.
/// `None` if clients ask all nodes, or those behind them are all peers.
fn find_tiers(run: &Recording, members: &Members) -> Option<Vec<Vec<NodeId>>> {
    if !run.timeline.has_clients() {
        return None;
    }

    let ends = run.messages.iter().map(|message| (message.passage.src, message.passage.dst));
    let links: BTreeSet<_> = ends.flat_map(|(src, dst)| [(src, dst), (dst, src)]).collect();
    let is_linked = |node: NodeId, tier: &[NodeId]| tier.iter().any(|other| links.contains(&(node, *other)));
    let asked: BTreeSet<NodeId> = run.operations.iter().map(|operation| operation.node).collect();

    let (mut tier, mut rest): (Vec<NodeId>, Vec<NodeId>) =
        members.iter().partition(|node| asked.contains(node));
    let mut tiers = Vec::new();
    while !tier.is_empty() {
        let next = rest.extract_if(.., |node| is_linked(*node, &tier)).collect();
        tiers.push(std::mem::replace(&mut tier, next));
    }

    if tiers.len() < 2 || (tiers.len() == 2 && tiers[1].iter().all(|node| is_linked(*node, &tiers[1]))) {
        return None;
    }

    // The nodes that have had nothing to do are usually further servers behind the first tier.
    tiers[1].extend(rest);
    Some(tiers)
}

/// Maximum cluster size for which the links between neighbours are drawn.
const MAX_LINKED_NODES: u32 = 400;

/// Maximum cluster size for which a link is drawn between any two nodes that exchanged a message.
const MAX_MESHED_NODES: u32 = 9;

/// The links that a page draws, and the shape in which it arranges the nodes.
pub(super) struct Network {
    pub(super) links: Vec<(NodeId, NodeId)>,
    pub(super) shape: Option<Shape>,
}

impl Network {
    /// Returns the topology if the messages of the run follow it.
    /// Every scenario has a topology, but many protocols ignore it.
    pub(super) fn in_use(
        view: &RunView<'_>,
        subject: Subject,
        topology: Option<Topology>,
        seed: Option<u64>,
    ) -> Network {
        let links = topology_links(view.members, topology, seed);
        let shape = topology.filter(|_| !links.is_empty()).and_then(|topology| cluster_shape(view, topology));
        let in_order = |one: NodeId, other: NodeId| (one.min(other), one.max(other));
        let pairs = || {
            let pairs =
                view.run.messages.iter().map(|message| in_order(message.passage.src, message.passage.dst));
            pairs.filter(|(one, other)| one != other)
        };
        if let Some(tiers) = find_tiers(view.run, view.members) {
            let used =
                pairs().filter(|(one, other)| view.members.contains(*one) && view.members.contains(*other));
            let rows = tiers.iter().map(|tier| tier.iter().map(|node| node.0).collect()).collect();
            return Network {
                links: used.collect::<BTreeSet<_>>().into_iter().collect(),
                shape: Some(Shape::Tree(rows)),
            };
        }

        if !links.is_empty() {
            let linked: BTreeSet<_> = links.iter().map(|(one, other)| in_order(*one, *other)).collect();
            // A protocol that spreads values along the links may repair them with any node.
            let tolerated = if subject == Subject::Values { view.run.messages.len() / 10 } else { 0 };
            if pairs().next().is_some()
                && pairs().filter(|pair| !linked.contains(pair)).nth(tolerated).is_none()
            {
                return Network { links, shape };
            }
        }

        if view.members.present_count() <= MAX_MESHED_NODES {
            let mut used = BTreeSet::new();
            used.extend(
                pairs().filter(|(one, other)| view.members.contains(*one) && view.members.contains(*other)),
            );
            return Network { links: used.into_iter().collect(), shape: None };
        }

        // Without links, rows and columns are only a compact arrangement.
        Network { links: Vec::new(), shape: shape.filter(|shape| matches!(shape, Shape::Grid(_))) }
    }
}

/// Returns each link between neighbours once. Returns no links for a large or fully connected cluster.
fn topology_links(members: &Members, topology: Option<Topology>, seed: Option<u64>) -> Vec<(NodeId, NodeId)> {
    let count = members.id_count();
    let is_drawn = |topology: &Topology| *topology != Topology::Total && count <= MAX_LINKED_NODES;
    let Some(topology) = topology.filter(is_drawn) else { return Vec::new() };
    let neighbours = topology.all_neighbours_with_seed(count, seed);

    let mut links = Vec::new();
    for node in members.iter() {
        // A link that both ends list is taken from the lower one.
        let is_new = |peer: &NodeId| *peer > node || !neighbours[peer.index()].contains(&node);
        let peers = neighbours[node.index()].iter().copied().filter(|peer| members.contains(*peer));
        links.extend(peers.filter(is_new).map(|peer| (node, peer)));
    }
    links
}

/// Returns the nodes in depth-first order of their links, so that neighbours tend to be adjacent.
pub(super) fn sorted_by_links(members: &Members, links: &[(NodeId, NodeId)]) -> Vec<NodeId> {
    let mut sorted = Vec::new();
    let mut is_visited = vec![false; members.id_count() as usize];
    let mut stack: Vec<NodeId> = members.iter().collect();
    stack.reverse();

    while let Some(node) = stack.pop() {
        if !std::mem::replace(&mut is_visited[node.index()], true) {
            sorted.push(node);
            let node_links = links.iter().rev().filter(|(from, to)| *from == node || *to == node);
            stack.extend(node_links.map(|(from, to)| if *from == node { *to } else { *from }));
        }
    }
    sorted
}

/// The layout of a cluster that is drawn as a tree or a grid: the node ids of each row, from the top.
#[derive(Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Shape {
    Tree(Vec<Vec<u32>>),
    Grid(Vec<Vec<u32>>),
}

/// Minimum number of nodes that are drawn as a grid. Smaller grids are drawn as a circle.
const MIN_GRID_NODES: u32 = 6;

/// Returns the shape of a tree or a grid.
/// Returns `None` if the cluster has regions, because it is then drawn by region.
fn cluster_shape(view: &RunView<'_>, topology: Topology) -> Option<Shape> {
    let count = view.members.id_count();
    // Each row is `growth` times as long as the row above it.
    let rows = |mut length: u32, growth: u32| {
        let mut rows = Vec::new();
        let mut start = 0;
        while start < count {
            rows.push((start..count.min(start + length)).collect());
            start += length;
            length *= growth;
        }
        rows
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

/// Maximum number of nodes that are drawn as one area even if they were partitioned.
const MAX_UNDIVIDED_NODES: u32 = 12;
/// Maximum number of areas for a partition. A partition with more groups is drawn as one area.
const MAX_AREAS: usize = 6;

/// Returns the areas of the cluster: its regions, or else the groups of the longest partition.
/// Only regions have names.
pub(super) fn cluster_areas(view: &RunView<'_>) -> Vec<(String, NodeSet)> {
    let members = view.members;
    let members_where = |contains: &dyn Fn(NodeId) -> bool| {
        NodeSet::from_nodes(members.iter().filter(|node| contains(*node)))
    };

    let regions = &view.spread.regions;
    let to_area =
        |(name, nodes): &(String, NodeSet)| (name.clone(), members_where(&|node| nodes.contains(node)));
    let mut areas: Vec<_> = regions.iter().map(to_area).collect();
    let is_in_region = |node| regions.iter().any(|(_, nodes)| nodes.contains(node));
    let groups = longest_partition(view.run, members)
        .filter(|_| regions.is_empty() && members.present_count() > MAX_UNDIVIDED_NODES);
    let mut group_ids = groups.clone().unwrap_or_default();
    group_ids.sort();
    group_ids.dedup();

    match groups.filter(|_| group_ids.len() <= MAX_AREAS) {
        Some(groups) => {
            for group in group_ids {
                areas.push((String::new(), members_where(&|node| groups[node.index()] == group)));
            }
        }
        None => areas.push((String::new(), members_where(&|node| !is_in_region(node)))),
    }

    areas.retain(|(_, nodes)| !nodes.is_empty());
    areas
}
