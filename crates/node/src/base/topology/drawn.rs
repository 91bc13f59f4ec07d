//! Topologies with random links. Without a seed, all runs with the same number of nodes have the same links.

use std::collections::BTreeSet;

use super::Topology;
use crate::base::id::NodeId;
use crate::base::ratio::Chance;
use crate::base::rng::{Key, Stream};

/// The neighbours of each node, in ascending order.
type Links = Vec<BTreeSet<u32>>;

/// Draws the links of a random topology with `count` nodes.
/// Returns the neighbours of each node, in ascending order.
/// Without a `seed`, the draws depend only on `count`. A topology that is not random gets no links.
pub(super) fn draw_links(topology: Topology, count: u32, seed: Option<u64>) -> Vec<Vec<NodeId>> {
    let mut links: Links = vec![BTreeSet::new(); count as usize];
    let key = Key::new(u64::from(count), "topology");
    let mut stream = seed.map_or(key, |seed| key.with(seed)).stream();

    match topology {
        Topology::RandomRegular(degree) => add_regular_graph(&mut links, degree, &mut stream),
        Topology::Random { outbound, inbound } => {
            add_chosen_links(&mut links, outbound, inbound, &mut stream)
        }
        Topology::SmallWorld { k, rewire } => add_small_world(&mut links, k, rewire, &mut stream),
        _ => {}
    }

    links.into_iter().map(|peers| peers.into_iter().map(NodeId).collect()).collect()
}

/// Lets each node choose `outbound` random neighbours. At most `inbound` nodes choose the same one.
fn add_chosen_links(links: &mut Links, outbound: u32, inbound: u32, stream: &mut Stream) {
    let count = links.len() as u32;
    let mut in_degree = vec![0; links.len()];
    for node in 0..count {
        let mut out_degree = 0;
        // Rejection sampling with a bounded number of attempts.
        // Free targets rarely run out, because `inbound >= outbound`.
        for _ in 0..count.saturating_mul(4) {
            let peer = stream.below(count.into()) as u32;
            let has_room = out_degree < outbound && in_degree[peer as usize] < inbound;
            if has_room && can_link(links, node, peer) {
                in_degree[peer as usize] += 1;
                link(links, node, peer);
                out_degree += 1;
            }

            if out_degree == outbound {
                break;
            }
        }
    }
}

/// Links each node to the next `k / 2` nodes of a ring, or with the probability `rewire` to a random one.
/// If the random node is the node itself or already its neighbour, the link stays on the ring.
fn add_small_world(links: &mut Links, k: u32, rewire: Chance, stream: &mut Stream) {
    let count = links.len() as u32;
    for node in 0..count {
        for step in 1..=k / 2 {
            let ring_neighbour = (node + step) % count;
            let random_node = stream.below(count.into()) as u32;
            let is_rewired = stream.chance(rewire) && can_link(links, node, random_node);
            link(links, node, if is_rewired { random_node } else { ring_neighbour });
        }
    }
}

/// Returns whether two nodes are distinct and not yet linked.
fn can_link(links: &Links, a: u32, b: u32) -> bool {
    a != b && !links[a as usize].contains(&b)
}

fn link(links: &mut Links, a: u32, b: u32) {
    if a != b {
        links[a as usize].insert(b);
        links[b as usize].insert(a);
    }
}

fn unlink(links: &mut Links, a: u32, b: u32) {
    links[a as usize].remove(&b);
    links[b as usize].remove(&a);
}

/// Builds a random regular graph.
/// Requires that `degree` is less than the node count, and that their product is even.
///
/// Starts with a ring lattice over the shuffled nodes, then randomizes it with double-edge swaps, which
/// preserve degrees. The edges of the ring itself are never swapped, so the graph is connected if
/// `degree >= 2`.
fn add_regular_graph(links: &mut Links, degree: u32, stream: &mut Stream) {
    let count = links.len();
    let mut ring: Vec<u32> = (0..count as u32).collect();
    stream.shuffle(&mut ring);

    // Link each node to its nearest nodes on the ring, and for an odd degree also to the opposite one.
    let mut edges = Vec::new();
    for step in 1..=degree as usize / 2 {
        edges.extend((0..count).map(|i| [ring[i], ring[(i + step) % count]]));
    }

    if !degree.is_multiple_of(2) {
        edges.extend((0..count / 2).map(|i| [ring[i], ring[i + count / 2]]));
    }

    for [a, b] in &edges {
        link(links, *a, *b);
    }

    // The first `count` edges form the ring. They stay in place, so that the graph is connected.
    let ring_edge_count = if degree >= 2 { count } else { 0 };
    swap_edges(links, &mut edges[ring_edge_count..], stream);
}

