//! A gossip protocol: a node sends each new value to a few random peers at once.
//! At regular intervals it also sends all its values to one peer, so that lost messages are repaired.
//!
//! To see the tests find a bug, move the `ctx.sync` in `on_request` behind the reply.

use std::collections::BTreeSet;

use rumormill_node::prelude::*;
use rumormill_node::workload::broadcast::{Broadcast, Event, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The settings. A scenario sets them: `"protocol": { "my-node": { "fanout": 3 } }`.
#[derive(Clone, Debug, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Number of random peers that get a new value.
    pub fanout: usize,
    /// Time between two repairs.
    pub repair: Span,
}

impl Default for Config {
    fn default() -> Config {
        Config { fanout: 3, repair: Span::from_secs(1) }
    }
}

/// The messages between nodes: one variant for each type, with named fields.
#[derive(Clone, Debug, PartialEq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// A value that was new to the sender.
    Tell { message: Value, hops: u32 },
    /// All values of the sender.
    All { messages: Vec<Value> },
}

/// The timers. At most one is pending for each value; setting it again moves it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    Repair,
}

/// The state of a node. `seen` survives a crash once it is synced.
pub struct MyNode {
    seen: ValueSet,
    /// The peer that got the last repair.
    repaired: NodeId,
}

impl Node for MyNode {
    const ABOUT: &'static str = "sends new values to random peers, and all values to each peer in turn";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Broadcast;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Durable = ValueSet;

    /// Starts the node, for the first time or after a crash. After the loss of its disk, `seen` is empty.
    fn start(config: &Config, seen: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer(Timer::Repair, config.repair);
        MyNode { seen, repaired: ctx.me() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Broadcast { message } => {
                self.learn(message, 0, None, ctx);
                // What the handler sends after a sync waits until the state is on disk.
                ctx.sync(&self.seen);
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { messages: self.seen.list() }),
            Request::GossipStats => ctx.reject(call, ErrorCode::NotSupported, "no statistics here"),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let known = self.seen.len();
        match message {
            Message::Tell { message, hops } => self.learn(message, hops, Some(from), ctx),
            Message::All { messages } => {
                for value in messages {
                    if self.seen.insert(value.clone()) {
                        ctx.emit(Event::Repaired { value });
                    }
                }
            }
        }

        if self.seen.len() > known {
            ctx.sync(&self.seen);
        }
    }

    fn on_timer(&mut self, Timer::Repair: Timer, ctx: &mut Context<'_, Self>) {
        // In turn, because random choices would leave out a peer for ten seconds in about one of a thousand
        // runs.
        let peers = || ctx.nodes().iter().filter(|node| *node != ctx.me());
        if let Some(next) = peers().find(|peer| *peer > self.repaired).or(peers().next()) {
            self.repaired = next;
            ctx.send(next, Message::All { messages: self.seen.iter().cloned().collect() });
        }
        ctx.set_timer(Timer::Repair, ctx.config().repair);
    }

    fn durable(&self) -> &ValueSet {
        &self.seen
    }

    /// `replay` and `view` show how each event changes this.
    /// It is sorted, so that nodes with the same values have equal states.
    fn inspect_state(&self) -> impl Serialize {
        self.seen.iter().collect::<BTreeSet<_>>()
    }
}

impl MyNode {
    /// Forwards a value if it is new. The events tell the judge which nodes have the value: it may only be
    /// lost with the last disk that had it.
    fn learn(&mut self, value: Value, hops: u32, from: Option<NodeId>, ctx: &mut Context<'_, Self>) {
        if self.seen.insert(value.clone()) {
            let tell = Message::Tell { message: value.clone(), hops: hops + 1 };
            ctx.send_to_peers(ctx.config().fanout, from, tell);
            ctx.emit(Event::Delivered { value, hops });
        } else {
            ctx.emit(Event::Redundant { value });
        }
    }
}
