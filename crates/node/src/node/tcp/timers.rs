//! When a TCP connection retransmits, probes its peer, or gives up, as in tcp(7).
//!
//! Limits apply to the sum of the timeouts that have expired, not to the clock.
//! So a node that resumes after a pause first reads the acknowledgements that have waited for it.

use super::NANOS_PER_SECOND;

/// The first retransmission timeout. It doubles after each retransmission.
const INITIAL_RETRANSMIT_NANOS: u64 = NANOS_PER_SECOND * 2 / 5;
/// The cap on the retransmission timeout.
/// It is low, so that connections recover while a cluster settles after its faults.
const MAX_RETRANSMIT_NANOS: u64 = 8 * INITIAL_RETRANSMIT_NANOS;

/// Time without a reply after which a listener gives up a handshake (`tcp_synack_retries`).
const ACCEPT_TIMEOUT_NANOS: u64 = 63 * NANOS_PER_SECOND;
/// Time without a reply after which an established connection fails (`tcp_retries2`).
const DATA_TIMEOUT_NANOS: u64 = 925 * NANOS_PER_SECOND;
/// Time without a reply after which a connection is given up that the program has closed
/// (`tcp_orphan_retries`).
const ORPHAN_TIMEOUT_NANOS: u64 = 102 * NANOS_PER_SECOND;
/// Time after which a closed connection is given up whose peer replies, but does not read.
const ORPHAN_STALL_NANOS: u64 = 340 * NANOS_PER_SECOND;

/// The multiple of its limit on silence for which a connection with a live host may make no progress.
pub(super) const STALL_FACTOR: u64 = 10;

/// The timeouts that socket options set, in nanoseconds.
#[derive(Clone, Copy, Debug)]
pub struct Timeouts {
    pub connect: u64,
    /// TCP_USER_TIMEOUT: how long data may stay unacknowledged, or the peer's window may stay full.
    pub unacknowledged: Option<u64>,
    pub keepalive: Option<Keepalive>,
    /// How long the peer may leave all packets unanswered. Only byte streams have this.
    pub silence: Option<u64>,
}

impl Timeouts {
    /// Returns the first retransmission timeout.
    #[inline]
    pub(super) fn first_retransmit(&self) -> u64 {
        self.silence.map_or(INITIAL_RETRANSMIT_NANOS, |limit| INITIAL_RETRANSMIT_NANOS.min(limit / 10))
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Keepalive {
    pub idle_nanos: u64,
    pub interval_nanos: u64,
    pub probe_count: u64,
}

/// What a connection waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Awaited {
    /// The end of a handshake that the program has begun.
    Connect,
    /// The end of a handshake that the peer has begun.
    Accept,
    Ack,
    /// An acknowledgement, after the program has closed its socket.
    OrphanAck,
    /// A report that the peer has read data. It may be lost, so the writer asks again.
    Room,
    /// Any sign of life, on an idle connection to another node.
    Peer,
    Nothing,
}

/// What a connection does when its timer expires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Expiry {
    Retransmit,
    Probe,
    GiveUp,
}

#[derive(Debug, Default)]
pub(super) struct Timers {
    /// The deadline of the running retransmission timer, and its length.
    retransmission: Option<(u64, u64)>,
    /// Number of retransmissions since the last new acknowledgement.
    pub(super) retransmit_count: u32,
    /// Sum of the expired retransmission timeouts since the last new acknowledgement.
    stalled_nanos: u64,
    /// Sum of the expired retransmission timeouts since the peer's last packet.
    silent_nanos: u64,
    /// Time of the peer's last packet, or of the last probe if that is later.
    idle_since: u64,
    /// Number of probes since the peer's last packet.
    probe_count: u64,
}

impl Timers {
    #[inline]
    pub(super) fn on_packet(&mut self, now: u64) {
        self.silent_nanos = 0;
        self.idle_since = now;
        self.probe_count = 0;
    }

    /// Stops the retransmission timer after a new acknowledgement. Returns whether it had expired.
    #[inline]
    pub(super) fn on_progress(&mut self) -> bool {
        self.retransmission = None;
        self.stalled_nanos = 0;
        std::mem::take(&mut self.retransmit_count) > 0
    }

    /// Returns the next deadline. Starts the retransmission timer if it is needed and does not run.
    #[inline]
    pub(super) fn arm(&mut self, awaited: Awaited, timeouts: &Timeouts, now: u64) -> Option<u64> {
        match awaited {
            Awaited::Nothing => None,
            Awaited::Peer => {
                let Keepalive { idle_nanos, interval_nanos, .. } = timeouts.keepalive?;
                Some(self.idle_since + if self.probe_count == 0 { idle_nanos } else { interval_nanos })
            }
            Awaited::Connect | Awaited::Accept | Awaited::Ack | Awaited::OrphanAck | Awaited::Room => {
                let backoff =
                    (timeouts.first_retransmit() << self.retransmit_count.min(8)).min(MAX_RETRANSMIT_NANOS);
                let length = backoff.min(self.nanos_left(awaited, timeouts));
                Some(self.retransmission.get_or_insert((now + length, length)).0)
            }
        }
    }

