//! The logs of nodes are on the timeline of a run, and reading them never changes the run.
//! This file has the notes of Rust nodes.

use std::cell::Cell;
use std::fmt;

use expect_test::expect;
use rumormill::NodeId;
use rumormill::cluster::{Cluster, ms};
use rumormill::node::{Call, Context, Durability, Node};
use rumormill::run::{Summary, of, read};
use rumormill::sim::Observer;
use rumormill::solo::Solo;
use rumormill::time::Time;
use rumormill::workload::echo::{Echo, Request, Response};
use rumormill_cli::export::{Exporter, Format, Part};
use rumormill_diagram::transcript::{Transcript, Window};
use rumormill_node::stdio::Stdio;
use rumormill_programs::recording::Recorder;
use support::{CommandOutput, Workspace, choose_cases, example};

#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod programs;

const ALL_OPTIONS: [&str; 4] = ["--log-stderr", "--log-net-send", "--log-net-recv", "--logs=logs"];

/// Returns a scenario of two nodes in which n1 gets these texts, one each second from 1 s on.
fn scenario(texts: &[&str]) -> String {
    let to_operation = |(second, text)| {
        format!(r#"{{ "at": "{second}s", "node": "n1", "request": {{ "type": "echo", "echo": "{text}" }} }}"#)
    };
    let operations: Vec<String> = (1..).zip(texts).map(to_operation).collect();
    format!(
        r#"{{ "name": "talk", "nodes": 2, "protocol": {{ "echo": {{}} }}, "workload": {{ "echo": {{ "time_limit": "6s" }} }},
             "settle": "0s", "operations": [{}] }}"#,
        operations.join(", ")
    )
}

thread_local! {
    static FORMATTED_NOTES: Cell<u32> = const { Cell::new(0) };
}

/// A text that counts how often it is formatted.
struct Counted<'a>(&'a str);

impl fmt::Display for Counted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        FORMATTED_NOTES.set(FORMATTED_NOTES.get() + 1);
        f.write_str(self.0)
    }
}

/// An echo node that notes each request, and answers after a sync.
struct Talker;

impl Node for Talker {
    const DURABILITY: Durability = Durability::OnSync;
    type Workload = Echo;
    type Config = ();
    type Message = ();
    type Timer = ();
    type Durable = ();

    fn start(_: &(), (): (), _: &mut Context<'_, Self>) -> Self {
        Talker
    }

    fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
        let text = echo.to_string().replace('"', "");
        ctx.note(format_args!("got {}", Counted(&text)));
        match text.as_str() {
            "panic" => panic!("as requested"),
            "odd" => ctx.note("\u{1b}[31mred\u{1b}[0m\u{7} <b>;\n\n=second, line"),
            "flood" => {
                for number in 0..12_000 {
                    ctx.note(number);
                }
            }
            _ => {}
        }

        ctx.sync(&());
        ctx.reply(call, Response::EchoOk { echo });
    }

    fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}

    fn on_timer(&mut self, (): (), _: &mut Context<'_, Self>) {}
}

fn run_talker(texts: &[&str], observer: Option<&mut dyn Observer>) -> Summary {
    of::<Talker>().run(&read(of::<Talker>(), "talk", &scenario(texts)).unwrap(), None, observer)
}

fn echo(text: &str) -> Request {
    Request::Echo { echo: serde_json::from_str(&format!("{text:?}")).unwrap() }
}

