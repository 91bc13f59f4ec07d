//! A whole test of replicas: retests the saved failures, searches for new ones, and words the result.
//!
//! A shallow bug fails most runs before a deeper one can. So the search goes on after a failure, with runs
//! that lack a kind of step which that failure needs.

use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::Arc;

use super::edits::EditKind;
use super::failure::FailedSteps;
use super::random_run::{list_lengths, make_random_run};
use super::report::{describe_rule, explain};
use super::runner::{PassedSteps, Runner};
use super::saved::{SavedSteps, StepsRetest, list_files};
use super::shrink::shrink;
use super::subject::Subject;
use super::{Budget, Order};
use crate::base::abandonment::has_abandoned_run;
use crate::base::rng::Key;
use crate::base::text::{format_count, format_thousands, printable, shell_word};
use crate::base::thread_pool::{core_count, run_on_worker};
use crate::run::testing::notes::print_note;
use crate::run::testing::strategy::allowance::Allowance;
use crate::run::testing::strategy::batch::{Batch, draw_first_seed};
use crate::scenario::failure_text::format_commands;

/// Maximum number of different failures that one search shrinks.
const MAX_FAILURES: usize = 8;

/// After each failure, the search for a different one gets the budget divided by this number.
const FURTHER_SEARCH_DIVISOR: u32 = 10;

/// Number of cases that are added to the budget before a test concludes that no edit changes a view.
const CASES_WITHOUT_EFFECT: u32 = 20;

#[track_caller]
pub(super) fn assert_pass(subject: Subject, budget: Budget) {
    budget.assert_positive();
    assert!(
        subject.updates.is_some() || !subject.syncs.is_empty(),
        "UNKNOWN  `{}` proves nothing, because no replica ever learns the edits of another. Add `.updates`, \
         `.pull` or `.exchange` to the test.",
        subject.name
    );

    let subject = Arc::new(subject);
    let result = run_on_worker(|| {
        let mut search = ReplicaSearch::new(&subject);
        search.retest_saved_failures()?;
        if search.failures.is_empty() || subject.keeps_going {
            search.search(Allowance::start(budget));
        }
        search.conclude()
    });
    match result {
        Ok(note) => print_note(&note),
        Err(Refutation::Failures(report)) => panic!("\n{report}{}", describe_rerun()),
        Err(Refutation::NoVerdict(message)) => panic!("{message}"),
    }
}

/// Why a test does not pass, with its message.
enum Refutation {
    Failures(String),
    NoVerdict(String),
}

/// Returns the row that says how to repeat a failure. It must be called on the thread of the test.
#[expect(clippy::disallowed_methods, reason = "the name only appears in a report")]
fn describe_rerun() -> String {
    let reason = "it begins with its saved failures";
    match std::thread::current().name().filter(|name| *name != "main") {
        Some(test) => format!("  rerun   cargo test -- --exact {}   # {reason}\n", shell_word(test)),
        None => format!("  rerun   run this test again: {reason}\n"),
    }
}

/// What passing runs have tried.
#[derive(Debug, Default)]
struct Coverage {
    run_count: u64,
    max_edit_count: u64,
    /// The kinds of edits that were seen to change a view.
    effective_kinds: BTreeSet<EditKind>,
}

impl Coverage {
    fn of(run: PassedSteps) -> Coverage {
        let max_edit_count = run.rows.iter().filter(|row| row.step.is_edit()).count() as u64;
        Coverage { run_count: 1, max_edit_count, effective_kinds: run.effective_kinds }
    }

    fn add(&mut self, other: Coverage) {
        self.run_count += other.run_count;
        self.max_edit_count = self.max_edit_count.max(other.max_edit_count);
        self.effective_kinds.extend(other.effective_kinds);
    }
}

/// The runs of one seed, up to the first failure that no known one may explain.
struct ReplicaCase {
    coverage: Coverage,
    failure: Option<Box<FailedSteps>>,
}

/// The text of a failure, and its file if this search has written it.
struct Report {
    text: String,
    new_file: Option<PathBuf>,
}

