//! Runs a scenario in virtual time with an external program in place of the built-in protocol, and judges the
//! run in the same way.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::expect::valid_bounds;
use rumormill_engine::scenario::needs::check_fault_needs;
use rumormill_engine::scenario::traits::Traits;
use rumormill_engine::scenario::{Choice, Date, ExplicitOperation, Scenario};
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::program::FaultNeed;
use rumormill_engine::sim::fault::{Fault, FaultKind, NemesisKind};
use rumormill_engine::sim::step::Clients;
use rumormill_engine::sim::{InjectionPoint, Observer};
use rumormill_engine::workload::Workload as _;
use rumormill_engine::workload::broadcast::Broadcast;
use rumormill_engine::workload::counter::{GCounter, PnCounter};
use rumormill_engine::workload::g_set::GSet;
use rumormill_node::base::hash::stable_hash;
use rumormill_node::base::id::labels::NodeLabels;
use rumormill_node::node::roles::layout::RoleLayout;
use rumormill_node::rng::Reseed;
use rumormill_node::time::{Span, Time};
use rumormill_node::value::Value;
use rumormill_search::protocol::Subject;
use rumormill_search::protocol::options::additions_of;
use rumormill_search::{DrawnSchedule, Judgement, Protocol, RepeatedRuns, RunOptions, Summary};

use super::listed_writes::{Baseline, ListedWrites, to_baseline_scenario};
use super::resolve::{check_references, resolve};
use super::single_run::{Extras, RunResult, SingleRun};
use super::{PreparationError, ProgramPool, SpawnMode, UnsupportedProgram};
use crate::cancellation;
use crate::deployment::{REQUESTS, has_written_id};
use crate::process::erased_workload::ErasedWorkload;
use crate::process::line::type_tag;
use crate::process::sized_values::{self, size_error};
use crate::process::system::{ClientKind, System};
use crate::process::violations::is_caused_by_node;
use crate::process::{lock, open_file_limit};
use crate::report::failures::put_saved_failure_first;

/// Number of fork templates per node for which file descriptors are reserved.
/// A template is a stopped process from which nodes are forked.
const TEMPLATES_PER_NODE: u64 = 3;

/// Maximum total size of a run's values, in bytes.
/// Every read returns all values and the history keeps every read, so memory grows fast.
const MAX_READ_BYTES: usize = 16_000_000;

/// Maximum number of clients with `--client`.
const MAX_CLIENT_PROGRAMS: u32 = 1_000;

/// Virtual time before the first request, if the run that assigns writes to checks is tried again.
/// A server may be ready before it can serve.
const WARM_UP: Span = Span::from_secs(30);

/// The workloads whose writes only add to the state, which each node reads once at the end.
pub(super) const GROWING_WORKLOADS: [&str; 4] =
    [GSet::NAME, Broadcast::NAME, GCounter::NAME, PnCounter::NAME];

/// A protocol whose nodes are processes of an external program.
pub(super) struct ExternalProtocol {
    pub(super) pool: &'static ProgramPool,
    pub(super) protocol: &'static dyn Protocol,
    pub(super) judge: &'static dyn ErasedWorkload,
}

impl Subject for ExternalProtocol {
    fn role_layout(&self, protocol: &Choice) -> Option<RoleLayout> {
        self.protocol.role_layout(protocol)
    }

    fn in_full(&self, scenario: &Scenario, document: &Document) -> Result<Scenario, ScenarioError> {
        let scenario = self.protocol.in_full(scenario, document)?;
        check_bounds(&scenario, self.judge, document)?;
        check_clients(&scenario, &self.pool.system, document)?;
        if let Some(deployment) = self.pool.system.file() {
            check_references(&scenario, deployment).map_err(|error| document.locate_error(error))?;
        }

        check_fault_needs(&scenario, document, |need, _| is_met(need, &self.pool.system))?;
        match &self.pool.system.disk {
            None => scenario.reject_disks(document)?,
            Some(disk) if disk.grace.is_some() => check_grace(&scenario, &self.pool.system)?,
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
            check_fault_needs(&scenario, document, |need, _| need != FaultNeed::Tracer)?;
            scenario
                .reject_stalls(document, "this program speaks the lockstep protocol, so remove the fault")?;
        }

        let program = &self.pool.name;
        let workload = &scenario.workload.name;

        // In a generated name such as "broadcast-gossip", the program replaces the protocol.
        let is_generated = scenario.name == format!("{workload}-{}", scenario.protocol.name);
        let name = if is_generated { format!("{workload}-{program}") } else { scenario.name.clone() };
        let traits = if self.pool.system.file().is_some() { Traits::OF_SYSTEMS } else { Traits::OF_PROGRAMS };
        let traits = Traits { compares_views: scenario.traits.compares_views, ..traits };
        Ok(Scenario { name, program: Some(program.clone()), traits, ..scenario })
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

    fn announce_comparison(&self, scenario: &Scenario) {
        lock(&self.pool.observed_scenarios).insert(stable_hash(scenario));
    }

    fn locate_clients(&self) -> Clients {
        if self.pool.system.deployment().is_some() { Clients::Programs } else { Clients::Simulated }
    }

    fn trials<'a>(&'a self, scenario: &'a Scenario) -> Box<dyn RepeatedRuns + 'a> {
        Box::new(ExternalTrials { protocol: self, scenario: scenario.clone() })
    }
}

impl Protocol for ExternalProtocol {
    fn arguments(&self) -> &str {
        &self.pool.arguments
    }

