//! The shrinker stops when no smaller scenario fails for the same reason.
//! The result does not depend on the number of threads.

use rumormill::protocol::gossip::Gossip;
use rumormill::rng::{Key, Stream};
use rumormill::run::{Protocol, explicit, of, read};
use rumormill::scenario::Scenario;
use rumormill::shrink::{End, Reason, Shrinker, shrink};
use rumormill::workload::Verdict;
use rumormill_engine::sim::fault::FaultKind;
use rumormill_protocols::flood::Flood;
use support::{DEV_FULL, Workspace, choose_size, few_or_many, skip_without};

mod search;

/// Creates a storm with all kinds of faults for this number of nodes.
fn storm(protocol: &dyn Protocol, knobs: &str, nodes: u32, seed: u64) -> Scenario {
    let text = format!(
        r#"{{
            "name": "storm", "seed": {seed}, "nodes": {nodes}, "protocol": {{ {knobs} }},
            "network": {{ "latency": {{ "exponential": {{ "mean": "30ms" }} }}, "loss": 0.1, "duplicate": 0.1 }},
            "workload": {{ "broadcast": {{ "rate": 20, "time_limit": "20s" }} }},
            "nemesis": {{ "kinds": ["partition", "crash", "wipe", "pause", "flaky", "slow", "skew"], "interval": "3s" }}
        }}"#
    );
    explicit(protocol, &read(protocol, "a storm", &text).unwrap())
}

fn gossip_storm(knobs: &str, nodes: u32, seed: u64) -> Scenario {
    storm(of::<Gossip>(), knobs, nodes, seed)
}

fn has_wipe_of_n3(scenario: &Scenario) -> bool {
    let wipes = |kind: &FaultKind| matches!(kind, FaultKind::Wipe(nodes) if nodes.to_string().contains("n3"));
    scenario.faults.iter().any(|fault| wipes(&fault.fault))
}

