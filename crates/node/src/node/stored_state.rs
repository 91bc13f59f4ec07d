//! The durable state of a node as JSON. Served nodes and simulated ones write and read it with these
//! functions, so a state that survives a test also survives a real restart. This module does no I/O.
//!
//! Each error is a clause with its remedy.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use serde_json::value::{RawValue, to_raw_value};

use super::Data;
use crate::base::hash::hash_of;
use crate::base::value::quoting::with_quoted_values;

/// The wrapper of a state whose `Value`s are written as strings, because some are keys of maps.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Quoted<'a> {
    #[serde(borrow, rename = "@quoted")]
    state: &'a RawValue,
}

/// A state as it is stored, and as a restart gets it.
pub(super) struct Written<D> {
    pub(super) json: Box<RawValue>,
    pub(super) restored: D,
}

/// Serializes a state, and checks that it can be read back.
/// Otherwise a node would acknowledge writes that it loses at its next start.
pub(super) fn write_state<D: Data>(state: &D) -> Result<Written<D>, String> {
    write_checked(state).or_else(|_| {
        let Written { json, restored } = with_quoted_values(|| write_checked(state))?;
        let json = to_raw_value(&Quoted { state: &json }).expect("the content is JSON");
        Ok(Written { json, restored })
    })
}

fn write_checked<D: Data>(state: &D) -> Result<Written<D>, String> {
    let json = to_raw_value(state).map_err(|error| {
        format!("{error}; if a map has other keys than strings or numbers, use a list of pairs")
    })?;

    let restored: D = parse(json.get()).map_err(|error| format!("it cannot be read back: {error}"))?;
    if hash_of(&restored) != hash_of(state) {
        let advice = "keep fields with #[serde(skip)] outside the durable state, and avoid an `Option` whose \
                      content is written as null";
        return Err(format!("it is different when it is read back; {advice}"));
    }
    Ok(Written { json, restored })
}

/// Reads a state that any version of the node has written.
/// A field that `D` ignores is an error, because the next store would lose it.
pub(super) fn read_state<D: Data + Default>(json: &RawValue) -> Result<D, String> {
    match serde_json::from_str(json.get()) {
        Ok(Quoted { state }) if json.get().starts_with('{') => with_quoted_values(|| parse(state.get())),
        // This is what a version without a durable state leaves.
        _ if json.get() == "null" => Ok(parse("null").unwrap_or_default()),
        _ => parse(json.get()),
    }
}

fn parse<D: Data>(json: &str) -> Result<D, String> {
    let state: D = parse_known_fields(json)?;
    let rewritten = serde_json::to_string(&state).map_err(|error| error.to_string())?;
    if rewritten == json {
        return Ok(state);
    }

    let rewrite = |json: &str| serde_json::to_value(parse_known_fields::<D>(json).ok()?).ok();
    match find_dropped_field(json, &rewrite) {
        Some(path) => Err(describe_unknown_field(&path)),
        None => Ok(state),
    }
}

fn parse_known_fields<D: Data>(json: &str) -> Result<D, String> {
    let mut unknown = None;
    let parser = &mut serde_json::Deserializer::from_str(json);
    let state = serde_ignored::deserialize(parser, |path| unknown = Some(path.to_string()));
    match unknown {
        Some(path) => Err(describe_unknown_field(&path)),
        None => state.map_err(|error| format!("{error}; a new field needs #[serde(default)]")),
    }
}

fn describe_unknown_field(path: &str) -> String {
    format!(
        "unknown field `{path}`, which the next store would lose; give this version the field, with \
         #[serde(default)], or name it in the #[serde(alias)] of the field that replaces it"
    )
}

