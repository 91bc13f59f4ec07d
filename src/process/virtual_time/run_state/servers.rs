//! Runs with `--client`: nodes are servers that speak no JSON, and client programs on hosts of their own carry out the requests.
//!
//! The servers start in a simulation of their own, which ends when they are ready (`readiness`). The scenario's time 0 is that instant,
//! so its times do not depend on how long a start takes. Clients (`clients`), their packets, and all packets before time 0 are events of
//! an [`Agenda`], which the simulator merges with its own queue.

use std::fmt::Display;
use std::net::SocketAddrV4;

use rumormill_core::internal::{
    ClientHostEvent, ClientHosts, DueEvent, LogQueue, RECOVERY_TIME, into_running_nodes, log_queue,
    run_with_guard,
};

use super::{ProgramRunState, SharedRunState};
use crate::base::hash::IndexMap;
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::time::{Span, Time};
use crate::cancellation::Cancellation;
use crate::node::Context;
use crate::process::external_node::{Body, CLIENT_SENDER, ExternalNode};
use crate::process::stderr::{Destination, StderrLog};
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::commands::{ClientKind, ServerCommands, Task};
use crate::process::virtual_time::{FIRST_CLIENT_HOST, SteppedProcess};
use crate::scenario::Scenario;
use crate::sim::fault::{Fault, FaultKind};
use crate::sim::network::{Delivery, Network, NetworkConfig, Order, Profile};
use crate::sim::{Setup, Sim, WhenBusy};
use crate::workload::{Entry, Outcome, Phase, Problem};

mod agenda;
mod clients;
mod outcomes;
mod readiness;

use agenda::Agenda;
use clients::Client;
use outcomes::Outcomes;
use readiness::{MAX_WAIT, Server, Stage};

/// Time that a packet of the agenda takes in addition to the network's latency. So a client that retries without a pause lets time pass.
const MIN_LATENCY: Span = Span::from_nanos(100_000);

/// The servers and clients of a run.
pub(super) struct Servers {
    commands: &'static ServerCommands,
    client_kind: ClientKind,
    stage: Stage,
    /// Time from the start of the servers to time 0 of the scenario. `None` until then.
    pub(super) boot_time: Option<Span>,
    /// The nodes that run before time 0.
    first_nodes: Vec<NodeId>,
    /// Their processes, until the simulation of the scenario takes them over.
    booted: IndexMap<NodeId, SteppedProcess>,
    /// What each node has logged before time 0, by index. Observers get it when the scenario begins.
    start_logs: Vec<LogQueue>,
    /// The server of each node, by index.
    servers: Vec<Server>,
    clients: Vec<Client>,
    /// Number of clients that take turns.
    workers: u32,
    timeout: Span,
    faults: Vec<Fault>,
    storm_end: Time,
    agenda: Agenda<Event>,
    /// Draws the latency of the agenda's packets. It loses none.
    links: Network,
    requests_wait_until: Time,
    /// The time by which the servers must have recovered from the faults.
    recovery_deadline: Time,
    /// The time until which a final read is repeated.
    repeats_until: Time,
    outcomes: Outcomes,
}

enum Event {
    /// A packet arrives at a node or at the host of a client.
    Packet(NodeId, Body),
    /// The client with this index gets its request, or its clock advances.
    Client(usize),
    /// The client with this index has not answered an attempt at a final read in time.
    Overdue(usize),
    /// A node begins a task.
    Task(NodeId, Task),
    /// A node runs `--ready`, unless it has done so more often than this.
    Probe(NodeId, u32),
    /// A server may have listened on a port for long enough to count as ready.
    Listened(NodeId),
    /// The time for this stage is over.
    Deadline(Stage),
    /// The final reads are about to begin.
    Settled,
}

