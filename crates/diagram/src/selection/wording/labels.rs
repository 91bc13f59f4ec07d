//! The text of a message, a request or a response: its type and its fields, without what only serves to
//! deliver it.
//!
//! This module knows no protocol.
//! It reads JSON bodies, and the packets of simulated sockets with text, JSON or binary data.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::{format_count, printable, truncate_chars};
use rumormill_engine::watch::descriptions::Fields;
pub use rumormill_engine::watch::descriptions::carried::{
    AsyncEnvelope, CarriedText, StreamPorts, describe_bytes, read_text, strip_frame,
};
use rumormill_node::node::streams::STREAM_PREFIX;
use serde_json::value::RawValue;

use super::event_kind::{TYPE_KEYS, words};

mod own_bytes;

use own_bytes::{is_of_rust_code, label_own_bytes};

/// Keys that match a reply with its request.
pub(crate) const ENVELOPE_KEYS: [&str; 2] = ["msg_id", "in_reply_to"];
/// Keys that repeat what the arrow shows, if they hold the name of a node.
const ADDRESS_KEYS: [&str; 6] = ["src", "from", "sender", "dest", "dst", "to"];
/// Keys whose name says nothing if a body has no other field, as in "broadcast 3".
/// Their value is shown even if it is null.
const CONTENT_KEYS: [&str; 9] =
    ["value", "message", "messages", "echo", "delta", "element", "txn", "update", "state"];
/// A longer list is shown by its ends and the followed values in it.
const MAX_LIST_ITEMS: usize = 6;
/// Of a list of objects that is longer than this, in bytes of JSON, only one is shown.
const MAX_RECORDS_BYTES: usize = 100;
/// Of a packet with more JSON documents than this, only one is shown.
const MAX_DOCUMENTS: usize = 3;
const MAX_STRING_CHARS: usize = 60;
const MAX_FIELD_CHARS: usize = 300;
const MAX_FIELDS: usize = 24;
const MAX_DEPTH: usize = 8;
/// Binary data after the last word is shown in hexadecimal, if it has at most this many bytes.
/// Each word lowers the limit.
const MAX_HEX_BYTES: usize = 24;
/// Random bytes rarely have this many letters of the same case in a row.
const MIN_WORD_BYTES: usize = 5;

/// The text of a row. It is safe to print.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Label {
    /// The type of a message, or a whole text that has no fields.
    pub head: String,
    /// The fields, each with its name, such as "term 3".
    pub fields: Vec<String>,
}

impl Label {
    pub fn plain(head: impl Into<String>) -> Label {
        Label { head: head.into(), fields: Vec::new() }
    }
}

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let space = if self.head.is_empty() || self.fields.is_empty() { "" } else { " " };
        write!(f, "{}{space}{}", self.head, self.fields.join(", "))
    }
}

/// How much a label says about the data behind it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// Text or JSON. The label of long data shows only a part.
    Readable,
    /// Bytes in an unknown encoding, with some strings. They are the second field of the label.
    Words,
    /// Bytes in an unknown encoding, whose numbers mean nothing.
    Opaque,
    /// Such bytes from a host or an async node. They are its own data, so they are shown all the same.
    StreamBytes,
    /// A packet that opens a TCP connection. It matters only if it is dropped.
    TcpOpen,
    /// A packet that accepts, acknowledges, probes or closes a TCP connection.
    TcpControl,
}

/// Makes labels. Long lists keep the followed values, which are given as they appear in labels.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Labeller<'a> {
    pub(crate) followed: &'a [String],
}

/// Returns the label of a message whose sender has given it a text.
fn label_carried(fields: &Fields<'_>) -> Option<Label> {
    let CarriedText { head, fields } = read_text(fields)?;
    let fields = fields.iter().map(|text| truncate_field(text)).collect();
    Some(Label { head: truncate_field(&head), fields })
}

