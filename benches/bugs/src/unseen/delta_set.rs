//! A grow-only set as a delta-state CRDT with acknowledged intervals (Almeida, Shoker and Baquero, 2018).
//!
//! A node numbers the elements that are new to it, and sends each peer those that the peer has not
//! acknowledged. It buffers only the latest ones, and falls back to the full state for a peer that needs
//! more. Syncs run in the background.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use rumormill::node::{Call, Context, Durability, Node};
use rumormill::time::Span;
use rumormill::workload::g_set::{Event, GSet, Request, Response};
use rumormill::{NodeId, Value};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Maximum number of elements in the buffer of deltas.
const MAX_DELTAS: usize = 32;

/// Time between two rounds of gossip.
const GOSSIP_PERIOD: Span = Span::from_millis(100);

/// A mistake in the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum Bug {
    /// A peer that has fallen behind the buffer gets only what is left in it.
    ClampsToBuffer,
    /// An interval without new elements is acknowledged at once, even while their sync is running.
    AcksKnownEarly,
}

/// The settings of a node.
#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, JsonSchema)]
pub struct Config {
    /// The bug to switch on, if any.
    pub bug: Option<Bug>,
}

/// A position in the deltas of a node.
#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
pub struct Cursor {
    session: u64,
    deltas: usize,
}

/// A message between nodes.
#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// An interval of deltas, or the full state.
    Interval {
        /// The elements that the receiver may lack.
        elements: Vec<Value>,
        /// The end of the interval.
        end: Cursor,
    },
    /// The confirmation that an interval is on disk.
    Ack {
        /// The end of the interval.
        end: Cursor,
    },
}

/// A timer of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Timer {
    /// The next round of gossip.
    Gossip,
    /// The end of the sync that stores this number of deltas.
    Synced(usize),
}

/// A confirmation that may be sent only when the set is on disk.
enum Confirmation {
    Reply(Call, Response),
    Ack(NodeId, Cursor),
}

/// A replica of the set.
#[derive(Default)]
pub struct DeltaSet {
    bug: Option<Bug>,
    elements: BTreeSet<Value>,
    /// A random number that tells this start of the node from earlier ones.
    session: u64,
    /// Number of elements that the node has learned in this session.
    deltas: usize,
    /// Number of deltas that are on disk.
    synced: usize,
    /// The latest deltas, the oldest first.
    buffer: VecDeque<Value>,
    /// Number of deltas that each peer has acknowledged in this session.
    acked: BTreeMap<NodeId, usize>,
    /// Confirmations, each with the number of deltas that must be on disk first.
    waiting: VecDeque<(usize, Confirmation)>,
}

impl Node for DeltaSet {
    const ABOUT: &'static str = "a grow-only set that sends deltas until they are acknowledged";
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = GSet;
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Durable = BTreeSet<Value>;

    fn start(config: &Config, elements: BTreeSet<Value>, ctx: &mut Context<'_, Self>) -> Self {
        let delay = ctx.rng().span(Span::from_millis(1), GOSSIP_PERIOD);
        ctx.set_timer(Timer::Gossip, delay);
        DeltaSet { bug: config.bug, elements, session: ctx.rng().next_word(), ..DeltaSet::default() }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let response = match request {
            Request::Add { element } => {
                self.merge(vec![element], ctx);
                Response::AddOk
            }
            Request::Read => Response::ReadOk { value: self.elements.iter().cloned().collect() },
        };
        // A read waits, too, so that it shows no element that a crash can still remove.
        self.confirm_when_synced(Confirmation::Reply(call, response), ctx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Interval { elements, end } => {
                let deltas_before = self.deltas;
                self.merge(elements, ctx);

                if self.deltas == deltas_before && self.bug == Some(Bug::AcksKnownEarly) {
                    ctx.send(from, Message::Ack { end });
                } else {
                    self.confirm_when_synced(Confirmation::Ack(from, end), ctx);
                }
            }
            Message::Ack { end } => {
                if end.session == self.session {
                    let acked = self.acked.entry(from).or_default();
                    *acked = end.deltas.max(*acked);
                }
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        match timer {
            Timer::Gossip => self.gossip(ctx),
            Timer::Synced(deltas) => {
                self.synced = self.synced.max(deltas);
                self.send_confirmations(ctx);
            }
        }
    }

    fn durable(&self) -> &BTreeSet<Value> {
        &self.elements
    }
}

impl DeltaSet {
    /// Adds elements to the set, and starts a sync if any of them is new.
    fn merge(&mut self, elements: Vec<Value>, ctx: &mut Context<'_, Self>) {
        let deltas_before = self.deltas;
        for element in elements {
            if self.elements.insert(element.clone()) {
                ctx.emit(Event::Delivered { value: element.clone(), hops: 0 });
                self.buffer.push_back(element);
                self.deltas += 1;
            }
        }

        self.buffer.drain(..self.buffer.len().saturating_sub(MAX_DELTAS));

        if self.deltas > deltas_before {
            ctx.start_sync(&self.elements, Timer::Synced(self.deltas));
        }
    }

    fn confirm_when_synced(&mut self, confirmation: Confirmation, ctx: &mut Context<'_, Self>) {
        self.waiting.push_back((self.deltas, confirmation));
        self.send_confirmations(ctx);
    }

    fn send_confirmations(&mut self, ctx: &mut Context<'_, Self>) {
        let ready = self.waiting.partition_point(|(deltas, _)| *deltas <= self.synced);
        for (_, confirmation) in self.waiting.drain(..ready) {
            match confirmation {
                Confirmation::Reply(call, response) => ctx.reply(call, response),
                Confirmation::Ack(peer, end) => ctx.send(peer, Message::Ack { end }),
            }
        }
    }

    fn gossip(&self, ctx: &mut Context<'_, Self>) {
        let end = Cursor { session: self.session, deltas: self.deltas };
        for peer in ctx.peers() {
            if self.acked.get(&peer) != Some(&self.deltas) {
                ctx.send(peer, Message::Interval { elements: self.unacknowledged(peer), end });
            }
        }
        ctx.set_timer(Timer::Gossip, GOSSIP_PERIOD);
    }

    /// Returns the deltas that a peer has not acknowledged, or the full state if the buffer lacks some.
    fn unacknowledged(&self, peer: NodeId) -> Vec<Value> {
        let dropped = self.deltas - self.buffer.len();
        if let Some(&acked) = self.acked.get(&peer)
            && (acked >= dropped || self.bug == Some(Bug::ClampsToBuffer))
        {
            return self.buffer.iter().skip(acked.saturating_sub(dropped)).cloned().collect();
        }
        self.elements.iter().cloned().collect()
    }
}
