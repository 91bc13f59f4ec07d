//! Runs of a system file or `--client`: nodes are servers that speak no JSON, and client programs carry out
//! the requests. All of them are traced.
//!
//! [`Servers`] passes each event to its parts: [`Readiness`], [`Exits`], [`Clients`] and [`Checks`]. They
//! share a [`Site`]. The servers start in a simulation of their own (`boot`). The scenario's time 0 is its
//! end, so its times do not depend on how long a start takes. Clients, their packets, and all packets before
//! time 0 are events of an agenda, which the simulator merges with its own queue.
//!
//! `preparation` runs `requests` and `prepare` before the boot. During the load, `faults` and `stops` carry
//! out actions and signals. In the end, `examination` runs the checks and probes, and `recovery` judges the
//! probes. Only `Servers` steps a node.

use std::fmt::Display;
use std::sync::Mutex;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Setup;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::workload::{Entry, Outcome, Phase, Problem};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::{Members, NodeId, NodeSet};
use rumormill_node::node::client_hosts::{
    ClientHostEvent, ClientHosts, DueEvent, HostedInput, HostedInputOf, HostedPacket,
};
use rumormill_node::node::{Input, InputOf};
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::recovery::RECOVERY_TIME;

use super::external_node::{Body, ExternalNode, NodeContext, Timer};
use super::lock;
use super::stderr::{Destination, StderrLog};
use super::system::Task;
use super::virtual_time::nodes::{Machines, Nodes, Warnings};
use super::virtual_time::run_state::RunState;
use super::virtual_time::stepped_process::{ProcessFailure, StepInput};
use super::virtual_time::traced::{TracedMachines, TracedProcess};
use crate::deployment::{Deployment, RoleId};

mod agenda;
mod boot;
mod checks;
mod client_links;
mod client_processes;
mod clients;
mod demands;
mod examination;
mod exits;
mod faults;
mod host_shell;
mod http_errors;
mod identity;
mod keys;
mod latest_in;
mod log_files;
mod log_patterns;
mod once_in;
mod one_client;
mod outcomes;
mod preparation;
mod readiness;
mod recovery;
mod responses;
mod scripts;
mod site;
mod stops;
mod survivors;
mod tasks;
mod writes;

pub(super) use boot::boot;
use checks::Checks;
use client_links::Departure;
use clients::Clients;
use exits::{Exits, find_end_of_server, report_crashed_child, report_server_failure};
use faults::{log_killed_children, log_new_address};
use host_shell::SPARE_HOST;
use http_errors::report_wrong_template;
use log_files::read_log_files;
pub(super) use preparation::{Preparations, Preparer};
use readiness::{Readiness, RoleStage, Stage, begin_probe, begin_task};
use scripts::Scripts;
use site::Site;

