//! The scenarios of a test. Their keys are no part of its interface.
//!
//! A hunt measures how long a failover takes. Most tests of hosts have none, and their timeouts are unknown,
//! so the seeds have several paces instead.

use std::collections::BTreeMap;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Raw;
use rumormill_engine::scenario::traits::HOST_PROTOCOL;
use rumormill_engine::scenario::variation::{RARE_PATHS, set_setting, with_random_rare_paths};
use rumormill_engine::sim::fault::{self, FaultKind, Nemesis, NemesisKind};
use rumormill_engine::sim::network::{Latency, LinkOverride};
use rumormill_engine::workload::Workload as _;
use rumormill_harness::variables::SEEDS_PER_CYCLE;
use rumormill_node::time::{Span, Time};
use rumormill_steps::fault::FaultSet as _;
use rumormill_steps::judge::workload::{REQUEST_TIMEOUT, Settings, Steps};
use rumormill_steps::search::plan::Scenarios;
use rumormill_steps::search::plan::focused_runs::FocusedRuns;
use rumormill_steps::search::protocol;
use rumormill_steps::search::walks::{IdleCost, OpenSettings};
use rumormill_tokio::host_runtime::MAX_LAG;
use serde::Deserialize;

use crate::Fault;
use crate::script::MAX_TIME_LIMIT;
use crate::simulation::host::run::Config;
use crate::simulation::session::Session;

/// The search may choose the whole load and the pace of the faults.
pub(super) const OPEN_SETTINGS: OpenSettings =
    OpenSettings { rate: true, time_limit: true, interval: true, delay: true, size: false };

/// It is bounded, so that only a fault makes a packet slow.
const LATENCY: Latency = Latency::Uniform { min: Span::from_nanos(100_000), max: Span::from_millis(6) };

/// The usual times between two faults, in milliseconds. Only the last pace has long outages.
const PACES: [u64; 4] = [1_000, 100, 300, 3_000];
/// Those that costly hosts get, each as often as it should be drawn. They mostly have elections, which short
/// faults do not outlast.
const COSTLY_PACES: [u64; 6] = [1_000, 1_000, 1_000, 1_000, 300, 3_000];
/// For each run with faults that also disturbs tasks and streams, the number of those that do not.
const PLAIN_RUNS: usize = 1;
const COSTLY_PLAIN_RUNS: usize = 3;
/// The length of a load, in such intervals, and the steps in each.
const INTERVALS_PER_RUN: u64 = 20;
const STEPS_PER_INTERVAL: f64 = 6.0;

/// The steps per second in the first runs, which have no faults, and their number in each run.
const CALM_RATES: [u64; 4] = [20, 100, 400, 100];
const CALM_STEPS: u64 = 40;

/// The loads of the later runs without faults, as steps per second and seconds. None of them is a flood.
const LONG_CALM_LOADS: [(f64, u64); 4] = [(10.0, 10), (4.0, 100), (10.0, 30), (10.0, 30)];

/// The one load of such runs for costly hosts, and the number of cases that share a run.
const COSTLY_CALM_LOAD: (f64, u64) = (15.0, 10);
const CASES_PER_COSTLY_CALM_RUN: u64 = 10;

/// The time between the load and the end of a run: for costly hosts, and in the run that measures the cost.
/// Hosts that need longer to recover get it.
const COSTLY_SETTLE: Span = Span::from_secs(1);
const MEASURING_SETTLE: Span = Span::from_secs(2);

/// The steps per second of runs in which requests collide, and their number in each run.
/// The slower load meets the tasks of timers more often.
const COLLIDING_RATES: [f64; 2] = [100.0, 25.0];
const COLLIDING_STEPS: f64 = 300.0;

/// The steps of such a run for costly hosts, and the number of cases that share one.
const COSTLY_COLLIDING_STEPS: f64 = 150.0;
const CASES_PER_COSTLY_COLLIDING_RUN: u64 = 5;

/// The longest lag in such a run, as the number of steps that begin meanwhile, and the chance of a lag.
const STEPS_PER_LAG: f64 = 4.0;
const LAG_CHANCE: f64 = 0.75;

/// The numbers of steps in a crowd. The usual limits of pools, queues and streams lie below the first one.
const CROWD_SIZES: [usize; 2] = [600, 150];
/// The steps per second before and after a crowd, and the length of that load.
const CROWDED_LOAD: (f64, Span) = (15.0, Span::from_secs(2));
/// The number of cases that share a run with a crowd: usually, and for costly hosts.
const CASES_PER_CROWD: u64 = 5;
const CASES_PER_COSTLY_CROWD: u64 = 15;
/// The first such case of costly hosts. It has no other run without faults.
const FIRST_COSTLY_CROWD: u64 = 4;

/// The steps of a run with a very long outage. About a tenth come before the outage.
const VERY_LONG_OUTAGE_STEPS: f64 = 100.0;

