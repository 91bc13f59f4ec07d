//! What the nemesis and `load_ranges` draw: outages of all nodes, a delay before the first fault, and
//! settings of the load.

use std::collections::BTreeSet;

use rumormill::run::{explicit, read};
use rumormill::scenario::Scenario;
use rumormill::sim::fault::Fault;
use rumormill::time::{Span, Time};
use rumormill::workload::{FaultClass, Verdict};
use serde_json::{Value, json};
use support::{Workspace, built_in, built_ins, choose_size, fault_tolerant_settings};

/// Returns the faults that a nemesis draws for three nodes in 10 s.
fn draw(nemesis: &Value, seed: u64) -> Vec<Fault> {
    let scenario = json!({ "name": "x", "seed": seed, "nodes": 3, "protocol": { "echo": {} }, "workload": { "echo": {} }, "nemesis": nemesis });
    let scenario = read(built_in("echo"), "x.json", &scenario.to_string()).unwrap();
    scenario.drawn_faults(Span::from_secs(10))
}

#[test]
#[ignore = "slow without the optimiser"]
fn every_protocol_survives_the_outage_of_all_nodes() {
    for entry in built_ins().iter().filter(|entry| entry.survives.contains(&FaultClass::Crash)) {
        let text = format!(
            r#"{{ "name": "outage", "nodes": 5, "protocol": {{ "{}": {} }}, "network": {{ "latency": "10ms" }},
                 "workload": {{ "{}": {{ "rate": 20, "time_limit": "10s" }} }}, "nemesis": {{ "kinds": ["crash-all", "kill-all"] }} }}"#,
            entry.name,
            fault_tolerant_settings(entry.name),
            entry.workload
        );

        let scenario = read(entry.protocol, "outage.json", &text).unwrap();
        for seed in 0..choose_size(1, 3, 50) {
            let summary = entry.protocol.run(&Scenario { seed, ..scenario.clone() }, None, None);
            assert_eq!(summary.verdict, Verdict::Pass, "{}, seed {seed}: {:?}", entry.name, summary.problems);
            assert!(summary.counters.crashes >= 10 && summary.counters.crashes % 5 == 0);
        }
    }
}

#[test]
fn no_fault_begins_before_the_delay_or_after_the_storm() {
    let storm = Time::ZERO + Span::from_secs(4)..Time::ZERO + Span::from_secs(10);
    for kinds in
        [json!(["partition", "stall", "crash-all"]), json!(["swarm"]), json!(["swarm", "kill-in-sync"])]
    {
        for seed in 0..20 {
            let faults = draw(&json!({ "kinds": kinds, "interval": "1s", "delay": "4s" }), seed);
            assert!(!faults.is_empty() && faults.iter().all(|fault| storm.contains(&fault.at)), "{faults:?}");
        }
    }
}

#[test]
fn a_swarm_draws_from_the_listed_kinds_and_keeps_to_max_faults() {
    let kinds = ["swarm", "crash", "kill-all", "crash-in-sync", "slow-sync", "stall", "pause-clients"];
    let mut names = BTreeSet::new();
    for seed in 0..50 {
        let faults = draw(&json!({ "kinds": kinds, "max_faults": 16 }), seed);
        assert!(faults.iter().filter(|fault| fault.fault.name() == "crash").count() <= 32, "seed {seed}");
        names.extend(faults.iter().map(|fault| fault.fault.name()));
    }

    assert_eq!(
        names.into_iter().collect::<Vec<_>>(),
        ["aimed", "crash", "disk", "kill", "pause_clients", "stall"]
    );
}

#[test]
fn each_seed_draws_its_load_and_the_saved_scenario_has_the_values() {
    let protocol = built_in("txn-list-append");
    let text = r#"{ "name": "varied", "nodes": 2, "protocol": { "txn-list-append": {} }, "workload": { "txn-list-append": { "time_limit": "1s" } },
                    "load_ranges": { "concurrency": [2, 4], "rate": [5, 50], "key_count": [1, 3] } }"#;
    let scenario = read(protocol, "varied.json", text).unwrap();
    let mut clients = BTreeSet::new();
    let mut keys = BTreeSet::new();
    for seed in 0..30 {
        let varied = Scenario { seed, ..scenario.clone() };
        let saved = explicit(protocol, &varied);
        assert!(saved.load_ranges.is_none());
        assert_eq!(protocol.run(&saved, None, None).digest, protocol.run(&varied, None, None).digest);
        clients.extend(saved.concurrency);
        keys.extend(serde_json::from_str::<Value>(&saved.workload.config.0).unwrap()["key_count"].as_u64());
    }

    assert_eq!(
        (clients.into_iter().collect::<Vec<_>>(), keys.into_iter().collect::<Vec<_>>()),
        (vec![2, 3, 4], vec![1, 2, 3])
    );
}

#[test]
fn vary_leaves_what_options_set() {
    let output = Workspace::new()
        .run_verbose("test -w txn-list-append --time-limit 1 --vary-load --key-count 2".split(' '));
    assert!(output.contains("varied concurrency") && output.contains("max_txn_length"), "{output:?}");
    assert!(!output.contains("key_count"), "{output:?}");
}

#[test]
fn impossible_settings_are_explained() {
    for (options, error) in [
        ("-w echo --set load_ranges.key_count=[1,4]", "the workload echo has no such setting"),
        ("-w txn-list-append --set load_ranges.key_count=[1,40]", "write a number from 1 to 32"),
        ("-w echo --set load_ranges.rate=[9,3]", "write the least value and then the greatest"),
        ("-w echo --nemesis crash --nemesis-delay 60", "leaves no time for faults"),
        ("-w echo --nemesis crash --set nemesis.max_faults=3", "no effect without the kind"),
    ] {
        let output = Workspace::new().run(format!("test {options}").split(' '));
        let stderr = output.stderr.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(output.code == 65 && stderr.contains(error), "{output:?}");
    }
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
#[ignore = "slow without the optimiser"]
fn a_program_that_answers_before_its_sync_fails_and_a_right_one_survives_the_swarm() {
    use support::{TRACING, skip_without};
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    let node = support::root().join("tests/fixtures/synced_set.py");
    let test = |options: &str, argument: &str| {
        workspace.shell(&format!(
            "\"$RUMORMILL\" test -w g-set --virtual --disk --node-count 1 --time-limit 2 --settle 1 --rate 20 {options} --bin python3 -- -S \"{}\" {argument}",
            node.display()
        ))
    };

    let early = test("--nemesis crash-in-sync", "early");
    assert!(early.code == 1 && early.contains("n0 crashes during a sync"), "{early:?}");

    for options in ["--nemesis crash-in-sync,slow-sync", "--nemesis kill-all --timeout 0.5ms --verbose"] {
        let right = test(options, "");
        assert!(right.code != 1 && !right.contains("but clients time out"), "{right:?}");
        assert!(right.code == 0 || options.contains("--timeout"), "{right:?}");
    }

    let alone = test("--nemesis swarm --seeds 0..6", "");
    assert!(alone.code == 0 && !alone.contains("only one node"), "{alone:?}");

    test("--nemesis crash --nemesis-interval 0.1 --save saved.json", "");
    let saved: Value = serde_json::from_str(&workspace.read("saved.json")).unwrap();
    let first: Fault = serde_json::from_value(saved["faults"][0].clone()).unwrap();
    assert!(first.at >= Time::ZERO + Span::from_millis(500), "by default, a quarter of the load comes first");
}
