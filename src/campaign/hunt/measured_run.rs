//! One run of a hunt, with the observers that count what it reaches and write out its scenario.

use std::sync::Arc;

use rumormill_core::internal::ExplicitRecorder;

use crate::base::id::NodeId;
use crate::campaign::findings::FailedRun;
use crate::campaign::findings::failing_run::ObservedRun;
use crate::campaign::findings::save::with_identity;
use crate::campaign::pace::RequestLog;
use crate::campaign::plan::{Plan, Strategy};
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
    pub(crate) failure: Option<Box<FailedRun>>,
}

impl MeasuredRun {
    /// Runs a seed. A server that does not start fails it, because it has met a drawn setting or count that breaks it.
    pub(crate) fn of_seed(subject: Subject, plan: &Plan, seed: u64) -> MeasuredRun {
        let (mut run, _) = measure(subject, &plan.to_scenario(seed), None, &format!("seed {seed}"));
        run.strategy = plan.strategy_of(seed);
        if run.strategy == Strategy::Stress {
            // Its many successes would hide that the runs with faults have hardly any.
            run.reach.requests = 0;
            run.reach.served = 0;
        }
        run
    }

    /// Makes a run of the calibration. A server that does not start is an error.
    pub(crate) fn of_trial(
        subject: Subject,
        scenario: &Scenario,
    ) -> Result<(MeasuredRun, RequestLog), Failure> {
        let mut log = RequestLog::default();
        let (run, summary) = measure(subject, scenario, Some(&mut log), "calibration");
        require_start(&summary)?;
        Ok((run, log))
    }
}

/// Runs a scenario. `name` says which run of the hunt it is.
fn measure(
    subject: Subject,
    scenario: &Scenario,
    log: Option<&mut RequestLog>,
    name: &str,
) -> (MeasuredRun, Summary) {
    let mut recorder = ExplicitRecorder::new(subject.protocol, scenario);
    let mut counter = ReachCounter::new(scenario, scenario.members().iter().next().unwrap_or(NodeId(0)));
    let mut observers = MultiObserver(vec![&mut recorder, &mut counter]);
    observers.0.extend(log.map(|log| log as &mut dyn Observer));
    let summary = subject.protocol.run(scenario, None, Some(&mut observers));

    let busiest = counter.busiest();
    let reach = counter.finish(scenario, &summary);
    let mut outcome = RunOutcome::new(scenario, &summary);
    let mut failure = None;
    match outcome.verdict {
        Verdict::Pass => {}
        Verdict::Unknown => outcome.cause.message += &format!(" ({name})"),
        Verdict::Fail => {
            let explicit = recorder.finish(scenario, Some(&summary));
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
    (MeasuredRun { outcome, strategy: Strategy::Usual, reach, busiest, spins, failure }, summary)
}
