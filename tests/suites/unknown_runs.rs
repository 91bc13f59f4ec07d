//! Runs without a verdict: how many of them a search tolerates, and how its report explains the others.

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{RngSeed, TestRunner};
use rumormill::protocol::gossip::Gossip;
use rumormill::run::assert_seeds_pass;
use rumormill::strategy::{Storms, storms};
use rumormill::workload::Verdict;
use support::{CommandOutput, Workspace, assert_says, capture_notes, catch_message, run_odd_nodes};

use crate::first_tries::Connecting;

const NEVER_SERVES: &str = "{}";
/// The faults of a hunt leave some runs of this node without a success.
const SOMETIMES_LATE: &str = r#"{ "connects_in": "250ms" }"#;
/// The faults of a hunt leave most runs of this node without a success.
const MOSTLY_LATE: &str = r#"{ "connects_in": "450ms" }"#;
const LIES: &str = r#"{ "connects_in": "250ms", "lies": true }"#;

const QUOTES: [&str; 3] = [
    r"requests, with error 11: not\u{1b} connected at ",
    r"n0 at 0.000 s: the peer has no \u{7}certificate",
    "waits at",
];

/// The limit on faults turns walks off, which are slow without the optimiser.
const CRASHES: &str = r#"{ "kinds": ["swarm", "crash"], "interval": "300ms", "max_faults": 2 }"#;

fn scenario(settings: &str) -> String {
    // After a crash, a node that never serves would fail the check of recovery.
    let (nemesis, rate) = if settings == NEVER_SERVES { ("null", 10) } else { (CRASHES, 50) };
    format!(
        r#"{{ "name": "late", "nodes": 1, "protocol": {{ "connecting": {settings} }},
              "workload": {{ "echo": {{ "rate": {rate}, "time_limit": "1s" }} }}, "nemesis": {nemesis} }}"#
    )
}

fn hunt(settings: &str, options: &str) -> (Workspace, CommandOutput) {
    let workspace = Workspace::with("late.json", scenario(settings));
    let output = run_odd_nodes(&workspace, &format!("hunt late.json --jobs 1 {options}"), "");
    (workspace, output)
}

/// Runs the command in the row `see it`, and returns its output.
fn see_it(workspace: &Workspace, output: &CommandOutput) -> CommandOutput {
    let (_, arguments) = output.row("see it").split_once(" replay ").unwrap();
    run_odd_nodes(workspace, &format!("replay {arguments}"), "")
}

/// Returns the message with which the usual assertion fails, if it does.
fn test_property(storms: &Storms, cases: u32) -> Option<String> {
    let config = ProptestConfig {
        cases,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Default::default()
    };
    let result = TestRunner::new(config).run(storms, |storm| {
        prop_assert_eq!(storm.run().verdict, Verdict::Pass);
        Ok(())
    });
    result.err().map(|error| error.to_string())
}

#[track_caller]
fn assert_has(message: &str, parts: &[&str]) {
    assert!(parts.iter().all(|part| message.contains(part)), "{message}");
}

#[test]
fn a_hunt_of_a_node_that_never_serves_quotes_it_and_shows_the_run() {
    let (workspace, output) = hunt(NEVER_SERVES, "--seeds 0..5 --out part");
    assert_says(&output, 2, &QUOTES);
    assert!(output.stdout.matches("waits at").count() == 1 && !output.contains("rare"), "{output:?}");
    assert_says(&see_it(&workspace, &output), 2, &["certificate", "UNKNOWN"]);

    std::fs::remove_dir_all(workspace.path("failures")).unwrap();
    let merged = run_odd_nodes(&workspace, "merge part --out all", "");
    std::fs::remove_dir_all(workspace.path("part")).unwrap();
    assert_says(&merged, 2, &QUOTES);
    assert_says(&see_it(&workspace, &merged), 2, &["certificate", "UNKNOWN"]);
}

