//! Limited bandwidth: the queues through which a message passes, in this order: the uplink of its sender, the link between two regions, and the
//! downlink of its receiver. Each queue transmits one message after another at its rate, and drops messages that would wait too long.
//!
//! A message's size is the length of its JSON line, plus the simulated sizes of its values. This module knows no type of node, and is unused
//! without a limit.

use std::sync::Arc;

use indexmap::IndexMap;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Envelope;
use super::network::{Delivery, Network, NetworkConfig, Order};
use super::pending::{PackedEvent, ScheduledEvent, Slab};
use super::queue::Queue;
use super::regions::RegionLinks;
use crate::base::bit_rate::BitRate;
use crate::base::byte_size::ByteSize;
use crate::base::hash::BuildWordHasher;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::base::value::ValueSizes;
use crate::node::wire::{Payload, SendFailure, line_length, value_bytes};

/// Limits of how much can be sent in a second.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Bandwidth {
    /// What each node can send, such as "100Mbit/s".
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<BitRate>,
    /// What all nodes of a region together can send to each other region.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub between_regions: Option<BitRate>,
    /// How long a message can wait until it is sent. Messages that would wait longer are dropped.
    #[serde(default = "default_max_queue_delay")]
    pub queue: Span,
    /// Whether messages that a node sends at the same instant share its bandwidth and end together, like parallel connections. Messages of up
    /// to 1,500 bytes then do not wait, unless `order` is "fifo". Without this key, messages leave one after another.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub share: bool,
}

const fn default_max_queue_delay() -> Span {
    Span::from_secs(1)
}

impl Default for Bandwidth {
    fn default() -> Bandwidth {
        Bandwidth { node: None, between_regions: None, queue: default_max_queue_delay(), share: false }
    }
}

/// The bandwidth of one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeRates {
    /// What the node can send. `None`: [`Bandwidth::node`].
    pub up: Option<BitRate>,
    /// What the node can receive. `None`: no limit.
    pub down: Option<BitRate>,
}

/// Maximum size in bytes of a message that does not wait on a shared link: one Ethernet packet.
const MAX_PACKET_BYTES: u64 = 1_500;

/// The queues of messages that wait for bandwidth.
#[derive(Clone, Debug)]
pub(super) struct SendQueues {
    limits: Bandwidth,
    max_message_size: Option<ByteSize>,
    order: Order,
    regions: Option<Arc<RegionLinks>>,
    /// Indexed by node. Empty if all nodes are alike.
    rates: Arc<[NodeRates]>,
    value_sizes: ValueSizes,
    /// For each queue that was used, the time at which it finishes transmitting its messages.
    idle_at: IndexMap<Link, Time, BuildWordHasher>,
    /// The batches that share an uplink, by sender and send time.
    batches: IndexMap<(NodeId, Time), Batch, BuildWordHasher>,
    /// With FIFO order: when the latest message from a sender to a receiver reaches the downlink.
    last_arrivals: IndexMap<(NodeId, NodeId), Time, BuildWordHasher>,
    /// Messages on their way to a queue.
    transits: Slab<Transit>,
    line_buffer: Vec<u8>,
}

/// A link with a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Link {
    Up(NodeId),
    /// From one region to another, by their indices.
    Regions(usize, usize),
    Down(NodeId),
}

/// The messages that a node sends at one instant over a shared uplink.
#[derive(Clone, Copy, Debug)]
struct Batch {
    start: Time,
    end: Time,
    /// Number of messages for which `leave_batch` has not been called yet. The batch is removed at 0.
    remaining: u32,
}

