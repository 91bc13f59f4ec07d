//! A replicated set: a node sends each new value to a few random peers, which do the same, and a periodic
//! exchange repairs lost messages. It knows nothing about clients.
//!
//! New values spread by rumour mongering with push (Demers et al., "Epidemic algorithms for replicated
//! database maintenance", 1987): a node sends each value that is new to it once, to `fanout` distinct peers,
//! but never back to the sender. An [exchange] with a random peer from time to time repairs the rest.
//! Repaired values are not forwarded.

use serde::{Deserialize, Serialize};

use super::exchange;
pub use super::exchange::{Differ, Repair};
use super::knobs::{Config, Timer, set_timer_with_jitter, start_exchange};
use crate::base::id::NodeId;
use crate::base::value::{Value, ValueSet};
use crate::node::{Context, Interface, Node};
use crate::workload::deliveries::Event;

/// A message between nodes. Variants other than the frequent `Rumor` are boxed to keep the enum small.
#[derive(Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// A new value.
    Rumor {
        /// The value.
        message: Value,
        /// Number of messages that have carried the value since a node got it from a client, including this
        /// one.
        hops: u32,
    },
    /// The sums of the fingerprints of the sender's values, by bucket.
    /// A value is in the bucket `fingerprint % sums.len()`.
    Digest {
        /// One sum for each bucket.
        sums: Box<[u64]>,
    },
    /// The reply to a `Digest` whose sums differ from those of the replying node.
    Differ(Box<Differ>),
    /// Values that the receiver lacks, and a request for values that the sender lacks.
    Repair(Box<Repair>),
}

/// Equivalent to a derived `Clone`, but small enough to be inlined: only the frequent `Rumor` is copied
/// inline.
impl Clone for Message {
    #[inline]
    fn clone(&self) -> Message {
        #[inline(never)]
        fn clone_out_of_line<T: Clone>(boxed: &T) -> T {
            boxed.clone()
        }
        match self {
            Message::Rumor { message, hops } => Message::Rumor { message: message.clone(), hops: *hops },
            Message::Digest { sums } => Message::Digest { sums: clone_out_of_line(sums) },
            Message::Differ(differ) => Message::Differ(clone_out_of_line(differ)),
            Message::Repair(repair) => Message::Repair(clone_out_of_line(repair)),
        }
    }
}

/// A node that uses the settings, messages, timers and events of this module.
pub trait Spreads:
    Node<Config = Config, Message = Message, Timer = Timer, Workload: Interface<Event = Event>>
{
}
impl<N: Node<Config = Config, Message = Message, Timer = Timer, Workload: Interface<Event = Event>>> Spreads
    for N
{
}

/// A node's replica of the set.
/// To save memory in very large clusters, it reads the settings from the context instead of storing them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rumors {
    /// All values, in order of arrival. A value is on disk before its client receives an acknowledgement.
    pub seen: ValueSet,
    /// Number of rumours sent since the node started.
    pub(super) sent_count: u64,
}

impl Rumors {
    /// Starts with the values on disk, and sets the first timer.
    pub fn start<N: Spreads>(seen: ValueSet, ctx: &mut Context<'_, N>) -> Rumors {
        set_timer_with_jitter(Timer::AntiEntropy, ctx.config().anti_entropy, ctx);
        Rumors { seen, sent_count: 0 }
    }

    /// Adds a value from a client, and sends it on if it is new.
    pub fn add<N: Spreads>(&mut self, value: Value, ctx: &mut Context<'_, N>) {
        let (_, is_new) = self.seen.insert_cloned(&value);
        if is_new {
            self.send_rumour(value, 0, None, ctx);
        }
    }

    /// Handles a message from a peer.
    pub fn on_message<N: Spreads>(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, N>) {
        match message {
            Message::Rumor { message, hops } => {
                let (_, is_new) = self.seen.insert_cloned(&message);
                if is_new {
                    self.send_rumour(message, hops, Some(from), ctx);
                } else {
                    ctx.emit(Event::Redundant { value: message });
                }
            }
            _ => self.on_exchange(from, message, ctx),
        }
    }

