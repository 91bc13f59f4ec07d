//! Turns a seed of a hunt into a run. The plan knows no real time and no other seed's result, so a seed is the same run on every machine.
//!
//! The [`rotation`] gives a seed its strategy and its size, and [`scenarios`] has the scenario of each size. The cost of a run is counted in
//! requests and in starts of programs. Unlike CPU time and system calls, these do not depend on the machine.

use std::ops::Range;
use std::sync::{Arc, Mutex};

use rumormill_core::internal::{FaultDriver, FaultScope, SharedDriver, with_random_rare_paths};

use super::client_pauses::ClientPauseDriver;
use super::failovers::{FailoverDriver, FailoverSettings};
use super::pace::ClientPause;
use super::resumed_actions::ResumedActionDriver;
use super::settings::NodeKind;
use super::step_coverage::StepFault;
use super::steps::{StepDriver, StepSettings, scale};
use super::unsynced_acks::UnsyncedAckDriver;
use crate::base::hash::{IndexMap, stable_hash};
use crate::base::id::{NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::run::Protocol;
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, FaultKind, NemesisKind};

pub(crate) mod kinds;
mod requests;
mod rotation;
mod scenarios;
mod swarm;

pub(crate) use rotation::{SEEDS_PER_CYCLE, Strategy};
pub(super) use scenarios::Measurements;

use rotation::{Rotation, Size, Turn};
use scenarios::{Scenarios, TimedScenario};
use swarm::Swarm;

/// The starts of programs that every run has besides those of nodes and clients: the load and a check.
const OTHER_STARTS: u32 = 2;

/// The runs of all seeds.
pub(super) struct Plan {
    nodes: NodeKind,
    rotation: Rotation,
    scenarios: Scenarios,
    /// The kinds of faults, without strategies.
    kinds: Vec<NemesisKind>,
    /// The outage with which every other run begins, if a failover is slow.
    opening: Option<Fault>,
    /// Whether the plan chooses the times of requests.
    places_requests: bool,
    steps: Option<StepSettings>,
    failovers: Option<FailoverSettings>,
    client_pause: Option<ClientPause>,
}

/// What a seed runs.
pub(super) struct PlannedRun {
    pub(super) strategy: Strategy,
    pub(super) scenario: Scenario,
    /// The number of faults at the end of the scenario's list that the plan has drawn.
    pub(super) drawn_count: usize,
    /// The limit for faults that react.
    pub(super) max_restarts: Option<u32>,
    pub(super) driver: Option<Driver>,
}

/// What chooses the faults of a run from its events.
pub(super) enum Driver {
    Steps(Arc<Mutex<StepDriver>>),
    /// One that leaves the requests as they are, and has no results.
    Faults(SharedDriver),
}

impl Driver {
    fn of_faults(driver: impl FaultDriver + 'static) -> Driver {
        Driver::Faults(Arc::new(Mutex::new(driver)))
    }

    pub(super) fn to_shared(&self) -> SharedDriver {
        match self {
            Driver::Steps(driver) => Arc::clone(driver) as _,
            Driver::Faults(driver) => Arc::clone(driver),
        }
    }
}

impl PlannedRun {
    /// Returns the run of a scenario as it is.
    pub(super) fn new(scenario: Scenario) -> PlannedRun {
        PlannedRun { strategy: Strategy::Nemesis, scenario, drawn_count: 0, max_restarts: None, driver: None }
    }
}

fn to_fault_start(scenario: &Scenario) -> Time {
    Time::ZERO + scenario.warmup + scenario.nemesis.as_ref().map(|nemesis| nemesis.delay).unwrap_or_default()
}

/// Returns the period for the faults of a driver. The last quarter of the load is left for the recovery.
fn to_fault_period(scenario: &Scenario, time_limit: Span) -> Range<Time> {
    let start = to_fault_start(scenario);
    start..start.max(Time::ZERO + scenario.warmup + scale(time_limit, 0.75))
}

