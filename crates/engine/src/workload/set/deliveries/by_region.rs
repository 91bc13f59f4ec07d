//! How values spread in each region of the cluster.

use crate::base::id::{NodeId, NodeSet};
use crate::base::time::Span;

/// Percentage of a region's nodes that counts as a majority.
const MAJORITY_PERCENT: u32 = 67;

/// How long values took to reach the nodes of each region.
/// A value's time starts when the first node of the cluster has it.
#[derive(Clone, Debug)]
pub(super) struct RegionLog {
    regions: Vec<Region>,
    /// The region of each node, indexed by node.
    region_of: Vec<Option<u16>>,
}

#[derive(Clone, Debug)]
struct Region {
    name: String,
    node_count: u32,
    /// For each value, the number of nodes that have it.
    holder_counts: Vec<u32>,
    times_to_majority: Vec<Span>,
    times_to_all: Vec<Span>,
}

impl RegionLog {
    pub(super) fn new(node_count: u32, regions: &[(String, NodeSet)]) -> RegionLog {
        let mut region_of = vec![None; node_count as usize];
        for (region, (_, nodes)) in (0..).zip(regions) {
            for node in nodes.iter() {
                region_of[node.index()] = Some(region);
            }
        }

        let regions = regions.iter().map(|(name, nodes)| Region::new(name, nodes)).collect();
        RegionLog { regions, region_of }
    }

    /// Records that a value reached `node`. `elapsed` is the time since the value reached its first node.
    /// That time is kept if the value now reaches a majority of the node's region, or all of it. Nodes
    /// outside all regions are ignored.
    pub(super) fn record_arrival(&mut self, value_index: usize, node: NodeId, elapsed: Span) {
        let Some(region) = self.region_of[node.index()] else { return };
        let region = &mut self.regions[usize::from(region)];
        if region.holder_counts.len() <= value_index {
            region.holder_counts.resize(value_index + 1, 0);
        }

        region.holder_counts[value_index] += 1;
        let count = region.holder_counts[value_index];
        if count == (region.node_count * MAJORITY_PERCENT).div_ceil(100) {
            region.times_to_majority.push(elapsed);
        }
        if count == region.node_count {
            region.times_to_all.push(elapsed);
        }
    }

    /// Returns one report line per region, with the median times to reach a majority and all of its nodes.
    pub(super) fn rows(&self) -> Vec<String> {
        let value_count = self.regions.iter().map(|region| region.holder_counts.len()).max().unwrap_or(0);
        self.regions.iter().map(|region| region.describe(value_count)).collect()
    }
}

impl Region {
    fn new(name: &str, nodes: &NodeSet) -> Region {
        Region {
            name: name.to_owned(),
            node_count: nodes.iter().count() as u32,
            holder_counts: Vec::new(),
            times_to_majority: Vec::new(),
            times_to_all: Vec::new(),
        }
    }

    /// Returns the report line of this region, for a run with `value_count` values.
    fn describe(&self, value_count: usize) -> String {
        let name = &self.name;
        if self.node_count == 0 {
            return format!("{name}: none of its nodes is left");
        }

        let incomplete_note = match value_count - self.times_to_all.len() {
            0 => String::new(),
            count => format!("; {count} of {value_count} values never reached all"),
        };
        let majority = format_median(&self.times_to_majority, value_count);
        let all = format_median(&self.times_to_all, value_count);
        format!(
            "{name}: {MAJORITY_PERCENT} % of its nodes {majority}, all {all} (median of the values){incomplete_note}"
        )
    }
}

/// Formats the median over all `value_count` values.
/// A value that reached too few nodes is not in `times`, and counts as the slowest.
fn format_median(times: &[Span], value_count: usize) -> String {
    let mut times = times.to_vec();
    times.sort_unstable();
    match times.get(value_count / 2) {
        Some(median) => format!("after {:.0} ms", median.as_nanos() as f64 / 1e6),
        None => "never".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_region_has_its_own_times() {
        let regions = [("eu", "n0..n2"), ("us", "n3..n4")];
        let regions = regions.map(|(name, nodes)| (name.to_owned(), nodes.parse().unwrap()));
        let mut log = RegionLog::new(6, &regions);
        for (node, ms) in [(0, 0), (1, 5), (2, 7), (3, 40), (5, 50)] {
            log.record_arrival(0, NodeId(node), Span::from_millis(ms));
        }

        let expected = [
            "eu: 67 % of its nodes after 7 ms, all after 7 ms (median of the values)",
            "us: 67 % of its nodes never, all never (median of the values); 1 of 1 values never reached all",
        ];
        assert_eq!(log.rows(), expected);
    }
}
