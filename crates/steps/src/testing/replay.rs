//! Repeats the one saved run that the variable `RUMORMILL_REPLAY` names, in place of a test's own runs.
//!
//! The test that owns the file always fails, so that its output is shown. Other tests are skipped, and a
//! program that has only such tests fails at its end. So a forgotten variable gives no green result.

use std::num::NonZeroU64;
use std::path::Path;

use rumormill_diagram::selection::Timeline;
use rumormill_diagram::sequence_diagram::terminal::{DiagramStyle, draw_diagram};
use rumormill_engine::base::text::{format_count, printable};
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::traits::to_failure_folder;
use rumormill_engine::watch::breakpoint::Breakpoint;
use rumormill_engine::workload::Verdict;
use rumormill_harness::debugger::{has_stopped_in_debugger, stop_in_debugger};
use rumormill_harness::failure_file::{FailureFile, format_path, write_at_once};
use rumormill_harness::output::print_note;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::replay_request::{
    REPLAY_VARIABLE, ReplayRequest, demand_taker, format_replay_row, take_file,
};
use rumormill_harness::secret_variables::mask_text;
use rumormill_search::judging::summary::is_failure;
use rumormill_search::protocol::role_names::show_role_names;
use rumormill_search::protocol::{Protocol, read};
use rumormill_search::retest::expect_pass;

use super::cluster::or_panic;
use super::test_failure::{describe_verdict, to_focus};
use super::whole_run::{WholeRun, find_run_folder, record_whole_run};

/// What a test does after [`replay_or_skip`] has returned.
#[derive(Clone, Copy, PartialEq, Eq)]
#[must_use]
pub(super) enum TestMode {
    /// The variable is not set, so the test makes its own runs.
    Run,
    /// The run belongs to another test, whose breakpoints and coverage this one must not disturb.
    Skip,
}

/// Obeys the variable in the test of a scenario.
///
/// # Panics
/// With the report of the run if the test takes the file, and if the variable is invalid.
#[track_caller]
pub(super) fn replay_or_skip(protocol: &dyn Protocol, scenario: &Scenario) -> TestMode {
    let folder = to_failure_folder(scenario, protocol.node_type_name());
    replay_or_skip_folder(protocol, &folder, &|request| is_own_file(request, scenario, &folder))
}

/// Like [`replay_or_skip`], with another rule for the files that the test owns. `folder` names the test.
#[track_caller]
pub(super) fn replay_or_skip_folder(
    protocol: &dyn Protocol,
    folder: &str,
    is_owned: &dyn Fn(&ReplayRequest) -> bool,
) -> TestMode {
    let Some(request) = or_panic(ReplayRequest::read()) else { return TestMode::Run };
    assert!(!take_or_skip(folder, || is_owned(&request)), "{}", read_and_replay(protocol, &request));
    TestMode::Skip
}

/// Obeys the variable in a test that cannot be skipped, because proptest runs it.
#[cfg(feature = "proptest")]
pub(super) fn replay_if_owned(protocol: &dyn Protocol, scenario: &Scenario) {
    let Some(request) = or_panic(ReplayRequest::read()) else { return };
    let folder = to_failure_folder(scenario, protocol.node_type_name());
    let is_taken = is_own_file(&request, scenario, &folder) && take_file();
    assert!(!is_taken, "{}", read_and_replay(protocol, &request));
    demand_taker();
}

/// Returns whether a file belongs to the test of a scenario, which saves its failures in this folder.
pub(super) fn is_own_file(request: &ReplayRequest, scenario: &Scenario, folder: &str) -> bool {
    if request.is_below_any(folder) {
        return true;
    }
    // Tests of other nodes may have a scenario with the same name, and so a folder that ends alike.
    if request.path.parent().and_then(Path::file_name) == Path::new(folder).file_name() {
        return false;
    }

    // A copy elsewhere names its test.
    let text = std::fs::read_to_string(&request.path).unwrap_or_default();
    let Ok(document) = Document::parse("", &text) else { return false };
    let has_protocol =
        document.root().child("protocol").is_some_and(|it| it.keys() == [&*scenario.protocol.name]);
    has_protocol
        && document.get::<String>("name").is_some_and(|name| name.is_ok_and(|it| it == scenario.name))
}

