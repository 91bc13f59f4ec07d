//! Converts the options of `test` and `hunt` to [`Settings`], and loads the scenario of those.

use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::needs::check_fault_needs;
use rumormill_engine::sim::fault::NemesisKind;
use rumormill_engine::sim::fault::program::FaultNeed;
use rumormill_engine::sim::fault::tcp::TCP_KINDS;
use rumormill_engine::sim::network::Profile;
use rumormill_engine::workload::load::ClientAssignment;
use rumormill_node::time::Span;
use rumormill_programs::deployment::{ALL_KINDS, Deployment, REQUESTS};
use serde_json::{Value, json};

use super::load::{LoadedScenario, Overrides, load_document, unknown_protocol, unknown_workload};
use super::program::ExternalProgramArgs;
use super::{Failure, print_note, topology};
use crate::campaign::settings::kinds::{check_long_outage, is_strategy, with_strategy};
use crate::campaign::settings::{
    COMMAND_LINE, FaultSettings, LatencyShape, LoadSettings, NetworkSettings, NodeKind, ProtocolChoice,
    Settings, TransactionSettings,
};
use crate::registry::{Protocols, command};
use crate::sweep::short_form::ShortForm;

mod options;

pub(super) use options::ScenarioArgs;
use options::{ClientArgs, Distribution, FaultArgs, NetworkArgs, ProfileName, Workers};

/// Returns the checked scenario of some settings.
pub(super) fn load_settings<'a>(
    protocols: &'a Protocols,
    settings: &Settings,
    overrides: &Overrides,
) -> Result<LoadedScenario<'a>, Failure> {
    check_long_outage(settings)?;
    let loaded = load_document(protocols, COMMAND_LINE, settings.to_document()?, overrides)?;
    if matches!(settings.nodes, NodeKind::Rust) {
        let protocol = &loaded.registry_entry.protocol;
        loaded
            .scenario
            .reject_stalls(&loaded.document, "use --bin PROGRAM --virtual")
            .and_then(|()| {
                check_fault_needs(&loaded.scenario, &loaded.document, |need, kind| {
                    need == FaultNeed::VirtualTime
                        || (protocol.has_streams() && TCP_KINDS.contains(&kind))
                        || (protocol.has_files() && need == FaultNeed::Disk)
                })
            })
            .map_err(Failure::bad_scenario)?;
    }
    Ok(loaded)
}

impl ScenarioArgs {
    /// Returns the options, merged with the scenario `file` and the system file.
    /// The program must have been applied to `protocols`.
    pub(super) fn to_settings(
        &self,
        protocols: &Protocols,
        program: &ExternalProgramArgs,
        overrides: &Overrides,
        file: Option<&LoadedScenario<'_>>,
    ) -> Result<Settings, Failure> {
        let nodes = match protocols.program().and_then(|program| program.deployment) {
            Some(deployment) => NodeKind::Servers(deployment),
            None if program.is_given() => {
                NodeKind::Program { has_disks: program.has_disks(), has_sockets: program.sockets }
            }
            None => NodeKind::Rust,
        };

        let workload = match file {
            Some(file) => &file.scenario.workload.name,
            None => self.choose_workload(protocols, nodes)?,
        };

        let mut protocol = None;
        if file.is_none() || self.protocol.is_some() {
            protocol = Some(self.choose_protocol(protocols, workload, nodes)?);
        }

        let name =
            protocol.as_ref().map(|choice| &choice.name).or(file.map(|file| &file.scenario.protocol.name));
        let entry = name.and_then(|name| protocols.find(name));

        let mut settings = Settings {
            has_rust_files: matches!(nodes, NodeKind::Rust)
                && entry.is_some_and(|entry| entry.protocol.has_files()),
            disk: None,
            separates_changes: false,
            nodes,
            scenario_file: None,
            workload: workload.to_owned(),
            protocol,
            node_count: self.network.node_count.or_else(|| protocols.default_for(workload)?.node_count),
            network: self.network.to_settings()?,
            load: self.clients.to_settings(),
            transactions: TransactionSettings {
                consistency_models: self.transactions.consistency_models.clone(),
                key_count: self.transactions.key_count,
                max_length: self.transactions.max_txn_length,
                max_writes_per_key: self.transactions.max_writes_per_key,
            },
            faults: self.faults.to_settings()?,
            replaced_keys: overrides
                .set
                .iter()
                .filter_map(|change| change.split('=').next())
                .map(str::to_owned)
                .collect(),
        };

        if let Some(file) = file {
            if self.network.latency_dist.is_some() && self.network.latency.is_none() {
                return Err(Failure::usage(
                    "--latency-dist: this replaces the latency of the scenario; add --latency for its mean",
                ));
            }
            settings.merge_scenario(&file.scenario, file.document.clone());
        }

        settings.merge_system_file();
        if let Some(text) = &self.clients.concurrency {
            settings.load.client_count = Some(parse_concurrency(text, settings.node_count())?);
        }
        Ok(settings)
    }

