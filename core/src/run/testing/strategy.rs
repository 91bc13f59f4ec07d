//! Random storms for property tests of your own node.
//! Failing storms are shrunk in the same way as by `rumormill shrink`.
//!
//! As proptest's "minimal failing input", a storm prints its verdict, its diagram and a test that repeats it,
//! and saves itself in `failures/`. If the judge reports a failure, the storm is shrunk immediately, to the
//! smallest one that fails for the same reason. If only your own property fails, proptest shrinks the storm
//! by testing the property again and again, up to its limit `max_shrink_iters`. Some hundreds of iterations
//! are needed.
//!
//! [`Storms::assert_pass_within`] is a whole test. For properties of your own, use the strategy in
//! `proptest!`:
//!
//! ```
//! # use rumormill_core as rumormill;
//! use proptest::prelude::*;
//! use rumormill::protocol::gossip::Gossip; // or a node of your own
//! use rumormill::strategy::storms;
//! use rumormill::workload::Verdict;
//!
//! const SCENARIO: &str = r#"{
//!     "name": "any-storm", "nodes": 5, "protocol": { "gossip": {} },
//!     "network": { "latency": { "exponential": { "mean": "20ms" } }, "loss": 0.1 },
//!     "workload": { "broadcast": { "rate": 10.0, "time_limit": "10s" } },
//!     "nemesis": { "kinds": ["partition", "crash", "pause"], "interval": "2s" }
//! }"#;
//!
//! proptest! {
//!     #![proptest_config(ProptestConfig::with_cases(5))]
//!     // #[test]
//!     fn every_storm_passes(storm in storms::<Gossip>(SCENARIO).with_walks()) {
//!         prop_assert_eq!(storm.run().verdict, Verdict::Pass);
//!     }
//! }
//! every_storm_passes();
//!
//! // Without assertions of your own, this does the same.
//! storms::<Gossip>(SCENARIO).assert_pass(5);
//! ```

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use proptest::prelude::RngExt as _;
use proptest::strategy::{NewTree, Strategy, ValueTree};
use proptest::test_runner::TestRunner;
use rumormill_node::internal::AmbientKind;

use super::cluster::or_panic;
use super::determinism::check_scenario;
use super::durable::assert_durable;
use super::notes::print_note;
use super::test_failure::{FailureMessage, describe_failure, describe_unknown, explain, type_in_code};
use crate::base::abandonment::has_abandoned_run;
use crate::base::text::printable;
use crate::base::thread_pool::lock;
use crate::node::Node;
use crate::run::execution::panics::QuietThread;
use crate::run::judging::Summary;
use crate::run::judging::rare_paths::rare_path_uses;
use crate::run::judging::summary::is_failure;
use crate::run::judging::warnings::groups::Addition;
use crate::run::search::explicit::{explicit, explicit_schedule};
use crate::run::search::plan::loads::find_open_settings;
use crate::run::search::plan::{Plan, mix};
use crate::run::search::protocol::{Protocol, of, read};
use crate::run::search::shrink::Shrinker;
use crate::run::search::shrink::search::shrink_in_test;
use crate::run::search::walks::{FailingWalk, OpenSettings, SMALL_BATCH_COUNT};
use crate::scenario::Scenario;
use crate::scenario::expect::Expect;
use crate::scenario::failure_text::{ScenarioText, VIEW};
use crate::scenario::variation::with_random_rare_paths;
use crate::workload::{FaultClass, Verdict, Workload};

pub(crate) mod allowance;
mod assertions;
pub(crate) mod batch;
mod cores;
pub(crate) mod host_failures;
pub(crate) mod hosts;
mod verdicts;
mod without_walks;

use allowance::Allowance;
pub use assertions::Budget;
use host_failures::ShrunkRun;
use hosts::FailingRun;
use verdicts::{Cases, JudgedCase, StormVerdict};
use without_walks::draw_without_walks;

/// The folder for storms that only a property of the user fails. It is hidden, because a retest does not know
/// that property, and would pass them.
const PROPERTY_FOLDER: &str = "failures/.property";

