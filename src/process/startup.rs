//! Cluster startup: each node gets `init`. After all nodes have answered `init`, each node gets `topology`.
//!
//! Maelstrom sends `init` to all nodes in parallel, so a node may get a message from a peer before its own `init`. To make this race
//! reproducible, the runner sends `init` to one node after the other. One node, drawn from the seed, gets `init` only after all others have
//! answered.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::line::{Address, check_keys, shorten_line, type_tag};
use super::open_requests::RequestKind;
use super::process_tree::ProcessTimeout;
use super::{Runner, read_clock};
use crate::base::id::{ClientId, Members, NodeId};
use crate::base::rng::Key;
use crate::base::time::Span;
use crate::base::topology::{Adjacency, Topology};

/// Maximum total of the random delays that stagger the nodes' `init` messages.
const MAX_INIT_STAGGER: Span = Span::from_millis(50);

/// The two startup requests. In each round, every node gets its request from a separate client.
#[derive(Clone, Copy, Debug)]
pub(super) enum StartupRound {
    Init = 0,
    Topology = 1,
}

/// Startup state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(super) enum StartupStage {
    /// The node has not answered `init`.
    #[default]
    AwaitsInit,
    /// The node has answered `init`, but not `topology`.
    AwaitsTopology,
    /// The node accepts requests.
    Ready,
    /// The node has given a wrong answer to `init` or `topology`. The answer is reported, and the runner does not wait for the node.
    Failed,
}

impl Runner<'_> {
    /// Starts all nodes and waits until they are ready. Then the time of the run begins.
    pub(super) fn start_nodes(&mut self, interrupt: &AtomicBool) -> io::Result<()> {
        let mut order: Vec<NodeId> = self.members.iter().collect();
        for node in &order {
            self.spawn(*node)?;
        }
        let mut rng = Key::new(self.seed, "start").stream();
        rng.shuffle(&mut order);
        // The last node gets `init` only after all others have answered.
        let (others, last) = order.split_at(order.len().saturating_sub(1));
        for nodes in [others, last] {
            for node in nodes {
                let delay = rng.below(MAX_INIT_STAGGER.as_nanos() / order.len() as u64);
                self.poll_for(Duration::from_nanos(delay), interrupt)?;
                self.send_init(*node);
            }
            self.wait_for_stage(nodes, StartupStage::AwaitsTopology, interrupt)?;
        }
        if self.judge.tells_topology() {
            order.retain(|node| self.host(*node).stage == StartupStage::AwaitsTopology);
            order.iter().for_each(|node| self.send_topology(*node));
            self.wait_for_stage(&order, StartupStage::Ready, interrupt)?;
        }
        self.run_began = Some(read_clock());
        for host in &mut self.hosts {
            host.cpu_samples.clear();
        }
        order.iter().for_each(|node| self.sample_cpu(*node));
        Ok(())
    }

    /// Waits until the nodes have reached a startup stage. Reports nodes that take too long.
    fn wait_for_stage(
        &mut self,
        nodes: &[NodeId],
        stage: StartupStage,
        interrupt: &AtomicBool,
    ) -> io::Result<()> {
        // The time limit for an answer to `init` or `topology` is twice the timeout of a client's request.
        let timeout = self.timeout + self.timeout;
        let limit = Duration::from_nanos(timeout.as_nanos());
        let mut timeouts: Vec<_> = nodes.iter().map(|node| (*node, ProcessTimeout::start(limit))).collect();
        let is_starting = |runner: &Self, node: NodeId| {
            let host = runner.host(node);
            host.stage < stage && host.process.is_some() && host.stdout_closed.is_none()
        };
        let is_awaited = |runner: &Self, (node, limit): &mut (NodeId, ProcessTimeout)| {
            is_starting(runner, *node) && !runner.has_timed_out(*node, limit)
        };
        while timeouts.iter_mut().any(|entry| is_awaited(self, entry)) {
            if interrupt.load(Ordering::Relaxed) {
                return Ok(());
            }
            self.poll_for(Duration::from_millis(5), interrupt)?;
        }
        let (kind, request) = match stage {
            StartupStage::AwaitsTopology => ("hangs at init", "init"),
            StartupStage::AwaitsInit | StartupStage::Ready | StartupStage::Failed => {
                ("hangs at topology", "topology")
            }
        };
        for node in nodes.iter().copied() {
            if is_starting(self, node) {
                let text = format!(
                    "did not answer {request} within {timeout}; answer it with {request}_ok, and flush stdout after each line"
                );
                self.report_violation(node, kind, text);
            }
        }
        Ok(())
    }

    /// Handles process outputs and due messages for `duration`.
    fn poll_for(&mut self, duration: Duration, interrupt: &AtomicBool) -> io::Result<()> {
        let start = read_clock();
        loop {
            self.handle_due_events(self.now());
            let remaining = duration.saturating_sub(start.elapsed());
            if remaining.is_zero() || interrupt.load(Ordering::Relaxed) {
                return Ok(());
            }
            self.poll_outputs(remaining.min(Duration::from_millis(2)))?;
        }
    }

    /// Returns how long the startup took, or how long it has taken so far.
    pub(super) fn startup_duration(&self) -> Span {
        Span::from_nanos((self.run_began.unwrap_or_else(read_clock) - self.startup_began).as_nanos() as u64)
    }

    /// Sends `init` to a node. For each node, a separate client sends `init` and disconnects after the answer.
    pub(super) fn send_init(&mut self, node: NodeId) {
        let fields = init_fields(node, &self.members);
        let client = self.startup_client(node, StartupRound::Init);
        self.send_startup_request(client, node, RequestKind::Init, &fields);
    }

    pub(super) fn send_topology(&mut self, node: NodeId) {
        let fields = self.topology.clone();
        let client = self.startup_client(node, StartupRound::Topology);
        self.send_startup_request(client, node, RequestKind::Topology, &fields);
    }

    /// Returns the client that sends `init` or `topology` to a node.
    fn startup_client(&self, node: NodeId, round: StartupRound) -> ClientId {
        let index = self.members.iter().position(|other| other == node).unwrap_or_default();
        ClientId(round as u32 * self.members.present_count() + index as u32)
    }

    fn send_startup_request(&mut self, client: ClientId, node: NodeId, kind: RequestKind, fields: &str) {
        self.open_requests.reset_client(client);
        let msg_id = self.open_requests.add_request(client, kind, self.now());
        _ = self.write(Address::Client(client), node, &format!("{{{fields},\"msg_id\":{msg_id}}}"));
    }

    /// Handles a node's answer to `init` or `topology`.
    pub(super) fn handle_startup_reply(
        &mut self,
        node: NodeId,
        kind: RequestKind,
        client: ClientId,
        body: &str,
    ) {
        // As in Maelstrom, a node that was killed gets no new `topology`.
        let sends_topology = self.judge.tells_topology() && !self.backlogs.is_killed(node);
        if kind == RequestKind::Init {
            self.open_requests.disconnect(client);
            // If the node has restarted, deliver the messages and requests that arrived before it answered its new `init`.
            self.backlogs.close_queue(node).into_iter().for_each(|input| self.deliver_input(input));
        }
        let stage = stage_after_reply(kind, sends_topology, body).unwrap_or_else(|text| {
            self.report_violation(node, "refuses to start", text);
            StartupStage::Failed
        });
        self.hosts[node.index()].stage = stage;
        // A node that restarts during the run gets `topology` at once.
        if stage == StartupStage::AwaitsTopology && self.run_began.is_some() {
            self.send_topology(node);
        }
    }
}

