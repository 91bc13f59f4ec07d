//! Requests, checks and patterns in logs.

use serde_json::json;

use super::{CLIENTS, IDLE, SET, assert_says, read_saved, run, run_faults, system};

#[test]
fn a_failure_shrinks_to_the_cited_request_and_the_settings_that_it_needs() {
    let check = r#"test $BAD = no || ! grep '"n": *7 *}' >/tmp/line || { echo '<b>7</b> is paid twice'; sed 's/{"id":\([0-9]*\).*/cite \1/' /tmp/line; exit 1; }"#;
    let vary = "[vary]\nBAD = ['no', 'yes']\nOTHER = [1, 2, 3, 4, 5, 6, 7, 8, 9]";
    let Some(workspace) =
        system(&format!("[roles.db]\n{IDLE}count = [1, 3]{CLIENTS}[checks]\npaid = '''{check}'''\n{vary}"))
    else {
        return;
    };

    let output = run(&workspace, "test --seeds 0..8 --fail-fast --shrink --html page.html");
    assert_says(
        &output,
        1,
        &["check: paid", "put 7 → ok ✗", "FAIL <b>7</b> is paid twice.", "settings BAD=yes · OTHER=1"],
    );

    let saved = read_saved(&workspace, &output);
    assert_eq!(saved["operations"].as_array().unwrap().len(), 1);
    assert_eq!(
        (&saved["operations"][0]["request"], &saved["system"]["final_requests"]),
        (&json!({"type": "put", "n": 7}), &json!([{"type": "get"}]))
    );

    assert!(!workspace.read("page.html").contains("<b>7"));
    // The file has its requests, and its digest.
    workspace.write("rumormill.toml", workspace.read("rumormill.toml").replace("seq -f", "false"));
    assert_says(&workspace.shell(output.row("rerun")), 1, &["FAIL"]);
}

#[test]
fn a_check_asks_the_servers_and_reads_a_history_that_judge_reads() {
    let checks = "[checks]\nask = 'python3 -S set.py check'\ncopy = 'cat >history.jsonl; cmp history.jsonl $RUMORMILL_HISTORY'";
    let Some(workspace) = system(&format!("real_paths = ['history.jsonl']{SET}{checks}")) else { return };
    workspace.write("history.jsonl", "");
    assert_says(&run(&workspace, "test"), 0, &["checks passed ask · copy"]);
    assert_says(&run(&workspace, "judge history.jsonl -w g-set"), 0, &["PASS"]);

    let first: serde_json::Value =
        serde_json::from_str(workspace.read("history.jsonl").lines().next().unwrap()).unwrap();
    assert_eq!(
        (&first["id"], &first["node"], &first["outcome"], &first["final"]),
        (&json!(0), &json!("set0"), &json!("ok"), &json!(false))
    );
}

#[test]
fn a_check_that_crashes_hangs_or_is_missing_does_not_pass() {
    for (command, words) in [
        ("echo noise >&2; echo AssertionError: lost >&2; exit 1", "FAIL AssertionError: lost."),
        ("sleep 1000", "the check did not end within 60 s"),
        ("./missing", "a program was not found"),
    ] {
        let Some(workspace) =
            system(&format!("[roles.db]\n{IDLE}[checks]\nfirst = 'true'\nsecond = '{command}'"))
        else {
            return;
        };
        assert_says(&run(&workspace, "test"), 1, &["check: second", words]);
    }
}

#[test]
fn replicas_may_lag_but_not_differ() {
    let role = "[roles.db]\ncount = 3\nready = 'true'\nrun = 'echo 1 >v; test $RUMORMILL_INDEX = 2 && sleep $LAG; echo 2 >v; sleep 1000'\n";
    let Some(workspace) = system(&format!(
        "{role}[checks]\nsame = {{ on = 'db', run = 'echo $RUMORMILL_NODE >&2; cat v', equal = true }}"
    )) else {
        return;
    };
    assert_says(&run(&workspace, "test --env LAG=3.6"), 0, &["checks passed same"]);
    assert_says(&run(&workspace, "test --env LAG=100"), 1, &["line 1 is `2` on db0, but `1` on db2"]);
}

