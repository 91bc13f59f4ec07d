//! A whole test of replicas: retests the saved failures, searches for new ones, and gives the verdict.
//!
//! A shallow bug fails most runs before a deeper one can. So the search goes on after a failure, with runs
//! that lack a kind of step which that failure needs.

use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;

use rumormill_harness::abandonment::has_abandoned_run;
use rumormill_harness::allowance::{Allowance, assert_positive};
use rumormill_harness::batch::Batch;
use rumormill_harness::output::print_note;
use rumormill_harness::shell::shell_word;
use rumormill_harness::thread_pool::{core_count, run_on_worker};
use rumormill_harness::variables::draw_first_seed;
use rumormill_node::base::text::{format_count, printable};
use rumormill_node::rng::Key;

use super::Budget;
use super::coverage::Coverage;
use super::failure::FailedSteps;
use super::findings::StepFindings;
use super::random_run::{list_lengths, make_random_run};
use super::saved::{SavedSteps, StepsRetest, list_files};
use super::subject::Subject;

/// Maximum number of failures that one search shrinks.
const MAX_FAILURES: usize = 8;

/// Number of cases that are added to the budget before a test concludes that no edit changes a view.
const CASES_WITHOUT_EFFECT: u32 = 10;

#[track_caller]
pub(super) fn assert_pass(subject: Subject, budget: Budget) {
    assert_positive(budget);
    assert!(
        subject.updates.is_some() || !subject.syncs.is_empty(),
        "UNKNOWN  `{}` proves nothing, because no replica ever learns the edits of another. Add `.updates`, \
         `.pull` or `.exchange` to the test.",
        subject.name
    );

    assert!(
        subject.outbox.is_none() || subject.syncs.is_empty() || !subject.forbids_duplicates(),
        "`{}` cannot know whether a sync has brought an update of the `outbox`. Add `.duplicates`, or test \
         updates and syncs separately.",
        subject.name
    );

    let subject = Arc::new(subject);
    let result = run_on_worker(|| {
        let mut search = ReplicaSearch::new(&subject);
        search.retest_saved_failures(Allowance::start(budget))?;
        if search.findings.is_empty() || subject.keeps_going {
            search.search(Allowance::start(budget));
        }
        search.conclude()
    });
    match result {
        Ok(note) => print_note(&note),
        Err(NoPass::Failures(reports)) => panic!("\n{reports}{}", describe_rerun()),
        Err(NoPass::NoVerdict(message)) => panic!("{message}"),
    }
}

/// Why a test does not pass, with its message.
enum NoPass {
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

/// The runs of one seed, up to the first failure that no known one may explain.
struct ReplicaCase {
    coverage: Coverage,
    failure: Option<Box<FailedSteps>>,
}

struct ReplicaSearch<'a> {
    subject: &'a Subject,
    batch: Batch,
    case_count: u64,
    coverage: Coverage,
    fixed_count: u64,
    /// A line for each saved failure that cannot be run any more.
    outdated: Vec<String>,
    findings: StepFindings<'a>,
}