/// The progress of a message through the queues.
#[derive(Clone, Copy, Debug)]
pub(super) struct Transit {
    pub(super) envelope: Envelope,
    /// The message's slot in `in_flight`, and its delivery with the delays so far. `None` if the message is lost; it then still uses
    /// bandwidth on the uplink and between regions.
    pub(super) message: Option<(u32, Delivery)>,
    /// When the last bit leaves the sender, as far as known.
    leaves_at: Time,
    /// Time between the first and the last bit on the previous link.
    duration: Span,
    is_in_batch: bool,
    /// The link between regions that the message still has to enter, and its transmission time there.
    region_link: Option<(Link, Span)>,
    /// The transmission time on the receiver's downlink. `None` if the downlink is unlimited, or the message has entered it.
    downlink_time: Option<Span>,
    /// Whether the message passes the uplink and downlink without waiting. It does if links are shared and it fits into one packet.
    skips_queues: bool,
}

impl Transit {
    /// Returns whether only the downlink can still delay the message. FIFO order can be enforced only from then on.
    pub(super) fn has_left_senders_side(&self) -> bool {
        !self.is_in_batch && self.region_link.is_none()
    }

    pub(super) fn with_message(self, message: Option<(u32, Delivery)>) -> Transit {
        Transit { message, ..self }
    }
}

impl SendQueues {
    /// Returns the queues, or `None` if neither bandwidth nor the size of messages is limited.
    pub(super) fn new(network: &NetworkConfig, value_sizes: ValueSizes) -> Option<Box<SendQueues>> {
        network.has_send_limits().then(|| {
            Box::new(SendQueues {
                limits: network.bandwidth.clone().unwrap_or_default(),
                max_message_size: network.longest,
                order: network.order,
                regions: network.regions.clone(),
                rates: network.node_rates.clone().unwrap_or_default(),
                value_sizes,
                idle_at: IndexMap::default(),
                batches: IndexMap::default(),
                last_arrivals: IndexMap::default(),
                transits: Slab::new(),
                line_buffer: Vec::new(),
            })
        })
    }

    /// Returns the slot in `in_flight` and the due time of the message with this `ticket` in `transits`. `None` if it will be lost.
    pub(super) fn in_transit(&self, ticket: u32) -> Option<(u32, Time)> {
        let (slot, delivery) = self.transits.get(ticket).message?;
        Some((slot, delivery.first_due()?))
    }

    /// Queues a message at its sender. Returns its transit, and its transmission delay as far as known. Later queues may add to the delay.
    pub(super) fn send(
        &mut self,
        envelope: Envelope,
        message: &dyn Payload,
    ) -> Result<(Transit, Span), SendFailure> {
        let Envelope { src, dst, sent: now } = envelope;
        let bytes =
            line_length(&mut self.line_buffer, src, dst, message) + value_bytes(message, &self.value_sizes);
        if self.max_message_size.is_some_and(|limit| bytes > limit.as_bytes()) {
            return Err(SendFailure::TooLong);
        }
        let rates = |node: NodeId| self.rates.get(node.index()).copied().unwrap_or_default();
        let region = |node| self.regions.as_ref().and_then(|regions| regions.region(node));
        let route = region(src).zip(region(dst)).filter(|(from, to)| from != to);
        let limited_route = route.zip(self.limits.between_regions);
        let region_link =
            limited_route.map(|((from, to), rate)| (Link::Regions(from, to), rate.time_for(bytes)));
        let mut transit = Transit {
            envelope,
            message: None,
            leaves_at: now,
            duration: Span::ZERO,
            is_in_batch: false,
            region_link,
            downlink_time: rates(dst).down.map(|rate| rate.time_for(bytes)),
            skips_queues: self.limits.share && bytes <= MAX_PACKET_BYTES && self.order == Order::Any,
        };
        let delay = match rates(src).up.or(self.limits.node) {
            Some(rate) => self.enter_uplink(&mut transit, rate.time_for(bytes)),
            None => self.enter_region_link(&mut transit, now),
        };
        delay.map(|delay| (transit, delay)).ok_or(SendFailure::QueueFull)
    }

