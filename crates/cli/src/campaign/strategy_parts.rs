//! What all strategies of a hunt work with: its settings and measurements, and the run that they plan.
//! It knows no particular strategy.

use std::ops::Range;
use std::sync::Arc;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::system::to_driver;
use rumormill_engine::scenario::variation::with_random_rare_paths;
use rumormill_engine::sim::fault::scope::FaultScope;
use rumormill_engine::sim::fault::{Fault, NemesisKind};
use rumormill_engine::sim::script::aftermath::Interruptions;
use rumormill_engine::sim::script::driver::SharedDriver;
use rumormill_engine::sim::script::look::{ListedLoad, RequestOrder};
use rumormill_engine::sim::script::{Script, scale};
use rumormill_engine::sim::step::Clients;
use rumormill_engine::workload::forgiven::Forgiven;
use rumormill_node::id::NodeId;
use rumormill_node::rng::Key;
use rumormill_node::time::{Span, Time};
use rumormill_search::Summary;
use rumormill_search::plan::deal::Turn;
use rumormill_search::walks::FailingWalk;

use super::settings::NodeKind;
use crate::results::step_coverage::StepFault;
use crate::results::tally::WarningGroup;

pub(super) mod placement;
pub(super) mod planner;
pub(super) mod series;
pub(super) mod size;
pub(super) mod strategy;
mod variants;

use planner::TimedScenario;
use size::Size;

/// The starts of programs that every run has besides those of nodes and clients: the load and a check.
const OTHER_STARTS: u32 = 2;

/// With all kinds of faults, one in this many runs has the strict disk.
const STRICT_SHARE: u64 = 3;

/// The name of the strategy of the runs that belong to no seed.
const CALIBRATION: &str = "calibration";

/// What all strategies of a hunt share.
pub(super) struct Basis {
    pub(super) nodes: NodeKind,
    /// The kinds of faults, without those that only combine others.
    pub(super) kinds: Vec<NemesisKind>,
    /// A time that outlasts a failover or a restart.
    pub(super) unit: Span,
    /// The scenario of each size.
    pub(super) usual: Vec<TimedScenario>,
    pub(super) variants: Vec<TimedScenario>,
    /// The outage with which every other run begins, if a failover is slow.
    opening: Option<Fault>,
    /// Whether the plan chooses the times of requests.
    pub(super) places_requests: bool,
    /// What looks may change about requests, if they may send any early, and the types that only read.
    request_order: Option<RequestOrder>,
    reads: Vec<String>,
    /// Whether the system has checks, and no judge that sees the responses during a run.
    pub(super) judges_only_at_end: bool,
    draws_disk: bool,
}

/// What a seed runs.
pub(super) struct PlannedRun {
    /// The name of its strategy.
    pub(super) strategy: &'static str,
    pub(super) scenario: Scenario,
    pub(super) nodes: NodeKind,
    pub(super) time_limit: Span,
    /// The time before the first fault.
    pub(super) delay: Span,
    pub(super) request_count: f64,
    /// The number of faults at the end of the scenario's list that the plan has drawn.
    pub(super) drawn_count: usize,
    /// The limit for faults that react.
    pub(super) max_restarts: Option<u32>,
    pub(super) scripts: Vec<Script>,
    pub(super) interruptions: Interruptions,
    /// The requests of the scenario, if looks may send them early.
    pub(super) load: Option<ListedLoad>,
    /// See [`Basis::judges_only_at_end`].
    pub(super) judges_only_at_end: bool,
    /// What the lines of these scripts try, by their labels.
    pub(super) trials: Vec<Trial>,
    /// The number of walks that it stands for.
    pub(super) walk_count: u64,
    /// What was forgiven in those walks, and in the runs that it replaces.
    pub(super) forgiven: Forgiven,
    pub(super) failing_walk: Option<Arc<FailingWalk>>,
    /// What its strategy has noticed in another run. It counts only if this one passes.
    pub(super) warning: Option<WarningGroup>,
}

/// A fault at a step, as the row `steps` counts it.
#[derive(Clone, Debug)]
pub(super) struct Trial {
    pub(super) fault: StepFault,
    pub(super) task: String,
    pub(super) step: String,
}

impl PlannedRun {
    /// Returns the run of a scenario as it is.
    pub(super) fn new(scenario: Scenario, nodes: NodeKind) -> PlannedRun {
        PlannedRun {
            strategy: CALIBRATION,
            scenario,
            nodes,
            time_limit: Span::ZERO,
            delay: Span::ZERO,
            request_count: 0.0,
            drawn_count: 0,
            max_restarts: None,
            scripts: Vec::new(),
            interruptions: Interruptions::default(),
            load: None,
            judges_only_at_end: false,
            trials: Vec::new(),
            walk_count: 0,
            forgiven: Forgiven::default(),
            failing_walk: None,
            warning: None,
        }
    }

