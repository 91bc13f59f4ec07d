//! Runs of a system file or `--client`: nodes are servers that speak no JSON, and client programs carry out the requests. All of them are traced.
//!
//! The servers start in a simulation of their own (`boot`), which ends when they are ready (`readiness`). The scenario's time 0 is that
//! instant, so its times do not depend on how long a start takes. Clients (`clients`), their packets, and all packets before time 0 are
//! events of an [`Agenda`], which the simulator merges with its own queue.

use std::collections::{BTreeSet, VecDeque};
use std::fmt::Display;
use std::sync::{Arc, Mutex};

use rumormill_core::internal::{
    ClientHostEvent, ClientHosts, DueEvent, HostedInput, HostedInputOf, HostedPacket, LogQueue, RECOVERY_TIME,
};

use super::external_node::{Body, ExternalNode, NodeContext, Timer};
use super::line::shorten_line;
use super::lock;
use super::stderr::{Destination, StderrLog};
use super::system::{ClientKind, Task};
use super::violations::ViolationKind;
use super::virtual_time::nodes::{Machines, Nodes, Warnings};
use super::virtual_time::patience::Patience;
use super::virtual_time::run_state::RunState;
use super::virtual_time::stepped_process::{ProcessFailure, StepInput};
use super::virtual_time::traced::{TracedMachines, TracedProcess};
use super::virtual_time::{StartError, UnsupportedProgram};
use crate::base::hash::IndexMap;
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::ratio::Chance;
use crate::base::rng::Reseed;
use crate::base::rounded::format_time;
use crate::base::text::printable;
use crate::base::time::{Span, Time};
use crate::deployment::{Deployment, REQUESTS, Role, RoleId};
use crate::node::{Input, InputOf};
use crate::scenario::Scenario;
use crate::sim::Setup;
use crate::sim::fault::{Fault, FaultKind};
use crate::sim::network::{Delivery, Network, NetworkConfig, Order, Profile};
use crate::workload::{Entry, Outcome, Phase, Problem};

mod agenda;
mod boot;
mod checks;
mod client_processes;
mod clients;
mod demands;
mod examination;
mod exits;
mod faults;
mod host_shell;
mod http_errors;
mod identity;
mod latest_in;
mod log_patterns;
mod observed;
mod once_in;
mod one_client;
mod outcomes;
mod preparation;
mod readiness;
mod recovery;
mod responses;
mod scripts;
mod stops;
mod survivors;
mod tasks;
mod writes;

pub(super) use boot::boot;
pub(super) use preparation::{Preparations, Preparer};

use agenda::Agenda;
use checks::Checks;
use clients::Client;
use examination::ProbeTarget;
use exits::Exits;
use host_shell::SPARE_HOST;
use log_patterns::{ForbiddenLine, LogPatterns};
use observed::{ArrivedPackets, Departure};
use outcomes::Outcomes;
use readiness::{RoleStage, Server, Stage};
use scripts::Scripts;

/// Time that a packet of the agenda takes in addition to the network's latency. So a client that retries without a pause lets time pass.
const MIN_LATENCY: Span = Span::from_nanos(100_000);

