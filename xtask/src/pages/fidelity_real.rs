//! The simulator compared with real processes that have the same settings.
//!
//! The nodes are served by the program `rumormill` that lies in the same folder as this one.

use std::fmt::Write as _;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use rumormill::protocol::all;
use rumormill::run::{Summary, read};
use rumormill::scenario::Scenario;
use rumormill::time::Span;
use rumormill::workload::{Metric, Verdict};
use rumormill_cli::registry::ProtocolEntry;
use rumormill_programs::process::{Guard, Logs, Program, Wire};

use super::{Generated, Scale, committed, section};

const SEEDS: u64 = 20;
const REAL_RUNS: u64 = 3;

struct Row {
    name: &'static str,
    protocol: &'static str,
    knobs: &'static [(&'static str, &'static str)],
    workload: &'static str,
    topology: &'static str,
    faults: &'static str,
}

const CUT: &str = r#"[{ "at": "3s", "for": "4s", "fault": { "partition": [["n0..n11"], ["rest"]] } }]"#;

const ROWS: [Row; 8] = [
    Row {
        name: "flood, grid",
        protocol: "flood",
        knobs: &[],
        workload: "broadcast",
        topology: "grid",
        faults: "[]",
    },
    Row {
        name: "flood, star that batches for 300 ms",
        protocol: "flood",
        knobs: &[("overlay", "\"star\""), ("batch", "\"300ms\"")],
        workload: "broadcast",
        topology: "grid",
        faults: "[]",
    },
    Row {
        name: "flood, tree4 that batches for 100 ms",
        protocol: "flood",
        knobs: &[("overlay", "{\"tree\": 4}"), ("batch", "\"100ms\"")],
        workload: "broadcast",
        topology: "grid",
        faults: "[]",
    },
    Row {
        name: "flood, grid, cut in two",
        protocol: "flood",
        knobs: &[],
        workload: "broadcast",
        topology: "grid",
        faults: CUT,
    },
    Row {
        name: "gossip, cut in two",
        protocol: "gossip",
        knobs: &[],
        workload: "broadcast",
        topology: "grid",
        faults: CUT,
    },
    Row {
        name: "g-set, cut in two",
        protocol: "g-set",
        knobs: &[],
        workload: "g-set",
        topology: "grid",
        faults: CUT,
    },
    Row {
        name: "pn-counter, cut in two",
        protocol: "pn-counter",
        knobs: &[],
        workload: "pn-counter",
        topology: "grid",
        faults: CUT,
    },
    Row {
        name: "g-counter, cut in two",
        protocol: "g-counter",
        knobs: &[],
        workload: "g-counter",
        topology: "grid",
        faults: CUT,
    },
];

/// What is compared, if there is any: messages per operation, and stable latencies in milliseconds.
const FIGURES: [&str; 5] =
    ["msgs_per_op", "stable_latency_p50", "stable_latency_p95", "stable_latency_p99", "stable_latency_max"];

impl Row {
    fn named(&self) -> ProtocolEntry {
        *all().find(self.protocol).expect("the protocol is in the registry")
    }

    fn scenario(&self, seed: u64, scale: Scale) -> Scenario {
        let knobs: Vec<String> =
            self.knobs.iter().map(|(key, value)| format!("\"{key}\": {value}")).collect();
        let Row { protocol, workload, topology, faults, .. } = self;
        let (nodes, time_limit, settle) = scale.choose((25, "20s", "5s"), (3, "300ms", "1s"));
        let text = format!(
            r#"{{ "name": "fidelity", "seed": {seed}, "nodes": {nodes}, "protocol": {{ "{protocol}": {{ {} }} }},
                  "topology": "{topology}", "network": {{ "latency": {{ "constant": "100ms" }} }},
                  "workload": {{ "{workload}": {{ "rate": 100, "time_limit": "{time_limit}" }} }}, "faults": {faults}, "settle": "{settle}" }}"#,
            knobs.join(", ")
        );

        read(self.named().protocol, "a row", &text).expect("it is a scenario")
    }

    fn simulated(&self, scale: Scale) -> Vec<Summary> {
        (0..scale.seeds(SEEDS))
            .map(|seed| self.named().protocol.run(&self.scenario(seed, scale), None, None))
            .collect()
    }

    fn real(&self, path: &Path, scale: Scale) -> Vec<Summary> {
        let judge = self.named().judge;
        let mut args = vec!["serve".to_owned(), self.protocol.to_owned(), "--memory".to_owned()];
        args.extend(
            self.knobs.iter().flat_map(|(key, value)| ["--set".to_owned(), format!("{key}={value}")]),
        );

        let logs = Logs::Nowhere;
        let guard = Guard::Nobody;
        let wire = Wire::default();
        let program = Program { path: path.into(), args, logs, guard, wire };
        let one = |seed| {
            let scenario = self.scenario(seed, scale);
            let setup = judge.setup(&scenario);
            let ended =
                rumormill_programs::process::run(setup, judge, &program, &AtomicBool::new(false), None);
            let ended = ended.expect("the program can be started");
            judge.judged(&scenario, ended.seen, ended.problems, Span::ZERO)
        };

        (0..scale.seeds(REAL_RUNS)).map(one).collect()
    }
}

