//! Shrinks and saves the failure of a test with a budget. Its runs may be slow, so shrinking may be cut
//! short.
//!
//! For hosts, a failure is saved before it is shrunk. The place at which shrinking has stopped is kept in the
//! target folder, and the next start of the test goes on there. A saved failure without such a note, as in a
//! fresh clone, is never replaced.

use std::path::{Path, PathBuf};

use rumormill_harness::failure_file::{FailureFile, format_path, write_at_once};
use rumormill_harness::supervision::unreported::UnreportedFailure;

use super::hosts::FailingRun;
use crate::base::hash::hash_of;
use crate::base::ratio::Chance;
use crate::base::rng::Key;
use crate::base::text::printable;
use crate::run::judging::Summary;
use crate::run::judging::fault_effects::{FaultEffect, fault_effects};
use crate::run::search::explicit::{ExplicitRecorder, explicit};
use crate::run::search::finding::Finding;
use crate::run::search::protocol::role_names::show_role_names;
use crate::run::search::protocol::{Protocol, read_file};
use crate::run::search::shrink::excerpts::find_excerpt;
use crate::run::search::shrink::position::SearchPosition;
use crate::run::search::shrink::search::Search;
use crate::run::search::variation::with_chance;
use crate::run::testing::test_failure::{FailureMessage, describe_failure_while, draw, explain, to_text};
use crate::run::testing::whole_run::to_run_path;
use crate::scenario::Scenario;
use crate::scenario::document::Document;
use crate::scenario::file::{FoundRun, ScenarioFile};
use crate::scenario::hosts::save_for_test;
use crate::sim::active_faults::is_ruled_out;
use crate::sim::network::Latency;
use crate::watch::selection::Focus;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Problem, Verdict, convergence};

const CUT_SHORT: &str = "shrinking was cut short, so not all of this run may be needed";

/// A failing run that is as small as the time has allowed.
#[expect(missing_debug_implementations, reason = "a protocol is not printable")]
pub struct ShrunkRun<'a> {
    protocol: &'a dyn Protocol,
    original: Scenario,
    smallest: Scenario,
    summary: Summary,
    /// Where shrinking was cut short, if it was.
    position: Option<SearchPosition>,
    /// The saved failure that it replaces, with what that says about its own original.
    earlier: Option<(PathBuf, FoundRun)>,
    /// The file of the run as it was found, if this start of the test has written one.
    first_file: Option<PathBuf>,
    _unreported: Option<UnreportedFailure>,
}

