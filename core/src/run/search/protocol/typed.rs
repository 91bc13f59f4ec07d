//! Implements [`Protocol`] for node types.
//! This module is compiled again for each node type, so it holds little other code.

use std::borrow::Cow;
use std::ops::Range;

use rumormill_node::internal::RoleLayout;

use super::options::{Additions, Detail, RunOptions};
use super::snapshot_cache::SnapshotCache;
use super::{DrawnSchedule, Judgement, Protocol, RepeatedRuns, SnapshotUnsupported};
use crate::base::id::Members;
use crate::base::rng::Reseed;
use crate::base::time::Time;
use crate::base::typed::Typed;
use crate::base::value::Value;
use crate::node::{EventOf, Invariants, Node, Violation};
use crate::run::execution::panics::{RunEnd, catch_node_panic};
use crate::run::execution::supervision::Supervision;
use crate::run::judging::Summary;
use crate::run::judging::figures::METRICS;
use crate::run::judging::patience::Limit;
use crate::run::judging::patience::simulated::{LoadExtender, Wait};
use crate::run::judging::recovery::{
    HeldEvents, PastFaults, Recovery, check_recovery_of_roles, check_simulation,
};
use crate::run::judging::summary::{list_nodes_without_clients, passes, summarize_excusing};
use crate::run::search::explicit::explicit;
use crate::run::search::variation::record_rare_paths;
use crate::run::search::walks::cluster::WalkSetup;
use crate::run::search::walks::{Screening, Walker};
use crate::scenario::document::{Document, ScenarioError};
use crate::scenario::draw::explicit_operations;
use crate::scenario::regions::Regions;
use crate::scenario::variation::to_rare_path_switch;
use crate::scenario::{Choice, ExplicitOperation, Scenario, roles};
use crate::sim::continuation::with_next_observer;
use crate::sim::deviations::Deviation;
use crate::sim::fault::FaultHistory;
use crate::sim::reactive::reactor::Reactor;
use crate::sim::reactive::{ListedFaults, list_faults, with_driver, with_reactor};
use crate::sim::script::driver::SharedDriver;
use crate::sim::{Counters, InjectionPoint, Observer, RunOutcome, SerializationCheck, Setup, Sim};
use crate::watch::log_sink::LogObserver;
use crate::watch::traffic::Traffic;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{EventCollector, Evidence, Phase, Problem, RunContext, Verdict, Workload};

/// Returns the protocol for a node type.
pub fn of<N: Node<Workload: Workload>>() -> &'static dyn Protocol {
    Typed::<N>::REF
}

impl<N: Node<Workload: Workload>> Protocol for Typed<N> {
    fn in_full(&self, scenario: &Scenario, document: &Document) -> Result<Scenario, ScenarioError> {
        scenario.check_expect(&[N::Workload::METRICS, METRICS].concat(), document)?;
        scenario.validate_and_fill_defaults::<N>(document)
    }

    fn drawn(&self, scenario: &Scenario) -> DrawnSchedule {
        let Setup { operations, faults, when_busy, memory, workers, .. } = scenario.setup::<N>();
        let turns = if memory().is_some() { None } else { Some(workers) };
        DrawnSchedule { operations: explicit_operations(&operations), faults, when_busy, turns }
    }

    fn role_layout(&self, protocol: &Choice) -> Option<RoleLayout> {
        roles::layout_of::<N>(protocol)
    }

    fn keys_of(&self, operation: &ExplicitOperation) -> Vec<Value> {
        N::Workload::keys(&operation.to_operation::<N::Workload>().request)
    }

    fn run(
        &self,
        scenario: &Scenario,
        reseed: Option<Reseed>,
        observer: Option<&mut dyn Observer>,
    ) -> Summary {
        self.run_with(scenario, RunOptions::new(reseed, observer))
    }

    fn run_with(&self, scenario: &Scenario, options: RunOptions<'_>) -> Summary {
        let RunOptions { reseed, observer, additions: Additions { log, steering, detail } } = options;
        let setup = Setup { reseed, ..scenario.setup::<N>() };
        let driver = steering.and_then(|steering| steering.driver.clone());
        let Some(log) = log else { return run_and_judge(scenario, setup, detail, observer, driver) };

        // A log also shows the check of recovery, which only a whole summary reports.
        let mut logger = LogObserver::new(&*log, observer);
        run_and_judge(scenario, setup, Detail::Everything, Some(&mut logger), driver)
    }

    fn trials<'a>(&'a self, scenario: &'a Scenario) -> Box<dyn RepeatedRuns + 'a> {
        // Deviations and snapshots need faults that stay where they are.
        let scenario =
            if scenario.reacts() { Cow::Owned(explicit(self, scenario)) } else { Cow::Borrowed(scenario) };

        // The supervision copies the names.
        let _names = scenario.show_roles::<N>();
        Box::new(TypedRuns::<N> {
            setup: scenario.setup::<N>(),
            load: scenario.workload_config::<N::Workload>(),
            serialization_check: SerializationCheck::check_all(),
            snapshots: SnapshotCache::default(),
            walk_setup: None,
            supervision: Supervision::of_scenario(of::<N>(), &scenario),
            scenario,
        })
    }
}