    /// Schedules the arrival of a message at its next queue. If there is none, returns the message's slot and its delivery.
    pub(super) fn forward(
        &mut self,
        transit: Transit,
        now: Time,
        events: &mut Queue<PackedEvent>,
    ) -> Option<(u32, Delivery)> {
        let due = transit.message.and_then(|(_, delivery)| delivery.first_due());
        let arrival = if transit.is_in_batch {
            // The batch is complete once this instant is over.
            now + Span::from_nanos(1)
        } else if transit.region_link.is_some() {
            transit.leaves_at
        } else if let Some(due) = due.filter(|_| transit.downlink_time.is_some()) {
            self.first_bit_arrival(&transit, due, now)
        } else {
            return transit.message;
        };
        events.push(arrival, ScheduledEvent::ReachLink(self.transits.insert(transit)).into());
        None
    }

    /// Passes a message through its next queue. Returns its transit and its new delivery, or no delivery if it is lost or dropped.
    pub(super) fn enter_next_queue(
        &mut self,
        ticket: u32,
        now: Time,
        network: &mut Network,
    ) -> (Transit, Option<Delivery>) {
        let mut transit = self.transits.remove(ticket);
        let is_at_downlink = transit.has_left_senders_side();
        let delay = if is_at_downlink {
            self.enter_downlink(&mut transit, now)
        } else if transit.is_in_batch {
            Some(self.leave_batch(&mut transit))
        } else {
            self.enter_region_link(&mut transit, now)
        };
        let mut delivery =
            transit.message.zip(delay).map(|((_, delivery), delay)| delivery.delayed_by(delay));
        if !is_at_downlink && transit.has_left_senders_side() {
            let Envelope { src, dst, .. } = transit.envelope;
            delivery = delivery.map(|delivery| network.enforce_fifo(src, dst, delivery));
        }
        (transit, delivery)
    }

    /// Queues a message at its sender's uplink. Returns the time until its last bit leaves, or `None` if it would wait too long.
    fn enter_uplink(&mut self, transit: &mut Transit, duration: Span) -> Option<Span> {
        let Envelope { src, sent: now, .. } = transit.envelope;
        let (link, batch_key) = (Link::Up(src), (src, now));
        transit.duration = duration;
        transit.is_in_batch = self.limits.share && !transit.skips_queues;
        transit.leaves_at = if transit.skips_queues {
            // The message still uses bandwidth, so later messages wait for it.
            self.occupy(link, now, duration);
            now + duration
        } else if transit.is_in_batch && self.batches.contains_key(&batch_key) {
            self.occupy(link, now, duration)
        } else {
            self.try_occupy(link, now, duration)?
        };
        if transit.is_in_batch {
            let (start, end) = (earlier_by(transit.leaves_at, duration), transit.leaves_at);
            let batch = self.batches.entry(batch_key).or_insert(Batch { start, end, remaining: 0 });
            (batch.end, batch.remaining) = (end, batch.remaining + 1);
        }
        Some(transit.leaves_at.since(now))
    }

    /// Takes a message out of its batch. All messages of a batch end together, so returns the extra delay until the batch ends.
    fn leave_batch(&mut self, transit: &mut Transit) -> Span {
        let key = (transit.envelope.src, transit.envelope.sent);
        let batch = &mut self.batches[&key];
        batch.remaining -= 1;
        let Batch { start, end, remaining } = *batch;
        if remaining == 0 {
            self.batches.swap_remove(&key);
        }
        let delay = end.since(transit.leaves_at);
        (transit.is_in_batch, transit.leaves_at, transit.duration) = (false, end, end.since(start));
        delay
    }

    /// Queues a message at its link between regions, if any. Returns the time until it has crossed, or `None` if it would wait too long.
    fn enter_region_link(&mut self, transit: &mut Transit, now: Time) -> Option<Span> {
        let Some((link, duration)) = transit.region_link.take() else { return Some(Span::ZERO) };
        transit.duration = duration;
        Some(self.try_occupy(link, now, duration)?.since(now))
    }