impl Servers {
    pub(super) fn new(
        commands: &'static ServerCommands,
        scenario: &Scenario,
        setup: &Setup<ExternalNode>,
    ) -> Servers {
        let joins = setup.faults.iter().filter(|fault| matches!(fault.fault, FaultKind::Join(_)));
        let late_nodes = NodeSet::from_nodes(joins.filter_map(Fault::hosts).flat_map(NodeSet::iter));
        let mut agenda = Agenda::default();
        agenda.add(Time::ZERO + MAX_WAIT, Event::Deadline(Stage::Starting));
        Servers {
            commands,
            client_kind: ClientKind::for_workload(&scenario.workload.name),
            stage: Stage::Starting,
            boot_time: None,
            first_nodes: setup.members.iter().filter(|node| !late_nodes.contains(*node)).collect(),
            booted: IndexMap::default(),
            start_logs: (0..setup.members.id_count()).map(|_| LogQueue::default()).collect(),
            servers: (0..setup.members.id_count()).map(|_| Server::default()).collect(),
            clients: Vec::new(),
            workers: setup.workers.max(1),
            timeout: setup.timeout,
            faults: setup.faults.clone(),
            storm_end: setup.storm_end,
            agenda,
            links: Network::new(&link_config(setup), Profile::Ideal, &setup.members, setup.seed, None),
            requests_wait_until: Time::ZERO,
            recovery_deadline: setup.storm_end + scenario.settle + RECOVERY_TIME,
            repeats_until: Time::ZERO,
            outcomes: Outcomes::default(),
        }
    }

    /// Returns whether a packet to this address travels in the agenda, and not in the simulator's network.
    pub(super) fn carries_packets_to(&self, receiver: NodeId) -> bool {
        self.boot_time.is_none() || receiver.0 >= FIRST_CLIENT_HOST
    }

    pub(super) fn send_packet(&mut self, sender: NodeId, receiver: NodeId, packet: Body, now: Time) {
        let exists = receiver.index() < self.servers.len() || self.find_client(receiver).is_some();
        if exists && let Delivery::Once(due) = self.links.route(sender, receiver, now) {
            self.agenda.add(due + MIN_LATENCY, Event::Packet(receiver, packet));
        }
    }

    /// Returns where the lines of a node wait, if it is still before time 0.
    pub(super) fn start_log(&self, node: NodeId) -> Option<LogQueue> {
        self.boot_time.is_none().then(|| self.start_logs[node.index()].clone())
    }

    /// Takes the process with which the context's node has booted, if the scenario has not taken it yet. Passes on what it has logged.
    pub(super) fn take_booted(&mut self, ctx: &Context<'_, ExternalNode>) -> Option<SteppedProcess> {
        let lines = self.start_logs[ctx.me().index()].take();
        if let Some(queue) = log_queue(ctx) {
            for line in lines {
                queue.push(ctx.host_time(), line.node, &line.text);
            }
        }
        self.booted.swap_remove(&ctx.me())
    }

    /// Ends the processes that no node owns. Only the thread that traces a process can end it.
    pub(super) fn end_processes(&mut self) {
        self.clients.clear();
        self.booted.clear();
    }

    fn has_server(&self) -> bool {
        self.commands.server.is_some()
    }

    /// Returns the index of the client that an event is for.
    fn client_of(&self, event: &Event) -> Option<usize> {
        match event {
            Event::Client(index) | Event::Overdue(index) => Some(*index),
            Event::Packet(receiver, _) => self.find_client(*receiver),
            Event::Task(..) | Event::Probe(..) | Event::Listened(_) | Event::Deadline(_) | Event::Settled => {
                None
            }
        }
    }

    /// Returns the node that an event concerns. For a client that is its server.
    fn node_of(&self, event: &Event) -> NodeId {
        match (self.client_of(event), event) {
            (Some(index), _) => self.clients[index].node,
            (
                None,
                Event::Packet(node, _) | Event::Task(node, _) | Event::Probe(node, _) | Event::Listened(node),
            ) => *node,
            (None, Event::Client(_) | Event::Overdue(_) | Event::Deadline(_) | Event::Settled) => NodeId(0),
        }
    }

