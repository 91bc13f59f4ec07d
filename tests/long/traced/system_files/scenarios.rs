//! Which commands use the system file, and what a scenario can ask of it.

use serde_json::json;
use support::Workspace;

use super::{CLIENTS, IDLE, SET, assert_says, read_saved, run, system};

#[test]
fn commands_that_name_their_nodes_ignore_the_file() {
    let with_file = Workspace::with("rumormill.toml", "not even TOML");
    let without = Workspace::new();
    for command in [
        "run quickstart",
        "test -w echo --time-limit 1",
        "test -w echo -p echo --time-limit 1",
        "regress quickstart --neighbours 0",
    ] {
        let output = run(&with_file, command);
        let expected = run(&without, command);
        assert_eq!((output.code, &output.stdout), (0, &expected.stdout), "{output:?}");
    }

    assert_says(&run(&with_file, "test -w echo --time-limit 1"), 0, &["rumormill.toml is not used"]);
    assert_says(&run(&without, "test"), 64, &["--workload"]);
}

#[test]
fn a_scenario_that_names_what_the_file_lacks_starts_nothing() {
    let file = "real_paths = ['.']\n[roles.db]\nrun = 'touch started; sleep 1000'\nprepare = 'touch started $RUMORMILL_DATA/a'\nready = 'true'\n[vary]\nSIZE = [1]";
    let Some(workspace) = system(file) else { return };
    let action = |name: &str| json!({ "faults": [{ "at": "1s", "fault": { "action": { "name": name, "nodes": ["db"] } } }] });
    for (keys, words) in [
        (json!({ "system": { "roles": { "cache": ["n0"] } } }), "has no role `cache`"),
        (json!({ "names": ["cache"] }), "has no node `cache`"),
        (json!({ "system": { "settings": { "LD_PRELOAD": "./evil.so" } } }), "has no variable `LD_PRELOAD`"),
        (json!({ "system": { "settings": { "SIZE": "$(touch started)" } } }), "does not list"),
        (json!({ "system": { "run": "touch started" } }), "unknown key `run`"),
        (action("touch started"), "unknown action"),
        (action("upgrade"), "gives db no such action"),
        (json!({ "workload": { "echo": {} } }), "has no clients"),
    ] {
        let mut scenario = keys;
        scenario["name"] = json!("stranger");
        workspace.write("stranger.json", scenario.to_string());
        for command in ["run", "regress"] {
            assert_says(&run(&workspace, &format!("{command} stranger.json")), 65, &[words]);
        }
    }

    // A saved failure cannot name the file either.
    std::fs::rename(workspace.path("rumormill.toml"), workspace.path("other.toml")).unwrap();
    let saved = json!({ "name": "stranger", "nodes": 1, "workload": { "requests": {} }, "tested_program": { "system": "other.toml" } });
    workspace.write("stranger.json", saved.to_string());
    for command in ["run", "regress"] {
        assert_says(
            &run(&workspace, &format!("{command} stranger.json")),
            64,
            &["needs the commands of a system file"],
        );
    }

    assert!(!workspace.path("started").exists());
    assert_says(&run(&workspace, "run stranger.json --system other.toml"), 0, &[]);
    assert!(workspace.path("started").exists());
}

#[test]
fn a_saved_failure_works_with_every_command_and_survives_a_new_role() {
    let db = "[roles.db]\nrun = 'echo >>starts; sync; sleep 1000'\nready = 'true'\n";
    let rest = format!(
        "{CLIENTS}talk_to = 'db'\n[checks]\nonce = {{ on = 'db', run = 'test $(wc -l <starts) = 1' }}"
    );
    let Some(workspace) = system(&format!("{db}{rest}")) else { return };
    let failure = run(&workspace, "test --nemesis kill-all --rate 2 --json");
    let report = failure.json();
    let file = failure.json()["saved"][0].as_str().unwrap().to_owned();
    assert_eq!(run(&workspace, &format!("run {file} --json")).json()["digest"], report["digest"]);

    let shrunk = run(&workspace, &format!("shrink {file} --out small.json"));
    assert_eq!(read_saved(&workspace, &shrunk)["faults"][0]["fault"], json!({ "kill": ["db"] }));
    for (command, code, words) in [
        ("replay small.json", 1, "db"),
        ("view small.json --out page.html", 0, "page.html"),
        ("check small.json", 0, "\"db\""),
        ("why small.json --samples 2", 0, "on db, the check exited"),
        ("sweep small.json --seeds 0..2 --set expect=null --out sweep", 1, "on db, the check exited"),
    ] {
        assert_says(&run(&workspace, command), code, &[words]);
    }

    workspace.write("rumormill.toml", format!("[roles.first]\n{IDLE}{db}{rest}"));
    assert_says(&run(&workspace, "regress small.json"), 1, &["check: once", "db is killed"]);
}

#[test]
fn explore_leaves_out_a_role_that_is_spared() {
    let explore = |keys: &str| {
        let workspace = system(&SET.replace("count = 2", keys))?;
        let load = r#""workload": {"g-set": {"time_limit": "0.3s", "rate": 10}}"#;
        workspace.write("s.json", format!(r#"{{"name": "s", {load}}}"#));
        Some(run(&workspace, "explore s.json --kinds crash --env FLAGS=forgetful"))
    };
    let Some(exposed) = explore("") else { return };
    assert_says(&exposed, 1, &["set crashes", "acknowledged value 0"]);
    assert_says(&explore("spared = true").unwrap(), 2, &["no deviation is possible"]);
}
