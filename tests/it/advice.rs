//! The rows `cause` and `cure`, and the remarks on what the simulator does on purpose.

use rumormill::node::{Call, Context, Node};
use rumormill::rng::Key;
use rumormill::run::{of, read};
use rumormill::sim::{Observer as _, TraceEvent};
use rumormill::time::Time;
use rumormill::workload::broadcast::{Broadcast, Request, Response};
use rumormill::{NodeId, Value};
use rumormill_diagram::selection::{Focus, Timeline};
use rumormill_engine::node::service::{Service, Services};
use rumormill_node::wire::JsonBody;
use rumormill_search::advice::list_advice;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use support::{CommandOutput, TRACING, Workspace, assert_says, skip_without};

#[derive(Clone, Debug, Default, Hash, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default)]
struct Config {
    /// The code with which peers refuse gossip.
    error: Option<u64>,
    ignores_gossip: bool,
    never_replies: bool,
    /// Whether a node greets its peers at its start, which they do not support.
    says_hello: bool,
    sends_twice: bool,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Message {
    Gossip {
        value: Value,
    },
    Hello,
    /// The type `error` is reserved.
    #[serde(rename = "Error")]
    Error {
        code: u64,
    },
}

/// Sends each value to its peers, and never retries.
struct Beginner(Vec<Value>);

impl Node for Beginner {
    type Workload = Broadcast;
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Durable = ();

