//! Draws chains: a fault, and then up to three more at the steps that it brings about, such as a vote or a
//! restart.
//!
//! Most failures need at most three faults, and one of them at a bad moment (Yuan et al., OSDI 2014).
//! A chain names no step, because most of those after a fault are not known before the run.

use std::ops::Range;

use super::effect::{Absence, Effect, Target};
use super::{Cue, Line, Mark, Rest, Round, Script, TICK, scale};
use crate::base::id::NodeId;
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::sim::reactive::rules::draw_share;

/// Number of rounds that are drawn for each unit of a run's time. Few runs have time for more.
const ROUNDS_PER_UNIT: u64 = 3;

/// Maximum number of rounds of a run.
const MAX_ROUNDS: u64 = 500;

/// What the chains of a run may do.
#[derive(Clone, Debug)]
pub struct Chains {
    /// The ways to take a node away. It must not be empty.
    pub absences: Vec<Absence>,
    /// A time that outlasts a failover.
    pub unit: Span,
    /// The time in which all faults begin and end.
    pub period: Range<Time>,
    /// The nodes among which there may be a leader.
    pub replicas: Vec<NodeId>,
}

impl Chains {
    /// Draws one or two scripts for a seed.
    /// If there are two, one has the outages and the other all remaining faults. They play side by side, so
    /// that, for example, nodes restart during a partition.
    pub fn draw(self, seed: u64) -> Vec<Script> {
        let stream = &mut Key::new(seed, "chain").stream();
        let (outages, others): (Vec<Absence>, Vec<Absence>) =
            self.absences.iter().partition(|absence| absence.is_outage());
        if outages.is_empty() || others.is_empty() || stream.below(2) == 0 {
            return vec![self.draw_script(stream)];
        }

        let with_outages = Chains { absences: outages, ..self.clone() };
        let with_others = Chains { absences: others, ..self };
        vec![with_outages.draw_script(stream), with_others.draw_script(stream)]
    }

    /// Draws a script with enough rounds to fill the period. Each round is one chain.
    fn draw_script(mut self, stream: &mut Stream) -> Script {
        // Most scripts lack some kinds of faults, so that a frequent failure does not hide all others.
        stream.shuffle(&mut self.absences);
        self.absences.truncate(1 + stream.below(self.absences.len() as u64) as usize);

        // Some bugs need a healthy cluster before each chain, and others need faults that pile up. So the
        // unit is halved up to twice, and only half of the scripts wait for recovery between chains.
        self.unit = Span::from_nanos(self.unit.as_nanos() >> stream.below(3)).max(TICK);
        let rest = match stream.below(2) {
            0 => Rest::UntilRecovery(scale(self.unit, 0.5)),
            _ => Rest::For(scale(self.unit, 0.1)),
        };

        let units = self.period.end.since(self.period.start).as_nanos() / self.unit.as_nanos().max(1);
        let round_count = (units + 1).saturating_mul(ROUNDS_PER_UNIT).min(MAX_ROUNDS);
        let rounds = (0..round_count).map(|_| Round { rest, lines: self.draw_lines(stream) }).collect();
        Script { rounds, period: self.period, patience: scale(self.unit, 0.5), replicas: self.replicas }
    }

    /// Draws the two to four faults of one chain.
    fn draw_lines(&self, stream: &mut Stream) -> Vec<Line> {
        // A third of the chains keep hitting one node, because a node that has just been hit is the likeliest
        // to be in an unforeseen state.
        let has_one_target = stream.below(3) == 0;
        let mut lines = Vec::new();
        for index in 0..stream.pick_one(&[2, 2, 3, 3, 4]) {
            let cue = draw_cue(index, stream);
            let mut line = self.draw_line(cue, stream);
            if has_one_target && index > 0 {
                line.target = Target::Same;
            }
            lines.push(line);
        }
        lines
    }

    /// Draws the effect, the target and the duration of a line that waits for `cue`.
    fn draw_line(&self, cue: Cue, stream: &mut Stream) -> Line {
        let absence = stream.pick_one(&self.absences);
        // `Actor` and `Sender` need a step, which `Now` and `End` lack. Repeated entries are more likely.
        let target = match cue {
            Cue::Now | Cue::End => stream.pick_one(&[Target::Leader, Target::Leader, Target::Follower]),
            _ => stream.pick_one(&[
                Target::Actor,
                Target::Actor,
                Target::Sender,
                Target::Sender,
                Target::Leader,
            ]),
        };

        // Even the shortest outage loses what was not synced, and the node is back before the others have
        // moved on.
        let is_quick = absence.is_outage() && stream.below(2) == 0;
        let lasts = if is_quick {
            draw_share(self.unit, 5, 11, stream)
        } else {
            draw_share(scale(self.unit, 1.5), 0, 3, stream)
        };
        Line::new(cue, Effect::Absence(absence), target, lasts)
    }
}

/// Draws the cue of the line with this index in its round.
/// The first line fires at once or at any step. A later line waits for a rare step half of the time, and
/// otherwise for any step or for the end of the earlier faults.
fn draw_cue(index: usize, stream: &mut Stream) -> Cue {
    // The line waits for one of the next eight matching steps. Earlier ones are more likely.
    let limit = 2 << stream.below(3);
    let number = 1 + stream.below(limit) as u32;
    let any_step = Cue::Marked { mark: Mark::Any, number };
    let rare_step = Cue::Marked { mark: Mark::Rare, number };

    let is_first = index == 0;
    match stream.below(4) {
        0 | 1 if is_first => Cue::Now,
        _ if is_first => any_step,
        0 => Cue::End,
        1 => any_step,
        _ => rare_step,
    }
}
