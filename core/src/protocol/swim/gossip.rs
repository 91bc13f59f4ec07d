//! News that a node passes on, attached to its other messages. Newer pieces go first, and each is sent a limited number of times.

use std::collections::BTreeMap;

use super::table::News;
use crate::base::id::NodeId;

/// The sort key of an update: how often it was sent, then the order of insertion.
type Rank = (u32, u64);

/// The updates that have not reached the retransmit limit. There is at most one for each member.
#[derive(Clone, Debug, Default)]
pub(super) struct PiggybackQueue {
    queue: BTreeMap<Rank, News>,
    rank_of: BTreeMap<NodeId, Rank>,
    last_seq: u64,
}

impl PiggybackQueue {
    /// Adds a piece of news. It replaces an earlier one about the same member.
    pub(super) fn add(&mut self, news: News) {
        if let Some(rank) = self.rank_of.remove(&news.node) {
            self.queue.remove(&rank);
        }
        self.insert(0, news);
    }

    fn insert(&mut self, times_sent: u32, news: News) {
        self.last_seq += 1;
        let rank = (times_sent, self.last_seq);
        self.queue.insert(rank, news);
        self.rank_of.insert(news.node, rank);
    }

    /// Returns up to `max_count` pieces for a message. Each is sent `repeats` times in total.
    pub(super) fn take(&mut self, max_count: usize, repeats: u32) -> Vec<News> {
        let mut batch = Vec::new();
        while batch.len() < max_count
            && let Some(((times_sent, _), news)) = self.queue.pop_first()
        {
            self.rank_of.remove(&news.node);
            batch.push((times_sent, news));
        }
        for (times_sent, news) in &batch {
            if times_sent + 1 < repeats {
                self.insert(times_sent + 1, *news);
            }
        }
        batch.into_iter().map(|(_, news)| news).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::swim::Status;

    #[test]
    fn each_piece_is_sent_a_limited_number_of_times_and_new_ones_go_first() {
        let news = |node, incarnation| News {
            node: NodeId(node),
            status: Status::Suspect,
            incarnation,
            by: NodeId(9),
        };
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
