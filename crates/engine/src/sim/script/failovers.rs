//! Draws failovers in a row: one replica goes after the other, each just when the one before returns.
//!
//! Many bugs of replication need two faults. The first leaves a node with old or uncommitted data, and the
//! second gives that node a say before it has caught up. Faults at random times rarely follow each other so
//! closely.

use std::ops::Range;

use super::effect::{Absence, Effect, Target};
use super::{Cue, Line, Rest, Round, Script, scale};
use crate::base::id::NodeId;
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};

/// How many times as often as any other absence an isolation is drawn.
/// An isolated node goes on taking requests, and costs no restart.
const ISOLATION_WEIGHT: usize = 5;

/// What the failovers of a run may do.
#[derive(Clone, Debug)]
pub struct Failovers {
    /// Each is listed as often as it should be drawn.
    absences: Vec<Absence>,
    /// A time that outlasts a failover.
    unit: Span,
}

impl Failovers {
    /// Returns `None` if none of the allowed absences causes a failover.
    pub fn new(allowed: &[Absence], replica_count: usize, unit: Span) -> Option<Failovers> {
        let mut absences = Vec::new();
        for &absence in allowed {
            let weight = match absence {
                Absence::Isolation => ISOLATION_WEIGHT,
                Absence::Minority if replica_count > 3 => ISOLATION_WEIGHT,
                Absence::Pause | Absence::Suspension | Absence::Kill | Absence::Crash => 1,
                _ => 0,
            };
            absences.extend(std::iter::repeat_n(absence, weight));
        }
        if absences.is_empty() || replica_count < 2 { None } else { Some(Failovers { absences, unit }) }
    }

    /// Draws the script of a seed, for a load of this length. Its faults begin and end within `period`.
    pub fn draw(&self, seed: u64, length: Span, period: Range<Time>, replicas: Vec<NodeId>) -> Script {
        let stream = &mut Key::new(seed, "failover").stream();
        let mut rounds = Vec::new();

        // A round takes more than a unit.
        for index in 0..=length.as_nanos() / self.unit.as_nanos().max(1) {
            let rest = if index == 0 { Span::ZERO } else { self.draw_units(0.3, 0.8, stream) };
            rounds.push(Round { rest: Rest::For(rest), lines: self.draw_chain(stream) });
        }
        Script { rounds, period, patience: self.unit, replicas }
    }

    fn draw_units(&self, least: f64, most: f64, stream: &mut Stream) -> Span {
        stream.span(scale(self.unit, least), scale(self.unit, most))
    }

    fn draw_chain(&self, stream: &mut Stream) -> Vec<Line> {
        let outage =
            [Absence::Crash, Absence::Kill].into_iter().find(|absence| self.absences.contains(absence));
        let mut lines = Vec::new();
        for index in 0..stream.pick_one(&[2, 2, 3]) {
            let effect = Effect::Absence(stream.pick_one(&self.absences));
            // A chain may begin with a follower, which only has to miss a few writes.
            lines.push(if index == 0 && stream.below(2) == 0 {
                Line::new(Cue::End, effect, Target::Follower, self.draw_units(0.1, 0.6, stream))
            } else {
                Line::new(Cue::End, effect, Target::Leader, self.draw_units(0.5, 1.2, stream))
            });

            // A node that stays restarts quickly, and then has only what it has stored.
            if let Some(outage) = outage
                && index > 0
                && stream.below(4) == 0
            {
                let lasts = self.draw_units(0.0, 0.02, stream);
                lines.push(Line::new(Cue::Now, Effect::Absence(outage), Target::Follower, lasts));
            }
        }
        lines
    }
}
