//! Finds the replica that seems to lead, from the packets of TCP and UDP. It reads none of their bytes.
//!
//! A count of the packets that a step sends cannot tell, because each node also sends acknowledgements, and a
//! leader writes to each follower in a task of its own. So only packets with data count here.

use std::collections::VecDeque;

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::time::{Span, Time};

/// Data after so long a silence between two replicas is no answer, but its sender's own initiative,
/// such as a heartbeat.
const INITIATIVE_SILENCE: Span = Span::from_millis(20);

/// The number of the latest packets among which the busiest replica is found.
const WINDOW_PACKETS: usize = 24;

/// What is taken for a sign that a replica leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LeaderSign {
    /// It is the latest to have sent data that is no answer. That shows a candidate at its first packet.
    LatestInitiator,
    /// It takes part in most packets. That also holds if the others poll it, or forward requests to it.
    Busiest,
}

/// Data that has arrived from one replica at another.
#[derive(Clone, Copy, Debug)]
pub(super) struct Exchange {
    pub(super) ends: [NodeId; 2],
    /// The time since the previous data in this direction. A former leader may still send in the other one.
    pub(super) silence: Span,
}

/// The data that the nodes of a walk have exchanged so far.
#[derive(Default)]
pub(super) struct Traffic {
    /// In ascending order.
    replicas: Vec<NodeId>,
    /// The time of the latest data from each replica to each other. It is empty until there is any.
    used_at: Vec<Option<Time>>,
    /// The senders and receivers of the latest packets, also of clients.
    window: VecDeque<[NodeId; 2]>,
    initiator: Option<NodeId>,
}

impl Traffic {
    pub(super) fn new(replicas: Vec<NodeId>) -> Traffic {
        Traffic { replicas, ..Traffic::default() }
    }

    pub(super) fn replicas(&self) -> &[NodeId] {
        &self.replicas
    }

    /// Notes a packet with data. Returns `None` unless it has passed between two replicas.
    pub(super) fn add(&mut self, from: NodeId, to: NodeId, now: Time) -> Option<Exchange> {
        if from == to {
            return None;
        }

        if self.window.len() == WINDOW_PACKETS {
            self.window.pop_front();
        }
        self.window.push_back([from, to]);

        let sender = self.replicas.binary_search(&from).ok()?;
        let receiver = self.replicas.binary_search(&to).ok()?;
        let count = self.replicas.len();
        if self.used_at.is_empty() {
            self.used_at = vec![None; count * count];
        }

        // The sender has taken the initiative if both directions were silent.
        let to_silence = |previous: Option<Time>| previous.map_or(Span::FOREVER, |at| now.since(at));
        let silence = to_silence(self.used_at[sender * count + receiver].replace(now));
        let reverse_silence = to_silence(self.used_at[receiver * count + sender]);
        if silence.min(reverse_silence) >= INITIATIVE_SILENCE {
            self.initiator = Some(from);
        }
        Some(Exchange { ends: [from, to], silence })
    }

    /// Forgets who was busy, because a fault has changed who can be.
    pub(super) fn clear_window(&mut self) {
        self.window.clear();
    }

    /// Returns whether any replicas have exchanged data.
    pub(super) fn has_replica_data(&self) -> bool {
        self.initiator.is_some()
    }

    /// Returns `None` until replicas have exchanged data. Of equally busy ones, the latest initiator leads.
    pub(super) fn find_leader(&self, sign: LeaderSign) -> Option<NodeId> {
        let initiator = self.initiator?;
        let count_packets = |node: NodeId| self.window.iter().filter(|ends| ends.contains(&node)).count();
        match sign {
            LeaderSign::LatestInitiator => Some(initiator),
            LeaderSign::Busiest => {
                self.replicas.iter().copied().max_by_key(|node| (count_packets(*node), *node == initiator))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPLICAS: [NodeId; 3] = [NodeId(0), NodeId(1), NodeId(2)];

    /// Returns the leader by each sign, after packets with these milliseconds, senders and receivers.
    fn find_leaders(packets: &[(u64, u32, u32)]) -> [Option<u32>; 2] {
        let mut traffic = Traffic::new(REPLICAS.to_vec());
        for &(millis, from, to) in packets {
            traffic.add(NodeId(from), NodeId(to), Time::ZERO + Span::from_millis(millis));
        }
        [LeaderSign::LatestInitiator, LeaderSign::Busiest].map(|sign| Some(traffic.find_leader(sign)?.0))
    }

    #[test]
    fn a_replica_that_answers_does_not_lead() {
        assert_eq!(find_leaders(&[(0, 1, 2), (5, 2, 1)]), [Some(1), Some(1)]);
    }

    #[test]
    fn a_client_never_leads() {
        assert_eq!(find_leaders(&[(0, 3, 0), (0, 3, 1), (0, 3, 2)]), [None, None]);
        assert_eq!(find_leaders(&[(0, 0, 1), (50, 3, 0), (50, 3, 1), (50, 3, 2)]), [Some(0), Some(0)]);
    }

    #[test]
    fn a_primary_is_busier_than_a_replica_that_forwards_to_it() {
        let write = [(0, 3, 0), (2, 0, 1), (4, 1, 0), (4, 1, 2), (6, 2, 1), (8, 1, 0), (10, 0, 3)];
        assert_eq!(find_leaders(&[&write[..], &[(50, 2, 1)]].concat()), [Some(2), Some(1)]);
    }
}
