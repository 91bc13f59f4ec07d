//! Servers and their clients: which commands run where, and what checks them. A system file,
//! `rumormill.toml`, has this form, and `--server` and `--client` are a short way to write one with a single
//! role.
//!
//! This module starts nothing. The comments of the fields are the descriptions in the file's JSON Schema.

#![cfg_attr(
    not(all(target_os = "linux", target_arch = "x86_64")),
    expect(dead_code, reason = "only traced programs can be servers")
)]

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use rumormill_engine::scenario::saved_program::DiskModel;
use rumormill_engine::scenario::system::SystemChoices;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::{Members, NodeId, NodeSet};
use rumormill_node::time::Span;
use rumormill_search::judging::patience::DEFAULT_PATIENCE;
use schemars::JsonSchema;
use serde::Deserialize;

mod advice;
mod check;
mod faults;
mod file;
pub mod http;
mod known;
mod load;
pub mod templates;
mod validation;
mod values;

pub use check::{Check, Demand};
use file::SystemFile;
pub use file::{FILE_NAME, schema};
use http::{Selector, Statuses};
pub use known::KnownFailure;
pub use load::has_written_id;
use templates::{Flow, TextTemplate};
use values::Count;
pub use values::{Pattern, Scalar, StopSignal};

/// The name of the workload whose requests a system file has.
pub const REQUESTS: &str = "requests";

/// The name of the action that upgrades nodes.
pub const UPGRADE: &str = "upgrade";

/// The time to settle, unless an option or the file sets it.
pub const DEFAULT_SETTLE: Span = Span::from_secs(10);

/// The name of the clients in a link of `[faults]`.
const CLIENTS: &str = "clients";

/// A system: the programs on its nodes, its clients, and its checks.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Deployment {
    /// Version of the file format: 1.
    format: Option<u32>,
    /// The name in reports and in the names of saved failures. By default, that of the file's folder.
    pub name: Option<String>,
    /// How long clients send requests and faults happen. The default is "20s".
    pub time_limit: Option<Span>,
    /// Time without faults and requests before final requests and checks. The default is "10s".
    pub settle: Option<Span>,
    /// The longest wait for a server, a command or a recovery. The default is "600s".
    patience: Option<Span>,
    /// Time that a packet takes. The default is "1ms".
    latency: Option<Span>,
    /// A power loss may take the writes that were acknowledged at most this long before it.
    pub grace: Option<Span>,
    /// What a power loss may leave on a disk. The default is "ordered".
    pub disk: Option<DiskModel>,
    /// The size of each disk. The default is "1GiB".
    pub disk_size: Option<String>,
    /// Number of processors that the programs of each node see, from 1 to 64. The default is 1.
    pub processors: Option<u32>,
    /// The files and folders of the machine that programs really change.
    /// At all other paths they change a copy of their own.
    pub real_paths: Vec<String>,
    /// Variables for all commands.
    #[schemars(with = "BTreeMap<String, Scalar>")]
    pub env: IndexMap<String, Scalar>,
    /// The kinds of nodes, by name. Without any, there is one node without a server.
    #[schemars(with = "BTreeMap<String, Role>")]
    pub roles: IndexMap<String, Role>,
    /// The programs that send requests.
    pub clients: Clients,
    /// Commands that judge the system when it has recovered, by name.
    #[schemars(schema_with = "values::commands_or::<Check>")]
    pub checks: IndexMap<String, Check>,
    /// Maintenance that is drawn, saved and shrunk like a fault, by name.
    #[schemars(schema_with = "values::commands_or::<Action>")]
    pub actions: IndexMap<String, Action>,
    /// Variables of which each seed draws one value. Shrinking prefers the first.
    #[schemars(with = "BTreeMap<String, Vec<Scalar>>")]
    pub vary: IndexMap<String, Vec<Scalar>>,
    /// Regular expressions for the lines that servers log.
    pub logs: Logs,
    /// Limits on random faults.
    pub faults: FaultLimits,
    /// Failures that are counted and shown, but do not fail `test`, `hunt` or `merge`.
    pub known: Vec<KnownFailure>,
    /// `None` if options describe the system.
    #[serde(skip)]
    pub file: Option<SystemFile>,
}

