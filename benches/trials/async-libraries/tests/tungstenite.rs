//! A broadcast over the WebSockets of tokio-tungstenite. Each node subscribes to all its peers.
//! A new connection gets all values again, so there are no acknowledgements.
//! It sends no pings, and relies on the timeout of byte streams. Over TCP it would need keepalive.

use std::error::Error;
use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use rumormill::strategy::storms;
use rumormill::workload::broadcast::{Broadcast, Request, Response};
use rumormill_tokio::prelude::*;
use rumormill_tokio::{Async, ByteStream};
use tokio::task::spawn_local;
use tokio::time::sleep;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{accept_async, client_async};

const PORT: u16 = 80;
const INTERVAL: Duration = Duration::from_millis(200);

#[derive(Clone)]
struct Feed(Host<Self>);

impl Feed {
    fn insert(&self, value: Value) {
        self.0.disk(|log| {
            if !log.contains(&value) {
                log.push(value);
            }
        });
    }

    async fn publish(self, stream: ByteStream) -> Result<(), Box<dyn Error>> {
        let mut socket = accept_async(stream).await?;
        let mut sent = 0;
        loop {
            let values = self.0.disk(|log| log[sent..].to_vec());
            if !values.is_empty() {
                socket.send(Message::text(serde_json::to_string(&values)?)).await?;
                sent += values.len();
            }
            sleep(INTERVAL).await;
        }
    }

    async fn subscribe(&self, peer: NodeId) -> Result<(), Box<dyn Error>> {
        let stream = self.0.connect(peer, PORT).await?;
        let (mut socket, _) = client_async(format!("ws://{peer}/"), stream).await?;
        while let Some(message) = socket.next().await {
            let values: Vec<Value> =
                serde_json::from_slice(&message?.into_data()).expect("a batch is intact");
            for value in values {
                self.insert(value);
            }
        }
        Ok(())
    }
}

impl AsyncNode for Feed {
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;

    type Workload = Broadcast;
    type Config = ();
    type Message = ();
    type Durable = Vec<Value>;

    async fn start(host: Host<Self>) -> Self {
        let mut listener = host.listen(PORT).expect("the port is free");
        let feed = Feed(host.clone());
        spawn_local(async move {
            loop {
                spawn_local(feed.clone().publish(listener.accept().await));
            }
        });

        for peer in host.peers() {
            let feed = Feed(host.clone());
            spawn_local(async move {
                loop {
                    // The remedy for every error is a new connection.
                    let _ = feed.subscribe(peer).await;
                    sleep(INTERVAL).await;
                }
            });
        }
        Feed(host)
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        let response = match request {
            Request::Broadcast { message } => {
                self.insert(message);
                Response::BroadcastOk
            }
            Request::Read => Response::ReadOk { messages: self.0.disk(|log| log.iter().cloned().collect()) },
            Request::GossipStats => return reject(ErrorCode::NotSupported, "no statistics"),
        };

        self.0.sync().await;
        Ok(response)
    }
}

#[test]
fn any_storm_passes() {
    storms::<Async<Feed>>(include_str!("tungstenite.json")).assert_pass(10);
}
