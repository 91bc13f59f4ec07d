//! Benchmark of the simulator: CPU nanoseconds per event compared with a minimal baseline loop, and peak
//! memory.
//!
//! `cargo bench --bench speed [ROW...]`; each argument is the beginning of row names. Other arguments:
//! - `busy`: repeats the rows while all other cores are busy;
//! - `growth`: the cost of W1 for different numbers of nodes;
//! - `tiny`: every row once, with at most 1,000 nodes, to check that it runs;
//! - `instructions`: the number of instructions per event, by source file (needs valgrind and debug line
//!   tables: `just profile`).
//!
//! Each row runs in its own process, to measure its peak memory. The simulator and the baseline loop take
//! turns, and each figure is the minimum of several runs, because the machines are noisy. Criterion is not
//! used, because it would time the two minutes apart and report their medians, while the ratio matters here.
//! Unless a row says otherwise, timing begins with the start of the nodes.
#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "a benchmark prints, and refuses words that it does not know"
)]

use std::process::{Command, ExitCode};

use rumormill_engine::protocol::gossip::{self, Gossip};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::network::{Latency, NetworkConfig};
use rumormill_engine::sim::queue::Queue;
use rumormill_engine::sim::{Setup, Sim};
use rumormill_engine::workload::broadcast::Request;
use rumormill_engine::workload::{Metric, Operation, Phase, ReadOrWrite};
use rumormill_node::base::topology::Topology;
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::node::Node;
use rumormill_node::ratio::Chance;
use rumormill_node::time::{Span, Time};
use rumormill_node::value::Value;
use rumormill_protocols::flood::{self, Flood};
use rumormill_search::{of, read};

mod bare;
mod cpu;
mod instructions;
mod rows;

use cpu::cpu;
use instructions::{counted, profile};
use rows::{Asked, SEEDS};

/// The rows, each with the function that measures it.
const ROWS: [(&str, Measure); 11] = [
    ("W1 1000", || one_rumour(1_000)),
    ("W1 10000", || one_rumour(10_000)),
    ("W1 100000", || one_rumour(100_000)),
    ("W1 1000000", || one_rumour(1_000_000)),
    ("100 rumours 1000000", || rumours(1_000_000, 100)),
    ("W2", acknowledged),
    ("W3 100000", || hold(100_000)),
    ("W3 1000000", || hold(1_000_000)),
    ("test seed", || judged(&test_seed())),
    ("quickstart", || judged(&quickstart())),
    ("construct 25", construct),
];

/// Rows that only run if they are named, because they take a minute or gigabytes of memory.
const LONG: [&str; 1] = ["100 rumours 1000000"];

/// Argument for the table by number of nodes, which is not printed by default.
const GROWTH: &str = "growth";
/// Numbers of nodes in that table.
const GROWN: [u32; 4] = [1_000, 10_000, 100_000, 1_000_000];

/// Argument that repeats the rows while all other cores are busy, as is common on a laptop.
const BUSY: &str = "busy";

/// Argument for the instruction counts, which are not printed by default.
const INSTRUCTIONS: &str = "instructions";
/// Work whose instructions are counted. Each function returns its number of events.
const COUNTED: [(&str, Work); 3] =
    [("W1 1000", rumours_of_a_thousand), ("W2", values_on_a_tree), ("test seed", one_test)];

/// Argument that makes every row tiny.
const TINY: &str = "tiny";

fn is_tiny() -> bool {
    std::env::args().any(|word| word == TINY)
}

/// Returns the number of nodes or of pending events for a row of this size.
fn scaled(size: u32) -> u32 {
    if is_tiny() { size.min(1_000) } else { size }
}

type Measure = fn() -> Row;
type Work = fn() -> u64;

/// The measurements of a row.
struct Row {
    /// Number of events in a run, by which the figures are divided.
    events: u64,
    ours: f64,
    bare: Option<f64>,
    peak: u64,
}