impl Labeller<'_> {
    /// Returns the label of a JSON body, and how much that label says about the data.
    /// A body may be a packet, a message with a text from its sender, an HTTP message, or any other JSON.
    pub(crate) fn label(self, body: &str) -> (Label, Content) {
        if AsyncEnvelope::parse(body).is_some_and(|envelope| envelope.is_flow_control()) {
            return (Label::plain("stream ack"), Content::TcpControl);
        }

        let body = &*strip_frame(body);
        match serde_json::from_str::<Fields<'_>>(body) {
            Ok(fields) if fields.contains_key("packet_header") => self.label_packet(&fields),
            Ok(fields) => {
                let label = label_carried(&fields).or_else(|| label_http(&fields));
                (label.unwrap_or_else(|| self.label_object(&fields, 0)), Content::Readable)
            }
            Err(_) => (Label::plain(self.field(body, 0)), Content::Readable),
        }
    }

    /// Labels a JSON object: its type becomes the head, and its other data become fields such as "term 3".
    /// `depth` is 0 for a whole message, and grows with each level of nesting.
    fn label_object(self, fields: &Fields<'_>, depth: usize) -> Label {
        // In nested objects, only the first key, "type", counts. Keys such as "op" and "t" are usually data.
        let type_keys = if depth == 0 { &TYPE_KEYS[..] } else { &TYPE_KEYS[..1] };
        let tag = type_keys.iter().find_map(|key| Some((*key, as_string(fields.get(*key)?.get())?)));
        let tag_key = tag.as_ref().map(|(key, _)| *key);
        let shown: Vec<_> = fields
            .iter()
            .filter(|(key, value)| tag_key != Some(key.as_str()) && is_data_field(key, value.get(), depth))
            .collect();

        let mut texts = Vec::new();
        for (key, value) in shown.iter().take(MAX_FIELDS) {
            let value = self.field(value.get(), depth + 1);
            // A sole field with a generic name is shown without that name, as in "broadcast 3".
            if tag.is_some() && shown.len() == 1 && CONTENT_KEYS.contains(&key.as_str()) {
                texts.push(value);
            } else if needs_quotes(key) {
                texts.push(format!("\"{}\": {value}", short_text(key)));
            } else {
                texts.push(format!("{} {value}", short_text(key)));
            }
        }

        if shown.len() > MAX_FIELDS {
            texts.push(format!("{} more", shown.len() - MAX_FIELDS));
        }

        Label { head: tag.map_or_default(|(_, tag)| short_text(&tag)), fields: texts }
    }

    /// Returns a JSON value as it appears in labels. `depth` is its level of nesting in the message.
    pub(crate) fn field(self, json: &str, depth: usize) -> String {
        let json = json.trim();
        let text = if depth > MAX_DEPTH {
            "..".to_owned()
        } else if let Ok(fields) = serde_json::from_str::<Fields<'_>>(json) {
            // An object that is shown as a value is never read as a whole message, which has depth 0.
            format!("{{{}}}", self.label_object(&fields, depth.max(1)))
        } else if let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(json) {
            self.list(&items, depth)
        } else if let Some(text) = as_string(json) {
            show_string(&text)
        } else {
            show_scalar(json)
        };

        truncate_field(&text)
    }

    /// Shows a list of records, such as the entries of a log, by one of them: `[5 more, {term 1}, 4 more]`.
    /// It is the last record that has the followed values, or else the last one. `items` must not be empty.
    fn records(self, items: &[&RawValue], depth: usize) -> String {
        let index = self.find_followed(items).unwrap_or(items.len() - 1);
        let later_count = items.len() - index - 1;

        let mut parts = Vec::new();
        if index > 0 {
            parts.push(format!("{index} more"));
        }
        parts.push(self.field(items[index].get(), depth + 1));
        if later_count > 0 {
            parts.push(format!("{later_count} more"));
        }
        format!("[{}]", parts.join(", "))
    }

    /// Returns the index of the last item with the most followed words. It needs two, unless there is only
    /// one.
    fn find_followed(self, items: &[&RawValue]) -> Option<usize> {
        let counts = items.iter().map(|item| {
            let found: Vec<&str> =
                words(item.get()).filter(|word| self.followed.iter().any(|value| value == word)).collect();
            let distinct_count = self.followed.iter().filter(|value| found.contains(&value.as_str())).count();
            (distinct_count, found.len())
        });
        let ((count, _), index) = counts.zip(0..).max()?;
        if count >= self.followed.len().clamp(1, 2) { Some(index) } else { None }
    }

    /// Shows a JSON list. A long one keeps its first item, its last two, and a few with a followed value.
    /// For example, `[0, .., 40, .., 498, 499]`. A long list of objects is shown by one record instead.
    fn list(self, items: &[&RawValue], depth: usize) -> String {
        if let Some(bytes) = describe_bytes(items.iter().map(|item| item.get().parse().ok())) {
            return format!("[{bytes}]");
        }

        let length: usize = items.iter().map(|item| item.get().len()).sum();
        if items.len() > 1 && length > MAX_RECORDS_BYTES && items[0].get().starts_with('{') {
            return self.records(items, depth);
        }

        let mut texts = Vec::new();
        let mut has_gap = false;
        for (index, item) in items.iter().enumerate() {
            let is_always_shown = items.len() <= MAX_LIST_ITEMS || index == 0 || index + 2 >= items.len();
            let text = if is_always_shown {
                Some(self.field(item.get(), depth + 1))
            } else if texts.len() < MAX_LIST_ITEMS {
                self.followed_field(item.get(), depth + 1)
            } else {
                None
            };

            let Some(text) = text else {
                has_gap = true;
                continue;
            };
            if has_gap {
                texts.push("..".to_owned());
                has_gap = false;
            }
            texts.push(text);
        }

        format!("[{}]", texts.join(", "))
    }

    /// Returns a JSON value as it appears in labels, if a followed value is among the words of that text.
    fn followed_field(self, json: &str, depth: usize) -> Option<String> {
        // This is only a fast filter: searching the JSON costs much less than labelling it.
        if !self.followed.iter().any(|value| json.contains(value.as_str())) {
            return None;
        }

        let text = self.field(json, depth);
        let is_followed = words(&text).any(|word| self.followed.iter().any(|value| value == word));
        if is_followed { Some(text) } else { None }
    }

    /// Labels a packet of a simulated socket, and says how readable its data is.
    /// The packet has a type such as "tcp:2379" or "stream:data". Its data is under "text" or "base64", and
    /// binary data that could be decoded is also under "content".
    fn label_packet(self, packet: &Fields<'_>) -> (Label, Content) {
        let name =
            short_text(string_field(packet, "type").unwrap_or_default().trim_start_matches(STREAM_PREFIX));
        match name.split(':').next().unwrap_or_default() {
            "tcp" | "udp" | "data" => {}
            "connect" => {
                let port = StreamPorts::parse(packet).map(|ports| format!("port {}", ports.port));
                return (Label { head: name, fields: port.into_iter().collect() }, Content::Readable);
            }
            "end" | "reset" => return (Label::plain(format!("{name} of stream")), Content::Readable),
            "tcp_open" => return (Label::plain(name), Content::TcpOpen),
            "tcp_reset" | "udp_refused" => return (Label::plain(name), Content::Opaque),
            _ => return (Label::plain(name), Content::TcpControl),
        }

        if let Some(text) = string_field(packet, "text") {
            let label = self.label_text(&text);
            // A head without letters, such as "[1]", is no type, so the type of the packet takes its place.
            // An empty head stays: the label then consists of fields.
            let is_usable = label.head.is_empty() || label.head.contains(char::is_alphabetic);
            let label = if is_usable { label } else { Label { head: name, fields: vec![label.to_string()] } };
            return (label, Content::Readable);
        }

        let base64 = string_field(packet, "base64").unwrap_or_default();
        let data = STANDARD.decode(base64).unwrap_or_default();
        match packet.get("content") {
            Some(content) => (self.label_decoded(name, &data, content.get()), Content::Readable),
            None if is_of_rust_code(packet) => label_own_bytes(name, &data),
            None => label_binary(name, &data),
        }
    }

    /// Labels the binary `data` of a packet that was decoded as the JSON `content`.
    fn label_decoded(self, name: String, data: &[u8], content: &str) -> Label {
        const MAX_PREFIX_BYTES: usize = 16;

        // If the data is JSON behind a length prefix, prefer it: it has the keys in the program's order.
        if let Some(start) = data.iter().take(MAX_PREFIX_BYTES).position(|byte| *byte == b'{')
            && let Some(label) = self.label_documents(&data[start..])
        {
            return label;
        }

        match self.label_documents(content.as_bytes()) {
            Some(label) => label,
            None => Label { head: name, fields: vec![self.field(content, 0)] },
        }
    }

    /// Labels the JSON objects and lists at the start of `data`. Returns `None` if it can label none.
    /// A few documents are joined, as in "ack, then bye". Of many, the label shows only one: the last with
    /// the followed values, or else the first.
    fn label_documents(self, data: &[u8]) -> Option<Label> {
        let stream = serde_json::Deserializer::from_slice(data).into_iter::<&RawValue>();
        let mut documents: Vec<&RawValue> =
            stream.map_while(Result::ok).take_while(|json| json.get().starts_with(['{', '['])).collect();
        // A single list of objects counts as a batch of documents.
        if let [only] = documents[..]
            && let Ok(items) = serde_json::from_str::<Vec<&RawValue>>(only.get())
            && items.iter().all(|item| item.get().starts_with('{'))
        {
            documents = items;
        }

        if documents.len() > MAX_DOCUMENTS {
            let index = self.find_followed(&documents).unwrap_or(0);
            let mut label = self.label_document(documents[index])?;
            label.fields.push(format!("part {} of {} in this packet", index + 1, documents.len()));
            return Some(label);
        }

        let mut labels = documents.into_iter().map_while(|document| self.label_document(document));
        let mut first = labels.next()?;
        first.fields.extend(labels.map(|label| format!("then {label}")));
        Some(first)
    }

    /// Labels one message: an object, or a list such as `["n1", "vote", 3]`.
    /// In a list, leading names of nodes are skipped, and the next item gives the type. A list without a type
    /// is shown whole if it has an object. Any other document gives `None`.
    fn label_document(self, document: &RawValue) -> Option<Label> {
        if let Ok(fields) = serde_json::from_str::<Fields<'_>>(document.get()) {
            // Some programs send whole lines of the Maelstrom protocol: "src", "dest", "body", perhaps "id".
            let is_line = fields.contains_key("src") && fields.len() <= 4;
            if is_line
                && let Some(body) = fields.get("body")
                && let Ok(body) = serde_json::from_str::<Fields<'_>>(body.get())
            {
                return Some(self.label_object(&body, 0));
            }
            return Some(self.label_object(&fields, 0));
        }

        let items: Vec<&RawValue> = serde_json::from_str(document.get()).ok()?;
        let addresses = items.iter().take_while(|item| is_node_name(item.get())).count();
        let (first, others) = items[addresses..].split_first()?;
        let mut label = match (as_string(first.get()), serde_json::from_str::<Fields<'_>>(first.get())) {
            (Some(tag), _) => Label::plain(short_text(&tag)),
            (None, Ok(fields)) => self.label_object(&fields, 0),
            (None, Err(_)) if items.iter().any(|item| item.get().starts_with('{')) => {
                return Some(Label { head: String::new(), fields: vec![self.field(document.get(), 0)] });
            }
            (None, Err(_)) => return None,
        };

        label.fields.extend(others.iter().take(MAX_FIELDS).map(|item| self.field(item.get(), 1)));
        if others.len() > MAX_FIELDS {
            label.fields.push(format!("{} more", others.len() - MAX_FIELDS));
        }
        Some(label)
    }

    /// Labels the text of a packet. Of an HTTP message, it shows the first line without the version, and the
    /// body.
    fn label_text(self, text: &str) -> Label {
        let first_line = text.lines().next().unwrap_or_default();
        if !first_line.contains("HTTP/1.") {
            return self.label_body(text);
        }

        let head: Vec<&str> = first_line.split(' ').filter(|word| !word.starts_with("HTTP/1.")).collect();
        let mut label = Label::plain(short_text(&head.join(" ")));
        let body = text.split_once("\r\n\r\n").map_or("", |(_, body)| body.trim());
        if !body.is_empty() && body != "{}" {
            label.fields.push(self.label_body(body).to_string());
        }
        label
    }

    /// Labels a text as JSON if it has that form, and otherwise as plain lines.
    fn label_body(self, text: &str) -> Label {
        // A length in digits may precede JSON.
        let json = text.trim_start_matches(|c: char| c.is_ascii_digit() || c.is_whitespace() || c == ':');
        if let Some(label) = self.label_documents(json.as_bytes()) {
            return label;
        }

        // A command of one word may precede JSON, too, as in `APPEND {"term": 2}`.
        if let Some(start) = text.find('{')
            && let command = text[..start].trim()
            && words(command).eq([command])
            && let Ok(fields) = serde_json::from_str::<Fields<'_>>(&text[start..])
        {
            let Label { head, fields } = self.label_object(&fields, 0);
            return Label { head: format!("{} {head}", short_text(command)).trim_end().to_owned(), fields };
        }

        label_lines(text)
    }
}

