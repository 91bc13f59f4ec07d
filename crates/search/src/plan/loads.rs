//! The lengths and the rates of runs, as far as the user has left them open.
//!
//! With few requests, a node acts on old data before new data hides the mistake. With many, requests meet in
//! the same failover. So the seeds have different loads.

use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::{Scenario, default_max_events};
use rumormill_engine::sim::script::scale;
use rumormill_engine::workload::Workload as _;
use rumormill_engine::workload::channel::Channel;
use rumormill_engine::workload::kafka::Kafka;
use rumormill_engine::workload::txn::{ListAppend, RwRegister};

use super::Scenarios;
use super::pace::{Cost, MIN_UNIT, Pace, to_time_limit};
use super::scenario_trials::ScenarioTrials;
use super::trials::{Calibration, calibrate};
use crate::shrink::times::{set_storm_end, storm_end};
use crate::walks::OpenSettings;
use crate::walks::size::{set_key, set_rate};

/// The bounds of the number of requests that are sent almost at once.
/// So they overlap in most runs, whatever their rate.
pub const BATCH_SIZES: [u32; 2] = [1, 8];

/// The factors of the usual rate, each with that of the usual length.
const FACTORS: [(f64, f64); 4] = [(0.125, 1.5), (0.125, 1.5), (0.5, 1.0), (4.0, 0.5)];

/// The least usual length, as a multiple of a delay that the user has chosen.
const MIN_DELAYS: f64 = 4.0;

/// The factor by which a chosen load may exceed a limit on events that was written for the default one.
const EVENTS_FACTOR: u64 = 10;

/// The longest messages of `channel` in the first variants, which have the lowest open rates. They exceed
/// usual windows and frames.
const LARGE_SIZES: [u32; 2] = [200_000, 20_000];

/// The numbers of keys in use in those variants, for transactions and logs.
const KEY_COUNTS: [u32; 2] = [2, 30];

/// For how long clients send requests, and how many.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Load {
    /// The length of the load.
    pub time_limit: Span,
    /// Requests per second.
    pub rate: f64,
}

impl Load {
    /// Returns the usual load of nodes in Rust, whose faults have this interval and delay.
    pub fn usual(interval: Span, delay: Span, given_time_limit: Option<Span>, cost: Cost) -> Load {
        // With a short interval, the nodes still get the time to start and to serve.
        let chosen = to_time_limit(interval.max(MIN_UNIT)).max(scale(delay, MIN_DELAYS));
        let time_limit = given_time_limit.unwrap_or(chosen);
        Load { time_limit, rate: cost.to_rate(time_limit.as_secs_f64(), 150.0..=600.0) }
    }

    /// Returns the loads from which a seed draws, if this is the usual one.
    pub fn list_variants(self) -> [Load; FACTORS.len()] {
        FACTORS.map(|(rate_factor, length_factor)| Load {
            time_limit: Span::from_secs((self.time_limit.as_secs_f64() * length_factor).ceil() as u64),
            // The rate of a user's workload may be a whole number.
            rate: (self.rate * rate_factor).ceil(),
        })
    }

    /// Gives its values to the open settings of a scenario.
    pub(crate) fn apply(self, scenario: &mut Scenario, open: OpenSettings) {
        if open.time_limit && storm_end(scenario).is_some() {
            set_storm_end(scenario, Time::ZERO + scenario.warmup + self.time_limit);
        }
        if open.rate {
            set_rate(scenario, self.rate);
        }
    }
}

/// Returns the time before the first fault of a whole run, unless the user has chosen one.
pub fn choose_delay(interval: Span, time_limit: Span) -> Span {
    Span::from_nanos((interval.as_nanos() / 2).min(time_limit.as_nanos() / 8))
}

/// Returns the settings that the file of a checked scenario does not write.
pub fn find_open_settings(document: &Document, scenario: &Scenario) -> OpenSettings {
    let is_open = |path: &str| document.root().find(path).is_none();
    let workload = &scenario.workload.name;
    let has_listed_events = scenario.operations.is_some()
        || !scenario.faults.is_empty()
        || !scenario.deviations.is_empty()
        || !scenario.order.is_empty();
    OpenSettings {
        rate: is_open(&format!("workload.{workload}.rate")),
        time_limit: is_open(&format!("workload.{workload}.time_limit")) && !has_listed_events,
        interval: is_open("nemesis.interval"),
        delay: is_open("nemesis.delay"),
        size: find_size_path(workload).is_some_and(|path| is_open(&path)),
    }
}

