//! Tests and commands make one search: the same scenario gets the same plan and the same verdict from both.

use std::collections::BTreeMap;
use std::panic::catch_unwind;

use rumormill::node::{Call, Context, Node};
use rumormill::protocol::gossip::Gossip;
use rumormill::run::{assert_all_fixed, assert_fixed, assert_seeds_pass, of, read};
use rumormill::strategy::{Budget, storms};
use rumormill::workload::Verdict;
use rumormill::workload::g_set::{GSet, Request, Response};
use rumormill::{NodeId, ValueSet};
use rumormill_engine::scenario::document::Document;
use rumormill_search::plan::loads::find_open_settings;
use rumormill_search::plan::{Plan, run_scripts};
use serde_json::{Value, json};
use support::{CommandOutput, Workspace, assert_says, choose_cases, fixed_command};

/// Gossip loses values unless it has an interval for `anti_entropy`.
fn to_storm(anti_entropy: Value) -> Value {
    json!({
        "name": "storm", "nodes": 3, "protocol": { "gossip": { "anti_entropy": anti_entropy } },
        "network": { "latency": { "exponential": { "mean": "5ms" } } },
        "workload": { "broadcast": {} },
        "nemesis": { "kinds": ["reactive", "swarm", "partition", "crash", "pause", "long-outage"] }
    })
}

#[test]
fn a_seed_has_the_same_case_in_a_test_and_in_a_hunt() {
    let mut fixed = to_storm(json!("1s"));
    fixed["tolerates"] = json!(1);
    fixed["workload"]["broadcast"] = json!({ "rate": 8.0, "time_limit": "4s" });

    // Without an interval, the hunt would also count the run that measures a failover, because that fails.
    let mut broken = to_storm(Value::Null);
    broken["nemesis"]["interval"] = json!("1s");

    for storm in choose_cases(1, [to_storm(json!("1s")), broken, fixed]) {
        let text = storm.to_string();
        let scenario = read(of::<Gossip>(), "x", &text).unwrap();
        let plan = Plan::new(
            of::<Gossip>(),
            &scenario,
            find_open_settings(&Document::parse("", &text).unwrap(), &scenario),
        );

        let mut strategies = BTreeMap::<_, u64>::new();
        let mut walk_count = 0;
        let mut failed_count = 0;
        for mut case in (0..6).map(|seed| plan.draw_with_focused_runs(seed)) {
            *strategies.entry(case.strategy.name()).or_default() += 1;
            walk_count += case.walk_count;
            let summary = run_scripts(of::<Gossip>(), &mut case.scenario, case.scripts);
            failed_count += u64::from(summary.verdict == Verdict::Fail);
        }

        let output =
            Workspace::with("x.json", &text).run("hunt x.json --seeds 0..6 --budget 0s --json".split(' '));
        let hunt: Value = serde_json::from_str(&output.stdout).unwrap();
        assert_eq!(strategies.len(), 4);
        assert_eq!(
            json!([hunt["strategies"], hunt["reached"]["walks"], hunt["failed_runs"]]),
            json!([strategies, walk_count, failed_count]),
            "{text}"
        );
    }
}

#[test]
fn a_saved_failure_whose_fault_now_misses_the_bug_fails_both() {
    let text = json!({
        "name": "missed", "nodes": 2, "protocol": { "gossip": { "anti_entropy": null } },
        "network": { "latency": { "constant": "1ms" } },
        "workload": { "broadcast": { "time_limit": "1s" } },
        "operations": [{ "at": "100ms", "client": 0, "node": "n0", "request": { "type": "broadcast", "message": 1 } }],
        "faults": [{ "at": "105ms", "for": "10ms", "fault": { "crash": ["n1"] } }]
    })
    .to_string();

    let workspace = Workspace::with("x.json", &text);
    assert_says(&workspace.run(["run", "x.json"]), 0, &[]);
    assert_says(&workspace.run(["regress", "x.json"]), 1, &["with other timing"]);

    let message = *catch_unwind(|| assert_fixed::<Gossip>(&text)).unwrap_err().downcast::<String>().unwrap();
    assert!(
        message.starts_with("FAIL  n0 acknowledged") && message.contains("with other timing"),
        "{message}"
    );
}

#[test]
fn a_named_loss_follows_a_message_that_is_now_sent_much_later() {
    let file = json!({
        "name": "late", "nodes": 2, "protocol": { "flood": { "retry": null, "batch": "3s" } },
        "workload": { "broadcast": { "time_limit": "200ms" } },
        "operations": [{ "at": "0s", "client": 0, "node": "n0", "request": { "type": "broadcast", "message": 1 } }],
        "deviations": [{ "lose": { "from": "n0", "to": "n1", "at": "100ms" } }]
    });
    let output = Workspace::with("x.json", file.to_string()).run(["regress", "x.json"]);
    assert_says(&output, 1, &["with other timing"]);
}

/// It sends each value to its peer as often as its first setting says, and never again.
/// It panics if a value arrives more often than its second setting says.
struct Repeater(ValueSet, Vec<rumormill::Value>);

