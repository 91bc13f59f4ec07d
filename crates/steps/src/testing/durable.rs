//! The check that the nodes of a test have a method for their durable state.

use rumormill_engine::scenario::Scenario;
use rumormill_search::protocol::missing_durable::check_durable;
use rumormill_search::protocol::{MissingDurable, Protocol};

use super::cluster::or_panic;

/// Panics if a run of the scenario may need a method that is missing.
/// Otherwise prints a warning for each such method, and returns them.
#[track_caller]
#[expect(clippy::print_stderr, reason = "the output of a test is captured only if a macro prints it")]
pub(crate) fn assert_durable(protocol: &dyn Protocol, scenario: &Scenario) -> Vec<MissingDurable> {
    let all_missing = or_panic(check_durable(protocol, scenario));
    for missing in &all_missing {
        eprintln!("warning: no crash can be tested, because {missing}");
    }
    all_missing
}