fn run_and_judge<N: Node<Workload: Workload>>(
    scenario: &Scenario,
    setup: Setup<N>,
    detail: Detail<'_>,
    mut observer: Option<&mut dyn Observer>,
    driver: Option<SharedDriver>,
) -> Summary {
    let _names = scenario.show_roles::<N>();
    let supervision = Supervision::of_scenario(of::<N>(), scenario);
    supervision.vary(&setup.deviations, setup.reseed);
    supervision.follow(driver.clone());

    let plan = RunPlan::from_setup(&setup);
    let shows_recovery = observer.is_some() && matches!(detail, Detail::Everything);
    let mut held = match &observer {
        Some(observer) if shows_recovery => HeldEvents::for_observer(&setup.members, &**observer),
        Some(_) | None => HeldEvents::default(),
    };

    let of_run = observer.as_mut().map(|observer| &mut **observer as &mut dyn Observer);
    let (mut summary, recovery) = if scenario.measures_bytes() {
        let regions = setup.network.regions.clone();
        let value_sizes = setup.value_sizes;
        let sim = with_driver(build_sim(scenario, setup, &supervision, detail.has_digest()), driver);
        let mut traffic = Traffic::new(scenario.nodes, regions, of_run).with_value_sizes(value_sizes);
        let run = run_to_end(sim, scenario, Some(&mut traffic));
        let (summary, recovery) = summarize_run::<N>(scenario, plan, run, detail, &mut held);
        let names = scenario.regions.as_ref().map_or_else(Vec::new, Regions::names);
        (summary.with_bytes(traffic.finish(), &names), recovery)
    } else {
        let sim = with_driver(build_sim(scenario, setup, &supervision, detail.has_digest()), driver);
        summarize_run::<N>(scenario, plan, run_to_end(sim, scenario, of_run), detail, &mut held)
    };

    recovery.extend_run(&mut summary, held, observer);
    summary
}

fn build_sim<'a, N: Node<Workload: Workload>>(
    scenario: &Scenario,
    setup: Setup<N>,
    supervision: &Supervision,
    has_digest: bool,
) -> JudgedSim<'a, N> {
    let reactor = Reactor::new(scenario.nemesis.as_ref(), &setup, None);
    let mut sim = with_reactor(new_sim(scenario, setup), reactor).check_serialization();
    sim.report_handlers_to(supervision.status());
    if has_digest { sim } else { sim.without_digest() }
}

fn new_sim<'a, N: Node<Workload: Workload>>(scenario: &Scenario, setup: Setup<N>) -> JudgedSim<'a, N> {
    let collector = new_collector::<N>(scenario, &setup.members);
    let rare_paths = to_rare_path_switch(scenario, setup.storm_end);
    let mut sim = Sim::new(setup, collector);
    sim.set_rare_paths(rare_paths);
    sim
}

/// Creates the workload's event collector, configured with the regions and without the nodes that fail
/// permanently.
fn new_collector<N: Node<Workload: Workload>>(scenario: &Scenario, members: &Members) -> CollectorOf<N> {
    let mut collector = N::Workload::witness(members);
    let removed = scenario.permanently_down();
    if !removed.is_empty() {
        collector.leave_out(&removed);
    }
    if let Some(regions) = &scenario.regions {
        collector.divide(&regions.with_nodes(&|node| members.contains(node) && !removed.contains(node)));
    }
    collector
}

/// Maximum number of events that are processed after the end of a run, to find out whether the nodes stop
/// sending.
const MAX_EVENTS_AFTER_END: u64 = 1_000_000;

pub(crate) type CollectorOf<N> = <<N as Node>::Workload as Workload>::Witness;
pub(crate) type JudgedSim<'a, N> = Sim<'a, N, CollectorOf<N>>;

/// The parts of a run's setup that its summary contains.
pub(crate) struct RunPlan {
    members: Members,
    fault_count: usize,
    storm_end: Time,
    settled: Time,
    has_deviations: bool,
}

impl RunPlan {
    fn from_setup<N: Node>(setup: &Setup<N>) -> RunPlan {
        let Setup { members, faults, storm_end, end, .. } = setup;
        let has_deviations = !setup.deviations.is_empty();
        RunPlan {
            members: members.clone(),
            fault_count: faults.len(),
            storm_end: *storm_end,
            settled: *end,
            has_deviations,
        }
    }

