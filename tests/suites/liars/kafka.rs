//! A faulty node for the judge of kafka.

use std::collections::BTreeMap;

use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::workload::kafka::{Entries, Kafka, Offsets, Request, Response};
use rumormill_node::value::Value;
use serde::{Deserialize, Serialize};

use super::{Liar, Lie, Mistake};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Message {
    Request { call: u64, request: Request },
    Response { call: u64, response: Response },
}

/// Mistakes.
const REUSES_OFFSETS: u8 = 1;
const FORGETS: u8 = 2;
const SKIPS: u8 = 3;
const WRITES_TWICE: u8 = 4;
const GOES_BACK: u8 = 5;
const INVENTS: u8 = 6;
const NEVER_ANSWERS: u8 = 7;
const ANSWERS_ANOTHER: u8 = 8;
const COMMITS_MORE: u8 = 9;

/// n0 holds all logs, and the others forward their requests to it.
/// Most mistakes happen with one request of five.
pub(crate) struct FaultyLog {
    lie: u8,
    logs: BTreeMap<String, Entries>,
    /// The next offset of each log.
    next: Offsets,
    committed: Offsets,
    /// Requests that were forwarded to n0.
    forwarded: BTreeMap<u64, Call>,
    next_call: u64,
}

impl FaultyLog {
    fn answer(&mut self, request: Request, ctx: &mut Context<'_, Self>) -> Response {
        let lies = ctx.rng().below(5) == 0;
        let lies = |lie| self.lie == lie && lies;
        match request {
            Request::Send { key, msg } => {
                let log = self.logs.entry(key.clone()).or_default();
                let next = self.next.entry(key).or_default();
                let offset = if lies(REUSES_OFFSETS) { (*next - 1).max(0) } else { *next };
                if !lies(FORGETS) {
                    log.push((offset, msg.clone()));
                }
                if lies(WRITES_TWICE) {
                    log.push((offset + 1, msg));
                }

                *next = offset + 1 + i64::from(lies(WRITES_TWICE));
                if lies(ANSWERS_ANOTHER) { Response::CommitOffsetsOk } else { Response::SendOk { offset } }
            }
            Request::Poll { offsets } => {
                let mut msgs = BTreeMap::new();
                for (key, from) in offsets {
                    let log = self.logs.get(&key).into_iter().flatten();
                    let mut entries: Vec<_> = log.filter(|(offset, _)| *offset >= from).cloned().collect();
                    if entries.len() > 2 && lies(SKIPS) {
                        entries.remove(1);
                    }
                    if entries.len() > 1 && lies(GOES_BACK) {
                        entries.reverse();
                    }
                    if lies(INVENTS) {
                        entries.push((1_000, Value::from(-1)));
                    }

                    msgs.insert(key, entries);
                }
                Response::PollOk { msgs }
            }
            Request::CommitOffsets { offsets } => {
                self.committed.extend(offsets);
                Response::CommitOffsetsOk
            }
            Request::ListCommittedOffsets { keys } => {
                let committed = |key: String| {
                    let offset = self.committed.get(&key).copied();
                    let lied = (self.lie == COMMITS_MORE).then(|| offset.unwrap_or(0) + 5);
                    Some((key, lied.or(offset)?))
                };
                let offsets = keys.into_iter().filter_map(committed).collect();
                Response::ListCommittedOffsetsOk { offsets }
            }
        }
    }
}

impl Node for FaultyLog {
    type Config = Lie;
    type Workload = Kafka;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(config: &Lie, (): (), _: &mut Context<'_, Self>) -> Self {
        let logs = BTreeMap::new();
        let forwarded = BTreeMap::new();
        let next = Offsets::new();
        let committed = Offsets::new();
        FaultyLog { lie: config.lie, logs, next, committed, forwarded, next_call: 0 }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        if self.lie == NEVER_ANSWERS && ctx.me() == NodeId(2) {
            return drop(call);
        }
        if ctx.me() == NodeId(0) {
            let response = self.answer(request, ctx);
            return ctx.reply(call, response);
        }

        self.next_call += 1;
        self.forwarded.insert(self.next_call, call);
        ctx.send(NodeId(0), Message::Request { call: self.next_call, request });
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Request { call, request } => {
                let response = self.answer(request, ctx);
                ctx.send(from, Message::Response { call, response });
            }
            Message::Response { call, response } => {
                if let Some(call) = self.forwarded.remove(&call) {
                    ctx.reply(call, response);
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

impl Liar for FaultyLog {
    const MISTAKES: &'static [Mistake] = &[
        Mistake::new(REUSES_OFFSETS, "gives an offset twice", &["was given to "]),
        Mistake::new(FORGETS, "acknowledges and forgets", &["no client ever polled it"]),
        Mistake::new(SKIPS, "skips a message", &["it skips"]),
        Mistake::new(WRITES_TWICE, "writes a message twice", &["but has offsets"]),
        Mistake::new(GOES_BACK, "reverses the order", &["which comes before it"]),
        Mistake::new(INVENTS, "invents a message", &["which no client sent"]),
        Mistake::new(NEVER_ANSWERS, "never answers", &["n2 did not answer its final poll"]),
        Mistake::new(
            COMMITS_MORE,
            "shows offsets as committed that are not",
            &["no client had committed it"],
        ),
        Mistake::new(
            ANSWERS_ANOTHER,
            "answers another request",
            &["answered `send` with `commit_offsets_ok`"],
        ),
    ];
    const LOAD: &'static str = r#""rate": 20, "key_count": 2, "assign": 0.2"#;
    const STORM: &'static str = r#"
        "nodes": 3, "network": { "latency": { "uniform": { "min": "1ms", "max": "50ms" } } },
        "faults": [{ "at": "1s", "for": "300ms", "fault": { "crash": ["n1"] } }], "settle": "1s""#;
}

test_liars!(FaultyLog);
