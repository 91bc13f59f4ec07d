//! `test`: runs a protocol or a program with Maelstrom's options. It runs one seed or many, in virtual or in real time.
//!
//! The options are converted to a scenario document, which is then loaded like a file. `--save` writes it.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Instant;

use super::ci::{CiArgs, Suite};
use super::early_stop::{StopArgs, seeds_from};
use super::experiment::command_for_seed;
use super::interrupt::Interrupt;
use super::load::{self, LoadedScenario, Overrides};
use super::log_options::LogArgs;
use super::output_paths::check_conflicts;
use super::page::Html;
use super::progress::now;
use super::shrink::DEFAULT_BUDGET;
use super::{CliResult, Failure, fault_tolerance, print_note, save};
use crate::base::byte_size::ByteSize;
use crate::base::time::Span;
use crate::registry::Protocols;
use crate::report::Report;
use crate::report::node_logs::LoggedRuns;
use crate::report::terminal::{Row, Terminal};
use crate::run::QuietPanics;

#[cfg(unix)]
mod bin;
mod failure;
mod many_seeds;
mod options;
#[cfg(unix)]
mod real_time;
mod single_seed;

use failure::FollowUp;

const NETWORK: &str = "Nodes and network";
const CLIENTS: &str = "Clients";
const TRANSACTIONS: &str = "Transactions";
const FAULTS: &str = "Faults";
const SEEDS: &str = "Seeds";
const FAILURES: &str = "If a run fails";

/// The kind of the nemesis that crashes all nodes at once.
const CRASH_ALL: &str = "crash-all";

const EXAMPLES: &str = "\
Examples:
  rumormill test -w broadcast -p gossip --nemesis partition --seeds 0..100
  rumormill test -w broadcast --bin ./node.py --virtual --seeds 0..20 --shrink
  rumormill test -w broadcast --bin ./node.py --virtual --for 10m --fail-fast
  rumormill test -w lin-kv --server ./etcd.sh --client ./client.py --nemesis crash
  rumormill test -w lin-kv --bin python3 --time-limit 20s -- node.py --verbose

As in Maelstrom, a time without a unit is in seconds, and --latency is in
milliseconds. docs/reference/maelstrom.md lists what differs from Maelstrom.";

