//! An entry of a history: an invocation, a completion, or a whole operation.
//! It has the keys of Jepsen and those of the plain form.
//!
//! An entry records which of its keys have been read, so that all others can be named as ignored.

use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;

use rumormill_node::node::ErrorCode;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;

use super::names::{EntryType, Field, KeyMeaning, Names, READS, UPDATES};
use super::numbers::{ATTOS_PER_NANO, ATTOS_PER_SECOND, Attos, normalize_numbers, parse_time};
use super::{describe_json_error, quote};

/// The name of the process that injects faults. Tests with several have it in their names.
const NEMESIS: &str = "nemesis";

/// The keys and values of a JSON object, as they are written.
pub(super) struct Members<'a>(pub(super) Vec<(&'a RawValue, &'a RawValue)>);

impl<'de> Deserialize<'de> for Members<'de> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Members<'de>, D::Error> {
        struct MembersVisitor;
        impl<'de> Visitor<'de> for MembersVisitor {
            type Value = Members<'de>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a map with an operation")
            }
            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Members<'de>, A::Error> {
                let mut members = Vec::with_capacity(8);
                while let Some(member) = map.next_entry()? {
                    members.push(member);
                }
                Ok(Members(members))
            }
        }

        deserializer.deserialize_map(MembersVisitor)
    }
}

/// The keys of an entry. Tests add keys of their own, so none has a fixed type before it is needed.
pub(super) struct Entry<'a> {
    names: Names<'a>,
    /// The key that counts for each field.
    slots: Vec<Slot<'a>>,
    other_keys: Vec<Cow<'a, str>>,
}

struct Slot<'a> {
    field: Field,
    rank: usize,
    key: Cow<'a, str>,
    json: &'a str,
    is_used: Cell<bool>,
}

