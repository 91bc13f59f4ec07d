//! The request rate. In the profile "maelstrom" and in real time clients form a closed loop, so slow nodes
//! get requests only as fast as they answer.

use std::collections::{BTreeMap, BTreeSet};

use rumormill::NodeId;
use rumormill::Value;
use rumormill::id::ClientId;
use rumormill::node::{Call, Context, Node};
use rumormill::run::{Summary, explicit, of, read};
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::{Span, Time};
use rumormill::workload::unique_ids::{Request, Response, UniqueIds};
use rumormill::workload::{Metric, Verdict};
use serde::{Deserialize, Serialize};
use support::{BASIC_TRACING, CommandOutput, Workspace, choose_cases, few_or_many, root, skip_without};

/// A correct node that answers each request after a delay, and handles any number of requests at once.
struct Slow {
    calls: BTreeMap<u64, Call>,
    asked: u64,
}

#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
struct Config {
    answers_after: Span,
}

impl Default for Config {
    fn default() -> Config {
        Config { answers_after: Span::from_millis(10) }
    }
}

impl Node for Slow {
    type Config = Config;
    type Workload = UniqueIds;
    type Message = ();
    type Timer = u64;
    type Durable = ();

    fn start(_: &Config, (): (), ctx: &mut Context<'_, Slow>) -> Slow {
        Slow { calls: BTreeMap::new(), asked: ctx.rng().next_word() >> 20 }
    }

    fn on_request(&mut self, _: Request, call: Call, ctx: &mut Context<'_, Slow>) {
        self.asked += 1;
        self.calls.insert(self.asked, call);
        ctx.set_timer(self.asked, ctx.config().answers_after);
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Slow>) {}

    fn on_timer(&mut self, asked: u64, ctx: &mut Context<'_, Slow>) {
        if let Some(call) = self.calls.remove(&asked) {
            let id = Value::parse(&format!("\"{}-{asked}\"", ctx.me()));
            ctx.reply(call, Response::GenerateOk { id: id.unwrap() });
        }
    }
}

/// Tracks which clients wait for an answer.
#[derive(Default)]
struct Waiting {
    now: BTreeSet<ClientId>,
    most: usize,
    timed_out: BTreeSet<ClientId>,
    last: Time,
}

impl Observer for Waiting {
    fn see(&mut self, at: Time, record: &TraceEvent<'_>) {
        match record {
            TraceEvent::Invoke(_, client, ..) => {
                assert!(self.now.insert(*client), "{at}: {client} has two requests open");
                assert!(!self.timed_out.contains(client), "{at}: {client} goes on after a timeout");
                self.most = self.most.max(self.now.len());
                self.last = at;
            }
            TraceEvent::Response(_, client, ..) => _ = self.now.remove(client),
            TraceEvent::TimedOut(_, client, _) => {
                self.now.remove(client);
                self.timed_out.insert(*client);
            }
            _ => {}
        }
    }
}

fn run_slow(answers_after: &str, workers: &str, more: &str) -> (Summary, Waiting) {
    let text = format!(
        r#"{{ "name": "slow", "nodes": 2, "protocol": {{ "slow": {{ "answers_after": "{answers_after}" }} }},
              "profile": "maelstrom", "concurrency": 4,
              "workload": {{ "unique-ids": {{ "rate": 1000, "time_limit": "10s", "workers": "{workers}" }} }}{more} }}"#
    );

    let protocol = of::<Slow>();
    let mut waiting = Waiting::default();
    let scenario = read(protocol, "slow", &text).unwrap_or_else(|misfit| panic!("{misfit}"));
    let summary = protocol.run(&scenario, None, Some(&mut waiting));
    (summary, waiting)
}

#[test]
fn clients_have_one_open_request_and_do_not_catch_up() {
    for workers in ["in_turn", "rotating", "random"] {
        for (answers_after, rate) in [("10ms", 360.0..400.0), ("200ms", 19.0..20.1), ("5.5s", 0.4..0.81)] {
            let (summary, waiting) = run_slow(answers_after, workers, "");
            assert_eq!(waiting.most, 4, "{workers}, {answers_after}");
            assert!(waiting.last < Time::ZERO + Span::from_secs(10), "{workers}, {answers_after}");
            let Some(Metric::Number(reached)) = summary.metric("rate_reached") else {
                panic!("it is a number")
            };

            assert!(rate.contains(&reached), "{workers}, {answers_after}: {reached} requests a second");
            let expected = if answers_after == "5.5s" { Verdict::Unknown } else { Verdict::Pass };
            assert_eq!(summary.verdict, expected, "{workers}, {answers_after}");
        }
    }

    // It is paused for 8 s. Three times, four clients wait for it. Then they all continue.
    let pause = r#", "faults": [{ "at": "1s", "for": "8s", "fault": { "pause": ["n0", "n1"] } }]"#;
    let (_, waiting) = run_slow("10ms", "rotating", pause);
    assert_eq!((waiting.most, waiting.timed_out.len()), (4, 4));
}

