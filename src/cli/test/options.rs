//! Converts Maelstrom's options to a scenario document.

use std::fmt::Write as _;

use clap::ValueEnum;

use super::Args;
use crate::base::time::Span;
use crate::cli::Failure;
use crate::registry::{Protocols, command};
use crate::scenario::document::{Document, ScenarioError};
use crate::scenario::maelstrom_timeout;
use crate::sweep::short_form::ShortForm;

/// Requests per second without `--rate`.
const DEFAULT_RATE: f64 = 5.0;

/// The kind of the nemesis with which each seed draws its own kinds.
const SWARM: &str = "swarm";

/// What `--nemesis swarm` stands for if programs have disks.
const SWARM_WITH_DISKS: [&str; 13] = [
    SWARM,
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

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Distribution {
    /// The same latency for every message.
    Constant,
    /// Latencies with a uniform distribution, from 0 to twice the mean.
    Uniform,
    /// Latencies with an exponential distribution.
    Exponential,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum ProfileName {
    /// Each message arrives at the time drawn for it.
    Ideal,
    /// A node receives one message after the other, as in Maelstrom.
    Maelstrom,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Workers {
    /// The clients send requests in turn.
    InTurn,
    /// The clients send requests in turn, the first client twice per round, as in recent versions of Maelstrom.
    Rotating,
    /// A random client sends the next request, as in Maelstrom of 2021.
    Random,
}

/// Returns the scenario document for the options of `test`. Its errors name the option, such as `--loss`, instead of the scenario key.
pub(super) fn scenario(protocols: &Protocols, args: &Args) -> Result<Document, Failure> {
    let workloads: Vec<&str> = protocols.one_for_each_workload().map(|protocol| protocol.workload).collect();
    let Some(default_protocol) = protocols.iter().find(|protocol| protocol.workload == args.workload) else {
        let error = ScenarioError::unknown_name("workload", &args.workload, &workloads);
        return Err(Failure::usage(error.with_position("--workload")));
    };
    if args.workload == command::NAME && !args.has_client() {
        return Err(Failure::usage(
            "--workload command: add --client COMMAND, and --server COMMAND for the servers that it tests",
        ));
    }
    if args.protocol.is_some() && args.has_client() {
        return Err(Failure::usage(
            "--protocol: with --client the nodes are programs of your own; remove one of the two",
        ));
    }
    let millis = |millis: f64| quote(&format!("{}ns", (millis * 1e6).round()));
    let (mean, max) = (millis(latency_millis(args)), millis(2.0 * latency_millis(args)));
    let latency = match args.latency_dist {
        Distribution::Constant => format!("{{ \"constant\": {mean} }}"),
        Distribution::Uniform => format!("{{ \"uniform\": {{ \"min\": \"0s\", \"max\": {max} }} }}"),
        Distribution::Exponential => format!("{{ \"exponential\": {{ \"mean\": {mean} }} }}"),
    };
    let (profile, default_workers) = match effective_profile(args) {
        // A client program waits for its response, and the others go on meanwhile.
        ProfileName::Ideal if args.has_client() => ("ideal", Workers::Rotating),
        ProfileName::Ideal => ("ideal", Workers::InTurn),
        ProfileName::Maelstrom => ("maelstrom", Workers::Rotating),
    };
    let workers = match args.workers.unwrap_or(default_workers) {
        Workers::InTurn => "in_turn",
        Workers::Rotating => "rotating",
        Workers::Random => "random",
    };
    let default_concurrency = if args.workload == command::NAME { "1" } else { "1n" };
    let concurrency =
        parse_concurrency(args.concurrency.as_deref().unwrap_or(default_concurrency), args.cluster_size())?;
    let protocol = ShortForm::parse(args.protocol.as_deref().unwrap_or(default_protocol.name))
        .map_err(|error| Failure::usage(format!("--protocol {error}")))?;
    let mut json = format!(
        "{{ \"format\": 1, \"name\": {}, \"nodes\": {}, \"protocol\": {}, \"topology\": {}, \"network\": {{ \
         \"latency\": {latency}, \"loss\": {:?}, \"duplicate\": {:?} }}, \"profile\": \"{profile}\", \
         \"workload\": {{ {}: {{ \"rate\": {:?}, \"time_limit\": {}, \"workers\": \"{workers}\"{} }} }}, \"concurrency\": {concurrency}, \"timeout\": {}, \"settle\": {}",
        quote(&format!("{}-{}", args.workload, protocol.name)),
        args.cluster_size(),
        protocol.to_json(),
        crate::cli::topology::to_json(&args.topology),
        args.loss,
        args.duplicate,
        quote(&args.workload),
        args.rate.unwrap_or(DEFAULT_RATE),
        seconds(args.time_limit),
        format_optional_settings(args),
        args.timeout.map_or_else(|| default_timeout(args), seconds),
        seconds(args.settle),
    );
    json += &format_nemesis(args);
    json += &format_load_ranges(args, concurrency);
    if let Some(share) = &args.availability {
        let bound = if share == "total" { "=1".to_owned() } else { format!(">={share}") };
        _ = write!(json, ", \"expect\": {{ \"availability\": {} }}", quote(&bound));
    }
    json.push('}');
    let mut document = Document::parse("the command line", &json).map_err(Failure::usage)?;
    let workload_key = |key: &str| format!("workload.{}.{key}", args.workload);
    document.set_option_origins(&[
        ("protocol", if args.protocol.is_some() { "--protocol" } else { "--workload" }),
        ("workload", "--workload"),
        (&workload_key("rate"), "--rate"),
        (&workload_key("time_limit"), "--time-limit"),
        (&workload_key("workers"), "--workers"),
        (&workload_key("size"), "--size"),
        (&workload_key("consistency_models"), "--consistency-models"),
        (&workload_key("key_count"), "--key-count"),
        (&workload_key("max_txn_length"), "--max-txn-length"),
        (&workload_key("max_writes_per_key"), "--max-writes-per-key"),
        ("nodes", "--node-count"),
        ("topology", "--topology"),
        ("network.latency", "--latency"),
        ("network.loss", "--loss"),
        ("network.duplicate", "--duplicate"),
        ("concurrency", "--concurrency"),
        ("timeout", "--timeout"),
        ("settle", "--settle"),
        ("nemesis.kinds", "--nemesis"),
        ("nemesis.interval", "--nemesis-interval"),
        ("nemesis.delay", "--nemesis-delay"),
        ("load_ranges", "--vary-load"),
        ("expect.availability", "--availability"),
    ]);
    Ok(document)
}

fn quote(text: &str) -> String {
    serde_json::to_string(text).expect("a string can be written as JSON")
}

/// Formats a length of time as JSON.
fn seconds(seconds: f64) -> String {
    quote(&format!("{}ns", (seconds * 1e9).round()))
}

/// Formats the key `nemesis`, for appending to a JSON object.
fn format_nemesis(args: &Args) -> String {
    if args.nemesis.is_empty() {
        return String::new();
    }
    let mut kinds = nemesis_kinds(args);
    let mut settings = format!("\"interval\": {}", seconds(args.nemesis_interval));
    let default_delay = args.has_disks().then(|| (args.time_limit / 4.0).min(MAX_DEFAULT_DELAY_SECONDS));
    if let Some(delay) = args.nemesis_delay.or(default_delay) {
        _ = write!(settings, ", \"delay\": {}", seconds(delay));
    }
    if args.has_disks() && kinds.contains(&SWARM) {
        _ = write!(settings, ", \"max_faults\": {MAX_FAULTS_WITH_DISKS}");
    }
    if is_swarm_with_disks(args) {
        kinds = SWARM_WITH_DISKS.to_vec();
        kinds.retain(|kind| args.cluster_size() > 1 || !KINDS_BETWEEN_NODES.contains(kind));
        kinds.extend(args.has_client().then_some("pause-clients"));
    }
    let kinds: Vec<String> = kinds.into_iter().map(quote).collect();
    format!(", \"nemesis\": {{ \"kinds\": [{}], {settings} }}", kinds.join(", "))
}

/// Returns whether programs have disks, and `--nemesis` leaves all choices to the seed.
fn is_swarm_with_disks(args: &Args) -> bool {
    args.has_disks() && nemesis_kinds(args) == [SWARM]
}

/// Formats the key `load_ranges`, for appending to a JSON object. It has the settings that neither an option nor `--set` gives.
fn format_load_ranges(args: &Args, clients: u32) -> String {
    // A command need not tolerate other instances of itself.
    if !args.vary_load && (!is_swarm_with_disks(args) || args.workload == command::NAME) {
        return String::new();
    }
    // Without a server, the clients of a node share its files, which a store need not tolerate.
    let may_add_clients = args.concurrency.is_none() && (args.vary_load || !args.has_clients_on_nodes());
    let has_transactions = args.workload.starts_with("txn-");
    let ranges = [
        ("concurrency", may_add_clients, [clients, clients.saturating_mul(4).min(1_000_000)]),
        ("rate", args.rate.is_none(), [5, 100]),
        ("key_count", has_transactions && args.key_count.is_none(), [1, 10]),
        ("max_txn_length", has_transactions && args.max_txn_length.is_none(), [2, 10]),
        ("max_writes_per_key", has_transactions && args.max_writes_per_key.is_none(), [2, 32]),
    ];
    let is_set = |key: &str| {
        let paths = [format!("{key}="), format!("workload.{}.{key}=", args.workload)];
        args.set.iter().any(|assignment| paths.iter().any(|path| assignment.starts_with(path)))
    };
    let open = ranges.into_iter().filter(|(key, is_open, _)| *is_open && !is_set(key));
    let fields: Vec<String> = open.map(|(key, _, range)| format!("\"{key}\": {range:?}")).collect();
    format!(", \"load_ranges\": {{ {} }}", fields.join(", "))
}

/// Returns the profile of `--profile`. The default is "maelstrom" for external programs, and otherwise "ideal".
fn effective_profile(args: &Args) -> ProfileName {
    args.profile.unwrap_or(if args.runs_program() { ProfileName::Maelstrom } else { ProfileName::Ideal })
}

/// Returns the mean latency in milliseconds. Servers may answer each other forever, so between them time must pass.
fn latency_millis(args: &Args) -> f64 {
    args.latency.unwrap_or(if args.has_client() { 1.0 } else { 0.0 })
}

/// Returns how long clients wait for a response, as JSON.
fn default_timeout(args: &Args) -> String {
    let latency = Span::from_nanos((latency_millis(args) * 1e6).round() as u64);
    let timeout = match args.workload.as_str() {
        command::NAME => Span::from_nanos((args.time_limit * 1e9) as u64) + Span::from_secs(60),
        _ if args.has_client() => Span::from_secs(5),
        workload => maelstrom_timeout(workload, latency),
    };
    format!("\"{}ns\"", timeout.as_nanos())
}

/// Formats the optional workload settings that the user gave, for appending to a JSON object: `, "key_count": 5, "max_txn_length": 4`.
fn format_optional_settings(args: &Args) -> String {
    let models = (!args.consistency_models.is_empty()).then(|| format!("{:?}", args.consistency_models));
    let number = |number: Option<u32>| number.map(|number| number.to_string());
    [
        ("consistency_models", models),
        ("size", args.size.map(|size| format!("\"{size}\""))),
        ("key_count", number(args.key_count)),
        ("max_txn_length", number(args.max_txn_length)),
        ("max_writes_per_key", number(args.max_writes_per_key)),
    ]
    .into_iter()
    .filter_map(|(key, value)| Some(format!(", \"{key}\": {}", value?)))
    .collect()
}

/// Parses a share of operations: "total", or a number from 0 to 1.
pub(super) fn parse_share(text: &str) -> Result<String, String> {
    let is_share = text.parse::<f64>().is_ok_and(|share| (0.0..=1.0).contains(&share));
    let error = || "write \"total\", or a number from 0 to 1, such as 0.99".to_owned();
    (is_share || text == "total").then(|| text.to_owned()).ok_or_else(error)
}

/// Returns the kinds of random faults in `--nemesis`, which are separated by commas or spaces.
///
/// In the profile "maelstrom", `pause` is translated to `suspend`, the name that scenario files use for Maelstrom's pause fault. In the
/// profile "ideal" it stays the simulator's own `pause` fault, so that a seed draws the same faults in every version.
pub(super) fn nemesis_kinds(args: &Args) -> Vec<&str> {
    let is_maelstrom = effective_profile(args) == ProfileName::Maelstrom;
    let translate = |name| if is_maelstrom && name == "pause" { "suspend" } else { name };
    args.nemesis.iter().flat_map(|list| list.split_whitespace()).map(translate).collect()
}

/// Parses `--concurrency`: a number of clients, or a multiple of the number of nodes such as "4n".
fn parse_concurrency(text: &str, nodes: u32) -> Result<u32, Failure> {
    let (number, factor) = text.strip_suffix('n').map_or((text, 1), |number| (number, nodes));
    let error = || format!("--concurrency {text}: write a number, or a multiple of the nodes such as 4n");
    let clients = number.parse::<u32>().ok().and_then(|number| number.checked_mul(factor));
    clients.filter(|clients| *clients > 0).ok_or_else(|| Failure::usage(error()))
}
