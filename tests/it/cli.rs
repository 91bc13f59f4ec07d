//! Runs the program as users and scripts do, each time in a folder of its own.
//!
//! Results go to stdout and diagnostics to stderr.
//! Each way to end has its exit code, and each error says what to do.

use std::collections::BTreeSet;
use std::process::Stdio;

use rumormill_engine::sim::ENGINE;
use serde_json::Value;
use support::{CommandOutput, DEV_FULL, Workspace, fixed_command, program, skip_without};

const QUICKSTART: &str = include_str!("../../scenarios/quickstart.json");

/// A scenario that takes half a millisecond.
const SMALL: &str = r#"{
  "name": "small",
  "seed": 3,
  "nodes": 5,
  "protocol": { "gossip": { "fanout": 2, "anti_entropy": "500ms" } },
  "network": { "latency": { "constant": "5ms" }, "loss": 0.1 },
  "workload": { "broadcast": { "rate": 10.0, "time_limit": "3s" } },
  "faults": [{ "at": "1s", "for": "1s", "fault": { "partition": [["n0..n1"], ["rest"]] } }],
  "settle": "3s",
  "expect": { "lost": 0 }
}
"#;

fn small_workspace() -> Workspace {
    Workspace::with("s.json", SMALL)
}

/// Creates a workspace with the same scenario and another `expect`.
fn workspace_expecting(expect: &str) -> Workspace {
    Workspace::with("s.json", SMALL.replace(r#""lost": 0"#, expect))
}

#[test]
fn without_arguments_it_says_where_to_start() {
    let output = Workspace::new().run::<&str>([]);
    assert_eq!((output.code, output.stdout.as_str()), (64, ""));
    let program = program().to_str().unwrap();
    assert_eq!(
        output.stderr.matches(&format!("\n  {program} ")).count(),
        4,
        "what can be pasted: {output:?}"
    );

    for hint in ["rumormill run quickstart", "rumormill hunt ", "rumormill new "] {
        assert!(output.stderr.contains(hint), "{hint}: {output:?}");
    }
}

#[test]
fn help_and_version_go_to_stdout() {
    for (args, part) in [(["--help"], "Usage: rumormill"), (["--version"], "rumormill 0.")] {
        let output = Workspace::new().run(args);
        assert!(output.code == 0 && output.stderr.is_empty() && output.contains(part), "{output:?}");
    }
}

#[test]
fn an_invalid_command_line_exits_with_64() {
    let workspace = small_workspace();
    let lines: &[&[&str]] = &[
        &["rum"],
        &["run"],
        &["run", "s.json", "s.json"],
        &["run", "s.json", "--sed", "3"],
        &["run", "s.json", "--seed", "-1"],
        &["run", "s.json", "--seed", "x"],
        &["run", "s.json", "--seed", "18446744073709551616"],
        &["run", "s.json", "--set"],
        &["run", "s.json", "--color", "blue"],
        &["new"],
        &["completions", "cobol"],
        &["check", "s.json", "--schema"],
        &["serve", "gosip"],
        &["serve", "--set", "fanot=3"],
    ];

    for line in lines {
        let output = workspace.run_verbose(*line);
        assert!(
            output.code == 64 && output.stdout.is_empty() && output.stderr.starts_with("error: "),
            "{line:?}: {output:?}"
        );
    }
}

#[test]
fn a_passing_run_prints_a_report() {
    let output = small_workspace().run_verbose(["run", "s.json"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
    assert!(output.has_header("PASS", "small: gossip under broadcast, 5 nodes, seed 3\n"), "{output:?}");
    assert_eq!(output.digest().len(), 16, "{output:?}");
    assert!(output.row("replay").ends_with("rumormill run s.json --seed 3"), "{output:?}");
}

#[test]
fn a_failing_run_names_the_lost_values() {
    let broken = SMALL.replace(r#""500ms""#, "null").replace("0.1", "0.9");
    let workspace = Workspace::with("s.json", &broken);
    let output = workspace.run_verbose(["run", "s.json"]);
    assert!(output.code == 1 && output.has_header("FAIL", "small"), "{output:?}");
    assert!(output.contains("acknowledged value "), "{output:?}");
    assert!(output.contains("! expected the verdict pass, but it is fail"), "{output:?}");
    assert!(output.contains("! expected lost = 0, but it is "), "{output:?}");
    assert!(output.contains("last message dropped: n"), "the story of a lost value: {output:?}");

    let output =
        workspace.run_verbose(["run", "s.json", "--set", r#"expect={"verdict": "fail", "lost": ">0"}"#]);
    assert!(output.code == 0 && output.has_header("FAIL (as expected)", "small"), "{output:?}");
    assert!(!output.stdout.contains('!'), "nothing is unmet: {output:?}");

    let good = small_workspace().run_verbose(["run", "s.json", "--set", "expect.verdict=fail"]);
    assert!(good.code == 1 && good.has_header("PASS (a failure was expected)", "small"), "{good:?}");
    for part in ["! expected the verdict fail, but it is pass.", "`regress` in place of `run` expects a pass"]
    {
        assert!(good.in_one_line().contains(part), "{good:?}");
    }
}

#[test]
fn a_missed_bound_exits_with_1() {
    let output = workspace_expecting(r#""msgs_per_op": "<0.5", "stable_latency_max": "<1ns", "ok": ">0""#)
        .run_verbose(["run", "s.json"]);
    assert!(
        output.code == 1 && output.has_header("FAIL (2 expectations are not met)", "small"),
        "{output:?}"
    );

    let unmet = output.items("  ! ");
    assert_eq!(unmet.len(), 2, "{output:?}");
    assert!(unmet[0].starts_with("  ! expected msgs_per_op < 0.5, but it is "), "{output:?}");
    assert!(unmet[1].starts_with("  ! expected stable_latency_max < 1ns, but it is "), "{output:?}");
}

#[test]
fn an_unknown_verdict_exits_with_2_unless_expected() {
    let idle = SMALL.replace(r#""settle""#, r#""operations": [], "settle""#);
    let workspace = Workspace::with("s.json", idle);
    let output = workspace.run_verbose(["run", "s.json"]);
    assert!(output.code == 2 && output.has_header("UNKNOWN", "small"), "{output:?}");
    let output = workspace.run_verbose(["run", "s.json", "--set", "expect.verdict=unknown"]);
    assert!(output.code == 0 && output.has_header("UNKNOWN (as expected)", "small"), "{output:?}");
}

#[test]
fn a_run_that_does_not_end_fails_with_advice() {
    let output = small_workspace().run_verbose(["run", "s.json", "--set", "max_events=100"]);
    assert!(output.code == 1 && output.has_header("FAIL", "small"), "{output:?}");
    assert!(output.contains("after max_events = 100 events"), "{output:?}");
}

#[test]
fn an_invalid_scenario_exits_with_65_and_a_position() {
    for command in ["run", "check"] {
        let output = Workspace::with("s.json", SMALL.replace("seed", "sed")).run_verbose([command, "s.json"]);
        assert_eq!((output.code, output.stdout.as_str()), (65, ""), "{output:?}");
        assert!(
            output.stderr.starts_with("error: s.json:3:3: sed: unknown key `sed`; did you mean `seed`?\n"),
            "{output:?}"
        );
    }
}

#[test]
fn a_missing_scenario_exits_with_64_and_a_suggestion() {
    let workspace = Workspace::with("my-own.json", SMALL);
    for (name, near) in
        [("quikstart", "quickstart"), ("partition-heal", "partition-heals"), ("my-own", "my-own.json")]
    {
        let output = workspace.run_verbose(["run", name]);
        assert_eq!((output.code, output.stdout.as_str()), (64, ""), "{output:?}");
        assert!(output.stderr.starts_with(&format!("error: {name}: no such file")), "{output:?}");
        assert!(output.stderr.contains(&format!("did you mean `{near}`?")), "{output:?}");
    }

    let output = workspace.run_verbose(["run", "elephant"]);
    assert!(
        output.code == 64
            && !output.stderr.contains("did you mean")
            && output.stderr.contains("quickstart, "),
        "{output:?}"
    );
}

#[test]
fn a_folder_instead_of_a_file_exits_with_74() {
    let workspace = Workspace::new();
    std::fs::create_dir(workspace.path("quickstart")).unwrap();
    std::fs::create_dir(workspace.path("folder")).unwrap();
    let output = workspace.run(["check", "folder"]);
    assert!(output.code == 74 && output.stderr.starts_with("error: folder: "), "{output:?}");
    assert_eq!(workspace.run(["check", "quickstart"]).code, 0, "a folder of that name is no scenario");
}

#[test]
fn an_unwritable_trace_exits_with_74_and_advice() {
    let workspace = small_workspace();
    for (path, is_begun) in [("no/such/folder/t", false), (".", false), (DEV_FULL, true)] {
        if path == DEV_FULL && skip_without(&[DEV_FULL]) {
            continue;
        }
        let output = workspace.run_verbose(["run", "s.json", "--trace", path]);
        assert_eq!((output.code, output.has_header("PASS", "small")), (74, is_begun), "{output:?}");
        assert!(output.stderr.starts_with(&format!("error: {path}: ")), "{output:?}");
        assert!(output.stderr.contains("choose another --trace FILE"), "{output:?}");
    }

    let output = workspace.run_verbose(["run", "s.json", "--trace", "s.json"]);
    assert!(
        output.code != 0 && workspace.read("s.json") == SMALL,
        "a trace never takes the scenario's place: {output:?}"
    );
}

#[test]
fn json_is_one_object_with_the_figures_of_maelstrom() {
    let output = small_workspace().run(["run", "s.json", "--json"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
    let json = output.json();
    for (pointer, value) in [
        ("/format", Value::from(2)),
        ("/version", Value::from(env!("CARGO_PKG_VERSION"))),
        ("/scenario", Value::from("small")),
        ("/verdict", Value::from("pass")),
        ("/as_expected", Value::from(true)),
        ("/seed", Value::from(3)),
        ("/nodes", Value::from(5)),
        ("/unmet", Value::Array(Vec::new())),
    ] {
        assert_eq!(json.pointer(pointer), Some(&value), "{pointer}");
    }

    let digest = json["digest"].as_str().unwrap();
    assert!(digest.len() == 16 && digest.chars().all(|c| "0123456789abcdef".contains(c)), "{digest}");
    assert!(json["net"]["servers"]["msgs_per_op"].as_f64().unwrap() > 0.0);
    let servers = &json["net"]["servers"];
    assert!(servers["send_count"].as_u64() > servers["recv_count"].as_u64(), "some are lost: {servers}");

    let latencies = json["workload"]["stable_latencies_ns"].as_object().unwrap();
    let quantiles: BTreeSet<&str> = latencies.keys().map(String::as_str).collect();
    assert_eq!(quantiles, ["0", "0.5", "0.95", "0.99", "1"].into());
    assert_eq!(json["workload"]["lost_count"], 0);
    assert_eq!(
        json["digest"],
        small_workspace().run_verbose(["run", "s.json"]).digest(),
        "people and programs are told the same"
    );
}

#[test]
fn a_json_report_explains_the_failure() {
    let json = workspace_expecting(r#""ok": 0"#).run(["run", "s.json", "--json"]).json();
    assert_eq!((json["as_expected"].as_bool(), json["verdict"].as_str()), (Some(false), Some("pass")));
    assert!(
        json["unmet"][0].as_str().unwrap().starts_with("expected ok = 0, but it is "),
        "{}",
        json["unmet"]
    );
}

#[test]
fn the_digest_depends_on_the_seed_but_not_on_the_trace() {
    let workspace = small_workspace();
    let digest =
        |args: &[&str]| workspace.run_verbose([&["run", "s.json"], args].concat()).digest().to_owned();
    let plain = digest(&[]);
    assert_eq!(digest(&["--seed", "3"]), plain);
    assert_eq!(digest(&["--set", "seed=3"]), plain);
    assert_eq!(digest(&["--trace", "t"]), plain);
    assert_eq!(digest(&["--set", "about=Another sentence."]), plain);
    assert_ne!(digest(&["--seed", "4"]), plain);
    assert_ne!(digest(&["--set", "protocol.gossip.fanout=3"]), plain);
    assert_eq!(digest(&["--seed", "18446744073709551615"]).len(), 16);
}

#[test]
fn a_fixed_bug_is_reported_until_the_scenario_expects_a_pass() {
    let broken = SMALL.replace(r#""500ms""#, "null").replace("0.1", "0.9");
    let workspace = Workspace::with("s.json", broken);
    assert_eq!(workspace.run(["shrink", "s.json", "--out", "small.json"]).code, 0);
    let expects_failure =
        workspace.read("small.json").replace(r#""verdict": "pass""#, r#""verdict": "fail""#);
    workspace.write("small.json", expects_failure);
    assert_eq!(workspace.run(["run", "small.json"]).code, 0, "it fails as expected");

    let mended =
        workspace.read("small.json").replace(r#""anti_entropy": null"#, r#""anti_entropy": "500ms""#);
    workspace.write("small.json", mended);
    let output = workspace.run_verbose(["run", "small.json"]);
    assert!(output.code == 1 && output.has_header("PASS (a failure was expected)", "small: "), "{output:?}");
    assert_eq!(
        output.stdout.matches("  ! ").count(),
        1,
        "what described the failure is not asked for: {output:?}"
    );

    let sweep = workspace.run(["sweep", "small.json", "--seeds", "0..3"]);
    assert!(sweep.code == 0 && sweep.contains("3 of 3 seeds"), "{sweep:?}");
}

#[cfg(unix)]
#[test]
#[ignore = "slow without the optimiser"]
fn reports_and_tables_fit_the_width_of_a_terminal() {
    let workspace = Workspace::new();
    let sweep = "sweep quickstart --seeds 0..6 --vary protocol.gossip.fanout=2..=3";
    for line in [
        "run quickstart",
        "run lossy-without-repair",
        "run crash-and-wipe",
        "list",
        "--help",
        "run --help",
        "test --help",
        "sweep --help",
        "test -w broadcast --nemesis partition,crash --seeds 0..3",
        "fanout -n 25 --rounds 5 --target 0.99",
        "fanout -n 25 --rounds 1 --target 0.99 --loss 0.5",
        "spread -n 25 -k 2 --rounds 10 --trials 100",
        "shrink lossy-without-repair",
        "why lossy-without-repair --samples 4 --grid 4",
        &format!("{sweep} --out before"),
        &format!("{sweep} --out after --set network.loss=0.1"),
        "compare before after",
    ] {
        let output = workspace.shell(&format!("COLUMNS=80 \"$RUMORMILL\" --verbose {line}"));
        assert!(output.stdout.lines().count() > 3, "{line}: {output:?}");
        for row in
            output.stdout.lines().filter(|row| !["replay", "saved"].iter().any(|it| row.starts_with(it)))
        {
            assert!(row.chars().count() <= 80, "{line}: {row}");
        }
    }
}

#[test]
fn durations_accept_units_where_maelstrom_has_none() {
    let workspace = Workspace::new();
    let run = |line: &str| workspace.run_verbose(line.split(' '));
    let digest = |line: &str| run(line).digest().to_owned();
    let plain = digest("test -w broadcast --time-limit 5 --latency 100 --settle 2 --timeout 1");
    assert_eq!(
        digest("test -w broadcast --time-limit 5s --latency 0.1s --settle 2000ms --timeout 1s"),
        plain
    );

    let output = run("test -w broadcast --time-limit 5x");
    assert!(output.code == 64 && output.stderr.contains("such as 20s, or 20 for seconds"), "{output:?}");
}

#[cfg(unix)]
#[test]
fn arguments_inside_a_program_name_are_reported() {
    let output = Workspace::new().run(["test", "-w", "echo", "--bin", "python3 node.py --fast"]);
    assert!(output.code == 74 && output.stderr.contains("--bin python3 -- node.py --fast"), "{output:?}");
}

#[cfg(unix)]
#[test]
fn completions_include_scenarios_protocols_and_workloads() {
    if skip_without(&["bash"]) {
        return;
    }

    let workspace = Workspace::new();
    for shell in ["bash", "zsh", "fish"] {
        let script = workspace.run(["completions", shell]).stdout;
        for name in ["quickstart", "gossip", "lin-kv", "flaky"] {
            assert!(script.contains(name), "{shell}: {name}");
        }
    }

    let complete = |words: &str| {
        let line = format!(
            "bash -c 'eval \"$(\"$RUMORMILL\" completions bash)\"; COMP_WORDS=({words}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); \
             _rumormill rumormill \"${{COMP_WORDS[COMP_CWORD]}}\" \"${{COMP_WORDS[COMP_CWORD - 1]}}\"; echo \"${{COMPREPLY[@]}}\"'"
        );
        workspace.shell(&line).stdout
    };

    assert_eq!(complete("rumormill test -w broad"), "broadcast\n");
    assert_eq!(complete("rumormill run quick"), "quickstart\n");
    assert_eq!(complete("rumormill run my.js"), "\n", "bash then looks for files itself");
}

#[test]
fn every_command_has_a_man_page() {
    let workspace = Workspace::new();
    let output = workspace.run(["man", "pages"]);
    assert!(output.code == 0 && output.contains("pages/rumormill.1"), "{output:?}");
    assert!(workspace.read("pages/rumormill.1").contains("rumormill\\-run(1)"));
    assert!(workspace.read("pages/rumormill-run.1").contains("check\\-determinism"));
    assert!(!workspace.path("pages/rumormill-guard.1").exists(), "what is hidden stays hidden");
}

#[test]
fn an_expected_digest_is_ignored_if_a_setting_is_overridden() {
    let digest = small_workspace().run_verbose(["run", "s.json"]).digest().to_owned();
    let same = workspace_expecting(&format!(r#""digest": "{digest}""#)).run_verbose(["run", "s.json"]);
    assert!(same.code == 0 && !same.stdout.contains('!'), "{same:?}");

    let other = workspace_expecting(&format!(r#""digest": "0123456789abcdef", "engine": {ENGINE}"#));
    let output = other.run_verbose(["run", "s.json"]);
    assert!(output.code == 1 && output.stdout.starts_with("FAIL (1 expectation is not met)"), "{output:?}");
    let line = output.stdout.lines().find(|line| line.starts_with("  ! ")).unwrap();
    assert!(line.starts_with("  ! expected the digest 0123456789abcdef, but it is"), "{line}");

    let text = output.in_one_line();
    for part in [&digest, "has changed since", "remove `digest` there"] {
        assert!(text.contains(part), "{part}: {text}");
    }

    let json = other.run(["run", "s.json", "--json"]).json();
    assert_eq!((&json["as_expected"], json["unmet"].as_array().unwrap().len()), (&false.into(), 1));
    assert_eq!(other.run(["run", "s.json", "--trace", "t"]).code, 1, "a trace overrides nothing");
    for args in [["--seed", "3"], ["--seed", "4"], ["--set", "about=x"]] {
        let output = other.run_verbose(["run", "s.json"].into_iter().chain(args));
        assert!(output.code == 0 && !output.contains("0123456789abcdef"), "{args:?}: {output:?}");
    }
}

#[test]
fn a_trace_has_a_header_and_one_object_per_event() {
    let workspace = small_workspace();
    let output = workspace.run(["run", "s.json", "--trace", "t.jsonl", "--json"]);
    let trace = workspace.read("t.jsonl");
    let mut lines = trace.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let header = lines.next().unwrap();
    assert_eq!(header["version"], env!("CARGO_PKG_VERSION"));
    assert_eq!((header["scenario"].as_str(), header["seed"].as_u64()), (Some("small"), Some(3)));
    assert_eq!((header["protocol"].as_str(), header["nodes"].as_u64()), (Some("gossip"), Some(5)));

    let mut now = 0;
    let mut kinds = BTreeSet::new();
    let mut whys = BTreeSet::new();
    let mut dropped = 0;
    for event in lines {
        let time = event["at_ns"].as_u64().expect("nanoseconds");
        assert!(time >= now, "time never goes back: {event}");
        now = time;
        let kind = event["kind"].as_str().unwrap().to_owned();

        if ["deliver", "drop"].contains(&kind.as_str()) {
            let ends = [&event["src"], &event["dst"]].map(|end| end.as_str().unwrap());
            assert!(ends.iter().all(|end| end.starts_with('n')) && ends[0] != ends[1], "{event}");
            assert!(
                event["sent_ns"].as_u64().unwrap() <= time && event["body"]["type"].is_string(),
                "{event}"
            );
        }

        if ["invoke", "ok"].contains(&kind.as_str()) {
            assert!(
                event["src"].is_string() && event["dst"].is_string() && event["body"]["type"].is_string(),
                "{event}"
            );
        }

        if kind == "drop" {
            dropped += 1;
            whys.insert(event["why"].as_str().unwrap().to_owned());
        }

        kinds.insert(kind);
    }

    for kind in [
        "start",
        "invoke",
        "request",
        "ok",
        "deliver",
        "drop",
        "timer",
        "event",
        "fault_begins",
        "fault_ends",
    ] {
        assert!(kinds.contains(kind), "{kind} in {kinds:?}");
    }

    assert_eq!(whys, ["cut".to_owned(), "loss".to_owned()].into());
    let figures = &output.json()["figures"];
    let of = |name: &str| figures[name].as_u64().unwrap();
    assert_eq!(dropped, of("dropped_by_loss") + of("dropped_by_cut"));
}

#[cfg(unix)]
#[test]
#[ignore = "slow without the optimiser"]
fn the_printed_replay_command_works() {
    let workspace = Workspace::with("a folder's file.json", SMALL);
    let sets = [
        "protocol.gossip.fanout=3",
        r#"about=it's "quoted" $HOME `x` \ ; # * ünï"#,
        r#"faults.0.fault={"crash": ["n3"]}"#,
        "about=two\nlines\tand a tab",
    ];

    for count in 0..=sets.len() {
        let args = sets[..count].iter().flat_map(|set| ["--set", set]);
        let output = workspace
            .run_verbose(["run", "a folder's file.json", "--seed", "9"].into_iter().chain(args.clone()));
        let again = workspace.shell_verbose(output.row("replay"));
        assert_eq!((again.code, &again.stdout), (output.code, &output.stdout), "{output:?}");

        let json = workspace.run(["run", "a folder's file.json", "--json"].into_iter().chain(args)).json();
        assert_eq!(
            workspace.shell_verbose(json["replay"].as_str().unwrap()).digest(),
            json["digest"],
            "{json}"
        );
    }

    let output = workspace.run_verbose(["run", "quickstart"]);
    assert_eq!(
        workspace.shell_verbose(output.row("replay")).digest(),
        output.digest(),
        "the file's own seed is written out"
    );
}

#[cfg(unix)]
#[test]
fn the_replay_command_works_for_a_file_named_like_an_option() {
    let workspace = Workspace::with("--seed.json", SMALL);
    let output = workspace.run_verbose(["run", "./--seed.json"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert_eq!(workspace.shell_verbose(output.row("replay")).stdout, output.stdout);
}

#[test]
fn determinism_is_checked_in_a_new_process() {
    let workspace = small_workspace();
    let output =
        workspace.run_verbose(["run", "s.json", "--check-determinism", "--set", "protocol.gossip.fanout=3"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
    assert!(
        output.stdout.starts_with("PASS") && output.contains("fresh process: every event the same"),
        "{output:?}"
    );

    let failing = workspace.run_verbose(["run", "s.json", "--check-determinism", "--set", "expect.ok=0"]);
    assert!(failing.code == 1 && failing.contains("every event the same"), "{failing:?}");
    let json = workspace.run(["run", "s.json", "--check-determinism", "--json"]);
    assert_eq!((json.code, json.json()["verdict"].as_str()), (0, Some("pass")));
}

#[cfg(unix)]
#[test]
fn a_closed_pipe_is_not_an_error() {
    let workspace = small_workspace();
    for line in [
        "run s.json | head -1",
        "run s.json --json | head -1",
        "check --schema | head -1",
        "completions bash | head -1",
        "--help | head -1",
    ] {
        let output = workspace.shell(&format!("\"$RUMORMILL\" {line}"));
        assert!(
            output.code == 0 && output.stdout.lines().count() == 1 && output.stderr.is_empty(),
            "{line}: {output:?}"
        );
    }

    for args in [&["run", "s.json"][..], &["check", "--schema"], &["list"], &["--help"], &["new", "x"]] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let mut command = fixed_command(support::program());
        let command = command.args(args).current_dir(workspace.path("")).stdin(Stdio::null()).stdout(writer);
        let output = command.stderr(Stdio::piped()).output().unwrap();
        assert!(output.status.success() && output.stderr.is_empty(), "{args:?}: {output:?}");
    }
}

#[cfg(unix)]
#[test]
fn a_full_disk_exits_with_74() {
    if skip_without(&[DEV_FULL]) {
        return;
    }
    for line in
        ["run s.json", "check --schema", "list", "completions zsh", "--help", "run --help", "--version"]
    {
        let output = small_workspace().shell(&format!("\"$RUMORMILL\" {line} > /dev/full"));
        assert!(output.code == 74 && output.stderr.starts_with("error: stdout: "), "{line}: {output:?}");
    }
}

#[cfg(unix)]
#[test]
fn devices_and_huge_files_are_refused_as_scenarios() {
    if skip_without(&["bash"]) {
        return;
    }

    let workspace = small_workspace();
    std::fs::File::create(workspace.path("large")).unwrap().set_len(10 << 30).unwrap();
    assert_eq!(workspace.shell("mkfifo pipe").code, 0);
    for (name, code, expected) in [
        ("/dev/zero", 65, "/dev/zero: this file is too large; a scenario has at most 256 MiB"),
        ("large", 65, "large: this file is too large"),
        ("pipe", 74, "pipe: this is a named pipe; give a file, or use <(COMMAND)"),
    ] {
        let output = workspace.run(["check", name]);
        assert!(output.code == code && output.stderr.contains(expected), "{output:?}");
    }

    for line in
        ["cat s.json | \"$RUMORMILL\" check /dev/stdin", "bash -c '\"$RUMORMILL\" check <(cat s.json)'"]
    {
        assert_eq!(workspace.shell(line).stdout, workspace.run(["check", "s.json"]).stdout, "{line}");
    }

    let output = workspace.run(["replay", "s.json", "--against", "/dev/zero"]);
    assert!(output.code == 65 && output.stderr.contains("/dev/zero: this is not a trace"), "{output:?}");
}

#[cfg(unix)]
#[test]
fn an_output_file_must_differ_from_all_other_files() {
    let workspace = small_workspace();
    std::os::unix::fs::symlink("s.json", workspace.path("link")).unwrap();
    for (line, expected) in [
        ("run s.json --trace ./s.json", "--trace ./s.json: this is the scenario"),
        ("run link --trace s.json", "--trace s.json: this is the scenario"),
        ("shrink s.json --out link", "--out link: this is the scenario"),
        ("sweep s.json --seeds 0..9 --export-json link", "--export-json link: this is the scenario"),
        (
            "sweep s.json --seeds 0..9 --export-json a --export-csv ./a",
            "--export-csv ./a: this is the output of --export-json",
        ),
        (
            "sweep s.json --seeds 0..9 --out kept --export-csv kept/runs.jsonl",
            "--export-csv kept/runs.jsonl: this is a file of the sweep",
        ),
        ("test -w broadcast --trace a --save ./a", "--save ./a: this is the output of --trace"),
    ] {
        let output = workspace.run_verbose(line.split(' '));
        assert_eq!((output.code, output.stdout.as_str()), (64, ""), "{line}: {output:?}");
        assert!(
            output.stderr.contains(expected) && output.stderr.contains("; choose another file"),
            "{line}: {output:?}"
        );
    }

    assert_eq!(workspace.read("s.json"), SMALL);
    assert_eq!(std::fs::read_dir(workspace.path("")).unwrap().count(), 2, "nothing has run");
    let line = "sweep s.json --seeds 0..3 --export-json /dev/null --export-csv /dev/null";
    assert_eq!(workspace.run(line.split(' ')).code, 0, "what is no regular file takes anything");
}

#[test]
fn the_largest_seed_cannot_be_part_of_a_range() {
    let workspace = small_workspace();
    for last in ["=18446744073709551615", "18446744073709551616"] {
        let output = workspace.run(["sweep", "s.json", "--seeds", &format!("5..{last}")]);
        let expected =
            "a range cannot include the largest seed, 18446744073709551615; run it alone with run --seed ";
        assert!(output.code == 64 && output.stderr.contains(expected), "{output:?}");
    }
    assert_eq!(workspace.run(["test", "-w", "echo", "--seed", "18446744073709551615"]).code, 0);
}

#[test]
fn results_are_printed_before_a_failed_save_is_reported() {
    if skip_without(&[DEV_FULL]) {
        return;
    }

    let workspace = small_workspace();
    let failing = ["--time-limit", "5", "--loss", "0.5", "--set", "protocol.gossip.anti_entropy=null"];
    let test =
        |more: &[&str]| workspace.run_verbose(["test", "-w", "broadcast"].iter().chain(&failing).chain(more));

    for more in [&["--seed", "0", "--save", "/dev/full"][..], &["--seeds", "0..9", "--save", "/dev/full"]] {
        let output = test(more);
        assert!(output.code == 74 && output.contains("FAIL  "), "{more:?}: {output:?}");
        assert!(
            output.stderr.starts_with("error: /dev/full: cannot write the scenario: "),
            "{more:?}: {output:?}"
        );
    }

    std::fs::remove_dir_all(workspace.path("failures")).unwrap();
    workspace.write("failures", "a file where a folder should be");
    for more in [&["--seed", "0"][..], &["--seeds", "0..9"], &["--seeds", "0..9", "--json"]] {
        let output = test(more);
        assert!(output.code == 74 && output.stdout.len() > 500, "{more:?}: {output:?}");
        assert!(
            output.stderr.starts_with("error: failures/: cannot save the failing scenario: "),
            "{output:?}"
        );
    }
}

#[cfg(unix)]
#[test]
fn a_failed_write_keeps_the_old_file() {
    let workspace = small_workspace();
    let before = r#"{"trace":"what was there"}"#;
    workspace.write("before", before);
    workspace.write("empty", "");
    for line in [
        "run s.json --trace before",
        "run s.json --trace new",
        "sweep s.json --seeds 0..3 --export-json empty --verbose",
    ] {
        let output = workspace.shell(&format!("trap '' XFSZ; ulimit -f 1; exec \"$RUMORMILL\" -v {line}"));
        assert!(output.code == 74 && output.has_header("PASS", "small"), "{line}: {output:?}");
    }

    assert_eq!([workspace.read("before"), workspace.read("empty")], [before, ""]);
    assert_eq!(std::fs::read_dir(workspace.path("")).unwrap().count(), 3, "nothing half is left");
}

#[cfg(unix)]
#[test]
fn a_trace_on_stdout_is_not_mixed_with_the_report() {
    let workspace = small_workspace();
    let output = workspace.shell(
        "\"$RUMORMILL\" run s.json --trace /dev/stdout > both; \"$RUMORMILL\" run s.json --trace alone",
    );
    let both = workspace.read("both");
    assert!(
        both.starts_with(&workspace.read("alone")) && both.len() > workspace.read("alone").len() + 100,
        "{output:?}"
    );
}

#[test]
fn new_writes_a_valid_scenario_and_never_overwrites() {
    let workspace = Workspace::new();
    let output = workspace.run(["new", "my-own"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
    assert!(output.contains("rumormill run my-own.json"), "{output:?}");

    let text = workspace.read("my-own.json");
    assert!(text.contains(r#""name": "my-own""#), "{text}");
    assert_eq!(workspace.run(["check", "my-own.json"]).code, 0);
    let ran = workspace.run_verbose(["run", "my-own.json"]);
    assert!(ran.code == 0 && ran.has_header("PASS", "my-own: "), "{ran:?}");

    workspace.write("my-own.json", "mine");
    for name in ["my-own", "my-own.json"] {
        let output = workspace.run(["new", name]);
        assert_eq!((output.code, output.stdout.as_str()), (74, ""), "{output:?}");
        assert!(
            output.stderr.contains("my-own.json") && output.stderr.contains("choose another name"),
            "{output:?}"
        );
        assert_eq!(workspace.read("my-own.json"), "mine");
    }

    for name in ["", ".json", "a/", "../", "a b", "a\x1b[31m", "a\"b"] {
        let output = workspace.run(["new", name]);
        assert!(
            output.code == 64 && output.stderr.contains("use letters, digits, - and _"),
            "{name:?}: {output:?}"
        );
    }

    assert_eq!(std::fs::read_dir(workspace.path("")).unwrap().count(), 1, "nothing else is written");
}

#[test]
fn list_shows_all_scenarios_protocols_and_workloads() {
    let output = Workspace::new().run(["list"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
    assert!(output.stdout.starts_with("workloads") && output.contains("gossip (broadcast)"), "{output:?}");
    let (_, scenarios) = output.stdout.split_once("rumormill run NAME)\n").unwrap();
    let (scenarios, _) = scenarios.split_once("\n\n").unwrap();
    let names: Vec<&str> = scenarios.lines().filter_map(|line| line.split_whitespace().next()).collect();
    assert!(names.contains(&"quickstart") && names.len() > 3, "{names:?}");

    let workspace = Workspace::new();
    for name in names {
        assert_eq!(workspace.run(["check", name]).code, 0, "{name}");
    }

    assert!(output.stdout.lines().all(|line| line.chars().count() <= 100), "{output:?}");
    let list = |name| workspace.run(["list", name]);
    assert!(list("gossip").contains("fanout = 2") && list("lin-kv").contains("survive partition, crash"));
    assert!(list("workloads").contains("kafka") && !list("workloads").contains("quickstart"));
    assert!(list("gosip").code == 64 && list("gosip").stderr.contains("did you mean `gossip`?"));
}

#[test]
fn a_built_in_scenario_equals_its_file() {
    let workspace = Workspace::with("quickstart.json", QUICKSTART);
    assert_eq!(
        workspace.run(["check", "quickstart"]).stdout,
        workspace.run(["check", "quickstart.json"]).stdout
    );
}

#[test]
fn the_schema_describes_the_settings_of_protocols() {
    let output = Workspace::new().run(["check", "--schema"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""));
    let schema = output.json();
    assert!(schema["properties"]["protocol"]["properties"]["gossip"]["properties"]["fanout"].is_object());
}

#[cfg(unix)]
#[test]
fn completions_include_every_command() {
    if skip_without(&["bash"]) {
        return;
    }

    for shell in ["bash", "zsh", "fish"] {
        let output = Workspace::new().run(["completions", shell]);
        assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{shell}");
        for word in ["run", "check", "new", "list", "serve", "completions", "check-determinism"] {
            assert!(output.contains(word), "{shell} knows {word}");
        }
    }

    let workspace = Workspace::with("rumormill.bash", Workspace::new().run(["completions", "bash"]).stdout);
    assert_eq!(workspace.shell("bash -n rumormill.bash").code, 0, "bash can read it");
}

#[test]
fn colour_is_used_on_terminals_or_on_request() {
    let workspace = small_workspace();
    let painted = |args: &[&str], no_color: Option<&str>| {
        let mut command = workspace.command();
        no_color.map(|value| command.env("NO_COLOR", value));
        let output = command.arg("run").arg("s.json").args(args).output().unwrap();
        String::from_utf8(output.stdout).unwrap().contains('\x1b')
    };

    assert!(!painted(&[], None), "a pipe is no terminal");
    assert!(!painted(&["--color", "auto"], None));
    assert!(!painted(&["--color", "never"], None));
    assert!(painted(&["--color", "always"], None));
    assert!(painted(&["--color", "always"], Some("1")), "what is said now outdoes what is said always");
    assert!(!painted(&["--color", "always", "--json"], None), "programs want no colour");

    let output = workspace.run_verbose(["run", "s.json", "--color", "always"]);
    assert!(output.stdout.starts_with("\x1b[1;32mPASS\x1b[0m  All "), "{output:?}");
}

#[test]
fn control_characters_are_escaped() {
    let obeyed = |output: &CommandOutput| {
        output.stdout.chars().chain(output.stderr.chars()).any(|c| c.is_control() && c != '\n')
    };

    let workspace = Workspace::new();
    for (what, text) in [
        ("a name", SMALL.replace("small", r"\u001b[31msmall")),
        ("a key", SMALL.replace("seed", r"\u001b[31mseed")),
        ("a node", SMALL.replace("rest", r"n0\u001b[31m")),
        ("a length", SMALL.replace("500ms", r"500ms\u0007")),
        ("a protocol", SMALL.replace("gossip", r"gossip\u001b[2J")),
        ("a bound", SMALL.replace(r#""lost": 0"#, r#""lost": "<3\u001b[31m""#)),
        ("a figure", SMALL.replace(r#""lost": 0"#, r#""lo\u001b[31mst": 0"#)),
    ] {
        workspace.write("s.json", text);
        let output = workspace.run_verbose(["run", "s.json"]);
        assert!(output.code == 65 && !obeyed(&output), "{what}: {output:?}");
    }

    let output = workspace.run_verbose(["run", "no\x1b[31m.json"]);
    assert!(output.code == 64 && !obeyed(&output), "a file: {output:?}");
    workspace.write("s.json", SMALL);
    let output = workspace.run_verbose(["run", "s.json", "--set", "topology=\x1b[31m"]);
    assert!(output.code == 65 && !obeyed(&output), "an argument: {output:?}");

    let value = SMALL.replace(
        r#""settle""#,
        r#""operations": [{ "at": "1s", "node": "n1", "request": { "type": "broadcast", "message": "\u001b[31m" } }], "settle""#,
    );
    workspace.write("s.json", value);

    let output = workspace.run_verbose(["run", "s.json", "--set", "network.loss=1"]);
    assert!(output.code == 1 && !obeyed(&output), "a value: {output:?}");
    let about = workspace.run_verbose(["run", "s.json", "--set", "about=\x1b[31m"]);
    assert!(!obeyed(&about), "the replay line: {about:?}");
}

#[test]
fn new_crate_writes_all_files_and_never_overwrites() {
    let workspace = Workspace::new();
    let output = workspace.run(["new", "--crate", "two-faced"]);
    assert_eq!((output.code, output.stderr.as_str()), (0, ""), "{output:?}");
    assert!(output.contains("cd two-faced\n  cargo test\n"), "{output:?}");

    let manifest = workspace.read("two-faced/Cargo.toml");
    assert!(
        manifest.contains("name = \"two-faced\"") && manifest.contains("rumormill = { path = "),
        "{manifest}"
    );

    assert!(!manifest.contains("../rumormill"), "{manifest}");
    assert!(workspace.read("two-faced/clippy.toml").contains("std::time::Instant::now"));
    for file in ["tool/Cargo.toml", "src/lib.rs", "src/main.rs", "tests/node.rs", "storm.json"] {
        let text = workspace.read(&format!("two-faced/{file}"));
        assert!(!text.contains("my-node") && !text.contains("my_node"), "{file}: {text}");
    }

    assert!(workspace.read("two-faced/src/main.rs").contains("two_faced::TwoFaced"));

    for (name, code, why) in [
        ("two-faced", 74, "this file or folder exists already"),
        ("gossip", 64, "this name is taken; choose another, such as my-gossip"),
        ("match", 64, "this name is taken"),
        ("up/..", 64, "is not a valid name for a crate"),
        ("7up", 64, "is not a valid name for a crate"),
        ("", 64, "is not a valid name for a crate"),
    ] {
        let output = workspace.run(["new", "--crate", name]);
        assert!(output.code == code && output.stderr.contains(why), "{name}: {output:?}");
    }

    let inner = Workspace::with("Cargo.toml", "[workspace]\n");
    assert_eq!(inner.run(["new", "--crate", "inner"]).code, 0);
    assert!(inner.read("inner/Cargo.toml").contains("\n[workspace]\n"));
}

#[test]
fn new_takes_a_path_and_creates_its_folders() {
    let workspace = Workspace::new();
    assert!(workspace.run(["new", "--crate", "my crates/two-faced/"]).contains("cd 'my crates/two-faced'\n"));
    assert!(workspace.read("my crates/two-faced/Cargo.toml").contains("name = \"two-faced\""));

    assert!(workspace.run(["new", "my tests/storm"]).contains(" run 'my tests/storm.json'"));
    assert!(workspace.read("my tests/storm.json").contains("\"name\": \"storm\""));
}

#[test]
fn the_error_for_a_workload_of_rust_nodes_says_what_programs_can_use() {
    let output = Workspace::new().run(["test", "-w", "convergence"]);
    assert!(output.code == 64 && output.stderr.contains("a check that has `equal = true`"), "{output:?}");
}

/// The gate's stage `tokio` builds and tests the node itself.
#[test]
fn new_crate_writes_the_tokio_example() {
    let workspace = Workspace::new();
    assert_eq!(workspace.run(["new", "--crate", "my-store", "--example", "tokio"]).code, 0);
    for (file, expected) in [
        (".cargo/config.toml", "tokio_unstable"),
        ("Cargo.toml", "rumormill-tokio.workspace = true\ntokio = "),
        ("Cargo.toml", "[workspace.dependencies]\nrumormill-tokio = "),
        ("tool/Cargo.toml", "rumormill-tokio.workspace = true"),
        ("src/lib.rs", "impl AsyncNode for MyStore"),
        ("src/main.rs", "rumormill_tokio::Async<my_store::MyStore>"),
        ("clippy.toml", "host.rng()"),
    ] {
        let text = workspace.read(&format!("my-store/{file}"));
        assert!(text.contains(expected), "{file}: {text}");
        assert!(!text.contains("ctx.") && !text.contains("\"../rumormill"), "{file}: {text}");
    }

    assert_eq!(workspace.run(["new", "--crate", "tokio", "--example", "tokio"]).code, 64);
}

/// The gate's stage `tokio` builds and tests the service itself.
#[test]
fn new_crate_writes_the_hosts_example() {
    let workspace = Workspace::new();
    let output = workspace.run(["new", "--crate", "my-store", "--example", "hosts"]);
    assert!(output.code == 0 && output.contains("tests/faults.rs"), "{output:?}");
    for (file, expected) in [
        (".cargo/config.toml", "tokio_unstable"),
        ("Cargo.toml", "name = \"my-store\""),
        ("Cargo.toml", "rumormill-hosts = "),
        ("tests/faults.rs", "use my_store::"),
    ] {
        let text = workspace.read(&format!("my-store/{file}"));
        assert!(text.contains(expected), "{file}: {text}");
        assert!(!text.contains("service") && !text.contains("\"../rumormill"), "{file}: {text}");
    }
}

#[test]
fn new_crate_writes_the_consensus_example() {
    let workspace = Workspace::new();
    let output = workspace.run(["new", "--crate", "my-store", "--example", "consensus"]);
    assert!(output.code == 0 && output.contains("cargo run -- run storm.json"), "{output:?}");
    for (file, expected) in [
        ("src/lib.rs", "ctx.sync("),
        ("src/main.rs", "my_store::MyStore"),
        ("tests/node.rs", "Cluster::<MyStore>::new(3);"),
        ("storm.json", "swarm"),
    ] {
        let text = workspace.read(&format!("my-store/{file}"));
        assert!(text.contains(expected) && !text.contains("my-node"), "{file}: {text}");
    }

    // The example has a type `Store`, so the node cannot have this name.
    assert_eq!(workspace.run(["new", "--crate", "store", "--example", "consensus"]).code, 0);
    assert!(workspace.read("store/tests/node.rs").contains("<MyNode>::new(3).protocol_name(\"store\")"));

    for (example, why) in [("consensus", "--crate"), ("raft", "gossip, consensus")] {
        let output = workspace.run(["new", "other", "--example", example]);
        assert!(output.code == 64 && output.stderr.contains(why), "{output:?}");
    }
}

#[test]
fn an_output_that_is_not_written_is_reported() {
    let workspace = small_workspace();
    for line in [
        "test -w echo --time-limit 2 --test-count 2 --trace out",
        "spread -n 9 -k 1 -r 3 --trials 9 --topology ring --svg out",
    ] {
        let output = workspace.run(line.split(' '));
        assert!(output.code == 0 && output.stderr.contains("is not written"), "{output:?}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_page_blames_message_loss_only_if_values_are_lost() {
    let workspace = small_workspace();
    let view = || {
        assert_eq!(workspace.run(["view", "t.jsonl"]).code, 0);
        workspace.read("t.html")
    };

    workspace.run_verbose("test -w pn-counter --loss 1 --time-limit 5 --trace t.jsonl".split(' '));
    assert!(view().contains("The final read of") && !view().contains("after the network lost"));
    workspace.run_verbose("run lossy-without-repair --trace t.jsonl".split(' '));
    assert!(view().contains("after the network lost"));

    // Without a sentence, as in traces of earlier versions, the page makes one from the first problem.
    workspace.write("t.jsonl", workspace.read("t.jsonl").replace(r#""sentence":"#, r#""other":"#));
    assert!(view().contains("never got it."));
}