/// Labels plain text, without the length prefixes of RESP. Its first word is the head.
/// The lines of RESP are the words of one command, so they are joined by spaces; other lines by "; ".
fn label_lines(text: &str) -> Label {
    let separator = if text.lines().any(is_resp_length) { " " } else { "; " };
    let lines: Vec<&str> =
        text.lines().map(str::trim).filter(|line| !line.is_empty() && !is_resp_length(line)).collect();
    let text = printable(&truncate_field(&lines.join(separator).replace('\t', " ")));

    match text.split_once(' ') {
        Some((head, rest)) => Label { head: head.to_owned(), fields: vec![rest.to_owned()] },
        None if text.is_empty() => Label::plain("an empty line"),
        None => Label::plain(text),
    }
}

/// Returns whether a line has the length of an array or a string in RESP, such as "*2" or "$5".
fn is_resp_length(line: &str) -> bool {
    line.strip_prefix(['*', '$']).is_some_and(|length| length.parse::<i64>().is_ok())
}

/// Labels data in an unknown encoding by its size, the strings in it, and the bytes after them if they are
/// few.
fn label_binary(name: String, data: &[u8]) -> (Label, Content) {
    let mut fields = vec![format_count(data.len() as u64, "byte")];
    let (strings, tail) = printable_strings(data);
    if !strings.is_empty() {
        fields.push(format!("\"{}\"", truncate_field(&strings.join(" "))));
    }

    // Each string lowers the number of bytes that count as few.
    let max_hex_bytes = MAX_HEX_BYTES / (1 + strings.len());
    if (1..=max_hex_bytes).contains(&tail.len()) {
        fields.push(to_hex(tail));
    }

    let content = if strings.is_empty() { Content::Opaque } else { Content::Words };
    (Label { head: name, fields }, content)
}