/// Returns whether the test with this folder must repeat the file. Otherwise notes that it is skipped.
pub(super) fn take_or_skip(folder: &str, is_owned: impl FnOnce() -> bool) -> bool {
    let reason = if !is_owned() {
        "which is not in that folder"
    } else if take_file() {
        return true;
    } else {
        "which another test repeats"
    };

    demand_taker();
    print_note(&format!(
        "skipped the test of {}, which proves nothing: {REPLAY_VARIABLE} names a file, {reason}",
        printable(folder)
    ));
    false
}

/// Repeats a file that is a whole scenario, and returns the message with which its test fails.
pub(super) fn read_and_replay(protocol: &dyn Protocol, request: &ReplayRequest) -> String {
    let text = match std::fs::read_to_string(&request.path) {
        Ok(text) => text,
        Err(error) => return format!("{REPLAY_VARIABLE}: {}: {error}\n", format_path(&request.path)),
    };
    match read(protocol, &request.path.to_string_lossy(), &text) {
        Ok(scenario) => replay(protocol, request, scenario),
        Err(error) => format!("{REPLAY_VARIABLE} names a file that this test cannot run:\n{error}\n"),
    }
}

/// Makes the run of a request on the calling thread, and returns the message with which its test fails.
/// It makes no further run, so its diagram does not compare the run with one that passes.
pub(super) fn replay(protocol: &dyn Protocol, request: &ReplayRequest, mut scenario: Scenario) -> String {
    scenario.expect = expect_pass(&scenario.expect);

    // On a quiet thread, the verdict gets the location of a panic, but its stack is not printed.
    let _quiet = if wants_backtrace() { None } else { Some(QuietThread::begin()) };
    let _names = show_role_names(protocol, &scenario);
    let breakpoint = request.stop_before.map(|number| Breakpoint::new(number, stop_before_event));
    let mut timeline = Timeline::default();
    let WholeRun { summary, event_count, rows } =
        record_whole_run(protocol, &scenario, breakpoint.as_ref(), Some(&mut timeline));

    let mut report = String::new();
    if let Some(number) = request.stop_before.filter(|number| number.get() > event_count) {
        let events = format_count(event_count, "event");
        report += &format!("{REPLAY_VARIABLE} names the event {number}, but this run has only {events}.\n\n");
    }

    if summary.verdict == Verdict::Pass && !is_failure(&scenario, &summary) {
        report += "UNKNOWN  The saved run passes now, but other timing may still show its bug.";
    } else {
        let diagram = draw_diagram(&timeline, &to_focus(&scenario, &summary), DiagramStyle::default());
        report += &format!("{}\n\n{}", describe_verdict(&scenario, &summary), diagram.trim_end());
    }
    mask_text(&format!(
        "{report}\n\n{rows}  note    this test has made only the saved run. To test a fix, unset {REPLAY_VARIABLE}\n"
    ))
}

fn wants_backtrace() -> bool {
    std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0")
}

fn stop_before_event(number: NonZeroU64) {
    print_note(&format!("stopping before the event {number}: set your breakpoints, and continue"));
    stop_in_debugger();
    if !has_stopped_in_debugger() {
        print_note("no debugger has stopped the run, so it goes on");
    }
}

/// Writes a run that is not among the saved failures to the target folder, and returns the row of a report
/// that repeats it. The path ends in the folder of its test, which therefore owns it.
pub(super) fn save_for_replay(protocol: &dyn Protocol, scenario: &Scenario) -> String {
    let file = FailureFile::new(scenario.to_concise_json());
    let folder = to_failure_folder(scenario, protocol.node_type_name());
    let path = find_run_folder().join(file.to_path(&folder));
    _ = write_at_once(&path, file.json.as_bytes());
    format_replay_row(&path)
}
