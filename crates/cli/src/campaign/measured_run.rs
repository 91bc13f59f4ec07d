//! One run of a hunt, with the observers that count what it reaches and write out its scenario.

use std::sync::Arc;

use rumormill_engine::scenario::{DEFAULT_MAX_EVENTS, Scenario};
use rumormill_engine::sim::reactive::steering::Steering;
use rumormill_engine::sim::script::driver::{SharedDriver, lock_driver};
use rumormill_engine::sim::{MultiObserver, Observer};
use rumormill_engine::workload::Verdict;
use rumormill_harness::abandonment::with_abandonment;
use rumormill_node::id::NodeId;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_node::time::Time;
use rumormill_programs::cancellation::has_cancelled;
use rumormill_search::explicit::{ExplicitRecorder, ExplicitScenario, move_requests};
use rumormill_search::judging::claims::Claims;
use rumormill_search::judging::warnings::groups::{Addition, list_counted_in_search};
use rumormill_search::judging::warnings::{WarningTopic, is_about_differing_runs};
use rumormill_search::plan::mix::Strategy;
use rumormill_search::plan::pace::RequestLog;
use rumormill_search::protocol::warm_up::warn_of_discarded_run;
use rumormill_search::unknown_runs::{UnknownCause, lacks_drawn_faults};
use rumormill_search::{RunOptions, Summary};

use crate::campaign::findings::FailedRun;
use crate::campaign::findings::failing_run::ObservedRun;
use crate::campaign::known::Sorter;
use crate::campaign::plan::Plan;
use crate::campaign::save::with_identity;
use crate::campaign::scenario_run::ScenarioRun;
use crate::campaign::settings::NodeKind;
use crate::campaign::settings::event_budget::is_used_up;
use crate::campaign::strategies::stress;
use crate::campaign::strategy_parts::PlannedRun;
use crate::failure::Failure;
use crate::report::outcome::to_outcome;
use crate::results::reach::{Reach, ReachCounter};
use crate::results::tally::{RunOutcome, WarningGroup};
use crate::subject::{Subject, require_start};

pub(super) mod repetition;
mod tried_steps;

use repetition::Repetition;
use tried_steps::list_tried_steps;

/// A run without a verdict, or a pass with hardly a success.
pub(super) struct UnservedRun {
    /// It lists its faults and requests.
    pub(super) scenario: Scenario,
    pub(super) summary: Summary,
    /// What is wrong with it, and which run of the hunt it is.
    pub(super) message: String,
}

/// The outcome of a run, and what only a hunt measures.
#[derive(Clone)]
pub(crate) struct MeasuredRun {
    pub(crate) outcome: RunOutcome,
    pub(crate) strategy: &'static str,
    /// The strategy of its seed. A larger run of another one may have replaced that run.
    pub(super) dealt_strategy: &'static str,
    pub(crate) reach: Reach,
    pub(crate) busiest: NodeId,
    /// Whether threads of a server have computed without end.
    pub(crate) spins: bool,
    /// Whether too few requests have succeeded for a verdict, or the nemesis has had no time for a fault.
    pub(crate) is_too_small: bool,
    /// Whether a program has used up the events that the hunt allows it.
    pub(crate) is_out_of_events: bool,
    /// Its new failures.
    pub(crate) failures: Vec<FailedRun>,
    /// Whether it has any failure, even a known one.
    pub(crate) has_failed: bool,
    /// Whether a check of the system has passed.
    pub(crate) has_passed_check: bool,
    /// Why it has no verdict, if it has none.
    pub(super) unknown_cause: Option<UnknownCause>,
    /// The run with its faults and requests written out, if it has no verdict or hardly a success.
    pub(super) unserved: Option<Arc<UnservedRun>>,
    /// The scenario, if two runs of it have differed.
    pub(super) diverged: Option<Box<Scenario>>,
}