struct ReplicaSearch<'a> {
    subject: &'a Arc<Subject>,
    batch: Batch,
    case_count: u64,
    coverage: Coverage,
    fixed_count: u64,
    /// The failures so far, and the report of each.
    failures: Vec<FailedSteps>,
    reports: Vec<Report>,
}

impl<'a> ReplicaSearch<'a> {
    fn new(subject: &'a Arc<Subject>) -> ReplicaSearch<'a> {
        ReplicaSearch {
            subject,
            batch: Batch::new(draw_first_seed(None), core_count()),
            case_count: 0,
            coverage: Coverage::default(),
            fixed_count: 0,
            failures: Vec::new(),
            reports: Vec::new(),
        }
    }

    fn retest_saved_failures(&mut self) -> Result<(), Refutation> {
        let runner = Runner::new(self.subject, 0);
        for path in list_files(self.subject).map_err(Refutation::NoVerdict)? {
            let name = printable(&path.to_string_lossy());
            let saved = SavedSteps::read(self.subject, &path).map_err(|error| {
                let remedy = "If the file is outdated or belongs to another test, remove it.";
                Refutation::NoVerdict(format!("{name}: {}\n{remedy}", printable(&error)))
            })?;

            match saved.retest(&runner) {
                StepsRetest::Fixed => self.fixed_count += 1,
                StepsRetest::Untested => print_note(&format!(
                    "the saved failure {name} proves nothing: the test no longer has all that it needs"
                )),
                StepsRetest::Fails(failure) => {
                    let text = explain(&runner, &failure) + &format_commands("file", &path, &[]);
                    self.reports.push(Report { text, new_file: None });
                    self.failures.push(*failure);
                }
            }
        }
        Ok(())
    }

    fn search(&mut self, whole: Allowance) {
        let mut next = self.find_failure(whole);
        if next.is_none() && self.failures.is_empty() && self.coverage.effective_kinds.is_empty() {
            next = self.find_failure(Allowance::start_exactly(Budget::Cases(CASES_WITHOUT_EFFECT)));
        }

        for _ in 0..MAX_FAILURES {
            let Some(failure) = next else { return };
            self.add_failure(*failure, whole);

            let further = if self.subject.keeps_going {
                whole.without_cases(self.case_count)
            } else {
                whole.start_part(FURTHER_SEARCH_DIVISOR)
            };
            next = self.find_failure(further);
        }
    }

    /// Runs the next seeds, and returns the first failure that no known one may explain.
    fn find_failure(&mut self, allowance: Allowance) -> Option<Box<FailedSteps>> {
        let first_seed = self.batch.first_seed();
        let run = |seed| run_case(self.subject, &self.failures, seed, seed - first_seed);
        let count = |_seed, case: ReplicaCase| {
            self.case_count += 1;
            self.coverage.add(case.coverage);
            case.failure.map_or(ControlFlow::Continue(()), ControlFlow::Break)
        };
        self.batch.run(allowance, run, |case| case.failure.is_some(), count)
    }

    /// Shrinks, saves and explains a failure. It replaces the new ones that it may explain.
    fn add_failure(&mut self, failure: FailedSteps, allowance: Allowance) {
        // The test may be stopped meanwhile, or a smaller run may never return.
        let draft = SavedSteps::of_failure(&failure).save(self.subject);
        let rule = describe_rule(self.subject, &failure);
        print_note(&format!("`{}` is shrinking a failure: {rule}", self.subject.name));

        let runner = Runner::new(self.subject, 0);
        let shrunk = shrink(&runner, failure, &self.failures, &allowance.limit_shrinking());
        let file = SavedSteps::of_failure(&shrunk.failure).save(self.subject);
        if file.path != draft.path && file.path.exists() {
            _ = std::fs::remove_file(draft.path);
        }

        let mut text = explain(&runner, &shrunk.failure);
        if shrunk.is_cut_short {
            text += "  note    shrinking was cut short, so not all of this run may be needed\n";
        }
        if shrunk.is_flaky {
            text += "  note    these steps do not always fail: the code depends on a clock, on random numbers, \
                     or on the order of a hash table\n";
        }
        text += &format!(
            "  found   after {}\n{}",
            format_count(self.coverage.run_count, "passing run"),
            file.rows
        );

        self.remove_explained(&shrunk.failure);
        self.failures.push(shrunk.failure);
        self.reports.push(Report { text, new_file: Some(file.path) });
    }

    /// Removes the failures of this search that need all that a later one needs, and more.
    fn remove_explained(&mut self, later: &FailedSteps) {
        for index in (0..self.failures.len()).rev() {
            if let Some(path) = &self.reports[index].new_file
                && later.may_explain(&self.failures[index])
            {
                _ = std::fs::remove_file(path);
                self.failures.remove(index);
                self.reports.remove(index);
            }
        }
    }

    /// Returns the note of a pass, or why there is none.
    fn conclude(self) -> Result<String, Refutation> {
        if !self.reports.is_empty() {
            return Err(Refutation::Failures(self.describe_failures()));
        }
        if self.coverage.effective_kinds.is_empty() {
            return Err(Refutation::NoVerdict(format!(
                "UNKNOWN  `{}` proves nothing, because no edit changed the view of its replica in {}. Check \
                 that the test applies its edits, and that the view shows their effects.",
                self.subject.name,
                format_count(self.coverage.run_count, "run")
            )));
        }
        Ok(self.describe_pass())
    }

    fn describe_failures(&self) -> String {
        let texts: Vec<&str> = self.reports.iter().map(|report| report.text.as_str()).collect();
        let mut text = texts.join("\n");
        if texts.len() > 1 {
            text += &format!(
                "\n  note    these {} failures may share a cause, so begin with the first\n",
                texts.len()
            );
        }
        text
    }

    /// Says in one line what a test that has passed has tried and left out.
    fn describe_pass(&self) -> String {
        let Coverage { run_count, max_edit_count, .. } = self.coverage;
        let mut text = format!("`{}` passed {}", self.subject.name, format_count(self.case_count, "case"));
        text += &format!(" with {} runs", format_thousands(run_count));
        text += &format!(" of up to {}", format_count(max_edit_count, "edit"));
        if self.fixed_count > 0 {
            text += &format!(", and {}", format_count(self.fixed_count, "saved failure"));
        }

        let omissions = self.list_omissions();
        if !omissions.is_empty() {
            text += &format!("; it does not check {}", omissions.join(" · "));
        }
        if let Some(warning) = &self.batch.abandonment {
            text += &format!("\nwarning: {warning}");
        }
        text
    }

    fn list_omissions(&self) -> Vec<String> {
        let subject = self.subject;
        let mut omissions = Vec::new();
        if subject.intentions.is_empty() {
            omissions.push("that edits have the right effect (add `.intention`)".to_owned());
        }
        if subject.reloads.is_empty() {
            omissions.push("saving and loading (add `.reload`)".to_owned());
        }
        if subject.updates.as_ref().is_some_and(|updates| updates.order != Order::Any) {
            omissions.push("updates in any order (use `Order::Any`)".to_owned());
        }
        if subject.needs_certainty() {
            omissions.push("updates that arrive twice (add `.duplicates`)".to_owned());
        }
        for (kind, name) in subject.edits.list_kinds() {
            if !self.coverage.effective_kinds.contains(&kind) {
                omissions.push(format!("the edit `{}` (it never changed a view)", printable(name)));
            }
        }
        omissions
    }
}

/// Makes the runs of a seed. `index` is the number of earlier seeds of the search.
fn run_case(subject: &Arc<Subject>, known: &[FailedSteps], seed: u64, index: u64) -> ReplicaCase {
    let runner = Runner::new(subject, seed);
    let mut rng = Key::new(seed, "replicas").stream();
    let mut coverage = Coverage::default();
    for length in list_lengths(index) {
        match make_random_run(&runner, length, known, &mut rng) {
            _ if has_abandoned_run() => break,
            Ok(run) => coverage.add(Coverage::of(run)),
            Err(failure) if known.iter().any(|known| known.may_explain(&failure)) => {}
            Err(failure) => return ReplicaCase { coverage, failure: Some(failure) },
        }
    }
    ReplicaCase { coverage, failure: None }
}
