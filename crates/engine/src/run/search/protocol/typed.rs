//! Implements [`Protocol`] for node types: builds a simulator for each way of running, and hands it to the
//! pipeline.
//! This module is compiled again for each node type, so it holds little other code.

use std::borrow::Cow;
use std::ops::Range;

use rumormill_harness::overflow_checks::has_overflow_checks;
use rumormill_harness::panics::catch_node_panic;
use rumormill_harness::thread_pool::lock;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_node::node::file_support::has_files;
use rumormill_node::node::roles::layout::RoleLayout;

use super::missing_durable::{MissingDurable, probe_nodes};
use super::options::{Additions, Detail, RunOptions};
use super::snapshot_cache::SnapshotCache;
use super::warm_up::{WarmRuns, run_warm};
use super::{DrawnSchedule, Judgement, Protocol, RepeatedRuns, SnapshotUnsupported};
use crate::base::rng::Reseed;
use crate::base::time::Time;
use crate::base::typed::Typed;
use crate::base::value::Value;
use crate::node::Node;
use crate::run::execution::build::{CollectorOf, ConfigOf, JudgedSim, build_sim};
use crate::run::execution::supervision::Supervision;
use crate::run::judging::Summary;
use crate::run::judging::figures::METRICS;
use crate::run::judging::pipeline::{Need, Outcome};
use crate::run::judging::recovery::HeldEvents;
use crate::run::judging::simulated::{RunPlan, SimulatedCluster};
use crate::run::search::explicit::explicit;
use crate::run::search::walks::cluster::WalkSetup;
use crate::run::search::walks::{Screening, Walker};
use crate::scenario::document::{Document, ScenarioError};
use crate::scenario::draw::explicit_operations;
use crate::scenario::regions::Regions;
use crate::scenario::{Choice, ExplicitOperation, Scenario, roles};
use crate::sim::deviations::Deviation;
use crate::sim::reactive::reactor::Reactor;
use crate::sim::reactive::{with_driver, with_reactor};
use crate::sim::script::driver::lock_driver;
use crate::sim::{InjectionPoint, Observer, SerializationCheck, Setup, ViewProbe};
use crate::watch::breakpoint::BreakpointObserver;
use crate::watch::log_sink::LogObserver;
use crate::watch::traffic::Traffic;
use crate::workload::convergence::is_convergence;
use crate::workload::{Verdict, Workload};

/// Maximum number of nodes of a cluster that is copied. Each thread holds up to three copies.
const MAX_SNAPSHOT_NODES: u32 = 100_000;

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
        // `memory` returns the state of a client, if clients have any.
        let turns = if memory().is_some() { None } else { Some(workers) };
        DrawnSchedule { operations: explicit_operations(&operations), faults, when_busy, turns }
    }

    fn role_layout(&self, protocol: &Choice) -> Option<RoleLayout> {
        roles::layout_of::<N>(protocol)
    }

    fn has_streams(&self) -> bool {
        N::FIND_STREAM_KERNEL.is_some()
    }

    fn has_files(&self) -> bool {
        const { has_files::<N>() }
    }

    fn has_overflow_checks(&self) -> bool {
        has_overflow_checks::<N>()
    }

    fn node_type_name(&self) -> &'static str {
        std::any::type_name::<N>()
    }

    fn find_missing_durable(&self, scenario: &Scenario) -> Vec<MissingDurable> {
        probe_nodes::<N>(scenario, supervise::<N>)
    }

    fn keys_of(&self, operation: &ExplicitOperation) -> Vec<Value> {
        N::Workload::keys(&operation.to_operation::<N::Workload>().request)
    }

    fn run_with(&self, scenario: &Scenario, options: RunOptions<'_>) -> Summary {
        match AmbientKind::of::<N>() {
            AmbientKind::Real => run_once::<N>(scenario, options),
            AmbientKind::Virtual => run_warm(run_once::<N>, scenario, options),
        }
    }

    fn trials<'a>(&'a self, scenario: &'a Scenario) -> Box<dyn RepeatedRuns + 'a> {
        // Deviations and snapshots need faults that stay where they are.
        let scenario =
            if scenario.reacts() { Cow::Owned(explicit(self, scenario)) } else { Cow::Borrowed(scenario) };

        // The supervision copies the names.
        let _names = scenario.show_roles::<N>();
        let deviations = scenario.deviations.clone();
        let runs = Box::new(TypedRuns::<N> {
            setup: scenario.setup::<N>(),
            load: scenario.workload_config::<N::Workload>(),
            serialization_check: SerializationCheck::check_all(),
            snapshots: SnapshotCache::default(),
            walk_setup: None,
            supervision: supervise::<N>(&scenario),
            scenario,
        });

        match AmbientKind::of::<N>() {
            AmbientKind::Real => runs,
            AmbientKind::Virtual => Box::new(WarmRuns::new(runs, deviations)),
        }
    }
}

