//! What a hunt has found so far, in memory and on disk.
//!
//! Which run best shows a failure is known only at the end. Until then the first run of each is kept in a file, in case the hunt is killed.

use std::path::PathBuf;
use std::time::Instant;

use super::{Hunt, MeasuredRun, repetition};
use crate::campaign::findings::save::{SavedFile, save_failure_of_program};
use crate::campaign::findings::{FailedRuns, MAX_DIFFERENT_FAILURES};
use crate::campaign::hunt_result::{Finding, HuntResult};
use crate::campaign::plan::Strategy;
use crate::campaign::stored_hunt;
use crate::workload::Verdict;

pub(super) struct Journal<'a> {
    hunt: &'a Hunt<'a>,
    /// The runs that have been counted, without their failures.
    pub(super) result: HuntResult,
    pub(super) failed_runs: FailedRuns,
    /// When the first seed had ended.
    pub(super) first_result_at: Option<Instant>,
    /// The runs that were saved when they ended.
    saved: Vec<(Finding, SavedFile)>,
    /// Those of them that have not been counted, because an earlier seed is still running.
    uncounted: Vec<MeasuredRun>,
    /// The failures of an unfinished hunt with the same folder.
    earlier: Vec<Finding>,
}

impl<'a> Journal<'a> {
    pub(super) fn new(hunt: &'a Hunt<'a>, result: HuntResult, earlier: Vec<Finding>) -> Journal<'a> {
        Journal {
            hunt,
            result,
            failed_runs: FailedRuns::default(),
            first_result_at: None,
            saved: Vec::new(),
            uncounted: Vec::new(),
            earlier,
        }
    }

    /// Saves a run that fails, unless a saved one has the same problem and no other faults. Errors are reported when the hunt ends, and saves again.
    pub(super) fn save(&mut self, run: &MeasuredRun) {
        let Some(failure) = &run.failure else { return };
        if self.saved.len() >= MAX_DIFFERENT_FAILURES
            || self.saved.iter().any(|(finding, _)| failure.is_explained_by(finding))
        {
            return;
        }
        let subject = self.hunt.subject;
        let program = subject.to_saved_program();
        let Ok(file) = save_failure_of_program(subject.protocol, &failure.scenario, program.as_ref()) else {
            return;
        };
        self.saved.push((failure.to_saved_finding(subject, &file.path), file));
        self.uncounted.push(run.clone());

        if let Some(folder) = self.hunt.folder {
            let mut result = self.to_result(self.saved.iter().map(|(finding, _)| finding.clone()).collect());
            for run in &self.uncounted {
                add_run(&mut result, run);
            }
            _ = stored_hunt::store(result, folder);
        }
    }

    pub(super) fn count(&mut self, run: MeasuredRun) {
        self.uncounted.retain(|other| other.outcome.seed != run.outcome.seed);
        add_run(&mut self.result, &run);
        if let Some(scenario) = &run.diverged
            && self.result.not_deterministic.is_none()
        {
            let rerun = (self.hunt.format_repeat)(&(scenario.seed..scenario.seed.saturating_add(1)));
            self.result.not_deterministic =
                Some(repetition::examine(self.hunt.subject.protocol, scenario, rerun));
        }
        if let Some(failure) = run.failure {
            self.failed_runs.add(*failure);
        }
    }

    /// Counts the saved runs whose turn has not come.
    pub(super) fn count_remaining(&mut self) {
        for run in std::mem::take(&mut self.uncounted) {
            self.count(run);
        }
    }

    /// Returns the result with these failures, and with those of an unfinished hunt.
    pub(super) fn to_result(&self, findings: Vec<Finding>) -> HuntResult {
        let mut result = self.result.clone();
        for finding in self.earlier.iter().filter(|earlier| !findings.iter().any(|new| new.explains(earlier)))
        {
            result.tally.runs += finding.runs;
            result.tally.failed_runs += finding.runs;
            result.add_failure(finding.clone());
        }
        for finding in findings {
            result.add_failure(finding);
        }
        result
    }

    /// Removes the files that this hunt has created for runs that smaller ones have replaced. `examined` are those of the smaller ones.
    pub(super) fn remove_replaced_files(&self, examined: &[PathBuf], result: &HuntResult) {
        // A file that stays is only one more example of a failure, so errors are ignored.
        for (saved, SavedFile { path, is_new }) in &self.saved {
            if !result.failures.iter().any(|finding| finding.explains(saved)) {
                continue;
            }
            if *is_new && !examined.contains(path) {
                _ = std::fs::remove_file(path);
            }
            let is_reported = result.failures.iter().any(|finding| {
                finding.file.as_ref().is_some_and(|file| file.file_name() == path.file_name())
            });
            if let Some(folder) = self.hunt.folder
                && !is_reported
            {
                let copy = stored_hunt::to_copy(folder, path);
                // With `--out .` the copy is the file itself.
                if copy.canonicalize().ok() != path.canonicalize().ok() {
                    _ = std::fs::remove_file(copy);
                }
            }
        }
    }
}

fn add_run(result: &mut HuntResult, run: &MeasuredRun) {
    result.tally.add(&run.outcome);
    result.reached.add(&run.reach);
    result.spins |= run.spins;
    result.judged_stress_runs +=
        u64::from(run.strategy == Strategy::Stress && run.outcome.verdict != Verdict::Unknown);
}
