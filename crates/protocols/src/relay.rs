//! Relay: a fault-tolerant broadcast that needs very few messages.
//! A hub collects values and sends them to all nodes once a period.
//!
//! Terms:
//! - *Hub*: the node to which a *follower* sends its values. A node's hub is the lowest-numbered node that it
//!   does not suspect of being down. If no such node has a lower number than its own, the node has no hub and
//!   is a *root*.
//! - *Flush*: once a period, a hub sends all new values to its followers.
//! - *Stream*: the sequence of values that clients gave to one node.
//!   A node that loses its disk starts a new stream.
//!
//! A node stores a client's value and acknowledges it at once. It sends the value to its hub just before the
//! hub's next flush, because an earlier message would not spread the value sooner. Nodes acknowledge values
//! by reporting the length of each stream, usually as part of another message. Without faults, each node
//! receives one message in a period and sends at most one.
//!
//! These rules protect values from faults:
//! - Values sent to the hub or to a follower must be acknowledged in time.
//!   If they are not, the node suspects the peer, and assumes that no message to the peer has arrived.
//! - If a peer reports values that a node lacks, the node sends it a query.
//!   The peer answers at once, with all values that the node lacks.
//! - Only the answer to a query clears a suspicion.
//!   So a link that works in one direction only counts as broken.
//! - A hub always has a lower number than its followers, so there are no cycles.
//! - If the hub is late to acknowledge values, the node also sends them to a third node.
//!   So the values survive even if two nodes lose their disks, one after the other.
//!
//! The modules: `stream`, `vector` and `disk` store values; `message` defines the messages; `peer` stores
//! what is known of each peer; `incoming`, `outgoing` and `missing_values` receive, send and request values;
//! `roles` chooses hubs and tracks suspected nodes; `schedule` decides when a node sends to its hub.
//!
//! Bringing all values to n nodes takes 2n - 2 messages a period on any tree. A star has the fewest hops, and
//! so allows the longest period for a given latency. Relay sends fewer still, because a node without new
//! values is silent. A third copy of each value from the start would cost one more message for each.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use rumormill_engine::protocol::knobs::{delay_or_never, never_as_null, null_as_zero};
use rumormill_engine::protocol::stats::stats_response;
use rumormill_engine::workload::broadcast::{Broadcast, Event, Request, Response};
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, Node, SettingsReview};
use rumormill_node::time::{Span, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};

mod disk;
mod incoming;
mod message;
mod missing_values;
mod outgoing;
mod peer;
mod roles;
mod schedule;
mod stream;
mod vector;

pub use disk::Durable;
use disk::{Novelty, OutOfOrderBatches};
pub use message::{Batch, Message, Relayed};
use missing_values::Pull;
use peer::RelayPeer;
use schedule::{FlushSchedule, MIN_PERIOD};
use stream::ByStreamId;
pub use stream::Stream;
use vector::VersionVector;

/// Settings of relay.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Time between two flushes of a hub, in which it sends all new values to the other nodes.
    /// A longer period needs fewer messages, but values arrive later.
    #[serde(deserialize_with = "nonzero_period")]
    pub period: Span,
    /// How long before a flush of the hub the values of other nodes should arrive at the hub.
    /// Null is the same as 0s.
    #[serde(deserialize_with = "null_as_zero")]
    #[schemars(with = "Option<Span>")]
    pub margin: Span,
    /// How long a node may delay an acknowledgement, so that another message to the same node can carry it;
    /// null or 0s to send it at once.
    #[serde(deserialize_with = "null_as_zero")]
    #[schemars(with = "Option<Span>")]
    pub ack: Span,
    /// How late an acknowledgement or an answer may be before the peer is suspected to be down; null for
    /// never.
    #[serde(deserialize_with = "delay_or_never", serialize_with = "never_as_null")]
    #[schemars(with = "Option<Span>")]
    pub patience: Span,
    /// A safeguard to switch off, to see which faults it protects against; null to keep all safeguards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub without: Option<Safeguard>,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            period: Span::from_millis(440),
            margin: Span::from_millis(20),
            ack: Span::from_secs(2),
            patience: Span::from_millis(400),
            without: None,
        }
    }
}

