//! Values in Clojure's notation (EDN), for error messages that match Maelstrom's.

use std::fmt::Write as _;

use serde_json::Value as Json;

use crate::base::value::Value;

/// Formats a value as EDN: null becomes nil, and objects have no colons.
pub(super) fn to_edn(value: &Value) -> String {
    let text = value.text();
    match serde_json::from_str::<Json>(&text) {
        // Keep the text of numbers, because they may exceed the range of an f64.
        Ok(Json::Number(_)) | Err(_) => text.into_owned(),
        Ok(json) => {
            let mut out = String::new();
            write_edn(&mut out, &json);
            out
        }
    }
}

fn write_edn(out: &mut String, json: &Json) {
    match json {
        Json::Null => out.push_str("nil"),
        Json::Array(items) => {
            out.push('[');
            for (index, item) in items.iter().enumerate() {
                out.push_str(if index == 0 { "" } else { " " });
                write_edn(out, item);
            }
            out.push(']');
        }
        Json::Object(fields) => {
            out.push('{');
            for (index, (key, item)) in fields.iter().enumerate() {
                out.push_str(if index == 0 { "" } else { ", " });
                _ = write!(out, "{} ", Json::from(key.as_str()));
                write_edn(out, item);
            }
            out.push('}');
        }
        Json::Bool(_) | Json::Number(_) | Json::String(_) => _ = write!(out, "{json}"),
    }
}
