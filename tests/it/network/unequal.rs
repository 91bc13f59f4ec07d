//! Sizes of values, groups of nodes, a graph and latencies for each seed, shared uplinks, and the limit on
//! messages. Each result is calculated in its test.

use std::collections::BTreeMap;

use rumormill::cluster::{Bandwidth, Cluster, Group, NodeGroup, TopologySeed, ms, secs};
use rumormill::protocol::gossip::Gossip;
use rumormill::run::{Summary, explicit, read};
use rumormill::scenario::Scenario;
use rumormill::sim::{Envelope, Observer, TraceEvent};
use rumormill::time::{Span, Time};
use rumormill::workload::broadcast::Request;
use rumormill::workload::{Metric, Verdict};
use rumormill::{ByteSize, NodeId};
use serde_json::{Value, json};
use support::{BASIC_TRACING, Workspace, skip_without};

/// Returns a scenario in which n0 floods one value along a line of 11 nodes without retries, with `changes`
/// merged in.
fn flood(changes: &Value) -> Value {
    let mut scenario = json!({
        "name": "x", "nodes": 11, "topology": "line", "protocol": { "flood": { "retry": null } }, "bytes": true,
        "network": { "latency": "10ms" }, "workload": { "broadcast": { "time_limit": "2s" } },
        "operations": [{ "at": "1s", "node": "n0", "request": { "type": "broadcast", "message": 1 } }],
    });
    merge(&mut scenario, changes);
    scenario
}

fn merge(target: &mut Value, changes: &Value) {
    match changes.as_object().filter(|_| target.is_object()) {
        Some(fields) => {
            for (key, value) in fields {
                merge(&mut target[key], value);
            }
        }
        None => *target = changes.clone(),
    }
}

fn parse(scenario: &Value) -> (&'static dyn rumormill::run::Protocol, Scenario) {
    let protocol = support::built_in(scenario["protocol"].as_object().unwrap().keys().next().unwrap());
    (protocol, read(protocol, "the test", &scenario.to_string()).unwrap_or_else(|error| panic!("{error}")))
}

/// The deliveries of a run with their times, and the nodes that received requests before the final reads.
#[derive(Default)]
struct Log {
    deliveries: Vec<(Envelope, Time)>,
    requests: Vec<(Time, NodeId)>,
}

impl Observer for Log {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match event {
            TraceEvent::Deliver(envelope, _) => self.deliveries.push((*envelope, now)),
            TraceEvent::Request(_, _, node) => self.requests.push((now, *node)),
            _ => {}
        }
    }
}

fn run(scenario: &Value) -> (Summary, Log) {
    let (protocol, scenario) = parse(scenario);
    let mut log = Log::default();
    (protocol.run(&scenario, None, Some(&mut log)), log)
}

/// Returns a figure. Durations are in nanoseconds.
fn figure(summary: &Summary, name: &str) -> u64 {
    match summary.metric(name) {
        Some(Metric::Count(count)) => count,
        Some(Metric::Number(number)) => number as u64,
        Some(Metric::Span(span)) => span.as_nanos(),
        other => panic!("{name}: {other:?}"),
    }
}

fn sized(size: &str) -> Value {
    json!({ "broadcast": { "size": size } })
}

/// Returns the time of each delivery since the value was sent, in nanoseconds.
fn arrivals(log: &Log) -> Vec<u64> {
    log.deliveries.iter().map(|(_, time)| time.as_nanos() - 1_000_000_000).collect()
}

#[test]
fn a_value_adds_its_size_to_each_message() {
    assert_eq!(figure(&run(&flood(&json!({}))).0, "bytes_per_value"), 1_252);
    let network = json!({ "bandwidth": { "node": "10Mbit/s" } });
    let (summary, _) = run(&flood(&json!({ "workload": sized("10kB"), "network": network, "bytes": false })));
    assert_eq!(figure(&summary, "bytes_per_value"), 1_252 + 10 * 10_000);
    assert_eq!(figure(&summary, "time_to_all_max"), 181_001_600);
}

