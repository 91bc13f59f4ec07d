//! The first line of the trace of a scenario. Observers know no scenario.

use std::io::Write;

use crate::scenario::Scenario;
use crate::watch::trace::{FORMAT, Header, Tracer};

/// Creates the trace of a run of this scenario, and writes its header.
pub fn new_tracer<W: Write>(out: W, scenario: &Scenario) -> Tracer<W> {
    let header = Header {
        trace: FORMAT,
        version: env!("CARGO_PKG_VERSION"),
        scenario: &scenario.name,
        seed: scenario.seed,
        nodes: scenario.nodes,
        absent: &scenario.absent,
        topology: scenario.topology,
        topology_seed: scenario.graph_seed(),
        value_sizes: scenario.value_sizes(),
        protocol: scenario.protocol_or_program(),
    };
    Tracer::with_names(out, &header, &scenario.names)
}
