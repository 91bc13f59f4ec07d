//! CASPaxos: a replicated register for each key, changed by consensus without a log (Rystsov, "CASPaxos:
//! Replicated state machines without logs", 2018; based on Lamport's Paxos).
//!
//! A proposer first asks a majority to promise that they accept no older proposal. Each promise includes the
//! register that the node accepted last. The proposer takes the newest of them, applies the clients'
//! requests, and sends the result to all nodes. The change is decided once a majority has accepted it. Reads
//! are decided like changes, so that a later read cannot return an older value. As long as no other node
//! proposes, the promises also cover the next change.
//!
//! Any node may propose, but concurrent proposals defeat each other. So each key has a leader, and the other
//! nodes submit their clients' requests to it. If the leader does not answer, they submit the requests to the
//! next leader (see `client_side`). Two nodes may therefore propose the same change. To apply it only once,
//! the register records which requests it has served.

use rumormill_engine::protocol::knobs::{delay_or_never, never_as_null};
use rumormill_engine::workload::lin_kv::{LinKv, Request};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, Node};
use rumormill_node::time::Span;
use rumormill_node::value::Value;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

mod acceptor;
mod client_side;
mod proposal;
mod register;

pub use acceptor::{Acceptor, Ballot};
use client_side::ClientRequests;
use proposal::{PaxosPhase, Proposal};
use register::BatchId;
pub use register::{Answer, Ask, Batch, Register};

/// Settings of caspaxos.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Time to wait for a majority before messages are repeated to the nodes that have not answered.
    pub retry: Span,
    /// Time after which clients get a timeout error, if no majority has answered; null for never.
    /// The outcome of their requests is then unknown.
    #[serde(deserialize_with = "delay_or_never", serialize_with = "never_as_null")]
    #[schemars(with = "Option<Span>")]
    pub patience: Span,
}

impl Default for Config {
    fn default() -> Config {
        Config { retry: Span::from_millis(500), patience: Span::from_secs(4) }
    }
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// Submits client requests to the leader of the key.
    Submit(Box<Submitted>),
    /// Returns the answers to a submitted batch.
    Served {
        /// The key.
        key: Value,
        /// Sequence number of the batch.
        number: u64,
        /// Incarnation of the node that submitted the batch.
        life: u64,
        /// One answer for each request.
        answers: Vec<Answer>,
    },
    /// Paxos phase 1: asks for a promise to accept no proposal with a smaller ballot.
    Prepare {
        /// The key.
        key: Value,
        /// The ballot of the proposal.
        ballot: Ballot,
    },
    /// Grants the promise, with the register that the sender accepted last.
    Promise(Box<Promise>),
    /// Paxos phase 2: asks the receiver to accept a proposal.
    Accept(Box<Proposed>),
    /// Confirms that the proposal is on the sender's disk.
    Accepted {
        /// The key.
        key: Value,
        /// The ballot of the proposal.
        ballot: Ballot,
    },
    /// Refuses a phase 1 or phase 2 message, because the sender has promised a greater ballot.
    Refused {
        /// The key.
        key: Value,
        /// The ballot of the refused proposal.
        ballot: Ballot,
        /// The greater ballot that the sender has promised.
        promised: Ballot,
    },
}

/// Client requests that a node submits to the leader of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Submitted {
    /// The key.
    pub key: Value,
    /// The requests.
    pub batch: Batch,
}

/// A promise to accept no proposal with a smaller ballot.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Promise {
    /// The key.
    pub key: Value,
    /// The ballot of the promise.
    pub ballot: Ballot,
    /// The ballot under which `register` was accepted.
    pub accepted: Ballot,
    /// The register that the node accepted last.
    pub register: Register,
}

/// A proposal for a new state of a key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Proposed {
    /// The key.
    pub key: Value,
    /// The ballot of the proposal.
    pub ballot: Ballot,
    /// The proposed state.
    pub register: Register,
}

