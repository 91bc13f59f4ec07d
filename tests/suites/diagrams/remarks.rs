//! The remarks on what the network and the stores have done are compared with the events of their runs.
//! All messages and values are numbered, so a trace shows which are overtaken, duplicated or stale.

use std::collections::BTreeMap;

use rumormill::node::{Call, Context, Node};
use rumormill::run::{of, read};
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::{Span, Time};
use rumormill::workload::echo::{Echo, Request};
use rumormill::{NodeId, Value};
use rumormill_diagram::selection::{Focus, Row, Timeline};
use rumormill_engine::node::service::{Ask, Service};
use rumormill_engine::sim::MultiObserver;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::few_or_many;

use super::truth::{Facts, check_row};

const SENDER: NodeId = NodeId(0);
const RECEIVER: NodeId = NodeId(1);
const ROUND: Span = Span::from_secs(1);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Segment { number: i64 },
    Gap,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Config {
    reports_gaps: bool,
}

/// In each round, the sender sends two segments and writes to seq-kv, and the receiver reads from it.
/// If the receiver reports a gap between the segments, the sender panics.
#[derive(Default)]
struct Peer {
    count: i64,
    has_gap: bool,
}

impl Node for Peer {
    type Workload = Echo;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), if ctx.me() == SENDER { Span::ZERO } else { Span::from_millis(500) });
        Peer::default()
    }

    fn on_request(&mut self, _: Request, _: Call, _: &mut Context<'_, Self>) {}

    fn on_message(&mut self, _: NodeId, message: Message, _: &mut Context<'_, Self>) {
        let Message::Segment { number } = message else { panic!("a segment is missing") };
        self.count += 1;
        self.has_gap |= number != self.count;
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        let key = Value::from(0);
        if ctx.me() == SENDER {
            for _ in 0..2 {
                self.count += 1;
                ctx.send(RECEIVER, Message::Segment { number: self.count });
            }
            ctx.ask(Service::SeqKv, 0, Ask::Write { key, value: Value::from(self.count) });
        } else if self.has_gap && ctx.config().reports_gaps {
            ctx.send(SENDER, Message::Gap);
        } else {
            ctx.ask(Service::SeqKv, 0, Ask::Read { key });
        }
        ctx.set_timer((), ROUND);
    }
}

/// The remarks that the events of a run deserve, each with the time of its event.
#[derive(Default)]
struct Oracle {
    remarks: Vec<(Time, &'static str)>,
    arrived: Vec<i64>,
    written: Json,
    /// The time of the open read, and the latest value then.
    read: (Time, Json),
    started: Time,
}

impl Observer for Oracle {
    fn see(&mut self, at: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Start(RECEIVER, _) => self.started = at,
            TraceEvent::Deliver(envelope, message) if envelope.src == SENDER => {
                let number = read_field(&message.body(), "number").as_i64().unwrap();
                if self.arrived.iter().any(|other| *other > number) {
                    self.remarks.push((at, "overtaken"));
                }
                if self.arrived.contains(&number) {
                    self.remarks.push((at, "duplicated"));
                }
                if at == self.started {
                    self.remarks.push((at, "queued"));
                }
                self.arrived.push(number);
            }
            TraceEvent::Asks(SENDER, _, write) => self.written = read_field(&write.body(), "value"),
            TraceEvent::Asks(RECEIVER, ..) => self.read = (at, self.written.clone()),
            TraceEvent::Told(RECEIVER, _, answer) | TraceEvent::AnswerDropped(RECEIVER, _, answer) => {
                let (asked, latest) = &self.read;
                // The answer may share the row of its request.
                if read_field(&answer.body(), "value") != *latest {
                    self.remarks.extend([(*asked, "stale"), (at, "stale")]);
                }
            }
            _ => {}
        }
    }
}

fn read_field(body: &str, key: &str) -> Json {
    serde_json::from_str::<Json>(body).unwrap()[key].take()
}

/// Runs two peers, and returns the rows of the diagram. Each row is compared with the events.
fn draw(seed: u64, config: &Config, faults: &[Json], max_rows: usize) -> (Vec<Row>, Oracle) {
    let scenario = json!({
        "name": "remarks", "seed": seed, "nodes": 2, "protocol": { "peer": config }, "settle": "1s",
        "network": { "latency": { "exponential": { "mean": "20ms" } } }, "faults": faults,
        "workload": { "echo": { "time_limit": "6s" } }, "operations": [],
    });
    let scenario = read(of::<Peer>(), "a test's scenario", &scenario.to_string()).unwrap();
    let mut timeline = Timeline::default();
    let mut facts = Facts::default();
    let mut oracle = Oracle::default();
    let observers = &mut MultiObserver(vec![&mut timeline, &mut facts, &mut oracle]);
    let summary = of::<Peer>().run(&scenario, None, Some(observers));

    let rows = timeline.select(&Focus::new(summary.evidence(), &summary.problems), max_rows).rows;
    for row in rows.iter().filter(|row| !row.is_offending) {
        check_row(row, &facts).unwrap_or_else(|why| panic!("{why}\n{row}\nseed {seed}"));
    }
    (rows, oracle)
}

#[test]
fn each_remark_is_true() {
    let faults = [
        json!({ "at": "900ms", "for": "200ms", "fault": { "link": { "duplicate": 0.5 } } }),
        json!({ "at": "1900ms", "for": "200ms", "fault": { "kill": ["n1"] } }),
    ];

    let mut counts = BTreeMap::from([("overtaken", 0), ("duplicated", 0), ("queued", 0), ("stale", 0)]);
    for seed in 0..few_or_many(20, 500) {
        let (rows, oracle) = draw(seed, &Config::default(), &faults, 100);
        for (word, count) in &mut counts {
            for row in rows.iter().filter(|row| row.remark.split(", ").any(|remark| remark.starts_with(word)))
            {
                assert!(oracle.remarks.contains(&(row.at, word)), "{row:?}\nseed {seed}");
                *count += 1;
            }
        }
    }

    assert!(counts.values().all(|count| *count >= 5), "{counts:?}");
}

#[test]
fn a_panic_shows_the_message_that_another_of_the_same_handler_has_overtaken() {
    let mut panic_count = 0;
    for seed in 0..10 {
        let (rows, oracle) = draw(seed, &Config { reports_gaps: true }, &[], 20);
        if rows.iter().any(|row| row.label.head == "n0 panics") {
            let (at, _) = oracle.remarks.iter().find(|(_, word)| *word == "overtaken").unwrap();
            assert!(rows.iter().any(|row| row.at == *at && row.remark.contains("overtaken")), "{rows:#?}");
            panic_count += 1;
        }
    }

    assert!(panic_count >= 5, "only {panic_count} runs panic");
}

#[test]
fn a_panic_shows_the_message_that_is_missing_from_a_series_of_repeats() {
    let faults = [
        json!({ "at": "0s", "for": "4900ms", "fault": { "link": { "latency": { "constant": "200ms" } } } }),
        json!({ "at": "4950ms", "for": "100ms", "fault": { "link": { "latency": { "exponential": { "mean": "1s" } } } } }),
    ];

    let mut in_flight_count = 0;
    for seed in 0..30 {
        let (rows, _) = draw(seed, &Config { reports_gaps: true }, &faults, 20);
        if rows.iter().any(|row| row.label.head == "n0 panics") {
            assert!(rows.iter().any(|row| row.remark.contains("overtaken")), "{rows:#?}");
            in_flight_count += rows.iter().filter(|row| row.remark.contains("in flight")).count();
        }
    }

    assert!(in_flight_count >= 3, "only {in_flight_count} messages are in flight");
}
