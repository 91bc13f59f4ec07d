//! The settings of a cluster before it starts.

use std::cell::Cell;
use std::fmt;

use rumormill_engine::base::byte_size::ByteSize;
use rumormill_engine::base::distribution::Distribution;
use rumormill_engine::base::ratio::Chance;
use rumormill_engine::base::time::{Span, Time};
use rumormill_engine::base::topology::Topology;
use rumormill_engine::node::log::LogQueue;
use rumormill_engine::node::{Invariants, Node};
use rumormill_engine::scenario::document::{Document, Raw};
use rumormill_engine::scenario::groups::NodeGroup;
use rumormill_engine::scenario::variation::to_rare_path_switch;
use rumormill_engine::scenario::{Scenario, TopologySeed};
use rumormill_engine::sim::bandwidth::Bandwidth;
use rumormill_engine::sim::fault::Nemesis;
use rumormill_engine::sim::network::{Latency, LinkOverride};
use rumormill_engine::sim::{Setup, Sim, WhenBusy};
use rumormill_engine::workload::{Phase, Workload};
use rumormill_harness::panics::catch_node_panic;
use rumormill_node::node::ambient::AmbientKind;
use rumormill_node::node::roles::layout::show_to_handlers;
use rumormill_search::execution::build::NodeSubject;
use rumormill_search::execution::supervision::Supervision;
use rumormill_search::explicit::explicit_schedule;
use rumormill_search::judging::warnings::DATE_WITHOUT_EFFECT;
use rumormill_search::protocol::{Subject as _, check};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::journal::Journal;
use super::{Cluster, RunClients, Simulation, or_panic};
use crate::testing::durable::assert_durable;

/// What errors have in place of a position in a file.
const NAME_IN_ERRORS: &str = "the cluster";

/// Settings of a [`Cluster`] before it starts. They have the names and defaults of scenario files.
/// A method panics if such a file could not have its value, such as a duration of centuries.
#[must_use = "the cluster starts with `start`"]
pub struct Builder<N: Node<Workload: Workload>> {
    scenario: Scenario,
    checks_determinism: bool,
    subject: NodeSubject<N>,
}

impl<N: Node<Workload: Workload>> fmt::Debug for Builder<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a cluster of {} nodes that has not started", self.scenario.nodes)
    }
}

impl<N: Node<Workload: Workload>> Builder<N> {
    pub(super) fn new(scenario: Scenario) -> Self {
        Builder { scenario, checks_determinism: true, subject: NodeSubject::PLAIN.clone() }
    }

    /// Turns off the second run that checks whether the nodes are deterministic.
    pub fn once(mut self) -> Self {
        self.checks_determinism = false;
        self
    }

    /// Sets how long a [sync](rumormill_engine::node::Context::sync) takes: a duration, or a distribution.
    /// The default is 1 ms.
    #[track_caller]
    pub fn sync_time(mut self, time: impl Into<Latency>) -> Self {
        self.scenario.disk.sync = read_back("disk.sync", time.into());
        self
    }

    /// Sets the seed of all random choices.
    pub fn seed(mut self, seed: u64) -> Self {
        self.scenario.seed = seed;
        self
    }

    /// Sets the latency of messages between nodes: a duration, or a distribution.
    #[track_caller]
    pub fn latency(mut self, latency: impl Into<Latency>) -> Self {
        self.scenario.network.latency = read_back("network.latency", latency.into());
        self
    }

    /// Sets an extra latency that is drawn once for each pair of nodes, and added to that of every message
    /// between them.
    #[track_caller]
    pub fn pair_latency(mut self, latency: impl Into<Latency>) -> Self {
        self.scenario.network.pair_latency = read_back("network.pair_latency", latency.into());
        self
    }

    /// Limits how much nodes and regions can send.
    #[track_caller]
    pub fn bandwidth(mut self, limits: Bandwidth) -> Self {
        self.scenario.network.bandwidth = Some(read_back("network.bandwidth", limits));
        self
    }

    /// Sets the maximum size of a message between nodes. Longer messages are dropped.
    #[track_caller]
    pub fn longest(mut self, size: ByteSize) -> Self {
        self.scenario.network.longest = Some(read_back("network.longest", size));
        self
    }

    /// Adds a group of nodes with its own bandwidth and its own share of the [load](Builder::load).
    #[track_caller]
    pub fn group(mut self, group: NodeGroup) -> Self {
        self.scenario.groups.push(read_back("groups", group));
        self
    }

    /// Sets the simulated bytes that each value adds to a message: a size, or a distribution.
    /// Only for broadcast and g-set.
    pub fn size(self, size: impl Into<Distribution<ByteSize>>) -> Self {
        self.with_workload_setting("size", serde_json::json!(size.into()))
    }

    /// Sets the seed from which a random topology is drawn.
    pub fn topology_seed(mut self, seed: TopologySeed) -> Self {
        self.scenario.topology_seed = Some(seed);
        self
    }

    /// Sets the latency of requests and responses between clients and nodes.
    #[track_caller]
    pub fn client_latency(mut self, latency: impl Into<Latency>) -> Self {
        self.scenario.network.client_latency = read_back("network.client_latency", latency.into());
        self
    }

