//! Retests the saved failures of a test, as far as they still describe its hosts and faults.
//! If the variable `RUMORMILL_REPLAY` names one of them, it only repeats that run.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rumormill_engine::run::{of, read};
use rumormill_engine::scenario::hosts::{HOST_WORKLOAD, to_host_folder};
use rumormill_engine::sim::fault::FaultKind;
use rumormill_harness::failure_folder::list_saved_failures;
use rumormill_harness::replay_request::{REPLAY_VARIABLE, ReplayRequest, format_replay_row};
use rumormill_harness::secret_variables::print_masked_note;
use rumormill_harness::thread_pool::lock;
use rumormill_steps::outline::Outline;
use rumormill_steps::saved_run::{find_changed_steps, judge_forbidden_fault, judge_forbidden_run};
use rumormill_steps::testing::replay::replay;
use rumormill_steps::testing::strategy::test_search::{Retest, retest};
use rumormill_tokio::host_runtime::MAX_LAG;
use serde_json::{Value, json};

use super::remedies::advise;
use super::report::{Lack, TestError};
use super::scenarios::PROTOCOL;
use super::shrinking::report_unfinished;
use crate::Budget;
use crate::simulation::host::machine::Machine;
use crate::simulation::session::Session;

/// The runs with other timing that each file gets at least, and for each case of the test's budget.
const MIN_RUNS: u64 = 20;
const RUNS_PER_CASE: u64 = 10;

/// With a budget of seconds, all files together get half of that time, but each at least so many runs.
const MIN_TIMED_RUNS: u64 = 3;

/// Returns the number of failures that are fixed. The error is for the first one that is not.
/// A replay always ends its test with an error.
pub(super) fn retest_all(session: &Session, budget: Budget) -> Result<u64, TestError> {
    if let Some(request) = ReplayRequest::read().map_err(TestError::Failure)? {
        if request.is_below_any(&to_host_folder(&session.test.name)) {
            return Err(replay_file(session, &request));
        }
        print_masked_note(&format!(
            "`{}` runs as usual: {REPLAY_VARIABLE} names none of its files",
            session.test.name
        ));
    }

    let folder = std::env::current_dir().unwrap_or_default().join(to_host_folder(&session.test.name));
    let entries = if folder.exists() { list_saved_failures(&folder) } else { Vec::new() };
    let paths: Result<Vec<_>, _> = entries.into_iter().collect();
    retest_files(session, &paths.map_err(TestError::UnreadableFolder)?, budget)
}

/// Like [`retest_all`], for these files.
pub(super) fn retest_files(session: &Session, paths: &[PathBuf], budget: Budget) -> Result<u64, TestError> {
    let started_at = Instant::now();
    let keep_going = |run_count| allows_further_run(budget, run_count, started_at.elapsed());

    let mut fixed_count = 0;
    for (index, path) in paths.iter().cloned().enumerate() {
        match retest_file(session, &path, &keep_going) {
            Ok(Retest::Fixed) => fixed_count += 1,
            Ok(Retest::Untested(reason)) => {
                print_masked_note(&format!("{} proves nothing: {reason}", path.display()))
            }
            Ok(Retest::Outdated(reason)) => return Err(TestError::Lack(Lack::Retest { path, reason })),
            Ok(Retest::Fails(report) | Retest::FailsNearby(report)) => {
                // A file that has broken a promise is retested for the others, unless it has been replaced.
                let has_broken_promise = lock(&session.findings.deliveries).last_broken.is_some();
                let next = if has_broken_promise && path.exists() { index } else { index + 1 };
                return Err(TestError::Saved { report, later_files: paths[next..].to_vec() });
            }
            Err(error) => return Err(TestError::InvalidFile { path, error: error.to_string() }),
        }
    }
    Ok(fixed_count)
}

/// Returns whether a retest may go on after so many runs, when all retests have taken this time. They may use
/// half of a budget of seconds, and each gets a few runs on any machine.
fn allows_further_run(budget: Budget, run_count: u64, time: Duration) -> bool {
    match budget {
        Budget::Cases(count) => run_count < MIN_RUNS.max(RUNS_PER_CASE * u64::from(count)),
        Budget::Seconds(seconds) => {
            run_count < MIN_TIMED_RUNS || time < Duration::from_secs(seconds.into()) / 2
        }
        _ => run_count < MIN_RUNS,
    }
}

