//! Unique ids by two-phase commit. The first node coordinates one transaction at a time, which locks all
//! other nodes. The number of a committed transaction is an id.
//!
//! With the bug, a participant also takes the lock for a transaction that it has already finished.

use std::collections::BTreeSet;

use rumormill::prelude::*;
use rumormill::workload::unique_ids::{Request, Response, UniqueIds};
use serde::{Deserialize, Serialize};

use crate::Config;

const COORDINATOR: NodeId = NodeId(0);
const TIMEOUT: Span = Span::from_millis(200);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Prepare { txn: i64 },
    Vote { txn: i64, yes: bool },
    Commit { txn: i64 },
    Abort { txn: i64 },
    Done { txn: i64 },
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Disk {
    /// The last transaction that the coordinator has begun, or that a participant has finished.
    txn: i64,
    is_committed: bool,
    lock: Option<i64>,
}

pub struct Server {
    disk: Disk,
    /// The request whose transaction is undecided.
    call: Option<Call>,
    /// The participants that have not responded in the current phase.
    awaited: BTreeSet<NodeId>,
}

impl Node for Server {
    type Workload = UniqueIds;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = Disk;

    fn start(_: &Config, disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        let mut server = Server { disk, call: None, awaited: BTreeSet::new() };
        if ctx.me() == COORDINATOR && server.disk.txn > 0 {
            server.finish_transaction(ctx);
        }
        server
    }

    fn on_request(&mut self, _: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if ctx.me() != COORDINATOR {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "not the coordinator");
        }
        if !self.awaited.is_empty() {
            return ctx.reject(call, ErrorCode::TemporarilyUnavailable, "busy");
        }

        self.disk.txn += 1;
        self.disk.is_committed = false;
        self.call = Some(call);
        self.begin_phase(Message::Prepare { txn: self.disk.txn }, ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Prepare { txn } => {
                if txn > self.disk.txn || ctx.config().bug {
                    let holder = *self.disk.lock.get_or_insert(txn);
                    ctx.send(from, Message::Vote { txn, yes: holder == txn });
                }
            }
            Message::Commit { txn } | Message::Abort { txn } => {
                self.disk.txn = self.disk.txn.max(txn);
                self.disk.lock.take_if(|holder| *holder == txn);
                ctx.send(from, Message::Done { txn });
            }
            Message::Vote { txn, yes } if txn == self.disk.txn && self.call.is_some() => {
                self.awaited.remove(&from);
                if !yes || self.awaited.is_empty() {
                    self.disk.is_committed = yes;
                    self.finish_transaction(ctx);
                }
            }
            Message::Done { txn } if txn == self.disk.txn => _ = self.awaited.remove(&from),
            Message::Vote { .. } | Message::Done { .. } => {}
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if !self.awaited.is_empty() {
            self.finish_transaction(ctx);
        }
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}

impl Server {
    fn begin_phase(&mut self, message: Message, ctx: &mut Context<'_, Self>) {
        self.awaited = ctx.peers().collect();
        for peer in ctx.peers() {
            ctx.send(peer, message.clone());
        }
        ctx.set_timer((), TIMEOUT);
    }

    fn finish_transaction(&mut self, ctx: &mut Context<'_, Self>) {
        let Disk { txn, is_committed, .. } = self.disk;
        self.begin_phase(if is_committed { Message::Commit { txn } } else { Message::Abort { txn } }, ctx);

        match self.call.take() {
            Some(call) if is_committed => ctx.reply(call, Response::GenerateOk { id: txn.into() }),
            Some(call) => ctx.reject(call, ErrorCode::TemporarilyUnavailable, "aborted"),
            None => {}
        }
    }
}
