//! The command `explore`: its output does not depend on threads, shards or interruptions.

use rumormill::explore::Kind;
use support::{CommandOutput, Workspace};

/// Three nodes that send each value once, so two lost messages break them.
const WEAK: &str = r#"{
  "name": "weak", "nodes": 3, "protocol": { "gossip": { "anti_entropy": null } },
  "network": { "latency": { "exponential": { "mean": "10ms" } }, "loss": 0.1 },
  "workload": { "broadcast": { "time_limit": "2s" } }, "settle": "1s",
  "operations": [{ "at": "0s", "node": "n0", "request": { "type": "broadcast", "message": 1 } }]
}"#;

fn explore(workspace: &Workspace, words: &str) -> CommandOutput {
    workspace.run(["explore", "weak.json", "--verbose"].into_iter().chain(words.split_whitespace()))
}

#[test]
fn it_reports_the_fewest_deviations_and_saves_the_first_failure() {
    let workspace = Workspace::with("weak.json", WEAK);
    let output = explore(&workspace, "--kinds lose");
    assert_eq!(output.code, 1, "{output:?}");
    expect_test::expect![[r#"
        FAIL  weak: gossip under broadcast, 3 nodes, seed 0
              2 deviations break the protocol among 3 nodes, and fewer do not

        closed at 0     1 run, none fails
        closed at 1     4 runs, none fails
        at 2            6 runs; 3 x broadcast: never arrived
        fewest          2: broadcast: never arrived
                          lose n0 -> n1 at 0.000s
                          lose n0 -> n2 at 0.000s
        deviations      lose; from 0.000s until the end of the load
        settle          1s after the load
    "#]]
    .assert_eq(&output.stdout[..output.stdout.find("written").unwrap()]);

    let again = workspace.run_verbose(output.row("replay").split(' ').skip(1));
    assert!(again.code == 1 && again.contains("deviations: 2 x lose"), "{again:?}");
    let told = workspace.run(["replay", output.row("written")]);
    assert!(told.contains("deviation     deviation 1, lose n0 -> n2 at 0.000s"), "{told:?}");
}

#[test]
fn the_short_report_counts_faults_and_ends_with_the_command() {
    let workspace = Workspace::with("weak.json", WEAK);
    let output = workspace.run(["explore", "weak.json", "--kinds", "lose"]);
    assert!(output.contains("0 faults: pass · 1 fault: all 4 pass · 2 faults: 3 of 6 fail"), "{output:?}");
    assert!(output.stdout.starts_with("FAIL") && output.stdout.lines().count() <= 25, "{output:?}");
    let rerun = output.stdout.lines().find(|line| line.starts_with("  rerun")).unwrap();
    assert_eq!(workspace.run(rerun.split_whitespace().skip(2)).code, 1, "{rerun}");
    let pass = workspace.run(["explore", "weak.json", "--kinds", "lose", "--deviations", "1"]);
    assert!(pass.contains("left out other kinds") && pass.contains("add --deviations 2"), "{pass:?}");
}

#[test]
fn a_pass_says_what_was_left_out() {
    let workspace = Workspace::with("weak.json", WEAK);
    let options = "--kinds lose --deviations 1 --within 0s..1s --nodes n0";
    let output = explore(&workspace, options);
    assert_eq!(output.code, 0, "{output:?}");
    expect_test::expect![[r#"
        left out        runs with more than 1 deviation
                        other kinds of deviations: delay, duplicate, crash, wipe, pause
                        deviations from 1.000s on
                        deviations of other nodes than n0
                        further faults of clocks, of disks, and of messages of clients
                        and services
                        other requests, latencies, and random numbers of the nodes
    "#]]
    .assert_eq(&output.stdout[output.stdout.find("left out").unwrap()..]);

    for more in ["--json", "--json --seeds 0..2"] {
        let output = explore(&workspace, &format!("{options} {more}"));
        let json: serde_json::Value = serde_json::from_str(&output.stdout).unwrap();
        let names: Vec<_> = json["left_out"].as_array().unwrap().iter().map(|entry| &entry["what"]).collect();
        assert_eq!(
            names,
            ["more_deviations", "kinds", "later_times", "other_nodes", "other_faults", "other_seeds"]
        );
    }
}

/// A pass requires that a run could have failed.
#[test]
fn it_does_not_pass_without_requests_or_possible_deviations() {
    let workspace = Workspace::with("weak.json", WEAK);
    let silent =
        WEAK.replace(r#"{ "at": "0s", "node": "n0", "request": { "type": "broadcast", "message": 1 } }"#, "");
    workspace.write("silent.json", silent);

    let silent = workspace.run(["explore", "silent.json", "--deviations", "1", "-v"]);
    for (output, expected) in [
        (&silent, "let clients send more requests"),
        (
            &explore(&workspace, "--within 1900ms..2s"),
            "no deviation is possible within these bounds; allow a longer time",
        ),
        (&explore(&workspace, "--kinds lose --set nodes=1"), "more nodes or other kinds"),
        (&explore(&workspace, "--seeds 0..3 --within 1900ms..2s"), "3 seeds: this proves nothing"),
    ] {
        assert!(
            output.code == 2 && output.contains(expected) && !output.stdout.contains("PASS"),
            "{expected}: {output:?}"
        );
    }

    // Some shards have no run with a deviation. They still pass.
    let last = explore(&workspace, "--kinds lose --deviations 1 --shard 256/256 --out last");
    assert!(last.code == 0 && last.stdout.starts_with("PASS"), "{last:?}");
}

#[test]
fn it_reports_the_number_of_missing_runs() {
    let workspace = Workspace::with("weak.json", WEAK);
    let repaired = "--set protocol.gossip.anti_entropy=500ms --kinds lose";
    let one = explore(&workspace, &format!("{repaired} --deviations 1"));
    let next = explore(&workspace, &format!("{repaired} --deviations 2 --json")).json();
    let runs = next["levels"][2]["runs"].as_u64().unwrap();
    let expected = format!("{runs} runs with 2 deviations; to make them, add --deviations 2");
    assert_eq!((one.code, one.row("missing")), (0, expected.as_str()), "{one:?}");

    let cut = explore(&workspace, &format!("{repaired} --budget 0s"));
    assert!(cut.code == 2 && cut.row("missing").contains("was not made; give a longer --budget"), "{cut:?}");

    // One of two nodes sends one message, which can be duplicated.
    // It detects that no further deviation is possible.
    let whole = explore(&workspace, "--kinds duplicate --set nodes=2 --deviations 1");
    assert!(whole.stdout.contains("closed at 2     no run has this many deviations"), "{whole:?}");
}

#[test]
fn all_kinds_in_the_help_are_accepted() {
    let workspace = Workspace::with("weak.json", WEAK);
    let help = workspace.run(["explore", "--help"]).stdout;
    let kinds = help.split("[default:").map(str::trim_start).find(|text| text.starts_with("lose")).unwrap();
    let kinds = kinds.split(']').next().unwrap();
    let given = explore(&workspace, &format!("--deviations 1 --json --kinds {kinds}"));
    assert_eq!(given.stdout, explore(&workspace, "--deviations 1 --json").stdout);
    assert_eq!(given.json()["bounds"]["kinds"].as_array().unwrap().len(), Kind::ALL.len());
}

#[test]
fn shrink_reports_if_a_smaller_scenario_needs_fewer_deviations() {
    let workspace = Workspace::with("weak.json", WEAK);
    let kept = explore(&workspace, "--kinds lose").row("written").to_owned();
    let small = workspace.run_verbose(["shrink", &kept]);
    assert_eq!(small.row("deviations"), "2 -> 1 (fewer are enough in a smaller scenario)", "{small:?}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_result_does_not_depend_on_jobs_and_shards() {
    let workspace = Workspace::with("weak.json", WEAK);
    let options = "--deviations 2 --kinds lose,crash,wipe";
    let one = explore(&workspace, &format!("{options} --jobs 1 --json")).json();
    assert_eq!(one, explore(&workspace, &format!("{options} --jobs 3 --json")).json());
    for shard in 1..=3 {
        explore(&workspace, &format!("{options} --shard {shard}/3 --out part-{shard}"));
    }

    let merged = workspace.run(["merge", "part-3", "part-1", "part-2", "--out", "whole", "--json"]);
    let merged = merged.json();
    for key in ["levels", "fewest", "closed", "bounds"] {
        assert_eq!(merged[key], one[key], "{key}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn an_interrupted_exploration_continues() {
    let workspace = Workspace::with("weak.json", WEAK);
    let options = "--set protocol.gossip.anti_entropy=200ms --kinds lose --deviations 2 --json";
    let cut = explore(&workspace, &format!("{options} --out kept --budget 0s"));
    assert!(cut.code == 2 && cut.json()["levels"][0]["complete"] == false, "{cut:?}");

    let whole = explore(&workspace, options);
    assert_eq!(whole.code, 0, "{whole:?}");
    for _ in 0..2 {
        assert_eq!(explore(&workspace, &format!("{options} --out kept")).stdout, whole.stdout);
    }

    // A truncated line is written again.
    let bytes = workspace.read("kept/runs.jsonl");
    std::fs::remove_file(workspace.path("kept/runs.jsonl")).unwrap();
    workspace.write("kept/runs.jsonl.part", &bytes[..bytes.len() / 2]);
    assert_eq!(explore(&workspace, &format!("{options} --out kept")).stdout, whole.stdout);
    assert_eq!(workspace.read("kept/runs.jsonl"), bytes);

    let other = explore(&workspace, "--kinds crash --out kept");
    assert!(other.code == 64 && other.stderr.contains("this folder holds another sweep"), "{other:?}");
}

#[test]
fn many_seeds_are_grouped_by_the_fewest_deviations() {
    let workspace = Workspace::with("weak.json", WEAK);
    let output = explore(&workspace, "--seeds 0..20 --kinds lose --set nodes=5 --json");
    let rows = output.json()["by_fewest"].clone();
    let seeds: u64 = rows.as_array().unwrap().iter().map(|row| row["seeds"].as_u64().unwrap()).sum();
    assert!(output.code == 1 && seeds == 20 && rows[1]["fewest"] == 1, "{output:?}");
}

#[test]
fn invalid_options_are_refused_with_advice() {
    let workspace = Workspace::with("weak.json", WEAK);
    for (words, expected) in [
        (
            "--kinds loss",
            "write kinds from this list, with commas and no spaces: lose,delay,duplicate,crash,wipe,pause",
        ),
        ("--within 2s", "write A..B"),
        ("--within 2s..1s", "is empty"),
        ("--nodes n7", "there is no n7; the nodes are n0 to n2"),
        ("--lasting 0s", "give a longer time"),
        ("--shard 1/2", "--out"),
    ] {
        let output = explore(&workspace, words);
        assert!(output.code == 64 && output.stderr.contains(expected), "{words}: {output:?}");
    }

    for (deviation, expected) in [
        (r#"{ "lose": { "from": "n0", "to": "n9", "at": "0s" } }"#, "there is no n9"),
        (r#"{ "lose": { "from": "n0", "to": "n1", "at": "2s" } }"#, "when all faults end"),
        (
            r#"{ "crash": { "node": "n0", "at": "0s", "when": "during n1", "for": "1s" } }"#,
            "does not name an input",
        ),
    ] {
        let text = WEAK.replacen("\"nodes\"", &format!("\"deviations\": [{deviation}], \"nodes\""), 1);
        workspace.write("wrong.json", text);
        let output = workspace.run(["check", "wrong.json"]);
        assert!(output.code == 65 && output.stderr.contains(expected), "{deviation}: {output:?}");
    }
}

#[test]
fn an_unused_deviation_is_reported_and_removed_by_shrink() {
    let workspace = Workspace::with("weak.json", WEAK);
    let kept = explore(&workspace, "--kinds lose").row("written").to_owned();
    let lost = r#"{ "lose": { "from": "n0", "to": "n1", "at": "0s" } }"#;
    let never = r#"{ "lose": { "from": "n1", "to": "n2", "at": "1.5s" } }"#;
    let text = workspace.read(&kept);
    assert!(text.contains(lost), "{text}");
    workspace.write("edited.json", text.replace(lost, &format!("{lost}, {never}")));

    let output = workspace.run_verbose(["run", "edited.json"]);
    assert!(
        output.contains(
            "deviations[1] had no effect: its message or input did not occur (lose n1 -> n2 at 1.500s)"
        ),
        "{output:?}"
    );

    let small = workspace.run_verbose(["shrink", "edited.json"]);
    assert!(small.code == 0 && !workspace.read("edited.small.json").contains("1.5s"), "{small:?}");
}

#[test]
fn the_page_shows_the_result_and_the_first_failure() {
    let workspace = Workspace::with("weak.json", WEAK);
    let output = explore(&workspace, "--kinds lose --html page.html");
    let page = workspace.read("page.html");
    assert!(
        output.code == 1 && page.contains("closed at 1") && page.contains("lose n0 -&gt; n1"),
        "{output:?}"
    );
}

#[test]
fn a_store_that_loses_its_only_disk_is_not_broken() {
    let store = r#"{
      "name": "one", "nodes": 1, "protocol": { "caspaxos": {} }, "workload": { "lin-kv": { "time_limit": "2s" } },
      "operations": [{ "at": "100ms", "node": "n0", "request": { "type": "write", "key": 0, "value": 1 } }]
    }"#;
    let output = explore(&Workspace::with("weak.json", store), "--deviations 1");
    assert!(output.code == 0 && output.contains("no disk left"), "{output:?}");
}
