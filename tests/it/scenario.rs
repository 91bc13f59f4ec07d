//! The scenario file: strict parsing, edits with `--set`, the complete form, and random decisions.
//!
//! `tests/library/misspelt.rs` tests the messages about misspelt words, `misfit.rs` those about other errors.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use rumormill::protocol::gossip::Gossip;
use rumormill::run::of;
use rumormill::scenario::Scenario;
use rumormill::scenario::document::ScenarioError;
use rumormill::sim::fault::Fault;
use rumormill::time::Span;
use rumormill::wire::Payload as _;
use rumormill::workload::Phase;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::sim::Setup;
use rumormill_engine::sim::fault::FaultKind;
use rumormill_node::id::NodeId;
use support::{Workspace, root, run_named};

mod edges_file;
mod misfit;
mod round_trip_files;

/// A scenario with every key of the format.
const EVERYTHING: &str = include_str!("scenario/everything.json");
const QUICKSTART: &str = include_str!("../../scenarios/quickstart.json");

/// Parses a scenario with `--set` edits.
fn read_file(text: &str, sets: &[&str]) -> Result<(Scenario, Document), ScenarioError> {
    let mut document = Document::parse("s.json", text)?;
    sets.iter().try_for_each(|set| document.set(set))?;
    Ok((Scenario::read(&document)?, document))
}

/// Parses a scenario for gossip with `--set` edits.
fn read(text: &str, sets: &[&str]) -> Result<(Scenario, Document), ScenarioError> {
    let (scenario, document) = read_file(text, sets)?;
    Ok((of::<Gossip>().in_full(&scenario, &document)?, document))
}

fn setup(text: &str, sets: &[&str]) -> Setup<Gossip> {
    read(text, sets).unwrap_or_else(|error| panic!("{error}")).0.setup()
}

fn digest(text: &str, sets: &[&str]) -> String {
    let (scenario, document) = read_file(text, sets).unwrap_or_else(|error| panic!("{error}"));
    run_named(&scenario, &document).digest.to_string()
}

