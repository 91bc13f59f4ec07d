//! Turns a seed of a hunt into a run, and says what the hunt leaves out.
//!
//! The plan knows no real time and no other seed's result, so a seed is the same run on every machine. The
//! cost of a run is counted in requests and in starts of programs, which do not depend on the machine either.

use std::collections::BTreeMap;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::fault::{FaultKind, NemesisKind};
use rumormill_engine::sim::script::Rest;
use rumormill_engine::workload::forgiven::Forgivable;
use rumormill_harness::variables::SEEDS_PER_CYCLE;
use rumormill_node::base::hash::stable_hash;
use rumormill_search::Protocol;
use rumormill_search::plan as shared;
use rumormill_search::plan::deal::Deal;
use rumormill_search::unknown_runs::is_lost_to_wipes;

use super::hunt_setup::Hunt;
use super::settings::{NodeKind, Settings};
use super::strategies::{self, lasting_outages, nemesis, steps, stress, swarm};
use super::strategy_parts::planner::{Measurements, Planner};
use super::strategy_parts::strategy::{Refusal, Strategy};
use super::strategy_parts::{Basis, PlannedRun, placement};
use crate::failure::Failure;
use crate::results::hunt_result::{Calibrated, HuntResult, NotTried};
use crate::results::step_coverage::StepCoverage;

mod rust_nodes;

/// The runs of all seeds.
pub(super) struct Plan {
    basis: Basis,
    runs: Runs,
    /// A hash of the scenarios that the shards of one hunt share.
    hash: String,
    calibrated: Calibrated,
    /// All pairs of a step and a fault, of which none is tried yet.
    steps: StepCoverage,
    choice: StrategyChoice,
}

/// What turns a seed into a run.
enum Runs {
    /// The plan that nodes in Rust also have in a property test.
    WithWalks(Box<shared::Plan<'static>>),
    /// The strategies for programs, and for nodes in Rust whose options rule out walks.
    Dealt(Vec<Box<dyn Strategy>>, Deal),
}

/// The strategies that a hunt has, and why it lacks the others.
#[derive(Default)]
struct StrategyChoice {
    names: Vec<&'static str>,
    not_tried: Vec<NotTried>,
    inapplicable: BTreeMap<String, String>,
}

impl StrategyChoice {
    fn refuse(&mut self, name: &str, refusal: Refusal) -> Result<(), Failure> {
        match refusal {
            Refusal::Choice(because) => self.not_tried.push(NotTried::new(name, because)),
            Refusal::System(because) => _ = self.inapplicable.insert(name.to_owned(), because.to_owned()),
            Refusal::Error(failure) => return Err(failure),
        }
        Ok(())
    }

    /// Takes the strategies of the shared plan.
    fn adopt(&mut self, planner: &Planner<'_>, plan: shared::Plan<'static>) -> Runs {
        for (name, _) in strategies::ALL {
            self.inapplicable.insert(name.to_owned(), "walks take its place".to_owned());
        }

        for strategy in shared::mix::Strategy::ALL {
            if let Some(reason) = plan.explain_absence(strategy) {
                self.inapplicable.insert(strategy.name().to_owned(), reason.to_owned());
            } else {
                self.inapplicable.remove(strategy.name());
                self.names.push(strategy.name());
            }
        }

        self.not_tried.extend(rust_nodes::list_untried(planner, &plan));
        Runs::WithWalks(Box::new(plan))
    }

