//! Roles, settings, invariants, and a `start` that takes time.

use rumormill::cluster::{Cluster, ms};
use rumormill::node::Node as _;
use rumormill::workload::unique_ids::{Request, Response, UniqueIds};
use rumormill_tokio::prelude::*;
use serde::{Deserialize, Serialize};

use crate::script::{assert_says, catch_failure, sleep_ms};

type Team = Roles<Async<Counter>, Async<Gateway>>;

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
#[serde(default)]
struct Config {
    step: i64,
}

struct Counter(Host<Counter>);
struct Gateway(Host<Gateway>);

impl AsyncNode for Counter {
    type Workload = UniqueIds;
    type Config = Config;
    type Message = i64;
    type Durable = i64;

    async fn start(host: Host<Self>) -> Self {
        sleep_ms(100).await;
        Counter(host)
    }

    async fn on_message(&self, _: NodeId, step: i64) -> Option<i64> {
        let id = self.0.disk(|next| std::mem::replace(next, *next + step));
        self.0.sync().await;
        Some(id)
    }

    fn inspect_state(&self) -> impl Serialize {
        self.0.disk(|next| *next)
    }

    fn invariants() -> Invariants<Async<Self>> {
        Invariants::<Async<Self>>::new()
            .monotonic_across_restarts("the counter grows", |node| node.0.disk(|next| *next), i64::le)
            .always("the counter is up or down", |view| view.nodes().count() + view.down_nodes().count() == 1)
    }
}

impl AsyncNode for Gateway {
    type Workload = UniqueIds;
    type Config = Config;
    type Message = i64;
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        Gateway(host)
    }

    async fn on_request(&self, _: Request) -> Result<Response, Rejection> {
        assert_eq!(self.0.nodes_of::<Team, Gateway>(), [NodeId(1), NodeId(2)]);
        let id = self.0.call(self.0.nodes_of::<Team, Counter>()[0], self.0.config().step).await;
        Ok(Response::GenerateOk { id: id.into() })
    }

    fn invariants() -> Invariants<Async<Self>> {
        Invariants::<Async<Self>>::new().always("other roles see only started nodes", |view| {
            view.nodes_of::<Async<Counter>>().all(|(_, node)| node.started().is_some())
        })
    }
}

impl AsyncRole for Counter {
    const NAME: &'static str = "counter";
    const HAS_CLIENTS: bool = false;
}

impl AsyncRole for Gateway {
    const NAME: &'static str = "gateway";
}

#[test]
fn calls_and_invariants_wait_until_a_node_has_started() {
    let mut cluster = Cluster::<Team>::new(3).config(&Config { step: 5 }).latency(ms(1)).start();
    assert_eq!(cluster.call(1, Request::Generate), Ok(Response::GenerateOk { id: 0.into() }));
    cluster.crash(0);
    cluster.restart(0);
    assert_eq!(cluster.call(2, Request::Generate), Ok(Response::GenerateOk { id: 5.into() }));
    assert_eq!(serde_json::json!(cluster.node(0).inspect_state()), 10);
}

#[test]
fn a_broken_invariant_fails_the_run() {
    let text = catch_failure(|| {
        let mut cluster = Cluster::<Team>::new(3).config(&Config { step: -1 }).start();
        cluster.run_for(ms(200));
        _ = cluster.call(1, Request::Generate);
    });
    assert_says(&text, &["the counter grows", "now has -1"]);
}
