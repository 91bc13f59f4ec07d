//! Four ways to test a node: a cluster that the test controls, a single node, fixed seeds, and random storms.

use my_node::{Config, Message, MyNode};
use rumormill::cluster::{Cluster, ms, secs};
use rumormill::node::{Effect, Node};
use rumormill::run::{assert_all_fixed, assert_seeds_pass};
use rumormill::solo::Solo;
use rumormill::strategy::{Budget, storms};
use rumormill::workload::broadcast::Request;
use rumormill::{NodeId, Value};

fn has(node: &MyNode) -> bool {
    node.durable().contains(&Value::from(42))
}

/// If it fails, it prints a scenario that repeats the run.
#[test]
fn a_value_reaches_the_other_side_after_the_partition() {
    let mut cluster = Cluster::<MyNode>::new(5).seed(7).latency(ms(20)).loss(0.1).start();
    cluster.partition([&[0, 1][..], &[2, 3, 4]]);
    cluster.call(0, Request::Broadcast { message: 42.into() }).unwrap();
    cluster.run_for(secs(2));
    assert!(!has(cluster.node(4)));
    cluster.heal();
    cluster.run_until(secs(10), |cluster| cluster.nodes().all(has)).unwrap();
}

/// Node 0 of a cluster of five.
fn one() -> Solo<MyNode> {
    Solo::new(Config::default(), NodeId(0), 5, 7)
}

#[test]
fn a_node_forwards_a_value_once() {
    let mut node = one();
    let tell = Message::Tell { message: Value::from(42), hops: 1 };
    let sent = |effects: Vec<_>| effects.iter().filter(|effect| matches!(effect, Effect::Send(..))).count();
    assert_eq!(sent(node.message(NodeId(1), tell.clone())), 3, "to three peers");
    assert_eq!(sent(node.message(NodeId(2), tell)), 0, "the value is known");
}

#[test]
fn a_value_survives_a_crash() {
    let mut node = one();
    node.request(Request::Broadcast { message: Value::from(42) });
    node.crash_and_restart();
    assert!(has(node.node()));
}

const STORM: &str = include_str!("../storm.json");

/// If it fails, it prints a diagram of the smallest run that fails for the same reason, and a test that
/// repeats it.
#[test]
fn the_scenario_passes() {
    assert_seeds_pass::<MyNode>(STORM, 0..10);
}

/// Makes many short runs on all cores, with new seeds each time, and with dense faults of the kinds that
/// storm.json lists. A run that fails is shrunk, and saved in failures/.
#[test]
fn any_storm_passes() {
    storms::<MyNode>(STORM).assert_pass_within(Budget::Seconds(12));
}

/// Repeats each failure that a test or a hunt has saved, also with other timing. Commit the files.
#[test]
fn saved_failures_are_fixed() {
    assert_all_fixed::<MyNode>("failures");
}
