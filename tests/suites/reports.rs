//! Reports, explanations and figures match the events of a run.

use std::collections::BTreeMap;

use rumormill::protocol::gossip::Gossip;
use rumormill::run::{of, read};
use rumormill::sim::{Cause, Observer, TraceEvent};
use rumormill::time::Time;
use rumormill::workload::Metric;
use support::{
    BASIC_TRACING, CommandOutput, TRACING, Workspace, choose_cases, few_or_many, root, run_for, skip_without,
};

/// Creates a node in Python with the library in examples/contrib/nodes, from a statement per type of message.
/// A statement can use `node`, `values` (a list), `body` and `src`.
fn python_node(handlers: &[(&str, &str)]) -> Workspace {
    let workspace = Workspace::new();
    workspace.write(
        "gossip_node.py",
        std::fs::read(root().join("examples/contrib/nodes/python/gossip_node.py")).unwrap(),
    );

    let mut program = "from gossip_node import run\ndef setup(node):\n values = []\n near = []\n".to_owned();
    for (number, (kind, does)) in handlers.iter().enumerate() {
        let does = does.replace('\n', "\n  ");
        program += &format!(" def on{number}(msg):\n  body, src = msg['body'], msg['src']\n  {does}\n");
        program += &match kind.strip_prefix("every ") {
            Some(ms) => format!(" node.every({ms}, lambda: on{number}({{'body': {{}}, 'src': ''}}))\n"),
            None => format!(" node.on('{kind}', on{number})\n"),
        };
    }

    workspace.write("node.py", program + "run(setup)\n");
    workspace
}

const READ: (&str, &str) = ("read", "node.reply(msg, type='read_ok', messages=values)");

/// Accepts a value from a client, and sends it to all others.
const BROADCAST: (&str, &str) = (
    "broadcast",
    "values.append(body['message'])\n\
     [node.send(peer, type='tell', value=body['message']) for peer in node.ids if peer != node.id]\n\
     node.reply(msg, type='broadcast_ok')",
);

fn run(workspace: &Workspace, scenario: &str, more: &[&str]) -> CommandOutput {
    workspace.write("scenario.json", scenario);
    let program = ["--virtual", "--bin", "python3", "--", "node.py"];
    workspace.run_verbose(["run", "scenario.json"].into_iter().chain(more.iter().copied()).chain(program))
}

/// Returns a scenario with one value for n0, and these other settings.
fn one_value_scenario(nodes: u32, more: &str) -> String {
    format!(
        r#"{{ "name": "small", "nodes": {nodes}, "protocol": {{ "gossip": {{}} }}, "workload": {{ "broadcast": {{ "time_limit": "3s" }} }}, "settle": "1s",
              "network": {{ "latency": {{ "constant": "10ms" }} }},
              "operations": [{{ "at": "0s", "node": "n0", "request": {{ "type": "broadcast", "message": 7 }} }}{more} }}"#
    )
}

#[test]
fn a_discarded_value_is_reported_as_received_but_never_read() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    // n1 also receives a count that equals the value. That proves nothing.
    let workspace = python_node(&[READ, BROADCAST, ("tell", "node.send(src, type='told', count=7)")]);
    let output = run(&workspace, &one_value_scenario(2, "]"), &[]);
    assert!(output.code == 1 && output.contains("ever showed it"), "{output:?}");
    assert!(output.contains("n1 received it at 0.010s, but never returned it in a read"), "{output:?}");
    assert!(!output.contains("had it"), "{output:?}");

    let workspace = python_node(&[
        READ,
        BROADCAST,
        ("tell", "values.append(body['value'])"),
        ("every 2000", "values.clear()"),
    ]);

    let read = r#", { "at": "1s", "node": "n1", "request": { "type": "read" } }]"#;
    let output = run(&workspace, &one_value_scenario(2, read), &[]);
    assert!(output.contains("n1 had it, but its final read lacks it"), "a read showed it: {output:?}");
}

