//! Translates the operations of a history into the requests and responses of a workload.
//! The functions and values are Jepsen's.

use rumormill_engine::workload::broadcast::{self, Broadcast};
use rumormill_engine::workload::counter::{self, Counter, Deltas};
use rumormill_engine::workload::echo::{self, Echo};
use rumormill_engine::workload::g_set::{self, GSet};
use rumormill_engine::workload::lin_kv::{self, LinKv};
use rumormill_engine::workload::txn::step::{Step, Store};
use rumormill_engine::workload::txn::{self, Txn};
use rumormill_engine::workload::unique_ids::{self, UniqueIds};
use rumormill_engine::workload::{Entry, EntryOf, Outcome, Phase, Reason, Workload};
use rumormill_node::node::ErrorCode;
use rumormill_node::value::{Value, ValueList};
use rumormill_node::wire::decode;
use rumormill_programs::recording::body_type;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::names::READS;
use super::{History, HistoryError, Operation, describe_json_error, quote};

/// Maximum number of operations that do not fit a workload, after which the others are not tried.
const MAX_COUNTED_MISFITS: usize = 100;

/// An operation with its key, as JSON.
pub(super) struct Call<'a> {
    function: &'a str,
    key: Value,
    argument: Option<&'a str>,
    /// The value of the completion, or null unless the operation is ok.
    result: &'a str,
    /// Whether the values of the history begin with a key.
    has_pairs: bool,
    /// Whether this operation names a key.
    has_key: bool,
}

/// A workload whose histories can be read.
pub(super) trait Recorded: Workload {
    /// Whether a read that fails because its key does not exist has returned nothing: an empty set, or 0.
    /// The judge of registers reads that error itself.
    const IS_MISSING_KEY_EMPTY: bool = false;

    /// Returns whether the values of these operations are pairs of a key and a value, as Jepsen's independent
    /// keys are.
    fn has_pairs(_operations: &[Operation]) -> bool {
        false
    }

    /// Returns the request, and the response if the operation is ok.
    fn translate(call: &Call<'_>) -> Result<(Self::Request, Self::Response), String>;

    /// Returns whether the response to a request shows anything that could be wrong.
    fn observes(request: &Self::Request) -> bool {
        Self::is_read(request)
    }

    /// Returns whether a request gives later ones something to observe.
    fn writes(request: &Self::Request) -> bool {
        !Self::is_read(request)
    }
}

/// The operations of a history in the types of a workload.
pub(super) struct Translation<W: Workload> {
    pub(super) entries: Vec<EntryOf<W>>,
    /// The number of each entry.
    pub(super) numbers: Vec<usize>,
    /// The key of each entry. It is 0 in a history without keys.
    keys: Vec<Value>,
}

impl<W: Workload> Default for Translation<W> {
    fn default() -> Translation<W> {
        Translation { entries: Vec::new(), numbers: Vec::new(), keys: Vec::new() }
    }
}

impl<W: Workload> Translation<W> {
    pub(super) fn push(&mut self, entry: EntryOf<W>, number: usize, key: Value) {
        self.entries.push(entry);
        self.numbers.push(number);
        self.keys.push(key);
    }

