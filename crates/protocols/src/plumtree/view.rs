//! HyParView: each node keeps a few neighbours, and a longer list of other nodes that can replace them
//! (Leitão, Pereira and Rodrigues, "HyParView: a membership protocol for reliable gossip-based broadcast",
//! 2007).
//!
//! The paper relies on TCP to notice failures. Here neighbours exchange a heartbeat in each period. A node
//! counts as failed if it is a neighbour and stays silent for three periods, or if it does not answer an
//! invitation to become a neighbour within the period.

use std::collections::{BTreeMap, BTreeSet};

use rumormill_engine::protocol::knobs::interval;
use rumormill_node::id::NodeId;
use rumormill_node::node::{Context, SettingsReview};
use rumormill_node::rng::Stream;
use rumormill_node::time::{Span, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Message, Plumtree};

/// Settings of HyParView. The defaults are those of the paper.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Views {
    /// Number of neighbours.
    pub active: u32,
    /// Number of nodes that can replace them.
    pub passive: u32,
    /// Length of the random walk of a new node (ARWL).
    pub walk: u32,
    /// Number of steps left in the walk when the new node is remembered as a replacement (PRWL).
    pub passive_walk: u32,
    /// Interval of signs of life, and of exchanges of replacements.
    /// A neighbour that is silent for three intervals is replaced.
    #[serde(deserialize_with = "interval")]
    pub period: Span,
}

impl Default for Views {
    fn default() -> Views {
        Views { active: 5, passive: 30, walk: 6, passive_walk: 3, period: Span::from_secs(1) }
    }
}

impl Views {
    pub(super) fn review(&self, review: &mut SettingsReview) {
        let &Views { active, passive, walk, passive_walk, period } = self;
        let default = Views::default();
        review.add_period("hyparview.period", Some(period));
        review_view_size("hyparview.active", active, default.active, review);
        review_view_size("hyparview.passive", passive, default.passive, review);

        if passive_walk > walk {
            review.add_unused(
                "hyparview.passive_walk",
                &format!("a `walk` of {walk} never has {passive_walk} steps left"),
            );
        }
    }
}

/// Reports that a view size of 0 acts as 1, and checks the size against the number of nodes.
fn review_view_size(key: &str, size: u32, default: u32, review: &mut SettingsReview) {
    if size == 0 {
        review.add_change(key, 0, 1, "a view always has room for the newest node");
    }
    review.check_node_count(key, size, default, 1);
}

/// A message of HyParView.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ViewMessage {
    /// The sender is new, and becomes a neighbour of the receiver.
    Join,
    /// A random walk that finds more neighbours for a new node.
    Walk {
        /// The new node.
        node: NodeId,
        /// Number of steps left.
        steps: u32,
    },
    /// Asks the receiver to become a neighbour.
    Neighbour {
        /// Whether the receiver must accept, because the sender has no other neighbour.
        is_urgent: bool,
    },
    /// The reply to a join or neighbour request.
    Answer {
        /// Whether the sender has added the receiver to its active view.
        accepts: bool,
    },
    /// The sender is no longer a neighbour.
    Disconnect,
    /// A random walk that carries a sample of nodes, to refresh passive views.
    Shuffle {
        /// The node that began the exchange.
        origin: NodeId,
        /// Number of steps left.
        steps: u32,
        /// The origin, and a sample of its active and passive views.
        nodes: Vec<NodeId>,
    },
    /// The reply to a shuffle, from the last node of the walk.
    ShuffleReply {
        /// A sample of the sender's passive view.
        nodes: Vec<NodeId>,
    },
    /// A heartbeat.
    Alive,
}

/// Number of neighbours in a shuffle (k_a in the paper).
const SHUFFLED_ACTIVE: usize = 3;

/// Number of nodes from the passive view in a shuffle (k_p in the paper).
const SHUFFLED_PASSIVE: usize = 4;

