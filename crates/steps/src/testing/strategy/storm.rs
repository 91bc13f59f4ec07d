//! One drawn run of a property test, and the message of a test that fails with it.
//! It does not know how it was drawn or shrunk.

use std::fmt;
use std::sync::{Arc, OnceLock};

use rumormill_engine::node::Node;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::test_source::to_property_test;
use rumormill_engine::workload::{Verdict, Workload};
use rumormill_harness::failure_file::{FailureFile, VIEW};
use rumormill_harness::panics::QuietThread;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_search::judging::Summary;
use rumormill_search::judging::rare_paths::rare_path_uses;
use rumormill_search::judging::summary::is_failure;
use rumormill_search::protocol::{Protocol, of, read_file};

use crate::testing::cluster::or_panic;
use crate::testing::durable::assert_durable;
use crate::testing::replay::save_for_replay;
use crate::testing::search::verdicts::StormVerdict;
use crate::testing::test_failure::{
    FailureMessage, describe_failure, describe_unknown, explain, type_in_code,
};
use crate::testing::unshrunk_file::UnshrunkFile;

/// The folder for storms that only a property of the user fails. It is hidden, because a retest does not know
/// that property, and would pass them.
const PROPERTY_FOLDER: &str = "failures/.property";

const NEMESIS_NOTE: &str = r#"the scenario has no `nemesis`, so the test has chosen its faults. If the nodes need not survive them, list those that they must, or write "nemesis": null"#;

/// A scenario with all random choices written out.
///
/// `{:?}` prints its scenario file.
/// `{:#?}`, with which proptest reports a failure, runs the storm, explains it and saves it below
/// `failures/`.
#[derive(Clone)]
pub struct Storm {
    /// Its rare paths may still be random, because only a run shows their names.
    pub(super) scenario: Scenario,
    /// The same with these paths written out. Most properties never ask for it, which saves that run.
    pub(super) with_listed_paths: OnceLock<Scenario>,
    pub(super) protocol: &'static dyn Protocol,
    pub(super) ambient: AmbientKind,
    pub(super) node_type: fn() -> String,
    /// The verdict, if drawing the storm has shown it.
    pub(super) verdict: Option<StormVerdict>,
    /// The scenario of which this is a smaller version, if any.
    pub(super) shrunk_from: Option<Arc<Scenario>>,
    /// The file of that scenario, which this one replaces once it is saved.
    pub(super) unshrunk_file: Option<Arc<UnshrunkFile>>,
    /// Whether the test has chosen the faults, because its scenario has no nemesis.
    pub(super) has_default_nemesis: bool,
}

impl Storm {
    /// Returns the storm of a scenario file with its own seed, such as one that a failing property has
    /// printed.
    ///
    /// # Panics
    /// If the text is not a valid scenario for the node.
    #[track_caller]
    pub fn from_scenario<N: Node<Workload: Workload>>(scenario: &str) -> Storm {
        Storm::from_document::<N>(&or_panic(Document::parse("the scenario", scenario)))
    }

    #[track_caller]
    pub(super) fn from_document<N: Node<Workload: Workload>>(document: &Document) -> Storm {
        let scenario = or_panic(read_file(of::<N>(), document)).scenario;
        assert_durable(of::<N>(), &scenario);
        Storm {
            scenario,
            with_listed_paths: OnceLock::new(),
            protocol: of::<N>(),
            ambient: AmbientKind::of::<N>(),
            node_type: type_in_code::<N>,
            verdict: None,
            shrunk_from: None,
            unshrunk_file: None,
            has_default_nemesis: false,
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

    pub(super) fn with_scenario(&self, scenario: Scenario) -> Storm {
        Storm {
            scenario,
            with_listed_paths: OnceLock::new(),
            verdict: None,
            shrunk_from: None,
            unshrunk_file: None,
            ..*self
        }
    }

    /// Runs a storm for which a test has failed, saves it, and returns the message of that test.
    pub(super) fn describe(&self) -> FailureMessage {
        let Storm { protocol, node_type, .. } = *self;
        let scenario = self.scenario();
        if let Some(StormVerdict::TooFewVerdicts(count, cause)) = self.verdict {
            let explanation = format!("This test proves nothing: {}.\n\n", count.describe_excess(cause));
            let commands = describe_unknown(protocol, scenario);
            return FailureMessage { explanation, commands, test: None };
        }

        let summary = self.run();
        let message = if is_failure(scenario, &summary) {
            let original = self.shrunk_from.as_deref().unwrap_or(scenario);
            describe_failure(protocol, &node_type(), original, scenario, &summary)
        } else {
            self.describe_broken_property(&summary)
        };

        if let Some(file) = &self.unshrunk_file {
            file.remove();
        }
        self.explain_nemesis(message, scenario)
    }

    /// Adds a row to the message of a failure that faults of the test's choice may have caused.
    pub(super) fn explain_nemesis(&self, message: FailureMessage, failing: &Scenario) -> FailureMessage {
        let has_faults = !failing.faults.is_empty() || !failing.deviations.is_empty();
        if self.has_default_nemesis && has_faults { message.with_row("note", NEMESIS_NOTE) } else { message }
    }

    /// Saves a storm that only a property of the user fails, and returns the message of that test.
    fn describe_broken_property(&self, summary: &Summary) -> FailureMessage {
        let Storm { protocol, node_type, .. } = *self;
        let scenario = self.scenario();
        let file = FailureFile::new(scenario.to_concise_json());
        let mut commands = file.save_in(PROPERTY_FOLDER, &[VIEW]) + &save_for_replay(protocol, scenario);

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
        FailureMessage { explanation, commands, test: Some(to_property_test(&file, &node_type())) }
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
