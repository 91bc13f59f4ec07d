//! Decides what a relay node sends, to which nodes, and when.

use rumormill_node::id::NodeId;
use rumormill_node::node::Context;
use rumormill_node::time::{Span, Time};
use rumormill_node::value::Value;

use super::message::{Batch, MAX_RELAYED_BYTES, Message, Relayed, encoded_size};
use super::peer::RelayPeer;
use super::schedule::SendTime;
use super::stream::{Stream, StreamId};
use super::{HubSendWait, Relay, Safeguard, Timer};

/// The `flush_period` that marks a follow-up flush: an extra flush for late values, which does not delay the
/// next regular flush.
pub(super) const FOLLOW_UP_FLUSH: Span = Span::ZERO;

/// Minimum time between two follow-up flushes (additional flushes for late values), in flush periods.
const FOLLOW_UP_INTERVAL_IN_PERIODS: u64 = 4;

/// Which values a message contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Include {
    /// No values, only the stream lengths that this node has.
    Digest,
    /// The values that this node forwards to its hub: those from its own clients, and those that other nodes
    /// pushed to this node.
    Forwarded,
    /// All values that the peer lacks.
    All,
}

/// What a message will contain, and whether it is a query, an answer or a flush.
#[derive(Clone, Copy, Debug)]
pub(super) struct SendPlan {
    pub(super) include: Include,
    /// Whether the message asks the peer for the values that this node lacks.
    pub(super) is_query: bool,
    /// The id of the query that the message answers.
    pub(super) answered_query: Option<u64>,
    /// For a flush, the minimum time until the next flush; `None` for other messages.
    pub(super) flush_period: Option<Span>,
}

impl SendPlan {
    /// A query that contains no values.
    pub(super) const QUERY: SendPlan = SendPlan { is_query: true, ..SendPlan::new(Include::Digest) };

    pub(super) const fn new(include: Include) -> SendPlan {
        SendPlan { include, is_query: false, answered_query: None, flush_period: None }
    }
}

impl Relay {
    /// Builds and sends the message that `plan` describes, records what the peer was sent, and starts the
    /// timeouts for its reply.
    pub(super) fn send_message(&mut self, to: NodeId, plan: SendPlan, ctx: &mut Context<'_, Relay>) {
        let hub = self.hub;
        let now = ctx.now();
        let query_id = if plan.is_query { Some(self.take_query_id()) } else { None };
        self.messages_sent += 1;

        // The peer is taken out of the map until the message is sent, so that `self` can be borrowed
        // meanwhile.
        let mut peer = std::mem::take(self.peers.entry(to).or_default());
        // A query or an answer reports all stream lengths, not only those that have changed.
        if plan.is_query || plan.answered_query.is_some() {
            peer.reported.clear();
        }

        if plan.answered_query.is_some() && self.config.without != Some(Safeguard::SendAgain) {
            // The query lists what the peer has.
            // Resend everything else, because earlier messages may have been lost.
            peer.sent.clear();
        }

        let batches = self.build_batches(&mut peer, plan);
        let unreported_lengths = self.take_unreported_lengths(&mut peer);
        if plan.include == Include::Forwarded || !peer.is_behind(self.durable.lengths()) {
            // Count all values as sent, so that those which `Forwarded` leaves out cause no further message.
            // If the peer lacks some, the reported stream lengths reveal the gap, and the peer sends a query.
            peer.sent.join(self.durable.lengths());
        }

        // This message carries the acknowledgement, so a delayed one is no longer needed.
        if std::mem::take(&mut peer.has_ack_timer) {
            ctx.cancel_timer(Timer::Ack(to));
        }

        // A flush echoes the peer's last clock reading, from which the peer measures the round-trip time.
        let echo = if plan.flush_period.is_some() { peer.last_clock.take() } else { None };
        let message = Relayed {
            disk: self.disk,
            hub,
            count: self.durable.lengths().sum(),
            have: unreported_lengths,
            data: batches,
            want: query_id,
            answer: plan.answered_query,
            flush: plan.flush_period,
            clock: if to == hub { Some(now) } else { None },
            echo: echo.map(|(sent_at, received_at)| (sent_at, now.since(received_at))),
        };

        ctx.send(to, Message::Relay(Box::new(message)));
        peer.open_query = query_id.or(peer.open_query);
        self.peers.insert(to, peer);
        if plan.is_query {
            ctx.set_timer(Timer::Patience(to), self.query_timeout());
        }

        self.start_ack_timeout(to, ctx);
        self.debug_assert_invariants(to, ctx);
    }

