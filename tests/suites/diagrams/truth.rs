//! The messages, log lines, requests and outages of diagrams are compared with the events of their runs, with
//! their texts, counts, times and changes. The nodes are in Rust, so files, calls and faults are left to
//! `tests/long/traced/diagram_truth.rs`.

use rumormill::NodeId;
use rumormill::run::{Protocol, of, read};
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::Time;
use rumormill_diagram::selection::{Focus, LaneState, Mark, Row, Shape, Timeline};
use rumormill_engine::sim::MultiObserver;
use serde_json::{Value as Json, json};
use support::few_or_many;

use super::laws::Ring;
use super::replicas::List;

/// What a row can claim about an event, besides its time and its text.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Claim {
    Delivered(NodeId, NodeId),
    Dropped(NodeId, NodeId),
    Logs(NodeId),
    Fires(NodeId),
    Becomes(NodeId, LaneState),
    Request(usize),
    /// A request is sent to this node.
    Load(NodeId),
}

struct Fact {
    at: Time,
    claim: Claim,
    text: String,
    /// When a message was sent.
    sent: Option<Time>,
}

#[derive(Default)]
pub(super) struct Facts(Vec<Fact>);

impl Facts {
    fn list_before(&self, fact: &Fact) -> impl Iterator<Item = &Fact> {
        self.0.iter().take_while(|other| !std::ptr::eq(*other, fact))
    }
}

impl Observer for Facts {
    fn see(&mut self, at: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::Invoke(_, _, node, request, _) = *event {
            self.0.push(Fact { at, claim: Claim::Load(node), text: request.body(), sent: None });
        }

        let (claim, text) = match *event {
            TraceEvent::Deliver(envelope, body) => {
                (Claim::Delivered(envelope.src, envelope.dst), body.body())
            }
            TraceEvent::Drop(envelope, _, body) => (Claim::Dropped(envelope.src, envelope.dst), body.body()),
            TraceEvent::Timer(node, _) => (Claim::Fires(node), String::new()),
            TraceEvent::Log(node, line) => (Claim::Logs(node), line.to_owned()),
            TraceEvent::Crash(node) | TraceEvent::Wipe(node) | TraceEvent::WritesLost(node) => {
                (Claim::Becomes(node, LaneState::Down), String::new())
            }
            TraceEvent::Pause(node) => (Claim::Becomes(node, LaneState::Paused), String::new()),
            TraceEvent::Start(node, _) | TraceEvent::Resume(node) => {
                (Claim::Becomes(node, LaneState::Up), String::new())
            }
            TraceEvent::Invoke(operation, ..)
            | TraceEvent::Response(operation, ..)
            | TraceEvent::TimedOut(operation, ..)
            | TraceEvent::RequestDropped(operation, ..)
            | TraceEvent::RequestUnread(operation, ..) => (Claim::Request(operation), String::new()),
            _ => return,
        };

        let sent = match event {
            TraceEvent::Deliver(envelope, _) | TraceEvent::Drop(envelope, ..) => Some(envelope.sent),
            _ => None,
        };
        self.0.push(Fact { at, claim, text, sent });
    }
}

/// Returns whether a text has the words of a label, and its numbers in their order.
/// `3..9` stands for any from 3 to 9.
fn is_labelled_as(text: &str, label: &str) -> bool {
    let mut numbers =
        text.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse::<u64>().ok());
    let words: Vec<&str> = label.split(|c: char| !c.is_alphanumeric() && c != '.').collect();
    words.iter().enumerate().all(|(index, word)| {
        let (first, last) = word.split_once("..").unwrap_or((word, word));
        match (first.parse::<u64>(), last.parse::<u64>()) {
            // A label counts the records that it leaves out, and shows bytes by their number and a hash.
            _ if matches!(words.get(index + 1), Some(&"more" | &"bytes"))
                || words[..index].ends_with(&["bytes", ""]) =>
            {
                true
            }
            (Ok(first), Ok(last)) => numbers.any(|number| (first..=last).contains(&number)),
            _ => *word == "more" || word.contains('.') || text.contains(word),
        }
    })
}

/// Returns whether a time is printed as this number of seconds.
fn is_printed_as(time: Time, seconds: &str) -> bool {
    let decimals = seconds.split_once('.').map_or(0, |(_, decimals)| decimals.len());
    let error = (time.as_nanos() as f64 / 1e9 - seconds.parse::<f64>().unwrap()).abs();
    error <= 0.500_001 / 10_f64.powi(decimals as i32)
}

