//! Assertions that saved failures are fixed. They make the same [retest] as the command `regress`.

use std::ops::ControlFlow;
use std::path::Path;

use rumormill_engine::base::text::{format_count, printable};
use rumormill_engine::node::Node;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_engine::workload::{Verdict, Workload};
use rumormill_harness::failure_file::{FOLDER, REGRESS, VIEW, format_commands, to_node_folder};
use rumormill_harness::failure_folder::{UnreadableFolder, list_saved_failures};
use rumormill_harness::output::print_note;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::replay_request::{ReplayRequest, format_replay_row};
use rumormill_harness::thread_pool::{core_count, run_in_order, run_on_worker};
use rumormill_search::finding::Finding;
use rumormill_search::judging::Summary;
use rumormill_search::judging::summary::is_failure;
use rumormill_search::outdated::{explain_outdated, may_be_harmless};
use rumormill_search::protocol::{Protocol, of, read_file};
use rumormill_search::retest::{AnsweredRun, Effort, Trial, TrialVerdict, expect_pass, retest};
use rumormill_search::shrink::{lacks_receivers, with_all_nodes};

use super::cluster::or_panic;
use super::durable::assert_durable;
use super::replay::{TestMode, replay_or_skip, replay_or_skip_folder, save_for_replay};
use super::test_failure::{describe_verdict, explain, save_file, to_text, to_title};

const CANNOT_RUN: &str = "UNKNOWN  The saved failure cannot be run any more";

/// Asserts that a saved failure is fixed. A test that fails prints a call of this function.
///
/// A change of the node's timing may only hide the bug from the saved run. So if that run passes, up to a
/// thousand runs follow, as with the command `regress`. They have other timing, and some have faults of half
/// a minute or more. If a fix has made the scenario harmless, for example because none of its faults takes
/// effect now, the test passes with a note.
///
/// # Panics
/// - If the run fails or misses a bound, whatever verdict it expects.
/// - If a run with other timing fails. It is saved below `failures/`.
/// - If the nodes serve too little for a verdict, even after all faults have ended.
/// - If the scenario cannot be run as it was saved, so that the verdict is UNKNOWN: it is not valid for the
///   node, a setting or a rare path of it is gone, or it is an overflow and this build has no checks.
#[track_caller]
pub fn assert_fixed<N: Node<Workload: Workload>>(scenario: &str) {
    let saved = SavedFailure::read(of::<N>(), "the scenario", scenario);
    let saved = or_panic(saved.map_err(|error| format!("{CANNOT_RUN}:\n{error}")));
    let scenario = &saved.file.scenario;
    if replay_or_skip(of::<N>(), scenario) == TestMode::Skip {
        return;
    }
    assert_durable(of::<N>(), scenario);

    // This run is not quiet, so that RUST_BACKTRACE=1 shows the stack of a node that panics.
    // Only the quiet ones know the location of the panic.
    let first = of::<N>().run(scenario, None, None);
    match saved.retest(&|_| true) {
        Outcome::Fails(text) => panic!("{text}{}", save_for_replay(of::<N>(), scenario)),
        Outcome::FailsNearby(text, file) => {
            let summary = of::<N>().run_for(&file.scenario, &[]);
            let saved = to_text(&file).with_title(&to_title(&file.scenario, &summary));
            panic!("{text}{}", save_file(of::<N>(), scenario, &saved))
        }
        _ if is_failure(scenario, &first) => {
            panic!("{}{}", explain(of::<N>(), scenario, &first), save_for_replay(of::<N>(), scenario))
        }
        Outcome::Outdated(reason) => panic!("{}", describe_outdated(&reason)),
        Outcome::Untested(reason) => note_untested(&scenario.name, &reason),
        Outcome::Fixed => {}
    }
}

/// Asserts that all saved failures in a folder and below are fixed, as [`assert_fixed`] does for one.
/// It uses all cores.
///
/// ```no_run
/// # use rumormill::protocol::gossip::Gossip as MyNode;
/// rumormill::run::assert_all_fixed::<MyNode>("failures");
/// ```
///
/// Tests and commands save their failures in `failures/` or below, so each of them is then a regression test.
/// While that folder has none, the test passes with a note. Tests keep a folder for each type of node, such
/// as `failures/my_node.MyNode`. If you have several types, pass that one, as the failing test has printed
/// it.
///
/// With the variable `RUMORMILL_REPLAY=FILE` or `FILE:EVENT`, the test retests nothing. If the file is in the
/// folder, it repeats that run on its own thread, stops a debugger before that event, and fails. Otherwise it
/// is skipped with a note.
///
/// # Panics
/// - If `assert_fixed` would for any file. The message explains the first one, and names the others.
/// - If the folder is neither of these two and has no file `*.json`, because its name is probably wrong.
#[track_caller]
pub fn assert_all_fixed<N: Node<Workload: Workload>>(folder: impl AsRef<Path>) {
    let folder = folder.as_ref();
    let node_folder = to_node_folder(of::<N>().node_type_name());
    let is_owned = |request: &ReplayRequest| request.is_below(folder) || request.is_below_any(&node_folder);
    if replay_or_skip_folder(of::<N>(), &folder.to_string_lossy(), &is_owned) == TestMode::Run {
        or_panic(run_on_worker(|| check_folder(of::<N>(), folder)));
    }
}

