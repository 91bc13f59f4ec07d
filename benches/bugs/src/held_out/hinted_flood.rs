//! Broadcast by flooding, with hinted handoff.
//!
//! A node sends each new value to its peers, and keeps a hint in memory until the peer acknowledges it. It
//! probes the peers that have hints, and replays these when a peer responds. If hints have expired, or were
//! lost in a crash, the peer gets all values instead.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::prelude::*;
use rumormill::workload::broadcast::{Broadcast, Event, Request, Response};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Time between two probes of a peer that may lack values.
const PROBE_PERIOD: Span = Span::from_millis(300);

/// Maximum age of a hint.
const HINT_LIFETIME: Span = Span::from_secs(240);

/// A mistake in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Bug {
    /// Expired hints are dropped, but no full repair is scheduled.
    SkipsRepair,
}

/// The settings of a node.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    /// The bug to switch on, if any.
    pub bug: Option<Bug>,
}

/// A message between nodes.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// Values that the receiver may lack. With the id of a repair, they are all that the sender has.
    Store { values: Vec<Value>, repair: Option<u64> },
    /// The confirmation that the values are on disk.
    Stored { values: Vec<Value>, repair: Option<u64> },
    /// A test of whether the receiver is reachable.
    Probe,
    /// The response to a probe.
    Alive,
}

/// The values that a peer has not acknowledged.
#[derive(Default)]
struct Backlog {
    /// The values, each with the time at which its hint expires.
    hints: BTreeMap<Value, Time>,
    /// The random id of a full repair that the peer needs.
    repair: Option<u64>,
}

/// A node that floods values.
pub struct HintedFlood {
    values: BTreeSet<Value>,
    backlogs: BTreeMap<NodeId, Backlog>,
}

impl Node for HintedFlood {
    const ABOUT: &'static str = "flooding with hinted handoff";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Broadcast;
    type Config = Config;
    type Message = Message;
    /// The next round of probes.
    type Timer = ();
    type Durable = BTreeSet<Value>;

    fn start(_: &Config, values: BTreeSet<Value>, ctx: &mut Context<'_, Self>) -> Self {
        let repair = (!values.is_empty()).then(|| ctx.rng().next_word());
        let backlogs = ctx.peers().map(|peer| (peer, Backlog { hints: BTreeMap::new(), repair })).collect();

        ctx.set_timer((), PROBE_PERIOD);
        HintedFlood { values, backlogs }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Broadcast { message } => {
                self.flood_values(ctx.me(), vec![message], ctx);
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => {
                ctx.reply(call, Response::ReadOk { messages: self.values.iter().cloned().collect() })
            }
            Request::GossipStats => ctx.reject(call, ErrorCode::NotSupported, "the node has no statistics"),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let backlog = self.backlogs.entry(from).or_default();
        match message {
            Message::Store { values, repair } => {
                self.flood_values(from, values.clone(), ctx);
                ctx.send(from, Message::Stored { values, repair });
            }
            Message::Stored { values, repair } => {
                for value in &values {
                    backlog.hints.remove(value);
                }
                if backlog.repair == repair {
                    backlog.repair = None;
                }
            }
            Message::Probe => ctx.send(from, Message::Alive),
            Message::Alive => {
                let values: Vec<_> = match backlog.repair {
                    Some(_) => self.values.iter().cloned().collect(),
                    None => backlog.hints.keys().cloned().collect(),
                };
                if !values.is_empty() {
                    ctx.send(from, Message::Store { values, repair: backlog.repair });
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let now = ctx.monotonic_now();
        for (&peer, backlog) in &mut self.backlogs {
            if backlog.hints.values().any(|&expiry| expiry < now) {
                backlog.hints.clear();
                if ctx.config().bug != Some(Bug::SkipsRepair) {
                    backlog.repair = Some(ctx.rng().next_word());
                }
            }

            if backlog.repair.is_some() || !backlog.hints.is_empty() {
                ctx.send(peer, Message::Probe);
            }
        }
        ctx.set_timer((), PROBE_PERIOD);
    }

    fn durable(&self) -> &BTreeSet<Value> {
        &self.values
    }
}

impl HintedFlood {
    /// Stores the values that are new, and sends them to all peers except their source.
    fn flood_values(&mut self, source: NodeId, mut values: Vec<Value>, ctx: &mut Context<'_, Self>) {
        values.retain(|value| self.values.insert(value.clone()));
        if values.is_empty() {
            return;
        }

        ctx.sync(&self.values);
        for value in &values {
            ctx.emit(Event::Delivered { value: value.clone(), hops: 0 });
        }

        let expiry = ctx.monotonic_now() + HINT_LIFETIME;
        for (&peer, backlog) in &mut self.backlogs {
            if peer != source {
                backlog.hints.extend(values.iter().map(|value| (value.clone(), expiry)));
                ctx.send(peer, Message::Store { values: values.clone(), repair: None });
            }
        }
    }
}
