//! An entry of `[[known]]`: a failure that a team accepts. This module does not look at runs.

use std::collections::BTreeSet;

use rumormill_engine::scenario::document::{ScenarioError, nearest};
use rumormill_engine::sim::fault::group::FaultGroup;
use rumormill_node::base::hash::IndexSet;
use schemars::JsonSchema;
use serde::Deserialize;

use super::http::to_write_kind;
use super::templates::{RequestTemplate, Values};
use super::{Check, Clients, Pattern};

/// A failure that is counted and shown, but does not fail `test`, `hunt` or `merge`.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KnownFailure {
    /// The name of a check, or a kind of problem as reports name it, such as "server exited".
    pub failure: String,
    /// Kinds of faults, such as "crash". A run that still fails without them is a new failure. With an
    /// empty list, a run is new unless it also fails without any fault.
    pub needs: Option<Vec<String>>,
    /// A regular expression for the sentence of the failure, or for a line of the log that is quoted with it.
    pub text: Option<Pattern>,
    /// For a check with `once_in` or `latest_in`: types of requests, such as "PUT /drafts/$ID". A wrong write
    /// of another type is a new failure, even in the same run.
    pub requests: Option<Vec<String>>,
    /// The role of the server that fails, such as by an exit or a forbidden line in its log.
    pub role: Option<String>,
    /// Why the failure is accepted.
    pub because: String,
}

impl KnownFailure {
    /// Checks what depends neither on the workloads nor on the rest of the file.
    pub(super) fn validate(&self) -> Result<(), ScenarioError> {
        if self.because.trim().is_empty() {
            return Err(ScenarioError::at("because", "say why this failure is accepted"));
        }
        if self.requests.as_ref().is_some_and(Vec::is_empty) {
            return Err(ScenarioError::at("requests", "name a type of request, or remove the key"));
        }

        for (index, name) in self.needs.iter().flatten().enumerate() {
            if FaultGroup::from_key(name).is_none() {
                let error = ScenarioError::unknown_name("fault", name, &FaultGroup::list_keys());
                return Err(error.under_key(&format!("needs.{index}")));
            }
        }
        Ok(())
    }

    /// Returns a warning for each of `requests` that clients do not send, or else one if `check` can blame
    /// none of them. There are none if a command prints the requests, whose types are then unknown.
    pub fn list_request_warnings(&self, clients: &Clients, check: &Check) -> Vec<ScenarioError> {
        let Some(requests) = &self.requests else { return Vec::new() };
        if clients.send.is_empty() {
            return Vec::new();
        }

        let mut sent = IndexSet::default();
        let mut writes = IndexSet::default();
        for flow in clients.send.iter().chain(&clients.final_requests) {
            let write = to_write_kind(&flow.fill(&Values::SAMPLE).list_planned_steps());
            if !write.is_empty() && (check.of().is_none() || check.names(&write)) {
                writes.insert(write.clone());
            }
            sent.extend(flow.steps.iter().map(RequestTemplate::kind));
            sent.extend([flow.kind(), write]);
        }

        let writes: Vec<&str> = writes.iter().map(String::as_str).collect();
        let mut warnings = Vec::new();
        for (index, request) in requests.iter().enumerate().filter(|(_, request)| !sent.contains(*request)) {
            let advice = match nearest(request, &writes) {
                Some(write) => format!("did you mean `{write}`?"),
                None => offer_writes(&writes),
            };
            let text = format!("clients do not send `{request}`, so this type accepts nothing; {advice}");
            warnings.push(ScenarioError::at(format!("requests.{index}"), text));
        }

        if warnings.is_empty() && !requests.iter().any(|request| writes.contains(&request.as_str())) {
            let text = format!(
                "`{}` is not a whole write of this check, so the entry can never match; {}",
                requests[0],
                offer_writes(&writes)
            );
            warnings.push(ScenarioError::at("requests.0", text));
        }
        warnings
    }

    pub fn needs_no_fault(&self) -> bool {
        self.needs.as_ref().is_some_and(Vec::is_empty)
    }

    /// Returns the faults of `needs`.
    pub fn to_groups(&self) -> BTreeSet<FaultGroup> {
        self.needs.iter().flatten().filter_map(|name| FaultGroup::from_key(name)).collect()
    }
}

/// Returns the advice for an entry whose check has these types of writes.
fn offer_writes(writes: &[&str]) -> String {
    if writes.is_empty() {
        "remove the entry".to_owned()
    } else {
        format!("name one of `{}`", writes.join("`, `"))
    }
}
