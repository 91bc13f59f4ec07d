//! Trials in which nodes contact only their neighbours.
//!
//! The code is not optimised: there is no exact result to check it against, and clusters with a topology are
//! small.

use std::sync::atomic::AtomicBool;

use super::results::Wave;
use super::trial::{Interrupted, TrialRunner, check_stop};
use crate::base::id::NodeId;
use crate::base::rng::Stream;
use crate::epidemic::{Mode, Sender};

/// The neighbours of each node.
pub(super) type Links = Vec<Vec<NodeId>>;

/// In which round a node was informed, and by which node.
#[derive(Clone, Copy)]
struct Infection {
    round: u32,
    sender: usize,
}

impl TrialRunner {
    /// Simulates one trial in which nodes contact only their neighbours, and records it in `waves`.
    /// Returns the number of messages.
    pub(super) fn spread_on_links(
        &mut self,
        links: &Links,
        stream: &mut Stream,
        stop: &AtomicBool,
    ) -> Result<u64, Interrupted> {
        let node_count = links.len();
        let fanout = self.fanout;
        let mut infections: Vec<Option<Infection>> = vec![None; node_count];
        let mut informed_count = 0;
        let mut messages = 0;
        let mut round = 0;
        self.waves.clear();

        if node_count > 0 {
            infections[0] = Some(Infection { round: 0, sender: 0 });
            informed_count = 1;
            self.waves.push(Wave { round: 0, count: 1, first_index: 0 });
        }

        while self.rounds != Some(round) {
            round += 1;
            check_stop(stop)?;
            let mut deliveries = Vec::new();
            let mut round_messages = 0;
            for node in 0..node_count {
                let infection = infections[node];
                let contact_count = match (self.mode, infection) {
                    (Mode::Push | Mode::PushPull, Some(_)) | (Mode::Pull | Mode::PushPull, None) => fanout,
                    // An informed node still pulls, since more rumours might exist.
                    // That costs messages, but changes nothing.
                    (Mode::Pull, Some(_)) => {
                        round_messages += fanout.min(links[node].len()) as u64;
                        continue;
                    }
                    (Mode::PushOnce(_), Some(infection)) if infection.round + 1 == round => fanout,
                    (Mode::Limited { copies }, Some(infection)) => {
                        let per_round = fanout.min(links[node].len()) as u64;
                        let already_sent = u64::from(round - infection.round - 1) * per_round;
                        u64::from(copies).saturating_sub(already_sent).min(per_round) as usize
                    }
                    (Mode::Push | Mode::PushOnce(_) | Mode::Limited { .. }, _) => 0,
                };

                let mut peers = links[node].clone();
                if let (Mode::PushOnce(Sender::LeftOut), Some(infection)) = (self.mode, infection)
                    && infection.round > 0
                {
                    peers.retain(|peer| peer.index() != infection.sender);
                }

                // A partial Fisher-Yates shuffle picks distinct peers.
                for index in 0..contact_count.min(peers.len()) {
                    let chosen = index + stream.below((peers.len() - index) as u64) as usize;
                    peers.swap(index, chosen);
                    let peer = peers[index].index();
                    round_messages += 1;
                    if stream.chance(self.loss) {
                        continue;
                    }

                    match infection {
                        Some(_) if infections[peer].is_none() => deliveries.push((peer, node)),
                        // The response of a pull can be lost, too.
                        None if infections[peer].is_some() && !stream.chance(self.loss) => {
                            deliveries.push((node, peer))
                        }
                        _ => {}
                    }
                }
            }

            messages += round_messages;
            let first_index = informed_count;
            for (node, sender) in deliveries {
                if infections[node].is_none() {
                    infections[node] = Some(Infection { round, sender });
                    informed_count += 1;
                }
            }

            if informed_count > first_index {
                self.waves.push(Wave { round, count: (informed_count - first_index) as u32, first_index });
            }

            // No node has anything left to send. Without a limit on rounds, only this ends the trial.
            if round_messages == 0 {
                break;
            }
        }
        Ok(messages)
    }
}
