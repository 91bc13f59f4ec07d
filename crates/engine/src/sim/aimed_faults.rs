//! Applies [aimed faults](super::fault::AimedFault): when a node begins a sync or a stall, a plain crash or
//! kill is appended to the schedule.

use super::fault::TransitionKind::{Begin, End};
use super::fault::{Activity, AimedFault, Fault, FaultKind};
use super::{Programs, Sim};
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
    pub index: usize,
    /// A time from which the sync or stall that it hit was the first.
    pub first_from: Time,
}

/// Returns the aimed faults that have taken their nodes down.
pub fn aimed_hits<N: Node, W, P>(sim: &Sim<'_, N, W, P>) -> Vec<AimedHit> {
    sim.faults.hits.clone()
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Triggers the faults that wait for this activity of a node, which begins now and ends at `due`.
    pub fn aim_at(&mut self, node: NodeId, activity: Activity, due: Time) {
        if !self.faults.waiting.is_empty() {
            self.faults.trigger(node, activity, self.now, due);
            self.update_next_check();
        }
    }

    /// Returns the faults that a scenario must list to repeat this run: all but those that aimed faults have
    /// appended.
    pub fn planned_faults(&self) -> Vec<Fault> {
        let mut planned = Vec::new();
        for (index, fault) in self.faults.all.iter().enumerate() {
            if self.faults.from_aimed.binary_search(&index).is_err() {
                planned.push(fault.clone());
            }
        }
        planned
    }
}

impl super::active_faults::FaultSchedule {
    /// Counts a sync or stall of `node` that lasts from `now` to `due`, and fires an aimed fault if one has
    /// waited for it.
    ///
    /// Firing schedules the crash or kill (the outage), and ends the aimed fault when that outage begins. At
    /// most one fault fires, the oldest, and none after the storm.
    fn trigger(&mut self, node: NodeId, activity: Activity, now: Time, due: Time) {
        let Some((waiting, aimed)) = self.count_activity(node, activity, now) else { return };
        if now >= self.storm_end {
            return;
        }

        // Record the hit. `since` is the start of the previous activity, or else of the fault. A fault that
        // began halfway from then to now would hit this activity first, so the shrinker can set `nth` to 1.
        let WaitingFault { index, since, .. } = waiting;
        let halfway = Time::from_nanos(since.as_nanos().midpoint(now.as_nanos() + 1));
        self.hits.push(AimedHit { index, first_from: halfway.min(now) });
        self.waiting.retain(|other| other.index != index);
        self.untouched.touch(|other| other == index);

        // The outage begins when 1 / `REMAINING_SHARE` of the activity is left, but before the storm ends.
        let length = due.since(now).as_nanos();
        let max_delay = self.storm_end.since(now).as_nanos() - 1;
        let delay = (length - length / REMAINING_SHARE).min(max_delay);
        let at = now + Span::from_nanos(delay);
        self.add_outage(Fault { at, lasts: Some(aimed.down), fault: aimed.fault.of(aimed.nodes) });

        // Move the end of the aimed fault to that time.
        if let Some(position) = self.transitions.iter().rposition(|transition| transition.fault == index) {
            let transition = self.transitions.remove(position);
            self.add_transition(index, transition.kind, at);
        }
    }

    /// Counts a sync or stall of `node` for each aimed fault that waits for one.
    /// Returns the oldest fault that has now seen its `nth` activity, in its state before this count.
    fn count_activity(
        &mut self,
        node: NodeId,
        activity: Activity,
        now: Time,
    ) -> Option<(WaitingFault, AimedFault)> {
        let mut found = None;
        for waiting in &mut self.waiting {
            let FaultKind::Aimed(aimed) = &self.all[waiting.index].fault else { continue };
            if aimed.during != activity || !aimed.nodes.contains(node) {
                continue;
            }

            if found.is_none() && waiting.count + 1 >= aimed.nth {
                found = Some((*waiting, aimed.clone()));
            }
            waiting.count += 1;
            waiting.since = now;
        }
        found
    }

    /// Appends and schedules the crash or kill of an aimed fault.
    fn add_outage(&mut self, outage: Fault) {
        let (begin, end) = outage.period(self.storm_end);
        let index = self.push(outage);
        self.from_aimed.push(index);
        self.add_transition(index, Begin, begin);
        self.add_transition(index, End, end);
    }
}
