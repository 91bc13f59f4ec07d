//! After the faults, servers and programs must still have their data, and serve again.
//! tests/suites/liars/recovery.rs has the same for Rust nodes.

use serde_json::Value as Json;
use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

/// A crash of n0 after the last request, so that only the final requests can show what it has done.
const LAST_CRASH: &str = r#"--set 'faults=[{"at": "990ms", "for": "10ms", "fault": {"crash": ["n0"]}}]'"#;
const SHORT_TEST: &str = "--time-limit 1 --rate 12 --settle 0";

fn workspace() -> Option<Workspace> {
    let can_run = !skip_without(&["python3", TRACING]);
    can_run.then(|| Workspace::with_quick_json("store.py", include_str!("../../fixtures/store_server.py")))
}

/// Tests the server of the fixture with these arguments.
fn test_server(workspace: &Workspace, workload: &str, server: &str, options: &str) -> CommandOutput {
    let format = workload.rsplit('-').next().unwrap();
    workspace.shell(&format!(
        "\"$RUMORMILL\" test -w {workload} {SHORT_TEST} --server 'python3 -S store.py server {format} {server}' \
         --client 'python3 -S store.py client' {options}"
    ))
}

/// Tests one server that crashes after the last request.
fn test_restart(workspace: &Workspace, workload: &str, server: &str, options: &str) -> CommandOutput {
    test_server(workspace, workload, server, &format!("--node-count 1 {LAST_CRASH} {options}"))
}

/// Asserts that the right server passes, and that it fails with each of these mistakes and texts.
#[track_caller]
fn assert_judged(workload: &str, mistakes: &[(&str, &str)]) {
    let Some(workspace) = workspace() else { return };
    assert_says(&test_restart(&workspace, workload, "", ""), 0, &["The cluster recovered"]);
    for (mistake, text) in mistakes {
        assert_says(&test_restart(&workspace, workload, mistake, ""), 1, &[text]);
    }
}

const NO_WRITE: (&str, &str) = ("read-only", "no write accepted");
const DEAD: (&str, &str) = ("dead", "no final answer");

#[test]
fn a_key_value_store_must_recover() {
    assert_judged(
        "lin-kv",
        &[DEAD, ("forgets", "not linearizable"), NO_WRITE, ("drops", "not linearizable")],
    );
}

#[test]
fn a_store_of_lists_must_recover() {
    assert_judged("txn-list-append", &[DEAD, ("forgets", "FAIL")]);
}

#[test]
fn a_store_of_registers_must_recover() {
    assert_judged("txn-rw-register", &[("forgets", "FAIL"), NO_WRITE]);
}

#[test]
fn sets_counters_and_logs_must_accept_a_write_again() {
    for workload in ["g-set", "broadcast", "pn-counter", "kafka"] {
        assert_judged(workload, &[NO_WRITE]);
    }
}

#[test]
fn servers_of_echoes_and_ids_must_recover() {
    assert_judged("echo", &[DEAD]);
    assert_judged("unique-ids", &[("forgets", "id not unique")]);
}

#[test]
fn a_model_that_accepts_stale_reads_does_not_accept_a_loss() {
    let Some(workspace) = workspace() else { return };
    let test =
        |server| test_restart(&workspace, "txn-rw-register", server, "--consistency-models read-committed");
    assert_says(&test(""), 0, &["PASS"]);
    assert_says(&test("forgets"), 1, &["value lost", "no node shows that write"]);
}

#[test]
fn a_command_that_succeeds_does_not_excuse_a_server_that_never_gets_ready() {
    let Some(workspace) = workspace() else { return };
    let test = |server: &str| {
        workspace.shell(&format!(
            "\"$RUMORMILL\" test -w command --node-count 1 --server 'python3 -S store.py server {server}' --client 'sleep 0.995' {LAST_CRASH}"
        ))
    };
    assert_says(&test(""), 0, &["PASS"]);
    assert_says(&test("unready"), 1, &["n0 did not get ready again"]);
}

#[test]
fn a_server_that_dies_before_its_first_answer_fails() {
    let Some(workspace) = workspace() else { return };
    let options = format!("--node-count 1 {}", LAST_CRASH.replace("990ms", "1ns"));
    for workload in ["lin-kv", "g-set"] {
        assert_says(&test_server(&workspace, workload, "dead", &options), 1, &["no final answer"]);
    }
}

