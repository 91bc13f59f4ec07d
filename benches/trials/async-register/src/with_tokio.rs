//! The register as an async node.

use std::cmp::max_by_key;
use std::time::Duration;

use rumormill_tokio::prelude::*;

use crate::register::{Bugs, Register, Request, Response, Version};

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
pub enum Message {
    Query,
    Has(Version),
    Store(Version),
    Stored,
}

pub struct Abd(Host<Abd>);

impl AsyncNode for Abd {
    type Workload = rumormill::workload::model::Linearizable<Register>;
    type Config = Bugs;
    type Message = Message;
    type Durable = Version;

    async fn start(host: Host<Self>) -> Self {
        Abd(host)
    }

    async fn on_request(&self, Request::Access { written }: Request) -> Result<Response, Rejection> {
        let mut version = Version::default();
        for (_, reply) in self.call_majority(Message::Query).await? {
            if let Message::Has(other) = reply {
                version = max_by_key(other, version, |version| version.tag);
            }
        }

        if let Some(value) = written {
            let (counter, _) = version.tag.max(self.0.disk(|disk| disk.tag));
            version = Version { tag: (counter + 1, self.0.me().0), value };
            self.0.disk(|disk| *disk = version);
            if !self.0.config().unsynced_tag {
                self.0.sync().await;
            }
        }

        if written.is_some() || !self.0.config().no_write_back {
            self.call_majority(Message::Store(version)).await?;
        }
        Ok(Response::Done { value: version.value })
    }

    async fn on_message(&self, _: NodeId, message: Message) -> Option<Message> {
        let Message::Store(version) = message else {
            let version = self.0.disk(|disk| *disk);
            if !self.0.config().unsynced_query {
                self.0.sync().await;
            }
            return Some(Message::Has(version));
        };

        self.0.disk(|disk| *disk = max_by_key(version, *disk, |version| version.tag));
        let synced = self.0.sync();
        if !self.0.config().early_ack {
            synced.await;
        }
        Some(Message::Stored)
    }
}

impl Abd {
    async fn call_majority(&self, message: Message) -> Result<Vec<(NodeId, Message)>, Rejection> {
        let nodes = self.0.nodes();
        let replies = self.0.call_all(nodes.iter(), message).take(nodes.majority() as usize);
        let replies = tokio::time::timeout(Duration::from_millis(200), replies).await;
        replies.or_else(|_| reject(ErrorCode::Timeout, "no majority"))
    }
}
