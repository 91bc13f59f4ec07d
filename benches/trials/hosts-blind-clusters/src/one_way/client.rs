//! A client of Multi-Paxos, which tries one server after another until it finds the leader.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::UdpSocket;
use tokio::time::{Instant, sleep, timeout};

use super::message::{Message, Reply, send};
use crate::store::{Operation, Request};
use crate::term::SERVER_COUNT;

/// The time after which the client begins no further attempt.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(300);
const RETRY_PAUSE: Duration = Duration::from_millis(20);
const MAX_REPLY_BYTES: usize = 256;

pub struct Client {
    id: usize,
    addresses: [SocketAddr; SERVER_COUNT],
    socket: UdpSocket,
    server: usize,
    sequence: u64,
}

impl Client {
    pub async fn bind(id: usize, addresses: [SocketAddr; SERVER_COUNT]) -> io::Result<Client> {
        let socket = UdpSocket::bind("0.0.0.0:0").await?;
        Ok(Client { id, addresses, socket, server: id % SERVER_COUNT, sequence: 0 })
    }

    /// Executes an operation, and returns what it has read. After an error it may still take effect.
    pub async fn execute(&mut self, operation: Operation) -> io::Result<Option<u64>> {
        self.sequence += 1;
        let message = Message::Request(Request { client: self.id, sequence: self.sequence, operation });

        let deadline = Instant::now() + REQUEST_TIMEOUT;
        while Instant::now() < deadline {
            send(&self.socket, self.addresses[self.server], &message).await?;
            if let Ok(Ok(Reply::Done { value, .. })) = timeout(ATTEMPT_TIMEOUT, self.receive_reply()).await {
                return Ok(value);
            }

            self.server = (self.server + 1) % SERVER_COUNT;
            sleep(RETRY_PAUSE).await;
        }
        Err(io::ErrorKind::TimedOut.into())
    }

    /// Waits until the current request is done, or the current server has refused it.
    async fn receive_reply(&self) -> io::Result<Reply> {
        let mut buffer = [0; MAX_REPLY_BYTES];
        loop {
            let (length, from) = self.socket.recv_from(&mut buffer).await?;
            let reply = serde_json::from_slice(&buffer[..length])?;
            let is_current = match reply {
                Reply::Done { sequence, .. } => sequence == self.sequence,
                Reply::NotLeader { sequence } => {
                    sequence == self.sequence && from == self.addresses[self.server]
                }
            };
            if is_current {
                return Ok(reply);
            }
        }
    }
}
