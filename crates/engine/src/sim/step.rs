//! Turns the events of a run into steps: the events after which a fault has another effect than before them.
//!
//! Each step belongs to a task, which is a request, a timer, a restart or an action. Its name has roles and
//! numbers, such as "db receives from app #2", so it is the same when the task is repeated on other nodes.
//! This module knows no protocol and no fault.

use std::collections::VecDeque;
use std::fmt::{self, Write as _};

use super::fault::{Fault, FaultKind};
use super::{FileCall, FileOperation, PacketHost, TraceEvent};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::{ClientId, NodeId};
use crate::base::json_type::read_type_of_json;
use crate::base::time::{Span, Time};
use crate::node::wire::Payload;
use crate::workload::ReadOrWrite;

mod causes;
pub mod log;
pub mod roles;
#[cfg(test)]
pub(super) mod tests;
pub(crate) mod unsynced;

use causes::{Cause, Causes};
use roles::Roles;

/// Maximum number of different tasks, and of different kinds of steps. A load may give each request a type.
const MAX_NAMES: usize = 4_096;

/// Number of the latest repetitions of tasks whose steps are still followed.
const MAX_REPETITIONS: usize = 4_096;

/// Maximum number of steps of one repetition. Nodes may answer each other forever.
const MAX_STEPS: u32 = 10_000;

/// The time for which the work of a node belongs to its restart or action, unless something else causes it.
const MAINTENANCE_TIME: Span = Span::from_secs(1);

/// Maximum time after which a program that goes on without an input still works on the same task.
const MAX_INTERRUPTION: Span = Span::from_nanos(500_000);

/// Maximum number of reads of the wall clock that become steps in one instant. A program may poll its clock.
const MAX_CLOCK_READS: u32 = 100;

/// Something is rare if it happens at most once in this many occasions.
const RARITY: u32 = 8;

/// What begins a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TaskClass {
    /// A client sends a request.
    Request(ReadOrWrite),
    /// A timer fires, or a program works without any input.
    Timer,
    /// This node starts again, or begins an action.
    Maintenance(NodeId),
}

/// What happens in a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepEvent {
    /// A client begins a request. No node knows of it yet.
    Invocation,
    /// The node starts, or handles a request, a timer or the answer of a service.
    Input,
    /// A message or a packet arrives.
    Arrival(Arrival),
    /// The node changes a file.
    Change(FileCall),
    /// The node begins a sync.
    SyncBegins,
    /// A sync of the node ends.
    SyncEnds,
    /// The node reads the wall clock.
    ClockRead,
    /// The client has its successful response to a request that it sent at this time.
    Response(Time),
}

/// A message or a packet that arrives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    /// The sender.
    pub src: PacketHost,
    /// The receiver.
    pub dst: PacketHost,
    /// When it was sent.
    pub sent: Time,
    /// How it has travelled.
    pub transport: Transport,
}

/// How data travels.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transport {
    /// As a message of a node in Rust or of a Maelstrom node.
    Message,
    /// Over UDP.
    Datagram,
    /// Over TCP.
    Segment,
    /// As the packet that opens a TCP connection.
    Handshake,
}

/// A step of a run. Its [`StepFinder`] has the names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    /// When it happens.
    pub at: Time,
    /// The node that acts. For a step of a client, this is the node that it deals with.
    pub node: NodeId,
    /// What happens.
    pub event: StepEvent,
    /// What has begun its task.
    pub class: TaskClass,
    /// The number of the repetition among those of its task, from 1.
    pub repetition: u32,
    /// The number of the step among those of its kind in that repetition, from 1.
    pub number: u32,
    /// The number of the step among all of that repetition, from 1. Consecutive steps of a node in one
    /// instant share it, because no fault can come between them.
    pub position: u32,
    /// Whether few repetitions of its task have such a step, or its task is one that seldom runs.
    pub is_rare: bool,
    /// The index of the operation, if its task is a request.
    pub request: Option<usize>,
    pub(super) task: usize,
    pub(super) kind: usize,
}

/// Where the clients of a run are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clients {
    /// In the simulator, which passes their requests to the handlers of nodes.
    Simulated,
    /// In programs, which exchange packets with the nodes.
    Programs,
}

