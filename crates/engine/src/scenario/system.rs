//! The key `system`: what a scenario says about the system file whose commands run it.
//!
//! It has names and data, but no command.
//! Requests and random faults depend on the commands, so this module does not draw them.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Scenario;
use super::document::Raw;
use crate::base::hash::stable_hash;
use crate::base::id::{NodeId, NodeSet};
use crate::base::rng::Key;
use crate::base::time::Span;
use crate::sim::fault::scope::FaultScope;
use crate::sim::script::Script;
use crate::sim::script::driver::Driver;
use crate::sim::step::roles::Roles;
use crate::sim::step::{Clients, StepFinder};

/// The parts of a system file that a run has used, and what its seed chooses among them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct SystemChoices {
    /// The nodes of each role. Faults can name a role in place of its nodes.
    pub roles: BTreeMap<String, NodeSet>,
    /// The nodes beyond the smallest count of their role.
    #[serde(skip_serializing_if = "NodeSet::is_empty")]
    pub optional: NodeSet,
    /// Whether the seed leaves out some of the optional nodes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub draws_counts: bool,
    /// The names of the checks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<String>,
    /// The values that each variable of `[vary]` may have, the simplest first.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub vary: BTreeMap<String, Vec<Value>>,
    /// The values of these variables. The seed draws those that are missing.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub settings: BTreeMap<String, Value>,
    /// The requests that are sent when the system has settled.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schemars(with = "Vec<BTreeMap<String, Value>>")]
    pub final_requests: Vec<Raw>,
    /// The seed and the number with which the load has printed the requests.
    /// With them, `regress` sees whether the load has changed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load_arguments: Option<[u64; 2]>,
    /// The identity of the failure that was saved. If a run has several failures, reports and the shrinker
    /// are about this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// The types of requests that succeeded in the run of that failure.
    /// With them, `regress` sees that the system rejects one now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub served: Option<Vec<String>>,
    /// For each check that failed in that run, the types of the writes that it covered.
    /// It still covers them if the system file gains another check.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub covered: BTreeMap<String, Vec<String>>,
    /// The `settle` and the `timeout` that the system file had.
    /// If it has a longer one later, the scenario gets that.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub limits: BTreeMap<String, Span>,
    /// Whether this run has the strict disk, whatever the system file says.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub strict_disk: bool,
    /// Whether time passes after each call that changes a file, so that a fault can come between two of them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub separate_changes: bool,
}

impl SystemChoices {
    /// Returns the value of each variable.
    pub fn draw_settings(&self, seed: u64) -> BTreeMap<String, Value> {
        let mut settings = BTreeMap::new();
        for (name, values) in &self.vary {
            if !values.is_empty() {
                let mut stream = Key::new(seed, "vary").with(stable_hash(name)).stream();
                let index = stream.below(values.len() as u64) as usize;
                settings.insert(name.clone(), values[index].clone());
            }
        }

        // A fixed value replaces the drawn one.
        settings.extend(self.settings.clone());
        settings
    }

    /// Returns the nodes that the seed leaves out: the last few of each role.
    pub(super) fn draw_absent(&self, seed: u64) -> NodeSet {
        if !self.draws_counts {
            return NodeSet::default();
        }

        let mut absent = Vec::new();
        for (name, nodes) in &self.roles {
            let optional: Vec<NodeId> = nodes.iter().filter(|node| self.optional.contains(*node)).collect();
            let mut stream = Key::new(seed, "count").with(stable_hash(name)).stream();
            let kept = stream.below(optional.len() as u64 + 1);
            absent.extend(&optional[kept as usize..]);
        }
        NodeSet::from_nodes(absent)
    }

    /// Returns whether a node is named that the scenario lacks.
    pub(super) fn exceeds(&self, node_count: u32) -> bool {
        let sets = self.roles.values().chain([&self.optional]);
        sets.filter_map(NodeSet::max_node).any(|node| node.0 >= node_count)
    }
}

/// Returns the roles by which the steps of a scenario are named.
pub fn roles_of(scenario: &Scenario) -> Roles {
    Roles(scenario.system.as_ref().map_or_default(|system| system.roles.clone()))
}

/// Returns the driver that plays these scripts in the run of a scenario.
/// Without a scope, all faults are allowed.
pub fn to_driver(
    scenario: &Scenario,
    scripts: Vec<Script>,
    clients: Clients,
    scope: Option<FaultScope>,
) -> Driver {
    let members = scenario.members();
    let scope = scope.unwrap_or_else(|| FaultScope::all(&members));
    Driver::new(scripts, StepFinder::new(roles_of(scenario), clients), members, scope, scenario.seed)
}

/// Returns a copy of the scenario with the seed's choices written out: the absent nodes, the values of the
/// system's variables, the settings of the workload and the concurrency. The copy has no `load_ranges`.
pub fn with_drawn_system(scenario: &Scenario) -> Scenario {
    let members = scenario.members();
    let absent = (0..scenario.nodes).map(NodeId).filter(|node| !members.contains(*node));

    let mut system = scenario.system.clone();
    if let Some(system) = &mut system {
        system.draws_counts = false;
        system.settings = system.draw_settings(scenario.seed);
    }

    Scenario {
        absent: NodeSet::from_nodes(absent),
        system,
        workload: scenario.drawn_workload().into_owned(),
        concurrency: scenario.drawn_concurrency(),
        load_ranges: None,
        ..scenario.clone()
    }
}
