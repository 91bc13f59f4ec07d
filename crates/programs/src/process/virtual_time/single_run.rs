//! The steps of one run of external programs: begin, simulate, judge the history, check the recovery, and
//! explain the result.
//!
//! The steps only collect findings. The module `verdict` decides what they mean together.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use rumormill_diagram::transcript::Window;
use rumormill_engine::scenario::roles::RoleMembers;
use rumormill_engine::scenario::system::to_driver;
use rumormill_engine::scenario::{DEFAULT_MAX_EVENTS, Scenario};
use rumormill_engine::sim::aimed_faults::aimed_hits;
use rumormill_engine::sim::continuation::with_next_observer;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::observer::WithoutLogs;
use rumormill_engine::sim::reactive::reactor::Reactor;
use rumormill_engine::sim::reactive::steering::Steering;
use rumormill_engine::sim::reactive::{ListedFaults, list_faults, with_driver, with_reactor};
use rumormill_engine::sim::script::driver::{SharedDriver, lock_driver};
use rumormill_engine::sim::{InjectionPoint, MultiObserver, Observer, Setup};
use rumormill_engine::watch::log_sink::LogSink;
use rumormill_engine::watch::traffic::Traffic;
use rumormill_engine::workload::kafka::Kafka;
use rumormill_engine::workload::{Outcome, Phase, Problem, Verdict, Workload as _};
use rumormill_harness::panics::catch_node_panic;
use rumormill_linux::system::shortage;
use rumormill_node::id::{Members, NodeId};
use rumormill_node::rng::Reseed;
use rumormill_node::time::{Span, Time};
use rumormill_search::execution::run_to_end::{run_with_guard, stop_evidence};
use rumormill_search::explicit::move_requests;
use rumormill_search::judging::patience::is_only_late;
use rumormill_search::judging::recovery::{
    ClusterAction, HeldEvents, PastFaults, Recovery, RecoveryLimit, check_simulation, to_idle_setup,
};
use rumormill_search::judging::summary::excuse_refusals;
use rumormill_search::judging::summary::hang::Hang;
use rumormill_search::judging::summary::programs::{ProgramIncidents, set_ignored_output};
use rumormill_search::judging::warnings::{WarningKind, add_warnings};
use rumormill_search::protocol::Subject as _;
use rumormill_search::{FinishedRun, Summary};

use super::SpawnMode;
use super::checks::{Cluster, EndedRun, Examine, RefusedRead, aim_final_requests};
use super::hung_requests::fails_by_silence;
use super::inspected_run::{self, InspectionFeed};
use super::late_reads::{LatePass, read_again};
use super::listed_writes::Baseline;
use super::message_nodes::MessageNodes;
use super::nodes::{FaultFeed, ProgramDiagnostics, SharedRunState, Warnings};
use super::patience::Patience;
use super::run_state::RunState;
use super::scenarios::ExternalProtocol;
use super::secrets::Secrets;
use super::storm::MessageStormLimit;
use super::verdict::Findings;
use crate::cancellation::Cancellation;
use crate::deployment::REQUESTS;
use crate::process::erased_workload::{EngineEvidence, Grace, with_stories};
use crate::process::external_node::ProgramSim;
use crate::process::forwarding::find_forwarding;
use crate::process::line::type_tag;
use crate::process::sized_values::CopyCounter;
use crate::process::system::System;
use crate::process::violations::ViolationKind;
use crate::process::{Body, ExternalNode, Observed};
use crate::recording::{Observations, Recorder, Recording};

/// Time that a node has to replicate a value after acknowledging it.
/// If the node crashes sooner, losing the value is forgiven.
const REPLICATION_GRACE: Span = Span::from_secs(1);

/// Maximum number of events simulated after the end of a run, to detect nodes that never stop sending.
const MAX_EVENTS_AFTER_RUN: u64 = 20_000;

/// Maximum number of further messages with which that is confirmed. They take a few seconds.
const MAX_CONFIRMING_MESSAGES: u64 = 100_000;

/// Number of events at one virtual instant after which the simulator checks for a livelock.
/// An external program needs some microseconds for each line, so a livelock is found within seconds.
const LIVELOCK_CHECK_EVENTS: u64 = 100_000;

