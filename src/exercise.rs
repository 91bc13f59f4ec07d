//! The exercise on gossip fanout, in which a node forwards each new value to K random peers: its scenario, and its judge.
//!
//! Such gossip loses values by chance, so the judge of `broadcast` fails a correct solution. This one looks at what each node did with the
//! values that it got. It reads only the lines that nodes received and printed, and does not know how they were run.

use std::ops::Range;

use serde_json::json;

use crate::base::id::NodeId;

mod conduct;
mod mistakes;

pub(crate) use conduct::{Conduct, ConductLog};
pub(crate) use mistakes::{Mistake, find_mistakes};

/// The values that clients broadcast. They are too large to be taken for a message id or a counter, and fit into 32 bits.
const VALUES: Range<u32> = 731_500_000..731_500_120;

/// Number of values that their clients broadcast a second time.
const REPEATED_VALUES: usize = 4;

/// Number of broadcasts for each read before the final ones.
const READ_PERIOD: usize = 25;

/// Milliseconds between two broadcasts.
const BROADCAST_INTERVAL_MS: usize = 20;

/// The exercise for one fanout.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Exercise {
    /// The number of peers to which a node must forward a new value.
    pub(crate) fanout: u32,
}

impl Exercise {
    /// Returns the size of the cluster. Without itself and the sender, a node still has four more peers than it must choose.
    pub(crate) fn node_count(self) -> u32 {
        self.fanout + 6
    }

    pub(crate) fn value_count(self) -> usize {
        VALUES.len()
    }

    /// Returns the scenario as JSON. It has no faults. Half of the values begin at n0, so that a pattern in its choices stands out.
    pub(crate) fn to_scenario(self) -> String {
        let mut operations = Vec::new();
        for (index, value) in VALUES.chain(VALUES.take(REPEATED_VALUES)).enumerate() {
            let node = if value % 2 == 0 { 0 } else { value / 2 % self.node_count() };
            let at_ms = (index + 1) * BROADCAST_INTERVAL_MS;
            operations.push(json!({
                "at": format!("{at_ms}ms"),
                "client": node,
                "node": NodeId(node).to_string(),
                "request": { "type": "broadcast", "message": value },
            }));
            if index % READ_PERIOD == 0 {
                operations.push(json!({
                    "at": format!("{}ms", at_ms + BROADCAST_INTERVAL_MS / 2),
                    "client": node,
                    "node": NodeId(node).to_string(),
                    "request": { "type": "read" },
                }));
            }
        }

        // This is enough for nodes that flood and acknowledge each value, and soon stops those that never stop forwarding.
        let max_events = 8 * VALUES.len() as u32 * self.node_count().pow(2);
        let scenario = json!({
            "name": "exercise",
            "nodes": self.node_count(),
            "protocol": { "gossip": {} },
            "network": { "latency": "1ms" },
            "workload": { "broadcast": { "time_limit": "3s" } },
            "operations": operations,
            "settle": "10s",
            "max_events": max_events,
        });
        scenario.to_string()
    }
}
