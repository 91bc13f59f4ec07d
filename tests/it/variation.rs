//! Varied settings and rare paths of a Rust node: who draws them, and what saved and shrunk failures keep.

use rumormill::cluster::Cluster;
use rumormill::protocol::gossip::Gossip;
use rumormill::run::{explicit, of, read};
use rumormill::scenario::Scenario;
use rumormill::workload::Verdict;
use rumormill::workload::echo::{Request, Response};
use serde_json::{Value, json};
use support::{CommandOutput, Workspace, assert_says, choose_cases, example, fixed_command, with_input};

#[path = "../fixtures/cached_echo.rs"]
mod cached_echo;

use cached_echo::CachedEcho;

fn to_text(settings: Value) -> String {
    let workload = json!({ "echo": { "rate": 10.0, "time_limit": "2s" } });
    json!({ "name": "x", "nodes": 2, "protocol": { "cached-echo": settings }, "workload": workload })
        .to_string()
}

fn to_scenario(settings: Value) -> Scenario {
    read(of::<CachedEcho>(), "x", &to_text(settings)).unwrap()
}

fn run_in(workspace: &Workspace, line: &str) -> CommandOutput {
    let mut command = fixed_command(example("odd_nodes"));
    CommandOutput::new(command.current_dir(workspace.path(".")).args(line.split(' ')).output().unwrap())
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_hunt_draws_both_and_names_only_what_the_failure_needs() {
    // The bug needs the last value in one list, and the first in the other.
    for (sizes, needed) in choose_cases(1, [([8, 4, 1], 1), ([13, 4, 8], 13)]) {
        let settings =
            json!({ "cache": { "size": { "@vary": sizes } }, "retries": { "@vary": [0, 1, 2, 3] } });
        let workspace = Workspace::with("x.json", to_text(settings));
        let hunt = run_in(&workspace, "hunt x.json --seeds 0..200 --fail-fast --json").json();
        let failure = &hunt["failures"][0];
        assert_eq!(
            failure["needs"],
            json!([format!("cache.size={needed}"), "the rare path `evict`"]),
            "{hunt}"
        );

        let file = failure["file"].as_str().unwrap();
        let saved: Value = serde_json::from_str(&workspace.read(file)).unwrap();
        assert_eq!(saved["protocol"]["cached-echo"]["@rare_paths"], json!({ "evict": 1.0 }));
        let rerun = run_in(&workspace, &format!("run {file}"));
        assert_says(&rerun, 1, &["FAIL", &format!("cache.size={needed} · retries=0"), "evict (1 time)"]);
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_setting_is_not_needed_if_another_value_only_shifts_the_timing() {
    // A greater fanout saves the value with some seeds, but only anti-entropy does so with all.
    let settings = json!({ "anti_entropy": { "@vary": [null, "200ms"] }, "fanout": { "@vary": [1, 2] } });
    let scenario = json!({
        "name": "x", "nodes": 3, "topology": "total", "protocol": { "gossip": settings }, "network": { "loss": 0.3 },
        "settle": "5s", "workload": { "broadcast": { "time_limit": "1ms" } },
        "operations": [{ "at": "0s", "node": "n0", "request": { "type": "broadcast", "message": 1 } }],
    });
    let workspace = Workspace::with("x.json", scenario.to_string());
    let code = |seed: u64, set: &str| run_in(&workspace, &format!("run x.json --seed {seed}{set}")).code;
    let seed = (0..200)
        .find(|seed| code(*seed, "") == 1 && code(*seed, " --set protocol.gossip.fanout=2") == 0)
        .unwrap();

    let shrunk = run_in(&workspace, &format!("shrink x.json --seed {seed} --budget 0s --json")).json();
    assert_eq!(shrunk["search"]["needs"], json!(["anti_entropy=null"]), "{shrunk}");

    // The first run uses up this budget, so nothing is tested, and nothing is claimed.
    let late = run_in(&workspace, &format!("shrink x.json --seed {seed} --budget 1us --json")).json();
    assert!(late["search"]["needs"] == json!([]) && late["search"]["is_minimal"] == false, "{late}");
}

#[test]
fn a_scenario_with_its_draws_written_out_has_the_same_run() {
    let protocol = of::<CachedEcho>();
    let template =
        to_scenario(json!({ "cache": { "size": { "@vary": [8, 1, 13] } }, "@rare_paths": "random" }));

    let mut failures = 0;
    for seed in 0..40 {
        let drawn = Scenario { seed, ..template.clone() };
        let text = explicit(protocol, &drawn).to_concise_json();
        assert!(text.contains("@drawn") && !text.contains(r#""@rare_paths": "random""#), "{text}");

        let summary = protocol.run(&drawn, None, None);
        assert_eq!(protocol.run(&read(protocol, "x", &text).unwrap(), None, None).digest, summary.digest);
        failures += u32::from(summary.verdict == Verdict::Fail);
    }

    assert!((3..25).contains(&failures), "{failures}");
}

#[test]
fn a_drawn_value_gives_the_run_of_the_plain_one() {
    let digest = |fanout: Value, seed: u64| {
        let scenario = json!({
            "name": "x", "nodes": 5, "seed": seed, "protocol": { "gossip": { "fanout": fanout } },
            "workload": { "broadcast": { "time_limit": "2s" } },
        });
        of::<Gossip>().run(&read(of::<Gossip>(), "x", &scenario.to_string()).unwrap(), None, None).digest
    };

    let find_drawn = |seed| {
        let varied = digest(json!({ "@vary": [1, 3] }), seed);
        [1, 3].into_iter().find(|fanout| digest(json!(fanout), seed) == varied).unwrap()
    };
    let drawn: Vec<_> = (0..10).map(find_drawn).collect();
    assert!(drawn.contains(&1) && drawn.contains(&3), "{drawn:?}");
}

#[test]
fn plain_runs_and_served_nodes_take_no_rare_path() {
    let plain = to_scenario(json!({ "cache": { "size": 1 } }));
    for seed in 0..20 {
        assert_eq!(
            of::<CachedEcho>().run(&Scenario { seed, ..plain.clone() }, None, None).verdict,
            Verdict::Pass
        );
    }

    let init =
        r#"{"src":"c0","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0"]}}"#;
    let echo = r#"{"src":"c1","dest":"n0","body":{"type":"echo","msg_id":2,"echo":"x"}}"#;
    let input = format!("{init}\n{}", format!("{echo}\n").repeat(50));
    let served = with_input(fixed_command(example("odd_nodes")).args(["serve", "cached-echo"]), &input);
    assert_eq!(String::from_utf8_lossy(&served.stdout).matches("echo_ok").count(), 50);
    assert!(!String::from_utf8_lossy(&served.stderr).contains("rare path"));
}

#[test]
fn a_test_can_force_a_path_even_one_that_a_loop_retries() {
    let builder = Cluster::<CachedEcho>::new(1).rare_path("evict", 1.0).rare_path("retry", 1.0);
    let config = serde_json::from_value(json!({ "cache": { "size": 1 } })).unwrap();
    let mut cluster = builder.config(&config).start();
    let Response::EchoOk { echo } = cluster.call(0, Request::Echo { echo: 5.into() }).unwrap();
    assert_eq!(echo, rumormill::Value::from(-1));
    assert_eq!(cluster.judge().verdict, Verdict::Fail);
}

#[test]
fn a_pass_names_the_rare_paths_that_it_has_not_tried() {
    let workspace = Workspace::with("x.json", to_text(json!({})));
    for line in [
        "run x.json",
        "test -w echo -p cached-echo --time-limit 1 --seeds 0..3",
        "explore x.json --deviations 1 --kinds pause",
    ] {
        assert_says(&run_in(&workspace, line), 0, &["the rare paths `evict`, `retry`"]);
    }

    workspace.write("x.json", to_text(json!({ "@rare_paths": "random" })));
    assert!(!run_in(&workspace, "run x.json").stdout.contains("not tried"));
}

#[test]
fn the_longest_list_of_values_is_accepted() {
    let scenario = to_scenario(json!({ "retries": { "@vary": (0..20_000).collect::<Vec<_>>() } }));
    assert!(scenario.to_concise_json().contains("19999"));
}

#[test]
fn a_misspelt_path_gets_a_warning() {
    let summary = of::<CachedEcho>().run(&to_scenario(json!({ "@rare_paths": { "evcit": 1 } })), None, None);
    assert_eq!(summary.warnings, ["no node asked for the rare path `evcit`; did you mean `evict`?"]);
}

#[test]
fn invalid_lists_are_rejected_before_any_run() {
    let many = json!({ "@vary": (0..200).collect::<Vec<_>>() });
    for (settings, expected) in [
        (json!({ "retries": { "@vary": [1, 2, "x"] } }), "protocol.cached-echo.retries: "),
        (json!({ "retries": { "@vary": [] } }), "retries.@vary: write a list"),
        (json!({ "@vary": { "retries": [1, 2] } }), "in place of a setting"),
        (json!({ "retries": { "@vary": [1], "@drawn": 2 } }), "not in the list"),
        (json!({ "retry": { "@vary": [1] } }), "unknown key `retry`"),
        (json!({ "retries": many, "cache": { "size": many } }), "list fewer values"),
        (json!({ "retries": { "vary": [1] } }), "the key for a list of values is `@vary`"),
        (json!({ "rare_paths": "random" }), "the key for rare paths is `@rare_paths`"),
        (json!({ "@rare_paths": true }), "write \"random\""),
        (json!({ "@rare_paths": { "evict": 2 } }), "@rare_paths.evict: "),
    ] {
        let error = read(of::<CachedEcho>(), "x", &to_text(settings)).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_saved_failure_whose_rare_path_or_setting_is_gone_has_no_verdict() {
    let cases = [
        (json!({ "@rare_paths": { "evict": 1 }, "cache": { "capacity": 8 } }), 0, "1 saved failure passes"),
        (json!({ "@rare_paths": { "drop": 1 } }), 2, "no node asks for its rare path `drop`"),
        (json!({ "tries": 3 }), 2, "has no setting `tries`"),
        (json!({ "cache": { "slots": 1 } }), 2, "has no setting `cache.slots`"),
        (
            json!({ "cache": { "slots": { "@vary": [8, 1], "@drawn": 1 } } }),
            2,
            "has no setting `cache.slots`",
        ),
    ];
    for (settings, code, words) in cases {
        let mut file: Value = serde_json::from_str(&to_text(settings)).unwrap();
        file["operations"] = json!([{ "at": "1ms", "node": "n0", "request": { "type": "echo", "echo": 1 } }]);
        let workspace = Workspace::with("x.json", file.to_string());
        assert_says(&run_in(&workspace, "regress x.json --neighbours 3"), code, &[words]);
    }
}
