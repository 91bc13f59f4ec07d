//! A fault at every step. A request has few steps, and a fault at a random time mostly falls between two requests.
//!
//! A run first records the steps of each task without faults ([`trail`]), and lists the faults that apply to them ([`trials`]). The [`driver`]
//! then repeats the task for each trial of its share ([`worklist`]), all in one boot. It sends the requests of the load one by one ([`sender`]).

use super::step_coverage::StepFault;
use crate::base::time::Span;
use crate::deployment::Deployment;
use crate::sim::fault::NemesisKind;

mod driver;
mod rare_changes;
mod sender;
mod trail;
mod trials;
mod worklist;

pub(super) use driver::StepDriver;

/// What the steps of a run belong to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tasks {
    /// Each type of request.
    Requests,
    /// The restart of each role, and each action.
    Maintenance,
}

impl Tasks {
    /// Returns the size of the load. A trial needs about four requests: its own, some during the fault, and some until one succeeds again.
    pub(super) fn to_request_count(self) -> f64 {
        match self {
            Tasks::Requests => 100.0,
            Tasks::Maintenance => 50.0,
        }
    }
}

/// What all runs with steps share.
#[derive(Clone, Debug)]
pub(super) struct StepSettings {
    pub(super) deployment: &'static Deployment,
    /// The kinds of faults of the hunt.
    pub(super) kinds: Vec<NemesisKind>,
    pub(super) interval: Span,
    /// The time before the first fault.
    pub(super) delay: Span,
    /// The time that a packet takes.
    pub(super) latency: Span,
    /// The requests per second of the system file.
    pub(super) max_rate: Option<f64>,
    pub(super) has_requests: bool,
}

impl StepSettings {
    pub(super) fn allows(&self, fault: StepFault) -> bool {
        trials::list_faults(&self.kinds).contains(&fault)
    }

    /// Returns whether the hunt has actions, and may kill or crash their nodes.
    pub(super) fn can_interrupt_actions(&self) -> bool {
        self.kinds.contains(&NemesisKind::Action)
            && (self.allows(StepFault::Kill) || self.allows(StepFault::Crash))
    }

    /// Returns whether the hunt has such tasks, and a kind of fault for their steps.
    pub(super) fn applies_to(&self, tasks: Tasks) -> bool {
        let faults = trials::list_faults(&self.kinds);
        match tasks {
            Tasks::Requests => self.has_requests && !faults.is_empty(),
            Tasks::Maintenance => faults.iter().any(|fault| fault.is_outage()),
        }
    }

    /// Returns a time that is enough for the trials of a run.
    pub(super) fn to_time_limit(&self, tasks: Tasks) -> Span {
        match tasks {
            Tasks::Requests => scale(self.interval, 60.0),
            Tasks::Maintenance => scale(self.interval, 20.0),
        }
    }
}

/// The least time from an event to what the driver does about it.
pub(super) const TICK: Span = Span::from_nanos(1);

pub(super) fn scale(span: Span, factor: f64) -> Span {
    Span::from_nanos((span.as_nanos() as f64 * factor) as u64).max(TICK)
}
