//! Runs a scenario in virtual time with an external program in place of the built-in protocol, and judges the run in the same way.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use rumormill_core::internal::{
    EndedCluster, HeldEvents, ListedFaults, LogSink, Ordeal, Reactor, Recovery, WarningKind, WarningTopic,
    WithoutLogs, add_warnings, check_simulation, excuse_refusals, list_faults, run_with_guard,
    set_disk_counters, stop_evidence, with_next_observer, with_reactor,
};
use rumormill_linux::system::shortage;

use super::checks::{aim_final_requests, may_stay_unready, run_checks};
use super::hung_requests::fails_by_silence;
use super::inspected_run::{self, InspectionFeed};
use super::message_nodes::MessageNodes;
use super::nodes::FaultFeed;
use super::nodes::{ProgramDiagnostics, SharedRunState};
use super::resolve::{check_references, resolve};
use super::run_state::RunState;
use super::storm::MessageStormLimit;
use super::{PreparationError, ProgramPool, SpawnMode, UnsupportedProgram};
use crate::base::hash::stable_hash;
use crate::base::rng::Reseed;
use crate::base::time::{Span, Time};
use crate::base::value::Value;
use crate::cancellation::{self, Cancellation};
use crate::deployment::REQUESTS;
use crate::process::erased_workload::{EngineEvidence, ErasedWorkload, Grace, add_violations, with_stories};
use crate::process::forwarding::find_forwarding;
use crate::process::sized_values::{self, CopyCounter, size_error};
use crate::process::system::{ClientKind, System};
use crate::process::{Body, ExternalNode, Observed, lock, open_file_limit};
use crate::run::{DrawnSchedule, FinishedRun, Judgement, Protocol, RepeatedRuns, Summary, catch_node_panic};
use crate::scenario::document::{Document, ScenarioError};
use crate::scenario::expect::valid_bounds;
use crate::scenario::{Date, ExplicitOperation, Scenario};
use crate::sim::deviations::Deviation;
use crate::sim::fault::{Fault, FaultKind, NemesisKind};
use crate::sim::{InjectionPoint, MultiObserver, Observer, Setup, Sim};
use crate::watch::recording::{Observations, Recorder, Recording};
use crate::watch::traffic::Traffic;
use crate::watch::transcript::Window;
use crate::workload::broadcast::Broadcast;
use crate::workload::counter::{GCounter, PnCounter};
use crate::workload::g_set::GSet;
use crate::workload::{Verdict, Workload as _};

/// Time that a node has to replicate a value after acknowledging it. If the node crashes sooner, losing the value is forgiven.
const REPLICATION_GRACE: Span = Span::from_secs(1);

/// Maximum number of events simulated after the end of a run, to detect nodes that never stop sending.
const MAX_EVENTS_AFTER_RUN: u64 = 20_000;

/// Number of fork templates per node for which file descriptors are reserved. A template is a stopped process from which nodes are forked.
const TEMPLATES_PER_NODE: u64 = 3;

/// Number of events at one virtual instant after which the simulator checks for a livelock. An external program needs some microseconds for
/// each line, so a livelock is found within seconds.
const LIVELOCK_CHECK_EVENTS: u64 = 100_000;

/// Maximum total size of a run's values, in bytes. Every read returns all values and the history keeps every read, so memory grows fast.
const MAX_READ_BYTES: usize = 16_000_000;

/// Maximum number of clients with `--client`.
const MAX_CLIENT_PROGRAMS: u32 = 1_000;

/// A protocol whose nodes are processes of an external program.
pub(super) struct ExternalProtocol {
    pub(super) pool: &'static ProgramPool,
    pub(super) protocol: &'static dyn Protocol,
    pub(super) judge: &'static dyn ErasedWorkload,
}

/// What a run yields besides its summary and its events.
#[derive(Clone, Copy, Default)]
struct Extras<'a> {
    /// The time in which injection points are recorded.
    injection_window: Option<&'a Range<Time>>,
    log: Option<&'a Arc<dyn LogSink>>,
}

