//! A trial is one fault at one step. This module lists those that the hunt's kinds and scope allow, and turns each into a plain fault.
//!
//! A fault of a node begins right after its step. A fault of a message must begin before that arrives, so an earlier step triggers it.

use rumormill_core::internal::{ClientCut, Direction, FaultScope, ResetMoment, Stop};

use super::trail::{Step, StepInput};
use super::{StepSettings, TICK, scale};
use crate::base::id::{Members, NodeId, NodeSet};
use crate::base::rng::Stream;
use crate::base::time::{Span, Time};
use crate::campaign::step_coverage::StepFault;
use crate::sim::fault::{Fault, FaultKind, NemesisKind};

/// A little more than the time that the packets of clients take in addition to the latency.
const CLIENT_LATENCY: Span = Span::from_nanos(150_000);

#[derive(Clone, Debug)]
pub(super) struct Trial {
    pub(super) fault: StepFault,
    pub(super) step: Step,
    /// The step after which the fault begins, and the time from that step to the fault.
    pub(super) trigger: Step,
    offset: Span,
}

impl Trial {
    /// Returns whether the fault aims at the response to a client. It misses if the client must connect first.
    pub(super) fn aims_at_response(&self) -> bool {
        self.step.input == StepInput::Response && matches!(self.fault, StepFault::Reset | StepFault::Delay)
    }
}

/// Returns the faults at steps for which these kinds stand.
pub(super) fn list_faults(kinds: &[NemesisKind]) -> Vec<StepFault> {
    let all = [
        (StepFault::Reset, NemesisKind::Reset),
        (StepFault::Delay, NemesisKind::Partition),
        (StepFault::Pause, NemesisKind::Pause),
        (StepFault::Cut, NemesisKind::Partition),
        (StepFault::Crash, NemesisKind::Crash),
        (StepFault::Kill, NemesisKind::Kill),
        (StepFault::Kill, NemesisKind::KillAll),
        (StepFault::Stop, NemesisKind::Stop),
    ];
    let mut faults =
        Vec::from_iter(all.into_iter().filter(|(_, kind)| kinds.contains(kind)).map(|(fault, _)| fault));
    faults.dedup();
    faults
}

/// The system of one run, and where it may have faults.
pub(super) struct Targets {
    pub(super) settings: StepSettings,
    pub(super) scope: FaultScope,
    pub(super) members: Members,
    /// The time after which a client is killed if it has no response.
    pub(super) timeout: Span,
}

impl Targets {
    /// Returns the trials of a task, in the order of its steps.
    pub(super) fn list_trials(&self, steps: &[Step]) -> Vec<Trial> {
        let faults = list_faults(&self.settings.kinds);
        let replicas = self.list_replicas(steps);
        let mut trials = Vec::new();
        for step in steps.iter().filter(|step| step.input != StepInput::Invocation) {
            for &fault in &faults {
                let applies = match fault {
                    StepFault::Reset | StepFault::Delay => {
                        trials.extend(self.aim_at_message(fault, step, steps));
                        continue;
                    }
                    StepFault::Cut => {
                        replicas.contains(step.node) && !self.scope.peers_of(step.node).is_empty()
                    }
                    StepFault::Stop => self.scope.nodes.contains(step.node) && self.has_server(step.node),
                    StepFault::Pause | StepFault::Kill | StepFault::Crash => {
                        self.scope.nodes.contains(step.node)
                    }
                };
                if applies {
                    trials.push(Trial { fault, step: step.clone(), trigger: step.clone(), offset: TICK });
                }
            }
        }
        trials
    }

    /// Returns the nodes that exchange messages with others of their role.
    fn list_replicas(&self, steps: &[Step]) -> NodeSet {
        let is_replica = |node: &NodeId| {
            let role = self.list_role(*node);
            steps.iter().any(|step| {
                matches!(step.input, StepInput::Segment(message) | StepInput::Datagram(message) if role.contains(message.src) && role.contains(message.dst))
            })
        };
        NodeSet::from_nodes(self.members.iter().filter(is_replica))
    }

