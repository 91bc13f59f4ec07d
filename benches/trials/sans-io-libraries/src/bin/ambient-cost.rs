//! One gossip protocol in two forms, to measure what `rumormill-ambient` costs. The form `ambient` has a
//! `HashMap`, `rand::random()` and `Instant::now()`, and the form `context` has the means of its context.

use std::collections::{BTreeMap, HashMap};
use std::time::Instant;

use rumormill::node::{Ambient, Call, Context, ErrorCode, Node};
use rumormill::time::{Span, Time};
use rumormill::workload::broadcast::{Broadcast, Request, Response};
use rumormill::{NodeId, Value, ValueSet};
use serde::{Deserialize, Serialize};

const PERIOD: Span = Span::from_millis(100);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Push { values: Vec<Value>, nonce: u64 },
}

#[derive(Default)]
struct Gossip<const IS_AMBIENT: bool> {
    seen: ValueSet,
    heard_instants: HashMap<NodeId, Instant>,
    heard_times: BTreeMap<NodeId, Time>,
}

impl<const IS_AMBIENT: bool> Node for Gossip<IS_AMBIENT> {
    const AMBIENT: Ambient = if IS_AMBIENT { rumormill_ambient::VIRTUAL } else { Ambient::REAL };

    type Workload = Broadcast;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = ValueSet;

    fn start(_: &(), seen: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), PERIOD);
        Gossip { seen, ..Gossip::default() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Broadcast { message } => {
                self.seen.insert(message);
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { messages: self.seen.list() }),
            Request::GossipStats => ctx.reject(call, ErrorCode::NotSupported, "no statistics here"),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        if IS_AMBIENT {
            self.heard_instants.insert(from, Instant::now());
        } else {
            self.heard_times.insert(from, ctx.monotonic_now());
        }
        let Message::Push { values, .. } = message;
        for value in values {
            self.seen.insert(value);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.set_timer((), PERIOD);
        let number = if IS_AMBIENT { rand::random() } else { ctx.rng().next_word() };
        let first = self.heard_instants.keys().chain(self.heard_times.keys()).next();
        let nonce = number ^ first.map_or(0, |node| u64::from(node.0));

        let peers: Vec<_> = ctx.peers().collect();
        let values = self.seen.iter().cloned().collect();
        ctx.send(peers[(number % peers.len() as u64) as usize], Message::Push { values, nonce });
    }

    fn durable(&self) -> &ValueSet {
        &self.seen
    }
}

fn main() -> std::process::ExitCode {
    let protocols = rumormill::protocol::all().and::<Gossip<true>>("ambient").and::<Gossip<false>>("context");
    rumormill::cli::main(protocols)
}