impl Protocol for ExternalProtocol {
    fn in_full(&self, scenario: &Scenario, document: &Document) -> Result<Scenario, ScenarioError> {
        let scenario = self.protocol.in_full(scenario, document)?;
        check_bounds(&scenario, self.judge, document)?;
        check_clients(&scenario, &self.pool.system, document)?;
        if let Some(deployment) = self.pool.system.file() {
            check_references(&scenario, deployment).map_err(|error| document.locate_error(error))?;
        }
        match &self.pool.system.disk {
            None => scenario.reject_disks(document)?,
            Some(disk) if disk.grace.is_some() => check_grace(&scenario)?,
            Some(_) => {}
        }
        if let Some(text) = size_error(&self.judge.value_sizes(&scenario), MAX_READ_BYTES) {
            let path = format!("workload.{}.size", scenario.workload.name);
            return Err(document.locate_error(ScenarioError::at(path, text)));
        }
        let to_error =
            |error| ScenarioError::at("", format!("{} {error}", self.pool.name)).with_position("--virtual");
        let launcher =
            self.pool.launcher(&scenario.members()).map_err(UnsupportedProgram::from).map_err(to_error)?;
        if launcher.is_lockstep() && scenario.start_date.is_some_and(|date| date != Date::DEFAULT) {
            let text = "a program that speaks the lockstep protocol is told no date; remove the date, or set it in the program";
            return Err(document.locate_error(ScenarioError::at("start_date", text)));
        }
        if launcher.is_lockstep() {
            scenario
                .reject_stalls(document, "this program speaks the lockstep protocol, so remove the fault")?;
        }
        let (program, workload) = (&self.pool.name, &scenario.workload.name);
        // In a generated name such as "broadcast-gossip", the program replaces the protocol.
        let is_generated = scenario.name == format!("{workload}-{}", scenario.protocol.name);
        let name = if is_generated { format!("{workload}-{program}") } else { scenario.name.clone() };
        Ok(Scenario { name, program: Some(program.clone()), ..scenario })
    }

    fn drawn(&self, scenario: &Scenario) -> DrawnSchedule {
        self.protocol.drawn(self.resolve(scenario).as_ref().unwrap_or(scenario))
    }

    fn resolve(&self, scenario: &Scenario) -> Option<Scenario> {
        self.resolve_with_error(scenario).map(|(scenario, _)| scenario)
    }

    fn keys_of(&self, operation: &ExplicitOperation) -> Vec<Value> {
        self.protocol.keys_of(operation)
    }

    fn arguments(&self) -> &str {
        &self.pool.arguments
    }

    fn run(
        &self,
        scenario: &Scenario,
        reseed: Option<Reseed>,
        observer: Option<&mut dyn Observer>,
    ) -> Summary {
        self.run_within_file_limit(scenario, reseed, observer, Extras::default()).0
    }

    fn run_with_log(
        &self,
        scenario: &Scenario,
        reseed: Option<Reseed>,
        observer: Option<&mut dyn Observer>,
        log: &Arc<dyn LogSink>,
    ) -> Summary {
        self.run_within_file_limit(scenario, reseed, observer, Extras { log: Some(log), ..Extras::default() })
            .0
    }

    fn announce_comparison(&self, scenario: &Scenario) {
        lock(&self.pool.observed_scenarios).insert(stable_hash(scenario));
    }

    fn tells_stories(&self) -> bool {
        true
    }

    fn trials<'a>(&'a self, scenario: &'a Scenario) -> Box<dyn RepeatedRuns + 'a> {
        Box::new(ExternalTrials { protocol: self, scenario: scenario.clone() })
    }
}

