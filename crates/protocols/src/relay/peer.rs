//! The state that a relay node keeps for each peer. This module knows neither messages nor the network.

use rumormill_node::base::hash::IndexMap;
use rumormill_node::time::{Span, Time};

use super::stream::StreamId;
use super::vector::VersionVector;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct RelayPeer {
    /// The nonce (random id) of the peer's disk, from its last message.
    disk: Option<u64>,
    /// The nonces of disks that the peer seems to have lost, each with the id of this node's first query
    /// after the loss.
    lost_disks: IndexMap<u64, u64>,
    /// The values that the peer has reported having.
    pub(super) known: VersionVector,
    /// The values that should be on their way to the peer, from this node or another one.
    /// They may have been lost.
    pub(super) sent: VersionVector,
    /// The values that this node has told the peer it has. Those messages may have been lost.
    pub(super) reported: VersionVector,
    /// The total number of values that the peer has reported.
    pub(super) value_count: u64,
    /// The stream lengths that the peer must acknowledge before the running timeout expires.
    /// Empty if no timeout is running.
    pub(super) awaiting_ack: Vec<(StreamId, u64)>,
    /// The id of the query that the peer has not answered.
    pub(super) open_query: Option<u64>,
    pub(super) status: PeerStatus,
    /// Whether the peer has named this node as its hub.
    pub(super) is_follower: bool,
    /// Whether a delayed acknowledgement to the peer is scheduled.
    pub(super) has_ack_timer: bool,
    /// The last clock reading that the peer sent, as (the peer's time, this node's time at its arrival).
    pub(super) last_clock: Option<(Time, Time)>,
}

/// Whether a peer is assumed to be up and reachable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum PeerStatus {
    #[default]
    Trusted,
    /// The peer has missed a timeout.
    /// Only an answer to a query clears the suspicion, because only that proves both directions of the link.
    Suspect {
        /// The id of the first query after the timeout. Answers to earlier queries do not count.
        first_query_id: u64,
        /// Time between two probes.
        backoff: Span,
        /// Whether the peer is being probed. This node probes only peers that could be its hub or follower.
        is_probed: bool,
    },
}

/// How the disk named in a message relates to earlier messages of the peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DiskChange {
    /// The same disk as in the last message, or the first disk.
    Same,
    /// The disk differs from that in the last message, so the record of the peer's values is reset.
    Replaced,
    /// A disk that the peer seems to have lost.
    Lost,
}

impl RelayPeer {
    pub(super) fn is_suspect(&self) -> bool {
        matches!(self.status, PeerStatus::Suspect { .. })
    }

    /// Records the disk named in a message of the peer, and resets the peer's state if the disk is new.
    ///
    /// Messages from a lost disk may arrive late, and nonces have no order. So an earlier disk counts as
    /// current again only if the message answers a query that was sent after the change.
    /// `answered_query` is the query that the message answers, if any. `next_query_id` is the id that this
    /// node's next query will have.
    pub(super) fn record_disk(
        &mut self,
        disk: u64,
        answered_query: Option<u64>,
        next_query_id: u64,
    ) -> DiskChange {
        if let Some(&first_query_id) = self.lost_disks.get(&disk) {
            // Only the answer to a query from after the loss proves that the disk still exists.
            let is_revived = answered_query.is_some_and(|id| (first_query_id..next_query_id).contains(&id));
            if !is_revived {
                return DiskChange::Lost;
            }
        }

        match self.disk.replace(disk) {
            Some(old_disk) if old_disk != disk => {
                // Forget everything about the peer except its status and its lost disks, which now include
                // the old one.
                let RelayPeer { mut lost_disks, status, .. } = std::mem::take(self);
                lost_disks.swap_remove(&disk);
                lost_disks.insert(old_disk, next_query_id);
                *self = RelayPeer { disk: Some(disk), lost_disks, status, ..RelayPeer::default() };
                DiskChange::Replaced
            }
            _ => DiskChange::Same,
        }
    }

    /// Whether the peer's last message named this disk.
    #[cfg(test)]
    pub(super) fn is_latest_disk(&self, disk: u64) -> bool {
        self.disk == Some(disk)
    }

    /// Returns how many values of a stream the peer has, assuming that all messages to it arrive.
    pub(super) fn assumed_len(&self, id: StreamId) -> u64 {
        self.known.len_of(id).max(self.sent.len_of(id))
    }

    /// Whether this node has values that the peer has neither reported nor been sent.
    pub(super) fn is_behind(&self, own_lengths: &VersionVector) -> bool {
        own_lengths.ahead_of([&self.known, &self.sent]).next().is_some()
    }

    /// Whether the peer is owed an acknowledgement: both nodes have values that this node has not yet
    /// reported to the peer.
    pub(super) fn needs_acknowledgement(&self, own_lengths: &VersionVector) -> bool {
        own_lengths.both_exceed(&self.known, &self.reported)
    }

    /// Like [`Self::needs_acknowledgement`], but for one stream, of which this node has `length` values.
    pub(super) fn needs_acknowledgement_of(&self, id: StreamId, length: u64) -> bool {
        length.min(self.known.len_of(id)) > self.reported.len_of(id)
    }

    /// Whether the peer has values that this node lacks, or may have: its `value_count` exceeds the sum of
    /// the stream lengths it reported.
    pub(super) fn is_ahead(&self, own_lengths: &VersionVector) -> bool {
        !own_lengths.covers(&self.known) || self.known.sum() < self.value_count
    }

    /// Returns the streams with sent but unacknowledged values, each with the length that was sent.
    pub(super) fn unacked_lengths(&self) -> Vec<(StreamId, u64)> {
        self.sent.ahead_of([&self.known]).collect()
    }

    /// Whether the peer has acknowledged every stream length in `awaiting_ack`.
    pub(super) fn has_acknowledged_all(&self) -> bool {
        self.awaiting_ack.iter().all(|(id, length)| self.known.len_of(*id) >= *length)
    }

    /// Assumes that no message to the peer has arrived.
    pub(super) fn assume_messages_lost(&mut self) {
        self.sent.clear();
        self.reported.clear();
        self.awaiting_ack.clear();
        self.open_query = None;
    }
}
