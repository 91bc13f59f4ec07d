//! Finds in a history the point from which a node has stopped answering. This module knows no threads.

use rumormill_diagram::selection::events::MIN_HANG;
use rumormill_engine::workload::{Entry, Outcome, Phase, Reason};
use rumormill_node::base::hash::IndexSet;
use rumormill_node::id::NodeId;
use rumormill_node::time::Time;
use rumormill_search::Summary;

use super::checks::is_silence;
use crate::process::Body;
use crate::recording::body_type;

/// How the requests to a node have ended since its last start.
pub(super) struct Silence<'a> {
    /// The first request that has hung, and after which none of its type has been answered.
    pub(super) first_hung: Option<&'a Entry<Body, Body>>,
    /// When the last request before that one has succeeded.
    pub(super) last_success: Option<Time>,
}

impl<'a> Silence<'a> {
    pub(super) fn find(history: &'a [Entry<Body, Body>], node: NodeId, started_at: Time) -> Silence<'a> {
        let entries = history.iter().filter(|entry| entry.node == node && entry.invoked.at >= started_at);
        let is_ok = |entry: &Entry<Body, Body>| matches!(entry.outcome, Outcome::Ok(_));
        let mut answered_types = IndexSet::default();
        let mut first_hung = None;
        for entry in entries.clone().rev() {
            let request_type = body_type(&entry.request.text);
            if is_ok(entry) {
                answered_types.insert(request_type);
            } else if has_hung(entry) && !answered_types.contains(&request_type) {
                first_hung = Some(entry);
            }
        }

        let limit = first_hung.map_or(Time::MAX, |entry| entry.invoked.at);
        let successes = entries.filter(|entry| is_ok(entry)).map(|entry| entry.completed.at);
        Silence { first_hung, last_success: successes.filter(|at| *at <= limit).max() }
    }
}

fn has_hung(entry: &Entry<Body, Body>) -> bool {
    match &entry.outcome {
        Outcome::Open | Outcome::Ok(_) => false,
        Outcome::Fail(reason) | Outcome::Info(reason) => {
            *reason == Reason::TimedOut || entry.completed.at.since(entry.invoked.at) >= MIN_HANG
        }
    }
}

/// Returns whether a request may only seem to have hung: a final request is repeated after each error, so
/// quick errors add up.
pub(super) fn may_have_been_refused(entry: &Entry<Body, Body>) -> bool {
    entry.phase == Phase::Final
        && !matches!(entry.outcome, Outcome::Fail(Reason::TimedOut) | Outcome::Info(Reason::TimedOut))
}

/// Returns whether the first problem of a run is that answers are missing.
pub(super) fn fails_by_silence(summary: &Summary) -> bool {
    summary.problems.first().is_some_and(is_silence)
}
