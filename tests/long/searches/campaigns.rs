//! `test`, `hunt`, `merge` and `regress` agree about the same runs, and lose no failure.

use std::process::Stdio;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use support::{
    CommandOutput, TIMEOUT, TRACING, Workspace, assert_says, fixed_command, program, skip_without,
};

/// A system whose programs are the scripts that [`system`] writes.
const FILE: &str = "name = 'toy'\nsettle = '1s'\ntime_limit = '2s'\nroles.db = { run = 'sh server.sh', ready = 'true' }\n\
                    clients = { run = 'sh client.sh', requests = 'sh load.sh', rate = 5, count = 1 }\n";

const LOAD: &str = r#"seq -f '{"type": "put", "n": %g}' $2; echo '{"type": "get", "final": true}'"#;

/// A server that logs `$LINE` when it restarts.
const SERVER: &str = "test -e started && echo $LINE; : > started; exec sleep 1000";

const SHORT: &str = "--nemesis kill --nemesis-interval 1 --time-limit 2 --budget 0s";

fn system(more_keys: &str) -> Option<Workspace> {
    if skip_without(&[TRACING]) {
        return None;
    }
    let workspace = Workspace::with("rumormill.toml", format!("{FILE}{more_keys}"));
    workspace.write("server.sh", SERVER);
    workspace.write("client.sh", "while read -r _; do echo {}; done");
    workspace.write("load.sh", LOAD);
    Some(workspace)
}

fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" {arguments}"))
}

#[test]
fn the_same_runs_get_the_same_verdict_and_warnings_from_test_and_hunt() {
    let Some(workspace) = system("checks.ok = 'true'\nlogs.never = ['corrupt']\nvary.LEAKS = [0, 1]") else {
        return;
    };

    workspace
        .write("load.sh", r#"seq -f '{"type": "put", "n": %g}' $2; seq -f '{"type": "drop", "n": %g}' 12"#);
    workspace.write(
        "client.sh",
        r#"while read -r request; do case $MODE$LEAKS$request in
            refuses*drop*) echo '{"type": "error", "code": 11}';;
            leaks1*) echo '{"type": "error", "code": 13}';;
            *) echo {};;
        esac; done"#,
    );

    // The calibration has seed 0, and must not leak.
    let drawn = run(&workspace, "test");
    if drawn.row("settings") == "LEAKS=1" {
        workspace.write("rumormill.toml", workspace.read("rumormill.toml").replace("[0, 1]", "[1, 0]"));
    }

    let options = "--nemesis reactive,swarm,kill --nemesis-interval 1 --nemesis-delay 1 --time-limit 3 --set load_ranges.batch=[1,8] --seeds 0..6 --json";
    for (variable, code) in [("MODE=right", 0), ("MODE=refuses", 0), ("MODE=leaks", 2), ("LINE=corrupt", 1)] {
        let test = run(&workspace, &format!("test {options} --env {variable}"));
        let hunt = run(&workspace, &format!("hunt {options} --env {variable} --budget 0s"));
        assert_eq!([test.code, hunt.code], [code; 2], "{test:?} {hunt:?}");
        for key in ["verdict", "runs", "unknown"] {
            assert_eq!(test.json()[key], hunt.json()[key], "{variable}: {key}");
        }

        // The texts have the times of requests, which a hunt may move.
        let [of_test, of_hunt] = [&test, &hunt].map(|output| {
            let warnings = output.json()["warnings"].as_array().cloned().unwrap_or_default();
            warnings
                .iter()
                .map(|warning| [warning["kind"].clone(), warning["runs"].clone()])
                .collect::<Vec<_>>()
        });

        assert_eq!(of_test, of_hunt, "{variable}");
        if variable == "MODE=refuses" {
            assert_says(&hunt, 0, &["no `drop` succeeded"]);
        }
    }

    assert_says(
        &run(&workspace, &format!("hunt {SHORT} --seed 0 --env MODE=refuses")),
        0,
        &["no `drop` succeeded"],
    );

    workspace.write("s.json", r#"{"name": "s"}"#);
    assert_says(
        &run(&workspace, "sweep s.json --seeds 0..2 --env MODE=refuses"),
        0,
        &["in 2 of 2 runs", "no `drop` succeeded"],
    );
}

