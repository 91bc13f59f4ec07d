//! The short form of a protocol with settings on the command line: `gossip:fanout=3,anti_entropy=1s`.
//!
//! This module converts it to the JSON of scenarios. It does not know which protocols and settings exist.

use serde_json::{Map, Value};

/// A protocol with its settings.
#[derive(Debug)]
pub(crate) struct ShortForm<'a> {
    pub(crate) name: &'a str,
    pub(crate) settings: Map<String, Value>,
}

impl<'a> ShortForm<'a> {
    /// Parses `NAME` or `NAME:KEY=VALUE,...`. A value that is not valid JSON is taken as a string.
    pub(crate) fn parse(text: &'a str) -> Result<Self, String> {
        let (name, list) = text.split_once(':').unwrap_or((text, ""));
        let mut settings = Map::new();
        for setting in split_at_commas(list).filter(|setting| !setting.is_empty()) {
            let Some((key, value)) = setting.split_once('=').filter(|(key, _)| !key.is_empty()) else {
                return Err(format!("{text}: write settings such as {name}:fanout=4,anti_entropy=1s"));
            };
            settings.insert(key.to_owned(), serde_json::from_str(value).unwrap_or_else(|_| value.into()));
        }
        Ok(ShortForm { name, settings })
    }

    /// Returns the value for the key `protocol` of a scenario.
    pub(crate) fn to_json(&self) -> String {
        serde_json::json!({ self.name: self.settings }).to_string()
    }
}

/// Converts a protocol in short form to JSON. Text that does not begin with a letter is returned unchanged.
pub(crate) fn expand(text: &str) -> Result<String, String> {
    let is_short_form = text.starts_with(char::is_alphabetic);
    Ok(if is_short_form { ShortForm::parse(text)?.to_json() } else { text.to_owned() })
}

/// Converts each protocol in a comma-separated list to JSON.
/// `gossip:fanout=3,anti_entropy=1s,flood` has two: gossip and flood.
pub(super) fn expand_list(text: &str) -> Result<String, String> {
    let mut protocols: Vec<String> = Vec::new();
    for item in split_at_commas(text) {
        let is_setting = item.split_once('=').is_some_and(|(key, _)| !key.contains(':'));
        match protocols.last_mut() {
            Some(last) if is_setting && last.contains(':') => last.extend([",", item]),
            Some(_) | None => protocols.push(item.to_owned()),
        }
    }

    let expanded: Result<Vec<_>, _> = protocols.iter().map(|protocol| expand(protocol)).collect();
    Ok(expanded?.join(","))
}

/// Splits a text at the commas that are outside of JSON strings, lists and objects.
fn split_at_commas(text: &str) -> impl Iterator<Item = &str> {
    let mut depth = 0_usize;
    let mut is_quoted = false;
    let mut is_escaped = false;
    let is_separator = move |c: char| {
        match c {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = is_quoted,
            '"' => is_quoted = !is_quoted,
            '[' | '{' if !is_quoted => depth += 1,
            ']' | '}' if !is_quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
        c == ',' && depth == 0 && !is_quoted
    };

    text.split(is_separator).map(str::trim)
}