    /// Sets the probability that a message is lost.
    ///
    /// # Panics
    /// If the probability is not from 0 to 1.
    #[track_caller]
    pub fn loss(mut self, probability: f64) -> Self {
        self.scenario.network.loss = to_chance(probability);
        self
    }

    /// Sets the probability that a message arrives twice.
    ///
    /// # Panics
    /// If the probability is not from 0 to 1.
    #[track_caller]
    pub fn duplicate(mut self, probability: f64) -> Self {
        self.scenario.network.duplicate = to_chance(probability);
        self
    }

    /// Overrides the latency, loss or duplication of some links for the whole run.
    #[track_caller]
    pub fn links(mut self, links: LinkOverride) -> Self {
        self.scenario.network.links.push(read_back("network.links", links));
        self
    }

    /// Sets the topology that is announced to the nodes. Without it, they form a grid.
    #[track_caller]
    pub fn topology(mut self, topology: Topology) -> Self {
        self.scenario.topology = read_back("topology", topology);
        self
    }

    /// Sets how long a client waits for a response.
    #[track_caller]
    pub fn timeout(mut self, timeout: Span) -> Self {
        self.scenario.timeout = read_back("timeout", timeout);
        self
    }

    /// Sets the protocol's configuration.
    pub fn config(mut self, config: &N::Config) -> Self {
        // The rare paths are stored in the configuration, so carry them over to the new one.
        let rare_paths = self.scenario.protocol.list_rare_paths();
        self.scenario.protocol.config = Raw::of_config(config);
        if !rare_paths.is_empty() {
            self.scenario.protocol.set_rare_paths(&rare_paths);
        }
        self
    }

    /// Lets the nodes take a [rare path](rumormill_engine::node::Context::rare_path) with this probability.
    ///
    /// # Panics
    /// If the probability is not a number from 0 to 1.
    #[track_caller]
    pub fn rare_path(mut self, name: &str, probability: f64) -> Self {
        let mut rare_paths = self.scenario.protocol.list_rare_paths();
        rare_paths.insert(name.to_owned(), to_chance(probability));
        self.scenario.protocol.set_rare_paths(&rare_paths);
        self
    }

    /// Adds the load of the workload: requests per second over all clients, for a duration.
    pub fn load(mut self, rate: f64, duration: Span) -> Self {
        self.scenario.operations = None;
        let time_limit = format!("{}ns", duration.as_nanos());
        self.with_workload_setting("rate", rate.into()).with_workload_setting("time_limit", time_limit.into())
    }

    fn with_workload_setting(mut self, key: &str, value: serde_json::Value) -> Self {
        let config = &mut self.scenario.workload.config;
        let mut settings: serde_json::Value = serde_json::from_str(&config.0).unwrap_or_default();
        settings[key] = value;
        *config = Raw(settings.to_string());
        self
    }

    /// Delays the load and the random faults, for example to let the nodes find each other.
    #[track_caller]
    pub fn warmup(mut self, length: Span) -> Self {
        self.scenario.warmup = read_back("warmup", length);
        self
    }

    /// Sets the date at which `SystemTime` begins, in UTC, such as "2030-05-17" or "2030-05-17T08:30:00Z".
    ///
    /// # Panics
    /// If the text is no such date, or if the node has not set [`AMBIENT`](Node::AMBIENT).
    #[track_caller]
    pub fn start_date(mut self, date: &str) -> Self {
        assert!(AmbientKind::of::<N>() == AmbientKind::Virtual, "start_date {DATE_WITHOUT_EFFECT}");
        self.scenario.start_date = Some(or_panic(date.parse().map_err(|advice| format!("{date}: {advice}"))));
        self
    }

    /// Adds random faults for as long as the load lasts.
    #[track_caller]
    pub fn nemesis(mut self, nemesis: Nemesis) -> Self {
        self.scenario.nemesis = Some(read_back("nemesis", nemesis));
        self
    }

    /// Sets the protocol's name in scenario files.
    /// By default it is derived from the node's type: `MyNode` becomes `my-node`.
    pub fn protocol_name(mut self, name: &str) -> Self {
        self.scenario.protocol.name = name.to_owned();
        self
    }

    /// Starts the nodes.
    ///
    /// # Panics
    /// If a setting is invalid, or if the new nodes break an invariant. The message names it.
    #[track_caller]
    pub fn start(self) -> Cluster<N> {
        self.start_with(None)
    }

    /// Starts the nodes of a script, with the invariants and the clients of its test.
    #[track_caller]
    pub(crate) fn start_with_clients(self, invariants: Invariants<N>, clients: RunClients<N>) -> Cluster<N> {
        let mut cluster = self.start_with(Some(invariants));
        cluster.clients = Some(clients);
        cluster.script_senders.get_or_insert_default();
        cluster
    }

