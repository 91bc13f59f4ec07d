//! The settings of a test or a hunt, from which its scenarios are made.
//!
//! A setting is `None` while it is open. It takes the first value of these: the option, the file, the
//! calibration of a hunt, the default. Only this module knows that order.

use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::saved_program::DiskModel;
use rumormill_engine::scenario::{Scenario, maelstrom_timeout};
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::network::Profile;
use rumormill_engine::workload::load::ClientAssignment;
use rumormill_node::base::byte_size::ByteSize;
use rumormill_node::time::Span;
use rumormill_programs::deployment::{DEFAULT_SETTLE, Deployment};
use rumormill_search::judging::patience::find_chosen_settle;
use serde_json::Value;

use super::save::has_key;
use crate::registry::command;

mod document;
pub(super) mod event_budget;
pub(crate) mod kinds;

pub(crate) use document::COMMAND_LINE;
use kinds::is_strategy;

/// Requests per second.
const DEFAULT_RATE: f64 = 5.0;
const DEFAULT_TIME_LIMIT: Span = Span::from_secs(60);
pub(crate) const DEFAULT_NODE_COUNT: u32 = 5;
const DEFAULT_SERVER_COUNT: u32 = 3;

/// The `settle` and the `timeout` that leave room for a latency, in milliseconds for each node.
const MILLIS_PER_NODE: u64 = 100;

/// What the nodes are. The defaults, and the faults that apply, depend on it.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum NodeKind {
    #[default]
    Rust,
    /// A program that speaks Maelstrom's protocol.
    Program {
        has_disks: bool,
        has_sockets: bool,
    },
    Servers(&'static Deployment),
}

/// The distribution of latencies around their mean.
#[derive(Clone, Copy, Debug)]
pub(crate) enum LatencyShape {
    Constant,
    Uniform,
    Exponential,
}

/// What all runs of a test or a hunt share.
#[derive(Clone, Debug, Default)]
pub(crate) struct Settings {
    pub(crate) nodes: NodeKind,
    /// Whether the nodes are in Rust, and have files.
    pub(crate) has_rust_files: bool,
    /// The scenario file that the other settings change. It takes the place of their defaults.
    pub(crate) scenario_file: Option<Document>,
    pub(crate) workload: String,
    pub(crate) protocol: Option<ProtocolChoice>,
    pub(crate) node_count: Option<u32>,
    pub(crate) network: NetworkSettings,
    pub(crate) load: LoadSettings,
    pub(crate) transactions: TransactionSettings,
    pub(crate) faults: FaultSettings,
    /// The keys of the scenario that the user replaces afterwards, with `--set`.
    pub(crate) replaced_keys: Vec<String>,
    /// The model of the disk, if an option or the system file has chosen it.
    pub(crate) disk: Option<DiskModel>,
    /// Whether time passes after each change of a file. Only a system file can have that.
    pub(crate) separates_changes: bool,
}

