//! Takes every test of scenarios, nodes and hosts through its stages: a replay, or else its saved failures,
//! its first runs, the search, and the rules for a pass. After a failure, it looks for further ones.
//!
//! A rule that holds for tests is written here. A [`TestKind`] supplies only what differs.

use std::time::Duration;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_harness::allowance::{Allowance, Budget};
use rumormill_harness::output::print_note;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::secret_variables::mask_text;
use rumormill_harness::supervision::unreported::UnreportedFailure;
use rumormill_harness::thread_pool::{lock, run_on_worker};
use rumormill_node::base::text::{format_count, printable};
use rumormill_search::cures::find_cure_of_unserved;
use rumormill_search::judging::summary::is_failure;
use rumormill_search::known_failures::{KnownFailure, isolate_further_failure};
use rumormill_search::reduction::{FailingRun, ReductionStage, StageLimit};

use super::examination::{Examination, ReportedFailure, limit_by_budget};
use super::replay::TestMode;
use super::search::{Search, SearchEnd};
use super::test_failure::{describe_unknown, format_row};
use crate::fault::DAMAGE_FAULTS;
use crate::session::lack::{NoVerdict, StepLack};
use crate::session::{ChannelPromise, Session};

mod fitting;
mod outcome;
mod progress;
mod saved;

pub(super) use outcome::describe_pass;
pub use outcome::{Conclusion, Lack, Pass, TestError};
pub use progress::PROGRESS_INTERVAL;

/// Maximum number of failures that one test shrinks. Each may take many seconds.
const MAX_FAILURES: usize = 4;

/// Minimum number of runs after which a test proves nothing if none has had an upgrade, or damage, that it
/// asks for. A shorter search may have missed that by chance.
const MIN_RUNS_FOR_RESTARTS: u64 = 100;

const OWN_RUN: &str = "in the one run to which the bounds apply. Remove a bound that is out of date";

/// A test of a scenario, of nodes, or of hosts.
pub trait TestKind: Sync {
    /// Why it does not pass.
    type Error: From<TestError> + Send;

    /// Returns what its runs share, if a closure describes them. Such a test begins with its saved failures,
    /// because nothing else can run them.
    fn session(&self) -> Option<&dyn Session>;

    /// Returns the cycle of seeds with which its search begins, or `None` for a random one.
    fn choose_cycle(&self) -> Option<u32>;

    /// Returns the seed with which the user can repeat its search.
    fn find_seed(&self) -> Option<u64> {
        None
    }

    /// Returns the rows that say what would make it faster. Each begins with a line break.
    fn describe_slowness(&self) -> String {
        String::new()
    }

    /// Returns the words with which notes name the test while it shrinks this run.
    fn to_title(&self, failing: &Scenario) -> String;

    /// Returns whether the user has asked for a whole budget for each further failure.
    fn keeps_going(&self) -> bool {
        false
    }

    /// Returns the allowance that also ends when something other than the budget is used up.
    fn restrict(&self, allowance: Allowance) -> Allowance {
        allowance
    }