fn nonzero_period<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
    let advice = "the period of a hub cannot be 0s; write a longer time, such as \"440ms\"";
    let period = Span::deserialize(deserializer)?;
    if period.is_zero() { Err(de::Error::custom(advice)) } else { Ok(period) }
}

/// A mechanism that preserves values through faults.
/// Each can be switched off, to see which faults it protects against.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "RelaySafeguard")]
pub enum Safeguard {
    /// A node also sends its values to a third node if the hub does not acknowledge them in time.
    Entrust,
    /// The answer to a query has all values that the querying node lacks, even values that were sent to it
    /// before.
    SendAgain,
    /// If a message names a disk that its sender seems to have lost, the receiver queries the sender, in case
    /// the disk still exists.
    AskAfterDisks,
}

/// Timers of relay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// Send new values to the hub.
    Up,
    /// A period has passed since this node's last flush, so the next flush may be sent.
    Flush,
    /// Send this peer an acknowledgement of the values that it has sent.
    Ack(NodeId),
    /// This peer has not acknowledged values or answered a query in time.
    Patience(NodeId),
    /// Query a suspected peer again.
    Probe(NodeId),
    /// Query a peer for missing values, or another peer if the last query timed out.
    Pull,
    /// The hub has been silent for too long. For a node without a hub: all peers have been.
    Heartbeat,
    /// The hub is late to acknowledge this node's values, so send them to a third node, too.
    Overdue,
    /// Send an additional flush for values that arrived just after the last flush.
    FollowUp,
}

/// Why a follower delays sending its values to the hub.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum HubSendWait {
    /// The message is scheduled for this time, so that it arrives just before the hub's next flush.
    InSlot(Time),
    /// The message would miss the hub's next flush, so it waits until that flush arrives or is overdue.
    Late,
}

/// A relay node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Relay {
    config: Config,
    durable: Durable,
    /// The nonce that identifies this node's disk.
    disk: u64,
    out_of_order: OutOfOrderBatches,
    /// For each stream, the hop count to send with its values.
    hops: ByStreamId<NonZeroU32>,
    /// The streams that this node forwards to its hub.
    forwarded: ByStreamId<()>,
    /// For each stream, the number of values that a hub had when it flushed.
    /// These values have probably reached all nodes.
    disseminated: VersionVector,
    peers: BTreeMap<NodeId, RelayPeer>,
    /// The hub that this node follows; the node itself if it has no hub.
    hub: NodeId,
    schedule: FlushSchedule,
    /// Why the next message to the hub is delayed; `None` if [`Timer::Up`] is not set.
    hub_send_wait: Option<HubSendWait>,
    /// Whether the next flush has values or acknowledgements to send.
    needs_flush: bool,
    /// Whether the next flush must wait, because less than a period has passed since the last one.
    is_flush_throttled: bool,
    /// Time of this node's last flush.
    flushed_at: Time,
    /// Time of the last extra flush for late values; such flushes are rate limited. Starts as the node's
    /// start time, so that no extra flush happens while followers are still learning the hub's schedule.
    followed_up_at: Time,
    /// The ongoing attempt to fetch missing values from a peer, if any.
    pull: Option<Pull>,
    /// How long to wait for a message from the hub before querying it again.
    /// A root waits for a message from any node.
    silence_timeout: Span,
    next_query_id: u64,
    broadcasts_received: u64,
    messages_sent: u64,
}

impl Node for Relay {
    const ABOUT: &'static str = "one node collects all values and sends them to the others once a period, which needs few messages; if it fails, another node takes over";
    type Config = Config;
    type Workload = Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Durable = Durable;

