//! Servers that start, signal and await processes of their own, behind an adapter with simulated sockets.

use std::collections::BTreeSet;

use support::{TRACING, Workspace, few_or_many, root, skip_without};

/// Runs a server of tests/fixtures/servers.py several times, asserts that the runs pass with one digest, and
/// returns what the nodes log.
#[track_caller]
fn run_repeatedly(server: &str) -> String {
    let mut digests = BTreeSet::new();
    let mut log = String::new();
    for _ in 0..few_or_many(2, 5) {
        let output = Workspace::new().shell(&format!(
            "\"$RUMORMILL\" test -w echo --virtual --sockets --node-count 2 --rate 2 --time-limit 5 --log-stderr --verbose \
             --bin python3 -- \"{}\" {server}",
            root().join("tests/fixtures/servers.py").display()
        ));
        assert_eq!(output.code, 0, "{output:?}");
        digests.insert(output.digest().to_owned());
        log = output.stderr;
    }

    assert_eq!(digests.len(), 1, "{log}");
    log
}

/// Asserts that a server has answered from its first workers and, after SIGHUP, from new ones.
#[track_caller]
fn assert_workers_are_replaced(server: &str) {
    if skip_without(&["python3", server, TRACING]) {
        return;
    }
    let log = run_repeatedly(server);
    let workers: BTreeSet<_> =
        log.lines().filter_map(|line| Some(line.split_once("n0: answer: worker ")?.1)).collect();
    assert!(workers.len() > 1 && !log.contains("[alert]"), "{log}");
}

#[test]
fn nginx_serves_from_workers() {
    assert_workers_are_replaced("nginx");
}

#[test]
fn gunicorn_serves_from_workers() {
    assert_workers_are_replaced("gunicorn");
}

#[test]
fn redis_rewrites_its_log() {
    if skip_without(&["python3", "redis-server", TRACING]) {
        return;
    }
    let log = run_repeatedly("redis");
    assert!(log.matches("Background AOF rewrite finished successfully").count() > 2, "{log}");
}

/// An adapter that starts `$1` with the shell, and rejects all requests.
const REJECTS: &str = r#"
import json, subprocess, sys
for line in sys.stdin:
    message = json.loads(line)
    reply = {"type": "error", "code": 11}
    if message["body"]["type"] == "init":
        subprocess.Popen(["sh", "-c", sys.argv[1]])
        reply = {"type": "init_ok"}
    reply["in_reply_to"] = message["body"]["msg_id"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": reply}), flush=True)
"#;

#[test]
fn a_server_that_ends_is_named_with_its_status_and_its_last_lines() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::with("adapter.py", REJECTS);
    for (command, end) in [("exit 3", "exited with status 3"), ("exit 0", "exited with status 0")] {
        let output = workspace.shell(&format!(
            "\"$RUMORMILL\" test -w lin-kv --virtual --sockets --node-count 1 --time-limit 2 --verbose \
             --bin python3 -- adapter.py 'echo the port is taken | tr a-z A-Z >&2; {command}'"
        ));
        assert!(output.code == 2 && output.contains(&format!("a child of n0 (sh) {end} at ")), "{output:?}");
        assert!(output.contains("THE PORT IS TAKEN") && !output.contains("nothing to judge"), "{output:?}");
    }
}

/// A node that tries to signal the process with the real id `$1`, and then all processes with the signal 0.
const SIGNALS_A_STRANGER: &str = r#"
import os, signal, sys
stranger = int(sys.argv[1])
for attempt in [
    lambda: os.kill(stranger, signal.SIGTERM), lambda: os.killpg(stranger, signal.SIGTERM), lambda: os.pidfd_open(stranger),
    lambda: os.setpriority(os.PRIO_PROCESS, stranger, 19), lambda: os.kill(-1, 0),
]:
    try:
        attempt()
    except ProcessLookupError:
        print("no such process", file=sys.stderr)
print("listed:", os.path.exists(f"/proc/{stranger}"), file=sys.stderr)
sys.stdin.read()
"#;

#[test]
fn no_id_reaches_a_process_outside_the_node() {
    use std::os::unix::process::CommandExt as _;

    if skip_without(&["python3", TRACING]) {
        return;
    }

    let mut stranger = std::process::Command::new("sleep").arg("300").process_group(0).spawn().unwrap();
    let output = Workspace::with("node.py", SIGNALS_A_STRANGER).shell(&format!(
        "\"$RUMORMILL\" test -w echo --virtual --node-count 1 --time-limit 1 --log-stderr --bin python3 -- node.py {}",
        stranger.id()
    ));

    let has_survived = stranger.try_wait().unwrap().is_none();
    stranger.kill().unwrap();
    stranger.wait().unwrap();
    assert!(has_survived && output.stderr.contains("listed: False"), "{output:?}");
    assert_eq!(output.stderr.matches("no such process").count(), 5, "{output:?}");
}
