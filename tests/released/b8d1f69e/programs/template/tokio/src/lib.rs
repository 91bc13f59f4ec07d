//! A small replicated key-value store as async code on tokio, by the protocol CASPaxos.
//!
//! Any node serves requests, in a round of two calls. *Prepare*: a majority promises to refuse lower ballots,
//! and returns its stores. *Accept*: the node applies the requests to the newest of these stores, and a
//! majority saves the result. Any two majorities share a node, so no round misses an earlier one.
//!
//! To see a failure, remove the `sync` in `on_message`, and run `cargo test`.

use std::collections::BTreeMap;
use std::time::Duration;

use rumormill_node::workload::lin_kv::{LinKv, Request, Response};
use rumormill_tokio::prelude::*;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{sleep, timeout};

/// The settings, which a scenario has under `protocol`.
#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// How long each call of the first round waits for a majority. Each further round waits twice as long.
    pub retry: Span,
    /// The number of rounds after which a request fails.
    pub attempts: u32,
}

impl Default for Config {
    fn default() -> Config {
        Config { retry: Span::from_millis(100), attempts: 4 }
    }
}

/// The number of a round: a counter, and the node's id to break ties.
pub type Ballot = (u64, u32);

type Outcome = Result<Response, Rejection>;

/// The state that is replicated.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Store {
    /// The round that has written this store.
    pub ballot: Ballot,
    pub values: BTreeMap<String, Value>,
    /// For each node, the last round in which it has applied requests.
    pub applied: BTreeMap<String, Ballot>,
}

/// The state that survives a crash, once it is synced.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    /// The node refuses lower ballots.
    pub promised: Ballot,
    pub store: Store,
}

/// The calls between nodes, each followed by its reply. Either call may be refused.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Prepare { ballot: Ballot },
    Promise { store: Store },
    Accept { store: Store },
    Accepted,
    Refused { promised: Ballot },
}

/// A replica, which passes the requests of its clients to its proposer.
pub struct MyNode {
    host: Host<MyNode>,
    proposer: mpsc::UnboundedSender<(Request, oneshot::Sender<Outcome>)>,
}

impl AsyncNode for MyNode {
    const ABOUT: &'static str = "A register on tokio: a majority accepts each change.";

    type Workload = LinKv;
    type Config = Config;
    type Message = Message;
    type Durable = Disk;

    async fn start(host: Host<Self>) -> Self {
        let (proposer, queue) = mpsc::unbounded_channel();
        tokio::spawn(Proposer { host: host.clone() }.run(queue));
        MyNode { host, proposer }
    }

    async fn on_request(&self, request: Request) -> Result<Response, Rejection> {
        let (client, outcome) = oneshot::channel();
        self.proposer.send((request, client)).expect("the proposer is running");
        // This code tells the client that the request may or may not take effect.
        outcome.await.unwrap_or_else(|_| reject(ErrorCode::Timeout, "no majority has agreed"))
    }

    async fn on_message(&self, _: NodeId, message: Message) -> Option<Message> {
        let reply = self.host.disk(|disk| disk.vote(message));
        // A reply must show nothing that a crash can undo, including the changes of other tasks.
        self.host.sync().await;
        Some(reply)
    }
}

impl Disk {
    fn vote(&mut self, call: Message) -> Message {
        match call {
            // Each ballot is promised only once, so a node that has crashed cannot win it a second time.
            Message::Prepare { ballot } if ballot > self.promised => {
                self.promised = ballot;
                Message::Promise { store: self.store.clone() }
            }
            Message::Accept { store } if store.ballot >= self.promised => {
                *self = Disk { promised: store.ballot, store };
                Message::Accepted
            }
            _ => Message::Refused { promised: self.promised },
        }
    }
}

/// The task that runs the rounds of a node, one at a time.
struct Proposer {
    host: Host<MyNode>,
}

impl Proposer {
    /// Commits all queued requests together. If that fails, it drops their senders.
    async fn run(self, mut queue: mpsc::UnboundedReceiver<(Request, oneshot::Sender<Outcome>)>) {
        let mut batch = Vec::new();
        while queue.recv_many(&mut batch, usize::MAX).await > 0 {
            let (requests, clients): (Vec<_>, Vec<_>) = batch.drain(..).unzip();
            let Some(outcomes) = self.commit(&requests).await else { continue };
            for (client, outcome) in clients.into_iter().zip(outcomes) {
                _ = client.send(outcome);
            }
        }
    }

    async fn commit(&self, requests: &[Request]) -> Option<Vec<Outcome>> {
        let me = self.host.me().to_string();
        let mut outcomes = BTreeMap::new();
        let mut limit = self.host.config().retry;
        for _ in 0..self.host.config().attempts {
            if let Some(mut store) = self.prepare(limit.into()).await {
                // The store may come from a round that seemed to fail. No request must be applied twice.
                if !store.applied.get(&me).is_some_and(|round| outcomes.contains_key(round)) {
                    store.applied.insert(me.clone(), store.ballot);
                    outcomes
                        .insert(store.ballot, requests.iter().map(|request| store.apply(request)).collect());
                }

                let round = store.applied[&me];
                if self.call_majority(Message::Accept { store }, limit.into()).await.is_some() {
                    return outcomes.remove(&round);
                }
            }

            // A random backoff keeps two nodes from interrupting each other forever.
            sleep(self.host.rng().span(Span::ZERO, limit).into()).await;
            limit = limit + limit;
        }
        None
    }

    /// Returns the newest store of a majority, with a new ballot that this majority has promised.
    async fn prepare(&self, limit: Duration) -> Option<Store> {
        let (counter, _) = self.host.disk(|disk| disk.promised);
        let ballot = (counter + 1, self.host.me().0);

        let mut newest = Store::default();
        for (_, reply) in self.call_majority(Message::Prepare { ballot }, limit).await? {
            if let Message::Promise { store } = reply
                && store.ballot > newest.ballot
            {
                newest = store;
            }
        }
        Some(Store { ballot, ..newest })
    }

    /// Calls all nodes, including this one. Returns the replies of the first majority, unless one refuses.
    async fn call_majority(&self, message: Message, limit: Duration) -> Option<Vec<(NodeId, Message)>> {
        let nodes = self.host.nodes();
        let replies = self.host.call_all(nodes.iter(), message);
        let replies = timeout(limit, replies.take(nodes.majority() as usize)).await.ok()?;

        for (_, reply) in &replies {
            if let Message::Refused { promised } = *reply {
                // The next round begins above this ballot.
                self.host.disk(|disk| disk.promised = disk.promised.max(promised));
                return None;
            }
        }
        Some(replies)
    }
}

impl Store {
    fn apply(&mut self, request: &Request) -> Outcome {
        let key = request.key().to_string();
        match (request, self.values.get_mut(&key)) {
            (Request::Write { value, .. }, _) => {
                self.values.insert(key, value.clone());
                Ok(Response::WriteOk)
            }
            (_, None) => reject(ErrorCode::KeyDoesNotExist, "the key has no value"),
            (Request::Read { .. }, Some(value)) => Ok(Response::ReadOk { value: value.clone() }),
            (Request::Cas { from, to, .. }, Some(value)) if value == from => {
                *value = to.clone();
                Ok(Response::CasOk)
            }
            (Request::Cas { .. }, Some(_)) => {
                reject(ErrorCode::PreconditionFailed, "the key has another value")
            }
        }
    }
}
