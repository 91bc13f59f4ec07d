//! Clients of `kafka` choose some requests by earlier answers, and a repeated run has the same requests.

use expect_test::expect;
use rumormill::run::{explicit, of, read};
use rumormill::sim::{Observer, TraceEvent};
use rumormill::time::Time;
use rumormill::workload::Verdict;
use rumormill_protocols::log::Log;
use support::{choose_cases, choose_size};

/// Requests and answers, one per line.
#[derive(Default)]
struct Dialogue(String);

impl Observer for Dialogue {
    fn see(&mut self, at: Time, record: &TraceEvent<'_>) {
        match record {
            TraceEvent::Invoke(_, client, node, request, _) => {
                self.0 += &format!("{at} {client} asks {node} {}\n", request.body());
            }
            TraceEvent::Response(_, client, node, Ok(answer)) => {
                self.0 += &format!("{at} {client} hears {node} {}\n", answer.body());
            }
            _ => {}
        }
    }
}

#[test]
fn clients_poll_known_keys_commit_offsets_and_end_with_a_complete_read() {
    let protocol = of::<Log>();
    let scenario = r#"{
        "name": "logs", "nodes": 2, "protocol": { "log": {} },
        "workload": { "kafka": { "time_limit": "1s" } }, "settle": "1s",
        "operations": [
            { "at": "1ms", "client": 0, "node": "n0", "request": { "type": "send", "key": "a", "msg": 1 } },
            { "at": "2ms", "client": 0, "node": "n0", "request": { "type": "send", "key": "b", "msg": 1 } },
            { "at": "3ms", "client": 1, "node": "n1", "request": { "type": "poll", "offsets": {} } },
            { "at": "4ms", "client": 1, "node": "n1", "request": { "type": "list_committed_offsets", "keys": ["a"] } },
            { "at": "5ms", "client": 1, "node": "n1", "request": { "type": "poll", "offsets": {} } },
            { "at": "6ms", "client": 1, "node": "n1", "request": { "type": "poll", "offsets": {} } },
            { "at": "7ms", "client": 3, "node": "n1", "request": { "type": "poll", "offsets": {} } }
        ]
    }"#;

    let mut dialogue = Dialogue::default();
    let summary = protocol.run(&read(protocol, "logs", scenario).unwrap(), None, Some(&mut dialogue));
    assert_eq!((summary.verdict, summary.maelstrom), (Verdict::Pass, Verdict::Pass));
    expect![[r#"
        0.001s c0 asks n0 {"type": "send", "key": "a", "msg": 1}
        0.001s c0 hears n0 {"type": "send_ok", "offset": 0}
        0.002s c0 asks n0 {"type": "send", "key": "b", "msg": 1}
        0.002s c0 hears n0 {"type": "send_ok", "offset": 0}
        0.003s c1 asks n1 {"type": "poll", "offsets": {}}
        0.003s c1 hears n1 {"type": "poll_ok", "msgs": {}}
        0.004s c1 asks n1 {"type": "list_committed_offsets", "keys": ["a"]}
        0.004s c1 hears n1 {"type": "list_committed_offsets_ok", "offsets": {}}
        0.005s c1 asks n1 {"type": "poll", "offsets": {"a": 0}}
        0.005s c1 hears n1 {"type": "poll_ok", "msgs": {"a": [[0, 1]]}}
        0.005s c1 asks n1 {"type": "commit_offsets", "offsets": {"a": 0}}
        0.005s c1 hears n1 {"type": "commit_offsets_ok"}
        0.006s c1 asks n1 {"type": "poll", "offsets": {"a": 1}}
        0.006s c1 hears n1 {"type": "poll_ok", "msgs": {}}
        0.007s c3 asks n1 {"type": "poll", "offsets": {}}
        0.007s c3 hears n1 {"type": "poll_ok", "msgs": {}}
        2.000s c4 asks n0 {"type": "poll", "offsets": {"a": 0, "b": 0}}
        2.000s c4 hears n0 {"type": "poll_ok", "msgs": {"a": [[0, 1]], "b": [[0, 1]]}}
        2.000s c4 asks n0 {"type": "commit_offsets", "offsets": {"a": 0, "b": 0}}
        2.000s c4 hears n0 {"type": "commit_offsets_ok"}
        2.000000001s c5 asks n1 {"type": "poll", "offsets": {"a": 0, "b": 0}}
        2.000000001s c5 hears n1 {"type": "poll_ok", "msgs": {"a": [[0, 1]], "b": [[0, 1]]}}
        2.000000001s c5 asks n1 {"type": "commit_offsets", "offsets": {"a": 0, "b": 0}}
        2.000000001s c5 hears n1 {"type": "commit_offsets_ok"}
    "#]]
    .assert_eq(&dialogue.0);
}

#[test]
fn a_run_is_the_same_with_explicit_operations_and_faults() {
    let protocol = of::<Log>();
    for workers in choose_cases(1, ["in_turn", "rotating", "random"]) {
        let scenario = |seed: u64| {
            format!(
                r#"{{ "name": "logs", "seed": {seed}, "nodes": 3, "protocol": {{ "log": {{}} }},
                      "network": {{ "latency": {{ "constant": "20ms" }} }}, "settle": "2s",
                      "workload": {{ "kafka": {{ "rate": 50, "assign": 0.1, "workers": "{workers}" }} }},
                      "nemesis": {{ "kinds": ["pause", "crash"], "interval": "3s" }} }}"#
            )
        };
        for seed in 0..choose_size(1, 5, 50) {
            let drawn = read(protocol, "logs", &scenario(seed)).unwrap();
            let digest = |scenario| protocol.run(scenario, None, None).digest;
            assert_eq!(digest(&drawn), digest(&explicit(protocol, &drawn)), "{workers}, seed {seed}");
        }
    }
}