    /// Returns the summary of a run, whether or not it ended normally.
    /// With `positions`, only these entries of the history are judged.
    pub(crate) fn summary<N: Node<Workload: Workload>>(
        &self,
        scenario: &Scenario,
        load: &<N::Workload as Workload>::Config,
        sim: &JudgedSim<'_, N>,
        positions: Option<&[usize]>,
        problem: Option<Problem>,
        detail: Detail<'_>,
    ) -> Summary {
        let RunPlan { ref members, fault_count, storm_end, settled, .. } = *self;
        let ListedFaults { faults, cut_by, untouched } = list_faults(sim, fault_count);
        let log = sim.fault_history();
        let run_context = context(sim, members, &log);
        let history = &*select(sim.history(), positions);
        let unused = list_nodes_without_clients(scenario, &scenario.nodes_of_inner_roles::<N>());
        let mut summary = summarize_excusing::<N::Workload>(
            unused,
            load,
            history,
            sim.collector(),
            &run_context,
            sim.counters(),
            detail.figures(),
        );

        summary.number_operations(|| select(&sim.operation_indices(), positions).into_owned());
        if N::Workload::final_request().is_none() {
            // Nodes may refuse the requests of a load that goes on.
            summary.stats.final_answers = Default::default();
        }

        let has_no_load = || history.iter().all(|entry| entry.phase == Phase::Final);
        if summary.verdict == Verdict::Unknown && has_no_load() && N::invariants().can_fail() {
            summary.pass_by_invariants();
        }

        summary.evidence_table.roles_with_quorum = scenario.members_by_role::<N>().with_quorum;
        summary.set_disk_counters(sim.disk_counters());
        record_rare_paths(&mut summary, sim.rare_paths());
        if let Some(problem) = &problem {
            summary.set_evidence(problem.clone(), stop_evidence(sim, problem, settled));
        }

        let ended_normally = problem.is_none();
        // For Maelstrom, a node that panics is a process that has exited.
        let aborts = problem.as_ref().and_then(ProblemKind::of) == Some(ProblemKind::Panic);
        Summary {
            aborts,
            verdict: if ended_normally { summary.verdict } else { Verdict::Fail },
            // If the run did not end normally, its other problems are consequences of that.
            problems: if ended_normally { summary.problems } else { problem.into_iter().collect() },
            cut_by,
            faults,
            untouched,
            aimed_hits: crate::sim::aimed_faults::aimed_hits(sim),
            missed: sim.missed_deviations(),
            storm_end,
            settled,
            ended: sim.now(),
            digest: sim.final_digest(),
            ..summary
        }
    }
}

fn select<'a, T: Clone>(items: &'a [T], positions: Option<&[usize]>) -> Cow<'a, [T]> {
    positions
        .map_or(Cow::Borrowed(items), |positions| positions.iter().map(|at| items[*at].clone()).collect())
}

fn summarize_run<N: Node<Workload: Workload>>(
    scenario: &Scenario,
    plan: RunPlan,
    run: JudgedRun<'_, N>,
    detail: Detail<'_>,
    held: &mut HeldEvents,
) -> (Summary, Recovery) {
    let JudgedRun { run: FinishedRun { sim, problem, reached }, mut invariants, unmet, load_limit } = run;
    let load = scenario.workload_config::<N::Workload>();
    let mut summary = plan.summary::<N>(scenario, &load, &sim, None, problem, detail);
    let mut sim = with_next_observer(sim, held.as_observer());

    let mut recovery = Recovery::default();
    if unmet.is_some() || summary.has_only_eventual_problems() {
        let mut wait = Wait { scenario, load: &load, plan: &plan, detail, sim: &mut sim };
        match load_limit {
            Some(limit) => summary.name_limit(limit, scenario),
            None => recovery = wait.extend_settling(&mut summary, &mut invariants, unmet),
        }
    }

    if summary.verdict != Verdict::Fail {
        recovery = recover(scenario, &load, &plan, &mut sim);
    }

    recovery.judge(&mut summary);
    crate::run::judging::warnings::add_warnings(&mut summary, recovery.warning.take());

    let summary = with_reached(summary, reached)
        .check_endless_messages(|| !recovery.has_failed() && sim.sends_forever(MAX_EVENTS_AFTER_END))
        .with_setting_warnings(scenario, &scenario.review_settings::<N>())
        .with_run_warnings(scenario);
    (summary, recovery)
}

/// Checks whether a cluster has recovered from the faults of its run.
/// This changes the run's results, so read them first.
fn recover<N: Node<Workload: Workload>>(
    scenario: &Scenario,
    load: &<N::Workload as Workload>::Config,
    plan: &RunPlan,
    sim: &mut JudgedSim<'_, N>,
) -> Recovery {
    let FaultHistory { faults, members, storm_end } = sim.fault_history();
    let past = PastFaults {
        members: members.clone(),
        faults: faults.to_vec(),
        wipes: sim.wipes().to_vec(),
        storm_end,
        has_deviations: plan.has_deviations,
        has_client_programs: false,
        limit: None,
    };

    let roles = scenario.members_by_role::<N>();
    let recovery = check_simulation(sim, None, &|cluster| {
        check_recovery_of_roles::<N::Workload>(scenario, &roles, load, &past, cluster)
    });
    if !recovery.awaits_events || recovery.has_failed() {
        return recovery;
    }

    Wait { scenario, load, plan, detail: Detail::NoDigest, sim }.await_events(recovery, &past)
}