/// The servers and clients of a run.
pub(super) struct Servers {
    run: RunState,
    machines: TracedMachines,
    deployment: &'static Deployment,
    /// The role of each node, by index.
    roles: Vec<RoleId>,
    scripts: Scripts,
    client_kind: ClientKind,
    /// Whether the requests are the user's, and not those of a built-in workload.
    has_own_requests: bool,
    stage: Stage,
    /// The stage of each role, by index.
    role_stages: Vec<RoleStage>,
    /// The nodes that run before time 0.
    first_nodes: Vec<NodeId>,
    /// Their processes, until the simulation of the scenario takes them over.
    booted: IndexMap<NodeId, TracedProcess>,
    /// The server of each node, by index.
    nodes: Vec<Server>,
    clients: Vec<Client>,
    /// Number of clients that take turns.
    workers: u32,
    timeout: Span,
    faults: Vec<Fault>,
    /// The indices of the faults that cut clients off.
    client_cuts: Vec<usize>,
    /// The faults of single clients, by their indices.
    client_aims: IndexMap<usize, one_client::Aim>,
    /// The indices of those faults, and of the actions and stops, that have had no effect so far.
    untouched_faults: BTreeSet<usize>,
    /// The nodes whose upgrade has not begun, the next first.
    upgrades: VecDeque<NodeId>,
    storm_end: Time,
    settle: Span,
    agenda: Agenda<Event>,
    arrived: ArrivedPackets,
    /// Draws the latency of the agenda's packets. It loses none.
    links: Network,
    requests_wait_until: Time,
    patience: Patience,
    /// The latest time at which a stop or an action has ended.
    healed_at: Time,
    /// When the wait for restarted servers began, and when the last one got ready that was not ready then.
    recovering_since: Time,
    late_ready_at: Time,
    /// The latest time at which something began to work for which the run has had to wait.
    recovered_at: Time,
    /// Whether deviations or a lossy network disturb the run.
    has_unlisted_faults: bool,
    exits: Exits,
    /// The time until which a final read is repeated.
    repeats_until: Time,
    /// The node for which the latest final request of the user was meant.
    final_node: Option<NodeId>,
    outcomes: Outcomes,
    checks: Checks,
    /// `None` until the probes begin.
    probe_target: Option<ProbeTarget>,
    log_patterns: Option<Arc<LogPatterns>>,
}

enum Event {
    /// A packet arrives at a node or at the host of a client.
    Packet(NodeId, Body, Departure),
    /// The client with this index gets its request, or its clock advances.
    Client(usize),
    /// The client with this index has not answered an attempt at a final read in time.
    Overdue(usize),
    /// The client with this index may have had its time for a response that it owes.
    LateResponseDue(usize),
    /// A node begins a task.
    Task(NodeId, Task),
    /// A node runs its `ready`, unless it has done so more often than this.
    Probe(NodeId, u32),
    /// A server may have listened on a port for long enough to count as ready.
    Listened(NodeId),
    /// The time for this stage is over.
    Deadline(Stage),
    /// The time for this stage of a role is over.
    RoleDeadline(RoleId, RoleStage),
    /// A node starts its server, unless it has started more often than this.
    Start(NodeId, u32),
    /// The action that is the fault with this index begins.
    Action(usize),
    /// A node gets this timer. A tick lets it take a step, in which a reset or the command of `--exec` begins.
    Timer(NodeId, Timer),
    /// The host of checks begins the present one.
    BeginCheck,
    /// The clock of that host advances.
    WakeCheck,
    /// The final reads are about to begin.
    Settled,
}

