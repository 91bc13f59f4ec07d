//! Membership updates to piggyback on other messages. The updates that were sent least often go first.
//! Each update has a retransmit limit.

use std::collections::{BTreeMap, VecDeque};

use rumormill_node::id::NodeId;

use super::table::News;

/// The updates that have not reached the retransmit limit. There is at most one for each member.
#[derive(Clone, Debug, Default)]
pub(super) struct PiggybackQueue {
    /// Sorted by `times_sent`, and then by the order of insertion.
    /// May still contain updates that a newer one has replaced.
    queue: VecDeque<QueuedUpdate>,
    /// The sequence number of the current update about each member.
    seq_by_member: BTreeMap<NodeId, u64>,
    last_seq: u64,
    /// Scratch buffer for `take`, kept to avoid allocations.
    batch: Vec<QueuedUpdate>,
}

#[derive(Clone, Copy, Debug)]
struct QueuedUpdate {
    update: News,
    seq: u64,
    times_sent: u32,
}

impl QueuedUpdate {
    /// Returns whether no newer update about the same member has replaced this one.
    fn is_current(&self, seq_by_member: &BTreeMap<NodeId, u64>) -> bool {
        seq_by_member.get(&self.update.node) == Some(&self.seq)
    }
}

impl PiggybackQueue {
    /// Adds an update. It replaces an earlier one about the same member.
    pub(super) fn add(&mut self, update: News) {
        self.last_seq += 1;
        self.seq_by_member.insert(update.node, self.last_seq);
        enqueue(&mut self.queue, QueuedUpdate { update, seq: self.last_seq, times_sent: 0 });

        // Compact the queue once more than half of it consists of replaced updates.
        if self.queue.len() > 2 * self.seq_by_member.len() {
            self.queue.retain(|queued| queued.is_current(&self.seq_by_member));
        }
    }

    /// Returns up to `max_count` updates for one message, least often sent first.
    /// Drops each update once it was sent `repeats` times.
    pub(super) fn take(&mut self, max_count: usize, repeats: u32) -> Vec<News> {
        self.batch.clear();
        while self.batch.len() < max_count
            && let Some(queued) = self.queue.pop_front()
        {
            if queued.is_current(&self.seq_by_member) {
                self.batch.push(QueuedUpdate { times_sent: queued.times_sent + 1, ..queued });
            }
        }

        for queued in &self.batch {
            if queued.times_sent < repeats {
                enqueue(&mut self.queue, *queued);
            } else {
                self.seq_by_member.remove(&queued.update.node);
            }
        }

        self.batch.iter().map(|queued| queued.update).collect()
    }
}

/// Inserts an update so that the queue stays sorted by `times_sent`.
/// Among equal counts, the new update comes last.
fn enqueue(queue: &mut VecDeque<QueuedUpdate>, new_entry: QueuedUpdate) {
    let index = queue.partition_point(|queued| queued.times_sent <= new_entry.times_sent);
    queue.insert(index, new_entry);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::swim::Status;

    #[test]
    fn each_update_is_sent_a_limited_number_of_times_and_new_ones_go_first() {
        let status = Status::Suspect;
        let news = |node, incarnation| News { node: NodeId(node), status, incarnation, by: NodeId(9) };
        let mut gossip = PiggybackQueue::default();
        gossip.add(news(1, 1));
        gossip.add(news(2, 1));
        assert_eq!(gossip.take(1, 2), [news(1, 1)]);
        gossip.add(news(3, 1));
        assert_eq!(gossip.take(2, 2), [news(2, 1), news(3, 1)]);
        gossip.add(news(1, 2));
        assert_eq!(gossip.take(9, 2), [news(1, 2), news(2, 1), news(3, 1)]);
        assert_eq!(gossip.take(9, 2), [news(1, 2)]);
        assert_eq!(gossip.take(9, 2), []);
    }
}
