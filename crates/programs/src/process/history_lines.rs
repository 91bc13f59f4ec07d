//! The history of a run as checks read it: one line for each operation, in the plain form that `judge` reads,
//! too.

use rumormill_engine::workload::{Entry, Outcome, Phase, Reason};
use rumormill_node::time::Time;
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::Body;
use super::line::type_tag;
use crate::deployment::http::{Cause, HttpError};

/// The file from which a check reads the history, on the disk of its host.
pub(super) const HISTORY_FILE: &str = "tmp/history.jsonl";

#[derive(Serialize)]
struct Line<'a> {
    /// The position in the history, by which a check cites the operation.
    id: usize,
    client: u32,
    node: String,
    op: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<Value>,
    value: Value,
    start: f64,
    end: Option<f64>,
    outcome: &'static str,
    /// The code of the error with which the request was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<u64>,
    #[serde(rename = "final")]
    is_final: bool,
    request: &'a Body,
    response: Option<Body>,
}

pub(super) fn to_history_lines(history: &[Entry<Body, Body>]) -> String {
    let to_line = |(id, entry): (usize, &Entry<Body, Body>)| {
        let to_error = |reason: &Reason| match reason {
            Reason::Rejected(error) => {
                let mut response =
                    json!({ "type": "error", "code": error.code.number(), "text": error.words() });
                if let Some(HttpError { cause: Cause::Response { status, body, .. }, .. }) =
                    HttpError::of(&entry.request.text, error)
                {
                    response["status"] = status.into();
                    response["body"] = body.into_string().into();
                }

                Some(Body::new(response.to_string()))
            }
            Reason::TimedOut | Reason::NoAnswer => None,
        };

        let (outcome, response) = match &entry.outcome {
            Outcome::Ok(response) => ("ok", Some(response.clone())),
            Outcome::Fail(reason) => ("fail", to_error(reason)),
            Outcome::Info(reason) => ("info", to_error(reason)),
            Outcome::Open => ("info", None),
        };

        let error = match &entry.outcome {
            Outcome::Fail(Reason::Rejected(error)) => Some(error.code.number()),
            Outcome::Ok(_) | Outcome::Fail(_) | Outcome::Info(_) | Outcome::Open => None,
        };

        let mut arguments = list_fields(&entry.request);
        let results =
            if let Outcome::Ok(response) = &entry.outcome { list_fields(response) } else { Map::new() };
        let seconds = |time: Time| time.since(Time::ZERO).as_secs_f64();
        let line = Line {
            id,
            client: entry.client.0,
            node: entry.node.to_string(),
            op: type_tag(&entry.request.text),
            key: arguments.remove("key"),
            value: to_value(if results.is_empty() { arguments } else { results }),
            start: seconds(entry.invoked.at),
            end: (!matches!(entry.outcome, Outcome::Open)).then(|| seconds(entry.completed.at)),
            outcome,
            error,
            is_final: entry.phase == Phase::Final,
            request: &entry.request,
            response,
        };

        // JSON has line breaks only between its tokens.
        serde_json::to_string(&line).expect("bodies are JSON").replace(['\n', '\r'], " ") + "\n"
    };
    history.iter().enumerate().map(to_line).collect()
}

/// Returns the fields of a body without its `type`.
fn list_fields(body: &Body) -> Map<String, Value> {
    let mut fields: Map<String, Value> = serde_json::from_str(&body.text).unwrap_or_default();
    fields.remove("type");
    fields
}

/// Returns the only field, or the two values of a compare-and-set.
/// Otherwise a check must look at the request and the response.
fn to_value(fields: Map<String, Value>) -> Value {
    match (fields.len(), fields.get("from").zip(fields.get("to"))) {
        (2, Some((from, to))) => json!([from, to]),
        (1, _) => fields.into_values().next().unwrap_or_default(),
        _ => Value::Null,
    }
}
