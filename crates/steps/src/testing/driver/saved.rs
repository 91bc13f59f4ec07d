//! Retests the saved failures of a test. If the variable `RUMORMILL_REPLAY` names one, it only repeats that
//! run. A file is read as every scenario is.

use std::cell::Cell;
use std::collections::VecDeque;
use std::fs::File;
use std::path::{Path, PathBuf};

use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_engine::scenario::traits::{save_for_test, to_failure_folder};
use rumormill_engine::scenario::{FORMAT, Scenario};
use rumormill_harness::allowance::Allowance;
use rumormill_harness::failure_file::format_commands;
use rumormill_harness::failure_folder::{UnreadableFolder, list_saved_failures};
use rumormill_harness::panics::QuietThread;
use rumormill_harness::replay_request::{ReplayRequest, format_replay_row};
use rumormill_harness::secret_variables::print_masked_note;
use rumormill_node::base::hash::stable_hash;
use rumormill_search::protocol::check;

use super::fitting::{fit_to_test, judge_forbidden_run, judge_ruled_out_fault};
use super::outcome::Retests;
use super::{Lack, TestError, TestKind, find_broken_promise};
use crate::testing::examination::Examination;
use crate::testing::replay::{TestMode, is_own_file, read_and_replay, replay, take_or_skip};
use crate::testing::saved_failures::{Outcome, SavedFailure};
use crate::testing::search::Search;
use crate::testing::test_failure::to_text;
use crate::testing::whole_run::find_run_folder;

fn find_folder(search: &Search<'_>) -> String {
    to_failure_folder(&search.given, search.protocol.node_type_name())
}

/// Obeys the variable. A test that takes its file always ends with an error.
pub(super) fn replay_if_requested(test: &impl TestKind, search: &Search<'_>) -> Result<TestMode, TestError> {
    let Some(request) = ReplayRequest::read().map_err(TestError::Replay)? else { return Ok(TestMode::Run) };
    let folder = find_folder(search);
    if !take_or_skip(&folder, || is_own_file(&request, &search.given, &folder)) {
        return Ok(TestMode::Skip);
    }

    if test.session().is_none() {
        return Err(TestError::Replay(read_and_replay(search.protocol, &request)));
    }
    let file = read_for_test(test, search, &request.path).map_err(TestError::Lack)?;
    Err(TestError::Replay(replay(search.protocol, &request, file.scenario)))
}

/// Waits until no other test uses the saved failures of this one, and keeps others waiting while the result
/// lives. Otherwise a test could retest a file that another is still shrinking.
pub(super) fn lock_folder(test: &impl TestKind, search: &Search<'_>) -> Option<File> {
    test.session()?;

    // The folder itself exists only after a failure.
    let folder = std::path::absolute(find_folder(search)).ok()?;
    let locks = find_run_folder().with_file_name("rumormill-locks");
    std::fs::create_dir_all(&locks).ok()?;
    let file = File::create(locks.join(format!("{:016x}", stable_hash(&folder)))).ok()?;
    file.lock().ok()?;
    Some(file)
}

/// Reads a saved failure, and makes it a run of the test as that is today.
fn read_for_test(test: &impl TestKind, search: &Search<'_>, path: &Path) -> Result<ScenarioFile, Lack> {
    let to_outdated = |reason| Lack::OutdatedFile { path: path.to_owned(), reason };
    let mut file = read_file(path).map_err(|error| Lack::UnreadableFile { path: path.to_owned(), error })?;
    let session = test.session().expect("only a test with a session has files of its own");

    fit_to_test(&mut file, search, session.outline()).map_err(to_outdated)?;
    test.update_saved_run(search, &mut file.scenario);
    file.scenario =
        check(search.protocol, "the file", &file.scenario).map_err(|error| to_outdated(error.to_string()))?;
    Ok(file)
}

fn read_file(path: &Path) -> Result<ScenarioFile, String> {
    let text = std::fs::read_to_string(path).map_err(|error| error.to_string())?;
    let document = Document::parse(&path.to_string_lossy(), &text).map_err(|error| error.to_string())?;

    // A later format may have keys that this one lacks, whose errors would hide the cause.
    if let Some(Ok(format)) = document.get::<u32>("format")
        && format > FORMAT
    {
        return Err(format!("It has the format {format}, and this version reads {FORMAT}; update rumormill"));
    }
    ScenarioFile::read(&document).map_err(|error| error.to_string())
}

