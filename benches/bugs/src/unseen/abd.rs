//! Quorum registers with many writers (Attiya, Bar-Noy and Dolev, 1995; Lynch and Shvartsman, 1997).
//!
//! Any node coordinates a request: it queries a majority for the newest version of the key, and then stores
//! a version on a majority. A read skips the second phase if the majority agrees. Compare-and-set would need
//! consensus, so it is rejected.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::node::{Call, Context, Durability, ErrorCode, Node};
use rumormill::time::Span;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use rumormill::{NodeId, Value};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Time that a coordinator waits for a majority before it retries.
const RETRY_DELAY: Span = Span::from_millis(200);

/// Maximum number of retries of an operation.
const MAX_RETRIES: u32 = 3;

/// A mistake in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Bug {
    /// A retry repeats the whole operation instead of its current phase.
    RetriesFromStart,
    /// A restarted node leaves its new incarnation number to the next sync.
    DefersIncarnation,
}

/// The settings of a node.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    /// The bug to switch on, if any.
    pub bug: Option<Bug>,
}

/// The name of an operation, which is unique in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct OperationId {
    coordinator: NodeId,
    incarnation: u64,
    number: u64,
}

/// A written value. Versions are ordered by their counter, and then by the operation that wrote them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Version {
    counter: u64,
    writer: OperationId,
    value: Value,
}

/// A message between nodes.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the types of the fields say what they are")]
pub enum Message {
    /// A request for the receiver's version of a key.
    Query { operation: OperationId, key: Value },
    /// The response to a query, without a version if the key was never written.
    Found { operation: OperationId, version: Option<Version> },
    /// A request to store a version, unless the receiver has a newer one.
    Store { operation: OperationId, key: Value, version: Version },
    /// The confirmation that this version or a newer one is on disk.
    Stored { operation: OperationId },
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    /// Number of starts of the node.
    incarnation: u64,
    registers: BTreeMap<Value, Version>,
}

/// The progress of an operation, with the responses so far.
enum Phase {
    Query(BTreeMap<NodeId, Option<Version>>),
    Store(Version, BTreeSet<NodeId>),
}

/// A request that this node coordinates.
struct Operation {
    call: Call,
    key: Value,
    /// The value to write, or `None` for a read.
    value: Option<Value>,
    phase: Phase,
    retries: u32,
}

/// A replica of the registers, and the coordinator of the requests that it receives.
pub struct Abd {
    bug: Option<Bug>,
    disk: Disk,
    next_number: u64,
    operations: BTreeMap<OperationId, Operation>,
}

impl Node for Abd {
    const ABOUT: &'static str = "registers that are read from and written to a majority";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = LinKv;
    type Config = Config;
    type Message = Message;
    /// The next retry of an operation.
    type Timer = OperationId;
    type Durable = Disk;

