//! The scenarios of a test. Their keys are no part of its interface.
//!
//! A hunt measures how long a failover takes. Most tests of hosts have none, and their timeouts are unknown,
//! so the seeds have several paces instead.

use rumormill_core::internal::hosts::HOST_WORKLOAD;
use rumormill_core::internal::plan::Scenarios;
use rumormill_core::internal::{OpenSettings, with_random_rare_paths};
use rumormill_core::run::{of, read};
use rumormill_core::scenario::Scenario;
use rumormill_node::time::Span;
use serde_json::{Value, json};

use super::causes::Latency;
use super::machine::Machine;
use super::run::{Config, RunSlot};
use super::session::Session;
use super::workload::REQUEST_TIMEOUT;
use crate::{Fault, NetworkFault};

pub(super) const PROTOCOL: &str = "hosts";

/// The usual times between two faults, in milliseconds. Only the last pace has long outages.
const PACES: [u64; 4] = [1_000, 100, 300, 3_000];
/// The length of a load, in such intervals, and the steps in each.
const INTERVALS_PER_RUN: u64 = 20;
const STEPS_PER_INTERVAL: f64 = 6.0;

/// The steps per second in the first runs, which have no faults, and their number in each run.
const CALM_RATES: [u64; 4] = [20, 100, 400, 100];
const CALM_STEPS: u64 = 40;

/// The loads of the later runs without faults, as steps per second and seconds. None of them is a flood.
const LONG_CALM_LOADS: [(f64, u64); 4] = [(10.0, 10), (10.0, 30), (10.0, 30), (4.0, 100)];

/// The number of events at which a run fails. Long waits end at an eighth of it.
const MAX_EVENTS: u64 = 2_000_000;

/// Returns a scenario without a nemesis.
fn to_json(session: &Session, rate: f64, time_limit: Span) -> Value {
    let Session { test, outline, start_date, .. } = session;
    let config = Config {
        test: test.name.clone(),
        is_calm: false,
        latency: Latency::Unbounded,
        network_faults: outline.faults.iter().map(|fault| fault.as_kind().to_owned()).collect(),
        run: RunSlot::default(),
    };
    json!({
        "name": test.name,
        "nodes": outline.hosts.len(),
        "protocol": { PROTOCOL: config },
        "network": { "latency": { "exponential": { "mean": "3ms" } } },
        "workload": { HOST_WORKLOAD: { "test": test.name, "rate": rate, "time_limit": time_limit } },
        "warmup": Span::from(outline.warmup),
        "timeout": REQUEST_TIMEOUT,
        "max_events": MAX_EVENTS,
        "start_date": start_date,
    })
}

fn to_scenario(json: &Value) -> Scenario {
    read(of::<Machine>(), "the test", &json.to_string()).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns one of the first runs.
pub(super) fn to_calm(session: &Session, seed: u64) -> Scenario {
    let rate = CALM_RATES[seed as usize % CALM_RATES.len()];
    let mut json = to_json(session, rate as f64, Span::from_millis(1_000 * CALM_STEPS / rate));
    json["protocol"][PROTOCOL]["is_calm"] = json!(true);
    with_calm_paths(json, seed)
}

/// Returns the long run without faults that belongs to a case. Its latency is bounded, so that even the
/// shortest timeout needs a cause.
pub(super) fn to_long_calm(usual: &Scenario, seed: u64) -> Scenario {
    let (rate, seconds) = LONG_CALM_LOADS[seed as usize % LONG_CALM_LOADS.len()];
    let mut json = to_json(&Session::find(&usual.name), rate, Span::from_secs(seconds));
    json["protocol"][PROTOCOL]["latency"] = json!(Latency::Bounded);
    json["network"]["latency"] = json!({ "uniform": { "min": "100us", "max": "6ms" } });
    with_calm_paths(json, seed)
}

fn with_calm_paths(mut json: Value, seed: u64) -> Scenario {
    // The path "small buffers" is left out, because it slows a connection down as a fault does.
    let chance = if seed.is_multiple_of(2) { 0.0 } else { 0.25 };
    json["protocol"][PROTOCOL]["@rare_paths"] = json!({ "slow tasks": chance, "split segments": chance });
    Scenario { seed, ..to_scenario(&json) }
}

/// Returns the same run, which fails at an unknown outcome long after the last fault.
pub(super) fn forbid_late_errors(scenario: &Scenario) -> Scenario {
    let mut json: Value = serde_json::from_str(&scenario.to_concise_json()).expect("a scenario is JSON");
    json["workload"][HOST_WORKLOAD]["forbids_late_errors"] = json!(true);
    to_scenario(&json)
}

/// Returns a run with random faults at the first pace.
pub(super) fn to_stormy(session: &Session, seed: u64) -> Scenario {
    with_random_rare_paths(Scenario { seed, ..to_paced(session, PACES[0]) })
}

fn to_paced(session: &Session, interval_millis: u64) -> Scenario {
    let outline = &session.outline;
    let mut faults = outline.faults.clone();
    if Some(&interval_millis) != PACES.last() {
        faults.remove(&NetworkFault::LongOutage);
    }
    if outline.hosts.len() == 1 {
        faults.clear();
    }
    let mut kinds: Vec<_> = faults.iter().map(|fault| fault.as_kind()).collect();
    kinds.extend(Fault::ALL.into_iter().filter(|fault| outline.allows(*fault)).map(Fault::as_kind));

    let interval = Span::from_millis(interval_millis);
    let rate = STEPS_PER_INTERVAL / interval.as_secs_f64();
    let mut json = to_json(session, rate, Span::from_millis(INTERVALS_PER_RUN * interval_millis));
    if !kinds.is_empty() {
        kinds.extend(["swarm", "reactive"]);
        json["nemesis"] = json!({ "kinds": kinds, "interval": interval });
    }
    to_scenario(&json)
}

/// Returns what the search draws from.
pub(super) fn to_plan(session: &Session) -> Scenarios {
    let variants = PACES.map(|interval| to_paced(session, interval)).to_vec();
    let open = OpenSettings { rate: true, time_limit: true, interval: true, delay: true, max_size: false };
    Scenarios { usual: variants[0].clone(), variants, open }
}
