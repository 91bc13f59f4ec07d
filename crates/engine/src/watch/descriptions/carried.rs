//! What the wrappers of `library` carry: the content of a frame, and the text of a packet or an `Opaque`.
//! The envelopes of async nodes count as frames.
//!
//! This module reads JSON bodies, so it serves stored traces, too.

use std::borrow::Cow;

use rumormill_node::node::streams::STREAM_PREFIX;
use serde::Deserialize;
use serde_json::Value as Json;
use serde_json::value::RawValue;

use super::Fields;
use crate::base::hash::{IndexSet, hash_of};
use crate::base::text::printable;

/// A longer list is shown by its ends.
const MAX_LIST_ITEMS: usize = 6;
const MAX_DEPTH: usize = 8;
/// A shorter list of numbers is never taken for bytes.
const MIN_BYTES: usize = 32;

/// A payload in the words of its sender. It is safe to print.
pub struct CarriedText {
    pub head: String,
    /// The fields, each with its name, such as "term 3".
    pub fields: Vec<String>,
}

/// The part that a message of an async node has in a call, with the id of that call.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Rpc {
    Send,
    Call(u64),
    Reply(u64),
}

/// The body in which `rumormill-tokio` sends a message.
#[derive(Deserialize)]
pub struct AsyncEnvelope<'a> {
    #[serde(rename = "type")]
    tag: &'a str,
    #[serde(rename = "async")]
    pub rpc: Rpc,
    content: &'a RawValue,
}

impl AsyncEnvelope<'_> {
    /// Returns `None` for any other body.
    pub fn parse(body: &str) -> Option<AsyncEnvelope<'_>> {
        if body.contains("\"async\"") { serde_json::from_str(body).ok() } else { None }
    }

    /// Returns whether the message only acknowledges the bytes of streams, or asks for more.
    /// Only the traces of version 0.1.8 have streams in such envelopes.
    pub fn is_flow_control(&self) -> bool {
        matches!(self.tag, "stream:ack" | "stream:window")
    }

    /// Returns the body that a handler would have sent. Content without named fields becomes a `value`.
    fn to_plain_body(&self) -> String {
        let content = self.content.get();
        let tag = Json::from(self.tag).to_string();
        let variant: Fields<'_> = serde_json::from_str(content).unwrap_or_default();
        let fields = variant.get(self.tag).map(|fields| fields.get());

        let flat = flatten_variant(content);
        if let Some(segment) = flat.as_deref().and_then(read_frame) {
            segment
        } else if let Some(flat) = flat
            && fields.is_some()
        {
            flat
        } else if content == tag {
            format!(r#"{{"type": {tag}}}"#)
        } else {
            format!(r#"{{"type": {tag}, "value": {}}}"#, fields.unwrap_or(content))
        }
    }
}

/// The ports of a segment of a byte stream, from the header that `Segment` writes.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct StreamPorts {
    pub source_port: u64,
    pub port: u64,
}

impl StreamPorts {
    /// Returns `None` unless the body is a segment that a task can notice.
    pub fn parse(fields: &Fields<'_>) -> Option<StreamPorts> {
        let name = string_field(fields, "type")?;
        if !matches!(name.strip_prefix(STREAM_PREFIX)?, "connect" | "data" | "end" | "reset") {
            return None;
        }

        let header = string_field(fields, "packet_header")?;
        let mut numbers = header.split(' ').map_while(|word| word.parse().ok());
        Some(StreamPorts { source_port: numbers.next()?, port: numbers.next()? })
    }

    /// Like [`parse`](StreamPorts::parse), but passes over most other bodies without parsing them.
    pub fn from_body(body: &str) -> Option<StreamPorts> {
        if body.contains(STREAM_PREFIX) {
            StreamPorts::parse(&serde_json::from_str(body).ok()?)
        } else {
            None
        }
    }
}

