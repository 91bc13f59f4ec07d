//! How a relay node handles incoming messages.

use rumormill_engine::workload::broadcast::Event;
use rumormill_node::id::NodeId;
use rumormill_node::node::Context;
use rumormill_node::value::Value;

use super::disk::Novelty;
use super::message::{Batch, Relayed};
use super::outgoing::{FOLLOW_UP_FLUSH, Include, SendPlan};
use super::peer::DiskChange;
use super::stream::{Stream, StreamId};
use super::{Relay, Safeguard, Timer, next_hop_count};

impl Relay {
    /// Handles a message: updates what is known about the sender, stores the values, and sends or schedules
    /// the replies.
    pub(super) fn handle_message(&mut self, from: NodeId, message: Relayed, ctx: &mut Context<'_, Relay>) {
        self.restart_silence_timeout(from, ctx);
        // Look up each stream only once, because large clusters have many streams.
        let stream_ids: Vec<StreamId> =
            message.data.iter().map(|batch| self.durable.intern(batch.stream())).collect();
        let peer = self.peers.entry(from).or_default();

        match peer.record_disk(message.disk, message.answer, self.next_query_id) {
            DiskChange::Same => {}
            // The sender has lost its values with its old disk, so a flush may have to send them again.
            DiskChange::Replaced => self.needs_flush = true,
            DiskChange::Lost => {
                // The sender seems to have lost this disk since, so the message may be stale.
                // Keep only its values, and query the sender.
                let should_query =
                    peer.open_query.is_none() && self.config.without != Some(Safeguard::AskAfterDisks);
                self.merge_batches(&stream_ids, message.data, ctx);
                if should_query {
                    self.send_message(from, SendPlan::QUERY, ctx);
                }

                return;
            }
        }

        // Only the regular flushes of this node's hub show when the hub will flush next.
        let regular_flush = message.flush.filter(|period| from == self.hub && *period != FOLLOW_UP_FLUSH);
        if let Some(period) = regular_flush {
            self.schedule.record_flush(ctx.now(), period, message.rtt(ctx.now()));
        }

        let sender_lengths = self.sender_lengths(&message, &stream_ids);
        self.update_peer_state(from, &message, &stream_ids, &sender_lengths, ctx);

        // A push is a message that is neither a flush nor an answer. Its values must be forwarded to the hub.
        let is_push = message.flush.is_none() && message.answer.is_none();
        if is_push {
            for id in &stream_ids {
                self.forwarded.insert(*id, ());
            }
        }

        // Values in a flush or in an answer are acknowledged, whoever sent them.
        let expects_ack = !message.data.is_empty() && !is_push;
        self.merge_batches(&stream_ids, message.data, ctx);
        if is_push && self.needs_flush {
            self.schedule_follow_up(ctx);
        }

        self.schedule_acknowledgement(from, &sender_lengths, expects_ack, ctx);

        // After a flush, all values of the sender have probably reached all nodes.
        if message.flush.is_some()
            && let Some(peer) = self.peers.get(&from)
        {
            self.disseminated.join(&peer.known);
        }

        if regular_flush.is_some() {
            self.reschedule_message_to_hub(ctx);
        }

        // Answer a query at once, with all values that the sender lacks.
        if let Some(query_id) = message.want {
            let plan = SendPlan { answered_query: Some(query_id), ..SendPlan::new(Include::All) };
            self.send_message(from, plan, ctx);
        }

        if message.answer.is_some() {
            self.finish_pull(from, ctx);
        }

        self.schedule_pull(from, ctx);
        self.probe_early(from, ctx);
    }

    /// Returns how many values the sender has of each stream that `message` mentions.
    /// `stream_ids[i]` is the stream of batch `i`.
    fn sender_lengths(&mut self, message: &Relayed, stream_ids: &[StreamId]) -> Vec<(StreamId, u64)> {
        let mut lengths = Vec::with_capacity(message.have.len() + stream_ids.len());
        for &(node, disk, length) in message.have.iter().filter(|(.., length)| *length > 0) {
            lengths.push((self.durable.intern(Stream { node, disk }), length));
        }
        lengths.extend(stream_ids.iter().zip(&message.data).map(|(id, batch)| (*id, batch.end())));
        lengths
    }

