//! What each seed of a search runs, for nodes in Rust. Hunts and property tests share it.
//!
//! A case depends only on the scenario and its seed, so a seed repeats it on any machine. The plan reads no
//! clock, prints nothing, and knows no option of a command.

use std::ops::Range;

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::rng::Key;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::system::to_driver;
use rumormill_engine::scenario::variation::with_random_rare_paths;
use rumormill_engine::sim::MultiObserver;
use rumormill_engine::sim::fault::{Nemesis, NemesisKind};
use rumormill_engine::sim::reactive::steering::Steering;
use rumormill_engine::sim::script::{Script, scale};
use rumormill_engine::sim::step::Clients;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::forgiven::Forgiven;

use crate::judging::Summary;
use crate::judging::warnings::groups::Addition;
use crate::lasting_outage::{LastingOutage, OutageChoice, Standstill, UnclaimedFailure};
use crate::ordered::OrderedSearch;
use crate::protocol::Protocol;
use crate::protocol::options::RunOptions;
use crate::unknown_runs::is_lost_to_wipes;
use crate::walks::size::find_replaceable_events;
use crate::walks::{ChosenWalk, FailingWalk, IdleCost, OpenSettings, WalkReach, Walks, list_replicas};

pub mod deal;
pub mod focused_runs;
pub mod loads;
pub mod mix;
pub mod omissions;
pub mod pace;
mod scenario_trials;
pub mod trials;
pub mod variety;

use deal::Turn;
use focused_runs::FocusedRuns;
use loads::find_time_limit;
use mix::{Mix, Strategy};
use scenario_trials::ScenarioTrials;

/// The share of the load in which failovers happen.
pub const FAILOVER_SHARE: f64 = 0.88;

/// A batch of ordered runs has one group for so many events of the walks that it replaces. With more groups,
/// a budget of cases would take twice as long for nodes with clients.
const EVENTS_PER_GROUP: u64 = 2_000;

/// The cases of all seeds.
pub struct Plan<'a> {
    protocol: &'a dyn Protocol,
    scenarios: Scenarios,
    mix: Mix,
    /// The number of nodes that some seeds have in place of the usual one.
    larger_count: Option<u32>,
    /// What takes the place of some batches of walks, if the search has ordered runs.
    ordered: Option<OrderedSearch>,
    /// The runs that have measured the nodes, if the search must count them.
    pub counted_trials: Vec<(Scenario, Summary)>,
}

/// The scenarios from which a plan draws. They have a value for each open setting.
#[derive(Debug)]
pub struct Scenarios {
    /// The one with the usual load.
    pub usual: Scenario,
    /// Those that most seeds run in its place, if there are any.
    pub variants: Vec<Scenario>,
    /// What the user has left to the search.
    pub open: OpenSettings,
    /// It decides the shares of the strategies.
    pub idle_cost: IdleCost,
    /// The nodes that only send requests to others, and so never lead.
    pub clients: Vec<NodeId>,
    /// What the runs without faults and those with one kind are made from.
    pub focused: FocusedRuns,
}

/// What a seed runs.
#[derive(Debug)]
pub struct Case {
    /// The strategy that has chosen its faults.
    pub strategy: Strategy,
    /// It lacks the faults of the scripts.
    pub scenario: Scenario,
    /// Faults that wait for steps.
    pub scripts: Vec<Script>,
    /// The number of faults at the end of the scenario's list that the plan has drawn.
    pub drawn_count: usize,
    /// The number of walks that it stands for.
    pub walk_count: u64,
    /// The number of faults in those walks.
    pub walk_fault_count: u64,
    pub walk_reach: WalkReach,
    /// What was forgiven in those walks.
    pub forgiven: Forgiven,
    /// The walk that it repeats, if that fails.
    pub failing_walk: Option<FailingWalk>,
    /// The summary of its run, if drawing the case has already made that run.
    pub summary: Option<Summary>,
    /// How the cluster stops if its outage has no end, which the scenario does not claim to survive.
    pub standstill: Option<Standstill>,
    /// Whether drawing it has made a run with such an outage.
    pub has_tried_outage: bool,
}

