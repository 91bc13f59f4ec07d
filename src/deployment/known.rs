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
    /// Why the failure is accepted.
    pub(crate) because: String,
}

impl KnownFailure {
    /// Checks all keys but `failure`, whose values depend on the workloads.
    pub(super) fn validate(&self) -> Result<(), ScenarioError> {
        if self.because.trim().is_empty() {
            return Err(ScenarioError::at("because", "say why this failure is accepted"));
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