/// Rejects the workload `command` and pauses of clients without `--client`, and more client programs than can run.
fn check_clients(scenario: &Scenario, system: &System, document: &Document) -> Result<(), ScenarioError> {
    const NEEDS_CLIENT: &str = "only the programs of --client can be paused or cut off; remove this fault";
    if system.file().is_none() && (scenario.system.is_some() || scenario.workload.name == REQUESTS) {
        let text =
            "this needs the commands of a system file; use --system FILE in place of the other programs";
        return Err(document.locate_error(ScenarioError::at("workload", text)));
    }
    let is_for_clients =
        |fault: &Fault| matches!(fault.fault, FaultKind::PauseClients(_) | FaultKind::CutClients(_));
    let pause = scenario.faults.iter().position(is_for_clients);
    let draws_pauses =
        scenario.nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::PauseClients));
    let error = match (system.has_client_programs(), ClientKind::for_workload(&scenario.workload.name)) {
        (false, ClientKind::Command) => {
            ScenarioError::at("workload", "`command` needs --client COMMAND in place of --bin")
        }
        (false, _) if draws_pauses => ScenarioError::at("nemesis.kinds", NEEDS_CLIENT),
        (false, _) if pause.is_some() => {
            ScenarioError::at(format!("faults.{}", pause.unwrap_or_default()), NEEDS_CLIENT)
        }
        (true, _) if scenario.client_count() > MAX_CLIENT_PROGRAMS => ScenarioError::at(
            "concurrency",
            format!("each client is a process, so at most {MAX_CLIENT_PROGRAMS} are allowed"),
        ),
        (false, ClientKind::Lines) | (true, _) => return Ok(()),
    };
    Err(document.locate_error(error))
}

/// Rejects `--grace` for a workload in which the loss of a write also changes the results of other requests.
fn check_grace(scenario: &Scenario) -> Result<(), ScenarioError> {
    let (workloads, name) =
        ([GSet::NAME, Broadcast::NAME, GCounter::NAME, PnCounter::NAME], &scenario.workload.name);
    if workloads.contains(&name.as_str()) {
        return Ok(());
    }
    let text = format!(
        "the judge of {name} cannot forgive a lost write; remove the option, or use one of {}",
        workloads.join(", ")
    );
    Err(ScenarioError::at("", text).with_position("--grace"))
}

/// Rejects bounds on figures that need events from built-in nodes. External programs do not report these events.
fn check_bounds(
    scenario: &Scenario,
    judge: &dyn ErasedWorkload,
    document: &Document,
) -> Result<(), ScenarioError> {
    // Some of these figures can be measured from messages instead, if values have a size.
    let is_measurable =
        |name: &str| sized_values::FIGURES.contains(&name) && scenario.value_sizes().is_some();
    let needs_events =
        |name: &&str| judge.announced().iter().any(|prefix| name.starts_with(prefix)) && !is_measurable(name);
    let Some(name) = valid_bounds(&scenario.expect.bounds).map(|(name, _)| name).find(needs_events) else {
        return Ok(());
    };
    let advice = match sized_values::FIGURES.contains(&name) {
        true => "remove this bound, or give values a `size`, so that messages show them",
        false => "remove this bound, or use another figure",
    };
    let text = format!(
        "`{name}` cannot be measured for an external program, because only built-in nodes report the events behind it; {advice}"
    );
    Err(document.locate_error(ScenarioError::at("", text).under_key(name).under_key("expect")))
}

impl ExternalProtocol {
    /// Returns the scenario with all that a system file draws, and why its run cannot begin. `None` if there is no such file.
    fn resolve_with_error(&self, scenario: &Scenario) -> Option<(Scenario, Option<PreparationError>)> {
        let (system, launcher) = (&self.pool.system, self.pool.launcher.get()?);
        let print = |command: &str, scenario: &Scenario, count| {
            launcher.print_requests(system, command, scenario, count)
        };
        Some(resolve(scenario, system.file()?, self.protocol, &print))
    }