    /// Returns what to do if the deadline has passed.
    #[inline]
    pub(super) fn expire(&mut self, awaited: Awaited, timeouts: &Timeouts, now: u64) -> Option<Expiry> {
        self.arm(awaited, timeouts, now).filter(|deadline| *deadline <= now)?;
        if let Some((_, length)) = self.retransmission.take() {
            self.retransmit_count += 1;
            // Only TCP_USER_TIMEOUT limits the wait for a peer that answers, but does not read.
            if awaited != Awaited::Room || timeouts.unacknowledged.is_some() {
                self.stalled_nanos += length;
            }
            self.silent_nanos += length;
            return Some(if self.nanos_left(awaited, timeouts) == 0 {
                Expiry::GiveUp
            } else {
                Expiry::Retransmit
            });
        }

        let Keepalive { idle_nanos, interval_nanos, probe_count } = timeouts.keepalive?;
        // TCP_USER_TIMEOUT replaces the number of probes.
        let is_dead = match timeouts.unacknowledged {
            Some(limit) => self.probe_count > 0 && idle_nanos + self.probe_count * interval_nanos >= limit,
            None => self.probe_count >= probe_count,
        };

        self.idle_since = now;
        self.probe_count += 1;
        Some(if is_dead { Expiry::GiveUp } else { Expiry::Probe })
    }

    /// Returns how much longer the connection retransmits.
    #[inline]
    fn nanos_left(&self, awaited: Awaited, timeouts: &Timeouts) -> u64 {
        // A peer that answers probes but never gets the data is not silent.
        let stall_limit = timeouts.silence.map(|limit| limit.saturating_mul(STALL_FACTOR));
        let user_timeout = timeouts.unacknowledged.or(stall_limit).unwrap_or(u64::MAX);
        let (max_silent, max_stalled) = match awaited {
            Awaited::Connect => (u64::MAX, timeouts.connect.min(user_timeout)),
            Awaited::Accept => (u64::MAX, ACCEPT_TIMEOUT_NANOS),
            Awaited::OrphanAck => (ORPHAN_TIMEOUT_NANOS, ORPHAN_STALL_NANOS.min(user_timeout)),
            Awaited::Ack | Awaited::Room | Awaited::Peer | Awaited::Nothing => {
                (timeouts.unacknowledged.unwrap_or(DATA_TIMEOUT_NANOS), user_timeout)
            }
        };

        max_silent.saturating_sub(self.silent_nanos).min(max_stalled.saturating_sub(self.stalled_nanos))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: Timeouts =
        Timeouts { connect: 127 * NANOS_PER_SECOND, unacknowledged: None, keepalive: None, silence: None };

    /// Returns the seconds after which a connection gives up whose peer is silent.
    fn seconds_until_timeout(awaited: Awaited, timeouts: Timeouts) -> Option<u64> {
        let mut timers = Timers::default();
        let mut now = 0;
        while timers.expire(awaited, &timeouts, now) != Some(Expiry::GiveUp) {
            now = timers.arm(awaited, &timeouts, now)?;
        }
        Some(now / NANOS_PER_SECOND)
    }

    #[test]
    fn a_silent_peer_is_given_up_after_the_times_of_linux() {
        let [idle_nanos, interval_nanos] = [7_200, 75].map(|seconds| seconds * NANOS_PER_SECOND);
        let probing =
            Timeouts { keepalive: Some(Keepalive { idle_nanos, interval_nanos, probe_count: 9 }), ..PLAIN };
        let impatient = Timeouts { unacknowledged: Some(5 * NANOS_PER_SECOND), ..probing };
        assert_eq!(seconds_until_timeout(Awaited::Connect, PLAIN), Some(127));
        assert_eq!(seconds_until_timeout(Awaited::Ack, PLAIN), Some(925));
        assert_eq!(seconds_until_timeout(Awaited::OrphanAck, PLAIN), Some(102));
        assert_eq!(seconds_until_timeout(Awaited::Peer, PLAIN), None);
        assert_eq!(seconds_until_timeout(Awaited::Peer, probing), Some(7_200 + 9 * 75));
        assert_eq!(seconds_until_timeout(Awaited::Connect, impatient), Some(5));
        assert_eq!(seconds_until_timeout(Awaited::Ack, impatient), Some(5));
        assert_eq!(seconds_until_timeout(Awaited::Peer, impatient), Some(7_200 + 75));
    }

    #[test]
    fn a_pause_counts_as_one_timeout() {
        let mut timers = Timers::default();
        let timeouts = Timeouts { unacknowledged: Some(NANOS_PER_SECOND), ..PLAIN };
        timers.arm(Awaited::Ack, &timeouts, 0);
        assert_eq!(timers.expire(Awaited::Ack, &timeouts, 60 * NANOS_PER_SECOND), Some(Expiry::Retransmit));
    }
}