/// Retests all saved failures. The error has the reports on those that still fail.
pub(super) fn retest_all<T: TestKind>(
    test: &T,
    search: &Search<'_>,
    allowance: Allowance,
) -> Result<Retests, T::Error> {
    let _quiet = QuietThread::begin();
    let paths = if test.session().is_some() { list_files(search)? } else { Vec::new() };
    let mut queue: VecDeque<_> = (0..).zip(&paths).collect();

    let mut retests = Retests::default();
    let mut reports = Vec::new();
    let mut waived = Vec::new();
    let mut obstacle = None;
    while let Some((index, path)) = queue.pop_front() {
        let run_count = Cell::new(1);
        let keep_going = |count: u64| {
            run_count.set(count + 1);
            allowance.allows_retest_run(count, index, paths.len() as u32)
        };
        let retest = |test: &T, search: &Search<'_>| {
            Ok((retest_file(test, search, path, allowance, &keep_going)?, find_broken_promise(test)))
        };
        let result =
            if reports.is_empty() { retest(test, search) } else { test.go_on(search, &waived, retest) };

        match result {
            Ok((Retest::Fixed, _)) => {
                retests.file_count += 1;
                retests.run_count += run_count.get();
            }
            Ok((Retest::Untested(reason), _)) => {
                print_masked_note(&format!("{} proves nothing: {reason}", path.display()));
            }
            // A file that cannot be run matters only if the test does not fail anyway.
            Ok((Retest::Impossible(lack), _)) => _ = obstacle.get_or_insert(lack),
            Ok((Retest::Fails(report), promise)) => {
                reports.push(report);
                // A file that has broken a promise is retested for the others, unless it has been replaced.
                if promise.is_some() && path.exists() {
                    queue.push_front((index, path));
                }
                waived.extend(promise);
            }
            Err(error) if reports.is_empty() => return Err(error),
            Err(_) => break,
        }
    }

    if !reports.is_empty() {
        return Err(TestError::Failures(reports).into());
    }
    obstacle.map_or(Ok(retests), |lack| Err(TestError::Lack(lack).into()))
}

fn list_files(search: &Search<'_>) -> Result<Vec<PathBuf>, TestError> {
    let folder = PathBuf::from(find_folder(search));
    let entries = if folder.exists() { list_saved_failures(&folder) } else { Vec::new() };
    entries.into_iter().collect::<Result<_, _>>().map_err(|UnreadableFolder { path, error }| {
        TestError::Lack(Lack::UnreadableFile { path, error: error.to_string() })
    })
}

/// What a saved failure shows today.
enum Retest {
    /// It passes, and so do runs with other timing.
    Fixed,
    /// No run has tested the bug, for this reason.
    Untested(String),
    Impossible(Lack),
    /// It fails, or a run with other timing does. This is the report.
    Fails(String),
}

/// `keep_going` gets the number of runs with other timing so far.
fn retest_file<T: TestKind>(
    test: &T,
    search: &Search<'_>,
    path: &Path,
    allowance: Allowance,
    keep_going: &dyn Fn(u64) -> bool,
) -> Result<Retest, T::Error> {
    let file = match read_for_test(test, search, path) {
        Ok(file) => file,
        Err(lack) => return Ok(Retest::Impossible(lack)),
    };
    let session = test.session().expect("the file was read for a session");
    let scenario = &file.scenario;

    let outcome = match judge_forbidden_run(session.outline(), &search.given, scenario) {
        Some(outcome) => outcome,
        None => {
            let limit = test.limit_shrinking(allowance);
            if let Some(examination) = Examination::resume(search.protocol, path, &file, &limit) {
                return Ok(Retest::Fails(test.report(search, examination, &limit)?.report));
            }
            let outcome =
                SavedFailure::of_test(search.protocol, file.clone(), &search.given).retest(keep_going);
            judge_ruled_out_fault(session, search.protocol, scenario, outcome)
        }
    };

    let to_failure = |report: String, failing: &Scenario| -> Result<Retest, T::Error> {
        Ok(Retest::Fails(report + &test.advise(search, failing)?))
    };
    let file_row = format_commands("file", path, &[]);
    match outcome {
        Outcome::Fixed => Ok(Retest::Fixed),
        Outcome::Untested(reason) => Ok(Retest::Untested(reason)),
        Outcome::Outdated(reason) => {
            Ok(Retest::Impossible(Lack::OutdatedFile { path: path.to_owned(), reason }))
        }
        Outcome::Fails(report) => to_failure(report + &file_row + &format_replay_row(path), scenario),
        Outcome::FailsNearby(report, near) => {
            let saved_rows = save_for_test(&to_text(&near), &find_folder(search));
            to_failure(report + &saved_rows + &file_row, &near.scenario)
        }
    }
}
