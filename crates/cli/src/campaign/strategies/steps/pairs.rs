//! A pair is one fault at one step.
//! This module lists those that the hunt's kinds and scope allow, and turns each into a line of a script.
//!
//! A fault of a node begins right after its step.
//! A fault of a message or of a write must begin before the step, so an earlier one triggers it.
//!
//! | in a report's row `steps` | the fault | its kind in `--nemesis` |
//! |---|---|---|
//! | pauses, stops, kills, crashes | hits the node right after its step. Between two calls on files, only kills and crashes do | `pause`, `stop`, `kill`, `crash` |
//! | cuts | isolates a replica right after its step | `partition` |
//! | client pauses | pauses a client right after it has received a packet | `one-client` |
//! | resets | resets the connection on which a node sends a message | `reset` |
//! | delays | holds a message back | `partition` |
//! | duplicates | delivers the datagrams or messages of that link twice | `flaky` |
//! | full disks | lets the write fail if it makes its file longer | `full-disk` |
//! | clock steps | steps the wall clock right after a read of it, by 2 s or by one to nine hours | `clock-step` |

use rumormill_engine::scenario::Scenario;
use rumormill_engine::scenario::system::roles_of;
use rumormill_engine::sim::fault::machine::FullDisk;
use rumormill_engine::sim::fault::scope::FaultScope;
use rumormill_engine::sim::fault::system::{ClientCut, Direction};
use rumormill_engine::sim::fault::tcp::ResetMoment;
use rumormill_engine::sim::fault::{FaultKind, NemesisKind};
use rumormill_engine::sim::network::LinkOverride;
use rumormill_engine::sim::script::effect::{Absence, Effect, Target};
use rumormill_engine::sim::script::{Cue, Line, TICK, scale};
use rumormill_engine::sim::step::log::UsualTask;
use rumormill_engine::sim::step::{Arrival, Step, StepEvent, Transport};
use rumormill_engine::sim::{FileCall, PacketHost};
use rumormill_node::id::{NodeId, NodeSet};
use rumormill_node::ratio::Chance;
use rumormill_node::rng::Stream;
use rumormill_node::time::Span;

use crate::campaign::strategy_parts::planner::Planner;
use crate::results::step_coverage::StepFault;

/// The lengths of a fault in units: one that ends before a failover, and one that outlasts it.
const SHORT_UNITS: f64 = 0.15;
const LONG_UNITS: f64 = 1.25;

/// The longest quick outage, in units. The node is back in time for a retry.
const QUICK_UNITS: f64 = 0.02;

/// The time for which a fault that waits for its step goes on after the step is due, in units.
/// It allows for a reconnect.
const SLACK_UNITS: f64 = 0.02;

/// One fault at one step.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pair {
    /// The index of the task, that of the step in it, and that of the step after which the fault begins.
    pub(super) task: usize,
    step: usize,
    trigger: usize,
    pub(super) fault: StepFault,
    pub(super) uses_disk: bool,
}

/// What decides which faults apply to a step.
struct Rules<'a> {
    planner: &'a Planner<'a>,
    scope: FaultScope,
    absences: Vec<Absence>,
    replicas: Vec<NodeId>,
}

/// Returns the pairs of all usual tasks.
pub(super) fn list_pairs(planner: &Planner<'_>) -> Vec<Pair> {
    let rules = Rules {
        planner,
        scope: planner.to_scope(),
        absences: planner.list_absences(),
        replicas: planner.list_replicas(),
    };

    let mut pairs = Vec::new();
    for (task, usual) in planner.measured.calm.tasks.iter().enumerate() {
        let steps: Vec<_> = usual.steps.iter().map(|(step, _)| *step).collect();
        for fault in StepFault::ALL {
            let mut positions = Vec::new();
            // No fault can come between the steps of one position, so the last of them stands for all.
            for (index, step) in steps.iter().enumerate().rev() {
                if (fault.hits_message() || positions.last() != Some(&step.position))
                    && let Some(trigger) = rules.find_trigger(fault, &steps[..=index])
                {
                    positions.push(step.position);
                    pairs.push(Pair { task, step: index, trigger, fault, uses_disk: step.uses_disk() });
                }
            }
        }
    }
    pairs
}