impl Servers {
    pub(super) fn new(
        deployment: &'static Deployment,
        mut run: RunState,
        machines: TracedMachines,
        scenario: &Scenario,
        setup: &Setup<ExternalNode>,
    ) -> Servers {
        let joins = setup.faults.iter().filter(|fault| matches!(fault.fault, FaultKind::Join(_)));
        let late_nodes = NodeSet::from_nodes(joins.filter_map(Fault::hosts).flat_map(NodeSet::iter));
        let ids = (0..setup.members.id_count()).map(NodeId);
        (run.boot_time, run.boot_logs) = (None, ids.clone().map(|_| LogQueue::default()).collect());
        let log_patterns = LogPatterns::new(&deployment.logs, run.log_sink.clone());
        run.log_sink = log_patterns.clone().map(|patterns| patterns as _).or(run.log_sink);
        let stage = if run.first_violation().is_some() { Stage::Failed } else { Stage::Starting };
        run.incidents.served_role =
            (deployment.roles.len() > 1).then(|| deployment.role_name(deployment.served_role()));
        let mut checks = Checks::default();
        let load_arguments = scenario.system.as_ref().and_then(|system| system.load_arguments);
        let listed_count = scenario.operations.as_ref().map_or(0, Vec::len) as u64;
        checks.is_load_shrunk = load_arguments.is_some_and(|[_, count]| listed_count < count);
        let scripts = Scripts::new(deployment, scenario).with_subnet(machines.host.subnet());
        Servers {
            run,
            machines,
            deployment,
            roles: ids.clone().map(|node| deployment.role_of(node)).collect(),
            scripts,
            has_own_requests: scenario.workload.name == REQUESTS,
            role_stages: vec![RoleStage::Waiting; deployment.roles.len()],
            client_kind: ClientKind::for_workload(&scenario.workload.name),
            stage,
            first_nodes: setup.members.iter().filter(|node| !late_nodes.contains(*node)).collect(),
            booted: IndexMap::default(),
            nodes: ids.map(|_| Server::default()).collect(),
            clients: Vec::new(),
            workers: setup.workers.max(1),
            timeout: setup.timeout,
            faults: setup.faults.clone(),
            client_cuts: Vec::new(),
            client_aims: IndexMap::default(),
            untouched_faults: BTreeSet::new(),
            upgrades: VecDeque::new(),
            storm_end: setup.storm_end,
            settle: scenario.settle,
            agenda: Agenda::default(),
            arrived: ArrivedPackets::default(),
            links: new_links(setup, None),
            requests_wait_until: Time::ZERO,
            patience: Patience::of(deployment, scenario),
            healed_at: Time::ZERO,
            recovering_since: Time::ZERO,
            late_ready_at: Time::ZERO,
            recovered_at: Time::ZERO,
            has_unlisted_faults: !setup.deviations.is_empty()
                || setup.network.loss != Chance::NEVER
                || !setup.network.links.is_empty(),
            exits: Exits::new(setup.members.id_count() as usize),
            repeats_until: Time::ZERO,
            final_node: None,
            outcomes: Outcomes::default(),
            checks,
            probe_target: None,
            log_patterns,
        }
    }

