//! The property test of a scenario: a short way to make a test, and a strategy of proptest.

use std::fmt;
use std::sync::atomic::AtomicBool;

use rumormill_engine::base::text::{format_count, printable};
use rumormill_engine::node::Node;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::workload::{FaultClass, Workload};
use rumormill_harness::allowance::Allowance;
use rumormill_harness::output::print_note;
use rumormill_harness::overflow_checks;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::thread_pool::lock;
use rumormill_search::explicit::explicit_schedule;
use rumormill_search::plan::loads::find_open_settings;
use rumormill_search::plan::variety::{OpenCluster, describe_clusters};
use rumormill_search::protocol::of;
use rumormill_search::reduction::{FailingRun, StageLimit};

use super::cluster::or_panic;
use super::driver::{Conclusion, Pass, TestError, TestKind, check};
use super::examination::{Examination, ReportedFailure};
use super::search::Search;
use super::search::verdicts::StormVerdict;
use super::test_failure::{FailureMessage, describe_unknown};
use crate::session::Session;

mod defaults;
#[cfg(feature = "proptest")]
mod properties;
mod storm;

use defaults::{NodeTraits, choose_nemesis};
#[cfg(feature = "proptest")]
pub use properties::StormTree;
pub use rumormill_harness::allowance::Budget;
pub use storm::Storm;

/// A proptest strategy that draws storms (runs with random load and faults) from a scenario. See [`storms`].
pub struct Storms {
    search: Search<'static>,
    /// A storm with the given scenario.
    template: Storm,
    survives: Vec<FaultClass>,
    has_walks: bool,
    /// Whether the first storm prints what all of them leave out, because proptest does not say when a test
    /// ends.
    notes_omissions: bool,
    is_first_storm: AtomicBool,
}

/// Returns a strategy that runs the scenario with random seeds, for nodes of type `N`. The load, the faults,
/// varied settings and rare paths differ in each case. The first storm and any failing storm are run twice.
/// The test panics if the two runs differ.
///
/// Without the key `nemesis`, the storms have all faults that apply to the nodes. A node that stores nothing
/// is not restarted, and `"nemesis": null` turns all random faults off. The updates of `convergence` have up
/// to 4,096 different values, unless the scenario sets `load_ranges.key_count`. If it has bounds in `expect`,
/// the test begins with the scenario's own run, to which they apply.
///
/// A scenario that names no node may leave out `nodes`. A search then tries three and five, or more if it
/// `tolerates` the loss of several.
///
/// # Panics
/// If the text is not a valid scenario for the node.
/// The message contains the error with its position, as from `rumormill check`.
/// Also if its faults need a durable state for which the node has no method.
#[track_caller]
pub fn storms<N: Node<Workload: Workload>>(scenario: &str) -> Storms {
    let written = or_panic(Document::parse("the scenario", scenario));
    let cluster = OpenCluster::find(of::<N>(), &written);
    let template = Storm::from_document::<N>(cluster.as_ref().map_or(&written, |open| &open.document));
    Storms::new(template, &written, cluster.and_then(|open| open.larger_count), NodeTraits::of::<N>())
}

impl Storms {
    fn new(mut template: Storm, written: &Document, larger_count: Option<u32>, traits: NodeTraits) -> Storms {
        let open = find_open_settings(written, &template.scenario);
        let mut search = Search::new(template.protocol, template.scenario.clone(), open);
        search.larger_count = larger_count;
        search.determinism_check = Some(template.ambient);

        template.has_default_nemesis = written.root().child("nemesis").is_none();
        if template.has_default_nemesis {
            search.given.nemesis = choose_nemesis(template.protocol, &search.given, &traits, open);
        }
        Storms {
            search,
            template,
            survives: traits.survives,
            has_walks: false,
            notes_omissions: true,
            is_first_storm: AtomicBool::new(true),
        }
    }

    /// Turns off the extra runs that check whether the nodes are deterministic.
    #[must_use]
    pub fn once(mut self) -> Storms {
        self.search.determinism_check = None;
        self
    }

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
    /// one of its saved failures or a copy, it repeats that run on its own thread, stops a debugger before
    /// that event, and fails. Otherwise it is skipped with a note.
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
        if let Some(note) = or_panic(check(&ScenarioTest(&self), &self.search, budget)) {
            print_note(&note);
        }
    }

    /// Says what a test that has passed has tried and left out.
    fn to_pass(&self) -> Pass {
        let cases = lock(&self.search.cases);
        let mut tried = format!("passed {}", format_count(cases.tally.runs, "case"));
        tried += &format!(" with {}", format_count(cases.walk_count, "short run"));
        tried += &format!(" on {}", describe_clusters(&self.search.given, self.search.larger_count));
        if cases.tally.unknown > 0 {
            tried += &format!(", but {} had no verdict", format_count(cases.tally.unknown, "case"));
        }
        Pass { tried, untried: self.describe_omissions(), ..Pass::default() }
    }

    /// Lists what a test with walks leaves out, if anything.
    fn describe_omissions(&self) -> Option<String> {
        let mut facts = Vec::new();
        for omission in self.search.plan().list_omissions(&self.survives) {
            facts.push(format!("{} ({})", omission.name(), omission.explain()));
        }
        if !self.template.protocol.has_overflow_checks() {
            facts.push(overflow_checks::describe_omission());
        }
        if facts.is_empty() { None } else { Some(facts.join(" · ")) }
    }

    /// Returns the storm of a scenario, with its faults written out.
    fn to_storm(&self, scenario: &Scenario, verdict: Option<StormVerdict>) -> Storm {
        let _quiet = QuietThread::begin();
        Storm { verdict, ..self.template.with_scenario(explicit_schedule(self.template.protocol, scenario)) }
    }
}