/// The active view (neighbours) and the passive view (replacements) of a node.
#[derive(Clone, Debug, Default)]
pub(super) struct PartialView {
    /// The neighbours, each with the arrival time of its last message.
    active: BTreeMap<NodeId, Time>,
    passive: BTreeSet<NodeId>,
    /// The passive nodes sent in the last shuffle. They are evicted first when the reply is merged.
    sent_in_shuffle: Vec<NodeId>,
    /// The nodes that were asked to become neighbours, and have not answered.
    invited: BTreeSet<NodeId>,
    /// Number of nodes that may still be invited in this period.
    /// The limit prevents endless invitations if all candidates refuse.
    invitations_left: u32,
    /// Changes of `active` that Plumtree has not yet applied to its tree.
    pub(super) changes: Vec<NeighbourChange>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NeighbourChange {
    Up(NodeId),
    Down(NodeId),
}

/// Number of periods without a message after which a neighbour counts as failed.
const SILENCE_TIMEOUT_IN_PERIODS: u64 = 3;
/// Maximum number of invitations (`Neighbour` messages) in one period, for each slot of the active view.
const INVITATIONS_PER_SLOT: u32 = 4;

type Ctx<'a, 'b> = &'a mut Context<'b, Plumtree>;

/// Sends a HyParView message, unless `to` is this node or no node of the cluster.
fn send(ctx: Ctx<'_, '_>, to: NodeId, message: ViewMessage) {
    if is_peer(to, ctx) {
        ctx.send(to, Message::View { message });
    }
}

/// Returns whether `node` is another node of the cluster. A message may name any node.
fn is_peer(node: NodeId, ctx: &Context<'_, Plumtree>) -> bool {
    node != ctx.me() && node.0 < ctx.nodes().id_count()
}

fn pick_node(nodes: &[NodeId], rng: &mut Stream) -> Option<NodeId> {
    if nodes.is_empty() { None } else { Some(rng.pick_one(nodes)) }
}

impl PartialView {
    /// Sends `Join` to a random node, and fills the passive view with other random nodes.
    ///
    /// If each node knew only one contact, nodes that start together would form disconnected overlays.
    pub(super) fn join(&mut self, config: &Views, ctx: Ctx<'_, '_>) {
        let mut peers = Vec::new();
        ctx.pick_peers(config.passive.saturating_add(1) as usize, None, &mut peers);
        if let Some(contact) = peers.pop() {
            self.invited.insert(contact);
            send(ctx, contact, ViewMessage::Join);
        }
        self.passive.clear();
        self.passive.extend(peers);
    }

    /// Returns the neighbours that are not in `except`, in ascending order.
    fn neighbours_except(&self, except: &[NodeId]) -> Vec<NodeId> {
        self.active.keys().copied().filter(|peer| !except.contains(peer)).collect()
    }

    fn passive_nodes(&self) -> Vec<NodeId> {
        self.passive.iter().copied().collect()
    }

    /// Returns whether `node` is this node, or is in one of the two views.
    fn is_known(&self, node: NodeId, me: NodeId) -> bool {
        node == me || self.active.contains_key(&node) || self.passive.contains(&node)
    }

    /// Makes `node` a neighbour, and returns whether it is new.
    /// If the active view is full, moves a random neighbour to the passive view.
    fn add_active(&mut self, config: &Views, node: NodeId, ctx: Ctx<'_, '_>) -> bool {
        if !is_peer(node, ctx) || self.active.contains_key(&node) {
            return false;
        }

        while self.active.len() >= config.active as usize
            && let Some(evicted) = pick_node(&self.neighbours_except(&[]), ctx.rng())
        {
            self.remove_active(evicted);
            self.add_passive(config, evicted, ctx);
            send(ctx, evicted, ViewMessage::Disconnect);
        }

        self.passive.remove(&node);
        self.active.insert(node, ctx.now());
        self.changes.push(NeighbourChange::Up(node));
        true
    }

    fn remove_active(&mut self, neighbour: NodeId) {
        self.active.remove(&neighbour);
        self.changes.push(NeighbourChange::Down(neighbour));
    }

    /// Adds `node` to the passive view, unless it is already known.
    /// If the view is full, evicts a random node.
    fn add_passive(&mut self, config: &Views, node: NodeId, ctx: Ctx<'_, '_>) {
        if !is_peer(node, ctx) || self.is_known(node, ctx.me()) {
            return;
        }
        if self.passive.len() >= config.passive as usize
            && let Some(evicted) = pick_node(&self.passive_nodes(), ctx.rng())
        {
            self.passive.remove(&evicted);
        }
        self.passive.insert(node);
    }

    /// Adds the `nodes` that a peer sent in a shuffle to the passive view.
    ///
    /// `sent` holds the nodes that this node sent in the same shuffle. The peer now knows them, so they are
    /// evicted first if the view is full.
    fn merge_shuffle(&mut self, config: &Views, nodes: Vec<NodeId>, mut sent: Vec<NodeId>, ctx: Ctx<'_, '_>) {
        for node in nodes {
            while !self.is_known(node, ctx.me())
                && self.passive.len() >= config.passive as usize
                && let Some(evicted) = sent.pop()
            {
                self.passive.remove(&evicted);
            }
            self.add_passive(config, node, ctx);
        }
    }

