//! Trials in which nodes contact only their neighbours.
//!
//! The code is not optimised: there is no exact result to check it against, and clusters with a topology are
//! small.

use std::sync::atomic::AtomicBool;

use rumormill_node::id::NodeId;
use rumormill_node::rng::Stream;

use super::results::Wave;
use super::trial::{Interrupted, TrialRunner, check_stop};
use crate::{Mode, Sender};

/// The neighbours of each node.
pub(super) type Links = Vec<Vec<NodeId>>;

/// In which round a node was informed, and by which node.
#[derive(Clone, Copy)]
struct Infection {
    round: u32,
    sender: usize,
}

/// The messages of one round. Their deliveries take effect when the round ends.
#[derive(Default)]
struct LinkTraffic {
    messages: u64,
    deliveries: Vec<Delivery>,
}

/// An arrival of the rumour at a node that was uninformed when the round began.
struct Delivery {
    receiver: usize,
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
        let mut infections: Vec<Option<Infection>> = vec![None; links.len()];
        let mut informed_count = 0;
        self.waves.clear();
        if let Some(source) = infections.first_mut() {
            *source = Some(Infection { round: 0, sender: 0 });
            informed_count = 1;
            self.waves.push(Wave { round: 0, count: 1, first_index: 0 });
        }

        let mut messages = 0;
        let mut round = 0;
        while self.rounds != Some(round) {
            round += 1;
            check_stop(stop)?;

            let mut traffic = LinkTraffic::default();
            for (node, neighbours) in links.iter().enumerate() {
                self.contact_neighbours(node, neighbours, round, &infections, &mut traffic, stream);
            }
            messages += traffic.messages;

            // Apply the deliveries only now, so that all nodes have acted on the state at the start of the
            // round. If several reach one node, the first one counts.
            let old_count = informed_count;
            for Delivery { receiver, sender } in traffic.deliveries {
                if infections[receiver].is_none() {
                    infections[receiver] = Some(Infection { round, sender });
                    informed_count += 1;
                }
            }
            if informed_count > old_count {
                let count = (informed_count - old_count) as u32;
                self.waves.push(Wave { round, count, first_index: old_count });
            }

            // No node has anything left to send. Without a limit on rounds, only this ends the trial.
            if traffic.messages == 0 {
                break;
            }
        }
        Ok(messages)
    }

    /// Simulates the pushes or pulls of one node in a round, and adds them to `traffic`.
    fn contact_neighbours(
        &self,
        node: usize,
        neighbours: &[NodeId],
        round: u32,
        infections: &[Option<Infection>],
        traffic: &mut LinkTraffic,
        stream: &mut Stream,
    ) {
        let infection = infections[node];
        let fanout = self.fanout.min(neighbours.len());
        if self.mode == Mode::Pull && infection.is_some() {
            // An informed node still pulls, since more rumours might exist.
            // That costs messages, but changes nothing.
            traffic.messages += fanout as u64;
            return;
        }

        // With `Sender::LeftOut`, a node does not push to the node that informed it. The source, which was
        // informed in round 0, has no such node.
        let mut peers = neighbours.to_vec();
        if let (Mode::PushOnce(Sender::LeftOut), Some(infection)) = (self.mode, infection)
            && infection.round > 0
        {
            peers.retain(|peer| peer.index() != infection.sender);
        }

        // A partial Fisher-Yates shuffle picks distinct peers.
        let contact_count = count_contacts(self.mode, fanout, infection, round).min(peers.len());
        for index in 0..contact_count {
            let chosen = index + stream.below((peers.len() - index) as u64) as usize;
            peers.swap(index, chosen);
            let peer = peers[index].index();
            traffic.messages += 1;
            if stream.chance(self.loss) {
                continue;
            }

            match (infection, infections[peer]) {
                // An informed node pushes to an uninformed peer.
                (Some(_), None) => traffic.deliveries.push(Delivery { receiver: peer, sender: node }),
                // The response of a pull can be lost, too.
                (None, Some(_)) if !stream.chance(self.loss) => {
                    traffic.deliveries.push(Delivery { receiver: node, sender: peer })
                }
                _ => {}
            }
        }
    }
}

/// Returns how many peers a node contacts in a round. `infection` is `None` while the node is uninformed.
fn count_contacts(mode: Mode, fanout: usize, infection: Option<Infection>, round: u32) -> usize {
    match (mode, infection) {
        (Mode::Pull | Mode::PushPull, _) | (Mode::Push, Some(_)) => fanout,
        (Mode::PushOnce(_), Some(infection)) if infection.round + 1 == round => fanout,
        (Mode::Limited { copies }, Some(infection)) => {
            let already_sent = u64::from(round - infection.round - 1) * fanout as u64;
            u64::from(copies).saturating_sub(already_sent).min(fanout as u64) as usize
        }
        (Mode::Push | Mode::PushOnce(_) | Mode::Limited { .. }, _) => 0,
    }
}
