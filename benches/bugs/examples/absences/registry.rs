//! Membership with a registry on the first node, which announces each change under a new version. A member
//! whose heartbeat has an old version gets the whole list.
//!
//! With the bug, a member applies any newer change, although it may have missed the one before.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::prelude::*;
use rumormill::workload::membership::{Membership, Request, Response};
use serde::{Deserialize, Serialize};

use crate::Config;

const REGISTRY: NodeId = NodeId(0);
const HEARTBEAT_PERIOD: Span = Span::from_millis(500);
const SESSION_TIMEOUT: Span = Span::from_secs(2);

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
pub struct List {
    version: u64,
    members: BTreeSet<NodeId>,
}

#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Status {
    Up,
    Down,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Heartbeat { version: u64 },
    Change { version: u64, member: NodeId, status: Status },
    Snapshot(List),
}

pub struct Member {
    list: List,
    /// The time of each member's last heartbeat. Only the registry uses it.
    sessions: BTreeMap<NodeId, Time>,
}

impl Node for Member {
    type Workload = Membership;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = List;

    fn start(_: &Config, list: List, ctx: &mut Context<'_, Self>) -> Self {
        let delay = ctx.rng().span(Span::from_millis(1), HEARTBEAT_PERIOD);
        ctx.set_timer((), delay);

        let sessions = list.members.iter().map(|&member| (member, ctx.monotonic_now())).collect();
        Member { list, sessions }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Members = request else {
            return ctx.reject(call, ErrorCode::NotSupported, "members cannot leave");
        };
        let alive = self.list.members.iter().copied().chain([REGISTRY]).collect();
        ctx.reply(call, Response::MembersOk { alive, suspect: Default::default() });
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Heartbeat { version } => {
                self.sessions.insert(from, ctx.monotonic_now());
                if !self.list.members.contains(&from) {
                    self.announce_change(from, Status::Up, ctx);
                }
                if version < self.list.version {
                    ctx.send(from, Message::Snapshot(self.list.clone()));
                }
            }
            Message::Change { version, member, status } => {
                if version == self.list.version + 1 || (ctx.config().bug && version > self.list.version) {
                    self.apply_change(version, member, status);
                }
            }
            Message::Snapshot(list) => {
                if list.version > self.list.version {
                    self.list = list;
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.set_timer((), HEARTBEAT_PERIOD);
        if ctx.me() != REGISTRY {
            return ctx.send(REGISTRY, Message::Heartbeat { version: self.list.version });
        }

        for member in self.list.members.clone() {
            if ctx.monotonic_now().since(self.sessions[&member]) > SESSION_TIMEOUT {
                self.announce_change(member, Status::Down, ctx);
            }
        }
    }

    fn durable(&self) -> &List {
        &self.list
    }
}

impl Member {
    fn announce_change(&mut self, member: NodeId, status: Status, ctx: &mut Context<'_, Self>) {
        let version = self.list.version + 1;
        for &peer in &self.list.members {
            ctx.send(peer, Message::Change { version, member, status });
        }
        self.apply_change(version, member, status);
    }

    fn apply_change(&mut self, version: u64, member: NodeId, status: Status) {
        self.list.version = version;
        match status {
            Status::Up => self.list.members.insert(member),
            Status::Down => self.list.members.remove(&member),
        };
    }
}