impl Case {
    fn new(strategy: Strategy, scenario: Scenario) -> Case {
        Case {
            strategy,
            scenario,
            scripts: Vec::new(),
            drawn_count: 0,
            walk_count: 0,
            walk_fault_count: 0,
            walk_reach: WalkReach::default(),
            forgiven: Forgiven::default(),
            failing_walk: None,
            summary: None,
            standstill: None,
            has_tried_outage: false,
        }
    }

    /// Returns the case that stands for a batch of short runs.
    pub fn of_batch(chosen: ChosenWalk) -> Case {
        let ChosenWalk { scenario, walk_count, fault_count, reach, forgiven, failing, summary } = chosen;
        Case {
            walk_count,
            walk_fault_count: fault_count,
            walk_reach: reach,
            forgiven,
            failing_walk: failing,
            summary,
            ..Case::new(Strategy::Walks, scenario)
        }
    }
}

impl Strategy {
    /// Returns what a case of this strategy has added to its scenario, if it has drawn so many listed faults.
    pub fn to_addition(self, drawn_count: usize) -> Addition {
        if self == Strategy::Walks { Addition::Walk } else { Addition::Faults(drawn_count) }
    }
}

impl<'a> Plan<'a> {
    /// Measures the pace of the nodes, and chooses the open settings of a scenario by it.
    pub fn new(protocol: &'a dyn Protocol, scenario: &Scenario, open: OpenSettings) -> Plan<'a> {
        let mut trials = ScenarioTrials { protocol, given: scenario, open, counted: Vec::new() };
        let scenarios = loads::choose(&mut trials);
        Plan { counted_trials: trials.counted, ..Plan::from_scenarios(protocol, scenarios) }
    }

    /// Returns the plan for a caller that has measured the pace itself.
    pub fn from_scenarios(protocol: &'a dyn Protocol, mut scenarios: Scenarios) -> Plan<'a> {
        loads::vary_sizes(&mut scenarios);
        loads::favour_few_keys(&mut scenarios);
        Plan {
            protocol,
            mix: Mix::new(protocol, &scenarios),
            scenarios,
            larger_count: None,
            ordered: None,
            counted_trials: Vec::new(),
        }
    }

    /// Returns the plan in which some seeds have this number of nodes, if there is one.
    pub fn with_larger_count(self, larger_count: Option<u32>) -> Plan<'a> {
        Plan { larger_count, ..self }
    }

    /// Returns the plan in which some seeds make these ordered runs, if there are any.
    pub fn with_ordered(self, ordered: Option<OrderedSearch>) -> Plan<'a> {
        Plan { ordered, ..self }
    }

    /// Returns the scenario with the usual load.
    pub fn usual(&self) -> &Scenario {
        &self.scenarios.usual
    }