/// Removes the framing from the JSON body of a message of an async node or of a simulated connection.
/// A frame with `content` is replaced by that content. A frame without content loses only its field `ends`,
/// which identifies the connection. A body that is not a frame is returned unchanged.
pub fn strip_frame(body: &str) -> Cow<'_, str> {
    if let Some(envelope) = AsyncEnvelope::parse(body) {
        return Cow::Owned(envelope.to_plain_body());
    }

    // The substring test is only a fast filter that avoids parsing most bodies.
    if body.contains("\"ends\"")
        && let Some(stripped) = read_frame(body)
    {
        return Cow::Owned(stripped);
    }
    Cow::Borrowed(body)
}

/// Returns the `content` of a frame, or else the frame without its field `ends`.
/// Returns `None` if `body` is not a frame, which is an object whose `ends` has just a sender and a receiver.
fn read_frame(body: &str) -> Option<String> {
    let mut frame: Fields<'_> = serde_json::from_str(body).ok()?;
    let ends: Fields<'_> = serde_json::from_str(frame.shift_remove("ends")?.get()).ok()?;
    if !ends.keys().eq(["sender", "receiver"]) {
        return None;
    }
    match frame.get("content") {
        Some(content) => Some(flatten_variant(content.get()).unwrap_or_else(|| content.get().to_owned())),
        None => serde_json::to_string(&frame).ok(),
    }
}

/// Turns `{"tell": {"value": 1}}` into `{"type": "tell", "value": 1}`.
/// Returns `None` unless `json` is an object with one key whose value is an object, too.
fn flatten_variant(json: &str) -> Option<String> {
    let variant: Fields<'_> = serde_json::from_str(json).ok()?;
    if variant.len() != 1 {
        return None;
    }
    let (name, content) = variant.first()?;
    let name = serde_json::value::to_raw_value(name).ok()?;
    let mut fields = Fields::from_iter([("type".to_owned(), &*name)]);
    fields.extend(serde_json::from_str::<Fields<'_>>(content.get()).ok()?);
    serde_json::to_string(&fields).ok()
}

/// Returns the text that a payload carries about itself, or `None` if it has none.
/// `fields` is the payload's JSON body. An `Opaque` has the `Debug` text of its content in `rust_debug`. A
/// `Packet` may have a `text`, which is followed by its `values` if there are any.
pub fn read_text(fields: &Fields<'_>) -> Option<CarriedText> {
    if let Some(debug) = string_field(fields, "rust_debug") {
        let debug = printable(&debug);
        return Some(match DebugGroup::parse(&debug) {
            Some(group) => group.to_carried_text(),
            None => CarriedText { head: debug, fields: Vec::new() },
        });
    }

    if !fields.contains_key("bytes") || string_field(fields, "type")? != "packet" {
        return None;
    }

    let head = printable(&string_field(fields, "text")?);
    let mut text = CarriedText { head, fields: Vec::new() };
    if let Some(values) = fields.get("values")
        && values.get() != "[]"
    {
        text.fields.push(format!("values {}", shorten(&printable(values.get()), "", 0)));
    }
    Some(text)
}

fn string_field(fields: &Fields<'_>, key: &str) -> Option<String> {
    serde_json::from_str(fields.get(key)?.get()).ok()
}

/// Replaces the `Debug` texts in a state, such as that of an `Opaque`, with JSON of the same structure.
/// Any string that ends with a bracket is tried as such a text. Lists that look like tuples become objects.
pub fn expand_debug_texts(state: Json) -> Json {
    match state {
        // Such a string does not count as a whole state, so depth 1 keeps the name before its braces.
        Json::String(text) if text.ends_with(['}', ')', ']']) => parse_debug(&text, "", 1),
        Json::Array(items) => to_list_or_tuple(items.into_iter().map(expand_debug_texts).collect()),
        Json::Object(fields) => {
            // An `Opaque` is a variant with this one field.
            if fields.len() == 1
                && let Some(text) = fields.values().find_map(|variant| variant.get("rust_debug")?.as_str())
            {
                return parse_debug(text, "", 0);
            }
            fields.into_iter().map(|(key, value)| (key, expand_debug_texts(value))).collect()
        }
        Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_) => state,
    }
}