/// Collects the judge's inputs other than the history: members, faults, times and the message count.
pub(crate) fn context<'a, N: Node<Workload: Workload>>(
    sim: &'a JudgedSim<'_, N>,
    members: &'a Members,
    fault_log: &'a FaultHistory<'a>,
) -> RunContext<'a> {
    let counters = sim.counters();
    RunContext {
        members,
        wipes: sim.wipes(),
        crashes: sim.crashes(),
        grace: None,
        fault_log,
        storm_end: fault_log.storm_end,
        ended: sim.now(),
        messages: counters.sent.saturating_sub(counters.services),
    }
}

/// Adds the results of the `sometimes` invariants to the summary, as (name, whether it ever held).
fn with_reached(mut summary: Summary, reached: Vec<(&'static str, bool)>) -> Summary {
    let describe =
        |(name, has_held): &(&str, bool)| format!("{name}: {}", if *has_held { "yes" } else { "no" });
    let parts: Vec<String> = reached.iter().map(describe).collect();
    if !parts.is_empty() {
        summary.rows.push(("sometimes", parts.join("; ")));
    }
    Summary { reached, ..summary }
}

/// A scenario that is run repeatedly, each time with other deviations.
struct TypedRuns<'a, N: Node<Workload: Workload>> {
    scenario: Cow<'a, Scenario>,
    setup: Setup<N>,
    load: <N::Workload as Workload>::Config,
    /// Payload variants that were checked for serialization in earlier runs.
    serialization_check: SerializationCheck,
    snapshots: SnapshotCache<N, CollectorOf<N>>,
    walk_setup: Option<WalkSetup<N>>,
    supervision: Supervision,
}

impl<N: Node<Workload: Workload>> TypedRuns<'_, N> {
    fn sim(&self, deviations: &[Deviation]) -> JudgedSim<'static, N> {
        let setup = Setup { deviations: deviations.to_vec(), ..self.setup.clone() };
        let mut sim = new_sim(&self.scenario, setup);
        self.supervision.vary(deviations, None);
        sim.report_handlers_to(self.supervision.status());
        sim.with_serialization_check(self.serialization_check.clone()).without_digest()
    }

    fn judge_in_full(&self, deviations: &[Deviation]) -> Judgement {
        let setup = Setup { deviations: deviations.to_vec(), ..self.setup.clone() };
        Judgement::from_summary(
            &run_and_judge(&self.scenario, setup, Detail::NoDigest, None, None),
            &self.scenario,
        )
    }
}

