//! Retests the saved failures of a test of nodes, as far as they still describe its nodes and steps.

use std::error::Error;
use std::path::Path;

use rumormill_engine::run::strategy::host_failures::ShrunkRun;
use rumormill_engine::run::strategy::hosts::{Retest, retest};
use rumormill_engine::scenario::hosts::{HOST_WORKLOAD, NODE_TEST_PROTOCOL, to_node_test_folder};
use rumormill_engine::sim::fault::FaultKind;
use rumormill_harness::allowance::{Allowance, Budget};
use rumormill_harness::failure_file::format_commands;
use rumormill_harness::failure_folder::{UnreadableFolder, list_saved_failures};
use rumormill_harness::output::print_note;
use rumormill_harness::panics::QuietThread;
use rumormill_node::base::text::printable;
use serde_json::{Value, json};

use super::session::NodeSession;
use crate::plan::END_OF_RUN;

/// Returns the number of failures that are fixed. The error is the report on the first one that is not.
pub(super) fn retest_all(session: &NodeSession, budget: Budget) -> Result<u64, String> {
    let _quiet = QuietThread::begin();
    let folder = to_node_test_folder(&session.name);
    let folder = Path::new(&folder);
    let entries = if folder.exists() { list_saved_failures(folder) } else { Vec::new() };

    let mut fixed_count = 0;
    for entry in entries {
        let path =
            entry.map_err(|UnreadableFolder { path, error }| format!("{}: {error}", path.display()))?;
        let name = path.display();
        match retest_file(session, &path, budget) {
            Ok(Retest::Fixed) => fixed_count += 1,
            Ok(Retest::Untested(reason)) => print_note(&format!("{name} proves nothing: {reason}")),
            Ok(Retest::Fails(report)) => return Err(report),
            Ok(Retest::Outdated(reason)) => {
                return Err(format!(
                    "UNKNOWN  This test proves nothing: its saved failure {name} cannot be run, because {}. \
                     Adapt that file to the test, or remove it.",
                    printable(&reason)
                ));
            }
            Err(error) => {
                return Err(format!("{name} is no saved failure of this test; remove it.\n{error}"));
            }
        }
    }
    Ok(fixed_count)
}

fn retest_file(session: &NodeSession, path: &Path, budget: Budget) -> Result<Retest, Box<dyn Error>> {
    let mut file: Value = serde_json::from_str(&std::fs::read_to_string(path)?)?;

    // The test may have been renamed together with its folder.
    let name = json!(session.name);
    *file.pointer_mut(&format!("/protocol/{NODE_TEST_PROTOCOL}/test")).ok_or("it names no test")? =
        name.clone();
    if let Some(test) = file.pointer_mut(&format!("/workload/{HOST_WORKLOAD}/test")) {
        test.clone_from(&name);
    }
    file["name"] = name;

    if let Some(change) = find_change(session, &file) {
        return Ok(Retest::Outdated(change));
    }

    let text = file.to_string();
    if let Some(mut run) = ShrunkRun::resume(session.protocol, path, &text) {
        run.shrink_nodes(&Allowance::start(budget).limit_shrinking());
        return Ok(Retest::Fails(run.report()));
    }

    let to_forbidden = |kind: &FaultKind| {
        Retest::Untested(format!("the test no longer allows its fault `{}`, so remove the file", kind.name()))
    };
    Ok(match retest(session.protocol, "the file", &text, &|_| true, &to_forbidden)? {
        Retest::Fails(report) => Retest::Fails(report + &format_commands("file", path, &[])),
        outcome => outcome,
    })
}

/// Returns why a file is no longer a run of its test, if so. Shrinking may have removed its last names.
fn find_change(session: &NodeSession, file: &Value) -> Option<String> {
    let names = session.layout.to_names(session.outline.hosts.len() as u32);
    let saved_names: Vec<String> = serde_json::from_value(file["names"].clone()).unwrap_or_default();
    if !names.starts_with(&saved_names) {
        return Some(format!("it has {}, and the test has {}", saved_names.join(", "), names.join(", ")));
    }
    if session.workload.is_some() {
        return None;
    }

    let steps = file["operations"].as_array()?.iter().filter_map(|it| it["request"]["type"].as_str());
    let mut steps = steps.filter(|step| *step != END_OF_RUN);
    let missing =
        steps.find(|step| session.outline.roles.iter().all(|role| !role.steps.contains_key(step)))?;
    Some(format!("the test no longer has the step `{missing}`"))
}