/// Runs and judges a scenario, without a warm-up.
fn run_once<N: Node<Workload: Workload>>(scenario: &Scenario, options: RunOptions<'_>) -> Summary {
    let RunOptions { reseed, observer, additions } = options;
    let setup = Setup { reseed, ..scenario.setup::<N>() };
    let Some(log) = additions.log.clone() else {
        return run_and_judge(scenario, setup, &additions, observer);
    };

    // A log also shows the check of recovery, which only a whole summary reports.
    let mut logger = LogObserver::new(&*log, observer);
    run_and_judge(scenario, setup, &Additions { detail: Detail::Everything, ..additions }, Some(&mut logger))
}

/// Creates the supervision of a scenario's runs, and tells it how to repeat a run with this node type.
fn supervise<N: Node<Workload: Workload>>(scenario: &Scenario) -> Supervision {
    Supervision::of_scenario(
        scenario,
        std::any::type_name::<N>(),
        roles::layout_of::<N>,
        |scenario, reseed, observer| {
            // A warm-up would be stuck in the same handler before the observer has seen anything.
            run_once::<N>(scenario, RunOptions::new(reseed, Some(observer)));
        },
    )
}

/// Takes a setup through the whole pipeline, with everything that watches or steers its run.
fn run_and_judge<N: Node<Workload: Workload>>(
    scenario: &Scenario,
    setup: Setup<N>,
    additions: &Additions<'_>,
    mut observer: Option<&mut dyn Observer>,
) -> Summary {
    let detail = additions.detail;
    let _names = scenario.show_roles::<N>();
    let supervision = supervise::<N>(scenario);
    // To repeat this run, the supervision needs its deviations, its reseeding and the driver's faults.
    supervision.vary(&setup.deviations, setup.reseed);
    if let Some(driver) = additions.find_driver() {
        supervision.follow(move |scenario| {
            scenario.faults.extend(lock_driver(&driver).fired().iter().map(|fired| fired.fault.clone()));
        });
    }

    // The observer gets the events after the end of the run only if they show a failure.
    let mut held = match (&observer, detail) {
        (Some(observer), Detail::Everything) => HeldEvents::for_observer(&setup.members, &**observer),
        _ => HeldEvents::default(),
    };

    // The counter of bytes passes all events on to the observer of the caller.
    let mut traffic = None;
    let caller_observer = observer.as_mut().map(|observer| &mut **observer as &mut dyn Observer);
    let run_observer: Option<&mut dyn Observer> = if scenario.measures_bytes() {
        let counter = Traffic::new(scenario.nodes, setup.network.regions.clone(), caller_observer);
        Some(traffic.insert(counter.with_value_sizes(setup.value_sizes)))
    } else {
        // The cast only shortens the lifetime of the trait object to that of the other branch.
        caller_observer.map(|observer| observer as &mut dyn Observer)
    };

    let mut before_end = BreakpointObserver::new(additions.breakpoint, run_observer);
    let mut after_end = BreakpointObserver::new(additions.breakpoint, held.as_observer());

    let plan = RunPlan::from_setup(&setup);
    let mut sim = build_steered_sim(scenario, setup, &supervision, additions);
    if let Some(observer) = before_end.as_observer() {
        sim = sim.with_observer(observer);
    }

    let load = scenario.workload_config::<N::Workload>();
    let mut cluster = SimulatedCluster::new(scenario, &load, plan, sim, &supervision);
    cluster.next_observer = after_end.as_observer();
    let outcome = cluster.judge(detail.to_need());
    drop(cluster);
    let Outcome::Summary(summary, recovery) = outcome else { unreachable!("a summary was asked for") };

    let mut summary = *summary;
    if let Some(traffic) = traffic {
        let names = scenario.regions.as_ref().map_or_else(Vec::new, Regions::names);
        summary = summary.with_bytes(traffic.finish(), &names);
    }
    recovery.extend_run(&mut summary, held, observer);
    summary
}

/// Builds the simulator of a whole run, with what a search or a report adds to it.
fn build_steered_sim<'a, N: Node<Workload: Workload>>(
    scenario: &Scenario,
    setup: Setup<N>,
    supervision: &Supervision,
    additions: &Additions<'_>,
) -> JudgedSim<'a, N> {
    let reactor = Reactor::new(scenario.nemesis.as_ref(), &setup, None);
    let mut sim = build_sim(scenario, setup, supervision).check_serialization();
    sim = with_driver(with_reactor(sim, reactor), additions.find_driver());
    if !additions.detail.has_digest() {
        sim = sim.without_digest();
    }

    if const { is_convergence::<N::Workload>() }
        && let (Some(until), Some(read)) = (additions.views_until, N::Workload::final_request())
    {
        sim.probe_views(ViewProbe { read, until });
    }
    sim
}

/// A scenario that is run repeatedly, each time with other deviations, another seed or another walk.
struct TypedRuns<'a, N: Node<Workload: Workload>> {
    scenario: Cow<'a, Scenario>,
    setup: Setup<N>,
    load: ConfigOf<N>,
    /// Payload variants that were checked for serialization in earlier runs.
    serialization_check: SerializationCheck,
    snapshots: SnapshotCache<N, CollectorOf<N>>,
    walk_setup: Option<WalkSetup<N>>,
    supervision: Supervision,
}