impl MeasuredRun {
    /// Runs a seed.
    /// A server that does not start fails it, because it has met a drawn setting or count that breaks it.
    pub(super) fn of_seed(sorter: Sorter, plan: &Plan, seed: u64, repetition: Repetition) -> MeasuredRun {
        let subject = sorter.subject;
        let name = format!("seed {seed}");
        let make = |planned: &PlannedRun| match subject.program {
            Some(_) => measure(sorter, planned, Some(planned.to_driver()), None, &name).0,
            None => measure_rust_nodes(sorter, planned, repetition, &name),
        };

        let mut planned = plan.to_run(subject.protocol, seed);
        let mut run = make(&planned);
        if run.is_too_small
            && let Some(larger) = plan.to_larger_run(subject.protocol, &planned)
        {
            let replaced = std::mem::replace(&mut run, make(&larger));
            run.dealt_strategy = replaced.strategy;
            run.diverged = run.diverged.or(replaced.diverged);

            // What the nodes did in the smaller run may still point to a bug.
            for warning in replaced.outcome.warnings {
                let is_new = run.outcome.warnings.iter().all(|known| known.kind != warning.kind);
                if is_new && warning.kind.topic == WarningTopic::Nodes {
                    run.outcome.warnings.push(warning);
                }
            }
        }

        // The first replacement drops the drawn wipes, and the second one the other drawn faults.
        for _ in 0..2 {
            if let Some(failure) = run.failures.first()
                && run.diverged.is_none()
                && let Some(milder) = plan.to_run_without_wipes(subject.protocol, &planned, &failure.scenario)
            {
                planned = milder;
                run = MeasuredRun { dealt_strategy: run.dealt_strategy, ..make(&planned) };
            } else {
                break;
            }
        }

        if run.outcome.verdict == Verdict::Pass {
            run.outcome.warnings.extend(planned.warning);
        }

        if run.unknown_cause.is_some()
            && let Some(unserved) = &run.unserved
        {
            run.unknown_cause =
                Some(UnknownCause::find(subject.protocol, &unserved.scenario, &unserved.summary));
        }

        for failure in &mut run.failures {
            failure.walk.clone_from(&planned.failing_walk);
        }

        if run.strategy == stress::NAME {
            // Its many successes would hide that the runs with faults have hardly any.
            run.reach.requests = 0;
            run.reach.served = 0;
        }
        run
    }

    /// Makes a run of the calibration. A server that does not start is an error.
    pub(crate) fn of_trial(
        sorter: Sorter,
        scenario: &Scenario,
        nodes: NodeKind,
    ) -> Result<(MeasuredRun, RequestLog), Failure> {
        let subject = sorter.subject;
        let planned = PlannedRun::new(scenario.clone(), nodes);
        let driver = planned.to_driver();
        let mut log = RequestLog::default();
        let (mut run, summary) =
            measure(sorter, &planned, Some(driver.clone()), Some(&mut log), planned.strategy);
        require_start(&summary)?;
        if subject.program.is_none() && run.has_failed {
            run.repeat(subject, &planned, &summary);
        }

        let load = Time::ZERO + scenario.warmup..summary.storm_end;
        log.tasks = lock_driver(&driver).to_log().list_usual_tasks(&load);
        log.has_tcp = lock_driver(&driver).to_log().finder.has_tcp();
        log.has_children = summary.programs.has_children;
        Ok((run, log))
    }

    /// Returns whether this run of the calibration has only known failures, and lets the hunt go on.
    pub(super) fn is_accepted_trial(&self) -> bool {
        let ends_hunt = self.outcome.known.unjudged_runs > 0 && self.reach.fault_count() == 0;
        self.outcome.verdict == Verdict::Pass && !self.spins && !ends_hunt
    }

    /// Runs the scenario again, and compares the digests.
    fn repeat(&mut self, subject: Subject, planned: &PlannedRun, summary: &Summary) {
        let scenario = planned.with_fired_faults(summary);
        if subject.protocol.run(&scenario, None, None).digest != summary.digest {
            self.diverged = Some(Box::new(scenario));
            // The report of the hunt then has the difference itself.
            self.outcome.warnings.retain(|warning| !is_about_differing_runs(warning.kind));
        }
    }

