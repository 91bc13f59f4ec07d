//! The state machine that both systems replicate: registers, and the last write of each client.
//! It knows nothing of the network or the disk.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Serialize, Deserialize)]
pub enum Operation {
    Read { key: u64 },
    Write { key: u64, value: u64 },
}

/// An operation of a client. A retry has the same sequence number, and a later request has a higher one.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Request {
    pub client: usize,
    pub sequence: u64,
    pub operation: Operation,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Store {
    registers: BTreeMap<u64, u64>,
    /// The sequence number of each client's last write.
    sessions: BTreeMap<usize, u64>,
}

impl Store {
    /// Executes a request, and returns what it has read. A write takes effect at most once.
    pub fn apply(&mut self, request: Request) -> Option<u64> {
        match request.operation {
            Operation::Read { key } => self.registers.get(&key).copied(),
            Operation::Write { key, value } => {
                if !self.has_applied(request) {
                    self.registers.insert(key, value);
                    self.sessions.insert(request.client, request.sequence);
                }
                None
            }
        }
    }

    /// Returns whether this request, or a later one of its client, is a write that has been applied.
    pub fn has_applied(&self, request: Request) -> bool {
        self.sessions.get(&request.client).is_some_and(|&last| last >= request.sequence)
    }

    pub fn clear_sessions(&mut self) {
        self.sessions.clear();
    }
}
