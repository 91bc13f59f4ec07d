//! The first test searches for bugs. The others control a cluster, and try every combination of a few faults.

use my_node::{Config, MyNode};
use rumormill::cluster::{Cluster, ms, secs};
use rumormill::explore::{Bounds, Kind, explore};
use rumormill::prelude::*;
use rumormill::run::{assert_all_fixed, of};
use rumormill::workload::lin_kv::{Request, Response};

/// Makes many short runs on all cores, with random requests and faults, and with new seeds each time.
/// A run that fails is shrunk, and saved in node-failures/. Commit the file: this test begins with it.
#[test]
fn all_responses_are_linearizable() {
    Test::<MyNode>::new("linearizable", |sim| {
        sim.nodes(3, Config::default()).tolerates(1);
        sim.workload();
    })
    .assert_pass_within(Budget::Seconds(12));
}

/// A test that fails with this cluster prints a scenario that repeats the run.
fn three_nodes() -> Cluster<MyNode> {
    let builder = Cluster::<MyNode>::new(3);
    builder.latency(ms(5)).sync_time(ms(2)).start()
}

fn write(value: i64) -> Request {
    Request::Write { key: 0.into(), value: value.into() }
}

fn read() -> Request {
    Request::Read { key: 0.into() }
}

#[test]
fn an_isolated_node_does_not_return_a_stale_value() {
    let mut cluster = three_nodes();
    cluster.call(0, write(1)).unwrap();
    cluster.isolate(0);
    cluster.call(1, write(2)).unwrap();

    let request = cluster.send(0, read());
    cluster.run_for(secs(1));
    assert_eq!(cluster.outcome(&request), None, "n0 has no majority");

    cluster.reconnect(0);
    let outcome = cluster.wait_for(secs(1), |cluster| cluster.outcome(&request));
    assert_eq!(outcome.unwrap(), Ok(Response::ReadOk { value: 2.into() }));
}

#[test]
fn a_write_survives_a_crash_of_all_nodes() {
    let mut cluster = three_nodes();
    cluster.call(0, write(1)).unwrap();
    for node in 0..3 {
        cluster.crash(node);
    }
    for node in 1..3 {
        cluster.restart(node);
    }
    assert_eq!(cluster.call(1, read()), Ok(Response::ReadOk { value: 1.into() }));
}

/// Records a run, and repeats it with every combination of up to two faults.
#[test]
fn a_write_survives_any_two_faults() {
    let mut cluster = three_nodes();
    cluster.call(0, write(1)).unwrap();
    cluster.run_for(secs(2));
    cluster.call(1, read()).unwrap();
    let bounds = Bounds::new(2, [Kind::Lose, Kind::Crash]);
    explore(of::<MyNode>(), &cluster.scenario(), &bounds).assert_survived();
}

/// Repeats each failure that a hunt or `explore` has saved in failures/. Commit the files.
#[test]
fn saved_failures_are_fixed() {
    assert_all_fixed::<MyNode>("failures");
}
