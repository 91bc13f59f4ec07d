//! The faults `reset`, `split` and `silent_drop`.

use super::{CommandOutput, IDLE, Workspace, assert_says, read_saved, run, run_faults, skip_without, system};

/// Returns a system in which `app` talks to `db`, with these further tables.
fn pair(tables: &str) -> Option<Workspace> {
    if skip_without(&["cc"]) {
        return None;
    }
    let workspace = system(&format!(
        "[roles.db]\nrun = './pair'\n[roles.app]\nrun = './pair 10.0.0.1'\nready = 'true'\nafter = ['db']\n{tables}"
    ))?;
    workspace.write("pair.c", include_str!("../../../fixtures/tcp_pair.c"));
    assert_says(&workspace.shell("cc -o pair pair.c"), 0, &[]);
    Some(workspace)
}

fn count_lines(output: &CommandOutput, text: &str) -> [usize; 2] {
    assert_says(output, 0, &[]);
    ["db", "app"].map(|node| output.stderr.matches(&format!("{node}: {text}")).count())
}

fn reset(keys: &str) -> String {
    format!(r#"{{"at": "0.6s", "fault": {{"reset": {{"nodes": ["db"]{keys}}}}}}}"#)
}

#[test]
fn a_reset_hits_one_connection_and_looks_as_on_linux() {
    let Some(workspace) = pair("") else { return };
    let native = workspace.shell("./pair native").stderr;
    assert!(native.contains("errno 104"), "{native}");

    let lost_response = run_faults(&workspace, &reset(r#", "on": "send""#));
    assert_eq!(count_lines(&lost_response, &native), [1, 1], "{native} {lost_response:?}");
    let [requests, responses] = count_lines(&lost_response, "whole");
    assert_eq!(requests, responses + 1);

    let idle_and_opened = run_faults(&workspace, &format!("{}, {}", reset(""), reset(r#", "on": "open""#)));
    assert_eq!(count_lines(&idle_and_opened, "events"), [2, 0], "{idle_and_opened:?}");
    assert_eq!(idle_and_opened.stderr.matches("errno 104").count(), 2);
}

#[test]
fn a_split_cuts_the_data_of_both_directions_while_it_lasts() {
    let Some(workspace) = pair("") else { return };
    let output =
        run_faults(&workspace, r#"{"at": "0.6s", "for": "0.9s", "fault": {"split": {"nodes": ["db"]}}}"#);
    assert_eq!(count_lines(&output, "in parts"), [3, 3]);
    assert_eq!(count_lines(&output, "damaged"), [0, 0]);
}

#[test]
fn a_dropped_connection_stays_silent_until_tcp_gives_up_and_a_new_one_works() {
    let Some(workspace) = pair("") else { return };
    let drop = r#"{"at": "0.6s", "for": "0.1s", "fault": {"silent_drop": {"nodes": ["db"]}}}"#;
    let silent = run_faults(&workspace, drop);
    let [_, before] = count_lines(&silent, "whole");
    assert!(before <= 2 && !silent.stderr.contains("errno"), "{silent:?}");

    let patient = run(&workspace, "run faults.json --log-stderr --set settle=930s");
    assert_eq!(patient.stderr.matches("errno 110").count(), 1, "{patient:?}");

    let restart = r#"{"at": "1s", "for": "0.1s", "fault": {"kill": ["db", "app"]}}"#;
    let [_, after] = count_lines(&run_faults(&workspace, &format!("{drop}, {restart}")), "whole");
    assert!(after > before);
}

#[test]
fn a_fault_of_other_connections_has_no_effect() {
    let Some(workspace) = pair(&format!("[roles.idle]\n{IDLE}")) else { return };
    for keys in [r#", "peers": ["idle"]"#, r#", "clients": true"#, r#", "on": "open""#] {
        assert_says(&run_faults(&workspace, &reset(keys)), 0, &["no fault took effect", "no TCP connection"]);
    }
    let split = r#"{"at": "0s", "fault": {"split": {"nodes": ["idle"]}}}"#;
    assert_says(&run_faults(&workspace, split), 0, &["no fault took effect", "no TCP data"]);
}

#[test]
fn each_strategy_draws_them_and_one_remains_after_shrinking() {
    for (kind, line, words) in
        [("reset", "errno 104", "a connection reset"), ("split", "in parts", "split TCP data")]
    {
        let Some(workspace) = pair(&format!("[logs]\nnever = ['{line}']")) else { return };
        for strategy in ["", "swarm,", "reactive,pause,"] {
            let output = run(
                &workspace,
                &format!(
                    "test --nemesis {strategy}{kind} --nemesis-interval 0.5 --seeds 0..20 --fail-fast --shrink"
                ),
            );

            assert_says(&output, 1, &[words]);
            let faults = &read_saved(&workspace, &output)["faults"];
            assert!(faults[0]["fault"][kind].is_object() && faults[1].is_null(), "{faults}");
        }
    }
}

#[test]
fn each_strategy_draws_silent_drops_and_one_remains_after_shrinking() {
    let check = "[checks]\ntalks = { on = 'app', run = 'cp lines before; sleep 1; test $(wc -l <lines) -gt $(wc -l <before)' }";
    let Some(workspace) = pair(check) else { return };
    workspace.write("rumormill.toml", workspace.read("rumormill.toml").replace("0.0.1", "0.0.1 2>lines"));
    assert_says(&run(&workspace, "test"), 0, &[]);

    for strategy in ["swarm", "reactive"] {
        let test = format!("test --nemesis silent-drop,{strategy} --nemesis-interval 0.5 --seeds 0..20");
        let output = run(&workspace, &format!("{test} --fail-fast --shrink"));
        assert_says(&output, 1, &["a silently dropped connection"]);
        assert_eq!(read_saved(&workspace, &output)["faults"].as_array().unwrap().len(), 1, "{output:?}");
    }
}

#[test]
fn a_saved_run_repeats_its_reactive_resets_and_stops() {
    let Some(workspace) = pair("") else { return };
    let mut saved = String::new();
    for seed in 0..4 {
        let options =
            format!("--nemesis reactive,reset,stop --nemesis-interval 0.2 --seed {seed} --save {seed}.json");
        let first = run(&workspace, &format!("test {options} --json"));
        let second = run(&workspace, &format!("run {seed}.json --json"));
        let [first, second] =
            [first, second].map(|output| serde_json::from_str::<serde_json::Value>(&output.stdout).unwrap());
        assert_eq!(first["digest"].as_str().unwrap(), second["digest"]);
        saved += &first["faults"].to_string();
    }

    assert!(saved.contains("reset") && saved.contains("stop"), "{saved}");
}

#[test]
fn nodes_without_sockets_or_servers_are_told_what_a_fault_needs() {
    let Some(workspace) = system("") else { return };
    for nodes in ["--protocol echo", "--bin cat", "--bin cat --virtual"] {
        for (kind, need) in [
            ("reset", "--sockets"),
            ("split", "--sockets"),
            ("stop", "needs a server"),
            ("silent-drop", "--sockets"),
            ("lookups", "--sockets"),
            ("new-address", "--sockets"),
            ("full-disk", "--disk"),
            ("one-client", "--client"),
        ] {
            let output = run(&workspace, &format!("test -w echo {nodes} --nemesis {kind}"));
            assert!(output.code > 2 && output.stderr.contains(need), "{output:?}");
        }
    }
}
