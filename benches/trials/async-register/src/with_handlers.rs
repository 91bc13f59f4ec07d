//! The register as handlers, with blocking syncs.

use std::cmp::max_by_key;
use std::collections::{BTreeMap, BTreeSet};

use rumormill::prelude::*;

use crate::register::{Bugs, Register, Request, Response, Version};

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
pub enum Message {
    Query { round: u64 },
    Has { version: Version, round: u64 },
    Store { version: Version, round: u64 },
    Stored { round: u64 },
}

struct Operation {
    call: Call,
    written: Option<u64>,
    version: Version,
    replied: BTreeSet<NodeId>,
}

pub struct Abd {
    disk: Version,
    rounds: BTreeMap<u64, Operation>,
}

impl Node for Abd {
    type Workload = rumormill::workload::model::Linearizable<Register>;
    type Config = Bugs;
    type Message = Message;
    type Timer = u64;
    type Durable = Version;
    const DURABILITY: Durability = Durability::OnSync;

    fn start(_: &Bugs, disk: Version, _: &mut Context<'_, Self>) -> Self {
        Abd { disk, rounds: BTreeMap::new() }
    }

    fn on_request(&mut self, Request::Access { written }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let operation = Operation { call, written, version: Version::default(), replied: BTreeSet::new() };
        self.begin_round(operation, ctx, |round| Message::Query { round });
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Query { round } => ctx.send(from, Message::Has { version: self.disk, round }),
            Message::Store { version, round } => {
                self.disk = max_by_key(version, self.disk, |version| version.tag);
                if ctx.config().early_ack {
                    ctx.send(from, Message::Stored { round });
                    ctx.sync(&self.disk);
                } else {
                    ctx.sync(&self.disk);
                    ctx.send(from, Message::Stored { round });
                }
            }
            Message::Has { version, round } => {
                if let Some(operation) = self.count_reply(round, from, version, ctx) {
                    self.begin_store(operation, ctx);
                }
            }
            Message::Stored { round } => {
                if let Some(operation) = self.count_reply(round, from, Version::default(), ctx) {
                    ctx.reply(operation.call, Response::Done { value: operation.version.value });
                }
            }
        }
    }

    fn on_timer(&mut self, round: u64, ctx: &mut Context<'_, Self>) {
        if let Some(operation) = self.rounds.remove(&round) {
            ctx.reject(operation.call, ErrorCode::Timeout, "no majority");
        }
    }

    fn durable(&self) -> &Version {
        &self.disk
    }
}

impl Abd {
    fn begin_store(&mut self, mut operation: Operation, ctx: &mut Context<'_, Self>) {
        if let Some(value) = operation.written {
            let (counter, _) = operation.version.tag.max(self.disk.tag);
            operation.version = Version { tag: (counter + 1, ctx.me().0), value };
            self.disk = operation.version;
            if !ctx.config().unsynced_tag {
                ctx.sync(&self.disk);
            }
        } else if ctx.config().no_write_back {
            return ctx.reply(operation.call, Response::Done { value: operation.version.value });
        }

        let version = operation.version;
        self.begin_round(operation, ctx, |round| Message::Store { version, round });
    }

    fn begin_round(
        &mut self,
        mut operation: Operation,
        ctx: &mut Context<'_, Self>,
        to_message: impl Fn(u64) -> Message,
    ) {
        let round = ctx.rng().below(1 << 40);
        for node in ctx.nodes().iter() {
            ctx.send(node, to_message(round));
        }

        ctx.set_timer(round, Span::from_millis(200));
        operation.replied.clear();
        self.rounds.insert(round, operation);
    }

    /// Returns the operation once a majority has replied.
    fn count_reply(
        &mut self,
        round: u64,
        from: NodeId,
        version: Version,
        ctx: &mut Context<'_, Self>,
    ) -> Option<Operation> {
        let operation = self.rounds.get_mut(&round)?;
        operation.replied.insert(from);
        operation.version = max_by_key(version, operation.version, |version| version.tag);
        if operation.replied.len() < ctx.nodes().majority() as usize {
            return None;
        }

        ctx.cancel_timer(round);
        self.rounds.remove(&round)
    }
}
