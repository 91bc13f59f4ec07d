//! Implements [`Protocol`] for node types: builds a simulator for each way of running, and hands it to the
//! pipeline.
//! This module is compiled again for each node type, so it holds little other code.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::{Arc, Mutex};

use rumormill_engine::base::rng::Reseed;
use rumormill_engine::base::time::Time;
use rumormill_engine::base::value::Value;
use rumormill_engine::node::{Invariants, Node};
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::draw::explicit_operations;
use rumormill_engine::scenario::regions::Regions;
use rumormill_engine::scenario::source::LoadOf;
use rumormill_engine::scenario::{Choice, ExplicitOperation, Scenario};
use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::order::player::Record;
use rumormill_engine::sim::order::takes_order;
use rumormill_engine::sim::reactive::reactor::Reactor;
use rumormill_engine::sim::reactive::{with_driver, with_reactor};
use rumormill_engine::sim::script::driver::lock_driver;
use rumormill_engine::sim::{InjectionPoint, Observer, SerializationCheck, Setup, Sim, ViewProbe};
use rumormill_engine::watch::breakpoint::BreakpointObserver;
use rumormill_engine::watch::log_sink::LogObserver;
use rumormill_engine::watch::traffic::Traffic;
use rumormill_engine::workload::{Verdict, Workload};
use rumormill_harness::overflow_checks::has_overflow_checks;
use rumormill_harness::panics::catch_node_panic;
use rumormill_harness::thread_pool::lock;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_node::node::file_support::has_files;
use rumormill_node::node::roles::layout::{RoleLayout, show_to_handlers};

use super::missing_durable::{MissingDurable, probe_nodes};
use super::options::{Additions, Detail, RunOptions};
use super::snapshot_cache::SnapshotCache;
use super::warm_up::{WarmRuns, run_warm};
use super::{DrawnSchedule, Judgement, Protocol, RepeatedRuns, SnapshotUnsupported, Subject};
use crate::execution::build::{CollectorOf, JudgedSim, NodeSubject, SimBuilder};
use crate::execution::supervision::Supervision;
use crate::explicit::explicit;
use crate::judging::Summary;
use crate::judging::figures::METRICS;
use crate::judging::pipeline::{Need, Outcome};
use crate::judging::recovery::HeldEvents;
use crate::judging::simulated::{RunPlan, SimulatedCluster};
use crate::ordered::host::{OrderedSetup, ScreenedHost};
use crate::ordered::screening::follow_record;
use crate::walks::cluster::WalkSetup;
use crate::walks::{Screening, Walker};

/// Maximum number of nodes of a cluster that is copied. Each thread holds up to three copies.
const MAX_SNAPSHOT_NODES: u32 = 100_000;

/// Returns the protocol for a node type.
pub fn of<N: Node<Workload: Workload>>() -> &'static dyn Protocol {
    NodeSubject::<N>::PLAIN
}

impl<N: Node<Workload: Workload>> Subject for NodeSubject<N> {
    fn in_full(&self, scenario: &Scenario, document: &Document) -> Result<Scenario, ScenarioError> {
        scenario.check_expect(&[N::Workload::METRICS, METRICS].concat(), document)?;
        scenario.validate_and_fill_defaults(document, self.source())
    }

    fn drawn(&self, scenario: &Scenario) -> DrawnSchedule {
        let Setup { operations, faults, when_busy, memory, workers, .. } = self.draw_setup(scenario);
        // `memory` returns the state of a client, if clients have any.
        let turns = if memory().is_some() { None } else { Some(workers) };
        DrawnSchedule { operations: explicit_operations(&operations), faults, when_busy, turns }
    }

    fn role_layout(&self, protocol: &Choice) -> Option<RoleLayout> {
        self.source().layout_of(protocol)
    }

    fn has_overflow_checks(&self) -> bool {
        has_overflow_checks::<N>()
    }

    fn node_type_name(&self) -> &'static str {
        std::any::type_name::<N>()
    }

    fn takes_order(&self) -> bool {
        takes_order::<N>()
    }

    fn keys_of(&self, operation: &ExplicitOperation) -> Vec<Value> {
        N::Workload::keys(&operation.to_operation::<N::Workload>().request)
    }

    fn trials<'a>(&'a self, scenario: &'a Scenario) -> Box<dyn RepeatedRuns + 'a> {
        // Deviations and snapshots need faults that stay where they are.
        let scenario =
            if scenario.reacts() { Cow::Owned(explicit(self, scenario)) } else { Cow::Borrowed(scenario) };

        let builder = self.to_builder(&scenario);
        let _names = builder.show_roles(&scenario);
        let deviations = scenario.deviations.clone();
        let runs = Box::new(TypedRuns::<N> {
            setup: self.draw_setup(&scenario),
            load: self.source().to_load(&scenario),
            serialization_check: SerializationCheck::check_all(),
            snapshots: SnapshotCache::default(),
            walk_setup: None,
            ordered_setup: None,
            builder,
            scenario,
        });

        match AmbientKind::of::<N>() {
            AmbientKind::Real => runs,
            AmbientKind::Virtual => Box::new(WarmRuns::new(runs, deviations)),
        }
    }
}