    fn listeners_of(&self, node: NodeId) -> &[SocketAddrV4] {
        &self.servers[node.index()].listeners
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

fn link_config(setup: &Setup<ExternalNode>) -> NetworkConfig {
    NetworkConfig { latency: setup.network.latency, order: Order::Fifo, ..NetworkConfig::default() }
}

impl ClientHosts<ExternalNode> for SharedRunState {
    fn next_due(&self) -> Option<DueEvent> {
        let shared = self.lock();
        let servers = shared.servers.as_ref()?;
        let (at, event) = servers.agenda.first()?;
        Some(DueEvent { at, node: servers.node_of(event), is_tick: servers.client_of(event).is_some() })
    }

    fn requests_wait_until(&self) -> Time {
        self.lock().servers().requests_wait_until
    }

    fn repeats_final_requests_until(&self) -> Time {
        self.lock().servers().repeats_until
    }

    fn begin_check(&self, now: Time) {
        let shared = &mut *self.lock();
        shared.servers().repeats_until = Time::ZERO;
        shared.servers().await_restarted_servers(now);
    }

    fn unready_servers(&self) -> Vec<NodeId> {
        self.lock().servers().list_unready()
    }

    fn handle(
        &self,
        event: ClientHostEvent<ExternalNode>,
        ctx: &mut Context<'_, ExternalNode>,
    ) -> Option<Body> {
        let shared = &mut *self.lock();
        match event {
            ClientHostEvent::Request(request) => shared.accept_request(request, ctx),
            ClientHostEvent::TimedOut(call) => shared.give_up_request(&call, ctx),
            ClientHostEvent::Due => return shared.run_next_event(ctx),
        }
        None
    }
}

impl SharedRunState {
    /// Starts the servers, and runs them until they are ready and set up. Returns the setup for the rest of the run, and the problem that
    /// has stopped the simulation, if any. If the servers are not ready, the rest is empty. Without `--client` nothing happens.
    pub(in crate::process::virtual_time) fn boot(
        &self,
        mut setup: Setup<ExternalNode>,
    ) -> (Setup<ExternalNode>, Option<Problem>) {
        let Some(first_nodes) = self.lock().servers.as_ref().map(|servers| servers.first_nodes.clone())
        else {
            return (setup, None);
        };
        let count = setup.members.id_count();
        let absent = NodeSet::from_nodes((0..count).map(NodeId).filter(|node| !first_nodes.contains(node)));
        let boot_setup = Setup {
            members: Members::all(count).without(&absent),
            // One wait for each of the stages before time 0.
            end: Time::ZERO + MAX_WAIT + MAX_WAIT + MAX_WAIT,
            max_events: setup.max_events,
            ..Setup::new(setup.seed, count, self.clone())
        };
        self.lock().advance_stage(Time::ZERO);
        let (cancellation, mut is_over) = (Cancellation::new(), false);
        let mut check = |_: &Sim<'_, ExternalNode>| {
            let mut shared = self.lock();
            is_over = shared.servers().stage == Stage::Running || shared.first_violation().is_some();
            // Only a problem can stop a simulation.
            is_over.then(|| Problem::new("", "")).or_else(|| cancellation.check())
        };
        let run = run_with_guard(Sim::new(boot_setup, ()), setup.max_events, None, Some(&mut check));
        let (problem, boot_time) = (run.problem.filter(|_| !is_over), run.sim.now().since(Time::ZERO));
        let nodes = into_running_nodes(run.sim);
        let shared = &mut *self.lock();
        if let Some(disks) = &shared.disks {
            first_nodes.iter().for_each(|node| disks.end_syncs_of(*node));
        }
        let is_ready = shared.servers().stage == Stage::Running && shared.first_violation().is_none();
        let servers = shared.servers();
        servers.boot_time = Some(boot_time);
        if !is_ready {
            (servers.stage, servers.agenda) = (Stage::Failed, Agenda::default());
            let (operations, faults, deviations) = (Vec::new(), Vec::new(), Vec::new());
            return (Setup { operations, faults, deviations, end: Time::ZERO, ..setup }, problem);
        }
        for (id, mut node) in nodes {
            servers.booted.extend(node.process.take().map(|(process, _)| (id, process)));
        }
        servers.agenda.move_earlier(boot_time);
        servers.links =
            Network::new(&link_config(&setup), Profile::Ideal, &setup.members, setup.seed, setup.reseed);
        if setup.operations.iter().any(|operation| operation.phase == Phase::Final) {
            servers.agenda.add(setup.end, Event::Settled);
        }
        if servers.client_kind == ClientKind::Command {
            setup.end = Time::ZERO;
        }
        // A client is a process, so a request waits for its client.
        if setup.when_busy == WhenBusy::StandIn {
            setup.when_busy = WhenBusy::Waits;
        }
        (setup, None)
    }

    /// Returns the warnings about the clients of a test of servers.
    pub(in crate::process::virtual_time) fn explain_clients(
        &self,
        history: &[Entry<Body, Body>],
        ended: Time,
    ) -> Vec<(String, rumormill_core::internal::WarningKind)> {
        if !self.has_clients {
            return Vec::new();
        }
        let has_failed = |entry: &&Entry<Body, Body>| {
            entry.phase == Phase::Final && !matches!(entry.outcome, Outcome::Ok(_))
        };
        let unanswered: Vec<NodeId> = history.iter().filter(has_failed).map(|entry| entry.node).collect();
        self.lock().explain_clients(ended, &unanswered)
    }

    /// Returns the problem that ends a test of servers early, because the rest of the run would show only its consequences.
    pub(in crate::process::virtual_time) fn find_reason_to_stop(&self, now: Time) -> Option<Problem> {
        let shared = &mut *self.lock();
        shared.servers.as_ref()?;
        if shared.servers().is_hopeless(now) {
            shared.report_no_success(now);
        }
        shared.first_violation()
    }
}

impl ProgramRunState {
    fn servers(&mut self) -> &mut Servers {
        self.servers.as_mut().expect("only runs with --client have hosts of clients")
    }

