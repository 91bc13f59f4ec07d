//! Tests of the template that a new crate does not get.

use my_node::MyNode;
use rumormill::cluster::{Cluster, ms, secs};
use rumormill::workload::lin_kv::{Request, Response};
use rumormill_tokio::Async;

fn write(value: i64) -> Request {
    Request::Write { key: 0.into(), value: value.into() }
}

#[test]
fn replicas_agree_after_a_read_has_met_a_write_that_a_crash_undoes() {
    let read = Request::Read { key: 0.into() };
    for seed in 0..8 {
        let mut cluster =
            Cluster::<Async<MyNode>>::new(3).latency(ms(1)).sync_time(ms(30)).seed(seed).start();
        cluster.isolate(1);
        cluster.send(2, write(4));
        cluster.run_for(ms(10));
        cluster.send(0, read.clone());
        cluster.run_for(ms(10));

        cluster.crash(2);
        cluster.isolate(0);
        cluster.reconnect(1);
        cluster.restart(2);
        cluster.call(2, write(1)).unwrap();

        cluster.reconnect(0);
        cluster.run_for(secs(5));
        assert_eq!(cluster.call(0, read.clone()).unwrap(), cluster.call(1, read.clone()).unwrap());
    }
}

/// Maelstrom calls a run invalid unless a request of each type succeeds.
#[test]
fn one_of_three_equal_compare_and_sets_succeeds() {
    let mut cluster = Cluster::<Async<MyNode>>::new(3).latency(ms(5)).start();
    cluster.call(0, write(1)).unwrap();
    let cas = Request::Cas { key: 0.into(), from: 1.into(), to: 2.into() };
    let requests = [0, 1, 2].map(|node| cluster.send(node, cas.clone()));
    cluster.run_for(secs(1));

    let succeeded = requests.iter().filter(|request| cluster.outcome(request) == Some(Ok(Response::CasOk)));
    assert_eq!(succeeded.count(), 1);
}
