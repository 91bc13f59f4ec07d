//! Writes settings as a scenario document. It is then checked like a file, and its errors name the options.

use rumormill_engine::scenario::document::Document;
use rumormill_node::time::{Span, Time};
use rumormill_programs::deployment::Deployment;
use serde_json::{Map, Value, json};

use super::{LatencyShape, Settings};
use crate::campaign::save::has_key;
use crate::campaign::settings::kinds;
use crate::failure::Failure;
use crate::registry::command;

/// The origin of keys that no single option sets.
pub(crate) const COMMAND_LINE: &str = "the command line";

/// Stands for the name of the workload in the path of a key.
const WORKLOAD: &str = "*";

/// About how many faults of one kind a swarm has at most if programs have disks.
/// Each restart of a server takes much time.
const MAX_FAULTS_WITH_DISKS: u32 = 16;

/// Upper limit of the default time before the first fault.
const MAX_DEFAULT_DELAY: Span = Span::from_secs(5);

/// The shortest load in which a fault is certain to begin with the default interval of a nemesis.
const MIN_LOAD_FOR_DEFAULT_INTERVAL: Span = Span::from_secs(20);

/// A key of the scenario. Null leaves it as it is.
struct Key {
    path: &'static str,
    /// The option that its errors name.
    option: &'static str,
    value: Value,
}

fn key(path: &'static str, option: &'static str, value: Value) -> Key {
    Key { path, option, value }
}

impl Settings {
    /// Returns the document of the scenario that the seeds share.
    pub(crate) fn to_document(&self) -> Result<Document, Failure> {
        let (mut document, mut keys) = match &self.scenario_file {
            Some(file) => (file.clone(), self.list_keys()),
            None => (self.begin_document()?, self.with_defaults().list_keys()),
        };

        if !has_key(&document, "load_ranges") && !has_key(&document, "operations") {
            keys.push(key("load_ranges", "--vary-load", self.to_load_ranges()));
        }

        if self.faults.kinds.is_empty() {
            document.remove_key("nemesis");
        } else {
            kinds::check_exclusions(self)?;
            keys.extend(self.list_nemesis_keys(&document));
        }

        if self.separates_changes && self.nodes.system_file().is_some() {
            keys.push(key("system.separate_changes", "--system", json!(true)));
        }

        for Key { path, option, value } in keys {
            if !value.is_null() {
                let path = path.replace(WORKLOAD, &self.workload);
                document.set(&format!("{path}={value}")).map_err(Failure::usage)?;
                document.set_option_origins(&[(&path, option)]);
            }
        }
        Ok(document)
    }

    /// Returns a document with a generated name, and with what a system file adds to every run.
    fn begin_document(&self) -> Result<Document, Failure> {
        let protocol = self.protocol.as_ref().map_or("", |protocol| &protocol.name);
        let name = format!("{}-{protocol}", self.workload);
        let mut root =
            json!({ "format": 1, "name": name, "network": {}, "workload": { &self.workload: {} } });
        if let Some(file) = self.nodes.system_file() {
            root["system"] = json!({ "draws_counts": true });
            if let Some(upgrade) = file.to_upgrade(self.time_limit()) {
                root["faults"] = json!([upgrade]);
            }
        }

        let mut document = Document::parse(COMMAND_LINE, &root.to_string()).map_err(Failure::usage)?;
        document.set_option_origins(&[
            ("network", COMMAND_LINE),
            ("workload", "--workload"),
            ("system", "--system"),
            ("faults", "--time-limit"),
        ]);
        Ok(document)
    }

    fn list_keys(&self) -> Vec<Key> {
        let Settings { network, load, transactions, .. } = self;
        let models = Some(&transactions.consistency_models).filter(|models| !models.is_empty());
        let expect = load.availability.as_ref().map(|bound| json!({ "availability": bound }));

        let mut keys = vec![
            key("nodes", "--node-count", json!(self.node_count)),
            key("topology", "--topology", json!(network.topology)),
            key("network.latency", "--latency", self.to_latency()),
            key("network.loss", "--loss", json!(network.loss)),
            key("network.duplicate", "--duplicate", json!(network.duplicate)),
            key("profile", "--profile", json!(network.profile)),
            key("workload.*.rate", "--rate", json!(load.rate)),
            key("workload.*.time_limit", "--time-limit", json!(load.time_limit)),
            key("workload.*.workers", "--workers", json!(load.workers)),
            key("workload.*.consistency_models", "--consistency-models", json!(models)),
            key("workload.*.size", "--size", json!(load.value_size.map(|size| size.to_string()))),
            key("workload.*.key_count", "--key-count", json!(transactions.key_count)),
            key("workload.*.max_txn_length", "--max-txn-length", json!(transactions.max_length)),
            key(
                "workload.*.max_writes_per_key",
                "--max-writes-per-key",
                json!(transactions.max_writes_per_key),
            ),
            key("concurrency", "--concurrency", json!(load.client_count)),
            key("timeout", "--timeout", json!(load.timeout)),
            key("settle", "--settle", json!(load.settle)),
            key("expect", "--availability", json!(expect)),
        ];

        if let Some(protocol) = &self.protocol {
            keys.push(key("protocol", protocol.option, json!({ &protocol.name: protocol.settings })));
        }
        keys
    }

