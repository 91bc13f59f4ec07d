//! The requests of clients, `init` and `topology`, and the answers of programs to them.

use rumormill_engine::sim::fault::Fault;
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::node::{Call, ErrorCode};
use rumormill_node::time::Time;

use super::MessageNodes;
use crate::process::external_node::{Body, NodeContext};
use crate::process::line::{in_reply_to, parse_response, shorten_line, with_msg_id};
use crate::process::open_requests::{RequestKind, SentRequest, describe_late_reply};
use crate::process::startup::{self, StartupRound, StartupStage};
use crate::process::violations::ViolationKind;

/// Smallest id of the clients that send `init` and `topology`. Clients that send operations have smaller ids.
const FIRST_STARTUP_CLIENT: u32 = 1_000_000_000;

/// Returns the client that sends `init` or `topology` to a node.
fn startup_client(node: NodeId, round: StartupRound) -> ClientId {
    ClientId(FIRST_STARTUP_CLIENT + 2 * node.0 + round as u32)
}

impl MessageNodes {
    /// Sends `init` to a process that has just started.
    pub(super) fn send_init(&mut self, ctx: &mut NodeContext<'_>) {
        let me = ctx.me();
        self.open_requests.reset_client(startup_client(me, StartupRound::Init));
        self.open_requests.reset_client(startup_client(me, StartupRound::Topology));
        self.run.startups[me.index()].stage = StartupStage::AwaitsInit;
        let lockstep_field = if self.machines.is_lockstep() { ",\"lockstep\":1" } else { "" };
        let fields = format!("{}{lockstep_field}", startup::init_fields(me, &self.run.members));
        self.send_startup_request(StartupRound::Init, &fields, ctx);
    }

    /// Sends `init` or `topology` with these JSON fields.
    fn send_startup_request(&mut self, round: StartupRound, fields: &str, ctx: &mut NodeContext<'_>) {
        let client = startup_client(ctx.me(), round);
        let msg_id = self.open_requests.add_request(client, RequestKind::Startup(round), Time::ZERO);
        self.send_line(&client.to_string(), &with_msg_id(&format!("{{{fields}}}"), msg_id), ctx);
    }

    /// Continues a node's startup: sends `topology` once `init` is answered, and the queued requests once the
    /// startup is over.
    pub(super) fn continue_startup(&mut self, ctx: &mut NodeContext<'_>) {
        let node = &mut self.nodes[ctx.me().index()];
        match (node.stage, self.run.startups[ctx.me().index()].stage) {
            (StartupStage::AwaitsInit, StartupStage::AwaitsTopology) => {
                node.stage = StartupStage::AwaitsTopology;
                self.send_startup_request(StartupRound::Topology, &self.topology.clone(), ctx);
            }
            (_, StartupStage::Ready | StartupStage::Failed) => {
                node.stage = StartupStage::Ready;
                self.machines.allow_stalls(ctx.me());
                for (client, request, call) in std::mem::take(&mut node.queued_requests) {
                    self.send_request(client, request, call, ctx);
                }
            }
            (_, StartupStage::AwaitsInit | StartupStage::AwaitsTopology) => {}
        }
    }

    /// Sends the program a client's request.
    /// As in Maelstrom, requests are queued during the node's first startup, but not after a restart.
    pub(super) fn send_request(
        &mut self,
        client: ClientId,
        request: Body,
        call: Call,
        ctx: &mut NodeContext<'_>,
    ) {
        let node = &mut self.nodes[ctx.me().index()];
        if node.stage != StartupStage::Ready && self.run.startups[ctx.me().index()].start_count == 1 {
            return node.queued_requests.push((client, request, call));
        }

        let operation = call.number() as usize;
        let msg_id =
            self.open_requests.add_request(client, RequestKind::Operation(operation), ctx.host_time());
        let body = with_msg_id(&request.text, msg_id);
        self.calls.insert(operation, (call, request));
        self.send_line(&client.to_string(), &body, ctx);
    }

