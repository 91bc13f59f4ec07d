//! The plan of a hunt: faults at every step, the limit on restarts, loads that end during a fault, and
//! `--for`.

use expect_test::{Expect, expect};
use serde_json::{Value, json};
use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

use crate::planted::planted;
use crate::seed_search::find_seed;

const SERVICE: &str = "--system service.toml --jobs 1";
const COUNTER: &str = "-w g-counter --bin ./counter --virtual --node-count 3 --jobs 1";

fn system(server: &str, more_keys: &str) -> Option<Workspace> {
    let text = format!(
        "settle = '1s'\nroles.db = {{ run = '{server}; exec sleep 1000', ready = 'true' }}\n{more_keys}"
    );
    (!skip_without(&[TRACING])).then(|| Workspace::with("rumormill.toml", text))
}

fn hunt(workspace: &Workspace, options: &str) -> CommandOutput {
    workspace.shell(&format!("\"$RUMORMILL\" hunt {options}"))
}

/// Asserts that the hunt of some early seed says all these parts, with this exit code. Returns that seed.
#[track_caller]
fn assert_a_seed_says(
    workspace: &Workspace,
    recorded_seed: Expect,
    options: &str,
    code: i32,
    parts: &[&str],
) -> u64 {
    let (seed, output) =
        find_seed(recorded_seed, parts, |seed| hunt(workspace, &format!("{options} --seed {seed}")));
    assert_eq!(output.code, code, "{output:?}");
    seed
}

/// Returns an early seed that has this strategy, and the JSON of its hunt.
#[track_caller]
pub(crate) fn hunt_with(
    workspace: &Workspace,
    strategy: &str,
    recorded_seed: Expect,
    options: &str,
) -> (u64, Value) {
    let hunt_seed = |seed| hunt(workspace, &format!("{options} --seed {seed} --json"));
    let (seed, output) = find_seed(recorded_seed, &[&format!("\"{strategy}\": 1\n")], hunt_seed);
    (seed, output.json())
}

#[test]
fn a_correct_service_passes_with_all_steps_tried() {
    let Some(workspace) = planted("service") else { return };
    assert_a_seed_says(
        &workspace,
        expect!["6"],
        &format!("{SERVICE} --nemesis pause"),
        0,
        &["add: all 7 steps with pauses", "read: all 4 steps with pauses"],
    );
}

#[test]
fn a_response_is_reset_even_if_an_earlier_fault_has_closed_its_connection() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let text = r#"roles.db.run = 'python3 -S kept.py server'
        clients = { run = 'python3 -S kept.py client', count = 3, requests = 'yes {} | head -40 #' }"#;
    let workspace = Workspace::with("rumormill.toml", text);
    workspace.write("kept.py", include_str!("../../fixtures/kept_connection.py"));

    for seed in [0, 100, 200] {
        let output =
            hunt(&workspace, &format!("--seed {seed} --nemesis reset,kill,crash --nemesis-interval 1"));
        assert_says(&output, 0, &["1 of 1 message with resets"]);
    }
}

#[test]
fn a_failure_at_a_step_is_saved_as_plain_faults_and_requests() {
    let Some(workspace) = planted("service") else { return };
    let options = format!("{SERVICE} --seed 0 --env BUG=claim --json");
    let failure = &hunt(&workspace, &format!("{options} --budget 0s")).json()["failures"][0];
    assert_says(
        &workspace.shell(failure["rerun"].as_str().unwrap()),
        1,
        &[failure["message"].as_str().unwrap()],
    );

    let failure = &hunt(&workspace, &format!("{options} --budget 30runs")).json()["failures"][0];
    let small: Value = serde_json::from_str(&workspace.read(failure["file"].as_str().unwrap())).unwrap();
    assert_eq!(small["faults"].as_array().unwrap().len(), 1, "{small}");
}

#[test]
fn a_saved_run_of_steps_or_failovers_has_the_same_history() {
    // The history has all times.
    // The check fails with its checksum, except in the short run of the calibration.
    let check = "checks.sum = 'test $(wc -l <$RUMORMILL_HISTORY) -lt 42 || { cksum; exit 1; }'";
    for (name, strategy, seed) in [
        ("service", "steps", expect!["0"]),
        ("service", "restarts", expect!["4"]),
        ("raft", "failovers", expect!["1"]),
    ] {
        let Some(workspace) = planted(name) else { return };
        workspace.write("rumormill.toml", workspace.read(&format!("{name}.toml")) + check);
        let (_, result) = hunt_with(&workspace, strategy, seed, "--nemesis-interval 1 --budget 0s");
        let failure = &result["failures"][0];
        assert_ne!(failure["faults"], json!([]));
        assert_eq!(failure["strategy"], strategy);
        assert_says(
            &workspace.shell(failure["rerun"].as_str().unwrap()),
            1,
            &[failure["message"].as_str().unwrap()],
        );
    }
}

