//! Regions, bytes, bandwidth and links of one's own.

use rumormill::protocol::gossip::Gossip;
use rumormill::run::{Summary, of, read};
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::{Span, Time};
use rumormill::workload::Metric;
use rumormill_node::id::NodeId;
use rumormill_node::wire::{Envelope, write_line};
use support::Workspace;

/// Two regions of four nodes, with 5 ms within and 80 ms between them.
const REGIONS: &str =
    r#""regions": { "nodes": { "eu": ["n0..n3"], "us": ["n4..n7"] }, "within": "5ms", "between": "80ms" }"#;

fn scenario(more: &str) -> String {
    format!(
        r#"{{ "name": "regions", "nodes": 8, "protocol": {{ "gossip": {{ "fanout": 7, "anti_entropy": "1s" }} }},
              "workload": {{ "broadcast": {{ "rate": 10, "time_limit": "20s" }} }}{more} }}"#
    )
}

fn run(more: &str, observer: Option<&mut dyn Observer>) -> Summary {
    let protocol = of::<Gossip>();
    protocol.run(&read(protocol, "regions", &scenario(more)).unwrap(), None, observer)
}

fn count(summary: &Summary, figure: &str) -> u64 {
    match summary.metric(figure) {
        Some(Metric::Count(count)) => count,
        other => panic!("{figure}: {other:?}"),
    }
}

fn number(summary: &Summary, figure: &str) -> f64 {
    match summary.metric(figure) {
        Some(Metric::Number(number)) => number,
        other => panic!("{figure}: {other:?}"),
    }
}

#[test]
fn a_message_takes_half_the_round_trip_of_its_regions() {
    let summary = run(&format!(", {REGIONS}"), None);
    assert_eq!(summary.metric("time_to_all_max"), Some(Metric::Span(Span::from_millis(40))));
    let far = r#", "regions": { "nodes": { "eu": ["n0..n3"], "us": ["n4..n7"] },
                   "pairs": [{ "regions": ["us", "eu"], "kilometres": 7200 }] }"#;
    assert_eq!(run(far, None).metric("time_to_all_max"), Some(Metric::Span(Span::from_millis(50))));
}