#[test]
fn a_closed_loop_run_is_the_same_with_explicit_operations() {
    for (name, workload, knobs) in [
        ("log", "kafka", r#", "assign": 0.1"#),
        ("gossip", "broadcast", ""),
        ("kv-pn-counter", "pn-counter", ""),
        ("txn-rw-register", "txn-rw-register", ""),
    ] {
        for workers in ["in_turn", "rotating", "random"] {
            for seed in 0..few_or_many(3, 50) {
                let text = format!(
                    r#"{{ "name": "closed", "seed": {seed}, "nodes": 3, "protocol": {{ "{name}": {{}} }}, "concurrency": 5,
                          "network": {{ "latency": {{ "exponential": {{ "mean": "20ms" }} }} }}, "settle": "2s", "profile": "maelstrom",
                          "workload": {{ "{workload}": {{ "rate": 200, "time_limit": "5s", "workers": "{workers}"{knobs} }} }},
                          "nemesis": {{ "kinds": ["pause", "crash"], "interval": "1s" }}, "timeout": "500ms" }}"#
                );

                let protocol = support::built_in(name);
                let drawn = read(protocol, "closed", &text).unwrap_or_else(|misfit| panic!("{misfit}"));
                let run = |scenario| protocol.run(scenario, None, None);
                let first = run(&drawn);
                let again = run(&explicit(protocol, &drawn));
                assert_eq!(first.digest, again.digest, "{name}, {workers}, seed {seed}");
                assert!(first.counters.pace.unwrap().all_waited > Span::ZERO, "{name}: clients are busy");
            }
        }
    }
}

/// The workloads that Maelstrom has, too.
#[cfg(unix)]
const WORKLOADS: [&str; 10] = [
    "echo",
    "unique-ids",
    "broadcast",
    "g-set",
    "g-counter",
    "pn-counter",
    "lin-kv",
    "kafka",
    "txn-list-append",
    "txn-rw-register",
];

/// Runs a correct node in Python that takes this long for each answer, at a rate of 1,000.
#[cfg(unix)]
fn slow_program(workload: &str, seconds: &str, more: &[&str]) -> CommandOutput {
    let node = root().join("tests/fixtures/slow_node.py").display().to_string();
    let test = ["test", "-w", workload, "--bin", &node, "--node-count", "2", "--rate", "1000", "--json"];
    let rest = ["--time-limit", "2", "--settle", "1", "--concurrency", "2n"];
    Workspace::new().run_verbose(
        test.into_iter().chain(rest).chain(more.iter().copied()).chain(["--", workload, seconds]),
    )
}

#[cfg(unix)]
fn assert_slow_pass(output: &CommandOutput, case: &str) {
    assert_eq!(output.code, 0, "{case}: {output:?}");
    let report: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
    let load = &report["load"];
    let reached = load["reached"].as_f64().unwrap();
    assert!(load["rate"] == 1000.0 && reached > 1.0 && reached < 200.0, "{case}: {load}");
    assert!(
        load["why"].as_str().unwrap().starts_with("all 4 clients were waiting for answers for "),
        "{case}: {load}"
    );
}

#[test]
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
fn slow_programs_pass_every_workload_in_virtual_time() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }
    for seconds in ["0.01", "0.2"] {
        for workload in WORKLOADS {
            let output = slow_program(workload, seconds, &["--virtual"]);
            assert_slow_pass(&output, &format!("{workload}, {seconds} s"));
        }
    }
}

#[test]
#[cfg(unix)]
#[ignore = "a busy machine changes its result"]
fn slow_programs_pass_in_real_time() {
    if skip_without(&["python3"]) {
        return;
    }

    let check = |workload, seconds| {
        assert_slow_pass(
            &slow_program(workload, seconds, &["--timeout", "600"]),
            &format!("{workload}, {seconds} s"),
        );
    };

    // They mostly wait, so some run in parallel.
    std::thread::scope(|scope| {
        for (workload, seconds) in choose_cases(
            1,
            [("unique-ids", "0.01"), ("lin-kv", "0.01"), ("broadcast", "0.2"), ("kafka", "0.2")],
        ) {
            scope.spawn(move || check(workload, seconds));
        }
    });
}

#[test]
fn a_rate_of_0_sends_no_requests() {
    let test = ["test", "-w", "echo", "--rate", "0", "--time-limit", "2", "--profile", "maelstrom"];
    let output = Workspace::new().run_verbose(test);
    assert!(
        output.code == 2
            && output.contains("clients sent no requests")
            && output.contains("load            none"),
        "{output:?}"
    );
}

#[test]
fn clients_of_lin_kv_wait_as_long_as_in_maelstrom() {
    let timeout = |profile: &str, latency: &str, more: &str| {
        let text = format!(
            r#"{{ "name": "x", "nodes": 3, "profile": "{profile}", "protocol": {{ "caspaxos": {{}} }}, "workload": {{ "lin-kv": {{}} }},
                  "network": {{ "latency": {latency} }}{more} }}"#
        );

        let protocol = support::built_in("caspaxos");
        let scenario = read(protocol, "x", &text).unwrap();
        assert_eq!(read(protocol, "x", &scenario.to_concise_json()).unwrap().timeout, scenario.timeout);
        scenario.timeout.to_string()
    };

    assert_eq!(timeout("maelstrom", r#""50ms""#, ""), "1s");
    assert_eq!(timeout("maelstrom", r#"{ "uniform": { "min": "0s", "max": "600ms" } }"#, ""), "3s");
    assert_eq!(timeout("maelstrom", r#""50ms""#, r#", "timeout": "5s""#), "5s");
    assert_eq!(timeout("ideal", r#""50ms""#, ""), "5s");

    let workspace = Workspace::new();
    let saved = |words: &str| {
        let words = format!("test --time-limit 1 --latency 200 --save s.json {words}");
        let ran = workspace.run_verbose(words.split(' '));
        assert!([0, 2].contains(&ran.code), "{ran:?}");
        workspace.read("s.json").contains(r#""timeout": "2s""#)
    };

    assert!(saved("-w lin-kv") && !saved("-w lin-kv --timeout 5") && !saved("-w broadcast"));
}