/// One execution of a task.
#[derive(Clone, Debug)]
struct Repetition {
    task: usize,
    class: TaskClass,
    number: u32,
    began_at: Time,
    request: Option<usize>,
    /// For each kind of its steps, how many it has had.
    counts: Vec<(usize, u32)>,
    position: u32,
    latest: Option<(Time, PacketHost)>,
}

/// What is known about the work of a node.
#[derive(Clone, Debug, Default)]
struct NodeWork {
    causes: Causes,
    /// The latest request in which it has taken part.
    request: Cause,
    /// Its latest restart or action.
    maintenance: Cause,
    /// The cause of each unfinished sync.
    syncs: VecDeque<Cause>,
}

/// Follows the events of one run.
#[derive(Clone, Debug)]
pub struct StepFinder {
    roles: Roles,
    clients: Clients,
    /// The name of each task, with the number of its repetitions.
    tasks: IndexMap<String, u32>,
    kinds: IndexSet<String>,
    /// For a task and a kind of step, the number of repetitions that have had one.
    frequencies: IndexMap<(usize, usize), u32>,
    repetitions: VecDeque<Repetition>,
    forgotten_count: usize,
    nodes: IndexMap<NodeId, NodeWork>,
    /// The repetition of each open request, and the latest one of each client.
    open_requests: IndexMap<usize, usize>,
    latest_of_client: IndexMap<ClientId, usize>,
    has_tcp: bool,
    /// The name that is being written. It is kept for its memory.
    name: String,
}

impl Step {
    /// Returns the client that acts in this step, if no node does.
    pub fn client(&self) -> Option<ClientId> {
        match self.event {
            StepEvent::Arrival(Arrival { dst: PacketHost::Client(client), .. }) => Some(client),
            _ => None,
        }
    }

    /// Returns whether a node acts in this step, so that a fault of that node can follow it.
    pub fn is_of_node(&self) -> bool {
        self.event != StepEvent::Invocation && self.client().is_none()
    }

    /// Returns whether another step of this run has the same kind and number, in a task of the same class.
    pub fn has_name_of(&self, other: &Step) -> bool {
        (self.class, self.kind, self.number) == (other.class, other.kind, other.number)
    }

    /// Returns whether the node changes a file or begins a sync.
    pub fn uses_disk(&self) -> bool {
        matches!(self.event, StepEvent::Change(_) | StepEvent::SyncBegins)
    }
}

impl StepFinder {
    /// Creates the finder for a run that has not begun.
    pub fn new(roles: Roles, clients: Clients) -> StepFinder {
        StepFinder {
            roles,
            clients,
            tasks: IndexMap::default(),
            kinds: IndexSet::default(),
            frequencies: IndexMap::default(),
            repetitions: VecDeque::new(),
            forgotten_count: 0,
            nodes: IndexMap::default(),
            open_requests: IndexMap::default(),
            latest_of_client: IndexMap::default(),
            has_tcp: false,
            name: String::new(),
        }
    }

    /// Returns the roles by which steps are named.
    pub fn roles(&self) -> &Roles {
        &self.roles
    }

    /// Returns whether nodes or clients have used TCP so far, even outside all tasks. Checks do not count.
    pub fn has_tcp(&self) -> bool {
        self.has_tcp
    }

    /// Returns the name of a step's task, such as "add" or "restart of db".
    pub fn task_of(&self, step: &Step) -> &str {
        self.tasks.get_index(step.task).expect("the step is from this finder").0
    }

    /// Returns the name of a step without its number, such as "db receives from app".
    pub fn kind_of(&self, step: &Step) -> &str {
        &self.kinds[step.kind]
    }

    /// Returns the name of a step within its task, such as "db receives from app #2".
    pub fn name_of(&self, step: &Step) -> String {
        format!("{} #{}", self.kind_of(step), step.number)
    }

    fn see_packet_type(&mut self, hosts: [PacketHost; 2], name: &str) {
        let is_tcp = name.starts_with("tcp:") || name.starts_with("tcp_open:") || name.starts_with("stream:");
        self.has_tcp |= is_tcp && !hosts.contains(&PacketHost::Checks);
    }

