//! The reports of exits, commands and servers that do not come back. Their programs are in tests/fixtures/failures/.

use super::{CLIENTS, IDLE, assert_says, run, system};
use crate::program::{CommandOutput, Workspace};
use crate::support::root;

/// Returns a system with two nodes that run this fixture, and with these further tables.
fn system_of(fixture: &str, tables: &str) -> Option<Workspace> {
    let path = root().join("tests/fixtures/failures").join(fixture);
    system(&format!("[roles.db]\ncount = 2\nready = 'true'\nrun = '\"{}\"'\n{tables}", path.display()))
}

/// Tests a system with a fault of this kind at db1, from 0.5 s to 1.5 s.
fn test_with(workspace: &Workspace, kind: &str, options: &str) -> CommandOutput {
    let faults = format!(r#"[{{"at": "0.5s", "for": "1s", "fault": {{"{kind}": ["db1"]}}}}]"#);
    let output = run(workspace, &format!("test --set 'faults={faults}' {options}"));
    assert!(output.stdout.lines().count() <= 35, "{}", output.stdout);
    output
}

#[test]
fn an_exit_has_a_diagram_with_the_crash_and_the_damaged_file() {
    let Some(workspace) = system_of("torn_state.sh", "") else { return };
    let output = test_with(&workspace, "crash", "--seeds 0..10 --fail-fast");
    let parts =
        ["server exited, after a crash of db1", "db1 crashes", "segment-", "is unreadable", "--keep-disks"];
    assert_says(&output, 1, &parts);
}

#[test]
fn the_error_above_a_long_stack_trace_is_quoted() {
    let Some(workspace) = system_of("deep_trace.sh", "") else { return };
    let output = test_with(&workspace, "kill", "");
    assert_says(&output, 1, &["db1 is killed", "ends with: IO Error: the lock is held"]);
    assert!(output.stdout.matches("store.so").count() <= 4, "{}", output.stdout);
}

#[test]
fn a_server_that_does_not_come_back_has_a_diagram() {
    let role = "[roles.db]\ncount = 2\nrun = 'mkdir $RUMORMILL_DATA/lock || { echo waiting; touch $RUMORMILL_DATA/stuck; }; sleep 1000'\nready = '! test -e $RUMORMILL_DATA/stuck'";
    let Some(workspace) = system(role) else { return };
    let parts = ["after a kill of db1", "db1 is killed", "db1 did not get ready again"];
    assert_says(&test_with(&workspace, "kill", ""), 1, &parts);
}

#[test]
fn a_failed_probe_of_a_server_is_not_blamed_for_a_failed_check() {
    let Some(workspace) = system_of("supervisor.sh", "[checks]\nc = 'echo bad; echo details; exit 1'") else {
        return;
    };
    let output = test_with(&workspace, "crash", "");
    assert_says(&output, 1, &["check: c, after a crash of db1", "db1 crashes"]);
    assert!(!output.contains("a child of"), "{}", output.stdout);
}

#[test]
fn a_child_that_crashes_is_quoted_with_the_lines_of_that_time() {
    let Some(workspace) = system("") else { return };
    let server = r#"'echo banner; sleep 1; sh -c "echo dying; kill -SEGV \$\$"; sleep 1000'"#;
    let options = "--ready true --client 'sleep 2; false' --node-count 1 --time-limit 3";
    let output = run(&workspace, &format!("test -w command --server {server} {options}"));
    assert_says(&output, 1, &["a child of n0 (sh) was ended by signal 11", "and went on: dying"]);
}

#[test]
fn a_failed_command_blames_the_node_that_it_last_talked_to() {
    let client = r#"[clients]
workload = 'command'
count = 1
run = '''sleep 1; python3 -S -c 'import socket; socket.create_connection(("db1", 80))' '''"#;
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}count = 2\n{client}")) else { return };
    let parts = ["command failed, after a kill of db1", "db1 is killed", "ConnectionRefusedError"];
    assert_says(&test_with(&workspace, "kill", "--html page.html"), 1, &parts);
    assert!(workspace.read("page.html").contains(r#""node":1,"operation":0"#));
}

#[test]
fn a_load_of_which_every_request_fails_proves_nothing_unless_it_is_tiny() {
    let refuses =
        r#"case $request in *put*) echo "{\"type\": \"error\", \"code\": 11}";; *) echo "{}";; esac"#;
    let clients = CLIENTS.replace(r#"echo "{}""#, refuses);
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}{clients}[checks]\nc = 'true'")) else { return };
    assert_says(&run(&workspace, "test"), 2, &["UNKNOWN", "every request of the load failed"]);
    workspace.write("rumormill.toml", workspace.read("rumormill.toml").replace(r#""$2""#, "2"));
    assert_says(&run(&workspace, "test --save two.json"), 0, &["PASS"]);
    assert_says(&run(&workspace, "regress two.json --neighbours 1"), 0, &["PASS"]);
}