#[test]
fn the_steps_of_shards_add_up() {
    let Some(workspace) = planted("service") else { return };
    for seed in [0, 100] {
        let output = hunt(&workspace, &format!("{SERVICE} --seed {seed} --nemesis kill --out part-{seed}"));
        assert_says(&output, 0, &[" of 8 steps with kills", "all steps of requests and timers need about"]);
    }

    assert_says(
        &workspace.shell("$RUMORMILL merge part-0 part-100 --out all --junit all.xml"),
        0,
        &["add: all 8 steps with kills", "not tried", "full-disk"],
    );

    assert!(workspace.read("all.xml").contains("full-disk"));
    let stored: Value = serde_json::from_str(&workspace.read("all/hunt.json")).unwrap();
    assert!(
        stored["not_tried"]
            .as_array()
            .unwrap()
            .contains(&json!({"what": "full-disk", "why": "--nemesis all"}))
    );

    assert_eq!(stored["reached"]["steps"]["add"]["kill"]["db ends a sync #1"], true);
}

#[test]
fn a_fault_without_effect_does_not_count_for_its_step() {
    // The client never talks to the server, so a pause of the server delays nothing.
    let clients = r#"clients = { run = 'while read -r _; do echo {}; done', requests = '''f() { seq -f '{"type": "put", "n": %g}' $2; }; f''' }"#;
    let Some(workspace) = system(":", clients) else { return };
    assert_a_seed_says(
        &workspace,
        expect!["0"],
        "--nemesis pause,kill",
        0,
        &["put: 0 of 1 step with pauses; 1 of 1 step with kills"],
    );
}

#[test]
fn restarts_and_actions_are_interrupted_at_their_steps() {
    let check = "test -e half && echo torn";
    let work = "sync; : >half; sync; rm half; sync";
    for (server, action, kinds, seed) in [
        (format!("{check}; {work}"), ":", "kill", expect!["2"]),
        (check.to_owned(), work, "kill,action", expect!["3"]),
    ] {
        let Some(workspace) = system(&server, &format!("logs.never = ['torn']\nactions.tidy = '{action}'"))
        else {
            return;
        };
        let (_, result) = hunt_with(&workspace, "restarts", seed, &format!("--nemesis {kinds} --budget 0s"));
        assert!(result["failures"][0]["message"].as_str().unwrap().contains("torn"), "{result}");
    }
}

#[test]
fn an_interrupted_action_runs_again_on_the_same_node_and_a_restart_follows() {
    let tidy = "actions.tidy = 'test -e half && exec touch reused; : >half; sync; sleep 0.01; rm half'";
    let Some(workspace) = system("test -e reused && echo stale", &format!("logs.never = ['stale']\n{tidy}"))
    else {
        return;
    };
    let (_, result) =
        hunt_with(&workspace, "resumed actions", expect!["1"], "--nemesis kill,action --budget 0s");
    let failure = &result["failures"][0];
    assert_says(&workspace.shell(failure["rerun"].as_str().unwrap()), 1, &["stale"]);
}

#[test]
fn an_acknowledgement_without_a_sync_is_followed_by_a_power_loss() {
    for (name, bug, seed) in [("service", "no-sync", 1), ("raft", "follower-no-sync", 0)] {
        let Some(workspace) = planted(name) else { return };
        let run = |command: &str| workspace.shell(command);
        let hunt = format!(
            "\"$RUMORMILL\" hunt --system {name}.toml --seed {seed} --start-date 2030-01-01 --budget 0s"
        );
        assert_says(&run(&hunt), 0, &[]);

        let broken = run(&format!("{hunt} --env BUG={bug} --json"));
        assert_says(&broken, 1, &[]);
        let failure = &broken.json()["failures"][0];
        assert_says(&run(failure["rerun"].as_str().unwrap()), 1, &[failure["message"].as_str().unwrap()]);
    }
}

#[test]
fn a_client_that_works_under_a_lease_is_paused_until_that_has_expired() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::with("rumormill.toml", include_str!("../../fixtures/lease/rumormill.toml"));
    workspace.write("lease.py", include_str!("../../fixtures/lease/lease.py"));
    let (seed, fenced) = hunt_with(&workspace, "client pauses", expect!["3"], "");
    assert_eq!(fenced["verdict"], "pass");

    let broken = hunt(&workspace, &format!("--seed {seed} --env BUG=unfenced --budget 0s"));
    assert_says(&broken, 1, &["acknowledged value", "with faults of one client"]);
    assert_says(&workspace.shell(broken.row("next")), 1, &["acknowledged value"]);
}

#[test]
fn the_first_runs_have_few_restarts() {
    let Some(workspace) = system("sync", "") else { return };
    let (_, result) = hunt_with(&workspace, "swarm", expect!["0"], "--nemesis kill");
    assert!((1..=5).contains(&result["reached"]["faults"]["kill"].as_u64().unwrap()), "{result}");
}

#[test]
fn with_all_kinds_some_early_runs_have_only_one() {
    let Some(workspace) = system("while sleep 1; do date; done", "") else { return };
    let has_only_clock_steps = |seed: u64| {
        let result = hunt(&workspace, &format!("--seed {seed} --nemesis all --json")).json();
        result["reached"]["faults"].as_object().is_some_and(|faults| faults.keys().eq(["clock_step"]))
    };
    assert!((0..20).any(has_only_clock_steps));
}

