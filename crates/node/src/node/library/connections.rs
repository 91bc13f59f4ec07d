//! Reliable connections between nodes, over a network that loses, delays and duplicates messages.
//!
//! As with TCP, messages arrive once and in order, or both ends learn that the connection is broken.
//! Acknowledgements and retransmissions are ordinary messages, so they count in figures.
//!
//! Each endpoint picks a random connection id, and frames carry both ids.
//! The ids identify stale frames, such as those from before a restart.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::{Context, Node};

/// A message of a connection. It is the [`Node::Message`] of a node with [`Connections`], or a part of it
/// if that type implements `From<Frame>`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Frame<M> {
    /// One message of the application.
    Data {
        /// The ids that identify the connection.
        ends: Ends,
        /// Sequence number, from 0.
        number: u64,
        /// The content.
        content: M,
    },
    /// A cumulative acknowledgement. Also sent as a keep-alive on an idle connection.
    Ack {
        /// The ids that identify the connection.
        ends: Ends,
        /// Number of messages received in order, which is also the next expected sequence number.
        received: u64,
    },
    /// Ends a connection.
    Close {
        /// The ids that identify the connection.
        ends: Ends,
    },
}

/// The random connection ids of the two endpoints.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Ends {
    /// The id that the sender of the frame chose.
    sender: u64,
    /// The id that the receiver chose, if the sender knows it.
    receiver: Option<u64>,
}

/// The result of receiving a frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Arrival<M> {
    /// The next message of the connection.
    Content(M),
    /// The connection is broken. Messages that were sent and not confirmed may be lost.
    Broken,
}

/// The reliable connections of a node. The first message to a peer opens a connection.
///
/// ```
/// # use rumormill_node::{NodeId, library::{Arrival, Connections, Frame, Packet}, node::{Context, Node}};
/// # fn example<N: Node<Message = Frame<Packet>>>(
/// #     connections: &mut Connections<Packet>, ctx: &mut Context<'_, N>, timer: N::Timer, peer: NodeId, packet: Packet, frame: Frame<Packet>,
/// # ) {
/// // The node has `type Message = Frame<Packet>`. In `start`, and whenever the timer fires:
/// for peer in connections.tick(ctx, timer) { /* the connection is broken */ }
/// // Instead of `ctx.send`:
/// connections.send(ctx, peer, packet);
/// // In `on_message`:
/// for arrival in connections.receive(ctx, peer, frame) {
///     match arrival {
///         Arrival::Content(packet) => { /* pass it to the library */ }
///         Arrival::Broken => { /* tell the library */ }
///     }
/// }
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Connections<M> {
    timeout: Span,
    has_monotonic_clock: bool,
    peers: BTreeMap<NodeId, Connection<M>>,
    /// For each peer, the connection id that it used in the last closed connection.
    /// Late frames with that id must not open a new one.
    closed_ids: BTreeMap<NodeId, u64>,
}

/// One end of a connection.
#[derive(Clone, Debug)]
struct Connection<M> {
    local_id: u64,
    remote_id: Option<u64>,
    /// Sequence number of the first message in `unacked`.
    acked: u64,
    unacked: VecDeque<Outgoing<M>>,
    /// Next expected sequence number.
    received: u64,
    /// Reorder buffer, by sequence number.
    out_of_order: BTreeMap<u64, M>,
    /// When the last frame from the peer arrived.
    received_at: Time,
    /// When this node last sent a frame to the peer.
    sent_at: Time,
}

/// An unacknowledged message, kept for retransmission.
#[derive(Clone, Debug)]
struct Outgoing<M> {
    content: M,
    first_sent: Time,
    last_sent: Time,
}

/// Number of retransmission ticks per connection timeout.
const TICKS_PER_TIMEOUT: u64 = 10;

/// Number of ticks without a sent frame after which a keep-alive is sent.
const TICKS_PER_KEEP_ALIVE: u64 = 3;

impl<M: Clone> Connections<M> {
    /// Returns an empty set of connections. A connection is broken if the peer is silent for `timeout`.
    pub fn new(timeout: Span) -> Connections<M> {
        Connections {
            timeout,
            has_monotonic_clock: false,
            peers: BTreeMap::new(),
            closed_ids: BTreeMap::new(),
        }
    }

