//! The first test searches for bugs. The others control a cluster, and test a single node.

use my_node::{Config, Message, MyNode};
use rumormill::cluster::{Cluster, ms, secs};
use rumormill::node::Effect;
use rumormill::prelude::*;
use rumormill::run::assert_all_fixed;
use rumormill::solo::Solo;
use rumormill::workload::broadcast::Request;

/// Makes many short runs on all cores, with random requests and faults, and with new seeds each time.
/// A run that fails is shrunk, and saved in node-failures/. Commit the file: this test begins with it.
#[test]
fn every_value_reaches_every_node() {
    Test::<MyNode>::new("broadcast", |sim| {
        sim.nodes(5, Config::default());
        sim.workload();
    })
    .assert_pass_within(Budget::Seconds(12));
}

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

/// Repeats each failure that a hunt has saved in failures/. Commit the files.
#[test]
fn saved_failures_are_fixed() {
    assert_all_fixed::<MyNode>("failures");
}