    /// Takes each strategy that applies, and deals the seeds to them.
    fn deal(&mut self, planner: &Planner<'_>) -> Result<Runs, Failure> {
        let mut strategies = Vec::new();
        for (name, offer) in strategies::ALL {
            match offer(planner) {
                Ok(strategy) => {
                    self.not_tried.extend(strategy.list_untried());
                    self.names.push(name);
                    strategies.push(strategy);
                }
                Err(refusal) => self.refuse(name, refusal)?,
            }
        }

        // A costly system may get only one run, and steps find the most in it.
        // Other nodes first meet all kinds, and then lose their leader.
        let openers: &[&str] = if planner.given.nodes.has_disks() {
            &[steps::NAME]
        } else {
            &[nemesis::NAME, swarm::NAME, lasting_outages::NAME]
        };
        let openers: Vec<_> =
            (0..self.names.len()).filter(|index| openers.contains(&self.names[*index])).collect();
        let shares: Vec<_> = strategies.iter().map(|strategy| strategy.share()).collect();
        Ok(Runs::Dealt(strategies, Deal::new(&shares, &openers).with_broad_start()))
    }
}

impl Plan {
    /// Returns the plan of a hunt.
    pub(super) fn new(hunt: &Hunt<'_>, given: &Settings, measured: Measurements) -> Result<Plan, Failure> {
        let planner = Planner::new(hunt, given.clone(), measured)?;
        let mut choice = StrategyChoice { not_tried: planner.list_untried(), ..StrategyChoice::default() };
        let runs = match rust_nodes::offer(&planner) {
            Ok(plan) => choice.adopt(&planner, plan),
            Err(refusal) => {
                choice.refuse(shared::mix::Strategy::Walks.name(), refusal)?;
                choice.deal(&planner)?
            }
        };

        let mut calibrated = planner.to_calibrated();
        calibrated.stress = stress::choose_loads(&planner).ok().map(|[_, largest]| largest);
        let sweep = if choice.names.contains(&steps::NAME) { steps::Sweep::new(&planner).ok() } else { None };
        calibrated.runs_for_steps = match &runs {
            // Scripts expect a number here, also where walks replace the steps.
            Runs::WithWalks(_) => Some(0),
            Runs::Dealt(_, deal) => sweep.as_ref().map(|sweep| {
                (sweep.count_runs(&planner.basis) * SEEDS_PER_CYCLE).div_ceil(deal.count_seeds(0))
            }),
        };
        let steps = sweep.map_or_default(|sweep| sweep.to_coverage());

        // The date depends on the day on which a shard runs.
        let scenarios =
            planner.basis.usual.iter().map(|timed| Scenario { start_date: None, ..timed.scenario.clone() });
        let hashes: Vec<_> = scenarios.map(|scenario| stable_hash(&scenario)).collect();
        let hash = format!("{:016x}", stable_hash(&(hashes, &choice.names)));
        Ok(Plan { basis: planner.basis, runs, hash, calibrated, steps, choice })
    }

    /// Adds to a result what is known before any seed has run.
    pub(super) fn describe(&self, result: &mut HuntResult) {
        result.settings = Some(self.calibrated);
        result.scenario = Some(self.hash.clone());
        result.reached.steps.add(&self.steps);
        result.not_tried.extend_from_slice(&self.choice.not_tried);
        result.inapplicable.clone_from(&self.choice.inapplicable);
        result.idle_strategies = self.choice.names.iter().map(|name| (*name).to_owned()).collect();
    }

    pub(super) fn to_run(&self, protocol: &dyn Protocol, seed: u64) -> PlannedRun {
        let (strategies, deal) = match &self.runs {
            Runs::WithWalks(plan) => return rust_nodes::to_run(plan.draw_with_focused_runs(seed)),
            Runs::Dealt(strategies, deal) => (strategies, deal),
        };

        let (index, turn) = deal.turn_of(seed);
        let mut run = strategies[index].to_run(&self.basis, protocol, turn);
        run.strategy = self.choice.names[index];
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
        let seed = small.scenario.seed;
        let larger = match &self.runs {
            Runs::WithWalks(plan) => rust_nodes::to_run(plan.draw_largest(seed)),
            Runs::Dealt(..) => {
                // Faults in a row may leave a system no time to serve, however many requests it gets.
                let largest = nemesis::to_largest_run(&self.basis, protocol, seed);
                if small.scripts.is_empty() && small.request_count >= largest.request_count {
                    return None;
                }
                largest
            }
        };

        Some(PlannedRun {
            strategy: nemesis::NAME,
            walk_count: small.walk_count,
            forgiven: small.forgiven,
            ..larger
        })
    }
}
