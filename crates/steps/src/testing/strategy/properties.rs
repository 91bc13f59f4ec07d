//! Storms as a strategy of proptest: how its runner draws them, and how it shrinks one that fails.
//! No other part of the simulator needs that crate.

use std::fmt;
use std::panic::Location;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use proptest::prelude::RngExt as _;
use proptest::strategy::{NewTree, Strategy, ValueTree};
use proptest::test_runner::{
    Config, TestCaseError, TestCaseResult, TestError, TestRunner, contextualize_config,
};
use rumormill_engine::base::text::printable;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::workload::Verdict;
use rumormill_harness::allowance::Allowance;
use rumormill_harness::output::print_note;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::thread_pool::lock;
use rumormill_search::determinism::check_scenario;
use rumormill_search::lasting_outage::{LastingOutage, OutageChoice};
use rumormill_search::plan::{Plan, Scenarios, mix};
use rumormill_search::reduction::FailingRun;
use rumormill_search::shrink::Shrinker;
use rumormill_search::walks::{FailingWalk, OpenSettings, SMALL_BATCH_COUNT};

use super::{Budget, ScenarioTest, Storm, Storms};
use crate::testing::cluster::or_panic;
use crate::testing::driver::{check_bounds, describe_pass};
use crate::testing::examination::{Examination, NO_LIMIT};
use crate::testing::replay::{TestMode, replay_if_owned, replay_or_skip};
use crate::testing::search::verdicts::{JudgedCase, StormVerdict};
use crate::testing::unshrunk_file::UnshrunkFile;

/// With the key `tolerates`, at least one in this many storms has nodes that are gone forever.
const OUTAGE_SHARE: u64 = 5;

impl Strategy for Storms {
    type Tree = StormTree;
    type Value = Storm;

    /// Draws the next storm. The first one is also run twice, to check that the nodes are deterministic.
    fn new_tree(&self, runner: &mut TestRunner) -> NewTree<Self> {
        let is_first = self.is_first_storm.swap(false, Ordering::Relaxed);
        if is_first {
            replay_if_owned(self.template.protocol, &self.template.scenario);
            or_panic(check_bounds(
                &ScenarioTest(self),
                &self.search,
                Allowance::start_exactly(Budget::Cases(1)),
            ));
        }

        let _quiet = QuietThread::begin();
        if is_first && self.notes_omissions {
            lock(&self.search.cases).unreported_name = Some(printable(&self.template.scenario.name));
        }

        let tree = if self.has_walks {
            let early_failure = if is_first { self.begin_search() } else { None };
            self.to_tree(early_failure.unwrap_or_else(|| self.draw_with_verdict(runner)))
        } else {
            self.to_tree_of(self.to_storm(&self.draw_whole_run(runner.rng().random()), None))
        };

        if is_first {
            self.search.assert_deterministic(&tree.original.scenario);
        }
        Ok(tree)
    }
}

impl Storms {
    /// Lets most cases search as a hunt does, which finds bugs that need several faults far sooner.
    ///
    /// Such a case makes dozens of *walks*: short runs with few requests, whose faults begin and end at
    /// the steps of nodes. Its storm is the first walk that the judge fails, or else the last one. Walks use
    /// only the kinds of faults of the scenario's nemesis. With the kind "long-outage", some last for
    /// minutes. If the scenario leaves out the interval, the time limit or the rate, a few first runs measure
    /// what suits the nodes. Bounds in `expect` apply only to the scenario's own run, which comes first.
    /// If the scenario rules out something that often finds bugs, the first case says so on stderr. The
    /// warnings of the runs follow there when the test ends.
    ///
    /// As in a hunt, a few storms without a verdict do not matter: the case draws another one. The test gets
    /// such a storm only if there are too many of them for a pass.
    ///
    /// The seeds in a file `proptest-regressions` draw other storms with this call than without it.
    ///
    /// Use it as the input of a test in a `proptest!` block, where it draws the same storms as
    /// `assert_pass_within`. Without it, the test gets every run, also one without a verdict. `storm.run()`
    /// returns the summary of the run, so begin with `prop_assert_eq!(storm.run().verdict, Verdict::Pass)`.
    /// If only your own assertion fails, the run is saved in `failures/.property/`.
    #[must_use]
    pub fn with_walks(self) -> Storms {
        Storms { has_walks: true, ..self }
    }

