//! A gossiped set with two actors. The core passes new elements to the writer, and publishes each when the
//! writer reports that it is on disk.
//!
//! The bug: these reports go to the core's bounded inbox, so each actor can wait for the other.

use std::time::Duration;

use rumormill_node::workload::g_set::{GSet, Request, Response};
use rumormill_tokio::prelude::*;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, watch};
use tokio::time::sleep;

const CAPACITY: usize = 8;
const GOSSIP: Duration = Duration::from_millis(200);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Gossip { elements: Vec<Value> },
}

enum Command {
    Add(Value),
    Stored(Value),
}

pub struct Actors {
    inbox: mpsc::Sender<Command>,
    published: watch::Receiver<Vec<Value>>,
}

impl AsyncNode for Actors {
    type Workload = GSet;
    type Config = crate::Config;
    type Message = Message;
    type Durable = Vec<Value>;

    async fn start(host: Host<Self>) -> Self {
        host.sync().await;
        let mut seen = host.disk(|disk| disk.clone());
        let (publisher, published) = watch::channel(seen.clone());
        let (inbox, mut commands) = mpsc::channel(CAPACITY);
        let (writer, mut writes) = mpsc::channel(CAPACITY);
        let (reporter, mut reports) = mpsc::unbounded_channel();
        tokio::spawn(gossip(host.clone(), published.clone()));

        tokio::spawn(async move {
            loop {
                let command = tokio::select! {
                    Some(command) = commands.recv() => command,
                    Some(report) = reports.recv() => report,
                    else => break,
                };
                match command {
                    Command::Add(element) if seen.contains(&element) => {}
                    Command::Add(element) => {
                        seen.push(element.clone());
                        writer.send(element).await.expect("the writer runs");
                    }
                    Command::Stored(element) => publisher.send_modify(|set| set.push(element)),
                }
            }
        });

        let core = inbox.clone();
        tokio::spawn(async move {
            while let Some(element) = writes.recv().await {
                host.disk(|disk| disk.push(element.clone()));
                host.sync().await;
                if host.config().bug {
                    core.send(Command::Stored(element)).await.expect("the core runs");
                } else {
                    reporter.send(Command::Stored(element)).expect("the core runs");
                }
            }
        });
        Actors { inbox, published }
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        let Request::Add { element } = request else {
            return Ok(Response::ReadOk { value: self.published.borrow().iter().cloned().collect() });
        };
        self.inbox.send(Command::Add(element.clone())).await.expect("the core runs");
        self.published.clone().wait_for(|set| set.contains(&element)).await.expect("the core runs");
        Ok(Response::AddOk)
    }

    async fn on_message(&self, _: NodeId, Message::Gossip { mut elements }: Message) -> Option<Message> {
        elements.retain(|element| !self.published.borrow().contains(element));
        for element in elements {
            self.inbox.send(Command::Add(element)).await.expect("the core runs");
        }
        None
    }
}

async fn gossip(host: Host<Actors>, published: watch::Receiver<Vec<Value>>) {
    loop {
        sleep(GOSSIP).await;
        for peer in host.peers() {
            host.send(peer, Message::Gossip { elements: published.borrow().clone() });
        }
    }
}
