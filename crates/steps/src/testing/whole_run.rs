//! The files that show all of a run for which a test fails: a transcript, a trace, and a capture of its
//! packets. They are in Cargo's target folder, so that nobody commits them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use rumormill_diagram::capture::{Capture, CaptureFile};
use rumormill_diagram::selection::Timeline;
use rumormill_diagram::transcript::{Transcript, Window};
use rumormill_engine::base::hash::hash_of;
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::printable;
use rumormill_engine::base::time::Time;
use rumormill_engine::node::inspection::{InspectedState, Snapshot};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::{MultiObserver, Observer, TraceEvent};
use rumormill_engine::watch::breakpoint::Breakpoint;
use rumormill_engine::watch::states::recorded::RecordedStates;
use rumormill_harness::failure_file::{format_path, write_at_once};
use rumormill_harness::panics::QuietThread;
use rumormill_harness::secret_variables::mask_bytes;
use rumormill_node::base::id::labels::NodeLabels;
use rumormill_search::execution::trace_header::new_tracer;
use rumormill_search::judging::Summary;
use rumormill_search::protocol::Protocol;
use rumormill_search::protocol::options::{RunOptions, additions_of};
use rumormill_search::protocol::role_names::show_role_names;
use serde_json::json;

use super::test_failure::describe_verdict;

/// Maximum size of each file, in megabytes. A longer run is cut.
const MAX_FILE_MEGABYTES: usize = 20;
const MAX_FILE_BYTES: usize = MAX_FILE_MEGABYTES * 1_000_000;

/// Maximum number of characters that the name of a file takes from that of its scenario.
const MAX_NAME_CHARS: usize = 40;

/// Maximum number of problems in the last line of a trace.
const MAX_PROBLEMS: usize = 10;

/// A run whose files have been written.
pub(super) struct WholeRun {
    pub(super) summary: Summary,
    /// The number of its last event, even if the files are cut before that.
    pub(super) event_count: u64,
    /// The rows of a report that name the files.
    pub(super) rows: String,
}

/// Repeats a run, writes its files, and returns the rows of a report that name them.
pub(super) fn write_whole_run(protocol: &dyn Protocol, scenario: &Scenario) -> String {
    let _quiet = QuietThread::begin();
    record_whole_run(protocol, scenario, None, None).rows
}

/// Makes a run that stops at the breakpoint, and writes its files. A `timeline` sees it, too.
pub(super) fn record_whole_run(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    breakpoint: Option<&Breakpoint>,
    timeline: Option<&mut Timeline>,
) -> WholeRun {
    let _names = show_role_names(protocol, scenario);

    // The run has an observer for each of the three files.
    let text = Lines::default();
    let trace = Lines::default();
    let transcript = Transcript::new(&text, Window::ALL).with_names(&scenario.names);
    let mut transcript = transcript.with_steps(scenario.traits.has_steps).in_full();
    let mut tracer = new_tracer(&trace, scenario);
    let mut capture = Capture::new(&scenario.names, Window::ALL, MAX_FILE_BYTES);

    let mut text_observer = UntilFull(&mut transcript, &text);
    let mut trace_observer = UntilFull(&mut tracer, &trace);
    let mut states = StateRecorder { server_count: scenario.traits.server_count, ..StateRecorder::default() };
    let mut state_observer = UntilFull(&mut states, &trace);
    let mut counter = EventCounter(0);
    let mut observers = MultiObserver(vec![
        &mut text_observer,
        &mut trace_observer,
        &mut state_observer,
        &mut capture,
        &mut counter,
    ]);
    observers.0.extend(timeline.map(|timeline| timeline as &mut dyn Observer));
    let mut options = RunOptions::new(None, Some(&mut observers));
    additions_of(&mut options).breakpoint = breakpoint;
    let summary = protocol.run_with(scenario, options);

    // The last line of each file has the verdict, even if events before it are missing.
    let mut text = text.take();
    text.end_with(format!("\n{}\n", describe_verdict(scenario, &summary)).as_bytes());

    let mut trace = trace.take();
    tracer.result(summary.ended, &to_result(scenario, &summary, &states.recorded));
    trace.end_with(&tracer.finish().map_or_default(|lines| lines.0.take()));

    let path = to_whole_run_path(scenario, &summary);
    let text_rows = text.write("events", "", &path.with_extension("txt"));
    let trace_rows = write_trace(trace, &path.with_extension("jsonl"));
    let capture_rows = write_capture(capture, &path.with_extension("pcapng"));
    WholeRun { summary, event_count: counter.0, rows: text_rows + &trace_rows + &capture_rows }
}

