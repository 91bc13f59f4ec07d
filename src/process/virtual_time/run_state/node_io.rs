//! Gives inputs to external programs, and translates their output into the effects of a simulated node.

use rumormill_core::internal::{LineKind, ProgramError, report_stall};
use rumormill_linux::message_bytes;

use super::{ProgramRunState, SharedRunState, TIMER_SENDER, startup_client};
use crate::base::id::{ClientId, NodeId};
use crate::base::time::Span;
use crate::node::service::parse_request;
use crate::node::{Call, Context};
use crate::process::external_node::{
    Body, ExternalNode, PACKET_SENDER, SCRIPT_SENDER, SELF_SEND_LATENCY, Timer,
};
use crate::process::line::{Address, ParsedMessage, parse_line, shorten_line};
use crate::process::startup::{self, StartupRound, StartupStage};
use crate::process::stderr::log_message;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::stepped_process::{ProcessFailure, StepInput, StepOutput, TimerUpdates};
use crate::process::virtual_time::{StartError, UnsupportedProgram};
use crate::process::{guard, open_file_limit};

impl ExternalNode {
    /// Starts the node's process, and sends it `init`.
    pub(in crate::process) fn start_process(
        &mut self,
        state: &SharedRunState,
        ctx: &mut Context<'_, ExternalNode>,
    ) {
        let me = ctx.me();
        let init_client = startup_client(me, StartupRound::Init);
        let init_body = {
            let shared = &mut *state.lock();
            match shared.next_process(me, shared.stderr_destination(ctx)) {
                Ok(process) => self.process = Some((process, shared.pool)),
                Err(StartError::NotStarted(error)) if open_file_limit::is_exhaustion(&error) => {
                    return shared.report_spawn_failure(me, ctx.host_time(), error);
                }
                Err(error) => {
                    return shared.report_violation(
                        me,
                        ctx.host_time(),
                        ViolationKind::Ended,
                        UnsupportedProgram::from(error).to_string(),
                    );
                }
            }
            shared.open_requests.reset_client(init_client);
            shared.open_requests.reset_client(startup_client(me, StartupRound::Topology));
            shared.nodes[me.index()].stage = StartupStage::AwaitsInit;
            let is_lockstep = self.process.as_ref().is_some_and(|(process, _)| process.is_lockstep());
            let lockstep_field = if is_lockstep { ",\"lockstep\":1" } else { "" };
            let fields = format!("{}{lockstep_field}", startup::init_fields(me, &shared.members));
            shared.register_startup_request(init_client, StartupRound::Init, &fields)
        };
        self.step(&init_client.to_string(), &init_body, ctx);
    }

    /// Sends the program a client's request. As in Maelstrom, requests are queued during the node's first startup, but not after a restart.
    pub(in crate::process) fn send_request(
        &mut self,
        client: ClientId,
        request: Body,
        call: Call,
        ctx: &mut Context<'_, ExternalNode>,
    ) {
        let is_first_start = || ctx.config().lock().nodes[ctx.me().index()].start_count == 1;
        if self.startup != StartupStage::Ready && is_first_start() {
            return self.queued_requests.push((client, request, call));
        }
        let body = ctx.config().lock().register_request(client, request, call, ctx.host_time());
        self.step(&client.to_string(), &body, ctx);
    }

    /// Continues a node's startup: sends `topology` once `init` is answered, and the queued requests once the startup is over.
    fn continue_startup(&mut self, ctx: &mut Context<'_, ExternalNode>) {
        let me = ctx.me();
        let stage = ctx.config().lock().nodes[me.index()].stage;
        match (self.startup, stage) {
            (StartupStage::AwaitsInit, StartupStage::AwaitsTopology) => {
                self.startup = StartupStage::AwaitsTopology;
                let client = startup_client(me, StartupRound::Topology);
                let topology_body = {
                    let shared = &mut *ctx.config().lock();
                    let fields = shared.topology.clone();
                    shared.register_startup_request(client, StartupRound::Topology, &fields)
                };
                self.step(&client.to_string(), &topology_body, ctx);
            }
            (_, StartupStage::Ready | StartupStage::Failed) => {
                self.startup = StartupStage::Ready;
                for (client, request, call) in std::mem::take(&mut self.queued_requests) {
                    self.send_request(client, request, call, ctx);
                }
            }
            (_, StartupStage::AwaitsInit | StartupStage::AwaitsTopology) => {}
        }
    }