/// A timer of a CASPaxos node. Each variant holds the index of the key that it is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// The leader has not answered: submit the requests to the next leader.
    Submit(u32),
    /// The requests have taken too long: reject them with a timeout.
    GiveUp(u32),
    /// Repeat the messages of the proposal, or restart it with a greater ballot if too many nodes refused it.
    Propose(u32),
    /// No majority has answered in time: abandon the proposal.
    Leave(u32),
}

/// The state of a node for one key.
#[derive(Debug, Default)]
struct KeyState {
    /// Requests of this node's clients.
    client_requests: ClientRequests,
    /// Batches that wait for this node's next proposal.
    queue: Vec<Batch>,
    proposal: Option<Proposal>,
    /// This node's last proposal, if a majority accepted it.
    ///
    /// The next proposal reuses the promises for this one, and skips phase 1.
    /// If another node has proposed since, the acceptors refuse.
    last_decided: Option<(Ballot, Register)>,
    /// The greatest round number seen so far.
    round: u64,
}

/// A CASPaxos node. It is a proposer and an acceptor.
#[derive(Debug)]
pub struct CasPaxos {
    /// Identifies this start of the node.
    /// It is random, and below 2^53 so that JSON readers that use floats do not round it.
    incarnation: u64,
    acceptor: Acceptor,
    /// The state of each key. Timers identify a key by its index here.
    keys: IndexMap<Value, KeyState>,
}

impl Node for CasPaxos {
    const ABOUT: &'static str = "each change of a key is agreed on by a majority of the nodes (CASPaxos)";
    type Config = Config;
    type Workload = LinKv;
    type Message = Message;
    type Timer = Timer;
    type Durable = Acceptor;

    fn start(_: &Config, acceptor: Acceptor, ctx: &mut Context<'_, Self>) -> Self {
        CasPaxos { incarnation: ctx.rng().below(1 << 53), acceptor, keys: IndexMap::default() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let (key, operation) = match request {
            Request::Read { key } => (key, Ask::Read),
            Request::Write { key, value } => (key, Ask::Write(value)),
            Request::Cas { key, from, to } => (key, Ask::Cas(from, to)),
        };
        let key_index = self.intern_key(key);
        self.keys[key_index].client_requests.waiting.push((operation, call));
        self.submit_waiting(key_index, ctx);
    }

    /// Handles a message as the leader of a key (`Submit`), for this node's clients (`Served`), as an
    /// acceptor (`Prepare`, `Accept`) or as a proposer. A proposer ignores replies to any ballot but its
    /// current one.
    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Submit(submitted) => {
                let Submitted { key, batch } = *submitted;
                let key_index = self.intern_key(key);
                self.enqueue(key_index, batch, ctx);
            }
            Message::Served { key, number: seq, life: incarnation, answers } => {
                let key_index = self.intern_key(key);
                self.handle_answers(key_index, BatchId { incarnation, seq }, &answers, ctx);
            }
            Message::Prepare { key, ballot } => {
                let reply = match self.acceptor.promise(&key, ballot) {
                    Ok((accepted, register)) => {
                        Message::Promise(Box::new(Promise { key, ballot, accepted, register }))
                    }
                    Err(promised) => Message::Refused { key, ballot, promised },
                };
                ctx.send(from, reply);
            }
            Message::Accept(proposed) => {
                let Proposed { key, ballot, register } = *proposed;
                let reply = match self.acceptor.accept(&key, ballot, &register) {
                    Ok(()) => Message::Accepted { key, ballot },
                    Err(promised) => Message::Refused { key, ballot, promised },
                };
                ctx.send(from, reply);
            }
            Message::Promise(promise) => {
                let Promise { key, ballot, accepted, register } = *promise;
                if let Some((key_index, proposal)) = self.find_proposal(&key, ballot) {
                    proposal.record_promise(from, accepted, register);
                    self.advance_phase(key_index, ctx);
                }
            }
            Message::Accepted { key, ballot } => {
                if let Some((key_index, proposal)) = self.find_proposal(&key, ballot) {
                    proposal.record_acceptance(from);
                    self.advance_phase(key_index, ctx);
                }
            }
            Message::Refused { key, ballot, promised } => {
                if let Some((key_index, _)) = self.find_proposal(&key, ballot) {
                    self.handle_refusal(key_index, from, promised, ctx);
                }
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        match timer {
            Timer::Submit(key_index) => self.submit_to_next_leader(key_index as usize, ctx),
            Timer::GiveUp(key_index) => self.time_out_requests(key_index as usize, ctx),
            Timer::Propose(key_index) => self.retry_proposal(key_index as usize, ctx),
            // No majority has answered in time: abandon the proposal, and propose the batches queued since.
            Timer::Leave(key_index) => {
                ctx.cancel_timer(Timer::Propose(key_index));
                self.keys[key_index as usize].proposal = None;
                self.propose(key_index as usize, ctx);
            }
        }
    }

    fn durable(&self) -> &Acceptor {
        &self.acceptor
    }
}

impl CasPaxos {
    /// Returns the index of the key in `keys`, and adds the key if it is new.
    fn intern_key(&mut self, key: Value) -> usize {
        let entry = self.keys.entry(key);
        let key_index = entry.index();
        entry.or_default();
        key_index
    }