/// Returns the path, without an extension, that depends only on the scenario and on how its run fails.
fn to_whole_run_path(scenario: &Scenario, summary: &Summary) -> PathBuf {
    let hash = hash_of(&(scenario.to_concise_json(), summary.fingerprint(scenario))) as u32;
    to_run_path(&scenario.name, &format!("{hash:08x}"))
}

/// Writes the trace of a run, and returns the rows of a report that name the file.
fn write_trace(trace: RunFile, path: &Path) -> String {
    let mut rows = trace.write("trace", "rumormill view ", path);
    if !is_installed("rumormill") {
        rows += &format!("          (to get this command: {})\n", describe_installation());
    }
    rows
}

/// Writes the packets of a run, if it has any, and returns the rows of a report that name the file.
fn write_capture(capture: Capture, path: &Path) -> String {
    let Some(CaptureFile { bytes, is_cut }) = capture.finish() else { return String::new() };
    let mut rows = RunFile { bytes, is_cut }.write("pcap", "wireshark ", path);
    if !is_installed("wireshark") {
        rows += "          (to get this command: install the package `wireshark`, or see wireshark.org)\n";
    }
    rows
}

fn is_installed(command: &str) -> bool {
    let name = format!("{command}{}", std::env::consts::EXE_SUFFIX);
    let folders = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&folders).any(|folder| folder.join(&name).is_file())
}

/// Returns the command that installs the program from the same sources as this library.
/// A dependency on a folder or on git has them around this file, and one from a registry has not.
fn describe_installation() -> String {
    // Below `crates/`, the path of this file has one component for each part of its module path, and `src`.
    let depth = module_path!().split("::").count() + 1;
    let crates = Path::new(file!()).ancestors().nth(depth);
    let package = crates.map(|crates| crates.join("cli"));
    match package.filter(|package| package.is_absolute() && package.join("src/main.rs").is_file()) {
        Some(package) => format!("cargo install --locked --path {}", format_path(&package)),
        None => format!("cargo install --locked rumormill-cli@{}", env!("CARGO_PKG_VERSION")),
    }
}

/// Returns the path, without an extension, for the files of one run of a scenario.
pub(super) fn to_run_path(scenario_name: &str, run_name: &str) -> PathBuf {
    let name: String = scenario_name.chars().take(MAX_NAME_CHARS).collect();
    let name = format!("{name}-{run_name}").replace(|c: char| !c.is_ascii_alphanumeric() && c != '_', "-");
    find_run_folder().join(name)
}

/// Returns the folder for the files of all runs.
pub(super) fn find_run_folder() -> PathBuf {
    find_target_folder().join("rumormill")
}

/// Returns the folder in which Cargo has built this program. Cargo marks it with at least one of two files.
fn find_target_folder() -> PathBuf {
    let program = std::env::current_exe().unwrap_or_default();
    let marks = ["CACHEDIR.TAG", ".rustc_info.json"];
    let marked = program.ancestors().find(|folder| marks.iter().any(|mark| folder.join(mark).exists()));
    marked.unwrap_or(Path::new("target")).to_owned()
}

/// Returns the `result` of a trace, with as much as `view` needs to show the verdict, its evidence and the
/// states of the nodes.
fn to_result(scenario: &Scenario, summary: &Summary, states: &RecordedStates) -> String {
    let verdict = describe_verdict(scenario, summary);
    let _ids = NodeLabels::show(Vec::new());
    let mut problems = Vec::new();
    for problem in summary.problems.iter().take(MAX_PROBLEMS) {
        let value = problem.value.as_ref().map(|value| value.text());
        let evidence = summary.evidence_of(problem);
        problems.push(
            json!({ "text": problem.text, "kind": problem.kind, "value": value, "evidence": evidence }),
        );
    }

    let mut figures = Vec::new();
    for (key, metric) in summary.by_key(scenario, std::iter::empty()) {
        figures.push(json!({ "key": key, "value": metric, "text": metric.to_string() }));
    }

    let result = json!({
        "scenario": scenario.name,
        "subject": format!("a run of a test, seed {}", scenario.seed),
        "verdict": summary.verdict,
        "expected": "",
        "verdicts": summary.problems.first().map_or("", |problem| &problem.text),
        "problems": problems,
        "stories": [],
        "unmet": [],
        "warnings": summary.warnings,
        "text": verdict,
        "figures": figures,
        "states": states,
        "digest": summary.digest.to_string(),
    });
    result.to_string()
}

