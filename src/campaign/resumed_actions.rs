//! Interrupts actions while they change files, runs them again later, and then restarts nodes.
//!
//! What an interrupted action leaves behind does harm only when that action runs again on the same node, after the data has changed. What an
//! action has not stored shows only after a restart. Random faults rarely come in these orders.

use std::collections::VecDeque;
use std::ops::Range;

use rumormill_core::internal::{ACTION_TIME, Action, FaultDriver, FaultScope};

use super::steps::{TICK, scale};
use crate::base::id::{NodeId, NodeSet};
use crate::base::rng::{Key, Stream};
use crate::base::time::{Span, Time};
use crate::sim::TraceEvent;
use crate::sim::fault::{Fault, FaultKind};

/// Maximum number of actions in a run, and of the nodes on which each is interrupted.
const MAX_ACTIONS: usize = 4;
const MAX_NODES: usize = 3;

/// An action is interrupted at one of this many changes and syncs of files, from its first change on.
const MAX_FILE_STEPS: u64 = 7;

/// An action on a node.
#[derive(Clone, Debug)]
struct Job {
    name: String,
    node: NodeId,
    /// The number of its steps, if it has ended before the one at which it was to be interrupted.
    known_steps: Option<u64>,
}

/// An action that is to be interrupted.
#[derive(Debug)]
struct Attempt {
    job: Job,
    /// The number of its steps so far, and the step at which its node goes down.
    step_count: u64,
    fatal_step: u64,
}

#[derive(Debug)]
pub(super) struct ResumedActionDriver {
    /// Makes the fault that takes nodes down.
    to_outage: fn(NodeSet) -> FaultKind,
    scope: FaultScope,
    stream: Stream,
    /// What is left of the three phases.
    to_interrupt: VecDeque<Job>,
    to_finish: VecDeque<Job>,
    to_restart: Vec<NodeId>,
    attempt: Option<Attempt>,
    interruption: Option<Fault>,
    /// When the next action or restart begins, and the time that the current one gets.
    next_at: Time,
    gap: Span,
    end: Time,
}

impl ResumedActionDriver {
    /// `roles` has the nodes of each role that may go down. All faults begin and end within `period`.
    pub(super) fn new(
        seed: u64,
        scope: FaultScope,
        roles: &[Vec<NodeId>],
        to_outage: fn(NodeSet) -> FaultKind,
        period: Range<Time>,
    ) -> ResumedActionDriver {
        let mut stream = Key::new(seed, "resumed").stream();
        let mut actions = scope.actions.clone();
        stream.shuffle(&mut actions);

        let mut to_interrupt = VecDeque::new();
        for (name, mut nodes) in actions.into_iter().take(MAX_ACTIONS) {
            stream.shuffle(&mut nodes);
            to_interrupt.extend(nodes.into_iter().take(MAX_NODES).map(|node| Job {
                name: name.clone(),
                node,
                known_steps: None,
            }));
        }
        let to_restart = Vec::from_iter(roles.iter().map(|nodes| stream.pick_one(nodes)));
        ResumedActionDriver {
            to_outage,
            scope,
            stream,
            to_interrupt,
            to_finish: VecDeque::new(),
            to_restart,
            attempt: None,
            interruption: None,
            next_at: period.start + TICK,
            gap: TICK,
            end: period.end,
        }
    }

    fn to_quick_outage(&self, node: NodeId, at: Time) -> Fault {
        Fault { at, lasts: Some(scale(self.gap, 0.02)), fault: (self.to_outage)(NodeSet::from_nodes([node])) }
    }

    /// Lets the actions that change no files run again first, so that the others find data that differs from their leftovers.
    fn end_attempt(&mut self) {
        let Some(Attempt { job, step_count, fatal_step }) = self.attempt.take() else { return };
        if (1..fatal_step).contains(&step_count) && job.known_steps.is_none() {
            self.to_interrupt.push_front(Job { known_steps: Some(step_count), ..job });
        } else if step_count > 0 {
            self.to_finish.push_back(job);
        } else {
            self.to_interrupt.retain(|other| other.name != job.name);
            self.to_finish.push_front(job);
        }
    }
}

impl FaultDriver for ResumedActionDriver {
    fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        let Some(attempt) = &mut self.attempt else { return };
        let node = attempt.job.node;
        let is_step = match *event {
            TraceEvent::File(actor, operation) => actor == node && operation.call.is_structural(),
            TraceEvent::Sync { node: actor, .. } => actor == node && attempt.step_count > 0,
            _ => false,
        };
        if !is_step || !self.scope.nodes.contains(node) || now + TICK >= self.next_at {
            return;
        }

        attempt.step_count += 1;
        if attempt.step_count == attempt.fatal_step {
            self.interruption = Some(self.to_quick_outage(node, now + TICK));
            self.end_attempt();
        }
    }

    fn due(&self) -> Time {
        self.interruption.as_ref().map_or(self.next_at, |fault| fault.at)
    }

    fn act(&mut self, now: Time) -> Option<Fault> {
        if self.interruption.is_some() {
            return self.interruption.take();
        }
        self.end_attempt();
        let slot_count = 2 * self.to_interrupt.len() + self.to_finish.len() + self.to_restart.len() + 1;
        self.gap = scale(self.end.since(now), 1.0 / slot_count as f64);
        self.next_at = now + self.gap;

        let job = if let Some(job) = self.to_interrupt.pop_front() {
            let fatal_step = 1 + self.stream.below(job.known_steps.unwrap_or(MAX_FILE_STEPS));
            self.attempt = Some(Attempt { job: job.clone(), step_count: 0, fatal_step });
            job
        } else if let Some(job) = self.to_finish.pop_front() {
            job
        } else if let Some(node) = self.to_restart.pop() {
            return Some(self.to_quick_outage(node, now));
        } else {
            self.next_at = Time::MAX;
            return None;
        };
        let action = Action::new(&job.name, NodeSet::from_nodes([job.node]));
        Some(Fault { at: now, lasts: Some(ACTION_TIME), fault: FaultKind::Action(action) })
    }

    fn requests_wait_until(&self) -> Time {
        Time::ZERO
    }
}
