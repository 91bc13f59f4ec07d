//! The two windows of a connection: one for the bytes that the peer's program has not read, and one for the
//! bytes in flight. This module sends nothing, and has no timer.
//!
//! The second window follows the delay in the network's queues, as in RFC 6817, because a simulated queue
//! may be longer than any timeout. Echoed timestamps measure the round trip (RFC 7323).

/// Maximum number of bytes that one program has written and the other has not read.
const MAX_UNREAD_BYTES: u64 = 64 << 10;

/// Number of bytes that a new connection may have in flight (RFC 6928).
const INITIAL_FLIGHT_BYTES: usize = 14_600;
/// The lower bound of the bytes in flight, and of the limit on a segment.
pub(super) const MIN_FLIGHT_BYTES: usize = 1 << 10;
/// Maximum number of bytes in a segment.
pub const MAX_SEGMENT_BYTES: usize = 16 << 10;

/// The delay in queues above which a connection sends less. It is long, so that jitter does not reach it.
const MAX_QUEUE_NANOS: u64 = 400_000_000;

/// What a packet says about the windows. All is 0 on a connection without them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlowHeader {
    /// Number of bytes that the sender's program has read.
    pub read_bytes: u64,
    /// The time on the sender's clock.
    pub sent_at: u64,
    /// The latest `sent_at` that the sender had to acknowledge.
    pub echo: u64,
}

#[derive(Debug)]
pub struct Flow {
    /// The header of the next packet.
    pub(super) header: FlowHeader,
    /// The `read_bytes` that the peer was told last.
    reported_bytes: u64,
    pub(super) received_bytes: u64,
    written_bytes: u64,
    peer_read_bytes: u64,
    pub(super) max_flight_bytes: usize,
    min_round_trip_nanos: u64,
}

impl Flow {
    pub fn new(now: u64) -> Flow {
        Flow {
            header: FlowHeader { sent_at: now, ..FlowHeader::default() },
            reported_bytes: 0,
            received_bytes: 0,
            written_bytes: 0,
            peer_read_bytes: 0,
            max_flight_bytes: INITIAL_FLIGHT_BYTES,
            min_round_trip_nanos: u64::MAX,
        }
    }

    /// Returns the number of bytes that the program may write.
    #[inline]
    pub fn room_bytes(&self) -> usize {
        (MAX_UNREAD_BYTES + self.peer_read_bytes - self.written_bytes) as usize
    }

    #[inline]
    pub fn note_write(&mut self, byte_count: usize) {
        self.written_bytes += byte_count as u64;
    }

    #[inline]
    pub fn note_read(&mut self, byte_count: usize) {
        self.header.read_bytes += byte_count as u64;
    }

    /// Returns whether the peer must learn of new room, because it has none or would soon have none.
    #[inline]
    pub(super) fn needs_report(&self) -> bool {
        let new_room = self.header.read_bytes - self.reported_bytes;
        let is_peer_waiting = self.received_bytes - self.reported_bytes >= MAX_UNREAD_BYTES;
        new_room >= MAX_UNREAD_BYTES / 4 || (is_peer_waiting && new_room > 0)
    }

    /// Returns the header of a packet that is sent now.
    #[inline]
    pub(super) fn report(&mut self) -> FlowHeader {
        self.reported_bytes = self.header.read_bytes;
        self.header
    }

    /// Returns whether a header of the peer has made room.
    #[inline]
    pub(super) fn take_report(&mut self, header: FlowHeader) -> bool {
        let before = self.peer_read_bytes;
        self.peer_read_bytes = header.read_bytes.clamp(before, self.written_bytes);
        self.peer_read_bytes > before
    }

    /// Doubles or halves the bytes in flight in the course of each round trip.
    /// `flight_bytes` includes the `byte_count` that is acknowledged.
    #[inline]
    pub(super) fn note_acknowledged(&mut self, byte_count: usize, flight_bytes: usize, header: FlowHeader) {
        let round_trip = self.header.sent_at.saturating_sub(header.echo);
        self.min_round_trip_nanos = self.min_round_trip_nanos.min(round_trip);
        if round_trip - self.min_round_trip_nanos > MAX_QUEUE_NANOS {
            self.limit_flight(self.max_flight_bytes.saturating_sub(byte_count / 2));
        } else if 2 * flight_bytes >= self.max_flight_bytes {
            // A window that is hardly used proves nothing about the link (RFC 7661).
            self.limit_flight(self.max_flight_bytes + byte_count);
        }
    }

    pub(super) fn note_loss(&mut self) {
        self.limit_flight(self.max_flight_bytes / 2);
    }

    /// Returns the maximum length of the next segment. On a slow link it is short, so that some arrive soon.
    #[inline]
    pub(super) fn max_segment_bytes(&self) -> usize {
        (self.max_flight_bytes / 4).clamp(MIN_FLIGHT_BYTES, MAX_SEGMENT_BYTES)
    }

    #[inline]
    fn limit_flight(&mut self, byte_count: usize) {
        self.max_flight_bytes = byte_count.clamp(MIN_FLIGHT_BYTES, MAX_UNREAD_BYTES as usize);
    }
}
