//! Runs and judges a scenario, in the same way for all types of nodes.
//!
//! A node type and its workload are combined into a trait object, [`Protocol`].
//! The simulator is compiled once for each node type; code that uses `Protocol` is compiled only once.

use crate::base::value::Value;
use crate::scenario::Scenario;
use crate::scenario::document::{Document, ScenarioError};
use crate::sim::Observer;
use crate::watch::lost_values::LostValueTraces;

pub(crate) mod abandonment;
pub(crate) mod anchors;
mod assertions;
pub mod cluster;
pub(crate) mod determinism;
mod erased_protocol;
pub(crate) mod explicit;
pub mod explore;
pub(crate) mod fault_effects;
mod figures;
pub(crate) mod lookahead;
pub(crate) mod neighbours;
pub(crate) mod outdated;
mod panics;
pub(crate) mod patience;
pub(crate) mod recovery;
mod repeated_runs;
pub(crate) mod role_names;
pub(crate) mod run_options;
#[doc(hidden)]
pub mod shrink;
mod snapshot_cache;
mod stats;
#[cfg(any(test, feature = "proptest"))]
pub mod strategy;
pub(crate) mod summary;
pub(crate) mod supervision;
mod test_failure;
pub(crate) mod type_erasure;
pub(crate) mod variation;
pub(crate) mod walks;
pub(crate) mod warnings;
#[doc(hidden)]
pub mod why;

pub use assertions::{assert_fixed, assert_seeds_pass};
#[doc(hidden)]
pub use erased_protocol::{DrawnSchedule, Protocol};
#[doc(hidden)]
pub use explicit::explicit;
#[doc(hidden)]
pub use figures::METRICS;
#[doc(hidden)]
pub use panics::{QuietPanics, catch_node_panic};
#[doc(hidden)]
pub use repeated_runs::{Judgement, RepeatedRuns, SnapshotUnsupported, no_disk_left};
pub use run_options::RunOptions;
#[doc(hidden)]
pub use stats::{Stats, Tallies};
pub use summary::{Summary, summarize};
pub use type_erasure::of;
#[doc(hidden)]
pub use type_erasure::{FinishedRun, run_or_abort};

// Names in earlier releases.
#[doc(hidden)]
pub use self::{DrawnSchedule as Drawn, RepeatedRuns as Trials, SnapshotUnsupported as NotCopied};

/// Maximum number of lost values whose histories are reported.
pub const MAX_TRACED_VALUES: usize = 50;

/// Parses and checks a scenario for `protocol`, ignoring the protocol that `text` names.
/// `name` is the file name in errors.
///
/// # Errors
/// The first invalid value, with its position.
pub fn read(protocol: &dyn Protocol, name: &str, text: &str) -> Result<Scenario, ScenarioError> {
    let document = Document::parse(name, text)?;
    protocol.in_full(&Scenario::read(&role_names::with_role_names(protocol, &document))?, &document)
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
        Some(observer) if scenario.reacts() => {
            let summary = protocol.run(scenario, None, None);
            protocol.run(&explicit::with_fired_faults(scenario, &summary), None, Some(observer));
            summary
        }
        observer => protocol.run(scenario, None, observer),
    };

    let lost: Vec<Value> =
        summary.problems.iter().filter_map(|problem| problem.value.clone()).take(MAX_TRACED_VALUES).collect();
    if lost.is_empty() || protocol.tells_stories() {
        return summary;
    }

    let members = scenario.members();
    let mut traces = LostValueTraces::new(&lost, &members, summary.settled);
    protocol.run(scenario, None, Some(&mut traces));
    Summary { stories: traces.explain_losses(&summary.faults), ..summary }
}