/// A protocol in Rust with its settings. A program replaces the default protocol of its workload.
#[derive(Clone, Debug)]
pub(crate) struct ProtocolChoice {
    pub(crate) name: String,
    pub(crate) settings: Value,
    /// The option that errors name.
    pub(crate) option: &'static str,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct NetworkSettings {
    pub(crate) topology: Option<Value>,
    pub(crate) mean_latency: Option<Span>,
    pub(crate) latency_shape: Option<LatencyShape>,
    pub(crate) loss: Option<f64>,
    pub(crate) duplicate: Option<f64>,
    pub(crate) profile: Option<Profile>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct LoadSettings {
    /// Requests per second.
    pub(crate) rate: Option<f64>,
    pub(crate) time_limit: Option<Span>,
    pub(crate) value_size: Option<ByteSize>,
    pub(crate) client_count: Option<u32>,
    /// Whether each seed draws the settings of the load that are open.
    pub(crate) varies: bool,
    /// The least and the greatest number of requests that are sent almost at once.
    pub(crate) batch: Option<[u32; 2]>,
    /// A bound on the share of requests that succeed, such as ">=0.99".
    pub(crate) availability: Option<String>,
    pub(crate) settle: Option<Span>,
    pub(crate) timeout: Option<Span>,
    pub(crate) workers: Option<ClientAssignment>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct TransactionSettings {
    pub(crate) consistency_models: Vec<String>,
    pub(crate) key_count: Option<u32>,
    pub(crate) max_length: Option<u32>,
    pub(crate) max_writes_per_key: Option<u32>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct FaultSettings {
    /// Empty if there are no random faults.
    pub(crate) kinds: Vec<NemesisKind>,
    /// Whether the user has added all kinds that apply.
    pub(crate) has_all: bool,
    /// The kinds that are not drawn, whatever else names them.
    pub(crate) excluded: Vec<NemesisKind>,
    pub(crate) interval: Option<Span>,
    pub(crate) delay: Option<Span>,
}

impl NodeKind {
    pub(crate) fn has_disks(self) -> bool {
        matches!(self, NodeKind::Program { has_disks: true, .. } | NodeKind::Servers(_))
    }

    pub(crate) fn servers(self) -> Option<&'static Deployment> {
        match self {
            NodeKind::Servers(deployment) => Some(deployment),
            NodeKind::Rust | NodeKind::Program { .. } => None,
        }
    }

    pub(crate) fn system_file(self) -> Option<&'static Deployment> {
        self.servers().filter(|deployment| deployment.file.is_some())
    }

    pub(crate) fn has_client_programs(self) -> bool {
        self.servers().is_some_and(|deployment| deployment.clients.exist())
    }
}

impl Settings {
    /// Fills the open settings from a scenario file, whose faults and requests a hunt then adds to.
    /// `document` is that of `scenario`.
    pub(crate) fn merge_scenario(&mut self, scenario: &Scenario, mut document: Document) {
        let path = format!("workload.{}", scenario.workload.name);
        let load = &mut self.load;
        load.rate = load.rate.or_else(|| document.get(&format!("{path}.rate"))?.ok());
        let time_limit = if scenario.faults.is_empty() && scenario.operations.is_none() {
            // The document also has the time limit that it has got from the system file, which stays open.
            let of_system = self.nodes.system_file().map(Deployment::time_limit);
            document
                .get(&format!("{path}.time_limit"))
                .and_then(Result::ok)
                .filter(|limit| Some(*limit) != of_system)
        } else {
            // What the scenario lists must fit into a run, also if it relies on the workload's default.
            let workload = Document::parse("the workload", &scenario.workload.config.0)
                .expect("the scenario was checked");
            workload.get("time_limit").and_then(Result::ok)
        };

        load.time_limit = load.time_limit.or(time_limit);
        load.settle = load.settle.or(find_chosen_settle(scenario));
        load.timeout = load.timeout.or(Some(scenario.timeout));
        load.client_count = load.client_count.or(scenario.concurrency);
        self.node_count = self.node_count.or(Some(scenario.nodes));

        let faults = &mut self.faults;
        faults.interval = faults.interval.or_else(|| document.get("nemesis.interval")?.ok());
        faults.delay = faults.delay.or_else(|| document.get("nemesis.delay")?.ok());
        if let Some(nemesis) = &scenario.nemesis {
            if faults.kinds.is_empty() {
                faults.kinds.clone_from(&nemesis.kinds);
            } else if !faults.excluded.is_empty() && faults.kinds.iter().all(is_strategy) {
                faults.kinds.extend(nemesis.kinds.iter().filter(|kind| !is_strategy(kind)));
            }
        }

        // These describe the file's own run, and say nothing about runs with other faults.
        document.remove_key("expect");
        document.remove_key("deviations");
        document.remove_key("order");
        self.scenario_file = Some(document);
    }

    /// Returns whether `--set` replaces the key with this path, a part of it, or a key that contains it.
    pub(crate) fn replaces(&self, path: &str) -> bool {
        self.replaced_keys.iter().any(|key| key.trim().split('.').zip(path.split('.')).all(|(a, b)| a == b))
    }

    /// Takes the settings that `--set` replaces from a scenario that has them. They then count like options.
    pub(crate) fn merge_replaced(&mut self, scenario: &Scenario) {
        // A scenario file was changed when it was read, apart from its nemesis.
        if self.scenario_file.is_none() {
            let load = Document::parse("the workload", &scenario.workload.config.0).expect("it was checked");
            if self.replaces(&format!("workload.{}.rate", self.workload)) {
                self.load.rate = load.get("rate").and_then(Result::ok);
            }
            if self.replaces(&format!("workload.{}.time_limit", self.workload)) {
                self.load.time_limit = load.get("time_limit").and_then(Result::ok);
            }
            // These keys refer to the number of nodes.
            if ["nodes", "tolerates", "absent", "faults"].iter().any(|key| self.replaces(key)) {
                self.node_count = Some(scenario.nodes);
            }
        }

        let Some(nemesis) = &scenario.nemesis else { return };
        if self.replaces("nemesis.kinds") {
            self.faults.kinds.clone_from(&nemesis.kinds);
        }
        if self.replaces("nemesis.interval") {
            self.faults.interval = Some(nemesis.interval);
        }
        if self.replaces("nemesis.delay") {
            self.faults.delay = Some(nemesis.delay);
        }
    }

    /// Returns why all runs must have the usual length, if they must, and how to change that.
    pub(super) fn explain_fixed_length(&self) -> Option<&'static str> {
        let is_listed = |key: &str| match &self.scenario_file {
            Some(file) => has_key(file, &format!("{key}.0")),
            None => self.replaces(key),
        };

        if let Some(reason) = self.explain_bounds() {
            Some(reason)
        } else if ["faults", "operations", "deviations"].into_iter().any(is_listed) {
            Some("listed faults or requests fix the length; leave them out")
        } else if self.load.time_limit.is_some() {
            Some("the time limit is given; leave it out")
        } else {
            None
        }
    }