    /// Checks that the cluster of a run has recovered, and then runs the checks of a system file.
    fn check_ended_run(
        &self,
        scenario: &Scenario,
        ordeal: &Ordeal,
        state: &SharedRunState,
        cluster: &mut dyn EndedCluster<Body, Body>,
    ) -> Recovery {
        let mut recovery = self.judge.check_recovery(scenario, ordeal, cluster);
        let Some(deployment) = self.pool.system.file().filter(|_| !recovery.has_failed()) else {
            return recovery;
        };
        let is_excused = |node| may_stay_unready(node, deployment, scenario, ordeal);
        let omission = match run_checks(state, self.judge, cluster, &is_excused) {
            Some(problem) => {
                recovery.stop_at(cluster.now(), Vec::from_iter(problem));
                (deployment.checks.is_empty() && scenario.workload.name == REQUESTS)
                    .then_some("the responses and the data; add [checks] to the system file")
            }
            None => Some("the checks of the system file, which take too many events"),
        };
        let warning = omission
            .map(|text| (format!("not checked: {text}"), WarningKind::about(WarningTopic::LeftOut, &text)));
        recovery.warning = recovery.warning.or(warning);
        recovery
    }

    /// Waits until enough file descriptors are free, and then runs the scenario. Returns the summary and the injection points.
    fn run_within_file_limit(
        &self,
        scenario: &Scenario,
        reseed: Option<Reseed>,
        observer: Option<&mut dyn Observer>,
        extras: Extras<'_>,
    ) -> (Summary, Vec<InjectionPoint>) {
        let pool = self.pool;
        let client_count = if pool.system.has_client_programs() { scenario.client_count() } else { 0 };
        let run_files = pool.files_per_node * u64::from(scenario.members().present_count() + client_count);
        let template_files = TEMPLATES_PER_NODE * run_files;
        let limit = open_file_limit::raise_to_hard_limit() - rumormill_linux::system::count_spare_files();
        // A scenario is observed a second time to compare the runs. Two forks would agree even if the startup of their template is not
        // deterministic, so the second run starts its processes anew.
        let is_compared = observer.is_some() && !lock(&pool.observed_scenarios).insert(stable_hash(scenario));
        let (spawn_mode, available_files) = match is_compared {
            _ if run_files > limit => (SpawnMode::None, limit),
            false if template_files + run_files <= limit => (SpawnMode::Fork, limit - template_files),
            _ if pool.launcher.get().is_some_and(|launcher| launcher.has_fork_server()) => {
                (SpawnMode::New, limit.saturating_sub(template_files))
            }
            _ => (SpawnMode::New, limit),
        };
        let permit = pool.file_semaphore.acquire(run_files, available_files);
        let mut observer = observer;
        let borrowed = observer.as_mut().map(|observer| &mut **observer as &mut dyn Observer);
        let (mut result, shortage) = self.run_once(scenario, reseed, borrowed, extras, spawn_mode);
        drop(permit);
        let Some(mut shortage) = shortage else { return result };
        if spawn_mode != SpawnMode::None && observer.as_mut().is_none_or(|observer| observer.reset()) {
            // Repeat the run while no other run is active: processes, files and memory may suffice for a single run.
            let _permit = pool.file_semaphore.acquire(open_file_limit::ALL_FILES, available_files);
            match self.run_once(scenario, reseed, observer, extras, spawn_mode) {
                (result, None) => return result,
                (retry_result, Some(error)) => (result, shortage) = (retry_result, error),
            }
        }
        _ = pool.shortage.set(shortage);
        // The result says nothing about the program, so it must be neither reported nor saved.
        cancellation::cancel_all();
        result
    }