    /// Records the arrival time of a neighbour's message.
    pub(super) fn record_contact(&mut self, from: NodeId, now: Time) {
        self.active.entry(from).and_modify(|seen_at| *seen_at = now);
    }

    /// Handles a HyParView message. Changes of the active view are recorded in `changes`, for Plumtree to
    /// apply.
    pub(super) fn on_message(
        &mut self,
        config: &Views,
        from: NodeId,
        message: ViewMessage,
        ctx: Ctx<'_, '_>,
    ) {
        match message {
            ViewMessage::Join => {
                self.add_active(config, from, ctx);
                send(ctx, from, ViewMessage::Answer { accepts: true });
                for peer in self.neighbours_except(&[from]) {
                    send(ctx, peer, ViewMessage::Walk { node: from, steps: config.walk });
                }
            }
            ViewMessage::Walk { node, steps } => self.handle_walk(config, from, node, steps, ctx),
            ViewMessage::Neighbour { is_urgent } => {
                let is_accepted = is_urgent || self.active.len() < config.active as usize;
                if is_accepted {
                    self.add_active(config, from, ctx);
                }
                send(ctx, from, ViewMessage::Answer { accepts: is_accepted });
            }
            ViewMessage::Answer { accepts: is_accepted } => {
                self.invited.remove(&from);
                if is_accepted {
                    self.add_active(config, from, ctx);
                } else {
                    self.invite_neighbours(config, ctx);
                }
            }
            ViewMessage::Disconnect if self.active.contains_key(&from) => {
                self.remove_active(from);
                self.add_passive(config, from, ctx);
                self.invite_neighbours(config, ctx);
            }
            ViewMessage::Shuffle { origin, steps, nodes } => {
                let next_hop = pick_node(&self.neighbours_except(&[from]), ctx.rng());
                if steps > 1
                    && let Some(next_hop) = next_hop
                {
                    send(ctx, next_hop, ViewMessage::Shuffle { origin, steps: steps - 1, nodes });
                    return;
                }

                // The walk ends here.
                let sample = ctx.rng().pick_many(self.passive_nodes(), nodes.len());
                send(ctx, origin, ViewMessage::ShuffleReply { nodes: sample.clone() });
                self.merge_shuffle(config, nodes, sample, ctx);
            }
            ViewMessage::ShuffleReply { nodes } => {
                let sent = std::mem::take(&mut self.sent_in_shuffle);
                self.merge_shuffle(config, nodes, sent, ctx);
            }
            // Only the sender thinks that the two nodes are neighbours, for example because a `Disconnect`
            // was lost.
            ViewMessage::Alive if !self.active.contains_key(&from) => {
                send(ctx, from, ViewMessage::Disconnect)
            }
            ViewMessage::Alive | ViewMessage::Disconnect => {}
        }
    }

    /// Passes the random walk of a new node on, or ends it by making that node a neighbour.
    /// `node` is the new node, `from` the previous node of the walk, and `steps` the number of steps left.
    /// The walk also ends early if this node has at most one neighbour.
    fn handle_walk(&mut self, config: &Views, from: NodeId, node: NodeId, steps: u32, ctx: Ctx<'_, '_>) {
        if steps == 0 || self.active.len() <= 1 {
            if self.add_active(config, node, ctx) {
                send(ctx, node, ViewMessage::Answer { accepts: true });
            }
            return;
        }

        // The node at this step of the walk remembers the new node as a replacement for its neighbours.
        if steps == config.passive_walk {
            self.add_passive(config, node, ctx);
        }
        if let Some(next_hop) = pick_node(&self.neighbours_except(&[from, node]), ctx.rng()) {
            send(ctx, next_hop, ViewMessage::Walk { node, steps: steps - 1 });
        }
    }

    /// Sends heartbeats, replaces silent neighbours, and starts a shuffle.
    pub(super) fn on_period(&mut self, config: &Views, ctx: Ctx<'_, '_>) {
        let timeout = Span::from_nanos(config.period.as_nanos().saturating_mul(SILENCE_TIMEOUT_IN_PERIODS));
        self.active.retain(|neighbour, seen_at| {
            let is_silent = ctx.now().since(*seen_at) > timeout;
            if is_silent {
                self.changes.push(NeighbourChange::Down(*neighbour));
            }
            !is_silent
        });

        // Nodes that did not answer in time are probably down.
        for node in std::mem::take(&mut self.invited) {
            self.passive.remove(&node);
        }

        self.invitations_left = config.active.saturating_mul(INVITATIONS_PER_SLOT);
        for peer in self.active.keys() {
            send(ctx, *peer, ViewMessage::Alive);
        }

        self.invite_neighbours(config, ctx);
        self.start_shuffle(config, ctx);
    }

