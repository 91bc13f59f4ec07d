//! Turns a checked scenario into the input of the simulator. Everything that the file leaves open is drawn from the seed.
//!
//! Operations, faults and final reads use separate random streams, so a change of one does not affect the others.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::document::{Document, Raw};
use super::{Choice, ExplicitOperation, Scenario, groups};
use crate::base::id::{ClientId, Members, NodeId};
use crate::base::rng::Key;
use crate::base::time::{Span, Time};
use crate::base::value::ValueSizes;
use crate::node::wire::{Payload as _, decode};
use crate::node::{Data, Node, RequestOf};
use crate::sim::fault::Fault;
use crate::sim::network::{NetworkConfig, Profile};
use crate::sim::{Setup, WhenBusy};
use crate::workload::load::ClientAssignment;
use crate::workload::{Operation, Phase, ReadOrWrite, Workload};

/// Message of the panic if a scenario is run without having been checked.
const CHECKED: &str = "the scenario was checked before the run";

/// The operations of a run, and how clients take turns.
pub struct ClientSchedule<Q> {
    /// The requests of all clients.
    pub operations: Vec<Operation<Q>>,
    /// What happens to a request whose client still waits.
    pub when_busy: WhenBusy,
    /// End of the storm, the phase with load and faults.
    pub storm_end: Time,
}

impl Scenario {
    /// Returns all faults with their random choices made: first those of the file, then those of the nemesis. The nemesis is active for
    /// `time_limit` after the warm-up.
    pub fn drawn_faults(&self, time_limit: Span) -> Vec<Fault> {
        let members = self.members();
        // For each start time, the number of faults seen so far that start then.
        let mut counts: BTreeMap<Time, u64> = BTreeMap::new();
        let drawn = self.faults.iter().map(|fault| {
            let count = counts.entry(fault.at).or_default();
            *count += 1;
            fault.resolve(self.seed, &members, *count - 1)
        });
        let mut faults: Vec<Fault> = drawn.collect();
        if let Some(nemesis) = &self.nemesis {
            let drawn = nemesis.draw(self.seed, time_limit, &members, self.profile);
            faults.extend(drawn.into_iter().map(|fault| Fault { at: fault.at + self.warmup, ..fault }));
        }
        faults
    }

    /// Returns the complete input of the simulator. Everything that the file leaves open is drawn from the seed.
    ///
    /// # Panics
    /// If the scenario was not checked with [`validate_and_fill_defaults`](Scenario::validate_and_fill_defaults).
    pub fn setup<N: Node<Workload: Workload>>(&self) -> Setup<N> {
        Setup {
            memory: N::Workload::memory,
            ..self.setup_for(parse_config(&self.protocol), self.client_schedule::<N::Workload>())
        }
    }

    /// Returns the settings of the workload.
    pub fn workload_config<W: Workload>(&self) -> W::Config {
        parse_config(&self.workload)
    }

    /// Returns the operations, drawn from the seed or given by the file, followed by the final reads.
    pub fn client_schedule<W: Workload>(&self) -> ClientSchedule<W::Request> {
        let load = self.workload_config::<W>();
        let members = self.members();
        let storm_end = Time::ZERO + self.warmup + W::time_limit(&load);
        let mut operations: Vec<Operation<W::Request>> = match &self.operations {
            Some(explicit) => explicit.iter().map(ExplicitOperation::to_operation::<W>).collect(),
            None => W::draw(&load, &Members::all(self.nodes), self.clients(), Key::new(self.seed, "ops")),
        };
        if self.operations.is_none() {
            operations.iter_mut().for_each(|operation| operation.at = operation.at + self.warmup);
        }
        let weights = groups::ClientWeights::of(self).filter(|_| self.operations.is_none());
        if let Some(weights) = &weights {
            for (index, operation) in operations.iter_mut().enumerate() {
                if !W::is_about_its_node(&operation.request) {
                    (operation.client, operation.node) = weights.draw_target(index, operation.client);
                }
            }
        }
        operations.retain(|operation| members.contains(operation.node));
        operations.extend(self.final_operations::<W>(&members, storm_end + self.settle));
        // If the file or the weights of groups choose the node of a request, no idle client of another node may send it.
        let assignment = (self.operations.is_none() && weights.is_none()).then(|| load.as_ref().workers);
        let when_busy = match (assignment, self.profile) {
            (None | Some(ClientAssignment::InTurn), Profile::Ideal) => WhenBusy::StandIn,
            (None, Profile::Maelstrom) => WhenBusy::Waits,
            (Some(ClientAssignment::InTurn), Profile::Maelstrom) | (Some(ClientAssignment::Rotating), _) => {
                WhenBusy::NextFree
            }
            (Some(ClientAssignment::Random), _) => WhenBusy::AnyFree,
        };
        ClientSchedule { operations, when_busy, storm_end }
    }

