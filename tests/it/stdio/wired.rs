//! Two connected nodes exchange values, repair losses, and do not send messages forever.

use std::collections::VecDeque;

use rumormill::protocol::gossip::{Config, Gossip};
use rumormill::time::{Span, Time};
use rumormill_node::stdio::{LONGEST_LINE, Stdio};

use super::{READ, Sent, send_line, take};

/// Connects `n1` and `n2` with each other. Messages to clients are returned.
struct Pair {
    hosts: [Stdio; 2],
    now: Time,
    /// Number of lines, and the longest of them.
    delivered: usize,
    longest: usize,
}

impl Pair {
    fn new(config: &Config) -> Pair {
        let mut pair = Pair {
            hosts: [1, 2].map(|seed| Stdio::new::<Gossip>(config.clone(), seed)),
            now: Time::ZERO,
            delivered: 0,
            longest: 0,
        };

        for name in ["n1", "n2"] {
            let init = format!(
                r#"{{"src": "c0", "dest": "{name}", "body": {{"type": "init", "msg_id": 1, "node_id": "{name}", "node_ids": ["n1", "n2"]}}}}"#
            );
            assert_eq!(pair.deliver(init, |_| false).len(), 1);
        }
        pair
    }

    /// Delivers a line and all that follow from it, except lost ones. Returns the messages to clients.
    fn deliver(&mut self, line: String, lost: impl Fn(&Sent) -> bool) -> Vec<Sent> {
        let mut to_clients = Vec::new();
        let mut in_flight = VecDeque::new();
        let to = usize::from(line.contains(r#""dest": "n2""#));
        in_flight.push_back((to, line));

        while let Some((to, line)) = in_flight.pop_front() {
            for sent in send_line(&mut self.hosts[to], &line, self.now) {
                match &*sent.dest {
                    "n1" | "n2" if lost(&sent) => {}
                    "n1" => in_flight.push_back((0, sent.line)),
                    "n2" => in_flight.push_back((1, sent.line)),
                    _ => to_clients.push(sent),
                }
            }

            self.delivered += 1;
            self.longest = self.longest.max(line.len());
            assert!(self.delivered < 10_000, "two nodes talk for ever");
        }
        to_clients
    }

    /// Advances the time to the next timer, and delivers the messages that it causes.
    fn tick(&mut self) {
        self.now = self.hosts.iter().filter_map(Stdio::next_timer).min().expect("a timer is set");
        for at in 0..2 {
            self.hosts[at].fire(self.now);
            for sent in take(&mut self.hosts[at]) {
                assert_eq!(self.deliver(sent.line, |_| false), [], "no client asked");
            }
        }
    }

    fn ask(&mut self, name: &str, body: &str) -> String {
        self.ask_with_loss(name, body, |_| false)
    }

    fn ask_with_loss(&mut self, name: &str, body: &str, lost: impl Fn(&Sent) -> bool) -> String {
        let mut to_clients =
            self.deliver(format!(r#"{{"src": "c1", "dest": "{name}", "body": {body}}}"#), lost);
        assert_eq!(to_clients.len(), 1, "one answer to one question");
        to_clients.remove(0).content
    }
}

#[test]
fn two_served_nodes_gossip_and_repair_losses() {
    let mut pair = Pair::new(&Config::default());
    pair.ask("n1", r#"{"type": "broadcast", "message": "told", "msg_id": 2}"#);
    assert_eq!(pair.ask("n2", READ), r#"{"type": "read_ok", "messages": ["told"], "in_reply_to": 9"#);

    pair.ask_with_loss("n1", r#"{"type": "broadcast", "message": {"a": 1e400}, "msg_id": 3}"#, |sent| {
        sent.tag == "rumor"
    });

    pair.ask_with_loss("n2", r#"{"type": "broadcast", "message": null, "msg_id": 3}"#, |sent| {
        sent.tag == "rumor"
    });

    assert_eq!(pair.ask("n2", READ), r#"{"type": "read_ok", "messages": ["told", null], "in_reply_to": 9"#);
    while pair.now < Time::ZERO + Span::from_secs(1) {
        pair.tick();
    }

    assert_eq!(
        pair.ask("n1", READ),
        r#"{"type": "read_ok", "messages": ["told", {"a": 1e400}, null], "in_reply_to": 9"#
    );

    assert_eq!(
        pair.ask("n2", READ),
        r#"{"type": "read_ok", "messages": ["told", null, {"a": 1e400}], "in_reply_to": 9"#
    );

    let delivered = pair.delivered;
    for _ in 0..10 {
        pair.tick();
    }

    assert_eq!(pair.delivered - delivered, 10, "equal nodes have nothing to say but their sums");
}

#[test]
fn errors_between_nodes_are_not_answered() {
    for body in [
        r#"{"type": "no such type", "msg_id": 1}"#,
        r#"{"type": "error", "msg_id": 1, "code": 10, "text": "?"}"#,
        r#"{"type": "error", "msg_id": 1}"#,
        r#"{"type": "read_ok", "messages": [], "msg_id": 1, "in_reply_to": 1}"#,
        r#"{"type": "read_ok", "messages": [], "msg_id": 1}"#,
        r#"{"type": "rumor", "msg_id": 1}"#,
        r#"{"type": "rumor", "msg_id": 1, "in_reply_to": null}"#,
        r#"{"type": "init", "msg_id": 1}"#,
        r#"{"type": "read", "msg_id": 1}"#,
        r#"{"type": "differ", "of": 1, "buckets": [0], "have": [7, 8], "msg_id": 1}"#,
        r#"{"type": "digest", "sums": [7], "msg_id": 1}"#,
        r#"{"msg_id": 1}"#,
    ] {
        let mut pair = Pair::new(&Config { anti_entropy: None, ..Config::default() });
        pair.ask("n1", r#"{"type": "broadcast", "message": 1, "msg_id": 2}"#);
        let delivered = pair.delivered;
        for (src, dest) in [("n2", "n1"), ("n1", "n2")] {
            let line = format!(r#"{{"src": "{src}", "dest": "{dest}", "body": {body}}}"#);
            assert_eq!(pair.deliver(line, |_| false), [], "{body}");
        }

        assert!(pair.delivered - delivered <= 2 * 4, "{body} makes {} lines", pair.delivered - delivered);
    }
}

/// A line above the maximum length is skipped, so a large difference must be sent in several messages.
#[test]
fn large_differences_are_sent_in_lines_of_valid_length() {
    let mut pair = Pair::new(&Config { fanout: 0, ..Config::default() });
    for number in 0..3 {
        let value = format!("\"{number}{}\"", "x".repeat(LONGEST_LINE / 2));
        pair.ask("n1", &format!(r#"{{"type": "broadcast", "message": {value}, "msg_id": 2}}"#));
    }

    pair.ask("n2", READ);
    for _ in 0..20 {
        pair.tick();
    }

    assert!(pair.longest <= LONGEST_LINE, "a line of {} bytes", pair.longest);
    assert_eq!(pair.ask("n1", READ), pair.ask("n2", READ));
}
