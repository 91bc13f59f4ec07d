//! Services as a node sees them in each host: the simulator, stdin and stdout, and `Solo` in a unit test.
//!
//! The node sends the service requests that its clients ask for, and returns the answers.

use std::collections::BTreeMap;

use expect_test::expect;
use rumormill::Value;
use rumormill::id::ClientId;
use rumormill::node::{Call, Context, Effect, EffectOf, ErrorCode, Interface, Node, Rejection};
use rumormill::service::{Answer, Ask, Service};
use rumormill::sim::{Counters, Digest};
use rumormill::solo::Solo;
use rumormill::time::{Span, Time};
use rumormill::workload::{Operation, Outcome, Phase, ReadOrWrite};
use rumormill_engine::sim::network::Profile;
use rumormill_engine::sim::{Setup, Sim};
use rumormill_node::id::NodeId;
use rumormill_node::stdio::Stdio;
use serde::{Deserialize, Serialize};
use serde_json::json;
use support::{Workspace, fixed_command, program, with_input};

#[derive(Debug, Default)]
struct ServiceClient {
    requests: u64,
    calls: BTreeMap<u64, Call>,
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Request {
    Ask {
        service: String,
        ask: Ask,
    },
    /// Is answered at once.
    Hello,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Response {
    /// The answer of the service, and a random number from the node.
    Heard {
        answer: String,
        draw: u64,
    },
    Hello,
}

impl Interface for ServiceClient {
    type Request = Request;
    type Response = Response;
    type Event = ();
}

impl Node for ServiceClient {
    type Config = ();
    type Workload = ServiceClient;
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start((): &(), (): (), _: &mut Context<'_, ServiceClient>) -> ServiceClient {
        ServiceClient::default()
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, ServiceClient>) {
        match request {
            Request::Ask { service, ask } => {
                ctx.ask(Service::from_name(&service).unwrap(), self.requests, ask);
                self.calls.insert(self.requests, call);
                self.requests += 1;
            }
            Request::Hello => ctx.reply(call, Response::Hello),
        }
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, ServiceClient>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, ServiceClient>) {}

    fn on_answer(
        &mut self,
        question: u64,
        answer: Result<Answer, Rejection>,
        ctx: &mut Context<'_, ServiceClient>,
    ) {
        let call = self.calls.remove(&question).expect("an answer comes once, to the life that asked");
        let answer = match answer {
            Ok(answer) => format!("{answer:?}"),
            Err(Rejection { code, text }) => format!("{code:?}: {text}"),
        };
        let draw = ctx.rng().below(1_000_000);
        ctx.reply(call, Response::Heard { answer, draw });
    }
}

fn value(number: i64) -> Value {
    Value::from(number)
}

fn write(key: i64, to: i64) -> Ask {
    Ask::Write { key: value(key), value: value(to) }
}

fn read(key: i64) -> Ask {
    Ask::Read { key: value(key) }
}

fn asks(service: Service, ask: Ask) -> Request {
    Request::Ask { service: service.name().to_owned(), ask }
}

// ---- the simulator

/// Time in milliseconds, node and request of a client.
type ClientRequest = (u64, u32, Request);

/// Creates three nodes with these requests, for a minute. Each message takes 100 ms.
fn setup(requests: &[ClientRequest]) -> Setup<ServiceClient> {
    let operation = |(turn, (at, node, request)): (usize, &ClientRequest)| Operation {
        at: Time::ZERO + Span::from_millis(*at),
        client: ClientId(turn as u32),
        node: NodeId(*node),
        request: request.clone(),
        effect: ReadOrWrite::Changes,
        phase: Phase::Storm,
    };

    let minute = Time::ZERO + Span::from_secs(60);
    let operations = requests.iter().enumerate().map(operation).collect();
    let mut setup = Setup { operations, storm_end: minute, end: minute, ..Setup::new(17, 3, ()) };
    setup.network = serde_json::from_value(json!({ "latency": { "constant": "100ms" } })).unwrap();
    setup
}

/// Returns the result of each request, with its duration in milliseconds.
fn run(setup: Setup<ServiceClient>) -> (Vec<String>, Counters, Digest) {
    let mut sim = Sim::new(setup, ());
    sim.run();
    let results = sim.history().iter().map(|entry| {
        let after = (entry.completed.at - entry.invoked.at).as_millis();
        match &entry.outcome {
            Outcome::Ok(Response::Heard { answer, .. }) => format!("{after} ms: {answer}"),
            other => format!("{after} ms: {other:?}"),
        }
    });

    (results.collect(), sim.counters(), sim.digest())
}

fn fault(from: &str, lasts: &str, kind: serde_json::Value) -> rumormill::sim::fault::Fault {
    let fault = serde_json::from_value(kind).unwrap();
    rumormill::sim::fault::Fault { at: from.parse().unwrap(), lasts: Some(lasts.parse().unwrap()), fault }
}

#[test]
fn requests_and_answers_of_services_are_messages_with_latency() {
    let requests = [
        (1_000, 0, asks(Service::LinKv, write(1, 5))),
        (1_300, 1, asks(Service::LinKv, read(1))),
        (1_300, 1, asks(Service::LinKv, read(2))),
        (1_300, 2, asks(Service::LinTso, Ask::Timestamp)),
    ];

    let (results, counters, _) = run(setup(&requests));
    assert_eq!(
        results,
        [
            "200 ms: Written",
            "200 ms: Value(5)",
            "200 ms: KeyDoesNotExist: key does not exist",
            "200 ms: Timestamp(0)"
        ]
    );

    assert_eq!((counters.sent, counters.services, counters.delivered), (8, 8, 8));
}

#[test]
fn network_faults_do_not_affect_services() {
    let requests: Vec<ClientRequest> =
        (0..20).map(|turn| (1_000, 0, asks(Service::LinKv, write(1, turn)))).collect();
    let mut setup = setup(&requests);
    setup.network =
        serde_json::from_value(json!({ "latency": { "constant": "100ms" }, "loss": 0.9, "duplicate": 0.9 }))
            .unwrap();

    setup.faults.push(fault("0s", "50s", json!({ "partition": [["n0"], ["n1", "n2"]] })));
    setup.faults.push(fault("0s", "50s", json!({ "link": { "latency": { "constant": "9s" } } })));
    let (results, counters, _) = run(setup);
    assert_eq!(results, vec!["200 ms: Written"; 20]);
    assert_eq!((counters.sent, counters.delivered, counters.lost, counters.cut), (40, 40, 0, 0));
}

#[test]
fn a_service_handles_the_request_of_a_node_that_crashed() {
    for kind in ["crash", "wipe"] {
        let requests =
            [(1_000, 0, asks(Service::LinKv, write(1, 5))), (2_000, 1, asks(Service::LinKv, read(1)))];
        let mut setup = setup(&requests);

        // It has restarted when the answer arrives.
        setup.faults.push(fault("1010ms", "20ms", json!({ kind: ["n0"] })));
        let (results, counters, _) = run(setup);
        assert_eq!(results, ["5000 ms: Info(TimedOut)", "200 ms: Value(5)"]);
        assert_eq!((counters.sent, counters.delivered, counters.down), (4, 3, 1));
    }
}

#[test]
fn a_paused_node_gets_the_answer_later() {
    let requests = [(1_000, 0, asks(Service::LinKv, write(1, 5)))];
    let pause = fault("1100ms", "900ms", json!({ "pause": ["n0"] }));
    let mut held = setup(&requests);
    held.faults.push(pause.clone());
    assert_eq!(run(held).0, ["1000 ms: Written"]);

    let mut crashed = setup(&requests);
    crashed.faults.extend([pause, fault("1500ms", "100ms", json!({ "crash": ["n0"] }))]);
    let (results, counters, _) = run(crashed);
    assert_eq!(results, ["5000 ms: Info(TimedOut)"]);
    assert_eq!((counters.held, counters.down), (1, 1));
}

#[test]
fn answers_of_services_wait_in_the_queue_of_a_node() {
    let requests = [(1_000, 0, asks(Service::LinKv, write(1, 5))), (1_150, 0, Request::Hello)];
    let (ideal, _, _) = run(setup(&requests));
    let (maelstrom, _, _) = run(Setup { profile: Profile::Maelstrom, ..setup(&requests) });
    assert_eq!(ideal, ["200 ms: Written", "0 ms: Ok(Hello)"]);
    assert_eq!(maelstrom, ["200 ms: Written", "50 ms: Ok(Hello)"]);
}

#[test]
fn a_service_handles_one_request_at_a_time() {
    let first_is_served_first = |profile| {
        let served = (0..50).filter(|seed| {
            let requests = [1_000, 1_001].map(|at| (at, 0, asks(Service::LinTso, Ask::Timestamp)));
            let mut setup = Setup { seed: *seed, profile, ..setup(&requests) };
            setup.network =
                serde_json::from_value(json!({ "latency": { "exponential": { "mean": "100ms" } } })).unwrap();
            run(setup).0[0].ends_with("Timestamp(0)")
        });
        served.count()
    };

    assert_eq!(first_is_served_first(Profile::Maelstrom), 50);
    assert!((10..40).contains(&first_is_served_first(Profile::Ideal)));
}

#[test]
fn stale_reads_are_random_and_independent_of_other_clients() {
    let of = |seed, others: bool| {
        let mut requests: Vec<ClientRequest> = Vec::new();
        for turn in 0..20 {
            requests.push((1_000 + 50 * turn, 0, asks(Service::SeqKv, write(1, turn as i64))));
            requests.push((1_000 + 50 * turn, 1, asks(Service::SeqKv, read(1))));
        }

        // Requests at the same time do not matter either.
        let more = (0..20).map(|turn| (1_000 + 50 * turn, 2, asks(Service::SeqKv, read(1))));
        requests.extend(more.filter(|_| others));
        let setup = Setup { seed, ..setup(&requests) };
        let (results, _, digest) = run(setup);

        // The results are in the order of requests, and every third belongs to the additional requests.
        let mut turn = 0..;
        let kept = results.into_iter().filter(|_| !others || turn.next().unwrap() % 3 != 2);
        (kept.collect::<Vec<_>>(), digest)
    };

    let (results, digest) = of(1, true);
    assert_eq!(of(1, true), (results.clone(), digest), "the same seed, the same run");
    assert_eq!(of(1, false).0, results, "who asks nothing new shifts nothing");
    assert_ne!(of(2, true).0, results);
}

/// A client adds at one node, another reads from the other node.
const SUMS: &str = r#"{
  "name": "sums", "seed": 5, "nodes": 2, "protocol": { "kv-g-counter": {} },
  "network": { "latency": "10ms" }, "workload": { "g-counter": { "time_limit": "2s" } },
  "operations": [
    { "at": "1s", "client": 0, "node": "n0", "request": { "type": "add", "delta": 3 } },
    { "at": "1.05s", "client": 1, "node": "n1", "request": { "type": "read" } }
  ],
  "settle": "1s"
}"#;

#[test]
fn transcripts_and_traces_show_requests_to_services() {
    let workspace = Workspace::with("sums.json", SUMS);
    let told = |file: &str| {
        let said = workspace.run(["replay", file, "--from", "1s", "--until", "1.2s"]);
        let events = said.stdout.lines().take_while(|line| !line.is_empty());
        events.map(|line| line.trim_start().to_owned() + "\n").collect::<String>()
    };
    let run = told("sums.json");
    expect![[r#"
        1.000000s  c0 -> n0      invoke        add 3
        1.000000s  c0 -> n0      request
        1.010000s  n0 -> seq-kv  ask           cas key 0, from {sum 0, changes 0}, to {sum 3, changes 1}, create_if_not_exists true
        1.020000s  seq-kv -> n0  answer        cas_ok
        1.020000s  n0 -> c0      ok            add_ok
        1.050000s  c1 -> n1      invoke        read
        1.050000s  c1 -> n1      request
        1.060000s  n1 -> seq-kv  ask           cas key 1, from {sum 0, changes 0}, to {sum 0, changes 1}, create_if_not_exists true
        1.070000s  seq-kv -> n1  answer        cas_ok
        1.080000s  n1 -> seq-kv  ask           read 0
        1.090000s  seq-kv -> n1  answer        read_ok {sum 3, changes 1}
        1.090000s  n1 -> c1      ok            read_ok 3
    "#]]
    .assert_eq(&run);

    workspace.run_verbose(["run", "sums.json", "--trace", "trace"]);
    assert_eq!(told("trace"), run);
}

#[test]
#[should_panic(expected = "lin-kv does not support Timestamp")]
fn asking_a_store_for_a_timestamp_panics() {
    node().request(asks(Service::LinKv, Ask::Timestamp));
}

// ---- Solo

fn node() -> Solo<ServiceClient> {
    Solo::new((), NodeId(0), 3, 7)
}

#[test]
fn in_solo_a_request_is_an_effect_that_the_test_answers() {
    let mut node = node();
    let requests = node.request(asks(Service::SeqKv, read(3)));
    assert_eq!(requests, [Effect::Ask(Service::SeqKv, 0, Box::new(read(3)))]);
    let results = node.answer(0, Ok(Answer::Value(value(9))));
    let answer = |results: &[EffectOf<ServiceClient>]| match results {
        [Effect::Reply(_, Response::Heard { answer, draw })] => (answer.clone(), *draw),
        other => panic!("{other:?}"),
    };
    let (first, draw) = answer(&results);
    assert_eq!(first, "Value(9)");
    node.request(asks(Service::LinKv, read(3)));

    let refused = Rejection { code: ErrorCode::KeyDoesNotExist, text: "no".to_owned() };
    let (second, another) = answer(&node.answer(1, Err(refused)));
    assert_eq!(second, "KeyDoesNotExist: no");
    assert_ne!(draw, another, "each service's answers have draws of their own");
}

#[test]
#[should_panic(expected = "the node has no open request 0 to a service")]
fn in_solo_a_restarted_node_gets_no_earlier_answers() {
    let mut node = node();
    node.request(asks(Service::SeqKv, read(3)));
    node.crash_and_restart();
    node.answer(0, Ok(Answer::Written));
}

// ---- stdin and stdout

const INIT: &str = r#"{"src": "c0", "dest": "n1", "body": {"type": "init", "msg_id": 1, "node_id": "n1", "node_ids": ["n1", "n2"]}}"#;

/// Returns the output of a served node for a line, and how many lines it skipped.
fn send_line(host: &mut Stdio, line: &str) -> (String, usize) {
    host.line(line.as_bytes(), Time::ZERO);
    let output = host.take_output();
    (String::from_utf8(output.lines).unwrap(), output.log.len())
}

fn parse_msg_id(line: &str) -> u64 {
    serde_json::from_str::<serde_json::Value>(line).unwrap()["body"]["msg_id"].as_u64().unwrap()
}

#[test]
fn a_new_process_ignores_the_answer_to_an_old_one() {
    let add = r#"{"src": "c1", "dest": "n1", "body": {"type": "add", "msg_id": 2, "delta": 5}}"#;
    let serve = |answer: &str| {
        let mut command = fixed_command(program());
        let input = format!("{INIT}\n{add}\n{answer}\n");
        let output = with_input(command.args(["serve", "kv-g-counter", "--seed", "0"]), &input);
        String::from_utf8(output.stdout).unwrap()
    };

    let old = parse_msg_id(serve("").lines().find(|line| line.contains(r#""cas""#)).unwrap());
    let answer = json!({ "src": "seq-kv", "dest": "n1", "body": { "type": "cas_ok", "in_reply_to": old } });
    let said = serve(&answer.to_string());
    assert!(said.contains(r#""cas""#) && !said.contains("add_ok"), "{said}");
}

#[test]
#[cfg(unix)]
fn the_library_for_python_numbers_the_calls_of_each_start_differently() {
    if support::skip_without(&["python3"]) {
        return;
    }

    let workspace = Workspace::with("input", format!("{INIT}\n"));
    workspace.write("gossip_node.py", include_str!("../../examples/contrib/nodes/python/gossip_node.py"));
    workspace.write(
        "node.py",
        "import gossip_node as g\ng.run(lambda node: node.rpc('lin-tso', {'type': 'ts'}, id, 10**9))",
    );
    let start = || parse_msg_id(workspace.shell("python3 -S node.py < input").stdout.lines().nth(1).unwrap());
    assert_ne!(start(), start());
}

#[test]
fn a_served_node_sends_requests_to_services_as_messages() {
    let mut host = Stdio::new::<ServiceClient>((), 7);
    send_line(&mut host, INIT);
    let ask = |ask: &str| {
        format!(
            r#"{{"src": "c1", "dest": "n1", "body": {{"type": "ask", "msg_id": 5, "service": "seq-kv", "ask": {ask}}}}}"#
        )
    };

    let answer = |src: &str, body: &str| format!(r#"{{"src": "{src}", "dest": "n1", "body": {{{body}}}}}"#);
    let (said, _) = send_line(
        &mut host,
        &ask(r#"{"cas": {"key": 1, "from": 2, "to": [3], "create_if_not_exists": true}}"#),
    );
    let first = parse_msg_id(&said);
    assert_eq!(
        said.replace(&first.to_string(), "ID"),
        "{\"src\": \"n1\", \"dest\": \"seq-kv\", \"body\": {\"type\": \"cas\", \"key\": 1, \"from\": 2, \"to\": [3], \
         \"create_if_not_exists\": true, \"msg_id\": ID}}\n"
    );

    let id = parse_msg_id(&send_line(&mut host, &ask(r#"{"read": {"key": "x"}}"#)).0);
    assert!(id != first && id < 1 << 53);

    // These are skipped: answers from others, answers of the wrong type, and answers without a request.
    for strange in [
        answer("lin-kv", &format!(r#""type": "read_ok", "value": 4, "in_reply_to": {id}"#)),
        answer("seq-kv", r#""type": "read_ok", "value": 4, "in_reply_to": 7"#),
        answer("seq-kv", r#""type": "read_ok", "value": 4"#),
        answer("seq-kv", &format!(r#""type": "read_ok", "in_reply_to": {id}"#)),
        answer("seq-kv", &format!(r#""type": "nonsense", "in_reply_to": {id}"#)),
    ] {
        assert_eq!(send_line(&mut host, &strange), (String::new(), 1), "{strange}");
    }

    let read = answer("seq-kv", &format!(r#""type": "read_ok", "value": {{"a": 1}}, "in_reply_to": {id}"#));
    let (said, _) = send_line(&mut host, &read);
    assert!(said.contains(r#""answer": "Value({\"a\": 1})""#), "{said}");
    assert_eq!(send_line(&mut host, &read), (String::new(), 1), "it is answered once");

    for (error, expected) in [
        (r#""code": 22, "text": "current value 1 is not 2""#, "PreconditionFailed: current value 1 is not 2"),
        (r#""code": 1234, "text": "?""#, "Crash: error 1234: ?"),
    ] {
        let (said, _) = send_line(&mut host, &ask(r#"{"read": {"key": "x"}}"#));
        let number = parse_msg_id(&said);
        let (said, _) = send_line(
            &mut host,
            &answer("seq-kv", &format!(r#""type": "error", {error}, "in_reply_to": {number}"#)),
        );
        assert!(said.contains(expected), "{said}");
    }
}
