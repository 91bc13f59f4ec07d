//! What a hunt has found so far, in memory and on disk.
//!
//! Which run best shows a failure is known only at the end.
//! Until then the first run of each is kept in a file, in case the hunt is killed.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Instant;

use rumormill_engine::workload::Verdict;

use super::unserved::UnservedRuns;
use super::{Hunt, MeasuredRun};
use crate::campaign::findings::{FailedRun, FailedRuns, MAX_DIFFERENT_FAILURES};
use crate::campaign::measured_run::repetition;
use crate::campaign::save::SavedFile;
use crate::campaign::stored_hunt;
use crate::campaign::strategies::stress;
use crate::results::hunt_result::{Finding, HuntResult};

pub(super) struct Journal<'a> {
    hunt: &'a Hunt<'a>,
    /// The runs that have been counted, without their failures.
    pub(super) result: HuntResult,
    pub(super) failed_runs: FailedRuns,
    pub(super) unserved_runs: UnservedRuns,
    /// When the first seed had ended.
    pub(super) first_result_at: Option<Instant>,
    /// The runs that were saved when they ended.
    saved: Vec<(Finding, SavedFile)>,
    /// Those of them that have not been counted, because an earlier seed is still running.
    uncounted: Vec<MeasuredRun>,
    /// The identities of the failures that the user has been told about.
    announced: BTreeSet<String>,
    /// The failures of an unfinished hunt with the same folder.
    earlier: Vec<Finding>,
}

impl<'a> Journal<'a> {
    pub(super) fn new(hunt: &'a Hunt<'a>, result: HuntResult, earlier: Vec<Finding>) -> Journal<'a> {
        Journal {
            hunt,
            result,
            failed_runs: FailedRuns::default(),
            unserved_runs: UnservedRuns::default(),
            first_result_at: None,
            saved: Vec::new(),
            uncounted: Vec::new(),
            announced: BTreeSet::new(),
            earlier,
        }
    }

    /// Saves and announces the new failures of a run.
    pub(super) fn save(&mut self, run: &MeasuredRun) {
        let saved_count = self.saved.len();
        for failure in &run.failures {
            let file = self.save_failure(failure);
            let has_new_identity = self.announced.len() < MAX_DIFFERENT_FAILURES
                && self.announced.insert(failure.cause.identity.clone());
            if has_new_identity {
                (self.hunt.announce)(&failure.cause, run.outcome.seed, file.as_deref());
            }
        }

        if self.saved.len() > saved_count {
            self.uncounted.push(run.clone());
            self.store_unfinished();
        }
    }

    /// Saves a failure, unless a saved one has the same problem and no other faults. Errors are reported when
    /// the hunt ends, and saves again.
    fn save_failure(&mut self, failure: &FailedRun) -> Option<PathBuf> {
        if self.saved.len() >= MAX_DIFFERENT_FAILURES
            || self.saved.iter().any(|(finding, _)| failure.is_explained_by(finding))
        {
            return None;
        }
        let file = failure.save(self.hunt.subject, self.hunt.folder).ok()?;
        self.saved.push((failure.to_saved_finding(self.hunt.subject, &file.path), file.clone()));
        Some(file.path)
    }

    /// Returns the result so far, with the failures as they were saved.
    pub(super) fn to_unfinished_result(&self) -> HuntResult {
        let mut unfinished = HuntResult::default();
        for (finding, _) in &self.saved {
            unfinished.add_failures(vec![finding.clone()]);
        }
        let mut result = self.to_result(unfinished.failures);
        for run in &self.uncounted {
            add_run(&mut result, run);
        }
        result
    }

    /// Writes the result so far to the folder of the hunt, if it has one.
    pub(super) fn store_unfinished(&self) {
        if let Some(folder) = self.hunt.folder {
            _ = stored_hunt::store(self.to_unfinished_result(), folder);
        }
    }

    /// Like [`store_unfinished`](Journal::store_unfinished), with the failure of a run that will never end.
    pub(super) fn store_with(&self, finding: Finding) {
        let Some(folder) = self.hunt.folder else { return };
        let mut result = self.to_unfinished_result();
        result.tally.runs += 1;
        result.tally.failed_runs += 1;
        result.add_failures(vec![finding]);
        _ = stored_hunt::store(result, folder);
    }

    pub(super) fn count(&mut self, run: MeasuredRun) {
        self.uncounted.retain(|other| other.outcome.seed != run.outcome.seed);
        add_run(&mut self.result, &run);
        self.unserved_runs.add(&run);
        if let Some(scenario) = &run.diverged
            && self.result.not_deterministic.is_none()
        {
            let rerun = (self.hunt.format_repeat)(&(scenario.seed..scenario.seed.saturating_add(1)));
            self.result.not_deterministic = Some(repetition::examine(self.hunt.subject, scenario, rerun));
        }

        for failure in run.failures {
            self.failed_runs.add(failure);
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
            result.failures.push(finding.clone());
        }
        result.add_failures(findings);
        result
    }

    /// Removes the files that this hunt has created for runs that smaller ones have replaced.
    /// `examined` are those of the smaller ones.
    pub(super) fn remove_replaced_files(&self, examined: &[PathBuf], result: &HuntResult) {
        // A file that stays is only one more example of a failure, so errors are ignored.
        for (saved, SavedFile { path, is_new }) in &self.saved {
            if !result.failures.iter().any(|finding| finding.stands_for(saved)) {
                continue;
            }
            let content = std::fs::read(path).ok();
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
                // With `--out .` the copy is the file itself. A file with another content is not ours.
                if copy.canonicalize().ok() != path.canonicalize().ok()
                    && std::fs::read(&copy).ok() == content
                {
                    _ = std::fs::remove_file(copy);
                }
            }
        }
    }
}

fn add_run(result: &mut HuntResult, run: &MeasuredRun) {
    result.tally.add(run.outcome.to_counted(run.unknown_cause));
    result.breakdown.add(&run.outcome);
    result.reached.add(&run.reach);
    result.spins |= run.spins;
    *result.strategies.entry(run.strategy.to_owned()).or_default() += 1;
    result.idle_strategies.retain(|name| name != run.strategy && name != run.dealt_strategy);
    let is_judged = run.outcome.verdict != Verdict::Unknown && run.outcome.known.unjudged_runs == 0;
    result.judged_fault_runs += u64::from(is_judged && run.reach.fault_count() > 0);
    result.judged_stress_runs +=
        u64::from(run.strategy == stress::NAME && run.outcome.verdict != Verdict::Unknown);
}