#[test]
fn single_runs_and_seeds_quote_the_node_too() {
    let workspace = Workspace::with("late.json", scenario(NEVER_SERVES));
    for command in ["run late.json", "test -w echo -p connecting", "test -w echo -p connecting --seeds 0..2"]
    {
        assert_says(&run_odd_nodes(&workspace, command, ""), 2, &[QUOTES[0], "certificate"]);
    }

    let message = catch_message(|| assert_seeds_pass::<Connecting>(&scenario(NEVER_SERVES), 0..2));
    assert_has(&message, &[QUOTES[0], "certificate", "rumormill view "]);
}

#[test]
fn a_hunt_tolerates_some_runs_that_its_faults_leave_without_a_verdict() {
    let (workspace, output) = hunt(SOMETIMES_LATE, "--seeds 0..20 --json");
    assert_says(&output, 0, &[]);
    let result = output.json();
    assert!(
        result["unknown"].as_u64() > Some(1) && result["unknown"] == result["unknown_by_faults"],
        "{result}"
    );
    assert!(!workspace.path("failures").exists());
}

#[test]
fn a_hunt_whose_faults_leave_too_few_verdicts_shows_such_a_run() {
    let (workspace, output) = hunt(MOSTLY_LATE, "--seeds 0..20");
    assert_says(&output, 2, &["the faults left too little to judge in", QUOTES[0]]);
    assert_says(&see_it(&workspace, &output), 2, &["crash", "UNKNOWN"]);
}