    /// Handles a message of an anti-entropy exchange. Not inlined, to keep the hot path for rumours small.
    #[inline(never)]
    fn on_exchange<N: Spreads>(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, N>) {
        match message {
            Message::Rumor { .. } => unreachable!("a rumour is no part of an exchange"),
            Message::Digest { sums } => {
                if let Some(differ) = exchange::compare_sums(&mut self.seen, &sums) {
                    ctx.send(from, Message::Differ(Box::new(differ)));
                }
            }
            Message::Differ(differ) => {
                if let Some(repair) = exchange::compare_fingerprints(&mut self.seen, *differ) {
                    ctx.send(from, Message::Repair(Box::new(repair)));
                }
            }
            Message::Repair(repair) => {
                for value in repair.messages {
                    let (_, is_new) = self.seen.insert_cloned(&value);
                    ctx.emit(exchange::repair_event(value, is_new));
                }
                if let Some(repair) = exchange::requested_values(&mut self.seen, &repair.want) {
                    ctx.send(from, Message::Repair(Box::new(repair)));
                }
            }
        }
    }

    /// Starts an exchange with a random peer.
    pub fn on_timer<N: Spreads>(&mut self, timer: Timer, ctx: &mut Context<'_, N>) {
        let sums = exchange::bucket_sums(&mut self.seen).into();
        start_exchange(Message::Digest { sums }, timer, ctx.config().anti_entropy, ctx);
    }

    /// Sends a new value to random peers.
    /// `from` is the peer that sent it, or `None` if it came from a client.
    fn send_rumour<N: Spreads>(
        &mut self,
        value: Value,
        hops: u32,
        from: Option<NodeId>,
        ctx: &mut Context<'_, N>,
    ) {
        let rumour = Message::Rumor { message: value.clone(), hops: hops.saturating_add(1) };
        self.sent_count += ctx.send_to_peers(ctx.config().fanout as usize, from, rumour) as u64;
        ctx.emit(Event::Delivered { value, hops });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::node::solo::Solo;
    use crate::protocol::gossip::Gossip;
    use crate::workload::broadcast::Request;

    fn without_anti_entropy() -> Config {
        Config { anti_entropy: None, ..Config::default() }
    }

    /// Two nodes with overlapping sets end with equal sets, and exchange only the missing values.
    #[test]
    fn an_exchange_repairs_both_sides_and_sends_only_missing_values() {
        let mut nodes = [0, 1]
            .map(|me| Solo::<Gossip>::new(Config { fanout: 0, ..without_anti_entropy() }, NodeId(me), 2, 7));
        for number in 0..200 {
            for (me, node) in nodes.iter_mut().enumerate() {
                if number % 10 != me as i64 {
                    node.request(Request::Broadcast { message: Value::from(number) });
                }
            }
        }

        let digest =
            Message::Digest { sums: exchange::bucket_sums(&mut nodes[0].node().durable().clone()).into() };
        let mut in_flight = vec![(1, digest)];
        let mut repaired = 0;
        while let Some((to, message)) = in_flight.pop() {
            if let Message::Repair(repair) = &message {
                repaired += repair.messages.len();
            }
            for effect in nodes[to].message(NodeId(1 - to as u32), message) {
                if let crate::node::Effect::Send(_, message) = effect {
                    in_flight.push((1 - to, message));
                }
            }
        }

        assert_eq!(repaired, 40, "each node lacked 20 values");
        assert!(nodes.iter().all(|node| node.node().durable().len() == 200));
        let digest = Message::Digest { sums: nodes[0].node().durable().clone().bucket_sums(16).into() };
        let effects = nodes[1].message(NodeId(0), digest);
        assert_eq!(effects, [], "a node does not reply to a digest of an equal set");
    }

    #[test]
    fn a_message_in_flight_is_small() {
        assert_eq!(std::mem::size_of::<Message>(), 24);
    }

    #[test]
    fn malformed_messages_do_no_harm() {
        let mut node = Solo::<Gossip>::new(without_anti_entropy(), NodeId(0), 2, 7);
        node.request(Request::Broadcast { message: Value::from(1) });
        for message in [
            Message::Digest { sums: Box::default() },
            Message::Differ(Box::new(Differ { of: 0, buckets: vec![0], have: vec![] })),
            Message::Differ(Box::new(Differ { of: u64::MAX, buckets: vec![5, 5], have: vec![1, 1] })),
            Message::Repair(Box::new(Repair { messages: vec![], want: vec![9] })),
        ] {
            node.message(NodeId(1), message);
        }

        assert_eq!(node.node().durable().len(), 1);
    }
}
