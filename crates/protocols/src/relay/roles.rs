//! Chooses a relay node's hub, and tracks which peers are suspected to be down.

use rumormill_node::id::NodeId;
use rumormill_node::node::Context;
use rumormill_node::time::Span;

use super::outgoing::{Include, SendPlan};
use super::peer::PeerStatus;
use super::{Relay, Timer};

/// Time until a suspected peer is queried again. Later intervals are twice as long.
const PROBE_INTERVAL: Span = Span::from_secs(1);

impl Relay {
    /// Returns the lowest-numbered unsuspected node, possibly this one.
    /// A hub has a lower id than its followers, so no cycle can form.
    fn preferred_hub(&self, ctx: &Context<'_, Relay>) -> NodeId {
        let mut predecessors = ctx.nodes().iter().take_while(|node| *node < ctx.me());
        predecessors.find(|node| !self.suspects(*node)).unwrap_or(ctx.me())
    }

    pub(super) fn is_root(&self, ctx: &Context<'_, Relay>) -> bool {
        self.hub == ctx.me()
    }

    /// Whether this node's flushes go to `node`.
    /// A root flushes to all trusted peers, any other node only to its trusted followers.
    pub(super) fn flushes_to(&self, node: NodeId, ctx: &Context<'_, Relay>) -> bool {
        if node == self.hub || node == ctx.me() || self.suspects(node) {
            return false;
        }
        self.is_root(ctx) || self.peers.get(&node).is_some_and(|peer| peer.is_follower)
    }

    /// Returns the nodes to which this node's flushes go. A root considers all nodes, because it also flushes
    /// to those that it has never heard from.
    pub(super) fn flush_targets(&self, ctx: &Context<'_, Relay>) -> Vec<NodeId> {
        if self.is_root(ctx) {
            ctx.nodes().iter().filter(|node| self.flushes_to(*node, ctx)).collect()
        } else {
            self.known_peers_where(|node| self.flushes_to(node, ctx))
        }
    }

    /// Returns the nodes in `peers` that satisfy the predicate, in ascending order.
    pub(super) fn known_peers_where(&self, predicate: impl Fn(NodeId) -> bool) -> Vec<NodeId> {
        self.peers.keys().copied().filter(|node| predicate(*node)).collect()
    }

