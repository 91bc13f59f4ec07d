//! The rule for unknown outcomes: each needs a cause, which is a fault or a closed connection.
//!
//! A cause that lies long in the past does not count. A wrong clock does, but the test then warns.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use rumormill_engine::workload::FaultPeriod;
use rumormill_engine::workload::{Outcome, RunContext};
use rumormill_node::NodeId;
use rumormill_node::time::{Span, Time};

use super::causes::ClosingId;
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

/// The errors of one host that closed connections have explained so far.
///
/// After the first error that follows a closing, the host has its time to recover. But that error may have
/// had another cause, and a pool may meet the connection much later. So each closing explains one later
/// error, too. No packet tells which connection a step has used, so those errors are only counted.
#[derive(Default)]
struct ClosingErrors {
    noticed_at: BTreeMap<ClosingId, Time>,
    /// The closings that were possible causes of later errors, and the number of those errors.
    late_closings: BTreeSet<ClosingId>,
    late_count: usize,
    /// When the last of them has happened. Steps that were open then may have shared its connection.
    last_late_at: Option<Time>,
}

impl ClosingErrors {
    /// Notes an error, and returns whether the host is still recovering from one of its closings.
    fn note_error(&mut self, unknown: &Unknown, recovery_time: Span) -> bool {
        let mut is_recovering = false;
        for closing in &unknown.causes.closings {
            let noticed_at = *self.noticed_at.entry(*closing).or_insert(unknown.period.end);
            is_recovering |= unknown.period.start.since(noticed_at) < recovery_time;
        }
        is_recovering
    }

    /// Counts an error that has no other cause, and returns whether a closing is left to explain it.
    fn count_late_error(&mut self, unknown: &Unknown) -> bool {
        if unknown.causes.closings.is_empty() {
            return false;
        }
        if self.last_late_at.is_some_and(|at| unknown.period.start <= at) {
            return true;
        }

        self.late_closings.extend(&unknown.causes.closings);
        if self.late_count == self.late_closings.len() {
            return false;
        }
        self.late_count += 1;
        self.last_late_at = Some(unknown.period.end);
        true
    }
}

/// The faults that the simulator has injected into a run, and the closed connections that it has had.
pub(super) struct Faults {
    injected: Vec<Fault>,
    closing_errors: BTreeMap<NodeId, ClosingErrors>,
    /// Time after them for which steps may still fail, besides a backoff as long as they have lasted.
    recovery_time: Span,
}

impl Faults {
    pub(super) fn new(context: &RunContext<'_>, recovery_time: Span) -> Faults {
        let of_packets = context.fault_log.list_message_faults().into_iter();
        let mut injected: Vec<_> = of_packets.map(|period| Fault { period, harm: Harm::Loses }).collect();
        injected.extend(context.faults().iter().map(Fault::new));
        Faults { injected, closing_errors: BTreeMap::new(), recovery_time }
    }

    /// Returns what is wrong with an unknown outcome, unless a closed connection or a recent fault explains
    /// it. `requests` has the times at which its host has got its steps. It must get all unknown outcomes of
    /// a host, in the order of their ends.
    ///
    /// An unexplained outcome is blamed on a clock if one has been wrong, however long ago, because a lease
    /// may keep a time that it has read. Otherwise it is late if it has had any cause, and else uncaused.
    pub(super) fn find_flaw(
        &mut self,
        host: NodeId,
        unknown: &Unknown,
        requests: &[Time],
    ) -> Option<FailureKind> {
        let Unknown { period: step, causes, .. } = unknown;
        let seen = causes.faulted_at.map(|at| Fault { period: at..at, harm: Harm::Disturbs });
        let begun = self.injected.iter().chain(&seen).filter(|fault| fault.period.start <= step.end);
        let (clocks, others): (Vec<_>, Vec<_>) = begun.partition(|fault| fault.harm == Harm::Misleads);

        let has_recent_fault = self.may_affect(&others, step, requests);
        let closing_errors = self.closing_errors.entry(host).or_default();
        let has_recent_closing = closing_errors.note_error(unknown, self.recovery_time);
        if has_recent_fault || has_recent_closing || causes.has_expired_session {
            return None;
        }

        let has_unused_closing = closing_errors.count_late_error(unknown);
        if has_unused_closing {
            None
        } else if !clocks.is_empty() {
            Some(FailureKind::WrongClock)
        } else if !others.is_empty() || !causes.closings.is_empty() {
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
