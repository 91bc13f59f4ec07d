//! The different failures of one test of replicas. Each is shrunk, saved and explained when it is added.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::failure::FailedSteps;
use super::report::{describe_rule, explain};
use super::runner::Runner;
use super::saved::{SavedSteps, Shrinking};
use super::shrink::shrink;
use super::subject::Subject;
use crate::run::testing::notes::print_note;
use crate::run::testing::strategy::allowance::Allowance;
use crate::scenario::failure_text::format_commands;

pub(super) struct StepFindings<'a> {
    subject: &'a Arc<Subject>,
    pub(super) failures: Vec<FailedSteps>,
    /// One for each failure.
    reports: Vec<FindingReport>,
}

struct FindingReport {
    text: String,
    /// Its file, unless an earlier start of the test has written that.
    new_file: Option<PathBuf>,
}

impl<'a> StepFindings<'a> {
    pub(super) fn new(subject: &'a Arc<Subject>) -> StepFindings<'a> {
        StepFindings { subject, failures: Vec::new(), reports: Vec::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.failures.is_empty()
    }

    /// Returns a runner for this thread. If a call of it never returns, the findings are printed with it.
    pub(super) fn start_runner(&self, seed: u64) -> Runner<'a> {
        Runner::new(self.subject, seed, self.describe())
    }

    /// Adds a failure of the search, after saving and shrinking it.
    pub(super) fn add_new(&mut self, failure: FailedSteps, allowance: Allowance) {
        // It is saved first, because the test may be stopped meanwhile, or a smaller run may never return.
        let draft = SavedSteps::of_failure(&failure, Shrinking::Unfinished).save(self.subject);
        let (failure, report) = self.shrink_and_save(failure, &draft.path, allowance);

        self.remove_explained_by(&failure);
        self.failures.push(failure);
        self.reports.push(report);
    }

    /// Removes the failures that a new one may explain, with their files.
    /// Those that an earlier start of the test has saved stay.
    fn remove_explained_by(&mut self, failure: &FailedSteps) {
        for index in (0..self.failures.len()).rev() {
            if let Some(path) = &self.reports[index].new_file
                && failure.may_explain(&self.failures[index])
            {
                _ = std::fs::remove_file(path);
                self.failures.remove(index);
                self.reports.remove(index);
            }
        }
    }

    /// Adds a saved failure that still fails.
    /// If its shrinking is unfinished, that goes on, unless a failure which was added before may explain it.
    pub(super) fn add_saved(
        &mut self,
        failure: FailedSteps,
        path: &Path,
        saved: &SavedSteps,
        allowance: Allowance,
    ) {
        let is_explained = self.failures.iter().any(|known| known.may_explain(&failure));
        let (failure, text) = if saved.is_draft_of(&failure) && !is_explained {
            let (shrunk, report) = self.shrink_and_save(failure, path, allowance);
            (shrunk, report.text)
        } else {
            let text = explain(&self.start_runner(0), &failure) + &format_commands("file", path, &[]);
            (failure, text)
        };
        self.failures.push(failure);
        self.reports.push(FindingReport { text, new_file: None });
    }

    /// Shrinks a failure, and saves the result in place of its earlier file.
    fn shrink_and_save(
        &self,
        failure: FailedSteps,
        earlier_file: &Path,
        allowance: Allowance,
    ) -> (FailedSteps, FindingReport) {
        let rule = describe_rule(self.subject, &failure);
        print_note(&format!("`{}` is shrinking a failure: {rule}", self.subject.name));

        let mut runner = self.start_runner(0);
        let shrunk = shrink(&mut runner, failure, &self.failures, &allowance.limit_shrinking());

        let shrinking = if shrunk.is_cut_short { Shrinking::Unfinished } else { Shrinking::Finished };
        let file = SavedSteps::of_failure(&shrunk.failure, shrinking).save(self.subject);
        if file.path != earlier_file && file.path.exists() {
            _ = std::fs::remove_file(earlier_file);
        }

        let mut text = explain(&runner, &shrunk.failure);
        if shrunk.is_cut_short {
            text += "  note    shrinking was cut short, so not all of this run may be needed. It goes on when \
                     you run the test again\n";
        }
        if shrunk.is_flaky {
            text += "  note    these steps do not always fail: the code depends on a clock, on random numbers, \
                     or on the order of a hash table\n";
        }
        (shrunk.failure, FindingReport { text: text + &file.rows, new_file: Some(file.path) })
    }

    /// Returns the reports of all failures.
    pub(super) fn describe(&self) -> String {
        let texts: Vec<&str> = self.reports.iter().map(|report| report.text.as_str()).collect();
        let count = texts.len();
        let text = texts.join("\n");
        if count > 1 { format!("{text}\n  note    these {count} failures may share a cause\n") } else { text }
    }
}