#[test]
fn notes_follow_their_input_and_survive_a_panic() {
    let mut text = Vec::new();
    run_talker(&["odd", "panic"], Some(&mut Transcript::new(&mut text, Window::ALL)));
    let lines: String = String::from_utf8(text).unwrap().split_inclusive('\n').map(str::trim_start).collect();
    expect![[r#"
        0.000000s  n0            start         incarnation 0
        0.000000s  n1            start         incarnation 0
        1.000000s  c0 -> n1      invoke        echo "odd"
        1.000000s  c0 -> n1      request
        1.000000s  n1            log           got odd
        1.000000s  n1            log           red\u{7} <b>;
        1.000000s  n1            log           =second, line
        1.000000s  n1            sync
        1.001000s  n1            synced
        1.001000s  n1 -> c0      ok            echo_ok "odd"
        2.000000s  c0 -> n1      invoke        echo "panic"
        2.000000s  c0 -> n1      request
        2.000000s  n1            log           got panic
    "#]]
    .assert_eq(&lines);
}

#[test]
fn notes_are_formatted_only_if_they_are_read_and_are_no_events() {
    let unobserved = run_talker(&["a", "b"], None);
    assert_eq!(FORMATTED_NOTES.get(), 0);
    let mut transcript = Transcript::new(Vec::new(), Window::ALL);
    let observed = run_talker(&["a", "b"], Some(&mut transcript));
    // The check of recovery asks both nodes once more.
    assert_eq!(FORMATTED_NOTES.get(), 4);
    assert_eq!((observed.digest, observed.counters), (unobserved.digest, unobserved.counters));
    assert_eq!(transcript.finish().unwrap().1, observed.counters.events);
}

#[test]
fn the_last_lines_are_kept_if_there_are_too_many() {
    let mut recorder = Recorder::new(Window::ALL);
    run_talker(&["flood"; 6], Some(&mut recorder));
    let recording = recorder.finish();
    let texts: Vec<&str> = recording.logs.iter().map(|line| &*line.text).collect();
    assert_eq!((texts.len(), recording.logs_left_out), (50_001, 10_005));
    assert_eq!(texts[40_000..40_002], ["[2001 lines left out]", "2000"]);
    assert_eq!(texts.last(), Some(&"11999"));
}

#[test]
fn exports_have_the_log_as_text() {
    let export = |format, texts: &[&str]| {
        let mut text = Vec::new();
        let mut exporter = Exporter::new(&mut text, format, Part { window: Window::ALL, value: None });
        run_talker(texts, Some(&mut exporter));
        exporter.finish().unwrap();
        String::from_utf8(text).unwrap()
    };

    assert!(export(Format::Csv, &["odd"]).contains("1000000000,log,n1,,,,,\"'=second, line\"\n"));
    let perfetto: serde_json::Value = serde_json::from_str(&export(Format::Perfetto, &["odd"])).unwrap();
    assert!(perfetto["traceEvents"].as_array().unwrap().iter().any(|event| event["name"] == "log: got odd"));
    let mermaid = export(Format::Mermaid, &["flood", "odd"]);
    assert!(mermaid.contains("9904 earlier log lines left out"), "{mermaid}");
    assert!(mermaid.contains("logs: red#92;u{7} #60;b#62;#59;\n"), "{mermaid}");
}

#[test]
fn tests_and_served_nodes_have_notes() {
    let mut solo = Solo::<Talker>::new((), NodeId(1), 2, 0);
    solo.elapse(ms(5));
    solo.request(echo("a"));
    let notes = solo.notes();
    assert_eq!((notes[0].at, notes[0].node, &*notes[0].text), (Time::ZERO + ms(5), NodeId(1), "got a"));

    let mut cluster = Cluster::<Talker>::new(2).start();
    cluster.call(1, echo("a")).unwrap();
    cluster.call(0, echo("b")).unwrap();
    let notes: Vec<String> =
        cluster.notes().iter().map(|note| format!("{} {}", note.node, note.text)).collect();
    assert_eq!(notes, ["n1 got a", "n0 got b"]);

    let mut host = Stdio::new::<Talker>((), 0);
    for body in [r#""type": "init", "node_id": "n0", "node_ids": ["n0"]"#, r#""type": "echo", "echo": "a""#] {
        let line = format!(r#"{{"src": "c1", "dest": "n0", "body": {{{body}, "msg_id": 1}}}}"#);
        host.line(line.as_bytes(), Time::ZERO);
    }

    assert_eq!(host.take_output().notes, ["got a"]);
}

/// The ring loses the value 7, because n1 is cut off. Without the partition it passes.
const RING: &str = r#"{ "name": "ring", "nodes": 3, "protocol": { "ring": {} }, "network": { "latency": "10ms" }, "settle": "1s",
    "workload": { "broadcast": { "time_limit": "2s" } },
    "operations": [{ "at": "1s", "node": "n0", "request": { "type": "broadcast", "message": 7 } }],
    "faults": [{ "at": "0s", "for": "2s", "fault": { "partition": [["n1"], ["rest"]] } }] }"#;

/// Runs a command of the program with Rust nodes that write notes.
#[cfg(unix)]
fn run_ring(workspace: &Workspace, command: &str) -> CommandOutput {
    workspace.shell(&format!("rm -rf logs; exec '{}' {command}", example("odd_nodes").display()))
}

#[test]
#[cfg(unix)]
fn rust_nodes_log_what_they_receive_note_and_send_in_this_order() {
    let workspace = Workspace::with("ring.json", RING);
    let run = "run ring.json --json --set 'faults=[]'";
    let plain = run_ring(&workspace, run);
    for option in ALL_OPTIONS {
        assert_eq!(run_ring(&workspace, &format!("{run} {option}")).stdout, plain.stdout, "{option}");
    }

    let output = run_ring(&workspace, &format!("{run} {}", ALL_OPTIONS.join(" ")));
    let before_reads: String =
        output.stderr.split_inclusive('\n').filter(|line| line.starts_with('1')).collect();
    expect![[r#"
        1.000s recv n0: {"src": "c0", "dest": "n0", "body": {"type": "broadcast", "message": 7}}
        1.000s n0: learns 7
        1.000s send n0: {"src": "n0", "dest": "c0", "body": {"type": "broadcast_ok"}}
        1.000s send n0: {"src": "n0", "dest": "n1", "body": {"type": "pass", "message": 7, "hops": 1, "mark": 0}}
        1.010s recv n1: {"src": "n0", "dest": "n1", "body": {"type": "pass", "message": 7, "hops": 1, "mark": 0}}
        1.010s n1: learns 7
        1.010s send n1: {"src": "n1", "dest": "n2", "body": {"type": "pass", "message": 7, "hops": 2, "mark": 0}}
        1.020s recv n2: {"src": "n1", "dest": "n2", "body": {"type": "pass", "message": 7, "hops": 2, "mark": 0}}
        1.020s n2: learns 7
        1.020s send n2: {"src": "n2", "dest": "n0", "body": {"type": "pass", "message": 7, "hops": 3, "mark": 0}}
        1.030s recv n0: {"src": "n2", "dest": "n0", "body": {"type": "pass", "message": 7, "hops": 3, "mark": 0}}
    "#]].assert_eq(&before_reads);

    assert_eq!(
        (workspace.read("logs/timeline.txt"), &*workspace.read("logs/n2.log")),
        (output.stderr, "learns 7\n")
    );
}

#[test]
#[cfg(unix)]
fn every_command_logs_the_runs_that_it_reports() {
    let workspace = Workspace::with("ring.json", RING);
    let test = "test -w broadcast -p ring --node-count 2 --time-limit 2 --loss 1";
    for (command, marks, folder) in choose_cases(
        3,
        [
            ("run ring.json --check-determinism", "", ""),
            ("replay ring.json", "", ""),
            ("view ring.json", "", ""),
            ("view ring.json --format csv", "", ""),
            ("why ring.json --samples 2 --grid 2", "", ""),
            ("shrink ring.json", "", ""),
            ("explore ring.json --set 'faults=[]' --kinds lose", "", ""),
            ("explore ring.json --set 'faults=[]' --kinds lose --seeds 3..5", "[seed 4] ", "seed-4"),
            ("sweep ring.json --seeds 3..5", "[seed 4] ", "seed-4"),
            ("sweep ring.json --seeds 3..5 --vary nodes=3,4", "[nodes 4] [seed 4] ", "2-nodes-4/seed-4"),
            ("compare gossip ring --scenario ring.json --seeds 3..5", "[ring] [seed 4] ", "2-ring/seed-4"),
            (test, "", ""),
            (&format!("{test} --seeds 3..5"), "[seed 4] ", "seed-4"),
            (&format!("{test} --shrink"), "[shrunk] ", "shrunk"),
        ],
    ) {
        let output = run_ring(&workspace, &format!("{command} {}", ALL_OPTIONS.join(" ")));
        let timeline = workspace.read(&format!("logs/{folder}/timeline.txt"));
        let has_all_kinds = [": learns ", " send n", " recv n"].iter().all(|kind| timeline.contains(kind));
        assert!(output.code <= 2 && has_all_kinds, "{command}: {output:?}");
        let lines = output.stderr.split_inclusive('\n').filter_map(|line| line.strip_prefix(marks));
        let printed: String = lines.filter(|line| line.starts_with(|c: char| c.is_ascii_digit())).collect();
        assert_eq!(printed, timeline, "{command} prints one run, once");
    }
}
