//! The starts and ends of all faults, sorted by time.

use std::cmp::Reverse;

use super::{Fault, FaultKind};
use crate::base::time::{Span, Time};

/// The start or the end of a fault. `fault` is the fault's index in the schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultTransition {
    pub at: Time,
    pub kind: TransitionKind,
    pub fault: usize,
}

/// What a fault does at a transition.
/// `Begin` sorts before `End`, so a node stays down if one crash begins just as another ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TransitionKind {
    Begin,
    /// The nodes of a [`Busy`](FaultKind::Busy) fault, which are otherwise stopped, run for a moment.
    Run,
    /// The busy nodes stop again. Only for real processes.
    Stop,
    End,
}

/// Returns the `Run` or `Stop` that follows `transition` in a [`Busy`](FaultKind::Busy) fault.
/// Returns `None` after its `End`, and for other faults.
///
/// `run_time` is the time from a `Run` to its `Stop`. In the simulator it is zero, and there is no `Stop`.
pub fn next_pulse(fault: &Fault, transition: FaultTransition, run_time: Span) -> Option<FaultTransition> {
    use TransitionKind::{Begin, End, Run, Stop};
    let FaultKind::Busy(busy) = &fault.fault else { return None };
    let (delay, kind) = match transition.kind {
        End => return None,
        Run if !run_time.is_zero() => (run_time, Stop),
        Begin | Run | Stop => (busy.every, Run),
    };
    Some(FaultTransition { at: transition.at + delay, kind, fault: transition.fault })
}

/// Removes the pending `Stop` or `Run` transition of a [`Busy`](FaultKind::Busy) fault that ends.
/// Returns whether its nodes are stopped.
pub fn cancel_next_pulse(transitions: &mut Vec<FaultTransition>, fault: usize) -> bool {
    let pulse = transitions.iter().rposition(|transition| {
        transition.fault == fault && matches!(transition.kind, TransitionKind::Stop | TransitionKind::Run)
    });
    let Some(index) = pulse else { return false };

    // Nodes that wait for a `Run` are stopped.
    transitions.remove(index).kind == TransitionKind::Run
}

/// Orders transitions by time, then by kind, and then by fault.
fn sort_key(transition: &FaultTransition) -> (Time, TransitionKind, usize) {
    (transition.at, transition.kind, transition.fault)
}

/// Inserts a transition into a list that is sorted by time, the latest first.
pub fn insert_transition(transitions: &mut Vec<FaultTransition>, transition: FaultTransition) {
    let index = transitions.partition_point(|other| sort_key(other) > sort_key(&transition));
    transitions.insert(index, transition);
}

/// Returns the starts and ends of all faults, sorted by time, the latest first.
/// A fault that lasts forever has no end, and a fault whose period is empty is left out.
pub fn schedule_transitions(faults: &[Fault], storm_end: Time) -> Vec<FaultTransition> {
    let mut transitions = Vec::with_capacity(2 * faults.len());
    for (fault, entry) in faults.iter().enumerate() {
        let (begin, end) = entry.period(storm_end);
        if begin >= end {
            continue;
        }

        transitions.push(FaultTransition { at: begin, kind: TransitionKind::Begin, fault });
        if end < Time::MAX {
            transitions.push(FaultTransition { at: end, kind: TransitionKind::End, fault });
        }
    }

    transitions.sort_by_key(|transition| Reverse(sort_key(transition)));
    transitions
}