fn main() -> ExitCode {
    let words: Vec<String> =
        std::env::args().skip(1).filter(|word| word != "--bench" && word != TINY).collect();
    if let [flag, row] = &words[..]
        && let Some(line) = of_own_process(flag, row)
    {
        println!("{line}");
        return ExitCode::SUCCESS;
    }

    let names: Vec<&str> = ROWS.iter().map(|(row, _)| *row).chain([BUSY, GROWTH, INSTRUCTIONS]).collect();
    let asked = match Asked::new(words, &names) {
        Ok(asked) => asked,
        Err(refusal) => {
            eprintln!("speed: {refusal}");
            return ExitCode::from(64);
        }
    };

    let named: Vec<&str> = ROWS.iter().map(|(row, _)| *row).filter(|row| asked.names(row)).collect();
    let usual = || ROWS.iter().map(|(row, _)| *row).filter(|row| is_tiny() || !LONG.contains(row)).collect();
    let is_busy = asked.names(BUSY);
    let rows: Vec<&str> = if asked.is_silent() || is_busy && named.is_empty() { usual() } else { named };
    if is_busy {
        keep_others_busy();
    }
    if !rows.is_empty() {
        table(&rows);
    }

    if asked.names(GROWTH) || is_tiny() {
        println!("{:<10} {:>10} {:>9} {:>10} {:>11}", "nodes", "events", "ns each", "peak MB", "bytes/node");
        for nodes in &GROWN {
            in_its_own_process(["--grown", &nodes.to_string()]);
        }
    }

    if asked.names(INSTRUCTIONS) { in_instructions() } else { ExitCode::SUCCESS }
}

/// Prints the table for these rows.
fn table(rows: &[&str]) {
    println!("{:<20} {:>10} {:>9} {:>9} {:>6} {:>10}", "", "events", "ns each", "bare", "ratio", "peak MB");
    for row in rows {
        in_its_own_process(["--row", row]);
    }
}

/// Keeps all other cores busy with the baseline loop, which also competes for the caches.
/// The threads end with this process.
#[expect(clippy::disallowed_methods, reason = "the simulator is in other processes")]
fn keep_others_busy() {
    let others = std::thread::available_parallelism().map_or(1, |cores| cores.get().max(2) - 1);
    println!("with {others} other core(s) busy");
    for _ in 0..others {
        std::thread::spawn(|| {
            loop {
                bare::run(100_000, 0);
            }
        });
    }
}

/// Handles the arguments of a child process: measures one row, and returns the line to print.
/// Returns `None` for other arguments.
fn of_own_process(flag: &str, row: &str) -> Option<String> {
    match flag {
        "--row" => {
            let (_, measure) =
                ROWS.iter().find(|(name, _)| *name == row).expect("a row is named as the table names it");
            Some(shown(row, &measure()))
        }
        "--grown" => Some(grown(row.parse().expect("a number of nodes"))),
        "--counted" => {
            let (_, work) =
                COUNTED.iter().find(|(name, _)| *name == row).expect("work is named as the list names it");
            Some(work().to_string())
        }
        _ => None,
    }
}

fn in_its_own_process(words: [&str; 2]) {
    let own = std::env::current_exe().expect("a program knows where it lies");
    let status = Command::new(own).args(words).args(is_tiny().then_some(TINY)).status().expect("a row runs");
    assert!(status.success(), "{words:?} failed");
}

fn shown(name: &str, row: &Row) -> String {
    let Row { events, ours, bare, peak } = row;
    let per_event = |nanos: f64| nanos / *events as f64;
    let beside = bare.map_or_else(
        || format!("{:>9} {:>6}", "", ""),
        |bare| format!("{:>9.1} {:>6.2}", per_event(bare), ours / bare),
    );
    let peak = *peak as f64 / 1e6;
    format!("{name:<20} {events:>10} {:>9.1} {beside} {peak:>10.1}", per_event(*ours))
}

/// Prints the instructions per event, in total and by source file.
fn in_instructions() -> ExitCode {
    for (name, work) in COUNTED {
        let events = work() as f64;
        let profile = match profile(["--counted", name]) {
            Ok(profile) => profile,
            Err(missing) => {
                eprintln!("speed: {missing}");
                return ExitCode::from(74);
            }
        };

        let total = profile.total() as f64;
        println!("{name}: {:.1} instructions an event, of {events} events", total / events);
        for (file, count) in profile.by_cost().into_iter().take(MOST_FILES) {
            println!("{:>10.1} {:>5.1} %  {file}", count as f64 / events, 100.0 * count as f64 / total);
        }
    }
    ExitCode::SUCCESS
}