#[derive(clap::Args)]
#[command(after_help = EXAMPLES, mut_arg("logs", |arg| arg.alias("out")))]
#[command(mut_arg("for", |arg| arg.conflicts_with_all(["trace", "edn"])))]
pub(super) struct Args {
    /// The workload, such as broadcast. `list` shows all of them.
    #[arg(short, long, value_name = "NAME")]
    workload: String,
    /// The protocol to test, such as gossip or gossip:fanout=3 (default: the first one that supports the workload).
    #[arg(short, long, value_name = "NAME")]
    protocol: Option<String>,
    /// Number of nodes (default: 5; with --server 3; with only --client 1).
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000_000), help_heading = NETWORK)]
    node_count: Option<u32>,
    /// Maximum number of requests per second from all clients together; 0 for none (default: 5). The report shows the rate that was reached.
    #[arg(long, value_name = "HZ", value_parser = load::parse_number, allow_hyphen_values = true, help_heading = CLIENTS)]
    rate: Option<f64>,
    /// How long clients send requests: 20 or 20s.
    #[arg(long, value_name = "TIME", default_value_t = 60.0, value_parser = load::parse_seconds, allow_hyphen_values = true, help_heading = CLIENTS)]
    time_limit: f64,
    /// Size of each value of broadcast and g-set, such as 10kB. Programs get texts of this length.
    #[arg(long, value_name = "SIZE", help_heading = CLIENTS)]
    size: Option<ByteSize>,
    /// Number of clients: a number, or "4n" for four times the number of nodes (default: 1n; for the workload command 1). In the profile maelstrom a client waits for each
    /// response before its next request, so slow nodes can keep the rate below --rate.
    #[arg(long, value_name = "N", help_heading = CLIENTS)]
    concurrency: Option<String>,
    /// Let each seed draw the settings of the load that no option sets: rate, clients, and the keys and lengths of transactions.
    /// --set 'load_ranges.rate=[10,400]' changes a range.
    #[arg(long, help_heading = CLIENTS)]
    vary_load: bool,
    /// Mean latency between nodes: 100 or 100ms. The default is 0. With --server it is 1, and applies to clients, too.
    #[arg(long, value_name = "TIME", value_parser = load::parse_millis, allow_hyphen_values = true, help_heading = NETWORK)]
    latency: Option<f64>,
    /// Distribution of the latency: constant, uniform (from 0 to twice the mean) or exponential.
    #[arg(long, value_enum, hide_possible_values = true, default_value_t = options::Distribution::Constant, help_heading = NETWORK)]
    latency_dist: options::Distribution,
    /// Topology that defines each node's neighbours: line, grid, tree, tree2, tree3, tree4, ring or total, or an object as in
    /// scenario files, such as {"random-regular": 8}.
    #[arg(long, value_name = "SHAPE", default_value = "grid", help_heading = NETWORK)]
    topology: String,
    /// Kinds of random faults, such as partition,crash. They are partition, kill, pause, crash, wipe, flaky, slow, skew, churn, disk;
    /// crash-all, kill-all (all nodes at once); slow-sync, crash-in-sync, kill-in-sync; stall (threads, to find races), crash-in-stall,
    /// kill-in-stall; pause-clients. With swarm, each seed draws its own kinds and rates.
    #[arg(long, value_name = "KINDS", value_delimiter = ',', help_heading = FAULTS)]
    nemesis: Vec<String>,
    /// Mean time until a fault begins, and mean time until it ends: 10 or 10s.
    #[arg(long, value_name = "TIME", default_value_t = 10.0, value_parser = load::parse_seconds, allow_hyphen_values = true, help_heading = FAULTS)]
    nemesis_interval: f64,
    /// Time with requests before the first fault (default: none; with --disk or --server a quarter of --time-limit, at most 5s).
    #[arg(long, value_name = "TIME", value_parser = load::parse_seconds, allow_hyphen_values = true, requires = "nemesis", help_heading = FAULTS)]
    nemesis_delay: Option<f64>,
    /// Share of the operations that must succeed: a number from 0 to 1, or "total" for all.
    #[arg(long, value_name = "SHARE", value_parser = options::parse_share, allow_hyphen_values = true, help_heading = CLIENTS)]
    availability: Option<String>,
    /// Consistency models that transactions must satisfy, separated by commas, such as strict-serializable.
    #[arg(long, value_name = "MODELS", value_delimiter = ',', help_heading = TRANSACTIONS)]
    consistency_models: Vec<String>,
    /// Number of keys in use at the same time.
    #[arg(long, value_name = "N", help_heading = TRANSACTIONS)]
    key_count: Option<u32>,
    /// Maximum number of reads and writes in one transaction.
    #[arg(long, value_name = "N", help_heading = TRANSACTIONS)]
    max_txn_length: Option<u32>,
    /// Number of writes to a key before a new key replaces it.
    #[arg(long, value_name = "N", help_heading = TRANSACTIONS)]
    max_writes_per_key: Option<u32>,
    /// Run a single seed (default: 0).
    #[arg(long, value_name = "N", value_parser = load::parse_u64, allow_hyphen_values = true, conflicts_with = "seeds", help_heading = SEEDS)]
    seed: Option<u64>,
    /// Run many seeds: A..B excludes B, A..=B includes it.
    #[arg(long, value_name = "A..B", value_parser = load::parse_seeds, help_heading = SEEDS)]
    seeds: Option<std::ops::Range<u64>>,
    /// Run this many seeds, starting with --seed. With real processes the seeds run one after the other, until one fails.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), conflicts_with = "seeds", help_heading = SEEDS)]
    test_count: Option<u64>,
    #[command(flatten)]
    stop: StopArgs,
    /// Probability that a message between nodes is lost.
    #[arg(long, value_name = "CHANCE", default_value_t = 0.0, value_parser = load::parse_number, allow_hyphen_values = true, help_heading = NETWORK)]
    loss: f64,
    /// Probability that a message between nodes arrives twice.
    #[arg(long, value_name = "CHANCE", default_value_t = 0.0, value_parser = load::parse_number, allow_hyphen_values = true, help_heading = NETWORK)]
    duplicate: f64,
    /// Time without faults and requests before the final reads: 10 or 10s.
    #[arg(long, value_name = "TIME", default_value_t = 10.0, value_parser = load::parse_seconds, allow_hyphen_values = true, help_heading = CLIENTS)]
    settle: f64,
    /// How long a client waits for a response: 5 or 5s (default: 5s; for lin-kv without --client ten times --latency, and at least 1s;
    /// for the workload command a minute more than --time-limit).
    #[arg(long, value_name = "TIME", value_parser = load::parse_seconds, allow_hyphen_values = true, help_heading = CLIENTS)]
    timeout: Option<f64>,
    /// Change a key of the scenario, such as protocol.gossip.fanout=3. Can be repeated.
    #[arg(long = "set", value_name = "KEY=VALUE", help_heading = super::CHANGES)]
    set: Vec<String>,
    /// Measure messages in bytes, too.
    #[arg(long, help_heading = super::CHANGES)]
    bytes: bool,
    /// Number of threads that run the seeds (default: number of cores). The output does not depend on it.
    #[arg(long, value_name = "N", value_parser = super::load::parse_jobs, help_heading = SEEDS)]
    jobs: Option<usize>,
    /// How messages and requests are scheduled. "maelstrom": as in Maelstrom, a node receives one message after the other, and a
    /// client sends a request only after its last one has ended. "ideal": every message arrives, and every request is sent, at the
    /// time drawn from the seed, even if the client is still waiting. Default: maelstrom with --bin, else ideal
    #[arg(long, value_enum, hide_possible_values = true, help_heading = NETWORK)]
    profile: Option<options::ProfileName>,
    /// Which client sends the next request: in-turn, rotating (as in recent versions of Maelstrom) or random (as in Maelstrom of
    /// 2021). Default: rotating in the profile maelstrom, else in-turn
    #[arg(long, value_enum, hide_possible_values = true, help_heading = CLIENTS)]
    workers: Option<options::Workers>,
    /// Shrink the first failure. This writes the smallest scenario that fails for the same reason next to the failing one.
    #[arg(long, help_heading = FAILURES)]
    shrink: bool,
    /// Stop shrinking after this time, and keep the smallest scenario found so far.
    #[arg(long, value_name = "LENGTH", default_value = DEFAULT_BUDGET, requires = "shrink", help_heading = FAILURES)]
    budget: Span,
    #[cfg(unix)]
    #[command(flatten)]
    bin: bin::Bin,
    #[command(flatten)]
    logs: LogArgs,
    /// Write all events to FILE, one JSON object per line. With - the trace goes to stdout, and the report to stderr.
    #[arg(long, value_name = "FILE", conflicts_with = "seeds", help_heading = super::OUTPUT)]
    trace: Option<PathBuf>,
    #[command(flatten)]
    html: Html,
    /// Figures to show, such as time_to_all_p999,msgs_per_value. `list --glossary` explains all of them.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', help_heading = super::OUTPUT)]
    figures: Vec<String>,
    /// Print the report, or the counts of many seeds, as JSON.
    #[arg(long, help_heading = super::OUTPUT)]
    json: bool,
    #[command(flatten)]
    ci: CiArgs,
    /// After the report, print the results as the EDN map that Maelstrom prints.
    #[arg(long, conflicts_with_all = ["json", "seeds"], help_heading = super::OUTPUT)]
    edn: bool,
    /// Write the scenario of the first seed to FILE, with all random choices written out.
    #[arg(long, value_name = "FILE", help_heading = super::OUTPUT)]
    save: Option<PathBuf>,
}

