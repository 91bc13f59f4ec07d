//! Long runs without faults, without one node, or with faults of one kind. They come on top of the
//! runs that the strategy of a case makes.
//!
//! Among many faults, nearly every error has an excuse, and one fault may repair what another has broken, as
//! a restart ends a hang. So these runs keep a further kind of fault from hiding a bug.
//!
//! The kinds of faults take turns, and each gets runs in which it is the only one, followed by a long load.
//! Long outages and churn get none. A `time_limit`, `max_faults` or a list of faults or requests rules these
//! runs out. Each test makes at least one run without faults, which may have 50,000 events after the end of
//! its time. If that is too little, its pass warns. A hunt without walks makes none of these runs.

use std::collections::BTreeMap;

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::time::Span;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::active_faults::is_ruled_out;
use rumormill_engine::sim::fault::{Fault, Nemesis, NemesisKind};
use rumormill_engine::sim::network::NetworkConfig;
use rumormill_engine::sim::script::scale;
use rumormill_harness::variables::SEEDS_PER_CYCLE;
use rumormill_node::node::adapters::LATE_POWER_LOSS;
use rumormill_node::node::roles::layout::RoleLayout;

use super::loads::Load;
use super::{Plan, Scenarios, with_seed};
use crate::judging::lost_requests::DEFAULT_RECOVERY_TIME;
use crate::lasting_outage::LastingOutage;
use crate::shrink::without_faults;
use crate::walks::size::find_rate;
use crate::walks::{IdleCost, OpenSettings, SMALL_BATCH_COUNT};

/// The requests per second of a run without faults, which are no flood.
const CALM_RATE: f64 = 10.0;

/// The requests of the first such run of a cycle, and of each later one.
const FIRST_CALM_REQUESTS: f64 = 200.0;
const CALM_REQUESTS: f64 = 1_200.0;

/// The number of cases that share a later one, and the position of that case among them.
const CASES_PER_CALM_RUN: u64 = 20;
const CALM_POSITION: u64 = 8;

/// The requests of a long run for each node, and in all. Logs are often compacted after a thousand entries.
const LONG_REQUESTS_PER_NODE: f64 = 1_400.0;
const MAX_LONG_REQUESTS: f64 = 8_000.0;

/// Its requests per second, which a few clients can make one after the other.
const LONG_RATE: f64 = 40.0;

/// The number of cases that share such a run, and the position of that case among them.
const CASES_PER_LONG_RUN: u64 = 50;
const LONG_POSITION: u64 = 12;

/// The number of usual intervals at its end that have faults.
const LONG_FAULTY_INTERVALS: f64 = 10.0;

/// The interval of the faults of one kind, as a share of the usual one.
const INTERVAL_SHARE: f64 = 0.4;

/// The number of intervals in which they begin, for the rounds in turn. Few faults cannot repair each other,
/// and many reach a bug that needs a rare one, such as a large step of the server's clock.
const INTERVAL_COUNTS: [f64; 2] = [10.0, 30.0];

/// The requests of a run with one kind of fault, for each of those intervals.
const REQUESTS_PER_INTERVAL: f64 = 12.0;

/// The longest time to recover that such a run outlasts.
const MAX_TRIED_RECOVERY_TIME: Span = Span::from_secs(60);

/// The number of cases of costly nodes that share such a run.
const CASES_PER_COSTLY_RUN: u64 = 4;

/// The least `max_events` of a focused run.
const MIN_EVENT_LIMIT: u64 = 2_000_000;

/// The kinds that come first. Other faults hide their bugs most often.
const FIRST_KINDS: [NemesisKind; 6] = {
    use NemesisKind::*;
    [Disk, FullDisk, ClockStep, Reset, Kill, Skew]
};

/// What the focused runs of a search are made from.
#[derive(Debug)]
pub struct FocusedRuns {
    /// The scenario of those without faults, if the search makes any. They replace its load.
    pub calm: Option<Scenario>,
    /// The scenario of those with one kind of fault, which its nemesis lists.
    pub stormy: Scenario,
    /// The time for which the nodes may fail requests after their start or the faults.
    pub recovery_time: Span,
}

