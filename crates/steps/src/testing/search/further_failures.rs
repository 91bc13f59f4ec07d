//! Goes on after a test's first failure, because a shallow bug fails most runs before a deeper one can.

use std::ops::ControlFlow;

use rumormill_engine::base::rng::Key;
use rumormill_harness::allowance::Allowance;
use rumormill_harness::batch::Batch;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::thread_pool::{core_count, lock};
use rumormill_harness::variables::draw_first_seed;
use rumormill_search::known_failures::{KnownFailure, isolate_further_failure};
use rumormill_search::reduction::FailingRun;

use super::Search;

/// Maximum number of cases in the search for one further failure, unless the user asks for more.
const MAX_FURTHER_CASES: u64 = 20;

/// The number of cases that cost about as much as the shrinking of a failure.
const CASES_PER_SHRINKING: u64 = 4;

/// The number of cases with a known failure that count as one. Such a case ends at its first failing walk.
const KNOWN_CASES_PER_CASE: u32 = 5;

/// How a case of the search for a further failure has ended.
enum FurtherCase {
    NoFailure,
    Known,
    Further(Box<FailingRun>),
}

impl Search<'_> {
    /// Returns the number of cases that take about as long as this search and the shrinking of its failure.
    pub(crate) fn count_further_cases(&self) -> u64 {
        MAX_FURTHER_CASES.min(lock(&self.cases).count + CASES_PER_SHRINKING)
    }

    /// Searches for a run that no `known` failure explains, within this `part` of the budget.
    /// It applies no rule for a pass, because the test has already failed.
    pub(crate) fn search_further(
        &self,
        known: &[KnownFailure],
        part: Allowance,
        max_case_count: u64,
    ) -> Option<FailingRun> {
        let key = Key::new(known.last()?.seed, "further").with(known.len() as u64);
        let mut batch = Batch::new(draw_first_seed(Some(key.stream().next_word() as u32)), core_count());

        // The batch must allow all cases to be known ones, so `count` usually ends it sooner.
        let limit = part.multiply_cases(KNOWN_CASES_PER_CASE);
        let mut spent_shares = 0;
        let mut ended_count = 0;
        let count = |_seed, case| {
            spent_shares += match case {
                FurtherCase::NoFailure => KNOWN_CASES_PER_CASE,
                FurtherCase::Known => 1,
                FurtherCase::Further(run) => return ControlFlow::Break(Some(*run)),
            };

            ended_count += 1;
            let case_count = u64::from(spent_shares / KNOWN_CASES_PER_CASE);
            let may_go_on = ended_count < max_case_count && part.allows_case(case_count);
            if may_go_on { ControlFlow::Continue(()) } else { ControlFlow::Break(None) }
        };

        let is_further = |case: &FurtherCase| matches!(case, FurtherCase::Further(_));
        batch.run(limit, |seed| self.run_further_case(known, seed), is_further, count).flatten()
    }

    fn run_further_case(&self, known: &[KnownFailure], seed: u64) -> FurtherCase {
        let _quiet = QuietThread::begin();
        let Ok(failing) = self.run_case(seed).into_failing_run() else { return FurtherCase::NoFailure };
        match isolate_further_failure(self.protocol, known, failing) {
            Some(further) => FurtherCase::Further(Box::new(further)),
            None => FurtherCase::Known,
        }
    }
}
