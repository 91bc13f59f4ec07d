//! A compact Raft with ten bugs that can be switched on. It has no snapshots, and followers reject requests.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::cluster::ms;
use rumormill::node::{Call, Context, Durability, ErrorCode, Invariants, Node};
use rumormill::time::Span;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use rumormill::{NodeId, Value};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Maximum number of entries in a message.
const MAX_BATCH: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Bug {
    ForgetsVote,
    CountsOldVotes,
    VotesByLength,
    AcksBeforeSync,
    FollowsOldLeader,
    SkipsTermCheck,
    AlwaysTruncates,
    CommitsOldTerms,
    ReadsLocally,
    KeepsCalls,
}

pub const BUGS: [(Bug, &str); 10] = [
    (Bug::ForgetsVote, "a node forgets its vote in a crash"),
    (Bug::CountsOldVotes, "a candidate counts votes of earlier terms"),
    (Bug::VotesByLength, "a voter compares logs only by length"),
    (Bug::AcksBeforeSync, "a follower acknowledges before it syncs"),
    (Bug::FollowsOldLeader, "a follower accepts entries from an old leader"),
    (Bug::SkipsTermCheck, "a follower ignores the term of the previous entry"),
    (Bug::AlwaysTruncates, "a late message truncates the log"),
    (Bug::CommitsOldTerms, "a leader commits entries of earlier terms by count"),
    (Bug::ReadsLocally, "a leader reads without a majority"),
    (Bug::KeepsCalls, "a former leader answers for overwritten entries"),
];

#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    bug: Option<Bug>,
    /// Other timers stand for a change of the code that keeps its bug.
    heartbeat: Option<Span>,
    election_timeout: Option<[Span; 2]>,
}

#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
pub struct Entry {
    term: u64,
    request: Request,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    RequestVote { term: u64, last_term: u64, length: usize },
    Vote { term: u64 },
    Append { term: u64, start: usize, previous_term: u64, entries: Vec<Entry>, commit: usize },
    Appended { term: u64, length: usize },
    Refused { term: u64, retry_from: usize },
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    term: u64,
    vote: Option<NodeId>,
    log: Vec<Entry>,
}

/// A leader's view of the log of a follower.
struct Progress {
    next: usize,
    matched: usize,
}

#[derive(Default)]
enum Role {
    #[default]
    Follower,
    Candidate(BTreeSet<NodeId>),
    Leader(BTreeMap<NodeId, Progress>),
}

#[derive(Default)]
pub struct Raft {
    bug: Option<Bug>,
    disk: Disk,
    role: Role,
    /// Number of entries that are committed and applied.
    commit: usize,
    store: BTreeMap<Value, Value>,
    /// Unanswered calls, by the index of their entry.
    calls: BTreeMap<usize, Call>,
}

impl Node for Raft {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = LinKv;
    type Config = Config;
    type Message = Message;
    /// The heartbeat of a leader, or the election timeout of another node.
    type Timer = ();
    type Durable = Disk;

