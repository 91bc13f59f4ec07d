//! Decides what the missing answers of nodes mean for the verdict. docs/reference/recovery.md has these rules as a table.
//!
//! A correct system may fail a probe, too: the request is a duplicate, it waits for a lock or a job, or only a leader answers it. So a run
//! fails only if its history rules that out.

use super::answers::{Answers, Attempt, MIN_SERIES, RequestType, describe_failure};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::rounded::format_time;
use crate::deployment::http::HttpRequest;
use crate::process::line::shorten_line;

/// What a doubt does to a run if it remains, the mildest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Severity {
    Warning,
    Unknown,
    Failure,
}

/// A reason to think that some nodes have not recovered.
pub(super) struct Doubt {
    pub(super) severity: Severity,
    pub(super) text: String,
    /// Words that are the same for the same doubt in another run.
    pub(super) identity: String,
    /// The positions in the history of the operations that show it.
    pub(super) cited: Vec<usize>,
    pub(super) nodes: Vec<NodeId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Symptom {
    /// A node answers no request.
    SilentNode,
    /// A node answers other types of requests, but not this one.
    SilentType,
    /// The probes have failed, but perhaps only because they are duplicates.
    Unproven,
}

/// Returns the doubts that the latest round of probes has left.
pub(super) fn list(answers: &Answers) -> Vec<Doubt> {
    let mut doubts: Vec<Doubt> = Vec::new();
    for requests in &answers.types {
        let mut groups: IndexMap<_, Vec<NodeId>> = IndexMap::default();
        for node in answers.list_unproven_nodes(requests) {
            if let Some(grade) = grade(answers, requests, node) {
                groups.entry(grade).or_default().push(node);
            }
        }
        for ((symptom, severity), nodes) in groups {
            let doubt = describe(requests, symptom, severity, nodes);
            if !doubts.iter().any(|known| known.identity == doubt.identity && known.severity == severity) {
                doubts.push(doubt);
            }
        }
    }
    doubts
}

fn grade(answers: &Answers, requests: &RequestType, node: NodeId) -> Option<(Symptom, Severity)> {
    if answers.is_refused_for_good(requests) {
        return Some((Symptom::Unproven, Severity::Warning));
    }
    // The failures since the node's last answer, the latest first.
    let failures = Vec::from_iter(requests.latest_on(node).take_while(|attempt| !attempt.is_answered()));
    let has_hung = requests.has_hung(failures.first()?);
    let is_before_faults = |attempt: &Attempt| attempt.entry.completed.at < answers.first_fault;
    let began_before_faults = is_before_faults(failures.last()?);
    let is_live = answers.live_nodes.contains(&node);
    let has_served = |requests: &RequestType| requests.latest_on(node).any(Attempt::is_served);
    let does_peer_answer = answers.nodes.iter().any(|peer| answers.has_answered(requests, *peer));

    // A node that has always failed this type at once is a follower, or the client cannot send it, which has a warning of its own.
    if is_live && !has_hung && began_before_faults && !has_served(requests) {
        return None;
    }
    let fails_when_new = |attempt: &Attempt| {
        attempt.is_of_load() && attempt.entry.invoked.at >= answers.healed && !requests.has_hung(attempt)
    };
    let is_conclusive = has_hung
        || requests.is_repeatable
        || failures.iter().filter(|attempt| fails_when_new(attempt)).count() >= MIN_SERIES;
    if !is_conclusive {
        return Some((Symptom::Unproven, Severity::Warning));
    }

    let may_be_standby = !answers.types.iter().any(has_served);
    let is_dead = !is_live && (does_peer_answer || answers.types.len() > 1);
    let severity = if may_be_standby
        || (!is_dead && has_failed_and_healed_without_faults(answers, requests, node))
    {
        Severity::Warning
    } else if does_peer_answer {
        let is_certain = if is_live {
            has_served(requests) && do_followers_answer(answers, requests)
        } else {
            answers.types.iter().any(|any| do_followers_answer(answers, any))
                || (has_hung && !has_had_silent_followers(answers, node))
        };
        if is_certain { Severity::Failure } else { Severity::Warning }
    } else {
        let has_failed_in_load = has_served(requests) && failures.iter().any(|attempt| attempt.is_of_load());
        let last_success = requests.attempts.iter().rfind(|attempt| attempt.is_served());
        let began_with_fault = last_success
            .zip(failures.last())
            .is_some_and(|(success, failure)| answers.has_fault_between(success, failure));
        let is_certain = is_dead || (has_failed_in_load && began_with_fault);
        if is_certain && !began_before_faults { Severity::Failure } else { Severity::Unknown }
    };
    Some((if is_live { Symptom::SilentType } else { Symptom::SilentNode }, severity))
}

/// Returns whether several nodes have answered a type before the faults, have taken turns between faults, or answer now.
/// Otherwise only a leader may answer it.
fn do_followers_answer(answers: &Answers, requests: &RequestType) -> bool {
    let early = requests
        .attempts
        .iter()
        .filter(|attempt| attempt.is_answered() && attempt.entry.completed.at < answers.first_fault);
    let early_nodes: IndexSet<NodeId> = early.map(|attempt| attempt.entry.node).collect();
    let answers_now = |node: &&NodeId| {
        requests.latest_on(**node).next().is_some_and(|last| last.is_answered() && !last.is_of_load())
    };
    has_concurrent_servers(answers, requests)
        || early_nodes.len() > 1
        || answers.nodes.iter().filter(answers_now).count() > 1
}

/// Returns whether a node has answered, then another, and then the first again, without a fault that could have changed the leader.
fn has_concurrent_servers(answers: &Answers, requests: &RequestType) -> bool {
    let mut latest: IndexMap<NodeId, (usize, &Attempt)> = IndexMap::default();
    requests.attempts.iter().filter(|attempt| attempt.is_answered()).enumerate().any(|(index, attempt)| {
        let previous = latest.insert(attempt.entry.node, (index, attempt));
        previous.is_some_and(|(earlier_index, earlier)| {
            earlier_index + 1 < index && !answers.has_fault_between(earlier, attempt)
        })
    })
}

/// Returns whether other nodes gave no answer while this one still served, and no fault explains that.
fn has_had_silent_followers(answers: &Answers, node: NodeId) -> bool {
    let attempts = || answers.types.iter().flat_map(|requests| &requests.attempts);
    let successes = attempts().filter(|attempt| attempt.entry.node == node && attempt.is_served());
    let last_success = successes.map(|attempt| attempt.position).max();
    attempts().any(|attempt| {
        attempt.entry.node != node
            && !attempt.is_answered()
            && Some(attempt.position) < last_success
            && !answers.has_fault_between(attempt, attempt)
    })
}

/// Returns whether it is normal for this type to get no answer at times, as for a request that takes a job from a queue.
fn has_failed_and_healed_without_faults(answers: &Answers, requests: &RequestType, node: NodeId) -> bool {
    let mut before_last_success = requests.latest_on(node).skip_while(|attempt| !attempt.is_served());
    before_last_success
        .any(|attempt| !attempt.is_answered() && attempt.entry.completed.at < answers.first_fault)
}

fn describe(requests: &RequestType, symptom: Symptom, severity: Severity, nodes: Vec<NodeId>) -> Doubt {
    let name = shorten_line(requests.name.as_bytes());
    let names = abbreviate_nodes(&nodes);
    let last = requests.latest_on(nodes[0]).next().expect("the node was asked");
    let last_success = requests.latest_on(nodes[0]).find(|attempt| attempt.is_served());
    let outcome = format!(
        "at {}, `{name}` still {}",
        format_time(last.entry.invoked.at),
        describe_failure(&last.entry)
    );
    let advice = match HttpRequest::from_json(&last.entry.request.text) {
        Some(_) => "If that is intended, let the server answer with a status such as 409 or 421",
        None => "If that is intended, let the client answer with error 11",
    };
    let (identity, text) = match symptom {
        // As for a final request that gets no answer, the kind of the problem says it all.
        Symptom::SilentNode => {
            (String::new(), format!("in the end, {names} answered no request: {outcome}. {advice}"))
        }
        Symptom::SilentType => (
            format!("no answer to {name}"),
            format!("in the end, {names} answered other requests, but no `{name}`: {outcome}. {advice}"),
        ),
        Symptom::Unproven => (
            format!("{name} is unproven"),
            format!(
                "not checked: whether `{name}` works again on {names}. Only earlier requests could be repeated, and {outcome}"
            ),
        ),
    };
    let cited = last_success.into_iter().chain([last]).map(|attempt| attempt.position).collect();
    Doubt { severity, text, identity, cited, nodes }
}