fn to_hex(bytes: &[u8]) -> String {
    bytes.iter().fold("0x".to_owned(), |text, byte| text + &format!("{byte:02x}"))
}

/// Returns whether a field says more than the arrow of its message does.
/// That leaves out the sender and the receiver at the top level, the ids of the envelope, and null values
/// other than those under `CONTENT_KEYS`.
fn is_data_field(key: &str, json: &str, depth: usize) -> bool {
    let is_address = depth == 0 && ADDRESS_KEYS.contains(&key) && is_node_name(json);
    let is_empty = json == "null" && !CONTENT_KEYS.contains(&key);
    !is_address && !is_empty && !ENVELOPE_KEYS.contains(&key)
}

/// Returns whether a key would be misread without quotes. The key "0" would look like a number, for example.
fn needs_quotes(key: &str) -> bool {
    key.is_empty() || key.starts_with(|c: char| c.is_ascii_digit() || c == '-') || key.contains(' ')
}

/// Shortens a string, and quotes it unless it is one word that cannot be taken for another value.
fn show_string(text: &str) -> String {
    let is_word = text.starts_with(char::is_alphabetic)
        && text.chars().all(|c| c.is_alphanumeric() || "_-".contains(c))
        && !["true", "false", "null"].contains(&text);
    if is_word { short_text(text) } else { format!("\"{}\"", short_text(text)) }
}

