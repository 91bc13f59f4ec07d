//! Failures whose causes are known, each with the rows that its diagram must show.
//! A change of the selection must keep them all.
//!
//! `tests/suites/diagrams/scripted.rs` has further cases, whose events are written by hand.

use serde_json::{Value, json};
use support::{CommandOutput, TRACING, Workspace, assert_says, root, skip_without};

use crate::planted::planted;

fn with_fixtures(text: &str) -> String {
    text.replace("FIXTURES", &root().join("tests/fixtures").to_string_lossy())
}

/// Checks that the diagram of a command's report has rows with the `shown` texts in this order, and none with
/// a `hidden` one.
#[track_caller]
fn check(workspace: &Workspace, command: &str, shown: &[&str], hidden: &[&str]) -> CommandOutput {
    let output = workspace.shell(&with_fixtures(command));
    let report = &output.stdout;
    assert!(report.starts_with("FAIL") && report.lines().count() <= 45, "{output:?}");
    let diagram = report.split("\n\n").nth(1).unwrap_or_default();
    let text =
        diagram.split_whitespace().filter(|word| !["│", "┊"].contains(word)).collect::<Vec<_>>().join(" ");

    let mut rest = text.as_str();
    for row in shown {
        rest = rest.split_once(row).unwrap_or_else(|| panic!("`{row}` is missing or too early:\n{report}")).1;
    }

    for row in hidden {
        assert!(!text.contains(row), "`{row}` is shown:\n{report}");
    }
    output
}

/// Runs a program on a scenario with these requests, each given by its time in milliseconds and its node.
struct Case {
    scenario: Value,
    program: String,
}

impl Case {
    fn new(workload: &str, nodes: u32, program: &str) -> Case {
        let scenario = json!({
            "name": "case", "nodes": nodes, "workload": { workload: { "time_limit": "3s" } }, "settle": "1s",
            "network": { "latency": { "constant": "10ms" } }, "operations": [], "faults": [],
        });
        Case { scenario, program: program.to_owned() }
    }

    /// Runs a Python node from the fixtures.
    fn of_node(workload: &str, nodes: u32, script: &str) -> Case {
        let options = "--virtual --disk --env PYTHONPATH=FIXTURES --bin python3 -- -SB";
        Case::new(workload, nodes, &format!("{options} FIXTURES/{script}"))
    }

    /// Runs store_server.py with these mistakes.
    fn of_store(workload: &str, mistakes: &str) -> Case {
        let script = "python3 -SB FIXTURES/store_server.py";
        Case::new(workload, 1, &format!("--server '{script} server {mistakes}' --client '{script} client'"))
    }

    fn push(mut self, list: &str, item: Value) -> Case {
        self.scenario[list].as_array_mut().unwrap().push(item);
        self
    }

    fn request(self, millis: u32, node: &str, request: &Value) -> Case {
        let client = self.scenario["operations"].as_array().unwrap().len() % 2;
        self.push(
            "operations",
            json!({ "at": format!("{millis}ms"), "client": client, "node": node, "request": request }),
        )
    }

    /// Adds the elements 11, 12 and so on through n0, at these times.
    fn adds(self, times: &[u32]) -> Case {
        let add = |case: Case, (millis, element): (&u32, u32)| {
            case.request(*millis, "n0", &json!({ "type": "add", "element": element }))
        };
        times.iter().zip(11..).fold(self, add)
    }

    fn fault(self, millis: u32, lasts: &str, fault: &Value) -> Case {
        self.push("faults", json!({ "at": format!("{millis}ms"), "for": lasts, "fault": fault }))
    }

    fn take_down(self, millis: u32, kind: &str) -> Case {
        self.fault(millis, "100ms", &json!({ kind: ["n0"] }))
    }

    fn seed(mut self, seed: u32) -> Case {
        self.scenario["seed"] = seed.into();
        self
    }

