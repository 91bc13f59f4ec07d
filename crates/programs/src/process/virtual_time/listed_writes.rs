//! Finds out which check lists which type of writes, with one short run without faults for all runs of a
//! command.
//!
//! A run cannot tell that by itself: a check that lacks all writes of a type may have lost them, or may be
//! for another type.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use rumormill_engine::scenario::document::{Document, Raw};
use rumormill_engine::scenario::system::{SystemChoices, with_drawn_system};
use rumormill_engine::scenario::{Choice, ExplicitOperation, Scenario};
use rumormill_engine::sim::network::{Latency, NetworkConfig};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::time::{Span, Time};
use serde_json::json;

use super::resolve::to_raw;
use crate::deployment::http::KIND_SEPARATOR;
use crate::deployment::{Demand, Deployment};

/// Minimum number of times that the run sends each template. A server may refuse the first ones.
const MIN_ROUNDS: usize = 3;

/// Virtual time between two of its requests.
const INTERVAL: Span = Span::from_millis(200);

/// Requests per second in the run for a command's load, unless the file sets a rate.
const DEFAULT_RATE: f64 = 5.0;

/// What a run knows about the run without faults.
#[derive(Clone, Default)]
pub enum Baseline {
    /// Each check looks for all writes, or names its own.
    #[default]
    NotNeeded,
    /// This is that run. Its checks only record what they list.
    Recording(Arc<Mutex<ListedWrites>>),
    Known(Arc<ListedWrites>),
}

/// What the checks have listed in the run without faults.
#[derive(Clone, Debug, Default)]
pub struct ListedWrites {
    /// By the name of each check that was reached.
    pub checks: IndexMap<String, ListedKinds>,
    /// The types of the writes that were acknowledged.
    pub acknowledged: IndexSet<String>,
    /// Whether a template of a write has never succeeded.
    pub has_failed_type: bool,
    /// The first problem of the run.
    pub error: String,
    /// What checks have covered in the run of a saved failure. They still do, whatever this run shows.
    pub saved: BTreeMap<String, Vec<String>>,
}

/// The types of the writes that one check has listed.
#[derive(Clone, Debug, Default)]
pub struct ListedKinds {
    pub all: IndexSet<String>,
    /// Those that it has listed although their flow had deleted them.
    pub deleted: IndexSet<String>,
}

impl Baseline {
    /// Returns whether the check with this name looks for the writes of a type, even if it lists none.
    pub fn covers(
        &self,
        name: &str,
        kind: &str,
        key: Option<&serde_json::Value>,
        deployment: &Deployment,
    ) -> bool {
        let check = &deployment.checks[name];
        match self {
            Baseline::Recording(_) => false,
            Baseline::NotNeeded | Baseline::Known(_) if check.of().is_some() => check.names(kind),
            Baseline::NotNeeded => true,
            Baseline::Known(listed) => listed.belongs_to(name, kind, key, deployment),
        }
    }

    /// Returns whether the check with this name may keep the ids of a type that were deleted.
    pub fn keeps_deleted(&self, name: &str, kind: &str) -> bool {
        matches!(self, Baseline::Known(listed) if listed.keeps_deleted(name, kind))
    }
}

/// Returns the type under which a saved failure lists the deletes of the writes of a type.
pub(crate) fn to_deleted_kind(kind: &str) -> String {
    format!("{kind}{KIND_SEPARATOR}DELETE")
}

impl ListedWrites {
    fn is_saved(&self, name: &str, kind: &str) -> bool {
        self.saved.get(name).is_some_and(|kinds| kinds.iter().any(|saved| saved == kind))
    }

    pub fn is_complete(&self, deployment: &Deployment) -> bool {
        deployment
            .checks
            .iter()
            .all(|(name, check)| !check.demand.is_about_writes() || self.checks.contains_key(name))
    }

