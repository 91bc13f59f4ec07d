//! Turns a seed of a hunt into a run, and says what the hunt leaves out.
//!
//! The plan knows no real time and no other seed's result, so a seed is the same run on every machine. The
//! cost of a run is counted in requests and in starts of programs, which do not depend on the machine either.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use rumormill_core::internal::script::{
    Clients, Interruptions, ListedLoad, RequestOrder, Rest, Script, scale,
};
use rumormill_core::internal::{
    FailingWalk, FaultScope, Forgivable, Forgiven, SMALL_BATCH_COUNT, SharedDriver, is_lost_to_wipes,
    to_driver, with_random_rare_paths,
};

use super::hunt::Hunt;
use super::settings::{NodeKind, Settings};
use super::strategies::{self, lasting_outages, nemesis, steps, stress, swarm, walks};
use super::strategy::{Refusal, Strategy};
use crate::base::hash::stable_hash;
use crate::base::id::NodeId;
use crate::base::rng::Key;
use crate::base::time::{Span, Time};
use crate::failure::Failure;
use crate::report::warnings::WarningGroup;
use crate::results::hunt_result::{Calibrated, HuntResult, NotTried};
use crate::results::step_coverage::{StepCoverage, StepFault};
use crate::run::{Protocol, Summary};
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, FaultKind, NemesisKind};

pub(crate) mod deal;
pub(super) mod event_budget;
pub(crate) mod kinds;
pub(super) mod placement;
pub(super) mod planner;
pub(super) mod series;
mod variants;

pub(crate) use deal::SEEDS_PER_CYCLE;
use deal::{Deal, Size, Turn};
pub(super) use planner::Measurements;
use planner::{Planner, TimedScenario};

/// The starts of programs that every run has besides those of nodes and clients: the load and a check.
const OTHER_STARTS: u32 = 2;

/// With all kinds of faults, one in this many runs has the strict disk.
const STRICT_SHARE: u64 = 3;

/// The name of the strategy of the runs that belong to no seed.
const CALIBRATION: &str = "calibration";

/// The runs of all seeds.
pub(super) struct Plan {
    basis: Basis,
    strategies: Vec<(&'static str, Box<dyn Strategy>)>,
    deal: Deal,
    /// A hash of the scenarios that the shards of one hunt share.
    hash: String,
    calibrated: Calibrated,
    /// All pairs of a step and a fault, of which none is tried yet.
    steps: StepCoverage,
    not_tried: Vec<NotTried>,
    inapplicable: BTreeMap<String, String>,
}

/// What all strategies of a hunt share.
pub(super) struct Basis {
    pub(super) nodes: NodeKind,
    /// The kinds of faults, without those that only combine others.
    pub(super) kinds: Vec<NemesisKind>,
    /// A time that outlasts a failover or a restart.
    pub(super) unit: Span,
    /// The scenario of each size.
    usual: Vec<TimedScenario>,
    variants: Vec<TimedScenario>,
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
    delay: Span,
    request_count: f64,
    /// The number of faults at the end of the scenario's list that the plan has drawn.
    pub(super) drawn_count: usize,
    /// The limit for faults that react.
    pub(super) max_restarts: Option<u32>,
    pub(super) scripts: Vec<Script>,
    pub(super) interruptions: Interruptions,
    /// The requests of the scenario, if looks may send them early.
    load: Option<ListedLoad>,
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

impl Plan {
    /// Returns the plan of a hunt.
    pub(super) fn new(hunt: &Hunt<'_>, given: &Settings, measured: Measurements) -> Result<Plan, Failure> {
        let planner = Planner::new(hunt, given.clone(), measured)?;
        let mut strategies = Vec::new();
        let mut not_tried = planner.list_untried();
        let mut inapplicable = BTreeMap::new();
        let has_walks = walks::offer(&planner).is_ok();
        for (name, offer) in strategies::ALL {
            let is_replaced = has_walks && strategies::REPLACED_BY_WALKS.contains(&name);
            let offer =
                if is_replaced { Err(Refusal::System("walks take its place")) } else { offer(&planner) };
            match offer {
                Ok(strategy) => {
                    not_tried.extend(strategy.list_untried());
                    strategies.push((name, strategy));
                }
                Err(Refusal::Choice(because)) => not_tried.push(NotTried::new(name, because)),
                Err(Refusal::System(because)) => _ = inapplicable.insert(name.to_owned(), because.to_owned()),
                Err(Refusal::Error(failure)) => return Err(failure),
            }
        }

        // A costly system may get only one run, and steps find the most in it.
        // Other nodes first meet all kinds, and then lose their leader.
        let openers: &[&str] = if given.nodes.has_disks() {
            &[steps::NAME]
        } else {
            &[nemesis::NAME, swarm::NAME, lasting_outages::NAME]
        };
        let openers: Vec<_> =
            (0..strategies.len()).filter(|index| openers.contains(&strategies[*index].0)).collect();

        let mut deal =
            Deal::new(&strategies.iter().map(|(_, strategy)| strategy.share()).collect::<Vec<_>>(), &openers);
        if !matches!(given.nodes, NodeKind::Rust) {
            deal = deal.with_broad_start();
        }
        if let Some(index) = strategies.iter().position(|(name, _)| *name == walks::NAME) {
            deal = deal.with_first(index, SMALL_BATCH_COUNT as usize);
        }

        let mut calibrated = planner.to_calibrated();
        calibrated.stress = stress::choose_loads(&planner).ok().map(|[_, largest]| largest);
        let has_steps = strategies.iter().any(|(name, _)| *name == steps::NAME);
        let sweep = if has_steps { steps::Sweep::new(&planner).ok() } else { None };
        let seeds_for = |sweep: &steps::Sweep| {
            (sweep.count_runs(&planner.basis) * SEEDS_PER_CYCLE).div_ceil(deal.count_seeds(0))
        };
        // Scripts expect a number here, also where walks replace the steps.
        let has_walks = strategies.iter().any(|(name, _)| *name == walks::NAME);
        calibrated.runs_for_steps = if has_walks { Some(0) } else { sweep.as_ref().map(seeds_for) };

        let steps = sweep.map(|sweep| sweep.to_coverage()).unwrap_or_default();

        // The date depends on the day on which a shard runs.
        let scenarios =
            planner.basis.usual.iter().map(|timed| Scenario { start_date: None, ..timed.scenario.clone() });
        let hashes: Vec<_> = scenarios.map(|scenario| stable_hash(&scenario)).collect();
        let hash = format!(
            "{:016x}",
            stable_hash(&(hashes, strategies.iter().map(|(name, _)| name).collect::<Vec<_>>()))
        );
        Ok(Plan { basis: planner.basis, strategies, deal, hash, calibrated, steps, not_tried, inapplicable })
    }

