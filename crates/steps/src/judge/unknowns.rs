//! The rule for unknown outcomes: each needs a cause, which is a fault or a closed connection.
//!
//! A cause that lies long in the past does not count. A wrong clock does, but the test then warns.

use std::ops::Range;

use rumormill_engine::workload::FaultPeriod;
use rumormill_engine::workload::{Outcome, RunContext};
use rumormill_node::NodeId;
use rumormill_node::time::{Span, Time};

use super::workload::{Event, Events, FailureKind, History, Response, Unknown};

/// What a fault can do to a step.
#[derive(Clone, Copy, PartialEq)]
enum Harm {
    /// It delays something, or stops it with an error that the waiting task gets.
    Disturbs,
    /// It may lose something without notice, so a step that it hits can wait for any timeout.
    Loses,
    /// It makes a clock wrong.
    Misleads,
}

struct Fault {
    period: Range<Time>,
    harm: Harm,
}

impl Fault {
    fn new(fault: &FaultPeriod) -> Fault {
        let (harm, end) = match fault.kind {
            "skew" | "clock_step" => (Harm::Misleads, fault.to),
            "partition" | "cut" | "link" | "crash" | "wipe" => (Harm::Loses, fault.to),
            // Its connections stay silent after its end.
            "silent_drop" => (Harm::Loses, Time::MAX),
            _ => (Harm::Disturbs, fault.to),
        };
        Fault { period: fault.from..end, harm }
    }
}

/// Returns the unknown outcomes of a run with their hosts, in the order in which their steps have ended.
pub(super) fn list_unknowns<'a>(history: &'a History, events: &'a Events) -> Vec<(NodeId, &'a Unknown)> {
    let mut unknowns = Vec::new();
    for entry in history {
        if let Outcome::Ok(Response::Failed { unknown: Some(unknown), .. }) = &entry.outcome {
            unknowns.push((entry.node, &**unknown));
        }
    }
    for (_, node, event) in events {
        if let Event::GivesUp(unknown) = event {
            unknowns.push((*node, unknown));
        }
    }
    unknowns.sort_by_key(|(_, unknown)| unknown.period.end);
    unknowns
}

/// The faults that the simulator has injected into a run.
pub(super) struct Faults {
    injected: Vec<Fault>,
    /// Time after them for which steps may still fail, besides a backoff as long as they have lasted.
    recovery_time: Span,
}

impl Faults {
    pub(super) fn new(context: &RunContext<'_>, recovery_time: Span) -> Faults {
        let of_packets = context.fault_log.list_message_faults().into_iter();
        let mut injected: Vec<_> = of_packets.map(|period| Fault { period, harm: Harm::Loses }).collect();
        injected.extend(context.faults().iter().map(Fault::new));
        Faults { injected, recovery_time }
    }

    /// Returns what is wrong with an unknown outcome, unless a closed connection or a recent fault explains
    /// it. `requests` has the times at which its host has got its steps.
    ///
    /// An unexplained outcome is blamed on a clock if one has been wrong, however long ago, because a lease
    /// may keep a time that it has read. Otherwise it is late if any fault has begun, and else uncaused.
    pub(super) fn find_flaw(&self, unknown: &Unknown, requests: &[Time]) -> Option<FailureKind> {
        let Unknown { period: step, causes, .. } = unknown;
        let seen = causes.faulted_at.map(|at| Fault { period: at..at, harm: Harm::Disturbs });
        let begun = self.injected.iter().chain(&seen).filter(|fault| fault.period.start <= step.end);
        let (clocks, others): (Vec<_>, Vec<_>) = begun.partition(|fault| fault.harm == Harm::Misleads);

        let is_explained = causes.has_closed_connection || self.may_affect(&others, step, requests);
        if is_explained {
            None
        } else if !clocks.is_empty() {
            Some(FailureKind::WrongClock)
        } else if !others.is_empty() {
            Some(FailureKind::Late)
        } else {
            Some(FailureKind::Uncaused)
        }
    }

    /// Returns whether faults that have begun may still affect a step: the hosts have not had their time to
    /// recover, or something may have been lost while the step was under way.
    ///
    /// A client may notice a fault only at its next request, so for later steps that time begins then.
    fn may_affect(&self, faults: &[&Fault], step: &Range<Time>, requests: &[Time]) -> bool {
        let Some(start) = faults.iter().map(|fault| fault.period.start).min() else { return false };
        let end = faults.iter().map(|fault| fault.period.end).fold(start, Time::max);
        if end >= step.end {
            return true;
        }

        // The hosts get as long as the faults have lasted, and a fixed time in addition.
        let next_request = requests.iter().copied().filter(|at| (end..=step.start).contains(at)).min();
        let noticed_at = next_request.unwrap_or(end);
        let is_recovering = step.end.since(noticed_at) < self.recovery_time + end.since(start);

        let may_have_lost =
            faults.iter().any(|fault| fault.harm == Harm::Loses && fault.period.end >= step.start);
        is_recovering || may_have_lost
    }
}