#[test]
fn a_hunt_that_is_killed_has_saved_each_failure_and_can_be_started_again() {
    let Some(workspace) = system("logs.never = ['corrupt', 'negative']\nvary.LINE = ['corrupt', 'negative']")
    else {
        return;
    };

    let hunt = format!("hunt {SHORT} --shard 1/2 --out part");
    let mut child = fixed_command(program())
        .args(hunt.split(' '))
        .current_dir(workspace.path(""))
        .stdout(Stdio::null())
        .spawn()
        .unwrap();

    let count_stored = || {
        let stored: Value =
            serde_json::from_slice(&std::fs::read(workspace.path("part/hunt.json")).ok()?).unwrap();
        Some(stored["failures"].as_array()?.len())
    };

    let deadline = Instant::now() + TIMEOUT / 3;
    while count_stored() < Some(2) && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(20));
    }

    child.kill().unwrap();
    child.wait().unwrap();

    let merged = run(&workspace, "merge part --out all --json");
    assert_says(&merged, 1, &["corrupt", "negative"]);
    for failure in merged.json()["failures"].as_array().unwrap() {
        let line =
            if failure["message"].as_str().unwrap().contains("corrupt") { "corrupt" } else { "negative" };
        assert_says(&workspace.shell(failure["rerun"].as_str().unwrap()), 1, &[&format!("LINE={line}")]);
    }

    assert_says(&run(&workspace, &format!("{hunt} --seed 5000 --fail-fast")), 1, &["2 different failures"]);
    assert_says(&run(&workspace, &hunt), 64, &["has a hunt already"]);
}

#[test]
fn a_hunt_leaves_only_the_files_that_it_reports() {
    let Some(workspace) = system("logs.never = ['corrupt']") else { return };
    assert_eq!(run(&workspace, &format!("hunt {SHORT} --seed 0")).code, 0);
    assert!(!workspace.path("failures").exists());

    let result =
        run(&workspace, &format!("hunt {SHORT} --seeds 0..9 --env LINE=corrupt --out part --json")).json();
    let file = result["failures"][0]["file"].as_str().unwrap();
    assert_eq!(workspace.shell("echo failures/* part/failures/*").stdout, format!("{file} part/{file}\n"));
}

#[test]
fn merge_takes_only_the_shards_of_one_hunt_and_counts_a_killed_one_as_missing() {
    let Some(workspace) = system("logs.never = ['corrupt']") else { return };
    let hunt = |options| run(&workspace, &format!("hunt {SHORT} --for 0s {options}"));
    hunt("--shard 1/2 --out first");
    hunt("--shard 3/4 --out quarter");
    hunt("--shard 2/2 --out failing --env LINE=corrupt");
    workspace.write("rumormill.toml", workspace.read("rumormill.toml") + "\n# A comment changes nothing.");
    hunt("--shard 2/2 --out second --seed random");
    workspace.write("rumormill.toml", FILE);
    hunt("--shard 2/2 --out other");
    std::fs::create_dir_all(workspace.path("killed/failures")).unwrap();

    let merge = |parts| workspace.shell(&format!("rm -rf all; \"$RUMORMILL\" merge {parts} --out all"));
    assert_says(&merge("first quarter"), 64, &["one of 4 shards"]);
    assert_says(&merge("first other"), 64, &["another system file"]);
    assert_says(&merge("first second"), 0, &["no failure in 2 runs"]);
    assert_says(&merge("killed first"), 2, &["shards are missing"]);
    assert_says(&merge("killed"), 2, &["lacks 1 shard"]);
    assert_says(&merge("killed failing --fail-exit 7"), 7, &["corrupt", "lacks 1 shard"]);
}

