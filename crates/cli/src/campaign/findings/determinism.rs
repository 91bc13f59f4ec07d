//! Checks whether a program is deterministic in virtual time, and if it is not, suggests a likely cause.

use rumormill_engine::scenario::Scenario;
use serde_json::Value;

use crate::campaign::difference::{Difference, find_first_difference, temp_folder};
use crate::campaign::tracing::{self, RecordOptions};
use crate::failure::Failure;
use crate::interrupt::Interrupt;
use crate::report::terminal::Row;
use crate::results::progress::{ProgressOutput, StatusLine};
use crate::subject::Subject;

/// Whether a failed run can be repeated.
#[derive(Debug)]
pub(crate) enum Repeatability {
    /// Nothing was checked, because built-in protocols are deterministic.
    BuiltIn,
    /// A signal came before the check had ended.
    Interrupted,
    /// A second run had the same events.
    Same,
    /// A second run had other events.
    /// Holds the first difference between two further runs and its likely cause, unless those were the same.
    Differs(Option<(Difference, &'static str)>),
}

impl Repeatability {
    /// Returns a row for a short report, unless the run is known to be repeatable.
    pub(crate) fn to_row(&self) -> Option<Row> {
        let text = match self {
            Repeatability::BuiltIn | Repeatability::Same => return None,
            Repeatability::Interrupted => {
                "interrupted before it was known whether the run is repeatable".to_owned()
            }
            Repeatability::Differs(None) => {
                "not repeatable: a second run had other events, so `rerun` may pass".to_owned()
            }
            Repeatability::Differs(Some((difference, hint))) => format!(
                "not repeatable: two runs differ from event {} on (--verbose shows it), so `rerun` may pass. {hint}",
                difference.event_number,
            ),
        };
        Some(Row::warning(&text))
    }

    /// Returns the lines for a verbose report.
    pub(crate) fn describe(&self) -> String {
        let text = match self {
            Repeatability::BuiltIn => return String::new(),
            Repeatability::Interrupted => "unknown: interrupted before a second run had ended".to_owned(),
            Repeatability::Same => "yes: a second run had the same events".to_owned(),
            Repeatability::Differs(None) => "no: a second run had other events".to_owned(),
            Repeatability::Differs(Some((difference, hint))) => {
                let number = difference.event_number;
                format!("no: two more runs differ from event {number} on\n{difference}  {hint}")
            }
        };
        format!("repeatable      {text}\n")
    }
}

/// Traces two runs of a program that is known not to be deterministic, to find the first event in which they
/// differ.
pub(crate) fn find_difference(
    subject: Subject,
    scenario: &Scenario,
    progress: ProgressOutput,
    interrupt: &Interrupt,
) -> Result<Repeatability, Failure> {
    let status = StatusLine::new(progress);
    status.show("the run is not deterministic; repeating it twice, to find the first difference");
    let folder = temp_folder()?;
    let paths = ["one", "other"].map(|name| folder.path().join(name));

    for path in &paths {
        let options = RecordOptions { trace: Some(path), ..RecordOptions::default() };
        let traced_run = tracing::run(subject.protocol, scenario, options, interrupt);
        if interrupt.is_set() {
            return Ok(Repeatability::Differs(None));
        }
        traced_run?.trace_result?;
    }

    let difference = find_first_difference([("one run", &paths[0]), ("another", &paths[1])])?;
    Ok(Repeatability::Differs(difference.map(|difference| {
        let cause = guess_cause(subject, &difference);
        (difference, cause)
    })))
}

/// Returns a likely cause of the difference between two runs.
/// A restriction of the system takes priority over a guess from the event.
pub(crate) fn guess_cause(subject: Subject, difference: &Difference) -> &'static str {
    if subject.is_restricted() {
        return "The cause may be the random numbers or the memory addresses that a warning of this run names: on this \
                system they can differ between runs.";
    }
    let events = difference.lines().map(|line| serde_json::from_str::<Value>(line).unwrap_or_default());
    DiffKind::classify(&events[0], &events[1]).hint()
}

/// The kind of difference between two events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DiffKind {
    /// The same content in another order, or the same events in another order.
    Order,
    /// Only numbers that look like timestamps differ.
    Time,
    /// Other content differs: random numbers, or process IDs.
    Random,
    /// The events have different times or kinds.
    Schedule,
}