/// Converts a `Debug` text to JSON. `key` is the name of the field that holds the text, or "".
/// `depth` is 0 for a whole state. A text without brackets, or one at `MAX_DEPTH`, is not split any further.
fn parse_debug(text: &str, key: &str, depth: usize) -> Json {
    let group = if depth < MAX_DEPTH { DebugGroup::parse(text) } else { None };
    let Some(group) = group else {
        return match text {
            "None" => Json::Null,
            _ => serde_json::from_str(text).unwrap_or_else(|_| Json::from(text)),
        };
    };

    let content = group.content_to_json(key, depth + 1);

    // The name before the brackets may be that of an enum variant, so `Leader(3)` becomes `{"Leader": 3}`.
    // The name is dropped if it says nothing: the type of the whole state, `Some`, or `Term` in the field
    // `term`.
    let is_whole_state = depth == 0 && group.brackets[0] == '{';
    if is_whole_state || ["", "Some"].contains(&group.name) || group.repeats(key) {
        content
    } else {
        Json::from_iter([(group.name, content)])
    }
}

/// Describes a list that looks like encoded data by its size and a short hash, as in "57 bytes #0x04a2".
/// An item is `None` if it is no byte. Sets have no equal items, and the counters of a vector lie close
/// together, so neither is taken for data.
pub fn describe_bytes(items: impl Iterator<Item = Option<u8>>) -> Option<String> {
    let bytes: Vec<u8> = items.collect::<Option<_>>()?;
    let distinct: IndexSet<&u8> = bytes.iter().collect();
    let spread = bytes.iter().max()? - bytes.iter().min()?;
    if bytes.len() < MIN_BYTES || distinct.len() == bytes.len() || bytes.is_sorted() || spread < u8::MAX / 4 {
        return None;
    }
    Some(format!("{} bytes #{:#06x}", bytes.len(), hash_of(&bytes) as u16))
}

/// Returns the items as a JSON list, or as an object with the keys `#0`, `#1` and so on if they look like a
/// tuple: a few items that include both a number and a list, as in `(term, log)`. Bytes become one string.
fn to_list_or_tuple(items: Vec<Json>) -> Json {
    if let Some(bytes) = describe_bytes(items.iter().map(|item| item.as_u64()?.try_into().ok())) {
        return Json::from(bytes);
    }

    let is_tuple = items.len() <= MAX_LIST_ITEMS
        && items.iter().any(Json::is_number)
        && items.iter().any(Json::is_array);
    if !is_tuple {
        return Json::Array(items);
    }
    items.into_iter().enumerate().map(|(index, item)| (format!("#{index}"), item)).collect()
}

/// Splits `key: value` at the first ": " outside of brackets and strings. Returns `None` if there is none.
fn split_field(item: &str) -> Option<(&str, &str)> {
    let mut colons = item.match_indices(": ").map(|(offset, _)| offset);
    // `split_items` succeeds only if all brackets and strings before the colon are closed.
    let offset = colons.find(|offset| split_items(&item[..*offset]).is_some())?;
    Some((&item[..offset], &item[offset + 2..]))
}

/// A `Debug` text of the form `Name { a: 1 }`, `Name(1, 2)` or `[1, 2]`.
struct DebugGroup<'a> {
    name: &'a str,
    brackets: [char; 2],
    items: Vec<&'a str>,
}

