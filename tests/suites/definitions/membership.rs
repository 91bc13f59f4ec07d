//! The figures of the workload `membership`.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use support::{BASIC_TRACING, Workspace, choose_size, root, skip_without};

use super::{Choices, Run, names, quantile, text};

/// What an outsider knows after each line of the trace.
#[derive(Default)]
struct Reader {
    /// From its start until the node goes down, hangs for ever, or is asked to leave.
    live: BTreeSet<String>,
    left: BTreeSet<String>,
    /// Nodes that are in their own final list, and in that of another node.
    members_in_the_end: BTreeSet<String>,
    /// Nodes that have left, and will be live again at their next start.
    returning: BTreeSet<String>,
    /// The nodes that each node lists.
    lists: BTreeMap<String, BTreeSet<String>>,
    paused: BTreeSet<String>,
    /// Failures, leaves and starts that not all observers know of: the figure, the node, and the time.
    open: Vec<(&'static str, String, u64)>,
    times: BTreeMap<&'static str, Vec<Option<u64>>>,
    counts: BTreeMap<&'static str, u64>,
    /// When each node changed its list last.
    changes: BTreeMap<String, u64>,
    /// Nodes that another node has removed since their last start or renewal.
    removed: BTreeSet<String>,
}

impl Reader {
    fn count(&mut self, figure: &'static str) {
        *self.counts.entry(figure).or_default() += 1;
    }

