//! The figures of workloads that spread values, and the figures in bytes.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use support::{BASIC_TRACING, Workspace, choose_size, root, skip_without};

use super::{Choices, Run, names, quantile, text};

/// What an outsider knows about one value.
#[derive(Default)]
struct Spread {
    asked: Option<u64>,
    acknowledged: Option<u64>,
    /// When each node got the value first, and since when the node had been running without a break.
    arrivals: BTreeMap<String, (u64, u64)>,
}

impl Spread {
    /// Returns the time from `from` until the last node had the value. For a node that went down or was
    /// paused after the first node had the value, the time begins when it runs again.
    fn time_to_all(&self, from: u64, nodes: &BTreeSet<String>) -> Option<u64> {
        let first = self.arrivals.values().map(|(time, _)| *time).min()?;
        let time = |node: &String| {
            let (time, up) = *self.arrivals.get(node)?;
            Some(time.saturating_sub(if up > first { from.max(up) } else { from }))
        };
        nodes.iter().map(time).collect::<Option<Vec<u64>>>()?.into_iter().max()
    }

    fn elapsed_to_all(&self, from: u64, nodes: &BTreeSet<String>) -> Option<u64> {
        let time = |node: &String| Some(self.arrivals.get(node)?.0.saturating_sub(from));
        nodes.iter().map(time).collect::<Option<Vec<u64>>>()?.into_iter().max()
    }
}

/// Returns the nodes that go down or hang, and never return.
fn removed_nodes(run: &Run) -> BTreeSet<String> {
    let faults =
        run.lines.iter().filter(|line| line["kind"] == "fault_begins" && line["what"]["for"] == "ever");
    let kinds = ["crash", "wipe", "kill", "pause", "suspend"];
    faults.flat_map(|line| kinds.iter().flat_map(|kind| names(&line["what"]["fault"][*kind]))).collect()
}

