//! Gives the reads and writes that steps have recorded to the judge of `lin-kv`.
//!
//! A call has times of its own, or else lasts as long as the closure of its step. With the times of the
//! requests instead, steps that wait for their turn would count as concurrent, and those after the faults
//! would be missing.

use std::collections::{BTreeMap, BTreeSet};

use rumormill_engine::workload::citation::CitationLog;
use rumormill_engine::workload::fault_period::{FaultLog, FaultPeriod};
use rumormill_engine::workload::lin_kv::{LinKv, Request, Response};
use rumormill_engine::workload::{EntryOf, Judged, Outcome, Reason, RunContext};
use rumormill_node::node::ErrorCode;
use rumormill_node::time::Time;
use rumormill_node::{NodeId, Value};

use super::calls::{judge_calls, to_entry, to_rejection};
use super::workload::{Event, Events, Execution, History, Reading, Success, TimedCall, find_success};

pub(super) fn judge_registers(history: &History, events: &Events, context: &RunContext<'_>) -> Judged<()> {
    let mut calls = list_calls(history, events);
    calls.extend(list_timed_calls(events));
    if calls.is_empty() {
        return Judged::new(Vec::new());
    }

    let context = RunContext { fault_log: &WithUpdates(context.fault_log), ..*context };
    judge_calls::<LinKv>(calls, history, &context)
}

/// The faults of a run whose steps update registers, as far as the judge of `lin-kv` asks for them.
#[derive(Debug)]
struct WithUpdates<'a>(&'a dyn FaultLog);

impl FaultLog for WithUpdates<'_> {
    fn periods(&self) -> Vec<FaultPeriod> {
        self.0.periods()
    }

    fn forgives_loss(&self, at: Time) -> bool {
        self.0.forgives_loss(at)
    }

    fn name_cas(&self) -> &'static str {
        "an update"
    }

    fn citations(&self) -> Option<&CitationLog> {
        self.0.citations()
    }
}

/// Returns the steps that have used registers and succeeded, by their ids.
fn list_successes<'a>(
    history: &'a History,
    events: &'a Events,
) -> BTreeMap<u64, (NodeId, Execution, &'a Success)> {
    let answered = history.iter().filter_map(|entry| Some((entry.node, find_success(entry)?)));
    let emitted = events.iter().filter_map(|(_, node, event)| match event {
        Event::Succeeds(success) => Some((*node, success)),
        Event::Writes { .. } | Event::Fails(_) | Event::GivesUp(_) | Event::Deadlock(_) => None,
        Event::Sends(_) | Event::Acknowledged(_) | Event::Receives(_) => None,
        Event::Begins(_) | Event::Completes(_) | Event::Refused(_) => None,
        Event::Calls(_) | Event::Gets(_) | Event::Load(_) => None,
    });

    let mut successes = BTreeMap::new();
    for (node, success) in answered.chain(emitted) {
        successes.extend(success.execution.map(|execution| (execution.id, (node, execution, success))));
    }
    successes
}

/// Returns each call that lasts as long as its step, with the id of its step.
fn list_calls(history: &History, events: &Events) -> Vec<(u64, EntryOf<LinKv>)> {
    let successes = list_successes(history, events);
    let mut calls = Vec::new();

    // A write that was refused has become a call with times of its own.
    let mut refused = BTreeSet::new();
    for (.., event) in events {
        if let Event::Refused(TimedCall { execution: Some(execution), .. }) = event {
            refused.insert(execution.began);
        }
    }

    for (_, node, event) in events {
        let Event::Writes { key, value: id, began: Some(began) } = event else { continue };
        if refused.contains(began) {
            continue;
        }

        let (ended, outcome) = match successes.get(id) {
            Some((_, execution, _)) => (execution.ended, Outcome::Ok(Response::WriteOk)),
            None => (*began, Outcome::Info(Reason::TimedOut)),
        };
        let request = Request::Write { key: to_value(key), value: to_value(id) };
        calls.push((*id, to_entry(*node, (*began, ended), request, outcome)));
    }

    for (node, Execution { id, began, ended }, success) in successes.into_values() {
        for (key, value) in &success.read {
            let outcome = to_read_outcome(*value);
            calls.push((id, to_entry(node, (began, ended), Request::Read { key: to_value(key) }, outcome)));
        }
    }
    calls
}

/// Returns each call that has times of its own, with the id of its step.
fn list_timed_calls(events: &Events) -> Vec<(u64, EntryOf<LinKv>)> {
    // By their beginnings, so that the end of a call replaces what was known before.
    let mut calls = BTreeMap::new();
    for (_, node, event) in events {
        let (Event::Begins(call) | Event::Completes(call) | Event::Refused(call)) = event else { continue };
        let Some(Execution { id, began, ended }) = &call.execution else { continue };

        let (request, success) = to_register_call(call);
        let outcome = match event {
            Event::Completes(_) => success,
            Event::Refused(_) => to_rejection(ErrorCode::Abort),
            _ => Outcome::Info(Reason::TimedOut),
        };
        calls.insert(*began, (*id, to_entry(*node, (*began, *ended), request, outcome)));
    }
    calls.into_values().collect()
}

/// Returns a call as a request of `lin-kv`, with its outcome if it completes.
fn to_register_call(call: &TimedCall) -> (Request, Outcome<Response>) {
    let key = to_value(&call.key);
    let Some(written) = call.writes else {
        let reading = call.finds.expect("a call that writes nothing finds a value");
        return (Request::Read { key }, to_read_outcome(reading));
    };

    // A call that finds one value and writes another at one instant is a compare-and-set.
    // An empty register compares equal to `null`.
    let to = to_value(&written);
    let from = match call.finds {
        None => return (Request::Write { key, value: to }, Outcome::Ok(Response::WriteOk)),
        Some(Reading::Value(value)) => to_value(&value),
        Some(Reading::Nothing) => to_value(&()),
    };
    (Request::Cas { key, from, to }, Outcome::Ok(Response::CasOk))
}

fn to_read_outcome(reading: Reading) -> Outcome<Response> {
    match reading {
        Reading::Value(value) => Outcome::Ok(Response::ReadOk { value: to_value(&value) }),
        Reading::Nothing => to_rejection(ErrorCode::KeyDoesNotExist),
    }
}

fn to_value(data: &impl serde::Serialize) -> Value {
    Value::from_serialize(data).expect("a string, a number or null is a value")
}
