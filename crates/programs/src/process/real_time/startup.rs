//! Starts the nodes of a run in real time.
//!
//! Maelstrom sends `init` to all nodes in parallel, so a node may get a message from a peer before its own
//! `init`. To make this race reproducible, the runner sends `init` to one node after the other. One node,
//! drawn from the seed, gets `init` only after all others have answered.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::rng::Key;
use rumormill_node::time::Span;

use super::Runner;
use crate::process::line::Address;
use crate::process::open_requests::RequestKind;
use crate::process::process_tree::ProcessTimeout;
use crate::process::read_clock;
use crate::process::startup::{StartupRound, StartupStage, check_startup_reply, init_fields};
use crate::process::violations::ViolationKind;

/// Maximum total of the random delays that stagger the nodes' `init` messages.
const MAX_INIT_STAGGER: Span = Span::from_millis(50);

impl Runner<'_> {
    /// Starts all nodes and waits until they are ready. The run's clock starts only then.
    pub(super) fn start_nodes(&mut self, interrupt: &AtomicBool) -> io::Result<()> {
        let mut shuffled_nodes: Vec<NodeId> = self.members.iter().collect();
        for node in &shuffled_nodes {
            self.spawn(*node)?;
        }

        let mut rng = Key::new(self.seed, "start").stream();
        rng.shuffle(&mut shuffled_nodes);

        // The last node gets `init` only after all others have answered.
        let (early_nodes, last_node) = shuffled_nodes.split_at(shuffled_nodes.len().saturating_sub(1));
        for nodes in [early_nodes, last_node] {
            for node in nodes {
                let delay = rng.below(MAX_INIT_STAGGER.as_nanos() / shuffled_nodes.len() as u64);
                self.handle_events_for(Duration::from_nanos(delay), interrupt)?;
                self.send_init(*node);
            }
            self.wait_for_answers(nodes, StartupRound::Init, interrupt)?;
        }

        if self.judge.tells_topology() {
            shuffled_nodes.retain(|node| self.host(*node).stage == StartupStage::AwaitsTopology);
            for node in &shuffled_nodes {
                self.send_topology(*node);
            }
            self.wait_for_answers(&shuffled_nodes, StartupRound::Topology, interrupt)?;
        }

        self.run_started_at.get_or_init(read_clock);
        for host in &mut self.hosts {
            host.cpu_samples.clear();
        }

        for node in &shuffled_nodes {
            self.sample_cpu(*node);
        }
        Ok(())
    }

    /// Waits until the nodes have answered the request of a startup round. Reports nodes that take too long.
    fn wait_for_answers(
        &mut self,
        nodes: &[NodeId],
        round: StartupRound,
        interrupt: &AtomicBool,
    ) -> io::Result<()> {
        let next_stage = match round {
            StartupRound::Init => StartupStage::AwaitsTopology,
            StartupRound::Topology => StartupStage::Ready,
        };

        // The time limit for an answer to `init` or `topology` is twice the timeout of a client's request.
        let timeout = self.timeout + self.timeout;
        let limit = Duration::from_nanos(timeout.as_nanos());
        let mut timeouts: Vec<_> = nodes.iter().map(|node| (*node, ProcessTimeout::start(limit))).collect();
        let is_starting = |runner: &Self, node: NodeId| {
            let host = runner.host(node);
            host.stage < next_stage && host.process.is_some() && host.stdout_closed_at.is_none()
        };

        let is_waiting = |runner: &Self, (node, timeout): &mut (NodeId, ProcessTimeout)| {
            is_starting(runner, *node) && !runner.has_timed_out(*node, timeout)
        };

        while timeouts.iter_mut().any(|entry| is_waiting(self, entry)) {
            if interrupt.load(Ordering::Relaxed) {
                return Ok(());
            }
            self.handle_events_for(Duration::from_millis(5), interrupt)?;
        }

        let (request, kind) = round.request_and_violation();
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
    fn handle_events_for(&mut self, duration: Duration, interrupt: &AtomicBool) -> io::Result<()> {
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
        let startup_ended_at = self.run_started_at.get().copied().unwrap_or_else(read_clock);
        Span::from_nanos((startup_ended_at - self.startup_started_at).as_nanos() as u64)
    }

    /// Sends `init` to a node.
    /// For each node, a separate client sends `init` and disconnects after the answer.
    pub(super) fn send_init(&mut self, node: NodeId) {
        self.send_startup_request(node, StartupRound::Init, &init_fields(node, &self.members));
    }

    fn send_topology(&mut self, node: NodeId) {
        self.send_startup_request(node, StartupRound::Topology, &self.topology.clone());
    }

    /// Sends `init` or `topology` with these JSON fields, from the client that is reserved for this node and
    /// round.
    fn send_startup_request(&mut self, node: NodeId, round: StartupRound, fields: &str) {
        let index = self.members.iter().position(|member| member == node).unwrap_or_default();
        let client = ClientId(round as u32 * self.members.present_count() + index as u32);
        self.open_requests.reset_client(client);
        let msg_id = self.open_requests.add_request(client, RequestKind::Startup(round), self.now());
        _ = self.write(Address::Client(client), node, &format!("{{{fields},\"msg_id\":{msg_id}}}"));
    }

    /// Handles a node's answer to `init` or `topology`.
    pub(super) fn handle_startup_reply(
        &mut self,
        node: NodeId,
        round: StartupRound,
        client: ClientId,
        body: &str,
    ) {
        // As in Maelstrom, a node that was killed gets no new `topology`.
        let sends_topology = self.judge.tells_topology() && !self.backlogs.is_killed(node);
        if round == StartupRound::Init {
            self.open_requests.disconnect(client);
            // If the node has restarted, deliver the messages and requests that arrived before it answered
            // its new `init`.
            for input in self.backlogs.close_queue(node) {
                self.deliver_input(input);
            }
        }

        let stage = check_startup_reply(round, sends_topology, body).unwrap_or_else(|text| {
            self.report_violation(node, ViolationKind::RefusesToStart, text);
            StartupStage::Failed
        });
        self.hosts[node.index()].stage = stage;

        // A node that restarts during the run gets `topology` at once.
        if stage == StartupStage::AwaitsTopology && self.run_started_at.get().is_some() {
            self.send_topology(node);
        }
    }
}
