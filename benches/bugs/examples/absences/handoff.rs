//! Unique ids from a counter that moves to the next node in each epoch. Other nodes forward their requests
//! to the owner of the latest epoch that they know.
//!
//! With the bug, a node also forwards a request whose sender knows a later epoch.

use std::collections::BTreeMap;

use rumormill::prelude::*;
use rumormill::workload::unique_ids::{Request, Response, UniqueIds};
use serde::{Deserialize, Serialize};

use crate::Config;

const HANDOFF_PERIOD: Span = Span::from_secs(1);

#[derive(Clone, Copy, Debug, Default, Hash, Serialize, Deserialize)]
pub struct Counter {
    epoch: usize,
    last_id: i64,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    Handoff(Counter),
    Forward { origin: NodeId, ticket: u32, epoch: usize },
    Grant { ticket: u32, id: i64 },
}

pub struct Server {
    counter: Counter,
    calls: BTreeMap<u32, Call>,
}

impl Node for Server {
    type Workload = UniqueIds;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = Counter;

    fn start(_: &Config, counter: Counter, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), HANDOFF_PERIOD);
        Server { counter, calls: BTreeMap::new() }
    }

    fn on_request(&mut self, _: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let ticket = ctx.rng().next_word() as u32;
        self.calls.insert(ticket, call);
        self.route_request(ctx.me(), ticket, ctx);
    }

    fn on_message(&mut self, _: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Handoff(counter) => {
                if counter.epoch > self.counter.epoch {
                    self.counter = counter;
                    ctx.set_timer((), HANDOFF_PERIOD);
                }
            }
            Message::Forward { origin, ticket, epoch } => {
                if epoch <= self.counter.epoch || ctx.config().bug {
                    self.route_request(origin, ticket, ctx);
                }
            }
            Message::Grant { ticket, id } => {
                if let Some(call) = self.calls.remove(&ticket) {
                    ctx.reply(call, Response::GenerateOk { id: id.into() });
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        if self.find_owner(ctx) == ctx.me() {
            self.counter.epoch += 1;
        }

        // A former owner repeats its handoff, which may have been lost.
        ctx.send(self.find_owner(ctx), Message::Handoff(self.counter));
        ctx.set_timer((), HANDOFF_PERIOD);
    }

    fn durable(&self) -> &Counter {
        &self.counter
    }
}

impl Server {
    fn find_owner(&self, ctx: &Context<'_, Self>) -> NodeId {
        NodeId((self.counter.epoch % ctx.nodes().iter().count()) as u32)
    }

    fn route_request(&mut self, origin: NodeId, ticket: u32, ctx: &mut Context<'_, Self>) {
        let owner = self.find_owner(ctx);
        if owner == ctx.me() {
            self.counter.last_id += 1;
            ctx.send(origin, Message::Grant { ticket, id: self.counter.last_id });
        } else {
            ctx.send(owner, Message::Forward { origin, ticket, epoch: self.counter.epoch });
        }
    }
}
