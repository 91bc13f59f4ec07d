//! Chooses a relay node's hub, and tracks which peers are suspected to be down.

use super::outgoing::{Include, SendPlan};
use super::peer::PeerStatus;
use super::{Relay, Timer};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::node::Context;

/// Time until a suspected peer is queried again. Later intervals are twice as long.
const PROBE_INTERVAL: Span = Span::from_secs(1);

impl Relay {
    /// Returns the first node in the list of nodes that this node does not suspect to be down, or this node if it suspects all nodes before
    /// it. Since a hub always comes before its followers, hubs never form a cycle, whatever each node suspects.
    fn first_trusted(&self, ctx: &Context<'_, Relay>) -> NodeId {
        let earlier = ctx.nodes().iter().take_while(|node| *node < ctx.me());
        let is_suspect = |node: &NodeId| self.peers.get(node).is_some_and(|peer| peer.is_suspect());
        earlier.into_iter().find(|node| !is_suspect(node)).unwrap_or(ctx.me())
    }

    pub(super) fn is_root(&self, ctx: &Context<'_, Relay>) -> bool {
        self.hub == ctx.me()
    }

    /// Whether this node *serves* the peer: it is responsible for sending the peer all values that the peer lacks.
    pub(super) fn serves(&self, node: NodeId, ctx: &Context<'_, Relay>) -> bool {
        let follows = || self.peers.get(&node).is_some_and(|peer| peer.is_follower);
        node != self.hub && node != ctx.me() && !self.suspects(node) && (self.is_root(ctx) || follows())
    }

    /// Returns all nodes that this node serves.
    pub(super) fn served_nodes(&self, ctx: &Context<'_, Relay>) -> Vec<NodeId> {
        match self.is_root(ctx) {
            true => ctx.nodes().iter().filter(|node| self.serves(*node, ctx)).collect(),
            false => self.peers.keys().copied().filter(|node| self.serves(*node, ctx)).collect(),
        }
    }

    pub(super) fn suspects(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.is_suspect())
    }

    /// Returns the timeout for an acknowledgement from the peer.
    pub(super) fn ack_timeout(&self, node: NodeId) -> Span {
        let timeout = self.config.period + self.schedule.rtt() + self.config.patience;
        if node == self.hub { timeout } else { timeout + self.config.ack }
    }

    /// Returns the timeout for the answer to a query.
    pub(super) fn query_timeout(&self) -> Span {
        self.schedule.rtt() + self.config.patience
    }

    /// Handles a timeout: suspects the peer, and queries it.
    pub(super) fn handle_timeout_of(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        if peer.is_suspect() || (peer.awaiting_ack.is_empty() && peer.open_query.is_none()) {
            return;
        }
        peer.assume_messages_lost();
        peer.status =
            PeerStatus::Suspect { since: self.next_query_id, backoff: PROBE_INTERVAL, probed: false };
        self.probe(node, ctx);
        self.redirect_pull(node, ctx);
    }

    /// Handles the answer to a query: the peer is trusted again. The answer shows which values the peer has, so assumptions about earlier
    /// messages are dropped.
    pub(super) fn clear_suspicion(&mut self, node: NodeId, query_id: u64, ctx: &mut Context<'_, Relay>) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        let is_current = match peer.status {
            PeerStatus::Trusted => peer.open_query == Some(query_id),
            PeerStatus::Suspect { since, .. } => (since..self.next_query_id).contains(&query_id),
        };
        if is_current {
            peer.status = PeerStatus::Trusted;
            peer.open_query = None;
            peer.sent.clear();
            peer.awaiting_ack.clear();
            ctx.cancel_timer(Timer::Patience(node));
            ctx.cancel_timer(Timer::Probe(node));
            self.needs_flush = true;
        }
    }

    /// Queries a suspected peer if it could be this node's hub or follower. Schedules the next probe after the backoff, with 20 % jitter.
    pub(super) fn probe(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        // The trusted node with the lowest id is the hub.
        let could_be_hub = node <= self.hub;
        let is_root = self.is_root(ctx);
        let Some(peer) = self.peers.get_mut(&node) else { return };
        let is_needed = is_root || could_be_hub || peer.is_follower;
        let PeerStatus::Suspect { backoff, probed, .. } = &mut peer.status else { return };
        *probed = is_needed;
        if !is_needed {
            return;
        }
        let tenth = Span::from_nanos(backoff.as_nanos() / 10);
        let wait =
            ctx.rng().span(Span::from_nanos(8 * tenth.as_nanos()), Span::from_nanos(12 * tenth.as_nanos()));
        ctx.set_timer(Timer::Probe(node), wait);
        self.send_message(node, SendPlan::QUERY, ctx);
    }

    /// Queries a suspected peer again, because it has not answered.
    pub(super) fn probe_again(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        if let PeerStatus::Suspect { backoff, .. } = &mut peer.status {
            *backoff = PROBE_INTERVAL + PROBE_INTERVAL;
            self.probe(node, ctx);
        }
    }

    /// Resets the backoff and probes a suspected peer now: one of its messages has arrived, so the link may have recovered.
    pub(super) fn probe_early(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        if let PeerStatus::Suspect { backoff, .. } = &mut peer.status
            && *backoff > PROBE_INTERVAL
        {
            *backoff = PROBE_INTERVAL;
            self.probe(node, ctx);
        }
    }

    /// Chooses the first node in the list that is not suspected as the hub. If the hub changes, queries the new hub; a node without a hub
    /// queries the nodes that it must send values to.
    pub(super) fn choose_hub(&mut self, ctx: &mut Context<'_, Relay>) {
        let hub = self.first_trusted(ctx);
        debug_assert!(hub <= ctx.me(), "a hub never comes after its followers in the list of nodes");
        if hub == self.hub {
            return;
        }
        self.hub = hub;
        self.schedule = Default::default();
        let peers: Vec<NodeId> = self.peers.keys().copied().collect();
        for node in peers {
            if !self.expects_acks(node, ctx) {
                self.cancel_ack_timeout(node, ctx);
            }
        }
        // Assume that flushed values have reached all nodes, and do not resend them. The answers to the queries reveal any gaps.
        let receivers = if self.is_root(ctx) { self.served_nodes(ctx) } else { vec![hub] };
        let include = if self.is_root(ctx) { Include::All } else { Include::Forwarded };
        for node in receivers {
            self.peers.entry(node).or_default().sent.join(&self.disseminated);
            let flush = self.is_root(ctx).then_some(self.config.period);
            self.send_message(node, SendPlan { is_query: true, flush, ..SendPlan::new(include) }, ctx);
        }
        let is_unprobed = |status: &PeerStatus| matches!(status, PeerStatus::Suspect { probed: false, .. });
        let unprobed = self.peers.iter().filter(|(_, peer)| is_unprobed(&peer.status));
        let unprobed: Vec<NodeId> = unprobed.map(|(node, _)| *node).collect();
        unprobed.into_iter().for_each(|node| self.probe(node, ctx));
    }

    /// Whether the peer must acknowledge values within a timeout.
    pub(super) fn expects_acks(&self, node: NodeId, ctx: &Context<'_, Relay>) -> bool {
        !self.suspects(node) && (node == self.hub || self.serves(node, ctx))
    }
}
