//! Whole property tests, whose only property is the verdict of the judge.

use std::ops::ControlFlow;

use rumormill_harness::allowance::Allowance;
use rumormill_harness::allowance::Budget;
use rumormill_harness::batch::Batch;
use rumormill_harness::output::print_note;
use rumormill_harness::thread_pool::{core_count, lock, run_on_worker};
use rumormill_harness::variables::draw_first_seed;

use super::Storms;
use super::further_failures::collect_reports;
use super::verdicts::{JudgedCase, StormVerdict};
use crate::testing::cluster::or_panic;
use crate::testing::replay::{TestMode, replay_or_skip};
use crate::testing::test_failure::FailureMessage;
use rumormill_engine::base::text::{format_count, printable};
use rumormill_engine::run::search::plan::variety::describe_clusters;
use rumormill_engine::run::search::walks::SMALL_BATCH_COUNT;
use rumormill_engine::scenario::Scenario;

/// The number of cases that are added at a time, while too few have a verdict.
const FURTHER_CASES: u32 = 4;

/// The number of cases after which a search checks determinism, unless it ends sooner. Most bugs show before
/// that, and their shrunk runs are checked anyway.
const CASES_BEFORE_DETERMINISM_CHECK: u64 = 10;

const NO_CALM_RUN: &str =
    "the time has ended before the run without faults, which shows lost requests. Raise the budget";

impl Storms {
    /// Searches for a failure as a hunt does, on all cores, and asserts that there is none.
    /// This is a whole property test:
    ///
    /// ```
    /// # use rumormill::protocol::gossip::Gossip as MyNode;
    /// # const SCENARIO: &str = r#"{ "name": "x", "nodes": 3, "protocol": { "gossip": {} },
    /// #     "workload": { "broadcast": { "rate": 10.0, "time_limit": "2s" } } }"#;
    /// use rumormill::strategy::{Budget, storms};
    ///
    /// storms::<MyNode>(SCENARIO).assert_pass_within(Budget::Cases(5));
    /// ```
    ///
    /// Each test tries new seeds, unless the variable `PROPTEST_RNG_SEED` fixes them. The variable
    /// `PROPTEST_CASES` replaces the budget. A pass prints what was tried and left out, the share of
    /// successful requests, the faults, each `sometimes` condition that never held, the
    /// warnings of its runs, and what they were forgiven.
    ///
    /// With the variable `RUMORMILL_REPLAY=FILE` or `FILE:EVENT`, the test does not search. If the file is
    /// one of its saved failures, it repeats that run on its own thread, stops a debugger before that event,
    /// and fails. Otherwise it is skipped with a note.
    ///
    /// # Panics
    /// - If the scenario's own run misses a bound in `expect`.
    /// - If a run fails. It is saved at once below `failures/`, where
    ///   [`assert_all_fixed`](crate::testing::assert_all_fixed) finds it, and then replaced by a shrunk one.
    ///   The message has its diagram. Shrinking gets the rest of a budget of seconds. If little is left, it
    ///   gets half of the budget, up to 15 s.
    ///   The test then looks for further bugs with a tenth of its budget, and the message has all reports.
    /// - If too few storms have a verdict. The rule is that of a hunt: their own faults may leave half of
    ///   them too little to judge, and one in a hundred may have no verdict for another reason.
    /// - If a type of request has never succeeded, or no run has lost a node despite `tolerates`.
    /// - If the nodes are not deterministic, or the budget is 0.
    #[track_caller]
    pub fn assert_pass_within(self, budget: Budget) {
        budget.assert_positive();
        if replay_or_skip(self.template.protocol, &self.template.scenario) == TestMode::Skip {
            return;
        }

        or_panic(run_on_worker(|| self.check_bounds()));
        let failure = run_on_worker(|| {
            let allowance = Allowance::start(budget);
            // This measures the nodes. If the time ends meanwhile, the plan has the default pace.
            self.warn_if_abandoned(allowance, || allowance.spend(|| self.plan()));

            match self.count_calibration_runs().or_else(|| self.search_cycle(None, allowance)) {
                Some(case) => Some(self.describe_end(case, allowance)),
                None => self.describe_unexercised(),
            }
        });
        match failure {
            Some(message) => panic!("{message}"),
            None => print_note(&self.describe_pass()),
        }
    }

    /// Searches on all cores, from the first seed of a cycle on. By default that cycle is random.
    pub(super) fn search_cycle(&self, cycle: Option<u32>, allowance: Allowance) -> Option<JudgedCase> {
        self.search(draw_first_seed(cycle), allowance, core_count())
    }