impl FocusedRuns {
    /// Returns that of a search whose clients are those of a workload.
    pub fn of_workload(usual: &Scenario) -> FocusedRuns {
        let has_calm_runs = usual.must_answer != Some(false) && usual.operations.is_none();
        FocusedRuns {
            calm: has_calm_runs.then(|| Scenario { must_answer: Some(true), ..to_undisturbed(usual) }),
            stormy: usual.clone(),
            recovery_time: DEFAULT_RECOVERY_TIME,
        }
    }
}

/// Returns a scenario in which nothing excuses an error: it has no faults, and no message is lost or late.
fn to_undisturbed(scenario: &Scenario) -> Scenario {
    let calm = without_faults(scenario);
    let latency = calm.network.latency.to_steady();
    let network = NetworkConfig { latency, bandwidth: None, longest: None, ..calm.network };
    Scenario { nemesis: None, network, ..calm }
}

/// Moves a fault that the roles of its nodes rule out to the next nodes that allow it, if there are any.
fn move_to_allowed_nodes(fault: &mut Fault, roles: &RoleLayout, node_count: u32) {
    let to_shifted = |shift: u32| fault.clone().map_nodes(|node| NodeId((node.0 + shift) % node_count));
    if let Some(moved) = (0..node_count).map(to_shifted).find(|moved| !is_ruled_out(moved, roles)) {
        *fault = moved;
    }
}

impl Plan<'_> {
    /// Returns the focused runs that belong to the case of a seed.
    pub fn list_focused_runs(&self, seed: u64) -> Vec<Scenario> {
        let mut runs = match seed % SEEDS_PER_CYCLE {
            SMALL_BATCH_COUNT => self.list_runs_of_pass(seed),
            number if number % CASES_PER_CALM_RUN == CALM_POSITION => {
                Vec::from_iter(self.scenarios.to_calm(seed, CALM_REQUESTS))
            }
            _ => Vec::new(),
        };

        let roles = self.protocol.role_layout(&self.scenarios.usual.protocol);
        runs.extend(self.scenarios.to_one_kind(seed, roles.as_ref()));
        runs
    }

    /// Returns the runs that each pass has: one without faults, and one without each node that may be lost.
    pub fn list_runs_of_pass(&self, seed: u64) -> Vec<Scenario> {
        let usual = with_seed(&self.scenarios.usual, seed);
        self.draw_calm(seed)
            .into_iter()
            .chain(LastingOutage::list_for_each_node(self.protocol, &usual))
            .collect()
    }

    /// Returns the run with thousands of requests that belongs to the case of a seed, if it has one. Its
    /// faults come at its end, when the nodes have the most to lose.
    pub fn draw_long_run(&self, seed: u64) -> Option<Scenario> {
        let Scenarios { usual, open, idle_cost, .. } = &self.scenarios;
        let is_open = open.time_limit && open.rate && usual.operations.is_none();
        if seed % CASES_PER_LONG_RUN != LONG_POSITION || !is_open || *idle_cost == IdleCost::High {
            return None;
        }

        let node_count = usual.nodes as usize - self.scenarios.clients.len();
        let request_count = MAX_LONG_REQUESTS.min(LONG_REQUESTS_PER_NODE * node_count.max(1) as f64);
        let mut time_limit = Span::from_secs((request_count / LONG_RATE) as u64);

        let mut scenario = with_seed(&self.scenarios.focused.stormy, seed);
        if let Some(nemesis) = &mut scenario.nemesis {
            nemesis.delay = time_limit.max(nemesis.delay);
            time_limit = nemesis.delay + scale(nemesis.interval, LONG_FAULTY_INTERVALS).min(time_limit);
        }
        self.scenarios.apply_load(Load { time_limit, rate: LONG_RATE }, &mut scenario);
        Some(scenario)
    }

    /// Returns a short run without faults, unless the user has ruled those out.
    pub fn draw_calm(&self, seed: u64) -> Option<Scenario> {
        self.scenarios.to_calm(seed, FIRST_CALM_REQUESTS)
    }
}