    /// Returns the workload of `--workload`, or else that of the system file, of `--protocol`, or of the
    /// program's own node.
    fn choose_workload(&self, protocols: &Protocols, nodes: NodeKind) -> Result<&str, Failure> {
        if let Some(workload) = self.workload.as_deref().or(nodes.system_file().map(Deployment::workload)) {
            return Ok(workload);
        }
        if let Some(name) = self.protocol.as_ref().and_then(|text| text.split(':').next()) {
            let to_failure = || Failure::usage(unknown_protocol(protocols, name).with_position("--protocol"));
            return Ok(protocols.find(name).ok_or_else(to_failure)?.workload);
        }
        let text = "no workload is given; add --workload NAME (`list` shows them), or describe your \
                    servers in rumormill.toml (`new --system`). For a scenario, use `hunt FILE` or `run FILE`";
        Ok(protocols.own_default().ok_or_else(|| Failure::usage(text))?.workload)
    }

    /// Returns the protocol of `--protocol`, or else the default one of the workload.
    fn choose_protocol(
        &self,
        protocols: &Protocols,
        workload: &str,
        nodes: NodeKind,
    ) -> Result<ProtocolChoice, Failure> {
        let Some(default) = protocols.default_for(workload) else {
            let error = unknown_workload(protocols, workload);
            return Err(Failure::usage(error.with_position("--workload")));
        };
        if workload == command::NAME && nodes.servers().is_none() {
            let text = "--workload command: add --client COMMAND, and --server COMMAND for the servers that it tests";
            return Err(Failure::usage(text));
        }

        if workload == REQUESTS
            && default.name == REQUESTS
            && self.protocol.is_none()
            && nodes.system_file().is_none()
        {
            let text = "--workload requests: a system file has these requests; use --system FILE";
            return Err(Failure::usage(text));
        }

        if self.protocol.is_some() && nodes.servers().is_some() {
            let text = "--protocol: with --client the nodes are programs of your own; remove one of the two";
            return Err(Failure::usage(text));
        }

        if self.protocol.is_none()
            && matches!(nodes, NodeKind::Rust)
            && let Some(text) = protocols.describe_unused_own(default)
        {
            print_note(&format!("warning: {text}; choose it with --protocol"));
        }

        let ShortForm { name, settings } = ShortForm::parse(self.protocol.as_deref().unwrap_or(default.name))
            .map_err(|error| Failure::usage(format!("--protocol {error}")))?;
        let option = if self.protocol.is_some() { "--protocol" } else { "--workload" };
        Ok(ProtocolChoice { name: name.to_owned(), settings: settings.into(), option })
    }
}