impl<'a> DebugGroup<'a> {
    fn parse(text: &'a str) -> Option<DebugGroup<'a>> {
        let (name, rest) = split_name(text);
        let rest = rest.trim();
        let brackets = match rest.chars().next()? {
            '{' => ['{', '}'],
            '(' => ['(', ')'],
            '[' => ['[', ']'],
            _ => return None,
        };
        let items = split_items(rest[1..].strip_suffix(brackets[1])?)?;
        Some(DebugGroup { name, brackets, items })
    }

    /// Converts the items between the brackets to JSON, without the group's name.
    /// `{a: 1}` becomes an object, `(x)` becomes x itself, and anything else a list or a tuple.
    /// `key` is the name of the field that holds the group, and `depth` is the nesting depth of the items.
    fn content_to_json(&self, key: &str, depth: usize) -> Json {
        let [open, _] = self.brackets;
        if open == '{' {
            // `{}` may be a map or a set, so it becomes neither an object nor a list.
            if self.items.is_empty() {
                return Json::Null;
            }

            let fields: Option<Vec<_>> = self.items.iter().map(|item| split_field(item)).collect();
            if let Some(fields) = fields {
                return fields
                    .into_iter()
                    .map(|(key, value)| (key.trim_matches('"'), parse_debug(value, key, depth)))
                    .collect();
            }
        }

        match self.items[..] {
            [only] if open == '(' => parse_debug(only, key, depth),
            _ => to_list_or_tuple(self.items.iter().map(|item| parse_debug(item, key, depth)).collect()),
        }
    }

    /// Returns whether the group's name ends with the last word of the field name `key`, as in `current_term:
    /// Term(7)`.
    fn repeats(&self, key: &str) -> bool {
        let last_word = key.rsplit('_').next().unwrap_or_default();
        !last_word.is_empty() && self.name.to_lowercase().ends_with(last_word)
    }

    /// Splits a message into a head and fields: `Vote { term: 3 }` has the head "Vote" and the field "term
    /// 3".
    /// A tuple has no name, so its first item supplies the head and the first fields. Its other items are
    /// appended as fields, unless they are empty or `None`.
    fn to_carried_text(&self) -> CarriedText {
        let is_tuple = self.name.is_empty() && self.brackets[0] == '(';
        if !is_tuple || self.items.is_empty() {
            return CarriedText { head: self.name.to_owned(), fields: self.to_texts(0) };
        }

        let first = self.items[0];
        let mut text = match DebugGroup::parse(first).filter(|group| !group.name.is_empty()) {
            Some(group) => group.to_carried_text(),
            None => CarriedText { head: shorten(first, "", 1), fields: Vec::new() },
        };

        let others = self.items[1..].iter().filter(|item| !["{}", "[]", "None"].contains(item));
        text.fields.extend(others.map(|item| shorten(item, "", 1)));
        text
    }

    /// Returns a short text for each item, except for fields whose value is `None`.
    /// A long list is reduced to its first item, a count such as "5 more", and its last two items.
    fn to_texts(&self, depth: usize) -> Vec<String> {
        if let Some(bytes) = describe_bytes(self.items.iter().map(|item| item.parse().ok())) {
            return vec![bytes];
        }

        let is_long_list = self.brackets[0] == '[' && self.items.len() > MAX_LIST_ITEMS;
        if is_long_list && let [first, middle @ .., before_last, last] = self.items.as_slice() {
            let others = format!("{} more", middle.len());
            let shown = [*first, &others, before_last, last];
            return shown.iter().filter_map(|item| item_to_text(item, depth + 1)).collect();
        }
        self.items.iter().filter_map(|item| item_to_text(item, depth + 1)).collect()
    }
}

/// Turns `term: Term(3)` into "term 3", and shortens an item without a key. Returns `None` for `key: None`.
fn item_to_text(item: &str, depth: usize) -> Option<String> {
    let (key, rest) = split_name(item);
    let value = if key.starts_with(char::is_alphabetic) { rest.strip_prefix(": ") } else { None };
    match value {
        Some("None") => None,
        Some(value) => Some(format!("{key} {}", shorten(value, key, depth))),
        None => Some(shorten(item, "", depth)),
    }
}

/// Shortens `value`, the `Debug` text of the field `key`, by removing `Some` and names that repeat the key.
/// For the key "term", `Some(Term(3))` becomes "3". A text at `MAX_DEPTH` is returned unchanged.
fn shorten(value: &str, key: &str, depth: usize) -> String {
    if depth >= MAX_DEPTH {
        return value.to_owned();
    }
    let Some(group) = DebugGroup::parse(value) else { return value.to_owned() };
    if let ("Some", [content]) = (group.name, group.items.as_slice()) {
        return shorten(content, key, depth + 1);
    }

    let [open, close] = group.brackets;
    let content = group.to_texts(depth).join(", ");
    if !group.repeats(key) {
        format!("{}{open}{content}{close}", group.name)
    } else if open == '(' && group.items.len() == 1 {
        content
    } else {
        format!("{open}{content}{close}")
    }
}

/// Splits a text after its leading identifier, which may be empty.
fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len()))
}

