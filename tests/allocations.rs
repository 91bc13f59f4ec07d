//! The hot loop does not allocate once it is warm: what is allocated grows with what a run holds, not with
//! its events. And the summary of a sweep allocates for each point as much as for the others. Unlike times,
//! these numbers do not depend on how busy the machine is.

use counting_allocator::{Counting, counted, counted_bytes};
use rumormill::id::ClientId;
use rumormill::node::Node;
use rumormill::protocol::gossip::{self, Gossip};
use rumormill::ratio::Chance;
use rumormill::run::{of, read};
use rumormill::scenario::document::Raw;
use rumormill::time::{Span, Time};
use rumormill::workload::broadcast::Request;
use rumormill::workload::{Operation, Phase, ReadOrWrite};
use rumormill_cli::sweep::columns::columns;
use rumormill_cli::sweep::findings::Findings;
use rumormill_cli::sweep::manifest::Manifest;
use rumormill_cli::sweep::run_line::RunLine;
use rumormill_cli::sweep::survey::SweepSummary;
use rumormill_cli::sweep::vary::{Vary, grid};
use rumormill_engine::sim::network::{Latency, NetworkConfig};
use rumormill_engine::sim::{Setup, Sim};
use rumormill_node::base::topology::Topology;
use rumormill_node::id::NodeId;
use rumormill_node::value::Value;
use rumormill_protocols::flood::{self, Flood};
use support::choose_size;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

fn broadcasts(nodes: u32, values: u32) -> Vec<Operation<Request>> {
    let broadcast = |number: u32| Operation {
        at: Time::ZERO + Span::from_millis(10 * u64::from(number)),
        client: ClientId(number),
        node: NodeId(number % nodes),
        request: Request::Broadcast { message: Value::from(i64::from(number)) },
        effect: ReadOrWrite::Changes,
        phase: Phase::Storm,
    };
    (0..values).map(broadcast).collect()
}

/// Messages delivered in a run, and allocations.
fn run<N: Node>(setup: Setup<N>) -> (u64, u64) {
    let mut sim = Sim::new(setup, ());
    let (_, allocations) = counted(|| sim.run());
    (sim.counters().delivered, allocations)
}

/// One rumour among many nodes, uniform latency, some loss.
fn rumour(nodes: u32) -> (u64, u64) {
    run(Setup {
        network: NetworkConfig {
            latency: Latency::Uniform { min: Span::from_millis(1), max: Span::from_millis(100) },
            loss: Chance::new(0.05).expect("a probability"),
            ..NetworkConfig::default()
        },
        operations: broadcasts(nodes, 1),
        end: Time::ZERO + Span::from_secs(10),
        ..Setup::<Gossip>::new(1, nodes, gossip::Config { fanout: 4, anti_entropy: None })
    })
}

#[test]
fn a_rumour_allocates_for_room_and_not_for_messages() {
    let (_, of_few) = rumour(1_000);
    let (delivered, allocations) = rumour(16_000);
    assert!(delivered > 50_000);
    // Room doubles: sixteen times as many nodes need four more steps in each of the queue's buffers that are
    // in use.
    assert!(allocations < 1_000 && allocations < 3 * of_few, "{of_few}, then {allocations}");
}

/// Values on a tree, with acknowledgements.
fn tree(values: u32) -> (u64, u64) {
    run(Setup {
        topology: Topology::Tree4,
        network: NetworkConfig {
            latency: Latency::Constant(Span::from_millis(100)),
            ..NetworkConfig::default()
        },
        operations: broadcasts(25, values),
        end: Time::ZERO + Span::from_secs(30),
        ..Setup::<Flood>::new(1, 25, flood::Config::default())
    })
}

/// What grows is the list of values of each node, and the history.
#[test]
fn acknowledged_values_allocate_for_room_and_not_for_messages() {
    let (few, before) = tree(500);
    let (more, after) = tree(1_000);
    let each = (after - before) as f64 / (more - few) as f64;
    assert!(each < 0.05, "{each} a delivery");
}

/// Summarizes a sweep with one run for each of these values of `network.loss`.
/// Every run fails if `fails` is true.
fn summarize_sweep(values: usize, fails: bool) -> String {
    let losses: Vec<String> = (0..values).map(|index| format!("{}", index as f64 / 1e5)).collect();
    let vary: Vary = format!("network.loss={}", losses.join(",")).parse().expect("the values are valid");
    let scenario =
        r#"{ "name": "s", "nodes": 2, "protocol": { "gossip": {} }, "workload": { "broadcast": {} } }"#;
    let points = grid(std::slice::from_ref(&vary)).expect("the grid is not too large");
    let manifest = Manifest {
        format: 2,
        version: String::new(),
        engines: vec![rumormill_engine::sim::ENGINE],
        id: String::new(),
        seeds: 0..1,
        vary: vec![vary],
        shard: None,
        explore: None,
        protocol: None,
        scenario: Raw(scenario.to_owned()),
    };

    let scenario = read(of::<Gossip>(), "s", scenario).expect("the scenario is valid");
    let columns = columns(&["msgs_per_value".to_owned()], &scenario, &[]).expect("every run has the figure");
    let mut survey = SweepSummary::new(points.len(), columns);
    let run = RunLine {
        seed: 0,
        line: String::new(),
        fingerprint: fails.then(|| "lost value".to_owned()),
        reason: None,
        digest: String::new(),
        figures: [("msgs_per_value".to_owned(), Some(3.0))].into_iter().collect(),
    };

    for point in 0..points.len() {
        survey.add(point, &run);
    }

    let scenario = &scenario;
    let command = String::new();
    let findings = Findings {
        repeat: Default::default(),
        scenario,
        manifest: &manifest,
        points: &points,
        survey: &survey,
        kept: None,
        within: None,
        command,
    };

    [findings.text(), findings.json(), findings.csv(), findings.markdown()].concat()
}

#[test]
fn the_summary_of_a_sweep_allocates_the_same_for_each_point() {
    let points = choose_size(100, 1_000, 1_000) as _;
    for fails in [false, true] {
        let ((few, before), bytes_before) = counted_bytes(|| counted(|| summarize_sweep(points, fails)));
        let ((more, after), bytes_after) = counted_bytes(|| counted(|| summarize_sweep(10 * points, fails)));
        assert!(more.len() > 9 * few.len() && more.len() < 12 * few.len());
        assert!(after < 12 * before, "{before} allocations, then {after}");
        assert!(bytes_after < 15 * bytes_before, "{bytes_before} bytes, then {bytes_after}");
    }
}
