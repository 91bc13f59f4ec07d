//! A replicated key-value store as async code on tokio: the register of Attiya, Bar-Noy and Dolev (ABD).
//!
//! Each request has two rounds. The node asks a majority for the newest version of the key, and then stores a
//! version on a majority. Any two majorities share a node, so no request misses an earlier one.
//!
//! To see a failure, remove the `sync` in `on_message`, and run `cargo test`.

use std::collections::BTreeMap;
use std::time::Duration;

use rumormill_node::workload::lin_kv::{LinKv, Request, Response};
use rumormill_tokio::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

/// The settings, which a scenario has under `protocol`.
#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// How long the first attempt of a round waits for a majority. Each further one waits twice as long.
    pub retry: Span,
    /// The number of attempts after which a request fails.
    pub attempts: u32,
}

impl Default for Config {
    fn default() -> Config {
        Config { retry: Span::from_millis(100), attempts: 4 }
    }
}

/// A value of a key.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Version {
    /// A counter and the number of the node that wrote the value. The higher tag is the newer one.
    pub tag: (u64, u32),
    /// `None` before the first write.
    pub value: Option<Value>,
}

/// The calls between nodes, each followed by its reply.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Query { key: String },
    Has { version: Version },
    Store { key: String, version: Version },
    Stored,
}

/// A replica, which also coordinates the requests of its clients.
pub struct MyNode {
    host: Host<MyNode>,
}

impl AsyncNode for MyNode {
    const ABOUT: &'static str = "A register that reads from and writes to majorities, on tokio.";

    type Workload = LinKv;
    type Config = Config;
    type Message = Message;
    type Durable = BTreeMap<String, Version>;

    async fn start(host: Host<Self>) -> Self {
        MyNode { host }
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        match request {
            Request::Read { key } => self.read(key.to_string()).await,
            Request::Write { key, value } => self.write(key.to_string(), value).await,
            Request::Cas { .. } => reject(ErrorCode::NotSupported, "compare-and-set needs consensus"),
        }
    }

    async fn on_message(&self, _: NodeId, message: Message) -> Option<Message> {
        match message {
            Message::Query { key } => Some(Message::Has { version: self.load(&key) }),
            Message::Store { key, version } => {
                self.keep_newer(&key, version);
                self.host.sync().await;
                Some(Message::Stored)
            }
            Message::Has { .. } | Message::Stored => None,
        }
    }
}

impl MyNode {
    async fn read(&self, key: String) -> Result<Response, Rejection> {
        let version = self.find_newest(&key).await?;

        // An unfinished write may have reached only one node. Later reads must see it, too.
        self.call_majority(Message::Store { key, version: version.clone() }).await?;
        match version.value {
            Some(value) => Ok(Response::ReadOk { value }),
            None => reject(ErrorCode::KeyDoesNotExist, "the key has no value"),
        }
    }

    async fn write(&self, key: String, value: Value) -> Result<Response, Rejection> {
        let newest = self.find_newest(&key).await?;

        // This node must never use a tag twice: not for a concurrent write, and not after a crash.
        let (counter, _) = newest.tag.max(self.load(&key).tag);
        let version = Version { tag: (counter + 1, self.host.me().0), value: Some(value) };
        self.keep_newer(&key, version.clone());
        self.host.sync().await;

        self.call_majority(Message::Store { key, version }).await?;
        Ok(Response::WriteOk)
    }

    async fn find_newest(&self, key: &str) -> Result<Version, Rejection> {
        let mut newest = Version::default();
        for (_, reply) in self.call_majority(Message::Query { key: key.to_owned() }).await? {
            if let Message::Has { version } = reply
                && version.tag > newest.tag
            {
                newest = version;
            }
        }
        Ok(newest)
    }

    /// Calls all nodes, including this one, and returns the replies of the first majority.
    async fn call_majority(&self, message: Message) -> Result<Vec<(NodeId, Message)>, Rejection> {
        let nodes = self.host.nodes();
        let mut limit = Duration::from(self.host.config().retry);
        for _ in 0..self.host.config().attempts {
            let replies = self.host.call_all(nodes.iter(), message.clone());
            if let Ok(replies) = timeout(limit, replies.take(nodes.majority() as usize)).await {
                return Ok(replies);
            }
            limit = limit.saturating_mul(2);
        }

        // This code tells the client that a write may or may not have happened.
        reject(ErrorCode::Timeout, "no majority has replied")
    }

    fn load(&self, key: &str) -> Version {
        self.host.disk(|disk| disk.get(key).cloned().unwrap_or_default())
    }

    fn keep_newer(&self, key: &str, version: Version) {
        if version.tag > self.load(key).tag {
            self.host.disk(|disk| disk.insert(key.to_owned(), version));
        }
    }
}
