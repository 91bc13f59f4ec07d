//! Judges the unknown outcomes of a run: the first one needs a cause, and none should come long after its
//! cause while its host works.

use std::ops::Range;

use rumormill_core::prelude::*;

use super::causes::QUICK_STEP;
use super::workload::{Event, Events, FailureKind, History, Response, Unknown, find_success};

/// Time after the last fault from which an unknown outcome is late. TCP retransmits far sooner.
const LATE_TIME: Span = Span::from_secs(10);

/// The unknown outcomes of a run, and its faults.
pub(super) struct Unknowns<'a> {
    history: &'a History,
    /// In the order in which their steps have ended.
    outcomes: Vec<(NodeId, &'a Unknown)>,
    faults: Vec<Range<Time>>,
}

impl<'a> Unknowns<'a> {
    pub(super) fn new(history: &'a History, events: &'a Events, context: &RunContext<'_>) -> Unknowns<'a> {
        let mut outcomes = Vec::new();
        for entry in history {
            if let Outcome::Ok(Response::Failed { unknown: Some(unknown), .. }) = &entry.outcome {
                outcomes.push((entry.node, &**unknown));
            }
        }
        for (_, node, event) in events {
            if let Event::GivesUp(unknown) = event {
                outcomes.push((*node, unknown));
            }
        }
        outcomes.sort_by_key(|(_, unknown)| unknown.period.end);

        let mut faults = Vec::new();
        if !outcomes.is_empty() {
            faults = context.fault_log.list_message_faults();
            faults.extend(context.faults().into_iter().map(|fault| fault.from..fault.to));
        }
        Unknowns { history, outcomes, faults }
    }

    /// Returns the first unknown outcome if nothing came before it that could be its cause.
    /// Later ones may be its consequences.
    pub(super) fn find_uncaused(&self) -> Option<(NodeId, &'a Unknown, FailureKind)> {
        let &(node, first) = self.outcomes.first()?;
        self.list_causes(first).next().is_none().then_some((node, first, FailureKind::Uncaused))
    }

    /// Returns the outcomes that came long after all their causes, although their host has had a success
    /// since.
    pub(super) fn list_late(&self) -> Vec<(NodeId, &'a Unknown, FailureKind)> {
        let mut late = Vec::new();
        for &(node, unknown) in &self.outcomes {
            // A quick error may follow any idle time, however long ago the last fault was.
            if unknown.is_by_chance && unknown.period.end.since(unknown.period.start) < QUICK_STEP {
                continue;
            }

            let last_start = self.list_causes(unknown).map(|cause| cause.start).max();
            let last_end = self.list_causes(unknown).map(|cause| cause.end).max();
            if let (Some(start), Some(end)) = (last_start, last_end)
                && unknown.period.end.since(end) >= LATE_TIME
                && self.has_success(node, start..unknown.period.end)
            {
                late.push((node, unknown, FailureKind::Late));
            }
        }
        late
    }

    /// Returns the faults and disturbances that have begun before a step has ended. The first outcome is one
    /// of them if only chance explains it.
    fn list_causes(&self, unknown: &Unknown) -> impl Iterator<Item = Range<Time>> {
        let end = unknown.period.end;
        let faults = self.faults.iter().filter(move |fault| fault.start <= end).cloned();
        let is_only_by_chance = |first: &&Unknown| {
            let follows_fault = self.faults.iter().any(|fault| fault.start <= first.period.end);
            first.is_by_chance && !follows_fault
        };
        let first = self.outcomes.first().map(|(_, first)| *first);
        let chance = first.filter(is_only_by_chance).map(|first| first.period.end);
        faults.chain(unknown.disturbed_at.into_iter().chain(chance).map(|at| at..at))
    }

    fn has_success(&self, node: NodeId, period: Range<Time>) -> bool {
        self.history.iter().any(|entry| {
            let is_within = period.contains(&entry.invoked.at) && period.contains(&entry.completed.at);
            is_within && entry.node == node && entry.phase == Phase::Storm && find_success(entry).is_some()
        })
    }
}