    fn start(config: &Config, disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        let mut node = Raft { bug: config.bug, disk, ..Raft::default() };
        if node.has(Bug::ForgetsVote) {
            node.disk.vote = None;
        }
        reset_election_timeout(ctx);
        node
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if !self.is_leader() {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not the leader");
        }

        let has_committed = self.term_before(self.commit) == self.disk.term;
        if self.has(Bug::ReadsLocally) && has_committed && matches!(request, Request::Read { .. }) {
            return answer(call, self.apply(request), ctx);
        }

        self.calls.insert(self.disk.log.len(), call);
        self.disk.log.push(Entry { term: self.disk.term, request });
        ctx.sync(&self.disk);
        self.replicate(ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        use Message::{Append, Appended, Refused, RequestVote, Vote};
        let (RequestVote { term, .. }
        | Vote { term }
        | Append { term, .. }
        | Appended { term, .. }
        | Refused { term, .. }) = message;

        if term > self.disk.term {
            self.enter_term(term, ctx);
        }

        let is_current = term == self.disk.term;
        match message {
            RequestVote { last_term, length, .. } if is_current => self.vote(from, last_term, length, ctx),
            Vote { .. } if is_current || self.has(Bug::CountsOldVotes) => self.count_vote(from, ctx),
            Append { start, previous_term, entries, commit, .. }
                if is_current || (self.has(Bug::FollowsOldLeader) && !self.is_leader()) =>
            {
                self.role = Role::Follower;
                reset_election_timeout(ctx);
                if !self.is_match(start, previous_term) {
                    let retry_from = self.disk.log.len().min(start.saturating_sub(MAX_BATCH));
                    return ctx.send(from, Refused { term: self.disk.term, retry_from });
                }

                let commit = commit.min(start + entries.len());
                self.append(from, start, entries, ctx);
                self.commit_to(commit, ctx);
            }
            Appended { length, .. } if is_current => self.count_ack(from, length, ctx),
            Refused { retry_from, .. } if is_current => {
                if let Role::Leader(peers) = &mut self.role {
                    peers.entry(from).and_modify(|peer| peer.next = peer.next.min(retry_from));
                }
            }
            RequestVote { .. } | Vote { .. } | Append { .. } | Appended { .. } | Refused { .. } => {}
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if self.is_leader() {
            return self.replicate(ctx);
        }

        let term = self.disk.term + 1;
        let length = self.disk.log.len();
        self.disk.term = term;
        self.disk.vote = Some(ctx.me());
        self.role = Role::Candidate(BTreeSet::from([ctx.me()]));
        ctx.sync(&self.disk);
        for peer in ctx.peers() {
            ctx.send(peer, Message::RequestVote { term, last_term: self.term_before(length), length });
        }

        reset_election_timeout(ctx);
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }

    fn invariants() -> Invariants<Self> {
        let mut leaders = BTreeMap::new();
        let mut committed = BTreeMap::new();
        Invariants::<Self>::new()
            .always("a term has at most one leader", move |view| {
                let mut current = view.nodes().filter(|(_, node)| node.is_leader());
                current.all(|(id, node)| *leaders.entry(node.disk.term).or_insert(id) == id)
            })
            .always("a committed entry never changes", move |view| {
                view.nodes().all(|(_, node)| {
                    let term = node.term_before(node.commit);
                    *committed.entry(node.commit).or_insert(term) == term
                })
            })
    }
}

impl Raft {
    fn has(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the term of the entry before `index`, or 0 if there is none.
    fn term_before(&self, index: usize) -> u64 {
        self.disk.log.get(..index).and_then(<[Entry]>::last).map_or(0, |entry| entry.term)
    }

    fn enter_term(&mut self, term: u64, ctx: &mut Context<'_, Self>) {
        if self.is_leader() {
            reset_election_timeout(ctx);
        }

        self.disk.term = term;
        self.disk.vote = None;
        self.role = Role::Follower;
        ctx.sync(&self.disk);
        if !self.has(Bug::KeepsCalls) {
            for call in std::mem::take(&mut self.calls).into_values() {
                ctx.reject(call, ErrorCode::Timeout, "no longer the leader");
            }
        }
    }

    fn vote(&mut self, candidate: NodeId, last_term: u64, length: usize, ctx: &mut Context<'_, Self>) {
        let own_length = self.disk.log.len();
        let is_up_to_date = if self.has(Bug::VotesByLength) {
            length >= own_length
        } else {
            (last_term, length) >= (self.term_before(own_length), own_length)
        };

        if is_up_to_date && self.disk.vote.is_none_or(|vote| vote == candidate) {
            self.disk.vote = Some(candidate);
            ctx.sync(&self.disk);
            ctx.send(candidate, Message::Vote { term: self.disk.term });
            reset_election_timeout(ctx);
        }
    }

    fn count_vote(&mut self, voter: NodeId, ctx: &mut Context<'_, Self>) {
        let Role::Candidate(votes) = &mut self.role else { return };
        votes.insert(voter);
        if votes.len() >= ctx.nodes().majority() as usize {
            let next = self.disk.log.len();
            self.role = Role::Leader(ctx.peers().map(|id| (id, Progress { next, matched: 0 })).collect());
            self.replicate(ctx);
        }
    }

    fn replicate(&self, ctx: &mut Context<'_, Self>) {
        let Role::Leader(peers) = &self.role else { return };
        for (id, &Progress { next: start, .. }) in peers {
            let entries = self.disk.log.iter().skip(start).take(MAX_BATCH).cloned().collect();
            let term = self.disk.term;
            let previous_term = self.term_before(start);
            ctx.send(*id, Message::Append { term, start, previous_term, entries, commit: self.commit });
        }
        ctx.set_timer((), ctx.config().heartbeat.unwrap_or(ms(50)));
    }

    fn is_match(&self, start: usize, previous_term: u64) -> bool {
        start <= self.disk.log.len()
            && (self.term_before(start) == previous_term || self.has(Bug::SkipsTermCheck))
    }

    fn append(&mut self, leader: NodeId, start: usize, entries: Vec<Entry>, ctx: &mut Context<'_, Self>) {
        let ack = Message::Appended { term: self.disk.term, length: start + entries.len() };
        let known = if self.has(Bug::AlwaysTruncates) {
            0
        } else {
            entries.iter().zip(&self.disk.log[start..]).take_while(|(new, old)| new == old).count()
        };
        if known == entries.len() {
            return ctx.send(leader, ack);
        }

        self.disk.log.truncate(start + known);
        self.disk.log.extend(entries.into_iter().skip(known));
        if self.has(Bug::AcksBeforeSync) {
            ctx.send(leader, ack);
            ctx.sync(&self.disk);
        } else {
            ctx.sync(&self.disk);
            ctx.send(leader, ack);
        }
    }

    fn count_ack(&mut self, follower: NodeId, length: usize, ctx: &mut Context<'_, Self>) {
        let Role::Leader(peers) = &mut self.role else { return };
        peers.entry(follower).and_modify(|peer| {
            *peer = Progress { next: peer.next.max(length), matched: peer.matched.max(length) };
        });
        let copies = 1 + peers.values().filter(|peer| peer.matched >= length).count();
        let may_commit = self.term_before(length) == self.disk.term || self.has(Bug::CommitsOldTerms);
        if may_commit && copies >= ctx.nodes().majority() as usize {
            self.commit_to(length, ctx);
        }
    }

    fn commit_to(&mut self, length: usize, ctx: &mut Context<'_, Self>) {
        while self.commit < length {
            let result = self.apply(self.disk.log[self.commit].request.clone());
            if let Some(call) = self.calls.remove(&self.commit) {
                answer(call, result, ctx);
            }
            self.commit += 1;
        }
    }

    fn apply(&mut self, request: Request) -> Result<Response, ErrorCode> {
        let current = self.store.get(request.key()).cloned().ok_or(ErrorCode::KeyDoesNotExist);
        let (key, value, response) = match request {
            Request::Read { .. } => return Ok(Response::ReadOk { value: current? }),
            Request::Write { key, value } => (key, value, Response::WriteOk),
            Request::Cas { key, from, to } if current? == from => (key, to, Response::CasOk),
            Request::Cas { .. } => return Err(ErrorCode::PreconditionFailed),
        };
        self.store.insert(key, value);
        Ok(response)
    }
}

fn reset_election_timeout(ctx: &mut Context<'_, Raft>) {
    let [least, most] = ctx.config().election_timeout.unwrap_or([ms(150), ms(300)]);
    let timeout = ctx.rng().span(least, most);
    ctx.set_timer((), timeout);
}

fn answer(call: Call, result: Result<Response, ErrorCode>, ctx: &mut Context<'_, Raft>) {
    match result {
        Ok(response) => ctx.reply(call, response),
        Err(code) => ctx.reject(call, code, "the key is missing or has another value"),
    }
}
