//! One run of a hunt, with the observers that count what it reaches and write out its scenario.

use std::sync::Arc;
use std::time::Instant;

use rumormill_core::internal::{ExplicitRecorder, Steering, WarningTopic};

use super::deadline::Deadline;
use crate::base::id::NodeId;
use crate::base::thread_pool::lock;
use crate::campaign::findings::FailedRun;
use crate::campaign::findings::failing_run::ObservedRun;
use crate::campaign::findings::save::with_identity;
use crate::campaign::pace::RequestLog;
use crate::campaign::plan::{Driver, Plan, PlannedRun, Strategy};
use crate::campaign::reach::{Reach, ReachCounter};
use crate::campaign::subject::{Subject, require_start};
use crate::campaign::tally::RunOutcome;
use crate::failure::Failure;
use crate::run::Summary;
use crate::scenario::Scenario;
use crate::sim::{MultiObserver, Observer};
use crate::workload::Verdict;

/// The outcome of a run, and what only a hunt measures.
#[derive(Clone)]
pub(crate) struct MeasuredRun {
    pub(crate) outcome: RunOutcome,
    pub(crate) strategy: Strategy,
    pub(crate) reach: Reach,
    pub(crate) busiest: NodeId,
    /// Whether threads of a server have computed without end.
    pub(crate) spins: bool,
    /// Whether too few requests have succeeded for a verdict, or the nemesis has had no time for a fault.
    pub(crate) is_too_small: bool,
    pub(crate) failure: Option<Box<FailedRun>>,
}

impl MeasuredRun {
    /// Runs a seed. A server that does not start fails it, because it has met a drawn setting or count that breaks it.
    ///
    /// Returns `None` if the run was still under way at the deadline.
    pub(super) fn of_seed(
        subject: Subject,
        plan: &Plan,
        seed: u64,
        deadline: Option<Instant>,
    ) -> Option<MeasuredRun> {
        let deadline = Arc::new(Deadline::new(deadline));
        let make =
            |planned| measure(subject, planned, Arc::clone(&deadline), None, &format!("seed {seed}")).0;
        let mut run = make(plan.to_run(subject.protocol, seed));
        if run.is_too_small
            && let Some(larger) = plan.to_larger_run(subject.protocol, seed)
        {
            let replaced = std::mem::replace(&mut run, make(larger));
            // What the nodes did in the smaller run may still point to a bug.
            for warning in replaced.outcome.warnings {
                let is_new = run.outcome.warnings.iter().all(|known| known.kind != warning.kind);
                if is_new && warning.kind.topic == WarningTopic::Nodes {
                    run.outcome.warnings.push(warning);
                }
            }
        }

        if run.strategy == Strategy::Stress {
            // Its many successes would hide that the runs with faults have hardly any.
            run.reach.requests = 0;
            run.reach.served = 0;
        }
        (!deadline.has_ended_run()).then_some(run)
    }

    /// Makes a run of the calibration. A server that does not start is an error.
    pub(crate) fn of_trial(
        subject: Subject,
        scenario: &Scenario,
        mut log: RequestLog,
    ) -> Result<(MeasuredRun, RequestLog), Failure> {
        let (run, summary) = measure(
            subject,
            PlannedRun::new(scenario.clone()),
            Arc::default(),
            Some(&mut log),
            "calibration",
        );
        require_start(&summary)?;
        Ok((run, log))
    }
}

/// Runs a scenario. `name` says which run of the hunt it is.
fn measure(
    subject: Subject,
    planned: PlannedRun,
    deadline: Arc<Deadline>,
    log: Option<&mut RequestLog>,
    name: &str,
) -> (MeasuredRun, Summary) {
    let PlannedRun { strategy, ref scenario, drawn_count, max_restarts, driver } = planned;
    let steering = Steering {
        max_restarts,
        driver: driver.as_ref().map(Driver::to_shared),
        is_abandoned: Some(Arc::new(move || deadline.check())),
    };

    let mut recorder = ExplicitRecorder::new(subject.protocol, scenario);
    let mut counter = ReachCounter::new(scenario, scenario.members().iter().next().unwrap_or(NodeId(0)));
    let mut observers = MultiObserver(vec![&mut recorder, &mut counter]);
    observers.0.extend(log.map(|log| log as &mut dyn Observer));
    let summary = subject.protocol.run_steered(scenario, &steering, &mut observers);

    let busiest = counter.busiest();
    let mut reach = counter.finish(scenario, &summary);
    if let Some(Driver::Steps(driver)) = &driver {
        reach.steps = lock(driver).to_coverage(scenario, &summary);
    }

    let mut outcome = RunOutcome::new(scenario, &summary);
    outcome.excuse_drawn_faults(scenario, &summary, drawn_count);
    let mut failure = None;
    match outcome.verdict {
        Verdict::Pass => {}
        Verdict::Unknown => outcome.cause.message += &format!(" ({name})"),
        Verdict::Fail => {
            let mut explicit = recorder.finish(scenario, Some(&summary));
            if driver.is_some() {
                explicit.scenario.faults.clone_from(&summary.faults);
            }
            if let Some(Driver::Steps(driver)) = &driver {
                lock(driver).write_out(&mut explicit.scenario);
            }
            let scenario = with_identity(explicit.scenario.clone(), &summary);
            let observed = scenario
                .system
                .is_some()
                .then(|| Arc::new(ObservedRun { explicit, summary: summary.clone() }));
            let faults = reach.faults.keys().copied().collect();
            failure = Some(Box::new(FailedRun {
                cause: outcome.cause.clone(),
                faults,
                count: 1,
                scenario,
                observed,
            }));
        }
    }

    #[cfg(unix)]
    let spins = summary.problems.iter().any(crate::process::is_spin);
    #[cfg(not(unix))]
    let spins = false;
    let is_too_small = match outcome.verdict {
        Verdict::Pass => scenario.nemesis.is_some() && summary.faults.len() == scenario.faults.len(),
        Verdict::Unknown => summary.problems.is_empty(),
        Verdict::Fail => false,
    };
    (MeasuredRun { outcome, strategy, reach, busiest, spins, is_too_small, failure }, summary)
}