    /// Records what a message reveals about its sender, and updates the sender's timeouts.
    /// `stream_ids[i]` is the stream of batch `i`.
    fn update_peer_state(
        &mut self,
        from: NodeId,
        message: &Relayed,
        stream_ids: &[StreamId],
        sender_lengths: &[(StreamId, u64)],
        ctx: &mut Context<'_, Relay>,
    ) {
        let peer = self.peers.entry(from).or_default();
        for (id, length) in sender_lengths {
            peer.known.raise(*id, *length);
        }

        peer.value_count = peer.value_count.max(message.count);
        peer.is_follower = message.hub == ctx.me();
        if let Some(clock) = message.clock {
            peer.last_clock = Some((clock, ctx.now()));
        }

        for (id, batch) in stream_ids.iter().zip(&message.data) {
            // The sender retransmitted acknowledged values, so the acknowledgement was lost and must be
            // resent.
            if batch.end() <= peer.reported.len_of(*id) {
                peer.reported.lower(*id, batch.start);
            }
        }

        // End the running timeout if it is met or no longer applies. Then start one for any values that are
        // still unacknowledged.
        if peer.has_acknowledged_all() || !self.expects_acks(from, ctx) {
            self.cancel_ack_timeout(from, ctx);
        }

        self.start_ack_timeout(from, ctx);
        if let Some(query_id) = message.answer {
            self.clear_suspicion(from, query_id, ctx);
        }
    }

    /// Appends each batch to its stream, `stream_ids[i]` for batch `i`.
    /// A batch that would leave a gap is buffered until the gap is filled.
    fn merge_batches(&mut self, stream_ids: &[StreamId], batches: Vec<Batch>, ctx: &mut Context<'_, Relay>) {
        for (&id, batch) in stream_ids.iter().zip(batches) {
            let stream = batch.stream();
            let hops = batch.hops;
            // After each batch, continue with any buffered batch that now fits. A batch fits if it starts at
            // or before the end of the stream; `known_count` is then the length of the overlap.
            let mut next_batch = Some((batch.start, batch.messages));
            while let Some((start, values)) = next_batch {
                match self.durable.lengths().len_of(id).checked_sub(start) {
                    Some(known_count) => self.append_values(id, values, known_count, hops, ctx),
                    None => self.out_of_order.insert(stream, start, values),
                }
                next_batch = self.out_of_order.take(stream, self.durable.lengths().len_of(id));
            }
        }
    }

    /// Appends values to a stream, except the first `known_count`, which the stream already has.
    /// Emits an event for every value, including the skipped ones. `hops` is the hop count of the batch, or
    /// `None` for a repair.
    fn append_values(
        &mut self,
        id: StreamId,
        values: Vec<Value>,
        known_count: u64,
        hops: Option<u32>,
        ctx: &mut Context<'_, Relay>,
    ) {
        let overlap = usize::try_from(known_count).unwrap_or(usize::MAX);
        let mut values = values.into_iter();
        for value in values.by_ref().take(overlap) {
            ctx.emit(Event::Redundant { value });
        }

        // If the stream grows, remember the hop count with which to send its values on.
        if values.len() > 0
            && let Some(hops) = hops
        {
            self.hops.insert(id, next_hop_count(hops));
        }

        for value in values {
            self.needs_flush = true;
            ctx.emit(match (self.durable.append(id, &value), hops) {
                (Novelty::Known, _) => Event::Redundant { value },
                (Novelty::New, Some(hops)) => Event::Delivered { value, hops },
                (Novelty::New, None) => Event::Repaired { value },
            });
        }
    }

    /// Schedules an acknowledgement to `from`, if one is owed for any stream in `sender_lengths`.
    ///
    /// Acknowledgements go only to the hub, to flush targets, and to senders that expect one.
    /// Otherwise two nodes would acknowledge each other's acknowledgements.
    fn schedule_acknowledgement(
        &mut self,
        from: NodeId,
        sender_lengths: &[(StreamId, u64)],
        expects_ack: bool,
        ctx: &mut Context<'_, Relay>,
    ) {
        let is_flush_target = self.flushes_to(from, ctx);
        if !is_flush_target && from != self.hub && !expects_ack {
            return;
        }

        let Some(peer) = self.peers.get_mut(&from) else { return };
        let own_lengths = self.durable.lengths();
        let is_ack_owed =
            sender_lengths.iter().any(|(id, _)| peer.needs_acknowledgement_of(*id, own_lengths.len_of(*id)));
        if !is_ack_owed {
            return;
        }

        // The next flush carries the acknowledgement to a flush target. Any other peer gets it after a delay.
        if is_flush_target {
            self.needs_flush = true;
        } else if !peer.has_ack_timer {
            peer.has_ack_timer = true;
            ctx.set_timer(Timer::Ack(from), self.config.ack);
        }
    }
}