    /// A live node fails or leaves.
    fn on_node_down(&mut self, now: u64, node: &str, figures: &[&'static str]) {
        if figures.contains(&"all_know") && self.members_in_the_end.contains(node) && self.left.remove(node) {
            self.returning.insert(node.to_owned());
        }
        if !self.live.remove(node) {
            return;
        }

        // A start that not all observers know of is left out.
        self.open.retain(|(figure, other, _)| other != node || *figure != "join_known");
        self.open.extend(figures.iter().map(|figure| (*figure, node.to_owned(), now)));
        if figures.contains(&"all_know") {
            self.count("falls");
        }
    }

    fn on_node_up(&mut self, now: u64, node: &str) {
        self.removed.remove(node);
        if self.left.contains(node) {
            return;
        }

        self.live.insert(node.to_owned());
        let mut unnoticed = 0;
        self.open.retain(|(figure, other, _)| {
            unnoticed += u64::from(other == node && *figure == "all_know");
            other != node
        });

        *self.counts.entry("unnoticed").or_default() += unnoticed;
        if !self.returning.remove(node) && now > 0 {
            self.open.push(("join_known", node.to_owned(), now));
        }
    }

    /// Something is known: the figure ends now.
    fn close_intervals(&mut self, now: u64, is_known: impl Fn(&Reader, &'static str, &str) -> bool) {
        let open = std::mem::take(&mut self.open);
        let (known, open) = open.into_iter().partition(|(figure, node, _)| is_known(self, figure, node));
        self.open = open;
        for (figure, _, since) in known {
            self.times.entry(figure).or_default().push(Some(now - since));
        }
    }

    /// An observer changes its belief about a node.
    fn event(&mut self, now: u64, observer: &str, body: &Value, all: &BTreeSet<String>) {
        let kind = text(body, "type");
        if kind == "began" {
            let list = if body["everybody"] == true { all.clone() } else { BTreeSet::new() };
            self.lists.insert(observer.to_owned(), list);
            return;
        }

        if kind == "renewed" {
            if !self.removed.remove(observer) {
                self.count("needless_renewals");
            }
            return;
        }

        let node = text(body, "peer");
        if kind == "removed" {
            self.removed.insert(node.to_owned());
        }

        let list = self.lists.entry(observer.to_owned()).or_default();
        match kind {
            "joined" => _ = list.insert(node.to_owned()),
            "removed" => _ = list.remove(node),
            _ => {}
        }

        if matches!(kind, "joined" | "removed") {
            self.changes.insert(observer.to_owned(), now);
        }
        if !self.live.contains(observer) {
            return;
        }

        let first = match kind {
            "suspected" => "first_suspicion",
            "removed" => "first_detection",
            _ => return,
        };

        if self.live.contains(node) {
            self.count(if kind == "suspected" { "wrong_suspicions" } else { "false_alarms" });
            if kind == "removed" && !self.paused.contains(observer) && !self.paused.contains(node) {
                self.count("false_alarms_of_healthy");
            }
        }

        self.close_intervals(now, |_, figure, other| figure == first && other == node);
    }

    fn line(&mut self, now: u64, line: &Value, all: &BTreeSet<String>, received: &BTreeSet<u64>) {
        const FAILURE: &[&str] = &["first_suspicion", "first_detection", "all_know"];
        match text(line, "kind") {
            "start" => self.on_node_up(now, text(line, "node")),
            "crash" | "wipe" => self.on_node_down(now, text(line, "node"), FAILURE),
            "pause" => _ = self.paused.insert(text(line, "node").to_owned()),
            "fault_begins" if line["what"]["for"] == "ever" => {
                let fault = &line["what"]["fault"];
                let hangs = names(&fault["pause"]).into_iter().chain(names(&fault["suspend"]));
                for node in hangs {
                    self.on_node_down(now, &node, FAILURE);
                }
            }
            "invoke"
                if line["body"]["type"] == "leave"
                    && received.contains(&line["operation"].as_u64().unwrap()) =>
            {
                let node = text(line, "dst");
                self.on_node_down(now, node, &["leave_known"]);
                self.left.insert(node.to_owned());
            }
            "event" => self.event(now, text(line, "node"), &line["body"], all),
            _ => {}
        }
    }

    /// Ends the figures whose condition holds now.
    fn end_of_instant(&mut self, now: u64) {
        self.close_intervals(now, |reader, figure, node| {
            let mut observers = reader.live.iter().filter(|other| *other != node).peekable();
            let lists = |observer: &String| reader.lists[observer].contains(node);
            observers.peek().is_some()
                && match figure {
                    "all_know" | "leave_known" => !observers.any(lists),
                    "join_known" => observers.all(lists),
                    _ => false,
                }
        });
    }
}

/// Returns the nodes that are in their own final list, and in that of another node.
fn members_in_the_end(run: &Run) -> BTreeSet<String> {
    // The cluster has settled for 30 s before the final reads, and clients wait for 5 s.
    let settled = run.ended() - 10_000_000_000;
    let is_final = |line: &&Value| line["kind"] == "ok" && line["at_ns"].as_u64() >= Some(settled);
    let mut by_itself = BTreeSet::new();
    let mut by_others = BTreeSet::new();
    for line in run.lines.iter().filter(is_final) {
        for node in names(&line["body"]["alive"]) {
            let listed = if node == text(line, "src") { &mut by_itself } else { &mut by_others };
            listed.insert(node);
        }
    }
    &by_itself & &by_others
}

/// Computes the figures from the trace.
fn figures(run: &Run) -> BTreeMap<String, Value> {
    let all: BTreeSet<String> = (0..run.nodes()).map(|node| format!("n{node}")).collect();
    let requests = run.lines.iter().filter(|line| line["kind"] == "request");
    let received: BTreeSet<u64> = requests.map(|line| line["operation"].as_u64().unwrap()).collect();
    let mut reader = Reader { members_in_the_end: members_in_the_end(run), ..Reader::default() };
    let mut sent = 0;
    for (now, lines) in run.instants() {
        // Nodes that start or fail at an instant do so before anything else happens.
        let is_fault = |line: &&Value| {
            matches!(text(line, "kind"), "start" | "crash" | "wipe" | "pause" | "fault_begins")
        };
        let (faults, others): (Vec<&Value>, Vec<&Value>) = lines.iter().partition(is_fault);

        for line in faults.into_iter().chain(others) {
            reader.line(now, line, &all, &received);
            sent += u64::from(matches!(text(line, "kind"), "deliver" | "drop"));
        }

        // A pause ends with this instant.
        for line in lines.iter().filter(|line| line["kind"] == "resume") {
            reader.paused.remove(text(line, "node"));
        }

        reader.end_of_instant(now);
    }

    // What is still open has never ended.
    for (figure, ..) in std::mem::take(&mut reader.open) {
        reader.times.entry(figure).or_default().push(None);
    }

    let mut figures = BTreeMap::new();
    if let (Some(falls), true) = (reader.counts.get("falls"), run.scenario["expect"].is_object()) {
        let times = reader.times.get("all_know").into_iter().flatten().flatten();
        let in_time = times.filter(|nanos| **nanos <= 8_000_000_000).count();
        figures.insert("all_know_within_8s".into(), json!(in_time as f64 / *falls as f64));
    }

    for figure in ["first_suspicion", "first_detection", "all_know", "leave_known", "join_known"] {
        let times = reader.times.remove(figure).unwrap_or_default();
        for (name, thousandths) in [("p50", 500), ("p95", 950), ("p99", 990), ("max", 1_000)] {
            figures.insert(format!("{figure}_{name}"), quantile(&times, thousandths));
        }
    }

    for figure in [
        "falls",
        "unnoticed",
        "false_alarms",
        "false_alarms_of_healthy",
        "wrong_suspicions",
        "needless_renewals",
    ] {
        figures.insert(figure.into(), json!(reader.counts.get(figure).copied().unwrap_or(0)));
    }

    let storm_end = run.scenario["workload"]["membership"]["time_limit"].as_str().unwrap();
    let storm_end = storm_end.trim_end_matches('s').parse::<u64>().unwrap() * 1_000_000_000;
    let changes = reader.changes.iter().filter(|(node, _)| reader.live.contains(*node));
    let last = changes.map(|(_, time)| time.saturating_sub(storm_end)).max().unwrap_or(0);
    let agreed_after = match run.lines.last().unwrap()["result"]["verdict"].as_str() {
        Some("pass") => json!(last),
        Some("fail") => json!("never"),
        _ => Value::Null,
    };
    figures.insert("agreed_after".into(), agreed_after);

    let seconds = run.ended() as f64 / 1e9;
    figures.insert("msgs_per_node_s".into(), json!(sent as f64 / run.nodes() as f64 / seconds));
    figures
}

/// Draws a scenario with faults of all kinds.
fn scenario(seed: u64) -> Value {
    let mut choices = Choices(seed);
    let nodes = 2 + choices.below(8);
    let time_limit = choices.choose(&[30, 60, 90]);
    let protocol = match choices.below(4) {
        0 => json!({ "swim": { "suspicion": 1 } }),
        1 => json!({ "swim": { "seeds": 2, "slowdown": 4, "confirmations": 2 } }),
        2 => json!({ "heartbeat": { "timeout": choices.choose(&["2s", "5s", "10s"]) } }),
        _ => json!({ "heartbeat": { "phi": 4.0 } }),
    };

    let mut faults = Vec::new();
    for _ in 0..choices.below(9) {
        let node = json!([format!("n{}", choices.below(nodes))]);
        let fault = match choices.below(10) {
            0..4 => json!({ choices.choose(&["crash", "wipe", "kill"]): node }),
            4..6 => json!({ choices.choose(&["pause", "suspend"]): node }),
            6 => json!({ "busy": { "nodes": node, "every": choices.choose(&["100ms", "700ms"]) } }),
            7 => json!({ "partition": [node, ["rest"]] }),
            8 => json!({ "cut": { "from": node, "to": "rest" } }),
            _ => json!({ "join": node }),
        };

        let at = format!("{}ms", 1 + choices.below(time_limit * 1_000 - 1));
        let mut fault = json!({ "at": at, "fault": fault });
        if fault["fault"]["join"].is_null() {
            let lengths = ["100ms", "150ms", "1s", "4s", "15s", "30s", "ever"];
            let length = choices.choose(&lengths);
            // The lists of nodes that are cut off for ever need not agree.
            let can_last =
                ["crash", "wipe", "pause", "suspend"].iter().any(|kind| !fault["fault"][kind].is_null());
            fault["for"] = json!(if length == "ever" && !can_last { "20s" } else { length });
        }

        faults.push(fault);
    }

    let mut scenario = json!({
        "name": "drawn", "seed": seed, "nodes": nodes, "protocol": protocol, "settle": "30s", "faults": faults,
        "expect": { "all_know_within_8s": ">=0" },
        "network": { "latency": { "exponential": { "mean": "8ms" } }, "loss": choices.choose(&[0.0, 0.05, 0.3]) },
        "workload": { "membership": { "time_limit": format!("{time_limit}s"), "leaves": choices.below(nodes.min(3)) } }
    });

    if choices.below(3) == 0 {
        let absence = choices.choose(&["200ms", "5s", "20s"]);
        scenario["nemesis"] =
            json!({ "kinds": ["churn"], "churn": { "session": "20s", "absence": absence } });
    }
    scenario
}

#[test]
fn figures_of_random_runs_match_their_traces() {
    for seed in 0..choose_size(3, 100, 300) {
        let run = Run::new(scenario(seed));
        let differences = run.differences(&figures(&run));
        assert!(differences.is_empty(), "{}\n{}", run.scenario, differences.join("\n"));
    }
}

/// The cases that were wrong before: what a node does after it has left, and what others do long after a node
/// has returned or joined.
#[test]
fn false_alarms_count_only_between_live_nodes() {
    let run = |protocol: Value, leaves: u32, faults: Value| {
        Run::new(json!({
            "name": "small", "seed": 1, "nodes": 6, "protocol": protocol, "settle": "20s", "faults": faults,
            "network": { "latency": { "constant": "5ms" } },
            "workload": { "membership": { "time_limit": "60s", "leaves": leaves } }
        }))
    };

    let heartbeat = || json!({ "heartbeat": {} });
    let left = run(heartbeat(), 1, json!([]));
    assert_eq!(left.figures["false_alarms"], 0, "the node that left removes all others");
    let pause = json!({ "at": "30s", "for": "15s", "fault": { "pause": ["n3"] } });
    let joined = run(heartbeat(), 0, json!([{ "at": "5s", "fault": { "join": ["n3"] } }, pause]));
    assert_eq!(joined.figures["join_known_max"], 0, "all list it from the beginning");
    assert!(joined.figures["false_alarms"].as_u64() >= Some(5), "{:?}", joined.figures);

    let crash = json!({ "at": "5s", "for": "100ms", "fault": { "crash": ["n3"] } });
    let returned = run(heartbeat(), 0, json!([crash, pause]));
    assert_eq!(returned.figures["false_alarms"], joined.figures["false_alarms"]);
    assert_eq!(returned.figures["join_known_max"], 0);
}

/// The client gets no response, since its request waits longer than its timeout. The wipe begins either
/// before the request is sent, or after the node has handled it.
#[test]
fn a_request_to_leave_that_waits_for_a_killed_node_counts() {
    for (wiped_at, wiped_for) in [("6s", "15s"), ("25s", "1s")] {
        let run = Run::new(json!({
            "name": "queued", "seed": 1, "nodes": 4, "protocol": { "swim": { "suspicion": 1 } },
            "network": { "latency": { "constant": "5ms" } }, "settle": "30s",
            "workload": { "membership": { "time_limit": "30s" } },
            "operations": [{ "at": "8s", "node": "n2", "request": { "type": "leave" } }],
            "faults": [
                { "at": "5s", "for": "15s", "fault": { "kill": ["n2"] } },
                { "at": wiped_at, "for": wiped_for, "fault": { "wipe": ["n2"] } }
            ]
        }));

        assert_eq!(run.figures["falls"], 1, "wiped at {wiped_at}: a node that has left does not fail");
        assert_eq!(run.figures["false_alarms"], 0, "wiped at {wiped_at}: it is right to remove n2");
        assert_eq!(run.differences(&figures(&run)), Vec::<String>::new(), "wiped at {wiped_at}");
    }
}

/// n2 has failed long before clients read the first lists.
#[cfg(unix)]
#[test]
fn lists_that_clients_read_too_late_give_no_times() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let scenario = json!({
        "name": "late", "nodes": 3, "protocol": { "swim": {} }, "settle": "10s",
        "workload": { "membership": { "time_limit": "10s", "rate": 0.0 } },
        "faults": [{ "at": "2s", "for": "ever", "fault": { "crash": ["n2"] } }]
    });
    let workspace = Workspace::with("late.json", scenario.to_string());
    let program = root().join("examples/membership.py");
    let output =
        workspace.run(["run", "late.json", "--json", "--virtual", "--bin", program.to_str().unwrap()]);
    let figures = &output.json()["figures"];
    assert_eq!(output.code, 0, "{output:?}");
    for figure in ["all_know_max_ns", "first_detection_max_ns"] {
        assert_eq!(figures[figure], Value::Null, "{figure}: {figures}");
    }

    assert_eq!(figures["falls"], 1);
}

#[test]
fn the_report_says_that_a_late_node_was_listed_before_it_joined() {
    let scenario = json!({
        "name": "join", "nodes": 10, "protocol": { "heartbeat": { "timeout": "60s" } },
        "workload": { "membership": { "time_limit": "40s" } }, "faults": [{ "at": "20s", "fault": { "join": ["n9"] } }]
    });
    let output = Workspace::with("join.json", scenario.to_string()).run_verbose(["run", "join.json"]);
    assert!(output.stdout.contains("already listed before: 1"), "{output:?}");
}