#[test]
fn faults_name_regions() {
    let cut = |sides: &str| {
        let fault = format!(r#"{{ "at": "5s", "for": "5s", "fault": {{ "partition": {sides} }} }}"#);
        run(&format!(r#", {REGIONS}, "faults": [{fault}]"#), None)
    };
    let [named, listed] = [r#"[["eu"], ["us"]]"#, r#"[["n0..n3"], ["n4..n7"]]"#].map(cut);
    assert_eq!(
        (named.digest, count(&named, "dropped_by_cut")),
        (listed.digest, count(&listed, "dropped_by_cut"))
    );

    assert!(count(&named, "dropped_by_cut") > 100);
}

#[test]
fn a_link_between_two_groups_has_both_directions() {
    let link = |links: &str| {
        let more = format!(r#", {REGIONS}, "network": {{ "links": [{links}] }}"#);
        count(&run(&more, None), "dropped_by_loss")
    };
    let both = link(r#"{ "between": [["eu"], ["us"]], "loss": 0.5 }"#);
    let each = link(
        r#"{ "from": ["eu"], "to": ["us"], "loss": 0.5 }, { "from": ["us"], "to": ["eu"], "loss": 0.5 }"#,
    );

    let one = link(r#"{ "from": ["eu"], "to": ["us"], "loss": 0.5 }"#);
    assert_eq!(both, each);
    assert!(one * 3 < both * 2, "{one} of {both}");
}

/// Adds up the lines that nodes would write.
#[derive(Default)]
struct Lines {
    bytes: u64,
    between: u64,
}

impl Observer for Lines {
    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        let (TraceEvent::Deliver(envelope, message) | TraceEvent::Drop(envelope, _, message)) = event else {
            return;
        };

        let mut line = Vec::new();
        let src = envelope.src.to_string();
        let dest = envelope.dst.to_string();
        write_line(
            &mut line,
            Envelope { src: &src, dest: &dest, in_reply_to: None, msg_id: 1 },
            &message.body(),
        );

        self.bytes += line.len() as u64;
        let is_far = (envelope.src < NodeId(4)) != (envelope.dst < NodeId(4));
        self.between += if is_far { line.len() as u64 } else { 0 };
    }
}

#[test]
fn bytes_are_those_of_the_lines_that_a_node_would_write() {
    let mut lines = Lines::default();
    let summary = run(&format!(r#", {REGIONS}, "bytes": true"#), Some(&mut lines));
    let seconds = summary.ended.since(Time::ZERO).as_secs_f64();
    assert_eq!((number(&summary, "bytes_per_node_s") * 8.0 * seconds).round() as u64, lines.bytes);
    assert_eq!((number(&summary, "bytes_between_regions_s") * seconds).round() as u64, lines.between);
    assert_eq!(summary.digest, run(&format!(", {REGIONS}"), None).digest, "measuring changes nothing");
}

#[test]
fn messages_wait_for_bandwidth() {
    let with = |limits: &str| run(&format!(r#", {REGIONS}, "network": {{ "bandwidth": {limits} }}"#), None);
    let free = with(r#"{ "node": "100Gbit/s" }"#);
    assert_eq!(count(&free, "dropped_by_queue"), 0);

    // A line has some 90 bytes, so each takes 9 ms, and the last of seven arrives after 63 ms.
    let slow = with(r#"{ "node": "80kbit/s" }"#);
    let Some(Metric::Span(median)) = slow.metric("time_to_all_p50") else { panic!("{:?}", slow.problems) };
    assert!(median > Span::from_millis(80), "{median}");
    let full = with(r#"{ "between_regions": "4kbit/s", "queue": "100ms" }"#);
    assert!(count(&full, "dropped_by_queue") > 100);
    assert_eq!(count(&full, "dropped_by_loss"), 0);
}

#[test]
#[ignore = "slow without the optimiser"]
fn the_new_scenario_with_regions_passes_and_has_an_effect() {
    let workspace = Workspace::new();
    assert_eq!(workspace.run(["new", "two", "--regions", "2"]).code, 0);
    let ran = workspace.run_verbose(["run", "two.json"]);
    assert_eq!(ran.code, 0, "{}{}", ran.stdout, ran.stderr);
    assert!(ran.stdout.contains("region-1: 67 % of its nodes after"), "{}", ran.stdout);
    assert!(!ran.stdout.contains("WARN"), "{}", ran.stdout);
}

#[cfg(unix)]
#[test]
fn a_new_scenario_has_the_requested_number_of_nodes() {
    let workspace = Workspace::new();
    assert_eq!(workspace.run(["new", "three", "--regions", "3", "--nodes", "50"]).code, 0);
    let regions =
        serde_json::json!({ "region-1": ["n0..n16"], "region-2": ["n17..n33"], "region-3": ["n34..n49"] });
    assert_eq!(workspace.run(["check", "three.json"]).json()["regions"]["nodes"], regions);

    for (name, options) in [("a", "--nodes 2"), ("b", "--nodes 3 --regions 3")] {
        let report = workspace
            .shell(&format!("$RUMORMILL new {name} {options} >&2 && $RUMORMILL run {name}.json --json"))
            .json();
        assert_eq!((&report["verdict"], &report["warnings"]), (&"pass".into(), &serde_json::json!([])));
    }

    assert_eq!(workspace.run(["new", "few", "--regions", "3", "--nodes", "2"]).code, 64);
}

#[test]
fn neighbours_come_from_a_table() {
    let flood = |edges: &str| {
        format!(
            r#"{{ "name": "edges", "nodes": 4, "protocol": {{ "plumtree": {{ "anti_entropy": null }} }}, "edges": {edges},
                  "network": {{ "latency": {{ "constant": "10ms" }} }}, "workload": {{ "broadcast": {{ "time_limit": "5s" }} }} }}"#
        )
    };

    let workspace = Workspace::with("links.csv", "from,to\nn0,n1\nn1,n2\nn2,n3\n");
    workspace.write("file.json", flood(r#""links.csv""#));
    workspace.write("list.json", flood(r#"[["n0", "n1"], ["n1", "n2"], ["n2", "n3"]]"#));
    let [file, list] = ["file.json", "list.json"].map(|name| workspace.run(["run", name, "--json"]));
    assert_eq!(file.code, 0, "{}", file.stderr);

    let [report, other] =
        [file, list].map(|ran| serde_json::from_str::<serde_json::Value>(&ran.stdout).unwrap());
    assert_eq!(report["digest"], other["digest"]);

    // The value of an end of the line takes three hops.
    assert_eq!(report["figures"]["last_hop"], 3, "{report:#}");
    workspace.write("links.csv", "n0,n1\nn1\n");
    let wrong = workspace.run_verbose(["run", "file.json"]);
    assert!(wrong.code == 65 && wrong.stderr.contains("links.csv:2: `n1` is no pair"), "{}", wrong.stderr);

    // As Excel saves it, with a title in Latin-1.
    workspace
        .write("links.csv", b"sep=;\r\nVerkn\xfcpfungen;\r\nfrom;to\r\nn0;n1\r\nn1;n2\r\nn2;n3\r\n;\r\n");
    assert_eq!(workspace.run(["run", "file.json", "--json"]).json()["digest"], report["digest"]);
    for (table, line) in [("", 1), ("from,to\n", 1), ("n0,n1\rn1,n2\rn2,n9", 3)] {
        workspace.write("links.csv", table);
        let wrong = workspace.run_verbose(["run", "file.json"]);
        assert!(
            wrong.code == 65 && wrong.stderr.contains(&format!("links.csv:{line}: ")),
            "{table:?}: {wrong:?}"
        );
    }
}

#[test]
fn impossible_regions_and_links_are_reported_where_they_are() {
    for (more, says) in [
        (r#""regions": { "nodes": { "eu": ["n0..n9"] } }"#, "regions.nodes.eu: there is no n8"),
        (
            r#""regions": { "nodes": { "a": ["n0"], "b": ["n0"] } }"#,
            "regions.nodes.b: n0 is in the region a, too",
        ),
        (r#""regions": { "nodes": { "n1": ["n0"] } }"#, "choose another name"),
        (
            r#""regions": { "nodes": { "eu": ["n0"] }, "places": { "eu": "eu-west-9" } }"#,
            "did you mean `eu-west-1`?",
        ),
        (
            r#""regions": { "nodes": { "eu": ["n0"] }, "pairs": [{ "regions": ["eu", "ue"] }] }"#,
            "no region `ue`; did you mean `eu`?",
        ),
        (r#""network": { "bandwidth": { "between_regions": "1Mbit/s" } }"#, "there are no regions"),
        (r#""network": { "bandwidth": { "node": "fast" } }"#, "such as \"100Mbit/s\""),
        (r#""topology": { "random-regular": 8 }"#, "write a number from 1 to 7"),
        (r#""topology": { "small-world": { "k": 3, "rewire": 0.1 } }"#, "write an even number from 2 to 6"),
        (r#""topology": { "random": { "outbound": 3, "inbound": 2 } }"#, "`inbound` must be at least 3"),
        (r#""edges": [["n0", "n8"]]"#, "edges.0.1: there is no n8"),
    ] {
        let text = scenario(&format!(",\n{more}"));
        let error = read(of::<Gossip>(), "s.json", &text).unwrap_err().to_string();
        assert!(error.contains(says) && error.starts_with("s.json:3:"), "{more}: {error}");
    }
}

#[test]
fn protocols_are_compared_over_the_same_seeds() {
    let workspace = Workspace::new();
    let compare = |words: &str| workspace.run(format!("compare --verbose {words}").split(' '));
    let small = "--nodes 16 --time-limit 5s --seeds 0..3";
    let ran = compare(&format!("gossip:fanout=4 plumtree {small} --within 2s --html page.html"));
    assert_eq!(ran.code, 0, "{}{}", ran.stdout, ran.stderr);
    for says in ["gossip:fanout=4", "plumtree", "bytes_per_value", "cheapest"] {
        assert!(ran.stdout.contains(says), "{says}: {}", ran.stdout);
    }

    assert!(workspace.read("page.html").contains("plumtree"));
    for (words, says) in [
        ("gossip gosip", "did you mean `gossip`?"),
        ("gossip swim", "compare protocols with the same workload"),
        ("gossip gossip", "given twice"),
        ("gossip:fanout plumtree", "write settings such as gossip:fanout=4"),
        ("gossip:fanuot=3 plumtree", "did you mean `fanout`?"),
        ("a b", "a"),
    ] {
        let wrong = compare(&format!("{words} {small}"));
        assert!(wrong.code >= 64 && wrong.stderr.contains(says), "{words}: {}", wrong.stderr);
    }
}

#[test]
fn a_failing_run_with_regions_shrinks_to_a_valid_scenario() {
    let workspace = Workspace::new();
    let text = scenario(&format!(
        r#", {REGIONS}, "network": {{ "loss": 0.3, "bandwidth": {{ "between_regions": "1Mbit/s" }} }},
             "edges": [["n0", "n1"], ["n6", "n7"]]"#
    ));
    workspace.write("s.json", text.replace("\"1s\"", "null").replace("\"fanout\": 7", "\"fanout\": 1"));

    let shrunk = workspace.run_verbose(["shrink", "s.json", "--out", "small.json"]);
    assert!(!shrunk.stderr.contains("panicked"), "{shrunk:?}");
    let again = workspace.run_verbose(["run", "small.json"]);
    assert!(again.code == 1 && again.contains("never got it"), "{again:?}");
}

#[test]
fn mistakes_in_regions_and_links_are_named() {
    let workspace = Workspace::new();
    workspace.write("s.json", scenario(&format!(", {REGIONS}")));
    let run = |set: &str| workspace.run_verbose(["run", "s.json", "--set", set]);
    let three = run(r#"regions.pairs=[{"regions":["eu","us","eu"],"round_trip":"80ms"}]"#);
    assert!(three.code == 65 && three.stderr.contains("write a list of 2, not of 3"), "{three:?}");

    let outside = run(r#"regions.nodes.us=["n5..n7"]"#);
    assert!(outside.code == 0 && outside.contains("n4 is in no region"), "{outside:?}");
    workspace.write("links.csv", "n0,n1\nn1,n8\n");
    let unknown = run(r#"edges="links.csv""#);
    assert!(unknown.code == 65 && unknown.stderr.contains("links.csv:2: there is no n8"), "{unknown:?}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn messages_that_wait_too_long_are_neither_sent_nor_lost_by_the_network() {
    let more = format!(
        r#", {REGIONS}, "bytes": true, "network": {{ "bandwidth": {{ "between_regions": "8kbit/s", "queue": "100ms" }} }}"#
    );
    let summary = run(&more, None);
    assert!(count(&summary, "dropped_by_queue") > 100 && count(&summary, "dropped_by_loss") == 0);

    // Both directions together.
    assert!(number(&summary, "bytes_between_regions_s") <= 2_000.0);
    let workspace = Workspace::new();
    workspace.write("s.json", scenario(&more));
    assert_eq!(workspace.run(["run", "s.json", "--trace", "t.jsonl"]).code, 0);

    let trace = workspace.read("t.jsonl");
    let refused = trace.matches(r#""why": "bandwidth""#).count();
    assert!(!trace.contains(r#""why": "loss""#));
    assert_eq!(refused as u64, count(&summary, "dropped_by_queue"));

    let replayed = workspace.run(["replay", "t.jsonl"]);
    assert_eq!(replayed.stdout.matches("waited too long for bandwidth").count(), refused);
}