    /// Returns the index of the key and its proposal in progress, if that proposal has this ballot.
    fn find_proposal(&mut self, key: &Value, ballot: Ballot) -> Option<(usize, &mut Proposal)> {
        let (key_index, _, state) = self.keys.get_full_mut(key)?;
        let proposal = state.proposal.as_mut().filter(|proposal| proposal.ballot == ballot)?;
        Some((key_index, proposal))
    }

    /// Queues a batch for the next proposal, unless it is already queued or proposed.
    fn enqueue(&mut self, key_index: usize, batch: Batch, ctx: &mut Context<'_, Self>) {
        let KeyState { queue, proposal, .. } = &mut self.keys[key_index];
        let is_proposed = proposal.as_ref().is_some_and(|proposal| proposal.batches.contains(&batch));
        if !is_proposed && !queue.contains(&batch) {
            queue.push(batch);
            self.propose(key_index, ctx);
        }
    }

    /// Proposes all queued batches, unless a proposal is in progress.
    fn propose(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        let KeyState { queue, proposal, last_decided, .. } = &mut self.keys[key_index];
        if proposal.is_some() || queue.is_empty() {
            return;
        }

        ctx.set_timer(Timer::Leave(key_index as u32), ctx.config().patience);
        let proposal = proposal.insert(Proposal::new(std::mem::take(queue)));
        // If this node's last proposal was decided, its promises also cover this one, so phase 1 is skipped.
        match last_decided.take() {
            Some((ballot, register)) => {
                proposal.skip_phase_1(ballot, register);
                self.start_phase_2(key_index, ctx);
            }
            None => self.start_phase_1(key_index, ctx),
        }
    }

    /// Repeats the messages of the current proposal.
    /// If too many nodes refused it, restarts it with a greater ballot instead.
    fn retry_proposal(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        match self.keys[key_index].proposal {
            Some(Proposal { phase: PaxosPhase::Defeated, .. }) => self.start_phase_1(key_index, ctx),
            Some(_) => self.send_proposal(key_index, ctx),
            None => {}
        }
    }

    /// Starts phase 1 with a ballot that is greater than all seen so far.
    fn start_phase_1(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        let Some((key, state)) = self.keys.get_index_mut(key_index) else { return };
        let Some(proposal) = &mut state.proposal else { return };

        state.round = state.round.max(self.acceptor.promised(key).round).saturating_add(1);
        let ballot = Ballot { round: state.round, node: ctx.me(), life: self.incarnation, step: 0 };
        proposal.start_phase_1(ballot);

        // This node is an acceptor, too, and gives its own promise without a message.
        if let Ok((accepted, register)) = self.acceptor.promise(key, ballot) {
            proposal.record_promise(ctx.me(), accepted, register);
        }

        self.send_proposal(key_index, ctx);
        self.advance_phase(key_index, ctx);
    }

