//! Nodes that speak the protocol of Maelstrom: each input is written to the node's process as a line of JSON,
//! and the lines that it prints are the node's effects. This module does not know how a process is stepped.

use std::sync::{Arc, Mutex};

use rumormill_engine::node::service::{Reply, parse_request};
use rumormill_engine::sim::Setup;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::watch::log_sink::LineKind;
use rumormill_linux::message_bytes;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::{ClientId, NodeId};
use rumormill_node::node::{Call, Input, InputOf, Source};
use rumormill_node::time::{Span, Time};
use rumormill_node::wire::Payload as _;
use rumormill_search::judging::summary::programs::{ProcessEnd, ProgramError, ProgramFailure};

use super::nodes::{Machines, Nodes, SharedRunState};
use super::run_state::RunState;
use super::stepped_process::{ProcessFailure, StepInput, StepOutput};
use super::{StartError, UnsupportedProgram};
use crate::process::external_node::{Body, ExternalNode, NodeContext, Timer, is_packet};
use crate::process::failures::to_process_end;
use crate::process::line::{Address, ParsedMessage, format_line, parse_line, with_in_reply_to};
use crate::process::open_requests::OpenRequests;
use crate::process::startup::{StartupStage, topology_fields};
use crate::process::violations::ViolationKind;
use crate::process::{guard, open_file_limit};

mod requests;

/// Sender of timer messages in the lockstep protocol.
const TIMER_SENDER: &str = "lockstep";

/// Latency of a message from a node to itself.
const SELF_SEND_LATENCY: Span = Span::from_nanos(1);

/// Time from the end of a fault to the start of a program that has exited because of it.
const MIN_RESTART_DELAY: Span = Span::from_millis(1);

pub(super) struct MessageNodes {
    run: RunState,
    machines: Box<dyn Machines>,
    /// By index.
    nodes: Vec<MessageNode>,
    kills: Vec<Fault>,
    /// The JSON fields of the `topology` request.
    topology: String,
    open_requests: OpenRequests,
    /// Unanswered client calls with their requests, by operation number.
    calls: IndexMap<usize, (Call, Body)>,
    /// Number of lines sent to programs so far, which is also the id of the next line.
    next_line_id: u64,
}

/// What is kept for a node outside of its process. A start resets it, except for `last_started_at`.
#[derive(Default)]
struct MessageNode {
    /// Bodies of the open requests to services, by id.
    /// If the node has forwarded a client's request, that client gets the response.
    service_requests: IndexMap<u64, (Body, Option<ClientId>)>,
    /// Messages of the node to itself, by id.
    self_messages: IndexMap<u64, Body>,
    /// The last id in `service_requests` and `self_messages`.
    last_id: u64,
    /// How far `continue_startup` has got.
    /// An answer first advances the stage in `RunState`, and this one follows after the step.
    stage: StartupStage,
    /// Client requests that are buffered until the node has finished its startup.
    queued_requests: Vec<(ClientId, Body, Call)>,
    /// The node's last output during startup, if that output does not end with a newline.
    partial_line: Vec<u8>,
    /// When the node last answered `init`.
    last_started_at: Option<Time>,
}

impl Nodes for MessageNodes {
    fn parts(&mut self) -> (&mut RunState, &mut dyn Machines) {
        (&mut self.run, &mut *self.machines)
    }

    fn note_fault(&mut self, fault: &Fault) {
        self.kills.extend(matches!(fault.fault, FaultKind::Kill(_)).then(|| fault.clone()));
    }

    fn start(&mut self, ctx: &mut NodeContext<'_>) {
        let node = &mut self.nodes[ctx.me().index()];
        *node = MessageNode { last_started_at: node.last_started_at, ..MessageNode::default() };
        match self.machines.start(&mut self.run, ctx) {
            Ok(()) => self.send_init(ctx),
            Err(StartError::NotStarted(error)) if open_file_limit::is_exhaustion(&error) => {
                self.run.report_spawn_failure(error, ctx);
            }
            Err(StartError::Exited { end, .. }) if self.restart_if_excused(end, ctx) => {}
            Err(StartError::Exited { text, location, .. }) => {
                self.run.report_violation(
                    ViolationKind::Ended,
                    UnsupportedProgram::Unready(text).to_string(),
                    ctx,
                );
                self.run.violations.set_location(ViolationKind::Ended, location);
            }
            Err(error) => self.run.report_violation(
                ViolationKind::Ended,
                UnsupportedProgram::from(error).to_string(),
                ctx,
            ),
        }
    }