    /// Sends a sample of both views on a random walk.
    fn start_shuffle(&mut self, config: &Views, ctx: Ctx<'_, '_>) {
        let Some(peer) = pick_node(&self.neighbours_except(&[]), ctx.rng()) else { return };
        let mut nodes = ctx.rng().pick_many(self.passive_nodes(), SHUFFLED_PASSIVE);
        self.sent_in_shuffle.clone_from(&nodes);

        nodes.extend(ctx.rng().pick_many(self.neighbours_except(&[peer]), SHUFFLED_ACTIVE));
        nodes.push(ctx.me());
        send(ctx, peer, ViewMessage::Shuffle { origin: ctx.me(), steps: config.walk, nodes });
    }

    /// Invites one node of the passive view for each missing neighbour.
    /// Joins again if both views are empty and no invitation is open.
    /// Open invitations count as neighbours, and `invitations_left` limits the invitations in a period.
    fn invite_neighbours(&mut self, config: &Views, ctx: Ctx<'_, '_>) {
        let mut candidates: Vec<NodeId> = self.passive.difference(&self.invited).copied().collect();
        if self.active.is_empty() && candidates.is_empty() && self.invited.is_empty() {
            self.join(config, ctx);
            return;
        }

        while self.active.len() + self.invited.len() < config.active as usize && self.invitations_left > 0 {
            let Some(node) = pick_node(&candidates, ctx.rng()) else { return };
            candidates.retain(|candidate| *candidate != node);
            self.invitations_left -= 1;
            self.invited.insert(node);
            send(ctx, node, ViewMessage::Neighbour { is_urgent: self.active.is_empty() });
        }
    }
}

#[cfg(test)]
mod tests {
    use rumormill_steps::testing::cluster::{Cluster, ms, secs};
    use test_size::choose_size;

    use super::*;
    use crate::plumtree::Config;

    fn overlay(nodes: u32, seed: u64) -> Cluster<Plumtree> {
        let config = Config { hyparview: Some(Views::default()), anti_entropy: None, ..Config::default() };
        let mut cluster = Cluster::<Plumtree>::new(nodes).config(&config).seed(seed).latency(ms(20)).start();
        cluster.run_for(secs(30));
        cluster
    }

    /// In a random list, each node is as likely as any other.
    /// If shuffles preferred some, they would soon fill all lists.
    #[test]
    #[ignore = "slow without the optimiser"]
    fn ids_have_no_influence_on_the_replacements() {
        let cluster = overlay(300, 1);
        let ids: Vec<u32> =
            cluster.nodes().flat_map(|node| node.view.passive.iter().map(|peer| peer.0)).collect();
        assert!(ids.len() > 300 * 20, "{} replacements", ids.len());
        let mean = ids.iter().map(|id| f64::from(*id)).sum::<f64>() / ids.len() as f64;
        assert!((140.0..160.0).contains(&mean), "the mean id is {mean} instead of 149.5");
        let known: BTreeSet<u32> = ids.into_iter().collect();
        assert!(known.len() > 290, "only {} nodes are known as replacements", known.len());
    }

    /// Returns the size of the largest group of live nodes that reach each other over neighbours.
    fn largest_component(cluster: &Cluster<Plumtree>, live: &[u32]) -> usize {
        let mut unvisited: BTreeSet<u32> = live.iter().copied().collect();
        let mut largest = 0;
        while let Some(first) = unvisited.pop_first() {
            let mut stack = vec![first];
            let mut size = 0;
            while let Some(node) = stack.pop() {
                size += 1;
                let peers = cluster.node(node).view.active.keys().map(|peer| peer.0);
                stack.extend(peers.filter(|peer| unvisited.remove(peer)));
            }

            largest = largest.max(size);
        }
        largest
    }

    #[test]
    fn the_overlay_repairs_itself_after_nine_of_ten_nodes_have_failed() {
        let count = choose_size(100, 300, 300) as u32;
        let mut cluster = overlay(count, 2);
        let mut nodes: Vec<u32> = (0..count).collect();
        rumormill_node::rng::Key::new(2, "victims").stream().shuffle(&mut nodes);
        let (victims, live) = nodes.split_at(nodes.len() * 9 / 10);
        for node in victims {
            cluster.crash(*node);
        }
        cluster.run_for(secs(20));
        assert_eq!(largest_component(&cluster, live), live.len());
    }
}
