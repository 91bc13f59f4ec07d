//! Plumtree: broadcast along a spanning tree, which the messages build and repair (Leitão, Pereira and
//! Rodrigues, "Epidemic broadcast trees", 2007).
//!
//! A node sends new values to its eager neighbours, and only announces them to its lazy neighbours. A node
//! that receives a value a second time prunes the link: the sender becomes a lazy neighbour. A node that
//! receives only announcements of a value grafts a link: it asks for the value, and the sender becomes an
//! eager neighbour. So the eager links form a tree.
//!
//! The neighbours are those of the topology, or of [HyParView](view). The paper relies on reliable
//! connections. Here messages can be lost, and disks too, so nodes also compare their values with random
//! peers from time to time, as [`gossip`](super::gossip) does.

use std::collections::{BTreeSet, VecDeque};

use rumormill_engine::protocol::exchange::{Step, repair_event};
use rumormill_engine::protocol::knobs::{
    delay_or_never, never_as_null, period, set_timer_with_jitter, start_exchange,
};
use rumormill_engine::workload::broadcast::{Broadcast, Event, Request, Response};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, ErrorCode, Node, SettingsReview};
use rumormill_node::time::Span;
use rumormill_node::value::{Value, ValueSet, fingerprint};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub mod view;

use view::{NeighbourChange, PartialView, ViewMessage, Views};

/// Settings.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// How long a node waits for a value that was announced, before it asks for it; null to wait forever.
    #[serde(deserialize_with = "delay_or_never", serialize_with = "never_as_null")]
    #[schemars(with = "Option<Span>")]
    pub graft_after: Span,
    /// Time between two comparisons of a node's values with those of a random peer; null for never.
    #[serde(deserialize_with = "period")]
    pub anti_entropy: Option<Span>,
    /// Neighbours that HyParView chooses. Without this key, they are those of the topology.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hyparview: Option<Views>,
}

impl Default for Config {
    fn default() -> Config {
        let graft_after = Span::from_millis(500);
        Config { graft_after, anti_entropy: Some(Span::from_secs(1)), hyparview: None }
    }
}

/// A message between nodes. Values are announced by their fingerprints.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Message {
    /// A value.
    Gossip {
        /// The value.
        message: Value,
        /// Number of hops from the origin, including this message.
        hops: u32,
    },
    /// The sender has this value.
    IHave {
        /// The fingerprint of the value.
        print: u64,
        /// Hop count that the value would have if the sender forwarded it.
        hops: u32,
    },
    /// Requests a missing value, and adds the link to the tree, so that later values are pushed eagerly.
    Graft {
        /// The fingerprint of the value.
        print: u64,
        /// The hop count from the announcement.
        hops: u32,
    },
    /// Removes the link from the tree: the receiver should send only `IHave` from now on.
    Prune,
    /// A message of the anti-entropy exchange.
    Compare {
        /// The step of the exchange.
        step: Step,
    },
    /// A HyParView membership message.
    View {
        /// The message.
        message: ViewMessage,
    },
}

/// The timers of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// The announced value with this fingerprint has not arrived in time.
    Missing(u64),
    /// Time to compare values with a random peer.
    AntiEntropy,
    /// Time for HyParView's periodic maintenance.
    View,
}

/// A Plumtree node.
#[derive(Clone, Debug)]
pub struct Plumtree {
    seen: ValueSet,
    /// Neighbours that get each new value.
    eager: BTreeSet<NodeId>,
    /// Neighbours that get only announcements.
    lazy: BTreeSet<NodeId>,
    /// For each value that was announced but has not arrived, by fingerprint: its announcements as (sender,
    /// hop count), oldest first.
    missing: IndexMap<u64, VecDeque<(NodeId, u32)>>,
    view: PartialView,
    /// Fingerprints of values that anti-entropy has delivered, but the tree has not yet.
    /// Their next copy must not prune its link.
    repaired_early: IndexSet<u64>,
}

impl Node for Plumtree {
    const ABOUT: &'static str = "Plumtree: values travel along a spanning tree, which the messages build and repair, over the topology or over HyParView";
    type Config = Config;
    type Workload = Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Durable = ValueSet;

    fn start(config: &Config, seen: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
        let mut node = Plumtree {
            seen,
            eager: BTreeSet::new(),
            lazy: BTreeSet::new(),
            missing: IndexMap::default(),
            view: PartialView::default(),
            repaired_early: IndexSet::default(),
        };

        set_timer_with_jitter(Timer::AntiEntropy, config.anti_entropy, ctx);
        match &config.hyparview {
            Some(views) => {
                node.view.join(views, ctx);
                set_timer_with_jitter(Timer::View, Some(views.period), ctx);
            }
            None => node.on_topology(ctx),
        }
        node
    }

