//! What is fed, and what must hold: no panic, whatever comes; no byte on a terminal that steers it; JSON that
//! is JSON; a trace that is told again is written again.

use rumormill::protocol::gossip::Gossip;
use rumormill::protocol::{Protocols, all};
use rumormill::rng::{Key, Stream};
use rumormill::run::{Protocol, Summary, explicit, read, run_with_stories};
use rumormill::scenario::Scenario;
use rumormill::time::{Span, Time};
use rumormill_cli::picture::run::{RunDescription, page};
use rumormill_cli::picture::{RunView, TimeRange};
use rumormill_cli::report::{ColourMode, Overridden, Report};
use rumormill_diagram::sequence_diagram::SequenceDiagram;
use rumormill_diagram::transcript::Window;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::sim::MultiObserver;
use rumormill_engine::watch::trace::{FORMAT, Header, Tracer};
use rumormill_engine::watch::trace_reader;
use rumormill_node::stdio::Stdio;
use rumormill_node::value::Value;
use rumormill_programs::recording::spread::Spread;
use rumormill_programs::recording::{Recorder, Recording};

use super::connections::read_damaged;
use super::hostile::{mutated, one, value};

/// What became of a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    /// It was understood, and something was done with it.
    Taken,
    /// It was refused.
    Refused,
}

/// A case, made from its seed.
pub type Target = fn(u64) -> Input;

/// All targets by their names.
pub const ALL: [(&str, Target); 7] = [
    ("wire", wire),
    ("scenarios", scenarios),
    ("printers", printers),
    ("postgres", |seed| read_damaged(include_str!("../../../tests/fixtures/connections/postgres.txt"), seed)),
    ("mysql", |seed| read_damaged(include_str!("../../../tests/fixtures/connections/mysql.txt"), seed)),
    ("redis", |seed| read_damaged(include_str!("../../../tests/fixtures/connections/redis.txt"), seed)),
    ("http", |seed| read_damaged(include_str!("../../../tests/fixtures/connections/http.txt"), seed)),
];

fn stream(target: u64, seed: u64) -> Stream {
    Key::new(seed, "fuzz").with(target).stream()
}

/// Lines that a served node may be sent.
const LINES: [&str; 9] = [
    r#"{"src":"c1","dest":"n0","body":{"type":"topology","msg_id":2,"topology":{"n0":["n1"],"n1":["n0"]}}}"#,
    r#"{"src":"c1","dest":"n0","body":{"type":"broadcast","msg_id":3,"message":7}}"#,
    r#"{"src":"c1","dest":"n0","body":{"type":"read","msg_id":4}}"#,
    r#"{"src":"c1","dest":"n0","body":{"type":"gossip_stats","msg_id":5}}"#,
    r#"{"src":"n1","dest":"n0","body":{"type":"rumor","message":7,"hops":3}}"#,
    r#"{"src":"n1","dest":"n0","body":{"type":"digest","digest":12345}}"#,
    r#"{"src":"n1","dest":"n0","body":{"type":"differ","messages":[1,2,"x"]}}"#,
    r#"{"src":"n1","dest":"n0","body":{"type":"error","in_reply_to":1,"code":10,"text":"x"}}"#,
    r#"{"src":"c1","dest":"n0","body":{"type":"init","msg_id":1,"node_id":"n0","node_ids":["n0","n1"]}}"#,
];

/// A served node takes any lines, and says nothing but lines of JSON.
fn wire(seed: u64) -> Input {
    let mut stream = stream(0, seed);
    let config = serde_json::from_str("{}").expect("it has defaults");
    let mut host = Stdio::new::<Gossip>(config, seed);
    let mut now = Time::ZERO;
    if stream.below(8) > 0 {
        host.line(LINES[8].as_bytes(), now);
    }

    let mut said = 0;
    for _ in 0..20 {
        now = now + Span::from_millis(stream.below(300));
        if host.next_timer().is_some_and(|due| due <= now) {
            host.fire(now);
        }

        let valid = *one(&mut stream, &LINES);
        let line = mutated(&mut stream, valid);
        host.line(line.replace('\n', " ").as_bytes(), now);
        let output = host.take_output();

        for line in output.lines.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
            said += 1;
            serde_json::from_slice::<&serde_json::value::RawValue>(line).expect("a node says JSON");
        }
    }

    if said > 1 { Input::Taken } else { Input::Refused }
}

/// The files of `scenarios/`, and one with every key.
const FILES: [&str; 5] = [
    include_str!("../../../tests/it/scenario/everything.json"),
    include_str!("../../../scenarios/quickstart.json"),
    include_str!("../../../scenarios/crash-and-wipe.json"),
    include_str!("../../../scenarios/counter-survives.json"),
    include_str!("../../../scenarios/relay-cut-off.json"),
];

/// Any text is a scenario that runs, or is refused in words.
fn scenarios(seed: u64) -> Input {
    let mut stream = stream(1, seed);
    let file = *one(&mut stream, &FILES);
    let text = mutated(&mut stream, file);
    let document = match Document::parse("fuzz.json", &text) {
        Ok(document) => document,
        Err(misfit) => return refused(&misfit.to_string()),
    };

    let scenario = match Scenario::read(&document) {
        Ok(scenario) => scenario,
        Err(misfit) => return refused(&misfit.to_string()),
    };

    let protocols: Protocols = all();
    let Some(named) = protocols.find(&scenario.protocol.name) else { return Input::Refused };
    let scenario = match named.protocol.in_full(&scenario, &document) {
        Ok(scenario) => scenario,
        Err(misfit) => return refused(&misfit.to_string()),
    };

    // What would take minutes is not what is looked for here.
    let load = |key: &str| document.get::<f64>(&format!("workload.{}.{key}", scenario.workload.name));
    let rate = load("rate").and_then(Result::ok).unwrap_or(5.0);
    if scenario.nodes > 100 || rate > 100.0 || scenario.drawn_faults(Span::from_secs(1)).len() > 100 {
        return Input::Refused;
    }

    let limit = document.get::<Span>(&format!("workload.{}.time_limit", scenario.workload.name));
    if limit.and_then(Result::ok).is_some_and(|limit| limit > Span::from_secs(100)) {
        return Input::Refused;
    }

    print_all(named.protocol, &Scenario { max_events: scenario.max_events.min(5_000), ..scenario });
    Input::Taken
}