/// Shows JSON that is no object, list or string. A long fraction is rounded, unless the number is small.
fn show_scalar(json: &str) -> String {
    if let Some((_, decimals)) = json.split_once('.')
        && decimals.len() > 6
        && let Ok(number) = json.parse::<f64>()
        && number.abs() >= 0.1
    {
        return format!("{number:.3}");
    }
    printable(&truncate_chars(json, MAX_FIELD_CHARS))
}

pub(crate) fn is_http_request(body: &str) -> bool {
    serde_json::from_str::<Fields<'_>>(body).is_ok_and(|fields| label_http(&fields).is_some())
}

/// Returns whether a body is a flow of the built-in HTTP client with several requests.
pub(crate) fn is_http_flow(body: &str) -> bool {
    is_http_request(body)
        && serde_json::from_str::<Fields<'_>>(body).is_ok_and(|fields| fields.contains_key("then"))
}

/// Labels a request, a flow of requests or a response of the built-in HTTP client; `None` for other bodies.
/// The head of a flow names all its requests, because its outcome is that of the last one.
fn label_http(fields: &Fields<'_>) -> Option<Label> {
    let first = label_http_message(fields)?;
    let Some(then) = fields.get("then") else { return Some(first) };
    let steps: Vec<Fields<'_>> = serde_json::from_str(then.get()).unwrap_or_default();

    let mut text = first.to_string();
    for step in &steps {
        let words: Vec<String> =
            ["method", "path", "body"].into_iter().filter_map(|key| string_field(step, key)).collect();
        text += &format!(", then {}", short_text(words.join(" ").trim()));
    }
    Some(Label::plain(text))
}

