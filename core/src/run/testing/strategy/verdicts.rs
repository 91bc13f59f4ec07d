//! Applies the rule for runs without a verdict to the storms of a property test.
//!
//! proptest tells a strategy nothing when a test ends. So each case draws storms until the rule holds for all
//! storms so far, and a test with any number of cases ends with enough verdicts.

use std::panic::Location;
use std::sync::Arc;

use proptest::strategy::NewTree;
use proptest::test_runner::{Config, TestCaseError, TestCaseResult, TestRunner, contextualize_config};

use super::{Storm, StormTree, Storms};
use crate::base::thread_pool::lock;
use crate::run::execution::panics::QuietThread;
use crate::run::search::unknown_runs::{UnknownCause, UnknownCount, is_lost_to_wipes};
use crate::scenario::Scenario;
use crate::sim::fault::NemesisKind;
use crate::workload::Verdict;

/// Minimum number of storms from which a test concludes that their faults leave too few verdicts.
/// If they leave none in a fifth of all storms, about one test in 100,000 does so by chance.
const MIN_STORMS: u64 = 40;

/// Minimum number of storms without a verdict for another reason from which a test concludes that they are
/// too common. With two, a node that passes a long hunt would fail one test in ten.
const MIN_OTHER_UNKNOWNS: u64 = 5;

/// What the strategy knows about a storm.
#[derive(Clone)]
pub(super) enum KnownOutcome {
    /// The judge passes it.
    Passes,
    /// It has no verdict for this cause, like too many of the storms so far.
    TooFewVerdicts(UnknownCount, UnknownCause),
    /// It is a smaller version of this storm, which has no verdict.
    ShrunkFromUnknown(Arc<Scenario>),
}

/// How a storm counts in a test.
enum StormVerdict {
    Passes,
    Fails,
    Unknown(UnknownCause),
}

impl KnownOutcome {
    /// Returns what the smaller versions of a storm must remember of it.
    pub(super) fn before_shrinking(storm: &Storm) -> Option<KnownOutcome> {
        let is_unknown = storm.run().verdict == Verdict::Unknown;
        is_unknown.then(|| KnownOutcome::ShrunkFromUnknown(Arc::new(storm.scenario().clone())))
    }
}

impl Storms {
    /// Searches for a failure as a hunt does, and asserts that there is none. This is a whole property test:
    ///
    /// ```
    /// # use rumormill_core as rumormill;
    /// # use rumormill::protocol::gossip::Gossip as MyNode;
    /// # const SCENARIO: &str = r#"{ "name": "x", "nodes": 3, "protocol": { "gossip": {} },
    /// #     "workload": { "broadcast": { "rate": 10.0, "time_limit": "2s" } } }"#;
    /// rumormill::strategy::storms::<MyNode>(SCENARIO).assert_pass(5);
    /// ```
    ///
    /// `cases` is the budget of the search, and the variable `PROPTEST_CASES` replaces it. Most cases make
    /// [walks](Storms::with_walks). As with `proptest!`, each test tries new seeds, and first those that have
    /// failed, which it keeps in a `proptest-regressions` file for the source file of the call.
    ///
    /// # Panics
    /// - If a run fails. It is shrunk, and saved in `failures/`. The message has its diagram, and a test that
    ///   repeats it.
    /// - If too few storms have a verdict. The rule is that of a hunt: their own faults may leave half of
    ///   them too little to judge, and one in a hundred may have no verdict for another reason.
    /// - If the nodes are not deterministic, or `cases` is 0.
    #[track_caller]
    pub fn assert_pass(self, cases: u32) {
        assert!(cases > 0, "a test without cases proves nothing; write a number such as 50");
        let source_file = Some(Location::caller().file());
        let mut runner =
            TestRunner::new(contextualize_config(Config { cases, source_file, ..Config::default() }));
        if let Err(error) = runner.run(&self.with_walks(), |storm| check_storm(&storm)) {
            panic!("{error}\n{runner}");
        }
    }

    /// Draws storms until one fails, or one has passed and the rule holds, and returns that one.
    /// If the rule is clearly broken, returns a storm without a verdict instead.
    pub(super) fn draw_with_verdict(&self, runner: &mut TestRunner) -> NewTree<Self> {
        let _quiet = QuietThread::begin();
        let mut passing = None;
        loop {
            let tree = self.draw(runner)?;
            match self.judge(&tree.original) {
                StormVerdict::Fails => return Ok(tree),
                StormVerdict::Passes => {
                    lock(&self.count).runs += 1;
                    passing.get_or_insert(tree.with_outcome(KnownOutcome::Passes));
                }
                StormVerdict::Unknown(cause) => {
                    let count = self.count_unknown(cause);
                    if count.has_too_many(cause) && is_conclusive(count, cause) {
                        // A test that accepts this storm goes on, and must get storms with verdicts again.
                        *lock(&self.count) = UnknownCount::default();
                        return Ok(tree.with_outcome(KnownOutcome::TooFewVerdicts(count, cause)));
                    }
                }
            }

            if let Some(tree) = passing.take_if(|_| lock(&self.count).find_excess().is_none()) {
                return Ok(tree);
            }
        }
    }

    /// Runs a storm, unless it is known to pass.
    fn judge(&self, storm: &Storm) -> StormVerdict {
        let Storm { protocol, scenario, outcome, .. } = storm;
        if matches!(outcome, Some(KnownOutcome::Passes)) {
            return StormVerdict::Passes;
        }

        let summary = protocol.run_for(scenario, &[]);
        let nemesis = self.template.scenario.nemesis.as_ref();
        let draws_wipes = nemesis.is_some_and(|nemesis| nemesis.kinds.contains(&NemesisKind::Wipe));
        match summary.verdict {
            Verdict::Pass => StormVerdict::Passes,
            _ if draws_wipes && is_lost_to_wipes(*protocol, scenario, &summary) => {
                StormVerdict::Unknown(UnknownCause::Faults)
            }
            Verdict::Fail => StormVerdict::Fails,
            Verdict::Unknown => StormVerdict::Unknown(UnknownCause::find(*protocol, scenario, &summary)),
        }
    }

    /// Counts a storm without a verdict, and returns the new count.
    fn count_unknown(&self, cause: UnknownCause) -> UnknownCount {
        let mut count = lock(&self.count);
        count.runs += 1;
        match cause {
            UnknownCause::Faults => count.by_faults += 1,
            UnknownCause::Other => count.others += 1,
        }
        *count
    }
}

impl StormTree {
    fn with_outcome(mut self, outcome: KnownOutcome) -> StormTree {
        self.original.outcome = Some(outcome);
        self
    }
}

/// Returns whether there are enough storms to tell too few verdicts from bad luck.
fn is_conclusive(count: UnknownCount, cause: UnknownCause) -> bool {
    match cause {
        UnknownCause::Faults => count.runs >= MIN_STORMS,
        UnknownCause::Other => count.others >= MIN_OTHER_UNKNOWNS,
    }
}

/// The property of [`Storms::assert_pass`].
fn check_storm(storm: &Storm) -> TestCaseResult {
    match storm.outcome {
        Some(KnownOutcome::Passes) => Ok(()),
        Some(KnownOutcome::TooFewVerdicts(..)) => Err(TestCaseError::fail("too few storms have a verdict")),
        _ if storm.run().verdict == Verdict::Fail => Err(TestCaseError::fail("the run fails")),
        Some(KnownOutcome::ShrunkFromUnknown(_)) | None => Ok(()),
    }
}
