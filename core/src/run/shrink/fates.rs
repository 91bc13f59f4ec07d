//! Records when each request of a run was sent, and whether it may have changed anything.

use crate::base::time::Time;
use crate::sim::{Observer, TraceEvent};
use crate::workload::ReadOrWrite;

#[derive(Clone, Copy, Debug)]
pub(in crate::run) struct Fate {
    /// This is later than planned if the client was busy.
    pub(super) sent: Time,
    /// Whether it is a write that has not definitely failed.
    pub(super) may_have_effect: bool,
}

/// The fates of requests, by the index of their operation.
#[derive(Clone, Debug, Default)]
pub(in crate::run) struct RequestFates(Vec<Option<Fate>>);

impl RequestFates {
    /// Returns `None` if the request was not sent, or the run was not observed.
    pub(in crate::run) fn get(&self, operation: usize) -> Option<Fate> {
        *self.0.get(operation)?
    }

    /// Returns the fates of these operations, numbered from 0.
    pub(super) fn select(&self, operations: impl Iterator<Item = usize>) -> RequestFates {
        RequestFates(operations.map(|operation| self.get(operation)).collect())
    }
}

impl Observer for RequestFates {
    fn wants_logs(&self) -> bool {
        false
    }

    fn reset(&mut self) -> bool {
        self.0.clear();
        true
    }

    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Invoke(operation, .., effect) if self.get(operation).is_none() => {
                self.0.resize(self.0.len().max(operation + 1), None);
                self.0[operation] = Some(Fate { sent: now, may_have_effect: effect == ReadOrWrite::Changes });
            }
            TraceEvent::Response(operation, _, _, Err(error)) if error.code.is_definite() => {
                if let Some(Some(fate)) = self.0.get_mut(operation) {
                    fate.may_have_effect = false;
                }
            }
            _ => {}
        }
    }
}
