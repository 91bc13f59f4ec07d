//! Runs, seeds and hunts count what their judges forgive.

use serde_json::{Value, json};
use support::{Workspace, run_odd_nodes};

/// Returns what a command prints for a scenario that passes.
fn print(command: &str, scenario: &Value) -> String {
    let output = run_odd_nodes(&Workspace::with("s.json", scenario.to_string()), command, "");
    assert_eq!(output.code, 0, "{output:?}");
    output.stdout
}

fn print_json(command: &str, scenario: &Value) -> Value {
    serde_json::from_str(&print(&format!("{command} --json"), scenario)).unwrap()
}

/// Its network may lose a message, and so excuses the end of a connection.
fn reconnecting_channel() -> Value {
    json!({
        "name": "s", "nodes": 2, "protocol": { "datagrams": { "reconnects": true } },
        "workload": { "channel": { "max_size": 20 } }, "network": { "loss": 1e-9 }, "must_answer": false,
    })
}

#[test]
fn a_run_counts_its_ended_connections_and_their_messages() {
    let report = print_json("run s.json", &reconnecting_channel());
    let count = report["figures"]["acknowledged"].as_u64().unwrap() / 3;
    assert_eq!(report["forgiven"], json!({ "ended_connections": count, "undelivered_messages": count }));
    assert!(print("run s.json", &reconnecting_channel()).contains(&format!("{count} ended connections")));
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_hunt_counts_its_walks_and_warns_of_its_run_without_faults() {
    let hunt = print_json("hunt s.json --nemesis pause --seeds 0..4 --jobs 1", &reconnecting_channel());
    assert!(hunt["warnings"].to_string().contains("gave up without a fault"), "{hunt}");

    // The runs themselves lose only a third of their messages.
    let in_runs = hunt["reached"]["requests"].as_u64().unwrap() / 2;
    assert!(hunt["forgiven"]["undelivered_messages"].as_u64().unwrap() > in_runs, "{hunt}");
}

#[test]
fn a_write_that_only_a_wiped_or_gone_node_had_is_counted() {
    for (workload, request) in [
        ("g-set", json!({ "type": "add", "element": 1 })),
        ("g-counter", json!({ "type": "add", "delta": 1 })),
    ] {
        for (kind, length) in [("wipe", "1s"), ("crash", "ever")] {
            let scenario = json!({
                "name": "s", "nodes": 3, "protocol": { workload: {} }, "workload": { workload: {} },
                "operations": [{ "at": "1s", "node": "n0", "request": request }],
                "faults": [
                    { "at": "0s", "for": "3s", "fault": { "partition": [["n0"], ["rest"]] } },
                    { "at": "2s", "for": length, "fault": { kind: ["n0"] } },
                ],
            });
            assert_eq!(print_json("run s.json", &scenario)["forgiven"], json!({ "lost_writes": 1 }));
        }
    }
}