/// The number of events at which a run fails. Long waits end at an eighth of it.
pub(super) const MAX_EVENTS: u64 = 2_000_000;

/// Returns a scenario without a nemesis.
fn to_scenario(session: &Session, load: &Settings) -> Scenario {
    let Session { test, outline, start_date, .. } = session;
    let mut config = Config::default();
    config.syncing_roles = session.planned_syncing_roles.get().cloned().unwrap_or_default();
    config.drops_at_kill = test.drops_at_kill;
    config.network_faults = outline.name_network_faults();

    let mut scenario =
        Scenario::with_defaults(&test.name, outline.hosts.len() as u32, HOST_PROTOCOL, Steps::NAME);
    scenario.protocol.config = Raw::of_config(&config);
    outline.write_choices(&mut scenario.protocol);
    scenario.workload.config = Raw::of_config(load);
    scenario.network.latency = LATENCY;
    scenario.warmup = outline.warmup.into();
    scenario.timeout = REQUEST_TIMEOUT;
    scenario.max_events = MAX_EVENTS;
    scenario.start_date = Some(*start_date);
    if session.idle_cost() == IdleCost::High {
        scenario.settle = COSTLY_SETTLE;
    }
    protocol::check(session.protocol(), "the test", &scenario).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns one of the first runs.
pub(super) fn to_calm(session: &Session, seed: u64) -> Scenario {
    let rate = CALM_RATES[seed as usize % CALM_RATES.len()];
    let load = Settings::with_load(rate as f64, Span::from_millis(1_000 * CALM_STEPS / rate));
    with_calm_paths(with_flag(&to_scenario(session, &load), "is_calm"), seed)
}

/// Returns the very first run, whose end shows what idle time costs.
pub(super) fn to_measuring(session: &Session, seed: u64) -> Scenario {
    Scenario { settle: MEASURING_SETTLE, ..to_calm(session, seed) }
}

/// Returns the run without faults that belongs to a case, if it has one.
///
/// The first case of a cycle is small, and finds the shallowest bugs. A long run would only delay the next.
pub(super) fn to_faultless(session: &Session, seed: u64) -> Option<Scenario> {
    if let Some(size) = choose_crowd(session, seed) {
        return Some(to_crowded(session, size, seed));
    }

    match (session.idle_cost(), seed % SEEDS_PER_CYCLE) {
        (IdleCost::Low, 0) => None,
        (IdleCost::Low, _) if seed.is_multiple_of(2) => {
            let number = seed / 2 - 1;
            Some(to_long_calm(session, LONG_CALM_LOADS[number as usize % LONG_CALM_LOADS.len()], number))
        }
        (IdleCost::Low, _) => Some(to_colliding(session, seed / 2)),
        (IdleCost::High, 1 | 3) => Some(to_calm(session, seed)),
        (IdleCost::High, _) if seed % CASES_PER_COSTLY_CALM_RUN == 6 => {
            Some(to_long_calm(session, COSTLY_CALM_LOAD, seed / CASES_PER_COSTLY_CALM_RUN))
        }
        (IdleCost::High, _) if seed % CASES_PER_COSTLY_COLLIDING_RUN == 2 => {
            Some(to_colliding(session, seed))
        }
        (IdleCost::High, _) => None,
    }
}

/// Returns a long run without faults.
fn to_long_calm(session: &Session, (rate, seconds): (f64, u64), seed: u64) -> Scenario {
    let has_bursts = !seed.is_multiple_of(2);
    let load = Settings { has_bursts, ..Settings::with_load(rate, Span::from_secs(seconds)) };
    with_calm_paths(to_scenario(session, &load), seed)
}

/// Returns the size of the crowd that a case has, if it has one. Unless hosts are costly, the first case has
/// the largest.
fn choose_crowd(session: &Session, seed: u64) -> Option<usize> {
    let number = seed % SEEDS_PER_CYCLE;
    let (period, first) = match session.idle_cost() {
        IdleCost::Low => (CASES_PER_CROWD, 0),
        IdleCost::High => (CASES_PER_COSTLY_CROWD, FIRST_COSTLY_CROWD),
    };
    let has_crowd = session.outline.has_concurrent_steps() && number % period == first;
    has_crowd.then(|| CROWD_SIZES[(number / period) as usize % CROWD_SIZES.len()])
}

/// Returns a run without faults, in which so many steps begin at one instant.
fn to_crowded(session: &Session, size: usize, seed: u64) -> Scenario {
    let (rate, length) = CROWDED_LOAD;
    let load = Settings { crowd: Some(size), ..Settings::with_load(rate, length) };
    with_calm_paths(with_flag(&to_scenario(session, &load), "is_crowded"), seed)
}

/// Returns the run of a script before its first command. No packet is faster than a command.
pub(super) fn to_script(session: &Session) -> Scenario {
    let mut scenario = Scenario {
        seed: session.seed(),
        operations: Some(Vec::new()),
        warmup: Span::ZERO,
        timeout: MAX_TIME_LIMIT.into(),
        ..to_scenario(session, &Settings::with_load(0.0, Span::from_millis(1)))
    };
    for (index, setting) in scenario.protocol.list_varied(scenario.seed).iter().enumerate() {
        scenario.protocol.fix_varied(index, &setting.values[0]);
    }
    scenario
}

/// Returns a run in which steps begin together, and tasks stop midway until several more have arrived.
pub(super) fn to_colliding(session: &Session, seed: u64) -> Scenario {
    let (rate, step_count) = match session.idle_cost() {
        IdleCost::Low => (COLLIDING_RATES[seed as usize % COLLIDING_RATES.len()], COLLIDING_STEPS),
        IdleCost::High => (COLLIDING_RATES[0], COSTLY_COLLIDING_STEPS),
    };
    let to_span = |steps: f64| Span::from_millis((1_000.0 * steps / rate) as u64);

    let load = Settings { has_bursts: true, ..Settings::with_load(rate, to_span(step_count)) };
    let mut scenario = Scenario { seed, ..to_scenario(session, &load) };
    set_setting(&mut scenario.protocol, "max_lag", to_span(STEPS_PER_LAG));
    with_rare_paths(scenario, &[("slow tasks", LAG_CHANCE)])
}

/// Returns a run of this length without steps and faults.
pub(super) fn to_idle(session: &Session, length: Span) -> Scenario {
    Scenario { settle: COSTLY_SETTLE, ..to_scenario(session, &Settings::with_load(0.0, length)) }
}

/// Returns a run of this length, most of which is one partition, kill or pause.
pub(super) fn to_very_long_outage(session: &Session, length: Span, seed: u64) -> Scenario {
    let load = Settings::with_load(VERY_LONG_OUTAGE_STEPS / length.as_secs_f64(), length);
    let nemesis = Nemesis { kinds: vec![NemesisKind::LongOutage], ..Nemesis::default() };
    Scenario { seed, nemesis: Some(nemesis), ..to_scenario(session, &load) }
}

fn with_calm_paths(scenario: Scenario, seed: u64) -> Scenario {
    // The path "small buffers" is left out, because it slows a connection down as a fault does.
    let chance = if seed.is_multiple_of(2) { 0.0 } else { 0.25 };
    with_rare_paths(Scenario { seed, ..scenario }, &[("slow tasks", chance), ("split segments", chance)])
}

/// Returns a scenario whose rare paths have these chances. The search then draws no others.
fn with_rare_paths(mut scenario: Scenario, chances: &[(&str, f64)]) -> Scenario {
    set_setting(&mut scenario.protocol, RARE_PATHS, BTreeMap::from_iter(chances.iter().copied()));
    scenario
}

/// Returns the same run, which fails at an unknown outcome that only a wrong clock explains.
pub(super) fn forbid_clock_errors(scenario: &Scenario) -> Scenario {
    let mut strict = scenario.clone();
    set_setting(&mut strict.workload, "forbids_clock_errors", true);
    strict
}

/// Returns whether some hosts of a run may have faults only because they sync files.
pub(super) fn has_syncing_roles(scenario: &Scenario) -> bool {
    !scenario.protocol_config::<Config>().syncing_roles.is_empty()
}

/// Returns the same run, in which each read takes all that has arrived.
pub(super) fn without_short_reads(scenario: &Scenario) -> Scenario {
    with_flag(scenario, "has_whole_reads")
}

/// Returns the same run, in which a flag of [`Config`] is set.
pub(super) fn with_flag(scenario: &Scenario, name: &str) -> Scenario {
    let mut changed = scenario.clone();
    set_setting(&mut changed.protocol, name, true);
    changed
}

/// Returns the same run in a form that parallel runs cannot change, so that its repetitions can be compared.
pub(super) fn to_comparable(scenario: &Scenario) -> Scenario {
    with_flag(scenario, "skips_single_yields")
}

/// Returns whether a run comes from [`without_short_reads`].
pub(super) fn has_whole_reads(scenario: &Scenario) -> bool {
    scenario.protocol_config::<Config>().has_whole_reads
}

/// Returns a run with random faults. That of costly hosts is short.
pub(super) fn to_stormy(session: &Session, seed: u64) -> Scenario {
    let pace = match session.idle_cost() {
        IdleCost::Low => PACES[0],
        IdleCost::High => PACES[1],
    };
    with_random_rare_paths(Scenario { seed, ..to_paced(session, pace) })
}

/// Returns a run whose faults have this interval. Its rate and its length follow from that.
fn to_paced(session: &Session, interval_millis: u64) -> Scenario {
    let interval = Span::from_millis(interval_millis);
    let rate = STEPS_PER_INTERVAL / interval.as_secs_f64();
    let length = Span::from_millis(INTERVALS_PER_RUN * interval_millis);
    let mut scenario =
        to_scenario(session, &Settings { has_bursts: true, ..Settings::with_load(rate, length) });
    set_setting(&mut scenario.protocol, "max_lag", MAX_LAG);

    let mut kinds = list_nemesis_kinds(session, interval_millis);
    if !kinds.is_empty() {
        kinds.extend([NemesisKind::Swarm, NemesisKind::Reactive]);
        scenario.nemesis = Some(Nemesis { kinds, interval, ..Nemesis::default() });
    }
    scenario
}

/// Returns the kinds of faults that the test allows, and that a nemesis with this interval can cause.
/// Only the last of the [`PACES`] has long outages, and a single host has no faults of the network.
fn list_nemesis_kinds(session: &Session, interval_millis: u64) -> Vec<NemesisKind> {
    let outline = &session.outline;
    let mut kinds = if outline.hosts.len() > 1 { outline.list_network_kinds() } else { Vec::new() };
    kinds.retain(|kind| *kind != NemesisKind::LongOutage || Some(&interval_millis) == PACES.last());
    kinds.extend(Fault::ALL.into_iter().filter(|fault| session.allows(*fault)).filter_map(Fault::to_kind));
    kinds
}

/// Returns the same runs without the disturbances of tasks and streams, which leaves more time for faults.
fn to_plain(session: &Session, scenario: &Scenario) -> Scenario {
    let plain = without_short_reads(&with_flag(scenario, "has_plain_order"));
    // The other rare paths are those of a disk that fails, and of a restart that is no upgrade.
    let faults = [Fault::FailingDisk, Fault::Damage, Fault::LostWrite];
    if faults.into_iter().any(|fault| session.allows(fault)) || session.outline.has_upgrade {
        plain
    } else {
        with_rare_paths(plain, &[])
    }
}

/// Returns what the runs with one kind of fault are made from. No flood or lag excuses their errors.
fn to_one_kind_base(session: &Session) -> Scenario {
    let mut scenario = to_paced(session, PACES[0]);
    set_setting(&mut scenario.workload, "has_bursts", false);
    set_setting(&mut scenario.protocol, "max_lag", None::<Span>);
    to_plain(session, &scenario)
}

fn list_paces(idle_cost: IdleCost) -> &'static [u64] {
    match idle_cost {
        IdleCost::Low => &PACES,
        IdleCost::High => &COSTLY_PACES,
    }
}