#[test]
fn faults_do_not_excuse_runs_that_have_no_verdict_without_them() {
    // One setting connects only after the load has ended.
    let (_, output) = hunt(r#"{ "connects_in": { "@vary": ["1ms", "1ms", "1ms", "2s"] } }"#, "--seeds 0..30");
    assert_says(&output, 2, &["had no verdict for another reason than their faults"]);
}

#[test]
fn a_pass_of_nodes_in_rust_is_thin_until_the_shards_have_a_hundred_runs() {
    let workspace = Workspace::new();
    workspace.write("echo.json", scenario("{ }").replace("connecting", "echo"));
    let hunt = |rest: &str| workspace.run(format!("hunt echo.json --jobs 1 {rest}").split(' '));
    assert_says(
        &hunt("--seeds 0..3 --out first"),
        0,
        &["3 runs · low coverage: fewer than 100 runs", "Hunt for longer"],
    );
    assert_eq!(hunt("--seeds 3..100 --out second --json").json()["thin"], true);

    let merged = workspace.run("merge first second --out all --json".split(' ')).json();
    assert!(merged["verdict"] == "pass" && merged["thin"] == false, "{merged}");
}

#[test]
fn a_property_test_with_walks_draws_again_if_faults_leave_no_verdict() {
    capture_notes(|| {
        // With the last setting, most faults leave no time to serve.
        let text = scenario(r#"{ "connects_in": { "@vary": ["1ms", "2ms", "3ms", "900ms"] } }"#);
        assert_eq!(test_property(&storms::<Connecting>(&text).with_walks(), 30), None);

        // Without walks the same scenario fails, and the message has the reason that shrinking has removed.
        let message = test_property(&storms::<Connecting>(&text), 30).unwrap();
        assert_has(&message, &["had no verdict before it was shrunk", QUOTES[0]]);

        let lying = scenario(LIES).replace(r#", "max_faults": 2"#, "");
        let message = test_property(&storms::<Connecting>(&lying).with_walks(), 30).unwrap();
        assert_has(&message, &["FAIL", "assert_fixed"]);
    });
}

#[test]
fn even_one_case_fails_for_a_node_that_never_serves() {
    capture_notes(|| {
        let message = test_property(&storms::<Connecting>(&scenario(NEVER_SERVES)).with_walks(), 1).unwrap();
        assert_has(&message, &["no run had a verdict", QUOTES[0], "certificate", "rumormill view "]);
    });
}

#[test]
fn even_one_case_fails_if_faults_leave_too_few_verdicts() {
    capture_notes(|| {
        let text = scenario(r#"{ "connects_in": "900ms" }"#);
        let message = test_property(&storms::<Connecting>(&text).with_walks(), 1).unwrap();
        assert_has(&message, &["This test proves nothing", QUOTES[0]]);
    });
}

/// `assert_pass` reads the environment and writes files, so it runs in a process of its own.
#[test]
fn one_call_is_a_whole_property_test() {
    if let Ok(settings) = std::env::var("SETTINGS") {
        storms::<Connecting>(&scenario(&settings)).assert_pass(1);
        return;
    }

    // proptest keeps its seeds beside the source file of the call.
    let workspace = Workspace::new();
    std::fs::create_dir_all(workspace.path("tests/suites")).unwrap();
    workspace.write(file!(), "");

    let run = |settings: &str, cases: &str| {
        let mut command = support::fixed_command(std::env::current_exe().unwrap());
        command.args(["--exact", "unknown_runs::one_call_is_a_whole_property_test"]);
        command.env("SETTINGS", settings).env("PROPTEST_CASES", cases).env("PROPTEST_RNG_SEED", "1");
        CommandOutput::new(command.current_dir(workspace.path(".")).output().unwrap())
    };

    assert_says(&run(SOMETIMES_LATE, "20"), 0, &["1 passed"]);

    // With no cases, only the saved seed is run.
    assert_says(&run(LIES, "0"), 0, &["1 passed"]);
    assert_says(&run(LIES, "20"), 101, &["FAIL", "assert_fixed"]);
    assert!(workspace.path("tests/suites/unknown_runs.proptest-regressions").exists());
    assert_says(&run(LIES, "0"), 101, &["FAIL"]);

    assert_says(&run(NEVER_SERVES, "1"), 101, &["This test proves nothing", "certificate"]);
}

#[test]
fn a_search_does_not_blame_nodes_for_wipes_that_destroy_every_copy() {
    let to_text = |anti_entropy: &str| {
        format!(
            r#"{{ "name": "wipes", "nodes": 3, "protocol": {{ "gossip": {{ "anti_entropy": {anti_entropy} }} }},
                  "workload": {{ "broadcast": {{ "rate": 10.0, "time_limit": "2s" }} }},
                  "nemesis": {{ "kinds": ["swarm", "wipe", "partition"], "interval": "300ms", "max_faults": 6 }} }}"#
        )
    };

    for (anti_entropy, code) in [(r#""1s""#, 0), ("null", 1)] {
        let text = to_text(anti_entropy);
        let hunt = Workspace::with("x.json", &text).run("hunt x.json --seeds 0..40 --budget 0s".split(' '));
        assert_eq!(hunt.code, code, "{hunt:?}");

        let mut runner = TestRunner::deterministic();
        let strategy = storms::<Gossip>(&text).with_walks();
        let mut verdicts = (0..40).map(|_| strategy.new_tree(&mut runner).unwrap().current().run().verdict);
        assert_eq!(verdicts.any(|verdict| verdict == Verdict::Fail), code == 1);
    }
}

#[test]
fn a_hunt_keeps_the_wipes_that_the_scenario_lists() {
    let text = r#"{ "name": "wipes", "nodes": 2, "protocol": { "gossip": {} },
        "workload": { "broadcast": { "rate": 10.0, "time_limit": "2s" } },
        "faults": [{ "at": "1500ms", "for": "10ms", "fault": { "wipe": ["n0", "n1"] } }],
        "nemesis": { "kinds": ["wipe"], "interval": "300ms" } }"#;
    let hunt = Workspace::with("x.json", text).run("hunt x.json --seeds 0..3 --budget 0s".split(' '));
    assert_says(&hunt, 1, &["wipe"]);
}