#[test]
fn checks_wait_for_requests_that_are_sent_late_and_for_actions() {
    let check = "[checks]\nidle = { on = 'db', run = 'test ! -e busy' }";
    // Each request takes a second, so the client falls behind. Its work goes on after the response.
    let client =
        r#"run = 'while read -r request; do sleep 1; touch busy; (sleep 0.5; rm busy) & echo "{}"; done'"#;
    let requests = r#"requests = '''f() { seq -f '{"type": "put", "n": %g}' "$2"; }; f'''"#;
    let Some(backlog) = system(&format!("[roles.db]\n[clients]\n{client}\n{requests}\n{check}")) else {
        return;
    };

    assert_says(&run(&backlog, "test"), 0, &["checks passed idle"]);

    let action = "[actions]\nslow = 'touch busy; sleep $TIME; rm -f busy'";
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}{action}\n{check}")) else { return };
    let codes = [20, 100].map(|time| {
        run(&workspace, &format!("test --nemesis action --nemesis-interval 0.5 --env TIME={time}")).code
    });
    assert_eq!(codes, [0, 1]);
}

#[test]
fn a_final_request_must_succeed() {
    let client = r#"run = '''while read -r r; do case $r in *get*) echo '{"type": "error", "code": 13}';; *) echo '{"msg_id": "a"}';; esac; done'''"#;
    let clients: Vec<&str> =
        CLIENTS.lines().map(|line| if line.starts_with("run") { client } else { line }).collect();
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}{}", clients.join("\n"))) else { return };
    assert_says(&run(&workspace, "test"), 1, &["a final request to db did not succeed"]);
}

#[test]
fn wrong_requests_are_an_error_before_any_server_starts() {
    for (command, words) in [
        ("echo hello #", "printed hello: this is not a JSON object"),
        ("true", "printed no request"),
        ("ls", "exited with status 2"),
    ] {
        let Some(workspace) = system(&format!(
            "[roles.db]\nrun = 'echo started'\n[clients]\nrun = 'cat'\nrequests = '{command}'"
        )) else {
            return;
        };

        let output = run(&workspace, "test --log-stderr");
        assert_says(&output, 1, &["error: clients.requests ", words]);
        assert!(!output.stderr.contains("started") && !workspace.path("failures").exists(), "{output:?}");
    }
}

#[test]
fn patterns_apply_to_the_logs_of_servers_after_the_boot() {
    let role = "[roles.db]\nready = 'true'\nrun = 'echo recovering; sleep 1.5; echo $LINE; sleep 1000'\n[actions]\nnoisy = 'echo PANIC'\n";
    let Some(workspace) = system(&format!(
        "{role}[logs]\nnever = ['^PANIC|FATAL']\nsometimes = {{ recovery = 'recover', failover = 'promoted' }}"
    )) else {
        return;
    };

    assert_says(&run(&workspace, "test"), 0, &["never seen recovery · failover"]);
    assert_says(
        &run(&workspace, "test --env 'LINE=a FATAL end'"),
        1,
        &["db logged a line that matches logs.never: a FATAL end"],
    );

    let action = r#"{"at": "1s", "fault": {"action": {"name": "noisy", "nodes": ["db"]}}}"#;
    assert_says(&run_faults(&workspace, action), 0, &["db: noisy: PANIC"]);
    let seeds = run(&workspace, "test --nemesis kill-all --seeds 0..2");
    assert_says(&seeds, 0, &["seen recovery in 2 seeds", "\"failover\" held in no seed"]);
}

#[test]
fn a_pattern_finds_a_line_that_is_written_in_pieces() {
    let role = "[roles.db]\nrun = 'sleep 1; printf PA; sleep 0.1; printf N; sleep 0.1; echo IC; sleep 1000'\nready = 'true'";
    let Some(workspace) = system(&format!("{role}\n[logs]\nnever = ['^PANIC']")) else { return };
    assert_says(&run(&workspace, "test"), 1, &["matches logs.never: PANIC"]);
}

#[test]
fn a_check_need_not_wait_for_what_it_starts_in_the_background() {
    let Some(workspace) =
        system(&format!("[roles.db]\n{IDLE}[checks.quick]\nrun = '(sleep 100 &); echo fine'"))
    else {
        return;
    };
    assert_says(&run(&workspace, "test"), 0, &["checks passed quick"]);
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
    assert_says(
        &run(&workspace, "regress two.json --neighbours 1"),
        2,
        &["none of its requests `put` succeeds"],
    );
}

