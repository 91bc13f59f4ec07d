//! Limited bandwidth: the queues through which a message passes, in this order: the uplink of its sender, the
//! link between two regions, and the downlink of its receiver. Each queue transmits one message after another
//! at its rate, and drops messages that would wait too long.
//!
//! A message's size is the length of its JSON line, plus the simulated sizes of its values.
//! This module knows no type of node, and is unused without a limit.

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
use crate::node::wire::{Payload, line_length, value_bytes};

mod link;

use link::{LinkQueue, Transmission};

/// Why a message could not be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SendFailure {
    /// It would have waited too long for bandwidth.
    QueueFull,
    /// It is longer than the network allows.
    TooLong,
}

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
    /// Whether messages that a node sends at the same instant share its bandwidth and end together, like
    /// parallel connections. Messages of up to 1,500 bytes then overtake and delay longer ones, unless
    /// `order` is "fifo". Without this key, messages leave one after another.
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

/// Maximum size in bytes of a message that overtakes longer ones on a shared link: one Ethernet packet.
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
    /// The queue of each link that was used.
    links: IndexMap<Link, LinkQueue, BuildWordHasher>,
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
    /// The transmission of the last message, with which all of them end.
    last: Transmission,
    /// Number of messages for which `leave_batch` has not been called yet. The batch is removed at 0.
    remaining: u32,
}

/// The progress of a message through the queues.
#[derive(Clone, Copy, Debug)]
pub(super) struct Transit {
    pub(super) envelope: Envelope,
    /// The message's slot in `in_flight`, and its delivery with the delays so far.
    /// `None` if the message is lost; it then still uses bandwidth on the uplink and between regions.
    pub(super) message: Option<(u32, Delivery)>,
    /// When the last bit leaves the sender, as far as known.
    leaves_at: Time,
    /// Time between the first and the last bit on the previous link.
    duration: Span,
    is_in_batch: bool,
    /// The link between regions that the message still has to enter, and its transmission time there.
    region_link: Option<(Link, Span)>,
    /// The transmission time on the receiver's downlink.
    /// `None` if the downlink is unlimited, or the message has entered it.
    downlink_time: Option<Span>,
    /// Whether the message overtakes longer ones on the uplink and the downlink.
    /// It does if links are shared and it fits into one packet.
    overtakes: bool,
    /// The transmission on the uplink, for as long as short messages can overtake it.
    on_uplink: Option<Transmission>,
    /// The transmission on the downlink, for as long as short messages can overtake it.
    on_downlink: Option<Transmission>,
    /// How much later the message is due because of the downlink.
    /// A delay on the uplink up to this length does not add to it.
    downlink_delay: Span,
    /// What happens at the message's next event.
    next_step: TransitStep,
}

/// An event on the way of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TransitStep {
    LeaveBatch,
    LeaveUplink,
    EnterRegionLink,
    EnterDownlink,
    LeaveDownlink,
}

impl Transit {
    /// Returns whether only the downlink can still delay the message.
    /// FIFO order can be enforced only from then on.
    pub(super) fn has_left_senders_side(&self) -> bool {
        !self.is_in_batch && self.region_link.is_none()
    }

    pub(super) fn with_message(self, message: Option<(u32, Delivery)>) -> Transit {
        Transit { message, ..self }
    }

    /// Returns when the message is due, as far as known. `None` if it is lost.
    fn due(&self) -> Option<Time> {
        self.message.and_then(|(_, delivery)| delivery.first_due())
    }

    /// Records that the last bit leaves the downlink at `end`. Returns the delay that this adds.
    fn end_on_downlink_at(&mut self, end: Time) -> Span {
        let delay = self.due().map_or(Span::ZERO, |due| end.since(due));
        self.downlink_delay = self.downlink_delay + delay;
        delay
    }
}

impl SendQueues {
    /// Returns the queues, or `None` if neither bandwidth nor the size of messages is limited.
    pub(super) fn new(network: &NetworkConfig, value_sizes: ValueSizes) -> Option<Box<SendQueues>> {
        if !network.has_send_limits() {
            return None;
        }

        Some(Box::new(SendQueues {
            limits: network.bandwidth.clone().unwrap_or_default(),
            max_message_size: network.longest,
            order: network.order,
            regions: network.regions.clone(),
            rates: network.node_rates.clone().unwrap_or_default(),
            value_sizes,
            links: IndexMap::default(),
            batches: IndexMap::default(),
            last_arrivals: IndexMap::default(),
            transits: Slab::new(),
            line_buffer: Vec::new(),
        }))
    }