    fn handle(&mut self, input: InputOf<ExternalNode>, ctx: &mut NodeContext<'_>) {
        let node = &mut self.nodes[ctx.me().index()];
        match input {
            Input::Request(request, call) => {
                let Source::Client(client) = ctx.source() else {
                    unreachable!("only clients send requests of the workload")
                };
                self.send_request(client, request, call, ctx);
            }
            Input::Message(_, message) if is_packet(&message) => {
                self.step(StepInput::Packet(&message.text), ctx)
            }
            Input::Message(from, Body { sender, text, .. }) => {
                self.send_line(&sender.unwrap_or_else(|| from.to_string()), &text, ctx);
            }
            Input::Timer(Timer::Own(id)) => {
                self.send_line(TIMER_SENDER, &format!("{{\"type\":\"timer\",\"timer\":{id}}}"), ctx);
            }
            // A traced program gets no timer messages: its sleeps and timeouts end when its clock is
            // advanced.
            Input::Timer(Timer::Tick) => self.step(StepInput::Time, ctx),
            Input::Timer(Timer::Note(id)) => {
                let Some(message) = node.self_messages.swap_remove(&id) else { return };
                self.handle(Input::Message(ctx.me(), message), ctx);
            }
            Input::Answer(id, answer) => {
                let Source::Service(service) = ctx.source() else {
                    unreachable!("only services send answers")
                };
                let Some((request, client)) = node.service_requests.swap_remove(&id) else { return };
                let body = with_in_reply_to(&Reply::from(&*answer).body(), &request.text);

                match client {
                    Some(client) => self.handle_reply(client, &body, ctx),
                    None => self.send_line(service.name(), &body, ctx),
                }
            }
            Input::Timer(Timer::Start(_)) => self.start(ctx),
            Input::Timer(Timer::Task(_) | Timer::Client(_) | Timer::Stop(_) | Timer::EndOfGrace(_))
            | Input::Topology => {}
        }
    }

    fn finish(&mut self) {
        self.report_unanswered_startup();
    }

    fn count_held_bytes(&self, node: NodeId) -> usize {
        let MessageNode { service_requests, self_messages, .. } = &self.nodes[node.index()];
        let to_services = service_requests.values().map(|(request, _)| request);
        self_messages.values().chain(to_services).map(message_bytes).sum()
    }
}

impl MessageNodes {
    pub(super) fn share(
        run: RunState,
        machines: Box<dyn Machines>,
        setup: &Setup<ExternalNode>,
    ) -> SharedRunState {
        let is_kill = |fault: &&Fault| matches!(fault.fault, FaultKind::Kill(_));
        SharedRunState::new(Arc::new(Mutex::new(MessageNodes {
            run,
            machines,
            nodes: (0..setup.members.id_count()).map(|_| MessageNode::default()).collect(),
            kills: setup.faults.iter().filter(is_kill).cloned().collect(),
            topology: topology_fields(&setup.members, setup.topology, setup.neighbours.as_deref()),
            open_requests: OpenRequests::default(),
            calls: IndexMap::default(),
            next_line_id: 0,
        })))
    }

    /// Gives the program a message.
    /// In the lockstep protocol the line also carries the time and a seed for random choices.
    fn send_line(&mut self, src: &str, body: &str, ctx: &mut NodeContext<'_>) {
        if self.machines.process(ctx.me()).is_none() {
            return self.step(StepInput::Time, ctx);
        }

        let mut lockstep_fields = String::new();
        if self.machines.is_lockstep() {
            // The seed is below 2^53, so that no JSON parser rounds it.
            let nanos = ctx.now().as_nanos();
            let seed = ctx.rng().next_word() >> 11;
            lockstep_fields =
                format!("\"at\":{}.{:06},\"seed\":{seed},", nanos / 1_000_000, nanos % 1_000_000);
        }

        let line = format_line(self.next_line_id, &src, ctx.me(), &lockstep_fields, body);
        self.next_line_id += 1;
        self.step(StepInput::Line(line.as_bytes()), ctx);
    }

    /// Gives the program an input, waits until it is handled, and turns the program's output into effects.
    fn step(&mut self, input: StepInput<'_>, ctx: &mut NodeContext<'_>) {
        let me = ctx.me();
        let output = match self.machines.step(&mut self.run, input, ctx) {
            Ok(output) => output,
            Err(failure) => {
                self.report_failure(failure, ctx);
                self.machines.kill(me);
                return self.step(StepInput::Time, ctx);
            }
        };

        let Some(process) = self.machines.process(me) else { return self.apply(output, ctx) };
        if let Some(stderr) = process.stderr_log.take_error() {
            self.run.incidents.add_error(ProgramError { node: me, at: Some(ctx.host_time()), stderr });
        }

        let node = &mut self.nodes[me.index()];
        if node.stage == StartupStage::Ready {
            return self.apply(output, ctx);
        }

        node.partial_line.clone_from(&process.output);
        self.apply(output, ctx);
        self.continue_startup(ctx);
    }

