//! The first test searches for bugs. The others control a cluster.
//! The tests are not async, because the simulator gives each node a runtime of its own.

use my_node::{Config, MyNode};
use rumormill::cluster::{Cluster, ms, secs};
use rumormill::prelude::*;
use rumormill::run::assert_all_fixed;
use rumormill::workload::lin_kv::{Request, Response};
use rumormill_tokio::Async;

/// Makes many short runs on all cores, with random requests and faults, and with new seeds each time.
/// A run that fails is shrunk, and saved in node-failures/. Commit the file: this test begins with it.
#[test]
fn all_responses_are_linearizable() {
    Test::<Async<MyNode>>::new("linearizable", |sim| {
        sim.nodes(3, Config::default()).tolerates(1);
        sim.workload().scenario(r#"{ "timeout": "2s" }"#);
    })
    .assert_pass_within(Budget::Seconds(12));
}

/// A test that fails with this cluster prints a scenario that repeats the run.
fn three_nodes() -> Cluster<Async<MyNode>> {
    let builder = Cluster::<Async<MyNode>>::new(3);
    builder.latency(ms(5)).sync_time(ms(2)).start()
}

fn write(value: i64) -> Request {
    Request::Write { key: 0.into(), value: value.into() }
}

fn read() -> Request {
    Request::Read { key: 0.into() }
}

#[test]
fn an_isolated_node_retries_until_it_has_a_majority() {
    let mut cluster = three_nodes();
    cluster.isolate(0);
    cluster.call(1, write(2)).unwrap();

    let request = cluster.send(0, read());
    cluster.run_for(ms(500));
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

/// Repeats each failure that a hunt has saved in failures/. Commit the files.
#[test]
fn saved_failures_are_fixed() {
    assert_all_fixed::<Async<MyNode>>("failures");
}