impl DiffKind {
    fn classify(a: &Value, b: &Value) -> DiffKind {
        let is_same = |key: &str| a.get(key) == b.get(key);
        if !is_same("at_ns") || !is_same("kind") {
            return DiffKind::Schedule;
        }

        let (Some(a), Some(b)) = (a.get("body"), b.get("body")) else { return DiffKind::Order };
        let mut sorted_bodies = [a.clone(), b.clone()];
        for body in &mut sorted_bodies {
            sort_recursively(body);
        }

        if sorted_bodies[0] == sorted_bodies[1] || !is_same("src") || !is_same("dst") {
            // The order within the message differs, or another message comes first.
            return DiffKind::Order;
        }

        if differ_only_in_timestamps(a, b) { DiffKind::Time } else { DiffKind::Random }
    }

    fn hint(self) -> &'static str {
        match self {
            DiffKind::Order => {
                "The order differs. If the program iterates over a map or a set, sort the elements first. Otherwise look for a race between threads."
            }
            DiffKind::Time => {
                "The difference looks like a time. If the program uses a library of examples/contrib/nodes, read the time from it: other clocks may then be real."
            }
            DiffKind::Random => {
                "The difference looks like a random number or a process ID. Take random numbers from the library, or seed their generator."
            }
            DiffKind::Schedule => {
                "The program acts at a different time. Look for a race between threads, or for input from outside, such as a file, an environment variable or the network."
            }
        }
    }
}

/// Sorts all arrays and object keys in a JSON value, so that values that differ only in order become equal.
fn sort_recursively(value: &mut Value) {
    match value {
        Value::Array(elements) => {
            for element in elements.iter_mut() {
                sort_recursively(element);
            }
            let mut by_text: Vec<_> =
                elements.drain(..).map(|element| (element.to_string(), element)).collect();
            by_text.sort_by(|(a, _), (b, _)| a.cmp(b));
            elements.extend(by_text.into_iter().map(|(_, element)| element));
        }
        Value::Object(fields) => {
            for field in fields.values_mut() {
                sort_recursively(field);
            }
            // An object may be a serialized map, whose keys have the map's order.
            fields.sort_keys();
        }
        _ => {}
    }
}

/// Returns whether two JSON values have the same shape, and all leaves that differ look like timestamps.
fn differ_only_in_timestamps(a: &Value, b: &Value) -> bool {
    match (a, b) {
        _ if a == b => true,
        (Value::Array(a), Value::Array(b)) if a.len() == b.len() => {
            a.iter().zip(b).all(|(a, b)| differ_only_in_timestamps(a, b))
        }
        (Value::Object(a), Value::Object(b)) if a.len() == b.len() => {
            a.iter().zip(b).all(|((key_a, a), (key_b, b))| key_a == key_b && differ_only_in_timestamps(a, b))
        }
        _ => are_timestamps(a, b),
    }
}

/// Returns whether two numbers look like timestamps of about the same time: both are large, and they differ
/// by less than 0.01 %.
fn are_timestamps(a: &Value, b: &Value) -> bool {
    /// September 2001 as a Unix timestamp in seconds. Later times exceed this number in any unit.
    const MIN_TIMESTAMP: f64 = 1e9;
    let (Some(a), Some(b)) = (a.as_f64(), b.as_f64()) else { return false };
    a > MIN_TIMESTAMP && b > MIN_TIMESTAMP && (a - b).abs() / a < 1e-4
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_difference_is_classified() {
        let event = |body: &str| {
            format!(r#"{{"at_ns": 5, "kind": "deliver", "src": "n0", "dst": "n1", "body": {body}}}"#)
        };
        let rerouted = event(r#"{"values": [7]}"#).replace("n1", "n2");

        for (a, b, kind) in [
            (event(r#"{"values": [1, 2]}"#), event(r#"{"values": [2, 1]}"#), DiffKind::Order),
            (event(r#"{"values": [7]}"#), rerouted, DiffKind::Order),
            (event(r#"{"at": 1765996988.25}"#), event(r#"{"at": 1765996991.5}"#), DiffKind::Time),
            (event(r#"{"id": "9f0c"}"#), event(r#"{"id": "77ab"}"#), DiffKind::Random),
            (event(r#"{"id": 4711}"#), event(r#"{"id": 4810}"#), DiffKind::Random),
            (event("{}"), event("{}").replace("\"at_ns\": 5", "\"at_ns\": 6"), DiffKind::Schedule),
            (event("{}"), "(nothing more)".to_owned(), DiffKind::Schedule),
        ] {
            let parsed = [&a, &b].map(|line| serde_json::from_str::<Value>(line).unwrap_or_default());
            assert_eq!(DiffKind::classify(&parsed[0], &parsed[1]), kind, "{a} {b}");
        }
    }
}