    /// Follows an event of the run, and returns the step that this event is, if it is one.
    /// Events that are not steps may still change the task to which later steps belong.
    pub fn see(&mut self, now: Time, event: &TraceEvent<'_>) -> Option<Step> {
        match *event {
            TraceEvent::Invoke(index, client, node, request, effect) => {
                let name = read_type(request);
                let repetition =
                    self.begin_repetition(now, TaskClass::Request(effect), format_args!("{name}"))?;
                self.open_request(index, client, repetition);
                self.add_step(now, node, repetition, StepEvent::Invocation, format_args!("is asked"))
            }
            TraceEvent::Request(index, _, node) => self.see_request(now, node, index),
            TraceEvent::Response(index, _, node, Ok(_)) => self.see_success(now, node, index),
            TraceEvent::Response(index, _, _, Err(_)) | TraceEvent::TimedOut(index, ..) => {
                self.open_requests.swap_remove(&index);
                None
            }
            TraceEvent::Deliver(envelope, body) => {
                let hosts = [PacketHost::Node(envelope.src), PacketHost::Node(envelope.dst)];
                self.see_arrival(now, hosts, envelope.sent, body)
            }
            // Packets at time 0 are those that servers have exchanged during their boot.
            TraceEvent::Packet { src, dst, sent, body } if now > Time::ZERO => {
                self.see_arrival(now, [src, dst], sent, body)
            }
            TraceEvent::Packet { src, dst, body, .. } => {
                self.see_packet_type([src, dst], &read_type(body));
                None
            }
            TraceEvent::Timer(node, timer) if self.clients == Clients::Simulated => {
                self.see_timer(now, node, timer)
            }
            TraceEvent::Told(node, ..) => {
                let repetition = self.find_cause(now, node)?;
                self.add_step(now, node, repetition, StepEvent::Input, format_args!("hears from a service"))
            }
            // Only a restart is a task; the first start is not. The node's unfinished syncs never end.
            TraceEvent::Start(node, 1..) => {
                self.nodes.entry(node).or_default().syncs.clear();
                let role = self.roles.name_of(node).to_owned();
                self.begin_maintenance(now, node, format_args!("restart of {role}"))
            }
            TraceEvent::FaultBegins(_, Fault { fault: FaultKind::Action(action), .. }) => {
                let node = action.nodes.iter().next()?;
                self.begin_maintenance(now, node, format_args!("action {}", action.name))
            }
            TraceEvent::File(node, operation) => self.see_file(now, node, operation),
            TraceEvent::Sync { node, .. } => {
                let cause = self.find_cause(now, node);
                self.nodes.entry(node).or_default().syncs.push_back(cause);
                self.add_step(now, node, cause?, StepEvent::SyncBegins, format_args!("begins a sync"))
            }
            TraceEvent::Synced { node, .. } => {
                // The end of a sync, and what the node does next, belong to the task that began the sync.
                let cause = self.nodes.get_mut(&node)?.syncs.pop_front()?;
                self.note_input(now, node, cause);
                self.add_step(now, node, cause?, StepEvent::SyncEnds, format_args!("ends a sync"))
            }
            _ => None,
        }
    }

    /// Returns the steps of this many reads of the wall clock.
    pub(super) fn see_clock_reads(&mut self, now: Time, node: NodeId, count: u32) -> Vec<Step> {
        let Some(repetition) = self.find_cause(now, node) else { return Vec::new() };
        let mut steps = Vec::new();
        for _ in 0..count.min(MAX_CLOCK_READS) {
            let step =
                self.add_step(now, node, repetition, StepEvent::ClockRead, format_args!("reads the clock"));
            if let Some(step) = step {
                steps.push(step);
            }
        }
        steps
    }

    /// Records that a repetition is that of the request with this index.
    fn open_request(&mut self, index: usize, client: ClientId, repetition: usize) {
        self.repetition_mut(repetition).expect("the repetition has just begun").request = Some(index);
        self.open_requests.insert(index, repetition);
        self.latest_of_client.insert(client, repetition);
    }

