//! Flood: a node sends each new value to all neighbours except the one it came from, and repeats it until
//! they acknowledge it.
//!
//! If `retry` is null, the flood is unreliable: there are no acknowledgements and no retransmissions, and
//! lost messages stay lost. Otherwise each Tell (a message with values) has sequence numbers, and the sender
//! repeats it until an Ack names them. A node writes values to disk before it sends the Ack. So a crash of
//! the receiver loses nothing: a value is on its disk, or the sender still retransmits it.
//!
//! Three faults need more than that:
//! - *The sender crashes* and forgets which values are unacknowledged.
//!   A node that restarts with values on disk sends all of them to all neighbours.
//! - *A disk is lost* with acknowledged values. A node that starts with a blank disk after time zero sends
//!   Hello to each neighbour until that neighbour replies with Welcome. A neighbour that receives a Hello
//!   resends all its values. This recovery is recorded on disk, so it continues after a crash. On stdio, a
//!   killed process loses its disk, so each process sends Hello at its start.
//! - *Messages from before the loss of a disk arrive late.* Hello invalidates the sequence numbers of earlier
//!   messages, so a late Ack for them is ignored. A Welcome names the disk that sent the Hello, so a late
//!   Welcome for an earlier disk is ignored, too. A Tell from an old disk does not prove that the sender
//!   still has the values, so the receiver also sends new values back to the sender.
//!
//! A node keeps values for retransmission only as long as an acknowledgement is missing.

use std::collections::{BTreeSet, VecDeque};

use rumormill_engine::protocol::knobs::{null_as_zero, period};
use rumormill_engine::protocol::stats::stats_response;
use rumormill_engine::workload::broadcast::{Broadcast, Event, Request, Response};
use rumormill_node::id::NodeId;
use rumormill_node::node::{Call, Context, Neighbours, Node};
use rumormill_node::time::{Span, Time};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

mod disk;
mod inline_list;
mod message;
mod overlay;
mod unacked;

use disk::Disk;
pub use disk::{Durable, Safeguard};
pub use inline_list::InlineList;
use message::{MAX_TELL_BYTES, encoded_size, split_by_size};
pub use message::{Message, Receipt, Told};
pub use overlay::Overlay;
use overlay::{hub, overlay_peers};
use unacked::{AckOutcome, UnackedMessage, UnackedMessages};

/// Settings of flood.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Config {
    /// Time to wait for an acknowledgement before sending again; null for no acknowledgements and no
    /// retransmissions.
    #[serde(deserialize_with = "period")]
    pub retry: Option<Span>,
    /// How long a node collects new values before it sends them to each neighbour in one message; null or 0s
    /// to send at once.
    #[serde(deserialize_with = "null_as_zero")]
    #[schemars(with = "Option<Span>")]
    pub batch: Span,
    /// Replaces `batch` at the first node of the cluster; null to use `batch` there, too.
    pub hub_batch: Option<Span>,
    /// Which nodes are neighbours.
    pub overlay: Overlay,
    /// A safeguard to switch off, to see which faults it protects against; null to keep all safeguards.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub without: Option<Safeguard>,
}

impl Default for Config {
    fn default() -> Config {
        let retry = Some(Span::from_secs(1));
        Config { retry, batch: Span::ZERO, hub_batch: None, overlay: Overlay::Given, without: None }
    }
}

/// Timers of flood.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Timer {
    /// Send the collected values.
    Flush,
    /// Repeat the messages that this neighbour has not acknowledged.
    Retry(NodeId),
    /// Repeat Hello to the neighbours that have not replied.
    Hello,
}

/// A flood node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flood {
    /// How long this node collects values before it sends them.
    batch: Span,
    /// Time to wait for an acknowledgement; `None` if there are no acknowledgements.
    retry: Option<Span>,
    overlay: Overlay,
    without: Option<Safeguard>,
    /// The neighbours that `overlay` gives this node.
    /// Empty if the scenario's topology applies instead, or if this node is a star's hub.
    overlay_peers: Vec<NodeId>,
    durable: Durable,
    /// Values for the next flush, each with the neighbour that sent it. The flush skips that neighbour.
    pending: Vec<(Told, Option<NodeId>)>,
    /// Neighbours that get a full resync (all stored values) at the next flush.
    needs_all_values: BTreeSet<NodeId>,
    unacked: UnackedMessages,
    /// A buffer for `flush`, empty between calls. Reusing it avoids allocations.
    outbox: Vec<(NodeId, InlineList<Told>)>,
    /// Neighbours that have not replied to Hello; `None` before the first Hello.
    awaiting_welcome: Option<BTreeSet<NodeId>>,
    next_seq: u64,
    broadcasts_received: u64,
    tells_sent: u64,
}