    #[track_caller]
    fn check(&self, shown: &[&str], hidden: &[&str]) {
        if !skip_without(&["python3", "cc", TRACING]) {
            let workspace = Workspace::with("case.json", self.scenario.to_string());
            let build =
                if self.program.contains("./set") { "cc -o set FIXTURES/disks/snapshot_set.c;" } else { "" };
            check(
                &workspace,
                &format!("{build} \"$RUMORMILL\" run case.json {}", self.program),
                shown,
                hidden,
            );
        }
    }
}

#[test]
fn a_coordinator_answers_abort_for_a_commit_that_it_has_forgotten() {
    let times: Vec<u32> = (1..=14).map(|index| 200 * index).collect();
    Case::of_node("g-set", 2, "corpus/commits.py")
        .adds(&times)
        .fault(1_025, "10ms", &json!({ "cut": { "from": ["n0"], "to": ["n1"] } }))
        .check(&["commit tx", "no decision on t0.4", "status tx", "abort tx"], &["beat"]);
}

#[test]
fn a_retry_arrives_while_its_first_copy_is_being_stored() {
    let add =
        |case: Case, index: u32| case.request(300 * index, "n1", &json!({ "type": "add", "delta": index }));
    (1..=8)
        .fold(Case::of_node("g-counter", 2, "corpus/retries.py"), add)
        .fault(1_190, "350ms", &json!({ "pause": ["n0"] }))
        .check(&["n0 is paused", "attempt 2", "delta 4 (sent at", "delta 4 (again"], &[]);
}

#[test]
fn a_journal_is_emptied_before_the_name_of_its_snapshot_is_durable() {
    Case::of_node("g-set", 1, "corpus/journal.py truncates-first")
        .adds(&[100, 200, 300])
        .take_down(1_000, "crash")
        .seed(2)
        .check(
            &[
                "snapshot.new at offset 0, and syncs it",
                "truncates data/journal",
                "renames data/snapshot.new",
                "n0 crashes, loses",
            ],
            &[],
        );
}

#[test]
fn a_snapshot_is_renamed_without_a_sync() {
    Case::of_node("g-set", 1, "corpus/journal.py unsynced-snapshot")
        .adds(&[100, 200, 300])
        .take_down(1_000, "crash")
        .seed(2)
        .check(
            &["to data/snapshot.new", "renames", "syncs the folder", "truncates data/journal", "loses"],
            &["new at offset 0, and syncs"],
        );
}

#[test]
fn a_restart_prints_only_what_a_harmless_one_does_not() {
    Case::of_node("g-set", 1, "corpus/journal.py skips-last")
        .adds(&[100, 200, 2_000])
        .take_down(1_000, "kill")
        .check(&["n0 is killed", "the last record has no successor"], &["reading the", "journal 1.0"]);
}

#[test]
fn a_log_is_truncated_before_its_snapshot_is_written() {
    let aimed = json!({ "aimed": { "fault": "crash", "nodes": ["n0"], "during": "sync", "down": "100ms" } });
    Case::new("g-set", 1, "--client './set early-truncation'")
        .adds(&[100, 200, 300])
        .fault(302, "1s", &aimed)
        .check(&["truncates data/log", "the sync never finishes", "n0 crashes during a sync"], &["renames"]);
}

#[test]
fn sync_file_range_protects_nothing() {
    Case::new("g-set", 1, "--client './set range-sync'")
        .adds(&[100, 200, 300])
        .take_down(500, "crash")
        .seed(1)
        .check(
            &["writes 4 bytes to data/log", "calls sync_file_range on data/log", "n0 crashes, loses"],
            &[],
        );
}

#[test]
fn a_node_answers_before_its_sync_has_finished() {
    let aimed = json!({ "aimed": { "fault": "crash", "nodes": ["n0"], "during": "sync", "down": "100ms" } });
    Case::of_node("g-set", 1, "synced_set.py early")
        .adds(&[100, 600])
        .fault(500, "1s", &aimed)
        .seed(1)
        .check(&["add 12", "the sync never finishes", "n0 crashes during a sync"], &[]);
}

