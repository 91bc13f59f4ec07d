//! Judges the cases of a property test, and applies the rule for runs without a verdict to them.
//!
//! A test goes on until that rule holds for all its cases so far, or is clearly broken. So any budget ends
//! with enough verdicts.

use crate::run::execution::panics::QuietThread;
use crate::run::search::explicit::explicit_schedule;
use crate::run::search::plan::{Case, Plan, run_scripts};
use crate::run::search::protocol::Protocol;
use crate::run::search::unknown_runs::{UnknownCause, UnknownCount, is_lost_to_wipes, is_too_small};
use crate::run::search::walks::FailingWalk;
use crate::scenario::Scenario;
use crate::sim::fault::NemesisKind;
use crate::workload::Verdict;

/// Minimum number of storms from which a test concludes that their faults leave too few verdicts.
/// If they leave none in a fifth of all storms, about one test in 100,000 does so by chance.
const MIN_STORMS: u64 = 40;

/// Minimum number of storms without a verdict for another reason from which a test concludes that they are
/// too common. With two, a node that passes a long hunt would fail one test in ten.
const MIN_OTHER_UNKNOWNS: u64 = 5;

/// How a storm counts in a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StormVerdict {
    Passes,
    Fails,
    Unknown(UnknownCause),
    /// It has no verdict for this cause, like too many of the storms so far.
    TooFewVerdicts(UnknownCount, UnknownCause),
}

/// The case of a seed after its run.
pub(super) struct JudgedCase {
    pub(super) scenario: Scenario,
    pub(super) verdict: StormVerdict,
    pub(super) failing_walk: Option<FailingWalk>,
    walk_count: u64,
}

impl JudgedCase {
    /// Runs a seed of the plan for the `given` scenario.
    pub(super) fn run(protocol: &dyn Protocol, plan: &Plan, given: &Scenario, seed: u64) -> JudgedCase {
        let _quiet = QuietThread::begin();
        let Case { mut scenario, scripts, walk_count, failing_walk, .. } = plan.draw(seed);
        let mut summary = run_scripts(protocol, &mut scenario, scripts);
        if is_too_small(&summary) {
            scenario = plan.draw_largest(seed).scenario;
            summary = protocol.run_for(&scenario, &[]);
        }
        if summary.verdict != Verdict::Pass {
            scenario = explicit_schedule(protocol, &scenario);
        }

        let draws_wipes = given.nemesis.iter().any(|nemesis| nemesis.kinds.contains(&NemesisKind::Wipe));
        let verdict = match summary.verdict {
            Verdict::Pass => StormVerdict::Passes,
            Verdict::Fail if draws_wipes && is_lost_to_wipes(protocol, &scenario, &summary) => {
                StormVerdict::Unknown(UnknownCause::Faults)
            }
            Verdict::Fail => StormVerdict::Fails,
            Verdict::Unknown => StormVerdict::Unknown(UnknownCause::find(protocol, &scenario, &summary)),
        };
        JudgedCase { scenario, verdict, failing_walk, walk_count }
    }

    /// Returns whether the test fails because of it.
    pub(super) fn ends_test(&self) -> bool {
        matches!(self.verdict, StormVerdict::Fails | StormVerdict::TooFewVerdicts(..))
    }
}

/// The cases of a test so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) cases: UnknownCount,
    pub(super) walk_count: u64,
}

impl Tally {
    /// Counts a case. If it shows that too few have a verdict, its verdict then says so.
    pub(super) fn add(&mut self, case: &mut JudgedCase) {
        let count = &mut self.cases;
        count.runs += 1;
        self.walk_count += case.walk_count;
        let StormVerdict::Unknown(cause) = case.verdict else { return };

        let is_conclusive = match cause {
            UnknownCause::Faults => {
                count.by_faults += 1;
                count.runs >= MIN_STORMS
            }
            UnknownCause::Other => {
                count.others += 1;
                count.others >= MIN_OTHER_UNKNOWNS
            }
        };
        if is_conclusive && count.has_too_many(cause) {
            // A property that accepts this storm goes on, and must get storms with verdicts again.
            case.verdict = StormVerdict::TooFewVerdicts(std::mem::take(count), cause);
        }
    }

    pub(super) fn may_pass(self) -> bool {
        self.cases.runs > 0 && self.cases.find_excess().is_none()
    }
}
