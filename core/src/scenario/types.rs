//! Checks the parts of a scenario that depend on the types of its protocol and its workload: settings, requests and names of figures.
//!
//! These parts are checked once, when the file is read. Every error has a position in the file. Later code relies on the result.

use super::document::{Document, Raw, ScenarioError, nearest};
use super::expect::{Bound, Bounds, ParseBoundError};
use super::{Choice, MAX_DRAWN_FAULTS, MAX_DRAWN_OPERATIONS, Scenario};
use crate::base::figure::Figure;
use crate::base::time::{Span, Time};
use crate::node::Node;
use crate::node::wire::{DecodeError, Payload as _, decode};
use crate::workload::load::Load;
use crate::workload::{Workload, has_sized_values, has_unused_size};

/// Properties of a workload's settings that do not depend on their type.
struct LoadEstimate {
    time_limit: Span,
    /// Expected number of operations.
    operations: f64,
    /// Key and description of an invalid setting.
    problem: Option<(&'static str, String)>,
}

impl Raw {
    /// Serializes settings. `()` becomes an empty object, as in files, but `None` stays null.
    pub(crate) fn of_config<T: serde::Serialize>(config: &T) -> Raw {
        let json = serde_json::to_string(config).expect("settings can be written as JSON");
        Raw(if json == "null" && size_of::<T>() == 0 { "{}".to_owned() } else { json })
    }
}

impl Scenario {
    /// Checks everything that depends on the types of the protocol and the workload, and returns the scenario with all their settings
    /// written out. The result can be run.
    ///
    /// # Errors
    /// The first invalid value, with its position.
    pub fn validate_and_fill_defaults<N: Node<Workload: Workload>>(
        &self,
        document: &Document,
    ) -> Result<Scenario, ScenarioError> {
        let name = &self.protocol.name;
        let item = document.root().find("protocol").and_then(|item| item.child(name));
        let item = item.expect("the protocol is in the document");
        let locate =
            |error: ScenarioError| document.locate_error(error.under_key(name).under_key("protocol"));
        let config: N::Config = item.read().map_err(locate)?;
        let workload_config = self.read_workload::<N::Workload>(document)?;
        for index in 0..self.operations.as_ref().map_or(0, Vec::len) {
            let path = format!("operations.{index}.request");
            check_request::<N::Workload>(&path, document).map_err(|error| document.locate_error(error))?;
        }
        Ok(Scenario {
            protocol: Choice { name: name.clone(), config: Raw::of_config(&config) },
            workload: Choice { name: self.workload.name.clone(), config: Raw::of_config(&workload_config) },
            ..self.clone()
        })
    }

    /// Checks that all figures in `expect` exist, and that their bounds have the right units. Otherwise the bounds could never hold.
    ///
    /// # Errors
    /// The first unknown figure or invalid bound.
    pub fn check_expect(&self, figures: &[Figure], document: &Document) -> Result<(), ScenarioError> {
        let names: Vec<String> = figures.iter().map(Figure::display_name).collect();
        let first_error = |bounds: &Bounds, keywords: &[&str]| {
            let known: Vec<&str> = keywords.iter().copied().chain(names.iter().map(String::as_str)).collect();
            let check_bound = |(name, bound): (&String, &Result<Bound, ParseBoundError>)| {
                let error = match (Figure::find(figures, name), bound) {
                    (None, _) => ScenarioError::unknown_name("key", name, &known),
                    (Some(_), Err(error)) => ScenarioError::at("", error.to_string()),
                    (Some(figure), Ok(bound)) => ScenarioError::at("", bound.problem(name, figure.unit)?),
                };
                Some(error.under_key(name))
            };
            bounds.iter().find_map(check_bound)
        };
        let problem = first_error(&self.expect.bounds, &["verdict", "storm", "digest", "engine"])
            .or_else(|| first_error(&self.expect.storm, &[]).map(|error| error.under_key("storm")));
        problem.map_or(Ok(()), |error| Err(document.locate_error(error.under_key("expect"))))
    }

    /// Parses and checks the settings of the workload.
    fn read_workload<W: Workload>(&self, document: &Document) -> Result<W::Config, ScenarioError> {
        self.check_workload(W::NAME, document)?;
        let path = format!("workload.{}", W::NAME);
        let config = document.get(&path).expect("the workload is in the document");
        let config: W::Config =
            if has_unused_size::<W>() { config.map_err(without_size_key)? } else { config? };
        let load = LoadEstimate {
            time_limit: W::time_limit(&config),
            operations: W::expected(&config),
            problem: check_size_key(W::NAME, config.as_ref())
                .or_else(|| W::problem_in(&config, &self.members())),
        };
        self.check_load(&path, load).map_or(Ok(config), |error| Err(document.locate_error(error)))
    }

