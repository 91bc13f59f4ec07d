//! The property test of a scenario: draws storms, runs them within a budget, and shrinks one that fails.

use std::fmt;
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, OnceLock};

use rumormill_harness::abandonment::has_abandoned_run;
use rumormill_harness::allowance::Allowance;
use rumormill_harness::overflow_checks;
use rumormill_harness::panics::QuietThread;
use rumormill_harness::thread_pool::lock;

use super::assertions::shrink_and_describe;
use super::cluster::or_panic;
use super::examination::{Examination, ReportedFailure, limit_by_budget};
use super::test_failure::{FailureMessage, describe_unknown};
use rumormill_engine::base::text::printable;
use rumormill_engine::node::Node;
use rumormill_engine::run::judging::summary::is_failure;
use rumormill_engine::run::judging::warnings::groups::Addition;
use rumormill_engine::run::search::determinism::check_scenario;
use rumormill_engine::run::search::explicit::explicit_schedule;
use rumormill_engine::run::search::plan::Plan;
use rumormill_engine::run::search::plan::loads::find_open_settings;
use rumormill_engine::run::search::plan::variety::OpenCluster;
use rumormill_engine::run::search::protocol::of;
use rumormill_engine::run::search::reduction::FailingRun;
use rumormill_engine::run::search::retest::expect_pass;
use rumormill_engine::run::search::walks::OpenSettings;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::expect::Expect;
use rumormill_engine::workload::{FaultClass, Verdict, Workload};

mod assertions;
mod defaults;
pub mod further_failures;
#[cfg(feature = "proptest")]
mod properties;
mod storm;
pub mod test_search;
mod verdicts;
#[cfg(feature = "proptest")]
mod without_walks;

use defaults::{Defaults, NodeTraits, STEADY_NOTE};
#[cfg(feature = "proptest")]
pub use properties::StormTree;
pub use rumormill_harness::allowance::Budget;
pub use storm::Storm;
use verdicts::{Cases, JudgedCase, StormVerdict};

const OWN_RUN: &str =
    "in the scenario's own run, to which its bounds apply. Remove a bound that is out of date";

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
    /// The second number of nodes, if the scenario leaves that open.
    larger_count: Option<u32>,
    survives: Vec<FaultClass>,
    /// The scenario as it was written, if it has bounds. They apply only to that run.
    bounded: Option<Scenario>,
    /// Only a test with walks has a plan, and counts its cases.
    plan: OnceLock<Plan>,
    cases: Mutex<Cases>,
    /// Draws a further run for a case. Only tests of hosts have one.
    draw_further_run: Option<DrawFurtherRun>,
}

/// Gets the usual scenario and a seed, and returns the further run that belongs to its case, if any.
type DrawFurtherRun = fn(&Scenario, u64) -> Option<Scenario>;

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
    let document = or_panic(Document::parse("the scenario", scenario));
    let cluster = OpenCluster::find(of::<N>(), &document);
    let mut template = Storm::from_document::<N>(cluster.as_ref().map_or(&document, |open| &open.document));
    let open = find_open_settings(scenario, &template.scenario);
    let has_bounds = !expect_pass(&template.scenario.expect).bounds.is_empty();
    let bounded = has_bounds.then(|| template.scenario.clone());

    let traits = NodeTraits::of::<N>();
    template.defaults = Defaults::add_to(&mut template.scenario, scenario, template.protocol, &traits, open);
    Storms {
        open,
        larger_count: cluster.and_then(|open| open.larger_count),
        template,
        survives: traits.survives,
        bounded,
        checks_determinism: true,
        has_walks: false,
        is_first_storm: AtomicBool::new(true),
        notes_omissions: true,
        plan: OnceLock::new(),
        cases: Mutex::default(),
        draw_further_run: None,
    }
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

impl Storms {
    /// Returns the plan. The first call measures the nodes.
    fn plan(&self) -> &Plan {
        self.plan.get_or_init(|| {
            let _quiet = QuietThread::begin();
            let Storm { protocol, scenario, .. } = &self.template;
            let scenario = Scenario { expect: Expect::default(), ..scenario.clone() };
            Plan::new(*protocol, &scenario, self.open).with_larger_count(self.larger_count)
        })
    }

