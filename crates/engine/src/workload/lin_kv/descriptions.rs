//! Describes why a key is not linearizable: the impossible response, and what contradicts it.
//!
//! A history knows the node to which a request was sent, but another node may have answered it.
//! So the texts say "via n0".

use super::counterexample::{minimal_conflict, was_ever_written};
use super::keys::{KeyHistory, is_missing_key_error, is_refused_cas};
use super::register::{Certainty, NULL, RegisterAction};
use super::{Request, Response, proof};
use crate::base::rounded::{TimeFormat, format_time};
use crate::base::time::Time;
use crate::base::value::Value;
use crate::workload::default_value::is_default;
use crate::workload::problem_kind::ProblemKind;
use crate::workload::{Entry, Outcome, Problem, RunContext};

/// Maximum number of other operations that a problem lists.
const MAX_LISTED_OPS: usize = 4;

/// Explains why a key's history is not linearizable. `failing_op` is the index of the operation that could
/// not be linearized, and `rejected` are the rejected updates of the key.
pub(super) fn describe_violation(
    history: &KeyHistory<'_>,
    failing_op: usize,
    rejected: &[&Entry<Request, Response>],
    run_context: &RunContext<'_>,
) -> Problem {
    let cas = run_context.fault_log.name_cas();
    if !was_ever_written(&history.ops, failing_op) {
        let (text, rejected_write) = describe_invention(history, failing_op, rejected, cas);
        return run_context.cite(Problem::new(ProblemKind::Invented, text), || {
            let citation = proof::cite(history, failing_op, &[], rejected);
            citation.with_all(rejected_write.map(|write| write.invoked))
        });
    }

    let conflict = minimal_conflict(&history.ops, failing_op);
    let problem = Problem::new(ProblemKind::NoOrder, describe_conflict(history, failing_op, &conflict, cas));
    run_context.cite(problem, || proof::cite(history, failing_op, &conflict, rejected))
}

/// Describes the response to `failing_op`, which shows a value that was never written.
/// Also returns the last of the `rejected` updates that tried to write this value and began before the
/// response, if there is one.
fn describe_invention<'a>(
    history: &KeyHistory<'_>,
    failing_op: usize,
    rejected: &[&'a Entry<Request, Response>],
    cas: &str,
) -> (String, Option<&'a Entry<Request, Response>>) {
    let entry = history.entries[failing_op];
    let action = history.ops[failing_op].action;
    let observed = history.value(action.required_value().unwrap_or(NULL));
    let rejected_write = rejected
        .iter()
        .copied()
        .rfind(|write| write.invoked < entry.completed && written_value(&write.request) == Some(observed));

    let response = describe_response(history, failing_op, &format_time(entry.completed.at), cas);
    let value = observed.to_short_text();
    let text = match rejected_write {
        Some(write) => {
            format!("{response}, but a request via {} to write {value} there had been refused", write.node)
        }
        None if matches!(action, RegisterAction::Read(_)) && is_default(observed) => format!(
            "{response}, but no client had tried to write {value} there; for a key that was never written, answer with error 20 \
             (key-does-not-exist)"
        ),
        None => format!("{response}, but no client had tried to write {value} there"),
    };
    (text, rejected_write)
}

fn written_value(request: &Request) -> Option<&Value> {
    match request {
        Request::Read { .. } => None,
        Request::Write { value, .. } | Request::Cas { to: value, .. } => Some(value),
    }
}

/// Describes the impossible response, and the operation that directly contradicts it.
/// If there is none, lists the whole conflict.
fn describe_conflict(history: &KeyHistory<'_>, failing_op: usize, conflict: &[usize], cas: &str) -> String {
    let others: Vec<usize> = conflict.iter().copied().filter(|op| *op != failing_op).collect();
    match describe_direct_conflict(history, failing_op, &others, cas) {
        Some(text) => text,
        None => list_conflict(history, failing_op, &others, cas),
    }
}