impl<'a> Entry<'a> {
    pub(super) fn parse(json: &'a str, names: Names<'a>) -> Result<Entry<'a>, String> {
        let Members(members) = serde_json::from_str(json).map_err(|error| describe_json_error(&error))?;
        let mut entry = Entry { names, slots: Vec::with_capacity(8), other_keys: Vec::new() };
        for (key, value) in members {
            let key = to_name(key.get());
            let json = value.get();
            let (field, rank) = match names.look_up_key(&key) {
                KeyMeaning::Known { field, rank } => (field, rank),
                KeyMeaning::Unknown => {
                    entry.other_keys.push(key);
                    continue;
                }
                KeyMeaning::Dropped => continue,
            };

            // Null is a value of a register. For other fields it stands for a missing key.
            if json == "null" && !matches!(field, Field::Value | Field::Result | Field::To) {
                continue;
            }

            let slot = Slot { field, rank, key, json, is_used: Cell::new(false) };
            match entry.slots.iter_mut().find(|other| other.field == field) {
                None => entry.slots.push(slot),
                Some(other) if other.rank == rank => {
                    return Err(format!("it has both {} and {}", quote(&other.key), quote(&slot.key)));
                }
                Some(other) if other.rank < rank => entry.other_keys.push(slot.key),
                Some(other) => entry.other_keys.push(std::mem::replace(other, slot).key),
            }
        }
        Ok(entry)
    }

    fn slot(&self, field: Field) -> Option<&Slot<'a>> {
        self.slots.iter().find(|slot| slot.field == field)
    }

    fn peek(&self, field: Field) -> Option<&'a str> {
        Some(self.slot(field)?.json)
    }

    /// Converts the JSON of a field. The field counts as read if this succeeds.
    fn read<T>(&self, field: Field, convert: impl FnOnce(&'a str) -> Option<T>) -> Option<T> {
        let slot = self.slot(field)?;
        convert(slot.json).inspect(|_| slot.is_used.set(true))
    }

    /// Returns the JSON of a field.
    pub(super) fn get(&self, field: Field) -> Option<&'a str> {
        self.read(field, Some)
    }

    /// Returns the text of a field.
    pub(super) fn name(&self, field: Field) -> Option<Cow<'a, str>> {
        self.get(field).map(to_name)
    }

    /// Returns the keys that are unknown, or have not been read.
    pub(super) fn ignored_keys(&self) -> impl Iterator<Item = &str> {
        let unread = self.slots.iter().filter(|slot| !slot.is_used.get() && slot.json != "null");
        self.unknown_keys().chain(unread.map(|slot| &*slot.key))
    }

    pub(super) fn unknown_keys(&self) -> impl Iterator<Item = &str> {
        self.other_keys.iter().map(|key| &**key)
    }

    /// Returns whether the entry is of the nemesis. Old versions of Jepsen give such entries no process.
    pub(super) fn is_of_nemesis(&self) -> bool {
        match self.peek(Field::Process) {
            Some(process) => process.contains(NEMESIS),
            None => self.entry_type() == Ok(Some(EntryType::Info)) && self.interval() == Ok([None; 2]),
        }
    }

    /// Returns the function in lower case. Transactions often have none.
    pub(super) fn function(&self) -> Option<Cow<'a, str>> {
        let name = self.name(Field::Function)?;
        Some(match self.names.rename_operation(&name) {
            Some(ours) => ours.into(),
            None if name.bytes().any(|byte| byte.is_ascii_uppercase()) => name.to_ascii_lowercase().into(),
            None => name,
        })
    }

    pub(super) fn entry_type(&self) -> Result<Option<EntryType>, String> {
        let Some((slot, name)) = self.slot(Field::Type).zip(self.name(Field::Type)) else { return Ok(None) };
        self.names.look_up_type(&name).map(Some).ok_or_else(|| {
            let key = &slot.key;
            let name = quote(&name);
            format!(
                "the {key} {name} is unknown; write invoke, ok, fail (no effect) or info (unknown effect). Or say what it means, with \
                 --rename NAME=ok for the word, or --rename {key}=op for the key"
            )
        })
    }

    /// Returns the value. That of a cas may also be given as `from` and `to`, or as `from` and `value`.
    pub(super) fn argument(&self, function: &str) -> Option<Box<str>> {
        let has_parts = function == "cas"
            && self.peek(Field::From).or(self.peek(Field::To)).is_some()
            && self.peek(Field::Value).is_none_or(|value| !value.starts_with('['));
        if !has_parts {
            return self.get(Field::Value).map(|value| self.to_value(value, function));
        }
        let from = self.get(Field::From);
        let to = self.get(Field::To).or_else(|| self.get(Field::Value))?;
        Some(self.to_value(&format!("[{},{to}]", from.unwrap_or("null")), function))
    }

    /// Returns the response of an operation that is ok.
    /// It is in the field `first`, or else in the other one of `value` and `result`.
    pub(super) fn response(&self, function: &str, first: Field) -> Option<Box<str>> {
        if UPDATES.contains(&function) {
            self.read(Field::Result, |json| (json == "true" || to_name(json) == "ok").then_some(()));
            return self.get(Field::Value).map(|value| self.to_value(value, function));
        }

        let second = if first == Field::Value { Field::Result } else { Field::Value };
        let response = self.get(first).or_else(|| self.get(second))?;

        // The `value` of a read is no argument, so it is ignored unless it repeats the response.
        if let Some(other) =
            self.slot(second).filter(|_| second == Field::Result || READS.contains(&function))
        {
            other.is_used.set(other.json == response);
        }

        Some(self.to_value(response, function))
    }

    /// Returns the JSON that the judges get: whole numbers are integers, and the steps of a transaction have
    /// our names.
    fn to_value(&self, json: &str, function: &str) -> Box<str> {
        let json = normalize_numbers(json);
        if function == "txn"
            && !self.names.0.is_empty()
            && let Ok(mut steps) = serde_json::from_str::<Vec<(&str, &RawValue, &RawValue)>>(&json)
        {
            for (name, ..) in &mut steps {
                *name = self.names.rename_operation(name).unwrap_or(name);
            }
            return serde_json::to_string(&steps).expect("steps can be written as JSON").into();
        }
        json.into()
    }

    /// Returns the outcome of a whole operation that states none, if its `error` or its `result` shows that
    /// it is not ok.
    pub(super) fn implied_type(&self, function: &str) -> Result<Option<EntryType>, String> {
        if self.error().is_some() {
            return Ok(Some(if self.error_code().is_some() { EntryType::Fail } else { EntryType::Info }));
        }
        let Some(result) = self.slot(Field::Result).filter(|_| function != "echo") else { return Ok(None) };
        let has_value = self.peek(Field::Value).is_some_and(|value| value != "null" && value != result.json);

        match EntryType::from_name(&to_name(result.json)) {
            Some(EntryType::Ok) if UPDATES.contains(&function) => Ok(None),
            Some(_) if has_value || UPDATES.contains(&function) => Err(format!(
                "the {key} {} looks like an outcome. If it is one, add --rename {key}=outcome; if not, give the entry an `outcome`",
                quote(result.json),
                key = result.key
            )),
            Some(_) | None => Ok(None),
        }
    }

    /// Returns whether a cas or the acquisition of a lock has returned false.
    pub(super) fn is_denied(&self, function: &str) -> bool {
        matches!(function, "cas" | "acquire")
            && self.read(Field::Result, |json| (json == "false").then_some(())).is_some()
    }

    /// Returns the error, unless it is empty.
    pub(super) fn error(&self) -> Option<Cow<'a, str>> {
        self.name(Field::Error).filter(|_| !self.has_empty_error())
    }

    /// Returns the code of the error, if its name is known.
    pub(super) fn error_code(&self) -> Option<ErrorCode> {
        let names = list_error_names(self.peek(Field::Error)?);
        names.iter().find_map(|name| self.names.look_up_error(name))
    }

    pub(super) fn has_empty_error(&self) -> bool {
        matches!(self.peek(Field::Error), Some("\"\"" | "false" | "0"))
    }

    pub(super) fn index(&self) -> Option<u64> {
        self.read(Field::Index, |json| to_name(json).parse().ok())
    }

    pub(super) fn is_final(&self) -> bool {
        let parse = |json| match &*to_name(json).to_ascii_lowercase() {
            "true" | "1" => Some(true),
            "false" | "0" => Some(false),
            _ => None,
        };
        self.read(Field::Final, parse).unwrap_or(false)
    }

    /// Returns Jepsen's time, whose numbers are nanoseconds.
    pub(super) fn time(&self) -> Option<Attos> {
        self.read(Field::Time, |json| parse_time(&to_name(json), ATTOS_PER_NANO))
    }

    /// Returns the start and the end of a whole operation, whose numbers are seconds.
    pub(super) fn interval(&self) -> Result<[Option<Attos>; 2], String> {
        let parse = |field: Field| {
            let Some((slot, text)) = self.slot(field).zip(self.name(field)) else { return Ok(None) };
            parse_time(&text, ATTOS_PER_SECOND).map(Some).ok_or_else(|| {
                let key = quote(&slot.key);
                let json = quote(slot.json);
                format!(
                    "{key} is {json}; write a number of seconds, or a time such as 2030-05-17T08:30:00.25Z"
                )
            })
        };
        Ok([parse(Field::Start)?, parse(Field::End)?])
    }
}

/// Returns the parts of an error that may name it: the first element of a list, as Maelstrom records it, some
/// keys of an object, or a text up to its first colon, as in "error 20: no such key".
fn list_error_names(json: &str) -> Vec<String> {
    if let Ok(elements) = serde_json::from_str::<Vec<&RawValue>>(json) {
        return elements.first().map_or_default(|first| list_error_names(first.get()));
    }

    if let Ok(Members(members)) = serde_json::from_str(json) {
        let named =
            members.iter().filter(|(key, _)| ["code", "name", "type"].contains(&&*to_name(key.get())));
        return named.flat_map(|(_, value)| list_error_names(value.get())).collect();
    }

    let text = to_name(json);
    let name = text.split(':').next().unwrap_or_default();
    vec![name.trim_prefix("error ").trim().to_owned()]
}

/// Returns a string without its quotes, and any other value as JSON.
/// Some converters leave the colon of a keyword in the string.
pub(super) fn to_name(json: &str) -> Cow<'_, str> {
    match json.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(name) if name.contains('\\') => {
            serde_json::from_str::<String>(json).map_or(name.into(), Cow::Owned)
        }
        Some(name) => name.trim_prefix(':').trim().into(),
        None => normalize_numbers(json),
    }
}
