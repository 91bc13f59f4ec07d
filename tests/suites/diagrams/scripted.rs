//! Diagrams of runs whose events are written by hand.

use expect_test::expect;
use rumormill::id::ClientId;
use rumormill::sim::fault::Fault;
use rumormill::sim::{Cause, Envelope, Observer as _, TraceEvent};
use rumormill::time::Time;
use rumormill::workload::{Evidence, ReadOrWrite};
use rumormill::{NodeId, Value};
use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_diagram::sequence_diagram::terminal::{DiagramStyle, draw_diagram};
use rumormill_node::wire::JsonBody;
use serde_json::{Value as Json, json};

/// A run with a cited write and a wrong read. Times are in milliseconds, and messages take no time.
#[derive(Default)]
struct Script {
    timeline: Timeline,
    now: Time,
    cited: Vec<Json>,
}

impl Script {
    fn at(&mut self, millis: u64) -> &mut Script {
        self.now = Time::from_nanos(millis * 1_000_000);
        self
    }

    fn see(&mut self, event: TraceEvent<'_>) -> &mut Script {
        self.timeline.see(self.now, &event);
        self
    }

    fn log(&mut self, node: u32, line: &str) -> &mut Script {
        self.see(TraceEvent::Log(NodeId(node), line))
    }

    fn deliver(&mut self, src: u32, dst: u32, body: &Json) -> &mut Script {
        let envelope = Envelope { src: NodeId(src), dst: NodeId(dst), sent: self.now };
        self.see(TraceEvent::Deliver(envelope, &JsonBody::new(body.to_string())))
    }

    fn cut(&mut self, src: u32, dst: u32, body: &Json) -> &mut Script {
        let envelope = Envelope { src: NodeId(src), dst: NodeId(dst), sent: self.now };
        self.see(TraceEvent::Drop(envelope, Cause::Cut(0), &JsonBody::new(body.to_string())))
    }

    /// Sends a request, which the evidence cites by `text` and `outcome`.
    fn ask(&mut self, node: u32, request: &Json, [text, outcome]: [&str; 2]) -> &mut Script {
        let operation = self.cited.len();
        self.cited.push(json!({
            "operation": operation, "client": "c0", "node": format!("n{node}"), "final": false, "invoked_ns": self.now.as_nanos(),
            "completed_ns": null, "outcome": "ok", "request_text": text, "outcome_text": outcome,
        }));

        let access = if request["type"] == "read" { ReadOrWrite::Reads } else { ReadOrWrite::Changes };
        self.see(TraceEvent::Invoke(
            operation,
            ClientId(0),
            NodeId(node),
            &JsonBody::new(request.to_string()),
            access,
        ));

        self.see(TraceEvent::Request(operation, ClientId(0), NodeId(node)))
    }

