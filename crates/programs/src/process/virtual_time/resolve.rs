//! Writes out what a scenario leaves to its system file: the requests, their nodes, and the targets of random
//! faults.
//!
//! A run is that of the resolved scenario, so a saved failure needs neither `requests` nor `[faults]` again.

use rumormill_engine::scenario::document::{Document, Raw, ScenarioError};
use rumormill_engine::scenario::system::{SystemChoices, with_drawn_system};
use rumormill_engine::scenario::{ExplicitOperation, Scenario};
use rumormill_engine::sim::fault::machine::{BadLookups, ClockStep, Hosts};
use rumormill_engine::sim::fault::system::OneClient;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::rng::Key;
use rumormill_node::time::{Span, Time};
use rumormill_search::Protocol;
use serde_json::value::RawValue;

use super::PreparationError;
use crate::deployment::http::HttpRequest;
use crate::deployment::templates::RequestId;
use crate::deployment::{Clients, Deployment, REQUESTS, UPGRADE, has_written_id};
use crate::process::line::shorten_line;

/// Maximum number of requests that a command may print.
const MAX_REQUESTS: usize = 50_000;

/// Runs the command of `requests` for a scenario and a number, and returns its lines.
type PrintRequests<'a> = &'a dyn Fn(&str, &Scenario, u64) -> Result<Vec<Vec<u8>>, PreparationError>;

/// Returns the scenario without anything left to draw.
/// If there are no requests because of the error, no run must begin.
///
/// `built_in` draws the requests of a built-in workload.
pub(super) fn resolve(
    scenario: &Scenario,
    deployment: &Deployment,
    built_in: &dyn Protocol,
    print_requests: PrintRequests<'_>,
) -> (Scenario, Option<PreparationError>) {
    let mut scenario = with_drawn_system(scenario);
    let members = scenario.members();
    let load = Load::of(&scenario);
    if let Some(nemesis) = scenario.nemesis.take() {
        let faults =
            deployment.to_scope(&members).draw_faults(&nemesis, scenario.seed, load.time_limit).into_iter();
        scenario.faults.extend(faults.map(|fault| Fault { at: fault.at + scenario.warmup, ..fault }));
    }

    if scenario.operations.is_some() {
        if deployment.clients.http.is_some() {
            complete_listed_requests(&mut scenario, &deployment.clients);
        }
        add_reads_of_checks(&mut scenario, deployment);
        return (scenario, None);
    }

    let mut operations = built_in.drawn(&scenario).operations;
    let mut error = None;
    if deployment.clients.has_load() && scenario.workload.name == REQUESTS {
        match (load.check_count().map_err(|text| PreparationError { text, quote: None }))
            .and_then(|()| list_requests(deployment, &scenario, load.request_count(), print_requests))
        {
            Ok((requests, final_requests)) => {
                operations = schedule(requests, &scenario, load.time_limit);
                let system = scenario.system.get_or_insert_with(SystemChoices::default);
                system.final_requests = final_requests;
                system.load_arguments = Some([scenario.seed, load.request_count()]);
                add_reads_of_checks(&mut scenario, deployment);
            }
            Err(cause) => error = Some(cause),
        }
    }

    let served = deployment.nodes_of(deployment.served_role(), &members);
    let client_count = scenario.client_count();
    operations.retain(|_| !served.is_empty());
    for operation in &mut operations {
        operation.node = served[(operation.client % client_count) as usize % served.len()];
    }

    (Scenario { operations: Some(operations), ..scenario }, error)
}

/// The settings that all workloads share.
struct Load {
    rate: f64,
    time_limit: Span,
}

impl Load {
    fn of(scenario: &Scenario) -> Load {
        let settings =
            Document::parse("the workload", &scenario.workload.config.0).expect("the scenario was checked");
        Load {
            rate: settings.get("rate").and_then(Result::ok).unwrap_or_default(),
            time_limit: settings.get("time_limit").and_then(Result::ok).unwrap_or_default(),
        }
    }

