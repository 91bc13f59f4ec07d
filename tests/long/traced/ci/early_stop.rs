//! `--fail-fast` and `--for` report what the command with the shorter range of seeds reports.

use serde_json::{Value, json};
use support::Workspace;

use super::{LOSSY, SOME_FAIL, run};

/// Checks that a command has stopped early, and that its `repeat` gives the same result. Returns its JSON.
fn check_repeat(workspace: &Workspace, arguments: &str, option: &str) -> Value {
    let output = run(workspace, &format!("{arguments} --json"));
    let json = output.json();
    assert_eq!(json["stopped"], option, "{output:?}");
    let repeated = workspace.shell(json["repeat"].as_str().unwrap());
    let without_stop = |mut json: Value| {
        json.as_object_mut().unwrap().retain(|key, _| key != "stopped" && key != "repeat");
        json
    };
    assert_eq!((repeated.code, without_stop(repeated.json())), (output.code, without_stop(json.clone())));
    json
}

#[test]
fn fail_fast_stops_at_the_lowest_failing_seed_with_any_number_of_jobs() {
    let workspace = Workspace::new();
    let all = run(&workspace, &format!("{SOME_FAIL} --seeds 37..60 --json")).json();
    let failed = all["failed_seeds"].as_array().unwrap();
    assert!(failed.len() > 5 && all["failures"] == failed.len() && failed[0] != 37, "{all}");

    let fast = format!("{SOME_FAIL} --fail-fast --seeds 37..1000000");
    let json = check_repeat(&workspace, &fast, "fail_fast");
    assert_eq!((&json["failed_seeds"], &json["complete"]), (&json!([failed[0]]), &json!(true)));
    let [one, many] = [1, 7].map(|jobs| run(&workspace, &format!("{fast} --jobs {jobs}")));
    assert_eq!((one.code, &one.stdout), (1, &many.stdout));
    assert!(one.row("not run").ends_with("..1000000, because of --fail-fast"), "{one:?}");
    assert!(one.row("rerun").ends_with(&format!("{SOME_FAIL} --seed {}", failed[0])), "{one:?}");
}

#[test]
fn a_timed_test_passes_and_names_its_seeds() {
    let workspace = Workspace::new();
    let test = "test -w echo --time-limit 1";
    let output = run(&workspace, &format!("{test} --for 0 --seed 5 --junit r.xml"));
    assert!(output.code == 0 && output.stdout.starts_with("PASS  1 of 1 seed "), "{output:?}");
    assert!(output.row("repeat").ends_with(&format!("{test} --seeds 5..6")), "{output:?}");
    assert_eq!(run(&workspace, &format!("{test} --for 1h --seeds 0..3 --json")).json()["runs"], 3);
    assert_eq!(run(&workspace, &format!("{test} --for soon")).code, 64);
}

#[test]
fn all_settings_of_a_sweep_get_the_same_seeds() {
    let workspace = Workspace::with("lossy.json", LOSSY);
    let sweep = "sweep lossy.json --vary protocol.gossip.fanout=4,3,2";
    let json =
        check_repeat(&workspace, &format!("{sweep} --fail-fast --seeds 0..1000 --jobs 5"), "fail_fast");
    assert_eq!(json["failed_seeds"].as_array().unwrap().len(), 1);
    assert_eq!(json["saved"], json!([json["first_failure"]["saved"]]));
    let json = check_repeat(&workspace, &format!("{sweep} --for 100ms"), "for");
    assert_eq!(json["points"][0]["runs"], json["points"][2]["runs"]);
    check_repeat(&workspace, "compare gossip flood --nodes 4 --time-limit 1s --for 50ms", "for");
}

#[test]
fn a_stored_sweep_that_runs_out_of_time_does_not_pass_until_it_is_complete() {
    let workspace = Workspace::with("lossy.json", LOSSY);
    let sweep = "sweep lossy.json --set network.loss=0 --set protocol.gossip.fanout=4 --seeds 0..3";
    let codes = [(); 3].map(|()| run(&workspace, &format!("{sweep} --for 0 --out timed")).code);
    assert_eq!(codes, [2, 2, 0]);
    run(&workspace, &format!("{sweep} --out whole"));
    assert_eq!(workspace.read("timed/runs.jsonl"), workspace.read("whole/runs.jsonl"));
}

#[test]
fn explorations_of_many_seeds_stop_early() {
    let workspace = Workspace::new();
    let explore = "explore two-losses --kinds lose";
    let json = check_repeat(&workspace, &format!("{explore} --seeds 3..1000 --fail-fast"), "fail_fast");
    assert_eq!(json["failed_seeds"], json!([3]));
    // No exploration is finished, so nothing is known.
    assert_eq!(run(&workspace, &format!("{explore} --for 0")).code, 2);
    assert_eq!(run(&workspace, &format!("{explore} --fail-fast")).code, 64);
}

#[test]
fn json_names_the_saved_files_and_the_command_that_continues_a_search() {
    let workspace = Workspace::new();
    for seeds in ["--seeds 0..3", "--seed 1"] {
        let test = "test -w broadcast --time-limit 5 --loss 1 --shrink --budget 0s --save first.json --json";
        let json = run(&workspace, &format!("{test} {seeds}")).json();
        let saved: Vec<String> = serde_json::from_value(json["saved"].clone()).unwrap();
        assert!(saved.len() == 3 && saved.iter().all(|file| workspace.path(file).exists()), "{json}");
        assert!(json["continue"].as_str().unwrap().contains(&format!(" shrink {} ", saved[2])), "{json}");
    }
}
