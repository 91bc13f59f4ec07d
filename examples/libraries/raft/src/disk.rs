//! The storage of raft, as a value that the simulator can copy. The log is never compacted.

use std::rc::Rc;

use raft::eraftpb::{ConfState, Entry, HardState, Snapshot};
use raft::{GetEntriesContext, RaftState, Ready, Storage, StorageError};

/// The durable state of a node.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    pub(crate) voters: Vec<u64>,
    term: u64,
    vote: u64,
    /// Term and data of each entry, from index 1. `Rc` makes the copy for each sync cheap.
    log: Vec<(u64, Rc<[u8]>)>,
}

impl Disk {
    /// Writes the new entries, term and vote, without a sync.
    /// A restarted node learns the commit index from the leader.
    pub(crate) fn write(&mut self, ready: &Ready) {
        for entry in ready.entries() {
            self.log.truncate(entry.index as usize - 1);
            self.log.push((entry.term, entry.get_data().into()));
        }
        if let Some(state) = ready.hs() {
            self.term = state.term;
            self.vote = state.vote;
        }
    }
}

impl Storage for Disk {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(RaftState::new(
            HardState { term: self.term, vote: self.vote, ..Default::default() },
            ConfState { voters: self.voters.clone(), ..Default::default() },
        ))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        let entry = |index| {
            let (term, data) = &self.log[index as usize - 1];
            Entry { index, term: *term, data: data.to_vec().into(), ..Default::default() }
        };
        let mut entries = (low..high).map(entry).collect();
        raft::util::limit_size(&mut entries, max_size.into());
        Ok(entries)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        match index {
            0 => Ok(0),
            _ => Ok(self.log.get(index as usize - 1).ok_or(StorageError::Unavailable)?.0),
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.log.len() as u64)
    }

    fn snapshot(&self, _: u64, _: u64) -> raft::Result<Snapshot> {
        Err(StorageError::SnapshotTemporarilyUnavailable.into())
    }
}
