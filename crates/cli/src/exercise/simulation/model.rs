//! The ways to simulate gossip that the second exercise allows. Unlike the models of `epidemic`, they also
//! differ in how a node draws its peers.

use rumormill_node::rng::Stream;

use super::Question;

/// Number of rounds after which a trial counts as endless.
const MAX_ROUNDS: u32 = 300;

/// The nodes that send in a round.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Senders {
    Informed,
    NewlyInformed,
    /// This is what the formula assumes.
    Source,
    /// All nodes push and pull.
    All,
}

/// How a node draws its peers.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Peers {
    Others,
    WithoutSender,
    /// This is what the K/N of the first hint assumes.
    WithItself,
    WithReplacement,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Model {
    senders: Senders,
    peers: Peers,
}

/// One simulated spread of a value.
pub(super) struct Spread {
    /// Number of informed nodes after the rounds of the question, with the source.
    pub(super) informed: u32,
    /// The round after which all were informed or none would send, also beyond the rounds of the question.
    pub(super) last_round: u32,
    /// Whether all were informed after `last_round`.
    pub(super) is_complete: bool,
}

impl Model {
    /// Returns all models, the usual ones first.
    pub(super) fn list() -> impl Iterator<Item = Model> {
        let senders = [Senders::Informed, Senders::NewlyInformed, Senders::Source, Senders::All];
        let peers = [Peers::Others, Peers::WithoutSender, Peers::WithItself, Peers::WithReplacement];
        peers.into_iter().flat_map(move |peers| senders.map(|senders| Model { senders, peers }))
    }

    pub(super) fn describe(self) -> String {
        let senders = match self.senders {
            Senders::Informed => "every informed node sends in each round",
            Senders::NewlyInformed => "each informed node sends once",
            Senders::Source => "only the source sends",
            Senders::All => "all nodes push and pull",
        };

        let peers = match self.peers {
            Peers::Others => "",
            Peers::WithoutSender => ", but not to its sender",
            Peers::WithItself => ", and a node may draw itself",
            Peers::WithReplacement => ", and a node may draw a peer twice",
        };
        format!("{senders}{peers}")
    }

    /// Spreads a value from node 0. A set of nodes is a word with one bit for each.
    pub(super) fn simulate(self, question: Question, stream: &mut Stream) -> Spread {
        let all = (1_u32 << question.nodes) - 1;
        let mut informed = 1;
        let mut senders = if self.senders == Senders::All { all } else { informed };
        let mut informers = [0; u32::BITS as usize];
        let mut spread = Spread { informed: 1, last_round: 0, is_complete: false };
        while !spread.is_complete && senders != 0 && spread.last_round < MAX_ROUNDS {
            let before = informed;
            for node in list_nodes(senders) {
                let peers = self.draw_peers(question, 1 << node, informers[node], stream);
                if before & (1 << node) != 0 {
                    for peer in list_nodes(peers & !informed) {
                        informers[peer] = 1 << node;
                    }
                    informed |= peers;
                } else if before & peers != 0 {
                    informed |= 1 << node;
                }
            }

            senders = match self.senders {
                Senders::Informed => informed,
                Senders::NewlyInformed => informed & !before,
                Senders::Source | Senders::All => senders,
            };

            spread.last_round += 1;
            spread.is_complete = informed == all;
            if spread.last_round <= question.rounds {
                spread.informed = informed.count_ones();
            }
        }
        spread
    }

    fn draw_peers(self, question: Question, itself: u32, informer: u32, stream: &mut Stream) -> u32 {
        let excluded = match self.peers {
            Peers::Others | Peers::WithReplacement => itself,
            Peers::WithoutSender => itself | informer,
            Peers::WithItself => 0,
        };

        let mut peers = 0;
        let mut remaining = question.fanout.min(question.nodes - excluded.count_ones());
        while remaining > 0 {
            let peer = 1 << stream.below(question.nodes.into());
            if peer & excluded == 0 && (peer & peers == 0 || self.peers == Peers::WithReplacement) {
                peers |= peer;
                remaining -= 1;
            }
        }
        peers
    }
}

fn list_nodes(mut set: u32) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let node = set.checked_ilog2()?;
        set ^= 1 << node;
        Some(node as usize)
    })
}