    /// Adds to a result what is known before any seed has run.
    pub(super) fn describe(&self, result: &mut HuntResult) {
        result.settings = Some(self.calibrated);
        result.scenario = Some(self.hash.clone());
        result.reached.steps.add(&self.steps);
        result.not_tried.extend_from_slice(&self.not_tried);
        result.inapplicable.clone_from(&self.inapplicable);
        result.idle_strategies = self.strategies.iter().map(|(name, _)| (*name).to_owned()).collect();
    }

    pub(super) fn to_run(&self, protocol: &dyn Protocol, seed: u64) -> PlannedRun {
        let (index, turn) = self.deal.turn_of(seed);
        let (name, strategy) = &self.strategies[index];
        let mut run = PlannedRun { strategy: name, ..strategy.to_run(&self.basis, protocol, turn) };
        let mut rounds = run.scripts.iter().flat_map(|script| &script.rounds);
        if rounds.any(|round| matches!(round.rest, Rest::UntilRecovery(_))) {
            run.load = placement::list_load(&self.basis, protocol, &mut run.scenario);
        }
        run
    }

    /// Returns the run that replaces a failing one of nodes in Rust, if the hunt's own faults have let wipes
    /// destroy every copy of the data. `failing` lists all faults. The new run lacks the drawn wipes, or all
    /// drawn faults if none is a wipe. It has no warning, because that needs a pass of the planned run.
    pub(super) fn to_run_without_wipes(
        &self,
        protocol: &dyn Protocol,
        planned: &PlannedRun,
        failing: &Scenario,
    ) -> Option<PlannedRun> {
        let draws_wipes =
            matches!(self.basis.nodes, NodeKind::Rust) && self.basis.kinds.contains(&NemesisKind::Wipe);
        if !draws_wipes || !is_lost_to_wipes(protocol, failing, &protocol.run_for(failing, &[])) {
            return None;
        }

        let mut scenario = failing.clone();
        let listed_count = (planned.scenario.faults.len() - planned.drawn_count).min(failing.faults.len());
        let drawn = scenario.faults.split_off(listed_count);
        if drawn.iter().any(|fault| matches!(fault.fault, FaultKind::Wipe(_))) {
            scenario
                .faults
                .extend(drawn.into_iter().filter(|fault| !matches!(fault.fault, FaultKind::Wipe(_))));
        } else if drawn.is_empty() {
            return None;
        }

        let mut forgiven = planned.forgiven;
        forgiven.add(Forgivable::TotalLoss, 1);
        Some(PlannedRun {
            strategy: planned.strategy,
            drawn_count: scenario.faults.len() - listed_count,
            walk_count: planned.walk_count,
            forgiven,
            ..PlannedRun::new(scenario, planned.nodes)
        })
    }

    /// Returns the run that replaces one that was too small for a verdict or a fault.
    /// `None` if there is no larger one.
    pub(super) fn to_larger_run(&self, protocol: &dyn Protocol, small: &PlannedRun) -> Option<PlannedRun> {
        let larger = nemesis::to_largest_run(&self.basis, protocol, small.scenario.seed);
        // Faults in a row may leave a system no time to serve, however many requests it gets.
        (!small.scripts.is_empty() || small.request_count < larger.request_count).then_some(PlannedRun {
            strategy: nemesis::NAME,
            walk_count: small.walk_count,
            forgiven: small.forgiven,
            ..larger
        })
    }
}
