//! After any storm, every protocol of the registry converges.
//!
//! The cases are drawn from a fixed seed, so the test is deterministic. RUMORMILL_SEED=N draws others.

use std::cell::Cell;
use std::fmt::Write as _;

use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestError, TestRunner};
use rumormill::run::Summary;
use rumormill::workload::{Metric, Verdict};
use support::{BuiltIn, built_in, built_ins, choose_size, fault_tolerant_settings, root, run_for};

/// A storm in a small cluster, from which a scenario file is written.
#[derive(Clone, Debug)]
struct Storm {
    seed: u64,
    nodes: u32,
    loss: u32,
    duplicate: u32,
    latency: String,
    order: &'static str,
    profile: &'static str,
    operations: Vec<(u32, u32)>,
    faults: Vec<Trouble>,
}

#[derive(Clone, Debug)]
struct Trouble {
    at: u32,
    lasts: u32,
    kind: u32,
    nodes: (u32, u32),
}

const LIMIT: u32 = 10_000;

/// The first kind of fault that concerns hosts instead of links. All later kinds concern hosts, too.
const PAUSE: u32 = 6;

fn storm() -> impl Strategy<Value = Storm> {
    let latency = prop_oneof![
        (0_u32..100).prop_map(|ms| format!(r#"{{ "constant": "{ms}ms" }}"#)),
        (0_u32..50, 50_u32..400)
            .prop_map(|(a, b)| format!(r#"{{ "uniform": {{ "min": "{a}ms", "max": "{b}ms" }} }}"#)),
        (1_u32..200).prop_map(|ms| format!(r#"{{ "exponential": {{ "mean": "{ms}ms" }} }}"#)),
        (1_u32..100).prop_map(|ms| format!(r#"{{ "lognormal": {{ "median": "{ms}ms", "sigma": 0.8 }} }}"#)),
    ];

    let trouble = (0..LIMIT, 1..LIMIT / 2, 0_u32..9, (0_u32..7, 0_u32..7))
        .prop_map(|(at, lasts, kind, nodes)| Trouble { at, lasts, kind, nodes });
    (2_u32..=7).prop_flat_map(move |nodes| {
        let operations = prop::collection::vec((0..LIMIT, 0..nodes), 1..=20);
        let faults = prop::collection::vec(trouble.clone(), 0..=10);
        let order = prop_oneof![Just("any"), Just("fifo")];
        let profile = prop_oneof![Just("ideal"), Just("maelstrom")];
        let rest = (0_u32..30, 0_u32..20, latency.clone(), order, profile);
        (any::<u32>(), operations, faults, rest).prop_map(
            move |(seed, operations, faults, (loss, duplicate, latency, order, profile))| Storm {
                seed: u64::from(seed),
                nodes,
                loss,
                duplicate,
                latency,
                order,
                profile,
                operations,
                faults,
            },
        )
    })
}

impl Storm {
    /// Returns whether the fault could have had an effect.
    /// A fault of links has none if the nodes send no messages.
    fn could_affect(&self, summary: &Summary) -> bool {
        let befalls_hosts = |trouble: &Trouble| trouble.kind >= PAUSE;
        summary.counters.sent > summary.counters.services || self.faults.iter().any(befalls_hosts)
    }

    /// Returns the storm as a scenario file. At most one disk is lost, because losing two may destroy a value
    /// for good. No disk is lost if the workload does not require protocols to survive that.
    fn file(&self, protocol: &str, workload: &str) -> String {
        let node = |at: u32| format!("n{}", at % self.nodes);
        let mut operations: Vec<String> = Vec::new();
        for (number, (at, to)) in self.operations.iter().enumerate() {
            let request = format!(r#"{{ "type": "broadcast", "message": {number} }}"#);
            operations.push(format!(
                r#"{{ "at": "{at}ms", "client": {number}, "node": "{}", "request": {request} }}"#,
                node(*to)
            ));
        }

        let mut faults: Vec<String> = Vec::new();
        let bears_wipes = |named: &BuiltIn| named.survives.contains(&rumormill::workload::FaultClass::Wipe);

        let mut wiped = !built_ins().iter().any(|named| named.workload == workload && bears_wipes(named));
        for Trouble { at, lasts, kind, nodes: (a, b) } in &self.faults {
            let a = node(*a);
            let b = node(*b);
            let fault = match *kind {
                0 => r#"{ "partition": "halves" }"#.to_owned(),
                1 => r#"{ "partition": "ring" }"#.to_owned(),
                2 => r#"{ "partition": "bridge" }"#.to_owned(),
                3 => format!(r#"{{ "cut": {{ "from": ["{a}"], "to": ["{b}"] }} }}"#),
                4 => format!(r#"{{ "link": {{ "from": ["{a}"], "loss": 0.8, "duplicate": 0.5 }} }}"#),
                5 => {
                    let behind = at % 20_000;
                    let rate = f64::from(1 + lasts % 40) / 10.0;
                    format!(
                        r#"{{ "skew": {{ "nodes": ["{a}"], "offset": "-{behind}ms", "rate": {rate:?} }} }}"#
                    )
                }
                PAUSE => format!(r#"{{ "pause": ["{a}"] }}"#),
                7 if !wiped => {
                    wiped = true;
                    format!(r#"{{ "wipe": ["{a}"] }}"#)
                }
                _ => format!(r#"{{ "crash": ["{a}"] }}"#),
            };

            faults.push(format!(r#"{{ "at": "{at}ms", "for": "{lasts}ms", "fault": {fault} }}"#));
        }

        // Operations are listed if the workload is known here.
        // Otherwise they are drawn, at a rate so high that almost every fault coincides with one.
        let operations = match workload {
            "broadcast" => format!("\n  \"operations\": [{}],", operations.join(",\n    ")),
            _ => String::new(),
        };

        let mut file = String::new();
        let Storm { seed, nodes, latency, order, profile, .. } = self;
        let loss = f64::from(self.loss) / 100.0;
        let duplicate = f64::from(self.duplicate) / 100.0;
        write!(
            file,
            r#"{{
  "name": "storm", "seed": {seed}, "nodes": {nodes}, "protocol": {protocol},
  "network": {{ "latency": {latency}, "loss": {loss}, "duplicate": {duplicate}, "order": "{order}" }}, "profile": "{profile}",
  "workload": {{ "{workload}": {{ "rate": 20, "time_limit": "{LIMIT}ms" }} }},{}
  "faults": [{}],
  "settle": "40s"
}}
"#,
            operations,
            faults.join(",\n    ")
        )
        .unwrap();
        file
    }
}

fn run_file(protocol: &str, file: &str) -> Summary {
    run_for(built_in(protocol), file)
}

fn runner(cases: u32) -> TestRunner {
    let seed = std::env::var("RUMORMILL_SEED").ok().and_then(|seed| seed.parse().ok()).unwrap_or(1);
    let config = ProptestConfig {
        cases,
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(seed),
        ..ProptestConfig::default()
    };
    TestRunner::new(config)
}

/// Returns whether a fault affected a message, a request or an answer.
fn had_effect(summary: &Summary) -> bool {
    let counters = summary.counters;
    let dropped = counters.lost + counters.cut + counters.down + counters.requests_dropped;
    dropped + counters.held + counters.duplicated > 0
        || summary
            .metric("spread_to_100")
            .is_some_and(|spread| spread != Metric::Span(rumormill::time::Span::ZERO))
}

#[test]
#[ignore = "slow without the optimiser"]
fn every_protocol_converges_after_any_storm() {
    for row in built_ins() {
        assert_converges(row.name, fault_tolerant_settings(row.name), row.workload, row.name);
    }
}

#[test]
fn flood_converges_with_every_overlay_and_with_batches() {
    for (knobs, case) in [
        (r#"{ "batch": "150ms" }"#, "flood-batch"),
        (r#"{ "overlay": "star" }"#, "flood-star"),
        (r#"{ "overlay": "star", "hub_batch": "380ms", "retry": "300ms" }"#, "flood-hub"),
        (r#"{ "overlay": { "tree": 4 }, "batch": "20ms" }"#, "flood-tree"),
        (r#"{ "overlay": { "tree": 1 } }"#, "flood-line"),
    ] {
        assert_converges("flood", knobs, "broadcast", case);
    }
}

/// Runs storms over a protocol with these settings.
/// The storm that breaks it is stored in a file named after the case.
fn assert_converges(name: &str, knobs: &str, workload: &str, case: &str) {
    let cases = Cell::new(0_u32);
    let acting = Cell::new(0_u32);
    let protocol = format!(r#"{{ "{name}": {knobs} }}"#);
    let storms = choose_size(4, 60, 1_000) as u32;
    let result = runner(storms).run(&storm(), |storm| {
        let summary = run_file(name, &storm.file(&protocol, workload));
        if storm.could_affect(&summary) {
            cases.set(cases.get() + 1);
            acting.set(acting.get() + u32::from(had_effect(&summary)));
        }

        let texts: Vec<&str> = summary.problems.iter().map(|problem| problem.text.as_str()).collect();
        prop_assert!(
            matches!(summary.verdict, Verdict::Pass | Verdict::Unknown),
            "{texts:?} {:#?}",
            summary.stories
        );
        Ok(())
    });

    if let Err(TestError::Fail(why, storm)) = &result {
        let folder = root().join("failures");
        let path = folder.join(format!("convergence-{case}.json"));
        std::fs::create_dir_all(&folder).unwrap();
        std::fs::write(&path, storm.file(&protocol, workload)).unwrap();
        panic!("{case} does not converge: {why}\nreplay: cargo run -- run {}", path.display());
    }

    result.unwrap();
    assert!(
        cases.get() * 2 >= storms && acting.get() * 10 >= cases.get() * 9,
        "{case}: {} of {} storms got in the way",
        acting.get(),
        cases.get()
    );
}

/// The property can fail: without repair it often does.
#[test]
fn without_repair_gossip_does_not_always_converge() {
    assert!(count_failures("gossip", r#"{ "gossip": { "anti_entropy": null } }"#) >= 1);
}

#[test]
fn flood_without_retries_does_not_always_converge() {
    assert!(count_failures("flood", r#"{ "flood": { "retry": null } }"#) >= choose_size(3, 10, 10) as u32);
}

/// Returns how many of 100 storms break a protocol.
fn count_failures(name: &str, protocol: &str) -> u32 {
    let failures = Cell::new(0_u32);
    let ran = runner(choose_size(30, 100, 100) as u32).run(&storm(), |storm| {
        let summary = run_file(name, &storm.file(protocol, "broadcast"));
        failures.set(failures.get() + u32::from(summary.verdict == Verdict::Fail));
        Ok(())
    });
    ran.unwrap();
    failures.get()
}
