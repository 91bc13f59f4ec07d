//! The ways in which the steps of a test prove nothing, although no run has failed.

use std::collections::BTreeMap;
use std::fmt;

use rumormill_engine::workload::Problem;
use rumormill_harness::thread_pool::lock;
use rumormill_search::judging::claims::{Attempts, describe_unserved_type};

use super::Session;
use super::step_counts::RareStep;
use crate::step::MODEL_METHOD;

/// What all runs of a test together lack.
pub enum StepLack {
    Successes(RareStep),
    Reads,
    /// No call of the method of a register with this name has succeeded.
    RegisterCalls(&'static str),
    /// No node has served a request of this type.
    Requests(&'static str),
    /// Nothing was checked on the channel with this name.
    Messages(&'static str),
}

impl StepLack {
    /// Returns why the steps so far prove nothing, if so.
    pub fn find(session: &dyn Session) -> Option<StepLack> {
        let counts = lock(&session.findings().counts);
        if let Some(step) = counts.find_rare_step() {
            return Some(StepLack::Successes(step));
        }
        if counts.has_unchecked_registers() {
            return Some(StepLack::Reads);
        }
        if let Some(method) = find_unsuccessful(&counts.register_calls) {
            return Some(StepLack::RegisterCalls(method));
        }
        if let Some(name) = find_unsuccessful(&counts.requests) {
            return Some(StepLack::Requests(name));
        }

        let deliveries = lock(&session.findings().deliveries);
        let mut channels = session.outline().channels.keys().copied();
        channels.find(|channel| !deliveries.checked.contains(channel)).map(StepLack::Messages)
    }
}

fn find_unsuccessful(attempts: &BTreeMap<&'static str, Attempts>) -> Option<&'static str> {
    attempts.iter().find(|(_, attempts)| attempts.have_all_failed()).map(|(name, _)| *name)
}

impl fmt::Display for StepLack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StepLack::Successes(RareStep { role, step, runs, runs_with_success }) => write!(
                f,
                "the step `{step}` of `{role}` succeeded in only {runs_with_success} of the {runs} runs with \
                 faults that tried it. Make it shorter, let it retry, or allow fewer faults"
            ),
            StepLack::Reads => f.write_str(
                "no read of a register has found a value. Let one step call `begin_write`, and another \
                 `record_read` with the same key",
            ),
            StepLack::RegisterCalls(MODEL_METHOD) => {
                f.write_str("no `step.call` has returned a response, so its model has judged nothing")
            }
            StepLack::RegisterCalls(method) => write!(
                f,
                "no call of `{method}` on a register has succeeded. If the system lacks it, remove that call"
            ),
            StepLack::Requests(name) => f.write_str(&describe_unserved_type(name)),
            StepLack::Messages(channel) => write!(
                f,
                "no message on the channel `{channel}` was acknowledged and received. Call `record_send`, \
                 `record_ack` and `record_receipt`"
            ),
        }
    }
}

/// Why a run has no verdict.
#[derive(Clone, Copy)]
pub enum NoVerdict {
    NoSuccess,
    UndecidedRegisters,
}

impl NoVerdict {
    /// Returns the cause for a run that has no verdict, and these problems.
    pub fn of(problems: &[Problem]) -> NoVerdict {
        if problems.is_empty() { NoVerdict::NoSuccess } else { NoVerdict::UndecidedRegisters }
    }
}

impl fmt::Display for NoVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            NoVerdict::NoSuccess => "no step has succeeded. Make the steps shorter, or allow fewer faults",
            NoVerdict::UndecidedRegisters => {
                "the judge of linearizability has given up. Use fewer clients, or more keys"
            }
        })
    }
}
