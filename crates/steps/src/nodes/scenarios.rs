//! The scenarios of a test of nodes. Their keys are no part of its interface.
//!
//! A step may ask any node, so its outcomes do not show how long a failover takes. As for hosts, the seeds
//! have several paces instead. A built-in workload lets the engine measure the nodes.

use rumormill_engine::run::read;
use rumormill_engine::run::search::plan::Scenarios;
use rumormill_engine::run::search::plan::focused_runs::FocusedRuns;
use rumormill_engine::run::search::walks::{IdleCost, OpenSettings};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::hosts::{HOST_WORKLOAD, NODE_TEST_PROTOCOL};
use rumormill_engine::workload::load::Load;
use rumormill_node::time::Span;
use serde_json::{Map, Value, json};

use super::session::NodeSession;
use crate::fault::FaultSet as _;
use crate::judge::workload::REQUEST_TIMEOUT;
use crate::plan::DEFAULT_RECOVERY_TIME;
use crate::{Fault, NetworkFault};

/// The times between two faults in milliseconds, each as often as it should be drawn. The first is the usual
/// one.
const PACES: [u64; 4] = [1_000, 1_000, 300, 3_000];
/// The length of a load, in such intervals, and the steps in each.
const INTERVALS_PER_RUN: u64 = 10;
const STEPS_PER_INTERVAL: f64 = 10.0;

/// The time that the run which counts the copies of keys gets to spread them, besides the time to recover.
const COUNTING_SETTLE: Span = Span::from_secs(60);

/// The keys that a test takes from a scenario file: always, and with a built-in workload.
const TAKEN_KEYS: [&str; 5] = ["network", "disk", "faults", "nemesis", "tolerates"];
const WORKLOAD_KEYS: [&str; 5] = ["workload", "topology", "timeout", "may_retire", "must_answer"];
/// The keys that say nothing about a run.
const LABEL_KEYS: [&str; 4] = ["$schema", "format", "name", "about"];

/// What a test takes from a scenario file.
#[derive(Default)]
pub(super) struct ScenarioKeys {
    taken: Map<String, Value>,
    pub(super) ignored: Vec<String>,
    /// The length of the load, if the file lists faults, whose times need it.
    time_limit: Option<Span>,
}

impl ScenarioKeys {
    /// Reads a file for a test with this built-in workload, if it has one.
    #[track_caller]
    pub(super) fn read(text: &str, workload: Option<&str>) -> ScenarioKeys {
        let document = match Document::parse("the scenario", text) {
            Ok(document) => document,
            Err(error) => panic!("{error}"),
        };
        let Ok(file) = serde_json::from_str::<Map<String, Value>>(&document.root().json()) else {
            panic!("a scenario is a JSON object; pass its text, as from `include_str!`")
        };

        let mut keys = ScenarioKeys { time_limit: find_time_limit(&file), ..ScenarioKeys::default() };
        for (key, value) in file {
            let is_for_workload = workload.is_some() && WORKLOAD_KEYS.contains(&&*key);
            if TAKEN_KEYS.contains(&&*key) || is_for_workload {
                keys.taken.insert(key, value);
            } else if !LABEL_KEYS.contains(&&*key) {
                keys.ignored.push(key);
            }
        }
        keys
    }

    pub(super) fn has_key(&self, key: &str) -> bool {
        self.taken.contains_key(key)
    }

    pub(super) fn has_faults(&self) -> bool {
        self.has_key("faults") || self.has_key("nemesis")
    }

    /// Returns the number of nodes whose loss the file tolerates.
    pub(super) fn find_tolerates(&self) -> Option<u32> {
        serde_json::from_value(self.taken.get("tolerates")?.clone()).ok()
    }

    /// Returns a time that the file sets for its nemesis.
    fn find_nemesis_time(&self, key: &str) -> Option<Span> {
        serde_json::from_value(self.taken.get("nemesis")?[key].clone()).ok()
    }
}

/// Returns the length of the load of a file that lists faults: its own `time_limit`, or else the default.
fn find_time_limit(file: &Map<String, Value>) -> Option<Span> {
    let faults = file.get("faults")?.as_array()?;
    if faults.is_empty() {
        return None;
    }

    let settings = file.get("workload").and_then(Value::as_object).and_then(|it| it.values().next());
    let written = settings.and_then(|it| serde_json::from_value(it["time_limit"].clone()).ok());
    Some(written.unwrap_or(Load::default().time_limit))
}

/// Returns the kinds of faults that a test allows, for its nemesis.
fn list_kinds(session: &NodeSession) -> Vec<&'static str> {
    let NodeSession { outline, syncs, file, .. } = session;
    let allows = |fault| outline.roles.iter().any(|role| role.faults.contains(&fault));

    let mut network_faults = outline.faults.clone();
    if file.time_limit.is_some() {
        network_faults.remove(&NetworkFault::LongOutage);
    }
    let mut kinds: Vec<_> = network_faults.iter().map(|fault| fault.as_kind()).collect();
    kinds.extend(Fault::ALL.into_iter().filter(|fault| allows(*fault)).map(Fault::as_kind));

    if allows(Fault::Crash) {
        kinds.push("crash-all");
    }
    if *syncs && allows(Fault::Crash) {
        kinds.extend(["crash-in-sync", "slow-sync"]);
    }
    if *syncs && allows(Fault::Kill) {
        kinds.extend(["kill-all", "kill-in-sync"]);
    }
    if !kinds.is_empty() {
        kinds.extend(["reactive", "swarm"]);
    }
    kinds
}

