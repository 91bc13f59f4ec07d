//! The key `order_dependence`: what follows if the final state of replicas depends on the order of messages.
//!
//! Neither `Scenario` nor `Load` can get a new field. So in memory the choice is an `@` key among the
//! settings of the workload, which the workload never sees. Files have it at their root.

use std::borrow::Cow;

use serde::{Deserialize, Serialize};

use super::document::{Document, Raw, ScenarioError};
use super::variation::parse;
use super::{Choice, Scenario};
use crate::workload::convergence;

/// The key in a file.
pub(crate) const KEY: &str = "order_dependence";

/// The key among the settings of the workload.
const SETTING: &str = "@order_dependence";

/// What follows if two ends of a run give different states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum OrderDependence {
    Fail,
    Warn,
    /// The ends are not run.
    Ignore,
}

impl OrderDependence {
    pub(super) fn to_json(self) -> String {
        serde_json::to_string(&self).expect("a name can be written as JSON")
    }
}

impl Scenario {
    /// Returns the key `order_dependence`, or its default. Other workloads than `convergence` have no such
    /// check.
    pub(crate) fn order_dependence(&self) -> OrderDependence {
        if self.workload.name != convergence::NAME {
            return OrderDependence::Ignore;
        }
        self.written_order_dependence().unwrap_or(OrderDependence::Fail)
    }

    pub(super) fn written_order_dependence(&self) -> Option<OrderDependence> {
        self.workload.parse_if_has(SETTING)?.child(SETTING)?.read().ok()
    }

    /// Sets or removes the key `order_dependence`.
    pub(crate) fn set_order_dependence(&mut self, choice: Option<OrderDependence>) {
        if choice == self.written_order_dependence() {
            return;
        }

        let mut settings = parse(&self.workload.config);
        settings.take_field(SETTING);
        if let Some(choice) = choice {
            settings.put_field(SETTING, &choice.to_json());
        }
        self.workload.config = Raw(settings.json());
    }

    /// Checks and sets the value that a file has for `order_dependence`.
    pub(super) fn read_order_dependence(&mut self, choice: OrderDependence) -> Result<(), ScenarioError> {
        if self.workload.name != convergence::NAME {
            let text = "only the workload `convergence` compares the states of replicas; remove this key";
            return Err(ScenarioError::at(KEY, text));
        }

        self.set_order_dependence(Some(choice));
        Ok(())
    }
}

/// Returns a workload with only its own settings.
pub(super) fn strip_workload(workload: &Choice) -> Cow<'_, Choice> {
    let Some(mut settings) = workload.parse_if_has(SETTING) else { return Cow::Borrowed(workload) };
    settings.take_field(SETTING);
    Cow::Owned(Choice { name: workload.name.clone(), config: Raw(settings.json()) })
}

/// Returns a document whose workload at `path` has only its own settings.
/// It has others if it comes from a scenario that was written with serde.
pub(super) fn strip_document<'a>(document: &'a Document, path: &str) -> Cow<'a, Document> {
    match document.root().find(path) {
        Some(written) if written.child(SETTING).is_some() => {
            let mut settings = written.clone();
            settings.take_field(SETTING);
            Cow::Owned(document.with_value(path, settings.json()))
        }
        Some(_) | None => Cow::Borrowed(document),
    }
}