fn list_claims(row: &Row) -> Vec<Claim> {
    match &row.shape {
        Shape::Arrows(arrows) => arrows
            .iter()
            .map(|arrow| {
                if arrow.is_dropped {
                    Claim::Dropped(arrow.src, arrow.dst)
                } else {
                    Claim::Delivered(arrow.src, arrow.dst)
                }
            })
            .collect::<Vec<_>>(),
        Shape::Marks(Mark::Log, nodes) => nodes.iter().copied().map(Claim::Logs).collect(),
        Shape::Marks(Mark::Note, nodes) if row.label.head.starts_with("timer") => {
            nodes.iter().copied().map(Claim::Fires).collect()
        }
        Shape::Marks(Mark::Becomes(state), nodes) => {
            nodes.iter().map(|node| Claim::Becomes(*node, *state)).collect()
        }
        Shape::Marks(Mark::Request, nodes) => {
            vec![row.operation.map_or(Claim::Load(nodes[0]), Claim::Request)]
        }
        Shape::Marks(Mark::Note, _) | Shape::Fault | Shape::Gap => Vec::new(),
    }
}

/// A trace does not show the order of sending within an instant, so `remarks.rs` tests that.
fn is_overtaken(fact: &Fact, facts: &Facts) -> bool {
    let (Claim::Delivered(src, dst) | Claim::Dropped(src, dst)) = fact.claim else { return false };
    facts.list_before(fact).any(|other| other.claim == Claim::Delivered(src, dst) && other.sent >= fact.sent)
}

fn is_duplicated(fact: &Fact, facts: &Facts) -> bool {
    facts
        .list_before(fact)
        .any(|other| (other.claim, other.sent, &other.text) == (fact.claim, fact.sent, &fact.text))
}

fn is_queued(fact: &Fact, facts: &Facts) -> bool {
    let Claim::Delivered(_, dst) = fact.claim else { return false };
    fact.sent < Some(fact.at)
        && facts
            .list_before(fact)
            .any(|other| other.at == fact.at && other.claim == Claim::Becomes(dst, LaneState::Up))
}

/// Returns whether a fact agrees with one of the remarks of a row.
fn agrees_with(remark: &str, fact: &Fact, facts: &Facts) -> bool {
    match remark {
        "overtaken" => is_overtaken(fact, facts),
        "duplicated by the network" => is_duplicated(fact, facts),
        "queued during the kill" => is_queued(fact, facts),
        _ => true,
    }
}

/// Checks what a row of `List` says about changes. Its state is the list of the items that have reached a
/// node, so the first arrival of an item adds it, and no other message changes anything.
fn check_change(row: &Row, facts: &Facts) -> Result<(), String> {
    let Shape::Arrows(arrows) = &row.shape else { return Ok(()) };
    let label = row.label.to_string();
    let item = label.strip_prefix("Item number ");

    let mut gains_count = 0;
    for arrow in arrows.iter().filter(|arrow| !arrow.is_dropped) {
        let has_item = |fact: &&Fact| {
            matches!(fact.claim, Claim::Delivered(_, dst) if dst == arrow.dst)
                && item.is_some_and(|item| is_labelled_as(&fact.text, &format!("Item {item}")))
        };
        let first = facts.0.iter().find(has_item);
        gains_count +=
            usize::from(first.is_some_and(|fact| {
                fact.claim == Claim::Delivered(arrow.src, arrow.dst) && fact.at >= row.at
            }));
    }

    match item {
        Some(item) if row.change.ends_with(&format!("state gains {item}")) && gains_count > 0 => Ok(()),
        _ if row.change.is_empty() && gains_count == 0 => Ok(()),
        _ => Err(format!("{gains_count} nodes gain an item")),
    }
}

/// Checks a row, and returns how often it says that it happens.
pub(super) fn check_row(row: &Row, facts: &Facts) -> Result<usize, String> {
    let find_remark = |prefix: &str| row.remark.split(", ").find_map(|remark| remark.strip_prefix(prefix));
    let count = find_remark("x").map_or(1, |count| count.replace(',', "").parse().unwrap());
    let until = find_remark("until ").map(|time| time.trim_end_matches(" s"));
    let label = row.label.to_string();
    let label = label.split(" → ").next().unwrap();
    let claims = list_claims(row);

    let mut first_times = Vec::new();
    let mut has_last = until.is_none();
    for claim in &claims {
        let fits = |fact: &&Fact| {
            fact.claim == *claim
                && fact.at >= row.at
                && (fact.text.is_empty() || is_labelled_as(&fact.text, label))
        };
        let times: Vec<Time> = facts.0.iter().filter(fits).map(|fact| fact.at).collect();
        let Some(last) = times.get(count - 1) else {
            return Err(format!("{claim:?} happens only {} times", times.len()));
        };

        if let Some(until) = until {
            if last.as_nanos() as f64 / 1e9 > until.parse().unwrap() && !is_printed_as(*last, until) {
                return Err(format!("{claim:?} has happened {count} times only at {last}"));
            }
            has_last |= times.iter().any(|time| is_printed_as(*time, until));
        }

        for remark in row.remark.split(", ") {
            if !facts.0.iter().filter(fits).any(|fact| agrees_with(remark, fact, facts)) {
                return Err(format!("{claim:?} is not {remark}"));
            }
        }

        if let Some((_, value)) = row.remark.split_once("without ") {
            let value =
                if value.starts_with('[') { value.split(']').next() } else { value.split(',').next() };
            if facts.0.iter().filter(fits).all(|fact| is_labelled_as(&fact.text, value.unwrap())) {
                return Err(format!("{claim:?} has the value"));
            }
        }

        let alike =
            facts.0.iter().filter(|fact| fact.claim == *claim && is_labelled_as(&fact.text, &row.label.head));
        if find_remark("keeps repeating").is_some() && alike.count() < 3 {
            return Err(format!("{claim:?} does not repeat"));
        }

        first_times.push(times[0]);
    }

    // The copy that arrives first may be one for a node without a lane.
    if !claims.is_empty() && (!first_times.contains(&row.at) || !(has_last || find_remark("also ").is_some()))
    {
        return Err("nothing happens at one of its times".to_owned());
    }
    Ok(count)
}

