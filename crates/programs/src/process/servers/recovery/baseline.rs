//! The record of what works without faults: for each type of request, what each node does with it in the end.

use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::id::NodeId;

use super::answers::{Answers, Attempt, MIN_SERIES, Origin, Reply, RequestType};

/// What a node does with one type of request without faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Habit {
    Serves,
    /// It never serves it, like a follower, and gives this reply.
    Never(Reply),
    /// It has not found what it had served before, as for a key that was deleted.
    Deletes,
    /// It fails a request now and then, and serves the next one.
    Flickers,
    /// It serves it only in some states, and ends with this reply, like a shop that is sold out.
    Varies(Reply),
    /// It serves new requests, and gives this reply to one that it has got before.
    RejectsRepeats(Reply),
    /// The node serves the request at first. Later it gives no answer, or one with the status 5xx.
    Stops,
}

/// The habit of each node, by type of request. Whatever it lacks is taken to work.
#[derive(Default)]
pub(crate) struct Baseline(IndexMap<String, IndexMap<NodeId, Habit>>);

impl Baseline {
    /// Returns the record of a whole run without faults, with its probes.
    pub(crate) fn of_run(answers: &Answers) -> Baseline {
        Baseline::collect(answers, |requests, node| find_habit(requests, &list_attempts(requests, node)))
    }

    /// Returns what is certain from the time before the first fault of a run. That is enough for most runs of
    /// systems with followers, or with a limited stock.
    pub(crate) fn before_faults(answers: &Answers) -> Baseline {
        let is_early = |attempt: &&Attempt| answers.faults.is_none_or(|faults| attempt.ended < faults.start);
        Baseline::collect(answers, |requests, node| {
            let mut early = list_attempts(requests, node);
            early.retain(is_early);
            let last = early.last()?;
            let refusal_count = early.iter().rev().take_while(|attempt| attempt.reply.is_decline()).count();
            let is_sold_out = refusal_count >= MIN_SERIES
                && requests.was_served(last)
                && !requests.latest_on(node).any(|attempt| attempt.is_served() && attempt.sent > last.sent);
            if is_sold_out {
                return Some(Habit::Varies(last.reply));
            }
            if has_deleted(&early) {
                return Some(Habit::Deletes);
            }

            let is_follower = early.len() >= MIN_SERIES
                && requests.attempts.iter().filter(is_early).any(Attempt::is_served);
            let has_never_worked = !requests.attempts.iter().any(Attempt::is_served);
            let is_certain =
                (is_follower || has_never_worked) && !early.iter().any(|attempt| attempt.is_served());
            is_certain.then_some(Habit::Never(last.reply))
        })
    }

    fn collect(answers: &Answers, find: impl Fn(&RequestType, NodeId) -> Option<Habit>) -> Baseline {
        let to_habits = |requests: &RequestType| {
            answers.nodes.iter().filter_map(|node| Some((*node, find(requests, *node)?))).collect()
        };
        Baseline(answers.types.iter().map(|requests| (requests.name.clone(), to_habits(requests))).collect())
    }

    pub(super) fn habit_of(&self, requests: &RequestType, node: NodeId) -> Habit {
        let habit = self.0.get(&requests.name).and_then(|habits| habits.get(&node));
        habit.copied().unwrap_or(Habit::Serves)
    }
}

fn list_attempts(requests: &RequestType, node: NodeId) -> Vec<&Attempt> {
    requests.attempts.iter().filter(|attempt| attempt.node == node).collect()
}

/// Returns the habit that the attempts on one node show.
fn find_habit(requests: &RequestType, attempts: &[&Attempt]) -> Option<Habit> {
    let last = attempts.last()?;
    let Some(first_success) = attempts.iter().position(|attempt| attempt.is_served()) else {
        return Some(Habit::Never(last.reply));
    };

    let last_success = attempts.iter().rposition(|attempt| attempt.is_served())?;
    let Some(first_failure) = attempts.get(last_success + 1) else {
        if attempts.iter().any(|attempt| attempt.origin == Origin::Probe && attempt.reply >= Reply::Failed) {
            return Some(Habit::Flickers);
        }
        return Some(if has_deleted(attempts) { Habit::Deletes } else { Habit::Serves });
    };

    let has_served_probe = attempts[last_success].origin == Origin::Probe;
    let fails_only_probes = first_failure.origin == Origin::Probe && !has_served_probe;
    if fails_only_probes && !requests.is_repeatable && last.reply != Reply::TimedOut {
        return Some(Habit::RejectsRepeats(last.reply));
    }

    let has_come_back =
        attempts[first_success..last_success].iter().any(|attempt| attempt.reply == last.reply);
    let varies = last.reply.is_decline() || (!last.is_server_error() && (has_served_probe || has_come_back));
    Some(if varies { Habit::Varies(last.reply) } else { Habit::Stops })
}

/// Returns whether a node has not found what it had served before.
fn has_deleted(attempts: &[&Attempt]) -> bool {
    let mut served = IndexSet::default();
    for attempt in attempts {
        if attempt.is_served() {
            served.insert(attempt.content);
        } else if attempt.reply == Reply::NotFound && served.contains(&attempt.content) {
            return true;
        }
    }
    false
}
