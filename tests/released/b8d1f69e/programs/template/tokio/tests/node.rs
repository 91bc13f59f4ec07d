//! Two ways to test an async node: a cluster that the test controls, and a search with the faults of
//! storm.json. `rumormill::Test` cannot run an async node.
//! The tests are not async, because the simulator gives each node a runtime of its own.

use my_node::MyNode;
use rumormill::cluster::{Cluster, ms, secs};
use rumormill::run::assert_all_fixed;
use rumormill::strategy::{Budget, storms};
use rumormill::workload::lin_kv::{Request, Response};
use rumormill_tokio::Async;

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

/// Makes many short runs on all cores, with new seeds each time, and with dense faults of the kinds that
/// storm.json lists. A run that fails is shrunk, and saved in failures/.
#[test]
fn any_storm_passes() {
    storms::<Async<MyNode>>(include_str!("../storm.json")).assert_pass_within(Budget::Seconds(12));
}

/// Repeats each failure that a test or a hunt has saved, also with other timing. Commit the files.
#[test]
fn saved_failures_are_fixed() {
    assert_all_fixed::<Async<MyNode>>("failures");
}