    /// Makes the scenario's own run if that has bounds. The error is the message with which the test fails.
    fn check_bounds(&self) -> Result<(), String> {
        let Some(scenario) = &self.bounded else { return Ok(()) };
        let Storm { protocol, node_type, .. } = self.template;
        let _quiet = QuietThread::begin();

        let summary = protocol.run_without_digest(scenario);
        if summary.verdict == Verdict::Unknown {
            let run = describe_unknown(protocol, scenario);
            return Err(format!(
                "The bounds in `expect` cannot be checked in the scenario's own run:\n{run}"
            ));
        }
        if is_failure(scenario, &summary) {
            let message = shrink_and_describe(protocol, &node_type(), scenario, summary);
            return Err(message.with_row("found", OWN_RUN).to_string());
        }
        Ok(())
    }

    /// Runs and judges the case that the plan has for a seed.
    /// Unless that fails, it adds the further runs of the plan, and that of a test of hosts.
    fn run_case(&self, seed: u64) -> JudgedCase {
        self.run_case_with(seed, |run| Some(self.run_single(run)))
    }

    /// Like [`run_case`](Storms::run_case). `run_focused` makes a further run of the plan, or abandons it.
    fn run_case_with(&self, seed: u64, run_focused: impl Fn(Scenario) -> Option<JudgedCase>) -> JudgedCase {
        let Storm { protocol, scenario, .. } = &self.template;
        let mut case = JudgedCase::run(*protocol, self.plan(), scenario, seed);
        if case.verdict == StormVerdict::Fails {
            return case;
        }

        if let Some(run) = self.draw_further_run.and_then(|draw| draw(scenario, seed)) {
            case.add_extra_run(self.run_single(run));
        }
        for run in self.plan().list_focused_runs(seed) {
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
        let Storm { protocol, scenario: given, .. } = &self.template;
        let summary = protocol.run_for(&scenario, &[]);
        let mut case = JudgedCase::new(*protocol, scenario, &summary, Addition::Walk);
        case.forgive_loss_to_wipes(*protocol, given, &summary);
        case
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

    /// Lists what a test with walks leaves out, if anything.
    fn describe_omissions(&self) -> Option<String> {
        let mut facts = Vec::new();
        for omission in self.plan().list_omissions(&self.survives) {
            facts.push(format!("{} ({})", omission.name(), omission.explain()));
        }
        if !self.template.protocol.has_overflow_checks() {
            facts.push(overflow_checks::describe_omission());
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

    /// Saves and shrinks a run for as long as the budget allows, and returns its report.
    /// Returns `None` if it does not fail again.
    ///
    /// # Panics
    /// If the nodes are not deterministic.
    fn report(&self, failing: &FailingRun, allowance: Allowance) -> Option<ReportedFailure> {
        let Storm { protocol, node_type, defaults, .. } = self.template;
        let _quiet = QuietThread::begin();

        let name = printable(&self.template.scenario.name);
        let title = format!("`{name}` with the seed {}", failing.scenario.seed);
        let limit = limit_by_budget(allowance);
        let Some(examination) = Examination::new(protocol, failing, Some(&title), &limit) else {
            self.assert_deterministic(&failing.scenario);
            return None;
        };

        let smallest = examination.reduction.scenario().clone();
        self.assert_deterministic(&smallest);

        let known = examination.to_known();
        let mut message = defaults.explain(examination.describe(&node_type(), &limit), &smallest);
        if self.needs_steady_latency(&failing.scenario) {
            message = message.with_row("note", STEADY_NOTE);
        }
        Some(ReportedFailure { report: FailureMessage { test: None, ..message }.to_string(), known })
    }

    /// Returns whether the search has replaced the latency of a failing run, which passes with the given one.
    fn needs_steady_latency(&self, failing: &Scenario) -> bool {
        let mut given = failing.clone();
        given.network.latency = self.template.scenario.network.latency;
        given.network.latency != failing.network.latency
            && self.template.protocol.run_without_digest(&given).verdict != Verdict::Fail
    }

    /// Returns the storm of a scenario, with its faults written out.
    fn to_storm(&self, scenario: &Scenario, verdict: Option<StormVerdict>) -> Storm {
        let _quiet = QuietThread::begin();
        Storm { verdict, ..self.template.with_scenario(explicit_schedule(self.template.protocol, scenario)) }
    }
}