    /// Runs consecutive seeds on `jobs` threads, and returns the first case that ends the test, if any.
    ///
    /// After the budget, it goes on until enough cases have a verdict. It does not if even the first case,
    /// which is small, was abandoned.
    fn search(&self, first_seed: u64, allowance: Allowance, jobs: usize) -> Option<JudgedCase> {
        let mut batch = Batch::new(first_seed, jobs);

        let run = |seed| self.run_case(seed);
        let mut final_case = None;
        if allowance.is_timed() {
            final_case = self.run_least_cases(&mut batch, allowance);
        }
        if final_case.is_none() {
            final_case = self.run_batch(&mut batch, allowance, run);
        }
        while final_case.is_none() && !lock(&self.cases).may_pass() {
            final_case =
                self.run_batch(&mut batch, Allowance::start_exactly(Budget::Cases(FURTHER_CASES)), run);
        }
        if final_case.is_none() {
            final_case = self.exercise_claims(first_seed, allowance);
        }

        if final_case.as_ref().is_none_or(|case| case.verdict != StormVerdict::Fails) {
            self.check_determinism(allowance);
        }
        if batch.abandonment_warning.is_some() {
            lock(&self.cases).abandonment_warning = batch.abandonment_warning;
        }
        final_case
    }

    /// Makes the runs that belong to each pass, if the budget has ended before them. Returns the first that
    /// ends the test, if any.
    fn exercise_claims(&self, first_seed: u64, allowance: Allowance) -> Option<JudgedCase> {
        if lock(&self.cases).has_runs_of_pass {
            return None;
        }

        for scenario in self.plan().list_runs_of_pass(first_seed + SMALL_BATCH_COUNT) {
            // Only a run that has lost nodes can show `tolerates`, so no clock cuts that short.
            let case = if scenario.list_gone_nodes().is_empty() {
                allowance.spend_with_reserve(|| self.run_single(scenario))
            } else {
                Some(self.run_single(scenario))
            };
            match case {
                Some(case) if case.ends_test() => return Some(case),
                Some(case) => lock(&self.cases).add_further_run(&case),
                None => lock(&self.cases).abandonment_warning = Some(NO_CALM_RUN.to_owned()),
            }
        }
        None
    }

    /// Returns the message of a test that has found no failure, but has not exercised one of its claims.
    pub(super) fn describe_unexercised(&self) -> Option<String> {
        let lack = lock(&self.cases).totals.claims.describe_unexercised()?;
        Some(format!("UNKNOWN  This test proves nothing: {lack}.\n"))
    }

    /// Asserts that the first small walk of the search and its first whole run are deterministic. Each is
    /// checked only once. The end of the time abandons only a run that is unusually large.
    fn check_determinism(&self, allowance: Allowance) {
        let walk = lock(&self.cases).unchecked_walk.take();
        if let Some(scenario) = walk {
            self.assert_deterministic(&scenario);
        }

        let whole_run = lock(&self.cases).unchecked_run.take();
        if let Some(scenario) = whole_run {
            allowance.spend_with_reserve(|| self.assert_deterministic(&scenario));
        }
    }

    /// Runs the first cases of a search, which no clock cuts short. So a busy machine cannot turn a failure
    /// that they show into a pass. Only their further runs, which are long, end with the time.
    /// Returns the first case that ends the test, if any.
    fn run_least_cases(&self, batch: &mut Batch, allowance: Allowance) -> Option<JudgedCase> {
        let run = |seed| self.run_case_with(seed, |run| allowance.spend(|| self.run_single(run)));

        // One case at a time, so that they are the same with any number of cores.
        while !lock(&self.cases).has_least_runs() {
            if let Some(case) = self.run_batch(batch, Allowance::start_exactly(Budget::Cases(1)), run) {
                return Some(case);
            }
        }
        lock(&self.cases).has_runs_of_pass &= !allowance.is_over();
        None
    }

    /// Runs and counts the next seeds, and returns the first case that ends the test, if any.
    fn run_batch(
        &self,
        batch: &mut Batch,
        allowance: Allowance,
        run: impl Fn(u64) -> JudgedCase + Sync,
    ) -> Option<JudgedCase> {
        let first_seed = batch.first_seed();
        let count = |seed, mut case: JudgedCase| {
            lock(&self.cases).add(&mut case);
            lock(&self.cases).has_runs_of_pass |= seed - first_seed == SMALL_BATCH_COUNT;
            if case.ends_test() {
                return ControlFlow::Break(case);
            }

            match seed - first_seed {
                0 => lock(&self.cases).unchecked_walk = Some(case.scenario),
                SMALL_BATCH_COUNT => lock(&self.cases).unchecked_run = Some(case.scenario),
                CASES_BEFORE_DETERMINISM_CHECK => self.check_determinism(allowance),
                _ => {}
            }
            ControlFlow::Continue(())
        };
        batch.run(allowance, run, JudgedCase::ends_test, count)
    }

    /// Calls `run`, which returns `None` if it is abandoned. If it has taken most of the budget by then, this
    /// keeps a warning for the note of a pass.
    pub(super) fn warn_if_abandoned<T>(
        &self,
        allowance: Allowance,
        run: impl FnOnce() -> Option<T>,
    ) -> Option<T> {
        let began = allowance.elapsed();
        let result = run();
        if result.is_none()
            && let Some(warning) = allowance.warn_of_abandonment(allowance.elapsed() - began)
        {
            lock(&self.cases).abandonment_warning = Some(warning);
        }
        result
    }