/// Maximum number of source files that are listed.
const MOST_FILES: usize = 24;

/// Returns the minimum of several turns.
/// Peak memory is read after the first turn, in which only the simulator has run.
fn least(
    turns: u32,
    mut ours: impl FnMut(u64) -> (u64, f64),
    mut bare: Option<&mut dyn FnMut(u64) -> f64>,
) -> Row {
    let (events, first) = ours(0);
    let mut row = Row { events, ours: first, bare: None, peak: peak_memory() };
    let turns = if is_tiny() { 1 } else { turns };
    for seed in (0..u64::from(turns)).map(|turn| turn % SEEDS) {
        if let Some(bare) = &mut bare {
            row.bare = Some(row.bare.unwrap_or(f64::MAX).min(bare(seed)));
        }
        let (count, nanos) = ours(seed);
        row.ours = row.ours.min(nanos * row.events as f64 / count as f64);
    }
    row
}

/// Returns the peak memory of this process in bytes, or 0 if it is unknown.
fn peak_memory() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.and_then(|rest| rest.split_whitespace().next()?.parse::<u64>().ok()).unwrap_or(0) * 1_024
}

// ---- W1: rumours among many nodes

fn broadcast(at: Time, number: u32, node: NodeId) -> Operation<Request> {
    Operation {
        at,
        client: ClientId(number),
        node,
        request: Request::Broadcast { message: Value::from(i64::from(number)) },
        effect: ReadOrWrite::Changes,
        phase: Phase::Storm,
    }
}

/// Returns a run in which a new rumour starts every second, after the last one has ended.
fn gossip(nodes: u32, rumours: u32, seed: u64) -> Setup<Gossip> {
    let (min, max) = bare::LATENCY;
    let begin =
        |number: u32| broadcast(Time::ZERO + Span::from_secs(number.into()), number, NodeId(number % nodes));
    Setup {
        network: NetworkConfig {
            latency: Latency::Uniform { min, max },
            loss: Chance::new(bare::LOSS_PERCENT as f64 / 100.0).expect("a probability"),
            ..NetworkConfig::default()
        },
        operations: (0..rumours).map(begin).collect(),
        end: Time::ZERO + Span::from_secs(3_600),
        ..Setup::new(seed, nodes, gossip::Config { fanout: bare::FANOUT as u32, anti_entropy: None })
    }
}

/// Runs the simulator, and returns the number of delivered messages and the nanoseconds.
fn simulated<N: Node>(setup: Setup<N>) -> (u64, f64) {
    let mut sim = Sim::new(setup, ());
    let (_, nanos) = cpu(|| sim.run());
    (sim.counters().delivered, nanos)
}

/// Measures W1. An event is a delivery.
/// The baseline loop has slightly different counts, because it draws different random numbers.
fn one_rumour(nodes: u32) -> Row {
    let nodes = scaled(nodes);
    let (events, _) = simulated(gossip(nodes, 1, 0));
    let mut bare_loop = |seed| {
        let (deliveries, nanos) = cpu(|| bare::run(nodes, seed));
        nanos * events as f64 / deliveries as f64
    };
    least(turns(nodes), |seed| simulated(gossip(nodes, 1, seed)), Some(&mut bare_loop))
}

/// Measures W1 without the baseline loop, and the memory per node beyond that of an idle process.
fn grown(nodes: u32) -> String {
    let nodes = scaled(nodes);
    let empty = peak_memory();
    let row = least(turns(nodes), |seed| simulated(gossip(nodes, 1, seed)), None);
    let per_node = row.peak.saturating_sub(empty) as f64 / f64::from(nodes);
    let each = row.ours / row.events as f64;
    let peak = row.peak as f64 / 1e6;
    format!("{nodes:<10} {:>10} {each:>9.1} {peak:>10.1} {per_node:>11.0}", row.events)
}

/// Runs W1 with 1,000 nodes for several seeds, and returns the number of deliveries.
/// Instructions are counted from the start of the nodes.
fn rumours_of_a_thousand() -> u64 {
    let delivered = |seed| {
        let mut sim = Sim::new(gossip(1_000, 1, seed), ());
        counted(|| sim.run());
        sim.counters().delivered
    };
    (0..SEEDS).map(delivered).sum()
}

