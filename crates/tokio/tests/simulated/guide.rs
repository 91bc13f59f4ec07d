//! The example with roles of docs/guides/async.md.

use std::time::Duration;

use rumormill_node::workload::unique_ids::{Request, Response, UniqueIds};
use rumormill_tokio::prelude::*;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

/// The first node is the counter, and all others are gateways.
type Service = Roles<Async<Counter>, Async<Gateway>>;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Next,
    Id(i64),
}

struct Counter(Host<Counter>);

impl AsyncRole for Counter {
    const NAME: &str = "counter";
    const HAS_CLIENTS: bool = false;
}

impl AsyncNode for Counter {
    type Workload = UniqueIds;
    type Config = ();
    type Message = Message;
    type Durable = i64;

    async fn start(host: Host<Self>) -> Self {
        Counter(host)
    }

    async fn on_message(&self, _: NodeId, _: Message) -> Option<Message> {
        let id = self.0.disk(|next| std::mem::replace(next, *next + 1));
        self.0.sync().await;
        Some(Message::Id(id))
    }
}

struct Gateway(Host<Gateway>);

impl AsyncRole for Gateway {
    const NAME: &str = "gateway";
}

impl AsyncNode for Gateway {
    type Workload = UniqueIds;
    type Config = ();
    type Message = Message;
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        Gateway(host)
    }

    async fn on_request(&self, _: Request) -> Result<Response, Rejection> {
        let counter = self.0.nodes_of::<Service, Counter>()[0];
        let reply = timeout(Duration::from_secs(1), self.0.call(counter, Message::Next)).await?;
        let Message::Id(id) = reply else { unreachable!("the counter replies with an id") };
        Ok(Response::GenerateOk { id: id.into() })
    }
}

#[test]
fn ids_stay_unique_when_nodes_crash() {
    let scenario = r#"{
        "name": "ids", "nodes": 3, "protocol": { "service": null },
        "workload": { "unique-ids": { "rate": 10.0, "time_limit": "10s" } },
        "nemesis": { "kinds": ["crash", "partition"], "interval": "1s" }
    }"#;
    rumormill::run::assert_seeds_pass::<Service>(scenario, 0..10);
}

// Users depend on `rumormill`, which takes longer to build.
