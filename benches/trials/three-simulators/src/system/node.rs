//! One node of Raft. It calls each peer in a task of its own, and has at most one call to it in flight.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::{Notify, oneshot};

use super::random::Random;
use super::wire::{APPEND, EXECUTE, VOTE, Wire, call_within};
use super::world::{Bug, Disk, World, lock};
use super::{KEY_COUNT, NODE_COUNT};
use crate::runtime::{Instant, accept, listen, sleep_until, spawn, timeout};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(75);
const PEER_TIMEOUT: Duration = Duration::from_millis(200);
/// The shortest election timeout. The longest is twice as long.
const MIN_ELECTION_MILLIS: u64 = 250;

/// The most entries of one call, and the words before them.
const MAX_BATCH: usize = 16;
const APPEND_HEADER_WORDS: usize = 5;

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

/// What a restart loses.
struct Memory {
    role: Role,
    random: Random,
    heard_at: Instant,
    has_voted: [bool; NODE_COUNT],
    next_index: [usize; NODE_COUNT],
    committed: usize,
    values: [u64; KEY_COUNT as usize],
    /// The client that waits for each index, with the term of its entry.
    clients: BTreeMap<usize, (u64, oneshot::Sender<Vec<u64>>)>,
}

struct Node {
    me: usize,
    world: Arc<World>,
    memory: Mutex<Memory>,
    /// Each wakes the task that calls one peer.
    callers: [Notify; NODE_COUNT],
}

/// A node whose memory and disk are locked.
struct Locked<'a> {
    node: &'a Node,
    memory: &'a mut Memory,
    disk: &'a mut Disk,
}

impl Locked<'_> {
    fn has_bug(&self, bug: Bug) -> bool {
        self.node.world.bug == bug
    }

    fn wake_callers(&self) {
        for caller in &self.node.callers {
            caller.notify_one();
        }
    }

    fn learn_term(&mut self, term: u64) {
        if term > self.disk.term {
            self.disk.term = term;
            self.disk.vote = None;
            self.memory.role = Role::Follower;
        }
    }

    /// Applies the first `length` entries, and answers their clients.
    fn commit(&mut self, length: usize) {
        let memory = &mut *self.memory;
        while memory.committed < length {
            let entry @ [term, key, value] = self.disk.log[memory.committed];
            self.node.world.note_applied(memory.committed, entry);
            if value != 0 {
                memory.values[key as usize] = value;
            }
            if let Some((own_term, client)) = memory.clients.remove(&memory.committed) {
                _ = client.send(if own_term == term { vec![memory.values[key as usize]] } else { vec![] });
            }
            memory.committed += 1;
        }
    }

    fn answer(&mut self, words: &[u64], reply: oneshot::Sender<Vec<u64>>) {
        let agrees = match *words {
            [EXECUTE, key, value] => return self.execute(key, value, reply),
            [VOTE, term, candidate, last_term, length] => self.vote(term, candidate, (last_term, length)),
            [APPEND, term, start, previous_term, committed, ref entries @ ..] => {
                self.follow(term) && self.append(start as usize, previous_term, entries, committed as usize)
            }
            _ => unreachable!("no node sends {words:?}"),
        };
        _ = reply.send(vec![self.disk.term, agrees.into()]);
    }

    /// Proposes a command. Its client gets an empty list if it has certainly had no effect.
    fn execute(&mut self, key: u64, value: u64, reply: oneshot::Sender<Vec<u64>>) {
        if self.memory.role != Role::Leader {
            _ = reply.send(vec![]);
            return;
        }

        if value != 0 && self.has_bug(Bug::EarlyAck) {
            _ = reply.send(vec![value]);
        } else {
            self.memory.clients.insert(self.disk.log.len(), (self.disk.term, reply));
        }
        self.disk.log.push([self.disk.term, key, value]);
        self.wake_callers();
    }

    /// Returns whether a candidate gets the vote. `log_end` has the last term and the length of its log.
    fn vote(&mut self, term: u64, candidate: u64, log_end: (u64, u64)) -> bool {
        self.learn_term(term);
        let own_length = if self.has_bug(Bug::ShortLogWins) { 0 } else { self.disk.log.len() as u64 };
        let is_granted = term == self.disk.term
            && self.disk.vote.is_none_or(|vote| vote == candidate)
            && log_end >= (self.disk.find_term(self.disk.log.len()), own_length);

        if is_granted {
            self.disk.vote = Some(candidate);
            self.memory.heard_at = Instant::now();
        }
        is_granted
    }

    /// Follows the leader of a term, and returns false if that term is over.
    fn follow(&mut self, term: u64) -> bool {
        self.learn_term(term);
        if term == self.disk.term {
            self.memory.role = Role::Follower;
            self.memory.heard_at = Instant::now();
        }
        term == self.disk.term
    }

    /// Returns false if the entries do not fit to the log.
    fn append(&mut self, start: usize, previous_term: u64, entries: &[u64], committed: usize) -> bool {
        let fits = start <= self.disk.log.len()
            && (self.disk.find_term(start) == previous_term || self.has_bug(Bug::NoPrevTerm));
        if !fits {
            return false;
        }

        let mut end = start;
        for entry in entries.as_chunks().0 {
            if self.disk.log.get(end).map(|old| old[0]) != Some(entry[0]) {
                self.disk.log.truncate(end);
                self.disk.log.push(*entry);
            }
            end += 1;
        }
        if self.has_bug(Bug::AlwaysTruncate) {
            self.disk.log.truncate(end);
        }

        let matched = if self.has_bug(Bug::CommitUnmatched) { self.disk.log.len() } else { end };
        self.commit(matched.min(committed));
        true
    }

    fn find_next_call(&self, peer: usize) -> Option<Vec<u64>> {
        let Locked { node, memory, disk } = self;
        match memory.role {
            Role::Candidate if !memory.has_voted[peer] => {
                let length = disk.log.len();
                Some(vec![VOTE, disk.term, node.me as u64, disk.find_term(length), length as u64])
            }
            Role::Leader => {
                let start = memory.next_index[peer].min(disk.log.len());
                let mut words =
                    vec![APPEND, disk.term, start as u64, disk.find_term(start), memory.committed as u64];
                words.extend(disk.log[start..].iter().take(MAX_BATCH).flatten());
                Some(words)
            }
            Role::Candidate | Role::Follower => None,
        }
    }

    /// Handles a peer's reply, which is its term and whether it agrees. `call` is from `find_next_call`.
    fn take_reply(&mut self, peer: usize, call: &[u64], reply: &[u64]) {
        self.learn_term(reply[0]);
        let is_current = call[1] == self.disk.term;
        let agrees = reply[1] == 1;
        match (call[0], self.memory.role) {
            (VOTE, Role::Candidate) if is_current || self.has_bug(Bug::LateVote) => {
                self.memory.has_voted[peer] = is_current;
                if agrees {
                    self.lead();
                }
            }
            (APPEND, Role::Leader) if is_current => {
                let start = call[2] as usize;
                if agrees {
                    self.note_match(peer, start + (call.len() - APPEND_HEADER_WORDS) / 3);
                } else {
                    self.memory.next_index[peer] = start.saturating_sub(MAX_BATCH).min(self.disk.log.len());
                    self.node.callers[peer].notify_one();
                }
            }
            _ => {}
        }
    }

    fn lead(&mut self) {
        self.memory.role = Role::Leader;
        self.memory.next_index = [self.disk.log.len(); NODE_COUNT];
        self.node.world.note_leader(self.disk.term, self.node.me);
        self.wake_callers();
    }

    /// Notes that a follower has the first `length` entries, which are then on a majority.
    fn note_match(&mut self, peer: usize, length: usize) {
        let length = length.min(self.disk.log.len());
        self.memory.next_index[peer] = length;
        if self.disk.find_term(length) == self.disk.term || self.has_bug(Bug::OldTermCommit) {
            self.commit(length);
        }
        if length < self.disk.log.len() {
            self.node.callers[peer].notify_one();
        }
    }

    /// Restarts the election timer, and returns its length.
    fn draw_election_timeout(&mut self) -> Duration {
        self.memory.heard_at = Instant::now();
        Duration::from_millis(MIN_ELECTION_MILLIS + self.memory.random.below(MIN_ELECTION_MILLIS))
    }

    fn campaign(&mut self) {
        if self.memory.role != Role::Leader {
            self.disk.term += 1;
            self.disk.vote = Some(self.node.me as u64);
            self.memory.role = Role::Candidate;
            self.memory.has_voted = [false; NODE_COUNT];
            self.wake_callers();
        }
    }
}

