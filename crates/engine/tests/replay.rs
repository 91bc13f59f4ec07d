//! The variable `RUMORMILL_REPLAY`, and the file of events, as docs/guides/debugging.md describes them.
//!
//! The module `user` has the tests that a user would write. The others start them in a process and a folder
//! of their own, as `cargo test` would.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use rumormill::prelude::*;
use rumormill::workload::g_set::{GSet, Request, Response};
use serde::{Deserialize, Serialize};

const SCENARIO: &str = r#"{
    "name": "set", "nodes": 2, "protocol": { "replica": {} }, "network": { "latency": { "constant": "1ms" } },
    "workload": { "g-set": { "rate": 5.0, "time_limit": "1s" } }, "nemesis": null
}"#;

/// The variable that selects the behaviour of the nodes. Only the processes of [`Project`] have it.
const FLAW: &str = "REPLAY_TEST_FLAW";

const SECRET: &str = "swordfish-4711";

fn has_flaw(name: &str) -> bool {
    std::env::var_os(FLAW).is_some_and(|flaw| flaw == name)
}

#[derive(Clone, Debug, Hash, Serialize, Deserialize)]
enum Message {
    Share { element: Value, padding: String },
}

/// A replica of a set. It prints its inputs, so that tests see when and where each handler runs.
struct Replica {
    elements: ValueSet,
    tick_count: u32,
}

#[expect(clippy::print_stderr, clippy::disallowed_methods, reason = "the tests read these lines")]
fn print_input(input: &str) {
    if std::env::var_os("RUMORMILL_REPLAY").is_some() {
        eprintln!("input: {input} on {}", std::thread::current().name().unwrap_or("a worker"));
    }
}

impl Node for Replica {
    type Workload = GSet;
    type Config = ();
    type Message = Message;
    type Timer = ();
    type Durable = ValueSet;

    fn start(_: &(), elements: ValueSet, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer((), Span::from_secs(4));
        Replica { elements, tick_count: 0 }
    }

    fn on_request(&mut self, request: Request, call: Call, ctx: &mut Context<'_, Self>) {
        print_input("request");
        let Request::Add { element } = request else {
            return ctx.reply(call, Response::ReadOk { value: self.elements.iter().cloned().collect() });
        };

        let padding = format!("{} {SECRET} end", "x".repeat(300));
        for peer in ctx.peers() {
            ctx.send(peer, Message::Share { element: element.clone(), padding: padding.clone() });
        }
        self.elements.insert(element);
        ctx.reply(call, Response::AddOk);
    }

    fn on_message(&mut self, _: NodeId, message: Message, _: &mut Context<'_, Self>) {
        print_input("deliver");
        assert!(!has_flaw("panics"), "no sharing");

        let Message::Share { element, .. } = message;
        if !has_flaw("ignores") && !has_flaw("panics late") {
            self.elements.insert(element);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
        print_input("timer");
        self.tick_count += 1;
        assert!(!has_flaw("panics late") || self.tick_count < 8, "too many ticks");
        ctx.set_timer((), Span::from_secs(4));
    }

    fn durable(&self) -> &ValueSet {
        &self.elements
    }

    fn inspect_state(&self) -> impl Serialize {
        serde_json::json!({ "ticks": self.tick_count })
    }
}

/// These do nothing unless a [`Project`] starts them.
mod user {
    use rumormill::run::{assert_all_fixed, assert_fixed, assert_seeds_pass};
    use rumormill::strategy::{Budget, storms};

    use super::{FLAW, Replica, SCENARIO};

    fn run_in_project(test: impl FnOnce()) {
        if std::env::var_os(FLAW).is_some() {
            test();
        }
    }

    #[test]
    fn search() {
        run_in_project(|| storms::<Replica>(SCENARIO).assert_pass_within(Budget::Cases(1)));
    }

    #[test]
    fn seeds() {
        run_in_project(|| assert_seeds_pass::<Replica>(SCENARIO, 0..1));
    }