    /// Returns the measurements of a run, still without its failure.
    fn new(
        planned: &PlannedRun,
        steering: &Steering,
        summary: &Summary,
        counter: ReachCounter,
    ) -> MeasuredRun {
        let PlannedRun { strategy, ref scenario, drawn_count, .. } = *planned;
        let busiest = counter.busiest();
        let mut reach = counter.finish(scenario, summary);
        if let Some(driver) = &steering.driver {
            reach.steps = list_tried_steps(planned, &lock_driver(driver), summary);
        }

        let mut outcome = to_outcome(scenario, summary);
        let is_walk = strategy == Strategy::Walks.name();
        let addition = if is_walk { Addition::Walk } else { Addition::Faults(drawn_count) };
        outcome.warnings = list_counted_in_search(scenario, summary, addition);
        outcome.forgiven.merge(planned.forgiven);
        reach.walks = planned.walk_count;
        reach.claims = Claims::of_run(scenario, summary);

        #[cfg(all(unix, feature = "programs"))]
        let spins = summary.problems.iter().any(rumormill_programs::process::is_spin);
        #[cfg(not(all(unix, feature = "programs")))]
        let spins = false;
        let is_too_small = match outcome.verdict {
            Verdict::Pass => lacks_drawn_faults(scenario, summary),
            Verdict::Unknown => summary.problems.is_empty(),
            Verdict::Fail => false,
        };

        MeasuredRun {
            has_failed: outcome.verdict == Verdict::Fail,
            has_passed_check: !summary.programs.passed_checks.is_empty(),
            outcome,
            strategy,
            dealt_strategy: strategy,
            reach,
            busiest,
            spins,
            is_too_small,
            is_out_of_events: false,
            failures: Vec::new(),
            unknown_cause: None,
            unserved: None,
            diverged: None,
        }
    }

    /// Sorts the failures of the run, and keeps the new ones.
    fn add_failures(&mut self, sorter: Sorter, explicit: &ExplicitScenario, summary: &Summary) {
        let run = ScenarioRun { scenario: explicit.scenario.clone(), summary: summary.clone() };
        let sorted = sorter.sort(run, &Scenario::clone);
        let RunOutcome { verdict, cause, further_causes, known, .. } = sorted.to_outcome();
        self.outcome = RunOutcome { verdict, cause, further_causes, known, ..self.outcome.clone() };
        self.outcome.warnings.retain(|warning| !sorted.needless_warnings.contains(&warning.kind));

        for ScenarioRun { scenario, summary } in sorted.failures() {
            let is_observed = scenario.system.is_some() && scenario.faults == explicit.scenario.faults;
            let observe = || Arc::new(ObservedRun { explicit: explicit.clone(), summary: summary.clone() });
            let failure = FailedRun::new(with_identity(scenario.clone(), summary), summary);
            self.failures.push(FailedRun {
                observed: is_observed.then(observe),
                strategy: Some(self.strategy),
                ..failure
            });
        }
    }
}

fn new_counter(scenario: &Scenario) -> ReachCounter {
    ReachCounter::new(scenario, scenario.members().iter().next().unwrap_or(NodeId(0)))
}

/// Like [`measure`], but first without the digest, the figures and the list of requests. Most runs pass,
/// and need none of them.
fn measure_rust_nodes(
    sorter: Sorter,
    planned: &PlannedRun,
    repetition: Repetition,
    name: &str,
) -> MeasuredRun {
    let scenario = &planned.scenario;
    let subject = sorter.subject;
    let to_driver = || (!planned.scripts.is_empty()).then(|| planned.to_driver());
    let measure_in_full = || measure(sorter, planned, to_driver(), None, name);
    if repetition == Repetition::Always {
        let (mut run, summary) = measure_in_full();
        run.repeat(subject, planned, &summary);
        return run;
    }

    let mut counter = new_counter(scenario);
    let steering = Steering { driver: to_driver(), ..Steering::default() };
    let first = subject
        .protocol
        .run_with(scenario, RunOptions::steered(&steering, &mut counter).for_verdict_of(scenario));
    if first.fingerprint(scenario).is_none() {
        let run = MeasuredRun::new(planned, &steering, &first, counter);
        if run.outcome.verdict == Verdict::Pass && !run.reach.has_few_successes() {
            return run;
        }
    }

    let (mut run, second) = measure_in_full();
    if first.verdict == second.verdict
        && first.problems == second.problems
        && first.counters == second.counters
    {
        return run;
    }

    match subject.ambient {
        AmbientKind::Real => run.diverged = Some(Box::new(planned.with_fired_faults(&second))),
        // The first run had no warm-up, so it may differ only because it has initialised a static.
        AmbientKind::Virtual => {
            run.repeat(subject, planned, &second);
            if let Some((text, kind)) = warn_of_discarded_run(&first, &second) {
                run.outcome.warnings.push(WarningGroup { kind, text });
            }
        }
    }
    run
}