#[test]
fn every_protocol_with_values_pays_for_each_copy_and_for_nothing_else() {
    for named in support::built_ins().iter().filter(|named| ["broadcast", "g-set"].contains(&named.workload))
    {
        let run_with = |size: Option<&str>| {
            let load = json!({ named.workload: { "rate": 10, "time_limit": "5s", "size": size } });
            let settings = if named.name == "gossipsub" { json!({ "idontwant": null }) } else { json!({}) };
            let protocol = json!({ named.name: settings });
            run(&json!({ "name": "x", "nodes": 9, "protocol": protocol, "workload": load, "bytes": true, "network": { "latency": "10ms" } })).0
        };

        let short = run_with(None);
        let long = run_with(Some("1MB"));
        assert_eq!(short.digest, long.digest, "{}: without limits, sizes change no event", named.name);
        let values = figure(&long, "attempts");
        let copies = 8 * values + figure(&long, "redundant");
        let added_bytes = figure(&long, "bytes_per_value") - figure(&short, "bytes_per_value");
        assert!(
            added_bytes.abs_diff(copies * 1_000_000 / values) <= 1,
            "{}: {added_bytes}, {copies} copies",
            named.name
        );
    }
}

#[test]
fn the_slower_of_uplink_and_downlink_decides() {
    for (up, down) in [("10Mbit/s", "5Mbit/s"), ("5Mbit/s", "10Mbit/s"), ("5Mbit/s", "5Mbit/s")] {
        for share in [false, true] {
            let groups = json!([{ "nodes": ["n0"], "up": up }, { "nodes": ["rest"], "down": down }]);
            let network = json!({ "bandwidth": { "share": share } });
            let (summary, _) = run(&flood(
                &json!({ "nodes": 2, "groups": groups, "workload": sized("10kB"), "network": network }),
            ));
            let expected = 10_000_000 + figure(&summary, "bytes_per_value") * 8 * 200;
            assert_eq!(figure(&summary, "time_to_all_max"), expected, "{up} up, {down} down, share {share}");
        }
    }
}

#[test]
fn messages_of_several_senders_queue_at_a_downlink() {
    let operation = |node: u32| json!({ "at": "1s", "client": node, "node": format!("n{node}"), "request": { "type": "broadcast", "message": node } });
    let star = flood(&json!({
        "nodes": 5, "edges": [["n0", "n1"], ["n0", "n2"], ["n0", "n3"], ["n0", "n4"]], "operations": ([1, 2, 3, 4].map(operation)),
        "groups": [{ "nodes": "n0", "down": "1Mbit/s" }], "workload": sized("50kB"),
    }));
    let (summary, mut log) = run(&star);
    log.deliveries.retain(|(envelope, _)| envelope.dst == NodeId(0));

    // A copy takes 401 ms. The fourth would wait for longer than 1 s.
    assert_eq!(arrivals(&log).iter().map(|nanos| nanos / 1_000_000).collect::<Vec<_>>(), [411, 812, 1_213]);
    assert_eq!(figure(&summary, "dropped_by_queue"), 1);
}

#[test]
#[ignore = "slow without the optimiser"]
fn requests_go_to_nodes_by_their_weights() {
    for (profile, workers) in [("ideal", "in_turn"), ("ideal", "random"), ("maelstrom", "rotating")] {
        let requests_by_node = |groups: Value| {
            let load = json!({ "broadcast": { "rate": 200, "time_limit": "10s", "workers": workers } });
            let network = json!({ "client_latency": "1ms" });
            let changes = json!({ "nodes": 3, "groups": groups, "operations": null, "workload": load, "profile": profile, "network": network });
            let (summary, log) = run(&flood(&changes));
            let storm = log.requests.iter().filter(|(time, _)| *time <= summary.storm_end);
            [0, 1, 2].map(|node| storm.clone().filter(|(_, other)| other.0 == node).count())
        };

        let only_n0 =
            requests_by_node(json!([{ "nodes": "n0", "clients": 1 }, { "nodes": "rest", "clients": 0 }]));
        assert!(only_n0[0] > 1_800 && only_n0[1..] == [0, 0], "{profile}: {only_n0:?}");
        let weighted = requests_by_node(json!([{ "nodes": "n1", "clients": 4 }]));
        let expected = [333, 1_333, 333];
        assert!(
            weighted.iter().zip(expected).all(|(count, expected)| count.abs_diff(expected) < 100),
            "{profile}: {weighted:?}"
        );
    }
}

