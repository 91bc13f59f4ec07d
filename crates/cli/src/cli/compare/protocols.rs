//! Compares protocols over the same seeds, as a sweep that varies the protocol.

use std::ops::Range;
use std::path::Path;

use rumormill_engine::base::bit_rate::BitRate;
use rumormill_engine::base::figure::Figure;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::{Document, Raw};
use rumormill_engine::workload::has_sized_values;
use rumormill_node::base::byte_size::ByteSize;
use rumormill_node::ratio::Chance;
use rumormill_node::time::Span;
use rumormill_search::METRICS;
use serde_json::{Map, Value, json};

use super::Args;
use crate::cli::ci::Suite;
use crate::cli::early_stop::StopArgs;
use crate::cli::load::{self, Overrides};
use crate::cli::log_options::LogArgs;
use crate::cli::summary::Exports;
use crate::cli::tested_program::note_unused;
use crate::cli::{CliResult, Failure, format_row, print, print_note, sweep};
use crate::registry::{ProtocolEntry, Protocols};
use crate::report::terminal::{Screen, Terminal, join_facts};
use crate::sweep::short_form::ShortForm;
use crate::sweep::vary::{Vary, label};

/// The cluster in which protocols are compared.
#[derive(clap::Args)]
#[command(next_help_heading = "Compare protocols")]
pub(super) struct ClusterArgs {
    /// Compare the protocols in this scenario: a file, or the name of a built-in one.
    /// The protocol of the scenario keeps its settings.
    #[arg(long, value_name = "SCENARIO", conflicts_with_all = ["nodes", "latency", "loss", "rate", "time_limit", "bandwidth"])]
    scenario: Option<String>,
    /// Size of each value, such as 10kB. Without --scenario, the nodes then form a peer-to-peer network on
    /// the internet: each dials 8 random others, and has 10 s to settle in before the first value.
    #[arg(long, value_name = "SIZE")]
    size: Option<ByteSize>,
    /// Number of nodes (default: 25; with --size 100).
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    nodes: Option<u32>,
    /// Mean latency between nodes, which is exponentially distributed (default: 20ms; with --size each pair
    /// has its own, from 10ms to 150ms).
    #[arg(long, value_name = "LENGTH")]
    latency: Option<Span>,
    /// What each node can send, such as 10Mbit/s (default: no limit; with --size 50Mbit/s).
    #[arg(long, value_name = "RATE")]
    bandwidth: Option<BitRate>,
    /// Probability that a message is lost.
    #[arg(long, value_name = "CHANCE", default_value = "0", value_parser = crate::cli::probability_format::parse_chance)]
    loss: Chance,
    /// Requests per second from all clients together.
    /// For broadcast, half of them are new values (default: 10; with --size 2).
    #[arg(long, value_name = "HZ", value_parser = load::parse_number)]
    rate: Option<f64>,
    /// How long clients send requests.
    #[arg(long, value_name = "LENGTH", default_value = "20s")]
    time_limit: Span,
    /// Change a key of the scenario, such as topology=ring. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE")]
    set: Vec<String>,
    /// Seeds to run with each protocol (default: 0..10; with --for as many as fit).
    #[arg(long, value_name = "A..B", value_parser = load::parse_seeds)]
    seeds: Option<Range<u64>>,
    /// Find the protocol with the fewest messages at which 99 % of the values reach all nodes within this
    /// time in every run.
    #[arg(long, value_name = "LENGTH")]
    within: Option<Span>,
    /// Number of threads (default: number of cores). The output does not depend on it.
    #[arg(long, value_name = "N", value_parser = load::parse_jobs)]
    jobs: Option<usize>,
    #[command(flatten)]
    logs: LogArgs,
    #[command(flatten)]
    stop: StopArgs,
}

const DEFAULT_SEEDS: Range<u64> = 0..10;

