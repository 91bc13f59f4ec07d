//! A client of the primary-backup system. It does not know which server is the primary, and stays with one
//! server until a call or a whole request fails.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::rpc::{Call, Pool, Reply};
use crate::store::{Operation, Request};
use crate::term::SERVER_COUNT;

/// The time after which the client begins no further attempt.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(600);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

pub struct Client {
    id: usize,
    pools: [Pool; SERVER_COUNT],
    server: usize,
    sequence: u64,
}

impl Client {
    pub fn new(id: usize, addresses: [SocketAddr; SERVER_COUNT]) -> Client {
        Client { id, pools: addresses.map(Pool::new), server: id % SERVER_COUNT, sequence: 0 }
    }

    /// Executes an operation, and returns what it has read. After an error it may still take effect.
    pub async fn execute(&mut self, operation: Operation) -> io::Result<Option<u64>> {
        self.sequence += 1;
        let call = Call::Submit(Request { client: self.id, sequence: self.sequence, operation });

        let deadline = Instant::now() + REQUEST_TIMEOUT;
        while Instant::now() < deadline {
            match self.pools[self.server].call(&call, ATTEMPT_TIMEOUT).await {
                Ok(Reply::Done(value)) => return Ok(value),
                Ok(_) => {}
                Err(_) => self.switch_server(),
            }
            sleep(RETRY_PAUSE).await;
        }

        self.switch_server();
        Err(io::ErrorKind::TimedOut.into())
    }

    fn switch_server(&mut self) {
        self.server = (self.server + 1) % SERVER_COUNT;
    }
}
