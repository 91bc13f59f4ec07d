//! A run that needs the bug `unsynced_query`, which a hunt rarely finds.

use rumormill::cluster::{Cluster, ms, secs};
use rumormill::node::Node;
use rumormill::workload::model::Linearizable;
use rumormill_tokio::Async;

#[path = "../src/register.rs"]
mod register;
#[path = "../src/with_handlers.rs"]
mod with_handlers;
#[path = "../src/with_tokio.rs"]
mod with_tokio;

use register::{Bugs, Register, Request};

const READ: Request = Request::Access { written: None };

/// Returns whether two nodes disagree after a read has met a write that a crash undoes.
fn has_conflict<N: Node<Workload = Linearizable<Register>, Config = Bugs>>(bugs: &Bugs) -> bool {
    (0..8).any(|seed| {
        let mut cluster =
            Cluster::<N>::new(3).config(bugs).latency(ms(1)).sync_time(ms(30)).seed(seed).start();
        cluster.isolate(1);
        cluster.send(2, Request::Access { written: Some(4) });
        cluster.run_for(ms(10));
        cluster.send(0, READ);
        cluster.run_for(ms(10));

        cluster.crash(2);
        cluster.isolate(0);
        cluster.reconnect(1);
        cluster.restart(2);
        cluster.call(2, Request::Access { written: Some(1) }).unwrap();

        cluster.reconnect(0);
        cluster.run_for(secs(1));
        cluster.call(0, READ).unwrap() != cluster.call(1, READ).unwrap()
    })
}

#[test]
fn only_an_async_node_with_the_bug_uses_a_tag_twice() {
    let bug = Bugs { unsynced_query: true, ..Bugs::default() };
    assert!(has_conflict::<Async<with_tokio::Abd>>(&bug));
    assert!(!has_conflict::<Async<with_tokio::Abd>>(&Bugs::default()));
    assert!(!has_conflict::<with_handlers::Abd>(&bug));
}
