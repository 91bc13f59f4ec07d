//! Passes that would prove nothing, the identity of failures, and the words for what has happened.

use super::{CLIENTS, IDLE, assert_says, read_saved, run, run_faults, system};

#[test]
fn ready_must_hold_at_the_end_but_may_take_its_time() {
    let role = "[roles.worker]\nrun = 'touch alive; sleep 1; rm alive; sleep $TIME; touch alive; sleep 1000'\nready = 'test -e alive'";
    let Some(workspace) = system(role) else { return };
    assert_says(
        &run(&workspace, "test --env TIME=1000"),
        1,
        &["server not ready", "roles.worker.ready exited with status 1"],
    );
    assert_says(&run(&workspace, "test --env TIME=20"), 0, &["PASS"]);
}

#[test]
fn a_type_of_request_that_hangs_for_good_without_a_fault_leaves_no_verdict() {
    let client =
        r#"while read -r r; do case $r in *put*) test -e full && sleep 100; : >full;; esac; echo {}; done"#;
    let load = r#"printf "{\"type\": \"%s\"}\n" put get put get put get #"#;
    let Some(workspace) = system(&format!("[clients]\nrun = '{client}'\nrequests = '{load}'")) else {
        return;
    };

    assert_says(&run(&workspace, "test"), 2, &["answered other requests, but no `put`"]);
    // It may be waiting for a job, so a fault that ends before its last success changes nothing.
    assert_says(
        &run_faults(&workspace, r#"{"at": "0s", "for": "1ms", "fault": {"pause": ["node"]}}"#),
        2,
        &["but no `put`"],
    );
}

#[test]
fn options_get_the_verdicts_of_a_file() {
    let Some(workspace) = system("") else { return };
    let test = "test -w command --node-count 1 --time-limit 3 --client 'sleep 2' --server 'sh server.sh' --ready 'test ! -e stuck'";
    for (defect, words) in [("sh -c 'kill -SEGV $$'", "fatal signal"), ("touch stuck", "server not ready")] {
        workspace.write("server.sh", format!("sleep 1; {defect}; sleep 1000"));
        assert_says(&run(&workspace, test), 1, &[words]);
    }
}

#[test]
fn a_check_that_cannot_fail_is_named() {
    for (command, words) in [
        ("true", "it printed nothing on all nodes"),
        ("cat missing | md5sum", "the checksum of nothing"),
        ("echo 1", ""),
    ] {
        let check = format!("[checks]\nsame = {{ on = 'db', run = '{command}', equal = true }}");
        let Some(workspace) = system(&format!("[roles.db]\n{IDLE}count = 2\n{check}")) else { return };
        let output = run(&workspace, "test");
        assert_says(&output, 0, &[words]);
        assert_eq!(output.contains("the check same may prove nothing"), !words.is_empty(), "{output:?}");
    }
}

#[test]
fn a_check_fails_if_its_pipe_lacks_a_program() {
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}[checks]\nsorted = 'no-such-tool | sort'"))
    else {
        return;
    };
    assert_says(&run(&workspace, "test"), 1, &["no-such-tool", "install that program"]);
}

#[test]
fn a_pattern_sees_a_line_as_it_was_written_or_is_refused() {
    for (line, pattern, code, words) in [
        (r"a\tERROR\tb", r"'\tERROR\t'", 1, "forbidden log line"),
        (r"a\t\033[31mERROR\033[0m\r", r"'\tERROR$'", 1, "forbidden log line"),
        (r"\357\273\277ERROR: ", "'^ERROR: '", 1, "forbidden log line"),
        ("%9000s ERROR", "'ERROR'", 1, "forbidden log line"),
        ("a ERROR b", r"'\tERROR\t'", 0, "PASS"),
        ("ERROR", r#""\bERROR\b""#, 65, "write the pattern in single quotes"),
        ("ERROR", r"'ERROR\n'", 65, "a line break never matches"),
    ] {
        let role = format!("[roles.db]\nrun = 'sleep 1; printf \"{line}\\n\"; sleep 1000'\nready = 'true'");
        let Some(workspace) = system(&format!("{role}\n[logs]\nnever = [{pattern}]")) else { return };
        assert_says(&run(&workspace, "test"), code, &[words]);
    }
}

#[test]
fn loads_clients_and_checks_may_print_a_byte_order_mark_and_crlf() {
    let clients = "[clients]\nrun = 'while read -r _; do cat response; done'\nrequests = 'cat load load #'";
    let Some(workspace) = system(&format!("{clients}\n[checks]\nc = '! cat finding'")) else { return };
    workspace.write("load", "\u{feff}{\"type\": \"put\"}\r\n\r\n");
    workspace.write("response", "\u{feff}{}\r\n");
    workspace.write("finding", "\u{feff}cite 1\r\nit is lost\r\n");
    assert_says(&run(&workspace, "test"), 1, &["put → ok ✗", "FAIL it is lost."]);
}

#[test]
fn too_many_requests_are_refused_before_the_load_runs() {
    let Some(workspace) = system("[clients]\nrun = 'cat'\nrequests = 'false'") else { return };
    let output = run(&workspace, "test --rate 100000");
    assert!(output.code >= 64 && output.stderr.contains("a load may have at most 50000"), "{output:?}");
}

#[test]
fn a_hunt_tells_forbidden_patterns_apart() {
    let role =
        "[roles.db]\nrun = 'test -e started && echo $ENGINE; touch started; sleep 1000'\nready = 'true'";
    let rest = "[vary]\nENGINE = ['corrupt', 'negative']\n[logs]\nnever = ['corrupt', 'negative']";
    let Some(workspace) = system(&format!("{role}\n{rest}")) else { return };
    let output = run(&workspace, "hunt --nemesis kill-all --seeds 0..6 --budget 20runs");
    assert_says(&output, 1, &["2 different failures", "corrupt", "negative"]);
}

#[test]
fn shrinking_keeps_the_sentence_of_a_check_but_not_its_numbers() {
    let check = r#"n=$(grep -c put); echo "$((100 / n))% of order-$n is lost"; echo cite 0; exit 1"#;
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}{CLIENTS}[checks]\nc = '{check}'")) else {
        return;
    };
    let output = run(&workspace, "test --shrink");
    assert_says(&output, 1, &["100% of order-1 is lost"]);
    assert_eq!(read_saved(&workspace, &output)["operations"].as_array().unwrap().len(), 1);
}