/// The shell commands of some nodes.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Role {
    /// The server. Without one, a node only has a disk, and the clients that talk to it run on it.
    pub run: Option<String>,
    /// Is repeated on each node until it succeeds.
    /// Without it, a server is ready 1 s after it listens on a port.
    pub ready: Option<String>,
    /// Runs when the role's nodes are ready: on the first one or, without a server, on each.
    pub setup: Option<String>,
    /// Fills $RUMORMILL_DATA of each node, once for all seeds.
    pub prepare: Option<String>,
    /// The server after a rolling upgrade, which begins in every `test` after a quarter of `time_limit`.
    pub upgrade: Option<String>,
    /// Number of nodes, or a range such as [1, 3] from which each seed draws.
    /// Their names are the role's with a number from 0.
    pub count: Option<Count>,
    /// Further host names of the role's first node, such as "api.payments.test".
    pub aliases: Vec<String>,
    /// The roles that are ready and set up before this one first starts.
    pub after: Vec<String>,
    /// Whether a supervisor starts the server again 1 s after it has exited.
    pub restart: bool,
    /// Whether the server may exit, and stay down.
    pub may_exit: bool,
    /// The signal with which stops and upgrades ask the server to exit. The default is "SIGTERM".
    pub stop_signal: StopSignal,
    /// Whether random faults leave these nodes and their links alone.
    spared: bool,
}

/// The client programs, and their requests.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Clients {
    /// The shell command of each client. It reads one request on each line, and prints one response.
    pub run: Option<String>,
    /// In place of `run`: the port to which the built-in client sends HTTP requests.
    pub http: Option<u16>,
    /// How often that client repeats a request that gets no response, or the status 5xx, 408, 429 or 499.
    /// The default is 0.
    pub retries: u32,
    /// The headers of all its requests. Their values may have $ID, $KEY, and the names of `login` and [env].
    #[schemars(with = "BTreeMap<String, TextTemplate>")]
    pub headers: IndexMap<String, TextTemplate>,
    /// The requests that each client sends first, and again when its session has ended.
    pub login: Flow,
    /// The statuses that acknowledge a request. The default is "2xx".
    pub ok: Option<Statuses>,
    /// A value, such as "$.errors", whose presence in a response makes the outcome unknown.
    pub unless: Option<Selector>,
    /// In place of `requests`: templates such as 'POST /orders {"key": "$ID"}', of which each request draws
    /// one. A list of templates is a flow, which one client sends in order.
    send: Vec<Flow>,
    /// Templates of the requests that are sent after the faults, until they succeed.
    #[serde(rename = "final")]
    pub final_requests: Vec<Flow>,
    /// $KEY is a number from 1 to this one. The default is 5.
    keys: Option<u64>,
    /// The role whose nodes get the requests. It can be left out if there is only one.
    talk_to: Option<String>,
    /// A command that gets a seed and a number, and prints that many requests as lines of JSON.
    pub requests: Option<String>,
    /// A built-in workload in place of `requests`, such as "lin-kv".
    workload: Option<String>,
    /// The models that the transactions of a built-in workload must satisfy.
    pub consistency_models: Vec<String>,
    /// Number of clients. By default, one for each node of `talk_to`.
    pub count: Option<u32>,
    /// Requests per second from all clients together. The default is 5.
    pub rate: Option<f64>,
    /// How long a client may take for a request. The default is "5s".
    pub timeout: Option<Span>,
    /// Whether a run fails if a client process stays broken after the faults, although a new one works.
    /// By default that is a warning.
    pub must_recover: bool,
    /// The words after `--` on the command line.
    #[serde(skip)]
    pub arguments: Vec<String>,
    /// The variables of `[env]` and `--env` that templates use, with their values.
    #[serde(skip)]
    pub secrets: IndexMap<String, String>,
}

/// A command that runs on one node while clients send requests.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Action {
    /// The shell command.
    pub run: String,
    /// The role of the node. It can be left out if there is only one.
    on: Option<String>,
}

/// Patterns in the logs of servers.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Logs {
    /// Patterns that fail a run.
    pub never: Vec<Pattern>,
    /// Patterns that some run should show after time 0, by name.
    #[schemars(with = "BTreeMap<String, Pattern>")]
    pub sometimes: IndexMap<String, Pattern>,
}

/// What `--nemesis` may draw.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct FaultLimits {
    /// The roles whose nodes have faults. By default, all that are not spared.
    roles: Option<Vec<String>>,
    /// The links that have faults, such as [["app", "db"], ["clients", "app"]].
    /// By default, all links of these roles.
    links: Option<Vec<[String; 2]>>,
    /// The kinds from which `--nemesis swarm` picks. "all" stands for all that apply.
    pub kinds: Vec<KindName>,
    /// Mean time between two faults of a kind, and mean duration of a fault. The default is "10s".
    pub interval: Option<Span>,
}

/// The word for all kinds of faults that apply to the nodes.
pub const ALL_KINDS: &str = "all";