#[test]
fn every_node_is_asked_and_followers_may_refuse() {
    let Some(workspace) = workspace() else { return };
    let test =
        |workload, server| test_server(&workspace, workload, server, "--concurrency 1 --node-count 2 -- own");
    assert_says(&test("lin-kv", ""), 1, &["not linearizable"]);
    assert_says(&test("lin-kv", "leader"), 0, &["PASS"]);
    assert_says(&test("g-set", "leader"), 0, &["n1 refused the final `read`"]);
}

#[test]
fn a_slow_server_gets_more_time_than_settle() {
    let Some(workspace) = workspace() else { return };
    for workload in ["lin-kv", "g-set"] {
        assert_says(&test_restart(&workspace, workload, "slow", "--set settle=15s"), 0, &["PASS"]);
    }
}

#[test]
fn a_failed_check_changes_no_figure_and_is_drawn_and_shrunk() {
    let Some(workspace) = workspace() else { return };
    let report = |server| {
        serde_json::from_str::<Json>(&test_restart(&workspace, "lin-kv", server, "--json").stdout).unwrap()
    };
    let right = report("");
    let forgetful = report("forgets");
    assert_eq!((&right["verdict"], &forgetful["verdict"]), (&"pass".into(), &"fail".into()));
    assert!(right["figures"].is_object() && right["figures"] == forgetful["figures"], "{right}\n{forgetful}");

    let shrunk = test_restart(&workspace, "lin-kv", "forgets", "--shrink");
    assert_says(&shrunk, 1, &["to 1 request", "read key 0", "error 20"]);
}

/// A lin-kv node that forwards requests to the service, and ignores them after a restart if it has the
/// argument `dead`.
const PROXY: &str = r#"
import json, os, sys
waiting = {}
def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
for number, message in enumerate(map(json.loads, sys.stdin)):
    me, body = message["dest"], message["body"]
    if body["type"] == "init":
        is_dead = "dead" in sys.argv and os.path.exists("started")
        open("started", "w").close()
        send(message["src"], {"type": "init_ok", "in_reply_to": body["msg_id"]})
    elif message["src"] == "lin-kv":
        if body["in_reply_to"] in waiting:
            client, msg_id = waiting.pop(body["in_reply_to"])
            send(client, {**body, "in_reply_to": msg_id})
    elif not is_dead:
        waiting[number] = message["src"], body["msg_id"]
        send("lin-kv", {**body, "msg_id": number})
"#;

#[test]
fn a_program_that_is_dead_after_its_restart_fails_although_its_peers_serve() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::with("node.py", PROXY);
    let test = |argument: &str| {
        workspace.shell(&format!(
            "\"$RUMORMILL\" test -w lin-kv {SHORT_TEST} --node-count 3 {} --virtual --disk --bin python3 -- -S node.py {argument}",
            LAST_CRASH.replace("crash", "kill")
        ))
    };

    assert_says(&test(""), 0, &["PASS"]);
    assert_says(&test("dead"), 1, &["n0 did not answer `read key 0`"]);
}

#[test]
fn in_real_time_a_program_that_forgets_all_at_the_end_fails() {
    if skip_without(&["python3"]) {
        return;
    }

    let script = r#"
import itertools, json, sys
ids = itertools.count()
for message in map(json.loads, sys.stdin):
    body = {"type": message["body"]["type"] + "_ok", "in_reply_to": message["body"]["msg_id"]}
    if body["type"] == "generate_ok":
        body["id"] = next(ids)
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

    let output = Workspace::with("node.py", script).shell(&format!(
        r#""$RUMORMILL" test -w unique-ids --time-limit 1 --node-count 1 {} --json --bin python3 \
           --set 'operations=[{{"at": "0s", "node": "n0", "request": {{"type": "generate"}}}}]' -- -S node.py"#,
        LAST_CRASH.replace("crash", "kill")
    ));

    // On a busy machine the verdict is unknown, but the problem is still listed.
    assert!(output.code != 0 && output.contains("repeated"), "{output:?}");
}