impl<N: Node<Workload: Workload>> Protocol for NodeSubject<N> {
    fn run_with(&self, scenario: &Scenario, options: RunOptions<'_>) -> Summary {
        match AmbientKind::of::<N>() {
            AmbientKind::Real => self.run_once(scenario, options),
            AmbientKind::Virtual => {
                run_warm(&|scenario, options| self.run_once(scenario, options), scenario, options)
            }
        }
    }

    fn find_missing_durable(&self, scenario: &Scenario) -> Vec<MissingDurable> {
        probe_nodes(self, scenario)
    }

    fn has_streams(&self) -> bool {
        N::FIND_STREAM_KERNEL.is_some()
    }

    fn has_files(&self) -> bool {
        const { has_files::<N>() }
    }
}

impl<N: Node<Workload: Workload>> NodeSubject<N> {
    /// Runs and judges a scenario, without a warm-up.
    fn run_once(&self, scenario: &Scenario, options: RunOptions<'_>) -> Summary {
        let RunOptions { reseed, observer, additions } = options;
        let setup = Setup { reseed, ..self.draw_setup(scenario) };
        let Some(log) = additions.log.clone() else {
            return run_and_judge(self, scenario, setup, &additions, observer);
        };

        // A log also shows the check of recovery, which only a whole summary reports.
        let additions = Additions { detail: Detail::Everything, ..additions };
        run_and_judge(self, scenario, setup, &additions, Some(&mut LogObserver::new(&*log, observer)))
    }

    /// Begins the supervision of a scenario's runs, and tells it how to repeat one.
    pub(super) fn to_builder(&self, scenario: &Scenario) -> SimBuilder<N> {
        let roles = self.role_layout(&scenario.protocol).map(Arc::new);
        let subject = self.clone();
        // A warm-up would be stuck in the same handler before the observer has seen anything.
        let repeat = Arc::new(move |scenario: &Scenario, reseed, observer: &mut dyn Observer| {
            subject.run_once(scenario, RunOptions::new(reseed, Some(observer)));
        });

        // The supervision copies the names.
        let _names = roles.as_deref().map(|layout| show_to_handlers(layout, scenario.nodes));
        let supervision = Supervision::of_scenario(scenario, self.node_type_name(), roles.clone(), repeat);
        SimBuilder { subject: self.clone(), roles, supervision }
    }
}

/// Takes a setup through the whole pipeline, with everything that watches or steers its run.
fn run_and_judge<N: Node<Workload: Workload>>(
    subject: &NodeSubject<N>,
    scenario: &Scenario,
    setup: Setup<N>,
    additions: &Additions<'_>,
    mut observer: Option<&mut dyn Observer>,
) -> Summary {
    let detail = additions.detail;
    let builder = subject.to_builder(scenario);
    let _names = builder.show_roles(scenario);
    let supervision = &builder.supervision;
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
    let mut sim = build_steered_sim(scenario, setup, &builder, additions);
    if let Some(observer) = before_end.as_observer() {
        sim = sim.with_observer(observer);
    }

    let load = subject.source().to_load(scenario);
    let mut cluster = SimulatedCluster::new(scenario, &load, plan, sim, &builder);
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
    builder: &SimBuilder<N>,
    additions: &Additions<'_>,
) -> JudgedSim<'a, N> {
    let reactor = Reactor::new(scenario.nemesis.as_ref(), &setup, None);
    let mut sim = builder.build(scenario, setup).check_serialization();
    sim = with_driver(with_reactor(sim, reactor), additions.find_driver());
    if !additions.detail.has_digest() {
        sim = sim.without_digest();
    }

    if const { N::Workload::COMPARES_VIEWS }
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
    load: LoadOf<N>,
    /// Payload variants that were checked for serialization in earlier runs.
    serialization_check: SerializationCheck,
    snapshots: SnapshotCache<N, CollectorOf<N>>,
    walk_setup: Option<WalkSetup<N>>,
    ordered_setup: Option<OrderedSetup<N>>,
    builder: SimBuilder<N>,
}

