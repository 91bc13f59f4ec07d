//! The simpler settings that the shrinker tries for a fault of programs.

use crate::base::time::Offset;
use crate::sim::fault::FaultKind;
use crate::sim::fault::machine::{BadLookups, ClockStep, FullDisk, Hosts};
use crate::sim::fault::system::OneClient;

/// The round sizes that are tried for a step of a clock, in seconds.
const STEP_SECONDS: [i64; 5] = [1, 10, 60, 600, 3_600];

impl FaultKind {
    /// Returns simpler variants of this fault for the shrinker to try, each with one setting removed or
    /// reduced.
    /// The list never contains the fault itself, and is empty for kinds without such settings.
    #[doc(hidden)]
    pub fn list_simpler(&self) -> Vec<FaultKind> {
        let mut faults = match self {
            FaultKind::ClockStep(step) => simplify_step(step).into_iter().map(FaultKind::ClockStep).collect(),
            FaultKind::FullDisk(full) => vec![FaultKind::FullDisk(FullDisk { free: None, ..full.clone() })],
            FaultKind::Lookups(bad) if bad.on == Hosts::Both => vec![
                FaultKind::Lookups(BadLookups { on: Hosts::Nodes, ..bad.clone() }),
                FaultKind::Lookups(BadLookups { on: Hosts::Clients, ..bad.clone() }),
            ],
            FaultKind::NewAddress(new) => vec![FaultKind::Kill(new.nodes.clone())],
            FaultKind::OneClient(one) => vec![FaultKind::OneClient(OneClient { nth: 1, ..one.clone() })],
            _ => Vec::new(),
        };

        faults.retain(|fault| fault != self);
        faults
    }
}

/// Returns variants of a clock step that wait for no read or only one, or that step by a smaller round size.
/// A variant may equal `step`.
fn simplify_step(step: &ClockStep) -> Vec<ClockStep> {
    let mut steps = vec![ClockStep { after_reads: None, ..step.clone() }];
    if step.after_reads.is_some() {
        steps.push(ClockStep { after_reads: Some(1), ..step.clone() });
    }

    let nanos = step.by.as_nanos();
    for size in STEP_SECONDS.map(|seconds| seconds * 1_000_000_000) {
        if size < nanos.abs() {
            steps.push(ClockStep { by: Offset::from_nanos(size * nanos.signum()), ..step.clone() });
        }
    }
    steps
}