/// Computes the figures in bytes: the length of the line that `rumormill serve` prints for each message, with
/// the end of the line.
fn bytes(run: &Run, values: usize) -> BTreeMap<String, Value> {
    let mut sent = 0;
    let mut of_node = BTreeMap::<&str, u64>::new();
    for (line, text_of_line) in run.lines.iter().zip(run.trace.lines()) {
        let is_delivered = line["kind"] == "deliver";
        if !is_delivered && line["kind"] != "drop" {
            continue;
        }

        let src = text(line, "src");
        let dst = text(line, "dst");
        let body = text_of_line.split_once(r#""body": "#).unwrap().1.strip_suffix("}}").unwrap();
        let printed = format!(r#"{{"src": "{src}", "dest": "{dst}", "body": {body}, "msg_id": 1}}}}"#);
        let length = printed.len() as u64 + 1;
        sent += length;
        *of_node.entry(src).or_default() += length;
        *of_node.entry(dst).or_default() += if is_delivered { length } else { 0 };
    }

    let seconds = run.ended() as f64 / 1e9;
    [
        ("bytes_per_value", sent as f64 / values as f64),
        ("bytes_per_node_s", sent as f64 / run.nodes() as f64 / seconds),
        ("bytes_busiest_node_s", of_node.into_values().max().unwrap() as f64 / seconds),
    ]
    .map(|(name, value)| (name.to_owned(), json!(value)))
    .into()
}

/// Computes the figures from the trace.
fn figures(run: &Run) -> BTreeMap<String, Value> {
    let gone = removed_nodes(run);
    let nodes: BTreeSet<String> =
        (0..run.nodes()).map(|node| format!("n{node}")).filter(|node| !gone.contains(node)).collect();
    let mut values: BTreeMap<String, Spread> = BTreeMap::new();
    let mut requests: BTreeMap<u64, String> = BTreeMap::new();
    let mut up = BTreeMap::new();
    let mut last_reads = BTreeMap::new();
    let mut redundant = 0_u64;
    let mut repaired = 0_u64;
    let mut first_deliveries = 0_u64;
    let mut last_hop = None;
    for (now, lines) in run.instants() {
        for line in lines {
            let kind = text(line, "kind");
            match kind {
                "start" | "resume" if line["down"].is_null() => _ = up.insert(text(line, "node"), now),
                "invoke" if line["body"]["type"] == "broadcast" => {
                    let value = line["body"]["message"].to_string();
                    values.entry(value.clone()).or_default().asked.get_or_insert(now);
                    requests.insert(line["operation"].as_u64().unwrap(), value);
                }
                "ok" if line["body"]["type"] == "broadcast_ok" => {
                    let value = &requests[&line["operation"].as_u64().unwrap()];
                    values.get_mut(value).unwrap().acknowledged.get_or_insert(now);
                }
                "ok" if line["body"]["type"] == "read_ok" => {
                    let shown = line["body"]["messages"].as_array().unwrap();
                    let shown: BTreeSet<String> = shown.iter().map(Value::to_string).collect();
                    last_reads.insert(text(line, "src").to_owned(), shown);
                }
                "event" if line["body"]["type"] == "redundant" => redundant += 1,
                "event" => {
                    let node = text(line, "node");
                    let body = &line["body"];
                    let arrivals = &mut values.entry(body["value"].to_string()).or_default().arrivals;
                    if arrivals.contains_key(node) {
                        continue;
                    }

                    arrivals.insert(node.to_owned(), (now, up[node]));
                    repaired += u64::from(body["type"] == "repaired");
                    first_deliveries += u64::from(body["hops"] != 0);
                    last_hop = last_hop.max(body["hops"].as_u64());
                }
                _ => {}
            }
        }
    }

    let mut figures = bytes(run, requests.len());
    let acknowledged =
        || values.values().filter_map(|value| Some((value, value.acknowledged?, value.asked?)));
    let times: [(&str, Vec<Option<u64>>); 3] = [
        ("time_to_all", acknowledged().map(|(value, at, _)| value.time_to_all(at, &nodes)).collect()),
        ("asked_to_all", acknowledged().map(|(value, _, asked)| value.time_to_all(asked, &nodes)).collect()),
        ("elapsed_to_all", acknowledged().map(|(value, at, _)| value.elapsed_to_all(at, &nodes)).collect()),
    ];

    for (figure, times) in times {
        for (name, thousandths) in [("p50", 500), ("p95", 950), ("p99", 990), ("p999", 999), ("max", 1_000)] {
            figures.insert(format!("{figure}_{name}"), quantile(&times, thousandths));
        }
    }

    let reached = values.values().filter(|value| nodes.iter().all(|node| value.arrivals.contains_key(node)));
    figures.insert("reached_all".into(), json!(reached.count()));
    let answering: Vec<&BTreeSet<String>> =
        last_reads.iter().filter(|(node, _)| nodes.contains(*node)).map(|(_, shown)| shown).collect();
    let all: Vec<&String> =
        values.iter().filter(|(_, it)| it.acknowledged.is_some()).map(|(value, _)| value).collect();
    let copies: usize =
        answering.iter().map(|shown| all.iter().filter(|value| shown.contains(**value)).count()).sum();
    figures.insert("reach".into(), json!(copies as f64 / (all.len() * answering.len()) as f64));
    figures.insert("redundant".into(), json!(redundant));
    figures.insert("repaired".into(), json!(repaired));
    figures.insert("last_hop".into(), json!(last_hop));
    figures.insert("rmr".into(), json!(redundant as f64 / first_deliveries as f64));
    figures
}

/// Draws a scenario in which some values may not reach all nodes.
fn scenario(seed: u64) -> Value {
    let mut choices = Choices(seed);
    let nodes = 3 + choices.below(12);
    let anti_entropy = choices.choose(&[json!("1s"), json!(null)]);
    let protocol = match choices.below(4) {
        0 => json!({ "gossip": { "fanout": 1 + choices.below(3), "anti_entropy": anti_entropy } }),
        1 => json!({ "flood": {} }),
        2 => json!({ "plumtree": { "anti_entropy": anti_entropy } }),
        _ => json!({ "push-pull": { "anti_entropy": anti_entropy } }),
    };

    let mut faults = Vec::new();
    for _ in 0..choices.below(5) {
        let node = json!([format!("n{}", choices.below(nodes))]);
        let kind = choices.choose(&["crash", "pause", "kill", "suspend", "wipe"]);
        let length = choices.choose(&["100ms", "2s", "6s", "ever"]);
        let at = format!("{}ms", 1 + choices.below(9_999));
        faults.push(json!({ "at": at, "for": length, "fault": { kind: node } }));
    }

    json!({
        "name": "drawn", "seed": seed, "nodes": nodes, "protocol": protocol, "settle": "10s", "faults": faults, "bytes": true,
        "network": { "latency": { "exponential": { "mean": "20ms" } }, "loss": choices.choose(&[0.0, 0.1]), "duplicate": choices.choose(&[0.0, 0.1]) },
        "workload": { "broadcast": { "time_limit": "10s", "rate": 10.0 } }
    })
}

#[test]
fn figures_of_random_runs_match_their_traces() {
    for seed in 0..choose_size(2, 8, 300) {
        let run = Run::new(scenario(seed));
        let mut expected = figures(&run);

        // Forgiven values have no such times, and the trace does not say which values are forgiven.
        if run.figures["forgiven"] != 0 {
            expected.retain(|figure, _| !figure.contains("_to_all_"));
        }

        let differences = run.differences(&expected);
        assert!(differences.is_empty(), "{}\n{}", run.scenario, differences.join("\n"));
    }
}

/// A set in Python. Its messages show the values, or hide them as most compressed formats do.
#[cfg(unix)]
#[test]
fn values_that_only_reads_show_have_no_time_to_all() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    const PROGRAM: &str = "
from gossip_node import run
def setup(node):
    values = []
    def add(msg):
        value = msg['body']['element']
        values.append(value)
        for peer in node.ids:
            if peer != node.id:
                node.send(peer, type='packet', data=ENCODED)
        node.reply(msg, type='add_ok')
    node.on('add', add)
    node.on('packet', lambda msg: values.append(DECODED))
    node.on('read', lambda msg: node.reply(msg, type='read_ok', value=values))
run(setup)
";

    let time_to_all = |encoded: &str, decoded: &str| {
        let library = root().join("examples/contrib/nodes/python/gossip_node.py");
        let workspace = Workspace::with("gossip_node.py", std::fs::read(library).unwrap());
        workspace.write("node.py", PROGRAM.replace("ENCODED", encoded).replace("DECODED", decoded));
        let options = "test -w g-set --virtual --node-count 3 --rate 5 --time-limit 5 --latency 20 --json --bin python3 -- node.py";
        let output = workspace.run_verbose(options.split(' '));
        assert_eq!(output.code, 0, "{output:?}");

        let figures = &output.json()["figures"];
        assert_eq!(figures["reach"], 1.0, "the final reads show all values");
        ["time_to_all_max_ns", "spread_to_100_ns"].map(|figure| figures[figure].clone())
    };

    let data = "msg['body']['data']";
    for time in time_to_all("value", data) {
        assert!((19e6..22e6).contains(&time.as_f64().unwrap()), "{time} ns");
    }

    let letters = "''.join(chr(97 + int(digit)) for digit in str(value))";
    let digits = format!("int(''.join(str(ord(letter) - 97) for letter in {data}))");
    assert_eq!(time_to_all(letters, &digits), [Value::Null, Value::Null]);
}