    /// Like [`assert_pass_within`](Storms::assert_pass_within) with a number of cases, but on the thread of
    /// the test.
    ///
    /// As with `proptest!`, it first tries the seeds that have failed, which it keeps in a
    /// `proptest-regressions` file for the source file of the call.
    ///
    /// # Panics
    /// As `assert_pass_within` does. The message also has a test that repeats the failure.
    #[track_caller]
    pub fn assert_pass(self, cases: u32) {
        assert!(cases > 0, "a test without cases proves nothing; write a number such as 50");
        if replay_or_skip(self.template.protocol, &self.template.scenario) == TestMode::Skip {
            return;
        }

        let source_file = Some(Location::caller().file());
        let mut runner =
            TestRunner::new(contextualize_config(Config { cases, source_file, ..Config::default() }));

        let storms = Storms { notes_omissions: false, ..self.with_walks() };
        match runner.run(&storms, |storm| check_storm(&storm)) {
            Ok(()) => print_note(&describe_pass(&storms.search, &storms.to_pass(), Default::default())),
            Err(TestError::Fail(_, storm)) => panic!("{}", storm.describe()),
            Err(error @ TestError::Abort(_)) => panic!("{error}"),
        }
    }

    /// Returns a run with the load that the scenario has. Some have failovers, or nodes that are gone.
    fn draw_whole_run(&self, seed: u64) -> Scenario {
        let mut given = self.search.given.clone();
        // Updates conflict only among few keys, so half of the storms keep to the small values.
        if self.search.has_many_keys && seed.is_multiple_of(2) {
            given.load_ranges.get_or_insert_default().key_count = None;
        }

        // The plan counts on walks for most faults, so its share of such runs is too small without them.
        if given.tolerates().is_some()
            && seed.is_multiple_of(OUTAGE_SHARE)
            && let Some(outage) = LastingOutage::draw(
                self.search.protocol,
                &Scenario { seed, ..given.clone() },
                OutageChoice::Drawn,
            )
        {
            return outage.scenario;
        }

        let open =
            OpenSettings { rate: false, time_limit: false, interval: false, delay: false, size: false };
        Plan::from_scenarios(self.search.protocol, Scenarios::of_workload(given, Vec::new(), open))
            .draw_whole_run(seed)
    }

    /// Prints what the test leaves out, and makes the cheap runs with which a hunt begins: the small batches
    /// of walks, and the runs that measure the nodes. Returns the first case that ends the test.
    ///
    /// One usual case of slow nodes can take minutes. These runs are the same in each test, so their failure
    /// recurs whichever saved seed proptest tries first.
    fn begin_search(&self) -> Option<JudgedCase> {
        if self.notes_omissions
            && let Some(omissions) = self.describe_omissions()
        {
            let name = printable(&self.template.scenario.name);
            print_note(&format!("the property test of `{name}` does not try {omissions}"));
        }

        let has_walks = self.search.plan().explain_absence(mix::Strategy::Walks).is_none();
        if has_walks {
            for seed in 0..SMALL_BATCH_COUNT {
                let case = self.search.run_case(seed);
                if case.ends_test() {
                    return Some(case);
                }
            }
        }
        self.search.count_calibration_runs()
    }

    /// Draws and counts cases, and returns the first that ends the test.
    /// Otherwise it returns the first that has passed, as soon as enough of all cases so far have a verdict.
    fn draw_with_verdict(&self, runner: &mut TestRunner) -> JudgedCase {
        let mut passing = None;
        loop {
            let mut case = self.search.run_case(runner.rng().random());
            lock(&self.search.cases).add(&mut case);
            if case.ends_test() {
                return case;
            }

            if case.verdict == StormVerdict::Passes {
                passing.get_or_insert(case);
            }
            if lock(&self.search.cases).may_pass()
                && let Some(case) = passing
            {
                return case;
            }
        }
    }

    /// Returns the tree of a case that has been run, which keeps its verdict and its failing walk.
    fn to_tree(&self, case: JudgedCase) -> StormTree {
        let storm = self.to_storm(&case.scenario, Some(case.verdict));
        StormTree { failing_walk: case.failing_walk, ..self.to_tree_of(storm) }
    }

    fn to_tree_of(&self, original: Storm) -> StormTree {
        StormTree {
            original,
            failing_walk: None,
            unshrunk_file: None,
            checks_determinism: self.search.determinism_check.is_some(),
            search: StormSearch::NotStarted,
        }
    }
}

/// The property of [`Storms::assert_pass`].
fn check_storm(storm: &Storm) -> TestCaseResult {
    let fails = match storm.verdict {
        Some(StormVerdict::Passes | StormVerdict::Unknown(_)) => false,
        Some(StormVerdict::Fails | StormVerdict::TooFewVerdicts(..)) => true,
        None => storm.run().verdict == Verdict::Fail,
    };
    if fails { Err(TestCaseError::fail("the storm does not pass")) } else { Ok(()) }
}

