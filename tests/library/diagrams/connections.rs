//! What `replay` makes of the bytes on a connection. Those of PostgreSQL and MariaDB were recorded with real
//! servers and drivers.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use expect_test::{expect, expect_file};
use rumormill::NodeId;
use rumormill::sim::{Cause, Envelope, Observer as _, TraceEvent};
use rumormill::time::Time;
use rumormill_diagram::transcript::Window;
use rumormill_node::wire::JsonBody;
use rumormill_programs::packets::new_transcript;
use support::root;

const CLIENT: usize = 0;
const SERVER: usize = 1;

/// Numbers the segments of one connection. Its port says nothing about its protocol.
pub(super) struct Connection {
    client_port: usize,
    next_seq: [u64; 2],
}

impl Connection {
    pub(super) fn new(number: usize) -> Connection {
        Connection { client_port: 40_000 + number, next_seq: [0; 2] }
    }

    pub(super) fn packet(&mut self, kind: &str, sender: usize, data: &[u8]) -> JsonBody {
        let ends = [format!("10.0.0.1:{}", self.client_port), "10.0.1.1:7".to_owned()];
        self.next_seq[sender] += 1;
        let header = format!("{} > {} seq {} ack 0", ends[sender], ends[1 - sender], self.next_seq[sender]);
        JsonBody::new(format!(
            r#"{{"type":"{kind}:7","base64":"{}","packet_header":"{header}"}}"#,
            STANDARD.encode(data)
        ))
    }
}

/// Returns the messages in a transcript of these packets. A packet with a cause is dropped.
fn transcribe(packets: &[(JsonBody, Option<Cause>)]) -> String {
    let mut text = Vec::new();
    let mut transcript = new_transcript(&mut text, Window::ALL);
    let envelope = Envelope { src: NodeId(0), dst: NodeId(1), sent: Time::ZERO };
    for (body, cause) in packets {
        let event = cause
            .map_or(TraceEvent::Deliver(envelope, body), |cause| TraceEvent::Drop(envelope, cause, body));
        transcript.see(Time::ZERO, &event);
    }

    transcript.finish().unwrap();

    let text = String::from_utf8(text).unwrap();
    let messages = text.lines().filter_map(|line| line.rsplit_once(" (sent")?.0.split_once(":7 "));
    messages.map(|(_, messages)| messages.replace("; ", "\n") + "\n").collect()
}

/// Reads the connections of a fixture, in segments of at most `max_bytes`.
fn read_fixture(name: &str, max_bytes: usize) -> String {
    let file =
        std::fs::read_to_string(root().join(format!("tests/fixtures/connections/{name}.txt"))).unwrap();
    let mut text = String::new();
    for paragraph in file.split("\n\n") {
        let (title, lines) = paragraph.split_once('\n').unwrap();
        let mut connection = Connection::new(0);
        let mut packets = vec![(connection.packet("tcp_open", CLIENT, b""), None)];
        for line in lines.lines() {
            let sender = if line.starts_with('>') { CLIENT } else { SERVER };
            let data = STANDARD.decode(&line[2..]).unwrap();
            packets.extend(data.chunks(max_bytes).map(|part| (connection.packet("tcp", sender, part), None)));
        }

        packets.push((connection.packet("tcp_close", SERVER, b""), None));
        text += &format!("{title}\n{}", transcribe(&packets));
    }
    text
}

#[test]
#[ignore = "slow without the optimiser"]
fn statements_and_results_are_read_however_their_bytes_are_split() {
    for name in ["postgres", "mysql", "redis", "http"] {
        let whole = read_fixture(name, usize::MAX);
        expect_file![root().join(format!("tests/fixtures/connections/{name}.expected"))].assert_eq(&whole);
        for max_bytes in [1, 2, 3, 7, 50] {
            assert_eq!(read_fixture(name, max_bytes), whole, "{name} in segments of {max_bytes} bytes");
        }
    }
}

#[test]
fn a_dropped_statement_has_its_text_and_holds_later_ones_back() {
    let mut connection = Connection::new(0);
    let first = connection.packet("tcp", CLIENT, b"Q\0\0\0\x0abegin\0");
    let second = connection.packet("tcp", CLIENT, b"Q\0\0\0\x0bcommit\0");
    let packets = [(first.clone(), Some(Cause::Loss)), (second.clone(), None), (first, None), (second, None)];
    expect![[r#"
        begin
        begin
        commit
    "#]]
    .assert_eq(&transcribe(&packets));
}