fn turns(nodes: u32) -> u32 {
    (4_000_000 / nodes).clamp(5, 200)
}

fn rumours(nodes: u32, rumours: u32) -> Row {
    least(0, |seed| simulated(gossip(scaled(nodes), rumours, seed)), None)
}

// ---- W2: values on a tree, with acknowledgements

fn tree() -> Setup<Flood> {
    let at = |number: u32| Time::ZERO + bare::INTERVAL_OF_BROADCASTS.times(number);
    Setup {
        topology: Topology::Tree4,
        network: NetworkConfig {
            latency: Latency::Constant(bare::LATENCY_ON_TREE),
            ..NetworkConfig::default()
        },
        operations: (0..bare::BROADCASTS)
            .map(|number| broadcast(at(number), number, NodeId(number % bare::NODES_ON_TREE)))
            .collect(),
        end: Time::ZERO + Span::from_secs(30),
        ..Setup::new(0, bare::NODES_ON_TREE, flood::Config::default())
    }
}

/// Measures W2. An event is the delivery of a value or of an acknowledgement.
fn acknowledged() -> Row {
    let mut bare_loop = |_| cpu(bare::acknowledged).1;
    assert_eq!(simulated(tree()).0, bare::acknowledged(), "both do the same work");
    least(50, |_| simulated(tree()), Some(&mut bare_loop))
}

/// Runs W2, and returns the number of deliveries.
fn values_on_a_tree() -> u64 {
    let mut sim = Sim::new(tree(), ());
    counted(|| sim.run());
    sim.counters().delivered
}

// ---- W3: the queue alone, in the hold model: pop the next event and push a new one, with a constant number
// of pending events

fn hold(pending: u32) -> Row {
    let pending = scaled(pending);
    let increments = bare::increments();
    let holds = 4 * u64::from(pending);
    let mut heap = bare::Hold::new(pending, &increments);
    let mut bare_loop = |_| cpu(|| heap.hold(holds, &increments)).1;
    let mut queue = Queue::new();
    let mut increment = increments.iter().cycle();
    let mut next = || *increment.next().expect("a cycle does not end");
    for item in 0..pending {
        queue.push(Time::from_nanos(next()), item);
    }

    let mut ours = |_| {
        let hold = || {
            for _ in 0..holds {
                let (at, item) = queue.pop_before(Time::MAX).expect("something is always pending");
                queue.push(at + Span::from_nanos(next()), item);
            }
        };
        (holds, cpu(hold).1)
    };

    ours(0);
    least(5, ours, Some(&mut bare_loop))
}

// ---- complete runs with a verdict

fn test_seed() -> String {
    let latency = r#""network": { "latency": { "constant": "100ms" } }"#;
    let load = r#""workload": { "broadcast": { "rate": 100.0, "time_limit": "20s" } }"#;
    format!(r#"{{ "name": "test", "nodes": 25, "protocol": {{ "gossip": {{}} }}, {latency}, {load} }}"#)
}

fn quickstart() -> String {
    let path = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scenarios/quickstart.json");
    std::fs::read_to_string(path).expect("the scenario is there")
}

/// Reads, runs and judges a scenario, and returns the number of events.
fn verdict(text: &str, seed: u64) -> u64 {
    let gossip = of::<Gossip>();
    let scenario = read(gossip, "a row", text).expect("it is a scenario");
    let summary = gossip.run(&Scenario { seed, ..scenario }, None, None);
    let Some(Metric::Count(events)) = summary.metric("events") else { panic!("events are counted") };
    events
}

fn judged(text: &str) -> Row {
    least(30, |seed| cpu(|| verdict(text, seed)), None)
}

/// Reads, runs and judges one seed, as `rumormill test` does.
fn one_test() -> u64 {
    counted(|| verdict(&test_seed(), 0))
}

/// Measures the cost of creating a cluster, per node.
fn construct() -> Row {
    least(200, |seed| (25, cpu(|| drop(Sim::new(gossip(25, 1, seed), ()))).1), None)
}
