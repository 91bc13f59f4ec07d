//! A node that is served on stdin and stdout. `process` runs the program, with the samples of the
//! specification first; `rules` checks each rule of the protocol; `host` checks what the host does for any
//! node; `garbage` compares a node with a model of the rules; `wired` connects two nodes; `messages` checks
//! how messages are serialized.
//!
//! Where possible, the tests use the host without I/O, in which time is a number.
//! Output is parsed here, with serde_json alone.

use rumormill::protocol::gossip::{Config, Gossip};
use rumormill::time::Time;
use rumormill_node::stdio::Stdio;
use serde::de::{Deserialize, Deserializer, MapAccess, Visitor};
use serde_json::value::RawValue;

mod garbage;
mod host;
mod messages;
mod process;
mod rules;
mod wired;

const INIT: &str = r#"{"src": "c0", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n1", "n2", "n3"]}}"#;

const READ: &str = r#"{"type": "read", "msg_id": 9}"#;

/// Creates a gossip node without anti-entropy that waits for its `init`.
fn gossip_without_repair() -> Stdio {
    Stdio::new::<Gossip>(Config { anti_entropy: None, ..Config::default() }, 7)
}

/// Creates the same node, initialised as `n1` of three.
fn started_host() -> Stdio {
    let mut host = gossip_without_repair();
    assert_eq!(send_line(&mut host, INIT, Time::ZERO).len(), 1);
    host
}

/// Returns a line from `c1` to `n1`.
fn from_c1(body: &str) -> String {
    line("c1", body)
}

fn line(src: &str, body: &str) -> String {
    format!(r#"{{"src": "{src}", "dest": "n1", "body": {body}}}"#)
}

/// Gives the node a line at this time, and returns what it writes.
fn send_line(host: &mut Stdio, line: impl AsRef<[u8]>, now: Time) -> Vec<Sent> {
    host.line(line.as_ref(), now);
    take(host)
}

fn take(host: &mut Stdio) -> Vec<Sent> {
    text(host.take_output().lines).split_terminator('\n').map(Sent::read).collect()
}

/// Returns the input, the output, and a mark for each log line on stderr.
fn transcript(host: &mut Stdio, lines: &[String]) -> String {
    let mut log = String::new();
    for line in lines {
        host.line(line.as_bytes(), Time::ZERO);
        let out = host.take_output();
        log += &format!("< {line}\n");
        for line in text(out.lines).split_terminator('\n') {
            Sent::read(line);
            log += &format!("> {line}\n");
        }

        for _ in &out.log {
            log += "! skipped
"
        }
    }
    log
}

fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).expect("what a node writes is UTF-8")
}

/// A parsed output line. Parsing checks the form that each line must have.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Sent {
    src: String,
    dest: String,
    tag: String,
    in_reply_to: Option<u64>,
    msg_id: u64,
    /// The body up to its `msg_id`.
    content: String,
    line: String,
}

impl Sent {
    fn read(line: &str) -> Sent {
        let Object(keys) = serde_json::from_str(line).expect(line);
        let [(_, src), (_, dest), (_, body)] = &keys[..] else { panic!("{line}") };
        assert_eq!([&keys[0].0, &keys[1].0, &keys[2].0], ["src", "dest", "body"], "{line}");
        let Object(keys) = serde_json::from_str(body.get()).expect(line);
        assert_eq!((&*keys[0].0, &*keys[keys.len() - 1].0), ("type", "msg_id"), "{line}");

        let text = |raw: &RawValue| serde_json::from_str::<String>(raw.get()).expect(line);
        let number = |raw: &RawValue| raw.get().parse::<u64>().expect(line);
        Sent {
            src: text(src),
            dest: text(dest),
            tag: text(keys[0].1),
            in_reply_to: keys.iter().find(|(key, _)| key == "in_reply_to").map(|(_, raw)| to_id(raw.get())),
            msg_id: number(keys[keys.len() - 1].1),
            content: body.get().rsplit_once(", \"msg_id\": ").expect(line).0.to_owned(),
            line: line.to_owned(),
        }
    }

    /// Returns the code of an error.
    fn code(&self) -> Option<u64> {
        let number = self.content.strip_prefix("{\"type\": \"error\", \"code\": ")?.split(',').next()?;
        number.parse().ok()
    }
}

/// Returns an id as a number. One that is no such number is hashed.
fn to_id(json: &str) -> u64 {
    json.parse().unwrap_or_else(|_| rumormill_node::base::hash::hash_of(&json))
}

/// The keys and values of an object as written, with repetitions. Other values are refused.
struct Object<'a>(Vec<(String, &'a RawValue)>);

impl<'de> Deserialize<'de> for Object<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Object<'de>, D::Error> {
        struct Pairs;
        impl<'de> Visitor<'de> for Pairs {
            type Value = Object<'de>;
            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("an object")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Object<'de>, A::Error> {
                let mut pairs = Vec::new();
                while let Some(pair) = map.next_entry()? {
                    pairs.push(pair);
                }
                Ok(Object(pairs))
            }
        }

        deserializer.deserialize_map(Pairs)
    }
}
