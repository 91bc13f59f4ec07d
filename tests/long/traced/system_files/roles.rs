//! How roles start, exit and are upgraded.

use std::collections::BTreeSet;

use super::{CLIENTS, IDLE, SET, assert_says, run, run_faults, system};

#[test]
fn nodes_have_the_names_of_their_roles_and_start_after_the_setup_of_others() {
    let Some(workspace) = system(&format!(
        "[env]\nWORDS = \"it's $(not) run\"\n[roles.app]\ncount = 2\nafter = ['my-db']\nready = 'true'\n\
         run = 'echo $(date +%S) $(hostname) $RUMORMILL_ROLE $RUMORMILL_INDEX of $RUMORMILL_NODES, $RUMORMILL_NODES_MY_DB $(getent ahostsv4 my-db | cut -c1-8 | uniq) $WORDS; sleep 1000'\n\
         [roles.my-db]\n{IDLE}setup = 'sleep 3'"
    )) else {
        return;
    };

    let output = run(&workspace, "test --log-stderr --logs logs --trace trace.jsonl --html page.html");
    assert_says(
        &output,
        0,
        &["demo · requests · 3 nodes", "app1: 03 app1 app 1 of app0 app1, my-db 10.0.2.1 it's $(not) run"],
    );

    assert!(workspace.read("logs/app0.log").contains("app0 app 0"));
    assert!(workspace.read("page.html").contains(r#""names":["app0","app1","my-db"]"#));
    assert_says(&run(&workspace, "replay trace.jsonl"), 0, &["n2"]);
}

#[test]
fn a_built_in_workload_asks_only_its_role_and_repeats() {
    let Some(workspace) = system(SET) else { return };
    let [first, second] = [(); 2].map(|()| run(&workspace, "test --verbose --log-stderr"));
    assert_says(&first, 0, &["set0: c0: starting", "set1: c1: starting"]);
    assert!(!first.stderr.contains("idle: c") && first.digest() == second.digest(), "{first:?}");
    let lost = run(&workspace, "test --env FLAGS=forgetful --nemesis kill-all");
    assert_says(&lost, 1, &["value lost", "set0", "--env FLAGS=forgetful"]);
}

#[test]
fn a_server_may_exit_only_if_its_role_says_so() {
    let test = |keys: &str| {
        let role =
            "[roles.job]\nrun = 'echo up; sleep $((3 + $RUMORMILL_INDEX * 100)); exit 3'\nready = 'true'";
        Some(run(&system(&format!("{role}\n{keys}"))?, "test --log-stderr --time-limit 4 --settle 1"))
    };
    let Some(strict) = test("count = 2") else { return };
    assert_says(&strict, 1, &["the server of job0 exited with status 3"]);

    let output = test("count = 2\nmay_exit = true").unwrap();
    assert_says(&output, 0, &["1 server ended with an error, first at", "job0 exited with status 3"]);
    assert_eq!(output.stderr.matches("job0: up").count(), 1, "{output:?}");
    assert_says(&test("may_exit = true").unwrap(), 1, &["or of a role's last server"]);
}

#[test]
fn a_fault_excuses_only_the_crashes_that_it_could_reach() {
    let worker = "[roles.worker]\nrun = 'echo >>starts; test $(wc -l <starts) -gt $CRASHES && sleep 1000; sleep 3; exit 1'\n\
                  ready = 'true'\nrestart = true";
    let Some(workspace) = system(&format!("[roles.db]\n{IDLE}{worker}")) else { return };
    let run_with = |node: &str, crashes: u32| {
        let pause = format!(r#"{{"at": "0s", "for": "1ms", "fault": {{"pause": ["{node}"]}}}}"#);
        workspace.write("s.json", format!(r#"{{"name": "s", "faults": [{pause}]}}"#));
        run(&workspace, &format!("run s.json --set settle=8s --env CRASHES={crashes}"))
    };
    assert_says(&run_with("db", 1), 0, &["1 server ended with an error"]);
    assert_says(&run_with("db", 100), 1, &["It keeps crashing, although no fault could reach it"]);
    assert_says(&run_with("worker", 4), 0, &[]);
    assert_says(&run_with("worker", 100), 1, &["worker did not stay up within 60 s (`patience`)"]);
}

#[test]
fn a_server_that_stays_up_without_faults_must_not_keep_exiting_with_status_0() {
    let role = "[roles.job]\nrun = 'test -e pid && exec sleep 0.5; touch pid; sleep $ROUND; rm pid'\nready = 'true'\nrestart = true";
    let Some(workspace) = system(role) else { return };
    workspace.write(
        "s.json",
        r#"{"name": "s", "faults": [{"at": "0s", "for": "1ms", "fault": {"kill": ["job"]}}]}"#,
    );
    assert_says(&run(&workspace, "run s.json --env ROUND=1000"), 1, &["job did not stay up", "status 0"]);
    assert_says(&run(&workspace, "run s.json --env ROUND=1"), 0, &[]);
}

#[test]
fn a_crash_loop_fails_but_a_periodic_job_passes() {
    let role = "[roles.job]\ncount = 2\nrun = 'sleep 0.$((3 + $RUMORMILL_INDEX)); exit $STATUS'\nready = 'true'\nrestart = true";
    let Some(workspace) = system(role) else { return };
    assert_says(&run(&workspace, "test --env STATUS=1"), 1, &["job0, job1 did not get ready again"]);
    assert_says(&run(&workspace, "test --env STATUS=0"), 0, &[]);
}

#[test]
fn a_server_that_exits_while_the_system_settles_fails() {
    let Some(workspace) = system("[roles.db]\nrun = 'sleep 2.7; exit 3'\nready = 'true'") else { return };
    assert_says(&run(&workspace, "test"), 1, &["the server of db exited with status 3"]);
}

#[test]
fn the_wipe_of_one_role_is_no_excuse_for_another() {
    let db = "[roles.db]\nrun = 'sleep 1000'\nready = 'test $(date +%M%S) -lt 1'";
    let Some(workspace) = system(&format!("[roles.app]\n{IDLE}count = 2\n{db}\n{CLIENTS}talk_to = 'app'"))
    else {
        return;
    };
    let faults = r#"{"at": "1s", "for": "1ms", "fault": {"kill": ["db"]}}, {"at": "1s", "for": "1ms", "fault": {"wipe": ["app0"]}}"#;
    assert_says(&run_faults(&workspace, faults), 1, &["db did not get ready again"]);
}

#[test]
fn an_upgrade_stops_a_server_behind_a_script_and_skips_a_node_that_is_gone() {
    let Some(workspace) = system(
        "[roles.db]\ncount = 3\nready = 'true'\nmay_exit = true\nupgrade = '$NEW'\n\
         run = 'sh server.sh; true'",
    ) else {
        return;
    };

    workspace.write("server.sh", "trap 'sleep 1; echo clean exit; exit' TERM; sleep 1000 & wait");
    let faults = r#"{"at": "0s", "for": "ever", "fault": {"crash": ["db0"]}},
        {"at": "1s", "fault": {"action": {"name": "upgrade", "nodes": ["db"]}}}"#;
    workspace.write("f.json", format!(r#"{{"name": "f", "faults": [{faults}]}}"#));

    let output = run(&workspace, "run f.json --log-stderr --env 'NEW=sleep 1000'");
    assert_says(&output, 0, &["db1: clean exit", "db2: clean exit"]);
    assert_says(&run(&workspace, "test --env NEW=missing"), 1, &["the server of db0 exited with status 127"]);
    assert_says(&run(&workspace, "check f.json"), 0, &["db2"]);
}

#[test]
fn a_supervisor_does_not_hide_a_server_that_never_comes_back() {
    let role = "[roles.db]\nrun = 'test -e started && exit 1; touch started up; sync; sleep 1000'\nready = 'test $(date +%M%S) -lt 1'\nrestart = true";
    let Some(workspace) = system(role) else { return };
    let output = run_faults(&workspace, r#"{"at": "1s", "for": "1ms", "fault": {"kill": ["db"]}}"#);
    assert_says(&output, 1, &["db did not get ready again"]);
}

#[test]
fn a_fatal_signal_fails_the_run_also_in_a_child_or_a_client() {
    let child = "[roles.db]\nrun = '''sleep 1; sh -c 'kill -$SIGNAL $$'; sleep 1000'''\nready = 'true'\nrestart = true\n";
    let Some(workspace) = system(child) else { return };
    assert_says(
        &run(&workspace, "test --env SIGNAL=SEGV"),
        1,
        &["fatal signal", "a process of db (sh) died of SIGSEGV"],
    );

    assert_says(&run(&workspace, "test --env SIGNAL=TERM"), 0, &[]);
    let embedded = system(
        "[clients]\nrun = 'read -r _; echo {}; read -r _; kill -ABRT $$'\nrequests = 'echo {}; echo {} #'",
    )
    .unwrap();
    assert_says(&run(&embedded, "test"), 1, &["a process of the client c0 died of SIGABRT"]);
}

#[test]
fn an_upgrade_replaces_one_server_after_the_other_on_its_disk() {
    let Some(workspace) = system(
        "[roles.db]\ncount = 2\nrun = '''trap 'echo old stops; rm up; exit' TERM; echo kept >data; touch up; sleep 1000 & wait'''\n\
         upgrade = 'echo new has $(cat data); sleep 2; touch up; echo new is up; sleep 1000'\nready = 'test -e up'",
    ) else {
        return;
    };

    let output = run(&workspace, "test --log-stderr");
    let steps = output
        .stderr
        .lines()
        .filter_map(|line| Some(line.split_once(' ')?.1))
        .filter(|line| line.matches(':').count() == 1);

    let expected = ["db0", "db1"]
        .map(|node| ["old stops", "new has kept", "new is up"].map(|step| format!("{node}: {step}")));
    assert_eq!(
        (output.code, steps.collect::<Vec<_>>()),
        (0, expected.iter().flatten().map(String::as_str).collect()),
        "{output:?}"
    );

    workspace.write("rumormill.toml", workspace.read("rumormill.toml").replace("sleep 2; touch up;", ""));
    assert_says(&run(&workspace, "test"), 1, &["db0 did not get ready again"]);
}

#[test]
fn prepare_fills_each_disk_once_for_all_seeds() {
    let role = "real_paths = ['calls']\n[roles.db]\ncount = 2\nready = 'true'\nrun = 'cat $RUMORMILL_DATA/id; rm $RUMORMILL_DATA/id; sleep 1000'\n\
                prepare = 'echo $RUMORMILL_NODE | tee -a calls >$RUMORMILL_DATA/id; sync; sleep 100; $THEN'";
    let Some(workspace) = system(role) else { return };
    workspace.write("calls", "");

    let output = run(&workspace, "test --seeds 0..3 --log-stderr");
    assert_eq!(
        (output.stderr.matches("db1: db1").count(), &*workspace.read("calls")),
        (3, "db0\ndb1\n"),
        "{output:?}"
    );

    assert_says(
        &run(&workspace, "test --env 'THEN=ls nothing'"),
        1,
        &["error: roles.db.prepare exited with status 2", "nothing"],
    );
}

#[test]
fn each_seed_draws_a_count_and_settings() {
    let role = "[roles.db]\ncount = [1, 3]\nready = 'true'\nrun = 'echo drawn $SIZE $RUMORMILL_NODES; sleep 1000'\n[vary]\nSIZE = [1, 'a b']";
    let Some(workspace) = system(&format!("{role}{CLIENTS}")) else { return };
    let draws = |options: &str| -> BTreeSet<String> {
        let output = run(&workspace, &format!("test --log-stderr --time-limit 0.5 {options}"));
        assert_says(&output, 0, &["not checked: the responses"]);
        output.stderr.lines().filter_map(|line| Some(line.split_once("db0: drawn ")?.1.to_owned())).collect()
    };

    let all =
        ["1", "a b"].map(|size| ["db0", "db0 db1", "db0 db1 db2"].map(|nodes| format!("{size} {nodes}")));
    assert_eq!(draws("--seeds 0..20"), all.into_iter().flatten().collect());
    assert!(draws("--seeds 0..4 --env SIZE=7").iter().all(|line| line.starts_with("7 ")));
}
