//! The scenarios of a test of nodes: what its file says, and the defaults for all that it leaves open.
//!
//! A step may ask any node, so its outcomes do not show how long a failover takes. As for hosts, the seeds
//! have several paces instead. A built-in workload lets the engine measure the nodes.

use rumormill_engine::scenario::document::{Document, Item, Raw, ScenarioError};
use rumormill_engine::scenario::expect::Expect;
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_engine::scenario::traits::NODE_TEST_PROTOCOL;
use rumormill_engine::scenario::variation::set_setting;
use rumormill_engine::scenario::{Choice, Scenario};
use rumormill_engine::sim::active_faults::is_ruled_out;
use rumormill_engine::sim::fault::{Nemesis, NemesisKind};
use rumormill_engine::sim::network::{Latency, NetworkConfig};
use rumormill_engine::workload::Workload as _;
use rumormill_engine::workload::load::Load;
use rumormill_node::base::id::NodeSet;
use rumormill_node::base::topology::Topology;
use rumormill_node::time::{Span, Time};
use rumormill_search::Protocol;
use rumormill_search::plan::Scenarios;
use rumormill_search::plan::focused_runs::FocusedRuns;
use rumormill_search::plan::loads::find_open_settings;
use rumormill_search::protocol::role_names::with_role_names;
use rumormill_search::walks::{IdleCost, OpenSettings};

use super::session::{NodeSession, RunSettings};
use crate::Fault;
use crate::fault::FaultSet as _;
use crate::judge::workload::{REQUEST_TIMEOUT, Steps};
use crate::testing::test_failure::MESSAGES_PER_STEP;

/// The times between two faults in milliseconds, each as often as it should be drawn. The first is the usual
/// one.
const PACES: [u64; 4] = [1_000, 1_000, 300, 3_000];
/// The length of a load, in such intervals, and the steps in each.
const INTERVALS_PER_RUN: u64 = 10;
const STEPS_PER_INTERVAL: f64 = 10.0;

/// The time that the run which counts the copies of keys gets to spread them, besides the time to recover.
const COUNTING_SETTLE: Span = Span::from_secs(60);

/// It is bounded, so that only a fault makes a message slow.
const LATENCY: Latency = Latency::Uniform { min: Span::from_millis(1), max: Span::from_millis(20) };
/// The latency that replaces a written network in a run without faults.
const CALM_LATENCY: Latency = Latency::Constant(Span::from_millis(1));
const SYNC_TIME: Latency = Latency::Constant(Span::from_millis(5));

/// Returns the scenario from which the search begins, and its open settings.
///
/// # Errors
/// The first invalid value of the test's file, with its line.
pub(super) fn draft(
    session: &NodeSession,
    protocol: &dyn Protocol,
) -> Result<(Scenario, OpenSettings), ScenarioError> {
    // The file is read for the nodes alone, so that it can name no client.
    let mut document = with_required_keys(session);
    let mut scenario = ScenarioFile::read(&with_role_names(protocol, &document))?.scenario;
    let open = find_open_settings(&document, &scenario);
    fill_defaults(session, &mut scenario, open);

    let ruled_out = scenario.faults.iter().position(|fault| is_ruled_out(fault, &session.layout));
    if let Some(index) = ruled_out {
        let text = "the test rules this fault out; remove it here, or from `without_faults`";
        return Err(document.locate_error(ScenarioError::at(format!("faults.{index}"), text)));
    }
    if let Some(error) = scenario.find_error() {
        return Err(document.locate_error(error));
    }

    if session.workload.is_none() {
        add_clients(session, &mut scenario);
        scenario = to_paced(session, &scenario, open, PACES[0]);
        document =
            document.with_value(&format!("workload.{}", Steps::NAME), scenario.workload.config.0.clone());
    }
    Ok((protocol.in_full(&scenario, &document)?, open))
}