/// Splits a text at the commas outside of brackets and strings, and leaves out empty items.
/// Returns `None` if the brackets are unbalanced or a string is not closed.
fn split_items(text: &str) -> Option<Vec<&str>> {
    let mut items = Vec::new();
    let mut start = 0;
    let mut depth = 0_usize;
    let mut is_in_string = false;
    let mut characters = text.char_indices();
    while let Some((index, character)) = characters.next() {
        match character {
            '\\' => _ = characters.next(),
            '"' => is_in_string = !is_in_string,
            _ if is_in_string => {}
            '{' | '(' | '[' => depth += 1,
            '}' | ')' | ']' => depth = depth.checked_sub(1)?,
            ',' if depth == 0 => {
                items.push(text[start..index].trim());
                start = index + 1;
            }
            _ => {}
        }
    }

    items.push(text[start..].trim());
    items.retain(|item| !item.is_empty());
    if depth == 0 && !is_in_string { Some(items) } else { None }
}

#[cfg(test)]
mod tests {
    use std::fmt;

    use rumormill_node::library::{Frame, Opaque, Packet};
    use serde_json::json;

    use crate::watch::descriptions::describe_payload;

    #[derive(Clone)]
    struct Verbatim(&'static str);

    impl fmt::Debug for Verbatim {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str(self.0)
        }
    }

    #[test]
    fn a_debug_text_loses_only_what_says_nothing() {
        for (debug, shown) in [
            ("Stop", "Stop"),
            (
                "Vote { term: Term(7), last_position: LogPosition { index: 6 } }",
                "Vote term 7, last_position {index 6}",
            ),
            ("Paxos(Message { msg: Accept { n: Some(2), stop: None } })", "Paxos Message{msg Accept{n 2}}"),
            ("Data { bytes: [1, 2, 3, 4, 5, 6, 7, 8] }", "Data bytes [1, 5 more, 7, 8]"),
            (r#"Say { text: "a, \"b\": (", to: None }"#, r#"Say text "a, \"b\": (""#),
            ("(Vote { term: 7 }, {}, [4])", "Vote term 7, [4]"),
            ("(Append, to: 2 term: 1)", "Append to: 2 term: 1"),
            ("Odd(1) and (2)", "Odd(1) and (2)"),
        ] {
            assert_eq!(describe_payload(&Opaque(Verbatim(debug)), 80), shown);
        }
    }

    #[test]
    fn a_frame_is_described_by_what_it_carries() {
        let ends = json!({ "sender": 81_234_567, "receiver": 99_876_543 });
        let describe = |frame| describe_payload(&serde_json::from_value::<Frame<Packet>>(frame).unwrap(), 80);
        let content = Packet::new([7; 80]).with_text("AcceptSync from index 7").with_values([4.into()]);
        let content: serde_json::Value = serde_json::to_string(&content).unwrap().parse().unwrap();

        let data = json!({ "data": { "ends": ends, "number": 0, "content": content } });
        assert_eq!(describe(data), "AcceptSync from index 7 values [4]");
        assert_eq!(describe(json!({ "ack": { "ends": ends, "received": 3 } })), "ack 3");
    }
}