    /// Returns why no seed has a strategy, or `None` if some have it.
    pub fn explain_absence(&self, strategy: Strategy) -> Option<&'static str> {
        self.mix.explain_absence(strategy)
    }

    /// Returns the case of a seed. That may take many runs, such as a batch of walks.
    pub fn draw(&self, seed: u64) -> Case {
        let (strategy, turn) = self.mix.turn_of(seed);
        let case = match strategy {
            Strategy::Walks => self.draw_ordered(turn).or_else(|| self.draw_walks(turn)),
            Strategy::Failovers => self.draw_failovers(seed),
            Strategy::LastingOutages => self.draw_lasting_outage(turn),
            Strategy::Nemesis if turn.in_cycle % 2 == 1 => None,
            Strategy::Nemesis => Some(Case::new(strategy, self.to_whole_run(self.draw_variant(seed)))),
        };
        case.unwrap_or_else(|| self.draw_largest(seed))
    }

    /// Like [`draw`](Plan::draw), for a caller that makes one run for each seed. This makes the further runs
    /// of the case, and one that fails takes its place.
    pub fn draw_with_focused_runs(&self, seed: u64) -> Case {
        let mut case = self.draw(seed);
        if case.summary.is_some() {
            return case;
        }

        for scenario in self.list_focused_runs(seed) {
            let summary = self.protocol.run_for(&scenario, &[]);
            if summary.verdict == Verdict::Fail && !is_lost_to_wipes(self.protocol, &scenario, &summary) {
                return Case::new(case.strategy, scenario);
            }
            case.walk_count += 1;
        }
        case
    }

    /// Like [`draw`](Plan::draw), for a caller that wants whole runs. A seed of walks gets the nemesis.
    pub fn draw_whole_run(&self, seed: u64) -> Scenario {
        let mut case = match self.mix.turn_of(seed) {
            (Strategy::Walks | Strategy::Nemesis, _) => return with_seed(&self.scenarios.usual, seed),
            (Strategy::Failovers | Strategy::LastingOutages, _) => self.draw(seed),
        };
        if !case.scripts.is_empty() {
            run_scripts(self.protocol, &mut case.scenario, case.scripts);
        }
        case.scenario
    }

    /// Returns the case with the largest load, which replaces one that was too small for a verdict.
    pub fn draw_largest(&self, seed: u64) -> Case {
        let Scenarios { usual, open, .. } = &self.scenarios;
        let largest = loads::enlarge(with_seed(usual, seed), *open);
        Case::new(Strategy::Nemesis, self.to_whole_run(largest))
    }

    fn draw_variant(&self, seed: u64) -> Scenario {
        let Scenarios { usual, variants, .. } = &self.scenarios;
        let index = Key::new(seed, "variant").stream().below(variants.len().max(1) as u64);
        let mut variant = with_seed(variants.get(index as usize).unwrap_or(usual), seed);
        variety::vary(&mut variant, self.larger_count);
        variant
    }

    /// Leaves long outages to the walks, because a run whose length the plan chooses is too short for one.
    /// Without walks, its own faults must also meet the first steps.
    fn to_whole_run(&self, mut scenario: Scenario) -> Scenario {
        let open = self.scenarios.open;
        let has_walks = self.explain_absence(Strategy::Walks).is_none();
        let Some(nemesis) = &mut scenario.nemesis else { return scenario };

        if has_walks && open.time_limit && nemesis.kinds_to_mix() != [NemesisKind::LongOutage] {
            nemesis.kinds.retain(|kind| *kind != NemesisKind::LongOutage);
        }
        if !has_walks && open.delay {
            nemesis.delay = Span::ZERO;
        }
        scenario
    }

    /// Runs a batch of walks, and returns the first that fails, or else the last one.
    fn draw_walks(&self, turn: Turn) -> Option<Case> {
        let variant = self.draw_variant(turn.seed);
        let walks = self.scenarios.to_walks(&variant, turn.in_cycle)?;
        let chosen = walks.search(self.protocol)?;
        Some(Case {
            drawn_count: chosen.scenario.faults.len() - variant.faults.len(),
            ..Case::of_batch(chosen)
        })
    }

    /// Makes a batch of ordered runs, if they have this turn of the walks.
    fn draw_ordered(&self, turn: Turn) -> Option<Case> {
        let ordered = self.ordered.as_ref()?;
        let event_count = find_replaceable_events(turn.in_cycle, self.scenarios.idle_cost)?;
        ordered.search(self.protocol, turn.seed, event_count / EVENTS_PER_GROUP).map(Case::of_batch)
    }

    fn draw_failovers(&self, seed: u64) -> Option<Case> {
        let variant = self.draw_variant(seed);
        let length = find_time_limit(&variant)?;
        let period = find_fault_period(&variant, FAILOVER_SHARE)?;
        let replicas = list_replicas(&variant, &self.scenarios.clients);
        let script = mix::to_failovers(&variant, replicas.len())?.draw(seed, length, period, replicas);

        let calm = Scenario { nemesis: None, ..variant };
        Some(Case { scripts: vec![script], ..Case::new(Strategy::Failovers, calm) })
    }

    /// Only the key `tolerates` says that the other nodes must serve. Without it the outage gets an end,
    /// unless the lack of one shows a defect.
    fn draw_lasting_outage(&self, turn: Turn) -> Option<Case> {
        let choice = if turn.in_cycle == 0 { OutageChoice::LeaderAlone } else { OutageChoice::Drawn };
        let usual = self.to_whole_run(with_seed(&self.scenarios.usual, turn.seed));
        let outage = LastingOutage::draw(self.protocol, &usual, choice)?;

        let mut case = Case::new(Strategy::LastingOutages, outage.scenario.clone());
        case.drawn_count = outage.nodes.len();
        if usual.tolerates().is_none() {
            case.scenario = outage.to_temporary(find_longest_outage(self.scenarios.usual.nemesis.as_ref()?));

            case.has_tried_outage = usual.traits.can_claim_outages;
            match if case.has_tried_outage { outage.try_unclaimed(self.protocol) } else { None } {
                Some(UnclaimedFailure::Unsafe(scenario)) => case.scenario = *scenario,
                Some(UnclaimedFailure::Standstill(standstill)) => case.standstill = Some(standstill),
                None => {}
            }
        }
        Some(case)
    }
}