    /// Records that `node` gets the request with this index. Returns the step, if the clients are simulated.
    fn see_request(&mut self, now: Time, node: NodeId, index: usize) -> Option<Step> {
        let cause = self.open_requests.get(&index).copied();
        self.note_input(now, node, cause);

        // The request of a client program reaches the node in packets, which are steps of their own.
        if self.clients == Clients::Programs {
            return None;
        }
        self.add_step(now, node, cause?, StepEvent::Input, format_args!("gets the request"))
    }

    /// Closes the request with this index, and returns the step of its successful response.
    fn see_success(&mut self, now: Time, node: NodeId, index: usize) -> Option<Step> {
        let repetition = self.open_requests.swap_remove(&index)?;
        let sent = self.repetition_mut(repetition)?.began_at;
        self.add_step(now, node, repetition, StepEvent::Response(sent), format_args!("has answered"))
    }

    /// Begins a repetition of the task that is named after a timer, and returns its first step.
    fn see_timer(&mut self, now: Time, node: NodeId, timer: &dyn fmt::Debug) -> Option<Step> {
        // The name of a timer is the first word of its debug output, without its fields.
        let text = format!("{timer:?}");
        let name = text.split(|c: char| !c.is_alphabetic() && c != '_').next().unwrap_or_default();
        let cause = match name {
            "" => self.begin_repetition(now, TaskClass::Timer, format_args!("timer")),
            _ => self.begin_repetition(now, TaskClass::Timer, format_args!("timer {name}")),
        };
        self.note_input(now, node, cause);
        self.add_step(now, node, cause?, StepEvent::Input, format_args!("wakes up"))
    }

    /// Returns the step of a file operation that changes a file. Syncs, reads and locks give `None`.
    fn see_file(&mut self, now: Time, node: NodeId, operation: &FileOperation) -> Option<Step> {
        let verb = match operation.call {
            FileCall::Create => "creates",
            FileCall::Write => "writes",
            FileCall::Truncate => "truncates",
            FileCall::Extend => "extends",
            FileCall::Rename => "renames",
            FileCall::Remove => "removes",
            // Syncs have events of their own, and reads and locks change nothing.
            _ => return None,
        };

        // A path may contain the data of a request, so it is no part of the name.
        let repetition = self.find_cause(now, node)?;
        self.add_step(now, node, repetition, StepEvent::Change(operation.call), format_args!("{verb} a file"))
    }

    /// Follows a message or a packet that arrives, and returns its step.
    ///
    /// The arrival belongs to the task for which it was sent, and so does the receiver's work in this
    /// instant. Packets without data are not steps, except for the one that opens a connection.
    fn see_arrival(
        &mut self,
        now: Time,
        [src, dst]: [PacketHost; 2],
        sent: Time,
        body: &dyn Payload,
    ) -> Option<Step> {
        let name = read_type(body);
        self.see_packet_type([src, dst], &name);

        // The type of a packet is "protocol:port". Any other type is that of a message.
        // `transport` is `None` for a packet that is not a step, but still passes its task on to the
        // receiver.
        let transport = match name.split_once(':').map(|(protocol, _port)| protocol) {
            Some("tcp") => Some(Transport::Segment),
            Some("udp") => Some(Transport::Datagram),
            Some("tcp_open") => Some(Transport::Handshake),
            Some("tcp_ack" | "tcp_keepalive") => return None,
            Some("stream") if name == "stream:ack" || name == "stream:probe" => return None,
            // These packets have no data, but programs go on when they arrive.
            Some("tcp_accept" | "tcp_close" | "tcp_reset" | "udp_refused") => None,
            Some(_) | None => Some(Transport::Message),
        };

        // Traffic with a client belongs to that client's latest request, and traffic between nodes to what
        // the sender was working on.
        let cause = match (src, dst) {
            (PacketHost::Client(client), _) | (_, PacketHost::Client(client)) => {
                self.latest_of_client.get(&client).copied()
            }
            (PacketHost::Node(sender), PacketHost::Node(_)) if transport.is_some() => {
                self.find_cause(sent, sender)
            }
            // Unlike `find_cause`, this infers no cause: a packet without data is ignored unless work of its
            // sender is recorded for that instant.
            (PacketHost::Node(sender), PacketHost::Node(_)) => self.nodes.get(&sender)?.causes.find(sent)?,
            _ => None,
        };

        // The node of the step is the receiver, or the sender if the receiver is not a node.
        let node = match (src, dst) {
            (_, PacketHost::Node(receiver)) => {
                self.note_input(now, receiver, cause);
                receiver
            }
            (PacketHost::Node(sender), _) => sender,
            _ => return None,
        };

        let transport = transport?;
        let event = StepEvent::Arrival(Arrival { src, dst, sent, transport });
        if transport == Transport::Message {
            return self.add_step(now, node, cause?, event, format_args!("receives {name}"));
        }

        let sender = self.roles.name_of_host(src).to_owned();
        let verb = if transport == Transport::Handshake { "accepts" } else { "receives" };
        self.add_step(now, node, cause?, event, format_args!("{verb} from {sender}"))
    }

