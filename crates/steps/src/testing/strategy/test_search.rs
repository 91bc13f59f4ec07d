//! The search and the retest of a property test as separate steps, for the `Test` of hosts and that of
//! nodes. They word their own messages, so nothing here names a command or panics with a failure.

pub use rumormill_harness::allowance::Allowance;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::thread_pool::{lock, run_on_worker};

use super::verdicts::JudgedCase;
use super::{DrawFurtherRun, Storms};
use crate::testing::saved_failures::{Outcome, SavedFailure};
use crate::testing::test_failure::to_text;
use rumormill_engine::run::judging::Summary;
use rumormill_engine::run::judging::warnings::groups::Addition;
use rumormill_engine::run::search::known_failures::{KnownFailure, isolate_further_failure};
use rumormill_engine::run::search::plan::{Plan, Scenarios};
use rumormill_engine::run::search::protocol::Protocol;
use rumormill_engine::run::search::reduction::FailingRun;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::hosts::save_for_test;
use rumormill_engine::sim::active_faults::is_ruled_out;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::workload::forgiven::Forgivable;

/// How a search has ended.
#[derive(Debug)]
pub enum SearchEnd {
    /// No run has failed, and enough have a verdict.
    Pass,
    /// This run has failed.
    Fail(Box<FailingRun>),
    /// Too many runs have no verdict, such as this one.
    TooFewVerdicts(Box<Scenario>),
}

/// What a saved failure shows today.
#[derive(Debug)]
pub enum Retest {
    /// It passes, and so do runs with other timing.
    Fixed,
    /// No run has tested the bug, for this reason.
    Untested(String),
    /// It cannot be run any more, for this reason.
    Outdated(String),
    /// It fails, with this verdict and diagram.
    Fails(String),
    /// A run with other timing fails. It has been saved, and this report names its file.
    FailsNearby(String),
}

/// Does some work on a thread that has the stack of a worker, and does not print the panics of nodes.
pub fn run_quietly<T: Send>(work: impl Fn() -> T + Sync) -> T {
    run_on_worker(|| {
        let _quiet = QuietThread::begin();
        work()
    })
}

/// The search of one test.
#[derive(Debug)]
pub struct TestSearch(Storms);

impl TestSearch {
    /// Prepares a search whose cases also make the run of `draw_further_run`.
    pub fn new(storms: Storms, draw_further_run: DrawFurtherRun) -> TestSearch {
        TestSearch(Storms { draw_further_run: Some(draw_further_run), ..storms.once() })
    }

    /// Prepares a search that panics if the nodes are not deterministic.
    pub fn of_nodes(storms: Storms) -> TestSearch {
        TestSearch(storms)
    }

    /// Measures the nodes to make a plan, as a property test does. Returns a run that fails meanwhile.
    pub fn measure_nodes(&self, allowance: Allowance) -> Option<FailingRun> {
        self.0.warn_if_abandoned(allowance, || allowance.spend(|| self.0.plan()));
        self.0.count_calibration_runs()?.into_failing_run().ok()
    }

    /// Runs a scenario twice, and panics if the events differ.
    pub fn assert_deterministic(&self, scenario: &Scenario) {
        self.0.assert_deterministic(scenario);
    }

    /// Returns the line with the share of successful requests. It begins with a line break.
    pub fn describe_requests(&self) -> String {
        lock(&self.0.cases).totals.describe_requests()
    }

    /// Returns the lines with the faults, and with the conditions that have never held.
    pub fn describe_faults(&self) -> String {
        let cases = lock(&self.0.cases);
        cases.totals.describe_faults() + &cases.totals.describe_unseen()
    }

    /// Returns whether the nodes have this `sometimes` condition, and it has held in no run.
    pub fn has_missed(&self, condition: &str) -> bool {
        lock(&self.0.cases).totals.has_missed(condition)
    }

    /// Sets what the cases draw from. Call it once, before they run.
    pub fn plan(&self, scenarios: Scenarios) {
        self.0.plan.get_or_init(|| Plan::from_scenarios(self.0.template.protocol, scenarios));
    }

    /// Makes and counts one run before the search, and returns it if it fails. A run of the usual size ends
    /// even if the time is over.
    pub fn try_run(&self, scenario: Scenario, allowance: Allowance) -> Option<FailingRun> {
        let case = allowance.spend_with_reserve(|| self.0.run_single(scenario))?;
        lock(&self.0.cases).add_to_tally(&case);
        case.into_failing_run().ok()
    }