    /// Returns each entry with its number and its key.
    pub(super) fn into_rows(self) -> impl Iterator<Item = (EntryOf<W>, usize, Value)> {
        self.entries
            .into_iter()
            .zip(self.numbers)
            .zip(self.keys)
            .map(|((entry, number), key)| (entry, number, key))
    }
}

/// How well a workload fits a history.
pub(super) struct Fit {
    /// The number of operations that fit, up to the last misfit that is counted.
    pub(super) count: usize,
    pub(super) first_error: Option<HistoryError>,
}

pub(super) fn assess<W: Recorded>(history: &History<'_>) -> Fit {
    let mut count = 0;
    let mut errors = Vec::new();
    for row in translate_each::<W>(history) {
        match row {
            Ok(_) => count += 1,
            Err(_) if errors.len() == MAX_COUNTED_MISFITS => break,
            Err(error) => errors.push(error),
        }
    }

    Fit { count, first_error: errors.into_iter().next() }
}

pub(super) fn translate<W: Recorded>(history: &History<'_>) -> Result<Translation<W>, HistoryError> {
    let mut translation = Translation::default();
    for (row, operation) in translate_each::<W>(history).zip(&history.operations) {
        let (entry, key) = row?;
        translation.push(entry, operation.number, key);
    }
    Ok(translation)
}

/// Returns the entry and the key of each operation.
fn translate_each<W: Recorded>(
    history: &History<'_>,
) -> impl Iterator<Item = Result<(EntryOf<W>, Value), HistoryError>> {
    let has_pairs = history.trace.is_none() && W::has_pairs(&history.operations);
    let has_final_request = W::final_request().is_some();
    history.operations.iter().map(move |operation| {
        let call = Call::new(operation, has_pairs);
        let translated = match history.trace {
            Some(_) => decode_bodies::<W>(&call),
            None => W::translate(&call).map(|(request, response)| (request, Some(response))),
        };

        let (request, response) = translated.map_err(|cause| {
            let text = format!("this operation does not fit {}: {cause}", W::NAME);
            // Whatever is wrong with a read is in its completion.
            let [invoked, completed] = operation.places;
            HistoryError { place: if is_read(operation) { completed.or(invoked) } else { invoked }, text }
        })?;

        let outcome = match (&operation.outcome, response) {
            (Outcome::Ok(_), Some(response)) => Outcome::Ok(response),
            (Outcome::Fail(Reason::Rejected(error)), Some(empty))
                if W::IS_MISSING_KEY_EMPTY
                    && error.code == ErrorCode::KeyDoesNotExist
                    && is_read(operation) =>
            {
                Outcome::Ok(empty)
            }
            (Outcome::Fail(reason), _) => Outcome::Fail(reason.clone()),
            (Outcome::Info(reason), _) => Outcome::Info(reason.clone()),
            (Outcome::Ok(_) | Outcome::Open, _) => Outcome::Open,
        };

        let Operation { client, node, invoked, completed, .. } = *operation;
        let phase = if has_final_request { operation.phase } else { Phase::Storm };
        Ok((Entry { client, node, request, phase, invoked, completed, outcome }, call.key))
    })
}

fn decode_bodies<W: Workload>(call: &Call<'_>) -> Result<(W::Request, Option<W::Response>), String> {
    let describe = |body: &str, error| format!("{}: {error}", quote(body));
    let request = call.argument.unwrap_or_default();
    let response = Some(call.result).filter(|body| *body != "null");
    let response = response.map(|body| decode(&body_type(body), body).map_err(|error| describe(body, error)));
    Ok((decode(call.function, request).map_err(|error| describe(request, error))?, response.transpose()?))
}

impl<'a> Call<'a> {
    fn new(operation: &'a Operation, has_pairs: bool) -> Call<'a> {
        let argument = operation.argument.as_deref();
        let result = result_of(operation);
        let [keyed_argument, keyed_result] =
            [argument, result].map(|json| split_pair(json.filter(|_| has_pairs)?));
        let key = keyed_argument.or(keyed_result).and_then(|(key, _)| Value::parse(key).ok());
        let key = key.or_else(|| operation.key.clone());
        Call {
            function: &operation.function,
            has_pairs,
            has_key: key.is_some(),
            key: key.unwrap_or(Value::from(0)),
            argument: keyed_argument.map(|(_, value)| value).or(argument),
            result: keyed_result.map(|(_, value)| value).or(result).unwrap_or("null"),
        }
    }

    fn parse_argument<T: Deserialize<'a>>(&self, expected: &str) -> Result<T, String> {
        let missing = || format!("{} needs a `value`", quote(self.function));
        self.parse(self.argument.ok_or_else(missing)?, expected)
    }

    fn parse<T: Deserialize<'a>>(&self, json: &'a str, expected: &str) -> Result<T, String> {
        serde_json::from_str(json).map_err(|error| {
            let function = quote(self.function);
            let cause = describe_json_error(&error);
            format!("the value of {function} must be {expected}, but it is {} ({cause})", quote(json))
        })
    }

    fn unknown_function<T>(&self, known: &str) -> Result<T, String> {
        Err(format!(
            "it has {known}, but not {}; --rename NAME=OURS says what a name means",
            quote(self.function)
        ))
    }

    fn read_values(&self) -> Result<ValueList, String> {
        let values: Option<ValueList> = self.parse(self.result, "a list")?;
        Ok(values.unwrap_or_else(|| ValueList::from_iter([])))
    }
}

fn result_of(operation: &Operation) -> Option<&str> {
    if let Outcome::Ok(result) = &operation.outcome { Some(result) } else { None }
}

fn is_read(operation: &Operation) -> bool {
    READS.contains(&&*operation.function)
}

fn split_pair(json: &str) -> Option<(&str, &str)> {
    let pair = json.starts_with('[').then(|| serde_json::from_str::<(&RawValue, &RawValue)>(json).ok());
    pair.flatten().map(|(first, second)| (first.get(), second.get()))
}

/// Parses the value `[key from to]` of a cas.
fn split_flat_cas(function: &str, argument: Option<&str>) -> Option<(Value, Value, Value)> {
    serde_json::from_str(argument.filter(|_| function == "cas")?).ok()
}

