//! The interface through which commands run a node type.
//! It has no type parameters, so commands are compiled only once.

use rumormill_engine::base::rng::Reseed;
use rumormill_engine::base::value::Value;
use rumormill_engine::scenario::document::{Document, ScenarioError};
use rumormill_engine::scenario::file::ScenarioFile;
use rumormill_engine::scenario::{Choice, ExplicitOperation, Scenario};
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::step::Clients;
use rumormill_engine::sim::{Observer, WhenBusy};
use rumormill_engine::watch::lost_values::LostValueTraces;
use rumormill_node::node::roles::layout::RoleLayout;

use crate::explicit::with_fired_faults;
use crate::judging::Summary;

pub mod missing_durable;
pub mod options;
pub(crate) mod repeated_runs;
pub mod role_names;
pub mod snapshot_cache;
mod typed;
pub mod warm_up;
pub mod wrapped;

pub use missing_durable::MissingDurable;
use options::{Detail, RunOptions};
pub use repeated_runs::{Judgement, RepeatedRuns, SnapshotUnsupported, no_disk_left};
pub use typed::of;

/// What runs in a scenario: nodes in Rust, those of a test, or programs. It owns all that its runs need.
///
/// These methods are not promised to users, who see only those of [`Protocol`]. All except the first panic if
/// the subject has not checked the scenario.
pub trait Subject: Send + Sync {
    /// Validates the settings of the protocol and the workload. Returns a runnable scenario with all defaults
    /// and with the subject's [`Traits`](rumormill_engine::scenario::traits::Traits), or else the first
    /// invalid value.
    fn in_full(&self, scenario: &Scenario, document: &Document) -> Result<Scenario, ScenarioError>;

    /// Returns the operations and faults that are generated from the scenario's seed.
    fn drawn(&self, scenario: &Scenario) -> DrawnSchedule;

    /// Prepares the scenario for reruns with different deviations.
    fn trials<'a>(&'a self, scenario: &'a Scenario) -> Box<dyn RepeatedRuns + 'a>;

    /// Returns the roles of the nodes with these settings. `None` if there are none, or if the settings are
    /// invalid.
    fn role_layout(&self, _protocol: &Choice) -> Option<RoleLayout> {
        None
    }

    /// Returns the [keys](rumormill_engine::workload::Workload::keys) of a request. Empty if the workload has
    /// none.
    fn keys_of(&self, _operation: &ExplicitOperation) -> Vec<Value> {
        Vec::new()
    }

    /// Returns the scenario with all that only the commands of a system file can draw, or `None` if there is
    /// no such file.
    fn resolve(&self, _scenario: &Scenario) -> Option<Scenario> {
        None
    }

    /// Returns whether an arithmetic overflow of the nodes is a panic.
    fn has_overflow_checks(&self) -> bool {
        true
    }

    /// Returns the full name of the type of the nodes, if they are in Rust.
    fn node_type_name(&self) -> &'static str {
        ""
    }

    /// Announces that the next observed run of the scenario will be compared with an earlier run, so it must
    /// share nothing with that.
    fn announce_comparison(&self, _scenario: &Scenario) {}

    /// Returns whether its runs can have an [order](rumormill_engine::sim::order).
    fn takes_order(&self) -> bool {
        false
    }

    /// Returns where its clients are, which decides what the steps of a request are.
    fn locate_clients(&self) -> Clients {
        Clients::Simulated
    }
}

/// A type-erased node type, together with the workload that it serves.
///
/// [`of`] returns the protocol for any [`Node`](rumormill_engine::node::Node).
pub trait Protocol: Subject {
    /// Runs and judges the scenario. Every other way to run it calls this method.
    ///
    /// # Panics
    /// If the scenario was not checked for this protocol, as [`read`] does.
    fn run_with(&self, scenario: &Scenario, options: RunOptions<'_>) -> Summary;

    /// Returns the nodes of a scenario that have a durable state, but no method that returns it.
    /// To find out, it starts one node of each role outside any run.
    ///
    /// # Panics
    /// As [`run_with`](Protocol::run_with) does.
    fn find_missing_durable(&self, _scenario: &Scenario) -> Vec<MissingDurable> {
        Vec::new()
    }

    /// Returns whether the nodes are async ones, whose byte streams can have the faults of TCP.
    fn has_streams(&self) -> bool {
        false
    }

    /// Returns whether the nodes are in Rust, and any of them has files.
    fn has_files(&self) -> bool {
        false
    }

    /// Returns the command-line arguments that are needed in addition to the scenario to repeat a run with
    /// the same nodes.
    fn arguments(&self) -> &str {
        ""
    }
}

impl dyn Protocol + '_ {
    /// Runs and judges the scenario. With `reseed`, random decisions from a given time on use another seed.
    /// All events of the run are reported to the observer.
    ///
    /// # Panics
    /// As [`run_with`](Protocol::run_with) does.
    pub fn run(
        &self,
        scenario: &Scenario,
        reseed: Option<Reseed>,
        observer: Option<&mut dyn Observer>,
    ) -> Summary {
        self.run_with(scenario, RunOptions::new(reseed, observer))
    }