/// Returns the scenario of a test, which leaves its load and its pace open.
/// Its latency is bounded, so that only a fault makes a message slow.
fn to_json(session: &NodeSession) -> Value {
    let NodeSession { name, outline, .. } = session;
    let kinds = list_kinds(session);
    let network_faults: Vec<_> = outline.faults.iter().map(|fault| fault.as_kind()).collect();
    let mut json = json!({
        "name": name,
        "nodes": outline.hosts.len(),
        "protocol": { NODE_TEST_PROTOCOL: { "test": name, "network_faults": network_faults } },
        "network": { "latency": { "uniform": { "min": "1ms", "max": "20ms" } } },
        "warmup": Span::from(outline.warmup),
        "nemesis": if kinds.is_empty() { Value::Null } else { json!({ "kinds": kinds }) },
    });
    if session.syncs {
        json["disk"] = json!({ "sync": "5ms" });
    }

    if let Some(workload) = session.workload {
        json["workload"] = json!({ workload: {} });
    } else {
        json["workload"] = json!({ HOST_WORKLOAD: { "test": name, "has_bursts": true } });
        json["topology"] = json!("total");
        json["timeout"] = json!(REQUEST_TIMEOUT);
    }

    for (key, value) in &session.file.taken {
        json[key] = value.clone();
    }
    if let Some(count) = session.tolerates {
        json["tolerates"] = json!(count);
    }
    apply_claims(session, &mut json);
    json
}

/// Writes what a test demands and excuses today into one of its scenarios, which may be a saved one.
pub(super) fn apply_claims(session: &NodeSession, json: &mut Value) {
    if let Some(counts) = session.copy_counts.get() {
        json["protocol"][NODE_TEST_PROTOCOL]["copy_counts"] = json!(counts);
    }
    for key in ["may_retire", "must_answer"] {
        if let Some(value) = session.file.taken.get(key) {
            json[key] = value.clone();
        }
    }

    // The judge of steps knows the time to recover itself.
    let recovery_time = session.outline.recovery_time;
    if session.workload.is_some() && recovery_time > DEFAULT_RECOVERY_TIME {
        json["settle"] = json!(Span::from(recovery_time));
    }
}

fn set_load(json: &mut Value, rate: f64, time_limit: Span) {
    let settings = &mut json["workload"][HOST_WORKLOAD];
    settings["rate"] = json!(rate);
    settings["time_limit"] = json!(time_limit);
}

/// Returns a scenario with steps whose faults have this interval, unless its file has one.
fn to_paced(session: &NodeSession, interval_millis: u64) -> Value {
    let file = &session.file;
    let interval = file.find_nemesis_time("interval").unwrap_or(Span::from_millis(interval_millis));
    let delay = file.find_nemesis_time("delay").unwrap_or(Span::from_nanos(interval.as_nanos() / 2));
    let length = delay + Span::from_nanos(interval.as_nanos().saturating_mul(INTERVALS_PER_RUN));

    let mut json = to_json(session);
    set_load(&mut json, STEPS_PER_INTERVAL / interval.as_secs_f64(), file.time_limit.unwrap_or(length));
    if let Some(nemesis) = json["nemesis"].as_object_mut() {
        nemesis.insert("interval".to_owned(), json!(interval));
        nemesis.insert("delay".to_owned(), json!(delay));
    }
    json
}

fn to_scenario(session: &NodeSession, json: &Value) -> Scenario {
    read(session.protocol, "the test", &json.to_string()).unwrap_or_else(|error| panic!("{error}"))
}

/// Returns the text from which the search begins.
pub(super) fn to_usual_text(session: &NodeSession) -> String {
    let json = if session.workload.is_some() { to_json(session) } else { to_paced(session, PACES[0]) };
    format!("{json:#}")
}

/// Returns what the search of a test with steps draws from.
pub(super) fn to_plan(session: &NodeSession) -> Scenarios {
    let file = &session.file;
    let variants = PACES.map(|pace| to_scenario(session, &to_paced(session, pace)));
    let open = OpenSettings {
        rate: true,
        time_limit: file.time_limit.is_none(),
        interval: file.find_nemesis_time("interval").is_none(),
        delay: file.find_nemesis_time("delay").is_none(),
        size: false,
    };
    let focused = FocusedRuns {
        calm: session.outline.has_steps().then(|| to_calm(session)),
        stormy: variants[0].clone(),
        recovery_time: session.outline.recovery_time.into(),
    };
    Scenarios {
        usual: variants[0].clone(),
        variants: variants.into(),
        open,
        idle_cost: IdleCost::Low,
        clients: session.outline.list_clients(),
        focused,
    }
}

/// Returns a scenario without faults.
fn to_calm(session: &NodeSession) -> Scenario {
    let mut json = if session.workload.is_some() { to_json(session) } else { to_paced(session, PACES[0]) };
    json["nemesis"] = Value::Null;
    json["faults"] = json!([]);

    // The network of a file counts as unreliable, so it would also excuse every unknown outcome.
    if session.file.has_key("network") {
        json["network"] = json!({ "latency": "1ms" });
        json["protocol"][NODE_TEST_PROTOCOL]["is_calm"] = json!(true);
    }
    to_scenario(session, &json)
}

/// Returns the run that shows how many nodes hold each key.
pub(super) fn to_counting(session: &NodeSession) -> Scenario {
    Scenario { settle: COUNTING_SETTLE + session.outline.recovery_time.into(), ..to_calm(session) }
}