/// Returns the file with the keys that each scenario needs. A test takes them from its calls.
fn with_required_keys(session: &NodeSession) -> Document {
    let NodeSession { name, outline, file, .. } = session;
    let settings = RunSettings { network_faults: outline.name_network_faults(), ..RunSettings::default() };
    let mut protocol = Choice { name: NODE_TEST_PROTOCOL.to_owned(), config: Raw::of_config(&settings) };
    outline.write_choices(&mut protocol);
    let to_choice = |name: &str, settings: &str| format!(r#"{{ "{name}": {settings} }}"#);

    let mut values = vec![
        ("name", Raw::of_config(name).0),
        ("nodes", session.node_count().to_string()),
        ("protocol", to_choice(&protocol.name, &protocol.config.0)),
    ];
    match session.workload {
        Some(_) if file.has_key("workload") => {}
        Some(workload) => values.push(("workload", to_choice(workload, "{}"))),
        None => {
            let load = file.find_load().map_or("{}".to_owned(), Item::json);
            values.push(("workload", to_choice(Steps::NAME, &load)));
        }
    }
    file.document
        .with_values(&values.into_iter().map(|(key, json)| (key.to_owned(), json)).collect::<Vec<_>>())
}

/// Gives a scenario the test's own value for each key that its file lacks.
fn fill_defaults(session: &NodeSession, scenario: &mut Scenario, open: OpenSettings) {
    let file = &session.file;
    if !file.has_key("network") {
        scenario.network.latency = LATENCY;
    }
    if !file.has_key("disk") && session.syncs {
        scenario.disk.sync = SYNC_TIME;
    }
    if !file.has_key("nemesis") {
        scenario.nemesis = choose_nemesis(session, open);
    }

    scenario.warmup = session.outline.warmup.into();
    scenario.tolerates = scenario.tolerates.or(session.tolerates);
    if session.has_deadline()
        && let Some(limit) = session.recovery_limit
    {
        scenario.settle = limit.into();
        scenario.has_written_default_settle = true;
    }
}

/// Returns a nemesis with the faults that a test allows, if there are any.
fn choose_nemesis(session: &NodeSession, open: OpenSettings) -> Option<Nemesis> {
    use NemesisKind::{CrashAll, CrashInSync, KillAll, KillInSync, LongOutage, Reactive, SlowSync, Swarm};
    let NodeSession { outline, syncs, .. } = session;
    let allows = |fault| {
        session.allows_for_nodes(fault) || outline.roles[1..].iter().any(|role| role.faults.contains(&fault))
    };

    // A long outage prolongs a run, which a fixed length rules out.
    let mut kinds = outline.list_network_kinds();
    kinds.retain(|kind| *kind != LongOutage || open.time_limit);
    kinds.extend(Fault::ALL.into_iter().filter(|fault| allows(*fault)).filter_map(Fault::to_kind));

    if allows(Fault::Crash) {
        kinds.push(CrashAll);
    }
    if *syncs && allows(Fault::Crash) {
        kinds.extend([CrashInSync, SlowSync]);
    }
    if *syncs && allows(Fault::Kill) {
        kinds.extend([KillAll, KillInSync]);
    }
    if kinds.is_empty() {
        return None;
    }

    kinds.extend([Reactive, Swarm]);
    Some(Nemesis { kinds, ..Nemesis::default() })
}

/// Adds the clients to a scenario of the nodes alone. Its listed faults keep to the nodes.
fn add_clients(session: &NodeSession, scenario: &mut Scenario) {
    let nodes = NodeSet::from_nodes(scenario.members().iter());
    for fault in &mut scenario.faults {
        fault.name_nodes(&nodes);
    }

    scenario.nodes = session.outline.hosts.len() as u32;
    scenario.topology = Topology::Total;
    scenario.timeout = REQUEST_TIMEOUT;
    set_setting(&mut scenario.workload, "has_bursts", true);
}

/// Returns a scenario with steps whose faults have this interval, as far as its settings are open.
fn to_paced(session: &NodeSession, given: &Scenario, open: OpenSettings, interval_millis: u64) -> Scenario {
    let mut scenario = given.clone();
    let interval = match &given.nemesis {
        Some(written) if !open.interval => written.interval,
        _ => Span::from_millis(interval_millis),
    };
    let delay = match &given.nemesis {
        Some(written) if !open.delay => written.delay,
        _ => Span::from_nanos(interval.as_nanos() / 2),
    };
    if let Some(nemesis) = &mut scenario.nemesis {
        nemesis.interval = interval;
        nemesis.delay = delay;
    }

    if open.rate {
        set_setting(&mut scenario.workload, "rate", STEPS_PER_INTERVAL / interval.as_secs_f64());
    }
    if session.file.find_load().is_none_or(|load| load.child("time_limit").is_none()) {
        let paced = delay + Span::from_nanos(interval.as_nanos().saturating_mul(INTERVALS_PER_RUN));
        let length = if open.time_limit { paced } else { measure_listed_faults(given).max(delay + delay) };
        set_setting(&mut scenario.workload, "time_limit", length);
    }
    scenario
}

/// Returns the length of a load that outlasts the listed faults. It is at least the default one.
fn measure_listed_faults(scenario: &Scenario) -> Span {
    let ends = scenario.faults.iter().map(|fault| {
        fault.at + fault.lasts.filter(|length| *length != Span::FOREVER).unwrap_or(Span::from_secs(1))
    });
    let load_start = Time::ZERO + scenario.warmup;
    ends.fold(load_start + Load::default().time_limit, Time::max).since(load_start)
}

/// Returns what the search of a test with steps draws from.
pub(super) fn to_plan(session: &NodeSession, given: &Scenario, open: OpenSettings) -> Scenarios {
    let usual = Scenario { expect: Expect::default(), ..given.clone() };
    let focused = FocusedRuns {
        calm: session.outline.has_steps().then(|| to_calm(session, &usual)),
        stormy: usual.clone(),
        recovery_time: session.outline.recovery_time.into(),
    };
    Scenarios {
        variants: PACES.map(|pace| to_paced(session, &usual, open, pace)).into(),
        usual,
        open,
        idle_cost: IdleCost::Low,
        clients: session.outline.list_clients(),
        focused,
    }
}

/// Returns a scenario without faults.
pub(super) fn to_calm(session: &NodeSession, given: &Scenario) -> Scenario {
    let mut calm = given.without_faults();

    // The network of a file counts as unreliable, so it would also excuse every unknown outcome.
    if session.file.has_key("network") {
        calm.network = NetworkConfig { latency: CALM_LATENCY, ..NetworkConfig::default() };
        set_setting(&mut calm.protocol, "is_calm", true);
    }
    calm
}

/// Returns a run without faults that has the bound of `max_messages_per_step`, if the test has that.
pub(super) fn with_message_bound(session: &NodeSession, calm: &Scenario) -> Option<Scenario> {
    let count = session.max_messages_per_step?;
    let mut scenario = calm.clone();
    scenario.expect.bounds.insert(MESSAGES_PER_STEP.to_owned(), format!("<={count}").parse());
    Some(scenario)
}

/// Returns the run that shows how many nodes hold each key.
pub(super) fn to_counting(session: &NodeSession, given: &Scenario) -> Scenario {
    Scenario { settle: COUNTING_SETTLE + session.outline.recovery_time.into(), ..to_calm(session, given) }
}

/// Writes into a scenario what that run has shown.
pub(super) fn write_copy_counts(session: &NodeSession, scenario: &mut Scenario) {
    if let Some(counts) = session.copy_counts.get() {
        set_setting(&mut scenario.protocol, "copy_counts", counts);
    }
}

/// Writes what a test demands and excuses today into a saved run, so that a cure also works for that run.
/// `given` is the scenario of the test.
pub(super) fn apply_claims(session: &NodeSession, given: &Scenario, saved: &mut Scenario) {
    write_copy_counts(session, saved);
    if session.has_deadline() {
        saved.settle = given.settle;
        saved.has_written_default_settle = given.has_written_default_settle;
    }
    if !saved.expect.bounds.is_empty() {
        saved.expect = given.expect.clone();
    }

    saved.may_retire |= given.may_retire;
    saved.must_answer = given.must_answer.or(saved.must_answer);
    saved.order_dependence = given.order_dependence.or(saved.order_dependence);
    saved.start_date = given.start_date.or(saved.start_date);
    if session.file.has_key("timeout") {
        saved.timeout = given.timeout;
    }
    if session.file.has_key("max_events") {
        saved.max_events = given.max_events;
    }
}
