//! The numbers that order leaders, which Paxos calls ballots and primary-backup calls epochs.
//! Each belongs to one server, so that no two servers ever lead with the same number.

use std::time::Duration;

use serde::{Deserialize, Serialize};

pub const SERVER_COUNT: usize = 3;

/// The number of one attempt to lead. The default precedes all attempts.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Term(usize);

impl Term {
    /// Returns the server that may lead in this term, or `None` for the default.
    pub fn owner(self) -> Option<usize> {
        self.0.checked_sub(1).map(|number| number % SERVER_COUNT)
    }

    /// Returns a higher term that belongs to this server.
    pub fn next_for(self, server: usize) -> Term {
        Term(self.0.next_multiple_of(SERVER_COUNT) + server + 1)
    }
}

/// Returns how long a server waits for a leader. The servers differ, so that they rarely compete.
pub fn election_timeout(server: usize) -> Duration {
    Duration::from_millis(400 + 200 * server as u64)
}