/// A proptest strategy that draws storms (runs with random load and faults) from a scenario. See [`storms`].
pub struct Storms {
    checks_determinism: bool,
    has_walks: bool,
    /// Whether the first storm prints what all of them leave out, because proptest does not say when a test
    /// ends.
    notes_omissions: bool,
    is_first_storm: AtomicBool,
    /// The scenario before its random choices are made.
    template: Storm,
    open: OpenSettings,
    survives: &'static [FaultClass],
    /// Only a test with walks has a plan, and counts its cases.
    plan: OnceLock<Plan>,
    cases: Mutex<Cases>,
    /// Draws a further run without faults for a case. Only tests of hosts have one.
    draw_faultless: Option<DrawFaultless>,
    first_case: batch::FirstCase,
}

/// Gets the usual scenario and a seed, and returns the run without faults that belongs to its case, if any.
type DrawFaultless = fn(&Scenario, u64) -> Option<Scenario>;

/// Returns a strategy that runs the scenario with random seeds, for nodes of type `N`. The load, the faults,
/// varied settings and rare paths differ in each case. The first storm and any failing storm are run twice.
/// The test panics if the two runs differ.
///
/// # Panics
/// If the text is not a valid scenario for the node.
/// The message contains the error with its position, as from `rumormill check`.
/// Also if its faults need a durable state for which the node has no method.
#[track_caller]
pub fn storms<N: Node<Workload: Workload>>(scenario: &str) -> Storms {
    let template = Storm::from_scenario::<N>(scenario);
    Storms {
        open: find_open_settings(scenario, &template.scenario),
        template,
        survives: N::Workload::SURVIVES,
        checks_determinism: true,
        has_walks: false,
        is_first_storm: AtomicBool::new(true),
        notes_omissions: true,
        plan: OnceLock::new(),
        cases: Mutex::default(),
        draw_faultless: None,
        first_case: batch::FirstCase::Whole,
    }
}

impl Storms {
    /// Turns off the extra runs that check whether the nodes are deterministic.
    #[must_use]
    pub fn once(self) -> Storms {
        Storms { checks_determinism: false, ..self }
    }

    /// Lets most cases search as a hunt does, which finds bugs that need several faults far sooner.
    ///
    /// Such a case makes dozens of *walks*: short runs with few requests, whose faults begin and end at
    /// the steps of nodes. Its storm is the first walk that the judge fails, or else the last one. Walks use
    /// only the kinds of faults of the scenario's nemesis. With the kind "long-outage", some last for
    /// minutes. If the scenario leaves out the interval, the time limit or the rate, a few first runs measure
    /// what suits the nodes. Bounds in `expect` do not apply, because they describe the scenario's own run.
    /// If the scenario rules out something that often finds bugs, the first case says so on stderr. The
    /// warnings of the runs follow there when the test ends.
    ///
    /// As in a hunt, a few storms without a verdict do not matter: the case draws another one. The test gets
    /// such a storm only if there are too many of them for a pass.
    ///
    /// The seeds in a file `proptest-regressions` draw other storms with this call than without it.
    #[must_use]
    pub fn with_walks(self) -> Storms {
        Storms { has_walks: true, ..self }
    }
}

impl fmt::Debug for Storms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "storms of {}", self.template.scenario.name)
    }
}

/// A scenario with all random choices written out.
///
/// `{:?}` prints its scenario file.
/// `{:#?}`, with which proptest reports a failure, runs the storm, explains it and saves it in `failures/`.
#[derive(Clone)]
pub struct Storm {
    /// Its rare paths may still be random, because only a run shows their names.
    scenario: Scenario,
    /// The same with these paths written out. Most properties never ask for it, which saves that run.
    with_listed_paths: OnceLock<Scenario>,
    protocol: &'static dyn Protocol,
    ambient: AmbientKind,
    node_type: fn() -> String,
    /// The verdict, if drawing the storm has shown it.
    verdict: Option<StormVerdict>,
    /// The scenario of which this is a smaller version, if any.
    shrunk_from: Option<Arc<Scenario>>,
}

impl Storm {
    /// Returns the storm of a scenario file with its own seed, such as one that a failing property has
    /// printed.
    ///
    /// # Panics
    /// If the text is not a valid scenario for the node.
    #[track_caller]
    pub fn from_scenario<N: Node<Workload: Workload>>(scenario: &str) -> Storm {
        let scenario = or_panic(read(of::<N>(), "the scenario", scenario));
        assert_durable(of::<N>(), &scenario);
        Storm {
            scenario,
            with_listed_paths: OnceLock::new(),
            protocol: of::<N>(),
            ambient: AmbientKind::of::<N>(),
            node_type: type_in_code::<N>,
            verdict: None,
            shrunk_from: None,
        }
    }

