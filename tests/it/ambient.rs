//! Nodes with virtual ambient values: first runs that initialise statics, advice, and the date.
//! The package `rumormill-ambient` itself is tested in `examples/libraries/lease`.

use std::panic::{AssertUnwindSafe, catch_unwind};

use proptest::strategy::Strategy as _;
use proptest::test_runner::TestRunner;
use rumormill::cluster::{Cluster, secs};
use rumormill::protocol::gossip::Gossip;
use rumormill::run::{assert_fixed, assert_seeds_pass};
use rumormill::strategy::storms;
use support::{CommandOutput, Workspace, assert_says, capture_notes, choose_cases, example, fixed_command};

#[path = "../fixtures/lazy.rs"]
mod lazy;

use lazy::Lazy;

/// The settings of a node whose static changes in every run.
const DRIFTS: &str = r#""on": "start", "statics": 1000000, "are_shared": true"#;

fn scenario(settings: &str) -> String {
    format!(
        r#"{{ "name": "s", "nodes": 1, "protocol": {{ "lazy": {{ {settings} }} }},
              "workload": {{ "echo": {{ "rate": 10.0, "time_limit": "1s" }} }} }}"#
    )
}

/// Runs a test on a thread that has initialised no static, and returns the message of its panic.
fn find_panic(test: impl FnOnce() + Send) -> Option<String> {
    let catch = || catch_unwind(AssertUnwindSafe(test)).err();
    let panic = std::thread::scope(|scope| scope.spawn(catch).join().unwrap())?;
    Some(*panic.downcast().unwrap())
}

fn run(workspace: &Workspace, line: &str) -> CommandOutput {
    let mut command = fixed_command(example("odd_nodes"));
    command.current_dir(workspace.path("")).args(line.split(' '));
    CommandOutput::new(command.output().unwrap())
}

fn run_with_settings(settings: &str, line: &str) -> CommandOutput {
    run(&Workspace::with("s.json", scenario(settings)), line)
}

fn run_cluster(text: &str) {
    Cluster::<Lazy>::from_scenario(text).start().run_for(secs(1));
}

fn draw_storm(text: &str) {
    storms::<Lazy>(text).new_tree(&mut TestRunner::deterministic()).unwrap();
}