    /// Sends an input to the program, waits until the input is handled, and turns the program's output into effects.
    pub(in crate::process) fn step(&mut self, src: &str, body: &str, ctx: &mut Context<'_, ExternalNode>) {
        let Some((process, _)) = &mut self.process else {
            return ctx.config().lock().step_kernel((src == PACKET_SENDER).then_some(body), ctx);
        };
        // The seed is below 2^53, so that no JSON parser rounds it.
        let (me, now, seed) = (ctx.me(), ctx.now(), ctx.rng().next_word() >> 11);
        let host_time = ctx.host_time();
        let mut shared = ctx.config().lock();
        let is_lockstep = process.is_lockstep();
        // A traced program gets no timer messages: its sleeps and timeouts end when its clock is advanced.
        let needs_line = is_lockstep || (src != TIMER_SENDER && src != PACKET_SENDER);
        let line = (needs_line && src != SCRIPT_SENDER)
            .then(|| shared.format_line(src, me, is_lockstep.then_some((now, seed)), body));
        if let Some(input) = line.as_deref().or((src == PACKET_SENDER).then_some(body)) {
            log_message(
                shared.log_sink.as_deref(),
                shared.to_scenario_time(host_time),
                LineKind::Received,
                me,
                input.as_bytes(),
            );
            process.process().last_input.set(input.as_bytes());
        }
        process.process().stderr_log.assign_to(shared.stderr_destination(ctx));
        if let Some(processor) = &mut shared.processor {
            process.pin_to(processor.cpu());
        }
        let input = match &line {
            Some(line) => StepInput::Line(line.as_bytes()),
            None if src == PACKET_SENDER => StepInput::Packet(body),
            None if src == SCRIPT_SENDER => StepInput::Line(body.as_bytes()),
            None => StepInput::Time,
        };
        // No node has to expect a message while it still handles `init`.
        let is_ready = self.startup == StartupStage::Ready;
        process.set_stall_pace(shared.stalls[me.index()].pace_at(host_time).filter(|_| is_ready));
        let result = process.step(shared.read_clocks(me, host_time), input);
        let result = if shared.has_server_ended(process) { Err(ProcessFailure::Ended) } else { result };
        shared.record_gaps(me, process.take_gaps());
        shared.start_syncs(ctx);
        if self.startup != StartupStage::Ready {
            shared.nodes[me.index()].partial_line.clone_from(&process.process().output);
        }
        let StepOutput { stray_output, lines, packets, timer_updates, caveats, child_exits, stalls } =
            match result {
                Ok(output) => output,
                Err(failure) => {
                    shared.report_failure(me, host_time, process, failure);
                    if let Some((process, _)) = self.process.take() {
                        shared.close_sockets(me, process);
                    }
                    return shared.step_kernel(None, ctx);
                }
            };
        process.process().stderr_log.end_step();
        // Servers log errors whenever a peer is down.
        if let Some(stderr) = process.process().stderr_log.take_error().filter(|_| shared.servers.is_none()) {
            shared.incidents.add_error(ProgramError { node: me, at: Some(host_time), stderr });
        }
        let runs_tasks = shared.servers.as_ref().is_some_and(|servers| servers.runs_tasks_on(me));
        for exit in child_exits.into_iter().filter(|_| !runs_tasks) {
            let stderr_log = &process.process().stderr_log;
            shared.child_exits.add(exit, || ProgramError {
                node: me,
                at: Some(host_time),
                stderr: stderr_log.last_lines(),
            });
        }
        if let Some(stray_output) = stray_output {
            let text = format!(
                "printed output while it had no input to handle: {}; use the library's timers instead of your own threads",
                shorten_line(&stray_output)
            );
            shared.report_violation(me, host_time, ViolationKind::PrintsBetweenSteps, text);
        }
        for stall in stalls {
            report_stall(ctx, stall);
        }
        if shared.servers.is_some() {
            shared.observe_server(process, &lines, ctx);
        } else {
            lines.iter().for_each(|line| self.handle_line(line, &mut shared, ctx));
        }
        shared.send_packets(packets, ctx);
        shared.record_caveats(me, caveats);
        if let Some(error) = &timer_updates.error {
            shared.report_violation(me, host_time, ViolationKind::WrongTimers, error.clone());
        }
        ExternalNode::set_timers(is_lockstep, &timer_updates, ctx);
        drop(shared);
        if self.startup != StartupStage::Ready {
            self.continue_startup(ctx);
        }
    }