    fn check_count(&self) -> Result<(), String> {
        if self.request_count() <= MAX_REQUESTS as u64 {
            return Ok(());
        }
        Err(format!(
            "{} requests a second for {} are {} requests, but a load may have at most {MAX_REQUESTS}; lower the rate or the time limit",
            self.rate,
            self.time_limit,
            self.request_count()
        ))
    }

    fn request_count(&self) -> u64 {
        (self.rate * self.time_limit.as_secs_f64()).ceil() as u64
    }
}

/// Returns the requests of the load, and the final ones. `count` is the number that was asked for.
fn list_requests(
    deployment: &Deployment,
    scenario: &Scenario,
    count: u64,
    print_requests: PrintRequests<'_>,
) -> Result<(Vec<Raw>, Vec<Raw>), PreparationError> {
    let clients = &deployment.clients;
    let (requests, mut finals) = match &clients.requests {
        Some(command) => parse_requests(&print_requests(command, scenario, count)?, count, clients)?,
        None => {
            (clients.draw_requests(scenario.seed, count as usize).iter().map(to_raw).collect(), Vec::new())
        }
    };

    for template in &clients.final_requests {
        finals.extend(clients.expand_final(template, finals.len()).iter().map(to_raw));
    }

    if clients.requests.is_some() && (1..count).contains(&(requests.len() as u64)) {
        require_writes(deployment, &requests)?;
    }
    Ok((requests, finals))
}

/// Fails if a `once_in` has nothing to look for in a load that is shorter than was asked.
/// A run would take that for a shrunk one, and only warn.
fn require_writes(deployment: &Deployment, requests: &[Raw]) -> Result<(), PreparationError> {
    for (name, check) in &deployment.checks {
        if check.demand.is_about_writes()
            && !requests.iter().any(|request| has_written_id(&request.0, check.of()))
        {
            let text = format!(
                "clients.requests printed no write with an `id` that the check {name} could look for; add that field as a text, or correct `of`"
            );
            return Err(PreparationError { text, quote: None });
        }
    }
    Ok(())
}

/// Gives the requests of a scenario what the built-in client needs with the present headers.
fn complete_listed_requests(scenario: &mut Scenario, clients: &Clients) {
    let load = scenario.operations.iter_mut().flatten().map(|operation| &mut operation.request);
    let listed = load.chain(scenario.system.iter_mut().flat_map(|system| &mut system.final_requests));
    let (mut requests, places): (Vec<HttpRequest>, Vec<&mut Raw>) =
        listed.filter_map(|raw| Some((serde_json::from_str::<HttpRequest>(&raw.0).ok()?, raw))).unzip();
    clients.complete_listed(&mut requests);
    for (request, place) in requests.iter().zip(places) {
        *place = to_raw(request);
    }
}

/// Adds the final requests that the checks read, unless the scenario has them.
fn add_reads_of_checks(scenario: &mut Scenario, deployment: &Deployment) {
    if let Some(system) = &mut scenario.system
        && scenario.workload.name == REQUESTS
    {
        let finals: Vec<_> = system.final_requests.iter().map(|request| request.0.as_str()).collect();
        let missing = deployment.list_missing_reads(&finals);
        system.final_requests.extend(missing.iter().map(to_raw));
    }
}

pub(super) fn to_raw(request: &HttpRequest) -> Raw {
    to_saved_form(&request.to_json()).expect("the request comes from a template or a scenario")
}

/// Returns a request as it is read from a scenario.
/// A saved scenario must give a client the same bytes, and must be readable.
fn to_saved_form(request: &str) -> Result<Raw, ScenarioError> {
    let document = Document::parse("", &format!("{{\"operations\": [{{\"request\": {request}}}]}}"))?;
    document.get("operations.0.request").expect("it has this key")
}

