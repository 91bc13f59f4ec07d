//! Runs the consecutive seeds of a test on several threads, within its budget.
//! It does not know what a case is.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use super::allowance::Allowance;
use crate::abandonment::with_abandonment;
use crate::thread_pool::run_in_order;

mod cores;

use cores::CORES;

/// The final seed of a search while no case has ended it.
const NO_SEED: u64 = u64::MAX;

/// The seeds of one search.
pub struct Batch {
    first_seed: u64,
    next_seed: u64,
    jobs: usize,
    /// The warning that a long case was abandoned.
    pub abandonment_warning: Option<String>,
}

impl Batch {
    pub fn new(first_seed: u64, jobs: usize) -> Batch {
        Batch { first_seed, next_seed: first_seed, jobs, abandonment_warning: None }
    }

    pub fn first_seed(&self) -> u64 {
        self.first_seed
    }

    /// Runs the next seeds, and passes their cases in order to `count`, until that breaks. It must break at a
    /// case for which `is_final` holds.
    ///
    /// At least one seed begins, whatever the budget. [`Cutoff`] says which cases are abandoned.
    pub fn run<C: Send, B>(
        &mut self,
        allowance: Allowance,
        run_case: impl Fn(u64) -> C + Sync,
        is_final: fn(&C) -> bool,
        mut count: impl FnMut(u64, C) -> ControlFlow<B>,
    ) -> Option<B> {
        let Batch { first_seed, next_seed: start, jobs, .. } = *self;
        let cutoff = Cutoff { allowance, first_seed, final_seed: Arc::new(AtomicU64::new(NO_SEED)) };
        let seeds = (start..).take_while(|&seed| {
            cutoff.is_before_final_seed(seed) && (seed == start || allowance.allows_case(seed - start))
        });

        // This runs on the workers. The error is the time after which the case was abandoned.
        let share = CORES.share();
        let run = |(): &mut (), seed: u64| {
            let _turn = share.await_turn(seed);
            let began = allowance.elapsed();
            let case = with_abandonment(cutoff.to_condition(seed), || run_case(seed));
            if case.as_ref().is_some_and(is_final) {
                cutoff.end_at(seed);
            }
            Some((seed, case.ok_or_else(|| allowance.elapsed() - began)))
        };

        // This runs on the calling thread, in the order of the seeds.
        let deliver = |(seed, result): (u64, Result<C, Duration>)| {
            self.next_seed = seed + 1;
            let flow = match result {
                Ok(case) => count(seed, case),
                Err(duration) => {
                    let warning = allowance.warn_of_abandonment(duration);
                    self.abandonment_warning = warning.or(self.abandonment_warning.take());
                    ControlFlow::Continue(())
                }
            };
            if flow.is_break() {
                cutoff.end_at(seed);
            }
            flow
        };

        run_in_order(seeds, &mut vec![(); jobs], run, deliver)
    }
}

/// The rule by which the cases of a search are abandoned.
#[derive(Clone)]
struct Cutoff {
    allowance: Allowance,
    first_seed: u64,
    /// The lowest seed whose case has ended the search, or [`NO_SEED`].
    final_seed: Arc<AtomicU64>,
}

impl Cutoff {
    fn end_at(&self, seed: u64) {
        self.final_seed.fetch_min(seed, Ordering::Relaxed);
    }

    fn is_before_final_seed(&self, seed: u64) -> bool {
        seed < self.final_seed.load(Ordering::Relaxed)
    }

    /// Returns the condition under which the case of a seed is abandoned.
    ///
    /// Once a case has ended the search, later ones are needless. Earlier ones go on only with a budget of
    /// cases, whose result must not depend on the machine. Until then, a case is abandoned when the time is
    /// over, except the first one.
    fn to_condition(&self, seed: u64) -> impl Fn() -> bool + 'static {
        let Cutoff { allowance, first_seed, final_seed } = self.clone();
        move || {
            let final_seed = final_seed.load(Ordering::Relaxed);
            if final_seed != NO_SEED {
                seed > final_seed || allowance.is_timed()
            } else {
                seed != first_seed && allowance.is_over()
            }
        }
    }
}