#[test]
fn a_long_outage_needs_no_option_and_can_be_the_only_kind() {
    let Some(workspace) = planted("service") else { return };
    assert_a_seed_says(&workspace, expect!["6"], SERVICE, 0, &["1 long outage"]);
    assert_says(
        &hunt(&workspace, &format!("{SERVICE} --seeds 0..3 --nemesis long-outage")),
        0,
        &["3 long outages"],
    );
}

#[test]
fn a_node_that_never_resends_fails_within_a_few_seeds() {
    let Some(workspace) = planted("counter") else { return };
    assert_eq!(hunt(&workspace, &format!("{COUNTER} --seeds 0..5")).code, 0);
    let broken = format!("{COUNTER} --env BUG=no-resend --fail-fast");
    assert_says(&hunt(&workspace, &format!("{broken} --seeds 0..5 --budget 0s")), 1, &["wrong final sum"]);

    let with_kind =
        |kind| hunt(&workspace, &format!("{broken} --seeds 0..40 --budget 200runs --nemesis {kind}"));
    assert_says(&with_kind("flaky"), 1, &["failure 1 needs link faults", "--nemesis partition,pause"]);
    assert!(!with_kind("partition").contains("Maelstrom"));
}

#[test]
fn a_run_that_outlasts_the_time_of_a_hunt_is_abandoned() {
    // In the stress run of seed 2, a client starts programs for an hour of virtual time.
    let clients = r#"[clients]
        count = 2
        timeout = '1h'
        run = 'while read -r r; do case $r in *160*) while sleep 0.001; do :; done;; esac; echo {}; done'
        requests = '''f() { seq -f '{"type": "put", "n": %g}' $2; }; f'''"#;
    let Some(workspace) = system(":", clients) else { return };
    let result = hunt(&workspace, "--seed 1 --for 2s --nemesis kill --jobs 2 --json").json();

    // On a busy machine, the time can end before seed 1 does.
    let expected = if result["runs"] == 0 { "unknown" } else { "pass" };
    assert!(result["runs"].as_u64() < Some(2) && result["verdict"] == expected, "{result}");
}

#[test]
fn merge_lists_a_failure_once_if_one_shard_needs_fewer_faults_for_it() {
    let workspace = Workspace::new();
    let flood =
        "-w broadcast -p gossip:anti_entropy=null --node-count 3 --settle 1 --nemesis partition --seeds 0..8";
    for shard in 1..=2 {
        hunt(&workspace, &format!("{flood} --shard {shard}/2 --out part-{shard}"));
    }

    let mut stored: Value = serde_json::from_str(&workspace.read("part-1/hunt.json")).unwrap();
    stored["failures"][0]["faults"] = json!(["cut", "pause"]);
    workspace.write("part-1/hunt.json", stored.to_string());
    for arguments in ["part-1 part-2 --out a", "part-2 part-1 --out b"] {
        let merged = workspace.shell(&format!("$RUMORMILL merge {arguments}"));
        assert!(merged.contains("1 failure in") && !merged.contains("pauses"), "{merged:?}");
    }
}

#[test]
fn a_strategy_that_the_scope_or_an_option_rules_out_is_left_out_with_its_reason() {
    let Some(workspace) = planted("raft") else { return };
    let scope = "faults = { kinds = ['partition'], links = [['clients', 'kv']] }";
    workspace.write("rumormill.toml", workspace.read("raft.toml") + scope);
    let result = hunt(&workspace, "--seed 1 --rate 12 --json").json();
    assert_eq!(result["verdict"], "pass");
    assert_eq!(result["inapplicable"]["failovers"], "no fault of the hunt may take a replica away");
    assert!(
        result["not_tried"]
            .as_array()
            .unwrap()
            .contains(&json!({"what": "stress", "why": "the rate is given; leave it out"}))
    );
}

#[test]
fn a_kind_can_be_excluded_unless_none_is_left() {
    let workspace = Workspace::new();
    let options = "-w broadcast --node-count 3 --time-limit 5 --seeds 0..20";
    let result = hunt(&workspace, &format!("{options} --nemesis all,-crash,-skew --json")).json();
    let faults = result["reached"]["faults"].as_object().unwrap();
    assert!(
        faults.contains_key("kill") && !faults.contains_key("crash") && !faults.contains_key("wrong_clock")
    );

    assert!(result["not_tried"].as_array().unwrap().contains(&json!({"what": "crash", "why": "excluded"})));

    assert_says(
        &hunt(&workspace, &format!("{options} --nemesis crash,-crash")),
        64,
        &["exclude fewer kinds"],
    );

    assert!(hunt(&workspace, &format!("{options} --nemesis all,-crahs")).stderr.contains("mean `crash`"));
}

#[test]
fn the_error_of_a_seed_mentions_random() {
    assert_says(&hunt(&Workspace::new(), "--seed soon"), 64, &["or `random`"]);
}
