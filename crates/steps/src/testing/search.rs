//! The search of a test: runs and counts the cases of a plan within a budget, and checks that the nodes are
//! deterministic. It saves nothing, and makes no report.

use std::ops::ControlFlow;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::expect::Expect;
use rumormill_engine::workload::Verdict;
use rumormill_engine::workload::forgiven::Forgivable;
use rumormill_harness::abandonment::has_abandoned_run;
use rumormill_harness::allowance::{Allowance, Budget};
use rumormill_harness::batch::Batch;
use rumormill_harness::overtime::Overtime;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::thread_pool::{core_count, lock, run_on_worker};
use rumormill_harness::variables::draw_first_seed;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_search::determinism::check_scenario;
use rumormill_search::judging::Summary;
use rumormill_search::judging::warnings::groups::Addition;
use rumormill_search::ordered::OrderedSearch;
use rumormill_search::plan::omissions::omits_many_keys;
use rumormill_search::plan::{Plan, Scenarios};
use rumormill_search::protocol::Protocol;
use rumormill_search::reduction::FailingRun;
use rumormill_search::retest::expect_pass;
use rumormill_search::walks::{OpenSettings, SMALL_BATCH_COUNT};

use super::cluster::or_panic;

mod further_failures;
mod ordered_stage;
pub(super) mod verdicts;

use verdicts::{Cases, JudgedCase, StormVerdict};

/// The number of cases that are added at a time, while too few have a verdict.
const FURTHER_CASES: u32 = 4;

/// The number of cases after which a search checks determinism, unless it ends sooner. Most bugs show before
/// that, and their shrunk runs are checked anyway.
const CASES_BEFORE_DETERMINISM_CHECK: u64 = 10;

const NO_CALM_RUN: &str =
    "the time has ended before the run without faults, which shows lost requests. Raise the budget";

/// The least and the greatest number of different values in the updates of `convergence`.
const KEY_COUNTS: [u32; 2] = [8, 4096];

/// How a search has ended.
#[derive(Debug)]
pub enum SearchEnd {
    /// No run has failed, and enough have a verdict.
    Pass,
    /// This run has failed.
    Fail(Box<FailingRun>),
    /// Too many runs have no verdict, such as this one. The text says how many.
    TooFewVerdicts(Box<Scenario>, String),
    /// The runs that a pass needs have not ended within this CPU time.
    TooCostly(Duration),
}

/// Does some work on a thread that has the stack of a worker, and does not print the panics of nodes.
pub fn run_quietly<T: Send>(work: impl Fn() -> T + Sync) -> T {
    run_on_worker(|| {
        let _quiet = QuietThread::begin();
        work()
    })
}

/// A function that returns the further run of the case with a seed, if it has one.
type DrawRun<'a> = Box<dyn Fn(u64) -> Option<Scenario> + Send + Sync + 'a>;

/// The cases of one test.
pub struct Search<'a> {
    pub(crate) protocol: &'a dyn Protocol,
    /// The scenario before its random choices are made.
    pub(crate) given: Scenario,
    pub(super) open: OpenSettings,
    /// The second number of nodes, if the scenario leaves that open.
    pub(super) larger_count: Option<u32>,
    /// The scenario as it was written, if it has bounds. They apply only to that run.
    pub(crate) bounded: Vec<Scenario>,
    /// Whether the search has given the updates of `convergence` more values than the scenario has.
    pub(super) has_many_keys: bool,
    /// What the advice after a difference depends on. `None` turns the check off.
    pub(crate) determinism_check: Option<AmbientKind>,
    /// The ordered runs with which it begins, if it has any.
    ordered: Option<OrderedSearch>,
    further_runs: Vec<DrawRun<'a>>,
    plan: OnceLock<Plan<'a>>,
    pub(super) cases: Mutex<Cases>,
    overtime: Overtime,
}