    fn run_with(&self, scenario: &Scenario, mut options: RunOptions<'_>) -> Summary {
        let additions = additions_of(&mut options).clone();
        let extras =
            Extras { log: additions.log.as_ref(), steering: additions.steering, ..Extras::default() };
        self.run_within_file_limit(scenario, options.reseed, options.observer, extras).summary
    }
}

/// Returns whether programs have what a fault needs.
/// Whether they are traced is known only once one has started.
fn is_met(need: FaultNeed, system: &System) -> bool {
    match need {
        FaultNeed::VirtualTime | FaultNeed::Tracer => true,
        FaultNeed::Sockets => system.has_sockets,
        FaultNeed::Disk => system.disk.is_some(),
        FaultNeed::Server => system.deployment().is_some_and(|deployment| deployment.has_any_server()),
        FaultNeed::Clients => system.deployment().is_some_and(|deployment| deployment.clients.exist()),
    }
}

/// Rejects the workload `command` and pauses of clients without `--client`, and more client programs than can
/// run.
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

/// Rejects `grace` for a workload in which the loss of a write also changes the results of other requests.
fn check_grace(scenario: &Scenario, system: &System) -> Result<(), ScenarioError> {
    let name = &scenario.workload.name;
    let file = system.file();
    if GROWING_WORKLOADS.contains(&name.as_str())
        || (name == REQUESTS && file.is_some_and(|file| file.has_check_of_writes()))
    {
        return Ok(());
    }

    let text = format!(
        "the judge of {name} cannot forgive a lost write; remove the setting, or use a check with `once_in` or one of {}",
        GROWING_WORKLOADS.join(", ")
    );

    Err(match file.filter(|file| file.grace.is_some()).and_then(|file| file.file.as_ref()) {
        Some(file) => file.locate(ScenarioError::at("grace", text)),
        None => ScenarioError::at("", text).with_position("--grace"),
    })
}

/// Rejects bounds on figures that need events from built-in nodes.
/// External programs do not report these events.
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

    let advice = if sized_values::FIGURES.contains(&name) {
        "remove this bound, or give values a `size`, so that messages show them"
    } else {
        "remove this bound, or use another figure"
    };

    let text = format!(
        "`{name}` cannot be measured for an external program, because only built-in nodes report the events behind it; {advice}"
    );
    Err(document.locate_error(ScenarioError::at("", text).under_key(name).under_key("expect")))
}

impl ExternalProtocol {
    /// Returns the scenario with all that a system file draws, and why its run cannot begin.
    /// `None` if there is no such file.
    pub(super) fn resolve_with_error(
        &self,
        scenario: &Scenario,
    ) -> Option<(Scenario, Option<PreparationError>)> {
        let system = &self.pool.system;
        let launcher = self.pool.launcher.get()?;
        let print = |command: &str, scenario: &Scenario, count| {
            launcher.print_requests(system, command, scenario, count)
        };
        Some(resolve(scenario, system.file()?, self.protocol, &print))
    }

    /// Returns what the checks list in a run without faults, if they need to know.
    fn find_baseline(&self, scenario: &Scenario) -> Baseline {
        let Some(deployment) = self.pool.system.file() else { return Baseline::NotNeeded };
        if !deployment.has_open_listings() || scenario.workload.name != REQUESTS {
            return Baseline::NotNeeded;
        }

        let mut listed = self.list_writes(&to_baseline_scenario(scenario, deployment, Span::ZERO));
        if !listed.is_complete(deployment) || listed.has_failed_type {
            listed = self.list_writes(&to_baseline_scenario(scenario, deployment, WARM_UP));
        }

        if let Some(system) = &scenario.system
            && !system.covered.is_empty()
        {
            Arc::make_mut(&mut listed).saved = system.covered.clone();
        }
        Baseline::Known(listed)
    }

