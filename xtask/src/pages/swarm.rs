//! How many seeds each nemesis needs to find ten bugs in Raft: the table of
//! docs/measurements/bugs.md#random-faults. The node without a bug must not fail.

use std::fmt::Write as _;

use bugs::raft::{BUGS, Bug, Raft};
use rayon::prelude::*;
use rumormill::run::{of, read};
use rumormill::workload::Verdict;
use serde_json::{Value, json};

use super::{Generated, Scale};

const HEADER: &str = "| bug | plain, 10 s | plain, 1 s | plain, 0.1 s | swarm | reactive | both |\n|---|---|---|---|---|---|---|\n";

pub(super) fn generate(scale: Scale) -> Generated {
    let plain =
        |interval| json!({ "kinds": ["partition", "crash", "pause", "flaky", "slow"], "interval": interval });
    let reactive = |kinds: &[&str]| json!({ "kinds": kinds, "interval": "1s" });
    let nemeses = [
        plain("10s"),
        plain("1s"),
        plain("100ms"),
        json!({ "kinds": ["swarm"] }),
        reactive(&["reactive"]),
        reactive(&["reactive", "swarm"]),
    ];

    let row = |bug| nemeses.each_ref().map(|nemesis| run_seeds(bug, nemesis, scale.seeds(1_000)));

    let mut table = HEADER.to_owned();
    for (bug, description) in BUGS {
        let cells = row(Some(bug)).map(|verdicts| {
            match verdicts.iter().position(|verdict| *verdict == Verdict::Fail) {
                Some(first) => format!("{} / {}", count(&verdicts, Verdict::Fail), first + 1),
                None => "not found".to_owned(),
            }
        });
        _ = writeln!(table, "| {description} | {} |", cells.join(" | "));
    }

    let correct =
        row(None).map(|verdicts| (count(&verdicts, Verdict::Fail), count(&verdicts, Verdict::Unknown)));
    let cells = correct.map(|(failed, unknown)| format!("{failed} fail, {unknown} unknown"));
    _ = writeln!(table, "| no bug | {} |", cells.join(" | "));

    let missed_goals = correct.iter().map(|(failed, _)| failed).sum();
    Generated { missed_goals, ..Generated::from_section("measurements/bugs.md", "swarm", &table) }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raft_without_a_bug_survives_the_faults_for_storage() {
        let kinds = ["crash-all", "kill-all", "crash-in-sync", "kill-in-sync", "slow-sync", "partition"];
        let verdicts = run_seeds(None, &json!({ "kinds": kinds, "interval": "1s", "delay": "1s" }), 20);
        assert_eq!(count(&verdicts, Verdict::Pass), 20);
    }
}
