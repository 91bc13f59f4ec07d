//! The options of `test` and `hunt` that describe their scenario. Most of them are Maelstrom's.

use clap::ValueEnum;
use rumormill_node::base::byte_size::ByteSize;

use crate::cli::load;

// Doc comments on these structs would become the text of the command.
#[derive(Clone, clap::Args)]
pub(in crate::cli) struct ScenarioArgs {
    /// The workload, such as broadcast. It decides which requests clients send, and how the responses are
    /// checked. `list` shows all workloads. You need none with a system file or --protocol.
    #[arg(short, long, value_name = "NAME")]
    pub(in crate::cli) workload: Option<String>,
    /// The protocol to test, such as gossip or gossip:fanout=3 (default: your own node, or else the first one
    /// of the workload).
    #[arg(short, long, value_name = "NAME")]
    pub(in crate::cli) protocol: Option<String>,
    #[command(flatten)]
    pub(in crate::cli) faults: FaultArgs,
    #[command(flatten)]
    pub(in crate::cli) clients: ClientArgs,
    #[command(flatten)]
    pub(in crate::cli) network: NetworkArgs,
    #[command(flatten)]
    pub(in crate::cli) transactions: TransactionArgs,
}

#[derive(Clone, clap::Args)]
#[command(next_help_heading = "Nodes and network")]
pub(in crate::cli) struct NetworkArgs {
    /// Number of nodes (default: 5; with --server 3; with only --client 1).
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub(in crate::cli) node_count: Option<u32>,
    /// Mean latency between nodes: 100 or 100ms. The default is 0.
    /// With --server it is 1, and applies to clients, too.
    #[arg(long, value_name = "TIME", value_parser = load::parse_millis, allow_hyphen_values = true)]
    pub(in crate::cli) latency: Option<f64>,
    /// Distribution of the latency: constant (the default), uniform (from 0 to twice the mean) or
    /// exponential.
    #[arg(long, value_enum, hide_possible_values = true)]
    pub(in crate::cli) latency_dist: Option<Distribution>,
    /// Topology that defines each node's neighbours: line, grid (the default), tree, tree2, tree3, tree4,
    /// ring or total, or an object as in scenario files, such as {"random-regular": 8}.
    #[arg(long, value_name = "SHAPE")]
    pub(in crate::cli) topology: Option<String>,
    /// Probability that a message between nodes is lost (default: 0).
    #[arg(long, value_name = "CHANCE", value_parser = load::parse_fraction, allow_hyphen_values = true)]
    pub(in crate::cli) loss: Option<f64>,
    /// Probability that a message between nodes arrives twice (default: 0).
    #[arg(long, value_name = "CHANCE", value_parser = load::parse_fraction, allow_hyphen_values = true)]
    pub(in crate::cli) duplicate: Option<f64>,
    /// How messages and requests are scheduled. "maelstrom": as in Maelstrom, a node receives one message
    /// after the other, and a client sends a request only after its last one has ended. "ideal": every
    /// message arrives, and every request is sent, at the time drawn from the seed, even if the client is
    /// still waiting. Default: maelstrom with --bin, else ideal
    #[arg(long, value_enum, hide_possible_values = true)]
    pub(in crate::cli) profile: Option<ProfileName>,
}

#[derive(Clone, clap::Args)]
#[command(next_help_heading = "Clients")]
pub(in crate::cli) struct ClientArgs {
    /// Maximum number of requests per second from all clients together; 0 for none (default: 5).
    /// The report shows the rate that was reached.
    #[arg(long, value_name = "HZ", value_parser = load::parse_number, allow_hyphen_values = true)]
    pub(in crate::cli) rate: Option<f64>,
    /// How long clients send requests: 20 or 20s. The default is 60s, or what the system file says.
    #[arg(long, value_name = "TIME", value_parser = load::parse_seconds, allow_hyphen_values = true)]
    pub(in crate::cli) time_limit: Option<f64>,
    /// Size of each value of broadcast and g-set, such as 10kB. Programs get texts of this length.
    #[arg(long, value_name = "SIZE")]
    pub(in crate::cli) size: Option<ByteSize>,
    /// Number of clients, such as 10, or 4n for four per node. The default is one per node, or a single
    /// client for the workload `command`. With --profile maelstrom a client waits for each response before
    /// its next request, so slow nodes can keep the rate below --rate.
    #[arg(long, value_name = "N")]
    pub(in crate::cli) concurrency: Option<String>,
    /// Give each seed a different load: rate, number of clients, and the keys and lengths of transactions.
    /// Options that you set stay fixed. --set 'load_ranges.rate=[10,400]' changes a range.
    #[arg(long)]
    pub(in crate::cli) vary_load: bool,
    /// Share of the operations that must succeed: a number from 0 to 1, or "total" for all.
    #[arg(long, value_name = "SHARE", value_parser = parse_share, allow_hyphen_values = true)]
    pub(in crate::cli) availability: Option<String>,
    /// Time without faults and requests before the final reads: 10 or 10s (default: 10s; in `test`, a
    /// quarter of a load that is shorter than 20s).
    #[arg(long, value_name = "TIME", value_parser = load::parse_seconds, allow_hyphen_values = true)]
    pub(in crate::cli) settle: Option<f64>,
    /// How long a client waits for a response (default: 5s). For lin-kv without --client, the default is ten
    /// times --latency, and at least 1s. For the workload `command`, it is --time-limit plus a minute.
    #[arg(long, value_name = "TIME", value_parser = load::parse_seconds, allow_hyphen_values = true)]
    pub(in crate::cli) timeout: Option<f64>,
    /// Which client sends the next request: in-turn, rotating (as in recent versions of Maelstrom) or random
    /// (as in Maelstrom of 2021). Default: rotating in the profile maelstrom, else in-turn
    #[arg(long, value_enum, hide_possible_values = true)]
    pub(in crate::cli) workers: Option<Workers>,
}