    #[test]
    fn folder() {
        run_in_project(|| assert_all_fixed::<Replica>("failures"));
    }

    #[test]
    fn inline() {
        run_in_project(|| assert_fixed::<Replica>(SCENARIO));
    }

    #[test]
    fn other_scenario() {
        run_in_project(|| assert_seeds_pass::<Replica>(&SCENARIO.replace("\"set\"", "\"other\""), 0..1));
    }
}

/// The folder of a user's package, whose nodes have a flaw.
struct Project {
    folder: PathBuf,
    flaw: &'static str,
}

impl Project {
    fn new(name: &str, flaw: &'static str) -> Project {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("replay").join(name);
        _ = std::fs::remove_dir_all(&folder);
        std::fs::create_dir_all(&folder).expect("Cargo's folder is writable");
        Project { folder, flaw }
    }

    /// Returns the output of the tests in `user` whose names begin with `test`.
    /// An empty `replay` has no effect.
    fn run(&self, test: &str, replay: &str) -> String {
        self.run_command(Command::new(find_own_program()), test, replay)
    }

    fn run_command(&self, mut command: Command, test: &str, replay: &str) -> String {
        command.args([&format!("user::{test}"), "--nocapture", "--test-threads=2"]).current_dir(&self.folder);
        command.envs([(FLAW, self.flaw), ("RUMORMILL_REPLAY", replay), ("DB_PASSWORD", SECRET)]);
        command.env("PROPTEST_RNG_SEED", "1").env_remove("PROPTEST_CASES").env_remove("RUST_BACKTRACE");

        let output = command.output().expect("the program can be started");
        String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned()
    }
}

fn find_own_program() -> PathBuf {
    std::env::current_exe().expect("the program has a path")
}

/// Returns the path in the row of a report that begins with this text.
fn find_path<'a>(report: &'a str, start: &str) -> &'a str {
    let row = report.lines().find_map(|line| line.strip_prefix(start)).expect(report);
    row.trim_end_matches(" cargo test --no-fail-fast").trim_matches('\'')
}

fn find_replay_path(report: &str) -> &str {
    find_path(report, "  debug   RUMORMILL_REPLAY=")
}

fn read_events(report: &str) -> String {
    std::fs::read_to_string(find_path(report, "  events  ")).expect(report)
}

/// Returns the number and the kind of each event that calls a handler, apart from the starts.
fn list_inputs(events: &str) -> Vec<(u64, &'static str)> {
    let to_input = |line: &str| {
        let number = line.split_whitespace().next()?.parse().ok()?;
        let kind = ["request", "deliver", "timer"]
            .into_iter()
            .find(|kind| line.split_whitespace().any(|word| word == *kind))?;
        Some((number, kind))
    };
    events.lines().filter_map(to_input).collect()
}

#[track_caller]
fn assert_says(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is not in:\n{text}");
    }
}

#[test]
fn the_file_of_events_has_states_and_whole_messages_but_no_secret() {
    let events = read_events(&Project::new("events", "ignores").run("seeds", ""));
    let padding = format!("{} ************** end", "x".repeat(300));
    assert_says(
        &events,
        &["state         ticks: 0 -> 1", "durable       []", "durable       added ", &padding],
    );
    assert!(events.trim_start().starts_with("1 ") && !events.contains(SECRET), "{events}");
}

#[test]
fn each_kind_of_test_prints_a_line_that_makes_its_run_once_on_its_own_thread() {
    let project = Project::new("kinds", "panics");
    for test in ["search", "seeds", "folder", "inline"] {
        let report = project.run(test, "");
        let input_count = list_inputs(&read_events(&report)).len();

        let replay = project.run(test, find_replay_path(&report));
        assert_says(&replay, &["FAIL", "no sharing", "replay.rs:", "only the saved run", "1 failed"]);
        assert_eq!(replay.matches("input: ").count(), input_count, "{replay}");
        assert_eq!(replay.matches(&format!(" on user::{test}\n")).count(), input_count, "{replay}");
    }
}