    /// Gives a saved run what the test demands and excuses today.
    fn update_saved_run(&self, _: &Search<'_>, _: &mut Scenario) {}

    /// Makes the runs before the search, which then has a plan. Returns one that fails.
    fn make_first_runs(
        &self,
        search: &Search<'_>,
        allowance: Allowance,
    ) -> Result<Option<FailingRun>, Self::Error> {
        Ok(search.measure_nodes(allowance))
    }

    /// Returns an error if something other than the code under test has made a run fail.
    fn check_cause(&self, _: &FailingRun) -> Result<(), Self::Error> {
        Ok(())
    }

    /// Begins to shrink a failure, and returns a function that says whether a stage may go on.
    fn limit_shrinking(&self, allowance: Allowance) -> impl Fn(ReductionStage) -> bool {
        limit_by_budget(allowance)
    }

    /// Saves a failure that has been shrunk, and returns its report.
    fn report(
        &self,
        search: &Search<'_>,
        examination: Examination<'_>,
        _: StageLimit<'_>,
    ) -> Result<ReportedFailure, Self::Error> {
        let smallest = examination.reduction.scenario().clone();
        let known = examination.to_known();
        Ok(ReportedFailure { known, report: examination.report() + &self.advise(search, &smallest)? })
    }

    /// Returns the last rows of the report on a failing run, such as the calls that would excuse it.
    fn advise(&self, _: &Search<'_>, _: &Scenario) -> Result<String, Self::Error> {
        Ok(String::new())
    }

    /// Returns the error for a run that has failed, but not when it was repeated.
    fn explain_lost_failure(&self, failing: &FailingRun) -> Self::Error;

    /// Returns the error of a search in which too many runs are like this one, which has no verdict.
    /// `excess` says how many they are.
    fn explain_unknown(&self, search: &Search<'_>, scenario: &Scenario, _excess: &str) -> Self::Error {
        TestError::Lack(find_lack_of_verdicts(self.session(), search, scenario)).into()
    }

    /// Makes the runs after a search that has passed, and applies the test's own rules for a pass.
    fn conclude(&self, search: &Search<'_>, allowance: Allowance) -> Result<Conclusion, Self::Error>;

    /// Calls `work` with the test that goes on after a failure, which no longer checks these promises.
    /// The judge names only one promise of a run, so that one would hide the others.
    fn go_on<R>(
        &self,
        search: &Search<'_>,
        _waived: &[ChannelPromise],
        work: impl FnOnce(&Self, &Search<'_>) -> R,
    ) -> R {
        work(self, search)
    }
}

/// Takes a test through its stages, up to the first that fails. Returns the note of its pass, or `None` if it
/// is skipped for the replay of another test.
///
/// # Panics
/// If the search checks that the nodes are deterministic, and they are not.
pub fn check<T: TestKind>(test: &T, search: &Search<'_>, budget: Budget) -> Result<Option<String>, T::Error> {
    if matches!(budget, Budget::Cases(0) | Budget::Seconds(0)) {
        return Err(TestError::Lack(Lack::Budget).into());
    }
    if saved::replay_if_requested(test, search)? == TestMode::Skip {
        return Ok(None);
    }

    let _folder_lock = saved::lock_folder(test, search);
    let allowance = test.restrict(Allowance::start(budget));
    progress::report_during(test, search, allowance.budget(), || {
        run_on_worker(|| run_stages(test, search, allowance))
    })
    .map(Some)
}

fn run_stages<T: TestKind>(test: &T, search: &Search<'_>, allowance: Allowance) -> Result<String, T::Error> {
    let retests = saved::retest_all(test, search, allowance)?;
    check_bounds(test, search, allowance)?;

    match search_runs(test, search, allowance)? {
        SearchEnd::Pass => {}
        SearchEnd::Fail(failing) => return Err(report_failures(test, search, &failing, allowance)),
        SearchEnd::TooCostly(limit) => return Err(to_lack_of_time(test, search, limit).into()),
        SearchEnd::TooFewVerdicts(scenario, excess) => {
            return Err(test.explain_unknown(search, &scenario, &excess));
        }
    }
    if let Some(lack) = find_lack(test, search) {
        return Err(TestError::Lack(lack).into());
    }

    match test.conclude(search, allowance)? {
        Conclusion::Pass(mut pass) => {
            if let Some(session) = test.session().filter(|session| session.outline().has_upgrade) {
                pass.upgrades = Some(session.findings().upgrades.describe());
                pass.warnings.extend(session.findings().upgrades.warn_of_positions());
            }
            Ok(describe_pass(search, &pass, retests))
        }
        Conclusion::Failure(failing) => Err(report_failures(test, search, &failing, allowance)),
    }
}

/// Makes the runs that have bounds.
pub(super) fn check_bounds<T: TestKind>(
    test: &T,
    search: &Search<'_>,
    allowance: Allowance,
) -> Result<(), T::Error> {
    let _quiet = QuietThread::begin();
    for scenario in &search.bounded {
        let summary = search.protocol.run_without_digest(scenario);
        if summary.verdict == Verdict::Unknown {
            return Err(TestError::UncheckedBounds(describe_unknown(search.protocol, scenario)).into());
        }
        if is_failure(scenario, &summary) {
            let failure = examine(test, search, &FailingRun::new(scenario.clone(), summary), allowance)?;
            return Err(TestError::Failures(vec![failure.report + &format_row("found", OWN_RUN)]).into());
        }
    }
    Ok(())
}

/// Makes the ordered runs and the other first ones, and then searches for as long as the budget allows.
pub fn search_runs<T: TestKind>(
    test: &T,
    search: &Search<'_>,
    allowance: Allowance,
) -> Result<SearchEnd, T::Error> {
    let cycle = test.choose_cycle();
    if let Some(failing) = search.run_ordered_stage(allowance, cycle) {
        return Ok(SearchEnd::Fail(Box::new(failing)));
    }
    if let Some(failing) = test.make_first_runs(search, allowance)? {
        return Ok(SearchEnd::Fail(Box::new(failing)));
    }

    // Steps that succeed in retests or without faults would make up for a search in which none does.
    if let Some(session) = test.session() {
        lock(&session.findings().counts).forget_steps();
    }
    Ok(search.run(allowance, cycle))
}

/// Returns why the runs so far prove nothing, although none has failed.
pub fn find_lack(test: &impl TestKind, search: &Search<'_>) -> Option<Lack> {
    let unexercised = lock(&search.cases).totals.claims.describe_unexercised();
    let unexercised =
        unexercised.or_else(|| find_missing_restart(test.session()?, search).map(str::to_owned));
    unexercised.map(Lack::Claim).or_else(|| StepLack::find(test.session()?).map(Lack::Steps))
}

/// Returns what the restarts of a test should have done, although none has.
fn find_missing_restart(session: &dyn Session, search: &Search<'_>) -> Option<&'static str> {
    let upgrades = &session.findings().upgrades;
    let expects_upgrades = session.outline().has_upgrade && search.count_runs() >= MIN_RUNS_FOR_RESTARTS;
    if expects_upgrades && !upgrades.has_upgrades() {
        return Some(
            "no node has run the new version, because none was restarted. Allow `Fault::Kill` or `Fault::Crash`, in \
             the scenario's nemesis if it has one",
        );
    }
    if expects_upgrades && !upgrades.has_finishes() {
        return Some("no run has upgraded all nodes. Allow `Fault::Kill` or `Fault::Crash` for each role");
    }

    let cases = lock(&search.cases);
    let allows_damage = DAMAGE_FAULTS.into_iter().any(|fault| session.allows_for_servers(fault));
    let lacks_damage =
        allows_damage && cases.count >= MIN_RUNS_FOR_RESTARTS && cases.totals.damage_count == 0;
    lacks_damage.then_some(
        "no file was damaged. That needs a crash, and a file that has been renamed or has had two synced writes",
    )
}

/// Returns why too many runs are like this one, which has no verdict.
pub fn find_lack_of_verdicts(
    session: Option<&dyn Session>,
    search: &Search<'_>,
    scenario: &Scenario,
) -> Lack {
    let _quiet = QuietThread::begin();
    let problems = search.protocol.run_for(scenario, &[]).problems;
    let cause = match problems.first() {
        _ if scenario.traits.has_steps => NoVerdict::of(&problems).to_string(),
        Some(problem) => printable(&problem.text),
        None => "no request was acknowledged".to_owned(),
    };
    let cure = find_cure_of_unserved(search.protocol, scenario);
    Lack::Verdicts { cause, tried: describe_runs(session, search), cure }
}

/// Returns the error of a search whose least runs have needed more CPU time than `limit`.
pub fn to_lack_of_time(test: &impl TestKind, search: &Search<'_>, limit: Duration) -> TestError {
    TestError::Lack(Lack::Time { limit, tried: describe_runs(test.session(), search) })
}

/// Returns a text such as "812 runs; `get` of `app`: 950 ok, 41 unknown".
pub fn describe_runs(session: Option<&dyn Session>, search: &Search<'_>) -> String {
    let steps = session.map_or_default(|session| lock(&session.findings().counts).describe());
    format_count(search.count_runs(), "run") + &steps
}

/// Returns the error with the report of a run that has failed, and those of any further bugs.
fn report_failures<T: TestKind>(
    test: &T,
    search: &Search<'_>,
    failing: &FailingRun,
    allowance: Allowance,
) -> T::Error {
    let first = match examine(test, search, failing, allowance) {
        Ok(first) => first,
        Err(error) => return error,
    };

    let mut reports = vec![first.report];
    let mut known = vec![first.known];
    let mut waived = Vec::from_iter(find_broken_promise(test));
    while known.len() < MAX_FAILURES {
        let _finished = FinishedReports::keep(&reports);
        let further = test.go_on(search, &waived, |test, further_search| {
            let failing = find_further_failure(test, further_search, &known, search, allowance)?;
            Some((examine(test, further_search, &failing, allowance).ok()?, find_broken_promise(test)))
        });
        let Some((failure, promise)) = further else { break };

        reports.push(failure.report);
        known.push(failure.known);
        waived.extend(promise);
    }
    TestError::Failures(reports).into()
}

/// The reports that a test has finished. They are printed if a further run panics or ends the process.
struct FinishedReports {
    text: String,
    _unreported: UnreportedFailure,
}

impl FinishedReports {
    fn keep(reports: &[String]) -> FinishedReports {
        let text = mask_text(&format!("\n{}", reports.join("\n")));
        FinishedReports { _unreported: UnreportedFailure::keep(text.clone()), text }
    }
}

impl Drop for FinishedReports {
    fn drop(&mut self) {
        if std::thread::panicking() {
            print_note(&format!("the test had already failed:{}", self.text));
        }
    }
}

/// Searches for a failure that no `known` one explains, for at most as long as the `first` search has taken.
/// An error ends only that search, because the test has already failed.
fn find_further_failure<T: TestKind>(
    test: &T,
    search: &Search<'_>,
    known: &[KnownFailure],
    first: &Search<'_>,
    allowance: Allowance,
) -> Option<FailingRun> {
    let _quiet = QuietThread::begin();
    if let Some(group_count) = first.count_only_ordered_groups()
        && !test.keeps_going()
    {
        return allowance.start_further().spend(|| search.search_further_orders(known, group_count))?;
    }

    let part = if test.keeps_going() { allowance.start_again() } else { allowance.start_further() };
    let early = test.make_first_runs(search, part).ok()?;
    let early = early.and_then(|run| isolate_further_failure(search.protocol, known, run));
    let max_case_count = if test.keeps_going() { u64::MAX } else { first.count_further_cases() };
    early.or_else(|| search.search_further(known, part, max_case_count))
}

/// Returns the promise that the latest run of a test has broken.
fn find_broken_promise(test: &impl TestKind) -> Option<ChannelPromise> {
    lock(&test.session()?.findings().deliveries).last_broken
}

/// Saves, shrinks and reports a run that has failed.
fn examine<T: TestKind>(
    test: &T,
    search: &Search<'_>,
    failing: &FailingRun,
    allowance: Allowance,
) -> Result<ReportedFailure, T::Error> {
    let _quiet = QuietThread::begin();
    test.check_cause(failing)?;

    let limit = test.limit_shrinking(allowance);
    let title = test.to_title(&failing.scenario);
    let Some(examination) = Examination::new(search.protocol, failing, Some(&title), &limit) else {
        search.assert_deterministic(&failing.scenario);
        return Err(test.explain_lost_failure(failing));
    };
    search.assert_deterministic(examination.reduction.scenario());

    let choices = search.explain_choices(&failing.scenario);
    let mut failure = test.report(search, examination, &limit)?;
    failure.report.extend(choices.iter().map(|note| format_row("note", note)));
    Ok(failure)
}
