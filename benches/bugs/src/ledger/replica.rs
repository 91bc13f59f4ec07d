//! A replica of Raft. It knows gateways only as the senders of commands.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::NodeId;
use rumormill::time::Span;
use serde::{Deserialize, Serialize};

use super::bank::{Response, apply};
use super::{Bug, Command, Ctx, Message, REPLICAS, Timer};

const MAJORITY: usize = REPLICAS.len() / 2 + 1;
const HEARTBEAT_INTERVAL: Span = Span::from_millis(50);

/// The number of applied entries after which a replica saves a snapshot.
const ENTRIES_PER_SNAPSHOT: u64 = 10;

/// The most entries in one message.
const MAX_BATCH_ENTRIES: usize = 4;

/// An entry of the log. A leader begins its term with one that has no command.
#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
pub struct Entry {
    pub index: u64,
    pub term: u64,
    pub command: Option<Command>,
}

/// The results that a gateway may still ask for, by their numbers.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Session {
    floor: u64,
    results: BTreeMap<u64, Response>,
}

/// The state of the bank after the entry with this index and term.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Snapshot {
    pub index: u64,
    pub term: u64,
    pub balances: BTreeMap<u32, u64>,
    pub sessions: BTreeMap<u64, Session>,
}

/// The current term, and the vote in it.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Meta {
    pub term: u64,
    pub vote: Option<NodeId>,
}

/// The state that survives a crash. Each field is a file.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    pub meta: Meta,
    pub wal: Vec<Entry>,
    pub snapshot: Snapshot,
}

#[derive(Default, PartialEq, Serialize)]
enum Role {
    #[default]
    Follower,
    Candidate,
    Leader,
}

/// What a leader knows of a follower.
#[derive(Default, Serialize)]
struct Progress {
    next: u64,
    matched: u64,
    #[serde(skip)]
    round: u64,
    is_installing: bool,
}

/// A running replica.
#[derive(Default, Serialize)]
pub struct Replica {
    pub disk: Disk,
    role: Role,
    /// All committed entries are applied at once, so `applied.index` is the commit index.
    pub applied: Snapshot,
    leader: Option<NodeId>,
    votes: BTreeSet<NodeId>,
    peers: BTreeMap<NodeId, Progress>,
    #[serde(skip)]
    round: u64,
    #[serde(skip)]
    reads: Vec<PendingRead>,
    /// The gateway that awaits each index.
    #[serde(skip)]
    waiting: BTreeMap<u64, NodeId>,
}

/// A read that is served once a majority has acknowledged its round.
struct PendingRead {
    round: u64,
    gateway: NodeId,
    command: Command,
}

fn list_peers(ctx: &Ctx) -> Vec<NodeId> {
    REPLICAS.into_iter().filter(|node| *node != ctx.me()).collect()
}

fn has_bug(ctx: &Ctx, bug: Bug) -> bool {
    ctx.config().bug == Some(bug)
}

fn reset_election(ctx: &mut Ctx) {
    let timeout = ctx.rng().span(Span::from_millis(150), Span::from_millis(300));
    ctx.set_timer(Timer::Election, timeout);
}

impl Replica {
    pub(super) fn start(disk: Disk, ctx: &mut Ctx) -> Replica {
        let mut replica = Replica { applied: disk.snapshot.clone(), disk, ..Replica::default() };
        replica.cut_log();
        reset_election(ctx);
        replica
    }

    pub fn is_leader(&self) -> bool {
        self.role == Role::Leader
    }

    pub fn term(&self) -> u64 {
        self.disk.meta.term
    }

    pub fn last_index(&self) -> u64 {
        self.disk.snapshot.index + self.disk.wal.len() as u64
    }

    pub fn term_at(&self, index: u64) -> Option<u64> {
        match index.checked_sub(self.disk.snapshot.index)? {
            0 => Some(self.disk.snapshot.term),
            offset => self.disk.wal.get(offset as usize - 1).map(|entry| entry.term),
        }
    }

    fn last_term(&self) -> u64 {
        self.disk.wal.last().map_or(self.disk.snapshot.term, |entry| entry.term)
    }

    /// Keeps only the entries that continue the snapshot.
    fn cut_log(&mut self) {
        let Disk { wal, snapshot, .. } = &mut self.disk;
        let conflict = wal.iter().any(|entry| entry.index == snapshot.index && entry.term != snapshot.term);
        wal.retain(|entry| entry.index > snapshot.index);
        if conflict || wal.first().is_some_and(|entry| entry.index != snapshot.index + 1) {
            wal.clear();
        }
    }

    fn save_snapshot(&mut self, ctx: &mut Ctx) {
        ctx.note(format_args!("saves a snapshot at {}", self.applied.index));
        self.disk.snapshot = self.applied.clone();
        ctx.sync(&self.disk);

        self.cut_log();
        ctx.sync(&self.disk);
    }