/// Swaps the ends of random pairs of edges, which keeps the degree of every node.
fn swap_edges(links: &mut Links, edges: &mut [[u32; 2]], stream: &mut Stream) {
    /// Number of attempted edge swaps per link.
    const SWAPS_PER_LINK: usize = 4;

    for _ in 0..SWAPS_PER_LINK * edges.len() {
        let first = stream.below(edges.len() as u64) as usize;
        let second = stream.below(edges.len() as u64) as usize;
        let [a, b] = edges[first];
        let [mut c, mut d] = edges[second];
        // Replace a-b and c-d by a-d and c-b. Flipping the second edge at random allows both pairings.
        if stream.below(2) == 1 {
            std::mem::swap(&mut c, &mut d);
        }

        if can_link(links, a, d) && can_link(links, c, b) {
            unlink(links, a, b);
            unlink(links, c, d);
            link(links, a, d);
            link(links, c, b);
            edges[first] = [a, d];
            edges[second] = [c, b];
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether there is a path between any two nodes.
    fn is_connected(links: &[Vec<NodeId>]) -> bool {
        let mut reached = BTreeSet::from([NodeId(0)]);
        let mut stack = vec![NodeId(0)];
        while let Some(node) = stack.pop() {
            stack.extend(links[node.index()].iter().filter(|peer| reached.insert(**peer)));
        }
        reached.len() == links.len()
    }

    #[test]
    fn every_possible_degree_is_exact_and_connected() {
        let sizes = (2..=14).chain([26, 51]).flat_map(|count| (1..count).map(move |degree| (count, degree)));
        for (count, degree) in sizes.chain([(1_000, 7), (1_000, 8)]) {
            let topology = Topology::RandomRegular(degree);
            let is_even = (count * degree).is_multiple_of(2);
            assert_eq!(
                topology.validation_error(count).is_none(),
                is_even,
                "{count} nodes, {degree} neighbours"
            );

            if !is_even {
                continue;
            }

            let links = draw_links(topology, count, None);
            let has_degree = |peers: &Vec<NodeId>| peers.len() == degree as usize;
            assert!(links.iter().all(has_degree), "{count} nodes, {degree} neighbours");
            assert!(is_connected(&links) || degree == 1, "{count} nodes, {degree} neighbours");

            let is_mutual = |(node, peers): (usize, &Vec<NodeId>)| {
                peers
                    .iter()
                    .all(|other| other.index() != node && links[other.index()].contains(&NodeId(node as u32)))
            };
            assert!(links.iter().enumerate().all(is_mutual));
        }
    }

    /// In a random graph with degree d, the expected number of triangles is (d - 1)^3 / 6, whatever its size.
    /// If each node were linked to the nearest nodes on a ring, there would be 6,000 here.
    #[test]
    fn neighbours_of_a_node_are_rarely_neighbours_of_each_other() {
        let links = draw_links(Topology::RandomRegular(8), 1_000, None);
        let peers = |node: NodeId| links[node.index()].iter().copied();
        let paths =
            (0..1_000).map(NodeId).flat_map(|node| peers(node).flat_map(peers).map(move |end| (node, end)));
        let triangles = paths.filter(|(node, end)| links[node.index()].contains(end)).count() / 6;
        assert!((20..120).contains(&triangles), "{triangles}");
    }

    #[test]
    fn other_random_links_have_the_wanted_number() {
        let random = draw_links(Topology::Random { outbound: 8, inbound: 20 }, 1_000, None);
        assert!(random.iter().all(|peers| (8..=28).contains(&peers.len())));
        let rewire = Chance::new(0.1).unwrap();
        let links = draw_links(Topology::SmallWorld { k: 6, rewire }, 1_000, None);
        let degree_sum: usize = links.iter().map(Vec::len).sum();
        assert!((5_900..=6_000).contains(&degree_sum), "{degree_sum} ends of links");
    }
}
