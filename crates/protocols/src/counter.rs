//! Replicated counters without coordination: each node counts in its own slot, and replicas merge a slot by
//! taking the maximum.
//!
//! This is the state-based PN-counter of Shapiro et al., "A comprehensive study of convergent and commutative
//! replicated data types" (2011). The module also implements the G-counter, which accepts no decrements. A
//! node sends each changed slot to `fanout` peers, which forward it, but never back to the sender.
//! Periodically a node and a random peer compare hashes of all their slots; if the hashes differ, each node
//! sends the slots that the other one lacks. A node that loses its disk draws a new nonce and counts in a new
//! slot, because other nodes may have a newer state of the old slot.

use std::marker::PhantomData;

pub use rumormill_engine::protocol::knobs::{Config, Timer};
use rumormill_engine::protocol::knobs::{set_timer_with_jitter, start_exchange};
use rumormill_engine::workload::counter::sums::clamp;
use rumormill_engine::workload::counter::{
    self as workload, Any, Deltas, Event, Growing, Request, Response, Slot,
};
use rumormill_node::base::hash::{mix, stable_hash};
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, ErrorCode, Node, SettingsReview};
use serde::{Deserialize, Serialize};

/// The totals of one slot: the part of the counter that a single node updates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Tally {
    /// The slot to which the totals belong.
    pub slot: Slot,
    /// Sum of all increments.
    pub up: u64,
    /// Sum of all decrements, as a positive number.
    pub down: u64,
}

impl Tally {
    /// Returns the version of the slot: the sum of increments and decrements, which only grows.
    fn version(&self) -> u64 {
        self.up.saturating_add(self.down)
    }
}

/// The known totals of all slots, sorted by slot, without duplicates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Tallies(Vec<Tally>);

impl Tallies {
    /// Returns the totals of a slot, or zeros if the slot is unknown.
    fn get(&self, slot: Slot) -> Tally {
        match self.0.binary_search_by_key(&slot, |tally| tally.slot) {
            Ok(index) => self.0[index],
            Err(_) => Tally { slot, up: 0, down: 0 },
        }
    }

    /// Merges totals from another node. Returns the new totals of the slot if they changed.
    fn merge(&mut self, theirs: Tally) -> Option<Tally> {
        let ours = self.get(theirs.slot);
        let merged = Tally { up: ours.up.max(theirs.up), down: ours.down.max(theirs.down), ..ours };
        if merged == ours {
            return None;
        }

        match self.0.binary_search_by_key(&theirs.slot, |tally| tally.slot) {
            Ok(index) => self.0[index] = merged,
            Err(index) => self.0.insert(index, merged),
        }
        Some(merged)
    }

    /// Returns the slots that are newer here than in `peer_tallies`.
    fn newer_than(&self, peer_tallies: &Tallies) -> Vec<Tally> {
        let mut newer = Vec::new();
        for ours in &self.0 {
            let theirs = peer_tallies.get(ours.slot);
            if ours.up > theirs.up || ours.down > theirs.down {
                newer.push(*ours);
            }
        }
        newer
    }

    /// Returns the value of the counter: all increments minus all decrements, clamped to 64 bits.
    fn sum(&self) -> i64 {
        clamp(self.0.iter().map(|tally| i128::from(tally.up) - i128::from(tally.down)).sum())
    }

    /// Returns a hash of all slots. It is below 2^53, so that JSON readers that use floats do not round it.
    fn fingerprint(&self) -> u64 {
        mix(stable_hash(self)) % (1 << 53)
    }
}

/// The state that survives a crash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Disk {
    /// Nonce of this node's slot; `None` on a new disk.
    nonce: Option<u64>,
    tallies: Tallies,
}

/// A message between nodes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// The new totals of one slot.
    News(Box<Tally>),
    /// A hash of all slots of the sender. The receiver replies if its own hash differs.
    Digest {
        /// The hash, which is below 2^53.
        hash: u64,
    },
    /// Reply to a digest with a different hash: all slots of the sender.
    Differ {
        /// The totals of all slots of the sender.
        tallies: Vec<Tally>,
    },
    /// Reply to `Differ`: the slots that the receiver lacks or has in an older state.
    Repair {
        /// Slots that are newer at the sender.
        tallies: Vec<Tally>,
    },
}

