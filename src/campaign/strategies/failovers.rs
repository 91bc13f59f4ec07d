//! Failovers in a row: takes one replica away after the other, each just when the one before returns.
//!
//! Many bugs of replication need two faults. The first leaves a node with old or uncommitted data, and the
//! second gives that node a say before it has caught up. Faults at random times rarely follow each other so
//! closely.

use rumormill_core::internal::script::{Absence, Cue, Effect, Line, Rest, Round, Script, Target, scale};

use super::acknowledgements;
use crate::base::id::NodeId;
use crate::base::rng::{Key, Stream};
use crate::base::time::Span;
use crate::campaign::plan::deal::{Size, Turn};
use crate::campaign::plan::planner::{Planner, TimedScenario};
use crate::campaign::plan::{Basis, PlannedRun};
use crate::campaign::strategy::{Offer, Refusal, Strategy, require};
use crate::run::Protocol;

/// The factor by which servers get more requests per second.
/// Each absence needs writes and reads at all nodes.
const RATE_FACTOR: f64 = 2.0;

/// How many times as often as any other absence an isolation is drawn.
/// An isolated node goes on taking requests, and costs no restart.
const ISOLATION_WEIGHT: usize = 5;

struct Failovers {
    timed: TimedScenario,
    replicas: Vec<NodeId>,
    /// Each is listed as often as it should be drawn.
    absences: Vec<Absence>,
    unit: Span,
}

pub(super) fn offer(planner: &Planner<'_>) -> Offer {
    let replicas = planner.list_replicas();
    require(replicas.len() > 1, Refusal::System("no nodes of one role exchange messages"))?;
    let scope = planner.to_scope();

    let mut absences = Vec::new();
    for absence in planner.list_absences() {
        let weight = match absence {
            _ if !replicas.iter().any(|node| absence.is_allowed(*node, &scope)) => 0,
            Absence::Isolation => ISOLATION_WEIGHT,
            Absence::Minority if replicas.len() > 3 => ISOLATION_WEIGHT,
            Absence::Pause | Absence::Suspension | Absence::Kill | Absence::Crash => 1,
            _ => 0,
        };
        absences.extend(std::iter::repeat_n(absence, weight));
    }

    require(!absences.is_empty(), Refusal::System("no fault of the hunt may take a replica away"))?;
    planner.require_scripts()?;

    let factor = if planner.given.nodes.servers().is_some() { RATE_FACTOR } else { 1.0 };
    let rate = planner.given.load.rate.unwrap_or(factor * planner.rate);
    let mut timed = planner.load_for_scripts(planner.time_limit, rate)?;

    // Some clients wait for the absent node, so there are some to spare.
    if let Some(ranges) = &mut timed.scenario.load_ranges {
        ranges.concurrency = ranges.concurrency.map(|[least, greatest]| [least, greatest.min(2 * least)]);
    }

    // Failovers change no more than the leader, so time need not pass between file calls.
    if let Some(system) = &mut timed.scenario.system {
        system.separate_changes = false;
    }

    Ok(Box::new(Failovers { timed, replicas, absences, unit: planner.basis.unit }))
}

impl Failovers {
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

impl Strategy for Failovers {
    fn share(&self) -> u32 {
        14
    }

    fn to_run(&self, basis: &Basis, _: &dyn Protocol, turn: Turn) -> PlannedRun {
        let mut run = basis.begin_variant(&self.timed, turn.seed, Size::Medium);
        let stream = &mut Key::new(turn.seed, "failover").stream();
        let mut rounds = Vec::new();

        // A round takes more than a unit.
        for index in 0..=run.time_limit.as_nanos() / self.unit.as_nanos().max(1) {
            let rest = if index == 0 { Span::ZERO } else { self.draw_units(0.3, 0.8, stream) };
            rounds.push(Round { rest: Rest::For(rest), lines: self.draw_chain(stream) });
        }

        let members = run.scenario.members();
        let replicas = self.replicas.iter().copied().filter(|node| members.contains(*node)).collect();
        run.scripts.push(Script { rounds, period: run.to_fault_period(0.88), patience: self.unit, replicas });
        if turn.number % 2 == 1 {
            acknowledgements::add_script(&mut run, basis);
        }
        run
    }
}
