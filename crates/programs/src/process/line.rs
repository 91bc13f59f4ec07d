//! The lines of the node protocol: formats a node's input, and parses and validates its output.
//! Error messages say how to fix the node.
//!
//! A line is valid if Maelstrom accepts it (src/maelstrom/net.clj and process.clj).

use std::fmt;

use rumormill_engine::node::service::Service;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::{ClientId, Members, NodeId};
use rumormill_node::node::{ErrorCode, Rejection};
use rumormill_node::wire::DecodeError;
use serde_json::value::RawValue;

use super::violations::ViolationKind;
use super::{Body, ErasedWorkload};

/// A valid message from a node.
#[derive(Debug)]
pub(super) struct ParsedMessage {
    /// The sender that the message names, usually the node itself.
    /// A node that forwards a client's request may name the client.
    pub(super) src: Address,
    pub(super) dest: Address,
    pub(super) body: Body,
    /// Mistakes in the line that Maelstrom tolerates.
    pub(super) warnings: Vec<Violation>,
}

/// The sender or receiver of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Address {
    Node(NodeId),
    Client(ClientId),
    Service(Service),
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Address::Node(node) => node.fmt(f),
            Address::Client(client) => client.fmt(f),
            Address::Service(service) => f.write_str(service.name()),
        }
    }
}

/// A protocol violation as `(kind, text)`.
/// The text has no subject ("printed a blank line"); reports put the node's name before it.
pub(super) type Violation = (ViolationKind, String);

type RawJsonFields<'a> = IndexMap<String, &'a RawValue>;

/// Parses a line that `node` printed.
pub(super) fn parse_line(text: &[u8], node: NodeId, members: &Members) -> Result<ParsedMessage, Violation> {
    let excerpt = shorten_line(text);
    let text = std::str::from_utf8(text).map_err(|_| {
        (ViolationKind::NotUtf8, format!("printed a line that is not UTF-8: {excerpt}; write JSON as UTF-8"))
    })?;

    const STDOUT_ADVICE: &str =
        "stdout is for messages only: one JSON object per line with src, dest and body; write logs to stderr";
    let not_a_message = |reason: &str| {
        let text = format!("printed a line that is not a message ({reason}): {excerpt}; {STDOUT_ADVICE}");
        (ViolationKind::NotAMessage, text)
    };

    // Maelstrom ignores everything after the first JSON value of a line.
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>();
    let json = match values.next() {
        None => return Err((ViolationKind::BlankLine, format!("printed a blank line; {STDOUT_ADVICE}"))),
        Some(Err(error)) => return Err(not_a_message(&describe_json_error(&error))),
        Some(Ok(json)) => json.get(),
    };

    let trailing_text = text[values.byte_offset()..].trim();
    if !json.starts_with('{') {
        return Err(not_a_message("not an object"));
    }

    let fields: RawJsonFields<'_> =
        serde_json::from_str(json).map_err(|error| not_a_message(&describe_json_error(&error)))?;
    if let Some(key) = fields.keys().find(|key| !["id", "src", "dest", "body"].contains(&key.as_str())) {
        let text = format!(
            "printed a message with the unknown key {:?} beside src, dest and body: {excerpt}; move it into the body",
            shorten(key)
        );
        return Err((ViolationKind::InvalidEnvelope, text));
    }

    if fields.get("id").is_some_and(|id| !is_integer(id.get())) {
        let text = format!("printed a message whose id is not an integer: {excerpt}; omit the id");
        return Err((ViolationKind::InvalidEnvelope, text));
    }

    let string_field = |key: &str| {
        let value = fields.get(key).and_then(|value| serde_json::from_str::<String>(value.get()).ok());
        value.ok_or_else(|| not_a_message(&format!("its {key} is missing or not a string")))
    };
    let src = string_field("src")?;
    let dest = string_field("dest")?;

    let mut warnings = Vec::new();
    if !trailing_text.is_empty() {
        let trailing_text = shorten(trailing_text);
        let text = format!(
            "printed more than one message on a line, and only the first is used; this was ignored: {trailing_text}; end each \
             message with a newline"
        );
        warnings.push((ViolationKind::MoreOnALine, text));
    }

    let src = parse_address(&src, members).ok_or_else(|| {
        let src = shorten(&src);
        let text = format!("sends a message with src {src:?}: {excerpt}; src must be the node_id from init");
        (ViolationKind::WrongSrc, text)
    })?;

    if let Address::Node(sender) = src
        && sender != node
    {
        let text = format!("sends a message with src {sender}: {excerpt}; src must be the node_id from init");
        warnings.push((ViolationKind::OtherNodeAsSrc, text));
    }

    let dest = parse_address(&dest, members).ok_or_else(|| {
        let lowest = members.iter().next().unwrap_or(NodeId(0));
        let highest = members.iter().last().unwrap_or(NodeId(0));
        let dest = shorten(&dest);
        let text = format!("sends a message to {dest}, but the nodes are {lowest} to {highest}: {excerpt}");
        (ViolationKind::UnknownDest, text)
    })?;

    let body = match fields.get("body").map_or("{}", |body| body.get()) {
        "null" | "[]" => "{}",
        body if body.starts_with('{') => body,
        _ => return Err(not_a_message("its body is not an object")),
    };

    let line_length = u32::try_from(text.len()).ok();
    Ok(ParsedMessage { src, dest, body: Body { line_length, ..Body::new(body.to_owned()) }, warnings })
}