impl Node for Flood {
    const ABOUT: &'static str = "each node sends a new value to all neighbours except the one it came from, and repeats it until they acknowledge it";
    type Config = Config;
    type Workload = Broadcast;
    type Message = Message;
    type Timer = Timer;
    type Durable = Durable;

    fn start(config: &Config, durable: Durable, ctx: &mut Context<'_, Flood>) -> Flood {
        let me = ctx.me();
        let is_hub = Some(me) == hub(ctx.nodes());
        let batch = if is_hub { config.hub_batch.unwrap_or(config.batch) } else { config.batch };
        let mut node = Flood {
            batch,
            retry: config.retry,
            overlay: config.overlay,
            without: config.without,
            overlay_peers: overlay_peers(config.overlay, me, ctx.nodes()),
            durable,
            pending: Vec::new(),
            needs_all_values: BTreeSet::new(),
            unacked: UnackedMessages::default(),
            outbox: Vec::new(),
            awaiting_welcome: None,
            next_seq: 0,
            broadcasts_received: 0,
            tells_sent: 0,
        };

        if config.retry.is_some() {
            node.start_recovery(ctx);
        }
        node
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Flood>) {
        match request {
            Request::Broadcast { message } => {
                self.broadcasts_received += 1;
                self.store_and_queue(Told { message, hops: Some(0) }, None, ctx);
                self.flush_unless_batching(ctx);
                ctx.reply(call, Response::BroadcastOk);
            }
            Request::Read => ctx.reply(call, Response::ReadOk { messages: self.durable.values.list() }),
            Request::GossipStats => {
                let stats = stats_response(self.broadcasts_received, self.tells_sent, &self.durable.values);
                ctx.reply(call, stats);
            }
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Flood>) {
        match message {
            Message::Tell { messages: values, receipt } => self.handle_tell(from, values, receipt, ctx),
            Message::Ack { numbers: seqs } => self.handle_ack(from, &seqs, ctx),
            Message::Hello { disk } => self.handle_hello(from, disk, ctx),
            Message::Welcome { disk } => self.handle_welcome(from, disk, ctx),
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context<'_, Flood>) {
        match timer {
            Timer::Flush => self.flush(ctx),
            Timer::Retry(peer) => self.retransmit(peer, ctx),
            Timer::Hello => self.send_hellos(ctx),
        }
    }

    /// Stops retransmitting to former neighbours, and queues all values for the current ones. Does nothing if
    /// `retry` is null, or if an overlay replaces the topology.
    fn on_topology(&mut self, ctx: &mut Context<'_, Flood>) {
        if self.retry.is_none() || self.overlay != Overlay::Given {
            return;
        }

        let neighbours = ctx.neighbours();
        for peer in self.unacked.peers().filter(|peer| !neighbours.contains(*peer)) {
            ctx.cancel_timer(Timer::Retry(peer));
        }

        self.unacked.retain(|peer| neighbours.contains(peer));
        self.queue_all_for_neighbours(ctx);
        // If a recovery is waiting for replies, restart it, so that Hello goes to the current neighbours.
        if self.awaiting_welcome.take().is_some() {
            ctx.set_timer(Timer::Hello, Span::ZERO);
        }
    }

    fn snapshot(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn durable(&self) -> &Durable {
        &self.durable
    }
}

/// Sending new values.
impl Flood {
    fn neighbours<'a>(&'a self, ctx: &Context<'a, Flood>) -> Neighbours<'a> {
        match self.overlay {
            Overlay::Given => ctx.neighbours(),
            Overlay::Star if Some(ctx.me()) == hub(ctx.nodes()) => Neighbours::All(ctx.me(), ctx.nodes()),
            Overlay::Star | Overlay::Tree(_) => Neighbours::Listed(&self.overlay_peers),
        }
    }

    /// Stores and forwards the values of a Tell, and acknowledges it.
    #[inline]
    fn handle_tell(
        &mut self,
        from: NodeId,
        values: InlineList<Told>,
        receipt: Option<Receipt>,
        ctx: &mut Context<'_, Flood>,
    ) {
        // Values are normally not sent back to their sender.
        // But a sender that has lost its disk since sending no longer has them.
        let has_lost_disk = self.without != Some(Safeguard::DoubtOldDisks)
            && receipt.as_ref().is_some_and(|receipt| !self.durable.is_current_disk(from, receipt.disk));
        let except = if has_lost_disk { None } else { Some(from) };
        for received in values {
            let value = received.message.clone();
            if !self.store_and_queue(received, except, ctx) {
                ctx.emit(Event::Redundant { value });
            }
        }

        if let Some(Receipt { numbers, .. }) = receipt {
            ctx.send(from, Message::Ack { numbers });
        }

        self.flush_unless_batching(ctx);
    }

    /// Stores a new value, queues it for all neighbours but `except`, and reports its arrival. Returns
    /// `false`, and does nothing else, if the value is already known.
    fn store_and_queue(
        &mut self,
        Told { message: value, hops }: Told,
        except: Option<NodeId>,
        ctx: &mut Context<'_, Flood>,
    ) -> bool {
        let (_, is_new) = self.durable.values.insert_cloned(&value);
        if !is_new {
            return false;
        }

        if self.neighbours(ctx).iter().any(|peer| Some(peer) != except) {
            // The first value of a batch starts the flush timer.
            if self.is_batch_empty() && self.batch > Span::ZERO {
                ctx.set_timer(Timer::Flush, self.batch);
            }
            let outgoing = Told { message: value.clone(), hops: hops.map(|hops| hops.saturating_add(1)) };
            self.pending.push((outgoing, except));
        }

        // A value without a hop count was sent as a repair somewhere on its way.
        ctx.emit(match hops {
            Some(hops) => Event::Delivered { value, hops },
            None => Event::Repaired { value },
        });
        true
    }

    /// Returns whether the next flush has nothing to send.
    #[inline]
    fn is_batch_empty(&self) -> bool {
        self.pending.is_empty() && self.needs_all_values.is_empty()
    }

    /// Flushes now if batching is off. With batching, [`Timer::Flush`] does it later.
    fn flush_unless_batching(&mut self, ctx: &mut Context<'_, Flood>) {
        if self.batch == Span::ZERO {
            self.flush(ctx);
        }
    }

    /// Sends each neighbour the values queued for it.
    /// A neighbour in `needs_all_values` gets all stored values instead.
    fn flush(&mut self, ctx: &mut Context<'_, Flood>) {
        if self.is_batch_empty() {
            return;
        }

        // Collect the messages first, because the list of neighbours borrows `self`, which sending changes.
        let mut outbox = std::mem::take(&mut self.outbox);
        for peer in self.neighbours(ctx).iter() {
            let pending = self.pending.iter().filter(|(_, except)| *except != Some(peer));
            let values: InlineList<Told> = if self.needs_all_values.contains(&peer) {
                self.all_values().collect()
            } else {
                pending.map(|(value, _)| value.clone()).collect()
            };

            if !values.is_empty() {
                outbox.push((peer, values));
            }
        }

        self.pending.clear();
        self.needs_all_values.clear();
        for (peer, values) in outbox.drain(..) {
            // A single value needs no splitting, which would allocate.
            if values.len() == 1 {
                self.send_values(peer, values, ctx);
            } else {
                for chunk in split_by_size(values) {
                    self.send_values(peer, chunk.into(), ctx);
                }
            }
        }

        self.outbox = outbox;
    }

    fn all_values(&self) -> impl Iterator<Item = Told> {
        self.durable.values.iter().map(|value| Told { message: value.clone(), hops: None })
    }

    /// Sends values in one message.
    /// If `retry` is set, gives it a sequence number and keeps a copy for retransmission.
    fn send_values(&mut self, peer: NodeId, values: InlineList<Told>, ctx: &mut Context<'_, Flood>) {
        self.tells_sent += 1;
        let Some(retry) = self.retry else {
            ctx.send(peer, Message::Tell { messages: values, receipt: None });
            return;
        };

        let seq = self.next_seq;
        self.next_seq += 1;
        let in_flight = self.unacked.queue_for(peer);
        // One timer covers all messages to a peer. It is already running if others are unacknowledged.
        if in_flight.is_empty() {
            ctx.set_timer(Timer::Retry(peer), retry);
        }
        in_flight.push_back(UnackedMessage { seq, sent_at: ctx.now(), values: values.clone() });

        let receipt = Receipt { disk: self.durable.disk.nonce(), numbers: InlineList::one(seq) };
        ctx.send(peer, Message::Tell { messages: values, receipt: Some(receipt) });
    }
}

/// Acknowledgements and retransmissions.
impl Flood {
    /// Handles an Ack. Stops the retry timer once the peer has acknowledged all messages.
    /// Unknown sequence numbers are ignored.
    fn handle_ack(&mut self, from: NodeId, seqs: &[u64], ctx: &mut Context<'_, Flood>) {
        if self.unacked.acknowledge(from, seqs) == AckOutcome::Emptied {
            ctx.cancel_timer(Timer::Retry(from));
        }
    }

    /// Retransmits unacknowledged messages to `peer`, merged into as few messages as possible, and sets the
    /// timer for the next retransmission.
    ///
    /// A message is included once it is half of `retry` old, so that more messages can be merged. The
    /// messages keep their sequence numbers, so a late Ack still counts.
    fn retransmit(&mut self, peer: NodeId, ctx: &mut Context<'_, Flood>) {
        let Some(retry) = self.retry else { return };
        let in_flight = self.unacked.queue_for(peer);
        let now = ctx.now();
        let disk = self.durable.disk.nonce();
        let min_age = Span::from_nanos(retry.as_nanos() / 2);
        let merged = merge_due_messages(in_flight, min_age, now);

        if let Some(earliest) = in_flight.iter().map(|unacked| unacked.sent_at).min() {
            ctx.set_timer(Timer::Retry(peer), (earliest + retry).since(now));
        }

        for MergedMessage { seqs, values } in merged {
            self.tells_sent += 1;
            let receipt = Some(Receipt { disk, numbers: seqs.into() });
            ctx.send(peer, Message::Tell { messages: values.into(), receipt });
        }
    }
}

/// Several unacknowledged messages that are retransmitted as one.
#[derive(Default)]
struct MergedMessage {
    seqs: Vec<u64>,
    values: Vec<Told>,
}

/// Merges the messages that were last sent at least `min_age` ago, and marks them as sent now.
/// Begins a new merged message whenever the values would exceed `MAX_TELL_BYTES`.
fn merge_due_messages(
    in_flight: &mut VecDeque<UnackedMessage>,
    min_age: Span,
    now: Time,
) -> Vec<MergedMessage> {
    let mut merged: Vec<MergedMessage> = Vec::new();
    let mut bytes_left = 0;
    for unacked in in_flight {
        // A message with a timestamp in the future was sent before this node's clock was set back.
        // Repeat it, too.
        let is_due = unacked.sent_at > now || unacked.sent_at + min_age <= now;
        if !is_due {
            continue;
        }
        unacked.sent_at = now;

        let size: usize = unacked.values.iter().map(encoded_size).sum();
        if size > bytes_left || merged.is_empty() {
            merged.push(MergedMessage::default());
            bytes_left = MAX_TELL_BYTES;
        }

        bytes_left = bytes_left.saturating_sub(size);
        if let Some(message) = merged.last_mut() {
            message.seqs.push(unacked.seq);
            message.values.extend_from_slice(&unacked.values);
        }
    }
    merged
}

/// Recovery after a restart.
impl Flood {
    /// Starts recovery: resends all stored values, and requests the neighbours' values if this node may have
    /// lost its disk.
    fn start_recovery(&mut self, ctx: &mut Context<'_, Flood>) {
        // The nonce and all sequence numbers stay below 2^53, because JSON readers that use floats would
        // round larger numbers. The first sequence number is below 2^52, which leaves room to count up.
        let nonce = ctx.rng().next_word() >> 11;
        let first_seq = ctx.rng().next_word() >> 12;
        self.next_seq = first_seq;

        // A disk that is blank after the start of the run may replace one that was lost.
        self.durable.disk = match self.durable.disk {
            Disk::Blank if ctx.now() == Time::ZERO => Disk::Complete(nonce),
            Disk::Blank => Disk::Recovering(nonce),
            disk => disk,
        };

        if let Disk::Recovering(_) = self.durable.disk {
            // Send Hello from a timer, because a host may announce the neighbours only after the start.
            ctx.set_timer(Timer::Hello, Span::ZERO);
        }

        if self.without != Some(Safeguard::TellAgain) {
            self.queue_all_for_neighbours(ctx);
        }
    }

    /// Queues all values for all neighbours, because it is unknown which values the neighbours have.
    fn queue_all_for_neighbours(&mut self, ctx: &mut Context<'_, Flood>) {
        if self.durable.values.is_empty() {
            return;
        }
        let neighbours: Vec<NodeId> = self.neighbours(ctx).iter().collect();
        for peer in neighbours {
            self.queue_all_values(peer, ctx);
        }
    }

    /// Queues all values for one neighbour. This replaces all unacknowledged messages to that neighbour.
    fn queue_all_values(&mut self, peer: NodeId, ctx: &mut Context<'_, Flood>) {
        if self.unacked.forget(peer) {
            ctx.cancel_timer(Timer::Retry(peer));
        }
        // If something is already queued, its flush also sends these values.
        if self.is_batch_empty() {
            ctx.set_timer(Timer::Flush, self.batch);
        }
        self.needs_all_values.insert(peer);
    }

    /// Sends Hello, which requests all values, to each neighbour that has not yet replied.
    /// Ends the recovery if all have replied.
    fn send_hellos(&mut self, ctx: &mut Context<'_, Flood>) {
        let (Some(retry), Disk::Recovering(disk)) = (self.retry, self.durable.disk) else { return };
        // Before the first Hello, no neighbour has replied.
        let silent_peers =
            self.awaiting_welcome.take().unwrap_or_else(|| self.neighbours(ctx).iter().collect());
        if silent_peers.is_empty() {
            self.durable.disk = Disk::Complete(disk);
            return;
        }

        for peer in &silent_peers {
            ctx.send(*peer, Message::Hello { disk });
        }

        ctx.set_timer(Timer::Hello, retry);
        self.awaiting_welcome = Some(silent_peers);
    }

    /// Replies to a Hello with Welcome, and resends all values unless the Hello is a duplicate.
    /// `disk` is the nonce of the peer's blank disk.
    /// Only a neighbour gets the values, and only if `retry` is set and the safeguard `Refill` is on.
    fn handle_hello(&mut self, from: NodeId, disk: u64, ctx: &mut Context<'_, Flood>) {
        ctx.send(from, Message::Welcome { disk });

        // Record the peer's disk. The Hello is a duplicate if the same disk was recorded before.
        let is_duplicate = self.durable.peer_disks.insert(from, disk) == Some(disk);
        let has_values = self.retry.is_some() && !self.durable.values.is_empty();
        let should_refill = has_values && !is_duplicate && self.without != Some(Safeguard::Refill);
        if should_refill && self.neighbours(ctx).contains(from) {
            self.queue_all_values(from, ctx);
        }
    }

    /// Records that `from` has answered this node's Hello, and ends the recovery once all neighbours have.
    /// Ignores a Welcome whose `disk` is not this node's current disk.
    fn handle_welcome(&mut self, from: NodeId, disk: u64, ctx: &mut Context<'_, Flood>) {
        let Disk::Recovering(own_disk) = self.durable.disk else { return };
        let Some(silent_peers) = &mut self.awaiting_welcome else { return };
        let was_awaited = disk == own_disk && silent_peers.remove(&from);
        if was_awaited && silent_peers.is_empty() {
            self.awaiting_welcome = None;
            self.durable.disk = Disk::Complete(own_disk);
            ctx.cancel_timer(Timer::Hello);
        }
    }
}

#[cfg(test)]
mod tests;
