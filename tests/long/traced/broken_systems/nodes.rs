//! The exact verdicts and sentences of the rule of recovery.

use support::assert_says;

use super::{HTTP_LOAD, LOAD_WITHOUT_FINAL_WRITE, LOADS, OWN_LOAD, is_clean_pass, run_with_kill, system};

#[test]
fn four_silent_servers_of_five_fail_the_run_although_the_first_one_serves() {
    let Some(workspace) = system("hanging", "1 2 3 4", 5, OWN_LOAD) else { return };
    assert_says(
        &run_with_kill(&workspace, "2.5s", ""),
        1,
        &["no final answer", "app1", "answered no request"],
    );
}

#[test]
fn one_silent_server_of_two_fails_every_workload() {
    for load in LOADS {
        let Some(workspace) = system("hanging", "1", 2, load) else { return };
        assert_says(&run_with_kill(&workspace, "2.5s", ""), 1, &["no final answer", "app1"]);
    }
}

#[test]
fn final_requests_move_on_from_a_follower_and_checks_see_each_once_with_its_node() {
    let check = r#"finals = '''test "$(grep '"final":true' | grep -o 'app[0-9]' | xargs)" = 'app2 app2' '''"#;
    let Some(workspace) = system("refusing-writes", "0 1", 3, &format!("{OWN_LOAD}\n{check}")) else {
        return;
    };
    let output = run_with_kill(&workspace, "2.5s", "");
    assert!(is_clean_pass(&output) && output.contains("The cluster recovered"), "{output:?}");
}

#[test]
fn writes_that_hang_for_good_fail_the_run_without_a_final_write() {
    for affected in ["0 1", "1"] {
        let Some(workspace) = system("hanging-writes", affected, 2, LOAD_WITHOUT_FINAL_WRITE) else { return };
        assert_says(&run_with_kill(&workspace, "2s", ""), 1, &["answered other requests, but no `add`"]);
    }
}

#[test]
fn writes_that_all_nodes_refuse_only_after_a_fault_fail_the_run() {
    let Some(workspace) = system("refusing-writes", "0", 1, LOAD_WITHOUT_FINAL_WRITE) else { return };
    assert_says(
        &run_with_kill(&workspace, "2.5s", ""),
        1,
        &["app0 declined `add`, which works without faults"],
    );
}

#[test]
fn a_replica_that_answers_500_or_404_forever_fails_although_others_serve() {
    let only_checked = HTTP_LOAD.replace(", 'GET /set']", "]");
    for (behaviour, status) in [("failing-reads", "HTTP 500"), ("losing-routes", "HTTP 404")] {
        let Some(workspace) = system(behaviour, "2", 3, &only_checked) else { return };
        assert_says(&run_with_kill(&workspace, "1s", ""), 1, &["app2", status]);
    }
}

#[test]
fn healthy_servers_get_a_clean_pass_that_names_their_role() {
    for load in LOADS {
        let Some(workspace) = system("healthy", "", 2, load) else { return };
        let output = run_with_kill(&workspace, "2.5s", "");
        assert!(is_clean_pass(&output) && output.contains("The cluster recovered"), "{output:?}");
        assert_eq!(output.contains("both nodes of the role app"), load.contains("g-set"), "{output:?}");
    }
}

#[test]
#[ignore = "the limit for one input is 30 s of CPU time; `.ci/run thorough` runs it"]
fn an_endless_loop_is_not_called_an_exit() {
    let Some(workspace) = system("looping", "0", 1, OWN_LOAD) else { return };
    assert_says(&run_with_kill(&workspace, "1s", ""), 1, &["endless loop, after a kill of app0"]);
}

#[test]
fn an_early_fault_does_not_make_dead_nodes_look_like_followers() {
    let Some(workspace) = system("hanging", "1 2", 3, OWN_LOAD) else { return };
    let faults = serde_json::json!([
        {"at": "0s", "for": "500ms", "fault": {"pause": ["app"]}},
        {"at": "2.5s", "fault": {"kill": ["app"]}},
    ]);
    workspace.write("early.json", serde_json::json!({"name": "early", "faults": faults}).to_string());
    assert_says(&workspace.shell("$RUMORMILL run early.json"), 1, &["answered no request"]);
}