impl<'a> ShrunkRun<'a> {
    /// Shrinks a run of nodes while `keep_going`. Returns `None` if it does not fail again.
    pub(super) fn new(
        protocol: &'a dyn Protocol,
        failing: &FailingRun,
        keep_going: &dyn Fn() -> bool,
    ) -> Option<ShrunkRun<'a>> {
        let mut run = ShrunkRun::repeat(protocol, &failing.scenario)?;
        run.shorten_walk(failing, keep_going);
        run.shrink_nodes(keep_going);
        Some(run)
    }

    /// Takes a run of nodes through the stages that follow the shortening of its walk.
    pub fn shrink_nodes(&mut self, keep_going: &dyn Fn() -> bool) {
        self.remove_latency_of_livelock();
        self.shrink(keep_going);
        self.remove_needless_paths();
    }

    /// Saves a run of hosts, so that the next start of its test shrinks it if this one is stopped.
    /// Returns `None`, and removes the file, if the run does not fail again.
    pub fn save_and_repeat(protocol: &'a dyn Protocol, scenario: &Scenario) -> Option<ShrunkRun<'a>> {
        let json = scenario.to_concise_json();
        let path = FailureFile::new(json.clone()).to_path(&scenario.to_own_folder());
        let first_file = write_at_once(&path, json.as_bytes()).is_ok().then_some(path.clone());
        // A note without a position and a fingerprint makes the next start shrink from the beginning.
        _ = write_at_once(&to_note_path(&scenario.name, &path), b"\n");

        let Some(run) = ShrunkRun::repeat(protocol, scenario) else {
            remove_saved(scenario, &path);
            return None;
        };

        let unreported = run.problems().first().map(|it| keep_unreported(scenario, &it.text));
        Some(ShrunkRun { first_file, _unreported: unreported, ..run })
    }

    /// Prepares to go on shrinking the saved failure with this path and text.
    /// Returns `None` unless its shrinking was cut short, and it still fails in the same way.
    pub fn resume(protocol: &'a dyn Protocol, path: &Path, text: &str) -> Option<ShrunkRun<'a>> {
        let ScenarioFile { scenario, found, .. } =
            read_file(protocol, &Document::parse("", text).ok()?).ok()?;

        // The note has a line with the position, and one with the fingerprint. Either may be empty.
        let note = std::fs::read_to_string(to_note_path(&scenario.name, path)).ok()?;
        let (position, fingerprint) = note.split_once('\n')?;

        let run = ShrunkRun::repeat(protocol, &scenario)?;
        if !fingerprint.is_empty() && run.fingerprint()? != fingerprint {
            return None;
        }

        Some(ShrunkRun { position: position.parse().ok(), earlier: Some((path.to_owned(), found)), ..run })
    }

    /// Repeats a run without shrinking it. Returns `None` if it does not fail.
    pub fn repeat(protocol: &'a dyn Protocol, scenario: &Scenario) -> Option<ShrunkRun<'a>> {
        let smallest = explicit(protocol, scenario);
        let summary = protocol.run_without_digest(&smallest);
        if summary.verdict != Verdict::Fail {
            return None;
        }
        Some(ShrunkRun {
            protocol,
            original: smallest.clone(),
            smallest,
            summary,
            position: None,
            earlier: None,
            first_file: None,
            _unreported: None,
        })
    }

    fn fingerprint(&self) -> Option<String> {
        self.summary.fingerprint(&self.smallest)
    }

    /// Returns the smallest scenario so far.
    pub fn scenario(&self) -> &Scenario {
        &self.smallest
    }

    /// Returns the problems of the smallest scenario.
    pub fn problems(&self) -> &[Problem] {
        &self.summary.problems
    }

    /// Returns the first problem, and a row with the file of the run as it was found.
    pub fn introduce(&self) -> String {
        let problem = self.problems().first().map(|it| printable(&it.text)).unwrap_or_default();
        match &self.first_file {
            Some(path) => {
                format!("{problem}\n  file    {}, until a smaller run replaces it", format_path(path))
            }
            None => problem,
        }
    }

    /// Removes the file of a run that is not reported.
    pub fn discard(self) {
        if let Some(path) = &self.first_file {
            remove_saved(&self.original, path);
        }
    }

    /// Takes a shorter walk with the same failure, if the run is a walk and there is one.
    pub fn shorten_walk(&mut self, failing: &FailingRun, keep_going: &dyn Fn() -> bool) {
        let shorter = failing.walk.as_ref().and_then(|walk| walk.shorten(self.protocol, keep_going));
        if let Some(run) = shorter.and_then(|scenario| ShrunkRun::repeat(self.protocol, &scenario)) {
            self.smallest = run.smallest;
            self.summary = run.summary;
        }
    }

    /// Takes an excerpt with the same failure, if the run is costly and there is one.
    pub fn try_excerpts(&mut self, keep_going: &dyn Fn() -> bool) {
        // Each start of a test tries other excerpts.
        let position = self.position.as_ref().map(ToString::to_string);
        let key = Key::new(self.smallest.seed, "excerpts").with(hash_of(&position));
        if let Some(excerpt) = find_excerpt(self.protocol, &self.smallest, &self.summary, key, keep_going) {
            (self.smallest, self.summary) = excerpt;
            self.position = None;
        }
    }

    /// Takes a simpler scenario in place of the smallest, if it fails in the same way.
    pub fn try_simpler(&mut self, scenario: Scenario) {
        let summary = self.protocol.run_without_digest(&scenario);
        if summary.fingerprint(&scenario) == self.fingerprint() {
            self.smallest = scenario;
            self.summary = summary;
        }
    }

    /// Removes the latency of a run of replicas that answer each other without end. That shows after far
    /// fewer messages if they take no time, so all later runs are cheaper.
    fn remove_latency_of_livelock(&mut self) {
        let is_endless_exchange = self.smallest.workload.name == convergence::NAME
            && self.summary.worst_kind() == Some(ProblemKind::Livelock);
        if is_endless_exchange && self.smallest.network.latency != Latency::ZERO {
            let mut scenario = self.smallest.clone();
            scenario.network.latency = Latency::ZERO;
            self.try_simpler(scenario);
        }
    }

    /// Removes all faults that had no effect, or that their hosts do not allow. That takes one run, so it is
    /// done however little time is left.
    fn remove_idle_faults(&mut self) {
        // There is an effect for each fault, in the same order.
        let mut effects = fault_effects(&self.summary, &self.smallest).into_iter();
        let mut scenario = self.smallest.clone();
        scenario.faults.retain(|_| effects.next().is_none_or(|effect| effect == FaultEffect::TookEffect));
        if let Some(roles) = self.protocol.role_layout(&scenario.protocol) {
            scenario.faults.retain(|fault| !is_ruled_out(fault, &roles));
        }

        if scenario.faults.len() < self.smallest.faults.len() {
            self.try_simpler(scenario);
        }
    }

    /// Runs the shrinker while `keep_going`, from where it has stopped.
    pub fn shrink(&mut self, keep_going: &dyn Fn() -> bool) {
        if self.position.is_none() {
            self.remove_idle_faults();
        }

        let listed = ExplicitRecorder::new(self.protocol, &self.smallest).finish(&self.smallest, None);
        let search = Search { start: self.position.take(), ..Search::new(self.protocol) };
        if let Ok(shrunk) = search.run(&listed, &self.summary, &mut |_| keep_going()) {
            self.smallest = shrunk.scenario;
            self.summary = shrunk.summary;
            self.position = shrunk.position;
        }
    }

    /// Switches off each rare path without which the run fails, too, so that no diagram blames it.
    /// That takes one run for each. It is needed only if shrinking was cut short, because the shrinker does
    /// the same.
    pub fn remove_needless_paths(&mut self) {
        if self.position.is_none() {
            return;
        }
        for name in self.smallest.protocol.list_rare_paths().keys() {
            self.try_simpler(with_chance(&self.smallest, name, Chance::NEVER));
        }
    }

    /// Returns the problem and the diagram.
    pub fn illustrate(&self) -> Option<String> {
        let ShrunkRun { protocol, smallest, summary, .. } = self;
        let _names = show_role_names(*protocol, smallest);
        let (diagram, _) = draw(*protocol, smallest, &Focus::new(summary.evidence(), &summary.problems));
        Some(format!("{}.\n\n{diagram}", printable(&summary.problems.first()?.text)))
    }

    /// Saves the run of nodes of this type, and returns the message of their test.
    pub(super) fn describe(&self, node_type: &str, keep_going: &dyn Fn() -> bool) -> FailureMessage {
        let ShrunkRun { protocol, original, smallest, summary, position, .. } = self;
        let message = describe_failure_while(*protocol, node_type, original, smallest, summary, keep_going);
        match position {
            Some(_) => message.with_row("note", &format!("{CUT_SHORT}. A larger budget gives it more time")),
            None => message,
        }
    }

    /// Saves the run of hosts, and returns its verdict, its diagram and its files.
    pub fn report(&self) -> String {
        let ShrunkRun { protocol, original, smallest, summary, .. } = self;
        let found = self.earlier.as_ref().map(|(_, found)| found.clone()).unwrap_or_default();
        let text = to_text(&Finding::new(*protocol, original, smallest, summary, &found).file);
        let mut report = explain(*protocol, smallest, summary) + &save_for_test(&text, smallest);

        let path = text.to_path(&smallest.to_own_folder());
        report += self.remove_replaced_files(&path);
        report += &self.save_position(&path);
        report
    }

    /// Removes the files of larger versions of this run, provided that its new file has been written.
    /// Returns a row for the report if an earlier start of the test had saved one of them.
    fn remove_replaced_files(&self, new_path: &Path) -> &'static str {
        let is_replaced = |old: &Path| new_path.exists() && old.file_name() != new_path.file_name();
        if let Some(old) = &self.first_file
            && is_replaced(old)
        {
            remove_saved(&self.smallest, old);
        }

        if let Some((old, _)) = &self.earlier
            && is_replaced(old)
        {
            remove_saved(&self.smallest, old);
            return "  note    this run was shrunk further, and has replaced its earlier file\n";
        }
        ""
    }

    /// Writes the note that says where the shrinking of a saved failure was cut short, and returns a row for
    /// the report. If shrinking has finished, it removes that note, and returns no row.
    fn save_position(&self, saved: &Path) -> String {
        let note_path = to_note_path(&self.smallest.name, saved);
        let Some(position) = self.position else {
            _ = std::fs::remove_file(note_path);
            return String::new();
        };

        let note = format!("{position}\n{}", self.fingerprint().unwrap_or_default());
        match write_at_once(&note_path, note.as_bytes()) {
            Ok(()) => format!("  note    {CUT_SHORT}. It goes on when you run the test again\n"),
            Err(_) => format!("  note    {CUT_SHORT}\n"),
        }
    }
}

/// Removes a saved failure with its note, and its folder if that is then empty.
fn remove_saved(scenario: &Scenario, saved: &Path) {
    _ = std::fs::remove_file(to_note_path(&scenario.name, saved));
    _ = std::fs::remove_file(saved);
    _ = std::fs::remove_dir(scenario.to_own_folder());
}

/// Returns the path of the note that says where the shrinking of a saved failure has stopped.
fn to_note_path(test_name: &str, saved: &Path) -> PathBuf {
    to_run_path(test_name, &saved.file_stem().unwrap_or_default().to_string_lossy())
        .with_extension("shrinking")
}

/// Makes the report of a stuck handler save this failure, until the result is dropped.
fn keep_unreported(scenario: &Scenario, problem: &str) -> UnreportedFailure {
    let heading = format!("`{}`: {}.", printable(&scenario.name), printable(problem.trim_end_matches('.')));
    let scenario = scenario.clone();
    UnreportedFailure::keep(move || {
        let rows = save_for_test(&FailureFile::new(scenario.to_concise_json()), &scenario);
        format!(
            "\nFAIL  {heading}\n      This other failure was still being shrunk, so it is saved as it was found.\n\n{rows}"
        )
    })
}