    fn start(config: &Config, (): (), ctx: &mut Context<'_, Self>) -> Self {
        if config.says_hello {
            for peer in ctx.peers() {
                ctx.send(peer, Message::Hello);
            }
        }
        Beginner(Vec::new())
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let Request::Broadcast { message } = request else {
            return ctx.reply(call, Response::ReadOk { messages: self.0.iter().cloned().collect() });
        };

        for peer in ctx.peers() {
            for _ in 0..=u8::from(ctx.config().sends_twice) {
                ctx.send(peer, Message::Gossip { value: message.clone() });
            }
        }
        self.0.push(message);
        if !ctx.config().never_replies {
            ctx.reply(call, Response::BroadcastOk);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, ctx: &mut Context<'_, Self>) {
        if matches!(message, Message::Hello) {
            ctx.send(from, Message::Error { code: 10 });
        }

        let Message::Gossip { value } = message else { return };
        if let Some(code) = ctx.config().error {
            ctx.send(from, Message::Error { code });
        } else if !ctx.config().ignores_gossip {
            self.0.push(value);
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

/// Returns the rows of the diagram and of the advice, for a run with one value and these faults.
fn explain(config: &Json, faults: &[Json]) -> String {
    let faults: Vec<_> =
        faults.iter().map(|fault| json!({ "at": "500ms", "for": "1s", "fault": fault })).collect();
    let file = json!({
        "name": "x", "nodes": 2, "protocol": { "x": config }, "network": { "latency": "10ms" }, "faults": faults,
        "workload": { "broadcast": { "time_limit": "2s" } },
        "operations": [{ "at": "1s", "node": "n0", "request": { "type": "broadcast", "message": 7 } }],
    });
    let scenario = read(of::<Beginner>(), "x", &file.to_string()).unwrap();
    let mut timeline = Timeline::default();
    let summary = of::<Beginner>().run(&scenario, None, Some(&mut timeline));

    let rows = timeline.select(&Focus::new(summary.evidence(), &summary.problems), 30).rows;
    let advice = list_advice(&timeline, &summary).into_iter().map(|(label, text)| format!("{label}: {text}"));
    rows.iter().map(ToString::to_string).chain(advice).collect::<Vec<_>>().join("\n")
}

#[test]
fn the_usual_mistakes_of_a_rust_node_have_a_cause() {
    for (config, cause) in [
        (json!({ "error": 10 }), "cause: n1 answers `gossip` with error 10"),
        (json!({ "ignores_gossip": true }), "cause: `gossip` arrives at n1 with 7"),
        (json!({ "never_replies": true }), "cause: no `broadcast` of a client is answered"),
    ] {
        let text = explain(&config, &[]);
        assert!(text.contains(cause) && text.contains("cure: "), "{text}");
    }
}

#[test]
fn ordinary_errors_and_the_effects_of_faults_are_no_cause() {
    for code in [11, 13, 22, 1000] {
        let text = explain(&json!({ "error": code }), &[]);
        assert!(!text.contains("`gossip` with"), "{text}");
    }
    for config in [json!({}), json!({ "never_replies": true })] {
        let text = explain(&config, &[json!({ "partition": "isolate-one" })]);
        assert!(!text.contains("cause"), "{text}");
    }
}

#[test]
fn an_error_before_the_cited_requests_is_no_cause_if_a_fault_may_be() {
    let text = explain(&json!({ "says_hello": true, "ignores_gossip": true }), &[]);
    assert!(text.contains("answers `hello` with error 10"), "{text}");

    let text = explain(&json!({ "says_hello": true }), &[json!({ "partition": "isolate-one" })]);
    assert!(text.contains('✗') && !text.contains("cause"), "{text}");
}

#[test]
fn a_row_says_what_the_network_has_done_to_a_message() {
    let config = json!({ "ignores_gossip": true });
    let text = explain(&config, &[json!({ "link": { "duplicate": 1.0 } })]);
    assert!(text.contains("duplicated by the network"), "{text}");

    let text = explain(&config, &[json!({ "kill": ["n1"] })]);
    assert!(text.contains("queued during the kill"), "{text}");

    let text = explain(&json!({ "ignores_gossip": true, "sends_twice": true }), &[]);
    assert!(!text.contains("duplicated"), "{text}");
}

#[test]
fn an_answer_is_stale_if_lin_kv_gives_another() {
    let write = r#"{"type": "write", "key": "k", "value": 3}"#;
    for service in [Service::SeqKv, Service::LwwKv] {
        let mut stale_count = 0;
        for seed in 0..20 {
            let last =
                [r#"{"type": "read", "key": "k"}"#, r#"{"type": "cas", "key": "k", "from": 3, "to": 4}"#];
            let mut services = Services::default();
            let mut timeline = Timeline::default();
            let mut is_stale = false;
            let rng = &mut Key::new(seed, "stores").stream();
            for (node, request) in (0..).map(NodeId).zip([write, last[seed as usize % 2]]) {
                let answer = services.answer(service, node.0, request, rng).unwrap();
                is_stale = answer != services.answer(Service::LinKv, node.0, request, rng).unwrap();
                timeline.see(Time::ZERO, &TraceEvent::Start(node, 0));
                timeline
                    .see(Time::ZERO, &TraceEvent::Asks(node, service, &JsonBody::new(request.to_owned())));
                timeline.see(Time::ZERO, &TraceEvent::Told(node, service, &JsonBody::new(answer)));
            }

            let rows = timeline.select(&Focus::default(), 30).rows;
            assert_eq!(rows.iter().any(|row| row.remark.contains("stale")), is_stale, "{rows:?}");
            stale_count += u32::from(is_stale);
        }
        assert!((1..20).contains(&stale_count), "{stale_count}");
    }
}

#[test]
fn a_diagram_has_the_one_stale_answer_of_concurrent_reads_with_the_write_that_it_misses() {
    let mut timeline = Timeline::default();
    let mut see =
        |millis: u64, event: TraceEvent<'_>| timeline.see(Time::from_nanos(millis * 1_000_000), &event);
    let ask = |body: Json| JsonBody::new(body.to_string());
    let [writer, reader] = [NodeId(0), NodeId(1)];
    see(0, TraceEvent::Start(writer, 0));

    // The reader polls two keys. Its answers are the same before and after the write.
    for round in 1..=20 {
        if round == 20 {
            let write = json!({ "type": "write", "key": "b", "value": 3 });
            see(1_950, TraceEvent::Asks(writer, Service::SeqKv, &ask(write)));
            see(1_951, TraceEvent::Told(writer, Service::SeqKv, &ask(json!({ "type": "write_ok" }))));
        }
        for key in ["a", "b"] {
            see(
                100 * round,
                TraceEvent::Asks(reader, Service::SeqKv, &ask(json!({ "type": "read", "key": key }))),
            );
        }
        for _ in 0..2 {
            let missing = json!({ "type": "error", "code": 20, "text": "no key" });
            see(100 * round + 1, TraceEvent::Told(reader, Service::SeqKv, &ask(missing)));
        }
    }

    let mut focus = Focus::default();
    focus.nodes = vec![reader];
    let rows: Vec<_> = timeline.select(&focus, 10).rows.iter().map(ToString::to_string).collect();
    let stale: Vec<_> = rows.iter().filter(|row| row.contains("stale")).collect();
    assert!(matches!(stale[..], [row] if row.contains("(stale: seq-kv")), "{rows:#?}");
    assert!(!stale[0].contains("read key"), "an answer to one of two questions has a row of its own");
    for part in ["write key b, value 3", "read key b"] {
        assert!(rows.iter().any(|row| row.contains(part)), "{rows:#?}");
    }
}

/// Runs two copies of a program that makes this mistake. Returns `None` if the test is skipped.
fn run_program(mistake: &str, faults: &[Json]) -> Option<CommandOutput> {
    if skip_without(&["python3", TRACING]) {
        return None;
    }

    let file = json!({
        "name": "x", "nodes": 2, "workload": { "broadcast": { "time_limit": "3s" } }, "faults": faults,
        "operations": [
            { "at": "1s", "client": 1, "node": "n1", "request": { "type": "broadcast", "message": 7 } },
            { "at": "2s", "client": 1, "node": "n1", "request": { "type": "read" } },
        ],
    });
    let workspace = Workspace::with("node.py", include_str!("../fixtures/beginner.py"));
    workspace.write("x.json", file.to_string());
    Some(workspace.run(format!("run x.json --bin python3 --virtual -- -S node.py {mistake}").split(' ')))
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_constant_in_reply_to_is_no_second_answer_and_a_timeout_no_refusal() {
    let Some(output) = run_program("constant-id", &[]) else { return };
    assert!(output.in_one_line().contains("must be the msg_id of the open request"), "{output:?}");
    assert!(!output.contains("refused") && !output.contains("twice"), "{output:?}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn replies_to_clients_that_match_no_request_are_a_cause() {
    let Some(output) = run_program("wrong-id", &[]) else { return };
    assert_says(&output, 1, &["cause the nodes send replies that match no open request"]);
}

#[test]
#[ignore = "slow without the optimiser"]
fn replies_of_peers_that_match_no_request_are_a_cause() {
    let Some(output) = run_program("wrong-ack", &[]) else { return };
    assert!(output.in_one_line().contains("cause the replies to `gossip` match no request"), "{output:?}");
}

#[test]
#[ignore = "slow without the optimiser"]
fn a_request_that_a_service_ignores_is_a_cause() {
    let Some(output) = run_program("asks-get", &[]) else { return };
    assert_says(&output, 1, &["cure send only `read`, `write` and `cas` to lin-kv"]);
}

#[test]
fn the_row_of_a_kill_says_that_no_topology_follows() {
    let kill = json!({ "at": "100ms", "for": "100ms", "fault": { "kill": ["n1"] } });
    let Some(output) = run_program("none", &[kill]) else { return };
    assert_says(&output, 1, &["topology"]);
}