    /// Runs the scenario once. Also returns the system's error if there were too few processes, files or memory.
    fn run_once(
        &self,
        scenario: &Scenario,
        reseed: Option<Reseed>,
        mut observer: Option<&mut dyn Observer>,
        Extras { injection_window, log }: Extras<'_>,
        spawn_mode: SpawnMode,
    ) -> ((Summary, Vec<InjectionPoint>), Option<io::Error>) {
        let (resolved, preparation_error) = self.resolve_with_error(scenario).unzip();
        let mut setup = Setup { reseed, ..self.judge.setup(resolved.as_ref().unwrap_or(scenario)) };
        let (system, launcher) = (&self.pool.system, self.pool.launcher(&setup.members));
        if let Some((deployment, resolved)) = system.file().zip(resolved.as_ref()) {
            aim_final_requests(&mut setup, deployment, resolved);
            // The digest tells n0..n1 from n0 and n1, but a saved scenario has a name for each.
            setup.faults = setup.faults.into_iter().map(|fault| fault.map_nodes(|node| node)).collect();
        }
        let mut run = RunState::new(system, self.judge, &setup, spawn_mode, log.cloned());
        run.inspection = self.pool.replace_inspection(None);
        let is_inspected = run.inspection.is_some();
        let scope = system.file().map(|deployment| deployment.to_scope(&setup.members));
        let reactor = Reactor::new(scenario.nemesis.as_ref(), &setup, scope);
        if reactor.is_some() {
            run.expect_delays();
        }
        if let Some(error) = preparation_error.flatten() {
            run.report_preparation_error(error);
        }
        let (setup, boot_problem) = match launcher {
            Ok(launcher) => launcher.begin_run(run, setup, scenario),
            Err(error) => {
                (Setup { config: MessageNodes::share(run, Box::new(error), &setup), ..setup }, None)
            }
        };
        let (state, has_clients) = (setup.config.clone(), system.has_client_programs());
        let (members, planned_count) = (setup.members.clone(), setup.faults.len());
        let mut feed = reactor.is_some().then_some(FaultFeed { state: &state, planned_count });
        let (regions, has_deviations) = (setup.network.regions.clone(), !setup.deviations.is_empty());
        let mut held = if observer.is_some() { HeldEvents::new(&members) } else { HeldEvents::default() };
        let (storm_end, settled) = (setup.storm_end, setup.end);
        let sim = with_reactor(Sim::new(setup, ()), reactor).with_livelock_threshold(LIVELOCK_CHECK_EVENTS);
        let sim =
            if let Some(window) = injection_window { sim.record_points_in(window.clone()) } else { sim };
        // External programs report no events, so the values that a node holds are derived from its messages and reads.
        let mut recorder = WithoutLogs(Recorder::for_page(Window::NONE));
        let mut traffic = scenario.measures_bytes().then(|| Traffic::new(scenario.nodes, regions, None));
        let mut observers = MultiObserver(vec![&mut recorder]);
        observers.0.extend(traffic.iter_mut().map(|traffic| traffic as &mut dyn Observer));
        observers.0.extend(feed.iter_mut().map(|feed| feed as &mut dyn Observer));
        let mut inspection_feed = is_inspected.then_some(InspectionFeed(&state));
        observers.0.extend(inspection_feed.iter_mut().map(|feed| feed as &mut dyn Observer));
        let mut copy_counter = scenario.value_sizes().map(|_| CopyCounter::default());
        observers.0.extend(copy_counter.iter_mut().map(|copy_counter| copy_counter as &mut dyn Observer));
        observers.0.extend(observer.as_mut().map(|observer| &mut **observer as &mut dyn Observer));
        let mut storm_limit = MessageStormLimit::new(members.present_count());
        let cancellation = Cancellation::new();
        let mut check_abort = |sim: &Sim<'_, _>| {
            let sent_bytes = state.lock().run().sent_bytes;
            let problem = boot_problem.clone().or_else(|| cancellation.check());
            problem
                .or_else(|| storm_limit.check(sim, sent_bytes))
                .or_else(|| state.lock().find_reason_to_stop(sim.now()))
                .or_else(|| inspected_run::find_end(&state, sim.now()))
        };
        let FinishedRun { sim, problem: abort_reason, .. } =
            run_with_guard(sim, scenario.max_events, Some(&mut observers), Some(&mut check_abort));
        let mut sim = with_next_observer(sim, held.as_observer());
        let recording = recorder.0.finish();
        let (mut injection_points, missed) = (sim.injection_points().to_vec(), sim.missed_deviations());
        injection_points
            .retain(|point| system.file().is_none_or(|file| file.allows_fault_at(point.decided.what)));
        let aimed_hits = rumormill_core::internal::aimed_hits(&sim);
        let (digest, disk_counters) = (sim.final_digest(), sim.disk_counters());
        let ListedFaults { faults, cut_by, untouched: mut untouched_faults } =
            list_faults(&sim, planned_count);
        let observed = observe(&sim, &state, (faults, cut_by), &recording);
        let ordeal = Ordeal {
            members: state.lock().list_served_members().unwrap_or_else(|| members.clone()),
            faults: sim.faults().to_vec(),
            wipes: observed.wipes.clone(),
            storm_end,
            has_deviations,
            has_client_programs: has_clients,
        };
        let mut summary = self.judge.judge_with_grace(scenario, observed, &self.grace(&sim, storm_end));
        untouched_faults.extend(state.lock().list_untouched_faults());
        untouched_faults.sort_unstable();
        let mut evidence = EngineEvidence {
            operation_indices: sim.operation_indices(),
            problems: Vec::new(),
            untouched_faults,
            warning_kinds: state.lock().run().violations.warning_kinds(),
        };
        evidence
            .problems
            .extend(abort_reason.iter().map(|reason| (reason.clone(), stop_evidence(&sim, reason, settled))));
        let mut client_warnings =
            Vec::from_iter(has_clients.then(|| excuse_refusals(&mut summary)).flatten());
        client_warnings.extend(state.lock().explain_clients(sim.history(), sim.now()));
        let mut recovery = Recovery::default();
        let is_complete = abort_reason.is_none() && injection_window.is_none();
        if is_complete && summary.verdict != Verdict::Fail {
            recovery = state.check_recovery(|| {
                let mut check_abort = |sim: &Sim<'_, _>| state.first_violation().or_else(|| check_abort(sim));
                check_simulation(&mut sim, Some(&mut check_abort), &|cluster| {
                    self.check_ended_run(scenario, &ordeal, &state, cluster)
                })
            });
        }
        if recovery.has_failed() {
            client_warnings = state.lock().explain_clients(sim.history(), sim.now());
        }
        client_warnings.extend(recovery.warning.take());
        let may_hang = fails_by_silence(&summary) || recovery.has_failed();
        let hang = may_hang.then(|| state.find_hang(sim.history(), sim.now())).flatten();
        if is_inspected {
            let mut find_stop = |sim: &Sim<'_, _>| abort_reason.clone().or_else(|| check_abort(sim));
            self.pool.replace_inspection(inspected_run::finish(&mut sim, &state, &mut find_stop));
        }
        let ProgramDiagnostics { mut problems, warnings, mut incidents, shortage } = state.finish();
        // A violation that has stopped the run knows its node better than the simulator, so its evidence replaces that of the stop.
        evidence.problems.extend(state.lock().run().violations.evidence());
        // This check for nodes that never stop sending comes last, because it changes the state of the simulation.
        let sends_forever = is_complete
            && !has_clients
            && !recovery.has_failed()
            && catch_node_panic(|| sim.sends_forever(MAX_EVENTS_AFTER_RUN)).unwrap_or(false);
        drop(sim);
        // An aborted run reports only the reason and the violations. The judge's problems would be mere consequences of the abort.
        let is_aborted = abort_reason.is_some();
        problems.splice(..0, abort_reason);
        problems.dedup();
        evidence.add_to(&mut summary);
        state.lock().run().blame_command_peers(&mut summary);
        recovery.judge(&mut summary);
        add_violations(&mut summary, problems.clone());
        incidents.has_client_programs = has_clients;
        let check_count = system.file().map_or(0, |deployment| deployment.checks.len());
        if is_complete && summary.verdict == Verdict::Pass && incidents.passed_checks.len() < check_count {
            summary.verdict = Verdict::Unknown;
        }
        if is_aborted {
            summary.problems = problems;
        }
        let mut later_warnings = state.lock().machines().list_caveats(summary.verdict);
        later_warnings.extend(client_warnings);
        let newer_warnings = later_warnings.len() as u64;
        copy_counter.iter().for_each(|copy_counter| copy_counter.add_figures(&mut summary));
        state.lock().machines().explain_exits(&mut summary, &mut later_warnings, &mut incidents);
        incidents.hang = hang.filter(|_| fails_by_silence(&summary));
        incidents.forwarding = find_forwarding(&summary, &recording, scenario);
        summary.set_programs(incidents);
        summary.reached = std::mem::take(&mut state.lock().run().reached);
        set_disk_counters(&mut summary, disk_counters);
        let mut summary = Summary { storm_end, settled, warnings, digest, missed, aimed_hits, ..summary };
        add_warnings(&mut summary, later_warnings);
        let summary = with_stories(summary, &recording, &members).with_traffic(traffic, scenario);
        let mut summary =
            summary.check_endless_messages(|| sends_forever).with_warnings(newer_warnings, scenario);
        // No figure counts this warning, because a bound on a figure can be what fails the run.
        if summary.fingerprint(scenario).is_some() {
            state.lock().machines().explain_failure(&mut summary, scenario.seed);
        }
        recovery.extend_run(
            &mut summary,
            held,
            observer.as_mut().map(|observer| &mut **observer as &mut dyn Observer),
        );
        if let Some(hang) = &summary.programs.hang {
            hang.waits.iter().for_each(|wait| observer.see(hang.observed_at, &wait.as_event()));
        }
        ((summary, injection_points), shortage::take().or(shortage))
    }

    /// Returns how much the programs of a run may lose.
    fn grace(&self, sim: &Sim<'_, ExternalNode>, storm_end: Time) -> Grace {
        let Some(period) = self.pool.system.disk.as_ref().and_then(|disk| disk.grace) else {
            return Grace { period: REPLICATION_GRACE, power_losses: Vec::new() };
        };
        let crashes = sim.crashes().iter().filter(|crash| !sim.kills().contains(crash));
        // A node that has been killed does not go down again, but its disk loses power all the same.
        let members = sim.fault_history().members;
        let is_power_loss = |fault: &&Fault| matches!(&fault.fault, FaultKind::Crash(nodes) if members.iter().any(|node| nodes.contains(node)));
        let starts =
            sim.faults().iter().filter(is_power_loss).map(|fault| fault.at).filter(|at| *at < storm_end);
        let mut power_losses = Vec::from_iter(crashes.map(|(_, at)| *at).chain(starts));
        power_losses.sort_unstable();
        Grace { period, power_losses }
    }
}

