//! A set with an outbox on disk. One task for each peer pushes new elements, and sleeps until there are more.
//!
//! The bug: `notify_waiters` wakes only a task that waits already, so a busy pusher misses an element.

use std::sync::Arc;
use std::time::Duration;

use rumormill_node::workload::g_set::{GSet, Request, Response};
use rumormill_tokio::prelude::*;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tokio::time::timeout;

const RETRY: Duration = Duration::from_millis(500);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Push { elements: Vec<Value> },
    Pushed,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    outbox: Vec<Value>,
    all: Vec<Value>,
}

pub struct Outbox {
    host: Host<Outbox>,
    pushers: Vec<Arc<Notify>>,
}

impl AsyncNode for Outbox {
    type Workload = GSet;
    type Config = crate::Config;
    type Message = Message;
    type Durable = Disk;

    async fn start(host: Host<Self>) -> Self {
        let mut pushers = Vec::new();
        for peer in host.peers() {
            let wakeup = Arc::new(Notify::new());
            tokio::spawn(push(host.clone(), peer, Arc::clone(&wakeup)));
            pushers.push(wakeup);
        }
        Outbox { host, pushers }
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        let Request::Add { element } = request else {
            let value = self.host.disk(|disk| disk.all.iter().cloned().collect());
            self.host.sync().await;
            return Ok(Response::ReadOk { value });
        };

        self.host.disk(|disk| disk.outbox.push(element.clone()));
        store(&self.host, vec![element]).await;
        for pusher in &self.pushers {
            if self.host.config().bug {
                pusher.notify_waiters();
            } else {
                pusher.notify_one();
            }
        }
        Ok(Response::AddOk)
    }

    async fn on_message(&self, _: NodeId, message: Message) -> Option<Message> {
        let Message::Push { elements } = message else { return None };
        store(&self.host, elements).await;
        Some(Message::Pushed)
    }
}

async fn store(host: &Host<Outbox>, elements: Vec<Value>) {
    host.disk(|disk| {
        for element in elements {
            if !disk.all.contains(&element) {
                disk.all.push(element);
            }
        }
    });
    host.sync().await;
}

async fn push(host: Host<Outbox>, peer: NodeId, wakeup: Arc<Notify>) {
    let mut pushed = 0;
    loop {
        let elements = host.disk(|disk| disk.outbox[pushed..].to_vec());
        let count = elements.len();
        if count > 0 {
            // A peer must get nothing that a crash can remove from the outbox.
            host.sync().await;
            if timeout(RETRY, host.call(peer, Message::Push { elements })).await.is_err() {
                continue;
            }
            pushed += count;
        }
        wakeup.notified().await;
    }
}
