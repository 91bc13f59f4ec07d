//! The ordered runs with which a test begins. They need no measurement of the nodes, so most bugs show before
//! the first whole run.

use std::ops::ControlFlow;

use rumormill_engine::base::rng::Key;
use rumormill_harness::allowance::{Allowance, Budget};
use rumormill_harness::batch::Batch;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::thread_pool::{core_count, lock};
use rumormill_harness::variables::draw_first_seed;
use rumormill_search::known_failures::{KnownFailure, isolate_further_failure};
use rumormill_search::ordered::OrderedSearch;
use rumormill_search::reduction::FailingRun;
use rumormill_search::walks::ChosenWalk;

use super::Search;

/// Maximum number of groups of runs in this stage. They take about half a second without the optimiser.
const MAX_GROUPS: u32 = 12;

/// The least number of groups in the search for a further failure. They take less time than a report.
const MIN_FURTHER_GROUPS: u64 = 2;

/// The stage ends after a budget of seconds divided by this number, because handlers may be slow.
const BUDGET_DIVISOR: u32 = 3;

impl Search<'_> {
    /// Gives the search ordered runs, if its nodes and its faults allow them. Call it before it has a plan.
    pub(crate) fn add_ordered_runs(&mut self) {
        self.ordered = OrderedSearch::new(self.protocol, &self.given, self.open);
    }

    /// Makes and counts the first ordered runs, and returns one that fails.
    pub(crate) fn run_ordered_stage(&self, allowance: Allowance, cycle: Option<u32>) -> Option<FailingRun> {
        self.ordered.as_ref()?;
        let first_seed = draw_first_seed(cycle);
        let max_groups = match allowance.budget() {
            Budget::Cases(count) => MAX_GROUPS.min(count),
            _ => MAX_GROUPS,
        };

        let count = |seed: u64, group: Option<ChosenWalk>| {
            let failing = group.and_then(|group| lock(&self.cases).add_ordered_group(group));
            let is_last = seed + 1 - first_seed >= max_groups.into();
            if failing.is_some() || is_last { ControlFlow::Break(failing) } else { ControlFlow::Continue(()) }
        };
        let has_failed = |group: &Option<ChosenWalk>| group.as_ref().is_some_and(|it| it.summary.is_some());
        let part = allowance.start_part(BUDGET_DIVISOR, max_groups);
        // A batch never abandons its first seed.
        let run = |seed: u64| {
            if seed == first_seed { part.spend(|| self.run_group(seed))? } else { self.run_group(seed) }
        };
        Batch::new(first_seed, core_count()).run(part, run, has_failed, count).flatten()
    }

    /// Returns the number of groups of this stage, if it has ended the search.
    pub(crate) fn count_only_ordered_groups(&self) -> Option<u64> {
        let cases = lock(&self.cases);
        (cases.count == 0 && cases.ordered_group_count > 0).then_some(cases.ordered_group_count)
    }

    /// Makes so many groups of ordered runs, and returns a run that no `known` failure explains.
    pub(crate) fn search_further_orders(
        &self,
        known: &[KnownFailure],
        group_count: u64,
    ) -> Option<FailingRun> {
        let ordered = self.ordered.as_ref()?.avoid(known);
        let key = Key::new(known.last()?.seed, "further").with(known.len() as u64);
        (0..group_count.max(MIN_FURTHER_GROUPS)).find_map(|group| {
            let seed = key.with(group).stream().next_word();
            let ChosenWalk { scenario, summary, .. } = ordered.search(self.protocol, seed, 1)?;
            isolate_further_failure(self.protocol, known, FailingRun::new(scenario, summary?))
        })
    }

    fn run_group(&self, seed: u64) -> Option<ChosenWalk> {
        let _quiet = QuietThread::begin();
        // The cases of the plan have the same seeds.
        self.ordered.as_ref()?.search(self.protocol, !seed, 1)
    }
}
