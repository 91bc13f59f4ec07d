//! A small key-value store with an elected primary, which replicates its whole state.
//!
//! Elections are those of Raft. Each node forwards its clients' requests to the primary one at a time, and
//! retries until it has the result. The state has the last result for each node, so a retry has no effect.
//! Every request, also a read, makes a new version, and is answered when a majority has stored that.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use rumormill::prelude::*;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Time between two heartbeats, and between two retries of a forwarded request.
const RETRY_PERIOD: Span = Span::from_millis(100);

/// Minimum time without a primary before a node starts an election. The maximum is twice as long.
const ELECTION_TIMEOUT: Span = Span::from_millis(300);

/// Time without an acknowledgement after which a replica is inactive, and gets only heartbeats.
const SILENCE_LIMIT: Span = Span::from_secs(45);

/// Maximum number of requests that wait at a node.
const MAX_QUEUED: usize = 8;

/// A mistake in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Bug {
    /// A request of any other incarnation of a node counts as new, even of an earlier one.
    RepeatsRequest,
    /// The quorum is a majority of the active replicas, not of all.
    MiscountsQuorum,
    /// A voter compares versions as serial numbers of 8 bits.
    MisranksCandidate,
    /// A restarted node concludes that it was the primary from its vote for itself and a state of that term.
    AssumesRole,
}

/// The settings of a node.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    /// The bug to switch on, if any.
    pub bug: Option<Bug>,
}

/// The place of a state in the history of the store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Position {
    term: u64,
    version: u64,
}

/// The name of a request among those that one node forwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RequestId {
    incarnation: u64,
    number: u64,
}

/// The reason why the store rejects a request.
#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
enum Refusal {
    MissingKey,
    OtherValue,
}

/// The result of a forwarded request.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
pub struct Receipt {
    id: RequestId,
    result: Result<Response, Refusal>,
}

/// The state that the primary replicates.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct State {
    position: Position,
    /// Keys with their values.
    registers: Vec<(Value, Value)>,
    /// The result of the last request from each node.
    receipts: BTreeMap<NodeId, Receipt>,
}

/// A message between nodes.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// A candidate's request for a vote.
    Elect { term: u64, position: Position },
    /// A vote for the receiver.
    Vote { term: u64 },
    /// A heartbeat of the primary, with its state if the receiver needs it.
    Replicate { term: u64, state: Option<State> },
    /// The response to a heartbeat, with the position that is on the sender's disk.
    Ack { term: u64, position: Position },
    /// A client's request for the primary.
    Forward { id: RequestId, request: Request },
    /// The committed result of a forwarded request.
    Done { receipt: Receipt },
}

/// A timer of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// The election timeout.
    Election,
    /// The primary's next heartbeat.
    Heartbeat,
    /// The next retry of the forwarded request.
    Retry,
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    /// Number of starts of the node.
    incarnation: u64,
    term: u64,
    vote: Option<NodeId>,
    /// The last term whose election this node has won. It stays the primary of that term across restarts.
    won_term: Option<u64>,
    state: State,
}

/// The primary's knowledge of another replica.
struct Progress {
    stored: Position,
    active_until: Time,
}

/// The part that a node has in the current term.
enum Status {
    Backup {
        primary: Option<NodeId>,
    },
    Candidate {
        votes: BTreeSet<NodeId>,
    },
    Primary {
        backups: BTreeMap<NodeId, Progress>,
        /// The nodes that wait for a receipt, each with the position that must be committed first.
        waiting: BTreeMap<NodeId, Position>,
    },
}

/// A replica of the store.
pub struct Replica {
    disk: Disk,
    status: Status,
    queue: VecDeque<(Call, Request)>,
    /// The id of the first request in the queue.
    head_id: RequestId,
}

impl Node for Replica {
    const ABOUT: &'static str = "a key-value store with an elected primary";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = LinKv;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Durable = Disk;

    fn start(config: &Config, mut disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        disk.incarnation += 1;
        ctx.sync(&disk);
        reset_election_timer(ctx);

        let was_primary = if config.bug == Some(Bug::AssumesRole) {
            disk.vote == Some(ctx.me()) && disk.state.position.term == disk.term
        } else {
            disk.won_term == Some(disk.term)
        };

        let head_id = RequestId { incarnation: disk.incarnation, number: 0 };
        let mut replica =
            Replica { disk, status: Status::Backup { primary: None }, queue: VecDeque::new(), head_id };
        if was_primary {
            replica.become_primary(ctx);
        }
        replica
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if self.queue.len() == MAX_QUEUED {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "too many requests are waiting");
        }

