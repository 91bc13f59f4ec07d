//! `--server`, `--ready`, `--setup`, `--client` and the workload `command`, with the server of
//! tests/fixtures/set_server.py.

use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

const SERVER: &str = "--server 'python3 -S set.py server'";
const FORGETFUL_SERVER: &str = "--server 'python3 -S set.py server forgetful'";
const CLIENT: &str = "--client 'python3 -S set.py client'";
const SHORT_TEST: &str = "test -w g-set --node-count 1 --time-limit 2 --settle 0.5";

/// Returns a folder with the fixture, or `None` if this machine cannot run it.
fn workspace() -> Option<Workspace> {
    let can_run = !skip_without(&["python3", TRACING]);
    can_run.then(|| Workspace::with_quick_json("set.py", include_str!("../../fixtures/set_server.py")))
}

fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" {arguments}"))
}

/// Returns the option for one fault of n0.
fn fault(kind: &str, at: &str, lasts: &str) -> String {
    format!(r#"--set 'faults=[{{"at": "{at}", "for": "{lasts}", "fault": {{"{kind}": ["n0"]}}}}]'"#)
}

#[test]
fn requests_begin_after_ready_and_setup_and_runs_repeat() {
    let Some(workspace) = workspace() else { return };
    let arguments = format!(
        "test -w g-set --node-count 2 --time-limit 2 --settle 0.5 --log-stderr --verbose {FORGETFUL_SERVER} {CLIENT} \
         --ready 'test $(date +%S) -ge 2' --setup 'echo $RUMORMILL_NODE of $RUMORMILL_NODES at $RUMORMILL_ADDRESSES, $(date +%S)'"
    );
    let first = run(&workspace, &arguments);
    let second = run(&workspace, &arguments);
    assert_says(
        &first,
        0,
        &["n0: setup: n0 of n0 n1 at 10.0.0.1 10.0.1.1, 02", "n1: recovering", "n1: c1: starting"],
    );

    assert_eq!((first.stderr.matches("setup:").count(), first.digest()), (1, second.digest()));
}

#[test]
fn the_trace_has_what_servers_log_before_time_0() {
    let Some(workspace) = workspace() else { return };
    let traced = run(&workspace, &format!("{SHORT_TEST} {SERVER} {CLIENT} --verbose --trace trace.jsonl"));
    assert_eq!(workspace.read("trace.jsonl").matches("recovering").count(), 1);
    assert_eq!(
        traced.digest(),
        run(&workspace, &format!("{SHORT_TEST} {SERVER} {CLIENT} --verbose")).digest()
    );
}

#[test]
fn a_failure_is_saved_with_its_commands_which_the_file_does_not_run() {
    let Some(workspace) = workspace() else { return };
    let output = run(
        &workspace,
        &format!("{SHORT_TEST} {FORGETFUL_SERVER} {CLIENT} {}", fault("kill", "1.5s", "10ms")),
    );
    assert_says(&output, 1, &["FAIL", "value", "n0 is killed"]);

    let file = output.row("saved");
    assert_says(&run(&workspace, &format!("run {file}")), 64, &[&format!("add {FORGETFUL_SERVER} {CLIENT}")]);
    let again = run(&workspace, &format!("run {file} --check-determinism {FORGETFUL_SERVER} {CLIENT}"));
    assert_says(&again, 1, &["FAIL", "value"]);
}

#[test]
fn after_faults_the_final_read_has_a_new_client_process() {
    let Some(workspace) = workspace() else { return };
    // A client that has lived through the load hangs, as a library does on a dead connection.
    workspace.write("set.py", workspace.read("set.py").replace(
        "        print(json.dumps(ask(connection, request",
        "        if time.monotonic() - started > 1.9:\n            time.sleep(100)\n        print(json.dumps(ask(connection, request",
    ).replace("PORT = 7000", "PORT, started = 7000, time.monotonic()"));

    let test = |faults: &str| run(&workspace, &format!("{SHORT_TEST} {SERVER} {CLIENT} {faults}"));
    let count_starts = |output: CommandOutput| {
        assert_says(&output, 0, &["PASS"]);
        output
            .stderr
            .lines()
            .filter(|line| line.contains(": starting"))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };

    // Without faults, the new process comes only after the timeout.
    assert!(count_starts(test("--log-stderr"))[1].trim_start().starts_with("7."));
    assert!(
        count_starts(test(&format!("--log-stderr {}", fault("crash", "1.99s", "5ms"))))[1]
            .trim_start()
            .starts_with("3.")
    );
}

#[test]
fn final_reads_wait_for_a_restarted_server_and_are_repeated() {
    let Some(workspace) = workspace() else { return };
    let requests =
        r#"--set 'operations=[{"at": "0s", "node": "n0", "request": {"type": "add", "element": 7}}]'"#;
    let options = format!("{SHORT_TEST} {requests} {} {CLIENT}", fault("crash", "1s", "10ms"));
    let output = run(&workspace, &format!("{options} --server 'python3 -S set.py server slow'"));
    assert_says(&output, 0, &["PASS"]);

    // This server counts as ready before it listens, so the first attempts are refused.
    let requests = requests.replace("0s", "1s");
    let crash = fault("crash", "1.9s", "90ms");
    let options = format!(
        "test -w g-set --node-count 1 --time-limit 2 --settle 0.1 {requests} {crash} {CLIENT} {SERVER}"
    );
    assert_says(&run(&workspace, &format!("{options} --ready true")), 0, &["clients exited during"]);
}

#[test]
fn a_client_is_started_again_after_a_timeout_and_can_be_paused() {
    let Some(workspace) = workspace() else { return };
    // The final read has a process of its own.
    for (kind, start_count) in [("pause", 3), ("pause_clients", 2)] {
        let requests = [0, 1_000, 1_900].map(|at| {
            format!(r#"{{"at": "{at}ms", "node": "n0", "request": {{"type": "add", "element": {at}}}}}"#)
        });

        let options = format!(
            "--timeout 0.3 --set 'operations=[{}]' {}",
            requests.join(","),
            fault(kind, "0.5s", "1s")
        );

        let output =
            run(&workspace, &format!("{SHORT_TEST} {options} {FORGETFUL_SERVER} {CLIENT} --log-stderr"));
        assert_says(&output, 0, &["All 2 values", "1 with an unknown outcome"]);
        assert_eq!(output.stderr.matches(": starting").count(), start_count, "{output:?}");
    }
}

#[test]
fn a_server_that_does_not_start_is_quoted() {
    let Some(workspace) = workspace() else { return };
    for (options, parts) in [
        (
            "--server 'echo bad option; exit 3'",
            ["bad option", "n0 exited with status 3 before the test began"],
        ),
        ("--server set.py", ["not found", "write ./set.py"]),
        (
            "--server 'echo hello; exec sleep 999'",
            ["hello", "did not get ready within 600 s (`patience`): its server listens on no port"],
        ),
        ("--server 'sleep 999' --ready 'echo not yet; false'", ["not yet", "--ready exited with status 1"]),
        (
            "--server 'sleep 99' --ready true --setup 'echo no table; exit 4'",
            ["no table", "--setup exited with status 4"],
        ),
        ("--server 'sleep 1 & echo daemon' --ready 'sleep 0.5'", ["daemon", "exited with status 0"]),
    ] {
        assert_says(&run(&workspace, &format!("{SHORT_TEST} {options} --client 'sleep 99'")), 1, &parts);
    }
}

#[test]
fn a_server_that_does_not_start_is_an_error_and_no_failure_to_save() {
    if skip_without(&[TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    for options in ["--shrink", "--seeds 0..3 --shrink", "--json"] {
        let output = workspace.shell(&format!(
            "\"$RUMORMILL\" {SHORT_TEST} --server 'echo bad option; exit 3' --client 'sleep 99' {options}; code=$?; ls; exit $code"
        ));
        assert_says(&output, 1, &["error: the server of n0 exited", "bad option"]);
        assert_eq!(output.stdout, "");
    }
}

#[test]
fn a_client_that_logs_without_end_is_stopped_by_a_limit_on_its_log() {
    let Some(workspace) = workspace() else { return };
    let output = run(&workspace, &format!("{SHORT_TEST} --client 'yes >&2' --json"));
    assert_says(&output, 1, &["to stderr without waiting"]);
}

/// A set in a file, for `--client` without a server. It syncs at the interval in its argument.
const LAZY_SET: &str = r#"
import json, os, sys, time
log, synced_at = open(os.environ["RUMORMILL_DATA"] + "/set", "a+"), time.monotonic()
for request in map(json.loads, sys.stdin):
    if request["type"] == "add":
        print(request["element"], file=log, flush=True)
    if time.monotonic() - synced_at > float(sys.argv[1]):
        os.sync()
        synced_at = time.monotonic()
    log.seek(0)
    print(json.dumps({"value": [int(line) for line in log if line[-1] == "\n"]} if request["type"] == "read" else {}))
"#;

#[test]
fn grace_forgives_only_the_writes_just_before_a_power_loss() {
    let Some(workspace) = workspace() else { return };
    workspace.write("lazy.py", LAZY_SET);
    let test = |options: &str| {
        let crash = fault("crash", "1.9s", "10ms");
        run(&workspace, &format!("{SHORT_TEST} --rate 30 {crash} --client 'python3 -S lazy.py' {options}"))
    };
    assert_says(&test("--grace 1s -- 0.6"), 0, &["forgiven"]);

    let while_down = r#"--set 'faults=[{"at": "1.9s", "for": "20ms", "fault": {"kill": ["n0"]}},
        {"at": "1.91s", "for": "1ms", "fault": {"crash": ["n0"]}}]'"#;
    assert_says(&test(&format!("{while_down} --grace 1s -- 0.6")), 0, &["forgiven"]);
    let output = test("--grace 1s -- 100");
    assert_says(&output, 1, &["value", "--grace=1s"]);
    assert!(workspace.read(output.row("saved")).contains(r#""grace": "1s""#));
    assert_says(
        &run(&workspace, "test -w lin-kv --client true --grace 1"),
        65,
        &["--grace", "cannot forgive"],
    );
}

#[test]
fn without_a_server_swarm_draws_no_further_clients() {
    let Some(workspace) = workspace() else { return };
    for seed in 0..4 {
        let command =
            format!("test -w g-set --nemesis swarm --time-limit 0.1 --settle 0 --seed {seed} --verbose");
        let output = run(&workspace, &format!("{command} --client 'while read -r line; do echo {{}}; done'"));
        assert!(output.contains("rate ") && !output.contains("concurrency "), "{output:?}");
    }
}

#[test]
fn mistakes_of_clients_are_explained() {
    let Some(workspace) = workspace() else { return };
    for (server_flag, client_flag, code, advice) in [
        ("loopback", "", 2, "n0 only listens on 127.0.0.1:7000"),
        ("", "local", 2, "clients reach it at $RUMORMILL_ADDRESS"),
        ("", "buffered", 2, "flush stdout"),
        ("", "chatty", 1, "not a JSON object: starting"),
    ] {
        let server = format!("--server 'python3 -S set.py server forgetful {server_flag}'");
        let output = run(&workspace, &format!("{SHORT_TEST} --rate 2 {server} {CLIENT} -- {client_flag}"));
        assert_says(&output, code, &[advice]);
    }
}

#[test]
fn the_exit_status_of_a_command_decides() {
    let Some(workspace) = workspace() else { return };
    let test = |server: &str| {
        let client = "--client 'python3 -S set.py check'";
        run(
            &workspace,
            &format!("test -w command --node-count 1 {server} {client} {}", fault("kill", "0.6s", "10ms")),
        )
    };

    let passed = test(SERVER);
    assert_says(&passed, 0, &["The command exited with status 0"]);
    assert!(!passed.contains("acknowledged"), "{passed:?}");
    assert_says(&test(FORGETFUL_SERVER), 1, &["AssertionError: 1 is lost", "c0 exited with status 1"]);
    assert_says(&run(&workspace, "test -w command --client 'sleep 99' --timeout 1"), 1, &["had not ended"]);

    let writes = "test -w command --server 'sleep 99' --ready true --client 'test ! -e out && echo 1 > out && sync' --seeds 0..2";
    assert_says(&run(&workspace, writes), 0, &["2 of 2 seeds"]);
    assert_says(&run(&workspace, "test -w command"), 64, &["add --client"]);
}

#[test]
fn without_a_server_clients_share_the_disk_of_their_node_and_lose_power_with_it() {
    let Some(workspace) = workspace() else { return };
    workspace.write(
        "file.py",
        r#"
import fcntl, json, os, sys
for request in map(json.loads, sys.stdin):
    with open(os.environ["RUMORMILL_DATA"] + "/set", "a+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        if request["type"] == "add":
            print(request["element"], file=file, flush=True)
            "sync" in sys.argv and os.fsync(file.fileno())
        file.seek(0)
        print(json.dumps({"value": list(map(int, file))} if request["type"] == "read" else {}))
"#,
    );

    let test = format!(
        "{SHORT_TEST} --concurrency 2 {} --client 'python3 -S file.py'",
        fault("crash", "1.5s", "10ms")
    );
    assert_says(&run(&workspace, &format!("{test} -- sync")), 0, &["PASS"]);

    // Both clients want the lock at once, and each holds it for a slow sync.
    let add = |client| {
        format!(
            r#"{{"at": "0s", "client": {client}, "node": "n0", "request": {{"type": "add", "element": {client}}}}}"#
        )
    };

    let contended =
        format!("{test} --set disk.sync=100ms --set 'operations=[{}, {}]' -- sync", add(0), add(1));
    assert_says(&run(&workspace, &contended), 0, &["All 2 values"]);
    assert_says(&run(&workspace, &test), 1, &["unsynced"]);
}

#[test]
fn commands_get_only_the_variables_that_they_mention_with_the_same_lengths_in_every_folder() {
    let Some(workspace) = workspace() else { return };
    let test = |folder: &str, variables: &str| {
        let output = workspace.shell(&format!(
            "mkdir {folder} && cd {folder} && {variables} \"$RUMORMILL\" test -w command --node-count 1 --log-stderr --ready true \
             --server 'echo $WANTED $(env | grep -v PADDING | wc -c); sleep 99' --client 'env | grep -v PADDING | wc -c'"
        ));
        assert_says(&output, 0, &["n0: yes "]);
        output.stderr
    };

    assert_eq!(test("a", "WANTED=yes"), test(&"b".repeat(70), "WANTED=yes UNRELATED=1"));
}

#[test]
fn options_that_do_not_fit_are_refused() {
    let workspace = Workspace::new();
    for options in
        ["--server x", "--ready x --client y", "--bin x --client y", "--client ' '", "-p echo --client y"]
    {
        assert_eq!(run(&workspace, &format!("test -w echo {options}")).code, 64, "{options}");
    }
}