/// Returns faults that split the data of all connections until the load ends. They hide no other failure, and only a rare place may matter.
fn split_all_connections(scenario: &Scenario, scope: &FaultScope) -> Vec<Fault> {
    let at = to_fault_start(scenario);
    let connections = scope.nodes.iter().filter_map(|node| scope.connections_of(node));
    connections.map(|connections| Fault { at, lasts: None, fault: FaultKind::Split(connections) }).collect()
}

impl Plan {
    pub(super) fn to_run(&self, protocol: &dyn Protocol, seed: u64) -> PlannedRun {
        self.to_run_of_turn(protocol, seed, self.rotation.turn_of(seed))
    }

    /// Returns the run that replaces one that was too small for a verdict or a fault. `None` if there is no larger one.
    pub(super) fn to_larger_run(&self, protocol: &dyn Protocol, seed: u64) -> Option<PlannedRun> {
        let larger = Turn { strategy: Strategy::Nemesis, size: Size::Dense, number: 0 };
        let count_requests = |turn| self.scenarios.get(turn).request_count;
        let turn = self.rotation.turn_of(seed);
        // Failovers or pauses in a row may leave a system no time to serve, however many requests it gets.
        (matches!(turn.strategy, Strategy::Failovers | Strategy::ClientPauses)
            || count_requests(turn) < count_requests(larger))
        .then(|| self.to_run_of_turn(protocol, seed, larger))
    }

    fn to_run_of_turn(&self, protocol: &dyn Protocol, seed: u64, turn: Turn) -> PlannedRun {
        let TimedScenario { scenario, time_limit, .. } = self.scenarios.get(turn);
        let mut run = PlannedRun::new(with_random_rare_paths(Scenario { seed, ..scenario.clone() }));
        run.strategy = turn.strategy;
        run.max_restarts = self.limit_restarts(&run.scenario, turn.size);
        let has_own_opening =
            matches!(turn.strategy, Strategy::LongOutage | Strategy::ResumedActions | Strategy::ClientPauses);
        if seed % 2 == 1 && !has_own_opening && run.scenario.nemesis.is_some() {
            run.scenario.faults.extend(self.opening.clone());
        }

        let scope = self.nodes.system_file().map(|file| file.to_scope(&run.scenario.members()));
        let full_scope = scope.clone().unwrap_or_else(|| FaultScope::all(&run.scenario.members()));
        let mut load_end = Time::ZERO + scenario.warmup + *time_limit;
        match turn.strategy {
            Strategy::Nemesis => {}
            Strategy::Stress => return run,
            Strategy::Reactive => {
                if let Some(nemesis) = &mut run.scenario.nemesis {
                    nemesis.kinds.retain(|kind| *kind != NemesisKind::Swarm);
                }
            }
            Strategy::Swarm
            | Strategy::DefaultKind
            | Strategy::RequestedKind
            | Strategy::LongOutage
            | Strategy::SlowFaults => {
                let swarm = Swarm { plan: self, scenario: &run.scenario, scope, time_limit: *time_limit };
                let drawn = swarm.draw(turn, run.max_restarts);
                load_end = drawn.load_end;
                run.scenario.settle = run.scenario.settle + drawn.extra_settle;
                run.drawn_count = drawn.faults.len();
                run.scenario.faults.extend(drawn.faults);
                if turn.strategy == Strategy::Swarm && swarm::has_restarts(turn.number) {
                    run.driver = self.watch_acknowledgements(&run.scenario, &full_scope, *time_limit);
                }
                run.scenario.nemesis = None;
            }
            Strategy::Steps(tasks) => {
                let settings = self.steps.clone().expect("only a plan with steps has this strategy");
                requests::leave_to_driver(protocol, &mut run.scenario);
                let driver =
                    StepDriver::new(settings, &run.scenario, full_scope, tasks, turn.number, load_end);
                run.driver = Some(Driver::Steps(Arc::new(Mutex::new(driver))));
                return run;
            }
            Strategy::Failovers => {
                let settings = self.failovers.clone().expect("only a plan with replicas has this strategy");
                let Some(settings) = settings.with_members(&run.scenario.members()) else {
                    return self.to_run_of_turn(protocol, seed, Turn { strategy: Strategy::Swarm, ..turn });
                };
                let driver = FailoverDriver::new(settings, &run.scenario, full_scope, *time_limit);
                run.driver = Some(Driver::of_faults(driver));
                return run;
            }
            Strategy::ClientPauses => {
                let pause = self.client_pause.expect("only a plan with working clients has this strategy");
                let period = to_fault_period(scenario, *time_limit);
                run.scenario.nemesis = None;
                run.driver = Some(Driver::of_faults(ClientPauseDriver::new(pause, &run.scenario, period)));
                return run;
            }
            Strategy::ResumedActions => {
                let to_outage = self.choose_outage(turn.number);
                let roles = self.list_roles(&run.scenario, &full_scope);
                let period = to_fault_period(scenario, *time_limit);
                run.scenario.nemesis = None;
                run.driver = Some(Driver::of_faults(ResumedActionDriver::new(
                    seed, full_scope, &roles, to_outage, period,
                )));
                return run;
            }
        }
        if turn.strategy != Strategy::Nemesis && seed % 3 == 1 && self.kinds.contains(&NemesisKind::Split) {
            let splits = split_all_connections(scenario, &full_scope);
            run.drawn_count += splits.len();
            run.scenario.faults.extend(splits);
        }
        if self.places_requests {
            requests::place_around_faults(protocol, &mut run.scenario, *time_limit, load_end);
        }
        run
    }