    pub(super) fn suspects(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.is_suspect())
    }

    /// Returns the timeout for an acknowledgement from the peer.
    /// Peers other than the hub may delay an acknowledgement by `config.ack`.
    pub(super) fn ack_timeout(&self, node: NodeId) -> Span {
        let timeout = self.config.period + self.schedule.rtt() + self.config.patience;
        if node == self.hub { timeout } else { timeout + self.config.ack }
    }

    pub(super) fn query_timeout(&self) -> Span {
        self.schedule.rtt() + self.config.patience
    }

    /// Suspects and probes a peer that has not acknowledged values or answered a query in time.
    pub(super) fn suspect_after_timeout(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        // Ignore the timeout if the peer is already suspected, or owes neither an acknowledgement nor an
        // answer.
        if peer.is_suspect() || (peer.awaiting_ack.is_empty() && peer.open_query.is_none()) {
            return;
        }

        peer.assume_messages_lost();
        peer.status = PeerStatus::Suspect {
            first_query_id: self.next_query_id,
            backoff: PROBE_INTERVAL,
            is_probed: false,
        };

        self.probe(node, ctx);
        self.redirect_pull(node, ctx);
    }

    /// Handles the peer's answer to the query `query_id`: trusts the peer, and ends its timeouts and probes.
    ///
    /// Ignores an outdated answer. A trusted peer must answer its open query, and a suspected peer any query
    /// that was sent since the suspicion began.
    pub(super) fn clear_suspicion(&mut self, node: NodeId, query_id: u64, ctx: &mut Context<'_, Relay>) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        let is_current = match peer.status {
            PeerStatus::Trusted => peer.open_query == Some(query_id),
            PeerStatus::Suspect { first_query_id, .. } => {
                (first_query_id..self.next_query_id).contains(&query_id)
            }
        };

        if is_current {
            peer.status = PeerStatus::Trusted;
            peer.open_query = None;

            // The answer shows which values the peer really has.
            peer.sent.clear();
            peer.awaiting_ack.clear();
            ctx.cancel_timer(Timer::Patience(node));
            ctx.cancel_timer(Timer::Probe(node));
            self.needs_flush = true;
        }
    }

    /// Queries a suspected peer if it could be this node's hub or follower.
    /// Schedules the next probe after the backoff, with 20 % jitter.
    /// Records in `is_probed` whether the peer is probed, so that a change of hub can resume skipped probes.
    pub(super) fn probe(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        // The hub is the trusted node with the lowest id, so a suspect with a lower id would replace the hub.
        let could_be_hub = node <= self.hub;
        let is_root = self.is_root(ctx);
        let Some(peer) = self.peers.get_mut(&node) else { return };
        let is_needed = is_root || could_be_hub || peer.is_follower;
        let PeerStatus::Suspect { backoff, is_probed, .. } = &mut peer.status else { return };
        *is_probed = is_needed;
        if !is_needed {
            return;
        }

        let tenth_nanos = backoff.as_nanos() / 10;
        let delay = ctx.rng().span(Span::from_nanos(8 * tenth_nanos), Span::from_nanos(12 * tenth_nanos));
        ctx.set_timer(Timer::Probe(node), delay);
        self.send_message(node, SendPlan::QUERY, ctx);
    }

    /// Queries a suspected peer again, because it has not answered.
    /// From now on, probes are twice `PROBE_INTERVAL` apart; the interval grows no further.
    pub(super) fn probe_again(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        if let PeerStatus::Suspect { backoff, .. } = &mut peer.status {
            *backoff = PROBE_INTERVAL + PROBE_INTERVAL;
            self.probe(node, ctx);
        }
    }

    /// Resets the backoff and probes a suspected peer now: one of its messages has arrived, so the link may
    /// have recovered.
    /// Does nothing if the backoff is at its minimum, so that a burst of messages causes only one probe.
    pub(super) fn probe_early(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        if let PeerStatus::Suspect { backoff, .. } = &mut peer.status
            && *backoff > PROBE_INTERVAL
        {
            *backoff = PROBE_INTERVAL;
            self.probe(node, ctx);
        }
    }

    /// Switches to the preferred hub if it has changed, and then queries the new hub.
    /// A node that becomes a root queries its flush targets.
    pub(super) fn choose_hub(&mut self, ctx: &mut Context<'_, Relay>) {
        let hub = self.preferred_hub(ctx);
        debug_assert!(hub <= ctx.me(), "a hub never comes after its followers in the list of nodes");
        if hub == self.hub {
            return;
        }

        self.hub = hub;
        // The flush times and the round-trip time were those of the old hub.
        self.schedule = Default::default();
        for node in self.known_peers_where(|node| !self.expects_acks(node, ctx)) {
            self.cancel_ack_timeout(node, ctx);
        }

        // Values in `disseminated` have probably reached all nodes, so they are marked as sent.
        // The answers to the queries reveal any gaps.
        if self.is_root(ctx) {
            let plan = SendPlan {
                is_query: true,
                flush_period: Some(self.config.period),
                ..SendPlan::new(Include::All)
            };
            for node in self.flush_targets(ctx) {
                self.peers.entry(node).or_default().sent.join(&self.disseminated);
                self.send_message(node, plan, ctx);
            }
        } else {
            self.peers.entry(hub).or_default().sent.join(&self.disseminated);
            self.send_message(hub, SendPlan { is_query: true, ..SendPlan::new(Include::Forwarded) }, ctx);
        }

        // With the new hub, further suspects could be this node's hub or follower.
        for node in self.known_peers_where(|node| self.is_unprobed_suspect(node)) {
            self.probe(node, ctx);
        }
    }

    fn is_unprobed_suspect(&self, node: NodeId) -> bool {
        matches!(self.peers[&node].status, PeerStatus::Suspect { is_probed: false, .. })
    }

    /// Whether the peer must acknowledge values within a timeout.
    pub(super) fn expects_acks(&self, node: NodeId, ctx: &Context<'_, Relay>) -> bool {
        !self.suspects(node) && (node == self.hub || self.flushes_to(node, ctx))
    }
}