    fn role_of(&self, node: NodeId) -> &'static Role {
        self.deployment.role(self.roles[node.index()])
    }

    /// Returns the command with which a node now starts its server.
    fn server_command(&self, node: NodeId) -> Option<&'static str> {
        let role = self.role_of(node);
        role.upgrade.as_deref().filter(|_| self.nodes[node.index()].is_upgraded).or(role.run.as_deref())
    }

    /// Returns the nodes that get requests, without those whose servers have exited.
    fn list_served(&self) -> Vec<NodeId> {
        let mut nodes = self.deployment.nodes_of(self.deployment.served_role(), &self.run.members);
        nodes.retain(|node| !self.nodes[node.index()].has_left);
        nodes
    }

    fn has_clients_on_nodes(&self) -> bool {
        self.deployment.has_clients_on_nodes()
    }

    /// Gives the shell of a node and its children an input, and follows what they do with it.
    fn step(&mut self, input: StepInput<'_>, ctx: &mut NodeContext<'_>) {
        let (me, is_booting) = (ctx.me(), self.run.boot_time.is_none());
        if !is_booting {
            self.machines.allow_stalls(me);
        }
        let mut result = self.machines.run_process(&mut self.run, input, ctx);
        self.log_killed_children(ctx);
        self.read_log_files(me);
        if let Some(Ok(output)) = &result {
            self.report_crashed_child(&output.child_exits, me, ctx.host_time());
        }
        if self.find_end_of_server(me).is_some()
            && let Some(Ok(last_step)) = result.replace(Err(ProcessFailure::Ended))
        {
            self.send_packets(last_step.packets, ctx);
        }
        let output = match result {
            Some(Ok(mut output)) => {
                output.child_exits = self.sift_exits(output.child_exits, me, ctx.host_time());
                let output = self.machines.end_step(output, ctx);
                self.observe_server(&output.lines, ctx);
                output
            }
            Some(Err(failure)) => {
                if !self.accept_end(ctx) && self.machines.is_to_blame(&mut self.run, failure, ctx) {
                    self.report_server_failure(me, ctx.host_time(), failure);
                }
                self.machines.kill(me);
                return self.step(StepInput::Time, ctx);
            }
            None => self.machines.step_orphans(&self.run, input, ctx),
        };
        self.send_packets(output.packets, ctx);
        output.timer_updates.apply(ctx);
        self.stop_remaining_processes(ctx);
    }

    fn send_packets(&mut self, packets: Vec<(NodeId, Body)>, ctx: &mut NodeContext<'_>) {
        for (receiver, packet) in packets {
            self.run.record_packet(&packet, ctx);
            self.exits.connect(ctx.me(), receiver);
            if self.run.boot_time.is_some() && receiver.index() < self.nodes.len() {
                ctx.send(receiver, packet);
            } else {
                self.schedule_packet(ctx.me(), receiver, packet, ctx.host_time());
            }
        }
    }

    fn run_task(&mut self, task: Task, ctx: &mut NodeContext<'_>) {
        let role = self.role_of(ctx.me());
        let to_script = |command: Option<&str>| Scripts::for_task(task, command.unwrap_or(":"));
        let script = match task {
            Task::Ready => to_script(role.ready.as_deref()),
            Task::Setup => to_script(role.setup.as_deref()),
            Task::Sync => to_script(Some("sync")),
            Task::Action(index) => to_script(self.find_action(index).and_then(|(_, command)| command)),
            Task::Check if !self.machines.processes.contains_key(&ctx.me()) => {
                return self.interrupt_check(ctx.me());
            }
            Task::Check => self.check_script(),
            Task::Stop => return self.stop_for_upgrade(ctx),
        };
        self.step(StepInput::Script(&(self.scripts.update_variables(ctx.me()) + &script)), ctx);
    }

    /// Lets a packet travel in the agenda, and not in the simulator's network. One to an unknown address is dropped.
    fn schedule_packet(&mut self, sender: NodeId, receiver: NodeId, packet: Body, now: Time) {
        let exists = receiver.index() < self.nodes.len()
            || receiver == SPARE_HOST
            || self.find_client(receiver).is_some();
        let sent = self.end_of_client_cuts(sender, receiver, now);
        if exists
            && sent < Time::MAX
            && let Delivery::Once(due) = self.links.route(sender, receiver, now)
        {
            self.agenda.add(
                due + sent.since(now) + MIN_LATENCY,
                Event::Packet(receiver, packet, self.to_departure(sender, now)),
            );
        }
    }

    /// Returns the index of the client that an event is for.
    fn client_of(&self, event: &Event) -> Option<usize> {
        match event {
            Event::Client(index) | Event::Overdue(index) | Event::LateResponseDue(index) => Some(*index),
            Event::Packet(receiver, ..) => self.find_client(*receiver),
            _ => None,
        }
    }

    /// Returns the node that an event concerns. For a client that is its server.
    fn node_of(&self, event: &Event) -> NodeId {
        match (self.client_of(event), event) {
            (Some(index), _) => self.clients[index].node,
            (None, Event::Packet(SPARE_HOST, ..) | Event::BeginCheck | Event::WakeCheck) => {
                self.deployment.first_node(self.deployment.served_role())
            }
            (
                None,
                Event::Packet(node, ..)
                | Event::Task(node, _)
                | Event::Probe(node, _)
                | Event::Listened(node)
                | Event::Timer(node, _)
                | Event::Start(node, _),
            ) => *node,
            (None, _) => NodeId(0),
        }
    }

    /// Handles the first event of the agenda. Returns the input that it has for the node of the context.
    fn run_next_event(&mut self, ctx: &mut NodeContext<'_>) -> Option<HostedInputOf<ExternalNode>> {
        let (now, event) = (ctx.host_time(), self.agenda.take_first()?);
        let client = self.client_of(&event);
        if let Some(index) = client
            && matches!(event, Event::Client(_) | Event::Packet(..))
        {
            self.aim_at_client(index, ctx);
        }
        if let Some(end) = client.and_then(|index| self.end_of_pause(index, now)) {
            self.agenda.add(end, event);
            return None;
        }
        if let Event::Packet(receiver, packet, departure) = &event {
            self.note_arrival(*departure, *receiver, packet, ctx);
        }
        match (event, client) {
            (Event::Packet(SPARE_HOST, packet, _), None) => {
                self.step_check_host(StepInput::Packet(&packet.text), ctx)
            }
            (Event::Packet(_, packet, _), None) => return Some(HostedInput::Message(packet)),
            (Event::Packet(_, packet, _), Some(index)) => self.step_client(index, Some(&packet.text), ctx),
            // A client on a node runs only when the node does.
            (Event::Client(index), _) if self.has_clients_on_nodes() => {
                return Some(HostedInput::Timer(Timer::Client(index)));
            }
            (Event::Client(index), _) => self.step_client(index, None, ctx),
            (Event::Overdue(index), _) => self.repeat_overdue_request(index, ctx),
            (Event::LateResponseDue(index), _) => self.miss_late_response(index, now),
            (Event::Listened(node), _) => self.note_listening(node, now),
            (Event::Task(node, task), _) => return Some(HostedInput::Timer(self.begin_task(node, task))),
            (Event::Probe(node, count), _) => {
                return self.begin_probe(node, count, now).map(HostedInput::Timer);
            }
            (Event::Deadline(stage), _) => self.miss_deadline(stage, now),
            (Event::RoleDeadline(role, stage), _) => self.miss_role_deadline(role, stage, now),
            (Event::Start(_, count), _) => return Some(HostedInput::Timer(Timer::Start(count))),
            (Event::Action(index), _) => self.begin_action(index, now),
            (Event::Timer(_, timer), _) => return Some(HostedInput::Timer(timer)),
            (Event::BeginCheck, _) => self.begin_check_on_host(ctx),
            (Event::WakeCheck, _) => self.step_check_host(StepInput::Time, ctx),
            (Event::Settled, _) => {
                if !self.has_only_failed_without_faults() {
                    // A client that owes a response has the same time as the servers, and its successor needs some, too.
                    let extra = if self.deployment.clients.must_recover { RECOVERY_TIME } else { Span::ZERO };
                    self.repeats_until = self.recovery_deadline() + extra;
                }
                self.await_end_of_faults(now);
            }
        }
        None
    }

    /// Returns where lines go that are not a server's own, so that the patterns of `[logs]` do not apply to them.
    fn remark_destination(&self, ctx: &NodeContext<'_>) -> Destination {
        let destination = self.run.stderr_destination(ctx);
        match &self.log_patterns {
            Some(patterns) => Destination { sink: patterns.next.clone(), ..destination },
            None => destination,
        }
    }

    /// Returns where the stderr of a client goes. One that runs on a node is what is tested.
    fn client_destination(&self, ctx: &NodeContext<'_>) -> Destination {
        if self.has_clients_on_nodes() {
            self.run.stderr_destination(ctx)
        } else {
            self.remark_destination(ctx)
        }
    }

    fn write_remark(&self, label: &dyn Display, text: &str, ctx: &NodeContext<'_>) {
        write_to_log(self.remark_destination(ctx), label, text.as_bytes());
    }

    /// Fails the run if a server has logged what it never should.
    fn report_forbidden_line(&mut self) {
        let Some(ForbiddenLine { at, node, text: line, pattern }) =
            self.log_patterns.as_ref().and_then(|log| log.take_forbidden_line())
        else {
            return;
        };
        let text = format!(
            "at {}, {node} logged a line that matches logs.never: {}",
            format_time(at),
            shorten_line(line.as_bytes())
        );
        let log = self.machines.processes.get(&node).map(|shell| shell.process.stderr_log.last_lines());
        let logs = vec![(format!("The log of {node} ends with"), log.unwrap_or_default())];
        self.run.incidents.set_identity(ViolationKind::ForbiddenLine.id(), printable(pattern));
        self.report_with_logs(node, at, ViolationKind::ForbiddenLine, text, logs);
    }

    fn report_start_error(&mut self, error: StartError, ctx: &NodeContext<'_>) {
        match error.into() {
            UnsupportedProgram::NotStarted(error) => self.run.report_spawn_failure(error, ctx),
            UnsupportedProgram::Unready(text) => self.run.report_violation(ViolationKind::Ended, text, ctx),
        }
    }

    /// Reports a problem that ends the run, with the logs that explain it. Later ones are its consequences, and are left out.
    fn report_with_logs(
        &mut self,
        node: NodeId,
        time: Time,
        kind: ViolationKind,
        text: String,
        logs: Vec<(String, Vec<String>)>,
    ) {
        if self.run.first_violation().is_some() {
            return;
        }
        let is_exit = matches!(
            kind,
            ViolationKind::ServerEnded | ViolationKind::FatalSignal | ViolationKind::BadClient
        );
        if is_exit && self.outcomes.may_have_duplicates {
            self.outcomes.exit_after_duplicate.get_or_insert(text);
            return;
        }
        let time = self.run.to_scenario_time(time);
        let text =
            if self.run.boot_time.is_none() { text + &self.machines.describe_refusals() } else { text };
        self.run.violations.add_sentence(node, time, kind, text);
        for (heading, lines) in logs {
            self.run.incidents.add_quote(heading, lines);
        }
    }
}