#[test]
fn a_response_with_an_error_key_is_no_success() {
    let clients = CLIENTS.replace(r#"echo "{}""#, "cat response");
    let Some(workspace) = system(&clients) else { return };
    for (response, code, words) in [
        (r#"{"error": "connection refused"}"#, 2, "connection refused"),
        (r#"{"error": null}"#, 0, "PASS"),
        (r#"{"type": "declined", "error": "sold out"}"#, 0, "PASS"),
    ] {
        workspace.write("response", format!("{response}\n"));
        assert_says(&run(&workspace, "test"), code, &[words]);
    }
}

#[test]
fn a_fault_that_outlasts_the_load_is_named_and_a_kill_is_replayed_as_one() {
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}[checks]\nc = 'true'")) else { return };
    let faults = r#"{"at": "0.1s", "for": "0.1s", "fault": {"crash": ["db"]}}, {"at": "1s", "for": "30s", "fault": {"kill": ["db"]}}"#;
    assert_says(&run_faults(&workspace, faults), 0, &["faults[1] (kill) should last until 31.00 s"]);
    let replay = run(&workspace, "replay faults.json").stdout;
    let events = replay.lines().filter_map(|line| line.split_whitespace().last());
    assert_eq!(
        events.filter(|event| ["crash", "kill"].contains(event)).collect::<Vec<_>>(),
        ["crash", "kill"]
    );
}

#[test]
fn a_failure_names_its_action_or_upgrade() {
    let role = "[roles.db]\nrun = 'until test -e stop; do sleep 0.1; done; exit 1'\nready = 'true'\nupgrade = 'false'";
    let Some(workspace) = system(&format!("{role}\n[actions]\nstop = 'touch stop'")) else { return };
    for (name, words) in [("stop", "after the action `stop`"), ("upgrade", "after a rolling upgrade")] {
        let action = serde_json::json!({"at": "0.1s", "fault": {"action": {"name": name, "nodes": ["db"]}}});
        let output = run_faults(&workspace, &action.to_string());
        assert_says(&output, 1, &[words]);
    }
}

#[test]
fn a_variable_keeps_its_trailing_zero_and_a_scenario_may_have_it_as_a_number() {
    let rest = "[env]\nW = 1.20\n[vary]\nV = [3.10]\n[checks]\nc = 'test $V-$W = 3.10-1.20'";
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}{rest}")) else { return };
    workspace.write("saved.json", r#"{"name": "saved", "system": {"settings": {"V": 3.1}}}"#);
    for command in ["test", "run saved.json"] {
        assert_says(&run(&workspace, command), 0, &["V=3.10"]);
    }
}

#[test]
fn a_report_does_not_advise_to_remove_a_file_that_a_server_has_edited() {
    let Some(workspace) = system("[roles.db]\nrun = 'echo b >>settings; sleep 1; exit 1'\nready = 'true'")
    else {
        return;
    };
    workspace.write("settings", "a\n");
    let output = run(&workspace, "test");
    assert_says(&output, 1, &["which existed before the run", "use a path in $RUMORMILL_DATA"]);
    assert!(!output.contains("remove"), "{output:?}");
}