    /// Returns the time at which a message's first bit reaches the downlink, if its last bit does so at `due`. Keeps FIFO order, if set.
    fn first_bit_arrival(&mut self, transit: &Transit, due: Time, now: Time) -> Time {
        let arrival = earlier_by(due, transit.duration).max(now);
        if self.order == Order::Any {
            return arrival;
        }
        let last = self.last_arrivals.entry((transit.envelope.src, transit.envelope.dst)).or_default();
        *last = arrival.max(*last);
        *last
    }

    /// Queues a message at its receiver's downlink. Returns the delay that this adds, or `None` if the message would wait too long.
    ///
    /// The downlink already receives while the sender still transmits, so the delay is zero if the downlink is free and at least as fast.
    fn enter_downlink(&mut self, transit: &mut Transit, now: Time) -> Option<Span> {
        let due = transit.message.and_then(|(_, delivery)| delivery.first_due()).unwrap_or(now);
        let (link, duration) = (Link::Down(transit.envelope.dst), transit.downlink_time.take()?);
        let end = if transit.skips_queues {
            self.occupy(link, now, duration);
            now + duration
        } else {
            self.try_occupy(link, now, duration)?
        };
        Some(end.since(due))
    }

    /// Like [`occupy`](SendQueues::occupy), but returns `None` if the wait would exceed the limit.
    fn try_occupy(&mut self, link: Link, now: Time, duration: Span) -> Option<Time> {
        let wait = self.idle_at.get(&link).map_or(Span::ZERO, |idle_at| idle_at.since(now));
        (wait <= self.limits.queue).then(|| self.occupy(link, now, duration))
    }

    /// Appends a transmission to the queue of a link. Returns the time at which the transmission ends.
    fn occupy(&mut self, link: Link, now: Time, duration: Span) -> Time {
        let idle_at = self.idle_at.entry(link).or_default();
        *idle_at = now.max(*idle_at) + duration;
        *idle_at
    }
}

