//! Reports must not hide problems: slow values behind a median, storms without effect, clients without
//! answers.

use support::{CommandOutput, Workspace, run_for};

/// Runs a built-in scenario with some keys changed.
fn run(scenario: &str, set: &[&str]) -> CommandOutput {
    let sets = set.iter().flat_map(|set| ["--set", set]);
    Workspace::new().run(["run", scenario, "--json"].into_iter().chain(sets))
}

/// Creates a scenario with five nodes, no storm, and these other keys.
fn five_nodes(more: &str) -> Workspace {
    let file = format!(
        r#"{{ "name": "five", "nodes": 5, "protocol": {{ "gossip": {{}} }}, "network": {{ "latency": "10ms" }},
              "workload": {{ "broadcast": {{ "rate": 20, "time_limit": "5s" }} }}{more} }}"#
    );
    Workspace::with("five.json", file)
}

/// Returns the warnings of a run.
fn warnings(more: &str) -> Vec<String> {
    let output = five_nodes(more).run_verbose(["run", "five.json"]);
    output.items("  WARN ").iter().map(|line| line["  WARN ".len()..].to_owned()).collect()
}

#[test]
#[ignore = "slow without the optimiser"]
fn time_to_all_includes_values_that_no_read_missed() {
    let stable = r#"expect={ "stable_latency_max": "<400ms" }"#;
    let set = [
        "nodes=60",
        "protocol.gossip.fanout=6",
        "protocol.gossip.anti_entropy=400ms",
        "workload.broadcast.rate=20",
        "workload.broadcast.time_limit=40s",
        stable,
    ];

    let output = run("within-400ms", &set);
    let figure = |name: &str| output.json()["figures"][name].as_f64().unwrap();
    assert_eq!(output.code, 0, "Maelstrom's latency keeps within the bound: {output:?}");
    assert!(figure("stable_latency_max_ns") < 400e6 && figure("spread_to_100_ns") < 100e6);
    assert!(figure("time_to_all_p50_ns") < 100e6 && figure("time_to_all_max_ns") > 400e6, "{output:?}");

    let told = Workspace::new().run_verbose(["run", "within-400ms"]).stdout;
    assert!(told.contains(" % within 400ms"), "the share is told: {told}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_lost_value_misses_every_latency_bound() {
    let lossy = ["network.loss=0.5", "protocol.gossip.anti_entropy=null", "workload.broadcast.time_limit=5s"];
    let output = run("within-400ms", &lossy);
    let figures = &output.json()["figures"];
    assert_eq!(figures["time_to_all_max_ns"], "never", "{figures}");
    assert!(figures["time_to_all_within_400ms"].as_f64().unwrap() < 0.999, "{figures}");
    assert_eq!(output.code, 1);
}

#[test]
fn a_storm_without_effect_is_a_warning() {
    let none: [&str; 0] = [];
    assert_eq!(warnings(""), none);
    let all_or_nothing =
        r#", "faults": [{ "at": "1s", "for": "2s", "fault": { "partition": [["n0..n4"], ["rest"]] } }]"#;
    assert_eq!(warnings(all_or_nothing), ["faults[0] (partition) had no effect: it dropped no message"]);

    let absent = r#", "absent": ["n4"], "faults": [{ "at": "1s", "for": "2s", "fault": { "crash": "n4" } }]"#;
    assert_eq!(warnings(absent), ["faults[0] (crash) had no effect: its nodes are absent"]);
    let rare = r#", "nemesis": { "kinds": ["partition"], "interval": "1h" }"#;
    assert_eq!(
        warnings(rare),
        [
            "the nemesis injected no faults: its interval is 3600s on average, but the load lasts only 5s. Shorten `nemesis.interval` (--nemesis-interval), or run longer"
        ]
    );

    // Both nodes are on the same side of the only partition.
    let two = r#", "absent": ["n2..n4"], "nemesis": { "kinds": ["partition", "pause"], "interval": "3s" }"#;
    let told = warnings(two);
    assert!(
        told[0].starts_with(
            "the nemesis injected 1 `partition` fault without effect: it dropped no message. Try another"
        ),
        "{told:?}"
    );

    let deaf = r#", "faults": [{ "at": "0s", "for": "5s", "fault": { "crash": ["n1..n4"] } }]"#;
    let told = warnings(deaf);
    assert!(
        told.len() == 1
            && told[0].starts_with("only ")
            && told[0].contains("writes during the load had a result"),
        "{told:?}"
    );

    let real = r#", "faults": [{ "at": "1s", "for": "2s", "fault": { "partition": "halves" } }]"#;
    assert_eq!(warnings(real), none);
}

#[test]
fn a_scenario_can_forbid_warnings() {
    let rare = r#", "nemesis": { "kinds": ["crash"], "interval": "1h" }, "expect": { "warnings": 0 }"#;
    let output = five_nodes(rare).run_verbose(["run", "five.json"]);
    assert!(output.code == 1 && output.contains("expected warnings = 0, but it is 1"), "{output:?}");
}

#[test]
fn bounds_on_the_storm_are_not_failures_of_the_protocol() {
    let workspace = five_nodes(
        r#", "network": { "loss": 0.1 }, "expect": { "lost": 0, "storm": { "dropped_by_loss": ">0" } }"#,
    );
    let file = workspace.read("five.json").replacen(r#""network": { "latency": "10ms" },"#, "", 1);
    workspace.write("five.json", file);
    assert_eq!(workspace.run(["run", "five.json"]).code, 0);

    let calm = workspace.run_verbose(["run", "five.json", "--set", "network.loss=0"]);
    assert!(
        calm.code == 1 && calm.contains("in `expect.storm`: expected dropped_by_loss > 0, but it is 0"),
        "{calm:?}"
    );

    let sweep =
        workspace.run(["sweep", "five.json", "-v", "--seeds", "0..9", "--vary", "network.loss=0,0.1"]);
    assert!(sweep.code == 0 && sweep.contains(": 0 of 18 runs failed"), "{sweep:?}");
}

#[test]
fn a_bound_without_its_unit_is_refused() {
    for (bound, part) in [
        (r#""time_to_all_max": "<400""#, "expect.time_to_all_max: time_to_all_max is a duration"),
        (r#""lost": "<4ms""#, "expect.lost: lost is a number"),
        (r#""availability": ">=99""#, "99 % is 0.99"),
        (r#""storm": { "held": "<4ms" }"#, "expect.storm.held: held is a number"),
        (r#""time_to_all_within_400": ">=0.99""#, "unknown key `time_to_all_within_400`; did you mean"),
    ] {
        let output = five_nodes(&format!(r#", "expect": {{ {bound} }}"#)).run(["check", "five.json"]);
        assert!(output.code == 65 && output.stderr.contains(part), "{bound}: {output:?}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_transcript_of_a_trace_equals_that_of_its_run() {
    let workspace =
        five_nodes(r#", "faults": [{ "at": "1s", "for": "2s", "fault": { "partition": "halves" } }]"#);
    workspace.run_verbose(["run", "five.json", "--trace", "t.jsonl"]);
    for window in [&[][..], &["--from", "1s", "--until", "1.1s"], &["--node", "n3"]] {
        let told = |file: &str| workspace.run(["replay", file].iter().chain(window)).stdout;
        let run = told("five.json");
        let trace = told("t.jsonl");
        let lines = |text: &str| text.split_once("\n\n").unwrap().0.to_owned();
        assert!(lines(&run) == lines(&trace) && lines(&run).lines().count() > 3, "{trace}");
    }

    let output = workspace.run(["replay", "t.jsonl"]);
    assert!(output.code == 0 && output.contains("\nPASS: strict verdict pass"), "{output:?}");
    let trace = workspace.read("t.jsonl");
    workspace.write("cut.jsonl", &trace[..trace.len() / 2]);

    let output = workspace.run(["replay", "cut.jsonl"]);
    assert!(output.code == 0 && output.contains("the trace is truncated in line "), "{output:?}");
    workspace.write("damaged.jsonl", trace.replacen("\"kind\"", "\"kin", 9));
    let output = workspace.run(["replay", "damaged.jsonl"]);
    assert!(output.code == 65 && output.stderr.contains("the trace is damaged or truncated"), "{output:?}");
}

#[test]
fn a_trace_can_be_written_to_stdout() {
    let workspace = five_nodes("");
    workspace.run_verbose(["run", "five.json", "--trace", "t.jsonl"]);
    let output = workspace.run_verbose(["run", "five.json", "--trace", "-"]);
    assert!(
        output.code == 0 && output.stdout == workspace.read("t.jsonl") && output.stderr.starts_with("PASS"),
        "{}",
        output.stderr
    );
}

#[test]
fn an_invalid_option_is_named() {
    let test = |option: &str, value: &str| Workspace::new().run(["test", "-w", "broadcast", option, value]);
    for (option, value) in [
        ("--rate", "nan"),
        ("--rate", "-1"),
        ("--loss", "2"),
        ("--duplicate", "inf"),
        ("--availability", "2"),
        ("--topology", "torus"),
        ("--nemesis", "earthquake"),
        ("--node-count", "0"),
    ] {
        let output = test(option, value);
        assert!(output.code == 64 || output.code == 65, "{option} {value}: {output:?}");
        assert!(
            output.stderr.contains(option) && !output.stderr.contains("command line:"),
            "{option} {value}: {output:?}"
        );
    }

    let output = test("--set", "anti_entropy=2s");
    assert!(output.stderr.contains("did you mean `protocol.gossip.anti_entropy`?"), "{output:?}");
}

#[test]
fn nemesis_names_have_the_meaning_of_maelstrom() {
    let drawn = |more: &[&str]| {
        let test =
            ["test", "-w", "echo", "--time-limit", "9", "--nemesis-interval", "1", "--save", "drawn.json"];
        let workspace = Workspace::new();
        let output = workspace.run_verbose(test.into_iter().chain(more.iter().copied()));
        assert_eq!(output.code, 0, "{output:?}");

        let text = workspace.read("drawn.json");
        let kinds = ["partition", "kill", "pause", "suspend", "crash"];
        kinds.into_iter().filter(|kind| text.contains(&format!("\"{kind}\": "))).collect::<Vec<_>>()
    };

    for words in ["partition,kill,pause", "partition, kill, pause", " partition kill  pause "] {
        assert_eq!(drawn(&["--nemesis", words]), ["partition", "kill", "pause"], "{words}");
    }

    let there = ["--profile", "maelstrom", "--nemesis", "pause,crash"];
    assert_eq!(drawn(&there), ["suspend", "crash"], "the pause that Maelstrom has");
}

#[test]
fn numbers_beyond_floating_point_are_judged_and_printed() {
    let value = r#"[{"at":"1s","client":0,"node":"n0","request":{"type":"broadcast","message":1e400}},
                    {"at":"1s","client":1,"node":"n1","request":{"type":"broadcast","message":"\u00e9"}}]"#;
    let set = format!("operations={}", value.replace('\n', " "));
    let output = Workspace::new().run_verbose([
        "test",
        "-w",
        "broadcast",
        "--time-limit",
        "2",
        "--edn",
        "--set",
        &set,
    ]);

    assert!(output.code == 0 && output.contains(":attempt-count 2"), "{output:?}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn tables_show_the_selected_figures() {
    let workspace = five_nodes("");
    let sweep =
        |more: &[&str]| workspace.run(["sweep", "five.json", "-v", "--seeds", "0..9"].iter().chain(more));
    let usual = sweep(&[]).stdout;
    assert!(usual.contains("over 9 runs") && usual.contains("time_to_all_max (ms)"), "{usual}");

    let asked = sweep(&["--figures", "rmr,time_to_all_within_20ms"]).stdout;
    assert!(
        asked.contains("rmr") && asked.contains("time_to_all_within_20ms") && !asked.contains("_max"),
        "{asked}"
    );

    let wrong = sweep(&["--figures", "rrm"]);
    assert!(wrong.code == 64 && wrong.stderr.contains("did you mean `rmr`?"), "{wrong:?}");
    sweep(&["--out", "kept"]);
    let later = sweep(&["--out", "kept", "--figures", "time_to_all_within_20ms"]);
    assert!(later.code == 64 && later.stderr.contains("were stored without this figure"), "{later:?}");

    let vary = sweep(&["--vary", "protocol.gossip.fanout=1..=3"]).stdout;
    assert!(vary.lines().any(|line| line.starts_with("cheapest ") && line.contains("fanout=1")), "{vary}");
}

#[test]
fn the_report_of_one_seed_shows_the_selected_figures() {
    let test = |figures: &str| {
        Workspace::new().run_verbose(["test", "-w", "broadcast", "--time-limit", "2", "--figures", figures])
    };
    assert!(test("rmr,time_to_all_max").stdout.contains("\ntime_to_all_max (ms): "));
    assert_eq!(test("bogus").code, 64);
}

#[test]
fn warnings_of_many_runs_are_counted() {
    let workspace = five_nodes(r#", "nemesis": { "kinds": ["partition"], "interval": "1h" }"#);
    let sweep = workspace.run(["sweep", "five.json", "-v", "--seeds", "0..3"]).stdout;
    assert!(sweep.contains("WARN  3 of 3 runs have warnings"), "{sweep}");
    let test =
        ["test", "-w", "broadcast", "--time-limit", "2", "--nemesis", "crash", "--nemesis-interval", "3600"];
    let many = workspace.run_verbose(test.iter().chain(&["--seeds", "0..3"])).stdout;
    assert!(many.contains("WARN in 3 of 3 seeds, first: the nemesis injected no faults"), "{many}");
}

#[cfg(unix)]
#[test]
fn a_file_size_limit_is_reported_after_the_verdict() {
    let workspace = five_nodes("");
    let output = workspace.shell("ulimit -f 10; $RUMORMILL run five.json --trace t.jsonl");
    assert!(
        output.code == 74
            && output.stdout.starts_with("PASS")
            && output.stderr.contains("cannot write the trace"),
        "{output:?}"
    );
}

#[test]
fn messages_in_flight_at_the_end_are_reported_as_such() {
    let late = r#"{ "name": "late", "nodes": 3, "protocol": { "gossip": { "anti_entropy": null } },
        "network": { "latency": "100ms" }, "workload": { "broadcast": { "time_limit": "1s" } }, "settle": "0s",
        "operations": [{ "at": "950ms", "node": "n0", "request": { "type": "broadcast", "message": 1 } }] }"#;
    let workspace = Workspace::with("late.json", late);
    let output = workspace.run_verbose(["run", "late.json", "--trace", "late.jsonl"]);
    assert!(
        output.stdout.contains("the run ended before it") && !output.stdout.contains("all arrived"),
        "{output:?}"
    );

    assert!(output.stdout.contains("50 % never"), "no value got so far: {output:?}");
    assert_eq!(workspace.read("late.jsonl").matches(r#""why": "under_way""#).count(), 2);
}

#[test]
fn a_failed_cas_counts_as_an_answer() {
    let output = Workspace::new().run(["test", "-w", "lin-kv", "--time-limit", "10", "--json"]);
    let figures = &output.json()["figures"];
    assert!(figures["fail"].as_u64() > Some(9), "many find another value: {output:?}");
    assert_eq!((output.code, &figures["warnings"]), (0, &serde_json::json!(0)), "{output:?}");
}

#[test]
fn one_shard_of_an_exploration_has_no_overall_result() {
    let workspace = Workspace::new();
    let explore = ["explore", "two-losses", "--kinds", "lose", "--deviations", "1", "--shard", "2/2"];
    let output = workspace.run(explore.into_iter().chain(["--out", "part"]));
    assert!(output.stdout.contains("`merge` gives the result of all shards"), "{output:?}");
    assert!(!output.stdout.contains("closed at"), "{output:?}");
    let view = workspace.run(["view", "part"]);
    assert!(view.code == 64 && view.stderr.contains("this is an exploration, not a sweep"), "{view:?}");
}

#[test]
fn newer_kinds_of_warnings_break_no_old_expectation() {
    // The first release did not know regions, so it had no warning about a node in none of them.
    let workspace = five_nodes(
        r#", "regions": { "nodes": { "a": "n0..n1", "b": "n2..n3" } }, "expect": { "warnings": 0 }"#,
    );

    let run = ["run", "five.json", "--set", "network.latency=0s"];
    let output = workspace.run(run.into_iter().chain(["--json"]));
    let figures = &output.json()["figures"];
    assert_eq!(
        (output.code, &figures["warnings"], &figures["all_warnings"]),
        (0, &0.into(), &1.into()),
        "{output:?}"
    );

    let all = workspace.run(run.into_iter().chain(["--set", "expect.all_warnings=0"]));
    assert_eq!(all.code, 1, "{all:?}");
}

#[test]
fn a_partition_among_nodes_that_send_nothing_has_no_useless_advice() {
    let test = "test -w unique-ids --nemesis partition --nemesis-interval 2 --time-limit 10 --node-count";
    for (nodes, reason) in [
        ("5", "the nodes send each other no messages. Choose faults"),
        ("1", "there is only one node. Add nodes"),
    ] {
        let output = Workspace::new().run(test.split(' ').chain([nodes, "--json"]));
        let warnings = output.json()["warnings"].to_string();
        assert!(warnings.contains(reason) && !warnings.contains("another seed"), "{output:?}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn warnings_of_one_kind_are_counted_across_seeds_whatever_their_words() {
    if support::skip_without(&[support::TRACING]) {
        return;
    }
    // Each client answers one request, and exits during the next.
    let client = r#"read -r line; case $line in *element*) echo '{"type": "error", "code": 11}';; *) echo '{"value": []}';; esac; read -r line"#;
    let test = "test -w g-set --time-limit 2 --settle 0 --seeds 0..6 --client".split(' ');
    let output = Workspace::new().run_verbose(test.chain([client]));
    assert_eq!(output.in_one_line().matches("first: no `add` succeeded").count(), 1, "{output:?}");
}

#[test]
fn each_warning_of_a_summary_has_its_topic() {
    let scenario = r#"{ "name": "late", "nodes": 2, "protocol": { "gossip": {} }, "workload": { "broadcast": { "time_limit": "2s" } },
        "nemesis": { "kinds": ["pause"], "interval": "1h" } }"#;
    let summary = run_for(support::built_in("gossip"), scenario);
    let topics: Vec<_> = summary.warnings.iter().map(|text| summary.warning_kinds[text].topic).collect();
    assert_eq!(format!("{topics:?}"), "[Faults]", "{:?}", summary.warnings);
}
