//! One side of a TCP connection, after RFC 9293: the handshake, acknowledgements, retransmissions, resets and
//! the close.
//!
//! Sequence numbers count segments, not bytes. The windows of a [`Flow`] need to know what the program has
//! read, which the tracer does not. Without them, a segment is acknowledged once there is room for it, so a
//! peer that does not read still slows the sender down.

use std::collections::VecDeque;

use super::flow::{Flow, FlowHeader, MIN_FLIGHT_BYTES};
use super::packet::{Packet, PacketType};
use super::silence::Silence;
use super::split::Split;
use super::timers::{Awaited, Expiry, Timeouts, Timers};
use super::{Endpoints, Reuse, SocketEnd, SocketId, Written};

const MAX_UNACKED_BYTES: usize = 1 << 20;
const MAX_UNACKED_SEGMENTS: u64 = 1_024;

/// Number of received bytes outside the program's socket from which on no further segment is acknowledged.
const MAX_UNDELIVERED_BYTES: usize = 1 << 16;

/// Time after which Linux gives up asking for the hardware address of a neighbour (arp(7)).
const ARP_TIMEOUT_NANOS: u64 = 3_000_000_000;

/// What the options of a socket mean for its connection.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    pub timeouts: Timeouts,
    /// Whether close(2) resets the connection: SO_LINGER with a time of 0.
    pub resets_on_close: bool,
    pub reuse: Reuse,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// `Open` has been sent (SYN-SENT).
    Opening,
    /// The peer's `Open` has been answered (SYN-RECEIVED).
    Accepting,
    Established,
    /// All data has been sent and acknowledged, and the program reads no more.
    Finished,
    Failed(Failure),
}

/// The error that a program gets from a connection that has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    Refused,
    Reset,
    /// A reset has followed the peer's close.
    BrokenPipe,
    TimedOut,
    Unreachable,
}

#[derive(Debug)]
pub struct Connection<E> {
    pub endpoints: Endpoints,
    pub phase: Phase,
    pub settings: Settings,
    /// The program's socket.
    /// `None` until the program accepts the connection, and after the program has ended.
    pub socket: Option<SocketId>,
    /// `None` until the program accepts the connection, and after it has closed its socket.
    pub simulator_end: Option<E>,
    /// Whether the connection is an orphan: the program has closed its socket, or has shut down both
    /// directions.
    pub is_orphan: bool,
    /// Whether this side has called connect(2).
    pub has_opened: bool,
    /// Whether this side has sent its `Open` to an address that no host has.
    pub is_peer_missing: bool,
    /// When the program last sent data, unless data has arrived since.
    pub last_sent_at: Option<u64>,
    pub has_received_data: bool,
    /// Whether data has arrived or was acknowledged since the last exchange.
    pub(super) has_progressed: bool,
    pub flow: Option<Flow>,
    timers: Timers,
    silence: Option<Silence>,
    /// When [`exchange`](Connection::exchange) has to be called at the latest.
    pub(super) deadline: Option<u64>,

    pub initial_seq: u64,
    next_seq: u64,
    /// The data that has left the socket, but is in no segment yet.
    unsent: VecDeque<Vec<u8>>,
    unacked: VecDeque<Packet>,
    unacked_bytes: usize,
    pub has_sent_close: bool,
    /// Whether this side sent its `Close` before the peer's had arrived.
    /// That side remembers the connection (TIME-WAIT).
    pub has_closed_first: bool,

    /// Sequence number of the peer's next segment.
    expected_seq: u64,
    /// The segments that have arrived but are not acknowledged, by their sequence numbers.
    reorder_buffer: VecDeque<Packet>,
    /// Acknowledged data that the program's socket has not taken.
    undelivered: Vec<u8>,
    pub(super) split: Split,
    pub has_received_close: bool,
    has_delivered_close: bool,
    is_ack_pending: bool,
}

#[inline]
fn is_within_node((local, remote): Endpoints) -> bool {
    local.ip() == remote.ip() || remote.ip().is_loopback()
}