/// Returns the path of a stored field that has no effect on the state. `rewrite` reads a state and writes it.
///
/// serde does not report the fields that it ignores under `flatten`, `tag` or `untagged`. A field that is not
/// written again may also have been renamed or converted, so it is dropped only if any value will do for it.
fn find_dropped_field(json: &str, rewrite: &dyn Fn(&str) -> Option<Json>) -> Option<String> {
    let stored: Json = serde_json::from_str(json).ok()?;
    let rewritten = rewrite(json)?;
    let mut suspects = BTreeMap::new();
    list_missing_keys(&stored, &rewritten, "", &mut suspects);

    let is_ignored = |pointer: &String| {
        let mut changed = stored.clone();
        *changed.pointer_mut(pointer).expect("the path is from this value") =
            serde_json::json!([[{ "": 0.5 }]]);
        rewrite(&changed.to_string()).as_ref() == Some(&rewritten)
    };
    suspects.into_values().find(is_ignored).map(|pointer| pointer[1..].replace('/', "."))
}

/// Collects the keys of `stored` that `rewritten` lacks, each with the JSON pointer of its first occurrence.
fn list_missing_keys<'a>(stored: &'a Json, rewritten: &Json, at: &str, keys: &mut BTreeMap<&'a str, String>) {
    if let (Json::Array(stored), Json::Array(rewritten)) = (stored, rewritten) {
        for (index, (stored, rewritten)) in stored.iter().zip(rewritten).enumerate() {
            list_missing_keys(stored, rewritten, &format!("{at}/{index}"), keys);
        }
    }

    if let (Json::Object(stored), Json::Object(rewritten)) = (stored, rewritten) {
        for (key, stored) in stored {
            let pointer = format!("{at}/{}", key.replace('~', "~0").replace('/', "~1"));
            match rewritten.get(key) {
                Some(rewritten) => list_missing_keys(stored, rewritten, &pointer, keys),
                None => _ = keys.entry(key).or_insert(pointer),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::value::Value;

    #[derive(Clone, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
    struct Ballot {
        #[serde(alias = "choice")]
        vote: u8,
        #[serde(default, skip_serializing)]
        retired: u8,
    }

    #[derive(Clone, Debug, Default, PartialEq, Hash, Serialize, Deserialize)]
    struct Flattened {
        #[serde(flatten)]
        ballot: Ballot,
    }

    #[derive(Clone, Debug, Hash, Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum Tagged {
        Ballot(Ballot),
    }

    fn read<D: Data + Default>(json: &str) -> Result<D, String> {
        read_state(serde_json::from_str(json).unwrap())
    }

    #[test]
    fn no_stored_field_is_dropped_unnoticed() {
        for (error, path) in [
            (read::<Ballot>(r#"{"vote":1,"epoch":2}"#).unwrap_err(), "epoch"),
            (read::<Flattened>(r#"{"vote":1,"epoch":2}"#).unwrap_err(), "epoch"),
            (read::<Vec<Tagged>>(r#"[{"kind":"Ballot","vote":1,"epoch":2}]"#).unwrap_err(), "0.epoch"),
        ] {
            assert!(error.starts_with(&format!("unknown field `{path}`")), "{error}");
        }
    }

    #[test]
    fn a_field_may_be_renamed_or_discarded() {
        let json = r#"{"choice":1,"retired":0}"#;
        assert_eq!(read(json), Ok(Ballot { vote: 1, retired: 0 }));
        assert_eq!(read::<Flattened>(json).unwrap().ballot.vote, 1);
        assert_eq!(read("null"), Ok(Ballot::default()));
    }

    #[test]
    fn values_that_are_keys_come_back_as_they_were() {
        for keys in [&["3"][..], &["3", r#""3""#, "[1, null]"]] {
            let values = keys.iter().map(|key| Value::parse(key).unwrap());
            let store: BTreeMap<Value, Value> = values.map(|value| (value.clone(), value)).collect();
            assert_eq!(read_state(&write_state(&store).unwrap().json), Ok(store));
        }
        assert_eq!(write_state(&[Value::from(3)]).unwrap().json.get(), "[3]");
    }

    #[test]
    fn a_state_that_would_not_come_back_is_refused() {
        let error = write_state(&BTreeMap::from([((1, 2), 3)])).err().unwrap();
        assert!(error.contains("use a list of pairs"), "{error}");
        let error = write_state(&Some(None::<u8>)).err().unwrap();
        assert!(error.contains("different when it is read back"), "{error}");
    }
}