impl<N: Node<Workload: Workload>> RepeatedRuns for TypedRuns<'_, N> {
    fn judge(&mut self, deviations: &[Deviation]) -> Judgement {
        let _names = self.scenario.show_roles::<N>();
        // Bounds on bytes need an observer of the traffic.
        if !self.scenario.expect.bounds.is_empty() && self.scenario.measures_bytes() {
            return self.judge_in_full(deviations);
        }

        let JudgedRun { run: FinishedRun { mut sim, problem, .. }, unmet, .. } =
            run_to_end(self.sim(deviations), &self.scenario, None);
        let plan = RunPlan { has_deviations: !deviations.is_empty(), ..RunPlan::from_setup(&self.setup) };
        self.serialization_check = sim.serialization_check();

        let Setup { members, .. } = &self.setup;
        let log = sim.fault_history();
        let run_context = context(&sim, members, &log);
        let missed = sim.missed_deviations().len();
        let passes = || passes::<N::Workload>(&self.load, sim.history(), sim.collector(), &run_context);

        // Most runs pass. Then no further details are needed.
        if problem.is_none() && self.scenario.expect.bounds.is_empty() && passes() {
            if recover(&self.scenario, &self.load, &plan, &mut sim).prevents_pass() {
                return self.judge_in_full(deviations);
            }
            return Judgement { missed, ..Judgement::PASSES };
        }

        let mut summary =
            plan.summary::<N>(&self.scenario, &self.load, &sim, None, problem, Detail::NoDigest);
        if unmet.is_some() || summary.has_only_eventual_problems() {
            return self.judge_in_full(deviations);
        }
        if summary.verdict != Verdict::Fail {
            recover(&self.scenario, &self.load, &plan, &mut sim).judge(&mut summary);
        }

        let summary = summary
            .with_setting_warnings(&self.scenario, &self.scenario.review_settings::<N>())
            .with_run_warnings(&self.scenario);
        Judgement { missed, ..Judgement::from_summary(&summary, &self.scenario) }
    }

    fn decisions(&mut self, deviations: &[Deviation], within: &Range<Time>) -> Vec<InjectionPoint> {
        let _names = self.scenario.show_roles::<N>();
        let mut sim = self.sim(deviations).record_points_in(within.clone());
        // A panic is reported by the run that judges these deviations.
        _ = catch_node_panic(|| sim.run_recording());
        sim.injection_points().to_vec()
    }

    fn screen_walk(&mut self, walker: &mut Walker<'_>) -> Option<Screening> {
        let TypedRuns { scenario, setup, load, walk_setup, supervision, .. } = self;
        let _names = scenario.show_roles::<N>();
        let shared = walk_setup.get_or_insert_with(|| WalkSetup::new(scenario, setup.clone()));
        let mut sim = new_sim(scenario, shared.setup.clone()).without_digest();
        supervision.follow_walk(walker.share_walk());
        sim.report_handlers_to(supervision.status());
        Some(shared.screen(&mut sim, load, walker))
    }

    fn fails_with(&mut self, reseed: Reseed) -> Result<Option<String>, SnapshotUnsupported> {
        /// Maximum number of nodes of a cluster that is copied. Each thread holds up to three copies.
        const MAX_SNAPSHOT_NODES: u32 = 100_000;

        // Invariants and the count of bytes must see a run from its start, so such a run cannot resume from a
        // snapshot.
        let is_observed = self.scenario.measures_bytes() || !N::invariants().is_empty();
        if is_observed || N::Workload::LOAD_EXTENSION.is_some() || self.scenario.nodes > MAX_SNAPSHOT_NODES {
            return Err(SnapshotUnsupported);
        }

        let _names = self.scenario.show_roles::<N>();
        let TypedRuns { scenario, setup, load, snapshots, supervision, .. } = self;
        supervision.vary(&setup.deviations, Some(reseed));
        let mut sim = snapshots
            .snapshot_before(reseed.from, || build_sim(scenario, setup.clone(), supervision, false))?;
        sim.report_handlers_to(supervision.status());
        sim.reseed(reseed);

        let plan = RunPlan::from_setup(setup);
        let mut judged = run_to_end(sim, scenario, None);
        let run = &mut judged.run;
        let log = run.sim.fault_history();
        let run_context = context(&run.sim, &setup.members, &log);

        // Most runs pass. Then no further details are needed.
        if run.problem.is_none()
            && scenario.expect.bounds.is_empty()
            && passes::<N::Workload>(load, run.sim.history(), run.sim.collector(), &run_context)
        {
            if !recover(scenario, load, &plan, &mut run.sim).prevents_pass() {
                return Ok(None);
            }
            let setup = Setup { reseed: Some(reseed), ..setup.clone() };
            return Ok(run_and_judge(scenario, setup, Detail::NoDigest, None, None).fingerprint(scenario));
        }

        let (summary, _) =
            summarize_run::<N>(scenario, plan, judged, Detail::NoDigest, &mut HeldEvents::default());
        Ok(summary.fingerprint(scenario))
    }
}

/// Returns the evidence for the problem that has just stopped a run.
/// The final requests are sent at `settled`.
pub fn stop_evidence<N: Node, W: EventCollector<EventOf<N>>>(
    sim: &Sim<'_, N, W>,
    problem: &Problem,
    settled: Time,
) -> Evidence {
    let is_of_whole_cluster = match ProblemKind::of(problem) {
        Some(ProblemKind::MaxEvents | ProblemKind::Interrupted) => true,
        // The last event of a run is not the cause of an invariant that fails at its end.
        Some(ProblemKind::Invariant) => sim.now() >= settled,
        Some(_) | None => false,
    };
    Evidence::at(sim.now(), if is_of_whole_cluster { Vec::new() } else { sim.active_nodes() })
}

/// A cluster after its run.
pub struct FinishedRun<'a, N: Node, W> {
    /// The cluster.
    pub sim: Sim<'a, N, W>,
    /// The problem that ended the run early, or the broken invariant.
    pub problem: Option<Problem>,
    /// Conditions that should hold sometimes, and whether they did.
    pub reached: Vec<(&'static str, bool)>,
}

/// A cluster of nodes in Rust after its run, with what is needed to wait longer.
struct JudgedRun<'a, N: Node<Workload: Workload>> {
    run: FinishedRun<'a, N, CollectorOf<N>>,
    invariants: Invariants<N>,
    /// The `eventually` condition that is the problem of the run.
    unmet: Option<Violation>,
    /// The limit that has ended a load that went on.
    load_limit: Option<Limit>,
}

/// Runs a cluster to its end, and checks the invariants of its nodes.
fn run_to_end<'a, N: Node<Workload: Workload>>(
    mut sim: JudgedSim<'a, N>,
    scenario: &Scenario,
    observer: Option<&'a mut dyn Observer>,
) -> JudgedRun<'a, N> {
    let mut invariants = N::invariants();
    let mut extender = LoadExtender::<N>::attach(scenario, &mut sim);
    let mut go_on =
        |sim: &mut JudgedSim<'a, N>| extender.as_mut().is_some_and(|extender| extender.go_on(sim));
    let (run, unmet) = run_in_stages(sim, scenario.max_events, observer, None, &mut invariants, &mut go_on);
    JudgedRun { run, invariants, unmet, load_limit: extender.and_then(|extender| extender.limit) }
}