    /// Returns `None` unless the nodes are servers, and the power of any number of them may fail.
    fn watch_acknowledgements(
        &self,
        scenario: &Scenario,
        scope: &FaultScope,
        time_limit: Span,
    ) -> Option<Driver> {
        let may_crash_all = self.kinds.contains(&NemesisKind::CrashAll) || scope.nodes.iter().count() == 1;
        if !self.kinds.contains(&NemesisKind::Crash) || !may_crash_all || self.nodes.servers().is_none() {
            return None;
        }
        let interval = scenario.nemesis.as_ref()?.interval;
        let period = to_fault_period(scenario, time_limit);
        Some(Driver::of_faults(UnsyncedAckDriver::new(self.list_roles(scenario, scope), interval, period)))
    }

    /// Returns the nodes of each role that may go down. No list is empty.
    fn list_roles(&self, scenario: &Scenario, scope: &FaultScope) -> Vec<Vec<NodeId>> {
        let mut roles: IndexMap<_, Vec<NodeId>> = IndexMap::default();
        for node in scenario.members().iter().filter(|node| scope.nodes.contains(*node)) {
            roles.entry(self.nodes.system_file().map(|file| file.role_of(node).0)).or_default().push(node);
        }
        roles.into_values().collect()
    }

    /// Returns how a run interrupts actions. Most runs kill, because a power loss removes many leftovers.
    fn choose_outage(&self, run_number: u64) -> fn(NodeSet) -> FaultKind {
        let allows = |fault| self.steps.as_ref().is_some_and(|steps| steps.allows(fault));
        if allows(StepFault::Crash) && (run_number % 3 == 2 || !allows(StepFault::Kill)) {
            FaultKind::Crash
        } else {
            FaultKind::Kill
        }
    }

    /// Returns how many restarts a run may have: a multiple of the starts that it has without faults. Nodes in Rust restart for free.
    fn limit_restarts(&self, scenario: &Scenario, size: Size) -> Option<u32> {
        // A client starts for the load, and again for the final requests.
        let client_starts = if self.nodes.has_client_programs() { 2 * scenario.client_count() } else { 0 };
        let starts = scenario.members().present_count() + client_starts + OTHER_STARTS;
        (!matches!(self.nodes, NodeKind::Rust)).then(|| starts * size.to_factor())
    }

    /// Returns a hash that the shards of one hunt share. It leaves out the date, which depends on the day on which a shard runs.
    pub(super) fn to_hash(&self) -> String {
        let turns = (0..SEEDS_PER_CYCLE).map(|seed| self.rotation.turn_of(seed));
        let hash = turns.fold(0, |hash, turn| {
            let scenario = Scenario { start_date: None, ..self.scenarios.get(turn).scenario.clone() };
            stable_hash(&(hash, stable_hash(&scenario)))
        });
        format!("{hash:016x}")
    }
}