#[test]
fn statics_do_not_hide_a_saved_failure() {
    for statics in [1, 3] {
        let settings = format!(r#""on": "start", "statics": {statics}, "fails": "later""#);
        let message = find_panic(|| assert_fixed::<Lazy>(&scenario(&settings))).unwrap();
        assert!(message.contains("FAIL") && message.contains("a bug at the later use"), "{message}");

        for line in ["run s.json", "replay s.json", "regress s.json --neighbours 0"] {
            assert_says(&run_with_settings(&settings, line), 1, &["a bug at the later use"]);
        }
    }
}

#[test]
fn a_first_run_that_alone_differs_passes_every_check_of_determinism() {
    capture_notes(|| {
        for on in ["start", "request"] {
            let text = &scenario(&format!(r#""on": "{on}", "statics": 1"#));
            assert_eq!(find_panic(|| assert_seeds_pass::<Lazy>(text, 0..1)), None);
            assert_eq!(find_panic(|| draw_storm(text)), None);
            assert_eq!(find_panic(|| run_cluster(text)), None);
        }

        let settings = r#""on": "request", "statics": 1, "are_shared": true"#;
        assert_says(
            &run_with_settings(settings, "run s.json --check-determinism"),
            0,
            &["every event the same"],
        );
    });
}

#[test]
fn a_cluster_reports_a_replay_that_alone_differs() {
    // One of the first starts is that of the first replay. Those before it are discarded, or are the test's.
    let try_use =
        |number| find_panic(|| run_cluster(&scenario(&format!(r#""on": "start", "odd_use": {number}"#))));
    let message = (0..8).find_map(try_use).unwrap();
    assert!(message.contains("the run cannot be repeated"), "{message}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_hunt_discards_the_first_run_that_restarts_a_node_on_each_thread() {
    let line = "hunt s.json --nemesis crash --node-count 3 --time-limit 1 --seeds 0..4 --jobs 2 --budget 0s";
    for settings in [r#""on": "restart", "statics": 1"#, r#""on": "restart", "statics": 1, "fails": "first""#]
    {
        assert_says(&run_with_settings(settings, line), 0, &["PASS"]);
    }
}

#[test]
fn the_failure_of_a_discarded_run_is_a_warning() {
    let settings = r#""on": "request", "statics": 1, "fails": "first""#;
    for line in ["run s.json", "test -w echo -p lazy:on=request,statics=1,fails=first --seeds 0..2 --jobs 1"]
    {
        assert_says(&run_with_settings(settings, line), 0, &["does not repeat", "a bug at the first use"]);
    }
    assert_eq!(find_panic(|| assert_fixed::<Lazy>(&scenario(settings))), None);
}

#[test]
fn explore_discards_a_run_that_initialises_a_static() {
    let settings = r#""on": "restart", "statics": 1, "fails": "first""#;
    assert_says(&run_with_settings(settings, "explore s.json --kinds crash --deviations 1"), 0, &[]);
}

#[test]
fn a_cluster_can_pick_messages_after_a_start_that_initialises_a_static() {
    let pick = |on: &str| {
        let text = scenario(&format!(r#""on": "{on}", "statics": 1"#));
        find_panic(|| {
            let mut cluster = Cluster::<Lazy>::from_scenario(&text).start();
            cluster.run_for(secs(1));
            cluster.pick(|_| true);
        })
    };

    assert!(pick("start").unwrap().starts_with("no such message is in flight"));
    assert!(pick("request").unwrap().contains("Use that static once before the cluster starts"));
}

#[test]
fn a_static_that_changes_is_reported_with_advice_that_fits_the_node() {
    let text = &scenario(DRIFTS);
    let mut messages = vec![
        find_panic(|| assert_seeds_pass::<Lazy>(text, 0..1)).unwrap(),
        find_panic(|| draw_storm(text)).unwrap(),
        find_panic(|| run_cluster(text)).unwrap(),
    ];
    for line in ["run s.json --check-determinism", "hunt s.json --seeds 0..1 --budget 0s"] {
        let output = run_with_settings(DRIFTS, line);
        assert_says(&output, 3, &["NOT DETERMINISTIC"]);
        messages.push(output.in_one_line());
    }

    for message in messages {
        assert!(
            message.contains("a static that changes") && !message.contains("rumormill-ambient"),
            "{message}"
        );
    }

    let line = "test -w broadcast -p drifter --time-limit 1 --check-determinism";
    assert_says(&run(&Workspace::new(), line), 3, &["add the package `rumormill-ambient`"]);
}

/// `rumormill-ambient` panics if they do.
#[test]
fn the_scopes_of_the_simulator_do_not_nest() {
    let line = "test -w echo -p lazy --nemesis crash,wipe,pause --nemesis-interval 100ms --time-limit 2 --html x.html";
    assert_says(&run(&Workspace::new(), line), 0, &["PASS"]);
}

#[test]
fn the_key_and_the_option_set_the_date_in_every_command() {
    let text = scenario(r#""date": "2030-05-17""#);
    let workspace = Workspace::with("s.json", &text);
    workspace.write("dated.json", text.replacen('{', r#"{ "start_date": "2030-05-17","#, 1));
    assert_says(&run(&workspace, "run s.json"), 1, &["the date is missing"]);

    for command in choose_cases(
        2,
        [
            "run FILE --check-determinism",
            "regress FILE --neighbours 2",
            "sweep FILE --seeds 0..2",
            "explore FILE --kinds crash --deviations 1",
            "hunt FILE --nemesis crash --node-count 3 --time-limit 1 --seeds 0..2 --budget 0s",
        ],
    ) {
        for input in ["dated.json", "s.json --start-date 2030-05-17"] {
            assert_says(&run(&workspace, &command.replace("FILE", input)), 0, &[]);
        }
    }

    Cluster::<Lazy>::from_scenario(&text).start_date("2030-05-17").start().run_for(secs(1));
}

#[test]
fn a_saved_failure_keeps_the_date_of_the_option() {
    let workspace = Workspace::new();
    let line = "test -w echo -p lazy --time-limit 1 --start-date 2031-02-03 --save saved.json";
    assert_says(&run(&workspace, line), 1, &["the date is 2031-02-03"]);
    assert_says(&run(&workspace, "run saved.json"), 1, &["the date is 2031-02-03"]);
}

#[test]
fn a_date_that_can_have_no_effect_is_reported() {
    let workspace = Workspace::new();
    let test = |options: &str| run(&workspace, &format!("test -w broadcast --time-limit 1 {options}"));
    assert_says(&test("-p ring --set start_date=2030-05-17"), 0, &["start_date has no effect"]);
    assert_says(&test("-p ring --start-date 2030-05-17"), 64, &["--start-date has no effect"]);
    assert_says(&test("--start-date 2030-05-17 --bin true"), 64, &["has the real date; add --virtual"]);

    let message = find_panic(|| _ = Cluster::<Gossip>::new(1).start_date("2030-05-17")).unwrap();
    assert!(message.starts_with("start_date has no effect"), "{message}");
}
