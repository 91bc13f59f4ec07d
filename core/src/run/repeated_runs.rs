//! Repeated runs of one scenario, each with other deviations, as `explore` needs them.
//!
//! Everything that does not depend on the deviations is prepared only once.

use std::ops::Range;

use super::{Protocol, Summary};
use crate::base::rng::Reseed;
use crate::base::time::Time;
use crate::base::value::Value;
use crate::scenario::Scenario;
use crate::sim::InjectionPoint;
use crate::sim::deviations::Deviation;
use crate::watch::durable_copies::DurableCopies;
use crate::workload::Verdict;

/// A scenario that can be run repeatedly, each time with other deviations or with another seed from some time on.
pub trait RepeatedRuns {
    /// Runs the scenario with these deviations and judges it.
    fn judge(&mut self, deviations: &[Deviation]) -> Judgement;

    /// Runs the scenario with these deviations. Returns the places in this time range, after the last of these deviations, at which another
    /// fault could be injected.
    fn decisions(&mut self, deviations: &[Deviation], window: &Range<Time>) -> Vec<InjectionPoint>;

    /// Runs the scenario with another seed from a given time on. Returns the reason of a failure, as [`Summary::fingerprint`] does, or `None`
    /// if the run passes.
    ///
    /// Runs that change at the same time or later continue from a copy of the cluster. Returns an error if the cluster cannot be copied:
    /// [`Protocol::run`] then gives the same result.
    ///
    /// # Errors
    /// If the cluster cannot be copied.
    fn fails_with(&mut self, _: Reseed) -> Result<Option<String>, NotCopied> {
        Err(NotCopied)
    }
}

/// The error for a cluster that cannot be copied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NotCopied;

/// The result of a run with deviations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Judgement {
    /// The strict verdict.
    pub verdict: Verdict,
    /// The reason of a failure, as returned by [`Summary::fingerprint`].
    pub fails: Option<String>,
    /// The values to which the problems of the run refer.
    pub values: Vec<Value>,
    /// Number of disks that were lost.
    pub wipes: u64,
    /// Number of deviations whose message or input did not occur. It is 0 if earlier runs recorded them and the nodes are deterministic.
    pub missed: usize,
}

impl Judgement {
    /// The judgement of a run without problems.
    pub const PASSES: Judgement =
        Judgement { verdict: Verdict::Pass, fails: None, values: Vec::new(), wipes: 0, missed: 0 };

    /// Returns the judgement of a run.
    pub fn of(summary: &Summary, scenario: &Scenario) -> Judgement {
        Judgement {
            verdict: summary.verdict,
            fails: summary.fingerprint(scenario),
            values: summary.problems.iter().filter_map(|problem| problem.value.clone()).collect(),
            wipes: summary.counters.wipes,
            missed: summary.missed.len(),
        }
    }
}

/// Returns whether each of these values at some time lost the last disk that held it, so that no protocol could have kept it. Without
/// values, as for counters, returns whether any increment was lost in this way.
pub fn no_disk_left(protocol: &dyn Protocol, scenario: &Scenario, values: &[Value]) -> bool {
    let mut disks = DurableCopies::new(values);
    protocol.run(scenario, None, Some(&mut disks));
    disks.all_gone()
}
