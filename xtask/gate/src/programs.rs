//! Stages that test nodes as processes.

use rayon::prelude::*;

use super::{Outcome, built, command, output};
use crate::root;

/// Each built-in protocol with its workload.
const PROTOCOLS: [(&str, &str); 12] = [
    ("gossip", "broadcast"),
    ("flood", "broadcast"),
    ("relay", "broadcast"),
    ("echo", "echo"),
    ("unique-ids", "unique-ids"),
    ("g-set", "g-set"),
    ("g-counter", "g-counter"),
    ("pn-counter", "pn-counter"),
    ("kv-g-counter", "g-counter"),
    ("txn-list-append", "txn-list-append"),
    ("log", "kafka"),
    ("caspaxos", "lin-kv"),
];

/// The page whose commands solve the challenges of Gossip Glomers.
const GLOMERS: &str = "docs/guides/glomers.md";

pub(super) fn test_in_real_time() -> Outcome {
    const LOAD: &str = "--rate 20 --time-limit 6 --settle 3";
    const FAULTS: &str = "--latency 10 --nemesis-interval 1 --nemesis";
    let mut tests = vec![
        format!("-w broadcast {LOAD} {FAULTS} partition,pause --bin examples/broadcast.py"),
        format!("-w broadcast {LOAD} --node-count 25 --latency 100 --bin rumormill -- serve flood"),
    ];
    for (protocol, workload) in PROTOCOLS {
        tests.push(format!(
            "-w {workload} {LOAD} {FAULTS} partition,pause --bin rumormill -- serve {protocol}"
        ));
        // A node that forgets its promises can vote twice.
        if protocol != "caspaxos" {
            tests.push(format!("-w {workload} {LOAD} {FAULTS} wipe --bin rumormill -- serve {protocol}"));
        }
    }
    // These mostly wait.
    // But Python needs the processor while it starts, and a node that answers `init` late fails.
    Ok(run_tests(&tests, tests.len())? + &run_tests(&glomers_tests()?, 6)?)
}

/// Returns the options of each challenge on the page, with less time, load and nodes.
fn glomers_tests() -> Result<Vec<String>, String> {
    let page =
        std::fs::read_to_string(root().join(GLOMERS)).map_err(|error| format!("{GLOMERS}: {error}"))?;
    let mut tests = Vec::new();
    for line in page.lines().filter_map(|line| line.trim().strip_prefix("rumormill test ")) {
        if !line.contains("--bin examples/glomers/") || line.contains("--seeds") {
            continue;
        }
        let mut words: Vec<&str> = line.split(' ').collect();
        for index in 1..words.len() {
            words[index] = match (words[index - 1], words[index]) {
                ("--time-limit", _) => "3 --settle 3",
                ("--rate", "1000") => "100",
                ("--node-count", "25") => "9",
                (_, word) => word,
            };
        }
        tests.push(words.join(" "));
    }
    if tests.len() < 14 {
        return Err(format!("{GLOMERS} has commands for only {} of the 14 challenges", tests.len()));
    }
    Ok(tests)
}

pub(super) fn test_in_virtual_time() -> Outcome {
    const OPTIONS: &str = "--virtual --rate 10 --time-limit 20 --nemesis partition --seeds 0..5";
    // The latency is half of what this node waits between two retries.
    let mut tests =
        vec![format!("-w broadcast {OPTIONS} --latency 100 --bin tests/fixtures/asyncio_broadcast.py")];
    for (workload, name) in
        [("broadcast", "broadcast"), ("g-counter", "counter"), ("unique-ids", "unique_ids")]
    {
        tests.push(format!("-w {workload} {OPTIONS} --latency 100 --bin contrib/nodes/python/{name}.py"));
        tests.push(format!("-w {workload} {OPTIONS} --latency 100 --bin contrib/nodes/javascript/{name}.js"));
        // This counter asks seq-kv several times before it answers, and clients wait for 5 s.
        tests.push(format!("-w {workload} {OPTIONS} --latency 50 --bin examples/glomers/{name}.py"));
    }
    let passed = run_tests(&tests, 3)?;
    let mut languages = "c rust go threads asyncio polling ruby node java erlang".to_owned();
    if output(command("dotnet").arg("--version")).is_ok() {
        languages += " dotnet";
    }
    let (plain, with_sockets) =
        rayon::join(|| compare_runs(&languages, 2), || compare_runs("memberlist tokio udp", 10));
    Ok(passed + &plain? + &with_sockets?)
}

/// Checks that each of these unchanged programs has one digest in several runs.
fn compare_runs(nodes: &str, runs: u32) -> Outcome {
    let mut script = command(root().join("tests/fixtures/unchanged/try.sh"));
    output(
        script
            .env("RUMORMILL", built("rumormill"))
            // With sockets, runs before and after midnight would differ.
            .env("RUMORMILL_TEST_MODE", "1")
            .env("RUNS", runs.to_string())
            .arg("0")
            .args(nodes.split(' ')),
    )
}

/// Runs `rumormill test` with each line of options, `jobs` at a time.
/// The word `rumormill` stands for the program's path.
fn run_tests(tests: &[String], jobs: usize) -> Outcome {
    let program = built("rumormill");
    let run = |options: &String| {
        let words = options
            .split(' ')
            .map(|word| if word == "rumormill" { program.as_os_str() } else { word.as_ref() });
        output(command(&program).arg("test").args(words)).map(|_| format!("PASS {options}\n"))
    };
    let pool =
        rayon::ThreadPoolBuilder::new().num_threads(jobs).build().map_err(|error| error.to_string())?;
    pool.install(|| tests.par_iter().with_max_len(1).map(run).collect())
}
