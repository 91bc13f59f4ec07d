//! A key-value store on the first node, to which all nodes forward their requests with tarpc.
//! It has no replicas, so it is unavailable while that node is down.

use std::collections::BTreeMap;
use std::io;

use futures_util::StreamExt;
use rumormill::strategy::storms;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use rumormill_tokio::Async;
use rumormill_tokio::prelude::*;
use tarpc::serde_transport::Transport;
use tarpc::server::{BaseChannel, Channel};
use tarpc::tokio_serde::formats::Json;
use tarpc::{client, context};
use tokio::sync::Mutex;
use tokio::task::spawn_local;

const PORT: u16 = 7000;

#[derive(Debug, serde::Serialize, serde::Deserialize)]
enum StoreError {
    MissingKey,
    NotSupported,
}

#[tarpc::service]
trait Store {
    async fn apply(request: Request) -> Result<Response, StoreError>;
}

#[derive(Clone)]
struct Server(Host<Forwarder>);

impl Store for Server {
    async fn apply(self, _: context::Context, request: Request) -> Result<Response, StoreError> {
        let result = self.0.disk(|store| match request {
            Request::Read { key } => {
                let value = store.get(&key.to_string()).ok_or(StoreError::MissingKey)?;
                Ok(Response::ReadOk { value: value.clone() })
            }
            Request::Write { key, value } => {
                store.insert(key.to_string(), value);
                Ok(Response::WriteOk)
            }
            Request::Cas { .. } => Err(StoreError::NotSupported),
        });

        // A read waits, too, because it may have seen an unsynced write.
        self.0.sync().await;
        result
    }
}

struct Forwarder {
    host: Host<Self>,
    client: Mutex<Option<StoreClient>>,
}

impl Forwarder {
    /// Returns the client that all requests share, and connects if there is none.
    async fn connect(&self) -> io::Result<StoreClient> {
        if let Some(client) = self.client.lock().await.clone() {
            return Ok(client);
        }

        let primary = self.host.nodes().iter().next().expect("a cluster has a node");
        let stream = self.host.connect(primary, PORT).await?;
        let transport = Transport::from((stream, Json::default()));
        let client = StoreClient::new(client::Config::default(), transport).spawn();
        *self.client.lock().await = Some(client.clone());
        Ok(client)
    }
}

impl AsyncNode for Forwarder {
    const AMBIENT: Ambient = rumormill_ambient::VIRTUAL;

    type Workload = LinKv;
    type Config = ();
    type Message = ();
    type Durable = BTreeMap<String, Value>;

    async fn start(host: Host<Self>) -> Self {
        let mut listener = host.listen(PORT).expect("the port is free");
        let server = Server(host.clone());
        spawn_local(async move {
            loop {
                let transport = Transport::from((listener.accept().await, Json::default()));
                let calls = BaseChannel::with_defaults(transport).execute(server.clone().serve());
                spawn_local(calls.for_each(async |call| drop(spawn_local(call))));
            }
        });
        Forwarder { host, client: Mutex::default() }
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        let Ok(client) = self.connect().await else {
            return reject(ErrorCode::TemporarilyUnavailable, "no connection to the store");
        };

        match client.apply(context::current(), request).await {
            Ok(Ok(response)) => Ok(response),
            Ok(Err(StoreError::MissingKey)) => reject(ErrorCode::KeyDoesNotExist, "no such key"),
            Ok(Err(StoreError::NotSupported)) => reject(ErrorCode::NotSupported, "no compare-and-set"),
            Err(error) => {
                *self.client.lock().await = None;
                reject(ErrorCode::Crash, error.to_string())
            }
        }
    }
}

#[test]
fn any_storm_passes() {
    storms::<Async<Forwarder>>(include_str!("tarpc.json")).assert_pass(10);
}