impl NetworkArgs {
    fn to_settings(&self) -> Result<NetworkSettings, Failure> {
        let parse_topology =
            |text: &String| Document::parse("--topology", &topology::to_json(text))?.root().read::<Value>();
        Ok(NetworkSettings {
            topology: self.topology.as_ref().map(parse_topology).transpose().map_err(Failure::usage)?,
            mean_latency: self.latency.map(|millis| to_span(millis / 1e3)),
            latency_shape: self.latency_dist.map(|distribution| match distribution {
                Distribution::Constant => LatencyShape::Constant,
                Distribution::Uniform => LatencyShape::Uniform,
                Distribution::Exponential => LatencyShape::Exponential,
            }),
            loss: self.loss,
            duplicate: self.duplicate,
            profile: self.profile.map(|name| match name {
                ProfileName::Ideal => Profile::Ideal,
                ProfileName::Maelstrom => Profile::Maelstrom,
            }),
        })
    }
}

impl ClientArgs {
    fn to_settings(&self) -> LoadSettings {
        let to_bound = |share: &String| if share == "total" { "=1".to_owned() } else { format!(">={share}") };
        LoadSettings {
            rate: self.rate,
            time_limit: self.time_limit.map(to_span),
            value_size: self.size,
            client_count: None,
            varies: self.vary_load,
            batch: None,
            availability: self.availability.as_ref().map(to_bound),
            settle: self.settle.map(to_span),
            timeout: self.timeout.map(to_span),
            workers: self.workers.map(|workers| match workers {
                Workers::InTurn => ClientAssignment::InTurn,
                Workers::Rotating => ClientAssignment::Rotating,
                Workers::Random => ClientAssignment::Random,
            }),
        }
    }
}

impl FaultArgs {
    fn to_settings(&self) -> Result<FaultSettings, Failure> {
        let mut names: Vec<_> = self.nemesis.iter().flat_map(|list| list.split_whitespace()).collect();
        if names.is_empty() && !self.nemesis.is_empty() {
            return Err(Failure::bad_scenario(
                "--nemesis: the list is empty; name a kind of fault, or leave out the option",
            ));
        }

        let has_all = names.contains(&ALL_KINDS);
        names.retain(|name| *name != ALL_KINDS);
        let excluded =
            parse_kinds(&names.iter().filter_map(|name| name.strip_prefix('-')).collect::<Vec<_>>())?;
        if excluded.iter().any(is_strategy) {
            return Err(Failure::usage(
                "--nemesis: swarm and reactive cannot be excluded; name the one that you want",
            ));
        }

        names.retain(|name| !name.starts_with('-'));
        let kinds = parse_kinds(&names)?;

        // Exclusions alone take kinds from the defaults.
        let is_open = has_all || (kinds.is_empty() && !excluded.is_empty());
        Ok(FaultSettings {
            kinds: if is_open { with_strategy(kinds) } else { kinds },
            excluded,
            has_all,
            interval: self.nemesis_interval.map(to_span),
            delay: self.nemesis_delay.map(to_span),
        })
    }
}

/// Reads the names like those of a scenario, so that a misspelt one gets the same advice.
fn parse_kinds(names: &[&str]) -> Result<Vec<NemesisKind>, Failure> {
    let json = json!({ "nemesis": { "kinds": names } }).to_string();
    let mut document = Document::parse(COMMAND_LINE, &json).map_err(Failure::usage)?;
    document.set_option_origins(&[("nemesis", "--nemesis")]);
    document.get("nemesis.kinds").expect("the document has this key").map_err(Failure::bad_scenario)
}

/// Parses `--concurrency`: a number of clients, or a multiple of the number of nodes such as "4n".
fn parse_concurrency(text: &str, node_count: u32) -> Result<u32, Failure> {
    let count = match text.strip_suffix('n') {
        Some(factor) => factor.parse().ok().and_then(|factor| node_count.checked_mul(factor)),
        None => text.parse().ok(),
    };
    let error = || format!("--concurrency {text}: write a number, or a multiple of the nodes such as 4n");
    count.filter(|count| *count > 0).ok_or_else(|| Failure::usage(error()))
}

fn to_span(seconds: f64) -> Span {
    Span::from_nanos((seconds * 1e9).round() as u64)
}
