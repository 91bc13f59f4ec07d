//! The turns of a [race](crate::walks::race_plan). They follow the messages that a node has
//! sent, whatever their rarity. This module knows no protocol: a node leads while it alone sends multicasts.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::rng::Stream;
use rumormill_engine::base::time::Time;
use rumormill_engine::sim::stepping::{HandledStep, SentCount};

use super::{Course, Cue, TurnKind};
use crate::walks::cluster::WalkedCluster;
use crate::walks::race_plan::LeaderRemoval;
use crate::walks::style::draw_share;

/// The multicasts after which a leader is taken away again if no other node has taken its place.
const UNOPPOSED_MULTICASTS: u64 = 20;

/// Follows the multicasts of a race, so that no node leads for long.
#[derive(Default)]
pub(super) struct Succession {
    /// The node that leads, and the multicasts that it may still send.
    leader: Option<(NodeId, u64)>,
    /// The node that was taken away last, and the multicasts that it has sent since.
    removed: Option<(NodeId, u64)>,
}

impl Succession {
    /// Counts a multicast, and returns whether its sender must be taken away now.
    fn add_multicast(&mut self, node: NodeId, removal: LeaderRemoval, stream: &mut Stream) -> bool {
        let is_due = match &mut self.removed {
            // A former leader may go on sending into its partition. That matters only without a successor.
            Some((removed, count)) if *removed == node => {
                *count += 1;
                self.leader.is_none() && *count >= UNOPPOSED_MULTICASTS
            }
            Some(_) | None => self.count_for_leader(node, removal, stream) == 0,
        };

        if is_due {
            *self = Succession { leader: None, removed: Some((node, 0)) };
        }
        is_due
    }

    /// Takes the sender of a multicast for the leader. Returns the number of multicasts that it has left.
    fn count_for_leader(&mut self, node: NodeId, removal: LeaderRemoval, stream: &mut Stream) -> u64 {
        let LeaderRemoval { min_multicasts, max_multicasts, .. } = removal;
        let allowed = match self.leader {
            Some((leader, remaining)) if leader == node => remaining,
            Some(_) | None => min_multicasts + stream.below(max_multicasts - min_multicasts + 1),
        };
        self.leader = Some((node, allowed - 1));
        allowed - 1
    }
}

impl Course<'_> {
    /// Returns the kind of the turn with which a race follows a step, if any.
    pub(super) fn choose_race_turn(&mut self, step: HandledStep, stream: &mut Stream) -> Option<TurnKind> {
        let plan = self.style.race.as_ref()?;
        match step.sent {
            SentCount::Several if self.multicaster == Some(step.node) => {
                let is_due = self.succession.add_multicast(step.node, plan.leader_removal?, stream);
                is_due.then_some(TurnKind::LeaderRemoval)
            }
            SentCount::One => (draw_share(stream) < plan.restart_chance).then_some(TurnKind::SenderRestart),
            SentCount::None | SentCount::Several => None,
        }
    }

    /// Restarts the node of a step, or replaces the faults of earlier turns by one that takes it away.
    pub(super) fn take_race_turn(
        &mut self,
        at: Time,
        cue: Cue,
        key: u64,
        kind: TurnKind,
        cluster: &mut dyn WalkedCluster,
        stream: &mut Stream,
    ) {
        let (Cue::Step { step, .. }, Some(plan)) = (cue, &self.style.race) else { return };
        let chosen = if kind == TurnKind::SenderRestart {
            plan.restart.expect("a race with such turns may restart nodes")
        } else {
            let removal = plan.leader_removal.expect("a race with such turns takes leaders away");
            self.end_faults_of_turns(at, cluster);
            removal.chosen
        };

        let targets = self.draw_targets(cue, stream).aim_at(step.node);
        self.make_move(at, chosen, targets, key, cluster, stream);
    }

    /// Sends the requests that are due: in some races one to each of several nodes, and otherwise one.
    pub(super) fn send_due_requests(&mut self, cluster: &mut dyn WalkedCluster, stream: &mut Stream) {
        let count = self.style.race.as_ref().map_or(1, |plan| plan.concurrent_requests);
        if count == 1 {
            return self.send_request(self.preferred_node(), cluster, stream);
        }

        for node in stream.pick_many(self.walks.nodes.clone(), count) {
            self.send_request(Some(node), cluster, stream);
        }
    }
}
