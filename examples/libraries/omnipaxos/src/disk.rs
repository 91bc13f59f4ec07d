//! The storage of OmniPaxos, as a value that the simulator can copy.
//! There is no compaction and no reconfiguration.

use std::cell::{Cell, RefCell, RefMut};
use std::rc::Rc;

use kv_store::Command;
use omnipaxos::ballot_leader_election::Ballot;
use omnipaxos::storage::{self, NoSnapshot, StopSign, Storage, StorageOp, StorageResult};
use serde::{Deserialize, Serialize};

/// An entry of the log.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Entry(pub(crate) Command);

impl storage::Entry for Entry {
    type Snapshot = NoSnapshot;
}

/// The durable state of a node.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    pub(crate) log: Vec<Entry>,
    decided: usize,
    promise: Option<Ballot>,
    pub(crate) accepted: Option<Ballot>,
}

/// A handle to the disk. OmniPaxos gives no access to the storage that it owns, so the node keeps a clone.
#[derive(Clone)]
pub(crate) struct SharedDisk {
    pub(crate) state: Rc<RefCell<Disk>>,
    pub(crate) needs_sync: Rc<Cell<bool>>,
}

impl SharedDisk {
    pub(crate) fn new(disk: Disk) -> Self {
        SharedDisk { state: Rc::new(disk.into()), needs_sync: Rc::default() }
    }

    fn write(&self) -> RefMut<'_, Disk> {
        self.needs_sync.set(true);
        self.state.borrow_mut()
    }
}

impl Storage<Entry> for SharedDisk {
    fn write_atomically(&mut self, ops: Vec<StorageOp<Entry>>) -> StorageResult<()> {
        ops.into_iter().try_for_each(|op| match op {
            StorageOp::AppendEntry(entry) => self.append_entry(entry),
            StorageOp::AppendEntries(entries) => self.append_entries(entries),
            StorageOp::AppendOnPrefix(from, entries) => self.append_on_prefix(from, entries),
            StorageOp::SetPromise(ballot) => self.set_promise(ballot),
            StorageOp::SetDecidedIndex(index) => self.set_decided_idx(index),
            StorageOp::SetAcceptedRound(ballot) => self.set_accepted_round(ballot),
            StorageOp::SetCompactedIdx(index) => self.set_compacted_idx(index),
            StorageOp::Trim(index) => self.trim(index),
            StorageOp::SetStopsign(sign) => self.set_stopsign(sign),
            StorageOp::SetSnapshot(snapshot) => self.set_snapshot(snapshot),
        })
    }
    fn append_entry(&mut self, entry: Entry) -> StorageResult<()> {
        self.append_entries(vec![entry])
    }
    fn append_entries(&mut self, entries: Vec<Entry>) -> StorageResult<()> {
        self.write().log.extend(entries);
        Ok(())
    }
    fn append_on_prefix(&mut self, from: usize, entries: Vec<Entry>) -> StorageResult<()> {
        self.write().log.truncate(from);
        self.append_entries(entries)
    }
    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write().promise = Some(ballot);
        Ok(())
    }
    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write().accepted = Some(ballot);
        Ok(())
    }
    fn set_decided_idx(&mut self, index: usize) -> StorageResult<()> {
        // Needs no sync: a restarted node learns it from the leader.
        self.state.borrow_mut().decided = index;
        Ok(())
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Entry>> {
        Ok(self.state.borrow().log.get(from..to).unwrap_or_default().to_vec())
    }
    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Entry>> {
        self.get_entries(from, self.get_log_len()?)
    }
    fn get_log_len(&self) -> StorageResult<usize> {
        Ok(self.state.borrow().log.len())
    }
    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.state.borrow().promise)
    }
    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.state.borrow().accepted)
    }
    fn get_decided_idx(&self) -> StorageResult<usize> {
        Ok(self.state.borrow().decided)
    }

    // The rest is for compaction and reconfiguration.
    fn trim(&mut self, _: usize) -> StorageResult<()> {
        Ok(())
    }
    fn set_compacted_idx(&mut self, _: usize) -> StorageResult<()> {
        Ok(())
    }
    fn get_compacted_idx(&self) -> StorageResult<usize> {
        Ok(0)
    }
    fn set_snapshot(&mut self, _: Option<NoSnapshot>) -> StorageResult<()> {
        Ok(())
    }
    fn get_snapshot(&self) -> StorageResult<Option<NoSnapshot>> {
        Ok(None)
    }
    fn set_stopsign(&mut self, _: Option<StopSign>) -> StorageResult<()> {
        Ok(())
    }
    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(None)
    }
}
