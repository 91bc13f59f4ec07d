//! Draws which system calls of a node stall, from the `stall` faults of a run. This module knows no threads.
//!
//! Draws depend only on the seed, the node and the millisecond.
//! So they stay where they are when the shrinker removes earlier requests, or narrows a fault.

use std::ops::Range;

use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_linux::StallPace;
use rumormill_node::id::NodeId;
use rumormill_node::rng::Key;
use rumormill_node::time::{Span, Time};

/// The stalls of one node during a whole run.
#[derive(Clone, Debug)]
pub(crate) struct NodeStalls {
    key: Key,
    /// The node's `stall` faults, sorted by their start.
    periods: Vec<Period>,
    /// The number of periods that have begun.
    begun_count: usize,
    /// The periods that have begun and were not over at the last step, the oldest first.
    active: Vec<Period>,
}

#[derive(Clone, Debug)]
struct Period {
    time: Range<Time>,
    one_in: u32,
    longest: Span,
}

impl NodeStalls {
    pub(super) fn new(seed: u64, node: NodeId, faults: &[Fault], storm_end: Time) -> NodeStalls {
        let mut periods = Vec::new();
        for fault in faults {
            if let FaultKind::Stall(stall) = &fault.fault
                && stall.nodes.contains(node)
            {
                let (start, end) = fault.period(storm_end);
                periods.push(Period { time: start..end, one_in: stall.one_in, longest: stall.longest });
            }
        }

        periods.sort_by_key(|period| period.time.start);
        let key = Key::new(seed, "stall").with(node.0.into());
        NodeStalls { key, periods, begun_count: 0, active: Vec::new() }
    }

    /// Returns how threads stall now, if at all. Of several faults the newest applies.
    /// `now` must not decrease.
    pub(crate) fn pace_at(&mut self, now: Time) -> Option<StallPace> {
        while let Some(period) = self.periods.get(self.begun_count).filter(|period| period.time.start <= now)
        {
            self.active.push(period.clone());
            self.begun_count += 1;
        }
        self.active.retain(|period| period.time.contains(&now));
        let Period { one_in, longest, .. } = *self.active.last()?;
        Some(StallPace { key: self.key.with(now.since(Time::ZERO).as_millis()), one_in, longest })
    }
}
