//! Diagrams show the writes on byte streams, not their segments. The events are written by hand.

use expect_test::expect;
use rumormill::NodeId;
use rumormill::sim::{Cause, Envelope, Observer as _, TraceEvent};
use rumormill::time::Time;
use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_node::wire::JsonBody;
use serde_json::json;

const WRITER: NodeId = NodeId(0);
const READER: NodeId = NodeId(1);

/// One stream. Times are in milliseconds.
#[derive(Default)]
struct Stream(Timeline);

fn to_time(millis: u64) -> Time {
    Time::from_nanos(millis * 1_000_000)
}

fn to_segment(sent: u64, seq: u64, text: &str) -> (Envelope, JsonBody) {
    let header = format!("40000 80 {seq} 1 0 0 0");
    let body = json!({ "type": "stream:data", "text": text, "packet_header": header });
    (Envelope { src: WRITER, dst: READER, sent: to_time(sent) }, JsonBody::new(body.to_string()))
}

impl Stream {
    fn deliver(&mut self, [sent, at]: [u64; 2], seq: u64, text: &str) -> &mut Stream {
        let (envelope, body) = to_segment(sent, seq, text);
        self.0.see(to_time(at), &TraceEvent::Deliver(envelope, &body));
        self
    }

    fn drop(&mut self, [sent, at]: [u64; 2], seq: u64, text: &str, cause: Cause) -> &mut Stream {
        let (envelope, body) = to_segment(sent, seq, text);
        self.0.see(to_time(at), &TraceEvent::Drop(envelope, cause, &body));
        self
    }

    fn log(&mut self, at: u64, line: &str) -> &mut Stream {
        self.0.see(to_time(at), &TraceEvent::Log(READER, line));
        self
    }

    /// Returns all rows that any diagram could have.
    fn list_rows(&self) -> String {
        self.0.select(&Focus::default(), 100).rows.iter().map(|row| format!("{} {row}\n", row.at)).collect()
    }
}

#[test]
fn writes_are_whole_and_in_their_order_however_their_segments_arrive() {
    let mut stream = Stream::default();
    stream.deliver([2, 3], 12, "QUIT now").deliver([1, 4], 11, "llo there").deliver([1, 5], 10, "SAY he");
    stream.deliver([1, 6], 11, "llo there");
    expect![[r#"
        0.005s SAY hello there
        0.005s QUIT now
    "#]]
    .assert_eq(&stream.list_rows());
}

#[test]
fn a_write_waits_for_a_lost_one() {
    let mut stream = Stream::default();
    stream.drop([1, 2], 10, "SAY he", Cause::Loss).drop([1, 2], 11, "llo", Cause::Loss);
    stream.deliver([3, 4], 12, "QUIT now");
    expect![[r#"
        0.002s SAY hello  (lost)
    "#]]
    .assert_eq(&stream.list_rows());

    stream.deliver([200, 201], 10, "SAY he").deliver([202, 203], 11, "llo");
    expect![[r#"
        0.002s SAY hello  (lost)
        0.203s SAY hello
        0.203s QUIT now
    "#]]
    .assert_eq(&stream.list_rows());
}

#[test]
fn a_part_is_shown_if_the_reader_acts_before_the_rest_arrives() {
    let mut stream = Stream::default();
    stream.deliver([1, 2], 10, "SAY he").log(2, "bad request").deliver([1, 3], 11, "llo");
    expect![[r#"
        0.002s SAY he  (arrives in parts: 6 of 9 bytes)
        0.002s bad request
        0.003s SAY hello  (arrives in parts: 9 of 9 bytes)
    "#]]
    .assert_eq(&stream.list_rows());
}

#[test]
fn a_part_is_shown_if_the_run_ends_before_the_rest_arrives() {
    let mut stream = Stream::default();
    stream.deliver([1, 2], 10, "SAY he").drop([1, 2], 11, "llo", Cause::UnderWay);
    expect![[r#"
        0.002s SAY he  (arrives in parts: 6 of 9 bytes)
    "#]]
    .assert_eq(&stream.list_rows());
}