/// Splits the lines that a command has printed into the requests of the load, and the final ones.
fn parse_requests(
    lines: &[Vec<u8>],
    count: u64,
    clients: &Clients,
) -> Result<(Vec<Raw>, Vec<Raw>), PreparationError> {
    let to_error =
        |words: String| PreparationError { text: format!("clients.requests {words}"), quote: None };
    if lines.len() > MAX_REQUESTS {
        return Err(to_error(format!(
            "printed more than {MAX_REQUESTS} lines; lower `rate` or `time_limit`"
        )));
    }

    if lines.is_empty() && count > 0 {
        return Err(to_error("printed no request; print one JSON object on each line of stdout".to_owned()));
    }
    if lines.first().is_some_and(|line| line.starts_with(b"\xff\xfe") || line.starts_with(b"\xfe\xff")) {
        return Err(to_error("printed UTF-16; print UTF-8, or save its file as UTF-8".to_owned()));
    }

    let mut requests = Vec::new();
    let mut final_requests = Vec::new();
    for (index, line) in lines.iter().enumerate() {
        let reject = |cause: &str| to_error(format!("printed {}: {cause}", shorten_line(line)));
        let mut fields: IndexMap<String, &RawValue> = serde_json::from_slice(line)
            .map_err(|_| reject("this is not a JSON object; write logs to stderr"))?;
        let is_final =
            fields.shift_remove("final").map_or(Ok(false), |mark| serde_json::from_str(mark.get()));
        let is_final = is_final.map_err(|_| reject("`final` must be true or false"))?;
        let request = if clients.http.is_some() {
            clients.complete_request(&fields, RequestId::Load(index)).map_err(|text| reject(&text))?.to_json()
        } else {
            let tag = fields.shift_remove("type").map_or("\"request\"", RawValue::get);
            if !tag.starts_with('"') {
                return Err(reject("`type` must be a text"));
            }
            let others: String =
                fields.iter().map(|(key, value)| format!(",{}:{value}", serde_json::json!(key))).collect();
            format!("{{\"type\":{tag}{others}}}")
        };

        if is_final { &mut final_requests } else { &mut requests }
            .push(to_saved_form(&request).map_err(|error| reject(&error.text))?);
    }
    Ok((requests, final_requests))
}

/// Gives the requests random times in their order, and clients in turn.
fn schedule(requests: Vec<Raw>, scenario: &Scenario, time_limit: Span) -> Vec<ExplicitOperation> {
    let mut stream = Key::new(scenario.seed, "ops").stream();
    let start = Time::ZERO + scenario.warmup;
    let mut times: Vec<Time> = requests
        .iter()
        .map(|_| start + Span::from_nanos(stream.below(time_limit.as_nanos().max(1))))
        .collect();
    times.sort_unstable();
    scenario.gather_batches(times.iter_mut());

    let clients = (0..scenario.client_count()).cycle();
    let node = rumormill_node::id::NodeId(0);
    times
        .into_iter()
        .zip(clients)
        .zip(requests)
        .map(|((at, client), request)| ExplicitOperation { at, client, node, request })
        .collect()
}

/// Returns an error if a scenario has a request that the built-in client cannot send.
fn check_http_requests(scenario: &Scenario) -> Result<(), ScenarioError> {
    if scenario.workload.name != REQUESTS {
        return Err(ScenarioError::at(
            "workload",
            "the built-in HTTP client cannot send the requests of a workload; write a client for `clients.run`",
        ));
    }

    let check = |request: &Raw| {
        let request: HttpRequest = serde_json::from_str(&request.0).map_err(|_| "the system file has `clients.http`, so a request needs the texts `type`, `method` and `path`; it may also have `body`, `headers`, `id` and `key`")?;
        request.validate()
    };

    for (index, operation) in scenario.operations.iter().flatten().enumerate() {
        check(&operation.request)
            .map_err(|text| ScenarioError::at(format!("operations.{index}.request"), text))?;
    }

    for (index, request) in scenario.system.iter().flat_map(|system| &system.final_requests).enumerate() {
        check(request).map_err(|text| ScenarioError::at(format!("system.final_requests.{index}"), text))?;
    }
    Ok(())
}

