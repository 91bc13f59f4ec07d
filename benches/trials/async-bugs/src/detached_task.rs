//! A set that acknowledges an element when a task has stored it on a majority. Gossip reaches the rest.
//!
//! The bug: after a timeout it reports that the add had no effect, as if dropping the task's handle undid it.

use std::time::Duration;

use rumormill_node::workload::g_set::{GSet, Request, Response};
use rumormill_tokio::prelude::*;
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};

const DEADLINE: Duration = Duration::from_secs(1);
const RETRY: Duration = Duration::from_millis(400);
const GOSSIP: Duration = Duration::from_millis(500);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Store { element: Value },
    Stored,
    Gossip { elements: Vec<Value> },
}

pub struct QuorumSet {
    host: Host<QuorumSet>,
}

impl AsyncNode for QuorumSet {
    type Workload = GSet;
    type Config = crate::Config;
    type Message = Message;
    type Durable = Vec<Value>;

    async fn start(host: Host<Self>) -> Self {
        tokio::spawn(gossip(host.clone()));
        QuorumSet { host }
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        let Request::Add { element } = request else {
            let value = self.host.disk(|disk| disk.iter().cloned().collect());
            self.host.sync().await;
            return Ok(Response::ReadOk { value });
        };

        let task = tokio::spawn(replicate(self.host.clone(), element));
        match timeout(DEADLINE, task).await {
            Ok(Ok(())) => Ok(Response::AddOk),
            Err(_) if self.host.config().bug => reject(ErrorCode::TemporarilyUnavailable, "cancelled"),
            _ => reject(ErrorCode::Timeout, "no majority has replied yet"),
        }
    }

    async fn on_message(&self, _: NodeId, message: Message) -> Option<Message> {
        let mut elements = match message {
            Message::Store { element } => vec![element],
            Message::Gossip { elements } => elements,
            Message::Stored => return None,
        };
        self.host.disk(|disk| {
            elements.retain(|element| !disk.contains(element));
            disk.extend(elements);
        });
        self.host.sync().await;
        Some(Message::Stored)
    }
}

async fn replicate(host: Host<QuorumSet>, element: Value) {
    let majority = host.nodes().majority() as usize;
    loop {
        let replies = host.call_all(host.nodes().iter(), Message::Store { element: element.clone() });
        if timeout(RETRY, replies.take(majority)).await.is_ok() {
            return;
        }
    }
}

async fn gossip(host: Host<QuorumSet>) {
    loop {
        sleep(GOSSIP).await;
        for peer in host.peers() {
            host.send(peer, Message::Gossip { elements: host.disk(|disk| disk.clone()) });
        }
    }
}
