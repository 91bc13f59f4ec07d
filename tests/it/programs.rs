//! One quick test of each feature for programs of the user. `tests/long/` has the whole suites.

use support::{CommandOutput, TRACING, Workspace, assert_says, root, skip_without};

/// A server that stores a line for each of its starts.
const STORE: &str = r#"
time_limit = "3s"
settle = "1s"
[roles.db]
run = 'echo started >> $RUMORMILL_DATA/starts; touch stray; exec sleep 1000'
ready = 'true'
"#;

fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" {arguments}"))
}

/// Returns a folder with a system file, or `None` if the test is skipped.
fn system(text: &str) -> Option<Workspace> {
    (!skip_without(&[TRACING])).then(|| Workspace::with("rumormill.toml", text))
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_stall_finds_a_race_of_threads_and_the_run_repeats() {
    if skip_without(&["cc", TRACING]) {
        return;
    }

    let workspace = Workspace::with("counter.c", include_str!("../fixtures/shared_counter.c"));
    assert_says(&workspace.shell("cc -pthread -o counter counter.c"), 0, &[]);
    let program = "--virtual --bin ./counter";
    let test =
        format!("test -w unique-ids --node-count 1 --concurrency 4 --rate 100 --time-limit 0.5 {program}");
    assert_says(&run(&workspace, &test), 0, &[]);

    let failure = run(&workspace, &format!("{test} --nemesis stall --seeds 0..20 --fail-fast --jobs 1"));
    assert_says(&failure, 1, &["id not unique"]);
    let rerun = run(&workspace, &format!("run {} --check-determinism {program}", failure.row("saved")));
    assert_says(&rerun, 1, &["every event the same"]);
}

#[test]
fn datagrams_take_the_simulated_network() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = Workspace::with("node.py", include_str!("../fixtures/udp_once.py"));
    let test = "test -w broadcast --node-count 2 --time-limit 2 --settle 1 --virtual --sockets --bin python3";
    assert_says(&run(&workspace, &format!("{test} -- -S node.py")), 0, &[]);
    assert_says(&run(&workspace, &format!("{test} --loss 0.9 -- -S node.py")), 1, &["value lost"]);
}

#[test]
fn a_node_with_a_library_runs_in_lockstep() {
    if skip_without(&["python3"]) {
        return;
    }
    let node = root().join("examples/contrib/nodes/python/unique_ids.py");
    let test =
        format!("test -w unique-ids --node-count 1 --time-limit 1 --virtual --bin '{}'", node.display());
    assert_says(&run(&Workspace::new(), &test), 0, &["PASS"]);
}

#[test]
fn a_command_sees_the_private_files_of_a_node_after_its_restart() {
    let Some(workspace) = system(STORE) else { return };
    workspace.write(
        "kill.json",
        r#"{"name": "kill", "faults": [{"at": "1s", "for": "100ms", "fault": {"kill": ["db"]}}]}"#,
    );
    let output = run(&workspace, "run kill.json --exec db@2s 'cat $RUMORMILL_DATA/starts; ls stray'");
    assert_says(&output, 0, &["started started stray"]);
    assert!(!workspace.path("stray").exists());
}

#[test]
fn a_hunt_finds_a_failure_that_needs_a_restart() {
    let check = "[checks]\nonce = { on = 'db', run = 'test $(wc -l < $RUMORMILL_DATA/starts) = 1' }";
    let Some(workspace) = system(&format!("{STORE}{check}")) else { return };
    assert_says(&run(&workspace, "test"), 0, &["once"]);
    assert_says(
        &run(&workspace, "hunt --nemesis kill --seeds 0..40 --fail-fast --budget 0s"),
        1,
        &["check: once"],
    );
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_server_that_does_not_come_back_fails() {
    let Some(workspace) =
        system(&STORE.replace("'true'", "'test $(wc -l < $RUMORMILL_DATA/starts) = 1 || sleep 1000'"))
    else {
        return;
    };

    workspace.write(
        "kill.json",
        r#"{"name": "kill", "faults": [{"at": "1s", "for": "100ms", "fault": {"kill": ["db"]}}]}"#,
    );

    assert_says(&run(&workspace, "run kill.json"), 1, &["ready"]);
}