impl Scenarios {
    /// Returns those of a search whose clients are those of a workload.
    pub fn of_workload(usual: Scenario, variants: Vec<Scenario>, open: OpenSettings) -> Scenarios {
        let focused = FocusedRuns::of_workload(&usual);
        Scenarios { usual, variants, open, idle_cost: IdleCost::Low, clients: Vec::new(), focused }
    }

    fn to_walks(&self, variant: &Scenario, batch_number: u64) -> Option<Walks> {
        let mut scenario = variant.clone();
        if self.open.delay {
            // Faults then also meet the first steps, such as the first election.
            scenario.nemesis.as_mut()?.delay = Span::ZERO;
        }
        Walks::for_cluster(&scenario, self.open, &self.clients, self.idle_cost, batch_number)
    }

    fn count_replicas(&self) -> usize {
        list_replicas(&self.usual, &self.clients).len()
    }
}

/// Returns for how long a nemesis may take a node away.
fn find_longest_outage(nemesis: &Nemesis) -> Span {
    if nemesis.kinds.contains(&NemesisKind::LongOutage) {
        Span::FOREVER
    } else {
        nemesis.interval + nemesis.interval
    }
}

fn with_seed(scenario: &Scenario, seed: u64) -> Scenario {
    with_random_rare_paths(Scenario { seed, ..scenario.clone() })
}

/// Returns the time from the first fault that a nemesis allows until this share of the load has passed.
pub fn find_fault_period(scenario: &Scenario, share: f64) -> Option<Range<Time>> {
    let load_start = Time::ZERO + scenario.warmup;
    let end = load_start + scale(find_time_limit(scenario)?, share);
    Some((load_start + scenario.nemesis.as_ref()?.delay).min(end)..end)
}

/// Runs a scenario for its verdict. Only that shows when the faults of the scripts begin, which the scenario
/// then lists.
pub fn run_scripts(protocol: &dyn Protocol, scenario: &mut Scenario, scripts: Vec<Script>) -> Summary {
    if scripts.is_empty() {
        return protocol.run_for(scenario, &[]);
    }

    let driver = to_driver(scenario, scripts, Clients::Simulated, None).into_shared();
    let steering = Steering { driver: Some(driver), ..Steering::default() };
    let summary = protocol.run_with(
        scenario,
        RunOptions::steered(&steering, &mut MultiObserver(Vec::new())).for_verdict_of(scenario),
    );
    scenario.faults.clone_from(&summary.faults);
    summary
}