    /// Counts a run that the test has made itself, with its warnings and what it was forgiven.
    pub fn add_run(&self, scenario: &Scenario, summary: &Summary) {
        lock(&self.0.cases).add_to_tally(&JudgedCase::from_summary(
            scenario.clone(),
            summary,
            Addition::Walk,
        ));
    }

    /// Searches on all cores, from the first seed of a cycle on.
    pub fn run(&self, allowance: Allowance, cycle: u32) -> SearchEnd {
        let Some(case) = self.0.search_cycle(Some(cycle), allowance) else { return SearchEnd::Pass };
        match case.into_failing_run() {
            Ok(failing) => SearchEnd::Fail(Box::new(failing)),
            Err(scenario) => SearchEnd::TooFewVerdicts(scenario),
        }
    }

    /// Searches for a run that no `known` failure explains, with a part of the `whole` budget. It begins with
    /// a `failing` run, if there is one.
    pub fn find_further_failure(
        &self,
        known: &[KnownFailure],
        failing: Option<FailingRun>,
        whole: Allowance,
    ) -> Option<FailingRun> {
        let further = failing.and_then(|run| isolate_further_failure(self.0.template.protocol, known, run));
        further.or_else(|| self.0.search_further(known, whole))
    }

    /// Returns the number of whole runs and walks so far.
    pub fn count_runs(&self) -> u64 {
        let cases = lock(&self.0.cases);
        cases.count + cases.walk_count
    }

    /// Returns the message of a test that has found no failure, but has not exercised one of its claims.
    pub fn describe_unexercised(&self) -> Option<String> {
        self.0.describe_unexercised()
    }

    /// Returns the line that warns of a pass which has tried little, if that is due.
    pub fn warn_of_low_coverage(&self) -> String {
        let usual = self.0.plan().usual();
        lock(&self.0.cases).warn_of_low_coverage(usual)
    }

    /// Returns a short run without faults, if the plan has any.
    pub fn draw_calm(&self, seed: u64) -> Option<Scenario> {
        self.0.plan().draw_calm(seed)
    }

    /// Returns the lines with the warnings of the runs, the `others`, and what was forgiven.
    pub fn describe_caveats(&self, others: &[String]) -> String {
        lock(&self.0.cases).describe_caveats(others)
    }

    /// Returns the first runs that were forgiven this kind of [`Forgivable::ILLUSTRATED`].
    pub fn list_examples(&self, kind: Forgivable) -> Vec<Scenario> {
        let cases = lock(&self.0.cases);
        cases.examples.iter().filter(|(of, _)| *of == kind).map(|(_, scenario)| scenario.clone()).collect()
    }
}

/// Retests the text of a saved failure. `keep_going` gets the number of runs with other timing so far.
/// `judge_forbidden` gives the result for a file that passes, but has a fault which its hosts do not allow.
///
/// # Errors
/// If it is not a valid scenario.
pub fn retest(
    protocol: &dyn Protocol,
    name: &str,
    text: &str,
    keep_going: &dyn Fn(u64) -> bool,
    judge_forbidden: &dyn Fn(&FaultKind) -> Retest,
) -> Result<Retest, String> {
    let saved = SavedFailure::read(protocol, name, text).map_err(|error| error.to_string())?;
    let outcome = saved.retest(keep_going);

    // A fault that the test no longer allows does nothing, so a pass does not show that the bug is fixed.
    if let Some(fault) = find_ruled_out_fault(protocol, &saved.file.scenario)
        && matches!(outcome, Outcome::Fixed | Outcome::Untested(_) | Outcome::Outdated(_))
    {
        return Ok(judge_forbidden(&fault.fault));
    }

    Ok(match outcome {
        Outcome::Fixed => Retest::Fixed,
        Outcome::Untested(reason) => Retest::Untested(reason),
        Outcome::Outdated(reason) => Retest::Outdated(reason),
        Outcome::Fails(text) => Retest::Fails(text),
        Outcome::FailsNearby(text, file) => {
            Retest::FailsNearby(text + &save_for_test(&to_text(&file), &file.scenario))
        }
    })
}

/// Returns a fault of a scenario that none of its hosts allows.
fn find_ruled_out_fault(protocol: &dyn Protocol, scenario: &Scenario) -> Option<Fault> {
    let roles = protocol.role_layout(&scenario.protocol)?;
    let of_deviations = scenario.deviations.iter().filter_map(|deviation| Some(deviation.to_node_fault()?.1));
    scenario.faults.iter().cloned().chain(of_deviations).find(|fault| is_ruled_out(fault, &roles))
}