impl Args {
    /// Whether the nodes are real processes in real time.
    fn is_real_time(&self) -> bool {
        #[cfg(unix)]
        return self.bin.is_real_time();
        #[cfg(not(unix))]
        return false;
    }

    /// Whether each node runs an external program (`--bin`), in real or virtual time.
    fn runs_program(&self) -> bool {
        #[cfg(unix)]
        return self.bin.is_given();
        #[cfg(not(unix))]
        return false;
    }

    /// Whether each node is a program with a simulated disk.
    fn has_disks(&self) -> bool {
        #[cfg(unix)]
        return self.bin.has_disks();
        #[cfg(not(unix))]
        return false;
    }

    /// Whether client programs send the requests (`--client`).
    fn has_client(&self) -> bool {
        #[cfg(unix)]
        return self.bin.has_client();
        #[cfg(not(unix))]
        return false;
    }

    /// Whether client programs run on the nodes, because there is no `--server`.
    fn has_clients_on_nodes(&self) -> bool {
        #[cfg(unix)]
        return self.bin.has_client() && !self.bin.has_server();
        #[cfg(not(unix))]
        return false;
    }

    fn cluster_size(&self) -> u32 {
        #[cfg(unix)]
        return self.bin.nodes(self.node_count).len() as u32;
        #[cfg(not(unix))]
        return self.node_count.unwrap_or(5);
    }

    /// Formats the report of one run. Returns `None` for the short report of a failure, which needs more than the run itself.
    fn format_report(&self, report: &Report<'_>, terminal: Terminal, started_at: Instant) -> Option<String> {
        if self.json {
            Some(FollowUp::new(None).add_to_json(&report.json(None)))
        } else if terminal.is_verbose() {
            Some(report.text(terminal.colours))
        } else {
            let hint = Row::text("more", "add --verbose for all figures, or --html FILE to see the run");
            report.is_plain_pass().then(|| report.pass_text(terminal, now() - started_at, Vec::new(), hint))
        }
    }

    /// Returns Maelstrom's result map after an empty line, or "" without `--edn`.
    fn format_edn(&self, report: &Report<'_>) -> String {
        if self.edn { format!("\n{}", report.map()) } else { String::new() }
    }
}

