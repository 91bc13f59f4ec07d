//! What tests of all built-in protocols need to know about them.

use rumormill::protocol;
use rumormill::run::{Summary, run_with_stories};
use rumormill::scenario::Scenario;
use rumormill::scenario::document::Document;

/// The protocols that only stand for programs of the user.
pub(crate) const PLACEHOLDERS: [&str; 2] = ["command", "requests"];

/// The built-in scenarios that take many seconds without the optimiser.
pub(crate) const LARGE_SCENARIOS: [&str; 3] = ["failure-detector", "mesh", "thousand-nodes"];

/// Runs a scenario with the protocol named in it.
pub(crate) fn run_named(scenario: &Scenario, document: &Document) -> Summary {
    let protocols = protocol::all();
    let named = protocols.find(&scenario.protocol.name);
    let protocol = named.unwrap_or_else(|| panic!("{} is there", scenario.protocol.name)).protocol;
    let scenario = protocol.in_full(scenario, document).unwrap_or_else(|misfit| panic!("{misfit}"));
    run_with_stories(protocol, &scenario, None)
}

/// Returns the settings with which a built-in protocol tolerates all faults of its workload.
/// Only GossipSub needs any: it has no repairs.
pub(crate) fn fault_tolerant_settings(protocol: &str) -> &'static str {
    if protocol == "gossipsub" { r#"{ "anti_entropy": "1s" }"# } else { "{}" }
}