    /// Begins a repetition of a restart or an action on `node`, and returns its first step. `task` is its
    /// name.
    fn begin_maintenance(&mut self, now: Time, node: NodeId, task: fmt::Arguments<'_>) -> Option<Step> {
        let cause = self.begin_repetition(now, TaskClass::Maintenance(node), task);
        self.nodes.entry(node).or_default().maintenance = cause;
        self.note_input(now, node, cause);
        self.add_step(now, node, cause?, StepEvent::Input, format_args!("begins"))
    }

    /// Records that what `node` does in this instant belongs to the repetition `cause`.
    /// If that is an open request, it also becomes the node's latest request.
    fn note_input(&mut self, now: Time, node: NodeId, cause: Cause) {
        let is_request = self.find_open_request(cause).is_some();
        let work = self.nodes.entry(node).or_default();
        work.causes.set(now, cause);
        if is_request {
            work.request = cause;
        }
    }

    /// Returns the repetition to which the work of `node` in the instant `at` belongs, and records the
    /// answer.
    ///
    /// If the node had an input in that instant, the work belongs to the input's repetition. Otherwise the
    /// cause is inferred, because the timers of programs have no events. The first of these applies: what the
    /// node has just done, its recent restart or action, its latest request if that is still open, or a new
    /// repetition of the task "timers of ROLE".
    fn find_cause(&mut self, at: Time, node: NodeId) -> Cause {
        let work = self.nodes.entry(node).or_default();
        if let Some(cause) = work.causes.find(at) {
            return cause;
        }

        let just_before = work.causes.find_before(at, MAX_INTERRUPTION);
        let latest_request = work.request;
        let maintenance = work.maintenance;

        let cause = if let Some(cause) = just_before {
            cause
        } else if self.is_recent_maintenance(maintenance, at) {
            maintenance
        } else if let Some(request) = self.find_open_request(latest_request) {
            Some(request)
        } else {
            let role = self.roles.name_of(node).to_owned();
            self.begin_repetition(at, TaskClass::Timer, format_args!("timers of {role}"))
        };

        self.nodes[&node].causes.set(at, cause);
        cause
    }

    /// Returns whether a restart or an action has begun shortly before `at`.
    fn is_recent_maintenance(&mut self, maintenance: Cause, at: Time) -> bool {
        let Some(repetition) = maintenance.and_then(|index| self.repetition_mut(index)) else { return false };
        (repetition.began_at..repetition.began_at + MAINTENANCE_TIME).contains(&at)
    }

    /// Returns `cause` if it is a request that still waits for its response.
    fn find_open_request(&mut self, cause: Cause) -> Cause {
        let repetition = cause?;
        let request = self.repetition_mut(repetition)?.request?;
        if self.open_requests.get(&request) == Some(&repetition) { cause } else { None }
    }

    /// Returns the repetition with this index, unless it is so old that it has been forgotten.
    fn repetition_mut(&mut self, repetition: usize) -> Option<&mut Repetition> {
        self.repetitions.get_mut(repetition.checked_sub(self.forgotten_count)?)
    }

