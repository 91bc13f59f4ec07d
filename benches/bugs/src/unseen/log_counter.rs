//! An operation-based counter with anti-entropy by version vectors, in the manner of Scuttlebutt.
//!
//! A node appends each add to its own log and pushes it to all peers, and repairs gaps by sending a digest to
//! a random peer. The push leaves before the sync, so after a crash the peers may know more of a log than its
//! author. A node therefore begins a new log, its next generation, at every start.

use rumormill::NodeId;
use rumormill::node::{Call, Context, Durability, Node};
use rumormill::time::Span;
use rumormill::workload::counter::{PnCounter, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Time between two digests of a node.
const DIGEST_PERIOD: Span = Span::from_millis(200);

/// A mistake in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Bug {
    /// A restarted node continues its previous log.
    KeepsGeneration,
    /// A repair covers only the logs that the digest names.
    RepairsListedLogs,
    /// A repair covers only the current and the previous generation of each author.
    RetiresGenerations,
}

/// The settings of a node.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    /// The bug to switch on, if any.
    pub bug: Option<Bug>,
}

/// The name of the log that one node writes between a start and the next crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LogId {
    author: NodeId,
    generation: u64,
}

/// A message between nodes.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// A request for everything that the sender lacks.
    Digest {
        /// The length of each log that the sender knows, sorted by id.
        lengths: Vec<(LogId, usize)>,
    },
    /// Consecutive adds of one log.
    Adds {
        /// The log.
        log: LogId,
        /// The index of the first add.
        start: usize,
        /// The amounts of the adds.
        deltas: Vec<i64>,
    },
}

/// The known prefix of a log.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Log {
    id: LogId,
    deltas: Vec<i64>,
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    generation: u64,
    /// The logs of all nodes, sorted by id.
    logs: Vec<Log>,
}

/// A replica of the counter.
pub struct LogCounter {
    bug: Option<Bug>,
    disk: Disk,
}

impl Node for LogCounter {
    const ABOUT: &'static str = "a counter whose nodes exchange logs of adds";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = PnCounter;
    type Config = Config;
    type Message = Message;
    /// The next digest.
    type Timer = ();
    type Durable = Disk;

    fn start(config: &Config, mut disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        if config.bug != Some(Bug::KeepsGeneration) {
            disk.generation += 1;
        }
        ctx.sync(&disk);

        let delay = ctx.rng().span(Span::from_millis(1), DIGEST_PERIOD);
        ctx.set_timer((), delay);
        LogCounter { bug: config.bug, disk }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { delta } => {
                self.add(delta, ctx);
                ctx.reply(call, Response::AddOk);
            }
            Request::Read => {
                let value = self.disk.logs.iter().flat_map(|log| &log.deltas).sum();
                ctx.reply(call, Response::ReadOk { value });
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Digest { lengths } => self.repair(from, &lengths, ctx),
            Message::Adds { log, start, deltas } => {
                // These adds need no sync, because a digest fetches them again after a crash.
                let known = self.open_log(log);
                if let Some(overlap) = known.len().checked_sub(start) {
                    known.extend(deltas.into_iter().skip(overlap));
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let lengths = self.disk.logs.iter().map(|log| (log.id, log.deltas.len())).collect();
        ctx.send_to_peers(1, None, Message::Digest { lengths });
        ctx.set_timer((), DIGEST_PERIOD);
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}

impl LogCounter {
    /// Returns the adds of a log, which is created if it is unknown.
    fn open_log(&mut self, id: LogId) -> &mut Vec<i64> {
        let logs = &mut self.disk.logs;
        let index = logs.partition_point(|log| log.id < id);
        if logs.get(index).is_none_or(|log| log.id != id) {
            logs.insert(index, Log { id, deltas: Vec::new() });
        }
        &mut logs[index].deltas
    }

    /// Appends an add to the node's own log, pushes it to all peers, and syncs it.
    fn add(&mut self, delta: i64, ctx: &mut Context<'_, Self>) {
        let log = LogId { author: ctx.me(), generation: self.disk.generation };
        let deltas = self.open_log(log);
        let start = deltas.len();
        deltas.push(delta);

        for peer in ctx.peers() {
            ctx.send(peer, Message::Adds { log, start, deltas: vec![delta] });
        }
        ctx.sync(&self.disk);
    }

    /// Sends a peer the adds that its digest lacks.
    fn repair(&self, peer: NodeId, lengths: &[(LogId, usize)], ctx: &mut Context<'_, Self>) {
        for log in &self.disk.logs {
            if self.bug == Some(Bug::RetiresGenerations) && self.is_before_previous_generation(log.id) {
                continue;
            }

            let start = match lengths.binary_search_by_key(&log.id, |(id, _)| *id) {
                Ok(index) => lengths[index].1,
                Err(_) if self.bug == Some(Bug::RepairsListedLogs) => continue,
                Err(_) => 0,
            };

            if start < log.deltas.len() {
                ctx.send(peer, Message::Adds { log: log.id, start, deltas: log.deltas[start..].to_vec() });
            }
        }
    }

    fn is_before_previous_generation(&self, id: LogId) -> bool {
        self.disk.logs.iter().any(|log| log.id.author == id.author && log.id.generation > id.generation + 1)
    }
}
