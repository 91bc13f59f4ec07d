//! The commands `sweep` and `merge`: their counts and tables, the stored runs, and the options that they
//! refuse.

use serde_json::Value as Json;
use support::{CommandOutput, Workspace};

mod answers;
mod brief;
#[cfg(unix)]
mod interrupted;
mod shards;
mod trouble;

/// Five nodes for two seconds. Some seeds fail, most pass.
const SMALL: &str = include_str!("../fixtures/small_sweep.json");

fn workspace() -> Workspace {
    Workspace::with("small.json", SMALL)
}

/// Runs `sweep small.json --verbose` with arguments without spaces.
fn sweep(workspace: &Workspace, words: &str) -> CommandOutput {
    workspace.run(["sweep", "small.json", "--verbose"].into_iter().chain(words.split_whitespace()))
}

fn run(workspace: &Workspace, words: &str) -> CommandOutput {
    workspace.run(words.split_whitespace())
}

#[test]
fn failures_are_counted_by_kind() {
    let workspace = workspace();
    let output = sweep(&workspace, "--seeds 0..100");
    assert!(output.code == 1 && output.stderr.is_empty(), "{output:?}");
    expect_test::expect![[r#"
        FAIL  47 of 100 runs failed, most often with "broadcast: never arrived".
              small: gossip under broadcast, 5 nodes: 47 of 100 runs failed

        seeds           0..100
        failure rate    47.000 % (95 % interval 36.940 to 57.242 %)
        kinds           47 x broadcast: never arrived (first: seed 1)
    "#]]
    .assert_eq(&output.stdout[..output.stdout.find("first failure").unwrap()]);

    for set in ["expect.verdict=fail", "expect.digest=0123456789abcdef"] {
        // In another workspace, because `expect` is stored with the sweep.
        assert_eq!(sweep(&self::workspace(), &format!("--seeds 0..100 --set {set}")).stdout, output.stdout);
    }

    let bound = sweep(
        &workspace,
        "--seeds 0..20 --set network.loss=0 --set workload.broadcast.rate=20 --set expect.msgs_per_op=<1",
    );
    assert!(bound.row("kinds").starts_with("20 x bound: msgs_per_op (first: seed 0)"), "{bound:?}");
    assert!(
        bound.row("first failure").contains("the bound on msgs_per_op is missed: the value is "),
        "{bound:?}"
    );

    let none = sweep(&workspace, "--seeds 0..20 --set network.loss=0 --set workload.broadcast.rate=20");
    assert!(none.code == 0 && none.stdout.starts_with("PASS  None of 20 runs failed"), "{none:?}");
    assert_eq!(none.row("failure rate"), "0.000 % (95 % interval 0.000 to 16.844 %)");
}

#[test]
fn a_sweep_over_objects_can_be_opened_again() {
    let workspace = workspace();
    let vary = |values: &'static str| {
        move |workspace: &Workspace, more: &[&str]| {
            let words = ["sweep", "small.json", "--seeds", "0..3", "--fail-exit", "0", "--vary", values];
            workspace.run(words.into_iter().chain(more.iter().copied()))
        }
    };

    let sweep = vary(r#"protocol={"gossip":{"fanout":4,"anti_entropy":"1s"}},{"plumtree":{}}"#);
    let first = sweep(&workspace, &["--out", "kept"]);
    assert_eq!(first.code, 0, "{first:?}");
    for command in ["view kept", "merge kept --out merged --fail-exit 0", "compare kept merged"] {
        let output = run(&workspace, command);
        assert_eq!(output.code, 0, "{command}: {output:?}");
    }

    // The same values with other white space, another order of keys and another notation of a number.
    let again = vary(r#"protocol={ "gossip": { "anti_entropy": "1s", "fanout": 4e0 } }, { "plumtree": {} }"#);
    let again = again(&workspace, &["--out", "kept"]);
    assert!(again.stderr.contains("all 6 runs are stored already"), "{again:?}");
    let other = vary(r#"protocol={"gossip":{"fanout":3}},{"plumtree":{}}"#)(&workspace, &["--out", "kept"]);
    assert!(other.code == 64 && other.stderr.contains("this folder holds another sweep"), "{other:?}");

    let twice = vary(r#"protocol={"plumtree":{}},{ "plumtree": {} }"#)(&workspace, &[]);
    assert!(twice.code == 64 && twice.stderr.contains("is given twice"), "{twice:?}");
}

#[test]
fn the_first_failure_is_saved_and_can_be_repeated() {
    let workspace = workspace();
    let output =
        sweep(&workspace, "--seeds 3..9 --set workload.broadcast.rate=20 --vary network.loss=0,0.4 --json");
    let first = &output.json()["first_failure"];
    assert_eq!(
        (&first["set"]["network.loss"], &first["saved"]),
        (&0.4.into(), &"failures/small-seed-3.json".into())
    );

    let replay = first["replay"].as_str().unwrap();
    let words: Vec<&str> = replay.split(' ').skip(1).collect();
    assert_eq!(words, ["run", "failures/small-seed-3.json"]);
    let again = workspace.run(words.into_iter().chain(["--json"]));
    assert_eq!((again.code, &again.json()["digest"]), (1, &first["digest"]), "{again:?}");
    assert_eq!(again.json()["problems"][0], first["reason"]);
}

#[test]
fn a_failure_that_cannot_be_saved_is_still_reported() {
    let workspace = workspace();
    workspace.write("failures", "a file where a folder should be");
    let output = sweep(&workspace, "--seeds 0..5 --out kept");
    assert!(output.code == 1 && output.row("not saved").contains("failures/: "), "{output:?}");
    assert!(workspace.path("kept/runs.jsonl").exists());
}

#[test]
fn the_exit_code_of_failures_can_be_chosen() {
    let workspace = workspace();
    assert_eq!(sweep(&workspace, "--seeds 0..9 --fail-exit 0").code, 0);
    assert_eq!(sweep(&workspace, "--seeds 0..9 --fail-exit 7").code, 7);
    assert_eq!(sweep(&workspace, "--seeds 0..9 --fail-exit 256").code, 64);
}

#[test]
fn the_table_has_a_row_for_each_value_of_a_varied_key() {
    let workspace = workspace();
    let output = sweep(
        &workspace,
        "--seeds 0..50 --vary protocol.gossip.fanout=1..=3 --vary network.loss=0,0.5 --export-csv t.csv \
         --export-markdown t.md --export-json t.json",
    );
    let table = &output.stdout[output.stdout.find("\n\n ").unwrap() + 2..];
    expect_test::expect![[r#"
                      time_to_all_p99 (ms)  time_to_all_max (ms)  msgs_per_value
        fanout  loss           50 %  worst           50 %  worst     50 %  worst
             1     0          never  never          never  never     3.86      5
             1   0.5          never  never          never  never     1.75   3.33
             2     0           30.0  never           30.0  never       10     10
             2   0.5          never  never          never  never     6.29     10
             3     0           20.0   20.0           20.0   20.0       15     15
             3   0.5          never  never          never  never       13     15

        50 %: the median over the runs of a table row; worst: the worst run

        cheapest        protocol.gossip.fanout=3, network.loss=0: 15.00 msgs_per_value,
                        no failed run
                        none with network.loss=0.5: at every point a run failed
    "#]]
    .assert_eq(table);

    assert!(output.row("seeds") == "0..50 at 6 points", "{output:?}");
    expect_test::expect![[r#"
        | fanout | loss | runs | failed | rate % | 95 % interval | time_to_all_p99 (ms) 50 % | time_to_all_p99 (ms) worst | time_to_all_max (ms) 50 % | time_to_all_max (ms) worst | msgs_per_value 50 % | msgs_per_value worst |
        |---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|
        | 1 | 0 | 50 | 49 | 98.00 | 89.35 to 99.95 | never | never | never | never | 3.86 | 5 |
        | 1 | 0.5 | 50 | 50 | 100.00 | 92.88 to 100.00 | never | never | never | never | 1.75 | 3.33 |
        | 2 | 0 | 50 | 20 | 40.00 | 26.40 to 54.83 | 30.0 | never | 30.0 | never | 10 | 10 |
        | 2 | 0.5 | 50 | 48 | 96.00 | 86.28 to 99.52 | never | never | never | never | 6.29 | 10 |
        | 3 | 0 | 50 | 0 | 0.00 | 0.00 to 7.12 | 20.0 | 20.0 | 20.0 | 20.0 | 15 | 15 |
        | 3 | 0.5 | 50 | 44 | 88.00 | 75.68 to 95.47 | never | never | never | never | 13 | 15 |
    "#]].assert_eq(&workspace.read("t.md"));

    let csv = workspace.read("t.csv");
    let rows: Vec<Vec<&str>> = csv.lines().map(|line| line.split(',').collect()).collect();
    assert_eq!(rows[0][..5], ["protocol.gossip.fanout", "network.loss", "runs", "failures", "failure_rate"]);
    assert!(rows.len() == 7 && rows.iter().all(|row| row.len() == 2 + 5 + 3 * 7 + 1), "{csv}");

    let json: Json = serde_json::from_str(&workspace.read("t.json")).unwrap();
    assert_eq!((&json["format"], &json["version"]), (&2.into(), &env!("CARGO_PKG_VERSION").into()));
    assert_eq!((&json["runs"], &json["complete"]), (&300.into(), &true.into()));
    let failures = |at: usize| json["points"][at]["failures"].as_u64().unwrap().to_string();
    assert!((0..6).all(|at| rows[at + 1][3] == failures(at)), "{csv}{json:#}");
}

#[test]
fn any_value_can_be_varied() {
    let workspace = workspace();
    let output = workspace.run([
        "sweep",
        "small.json",
        "--seeds=0..3",
        "--vary",
        r#"protocol={"gossip": {"fanout": 1}},{"flood": {}}"#,
        "--vary",
        "network.latency.constant=1ms,20ms",
        "--out",
        "kept",
    ]);

    assert!(
        output.code == 1 && output.contains("gossip:fanout=1       1ms") && output.contains(" flood  "),
        "{output:?}"
    );

    let lines: Vec<Json> =
        workspace.read("kept/runs.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(lines.len(), 12);
    assert_eq!(lines[5]["set"]["network.latency.constant"], "20ms");
    assert_eq!(lines[6]["set"]["protocol"]["flood"], serde_json::json!({}));
}

#[test]
fn each_stored_run_equals_the_command_run() {
    let workspace = workspace();
    sweep(&workspace, "--seeds 4..8 --vary network.loss=0.1,0.3 --out kept");
    let kept = workspace.read("kept/runs.jsonl");
    for line in kept.lines().map(|line| serde_json::from_str::<Json>(line).unwrap()) {
        let one = run(
            &workspace,
            &format!(
                "run small.json --json --seed {} --set network.loss={}",
                line["seed"], line["set"]["network.loss"]
            ),
        );

        let one = one.json();
        assert_eq!((&line["verdict"], &line["digest"]), (&one["verdict"], &one["digest"]));
        assert_eq!(line["figures"], one["figures"]);
        assert_eq!(line["fingerprint"].is_null(), one["verdict"] == "pass");
    }
}

#[test]
fn the_stored_bytes_do_not_depend_on_the_number_of_jobs() {
    let workspace = workspace();
    let with = |jobs: u32| {
        let output = sweep(
            &workspace,
            &format!("--seeds 0..150 --vary network.loss=0,0.2 --jobs {jobs} --out jobs-{jobs}"),
        );
        (
            output.stdout,
            workspace.read(&format!("jobs-{jobs}/runs.jsonl")),
            workspace.read(&format!("jobs-{jobs}/manifest.json")),
        )
    };

    let one = with(1);
    assert!(one == with(2) && one == with(5) && one.1.lines().count() == 300);
}

#[test]
fn invalid_options_are_reported_before_any_run() {
    let workspace = workspace();
    for (words, code, expected) in [
        (
            "--seeds 0..9 --vary protocol.gossip.fanuot=1..=3",
            65,
            "--vary protocol.gossip.fanuot=1: protocol.gossip.fanuot: unknown key `fanuot`; did you mean `fanout`?",
        ),
        ("--seeds 0..9 --vary protocol.gosip.fanout=1..=3", 65, "did you mean `gossip`?"),
        (
            "--seeds 0..9 --vary fanout=1..=3",
            65,
            "--vary fanout=1: unknown key `fanout`; did you mean `protocol.gossip.fanout`?",
        ),
        (
            "--seeds 0..9 --vary network.loss=0,2",
            65,
            "--vary network.loss=2: network.loss: 2 is not a probability",
        ),
        ("--seeds 0..9 --vary network.loss=0.1..0.5", 64, "as a list, such as 0.1,0.2"),
        ("--seeds 0..9 --vary network.loss", 64, "write KEY=VALUES"),
        ("--seeds 0..9 --vary seed=1..5", 64, "choose the seeds with --seeds"),
        ("--seeds 0..9 --vary nodes=3 --vary nodes=4", 64, "varied twice"),
        (
            "--seeds 0..9 --set protocol.gossip.fanuot=1",
            65,
            "--set protocol.gossip.fanuot=1: protocol.gossip.fanuot: unknown key",
        ),
        ("--seeds 0..9 --set expect.mgs_per_op=1", 65, "did you mean `msgs_per_op`?"),
        ("--seeds 9..9", 64, "contains no seed"),
        ("", 64, "--seeds <A..B>"),
        ("--seeds 0..9 --shard 0/4", 64, "numbered from 1 to 4 (in Slurm: --array=1-4)"),
        ("--seeds 0..9 --shard 5/4", 64, "there is no shard 5 of 4"),
        ("--seeds 0..9 --shard 4", 64, "write I/N"),
        ("--seeds 0..3 --shard 1/4", 64, "there are only 3 seeds; use fewer shards"),
    ] {
        let output = sweep(&workspace, &format!("{words} --out never"));
        assert!(output.code == code && output.stderr.contains(expected), "{words}: {output:?}");
        assert!(!workspace.path("never").exists(), "{words}");
    }
}

#[test]
fn unknown_verdicts_are_no_failures_in_any_command() {
    let workspace = workspace();
    let idle = "--seeds 3..7 --set workload.broadcast.rate=0";
    for command in [format!("sweep small.json {idle} --out idle"), "merge idle --out merged".to_owned()] {
        let output = run(&workspace, &format!("{command} --verbose"));
        assert!(output.code == 2 && output.stdout.starts_with("UNKNOWN"), "{output:?}");
        assert!(output.contains("0 of 4 runs failed, 4 unknown"), "{output:?}");
        assert_eq!(output.row("first unknown"), "seed 3");
    }

    assert!(run(&workspace, "view idle").stdout.starts_with("UNKNOWN"));
    assert_eq!(sweep(&workspace, &format!("{idle} --fail-exit 0")).code, 0);
    let swept = sweep(&workspace, &format!("{idle} --json")).json();
    let tested = run(&workspace, "test -w broadcast --rate 0 --time-limit 2 --seeds 3..7 --json").json();
    for key in ["runs", "failures", "unknown", "failure_rate"] {
        assert_eq!(swept[key], tested[key], "{key}");
    }

    let varied = sweep(&workspace, "--seeds 3..7 --set network.loss=0 --vary workload.broadcast.rate=0,20");
    assert!(
        varied.code == 2 && varied.contains("With rate 0, no run fails, but some prove nothing."),
        "{varied:?}"
    );

    sweep(&workspace, "--seeds 3..7 --set network.loss=1 --out failing");
    let compared = run(&workspace, "compare failing idle --json");
    assert!(compared.code == 2 && compared.json()["mended"] == 0, "{compared:?}");
}

#[test]
fn a_comparison_with_too_few_seeds_is_unknown_and_says_how_many_would_tell() {
    let workspace = workspace();
    let compare = |seeds: u64| {
        for period in ["500ms", "50ms"] {
            let settings = format!("--set network.loss=0 --set protocol.gossip.anti_entropy={period}");
            sweep(&workspace, &format!("--seeds 0..{seeds} {settings} --out {period}-{seeds}"));
        }
        run(&workspace, &format!("compare 500ms-{seeds} 50ms-{seeds} --json"))
    };

    let few = compare(4);
    assert_eq!(few.code, 2, "{few:?}");
    assert!(run(&workspace, "compare 500ms-4 50ms-4").stdout.starts_with("UNKNOWN"));
    assert_eq!(run(&workspace, "compare 500ms-4 500ms-4").code, 0);
    assert_eq!(run(&workspace, "compare 500ms-4 50ms-4 --worse-than 100000").code, 0);
    assert_eq!(compare(few.json()["seeds_needed"].as_u64().unwrap()).code, 1);
}
