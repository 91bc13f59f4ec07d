//! What each node of a system did in a run, in just enough detail to find the same step of a request in another run.
//!
//! A request that runs alone takes another path: a proxy picks another server, and a pool must connect first. A fault that keeps its
//! time and its node then misses the step that it has hit. This module knows no protocol, and tells packets apart only by their sizes.

use std::cmp::Reverse;
use std::sync::Arc;

use crate::base::id::{NodeId, NodeSet};
use crate::base::sort::ColdSort as _;
use crate::base::time::{Span, Time};
use crate::node::wire::Payload;
use crate::sim::TraceEvent;

/// Maximum number of steps that are kept of one run.
const MAX_STEPS: usize = 200_000;

/// Number of a node's latest steps by which two moments are compared.
const COMPARED_STEPS: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StepKind {
    Sends { size: usize },
    Receives { size: usize },
    IsAsked,
    Answers,
    BeginsSync,
    EndsSync,
}

#[derive(Clone, Copy, Debug)]
struct Step {
    at: Time,
    node: NodeId,
    kind: StepKind,
}

/// An instant at one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Moment {
    pub(super) at: Time,
    pub(super) node: NodeId,
}

/// The steps of all nodes. They are not in order, because a packet is seen only when it arrives.
#[derive(Clone, Debug, Default)]
pub(super) struct Activity(Arc<Vec<Step>>);

impl Activity {
    pub(super) fn see(&mut self, now: Time, event: &TraceEvent<'_>) {
        if self.0.len() >= MAX_STEPS {
            return;
        }
        let mut add = |at, node, kind| Arc::make_mut(&mut self.0).push(Step { at, node, kind });
        match *event {
            TraceEvent::Deliver(envelope, packet) => {
                let size = measure(packet);
                add(envelope.sent, envelope.src, StepKind::Sends { size });
                add(now, envelope.dst, StepKind::Receives { size });
            }
            TraceEvent::Drop(envelope, _, packet) => {
                add(envelope.sent, envelope.src, StepKind::Sends { size: measure(packet) });
            }
            TraceEvent::Invoke(_, _, node, ..) => add(now, node, StepKind::IsAsked),
            TraceEvent::Response(_, _, node, _) => add(now, node, StepKind::Answers),
            TraceEvent::Sync { node, .. } => add(now, node, StepKind::BeginsSync),
            TraceEvent::Synced { node, .. } => add(now, node, StepKind::EndsSync),
            _ => {}
        }
    }

    /// Returns the wanted node that was the last to do something before this time.
    pub(super) fn find_last_active(
        &self,
        before: Time,
        is_wanted: impl Fn(NodeId) -> bool,
    ) -> Option<NodeId> {
        let steps = self.0.iter().filter(|step| step.at < before && is_wanted(step.node));
        steps.max_by_key(|step| step.at).map(|step| step.node)
    }

    /// Returns the moments of `other` at which one of `nodes` has just done what `moment.node` had done, the most similar first.
    /// What it did before `since` belongs to other requests.
    pub(super) fn list_similar(
        &self,
        since: Time,
        moment: Moment,
        other: &Activity,
        nodes: &NodeSet,
    ) -> Vec<Moment> {
        let mut original = self.list_steps(moment.node);
        original.retain(|step| (since..moment.at).contains(&step.at));
        let Some(last) = original.last() else { return Vec::new() };
        let delay = moment.at.since(last.at);

        let mut scored = Vec::new();
        for node in nodes.iter() {
            let steps = other.list_steps(node);
            for (index, step) in steps.iter().enumerate() {
                let gap = steps.get(index + 1).map_or(Span::FOREVER, |next| next.at.since(step.at));
                let score = score_similarity(&original, &steps[..=index]);
                if score > 0 && !gap.is_zero() {
                    scored.push((score, Moment { at: step.at + delay.min(gap), node }));
                }
            }
        }
        scored.cold_sort_by_key(|(score, moment)| (Reverse(*score), moment.at));
        scored.into_iter().map(|(_, moment)| moment).collect()
    }

    fn list_steps(&self, node: NodeId) -> Vec<Step> {
        let mut steps: Vec<Step> = self.0.iter().copied().filter(|step| step.node == node).collect();
        steps.cold_sort_by_key(|step| step.at);
        steps
    }
}

/// Returns the length of a packet's JSON without its header, whose ports and sequence numbers differ between runs.
fn measure(packet: &dyn Payload) -> usize {
    let body = packet.body();
    body.rfind("\"packet_header\"").unwrap_or(body.len())
}

/// Scores how alike two lists of steps end. Later steps weigh more. Other requests may have added steps in between, so a step also counts,
/// though less, if it is at another place.
fn score_similarity(original: &[Step], other: &[Step]) -> usize {
    let mut unmatched = Vec::from_iter(other.iter().rev().take(COMPARED_STEPS).map(|step| Some(step.kind)));
    let mut score = 0;
    for (age, step) in original.iter().rev().take(COMPARED_STEPS).enumerate() {
        if let Some(other_age) = unmatched.iter().position(|kind| *kind == Some(step.kind)) {
            unmatched[other_age] = None;
            score += 1 << (COMPARED_STEPS - age.max(other_age));
        }
    }
    score
}
