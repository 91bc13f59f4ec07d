//! Converts the options of `test` to a scenario document.

use serde_json::{Map, Value, json};

use super::Args;
use super::options::{Distribution, ProfileName, ScenarioArgs, Workers};
use crate::base::time::Span;
use crate::cli::{Failure, topology};
use crate::deployment::{Deployment, REQUESTS};
use crate::registry::{Protocols, command};
use crate::scenario::document::{Document, ScenarioError};
use crate::scenario::maelstrom_timeout;
use crate::sim::fault::NemesisKind;
use crate::sweep::short_form::ShortForm;

/// Requests per second without `--rate`.
const DEFAULT_RATE: f64 = 5.0;

/// Seconds of requests without `--time-limit`.
const DEFAULT_TIME_LIMIT: f64 = 60.0;

/// Seconds without `--settle`, and without `--nemesis-interval`.
const DEFAULT_SETTLE: f64 = 10.0;
const DEFAULT_INTERVAL: f64 = 10.0;

/// The kind of the nemesis with which each seed draws its own kinds.
const SWARM: &str = "swarm";

/// The kinds that only mix others.
const MIXERS: [&str; 2] = [SWARM, "reactive"];

/// What these choose from if programs have disks, and `--nemesis` has no other kind.
const KINDS_WITH_DISKS: [&str; 12] = [
    "partition",
    "crash",
    "pause",
    "flaky",
    "slow",
    "crash-all",
    "kill-all",
    "crash-in-sync",
    "kill-in-sync",
    "slow-sync",
    "stall",
    "kill-in-stall",
];

/// Those of its kinds that do nothing to a single node.
const KINDS_BETWEEN_NODES: [&str; 3] = ["partition", "flaky", "slow"];

/// About how many faults of one kind such a swarm has at most. Each restart of a server takes much time.
const MAX_FAULTS_WITH_DISKS: u32 = 16;

/// Upper limit of the default of `--nemesis-delay`, in seconds.
const MAX_DEFAULT_DELAY_SECONDS: f64 = 5.0;

/// The origin of keys that no single option sets.
const COMMAND_LINE: &str = "the command line";

/// Stands for the name of the workload in the path of a key.
const WORKLOAD: &str = "*";

/// Returns an option in seconds, or else the same setting of the system file.
fn or_file(
    file: Option<&Deployment>,
    option: Option<f64>,
    setting: fn(&Deployment) -> Option<Span>,
) -> Option<f64> {
    option.or_else(|| Some(setting(file?)?.as_secs_f64()))
}

impl Args {
    fn workload(&self) -> &str {
        self.scenario.workload.as_deref().or(self.file.map(Deployment::workload)).unwrap_or_default()
    }

    /// Returns for how many seconds clients send requests.
    fn time_limit(&self) -> f64 {
        or_file(self.file, self.scenario.clients.time_limit, |file| Some(file.time_limit()))
            .unwrap_or(DEFAULT_TIME_LIMIT)
    }

    /// Returns the requests per second, if the user has chosen them.
    fn rate(&self) -> Option<f64> {
        self.scenario.clients.rate.or_else(|| self.file?.clients.rate)
    }