impl Rules<'_> {
    /// Returns the index of the step after which a fault begins that is aimed at the last of these.
    /// `None` if the fault does not apply to it.
    fn find_trigger(&self, fault: StepFault, steps: &[Step]) -> Option<usize> {
        let own = steps.len() - 1;
        let step = steps[own];
        let has = |kind| self.planner.basis.kinds.contains(&kind);
        let may = |absence: Absence| {
            step.is_of_node()
                && self.absences.contains(&absence)
                && absence.is_allowed(step.node, &self.scope)
        };

        let is_in_scope = step.is_of_node() && self.scope.nodes.contains(step.node);
        let previous = steps.iter().rposition(|other| other.at < step.at);

        let applies = match fault {
            // Only an outage has another effect between two calls on files than after them.
            StepFault::Pause | StepFault::Cut | StepFault::Stop if step.uses_disk() => false,
            StepFault::Pause => may(Absence::Pause) || may(Absence::Suspension),
            StepFault::Cut => may(Absence::Isolation) && self.replicas.contains(&step.node),
            StepFault::Stop => may(Absence::Stop) && self.has_server(step.node),
            StepFault::Kill => may(Absence::Kill),
            StepFault::Crash => may(Absence::Crash),
            StepFault::ClientPause => step.client().is_some() && has(NemesisKind::OneClient),
            StepFault::FullDisk if is_in_scope && has(NemesisKind::FullDisk) => {
                let needs_space = matches!(step.event, StepEvent::Change(FileCall::Write | FileCall::Extend));
                return if needs_space { previous } else { None };
            }
            StepFault::ClockStep | StepFault::FullDisk => false,
            StepFault::Reset | StepFault::Delay | StepFault::Duplicate => {
                let StepEvent::Arrival(arrival) = step.event else { return None };
                return self.find_trigger_of_message(fault, arrival, steps);
            }
        };
        applies.then_some(own)
    }

    fn find_trigger_of_message(&self, fault: StepFault, arrival: Arrival, steps: &[Step]) -> Option<usize> {
        let has = |kind| self.planner.basis.kinds.contains(&kind);
        let (is_in_scope, is_between_nodes) = match (arrival.src, arrival.dst) {
            (PacketHost::Node(src), PacketHost::Node(dst)) => (self.scope.peers_of(src).contains(dst), true),
            (PacketHost::Node(node), _) | (_, PacketHost::Node(node)) => {
                (self.scope.has_client_link(node), false)
            }
            _ => return None,
        };

        let before_sending = steps.iter().rposition(|other| other.at < arrival.sent);
        let is_from_node = matches!(arrival.src, PacketHost::Node(_));
        let is_whole = matches!(arrival.transport, Transport::Datagram | Transport::Message);
        match fault {
            _ if !is_in_scope => None,
            StepFault::Reset
                if has(NemesisKind::Reset) && arrival.transport == Transport::Segment && is_from_node =>
            {
                before_sending
            }
            // The network can still hold a message that is in flight, unlike the packet of a client.
            StepFault::Delay if has(NemesisKind::Partition) && is_between_nodes => {
                let is_sending =
                    |other: &Step| other.at == arrival.sent && PacketHost::Node(other.node) == arrival.src;
                steps
                    .iter()
                    .rposition(|other| is_sending(other) && other.at < steps[steps.len() - 1].at)
                    .or(before_sending)
            }
            // Only a step of the sender shows which node of its role will respond.
            StepFault::Delay if has(NemesisKind::Partition) => {
                let is_of_sender =
                    |other: &Step| other.at < arrival.sent && PacketHost::Node(other.node) == arrival.src;
                steps.iter().rposition(is_of_sender).or(before_sending)
            }
            // Without an earlier step, the fault meets the same message of the next repetition.
            StepFault::Duplicate if has(NemesisKind::Flaky) && is_whole && is_between_nodes => {
                before_sending.or(Some(steps.len() - 1))
            }
            _ => None,
        }
    }

    fn has_server(&self, node: NodeId) -> bool {
        self.planner
            .given
            .nodes
            .servers()
            .is_some_and(|system| system.role(system.role_of(node)).run.is_some())
    }
}

impl Pair {
    /// Returns the names of its task and its step.
    pub(super) fn to_names(self, tasks: &[UsualTask]) -> [String; 2] {
        let (step, kind) = &tasks[self.task].steps[self.step];
        [tasks[self.task].name.clone(), format!("{kind} #{}", step.number)]
    }

    /// Returns the node of its step in the run without faults.
    pub(super) fn to_node(self, tasks: &[UsualTask]) -> NodeId {
        tasks[self.task].steps[self.step].0.node
    }

    /// Returns about the mean length of its fault.
    pub(super) fn estimate_length(self, unit: Span, timeout: Span) -> Span {
        let lengths = list_lengths(self.fault, unit, timeout);
        Span::from_nanos(lengths.iter().map(|length| length.as_nanos()).sum::<u64>() / lengths.len() as u64)
    }
}

/// Returns the lengths from which that of a fault is drawn: nearly none, one below the timeouts that the
/// calibration has observed, and one above them. The longest nearly outlasts the request.
fn list_lengths(fault: StepFault, unit: Span, timeout: Span) -> Vec<Span> {
    let [quick, short, long] = [QUICK_UNITS, SHORT_UNITS, LONG_UNITS].map(|units| scale(unit, units));
    let longest = scale(timeout, 0.7).clamp(unit, scale(unit, 8.0));
    match fault {
        StepFault::Pause | StepFault::Delay | StepFault::ClientPause => {
            vec![short, long, long, longest, longest]
        }
        StepFault::Cut => vec![short, long, long, long],
        StepFault::Stop | StepFault::Kill | StepFault::Crash => vec![quick, quick, quick, quick, short, long],
        StepFault::Duplicate | StepFault::ClockStep => vec![long],
        StepFault::Reset | StepFault::FullDisk => vec![scale(unit, SLACK_UNITS)],
    }
}