    fn answer(&mut self, node: u32) -> &mut Script {
        let body = JsonBody::new(r#"{"type": "ok"}"#.to_owned());
        self.see(TraceEvent::Response(self.cited.len() - 1, ClientId(0), NodeId(node), Ok(&body)))
    }

    fn write(&mut self, node: u32) -> &mut Script {
        self.ask(node, &json!({ "type": "write", "key": 0, "value": 4 }), ["write key 0 = 4", "ok"])
    }

    fn read(&mut self, node: u32) -> &mut Script {
        self.ask(node, &json!({ "type": "read", "key": 0 }), ["read key 0", "null"])
    }

    /// Takes n0 down for 10 ms with a fault of this kind.
    fn take_down(&mut self, index: usize, kind: &str, loss: Option<&str>) -> &mut Script {
        let fault: Fault = serde_json::from_value(json!({ "at": "0s", "fault": { kind: ["n0"] } })).unwrap();
        self.see(TraceEvent::FaultBegins(index, &fault)).see(TraceEvent::Crash(NodeId(0)));
        if let Some(loss) = loss {
            self.see(TraceEvent::FilesLost(NodeId(0), loss));
        }
        self.at(self.now.as_nanos() / 1_000_000 + 10).see(TraceEvent::FaultEnds(index, &fault));
        self.see(TraceEvent::Start(NodeId(0), index as u32 + 1))
    }

    /// Returns the focus for a violation that is certain now.
    fn focus(&self) -> Focus {
        let last = self.cited.len() - 1;
        let evidence = json!({
            "certain_at_ns": self.now.as_nanos(), "nodes": [self.cited[last]["node"]], "operations": self.cited, "offending": last,
        });
        Focus::new(Some(&serde_json::from_str::<Evidence>(&evidence.to_string()).unwrap()), &[])
    }

    fn draw(&self, focus: &Focus, width: usize, lines: usize) -> String {
        // `expect!` removes the common indentation of all lines.
        // A first line without indentation prevents that.
        format!(
            ".\n{}",
            draw_diagram(&self.timeline, focus, DiagramStyle { width, lines, ..DiagramStyle::default() })
        )
    }
}

/// n0 leads and is cut off. n1 takes over and accepts a write, and n0 still answers a read.
fn change_of_leader() -> (Script, Focus) {
    let mut script = Script::default();
    let mut focus = Focus::default();
    let fault: Fault =
        serde_json::from_str(r#"{ "at": "5s", "fault": { "partition": [["n0"], ["rest"]] } }"#).unwrap();

    for beat in 1..100 {
        let stamp = format!("2024-01-01 12:00:{:02},{:03}", beat / 5, beat % 5 * 200);
        let heartbeat =
            |term| json!({ "type": "append", "commit": 0, "msg_id": beat, "round": beat, "term": term });
        script.at(beat * 200);
        if beat == 25 {
            script.see(TraceEvent::FaultBegins(0, &fault));
        }

        script.log(0, &format!("{stamp} DEBUG heartbeat {beat}"));
        for peer in [1, 2] {
            _ = if beat < 25 {
                script.deliver(0, peer, &heartbeat(1))
            } else {
                script.cut(0, peer, &heartbeat(1))
            };
        }

        script.at(beat * 200 + 50);
        if beat == 32 {
            script.log(1, &format!("{stamp} WARN no leader, taking over in term 2"));
        }

        if beat >= 32 {
            script.log(1, &format!("{stamp} DEBUG heartbeat {beat}")).cut(1, 0, &heartbeat(2)).deliver(
                1,
                2,
                &heartbeat(2),
            );
        }

        script.at(beat * 200 + 100);
        if beat == 50 {
            let entry =
                json!({ "type": "append", "commit": 0, "entries": [{ "key": 0, "value": 4 }], "term": 2 });
            script.write(2).deliver(2, 1, &json!({ "type": "forward", "key": 0, "value": 4 }));
            script
                .cut(1, 0, &entry)
                .deliver(1, 2, &entry)
                .deliver(2, 1, &json!({ "type": "ack", "term": 2 }))
                .answer(1);
        } else if beat == 70 {
            script.read(0).log(0, &format!("{stamp} INFO lease is valid, reading locally")).answer(0);
            focus = script.focus();
            script.log(2, "ERROR too late to matter");
        } else if beat == 80 {
            script.see(TraceEvent::Crash(NodeId(1)));
        }
    }
    (script, focus)
}

#[test]
fn heartbeats_give_way_to_what_is_new() {
    let (script, focus) = change_of_leader();
    expect![[r#"
        .
                   n0    n1    n2  ● client's request  ▪ node's log
           5.00 s  │     │     │  n0 is cut off  (132 messages dropped)
           6.45 s  │     ▪     │  WARN no leader, taking over in term 2
                   │     ▪     │  heartbeat 32..70  (x39, until 14.05 s)
                   │╳────┼────▶│  append commit 0, round 32..70, term 2  (dropped to n0, x39, until 14.05 s)
                   ┆     ┆     ┆  3.65 s later
          10.10 s  │     │     ●  write key 0 = 4
                   │     │◀────┤  forward key 0, value 4
                   │╳────┼────▶│  append commit 0, entries [{key 0, value 4}], term 2  (dropped to n0)
                   │     │◀────┤  ack term 2
                   │     ●     │  write key 0 = 4 → ok
                   ┆     ┆     ┆  4 s later
          14.10 s  ●     │     │  read key 0
                   ▪     │     │  lease is valid, reading locally
                   ●     │     │  read key 0 → null  ✗
                   not shown: 140 messages, 70 log lines
    "#]]
    .assert_eq(&script.draw(&focus, 100, 16));
}

#[test]
fn the_first_heartbeat_of_a_new_leader_keeps_all_its_fields() {
    let (script, focus) = change_of_leader();
    let text = script.draw(&focus, 80, 16);
    assert!(text.contains("append commit 0, round 32..70, term 2") && !text.contains("round 1."), "{text}");
}

#[test]
fn a_short_form_has_the_evidence_and_the_fault() {
    let (script, focus) = change_of_leader();
    expect![[r#"
        .
                   n0     n1     n2
           5.00 s  │      │      │  n0 is cut off  (132 messages dropped)
           6.45 s  │      ▪      │  WARN no leader, taking over in term 2
          10.10 s  │      │      ●  write key 0 = 4
                   │      ●      │  write key 0 = 4 → ok
          14.10 s  ●      │      │  read key 0 → null  ✗
    "#]]
    .assert_eq(&script.draw(&focus, 100, 6));
}

#[test]
fn a_narrow_terminal_gets_a_list() {
    let (script, focus) = change_of_leader();
    expect![[r#"
        .
           5.00 s  n0 is cut off  (132 messages dropped)
           6.45 s  n1 ▪ WARN no leader, taking over
                     in term 2
                   n1 ▪ heartbeat 32..70  (x39,
                     until 14.05 s)
          10.10 s  n2 ● write key 0 = 4
                   n2 → n1: forward key 0, value 4
                   n1 → n0, n2: append commit 0,
                     entries [{key 0, value 4}],
                     term 2  (dropped to n0)
                   n2 → n1: ack term 2
                   n1 ● write key 0 = 4 → ok
          14.10 s  n0 ● read key 0
                   n0 ▪ lease is valid, reading locally
                   n0 ● read key 0 → null  ✗
                   not shown: 218 messages, 70 log lines
    "#]]
    .assert_eq(&script.draw(&focus, 48, 16));
}

#[test]
fn a_small_number_is_a_value_only_after_its_write_and_where_values_stand() {
    let mut script = Script::default();
    let packet = |text: &str| json!({ "type": "tcp:6379", "text": text, "packet_header": "" });
    for offset in 1..9 {
        script.at(offset * offset * 10).deliver(1, 0, &packet(&format!("ACK {offset}")));
    }

    script.at(1_000).ask(0, &json!({ "type": "add", "element": 4 }), ["add 4", "ok"]).answer(0);
    script.at(4_000).deliver(0, 1, &packet("*2\r\n$4\r\nSADD\r\n$1\r\n4\r\n"));
    script.at(8_000).deliver(1, 0, &packet("ACK 4"));
    script.at(9_000).ask(1, &json!({ "type": "read" }), ["read", "lacks 4"]).answer(1);

    let text = script.draw(&script.focus(), 100, 4);
    assert!(text.contains("SADD 4") && !text.contains("ACK"), "{text}");
}

#[test]
fn a_minute_of_probes_does_not_hide_the_one_packet_that_differs() {
    let mut script = Script::default();
    script.at(1).write(0).answer(0);
    for second in 1..60 {
        for (src, dst) in [(0, 1), (1, 0), (0, 2), (2, 0), (1, 2), (2, 1)] {
            let text = format!("GET /probe?at={second} HTTP/1.1\r\nHost: n{dst}\r\n\r\n");
            script.at(second * 1_000).deliver(
                src,
                dst,
                &json!({ "type": "tcp:80", "text": text, "packet_header": "" }),
            );
            script.deliver(dst, src, &json!({ "type": "tcp_ack:80", "packet_header": "" }));
        }
        if second == 30 {
            script.at(30_500).deliver(
                1,
                0,
                &json!({ "type": "udp:7", "base64": "AAFyZXNldAD/", "packet_header": "" }),
            );
        }
    }

    script.at(60_000).read(0).answer(0);
    expect![[r#"
        .
                    n0     n1     n2
           0.001 s  ●      │      │  write key 0 = 4 → ok
           1.000 s  ├─────▶│      │  GET /probe?at=1..59  (x59, until 59.000 s)
                    │◀─────┤      │  GET /probe?at=1..59  (x59, until 59.000 s)
                    ├────────────▶│  GET /probe?at=1..59  (x59, until 59.000 s)
                    │◀────────────┤  GET /probe?at=1..59  (x59, until 59.000 s)
                    ┆      ┆      ┆  29.5 s later
          30.500 s  │◀─────┤      │  udp:7 9 bytes, "reset", 0x00ff
                    ┆      ┆      ┆  29.5 s later
          60.000 s  ●      │      │  read key 0 → null  ✗
                    not shown: 472 messages
    "#]]
    .assert_eq(&script.draw(&script.focus(), 100, 12));
}

#[test]
fn a_long_run_keeps_a_bounded_part_of_its_traffic() {
    let fill = |script: &mut Script| {
        let filler = json!({ "type": "filler", "data": "x".repeat(10_000) });
        script.at(1).write(0).deliver(0, 1, &json!({ "type": "early" })).answer(0);
        for millis in 2..2_000 {
            script.at(millis).deliver(1, 2, &filler);
        }
        script.at(3_000).read(2).log(2, "the last word").answer(2);
    };

    let mut first = Script::default();
    fill(&mut first);
    let focus = first.focus();
    let text = first.draw(&first.focus(), 200, 12);
    assert!(!first.timeline.is_complete() && text.contains("too long") && text.contains('✗'), "{text}");

    let mut second = Script { timeline: Timeline::focused(&focus), ..Script::default() };
    fill(&mut second);
    let text = second.draw(&focus, 200, 12);
    assert!(
        second.timeline.is_complete() && text.contains("early") && text.contains("the last word"),
        "{text}"
    );
}

#[test]
fn a_flood_has_a_row_even_if_nothing_ties_it_to_the_failure() {
    let mut script = Script::default();
    script.at(1).write(0).answer(0);
    for number in 0..150 {
        script.at(2).deliver(1, 2, &json!({ "type": "chatter", "number": 100 + number }));
    }
    for millis in 3..20 {
        script.at(millis).write(0).answer(0);
    }
    script.at(20).read(0).answer(0);

    let text = script.draw(&script.focus(), 100, 14);
    assert!(text.contains("chatter"), "{text}");
}

#[test]
fn a_rare_line_between_the_cited_operations_outranks_their_routine() {
    let mut script = Script::default();
    script.at(1_000).write(0);
    for step in ["prepare", "promise", "accept", "accepted", "commit", "done"] {
        for peer in [1, 2] {
            script.deliver(0, peer, &json!({ "type": step, "key": 0, "value": 4, "peer": peer }));
            script.log(peer, &format!("DEBUG got {step} {peer}"));
        }
    }

    script.answer(0).at(5_000).log(1, "compacted up to index 7").at(9_000).read(1).answer(1);
    let text = script.draw(&script.focus(), 100, 10);
    assert!(text.contains("compacted"), "{text}");
}

#[test]
fn of_many_crashes_those_near_the_write_are_shown() {
    let mut script = Script::default();
    script.at(1_000).write(0).answer(0);
    script.at(1_010).take_down(0, "kill", None).at(1_100).take_down(
        1,
        "crash",
        Some("9 unsynced bytes of log"),
    );

    for index in 2..12 {
        script.at(1_000 + 300 * index as u64).take_down(
            index,
            "crash",
            (index % 2 == 0).then_some("the creation of pid"),
        );
    }

    script.see(TraceEvent::Crash(NodeId(0))).see(TraceEvent::Pause(NodeId(0)));
    script.see(TraceEvent::Start(NodeId(0), 13)).at(15_000).read(0).answer(0);
    expect![[r#"
        .
                   n0
           1.00 s  ●  write key 0 = 4 → ok
           1.10 s  ┴  n0 crashes, loses 9 unsynced bytes of log, and restarts at 1.11 s
           1.60 s  ┴  n0 crashes, loses the creation of pid, and restarts at 1.61 s
           3.40 s  ┴  n0 crashes, loses the creation of pid, and restarts at 3.41 s
           4.00 s  ┴  n0 crashes, loses the creation of pid, and restarts at 4.01 s
          15.00 s  ●  read key 0 → null  ✗
    "#]]
    .assert_eq(&script.draw(&script.focus(), 100, 7));

    assert!(
        !script.draw(&script.focus(), 100, 60).contains("paused"),
        "a node that is down cannot be paused"
    );
}

#[test]
fn a_loss_of_data_outranks_nearer_kills_and_rare_lines() {
    let mut script = Script::default();
    script.at(1_000).write(0).answer(0);
    for (index, word) in ["one", "two", "three", "four", "five", "six"].into_iter().enumerate() {
        script.at(1_100 + 100 * index as u64).take_down(index, "kill", None);
        script.log(0, &format!("something rare has happened in part {word}"));
    }
    script.at(6_000).take_down(6, "crash", Some("9 unsynced bytes of log")).at(15_000).read(0).answer(0);
    let text = script.draw(&script.focus(), 100, 5);
    assert!(text.contains("n0 crashes, loses 9 unsynced bytes of log"), "{text}");
}

#[test]
fn a_node_that_goes_down_during_a_pause_restarts_after_it() {
    let mut script = Script::default();
    let node = NodeId(0);
    script.at(1_000).write(0).answer(0).at(1_100).see(TraceEvent::Pause(node));
    script.at(1_200).see(TraceEvent::Crash(node)).see(TraceEvent::FilesLost(node, &"x".repeat(60)));
    script
        .at(1_300)
        .see(TraceEvent::Resume(node))
        .see(TraceEvent::Start(node, 1))
        .at(2_000)
        .read(0)
        .answer(0);

    for width in 70..90 {
        let text = script.draw(&script.focus(), width, 12);
        let loss = text.split_once("crashes").unwrap().1;
        assert!(!loss.contains("and resumes") && !loss.contains(" ,"), "{text}");
    }
}

#[test]
fn what_every_start_of_a_server_logs_is_left_out() {
    let log_banner = |script: &mut Script| {
        for line in [
            "Server 1.2 is starting",
            "WARNING no password",
            "No plugins",
            "Heap of 9 MB",
            "Listening",
            "Ready",
        ] {
            script.log(0, line);
        }
    };

    let mut script = Script::default();
    log_banner(script.see(TraceEvent::Start(NodeId(0), 0)));
    script.at(1_000).write(0).answer(0);
    log_banner(script.at(2_000).take_down(0, "crash", None));
    script.log(0, "Loaded 0 keys").at(3_000).read(0).answer(0);
    expect![[r#"
        .
                  n0  ● client's request  ▪ node's log
          1.00 s  ●  write key 0 = 4 → ok
          2.00 s  ┴  n0 crashes, and restarts at 2.01 s
          2.01 s  ▪  Loaded 0 keys
          3.00 s  ●  read key 0 → null  ✗
                  not shown: 12 log lines
    "#]]
    .assert_eq(&script.draw(&script.focus(), 100, 16));
}

#[test]
fn lines_that_the_report_quotes_are_left_out() {
    let mut script = Script::default();
    script.read(0).log(0, "about to read").log(0, "  KeyError: 0").answer(0);
    let text = script.draw(&script.focus().without_lines(&["  KeyError: 0".to_owned()]), 100, 10);
    assert!(text.contains("about to read") && !text.contains("KeyError"), "{text}");
}

#[test]
fn a_message_to_its_own_sender_has_no_arrow() {
    let mut script = Script::default();
    script.deliver(0, 0, &json!({ "type": "note", "message": 3 }));
    assert!(script.draw(&Focus::with_values(None, [Value::from(3)]), 100, 12).contains("↺  note 3"));
}

#[test]
fn a_packet_is_without_a_value_only_if_none_of_its_records_has_it() {
    let draw = |elements: std::ops::Range<u32>| {
        let mut script = Script::default();
        let text: String =
            elements.map(|element| format!("{}\n", json!({ "op": "insert", "element": element }))).collect();
        script.at(1).ask(0, &json!({ "type": "add", "element": 79 }), ["add 79", "ok"]).answer(0);
        script.at(100).deliver(0, 1, &json!({ "type": "tcp:80", "text": text, "packet_header": "" }));

        // A label shows only the start of a long string.
        script.at(50_000).deliver(
            0,
            2,
            &json!({ "type": "dump", "data": format!("{} 79", "x".repeat(100)) }),
        );

        script.draw(&Focus::with_values(None, [Value::from(79)]), 200, 50)
    };

    let with = draw(60..90);
    let without = draw(60..79);
    assert!(with.contains("insert 79, part 20 of 30") && !with.contains("without 79"), "{with}");
    assert!(without.contains("dump") && without.matches("without 79").count() == 1, "{without}");
}

#[test]
fn encoded_data_is_not_said_to_lack_a_value() {
    let mut script = Script::default();
    script.at(1).ask(0, &json!({ "type": "add", "element": 79 }), ["add 79", "ok"]).answer(0);
    script.at(100).deliver(0, 1, &json!({ "type": "packet", "bytes": "Tw==" }));
    let text = script.draw(&Focus::with_values(None, [Value::from(79)]), 200, 50);
    assert!(text.contains("packet") && !text.contains("without 79"), "{text}");
}

#[test]
fn an_identifier_ties_events_to_their_request() {
    let mut script = Script::default();
    let other = JsonBody::new(json!({ "type": "write", "key": 9, "value": 9 }).to_string());
    for operation in 10..20 {
        script.at(operation as u64).see(TraceEvent::Invoke(
            operation,
            ClientId(1),
            NodeId(2),
            &other,
            ReadOrWrite::Changes,
        ));
        script
            .see(TraceEvent::Request(operation, ClientId(1), NodeId(2)))
            .log(2, &format!("n2.{operation} begins"));
    }

    script.at(1_000).write(0).deliver(0, 1, &json!({ "type": "prepare", "id": "n0.40" })).answer(0);
    script.at(1_500).log(1, "forgetting n0.40").at(1_600).log(1, "WARN n2.14 timed out");
    script.at(2_000).read(1).log(1, "kv: got read key=0 from c0").answer(1);
    let text = script.draw(&script.focus(), 100, 4);
    assert!(text.contains("forgetting n0.40") && !text.contains("n2.14"), "{text}");

    let text = script.draw(&script.focus(), 100, 6);
    assert!(!text.contains("got read"), "{text}");
}

#[test]
fn the_repeat_that_causes_a_rare_line_has_its_own_row() {
    let mut script = Script::default();
    script.at(1).write(0).answer(0);
    for term in 1..10 {
        script.at(term * 100).deliver(1, 0, &json!({ "type": "elect", "term": term }));
    }
    script.log(0, "granted the vote").at(1_000).read(1).answer(1);
    let text = script.draw(&script.focus(), 100, 5);
    assert!(text.contains("elect term 9") && text.contains("granted"), "{text}");
}

#[test]
fn requests_that_are_not_cited_have_the_same_wording() {
    let mut script = Script::default();
    let body = |value: u32| json!({ "type": "write", "key": 0, "value": value });
    let other = JsonBody::new(body(3).to_string());
    script.see(TraceEvent::Invoke(9, ClientId(0), NodeId(0), &other, ReadOrWrite::Changes));
    script.at(1).write(0).answer(0).at(2).read(1).answer(1);
    script.cited[0]["request"] = body(4);
    let text = script.draw(&script.focus(), 100, 10);
    assert!(text.contains("write key 0 = 3"), "{text}");
}

#[test]
fn a_response_that_outlives_its_node_stands_after_the_crash() {
    let mut script = Script::default();
    script.at(1_000).write(0).at(1_002).see(TraceEvent::Crash(NodeId(0))).at(1_003).answer(0);
    script.at(2_000).read(1).answer(1);
    let text = script.draw(&script.focus(), 100, 10);
    assert!(text.split_once("n0 crashes").unwrap().1.contains("write key 0 = 4 → ok"), "{text}");
}

#[test]
fn a_client_that_resumes_writes_late_in_a_binary_protocol() {
    let mut script = Script::default();
    let fault: Fault =
        serde_json::from_value(json!({ "at": "0s", "fault": { "pause_clients": ["n2"] } })).unwrap();
    let packet = |data: &str| json!({ "type": "tcp:2380", "base64": data, "packet_header": "" });
    script.at(1_000).write(2).at(1_100).see(TraceEvent::FaultBegins(0, &fault));
    for beat in 12..30 {
        script.at(beat * 100).deliver(1, 2, &packet("AAECAw=="));
    }

    script.at(3_000).see(TraceEvent::FaultEnds(0, &fault));
    // The strings "counter" and "13", each after its length.
    script.at(3_002).deliver(2, 1, &packet("Cgdjb3VudGVyEgIxMxI=")).answer(2).at(4_000).read(1).answer(1);
    let text = script.draw(&script.focus(), 100, 6);
    assert!(text.contains("\"counter 13\""), "{text}");
}

#[test]
fn a_hang_shows_its_first_request_and_the_waiting_threads() {
    let mut script = Script::default();
    let node = NodeId(1);
    let body = JsonBody::new(json!({ "type": "write", "key": 7, "value": 8 }).to_string());
    for operation in 10..30 {
        script.at(100 * operation as u64).see(TraceEvent::Invoke(
            operation,
            ClientId(1),
            node,
            &body,
            ReadOrWrite::Changes,
        ));
        script.see(TraceEvent::TimedOut(operation, ClientId(1), node));
    }

    let focus = script.at(4_000).read(1).at(9_000).see(TraceEvent::TimedOut(0, ClientId(0), node)).focus();
    let since = Some(Time::from_nanos(1_001_000_000));
    script.at(9_500).see(TraceEvent::Wait { node, waiter: "2 threads", awaited: "a lock", since });
    let text = script.draw(&focus, 100, 5);
    assert!(text.contains("1.000 s") && text.contains("2 threads waiting for a lock"), "{text}");
}

#[test]
fn a_line_during_a_request_at_time_0_is_no_part_of_the_start() {
    let mut script = Script::default();
    script
        .see(TraceEvent::Start(NodeId(0), 0))
        .log(0, "starting")
        .read(0)
        .log(0, "using the cache")
        .answer(0);
    let text = script.draw(&script.focus(), 100, 12);
    assert!(text.contains("using the cache") && !text.contains("starting"), "{text}");
}

#[test]
fn one_drop_does_not_get_the_count_of_the_copies_that_arrive() {
    let mut script = Script::default();
    let beat = json!({ "type": "beat" });
    script.at(1).write(0).answer(0).at(1_000).deliver(0, 1, &beat).cut(0, 2, &beat);
    for second in 2..20 {
        script.at(1_000 * second).deliver(0, 1, &beat).deliver(0, 2, &beat);
    }
    script.at(20_000).read(2).answer(2);
    let text = script.draw(&script.focus(), 100, 50);
    assert!(text.contains("beat  (dropped to n2)\n"), "{text}");
}

#[test]
fn the_outcome_of_a_flow_follows_all_its_requests() {
    let mut script = Script::default();
    let flow = json!({
        "type": "POST /carts, GET /total", "method": "POST", "path": "/carts", "body": "a long list of things to buy",
        "then": [{ "type": "GET /total", "method": "GET", "path": "/total" }],
    });

    script
        .ask(0, &flow, ["POST /carts a long list of things to..", "200 7"])
        .at(5)
        .log(0, "adding up")
        .answer(0);

    let text = script.draw(&script.focus(), 200, 12);
    assert!(text.contains("to buy, then GET /total → 200 7"), "{text}");
}
