//! A service on axum, and hyper's client, over byte streams. Node 0 counts, and all nodes ask it for ids.

use std::error::Error;
use std::io;
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::routing::post;
use http_body_util::BodyExt as _;
use hyper_util::rt::TokioIo;
use rumormill::workload::unique_ids::{Request, Response, UniqueIds};
use rumormill_tokio::prelude::*;
use rumormill_tokio::{ByteStream, Listener};
use serde::{Deserialize, Serialize};

const SERVER: NodeId = NodeId(0);
const PORT: u16 = 80;

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Whether the server responds before its counter is on disk.
    bug: bool,
}

pub struct Counter {
    host: Host<Counter>,
}

impl AsyncNode for Counter {
    const STREAM_TIMEOUT: Duration = rumormill_tokio::LINUX_TIMEOUTS;

    type Workload = UniqueIds;
    type Config = Config;
    type Message = ();
    type Durable = i64;

    async fn start(host: Host<Self>) -> Self {
        if host.me() == SERVER {
            let router = Router::new().route("/ids", post(create_id)).with_state(host.clone());
            let listener = Incoming(host.listen(PORT).expect("the port is free"));
            tokio::spawn(axum::serve(listener, router).into_future());
        }
        Counter { host }
    }

    async fn on_request(&self, _: Request) -> Result<Response, Rejection> {
        match tokio::time::timeout(Duration::from_secs(1), self.fetch_id()).await {
            Ok(Ok(id)) => Ok(Response::GenerateOk { id: id.into() }),
            Ok(Err(error)) => reject(ErrorCode::TemporarilyUnavailable, error),
            Err(elapsed) => reject(ErrorCode::Timeout, elapsed),
        }
    }
}

impl Counter {
    async fn fetch_id(&self) -> Result<i64, Box<dyn Error>> {
        let stream = self.host.connect(SERVER, PORT).await?;
        let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
        tokio::spawn(connection);

        let response = sender.send_request(hyper::Request::post("/ids").body(String::new())?).await?;
        Ok(str::from_utf8(&response.collect().await?.to_bytes())?.parse()?)
    }
}

async fn create_id(State(host): State<Host<Counter>>) -> String {
    let id = host.disk(|next| std::mem::replace(next, *next + 1));
    let synced = host.sync();
    if !host.config().bug {
        synced.await;
    }
    id.to_string()
}

/// What `axum::serve` gets in place of a `TcpListener`.
struct Incoming(Listener);

impl axum::serve::Listener for Incoming {
    type Io = ByteStream;
    type Addr = ();

    async fn accept(&mut self) -> (ByteStream, ()) {
        (self.0.accept().await, ())
    }

    fn local_addr(&self) -> io::Result<()> {
        Ok(())
    }
}