#[test]
fn each_seed_has_its_own_graph_only_if_the_scenario_says_so() {
    let links = |topology_seed: Value, seed: u64| {
        let changes = json!({ "nodes": 100, "topology": { "random-regular": 8 }, "topology_seed": topology_seed, "seed": seed });
        let (summary, log) = run(&flood(&changes));
        assert_eq!(figure(&summary, "msgs_per_value"), 701);
        let mut links: Vec<_> =
            log.deliveries.iter().map(|(it, _)| (it.src.min(it.dst), it.src.max(it.dst))).collect();
        links.sort_unstable();
        links.dedup();
        links
    };
    for seed in 2..=3 {
        assert_eq!(links(Value::Null, 1), links(Value::Null, seed));
        assert_eq!(links(json!(5), 1), links(json!(5), seed));
        assert_ne!(links(json!("run"), 1), links(json!("run"), seed));
        assert_eq!(
            links(json!("run"), seed),
            links(json!(seed), 0),
            "a number repeats the graph of that seed"
        );
    }
}

#[test]
fn a_pair_keeps_its_latency_in_both_directions() {
    let constant = run(&flood(&json!({ "network": { "latency": "0s", "pair_latency": "10ms" } }))).0;
    assert_eq!(constant.digest, run(&flood(&json!({}))).0.digest);
    let latencies = |seed: u64| {
        let network =
            json!({ "latency": "1ms", "pair_latency": { "uniform": { "min": "10ms", "max": "150ms" } } });
        let load = json!({ "broadcast": { "rate": 20 } });
        let (_, log) = run(&flood(
            &json!({ "topology": "total", "network": network, "seed": seed, "operations": null, "workload": load }),
        ));

        let mut by_pair: BTreeMap<_, Span> = BTreeMap::new();
        for (Envelope { src, dst, sent }, time) in log.deliveries {
            let latency = time.since(sent);
            assert_eq!(*by_pair.entry((src.min(dst), src.max(dst))).or_insert(latency), latency);
            assert!((ms(11)..=ms(151)).contains(&latency));
        }

        by_pair.into_values().collect::<Vec<_>>()
    };

    let first = latencies(1);
    assert!(first.len() == 55 && first.windows(2).all(|pair| pair[0] != pair[1]));
    assert_ne!(first, latencies(2));
}

#[test]
fn copies_that_share_an_uplink_end_together() {
    let first_hop = |share: bool, size: &str| {
        let network = json!({ "bandwidth": { "node": "10Mbit/s", "share": share } });
        let (_, mut log) =
            run(&flood(&json!({ "topology": "total", "network": network, "workload": sized(size) })));
        log.deliveries.retain(|(envelope, _)| envelope.src == NodeId(0));
        arrivals(&log).iter().map(|nanos| (nanos + 50_000) / 100_000).collect::<Vec<_>>()
    };

    // In tenths of a millisecond. One copy takes 8.1 ms.
    assert_eq!(first_hop(false, "10kB"), [181, 262, 343, 424, 505, 586, 667, 748, 829, 910]);
    assert_eq!(first_hop(true, "10kB"), [910; 10]);
    assert_eq!(first_hop(true, "1kB"), first_hop(false, "1kB"), "short messages leave one after another");
}

/// The time, the envelope and the length of the body of each delivered message.
#[derive(Default)]
struct Lengths(Vec<(Time, Envelope, u64)>);

