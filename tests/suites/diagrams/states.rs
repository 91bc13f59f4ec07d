//! Diagrams of a stale cache: the step that has made its state wrong, what was sent from lost state, ignored
//! replies, and bursts. Each row is also compared with the events of its run.

use std::collections::BTreeMap;

use rumormill::NodeId;
use rumormill::node::{Call, Context, Node};
use rumormill::run::of;
use rumormill::time::Span;
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::absences::draw;
use super::laws::NoConfig;

const ORIGIN: NodeId = NodeId(0);
const CACHE: NodeId = NodeId(1);

type Table = BTreeMap<char, Option<u8>>;

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Put {
    key: char,
    value: u8,
}

impl Update for Put {}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Get { key: char },
    Got { key: char, value: Option<u8> },
    Changed { put: Put, version: u32 },
}

/// A table at n0, which n1 loads at its first read. It has three bugs: a late reply overwrites a change, a
/// load that times out is not repeated, and the version is not durable.
#[derive(Default)]
struct Store {
    table: Table,
    version: u32,
    has_timed_out: bool,
}

impl Node for Store {
    type Workload = Convergence<Put, Table>;
    type Config = NoConfig;
    type Message = Message;
    type Timer = ();
    type Durable = Table;

    fn start(_: &NoConfig, table: Table, _: &mut Context<'_, Self>) -> Self {
        Store { table, ..Store::default() }
    }

    fn on_request(&mut self, request: Request<Put>, call: Call, ctx: &mut Context<'_, Self>) {
        if let Request::Update { update: put } = request {
            self.version += 1;
            self.table.insert(put.key, Some(put.value));
            ctx.send(CACHE, Message::Changed { put, version: self.version });
            return ctx.reply(call, Response::UpdateOk);
        }

        if ctx.me() == CACHE && self.table.is_empty() && !self.has_timed_out {
            for key in 'a'..='t' {
                ctx.send(ORIGIN, Message::Get { key });
            }
            ctx.set_timer((), Span::from_secs(1));
        }

        let mut state = self.table.clone();
        state.retain(|_, value| value.is_some());
        ctx.reply(call, Response::ReadOk { state });
    }

    fn on_message(&mut self, _: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        match message {
            Message::Get { key } => {
                ctx.send(CACHE, Message::Got { key, value: self.table.get(&key).copied().flatten() })
            }
            Message::Got { .. } if self.has_timed_out => ctx.note("ignores the reply: its call was dropped"),
            Message::Got { key, value } => _ = self.table.insert(key, value),
            Message::Changed { put, version } if version > self.version => {
                self.version = version;
                self.table.insert(put.key, Some(put.value));
            }
            Message::Changed { .. } => {}
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {
        self.has_timed_out = true;
    }

    fn durable(&self) -> &Table {
        &self.table
    }

    fn inspect_state(&self) -> impl Serialize {
        json!({ "version": self.version })
    }
}

fn put(millis: u32, key: char, value: u32) -> Json {
    let request = json!({ "type": "update", "update": { "key": key, "value": value } });
    json!({ "at": format!("{millis}ms"), "node": "n0", "request": request })
}

/// Returns a read at 500 ms that loads the cache, and a fault that gives its replies this latency.
fn load_slowly(latency: &str) -> (Json, Json) {
    let read = json!({ "at": "500ms", "node": "n1", "request": { "type": "read" } });
    let link = json!({ "from": ["n0"], "to": ["n1"], "latency": { "constant": latency } });
    (read, json!({ "at": "505ms", "for": "10ms", "fault": { "link": link } }))
}

/// Returns the diagram of a run as one line, without the lanes.
fn draw_run(operations: &[Json], faults: &[Json]) -> String {
    let scenario = json!({
        "name": "stale", "nodes": 2, "protocol": { "store": {} }, "settle": "1s",
        "network": { "latency": { "constant": "10ms" } }, "workload": { "convergence": { "time_limit": "3s" } },
        "operations": operations, "faults": faults,
    });
    let text = draw(of::<Store>(), &scenario);
    text.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ")
}

fn draw_late_fill() -> String {
    let (read, delay) = load_slowly("200ms");
    draw_run(&[read, put(600, 'c', 77)], &[delay])
}

/// Draws nine writes at this interval, a restart of n0, and a write whose version n1 has already passed.
fn draw_lost_version(interval_millis: u32) -> String {
    let mut puts: Vec<Json> =
        (1..=9).zip('d'..).map(|(n, key)| put(n * interval_millis, key, 50 + n)).collect();
    puts.push(put(2_000, 'c', 77));
    draw_run(&puts, &[json!({ "at": "1500ms", "for": "100ms", "fault": { "kill": ["n0"] } })])
}

#[test]
fn the_last_change_of_the_wrong_key_is_shown_with_its_causes() {
    let text = draw_late_fill();
    assert!(
        ["0.500 s ● read", "get key c", "got key c", "c 77 → null"].iter().all(|row| text.contains(row)),
        "{text}"
    );
}

#[test]
fn a_message_from_lost_state_is_shown_although_it_serves_another_request() {
    let text = draw_lost_version(100);
    assert!(text.contains("changed put {key l, value 59}, version 9"), "{text}");
}

#[test]
fn a_burst_of_messages_or_requests_is_one_counted_row() {
    let text = draw_late_fill();
    assert!(text.contains("get key * (x19)") && text.contains("got key *, value null (x19)"), "{text}");

    let text = draw_lost_version(0);
    assert!(text.contains("update {key *, value 51..58} → ok (x8)"), "{text}");
}

#[test]
fn a_reply_whose_call_was_dropped_says_so_in_its_own_row() {
    let (read, delay) = load_slowly("2s");
    let outage = json!({ "at": "50ms", "for": "100ms", "fault": { "crash": ["n1"] } });
    let text = draw_run(&[put(100, 'c', 77), read], &[outage, delay]);
    assert!(text.contains("value 77 (sent at 0.510 s, ignored: its call was dropped)"), "{text}");
    assert!(!text.contains("ignores the reply"), "{text}");
}
