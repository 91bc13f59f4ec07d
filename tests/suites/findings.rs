//! What follows failing runs: one entry for each bug, its smallest run, and only warnings that help.

use serde_json::{Value, json};
use support::{
    CommandOutput, TRACING, Workspace, assert_says, choose_cases, choose_size, example, fixed_command,
    skip_without,
};

/// Returns the command of a hunt. Seed 11 fails by late messages, which take long to shrink.
fn hunt_with(options: &str) -> String {
    let seed_count = choose_size(10, 12, 12);
    format!(
        "hunt -w echo --node-count 2 --nemesis partition,pause --seeds 0..{seed_count} --jobs 1 {options}"
    )
}

fn run_in(workspace: &Workspace, line: &str) -> CommandOutput {
    let mut command = fixed_command(example("odd_nodes"));
    CommandOutput::new(command.current_dir(workspace.path(".")).args(line.split(' ')).output().unwrap())
}

fn read_json(workspace: &Workspace, file: &str) -> Value {
    serde_json::from_str(&workspace.read(file)).unwrap()
}

#[test]
fn one_place_of_a_panic_is_one_failure_and_each_way_to_it_is_saved() {
    let workspace = Workspace::new();
    let output = run_in(&workspace, &hunt_with("-p brittle --out out --junit junit.xml"));
    assert_says(&output, 1, &["1 failure in", "also with"]);
    assert_eq!(output.stderr.matches("found in seed").count(), 1, "{output:?}");

    let stored = read_json(&workspace, "out/hunt.json");
    let ways = stored["failures"].as_array().unwrap();
    assert_eq!(workspace.read("junit.xml").matches("<failure").count(), ways.len());
    for fault in ["cut", "pause"] {
        assert!(ways.iter().any(|way| way["faults"] == json!([fault])), "{stored}");
    }
    for way in ways {
        assert!(way["number"] == 1 && workspace.path(way["file"].as_str().unwrap()).exists(), "{way}");
    }
}

#[test]
fn two_places_are_two_failures_although_their_messages_are_equal() {
    let workspace = Workspace::new();
    let output = run_in(&workspace, &hunt_with("-p brittle:bug=TwoPlaces --out out"));
    assert_says(&output, 1, &["2 different failures"]);

    for way in read_json(&workspace, "out/hunt.json")["failures"].as_array().unwrap() {
        let rerun = run_in(&workspace, &format!("run {} --json", way["file"].as_str().unwrap())).json();
        let location = rerun["evidence"][0]["location"].as_str().unwrap();
        assert_eq!(way["identity"], format!("echo: panic: {location}"));
    }
}