/// Retests the files of a folder. The error is the message with which the test fails.
fn check_folder(protocol: &dyn Protocol, folder: &Path) -> Result<(), String> {
    let entries = if folder.exists() { list_saved_failures(folder) } else { Vec::new() };
    if entries.is_empty() {
        let text = format!("{}: there is no saved failure (*.json), so nothing is tested", folder.display());
        if !is_default_folder(protocol, folder) {
            return Err(text);
        }
        print_note(&text);
    }

    let paths: Result<Vec<_>, _> = entries.into_iter().collect();
    let paths = paths.map_err(|UnreadableFolder { path, error }| format!("{}: {error}", path.display()))?;
    let mut message = None;
    let mut further_paths = Vec::new();
    let run = |(): &mut (), path| Some((path, retest_file(protocol, path)));
    run_in_order(paths.iter().map(Path::new), &mut vec![(); core_count()], run, |(path, outcome)| {
        match outcome.unwrap_or_else(Outcome::Fails) {
            Outcome::Fixed => {}
            Outcome::Untested(reason) => note_untested(&path.to_string_lossy(), &reason),
            Outcome::Outdated(_) | Outcome::Fails(_) | Outcome::FailsNearby(..) if message.is_some() => {
                further_paths.push(path);
            }
            Outcome::Outdated(reason) => {
                message = Some(describe_outdated(&reason) + &format_commands("file", path, &[]));
            }
            Outcome::Fails(text) => {
                let rows = format_commands("file", path, &[REGRESS, VIEW]) + &format_replay_row(path);
                message = Some(text + &rows);
            }
            // Each retest of the file finds this run again, so it is not added to the saved failures.
            Outcome::FailsNearby(text, near) => {
                let rows =
                    format_commands("file", path, &[REGRESS]) + &save_for_replay(protocol, &near.scenario);
                message = Some(text + &rows);
            }
        }
        ControlFlow::<()>::Continue(())
    });

    let Some(mut message) = message else { return Ok(()) };
    if !further_paths.is_empty() {
        message +=
            &format!("\n{} did not pass either:\n", format_count(further_paths.len() as u64, "other file"));
    }
    for path in further_paths {
        message += &format!("  {}\n", printable(&path.to_string_lossy()));
    }
    Err(message)
}

/// Returns whether tests of these nodes save their failures in a folder, which may not exist yet.
fn is_default_folder(protocol: &dyn Protocol, folder: &Path) -> bool {
    let defaults = [FOLDER, &to_node_folder(protocol.node_type_name())];
    defaults.iter().any(|default| std::path::absolute(folder).ok() == std::path::absolute(default).ok())
}

/// Retests a file. The error says why it is no scenario for these nodes.
fn retest_file(protocol: &dyn Protocol, path: &Path) -> Result<Outcome, String> {
    let name = path.to_string_lossy();
    let text = match std::fs::read_to_string(path) {
        Ok(text) => text,
        // A test that fails at this moment has replaced the file by a smaller one.
        Err(_) if path.symlink_metadata().is_err() => return Ok(Outcome::Fixed),
        Err(error) => return Err(format!("{CANNOT_RUN}:\n{name}: {error}\n\n")),
    };
    let mut saved = SavedFailure::read(protocol, &name, &text).map_err(|error| {
        let own_folder = to_node_folder(protocol.node_type_name());
        format!(
            "{CANNOT_RUN}:\n{error}\nIf the file is outdated, update it or move it out of this folder. If it \
             belongs to other nodes, retest only {own_folder:?}.\n\n"
        )
    })?;

    let scenario = &mut saved.file.scenario;
    scenario.expect = expect_pass(&scenario.expect);
    assert_durable(protocol, scenario);
    Ok(saved.retest(&|_| true))
}

fn describe_outdated(reason: &str) -> String {
    format!("{CANNOT_RUN}: {reason}.\nAdapt the file or the nodes.\n\n")
}

fn note_untested(name: &str, reason: &str) {
    print_note(&format!("the saved failure `{}` proves nothing: {reason}", printable(name)));
}

pub(super) struct SavedFailure<'a> {
    protocol: &'a dyn Protocol,
    document: Document,
    file: ScenarioFile,
    /// The name of each node that the cluster has today. It may have grown since the file was saved.
    all_names: Vec<String>,
}

/// The result of a retest.
pub(super) enum Outcome {
    Fixed,
    /// Its runs pass, but none has tested the bug, for this reason. A fix can have that effect.
    Untested(String),
    /// It cannot be run as it was saved, for this reason. So its pass says nothing about the bug.
    Outdated(String),
    /// The test fails with this message.
    Fails(String),
    /// The same for a run with other timing, which this file repeats.
    FailsNearby(String, Box<ScenarioFile>),
}