        self.queue.push_back((call, request));
        if self.queue.len() == 1 {
            self.forward_request(ctx);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        if let Message::Elect { term, .. } | Message::Replicate { term, .. } | Message::Ack { term, .. } =
            message
            && term > self.disk.term
        {
            self.disk.term = term;
            self.disk.vote = None;
            self.status = Status::Backup { primary: None };
            ctx.sync(&self.disk);
        }

        match message {
            Message::Elect { term, .. } | Message::Vote { term } | Message::Ack { term, .. }
                if term < self.disk.term => {}
            Message::Elect { position, .. } => self.answer_candidate(from, position, ctx),
            Message::Vote { .. } => self.count_vote(from, ctx),
            Message::Replicate { term, state } => {
                if term == self.disk.term {
                    self.follow_primary(from, state, ctx);
                }
                ctx.send(from, Message::Ack { term: self.disk.term, position: self.disk.state.position });
            }
            Message::Ack { position, .. } => self.count_ack(from, position, ctx),
            Message::Forward { id, request } => self.execute_request(from, id, request, ctx),
            Message::Done { receipt } => self.answer_client(receipt, ctx),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        match timer {
            Timer::Election => {
                if !self.is_primary() {
                    self.start_election(ctx);
                }
                reset_election_timer(ctx);
            }
            Timer::Heartbeat => self.replicate_state(ctx),
            Timer::Retry => self.forward_request(ctx),
        }
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}

impl Replica {
    /// Returns whether the node acts as the primary of its term.
    pub fn is_primary(&self) -> bool {
        matches!(self.status, Status::Primary { .. })
    }

    fn start_election(&mut self, ctx: &mut Context<'_, Self>) {
        self.disk.term += 1;
        self.disk.vote = Some(ctx.me());
        self.status = Status::Candidate { votes: BTreeSet::new() };
        ctx.sync(&self.disk);

        for peer in ctx.peers() {
            ctx.send(peer, Message::Elect { term: self.disk.term, position: self.disk.state.position });
        }
        self.count_vote(ctx.me(), ctx);
    }

    fn answer_candidate(&mut self, candidate: NodeId, position: Position, ctx: &mut Context<'_, Self>) {
        let own = self.disk.state.position;
        let is_up_to_date = if position.term == own.term && ctx.config().bug == Some(Bug::MisranksCandidate) {
            (position.version as i8).wrapping_sub(own.version as i8) >= 0
        } else {
            position >= own
        };

        if is_up_to_date && self.disk.vote.is_none() {
            self.disk.vote = Some(candidate);
            ctx.sync(&self.disk);
            ctx.send(candidate, Message::Vote { term: self.disk.term });
            reset_election_timer(ctx);
        }
    }

    fn count_vote(&mut self, voter: NodeId, ctx: &mut Context<'_, Self>) {
        let Status::Candidate { votes } = &mut self.status else { return };
        votes.insert(voter);
        if votes.len() >= ctx.nodes().majority() as usize {
            self.disk.won_term = Some(self.disk.term);
            self.disk.state.position.term = self.disk.term;
            ctx.sync(&self.disk);
            self.become_primary(ctx);
        }
    }

    fn become_primary(&mut self, ctx: &mut Context<'_, Self>) {
        let active_until = ctx.monotonic_now() + SILENCE_LIMIT;
        let backups = ctx.peers().map(|peer| (peer, Progress { stored: Position::default(), active_until }));
        self.status = Status::Primary { backups: backups.collect(), waiting: BTreeMap::new() };
        self.replicate_state(ctx);
    }

    fn replicate_state(&self, ctx: &mut Context<'_, Self>) {
        let Status::Primary { backups, .. } = &self.status else { return };
        for (&peer, backup) in backups {
            let needs_state =
                backup.is_active(ctx.monotonic_now()) && backup.stored < self.disk.state.position;
            let state = needs_state.then(|| self.disk.state.clone());
            ctx.send(peer, Message::Replicate { term: self.disk.term, state });
        }
        ctx.set_timer(Timer::Heartbeat, RETRY_PERIOD);
    }

    fn follow_primary(&mut self, primary: NodeId, state: Option<State>, ctx: &mut Context<'_, Self>) {
        self.status = Status::Backup { primary: Some(primary) };
        if let Some(state) = state
            && state.position > self.disk.state.position
        {
            self.disk.state = state;
            ctx.sync(&self.disk);
        }
        reset_election_timer(ctx);
    }

    fn count_ack(&mut self, peer: NodeId, position: Position, ctx: &mut Context<'_, Self>) {
        let Status::Primary { backups, .. } = &mut self.status else { return };
        let stored = backups[&peer].stored.max(position);
        backups.insert(peer, Progress { stored, active_until: ctx.monotonic_now() + SILENCE_LIMIT });
        self.send_receipts(ctx);
    }

    fn forward_request(&self, ctx: &mut Context<'_, Self>) {
        let Some((_, request)) = self.queue.front() else { return };
        let primary = match self.status {
            Status::Backup { primary } => primary,
            Status::Candidate { .. } => None,
            Status::Primary { .. } => Some(ctx.me()),
        };

        if let Some(primary) = primary {
            ctx.send(primary, Message::Forward { id: self.head_id, request: request.clone() });
        }
        ctx.set_timer(Timer::Retry, RETRY_PERIOD);
    }

    fn execute_request(
        &mut self,
        origin: NodeId,
        id: RequestId,
        request: Request,
        ctx: &mut Context<'_, Self>,
    ) {
        let Status::Primary { waiting, .. } = &mut self.status else { return };
        let state = &mut self.disk.state;
        let is_new = state.receipts.get(&origin).is_none_or(|last| {
            if ctx.config().bug == Some(Bug::RepeatsRequest) {
                id.incarnation != last.id.incarnation || id.number > last.id.number
            } else {
                id > last.id
            }
        });

        if is_new {
            let result = state.apply_request(request);
            state.receipts.insert(origin, Receipt { id, result });
            state.position.version += 1;
            waiting.insert(origin, state.position);
            ctx.sync(&self.disk);
            self.replicate_state(ctx);
        } else {
            waiting.entry(origin).or_insert(state.position);
        }
        self.send_receipts(ctx);
    }

    /// Sends the receipts that a quorum has stored.
    fn send_receipts(&mut self, ctx: &mut Context<'_, Self>) {
        let Status::Primary { backups, waiting } = &mut self.status else { return };
        let replica_count = if ctx.config().bug == Some(Bug::MiscountsQuorum) {
            1 + backups.values().filter(|backup| backup.is_active(ctx.monotonic_now())).count()
        } else {
            1 + backups.len()
        };

        waiting.retain(|origin, position| {
            let copies = 1 + backups.values().filter(|backup| backup.stored >= *position).count();
            let is_committed = 2 * copies > replica_count;
            if is_committed {
                ctx.send(*origin, Message::Done { receipt: self.disk.state.receipts[origin].clone() });
            }
            !is_committed
        });
    }

    fn answer_client(&mut self, receipt: Receipt, ctx: &mut Context<'_, Self>) {
        if receipt.id != self.head_id {
            return;
        }

        let (call, _) = self.queue.pop_front().expect("a forwarded request stays in the queue");
        match receipt.result {
            Ok(response) => ctx.reply(call, response),
            Err(Refusal::MissingKey) => ctx.reject(call, ErrorCode::KeyDoesNotExist, "no such key"),
            Err(Refusal::OtherValue) => ctx.reject(call, ErrorCode::PreconditionFailed, "the value differs"),
        }

        self.head_id.number += 1;
        self.forward_request(ctx);
    }
}

impl Progress {
    fn is_active(&self, now: Time) -> bool {
        now < self.active_until
    }
}

impl State {
    fn apply_request(&mut self, request: Request) -> Result<Response, Refusal> {
        let register = self.registers.iter_mut().find(|(key, _)| key == request.key());
        match (request, register) {
            (Request::Write { key, value }, None) => {
                self.registers.push((key, value));
                Ok(Response::WriteOk)
            }
            (Request::Write { value, .. }, Some((_, current))) => {
                *current = value;
                Ok(Response::WriteOk)
            }
            (Request::Read { .. } | Request::Cas { .. }, None) => Err(Refusal::MissingKey),
            (Request::Read { .. }, Some((_, current))) => Ok(Response::ReadOk { value: current.clone() }),
            (Request::Cas { from, to, .. }, Some((_, current))) if *current == from => {
                *current = to;
                Ok(Response::CasOk)
            }
            (Request::Cas { .. }, Some(_)) => Err(Refusal::OtherValue),
        }
    }
}

fn reset_election_timer(ctx: &mut Context<'_, Replica>) {
    let delay = ctx.rng().span(ELECTION_TIMEOUT, ELECTION_TIMEOUT + ELECTION_TIMEOUT);
    ctx.set_timer(Timer::Election, delay);
}
