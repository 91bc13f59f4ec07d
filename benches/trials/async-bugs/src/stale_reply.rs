//! A proxy that passes each request to a peer's echo server, over a pool of connections.
//!
//! The bug: a connection returns to the pool after a timeout, so the next request reads the late reply.

use std::cell::RefCell;
use std::io;
use std::time::Duration;

use rumormill_node::workload::echo::{Echo, Request, Response};
use rumormill_tokio::{ByteStream, prelude::*};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, copy, split};
use tokio::time::timeout;

const PORT: u16 = 7000;
const PATIENCE: Duration = Duration::from_millis(500);
const MAX_IDLE: usize = 2;

pub struct Proxy {
    host: Host<Proxy>,
    pool: RefCell<Vec<BufReader<ByteStream>>>,
}

impl AsyncNode for Proxy {
    const STREAM_TIMEOUT: Duration = crate::STREAM_TIMEOUT;

    type Workload = Echo;
    type Config = crate::Config;
    type Message = ();
    type Durable = ();

    async fn start(host: Host<Self>) -> Self {
        let mut listener = host.listen(PORT).expect("the port is free");
        tokio::spawn(async move {
            loop {
                let (mut reader, mut writer) = split(listener.accept().await);
                tokio::spawn(async move { copy(&mut reader, &mut writer).await });
            }
        });
        Proxy { host, pool: RefCell::default() }
    }

    async fn on_request(&self, Request::Echo { echo }: Request) -> Result<Response, Rejection> {
        match self.forward(&echo).await {
            Ok(echo) => Ok(Response::EchoOk { echo }),
            Err(error) => reject(ErrorCode::Timeout, error),
        }
    }
}

impl Proxy {
    async fn forward(&self, value: &Value) -> io::Result<Value> {
        let peer = self.host.peers().next().expect("there is a peer");
        let idle = self.pool.borrow_mut().pop();
        let mut connection = match idle {
            Some(connection) => connection,
            None => BufReader::new(timeout(PATIENCE, self.host.connect(peer, PORT)).await??),
        };

        let outcome = timeout(PATIENCE, exchange(&mut connection, value)).await;
        let is_reusable = match &outcome {
            Ok(reply) => reply.is_ok(),
            Err(_) => self.host.config().bug,
        };
        if is_reusable && self.pool.borrow().len() < MAX_IDLE {
            self.pool.borrow_mut().push(connection);
        }
        outcome?
    }
}

async fn exchange(connection: &mut BufReader<ByteStream>, value: &Value) -> io::Result<Value> {
    let request = serde_json::to_string(value)? + "\n";
    connection.write_all(request.as_bytes()).await?;

    let mut reply = String::new();
    connection.read_line(&mut reply).await?;
    let json = reply.strip_suffix('\n').ok_or(io::ErrorKind::UnexpectedEof)?;
    Ok(serde_json::from_str(json)?)
}
