//! The starting point of an exploration: a scenario without the randomness of its network.

use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::time::Span;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::regions::Regions;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::network::{Latency, LinkOverride, NetworkConfig};

use crate::explicit::explicit;
use crate::protocol::Protocol;

/// Returns the scenario with all its operations and faults listed instead of drawn, and with a deterministic
/// network.
///
/// The network loses and duplicates no messages, and each link has a constant latency.
/// There are no deviations yet. Nodes still draw random numbers from the seed.
pub fn base(protocol: &dyn Protocol, scenario: &Scenario) -> Scenario {
    let network = deterministic_network(&scenario.network);
    let regions = scenario.regions.as_ref().map(Regions::to_deterministic);
    let baseline = Scenario { network, regions, deviations: Vec::new(), ..scenario.clone() };
    let Scenario { faults, .. } = explicit(protocol, &baseline);
    let faults = faults.into_iter().filter_map(deterministic_fault).collect();
    // Draw the operations again, because they can depend on the faults.
    explicit(protocol, &Scenario { faults, nemesis: None, ..baseline })
}

fn deterministic_network(network: &NetworkConfig) -> NetworkConfig {
    NetworkConfig {
        latency: constant_latency(network.latency),
        client_latency: constant_latency(network.client_latency),
        loss: Chance::NEVER,
        duplicate: Chance::NEVER,
        links: network.links.iter().filter_map(deterministic_link).collect(),
        ..network.clone()
    }
}

/// Makes the latency of a link override constant, and removes loss and duplication.
/// Returns `None` if the override sets no latency.
fn deterministic_link(change: &LinkOverride) -> Option<LinkOverride> {
    let latency = change.latency.map(constant_latency)?;
    Some(LinkOverride { latency: Some(latency), loss: None, duplicate: None, ..change.clone() })
}

/// Makes a link fault deterministic, or returns `None` if it only loses or duplicates messages.
/// Other faults are unchanged.
fn deterministic_fault(fault: Fault) -> Option<Fault> {
    match &fault.fault {
        FaultKind::Link(change) => {
            Some(Fault { fault: FaultKind::Link(deterministic_link(change)?), ..fault })
        }
        _ => Some(fault),
    }
}

/// Replaces a random latency by its mean or median.
fn constant_latency(latency: Latency) -> Latency {
    Latency::Constant(match latency {
        Latency::Constant(span) => span,
        Latency::Uniform { min, max } => Span::from_nanos(min.as_nanos().midpoint(max.as_nanos())),
        Latency::Exponential { mean } => mean,
        Latency::Lognormal { median, .. } => median,
    })
}