impl<E: SocketEnd> Connection<E> {
    /// Creates a connection, and sends the first segment of its handshake: the answer to `peer_open`, or
    /// without one an `Open`.
    pub fn new(
        endpoints: Endpoints,
        settings: Settings,
        flow: Option<Flow>,
        initial_seq: u64,
        peer_open: Option<&Packet>,
        outbox: &mut VecDeque<Packet>,
    ) -> Connection<E> {
        let (phase, handshake, expected_seq) = match peer_open {
            Some(open) => (Phase::Accepting, PacketType::Accept, open.seq + 1),
            None => (Phase::Opening, PacketType::Open, 0),
        };

        let mut connection = Connection {
            endpoints,
            phase,
            settings,
            socket: None,
            simulator_end: None,
            is_orphan: false,
            has_opened: peer_open.is_none(),
            is_peer_missing: false,
            last_sent_at: None,
            has_received_data: false,
            has_progressed: false,
            flow,
            timers: Timers::default(),
            silence: if is_within_node(endpoints) {
                None
            } else {
                settings.timeouts.silence.map(Silence::new)
            },
            deadline: None,
            initial_seq,
            next_seq: initial_seq,
            unsent: VecDeque::new(),
            unacked: VecDeque::new(),
            unacked_bytes: 0,
            has_sent_close: false,
            has_closed_first: false,
            expected_seq,
            reorder_buffer: VecDeque::new(),
            undelivered: Vec::new(),
            split: Split::default(),
            has_received_close: false,
            has_delivered_close: false,
            is_ack_pending: false,
        };

        if let Some(open) = peer_open {
            connection.note_timestamp(open);
        }
        connection.send(handshake, Vec::new(), outbox);
        connection
    }

    pub fn has_ended(&self) -> bool {
        matches!(self.phase, Phase::Finished | Phase::Failed(_))
    }

    /// Returns the number of bytes that the program has written, and that the peer has not acknowledged.
    pub fn outstanding_bytes(&self) -> usize {
        self.unacked_bytes + self.simulator_end.as_ref().map_or(0, E::unread_bytes)
    }

    /// Returns the number of retransmission timeouts since the last progress.
    pub(crate) fn count_timeouts(&self) -> u32 {
        self.timers.retransmit_count
    }

    pub fn is_all_acknowledged(&self) -> bool {
        self.unacked.is_empty()
    }

    /// Returns the number of bytes that have arrived, but are not yet in the program's socket.
    pub fn undelivered_bytes(&self) -> usize {
        self.undelivered.len() - self.split.held_bytes
    }

    /// Returns whether a program can still read the data of a packet.
    pub(crate) fn has_reader_for(&self, packet: &Packet) -> bool {
        !self.has_ended() && !self.is_orphan && self.is_ack_valid(packet)
    }

    /// Each connection has sequence numbers of its own, so this is false for the packets of an earlier one
    /// with the same endpoints.
    fn is_ack_valid(&self, packet: &Packet) -> bool {
        (self.initial_seq + 1..=self.next_seq).contains(&packet.ack)
    }

    /// Handles a packet from the peer (RFC 9293, 3.10.7). Its data reaches the program in the next exchange.
    pub(super) fn receive(&mut self, packet: Packet, now: u64, outbox: &mut VecDeque<Packet>) {
        self.set_clock(now);

        let is_ack_valid = self.is_ack_valid(&packet);
        let is_in_window =
            (self.expected_seq..=self.expected_seq + MAX_UNACKED_SEGMENTS).contains(&packet.seq);
        match (self.phase, packet.kind) {
            (Phase::Finished | Phase::Failed(_), _) => {}
            (Phase::Opening, PacketType::Reset) if is_ack_valid => {
                self.phase = Phase::Failed(Failure::Refused)
            }
            (Phase::Opening, PacketType::Reset) => {}
            // A simultaneous open.
            (Phase::Opening, PacketType::Open) => {
                self.phase = Phase::Accepting;
                self.expected_seq = packet.seq + 1;
                self.unacked[0].kind = PacketType::Accept;
                self.retransmit(1, outbox);
            }
            (_, PacketType::Reset) if packet.seq == self.expected_seq => {
                self.phase = Phase::Failed(match self.phase {
                    Phase::Accepting => Failure::Refused,
                    _ if self.has_received_close => Failure::BrokenPipe,
                    _ => Failure::Reset,
                });
            }
            // The reset may have overtaken data.
            // The peer answers the acknowledgement with another one (RFC 5961, 3.2).
            (_, PacketType::Reset) => self.is_ack_pending |= is_in_window,
            (Phase::Accepting, PacketType::Open) if packet.seq + 1 == self.expected_seq => {
                self.retransmit(1, outbox)
            }
            // If the peer has forgotten this connection, it answers the acknowledgement with a reset (RFC
            // 9293, 3.5.1).
            (_, PacketType::Open) => self.is_ack_pending = true,
            (Phase::Opening | Phase::Accepting, _) if !is_ack_valid => outbox.push_back(packet.to_reset()),
            (Phase::Opening, PacketType::Accept) => {
                self.expected_seq = packet.seq + 1;
                self.is_ack_pending = true;
                self.acknowledge(&packet, now, outbox);
            }
            (Phase::Opening, _) => {}
            (_, _) if !is_ack_valid => {}
            (_, kind) => {
                self.acknowledge(&packet, now, outbox);
                self.is_ack_pending |= kind != PacketType::Ack;
                if is_in_window && matches!(kind, PacketType::Data | PacketType::Close) {
                    self.last_sent_at = None;
                    self.has_received_data = true;
                    self.has_progressed = true;
                    if let Err(index) = self.reorder_buffer.binary_search_by_key(&packet.seq, |kept| kept.seq)
                    {
                        self.reorder_buffer.insert(index, packet);
                    }
                }
            }
        }
    }