    /// Returns the time before the first fault, if there is one.
    fn to_fault_delay(&self) -> Option<Span> {
        let default = Span::from_nanos(self.time_limit().as_nanos() / 4).min(MAX_DEFAULT_DELAY);
        self.faults.delay.or(self.nodes.has_disks().then_some(default))
    }

    /// Shortens the default interval of the faults if a load may end before the first one.
    /// A strategy draws its own intervals.
    pub(crate) fn fit_interval_to_load(&mut self) {
        let faults_begin = Time::ZERO + self.to_fault_delay().unwrap_or_default();
        let load_ends = Time::ZERO + self.time_limit();
        let load = load_ends.since(faults_begin);

        let interval = Span::from_nanos(load.as_nanos() / 4);
        let is_short = load < MIN_LOAD_FOR_DEFAULT_INTERVAL && !interval.is_zero();
        if is_short && !self.faults.kinds.iter().any(kinds::is_strategy) {
            self.faults.interval.get_or_insert(interval);
        }
    }

    fn list_nemesis_keys(&self, document: &Document) -> Vec<Key> {
        let is_swarm_with_disks = self.nodes.has_disks() && self.faults.kinds.iter().any(kinds::is_strategy);
        let max_faults = (is_swarm_with_disks && !has_key(document, "nemesis.max_faults"))
            .then_some(MAX_FAULTS_WITH_DISKS);

        vec![
            key("nemesis", "--nemesis", if has_key(document, "nemesis") { Value::Null } else { json!({}) }),
            key("nemesis.kinds", "--nemesis", json!(kinds::to_drawn(self))),
            key("nemesis.interval", "--nemesis-interval", json!(self.faults.interval)),
            key("nemesis.delay", "--nemesis-delay", json!(self.to_fault_delay())),
            key("nemesis.max_faults", "--nemesis", json!(max_faults)),
        ]
    }

    fn to_latency(&self) -> Value {
        let Some(mean) = self.network.mean_latency else { return Value::Null };
        match self.network.latency_shape.unwrap_or(LatencyShape::Constant) {
            LatencyShape::Constant => json!({ "constant": mean }),
            LatencyShape::Uniform => json!({ "uniform": { "min": "0s", "max": mean + mean } }),
            LatencyShape::Exponential => json!({ "exponential": { "mean": mean } }),
        }
    }

    /// Returns the key `load_ranges`, or null if the load is fixed.
    fn to_load_ranges(&self) -> Value {
        // A command need not tolerate other instances of itself.
        let varies_by_default =
            kinds::is_open_with_disks(self) && self.workload != command::NAME && self.scenario_file.is_none();
        let mut ranges = (self.load.varies || varies_by_default).then(|| self.list_open_ranges());
        if let Some(batch) = self.load.batch {
            ranges.get_or_insert_default().insert("batch".to_owned(), json!(batch));
        }
        json!(ranges)
    }

    /// Returns a range for each setting of the load that is open.
    fn list_open_ranges(&self) -> Map<String, Value> {
        let mut ranges = Map::new();
        let mut vary = |key: &str, range: [u32; 2]| {
            let in_workload = format!("workload.{}.{key}", self.workload);
            if !self.replaces(key) && !self.replaces(&in_workload) {
                ranges.insert(key.to_owned(), json!(range));
            }
        };

        // Without a server, the clients of a node share its files, which a store need not tolerate.
        let share_files = self.nodes.servers().is_some_and(Deployment::has_clients_on_nodes);
        if self.load.client_count.is_none() && (self.load.varies || !share_files) {
            let count = self.client_count();
            vary("concurrency", [count, count.saturating_mul(4).min(1_000_000)]);
        }

        if self.load.rate.is_none() {
            vary("rate", [5, 100]);
        }

        if self.workload.starts_with("txn-") {
            if self.transactions.key_count.is_none() {
                vary("key_count", [1, 10]);
            }
            if self.transactions.max_length.is_none() {
                vary("max_txn_length", [2, 10]);
            }
            if self.transactions.max_writes_per_key.is_none() {
                vary("max_writes_per_key", [2, 32]);
            }
        }
        ranges
    }
}