/// Adds a bound on the time until all nodes have a value.
fn with_bound(scenario: &str, bound: &str) -> String {
    scenario.replacen("{ ", &format!(r#"{{ "expect": {{ {bound} }}, "#), 1)
}

#[test]
fn time_to_all_is_measured_from_messages_and_reads() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let keeps = ("tell", "values.append(body['value'])");
    let workspace = python_node(&[READ, BROADCAST, keeps]);
    let bounds = r#""time_to_all_within_10ms": 1, "time_to_all_max": "=10ms", "reached_all": 1"#;
    let output = run(&workspace, &with_bound(&one_value_scenario(3, "]"), bounds), &[]);
    assert!(output.code == 0 && output.contains("over 1 value, as messages show it"), "{output:?}");

    let output = run(&workspace, &with_bound(&one_value_scenario(3, "]"), r#""last_hop": 1"#), &[]);
    assert!(
        output.code == 65 && output.stderr.contains("expect.last_hop"),
        "it would fail every program: {output:?}"
    );

    let sweep =
        ["sweep", "scenario.json", "--seeds", "0..2", "--virtual", "--bin", "python3", "--", "node.py"];
    workspace.write("scenario.json", one_value_scenario(3, "]"));
    let output = workspace.run_verbose(sweep);
    assert!(output.code == 0 && output.contains("time_to_all_max (ms)"), "{output:?}");

    // Values that a node receives but does not keep do not count, as a read at 1 s shows.
    let again =
        "[node.send(peer, type='tell', value=v) for v in values for peer in node.ids if peer != node.id]";
    let keeps_late =
        ("tell", "if node.now() > 1500 and body['value'] not in values: values.append(body['value'])");
    let workspace = python_node(&[READ, BROADCAST, keeps_late, ("every 2000", again)]);
    let read = r#", { "at": "1s", "node": "n1", "request": { "type": "read" } }]"#;
    let output =
        run(&workspace, &with_bound(&one_value_scenario(2, read), r#""time_to_all_max": "=2010ms""#), &[]);
    assert_eq!(output.code, 0, "{output:?}");
}

#[test]
fn only_one_figure_excludes_the_time_in_pauses() {
    let text =
        one_value_scenario(2, r#"], "faults": [{ "at": "0s", "for": "2s", "fault": { "pause": ["n1"] } }]"#);
    let summary = run_for(of::<Gossip>(), &text);
    let ms = |name: &str| summary.metric(name).and_then(Metric::as_f64).map(|ns| (ns / 1e6).round());
    assert_eq!([ms("time_to_all_max"), ms("elapsed_to_all_max")], [Some(0.0), Some(2000.0)]);
    assert_eq!(summary.metric("elapsed_to_all_within_1s"), Some(Metric::Number(0.0)));
    let told = |label: &str| summary.rows.iter().find(|(it, _)| *it == label).map(|(_, row)| row.as_str());
    assert!(told("elapsed to all").unwrap().contains("including the time that nodes were down or paused"));
}

/// Counts the events of a run by kind.
#[derive(Debug, Default)]
struct Lines(BTreeMap<&'static str, u64>);

impl Lines {
    fn count(&self, kinds: &[&str]) -> u64 {
        kinds.iter().filter_map(|kind| self.0.get(kind)).sum()
    }
}

impl Observer for Lines {
    fn see(&mut self, _: Time, record: &TraceEvent<'_>) {
        let kind = match record {
            TraceEvent::Start(_, 0) => "start",
            TraceEvent::Start(..) => "restart",
            TraceEvent::Wipe(_) => "wipe",
            TraceEvent::Pause(_) => "pause",
            TraceEvent::Resume(_) | TraceEvent::PauseEnds(_) => "resume",
            TraceEvent::Crash(_) => "crash",
            TraceEvent::RequestDropped(..) | TraceEvent::RequestUnread(..) => "drop_request",
            TraceEvent::Late(..) => "late",
            TraceEvent::Deliver(..) => "deliver",
            TraceEvent::Drop(_, Cause::Loss | Cause::QueueFull | Cause::TooLong, _) => "lost",
            TraceEvent::Drop(_, Cause::Cut(_), _) => "cut",
            TraceEvent::Drop(_, Cause::UnderWay, _) => "under_way",
            TraceEvent::Drop(..) => "down",
            TraceEvent::Asks(..) => "ask",
            TraceEvent::Told(..) => "answer",
            TraceEvent::AnswerDropped(..) => "drop_answer",
            TraceEvent::Timer(..) => "timer",
            _ => "other",
        };
        *self.0.entry(kind).or_default() += 1;
    }
}

#[test]
fn counters_equal_the_number_of_events() {
    let mut pauses = 0;
    let mut answers = 0;
    for (protocol, workload) in [("relay", "broadcast"), ("kv-g-counter", "g-counter")] {
        for seed in 0..few_or_many(10, 200) {
            let text = format!(
                r#"{{ "name": "storm", "nodes": 5, "seed": {seed}, "protocol": {{ "{protocol}": {{}} }}, "timeout": "300ms",
                      "network": {{ "latency": {{ "exponential": {{ "mean": "50ms" }} }}, "loss": 0.05, "client_latency": "80ms" }},
                      "workload": {{ "{workload}": {{ "rate": 20.0, "time_limit": "6s" }} }}, "settle": "1s",
                      "faults": [{{ "at": "5s", "for": "ever", "fault": {{ "{}": ["n4"] }} }}],
                      "nemesis": {{ "kinds": ["partition", "crash", "pause", "kill", "suspend"{}], "interval": "700ms" }} }}"#,
                ["kill", "crash"][seed as usize % 2],
                if seed % 2 == 0 { r#", "wipe""# } else { "" }
            );

            let protocol = support::built_in(protocol);
            let scenario = read(protocol, "storm", &text).unwrap_or_else(|misfit| panic!("{misfit}"));
            let mut lines = Lines::default();
            let it = protocol.run(&scenario, None, Some(&mut lines)).counters;

            for (counted, kinds) in [
                (it.pauses, &["pause"][..]),
                (it.pauses, &["resume"]),
                (it.wipes, &["wipe"]),
                (it.restarts, &["restart"]),
                (it.requests_dropped, &["drop_request"]),
                (it.late, &["late"]),
                (it.timers, &["timer"]),
                (it.lost, &["lost"]),
                (it.cut, &["cut"]),
                (it.down, &["down", "drop_answer"]),
                (it.delivered, &["deliver", "ask", "answer"]),
            ] {
                assert_eq!(counted, lines.count(kinds), "{kinds:?}, seed {seed}: {it:?} {lines:?}");
            }

            if it.wipes == 0 {
                assert_eq!(it.crashes, lines.count(&["crash"]), "seed {seed}");
            }

            if it.services == 0 {
                let ends = lines.count(&["deliver", "lost", "cut", "down", "under_way"]);
                assert_eq!(it.sent + it.duplicated, ends, "seed {seed}: {lines:?}");
            }

            pauses += it.pauses;
            answers += lines.count(&["drop_answer"]);
        }
    }

    assert!(pauses > 20 && answers > 0, "{pauses} pauses, {answers} answers that nobody heard");
}

/// Two values in a ring of four nodes, two seconds before the end.
const RING: &str = r#"{ "name": "ring", "nodes": 4, "protocol": { "gossip": {} }, "topology": "grid", "settle": "1s",
    "network": { "latency": { "constant": "10ms" } }, "workload": { "broadcast": { "time_limit": "1s" } },
    "operations": [{ "at": "0ms", "node": "n0", "request": { "type": "broadcast", "message": 1 } },
                   { "at": "10ms", "client": 1, "node": "n0", "request": { "type": "broadcast", "message": 2 } }] }"#;

#[test]
fn endless_forwarding_of_a_program_fails_but_heartbeats_do_not() {
    if skip_without(&["python3"]) {
        return;
    }

    let topology =
        ("topology", "near.extend(body['topology'][node.id]); node.reply(msg, type='topology_ok')");
    let told = |learns: &str, every: &str, options: &[&str]| {
        let learn = format!("v = body['{{}}']\n{learns}");
        let [broadcast, tell] = ["message", "value"].map(|key| learn.replace("{}", key));
        let broadcast = broadcast + "\nnode.reply(msg, type='broadcast_ok')";
        let ping = ("ping", "node.send(src, type='pong')");
        let handlers =
            [READ, topology, ("broadcast", &broadcast), ("tell", &tell), ping, ("every 20", every)];
        run(&python_node(&handlers), RING, options)
    };

    let send = "[node.send(peer, type='tell', value=v) for peer in near if peer != src]";
    // It mistakes any value that is not its newest for a new one.
    let forgets =
        format!("if v not in values[-1:]:\n  {send}\n  v in values and values.remove(v)\n  values.append(v)");
    let output = told(&forgets, "pass", &[]);
    assert!(output.code == 1 && output.stdout.contains("never stop sending"), "{output:?}");
    let output = told(&forgets, "pass", &["--json", "--set", "max_events=200000000"]);
    assert!(output.code == 0 && output.json()["figures"]["idle_rate"].as_f64().unwrap() > 20.0, "{output:?}");

    // Heartbeats arrive just when others are sent. By their times alone, each would seem to cause the next.
    let keeps = format!("if v not in values:\n  {send}\n  values.append(v)");
    let output = told(&keeps, "[node.send(peer, type='ping') for peer in near]", &["--json"]);
    assert!(output.code == 0 && output.json()["warnings"].as_array().unwrap().is_empty(), "{output:?}");
    assert!(output.json()["figures"]["idle_messages"].as_u64().unwrap() > 500, "{output:?}");

    let output = told(&keeps, "pass", &["--json"]);
    assert!(output.json()["figures"]["idle_messages"].as_u64().unwrap() < 10, "{output:?}");
}

#[test]
fn built_in_protocols_stop_sending_values() {
    let protocols = support::built_ins();
    for named in
        protocols.iter().filter(|named| ["broadcast", "g-set", "g-counter"].contains(&named.workload))
    {
        for seed in 0..few_or_many(3, 50) {
            let text = format!(
                r#"{{ "name": "calm", "nodes": 9, "seed": {seed}, "protocol": {{ "{}": {{}} }}, "topology": "line", "settle": "2s",
                      "network": {{ "latency": {{ "uniform": {{ "min": "1ms", "max": "400ms" }} }} }},
                      "workload": {{ "{}": {{ "rate": 20.0, "time_limit": "3s" }} }} }}"#,
                named.name, named.workload
            );

            let summary = run_for(named.protocol, &text);
            let is_endless = summary.problems.iter().any(|problem| problem.kind == "livelock");
            assert!(!is_endless, "{}, seed {seed}: {:?}", named.name, summary.problems);
        }
    }
}

#[test]
fn the_page_shows_an_acknowledgement_that_caused_the_failure() {
    if skip_without(&["python3", TRACING]) {
        return;
    }
    let workspace = python_node(&[READ, BROADCAST, ("tell", "node.send(src, type='got_it', number=3)")]);
    workspace.write("scenario.json", one_value_scenario(2, "]"));
    let program = ["--virtual", "--bin", "python3", "--", "node.py"];
    let output = workspace.run_verbose(["shrink", "scenario.json"].into_iter().chain(program));
    assert!(output.stdout.contains("got_it number 3") && !output.contains("not shown"), "{output:?}");
}

#[test]
fn bytes_are_those_of_the_lines_that_a_program_prints() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let workspace = python_node(&[READ, BROADCAST, ("tell", "values.append(body['value'])")]);
    let line = r#"{"src":"n0","dest":"n1","body":{"type":"tell","value":7}}"#;
    let output = run(&workspace, &one_value_scenario(3, "]"), &["--bytes", "--json"]);
    assert_eq!(output.json()["figures"]["bytes_per_value"], 2.0 * line.len() as f64, "{output:?}");

    // At 8 bits per millisecond, the second line waits for the first one.
    let slow = one_value_scenario(3, "]")
        .replace(r#""network": {"#, r#""network": { "bandwidth": { "node": "8kbit/s" },"#);
    let output = run(&workspace, &with_bound(&slow, r#""time_to_all_max": "> 0s""#), &["--json"]);
    let millis = 10 + 2 * line.len() as u64;
    assert_eq!(output.json()["figures"]["time_to_all_max_ns"], millis * 1_000_000, "{output:?}");

    let real = "test -w broadcast --node-count 2 --rate 5 --time-limit 1 --timeout 600 --bytes --bin python3 -- node.py";
    let output = workspace.run_verbose(real.split(' '));
    assert!(output.contains("of them tell 100 %"), "{output:?}");
}

#[test]
fn a_report_explains_a_lost_value_consistently() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let workspace = python_node(&[READ, BROADCAST, ("tell", "values.append(body['value'])")]);
    let read = r#", { "at": "1s", "node": "n1", "request": { "type": "read" } }]"#;
    let with_fault = |read: &str, fault: &str| {
        let fault = format!(
            r#"{read}, "faults": [{{ "at": "1500ms", "for": "100ms", "fault": {{ "{fault}": "n1" }} }}]"#
        );
        run(&workspace, &one_value_scenario(2, &fault), &[])
    };

    let wiped = with_fault(read, "wipe");
    assert!(wiped.contains("had it and then lost it"), "{wiped:?}");
    assert!(wiped.contains("n1 had it, lost its disk at 1.500s, and has not shown it since"), "{wiped:?}");
    let crashed = with_fault(read, "crash");
    assert!(crashed.contains("n1 had it, went down at 1.500s, and has not shown it since"), "{crashed:?}");

    let unread = with_fault("]", "crash");
    assert!(unread.contains("ever showed it"), "{unread:?}");
    assert!(unread.contains("n1 received it, went down at 1.500s"), "{unread:?}");
}

#[test]
fn maelstrom_is_not_said_to_pass_a_node_that_answers_a_closed_client() {
    const WRITE: &str = r#"{ "type": "broadcast", "message": 2 }"#;
    for (fault, request, expected) in [
        ("suspend", WRITE, "unknown"),
        ("kill", WRITE, "unknown"),
        ("suspend", r#"{ "type": "read" }"#, "pass"),
    ] {
        let scenario = format!(
            r#"{{ "name": "late", "nodes": 1, "profile": "maelstrom", "protocol": {{ "gossip": {{}} }},
                  "workload": {{ "broadcast": {{ "time_limit": "10s" }} }},
                  "faults": [{{ "at": "1s", "for": "8s", "fault": {{ "{fault}": ["n0"] }} }}],
                  "operations": [
                      {{ "at": "0.1s", "client": 0, "node": "n0", "request": {{ "type": "broadcast", "message": 1 }} }},
                      {{ "at": "2s", "client": 0, "node": "n0", "request": {request} }} ] }}"#
        );
        let workspace = Workspace::with("late.json", scenario);
        let report = workspace.run(["run", "late.json", "--json"]).json();
        assert!(report["verdict"] == "pass" && report["maelstrom_verdict"] == expected, "{fault}: {report}");
        let output = workspace.run(["run", "late.json"]);
        assert_eq!(output.contains("Maelstrom may fail this run"), expected == "unknown", "{output:?}");
    }
}

/// A program that survives the error of a handler, and prints it to stderr.
const SURVIVES: &str = r#"
import json, sys, traceback
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    try:
        answer = {"value": total} if body["type"] == "read" else {}
    except Exception:
        traceback.print_exc()
        continue
    answer.update(type=body["type"] + "_ok", in_reply_to=body["msg_id"])
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
"#;

#[test]
fn the_error_of_a_handler_is_shown() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let workspace = Workspace::with("node.py", SURVIVES);
    for clock in choose_cases(1, [&["--virtual"][..], &[]]) {
        let command =
            "test -w g-counter --node-count 1 --rate 5 --time-limit 1 --timeout 200ms --bin python3"
                .split(' ');
        let output = workspace.run_verbose(command.chain(clock.iter().copied()).chain(["--", "node.py"]));
        assert!(output.contains("n0 did not answer its final read"), "{output:?}");
        assert!(output.contains("Traceback (most recent call last):"), "{output:?}");
        assert!(output.contains("NameError: name 'total' is not defined"), "{output:?}");
    }
}

#[test]
fn the_clocks_of_a_language_are_virtual_with_a_library() {
    if skip_without(&["python3", TRACING]) {
        return;
    }

    let workspace = Workspace::new();
    for file in ["python/gossip_node.py", "javascript/gossip_node.js"] {
        let (_, name) = file.split_once('/').unwrap();
        workspace.write(name, std::fs::read(root().join("examples/contrib/nodes").join(file)).unwrap());
    }

    workspace.write(
        "node.py",
        "import random, time\nfrom gossip_node import run\n\ndef setup(node):\n    node.on('echo', lambda msg: node.reply(msg, type='echo_ok', \
         echo=msg['body']['echo']))\n    node.every(300, lambda: node.send('n1', type='hello', time=time.time(), chance=random.random()))\n\n\
         run(setup)\n",
    );

    workspace.write(
        "node.js",
        "require('./gossip_node').run(node => {\n  node.on('echo', msg => node.reply(msg, { type: 'echo_ok', echo: msg.body.echo }));\n  \
         node.every(300, () => node.send('n1', { type: 'hello', time: +new Date(), chance: Math.random() }));\n});\n",
    );

    for (program, second) in [("python3", 2_114_380_800.3), ("node", 2_114_380_800_300.0)] {
        if skip_without(&[program]) {
            continue;
        }

        let file = if program == "node" { "node.js" } else { "node.py" };
        let command = "test -w echo --node-count 2 --time-limit 1 --virtual --log-net-send --bin";
        let one = || workspace.run_verbose(command.split(' ').chain([program, "--", file]));
        let output = one();
        let again = one();
        assert_eq!((output.code, output.digest()), (0, again.digest()), "{output:?}");
        assert!(output.stderr.contains(&format!("\"time\":{second}")), "{output:?}");
    }
}

#[test]
fn a_report_says_why_maelstrom_differs() {
    if skip_without(&["python3", BASIC_TRACING]) {
        return;
    }

    let write = ("write", "node.reply(msg, type='write_ok')");
    let write_and_cas = r#"[{ "at": "0s", "node": "n0", "request": { "type": "write", "key": 0, "value": 1 } },
                            { "at": "1s", "node": "n0", "request": { "type": "cas", "key": 0, "from": 1, "to": 2 } }]"#;
    let add_and_read = r#"[{ "at": "0s", "node": "n0", "request": { "type": "add", "delta": 0 } },
                           { "at": "1s", "node": "n0", "request": { "type": "read" } }]"#;
    let two_ids = r#"[{ "at": "0s", "node": "n0", "request": { "type": "generate" } },
                      { "at": "1s", "node": "n0", "request": { "type": "generate" } }]"#;
    let first_is = |first: &str, reply: &str| {
        format!(
            "values.append(0)\nvalue = {first} if len(values) == 1 else len(values) - 2\nnode.reply(msg, {reply}=value)"
        )
    };
    let read = first_is("-7", "type='read_ok', value");
    let generate = first_is("'a'", "type='generate_ok', id");

    for (workload, operations, handlers, expected) in choose_cases(
        1,
        [
            (
                "lin-kv",
                write_and_cas,
                vec![write, ("cas", "node.reply(msg, type='error', code=10)")],
                "pass (decisive); Maelstrom says fail, since no `cas` succeeded",
            ),
            (
                "g-counter",
                add_and_read,
                vec![("add", "node.reply(msg, type='add_ok')"), ("read", read.as_str())],
                "fail (decisive); Maelstrom says pass, since it checks only the final reads",
            ),
            (
                "unique-ids",
                two_ids,
                vec![("generate", generate.as_str())],
                "pass (decisive); Maelstrom says unknown, since its checker crashes on ids that it cannot sort",
            ),
        ],
    ) {
        let scenario = format!(
            r#"{{ "name": "differs", "nodes": 1, "protocol": {{ "{}": {{}} }}, "workload": {{ "{workload}": {{ "time_limit": "2s" }} }},
                  "operations": {operations} }}"#,
            if workload == "lin-kv" { "caspaxos" } else { workload }
        );

        let workspace = python_node(&handlers);
        let output = run(&workspace, &scenario, &[]);
        assert!(output.contains(expected), "{output:?}");
        let json = run(&workspace, &scenario, &["--json"]).json();
        let (_, reason) = expected.split_once("since ").unwrap();
        assert!(json["maelstrom_reason"].as_str().unwrap().starts_with(reason), "{json}");
    }
}