/// Adds text to the log of a node, with a label before each line.
fn write_to_log(destination: Destination, label: &dyn Display, text: &[u8]) {
    let mut log = StderrLog::default();
    log.assign_to(destination);
    for line in text.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
        log.add(&[format!("{label}: ").as_bytes(), line, b"\n"].concat());
    }
}

fn new_links(setup: &Setup<ExternalNode>, reseed: Option<Reseed>) -> Network {
    let config =
        NetworkConfig { latency: setup.network.latency, order: Order::Fifo, ..NetworkConfig::default() };
    Network::new(&config, Profile::Ideal, &setup.members, setup.seed, reseed)
}

impl Nodes for Servers {
    fn parts(&mut self) -> (&mut RunState, &mut dyn Machines) {
        (&mut self.run, &mut self.machines)
    }

    /// Starts the shell of a node and its server, or continues with those that have booted.
    fn start(&mut self, ctx: &mut NodeContext<'_>) {
        let me = ctx.me();
        if self.stage == Stage::Failed || self.role_stages[self.roles[me.index()].0] == RoleStage::Waiting {
            return;
        }
        if self.take_over_booted(ctx) {
            return self.step(StepInput::Time, ctx);
        }
        let old_address = self.machines.host.subnet().address_of(me);
        if let Err(error) = self.machines.start(&mut self.run, ctx) {
            return self.report_start_error(error, ctx);
        }
        self.log_new_address(old_address, ctx);
        self.machines.processes[&me].allow_long_steps();
        self.note_start(me, ctx.host_time());
        let script = self.scripts.for_node(self.server_command(me), me);
        self.step(StepInput::Script(&script), ctx);
    }