    /// Starts phase 2: this node votes on its own proposal, and then sends the proposal to all other nodes.
    fn start_phase_2(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        let Some((key, state)) = self.keys.get_index_mut(key_index) else { return };
        let Some(proposal) = &mut state.proposal else { return };
        let PaxosPhase::Accepting { register, .. } = &proposal.phase else { return };

        let vote = self.acceptor.accept(key, proposal.ballot, register);
        if vote.is_ok() {
            proposal.record_acceptance(ctx.me());
        }

        self.send_proposal(key_index, ctx);
        match vote {
            Ok(()) => self.advance_phase(key_index, ctx),
            Err(promised) => self.handle_refusal(key_index, ctx.me(), promised, ctx),
        }
    }

    /// Sends the current message of the proposal to all nodes that have not answered it.
    /// Sets the timer that repeats the message. Does nothing if there is no proposal or it is defeated.
    fn send_proposal(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        let Some((key, state)) = self.keys.get_index(key_index) else { return };
        let Some(proposal) = &state.proposal else { return };
        let Some((message, responders)) = proposal.current_message(key) else { return };
        for peer in ctx.peers().filter(|peer| !responders.contains(peer)) {
            ctx.send(peer, message.clone());
        }
        ctx.set_timer(Timer::Propose(key_index as u32), ctx.config().retry);
    }

    /// Starts phase 2 if a majority has promised, or completes the proposal if a majority has accepted it.
    fn advance_phase(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        let Some(proposal) = &mut self.keys[key_index].proposal else { return };
        let majority = ctx.nodes().majority() as usize;
        if proposal.try_start_phase_2(majority) {
            self.start_phase_2(key_index, ctx);
        } else if proposal.is_accepted(majority) {
            self.complete_proposal(key_index, ctx);
        }
    }

    /// Completes a decided proposal: sends each batch's answers to the node that submitted it, then proposes
    /// the queued batches.
    fn complete_proposal(&mut self, key_index: usize, ctx: &mut Context<'_, Self>) {
        let Some((key, state)) = self.keys.get_index_mut(key_index) else { return };
        let Some(Proposal { batches, ballot, phase, .. }) = state.proposal.take() else { return };
        let PaxosPhase::Accepting { register, .. } = phase else { return };
        let key = key.clone();
        ctx.cancel_timer(Timer::Propose(key_index as u32));
        ctx.cancel_timer(Timer::Leave(key_index as u32));

        let mut own_answers = None;
        for batch in batches {
            // The register keeps only the answers to a node's latest batch, so an older batch gets no reply.
            let Some(answers) = register.answers(batch.node, batch.id()) else { continue };
            let answers = answers.to_vec();
            if batch.node == ctx.me() {
                own_answers = Some((batch.id(), answers));
            } else if ctx.nodes().contains(batch.node) {
                let reply =
                    Message::Served { key: key.clone(), number: batch.number, life: batch.life, answers };
                ctx.send(batch.node, reply);
            }
        }

        state.last_decided = Some((ballot, register));
        self.propose(key_index, ctx);
        // Answer this node's own clients last: that submits their next batch, which may start a proposal and
        // needs `last_decided` to skip phase 1.
        if let Some((batch_id, answers)) = own_answers {
            self.handle_answers(key_index, batch_id, &answers, ctx);
        }
    }

    /// Records that `from` has refused the current proposal, because it has promised the greater ballot
    /// `promised`. If a majority is no longer possible, schedules a retry with a greater ballot after a
    /// random backoff.
    fn handle_refusal(
        &mut self,
        key_index: usize,
        from: NodeId,
        promised: Ballot,
        ctx: &mut Context<'_, Self>,
    ) {
        let state = &mut self.keys[key_index];
        state.round = state.round.max(promised.round);
        let Some(proposal) = &mut state.proposal else { return };
        let max_refusals = (ctx.nodes().present_count() - ctx.nodes().majority()) as usize;
        if let Some(max_backoff) = proposal.record_refusal(from, max_refusals, ctx.config().retry) {
            let backoff = ctx.rng().span(Span::from_nanos(1), max_backoff);
            ctx.set_timer(Timer::Propose(key_index as u32), backoff);
        }
    }
}

#[cfg(test)]
mod tests;