    /// Handles a message to a client, from a node or from a service that answers on behalf of the node.
    pub(super) fn handle_reply(&mut self, client: ClientId, body: &str, ctx: &mut NodeContext<'_>) {
        let judge = self.run.judge;
        let in_reply_to = in_reply_to(body);
        let (operation, latency) = match self.open_requests.match_reply(client, in_reply_to) {
            Ok(SentRequest { kind: RequestKind::Operation(operation), sent_at }) => {
                (operation, ctx.host_time().since(sent_at))
            }
            Ok(SentRequest { kind: RequestKind::Startup(round), .. }) => {
                return self.handle_startup_reply(round, body, ctx);
            }
            Err(mismatch) => {
                let (kind, text) = mismatch.describe(client, in_reply_to, body);
                return self.run.report_violation(kind, text, ctx);
            }
        };

        if let Some(timeout) = self.run.client_timeout.filter(|timeout| latency > *timeout) {
            let request = self.calls.get(&operation).map(|(_, request)| request);
            let is_disconnected = request.is_some_and(|request| !judge.waits_on(judge.effect(request)));
            let (kind, text) = describe_late_reply(client, latency, timeout, is_disconnected, body);
            self.run.report_violation(kind, text, ctx);
        }

        let Some((call, _)) = self.calls.swap_remove(&operation) else { return };
        match parse_response(judge, body) {
            Ok(Ok(response)) => ctx.reply(call, response),
            Ok(Err(rejection)) => ctx.reject(call, rejection.code, rejection.text),
            Err((kind, text)) => {
                self.run.report_violation(kind, text, ctx);
                ctx.reject(call, ErrorCode::Crash, "invalid response");
            }
        }
    }

    /// Handles a node's answer to `init` or `topology`.
    fn handle_startup_reply(&mut self, round: StartupRound, body: &str, ctx: &NodeContext<'_>) {
        let was_killed =
            round == StartupRound::Init && self.record_start_and_check_kill(ctx.me(), ctx.host_time());
        let sends_topology = self.run.judge.tells_topology() && !was_killed;
        let stage = startup::check_startup_reply(round, sends_topology, body).unwrap_or_else(|text| {
            self.run.report_violation(ViolationKind::RefusesToStart, text, ctx);
            StartupStage::Failed
        });
        self.run.startups[ctx.me().index()].stage = stage;
    }

    /// Records a start of a node, and returns whether a `kill` fault hit the node since its previous start.
    /// Maelstrom does not send `topology` again after a `kill`.
    fn record_start_and_check_kill(&mut self, node: NodeId, now: Time) -> bool {
        let previous_start = self.nodes[node.index()].last_started_at.replace(now);
        let Some(previous_start) = previous_start else { return false };
        let affects_node = |fault: &Fault| fault.hosts().is_some_and(|nodes| nodes.contains(node));
        self.kills.iter().any(|fault| (previous_start..now).contains(&fault.at) && affects_node(fault))
    }

    /// At the end of a run, reports nodes that never answered `init` or `topology`, unless an earlier problem
    /// may explain their silence.
    pub(super) fn report_unanswered_startup(&mut self) {
        if self.run.first_violation().is_some() {
            return;
        }
        for round in [StartupRound::Init, StartupRound::Topology] {
            let (request, kind) = round.request_and_violation();
            for ClientId(client) in self.open_requests.clients_waiting_for(RequestKind::Startup(round)) {
                // Each node has two startup clients, one for each round (see `startup_client`).
                let node = NodeId((client - FIRST_STARTUP_CLIENT) / 2);
                let detail = match &self.nodes[node.index()].partial_line[..] {
                    [] => String::new(),
                    line => format!("; it printed this without an end of line: {}", shorten_line(line)),
                };

                let text = format!(
                    "never answered {request}; answer it with {request}_ok, set in_reply_to to its msg_id, and flush stdout after each line{detail}"
                );
                self.run.violations.add(node, Time::ZERO, kind, text);
            }
        }
    }
}