/// A counter node. `D` defines which deltas it accepts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counter<D> {
    own_slot: Slot,
    disk: Disk,
    deltas: PhantomData<fn() -> D>,
}

/// A node with a grow-only counter.
pub type GCounter = Counter<Growing>;

/// A node with a counter that supports increments and decrements.
pub type PnCounter = Counter<Any>;

impl<D: Deltas> Node for Counter<D> {
    const ABOUT: &'static str =
        "each node counts its own adds and gossips its count; a read returns the sum of all counts";
    type Config = Config;
    type Workload = workload::Counter<D>;
    type Message = Message;
    type Timer = Timer;
    type Durable = Disk;

    fn start(config: &Config, mut disk: Disk, ctx: &mut Context<'_, Self>) -> Self {
        // The nonce is below 2^53, so that JSON readers that use floats do not round it.
        let nonce = *disk.nonce.get_or_insert_with(|| ctx.rng().below(1 << 53));
        set_timer_with_jitter(Timer::AntiEntropy, config.anti_entropy, ctx);
        Counter { own_slot: Slot { node: ctx.me(), nonce }, disk, deltas: PhantomData }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Add { delta } => match D::refusal(delta) {
                Some(reason) => ctx.reject(call, ErrorCode::MalformedRequest, reason),
                None => self.add(delta, call, ctx),
            },
            Request::Read => ctx.reply(call, Response::ReadOk { value: self.disk.tallies.sum() }),
        }
    }

    /// Merges and forwards gossiped totals, or handles a step of anti-entropy.
    ///
    /// If a `Digest` differs from this node's, the reply is a `Differ` with all slots. The reply to a
    /// `Differ` is a `Repair` with the slots that are newer here.
    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::News(tally) => {
                if let Some(tally) = self.merge_from_peer(*tally, ctx) {
                    Self::gossip(tally, Some(from), ctx);
                }
            }
            Message::Digest { hash } => {
                if hash != self.disk.tallies.fingerprint() {
                    ctx.send(from, Message::Differ { tallies: self.disk.tallies.0.clone() });
                }
            }
            Message::Differ { tallies } => self.exchange_tallies(from, tallies, ctx),
            Message::Repair { tallies } => {
                for tally in tallies {
                    _ = self.merge_from_peer(tally, ctx);
                }
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        let digest = Message::Digest { hash: self.disk.tallies.fingerprint() };
        start_exchange(digest, timer, ctx.config().anti_entropy, ctx);
    }

    fn review_settings(config: &Config, review: &mut SettingsReview) {
        config.review(review);
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn durable(&self) -> &Disk {
        &self.disk
    }
}

impl<D: Deltas> Counter<D> {
    /// Adds a client's delta to this node's slot. Rejects the request if the slot would overflow.
    /// Otherwise gossips the new totals, and acknowledges the request.
    fn add(&mut self, delta: i64, call: Call, ctx: &mut Context<'_, Self>) {
        let mut tally = self.disk.tallies.get(self.own_slot);
        let magnitude = delta.unsigned_abs();
        // The version is `up + down`, so if it does not overflow, neither total does.
        let Some(version) = tally.version().checked_add(magnitude) else {
            ctx.reject(call, ErrorCode::Abort, format!("{delta} is more than this node can still count"));
            return;
        };

        if delta < 0 {
            tally.down += magnitude;
        } else {
            tally.up += magnitude;
        }

        // Merging stores the new totals. A delta of 0 changes nothing, and is not gossiped.
        if self.disk.tallies.merge(tally).is_some() {
            Self::gossip(tally, None, ctx);
        }

        ctx.emit(Event::Added { slot: self.own_slot, delta, extent: version });
        ctx.reply(call, Response::AddOk);
    }

    /// Merges totals from a peer.
    /// If this changes the totals of the slot, emits an event and returns the new totals.
    fn merge_from_peer(&mut self, tally: Tally, ctx: &mut Context<'_, Self>) -> Option<Tally> {
        let merged = self.disk.tallies.merge(tally)?;
        ctx.emit(Event::Learned { slot: merged.slot, extent: merged.version() });
        Some(merged)
    }

    /// Sends the new totals of a slot to `fanout` random peers other than `except`.
    fn gossip(tally: Tally, except: Option<NodeId>, ctx: &mut Context<'_, Self>) {
        ctx.send_to_peers(ctx.config().fanout as usize, except, Message::News(Box::new(tally)));
    }