#[derive(Clone, Debug, Hash, serde::Serialize, serde::Deserialize)]
enum Message {
    Tell { value: rumormill::Value },
}

impl Node for Repeater {
    type Workload = GSet;
    type Config = [usize; 2];
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &[usize; 2], (): (), _: &mut Context<'_, Self>) -> Self {
        Repeater(ValueSet::default(), Vec::new())
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.0.list() });
        };
        for _ in 0..ctx.config()[0] {
            ctx.send_to_peers(1, None, Message::Tell { value: element.clone() });
        }
        self.0.insert(element);
        ctx.reply(call, Response::AddOk);
    }

    fn on_message(&mut self, _: NodeId, Message::Tell { value }: Message, ctx: &mut Context<'_, Self>) {
        assert!(self.1.iter().filter(|earlier| **earlier == value).count() < ctx.config()[1]);
        self.1.push(value.clone());
        self.0.insert(value);
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

/// Returns the shrunk failure of a repeater on this network.
fn shrink_repeater(config: Value, network: Value) -> Value {
    let scenario = json!({
        "name": "rates", "nodes": 2, "protocol": { "repeater": config }, "network": network,
        "workload": { "g-set": { "rate": 20.0, "time_limit": "1s" } }
    });
    let panic = catch_unwind(|| assert_seeds_pass::<Repeater>(&scenario.to_string(), 0..3)).unwrap_err();
    let message = panic.downcast::<String>().unwrap();
    serde_json::from_str(message.split_once("(r#\"").unwrap().1.split_once("\"#)").unwrap().0).unwrap()
}

#[test]
fn surviving_the_one_named_message_is_no_fix_for_a_rate() {
    for (broken, half_fixed, network, key) in choose_cases(
        1,
        [
            (json!([1, 9]), json!([2, 9]), json!({ "loss": 0.5 }), "loss_rate"),
            (json!([2, 2]), json!([2, 3]), json!({ "duplicate": 0.5, "latency": "5ms" }), "copy_rate"),
        ],
    ) {
        let mut file = shrink_repeater(broken, network);
        file["protocol"]["repeater"] = half_fixed;
        assert!(catch_unwind(|| assert_fixed::<Repeater>(&file.to_string())).is_err(), "{file}");

        assert_eq!(file["found"][key].take(), 0.5, "{file}");
        assert_fixed::<Repeater>(&file.to_string());
    }
}

/// The calls read the environment and the working directory, so they run in a process of their own.
#[test]
fn what_a_property_test_saves_fails_the_test_of_the_folder_until_the_fix() {
    if let Ok(storm) = std::env::var("ONE_SEARCH_STORM") {
        return storms::<Gossip>(&storm).assert_pass_within(Budget::Cases(3));
    }
    if let Ok(folder) = std::env::var("ONE_SEARCH_FOLDER") {
        return assert_all_fixed::<Gossip>(folder);
    }

    let workspace = Workspace::new();
    let run = |variable: &str, value: &str| {
        let name = "one_search::what_a_property_test_saves_fails_the_test_of_the_folder_until_the_fix";
        let mut command = fixed_command(std::env::current_exe().unwrap());
        command
            .args(["--exact", name, "--include-ignored"])
            .env(variable, value)
            .env("PROPTEST_RNG_SEED", "1");
        CommandOutput::new(
            command.env_remove("PROPTEST_CASES").current_dir(workspace.path(".")).output().unwrap(),
        )
    };
    let search = |anti_entropy| run("ONE_SEARCH_STORM", &to_storm(anti_entropy).to_string());
    let retest = |folder| run("ONE_SEARCH_FOLDER", folder);

    assert_says(&search(json!("1s")), 0, &["note: `storm` passed 3 cases with", "does not try skew"]);
    assert_says(&retest("failures"), 0, &["1 passed", "note: failures: there is no saved failure"]);
    assert_says(&retest("failure"), 101, &["nothing is tested"]);

    assert_says(
        &search(Value::Null),
        101,
        &["FAIL", "saved", "assert_all_fixed::<Gossip>(\"failures/Gossip\")"],
    );
    let without_program = retest("failures");
    assert_says(&without_program, 101, &["FAIL", "events", "rumormill view "]);
    assert!(!without_program.contains("cargo run"), "{without_program:?}");

    std::fs::create_dir(workspace.path("src")).unwrap();
    std::fs::write(workspace.path("src/main.rs"), "fn main() { rumormill::cli::main(protocols()) }").unwrap();
    assert_says(&retest("failures"), 101, &["FAIL", "cargo run -- regress"]);

    let path =
        std::fs::read_dir(workspace.path("failures/Gossip/storm")).unwrap().next().unwrap().unwrap().path();
    let mut file: Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    file["protocol"]["gossip"]["anti_entropy"] = json!("1s");
    std::fs::write(&path, file.to_string()).unwrap();
    assert_says(&retest("failures"), 0, &["1 passed"]);

    std::fs::write(&path, "{").unwrap();
    assert_says(&retest("failures"), 101, &["move it out of this folder"]);
}