#[derive(Clone, clap::Args)]
#[command(next_help_heading = "Faults")]
pub(in crate::cli) struct FaultArgs {
    /// Kinds of random faults, such as swarm or partition,crash. They are partition, kill, pause, crash,
    /// wipe, flaky, slow, skew, churn, disk; crash-all, kill-all (all nodes at once); slow-sync,
    /// crash-in-sync, kill-in-sync; stall (threads, to find races), crash-in-stall, kill-in-stall;
    /// pause-clients; action; reset, split (TCP); stop (SIGTERM); one-client; long-outage; clock-step;
    /// full-disk; lookups, new-address (DNS); silent-drop; kill-child; or all that apply. A minus leaves a
    /// kind out: all,-clock-step. With swarm, each seed draws its own kinds and rates. With reactive, faults
    /// respond to what the nodes do, as in `hunt`.
    #[arg(long, value_name = "KINDS", value_delimiter = ',')]
    pub(in crate::cli) nemesis: Vec<String>,
    /// Mean time until a fault begins, and mean time until it ends: 10 or 10s (default: 10s).
    #[arg(long, value_name = "TIME", value_parser = load::parse_seconds, allow_hyphen_values = true)]
    pub(in crate::cli) nemesis_interval: Option<f64>,
    /// Time with requests before the first fault (default: none; with --disk or --server a quarter of
    /// --time-limit, at most 5s).
    #[arg(long, value_name = "TIME", value_parser = load::parse_seconds, allow_hyphen_values = true, requires = "nemesis")]
    pub(in crate::cli) nemesis_delay: Option<f64>,
}

#[derive(Clone, clap::Args)]
#[command(next_help_heading = "Transactions")]
pub(in crate::cli) struct TransactionArgs {
    /// Consistency models that transactions must satisfy, separated by commas, such as strict-serializable.
    #[arg(long, value_name = "MODELS", value_delimiter = ',')]
    pub(in crate::cli) consistency_models: Vec<String>,
    /// Number of keys in use at the same time.
    #[arg(long, value_name = "N")]
    pub(in crate::cli) key_count: Option<u32>,
    /// Maximum number of reads and writes in one transaction.
    #[arg(long, value_name = "N")]
    pub(in crate::cli) max_txn_length: Option<u32>,
    /// Number of writes to a key before a new key replaces it.
    #[arg(long, value_name = "N")]
    pub(in crate::cli) max_writes_per_key: Option<u32>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(in crate::cli) enum Distribution {
    /// The same latency for every message.
    Constant,
    /// Latencies with a uniform distribution, from 0 to twice the mean.
    Uniform,
    /// Latencies with an exponential distribution.
    Exponential,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(in crate::cli) enum ProfileName {
    /// Each message arrives at the time drawn for it.
    Ideal,
    /// A node receives one message after the other, as in Maelstrom.
    Maelstrom,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(in crate::cli) enum Workers {
    /// The clients send requests in turn.
    InTurn,
    /// The clients send requests in turn, the first client twice per round, as in recent versions of
    /// Maelstrom.
    Rotating,
    /// A random client sends the next request, as in Maelstrom of 2021.
    Random,
}

/// Parses a share of operations: "total", a number from 0 to 1, or a percentage.
fn parse_share(text: &str) -> Result<String, String> {
    match load::parse_fraction(text) {
        Ok(share) if (0.0..=1.0).contains(&share) => Ok(share.to_string()),
        _ if text == "total" => Ok(text.to_owned()),
        _ => Err("write \"total\", or a number from 0 to 1, such as 0.99 or 99%".to_owned()),
    }
}