    fn take_query_id(&mut self) -> u64 {
        let id = self.next_query_id;
        self.next_query_id += 1;
        id
    }

    /// Returns the values that the peer lacks and that `plan` includes, up to the size limit.
    /// Marks them as sent.
    fn build_batches(&self, peer: &mut RelayPeer, plan: SendPlan) -> Vec<Batch> {
        let mut bytes_left = MAX_RELAYED_BYTES;
        let mut batches: Vec<Batch> = Vec::new();
        if plan.include == Include::Digest {
            return batches;
        }

        let missing = self.durable.lengths().ahead_of([&peer.known, &peer.sent]).collect();
        for (stream, id, _) in self.durable.sort_by_stream(missing) {
            if plan.include == Include::Forwarded && !self.is_forwarded(id) {
                continue;
            }

            let start = peer.assumed_len(id);
            let values = take_fitting(self.durable.values_from(start, id), &mut bytes_left);
            // The peer lacks values of this stream, so an empty list means that the message is full.
            if values.is_empty() {
                break;
            }

            // Values in an answer count as repairs, which have no hop count.
            let is_answer = plan.answered_query.is_some();
            let hops = if is_answer { None } else { self.hops.get(id).map(|hops| hops.get()) };
            let batch = Batch { node: stream.node, disk: stream.disk, start, hops, messages: values };

            // The batch shows the peer that this node has these values, so their stream length counts as
            // reported.
            peer.sent.raise(id, batch.end());
            peer.reported.raise(id, batch.end());
            batches.push(batch);
        }
        batches
    }

    /// Returns the stream lengths not yet reported to the peer, as (node, disk, length), and marks them as
    /// reported.
    fn take_unreported_lengths(&self, peer: &mut RelayPeer) -> Vec<(NodeId, u64, u64)> {
        let own_lengths = self.durable.lengths();
        let reported = std::mem::replace(&mut peer.reported, own_lengths.clone());
        let unreported = self.durable.sort_by_stream(own_lengths.ahead_of([&reported]).collect());
        unreported.map(|(Stream { node, disk }, _, length)| (node, disk, length)).collect()
    }

    /// Starts the timeout for the acknowledgement of the values sent to the peer, unless one is already
    /// running.
    /// Does nothing if the peer need not acknowledge values, or has acknowledged all of them.
    pub(super) fn start_ack_timeout(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        if !self.expects_acks(node, ctx) {
            return;
        }

        let timeout = self.ack_timeout(node);
        let is_hub = node == self.hub;
        let Some(peer) = self.peers.get_mut(&node).filter(|peer| peer.awaiting_ack.is_empty()) else {
            return;
        };

        peer.awaiting_ack = peer.unacked_lengths();
        if peer.awaiting_ack.is_empty() {
            return;
        }
        // An open query uses the same timer, and keeps its own deadline.
        if peer.open_query.is_none() {
            ctx.set_timer(Timer::Patience(node), timeout);
        }
        // The hub has a separate deadline. If it misses that one, the values also go to a third node.
        if is_hub {
            ctx.set_timer(Timer::Overdue, self.schedule.ack_timeout(ctx.now(), self.config.period));
        }
    }

    /// In unit tests and debug builds, checks that values in flight to the peer have a timeout, and that this
    /// node has all values that it reported.
    pub(super) fn debug_assert_invariants(&self, node: NodeId, ctx: &Context<'_, Relay>) {
        if cfg!(any(test, debug_assertions))
            && let Some(peer) = self.peers.get(&node)
        {
            let needs_timeout = self.expects_acks(node, ctx) && !peer.unacked_lengths().is_empty();
            assert!(!needs_timeout || !peer.awaiting_ack.is_empty(), "values sent to {node} have a timeout");
            let has_reported_values = self.durable.lengths().covers(&peer.reported);
            assert!(has_reported_values, "this node has all values that it reported to {node}");
        }
    }

    /// Stops waiting for an acknowledgement from the peer, and cancels the timers of that wait.
    pub(super) fn cancel_ack_timeout(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        let Some(peer) = self.peers.get_mut(&node).filter(|peer| !peer.awaiting_ack.is_empty()) else {
            return;
        };

        peer.awaiting_ack.clear();
        // An open query uses the same timer, and still needs it.
        if peer.open_query.is_none() {
            ctx.cancel_timer(Timer::Patience(node));
        }
        if node == self.hub {
            ctx.cancel_timer(Timer::Overdue);
        }
    }

