//! What outlives the nodes of one run: the planted bug, their disks, and a check of two of Raft's promises.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use super::NODE_COUNT;

#[derive(Clone, Copy, PartialEq)]
pub enum Bug {
    None,
    /// A leader confirms a write as soon as its own log has it. One failover shows that.
    EarlyAck,
    /// A follower does not compare the term of the entry before the new ones. That needs two elections.
    NoPrevTerm,
    /// A restart forgets the vote. It must come between two candidates of one term.
    ForgottenVote,
    /// A leader commits entries of older terms by counting. That needs three elections in a row.
    OldTermCommit,
    /// A voter compares only the terms of the last entries.
    ShortLogWins,
    /// A follower takes over the leader's commit index, even beyond the entries that it has compared.
    CommitUnmatched,
    /// A follower cuts off its log behind the new entries, even if those come late.
    AlwaysTruncate,
    /// A candidate counts a vote that it has asked for in an earlier term.
    LateVote,
}

impl Bug {
    pub fn parse(name: &str) -> Bug {
        match name {
            "none" => Bug::None,
            "early-ack" => Bug::EarlyAck,
            "no-prev-term" => Bug::NoPrevTerm,
            "forgotten-vote" => Bug::ForgottenVote,
            "old-term-commit" => Bug::OldTermCommit,
            "short-log-wins" => Bug::ShortLogWins,
            "commit-unmatched" => Bug::CommitUnmatched,
            "always-truncate" => Bug::AlwaysTruncate,
            "late-vote" => Bug::LateVote,
            _ => panic!("there is no bug {name}"),
        }
    }
}

/// A term, a key, and the value to write, which is 0 for a read.
pub type Entry = [u64; 3];

#[derive(Default)]
pub struct Disk {
    pub term: u64,
    pub vote: Option<u64>,
    pub log: Vec<Entry>,
}

impl Disk {
    /// Returns the term of the last of the first `length` entries.
    pub fn find_term(&self, length: usize) -> u64 {
        if length == 0 { 0 } else { self.log[length - 1][0] }
    }
}

#[derive(Default)]
struct Monitor {
    leaders: BTreeMap<u64, usize>,
    applied: Vec<Entry>,
    violation: Option<&'static str>,
}

pub struct World {
    pub bug: Bug,
    pub disks: [Mutex<Disk>; NODE_COUNT],
    monitor: Mutex<Monitor>,
}

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no task has panicked")
}

impl World {
    pub fn new(bug: Bug) -> Arc<World> {
        Arc::new(World { bug, disks: Default::default(), monitor: Mutex::default() })
    }

    pub fn note_leader(&self, term: u64, node: usize) {
        let mut monitor = lock(&self.monitor);
        if *monitor.leaders.entry(term).or_insert(node) != node {
            monitor.violation = Some("one term has two leaders");
        }
    }

    pub fn note_applied(&self, index: usize, entry: Entry) {
        let mut monitor = lock(&self.monitor);
        match monitor.applied.get(index) {
            None => monitor.applied.push(entry),
            Some(other) if *other != entry => monitor.violation = Some("nodes apply different entries"),
            Some(_) => {}
        }
    }

    /// Fails if the nodes have broken a promise.
    pub fn check(&self) -> Result<(), &'static str> {
        lock(&self.monitor).violation.map_or(Ok(()), Err)
    }
}
