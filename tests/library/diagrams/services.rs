//! Diagrams that follow requests through an application to its database. The events are written by hand, or
//! drawn at random.

use proptest::prelude::*;
use rumormill::NodeId;
use rumormill::id::ClientId;
use rumormill::sim::{Envelope, Observer as _, PacketHost, TraceEvent};
use rumormill::time::Time;
use rumormill::workload::{Evidence, ReadOrWrite};
use rumormill_diagram::selection::{Focus, Row, Shape, Timeline};
use rumormill_node::wire::JsonBody;
use rumormill_programs::packets::new_timeline;
use serde_json::json;

use super::connections::Connection;

const APP: NodeId = NodeId(0);
const DB: NodeId = NodeId(1);
const WORKER: NodeId = NodeId(2);

enum Event {
    Invoke(usize, String),
    Outcome(usize),
    /// Data on the connection with this number. Side 0 is the caller.
    Data {
        connection: usize,
        ends: [PacketHost; 2],
        side: usize,
        data: Vec<u8>,
    },
    Log(NodeId),
    Crash(NodeId),
    Restart(NodeId),
}

/// Events with their times in milliseconds. A packet takes one.
#[derive(Default)]
struct Run {
    events: Vec<(u64, Event)>,
    requests: Vec<[u64; 2]>,
}

fn to_time(millis: u64) -> Time {
    Time::from_nanos(millis * 1_000_000)
}