/// A node that logs the file `survived` at its start. Its first request makes it exit, with the file `crash`.
const CRASHING_NODE: &str = r#"
    read -r line
    id=${line#*\"msg_id\":}; src=${line#*\"src\":\"}
    cat survived >&2
    printf '{"src": "n0", "dest": "%s", "body": {"type": "init_ok", "in_reply_to": %s}}\n' "${src%%\"*}" "${id%%[,\}]*}"
    read -r line
    cat crash >&2
    exit 1"#;

/// Returns the place of the crash of a node that gets requests at these times, or null.
fn locate_crash(workspace: &Workspace, times: &[&str], faults: &Value, program: &str, script: &str) -> Value {
    let request = json!({ "type": "echo", "echo": 1 });
    let operations: Value =
        times.iter().map(|at| json!({ "at": at, "node": "n0", "request": request })).collect();
    let scenario = json!({
        "name": "x", "nodes": 1, "workload": { "echo": { "time_limit": "40s" } },
        "operations": operations, "faults": faults,
    });
    workspace.write("x.json", scenario.to_string());

    let report =
        workspace.run(["run", "x.json", "--json", "--bin", program, "--virtual", "--", script]).json();
    assert_eq!(report["evidence"][0]["kind"], "ended", "{report}");
    report["evidence"][0]["location"].clone()
}

#[test]
fn the_place_of_a_crash_is_the_innermost_one_of_the_program() {
    if skip_without(&[TRACING]) {
        return;
    }

    let workspace = Workspace::with("node.sh", CRASHING_NODE);
    workspace.write("survived", "Error: retrying\n    at send (/app/old.js:1:1)\n");

    let go_panic = "panic: x\n\ngoroutine 1 [running]:\npanic({0x4a})\n\t/go/src/runtime/panic.go:8 +0x1\n";
    let go_frame = "main.serve()\n\t/app/n.go:9 +0x3d2\n";
    for (log, place) in choose_cases(
        4,
        [
            (
                "  File \"/app/n.py\", line 9\n  File \"/app/n.py\", line 3\n  File \"/usr/lib/python3/queue.py\", line 1\nEmpty",
                Some("n.py:3"),
            ),
            (
                "thread 'a' panicked at src/n.rs:2:5:\nx\nthread 'b' panicked at src/n.rs:7:1:\nPoisonError",
                Some("n.rs:2"),
            ),
            (
                "TypeError: x\n    at f (/app/node_modules/a.js:1:1)\n    at g (/app/n.js:3:7)\nNode.js v18",
                Some("n.js:3"),
            ),
            (
                "java.lang.Error: x\n\tat java.base/java.util.List.of(List.java:1)\n\tat N.main(N.java:5)",
                Some("N.java:5"),
            ),
            (
                "Current thread 0x7f (most recent call first):\n  File \"n.py\", line 3 in f\n  File \"n.py\", line 9",
                Some("n.py:3"),
            ),
            (
                &format!("panic: x\nlog.Panic()\n\t/opt/hostedtoolcache/go/1/src/log/log.go:4\n{go_frame}"),
                Some("n.go:9"),
            ),
            ("  File \"n.py\", line 3\nKeyError: 1\nfatal: giving up", Some("n.py:3")),
            ("TypeError: x\n    at g (/app/n.js:3:7)\nfatal: giving up", Some("n.js:3")),
            (&format!("n.go:2: a peer panicked at noon\n{go_panic}{go_frame}"), Some("n.go:9")),
            (
                &format!("panic: x [recovered]\nmain.guard()\n\t/app/n.go:4\npanic(0x4a)\n{go_frame}"),
                Some("n.go:9"),
            ),
            (
                &format!("panic: x [recovered]\n{}panic(0x4a)\n\t/app/n.go:4", go_frame.repeat(30)),
                Some("n.go:4"),
            ),
            (
                &format!("{go_panic}{go_frame}goroutine 2 [sleep]:\npanic(0x4a)\n\t/app/n.go:4"),
                Some("n.go:9"),
            ),
            ("db: db.c:7: main: Assertion `n > 0' failed.", Some("db.c:7")),
            (&format!("{go_panic}{go_frame}"), Some("n.go:9")),
            (&format!("{go_panic}{}", go_frame.repeat(3000)), Some("n.go:9")),
            ("  File \"n.py\", line 3\nOSError: the peer said\ndb.c:7: error: full", Some("n.py:3")),
            (
                r#"  File "n.py", line 3
KeyError: 1
Task exception was never retrieved
future: x
  File "n.py", line 5
KeyError: a message
of two lines

During handling of the above exception, another exception occurred:
  File "n.py", line 7
OSError"#,
                Some("n.py:3"),
            ),
            ("  File \"n.py\", line 3\nOSError: db.c:7\nCRITICAL n.py:9 giving up", Some("n.py:3")),
            (
                "Task exception was never retrieved\nfuture: x\n  File \"n.py\", line 3\nKeyError",
                Some("n.py:3"),
            ),
            (&format!("{} db.c:7: fatal: torn", ".".repeat(8188)), Some("db.c:7")),
            ("fatal: no answer from db.local:5432", None),
            ("n.go:12: received apple", None),
            ("", None),
        ],
    ) {
        workspace.write("crash", log);
        assert_eq!(locate_crash(&workspace, &["3s"], &json!([]), "sh", "node.sh"), json!(place), "{log}");
    }
}

#[test]
fn an_earlier_error_is_the_place_only_if_the_program_may_have_waited_to_exit() {
    if skip_without(&[TRACING]) {
        return;
    }

    let workspace = Workspace::with("survived", "");
    workspace.write("crash", "db.c:7: fatal: torn\n");

    for (ending, place) in choose_cases(
        3,
        [
            ("sleep 0.1; echo closing >&2; sleep 0.1; echo NO_ERROR >&2; exit 1", Some("db.c:7")),
            ("sleep 0.1; kill -TERM $$", Some("db.c:7")),
            ("sleep 0.1; echo db.c:9: fatal: full >&2; exit 1", Some("db.c:9")),
            ("sleep 0.1; echo fatal: full >&2; exit 1", None),
            ("sleep 0.1; kill -SEGV $$", None),
            ("sleep 3; exit 1", None),
            ("printf 'db.c:9: fatal: full' >&2; sleep 0.1; exit 1", Some("db.c:9")),
            ("printf 'db.c:9: fatal: full' >&2; sleep 3; echo bye >&2; exit 1", None),
            ("printf 'db.c:9: fatal: full' >&2; sleep 0.1; kill -SEGV $$", None),
            ("for i in $(seq 40); do sleep 0.01; echo closing >&2; done; exit 1", Some("db.c:7")),
            ("sleep 0.1; echo ERROR no lease >&2; exit 1", None),
            (
                r#"printf '  File "n.py", line 3\nKeyError\ndb.c:9: Assertion\n' >&2; kill -ABRT $$"#,
                Some("db.c:9"),
            ),
            (
                r#"echo '  File "n.py", line 3' >&2; sleep 0.1; echo OSError: a.c:1 >&2; exit 1"#,
                Some("n.py:3"),
            ),
            (r#"printf '  File "n.py", line 3\nKeyError\n' >&2; sleep 0.1; echo OSError >&2; exit 1"#, None),
            ("read -r line; exit 1", Some("db.c:7")),
            (
                "echo panicked at a.rs:3:1 >&2; sleep 0.1; seq 40 >&2; echo panicked at a.rs:9:1 >&2; exit 1",
                Some("a.rs:3"),
            ),
        ],
    ) {
        workspace.write("node.sh", CRASHING_NODE.replace("exit 1", ending));
        assert_eq!(
            locate_crash(&workspace, &["10ms", "50ms"], &json!([]), "sh", "node.sh"),
            json!(place),
            "{ending}"
        );
    }
}

#[test]
fn faults_between_an_error_and_the_exit_do_not_change_its_place() {
    if skip_without(&[TRACING]) {
        return;
    }

    let trace = r#"{ printf '  File "n.py"'; echo , line 3; echo KeyError: 1; echo fatal: giving up; } >&2"#;
    let script = CRASHING_NODE.replace("cat crash >&2", &format!("{trace}; sleep 0.5"));
    let workspace = Workspace::with("node.sh", script);
    let stall = json!({ "stall": { "nodes": ["n0"], "one_in": 1, "longest": "200ms" } });

    for (at, fault) in [("500ms", stall), ("1200ms", json!({ "pause": ["n0"] }))] {
        let faults = json!([{ "at": at, "for": "30s", "fault": fault }]);
        assert_eq!(locate_crash(&workspace, &["1s"], &faults, "sh", "node.sh"), "n.py:3", "{fault}");
    }
}

#[test]
fn stalls_do_not_make_a_survived_error_the_place() {
    if skip_without(&[TRACING]) {
        return;
    }

    let workspace = Workspace::with("crash", "db.c:7: error: retrying\n");
    let stall = json!({ "stall": { "nodes": ["n0"], "one_in": 3, "longest": "50ms" } });
    let faults = json!([{ "at": "500ms", "for": "30s", "fault": stall }]);
    let work = "for i in $(seq 1000); do echo busy; done";

    for (ending, place) in [
        ("for i in 1 2 3 4 5 6; do while sleep 0.01; do :; done & done; sleep 5", None),
        (&format!("{work} > /dev/null; echo ERROR no lease >&2"), None),
        (&format!("(echo panicked at a.rs:3; {work}; echo panicked at a.rs:9) >&2"), Some("a.rs:9")),
        ("while echo busy >&2; do :; done & sleep 0.1; echo db.c:9: fatal >&2; sleep 0.1", Some("db.c:9")),
    ] {
        workspace.write("node.sh", CRASHING_NODE.replace("exit 1", &format!("{ending}; exit 1")));
        assert_eq!(locate_crash(&workspace, &["1s"], &faults, "sh", "node.sh"), json!(place), "{ending}");
    }
}

#[test]
fn errors_of_the_cleanup_of_python_do_not_change_the_place() {
    if skip_without(&[TRACING, "python3"]) {
        return;
    }

    let program = r#"import json, sys, threading, time, weakref
init = json.loads(input())
body = {"type": "init_ok", "in_reply_to": init["body"]["msg_id"]}
print(json.dumps({"src": "n0", "dest": init["src"], "body": body}), flush=True)
input()
SETUP
raise KeyError(1)"#;
    for setup in choose_cases(
        1,
        [
            "threading.Thread(target=sys.stdin.buffer.read, daemon=True).start(); time.sleep(0.01)",
            "store = type('Store', (), {'__del__': lambda self: 1 / 0})()",
            "weakref.finalize(json, lambda: 1 / 0)",
        ],
    ) {
        let workspace = Workspace::with("n.py", program.replace("SETUP", setup));
        assert_eq!(locate_crash(&workspace, &["1s"], &json!([]), "python3", "n.py"), "n.py:7", "{setup}");
    }
}

#[test]
fn a_printed_traceback_counts_as_later_than_the_lines_of_a_log_file() {
    if skip_without(&[TRACING]) {
        return;
    }

    let system = r#"
        [roles.db]
        run = """sleep 1; echo '  File "old.py", line 1' > server.log
            seq -f '  File "db.py", line %g' 50 | tee -a server.log; exit 1"""
        ready = 'true'"#;
    let workspace = Workspace::with("rumormill.toml", system);
    let report = workspace.run(["test", "--json", "--trace", "trace.jsonl"]).json();
    assert_eq!(report["findings"][0]["identity"], "requests: server exited: db.py:50", "{report}");
    assert_eq!(workspace.read("trace.jsonl").matches("line 2\"").count(), 1, "a line in both counts once");
}

#[test]
fn the_root_logger_of_python_brings_no_advice_on_users() {
    if skip_without(&[TRACING]) {
        return;
    }

    let system = "roles.db = { ready = 'true', run = 'sleep 1; echo ERROR:root:torn; exit 1' }";
    let output = Workspace::with("rumormill.toml", system).run(["test"]);
    assert!(output.code == 1 && !output.contains("setpriv"), "{output:?}");
}

#[test]
fn an_error_of_the_boot_is_the_place_of_an_exit_only_if_it_is_recent() {
    if skip_without(&[TRACING]) {
        return;
    }

    let system = r#"
        [roles.db]
        run = 'echo db.c:7: error: retrying; sleep BOOT; touch $RUMORMILL_DATA/up; sleep 0.9; exit 1'
        ready = 'test -e $RUMORMILL_DATA/up'"#;
    for (seconds, identity) in [("3", "requests: server exited"), ("0", "requests: server exited: db.c:7")] {
        let workspace = Workspace::with("rumormill.toml", system.replace("BOOT", seconds));
        let report = workspace.run(["test", "--json"]).json();
        assert_eq!(report["findings"][0]["identity"], identity, "{report}");
    }
}

#[test]
fn a_crash_during_a_restart_has_its_place() {
    if skip_without(&[TRACING]) {
        return;
    }

    let kill = json!({ "at": "1s", "for": "1s", "fault": { "kill": ["n0"] } });
    let scenario =
        json!({ "name": "x", "nodes": 1, "workload": { "echo": {} }, "operations": [], "faults": [kill] });
    let workspace = Workspace::with("x.json", scenario.to_string());
    let start =
        "test -e $RUMORMILL_DATA/log && echo 'db.c:7: fatal: torn' >&2 && exit 1; echo > $RUMORMILL_DATA/log";
    workspace.write("node.sh", format!("{start}{CRASHING_NODE}"));

    let report = workspace.run("run x.json --json --bin sh --virtual --disk -- node.sh".split(' ')).json();
    assert_eq!(report["evidence"][0]["location"], "db.c:7", "{report}");
}

/// A server that crashes when it restarts, at the line that `LINE` computes.
/// With one of its keys, it waits between its error and its exit.
const CRASHING_SERVER: &str = r#"
time_limit = "5s"
settle = "1s"
[roles.db]
run = """
echo >> $RUMORMILL_DATA/starts; test $(wc -l < $RUMORMILL_DATA/starts) = 1 && exec sleep 1000
echo "db.c:$((LINE)): fatal: $KEY is torn"; test $KEY = fig && sleep 0.01; exit 1"""
ready = 'true'
[vary]
KEY = ["fig", "apple"]
"#;

#[test]
fn shrinking_keeps_the_place_of_a_crash_but_not_its_message() {
    if skip_without(&[TRACING]) {
        return;
    }

    let kill = json!({ "at": "1s", "for": "1s", "fault": { "kill": ["db"] } });
    let scenario = json!({ "name": "x", "faults": [kill], "system": { "settings": { "KEY": "apple" } } });

    // The shrinker tries the first key, which changes the message, and in the second case also the place.
    for (line, place, key) in [("7", "db.c:7", "fig"), ("${#KEY}", "db.c:5", "apple")] {
        let workspace = Workspace::with("rumormill.toml", CRASHING_SERVER.replace("LINE", line));
        workspace.write("x.json", scenario.to_string());
        let shrunk = workspace.run(["shrink", "x.json", "--json"]).json();
        assert_eq!(shrunk["findings"][0]["identity"], format!("requests: server exited: {place}"));
        assert_eq!(read_json(&workspace, "x.small.json")["system"]["settings"]["KEY"], key);
    }
}

#[test]
fn a_known_crash_that_needs_no_fault_does_not_hide_one_at_another_place() {
    if skip_without(&[TRACING]) {
        return;
    }

    let server =
        CRASHING_SERVER.replace("exec sleep 1000", "sleep 5.5 && echo db.c:7: fatal: full && exit 1");
    let known = "[[known]]\nfailure = 'server exited'\nneeds = []\nbecause = 'it is full'";
    let both = format!("{known}\n{}", known.replace("[]\n", "['kill']\n"));
    for (line, entries, code, words) in choose_cases(
        1,
        [
            ("7", known, 2, "known failures have left"),
            ("9", known, 1, "db.c:9"),
            ("9", &both, 2, "needs kill · in 1 run"),
        ],
    ) {
        let workspace = Workspace::with("rumormill.toml", server.replace("LINE", line) + entries);
        let output = workspace.run("test --nemesis kill --nemesis-interval 1 --seed 1".split(' '));
        assert_says(&output, code, &[words]);
    }
}

#[test]
fn a_run_that_crashes_earlier_without_the_fault_does_not_show_that_a_known_crash_needs_it() {
    if skip_without(&[TRACING]) {
        return;
    }

    let server = CRASHING_SERVER
        .replace("exec sleep 1000", "sleep 5.5 && echo db.c:7: fatal: full && exit 1; sleep 2.2")
        .replace("LINE", "9");
    let known = "known = [
        { failure = 'server exited', needs = ['kill'], because = 'it is torn' },
        { failure = 'server exited', text = 'full', because = 'it is full' },
    ]";
    let workspace = Workspace::with("rumormill.toml", format!("{known}{server}"));
    let output = workspace.run("test --nemesis kill --nemesis-interval 1 --seed 1".split(' '));
    assert_says(&output, 2, &["ended before it could show that"]);
}

#[test]
fn the_crash_of_a_client_has_its_place() {
    if skip_without(&[TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    let crash = "sh -c 'read -r line; echo c.c:3: fatal: torn >&2; kill -ABRT $$'";
    for client in [format!("exec {crash}"), format!("{crash}; sleep 1")] {
        let report = workspace.run(["test", "-w", "lin-kv", "--json", "--client", &client]).json();
        assert_eq!(report["evidence"][0]["location"], "c.c:3", "{client}: {report}");
    }
}

#[test]
fn stored_findings_are_grouped_by_their_symptom_with_the_smallest_first() {
    let workspace = Workspace::new();
    run_in(&workspace, &hunt_with("-p brittle --fail-fast --budget 0s --out out"));
    let mut stored = read_json(&workspace, "out/hunt.json");
    let template = stored["failures"][0].clone();

    let mut findings = Vec::new();
    for (identity, size) in [
        ("broadcast: never arrived", 9),
        ("broadcast: invented", 8),
        ("broadcast: vanished", 7),
        ("broadcast: ended: node.py:7", 6),
        ("broadcast: ended: node.py:9", 5),
        ("", 4),
        ("", 3),
    ] {
        let mut finding = template.clone();
        finding["identity"] = json!(identity);
        finding["size"] = json!(size);
        findings.push(finding);
    }
    stored["failures"] = json!(findings);
    workspace.write("out/hunt.json", stored.to_string());

    assert_says(&run_in(&workspace, "merge out --out all"), 1, &["6 different failures"]);
    let merged = read_json(&workspace, "all/hunt.json");
    let sizes: Value = merged["failures"].as_array().unwrap().iter().map(|way| way["size"].clone()).collect();
    assert_eq!(sizes, json!([7, 9, 8, 6, 5, 4, 3]));
}

#[test]
fn a_crash_that_was_stored_without_its_place_joins_one_entry_in_any_order() {
    let workspace = Workspace::new();
    run_in(&workspace, &hunt_with("-p brittle --fail-fast --budget 0s --out out"));
    let mut stored = read_json(&workspace, "out/hunt.json");

    let mut findings = Vec::new();
    for (identity, message, size) in [
        ("echo: ended", "", None),
        ("echo: panic: no fig, at n.rs:#:", "n0 panicked at n.rs:2:5, handling a timer", None),
        ("echo: panic: no apple, at n.rs:#:", "n0 panicked at n.rs:2:55, handling a timer", None),
        ("echo: ended: node.py:7", "", Some(1)),
        ("echo: ended: node.py:9", "", Some(1)),
        ("echo: panic: n.rs:2:5", "", Some(1)),
    ] {
        let mut finding = stored["failures"][0].clone();
        finding["identity"] = json!(identity);
        finding["message"] = json!(message);
        finding["size"] = json!(size);
        findings.push(finding);
    }

    for rotation in 0..findings.len() {
        findings.rotate_left(1);
        stored["failures"] = json!(findings);
        workspace.write("out/hunt.json", stored.to_string());
        let merged = run_in(&workspace, &format!("merge out --out all-{rotation}"));
        assert_says(&merged, 1, &["4 different failures", "n.rs:2:55"]);
        assert_eq!(merged.stdout.matches("  also  ").count(), 2, "{merged:?}");
    }
}

#[test]
fn a_run_that_is_shrunk_several_times_counts_once() {
    let options = "-w broadcast -p flood:retry=null --node-count 3 --nemesis-interval 1 --time-limit 6";
    let workspace = Workspace::new();
    let output = run_in(&workspace, &format!("hunt {options} --seeds 7..8 --budget 300runs --out out"));
    assert_says(&output, 1, &["value lost · in 1 run"]);

    let mut stored = read_json(&workspace, "out/hunt.json");
    assert_eq!(add_up_runs(&stored), 1, "{stored}");

    // Earlier versions have stored a run for each variant.
    stored["failures"] = json!(["cut", "kill", "pause"].map(|fault| {
        let mut way = stored["failures"][0].clone();
        way["faults"] = json!([fault]);
        way["runs"] = json!(1);
        way
    }));
    workspace.write("out/hunt.json", stored.to_string());

    let merged = run_in(&workspace, "merge out --out all");
    assert_says(
        &merged,
        1,
        &["value lost · in 1 run", "also with kills, in a variant of seed", "· with pauses"],
    );
    assert_eq!(add_up_runs(&read_json(&workspace, "all/hunt.json")), 1);
}

fn add_up_runs(hunt: &Value) -> u64 {
    hunt["failures"].as_array().unwrap().iter().map(|way| way["runs"].as_u64().unwrap()).sum()
}

#[test]
fn a_failure_that_needs_a_loss_of_the_network_names_it() {
    let line = "hunt -w broadcast -p flood:retry=null --node-count 2 --set network.loss=0.3 --fail-fast";
    assert_says(&run_in(&Workspace::new(), line), 1, &["needs a lost message"]);
}

#[test]
fn a_hunt_does_not_warn_of_its_own_faults_and_a_test_gives_its_numbers_as_an_example() {
    let workspace = Workspace::new();
    let options = "-w echo --node-count 1 --nemesis crash --nemesis-interval 2 --time-limit 4 --seeds 0..12";
    let hunt = workspace.run(format!("hunt {options}").split(' '));
    assert!(hunt.code == 0 && !hunt.contains("had a result"), "{hunt:?}");
    assert_says(&workspace.run(format!("test {options}").split(' ')), 0, &["seeds, for example: only"]);
}

#[test]
fn any_budget_drops_the_faults_after_a_panic_that_precedes_all_requests() {
    let kills: Vec<_> = (1..=50)
        .map(|number| json!({ "at": format!("{number}00ms"), "for": "10ms", "fault": { "kill": ["n0"] } }))
        .collect();
    let request = json!({ "type": "echo", "echo": 1 });
    let operations: Vec<_> = (3..=50)
        .map(|number| json!({ "at": format!("{number}50ms"), "node": "n1", "request": request }))
        .collect();
    let scenario = json!({
        "name": "x", "nodes": 3, "protocol": { "brittle": { "bug": "ThirdLife" } }, "faults": kills,
        "workload": { "echo": { "time_limit": "6s" } },
        "operations": operations,
    });

    let workspace = Workspace::with("x.json", scenario.to_string());
    for (budget, request_count) in [(1, 48), (3, 1)] {
        let shrunk = run_in(&workspace, &format!("shrink x.json --budget {budget}runs --json")).json();
        let after = &shrunk["search"]["after"];
        assert!(after["faults"] == 2 && after["requests"] == request_count, "{budget} runs: {after}");
    }
}