    fn apply(&mut self, StepOutput { lines, packets, timer_updates }: StepOutput, ctx: &mut NodeContext<'_>) {
        for line in lines {
            self.handle_line(&line, ctx);
        }

        for (receiver, packet) in packets {
            self.run.record_packet(&packet, ctx);
            // Packets to addresses outside the cluster are dropped.
            if receiver.0 < self.run.members.id_count() {
                ctx.send(receiver, packet);
            }
        }

        timer_updates.apply(ctx);
        if let Some(error) = timer_updates.error {
            self.run.report_violation(ViolationKind::WrongTimers, error, ctx);
        }
    }

    /// Parses and validates a line that the program has printed, and routes the message to a node, a service
    /// or a client.
    fn handle_line(&mut self, line: &[u8], ctx: &mut NodeContext<'_>) {
        let me = ctx.me();
        let run = &mut self.run;
        if let Some(error) = guard::parse_spawn_error(line) {
            return run.report_spawn_failure(error, ctx);
        }

        run.log(LineKind::Sent, line, ctx);
        let ParsedMessage { src, dest, body, warnings } = match parse_line(line, me, &run.members) {
            Ok(message) => message,
            Err((kind, text)) => return run.report_violation(kind, text, ctx),
        };

        for (kind, text) in warnings {
            run.report_violation(kind, text, ctx);
        }

        if let Err((kind, text)) = self.open_requests.check_sender(src, line) {
            return run.report_violation(kind, text, ctx);
        }

        run.sent_bytes += message_bytes(&body);
        if !matches!(dest, Address::Client(_)) {
            run.traffic.count(&body, ctx.host_time());
        }

        let node = &mut self.nodes[me.index()];
        match dest {
            Address::Node(dst) => {
                let sender = (src != Address::Node(me)).then(|| src.to_string());
                let message = Body { sender, ..body };
                if dst != me {
                    return ctx.send(dst, message);
                }

                // Unlike that of a node in Rust, such a message takes some time.
                node.last_id += 1;
                node.self_messages.insert(node.last_id, message);
                ctx.set_timer(Timer::Note(node.last_id), SELF_SEND_LATENCY);
            }
            // If the node forwards a client's request, the service's response goes to that client.
            // Unsupported requests are dropped.
            Address::Service(service) => {
                let request = parse_request(&body.text).filter(|request| service.answers(request));
                let Some(request) = request else {
                    run.violations.misused_service = Some(service);
                    return;
                };
                let client = if let Address::Client(client) = src { Some(client) } else { None };
                node.last_id += 1;
                node.service_requests.insert(node.last_id, (body, client));
                ctx.ask(service, node.last_id, request);
            }
            Address::Client(client) => self.handle_reply(client, &body.text, ctx),
        }
    }

    /// If a fault excuses the end of the node's program, starts it again after that fault.
    /// Returns whether one does.
    fn restart_if_excused(&mut self, end: ProcessEnd, ctx: &mut NodeContext<'_>) -> bool {
        let Some(excuse) = self.machines.find_excuse(ctx.me(), end) else { return false };
        self.run.incidents.excused_exits.push((ctx.me(), excuse.cause.describe()));
        let start_count = self.run.startups[ctx.me().index()].start_count;
        ctx.set_timer(Timer::Start(start_count), excuse.fault_end.since(ctx.host_time()) + MIN_RESTART_DELAY);
        true
    }

    /// Reports a process that has failed to handle an input, with the end of its stderr.
    fn report_failure(&mut self, failure: ProcessFailure, ctx: &mut NodeContext<'_>) {
        if !self.machines.is_to_blame(&mut self.run, failure, ctx) {
            return;
        }

        let text = self.machines.describe_failure(ctx.me(), failure);
        let Some(process) = self.machines.process(ctx.me()) else { return };
        let (kind, end) = match failure {
            ProcessFailure::Ended => (ViolationKind::Ended, to_process_end(process.handle.exit_status())),
            ProcessFailure::Hangs | ProcessFailure::Polls => (ViolationKind::Hangs, ProcessEnd::Stopped),
            ProcessFailure::Floods | ProcessFailure::FloodsSockets | ProcessFailure::FloodsStderr => {
                (ViolationKind::Floods, ProcessEnd::Stopped)
            }
            ProcessFailure::OutOfMemory => (ViolationKind::TakesMemory, ProcessEnd::Stopped),
        };

        process.stderr_log.flush();
        let stderr = process.stderr_log.last_lines();
        let location =
            if failure == ProcessFailure::Ended { process.stderr_log.locate_crash(end) } else { None };
        let last_input = process.last_input.to_text();
        if failure == ProcessFailure::Ended && self.restart_if_excused(end, ctx) {
            return;
        }

        let node = ctx.me();
        let at = ctx.host_time();
        self.run.incidents.failures.push(ProgramFailure { node, at, end, stderr, last_input });
        self.run.report_violation(kind, text, ctx);
        self.run.violations.set_location(kind, location);
    }
}