impl<N: Node<Workload: Workload>> TypedRuns<'_, N> {
    fn setup_with(&self, deviations: &[Deviation]) -> Setup<N> {
        Setup { deviations: deviations.to_vec(), ..self.setup.clone() }
    }

    /// Builds the simulator for a rerun, without a digest, and tells the supervision its deviations.
    fn start(&self, setup: Setup<N>) -> JudgedSim<'static, N> {
        self.supervision.vary(&setup.deviations, None);
        let sim = build_sim(&self.scenario, setup, &self.supervision);
        sim.with_serialization_check(self.serialization_check.clone()).without_digest()
    }

    fn judge_in_full(&self, setup: Setup<N>) -> Judgement {
        let additions = Additions { detail: Detail::NoDigest, ..Additions::default() };
        let summary = run_and_judge(&self.scenario, setup, &additions, None);
        Judgement::from_summary(&summary, &self.scenario)
    }
}

impl<N: Node<Workload: Workload>> RepeatedRuns for TypedRuns<'_, N> {
    fn judge(&mut self, deviations: &[Deviation]) -> Judgement {
        let _names = self.scenario.show_roles::<N>();
        let setup = self.setup_with(deviations);
        // Bounds on bytes need an observer of the traffic.
        if !self.scenario.expect.bounds.is_empty() && self.scenario.measures_bytes() {
            return self.judge_in_full(setup);
        }

        let plan = RunPlan::from_setup(&setup);
        let mut cluster =
            SimulatedCluster::new(&self.scenario, &self.load, plan, self.start(setup), &self.supervision);
        let outcome = cluster.judge(Need::Verdict);
        self.serialization_check = cluster.serialization_check.clone();
        match outcome {
            Outcome::Verdict(Verdict::Pass) => {
                Judgement { missed: cluster.missed_count, ..Judgement::PASSES }
            }
            // A bare verdict does not say what is wrong, so the run is repeated for its summary.
            Outcome::Verdict(_) => self.judge_in_full(self.setup_with(deviations)),
            Outcome::Summary(summary, _) => Judgement::from_summary(&summary, &self.scenario),
        }
    }

    fn decisions(&mut self, deviations: &[Deviation], within: &Range<Time>) -> Vec<InjectionPoint> {
        let _names = self.scenario.show_roles::<N>();
        let mut sim = self.start(self.setup_with(deviations)).record_points_in(within.clone());
        // A panic is reported by the run that judges these deviations.
        _ = catch_node_panic(|| sim.run_recording());
        sim.injection_points().to_vec()
    }

    fn screen_walk(&mut self, walker: &mut Walker<'_>) -> Option<Screening> {
        let TypedRuns { scenario, setup, load, walk_setup, supervision, .. } = self;
        let _names = scenario.show_roles::<N>();
        // If a handler does not return, the supervision needs the walk so far as a plain scenario.
        let walk = walker.share_walk();
        supervision.follow(move |scenario| {
            *scenario = lock(&walk).to_unfinished_scenario(of::<N>(), scenario);
        });

        let shared = walk_setup.get_or_insert_with(|| WalkSetup::new(scenario, setup.clone()));
        let setup = shared.to_setup(walker.storm_end());
        let plan = RunPlan::from_setup(&setup);
        let sim = build_sim(scenario, setup, supervision).without_digest();
        let cluster = SimulatedCluster::new(scenario, load, plan, sim, supervision);
        Some(shared.screen(scenario, cluster, walker))
    }

    fn fails_with(&mut self, reseed: Reseed) -> Result<Option<String>, SnapshotUnsupported> {
        // Invariants and the count of bytes must see a run from its start, so such a run cannot resume from a
        // snapshot.
        let is_observed = self.scenario.measures_bytes() || !N::invariants().is_empty();
        if is_observed || N::Workload::LOAD_EXTENSION.is_some() || self.scenario.nodes > MAX_SNAPSHOT_NODES {
            return Err(SnapshotUnsupported);
        }

        let _names = self.scenario.show_roles::<N>();
        let TypedRuns { scenario, setup, load, snapshots, supervision, .. } = self;
        supervision.vary(&setup.deviations, Some(reseed));
        let mut sim = snapshots.snapshot_before(reseed.from, || {
            build_sim(scenario, setup.clone(), supervision).check_serialization().without_digest()
        })?;
        sim.report_handlers_to(supervision.status());
        sim.reseed(reseed);

        let plan = RunPlan::from_setup(setup).with_reseed(reseed);
        let mut cluster = SimulatedCluster::new(scenario, load, plan, sim, supervision);
        let outcome = cluster.judge(Need::Verdict);
        Ok(match outcome {
            Outcome::Verdict(Verdict::Pass) => None,
            // A bare verdict has no fingerprint, so the run is repeated from its start for a summary.
            Outcome::Verdict(_) => {
                self.judge_in_full(Setup { reseed: Some(reseed), ..self.setup.clone() }).fails
            }
            Outcome::Summary(summary, _) => summary.fingerprint(&self.scenario),
        })
    }
}

#[cfg(test)]
mod tests;
