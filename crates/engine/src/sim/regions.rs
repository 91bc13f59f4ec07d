//! A table of the latency and loss within and between regions.
//! It is consulted for every message, so lookups are fast.

use super::network::Latency;
use crate::base::id::{NodeId, NodeSet};
use crate::base::ratio::Chance;

/// The latency and the loss of the links from one region to another.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RegionLink {
    pub latency: Latency,
    /// Probability of loss. If `None`, the network's default applies.
    pub loss: Option<Chance>,
}

/// The links of all pairs of regions.
#[derive(Clone, Debug, PartialEq)]
pub struct RegionLinks {
    /// The region of each node, indexed by node. `None` if it is in no region.
    node_regions: Vec<Option<u16>>,
    region_count: usize,
    /// Row-major square matrix, indexed by (source region, destination region).
    links: Vec<RegionLink>,
}

impl RegionLinks {
    /// Builds the table for a cluster of `nodes` nodes.
    /// `link(from, to)` is called for each pair of indices into `regions`.
    pub fn new(nodes: u32, regions: &[&NodeSet], link: impl Fn(usize, usize) -> RegionLink) -> RegionLinks {
        let mut node_regions = vec![None; nodes as usize];
        for (region, set) in (0..).zip(regions) {
            for node in set.iter() {
                node_regions[node.index()] = Some(region);
            }
        }

        let region_count = regions.len();
        let mut links = Vec::with_capacity(region_count * region_count);
        for from in 0..region_count {
            for to in 0..region_count {
                links.push(link(from, to));
            }
        }
        RegionLinks { node_regions, region_count, links }
    }

    /// Returns the region of a node.
    pub fn region(&self, node: NodeId) -> Option<usize> {
        self.node_regions.get(node.index()).copied().flatten().map(usize::from)
    }

    /// Returns the link between two nodes, if both are in a region.
    pub fn link(&self, src: NodeId, dst: NodeId) -> Option<&RegionLink> {
        let from = self.region(src)?;
        let to = self.region(dst)?;
        Some(&self.links[from * self.region_count + to])
    }
}