/// Labels one HTTP request by its method and path, or a response by its status. A body becomes the field.
/// Returns `None` if the fields are neither.
fn label_http_message(fields: &Fields<'_>) -> Option<Label> {
    let kind = string_field(fields, "type")?;
    let head = if kind == "http_ok" {
        fields.get("status")?.get().to_owned()
    } else {
        // The type of a request begins with its method.
        let method = string_field(fields, "method").filter(|method| kind.starts_with(method))?;
        format!("{method} {}", string_field(fields, "path")?)
    };

    let mut label = Label::plain(short_text(&head));
    if let Some(body) = string_field(fields, "body")
        && !body.trim().is_empty()
    {
        label.fields.push(short_text(body.trim()));
    }
    Some(label)
}

fn string_field(fields: &Fields<'_>, key: &str) -> Option<String> {
    as_string(fields.get(key)?.get())
}

fn truncate_field(text: &str) -> String {
    truncate_chars(text, MAX_FIELD_CHARS).into_owned()
}

fn as_string(json: &str) -> Option<String> {
    if json.starts_with('"') { serde_json::from_str(json).ok() } else { None }
}

fn is_node_name(json: &str) -> bool {
    as_string(json).is_some_and(|name| name.parse::<NodeId>().is_ok())
}

fn short_text(text: &str) -> String {
    printable(&truncate_chars(text, MAX_STRING_CHARS))
}

/// Returns whether all bytes are letters of the same case.
fn has_one_case(bytes: &[u8]) -> bool {
    bytes.iter().all(u8::is_ascii_lowercase) || bytes.iter().all(u8::is_ascii_uppercase)
}

