//! The built-in protocols, and what tests of all of them need to know.

use rumormill_engine::workload::{FaultClass, Workload};
use rumormill_node::node::Node;
use rumormill_protocols::{Registry, add_built_ins};
use rumormill_search::Protocol;

/// The built-in scenarios that take many seconds without the optimiser.
pub const LARGE_SCENARIOS: [&str; 3] = ["failure-detector", "mesh", "thousand-nodes"];

/// A built-in protocol with its workload.
#[derive(Clone, Copy)]
pub struct BuiltIn {
    pub name: &'static str,
    pub workload: &'static str,
    /// The faults that a correct protocol must tolerate in this workload.
    pub survives: &'static [FaultClass],
    pub protocol: &'static dyn Protocol,
}

struct List(Vec<BuiltIn>);

impl Registry for List {
    fn add<N: Node<Workload: Workload>>(&mut self, name: &'static str) {
        self.0.push(BuiltIn {
            name,
            workload: N::Workload::NAME,
            survives: N::Workload::SURVIVES,
            protocol: built_in(name),
        });
    }
}

/// Returns all built-in protocols, in the order in which `list` shows them.
pub fn built_ins() -> Vec<BuiltIn> {
    let mut list = List(Vec::new());
    add_built_ins(&mut list);
    list.0
}

/// Returns the built-in protocol with this name.
pub fn built_in(name: &str) -> &'static dyn Protocol {
    rumormill_protocols::built_in(name).protocol
}

/// Returns the settings with which a built-in protocol tolerates all faults of its workload.
/// Only GossipSub needs any: it has no repairs.
pub fn fault_tolerant_settings(protocol: &str) -> &'static str {
    if protocol == "gossipsub" { r#"{ "anti_entropy": "1s" }"# } else { "{}" }
}