fn refused(why: &str) -> Input {
    assert!(!why.is_empty());
    Input::Refused
}

/// Values that clients hand in and nodes say again, through loss, so that everything there is to print is
/// printed.
fn printers(seed: u64) -> Input {
    let mut stream = stream(2, seed);
    let (protocol, workload, request, key) = *one(
        &mut stream,
        &[
            ("gossip", "broadcast", "broadcast", "message"),
            ("flood", "broadcast", "broadcast", "message"),
            ("relay", "broadcast", "broadcast", "message"),
            ("g-set", "g-set", "add", "element"),
            ("echo", "echo", "echo", "echo"),
        ],
    );

    let operations: Vec<String> = (0..6)
        .map(|at| {
            let value = value(&mut stream, 3);
            format!(r#"{{ "at": "{at}s", "client": {}, "node": "n{}", "request": {{ "type": "{request}", "{key}": {value} }} }}"#, at % 3, at % 3)
        })
        .collect();

    let knobs = if ["gossip", "g-set"].contains(&protocol) { r#""anti_entropy": null"# } else { "" };
    let text = format!(
        r#"{{ "name": "x", "seed": {seed}, "nodes": 3, "protocol": {{ "{protocol}": {{ {knobs} }} }},
              "network": {{ "latency": "5ms", "loss": 0.4 }}, "workload": {{ "{workload}": {{ "time_limit": "7s" }} }},
              "faults": [{{ "at": "3s", "for": "2s", "fault": {{ "wipe": "n1" }} }}],
              "operations": [{}], "settle": "1s" }}"#,
        operations.join(", ")
    );

    let protocols = all();
    let protocol = protocols.find(protocol).expect("it is there").protocol;
    match read(protocol, "fuzz.json", &text) {
        Ok(scenario) => {
            print_all(protocol, &scenario);
            Input::Taken
        }
        Err(misfit) => refused(&misfit.to_string()),
    }
}

/// Draws a run as a page. What is shown in it ends no script.
fn drawn(scenario: &Scenario, summary: &Summary, recording: &Recording) {
    let members = scenario.members();
    let told = Report::new(scenario, summary, Overridden::Yes, "").to_summary();
    let spread = Spread::with_grace_period(recording, &members, None);
    let stretch = TimeRange::new(Time::ZERO, recording.ended);
    let about = RunDescription {
        topology_seed: None,
        name: &scenario.name,
        subject: &told.subject,
        told: Some(&told),
        topology: Some(scenario.topology),
        value: None,
        above: "",
        note: &scenario.about,
        at: None,
    };

    let page =
        page(&RunView { run: recording, members: &members, spread: &spread, stretch, why: &[] }, &about);
    assert_eq!(page.matches("<script").count(), 21, "{}", scenario.name);
}

/// Runs a scenario, and prints it in all ways.
fn print_all(protocol: &dyn Protocol, scenario: &Scenario) {
    let header = Header {
        topology_seed: None,
        value_sizes: None,
        trace: FORMAT,
        version: "0",
        scenario: &scenario.name,
        seed: 0,
        absent: &scenario.absent,
        topology: scenario.topology,
        nodes: scenario.nodes,
        protocol: "x",
    };

    let mut tracer = Tracer::new(Vec::new(), &header);
    let mut recorder = Recorder::new(Window::ALL);
    let summary =
        run_with_stories(protocol, scenario, Some(&mut MultiObserver(vec![&mut tracer, &mut recorder])));
    drawn(scenario, &summary, &recorder.finish());

    let trace = tracer.finish().expect("memory takes all");
    let mut again = Tracer::new(Vec::new(), &header);
    trace_reader::replay_trace(&trace[..], &mut again).unwrap_or_else(|error| panic!("{error}"));
    assert!(again.finish().expect("memory takes all") == trace, "a trace that is told again is the same");

    let report = Report::new(scenario, &summary, Overridden::Yes, "replay");
    for text in [report.text(ColourMode::Plain), report.map(), lanes(protocol, scenario, &summary)] {
        let steers = text.chars().find(|c| c.is_control() && *c != '\n');
        assert_eq!(steers, None, "nothing steers a terminal: {text:?}");
    }

    let json = report.json(None);
    serde_json::from_str::<&serde_json::value::RawValue>(&json).expect("a report is JSON");
    let mut transcript = rumormill_programs::packets::new_transcript(Vec::new(), Window::ALL);
    trace_reader::replay_trace(&trace[..], &mut transcript).unwrap_or_else(|error| panic!("{error}"));

    let written = serde_json::to_string(&explicit(protocol, scenario)).expect("a scenario can be written");
    read(protocol, "explicit", &written).unwrap_or_else(|misfit| panic!("{misfit}\n{written}"));
}

fn lanes(protocol: &dyn Protocol, scenario: &Scenario, summary: &Summary) -> String {
    let values: Vec<Value> = summary.problems.iter().filter_map(|problem| problem.value.clone()).collect();
    let mut lanes = SequenceDiagram::new(&values);
    protocol.run(scenario, None, Some(&mut lanes));
    lanes.render(&scenario.members())
}
