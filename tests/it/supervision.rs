//! Handlers that print, loop, overflow their stack or are not deterministic, in commands and in tests.

use rumormill::cluster::{Cluster, secs};
use rumormill::run::assert_seeds_pass;
use support::{CommandOutput, Workspace, assert_says, choose_cases, example, fixed_command};

#[path = "../fixtures/unruly.rs"]
mod unruly;

use unruly::Unruly;

const SHORT_LIMIT: (&str, &str) = ("RUMORMILL_HANDLER_LIMIT", "200ms");

fn scenario(does: &str, on: &str) -> String {
    format!(
        r#"{{ "name": "s", "seed": 3, "nodes": 2, "protocol": {{ "unruly": {{ "does": "{does}", "on": "{on}" }} }},
              "network": {{ "latency": "10ms" }}, "workload": {{ "echo": {{ "rate": 10.0, "time_limit": "2s" }} }} }}"#
    )
}

fn workspace(does: &str, on: &str) -> Workspace {
    Workspace::with("s.json", scenario(does, on))
}

fn run(workspace: &Workspace, line: &str) -> CommandOutput {
    let mut command = fixed_command(example("odd_nodes"));
    command.current_dir(workspace.path("")).envs([SHORT_LIMIT]).args(line.split(' '));
    CommandOutput::new(command.output().unwrap())
}