fn is_flat_cas(operation: &Operation) -> bool {
    split_flat_cas(&operation.function, operation.argument.as_deref()).is_some()
}

fn is_of_lock(operation: &Operation) -> bool {
    matches!(&*operation.function, "acquire" | "release")
}

/// Says which values may name keys, although the history is judged as that of one register.
pub(super) fn describe_possible_keys(operations: &[Operation]) -> Option<&'static str> {
    if LinKv::has_pairs(operations) || operations.iter().any(|operation| operation.key.is_some()) {
        return None;
    }

    let lock_values =
        || operations.iter().filter(|operation| is_of_lock(operation)).map(|lock| &lock.argument);
    if lock_values().zip(lock_values().skip(1)).any(|(a, b)| a != b) {
        return Some("all operations count for one lock. If their values name locks, add --rename value=key");
    }

    are_all_pairs(operations, |_| true).then_some(
        "the pairs count as values of one register. If they begin with a key, invoke reads with [key nil], or write the key in `key`",
    )
}

/// Returns whether all updates and all results of reads are pairs, and the second part of each such result is
/// as expected.
fn are_all_pairs(operations: &[Operation], is_result: fn(&str) -> bool) -> bool {
    operations.iter().all(|operation| {
        if is_read(operation) {
            result_of(operation)
                .is_none_or(|json| split_pair(json).is_some_and(|(_, value)| is_result(value)))
        } else {
            operation.argument.as_deref().and_then(split_pair).is_some() || is_flat_cas(operation)
        }
    })
}

/// Returns whether a read is invoked with `[key nil]`. Without keys, it is invoked with nil.
fn names_key_of_read(operation: &Operation) -> bool {
    let [invoked, completed] = operation.places;
    is_read(operation)
        && invoked != completed
        && operation.argument.as_deref().and_then(split_pair).is_some_and(|(_, value)| value == "null")
}

/// Returns whether a value is a list of steps, such as `[["r", 1, null]]`.
fn is_transaction(json: &str) -> bool {
    let steps =
        json.starts_with('[').then(|| serde_json::from_str::<Vec<(&str, &RawValue, &RawValue)>>(json).ok());
    steps
        .flatten()
        .is_some_and(|steps| steps.first().is_some_and(|(name, ..)| ["r", "w", "append"].contains(name)))
}

impl Recorded for LinKv {
    fn has_pairs(operations: &[Operation]) -> bool {
        // A register without keys may hold pairs, too. Then `from` and `to` are both pairs.
        let is_keyed_cas = |operation: &Operation| {
            let pair =
                operation.argument.as_deref().and_then(split_pair).filter(|_| &*operation.function == "cas");
            pair.is_some_and(|(key, value)| {
                key != "null" && split_pair(key).is_none() && split_pair(value).is_some()
            })
        };

        // Without keys, a lock is invoked with nil or with its owner.
        let names_lock = |operation: &Operation| {
            is_of_lock(operation)
                && operation
                    .argument
                    .as_deref()
                    .and_then(split_pair)
                    .is_some_and(|(_, value)| value == "null")
        };

        let shows_key =
            |operation| is_keyed_cas(operation) || is_flat_cas(operation) || names_lock(operation);
        operations.iter().any(names_key_of_read)
            || (operations.iter().any(shows_key) && are_all_pairs(operations, |_| true))
    }

    fn translate(call: &Call<'_>) -> Result<(lin_kv::Request, lin_kv::Response), String> {
        use lin_kv::{Request, Response};
        let key = call.key.clone();
        if call.argument.is_some_and(is_transaction) {
            return Err("its value is a transaction".to_owned());
        }

        if call.has_pairs && !call.has_key {
            if let Some((key, from, to)) = split_flat_cas(call.function, call.argument) {
                return Ok((Request::Cas { key, from, to }, Response::CasOk));
            }
            if !READS.contains(&call.function) {
                return Err("its value has no key, although others are [key value]".to_owned());
            }
        }

        Ok(match call.function {
            "read" | "get" | "r" => {
                (Request::Read { key }, Response::ReadOk { value: call.parse(call.result, "a value")? })
            }
            "write" | "put" | "set" | "w" => {
                (Request::Write { key, value: call.parse_argument("a value")? }, Response::WriteOk)
            }
            "cas" => {
                let (from, to) = call.parse_argument(if call.has_pairs {
                    "[key [from to]] or [key from to]"
                } else {
                    "[from, to]"
                })?;
                (Request::Cas { key, from, to }, Response::CasOk)
            }
            // A lock is a register that is null while the lock is free.
            "acquire" | "release" => {
                let states =
                    if call.function == "acquire" { r#"[null, "locked"]"# } else { r#"["locked", null]"# };
                let (from, to) = call.parse(states, "[from, to]")?;
                (Request::Cas { key, from, to }, Response::CasOk)
            }
            _ => return call.unknown_function("read, write, cas, acquire and release"),
        })
    }

    fn observes(request: &lin_kv::Request) -> bool {
        !matches!(request, lin_kv::Request::Write { .. })
    }
}

impl<S: Store> Recorded for Txn<S> {
    fn translate(call: &Call<'_>) -> Result<(txn::Request<S>, txn::Response<S>), String> {
        let expected =
            format!("a list of steps such as [\"r\", key, null] and [\"{}\", key, value]", S::WRITE);
        let mut requested: Vec<Step<S>> = call.parse_argument(&expected)?;
        for step in &mut requested {
            if let Step::Read { seen, .. } = step {
                *seen = None;
            }
        }

        let executed: Option<Vec<Step<S>>> = call.parse(call.result, &expected)?;
        Ok((txn::Request::Txn { txn: requested }, txn::Response::TxnOk { txn: executed.unwrap_or_default() }))
    }