#[test]
fn one_test_repeats_the_run_and_the_others_say_that_they_are_skipped() {
    let project = Project::new("owners", "panics");
    let output = project.run("", find_replay_path(&project.run("seeds", "")));
    assert_says(&output, &["4 passed; 1 failed", "Replica/other, which proves nothing"]);
    assert_eq!(output.matches("another test repeats").count(), 3, "{output}");
}

/// The node panics during the wait for late values, whose events reach the file only afterwards.
#[test]
fn a_stop_precedes_the_handler_of_its_event_and_changes_nothing() {
    let project = Project::new("stops", "panics late");
    let report = project.run("seeds", "");
    let events = read_events(&report);
    let inputs = list_inputs(&events);
    assert_says(&events, &["ticks: 6 -> 7", "too many ticks"]);

    for index in [0, 1, inputs.len() / 2, inputs.len() - 1] {
        let (number, kind) = inputs[index];
        let replay = project.run("seeds", &format!("{}:{number}", find_replay_path(&report)));
        let (before, after) = replay.split_once("so it goes on\n").expect(&replay);
        assert_eq!(before.matches("input: ").count(), index, "{replay}");
        assert!(after.starts_with(&format!("input: {kind}")), "{replay}");
        assert_eq!(read_events(&replay), events);
    }
}

#[test]
fn a_run_that_passes_now_does_not_pass_its_test() {
    let project = Project::new("fixed", "panics");
    let report = project.run("seeds", "");
    let replay = Project { flaw: "none", ..project }.run("seeds", find_replay_path(&report));
    assert_says(&replay, &["UNKNOWN  The saved run passes now", "1 failed"]);
}

#[test]
fn a_wrong_value_fails_the_test_and_says_what_is_wrong() {
    let project = Project::new("errors", "panics");
    let report = project.run("seeds", "");
    let path = find_replay_path(&report);
    std::fs::write(project.folder.join("failures/empty.json"), "{}").unwrap();

    for (value, error) in [
        ("missing.json:3", "names no file"),
        ("failures", "names no file"),
        (find_path(&report, "  events  "), "names no saved failure"),
        ("failures/empty.json", "that this test cannot run"),
        (&format!("{path}:0"), "\"0\", which is not the number of an event"),
        (&format!("{path}:last"), "\"last\", which is not the number of an event"),
        (&format!("{path}:9999"), "names the event 9999, but this run has only"),
    ] {
        assert_says(&project.run("folder", value), &[error, "1 failed"]);
    }
}

/// Returns why gdb cannot run a program here, if so. The gate does without it.
fn explain_missing_gdb() -> Option<&'static str> {
    let mut command = Command::new("gdb");
    match command.args(["-nx", "-batch", "-ex", "run", "true"]).output() {
        Ok(output) if output.status.success() => None,
        Ok(_) => Some("the right to trace processes. To run it in Docker, add --cap-add SYS_PTRACE"),
        Err(_) => Some("gdb. To run it, install that program, and add it to PATH"),
    }
}

#[test]
fn gdb_stops_on_the_thread_of_the_test_and_then_continues() {
    if let Some(need) = explain_missing_gdb() {
        _ = writeln!(std::io::stderr(), "skipped: a test needs {need}.");
        return;
    }

    let project = Project::new("gdb", "panics");
    let report = project.run("seeds", "");
    let (number, _) = list_inputs(&read_events(&report))[0];

    let mut gdb = Command::new("gdb");
    gdb.args(["-nx", "-batch", "-readnever", "-ex", "run", "-ex", "continue", "--args"])
        .arg(find_own_program());
    let output = project.run_command(gdb, "seeds", &format!("{}:{number}", find_replay_path(&report)));
    assert_says(&output, &["\"user::seeds\" received signal SIGTRAP", "no sharing", "1 failed"]);
    assert!(!output.contains("no debugger"), "{output}");
}