impl<'a> ReplicaSearch<'a> {
    fn new(subject: &'a Arc<Subject>) -> ReplicaSearch<'a> {
        ReplicaSearch {
            subject,
            batch: Batch::new(draw_first_seed(None), core_count()),
            case_count: 0,
            coverage: Coverage::default(),
            fixed_count: 0,
            outdated: Vec::new(),
            findings: StepFindings::new(subject),
        }
    }

    /// Retests each saved failure, and adds those that still fail to the findings.
    /// The error names a folder that cannot be read.
    fn retest_saved_failures(&mut self, allowance: Allowance) -> Result<(), NoPass> {
        let mut files = Vec::new();
        for path in list_files(self.subject).map_err(NoPass::NoVerdict)? {
            match SavedSteps::read(self.subject, &path) {
                Ok(saved) => files.push((path, saved)),
                Err(error) => self.add_outdated(&path, &printable(&error)),
            }
        }

        // A run that has ended the process may do so again, which would cut the other reports short. So it
        // comes last, and is repeated only if no other run has failed.
        files.sort_by_key(|(_, saved)| saved.is_fatal());
        for (path, saved) in files {
            if saved.is_fatal() && !self.findings.is_empty() {
                self.findings.add_skipped(&path);
                continue;
            }

            let retest = saved.retest(&self.findings.start_runner(0));
            match retest {
                StepsRetest::Fixed => self.fixed_count += 1,
                StepsRetest::Outdated(reason) => self.add_outdated(&path, &reason),
                StepsRetest::Fails(failure) => self.findings.add_saved(*failure, &path, &saved, allowance),
            }
        }
        Ok(())
    }

    fn add_outdated(&mut self, path: &Path, reason: &str) {
        self.outdated.push(format!("{}: {reason}", printable(&path.to_string_lossy())));
    }

    /// Finds and shrinks failures, one after another. After the first, a search gets a part of the `whole`
    /// budget, or with `keep_going` the rest of it.
    fn search(&mut self, whole: Allowance) {
        let mut allowance = whole;
        for _ in 0..MAX_FAILURES {
            self.findings.print_finished();
            let Some(failure) = self.find_failure(allowance).or_else(|| self.search_until_view_changes())
            else {
                return;
            };
            self.findings.add_new(*failure, whole);
            allowance = if self.subject.keeps_going {
                whole.without_cases(self.case_count)
            } else {
                whole.start_further()
            };
        }
    }

    /// Runs further cases if a small budget has not shown whether edits change a view. Returns their failure.
    fn search_until_view_changes(&mut self) -> Option<Box<FailedSteps>> {
        if self.coverage.has_changed_view() || !self.findings.is_empty() {
            return None;
        }
        self.find_failure(Allowance::start_exactly(Budget::Cases(CASES_WITHOUT_EFFECT)))
    }

    /// Runs the next seeds, and returns the first failure that no known one may explain.
    fn find_failure(&mut self, allowance: Allowance) -> Option<Box<FailedSteps>> {
        let first_seed = self.batch.first_seed();
        let run = |seed| run_case(&self.findings, seed, seed - first_seed);
        let count = |_seed, case: ReplicaCase| {
            self.case_count += 1;
            self.coverage.add(case.coverage);
            case.failure.map_or(ControlFlow::Continue(()), ControlFlow::Break)
        };
        self.batch.run(allowance, run, |case| case.failure.is_some(), count)
    }

    /// Returns the note of a pass, or why there is none.
    fn conclude(self) -> Result<String, NoPass> {
        if !self.findings.is_empty() {
            return Err(NoPass::Failures(self.findings.describe()));
        }
        if !self.outdated.is_empty() {
            return Err(NoPass::NoVerdict(format!(
                "UNKNOWN  `{}` cannot run {} any more:\n{}\nIf the file is outdated or belongs to another test, \
                 remove it.",
                self.subject.name,
                format_count(self.outdated.len() as u64, "saved failure"),
                self.outdated.join("\n")
            )));
        }
        if !self.coverage.has_changed_view() {
            return Err(NoPass::NoVerdict(format!(
                "UNKNOWN  `{}` proves nothing, because no edit changed the view of its replica in {}. Check \
                 that the test applies its edits, and that the view shows their effects.",
                self.subject.name,
                format_count(self.coverage.run_count, "run")
            )));
        }
        Ok(self.describe_pass())
    }

    /// Says in one line what a test that has passed has tried and left out.
    fn describe_pass(&self) -> String {
        let cases = format_count(self.case_count, "case");
        let mut text =
            format!("`{}` passed {cases} with {}", self.subject.name, self.coverage.describe_runs());
        if self.fixed_count > 0 {
            text += &format!(", and {}", format_count(self.fixed_count, "saved failure"));
        }

        let omissions = self.coverage.list_omissions(self.subject);
        if !omissions.is_empty() {
            let scope = if self.subject.rules.is_empty() { "checks only agreement, and " } else { "" };
            text += &format!("; it {scope}does not check {}", omissions.join(" · "));
        }
        if let Some(warning) = &self.batch.abandonment_warning {
            text += &format!("\nwarning: {warning}");
        }
        text
    }
}

/// Makes the runs of a seed. `index` is the number of earlier seeds of the search.
fn run_case(findings: &StepFindings<'_>, seed: u64, index: u64) -> ReplicaCase {
    let runner = findings.start_runner(seed);
    let known = &findings.failures;
    let mut rng = Key::new(seed, "replicas").stream();

    let mut coverage = Coverage::default();
    for length in list_lengths(runner.subject, index) {
        match make_random_run(&runner, length, known, &mut rng) {
            _ if has_abandoned_run() => break,
            Ok(run) => coverage.add(Coverage::of(run)),
            Err(failure) if known.iter().any(|known| known.may_explain(&failure)) => {}
            Err(failure) => return ReplicaCase { coverage, failure: Some(failure) },
        }
    }
    ReplicaCase { coverage, failure: None }
}