impl Observer for Lengths {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Deliver(envelope, message) = event {
            let mut body = Vec::new();
            message.write(&mut body);
            self.0.push((now, *envelope, body.len() as u64));
        }
    }
}

#[test]
fn no_shared_link_carries_more_than_its_rate() {
    // A byte takes 0.1 ms. Long values go first, and then short ones come faster than a link can carry them.
    let value = |index: u64| format!("{index}{}", "x".repeat(if index < 3 { 5_000 } else { 1_000 }));
    for (limits, queue) in
        [(&["up"][..], "1min"), (&["down"], "1min"), (&["up", "down"], "1min"), (&["up"], "1s")]
    {
        let operation = |index: u64| {
            let request = json!({ "type": "broadcast", "message": value(index) });
            json!({ "at": format!("{}ms", 1 + 50 * index), "node": "n0", "request": request })
        };

        let mut group = json!({ "nodes": "rest" });
        for limit in limits {
            group[limit] = "80kbit/s".into();
        }

        let (protocol, scenario) = parse(&flood(&json!({
            "nodes": 2, "groups": [group], "network": { "latency": "0s", "bandwidth": { "share": true, "queue": queue } },
            "operations": (0..36).map(operation).collect::<Vec<_>>(), "settle": "10s",
        })));

        let mut log = Lengths::default();
        let summary = protocol.run(&scenario, None, Some(&mut log));
        log.0.retain(|(_, envelope, _)| envelope.src == NodeId(0));
        assert_eq!(figure(&summary, "dropped_by_queue") > 0, queue == "1s", "{limits:?}");
        assert!(log.0[0].2 < 1_500 && log.0.last().unwrap().2 > 5_000, "{limits:?}: short messages go first");

        let mut bytes = 0;
        for (time, _, length) in &log.0 {
            bytes += length;
            assert!(bytes * 100_000 <= time.as_nanos(), "{limits:?}: {bytes} bytes at {time}");
        }

        // The link was never idle. The rest of each line has fewer than 80 bytes.
        assert!(log.0.last().unwrap().0.as_nanos() < (bytes + 80 * 36) * 100_000, "{limits:?}");
    }
}

#[test]
fn fifo_links_keep_their_order_through_all_queues() {
    for (seed, share) in (0..6).zip([false, true].into_iter().cycle()) {
        let (summary, log) = run(&json!({
            "name": "x", "seed": seed, "nodes": 6, "protocol": { "gossip": {} },
            "regions": { "nodes": { "a": "n0..n2", "b": "n3..n5" }, "jitter": "50ms" },
            "groups": [{ "nodes": "a", "down": "2Mbit/s" }, { "share": 0.3, "up": "1Mbit/s" }],
            "network": { "order": "fifo", "bandwidth": { "node": "5Mbit/s", "between_regions": "8Mbit/s", "share": share, "queue": "10s" } },
            "workload": { "broadcast": { "rate": 20, "time_limit": "5s", "size": { "exponential": { "mean": "3kB" } } } },
        }));

        assert_eq!(summary.verdict, Verdict::Pass);
        let mut last_sent = BTreeMap::new();
        for (Envelope { src, dst, sent }, _) in log.deliveries {
            assert!(last_sent.insert((src, dst), sent) <= Some(sent), "seed {seed}: {src} to {dst}");
        }
    }
}

#[test]
fn a_message_of_the_longest_size_arrives_and_a_longer_one_does_not() {
    let run_with = |longest: Value| {
        run(&flood(&json!({ "nodes": 2, "workload": sized("10kB"), "network": { "longest": longest } }))).0
    };
    let length = figure(&run_with(Value::Null), "bytes_per_value");

    for (longest, dropped, verdict) in [(length, 0, Verdict::Pass), (length - 1, 1, Verdict::Fail)] {
        let summary = run_with(json!(format!("{longest}B")));
        let drops =
            ["dropped_by_size", "dropped_by_queue", "dropped_by_loss"].map(|name| figure(&summary, name));
        assert_eq!((drops, summary.verdict), ([dropped, 0, 0], verdict));
    }
}

