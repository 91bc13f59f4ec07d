//! The key `order_dependence`: what follows if the final state of replicas depends on the order of messages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Scenario;
use crate::workload::convergence;

/// The key in a file.
pub const KEY: &str = "order_dependence";

/// What follows if two ends of a run give different states.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum OrderDependence {
    /// The run fails.
    Fail,
    /// The run gets a warning.
    Warn,
    /// The ends are not run.
    Ignore,
}

impl Scenario {
    /// Returns the key `order_dependence`, or its default. Other workloads than `convergence` have no such
    /// check.
    #[doc(hidden)]
    pub fn order_dependence(&self) -> OrderDependence {
        if self.workload.name != convergence::NAME {
            return OrderDependence::Ignore;
        }
        self.order_dependence.unwrap_or(OrderDependence::Fail)
    }
}