    /// Merges all slots of a peer, and sends back those that are newer here.
    fn exchange_tallies(&mut self, from: NodeId, tallies: Vec<Tally>, ctx: &mut Context<'_, Self>) {
        let mut theirs = Tallies::default();
        for tally in tallies {
            theirs.merge(tally);
            self.merge_from_peer(tally, ctx);
        }
        let newer = self.disk.tallies.newer_than(&theirs);
        if !newer.is_empty() {
            ctx.send(from, Message::Repair { tallies: newer });
        }
    }
}

#[cfg(test)]
mod tests {
    use expect_test::expect;
    use rumormill_node::node::{Effect, EffectOf};
    use rumormill_node::solo::Solo;
    use rumormill_node::time::Span;

    use super::*;

    fn without_anti_entropy(fanout: u32) -> Config {
        Config { fanout, anti_entropy: None }
    }

    fn node(me: u32, fanout: u32) -> Solo<PnCounter> {
        Solo::new(without_anti_entropy(fanout), NodeId(me), 3, 7)
    }

    fn add(delta: i64) -> Request {
        Request::Add { delta }
    }

    fn value(node: &mut Solo<PnCounter>) -> i64 {
        match node.request(Request::Read)[..] {
            [Effect::Reply(_, Response::ReadOk { value })] => value,
            ref other => panic!("no answer to a read: {other:?}"),
        }
    }

    fn render<T: std::fmt::Debug>(effects: &[T]) -> String {
        effects.iter().map(|effect| format!("{effect:?}\n")).collect()
    }