impl fmt::Debug for Storms {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "storms of {}", self.template.scenario.name)
    }
}

/// Storms as the driver sees them. Their failures are whole scenarios, with settings that may differ from
/// those of the test, so `assert_all_fixed` retests them.
struct ScenarioTest<'a>(&'a Storms);

impl TestKind for ScenarioTest<'_> {
    type Error = TestError;

    fn session(&self) -> Option<&dyn Session> {
        None
    }

    fn choose_cycle(&self) -> Option<u32> {
        None
    }

    fn to_title(&self, failing: &Scenario) -> String {
        format!("`{}` with the seed {}", printable(&failing.name), failing.seed)
    }

    fn report(
        &self,
        _: &Search<'_>,
        examination: Examination<'_>,
        limit: StageLimit<'_>,
    ) -> Result<ReportedFailure, TestError> {
        let template = &self.0.template;
        let smallest = examination.reduction.scenario().clone();
        let known = examination.to_known();
        let message =
            template.explain_nemesis(examination.describe(&(template.node_type)(), limit), &smallest);
        Ok(ReportedFailure { report: FailureMessage { test: None, ..message }.to_string(), known })
    }

    fn explain_lost_failure(&self, failing: &FailingRun) -> TestError {
        let message = self.0.to_storm(&failing.scenario, Some(StormVerdict::Fails)).describe();
        TestError::Failures(vec![FailureMessage { test: None, ..message }.to_string()])
    }

    fn explain_unknown(&self, search: &Search<'_>, scenario: &Scenario, excess: &str) -> TestError {
        let run = describe_unknown(search.protocol, self.0.to_storm(scenario, None).scenario());
        TestError::Failures(vec![format!("This test proves nothing: {excess}.\n\n{run}")])
    }

    fn conclude(&self, _: &Search<'_>, _: Allowance) -> Result<Conclusion, TestError> {
        Ok(Conclusion::Pass(self.0.to_pass()))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rumormill_engine::protocol::gossip::Gossip;

    use super::*;
    use crate::testing::driver::describe_pass;

    fn describe(storms: &Storms) -> String {
        describe_pass(&storms.search, &storms.to_pass(), Default::default())
    }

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
                    .search
                    .run_seeds(700, Allowance::start_exactly(Budget::Cases(6)), jobs)
                    .map(|case| case.scenario.to_concise_json());
                let cases = lock(&storms.search.cases);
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
            storms.search.warn_if_abandoned(Allowance::start_exactly(budget), || {
                std::thread::sleep(duration);
                None::<()>
            });
            describe(&storms)
        };

        assert!(!abandon_after(Budget::Seconds(100_000), Duration::ZERO).contains("abandoned"));
        let line = abandon_after(Budget::Seconds(0), Duration::from_secs(1));
        assert!(line.contains("warning: a case took most of the budget, and was abandoned"), "{line}");
    }

    #[test]
    fn a_test_without_time_still_makes_the_least_runs_and_says_what_they_have_tested() {
        let storms = to_storms("\"1s\"");
        assert!(storms.search.run_seeds(0, Allowance::start_exactly(Budget::Seconds(0)), 2).is_none());
        assert!(lock(&storms.search.cases).walk_count >= 40);

        let note = describe(&storms);
        let lines: Vec<_> = note.lines().collect();
        assert!(
            lines[0].contains("does not try skew (add to nemesis.kinds); its longest run had "),
            "{note}"
        );
        assert!(
            lines[1].starts_with("successful requests: broadcast ") && lines[1].contains(" % of "),
            "{note}"
        );
        assert!(lines[2].starts_with("faults: ") && !lines[2].ends_with("none"), "{note}");
    }

    #[test]
    fn a_pass_names_the_nodes_and_a_fixed_latency() {
        let describe_with = |keys: &str| {
            let rest = r#""name": "x", "protocol": { "gossip": {} }, "workload": { "broadcast": {} }"#;
            describe(&storms::<Gossip>(&format!("{{ {keys} {rest} }}")))
        };

        for (keys, words) in [
            ("", "on 3 or 5 nodes without latency"),
            (r#""tolerates": 2,"#, "on 5 or 7 nodes without"),
            (r#""nodes": 2, "network": { "latency": "20ms" },"#, "on 2 nodes with a constant latency of 20"),
        ] {
            let note = describe_with(keys);
            assert!(note.contains(words), "{note}");
        }
    }

    #[test]
    fn a_test_without_time_still_finds_a_shallow_bug() {
        assert!(
            to_storms("null").search.run_seeds(0, Allowance::start_exactly(Budget::Seconds(0)), 2).is_some()
        );
    }
}
