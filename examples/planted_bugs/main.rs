//! Measures how many seeds each nemesis needs to find ten bugs in Raft, and prints the table of `docs/swarm.md`.
//!
//! `cargo run --release --example planted_bugs -- [SEEDS]`. It exits with 1 if the node without a bug fails.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "it prints a table")]

use std::num::NonZeroU64;
use std::process::ExitCode;

use rayon::prelude::*;
use rumormill::run::{of, read};
use rumormill::workload::Verdict;
use serde_json::{Value, json};

mod raft;

use raft::{BUGS, Bug, Raft};

fn main() -> ExitCode {
    let Ok(seeds) = std::env::args().nth(1).as_deref().unwrap_or("1000").parse::<NonZeroU64>() else {
        eprintln!("usage: planted_bugs [SEEDS], where SEEDS is a number above 0");
        return ExitCode::from(64);
    };
    let plain =
        |interval| json!({ "kinds": ["partition", "crash", "pause", "flaky", "slow"], "interval": interval });
    let nemeses = [plain("10s"), plain("1s"), plain("100ms"), json!({ "kinds": ["swarm"] })];
    let row = |bug| nemeses.each_ref().map(|nemesis| run_seeds(bug, nemesis, seeds.get()));

    println!("| bug | plain, 10 s | plain, 1 s | plain, 0.1 s | swarm |\n|---|---|---|---|---|");
    for (bug, description) in BUGS {
        let cells = row(Some(bug)).map(|verdicts| {
            match verdicts.iter().position(|verdict| *verdict == Verdict::Fail) {
                Some(first) => format!("{} / {}", count(&verdicts, Verdict::Fail), first + 1),
                None => "not found".to_owned(),
            }
        });
        println!("| {description} | {} |", cells.join(" | "));
    }
    let correct =
        row(None).map(|verdicts| (count(&verdicts, Verdict::Fail), count(&verdicts, Verdict::Unknown)));
    let cells = correct.map(|(failed, unknown)| format!("{failed} fail, {unknown} unknown"));
    println!("| no bug | {} |", cells.join(" | "));
    ExitCode::from(u8::from(correct.iter().any(|(failed, _)| *failed > 0)))
}

/// Returns the verdict of each seed, from seed 0.
fn run_seeds(bug: Option<Bug>, nemesis: &Value, seeds: u64) -> Vec<Verdict> {
    let scenario = json!({
        "name": "planted-bug",
        "nodes": 3,
        "protocol": { "raft": { "bug": bug } },
        "network": { "latency": { "exponential": { "mean": "10ms" } } },
        "disk": { "sync": { "exponential": { "mean": "5ms" } } },
        "workload": { "lin-kv": { "rate": 30.0, "time_limit": "10s" } },
        "concurrency": 6,
        "timeout": "1s",
        "nemesis": nemesis,
        "settle": "1s"
    });
    let scenario = read(of::<Raft>(), "the scenario", &scenario.to_string()).expect("the scenario is valid");
    let run = |seed| {
        let mut scenario = scenario.clone();
        scenario.seed = seed;
        of::<Raft>().run(&scenario, None, None).verdict
    };
    (0..seeds).into_par_iter().map(run).collect()
}

fn count(verdicts: &[Verdict], wanted: Verdict) -> usize {
    verdicts.iter().filter(|verdict| **verdict == wanted).count()
}
