//! A replicated register that holds a small key-value store, by the protocol CASPaxos.
//! It has no leader and no log.
//!
//! Any node serves requests, in a round of two phases. *Prepare*: a majority promises to refuse lower
//! ballots, and returns its stores. *Accept*: the node applies the requests to the newest of these stores,
//! and a majority saves the result.
//!
//! To see the tests find a bug, remove the `ctx.sync` before `Message::Accepted`.

use std::collections::{BTreeMap, BTreeSet};

use rumormill_node::prelude::*;
use rumormill_node::workload::lin_kv::{LinKv, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The settings. A scenario sets them: `"protocol": { "my-node": { "timeout": "100ms" } }`.
#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Minimum time until a node gives up a round.
    pub timeout: Span,
}

impl Default for Config {
    fn default() -> Config {
        Config { timeout: Span::from_millis(100) }
    }
}

/// The number of a round: a counter, and the node's id to make it unique.
pub type Ballot = (u64, u32);

/// Keys and their values. It is a list, because the keys of a JSON object can only be strings.
pub type Store = Vec<(Value, Value)>;

/// The messages between nodes: one variant for each type, with named fields.
#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Prepare { ballot: Ballot },
    Promise { ballot: Ballot, accepted: Ballot, store: Store },
    Accept { ballot: Ballot, store: Store },
    Accepted { ballot: Ballot },
    Refused { promised: Ballot },
}

/// The timers. At most one is pending for each value; setting it again moves it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Round,
}

/// The state that survives a crash, once it is synced.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    /// The node refuses lower ballots.
    pub promised: Ballot,
    /// The ballot that wrote `store`.
    pub accepted: Ballot,
    pub store: Store,
}

#[derive(Default)]
enum Phase {
    #[default]
    Idle,
    Preparing(BTreeMap<NodeId, (Ballot, Store)>),
    Accepting(BTreeSet<NodeId>),
}

/// The state of a node.
#[derive(Default)]
pub struct MyNode {
    disk: Disk,
    /// The ballot of this node's latest round.
    ballot: Ballot,
    phase: Phase,
    /// Requests that wait for promises.
    requests: Vec<(Call, Request)>,
    /// Results that wait until a majority has accepted the store.
    results: Vec<(Call, Result<Response, ErrorCode>)>,
    /// The latest ballot of this node that a majority accepted.
    committed: Ballot,
}

impl Node for MyNode {
    const ABOUT: &'static str = "a replicated register: a majority accepts each change";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = LinKv;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Durable = Disk;

    /// Starts the node, for the first time or after a crash.
    fn start(_: &Config, disk: Disk, _: &mut Context<'_, Self>) -> Self {
        Self { disk, ..Self::default() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        // A read needs a round too: the local store may be stale, or not committed.
        self.requests.push((call, request));
        if matches!(self.phase, Phase::Idle) {
            self.next_round(ctx);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let promised = self.disk.promised;
        match message {
            Message::Prepare { ballot } | Message::Accept { ballot, .. } if ballot < promised => {
                self.send(from, Message::Refused { promised }, ctx);
            }
            Message::Prepare { ballot } => {
                self.disk.promised = ballot;
                // What the handler sends after a sync waits until the state is on disk.
                ctx.sync(&self.disk);
                let Disk { accepted, store, .. } = self.disk.clone();
                self.send(from, Message::Promise { ballot, accepted, store }, ctx);
            }
            Message::Accept { ballot, store } => {
                self.disk = Disk { promised: ballot, accepted: ballot, store };
                ctx.sync(&self.disk);
                self.send(from, Message::Accepted { ballot }, ctx);
            }
            Message::Promise { ballot, .. } | Message::Accepted { ballot } if ballot != self.ballot => {}
            Message::Promise { accepted, store, .. } => self.on_promise(from, (accepted, store), ctx),
            Message::Accepted { .. } => self.on_accepted(from, ctx),
            // The next round begins above this ballot.
            Message::Refused { promised: higher } => self.disk.promised = promised.max(higher),
        }
    }

    fn on_timer(&mut self, Timer::Round: Timer, ctx: &mut Context<'_, Self>) {
        ctx.note(format_args!("ballot {:?} timed out", self.ballot));
        // Another round may still commit these results, so a retry could apply a request twice.
        for (call, _) in self.results.drain(..) {
            ctx.reject(call, ErrorCode::Timeout, "the request may or may not take effect");
        }
        self.next_round(ctx);
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }

    /// `replay` and `view` show how each event changes this.
    fn inspect_state(&self) -> impl Serialize {
        &self.disk
    }

    /// The simulator checks these after every handler.
    /// The judge also checks that the responses are linearizable.
    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new()
            .always("every majority has the last commit", Self::check_commit)
            .monotonic_across_restarts("a promise stays", |node| node.disk.promised, |old, new| old <= new)
            .agreed("a ballot has one store", |_, node| [(node.disk.accepted, node.disk.store.clone())])
    }
}

impl MyNode {
    /// Ends the current round, and begins another if requests are waiting.
    fn next_round(&mut self, ctx: &mut Context<'_, Self>) {
        if self.requests.is_empty() {
            self.phase = Phase::Idle;
            return ctx.cancel_timer(Timer::Round);
        }

        // Random timeouts keep two nodes from interrupting each other forever.
        let timeout = ctx.config().timeout;
        let timeout = ctx.rng().span(timeout, timeout + timeout);
        ctx.set_timer(Timer::Round, timeout);
        self.ballot = (self.disk.promised.0 + 1, ctx.me().0);
        self.phase = Phase::Preparing(BTreeMap::new());
        self.broadcast(Message::Prepare { ballot: self.ballot }, ctx);
    }

