//! What counts as a step, and what a saved failure remembers of its steps.

use expect_test::expect;
use serde_json::Value;
use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

use crate::planted::planted;
use crate::seed_search::find_seed;

const FIRST_RUN: &str = "hunt --seed 0 --jobs 1 --nemesis-interval 1 --budget 0s";

/// The roles of tests/fixtures/steps.py that several systems share.
const STORE: &str = "roles.db.run = 'exec python3 -S steps.py store'";
const WRITER: &str = r#"clients = { run = 'exec python3 -S steps.py writer', count = 1, requests = '''f() { seq -f '{"type": "put", "n": %g}' $2; }; f''' }"#;

fn system(lines: &[&str]) -> Option<Workspace> {
    if skip_without(&["python3", TRACING]) {
        return None;
    }
    let workspace = Workspace::with(
        "rumormill.toml",
        format!("settle = '3s'\nlogs.never = ['BUG']\n{}", lines.join("\n")),
    );
    workspace.write("steps.py", include_str!("../../fixtures/steps.py"));
    Some(workspace)
}

fn run(workspace: &Workspace, arguments: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" {arguments}"))
}

#[test]
fn a_kill_falls_between_two_calls_on_files() {
    let Some(workspace) = system(&[STORE, WRITER]) else { return };
    let arguments = "hunt --seeds 0..3 --jobs 1 --nemesis-interval 1 --budget 0s --nemesis kill --fail-fast";
    let broken = run(&workspace, &format!("{arguments} --env MISTAKE=removes-first"));
    assert_says(&broken, 1, &["BUG: the file is gone"]);
    assert_says(&workspace.shell(broken.row("next")), 1, &["BUG: the file is gone"]);
    assert_says(&run(&workspace, arguments), 0, &["put: all "]);
}

#[test]
fn a_full_disk_meets_a_short_append() {
    let Some(workspace) = system(&[STORE, WRITER]) else { return };
    let output = run(&workspace, &format!("{FIRST_RUN} --nemesis full-disk --env MISTAKE=appends"));
    assert_says(&output, 1, &["BUG: the append has failed"]);
}

#[test]
fn each_round_trip_of_a_client_is_a_step() {
    let Some(workspace) = system(&["roles.db.run = 'exec python3 -S steps.py echo'", WRITER]) else { return };
    let output = run(&workspace, &format!("{FIRST_RUN} --nemesis reset --rate 4 --env TRIPS=5"));
    assert_says(&output, 0, &["put: all 5 messages with resets"]);
}

#[test]
fn the_work_of_a_timer_has_steps() {
    let worker = "roles.worker = { run = 'exec python3 -S steps.py job', ready = 'true', after = ['db'] }";
    let Some(workspace) = system(&["roles.db.run = 'exec python3 -S steps.py echo'", worker]) else { return };
    let output = run(&workspace, &format!("{FIRST_RUN} --nemesis reset"));
    assert_says(&output, 1, &["BUG: the job is half done", "timers of worker: "]);
}

#[test]
fn datagrams_are_duplicated_in_the_first_run_and_get_no_faults_of_tcp() {
    let Some(workspace) = system(&["roles.peer = { run = 'exec python3 -S steps.py peer', count = 2 }"])
    else {
        return;
    };
    assert_says(&run(&workspace, &format!("{FIRST_RUN} --env MISTAKE=counts-twice")), 1, &["BUG: twice"]);
    assert_says(&run(&workspace, FIRST_RUN), 0, &["with duplicates", "(the system used only UDP)"]);
}

#[test]
fn a_single_connection_keeps_the_faults_of_tcp() {
    let Some(workspace) = system(&["roles.peer = { run = 'exec python3 -S steps.py peer', count = 2 }"])
    else {
        return;
    };
    for seconds in [0, 2] {
        let output = run(&workspace, &format!("{FIRST_RUN} --env GREETS_AFTER={seconds}"));
        assert!(output.code == 0 && !output.contains("UDP"), "{output:?}");
    }
}

#[test]
fn with_all_kinds_some_runs_have_the_strict_disk_and_a_failure_says_that_it_needs_it() {
    let Some(workspace) = system(&[STORE, WRITER]) else { return };
    let others = "-partition,-pause,-kill,-stall,-stop,-reset,-split,-one-client,-skew,-clock-step,-disk,-full-disk,\
        -lookups,-silent-drop,-kill-child,-slow-sync";
    let arguments = format!(
        "hunt --nemesis all,{others} --nemesis-interval 1 --time-limit 3 --env MISTAKE=skips-folder \
         --budget 40runs"
    );

    let parts = ["BUG: a listed file is missing", "the strict disk"];
    let (seed, drawn) =
        find_seed(expect!["0"], &parts, |seed| run(&workspace, &format!("{arguments} --seed {seed}")));
    assert_says(&drawn, 1, &[]);

    let shrunk = workspace.shell(drawn.row("next"));
    assert_says(&shrunk, 1, &["FAIL", "BUG: a listed file is missing"]);
    assert_says(&run(&workspace, &format!("{arguments} --seed {seed} --disk=ordered")), 0, &[]);
}

#[test]
fn regress_finds_the_step_of_a_saved_fault_after_the_program_has_changed() {
    let Some(workspace) = planted("service") else { return };
    let options = "--system service.toml --env BUG=claim --jobs 1";
    let hunt =
        |seed| run(&workspace, &format!("hunt {options} --nemesis kill --seed {seed} --budget 0s --json"));
    let result = find_seed(expect!["0"], &[r#""verdict": "fail""#], hunt).1.json();
    let file = result["failures"][0]["file"].as_str().unwrap();
    let saved: Value = serde_json::from_str(&workspace.read(file)).unwrap();
    assert!(saved["anchors"].as_array().unwrap().len() > 1, "{saved}");

    let small = run(&workspace, &format!("shrink {file} {options} --budget 3runs --out small.json"));
    let saved: Value = serde_json::from_str(&workspace.read("small.json")).unwrap();
    assert_eq!(saved["faults"].as_array().unwrap().len(), 1, "{small:?}");

    // The app now makes three more round trips before the part that has the bug.
    let trips =
        "if (verb != 'L') for (int i = 0; i < 3; i++) if (query('H', 0, reply) != ANSWERED) return 0;";
    let source = workspace.read("service.c");
    workspace.write(
        "changed.c",
        source.replace("    enum Outcome outcome;", &format!("enum Outcome outcome; {trips}")),
    );

    assert_says(&workspace.shell("cc -o service changed.c"), 0, &[]);
    for limit in ["", "--neighbours 1"] {
        let output = run(&workspace, &format!("regress small.json {options} {limit}"));
        assert_says(&output, 1, &["with other timing"]);
    }

    // A fault whose step never comes proves nothing, although each run without it passes.
    let mut stale = saved.clone();
    stale["anchors"][0]["task"] = "gone".into();
    stale["faults"][0]["fault"] = serde_json::json!({ "full_disk": { "nodes": ["app0"] } });
    workspace.write("stale.json", stale.to_string());
    assert_says(
        &run(&workspace, &format!("regress stale.json {options} --neighbours 6")),
        2,
        &["took effect"],
    );

    let fixed = options.replace("claim", "none");
    assert_says(&run(&workspace, &format!("regress small.json {fixed}")), 0, &[]);
}