    /// Begins a repetition of the task `name`, and returns its index. The oldest repetition may be forgotten.
    /// Returns `None` if the task is new and there are already `MAX_NAMES` tasks.
    fn begin_repetition(&mut self, now: Time, class: TaskClass, name: fmt::Arguments<'_>) -> Cause {
        self.name.clear();
        _ = self.name.write_fmt(name);
        let task = match self.tasks.get_index_of(&self.name) {
            Some(task) => task,
            None if self.tasks.len() == MAX_NAMES => return None,
            None => self.tasks.insert_full(self.name.clone(), 0).0,
        };
        // `tasks` maps each name to the number of its repetitions so far.
        self.tasks[task] += 1;

        if self.repetitions.len() == MAX_REPETITIONS {
            self.repetitions.pop_front();
            self.forgotten_count += 1;
        }

        self.repetitions.push_back(Repetition {
            task,
            class,
            number: self.tasks[task],
            began_at: now,
            request: None,
            counts: Vec::new(),
            position: 0,
            latest: None,
        });

        // Indices count the forgotten repetitions, too, so they stay valid when the oldest one is dropped.
        Some(self.forgotten_count + self.repetitions.len() - 1)
    }

    /// Adds a step to the repetition with this index, and returns the step.
    ///
    /// The step's kind is the role of the node or client that acts, followed by `words`, as in "db begins a
    /// sync". Returns `None` if the repetition has been forgotten, or a limit on steps or kinds is reached.
    fn add_step(
        &mut self,
        at: Time,
        node: NodeId,
        repetition_index: usize,
        event: StepEvent,
        words: fmt::Arguments<'_>,
    ) -> Option<Step> {
        let actor =
            if let StepEvent::Arrival(arrival) = event { arrival.dst } else { PacketHost::Node(node) };
        let kind = self.intern_kind(actor, words)?;

        let found = self.repetition_mut(repetition_index)?;
        if found.position >= MAX_STEPS {
            return None;
        }
        // Consecutive steps of one actor in one instant share a position, because no fault can separate them.
        if found.latest != Some((at, actor)) {
            found.latest = Some((at, actor));
            found.position += 1;
        }
        // `number` is the step's ordinal among those of its kind in this repetition, from 1. `repetition` is
        // the repetition's ordinal within its task.
        let number = found.count(kind);
        let Repetition { task, class, number: repetition, position, request, .. } = *found;

        // Count the repetitions of the task that have this kind of step. The step is rare if few of them do,
        // or if the task itself seldom runs.
        let frequency = self.frequencies.entry((task, kind)).or_default();
        if number == 1 {
            *frequency += 1;
        }
        let repetition_count = self.tasks[task];
        let is_rare_in_task = frequency.saturating_mul(RARITY) <= repetition_count;
        let is_rare = is_rare_in_task || self.is_rare_task(task, class);
        Some(Step { at, node, event, class, repetition, number, position, is_rare, request, task, kind })
    }

    /// Returns the index of a kind of step, which is added if it is new. `None` if there are too many kinds.
    fn intern_kind(&mut self, actor: PacketHost, words: fmt::Arguments<'_>) -> Option<usize> {
        self.name.clear();
        _ = write!(self.name, "{} {words}", self.roles.name_of_host(actor));

        if let Some(kind) = self.kinds.get_index_of(&self.name) {
            return Some(kind);
        }
        if self.kinds.len() == MAX_NAMES {
            return None;
        }
        let (kind, _) = self.kinds.insert_full(self.name.clone());
        Some(kind)
    }

    /// Returns whether a task accounts for at most one in `RARITY` of all repetitions so far.
    /// A request never counts as rare.
    fn is_rare_task(&self, task: usize, class: TaskClass) -> bool {
        let all_count = self.forgotten_count + self.repetitions.len();
        !matches!(class, TaskClass::Request(_))
            && (self.tasks[task] as usize).saturating_mul(RARITY as usize) <= all_count
    }
}

impl Repetition {
    /// Counts a step of this kind, and returns its number.
    fn count(&mut self, kind: usize) -> u32 {
        let Some((_, count)) = self.counts.iter_mut().find(|(other, _)| *other == kind) else {
            self.counts.push((kind, 1));
            return 1;
        };
        *count += 1;
        *count
    }
}

/// Returns the type of a message or a request: the name that it declares, or else the type in its JSON body.
fn read_type(payload: &dyn Payload) -> std::borrow::Cow<'static, str> {
    match payload.type_name() {
        Some(name) => name.into(),
        None => read_type_of_json(&payload.body()).into(),
    }
}
