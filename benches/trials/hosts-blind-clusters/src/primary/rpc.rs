//! Calls and replies as lines of JSON, and a pool of connections that carry one call at a time.
//! This module does not know which server is the primary, and never retries.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::sync::Mutex;
use tokio::time::timeout;

use super::replica::Snapshot;
use crate::store::Request;
use crate::term::Term;

#[derive(Clone, Serialize, Deserialize)]
pub enum Call {
    /// A request from a client.
    Submit(Request),
    /// A request from another server, which is not forwarded again.
    Forward(Request),
    /// Asks whether the server is the primary.
    Probe,
    /// Asks the server to reject all earlier epochs, and to return its state.
    Claim(Term),
    /// Asks whether the epoch is still the latest.
    Confirm(Term),
    Replicate(Snapshot),
}

#[derive(Serialize, Deserialize)]
pub enum Reply {
    Done(Option<u64>),
    /// The request may or may not have taken effect.
    Unavailable,
    Status {
        epoch: Term,
        is_primary: bool,
    },
    Granted(Snapshot),
    Ack,
    /// The server has joined this later epoch.
    Rejected(Term),
}

pub struct Connection(BufReader<TcpStream>);

impl Connection {
    pub fn new(stream: TcpStream) -> io::Result<Connection> {
        stream.set_nodelay(true)?;
        Ok(Connection(BufReader::new(stream)))
    }

    pub async fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        let mut line = serde_json::to_vec(message)?;
        line.push(b'\n');
        self.0.write_all(&line).await
    }

    pub async fn receive<M: DeserializeOwned>(&mut self) -> io::Result<M> {
        let mut line = Vec::new();
        self.0.read_until(b'\n', &mut line).await?;
        Ok(serde_json::from_slice(&line)?)
    }
}

/// The connections to one server.
pub struct Pool {
    address: SocketAddr,
    idle: Mutex<Vec<Connection>>,
}

impl Pool {
    pub fn new(address: SocketAddr) -> Pool {
        Pool { address, idle: Mutex::default() }
    }

    /// Makes a call. A failure closes the idle connections, too, because they are probably broken.
    pub async fn call(&self, call: &Call, limit: Duration) -> io::Result<Reply> {
        let result = timeout(limit, self.exchange(call)).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
        if result.is_err() {
            self.idle.lock().await.clear();
        }
        result
    }

    async fn exchange(&self, call: &Call) -> io::Result<Reply> {
        let idle = self.idle.lock().await.pop();
        let mut connection = match idle {
            Some(connection) => connection,
            None => Connection::new(TcpStream::connect(self.address).await?)?,
        };

        connection.send(call).await?;
        let reply = connection.receive().await?;
        self.idle.lock().await.push(connection);
        Ok(reply)
    }
}