impl<'a> Search<'a> {
    /// Prepares the search of a checked scenario. It makes no run.
    pub fn new(protocol: &'a dyn Protocol, mut given: Scenario, open: OpenSettings) -> Search<'a> {
        let has_bounds = !expect_pass(&given.expect).bounds.is_empty();
        let bounded = Vec::from_iter(has_bounds.then(|| given.clone()));

        let has_many_keys = omits_many_keys(protocol, &given);
        if has_many_keys {
            given.load_ranges.get_or_insert_default().key_count = Some(KEY_COUNTS);
        }
        Search {
            protocol,
            given,
            open,
            larger_count: None,
            bounded,
            has_many_keys,
            determinism_check: None,
            ordered: None,
            further_runs: Vec::new(),
            plan: OnceLock::new(),
            cases: Mutex::default(),
            overtime: Overtime::default(),
        }
    }

    /// Lets each case also make the run that `draw` returns for its seed, if any.
    pub fn add_further_runs(&mut self, draw: impl Fn(u64) -> Option<Scenario> + Send + Sync + 'a) {
        self.further_runs.push(Box::new(draw));
    }

    /// Sets what the cases draw from, in place of measuring the nodes. Call it before they run.
    pub fn set_plan(&self, scenarios: Scenarios) {
        self.plan.get_or_init(|| {
            Plan::from_scenarios(self.protocol, scenarios).with_ordered(self.ordered.clone())
        });
    }

    /// Returns the plan. Unless one is set, the first call measures the nodes.
    pub(crate) fn plan(&self) -> &Plan<'a> {
        self.plan.get_or_init(|| {
            let _quiet = QuietThread::begin();
            let scenario = Scenario { expect: Expect::default(), ..self.given.clone() };
            Plan::new(self.protocol, &scenario, self.open)
                .with_larger_count(self.larger_count)
                .with_ordered(self.ordered.clone())
        })
    }

    /// Makes the plan, and counts the runs that have measured the nodes. If the time ends meanwhile, the plan
    /// has the default pace.
    pub(super) fn measure_nodes(&self, allowance: Allowance) -> Option<FailingRun> {
        self.warn_if_abandoned(allowance, || allowance.spend(|| self.plan()));
        self.count_calibration_runs()?.into_failing_run().ok()
    }

    /// Makes and counts one run before the search, and returns it if it fails. A run of the usual size ends
    /// even if the time is over.
    pub fn try_run(&self, scenario: Scenario, allowance: Allowance) -> Option<FailingRun> {
        let case = allowance.spend_with_reserve(|| self.run_single(scenario))?;
        lock(&self.cases).add_to_tally(&case);
        case.into_failing_run().ok()
    }

    /// Counts a run that the test has made itself, with its warnings and what it was forgiven.
    pub fn add_run(&self, scenario: &Scenario, summary: &Summary) {
        lock(&self.cases).add_to_tally(&JudgedCase::from_summary(scenario.clone(), summary, Addition::Walk));
    }

    /// Searches on all cores, from the first seed of a cycle on. By default that cycle is random.
    pub fn run(&self, allowance: Allowance, cycle: Option<u32>) -> SearchEnd {
        let Some(case) = self.run_seeds(draw_first_seed(cycle), allowance, core_count()) else {
            return match self.overtime.find_reached_limit(allowance) {
                Some(limit) if !self.has_runs_for_pass(allowance) => SearchEnd::TooCostly(limit),
                Some(_) | None => SearchEnd::Pass,
            };
        };
        if let StormVerdict::TooFewVerdicts(count, cause) = case.verdict {
            return SearchEnd::TooFewVerdicts(Box::new(case.scenario), count.describe_excess(cause));
        }
        SearchEnd::Fail(Box::new(
            case.into_failing_run().expect("any other case that ends a test has failed"),
        ))
    }

    fn has_runs_for_pass(&self, allowance: Allowance) -> bool {
        let cases = lock(&self.cases);
        cases.may_pass() && (cases.has_least_runs() || !allowance.is_timed())
    }