/// Returns the effect that pauses the client of a step.
pub(in crate::campaign::strategies) fn to_client_pause(scenario: &Scenario) -> Effect {
    // If nodes are absent, client programs have other numbers.
    let members = scenario.members();
    Effect::ClientPause {
        client_count: (members.present_count() == members.id_count()).then(|| scenario.client_count()),
    }
}

/// The run in which pairs are tried.
pub(super) struct Aim<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) scope: FaultScope,
    pub(super) absences: &'a [Absence],
    /// The actions of the hunt, each with its nodes.
    pub(super) actions: Vec<(String, Vec<NodeId>)>,
    pub(super) unit: Span,
}

impl Aim<'_> {
    /// Returns the line of a pair, or `None` if this run lacks the nodes for it.
    pub(super) fn to_line(&self, pair: Pair, task: &UsualTask, stream: &mut Stream) -> Option<Line> {
        let (step, _) = task.steps[pair.step];
        let (trigger, _) = task.steps[pair.trigger];
        let role = self.list_role(step.node);

        let mut lasts = stream.pick_one(&list_lengths(pair.fault, self.unit, self.scenario.timeout));
        if pair.fault.is_outage() && lasts <= scale(self.unit, QUICK_UNITS) {
            lasts = stream.span(TICK, lasts);
        }

        // The fault must last until the step, also if that is the one of the next repetition.
        let is_next = pair.fault.hits_message() && pair.trigger == pair.step;
        lasts = lasts + if is_next { task.period } else { step.at.since(trigger.at) };

        let stand_in = self.list_role(trigger.node).iter().next()?;
        let given = |fault| Effect::Given { fault, stand_in };
        let effect = match pair.fault {
            StepFault::Pause if self.absences.contains(&Absence::Pause) => Effect::Absence(Absence::Pause),
            StepFault::Pause => Effect::Absence(Absence::Suspension),
            StepFault::Cut => Effect::Absence(Absence::Isolation),
            StepFault::Stop => Effect::Absence(Absence::Stop),
            StepFault::Kill => Effect::Absence(Absence::Kill),
            StepFault::Crash if self.absences.contains(&Absence::CrashOfRole) && stream.below(3) == 0 => {
                Effect::Absence(Absence::CrashOfRole)
            }
            StepFault::Crash => Effect::Absence(Absence::Crash),
            StepFault::ClientPause => to_client_pause(self.scenario),
            StepFault::FullDisk => given(FaultKind::FullDisk(FullDisk::without_appends(role))),
            StepFault::ClockStep => return None,
            StepFault::Reset | StepFault::Delay | StepFault::Duplicate => {
                given(self.to_message_fault(pair.fault, step, trigger.node)?)
            }
        };

        Some(Line::new(Cue::At(task.to_anchor(pair.trigger)), effect, Target::Actor, lasts))
    }

    /// Returns the fault of a step's message. The first node of its role stands for the node of the trigger.
    fn to_message_fault(&self, fault: StepFault, step: Step, trigger: NodeId) -> Option<FaultKind> {
        let StepEvent::Arrival(Arrival { src, dst, .. }) = step.event else { return None };
        let to_role =
            |host| if let PacketHost::Node(node) = host { Some(self.list_role(node)) } else { None };
        let senders = to_role(src);
        let receivers = to_role(dst);

        // If another node triggers the fault, any node of the role may be the one that deals with the client.
        let to_served = |role: NodeSet| {
            if step.node == trigger { NodeSet::from_nodes(role.iter().next()) } else { role }
        };

        Some(match (fault, senders, receivers) {
            (StepFault::Reset, Some(senders), receivers) => {
                let mut reset = self.scope.connections_of(senders.iter().next()?)?;
                reset.nodes = senders;
                reset.clients = receivers.is_none();
                reset.peers = receivers;
                reset.on = Some(ResetMoment::Send);
                FaultKind::Reset(reset)
            }
            (StepFault::Delay, Some(nodes), None) => {
                FaultKind::CutClients(ClientCut::new(to_served(nodes), Direction::Responses))
            }
            (StepFault::Delay, None, Some(nodes)) => {
                FaultKind::CutClients(ClientCut::new(to_served(nodes), Direction::Requests))
            }
            (StepFault::Delay, Some(senders), Some(receivers)) => {
                // If another node triggers it, any node of the role may be the sender.
                let is_known = PacketHost::Node(trigger) == src || senders == receivers;
                let from = if is_known { NodeSet::from_nodes(senders.iter().next()) } else { senders };
                let to = NodeSet::from_nodes(receivers.iter().filter(|node| !from.contains(*node)));
                (!to.is_empty()).then_some(FaultKind::Hold { from, to })?
            }
            (StepFault::Duplicate, from @ Some(_), to @ Some(_)) => FaultKind::Link(LinkOverride {
                from,
                to,
                duplicate: Some(Chance::ALWAYS),
                ..LinkOverride::default()
            }),
            _ => return None,
        })
    }

    /// Returns the members of this run that have the role of a node.
    pub(super) fn list_role(&self, node: NodeId) -> NodeSet {
        NodeSet::from_nodes(roles_of(self.scenario).list_alike(node, &self.scenario.members()))
    }
}
