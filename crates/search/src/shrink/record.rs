//! Records what the shrinker needs of the run of a program: the fate of each request, and the steps that
//! create, truncate, rename or remove a file.

use std::sync::Arc;

use rumormill_engine::base::time::Time;
use rumormill_engine::sim::step::roles::Roles;
use rumormill_engine::sim::step::{Clients, Step, StepEvent, StepFinder};
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::workload::ReadOrWrite;

/// What has become of a request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fate {
    /// This is later than planned if the client was busy.
    pub(super) sent: Time,
    /// When the client had its response or gave up.
    pub(super) ended: Time,
    /// Whether it is a write that has not definitely failed.
    pub(super) may_have_effect: bool,
    has_succeeded: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct RunRecord {
    /// By the index of their operation.
    fates: Vec<Option<Fate>>,
    /// The steps that create, truncate, rename or remove a file, in their order.
    pub(super) structural_steps: Arc<Vec<Step>>,
}

/// The observer that writes the record of a run.
#[derive(Debug)]
pub(crate) struct RunRecorder {
    pub(crate) record: RunRecord,
    finder: StepFinder,
}

impl RunRecord {
    /// Returns what has become of a request, or `None` if it was not sent or the run was not observed.
    pub(crate) fn fate_of(&self, operation: usize) -> Option<Fate> {
        *self.fates.get(operation)?
    }

    /// Returns the indices of the operations that have succeeded, ascending.
    pub(super) fn list_successes(&self) -> Vec<usize> {
        let has_succeeded = |index: &usize| self.fate_of(*index).is_some_and(|fate| fate.has_succeeded);
        (0..self.fates.len()).filter(has_succeeded).collect()
    }

    /// Returns the record with only these operations, numbered from 0.
    pub(super) fn select(&self, operations: impl Iterator<Item = usize>) -> RunRecord {
        let fates = operations.map(|operation| self.fate_of(operation)).collect();
        RunRecord { fates, structural_steps: self.structural_steps.clone() }
    }

    /// Updates the fate of a request when it is first sent, gets a response, or times out.
    fn note_fate(&mut self, now: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Response(operation, ..) | TraceEvent::TimedOut(operation, ..) = *event
            && let Some(Some(fate)) = self.fates.get_mut(operation)
        {
            fate.ended = now;
            fate.has_succeeded |= matches!(event, TraceEvent::Response(_, _, _, Ok(_)));
        }
        match *event {
            TraceEvent::Invoke(operation, .., effect) if self.fate_of(operation).is_none() => {
                self.fates.resize(self.fates.len().max(operation + 1), None);
                self.fates[operation] = Some(Fate {
                    sent: now,
                    ended: Time::MAX,
                    may_have_effect: effect == ReadOrWrite::Changes,
                    has_succeeded: false,
                });
            }
            // A definite error means that the request had no effect.
            TraceEvent::Response(operation, _, _, Err(error)) if error.code.is_definite() => {
                if let Some(Some(fate)) = self.fates.get_mut(operation) {
                    fate.may_have_effect = false;
                }
            }
            _ => {}
        }
    }
}

impl Default for RunRecorder {
    fn default() -> RunRecorder {
        let finder = StepFinder::new(Roles::default(), Clients::Programs);
        RunRecorder { record: RunRecord::default(), finder }
    }
}

impl Observer for RunRecorder {
    fn wants_logs(&self) -> bool {
        false
    }

    fn reset(&mut self) -> bool {
        *self = RunRecorder::default();
        true
    }

    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        self.record.note_fate(now, event);
        if let Some(step) = self.finder.see(now, event)
            && matches!(step.event, StepEvent::Change(call) if call.is_structural())
        {
            Arc::make_mut(&mut self.record.structural_steps).push(step);
        }
    }
}