    /// Applies the timer changes of a step. A traced program has a single timer, `Timer::Tick`, for its earliest deadline.
    fn set_timers(is_lockstep: bool, timer_updates: &TimerUpdates, ctx: &mut Context<'_, ExternalNode>) {
        let timer = |id: u64| if is_lockstep { Timer::Own(id) } else { Timer::Tick };
        // Cancel first, because a timer may be cancelled and set again in one step.
        timer_updates.cancel.iter().for_each(|id| ctx.cancel_timer(timer(*id)));
        for (id, millis) in &timer_updates.timers {
            ctx.set_timer(timer(*id), Span::from_nanos((millis * 1e6).round().max(0.0) as u64));
        }
    }

    /// Parses and validates a line that the program has printed, and routes the message to a node, a service or a client.
    fn handle_line(
        &mut self,
        line: &[u8],
        shared: &mut ProgramRunState,
        ctx: &mut Context<'_, ExternalNode>,
    ) {
        let (me, host_time) = (ctx.me(), ctx.host_time());
        if let Some(error) = guard::parse_spawn_error(line) {
            return shared.report_spawn_failure(me, host_time, error);
        }
        log_message(shared.log_sink.as_deref(), host_time, LineKind::Sent, me, line);
        let ParsedMessage { src, dest, body, warnings } = match parse_line(line, me, &shared.members) {
            Ok(message) => message,
            Err((kind, text)) => return shared.report_violation(me, host_time, kind, text),
        };
        warnings.into_iter().for_each(|(kind, text)| shared.report_violation(me, host_time, kind, text));
        if let Err((kind, text)) = shared.open_requests.check_sender(src, line) {
            return shared.report_violation(me, host_time, kind, text);
        }
        shared.sent_bytes += message_bytes(&body);
        match dest {
            Address::Node(dst) => {
                let sender = (src != Address::Node(me)).then(|| src.to_string());
                let message = Body { sender, ..body };
                if dst != me {
                    return ctx.send(dst, message);
                }
                // A simulated node cannot send to itself, so a timer delivers the message.
                let id = self.allocate_id();
                self.self_messages.insert(id, message);
                ctx.set_timer(Timer::Note(id), SELF_SEND_LATENCY);
            }
            // If the node forwards a client's request, the service's response goes to that client. Unsupported requests are dropped.
            Address::Service(service) => {
                let request = parse_request(&body.text).filter(|request| service.answers(request));
                let Some(request) = request else { return };
                let client = if let Address::Client(client) = src { Some(client) } else { None };
                let id = self.allocate_id();
                self.service_requests.insert(id, (body, client));
                ctx.ask(service, id, request);
            }
            Address::Client(client) => shared.handle_reply(client, &body.text, ctx),
        }
    }

    fn allocate_id(&mut self) -> u64 {
        self.next_id += 1;
        self.next_id
    }
}

impl ProgramRunState {
    pub(super) fn send_packets(&mut self, packets: Vec<(NodeId, Body)>, ctx: &mut Context<'_, ExternalNode>) {
        for (receiver, packet) in packets {
            self.sent_bytes += message_bytes(&packet);
            let text = packet.text.as_bytes();
            let time = self.to_scenario_time(ctx.host_time());
            log_message(self.log_sink.as_deref(), time, LineKind::Sent, ctx.me(), text);
            // Packets to addresses outside the cluster are dropped.
            if let Some(servers) =
                self.servers.as_mut().filter(|servers| servers.carries_packets_to(receiver))
            {
                servers.send_packet(ctx.me(), receiver, packet, ctx.host_time());
            } else if receiver.0 < self.members.id_count() {
                ctx.send(receiver, packet);
            }
        }
    }
}
