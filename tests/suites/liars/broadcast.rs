//! A faulty node for the judge of broadcast.

use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::value::ValueList;
use rumormill::workload::broadcast::{Broadcast, Event, Request, Response};
use rumormill::{NodeId, Value, ValueSet};
use serde::{Deserialize, Serialize};

use super::{Liar, Lie, Mistake};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Message {
    Value { message: Value },
}

/// Mistakes.
const FORGETS: u8 = 1;
const READS_TWICE: u8 = 2;
const INVENTS: u8 = 3;
pub(crate) const NEVER_ANSWERS: u8 = 4;
pub(crate) const LOSES_ITS_DISK: u8 = 5;
const PANICS: u8 = 6;
const READS_STALE: u8 = 7;
const ANSWERS_ANOTHER: u8 = 8;

/// Sends each new value to all nodes. Most mistakes happen with one request of twenty.
pub(crate) struct FaultyBroadcast {
    lie: u8,
    seen: ValueSet,
    disk: ValueSet,
    first_read: Option<Vec<Value>>,
}

impl FaultyBroadcast {
    fn lies(&self, lie: u8, ctx: &mut Context<'_, Self>) -> bool {
        self.lie == lie && ctx.rng().below(20) == 0
    }

    fn learn(&mut self, value: Value, ctx: &mut Context<'_, Self>) {
        if self.seen.insert(value.clone()) {
            if self.lie != LOSES_ITS_DISK {
                self.disk.insert(value.clone());
            }

            let me = ctx.me();
            for peer in ctx.nodes().iter().filter(|peer| *peer != me) {
                ctx.send(peer, Message::Value { message: value.clone() });
            }

            ctx.emit(Event::Delivered { value, hops: 0 });
        }
    }
}

impl Node for FaultyBroadcast {
    type Config = Lie;
    type Workload = Broadcast;
    type Message = Message;
    type Timer = ();
    type Durable = ValueSet;

    fn start(config: &Lie, disk: ValueSet, _: &mut Context<'_, Self>) -> Self {
        FaultyBroadcast { lie: config.lie, seen: disk.clone(), disk, first_read: None }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Broadcast { .. } if self.lies(ANSWERS_ANOTHER, ctx) => {
                ctx.reply(call, Response::ReadOk { messages: ValueList::default() });
            }
            Request::Broadcast { message } => {
                if !self.lies(FORGETS, ctx) {
                    self.learn(message, ctx);
                }
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read if self.lie == NEVER_ANSWERS && ctx.me() == NodeId(2) => drop(call),
            Request::Read => {
                let mut messages: Vec<Value> = self.seen.iter().cloned().collect();
                let first = self.first_read.get_or_insert_with(|| messages.clone());
                if self.lie == READS_STALE && ctx.me() == NodeId(2) {
                    messages.clone_from(first);
                }
                if self.lies(READS_TWICE, ctx) {
                    messages.extend(messages.first().cloned());
                }
                if self.lies(INVENTS, ctx) {
                    messages.push(Value::from(-1));
                }

                assert!(!self.lies(PANICS, ctx), "this node has had enough");
                ctx.reply(call, Response::ReadOk { messages: messages.into_iter().collect() });
            }
            Request::GossipStats => ctx.reject(call, ErrorCode::NotSupported, "none"),
        }
    }

    fn on_message(&mut self, _: NodeId, Message::Value { message }: Message, ctx: &mut Context<'_, Self>) {
        self.learn(message, ctx);
    }

    fn on_timer(&mut self, _: (), _: &mut Context<'_, Self>) {}

    fn durable(&self) -> &ValueSet {
        &self.disk
    }
}

impl Liar for FaultyBroadcast {
    const MISTAKES: &'static [Mistake] = &[
        Mistake::new(FORGETS, "acknowledges and forgets", &["never got it"]),
        Mistake::new(READS_TWICE, "reads twice", &["twice"]),
        Mistake::new(INVENTS, "invents a value", &["which no client sent"]),
        Mistake::new(NEVER_ANSWERS, "never answers", &["n2 did not answer its final read"]),
        Mistake::new(LOSES_ITS_DISK, "loses its disk", &["had it and then lost it"]),
        Mistake::new(READS_STALE, "reads stale values", &["but n2 had it and then lost it"]),
        Mistake::new(ANSWERS_ANOTHER, "answers another request", &["answered `broadcast` with `read_ok`"]),
        Mistake::new(PANICS, "panics", &[" s: this node has had enough"]),
    ];
    const LOAD: &'static str = r#""rate": 20"#;
    /// n1 crashes after the last broadcast, so it must have stored what it acknowledged.
    const STORM: &'static str = r#"
        "nodes": 5, "network": { "latency": { "uniform": { "min": "1ms", "max": "50ms" } } },
        "faults": [{ "at": "2999ms", "fault": { "crash": ["n1"] } }], "settle": "1s""#;
}

test_liars!(FaultyBroadcast);