/// The figures of latency and cost that are compared, if the workload has them.
const FIGURES: [&str; 7] = [
    "time_to_all_p50",
    "time_to_all_p99",
    "msgs_per_value",
    "bytes_per_value",
    "rmr",
    "last_hop",
    "time_to_answer_p99",
];

/// A protocol with settings, such as `gossip:fanout=4,anti_entropy=1s`.
pub(super) struct Contender<'a> {
    registry_entry: &'a ProtocolEntry,
    /// The name, as it was written.
    name: String,
    settings: Map<String, Value>,
}

impl Contender<'_> {
    /// Returns whether an argument of `--set` changes a setting of this protocol.
    fn is_changed_by(&self, assignment: &str) -> bool {
        assignment.split(['.', '=']).take(2).eq(["protocol", &self.name])
    }

    /// Returns the value for the key `protocol` of a scenario.
    /// The contender's own settings override those of `--set`, which override those of the scenario.
    fn to_value(&self, scenario: Option<&Document>, assignments: &[String]) -> Result<Raw, Failure> {
        let path = format!("protocol.{}", self.name);
        let mut document = Document::parse("the comparison", "{}").expect("an empty object is JSON");
        if let Some(scenario) = scenario.filter(|scenario| scenario.root().find(&path).is_some()) {
            document = scenario.clone();
        }
        for assignment in assignments.iter().filter(|assignment| self.is_changed_by(assignment)) {
            load::apply_assignment(&mut document, assignment)?;
        }

        let inherited =
            document.get::<Map<String, Value>>(&path).transpose().map_err(Failure::bad_scenario)?;
        let mut settings = inherited.unwrap_or_default();
        settings.extend(self.settings.clone());
        Ok(Raw(ShortForm { name: &self.name, settings }.to_json()))
    }
}

/// Returns the protocols as the values of a sweep. Those that end up with equal settings run once.
fn to_vary(
    contenders: &[Contender<'_>],
    scenario: Option<&Document>,
    assignments: &[String],
) -> Result<Vary, Failure> {
    let mut written = Vary { key: "protocol".to_owned(), values: Vec::new() };
    let mut vary = written.clone();
    for contender in contenders {
        written.values.push(contender.to_value(None, &[])?);
        if let Some(duplicate) = written.repeated() {
            return Err(Failure::usage(format!("{} is given twice", label(duplicate))));
        }

        vary.values.push(contender.to_value(scenario, assignments)?);
        if let Some(duplicate) = vary.repeated() {
            print_note(&format!("two of the protocols are {}, which runs only once", label(duplicate)));
            vary.values.pop();
        }
    }
    Ok(vary)
}

/// Parses the arguments as protocols.
/// Returns `None` if they are meant as paths: none names a protocol, or one exists on disk.
pub(super) fn parse_contenders<'a>(
    protocols: &'a Protocols,
    args: &[&Path],
) -> Option<Result<Vec<Contender<'a>>, Failure>> {
    let texts: Vec<String> = args.iter().map(|arg| arg.display().to_string()).collect();
    let name_of = |text: &str| text.split(':').next().unwrap_or_default().to_owned();
    let has_protocol = texts.iter().any(|text| protocols.find(&name_of(text)).is_some());
    if !has_protocol || args.iter().any(|arg| arg.exists()) {
        return None;
    }

    let parse_contender = |text: &String| {
        let name = name_of(text);
        let registry_entry = protocols
            .find(&name)
            .ok_or_else(|| Failure::usage(load::unknown_protocol(protocols, &name).text))?;
        let settings = ShortForm::parse(text).map_err(Failure::usage)?.settings;
        Ok(Contender { registry_entry, name, settings })
    };

    Some(texts.iter().map(parse_contender).collect())
}