/// Decides after each event whether a run ends with a problem.
type AbortCheck<'a> = &'a mut dyn FnMut(Time, &Counters) -> Option<Problem>;

/// Runs a cluster, and checks the invariants of its nodes. `abort` may end the run early.
pub fn run_or_abort<'a, N: Node, W: EventCollector<EventOf<N>>>(
    sim: Sim<'a, N, W>,
    max_events: u64,
    observer: Option<&'a mut dyn Observer>,
    abort: Option<AbortCheck<'_>>,
) -> FinishedRun<'a, N, W> {
    let mut guard = abort.map(|abort| move |sim: &Sim<'a, N, W>| abort(sim.now(), &sim.counters()));
    run_with_guard(sim, max_events, observer, guard.as_mut().map(|guard| guard as Guard<'_, 'a, N, W>))
}

/// Like [`AbortCheck`], but with access to the whole cluster.
pub(crate) type Guard<'g, 'a, N, W> = &'g mut dyn FnMut(&Sim<'a, N, W>) -> Option<Problem>;

/// Like [`run_or_abort`], but `abort` sees the whole cluster.
pub fn run_with_guard<'a, N: Node, W: EventCollector<EventOf<N>>>(
    sim: Sim<'a, N, W>,
    max_events: u64,
    observer: Option<&'a mut dyn Observer>,
    abort: Option<Guard<'_, 'a, N, W>>,
) -> FinishedRun<'a, N, W> {
    run_in_stages(sim, max_events, observer, abort, &mut N::invariants(), &mut |_| false).0
}

/// Like [`run_with_guard`], but at each end `go_on` may postpone it, and returns whether it has.
/// Also returns the `eventually` condition that does not hold in the end.
fn run_in_stages<'a, N: Node, W: EventCollector<EventOf<N>>>(
    sim: Sim<'a, N, W>,
    max_events: u64,
    observer: Option<&'a mut dyn Observer>,
    mut abort: Option<Guard<'_, 'a, N, W>>,
    invariants: &mut Invariants<N>,
    go_on: &mut dyn FnMut(&mut Sim<'a, N, W>) -> bool,
) -> (FinishedRun<'a, N, W>, Option<Violation>) {
    let mut sim = match observer {
        Some(observer) => sim.with_observer(observer),
        None => sim,
    };

    let mut broken = None;
    let mut aborted = None;

    // After a panic the simulator is in an inconsistent state, and is only read.
    let outcome = catch_node_panic(|| {
        loop {
            let outcome = if invariants.is_empty() && abort.is_none() {
                Some(sim.run())
            } else {
                sim.run_with_checks(|sim: &Sim<'a, N, W>| {
                    broken = sim.check(invariants);
                    aborted = abort.as_mut().and_then(|abort| abort(sim));
                    broken.is_none() && aborted.is_none()
                })
            };
            if outcome != Some(RunOutcome::Done) || !go_on(&mut sim) {
                return outcome.unwrap_or(RunOutcome::Done);
            }
        }
    });

    // The notes of a handler that panicked are still to be reported.
    sim.report_logs();
    let has_ended = matches!(outcome, Ok(RunOutcome::Done)) && broken.is_none();
    let unmet = if has_ended { sim.check_end(invariants) } else { None };
    let problem = broken.as_ref().or(unmet.as_ref()).map(to_problem).or(aborted);
    let problem = problem.or_else(|| find_abnormal_end(&sim, outcome, max_events));
    if problem.is_none() {
        sim.report_in_flight();
    }

    (FinishedRun { sim, problem, reached: invariants.reached() }, unmet)
}

pub(crate) fn to_problem(violation: &Violation) -> Problem {
    Problem::new(ProblemKind::Invariant.with_detail(violation.name), violation.text.clone())
}

/// Runs a simulation until `is_done`, which is asked after each event.
/// Returns the problem that has stopped it before that, if any.
pub fn run_until<N: Node, W: EventCollector<EventOf<N>>>(
    sim: &mut Sim<'_, N, W>,
    max_events: u64,
    mut is_done: impl FnMut() -> bool,
) -> Option<Problem> {
    let outcome = catch_node_panic(|| sim.run_with_checks(|_| !is_done())).transpose()?;
    find_abnormal_end(sim, outcome, max_events)
}