fn figures(summaries: &[Summary], name: &str) -> Vec<f64> {
    let figure = |summary: &Summary| match summary.metric(name)? {
        Metric::Number(number) => Some(number),
        Metric::Span(span) => Some(span.as_millis() as f64),
        Metric::Count(_) | Metric::Never | Metric::None => None,
    };
    summaries.iter().filter_map(figure).collect()
}

fn mean(figures: &[f64]) -> f64 {
    figures.iter().sum::<f64>() / figures.len() as f64
}

pub(super) fn generate(scale: Scale) -> Generated {
    let program = std::env::current_exe().expect("a program has a path").with_file_name("rumormill");
    assert!(program.exists(), "this page runs rumormill, which `cargo build --profile long` builds");
    let mut page = String::new();
    let mut missed = 0;
    _ = writeln!(
        page,
        "## Compared with real processes\n\n\
         Clients send 100 requests a second to 25 nodes for 20 s, and wait 5 s before the final reads. Each \
         message takes 100 ms. \"Cut in two\" means that from 3 s to 7 s, the nodes n0 to\n\
         n11 cannot reach the other nodes. Latencies are in milliseconds.\n\n\
         | column | |\n|---|---|\n\
         | simulated | the mean of {SEEDS} seeds, with the minimum and the maximum in brackets |\n\
         | real | the minimum and the maximum of {REAL_RUNS} runs of `rumormill serve`, as processes in real time |\n\
         | result | *met*: the two means differ by at most three times the range of the real runs. *close*: they differ by more, but by at most 3 % for messages and 5 % for latencies |\n\n\
         | row | figure | simulated | real | result |\n|---|---|---|---|---|"
    );

    for row in scale.choose(&ROWS[..], &ROWS[..1]) {
        let simulated = row.simulated(scale);
        let real = row.real(&program, scale);
        let passed = simulated.iter().chain(&real).filter(|summary| summary.verdict == Verdict::Pass).count();
        missed += u32::from(passed < simulated.len() + real.len());
        _ = writeln!(
            page,
            "| {} | passed | {} of {} | {} of {} | |",
            row.name,
            simulated.iter().filter(|it| it.verdict == Verdict::Pass).count(),
            simulated.len(),
            real.iter().filter(|it| it.verdict == Verdict::Pass).count(),
            real.len()
        );

        for name in FIGURES {
            let ours = figures(&simulated, name);
            let theirs = figures(&real, name);
            if ours.is_empty() || theirs.is_empty() {
                continue;
            }

            let (least, most) =
                theirs.iter().fold((f64::MAX, f64::MIN), |(a, b), it| (a.min(*it), b.max(*it)));
            let share = if name == "msgs_per_op" { 0.03 } else { 0.05 };
            let apart = (mean(&ours) - mean(&theirs)).abs();
            let word = match apart {
                _ if apart <= 3.0 * (most - least) => "met",
                _ if apart <= share * mean(&theirs) => "close",
                _ => "MISSED",
            };
            missed += u32::from(word == "MISSED");

            let mut told = String::new();
            let ends = ours.iter().fold((f64::MAX, f64::MIN), |(a, b), it| (a.min(*it), b.max(*it)));
            _ = write!(
                told,
                "| | {name} | {:.2} ({:.2} to {:.2}) | {least:.2} to {most:.2} |",
                mean(&ours),
                ends.0,
                ends.1
            );

            _ = writeln!(page, "{told} {word} |");
        }
    }

    _ = writeln!(
        page,
        "\nReal messages take a few tenths of a millisecond longer, because they pass through two pipes and \
         two threads as JSON. So a value that passes seven or eight\n\
         nodes arrives 2 to 4 ms later, and later still on a busy machine."
    );

    let page = section::replace(&committed("xtask/results/fidelity.md"), "fidelity-real", &page);
    Generated { missed_goals: missed as usize, ..Generated::new("xtask/results/fidelity.md", page) }
}
