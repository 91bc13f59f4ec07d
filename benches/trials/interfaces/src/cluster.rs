//! One small test, with a `Cluster` and with a bare loop: a value is added during a partition, and must
//! reach the other side only after that has healed.

use std::collections::VecDeque;

use rumormill::cluster::{Cluster, ms, secs};
use rumormill::node::{Effect, EffectOf};
use rumormill::prelude::*;
use rumormill::solo::Solo;
use rumormill::workload::g_set::Request;

use crate::set::{Config, Message, Replica};

const NODE_COUNT: u32 = 5;
/// The nodes below this number are on one side of the partition.
const MINORITY: u32 = 2;
const RETRY_MILLIS: u64 = 500;
const RETRY_INTERVAL: Span = ms(RETRY_MILLIS);
const CONFIG: Config = Config { retry_interval: Some(RETRY_INTERVAL) };
const RETRIES_IN_PARTITION: u64 = 4;

fn add() -> Request {
    Request::Add { element: 42.into() }
}

fn has_value(node: &Replica) -> bool {
    node.0.contains(&42.into())
}

pub(crate) fn test_with_cluster() {
    let mut cluster = Cluster::<Replica>::new(NODE_COUNT).config(&CONFIG).latency(ms(20)).start();
    cluster.partition([&[0, 1][..], &[2, 3, 4]]);
    cluster.call(0, add()).expect("the node accepts the value");
    cluster.run_for(ms(RETRY_MILLIS * RETRIES_IN_PARTITION + 100));
    assert!(has_value(cluster.node(1)) && !has_value(cluster.node(4)));

    cluster.heal();
    cluster.run_until(secs(10), |cluster| cluster.nodes().all(has_value)).expect("the value spreads");
}

/// Nodes whose messages wait in one queue. It has no latency, and checks nothing.
struct BareLoop {
    nodes: Vec<Solo<Replica>>,
    in_flight: VecDeque<(NodeId, NodeId, Message)>,
    is_partitioned: bool,
}

impl BareLoop {
    fn send(&mut self, from: NodeId, effects: Vec<EffectOf<Replica>>) {
        for effect in effects {
            if let Effect::Send(to, message) = effect
                && (!self.is_partitioned || (from.0 < MINORITY) == (to.0 < MINORITY))
            {
                self.in_flight.push_back((from, to, message));
            }
        }
    }

    fn deliver_all(&mut self) {
        while let Some((from, to, message)) = self.in_flight.pop_front() {
            let effects = self.nodes[to.0 as usize].message(from, message);
            self.send(to, effects);
        }
    }

    fn retry(&mut self) {
        for id in 0..NODE_COUNT {
            for (_, effects) in self.nodes[id as usize].elapse(RETRY_INTERVAL) {
                self.send(NodeId(id), effects);
            }
        }
        self.deliver_all();
    }
}

pub(crate) fn test_with_bare_loop() {
    let nodes = (0..NODE_COUNT).map(|id| Solo::new(CONFIG, NodeId(id), NODE_COUNT, 0)).collect();
    let mut cluster = BareLoop { nodes, in_flight: VecDeque::new(), is_partitioned: true };
    let effects = cluster.nodes[0].request(add());
    cluster.send(NodeId(0), effects);
    cluster.deliver_all();
    for _ in 0..RETRIES_IN_PARTITION {
        cluster.retry();
    }
    assert!(has_value(cluster.nodes[1].node()) && !has_value(cluster.nodes[4].node()));

    cluster.is_partitioned = false;
    cluster.retry();
    assert!(cluster.nodes.iter().all(|solo| has_value(solo.node())));
}
