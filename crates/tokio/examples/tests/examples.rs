//! Each example passes, its planted bug is found, and a seed has one run in tests and in all commands.

use std::panic::catch_unwind;
use std::process::Command;

use async_examples::{gossip, http, raft};
use rumormill::run::{assert_seeds_pass, of, read};
use rumormill::scenario::Scenario;
use rumormill::strategy::storms;
use rumormill::workload::Workload;
use rumormill_tokio::{Async, AsyncNode};

const RAFT: &str = include_str!("../raft.json");
const GOSSIP: &str = include_str!("../gossip.json");
const HTTP: &str = include_str!("../http.json");

#[test]
fn openraft_passes() {
    storms::<Async<raft::Server>>(RAFT).assert_pass(3);
}

#[test]
fn chitchat_passes() {
    storms::<Async<gossip::Member>>(GOSSIP).assert_pass(3);
}

#[test]
fn axum_passes() {
    storms::<Async<http::Counter>>(HTTP).assert_pass(3);
}

/// Asserts that one of many seeds fails with the planted bug, and that its report has this text.
fn assert_bug_is_found<A: AsyncNode<Workload: Workload>>(scenario: &str, expected: &str) {
    let scenario = scenario.replace(r#""bug": false"#, r#""bug": true"#);
    let panic = catch_unwind(|| assert_seeds_pass::<Async<A>>(&scenario, 0..200)).unwrap_err();
    let report = panic.downcast::<String>().unwrap();
    assert!(report.contains(expected), "{report}");
}

#[test]
fn an_unsynced_log_of_openraft_is_found() {
    assert_bug_is_found::<raft::Server>(RAFT, "unsynced write");
}

#[test]
fn a_restart_of_chitchat_without_seeds_is_found() {
    assert_bug_is_found::<gossip::Member>(GOSSIP, "does not list");
}

#[test]
fn an_early_response_of_axum_is_found() {
    assert_bug_is_found::<http::Counter>(HTTP, "unsynced write");
}

fn assert_one_digest<A: AsyncNode<Workload: Workload>>(text: &str) {
    let protocol = of::<Async<A>>();
    let scenario = read(protocol, "storm.json", text).unwrap();
    let digests =
        [0, 1, 2].map(|seed| protocol.run(&Scenario { seed, ..scenario.clone() }, None, None).digest);

    for (line, expected) in [
        ("run storm.json --seed 2 --verbose", &digests[2..]),
        ("replay storm.json --seed 2", &digests[2..]),
        ("view storm.json --seed 2", &digests[2..]),
        ("sweep storm.json --seeds 0..3 --jobs 1 --out out", &digests),
        ("sweep storm.json --seeds 0..3 --jobs 3 --out out", &digests),
    ] {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("storm.json"), text).unwrap();
        let mut command = Command::new(env!("CARGO_BIN_EXE_async-examples"));
        let output = command.current_dir(&folder).args(line.split(' ')).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");

        let file = ["storm.html", "out/runs.jsonl"]
            .iter()
            .find_map(|name| std::fs::read(folder.path().join(name)).ok());
        let result = String::from_utf8(file.unwrap_or(output.stdout)).unwrap();
        assert!(expected.iter().all(|digest| result.contains(&digest.to_string())), "{line}: {expected:?}");
    }
}

#[test]
fn a_seed_has_one_digest_in_tests_and_in_commands_with_any_number_of_jobs() {
    assert_one_digest::<raft::Server>(RAFT);
    assert_one_digest::<gossip::Member>(GOSSIP);
    assert_one_digest::<http::Counter>(HTTP);
}

#[test]
fn a_hunt_of_byte_streams_has_the_faults_of_tcp_with_all_kinds_and_otherwise_names_them() {
    for (kinds, expected) in [("kill", &["reset", "split", "silent-drop"][..]), ("all,-split", &["split"])] {
        let folder = tempfile::tempdir().unwrap();
        let line =
            format!("hunt -p axum --node-count 2 --time-limit 2 --seeds 0..1 --json --nemesis {kinds}");
        let mut command = Command::new(env!("CARGO_BIN_EXE_async-examples"));
        let output = command.current_dir(&folder).args(line.split(' ')).output().unwrap();

        let result: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        let untried = result["not_tried"].to_string();
        for kind in ["reset", "split", "silent-drop"] {
            assert_eq!(untried.contains(kind), expected.contains(&kind), "{kinds}: {untried}");
        }
    }
}
