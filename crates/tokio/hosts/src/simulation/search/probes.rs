//! Parts of a test by themselves, for the tests and the measurements of this package.

use std::ops::{ControlFlow, Range};

use rumormill_harness::allowance::Allowance;
use rumormill_harness::thread_pool::run_in_order;
use rumormill_steps::testing::driver::{self, TestKind as _, find_lack, search_runs};
use rumormill_steps::testing::search::{SearchEnd, run_quietly};

use super::long_outages::try_outages;
use super::report::{Report, TestError};
use super::{new_search, scenarios, to_lost_failure};
use crate::simulation::host::subject::open_session;
use crate::{Budget, Test};

/// Returns the digests of runs with faults and these seeds, which are made on so many threads.
pub fn digest_runs(test: Test, seeds: Range<u64>, thread_count: usize) -> Vec<String> {
    let session = open_session(test);
    let mut digests = Vec::new();
    run_in_order(
        seeds,
        &mut vec![(); thread_count],
        |(), seed| {
            Some(session.protocol().run(
                &scenarios::to_comparable(&scenarios::to_stormy(&session, seed)),
                None,
                None,
            ))
        },
        |summary| {
            digests.push(format!("{} {}", summary.verdict, summary.digest));
            ControlFlow::<()>::Continue(())
        },
    );
    digests
}

/// Searches as a test does, and returns the text of the first failure without shrinking it.
///
/// # Panics
/// If the search proves nothing, or its failure does not repeat. So `None` stands for a pass.
pub fn find_problem(test: Test, budget: Budget) -> Option<String> {
    let session = open_session(test);
    let result = run_quietly(|| {
        let search = new_search(&session);
        let run = match search_runs(&*session, &search, Allowance::start(budget))? {
            SearchEnd::Fail(run) => run,
            SearchEnd::TooCostly(limit) => {
                return Err(driver::to_lack_of_time(&*session, &search, limit).into());
            }
            SearchEnd::TooFewVerdicts(scenario, excess) => {
                return Err(session.explain_unknown(&search, &scenario, &excess));
            }
            // A failure in a long outage counts even if the search has proved too little.
            SearchEnd::Pass => {
                match (find_lack(&*session, &search), try_outages(&session, &search, budget)) {
                    (_, Err(run)) => run,
                    (Some(lack), Ok(_)) => return Err(driver::TestError::Lack(lack).into()),
                    (None, Ok(_)) => return Ok(None),
                }
            }
        };

        let summary = session.protocol().run_for(&run.scenario, &[]);
        let problem = summary.problems.first().ok_or_else(|| to_lost_failure(&session))?;
        Ok(Some(problem.text.clone()))
    });
    result.unwrap_or_else(|error| panic!("{error}"))
}

/// Makes one run without faults, and returns its refusal or its problem, if any.
pub fn run_calmly(test: Test) -> Option<String> {
    let session = open_session(test);
    let summary = run_quietly(|| session.protocol().run_for(&scenarios::to_calm(&session, 0), &[]));
    let result = summary.problems.first().map_or(Ok(()), |it| Err(TestError::Failure(it.text.clone())));
    Report::conclude(&session, result).err().map(|report| report.to_string())
}

/// Returns a test that shrinks a failure for so many batches of runs, however long they take.
pub fn limit_shrinking(mut test: Test, batch_count: u64) -> Test {
    test.max_shrink_batches = Some(batch_count);
    test
}