#[test]
fn phi_8_removes_a_member_after_18_seconds_with_exponential_intervals() {
    // The checks are 1 s apart, like the heartbeats, and the last heartbeat was sent up to 1 s before the
    // crash.
    for (model, silence) in [("exponential", 8.0 * std::f64::consts::LN_10), ("normal", 1.561)] {
        for seed in 0..5 {
            let (summary, log) = run(&json!({
                "name": "x", "seed": seed, "nodes": 2, "protocol": { "heartbeat": { "phi": 8, "phi_for": model } },
                "workload": { "membership": { "rate": 0.1, "time_limit": "240s" } },
                "faults": [{ "at": "200s", "for": "ever", "fault": { "crash": "n1" } }],
            }));

            let last_heartbeat =
                log.deliveries.iter().rfind(|(envelope, _)| envelope.src == NodeId(1)).unwrap().1;
            let removed_at = 200_000_000_000 + figure(&summary, "first_detection_max");
            let waited = (removed_at - last_heartbeat.as_nanos()) as f64 / 1e9;
            assert!((silence..silence + 1.0).contains(&waited), "{model}, seed {seed}: {waited} s");
        }
    }
}

/// All keys at once.
fn unequal_cluster() -> Value {
    json!({
        "name": "unequal", "nodes": 20, "protocol": { "gossipsub": {} }, "warmup": "3s",
        "topology": { "random": { "outbound": 4, "inbound": 125 } }, "topology_seed": "run",
        "groups": [{ "share": 0.2, "up": "1Gbit/s", "down": "1Gbit/s", "clients": 4 }, { "share": 0.8, "up": "50Mbit/s", "down": "50Mbit/s" }],
        "network": { "pair_latency": { "uniform": { "min": "10ms", "max": "150ms" } }, "bandwidth": { "share": true }, "longest": "10MB" },
        "workload": { "broadcast": { "rate": 2, "time_limit": "5s", "size": { "lognormal": { "median": "100kB", "sigma": 0.5 } } } },
    })
}

#[test]
fn a_saved_scenario_names_the_nodes_of_its_groups_and_repeats_the_run() {
    let (protocol, scenario) = parse(&unequal_cluster());
    let saved = explicit(protocol, &scenario);
    assert!(saved.groups.iter().all(|group| group.share.is_none()) && saved.groups.len() == 2);
    let reread = read(protocol, "saved", &saved.to_concise_json()).unwrap();
    assert_eq!(protocol.run(&reread, None, None).digest, protocol.run(&scenario, None, None).digest);
}

#[test]
fn shrinking_keeps_only_the_keys_that_cause_a_failure() {
    let mut scenario = unequal_cluster();
    merge(&mut scenario, &json!({ "network": { "longest": "100kB" } }));
    let workspace = Workspace::new();
    workspace.write("x.json", scenario.to_string());
    let report = workspace.run_verbose("shrink x.json --out small.json".split(' ')).stdout;
    assert!(report.contains("exceeded network.longest"), "{report}");
    let small: Value = serde_json::from_str(&workspace.read("small.json")).unwrap();
    assert_eq!(small["network"], json!({ "longest": "100kB" }));
    assert!(small["groups"].is_null() && small["workload"]["broadcast"]["size"].is_object(), "{small}");
}

