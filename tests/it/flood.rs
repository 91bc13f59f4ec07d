//! Flood sends the computed number of messages in a calm network, and delivers everything after any storm.

use rumormill::id::ClientId;
use rumormill::sim::Counters;
use rumormill::time::{Span, Time};
use rumormill::workload::broadcast::Request;
use rumormill::workload::{Operation, Phase, ReadOrWrite};
use rumormill_engine::sim::network::{Latency, NetworkConfig};
use rumormill_engine::sim::{RunOutcome, Setup, Sim};
use rumormill_node::base::topology::Topology;
use rumormill_node::id::NodeId;
use rumormill_node::value::Value;
use rumormill_protocols::flood::{Config, Flood, Overlay};
use support::choose_size;

const NODES: u32 = 25;
const ADDS: u32 = 40;

fn without_retries() -> Config {
    Config { retry: None, ..Config::default() }
}

fn tree(branches: u32) -> Overlay {
    Overlay::Tree(branches.try_into().unwrap())
}

/// Runs forty broadcasts over four seconds.
/// No answer takes a second, and at the end all nodes have all values.
fn run_without_faults(seed: u64, topology: Topology, config: Config) -> Counters {
    let broadcast = |number: u32| Operation {
        at: Time::ZERO + Span::from_millis(3_000 + 97 * u64::from(number)),
        client: ClientId(number % NODES),
        node: NodeId(number * 7 % NODES),
        request: Request::Broadcast { message: Value::from(i64::from(number)) },
        effect: ReadOrWrite::Changes,
        phase: Phase::Storm,
    };

    let latency = Latency::Uniform { min: Span::from_nanos(1), max: Span::from_millis(200) };
    let mut sim = Sim::new(
        Setup {
            topology,
            network: NetworkConfig { latency, ..NetworkConfig::default() },
            operations: (0..ADDS).map(broadcast).collect(),
            workers: NODES,
            storm_end: Time::ZERO + Span::from_secs(8),
            end: Time::ZERO + Span::from_secs(60),
            ..Setup::<Flood>::new(seed, NODES, config)
        },
        (),
    );

    assert_eq!(sim.run(), RunOutcome::Done);
    for node in (0..NODES).map(NodeId) {
        let disk = serde_json::to_value(rumormill::node::Node::durable(sim.node(node).unwrap())).unwrap();
        assert_eq!(disk["values"].as_array().unwrap().len(), ADDS as usize, "{node}");
    }
    sim.counters()
}

#[test]
fn without_faults_flood_sends_one_message_per_value_and_link() {
    let given = Overlay::Given;
    for (topology, overlay, each) in [
        (Topology::Line, given, 24),
        (Topology::Tree4, given, 24),
        (Topology::Grid, given, 56),
        (Topology::Total, given, 576),
        (Topology::Grid, Overlay::Star, 24),
        (Topology::Total, tree(4), 24),
        (Topology::Line, tree(1), 24),
    ] {
        for seed in 0..choose_size(1, 8, 50) {
            let config = Config { overlay, ..without_retries() };
            let sent = run_without_faults(seed, topology, config).sent;
            assert_eq!(sent, each * u64::from(ADDS), "{topology:?} {overlay:?} blind, seed {seed}");
            let config = Config { overlay, ..Config::default() };
            let sent = run_without_faults(seed, topology, config).sent;
            assert_eq!(sent, 2 * each * u64::from(ADDS), "{topology:?} {overlay:?}, seed {seed}");
        }
    }
}

#[test]
fn a_tree_overlay_equals_the_tree_topology() {
    let sim = |topology, overlay| run_without_faults(3, topology, Config { overlay, ..Config::default() });
    assert_eq!(sim(Topology::Tree4, Overlay::Given), sim(Topology::Line, tree(4)));
}

#[test]
fn batching_joins_values_into_one_message() {
    let sent = |overlay, batch, hub_batch: Option<u64>| {
        let hub_batch = hub_batch.map(Span::from_millis);
        let config = Config { overlay, batch: Span::from_millis(batch), hub_batch, ..without_retries() };
        run_without_faults(5, Topology::Grid, config).sent
    };

    for overlay in [Overlay::Given, Overlay::Star, tree(4)] {
        let counts = [0, 200, 1_000].map(|batch| sent(overlay, batch, None));
        assert!(counts[1] * 10 < counts[0] * 9 && counts[2] * 3 < counts[1] * 2, "{overlay:?}: {counts:?}");
    }

    // Each value once to the hub (except the values that clients sent to it), and one message per link for
    // each flush.
    let sent = sent(Overlay::Star, 0, Some(10_000));
    let handed = u64::from(ADDS / NODES) + 1;
    assert_eq!(sent, u64::from(ADDS) - handed + u64::from(NODES - 1));
}
