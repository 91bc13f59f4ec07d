//! The crate h2 under the workload `channel`. n0 is the client, and posts each message in a request of its
//! own. n1 is the server, and takes no messages from clients.
//!
//! A message is acknowledged when it is on n0's disk, and is posted again on each new connection until the
//! server has answered. So it arrives at least once, in any order. Pings detect a dead connection.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes};
use h2::client::SendRequest;
use h2::server::SendResponse;
use h2::{Ping, PingPong, RecvStream};
use rumormill_node::workload::channel::{Channel, Event, Message, Request, Response};
use rumormill_tokio::{ByteStream, prelude::*};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// Streams have only Linux's default timeouts.
const STREAM_TIMEOUT: Duration = rumormill_tokio::LINUX_TIMEOUTS;
const SERVER: NodeId = NodeId(1);
const PORT: u16 = 80;
const MAX_OUTBOX: usize = 256;
const RETRY: Duration = Duration::from_millis(200);
const PING: Duration = Duration::from_secs(1);
const PATIENCE: Duration = Duration::from_secs(5);

type Outcome = Result<(), Box<dyn std::error::Error + Send + Sync>>;

/// The settings.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct Config {
    /// The server's limit of open streams. By default, h2 has none.
    max_concurrent_streams: Option<u32>,
}

struct Uploads {
    host: Host<Uploads>,
    wakeup: Arc<Notify>,
}

impl AsyncNode for Uploads {
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;
    const STREAM_TIMEOUT: Duration = crate::STREAM_TIMEOUT;

    type Workload = Channel;
    type Config = Config;
    type Message = ();
    /// The messages that the server has not answered, by id.
    type Durable = BTreeMap<u32, Message>;

    async fn start(host: Host<Self>) -> Self {
        let wakeup = Arc::new(Notify::new());
        let node = Uploads { host: host.clone(), wakeup: Arc::clone(&wakeup) };
        host.emit(Event::Connected);
        if host.me() == SERVER {
            let mut listener = host.listen(PORT).expect("the port is free");
            tokio::spawn(async move {
                loop {
                    tokio::spawn(serve(host.clone(), listener.accept().await));
                }
            });
        } else {
            tokio::spawn(async move {
                loop {
                    if let Err(error) = run_client(&host, &wakeup).await {
                        host.note(error);
                    }
                    sleep(RETRY).await;
                }
            });
        }
        node
    }

    async fn on_request(&self, Request::Send { message }: Request) -> Result<Response, Rejection> {
        if self.host.me() == SERVER {
            return reject(ErrorCode::NotSupported, "the server only receives");
        }
        if self.host.disk(|outbox| outbox.len()) >= MAX_OUTBOX {
            return reject(ErrorCode::TemporarilyUnavailable, "the outbox is full");
        }
        self.host.disk(|outbox| outbox.insert(message.id, message));
        self.host.sync().await;
        self.wakeup.notify_one();
        Ok(Response::SendOk)
    }
}

/// Posts the outbox over one connection, until that fails.
async fn run_client(host: &Host<Uploads>, wakeup: &Notify) -> Outcome {
    let stream = timeout(PATIENCE, host.connect(SERVER, PORT)).await??;
    let (client, mut connection) = h2::client::handshake(stream).await?;
    let mut pings = connection.ping_pong().expect("this is the first call");
    let post_all = async {
        // The server's settings arrive before its first pong.
        timeout(PATIENCE, pings.ping(Ping::opaque())).await??;
        let mut tasks = JoinSet::new();
        tasks.spawn(keep_alive(pings));
        let mut posted = BTreeSet::new();
        loop {
            for (id, message) in host.disk(|outbox| outbox.clone()) {
                if posted.insert(id) {
                    tasks.spawn(post(host.clone(), client.clone(), message));
                }
            }
            tokio::select! {
                () = wakeup.notified() => {}
                Some(outcome) = tasks.join_next() => outcome??,
            }
        }
    };
    tokio::select! {
        outcome = connection => Ok(outcome?),
        outcome = post_all => outcome,
    }
}

async fn keep_alive(mut pings: PingPong) -> Outcome {
    loop {
        sleep(PING).await;
        timeout(PATIENCE, pings.ping(Ping::opaque())).await??;
    }
}

async fn post(host: Host<Uploads>, client: SendRequest<Bytes>, message: Message) -> Outcome {
    let request = http::Request::post("http://n1/messages").body(())?;
    let (response, mut body) = client.ready().await?.send_request(request, false)?;
    let mut rest = Bytes::from(message.to_bytes());
    while !rest.is_empty() {
        body.reserve_capacity(rest.len());
        while body.capacity() == 0 {
            poll_fn(|cx| body.poll_capacity(cx)).await.ok_or("the stream is closed")??;
        }
        let chunk = rest.split_to(body.capacity().min(rest.len()));
        body.send_data(chunk, rest.is_empty())?;
    }

    response.await?;
    host.disk(|outbox| outbox.remove(&message.id));
    Ok(())
}

async fn serve(host: Host<Uploads>, stream: ByteStream) -> Outcome {
    let mut builder = h2::server::Builder::new();
    if let Some(limit) = host.config().max_concurrent_streams {
        builder.max_concurrent_streams(limit);
    }
    let mut connection = builder.handshake(stream).await?;
    while let Some(accepted) = connection.accept().await {
        let (request, respond) = accepted?;
        tokio::spawn(receive(host.clone(), request.into_body(), respond));
    }
    Ok(())
}

async fn receive(host: Host<Uploads>, mut body: RecvStream, mut respond: SendResponse<Bytes>) -> Outcome {
    let mut bytes = Vec::new();
    while let Some(chunk) = body.data().await {
        let chunk = chunk?;
        bytes.extend_from_slice(&chunk);
        body.flow_control().release_capacity(chunk.len())?;
    }

    host.emit(decode(&bytes).map_or(Event::Corrupted, |message| Event::Received { message }));
    respond.send_response(http::Response::new(()), true)?;
    Ok(())
}

fn decode(bytes: &[u8]) -> Option<Message> {
    let mut header = bytes.get(..8)?;
    let message = Message::new(header.get_u32_le(), header.get_u32_le());
    (message.size as usize <= bytes.len() && message.to_bytes() == bytes).then_some(message)
}

fn main() -> ExitCode {
    rumormill::cli::main(rumormill::protocol::all().and::<Async<Uploads>>("h2"))
}
