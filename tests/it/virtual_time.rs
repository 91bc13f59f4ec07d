//! What programs see in virtual time: the clock, random numbers, and their child processes.

use crate::program::{CommandOutput, TRACING, Workspace, skip_without};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures");

/// Tests a Python program of tests/fixtures under `broadcast`, with two nodes, and with these further options.
fn broadcast(options: &str, program: &str) -> CommandOutput {
    Workspace::new().shell(&format!(
        "exec \"$RUMORMILL\" test -w broadcast --node-count 2 --topology total --latency 5 --rate 5 --time-limit 1 --virtual \
         {options} --bin python3 -- \"{FIXTURES}\"/{program}"
    ))
}

/// The clock stands still while a node computes, and moves by the number of reads while a node waits for it. Neither depends on the machine.
#[test]
fn virtual_time_ignores_cpu_time() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let sent = |case: &str| {
        let output = broadcast("--log-net-send", &format!("reads_clock.py {case}"));
        assert_eq!(output.code, 0, "{output:?}");
        let lines = output.stderr.lines().filter(|line| line.contains("\"tell\"")).map(str::to_owned);
        lines.collect::<Vec<_>>()
    };
    let computes = sent("computes");
    assert!(
        !computes.is_empty() && computes.iter().all(|line| line.contains("\"took\": 0.0,")),
        "{computes:?}"
    );
    let waits = sent("waits");
    assert!(!waits.is_empty() && waits.iter().all(|line| line.contains("\"took\": 0.02")), "{waits:?}");
    assert_eq!(waits, sent("waits"));
}