/// Returns the strings in binary data, and the bytes after the last string (all bytes if there is none).
/// A string is a run of printable bytes that has `MIN_WORD_BYTES` letters of the same case in a row.
fn printable_strings(data: &[u8]) -> (Vec<&str>, &[u8]) {
    let mut strings = Vec::new();
    let mut tail = data;
    let mut offset = 0;
    for run in data.split(|byte| !(b' '..=b'~').contains(byte)) {
        // After the first string, a run of letters and digits also counts if the byte before is its length.
        let follows_length =
            !strings.is_empty() && run.len() > 1 && usize::from(data[offset - 1]) == run.len();
        let is_prefixed_word = follows_length && run.iter().all(u8::is_ascii_alphanumeric);
        if strings.len() < MAX_FIELDS && (is_prefixed_word || run.windows(MIN_WORD_BYTES).any(has_one_case)) {
            strings.extend(str::from_utf8(run));
            tail = &data[offset + run.len()..];
        }

        offset += run.len() + 1;
    }
    (strings, tail)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn label(body: &str) -> String {
        Labeller { followed: &["40".to_owned()] }.label(body).0.to_string()
    }

    fn packet(key: &str, data: &str) -> String {
        label(&serde_json::json!({ "type": "tcp:80", key: data, "packet_header": "" }).to_string())
    }

    #[test]
    fn a_body_loses_only_its_envelope() {
        let body = r#"{"type": "go", "msg_id": 1, "from": "n1", "op": {"type": "put", "value": null, "in_reply_to": 2}, "to": 3}"#;
        assert_eq!(label(body), "go op {put null}, to 3");
        assert_eq!(label(r#"{"type": "vote", "term": 3}"#), "vote term 3");
        assert_eq!(label(r#"{"type": "say\u001b[2J", "text": "a\nb"}"#), r#"say\u{1b}[2J text "a\nb""#);
    }

    #[test]
    fn a_long_list_keeps_the_followed_values() {
        let entries: Vec<_> =
            (35..45).map(|value| serde_json::json!({ "term": 1, "value": value })).collect();
        assert_eq!(
            label(&serde_json::json!({ "log": entries }).to_string()),
            "log [5 more, {term 1, value 40}, 4 more]"
        );
        let body = serde_json::json!({ "type": "all", "messages": (0..500).collect::<Vec<_>>() });
        assert_eq!(label(&body.to_string()), "all [0, .., 40, .., 498, 499]");
    }

    #[test]
    fn packets_show_their_printable_content() {
        assert_eq!(
            packet("text", "{\"t\": \"ack\", \"z\": 1, \"a\": 2}\n{\"t\": \"bye\"}\n"),
            "ack z 1, a 2, then bye"
        );

        assert_eq!(packet("text", r#"["n1", {"type": "ack", "slots": {"0": 2}}]"#), r#"ack slots {"0": 2}"#);
        assert_eq!(packet("text", r#"["vote", 3, {"last": 2}]"#), "vote 3, {last 2}");
        assert_eq!(packet("text", r#"VOTE {"term": 3}"#), "VOTE term 3");
        assert_eq!(packet("text", "[1] hello"), "tcp:80 [1] hello");
        assert_eq!(packet("text", "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n4\r\n"), "SET k 4");
        assert_eq!(packet("text", "PUT /k HTTP/1.1\r\nHost: n1\r\n\r\n{\"v\": 4}"), "PUT /k v 4");
        assert_eq!(
            packet("base64", &STANDARD.encode(b"\x80\x04xQ\x8c\x05value\x94")),
            "tcp:80 12 bytes, \"value\", 0x94"
        );

        assert_eq!(packet("base64", &STANDARD.encode([1, 0xff])), "tcp:80 2 bytes, 0x01ff");
    }

    #[test]
    fn the_packets_of_hosts_show_the_bytes_around_their_text() {
        let own = |kind: &str, data: &[u8]| {
            let base64 = STANDARD.encode(data);
            label(&serde_json::json!({ "type": kind, "base64": base64, "packet_header": "" }).to_string())
        };
        assert_eq!(
            own("stream:data", b"\0\x07hello\x01\xfe{\"a\": 1, \"b\": 2}"),
            r#"data 25 bytes, 0x0007 "hello" 0x01fe "{"a": 1, "b": 2}""#
        );
        assert_eq!(own("udp", &[0xfe; 900]), format!("udp 900 bytes, 0x{}..", "fe".repeat(32)));
    }
}