impl Scenarios {
    /// Returns a run without faults that has so many requests after the nodes have had their time to start.
    fn to_calm(&self, seed: u64, request_count: f64) -> Option<Scenario> {
        let mut scenario = Scenario { seed, ..self.focused.calm.clone()? };
        let start_time = self.focused.recovery_time;
        let length = Span::from_secs((request_count / CALM_RATE) as u64).max(start_time);
        if !self.open.time_limit {
            scenario.warmup = scenario.warmup + start_time;
        }

        let load = Load { time_limit: start_time + length, rate: request_count / length.as_secs_f64() };
        self.apply_load(load, &mut scenario);
        Some(scenario)
    }

    /// Returns the run of a case that has faults of one kind and then a long load, if it has one.
    fn to_one_kind(&self, seed: u64, roles: Option<&RoleLayout>) -> Option<Scenario> {
        let FocusedRuns { stormy, recovery_time, .. } = &self.focused;
        let usual = stormy.nemesis.as_ref().filter(|nemesis| nemesis.max_faults.is_none())?;
        let (kind, round) = self.choose_kind(usual, seed)?;

        let interval =
            if self.open.interval { scale(usual.interval, INTERVAL_SHARE) } else { usual.interval };
        let delay = if self.open.delay { interval } else { usual.delay };
        let interval_count = INTERVAL_COUNTS[round % INTERVAL_COUNTS.len()];
        let window = scale(interval, interval_count).max(delay + interval + interval);
        let nemesis = Nemesis { kinds: vec![kind], interval, delay, ..usual.clone() };

        // A sync that has failed is followed by a power loss, which would end any hang. Each third round
        // postpones that, so both numbers of faults get such runs.
        let mut scenario = with_seed(&Scenario { nemesis: Some(nemesis), ..stormy.clone() }, seed);
        if kind == NemesisKind::Disk && round.is_multiple_of(3) && scenario.protocol.draws_rare_paths() {
            scenario.protocol.set_rare_paths(&BTreeMap::from([(LATE_POWER_LOSS.to_owned(), Chance::ALWAYS)]));
        }

        // A longer recovery stretches the run, which keeps its number of requests.
        let half = window + MAX_TRIED_RECOVERY_TIME.min(*recovery_time);
        let time_limit = half + half;
        let rate = interval_count * REQUESTS_PER_INTERVAL / time_limit.as_secs_f64();
        self.apply_load(Load { time_limit, rate }, &mut scenario);

        let mut faults = scenario.drawn_faults(window);
        if let Some(roles) = roles {
            for fault in &mut faults[scenario.faults.len()..] {
                move_to_allowed_nodes(fault, roles, scenario.nodes);
            }
        }
        Some(Scenario { faults, nemesis: None, ..scenario })
    }

    /// Returns the one kind of a case, and how many runs that has had in its cycle. The kinds take turns.
    /// Returns `None` if the case has no such run, or if the user has fixed the length of all runs.
    fn choose_kind(&self, nemesis: &Nemesis, seed: u64) -> Option<(NemesisKind, usize)> {
        let turn = match (self.idle_cost, seed % SEEDS_PER_CYCLE) {
            (IdleCost::Low, number) => number,
            (IdleCost::High, number) if number % CASES_PER_COSTLY_RUN == 2 => number / CASES_PER_COSTLY_RUN,
            (IdleCost::High, _) => return None,
        } as usize;

        let mut kinds = nemesis.kinds_to_mix();
        kinds.retain(|kind| ![NemesisKind::LongOutage, NemesisKind::Churn].contains(kind));
        kinds.sort_by_key(|kind| FIRST_KINDS.iter().position(|first| first == kind).unwrap_or(usize::MAX));

        let has_run = self.open.time_limit && !kinds.is_empty();
        has_run.then(|| (kinds[turn % kinds.len()], turn / kinds.len()))
    }

    /// Gives a scenario a load, as far as the user has left that open. The user's rate is a maximum.
    fn apply_load(&self, load: Load, scenario: &mut Scenario) {
        // The rate of a user's workload may be a whole number.
        let load = if scenario.traits.has_steps { load } else { Load { rate: load.rate.ceil(), ..load } };
        let is_slower = find_rate(scenario).is_some_and(|rate| load.rate < rate);
        load.apply(scenario, OpenSettings { rate: self.open.rate || is_slower, ..self.open });

        // A lower limit was meant for a run of the usual length.
        scenario.max_events = scenario.max_events.max(MIN_EVENT_LIMIT);
    }
}