    /// Returns the slot in `in_flight` and the due time of the message with this `ticket` in `transits`.
    /// `None` if it will be lost.
    pub(super) fn in_transit(&self, ticket: u32) -> Option<(u32, Time)> {
        let (slot, delivery) = self.transits.get(ticket).message?;
        Some((slot, delivery.first_due()?))
    }

    /// Queues a message at its sender. Returns its transit, and its transmission delay as far as known.
    /// Later queues may add to the delay. The caller adds the message's slot with `with_message`.
    ///
    /// Fails if the message exceeds the size limit, or would wait too long in its first queue.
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

        let mut transit = Transit {
            envelope,
            message: None,
            leaves_at: now,
            duration: Span::ZERO,
            is_in_batch: false,
            region_link: self.limited_region_link(src, dst, bytes),
            downlink_time: self.rates_of(dst).down.map(|rate| rate.time_for(bytes)),
            overtakes: self.allows_overtaking() && bytes <= MAX_PACKET_BYTES,
            on_uplink: None,
            on_downlink: None,
            downlink_delay: Span::ZERO,
            next_step: TransitStep::LeaveBatch,
        };

        // Without a limit on the uplink, the first queue is that of the link between regions, if any.
        let delay = match self.rates_of(src).up.or(self.limits.node) {
            Some(rate) => self.enter_uplink(&mut transit, rate.time_for(bytes)),
            None => self.enter_region_link(&mut transit, now),
        };
        match delay {
            Some(delay) => Ok((transit, delay)),
            None => Err(SendFailure::QueueFull),
        }
    }

    /// Returns whether the messages that were sent so far keep a link busy at this time.
    pub(super) fn is_busy_at(&self, time: Time) -> bool {
        self.links.values().any(|link| link.is_busy_at(time))
    }

    fn rates_of(&self, node: NodeId) -> NodeRates {
        self.rates.get(node.index()).copied().unwrap_or_default()
    }

    /// Returns the link between the regions of two nodes, and the time that `bytes` take on it.
    /// `None` if a message crosses no such link, or if the link has no limit.
    fn limited_region_link(&self, src: NodeId, dst: NodeId, bytes: u64) -> Option<(Link, Span)> {
        let rate = self.limits.between_regions?;
        let regions = self.regions.as_ref()?;
        let from = regions.region(src)?;
        let to = regions.region(dst)?;
        if from == to {
            return None;
        }
        Some((Link::Regions(from, to), rate.time_for(bytes)))
    }

    /// Schedules the next step of a message through the queues, if one is left.
    ///
    /// Returns the slot and the delivery of a message that has passed all queues, for the caller to schedule.
    /// Returns `None` for a message that is still in the queues, or is lost.
    pub(super) fn forward(
        &mut self,
        transit: Transit,
        now: Time,
        events: &mut Queue<PackedEvent>,
    ) -> Option<(u32, Delivery)> {
        let Some((at, next_step)) = self.next_step(&transit, now) else { return transit.message };
        let ticket = self.transits.insert(Transit { next_step, ..transit });
        events.push(at, ScheduledEvent::ReachLink(ticket).into());
        None
    }

    /// Returns the earliest step that a message has still to take, with its time, or `None` if none is left.
    /// With FIFO order, this also records when the message reaches the downlink.
    fn next_step(&mut self, transit: &Transit, now: Time) -> Option<(Time, TransitStep)> {
        if transit.is_in_batch {
            // The batch is complete once this instant is over.
            return Some((now + Span::from_nanos(1), TransitStep::LeaveBatch));
        }

        let uplink_step = transit.on_uplink.map(|transmission| (transmission.end, TransitStep::LeaveUplink));
        // A message enters the link between regions only after it has left the uplink.
        if transit.region_link.is_some() {
            return uplink_step.or(Some((transit.leaves_at, TransitStep::EnterRegionLink)));
        }

        // A lost message never reaches the downlink.
        let due = transit.due()?;
        let downlink_step = if transit.downlink_time.is_some() {
            Some((self.first_bit_arrival(transit, due, now), TransitStep::EnterDownlink))
        } else {
            transit.on_downlink.map(|transmission| (transmission.end, TransitStep::LeaveDownlink))
        };

        // The downlink receives while the uplink still transmits, so either step can be first. The uplink
        // wins a tie.
        match (uplink_step, downlink_step) {
            (Some((uplink_at, _)), Some((downlink_at, _))) if downlink_at < uplink_at => downlink_step,
            _ => uplink_step.or(downlink_step),
        }
    }

    /// Takes the next step of a message.
    /// Returns its transit and its new delivery, or no delivery if it is lost or dropped.
    pub(super) fn take_next_step(
        &mut self,
        ticket: u32,
        now: Time,
        network: &mut Network,
    ) -> (Transit, Option<Delivery>) {
        let mut transit = self.transits.remove(ticket);
        let had_left_senders_side = transit.has_left_senders_side();
        // The delay that this step adds, or `None` if a full queue drops the message.
        let delay = match transit.next_step {
            TransitStep::LeaveBatch => Some(self.leave_batch(&mut transit)),
            TransitStep::LeaveUplink => Some(self.leave_uplink(&mut transit)),
            TransitStep::EnterRegionLink => self.enter_region_link(&mut transit, now),
            TransitStep::EnterDownlink => self.enter_downlink(&mut transit, now),
            TransitStep::LeaveDownlink => Some(self.leave_downlink(&mut transit)),
        };

        let (Some((_, old_delivery)), Some(delay)) = (transit.message, delay) else { return (transit, None) };
        let mut delivery = old_delivery.delayed_by(delay);
        // FIFO order is enforced once, at the step after which only the downlink can delay the message.
        if !had_left_senders_side && transit.has_left_senders_side() {
            delivery = network.enforce_fifo(transit.envelope.src, transit.envelope.dst, delivery);
        }
        (transit, Some(delivery))
    }

    /// Queues a message at its sender's uplink.
    /// Returns the time until its last bit leaves, or `None` if it would wait too long.
    ///
    /// On a shared uplink, a short message may overtake longer ones. Messages that do not overtake form a
    /// batch if the node sends them at one instant, and all end with the last of them.
    fn enter_uplink(&mut self, transit: &mut Transit, duration: Span) -> Option<Span> {
        let Envelope { src, sent: now, .. } = transit.envelope;
        let link = self.links.entry(Link::Up(src)).or_default();
        let max_wait = self.limits.queue;
        transit.duration = duration;
        transit.is_in_batch = self.limits.share && !transit.overtakes;

        transit.leaves_at = if transit.overtakes {
            link.try_overtake(now, duration, max_wait)?
        } else if !transit.is_in_batch {
            link.try_append(now, duration, max_wait)?.end
        } else if let Some(batch) = self.batches.get_mut(&(src, now)) {
            // All messages of a batch begin together, so only the first can wait too long.
            batch.last = link.append(now, duration);
            batch.remaining += 1;
            batch.last.end
        } else {
            let last = link.try_append(now, duration, max_wait)?;
            let start = earlier_by(last.end, duration);
            self.batches.insert((src, now), Batch { start, last, remaining: 1 });
            last.end
        };

        Some(transit.leaves_at.since(now))
    }

    /// Takes a message out of its batch, the messages that its sender has sent at the same instant.
    /// They share the uplink and end together, so this returns the extra delay until the last of them ends.
    fn leave_batch(&mut self, transit: &mut Transit) -> Span {
        let key = (transit.envelope.src, transit.envelope.sent);
        let batch = &mut self.batches[&key];
        batch.remaining -= 1;
        let Batch { start, last, remaining } = *batch;
        if remaining == 0 {
            self.batches.swap_remove(&key);
        }

        let delay = last.end.since(transit.leaves_at);
        transit.is_in_batch = false;
        transit.leaves_at = last.end;
        transit.duration = last.end.since(start);
        transit.on_uplink = if self.allows_overtaking() { Some(last) } else { None };
        delay
    }

    /// Ends the transmission on the uplink, or extends it by the messages that have overtaken it.
    /// Returns the delay that this adds.
    ///
    /// If no message has overtaken, `on_uplink` becomes `None`. Otherwise this step is repeated at the new
    /// end.
    fn leave_uplink(&mut self, transit: &mut Transit) -> Span {
        let link = &self.links[&Link::Up(transit.envelope.src)];
        transit.on_uplink = transit.on_uplink.and_then(|transmission| link.postponed(transmission));
        let Some(Transmission { end, .. }) = transit.on_uplink else { return Span::ZERO };

        let extension = end.since(transit.leaves_at);
        transit.leaves_at = end;
        transit.duration = transit.duration + extension;

        // The downlink may already have delayed the message. Only the part of the extension that exceeds that
        // delay makes the message later.
        let overlap = extension.min(transit.downlink_delay).as_nanos();
        transit.downlink_delay = Span::from_nanos(transit.downlink_delay.as_nanos() - overlap);
        Span::from_nanos(extension.as_nanos() - overlap)
    }

    /// Queues a message at its link between regions, if any.
    /// Returns the time until it has crossed, or `None` if it would wait too long.
    fn enter_region_link(&mut self, transit: &mut Transit, now: Time) -> Option<Span> {
        let Some((link, duration)) = transit.region_link.take() else { return Some(Span::ZERO) };
        transit.duration = duration;

        let queue = self.links.entry(link).or_default();
        let transmission = queue.try_append(now, duration, self.limits.queue)?;
        Some(transmission.end.since(now))
    }

    /// Returns when a message's first bit reaches the downlink, if its last bit does so at `due`.
    ///
    /// The result is never before `now`. With FIFO order, it is not before that of the previous message
    /// between the same nodes either, and is stored for the next one.
    fn first_bit_arrival(&mut self, transit: &Transit, due: Time, now: Time) -> Time {
        let arrival = earlier_by(due, transit.duration).max(now);
        if self.order == Order::Any {
            return arrival;
        }
        let last = self.last_arrivals.entry((transit.envelope.src, transit.envelope.dst)).or_default();
        *last = arrival.max(*last);
        *last
    }

    /// Queues a message at its receiver's downlink.
    /// Returns the delay that this adds, or `None` if the message would wait too long.
    ///
    /// The downlink already receives while the sender still transmits, so the delay is zero if the downlink
    /// is free and at least as fast.
    fn enter_downlink(&mut self, transit: &mut Transit, now: Time) -> Option<Span> {
        let duration = transit.downlink_time.take()?;
        let max_wait = self.limits.queue;
        let link = self.links.entry(Link::Down(transit.envelope.dst)).or_default();
        let end = if transit.overtakes {
            link.try_overtake(now, duration, max_wait)?
        } else {
            let transmission = link.try_append(now, duration, max_wait)?;
            transit.on_downlink = if self.allows_overtaking() { Some(transmission) } else { None };
            transmission.end
        };

        Some(transit.end_on_downlink_at(end))
    }

    /// Ends the transmission on the downlink, or extends it by the messages that have overtaken it.
    /// Returns the delay that this adds.
    ///
    /// If no message has overtaken, `on_downlink` becomes `None`. Otherwise this step is repeated at the new
    /// end.
    fn leave_downlink(&mut self, transit: &mut Transit) -> Span {
        let link = &self.links[&Link::Down(transit.envelope.dst)];
        transit.on_downlink = transit.on_downlink.and_then(|transmission| link.postponed(transmission));
        let Some(Transmission { end, .. }) = transit.on_downlink else { return Span::ZERO };
        transit.end_on_downlink_at(end)
    }

    fn allows_overtaking(&self) -> bool {
        self.limits.share && self.order == Order::Any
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
            for (to, text) in texts {
                ctx.send(NodeId(to), Message::Text { text });
            }
        }
        fn on_message(&mut self, _: NodeId, _: Message, _: &mut Context<'_, Self>) {}
        fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
    }

    /// The messages with the times at which they arrived, or were dropped for bandwidth.
    #[derive(Default)]
    struct DeliveryLog(Vec<(u32, u64, bool)>);

    impl Observer for DeliveryLog {
        fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
            let (envelope, arrives) = match event {
                TraceEvent::Deliver(envelope, _) => (envelope, true),
                TraceEvent::Drop(envelope, cause, _) if !cause.was_sent() => (envelope, false),
                _ => return,
            };
            self.0.push((envelope.src.0, (now - Time::ZERO).as_millis(), arrives));
        }
    }

    /// Runs two regions, n0 to n2 and n3. A byte takes 1 ms from a node and between the regions.
    /// The first text goes to n2, the second to n3.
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
        setup.storm_end = Time::ZERO + Span::from_secs(60);
        setup.end = Time::ZERO + Span::from_secs(60);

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
        // n0 sends its message to the link first, but that of n1 reaches the link at 951 ms, before that of
        // n0 at 1,000 ms.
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
}