    fn set_clock(&mut self, now: u64) {
        if let Some(flow) = &mut self.flow {
            flow.header.sent_at = now;
        }
    }

    fn note_timestamp(&mut self, packet: &Packet) {
        if let Some(flow) = &mut self.flow
            && packet.kind != PacketType::Ack
        {
            flow.header.echo = flow.header.echo.max(packet.flow.sent_at);
        }
    }

    /// Forgets the segments that a packet acknowledges, and repeats those that it shows to be lost.
    fn acknowledge(&mut self, packet: &Packet, now: u64, outbox: &mut VecDeque<Packet>) {
        self.phase = Phase::Established;
        self.timers.on_packet(now);
        if let Some(silence) = &mut self.silence {
            silence.on_packet();
        }

        let count = self.unacked.partition_point(|segment| segment.seq < packet.ack);
        let byte_count: usize = self.unacked.drain(..count).map(|segment| segment.data.len()).sum();
        self.unacked_bytes -= byte_count;
        self.has_progressed |= count > 0;
        let had_timed_out = count > 0 && self.timers.on_progress();

        let Some(flow) = &mut self.flow else {
            if had_timed_out {
                // The link works again, and the later segments were probably lost as well.
                self.retransmit(usize::MAX, outbox);
            }
            return;
        };

        if flow.take_report(packet.flow) && self.unacked.is_empty() {
            self.timers.on_progress();
        }
        if count > 0 {
            flow.note_acknowledged(byte_count, byte_count + self.unacked_bytes, packet.flow);
        }

        // A segment is lost if the peer has got a packet that was sent much later (RFC 8985). Those behind it
        // may wait at the peer, so they are repeated only once the first gap is closed.
        let limit = packet.flow.echo.saturating_sub(self.settings.timeouts.first_retransmit() / 2);
        let lost_count = self.unacked.iter().take_while(|segment| segment.flow.sent_at < limit).count();
        if count > 0 {
            self.retransmit(lost_count, outbox);
        } else if lost_count > 0 {
            flow.note_loss();
            self.retransmit(1, outbox);
        }
        self.note_timestamp(packet);
    }

    /// Moves data from and to the program, and sends what is due.
    /// Returns whether the program may see a change.
    pub(super) fn exchange(
        &mut self,
        now: u64,
        host_progress_at: Option<u64>,
        outbox: &mut VecDeque<Packet>,
    ) -> bool {
        self.set_clock(now);
        let mut has_changed = false;
        if self.phase == Phase::Established {
            has_changed = self.simulator_end.as_mut().is_some_and(E::allow_writes);
        }

        if !self.has_ended()
            && let Some(simulator_end) = self.simulator_end.take_if(|end| end.has_hung_up())
        {
            self.close(simulator_end, outbox);
        }

        if self.phase == Phase::Established {
            has_changed |= self.deliver(now, outbox);
        }

        if self.phase == Phase::Established {
            has_changed |= self.send_new_data(now, outbox);
            if self.has_sent_close && self.unacked.is_empty() && (self.is_orphan || self.has_delivered_close)
            {
                self.phase = Phase::Finished;
            }
        }

        self.is_ack_pending |= self.flow.as_ref().is_some_and(Flow::needs_report);
        if std::mem::take(&mut self.is_ack_pending) && !matches!(self.phase, Phase::Failed(_)) {
            outbox.push_back(self.build_packet(PacketType::Ack));
        }
        if self.is_peer_missing {
            self.settings.timeouts.connect = ARP_TIMEOUT_NANOS;
        }

        if let Some(expiry) = self.timers.expire(self.awaited(), &self.settings.timeouts, now) {
            self.handle_expiry(expiry, outbox);
        }
        if let Some(expiry) = self.watched_silence().and_then(|silence| silence.expire(now, host_progress_at))
        {
            self.handle_expiry(expiry, outbox);
        }

        // A split loses nothing: the program can read what was sent before a reset.
        if self.has_ended() && std::mem::take(&mut self.split).held_bytes > 0 {
            self.flush_undelivered();
        }

        let timer = self.timers.arm(self.awaited(), &self.settings.timeouts, now);
        let silence = self.watched_silence().map(|silence| silence.arm(now));
        self.deadline = timer.into_iter().chain(silence).chain(self.split.deadline).min();
        has_changed || (self.has_ended() && self.simulator_end.is_some())
    }

