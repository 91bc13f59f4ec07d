//! An entry of `[[known]]`: a failure that a team accepts. This module does not look at runs.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::Deserialize;

use super::Pattern;
use crate::results::reach::FaultGroup;
use crate::scenario::document::ScenarioError;

/// A failure that is counted and shown, but does not fail `test`, `hunt` or `merge`.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct KnownFailure {
    /// The name of a check, or a kind of problem as reports name it, such as "server exited".
    pub(crate) failure: String,
    /// Kinds of faults, such as "crash". A run that still fails without them is a new failure. With an
    /// empty list, a run is new unless it also fails without any fault.
    pub(crate) needs: Option<Vec<String>>,
    /// A regular expression for the sentence of the failure, or for a line of the log that is quoted with it.
    pub(crate) text: Option<Pattern>,
    /// For a check with `once_in` or `latest_in`: types of requests, such as "PUT /drafts/$ID". A wrong write
    /// of another type is a new failure, even in the same run.
    pub(crate) requests: Option<Vec<String>>,
    /// The role of the server that fails, such as by an exit or a forbidden line in its log.
    pub(crate) role: Option<String>,
    /// Why the failure is accepted.
    pub(crate) because: String,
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

    pub(crate) fn needs_no_fault(&self) -> bool {
        self.needs.as_ref().is_some_and(Vec::is_empty)
    }

    /// Returns the faults of `needs`.
    pub(crate) fn to_groups(&self) -> BTreeSet<FaultGroup> {
        self.needs.iter().flatten().filter_map(|name| FaultGroup::from_key(name)).collect()
    }
}