    /// Measures timeouts with [`Context::monotonic_now`], so that a jump of the node's clock neither breaks a
    /// connection nor delays a retransmission.
    #[must_use]
    pub fn with_monotonic_clock(self) -> Connections<M> {
        Connections { has_monotonic_clock: true, ..self }
    }

    fn read_clock<N: Node>(&self, ctx: &Context<'_, N>) -> Time {
        if self.has_monotonic_clock { ctx.monotonic_now() } else { ctx.now() }
    }

    /// Iterates over the peers to which a connection is open.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> {
        self.peers.keys().copied()
    }

    /// Sends a message, and opens a connection if there is none.
    pub fn send<N: Node<Message: From<Frame<M>>>>(
        &mut self,
        ctx: &mut Context<'_, N>,
        to: NodeId,
        content: M,
    ) {
        let now = self.read_clock(ctx);
        let connection =
            self.peers.entry(to).or_insert_with(|| Connection::new(ctx.rng().next_word(), None, now));
        let number = connection.acked + connection.unacked.len() as u64;
        connection.unacked.push_back(Outgoing { content: content.clone(), first_sent: now, last_sent: now });
        connection.sent_at = now;
        ctx.send(to, Frame::Data { ends: connection.ends(), number, content }.into());
    }

    /// Ends a connection. The peer learns that it is broken.
    pub fn close<N: Node<Message: From<Frame<M>>>>(&mut self, ctx: &mut Context<'_, N>, peer: NodeId) {
        if let Some(ends) = self.remove(peer) {
            ctx.send(peer, Frame::Close { ends }.into());
        }
    }

    /// Removes a connection, remembers it as closed, and returns its connection ids.
    fn remove(&mut self, peer: NodeId) -> Option<Ends> {
        let connection = self.peers.remove(&peer)?;
        if let Some(remote_id) = connection.remote_id {
            self.closed_ids.insert(peer, remote_id);
        }
        Some(connection.ends())
    }

    /// Processes a frame. Returns the messages that can now be delivered in order, and [`Arrival::Broken`] if
    /// a connection broke.
    /// Data is acknowledged, and may open a new connection. Any other data or acknowledgement of an unknown
    /// connection is answered with `Close`.
    pub fn receive<N: Node<Message: From<Frame<M>>>>(
        &mut self,
        ctx: &mut Context<'_, N>,
        from: NodeId,
        frame: Frame<M>,
    ) -> Vec<Arrival<M>> {
        let (Frame::Data { ends, .. } | Frame::Ack { ends, .. } | Frame::Close { ends }) = frame;
        let now = self.read_clock(ctx);
        let mut arrivals = Vec::new();
        let is_known = self.peers.get(&from).is_some_and(|connection| connection.accepts(ends));
        if matches!(frame, Frame::Close { .. }) {
            if is_known {
                self.remove(from);
                arrivals.push(Arrival::Broken);
            }
            return arrivals;
        }

        if !is_known {
            // Data opens a connection if its sender knows no id of this node yet, unless it is a late frame
            // of the connection that was closed last.
            let opens_connection = matches!(frame, Frame::Data { .. })
                && ends.receiver.is_none()
                && self.closed_ids.get(&from) != Some(&ends.sender);
            if !opens_connection {
                // The frame belongs to a connection that this node no longer has, so `Close` returns its ids,
                // swapped. If the peer knew no id of this node, 0 is a placeholder.
                let ends = Ends { sender: ends.receiver.unwrap_or(0), receiver: Some(ends.sender) };
                ctx.send(from, Frame::Close { ends }.into());
                return arrivals;
            }

            // The new connection replaces any existing one.
            if self.remove(from).is_some() {
                arrivals.push(Arrival::Broken);
            }
            let connection = Connection::new(ctx.rng().next_word(), Some(ends.sender), now);
            self.peers.insert(from, connection);
        }

        let connection = self.peers.get_mut(&from).expect("the connection is known or new");
        connection.remote_id = Some(ends.sender);
        connection.received_at = now;
        match frame {
            Frame::Data { number, content, .. } => {
                arrivals.extend(connection.reassemble(number, content).into_iter().map(Arrival::Content));
                connection.sent_at = now;
                ctx.send(from, Frame::Ack { ends: connection.ends(), received: connection.received }.into());
            }
            Frame::Ack { received, .. } => connection.handle_ack(received),
            Frame::Close { .. } => {}
        }
        arrivals
    }

    /// Closes connections that timed out, retransmits unacknowledged messages, and sends keep-alives.
    /// Sets `timer` for the next call, and returns the peers whose connections timed out.
    pub fn tick<N: Node<Message: From<Frame<M>>>>(
        &mut self,
        ctx: &mut Context<'_, N>,
        timer: N::Timer,
    ) -> Vec<NodeId> {
        let now = self.read_clock(ctx);
        let tick = Span::from_nanos((self.timeout.as_nanos() / TICKS_PER_TIMEOUT).max(1));
        let keep_alive_interval = Span::from_nanos(tick.as_nanos() * TICKS_PER_KEEP_ALIVE);
        ctx.set_timer(timer, tick);

        let broken = self.peers.iter().filter(|(_, connection)| connection.has_timed_out(now, self.timeout));
        let broken: Vec<NodeId> = broken.map(|(peer, _)| *peer).collect();
        for peer in &broken {
            self.close(ctx, *peer);
        }

        for (peer, connection) in &mut self.peers {
            let ends = connection.ends();
            let first_seq = connection.acked;
            for (number, outgoing) in (first_seq..).zip(&mut connection.unacked) {
                if now.since(outgoing.last_sent) >= tick {
                    outgoing.last_sent = now;
                    connection.sent_at = now;
                    ctx.send(*peer, Frame::Data { ends, number, content: outgoing.content.clone() }.into());
                }
            }

            // Keep-alive: without it, an idle connection would time out.
            if connection.remote_id.is_some() && now.since(connection.sent_at) >= keep_alive_interval {
                connection.sent_at = now;
                ctx.send(*peer, Frame::Ack { ends, received: connection.received }.into());
            }
        }
        broken
    }
}

