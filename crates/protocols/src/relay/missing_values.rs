//! Requests values that a relay node lacks and that its hub has not sent, by querying one peer after another.

use rumormill_node::id::NodeId;
use rumormill_node::node::Context;
use rumormill_node::time::{Span, Time};

use super::outgoing::SendPlan;
use super::{Relay, Timer};

/// A planned or open query to `peer` for values that this node lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Pull {
    peer: NodeId,
    stage: PullStage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PullStage {
    /// The query is not sent yet, because the values may still arrive without it.
    Waiting,
    Queried,
}

/// How long a node waits for missing values before it queries a peer for them.
const PULL_DELAY: Span = Span::from_millis(200);

/// How long a node waits for the answer to a query for missing values, before it queries another peer.
const PULL_TIMEOUT: Span = Span::from_secs(1);

/// How long a node waits for the first message from its hub when the whole cluster starts.
const FIRST_SILENCE_TIMEOUT: Span = Span::from_secs(3);
/// How long a node waits for the first message from its hub when it starts later, with a blank disk.
const BLANK_DISK_TIMEOUT: Span = Span::from_secs(1);

/// How long a node waits for the next message from its hub.
/// The time doubles after each timeout, up to [`MAX_SILENCE_TIMEOUT`].
const SILENCE_TIMEOUT: Span = Span::from_secs(10);
const MAX_SILENCE_TIMEOUT: Span = Span::from_secs(30);

impl Relay {
    /// Schedules a query to the peer, if the peer has values that this node lacks.
    /// Does nothing if a query for missing values is already planned or open.
    pub(super) fn schedule_pull(&mut self, from: NodeId, ctx: &mut Context<'_, Relay>) {
        if self.pull.is_none() && self.is_ahead(from) {
            self.pull = Some(Pull { peer: from, stage: PullStage::Waiting });
            ctx.set_timer(Timer::Pull, PULL_DELAY);
        }
    }

    /// Returns whether `node` is known to have values that this node lacks.
    fn is_ahead(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.is_ahead(self.durable.lengths()))
    }

    /// Handles [`Timer::Pull`]: queries a peer that has the missing values.
    /// After a timeout, prefers a different peer.
    pub(super) fn pull_missing_values(&mut self, ctx: &mut Context<'_, Relay>) {
        let Some(Pull { peer, stage }) = self.pull.take() else { return };
        let mut candidates = self.known_peers_where(|node| self.is_ahead(node));
        // Query a suspected peer only if no trusted peer has the values.
        if candidates.iter().any(|node| !self.suspects(*node)) {
            candidates.retain(|node| !self.suspects(*node));
        }
        if candidates.is_empty() {
            return;
        }

        // Keep the planned peer if it is the only candidate, or if it is a candidate and was not queried yet.
        let keeps_peer = candidates == [peer] || (stage == PullStage::Waiting && candidates.contains(&peer));
        let target = if keeps_peer {
            peer
        } else {
            candidates.retain(|node| *node != peer);
            ctx.rng().pick_one(&candidates)
        };

        self.pull = Some(Pull { peer: target, stage: PullStage::Queried });
        ctx.set_timer(Timer::Pull, PULL_TIMEOUT);
        self.send_message(target, SendPlan::QUERY, ctx);
    }

    /// Handles the answer to a query for missing values.
    /// If this node still lacks values, schedules a query to a peer that has them.
    /// Ignores the answer unless the open query for missing values went to `from`.
    pub(super) fn finish_pull(&mut self, from: NodeId, ctx: &mut Context<'_, Relay>) {
        if self.pull == Some(Pull { peer: from, stage: PullStage::Queried }) {
            self.pull = None;
            ctx.cancel_timer(Timer::Pull);
            let peers_ahead = self.known_peers_where(|node| self.is_ahead(node));
            if !peers_ahead.is_empty() {
                self.schedule_pull(ctx.rng().pick_one(&peers_ahead), ctx);
            }
        }
    }

    /// Queries another peer for missing values if the open query went to `peer`, which is now suspected.
    pub(super) fn redirect_pull(&mut self, peer: NodeId, ctx: &mut Context<'_, Relay>) {
        if self.pull == Some(Pull { peer, stage: PullStage::Queried }) {
            self.pull_missing_values(ctx);
        }
    }

    /// Restarts the silence timeout if the message came from the hub.
    /// A root has no hub, so any message restarts its timeout.
    pub(super) fn restart_silence_timeout(&mut self, from: NodeId, ctx: &mut Context<'_, Relay>) {
        if from == self.hub || self.is_root(ctx) {
            // If this timer fires, the next timeout is twice as long.
            self.silence_timeout = SILENCE_TIMEOUT + SILENCE_TIMEOUT;
            ctx.set_timer(Timer::Heartbeat, SILENCE_TIMEOUT);
        }
    }

    /// Handles [`Timer::Heartbeat`]: queries the hub, or a random peer if this node has no hub.
    /// Sets the timer again, and doubles the timeout that follows, up to `MAX_SILENCE_TIMEOUT`.
    pub(super) fn query_after_silence(&mut self, ctx: &mut Context<'_, Relay>) {
        let mut targets = Vec::with_capacity(1);
        if self.is_root(ctx) {
            ctx.pick_peers(1, None, &mut targets)
        } else {
            targets.push(self.hub)
        }

        ctx.set_timer(Timer::Heartbeat, self.silence_timeout);
        self.silence_timeout = MAX_SILENCE_TIMEOUT.min(self.silence_timeout + self.silence_timeout);
        for peer in targets {
            self.send_message(peer, SendPlan::QUERY, ctx);
        }
    }

    /// Sets the first timeout for a message from the hub. When it expires, the node queries the hub.
    pub(super) fn start_silence_timeout(&mut self, ctx: &mut Context<'_, Relay>) {
        self.silence_timeout = SILENCE_TIMEOUT;
        let timeout = match (self.durable.lengths().sum(), ctx.now()) {
            (0, Time::ZERO) => FIRST_SILENCE_TIMEOUT,
            // A node that starts later without values may have lost its disk, so it queries sooner.
            (0, _) => BLANK_DISK_TIMEOUT,
            // A restarted node may have missed many values.
            // It queries from a timer, because a host may not allow sending in `start`.
            _ => Span::ZERO,
        };

        ctx.set_timer(Timer::Heartbeat, timeout);
    }
}
