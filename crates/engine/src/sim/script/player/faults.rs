//! Follows the faults of one script, from the cue of their line until the rest after them has ended.
//! It knows no cue and no round.

use std::collections::VecDeque;

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::sim::fault::{Fault, FaultKind};
use crate::sim::script::driver::{FiredFault, RunState};

/// The faults that the lines of a script have fired.
#[derive(Clone, Debug, Default)]
pub(super) struct ScriptFaults {
    /// The faults that have not begun, in their order.
    pending: VecDeque<FiredFault>,
    /// The indices in [`RunState::fired`] of the faults that have begun since the last rest.
    unseen: Vec<usize>,
    /// When the latest fault begins.
    pub(super) latest_begin: Time,
    /// When all faults have ended.
    pub(super) end: Time,
    /// The node that the current round has taken away for longest.
    pub(super) absent: Option<NodeId>,
    /// The node on which the current round has begun an action.
    pub(super) acting: Option<NodeId>,
}

impl ScriptFaults {
    /// Schedules a fault that hits `target`. It is shortened or left out, so that it ends by `period_end`.
    /// If it ends later than all earlier faults, `target` becomes the `absent` node.
    pub(super) fn schedule(&mut self, mut fired: FiredFault, target: NodeId, period_end: Time) {
        let fault = &mut fired.fault;
        if fault.at >= period_end {
            return;
        }
        if let Some(lasts) = fault.lasts {
            fault.lasts = Some(lasts.min(period_end.since(fault.at)));
        }

        let (_, end) = fault.period(period_end);
        if end > self.end {
            self.end = end;
            self.absent = Some(target);
        }
        self.latest_begin = fault.at;
        self.pending.push_back(fired);
    }

    /// Returns when the next fault begins, or [`Time::MAX`].
    pub(super) fn next_begin(&self) -> Time {
        self.pending.front().map_or(Time::MAX, |fired| fired.fault.at)
    }

    /// Returns the fault that begins now, if there is one, and adds it to the record of the run.
    pub(super) fn begin_due(&mut self, now: Time, run: &mut RunState) -> Option<Fault> {
        if self.next_begin() != now {
            return None;
        }
        let fired = self.pending.pop_front()?;

        // Remember where an action runs, so that the round can wait for the end of its command.
        if let FaultKind::Action(action) = &fired.fault.fault {
            self.acting = action.nodes.iter().next();
            if let Some(node) = self.acting {
                run.acting.insert(node);
            }
        }

        let fault = fired.fault.clone();
        self.unseen.push(run.fired.len());
        run.fired.push(fired);
        Some(fault)
    }

    /// Returns the index of the request that the latest fault since the last rest has interrupted.
    /// Returns `None` if there is no such fault, or if it did not follow a step of a request.
    pub(super) fn interrupted_request(&self, run: &RunState) -> Option<usize> {
        let latest = &run.fired[*self.unseen.last()?];
        latest.step?.request
    }

    /// Sets `seen_at` of the faults that have begun since the last rest, and forgets them.
    pub(super) fn mark_seen(&mut self, seen_at: Option<Time>, run: &mut RunState) {
        for index in self.unseen.drain(..) {
            run.fired[index].seen_at = seen_at;
        }
    }
}
