//! The turns of a [race](crate::run::search::walks::race_plan). They follow the messages that a node has
//! sent, whatever their rarity. This module knows no protocol: a node leads while it alone sends multicasts.

use super::{Course, Cue, TurnKind};
use crate::base::id::NodeId;
use crate::base::rng::Stream;
use crate::base::time::Time;
use crate::run::search::walks::cluster::WalkedCluster;
use crate::run::search::walks::race_plan::RacePlan;
use crate::run::search::walks::style::draw_share;
use crate::sim::stepping::{HandledStep, SentCount};

/// The multicasts after which a leader is taken away again if no other node has taken its place.
const UNOPPOSED_MULTICASTS: u64 = 20;

/// The most multicasts of a successor after which a leader returns early.
const MAX_MULTICASTS_UNTIL_RETURN: u64 = 3;

/// Follows the multicasts of a race, so that no node leads for long.
#[derive(Default)]
pub(super) struct Succession {
    /// The node that leads, and the multicasts that it may still send.
    leader: Option<(NodeId, u64)>,
    /// The node that was taken away last, and the multicasts that it has sent since.
    unseated: Option<(NodeId, u64)>,
    /// The multicasts of others until that node returns. With `None` it returns when the next one goes.
    until_return: Option<u64>,
}

impl Succession {
    /// Counts a multicast, and returns the kind of the turn that follows it, if any.
    fn add_multicast(&mut self, node: NodeId, plan: &RacePlan, stream: &mut Stream) -> Option<TurnKind> {
        let is_due = match &mut self.unseated {
            Some((unseated, _)) if *unseated == node && self.leader.is_some() => return None,
            Some((unseated, count)) if *unseated == node => {
                *count += 1;
                if *count < UNOPPOSED_MULTICASTS {
                    return None;
                }
                true
            }
            Some(_) | None => self.extend_streak(node, plan, stream) == 0,
        };

        if is_due {
            let returns_early = draw_share(stream) < plan.return_chance;
            let until_return = returns_early.then(|| 1 + stream.below(MAX_MULTICASTS_UNTIL_RETURN));
            *self = Succession { leader: None, unseated: Some((node, 0)), until_return };
            return Some(TurnKind::Unseating);
        }

        self.until_return = self.until_return.map(|count| count - 1);
        self.until_return.take_if(|count| *count == 0)?;
        self.unseated = None;
        Some(TurnKind::Return)
    }

    /// Takes the sender of a multicast for the leader. Returns the number of multicasts that it has left.
    fn extend_streak(&mut self, node: NodeId, plan: &RacePlan, stream: &mut Stream) -> u64 {
        let [least, most] = plan.streak;
        let allowed = match self.leader {
            Some((leader, remaining)) if leader == node => remaining,
            Some(_) | None => least + stream.below(most - least + 1),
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
            SentCount::Several if !plan.unseatings.is_empty() && self.multicaster == Some(step.node) => {
                self.succession.add_multicast(step.node, plan, stream)
            }
            SentCount::One if !plan.has_one_victim || step.node == self.style.victim => {
                (draw_share(stream) < plan.amnesia_chance).then_some(TurnKind::Amnesia)
            }
            SentCount::None | SentCount::One | SentCount::Several => None,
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
        let chosen = if kind == TurnKind::Amnesia {
            self.walks.find_single_restart().expect("a race with amnesia may restart nodes")
        } else {
            let unseating = stream.pick_one(&plan.unseatings);
            self.end_faults_of_turns(at, cluster);
            unseating
        };

        let targets = self.draw_targets(cue, stream).aim_at(step.node);
        self.make_move(at, chosen, targets, key, cluster, stream);
    }

    /// Sends the requests that are due: in some races one to each of several nodes, and otherwise one.
    pub(super) fn send_volley(&mut self, cluster: &mut dyn WalkedCluster, stream: &mut Stream) {
        let size = self.style.race.as_ref().map_or(1, |plan| plan.volley_size);
        if size == 1 {
            return self.send_request(self.preferred_node(), cluster, stream);
        }

        for node in stream.pick_many(self.walks.nodes.clone(), size) {
            self.send_request(Some(node), cluster, stream);
        }
    }
}