/// Runs a scenario. `name` says which run of the hunt it is.
fn measure(
    sorter: Sorter,
    planned: &PlannedRun,
    driver: Option<SharedDriver>,
    log: Option<&mut RequestLog>,
    name: &str,
) -> (MeasuredRun, Summary) {
    let PlannedRun { ref scenario, max_restarts, .. } = *planned;
    let subject = sorter.subject;
    let steering = Steering { max_restarts, driver };

    let mut recorder = ExplicitRecorder::new(subject.protocol, scenario);
    let mut counter = new_counter(scenario);
    let mut observers = MultiObserver(vec![&mut recorder, &mut counter]);
    observers.0.extend(log.map(|log| log as &mut dyn Observer));

    let mut summary = subject.protocol.run_with(scenario, RunOptions::steered(&steering, &mut observers));
    let is_out_of_events = sorter.has_event_budget && subject.program.is_some() && is_used_up(&summary);
    if is_out_of_events {
        summary.verdict = Verdict::Unknown;
        summary.problems[0].text += ". The hunt has chosen this limit; use --latency, or --set max_events=N";
    }

    let mut run = MeasuredRun::new(planned, &steering, &summary, counter);
    run.is_out_of_events = is_out_of_events;
    let is_plain_pass = run.outcome.verdict == Verdict::Pass && !run.reach.has_few_successes();
    let mut explicit = None;
    if !is_plain_pass && !has_cancelled() {
        explicit = Some(write_out(sorter, planned, &steering, recorder, &summary));
    }

    if run.has_failed
        && let Some(explicit) = &explicit
    {
        // A failure that was found in time counts, so only the deadline ends the runs that sort it.
        with_abandonment(|| false, || run.add_failures(sorter, explicit, &summary));
    }

    let message = match run.outcome.verdict {
        Verdict::Unknown => {
            // Only a seed is worth the further run that may show its faults to be the cause.
            run.unknown_cause = Some(UnknownCause::Other);
            run.outcome.cause.message += &format!(" ({name})");
            run.outcome.cause.message.clone()
        }
        Verdict::Pass if run.reach.has_few_successes() => {
            format!("{} of {} requests succeeded ({name})", run.reach.served, run.reach.requests)
        }
        Verdict::Pass | Verdict::Fail => return (run, summary),
    };

    if let Some(ExplicitScenario { scenario, .. }) = explicit {
        run.unserved = Some(Arc::new(UnservedRun { scenario, summary: summary.clone(), message }));
    }
    (run, summary)
}

/// Returns the scenario that has the same run without a plan: it lists the requests, and what scripts did.
fn write_out(
    sorter: Sorter,
    planned: &PlannedRun,
    steering: &Steering,
    recorder: ExplicitRecorder,
    summary: &Summary,
) -> ExplicitScenario {
    let mut explicit = recorder.finish(&planned.scenario, Some(summary));
    if !planned.scripts.is_empty() {
        explicit.scenario.faults.clone_from(&summary.faults);
    }

    if let Some(driver) = steering.driver.as_ref().map(lock_driver)
        && !driver.moved_requests().is_empty()
    {
        explicit.run_indices = move_requests(&mut explicit.scenario, driver.moved_requests());
    }

    if sorter.has_event_budget && !is_used_up(summary) {
        explicit.scenario.max_events = DEFAULT_MAX_EVENTS;
    }
    explicit
}