    /// Becomes a follower if the term is new, and returns whether it is. The caller syncs.
    fn see_term(&mut self, term: u64, ctx: &mut Ctx) -> bool {
        if term <= self.term() {
            return false;
        }
        if self.is_leader() {
            ctx.note(format_args!("steps down in term {term}"));
            reset_election(ctx);
        }

        self.disk.meta = Meta { term, vote: None };
        self.role = Role::Follower;
        self.leader = None;
        self.reads.clear();
        self.waiting.clear();
        self.peers.clear();
        true
    }

    pub(super) fn on_timer(&mut self, timer: Timer, ctx: &mut Ctx) {
        match timer {
            Timer::Election if !self.is_leader() => self.begin_election(ctx),
            Timer::Heartbeat if self.is_leader() => {
                for peer in self.peers.values_mut() {
                    peer.is_installing = false;
                }
                self.replicate_all(ctx);
                ctx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
            }
            Timer::Election | Timer::Heartbeat | Timer::Retry(_) => {}
        }
    }

    fn begin_election(&mut self, ctx: &mut Ctx) {
        self.see_term(self.term() + 1, ctx);
        self.disk.meta.vote = Some(ctx.me());
        self.role = Role::Candidate;
        self.votes.clear();
        ctx.sync(&self.disk);
        reset_election(ctx);

        let request =
            Message::AskVote { term: self.term(), last_term: self.last_term(), last: self.last_index() };
        for peer in list_peers(ctx) {
            ctx.send(peer, request.clone());
        }
        self.count_vote(ctx.me(), ctx);
    }

    fn count_vote(&mut self, from: NodeId, ctx: &mut Ctx) {
        self.votes.insert(from);
        if self.votes.len() >= MAJORITY {
            ctx.note(format_args!("leads term {}", self.term()));
            self.role = Role::Leader;
            let next = self.last_index() + 1;
            self.peers = list_peers(ctx)
                .into_iter()
                .map(|peer| (peer, Progress { next, ..Progress::default() }))
                .collect();
            self.propose(None, ctx);
            ctx.set_timer(Timer::Heartbeat, HEARTBEAT_INTERVAL);
        }
    }

    fn propose(&mut self, command: Option<Command>, ctx: &mut Ctx) {
        self.disk.wal.push(Entry { index: self.last_index() + 1, term: self.term(), command });
        ctx.sync(&self.disk);
        self.replicate_all(ctx);
    }

    fn replicate_all(&mut self, ctx: &mut Ctx) {
        for peer in list_peers(ctx) {
            self.replicate(peer, ctx);
        }
        self.advance(ctx);
    }

    fn replicate(&mut self, to: NodeId, ctx: &mut Ctx) {
        let term = self.term();
        let base = self.disk.snapshot.index;
        let last = self.last_index();
        let peer = self.peers.get_mut(&to).expect("a leader tracks each peer");
        if peer.next <= base && !peer.is_installing {
            peer.is_installing = true;
            return ctx.send(to, Message::Install { term, snapshot: self.disk.snapshot.clone() });
        }

        let prev = (peer.next - 1).clamp(base, last);
        let entries =
            self.disk.wal[(prev - base) as usize..].iter().take(MAX_BATCH_ENTRIES).cloned().collect();
        let prev_term = self.term_at(prev).expect("the index is within the log");
        ctx.send(
            to,
            Message::Append { term, prev, prev_term, commit: self.applied.index, round: self.round, entries },
        );
    }

    /// Returns the highest value that the leader and a majority have reached.
    fn find_majority_value(&self, own: u64, of: fn(&Progress) -> u64) -> u64 {
        let mut values: Vec<u64> = self.peers.values().map(of).chain([own]).collect();
        values.sort();
        values[values.len() - MAJORITY].min(own)
    }

    /// Commits the entries and serves the reads that a majority has acknowledged.
    fn advance(&mut self, ctx: &mut Ctx) {
        let index = self.find_majority_value(self.last_index(), |peer| peer.matched);
        if self.term_at(index) == Some(self.term()) || has_bug(ctx, Bug::OldTermCommit) {
            self.commit(index, ctx);
        }

        if self.applied.term == self.term() {
            let confirmed = self.find_majority_value(self.round, |peer| peer.round);
            for PendingRead { gateway, command, .. } in
                self.reads.extract_if(.., |read| read.round <= confirmed)
            {
                let response = apply(&mut self.applied.balances, &command.request);
                ctx.send(gateway, Message::Done { session: command.session, seq: command.seq, response });
            }
        }
    }

    fn commit(&mut self, index: u64, ctx: &mut Ctx) {
        while self.applied.index < index {
            let entry = &self.disk.wal[(self.applied.index - self.disk.snapshot.index) as usize];
            self.applied.index = entry.index;
            self.applied.term = entry.term;
            let gateway = self.waiting.remove(&entry.index);
            let Some(command) = &entry.command else { continue };

            // A retry gets the result of the first attempt.
            let session = self.applied.sessions.entry(command.session).or_default();
            session.floor = session.floor.max(command.floor);
            session.results.retain(|seq, _| *seq >= session.floor);
            if command.seq >= session.floor {
                let result = session.results.entry(command.seq);
                let response =
                    result.or_insert_with(|| apply(&mut self.applied.balances, &command.request)).clone();
                if let Some(to) = gateway {
                    ctx.send(to, Message::Done { session: command.session, seq: command.seq, response });
                }
            }
        }

        if self.applied.index >= self.disk.snapshot.index + ENTRIES_PER_SNAPSHOT {
            self.save_snapshot(ctx);
        }
    }

