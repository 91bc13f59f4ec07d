//! The rules by which the first runs of a hunt of programs find much, what a short pass admits, and the
//! deadline of a whole hunt.

use serde_json::{Value, json};
use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

use crate::planted::planted;

fn hunt(workspace: &Workspace, options: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" hunt --jobs 1 {options}"))
}

/// Asserts that one of the first runs finds a planted bug, that its saved run fails in the same words, and
/// that the correct program passes that seed.
#[track_caller]
fn assert_found(program: &str, bug: &str, strategy: &str, max_runs: u64) {
    let Some(workspace) = planted(program) else { return };
    let options = format!("--system {program}.toml --budget 0s --json");
    let broken = hunt(&workspace, &format!("{options} --env BUG={bug} --seeds 0..{max_runs} --fail-fast"));
    assert_says(&broken, 1, &[]);

    let failure = &broken.json()["failures"][0];
    assert_eq!(failure["strategy"], strategy);

    let repeated = workspace.shell(failure["rerun"].as_str().unwrap());
    assert_says(&repeated, 1, &[failure["message"].as_str().unwrap()]);
    assert_says(&hunt(&workspace, &format!("{options} --seed {}", failure["seed"])), 0, &[]);
}

#[test]
fn as_soon_as_a_node_is_back_clients_write_and_read_elsewhere() {
    assert_found("store", "warm-up", "steps", 1);
}

#[test]
fn checks_see_the_damage_of_a_crash_before_another_restart_repairs_it() {
    assert_found("tape", "early-confirm", "steps", 1);
}

#[test]
fn the_steps_of_a_reconnect_are_interrupted() {
    assert_found("clock", "gives-up", "restarts", 16);
}

#[test]
fn the_clock_steps_after_each_read_of_it() {
    assert_found("meter", "two-reads", "steps", 4);
}

#[test]
fn the_first_run_crashes_a_node_after_an_action_and_on_the_strict_disk() {
    assert_found("keys", "no-folder-sync", "steps", 1);
}

#[test]
fn a_long_outage_comes_before_any_strategy_has_its_third_run() {
    assert_found("mirror", "small-ring", "long outages", 10);
}

#[test]
fn a_light_load_leaves_a_lock_free_when_a_paused_client_returns() {
    assert_found("desk", "late-check-in", "steps", 1);
}

#[test]
fn an_action_has_all_the_steps_of_a_whole_run_of_it() {
    let Some(workspace) = planted("index") else { return };
    let result = hunt(&workspace, "--system index.toml --nemesis kill,action --seeds 0..4 --json").json();
    let steps = result["reached"]["steps"]["action rebuild"]["kill"].as_object().unwrap();
    assert!(steps.contains_key("index ends a sync #10") && steps.len() > 20, "{steps:?}");
}

#[test]
fn a_pass_is_thin_until_each_strategy_has_had_a_run_in_some_shard() {
    let Some(workspace) = planted("index") else { return };
    let options = "--system index.toml --nemesis kill";
    let first = hunt(&workspace, &format!("{options} --seeds 0..1 --out part-1"));
    assert_says(&first, 0, &["no failure in 1 run · low coverage: ", "restarts", "(no run yet)"]);
    assert_says(&hunt(&workspace, &format!("{options} --seeds 1..8 --out part-2")), 0, &[]);

    let merged = workspace.shell("$RUMORMILL merge part-1 part-2 --out all");
    assert!(merged.code == 0 && !merged.contains("coverage") && !merged.contains("no run yet"), "{merged:?}");
    let stored: Value = serde_json::from_str(&workspace.read("all/hunt.json")).unwrap();
    assert_eq!([&stored["thin"], &stored["idle_strategies"]], [&json!(false), &json!([])]);
}

#[test]
fn if_checks_only_run_at_the_end_only_the_last_outage_of_a_run_counts() {
    let Some(workspace) = planted("tape") else { return };
    let output = hunt(&workspace, "--system tape.toml --nemesis kill,crash --seed 0 --json");
    assert_says(&output, 0, &[]);
    let reached = &output.json()["reached"];
    assert!(reached["faults"]["crash"].as_u64() > Some(3), "{reached}");
    assert_eq!(reached["steps"].to_string().matches("true").count(), 1, "{reached}");
}

#[test]
fn a_kind_that_finds_nothing_to_touch_gets_no_early_run_of_its_own() {
    let Some(workspace) = planted("index") else { return };
    let options = "--system index.toml --nemesis kill,lookups,silent-drop,kill-child --seed 0 --json";
    let result = hunt(&workspace, options).json();
    assert!(result["inapplicable"]["one kind"].is_string(), "{result}");
}

#[test]
fn a_control_that_outlasts_the_hunt_leaves_its_seed_without_a_verdict() {
    if skip_without(&[TRACING]) {
        return;
    }

    // After the first restart a run ends at once. Without one, its check starts programs for hours of virtual
    // time, except in the short run of the calibration.
    let system = r#"patience = '24h'
        roles.db = { run = 'cd $RUMORMILL_DATA; test -e old && echo again; : >old; exec sleep 100000', ready = 'true' }
        clients = { run = 'while read -r _; do echo {}; done', requests = '''f() { seq -f '{"n": %g}' $2; }; f''' }
        checks.slow = 'test $(wc -l <$RUMORMILL_HISTORY) -lt 42 || while sleep 0.001; do :; done'
        logs.never = ['again']
        known = [{ failure = 'forbidden log line', needs = ['kill'], because = 'It is planted.' }]"#;

    let workspace = Workspace::with("rumormill.toml", system);
    let output = hunt(&workspace, "--nemesis kill --nemesis-interval 1 --for 2s --budget 0s --json");
    assert_says(&output, 2, &[]);

    // On a busy machine, the time can end before the first seed does.
    let result = output.json();
    assert!(result["runs"] == 0 || output.contains("the time of the hunt was over"), "{result}");
}