/// Returns the run with faults at the first pace.
pub(super) fn to_usual(session: &Session) -> Scenario {
    to_paced(session, list_paces(session.idle_cost())[0])
}

/// Returns what the search draws from.
pub(super) fn to_plan(session: &Session) -> Scenarios {
    let idle_cost = session.idle_cost();
    let plain_count = match idle_cost {
        IdleCost::Low => PLAIN_RUNS,
        IdleCost::High => COSTLY_PLAIN_RUNS,
    };
    let mut variants = Vec::new();
    for interval in list_paces(idle_cost) {
        let paced = to_paced(session, *interval);
        let plain = to_plain(session, &paced);
        variants.push(paced);
        variants.extend(std::iter::repeat_n(plain, plain_count));
    }

    // Hosts have runs without faults of their own.
    let stormy = to_one_kind_base(session);
    let focused = FocusedRuns { calm: None, stormy, recovery_time: session.outline.recovery_time.into() };
    Scenarios {
        focused,
        usual: variants[0].clone(),
        variants,
        open: OPEN_SETTINGS,
        idle_cost,
        clients: session.outline.list_clients(),
    }
}

/// Converts a run that was saved up to engine 12, whose runs with faults had long lags without saying so.
///
/// Their latency could also be unbounded. That becomes a fault, because it may make a right step time out.
pub(super) fn upgrade_engine_12(saved: &mut Scenario) {
    #[derive(Deserialize)]
    struct OldConfig {
        latency: Option<String>,
        #[serde(default)]
        is_calm: bool,
        max_lag: Option<Span>,
    }

    let Ok(old) = serde_json::from_str::<OldConfig>(&saved.protocol.config.0) else { return };
    if old.latency.as_deref() != Some("unbounded") || old.is_calm {
        return;
    }

    set_setting(&mut saved.protocol, "max_lag", old.max_lag.unwrap_or(MAX_LAG));
    if let latency @ Latency::Exponential { .. } = saved.network.latency {
        let link = LinkOverride { latency: Some(latency), ..LinkOverride::default() };
        saved.faults.insert(0, fault::Fault { at: Time::ZERO, lasts: None, fault: FaultKind::Link(link) });
    }
}