    fn watched_silence(&mut self) -> Option<&mut Silence> {
        if self.has_ended() { None } else { self.silence.as_mut() }
    }

    fn handle_expiry(&mut self, expiry: Expiry, outbox: &mut VecDeque<Packet>) {
        // A long segment may only wait in a queue. The echo of a probe tells, and costs the link little.
        let is_short = self.unacked.front().is_some_and(|segment| segment.data.len() < MIN_FLIGHT_BYTES);
        match expiry {
            Expiry::Retransmit if is_short || self.flow.is_none() => self.retransmit(1, outbox),
            Expiry::Probe if self.phase != Phase::Established => self.retransmit(1, outbox),
            Expiry::Retransmit | Expiry::Probe => outbox.push_back(self.build_packet(PacketType::Keepalive)),
            Expiry::GiveUp if self.is_peer_missing => self.phase = Phase::Failed(Failure::Unreachable),
            Expiry::GiveUp if self.unacked.is_empty() => self.reset(Failure::TimedOut, outbox),
            Expiry::GiveUp => self.phase = Phase::Failed(Failure::TimedOut),
        }
    }

    fn awaited(&self) -> Awaited {
        let lacks_room =
            !self.has_sent_close && self.flow.as_ref().is_some_and(|flow| flow.room_bytes() == 0);
        match self.phase {
            Phase::Accepting if self.socket.is_none() => Awaited::Accept,
            Phase::Opening | Phase::Accepting => Awaited::Connect,
            Phase::Established if !self.unacked.is_empty() && self.is_orphan => Awaited::OrphanAck,
            Phase::Established if !self.unacked.is_empty() => Awaited::Ack,
            Phase::Established if lacks_room => Awaited::Room,
            Phase::Established if !is_within_node(self.endpoints) => Awaited::Peer,
            Phase::Established | Phase::Finished | Phase::Failed(_) => Awaited::Nothing,
        }
    }

    /// Handles the program's close(2). If data is lost, the peer gets a reset (RFC 9293, 3.6.1).
    fn close(&mut self, mut simulator_end: E, outbox: &mut VecDeque<Packet>) {
        self.is_orphan = true;
        if self.phase != Phase::Established {
            self.phase = Phase::Failed(Failure::Reset);
            return;
        }

        while let Written::Bytes(data) = simulator_end.read() {
            self.unsent.push_back(data);
        }

        if simulator_end.has_left_data_unread()
            || !self.undelivered.is_empty()
            || self.settings.resets_on_close
        {
            // Linux would have sent this data when the program wrote it.
            while !self.is_window_full()
                && let Some(data) = self.unsent.pop_front()
            {
                self.send(PacketType::Data, data, outbox);
            }
            self.reset(Failure::Reset, outbox);
        }
    }

    /// Acknowledges segments in order while there is room, and writes their data to the program's socket.
    /// Returns whether it has changed.
    fn deliver(&mut self, now: u64, outbox: &mut VecDeque<Packet>) -> bool {
        self.split.expire(&self.undelivered, now);
        let mut has_changed = self.flush_undelivered();
        while self.can_take_next_segment()
            && let Some(segment) = self.reorder_buffer.pop_front()
        {
            if self.is_orphan && !segment.data.is_empty() {
                self.reset(Failure::Reset, outbox);
                break;
            }

            self.expected_seq += 1;
            self.is_ack_pending = true;
            self.has_received_close |= segment.kind == PacketType::Close;
            if let Some(flow) = &mut self.flow {
                flow.received_bytes += segment.data.len() as u64;
            }
            self.split.add(&segment.data, now);
            if self.undelivered.is_empty() {
                self.undelivered = segment.data;
            } else {
                self.undelivered.extend_from_slice(&segment.data);
            }
            has_changed |= self.flush_undelivered();
        }
        has_changed
    }