fn earlier_by(time: Time, span: Span) -> Time {
    Time::from_nanos(time.as_nanos().saturating_sub(span.as_nanos()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{ClientId, NodeSet};
    use crate::node::{Call, Context, Interface, Node};
    use crate::sim::network::Latency;
    use crate::sim::regions::RegionLink;
    use crate::sim::{Observer, Setup, Sim, TraceEvent};
    use crate::workload::{Operation, Phase, ReadOrWrite};

    /// A node that sends texts to other nodes.
    struct TextSender;

    #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    enum Request {
        Send { texts: Vec<(u32, String)> },
    }

    #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
    enum Message {
        Text { text: String },
    }

    impl Interface for TextSender {
        type Request = Request;
        type Response = ();
        type Event = ();
    }

    impl Node for TextSender {
        type Workload = TextSender;
        type Config = ();
        type Message = Message;
        type Timer = ();
        type Durable = ();

        fn start((): &(), (): (), _: &mut Context<'_, Self>) -> Self {
            TextSender
        }
        fn on_request(&mut self, Request::Send { texts }: Request, _: Call, ctx: &mut Context<'_, Self>) {
            texts.into_iter().for_each(|(to, text)| ctx.send(NodeId(to), Message::Text { text }));
        }
        fn on_message(&mut self, _: NodeId, _: Message, _: &mut Context<'_, Self>) {}
        fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
        fn durable(&self) -> &() {
            &()
        }
    }

    /// The messages with the times at which they arrived, or were dropped for bandwidth.
    #[derive(Default)]
    struct DeliveryLog(Vec<(u32, u64, bool)>);

    impl Observer for DeliveryLog {
        fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
            let (envelope, arrives) = match event {
                TraceEvent::Deliver(envelope, _) => (envelope, true),
                TraceEvent::Drop(envelope, _, message) if !message.was_sent() => (envelope, false),
                _ => return,
            };
            self.0.push((envelope.src.0, (now - Time::ZERO).as_millis(), arrives));
        }
    }

    /// Runs two regions, n0 to n2 and n3. A byte takes 1 ms from a node and between the regions. The first text goes to n2, the second to n3.
    fn deliveries(texts: &[(u32, u64, usize, usize)], queue: u64) -> Vec<(u32, u64, bool)> {
        let rate = serde_json::from_str("\"8kbit/s\"").unwrap();
        let queue = Span::from_millis(queue);
        let local_nodes = NodeSet::from_nodes((0..3).map(NodeId));
        let link = RegionLink { latency: Latency::ZERO, loss: None };
        let regions = RegionLinks::new(4, &[&local_nodes, &NodeSet::from_nodes([NodeId(3)])], |_, _| link);
        let mut setup = Setup::<TextSender>::new(1, 4, ());
        setup.network.bandwidth =
            Some(Bandwidth { node: Some(rate), between_regions: Some(rate), queue, share: false });
        setup.network.regions = Some(Arc::new(regions));
        (setup.storm_end, setup.end) = (Time::ZERO + Span::from_secs(60), Time::ZERO + Span::from_secs(60));
        let text = |length: usize, to: u32| {
            // The rest of the line is as long for all messages.
            let empty = Message::Text { text: String::new() };
            let overhead = line_length(&mut Vec::new(), NodeId(0), NodeId(1), &empty);
            (length > 0).then(|| (to, "x".repeat(length - overhead as usize)))
        };
        let operation = |(client, (node, millis, near, far)): (u32, &(u32, u64, usize, usize))| Operation {
            at: Time::ZERO + Span::from_millis(*millis),
            client: ClientId(client),
            node: NodeId(*node),
            request: Request::Send { texts: [text(*near, 2), text(*far, 3)].into_iter().flatten().collect() },
            effect: ReadOrWrite::Changes,
            phase: Phase::Storm,
        };
        setup.operations = (0..).zip(texts).map(operation).collect();
        let mut log = DeliveryLog::default();
        Sim::new(setup, ()).with_observer(&mut log).run();
        log.0
    }

    #[test]
    fn a_message_never_waits_for_an_idle_link() {
        // n0 sends its message to the link first, but that of n1 reaches the link at 951 ms, before that of n0 at 1,000 ms.
        let texts = [(0, 0, 900, 100), (1, 1, 850, 100)];
        assert_eq!(
            deliveries(&texts, 5_000),
            [(1, 851, true), (0, 900, true), (1, 1_051, true), (0, 1_151, true)]
        );
        // The second message waits for 50 ms.
        let texts = [(0, 0, 0, 100), (1, 50, 0, 100)];
        assert_eq!(deliveries(&texts, 50), [(0, 200, true), (1, 300, true)]);
        assert_eq!(deliveries(&texts, 49), [(1, 150, false), (0, 200, true)]);
    }

    #[test]
    fn a_link_sends_messages_in_the_order_in_which_they_reach_it() {
        let millis = Span::from_millis;
        let bandwidth = Some(Bandwidth { queue: millis(20), ..Bandwidth::default() });
        let network = NetworkConfig { bandwidth, ..NetworkConfig::default() };
        let mut queues = SendQueues::new(&network, ValueSizes::NONE).unwrap();
        // Returns the wait.
        let mut enter = |now, length| {
            let end = queues.try_occupy(Link::Regions(0, 1), Time::ZERO + millis(now), millis(length))?;
            Some(end.since(Time::ZERO + millis(now + length)))
        };
        assert_eq!(enter(5, 10), Some(Span::ZERO));
        assert_eq!(enter(7, 30), Some(millis(8)));
        assert_eq!(enter(20, 10), None, "it would wait for 25 ms");
        assert_eq!(enter(30, 10), Some(millis(15)));
        assert_eq!(enter(90, 10), Some(Span::ZERO));
    }
}