    /// Runs and judges the scenario. A panic of a node is not printed, but is the problem of the run.
    pub fn run(&self) -> Summary {
        let _quiet = QuietThread::begin();
        self.protocol.run(&self.scenario, None, None)
    }

    /// Returns the scenario. If its rare paths are random, the first call runs it to write them out.
    pub fn scenario(&self) -> &Scenario {
        if !self.scenario.protocol.draws_rare_paths() {
            return &self.scenario;
        }
        self.with_listed_paths.get_or_init(|| {
            let mut scenario = self.scenario.clone();
            scenario.protocol.fix_variation(scenario.seed, Some(rare_path_uses(&self.run())));
            scenario
        })
    }

    fn with_scenario(&self, scenario: Scenario) -> Storm {
        Storm { scenario, with_listed_paths: OnceLock::new(), verdict: None, shrunk_from: None, ..*self }
    }

    /// Runs a storm for which a test has failed, saves it, and returns the message of that test.
    fn describe(&self) -> FailureMessage {
        let Storm { protocol, node_type, .. } = *self;
        let scenario = self.scenario();
        if let Some(StormVerdict::TooFewVerdicts(count, cause)) = self.verdict {
            let explanation = format!("This test proves nothing: {}.\n\n", count.describe_excess(cause));
            let commands = describe_unknown(protocol, scenario);
            return FailureMessage { explanation, commands, test: None };
        }

        let summary = self.run();
        if is_failure(scenario, &summary) {
            let original = self.shrunk_from.as_deref().unwrap_or(scenario);
            return describe_failure(protocol, &node_type(), original, scenario, &summary);
        }
        self.describe_broken_property(&summary)
    }

    /// Saves a storm that only a property of the user fails, and returns the message of that test.
    fn describe_broken_property(&self, summary: &Summary) -> FailureMessage {
        let Storm { protocol, node_type, .. } = *self;
        let scenario = self.scenario();
        let file = ScenarioText::new(scenario.to_concise_json());
        let mut commands = file.save_in(PROPERTY_FOLDER, &[VIEW]);

        // If the original had no verdict, shrinking has probably removed all requests, and with them the
        // reason. So the message shows the original, too.
        if let Some(original) = self.shrunk_from.as_deref()
            && self.with_scenario(original.clone()).run().verdict == Verdict::Unknown
        {
            let advice = "`assert_pass` and `with_walks` tolerate a few such storms";
            let run = describe_unknown(protocol, original);
            commands += &format!("\nThe storm had no verdict before it was shrunk. {advice}.\n\n{run}");
        }

        let explanation = explain(protocol, scenario, summary);
        FailureMessage { explanation, commands, test: Some(file.property_test(&node_type())) }
    }
}

impl fmt::Debug for Storm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // proptest uses the plain form for every case if it caches results, and for a comment in its file of
        // failures.
        if f.alternate() {
            write!(f, "a storm.\n\n{}", self.describe())
        } else {
            write!(f, "a scenario:\n{}", self.scenario().to_concise_json())
        }
    }
}

impl Strategy for Storms {
    type Tree = StormTree;
    type Value = Storm;

    /// Draws the next storm. The first one is also run twice, to check that the nodes are deterministic.
    fn new_tree(&self, runner: &mut TestRunner) -> NewTree<Self> {
        let _quiet = QuietThread::begin();
        let is_first = self.is_first_storm.swap(false, Ordering::Relaxed);
        if is_first && self.notes_omissions {
            lock(&self.cases).unreported_name = Some(printable(&self.template.scenario.name));
        }

        let tree = if self.has_walks {
            let early_failure = if is_first { self.begin_search() } else { None };
            self.to_tree(early_failure.unwrap_or_else(|| self.draw_with_verdict(runner)))
        } else {
            let Storm { protocol, scenario, .. } = &self.template;
            let seeded = with_random_rare_paths(Scenario { seed: runner.rng().random(), ..scenario.clone() });
            self.to_unjudged_tree(&draw_without_walks(*protocol, seeded))
        };

        if is_first {
            self.assert_deterministic(&tree.original.scenario);
        }
        Ok(tree)
    }
}

