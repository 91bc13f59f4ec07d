//! Shrinks and saves the failure of a test with a budget. Its runs may be slow, so shrinking may be cut
//! short.
//!
//! For hosts, the place at which it has stopped is kept in the target folder, and the next start of the test
//! goes on there. A saved failure without such a note, as in a fresh clone, is never replaced.

use std::path::{Path, PathBuf};

use super::hosts::FailingRun;
use crate::base::ratio::Chance;
use crate::base::text::printable;
use crate::run::judging::Summary;
use crate::run::judging::fault_effects::{FaultEffect, fault_effects};
use crate::run::search::explicit::{ExplicitRecorder, explicit};
use crate::run::search::finding::Finding;
use crate::run::search::protocol::role_names::show_role_names;
use crate::run::search::protocol::{Protocol, read_file};
use crate::run::search::shrink::position::SearchPosition;
use crate::run::search::shrink::search::Search;
use crate::run::search::variation::with_chance;
use crate::run::testing::test_failure::{FailureMessage, describe_failure_while, draw, explain, to_text};
use crate::run::testing::whole_run::to_run_path;
use crate::scenario::Scenario;
use crate::scenario::document::Document;
use crate::scenario::failure_text::write_at_once;
use crate::scenario::file::{FoundRun, ScenarioFile};
use crate::scenario::hosts::to_host_folder;
use crate::sim::active_faults::is_ruled_out;
use crate::sim::network::Latency;
use crate::watch::selection::Focus;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Verdict, convergence};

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
}

impl<'a> ShrunkRun<'a> {
    /// Shrinks a run while `keep_going`. Returns `None` if it does not fail again.
    pub fn new(
        protocol: &'a dyn Protocol,
        run: &FailingRun,
        keep_going: &dyn Fn() -> bool,
    ) -> Option<ShrunkRun<'a>> {
        let shorter = run.walk.as_ref().and_then(|walk| walk.shorten(protocol, keep_going));
        let mut shrunk = ShrunkRun::begin(protocol, shorter.as_ref().unwrap_or(&run.scenario))?;
        if shorter.is_some() {
            shrunk.original = explicit(protocol, &run.scenario);
        }

        shrunk.remove_latency_of_livelock();
        shrunk.remove_idle_faults();
        shrunk.shrink(keep_going);
        Some(shrunk)
    }

    /// Goes on shrinking the saved failure with this path and text.
    /// Returns `None` unless its shrinking was cut short, and it still fails in the same way.
    pub fn resume(
        protocol: &'a dyn Protocol,
        path: &Path,
        text: &str,
        keep_going: &dyn Fn() -> bool,
    ) -> Option<ShrunkRun<'a>> {
        let ScenarioFile { scenario, found, .. } =
            read_file(protocol, &Document::parse("", text).ok()?).ok()?;
        let note = std::fs::read_to_string(to_note_path(&scenario.name, path)).ok()?;
        let (position, fingerprint) = note.split_once('\n')?;

        let mut shrunk = ShrunkRun::begin(protocol, &scenario)?;
        if shrunk.fingerprint()? != fingerprint {
            return None;
        }
        shrunk.position = position.parse().ok();
        shrunk.earlier = Some((path.to_owned(), found));
        shrunk.shrink(keep_going);
        Some(shrunk)
    }

    fn begin(protocol: &'a dyn Protocol, scenario: &Scenario) -> Option<ShrunkRun<'a>> {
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
        })
    }

    fn fingerprint(&self) -> Option<String> {
        self.summary.fingerprint(&self.smallest)
    }

    /// Returns the smallest scenario so far.
    pub fn scenario(&self) -> &Scenario {
        &self.smallest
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

    fn shrink(&mut self, keep_going: &dyn Fn() -> bool) {
        let listed = ExplicitRecorder::new(self.protocol, &self.smallest).finish(&self.smallest, None);
        let search = Search { start: self.position.take(), ..Search::new(self.protocol) };
        if let Ok(shrunk) = search.run(&listed, &self.summary, &mut |_| keep_going()) {
            self.smallest = shrunk.scenario;
            self.summary = shrunk.summary;
            self.position = shrunk.position;
        }
        if self.position.is_some() {
            self.remove_needless_paths();
        }
    }

    /// Switches off each rare path without which the run fails, too, so that no diagram blames it.
    /// That takes one run for each, so it is done although shrinking was cut short.
    fn remove_needless_paths(&mut self) {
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
        let mut report = explain(*protocol, smallest, summary) + &text.save_for_hosts(&smallest.name);

        let path = text.to_path(&to_host_folder(&smallest.name));
        if let Some((replaced, _)) = self.earlier.as_ref().filter(|_| path.exists()) {
            _ = std::fs::remove_file(to_note_path(&smallest.name, replaced));
            if replaced.file_name() != path.file_name() && std::fs::remove_file(replaced).is_ok() {
                report += "  note    this run was shrunk further, and has replaced its earlier file\n";
            }
        }

        let note_path = to_note_path(&smallest.name, &path);
        let Some(position) = self.position else {
            _ = std::fs::remove_file(note_path);
            return report;
        };
        let note = format!("{position}\n{}", self.fingerprint().unwrap_or_default());
        report += &format!("  note    {CUT_SHORT}");
        if write_at_once(&note_path, note.as_bytes()).is_ok() {
            report += ". It goes on when you run the test again";
        }
        report + "\n"
    }
}

/// Returns the path of the note that says where the shrinking of a saved failure has stopped.
fn to_note_path(test_name: &str, saved: &Path) -> PathBuf {
    to_run_path(test_name, &saved.file_stem().unwrap_or_default().to_string_lossy())
        .with_extension("shrinking")
}