    fn handle(&mut self, input: InputOf<ExternalNode>, ctx: &mut NodeContext<'_>) {
        match input {
            Input::Message(_, packet) => self.step(StepInput::Packet(&packet.text), ctx),
            Input::Timer(Timer::Tick) => self.step(StepInput::Time, ctx),
            Input::Timer(Timer::Task(task)) => self.run_task(task, ctx),
            Input::Timer(Timer::Start(count)) => self.start_again(count, ctx),
            Input::Timer(Timer::Stop(at)) => self.stop_for_fault(at, ctx),
            Input::Timer(Timer::EndOfGrace(count)) => self.end_grace(count, ctx),
            Input::Timer(Timer::Client(index)) => self.step_client_on_node(index, ctx),
            // Requests go to the hosts of clients.
            Input::Request(..)
            | Input::Timer(Timer::Own(_) | Timer::Note(_))
            | Input::Answer(..)
            | Input::Topology => {}
        }
    }

    fn begin_outage(&mut self, ctx: &mut NodeContext<'_>) {
        self.kill_clients_on_node(ctx);
        // A fault at time 0 begins before the node takes over the process with which it has booted.
        self.take_over_booted(ctx);
    }

    /// Only the thread that traces a process can end it.
    fn finish(&mut self) {
        self.release_held_exits();
        self.clients.clear();
        self.booted.clear();
        self.checks = Checks::default();
        self.run.reached = self.log_patterns.take().map(|patterns| patterns.list_seen()).unwrap_or_default();
    }

