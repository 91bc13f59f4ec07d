//! A faulty node for the judge of linearizable keys.

use std::collections::BTreeMap;

use rumormill::node::{Call, Context, ErrorCode, Node};
use rumormill::time::Span;
use rumormill::workload::lin_kv::{LinKv, Request, Response};
use rumormill::{NodeId, Value};
use serde::{Deserialize, Serialize};

use super::{Liar, Lie, Mistake};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Message {
    Request {
        number: u64,
        request: Request,
    },
    /// No response means that the key held another value than `cas` expects.
    Response {
        number: u64,
        response: Option<Response>,
    },
}

/// Mistakes.
const READS_STALE: u8 = 1;
const LOSES_RACES: u8 = 2;
const FORGETS: u8 = 3;
const INVENTS: u8 = 4;
const REFUSES_CAS: u8 = 5;

/// Origin of a request: a node, and its number for the request.
type Origin = (NodeId, u64);

/// n0 holds all keys, and the others forward their requests to it.
pub(crate) struct FaultyKv {
    lie: u8,
    keys: BTreeMap<Value, Value>,
    /// Open requests of this node's clients, each with its key.
    calls: BTreeMap<u64, (Call, Value)>,
    next: u64,
    /// Changes that were checked, but not written yet.
    unwritten: BTreeMap<u64, (Origin, Value, Value)>,
}

const LEADER: NodeId = NodeId(0);

fn null() -> Value {
    Value::parse("null").unwrap()
}

impl FaultyKv {
    fn lies(&self, lie: u8, ctx: &mut Context<'_, Self>) -> bool {
        self.lie == lie && ctx.rng().below(10) == 0
    }

    fn value(&self, key: &Value) -> Value {
        self.keys.get(key).cloned().unwrap_or_else(null)
    }

    /// Answers a request on n0, at once or after a timer.
    fn serve(&mut self, origin: Origin, request: Request, ctx: &mut Context<'_, Self>) {
        let response = match request {
            Request::Read { .. } if self.lies(INVENTS, ctx) => {
                Some(Response::ReadOk { value: Value::from(-1) })
            }
            Request::Read { key } => Some(Response::ReadOk { value: self.value(&key) }),
            Request::Write { .. } if self.lies(FORGETS, ctx) => Some(Response::WriteOk),
            Request::Write { key, value } => {
                self.keys.insert(key, value);
                Some(Response::WriteOk)
            }
            Request::Cas { key, from, .. } if self.value(&key) != from || self.lie == REFUSES_CAS => None,
            Request::Cas { key, to, .. } if self.lie == LOSES_RACES => {
                self.next += 1;
                self.unwritten.insert(self.next, (origin, key, to));
                return ctx.set_timer(self.next, Span::from_millis(50));
            }
            Request::Cas { key, to, .. } => {
                self.keys.insert(key, to);
                Some(Response::CasOk)
            }
        };
        self.respond(origin, response, ctx);
    }

    fn respond(&mut self, (node, number): Origin, response: Option<Response>, ctx: &mut Context<'_, Self>) {
        if node == ctx.me() {
            return self.on_response(number, response, ctx);
        }
        ctx.send(node, Message::Response { number, response });
    }

    fn on_response(&mut self, number: u64, response: Option<Response>, ctx: &mut Context<'_, Self>) {
        let Some((call, key)) = self.calls.remove(&number) else { return };
        match response {
            None => ctx.reject(call, ErrorCode::PreconditionFailed, "it holds something else"),
            Some(response) => {
                if let (true, Response::ReadOk { value }) = (ctx.me() != LEADER, &response) {
                    self.keys.insert(key, value.clone());
                }
                ctx.reply(call, response);
            }
        }
    }
}

impl Node for FaultyKv {
    type Config = Lie;
    type Workload = LinKv;
    type Message = Message;
    type Timer = u64;
    type Durable = ();

    fn start(config: &Lie, (): (), _: &mut Context<'_, Self>) -> Self {
        let keys = BTreeMap::new();
        let calls = BTreeMap::new();
        let unwritten = BTreeMap::new();
        FaultyKv { lie: config.lie, keys, calls, next: 0, unwritten }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if let (READS_STALE, Request::Read { key }) = (self.lie, &request)
            && let Some(value) = self.keys.get(key)
        {
            return ctx.reply(call, Response::ReadOk { value: value.clone() });
        }

        self.next += 1;
        self.calls.insert(self.next, (call, request.key().clone()));
        match ctx.me() {
            LEADER => self.serve((LEADER, self.next), request, ctx),
            _ => ctx.send(LEADER, Message::Request { number: self.next, request }),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Request { number, request } => self.serve((from, number), request, ctx),
            Message::Response { number, response } => self.on_response(number, response, ctx),
        }
    }

    fn on_timer(&mut self, number: u64, ctx: &mut Context<'_, Self>) {
        if let Some((origin, key, to)) = self.unwritten.remove(&number) {
            self.keys.insert(key, to);
            self.respond(origin, Some(Response::CasOk), ctx);
        }
    }
}

const NO_ORDER: &[&str] = &["had been written at", "had already returned", "but that fits no order"];

impl Liar for FaultyKv {
    const MISTAKES: &'static [Mistake] = &[
        Mistake::new(READS_STALE, "reads from a stale copy", NO_ORDER),
        Mistake::new(LOSES_RACES, "loses updates of concurrent `cas`", NO_ORDER),
        Mistake::new(FORGETS, "forgets writes", NO_ORDER),
        Mistake::new(INVENTS, "invents a value", &["no client had tried to write -1 there"]),
        Mistake::new(REFUSES_CAS, "refuses every `cas`", NO_ORDER),
    ];
    const LOAD: &'static str = r#""rate": 60"#;
    const STORM: &'static str = r#"
        "nodes": 3, "network": { "latency": { "uniform": { "min": "1ms", "max": "30ms" } } }, "settle": "1s""#;
}

test_liars!(FaultyKv);
