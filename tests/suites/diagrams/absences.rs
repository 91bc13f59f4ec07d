//! Diagrams of what has not happened. Each row is also compared with the events of its run.

use std::collections::BTreeMap;

use expect_test::expect;
use rumormill::NodeId;
use rumormill::node::{Call, Context, Invariants, Node};
use rumormill::run::{Protocol, of, read};
use rumormill::time::Span;
use rumormill::workload::convergence::{Convergence, Request, Response, Update};
use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_diagram::sequence_diagram::terminal::{DiagramStyle, draw_diagram};
use rumormill_protocols::counter::GCounter;
use rumormill_protocols::swim::Swim;
use rumormill_search::passing_runs::run_with_timeline;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use super::truth::{Facts, check_row};

const OWNER: NodeId = NodeId(0);
const POLL: Span = Span::from_secs(1);

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
struct Put {
    key: u8,
    value: u8,
}

impl Update for Put {}

#[derive(Clone, Copy, Debug, Hash, Serialize, Deserialize)]
struct Record {
    key: u8,
    value: u8,
    version: u32,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Poll { after: u32 },
    Delta { records: Vec<Record> },
    Push { bytes: Vec<u8>, version: u32 },
    Refused,
}

#[derive(Clone, Copy, Debug, Default, Hash, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Mistake {
    /// A delta has the four lowest keys, and not the four lowest versions.
    #[default]
    CutsByKey,
    /// The owner refuses all polls once it has two keys.
    Refuses,
    /// It does that, and the replica polls again at once.
    RetriesAtOnce,
    /// The owner also announces each version, and the replica panics if it misses one.
    ExpectsOrder,
}

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize)]
struct Config {
    mistake: Mistake,
}

/// A table that is written at n0, which n1 polls.
#[derive(Default)]
struct Table {
    records: BTreeMap<u8, Record>,
    version: u32,
    is_refused: bool,
}

impl Node for Table {
    type Workload = Convergence<Put, Vec<(u8, u8)>>;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(_: &Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        if ctx.me() != OWNER {
            ctx.set_timer((), POLL);
        }
        Table::default()
    }