    fn on_promise(&mut self, from: NodeId, promise: (Ballot, Store), ctx: &mut Context<'_, Self>) {
        let Phase::Preparing(promises) = &mut self.phase else { return };
        promises.insert(from, promise);
        if promises.len() < ctx.nodes().majority() as usize {
            return;
        }

        let newest = promises.values().max_by_key(|(accepted, _)| *accepted);
        let (_, mut store) = newest.expect("a majority is not empty").clone();
        for (call, request) in self.requests.drain(..) {
            self.results.push((call, apply(&mut store, request)));
        }

        self.phase = Phase::Accepting(BTreeSet::new());
        self.broadcast(Message::Accept { ballot: self.ballot, store }, ctx);
    }

    fn on_accepted(&mut self, from: NodeId, ctx: &mut Context<'_, Self>) {
        let Phase::Accepting(acceptors) = &mut self.phase else { return };
        acceptors.insert(from);
        if acceptors.len() < ctx.nodes().majority() as usize {
            return;
        }

        self.committed = self.ballot;
        // Notes appear in reports and pages, and with --log-stderr.
        ctx.note(format_args!("ballot {:?} committed by {acceptors:?}", self.ballot));
        for (call, result) in self.results.drain(..) {
            match result {
                Ok(response) => ctx.reply(call, response),
                Err(code) => ctx.reject(call, code, "the key is missing or has another value"),
            }
        }

        self.next_round(ctx);
    }

    /// Sends to this node first.
    /// So a ballot is on disk before peers see it, and is not used again after a crash.
    fn broadcast(&mut self, message: Message, ctx: &mut Context<'_, Self>) {
        for node in [ctx.me()].into_iter().chain(ctx.peers()) {
            self.send(node, message.clone(), ctx);
        }
    }

    fn send(&mut self, to: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        if to == ctx.me() { self.on_message(to, message, ctx) } else { ctx.send(to, message) }
    }

    /// Fails if a round could miss a committed store. The report shows the text of the error.
    fn check_commit(view: View<'_, Self>) -> Result<(), String> {
        let committed = view.nodes().map(|(_, node)| node.committed).max().unwrap_or_default();
        let disks = view.nodes().map(|(id, node)| (id, &node.disk)).chain(view.down_nodes());
        let behind = disks.filter(|(_, disk)| disk.accepted < committed);
        let behind: Vec<NodeId> = behind.map(|(id, _)| id).collect();
        if behind.len() >= view.members().majority() as usize {
            return Err(format!("ballot {committed:?} is committed, but {behind:?} have older stores"));
        }
        Ok(())
    }
}

/// The state machine that is replicated.
fn apply(store: &mut Store, request: Request) -> Result<Response, ErrorCode> {
    let current = store.iter_mut().find(|(key, _)| key == request.key());
    match (request, current) {
        (Request::Write { key, value }, _) => {
            store.retain(|(other, _)| *other != key);
            store.push((key, value));
            Ok(Response::WriteOk)
        }
        (_, None) => Err(ErrorCode::KeyDoesNotExist),
        (Request::Read { .. }, Some((_, value))) => Ok(Response::ReadOk { value: value.clone() }),
        (Request::Cas { from, to, .. }, Some((_, value))) if *value == from => {
            *value = to;
            Ok(Response::CasOk)
        }
        (Request::Cas { .. }, Some(_)) => Err(ErrorCode::PreconditionFailed),
    }
}
