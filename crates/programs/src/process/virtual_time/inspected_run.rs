//! Steers a run that has an [`Inspection`](crate::process::inspection::Inspection): it lasts until the
//! command has ended, and no longer.

use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::workload::Problem;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_node::time::Time;
use rumormill_search::judging::recovery::{Recovery, check_simulation};

use super::nodes::SharedRunState;
use crate::cancellation::Cancellation;
use crate::process::external_node::ProgramSim;
use crate::process::inspection::{Inspection, MAX_COMMAND_TIME};

/// Runs an inspection that is overdue before a fault changes the disk of its node.
pub(super) struct InspectionFeed<'a>(pub(super) &'a SharedRunState);

impl Observer for InspectionFeed<'_> {
    fn wants_logs(&self) -> bool {
        false
    }

    fn see(&mut self, now: Time, _: &TraceEvent<'_>) {
        let mut nodes = self.0.lock();
        let (run, machines) = nodes.parts();
        if let Some(at) = run.inspection.as_ref().map(|inspection| inspection.at).filter(|at| *at < now) {
            machines.inspect_alone(run, at);
        }
    }
}

/// Returns the reason to stop a run whose inspection is over.
pub(super) fn find_end(state: &SharedRunState, now: Time) -> Option<Problem> {
    let is_over = state.lock().run().inspection.as_ref()?.is_over(now);
    is_over.then(|| Problem::new(ProblemKind::Interrupted, "the command of --exec has ended"))
}

/// Lets a run that has ended go on for its inspection, unless `find_stop` has a reason against that.
/// Returns the inspection with its results.
pub(super) fn finish(
    sim: &mut ProgramSim<'_>,
    state: &SharedRunState,
    find_stop: &mut dyn FnMut(&ProgramSim<'_>) -> Option<Problem>,
) -> Option<Inspection> {
    let at = state.lock().run().inspection.as_ref()?.at;
    let mut ended = sim.now();
    if find_stop(sim).is_none() && at <= ended + MAX_COMMAND_TIME {
        let outcome = check_simulation(sim, Some(&mut |sim| find_stop(sim)), &|_| {}, &|cluster| {
            _ = cluster.run_until(at + MAX_COMMAND_TIME);
            Recovery::default()
        });
        ended = if outcome.has_failed() { sim.now() } else { at };
    }

    let mut nodes = state.lock();
    let (run, machines) = nodes.parts();
    if Cancellation::begin().check().is_none() {
        machines.inspect_alone(run, ended.min(at));
    }
    run.inspection.take()
}