    /// Starts the nodes with these invariants, or else with those of their source.
    #[track_caller]
    fn start_with(self, invariants: Option<Invariants<N>>) -> Cluster<N> {
        let subject = self.subject;
        let validated = or_panic(check(&subject, NAME_IN_ERRORS, &self.scenario));
        let missing_durable = assert_durable(&subject, &validated);
        let scenario = explicit_schedule(&subject, &validated);
        let names =
            subject.role_layout(&scenario.protocol).map(|layout| show_to_handlers(&layout, scenario.nodes));
        let setup = draw_setup(&subject, &scenario);
        let mut sim = build_sim(&subject, &scenario, &setup).check_serialization();
        let log = LogQueue::default();
        sim.write_notes_to(&log);

        let supervision = Supervision::of_cluster(scenario.seed);
        if AmbientKind::of::<N>() == AmbientKind::Virtual {
            // The start is the only part of the run that is known, and so can be warmed up.
            let mut discarded = build_sim(&subject, &scenario, &setup).check_serialization();
            discarded.report_handlers_to(supervision.status());
            _ = catch_node_panic(|| discarded.start_nodes());
        }

        sim.report_handlers_to(supervision.status());
        sim.attach_invariants(
            invariants.unwrap_or_else(|| subject.source().begin_run(&scenario, &mut setup.clone())),
        );
        sim.start_nodes();

        let cluster = Cluster {
            sim,
            subject,
            scenario,
            setup,
            journal: Journal::new(self.checks_determinism),
            now: Time::ZERO,
            active_faults: Vec::new(),
            fates: None,
            triggers: Vec::new(),
            clients: None,
            clients_due: None,
            run_failed: Cell::new(false),
            script_senders: None,
            log,
            _names: names,
            supervision,
            missing_durable,
        };
        cluster.assert_invariants();
        cluster
    }
}

/// Returns a builder for the nodes of a subject.
pub fn to_cluster_builder<N: Node<Workload: Workload>>(
    subject: NodeSubject<N>,
    scenario: Scenario,
) -> Builder<N> {
    Builder { subject, ..Builder::new(scenario) }
}

/// Writes the value of a key as JSON and reads it again, because some of its limits are checked only then.
#[track_caller]
fn read_back<T: Serialize + DeserializeOwned>(key: &str, value: T) -> T {
    let json = or_panic(serde_json::to_string(&value));
    let read = Document::parse(NAME_IN_ERRORS, &json).and_then(|document| document.root().read());
    or_panic(read.map_err(|error| error.under_path(key).with_position(NAME_IN_ERRORS)))
}

/// Returns the setup of a cluster that a test controls. The workload's final reads are left out.
fn draw_setup<N: Node<Workload: Workload>>(subject: &NodeSubject<N>, scenario: &Scenario) -> Setup<N> {
    let mut setup = subject.draw_setup(scenario);
    setup.operations.retain(|operation| operation.phase == Phase::Storm);
    setup.when_busy = WhenBusy::StandIn;
    setup
}

/// Creates a simulator with the setup that a scenario has drawn, and with its current deviations.
pub(super) fn build_sim<'a, N: Node<Workload: Workload>>(
    subject: &NodeSubject<N>,
    scenario: &Scenario,
    drawn: &Setup<N>,
) -> Simulation<'a, N> {
    // A clone of the settings might share state with the nodes of another simulator.
    let config = subject.source().to_config(scenario);
    let setup = Setup { config, deviations: scenario.deviations.clone(), ..drawn.clone() };
    let collector = N::Workload::witness(&setup.members);
    let mut sim = Sim::with_start_date(setup, collector, scenario.start_date);
    // The storm of such a cluster lasts as long as its test.
    sim.set_rare_paths(to_rare_path_switch(scenario, Time::MAX));
    sim
}

#[track_caller]
fn to_chance(probability: f64) -> Chance {
    let error = || format!("{probability} is not a probability; write a number from 0 to 1");
    or_panic(Chance::new(probability).ok_or_else(error))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn new_builder() -> Builder<rumormill_engine::protocol::gossip::Gossip> {
        Cluster::new(2)
    }

    #[test]
    #[should_panic(expected = "the cluster: timeout: ")]
    fn a_value_that_no_file_can_have_is_refused() {
        _ = new_builder().timeout(Span::FOREVER);
    }

    #[test]
    #[should_panic(expected = "the cluster: network.latency: ")]
    fn the_start_checks_the_keys_of_the_scenario() {
        new_builder().latency(Latency::Uniform { min: Span::from_secs(2), max: Span::from_secs(1) }).start();
    }

    #[test]
    #[should_panic(expected = "the cluster: workload.broadcast.rate: ")]
    fn the_start_checks_the_settings_of_the_workload() {
        new_builder().load(-1.0, Span::from_secs(1)).start();
    }

    #[test]
    fn load_keeps_the_other_settings_of_the_workload() {
        let text = r#"{ "name": "x", "nodes": 2, "protocol": { "gossip": {} }, "workload": { "broadcast": { "workers": "random" } } }"#;
        let builder = Cluster::<rumormill_engine::protocol::gossip::Gossip>::from_scenario(text);
        let Raw(settings) = builder.load(7.5, Span::from_secs(1)).scenario.workload.config;
        assert!(settings.contains("random") && settings.contains("7.5"), "{settings}");
    }
}