    /// Returns the number of whole runs and walks so far.
    pub fn count_runs(&self) -> u64 {
        let cases = lock(&self.cases);
        cases.count + cases.walk_count
    }

    /// Returns the line that warns of a pass which has tried little, if that is due.
    pub fn warn_of_low_coverage(&self) -> String {
        lock(&self.cases).warn_of_low_coverage(&self.given)
    }

    /// Returns the first runs that were forgiven this kind of [`Forgivable::ILLUSTRATED`].
    pub fn list_examples(&self, kind: Forgivable) -> Vec<Scenario> {
        let cases = lock(&self.cases);
        cases.examples.iter().filter(|(of, _)| *of == kind).map(|(_, scenario)| scenario.clone()).collect()
    }

    /// Returns a sentence for each choice of the search that may have caused a failure, and that the user can
    /// take back.
    pub(super) fn explain_choices(&self, failing: &Scenario) -> Vec<String> {
        let wording = failing.traits.wording;
        let mut notes = Vec::new();
        if self.has_many_keys {
            let advice = wording.advise_key("load_ranges", r#"{ "key_count": [8, 8] }"#);
            notes.push(format!(
                "the updates had up to 4,096 different values. If the nodes accept only eight, {advice}"
            ));
        }
        if self.needs_steady_latency(failing) {
            let advice = wording.advise_key("network", r#"{ "links": [{ "latency": ... }] }"#);
            notes.push(format!(
                "this run had a steady latency in place of the random one. If the nodes may rely on jitter, \
                 {advice}"
            ));
        }
        notes
    }

    /// Returns whether the search has replaced the latency of a failing run, which passes with the given one.
    fn needs_steady_latency(&self, failing: &Scenario) -> bool {
        let latency = self.given.network.latency;
        if failing.network.latency == latency || failing.traits.sends_packets {
            return false;
        }

        let mut given = failing.clone();
        given.network.latency = latency;
        self.protocol.run_without_digest(&given).verdict != Verdict::Fail
    }

    /// Runs a scenario twice, and panics if the events differ.
    /// If only the bytes differ, the first such warning is kept for the end of the test.
    pub(super) fn assert_deterministic(&self, scenario: &Scenario) {
        let Some(ambient) = self.determinism_check else { return };
        let result = check_scenario(self.protocol, ambient, scenario);
        // A run that was cut short differs from any other.
        if has_abandoned_run() {
            return;
        }

        if let Some(warning) = or_panic(result) {
            lock(&self.cases).bytes_warning.get_or_insert(warning);
        }
    }

    /// Runs and judges the case that the plan has for a seed.
    /// Unless that fails, it adds the further runs of the plan, and that of the test.
    pub(super) fn run_case(&self, seed: u64) -> JudgedCase {
        self.run_case_with(seed, |run| Some(self.run_single(run)))
    }

    /// Like [`run_case`](Storms::run_case). `run_focused` makes a further run of the plan, or abandons it.
    fn run_case_with(&self, seed: u64, run_focused: impl Fn(Scenario) -> Option<JudgedCase>) -> JudgedCase {
        let mut case = JudgedCase::run(self.protocol, self.plan(), &self.given, seed);
        if case.verdict == StormVerdict::Fails {
            return case;
        }

        for run in self.further_runs.iter().filter_map(|draw| draw(seed)) {
            if case.verdict != StormVerdict::Fails {
                case.add_extra_run(self.run_single(run));
            }
        }

        // A scenario file says itself how long its runs may be.
        let long_run = self.given.traits.own_folder.and_then(|_| self.plan().draw_long_run(seed));
        for run in self.plan().list_focused_runs(seed).into_iter().chain(long_run) {
            if case.verdict != StormVerdict::Fails
                && let Some(further) = run_focused(run)
            {
                case.add_extra_run(further);
            }
        }
        case
    }

    /// Runs and judges a scenario that does not come from the plan. As for a walk, only its warnings about
    /// the nodes are kept.
    fn run_single(&self, scenario: Scenario) -> JudgedCase {
        let _quiet = QuietThread::begin();
        let Search { protocol, given, .. } = self;
        let summary = protocol.run_for(&scenario, &[]);
        let mut case = JudgedCase::new(*protocol, scenario, &summary, Addition::Walk);
        case.forgive_loss_to_wipes(*protocol, given, &summary);
        case
    }

    /// Counts those of the runs that have measured the nodes which have failed or were forgiven something.
    /// Returns the first that ends the test.
    pub(super) fn count_calibration_runs(&self) -> Option<JudgedCase> {
        for (scenario, summary) in &self.plan().counted_trials {
            let mut case = JudgedCase::new(self.protocol, scenario.clone(), summary, Addition::Faults(0));
            lock(&self.cases).add(&mut case);
            if case.ends_test() {
                return Some(case);
            }
        }
        None
    }

    /// Runs consecutive seeds on `jobs` threads, and returns the first case that ends the test, if any.
    ///
    /// After the budget, it goes on until enough cases have a verdict. It does not if even the first case,
    /// which is small, was abandoned.
    pub(super) fn run_seeds(&self, first_seed: u64, allowance: Allowance, jobs: usize) -> Option<JudgedCase> {
        let mut batch = Batch::new(first_seed, jobs);

        let mut final_case = None;
        if allowance.is_timed() {
            final_case = self.run_least_cases(&mut batch, allowance);
        }
        let has_time = || self.overtime.find_reached_limit(allowance).is_none();
        if final_case.is_none() && has_time() {
            final_case = self.run_batch(&mut batch, allowance, |seed| Some(self.run_case(seed)));
        }

        let run_late = |seed| self.run_needed_case(seed, allowance);
        while final_case.is_none() && !lock(&self.cases).may_pass() && has_time() {
            let further = Allowance::start_exactly(Budget::Cases(FURTHER_CASES));
            final_case = self.run_batch(&mut batch, further, run_late);
        }
        if final_case.is_none() && !self.has_runs_for_pass(allowance) {
            return None;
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

    /// Runs the first cases of a search, which only their own CPU time limits. So a busy machine cannot turn
    /// a failure that they show into a pass. Only their further runs, which are long, end with the time.
    /// Returns the first case that ends the test, if any.
    fn run_least_cases(&self, batch: &mut Batch, allowance: Allowance) -> Option<JudgedCase> {
        let run = |seed| self.run_needed_case(seed, allowance);

        // One case at a time, so that they are the same with any number of cores.
        while !lock(&self.cases).has_least_runs() && self.overtime.find_reached_limit(allowance).is_none() {
            if let Some(case) = self.run_batch(batch, Allowance::start_exactly(Budget::Cases(1)), run) {
                return Some(case);
            }
        }
        lock(&self.cases).has_runs_of_pass &= !allowance.is_over();
        None
    }

    /// Runs a case that a pass needs, also after the budget. Returns `None` if it was too costly even so.
    fn run_needed_case(&self, seed: u64, allowance: Allowance) -> Option<JudgedCase> {
        let run_focused = |run| allowance.spend(|| self.run_single(run));
        self.overtime.spend(allowance, || self.run_case_with(seed, run_focused))
    }

    /// Runs and counts the next seeds, and returns the first case that ends the test, if any.
    /// `run` returns `None` for a case that it has abandoned.
    fn run_batch(
        &self,
        batch: &mut Batch,
        allowance: Allowance,
        run: impl Fn(u64) -> Option<JudgedCase> + Sync,
    ) -> Option<JudgedCase> {
        let first_seed = batch.first_seed();
        let count = |seed, case: Option<JudgedCase>| {
            let Some(mut case) = case else { return ControlFlow::Continue(()) };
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
        batch.run(allowance, run, |case| case.as_ref().is_some_and(JudgedCase::ends_test), count)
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
}