    /// Returns the scenario document. Its errors name the option, such as `--loss`, instead of the scenario key.
    pub(super) fn to_document(&self, protocols: &Protocols) -> Result<Document, Failure> {
        let ScenarioArgs { network, clients, faults, transactions, .. } = &self.scenario;
        let (workload, time_limit, file) = (self.workload(), self.time_limit(), self.file);
        let protocol = self.choose_protocol(protocols)?;
        let protocol_option = if self.scenario.protocol.is_some() { "--protocol" } else { "--workload" };
        let concurrency = self.count_clients()?;
        let topology = Document::parse("--topology", &topology::to_json(&network.topology));
        let topology: Value = topology.and_then(|topology| topology.root().read()).map_err(Failure::usage)?;
        let models_of_file =
            file.filter(|file| file.workload() == workload).map(|file| &file.clients.consistency_models);
        let models = [&transactions.consistency_models]
            .into_iter()
            .chain(models_of_file)
            .find(|models| !models.is_empty());
        let upgrade = file.and_then(|file| file.to_upgrade(Span::from_nanos((time_limit * 1e9) as u64)));
        let timeout = or_file(self.file, clients.timeout, |file| file.clients.timeout);
        let availability = clients.availability.as_ref();
        let availability =
            availability.map(|share| if share == "total" { "=1".to_owned() } else { format!(">={share}") });
        // Each key with the option that its errors name, in the order in which they are checked. Null leaves a key out.
        let mut settings = vec![
            ("nodes", "--node-count", json!(self.list_nodes().len())),
            ("protocol", protocol_option, json!({ protocol.name: protocol.settings })),
            ("topology", "--topology", topology),
            ("network", COMMAND_LINE, json!({})),
            ("network.latency", "--latency", self.latency()),
            ("network.loss", "--loss", json!(network.loss)),
            ("network.duplicate", "--duplicate", json!(network.duplicate)),
            ("profile", "--profile", json!(self.profile())),
            ("workload", "--workload", json!({ workload: {} })),
            ("workload.*.rate", "--rate", json!(self.rate().unwrap_or(DEFAULT_RATE))),
            ("workload.*.time_limit", "--time-limit", seconds(time_limit)),
            ("workload.*.workers", "--workers", json!(self.workers())),
            ("workload.*.consistency_models", "--consistency-models", json!(models)),
            ("workload.*.size", "--size", json!(clients.size.map(|size| size.to_string()))),
            ("workload.*.key_count", "--key-count", json!(transactions.key_count)),
            ("workload.*.max_txn_length", "--max-txn-length", json!(transactions.max_txn_length)),
            ("workload.*.max_writes_per_key", "--max-writes-per-key", json!(transactions.max_writes_per_key)),
            ("concurrency", "--concurrency", json!(concurrency)),
            ("timeout", "--timeout", timeout.map_or_else(|| self.default_timeout(), seconds)),
            (
                "settle",
                "--settle",
                seconds(or_file(self.file, clients.settle, |file| file.settle).unwrap_or(DEFAULT_SETTLE)),
            ),
            ("load_ranges", "--vary-load", self.load_ranges(concurrency)),
            ("system", "--system", json!(file.map(|_| json!({ "draws_counts": true })))),
            ("faults", "--time-limit", json!(upgrade.map(|fault| [fault]))),
            ("expect", "--availability", json!(availability.map(|bound| json!({ "availability": bound })))),
        ];
        if !faults.nemesis.is_empty() {
            let has_disks = self.program.has_disks();
            let default_delay = has_disks.then(|| (time_limit / 4.0).min(MAX_DEFAULT_DELAY_SECONDS));
            let is_limited = has_disks && self.nemesis_kinds().iter().any(|kind| MIXERS.contains(kind));
            let interval = or_file(self.file, faults.nemesis_interval, |file| file.faults.interval)
                .unwrap_or(DEFAULT_INTERVAL);
            settings.extend([
                ("nemesis", "--nemesis", json!({})),
                ("nemesis.kinds", "--nemesis", self.expand_swarm()),
                ("nemesis.interval", "--nemesis-interval", seconds(interval)),
                (
                    "nemesis.delay",
                    "--nemesis-delay",
                    json!(faults.nemesis_delay.or(default_delay).map(seconds)),
                ),
                ("nemesis.max_faults", "--nemesis", json!(is_limited.then_some(MAX_FAULTS_WITH_DISKS))),
            ]);
        }
        let root = json!({ "format": 1, "name": format!("{workload}-{}", protocol.name) });
        let mut document = Document::parse(COMMAND_LINE, &root.to_string()).map_err(Failure::usage)?;
        for (path, option, value) in settings.into_iter().filter(|(.., value)| !value.is_null()) {
            let path = path.replace(WORKLOAD, workload);
            document.set(&format!("{path}={value}")).map_err(Failure::usage)?;
            document.set_option_origins(&[(&path, option)]);
        }
        Ok(document)
    }

