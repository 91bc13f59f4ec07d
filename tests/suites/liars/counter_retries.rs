//! A faulty node for the judge of counters: if an acknowledgement is lost, it counts the retried add twice.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::time::Span;
use rumormill::workload::counter::{PnCounter, Request, Response};
use serde::{Deserialize, Serialize};

use super::{Liar, Lie, Mistake};

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Message {
    /// An add, with its number at the sender.
    Add {
        number: u64,
        delta: i64,
    },
    Ack {
        number: u64,
    },
}

/// The mistake.
pub(crate) const COUNTS_RETRIES: u8 = 1;

/// Sends each add to all nodes, and retries until it is acknowledged.
/// The correct node recognizes a retried add by its number.
pub(crate) struct FaultyRetries {
    lie: u8,
    sum: i64,
    sent: u64,
    unacknowledged: BTreeMap<(NodeId, u64), i64>,
    received: BTreeSet<(NodeId, u64)>,
}

impl Node for FaultyRetries {
    type Config = Lie;
    type Workload = PnCounter;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(config: &Lie, (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_millis(200));
        FaultyRetries {
            lie: config.lie,
            sum: 0,
            sent: 0,
            unacknowledged: BTreeMap::new(),
            received: BTreeSet::new(),
        }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { delta } => {
                self.sum += delta;
                self.sent += 1;
                let me = ctx.me();
                let number = self.sent;

                for peer in ctx.nodes().iter().filter(|peer| *peer != me) {
                    self.unacknowledged.insert((peer, number), delta);
                    ctx.send(peer, Message::Add { number, delta });
                }

                ctx.reply(call, Response::AddOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { value: self.sum }),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Add { number, delta } => {
                let is_new = self.received.insert((from, number));
                if is_new || self.lie == COUNTS_RETRIES {
                    self.sum += delta;
                }
                ctx.send(from, Message::Ack { number });
            }
            Message::Ack { number } => {
                self.unacknowledged.remove(&(from, number));
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        for (&(peer, number), &delta) in &self.unacknowledged {
            ctx.send(peer, Message::Add { number, delta });
        }
        ctx.set_timer((), Span::from_millis(200));
    }
}

impl Liar for FaultyRetries {
    const MISTAKES: &'static [Mistake] = &[Mistake {
        lie: COUNTS_RETRIES,
        name: "counts retries",
        reported: &["the acknowledged adds sum up to"],
    }];
    const LOAD: &'static str = r#""rate": 20"#;
    /// No message is duplicated and no node is down, but messages are lost.
    const STORM: &'static str = r#"
        "nodes": 5, "network": { "latency": { "uniform": { "min": "1ms", "max": "50ms" } }, "loss": 0.05 }, "settle": "3s""#;
}

test_liars!(FaultyRetries);