/// A storm, and the search for a smaller one after it has failed.
pub struct StormTree {
    checks_determinism: bool,
    original: Storm,
    failing_walk: Option<FailingWalk>,
    /// The file of the original, from the start of the search on, if the judge fails that.
    unshrunk_file: Option<Arc<UnshrunkFile>>,
    search: StormSearch,
}

enum StormSearch {
    /// The search has not begun. The current storm is the original one.
    NotStarted,
    /// The original storm fails the judge. Holds the smallest storm that fails for the same reason.
    ByJudge(Box<Scenario>),
    /// The original storm passes the judge, so the test's property decides whether a candidate fails.
    ByProperty(Box<Shrinker>),
}

impl fmt::Debug for StormTree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a storm of {}", self.original.scenario.name)
    }
}

impl StormTree {
    /// Begins to shrink a storm for which the test has failed. If the workload's judge fails the storm too,
    /// it is shrunk completely here. Otherwise only the test can tell whether a candidate fails, so proptest
    /// must drive the search.
    fn start_search(&mut self) -> StormSearch {
        let protocol = self.original.protocol;
        let scenario = self.original.scenario();
        let _quiet = QuietThread::begin();
        if self.checks_determinism {
            or_panic(check_scenario(protocol, self.original.ambient, scenario));
        }

        let summary = protocol.run_without_digest(scenario);
        let is_judged = summary.fingerprint(scenario).is_some();
        let failing = FailingRun { scenario: scenario.clone(), summary, walk: self.failing_walk.take() };
        if is_judged && let Some(examination) = Examination::new(protocol, &failing, None, NO_LIMIT) {
            let smallest = Box::new(examination.reduction.scenario().clone());
            self.unshrunk_file = examination.into_unshrunk_file().map(Arc::new);
            return StormSearch::ByJudge(smallest);
        }
        StormSearch::ByProperty(Box::new(Shrinker::for_protocol(protocol, failing.scenario)))
    }
}

impl ValueTree for StormTree {
    type Value = Storm;

    fn current(&self) -> Storm {
        let scenario = match &self.search {
            StormSearch::NotStarted => return self.original.clone(),
            StormSearch::ByJudge(smallest) => smallest,
            StormSearch::ByProperty(shrinker) => shrinker.candidate().unwrap_or_else(|| shrinker.smallest()),
        };

        let shrunk_from = Some(Arc::new(self.original.scenario().clone()));
        let unshrunk_file = self.unshrunk_file.clone();
        Storm { shrunk_from, unshrunk_file, ..self.original.with_scenario(scenario.clone()) }
    }

    /// Called when the property fails for the current storm.
    fn simplify(&mut self) -> bool {
        match &mut self.search {
            // Any run without requests has no verdict, so a smaller one would explain nothing.
            StormSearch::NotStarted
                if matches!(self.original.verdict, Some(StormVerdict::TooFewVerdicts(..))) =>
            {
                false
            }
            StormSearch::NotStarted => {
                self.search = self.start_search();
                true
            }
            StormSearch::ByJudge(_) => false,
            StormSearch::ByProperty(shrinker) if shrinker.candidate().is_none() => false,
            StormSearch::ByProperty(shrinker) => {
                shrinker.accept();
                shrinker.candidate().is_some()
            }
        }
    }

    /// Called when the property holds for the current storm.
    fn complicate(&mut self) -> bool {
        match &mut self.search {
            StormSearch::NotStarted => false,
            // The shrunk storm fails the judge but satisfies the property.
            // Shrink the original again, guided by the property.
            StormSearch::ByJudge(_) => {
                self.search = StormSearch::ByProperty(Box::new(Shrinker::for_protocol(
                    self.original.protocol,
                    self.original.scenario().clone(),
                )));
                true
            }
            StormSearch::ByProperty(shrinker) if shrinker.candidate().is_none() => false,
            StormSearch::ByProperty(shrinker) => {
                shrinker.reject();
                shrinker.candidate().is_some()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::{RngSeed, TestError, TestRunner};
    use rumormill_engine::base::id::NodeId;
    use rumormill_engine::base::time::Span;
    use rumormill_engine::node::{Call, Context, Node};
    use rumormill_engine::protocol::gossip::Gossip;
    use rumormill_engine::workload::echo::{Echo, Request, Response};
    use rumormill_search::protocol::{of, read};

    use super::super::storms;
    use super::*;

    fn scenario(anti_entropy: &str) -> String {
        format!(
            r#"{{ "name": "any-storm", "nodes": 5, "protocol": {{ "gossip": {{ "anti_entropy": {anti_entropy} }} }},
                  "network": {{ "latency": {{ "exponential": {{ "mean": "20ms" }} }}, "loss": 0.1 }},
                  "workload": {{ "broadcast": {{ "rate": 10.0, "time_limit": "10s" }} }},
                  "nemesis": {{ "kinds": ["partition", "crash", "pause"], "interval": "2s" }} }}"#
        )
    }

    fn config() -> ProptestConfig {
        ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() }
    }

