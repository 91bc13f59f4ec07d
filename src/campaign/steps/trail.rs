//! The steps of one request, restart or action, as the events of a run show them. This module knows no faults.
//!
//! A node handles an input in no time, so all that it does in one instant is one step. A step is named by its role, its first event, and the
//! number of such steps before it. That name is the same when the task is repeated, also on another node of the role.

use serde::Deserialize;

use crate::base::hash::IndexMap;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::deployment::Deployment;
use crate::sim::{Envelope, TraceEvent};

/// Maximum number of steps of a task.
const MAX_STEPS: usize = 10_000;

#[derive(Clone, Debug)]
pub(super) struct Step {
    /// Such as "db receives from app #2".
    pub(super) name: String,
    pub(super) node: NodeId,
    pub(super) at: Time,
    pub(super) input: StepInput,
    /// The number of connections that were opened before it. A handshake has messages of its own, which shift the names of later steps.
    pub(super) opened_count: u32,
}

/// What leads to a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StepInput {
    /// The client begins the request. No server knows of it yet.
    Invocation,
    Segment(Envelope),
    Datagram(Envelope),
    /// The response has reached the client.
    Response,
    /// A start, a timer, a client's packet or the end of a sync.
    Local,
}

#[derive(Clone, Debug)]
pub(super) struct Trail {
    deployment: &'static Deployment,
    pub(super) steps: Vec<Step>,
    /// The number of further messages that count as steps.
    pub(super) messages_left: usize,
    /// The only node whose steps count, if not all do.
    pub(super) only_node: Option<NodeId>,
    counts: IndexMap<String, u32>,
    opened_count: u32,
}

/// Returns the `type` of a request or a packet.
pub(super) fn read_type(body: &str) -> String {
    #[derive(Deserialize)]
    struct Typed {
        r#type: String,
    }
    serde_json::from_str(body).map(|typed: Typed| typed.r#type).unwrap_or_default()
}

impl Trail {
    pub(super) fn new(deployment: &'static Deployment) -> Trail {
        Trail {
            deployment,
            steps: Vec::new(),
            messages_left: MAX_STEPS,
            only_node: None,
            counts: IndexMap::default(),
            opened_count: 0,
        }
    }

    /// Adds the step that begins with this event, if one does.
    pub(super) fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        match *event {
            TraceEvent::Deliver(envelope, body)
                if self.messages_left > 0 && self.is_watched(envelope.dst) =>
            {
                let input = match read_type(&body.body()).split(':').next() {
                    Some("tcp") => StepInput::Segment(envelope),
                    Some("udp") => StepInput::Datagram(envelope),
                    other => return self.opened_count += u32::from(other == Some("tcp_open")),
                };
                self.messages_left -= 1;
                self.add_sending(now, envelope);
                self.add(
                    now,
                    envelope.dst,
                    &format!("receives from {}", self.name_role(envelope.src)),
                    input,
                );
            }
            // Paths may contain the data of a request, so they are no part of a name.
            TraceEvent::File(node, _) | TraceEvent::Sync { node, .. } => {
                self.add(now, node, "uses its disk", StepInput::Local)
            }
            TraceEvent::Synced { node, .. } => self.add(now, node, "ends a sync", StepInput::Local),
            _ => {}
        }
    }

    /// Adds the step in which a message was sent, if no event has shown it: it began with a timer or a client's packet.
    fn add_sending(&mut self, now: Time, Envelope { src, dst, sent, .. }: Envelope) {
        let is_in_task = self.steps.first().is_some_and(|first| first.at < sent);
        let is_known =
            self.steps.iter().rev().take_while(|step| step.at >= sent).any(|step| step.node == src);
        if is_in_task && !is_known {
            self.add(now, src, &format!("has sent to {}", self.name_role(dst)), StepInput::Local);
        }
    }

    /// Adds a step, unless the node has one in this instant.
    pub(super) fn add(&mut self, at: Time, node: NodeId, verb: &str, input: StepInput) {
        let mut of_instant = self.steps.iter().rev().take_while(|step| step.at == at);
        let is_known = of_instant.any(|step| step.node == node && step.input != StepInput::Invocation);
        if (is_known && input != StepInput::Response)
            || !self.is_watched(node)
            || self.steps.len() == MAX_STEPS
        {
            return;
        }
        let kind = format!("{} {verb}", self.name_role(node));
        let count = self.counts.entry(kind.clone()).or_default();
        *count += 1;
        self.steps.push(Step {
            name: format!("{kind} #{count}"),
            node,
            at,
            input,
            opened_count: self.opened_count,
        });
    }

    fn is_watched(&self, node: NodeId) -> bool {
        self.only_node.is_none_or(|only| only == node)
    }

    fn name_role(&self, node: NodeId) -> &'static str {
        self.deployment.role_name(self.deployment.role_of(node))
    }
}