#[test]
fn a_server_empties_its_log_at_a_restart() {
    Case::of_store("g-set", "forgets").adds(&[100, 200]).take_down(1_000, "kill").check(
        &["to data/log at offset 0, and syncs it", "n0 is killed", "truncates data/log to 0 bytes"],
        &[],
    );
}

#[test]
fn a_server_acknowledges_writes_after_a_restart_without_storing_them() {
    Case::of_store("g-set", "drops")
        .adds(&[100, 2_000])
        .take_down(1_000, "kill")
        .check(&["to data/log at offset 0, and syncs it", "n0 is killed", "add 12 → ok", "lacks 12"], &[]);
}

#[test]
fn a_follower_reads_a_copy_that_has_missed_a_write() {
    Case::of_node("lin-kv", 3, "late_copies.py")
        .request(1_000, "n1", &json!({ "type": "write", "key": 0, "value": 7 }))
        .request(2_500, "n2", &json!({ "type": "read", "key": 0 }))
        .fault(0, "2s", &json!({ "partition": [["n2"], ["rest"]] }))
        .check(&["n2 is cut off", "copy key 0, value 7 (dropped", "reading the local copy", "✗"], &[]);
}

#[test]
fn a_value_is_lost_among_many_that_are_not() {
    let command = "\"$RUMORMILL\" run lossy-without-repair";
    check(
        &Workspace::new(),
        command,
        &["broadcast 0 → ok", "rumor message 0, hops 1 (lost", "lacks 0"],
        &["message 13"],
    );
}

#[test]
fn both_copies_of_a_rumour_are_lost() {
    check(
        &Workspace::new(),
        "\"$RUMORMILL\" run two-losses",
        &["rumor message 1, hops 1 (lost)", "lacks 1"],
        &[],
    );
}

/// Returns a workspace with a system file that has these tables, or `None` if the test is skipped.
fn system(tables: &str) -> Option<Workspace> {
    let text = format!("name = 'case'\ntime_limit = '2s'\nsettle = '1s'\n{}", with_fixtures(tables));
    (!skip_without(&["python3", TRACING])).then(|| Workspace::with("rumormill.toml", text))
}

/// Returns a system with two nodes that run this script of the fixtures, and with these further tables.
fn system_of(script: &str, tables: &str) -> Option<Workspace> {
    system(&format!(
        "[roles.db]\ncount = 2\nready = 'true'\nrun = '\"FIXTURES/failures/{script}\"'\n{tables}"
    ))
}

/// Returns the command that tests a system with a fault of this kind at a node, from 0.5 s to 1.5 s.
fn test_with(kind: &str, node: &str) -> String {
    let faults = json!([{ "at": "0.5s", "for": "1s", "fault": { kind: [node] } }]);
    format!("\"$RUMORMILL\" test --set 'faults={faults}'")
}

#[test]
fn two_threads_take_two_locks_in_opposite_orders() {
    if skip_without(&["python3", "cc", TRACING]) {
        return;
    }

    let program = "--server ./server --client 'python3 -SB FIXTURES/set_server.py client'";
    let case = Case::new("g-set", 1, program).adds(&[100, 200, 300]);
    let workspace = Workspace::with("case.json", case.scenario.to_string());
    let build = "cc -pthread -o server FIXTURES/hangs/two_locks.c";
    let command = format!("{build}; \"$RUMORMILL\" run case.json --trace trace.jsonl {program}");
    let waits = [
        "in serve waiting for the lock set_lock (held in serve)",
        "1 thread in serve waiting for the lock log_lock (held in flush)",
    ];

    let output =
        check(&workspace, &command, &["add 12", "1 thread in flush", waits[0], "since 0.2", waits[1]], &[]);
    assert_says(&output, 1, &["n0 hangs since `add 12` at 0.200 s: 1 thread in flush", &waits.join("; ")]);
    let events = workspace.run(["replay", "trace.jsonl"]);
    assert!(events.contains(waits[1]), "{events:?}");
}