/// A test in virtual time: what all of its runs and reports share.
struct VirtualTest<'a> {
    built_in: &'a Protocols,
    args: &'a Args,
    /// The file of `--save`, if it has been written.
    saved_first_seed: Option<&'a Path>,
    loaded: &'a LoadedScenario<'a>,
    terminal: Terminal,
    interrupt: &'a Interrupt,
    started_at: Instant,
}

pub(super) fn test(built_in: &Protocols, args: &Args, terminal: Terminal, out: &mut dyn Write) -> CliResult {
    args.ci.report("test", &[], |suite| load_and_test(built_in, args, suite, terminal, out))
}

fn load_and_test(
    built_in: &Protocols,
    args: &Args,
    suite: &mut Suite,
    terminal: Terminal,
    out: &mut dyn Write,
) -> CliResult {
    #[cfg(unix)]
    let protocols = args.bin.apply_to(built_in)?;
    #[cfg(not(unix))]
    let protocols = std::borrow::Cow::Borrowed(built_in);
    let is_timed = args.stop.duration.is_some();
    let has_many_seeds = args.seeds.is_some() || args.test_count.is_some() || is_timed;
    let runs = if has_many_seeds { LoggedRuns::ManySeeds } else { LoggedRuns::OneSeed };
    let protocols = &args.logs.apply_to(protocols, runs)?;
    let document = options::scenario(protocols, args)?;
    let seeds = args.seeds.clone().unwrap_or_else(|| {
        let seed = args.seed.unwrap_or(0);
        match args.test_count {
            None if is_timed => seeds_from(seed),
            count => seed..seed.saturating_add(count.unwrap_or(1)),
        }
    });
    let overrides = Overrides { seed: Some(seeds.start), set: args.set.clone(), bytes: args.bytes };
    let loaded = load::load_document(protocols, "the command line", document, &overrides)?;
    let html = args.html.html.as_deref();
    let outputs = [
        ("--trace", args.trace.as_deref()),
        ("--save", args.save.as_deref()),
        ("--html", html),
        ("--junit", args.ci.junit.as_deref()),
    ];
    suite.name.clone_from(&loaded.scenario.name);
    check_conflicts(&[], &outputs)?;
    if !args.runs_program() && !args.has_client() {
        let checked = loaded.scenario.reject_stalls(&loaded.document, "use --bin PROGRAM --virtual");
        checked.map_err(Failure::bad_scenario)?;
    }
    fault_tolerance::note_unsupported_faults(loaded.registry_entry, &options::nemesis_kinds(args));
    if args.runs_program() && !args.has_disks() && options::nemesis_kinds(args).contains(&CRASH_ALL) {
        print_note(
            "without --disk a crash erases all that a program has, so no copy survives crash-all; add --disk, or use kill-all",
        );
    }
    let _quiet = QuietPanics::begin();
    #[cfg(unix)]
    if args.is_real_time() {
        let virtual_only = [("--shrink", args.shrink), ("--save", args.save.is_some())];
        if let Some((name, _)) = virtual_only.iter().find(|(_, is_given)| *is_given) {
            let text = format!("{name}: a run in real time cannot be repeated; add --virtual");
            return Err(Failure::usage(text));
        }
        if (args.seeds.is_some() || is_timed) && html.is_some() {
            print_note("--html is not written with --seeds in real time; use --seed, or add --virtual");
        }
        return real_time::test(args, &loaded, seeds, suite, terminal, out);
    }
    #[cfg(unix)]
    args.bin.reject_unused_options()?;
    if seeds.end - seeds.start > 1 && args.trace.is_some() {
        print_note("--trace is not written for several seeds; choose one with --seed");
    }
    let save_result = args.save.as_deref().map(|path| save::write(loaded.protocol(), &loaded.scenario, path));
    let interrupt = Interrupt::install()?;
    let saved_first_seed = args.save.as_deref().filter(|_| matches!(save_result, Some(Ok(()))));
    let test = VirtualTest {
        built_in,
        args,
        saved_first_seed,
        loaded: &loaded,
        terminal,
        interrupt: &interrupt,
        started_at: now(),
    };
    let code = match seeds.end - seeds.start {
        0 | 1 if !is_timed => single_seed::test(&test, suite, out)?,
        _ => many_seeds::test(&test, seeds, suite, out)?,
    };
    // An error of `--save` is reported only after the results.
    save_result.transpose().map(|_| code)
}

/// Returns the shell command that repeats a single seed: this process's command line with the options for seeds replaced by `--seed`.
fn replay_command(seed: u64) -> String {
    command_for_seed(&["--save"], seed)
}
