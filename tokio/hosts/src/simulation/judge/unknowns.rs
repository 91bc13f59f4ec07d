//! The rule for unknown outcomes: each needs a cause, which is a fault or a closed connection.
//!
//! A cause that lies long in the past, or that is only a wrong clock, is accepted with a warning.

use std::ops::Range;

use rumormill_engine::internal::Forgivable;
use rumormill_engine::prelude::*;
use rumormill_engine::workload::FaultPeriod;

use super::closings::Recency;
use super::workload::{Event, Events, History, Response, Unknown};

/// Time after the faults for which steps may still fail, besides a backoff as long as the faults have lasted.
/// TCP retransmits far sooner.
const RECOVERY_TIME: Span = Span::from_secs(10);

/// How well an unknown outcome is explained.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Explanation {
    Caused,
    /// The run passes, but its test warns of this.
    Doubtful(Forgivable),
    Uncaused,
}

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
pub(super) struct Faults(Vec<Fault>);

impl Faults {
    pub(super) fn new(context: &RunContext<'_>) -> Faults {
        let of_packets = context.fault_log.list_message_faults().into_iter();
        let mut faults: Vec<_> = of_packets.map(|period| Fault { period, harm: Harm::Loses }).collect();
        faults.extend(context.faults().iter().map(Fault::new));
        Faults(faults)
    }

    /// Returns the best explanation of an unknown outcome, among the faults that have begun by its end.
    ///
    /// A present closing or a fault that may still affect the step is a cause. The doubtful ones follow in
    /// this order: a clock that may still affect it, any past fault or closing, and a clock that was wrong
    /// earlier. `requests` has the times at which the host of this outcome has got its steps.
    pub(super) fn explain(&self, unknown: &Unknown, requests: &[Time]) -> Explanation {
        let Unknown { period: step, causes, .. } = unknown;
        let seen = causes.faulted_at.map(|at| Fault { period: at..at, harm: Harm::Disturbs });
        let (clocks, others): (Vec<_>, Vec<_>) = (self.0.iter().chain(&seen))
            .filter(|fault| fault.period.start <= step.end)
            .partition(|fault| fault.harm == Harm::Misleads);

        if causes.closed_connection == Some(Recency::Present) || may_affect(&others, step, requests) {
            Explanation::Caused
        } else if may_affect(&clocks, step, &[]) {
            Explanation::Doubtful(Forgivable::ClockError)
        } else if !others.is_empty() || causes.closed_connection.is_some() {
            Explanation::Doubtful(Forgivable::LateError)
        } else if !clocks.is_empty() {
            Explanation::Doubtful(Forgivable::ClockError)
        } else {
            Explanation::Uncaused
        }
    }
}

/// Returns whether faults that have begun may still affect a step: the hosts have not had their time to
/// recover, or something may have been lost while the step was under way.
///
/// A client may notice a fault only at its next request, so for later steps that time begins then.
fn may_affect(faults: &[&Fault], step: &Range<Time>, requests: &[Time]) -> bool {
    let Some(start) = faults.iter().map(|fault| fault.period.start).min() else { return false };
    let end = faults.iter().map(|fault| fault.period.end).fold(start, Time::max);
    if end >= step.end {
        return true;
    }

    // The hosts get as long as the faults have lasted, and a fixed time in addition.
    let next_request = requests.iter().copied().filter(|at| (end..=step.start).contains(at)).min();
    let noticed_at = next_request.unwrap_or(end);
    let is_recovering = step.end.since(noticed_at) < RECOVERY_TIME + end.since(start);

    let may_have_lost =
        faults.iter().any(|fault| fault.harm == Harm::Loses && fault.period.end >= step.start);
    is_recovering || may_have_lost
}
