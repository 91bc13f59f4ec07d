//! Turns a checked scenario into the input of the simulator.
//! Everything that the file leaves open is drawn from the seed.
//!
//! Operations, faults and final reads use separate random streams, so a change of one does not affect the
//! others.

use std::sync::Arc;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::document::{Document, Raw};
use super::source::{FromScenario, NodeSource};
use super::{Choice, ExplicitOperation, Scenario, groups};
use crate::base::hash::IndexMap;
use crate::base::id::{ClientId, Members, NodeId, NodeSet};
use crate::base::rng::Key;
use crate::base::time::{Span, Time};
use crate::base::value::ValueSizes;
use crate::node::wire::{Payload as _, decode};
use crate::node::{Data, Node, RequestOf, SettingsReview};
use crate::sim::fault::Fault;
use crate::sim::network::{EdgeLatencies, NetworkConfig, Profile};
use crate::sim::{Setup, WhenBusy};
use crate::workload::load::ClientAssignment;
use crate::workload::{Operation, Phase, ReadOrWrite, Workload};

/// Message of the panic if a scenario is run without having been checked.
const ALREADY_VALIDATED: &str = "the scenario was checked before the run";

/// The operations of a run, and the rule for requests whose client is busy.
pub struct ClientSchedule<Q> {
    /// The requests of all clients.
    pub operations: Vec<Operation<Q>>,
    /// What happens to a request whose client still waits for an earlier response.
    pub when_busy: WhenBusy,
    /// End of the storm, the phase with load and faults.
    pub storm_end: Time,
}

/// When and where a client reads after the cluster has settled.
struct FinalRead {
    at: Time,
    client: ClientId,
    node: NodeId,
}

impl Scenario {
    /// Returns the faults of the file, then those that the nemesis draws for `time_limit` after the warm-up.
    /// No random choice is left open.
    pub fn drawn_faults(&self, time_limit: Span) -> Vec<Fault> {
        let mut faults = self.resolve_listed_faults();
        if let Some(nemesis) = &self.nemesis {
            for fault in nemesis.draw(self.seed, time_limit, &self.members(), self.profile) {
                faults.push(Fault { at: fault.at + self.warmup, ..fault });
            }
        }
        faults
    }

    /// Returns the faults of the file, with their random choices made.
    pub(super) fn resolve_listed_faults(&self) -> Vec<Fault> {
        let server_count = if self.absent.is_empty() { self.traits.server_count } else { None };
        let members = server_count.map_or_else(|| self.members(), Members::all);
        // For each start time, the number of faults seen so far that start then. The number is passed to
        // `resolve`, so that simultaneous faults draw independently.
        let mut counts: IndexMap<Time, u64> = IndexMap::default();
        let mut faults = Vec::new();
        for fault in &self.faults {
            let count = counts.entry(fault.at).or_default();
            let mut resolved = fault.resolve(self.seed, &members, *count);
            if server_count.is_some() && resolved != *fault {
                resolved.name_nodes(&NodeSet::from_nodes(members.iter()));
            }
            faults.push(resolved);
            *count += 1;
        }
        faults
    }

    /// Returns whether some faults react to the run, so that only a run shows them.
    #[doc(hidden)]
    pub fn reacts(&self) -> bool {
        self.nemesis.as_ref().is_some_and(|nemesis| nemesis.reacts_with(self.seed))
    }

    /// Returns the complete input of the simulator, for nodes whose settings are in the scenario.
    /// Everything that the file leaves open is drawn from the seed.
    ///
    /// # Panics
    /// If the scenario was not checked for these nodes.
    #[doc(hidden)]
    pub fn setup<N: Node<Workload: Workload>>(&self) -> Setup<N> {
        draw_setup(self, &FromScenario)
    }

    /// Returns the settings of the protocol, with the values that the seed draws.
    #[doc(hidden)]
    pub fn protocol_config<T: DeserializeOwned>(&self) -> T {
        self.protocol.draw_settings(self.seed).expect(ALREADY_VALIDATED).read().expect(ALREADY_VALIDATED)
    }

    /// Returns the settings of the workload.
    pub fn workload_config<W: Workload>(&self) -> W::Config {
        parse_config(&self.drawn_workload())
    }

    /// Returns what protocol `N` says about its settings.
    #[doc(hidden)]
    pub fn review_settings<N: Node>(&self, config: &N::Config) -> SettingsReview {
        SettingsReview::of::<N>(config, Some(self.members().present_count()))
    }

