//! Runs the consecutive seeds of a test on several threads, within its budget.
//! It does not know what a case is.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use proptest::prelude::RngExt as _;
use proptest::test_runner::{Config, TestRunner, contextualize_config};

use super::allowance::Allowance;
use super::cores::CORES;
use crate::base::abandonment::with_abandonment;
use crate::base::thread_pool::run_in_order;
use crate::run::search::plan::deal::SEEDS_PER_CYCLE;

/// Returns the first seed of a cycle. By default proptest draws that cycle, so `PROPTEST_RNG_SEED` fixes it.
pub(crate) fn draw_first_seed(cycle: Option<u32>) -> u64 {
    let draw_cycle = || TestRunner::new(contextualize_config(Config::default())).rng().random();
    u64::from(cycle.unwrap_or_else(draw_cycle)) * SEEDS_PER_CYCLE
}

/// What happens to the first case of a search when the time is over.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum FirstCase {
    /// It runs to its end, because its scenario bounds its cost.
    Whole,
    /// It is abandoned once its reserve of events is used up.
    Limited,
}

/// The seeds of one search.
pub(crate) struct Batch {
    first_seed: u64,
    next_seed: u64,
    jobs: usize,
    pub(super) first_case: FirstCase,
    pub(super) has_abandoned_first_case: bool,
    /// The warning that a long case was abandoned.
    pub(crate) abandonment_warning: Option<String>,
}

impl Batch {
    pub(crate) fn new(first_seed: u64, jobs: usize) -> Batch {
        Batch {
            first_seed,
            next_seed: first_seed,
            jobs,
            first_case: FirstCase::Whole,
            has_abandoned_first_case: false,
            abandonment_warning: None,
        }
    }

    pub(crate) fn first_seed(&self) -> u64 {
        self.first_seed
    }

    /// Runs the next seeds, and passes their cases in order to `count`, until that breaks. It must break at a
    /// case for which `is_final` holds.
    ///
    /// Such a case makes later seeds needless. With a budget of seconds, it does not wait for earlier ones
    /// either. The first seed of a search may outlast the budget, as [`FirstCase`] says.
    pub(crate) fn run<C: Send, B>(
        &mut self,
        allowance: Allowance,
        run_case: impl Fn(u64) -> C + Sync,
        is_final: fn(&C) -> bool,
        mut count: impl FnMut(u64, C) -> ControlFlow<B>,
    ) -> Option<B> {
        let Batch { first_seed, next_seed: start, jobs, first_case, .. } = *self;
        let final_seed = Arc::new(AtomicU64::new(u64::MAX));
        let may_begin = |seed: &u64| {
            *seed < final_seed.load(Ordering::Relaxed)
                && (*seed == start || allowance.allows_case(seed - start))
        };

        let share = CORES.share();
        let run = |(): &mut (), seed: u64| {
            let _turn = share.await_turn(seed);
            let shared = Arc::clone(&final_seed);
            let is_over_with_reserve = allowance.is_over_with_reserve();
            let is_unwanted = move || match shared.load(Ordering::Relaxed) {
                u64::MAX if seed == first_seed => first_case == FirstCase::Limited && is_over_with_reserve(),
                u64::MAX => allowance.is_over(),
                last => seed > last || allowance.is_timed(),
            };

            let began = allowance.elapsed();
            let case = with_abandonment(is_unwanted, || run_case(seed));
            if case.as_ref().is_some_and(is_final) {
                final_seed.fetch_min(seed, Ordering::Relaxed);
            }
            Some((seed, case.ok_or_else(|| allowance.elapsed() - began)))
        };

        let deliver = |(seed, case): (u64, Result<C, _>)| {
            self.next_seed = seed + 1;
            match case {
                Ok(case) => count(seed, case).map_break(|value| {
                    final_seed.fetch_min(seed, Ordering::Relaxed);
                    value
                }),
                Err(duration) => {
                    self.has_abandoned_first_case |= seed == first_seed;
                    self.abandonment_warning =
                        allowance.warn_of_abandonment(duration).or(self.abandonment_warning.take());
                    ControlFlow::Continue(())
                }
            }
        };
        run_in_order((start..).take_while(may_begin), &mut vec![(); jobs], run, deliver)
    }
}
