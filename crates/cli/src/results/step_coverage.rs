//! Which faults a hunt has tried at which steps.
//! It is a set, so runs and shards add up in any order, and repetitions do not make it grow.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Maximum number of tasks that are kept. A load may give every request a type of its own.
const MAX_TASKS: usize = 256;

/// A fault that is aimed at one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum StepFault {
    Pause,
    Cut,
    Stop,
    Kill,
    Crash,
    Reset,
    Delay,
    Duplicate,
    ClientPause,
    FullDisk,
    ClockStep,
}

impl StepFault {
    pub(crate) const ALL: [StepFault; 11] = {
        use StepFault::*;
        [Pause, Cut, Stop, Kill, Crash, Reset, Delay, Duplicate, ClientPause, FullDisk, ClockStep]
    };

    /// Returns whether it hits the message that leads to a step, and not the node after it.
    pub(crate) fn hits_message(self) -> bool {
        matches!(self, StepFault::Reset | StepFault::Delay | StepFault::Duplicate)
    }

    pub(crate) fn is_outage(self) -> bool {
        matches!(self, StepFault::Stop | StepFault::Kill | StepFault::Crash)
    }

    pub(crate) fn name_in_plural(self) -> &'static str {
        match self {
            StepFault::Pause => "pauses",
            StepFault::Cut => "cuts",
            StepFault::Stop => "stops",
            StepFault::Kill => "kills",
            StepFault::Crash => "crashes",
            StepFault::Reset => "resets",
            StepFault::Delay => "delays",
            StepFault::Duplicate => "duplicates",
            StepFault::ClientPause => "client pauses",
            StepFault::FullDisk => "full disks",
            StepFault::ClockStep => "clock steps",
        }
    }
}

/// For each fault, the steps to which it applies, each with whether it has taken effect there.
pub(crate) type TaskCoverage = BTreeMap<StepFault, BTreeMap<String, bool>>;

/// The coverage of each task: a type of request, a timer, the restart of a role, or an action.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StepCoverage(pub(crate) BTreeMap<String, TaskCoverage>);

impl StepCoverage {
    /// Returns whether a fault was tried at a step. Adds the step if it is new.
    pub(crate) fn entry(&mut self, task: &str, fault: StepFault, step: &str) -> &mut bool {
        self.0
            .entry(task.to_owned())
            .or_default()
            .entry(fault)
            .or_default()
            .entry(step.to_owned())
            .or_default()
    }

    /// Returns the share of the pairs of a step and a fault that were tried, in whole percent, rounded down.
    pub(crate) fn to_percent(&self) -> usize {
        let pairs = || self.0.values().flat_map(BTreeMap::values).flat_map(BTreeMap::values);
        (100 * pairs().filter(|is_tried| **is_tried).count()).checked_div(pairs().count()).unwrap_or(100)
    }

    pub(crate) fn add(&mut self, other: &StepCoverage) {
        for (task, faults) in &other.0 {
            self.0.entry(task.clone()).or_default();
            for (fault, steps) in faults {
                for (step, is_tried) in steps {
                    *self.entry(task, *fault, step) |= is_tried;
                }
            }
        }
        while self.0.len() > MAX_TASKS {
            self.0.pop_last();
        }
    }
}
