//! The first panic of a run is its failure, whatever destructors do afterwards.

use std::panic::{AssertUnwindSafe, catch_unwind};

use rumormill::cluster::Cluster;
use rumormill::driver::Driver;
use rumormill::run::assert_seeds_pass;
use rumormill::solo::Solo;
use rumormill::time::Time;
use rumormill::workload::echo::Request;
use rumormill::{Members, NodeId};
use support::{CommandOutput, Workspace, assert_says, choose_cases, example, fixed_command};

#[path = "../fixtures/poisoned.rs"]
mod poisoned;

use poisoned::{Config, Poisoned};

fn scenario(on: &str, then: &str) -> String {
    format!(
        r#"{{ "name": "s", "seed": 3, "nodes": 2, "protocol": {{ "poisoned": {{ "on": "{on}", "then": "{then}" }} }},
              "workload": {{ "echo": {{ "rate": 10.0, "time_limit": "1s" }} }} }}"#
    )
}

/// Runs a command that must report the first panic.
#[track_caller]
fn assert_reported(on: &str, then: &str, line: &str) -> CommandOutput {
    let workspace = Workspace::with("s.json", scenario(on, then));
    let mut command = fixed_command(example("odd_nodes"));
    command.current_dir(workspace.path("")).env("RUMORMILL_HANDLER_LIMIT", "200ms").args(line.split(' '));

    let output = CommandOutput::new(command.output().unwrap());
    let place = format!("poisoned.rs:{}:", Poisoned::FIRST_PANIC_LINE);
    assert!(
        output.code <= 1 && output.contains(&place) && output.contains("the first panic"),
        "{line}: {output:?}"
    );
    output
}

#[test]
fn commands_ignore_the_panic_of_a_destructor_after_that_of_a_handler() {
    for (on, line) in [
        ("request", "run s.json"),
        ("request", "replay s.json"),
        ("request", "shrink s.json"),
        ("request", "sweep s.json --seeds 0..2"),
        ("request after restart", "hunt s.json --seeds 0..100 --jobs 1 --fail-fast"),
        ("request after restart", "explore s.json --kinds crash"),
    ] {
        let output = assert_reported(on, "panic", line);
        assert!(!output.contains("the second panic"), "{output:?}");
    }
}

#[test]
fn a_panic_that_a_destructor_catches_does_not_change_the_line() {
    assert_reported("start", "catch", "run s.json");
}

#[test]
fn the_first_panic_may_be_that_of_a_destructor() {
    for line in ["run s.json", "hunt s.json --seeds 0..2 --jobs 1 --fail-fast"] {
        assert_says(&assert_reported("drop", "", line), 1, &["handling the end of the run"]);
    }
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow without the optimiser"]
fn a_destructor_that_aborts_or_loops_does_not_hide_the_panic() {
    for (on, then) in choose_cases(1, [("start", "panic"), ("request", "panic panic"), ("request", "loop")]) {
        assert_says(&assert_reported(on, then, "run s.json"), 1, &["panic · seed 3"]);
    }
}

#[test]
fn a_test_fails_with_the_first_panic() {
    fn assert_fails(test: impl FnOnce()) {
        let panic = catch_unwind(AssertUnwindSafe(test)).unwrap_err();
        let text = format!("{:?} {:?}", panic.downcast_ref::<&str>(), panic.downcast_ref::<String>());
        assert!(text.contains("first") && !text.contains("second panic"), "{text}");
    }

    for (on, then) in [("request", "panic"), ("drop", "")] {
        let config = Config { on: on.to_owned(), then: then.to_owned() };
        let request = Request::Echo { echo: 0.into() };
        assert_fails(|| assert_seeds_pass::<Poisoned>(&scenario(on, then), 0..1));
        assert_fails(|| _ = Cluster::<Poisoned>::new(2).config(&config).start().call(0, request.clone()));
        assert_fails(|| _ = Solo::<Poisoned>::new(config.clone(), NodeId(0), 1, 0).request(request.clone()));
        assert_fails(|| {
            let mut driver =
                Driver::<Poisoned>::start(config, false, NodeId(0), Members::all(1), 0, Time::ZERO);
            driver.request(0, request, Time::ZERO);
        });
    }
}