    fn find_failure(anti_entropy: &str) -> Option<(String, Storm)> {
        let config = ProptestConfig { cases: 30, ..config() };
        let result = TestRunner::new(config).run(&storms::<Gossip>(&scenario(anti_entropy)), |storm| {
            let summary = storm.run();
            prop_assert_eq!(summary.verdict, Verdict::Pass, "{:?}", summary.problems);
            Ok(())
        });

        match result {
            Err(TestError::Fail(reason, storm)) => Some((reason.to_string(), storm)),
            Ok(()) => None,
            Err(error @ TestError::Abort(_)) => panic!("{error}"),
        }
    }

    #[test]
    fn a_property_that_holds_passes() {
        assert!(find_failure("\"1s\"").is_none());
    }

    #[test]
    fn a_failing_storm_shrinks_and_prints_a_scenario_file() {
        let (reason, storm) = find_failure("null").expect("without repair some storm fails");
        assert!(reason.contains("never got it"), "{reason}");
        assert_eq!(storm.scenario().operations.as_ref().unwrap().len(), 1, "{storm:?}");
        assert!(storm.scenario().faults.len() <= 1, "{storm:?}");
        let output = format!("{storm:?}");
        let file = &output[output.find('{').unwrap()..];
        assert_eq!(read(of::<Gossip>(), "what is shown", file).unwrap().seed, storm.scenario().seed);
    }

    #[test]
    fn a_storm_that_only_the_property_fails_shrinks() {
        let config = ProptestConfig { max_shrink_iters: 5_000, ..config() };
        let storms = storms::<Gossip>(&scenario("\"1s\""));
        let result = TestRunner::new(config).run(&storms, |storm| {
            let requests =
                storm.scenario().operations.iter().flatten().filter(|op| op.node == NodeId(3)).count();
            prop_assert!(requests < 2, "n3 is asked {requests} times");
            Ok(())
        });

        let Err(TestError::Fail(_, storm)) = result else { panic!("n3 is asked again and again") };
        assert_eq!(storm.scenario().operations.as_ref().unwrap().len(), 2, "{storm:?}");
        assert_eq!((storm.scenario().faults.len(), storm.scenario().members().present_count()), (0, 1));
    }

    /// Panics on a rare path.
    /// It also checks that asking changes no random number, and that paths end with the storm.
    struct Fragile;

    impl Node for Fragile {
        type Workload = Echo;
        type Config = ();
        type Message = ();
        type Timer = ();
        type Durable = ();

        fn start(_: &(), (): (), ctx: &mut Context<'_, Self>) -> Self {
            ctx.set_timer((), Span::from_secs(3));
            Fragile
        }
        fn on_request(&mut self, Request::Echo { echo }: Request, call: Call, ctx: &mut Context<'_, Self>) {
            let before = ctx.rng().clone();
            _ = ctx.rare_path("harmless");
            assert!(before == *ctx.rng() && !ctx.rare_path("fatal"));
            ctx.reply(call, Response::EchoOk { echo });
        }
        fn on_message(&mut self, _: NodeId, (): (), _: &mut Context<'_, Self>) {}
        fn on_timer(&mut self, (): (), ctx: &mut Context<'_, Self>) {
            assert!(!ctx.rare_path("late"));
        }
    }

    #[test]
    fn storms_draw_rare_paths_and_shrink_to_the_one_that_matters() {
        let text = r#"{ "name": "x", "nodes": 2, "protocol": { "fragile": {} }, "nemesis": null,
            "workload": { "echo": { "time_limit": "2s" } } }"#;
        let result = TestRunner::new(config()).run(&storms::<Fragile>(text), |storm| {
            prop_assert_eq!(storm.run().verdict, Verdict::Pass);
            Ok(())
        });
        let Err(TestError::Fail(_, storm)) = result else { panic!("some storm takes the fatal path") };
        assert_eq!(storm.scenario().protocol.list_rare_paths().into_keys().collect::<Vec<_>>(), ["fatal"]);

        let others = text.replace("{}", r#"{ "@rare_paths": { "late": 1, "harmless": 1 } }"#);
        let summary = Storm::from_scenario::<Fragile>(&others).run();
        assert_eq!((summary.verdict, summary.warnings), (Verdict::Pass, Vec::new()));
    }
}