/// Collects what the judge gets to know about a run with these faults, each with the messages that it dropped.
fn observe(
    sim: &Sim<'_, ExternalNode>,
    state: &SharedRunState,
    (faults, cut_by): (Vec<Fault>, Vec<u64>),
    recording: &Recording,
) -> Observed {
    // Without simulated disks a crash counts as a wipe, because the program's state is lost. Only a `kill` keeps the disk then.
    let with_disk = if state.disks.is_some() { sim.crashes() } else { sim.kills() };
    let mut wipes = sim.wipes().to_vec();
    wipes.extend(sim.crashes().iter().filter(|crash| !with_disk.contains(crash)));
    wipes.sort_by_key(|(node, time)| (*time, *node));
    Observed {
        history: sim.history().to_vec(),
        counters: sim.counters(),
        ended: sim.now(),
        members: state.lock().list_served_members().unwrap_or_else(|| sim.fault_history().members.clone()),
        cut_by,
        faults,
        wipes,
        observations: Observations::from_recording(recording),
        crashes: with_disk.to_vec(),
    }
}

/// A scenario that is run repeatedly, each time with other deviations.
struct ExternalTrials<'a> {
    protocol: &'a ExternalProtocol,
    scenario: Scenario,
}

impl RepeatedRuns for ExternalTrials<'_> {
    fn judge(&mut self, deviations: &[Deviation]) -> Judgement {
        self.scenario.deviations = deviations.to_vec();
        Judgement::from_summary(&self.protocol.run(&self.scenario, None, None), &self.scenario)
    }

    fn decisions(&mut self, deviations: &[Deviation], window: &Range<Time>) -> Vec<InjectionPoint> {
        self.scenario.deviations = deviations.to_vec();
        let extras = Extras { injection_window: Some(window), ..Extras::default() };
        self.protocol.run_within_file_limit(&self.scenario, None, None, extras).1
    }
}
