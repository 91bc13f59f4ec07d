//! The state of one server of the primary-backup system. Each change is synced before its method returns.
//! This module knows nothing of the network.

use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::journal::Journal;
use crate::store::{Request, Store};
use crate::term::Term;

/// The age of a snapshot. The epoch is compared first.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Version {
    pub epoch: Term,
    write_count: u64,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Snapshot {
    pub version: Version,
    pub store: Store,
}

pub struct Replica {
    journal: Journal,
    /// The latest epoch that this server has joined. It rejects all earlier ones.
    pub epoch: Term,
    pub snapshot: Snapshot,
    pub is_primary: bool,
    /// The last version that this server, as the primary, has copied to a backup.
    pub committed: Version,
    /// When this server last joined an epoch, or found its primary healthy.
    pub last_contact: Instant,
}

impl Replica {
    /// Reads the state from the disk. A server always starts as a backup.
    pub fn recover() -> std::io::Result<Replica> {
        let (journal, mut records) = Journal::open()?;
        let (epoch, snapshot) = records.pop().unwrap_or_default();
        Ok(Replica {
            journal,
            epoch,
            snapshot,
            is_primary: false,
            committed: Version::default(),
            last_contact: Instant::now(),
        })
    }

    /// Joins an epoch as a backup, if it is later than the current one.
    pub fn join(&mut self, epoch: Term) {
        if epoch > self.epoch {
            self.epoch = epoch;
            self.is_primary = false;
            self.last_contact = Instant::now();
            self.save();
        }
    }

    /// Replaces the snapshot, if this one is newer.
    pub fn install(&mut self, snapshot: Snapshot) {
        if snapshot.version > self.snapshot.version {
            self.snapshot = snapshot;
            self.save();
        }
    }

    /// Becomes the primary of the current epoch, with the newer of its own snapshot and that of a peer.
    pub fn promote(&mut self, peer_snapshot: Snapshot) {
        if peer_snapshot.version > self.snapshot.version {
            self.snapshot = peer_snapshot;
        }
        self.snapshot.version = Version { epoch: self.epoch, write_count: 0 };
        self.is_primary = true;
        self.save();
    }

    /// Executes a request on this server alone, and returns what it has read.
    pub fn apply(&mut self, request: Request) -> Option<u64> {
        let was_applied = self.snapshot.store.has_applied(request);
        let value = self.snapshot.store.apply(request);
        if !was_applied && self.snapshot.store.has_applied(request) {
            self.snapshot.version.write_count += 1;
            self.save();
        }
        value
    }

    fn save(&mut self) {
        self.journal.append(&(self.epoch, &self.snapshot)).expect("the disk takes a write");
        self.journal.sync().expect("the disk completes a sync");
    }
}
