//! Applies [aimed faults](super::fault::AimedFault): when a node begins a sync or a stall, a plain crash or
//! kill is appended to the schedule.

use super::Sim;
use super::fault::TransitionKind::{Begin, End};
use super::fault::{Activity, Fault, FaultKind, FaultTransition, insert_transition};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::{EventOf, Node};
use crate::workload::EventCollector;

/// Nodes go down when one in this many parts of the sync or stall is left. By then the most has happened that
/// must not happen before its end. The very last instant would be too late for a program, whose clock is some
/// microseconds ahead.
const REMAINING_SHARE: u64 = 16;

/// An aimed fault that has begun.
#[derive(Clone, Copy, Debug)]
pub(super) struct WaitingFault {
    /// Its index in the schedule.
    pub(super) index: usize,
    /// Number of syncs or stalls that it has let pass.
    pub(super) count: u32,
    /// When the last of them began, or else the fault itself.
    pub(super) since: Time,
}

/// An aimed fault that has taken its nodes down.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AimedHit {
    /// Its index in the schedule.
    pub(crate) index: usize,
    /// A time from which the sync or stall that it hit was the first.
    pub(crate) first_from: Time,
}

/// Returns the aimed faults that have taken their nodes down.
pub fn aimed_hits<N: Node, W>(sim: &Sim<'_, N, W>) -> Vec<AimedHit> {
    sim.faults.hits.clone()
}

impl<N: Node, W: EventCollector<EventOf<N>>> Sim<'_, N, W> {
    /// Triggers the faults that wait for this activity of a node, which begins now and ends at `due`.
    pub(crate) fn aim_at(&mut self, node: NodeId, activity: Activity, due: Time) {
        if !self.faults.waiting.is_empty() {
            self.faults.trigger(node, activity, self.now, due);
            self.update_next_check();
        }
    }

    /// Returns the faults that a scenario must list to repeat this run: all but those that aimed faults have
    /// appended.
    pub(crate) fn planned_faults(&self) -> Vec<Fault> {
        let faults = self.faults.all.iter().enumerate();
        let planned = faults.filter(|(index, _)| self.faults.from_aimed.binary_search(index).is_err());
        planned.map(|(_, fault)| fault.clone()).collect()
    }
}

impl super::faults::FaultSchedule {
    /// Counts this activity of a node, and schedules the outage of the oldest fault whose turn has come.
    /// That fault ends when the outage begins.
    fn trigger(&mut self, node: NodeId, activity: Activity, now: Time, due: Time) {
        let mut found = None;
        for waiting in &mut self.waiting {
            if let FaultKind::Aimed(aimed) = &self.all[waiting.index].fault
                && aimed.during == activity
                && aimed.nodes.contains(node)
            {
                if waiting.count + 1 >= aimed.nth && found.is_none() {
                    found = Some((*waiting, aimed.clone()));
                }
                (waiting.count, waiting.since) = (waiting.count + 1, now);
            }
        }

        let Some((WaitingFault { index, since, .. }, aimed)) = found.filter(|_| now < self.storm_end) else {
            return;
        };

        let first_from = Time::from_nanos(since.as_nanos().midpoint(now.as_nanos() + 1)).min(now);
        self.hits.push(AimedHit { index, first_from });
        self.waiting.retain(|other| other.index != index);
        let length = due.since(now).as_nanos();
        let delay = (length - length / REMAINING_SHARE).min(self.storm_end.since(now).as_nanos() - 1);
        let at = now + Span::from_nanos(delay);
        let outage = Fault { at, lasts: Some(aimed.down), fault: aimed.fault.of(aimed.nodes) };
        let (_, end) = outage.period(self.storm_end);
        let fault = self.push(outage);
        self.from_aimed.push(fault);
        self.untouched.touch(|other| other == index);
        insert_transition(&mut self.transitions, FaultTransition { at, kind: Begin, fault });
        insert_transition(&mut self.transitions, FaultTransition { at: end, kind: End, fault });

        if let Some(position) = self.transitions.iter().rposition(|transition| transition.fault == index) {
            let transition = self.transitions.remove(position);
            insert_transition(&mut self.transitions, FaultTransition { at, ..transition });
        }
    }
}