/// Returns the problem if a panic or a limit has stopped the simulation.
fn find_abnormal_end<N: Node, W: EventCollector<EventOf<N>>>(
    sim: &Sim<'_, N, W>,
    outcome: std::thread::Result<RunOutcome>,
    max_events: u64,
) -> Option<Problem> {
    let is_used_up = matches!(outcome, Ok(RunOutcome::MaxEvents(_)));
    let messages = if is_used_up { sim.list_undelivered() } else { Vec::new() };
    let run_end = RunEnd { outcome, handler: sim.handler_status(), now: sim.now(), max_events, messages };
    let timer_storm = sim.timer_storm().map(|storm| Problem::new(ProblemKind::TimerStorm, storm.to_string()));
    timer_storm.or_else(|| run_end.into_problem())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::NodeId;
    use crate::base::value::{Value, ValueSet};
    use crate::node::{Call, Context, Invariants};
    use crate::run::testing::cluster::{Cluster, ms};
    use crate::run::{read, shrink};
    use crate::sim::Digest;
    use crate::workload::broadcast::{Broadcast, Event, Request, Response};

    #[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Message {
        Shout { value: Value },
    }

    /// A node that sends each value to all peers once. Its invariants claim more than it guarantees.
    struct Shout(ValueSet);

    impl Node for Shout {
        type Workload = Broadcast;
        type Config = ();
        type Message = Message;
        type Timer = ();
        type Durable = ValueSet;

        fn start(_: &(), seen: ValueSet, _: &mut Context<'_, Self>) -> Self {
            Shout(seen)
        }
        fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
            if let Request::Broadcast { message } = request {
                for peer in ctx.neighbours().iter() {
                    ctx.send(peer, Message::Shout { value: message.clone() });
                }
                self.on_message(ctx.me(), Message::Shout { value: message }, ctx);
                ctx.reply(call, Response::BroadcastOk);
            } else {
                ctx.reply(call, Response::ReadOk { messages: self.0.iter().cloned().collect() });
            }
        }
        fn on_message(&mut self, _: NodeId, Message::Shout { value }: Message, ctx: &mut Context<'_, Self>) {
            self.0.insert(value.clone());
            ctx.emit(Event::Delivered { value, hops: 0 });
        }
        fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
        fn durable(&self) -> &ValueSet {
            &self.0
        }
        fn invariants() -> Invariants<Self> {
            let mut previous = 0;
            Invariants::<Self>::new()
                .always("no node has more than 5 values", |view| {
                    view.nodes().all(|(_, node)| node.0.len() <= 5)
                })
                .always("no value disappears everywhere", move |view| {
                    let count = view.nodes().map(|(_, node)| node.0.len()).max().unwrap_or(previous);
                    std::mem::replace(&mut previous, count) <= count
                })
                .eventually("all nodes have the same number of values", |view| {
                    let mut counts = view.nodes().map(|(_, node)| node.0.len());
                    let first = counts.next();
                    counts.all(|count| Some(count) == first)
                })
                .sometimes("a node has 2 values", |view| view.nodes().any(|(_, node)| node.0.len() == 2))
        }
    }

    fn scenario(rate: f64, loss: f64) -> Scenario {
        let text = format!(
            r#"{{ "name": "x", "nodes": 3, "protocol": {{ "shout": {{}} }}, "network": {{ "latency": "10ms", "loss": {loss:?} }},
                 "workload": {{ "broadcast": {{ "rate": {rate:?}, "time_limit": "4s" }} }} }}"#
        );
        read(of::<Shout>(), "x", &text).unwrap()
    }

    fn run(scenario: &Scenario) -> Summary {
        of::<Shout>().run(scenario, None, None)
    }

    #[test]
    fn a_broken_invariant_fails_a_run_at_the_instant_of_the_event() {
        let scenario = scenario(10.0, 0.0);
        let summary = run(&scenario);
        assert_eq!(summary.verdict, Verdict::Fail);
        assert_eq!(summary.problems[0].kind, "invariant: no node has more than 5 values");
        assert!(summary.ended < summary.storm_end && summary.reached == [("a node has 2 values", true)]);

        // The invariant breaks with six values. The shrinker removes all further requests.
        let reason = shrink::Reason::from_run(of::<Shout>(), &crate::run::explicit(of::<Shout>(), &scenario))
            .unwrap()
            .0;

        let mut shrinker = shrink::Shrinker::new(crate::run::explicit(of::<Shout>(), &scenario));
        shrink::shrink(
            &mut shrinker,
            1,
            |candidate| reason.is_reproduced_by(of::<Shout>(), candidate),
            |_| true,
        );

        assert_eq!(shrinker.smallest().operations.as_ref().unwrap().len(), 6);
    }

    #[test]
    fn eventual_invariants_are_checked_at_the_end() {
        let summary = run(&scenario(1.0, 0.5));
        assert_eq!(summary.problems[0].kind, "invariant: all nodes have the same number of values");
        assert!(summary.ended >= summary.settled, "{}", summary.problems[0].text);
        let empty = run(&scenario(0.0, 0.0));
        assert_eq!((empty.verdict, &*empty.reached), (Verdict::Pass, &[("a node has 2 values", false)][..]));
    }

    #[test]
    fn a_run_without_digest_differs_in_nothing_else() {
        use crate::protocol::{gossip::Gossip, log::Log};
        for (protocol, names) in [
            (
                of::<Gossip>(),
                r#""protocol": { "gossip": {} }, "workload": { "broadcast": { "time_limit": "4s" } }"#,
            ),
            // These clients have state.
            (of::<Log>(), r#""protocol": { "log": {} }, "workload": { "kafka": { "time_limit": "4s" } }"#),
        ] {
            let text = format!(
                r#"{{ "name": "x", "nodes": 3, {names}, "network": {{ "latency": "10ms", "loss": 0.3 }},
                     "nemesis": {{ "interval": "700ms", "kinds": ["partition", "crash"] }} }}"#
            );
            let scenario = read(protocol, "x", &text).unwrap();
            let mut full = protocol.run(&scenario, None, None);
            let partial = protocol.run_without_digest(&scenario);
            assert!(full.digest != Digest::NONE && full.counters.events > 100);
            full.digest = Digest::NONE;
            assert_eq!(format!("{full:?}"), format!("{partial:?}"));
        }
    }

    /// With a fanout of 0 and hardly any exchanges, values are lost, so there are problems to compare.
    #[test]
    fn a_run_for_some_figures_has_the_same_verdict_problems_and_figures() {
        for anti_entropy in ["\"100ms\"", "\"1000s\""] {
            let text = format!(
                r#"{{ "name": "x", "nodes": 5, "protocol": {{ "gossip": {{ "fanout": 0, "anti_entropy": {anti_entropy} }} }},
                     "workload": {{ "broadcast": {{ "rate": 50.0, "time_limit": "4s" }} }}, "network": {{ "latency": "10ms", "loss": 0.1 }},
                     "nemesis": {{ "interval": "700ms", "kinds": ["partition", "wipe"] }} }}"#
            );

            let protocol = of::<crate::protocol::gossip::Gossip>();
            let scenario = read(protocol, "x", &text).unwrap();
            let full = protocol.run(&scenario, None, None);
            for (figure, metric) in &full.metrics {
                let partial = protocol.run_for(&scenario, &[figure.name]);
                assert_eq!(partial.metric(figure.name), Some(*metric), "{}", figure.name);
                let describe = |summary: &Summary| {
                    let Summary { verdict, problems, warnings, counters, .. } = summary;
                    format!("{verdict:?} {problems:?} {warnings:?} {counters:?}")
                };
                assert_eq!(describe(&full), describe(&partial));
            }

            assert_eq!(full.problems.is_empty(), anti_entropy == "\"100ms\"");
        }
    }

    #[test]
    fn invariants_do_not_change_a_run() {
        let scenario = scenario(1.0, 0.0);
        let setup = scenario.setup::<Shout>();
        let mut plain = Sim::new(setup.clone(), ()).check_serialization();
        let mut checked = Sim::new(setup, ()).check_serialization();
        assert_eq!(
            (plain.run(), checked.run_with_checks(|_| true)),
            (RunOutcome::Done, Some(RunOutcome::Done))
        );

        assert_eq!(plain.final_digest(), checked.final_digest());
        assert_eq!(plain.sends_forever(1_000), checked.sends_forever(1_000));
    }

    #[test]
    #[should_panic(expected = "\"no node has more than 5 values\" does not hold after the event at 0.010 s")]
    fn a_manual_cluster_checks_invariants() {
        let mut cluster = Cluster::<Shout>::new(2).latency(ms(10)).start();
        for value in 0..6 {
            _ = cluster.send(value % 2, Request::Broadcast { message: i64::from(value).into() })
        }
        cluster.run_for(ms(50));
    }

    #[test]
    fn adds_that_only_a_node_had_that_never_returns_are_forgiven() {
        let text = r#"{ "name": "x", "nodes": 3, "protocol": { "counter": {} }, "workload": { "g-counter": { "rate": 50.0, "time_limit": "4s" } },
            "faults": [{ "at": "0s", "for": "3s", "fault": { "partition": [["n0"], ["rest"]] } },
                       { "at": "2s", "for": "ever", "fault": { "crash": ["n0"] } }] }"#;
        let protocol = of::<crate::protocol::counter::Counter<crate::workload::counter::Growing>>();
        let summary = protocol.run(&read(protocol, "x", text).unwrap(), None, None);
        assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
        assert!(matches!(summary.metric("forgiven"), Some(crate::workload::Metric::Count(1..))));
    }

    #[test]
    fn repeated_runs_judge_bounds_as_a_single_run_does() {
        for bound in [r#""bytes_per_node_s": "< 1000000""#, r#""time_to_all_max": "< 20s""#] {
            let text = format!(
                r#"{{ "name": "x", "nodes": 3, "protocol": {{ "gossip": {{}} }}, "workload": {{ "broadcast": {{ "time_limit": "4s" }} }},
                     "faults": [{{ "at": "1s", "for": "ever", "fault": {{ "crash": ["n0"] }} }}], "expect": {{ {bound} }} }}"#
            );

            let protocol = of::<crate::protocol::gossip::Gossip>();
            let scenario = read(protocol, "x", &text).unwrap();
            assert_eq!(protocol.run(&scenario, None, None).fingerprint(&scenario), None);
            assert_eq!(protocol.trials(&scenario).judge(&[]).fails, None);
        }
    }
}