/// What a run yields besides its summary and its events.
#[derive(Clone, Copy, Default)]
pub(super) struct Extras<'a> {
    /// The time in which injection points are recorded.
    pub(super) injection_window: Option<&'a Range<Time>>,
    pub(super) log: Option<&'a Arc<dyn LogSink>>,
    pub(super) steering: Option<&'a Steering>,
    pub(super) baseline: Option<&'a Baseline>,
    /// Whether the run only starts its nodes, as the control of a check of recovery.
    pub(super) is_idle: bool,
}

/// The inputs of a run.
#[derive(Clone, Copy)]
pub(super) struct SingleRun<'a> {
    pub(super) protocol: &'a ExternalProtocol,
    pub(super) scenario: &'a Scenario,
    pub(super) reseed: Option<Reseed>,
    pub(super) extras: Extras<'a>,
    pub(super) spawn_mode: SpawnMode,
}

/// The outputs of a run.
pub(super) struct RunResult {
    pub(super) summary: Summary,
    pub(super) injection_points: Vec<InjectionPoint>,
    /// The system's error if there were too few processes, files or memory.
    pub(super) shortage: Option<io::Error>,
    pub(super) secrets: Secrets,
}

/// A run at time 0. Its servers have booted, or have failed to.
struct Start {
    setup: Setup<ExternalNode>,
    reactor: Option<Reactor>,
    driver: Option<SharedDriver>,
    guard: Guard,
}

/// Decides after each event whether a run must stop.
struct Guard {
    state: SharedRunState,
    boot_problem: Option<Problem>,
    cancellation: Cancellation,
    storm_limit: MessageStormLimit,
}

/// What is known about a run after its last final request.
struct Simulated {
    state: SharedRunState,
    guard: Guard,
    members: Members,
    /// Number of faults that were drawn beforehand. Reactive ones follow them.
    planned_count: usize,
    has_deviations: bool,
    storm_end: Time,
    settled: Time,
    abort_reason: Option<Problem>,
    recording: Recording,
    traffic: Option<Traffic<'static>>,
    copy_counter: Option<CopyCounter>,
}

/// What explains a verdict, and has no part in it.
struct Explanations {
    incidents: ProgramIncidents,
    /// The violations of the process protocol that fail no run.
    tolerated_violations: Vec<String>,
    warnings: Warnings,
    hang: Option<Hang>,
    sends_forever: bool,
}

fn has_scripts(driver: Option<&SharedDriver>) -> bool {
    driver.is_some_and(|driver| lock_driver(driver).has_scripts())
}

impl Guard {
    fn find_reason_to_stop(&mut self, sim: &ProgramSim<'_>) -> Option<Problem> {
        let sent_bytes = self.state.lock().run().sent_bytes;
        (self.cancellation.check())
            .or_else(|| self.boot_problem.clone())
            .or_else(|| self.storm_limit.check(sim, sent_bytes))
            .or_else(|| self.state.lock().find_reason_to_stop(sim.now()))
            .or_else(|| inspected_run::find_end(&self.state, sim.now()))
    }
}