    /// Returns whether the next segment has arrived, and there is room for it.
    fn can_take_next_segment(&self) -> bool {
        let Some(segment) = self.reorder_buffer.front().filter(|first| first.seq == self.expected_seq) else {
            return false;
        };

        // Once its `Close` is acknowledged the peer may forget the connection, and reset it.
        // By then the socket must have all data.
        let is_close = segment.kind == PacketType::Close;
        let limit = if is_close && self.simulator_end.is_some() { 1 } else { MAX_UNDELIVERED_BYTES };
        self.undelivered.len() < limit
    }

    /// Writes to the program's socket what fits. Returns whether the socket has changed.
    pub fn flush_undelivered(&mut self) -> bool {
        let due_bytes = self.undelivered_bytes();
        let Some(simulator_end) = &mut self.simulator_end else { return false };
        let count = if due_bytes == 0 { 0 } else { simulator_end.write(&mut self.undelivered, due_bytes) };

        let delivers_close =
            self.undelivered.is_empty() && self.has_received_close && !self.has_delivered_close;
        if delivers_close {
            simulator_end.finish_writing();
            self.has_delivered_close = true;
        }
        count > 0 || delivers_close
    }

    /// Sends what the program has written, until the window is full.
    /// Returns whether that has made room in the program's socket.
    fn send_new_data(&mut self, now: u64, outbox: &mut VecDeque<Packet>) -> bool {
        let mut has_read = false;
        while !self.has_sent_close && !self.is_window_full() {
            let written = match (self.unsent.pop_front(), &mut self.simulator_end) {
                (Some(data), _) => Written::Bytes(data),
                (None, Some(simulator_end)) => simulator_end.read(),
                (None, None) if self.is_orphan => Written::End,
                (None, None) => Written::Nothing,
            };
            match written {
                Written::Bytes(mut data) => {
                    let max_bytes = self.flow.as_ref().map_or(usize::MAX, Flow::max_segment_bytes);
                    if data.len() > max_bytes {
                        self.unsent.push_front(data.split_off(max_bytes));
                    }
                    self.send(PacketType::Data, data, outbox);
                    has_read = !self.is_orphan;
                    self.last_sent_at = Some(now);
                }
                Written::End => {
                    self.has_sent_close = true;
                    self.has_closed_first = !self.has_received_close;
                    self.send(PacketType::Close, Vec::new(), outbox);
                }
                Written::Nothing => break,
            }
        }
        has_read
    }

    fn is_window_full(&self) -> bool {
        let max_bytes = self.flow.as_ref().map_or(MAX_UNACKED_BYTES, |flow| flow.max_flight_bytes);
        self.unacked.len() as u64 >= MAX_UNACKED_SEGMENTS || self.unacked_bytes >= max_bytes
    }

    /// Sends the oldest `count` unacknowledged segments again.
    fn retransmit(&mut self, count: usize, outbox: &mut VecDeque<Packet>) {
        for segment in self.unacked.iter_mut().take(count) {
            segment.ack = self.expected_seq;
            segment.flow = self.flow.as_mut().map_or_else(FlowHeader::default, Flow::report);
            outbox.push_back(segment.clone());
        }
    }

    /// Restarts the timers, after virtual time has been reset to 0.
    pub(super) fn reset_time(&mut self) {
        self.timers = Timers::default();
        self.last_sent_at = self.last_sent_at.map(|_| 0);
        self.deadline = self.timers.arm(self.awaited(), &self.settings.timeouts, 0);
    }

    /// Returns whether it has failed after a packet of its peer, which may then take it for established.
    pub(super) fn may_leave_peer_half_open(&self) -> bool {
        matches!(self.phase, Phase::Failed(_)) && self.expected_seq > 0 && !is_within_node(self.endpoints)
    }

    /// Aborts the connection, and sends the peer a reset.
    pub fn reset(&mut self, failure: Failure, outbox: &mut VecDeque<Packet>) {
        outbox.push_back(self.build_packet(PacketType::Reset));
        self.phase = Phase::Failed(failure);
    }

    /// Sends a new segment, and keeps it for retransmission until it is acknowledged.
    fn send(&mut self, kind: PacketType, data: Vec<u8>, outbox: &mut VecDeque<Packet>) {
        self.unacked_bytes += data.len();
        let segment = Packet { data, ..self.build_packet(kind) };
        self.next_seq += 1;
        self.is_ack_pending = false;
        self.unacked.push_back(segment.clone());
        outbox.push_back(segment);
    }

    pub(super) fn build_packet(&mut self, kind: PacketType) -> Packet {
        let (from, to) = self.endpoints;
        let flow = self.flow.as_mut().map_or_else(FlowHeader::default, Flow::report);
        Packet { kind, from, to, seq: self.next_seq, ack: self.expected_seq, flow, data: Vec::new() }
    }
}