/// Repeats the run of one file, and returns its report.
fn replay_file(session: &Session, request: &ReplayRequest) -> TestError {
    let path = request.path.clone();
    let mut file = match read_for_test(session, &path) {
        Ok(file) => file,
        Err(error) => return TestError::InvalidFile { path, error: error.to_string() },
    };
    if let Some(reason) = find_change(&session.outline, &file) {
        return TestError::Lack(Lack::Retest { path, reason });
    }

    upgrade_engine_12(&mut file);
    TestError::Failure(replay(of::<Machine>(), request, &file.to_string()))
}

/// Reads a saved failure, and gives it the name and the date that its test has now.
fn read_for_test(session: &Session, path: &Path) -> Result<Value, Box<dyn Error>> {
    let text = std::fs::read_to_string(path)?;
    let mut file: Value = serde_json::from_str(&text)?;

    // The test may have been renamed, and its certificates may be newer than the file.
    for pointer in [format!("/protocol/{PROTOCOL}/test"), format!("/workload/{HOST_WORKLOAD}/test")] {
        *file.pointer_mut(&pointer).ok_or("it names no test")? = json!(session.test.name);
    }
    file["name"] = json!(session.test.name);
    file["start_date"] = json!(session.start_date);
    Ok(file)
}

fn retest_file(
    session: &Session,
    path: &Path,
    keep_going: &dyn Fn(u64) -> bool,
) -> Result<Retest, Box<dyn Error>> {
    let mut file = read_for_test(session, path)?;
    if let Some(change) = find_change(&session.outline, &file) {
        return Ok(Retest::Outdated(change));
    }
    if let Some(outcome) = judge_forbidden_run(&session.outline, &file) {
        return Ok(outcome);
    }

    upgrade_engine_12(&mut file);
    let text = file.to_string();
    if let Some(report) = report_unfinished(session, path, &text) {
        return Ok(Retest::Fails(report));
    }
    let to_forbidden = |kind: &FaultKind| judge_forbidden_fault(&session.outline, kind);
    let file_row = format!("  file    {}\n", path.display());
    let report = match retest(of::<Machine>(), "the file", &text, keep_going, &to_forbidden)? {
        Retest::Fails(report) => report + &file_row + &format_replay_row(path),
        Retest::FailsNearby(report) => report + &file_row,
        outcome @ (Retest::Fixed | Retest::Untested(_) | Retest::Outdated(_)) => return Ok(outcome),
    };

    if let Ok(scenario) = read(of::<Machine>(), "the file", &text) {
        advise(session, &scenario);
    }
    Ok(Retest::Fails(report))
}

/// Converts a file that was saved up to engine 12, whose runs with faults had long lags without saying so.
///
/// Their latency could also be unbounded. That becomes a fault, because it may make a right step time out.
fn upgrade_engine_12(file: &mut Value) {
    let Some(settings) = file["protocol"][PROTOCOL].as_object_mut() else { return };
    if settings.remove("latency") != Some(json!("unbounded")) || settings.get("is_calm") == Some(&json!(true))
    {
        return;
    }
    settings.entry("max_lag").or_insert(json!(MAX_LAG));

    let latency = file["network"]["latency"].clone();
    if latency.get("exponential").is_some() {
        let mut faults = file["faults"].as_array().cloned().unwrap_or_default();
        faults.insert(0, json!({ "at": "0s", "fault": { "link": { "latency": latency } } }));
        file["faults"] = json!(faults);
    }
}

/// Returns why a file is no longer a run of its test, if so.
fn find_change(outline: &Outline, file: &Value) -> Option<String> {
    let names: Vec<_> = outline.hosts.iter().map(|host| host.name).collect();
    if file["names"] != json!(names) || file["nodes"] != names.len() {
        return Some(format!("it has the hosts {}, and the test has {}", file["names"], json!(names)));
    }

    find_changed_steps(outline, file)
}