    /// Returns the operations, drawn from the seed or given by the file, followed by the final reads.
    #[doc(hidden)]
    pub fn client_schedule<W: Workload>(&self) -> ClientSchedule<W::Request> {
        self.client_schedule_without::<W>(&self.workload_config::<W>(), &NodeSet::default())
    }

    /// Returns the operations, drawn from the seed or given by the file, followed by the final reads.
    /// `inner` has the nodes that clients never use. They get no drawn operations and no final reads, but
    /// they do get the operations that the file lists.
    fn client_schedule_without<W: Workload>(
        &self,
        load: &W::Config,
        inner: &NodeSet,
    ) -> ClientSchedule<W::Request> {
        let members = self.members();
        let storm_end = Time::ZERO + self.warmup + W::time_limit(load);

        let (mut operations, assignment) = match &self.operations {
            Some(explicit) => (explicit.iter().map(ExplicitOperation::to_operation::<W>).collect(), None),
            None => self.draw_operations::<W>(load, inner),
        };
        operations.retain(|operation| members.contains(operation.node));

        if let Some(request) = W::final_request() {
            let effect = read_or_write::<W>(&request);
            let reads = self.schedule_final_reads(&members.without(inner), storm_end + self.settle);
            for FinalRead { at, client, node } in reads {
                let request = request.clone();
                operations.push(Operation { at, client, node, request, effect, phase: Phase::Final });
            }
        }

        ClientSchedule { operations, when_busy: self.when_busy(assignment), storm_end }
    }

    /// Draws the operations of the load. None goes to the `inner` nodes, which clients never use.
    /// Also returns the rule by which clients take turns. The rule is `None` if weights choose the node of
    /// each request, because the client of another node must then not take the request over.
    fn draw_operations<W: Workload>(
        &self,
        load: &W::Config,
        inner: &NodeSet,
    ) -> (Vec<Operation<W::Request>>, Option<ClientAssignment>) {
        let key = Key::new(self.seed, "ops");
        let mut operations =
            self.with_drawn_keys(|| W::draw(load, &Members::all(self.nodes), self.client_count(), key));
        self.gather_batches(operations.iter_mut().map(|operation| &mut operation.at));

        let weights = groups::ClientWeights::for_scenario(self, inner);
        for (index, operation) in operations.iter_mut().enumerate() {
            operation.at = operation.at + self.warmup;
            if let Some(weights) = &weights
                && !W::is_about_its_node(&operation.request)
            {
                (operation.client, operation.node) = weights.draw_target(index, operation.client);
            }
        }
        operations.retain(|operation| !inner.contains(operation.node));

        let assignment = if weights.is_some() { None } else { Some(load.as_ref().workers) };
        (operations, assignment)
    }

    /// Returns what happens to a request whose client still waits.
    /// `assignment` is `None` if requests are bound to their nodes.
    fn when_busy(&self, assignment: Option<ClientAssignment>) -> WhenBusy {
        match (assignment, self.profile) {
            (None | Some(ClientAssignment::InTurn), Profile::Ideal) => WhenBusy::StandIn,
            (None, Profile::Maelstrom) => WhenBusy::Waits,
            (Some(ClientAssignment::InTurn), Profile::Maelstrom) | (Some(ClientAssignment::Rotating), _) => {
                WhenBusy::NextFree
            }
            (Some(ClientAssignment::Random), _) => WhenBusy::AnyFree,
        }
    }