/// Returns the node, client or service with this name. `None` for a node that is not a member of the cluster.
fn parse_address(name: &str, members: &Members) -> Option<Address> {
    if let Ok(node) = name.parse::<NodeId>() {
        return members.contains(node).then_some(Address::Node(node));
    }
    let client = name.strip_prefix('c').and_then(|id| id.parse().ok());
    client.map(|id| Address::Client(ClientId(id))).or_else(|| Service::from_name(name).map(Address::Service))
}

/// Returns whether a JSON text is an integer of any size. `1.0` is not an integer.
fn is_integer(json: &str) -> bool {
    let digits = json.trim_prefix('-');
    !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns `in_reply_to` of a body if it is a JSON integer.
/// Like Maelstrom's clients, it accepts neither strings nor floats.
pub(super) fn in_reply_to(body: &str) -> Option<u64> {
    let fields: RawJsonFields<'_> = serde_json::from_str(body).ok()?;
    let json = fields.get("in_reply_to")?.get();
    json.parse().ok().filter(|_| is_integer(json))
}

/// Parses a response body as strictly as Maelstrom does.
/// Returns `Ok(Err(_))` for a valid `error` response, and `Err` for an invalid body.
pub(super) fn parse_response(
    judge: &dyn ErasedWorkload,
    body: &str,
) -> Result<Result<Body, Rejection>, Violation> {
    let excerpt = shorten_line(body.as_bytes());
    // The body was split off from its line without parsing its values, so it may still contain invalid JSON.
    if let Err(error) = serde_json::from_str::<serde_json::Value>(body) {
        let text =
            format!("sends a response that is not valid JSON ({}): {excerpt}", describe_json_error(&error));
        return Err((ViolationKind::WrongShape, text));
    }

    let tag = type_tag(body);
    if tag == "error" {
        return Ok(Err(parse_rejection(body)));
    }

    let normalized = judge.response(&tag, body).map_err(|error| match error {
        DecodeError::Unknown(allowed_types) => {
            let tag = shorten(&tag);
            let allowed_types = allowed_types.join(", ");
            let text = format!("sends a response of type {tag:?}: {excerpt}; allowed here: {allowed_types}");
            (ViolationKind::WrongType, text)
        }
        DecodeError::Malformed(reason) => {
            (ViolationKind::WrongShape, format!("sends a malformed {tag} ({}): {excerpt}", shorten(&reason)))
        }
    })?;

    check_keys(&tag, body, &field_names(&normalized))?;
    Ok(Ok(Body::new(normalized)))
}

/// Checks that a body of type `tag` has no unknown key, and that its `msg_id` is an integer.
/// All of Maelstrom's schemas demand both.
pub(super) fn check_keys(tag: &str, body: &str, allowed_keys: &[String]) -> Result<(), Violation> {
    let excerpt = shorten_line(body.as_bytes());
    let fields: RawJsonFields<'_> = serde_json::from_str(body).unwrap_or_default();
    let is_users_key = allowed_keys.iter().any(|key| key == "msg_id");
    if !is_users_key && fields.get("msg_id").is_some_and(|id| !is_integer(id.get())) {
        let text = format!("sends {tag} with a msg_id that is not an integer: {excerpt}; omit the msg_id");
        return Err((ViolationKind::WrongShape, text));
    }

    let common_keys = ["type", "msg_id", "in_reply_to"];
    let unknown_key =
        fields.keys().find(|key| !allowed_keys.contains(key) && !common_keys.contains(&key.as_str()));
    let Some(key) = unknown_key else { return Ok(()) };
    Err((
        ViolationKind::ExtraKey,
        format!("sends {tag} with the unknown key {:?}: {excerpt}; remove the key", shorten(key)),
    ))
}

/// Parses an error response.
/// A missing or invalid code counts as `Crash`, which leaves the operation's outcome indeterminate.
fn parse_rejection(body: &str) -> Rejection {
    let body: serde_json::Value = serde_json::from_str(body).unwrap_or_default();
    let code = body["code"].as_u64().unwrap_or(ErrorCode::Crash.number());
    Rejection::from_code(code, body["text"].as_str().unwrap_or_default().to_owned())
}

/// Adds `msg_id` to the body of a request.
pub(super) fn with_msg_id(request: &str, msg_id: u64) -> String {
    let fields = request.strip_suffix('}').expect("the body of a request is a JSON object");
    format!("{fields},\"msg_id\":{msg_id}}}")
}

/// Adds `in_reply_to` to a service's response.
/// The field is null if the request had no `msg_id`, as in Maelstrom.
pub(super) fn with_in_reply_to(response: &str, request: &str) -> String {
    let fields: RawJsonFields<'_> = serde_json::from_str(request).unwrap_or_default();
    let msg_id = fields.get("msg_id").map_or("null", |id| id.get());
    let response_fields = response.strip_suffix('}').expect("the body of a response is a JSON object");
    format!("{response_fields}, \"in_reply_to\": {msg_id}}}")
}

/// Formats a message to a node as one line of JSON.
/// `extra_fields` is inserted before the body: either nothing, or text like `"key":1,`.
pub(super) fn format_line(
    id: u64,
    src: &dyn fmt::Display,
    dest: NodeId,
    extra_fields: &str,
    body: &str,
) -> String {
    let body = compact_json(body);
    format!("{{\"id\":{id},\"src\":\"{src}\",\"dest\":\"{dest}\",{extra_fields}\"body\":{body}}}\n")
}

/// Removes the spaces between JSON tokens, because Maelstrom prints none.
fn compact_json(json: &str) -> String {
    let mut compact = String::with_capacity(json.len());
    let mut is_in_string = false;
    let mut is_escaped = false;
    for c in json.chars() {
        if is_in_string {
            is_in_string = is_escaped || c != '"';
            is_escaped = !is_escaped && c == '\\';
        } else if c.is_ascii_whitespace() {
            continue;
        } else {
            is_in_string = c == '"';
        }
        compact.push(c);
    }
    compact
}

/// Returns the `type` field of a JSON body, or an empty string.
pub(super) fn type_tag(body: &str) -> String {
    let body: serde_json::Value = serde_json::from_str(body).unwrap_or_default();
    body["type"].as_str().unwrap_or_default().to_owned()
}

fn field_names(body: &str) -> Vec<String> {
    let body: serde_json::Value = serde_json::from_str(body).unwrap_or_default();
    body.as_object().map_or_default(|fields| fields.keys().cloned().collect())
}

/// Truncates a text from a node, so that an error message can quote it.
pub(super) fn shorten(text: &str) -> String {
    shorten_line(text.as_bytes())
}

/// Formats a JSON error without the line and column, because the parsed text is always a single line.
fn describe_json_error(error: &dyn std::error::Error) -> String {
    let text = error.to_string();
    shorten(text.split(" at line ").next().unwrap_or_default())
}

/// Maximum length of an excerpt in an error message, in characters.
const MAX_EXCERPT_CHARS: usize = 160;
/// Bytes of a line that are needed for its excerpt: up to 4 per character, and one more character to tell
/// whether the line is longer.
pub(super) const MAX_EXCERPT_BYTES: usize = 4 * (MAX_EXCERPT_CHARS + 1);

/// Shortens a line that a node has printed, so that an error message can quote the line.
pub(super) fn shorten_line(text: &[u8]) -> String {
    let text = String::from_utf8_lossy(&text[..text.len().min(MAX_EXCERPT_BYTES)]);
    match text.char_indices().nth(MAX_EXCERPT_CHARS) {
        Some((end, _)) => format!("{} ...", &text[..end]),
        None => text.into_owned(),
    }
}

#[cfg(test)]
mod tests {
    use rumormill_engine::workload::broadcast::Broadcast;
    use rumormill_engine::workload::echo::Echo;
    use rumormill_engine::workload::txn::ListAppend;

    use super::*;
    use crate::process::erase_workload;

    /// Parses a line of n0 in a cluster of two nodes. Returns the kind of the problem if the line is invalid.
    fn parse(text: &str) -> Result<ParsedMessage, ViolationKind> {
        parse_line(text.as_bytes(), NodeId(0), &Members::all(2)).map_err(|(kind, _)| kind)
    }

    #[test]
    fn a_line_is_valid_if_maelstrom_accepts_it() {
        let body = |text: &str| parse(text).map(|message| message.body.text);
        let plain = r#"{"src": "n0", "dest": "n1", "body": {"type": "x"}}"#;
        assert_eq!(body(plain).unwrap(), r#"{"type": "x"}"#);
        for id in [7, -7] {
            let with_id = plain.replacen('{', &format!(r#"{{"id": {id}, "#), 1);
            assert!(parse(&with_id).is_ok(), "{with_id}");
        }

        for empty in ["null", "[]", "{}"] {
            assert_eq!(body(&plain.replace(r#"{"type": "x"}"#, empty)).unwrap(), "{}");
        }

        assert_eq!(body(r#"{"src": "n0", "dest": "n1"}"#).unwrap(), "{}");
        for (bad, kind) in [
            (r#"{"src": "n0", "dest": "n1", "body": {}, "debug": 1}"#, ViolationKind::InvalidEnvelope),
            (r#"{"src": "n0", "dest": "n1", "body": {}, "id": null}"#, ViolationKind::InvalidEnvelope),
            (r#"{"src": "n0", "dest": "n1", "body": {}, "id": 1.0}"#, ViolationKind::InvalidEnvelope),
            (r#"{"src": "n0", "dest": "n1", "body": "x"}"#, ViolationKind::NotAMessage),
            (r#"{"src": "n0", "dest": "n1", "body": [1]}"#, ViolationKind::NotAMessage),
            (r#"{"src": "n0", "dest": 1, "body": {}}"#, ViolationKind::NotAMessage),
            (r#"{"src": "n0", "body": {}}"#, ViolationKind::NotAMessage),
            ("  ", ViolationKind::BlankLine),
            ("null", ViolationKind::NotAMessage),
            (r#"{"src": "n0", "#, ViolationKind::NotAMessage),
            (r#"{"src": "n7", "dest": "n1", "body": {}}"#, ViolationKind::WrongSrc),
            (r#"{"src": "n0", "dest": "n2", "body": {}}"#, ViolationKind::UnknownDest),
            (r#"{"src": "n0", "dest": "somebody", "body": {}}"#, ViolationKind::UnknownDest),
        ] {
            assert_eq!(parse(bad).map(|message| message.body.text), Err(kind), "{bad}");
        }
    }

    #[test]
    fn mistakes_that_maelstrom_ignores_are_only_warnings() {
        let two = r#"{"src": "n0", "dest": "c1", "body": {}}{"src": "n0", "dest": "n1", "body": {}}"#;
        let message = parse(two).unwrap();
        assert_eq!(
            (message.dest, message.warnings[0].0),
            (Address::Client(ClientId(1)), ViolationKind::MoreOnALine)
        );
        let forged = parse(r#"{"src": "n1", "dest": "lin-kv", "body": {}}"#).unwrap();
        assert_eq!((forged.src, forged.dest), (Address::Node(NodeId(1)), Address::Service(Service::LinKv)));
        assert_eq!(forged.warnings[0].0, ViolationKind::OtherNodeAsSrc);
    }

    #[test]
    fn a_placeholder_for_an_unwritten_list_gets_the_advice_to_return_null() {
        let parse_read = |value: &str| {
            let body = format!(r#"{{"type": "txn_ok", "txn": [["r", 1, {value}]]}}"#);
            parse_response(erase_workload::<ListAppend>(), &body).map_err(|(_, text)| text)
        };

        for default in ["0", "\"\"", "false", "{}"] {
            let text = parse_read(default).unwrap_err();
            assert!(text.contains("; return null for a key that was never written)"), "{text}");
        }

        assert!(!parse_read("7").unwrap_err().contains("return null"));
        assert!(parse_read("[]").is_ok() && parse_read("null").is_ok());
    }

    #[test]
    fn responses_are_parsed_strictly() {
        let parse = |body: &str| parse_response(erase_workload::<Echo>(), body).map_err(|(kind, _)| kind);
        let rejection = |code, text: &str| Ok(Err(Rejection { code, text: text.to_owned() }));
        let parsed = parse(r#"{"type": "error", "code": 14, "text": "no"}"#);
        assert_eq!(parsed, rejection(ErrorCode::Abort, "no"));

        let parsed = parse(r#"{"type": "error", "code": 1001, "text": "no"}"#);
        assert_eq!(parsed, rejection(ErrorCode::Crash, "error 1001: no"));
        for unknown in [r#"{"type": "error"}"#, r#"{"type": "error", "code": "x"}"#] {
            assert_eq!(parse(unknown), rejection(ErrorCode::Crash, ""), "{unknown}");
        }

        let echo = r#"{"type": "echo_ok", "msg_id": 1, "in_reply_to": 2, "echo": "x""#;
        assert!(parse(&format!("{echo}}}")).is_ok_and(|answer| answer.is_ok()));
        assert_eq!(parse(&format!(r#"{echo}, "more": 1}}"#)), Err(ViolationKind::ExtraKey));
        assert_eq!(parse(&echo.replace("\"x\"", "1e400}")), Err(ViolationKind::WrongShape));

        let null_id = format!("{}}}", echo.replace("\"msg_id\": 1", "\"msg_id\": null"));
        assert_eq!(parse(&null_id), Err(ViolationKind::WrongShape));
        assert_eq!(parse(r#"{"type": "read_ok"}"#), Err(ViolationKind::WrongType));
        assert_eq!(in_reply_to(r#"{"in_reply_to": 3}"#), Some(3));
        assert_eq!(in_reply_to(r#"{"in_reply_to": 3.0}"#), None);
        assert_eq!(in_reply_to(r#"{"in_reply_to": "3"}"#), None);
    }

    /// Go serializes a nil slice as null, so a response may have null in place of an empty list.
    #[test]
    fn null_is_an_empty_list() {
        let null_messages = r#"{"type": "read_ok", "messages": null, "in_reply_to": 1}"#;
        let read = super::parse_response(erase_workload::<Broadcast>(), null_messages);
        assert_eq!(read, Ok(Ok(Body::new(r#"{"type": "read_ok", "messages": []}"#.to_owned()))));
    }
}