    fn start(config: &Config, mut durable: Durable, ctx: &mut Context<'_, Relay>) -> Relay {
        // The nonce and all query ids stay below 2^53, because JSON readers that use floats would round
        // larger numbers. The first query id is below 2^52, which leaves room to count up.
        let nonce = ctx.rng().next_word() >> 11;
        let next_query_id = ctx.rng().next_word() >> 12;
        // A blank disk takes the new nonce. Any other disk keeps the one that it has.
        let disk = *durable.disk.get_or_insert(nonce);
        let mut node = Relay {
            config: config.clone(),
            durable,
            disk,
            out_of_order: OutOfOrderBatches::default(),
            hops: ByStreamId::default(),
            forwarded: ByStreamId::default(),
            disseminated: VersionVector::default(),
            peers: BTreeMap::new(),
            hub: ctx.nodes().iter().next().unwrap_or(ctx.me()),
            schedule: FlushSchedule::default(),
            hub_send_wait: None,
            needs_flush: false,
            is_flush_throttled: false,
            flushed_at: ctx.now(),
            followed_up_at: ctx.now(),
            pull: None,
            silence_timeout: Span::ZERO,
            next_query_id,
            broadcasts_received: 0,
            messages_sent: 0,
        };

        // The values of this node's own clients are sent with a hop count of 1, and are forwarded to the hub.
        let own_stream = node.durable.intern(Stream { node: ctx.me(), disk });
        node.hops.insert(own_stream, next_hop_count(0));
        node.forwarded.insert(own_stream, ());
        node.start_silence_timeout(ctx);
        node
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Relay>) {
        match request {
            Request::Broadcast { message: value } => {
                self.broadcasts_received += 1;
                if !self.durable.values().contains(&value) {
                    let own_stream = self.durable.intern(Stream { node: ctx.me(), disk: self.disk });
                    let novelty = self.durable.append(own_stream, &value);
                    debug_assert_eq!(novelty, Novelty::New);
                    ctx.emit(Event::Delivered { value, hops: 0 });
                    self.needs_flush = true;
                    self.reconcile(ctx);
                }

                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { messages: self.durable.values().list() }),
            Request::GossipStats => {
                let stats =
                    stats_response(self.broadcasts_received, self.messages_sent, self.durable.values());
                ctx.reply(call, stats);
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Relay>) {
        let Message::Relay(relayed) = message;
        self.handle_message(from, *relayed, ctx);
        self.reconcile(ctx);
        self.debug_assert_invariants(from, ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Relay>) {
        match timer {
            Timer::Up => self.send_to_hub(ctx),
            // `reconcile` below sends the flush, if one is needed.
            Timer::Flush => self.is_flush_throttled = false,
            Timer::FollowUp => self.send_follow_up_flush(ctx),
            Timer::Ack(peer) => self.send_pending_ack(peer, ctx),
            Timer::Patience(peer) => self.suspect_after_timeout(peer, ctx),
            Timer::Probe(peer) => self.probe_again(peer, ctx),
            Timer::Pull => self.pull_missing_values(ctx),
            Timer::Heartbeat => self.query_after_silence(ctx),
            Timer::Overdue if self.config.without == Some(Safeguard::Entrust) => {}
            Timer::Overdue => self.send_to_fallback(ctx),
        }
        self.reconcile(ctx);
    }

    fn review_settings(config: &Config, review: &mut SettingsReview) {
        let Config { period, margin, .. } = *config;
        if period < MIN_PERIOD {
            review.add_change(
                "period",
                period,
                MIN_PERIOD,
                "the hub keeps it, but the other nodes expect no shorter period",
            );
        }

        let period = period.max(MIN_PERIOD);
        if margin >= period {
            let used = Span::from_nanos(margin.as_nanos() % period.as_nanos());
            review.add_change(
                "margin",
                margin,
                used,
                "nodes aim at the next flush, so whole periods do not count; write less than `period`",
            );
        }
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn durable(&self) -> &Durable {
        &self.durable
    }
}

impl Relay {
    /// Runs after every event: chooses the hub, flushes if a flush is due, and schedules new values for the
    /// hub.
    fn reconcile(&mut self, ctx: &mut Context<'_, Relay>) {
        self.choose_hub(ctx);
        if self.needs_flush && !self.is_flush_throttled {
            self.flush(ctx);
        }
        self.schedule_message_to_hub(ctx);
    }
}

/// Returns `hops + 1`, saturating. The result is never zero, so an `Option` of it needs no extra memory.
fn next_hop_count(hops: u32) -> NonZeroU32 {
    NonZeroU32::MIN.saturating_add(hops)
}

#[cfg(test)]
mod tests;