impl<N: Node<Workload: Workload>> TypedRuns<'_, N> {
    fn setup_with(&self, deviations: &[Deviation]) -> Setup<N> {
        Setup { deviations: deviations.to_vec(), ..self.setup.clone() }
    }

    /// Builds the simulator for a rerun, without a digest, and tells the supervision its deviations.
    fn start(&self, setup: Setup<N>) -> JudgedSim<'static, N> {
        self.builder.supervision.vary(&setup.deviations, None);
        let sim = self.builder.build(&self.scenario, setup);
        sim.with_serialization_check(self.serialization_check.clone()).without_digest()
    }

    fn judge_in_full(&self, setup: Setup<N>) -> Judgement {
        let additions = Additions { detail: Detail::NoDigest, ..Additions::default() };
        let summary = run_and_judge(&self.builder.subject, &self.scenario, setup, &additions, None);
        Judgement::from_summary(&summary, &self.scenario)
    }
}

impl<N: Node<Workload: Workload>> RepeatedRuns for TypedRuns<'_, N> {
    fn judge(&mut self, deviations: &[Deviation]) -> Judgement {
        let _names = self.builder.show_roles(&self.scenario);
        let setup = self.setup_with(deviations);
        // Bounds on bytes need an observer of the traffic.
        if !self.scenario.expect.bounds.is_empty() && self.scenario.measures_bytes() {
            return self.judge_in_full(setup);
        }

        let plan = RunPlan::from_setup(&setup);
        let mut cluster =
            SimulatedCluster::new(&self.scenario, &self.load, plan, self.start(setup), &self.builder);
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
        let _names = self.builder.show_roles(&self.scenario);
        let mut sim = self.start(self.setup_with(deviations)).record_points_in(within.clone());
        sim.attach_invariants(Invariants::new());
        // A panic is reported by the run that judges these deviations.
        _ = catch_node_panic(|| sim.run_recording());
        sim.injection_points().to_vec()
    }

    fn screen_walk(&mut self, walker: &mut Walker<'_>) -> Option<Screening> {
        let TypedRuns { scenario, setup, load, walk_setup, builder, .. } = self;
        let _names = builder.show_roles(scenario);
        // If a handler does not return, the supervision needs the walk so far as a plain scenario.
        let walk = walker.share_walk();
        let subject = builder.subject.clone();
        builder.supervision.follow(move |scenario| {
            *scenario = lock(&walk).to_unfinished_scenario(&subject, scenario);
        });

        let shared = walk_setup
            .get_or_insert_with(|| WalkSetup::new(scenario, setup.clone(), builder.roles.as_deref()));
        let setup = shared.to_setup(walker.storm_end());
        let plan = RunPlan::from_setup(&setup);
        let sim = builder.build(scenario, setup).without_digest();
        let cluster = SimulatedCluster::new(scenario, load, plan, sim, builder);
        Some(shared.screen(scenario, cluster, walker))
    }

    fn to_lean_host(&mut self, record: &Arc<Mutex<Record>>) -> Option<Box<dyn ScreenedHost + '_>> {
        if const { !Sim::<N>::TAKES_ORDER } {
            return None;
        }

        let TypedRuns { scenario, setup, load, ordered_setup, builder, .. } = self;
        let shared = ordered_setup.get_or_insert_with(|| {
            follow_record(&builder.supervision, Box::new(builder.subject.clone()), Arc::clone(record));
            OrderedSetup::new(scenario, setup.clone(), builder)
        });
        Some(shared.to_host(scenario, load, builder))
    }

    fn fails_with(&mut self, reseed: Reseed) -> Result<Option<String>, SnapshotUnsupported> {
        // Invariants and the count of bytes must see a run from its start, so such a run cannot resume from a
        // snapshot.
        let is_observed = self.scenario.measures_bytes() || !N::invariants().is_empty();
        let is_scripted = N::Workload::LOAD_EXTENSION.is_some() || !self.scenario.order.is_empty();
        if is_observed || is_scripted || self.scenario.nodes > MAX_SNAPSHOT_NODES {
            return Err(SnapshotUnsupported);
        }

        let _names = self.builder.show_roles(&self.scenario);
        let TypedRuns { scenario, setup, load, snapshots, builder, .. } = self;
        builder.supervision.vary(&setup.deviations, Some(reseed));
        let mut sim = snapshots.snapshot_before(reseed.from, || {
            builder.build(scenario, setup.clone()).check_serialization().without_digest()
        })?;
        sim.report_handlers_to(builder.supervision.status());
        sim.reseed(reseed);

        let plan = RunPlan::from_setup(setup).with_reseed(reseed);
        let mut cluster = SimulatedCluster::new(scenario, load, plan, sim, builder);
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
