//! Removing something from a run does not change any decision that does not depend on it.

use std::collections::BTreeMap;

use rumormill::id::ClientId;
use rumormill::protocol::gossip::{Config, Gossip};
use rumormill::ratio::Chance;
use rumormill::sim::fault::{DrawnPartition, Fault, Partition};
use rumormill::sim::{Digest, Observer, TraceEvent};
use rumormill::time::{Span, Time};
use rumormill::workload::broadcast::{Event, Request};
use rumormill::workload::{EventCollector, Operation, Phase, ReadOrWrite};
use rumormill_engine::sim::fault::FaultKind;
use rumormill_engine::sim::network::{Latency, NetworkConfig};
use rumormill_engine::sim::{Setup, Sim};
use rumormill_node::id::{Members, NodeId};
use rumormill_node::value::Value;
use support::{Workspace, choose_cases};

/// When each value was first delivered to each node.
#[derive(Clone, Default)]
struct Deliveries(BTreeMap<(Value, NodeId), Time>);

impl EventCollector<Event> for Deliveries {
    fn see(&mut self, at: Time, node: NodeId, event: &Event) {
        if let Event::Delivered { value, .. } | Event::Repaired { value } = event {
            self.0.entry((value.clone(), node)).or_insert(at);
        }
    }
}

/// All events of a run, as text.
#[derive(Default)]
struct Lines(Vec<(Time, String)>);

impl Observer for Lines {
    fn see(&mut self, at: Time, record: &TraceEvent<'_>) {
        self.0.push((at, format!("{record:?}")));
    }
}

struct Watch {
    deliveries: BTreeMap<(Value, NodeId), Time>,
    lines: Vec<(Time, String)>,
    digest: Digest,
}

fn millis(millis: u64) -> Time {
    Time::ZERO + Span::from_millis(millis)
}

/// Creates a run with 25 nodes, 40 broadcasts, loss, duplicates and repair.
fn setup() -> Setup<Gossip> {
    let broadcast = |number: u32| Operation {
        at: millis(100 + 75 * u64::from(number)),
        client: ClientId(number % 25),
        node: NodeId(number * 7 % 25),
        request: Request::Broadcast { message: Value::from(i64::from(number)) },
        effect: ReadOrWrite::Changes,
        phase: Phase::Storm,
    };
    Setup {
        network: NetworkConfig {
            latency: Latency::Exponential { mean: Span::from_millis(20) },
            loss: Chance::new(0.1).unwrap(),
            duplicate: Chance::new(0.02).unwrap(),
            ..NetworkConfig::default()
        },
        operations: (0..40).map(broadcast).collect(),
        workers: 25,
        storm_end: millis(5_000),
        end: millis(12_000),
        ..Setup::new(29, 25, Config { fanout: 3, anti_entropy: Some(Span::from_millis(500)) })
    }
}

fn watch(setup: Setup<Gossip>) -> Watch {
    let mut lines = Lines::default();
    let mut sim = Sim::new(setup, Deliveries::default()).with_observer(&mut lines);
    sim.run();
    let deliveries = sim.collector().0.clone();
    let digest = sim.digest();
    drop(sim);
    Watch { deliveries, lines: lines.0, digest }
}

#[test]
fn removing_an_operation_keeps_the_deliveries_of_other_values() {
    let whole = watch(setup()).deliveries;
    assert_eq!(whole.len(), 40 * 25, "every value reaches every node");
    let mut worst = 1.0_f64;
    for without in choose_cases(5, 0..40) {
        let mut less = setup();
        less.operations.remove(without);
        let value = Value::from(without as i64);
        let less = watch(less).deliveries;
        let others = whole.iter().filter(|((other, _), _)| *other != value);
        let same = others.filter(|(key, at)| less.get(key) == Some(at)).count();
        worst = worst.min(same as f64 / (39.0 * 25.0));
    }

    assert!(worst >= 0.99, "only {:.2} % of the other deliveries are identical", worst * 100.0);
}

#[test]
fn removing_a_node_keeps_deliveries_that_it_did_not_affect() {
    let whole = watch(setup()).deliveries;
    let mut less = setup();
    less.members = Members::all(25).without(&"n24".parse().unwrap());
    less.operations.retain(|operation| operation.node != NodeId(24));

    let less = watch(less).deliveries;
    // The first hops of a value are drawn before the absent node could affect it.
    let first = whole.iter().filter(|((_, node), at)| node.0 != 24 && at.as_nanos() < 130_000_000);
    let (same, all) =
        first.fold((0, 0), |(same, all), (key, at)| (same + usize::from(less.get(key) == Some(at)), all + 1));
    assert!(all > 5 && same * 10 >= all * 8, "{same} of {all}");
}

#[test]
fn removing_a_fault_keeps_all_earlier_events() {
    let members = Members::all(25);
    let fault = |at, kind| {
        Fault { at: millis(at), lasts: Some(Span::from_millis(800)), fault: kind }.resolve(29, &members, 0)
    };

    let faults = vec![
        fault(1_000, FaultKind::Partition(Partition::Drawn(DrawnPartition::Halves))),
        fault(2_000, FaultKind::Crash("n3..n9".parse().unwrap())),
    ];
    let stormy = watch(Setup { faults: faults.clone(), ..setup() });
    let calmer = watch(Setup { faults: faults[..1].to_vec(), ..setup() });
    let before =
        |watch: &Watch| watch.lines.iter().filter(|(at, _)| *at < millis(2_000)).cloned().collect::<Vec<_>>();
    assert!(before(&stormy).len() > 1_000);
    assert_eq!(before(&stormy), before(&calmer));
    assert_ne!(stormy.lines, calmer.lines);
}

#[test]
fn equal_digests_mean_equal_traces() {
    let digest = |setup: Setup<Gossip>| {
        let mut sim = Sim::new(setup, ());
        sim.run();
        sim.digest()
    };
    assert_eq!(digest(setup()), digest(setup()));
    assert_eq!(digest(setup()), watch(setup()).digest, "watching changes nothing");
    assert_ne!(digest(setup()), digest(Setup { seed: 30, ..setup() }));

    let mut one_less = setup();
    one_less.operations.pop();
    assert_ne!(digest(setup()), digest(one_less));
}

#[test]
fn the_fresh_process_gets_every_option_that_changes_the_run() {
    // The file is valid only if all three options replace their keys.
    let scenario = include_str!("../../scenarios/quickstart.json");
    let mut scenario: serde_json::Value = serde_json::from_str(scenario).unwrap();
    for key in ["seed", "settle", "bytes"] {
        scenario[key] = "invalid".into();
    }

    let workspace = Workspace::with("s.json", scenario.to_string());
    let output =
        workspace.run_verbose("run s.json --check-determinism --seed 7 --set settle=10s --bytes".split(' '));
    assert!(output.contains("fresh process: every event the same"), "{output:?}");
}