impl Storms {
    /// Returns the plan. The first call measures the nodes.
    fn plan(&self) -> &Plan {
        self.plan.get_or_init(|| {
            let _quiet = QuietThread::begin();
            let Storm { protocol, scenario, .. } = &self.template;
            Plan::new(*protocol, &Scenario { expect: Expect::default(), ..scenario.clone() }, self.open)
        })
    }

    /// Runs and judges the case that the plan has for a seed.
    /// Unless that fails, a test of hosts may add a run without faults to it.
    fn run_case(&self, seed: u64) -> JudgedCase {
        let Storm { protocol, scenario, .. } = &self.template;
        let mut case = JudgedCase::run(*protocol, self.plan(), scenario, seed);
        if case.verdict == StormVerdict::Fails {
            return case;
        }

        if let Some(draw_faultless) = self.draw_faultless
            && let Some(faultless) = draw_faultless(scenario, seed)
        {
            case.add_extra_run(self.run_single(faultless));
        }
        case
    }

    /// Runs and judges a scenario that does not come from the plan. As for a walk, only its warnings about
    /// the nodes are kept.
    fn run_single(&self, scenario: Scenario) -> JudgedCase {
        let _quiet = QuietThread::begin();
        let summary = self.template.protocol.run_for(&scenario, &[]);
        JudgedCase::new(self.template.protocol, scenario, &summary, Addition::Walk)
    }

    /// Counts those of the runs that have measured the nodes which have failed or were forgiven something.
    /// Returns the first that ends the test.
    fn count_calibration_runs(&self) -> Option<JudgedCase> {
        for (scenario, summary) in &self.plan().counted_trials {
            let mut case =
                JudgedCase::new(self.template.protocol, scenario.clone(), summary, Addition::Faults(0));
            lock(&self.cases).add(&mut case);
            if case.ends_test() {
                return Some(case);
            }
        }
        None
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

        let has_walks = self.plan().explain_absence(mix::Strategy::Walks).is_none();
        if has_walks {
            for seed in 0..SMALL_BATCH_COUNT {
                let case = self.run_case(seed);
                if case.ends_test() {
                    return Some(case);
                }
            }
        }
        self.count_calibration_runs()
    }

    /// Draws and counts cases, and returns the first that ends the test.
    /// Otherwise it returns the first that has passed, as soon as enough of all cases so far have a verdict.
    fn draw_with_verdict(&self, runner: &mut TestRunner) -> JudgedCase {
        let mut passing = None;
        loop {
            let mut case = self.run_case(runner.rng().random());
            lock(&self.cases).add(&mut case);
            if case.ends_test() {
                return case;
            }

            if case.verdict == StormVerdict::Passes {
                passing.get_or_insert(case);
            }
            if lock(&self.cases).may_pass()
                && let Some(case) = passing
            {
                return case;
            }
        }
    }

    /// Lists what a test with walks leaves out, if anything.
    fn describe_omissions(&self) -> Option<String> {
        let mut facts = Vec::new();
        for omission in self.plan().list_omissions(self.survives) {
            facts.push(format!("{} ({})", omission.name(), omission.explain()));
        }
        if !self.template.scenario.expect.bounds.is_empty() {
            facts.push("the bounds in `expect` (use assert_seeds_pass)".to_owned());
        }
        if facts.is_empty() { None } else { Some(facts.join(" · ")) }
    }

    /// Runs a scenario twice, and panics if the events differ.
    /// If only the bytes differ, the first such warning is kept for the end of the test.
    fn assert_deterministic(&self, scenario: &Scenario) {
        if !self.checks_determinism {
            return;
        }

        let result = check_scenario(self.template.protocol, self.template.ambient, scenario);
        // A run that was cut short differs from any other.
        if has_abandoned_run() {
            return;
        }

        if let Some(warning) = or_panic(result) {
            lock(&self.cases).bytes_warning.get_or_insert(warning);
        }
    }

    /// Shrinks the case that ends a test for as long as the budget allows, saves it, and returns the message.
    fn shrink_within(&self, case: JudgedCase, allowance: Allowance) -> FailureMessage {
        let _quiet = QuietThread::begin();
        let keep_going = allowance.limit_shrinking();
        let StormTree { original, failing_walk, .. } = self.to_tree(case);
        if original.verdict != Some(StormVerdict::Fails) {
            return original.describe();
        }

        let run = FailingRun { scenario: original.scenario().clone(), walk: failing_walk };
        let shrunk = ShrunkRun::new(original.protocol, &run, &keep_going);
        if self.checks_determinism {
            let reported = shrunk.as_ref().map_or(&run.scenario, ShrunkRun::scenario);
            or_panic(check_scenario(original.protocol, original.ambient, reported));
        }

        match shrunk {
            Some(shrunk) => shrunk.describe(&(original.node_type)(), &keep_going),
            None => original.describe(),
        }
    }