fn draw_scenario(name: &str, workload: &str, seed: u64) -> Json {
    let latency = [json!({ "constant": "5ms" }), json!({ "exponential": { "mean": "60ms" } })];
    let faults = [
        json!({ "partition": "isolate-one" }),
        json!({ "crash": ["n1"] }),
        json!({ "cut": { "from": ["n0"], "to": ["n2"] } }),
        json!({ "pause": ["n2"] }),
        json!({ "hold": { "from": ["n1"], "to": ["n0"] } }),
        json!({ "link": { "loss": 0.3, "duplicate": 0.2 } }),
        json!({ "wipe": ["n0"] }),
        json!({ "kill": ["n1"] }),
    ];

    let fault = |number: u64| {
        let index = (seed + 3 * number) as usize % faults.len();
        json!({ "at": format!("{}ms", 500 + 1_300 * number), "for": "1100ms", "fault": faults[index] })
    };

    json!({
        "name": "truth", "seed": seed, "nodes": ([3, 4, 8][seed as usize % 3]), "protocol": { name: {} },
        "network": { "latency": latency[seed as usize / 3 % 2] }, "settle": "6s",
        "workload": { workload: { "rate": 2.0, "time_limit": "4s" } }, "faults": [fault(0), fault(1)],
    })
}

#[test]
fn rows_are_true_as_often_as_they_say() {
    let mut protocols: Vec<(&str, &str, &dyn Protocol)> =
        vec![("ring", "lin-kv", of::<Ring>()), ("list", "convergence", of::<List>())];
    protocols.extend(support::built_ins().iter().map(|entry| (entry.name, entry.workload, entry.protocol)));

    let mut folded_count = 0;
    for (number, (name, workload, protocol)) in (0..).zip(protocols) {
        for seed in number..number + few_or_many(3, 42) {
            let text = draw_scenario(name, workload, seed).to_string();
            let scenario = read(protocol, "a test's scenario", &text).unwrap();
            let mut timeline = Timeline::default();
            let mut facts = Facts::default();
            let summary =
                protocol.run(&scenario, None, Some(&mut MultiObserver(vec![&mut timeline, &mut facts])));

            let focus = Focus::new(summary.evidence(), &summary.problems);
            for row in [12, 60].into_iter().flat_map(|max_rows| timeline.select(&focus, max_rows).rows) {
                let count =
                    check_row(&row, &facts).unwrap_or_else(|why| panic!("{why}\n{row}\n{row:?}\n{text}"));
                folded_count += usize::from(count > 1);
            }
        }
    }

    assert!(folded_count > 100, "only {folded_count} rows repeat");
}

#[test]
fn rows_say_what_has_changed() {
    let mut changed_count = 0;
    for seed in 0..few_or_many(6, 60) {
        let update = |number: u64| json!({ "at": format!("{}ms", 100 * number), "node": format!("n{}", number % 3), "request": { "type": "update", "update": number } });
        let scenario = json!({
            "name": "changes", "seed": seed, "nodes": 3, "protocol": { "list": {} }, "settle": "2s",
            "network": { "latency": { "exponential": { "mean": "200ms" } }, "loss": 0.2 },
            "workload": { "convergence": { "time_limit": "1s" } }, "operations": (1..6).map(update).collect::<Vec<_>>(),
        });
        let scenario = read(of::<List>(), "a test's scenario", &scenario.to_string()).unwrap();
        let mut timeline = Timeline::default();
        let mut facts = Facts::default();
        let summary =
            of::<List>().run(&scenario, None, Some(&mut MultiObserver(vec![&mut timeline, &mut facts])));

        for row in timeline.select(&Focus::new(summary.evidence(), &summary.problems), 38).rows {
            let checked = check_row(&row, &facts).and_then(|_| check_change(&row, &facts));
            checked.unwrap_or_else(|why| panic!("{why}\n{row}\n{row:?}\nseed {seed}"));
            changed_count += usize::from(!row.change.is_empty());
        }
    }

    assert!(changed_count > 30, "only {changed_count} rows have changes");
}