/// Measures the nodes, and fills the open settings of their scenario. One without a nemesis stays as it is.
pub(super) fn choose(trials: &mut ScenarioTrials<'_>) -> Scenarios {
    let ScenarioTrials { given, open, .. } = *trials;
    let Some(nemesis) = &given.nemesis else {
        return Scenarios::of_workload(given.clone(), Vec::new(), open);
    };

    let (pace, cost) = measure_nodes(trials);

    let interval = if open.interval { pace.to_unit() } else { nemesis.interval };
    let given_time_limit = if open.time_limit { None } else { find_time_limit(given) };
    let with_load = |load: Load| {
        let mut nemesis = nemesis.clone();
        nemesis.interval = interval;
        if open.delay {
            nemesis.delay = choose_delay(interval, given_time_limit.unwrap_or(load.time_limit));
        }

        let mut scenario = Scenario { nemesis: Some(nemesis), ..given.clone() };
        load.apply(&mut scenario, open);

        // A low limit on events was meant for a load that the user has chosen.
        if (open.rate || open.time_limit) && given.max_events < default_max_events() {
            scenario.max_events = default_max_events().min(given.max_events * EVENTS_FACTOR);
        }
        scenario
    };

    let usual = Load::usual(interval, nemesis.delay, given_time_limit, cost);
    let variants = usual.list_variants().map(with_load).into();
    Scenarios::of_workload(with_load(usual), variants, open)
}

/// Returns how slow and how costly the nodes are. Both are defaults if neither the interval nor the rate is
/// open, or if the nodes cannot be measured. That includes a scenario that lists its requests, because a
/// trial draws others, which the nodes may not know.
fn measure_nodes(trials: &mut ScenarioTrials<'_>) -> (Pace, Cost) {
    let ScenarioTrials { given, open, .. } = *trials;
    if (open.interval || open.rate)
        && given.operations.is_none()
        && let Some(Calibration { calm, slowest, .. }) = calibrate(given, open, trials)
    {
        let pace = slowest.map_or_default(|(_, pace)| pace);
        return (pace, calm.measure_cost());
    }
    (Pace::default(), Cost::default())
}

/// Returns the setting of a workload that says how large its data is, with the values that searches also try.
fn find_size_setting(workload: &str) -> Option<(&'static str, [u32; 2])> {
    match workload {
        Channel::NAME => Some(("max_size", LARGE_SIZES)),
        Kafka::NAME | ListAppend::NAME | RwRegister::NAME => Some(("key_count", KEY_COUNTS)),
        _ => None,
    }
}

/// Returns the path of that setting in a scenario.
pub fn find_size_path(workload: &str) -> Option<String> {
    find_size_setting(workload).map(|(key, _)| format!("workload.{workload}.{key}"))
}

/// Gives some variants longer messages or another number of keys, if the scenario leaves that open.
/// A network with limits was written for the usual sizes, and more data would only overload it.
pub(super) fn vary_sizes(scenarios: &mut Scenarios) {
    let Scenarios { usual, variants, open, .. } = scenarios;
    let has_limits = usual.network.bandwidth.is_some() || usual.network.longest.is_some();
    let has_key_count = usual.load_ranges.is_some_and(|ranges| ranges.key_count.is_some());
    let setting = if open.size { find_size_setting(&usual.workload.name) } else { None };
    let Some((key, values)) = setting else { return };
    if has_limits || has_key_count || usual.nemesis.is_none() {
        return;
    }

    if variants.is_empty() {
        *variants = vec![usual.clone(); FACTORS.len()];
    }
    for (variant, value) in variants.iter_mut().zip(values) {
        set_key(variant, &format!("{key}={value}"));
    }
}

/// Gives half of the variants of `convergence` the least number of keys that the scenario allows.
/// Updates conflict only among few keys, and only one seed in nine draws fewer than 16 from `[8, 4096]`.
pub(super) fn favour_few_keys(scenarios: &mut Scenarios) {
    let Scenarios { usual, variants, .. } = scenarios;
    let Some([least, greatest]) = usual.load_ranges.and_then(|ranges| ranges.key_count) else { return };
    if !usual.traits.compares_views || least == greatest {
        return;
    }

    if variants.is_empty() {
        *variants = vec![usual.clone(); FACTORS.len()];
    }
    for variant in variants.iter_mut().step_by(2) {
        variant.load_ranges.get_or_insert_default().key_count = Some([least, least]);
    }
}

/// Returns a scenario with twice its length and with batches of requests, as far as it allows them.
pub(super) fn enlarge(mut scenario: Scenario, open: OpenSettings) -> Scenario {
    let Some(time_limit) = find_time_limit(&scenario) else { return scenario };
    if scenario.nemesis.is_none() || scenario.operations.is_some() {
        return scenario;
    }

    if open.time_limit {
        let end = Time::ZERO + scenario.warmup + time_limit + time_limit;
        set_storm_end(&mut scenario, end);
    }
    if open.rate {
        scenario.load_ranges.get_or_insert_default().batch.get_or_insert(BATCH_SIZES);
    }
    scenario
}

pub fn find_time_limit(scenario: &Scenario) -> Option<Span> {
    Some(storm_end(scenario)?.since(Time::ZERO + scenario.warmup))
}
