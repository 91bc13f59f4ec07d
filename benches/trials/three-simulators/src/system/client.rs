//! A client that asks one node after another until it finds the leader.

use std::io;
use std::time::Duration;

use super::NODE_COUNT;
use super::wire::{EXECUTE, Wire, call_within};
use crate::runtime::{Instant, sleep};

const CALL_TIMEOUT: Duration = Duration::from_millis(600);
const RETRY_PAUSE: Duration = Duration::from_millis(25);

pub struct Client {
    node: usize,
    wires: [Option<Wire>; NODE_COUNT],
}

impl Client {
    pub fn new(node: usize) -> Client {
        Client { node, wires: Default::default() }
    }

    /// Writes a value, or reads if that is 0. After an error the outcome is unknown.
    pub async fn call(&mut self, key: u64, value: u64) -> io::Result<u64> {
        let began = Instant::now();
        while began.elapsed() < CALL_TIMEOUT {
            let reply =
                call_within(CALL_TIMEOUT, &mut self.wires[self.node], self.node, &[EXECUTE, key, value])
                    .await;
            if let Ok(&[value]) = reply.as_deref() {
                return Ok(value);
            }
            self.node = (self.node + 1) % NODE_COUNT;
            reply?;
            sleep(RETRY_PAUSE).await;
        }
        Err(io::Error::other("no leader"))
    }
}