    /// Returns the protocol of `--protocol`, or else the first one of the workload.
    fn choose_protocol(&self, protocols: &Protocols) -> Result<ShortForm<'_>, Failure> {
        let (workload, protocol) = (self.workload(), &self.scenario.protocol);
        let Some(default) = protocols.iter().find(|entry| entry.workload == workload) else {
            let workloads: Vec<&str> =
                protocols.one_for_each_workload().map(|entry| entry.workload).collect();
            let error = ScenarioError::unknown_name("workload", workload, &workloads);
            return Err(Failure::usage(error.with_position("--workload")));
        };
        if workload == command::NAME && !self.program.has_client() {
            let text = "--workload command: add --client COMMAND, and --server COMMAND for the servers that it tests";
            return Err(Failure::usage(text));
        }
        if workload == REQUESTS && default.name == REQUESTS && protocol.is_none() && self.file.is_none() {
            return Err(Failure::usage(
                "--workload requests: a system file has these requests; use --system FILE",
            ));
        }
        if protocol.is_some() && self.program.has_client() {
            let text = "--protocol: with --client the nodes are programs of your own; remove one of the two";
            return Err(Failure::usage(text));
        }
        ShortForm::parse(protocol.as_deref().unwrap_or(default.name))
            .map_err(|error| Failure::usage(format!("--protocol {error}")))
    }

    /// Parses `--concurrency`: a number of clients, or a multiple of the number of nodes such as "4n".
    fn count_clients(&self) -> Result<u32, Failure> {
        if let (None, Some(file)) = (&self.scenario.clients.concurrency, self.file) {
            return Ok(file.client_count());
        }
        let default = if self.workload() == command::NAME { "1" } else { "1n" };
        let text = self.scenario.clients.concurrency.as_deref().unwrap_or(default);
        let nodes = self.list_nodes().len() as u32;
        let (number, factor) = text.strip_suffix('n').map_or((text, 1), |number| (number, nodes));
        let error = || format!("--concurrency {text}: write a number, or a multiple of the nodes such as 4n");
        let clients = number.parse::<u32>().ok().and_then(|number| number.checked_mul(factor));
        clients.filter(|clients| *clients > 0).ok_or_else(|| Failure::usage(error()))
    }

    /// Returns the profile of `--profile`. The default is "maelstrom" with `--bin`, and otherwise "ideal".
    fn profile(&self) -> ProfileName {
        let default = if self.program.bin.is_some() { ProfileName::Maelstrom } else { ProfileName::Ideal };
        self.scenario.network.profile.unwrap_or(default)
    }

    fn workers(&self) -> Workers {
        // A client program waits for its response, and the others go on meanwhile.
        let is_rotating = self.program.client.is_some() || self.profile() == ProfileName::Maelstrom;
        self.scenario.clients.workers.unwrap_or(if is_rotating { Workers::Rotating } else { Workers::InTurn })
    }

    /// Returns the mean latency in milliseconds. Servers may answer each other forever, so between them time must pass.
    fn latency_millis(&self) -> f64 {
        let of_servers = self.file.map_or(1.0, |file| file.latency().as_secs_f64() * 1e3);
        self.scenario.network.latency.unwrap_or(if self.program.has_client() { of_servers } else { 0.0 })
    }

    fn latency(&self) -> Value {
        let mean = self.latency_millis();
        match self.scenario.network.latency_dist.unwrap_or(Distribution::Constant) {
            Distribution::Constant => json!({ "constant": nanos(mean * 1e6) }),
            Distribution::Uniform => json!({ "uniform": { "min": "0s", "max": nanos(2.0 * mean * 1e6) } }),
            Distribution::Exponential => json!({ "exponential": { "mean": nanos(mean * 1e6) } }),
        }
    }

    /// Returns how long clients wait for a response without `--timeout`.
    fn default_timeout(&self) -> Value {
        let latency = Span::from_nanos((self.latency_millis() * 1e6).round() as u64);
        let time_limit = Span::from_nanos((self.time_limit() * 1e9) as u64);
        let timeout = match self.workload() {
            command::NAME => time_limit + Span::from_secs(60),
            _ if self.program.has_client() => Span::from_secs(5),
            workload => maelstrom_timeout(workload, latency),
        };
        json!(format!("{}ns", timeout.as_nanos()))
    }

    /// Returns the kinds of random faults in `--nemesis`, which are separated by commas or spaces.
    ///
    /// In the profile "maelstrom", `pause` is translated to `suspend`, the name that scenario files use for Maelstrom's pause fault. In the
    /// profile "ideal" it stays the simulator's own `pause` fault, so that a seed draws the same faults in every version.
    pub(super) fn nemesis_kinds(&self) -> Vec<&str> {
        let is_maelstrom = self.profile() == ProfileName::Maelstrom;
        let translate = |name| if is_maelstrom && name == "pause" { "suspend" } else { name };
        self.scenario.faults.nemesis.iter().flat_map(|list| list.split_whitespace()).map(translate).collect()
    }

    /// Returns whether programs have disks, and `--nemesis` leaves all choices to the seed.
    fn is_swarm_with_disks(&self) -> bool {
        let kinds = self.nemesis_kinds();
        self.program.has_disks() && !kinds.is_empty() && kinds.iter().all(|kind| MIXERS.contains(kind))
    }

    /// Returns the kinds of random faults, with those that a swarm with disks stands for.
    fn expand_swarm(&self) -> Value {
        let file = self.file;
        if !self.is_swarm_with_disks() {
            return json!(self.nemesis_kinds());
        }
        if let Some(kinds) = file.map(|file| &file.faults.kinds).filter(|kinds| !kinds.is_empty()) {
            let others =
                kinds.iter().filter(|kind| !matches!(kind, NemesisKind::Swarm | NemesisKind::Reactive));
            return self
                .nemesis_kinds()
                .into_iter()
                .map(Value::from)
                .chain(others.map(|kind| json!(kind)))
                .collect();
        }
        let has_peers = self.list_nodes().len() > 1;
        let has_use = |kind: &&str| match (*kind, file) {
            ("partition", Some(file)) => file.has_links_to_cut(),
            (kind, _) => has_peers || !KINDS_BETWEEN_NODES.contains(&kind),
        };
        let has_clients = file.map_or(self.program.has_client(), |file| file.clients.run.is_some());
        let others = [
            has_clients.then_some("pause-clients"),
            file.filter(|file| !file.actions.is_empty()).map(|_| "action"),
        ];
        let kinds = KINDS_WITH_DISKS.into_iter().filter(has_use).chain(others.into_iter().flatten());
        self.nemesis_kinds().into_iter().chain(kinds).collect()
    }

    /// Returns the key `load_ranges`, or null if the load is fixed. It has the settings that neither an option nor `--set` gives.
    fn load_ranges(&self, client_count: u32) -> Value {
        let ScenarioArgs { clients, transactions, .. } = &self.scenario;
        let (workload, file) = (self.workload(), self.file);
        // A command need not tolerate other instances of itself.
        if !clients.vary_load && (!self.is_swarm_with_disks() || workload == command::NAME) {
            return Value::Null;
        }
        // Without a server, the clients of a node share its files, which a store need not tolerate.
        let share_files = file.map_or(
            self.program.has_client() && self.program.server.is_none(),
            Deployment::has_clients_on_nodes,
        );
        let is_count_open =
            clients.concurrency.is_none() && file.is_none_or(|file| file.clients.count.is_none());
        let may_add_clients = is_count_open && (clients.vary_load || !share_files);
        let has_transactions = workload.starts_with("txn-");
        let ranges = [
            ("concurrency", may_add_clients, [client_count, client_count.saturating_mul(4).min(1_000_000)]),
            ("rate", self.rate().is_none(), [5, 100]),
            ("key_count", has_transactions && transactions.key_count.is_none(), [1, 10]),
            ("max_txn_length", has_transactions && transactions.max_txn_length.is_none(), [2, 10]),
            ("max_writes_per_key", has_transactions && transactions.max_writes_per_key.is_none(), [2, 32]),
        ];
        let is_set = |key: &str| {
            let paths = [format!("{key}="), format!("workload.{workload}.{key}=")];
            self.overrides.set.iter().any(|assignment| paths.iter().any(|path| assignment.starts_with(path)))
        };
        let open = ranges.into_iter().filter(|(key, is_open, _)| *is_open && !is_set(key));
        open.map(|(key, _, range)| (key.to_owned(), json!(range))).collect::<Map<_, _>>().into()
    }
}

fn seconds(seconds: f64) -> Value {
    nanos(seconds * 1e9)
}

fn nanos(nanos: f64) -> Value {
    json!(format!("{}ns", nanos.round()))
}