/// Returns an error if a scenario asks for something that the system file does not have.
pub(super) fn check_references(scenario: &Scenario, deployment: &Deployment) -> Result<(), ScenarioError> {
    let has_requests = scenario.workload.name != REQUESTS
        || scenario.operations.as_ref().is_some_and(|operations| !operations.is_empty())
        || scenario.system.as_ref().is_some_and(|system| !system.final_requests.is_empty());
    if has_requests && !deployment.clients.exist() {
        return Err(ScenarioError::at(
            "workload",
            "the system file has no clients to send requests; add [clients] with the key `run` or `http`",
        ));
    }

    if scenario.workload.name == REQUESTS && scenario.operations.is_none() && deployment.clients.has_load() {
        Load::of(&with_drawn_system(scenario))
            .check_count()
            .map_err(|text| ScenarioError::at("workload.requests.rate", text))?;
    }

    if deployment.clients.http.is_some() {
        check_http_requests(scenario)?;
    }
    if deployment.nodes_of(deployment.served_role(), &scenario.members()).is_empty() {
        return Err(ScenarioError::at("absent", "no node is left for the clients; keep one of their role"));
    }

    for (index, request) in scenario.system.iter().flat_map(|system| &system.final_requests).enumerate() {
        let has_type = serde_json::from_str::<serde_json::Value>(&request.0)
            .is_ok_and(|request| request["type"].is_string());
        if !has_type || scenario.workload.name != REQUESTS {
            let text = "a final request is an object with a `type`, and needs the workload `requests`";
            return Err(ScenarioError::at(format!("system.final_requests.{index}"), text));
        }
    }

    for (index, fault) in scenario.faults.iter().enumerate() {
        check_clients_of(&fault.fault, scenario, deployment)
            .map_err(|text| ScenarioError::at(format!("faults.{index}"), text))?;
        let FaultKind::Action(action) = &fault.fault else { continue };
        let path = format!("faults.{index}.fault.action");
        let listed = deployment.actions.get(&action.name);
        if listed.is_none() && action.name != UPGRADE {
            let names: Vec<&str> = deployment.actions.keys().map(String::as_str).collect();
            return Err(ScenarioError::unknown_name("action", &action.name, &names)
                .under_key("name")
                .under_key(&path));
        }

        let can_run = |role| {
            listed.map_or(deployment.role(role).upgrade.is_some(), |listed| {
                deployment.role_of_action(listed) == role
            })
        };
        if let Some(node) = action.nodes.iter().find(|node| !can_run(deployment.role_of(*node))) {
            return Err(ScenarioError::at(
                path + ".nodes",
                format!("the system file gives {node} no such action"),
            ));
        }
    }
    Ok(())
}

/// Returns an error if a fault is for other clients than the system has.
fn check_clients_of(fault: &FaultKind, scenario: &Scenario, deployment: &Deployment) -> Result<(), String> {
    if !deployment.clients.exist() {
        return Ok(());
    }

    // Listed requests may need further clients, and with ranges each seed has its own number.
    let has_fixed_count = scenario.operations.is_none() && scenario.load_ranges.is_none();
    let count = scenario.client_count();
    let served = deployment.served_role();
    match fault {
        FaultKind::OneClient(OneClient { client: Some(number), .. })
            if has_fixed_count && *number >= count =>
        {
            Err(format!("there is no client c{number}; write a number below {count}, or remove `client`"))
        }
        FaultKind::OneClient(OneClient { nodes, cut: None, .. })
        | FaultKind::ClockStep(ClockStep { nodes, on: Hosts::Clients, .. })
        | FaultKind::Lookups(BadLookups { nodes, on: Hosts::Clients, .. })
            if nodes.iter().all(|node| deployment.role_of(node) != served) =>
        {
            Err(format!(
                "no client talks to {nodes}; name nodes of the role {}",
                deployment.role_name(served)
            ))
        }
        _ => Ok(()),
    }
}
