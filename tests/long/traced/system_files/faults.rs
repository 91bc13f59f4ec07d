//! Faults by role and link, cuts of clients, and actions.

use std::collections::BTreeSet;

use expect_test::expect;
use serde_json::Value;

use super::{CLIENTS, IDLE, SET, assert_says, read_saved, run, run_faults, system};
use crate::seed_search::find_seed;

/// Returns the kinds of the faults that a nemesis draws, each with the roles that it names.
fn list_targets(keys_of_cache: &str, limits: &str, kinds: &str) -> Option<BTreeSet<String>> {
    let roles =
        format!("[roles.db]\n{IDLE}count = 3\n[roles.app]\n{IDLE}[roles.cache]\n{IDLE}{keys_of_cache}");
    let workspace = system(&format!(
        "{roles}{CLIENTS}talk_to = 'app'\n[actions]\nflush = {{ on = 'db', run = 'true' }}\n{limits}"
    ))?;

    run(
        &workspace,
        &format!("test --nemesis {kinds} --nemesis-interval 0.02 --save saved.json --set max_events=1"),
    );

    let saved: Value = serde_json::from_str(&workspace.read("saved.json")).unwrap();
    let describe = |fault: &Value| {
        let (kind, targets) = fault["fault"].as_object().unwrap().iter().next().unwrap();
        let roles = ["app", "cache", "db", "rest"]
            .into_iter()
            .filter(|role| targets.to_string().contains(&format!("\"{role}")));
        format!("{} {}", kind.replace("partition", "cut"), roles.collect::<Vec<_>>().join(" "))
    };

    Some(saved["faults"].as_array().unwrap().iter().map(describe).collect())
}

#[test]
fn random_faults_keep_to_the_roles_and_links_of_the_file() {
    let to_set =
        |targets: &[&str]| targets.iter().map(|target| (*target).to_owned()).collect::<BTreeSet<_>>();
    let limits = "[faults]\nroles = ['db']\nlinks = [['app', 'cache'], ['clients', 'app']]";
    let Some(limited) = list_targets("", limits, "partition,flaky,crash,kill-all,action") else { return };
    assert_eq!(
        limited,
        to_set(&["action db", "crash db", "cut app cache", "cut_clients app", "kill db", "link app cache"])
    );

    let gentle = list_targets("", limits, "reset,split,stop").unwrap();
    assert_eq!(gentle, to_set(&["reset app", "reset app cache", "split app", "split app cache", "stop db"]));
    let spared = list_targets("spared = true", "", "partition,crash").unwrap();
    assert_eq!(spared, to_set(&["crash app", "crash db", "cut app db", "cut db", "cut_clients app"]));
}

#[test]
fn a_cut_of_responses_leaves_the_client_in_doubt_about_a_write_that_happens() {
    let Some(workspace) = system(&format!("real_paths = ['history']{SET}[checks]\ncopy = 'cat >history'"))
    else {
        return;
    };

    let count_read = |direction: &str| {
        workspace.write("history", "");
        let add = |at: &str, element: u32| {
            format!(r#"{{"at": "{at}", "node": "set0", "request": {{"type": "add", "element": {element}}}}}"#)
        };

        let read = r#"{"at": "1.5s", "client": 1, "node": "set1", "request": {"type": "read"}}"#;
        let cut = format!(
            r#"{{"at": "0.2s", "fault": {{"cut_clients": {{"nodes": ["set0"], "direction": "{direction}"}}}}}}"#
        );

        workspace.write(
            "cut.json",
            format!(
                r#"{{"name": "cut", "operations": [{}, {}, {read}], "faults": [{cut}]}}"#,
                add("0s", 1),
                add("0.3s", 2)
            ),
        );

        assert_says(&run(&workspace, "run cut.json"), 0, &[]);
        let history: Vec<Value> =
            workspace.read("history").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
        assert_eq!(history[1]["outcome"], "info");
        history[2]["value"].as_array().unwrap().len()
    };

    assert_eq!((count_read("responses"), count_read("requests")), (2, 1));
}

#[test]
fn actions_are_drawn_saved_and_shrunk_like_faults() {
    let actions = "[actions]\nharmless = 'true'\ncompact = 'touch compacted'\n[checks]\nkept = { on = 'db', run = '! ls compacted' }";
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}count = 2\n{actions}")) else { return };
    let output = run(&workspace, "test --nemesis action --nemesis-interval 0.1 --shrink");
    assert_says(&output, 1, &["to 1 fault", "action compact on db"]);
    assert_eq!(read_saved(&workspace, &output)["faults"][0]["fault"]["action"]["name"], "compact");
}

#[test]
fn an_action_may_fail_but_then_proves_nothing() {
    let Some(workspace) =
        system(&format!("[roles.db]\n{IDLE}[actions]\nfails = 'false'\nmissing = './missing'"))
    else {
        return;
    };

    let action = |name: &str| {
        run_faults(
            &workspace,
            &format!(r#"{{"at": "1s", "fault": {{"action": {{"name": "{name}", "nodes": ["db"]}}}}}}"#),
        )
    };

    assert_says(&action("fails"), 0, &["no fault took effect", "its command failed, or did not end"]);
    assert_says(&action("missing"), 1, &["actions.missing exited with status 127"]);
}

#[test]
fn clocks_step_only_on_request_and_a_pass_says_so() {
    let role = "[roles.db]\nrun = 'a=$(date +%s); while sleep 0.5; do test $(date +%s) -gt $((a - 60)) || echo back; done'\nready = 'true'\n[logs]\nnever = ['back']\n";
    let Some(workspace) = system(role) else { return };
    assert_says(
        &run(&workspace, "hunt --seeds 0..2"),
        0,
        &["not tried", "clock-step", "--nemesis all", "--disk=strict"],
    );

    let hunt = |seed| format!("hunt --seed {seed} --budget 0s");
    let with_option = |seed| run(&workspace, &format!("{} --nemesis all", hunt(seed)));
    let (seed, output) = find_seed(expect!["1"], &["FAIL", "clock steps"], with_option);
    assert_says(&output, 1, &[]);

    let with_key = system(&format!("{role}[faults]\nkinds = ['all']")).unwrap();
    assert_says(&run(&with_key, &hunt(seed)), 1, &["clock steps"]);
}