    /// Returns where its faults may happen.
    pub(super) fn to_scope(&self) -> FaultScope {
        to_scope(self.nodes, &self.scenario)
    }

    /// Returns the time from its first possible fault until this share of its load has passed.
    pub(super) fn to_fault_period(&self, share: f64) -> Range<Time> {
        let load_start = Time::ZERO + self.scenario.warmup;
        let start = load_start + self.delay;
        start..start.max(load_start + scale(self.time_limit, share))
    }

    /// Returns a new driver for it. That of programs keeps its steps, and so does one without scripts.
    pub(super) fn to_driver(&self) -> SharedDriver {
        let clients = if self.nodes.servers().is_some() { Clients::Programs } else { Clients::Simulated };
        let mut driver = to_driver(&self.scenario, self.scripts.clone(), clients, Some(self.to_scope()))
            .with_load(self.load.clone())
            .with_interruptions(self.interruptions.clone());
        if self.strategy == CALIBRATION {
            driver = driver.with_clock_reads();
        }
        let keeps_steps = self.scripts.is_empty() || !matches!(self.nodes, NodeKind::Rust);
        if keeps_steps { driver.with_log() } else { driver }.into_shared()
    }

    /// Returns the scenario that has the same run without scripts.
    pub(super) fn with_fired_faults(&self, summary: &Summary) -> Scenario {
        let mut scenario = self.scenario.clone();
        if !self.scripts.is_empty() {
            scenario.faults.clone_from(&summary.faults);
        }
        scenario
    }

    /// Returns the actions that it may run, each with its nodes.
    pub(super) fn list_actions(&self, basis: &Basis) -> Vec<(String, Vec<NodeId>)> {
        let mut actions = self.to_scope().actions;
        actions.retain(|(_, nodes)| basis.kinds.contains(&NemesisKind::Action) && !nodes.is_empty());
        actions
    }

    /// Adds the trial of a fault at the step with these names, and returns its label.
    pub(super) fn add_trial(&mut self, fault: StepFault, [task, step]: [String; 2]) -> Option<usize> {
        self.trials.push(Trial { fault, task, step });
        Some(self.trials.len() - 1)
    }
}

fn to_scope(nodes: NodeKind, scenario: &Scenario) -> FaultScope {
    let members = scenario.members();
    nodes.system_file().map_or_else(|| FaultScope::all(&members), |file| file.to_scope(&members))
}

impl Basis {
    pub(super) fn usual(&self, size: Size) -> &TimedScenario {
        &self.usual[size as usize]
    }

    /// Returns the run of a scenario with a seed, which still lacks the faults of its strategy.
    pub(super) fn begin(&self, timed: &TimedScenario, seed: u64, size: Size) -> PlannedRun {
        let mut scenario = with_random_rare_paths(Scenario { seed, ..timed.scenario.clone() });
        if let Some(system) = &mut scenario.system {
            system.strict_disk |=
                self.draws_disk && Key::new(seed, "strict").stream().below(STRICT_SHARE) == 0;
        }

        // A restart costs far more than any other fault, so a run gets a multiple of the starts that it has
        // anyway. A client starts for the load, and again for the final requests. Nodes in Rust restart for
        // free.
        let client_starts = if self.nodes.has_client_programs() { 2 * scenario.client_count() } else { 0 };
        let starts = scenario.members().present_count() + client_starts + OTHER_STARTS;
        PlannedRun {
            time_limit: timed.time_limit,
            delay: timed.delay,
            request_count: timed.rate * timed.time_limit.as_secs_f64(),
            judges_only_at_end: self.judges_only_at_end,
            max_restarts: (!matches!(self.nodes, NodeKind::Rust)).then(|| starts * size.to_factor()),
            ..PlannedRun::new(scenario, self.nodes)
        }
    }

    /// Gives the strict disk to every other run of a strategy that aims crashes, if the hunt may choose it.
    pub(super) fn prefer_strict_disk(&self, run: &mut PlannedRun, turn: Turn) {
        if let Some(system) = &mut run.scenario.system {
            system.strict_disk |= self.draws_disk && turn.in_cycle.is_multiple_of(2);
        }
    }

    /// Like [`begin`](Basis::begin), but with a [variant](variants) in place of the scenario, if the hunt has
    /// any.
    pub(super) fn begin_variant(&self, timed: &TimedScenario, seed: u64, size: Size) -> PlannedRun {
        let index = Key::new(seed, "variant").stream().below(self.variants.len().max(1) as u64);
        let mut run = self.begin(self.variants.get(index as usize).unwrap_or(timed), seed, size);
        if timed.scenario.nemesis.is_none() {
            run.scenario.nemesis = None;
        }
        run
    }

    /// Lets every other run begin with a failover, if most would otherwise be too short for one.
    pub(super) fn add_opening(&self, run: &mut PlannedRun) {
        if run.scenario.seed % 2 == 1 {
            run.scenario.faults.extend(self.opening.clone());
        }
    }
}