    /// Returns what the checks list in the run of a scenario. That run is made once.
    fn list_writes(&self, scenario: &Scenario) -> Arc<ListedWrites> {
        let hash = stable_hash(scenario);
        let mut known = lock(&self.pool.listed_writes);
        if let Some(listed) = known.get(&hash) {
            return listed.clone();
        }

        let cancellation = cancellation::Cancellation::begin();
        let recorded = Arc::new(Mutex::new(ListedWrites::default()));
        let extras = Extras { baseline: Some(&Baseline::Recording(recorded.clone())), ..Extras::default() };
        let inspection = self.pool.replace_inspection(None);
        let summary = self.run_within_file_limit(scenario, None, None, extras).summary;
        self.pool.replace_inspection(inspection);

        let error = summary.problems.first().map_or_default(|problem| problem.text.clone());
        let requests = scenario.operations.iter().flatten().map(|operation| &operation.request.0);
        let has_failed_type = requests
            .filter(|request| has_written_id(request, None))
            .any(|request| !summary.programs.served_types.contains(&type_tag(request)));
        let listed = Arc::new(ListedWrites { error, has_failed_type, ..lock(&recorded).clone() });
        if cancellation.check().is_none() {
            known.insert(hash, listed.clone());
        }
        listed
    }

    /// Waits until enough file descriptors are free, and then runs the scenario.
    fn run_within_file_limit(
        &self,
        scenario: &Scenario,
        reseed: Option<Reseed>,
        observer: Option<&mut dyn Observer>,
        extras: Extras<'_>,
    ) -> RunResult {
        let pool = self.pool;
        let _labels = NodeLabels::show(pool.system.file().map_or_default(|file| file.node_names()));
        let baseline = extras.baseline.cloned().unwrap_or_else(|| self.find_baseline(scenario));
        let extras = Extras { baseline: Some(&baseline), ..extras };
        let client_count = if pool.system.has_client_programs() { scenario.client_count() } else { 0 };
        let run_files = pool.files_per_node * u64::from(scenario.members().present_count() + client_count);
        let template_files = TEMPLATES_PER_NODE * run_files;
        let limit = open_file_limit::raise_to_hard_limit() - rumormill_linux::system::count_spare_files();

        // A scenario is observed a second time to compare the runs. Two forks would agree even if the startup
        // of their template is not deterministic, so the second run starts its processes anew.
        // The runs of a search are not compared, and there may be millions of them.
        let is_compared = observer.is_some()
            && extras.steering.is_none()
            && !lock(&pool.observed_scenarios).insert(stable_hash(scenario));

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
        let run = SingleRun { protocol: self, scenario, reseed, extras, spawn_mode };
        let mut result = run.run(borrowed);
        drop(permit);

        if result.shortage.is_some()
            && spawn_mode != SpawnMode::None
            && observer.as_mut().is_none_or(|observer| observer.reset())
        {
            // Repeat the run while no other run is active: processes, files and memory may suffice for a
            // single run.
            let _permit = pool.file_semaphore.acquire(open_file_limit::ALL_FILES, available_files);
            result = run.run(observer);
        }

        if let Some(shortage) = result.shortage.take() {
            let error = pool.shortage.get_or_init(|| shortage);
            // The result says nothing about the program, so it must be neither reported nor saved.
            cancellation::cancel_all(cancellation::Shortage {
                program: pool.system.node_program().path,
                error,
            });
        }

        let summary = &mut result.summary;
        let inconclusive = summary.problems.iter().filter(|problem| !is_caused_by_node(problem));
        summary.programs.inconclusive_kinds = inconclusive.map(|problem| problem.kind.to_string()).collect();
        put_saved_failure_first(scenario, summary);
        result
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
        Judgement::from_summary(
            &self.protocol.run_with(&self.scenario, RunOptions::default()),
            &self.scenario,
        )
    }

    fn decisions(&mut self, deviations: &[Deviation], window: &Range<Time>) -> Vec<InjectionPoint> {
        self.scenario.deviations = deviations.to_vec();
        let extras = Extras { injection_window: Some(window), ..Extras::default() };
        self.protocol.run_within_file_limit(&self.scenario, None, None, extras).injection_points
    }
}