/// A kind of random fault, "all", or a kind to leave out, such as "-clock-step".
#[derive(Clone, Copy, Debug, PartialEq, Eq, JsonSchema)]
#[schemars(rename_all = "lowercase")]
pub enum KindName {
    All,
    #[schemars(untagged)]
    One(NemesisKind),
    #[schemars(untagged)]
    Without(ExcludedKind),
}

/// A minus, and a kind of fault that is not drawn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, JsonSchema)]
pub struct ExcludedKind(#[schemars(with = "String", regex(pattern = "^-[a-z-]+$"))] pub NemesisKind);

/// A derived implementation would not say which kinds there are.
impl<'de> Deserialize<'de> for KindName {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<KindName, D::Error> {
        let read = |name| NemesisKind::deserialize(serde::de::value::StrDeserializer::new(name));
        let name = String::deserialize(deserializer)?;
        match name.strip_prefix('-') {
            Some(excluded) => read(excluded).map(|kind| KindName::Without(ExcludedKind(kind))),
            None if name == ALL_KINDS => Ok(KindName::All),
            None => read(&name).map(KindName::One),
        }
    }
}

/// The position of a role in its deployment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RoleId(pub usize);

impl Role {
    fn count(&self) -> Count {
        self.count.unwrap_or(Count::ONE)
    }
}

impl Clients {
    /// Returns whether there is a client program, the user's or the built-in one.
    pub fn exist(&self) -> bool {
        self.run.is_some() || self.http.is_some()
    }

    /// Returns whether the built-in client sends values that no file may show.
    pub fn has_secrets(&self) -> bool {
        !self.secrets.is_empty() || !self.login.steps.is_empty()
    }

    /// Returns whether the file has requests of its own, from templates or from a command.
    pub fn has_load(&self) -> bool {
        self.requests.is_some() || !self.send.is_empty()
    }
}

impl Deployment {
    /// Returns the system that options describe. Its one role has all nodes of a scenario.
    pub fn with_one_role(server: [Option<String>; 3], client: String) -> Deployment {
        let [run, ready, setup] = server;
        Deployment {
            roles: IndexMap::from_iter([("n".to_owned(), Role { run, ready, setup, ..Role::default() })]),
            clients: Clients { run: Some(client), ..Clients::default() },
            ..Deployment::default()
        }
    }

    pub fn time_limit(&self) -> Span {
        self.time_limit.unwrap_or(Span::from_secs(20))
    }

    pub fn patience(&self) -> Span {
        self.patience.unwrap_or(DEFAULT_PATIENCE)
    }

    /// Returns the time that a packet takes.
    /// Servers may answer each other forever, so between them time must pass.
    pub fn latency(&self) -> Span {
        self.latency.unwrap_or(Span::from_millis(1))
    }

    pub fn workload(&self) -> &str {
        self.clients.workload.as_deref().unwrap_or(REQUESTS)
    }

    pub fn client_count(&self) -> u32 {
        let default =
            if self.workload() == "command" { 1 } else { self.role(self.served_role()).count().max };
        self.clients.count.unwrap_or(default)
    }

    pub fn role_ids(&self) -> impl Iterator<Item = RoleId> + use<> {
        (0..self.roles.len()).map(RoleId)
    }

    pub fn role(&self, id: RoleId) -> &Role {
        &self.roles[id.0]
    }

    pub fn role_name(&self, id: RoleId) -> &str {
        self.roles.get_index(id.0).map_or("", |(name, _)| name)
    }

    /// Returns the role with a name that the file has used. No name stands for the only role.
    pub fn find_role(&self, name: Option<&str>) -> RoleId {
        RoleId(name.and_then(|name| self.roles.get_index_of(name)).unwrap_or(0))
    }

    /// Returns the role that gets the requests.
    pub fn served_role(&self) -> RoleId {
        self.find_role(self.clients.talk_to.as_deref())
    }

    pub fn role_of_action(&self, action: &Action) -> RoleId {
        self.find_role(action.on.as_deref())
    }

    /// Returns whether a check looks for the acknowledged writes by itself.
    pub fn has_check_of_writes(&self) -> bool {
        self.checks.values().any(|check| check.demand.is_about_writes())
    }

    pub fn has_clients_on_nodes(&self) -> bool {
        self.role(self.served_role()).run.is_none()
    }

    /// Returns the lowest id of a role.
    /// Each role has as many ids as its greatest count, in the order of the file.
    pub fn first_node(&self, role: RoleId) -> NodeId {
        NodeId(self.roles.values().take(role.0).map(|role| role.count().max).sum())
    }

    pub fn role_of(&self, node: NodeId) -> RoleId {
        self.role_ids().take_while(|role| self.first_node(*role) <= node).last().unwrap_or(RoleId(0))
    }

    /// Returns the members that have a role.
    pub fn nodes_of(&self, role: RoleId, members: &Members) -> Vec<NodeId> {
        members.iter().filter(|node| self.role_of(*node) == role).collect()
    }

    /// Returns the name of each node that a file describes, by id.
    pub fn node_names(&self) -> Vec<String> {
        let mut names = Vec::new();
        for (name, role) in &self.roles {
            match role.count {
                Some(count) => names.extend((0..count.max).map(|index| format!("{name}{index}"))),
                None => names.push(name.clone()),
            }
        }
        names
    }

    /// Returns all nodes that a file may have.
    pub fn members(&self) -> Members {
        Members::all(self.first_node(RoleId(self.roles.len())).0)
    }

    /// Returns what a scenario of this file knows about it, before anything is drawn.
    pub fn to_choices(&self) -> SystemChoices {
        let mut choices = SystemChoices::default();
        let mut optional = Vec::new();
        for (id, (name, role)) in self.role_ids().zip(&self.roles) {
            let nodes = self.nodes_of(id, &self.members());
            optional.extend(&nodes[role.count().min as usize..]);
            choices.roles.insert(name.clone(), NodeSet::from_nodes(nodes));
        }

        let settle = self.settle.unwrap_or(DEFAULT_SETTLE);
        let timeout = self
            .clients
            .timeout
            .unwrap_or(rumormill_engine::scenario::maelstrom_timeout(self.workload(), Span::ZERO));
        choices.limits = [("settle".to_owned(), settle), ("timeout".to_owned(), timeout)].into();
        choices.optional = NodeSet::from_nodes(optional);
        choices.checks = self.checks.keys().cloned().collect();

        let to_json = |values: &Vec<Scalar>| values.iter().map(|value| value.0.clone()).collect();
        choices.vary = self.vary.iter().map(|(name, values)| (name.clone(), to_json(values))).collect();
        choices
    }

    /// Returns the value of `[vary]` that a saved one stands for.
    /// A saved scenario may have the number 3.1 where the file has 3.10.
    pub fn to_listed_value(&self, name: &str, saved: serde_json::Value) -> serde_json::Value {
        let listed = || self.vary.get(name).into_iter().flatten();
        if !saved.is_f64() || listed().any(|value| value.0 == saved) {
            return saved;
        }
        listed()
            .find(|value| value.to_string().parse().ok() == saved.as_f64())
            .map_or(saved, |value| value.0.clone())
    }

    /// Returns how the user has written a key of a role: "--ready", or "roles.db.ready".
    pub fn name_key(&self, role: RoleId, key: &str) -> String {
        match (&self.file, key) {
            (Some(_), _) => format!("roles.{}.{key}", self.role_name(role)),
            (None, "run") => "--server".to_owned(),
            (None, _) => format!("--{key}"),
        }
    }

    /// Returns each shell command with its key.
    pub fn list_commands(&self) -> Vec<(String, &str)> {
        let mut commands = Vec::new();
        for (id, role) in self.role_ids().zip(self.roles.values()) {
            let Role { run, ready, setup, prepare, upgrade, .. } = role;
            let keys =
                [("run", run), ("ready", ready), ("setup", setup), ("prepare", prepare), (UPGRADE, upgrade)];
            commands.extend(keys.map(|(key, command)| (self.name_key(id, key), command.as_ref())));
        }

        let client_key = if self.file.is_some() { "clients.run" } else { "--client" };
        commands.push((client_key.to_owned(), self.clients.run.as_ref()));
        commands.push(("clients.requests".to_owned(), self.clients.requests.as_ref()));
        commands.extend(self.checks.iter().map(|(name, check)| (format!("checks.{name}"), check.command())));
        commands
            .extend(self.actions.iter().map(|(name, action)| (format!("actions.{name}"), Some(&action.run))));
        commands.into_iter().filter_map(|(key, command)| Some((key, command?.as_str()))).collect()
    }

    /// Returns the folder in which the commands run. It is empty for the working directory.
    pub fn folder(&self) -> &Path {
        self.file.as_ref().and_then(|file| file.path.parent()).unwrap_or(Path::new(""))
    }

    /// Returns the absolute form of a path that the file names.
    pub fn to_absolute(&self, path: &str) -> PathBuf {
        let path = match (Path::new(path).strip_prefix("~"), std::env::home_dir()) {
            (Ok(rest), Some(home)) => home.join(rest),
            _ => self.folder().join(path),
        };
        let path = std::path::absolute(&path).unwrap_or(path);
        let resolve = |start: &Path| Some(start.canonicalize().ok()?.join(path.strip_prefix(start).ok()?));
        path.ancestors().find_map(resolve).unwrap_or_default().components().collect()
    }
}