#[test]
fn a_server_exits_because_a_crash_has_damaged_its_file() {
    let Some(workspace) = system_of("torn_state.sh", "") else { return };
    let command = test_with("crash", "db1") + " --seeds 0..10 --fail-fast";
    let shown =
        ["to data/segment-", "db1 crashes, loses", "data/segment-", "is unreadable", "server exited ✗"];
    let output = check(&workspace, &command, &shown, &[]);
    assert_says(&output, 1, &["server exited, after a crash of db1", "--keep-disks"]);
}

#[test]
fn a_command_fails_because_the_node_that_it_talks_to_is_killed() {
    let client = r#"[clients]
workload = 'command'
count = 1
run = '''sleep 1; python3 -S -c 'import socket; socket.create_connection(("db1", 80))' '''"#;
    let Some(workspace) = system_of("supervisor.sh", client) else { return };
    let command = test_with("kill", "db1") + " --html page.html";
    let output =
        check(&workspace, &command, &["db1 is killed", "ConnectionRefusedError", "exit status 1 ✗"], &[]);
    assert_says(&output, 1, &["command failed, after a kill of db1"]);
    assert!(workspace.read("page.html").contains(r#""node":1,"operation":0"#));
}

#[test]
fn a_server_prints_its_error_above_a_long_stack_trace() {
    let Some(workspace) = system_of("deep_trace.sh", "") else { return };
    let output =
        check(&workspace, &test_with("kill", "db1"), &["db1 is killed", "server exited ✗"], &["store.so"]);
    assert_says(&output, 1, &["ends with: IO Error: the lock is held"]);
    assert!(output.stdout.matches("store.so").count() <= 4, "{}", output.stdout);
}

#[test]
fn a_client_prints_its_error_above_a_long_stack_trace_and_does_not_hang() {
    let Some(workspace) = system("") else { return };
    workspace.write(
        "case.json",
        Case::new("g-set", 1, "").adds(&[100]).take_down(500, "kill").scenario.to_string(),
    );

    let command = "\"$RUMORMILL\" run case.json --html page.html --client FIXTURES/failures/deep_trace.sh";
    let output = check(&workspace, command, &["n0 is killed", "IO Error: the lock is held"], &["store.so"]);
    assert!(
        output.contains("did not answer its final read") && !output.contains("hangs"),
        "{}",
        output.stdout
    );

    assert!(workspace.read("page.html").contains("warnings</summary>"), "the page folds its warnings");
}

#[test]
fn an_application_warns_after_a_kill_of_its_cache() {
    let program = "python3 -S FIXTURES/failures/cached_ids.py";
    let roles = format!("[roles.cache]\nrun = '{program} cache'\n[roles.app]\nrun = '{program} app'\n");
    let clients = format!("[clients]\nrun = '{program} client'\ntalk_to = 'app'\nworkload = 'unique-ids'\n");
    let Some(workspace) = system(&(roles + &clients)) else { return };
    let generate = json!({ "type": "generate" });
    let case = Case::new("unique-ids", 2, "").request(100, "app", &generate).request(2_000, "app", &generate);
    workspace
        .write("case.json", case.fault(1_000, "100ms", &json!({ "kill": ["cache"] })).scenario.to_string());

    let shown = ["cache is killed", "the counter went back", "generate → 1 ✗"];
    check(
        &workspace,
        "\"$RUMORMILL\" run case.json",
        &shown,
        &["is starting", "overcommit", "ready to accept"],
    );
}

#[test]
fn a_check_fails_after_the_crash_of_a_supervisor_whose_probes_always_fail() {
    let Some(workspace) = system_of("supervisor.sh", "[checks]\nc = 'echo bad; exit 1'") else { return };
    let output =
        check(&workspace, &test_with("crash", "db1"), &["db1 crashes", "check: c ✗"], &["supervisor starts"]);
    assert_says(&output, 1, &["check: c, after a crash of db1"]);
    assert!(!output.contains("a child of"), "{}", output.stdout);
}

#[test]
fn a_child_crashes_long_after_the_first_lines_of_its_log() {
    let Some(workspace) = system("") else { return };
    let server = r#"'echo banner; sleep 1; sh -c "echo dying; kill -SEGV \$\$"; sleep 1000'"#;
    let options = "--ready true --client 'sleep 2; false' --node-count 1 --time-limit 3";
    let command = format!("\"$RUMORMILL\" test -w command --server {server} {options}");
    let output = check(&workspace, &command, &["fatal signal ✗"], &[]);
    assert_says(&output, 1, &["a child of n0 (sh) was ended by signal 11", "dying"]);
}

#[test]
fn a_server_does_not_get_ready_again() {
    let role = "[roles.db]\ncount = 2\nready = '! test -e $RUMORMILL_DATA/stuck'\n\
        run = 'mkdir $RUMORMILL_DATA/lock || touch $RUMORMILL_DATA/stuck; sleep 1000'";
    let Some(workspace) = system(role) else { return };
    let output = check(&workspace, &test_with("kill", "db1"), &["db1 is killed", "creates data/stuck"], &[]);
    assert_says(
        &output,
        1,
        &[
            "after a kill of db1",
            "db1 did not get ready again",
            "a child of db1 (mkdir) exited with status 1",
        ],
    );
}

#[test]
fn a_supervised_server_exits_before_it_listens_again() {
    let role = r#"[roles.db]
ready = 'sleep 1'
run = '''
if [ -e "$RUMORMILL_DATA/pid" ]; then sh -c 'echo stale pid file; exit 3'
else touch "$RUMORMILL_DATA/pid"; python3 -S FIXTURES/failures/cached_ids.py cache; fi
sleep 1000'''
[checks]
c = 'false'"#;

    let Some(workspace) = system(role) else { return };
    let output = check(&workspace, &test_with("kill", "db"), &["db is killed", "check: c ✗"], &[]);
    assert_says(&output, 1, &["a child of db (sh) exited with status 3 at 1.50 s", "stale pid file"]);
}

#[test]
fn a_request_is_followed_through_three_tiers_and_its_retry() {
    let Some(workspace) = system("") else { return };
    let shown = [
        "client front app store",
        "PUT /id00007",
        "PUT /id00007",
        "claim /id00007 → yours",
        "app is killed",
        "502 Bad Gateway",
        "(attempt 2)",
        "claim /id00007 → taken",
        "200 OK",
        "GET /names",
        "✗",
    ];

    check(
        &workspace,
        "cp FIXTURES/tiers/* .; \"$RUMORMILL\" run kill.json --trace trace.jsonl",
        &shown,
        &["save /", "background"],
    );

    let events = workspace.run(["replay", "trace.jsonl"]);
    let is_of_client =
        |line: &str| ["c0 -> ", " packet ", "tcp:80 PUT /id00007"].iter().all(|part| line.contains(part));
    assert_eq!(events.stdout.lines().filter(|line| is_of_client(line)).count(), 2, "{events:?}");

    // Earlier releases have written the names of nodes into the evidence.
    let trace = workspace.read("trace.jsonl");
    assert!(trace.contains(r#""nodes":["n2"]"#));
    workspace.write("older.jsonl", trace.replace(r#""nodes":["n2"]"#, r#""nodes":["front"]"#));
    for name in ["trace", "older"] {
        workspace.run(["view", &format!("{name}.jsonl"), "-o", &format!("{name}.html")]);
        assert!(workspace.read(&format!("{name}.html")).contains("claim /id00007 → taken"));
    }
}

#[test]
fn an_answer_is_lost_in_a_reset() {
    let Some(workspace) = system("") else { return };
    let faults = json!([{ "at": "400ms", "for": "200ms", "fault": { "reset": { "nodes": ["store"], "on": "send" } } }]);
    let command = format!("cp FIXTURES/tiers/* .; \"$RUMORMILL\" run kill.json --set 'faults={faults}'");
    check(
        &workspace,
        &command,
        &["claim /id00007", "the answer is lost", "claim /id00007 → taken"],
        &["yours"],
    );
}

#[test]
fn a_call_that_hangs_stands_where_it_is_sent() {
    let Some(workspace) = system("") else { return };
    let faults = json!([{ "at": "530ms", "for": "1400ms", "fault": { "pause": ["store"] } }]);
    let command = format!(
        "cp FIXTURES/tiers/* .; sed -i s/1s/2s/ rumormill.toml; \"$RUMORMILL\" run kill.json --set 'faults={faults}'"
    );

    check(
        &workspace,
        &command,
        &["store is paused", "<connect> (held up until 1.930 s)", "502"],
        &["<connect> → ok"],
    );
}

#[test]
fn a_diagram_goes_on_until_the_check_that_cites_an_earlier_request() {
    let tables = r#"[roles.db]
ready = 'true'
run = 'while sleep 0.1; do echo beat >> $RUMORMILL_DATA/beats; done'
[clients]
run = 'while read line; do echo {}; done'
requests = '''echo '{"type": "submit"}' '''
[checks]
done = { on = 'db', run = 'echo the job never ran; echo cite 0; exit 1' }"#;

    let Some(workspace) = system(tables) else { return };
    let operations = r#" --set 'operations=[{"at": "100ms", "node": "db", "request": {"type": "submit"}}]'"#;
    let command = test_with("kill", "db") + operations;
    let output =
        check(&workspace, &command, &["submit", "db is killed", "check: done ✗"], &["history.jsonl"]);
    assert_says(&output, 1, &["after a kill of db"]);
    assert!(output.stdout.matches("bytes to data/beats").count() <= 3, "{}", output.stdout);
}

#[test]
fn a_server_explains_its_refusal_only_in_a_log_file() {
    let role =
        "roles.web.run = 'printf fatal: >> web.log; sleep 0.1; printf \" no colour\" >> web.log; exit 1'";
    let Some(workspace) = system(role) else { return };
    let output = workspace.run(["test"]);
    assert!(output.stderr.contains("fatal: no colour"), "{output:?}");
}

#[test]
fn lines_in_log_files_are_drawn_and_searched_but_data_is_not() {
    let tables = r#"logs.never = ['^panic']
roles.web.ready = 'true'
roles.web.run = '''cd $RUMORMILL_DATA; sleep 0.5; echo panic as data >> orders.log; echo WARN twice | tee -a server.log
sleep 0.5; echo panic at last >> server.log; sleep 100'''"#;
    let Some(workspace) = system(tables) else { return };
    let output = check(
        &workspace,
        "\"$RUMORMILL\" test --trace trace.jsonl",
        &["to data/orders.log", "✗"],
        &["to data/server.log"],
    );

    assert_says(&output, 1, &["matches logs.never: panic at last"]);
    assert_eq!(workspace.read("trace.jsonl").matches(r#""text": "WARN twice""#).count(), 1);
}

#[test]
fn a_line_in_a_log_file_does_not_cut_one_on_stdout() {
    let role = "roles.web = { ready = 'true', run = 'sleep 0.5; printf FATAL:; echo fine >> web.log; sleep 0.1; echo torn; sleep 100' }";
    let Some(workspace) = system(&format!("logs.never = ['^FATAL:torn']\n{role}")) else { return };
    assert_says(&workspace.run(["test"]), 1, &["matches logs.never: FATAL:torn"]);
}

#[test]
fn a_hunt_draws_its_first_failure_whether_or_not_it_shrinks_it() {
    for budget in ["0s", "20runs"] {
        let output =
            Workspace::new().run(["hunt", "lossy-without-repair", "--seeds", "0..1", "--budget", budget]);
        assert_eq!(output.stdout.matches('✗').count(), 1, "{output:?}");
    }
}

#[test]
fn of_many_lost_changes_the_one_that_is_read_leads_and_replay_has_all() {
    let tables = r#"roles.db.ready = 'true'
roles.db.run = """cd $RUMORMILL_DATA
if [ -e started ]; then grep -q 1 version || { echo no version; exit 1; }; sleep 100; fi
touch started; sync; sleep 0.4
for name in a b c d version w x y z; do echo 1 > $name; done; sleep 100""""#;
    let Some(workspace) = system(tables) else { return };
    let faults = json!([{ "at": "0.5s", "for": "100ms", "fault": { "crash": ["db"] } }]);
    workspace.write("crash.json", json!({ "name": "crash", "seed": 1, "faults": faults }).to_string());

    let shown = ["of data/version", "other changes", "reads data/version, which has 0 bytes", "no version"];
    let output = check(&workspace, "\"$RUMORMILL\" run crash.json --html page.html", &shown, &[]);
    assert!(workspace.read("page.html").contains(r#""line":"no version""#));

    let events = workspace.run(["replay", "crash.json"]).stdout;
    let report = output.stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    let other_count = report.split_once(" other changes").unwrap().0.rsplit(' ').next().unwrap();
    assert_eq!(events.matches("writes_lost").count(), 2 + other_count.parse::<usize>().unwrap(), "{events}");
}

#[test]
fn a_server_asks_for_a_lock_that_its_child_still_holds() {
    let tables = r#"roles.db.ready = 'true'
roles.db.run = """cd $RUMORMILL_DATA; sleep 0.5
flock lock sleep 100 & sleep 0.1
flock -n -s lock true || exit 1""""#;
    let Some(workspace) = system(tables) else { return };
    if !skip_without(&["flock"]) {
        let shown = ["asks for a lock on data/lock", "asks for a shared lock on data/lock", "✗"];
        check(&workspace, "\"$RUMORMILL\" test", &shown, &[]);
    }
}

/// Checks the diagram of the planted service with this bug, for adds through app0 at these times.
fn check_service(bug: &str, times: &[u32], fault: &Value, shown: &[&str], hidden: &[&str]) {
    let Some(workspace) = planted("service") else { return };
    let add = |(millis, element): (&u32, u32)| json!({ "at": format!("{millis}ms"), "client": 0, "node": "app0", "request": { "type": "add", "element": element } });
    let scenario = json!({
        "name": "case", "workload": { "g-set": { "time_limit": "5s" } }, "network": { "latency": { "constant": "1ms" } },
        "operations": times.iter().zip(1_001..).map(add).collect::<Vec<_>>(), "faults": [fault],
    });
    workspace.write("case.json", scenario.to_string());
    let command = format!("\"$RUMORMILL\" run case.json --system service.toml --env BUG={bug}");
    check(&workspace, &command, shown, hidden);
}

#[test]
fn a_forbidden_line_is_traced_to_the_held_message_and_not_to_the_last_request() {
    let hold =
        json!({ "at": "1603100us", "for": "3s", "fault": { "hold": { "from": ["app0"], "to": ["db"] } } });
    let shown = ["P 1006 (held up", "P 1006", "1006 is applied twice"];
    check_service("check-then-put", &[100, 200, 300, 400, 500, 1_600, 4_000], &hold, &shown, &["1007"]);
}

#[test]
fn a_split_shows_where_the_data_was_cut() {
    let split = json!({ "at": "500ms", "for": "500ms", "fault": { "split": { "nodes": ["db"] } } });
    check_service("short-read", &[100, 600], &split, &["of 7 bytes at first", "**", "\\n\""], &[]);
}