    /// Returns the input of the simulator for nodes with this configuration and these operations.
    pub fn setup_for<N: Node>(&self, config: N::Config, schedule: ClientSchedule<RequestOf<N>>) -> Setup<N> {
        let ClientSchedule { operations, when_busy, storm_end } = schedule;
        let load_start = Time::ZERO + self.warmup;
        Setup {
            seed: self.seed,
            reseed: None,
            config,
            topology: self.topology,
            neighbours: self.own_neighbours().map(Arc::new),
            network: self.drawn_network(),
            value_sizes: self.value_sizes().unwrap_or(ValueSizes::NONE),
            disk: self.disk,
            profile: self.profile,
            faults: self.drawn_faults(storm_end.since(load_start)),
            deviations: self.deviations.clone(),
            operations,
            workers: self.clients(),
            when_busy,
            memory: || None,
            load_start,
            storm_end,
            end: storm_end + self.settle,
            timeout: self.timeout,
            max_events: self.max_events,
            members: self.members(),
        }
    }

    /// Returns the network with the links between regions and the bandwidth of groups.
    fn drawn_network(&self) -> NetworkConfig {
        NetworkConfig {
            regions: self.regions.as_ref().map(|regions| Arc::new(regions.links(self.nodes))),
            node_rates: groups::node_rates(self),
            ..self.network.clone()
        }
    }

    /// Returns the final reads: one for each node, in random order and 1 ns apart. The order is drawn for all nodes, including absent
    /// ones, so removing a node does not change the order of the others.
    fn final_operations<W: Workload>(&self, members: &Members, end: Time) -> Vec<Operation<W::Request>> {
        let Some(request) = W::final_request() else { return Vec::new() };
        let mut order: Vec<NodeId> = (0..self.nodes).map(NodeId).collect();
        Key::new(self.seed, "final").stream().shuffle(&mut order);
        let operation = |(index, node): (usize, NodeId)| Operation {
            at: end + Span::from_nanos(index as u64),
            client: ClientId(node.0 % self.clients()),
            node,
            effect: effect::<W>(&request),
            request: request.clone(),
            phase: Phase::Final,
        };
        let removed = self.permanently_down();
        let is_live = |node: NodeId| members.contains(node) && !removed.contains(node);
        order.into_iter().enumerate().filter(|(_, node)| is_live(*node)).map(operation).collect()
    }
}

/// Parses the settings of a protocol or a workload. This cannot fail, because the scenario was checked before.
fn parse_config<T: DeserializeOwned>(choice: &Choice) -> T {
    let document = Document::parse("knobs", &choice.config.0).expect(CHECKED);
    document.root().read().expect(CHECKED)
}

impl ExplicitOperation {
    fn to_operation<W: Workload>(&self) -> Operation<W::Request> {
        let RequestTag { tag } = serde_json::from_str(&self.request.0).expect(CHECKED);
        let request = decode(&tag, &self.request.0).expect(CHECKED);
        Operation {
            at: self.at,
            client: ClientId(self.client),
            node: self.node,
            effect: effect::<W>(&request),
            request,
            phase: Phase::Storm,
        }
    }
}

/// Returns operations in the form of a scenario file, without the final reads, which files do not contain.
pub fn explicit_operations<Q: Data>(operations: &[Operation<Q>]) -> Vec<ExplicitOperation> {
    let storm = operations.iter().filter(|op| op.phase == Phase::Storm);
    let to_explicit = |op: &Operation<Q>| ExplicitOperation {
        at: op.at,
        client: op.client.0,
        node: op.node,
        request: Raw(op.request.body()),
    };
    storm.map(to_explicit).collect()
}

/// The key that names the type of a request.
#[derive(Deserialize)]
struct RequestTag {
    #[serde(rename = "type")]
    tag: String,
}

fn effect<W: Workload>(request: &W::Request) -> ReadOrWrite {
    if W::is_read(request) { ReadOrWrite::Reads } else { ReadOrWrite::Changes }
}