impl SingleRun<'_> {
    /// Makes the run, and masks nothing.
    pub(super) fn run_steps(&self, mut observer: Option<&mut dyn Observer>) -> RunResult {
        let start = self.begin();
        let driver = start.driver.clone();
        let mut held =
            if observer.is_some() { HeldEvents::new(&start.setup.members) } else { HeldEvents::default() };
        let (mut sim, mut run) = self.simulate(start, reborrow(&mut observer), held.as_observer());
        let injection_points = self.list_injection_points(&mut sim);

        let (mut summary, mut warnings) = self.judge_history(&sim, &run);
        let recovery = self.check_recovery(&mut sim, &mut run, &mut summary, &mut warnings);
        let may_hang = fails_by_silence(&summary) || recovery.has_failed();
        let hang = if may_hang { run.state.find_hang(sim.history(), sim.now()) } else { None };
        self.finish_inspection(&mut sim, &mut run);

        let ProgramDiagnostics { problems, warnings: tolerated_violations, incidents, shortage } =
            run.state.finish();
        let incidents = self.with_served_types(incidents, &sim);
        let sends_forever = self.sends_forever(&mut sim, &run, &recovery);
        let is_livelock = sends_forever
            && summary.idle.is_some_and(|idle| idle.messages > 0)
            && catch_node_panic(|| sim.outlasts_any_backlog(MAX_CONFIRMING_MESSAGES)).unwrap_or(false);
        drop(sim);
        run.state.lock().run().blame_command_peers(&mut summary);

        let check_count = self.system().deployment().map_or(0, |deployment| deployment.checks.len());
        let findings = Findings {
            abort_reason: run.abort_reason.clone(),
            violations: problems,
            recovery: &recovery,
            is_livelock,
            has_unfinished_checks: self.is_complete(&run) && incidents.passed_checks.len() < check_count,
        };

        warnings.extend(findings.decide(&mut summary, self.scenario));
        run.state.lock().run().add_evidence_to(&mut summary);

        let sends_forever = sends_forever && !is_livelock;
        let explanations = Explanations { incidents, tolerated_violations, warnings, hang, sends_forever };
        let secrets = run.state.lock().run().secrets.clone();
        let too_late = run.guard.cancellation.check_deadline();

        let mut summary = self.explain(summary, run, explanations);
        // The deadline may also have ended a run with which this one was compared.
        if let Some(problem) = too_late {
            summary.verdict = Verdict::Unknown;
            summary.problems = vec![problem];
        }

        if let Some(driver) = driver
            && summary.verdict == Verdict::Fail
        {
            summary.programs.anchors = Some(lock_driver(&driver).to_log().list_anchors(&summary.faults));
        }

        recovery.extend_run(&mut summary, held, reborrow(&mut observer));
        if let Some(hang) = &summary.programs.hang {
            for wait in &hang.waits {
                observer.see(hang.observed_at, &wait.as_event());
            }
        }

        RunResult { summary, injection_points, shortage: shortage::take().or(shortage), secrets }
    }

    /// Runs another scenario while this run waits, and then lets `action` ask its servers.
    /// Returns `None` if that run ends early. `own_state` is that of this run.
    pub(super) fn run_beside<T>(
        &self,
        scenario: &Scenario,
        own_state: &SharedRunState,
        action: &dyn Fn(&dyn Examine, &EndedRun<'_>, &mut Cluster<'_>) -> T,
    ) -> Option<T> {
        let extras = Extras { baseline: self.extras.baseline, ..Extras::default() };
        let mut result = None;
        SingleRun { scenario, extras, ..*self }.run_second(own_state, &mut |ended, cluster| {
            if let Some(examiner) = &ended.state.examiner
                && cluster.await_nodes().is_some()
            {
                result = Some(action(&**examiner, ended, cluster));
            }
        });
        result
    }

    /// Starts the same nodes without load and faults while this run waits, and passes them to `action`.
    fn start_anew(&self, own_state: &SharedRunState, action: ClusterAction<'_, Body, Body>) {
        let scenario = &self.to_scenario_without_faults(Vec::new());
        let extras = Extras { baseline: self.extras.baseline, is_idle: true, ..Extras::default() };
        SingleRun { scenario, extras, ..*self }.run_second(own_state, &mut |_, cluster| action(cluster));
    }

    /// Makes this run for another one, which has `own_state`, and calls `action` unless it ends early.
    fn run_second(
        &self,
        own_state: &SharedRunState,
        action: &mut dyn FnMut(&EndedRun<'_>, &mut Cluster<'_>),
    ) {
        let (mut sim, mut run) = self.simulate(self.begin(), None, None);
        if self.is_complete(&run) {
            let action = RefCell::new(action);
            self.continue_run(&mut sim, &mut run, Verdict::Pass, &|ended, cluster| {
                action.borrow_mut()(ended, cluster);
                Recovery::default()
            });
        }

        if let Some(problem) = run.abort_reason.clone().or_else(|| run.state.first_violation()) {
            let text =
                format!("a second run, which this one is compared with, ended early: {}", problem.text);
            own_state.lock().run().check_warnings.push((text, WarningKind::of(&"second run")));
        }

        if let Some(shortage) = run.state.finish().shortage {
            own_state.lock().run().shortage.get_or_insert(shortage);
        }

        // This run may quote the other.
        own_state.lock().run().secrets.merge(&run.state.lock().run().secrets);
    }

    pub(super) fn system(&self) -> &'static System {
        &self.protocol.pool.system
    }

    /// Returns whether the run has reached its end, and its verdict is wanted.
    fn is_complete(&self, run: &Simulated) -> bool {
        run.abort_reason.is_none() && self.extras.injection_window.is_none()
    }

    /// Draws requests and faults, creates the nodes, and boots their servers.
    fn begin(&self) -> Start {
        let ExternalProtocol { pool, judge, .. } = *self.protocol;
        let system = self.system();
        let cancellation = Cancellation::begin();

        let (resolved, preparation_error) = self.protocol.resolve_with_error(self.scenario).unzip();
        let mut setup =
            Setup { reseed: self.reseed, ..judge.setup(resolved.as_ref().unwrap_or(self.scenario)) };
        if let Some((deployment, resolved)) = system.file().zip(resolved.as_ref()) {
            aim_final_requests(&mut setup, deployment, resolved);
            // The digest tells n0..n1 from n0 and n1, but a saved scenario has a name for each.
            setup.faults = setup.faults.into_iter().map(|fault| fault.map_nodes(|node| node)).collect();
        }
        if self.extras.is_idle {
            setup = to_idle_setup(setup);
        }

        let scope = system.file().map(|deployment| deployment.to_scope(&setup.members));
        let steering = self.extras.steering.cloned().unwrap_or_default();
        let mut reactor = Reactor::new(self.scenario.nemesis.as_ref(), &setup, scope);
        if let Some((reactor, count)) = reactor.as_mut().zip(steering.max_restarts) {
            reactor.limit_restarts(count);
        }

        let launcher = pool.launcher(&setup.members);
        let mut run = RunState::new(system, judge, &setup, self.spawn_mode, self.extras.log.cloned());
        run.inspection = pool.replace_inspection(None);
        run.baseline = self.extras.baseline.cloned().unwrap_or_default();

        let driver = steering.driver.or_else(|| self.new_step_recorder());
        run.driver.clone_from(&driver);
        if reactor.is_some() || has_scripts(driver.as_ref()) {
            run.expect_delays();
        }
        if let Some(error) = preparation_error.flatten() {
            run.report_preparation_error(error);
        }

        let (setup, boot_problem) = match launcher {
            Ok(launcher) => launcher.begin_run(run, setup, self.scenario),
            Err(error) => {
                (Setup { config: MessageNodes::share(run, Box::new(error), &setup), ..setup }, None)
            }
        };

        let storm_limit = MessageStormLimit::new(setup.members.present_count());
        let guard = Guard { state: setup.config.clone(), boot_problem, cancellation, storm_limit };
        Start { setup, reactor, driver, guard }
    }

    /// Returns a driver without scripts if the run has faults.
    /// It keeps the steps, so that the anchors of a failure take no further run.
    fn new_step_recorder(&self) -> Option<SharedDriver> {
        if self.scenario.faults.is_empty() && self.scenario.nemesis.is_none() {
            return None;
        }
        let driver = to_driver(self.scenario, Vec::new(), self.protocol.locate_clients(), None);
        Some(driver.with_log().into_shared())
    }

    /// Runs the load, the faults and the final requests.
    /// The returned simulation can go on, and then reports to `next_observer`.
    fn simulate<'n>(
        &self,
        start: Start,
        mut observer: Option<&mut dyn Observer>,
        next_observer: Option<&'n mut dyn Observer>,
    ) -> (ProgramSim<'n>, Simulated) {
        let Start { setup, reactor, driver, mut guard } = start;
        let Setup { storm_end, end: settled, .. } = setup;
        let scenario = self.scenario;
        let state = setup.config.clone();
        let members = setup.members.clone();
        let planned_count = setup.faults.len();
        let has_deviations = !setup.deviations.is_empty();

        // External programs report no events, so the values that a node holds are derived from its messages
        // and reads.
        let mut recorder = WithoutLogs(Recorder::for_page(Window::NONE));
        let mut traffic = scenario
            .measures_bytes()
            .then(|| Traffic::new(scenario.nodes, setup.network.regions.clone(), None));

        let mut fault_feed = (reactor.is_some() || has_scripts(driver.as_ref()))
            .then_some(FaultFeed { state: &state, planned_count });
        let mut inspection_feed = state.lock().run().inspection.is_some().then_some(InspectionFeed(&state));
        let mut copy_counter = scenario.value_sizes().map(|_| CopyCounter::default());
        let mut observers = MultiObserver(vec![&mut recorder]);
        observers.0.extend(as_observer(&mut traffic));
        observers.0.extend(as_observer(&mut fault_feed));
        observers.0.extend(as_observer(&mut inspection_feed));
        observers.0.extend(as_observer(&mut copy_counter));
        observers.0.extend(reborrow(&mut observer));

        let mut sim =
            with_driver(with_reactor(ProgramSim::with_start_date(setup, (), None), reactor), driver)
                .with_livelock_threshold(LIVELOCK_CHECK_EVENTS);
        if let Some(window) = self.extras.injection_window {
            sim = sim.record_points_in(window.clone());
        }

        let mut find_stop = |sim: &ProgramSim<'_>| guard.find_reason_to_stop(sim);
        let FinishedRun { sim, problem: abort_reason, .. } =
            run_with_guard(sim, scenario.max_events, Some(&mut observers), Some(&mut find_stop));
        let sim = with_next_observer(sim, next_observer);

        let recording = recorder.0.finish();
        let run = Simulated {
            state,
            guard,
            members,
            planned_count,
            has_deviations,
            storm_end,
            settled,
            abort_reason,
            recording,
            traffic,
            copy_counter,
        };
        (sim, run)
    }

    fn list_injection_points(&self, sim: &mut ProgramSim<'_>) -> Vec<InjectionPoint> {
        let mut points = sim.injection_points().to_vec();
        if let Some(deployment) = self.system().deployment() {
            points.retain(|point| deployment.allows_fault_at(point.decided.what));
        }
        points
    }

    /// Returns what the workload's judge says about the history, with the figures of the run, and the
    /// warnings about its clients.
    fn judge_history(&self, sim: &ProgramSim<'_>, run: &Simulated) -> (Summary, Warnings) {
        let ListedFaults { faults, untouched: mut untouched_faults, .. } =
            list_faults(sim, run.planned_count);
        untouched_faults.extend(run.state.lock().list_untouched_faults(&faults));
        untouched_faults.extend(run.state.lock().machines().list_untouched_faults(&faults));

        let grace = self.grace(sim, run.storm_end);
        let mut summary = Summary {
            storm_end: run.storm_end,
            settled: run.settled,
            digest: sim.final_digest(),
            missed: sim.missed_deviations(),
            aimed_hits: aimed_hits(sim),
            disk: sim.disk_counters(),
            ..self.protocol.judge.judge_with_grace(self.scenario, run.observe(sim), &grace)
        };

        untouched_faults.sort_unstable();
        let with_evidence = |reason: &Problem| (reason.clone(), stop_evidence(sim, reason));
        let evidence = EngineEvidence {
            operation_indices: sim.operation_indices(),
            problems: run.abort_reason.iter().map(with_evidence).collect(),
            untouched_faults,
            warning_kinds: run.state.lock().run().violations.warning_kinds(),
        };

        evidence.add_to(&mut summary);

        let mut warnings = Warnings::new();
        if self.system().has_client_programs() {
            warnings.extend(excuse_refusals(&mut summary));
        }

        warnings.extend(run.state.lock().explain_clients(sim.history(), sim.now()));
        (summary, warnings)
    }

    /// Lets a run go on, to see whether its cluster has recovered. Updates the warnings about its clients.
    ///
    /// A system also goes on after its judge has failed it, since its checks may find something else.
    fn check_recovery(
        &self,
        sim: &mut ProgramSim<'_>,
        run: &mut Simulated,
        summary: &mut Summary,
        warnings: &mut Warnings,
    ) -> Recovery {
        let has_checks_left = self.system().deployment().is_some() && !fails_by_silence(summary);
        if !self.is_complete(run) {
            return Recovery::default();
        }
        if summary.verdict == Verdict::Fail && !has_checks_left {
            self.excuse_refused_read(sim, run);
            return Recovery::default();
        }

        let mut recovery = self.judge_late_reads(sim, run, summary, warnings);
        if !recovery.has_failed() {
            recovery = self.continue_run(sim, run, summary.verdict, &|ended, cluster| ended.check(cluster));
        }
        if recovery.has_failed() && summary.verdict != Verdict::Fail {
            *warnings = run.state.lock().explain_clients(sim.history(), sim.now());
        }

        warnings.append(&mut run.state.lock().run().check_warnings);
        warnings.extend(recovery.warning.take());
        recovery
    }

    /// Leaves the verdict open if the request of a check was refused, and no fault is to blame for that.
    fn excuse_refused_read(&self, sim: &ProgramSim<'_>, run: &Simulated) {
        let Some(examiner) = &run.state.examiner else { return };
        let Some(refused) = examiner.find_refused_read(sim.history()) else { return };
        if !sim.faults().is_empty() || run.has_deviations {
            let scenario = self.to_scenario_without_faults(list_faults(sim, run.planned_count).faults);
            let is_refused_anyway = self.run_beside(&scenario, &run.state, &|examiner, _, cluster| {
                examiner.find_refused_read(&cluster.history()).is_some()
            });
            if is_refused_anyway != Some(true) {
                return;
            }
        }

        let RefusedRead { node, text } = refused;
        run.state.lock().run().violations.add_sentence(node, sim.now(), ViolationKind::UndecidedCheck, text);
    }

    /// Returns the scenario with the requests of this run and these faults written out.
    pub(super) fn to_plain_scenario(self, faults: Vec<Fault>) -> Scenario {
        let mut resolved = self.protocol.resolve(self.scenario).unwrap_or_else(|| self.scenario.clone());
        if let Some(driver) = self.extras.steering.and_then(|steering| steering.driver.as_ref()) {
            let driver = lock_driver(driver);
            if !driver.moved_requests().is_empty() {
                move_requests(&mut resolved, driver.moved_requests());
            }
        }
        Scenario { faults, nemesis: None, ..resolved }
    }

    /// Returns the scenario with the requests of this run. Of its faults, only the joins of nodes stay.
    pub(super) fn to_scenario_without_faults(self, mut faults: Vec<Fault>) -> Scenario {
        faults.retain(|fault| matches!(fault.fault, FaultKind::Join(_)));
        Scenario { deviations: Vec::new(), ..self.to_plain_scenario(faults) }
    }

    /// Gives a system more time if its final reads are only late, unless the user has chosen that time.
    /// Returns the failures of programs in that time.
    fn judge_late_reads(
        &self,
        sim: &mut ProgramSim<'_>,
        run: &mut Simulated,
        summary: &mut Summary,
        warnings: &mut Warnings,
    ) -> Recovery {
        let Some(deployment) = self.system().deployment() else { return Recovery::default() };
        let patience = Patience::of(deployment, self.scenario);
        // `read_again` sends each request as it stands, but the polls of `kafka` depend on each other.
        let can_read_again = self.scenario.workload.name != Kafka::NAME
            && sim.history().iter().any(|entry| entry.phase == Phase::Final);
        if !is_only_late(summary) || !can_read_again || patience.is_settle_chosen() {
            return Recovery::default();
        }

        let observed = run.observe(sim);
        let late_pass = Cell::new(None);
        let recovery = self.continue_run(sim, run, Verdict::Fail, &|ended, cluster| {
            let judge = |history| {
                let observed = Observed { history, ..observed.clone() };
                let mut judged = ended.judge.judge_with_grace(self.scenario, observed, &ended.grace);
                let refusals = excuse_refusals(&mut judged);
                (judged, refusals.into_iter().collect::<Vec<_>>())
            };

            late_pass.set(read_again(cluster, summary, self.scenario, patience, &judge));
            Recovery::default()
        });

        if let Some(LatePass { summary: judged, warnings: late_warnings }) = late_pass.into_inner() {
            *summary = Summary {
                storm_end: summary.storm_end,
                settled: summary.settled,
                digest: summary.digest,
                missed: std::mem::take(&mut summary.missed),
                aimed_hits: std::mem::take(&mut summary.aimed_hits),
                disk: summary.disk,
                untouched: std::mem::take(&mut summary.untouched),
                warning_kinds: std::mem::take(&mut summary.warning_kinds),
                ..judged
            };
            warnings.extend(late_warnings);
        }
        recovery
    }

    /// Lets `check` send further requests to a run that has ended, until a program fails.
    fn continue_run(
        &self,
        sim: &mut ProgramSim<'_>,
        run: &mut Simulated,
        judged: Verdict,
        check: &dyn Fn(&EndedRun<'_>, &mut Cluster<'_>) -> Recovery,
    ) -> Recovery {
        let limit = self.system().deployment().map(|deployment| {
            let patience = Patience::of(deployment, self.scenario);
            let deadline = sim.now().max(run.storm_end + self.scenario.settle) + patience.limit;
            RecoveryLimit { deadline, advice: patience.advise_on_recovery() }
        });

        let past = PastFaults {
            members: run.list_served_members(),
            roles: RoleMembers::default(),
            faults: sim.faults().to_vec(),
            wipes: run.list_wipes(sim),
            storm_end: run.storm_end,
            has_deviations: run.has_deviations,
            is_in_real_time: false,
            is_congested: sim.is_congested(),
            has_client_programs: self.system().has_client_programs(),
            limit,
        };

        let ended = EndedRun {
            inputs: self,
            scenario: self.scenario,
            judge: self.protocol.judge,
            past,
            listed_faults: list_faults(sim, run.planned_count).faults,
            grace: self.grace(sim, run.storm_end),
            judged,
            state: &run.state,
        };

        let mut find_stop =
            |sim: &ProgramSim<'_>| run.state.first_violation().or_else(|| run.guard.find_reason_to_stop(sim));
        run.state.check_recovery(|| {
            check_simulation(
                sim,
                Some(&mut find_stop),
                &|action| self.start_anew(&run.state, action),
                &|cluster| check(&ended, cluster),
            )
        })
    }

    /// Lets the command of `--exec` end, if there is one, and hands its results to the pool.
    fn finish_inspection(&self, sim: &mut ProgramSim<'_>, run: &mut Simulated) {
        let Simulated { state, guard, abort_reason, .. } = run;
        let mut find_stop =
            |sim: &ProgramSim<'_>| abort_reason.clone().or_else(|| guard.find_reason_to_stop(sim));
        if let Some(inspection) = inspected_run::finish(sim, state, &mut find_stop) {
            self.protocol.pool.replace_inspection(Some(inspection));
        }
    }

    /// Notes which types of the user's own requests have succeeded before the final ones.
    fn with_served_types(&self, mut incidents: ProgramIncidents, sim: &ProgramSim<'_>) -> ProgramIncidents {
        if self.scenario.workload.name == REQUESTS {
            let load = sim.history().iter().filter(|entry| entry.phase == Phase::Storm);
            let served = load.filter(|entry| matches!(entry.outcome, Outcome::Ok(_)));
            let types: BTreeSet<_> = served.map(|entry| type_tag(&entry.request.text)).collect();
            incidents.served_types = types.into_iter().collect::<Vec<_>>();
        }
        incidents
    }

    /// Returns whether the nodes never stop sending.
    /// This changes the state of the simulation, so its results must have been read.
    fn sends_forever(&self, sim: &mut ProgramSim<'_>, run: &Simulated, recovery: &Recovery) -> bool {
        self.is_complete(run)
            && self.scenario.max_events <= DEFAULT_MAX_EVENTS
            && !self.system().has_client_programs()
            && !recovery.has_failed()
            && catch_node_panic(|| sim.sends_forever(MAX_EVENTS_AFTER_RUN)).unwrap_or(false)
    }

    /// Adds figures, warnings, logs and the stories of lost values to a summary whose verdict is decided.
    fn explain(&self, mut summary: Summary, run: Simulated, explanations: Explanations) -> Summary {
        let Explanations { mut incidents, tolerated_violations, warnings, hang, sends_forever } =
            explanations;
        let scenario = self.scenario;
        let mut nodes = run.state.lock();

        let mut warnings = [nodes.machines().list_caveats(summary.verdict), warnings].concat();
        let newer_warning_count = warnings.len() as u64;
        nodes.machines().explain_exits(&mut summary, &mut warnings, &mut incidents);
        summary.warnings = tolerated_violations;
        add_warnings(&mut summary, warnings);

        if let Some(copy_counter) = &run.copy_counter {
            copy_counter.add_figures(&mut summary);
        }

        let disk_counters = summary.disk;
        summary.set_disk_counters(disk_counters);
        summary.reached = std::mem::take(&mut nodes.run().reached);

        if fails_by_silence(&summary) {
            incidents.hang = hang;
        }

        incidents.has_client_programs = self.system().has_client_programs();
        incidents.forwarding = find_forwarding(&summary, &run.recording, scenario);
        set_ignored_output(&mut incidents, nodes.run().violations.find_ignored_output());
        summary.set_programs(incidents);

        let mut summary = with_stories(summary, &run.recording, &run.members)
            .with_traffic(run.traffic, scenario)
            .check_endless_messages(|| sends_forever)
            .with_warnings(newer_warning_count, scenario);

        // No figure counts these warnings, because a bound on a figure can be what fails the run.
        if summary.fingerprint(scenario).is_some() {
            nodes.machines().explain_failure(&mut summary, scenario.seed);
        }
        summary
    }

    /// Returns how much the programs of a run may lose.
    fn grace(&self, sim: &ProgramSim<'_>, storm_end: Time) -> Grace {
        let Some(period) = self.system().disk.as_ref().and_then(|disk| disk.grace) else {
            return Grace { period: REPLICATION_GRACE, power_losses: Vec::new() };
        };

        let crashes = sim.crashes().iter().filter(|crash| !sim.kills().contains(crash));
        // A node that has been killed does not go down again, but its disk loses power all the same.
        let members = sim.fault_history().members;
        let is_power_loss = |fault: &&Fault| matches!(&fault.fault, FaultKind::Crash(nodes) if members.iter().any(|node| nodes.contains(node)));
        let starts =
            sim.faults().iter().filter(is_power_loss).map(|fault| fault.at).filter(|at| *at < storm_end);
        let mut power_losses: Vec<_> = crashes.map(|(_, at)| *at).chain(starts).collect();
        power_losses.sort_unstable();
        Grace { period, power_losses }
    }
}