    fn observes(txn::Request::Txn { txn }: &txn::Request<S>) -> bool {
        txn.iter().any(|step| matches!(step, Step::Read { .. }))
    }

    fn writes(txn::Request::Txn { txn }: &txn::Request<S>) -> bool {
        txn.iter().any(|step| !matches!(step, Step::Read { .. }))
    }
}

/// Returns whether the operations on a set have keys.
/// Without keys, elements may be pairs, and a read may return two of them.
fn has_keyed_sets(operations: &[Operation]) -> bool {
    operations.iter().any(names_key_of_read)
        && are_all_pairs(operations, |value| value == "null" || value.starts_with('['))
}

impl Recorded for GSet {
    const IS_MISSING_KEY_EMPTY: bool = true;

    fn has_pairs(operations: &[Operation]) -> bool {
        has_keyed_sets(operations)
    }

    fn translate(call: &Call<'_>) -> Result<(g_set::Request, g_set::Response), String> {
        use g_set::{Request, Response};
        match call.function {
            "add" => Ok((Request::Add { element: call.parse_argument("a value")? }, Response::AddOk)),
            "read" => Ok((Request::Read, Response::ReadOk { value: call.read_values()? })),
            _ => call.unknown_function("add and read"),
        }
    }
}

impl Recorded for Broadcast {
    const IS_MISSING_KEY_EMPTY: bool = true;

    fn translate(call: &Call<'_>) -> Result<(broadcast::Request, broadcast::Response), String> {
        use broadcast::{Request, Response};
        match call.function {
            "broadcast" => {
                Ok((Request::Broadcast { message: call.parse_argument("a value")? }, Response::BroadcastOk))
            }
            "read" => Ok((Request::Read, Response::ReadOk { messages: call.read_values()? })),
            _ => call.unknown_function("broadcast and read"),
        }
    }
}

impl<D: Deltas> Recorded for Counter<D> {
    const IS_MISSING_KEY_EMPTY: bool = true;

    fn has_pairs(operations: &[Operation]) -> bool {
        are_all_pairs(operations, |value| !value.starts_with('['))
    }

    fn translate(call: &Call<'_>) -> Result<(counter::Request, counter::Response), String> {
        use counter::{Request, Response};
        match call.function {
            "add" => {
                let delta = call.parse_argument("an integer")?;
                D::refusal(delta).map_or(Ok((Request::Add { delta }, Response::AddOk)), Err)
            }
            "read" => {
                let value: Option<i64> = call.parse(call.result, "an integer")?;
                Ok((Request::Read, Response::ReadOk { value: value.unwrap_or(0) }))
            }
            _ => call.unknown_function("add and read"),
        }
    }
}

impl Recorded for UniqueIds {
    fn translate(call: &Call<'_>) -> Result<(unique_ids::Request, unique_ids::Response), String> {
        if call.function != "generate" {
            return call.unknown_function("generate");
        }
        Ok((
            unique_ids::Request::Generate,
            unique_ids::Response::GenerateOk { id: call.parse(call.result, "a value")? },
        ))
    }

    fn observes(_: &unique_ids::Request) -> bool {
        true
    }
}

impl Recorded for Echo {
    fn translate(call: &Call<'_>) -> Result<(echo::Request, echo::Response), String> {
        if call.function != "echo" {
            return call.unknown_function("echo");
        }
        // Maelstrom records the whole body of the response.
        let response = match decode(&body_type(call.result), call.result) {
            Ok(response) => response,
            Err(_) => echo::Response::EchoOk { echo: call.parse(call.result, "a value")? },
        };
        Ok((echo::Request::Echo { echo: call.parse_argument("a value")? }, response))
    }

    fn observes(_: &echo::Request) -> bool {
        true
    }
}