    /// Returns the message of a test that this case ends. A failure is followed by any further ones.
    fn describe_end(&self, case: JudgedCase, allowance: Allowance) -> String {
        let verdict = Some(case.verdict);
        let describe_as_found = |scenario: &Scenario| {
            FailureMessage { test: None, ..self.to_storm(scenario, verdict).describe() }.to_string()
        };
        let failing = match case.into_failing_run() {
            Ok(failing) => failing,
            Err(scenario) => return describe_as_found(&scenario),
        };
        let Some(first) = self.report(&failing, allowance) else {
            return describe_as_found(&failing.scenario);
        };

        let name = printable(&self.template.scenario.name);
        collect_reports(&name, first, |known| self.report(&self.search_further(known, allowance)?, allowance))
    }

    /// Says in one line what a test that has passed has tried and left out. What its runs have tested, and
    /// their warnings, follow.
    pub(super) fn describe_pass(&self) -> String {
        let cases = lock(&self.cases);
        let name = printable(&self.template.scenario.name);
        let mut text = format!("`{name}` passed {}", format_count(cases.tally.runs, "case"));
        text += &format!(" with {}", format_count(cases.walk_count, "short run"));
        text += &format!(" on {}", describe_clusters(&self.template.scenario, self.larger_count));

        if cases.tally.unknown > 0 {
            text += &format!(", but {} had no verdict", format_count(cases.tally.unknown, "case"));
        }
        if let Some(omissions) = self.describe_omissions() {
            text += &format!("; it does not try {omissions}");
        }
        text += &cases.totals.describe_requests();
        text += &cases.totals.describe_faults();
        text += &cases.totals.describe_unseen();
        text + &cases.describe_caveats(&[]) + &cases.warn_of_low_coverage(&self.template.scenario)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::storms;
    use super::*;
    use rumormill_engine::protocol::gossip::Gossip;

    fn to_storms(anti_entropy: &str) -> Storms {
        storms::<Gossip>(&format!(
            r#"{{ "name": "x", "nodes": 3, "protocol": {{ "gossip": {{ "anti_entropy": {anti_entropy} }} }},
                  "workload": {{ "broadcast": {{ "rate": 5.0 }} }},
                  "nemesis": {{ "kinds": ["partition", "crash", "pause", "flaky", "long-outage"] }} }}"#
        ))
    }

    #[test]
    fn a_budget_of_cases_has_one_result_on_any_number_of_threads() {
        for (anti_entropy, fails) in [("\"1s\"", false), ("null", true)] {
            let [alone, together] = [1, 4].map(|jobs| {
                let storms = to_storms(anti_entropy);
                let failure = storms
                    .search(700, Allowance::start_exactly(Budget::Cases(6)), jobs)
                    .map(|case| case.scenario.to_concise_json());
                let cases = lock(&storms.cases);
                (failure, cases.tally.clone(), cases.walk_count)
            });
            assert_eq!(alone.0.is_some(), fails);
            assert_eq!(alone, together);
        }
    }

    #[test]
    fn a_pass_warns_of_an_abandoned_case_only_if_it_was_long() {
        let storms = to_storms("\"1s\"");
        let abandon_after = |budget, duration| {
            storms.warn_if_abandoned(Allowance::start_exactly(budget), || {
                std::thread::sleep(duration);
                None::<()>
            });
            storms.describe_pass()
        };

        assert!(!abandon_after(Budget::Seconds(100_000), Duration::ZERO).contains("abandoned"));
        let line = abandon_after(Budget::Seconds(0), Duration::from_secs(1));
        assert!(line.contains("warning: a case took most of the budget, and was abandoned"), "{line}");
    }

    #[test]
    fn a_test_without_time_still_makes_the_least_runs_and_says_what_they_have_tested() {
        let storms = to_storms("\"1s\"");
        assert!(storms.search(0, Allowance::start_exactly(Budget::Seconds(0)), 2).is_none());
        assert!(lock(&storms.cases).walk_count >= 40);

        let note = storms.describe_pass();
        let lines: Vec<_> = note.lines().collect();
        assert!(lines[0].ends_with("does not try skew (add to nemesis.kinds)"), "{note}");
        assert!(
            lines[1].starts_with("successful requests: broadcast ") && lines[1].contains(" % of "),
            "{note}"
        );
        assert!(lines[2].starts_with("faults: ") && !lines[2].ends_with("none"), "{note}");
    }

    #[test]
    fn a_pass_names_the_nodes_and_a_fixed_latency() {
        let describe = |keys: &str| {
            let rest = r#""name": "x", "protocol": { "gossip": {} }, "workload": { "broadcast": {} }"#;
            storms::<Gossip>(&format!("{{ {keys} {rest} }}")).describe_pass()
        };

        for (keys, words) in [
            ("", "on 3 or 5 nodes without latency"),
            (r#""tolerates": 2,"#, "on 5 or 7 nodes without"),
            (r#""nodes": 2, "network": { "latency": "20ms" },"#, "on 2 nodes with a constant latency of 20"),
        ] {
            let note = describe(keys);
            assert!(note.contains(words), "{note}");
        }
    }

    #[test]
    fn a_test_without_time_still_finds_a_shallow_bug() {
        assert!(to_storms("null").search(0, Allowance::start_exactly(Budget::Seconds(0)), 2).is_some());
    }
}