impl Simulated {
    /// Returns what a judge needs to know.
    fn observe(&self, sim: &ProgramSim<'_>) -> Observed {
        let ListedFaults { faults, cut_by, .. } = list_faults(sim, self.planned_count);
        Observed {
            history: sim.history().to_vec(),
            counters: sim.counters(),
            ended: sim.now(),
            members: self.list_served_members(),
            cut_by,
            faults,
            wipes: self.list_wipes(sim),
            observations: Observations::from_recording(&self.recording),
            crashes: self.list_outages_with_disk(sim).to_vec(),
        }
    }

    /// Returns the members that the workload may ask and judge.
    fn list_served_members(&self) -> Members {
        self.state.lock().list_served_members().unwrap_or_else(|| self.members.clone())
    }

    /// Returns when nodes went down and kept their data. Without simulated disks, only a `kill` keeps it.
    fn list_outages_with_disk<'s>(&self, sim: &'s ProgramSim<'_>) -> &'s [(NodeId, Time)] {
        if self.state.disks.is_some() { sim.crashes() } else { sim.kills() }
    }

    /// Returns when nodes lost their data, in order of time.
    fn list_wipes(&self, sim: &ProgramSim<'_>) -> Vec<(NodeId, Time)> {
        let with_disk = self.list_outages_with_disk(sim);
        let mut wipes = sim.wipes().to_vec();
        wipes.extend(sim.crashes().iter().filter(|crash| !with_disk.contains(crash)));
        wipes.sort_by_key(|(node, time)| (*time, *node));
        wipes
    }
}

fn as_observer(observer: &mut Option<impl Observer>) -> Option<&mut dyn Observer> {
    observer.as_mut().map(|observer| observer as &mut dyn Observer)
}

fn reborrow<'a>(observer: &'a mut Option<&mut dyn Observer>) -> Option<&'a mut dyn Observer> {
    observer.as_mut().map(|observer| &mut **observer as &mut dyn Observer)
}