    fn follow(&mut self, leader: NodeId, ctx: &mut Ctx) {
        self.role = Role::Follower;
        self.leader = Some(leader);
        reset_election(ctx);
    }

    pub(super) fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Ctx) {
        use Message::{Ack, Append, AskVote, Done, Install, Redirect, Submit, Vote};

        if let Vote { term, .. } | Append { term, .. } | Ack { term, .. } | Install { term, .. } = message
            && self.see_term(term, ctx)
        {
            ctx.sync(&self.disk);
        }

        match message {
            AskVote { term, last_term, last } => self.answer_candidate(from, term, (last_term, last), ctx),
            Vote { term, granted: true } if term == self.term() && self.role == Role::Candidate => {
                self.count_vote(from, ctx)
            }
            Append { term, .. } | Install { term, .. } if term < self.term() => {
                ctx.send(from, Ack { term: self.term(), ok: false, index: self.applied.index, round: 0 });
            }
            Append { term, prev, prev_term, commit, round, entries } => {
                self.follow(from, ctx);
                let base = self.disk.snapshot.index;
                if prev >= base && self.term_at(prev) != Some(prev_term) {
                    return ctx.send(from, Ack { term, ok: false, index: self.applied.index, round });
                }

                let index = (prev + entries.len() as u64).max(base);
                self.store_entries(entries, ctx);
                ctx.send(from, Ack { term, ok: true, index, round });
                self.commit(commit.min(index), ctx);
            }
            Install { term, snapshot } => {
                self.follow(from, ctx);
                let index = snapshot.index;
                if index > self.applied.index {
                    ctx.note(format_args!("installs a snapshot at {index}"));
                    self.applied = snapshot;
                    self.save_snapshot(ctx);
                }
                ctx.send(from, Ack { term, ok: true, index, round: 0 });
            }
            Ack { term, ok, index, round }
                if self.is_leader() && (term == self.term() || has_bug(ctx, Bug::StaleAck)) =>
            {
                let last = self.last_index();
                let peer = self.peers.get_mut(&from).expect("a leader tracks each peer");
                let before = peer.next;
                peer.round = peer.round.max(round);
                if ok {
                    peer.matched = peer.matched.max(index);
                    peer.next = peer.next.max(index + 1);
                    peer.is_installing = false;
                } else {
                    peer.next = peer.next.min(index + 1);
                }

                if peer.next != before && peer.next <= last {
                    self.replicate(from, ctx);
                }
                self.advance(ctx);
            }
            Submit { command } => self.submit(from, command, ctx),
            Vote { .. } | Ack { .. } | Done { .. } | Redirect { .. } => {}
        }
    }

    /// Grants or denies a vote. `log_end` has the term and the index of the candidate's last entry.
    fn answer_candidate(&mut self, candidate: NodeId, term: u64, log_end: (u64, u64), ctx: &mut Ctx) {
        let is_new_term = self.see_term(term, ctx);
        let granted = term == self.term()
            && self.disk.meta.vote.is_none_or(|vote| vote == candidate)
            && log_end >= (self.last_term(), self.last_index());
        if granted {
            self.disk.meta.vote = Some(candidate);
            reset_election(ctx);
        }

        if is_new_term || (granted && !has_bug(ctx, Bug::LazyVote)) {
            ctx.sync(&self.disk);
        }
        ctx.send(candidate, Message::Vote { term: self.term(), granted });
    }

    /// Adds entries of the leader to the log, in place of those that conflict.
    fn store_entries(&mut self, entries: Vec<Entry>, ctx: &mut Ctx) {
        let base = self.disk.snapshot.index;
        let mut has_changed = false;
        for entry in entries {
            if entry.index > base && self.term_at(entry.index) != Some(entry.term) {
                self.disk.wal.truncate((entry.index - base - 1) as usize);
                self.disk.wal.push(entry);
                has_changed = true;
            }
        }

        if has_changed {
            ctx.sync(&self.disk);
        }
    }

    fn submit(&mut self, gateway: NodeId, command: Command, ctx: &mut Ctx) {
        if !self.is_leader() {
            if let Some(leader) = self.leader {
                ctx.send(gateway, Message::Redirect { seq: command.seq, leader });
            }
        } else if command.request.is_read() {
            self.round += 1;
            self.reads.push(PendingRead { round: self.round, gateway, command });
            self.replicate_all(ctx);
        } else {
            self.waiting.insert(self.last_index() + 1, gateway);
            self.propose(Some(command), ctx);
        }
    }
}