/// Describes the response to `failing_op` as contradicting a single earlier operation, as in a stale read.
/// That operation is the definite one among `others` that ended last. Returns `None` unless it ended before
/// `failing_op` began, and left a value in the register with which the response is impossible.
fn describe_direct_conflict(
    history: &KeyHistory<'_>,
    failing_op: usize,
    others: &[usize],
    cas: &str,
) -> Option<String> {
    let ops = &history.ops;
    let definite = others.iter().copied().filter(|op| ops[*op].certainty == Certainty::Definite);
    let last_op = definite.max_by_key(|op| ops[*op].ended)?;
    let last = ops[last_op];
    let failing = ops[failing_op];
    let value_left = last.action.written_value().or(last.action.required_value())?;
    let ended_before = last.ended < Some(failing.invoked);
    if !ended_before || failing.action.apply(value_left).is_some() {
        return None;
    }

    let last_entry = history.entries[last_op];
    let failing_end = history.entries[failing_op].completed.at;
    let times = TimeFormat::telling_apart([last_entry.completed.at, failing_end]);
    let response = describe_response(history, failing_op, &times.format(failing_end), cas);
    let node = last_entry.node;
    let time = times.format(last_entry.completed.at);
    let value = history.value(value_left).to_short_text();

    Some(if last.action.written_value().is_some() {
        format!("{response}, but {value} had been written at {time}")
    } else if is_missing_key_error(&last_entry.outcome) {
        format!("{response}, but a request via {node} had found no such key at {time}")
    } else {
        format!("{response}, but a read via {node} had already returned {value} at {time}")
    })
}

/// Describes the impossible response, and lists the last few of the `others` that it conflicts with.
fn list_conflict(history: &KeyHistory<'_>, failing_op: usize, others: &[usize], cas: &str) -> String {
    let listed = &others[others.len().saturating_sub(MAX_LISTED_OPS)..];
    let times =
        TimeFormat::telling_apart(listed.iter().chain([&failing_op]).map(|op| shown_time(history, *op)));
    let failing_end = history.entries[failing_op].completed.at;
    let response = describe_response(history, failing_op, &times.format(failing_end), cas);
    if listed.is_empty() {
        return format!("{response}, but that fits no order of the operations");
    }

    let mut lines = Vec::new();
    for &op in listed {
        lines.push(describe_op(history.entries[op], &times.format(shown_time(history, op)), cas));
    }
    if others.len() > listed.len() {
        lines.push(format!("and {} more", others.len() - listed.len()));
    }
    format!("{response}, but that fits no order with these operations: {}", lines.join("; "))
}

/// Returns the time that a text gives for an operation: its end, or its start if its outcome is unknown.
fn shown_time(history: &KeyHistory<'_>, op: usize) -> Time {
    match history.ops[op].certainty {
        Certainty::Definite => history.entries[op].completed.at,
        Certainty::Indeterminate => history.entries[op].invoked.at,
    }
}

/// Describes what the response to an operation says about the key.
fn describe_response(history: &KeyHistory<'_>, op: usize, time: &str, cas: &str) -> String {
    let entry = history.entries[op];
    let node = entry.node;
    let key = history.key.to_short_text();
    let text = |id| history.value(id).to_short_text();

    match history.ops[op].action {
        RegisterAction::Read(_) if is_refused_cas(entry) => {
            format!("a cas via {node} was refused at {time} as if key {key} did not exist (error 20)")
        }
        RegisterAction::Read(_) if is_missing_key_error(&entry.outcome) => {
            format!("a read via {node} found no key {key} at {time}")
        }
        RegisterAction::Read(value) => {
            format!("a read of key {key} via {node} returned {} at {time}", text(value))
        }
        RegisterAction::Cas(from, to) => {
            format!("{cas} of key {key} from {} to {} via {node} succeeded at {time}", text(from), text(to))
        }
        RegisterAction::Differs(from) => {
            format!(
                "a cas via {node} was refused at {time} as if key {key} did not hold {} (error 22)",
                text(from)
            )
        }
        RegisterAction::Write(value) => {
            format!("a write of {} to key {key} via {node} succeeded at {time}", text(value))
        }
    }
}

/// Describes an operation and its outcome, like "a write of 3 via n0 succeeded at 1.23 s".
fn describe_op(entry: &Entry<Request, Response>, time: &str, cas: &str) -> String {
    let text = Value::to_short_text;
    let request = match &entry.request {
        Request::Read { .. } => "a read".to_owned(),
        Request::Write { value, .. } => format!("a write of {}", text(value)),
        Request::Cas { from, to, .. } => format!("{cas} from {} to {}", text(from), text(to)),
    };

    let outcome = match (&entry.request, &entry.outcome) {
        (_, Outcome::Ok(Response::ReadOk { value })) => format!("returned {}", text(value)),
        (_, outcome) if is_missing_key_error(outcome) => "found no such key".to_owned(),
        (Request::Write { .. } | Request::Cas { .. }, Outcome::Ok(_)) => "succeeded".to_owned(),
        (Request::Cas { .. }, Outcome::Fail(_)) => "found another value".to_owned(),
        _ => "was sent".to_owned(),
    };

    format!("{request} via {} {outcome} at {time}", entry.node)
}