    /// Sends values to a third node, because the hub has not acknowledged them in time and this node may hold
    /// the only copy.
    ///
    /// The fallback is the lowest-numbered eligible node, which becomes the hub if the current hub stays
    /// down.
    pub(super) fn send_to_fallback(&mut self, ctx: &mut Context<'_, Relay>) {
        if self.peers.get(&self.hub).is_none_or(|hub| hub.awaiting_ack.is_empty()) {
            return;
        }

        let Some(fallback) = self.find_fallback(ctx) else { return };
        if self.has_values_for_fallback(fallback) {
            // Values that were in a flush have other copies. Marking them as sent keeps them out of the
            // message.
            self.peers.entry(fallback).or_default().sent.join(&self.disseminated);
            self.send_message(fallback, SendPlan::new(Include::Forwarded), ctx);
        }
    }

    /// Returns the first trusted peer other than the hub.
    /// Flush targets are skipped: they get this node's values with the next flush anyway.
    fn find_fallback(&self, ctx: &Context<'_, Relay>) -> Option<NodeId> {
        ctx.peers().find(|node| *node != self.hub && !self.suspects(*node) && !self.flushes_to(*node, ctx))
    }

    /// Returns whether this node has values that need a copy at `fallback`.
    ///
    /// These are values that this node forwards to its hub, that `fallback` lacks, and that were in no flush.
    /// Values that were in a flush already have copies at other nodes.
    fn has_values_for_fallback(&self, fallback: NodeId) -> bool {
        let peer = self.peers.get(&fallback);
        self.durable.streams().any(|(_, id)| {
            let fallback_len = peer.map_or(0, |peer| peer.assumed_len(id));
            let copied_len = self.disseminated.len_of(id).max(fallback_len);
            self.durable.lengths().len_of(id) > copied_len && self.is_forwarded(id)
        })
    }

    fn is_forwarded(&self, id: StreamId) -> bool {
        self.forwarded.get(id).is_some()
    }

    /// Sends each flush target the values that it lacks and any pending acknowledgement, and starts the next
    /// flush period.
    pub(super) fn flush(&mut self, ctx: &mut Context<'_, Relay>) {
        self.needs_flush = false;
        self.flushed_at = ctx.now();

        for node in self.flush_targets(ctx) {
            let peer = self.peers.entry(node).or_default();
            if peer.is_behind(self.durable.lengths()) || peer.needs_acknowledgement(self.durable.lengths()) {
                let plan = SendPlan { flush_period: Some(self.config.period), ..SendPlan::new(Include::All) };
                self.send_message(node, plan, ctx);
                self.is_flush_throttled = true;
                // If some values did not fit into the message, the next flush sends them.
                self.needs_flush |= self.is_peer_behind(node);
            }
        }

        // Only a flush that has sent a message makes the next one wait for a period.
        if self.is_flush_throttled {
            ctx.set_timer(Timer::Flush, self.config.period);
        }
    }

    /// Schedules an extra flush if values arrived just after a flush, so that they need not wait for a whole
    /// period.
    ///
    /// The extra flush waits for `margin`, to include other late values.
    /// It costs one message for each follower, so it is rate-limited.
    pub(super) fn schedule_follow_up(&mut self, ctx: &mut Context<'_, Relay>) {
        let now = ctx.now();
        let period_nanos = self.config.period.as_nanos();
        let is_cooldown_over =
            !is_recent(self.followed_up_at, now, FOLLOW_UP_INTERVAL_IN_PERIODS * period_nanos);
        let has_just_flushed = self.is_flush_throttled && is_recent(self.flushed_at, now, period_nanos / 8);
        if has_just_flushed && is_cooldown_over {
            self.followed_up_at = now;
            ctx.set_timer(Timer::FollowUp, self.config.margin);
        }
    }

    /// Sends an additional flush with the values that arrived too late for the last flush.
    /// The next regular flush keeps its time.
    pub(super) fn send_follow_up_flush(&mut self, ctx: &mut Context<'_, Relay>) {
        for node in self.flush_targets(ctx) {
            if self.is_peer_behind(node) {
                let plan = SendPlan { flush_period: Some(FOLLOW_UP_FLUSH), ..SendPlan::new(Include::All) };
                self.send_message(node, plan, ctx);
            }
        }
    }

