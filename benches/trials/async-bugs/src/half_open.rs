//! A set in which each node publishes its own elements, and subscribes to those of each peer.
//! A feed has one batch a line, and an empty batch serves as a heartbeat.
//!
//! The bug: there is no heartbeat and no timeout, so a subscriber waits forever on a dead connection.

use std::io;
use std::time::Duration;

use rumormill_node::workload::g_set::{GSet, Request, Response};
use rumormill_tokio::{ByteStream, prelude::*};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::time::{sleep, timeout};

const PORT: u16 = 7000;
const PERIOD: Duration = Duration::from_millis(200);
const PATIENCE: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    own: Vec<Value>,
    all: Vec<Value>,
}

pub struct Feed {
    host: Host<Feed>,
}

impl AsyncNode for Feed {
    const STREAM_TIMEOUT: Duration = crate::STREAM_TIMEOUT;

    type Workload = GSet;
    type Config = crate::Config;
    type Message = ();
    type Durable = Disk;

    async fn start(host: Host<Self>) -> Self {
        let mut listener = host.listen(PORT).expect("the port is free");
        let publisher = host.clone();
        tokio::spawn(async move {
            loop {
                tokio::spawn(publish(publisher.clone(), listener.accept().await));
            }
        });

        for peer in host.peers() {
            let host = host.clone();
            tokio::spawn(async move {
                while subscribe(&host, peer).await.is_err() {
                    sleep(PERIOD).await;
                }
            });
        }
        Feed { host }
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        let response = self.host.disk(|disk| match request {
            Request::Add { element } if disk.all.contains(&element) => Response::AddOk,
            Request::Add { element } => {
                disk.own.push(element.clone());
                disk.all.push(element);
                Response::AddOk
            }
            Request::Read => Response::ReadOk { value: disk.all.iter().cloned().collect() },
        });
        self.host.sync().await;
        Ok(response)
    }
}

async fn publish(host: Host<Feed>, mut stream: ByteStream) -> io::Result<()> {
    let mut sent = 0;
    loop {
        let batch = host.disk(|disk| disk.own[sent..].to_vec());
        sent += batch.len();
        if !batch.is_empty() {
            host.sync().await;
        }
        if !batch.is_empty() || !host.config().bug {
            let line = serde_json::to_string(&batch)? + "\n";
            stream.write_all(line.as_bytes()).await?;
        }
        sleep(PERIOD).await;
    }
}

async fn subscribe(host: &Host<Feed>, peer: NodeId) -> io::Result<()> {
    let stream = timeout(PATIENCE, host.connect(peer, PORT)).await??;
    let mut lines = BufReader::new(stream).lines();
    loop {
        let next = lines.next_line();
        let line = if host.config().bug { next.await? } else { timeout(PATIENCE, next).await?? };

        // A truncated line is no JSON array, so it is an error, too.
        let mut batch: Vec<Value> = serde_json::from_str(&line.ok_or(io::ErrorKind::UnexpectedEof)?)?;
        host.disk(|disk| {
            batch.retain(|element| !disk.all.contains(element));
            disk.all.extend(batch);
        });
    }
}