fn has_broadcast(scenario: &Scenario, value: u64) -> bool {
    let request = format!(r#"{{"type": "broadcast", "message": {value}}}"#);
    scenario.operations.iter().flatten().any(|operation| operation.request.0 == request)
}

#[test]
fn the_result_is_minimal_with_any_number_of_threads() {
    let failing = (0..).map(|seed| gossip_storm(r#""gossip": {}"#, 25, seed));
    let failing = failing.take(100).find(has_wipe_of_n3).unwrap();
    let with = |jobs| {
        let mut shrinker = Shrinker::new(failing.clone());
        let matters = |it: &Scenario| has_wipe_of_n3(it) && has_broadcast(it, 17) && has_broadcast(it, 130);
        assert_eq!(shrink(&mut shrinker, jobs, matters, |_| true), End::FixedPoint);
        shrinker.smallest().clone()
    };

    let smallest = with(1);
    assert_eq!((smallest.faults.len(), smallest.operations.as_ref().unwrap().len()), (1, 2));

    // Only the node of the wipe and the nodes of the two operations remain.
    assert!((1..=3).contains(&smallest.members().present_count()), "{:?}", smallest.members());
    assert!(smallest.operations.iter().flatten().all(|operation| operation.at.as_nanos() == 0));
    assert_eq!(smallest.network, rumormill_engine::sim::network::NetworkConfig::default());
    for jobs in [2, 3, 8] {
        assert_eq!(format!("{smallest:?}"), format!("{:?}", with(jobs)), "{jobs} threads");
    }
}

#[test]
fn a_flood_gets_down_to_the_requests_that_it_needs_within_a_few_dozen_runs() {
    let count_requests = |scenario: &Scenario| scenario.operations.as_ref().unwrap().len();
    let flood = Scenario { faults: Vec::new(), ..gossip_storm(r#""gossip": {}"#, 1, 1) };
    assert!(count_requests(&flood) > 350);

    for needed in [201, 257, 300] {
        let mut shrinker = Shrinker::new(flood.clone());
        while let Some(candidate) = shrinker.candidate()
            && shrinker.decided_count() < 40
        {
            if count_requests(candidate) >= needed { shrinker.accept() } else { shrinker.reject() }
        }
        assert_eq!(count_requests(shrinker.smallest()), needed);
    }
}

#[test]
fn it_can_be_stopped_early() {
    let failing = gossip_storm(r#""gossip": {}"#, 5, 1);
    let mut shrinker = Shrinker::new(failing.clone());
    let mut asked = 0;
    let end = shrink(
        &mut shrinker,
        2,
        |_| false,
        |_| {
            asked += 1;
            asked < 10
        },
    );

    assert_eq!(end, End::Stopped);
    assert_eq!(format!("{:?}", shrinker.smallest()), format!("{failing:?}"), "nothing smaller failed");
}

/// Returns a random set of nodes, as written in a scenario.
fn some_nodes(stream: &mut Stream, nodes: u64) -> String {
    let named = (0..nodes).filter(|_| stream.below(3) == 0).map(|node| format!("\"n{node}\""));
    let named: Vec<String> = named.collect();
    if named.is_empty() {
        format!("[\"n{}\"]", stream.below(nodes))
    } else {
        format!("[{}]", named.join(", "))
    }
}

/// Returns a scenario that names nodes, including absent ones, wherever possible.
fn scenario_with_node_references(seed: u64) -> String {
    let stream = &mut Key::new(seed, "names").stream();
    let nodes = 2 + stream.below(7);
    let absent = stream.below(nodes);
    let mut some = || some_nodes(stream, nodes);
    let links = [
        format!(r#"{{ "from": {}, "to": {}, "loss": 0.5 }}"#, some(), some()),
        format!(r#"{{ "to": {}, "latency": {{ "constant": "9ms" }} }}"#, some()),
    ];

    let kinds = [
        format!(r#"{{ "partition": [{}, ["rest"]] }}"#, some()),
        format!(r#"{{ "partition": {{ "ring": {} }} }}"#, some()),
        r#"{ "partition": "halves" }"#.to_owned(),
        r#"{ "partition": "bridge" }"#.to_owned(),
        format!(r#"{{ "cut": {{ "from": {}, "to": {} }} }}"#, some(), some()),
        format!(r#"{{ "link": {{ "from": {}, "loss": 0.9 }} }}"#, some()),
        format!(r#"{{ "crash": {} }}"#, some()),
        format!(r#"{{ "wipe": {} }}"#, some()),
        format!(r#"{{ "pause": {} }}"#, some()),
        format!(r#"{{ "skew": {{ "nodes": {}, "offset": "-1s" }} }}"#, some()),
    ];

    let fault =
        |(at, kind): (usize, &String)| format!(r#"{{ "at": "{at}00ms", "for": "300ms", "fault": {kind} }}"#);
    let faults: Vec<String> = kinds.iter().enumerate().map(fault).collect();
    format!(
        r#"{{
            "name": "names", "seed": {seed}, "nodes": {nodes}, "absent": ["n{absent}"], "protocol": {{ "gossip": {{}} }},
            "network": {{ "latency": {{ "uniform": {{ "min": "1ms", "max": "30ms" }} }}, "links": [{}] }},
            "workload": {{ "broadcast": {{ "rate": 10, "time_limit": "1500ms", "workers": "rotating" }} }},
            "concurrency": 5, "profile": "maelstrom", "faults": [{}], "settle": "1s",
            "nemesis": {{ "kinds": ["partition", "crash", "flaky", "slow"], "interval": "300ms" }}
        }}"#,
        links.join(", "),
        faults.join(", ")
    )
}

#[test]
fn all_candidates_are_valid_scenarios() {
    let gossip = of::<Gossip>();
    for seed in 0..choose_size(4, 15, 100) {
        let begun =
            explicit(gossip, &read(gossip, "full of names", &scenario_with_node_references(seed)).unwrap());
        let mut shrinker = Shrinker::new(begun);
        let mut answers = Key::new(seed, "answers").stream();
        while let Some(candidate) = shrinker.candidate() {
            let text = candidate.to_concise_json();
            let written =
                read(gossip, "a candidate", &text).unwrap_or_else(|misfit| panic!("{misfit}\n{text}"));

            // All are parsed, but only some are run.
            if answers.below(4) == 0 {
                let digest = |scenario: &Scenario| gossip.run(scenario, None, None).digest;
                assert_eq!(digest(&written), digest(candidate), "{text}");
            }

            if answers.below(3) == 0 { shrinker.accept() } else { shrinker.reject() }
        }
    }
}

/// Gossip without repair and with a fanout of 1.
const WITHOUT_REPAIR: &str = r#""gossip": { "fanout": 1, "anti_entropy": null }"#;

#[test]
fn the_fingerprint_keeps_the_reason_of_the_failure() {
    let gossip = of::<Gossip>();
    let mut slipped = 0;
    let seeds = few_or_many(10, 50);
    for seed in 0..seeds {
        let failing = gossip_storm(WITHOUT_REPAIR, 5, seed);
        let (reason, _) = Reason::from_run(gossip, &failing).unwrap();
        let end = |fails: &(dyn Fn(&Scenario) -> bool + Sync)| {
            let mut shrinker = Shrinker::new(failing.clone());
            shrink(&mut shrinker, 2, fails, |_| true);
            let smallest = shrinker.smallest();
            gossip.run(smallest, None, None).fingerprint(smallest).unwrap()
        };

        assert_eq!(end(&|candidate| reason.is_reproduced_by(gossip, candidate)), reason.fingerprint());
        let any = |candidate: &Scenario| gossip.run(candidate, None, None).fingerprint(candidate).is_some();
        slipped += u64::from(end(&any) != reason.fingerprint());
    }

    assert!(slipped * 4 >= seeds, "if any failure counts, only {slipped} of {seeds} slip to another");
}

#[test]
fn a_failure_that_needs_the_storm_does_not_become_a_split_topology() {
    let flood = of::<Flood>();
    let failing = (0..200).find_map(|seed| {
        let failing = storm(flood, r#""flood": { "retry": null }"#, 9, seed);
        Reason::from_run(flood, &failing).map(|(reason, _)| (reason, failing))
    });
    let (reason, failing) = failing.unwrap();
    let mut shrinker = Shrinker::new(failing);
    shrink(&mut shrinker, 2, |candidate| reason.is_reproduced_by(flood, candidate), |_| true);

    let calm = rumormill_search::shrink::without_faults(shrinker.smallest());
    assert_eq!(flood.run(&calm, None, None).verdict, Verdict::Pass, "{calm:?}");
}

#[test]
fn the_command_writes_a_smaller_scenario_that_fails_the_same_way() {
    let workspace = Workspace::new();
    let output = workspace.run_verbose(["shrink", "lossy-without-repair", "--jobs", "1"]);
    assert!(output.code == 0 && output.stdout.starts_with("broadcast: never arrived\n"), "{output:?}");
    for part in ["operations      50 -> 1", "nodes           25 -> 2", "no smaller one fails the same way"] {
        assert!(output.contains(part), "{part}: {output:?}");
    }

    let ran = workspace.run_verbose(["run", "lossy-without-repair.small.json"]);
    assert!(
        ran.code == 1 && ran.stdout.starts_with("FAIL") && !ran.contains("expected the digest"),
        "{ran:?}"
    );
    let again = workspace.run_verbose([
        "shrink",
        "lossy-without-repair.small.json",
        "--jobs",
        "4",
        "--out",
        "again.json",
    ]);

    assert!(again.contains("operations      1 -> 1"), "{again:?}");
    let read = |name: &str| std::fs::read_to_string(workspace.path(name)).unwrap();
    let but_about = |text: String| text.lines().filter(|line| !line.contains("about")).collect::<String>();
    assert_eq!(but_about(read("again.json")), but_about(read("lossy-without-repair.small.json")));
    assert!(!read("again.json").contains("nemesis") && !read("again.json").contains("max_events"));
}

#[test]
fn the_report_counts_no_values_of_the_run_before_shrinking() {
    let output = Workspace::new().run(["shrink", "lossy-without-repair"]);
    assert!(output.contains("to 1 request") && !output.contains("values are missing"), "{output:?}");
}

#[test]
fn test_shrinks_the_first_failure_on_request() {
    let workspace = Workspace::new();
    let hopeless = ["--set", "protocol.gossip.anti_entropy=null", "--set", "protocol.gossip.fanout=1"];
    let test = ["test", "-w", "broadcast", "--time-limit", "5", "--shrink"];
    let many = workspace.run_verbose(test.into_iter().chain(hopeless).chain(["--seeds", "0..20"]));
    assert!(many.code == 1 && many.contains("\nbroadcast: never arrived\n"), "{many:?}");
    assert!(many.contains("replay          ") && many.contains("-seed-0.small.json"), "{many:?}");
    let one = workspace.run(test.into_iter().chain(hopeless).chain(["--seed", "0", "--json"]));
    assert!(serde_json::from_str::<serde_json::Value>(&one.stdout).is_ok(), "{one:?}");
    assert!(workspace.path("failures/broadcast-gossip-seed-0.small.json").exists());
}

#[test]
fn links_do_not_name_removed_nodes() {
    let deaf = r#"{
        "name": "deaf", "nodes": 3, "protocol": { "gossip": { "anti_entropy": null } },
        "network": { "links": [{ "from": ["n0"], "to": ["n1..n2"], "loss": 1 }] },
        "workload": { "broadcast": { "time_limit": "2s" } }, "settle": "1s",
        "operations": [{ "at": "1s", "node": "n0", "request": { "type": "broadcast", "message": 1 } }]
    }"#;

    let workspace = Workspace::with("deaf.json", deaf);
    let output = workspace.run_verbose(["shrink", "deaf.json"]);
    assert!(output.code == 0 && output.contains("nodes           3 -> 2"), "{output:?}");
    let links = r#""links": [{ "from": ["n0"], "to": ["n2"], "loss": 1.0 }]"#;
    assert!(workspace.read("deaf.small.json").contains(links), "{}", workspace.read("deaf.small.json"));
}

#[test]
fn the_result_is_printed_if_it_cannot_be_written() {
    if skip_without(&[DEV_FULL]) {
        return;
    }

    let workspace = Workspace::new();
    let output = workspace.run_verbose(["shrink", "lossy-without-repair", "--out", "/dev/full"]);
    assert!(
        output.code == 74 && output.stderr.starts_with("error: /dev/full: cannot write the scenario: "),
        "{output:?}"
    );

    let (_, scenario) =
        output.stdout.split_once("\nthe file could not be written; this is the scenario:\n\n").unwrap();
    workspace.write("small.json", scenario);
    assert_eq!(workspace.run(["run", "small.json"]).code, 1);
}

#[test]
fn scenarios_that_cannot_be_shrunk_are_refused() {
    let workspace = Workspace::new();
    for (args, code, expected) in [
        (vec!["quickstart"], 64, "quickstart with seed 7 does not fail, so there is nothing to shrink"),
        (
            vec!["lossy-without-repair", "--out", "no/such/folder.json"],
            74,
            "no/such/folder.json: cannot write",
        ),
        (vec!["lossy-without-repair", "--budget", "1"], 64, "250ms"),
        (vec!["nowhere.json"], 64, "no such file"),
    ] {
        let output = workspace.run_verbose(std::iter::once("shrink").chain(args.iter().copied()));
        assert!(output.code == code && output.stderr.contains(expected), "{args:?}: {output:?}");
    }

    let output = workspace.run_verbose(["shrink", "lossy-without-repair", "--budget", "0s"]);
    assert!(output.code == 0 && output.contains("the budget was used up"), "{output:?}");
}

#[test]
fn the_last_request_is_removed_if_the_run_fails_without_it() {
    let scenario = r#"{ "name": "split", "nodes": 2, "protocol": { "swim": { "suspicion": 1, "reconnect": null } },
        "workload": { "membership": { "time_limit": "11s" } }, "settle": "30s",
        "operations": [{ "at": "0s", "node": "n0", "request": { "type": "members" } }],
        "faults": [{ "at": "0s", "for": "10s", "fault": { "partition": [["n0"], ["rest"]] } }] }"#;
    let workspace = Workspace::with("split.json", scenario);
    let output = workspace.run_verbose(["shrink", "split.json", "--out", "small.json"]);
    assert_eq!(output.code, 0, "{output:?}");
    assert!(workspace.read("small.json").contains(r#""operations": []"#), "{output:?}");
    assert_eq!(workspace.run_verbose(["run", "small.json"]).digest().len(), 16);
}