/// The servers and clients of a run. It passes each event to the parts that it concerns, and steps the nodes.
pub(super) struct Servers {
    site: Site,
    readiness: Readiness,
    exits: Exits,
    clients: Clients,
    checks: Checks,
    /// The processes that have booted, until the simulation of the scenario takes them over.
    booted: IndexMap<NodeId, TracedProcess>,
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
    /// A node gets this timer.
    /// A tick lets it take a step, in which a reset or the command of `--exec` begins.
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
        run: RunState,
        machines: TracedMachines,
        scenario: &Scenario,
        setup: &Setup<ExternalNode>,
    ) -> Servers {
        let site = Site::new(deployment, run, machines, scenario, setup);
        Servers {
            readiness: Readiness::new(&site, setup),
            exits: Exits::new(site.nodes.len()),
            clients: Clients::new(deployment, scenario, setup),
            checks: Checks::new(scenario),
            booted: IndexMap::default(),
            site,
        }
    }

    /// Gives the shell of a node and its children an input, and follows what they do with it.
    fn step(&mut self, input: StepInput<'_>, ctx: &mut NodeContext<'_>) {
        let me = ctx.me();
        let is_booting = self.site.run.boot_time.is_none();
        if !is_booting {
            self.site.machines.allow_stalls(me);
        }

        let mut result = self.site.machines.run_process(&mut self.site.run, input, ctx);
        log_killed_children(&mut self.site, ctx);
        read_log_files(&mut self.site, me);
        if let Some(Ok(output)) = &result {
            report_crashed_child(&mut self.site, &output.child_exits, me, ctx.host_time());
        }

        if find_end_of_server(&self.site, me).is_some()
            && let Some(Ok(last_step)) = result.replace(Err(ProcessFailure::Ended))
        {
            self.send_packets(last_step.packets, ctx);
        }

        let output = match result {
            Some(Ok(mut output)) => {
                output.child_exits =
                    self.exits.sift_exits(&mut self.site, output.child_exits, me, ctx.host_time());
                let output = self.site.machines.end_step(output, ctx);
                self.observe_server(&output.lines, ctx);
                output
            }
            Some(Err(failure)) => {
                if !self.accept_end(ctx) && self.site.machines.is_to_blame(&mut self.site.run, failure, ctx) {
                    report_server_failure(&mut self.site, me, ctx.host_time(), failure);
                }
                self.site.machines.kill(me);
                return self.step(StepInput::Time, ctx);
            }
            None => self.site.machines.step_orphans(&self.site.run, input, ctx),
        };

        self.send_packets(output.packets, ctx);
        output.timer_updates.apply(ctx);
        self.stop_remaining_processes(ctx);
    }

    /// Follows a server after a step. `lines` are the output of its tasks.
    fn observe_server(&mut self, lines: &[Vec<u8>], ctx: &NodeContext<'_>) {
        let me = ctx.me();
        if self.readiness.observe_ports(&mut self.site, ctx) {
            self.exits.forget_children(me);
        }

        for line in lines {
            let Some(end) = self.readiness.read_task_line(&mut self.site, line, ctx) else { continue };
            match Task::from_code(end.code) {
                Task::Check => self.checks.end_check(&self.site, me, end, ctx),
                Task::Action(index) => self.end_action(index, &end, ctx),
                Task::Ready | Task::Setup | Task::Sync | Task::Stop => {
                    self.readiness.end_task(&mut self.site, &end, ctx)
                }
            }
        }

        // The node has just started, or a sync has ended.
        self.clients.wake_clients_on(&mut self.site, me, ctx.host_time());
        self.readiness.advance_stage(&mut self.site, ctx.host_time());
    }

    fn send_packets(&mut self, packets: Vec<(NodeId, Body)>, ctx: &mut NodeContext<'_>) {
        for (receiver, packet) in packets {
            self.site.run.record_packet(&packet, ctx);
            self.site.contacts.connect(ctx.me(), receiver);
            if self.site.run.boot_time.is_some() && receiver.index() < self.site.nodes.len() {
                ctx.send(receiver, packet);
            } else {
                self.clients.schedule_packet(&mut self.site, ctx.me(), receiver, packet, ctx.host_time());
            }
        }
    }

    fn run_task(&mut self, task: Task, ctx: &mut NodeContext<'_>) {
        let role = self.site.role_of(ctx.me());
        let to_script = |command: Option<&str>| Scripts::for_task(task, command.unwrap_or(":"));
        let script = match task {
            Task::Ready => to_script(role.ready.as_deref()),
            Task::Setup => to_script(role.setup.as_deref()),
            Task::Sync => to_script(Some("sync")),
            Task::Action(index) => to_script(self.site.find_action(index).and_then(|(_, command)| command)),
            Task::Check if !self.site.machines.processes.contains_key(&ctx.me()) => {
                return self.checks.interrupt_check(&mut self.site, ctx.me());
            }
            Task::Check => self.checks.check_script(),
            Task::Stop => return self.stop_for_upgrade(ctx),
        };

        self.step(StepInput::Script(&(self.site.scripts.update_variables(ctx.me()) + &script)), ctx);
    }

    /// Returns the index of the client that an event is for.
    fn client_of(&self, event: &Event) -> Option<usize> {
        match event {
            Event::Client(index) | Event::Overdue(index) | Event::LateResponseDue(index) => Some(*index),
            Event::Packet(receiver, ..) => self.clients.find_client(*receiver),
            _ => None,
        }
    }

    /// Returns the node that an event concerns. For a client that is its server.
    fn node_of(&self, event: &Event) -> NodeId {
        match (self.client_of(event), event) {
            (Some(index), _) => self.clients.list[index].node,
            (None, Event::Packet(SPARE_HOST, ..) | Event::BeginCheck | Event::WakeCheck) => {
                self.site.deployment.first_node(self.site.deployment.served_role())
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
        let now = ctx.host_time();
        let event = self.site.agenda.take_first()?;
        let client = self.client_of(&event);
        if let Some(index) = client
            && matches!(event, Event::Client(_) | Event::Packet(..))
        {
            self.clients.aim_at_client(&mut self.site, index, ctx);
        }

        if let Some(end) = client.and_then(|index| self.clients.end_of_pause(&self.site, index, now)) {
            self.site.agenda.add(end, event);
            return None;
        }

        if let Event::Packet(receiver, packet, departure) = &event {
            self.clients.note_arrival(&mut self.site, *departure, *receiver, packet);
        }

        match (event, client) {
            (Event::Packet(SPARE_HOST, packet, _), None) => self.checks.step_check_host(
                &mut self.site,
                &mut self.clients,
                StepInput::Packet(&packet.text),
                ctx,
            ),
            (Event::Packet(_, packet, _), None) => return Some(HostedInput::Message(packet)),
            (Event::Packet(_, packet, _), Some(index)) => {
                self.clients.step_client(&mut self.site, index, Some(&packet.text), ctx)
            }
            // A client on a node runs only when the node does.
            (Event::Client(index), _) if self.site.has_clients_on_nodes() => {
                return Some(HostedInput::Timer(Timer::Client(index)));
            }
            (Event::Client(index), _) => self.clients.step_client(&mut self.site, index, None, ctx),
            (Event::Overdue(index), _) => self.clients.repeat_overdue_request(&mut self.site, index, ctx),
            (Event::LateResponseDue(index), _) => self.clients.miss_late_response(&mut self.site, index, now),
            (Event::Listened(node), _) => self.readiness.note_listening(&mut self.site, node, now),
            (Event::Task(node, task), _) => {
                return Some(HostedInput::Timer(begin_task(&mut self.site, node, task)));
            }
            (Event::Probe(node, count), _) => {
                return begin_probe(&mut self.site, node, count, now).map(HostedInput::Timer);
            }
            (Event::Deadline(stage), _) => self.readiness.miss_deadline(&mut self.site, stage, now),
            (Event::RoleDeadline(role, stage), _) => {
                self.readiness.miss_role_deadline(&mut self.site, role, stage, now)
            }
            (Event::Start(_, count), _) => return Some(HostedInput::Timer(Timer::Start(count))),
            (Event::Action(index), _) => self.begin_action(index, now),
            (Event::Timer(_, timer), _) => return Some(HostedInput::Timer(timer)),
            (Event::BeginCheck, _) => self.checks.begin_check_on_host(&mut self.site, &mut self.clients, ctx),
            (Event::WakeCheck, _) => {
                self.checks.step_check_host(&mut self.site, &mut self.clients, StepInput::Time, ctx)
            }
            (Event::Settled, _) => {
                // A client that owes a response has the same time as the servers, and its successor needs
                // some, too.
                let extra =
                    if self.site.deployment.clients.must_recover { RECOVERY_TIME } else { Span::ZERO };
                self.site.timeline.repeats_until = self.site.timeline.recovery_deadline() + extra;
                self.readiness.await_end_of_faults(&mut self.site, now);
            }
        }
        None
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

impl Nodes for Servers {
    fn parts(&mut self) -> (&mut RunState, &mut dyn Machines) {
        (&mut self.site.run, &mut self.site.machines)
    }

    /// Starts the shell of a node and its server, or continues with those that have booted.
    fn start(&mut self, ctx: &mut NodeContext<'_>) {
        let me = ctx.me();
        if self.readiness.stage == Stage::Failed
            || self.readiness.role_stages[self.site.roles[me.index()].0] == RoleStage::Waiting
        {
            return;
        }

        if self.take_over_booted(ctx) {
            return self.step(StepInput::Time, ctx);
        }

        let old_address = self.site.machines.host.subnet().address_of(me);
        if let Err(error) = self.site.machines.start(&mut self.site.run, ctx) {
            return self.site.report_start_error(error, ctx);
        }

        log_new_address(&self.site, old_address, ctx);
        self.site.machines.processes[&me].allow_long_steps();
        self.readiness.note_start(&mut self.site, me, ctx.host_time());
        self.exits.crashes.note_start(me, self.site.run.to_scenario_time(ctx.host_time()));
        self.exits.forget_children(me);

        let script = self.site.scripts.for_node(self.site.server_command(me), me);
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
            Input::Timer(Timer::Client(index)) => {
                self.clients.step_client_on_node(&mut self.site, index, ctx)
            }
            // Requests go to the hosts of clients.
            Input::Request(..)
            | Input::Timer(Timer::Own(_) | Timer::Note(_))
            | Input::Answer(..)
            | Input::Topology => {}
        }
    }

    fn begin_outage(&mut self, ctx: &mut NodeContext<'_>) {
        self.clients.kill_clients_on_node(&self.site, ctx);
        // A fault at time 0 begins before the node takes over the process with which it has booted.
        self.take_over_booted(ctx);
    }

    /// Only the thread that traces a process can end it.
    fn finish(&mut self) {
        self.exits.release_held_exits(&mut self.site);
        self.clients.list.clear();
        self.booted.clear();
        self.checks = Checks::default();
        self.site.run.reached = self.site.log_patterns.take().map_or_default(|patterns| patterns.list_seen());
    }

    fn find_reason_to_stop(&mut self, now: Time) -> Option<Problem> {
        self.site.report_forbidden_line();
        if self.clients.have_clients_never_answered(&self.site, now) {
            self.clients.report_no_success(&mut self.site, now);
        }
        self.site.run.first_violation()
    }

    fn note_fault(&mut self, fault: &Fault) {
        self.site.faults.list.push(fault.clone());
        self.schedule_fault(self.site.faults.list.len() - 1);
    }

    fn list_served_members(&self) -> Option<Members> {
        let served = self.site.list_served();
        let others = (0..self.site.run.members.id_count()).map(NodeId).filter(|node| !served.contains(node));
        Some(self.site.run.members.clone().without(&NodeSet::from_nodes(others)))
    }

    fn list_untouched_faults(&self, listed: &[Fault]) -> Vec<usize> {
        // The outages of aimed faults and deviations are not listed, so a reactive fault may come earlier
        // there.
        let find = |index: &usize| {
            listed.iter().take(index + 1).rposition(|fault| *fault == self.site.faults.list[*index])
        };
        self.site.faults.untouched.iter().filter_map(find).collect()
    }

    fn explain_clients(&mut self, history: &[Entry<Body, Body>], ended: Time) -> Warnings {
        let has_failed = |entry: &&Entry<Body, Body>| {
            // The problem of a probe has its own advice.
            self.clients.probe_target.is_none()
                && entry.phase == Phase::Final
                && !matches!(entry.outcome, Outcome::Ok(_))
        };

        let unanswered: Vec<NodeId> = history.iter().filter(has_failed).map(|entry| entry.node).collect();
        report_wrong_template(&mut self.site, history, ended);
        self.clients.report_no_success(&mut self.site, ended);
        if self.site.run.first_violation().is_some() {
            return Warnings::new();
        }

        let mut warnings = self.readiness.list_warnings(&mut self.site);
        warnings.extend(self.clients.explain_outcomes(&mut self.site, &unanswered));
        warnings.extend(self.exits.warn_of_errors());
        warnings
    }
}

impl ClientHosts<ExternalNode> for Mutex<Servers> {
    fn next_due(&self) -> Option<DueEvent> {
        let servers = &*lock(self);
        let (at, event) = servers.site.agenda.first()?;
        Some(DueEvent { at, node: servers.node_of(event), is_tick: servers.client_of(event).is_some() })
    }

    fn requests_wait_until(&self) -> Time {
        lock(self).site.timeline.requests_wait_until
    }

    fn repeats_final_requests_until(&self) -> Time {
        let timeline = &lock(self).site.timeline;
        timeline.repeats_until.max(timeline.latest_page_at)
    }

    fn begin_check(&self, now: Time) {
        let servers = &mut *lock(self);
        servers.site.timeline.repeats_until = Time::ZERO;
        servers.readiness.await_end_of_faults(&mut servers.site, now);
    }

    fn count_starts(&self, node: NodeId) -> u32 {
        lock(self).site.run.startups[node.index()].start_count
    }

    fn take_packets(&self) -> Vec<HostedPacket<Body>> {
        let servers = &mut *lock(self);
        // The simulation of the boot has no observer, so its packets wait for that of the scenario.
        if servers.site.run.boot_time.is_none() {
            return Vec::new();
        }
        std::mem::take(&mut servers.clients.links.arrived.list)
    }

    fn unready_servers(&self) -> Vec<NodeId> {
        let servers = lock(self);
        servers.readiness.list_unready(&servers.site)
    }

    fn handle(
        &self,
        event: ClientHostEvent<ExternalNode>,
        ctx: &mut NodeContext<'_>,
    ) -> Option<HostedInputOf<ExternalNode>> {
        let servers = &mut *lock(self);
        match event {
            ClientHostEvent::Request(request) => {
                servers.clients.accept_request(&mut servers.site, request, ctx)
            }
            ClientHostEvent::TimedOut(call) => servers.clients.give_up_request(&mut servers.site, &call, ctx),
            ClientHostEvent::Due => return servers.run_next_event(ctx),
        }
        None
    }
}
