//! Random storms for property tests of your own node. Failing storms are shrunk in the same way as by `rumormill shrink`.
//!
//! Requires the feature `proptest`. The `Debug` output of a storm is a scenario file, so you can save and replay proptest's "minimal failing
//! input". If the judge reports a failure, the storm is shrunk immediately, to the smallest one that fails for the same reason. If only your
//! own property fails, proptest shrinks the storm by testing the property again and again, up to its limit `max_shrink_iters`. Some hundreds
//! of iterations are needed.
//!
//! ```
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
//!     #![proptest_config(ProptestConfig::with_cases(20))]
//!     // #[test]
//!     fn every_storm_passes(storm in storms::<Gossip>(SCENARIO)) {
//!         let ran = storm.run();
//!         prop_assert_eq!(ran.verdict, Verdict::Pass, "{:?}", ran.problems);
//!     }
//! }
//! every_storm_passes();
//! ```

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};

use proptest::prelude::RngExt as _;
use proptest::strategy::{NewTree, Strategy, ValueTree};
use proptest::test_runner::TestRunner;

use crate::node::Node;
use crate::run::cluster::{or_panic, type_name};
use crate::run::determinism::{check_scenario, replay_hint};
use crate::run::shrink::Shrinker;
use crate::run::shrink::search::shrink_in_test;
use crate::run::{Protocol, Summary, explicit, of, read};
use crate::scenario::Scenario;
use crate::workload::Workload;

/// A proptest strategy that draws storms (runs with random load and faults) from a scenario. See [`storms`].
pub struct Storms {
    checks_determinism: bool,
    is_first_storm: AtomicBool,
    /// The scenario before its random choices are made.
    template: Storm,
}

/// Returns a strategy that runs the scenario with random seeds, for nodes of type `N`. The load, the faults of the nemesis and random
/// partitions differ in each case. The first storm and any failing storm are run twice. The test panics if the two runs differ.
///
/// # Panics
/// If the text is not a valid scenario for the node. The message contains the error with its position, as from `rumormill check`.
#[track_caller]
pub fn storms<N: Node<Workload: Workload>>(scenario: &str) -> Storms {
    let protocol = of::<N>();
    let scenario = or_panic(read(protocol, "the scenario", scenario));
    let template = Storm { scenario, protocol, node_type: type_name::<N>() };
    Storms { template, checks_determinism: true, is_first_storm: AtomicBool::new(true) }
}

impl Storms {
    /// Turns off the extra runs that check whether the nodes are deterministic.
    #[must_use]
    pub fn once(self) -> Storms {
        Storms { checks_determinism: false, ..self }
    }
}

impl fmt::Debug for Storms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "storms of {}", self.template.scenario.name)
    }
}

/// A scenario with all random choices written out. Its `Debug` output is a scenario file.
#[derive(Clone)]
pub struct Storm {
    scenario: Scenario,
    protocol: &'static dyn Protocol,
    node_type: &'static str,
}

impl Storm {
    /// Runs and judges the scenario.
    pub fn run(&self) -> Summary {
        self.protocol.run(&self.scenario, None, None)
    }

    /// Returns the scenario.
    pub fn scenario(&self) -> &Scenario {
        &self.scenario
    }
}

impl fmt::Debug for Storm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hint = replay_hint(self.node_type, "storm.json");
        write!(f, "a scenario. {hint}\n{}", self.scenario.to_concise_json())
    }
}

impl Strategy for Storms {
    type Tree = StormTree;
    type Value = Storm;

    fn new_tree(&self, runner: &mut TestRunner) -> NewTree<Self> {
        let Storms { template, checks_determinism, is_first_storm } = self;
        let scenario = Scenario { seed: runner.rng().random(), ..template.scenario.clone() };
        let original = Storm { scenario: explicit(template.protocol, &scenario), ..*template };
        if *checks_determinism && is_first_storm.swap(false, Ordering::Relaxed) {
            or_panic(check_scenario(original.protocol, &original.scenario));
        }
        Ok(StormTree { original, checks_determinism: *checks_determinism, search: StormSearch::NotStarted })
    }
}

/// A storm, and the search for a smaller one after it has failed.
#[doc(hidden)]
pub struct StormTree {
    checks_determinism: bool,
    original: Storm,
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
    /// Begins to shrink a storm for which the test has failed. If the workload's judge fails the storm too, it is shrunk completely here.
    /// Otherwise only the test can tell whether a candidate fails, so proptest must drive the search.
    fn start_search(&self) -> StormSearch {
        let Storm { protocol, ref scenario, .. } = self.original;
        if self.checks_determinism {
            or_panic(check_scenario(protocol, scenario));
        }
        match shrink_in_test(protocol, scenario.clone(), u64::MAX) {
            Some(shrunk) => StormSearch::ByJudge(Box::new(shrunk.scenario)),
            None => StormSearch::ByProperty(Box::new(Shrinker::new(scenario.clone()))),
        }
    }
}

impl ValueTree for StormTree {
    type Value = Storm;

    fn current(&self) -> Storm {
        let scenario = match &self.search {
            StormSearch::NotStarted => &self.original.scenario,
            StormSearch::ByJudge(smallest) => smallest,
            StormSearch::ByProperty(shrinker) => shrinker.candidate().unwrap_or_else(|| shrinker.smallest()),
        };
        Storm { scenario: scenario.clone(), ..self.original }
    }

    /// Called when the property fails for the current storm.
    fn simplify(&mut self) -> bool {
        match &mut self.search {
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
            // The shrunk storm fails the judge but satisfies the property. Shrink the original again, guided by the property.
            StormSearch::ByJudge(_) => {
                self.search =
                    StormSearch::ByProperty(Box::new(Shrinker::new(self.original.scenario.clone())));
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
    use crate::protocol::gossip::Gossip;
    use crate::workload::Verdict;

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

    const RELEASED: &str = r#"{
      "name": "any-storm", "nodes": 5, "protocol": { "gossip": { "anti_entropy": null } },
      "network": { "latency": { "exponential": { "mean": "20ms" } }, "loss": 0.1 },
      "workload": { "broadcast": { "rate": 5.0, "time_limit": "3s" } },
      "nemesis": { "kinds": ["partition", "crash", "pause"], "interval": "1s" }
    }"#;

    /// Version 4655519 saved a failure as proptest does. Its seed must draw the same storm in all later versions.
    #[test]
    fn a_saved_failure_of_a_released_version_is_drawn_again() {
        const FILE: &str =
            concat!(env!("CARGO_MANIFEST_DIR"), "/../released/4655519/files/node.proptest-regressions");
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