#[test]
#[ignore = "slow without the optimiser"]
fn rest_means_all_nodes_that_the_other_side_does_not_name() {
    let faults = |from: &str, to: &str, kind: &str| {
        let more = if kind == "link" { r#", "loss": 0.5"# } else { "" };
        let fault = format!(r#"{{ "{kind}": {{ "from": {from}, "to": {to}{more} }} }}"#);
        format!(r#"faults=[{{ "at": "5s", "for": "4s", "fault": {fault} }}]"#)
    };

    for kind in ["cut", "link"] {
        let plain = digest(QUICKSTART, &[&faults(r#"["n2..n4"]"#, r#"["n0..n1", "n5..n24"]"#, kind)]);
        for rest in [r#""rest""#, r#"["rest"]"#] {
            assert_eq!(digest(QUICKSTART, &[&faults(r#"["n2..n4"]"#, rest, kind)]), plain, "{kind} {rest}");
        }

        let back = digest(QUICKSTART, &[&faults(r#"["n0..n1", "n5..n24"]"#, r#"["n2..n4"]"#, kind)]);
        assert_eq!(digest(QUICKSTART, &[&faults(r#""rest""#, r#""n2..n4""#, kind)]), back, "{kind}");
        for (from, to) in [(r#""rest""#, r#""rest""#), (r#""n0..n24""#, r#""rest""#)] {
            let misfit = read(QUICKSTART, &[&faults(from, to, kind)]).unwrap_err();
            assert!(
                misfit
                    .text
                    .contains("`rest` means all nodes that the other side of this fault or link does not name, and there are none"),
                "{misfit}"
            );
        }
    }

    let link = r#"network.links=[{ "from": "n0", "to": "rest", "loss": 0.5 }]"#;
    let (scenario, _) = read(QUICKSTART, &[link]).unwrap();
    assert_eq!(scenario.network.links[0].to.as_ref().unwrap().to_string(), "n1..n24");
}

#[test]
fn set_changes_the_value_at_a_path() {
    let workspace = Workspace::new();
    for (set, line) in [
        ("seed=3", r#""seed": 3,"#),
        ("protocol.gossip.fanout=5", r#""fanout": 5,"#),
        ("protocol.gossip={}", r#"{ "gossip": { "fanout": 2, "anti_entropy": "1s" } }"#),
        ("protocol.gossip.anti_entropy=null", r#""anti_entropy": null"#),
        // Text that is not JSON is a string. Text that is JSON can also be a string, if the key needs one.
        ("settle=3s", r#""settle": "3s""#),
        (r#"settle="3s""#, r#""settle": "3s""#),
        (r#"about="7""#, r#""about": "7""#),
        ("about=a = b", r#""about": "a = b""#),
        ("about=", r#""about": """#),
        // Entries of lists are counted from 0.
        ("faults.0.for=2s", r#"{ "at": "5s", "for": "2s", "#),
        ("faults.0.fault.partition.0.0=n0..n3", r#"[["n0..n3"], ["rest"]]"#),
        (r#"faults.0.fault={"crash":["n3"]}"#, r#"{ "crash": ["n3"] }"#),
        // Missing objects are created.
        ("network.client_latency.constant=2ms", r#""client_latency": { "constant": "2ms" }"#),
        (r#"nemesis.kinds=["crash"]"#, r#""nemesis": { "kinds": ["crash"], "interval": "10s" }"#),
        ("expect.msgs_per_op=<40", r#""msgs_per_op": "<40""#),
    ] {
        let output = workspace.run(["check", "quickstart", "--set", set]);
        assert!(output.code == 0 && output.contains(line), "--set {set} gives `{line}`: {output:?}");
    }
}

#[test]
fn the_last_set_of_a_key_applies_and_seed_overrides_it() {
    let workspace = Workspace::new();
    let full = |args: &[&str]| workspace.run([&["check", "quickstart"], args].concat()).stdout;
    assert_eq!(full(&["--set", "seed=3", "--set", "seed=4"]), full(&["--set", "seed=4"]));
    assert_eq!(full(&["--seed", "4", "--set", "seed=3"]), full(&["--set", "seed=4"]));
}

#[test]
fn an_invalid_set_is_named_as_the_position_of_the_error() {
    let workspace = Workspace::new();
    for (set, code, expected) in [
        ("seed", 64, "write --set KEY=VALUE"),
        ("=3", 64, "a key is empty; write --set KEY=VALUE"),
        ("a..b=3", 64, "a key is empty; write --set KEY=VALUE"),
        ("protocol.gosip.fanout=3", 65, "protocol.gosip: unknown key `gosip`; did you mean `gossip`?"),
        ("protocol.gossip.fanot=3", 65, "protocol.gossip.fanot: unknown key `fanot`; did you mean `fanout`?"),
        (
            "workload.brodcast.rate=3",
            65,
            "workload.brodcast: unknown key `brodcast`; did you mean `broadcast`?",
        ),
        ("sed=3", 65, "sed: unknown key `sed`; did you mean `seed`?"),
        ("topology=gird", 65, "topology: unknown word `gird`; did you mean `grid`?"),
        ("network.loss=2", 65, "network.loss: 2 is not a probability"),
        ("faults.0.fo=1s", 65, "faults.0.fo: unknown key `fo`; did you mean `for`?"),
        ("faults.1.for=1s", 65, "faults.1: the list has length 1, and its first entry is number 0"),
        ("faults.x.for=1s", 65, "faults.x: the list has length 1, and its first entry is number 0"),
        ("seed.x=1", 65, "seed.x: this key cannot be set"),
        // The file's latency is exponential, so the error is the second distribution from this edit.
        ("network.latency.constant=5ms", 65, "network.latency"),
        (r#"faults.0.fault={"crash":["n25"]}"#, 65, "faults.0.fault.crash: there is no n25"),
    ] {
        let output = workspace.run(["check", "quickstart", "--set", set]);
        let placed =
            output.stderr.starts_with(&format!("error: --set {set}: ")) && output.stderr.contains(expected);
        assert!(output.code == code && placed, "--set {set} says `{expected}` and exits {code}: {output:?}");
    }
}

#[test]
#[ignore = "slow without the optimiser"]
fn check_prints_an_equivalent_scenario() {
    let files = std::fs::read_dir(root().join("scenarios")).unwrap().map(|entry| entry.unwrap().path());
    let files = files.filter(|path| path.extension().is_some_and(|it| it == "json"));
    let mut texts: Vec<(String, String)> = files
        .map(|path| (path.display().to_string(), std::fs::read_to_string(&path).unwrap()))
        .chain([("everything.json".to_owned(), EVERYTHING.to_owned())])
        .collect();
    texts.sort();
    assert!(texts.len() > 5, "the repository has scenarios");

    for (name, text) in texts {
        let workspace = Workspace::with("s.json", &text);
        let full = workspace.run(["check", "s.json"]);
        assert_eq!(full.code, 0, "{name}: {full:?}");
        workspace.write("full.json", &full.stdout);
        assert_eq!(workspace.run(["check", "full.json"]).stdout, full.stdout, "{name}");

        // The large scenarios take seconds, so only `just thorough` runs them.
        let nodes =
            serde_json::from_str::<serde_json::Value>(&full.stdout).unwrap()["nodes"].as_u64().unwrap();
        if nodes <= support::few_or_many(100, u64::MAX) {
            assert_eq!(digest(&text, &[]), digest(&full.stdout, &[]), "{name}");
        }
    }
}

#[test]
fn a_protocol_without_settings_is_written_as_an_empty_object() {
    let text =
        r#"{ "name": "s", "nodes": 3, "protocol": { "unique-ids": {} }, "workload": { "unique-ids": {} } }"#;
    let output = Workspace::with("s.json", text).run(["check", "s.json"]);
    assert!(output.code == 0 && output.contains(r#""protocol": { "unique-ids": {} },"#), "{output:?}");
}

#[test]
fn explicit_operations_replace_only_the_random_ones() {
    let drawn = setup(QUICKSTART, &[]);
    let storm: Vec<String> = drawn
        .operations
        .iter()
        .filter(|operation| operation.phase == Phase::Storm)
        .map(|operation| {
            let body = operation.request.body();
            let client = operation.client.0;
            let nanos = operation.at.as_nanos();
            format!(
                r#"{{"at": "{nanos}ns", "client": {client}, "node": "{}", "request": {body}}}"#,
                operation.node
            )
        })
        .collect();

    assert!(storm.len() > 100, "quickstart has a load");
    let set = format!("operations=[{}]", storm.join(", "));
    assert_eq!(setup(QUICKSTART, &[&set]).operations, drawn.operations);
    assert_eq!(digest(QUICKSTART, &[&set]), digest(QUICKSTART, &[]));

    let none = setup(QUICKSTART, &["operations=[]"]);
    assert!(none.operations.iter().all(|operation| operation.phase == Phase::Final));
    assert_eq!((none.operations.len(), none.faults), (25, drawn.faults));
}

#[test]
fn an_absent_node_does_not_change_the_decisions_of_others() {
    let nemesis =
        r#"nemesis={"kinds": ["partition", "crash", "wipe", "pause", "flaky", "slow"], "interval": "2s"}"#;
    let drawn = r#"faults=[{"at": "1s", "fault": {"partition": "halves"}}, {"at": "1s", "fault": {"partition": "ring"}}]"#;
    let all = setup(QUICKSTART, &[nemesis, drawn]);
    let some = setup(QUICKSTART, &[nemesis, drawn, r#"absent=["n7", "n9..n12"]"#]);
    let present = |node: NodeId| node.0 != 7 && !(9..=12).contains(&node.0);
    let others = all.operations.iter().filter(|operation| present(operation.node)).cloned();
    assert_eq!(some.operations, others.collect::<Vec<_>>());
    assert_eq!(some.faults, all.faults);
    assert_eq!(some.workers, all.workers);
}

#[test]
fn an_absent_node_has_no_events() {
    let sets = [r#"absent=["n7", "n9..n12"]"#, "expect={}", "workload.broadcast.time_limit=8s"];
    let sets = sets.iter().flat_map(|set| ["--set", set]);
    let workspace = Workspace::new();
    let output = workspace.run_verbose(["run", "quickstart", "--trace", "t"].into_iter().chain(sets));
    assert!(
        output.has_header("PASS", "quickstart: gossip under broadcast, 20 nodes, seed 7\n"),
        "{output:?}"
    );

    let trace = workspace.read("t");
    let (head, trace) = trace.split_once('\n').unwrap();
    assert!(head.contains(r#""absent":["n7","n9..n12"]"#), "{head}");
    assert!(trace.contains("\"n8\"") && trace.lines().count() > 1000);
    for absent in ["\"n7\"", "\"n9\"", "\"n10\"", "\"n11\"", "\"n12\""] {
        assert!(!trace.contains(absent), "{absent} is not there");
    }
}

/// Returns the faults of the nemesis in quickstart with these edits.
fn drawn_by_nemesis(sets: &[&str]) -> Vec<Fault> {
    setup(QUICKSTART, &[&["faults=[]"], sets].concat()).faults
}

#[test]
fn the_nemesis_depends_only_on_the_seed() {
    let nemesis = r#"nemesis={"kinds": ["partition", "crash", "wipe", "pause", "flaky", "slow", "skew", "kill", "suspend"], "interval": "1s"}"#;
    let faults = drawn_by_nemesis(&[nemesis]);
    for other in [
        "protocol.gossip.fanout=1",
        "network.loss=0.5",
        "operations=[]",
        "workload.broadcast.rate=1",
        "topology=line",
        "concurrency=3",
        "settle=1s",
        r#"absent=["n3"]"#,
    ] {
        assert_eq!(drawn_by_nemesis(&[nemesis, other]), faults, "{other}");
    }

    assert_ne!(drawn_by_nemesis(&[nemesis, "seed=8"]), faults);

    // A longer storm has the same faults and more. Removing a kind keeps the faults of the others.
    let longer = drawn_by_nemesis(&[nemesis, "workload.broadcast.time_limit=40s"]);
    assert_eq!(longer[..faults.len()], faults);
    let fewer = drawn_by_nemesis(&[nemesis, r#"nemesis.kinds=["slow", "wipe"]"#]);
    let of_kind = |fault: &&Fault| match &fault.fault {
        FaultKind::Wipe(_) => true,
        FaultKind::Link(change) => change.latency.is_some(),
        FaultKind::Partition(_)
        | FaultKind::Cut { .. }
        | FaultKind::Crash(_)
        | FaultKind::Pause(_)
        | FaultKind::Skew(_)
        | FaultKind::Kill(_)
        | FaultKind::Join(_)
        | FaultKind::Busy(_)
        | FaultKind::Disk(_)
        | FaultKind::Hold { .. }
        | FaultKind::Stall(_)
        | FaultKind::Aimed(_)
        | FaultKind::PauseClients(_)
        | FaultKind::CutClients(_)
        | FaultKind::Action(_)
        | rumormill_engine::sim::fault::program::program_fault!()
        | FaultKind::Suspend(_) => false,
    };

    assert_eq!(fewer, faults.iter().filter(of_kind).cloned().collect::<Vec<_>>());
}

#[test]
fn the_nemesis_respects_its_interval_and_the_end_of_the_storm() {
    let nemesis = r#"nemesis={"kinds": ["partition", "crash", "wipe", "pause", "flaky", "slow", "skew", "kill", "suspend"], "interval": "1s"}"#;
    let faults = drawn_by_nemesis(&[nemesis]);
    for name in ["partition", "crash", "wipe", "pause", "link", "kill", "suspend"] {
        let these: Vec<&Fault> = faults.iter().filter(|fault| fault.fault.name() == name).collect();
        assert!(these.len() >= 5, "some of each: {name}");
        for fault in these {
            let lasts = fault.lasts.expect("it goes as it came");
            assert!(lasts > Span::ZERO && lasts <= Span::from_secs(2), "{fault:?}");
            assert!(fault.at.as_nanos() < 20_000_000_000, "{fault:?}");
            assert!(
                !matches!(&fault.fault, FaultKind::Wipe(nodes) if nodes.iter().count() != 1),
                "{fault:?}"
            );
        }
    }
}

/// An edit of a text: position, number of bytes to remove, and bytes to insert.
fn edit() -> impl Strategy<Value = (prop::sample::Index, usize, Vec<u8>)> {
    let word = prop::sample::select(vec![
        "", "\"", "{", "}", "[", "]", ",", ":", "-", "0", "9", "1e9", ".", "null", "true", "\\u0000", "\n",
        "\u{feff}", "\"n99\"", "\"rest\"", "n3..n1", "ms", "h",
    ]);
    let bytes =
        prop_oneof![word.prop_map(|word| word.as_bytes().to_vec()), prop::collection::vec(any::<u8>(), 0..4)];
    (any::<prop::sample::Index>(), 0..6_usize, bytes)
}

#[test]
fn names_can_contain_dots() {
    let text = QUICKSTART.replace(r#""gossip""#, r#""goss.ip""#);
    assert_eq!(setup(&text, &[]).config.fanout, 3);
}

proptest! {
    // The cases are the same each time, so failures can be reproduced.
    #![proptest_config(ProptestConfig {
        cases: 512,
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    })]

    #[test]
    #[ignore = "slow without the optimiser"]
    fn a_mutated_file_is_parsed_or_refused_with_a_position(edits in prop::collection::vec(edit(), 1..4)) {
        let mut bytes = EVERYTHING.as_bytes().to_vec();
        for (index, taken, put) in edits {
            let at = index.index(bytes.len());
            bytes.splice(at..(at + taken).min(bytes.len()), put);
        }
        let text = String::from_utf8_lossy(&bytes);
        match read(&text, &[]) {
            // Every scenario that can be parsed can be written in its complete form and parsed again.
            Ok((scenario, _)) => {
                let full = serde_json::to_string(&scenario).unwrap();
                let again = read(&full, &[]).map(|(again, _)| serde_json::to_string(&again).unwrap());
                prop_assert_eq!(again, Ok(full));
            }
            Err(misfit) => {
                let text = misfit.to_string();
                let place: Vec<&str> = misfit.place.split(':').collect();
                let counts = |number: &str| number.parse::<usize>().is_ok_and(|number| number > 0);
                let [name, line, column] = place[..] else { return Err(TestCaseError::fail(text)) };
                prop_assert!(name == "s.json" && counts(line), "{}", text);
                prop_assert!(counts(column), "{}", text);
            }
        }
    }
}