    pub(super) fn first_violation(&self) -> Option<Problem> {
        self.violations.problems().into_iter().next()
    }

    /// Handles the first event of the agenda. Returns the input that it has for the node of the context.
    fn run_next_event(&mut self, ctx: &mut Context<'_, ExternalNode>) -> Option<Body> {
        let (now, servers) = (ctx.host_time(), self.servers());
        let event = servers.agenda.take_first()?;
        let client = servers.client_of(&event);
        if let Some(end) = client.and_then(|index| servers.end_of_pause(index, now)) {
            servers.agenda.add(end, event);
            return None;
        }
        match (event, client) {
            (Event::Packet(_, packet), None) => return Some(packet),
            (Event::Packet(_, packet), Some(index)) => self.step_client(index, Some(&packet.text), ctx),
            // A client on a node runs only when the node does.
            (Event::Client(index), _) if !servers.has_server() => {
                return Some(Body { sender: Some(CLIENT_SENDER.to_owned()), ..Body::new(index.to_string()) });
            }
            (Event::Client(index), _) => self.step_client(index, None, ctx),
            (Event::Overdue(index), _) => self.repeat_overdue_request(index, ctx),
            (Event::Listened(node), _) => self.note_listening(node, now),
            (Event::Task(node, task), _) => return Some(servers.begin_task(node, task)),
            (Event::Probe(node, count), _) => return servers.begin_probe(node, count, now),
            (Event::Deadline(stage), _) => self.miss_deadline(stage, now),
            (Event::Settled, _) => {
                if !servers.has_only_failed_without_faults() {
                    servers.repeats_until = servers.recovery_deadline;
                }
                servers.await_restarted_servers(now);
            }
        }
        None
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
        if self.first_violation().is_some() {
            return;
        }
        let time = self.to_scenario_time(time);
        self.violations.add_sentence(node, time, kind, text);
        for (heading, lines) in logs {
            self.incidents.add_quote(heading, lines);
        }
    }
}
