//! Retests the saved failures of a test of nodes, as far as they still describe its nodes and steps.
//! If the variable `RUMORMILL_REPLAY` names one of them, it only repeats that run.

use std::error::Error;
use std::path::Path;

use crate::testing::examination::{Examination, limit_by_budget};
use crate::testing::replay::replay;
use crate::testing::strategy::test_search::{Retest, retest};
use rumormill_engine::run::read;
use rumormill_engine::run::search::reduction::StageLimit;
use rumormill_engine::scenario::hosts::{HOST_WORKLOAD, NODE_TEST_PROTOCOL, to_node_test_folder};
use rumormill_engine::sim::fault::FaultKind;
use rumormill_harness::allowance::{Allowance, Budget};
use rumormill_harness::failure_file::format_commands;
use rumormill_harness::failure_folder::{UnreadableFolder, list_saved_failures};
use rumormill_harness::further_failures::join_reports;
use rumormill_harness::output::print_note;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::replay_request::{REPLAY_VARIABLE, ReplayRequest, format_replay_row};
use rumormill_node::base::text::printable;
use serde_json::{Value, json};

use super::scenarios::apply_claims;
use super::session::NodeSession;
use crate::saved_run::{find_changed_steps, judge_forbidden_fault, judge_forbidden_run};

/// Repeats the run that the user has asked for, if that is one of this test, and returns its report.
/// A replay always ends its test with an error.
pub(super) fn replay_if_requested(session: &NodeSession) -> Result<(), String> {
    let Some(request) = ReplayRequest::read()? else { return Ok(()) };
    if request.is_below_any(&to_node_test_folder(&session.name)) {
        return Err(replay_file(session, &request));
    }
    print_note(&format!("`{}` runs as usual: {REPLAY_VARIABLE} names none of its files", session.name));
    Ok(())
}

/// Returns the number of failures that are fixed. The error has the reports on all others.
pub(super) fn retest_all(session: &NodeSession, budget: Budget) -> Result<u64, String> {
    let folder = to_node_test_folder(&session.name);
    let _quiet = QuietThread::begin();
    let folder = Path::new(&folder);
    let entries = if folder.exists() { list_saved_failures(folder) } else { Vec::new() };

    let limit = limit_by_budget(Allowance::start(budget));
    let mut fixed_count = 0;
    let mut reports = Vec::new();
    let mut obstacle = None;
    for entry in entries {
        let path = match entry {
            Ok(path) => path,
            Err(UnreadableFolder { path, error }) => {
                obstacle.get_or_insert(format!("{}: {error}", path.display()));
                continue;
            }
        };

        let name = path.display();
        match retest_file(session, &path, &limit) {
            Ok(Retest::Fixed) => fixed_count += 1,
            Ok(Retest::Untested(reason)) => print_note(&format!("{name} proves nothing: {reason}")),
            Ok(Retest::Fails(report) | Retest::FailsNearby(report)) => reports.push(report),
            // A file that cannot be run matters only once the test does not fail anyway.
            Ok(Retest::Outdated(reason)) => _ = obstacle.get_or_insert(describe_outdated(&path, &reason)),
            Err(error) => _ = obstacle.get_or_insert(describe_invalid(&path, &*error)),
        }
    }

    if !reports.is_empty() {
        return Err(join_reports(&reports));
    }
    obstacle.map_or(Ok(fixed_count), Err)
}

fn describe_outdated(path: &Path, reason: &str) -> String {
    format!(
        "UNKNOWN  This test proves nothing: its saved failure {} cannot be run, because {}. Adapt that file to \
         the test, or remove it.",
        path.display(),
        printable(reason)
    )
}

fn describe_invalid(path: &Path, error: &dyn Error) -> String {
    format!("{} is no saved failure of this test; remove it.\n{error}", path.display())
}

/// Repeats the run of one file, and returns its report.
fn replay_file(session: &NodeSession, request: &ReplayRequest) -> String {
    let file = match read_for_test(session, &request.path) {
        Ok(file) => file,
        Err(error) => return describe_invalid(&request.path, &*error),
    };
    match find_change(session, &file) {
        Some(reason) => describe_outdated(&request.path, &reason),
        None => replay(session.protocol, request, &file.to_string()),
    }
}

/// Reads a saved failure, and gives it the name that its test has now.
fn read_for_test(session: &NodeSession, path: &Path) -> Result<Value, Box<dyn Error>> {
    let mut file: Value = serde_json::from_str(&std::fs::read_to_string(path)?)?;

    // The test may have been renamed together with its folder.
    let name = json!(session.name);
    let test = file.pointer_mut(&format!("/protocol/{NODE_TEST_PROTOCOL}/test")).ok_or("it names no test")?;
    test.clone_from(&name);
    if let Some(test) = file.pointer_mut(&format!("/workload/{HOST_WORKLOAD}/test")) {
        test.clone_from(&name);
    }
    file["name"] = name;
    apply_claims(session, &mut file);
    Ok(file)
}

fn retest_file(session: &NodeSession, path: &Path, limit: StageLimit<'_>) -> Result<Retest, Box<dyn Error>> {
    let file = read_for_test(session, path)?;
    if let Some(change) = find_change(session, &file) {
        return Ok(Retest::Outdated(change));
    }

    let text = file.to_string();
    if let Some(outcome) =
        judge_forbidden_run(&session.outline, &file).or_else(|| judge_gone_nodes(session, &text))
    {
        return Ok(outcome);
    }

    if let Some(examination) = Examination::resume(session.protocol, path, &text, limit) {
        return Ok(Retest::Fails(examination.report()));
    }

    let to_forbidden = |kind: &FaultKind| judge_forbidden_fault(&session.outline, kind);
    let file_row = format_commands("file", path, &[]);
    Ok(match retest(session.protocol, "the file", &text, &|_| true, &to_forbidden)? {
        Retest::Fails(report) => Retest::Fails(report + &file_row + &format_replay_row(path)),
        Retest::FailsNearby(report) => Retest::FailsNearby(report + &file_row),
        outcome => outcome,
    })
}

/// Returns the result for a saved run in which more nodes are gone forever than its test now tolerates.
fn judge_gone_nodes(session: &NodeSession, text: &str) -> Option<Retest> {
    let scenario = read(session.protocol, "the file", text).ok()?;
    let gone_count = scenario.list_gone_nodes().len();
    let file_limit = session.file.find_tolerates();
    match session.tolerates.or(file_limit) {
        Some(limit) if scenario.tolerates != Some(limit) && gone_count > limit as usize => Some(
            Retest::Untested(format!("it loses more nodes than `.tolerates({limit})`, so remove the file")),
        ),
        // As for a fault that is merely missing, this may be an oversight.
        None if scenario.tolerates > Some(0) && gone_count > 0 => {
            Some(Retest::Outdated("it loses a node, and the test no longer calls `.tolerates`".to_owned()))
        }
        Some(_) | None => None,
    }
}

/// Returns why a file is no longer a run of its test, if so. Shrinking may have removed the last nodes and
/// clients, so the names in the file need only be a prefix of those in the test.
fn find_change(session: &NodeSession, file: &Value) -> Option<String> {
    let names = session.layout.to_names(session.outline.hosts.len() as u32);
    let saved_names: Vec<String> = serde_json::from_value(file["names"].clone()).unwrap_or_default();
    if !names.starts_with(&saved_names) {
        return Some(format!("it has {}, and the test has {}", saved_names.join(", "), names.join(", ")));
    }
    if session.workload.is_some() { None } else { find_changed_steps(&session.outline, file) }
}
