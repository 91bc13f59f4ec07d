//! Unchanged programs in each language, and the example nodes, in virtual time.

use std::process::Command;

use support::{TRACING, program, root, search_path, skip_without};

use crate::commands::{assert_test_passes, run_checked};

/// Asserts that a node of tests/fixtures/unchanged/try.sh has one digest in several runs.
fn assert_repeats(node: &str, runs: u32, tools: &[&str]) {
    if skip_without(&[&["bash", TRACING], tools].concat()) {
        return;
    }
    // The script keeps the user's variables, which may say where Cargo and Go get packages.
    let mut script = Command::new(root().join("tests/fixtures/unchanged/try.sh"));
    script.env("PATH", search_path()).env("RUMORMILL", program()).env("RUMORMILL_TEST_MODE", "1");
    // The limit is in real time, so it is left to the test runner.
    run_checked(script.env("RUNS", runs.to_string()).env("LIMIT", "0").args(["0", node]));
}

macro_rules! runs_repeat {
    ($($(#[$attribute:meta])* $node:ident: $runs:literal, $tools:expr;)*) => {
        mod runs_repeat {
            $(#[test]
            $(#[$attribute])*
            fn $node() {
                super::assert_repeats(stringify!($node), $runs, &$tools);
            })*
        }
    };
}

runs_repeat! {
    c: 2, ["cc"];
    rust: 2, ["rustc"];
    go: 2, ["go"];
    threads: 2, ["python3"];
    asyncio: 2, ["python3"];
    polling: 2, ["python3"];
    ruby: 2, ["ruby"];
    node: 2, ["node"];
    java: 2, ["javac"];
    erlang: 2, ["erlc"];
    #[ignore = "the gate does not install .NET; `.ci/run thorough` runs it where that is installed"]
    dotnet: 2, [support::DOTNET];
    memberlist: 10, ["go"];
    tokio: 10, ["cargo", "cc"];
    udp: 10, ["python3"];
}

fn assert_survives_partitions(interpreter: &str, workload: &str, latency_ms: u32, node: &str) {
    if skip_without(&[interpreter, TRACING]) {
        return;
    }
    assert_test_passes(&format!(
        "-w {workload} --virtual --rate 10 --time-limit 20 --nemesis partition --seeds 0..5 \
         --latency {latency_ms} --bin $REPOSITORY/{node}"
    ));
}

/// Each workload with the name of its nodes.
const NODES: [(&str, &str); 3] =
    [("broadcast", "broadcast"), ("g-counter", "counter"), ("unique-ids", "unique_ids")];

#[test]
fn a_node_with_asyncio_survives_partitions() {
    // The latency is half of what this node waits between two retries.
    assert_survives_partitions("python3", "broadcast", 100, "tests/fixtures/asyncio_broadcast.py");
}

#[test]
fn the_nodes_of_the_python_library_survive_partitions() {
    for (workload, name) in NODES {
        assert_survives_partitions(
            "python3",
            workload,
            100,
            &format!("examples/contrib/nodes/python/{name}.py"),
        );
    }
}

#[test]
fn the_nodes_of_the_javascript_library_survive_partitions() {
    for (workload, name) in NODES {
        assert_survives_partitions(
            "node",
            workload,
            100,
            &format!("examples/contrib/nodes/javascript/{name}.js"),
        );
    }
}

#[test]
fn the_solutions_of_gossip_glomers_survive_partitions() {
    for (workload, name) in NODES {
        // The counter asks seq-kv several times before it answers, and clients wait for 5 s.
        assert_survives_partitions("python3", workload, 50, &format!("examples/glomers/{name}.py"));
    }
}