struct RunFile {
    bytes: Vec<u8>,
    /// Whether the end of the run is missing.
    is_cut: bool,
}

impl RunFile {
    /// Keeps only the whole lines that fit into `max_bytes`.
    fn cut_to(&mut self, max_bytes: usize) {
        if self.bytes.len() > max_bytes {
            let last_break = self.bytes[..max_bytes].iter().rposition(|byte| *byte == b'\n');
            self.bytes.truncate(last_break.map_or(0, |position| position + 1));
            self.is_cut = true;
        }
    }

    /// Appends these bytes, and makes room for them if the file is full.
    fn end_with(&mut self, ending: &[u8]) {
        self.cut_to(MAX_FILE_BYTES.saturating_sub(ending.len()));
        self.bytes.extend(ending);
    }

    /// Writes the file, and returns its row. `command` opens it.
    fn write(&self, label: &str, command: &str, path: &Path) -> String {
        let name = format_path(path);
        // The code under test may send or log a variable, and CI jobs upload these files.
        let mut bytes = self.bytes.clone();
        mask_bytes(&mut bytes);

        let text = match write_at_once(path, &bytes) {
            Ok(()) if self.is_cut => format!("{command}{name}  (only the first {MAX_FILE_MEGABYTES} MB)"),
            Ok(()) => format!("{command}{name}"),
            Err(error) => format!("{name} cannot be written: {}", printable(&error.to_string())),
        };
        format!("  {label:<6}  {text}\n")
    }
}

/// The text that an observer has written so far.
#[derive(Default)]
struct Lines(RefCell<Vec<u8>>);

impl Lines {
    fn is_full(&self) -> bool {
        self.0.borrow().len() > MAX_FILE_BYTES
    }

    fn take(&self) -> RunFile {
        let mut file = RunFile { bytes: self.0.take(), is_cut: false };
        file.cut_to(MAX_FILE_BYTES);
        file
    }
}

impl Write for &Lines {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.borrow_mut().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// An observer that counts the events which have a number.
struct EventCounter(u64);

impl Observer for EventCounter {
    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        if !event.is_annotation() {
            self.0 += 1;
        }
    }
}

/// An observer that records the state which each node offers, or else its durable state.
#[derive(Default)]
struct StateRecorder {
    recorded: RecordedStates,
    durable_hashes: BTreeMap<NodeId, u64>,
    /// Higher ids are those of clients, whose durable state is a placeholder.
    server_count: Option<u32>,
}

impl Observer for StateRecorder {
    fn see(&mut self, _: Time, _: &TraceEvent<'_>) {}

    fn wants_states(&self) -> bool {
        true
    }

    fn see_state(&mut self, now: Time, node: NodeId, state: &InspectedState<'_>) {
        let mut shown = state.0.to_offered();
        if shown.is_null() && self.server_count.is_none_or(|count| node.0 < count) {
            let known_hash = self.durable_hashes.get(&node).copied();
            let Some((hash, durable)) = state.0.to_changed_durable(known_hash) else { return };
            self.durable_hashes.insert(node, hash);
            shown = json!({ "durable": durable });
        }

        let snapshot =
            Snapshot { role: state.0.role(), offered: shown.into(), durable: None, outputs: Vec::new() };
        self.recorded.push(now, node, &InspectedState(&snapshot), Time::MAX);
    }
}

/// An observer that gets no further event once its text is full, so that a flood costs little time.
struct UntilFull<'a>(&'a mut dyn Observer, &'a Lines);

impl Observer for UntilFull<'_> {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if !self.1.is_full() {
            self.0.see(now, event);
        }
    }

    fn wants_states(&self) -> bool {
        self.0.wants_states() && !self.1.is_full()
    }

    fn see_state(&mut self, now: Time, node: NodeId, state: &InspectedState<'_>) {
        if self.wants_states() {
            self.0.see_state(now, node, state);
        }
    }
}