    /// Returns which option sets a bound that only runs of the usual size need to keep, if any.
    pub(super) fn explain_bounds(&self) -> Option<&'static str> {
        if self.load.availability.is_some() {
            Some("--availability is given; leave it out")
        } else if self.scenario_file.is_none() && self.replaces("expect") {
            Some("--set has bounds on figures; leave them out")
        } else if self.replaces("max_events") {
            Some("--set has max_events; leave it out")
        } else {
            None
        }
    }

    /// Fills the open settings from the system file, if there is one.
    /// Its time limit stays open, because a hunt may need longer runs.
    pub(crate) fn merge_system_file(&mut self) {
        let Some(file) = self.nodes.system_file() else { return };
        self.node_count = self.node_count.or(Some(file.members().id_count()));
        self.load.rate = self.load.rate.or(file.clients.rate);
        self.load.client_count = self.load.client_count.or(file.clients.count);
        self.load.timeout = self.load.timeout.or(file.clients.timeout);
        self.load.settle = self.load.settle.or(file.settle);
        self.faults.interval = self.faults.interval.or(file.faults.interval);

        let models = &mut self.transactions.consistency_models;
        if models.is_empty() && file.workload() == self.workload && self.scenario_file.is_none() {
            models.clone_from(&file.clients.consistency_models);
        }
    }

    /// Returns the settings with a default for each open one that a scenario needs.
    fn with_defaults(&self) -> Settings {
        let mut full = self.clone();
        full.node_count = Some(self.node_count());

        // Servers may answer each other forever, so between them time must pass.
        let default_latency = self.nodes.servers().map_or(Span::ZERO, Deployment::latency);
        let latency = *full.network.mean_latency.get_or_insert(default_latency);
        full.network.topology.get_or_insert("grid".into());
        full.network.profile = Some(self.profile());

        full.load.rate.get_or_insert(DEFAULT_RATE);
        full.load.time_limit = Some(self.time_limit());
        full.load.client_count = Some(self.client_count());
        full.load.timeout.get_or_insert(self.default_timeout(latency));
        full.load.workers.get_or_insert(self.default_workers());
        full
    }

    /// Returns whether neither an option nor the scenario file says how long messages take.
    /// A file with a very short `settle` or `timeout` says that they take no time.
    pub(super) fn is_latency_open(&self) -> bool {
        let keys = ["network.latency", "network.pair_latency", "regions", "edges"];
        let is_written = |file: &Document| keys.iter().any(|key| has_key(file, key));
        let least_wait = Span::from_millis(MILLIS_PER_NODE * u64::from(self.node_count()));
        let waits = [self.load.settle.or(Some(DEFAULT_SETTLE)), self.load.timeout];
        let is_tight = waits.iter().flatten().any(|wait| *wait < least_wait);
        self.network.mean_latency.is_none()
            && !self.scenario_file.as_ref().is_some_and(|file| is_tight || is_written(file))
    }

    pub(crate) fn node_count(&self) -> u32 {
        self.node_count.unwrap_or(match self.nodes {
            NodeKind::Servers(deployment) if deployment.has_clients_on_nodes() => 1,
            NodeKind::Servers(_) => DEFAULT_SERVER_COUNT,
            NodeKind::Rust | NodeKind::Program { .. } => DEFAULT_NODE_COUNT,
        })
    }

    pub(super) fn profile(&self) -> Profile {
        self.network.profile.unwrap_or(match self.nodes {
            NodeKind::Program { .. } => Profile::Maelstrom,
            NodeKind::Rust | NodeKind::Servers(_) => Profile::Ideal,
        })
    }

    pub(super) fn time_limit(&self) -> Span {
        let of_file = self.nodes.system_file().map(Deployment::time_limit);
        self.load.time_limit.or(of_file).unwrap_or(DEFAULT_TIME_LIMIT)
    }

    fn client_count(&self) -> u32 {
        self.load.client_count.unwrap_or(match self.nodes.system_file() {
            Some(file) => file.client_count(),
            None if self.workload == command::NAME => 1,
            None => self.node_count(),
        })
    }

    fn default_timeout(&self, latency: Span) -> Span {
        match self.nodes {
            _ if self.workload == command::NAME => self.time_limit() + Span::from_secs(60),
            NodeKind::Servers(_) => Span::from_secs(5),
            NodeKind::Rust | NodeKind::Program { .. } => maelstrom_timeout(&self.workload, latency),
        }
    }

    fn default_workers(&self) -> ClientAssignment {
        // A program of `--client` waits for its response, and the others go on meanwhile.
        let has_client_option = self.nodes.servers().is_some() && self.nodes.system_file().is_none();
        if has_client_option || self.profile() == Profile::Maelstrom {
            ClientAssignment::Rotating
        } else {
            ClientAssignment::InTurn
        }
    }
}