    /// Makes all neighbours in the topology eager, so that the tree forms anew. Does nothing if HyParView
    /// chooses the neighbours.
    fn on_topology(&mut self, ctx: &mut Context<'_, Self>) {
        if ctx.config().hyparview.is_none() {
            self.eager = ctx.neighbours().iter().collect();
            self.lazy.clear();
        }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        match request {
            Request::Broadcast { message } => {
                let (_, is_new) = self.seen.insert_cloned(&message);
                if is_new {
                    self.deliver(message, 0, None, ctx);
                }
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { messages: self.seen.list() }),
            Request::GossipStats => ctx.reject(call, ErrorCode::NotSupported, "plumtree counts no messages"),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        self.view.record_contact(from, ctx.now());
        match message {
            Message::Gossip { message, hops } => self.handle_gossip(from, message, hops, ctx),
            Message::IHave { print: hash, hops } => self.handle_announcement(from, hash, hops, ctx),
            Message::Graft { print: hash, hops } => {
                self.make_eager(from);
                for message in self.seen.values_with_fingerprints(&[hash]) {
                    ctx.send(from, Message::Gossip { message, hops });
                }
            }
            Message::Prune => self.make_lazy(from),
            Message::Compare { step } => self.handle_anti_entropy(from, step, ctx),
            Message::View { message } => {
                if let Some(views) = &ctx.config().hyparview {
                    self.view.on_message(views, from, message, ctx);
                    self.apply_neighbour_changes();
                }
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Self>) {
        match timer {
            Timer::Missing(hash) => self.graft_next_announcer(hash, ctx),
            Timer::AntiEntropy => {
                let digest = Message::Compare { step: Step::start(&mut self.seen) };
                start_exchange(digest, timer, ctx.config().anti_entropy, ctx);
            }
            Timer::View => {
                if let Some(views) = &ctx.config().hyparview {
                    self.view.on_period(views, ctx);
                    self.apply_neighbour_changes();
                    ctx.set_timer(Timer::View, views.period);
                }
            }
        }
    }

    fn review_settings(config: &Config, review: &mut SettingsReview) {
        review.add_period("anti_entropy", config.anti_entropy);
        if let Some(views) = &config.hyparview {
            views.review(review);
        }
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn durable(&self) -> &ValueSet {
        &self.seen
    }
}

impl Plumtree {
    /// Handles a pushed value.
    /// The link over which a value arrives first joins the tree; a link that brings a duplicate is pruned.
    fn handle_gossip(&mut self, from: NodeId, value: Value, hops: u32, ctx: &mut Context<'_, Self>) {
        let (_, is_new) = self.seen.insert_cloned(&value);
        if is_new {
            self.make_eager(from);
            self.deliver(value, hops, Some(from), ctx);
        } else if self.repaired_early.swap_remove(&fingerprint(&value)) {
            // Anti-entropy delivered the value first, but the link still belongs to the tree. The test above
            // also removes the mark, so any further copy prunes its link.
            self.make_eager(from);
            self.forward(&value, hops, Some(from), ctx);
            ctx.emit(Event::Redundant { value });
        } else {
            ctx.emit(Event::Redundant { value });
            self.make_lazy(from);
            ctx.send(from, Message::Prune);
        }
    }

    /// Records the announcement of a missing value. The first announcement starts the wait for it.
    /// `hash` is the fingerprint of the value. Does nothing if this node already has the value.
    fn handle_announcement(&mut self, from: NodeId, hash: u64, hops: u32, ctx: &mut Context<'_, Self>) {
        if !self.seen.values_with_fingerprints(&[hash]).is_empty() {
            return;
        }

        let announcers = self.missing.entry(hash).or_default();
        if announcers.is_empty() {
            ctx.set_timer(Timer::Missing(hash), ctx.config().graft_after);
        }
        announcers.push_back((from, hops));
    }

    /// Requests an overdue value from the next node that has announced it, or gives up if none is left.
    /// The link to that node becomes eager, and the wait for the value starts again.
    fn graft_next_announcer(&mut self, hash: u64, ctx: &mut Context<'_, Self>) {
        let Some(announcers) = self.missing.get_mut(&hash) else { return };
        let Some((announcer, hops)) = announcers.pop_front() else {
            self.missing.swap_remove(&hash);
            return;
        };

        self.make_eager(announcer);
        ctx.send(announcer, Message::Graft { print: hash, hops });
        ctx.set_timer(Timer::Missing(hash), ctx.config().graft_after);
    }

    /// Handles one step of an anti-entropy exchange. Values that arrive this way are not forwarded.
    fn handle_anti_entropy(&mut self, from: NodeId, step: Step, ctx: &mut Context<'_, Self>) {
        let mut received = Vec::new();
        let reply = step.reply(&mut self.seen, |value, is_new| received.push((value, is_new)));
        for (value, is_new) in received {
            let hash = fingerprint(&value);
            self.cancel_graft(hash, ctx);
            // Mark the value, so that its first copy from the tree is not taken for a duplicate.
            if is_new {
                self.repaired_early.insert(hash);
            }
            ctx.emit(repair_event(value, is_new));
        }

        if let Some(step) = reply {
            ctx.send(from, Message::Compare { step });
        }
    }

    /// Makes an eager neighbour lazy, so that it gets only announcements. Ignores any other node.
    fn make_lazy(&mut self, node: NodeId) {
        if self.eager.remove(&node) {
            self.lazy.insert(node);
        }
    }

    /// Makes a lazy neighbour eager, so that it gets each new value. Ignores any other node.
    fn make_eager(&mut self, node: NodeId) {
        if self.lazy.remove(&node) {
            self.eager.insert(node);
        }
    }

    /// Applies the pending changes of HyParView's active view to the tree.
    /// New neighbours are eager, as in the paper.
    fn apply_neighbour_changes(&mut self) {
        for change in self.view.changes.drain(..) {
            match change {
                NeighbourChange::Up(node) => _ = self.eager.insert(node),
                NeighbourChange::Down(node) => {
                    self.eager.remove(&node);
                    self.lazy.remove(&node);
                }
            }
        }
    }

    /// Forwards a new value, and reports its delivery. `from` is `None` for a value from a client.
    fn deliver(&mut self, value: Value, hops: u32, from: Option<NodeId>, ctx: &mut Context<'_, Self>) {
        self.forward(&value, hops, from, ctx);
        ctx.emit(Event::Delivered { value, hops });
    }

    /// Sends a value to the eager neighbours, and announces it to the lazy ones. Skips the neighbour `from`.
    /// Also ends the wait for the value, if it was announced.
    fn forward(&mut self, value: &Value, hops: u32, from: Option<NodeId>, ctx: &mut Context<'_, Self>) {
        let hash = fingerprint(value);
        self.cancel_graft(hash, ctx);
        let next_hops = hops.saturating_add(1);
        for peer in self.eager.iter().filter(|peer| Some(**peer) != from) {
            ctx.send(*peer, Message::Gossip { message: value.clone(), hops: next_hops });
        }
        for peer in self.lazy.iter().filter(|peer| Some(**peer) != from) {
            ctx.send(*peer, Message::IHave { print: hash, hops: next_hops });
        }
    }

    /// Stops waiting for the announced value with this fingerprint, because it has arrived.
    fn cancel_graft(&mut self, hash: u64, ctx: &mut Context<'_, Self>) {
        if self.missing.swap_remove(&hash).is_some() {
            ctx.cancel_timer(Timer::Missing(hash));
        }
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::base::figure::Metric;
    use rumormill_engine::workload::Verdict;
    use rumormill_steps::testing::cluster::{Cluster, ms, secs};

    use super::*;

    /// Sends values one after another, so that the tree can form before the next.
    fn redundancy_of(config: &Config, nodes: u32) -> f64 {
        let config = Config { anti_entropy: None, ..config.clone() };
        let mut cluster = Cluster::<Plumtree>::new(nodes).config(&config).latency(ms(10)).start();
        cluster.run_for(secs(5));
        for value in 0..30 {
            cluster.call(0, Request::Broadcast { message: value.into() }).unwrap();
            cluster.run_for(secs(1));
        }

        let summary = cluster.judge();
        assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
        match summary.metric("rmr") {
            Some(Metric::Number(rmr)) => rmr,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_stable_tree_has_no_redundant_messages() {
        let redundancy = redundancy_of(&Config::default(), 16);
        assert!(redundancy < 0.1, "{redundancy}");
        let with_hyparview = Config { hyparview: Some(Views::default()), ..Config::default() };
        assert!(redundancy_of(&with_hyparview, 60) < 0.3);
    }

    #[test]
    fn comparisons_do_not_cut_the_tree() {
        let config = Config { anti_entropy: Some(ms(100)), ..Config::default() };
        let line = rumormill_node::base::topology::Topology::Line;
        let mut cluster =
            Cluster::<Plumtree>::new(30).config(&config).topology(line).latency(ms(10)).load(10.0, secs(20));
        cluster = cluster.seed(1);
        let summary = cluster.start().judge();
        // Along the line, the last node is 29 messages away.
        let Some(Metric::Span(span)) = summary.metric("time_to_all_max") else { panic!("{summary:?}") };
        assert!(span <= ms(290), "{span}");
    }
}