    /// Returns whether a check keeps the ids that a DELETE removes from another check, as an audit log does.
    pub fn keeps_deleted(&self, name: &str, kind: &str) -> bool {
        self.checks.get(name).is_some_and(|kinds| kinds.deleted.contains(kind))
            && !self.is_saved(name, &to_deleted_kind(kind))
            && self.checks.values().any(|kinds| kinds.all.contains(kind) && !kinds.deleted.contains(kind))
    }

    /// Returns whether the run has shown that the check with this name must list the writes of a type.
    ///
    /// If they were acknowledged and no check lists them, all must.
    /// But a write with a key may only have been overwritten, so it then belongs to `latest_in` alone.
    pub fn belongs_to(
        &self,
        name: &str,
        kind: &str,
        key: Option<&serde_json::Value>,
        deployment: &Deployment,
    ) -> bool {
        if self.is_saved(name, kind) {
            return true;
        }

        let is_listed = self.checks.values().any(|kinds| kinds.all.contains(kind));
        if is_listed || !self.acknowledged.contains(kind) || !self.is_complete(deployment) {
            return self.checks.get(name).is_some_and(|kinds| kinds.all.contains(kind));
        }

        let mut open: Vec<_> =
            deployment.checks.iter().filter(|(_, check)| check.demand.is_about_writes()).collect();
        if open.iter().any(|(_, check)| check.names(kind)) {
            return false;
        }

        open.retain(|(_, check)| check.of().is_none());
        let mut suited = open.clone();
        suited.retain(|(_, check)| matches!(check.demand, Demand::LatestIn { .. }) == key.is_some());
        let owners = if suited.is_empty() { open } else { suited };
        owners.iter().any(|(owner, _)| *owner == name)
    }
}

/// Returns the run without faults for a scenario.
/// It has the same nodes and settings, but nothing else of its seed. Its requests begin after `warmup`.
pub(super) fn to_baseline_scenario(scenario: &Scenario, deployment: &Deployment, warmup: Span) -> Scenario {
    let scenario = with_drawn_system(scenario);
    let served = deployment.nodes_of(deployment.served_role(), &scenario.members());
    let mut operations = Vec::new();
    let mut at = Time::ZERO + warmup;
    for (round, (client, node)) in (0..).zip(&served).cycle().take(served.len().max(MIN_ROUNDS)).enumerate() {
        for request in deployment.clients.list_samples(round) {
            operations.push(ExplicitOperation { at, client, node: *node, request: to_raw(&request) });
            at = at + INTERVAL;
        }
    }

    let has_templates = deployment.clients.requests.is_none();
    let load = json!({
        "rate": deployment.clients.rate.unwrap_or(DEFAULT_RATE),
        "time_limit": if has_templates { at.since(Time::ZERO + warmup) + INTERVAL } else { deployment.time_limit() },
    });

    let mut system = SystemChoices::default();
    if let Some(drawn) = scenario.system {
        system.roles = drawn.roles;
        system.vary = drawn.vary;
        system.settings = drawn.settings;
    }

    let minimal = r#"{"name": "baseline", "nodes": 1, "protocol": {"-": {}}, "workload": {"-": {}}}"#;
    let defaults = Document::parse("", minimal).and_then(|document| document.root().read());
    Scenario {
        program: scenario.program,
        traits: scenario.traits,
        nodes: scenario.nodes,
        names: scenario.names,
        absent: scenario.absent,
        start_date: scenario.start_date,
        warmup,
        timeout: scenario.timeout,
        settle: scenario.settle,
        protocol: scenario.protocol,
        workload: Choice { config: Raw(load.to_string()), ..scenario.workload },
        concurrency: Some(served.len() as u32),
        network: NetworkConfig {
            latency: Latency::Constant(deployment.latency()),
            ..NetworkConfig::default()
        },
        operations: has_templates.then_some(operations),
        system: Some(system),
        ..defaults.expect("these keys suffice")
    }
}