/// Returns a frame of PostgreSQL's protocol.
fn frame(tag: u8, body: &[u8]) -> Vec<u8> {
    [&[tag][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}

impl Run {
    fn call(&mut self, connection: usize, ends: [PacketHost; 2], times: [u64; 2], data: [Vec<u8>; 2]) {
        for (side, data) in data.into_iter().enumerate() {
            self.events.push((times[side], Event::Data { connection, ends, side, data }));
        }
    }

    /// Adds an operation that lasts from `start` to `end`.
    fn operation(&mut self, [start, end]: [u64; 2], text: &str, data: Option<[String; 2]>) {
        let index = self.requests.len();
        self.requests.push([start, end]);
        self.events.push((start, Event::Invoke(index, text.to_owned())));
        if let Some(data) = data {
            let ends = [PacketHost::Client(ClientId(index as u32)), PacketHost::Node(APP)];
            self.call(100 + index, ends, [start + 1, end], data.map(String::into_bytes));
        }
        self.events.push((end, Event::Outcome(index)));
    }

    /// Adds a statement, and its result: one value, or none. `status` is `T` within a transaction, and else
    /// `I`.
    fn query(
        &mut self,
        caller: NodeId,
        connection: usize,
        times: [u64; 2],
        [statement, value]: [&str; 2],
        status: u8,
    ) {
        let row = frame(b'D', &[&[0, 1, 0, 0, 0, value.len() as u8], value.as_bytes()].concat());
        let result =
            [if value.is_empty() { Vec::new() } else { row }, frame(b'C', b"DONE\0"), frame(b'Z', &[status])];
        let data = [frame(b'Q', format!("{statement}\0").as_bytes()), result.concat()];
        self.call(connection, [caller, DB].map(PacketHost::Node), times, data);
    }

    /// Adds a request of HTTP that makes these statements one after the other, each with its connection, its
    /// value and its status.
    fn post(&mut self, start: u64, path: &str, statements: &[(usize, &str, &str, u8)]) {
        let data = [format!("POST {path} HTTP/1.1\r\n\r\n"), "HTTP/1.1 204 Done\r\n\r\n".to_owned()];
        self.operation([start, start + 2 + 2 * statements.len() as u64], path, Some(data));
        for ((connection, statement, value, status), at) in statements.iter().zip((start + 2..).step_by(2)) {
            self.query(APP, *connection, [at, at + 1], [statement, value], *status);
        }
    }

    fn observe(&mut self) -> Timeline {
        let mut timeline = new_timeline();
        let mut connections: Vec<Connection> = (0..200).map(Connection::new).collect();
        self.events.sort_by_key(|(at, _)| *at);
        for (at, event) in &self.events {
            let mut see = |event: TraceEvent<'_>| timeline.see(to_time(*at), &event);
            let body = |text: &str| JsonBody::new(json!({ "type": text }).to_string());
            let client = |index: &usize| ClientId(*index as u32);
            match event {
                Event::Invoke(index, text) => {
                    see(TraceEvent::Invoke(*index, client(index), APP, &body(text), ReadOrWrite::Changes))
                }
                Event::Outcome(index) => {
                    see(TraceEvent::Response(*index, client(index), APP, Ok(&body(&format!("@{at}")))))
                }
                Event::Log(node) => see(TraceEvent::Log(*node, &format!("ERROR @{at}"))),
                Event::Crash(node) => see(TraceEvent::Crash(*node)),
                Event::Restart(node) => see(TraceEvent::Start(*node, 1)),
                Event::Data { connection, ends, side, data } => {
                    let body = &connections[*connection].packet("tcp", *side, data);
                    let sent = to_time(at - 1);
                    see(match (ends[*side], ends[1 - side]) {
                        (PacketHost::Node(src), PacketHost::Node(dst)) => {
                            TraceEvent::Deliver(Envelope { src, dst, sent }, body)
                        }
                        (src, dst) => TraceEvent::Packet { src, dst, sent, body },
                    });
                }
            }
        }
        timeline
    }

    /// Returns the rows for a check that fails at 10 s, and cites these requests.
    fn select(&mut self, cited: &[usize], max_rows: usize) -> Vec<Row> {
        let cite = |index: &usize| {
            let [start, end] = self.requests[*index];
            json!({
                "operation": index, "client": format!("c{index}"), "node": "n0", "final": false, "outcome": "ok",
                "invoked_ns": start * 1_000_000, "completed_ns": end * 1_000_000, "request_text": format!("@{start}"), "outcome_text": format!("@{end}"),
            })
        };

        let evidence = json!({ "certain_at_ns": 10_000_000_000_u64, "nodes": [], "operations": cited.iter().map(cite).collect::<Vec<_>>() });
        let evidence: Evidence = serde_json::from_str(&evidence.to_string()).unwrap();
        self.observe().select(&Focus::new(Some(&evidence), &[]).with_kind("check: c"), max_rows).rows
    }

    #[track_caller]
    fn assert_shows(&mut self, cited: &[usize], shown: &[&str], hidden: &[&str]) {
        let text: String = self.select(cited, 20).iter().map(|row| format!("{row}\n")).collect();
        let mut rest = text.as_str();
        for row in shown {
            rest =
                rest.split_once(row).unwrap_or_else(|| panic!("`{row}` is missing or too early:\n{text}")).1;
        }
        assert!(!hidden.iter().any(|row| text.contains(row)), "{text}");
    }

    /// Returns a run with twenty harmless requests, as in a failure that is not shrunk.
    fn with_noise() -> Run {
        let mut run = Run::default();
        for index in 0..20 {
            run.post(
                100 * index + 10,
                &format!("/noise/x{index}"),
                &[(9, &format!("insert into noise values ('x{index}')"), "", b'I')],
            );
        }
        run
    }
}

#[test]
fn a_check_that_cites_nothing_gets_the_two_requests_that_race() {
    let mut run = Run::with_noise();
    for connection in [0, 1] {
        run.post(
            550,
            "/take",
            &[
                (connection, "select n from stock", "5", b'I'),
                (connection, "update stock set n = 4", "", b'I'),
            ],
        );
    }

    run.assert_shows(
        &[],
        &["A: select n from stock → 5", "B: select n from stock → 5", "A: update", "B: update"],
        &["noise"],
    );
}

#[test]
fn a_pooled_connection_passes_its_transaction_on() {
    let mut run = Run::with_noise();
    run.post(150, "/leak", &[(0, "begin", "", b'T')]);
    run.post(550, "/put", &[(0, "insert into t values (7)", "", b'T')]);
    run.post(950, "/undo", &[(0, "rollback", "", b'I')]);
    run.assert_shows(
        &[21],
        &["A: begin", "B: insert into t values (7) → ok  (in the transaction of A)", "C: rollback"],
        &["noise"],
    );
}

#[test]
fn a_statement_on_another_connection_is_outside_the_transaction() {
    let mut run = Run::default();
    run.post(
        50,
        "/put",
        &[(0, "begin", "", b'T'), (1, "delete from t", "", b'I'), (0, "rollback", "", b'I')],
    );
    run.assert_shows(&[0], &["delete from t → ok  (on another connection, outside the transaction)"], &[]);
}

#[test]
fn a_job_is_followed_to_its_worker_among_idle_polls() {
    let mut run = Run::with_noise();
    run.post(550, "/jobs/job7", &[(0, "insert into jobs values ('job7')", "", b'I')]);
    for at in (80..3_000).step_by(100) {
        run.query(
            WORKER,
            1,
            [at, at + 1],
            ["select id from jobs", if at == 580 { "job7" } else { "" }],
            b'I',
        );
    }

    run.query(WORKER, 1, [582, 583], ["delete from jobs", ""], b'I');
    run.events.extend([(590, Event::Crash(WORKER)), (600, Event::Restart(WORKER))]);
    run.assert_shows(
        &[20],
        &["insert into jobs", "→ 'job7'  (in the background)", "delete from jobs", "n2 crashes", "select id"],
        &["noise"],
    );

    assert!(run.select(&[20], 20).len() < 12);
}

#[test]
fn of_many_faults_those_are_shown_that_hit_the_request() {
    let mut run = Run::default();
    run.post(550, "/put", &[(0, "insert into t values (7)", "", b'I')]);
    for at in (500..600).step_by(10) {
        run.events.extend([(at, Event::Crash(WORKER)), (at + 5, Event::Restart(WORKER))]);
    }
    run.events.push((900, Event::Crash(DB)));
    run.assert_shows(&[0], &["insert into t", "n1 crashes"], &["n2 crashes"]);
}

#[test]
fn a_long_statement_keeps_its_condition_and_its_result() {
    let columns =
        (0..30).map(|index| format!(r#""shop_item"."column{index}""#)).collect::<Vec<_>>().join(", ");
    let mut run = Run::default();
    run.post(
        50,
        "/buy",
        &[(
            0,
            &format!(
                r#"/* a view */ SELECT {columns} FROM "shop_item" WHERE "shop_item"."id" = 3 FOR UPDATE"#
            ),
            "8",
            b'I',
        )],
    );

    run.assert_shows(&[0], &["SELECT .. FROM shop_item WHERE id = 3 FOR UPDATE → 8"], &[]);
}

#[test]
fn a_write_is_shown_with_its_condition_behind_a_setting_and_a_long_value() {
    let statement = format!("SET NAMES utf8; UPDATE t SET doc = '{}' WHERE version = 3", "x".repeat(3_000));
    let mut run = Run::default();
    run.post(50, "/save", &[(0, &statement, "", b'I')]);
    run.assert_shows(&[0], &["UPDATE t SET doc", "WHERE version = 3"], &[]);
}

#[test]
fn lines_about_different_requests_are_not_folded() {
    let mut timeline = new_timeline();
    for index in 0..8 {
        let request = JsonBody::new(json!({ "type": "order", "key": format!("order-{index}") }).to_string());
        let now = to_time(100 * index as u64);
        timeline.see(now, &TraceEvent::Invoke(index, ClientId(0), APP, &request, ReadOrWrite::Changes));
        timeline.see(now, &TraceEvent::Log(APP, &format!("claims order-{index}")));
    }
    let rows = timeline.select(&Focus::default(), 60).rows;
    assert_eq!(rows.iter().filter(|row| row.label.head.starts_with("claims")).count(), 8, "{rows:#?}");
}

#[test]
fn only_the_first_confirmation_of_a_subscription_is_its_reply() {
    let encode = |marker: char, words: &str| {
        let items: String = words.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
        format!("{marker}{}\r\n{items}", words.split(' ').count())
    };
    for marker in ['*', '>'] {
        let commands =
            ["SUBSCRIBE a b", "UNSUBSCRIBE", "SADD ids x", "INCR count"].map(|text| encode('*', text));
        let confirmations = ["subscribe a 1", "subscribe b 2", "unsubscribe b 1", "unsubscribe a 0"]
            .map(|text| encode(marker, text));
        let replies = confirmations.concat() + "-WRONGTYPE\r\n:1\r\n";

        let mut run = Run::default();
        run.post(10, "/put", &[]);
        let data = [commands.concat(), replies].map(String::into_bytes);
        run.call(0, [APP, DB].map(PacketHost::Node), [12, 12], data);
        run.assert_shows(&[0], &["SADD ids x → WRONGTYPE", "INCR count → 1"], &[]);
    }
}

#[test]
fn no_command_of_a_shown_packet_is_left_out_silently() {
    let commands = "*3\r\n$4\r\nSADD\r\n$3\r\nids\r\n$1\r\nx\r\n*2\r\n$6\r\nSELECT\r\n$1\r\n1\r\n";
    let mut run = Run::default();
    run.post(10, "/put", &[]);
    let data = [commands, ":1\r\n+OK\r\n"].map(|text| text.as_bytes().to_vec());
    run.call(0, [APP, DB].map(PacketHost::Node), [12, 12], data);
    run.assert_shows(&[0], &["SADD ids x → 1  (the packet also has: SELECT 1)"], &[]);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    /// Each text has the time of its event after an `@`, so the rows can be compared with the run.
    #[test]
    #[ignore = "slow without the optimiser"]
    fn no_diagram_changes_the_order_of_events(
        requests in prop::collection::vec((1..30_u64, prop::collection::vec(1..5_u64, 0..4)), 1..5),
        others in prop::collection::vec((1..50_u64, 0..2_u32, any::<bool>()), 0..5),
        has_packets in any::<bool>(),
        max_rows in 0..50_usize,
    ) {
        let mut run = Run::default();
        for (at, node, is_crash) in others {
            let node = NodeId(node);
            run.events.extend(if is_crash { vec![(at, Event::Crash(node)), (at + 60, Event::Restart(node))] } else { vec![(at, Event::Log(node))] });
        }
        for (index, (start, durations)) in requests.iter().enumerate() {
            let mut at = start + 2;
            for end in durations {
                let end = at + end;
                run.query(APP, index, [at, end], [&format!("update @{at}"), &format!("@{end}")], b'I');
                at = end + 1;
            }
            run.operation([*start, at], &format!("@{start}"), has_packets.then(|| [format!("@{}", start + 1), format!("@{at}")]));
        }

        let mut rows = run.select(&[0], max_rows);
        rows.retain(|row| row.shape != Shape::Gap);
        prop_assert!(rows.is_sorted_by_key(|row| row.at) && rows.iter().any(|row| row.operation == Some(0)), "{rows:#?}");
        for (index, row) in rows.iter().enumerate() {
            let label = row.label.to_string();
            let times = label.split('@').skip(1).map(|rest| rest.split(|c: char| !c.is_ascii_digit()).next().unwrap());
            let times: Vec<u64> = times.map(|digits| digits.parse().unwrap()).collect();
            let Some(last) = times.last() else { continue };
            // The last message of a node before its crash stands where it is sent, and says so.
            let lead = u64::from(row.remark.contains("arrives at"));
            prop_assert!(times.iter().any(|time| to_time(time - lead) == row.at), "{row:?}");
            // An answer in the row of its request has left before the next row.
            let departure = last - u64::from(has_packets && matches!(row.shape, Shape::Arrows(_)));
            prop_assert!(rows.get(index + 1).is_none_or(|next| to_time(departure) <= next.at), "{row:?} in {rows:#?}");
        }
    }
}
