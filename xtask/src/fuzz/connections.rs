//! Feeds damaged recordings of connections, in segments of any length, to the readers behind `replay` and the
//! diagrams.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rumormill::NodeId;
use rumormill::id::ClientId;
use rumormill::rng::{Key, Stream};
use rumormill::sim::{Observer as _, PacketHost, TraceEvent};
use rumormill::time::{Span, Time};
use rumormill::workload::{Evidence, ReadOrWrite};
use rumormill_diagram::selection::Focus;
use rumormill_diagram::sequence_diagram::terminal::{DiagramStyle, draw_diagram};
use rumormill_diagram::transcript::Window;
use rumormill_engine::sim::MultiObserver;
use rumormill_node::wire::JsonBody;
use rumormill_programs::packets::{new_timeline, new_transcript};

use super::hostile::one;
use super::targets::Input;

/// Bytes that mean much as a length, a type or a separator.
const TELLING_BYTES: &[u8] = b"\0\x01\x04\x1b\x7f\x80\xc3\xfb\xfc\xfe\xff\r\n$*?'-9";

/// Returns the packets of one of the connections in a fixture, each with the side that sends it. Side 0 is
/// the client.
fn draw_packets(stream: &mut Stream, fixture: &str) -> Vec<(usize, JsonBody)> {
    let lines: Vec<_> = one(stream, &fixture.split("\n\n").collect::<Vec<_>>()).lines().skip(1).collect();
    let mut segments = vec![(0, "tcp_open", Vec::new())];
    for line in &lines {
        let mut data = STANDARD.decode(&line[2..]).expect("a fixture has base64");
        while !data.is_empty() && stream.below(lines.len() as u64 + 3) < 3 {
            let offset = stream.below(data.len() as u64) as usize;
            match stream.below(8) {
                0 => data.truncate(offset),
                1 => data.extend_from_within(offset..),
                2..5 => data[offset] = stream.below(256) as u8,
                _ => data[offset] = *one(stream, TELLING_BYTES),
            }
        }

        let parts = data.chunks(*one(stream, &[3, 40, 9_000, 9_000]));
        segments.extend(parts.map(|part| (usize::from(line.starts_with('<')), "tcp", part.to_vec())));
    }

    segments.push((1, *one(stream, &["tcp_close", "tcp_reset"]), Vec::new()));

    let addresses = ["10.0.0.1:40000", "10.0.1.1:7"];
    let mut next_seq = [0; 2];
    let mut packets = Vec::new();
    for (side, kind, data) in segments {
        next_seq[side] += 1;
        let header = format!(
            "{} > {} seq {} ack {}",
            addresses[side],
            addresses[1 - side],
            next_seq[side],
            next_seq[1 - side] + 1
        );

        let body = format!(
            r#"{{"type":"{kind}:7","base64":"{}","packet_header":"{header}"}}"#,
            STANDARD.encode(data)
        );
        packets.push((side, JsonBody::new(body)));
    }

    if stream.below(4) == 0 {
        let [from, to] = [(); 2].map(|()| stream.below(packets.len() as u64) as usize);
        packets.swap(from, to);
    }
    packets
}

/// Any bytes give a transcript and a diagram that cannot steer a terminal.
pub(super) fn read_damaged(fixture: &str, seed: u64) -> Input {
    let mut stream = Key::new(seed, "fuzz").with(3).stream();
    let mut text = Vec::new();
    let mut transcript = new_transcript(&mut text, Window::ALL);
    let mut timeline = new_timeline();
    let mut observers = MultiObserver(vec![&mut transcript, &mut timeline]);

    let mut now = Time::ZERO;
    let request = JsonBody::new("{}".to_owned());
    observers.see(now, &TraceEvent::Invoke(0, ClientId(0), NodeId(0), &request, ReadOrWrite::Changes));
    let hosts = [PacketHost::Client(ClientId(0)), PacketHost::Node(NodeId(0))];

    for (side, body) in draw_packets(&mut stream, fixture) {
        let sent = now;
        now = now + Span::from_millis(1);
        observers.see(now, &TraceEvent::Packet { src: hosts[side], dst: hosts[1 - side], sent, body: &body });
    }

    transcript.finish().expect("memory takes all");
    let text = String::from_utf8(text).expect("a transcript is text");
    let diagram = draw_diagram(
        &timeline,
        &Focus::new(Some(&Evidence::at(now, Vec::new())), &[]),
        DiagramStyle::default(),
    );
    assert_eq!(text.chars().chain(diagram.chars()).find(|c| c.is_control() && *c != '\n'), None);

    if text.lines().any(|line| line.contains("tcp:7 ") && !line.contains("tcp:7 (sent")) {
        Input::Taken
    } else {
        Input::Refused
    }
}
