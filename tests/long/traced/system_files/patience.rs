//! Checks that need more time, several failing checks, and what a run without faults excuses.

use super::{CLIENTS, IDLE, assert_says, run, run_faults, system};

/// Clients whose writes have ids, and go to a file on their node.
/// `$STORE` is the command that appends its stdin.
const WRITERS: &str = r#"
[roles.db]
[clients]
run = 'while read -r request; do echo "$request" | sh -c "$STORE"; echo "{}"; done'
requests = '''f() { seq -f '{"type": "put", "id": "job-%g"}' "$2"; }; f'''
"#;

#[test]
fn a_backlog_is_not_called_lost() {
    // Each look at the listing shows the jobs that a worker has done by then, one every `$PACE` seconds.
    let check = "[checks]\njobs.once_in = 'head -n $((($(date +%s) - $(stat -c %Y queue)) / PACE)) queue'";
    let Some(workspace) = system(&format!("[env]\nSTORE = 'cat >>queue'\n{WRITERS}{check}")) else { return };
    assert_says(&run(&workspace, "test --env PACE=1"), 0, &["the check jobs passed only", "job-"]);
    assert_says(&run(&workspace, "test --env PACE=1000"), 1, &["job-1 was acknowledged, but is not in"]);
    assert_says(
        &run(&workspace, "test --settle 9 --env PACE=8"),
        2,
        &["still changed after 60 s (`patience`)"],
    );
}

#[test]
fn a_listing_gets_an_empty_stdin() {
    let Some(workspace) = system(&format!("[env]\nSTORE = 'true'\n{WRITERS}[checks]\njobs.once_in = 'cat'"))
    else {
        return;
    };
    assert_says(&run(&workspace, "test"), 1, &["job-1 was acknowledged, but is not in"]);
}

#[test]
fn grace_forgives_the_last_writes_before_a_power_loss() {
    let rest = format!(
        "[env]\nSTORE = 'cat >>$RUMORMILL_DATA/jobs'\n{WRITERS}[checks]\njobs.once_in = 'cat $RUMORMILL_DATA/jobs'"
    );

    let crash = r#"{"at": "1s", "for": "1ms", "fault": {"wipe": ["db"]}}, {"at": "1s", "for": "1ms", "fault": {"crash": ["db"]}}"#;
    for (grace, code) in [("2s", 0), ("1ms", 1)] {
        let Some(workspace) = system(&format!("grace = '{grace}'\n{rest}")) else { return };
        assert_says(&run_faults(&workspace, crash), code, &[]);
    }

    let Some(workspace) = system(&format!("grace = '2s'\n[roles.db]\n{IDLE}{CLIENTS}")) else { return };
    assert_says(&run(&workspace, "check rumormill.toml"), 65, &["rumormill.toml:5", "once_in"]);
}

#[test]
fn a_check_that_passes_only_because_it_has_run_before_fails() {
    let check =
        "[checks]\nqueue = 'test -e drained || { touch drained; echo a job is there twice; exit 1; }'";
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}{check}")) else { return };
    assert_says(&run(&workspace, "test"), 1, &["is there twice"]);
}

#[test]
fn a_check_that_passed_early_runs_again_after_a_late_pass() {
    let role = "[roles.db]\nrun = 'sleep 4; touch drained repeated; sleep 1000'\nready = 'true'";
    let checks = "[checks]\nonce = { on = 'db', run = 'test ! -e repeated' }\nall = { on = 'db', run = 'test -e drained' }";
    let Some(workspace) = system(&format!("{role}\n{checks}")) else { return };
    assert_says(&run(&workspace, "test"), 1, &["check: once", "the check all passed only"]);
}

#[test]
fn every_failing_check_is_a_problem_of_the_run() {
    let checks =
        "[checks]\nfirst = 'echo one is lost; false'\nsecond = 'true'\nthird = 'echo two are late; false'";
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}{checks}")) else { return };
    assert_says(&run(&workspace, "test --json"), 1, &["one is lost", "two are late"]);
}

#[test]
fn a_failure_ends_where_its_answer_was_first_seen() {
    let Some(workspace) = system("") else { return };
    let role = "[roles.db]\nrun = 'while sleep 20; do echo tick; done'\nready = 'true'";
    workspace.write("rumormill.toml", format!("time_limit = '1s'\n{role}\n[checks]\nc = 'false'"));
    let output = run(&workspace, "test --trace trace.jsonl --log-stderr");
    assert_says(&output, 1, &["still failed 120 s later; if the system needs longer, set `settle`"]);
    assert!(output.stderr.contains("tick") && !workspace.read("trace.jsonl").contains("tick"), "{output:?}");
}

#[test]
fn a_shop_that_sells_out_during_a_fault_has_recovered() {
    let client = r#"while read -r _; do echo >>sold; test $(wc -l <sold) -le 6 && echo "{}" || echo "{\"type\": \"error\", \"code\": 11}"; done"#;
    let load = r#"f() { yes "{\"type\": \"buy\"}" | head -n $2; }; f"#;
    let Some(workspace) = system(&format!("[roles.db]\n[clients]\nrun = '{client}'\nrequests = '{load}'"))
    else {
        return;
    };
    let pause = r#"{"at": "0s", "for": "1.9s", "fault": {"pause": ["db"]}}"#;
    assert_says(&run_faults(&workspace, pause), 0, &["can end so without faults, too"]);
}

#[test]
fn settle_begins_when_a_stop_has_really_ended() {
    // The server ignores SIGTERM, and needs 0.8 s after its start for what the check wants.
    let role = "[roles.db]\nrun = 'quit() { kill $!; exit; }; trap : TERM; trap quit INT; rm -f warm; sleep 0.8; touch warm; while :; do sleep 1000 & wait; done'\nready = 'true'";
    let check = "[checks]\nwarm = { on = 'db', run = 'test -e warm' }";
    let stop = r#"{"at": "1.5s", "for": "0.1s", "fault": {"stop": {"nodes": ["db"], "grace": "3s"}}}"#;
    let Some(workspace) = system(&format!("{role}\n{check}")) else { return };
    let output = run_faults(&workspace, stop);
    assert_says(&output, 0, &["db was killed", "from 1.5 s to 4.5 s"]);
    assert!(!output.contains("passed only"), "{output:?}");

    let Some(workspace) = system(&format!("{role}\nstop_signal = 'SIGINT'\n{check}")) else { return };
    let output = run_faults(&workspace, stop);
    assert_says(&output, 0, &["the server gets SIGINT", "from 1.5 s to 1.6 s"]);
    assert!(!output.contains("was killed"), "{output:?}");
}