#[test]
fn a_load_that_hangs_for_good_without_a_fault_proves_nothing_but_one_that_is_refused_passes() {
    for (code, status, text) in [(13, 2, "s on failed, also while there was no fault"), (11, 0, "PASS")] {
        let stops = format!(
            r#"case $request in *put*[12][0-9]*) echo "{{\"type\": \"error\", \"code\": {code}}}";; *) echo "{{}}";; esac"#
        );
        let clients = CLIENTS.replace(r#"echo "{}""#, &stops);
        let Some(workspace) = system(&format!("[roles.db]\n{IDLE}{clients}[checks]\nc = 'true'")) else {
            return;
        };

        assert_says(&run(&workspace, "test --rate 10"), status, &[text]);
    }
}

#[test]
fn a_pass_names_the_client_whose_requests_never_work_again_after_a_fault() {
    let fails = r#"n=$((n+1)); case $request in *put*) test $n -gt 9 -a $n -le $LAST;; *) false;; esac && echo "{\"type\": \"error\", \"code\": 13}" || echo "{}""#;
    let clients = CLIENTS.replace(r#"echo "{}""#, fails);
    let text = format!("[roles.db]\n{IDLE}{clients}rate = 10\n[checks]\nc = 'true'");
    let Some(workspace) = system(&text) else { return };
    let kill = json!({"at": "0.1s", "for": "0.1s", "fault": {"kill": ["db"]}});
    workspace.write("s.json", json!({"name": "s", "faults": [kill]}).to_string());

    let [stuck, recovered] = [1000, 14].map(|last| run(&workspace, &format!("run s.json --env LAST={last}")));
    assert_says(&stuck, 0, &["the client c0 of db did not recover"]);
    assert_says(&recovered, 0, &["PASS"]);
    assert!(!recovered.stdout.contains("did not recover"), "{}", recovered.stdout);
}

#[test]
fn a_scenario_that_lists_operations_is_told_that_it_has_no_final_requests() {
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}{CLIENTS}")) else { return };
    let operations = json!([{"at": "0.1s", "client": 0, "node": "db", "request": {"type": "put", "n": 1}}]);
    let mut scenario = json!({"name": "s", "operations": operations});
    workspace.write("without.json", scenario.to_string());
    scenario["system"] = json!({"final_requests": [{"type": "get"}]});
    workspace.write("with.json", scenario.to_string());
    let notes = ["without", "with"].map(|name| run(&workspace, &format!("run {name}.json")).stderr);
    assert_eq!(notes.map(|note| note.contains("list those in `system.final_requests`")), [true, false]);
}

#[test]
fn a_kill_that_must_hit_a_rare_file_operation_moves_to_the_first_one() {
    let rotates = "cd $RUMORMILL_DATA; ! ls new.* || exit 1; while sleep 0.2; do : >new.$((n+=1)); sleep 0.004; mv new.$n log; done";
    let Some(workspace) = system(&format!("[roles.db]\nrun = '{rotates}'\nready = 'true'")) else { return };

    // Each pause delays all later rotations.
    let mut faults =
        ["0.31s", "0.87s"].map(|at| json!({"at": at, "for": "0.23s", "fault": {"pause": ["db"]}})).to_vec();
    workspace.write("s.json", json!({"name": "s", "faults": faults}).to_string());
    assert_says(&run(&workspace, "run s.json --trace t.jsonl"), 0, &["PASS"]);

    let trace = workspace.read("t.jsonl");
    let creation = trace.lines().find(|line| line.contains("new.6")).unwrap();
    let at =
        serde_json::from_str::<serde_json::Value>(creation).unwrap()["at_ns"].as_u64().unwrap() + 2_000_000;
    faults.push(json!({"at": format!("{at}ns"), "for": "0.1s", "fault": {"kill": ["db"]}}));
    workspace.write("s.json", json!({"name": "s", "faults": faults}).to_string());

    let output = run(&workspace, "shrink s.json --budget 60runs");
    assert_says(&output, 0, &["server exited, after a kill of db"]);
    assert_eq!(read_saved(&workspace, &output)["faults"].as_array().unwrap().len(), 1);
}