/// Checks an answer to `init` or `topology`, and returns the node's new stage.
///
/// # Errors
/// A description of the wrong answer, as a sentence without its subject: the node's name goes before it.
pub(super) fn stage_after_reply(
    kind: RequestKind,
    sends_topology: bool,
    body: &str,
) -> Result<StartupStage, String> {
    let (request, next_stage) = match kind {
        RequestKind::Init if sends_topology => ("init", StartupStage::AwaitsTopology),
        RequestKind::Init => ("init", StartupStage::Ready),
        RequestKind::Topology | RequestKind::Operation(_) => ("topology", StartupStage::Ready),
    };
    let expected = format!("{request}_ok");
    if type_tag(body) != expected {
        return Err(format!(
            "answers {request} with {}; answer it with {expected}",
            shorten_line(body.as_bytes())
        ));
    }
    // Maelstrom has a schema for `topology_ok`, but none for `init_ok`.
    match kind {
        RequestKind::Topology => {
            check_keys(&expected, body, &[]).map(|()| next_stage).map_err(|(_, text)| text)
        }
        RequestKind::Init | RequestKind::Operation(_) => Ok(next_stage),
    }
}

/// Formats the fields of `init`: the node's name and the names of all nodes.
pub(super) fn init_fields(node: NodeId, members: &Members) -> String {
    format!("\"type\":\"init\",\"node_id\":\"{node}\",\"node_ids\":{}", json_list(members.iter()))
}

/// Formats the fields of `topology`: the neighbours of each node.
pub(super) fn topology_fields(members: &Members, topology: Topology, links: Option<&Adjacency>) -> String {
    let nodes: Vec<NodeId> = members.iter().collect();
    let neighbours: Vec<String> = match links {
        Some(links) => {
            nodes.iter().map(|node| json_list(links.of(*node).unwrap_or_default().iter().copied())).collect()
        }
        None => {
            let by_index = topology.all_neighbours(nodes.len() as u32);
            by_index.iter().map(|peers| json_list(peers.iter().map(|peer| nodes[peer.index()]))).collect()
        }
    };
    let entries: Vec<String> =
        nodes.iter().zip(neighbours).map(|(node, peers)| format!("\"{node}\":{peers}")).collect();
    format!("\"type\":\"topology\",\"topology\":{{{}}}", entries.join(","))
}

fn json_list(nodes: impl Iterator<Item = NodeId>) -> String {
    let names: Vec<String> = nodes.map(|node| format!("\"{node}\"")).collect();
    format!("[{}]", names.join(","))
}