#[test]
fn a_further_hunt_gets_new_seeds() {
    let workspace = Workspace::new();
    let hunt = |options| run(&workspace, &format!("hunt -w echo {SHORT} --for 0s {options}"));
    assert!(workspace.shell(hunt("").row("go on")).row("repeat").ends_with("--seeds 1..2"));
    assert_eq!(hunt("--shard 2/2 --seed 5 --json").json()["seeds"], json!(["1000000005..1000000006"]));

    let drawn = hunt("--seed random");
    let seed = drawn.stderr.split_whitespace().last().unwrap();
    assert!(drawn.row("repeat").contains(&format!("--seeds {seed}..")), "{drawn:?}");
    assert_ne!(hunt("--seed random").stderr, drawn.stderr);
}

#[test]
fn the_interval_is_that_of_the_option_or_else_of_the_file() {
    let Some(workspace) = system("faults.interval = '7s'") else { return };
    let hunt = |option| run(&workspace, &format!("hunt --seed 0 --time-limit 1 --json {option}")).json();
    assert_eq!(hunt("")["settings"]["unit_ns"], 7_000_000_000_u64);
    assert_eq!(hunt("--nemesis-interval 2")["settings"]["unit_ns"], 2_000_000_000);
}

#[test]
fn a_hunt_without_clients_names_no_rate() {
    let Some(workspace) = system("") else { return };
    workspace.write("rumormill.toml", FILE.split("clients").next().unwrap());
    assert_eq!(run(&workspace, &format!("hunt {SHORT} --seed 0")).row("each run"), "2 s, fault interval 1 s");
}

#[test]
fn a_hunt_keeps_the_nodes_and_the_load_of_a_scenario_file() {
    let scenario = json!({
        "name": "mine", "nodes": 3, "protocol": { "gossip": { "anti_entropy": null } }, "settle": "1s",
        "workload": { "broadcast": { "rate": 7.0, "time_limit": "4s" } }, "expect": { "msgs_per_value": "<1" }
    });
    let workspace = Workspace::with("s.json", scenario.to_string());
    let found = run(&workspace, "hunt s.json --seeds 0..6");
    assert_says(
        &found,
        1,
        &["mine · gossip · broadcast · 3 nodes", "value lost", "4 s, 7 requests/s", "ignores `expect`"],
    );

    assert_says(&workspace.shell(found.row("next")), 1, &["value lost"]);
    assert_says(
        &run(&workspace, "hunt s.json --seeds 0..6 -p gossip --settle 20 --rate 9"),
        0,
        &["9 requests/s"],
    );
}

#[test]
fn reactive_faults_cut_the_links_of_clients_and_repeat_when_saved() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    run(&workspace, "new --system");
    for seed in [0, 1] {
        let options =
            format!("--nemesis reactive,partition --nemesis-interval 1 --time-limit 10 --seed {seed}");
        let report = run(&workspace, &format!("test {options} --save s.json --json")).json();
        assert!(
            report["faults"].to_string().contains("cut_clients") && report["warnings"] == json!([]),
            "{report}"
        );

        assert_eq!(run(&workspace, "run s.json --json").json()["digest"], report["digest"]);
    }
}

