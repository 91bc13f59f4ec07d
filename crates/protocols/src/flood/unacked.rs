//! The unacknowledged messages of a flood node, in flat lists that are reused.
//!
//! This module sets no timers and sends nothing.

use std::collections::VecDeque;

use rumormill_node::id::NodeId;
use rumormill_node::time::Time;

use super::inline_list::InlineList;
use super::message::Told;

/// An unacknowledged message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct UnackedMessage {
    /// Sequence number, greater than those of all earlier messages.
    pub(super) seq: u64,
    pub(super) sent_at: Time,
    pub(super) values: InlineList<Told>,
}

/// Unacknowledged messages by neighbour, in ascending order of sequence number.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct UnackedMessages(Vec<(NodeId, VecDeque<UnackedMessage>)>);

impl UnackedMessages {
    /// Returns the neighbours with unacknowledged messages, in ascending order.
    pub(super) fn peers(&self) -> impl Iterator<Item = NodeId> {
        self.0.iter().filter(|(_, queue)| !queue.is_empty()).map(|(peer, _)| *peer)
    }

    /// Returns the unacknowledged messages to this neighbour.
    /// Creates an empty queue if there is none.
    pub(super) fn queue_for(&mut self, peer: NodeId) -> &mut VecDeque<UnackedMessage> {
        let index = match self.0.binary_search_by_key(&peer, |(id, _)| *id) {
            Ok(index) => index,
            Err(index) => {
                self.0.insert(index, (peer, VecDeque::new()));
                index
            }
        };
        &mut self.0[index].1
    }

    /// Removes the messages that the neighbour has acknowledged.
    /// Returns `Emptied` only if this call removed the last message to that neighbour.
    pub(super) fn acknowledge(&mut self, peer: NodeId, seqs: &[u64]) -> AckOutcome {
        let Ok(index) = self.0.binary_search_by_key(&peer, |(id, _)| *id) else {
            return AckOutcome::NotEmptied;
        };

        let queue = &mut self.0[index].1;
        let len_before = queue.len();
        for seq in seqs {
            if let Ok(index) = queue.binary_search_by_key(seq, |message| message.seq) {
                queue.remove(index);
            }
        }

        if len_before > 0 && queue.is_empty() { AckOutcome::Emptied } else { AckOutcome::NotEmptied }
    }

    /// Removes all messages to the neighbour. Returns `false` if there were none.
    pub(super) fn forget(&mut self, peer: NodeId) -> bool {
        let Some((_, queue)) = self.0.iter_mut().find(|(id, _)| *id == peer) else { return false };
        let had_messages = !queue.is_empty();
        queue.clear();
        had_messages
    }

    /// Removes all messages to the neighbours for which `keep` returns `false`.
    pub(super) fn retain(&mut self, keep: impl Fn(NodeId) -> bool) {
        self.0.retain(|(peer, _)| keep(*peer));
    }
}

/// Whether an acknowledgement emptied the queue of a neighbour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AckOutcome {
    /// The queue still has messages, or was already empty.
    NotEmptied,
    /// The last message in the queue was acknowledged.
    Emptied,
}
