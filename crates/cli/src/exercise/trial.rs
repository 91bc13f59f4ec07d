//! The runs that a solution gets: a cluster without faults, and the requests of its clients.

use std::ops::Range;

use rumormill_node::base::text::format_count;
use rumormill_node::id::NodeId;
use rumormill_node::time::{Span, Time};
use serde_json::{Value, json};

/// The values whose way through a cluster is followed. They are too large to be taken for a message id or a
/// counter, and fit into 32 bits.
pub(super) const VALUES: Range<u32> = 731_500_000..731_500_120;

/// Number of values that their clients broadcast a second time.
const REPEATED_VALUES: usize = 4;

/// Number of broadcasts for each read before the final ones.
const READ_PERIOD: usize = 25;

/// Time between two broadcasts. It is prime in milliseconds, so they fall into all phases of a node's rounds.
const BROADCAST_INTERVAL: Span = Span::from_millis(83);

/// Maximum time for which a node may keep a value before it forwards it.
pub(super) const MAX_FORWARDING_DELAY: Span = Span::from_millis(5_100);

/// How long a client waits, as in most samples.
const TIMEOUT: Span = Span::from_secs(5);

/// A request that the client of a node sends, as soon as its earlier requests have ended.
#[derive(Clone, Debug)]
pub(crate) struct PlannedRequest {
    pub(crate) at: Time,
    pub(crate) node: NodeId,
    pub(crate) body: Value,
}

/// One run of a solution.
#[derive(Clone, Debug)]
pub(crate) struct Trial {
    /// What reports call it.
    pub(super) name: String,
    /// The numbers of the nodes. They begin at 0, or at 1 as in the samples.
    pub(super) nodes: Range<u32>,
    pub(crate) requests: Vec<PlannedRequest>,
    timeout: Span,
}

pub(super) fn broadcast(value: impl Into<Value>) -> Value {
    json!({ "type": "broadcast", "message": value.into() })
}

pub(super) fn read() -> Value {
    json!({ "type": "read" })
}

impl Trial {
    /// Returns a trial in which n1 gets these requests, one after the other.
    pub(super) fn of_requests(name: &str, node_count: u32, bodies: Vec<Value>) -> Trial {
        let plan = |(millis, body)| PlannedRequest {
            at: Time::ZERO + Span::from_millis(millis),
            node: NodeId(1),
            body,
        };
        let requests = (1..).zip(bodies).map(plan).collect();
        Trial { name: name.to_owned(), nodes: 1..node_count + 1, requests, timeout: TIMEOUT }
    }

    /// Returns a trial of one node with requests that take some computing.
    pub(super) fn of_questions(bodies: Vec<Value>) -> Trial {
        let name = format_count(bodies.len() as u64, "request");
        Trial { timeout: TIMEOUT + TIMEOUT, ..Trial::of_requests(&name, 1, bodies) }
    }

    /// Returns the requests for which the second exercise defines no result.
    pub(super) fn of_open_cases() -> Trial {
        Trial::of_questions(vec![
            json!({ "type": "calc_fanout", "nodes": 1, "target_prob": 0.99, "rounds": 5 }),
            json!({ "type": "simulate_gossip", "nodes": 3, "fanout": 5, "rounds": 5, "trials": 10 }),
            json!({ "type": "simulate_gossip", "nodes": 1, "fanout": 2, "rounds": 5, "trials": 10 }),
        ])
    }

    /// Returns a cluster in which a node has four more peers than it must choose, even without the sender.
    pub(super) fn of_large_cluster(fanout: u32) -> Trial {
        Trial::of_broadcasts(fanout + 6, VALUES.len())
    }

    /// Returns clusters in which a node has fewer peers than its fanout, at least without the sender.
    pub(super) fn list_small_clusters(fanout: u32) -> [Trial; 3] {
        let alone = vec![read(), broadcast(7), broadcast(0), read(), broadcast(7), broadcast(-3), read()];
        [
            Trial::of_requests("1 node", 1, alone),
            Trial::of_broadcasts(2, 6),
            Trial::of_broadcasts(fanout.max(2) + 1, 6),
        ]
    }

    /// Half of the values begin at n0, so that a pattern in its choices stands out.
    fn of_broadcasts(node_count: u32, value_count: usize) -> Trial {
        let mut requests = Vec::new();
        let mut at = Time::ZERO;
        for (index, value) in VALUES.take(value_count).chain(VALUES.take(REPEATED_VALUES)).enumerate() {
            let node = NodeId(if value % 2 == 0 { 0 } else { value / 2 % node_count });
            at = at + BROADCAST_INTERVAL;
            requests.push(PlannedRequest { at, node, body: broadcast(value) });
            if index % READ_PERIOD == 0 {
                requests.push(PlannedRequest { at: at + Span::from_millis(10), node, body: read() });
            }
        }

        let at = at + MAX_FORWARDING_DELAY;
        requests.extend((0..node_count).map(|node| PlannedRequest { at, node: NodeId(node), body: read() }));
        Trial { name: format!("{node_count} nodes"), nodes: 0..node_count, requests, timeout: TIMEOUT }
    }

    pub(super) fn node_ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        self.nodes.clone().map(NodeId)
    }

    /// Returns the time of the last request.
    pub(super) fn end(&self) -> Time {
        self.requests.last().map_or(Time::ZERO, |request| request.at)
    }

    /// Returns the scenario as JSON. It lacks the requests, because no workload knows all of them.
    pub(crate) fn to_scenario(&self) -> String {
        // This is enough for nodes that flood and acknowledge each value, and soon stops endless forwarding.
        let max_events = 8 * VALUES.len() as u32 * self.nodes.end.max(4).pow(2);
        let scenario = json!({
            "name": "exercise",
            "nodes": self.nodes.end,
            "absent": (0..self.nodes.start).map(|node| NodeId(node).to_string()).collect::<Vec<_>>(),
            "protocol": { "gossip": {} },
            "network": { "latency": "1ms" },
            "workload": { "broadcast": { "time_limit": self.end().since(Time::ZERO) + BROADCAST_INTERVAL } },
            "operations": [],
            "timeout": self.timeout,
            "settle": "0s",
            "max_events": max_events,
        });
        scenario.to_string()
    }
}
