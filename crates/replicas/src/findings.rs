//! The different failures of one test of replicas. Each is shrunk, saved and explained when it is added.
//!
//! The user's code may end the process in any later run. So each runner has the reports so far, for the
//! watchdog to print. No watchdog sees a segmentation fault, so they are also printed before further work.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rumormill_harness::allowance::Allowance;
use rumormill_harness::failure_file::format_commands;
use rumormill_harness::further_failures::join_reports;
use rumormill_harness::output::print_note;

use super::failure::FailedSteps;
use super::report::{describe_as_found, describe_rule, explain};
use super::runner::Runner;
use super::saved::{SavedSteps, Shrinking, WrittenFile};
use super::shrink::shrink;
use super::subject::Subject;

pub(super) struct StepFindings<'a> {
    subject: &'a Arc<Subject>,
    pub(super) failures: Vec<FailedSteps>,
    /// One for each failure.
    reports: Vec<FindingReport>,
    /// The rows about saved runs that have ended the process, and were not repeated.
    skipped_rows: String,
}

struct FindingReport {
    text: String,
    /// Its file, unless an earlier start of the test has written that.
    new_file: Option<PathBuf>,
    is_printed: bool,
}

impl<'a> StepFindings<'a> {
    pub(super) fn new(subject: &'a Arc<Subject>) -> StepFindings<'a> {
        StepFindings { subject, failures: Vec::new(), reports: Vec::new(), skipped_rows: String::new() }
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
        let (failure, report) = self.shrink_and_save(failure, None, allowance);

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
            self.print_finished();
            let (shrunk, report) = self.shrink_and_save(failure, Some(path), allowance);
            (shrunk, report.text)
        } else {
            let mut text = explain(&self.start_runner(0), &failure);
            if saved.is_interrupted() {
                text += "  note    the process ended while this run was being shrunk, so that is not tried again. \
                         Remove the file to search anew\n";
            }
            (failure, text + &format_commands("file", path, &[]))
        };
        self.failures.push(failure);
        self.reports.push(FindingReport { text, new_file: None, is_printed: false });
    }

    /// Names a saved run that is not repeated, because it would end the process.
    pub(super) fn add_skipped(&mut self, path: &Path) {
        self.skipped_rows += "  note    this saved run has ended the process. It is repeated once the failures above are fixed\n";
        self.skipped_rows += &format_commands("file", path, &[]);
    }

    /// Prints the reports that are finished, because further runs may crash.
    pub(super) fn print_finished(&mut self) {
        for report in self.reports.iter_mut().filter(|report| !report.is_printed) {
            report.is_printed = true;
            print_note(&format!(
                "`{}` has this failure, and looks for others:\n{}",
                self.subject.name, report.text
            ));
        }
    }

    /// Shrinks a failure, and saves the result in place of any earlier file.
    fn shrink_and_save(
        &self,
        failure: FailedSteps,
        earlier_file: Option<&Path>,
        allowance: Allowance,
    ) -> (FailedSteps, FindingReport) {
        let rule = describe_rule(self.subject, &failure);
        print_note(&format!("`{}` is shrinking a failure: {rule}", self.subject.name));

        // It is saved first, because the test may be stopped meanwhile, or a smaller run may end the process.
        let draft = self.replace_file(earlier_file, &failure, Shrinking::Interrupted);
        let reports = self.describe() + &describe_as_found(self.subject, &failure) + &draft.rows;

        let mut runner = Runner::new(self.subject, 0, reports);
        let shrunk = shrink(&mut runner, failure, &self.failures, &allowance.limit_shrinking());

        let shrinking = if shrunk.is_cut_short { Shrinking::Unfinished } else { Shrinking::Finished };
        let file = self.replace_file(Some(&draft.path), &shrunk.failure, shrinking);

        let mut text = explain(&runner, &shrunk.failure);
        if shrunk.is_cut_short {
            text += "  note    shrinking was cut short, so not all of this run may be needed. It goes on when \
                     you run the test again\n";
        }
        if shrunk.is_flaky {
            text += "  note    these steps do not always fail: the code depends on a clock, on random numbers, \
                     or on the order of a hash table\n";
        }
        (
            shrunk.failure,
            FindingReport { text: text + &file.rows, new_file: Some(file.path), is_printed: false },
        )
    }

    /// Saves a failure, and then removes its earlier file if a new one has been written under another name.
    fn replace_file(
        &self,
        earlier: Option<&Path>,
        failure: &FailedSteps,
        shrinking: Shrinking,
    ) -> WrittenFile {
        let file = SavedSteps::of_failure(failure, shrinking).save(self.subject);
        if let Some(earlier) = earlier
            && file.path != earlier
            && file.path.exists()
        {
            _ = std::fs::remove_file(earlier);
        }
        file
    }

    /// Returns the reports of all failures.
    pub(super) fn describe(&self) -> String {
        let texts: Vec<_> = self.reports.iter().map(|report| report.text.clone()).collect();
        join_reports(&texts) + &self.skipped_rows
    }
}