    fn start(config: &Config, mut disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        let is_restart = disk.incarnation > 0;
        disk.incarnation += 1;
        if !(is_restart && config.bug == Some(Bug::DefersIncarnation)) {
            ctx.sync(&disk);
        }
        Abd { bug: config.bug, disk, next_number: 0, operations: BTreeMap::new() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let (key, value) = match request {
            Request::Read { key } => (key, None),
            Request::Write { key, value } => (key, Some(value)),
            Request::Cas { .. } => return ctx.reject(call, ErrorCode::NotSupported, "only read and write"),
        };
        self.begin(Operation { call, key, value, phase: Phase::Query(BTreeMap::new()), retries: 0 }, ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Query { operation, key } => {
                ctx.send(from, Message::Found { operation, version: self.disk.registers.get(&key).cloned() });
            }
            Message::Found { operation, version } => self.count_found(operation, from, version, ctx),
            Message::Store { operation, key, version } => {
                self.store(key, version, ctx);
                ctx.send(from, Message::Stored { operation });
            }
            Message::Stored { operation } => self.count_stored(operation, from, ctx),
        }
    }

    fn on_timer(&mut self, id: OperationId, ctx: &mut Context<'_, Self>) {
        let Some(mut operation) = self.operations.remove(&id) else { return };
        if operation.retries == MAX_RETRIES {
            return ctx.reject(operation.call, ErrorCode::Timeout, "no majority has responded");
        }

        operation.retries += 1;
        if self.bug == Some(Bug::RetriesFromStart) {
            self.begin(Operation { phase: Phase::Query(BTreeMap::new()), ..operation }, ctx);
        } else {
            operation.send_phase(id, ctx);
            self.operations.insert(id, operation);
        }
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}

impl Abd {
    fn begin(&mut self, operation: Operation, ctx: &mut Context<'_, Self>) {
        let incarnation = self.disk.incarnation;
        let id = OperationId { coordinator: ctx.me(), incarnation, number: self.next_number };
        self.next_number += 1;

        let own = self.disk.registers.get(&operation.key).cloned();
        operation.send_phase(id, ctx);
        self.operations.insert(id, operation);
        self.count_found(id, ctx.me(), own, ctx);
    }

    fn store(&mut self, key: Value, version: Version, ctx: &mut Context<'_, Self>) {
        if self.disk.registers.get(&key) < Some(&version) {
            self.disk.registers.insert(key, version);
            ctx.sync(&self.disk);
        }
    }

    fn count_found(
        &mut self,
        id: OperationId,
        replica: NodeId,
        version: Option<Version>,
        ctx: &mut Context<'_, Self>,
    ) {
        let Some(operation) = self.operations.get_mut(&id) else { return };
        let Phase::Query(found) = &mut operation.phase else { return };
        found.insert(replica, version);
        if found.len() < ctx.nodes().majority() as usize {
            return;
        }

        let newest = found.values().flatten().max().cloned();
        let is_unanimous = found.values().all(|version| *version == newest);
        let version = match (operation.value.clone(), newest) {
            (Some(value), newest) => {
                Version { counter: newest.map_or(1, |version| version.counter + 1), writer: id, value }
            }
            (None, Some(newest)) if !is_unanimous => newest,
            (None, newest) => return self.finish(id, newest, ctx),
        };

        let key = operation.key.clone();
        operation.phase = Phase::Store(version.clone(), BTreeSet::new());
        operation.send_phase(id, ctx);
        self.store(key, version, ctx);
        self.count_stored(id, ctx.me(), ctx);
    }

    fn count_stored(&mut self, id: OperationId, replica: NodeId, ctx: &mut Context<'_, Self>) {
        let Some(operation) = self.operations.get_mut(&id) else { return };
        let Phase::Store(version, replicas) = &mut operation.phase else { return };
        replicas.insert(replica);
        if replicas.len() >= ctx.nodes().majority() as usize {
            let version = version.clone();
            self.finish(id, Some(version), ctx);
        }
    }

    /// Answers the client, given the version that a majority has.
    fn finish(&mut self, id: OperationId, version: Option<Version>, ctx: &mut Context<'_, Self>) {
        let Some(Operation { call, value, .. }) = self.operations.remove(&id) else { return };
        ctx.cancel_timer(id);
        match (value, version) {
            (Some(_), _) => ctx.reply(call, Response::WriteOk),
            (None, Some(version)) => ctx.reply(call, Response::ReadOk { value: version.value }),
            (None, None) => ctx.reject(call, ErrorCode::KeyDoesNotExist, "the key was never written"),
        }
    }
}

impl Operation {
    /// Sends the request of the current phase to all peers, and schedules a retry.
    fn send_phase(&self, id: OperationId, ctx: &mut Context<'_, Abd>) {
        let key = self.key.clone();
        let message = match &self.phase {
            Phase::Query(_) => Message::Query { operation: id, key },
            Phase::Store(version, _) => Message::Store { operation: id, key, version: version.clone() },
        };
        for peer in ctx.peers() {
            ctx.send(peer, message.clone());
        }
        ctx.set_timer(id, RETRY_DELAY);
    }
}
