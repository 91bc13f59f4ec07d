//! Describes why a key is not linearizable: the impossible response, and what contradicts it.
//!
//! A history knows the node to which a request was sent, but another node may have answered it.
//! So the texts say "via n0".

use super::counterexample::{minimal_conflict, was_ever_written};
use super::keys::{KeyHistory, is_missing_key_error, is_refused_cas};
use super::register::{Certainty, NULL, RegisterAction};
use super::{Request, Response, proof};
use crate::base::rounded::{TimeFormat, format_time};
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
    if !was_ever_written(&history.ops, failing_op) {
        let (text, rejected_write) = describe_invention(history, failing_op, rejected);
        return run_context.cite(Problem::new(ProblemKind::Invented, text), || {
            let citation = proof::cite(history, failing_op, &[], rejected);
            citation.with_all(rejected_write.map(|write| write.invoked))
        });
    }

    let conflict = minimal_conflict(&history.ops, failing_op);
    let problem = Problem::new(ProblemKind::NoOrder, describe_conflict(history, failing_op, &conflict));
    run_context.cite(problem, || proof::cite(history, failing_op, &conflict, rejected))
}

/// Describes a response with a value that was never written.
/// Also returns the last rejected request to write it.
fn describe_invention<'a>(
    history: &KeyHistory<'_>,
    failing_op: usize,
    rejected: &[&'a Entry<Request, Response>],
) -> (String, Option<&'a Entry<Request, Response>>) {
    let entry = history.entries[failing_op];
    let action = history.ops[failing_op].action;
    let observed = history.value(action.required_value().unwrap_or(NULL));
    let is_write_of_observed = |write: &&Entry<_, _>| {
        write.invoked < entry.completed && written_value(&write.request) == Some(observed)
    };
    let rejected_write = rejected.iter().copied().rfind(is_write_of_observed);
    let response = describe_response(history, failing_op, &format_time(entry.completed.at));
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
fn describe_conflict(history: &KeyHistory<'_>, failing_op: usize, conflict: &[usize]) -> String {
    let ops = &history.ops;
    let failing = history.ops[failing_op];
    let others: Vec<usize> = conflict.iter().copied().filter(|op| *op != failing_op).collect();
    let end_of = |op: usize| history.entries[op].completed.at;
    let is_definite = |op: &usize| ops[*op].certainty == Certainty::Definite;
    let last = others.iter().copied().filter(is_definite).max_by_key(|op| ops[*op].ended);
    if let Some(last) = last.filter(|last| ops[*last].ended < Some(failing.invoked))
        && let Some(value) = ops[last].action.written_value().or(ops[last].action.required_value())
        && failing.action.apply(value).is_none()
    {
        let times = TimeFormat::telling_apart([end_of(last), end_of(failing_op)]);
        let response = describe_response(history, failing_op, &times.format(end_of(failing_op)));
        let node = history.entries[last].node;
        let time = times.format(end_of(last));
        let value = history.value(value).to_short_text();
        return if ops[last].action.written_value().is_some() {
            format!("{response}, but {value} had been written at {time}")
        } else if is_missing_key_error(&history.entries[last].outcome) {
            format!("{response}, but a request via {node} had found no such key at {time}")
        } else {
            format!("{response}, but a read via {node} had already returned {value} at {time}")
        };
    }

    let listed = &others[others.len().saturating_sub(MAX_LISTED_OPS)..];
    let time_of = |op: &usize| if is_definite(op) { end_of(*op) } else { history.entries[*op].invoked.at };
    let times = TimeFormat::telling_apart(listed.iter().chain([&failing_op]).map(time_of));
    let response = describe_response(history, failing_op, &times.format(end_of(failing_op)));

    let mut lines: Vec<String> =
        listed.iter().map(|op| describe_op(history.entries[*op], &times.format(time_of(op)))).collect();
    if others.len() > listed.len() {
        lines.push(format!("and {} more", others.len() - listed.len()));
    }
    if lines.is_empty() {
        return format!("{response}, but that fits no order of the operations");
    }

    format!("{response}, but that fits no order with these operations: {}", lines.join("; "))
}

/// Describes what the response to an operation says about the key.
fn describe_response(history: &KeyHistory<'_>, op: usize, time: &str) -> String {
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
            format!("a cas of key {key} from {} to {} via {node} succeeded at {time}", text(from), text(to))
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

fn describe_op(entry: &Entry<Request, Response>, time: &str) -> String {
    let text = Value::to_short_text;
    let request = match &entry.request {
        Request::Read { .. } => "a read".to_owned(),
        Request::Write { value, .. } => format!("a write of {}", text(value)),
        Request::Cas { from, to, .. } => format!("a cas from {} to {}", text(from), text(to)),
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