    /// Runs and judges the scenario, but may omit the digest, which is then `Digest::NONE`. That is faster,
    /// because no event is hashed.
    ///
    /// # Panics
    /// As [`run_with`](Protocol::run_with) does.
    pub fn run_without_digest(&self, scenario: &Scenario) -> Summary {
        self.run_with(scenario, RunOptions::default().with_detail(Detail::NoDigest))
    }

    /// Like [`run_without_digest`](Self::run_without_digest), but may omit the checks of recovery and order.
    /// So a run that does not fail here may still fail in them.
    pub(crate) fn run_until_final_requests(&self, scenario: &Scenario) -> Summary {
        self.run_with(scenario, RunOptions::default().with_detail(Detail::UntilFinalRequests))
    }

    /// Runs and judges the scenario, but computes only the strict verdict, the problems, the warnings, the
    /// counters and the named figures. The rest of the summary may be missing or wrong.
    ///
    /// # Panics
    /// As [`run_with`](Protocol::run_with) does.
    pub fn run_for(&self, scenario: &Scenario, figures: &[&str]) -> Summary {
        self.run_with(scenario, RunOptions::default().with_detail(Detail::Figures(figures)))
    }
}

/// The operations and faults of a run, with all random choices resolved.
#[derive(Clone, Debug)]
pub struct DrawnSchedule {
    /// Requests of clients during the load.
    pub operations: Vec<ExplicitOperation>,
    /// All faults: first those of the file, then those of the nemesis.
    pub faults: Vec<Fault>,
    /// Which client sends a request if the scheduled client still waits for a response.
    pub when_busy: WhenBusy,
    /// Number of clients that run at a time. With 5, client 2 is replaced by client 7, then by client 12.
    /// `None` if clients have state, because their ids must then stay distinct.
    pub turns: Option<u32>,
}

/// Maximum number of lost values whose histories are reported.
pub const MAX_TRACED_VALUES: usize = 50;

/// Parses and checks a scenario for `protocol`, ignoring the protocol that `text` names.
/// `name` is the file name in errors.
///
/// # Errors
/// The first invalid value, with its position.
pub fn read(protocol: &dyn Protocol, name: &str, text: &str) -> Result<Scenario, ScenarioError> {
    Ok(read_file(protocol, &Document::parse(name, text)?)?.scenario)
}

/// Like [`read`], with the keys that a file has besides its scenario.
pub fn read_file(protocol: &dyn Protocol, document: &Document) -> Result<ScenarioFile, ScenarioError> {
    let file = ScenarioFile::read(&role_names::with_role_names(protocol, document))?;
    Ok(ScenarioFile { scenario: protocol.in_full(&file.scenario, document)?, ..file })
}

/// Checks a scenario that was built or changed as a value, and returns it with all defaults. `name` is the
/// position in errors.
pub fn check(protocol: &dyn Protocol, name: &str, scenario: &Scenario) -> Result<Scenario, ScenarioError> {
    let result = match scenario.find_error() {
        Some(error) => Err(error),
        None => scenario.to_untyped_parts(name).and_then(|parts| protocol.in_full(scenario, &parts)),
    };
    result.map_err(|error| error.with_position(name))
}

/// Runs and judges a scenario.
/// If values were lost, runs it again to trace what happened to the first [`MAX_TRACED_VALUES`] of them.
pub fn run_with_stories(
    protocol: &dyn Protocol,
    scenario: &Scenario,
    observer: Option<&mut dyn Observer>,
) -> Summary {
    let _names = role_names::show_role_names(protocol, scenario);
    let summary = match observer {
        // Only a first run shows how long reacting faults last. The observer sees a second that lists them.
        Some(observer) if scenario.reacts() => {
            let summary = protocol.run(scenario, None, None);
            protocol.run(&with_fired_faults(scenario, &summary), None, Some(observer));
            summary
        }
        observer => protocol.run(scenario, None, observer),
    };

    let lost: Vec<Value> =
        summary.problems.iter().filter_map(|problem| problem.value.clone()).take(MAX_TRACED_VALUES).collect();
    // The values of programs are traced in their first run, because a second one may differ.
    if lost.is_empty() || !scenario.traits.is_transparent {
        return summary;
    }

    let members = scenario.members();
    let mut traces = LostValueTraces::new(&lost, &members, summary.settled);
    protocol.run(scenario, None, Some(&mut traces));
    Summary { stories: traces.explain_losses(&summary.faults), ..summary }
}