/// Runs the same seeds with each protocol, and prints a table.
pub(super) fn compare(
    protocols: &Protocols,
    args: &Args,
    contenders: &[Contender<'_>],
    terminal: Terminal,
    out: &mut dyn std::io::Write,
) -> CliResult {
    let ClusterArgs { scenario, seeds, within, jobs, set, stop, .. } = &args.cluster;
    let first = contenders[0].registry_entry;
    let mut entries = contenders.iter().map(|contender| contender.registry_entry);
    if let Some(other) = entries.find(|protocol| protocol.workload != first.workload) {
        return Err(Failure::usage(format!(
            "{} serves the workload {}, and {} serves {}; compare protocols with the same workload",
            first.name, first.workload, other.name, other.workload
        )));
    }

    let document = scenario.as_deref().map(load::read_document).transpose()?;
    let vary = to_vary(contenders, document.as_ref(), set)?;

    let mut overrides = Overrides { seed: None, set: set.clone(), bytes: true };
    overrides
        .set
        .retain(|assignment| !contenders.iter().any(|contender| contender.is_changed_by(assignment)));
    if let Some(size) = args.cluster.size {
        if !has_sized_values(first.workload) {
            let text = "--size: only the values of broadcast and g-set have a size";
            return Err(Failure::usage(format!("{text}, and {} serves {}", first.name, first.workload)));
        }
        overrides.set.insert(0, format!("workload.{}.size={size}", first.workload));
    }

    let base = match scenario.as_ref().zip(document) {
        Some((name, mut document)) => {
            load::apply_assignment(&mut document, &format!("protocol={}", vary.values[0].0))?;
            load::load_document(protocols, name, document, &overrides)?
        }
        None => {
            let document = args.cluster.to_document(first.workload, &vary.values[0])?;
            load::load_document(protocols, "the comparison", document, &overrides)?
        }
    };

    let has_figure = |name: &str| Figure::find(first.figures.iter().chain(METRICS), name).is_some();
    let figures = match args.figures.as_slice() {
        // The workload has neither latency figure.
        // An empty list makes the sweep show the workload's default figures.
        [] if !has_figure("time_to_all_p99") && !has_figure("time_to_answer_p99") => Vec::new(),
        [] => {
            let bounded_figures = base.scenario.expect.bounds.keys().map(String::as_str);
            let names = FIGURES.into_iter().chain(bounded_figures.filter(|name| !FIGURES.contains(name)));
            names.filter(|name| has_figure(name)).map(str::to_owned).collect()
        }
        requested => requested.to_vec(),
    };

    let mut exports = Exports::for_charts(*within);
    if args.figures.is_empty() {
        let is_main = |name: &&String| !["rmr", "last_hop"].contains(&name.as_str());
        exports.main_figures = Some(figures.iter().filter(is_main).cloned().collect());
    }

    exports.figures = figures;
    exports.json = args.json;
    exports.html = args.html.clone();
    exports.svg = args.svg.clone();
    exports.export_csv = args.export_csv.clone();
    exports.all = args.all.clone();
    let seeds = seeds.clone().or(stop.duration.is_none().then_some(DEFAULT_SEEDS));
    let sweep = sweep::Args::for_protocols(seeds, *jobs, *stop, vary, exports, args.cluster.logs.clone());
    let shows_defaults = args.cluster.size.is_some() && scenario.is_none() && !args.json;
    let settings = if shows_defaults { describe_settings(&base.scenario, terminal) } else { String::new() };
    let code = sweep::sweep_loaded(
        protocols,
        &sweep,
        base,
        scenario.as_deref(),
        &mut Suite::default(),
        terminal,
        out,
    )?;

    print(out, &settings).map(|()| code)
}

/// Lists the topology, network and warm-up settings, as `key=value`.
/// With `--size`, results depend on these defaults.
fn describe_settings(scenario: &Scenario, terminal: Terminal) -> String {
    let document =
        Document::parse("the comparison", &scenario.to_concise_json()).expect("a scenario is valid JSON");
    let mut settings = Vec::new();
    for key in ["topology", "network.latency", "network.pair_latency", "network.bandwidth", "warmup"] {
        if let Some(value) = document.root().find(key) {
            settings.push(format!("{key}={}", value.json().replace([' ', '"'], "")));
        }
    }

    if terminal.is_verbose() {
        return format_row("settings", &settings.join(&format!("\n{:16}", "")));
    }

    let mut screen = Screen::new(terminal);
    screen.row("settings", &join_facts(settings));
    screen.finish()
}

/// Number of outbound connections of each node with `--size`.
/// Inbound connections add about as many neighbours again.
const DIALLED_PEERS: u32 = 8;

impl ClusterArgs {
    /// Prints a note for each given option. An option that has its default value is not noticed.
    pub(super) fn note_unused(&self, reason: &str) {
        let options = [
            ("--scenario", self.scenario.is_some()),
            ("--size", self.size.is_some()),
            ("--nodes", self.nodes.is_some()),
            ("--latency", self.latency.is_some()),
            ("--bandwidth", self.bandwidth.is_some()),
            ("--loss", self.loss.as_f64() > 0.0),
            ("--rate", self.rate.is_some()),
            ("--time-limit", self.time_limit != Span::from_secs(20)),
            ("--set", !self.set.is_empty()),
            ("--seeds", self.seeds.is_some()),
            ("--for", self.stop.duration.is_some()),
            ("--fail-fast", self.stop.fail_fast),
            ("--within", self.within.is_some()),
            ("--jobs", self.jobs.is_some()),
        ];

        note_unused(&options, reason);
        self.logs.note_unused(reason);
    }

    /// Returns the scenario that the options describe.
    fn to_document(&self, workload: &str, protocol: &Raw) -> Result<Document, Failure> {
        let mut json = match self.size {
            Some(_) => self.peer_to_peer_defaults(workload),
            None => self.data_centre_defaults(workload),
        };
        json["name"] = "comparison".into();
        json["protocol"] = serde_json::from_str(&protocol.0).expect("settings are JSON");
        json["network"]["loss"] = json!(self.loss);
        json["workload"][workload]["time_limit"] = json!(self.time_limit);
        if let Some(mean) = self.latency {
            json["network"]["latency"] = json!({ "exponential": { "mean": mean } });
        }
        if let Some(rate) = self.bandwidth {
            json["network"]["bandwidth"]["node"] = json!(rate);
        }

        let mut document = Document::parse("the comparison", &json.to_string()).map_err(Failure::usage)?;
        document.set_option_origins(&[
            ("nodes", "--nodes"),
            ("network.latency", "--latency"),
            ("network.loss", "--loss"),
            ("workload", "--rate or --time-limit"),
        ]);
        Ok(document)
    }

    /// Returns the defaults for values without a size: a small grid with short latencies.
    fn data_centre_defaults(&self, workload: &str) -> Value {
        json!({
            "nodes": self.nodes.unwrap_or(25),
            "network": { "latency": { "exponential": { "mean": "20ms" } } },
            "workload": { workload: { "rate": self.rate.unwrap_or(10.0) } },
        })
    }

    /// Returns the defaults for values with a size. Latencies are those of github.com/vyzo/gerbil-simsub, and
    /// the bandwidth is that of most nodes in the GossipSub tests of libp2p/test-plans. The queues are long,
    /// because TCP would drop no message.
    fn peer_to_peer_defaults(&self, workload: &str) -> Value {
        let nodes = self.nodes.unwrap_or(100);
        let topology = if nodes > 2 * DIALLED_PEERS {
            json!({ "random": { "outbound": DIALLED_PEERS, "inbound": 125 } })
        } else {
            json!("total")
        };

        let mut network = json!({ "bandwidth": { "node": "50Mbit/s", "queue": "1min" } });
        if self.latency.is_none() {
            network["pair_latency"] = json!({ "uniform": { "min": "10ms", "max": "150ms" } });
        }

        json!({
            "nodes": nodes, "topology": topology, "topology_seed": "run", "network": network, "warmup": "10s",
            "workload": { workload: { "rate": self.rate.unwrap_or(2.0) } },
        })
    }
}