    /// Returns the input of the simulator for nodes with this configuration and these operations.
    #[doc(hidden)]
    pub fn setup_for<N: Node>(&self, config: N::Config, schedule: ClientSchedule<RequestOf<N>>) -> Setup<N> {
        let ClientSchedule { operations, when_busy, storm_end } = schedule;
        let load_start = Time::ZERO + self.warmup;
        Setup {
            seed: self.seed,
            reseed: None,
            config,
            topology: self.topology,
            neighbours: self.explicit_adjacency().map(Arc::new),
            network: self.resolved_network(),
            value_sizes: self.value_sizes().unwrap_or(ValueSizes::NONE),
            disk: self.disk,
            profile: self.profile,
            faults: self.drawn_faults(storm_end.since(load_start)),
            deviations: self.deviations.clone(),
            order: self.order.clone(),
            is_lean: false,
            operations,
            workers: self.client_count(),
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

    /// Returns the network with the links between regions, the latencies of edges and the bandwidth of
    /// groups.
    fn resolved_network(&self) -> NetworkConfig {
        NetworkConfig {
            regions: self.regions.as_ref().map(|regions| Arc::new(regions.links(self.nodes))),
            edges: self.edges.as_ref().and_then(|edges| EdgeLatencies::new(edges.latencies())).map(Arc::new),
            node_rates: groups::node_rates(self),
            ..self.network.clone()
        }
    }

    /// Returns the final reads: one for each live node, in random order and at least 1 ns apart.
    fn schedule_final_reads(&self, members: &Members, start: Time) -> Vec<FinalRead> {
        // Absent nodes are shuffled too, so that removing a node does not change the order of the others.
        let mut order: Vec<NodeId> = (0..self.nodes).map(NodeId).collect();
        Key::new(self.seed, "final").stream().shuffle(&mut order);
        let down = self.permanently_down();

        let mut reads = Vec::new();
        for (index, &node) in order.iter().enumerate() {
            if members.contains(node) && !down.contains(node) {
                let client = ClientId(node.0 % self.client_count());
                reads.push(FinalRead { at: start + Span::from_nanos(index as u64), client, node });
            }
        }
        reads
    }
}

/// Returns the complete input of the simulator for the nodes of a source.
///
/// # Panics
/// If the scenario was not checked for these nodes.
pub fn draw_setup<N: Node<Workload: Workload>>(scenario: &Scenario, source: &dyn NodeSource<N>) -> Setup<N> {
    let inner = scenario.nodes_of_inner_roles(source.layout_of(&scenario.protocol).as_ref());
    let schedule = scenario.client_schedule_without::<N::Workload>(&source.to_load(scenario), &inner);
    // `setup_for` does not know the workload, so `memory`, which creates the clients' state, is set here.
    Setup { memory: N::Workload::memory, ..scenario.setup_for(source.to_config(scenario), schedule) }
}

/// Parses the settings of a protocol or a workload.
/// This cannot fail, because the scenario was checked before.
pub(super) fn parse_config<T: DeserializeOwned>(choice: &Choice) -> T {
    let document = Document::parse("the settings", &choice.config.0).expect(ALREADY_VALIDATED);
    document.root().read().expect(ALREADY_VALIDATED)
}

impl ExplicitOperation {
    #[doc(hidden)]
    pub fn to_operation<W: Workload>(&self) -> Operation<W::Request> {
        let request = decode(&self.request_type(), &self.request.0).expect(ALREADY_VALIDATED);
        let client = ClientId(self.client);
        let effect = read_or_write::<W>(&request);
        Operation { at: self.at, client, node: self.node, effect, request, phase: Phase::Storm }
    }

    fn request_type(&self) -> String {
        serde_json::from_str::<RequestTag>(&self.request.0).expect(ALREADY_VALIDATED).tag
    }
}

/// Returns operations in the form of a scenario file, without the final reads, which files do not contain.
pub fn explicit_operations<Q: Data>(operations: &[Operation<Q>]) -> Vec<ExplicitOperation> {
    let mut explicit = Vec::new();
    for Operation { at, client, node, request, phase, .. } in operations {
        if *phase == Phase::Storm {
            let request = Raw(request.body());
            explicit.push(ExplicitOperation { at: *at, client: client.0, node: *node, request });
        }
    }
    explicit
}

/// The `type` field of a request.
#[derive(Deserialize)]
struct RequestTag {
    #[serde(rename = "type")]
    tag: String,
}

pub fn read_or_write<W: Workload>(request: &W::Request) -> ReadOrWrite {
    if W::is_read(request) { ReadOrWrite::Reads } else { ReadOrWrite::Changes }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::scenario::document::Document;
    use crate::scenario::file::ScenarioFile;

    #[test]
    fn each_seed_draws_a_listed_partition_among_the_servers() {
        const FILE: &str = r#"{ "name": "x", "nodes": 5, "protocol": { "x": {} }, "workload": { "echo": {} },
            "faults": [{ "at": "1s", "fault": { "partition": "isolate-one" } }] }"#;
        let mut scenario = ScenarioFile::read(&Document::parse("x", FILE).unwrap()).unwrap().scenario;
        scenario.traits.server_count = Some(3);

        let draw =
            |seed| serde_json::to_string(&Scenario { seed, ..scenario.clone() }.resolve_listed_faults());
        let drawn: BTreeSet<String> = (0..50).map(|seed| draw(seed).unwrap()).collect();
        assert_eq!(drawn.len(), 3, "{drawn:?}");
        assert!(
            !drawn.iter().any(|text| ["n3", "n4", "rest"].iter().any(|name| text.contains(name))),
            "{drawn:?}"
        );
    }
}