impl<M> Connection<M> {
    fn new(random_word: u64, remote_id: Option<u64>, now: Time) -> Connection<M> {
        Connection {
            // Keep 53 bits, so that the id is exact in JSON parsers that use `f64`.
            local_id: random_word >> 11,
            remote_id,
            acked: 0,
            unacked: VecDeque::new(),
            received: 0,
            out_of_order: BTreeMap::new(),
            received_at: now,
            sent_at: now,
        }
    }

    /// Returns whether the peer has been silent, or a message unacknowledged, for longer than `timeout`.
    fn has_timed_out(&self, now: Time, timeout: Span) -> bool {
        now.since(self.received_at) > timeout
            || self.unacked.front().is_some_and(|oldest| now.since(oldest.first_sent) > timeout)
    }

    fn ends(&self) -> Ends {
        Ends { sender: self.local_id, receiver: self.remote_id }
    }

    /// Returns whether a frame with these ids belongs to this connection. An id that is still unknown matches
    /// any, so if both nodes open a connection at the same time, the two become one.
    fn accepts(&self, ends: Ends) -> bool {
        self.remote_id.is_none_or(|remote_id| remote_id == ends.sender)
            && ends.receiver.is_none_or(|receiver| receiver == self.local_id)
    }

    /// Adds a message to the reorder buffer, and returns the messages that can now be delivered in order.
    fn reassemble(&mut self, seq: u64, content: M) -> Vec<M> {
        // A lower number is a duplicate of a message that was already delivered.
        if seq >= self.received {
            self.out_of_order.insert(seq, content);
        }
        let mut ready = Vec::new();
        while let Some(content) = self.out_of_order.remove(&self.received) {
            self.received += 1;
            ready.push(content);
        }
        ready
    }

    /// Drops the buffered messages that a cumulative acknowledgement covers.
    fn handle_ack(&mut self, received: u64) {
        while self.acked < received && self.unacked.pop_front().is_some() {
            self.acked += 1;
        }
    }
}