    /// Checks that the scenario names the workload that the protocol serves.
    fn check_workload(&self, served: &str, document: &Document) -> Result<(), ScenarioError> {
        let name = &self.workload.name;
        if name == served {
            return Ok(());
        }
        let text = match nearest(name, &[served]) {
            None => {
                format!("protocol `{}` serves the workload `{served}`, not `{name}`", self.protocol.name)
            }
            Some(near) => format!("unknown workload `{name}`; did you mean `{near}`?"),
        };
        let mut error = ScenarioError::at(name.clone(), text);
        error.allowed = vec![served.to_owned()];
        Err(document.locate_error(error.under_key("workload")))
    }

    /// Returns the first error in a workload's settings, its size, or the times of scheduled events.
    fn check_load(&self, path: &str, load: LoadEstimate) -> Option<ScenarioError> {
        let problem = load.problem.map(|(key, text)| ScenarioError::at(format!("{path}.{key}"), text));
        problem
            .or_else(|| self.check_size(path, load.operations, load.time_limit))
            .or_else(|| self.check_times(load.time_limit))
    }

    /// Checks that the operations and faults fit into memory.
    fn check_size(&self, path: &str, operations: f64, time_limit: Span) -> Option<ScenarioError> {
        if self.operations.is_none() && operations > MAX_DRAWN_OPERATIONS as f64 {
            let text = format!(
                "this load has about {operations:.0} operations, and the maximum is {MAX_DRAWN_OPERATIONS}; make it smaller"
            );
            return Some(ScenarioError::at(path, text));
        }
        let faults =
            self.nemesis.as_ref().map_or(0.0, |nemesis| nemesis.expected_for(time_limit, self.nodes));
        let text = format!(
            "the nemesis would draw about {faults:.0} faults, and the maximum is {MAX_DRAWN_FAULTS}; write a longer interval"
        );
        (faults > MAX_DRAWN_FAULTS as f64).then(|| ScenarioError::at("nemesis.interval", text))
    }

    /// Checks that no operation, fault or deviation starts after the end of the storm, the phase with load and faults.
    fn check_times(&self, limit: Span) -> Option<ScenarioError> {
        let end = Time::ZERO + self.warmup + limit;
        let limit = match self.warmup {
            Span::ZERO => format!("the workload's time limit of {limit}"),
            warmup => format!("the end of the load at {end}, {warmup} warm-up and {limit} time limit"),
        };
        let mut operations = self.operations.iter().flatten().enumerate();
        if let Some((index, operation)) = operations.find(|(_, op)| op.at > end) {
            let text = format!("{} is after {limit}", operation.at);
            return Some(ScenarioError::at(format!("operations.{index}.at"), text));
        }
        let too_late = |time: Time, path: String| {
            let text = format!("{time} is not before {limit}, when all faults end");
            Some(ScenarioError::at(path, text))
        };
        if let Some((index, fault)) = self.faults.iter().enumerate().find(|(_, fault)| fault.at >= end) {
            return too_late(fault.at, format!("faults.{index}.at"));
        }
        let (index, deviation) =
            self.deviations.iter().enumerate().find(|(_, entry)| entry.injection_point().at >= end)?;
        too_late(deviation.injection_point().at, format!("deviations.{index}.{}.at", deviation.kind()))
    }
}

/// Checks that the request at `path` has a known type and no unknown keys. Decoding alone would ignore unknown keys.
fn check_request<W: Workload>(path: &str, document: &Document) -> Result<(), ScenarioError> {
    let item = document.root().find(path).expect("the operation is in the document");
    let tag = document.get::<String>(&format!("{path}.type"));
    let tag = tag.ok_or_else(|| ScenarioError::at(path, "the request has no `type`"))??;
    let request: W::Request = decode(&tag, &item.json()).map_err(|error| match error {
        DecodeError::Unknown(allowed) => {
            ScenarioError::unknown_name("request", &tag, allowed).under_key(&format!("{path}.type"))
        }
        DecodeError::Malformed(text) => ScenarioError::at(path, text),
    })?;
    // The known keys are those that remain when the request is serialized again.
    let round_trip = Document::parse(path, &request.body())?;
    let known = round_trip.root().keys();
    match item.keys().into_iter().find(|key| !known.contains(key)) {
        Some(key) => Err(ScenarioError::unknown_name("key", key, &known).under_key(&format!("{path}.{key}"))),
        None => Ok(()),
    }
}

/// Removes `size` from the keys that an error lists as allowed.
fn without_size_key(mut error: ScenarioError) -> ScenarioError {
    error.allowed.retain(|key| key != "size");
    error
}

/// Returns an error if a workload without values has the setting `size`.
fn check_size_key(workload: &str, load: &Load) -> Option<(&'static str, String)> {
    let text =
        || format!("only the values of broadcast and g-set have a size; remove this key from {workload}");
    (load.size.is_some() && !has_sized_values(workload)).then(|| ("size", text()))
}