    /// Sends new values to the hub now, or sets a timer to send them shortly before the hub's next flush.
    /// Does nothing if a message is already scheduled, if this node has no hub, or if the hub lacks no
    /// values.
    pub(super) fn schedule_message_to_hub(&mut self, ctx: &mut Context<'_, Relay>) {
        if self.hub_send_wait.is_some() || self.is_root(ctx) || !self.has_values_for_hub() {
            return;
        }

        let (reason, delay) = match self.schedule.send_time(ctx.now(), self.config.margin) {
            SendTime::Now => {
                self.send_message(self.hub, SendPlan::new(Include::Forwarded), ctx);
                return;
            }
            SendTime::InSlot(delay) => (HubSendWait::InSlot(ctx.now() + delay), delay),
            SendTime::Late(delay) => (HubSendWait::Late, delay),
        };
        self.hub_send_wait = Some(reason);
        ctx.set_timer(Timer::Up, delay);
    }

    /// Cancels the planned send time of the next message to the hub, if the flush just received from the hub
    /// allows an earlier time.
    ///
    /// A message is never moved to a later time, because frequent flushes could then postpone it forever.
    /// This function only clears `hub_send_wait`. `reconcile`, which runs afterwards, schedules the message
    /// again.
    pub(super) fn reschedule_message_to_hub(&mut self, ctx: &Context<'_, Relay>) {
        let Some(HubSendWait::InSlot(planned)) = self.hub_send_wait else {
            // A late message was waiting for this very flush.
            self.hub_send_wait = None;
            return;
        };

        let now = ctx.now();
        let has_earlier_slot = match self.schedule.send_time(now, self.config.margin) {
            SendTime::Now => true,
            SendTime::InSlot(wait) => now + wait < planned,
            // `Late` means that a message would miss the hub's next flush.
            // That cannot happen right after a flush.
            SendTime::Late(_) => false,
        };
        if has_earlier_slot {
            self.hub_send_wait = None;
        }
    }

    /// Handles [`Timer::Up`]: sends new values to the hub.
    pub(super) fn send_to_hub(&mut self, ctx: &mut Context<'_, Relay>) {
        self.hub_send_wait = None;
        if !self.is_root(ctx) && self.has_values_for_hub() {
            self.send_message(self.hub, SendPlan::new(Include::Forwarded), ctx);
        }
    }

    /// Whether this node has values that the peer has neither reported nor been sent.
    /// Returns `false` for an unknown peer.
    fn is_peer_behind(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.is_behind(self.durable.lengths()))
    }

    /// Returns whether this node has values that the hub has neither reported nor been sent. A hub that this
    /// node knows nothing about is assumed to have no values.
    fn has_values_for_hub(&self) -> bool {
        match self.peers.get(&self.hub) {
            Some(peer) => peer.is_behind(self.durable.lengths()),
            None => self.durable.lengths().sum() > 0,
        }
    }

    /// Sends an acknowledgement, unless another message has already carried it.
    pub(super) fn send_pending_ack(&mut self, node: NodeId, ctx: &mut Context<'_, Relay>) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        peer.has_ack_timer = false;
        if peer.needs_acknowledgement(self.durable.lengths()) {
            self.send_message(node, SendPlan::new(Include::Digest), ctx);
        }
    }
}

/// Returns the first values that fit into the `bytes_left` of a message, and subtracts their size.
/// The first value of a message is always taken, even if it exceeds the limit.
fn take_fitting<'a>(values: impl Iterator<Item = &'a Value>, bytes_left: &mut usize) -> Vec<Value> {
    let mut taken = Vec::new();
    for value in values {
        let size = encoded_size(value);
        let is_first = *bytes_left == MAX_RELAYED_BYTES;
        if !is_first && size > *bytes_left {
            // Count the message as full, so that later calls add nothing to it.
            *bytes_left = 0;
            break;
        }

        *bytes_left = bytes_left.saturating_sub(size);
        taken.push(value.clone());
    }
    taken
}

/// Returns whether `then` was less than `nanos` before `now`. Returns `false` if `then` is after `now`, which
/// happens when the clock is set back.
fn is_recent(then: Time, now: Time, nanos: u64) -> bool {
    then <= now && now.since(then).as_nanos() < nanos
}
