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

        let new_region = |(name, nodes): &(String, NodeSet)| Region {
            name: name.clone(),
            node_count: nodes.iter().count() as u32,
            holder_counts: Vec::new(),
            times_to_majority: Vec::new(),
            times_to_all: Vec::new(),
        };

        RegionLog { regions: regions.iter().map(new_region).collect(), region_of }
    }

    /// Records that a value reached `node`. `elapsed` is the time since the value reached its first node.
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
        // The median is over all values.
        // A value that reached too few nodes is not in `times`, and counts as the slowest.
        let format_median = |times: &[Span]| {
            let mut times = times.to_vec();
            times.sort_unstable();
            let median = times.get(value_count / 2);
            median.map_or("never".to_owned(), |time| format!("after {:.0} ms", time.as_nanos() as f64 / 1e6))
        };

        let format_row = |region: &Region| {
            let Region { name, times_to_majority, times_to_all, node_count, .. } = region;
            if *node_count == 0 {
                return format!("{name}: none of its nodes is left");
            }

            let incomplete_note = match value_count - times_to_all.len() {
                0 => String::new(),
                count => format!("; {count} of {value_count} values never reached all"),
            };

            let majority = format_median(times_to_majority);
            let all = format_median(times_to_all);
            format!(
                "{name}: {MAJORITY_PERCENT} % of its nodes {majority}, all {all} (median of the values){incomplete_note}"
            )
        };

        self.regions.iter().map(format_row).collect()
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
