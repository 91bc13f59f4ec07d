//! Limited bandwidth: nodes and links between regions send one message after another, at a given rate.
//!
//! A message's size is the length of its JSON line. Messages whose queueing delay would exceed the limit are dropped. Unused without a limit.

use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Envelope;
use super::network::Delivery;
use super::pending::Slab;
use super::regions::RegionLinks;
use crate::base::bit_rate::BitRate;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::wire::{Payload, line_length};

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
}

const fn default_max_queue_delay() -> Span {
    Span::from_secs(1)
}

/// The queues of messages that wait for bandwidth.
#[derive(Clone, Debug)]
pub(super) struct SendQueues {
    limits: Bandwidth,
    regions: Option<Arc<RegionLinks>>,
    /// For each node, the time at which it finishes transmitting its queued messages.
    nodes: BTreeMap<NodeId, Time>,
    /// For each link between regions, the time at which it becomes idle.
    links: BTreeMap<RegionRoute, Time>,
    /// Cross-region messages that their senders are still transmitting. They enter the queue of the link between the regions afterwards.
    pub(super) uplinks: Slab<Uplink>,
    line_buffer: Vec<u8>,
}

/// A directed link between two regions, as their indices.
type RegionRoute = (usize, usize);

/// A message that its node is still sending, on its way to a link between regions.
#[derive(Clone, Copy, Debug)]
pub(super) struct Uplink {
    pub(super) link: RegionRoute,
    /// Transmission time of the message on that link.
    pub(super) send_time: Span,
    /// The message's slot in `in_flight`, and its delivery without queueing at the link. `None` for a lost message, which still uses bandwidth.
    pub(super) message: Option<(u32, Delivery)>,
}

/// The result of queueing a message for bandwidth.
#[derive(Clone, Copy, Debug)]
pub(super) enum SendOutcome {
    /// Transmission finishes after this delay.
    SentAfter(Span),
    /// The message still has to cross a link between regions: (arrival time at the link, link, transmission time on the link).
    ReachesLink(Time, RegionRoute, Span),
    /// The message would wait too long.
    Overflow,
}

impl SendQueues {
    pub(super) fn new(limits: Bandwidth, regions: Option<Arc<RegionLinks>>) -> SendQueues {
        SendQueues {
            limits,
            regions,
            nodes: BTreeMap::new(),
            links: BTreeMap::new(),
            uplinks: Slab::new(),
            line_buffer: Vec::new(),
        }
    }

    /// Returns the slot and the due time of a message that its node is still sending, or `None` if it will be lost.
    pub(super) fn on_uplink(&self, uplink: u32) -> Option<(u32, Time)> {
        let (slot, delivery) = self.uplinks.get(uplink).message?;
        Some((slot, delivery.first_due()?))
    }

    /// Queues a message at its sender. If the sender adds no delay, a cross-region message is also queued at the link between the regions.
    pub(super) fn send(
        &mut self,
        Envelope { src, dst, sent: now }: Envelope,
        message: &dyn Payload,
    ) -> SendOutcome {
        let bytes = line_length(&mut self.line_buffer, src, dst, message);
        let mut leaves_at = now;
        if let Some(rate) = self.limits.node {
            let free_at = self.nodes.entry(src).or_default();
            let start = now.max(*free_at);
            if start.since(now) > self.limits.queue {
                return SendOutcome::Overflow;
            }
            leaves_at = start + rate.time_for(bytes);
            *free_at = leaves_at;
        }
        let region = |node| self.regions.as_ref().and_then(|regions| regions.region(node));
        let link = region(src).zip(region(dst)).filter(|(from, to)| from != to);
        match self.limits.between_regions.zip(link) {
            None => SendOutcome::SentAfter(leaves_at.since(now)),
            Some((rate, link)) if leaves_at > now => {
                SendOutcome::ReachesLink(leaves_at, link, rate.time_for(bytes))
            }
            Some((rate, link)) => {
                let send_time = rate.time_for(bytes);
                self.enter_link(link, now, send_time)
                    .map_or(SendOutcome::Overflow, |wait| SendOutcome::SentAfter(wait + send_time))
            }
        }
    }

    /// Reserves `send_time` on a FIFO link between regions. Returns the queueing delay, or `None` if that would exceed the limit.
    pub(super) fn enter_link(&mut self, link: RegionRoute, now: Time, send_time: Span) -> Option<Span> {
        let free_at = self.links.entry(link).or_default();
        let start = now.max(*free_at);
        let wait = start.since(now);
        if wait > self.limits.queue {
            return None;
        }
        *free_at = start + send_time;
        Some(wait)
    }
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
        let local_nodes = NodeSet::of((0..3).map(NodeId));
        let link = RegionLink { latency: Latency::ZERO, loss: None };
        let regions = RegionLinks::new(4, &[&local_nodes, &NodeSet::of([NodeId(3)])], |_, _| link);
        let mut setup = Setup::<TextSender>::new(1, 4, ());
        setup.network.bandwidth = Some(Bandwidth { node: Some(rate), between_regions: Some(rate), queue });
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
        Sim::new(setup, ()).watched_by(&mut log).run();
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
        let limits = Bandwidth { node: None, between_regions: None, queue: millis(20) };
        let mut queues = SendQueues::new(limits, None);
        let mut enter = |now, length| queues.enter_link((0, 1), Time::ZERO + millis(now), millis(length));
        assert_eq!(enter(5, 10), Some(Span::ZERO));
        assert_eq!(enter(7, 30), Some(millis(8)));
        assert_eq!(enter(20, 10), None, "it would wait for 25 ms");
        assert_eq!(enter(30, 10), Some(millis(15)));
        assert_eq!(enter(90, 10), Some(Span::ZERO));
    }
}
