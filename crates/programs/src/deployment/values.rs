//! The values of a system file that are more than a text or a number.

use std::borrow::Cow;
use std::fmt;

use regex_lite::Regex;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Deserialize;
use serde_json::Value;

/// Maximum number of nodes in a system, and so of one role.
pub(super) const MAX_NODES: u32 = 100;

/// The smallest and the greatest number of nodes of a role.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(try_from = "Value")]
pub struct Count {
    pub min: u32,
    pub max: u32,
}

impl Count {
    pub(super) const ONE: Count = Count { min: 1, max: 1 };
}

impl TryFrom<Value> for Count {
    type Error = String;

    fn try_from(value: Value) -> Result<Count, String> {
        let range = serde_json::from_value(value.clone())
            .or_else(|_| serde_json::from_value(value).map(|count| [count; 2]));
        match range {
            Ok([min, max]) if 1 <= min && min <= max && max <= MAX_NODES => Ok(Count { min, max }),
            _ => Err(format!(
                "write a number from 1 to {MAX_NODES}, or the smallest and the greatest one, such as [1, 3]"
            )),
        }
    }
}

impl JsonSchema for Count {
    fn schema_name() -> Cow<'static, str> {
        "Count".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let count = json_schema!({ "type": "integer", "minimum": 1, "maximum": MAX_NODES });
        json_schema!({ "anyOf": [count, { "type": "array", "items": count, "minItems": 2, "maxItems": 2 }] })
    }
}

/// A signal that asks a server to exit.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
pub enum StopSignal {
    #[default]
    #[serde(rename = "SIGTERM", alias = "TERM")]
    Term,
    #[serde(rename = "SIGINT", alias = "INT")]
    Int,
    #[serde(rename = "SIGQUIT", alias = "QUIT")]
    Quit,
    #[serde(rename = "SIGHUP", alias = "HUP")]
    Hup,
    #[serde(rename = "SIGUSR1", alias = "USR1")]
    Usr1,
    #[serde(rename = "SIGUSR2", alias = "USR2")]
    Usr2,
    #[serde(rename = "SIGWINCH", alias = "WINCH")]
    Winch,
}

impl StopSignal {
    /// Returns its number on Linux.
    pub fn number(self) -> i32 {
        match self {
            StopSignal::Hup => 1,
            StopSignal::Int => 2,
            StopSignal::Quit => 3,
            StopSignal::Usr1 => 10,
            StopSignal::Usr2 => 12,
            StopSignal::Term => 15,
            StopSignal::Winch => 28,
        }
    }
}

impl fmt::Display for StopSignal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SIG{}", format!("{self:?}").to_uppercase())
    }
}

/// The value of a variable.
#[derive(Clone, Debug, PartialEq, Deserialize)]
#[serde(try_from = "Value")]
pub struct Scalar(pub Value);

impl TryFrom<Value> for Scalar {
    type Error = &'static str;

    fn try_from(value: Value) -> Result<Scalar, &'static str> {
        match value {
            Value::String(_) | Value::Number(_) | Value::Bool(_) => Ok(Scalar(value)),
            Value::Null | Value::Array(_) | Value::Object(_) => Err("write a text, a number, true or false"),
        }
    }
}

/// Writes the text that a program gets.
impl fmt::Display for Scalar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Value::String(text) => f.write_str(text),
            other => other.fmt(f),
        }
    }
}

impl JsonSchema for Scalar {
    fn schema_name() -> Cow<'static, str> {
        "Scalar".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({ "type": ["string", "number", "boolean"] })
    }
}

/// A regular expression for a part of a line.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(try_from = "String")]
pub struct Pattern(#[schemars(with = "String")] pub Regex);

impl TryFrom<String> for Pattern {
    type Error = String;

    fn try_from(text: String) -> Result<Pattern, String> {
        if needs_line_break(&text) {
            return Err("a pattern sees one line at a time, so a line break never matches; write $ for the end of a line".to_owned());
        }
        Pattern::compile(&text).map(Pattern)
    }
}

impl Pattern {
    pub(super) fn compile(text: &str) -> Result<Regex, String> {
        if text.contains('\u{8}') {
            return Err(
                "in double quotes, TOML turns \\b into a backspace; write the pattern in single quotes"
                    .to_owned(),
            );
        }
        match Regex::new(text) {
            Ok(regex) if regex.is_match("") => {
                Err("this pattern needs no text to match; write a part of the line".to_owned())
            }
            Ok(regex) => Ok(regex),
            Err(error) => Err(format!(
                "this is not a regular expression: {error}. For a character such as ( or [, write \\( or \\[ within single quotes"
            )),
        }
    }
}

/// Returns whether a pattern certainly needs a line break. One with alternatives, groups or classes may not.
fn needs_line_break(pattern: &str) -> bool {
    let pattern = pattern.replace(r"\\", "_").replace(r"\n", "\n");
    !pattern.contains(['|', '(', '['])
        && pattern.split('\n').skip(1).any(|rest| !rest.starts_with(['?', '*', '{']))
}

/// Returns the schema of a table whose values are a `T`, or only its command.
pub(super) fn commands_or<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    let entry = json_schema!({ "anyOf": [{ "type": "string" }, generator.subschema_for::<T>()] });
    json_schema!({ "type": "object", "additionalProperties": entry })
}