    fn aim_at_message(&self, fault: StepFault, step: &Step, steps: &[Step]) -> Option<Trial> {
        let to_trial =
            |trigger: &Step, offset| Trial { fault, step: step.clone(), trigger: trigger.clone(), offset };
        match step.input {
            StepInput::Datagram(_) if fault == StepFault::Reset => None,
            StepInput::Segment(message) | StepInput::Datagram(message)
                if self.scope.peers_of(message.src).contains(message.dst) =>
            {
                // A message can still be held when it is in flight, but a reset waits for it to be sent.
                let is_early = |other: &&Step| match fault {
                    StepFault::Reset => other.at < message.sent,
                    _ => other.at <= message.sent && other.node == message.src,
                };
                Some(to_trial(steps.iter().rfind(is_early)?, TICK))
            }
            StepInput::Response if self.scope.has_client_link(step.node) => {
                // An earlier fault could hit the handshake, and the request would never arrive.
                let lead = self.settings.latency + CLIENT_LATENCY;
                let trigger = steps.iter().rfind(|other| other.at + lead < step.at)?;
                Some(to_trial(trigger, step.at.since(trigger.at + lead)))
            }
            _ => None,
        }
    }

    /// Returns the fault of a trial whose trigger has just happened on `node`. `asked` is the node on which the task began.
    pub(super) fn to_fault(
        &self,
        trial: &Trial,
        now: Time,
        node: NodeId,
        asked: NodeId,
        stream: &mut Stream,
    ) -> Option<Fault> {
        let own = NodeSet::from_nodes([node]);
        let is_response = trial.step.input == StepInput::Response;
        let fault = match trial.fault {
            StepFault::Pause => FaultKind::Pause(own),
            StepFault::Cut => self.scope.to_isolation(node),
            StepFault::Stop | StepFault::Kill | StepFault::Crash => self.to_outage(trial.fault, node, stream),
            StepFault::Delay if is_response => {
                FaultKind::CutClients(ClientCut::new(NodeSet::from_nodes([asked]), Direction::Responses))
            }
            StepFault::Delay => {
                let receivers = self.list_role(trial.step.node);
                let to = NodeSet::from_nodes(receivers.iter().filter(|other| *other != node));
                (!to.is_empty()).then_some(FaultKind::Hold { from: own, to })?
            }
            StepFault::Reset => {
                let sender =
                    if let StepInput::Segment(message) = trial.step.input { message.src } else { asked };
                let mut reset = self.scope.connections_of(sender)?;
                reset.nodes = self.list_role(sender);
                reset.peers = (!is_response).then(|| self.list_role(trial.step.node));
                reset.clients = is_response;
                reset.on = Some(ResetMoment::Send);
                FaultKind::Reset(reset)
            }
        };
        Some(Fault { at: now + trial.offset, lasts: Some(self.draw_duration(trial, stream)), fault })
    }

    /// Returns the outage of a node. Some crashes take its whole role, because a replica would bring back what one node has lost.
    pub(super) fn to_outage(&self, fault: StepFault, node: NodeId, stream: &mut Stream) -> FaultKind {
        let own = NodeSet::from_nodes([node]);
        match fault {
            StepFault::Stop => FaultKind::Stop(Stop::new(own)),
            StepFault::Crash
                if self.settings.kinds.contains(&NemesisKind::CrashAll) && stream.below(3) == 0 =>
            {
                FaultKind::Crash(self.list_role(node))
            }
            StepFault::Crash => FaultKind::Crash(own),
            _ => FaultKind::Kill(own),
        }
    }

    fn draw_duration(&self, trial: &Trial, stream: &mut Stream) -> Span {
        let interval = self.settings.interval;
        let has_peers = self.list_role(trial.step.node).iter().count() > 1;
        match trial.fault {
            // It must not wait for a later message.
            StepFault::Reset => trial.step.at.since(trial.trigger.at + trial.offset) + TICK,
            // These matter if they outlast a timeout or a failover.
            StepFault::Pause | StepFault::Delay if stream.below(2) == 0 => {
                scale(self.timeout, 0.7).clamp(interval, scale(interval, 8.0))
            }
            StepFault::Pause | StepFault::Delay | StepFault::Cut => scale(interval, 1.25),
            StepFault::Stop | StepFault::Kill | StepFault::Crash if has_peers && stream.below(2) == 0 => {
                interval
            }
            // The node is back in time for a retry.
            StepFault::Stop | StepFault::Kill | StepFault::Crash => stream.span(TICK, scale(interval, 0.02)),
        }
    }

    /// Returns the members that have the role of this node.
    fn list_role(&self, node: NodeId) -> NodeSet {
        let deployment = self.settings.deployment;
        NodeSet::from_nodes(deployment.nodes_of(deployment.role_of(node), &self.members))
    }

    pub(super) fn has_server(&self, node: NodeId) -> bool {
        let deployment = self.settings.deployment;
        deployment.role(deployment.role_of(node)).run.is_some()
    }
}