impl Node {
    fn with_locks<T>(&self, work: impl FnOnce(&mut Locked<'_>) -> T) -> T {
        work(&mut Locked {
            node: self,
            memory: &mut lock(&self.memory),
            disk: &mut lock(&self.world.disks[self.me]),
        })
    }

    async fn watch_leader(self: Arc<Self>) {
        loop {
            let patience = self.with_locks(|node| node.draw_election_timeout());
            loop {
                let due = lock(&self.memory).heard_at + patience;
                if due <= Instant::now() {
                    break;
                }
                sleep_until(due).await;
            }
            self.with_locks(|node| node.campaign());
        }
    }

    async fn call_peer(self: Arc<Self>, peer: usize) {
        let mut wire = None;
        loop {
            let Some(call) = self.with_locks(|node| node.find_next_call(peer)) else {
                self.callers[peer].notified().await;
                continue;
            };
            if let Ok(reply) = call_within(PEER_TIMEOUT, &mut wire, peer, &call).await {
                self.with_locks(|node| node.take_reply(peer, &call, &reply));
            }
            _ = timeout(HEARTBEAT_INTERVAL, self.callers[peer].notified()).await;
        }
    }

    async fn serve(self: Arc<Self>, mut wire: Wire) -> Option<()> {
        loop {
            let words = wire.receive().await.ok()?;
            let (reply, answer) = oneshot::channel();
            self.with_locks(|node| node.answer(&words, reply));
            wire.send(&answer.await.ok()?).await.ok()?;
        }
    }
}

pub async fn run_node(me: usize, world: Arc<World>, seed: u64) -> io::Result<()> {
    if world.bug == Bug::ForgottenVote {
        lock(&world.disks[me]).vote = None;
    }
    let memory = Mutex::new(Memory {
        role: Role::Follower,
        random: Random(seed),
        heard_at: Instant::now(),
        has_voted: [false; NODE_COUNT],
        next_index: [0; NODE_COUNT],
        committed: 0,
        values: [0; KEY_COUNT as usize],
        clients: BTreeMap::new(),
    });
    let node = Arc::new(Node { me, world, memory, callers: Default::default() });
    let mut listener = listen(me).await?;

    spawn(Arc::clone(&node).watch_leader());
    for peer in (0..NODE_COUNT).filter(|peer| *peer != me) {
        spawn(Arc::clone(&node).call_peer(peer));
    }
    loop {
        spawn(Arc::clone(&node).serve(Wire::new(accept(&mut listener).await?)));
    }
}