    #[test]
    fn an_add_is_acknowledged_and_gossiped() {
        let mut node = node(1, 2);
        expect![[r#"
            Reply(Call(0), AddOk)
            Send(n0, News(Tally { slot: Slot { node: n1, nonce: 8291029656185729 }, up: 4, down: 0 }))
            Send(n2, News(Tally { slot: Slot { node: n1, nonce: 8291029656185729 }, up: 4, down: 0 }))
            Emit(Added { slot: Slot { node: n1, nonce: 8291029656185729 }, delta: 4, extent: 4 })
        "#]]
        .assert_eq(&render(&node.request(add(4))));

        expect![[r#"
            Reply(Call(1), AddOk)
            Send(n0, News(Tally { slot: Slot { node: n1, nonce: 8291029656185729 }, up: 4, down: 5 }))
            Send(n2, News(Tally { slot: Slot { node: n1, nonce: 8291029656185729 }, up: 4, down: 5 }))
            Emit(Added { slot: Slot { node: n1, nonce: 8291029656185729 }, delta: -5, extent: 9 })
        "#]]
        .assert_eq(&render(&node.request(add(-5))));

        expect![[r#"
            Reply(Call(2), AddOk)
            Emit(Added { slot: Slot { node: n1, nonce: 8291029656185729 }, delta: 0, extent: 9 })
        "#]]
        .assert_eq(&render(&node.request(add(0))));

        expect![[r#"
            Reply(Call(3), ReadOk { value: -1 })
        "#]]
        .assert_eq(&render(&node.request(Request::Read)));
    }

    #[test]
    fn a_g_counter_rejects_negative_deltas() {
        let mut node = Solo::<GCounter>::new(without_anti_entropy(2), NodeId(1), 3, 7);
        expect![[r#"
            Reject(Call(0), Rejection { code: MalformedRequest, text: "a g-counter cannot add -1, because it only grows; add 0 or more" })
        "#]].assert_eq(&render(&node.request(add(-1))));

        expect![[r#"
            Reply(Call(1), AddOk)
            Send(n0, News(Tally { slot: Slot { node: n1, nonce: 8291029656185729 }, up: 1, down: 0 }))
            Send(n2, News(Tally { slot: Slot { node: n1, nonce: 8291029656185729 }, up: 1, down: 0 }))
            Emit(Added { slot: Slot { node: n1, nonce: 8291029656185729 }, delta: 1, extent: 1 })
        "#]]
        .assert_eq(&render(&node.request(add(1))));
    }

    #[test]
    fn an_update_is_forwarded_once_and_not_to_its_sender() {
        let mut node = node(1, 2);
        let news = |up, down| {
            let slot = Slot { node: NodeId(0), nonce: 9 };
            Message::News(Box::new(Tally { slot, up, down }))
        };

        expect![[r#"
            Emit(Learned { slot: Slot { node: n0, nonce: 9 }, extent: 5 })
            Send(n2, News(Tally { slot: Slot { node: n0, nonce: 9 }, up: 4, down: 1 }))
        "#]]
        .assert_eq(&render(&node.message(NodeId(0), news(4, 1))));

        for known in [news(4, 1), news(3, 1), news(4, 0)] {
            assert_eq!(node.message(NodeId(2), known), [], "known totals have no effect");
        }

        node.message(NodeId(2), news(2, 6));
        assert_eq!(value(&mut node), -2, "the maximum of each total counts, in any order of arrival");
    }

    #[test]
    fn a_crash_keeps_the_slot_and_a_wipe_begins_another() {
        let mut node = node(1, 0);
        let nonce = |node: &Solo<PnCounter>| node.node().own_slot.nonce;
        let first = nonce(&node);
        assert_eq!(node.node().durable().nonce, Some(first), "the slot is on disk before it is used");
        node.request(add(4));
        node.crash_and_restart();
        node.request(add(-1));
        assert_eq!((nonce(&node), value(&mut node)), (first, 3));
        assert_eq!(node.node().durable().tallies.0.len(), 1);
        node.wipe_and_restart();
        assert_eq!(value(&mut node), 0);
        node.request(add(2));
        assert_ne!(nonce(&node), first);

        let before = Tally { slot: Slot { node: NodeId(1), nonce: first }, up: 4, down: 1 };
        node.message(NodeId(0), Message::Repair { tallies: vec![before] });
        assert_eq!(value(&mut node), 5, "the slot of the lost disk counts in addition to the new slot");
    }

    /// Delivers messages between two nodes until neither sends another one. Returns the messages.
    fn run_exchange(nodes: &mut [Solo<PnCounter>; 2], mut effects: Vec<EffectOf<PnCounter>>) -> String {
        let mut transcript = String::new();
        let mut to = 1;
        while let Some(Effect::Send(_, message)) =
            effects.into_iter().find(|effect| matches!(effect, Effect::Send(..)))
        {
            transcript += &format!("{message:?}\n");
            effects = nodes[to].message(NodeId(1 - to as u32), message);
            to = 1 - to;
        }
        transcript
    }

    #[test]
    fn an_exchange_repairs_both_sides_and_an_equal_digest_gets_no_reply() {
        let config = Config { fanout: 0, anti_entropy: Some(Span::from_secs(1)) };
        let mut nodes = [0, 1].map(|me| Solo::<PnCounter>::new(config.clone(), NodeId(me), 2, 7));
        nodes[0].request(add(4));
        nodes[1].request(add(-3));

        let effects = nodes[0].elapse(Span::from_secs(1)).remove(0).1;
        expect![[r#"
            Digest { hash: 3488683188751840 }
            Differ { tallies: [Tally { slot: Slot { node: n1, nonce: 8291029656185729 }, up: 0, down: 3 }] }
            Repair { tallies: [Tally { slot: Slot { node: n0, nonce: 7591801269723121 }, up: 4, down: 0 }] }
        "#]]
        .assert_eq(&run_exchange(&mut nodes, effects));

        assert_eq!(nodes.each_mut().map(value), [1, 1]);
        let effects = nodes[0].elapse(Span::from_secs(1)).remove(0).1;
        assert_eq!(run_exchange(&mut nodes, effects).lines().count(), 1, "the digest gets no reply");
    }

    #[test]
    fn a_full_slot_rejects_adds_and_sums_saturate() {
        let mut node = node(1, 0);
        for _ in 0..2 {
            node.request(add(i64::MAX));
        }

        assert_eq!(value(&mut node), i64::MAX);
        node.request(add(1));
        expect![[r#"
            Reject(Call(4), Rejection { code: Abort, text: "1 is more than this node can still count" })
        "#]]
        .assert_eq(&render(&node.request(add(1))));

        let slot = Slot { node: NodeId(1), nonce: node.node().own_slot.nonce };
        let oversized = Tally { slot, up: u64::MAX, down: u64::MAX };
        node.message(NodeId(0), Message::Differ { tallies: vec![oversized, oversized] });
        assert_eq!(value(&mut node), 0);
    }
}