impl<'a> SavedFailure<'a> {
    fn read(protocol: &'a dyn Protocol, name: &str, text: &str) -> Result<SavedFailure<'a>, ScenarioError> {
        let document = Document::parse(name, text)?;
        let file = read_file(protocol, &document)?;
        Ok(SavedFailure { protocol, all_names: file.scenario.names.clone(), file, document })
    }

    /// Returns the saved failure of a test with the scenario `given`, which has checked the file.
    pub(super) fn of_test(
        protocol: &'a dyn Protocol,
        file: ScenarioFile,
        given: &Scenario,
    ) -> SavedFailure<'a> {
        SavedFailure { protocol, document: file.to_document(), file, all_names: given.names.clone() }
    }

    /// `keep_going` gets the number of neighbours so far, and ends the retest by returning `false`.
    pub(super) fn retest(&self, keep_going: &dyn Fn(u64) -> bool) -> Outcome {
        let SavedFailure { protocol, ref document, ref file, ref all_names } = *self;
        let _quiet = QuietThread::begin();
        let own = AnsweredRun::run(protocol, protocol, &file.scenario, None);

        // A fix may let a node send to one that shrinking has removed. Its written edges cannot be restored.
        let whole_count = file.scenario.nodes.max(all_names.len() as u32);
        let can_restore =
            file.scenario.members().present_count() < whole_count && file.scenario.edges.is_none();
        let may_need_nodes = can_restore && own.summary.find_unsafe_problem().is_none();
        if may_need_nodes && lacks_receivers(&file.scenario, &own.summary) {
            let scenario =
                Scenario { nodes: whole_count, names: all_names.clone(), ..with_all_nodes(&file.scenario) };
            let file = ScenarioFile { scenario, ..file.clone() };
            return SavedFailure { protocol, document: document.clone(), file, all_names: Vec::new() }
                .retest(keep_going);
        }

        let effort = Effort { runs: None, jobs: 1 };
        let Some(neighbours) = retest(protocol, file, &own, effort, &mut |_, count| keep_going(count.made))
        else {
            if is_failure(&file.scenario, &own.summary) {
                return Outcome::Fails(explain(protocol, &file.scenario, &own.summary));
            }
            return to_pass(protocol, document, &file.scenario, &own.summary);
        };

        let Trial { scenario, summary, verdict, .. } = &neighbours.best;
        if *verdict == TrialVerdict::Fail {
            let run = neighbours.count.made + 1;
            let found = format!("  found   with other timing than the saved failure has, in run {run}\n");
            let near = Finding::new(protocol, scenario, scenario, summary, &file.found).file;
            return Outcome::FailsNearby(explain(protocol, scenario, summary) + &found, Box::new(near));
        }
        if neighbours.is_unserved {
            let verdict = describe_verdict(scenario, summary);
            return Outcome::Fails(format!("{verdict} Further requests after all faults did not help.\n\n"));
        }

        // A pass has tested the bug, even if the limit on runs has left some steps untried.
        let untested = neighbours.explain_untested().filter(|_| *verdict != TrialVerdict::Pass);
        match (to_pass(protocol, document, scenario, summary), untested) {
            (Outcome::Fixed, Some(reason)) => Outcome::Untested(reason.to_owned()),
            (outcome, _) => outcome,
        }
    }
}

/// Returns the outcome for a file whose best run has no failure.
fn to_pass(protocol: &dyn Protocol, document: &Document, scenario: &Scenario, summary: &Summary) -> Outcome {
    if let Some(reason) = explain_outdated(protocol, document, scenario, summary) {
        let is_harmless = may_be_harmless(protocol, document, scenario, summary);
        return if is_harmless { Outcome::Untested(reason) } else { Outcome::Outdated(reason) };
    }
    if summary.verdict == Verdict::Unknown {
        return Outcome::Untested("the judge has no verdict".to_owned());
    }
    Outcome::Fixed
}

#[cfg(test)]
mod tests {
    use rumormill_protocols::echo::Echoer;
    use rumormill_search::of;

    use super::*;

    #[test]
    fn a_file_counts_although_the_budget_leaves_steps_untried() {
        const FILE: &str = r#"{
            "name": "x", "nodes": 1, "protocol": { "echo": {} },
            "workload": { "echo": { "rate": 20.0, "time_limit": "1s" } },
            "faults": [{ "at": "500ms", "for": "200ms", "fault": { "pause": ["n0"] } }],
            "anchors": [{
                "fault": "500ms", "task": "echo", "repetition": 1, "step": "node has answered", "number": 1,
                "node": "n0", "delay": "1ns"
            }]
        }"#;
        let saved = SavedFailure::read(of::<Echoer>(), "the file", FILE).unwrap();
        assert!(matches!(saved.retest(&|_| false), Outcome::Fixed));
    }
}