#[test]
fn a_saved_failure_follows_new_and_renamed_checks_and_requests() {
    let Some(workspace) = system("checks.old = 'echo a put is lost; false'") else { return };
    assert_eq!(run(&workspace, "test").code, 1);
    let regress = |check: &str| {
        workspace.write("rumormill.toml", format!("{FILE}checks.{check}"));
        run(&workspace, "regress failures --neighbours 1")
    };
    assert_says(&regress("renamed = 'true'"), 0, &["saved with the check `old`"]);
    assert!(!regress("old = 'true'").contains("warning"));
    assert_says(&regress("old = 'echo a put is lost; false'"), 1, &["still fails · toy"]);
    assert_says(&regress("old = 'echo division by zero; false'"), 1, &["in another way"]);

    workspace.write("load.sh", format!(r#"{LOAD}; echo '{{"type": "sum", "final": true}}'"#));
    assert_says(&regress("new = 'grep -q sum'"), 0, &["other final requests"]);
    assert_eq!(run(&workspace, "run failures/*.json").code, 0);

    workspace.write("load.sh", LOAD.replace("put", "store").replace("get", "fetch"));
    workspace.write("client.sh", r#"while read -r r; do case $r in *store*|*fetch*) echo {};; *) echo '{"type": "error", "code": 10}';; esac; done"#);
    assert_says(&regress("old = 'grep -q store'"), 0, &["sends them as `store`"]);
}

#[test]
fn a_saved_failure_keeps_the_final_requests_that_depend_on_the_size_of_its_load() {
    let Some(workspace) = system("checks.audit = '! grep -q audit'") else { return };
    workspace
        .write("load.sh", format!(r#"{LOAD}; test $2 != 10 || echo '{{"type": "audit", "final": true}}'"#));
    assert_eq!(run(&workspace, "test --save s.json").code, 1);
    let mut saved: Value = serde_json::from_str(&workspace.read("s.json")).unwrap();
    saved["system"]["load_arguments"] = Value::Null;
    workspace.write("older.json", saved.to_string());
    assert_says(&run(&workspace, "regress s.json older.json"), 1, &["2 of 2 saved failures still fail"]);
}

#[test]
fn a_hunt_of_a_scenario_has_room_for_its_faults_and_for_a_failover() {
    let Some(workspace) = system("") else { return };
    workspace.write("open.json", r#"{"name": "open"}"#);
    assert_says(
        &run(&workspace, "hunt open.json --seed 0 --nemesis kill"),
        0,
        &["5 s to 20 s, 5 requests/s"],
    );

    let late = json!({ "name": "late", "nodes": 2, "protocol": { "gossip": {} }, "workload": { "broadcast": {} },
        "faults": [{ "at": "15s", "for": "1s", "fault": { "pause": ["n0"] } }] });
    workspace.write("late.json", late.to_string());
    assert_says(
        &run(&workspace, "hunt late.json --seed 0 --set faults.0.at=16s --set nemesis.interval=2s"),
        0,
        &["PASS"],
    );
}

#[test]
fn a_scenario_may_leave_its_name_and_its_workload_to_the_system_file() {
    let Some(workspace) = system("") else { return };
    workspace.write("s.json", r#"{"faults": [{"at": "3s", "for": "1s", "fault": {"kill": ["db"]}}]}"#);
    assert_says(
        &run(&workspace, "run s.json --set workload.requests.time_limit=6s"),
        0,
        &["31 of 31 requests"],
    );
    workspace.write("SYSTEM.TOML", FILE);
    assert_says(&run(&workspace, "check SYSTEM.TOML"), 0, &["Its nodes are db"]);
}

#[test]
fn the_failure_of_a_protocol_does_not_get_the_names_of_a_system() {
    let Some(workspace) = system("") else { return };
    workspace.write("rumormill.toml", FILE.replace("ready =", "count = 5, ready ="));
    run(&workspace, "test --save system.json");
    run(&workspace, "test -w broadcast -p gossip:anti_entropy=null --loss 0.9 --time-limit 1");
    let output = run(&workspace, "regress system.json failures --neighbours 0");
    assert!(output.contains("value lost") && !output.contains(" db"), "{output:?}");
}

#[test]
fn test_checks_determinism() {
    let Some(workspace) = system("real_paths = ['count']") else { return };
    workspace.write("count", "");
    assert_says(&run(&workspace, "test --check-determinism"), 0, &["every event the same"]);
    workspace
        .write("client.sh", r#"echo >> count; while read -r _; do echo "{\"n\": $(wc -l < count)}"; done"#);
    assert_says(&run(&workspace, "test --check-determinism"), 3, &["NOT DETERMINISTIC"]);
}