#[test]
fn the_bytes_of_a_run_can_be_computed_from_its_trace() {
    let workspace = Workspace::new();
    workspace.write("x.json", unequal_cluster().to_string());
    let report: Value =
        serde_json::from_str(&workspace.run("run x.json --json --trace t.jsonl".split(' ')).stdout).unwrap();

    let mut total = 0;
    for line in workspace.read("t.jsonl").lines().filter(|line| line.contains("\"sent_ns\"")) {
        let event: Value = serde_json::from_str(line).unwrap();
        let body = line.split_once("\"body\": ").unwrap().1;
        let frame =
            format!(r#"{{"src": {}, "dest": {}, "body": , "msg_id": 1}}"#, event["src"], event["dst"]);
        total += (frame.len() + body.len()) as u64 + event["value_bytes"].as_u64().unwrap_or(0);
    }

    let [per_value, values] =
        ["bytes_per_value", "attempts"].map(|name| report["figures"][name].as_f64().unwrap());
    assert!((total as f64 - per_value * values).abs() < 1.0, "{total} and {per_value} x {values}");
}

#[test]
fn many_seeds_on_one_random_graph_say_so() {
    let workspace = Workspace::new();
    let random = r#"{"random-regular":4}"#;
    let sweep = "sweep quickstart --seeds 0..2 --set workload.broadcast.rate=1";
    for (command, is_shared) in [
        (sweep.to_owned(), false),
        (format!("{sweep} --set topology={random}"), true),
        (format!("{sweep} --vary topology=ring,{random}"), true),
        (format!("{sweep} --set topology={random} --set topology_seed=3"), true),
        (format!("{sweep} --set topology={random} --set topology_seed=run"), false),
        (format!("test -w broadcast --seeds 0..2 --time-limit 2 --topology {random}"), true),
    ] {
        let report = workspace.run_verbose(command.split(' ')).stdout;
        assert!(report.contains("failure rate"), "{command}");
        assert_eq!(report.contains("share one random graph"), is_shared, "{command}\n{report}");
    }
}

#[test]
fn a_number_without_a_unit_gets_an_example() {
    for (key, example) in [
        ("workload.broadcast.size", "\"10kB\""),
        ("network.pair_latency", "\"10ms\""),
        ("network.longest", "\"10kB\""),
    ] {
        let output = Workspace::new().run(["check", "quickstart", "--set", &format!("{key}=10")]);
        assert!(output.code != 0 && output.stderr.contains(example), "{output:?}");
    }
}

#[test]
fn a_cluster_in_a_test_has_the_same_settings() {
    let slow_receivers =
        NodeGroup { nodes: Some(Group::Rest), down: "8Mbit/s".parse().ok(), ..NodeGroup::default() };
    let mut cluster = Cluster::<Gossip>::new(2)
        .size(ByteSize::from_bytes(100_000))
        .pair_latency(ms(10))
        .bandwidth(Bandwidth { node: "80Mbit/s".parse().ok(), ..Bandwidth::default() })
        .group(slow_receivers)
        .longest(ByteSize::from_bytes(150_000))
        .topology_seed(TopologySeed::Run)
        .start();

    cluster.call(0, Request::Broadcast { message: 1.into() }).unwrap();
    let has_value = |cluster: &Cluster<Gossip>| rumormill::node::Node::durable(cluster.node(1)).len() == 1;
    cluster.run_until(secs(1), has_value).unwrap();
    assert_eq!(cluster.now().since(Time::ZERO).as_millis(), 110);
}

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
#[test]
#[ignore = "slow without the optimiser"]
fn programs_get_real_texts_whose_copies_are_counted() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    let program = support::root().join("examples/forwards_once.py");
    std::fs::copy(program, workspace.path("node.py")).unwrap();
    let command = "test -w broadcast --bin ./node.py --virtual --topology total --node-count 4 --latency 10 --time-limit 3 --json";
    let output = workspace.run_verbose(format!("{command} --size 10kB --set expect.rmr=3").split(' '));
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    let figure = |name: &str| report["figures"][name].as_f64().unwrap();

    // Each of the 4 nodes sends a value to 3 others, and 3 of these 12 copies are new.
    assert_eq!((figure("rmr"), figure("redundant")), (3.0, 9.0 * figure("attempts")));
    assert!(
        (120_000.0..122_000.0).contains(&figure("bytes_per_value")) && report["as_expected"] == true,
        "{report}"
    );

    let too_large = workspace.run_verbose(format!("{command} --size 2MB").split(' ')).stderr;
    assert!(too_large.contains("--size") && too_large.contains("at most 1MB"), "{too_large}");
}