    /// Returns the tree of a case that has been run, which keeps its verdict and its failing walk.
    fn to_tree(&self, case: JudgedCase) -> StormTree {
        let mut tree = self.to_unjudged_tree(&case.scenario);
        tree.original.verdict = Some(case.verdict);
        tree.failing_walk = case.failing_walk;
        tree
    }

    /// Returns the tree of a scenario, with its faults written out.
    fn to_unjudged_tree(&self, scenario: &Scenario) -> StormTree {
        let _quiet = QuietThread::begin();
        StormTree {
            original: self.template.with_scenario(explicit_schedule(self.template.protocol, scenario)),
            failing_walk: None,
            checks_determinism: self.checks_determinism,
            search: StormSearch::NotStarted,
        }
    }
}

/// A storm, and the search for a smaller one after it has failed.
#[doc(hidden)]
pub struct StormTree {
    checks_determinism: bool,
    original: Storm,
    failing_walk: Option<FailingWalk>,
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
    fn start_search(&self) -> StormSearch {
        let protocol = self.original.protocol;
        let scenario = self.original.scenario();
        let _quiet = QuietThread::begin();
        if self.checks_determinism {
            or_panic(check_scenario(protocol, self.original.ambient, scenario));
        }

        let shorter = self.failing_walk.as_ref().and_then(|walk| walk.shorten(protocol, &|| true));
        let failing = shorter.map_or_else(|| scenario.clone(), |shorter| explicit(protocol, &shorter));
        match shrink_in_test(protocol, failing, u64::MAX) {
            Some(shrunk) => StormSearch::ByJudge(Box::new(shrunk.scenario)),
            None => StormSearch::ByProperty(Box::new(Shrinker::for_protocol(protocol, scenario.clone()))),
        }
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
        Storm { shrunk_from, ..self.original.with_scenario(scenario.clone()) }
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
    use proptest::test_runner::{FileFailurePersistence, RngSeed, TestError, TestRunner};

    use super::*;
    use crate::base::id::NodeId;
    use crate::base::time::Span;
    use crate::node::{Call, Context};
    use crate::protocol::gossip::Gossip;
    use crate::workload::echo::{Echo, Request, Response};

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
        let text = r#"{ "name": "x", "nodes": 2, "protocol": { "fragile": {} }, "workload": { "echo": { "time_limit": "2s" } } }"#;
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

    const RELEASED: &str = r#"{
      "name": "any-storm", "nodes": 5, "protocol": { "gossip": { "anti_entropy": null } },
      "network": { "latency": { "exponential": { "mean": "20ms" } }, "loss": 0.1 },
      "workload": { "broadcast": { "rate": 5.0, "time_limit": "3s" } },
      "nemesis": { "kinds": ["partition", "crash", "pause"], "interval": "1s" }
    }"#;

    /// Version 4655519 saved a failure as proptest does.
    /// Its seed must draw the same storm in all later versions.
    #[test]
    fn a_saved_failure_of_a_released_version_is_drawn_again() {
        const FILE: &str =
            concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/released/4655519/files/node.proptest-regressions");
        let saved = std::fs::read_to_string(FILE).unwrap();
        let failure_persistence = Some(Box::new(FileFailurePersistence::Direct(FILE)) as Box<_>);
        let config = ProptestConfig { cases: 1, source_file: Some("x"), failure_persistence, ..config() };
        let scenarios = std::cell::RefCell::new(Vec::new());
        let result = TestRunner::new(config).run(&storms::<Gossip>(RELEASED), |storm| {
            scenarios.borrow_mut().push(storm.scenario().to_concise_json());
            Ok(())
        });

        let scenarios = scenarios.into_inner();
        assert!(result.is_ok() && scenarios.len() == 2, "the saved one, and one more: {scenarios:?}");
        assert!(saved.contains(&scenarios[0].trim_end().replace('\n', " ")), "{}", scenarios[0]);
    }
}