/// Runs the command in the row `rerun` of a report.
fn rerun(workspace: &Workspace, output: &CommandOutput) -> CommandOutput {
    let row = output.stdout.lines().find(|line| line.trim_start().starts_with("rerun")).unwrap();
    run(workspace, row.rsplit_once("odd_nodes").unwrap().1.split_once(' ').unwrap().1)
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_handler_may_print() {
    let workspace = workspace("print", "timer");
    for line in [
        "run s.json",
        "replay s.json",
        "sweep s.json --seeds 0..4 --jobs 2",
        "hunt s.json --seeds 0..8 --jobs 2",
    ] {
        assert_says(&run(&workspace, line), 0, &["a line of the handler"]);
    }
}

#[test]
fn a_loop_ends_every_command() {
    let workspace = workspace("loop", "message");
    for line in choose_cases(
        2,
        [
            "run s.json",
            "replay s.json",
            "view s.json",
            "why s.json",
            "shrink s.json",
            "regress s.json",
            "sweep s.json --seeds 3..4",
            "test -w echo -p unruly:does=loop,on=message --node-count 2 --seed 3",
        ],
    ) {
        let parts = ["handler does not return · seed 3", "n1 was handling the message `ping 7` from n0"];
        assert_says(&run(&workspace, line), 1, &parts);
    }
}

#[test]
fn a_loop_is_a_failure_of_a_stored_hunt_and_of_its_merge() {
    let workspace = workspace("loop", "restart");
    assert_says(&run(&workspace, "hunt s.json --seeds 0..100 --jobs 1 --shard 1/1 --out part"), 1, &[]);
    let merged = run(&workspace, "merge part --out whole");
    assert_says(
        &merged,
        1,
        &["handler does not return", "n1 was handling its restart", "whole/failures/s-seed-"],
    );
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_loop_in_the_start_of_the_first_node_is_stored_too() {
    let workspace = workspace("loop", "start");
    assert_says(
        &run(&workspace, r#"hunt s.json --set absent=["n0"] --seed 0 --shard 1/1 --out part"#),
        1,
        &[],
    );
    assert_says(&run(&workspace, "merge part --out whole"), 1, &["n1 was handling its start"]);
}

#[test]
fn a_run_that_uses_up_its_events_names_the_message() {
    let output = run(&workspace("flood", "timer"), "run s.json --set max_events=5000");
    assert_says(&output, 1, &["max_events = 5000", "mostly sending `ping`"]);
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_search_saves_the_faults_that_lead_to_a_loop() {
    let workspace = workspace("loop", "restart");
    assert_says(&run(&workspace, "run s.json"), 0, &[]);
    for line in ["hunt s.json --seeds 0..100 --jobs 2", "explore s.json --kinds crash"] {
        let output = run(&workspace, line);
        assert_says(&output, 1, &["n1 was handling its restart"]);
        assert_eq!(rerun(&workspace, &output).stdout, output.stdout);
    }
}

#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow without the optimiser"]
fn a_handler_that_waits_for_the_lock_of_a_starved_job_is_not_blamed() {
    if support::skip_without(&["taskset", "nice"]) {
        return;
    }

    // One job loops with the lock of stdout, for which the other waits. They get a thirtieth of one core.
    let output = workspace("loop", "message").shell(&format!(
        "core=$(taskset -cp $$ | sed 's/.*[ ,-]//')
         taskset -c $core sh -c 'while kill -0 $PPID; do :; done' > /dev/null 2>&1 &
         RUMORMILL_HANDLER_LIMIT=50ms taskset -c $core nice -n 15 '{}' sweep s.json --seeds 0..2 --jobs 2",
        example("odd_nodes").display()
    ));

    assert_says(&output, 1, &["the message `ping 7` from n0", "did not return within 50ms of CPU time"]);
}

#[test]
fn a_loop_is_a_failure_in_json_and_in_junit() {
    let workspace = workspace("loop", "request");
    let output = run(&workspace, "hunt s.json --seeds 0..2 --json --junit out.xml");
    assert_says(&output, 1, &["the request `echo"]);
    assert_eq!(output.json()["verdict"], "fail");
    assert!(workspace.read("out.xml").contains("<failure"));
}

#[cfg(target_os = "linux")]
#[test]
fn a_stack_overflow_names_its_run() {
    let workspace = workspace("recurse", "timer");
    for line in ["run s.json", "sweep s.json --seeds 3..6 --jobs 1"] {
        assert_says(
            &run(&workspace, line),
            1,
            &["stack overflow · seed 3", "n1 was handling the timer `Wake` at 0.100 s"],
        );
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_stack_overflow_in_a_test_names_its_seed() {
    let output = run_in_own_process(|| assert_seeds_pass::<Unruly>(&scenario("recurse", "start"), 5..9));
    assert_says(&output, 101, &["seed 5: n1 was handling its start", "overflowed its stack"]);
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
fn an_exit_fails_a_command_and_a_test() {
    let output = run_in_own_process(|| assert_seeds_pass::<Unruly>(&scenario("exit", "timer"), 5..9));
    assert_says(&output, 101, &["seed 5: n1 was handling the timer", "`process::exit`"]);

    let workspace = workspace("exit", "request");
    for line in ["run s.json", "hunt s.json --seeds 0..4 --jobs 2"] {
        assert_says(&run(&workspace, line), 1, &["exit · seed", "n1 was handling the request"]);
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_handler_that_waits_does_not_fail() {
    assert_says(&run(&workspace("sleep", "timer"), "run s.json"), 0, &["PASS"]);
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_storm_of_zero_timers_names_its_node() {
    assert_says(
        &run(&workspace("wake", "timer"), "run s.json --json"),
        1,
        &["livelock", "n1 was handling a timer"],
    );
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_hunt_reports_a_node_that_is_not_deterministic() {
    let workspace = Workspace::new();
    let output = run(&workspace, "hunt -w broadcast -p drifter --nemesis pause --seeds 5..8 --budget 0s");
    for output in [&output, &rerun(&workspace, &output)] {
        assert_says(output, 3, &["the node is not deterministic", "two runs of seed 5 differ", "mark"]);
    }
}

#[test]
fn only_an_unoptimised_hunt_names_the_faster_command() {
    let output = run(&workspace("", ""), "hunt s.json --seed 0");
    let has_advice =
        output.stderr.contains("cargo run --release --example odd_nodes -- hunt s.json --seed 0");
    assert_eq!(has_advice, !rumormill_engine::IS_OPTIMISED, "{output:?}");
}

/// Runs `body` as the present test of a new process.
#[expect(clippy::disallowed_methods, reason = "the thread has the name of the test")]
fn run_in_own_process(body: fn()) -> CommandOutput {
    if std::env::var_os("IS_CHILD_TEST").is_some() {
        body();
        std::process::exit(0);
    }
    let workspace = Workspace::new();
    let mut command = fixed_command(std::env::current_exe().unwrap());
    command.current_dir(workspace.path("")).envs([SHORT_LIMIT, ("IS_CHILD_TEST", "1")]);
    let output = command
        .args(["--exact", std::thread::current().name().unwrap(), "--include-ignored"])
        .output()
        .unwrap();
    CommandOutput::new(output)
}

#[test]
fn a_loop_ends_the_test_of_a_cluster() {
    let output = run_in_own_process(|| {
        Cluster::<Unruly>::from_scenario(&scenario("loop", "timer")).start().run_for(secs(1))
    });
    assert_says(
        &output,
        101,
        &["seed 3: n1 was handling a timer at 0.100 s", "a_loop_ends_the_test_of_a_cluster"],
    );
}

#[test]
fn a_loop_ends_a_test_of_seeds() {
    let output = run_in_own_process(|| assert_seeds_pass::<Unruly>(&scenario("loop", "timer"), 5..9));
    assert_says(&output, 101, &["seed 5: n1 was handling the timer `Wake`", "  saved   "]);
    assert_says(&output, 101, &["ping round 7", "handler does not return  ✗"]);
}