    fn find_reason_to_stop(&mut self, now: Time) -> Option<Problem> {
        self.report_forbidden_line();
        if self.have_clients_never_answered(now) {
            self.report_no_success(now);
        }
        self.run.first_violation()
    }

    fn note_fault(&mut self, fault: &Fault) {
        self.faults.push(fault.clone());
        self.schedule_fault(self.faults.len() - 1);
    }

    fn list_served_members(&self) -> Option<Members> {
        let served = self.list_served();
        let others = (0..self.run.members.id_count()).map(NodeId).filter(|node| !served.contains(node));
        Some(self.run.members.clone().without(&NodeSet::from_nodes(others)))
    }

    fn list_untouched_faults(&self, listed: &[Fault]) -> Vec<usize> {
        // The outages of aimed faults and deviations are not listed, so a reactive fault may come earlier there.
        let find =
            |index: &usize| listed.iter().take(index + 1).rposition(|fault| *fault == self.faults[*index]);
        self.untouched_faults.iter().filter_map(find).collect()
    }

    fn explain_clients(&mut self, history: &[Entry<Body, Body>], ended: Time) -> Warnings {
        let has_failed = |entry: &&Entry<Body, Body>| {
            // The problem of a probe has its own advice.
            self.probe_target.is_none()
                && entry.phase == Phase::Final
                && !matches!(entry.outcome, Outcome::Ok(_))
        };
        let unanswered: Vec<NodeId> = history.iter().filter(has_failed).map(|entry| entry.node).collect();
        self.report_wrong_template(history, ended);
        self.explain_outcomes(ended, &unanswered)
    }
}

impl ClientHosts<ExternalNode> for Mutex<Servers> {
    fn next_due(&self) -> Option<DueEvent> {
        let servers = lock(self);
        let (at, event) = servers.agenda.first()?;
        Some(DueEvent { at, node: servers.node_of(event), is_tick: servers.client_of(event).is_some() })
    }

    fn requests_wait_until(&self) -> Time {
        lock(self).requests_wait_until
    }

    fn repeats_final_requests_until(&self) -> Time {
        lock(self).repeats_until
    }

    fn begin_check(&self, now: Time) {
        let mut servers = lock(self);
        servers.repeats_until = Time::ZERO;
        servers.await_end_of_faults(now);
    }

    fn count_starts(&self, node: NodeId) -> u32 {
        lock(self).run.startups[node.index()].start_count
    }

    fn take_packets(&self) -> Vec<HostedPacket<Body>> {
        std::mem::take(&mut lock(self).arrived.list)
    }

    fn unready_servers(&self) -> Vec<NodeId> {
        lock(self).list_unready()
    }

    fn handle(
        &self,
        event: ClientHostEvent<ExternalNode>,
        ctx: &mut NodeContext<'_>,
    ) -> Option<HostedInputOf<ExternalNode>> {
        match event {
            ClientHostEvent::Request(request) => lock(self).accept_request(request, ctx),
            ClientHostEvent::TimedOut(call) => lock(self).give_up_request(&call, ctx),
            ClientHostEvent::Due => return lock(self).run_next_event(ctx),
        }
        None
    }
}