    fn on_request(&mut self, request: Request<Put>, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Update { update: Put { key, value } } = request else {
            let state = self.records.values().map(|record| (record.key, record.value)).collect();
            return ctx.reply(call, Response::ReadOk { state });
        };

        self.version += 1;
        self.records.insert(key, Record { key, value, version: self.version });
        if ctx.config().mistake == Mistake::ExpectsOrder {
            ctx.send(NodeId(1), Message::Push { bytes: [0, 200].repeat(20), version: self.version });
        }
        ctx.reply(call, Response::UpdateOk);
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        let mistake = ctx.config().mistake;
        match message {
            Message::Poll { .. } if mistake != Mistake::CutsByKey && self.version >= 2 => {
                ctx.send(from, Message::Refused)
            }
            Message::Poll { after } => {
                let newer = self.records.values().filter(|record| record.version > after);
                ctx.send(from, Message::Delta { records: newer.take(4).copied().collect() });
            }
            Message::Delta { records } => {
                for record in records {
                    self.version = self.version.max(record.version);
                    self.records.insert(record.key, record);
                }
            }
            Message::Push { version, .. } => {
                self.version += 1;
                assert_eq!(self.version, version);
            }
            Message::Refused => {
                self.is_refused = true;
                if mistake == Mistake::RetriesAtOnce {
                    ctx.send(from, Message::Poll { after: self.version });
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        ctx.send(OWNER, Message::Poll { after: self.version });
        ctx.set_timer((), POLL);
    }

    fn inspect_state(&self) -> impl Serialize {
        json!({ "version": self.version, "is_refused": self.is_refused })
    }

    fn invariants() -> Invariants<Self> {
        Invariants::<Self>::new().eventually("served", |view| view.nodes().all(|(_, node)| !node.is_refused))
    }
}

/// Returns a scenario with these writes, each as its time in milliseconds, its key and its value.
fn with_puts(mistake: &str, puts: impl IntoIterator<Item = [u32; 3]>) -> Json {
    let mut operations = Vec::new();
    for [millis, key, value] in puts {
        let request = json!({ "type": "update", "update": { "key": key, "value": value } });
        operations
            .push(json!({ "at": format!("{millis}ms"), "client": 0, "node": "n0", "request": request }));
    }
    json!({
        "name": "absence", "nodes": 2, "protocol": { "table": { "mistake": mistake } }, "settle": "6s",
        "workload": { "convergence": { "time_limit": "4s" } }, "operations": operations,
    })
}

/// Returns the sentence of a failure with its diagram.
pub(super) fn draw(protocol: &dyn Protocol, scenario: &Json) -> String {
    let scenario = read(protocol, "a test's scenario", &scenario.to_string()).unwrap();
    let mut facts = Facts::default();
    let summary = protocol.run(&scenario, None, Some(&mut facts));
    let focus = Focus::new(summary.evidence(), &summary.problems);
    let mut timeline = Timeline::focused(&focus);
    run_with_timeline(protocol, &scenario, &mut timeline);

    for row in timeline.select(&focus, 38).rows.iter().filter(|row| !row.is_offending) {
        check_row(row, &facts).unwrap_or_else(|why| panic!("{why}\n{row}"));
    }
    format!("{}\n{}", summary.problems[0].text, draw_diagram(&timeline, &focus, DiagramStyle::default()))
}

/// Draws a run of nine writes, of which the second delta skips one. The first write has this value.
fn draw_cut_delta(first_value: u32) -> String {
    let early = [[100, 20, first_value], [200, 21, 61], [300, 22, 62], [400, 23, 63]];
    let late = [[1_100, 30, 70], [1_200, 39, 79], [1_300, 33, 73], [1_400, 34, 74], [1_500, 31, 71]];
    draw(of::<Table>(), &with_puts("cuts_by_key", early.into_iter().chain(late)))
}

#[test]
fn a_missing_update_is_shown_with_the_delta_that_has_skipped_it() {
    expect![[r#"
        the replicas do not converge: in the end n1 has 8 elements without [39,79], but n0 has 9 elements with [39,79]. Nodes had `settle` (6 s)
                   n0  n1
           1.00 s  │◀──┤  poll after 0
                   ├──▶│  delta records [3 more, {key 23, value 63, version 4}]  ⇒ version 0 → 4
           1.20 s  ●   │  update {key 39, value 79} → ok  ⇒ version 5 → 6
           2.00 s  │◀──┤  poll after 4
                   ├──▶│  delta records [1 more, {key 31, value 71, version 9}, 2 more]  (without [39, 79])
                   │   │    ⇒ version 4 → 9
           3.00 s  │◀──┤  poll after 9  (x7, until 9.00 s)
                   ┆   ┆  7 s later
          10.00 s  ●   │  read → 9 elements with [39,79]
                   │◀──┤  poll after 9  (keeps repeating)
                   ├──▶│  delta records []  (keeps repeating)
                   │   ●  read → 8 elements without [39,79]  ✗
                   not shown: 8 requests, 7 messages, 10 timers
    "#]].assert_eq(&draw_cut_delta(60));
}

#[test]
fn a_value_that_equals_a_count_in_the_sentence_is_not_followed() {
    assert_eq!(draw_cut_delta(8), draw_cut_delta(60));
}

#[test]
fn a_cluster_without_progress_shows_its_last_change_and_one_round() {
    expect![[r#"
        the invariant "served" does not hold at the end of the run, at 10.00 s. Nodes had `settle` (6 s)
                    n0     n1
           0.500 s  ●      │  c0: update {key 20, value 60} → ok  ⇒ version 0 → 1
           1.000 s  │◀─────┤  poll after 0
                    ├─────▶│  delta records [{key 20, value 60, version 1}]  ⇒ version 0 → 1
           1.500 s  ●      │  c0: update {key 21, value 61} → ok  ⇒ version 1 → 2
           2.000 s  │◀─────┤  poll after 1  (x8, until 9.000 s)
                    ├─────▶│  refused  ⇒ is_refused false → true
                    ┆      ┆  8 s later
          10.000 s  ●      │  c0: read → [[20, 60], [21, 61]]
                    │◀─────┤  poll after 1  (keeps repeating)
                    ├─────▶│  refused  (keeps repeating)
                    │      ●  c1: read → [[20, 60]]
                    │      │  invariant broken  ✗
                    not shown: 7 messages, 10 timers
    "#]]
    .assert_eq(&draw(of::<Table>(), &with_puts("refuses", [[500, 20, 60], [1_500, 21, 61]])));
}

#[test]
fn a_livelock_shows_how_it_began_and_names_its_message() {
    expect![[r#"
        livelock: the nodes answer each other without end. At 2.00 s, one exchange has had 141 messages, mostly `refused`, without a timer or a request. It repeats the same messages. Look for nodes that forward what is not new, or miss that a reconciliation is done. If they are meant to be that busy, write "max_events": 200000000 in the scenario
                   n0     n1
          0.500 s  ●      │  update {key 20, value 60} → ok  ⇒ version 0 → 1
          1.000 s  │◀─────┤  poll after 0
                   ├─────▶│  delta records [{key 20, value 60, version 1}]  ⇒ version 0 → 1
          1.500 s  ●      │  update {key 21, value 61} → ok  ⇒ version 1 → 2
          2.000 s  │◀─────┤  poll after 1
                   ├─────▶│  refused  (keeps repeating)  ⇒ is_refused false → true
                   ├─────▶│  refused  (keeps repeating)
                   │◀─────┤  poll after 1  (keeps repeating)
                   ◦      │  livelock  ✗
                   not shown: 137 messages, 2 timers
    "#]]
        .assert_eq(&draw(of::<Table>(), &with_puts("retries_at_once", [[500, 20, 60], [1_500, 21, 61]])));
}

#[test]
fn a_panic_shows_the_message_that_never_arrived_and_sums_up_the_load() {
    let mut scenario = with_puts("expects_order", (1..=30).map(|number| [10 * number, number, 100 + number]));
    scenario["deviations"] =
        json!([{ "delay": { "from": "n0", "to": "n1", "at": "290ms", "until": "900ms" } }]);
    let text = draw(of::<Table>(), &scenario);
    let (_, diagram) = text.split_once('\n').unwrap();
    expect![[r#"
        .
                   n0  n1
          0.010 s  ●   │  update {key 1..27, value 101..127} → ok  (x27, until 0.270 s)
          0.270 s  ├──▶│  push bytes [40 bytes #0x25f2], version 27  ⇒ version 26 → 27
          0.280 s  ●   │  update {key 28, value 128} → ok  ⇒ version 27 → 28
                   ├──▶│  push bytes [40 bytes #0x25f2], version 28  ⇒ version 27 → 28
          0.290 s  ●   │  update {key 29, value 129}  ⇒ version 28 → 29
                   │   │  a message from n0 to n1 is delayed
                   ●   │  update {key 29, value 129} → ok
          0.300 s  ●   │  update {key 30, value 130} → ok  ⇒ version 29 → 30
                   ├──▶│  push bytes [40 bytes #0x25f2], version 30
                   ├──╳│  push bytes [40 bytes #0x25f2], version 29  (still in flight at the end,
                   │   │    overtaken, sent at 0.290 s)
                   │   ┴  n1 panics  ✗
                   not shown: 26 messages
    "#]]
    .assert_eq(&format!(".\n{diagram}"));
}

#[test]
fn a_missing_member_shows_its_removal_and_the_last_contacts() {
    let scenario = json!({
        "name": "split", "nodes": 3, "protocol": { "swim": { "suspicion": 1, "reconnect": null } }, "operations": [],
        "workload": { "membership": { "time_limit": "12s" } },
        "faults": [{ "at": "2s", "for": "10s", "fault": { "partition": [["n0"], ["rest"]] } }],
    });
    expect![[r#"
        n2 does not list n0, although it can reach that node. Nodes had `settle` (10 s) and another 120 s
                   n0  n1  n2
           1.04 s  │   ├──▶│  ping number 2..3, incarnation 1, news []  (x2, until 2.04 s)
           1.56 s  │◀──┤   │  ack number 2, incarnation 1, news []
           1.77 s  │◀──────┤  ping number 2, incarnation 1, news []
                   ├──────▶│  ack number 2, incarnation 1, news []
           2.00 s  │   │   │  n0 is cut off until 12.00 s  (13 messages dropped)
           3.54 s  │   ├──▶│  ping_for number 4, member n0, news []
           3.56 s  ◦   │   │  suspected peer n2
           3.77 s  │   │◀──┤  ping number 5, incarnation 1, news [{node n0, status suspect,
                   │   │   │    incarnation 1, by n2}]
           4.56 s  ◦   │   │  suspected peer n1
                   ├──────╳│  ping number 5, incarnation 1, news [1 more, {node n2, status suspect,
                   │   │   │    incarnation 1, by n0}]  (dropped)
           5.06 s  ├──╳│   │  ping_for number 5, member n2, news [1 more, {node n2, status suspect,
                   │   │   │    incarnation 1, by n0}]  (dropped)
           5.54 s  │   ├──▶│  ping_for number 7, member n0, news [{node n0, status suspect,
                   │   │   │    incarnation 1, by n2}]
                   │╳──────┤  ping number 7, incarnation 1, news [{node n0, status suspect,
                   │   │   │    incarnation 1, by n2}]  (dropped)
           5.56 s  ◦   │   │  removed peer n2
           5.77 s  │   ◦   ◦  removed peer n0
           6.56 s  ◦   │   │  removed peer n1
           7.04 s  │   ├──▶│  ping number 9, incarnation 1, news [{node n0, status dead, incarnation 1,
                   │   │   │    by n1}]
           7.77 s  │   │◀──┤  ping number 10, incarnation 1, news [{node n0, status dead, incarnation 1,
                   │   │   │    by n2}]
                   │   ├──▶│  ack number 10, incarnation 1, news [{node n0, status dead, incarnation 1,
                   │   │   │    by n1}]
           8.04 s  │   ├──▶│  ping number 10, incarnation 1, news [{node n0, status dead, incarnation 1,
                   │   │   │    by n1}]
           8.77 s  │   │◀──┤  ping number 11..23, incarnation 1, news []  (x13, until 20.77 s)
                   │   ├──▶│  ack number 11..23, incarnation 1, news []  (x13, until 20.77 s)
           9.04 s  │   ├──▶│  ping number 11..22, incarnation 1, news []  (x12, until 20.04 s)
                   │   │◀──┤  ack number 11..22, incarnation 1, news []  (x12, until 20.04 s)
          21.04 s  │   ├──▶│  ping number 23, incarnation 1, news []  (keeps repeating)
                   │   │◀──┤  ack number 23, incarnation 1, news []  (keeps repeating)
          21.77 s  │   │◀──┤  ping number 24, incarnation 1, news []  (keeps repeating)
                   │   ├──▶│  ack number 24, incarnation 1, news []  (keeps repeating)
          22.00 s  │   │   ●  members → lacks n0  ✗
                   not shown: 33 messages, 5 events, 60 timers
    "#]]
    .assert_eq(&draw(of::<Swim>(), &scenario));
}

#[test]
fn a_wrong_sum_of_many_is_shown_with_the_last_messages_that_the_node_has_missed() {
    let scenario = json!({
        "name": "sum", "nodes": 2, "protocol": { "g-counter": { "anti_entropy": null } }, "settle": "2s",
        "network": { "latency": "5ms", "loss": 0.3 },
        "workload": { "g-counter": { "rate": 20.0, "time_limit": "5s" } },
    });
    let diagram = draw(of::<GCounter>(), &scenario);
    assert!(diagram.contains("up 37, down 0  (lost)"), "{diagram}");
}
