//! A check that payloads survive serialization: each payload is serialized, parsed again, and compared.
//! Error messages tell the author of the payload's type how to fix the type.

use std::borrow::Cow;
use std::fmt;
use std::hash::{Hash, Hasher};

use super::marks::name_type;
use super::{DecodeError, Envelope, LONGEST_LINE, Line, decode, encoded, write_line};
use crate::base::hash::hash_of;
use crate::base::id::NodeId;
use crate::base::text::{printable, truncate_chars};
use crate::node::Data;
use crate::node::library::wrappers::{NOT_SERVABLE, Opaque};

/// The error for a payload that cannot be sent as JSON: the payload's type and variant, the reason, and a
/// hint for the fix.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{type_path} cannot be sent between processes: {reason}")]
pub struct NotSerializable {
    type_path: String,
    reason: String,
}

impl NotSerializable {
    /// Returns an error if the message type `T` is an `Opaque`, or has one as a type argument.
    /// Only the name of `T` is examined, so an `Opaque` in a field is noticed only when it is sent.
    pub(crate) fn of_opaque<T>() -> Option<NotSerializable> {
        let type_path = std::any::type_name::<T>();
        // The path up to the type argument: "...::Opaque<".
        let opaque_path = std::any::type_name::<Opaque<()>>().trim_end_matches("()>");
        if !type_path.contains(opaque_path) {
            return None;
        }
        Some(NotSerializable { type_path: type_path.to_owned(), reason: NOT_SERVABLE.to_owned() })
    }

    /// Returns the error for a message that contains the id of a node outside the cluster.
    /// Its receiver would reject it.
    pub fn unknown_node<T: Data>(message: &T, node: NodeId) -> NotSerializable {
        let reason = format!(
            "it contains node number {}, which is not in the cluster; use an `Option<NodeId>` if there may be no node",
            node.0
        );
        let type_path = variant_path(std::any::type_name::<T>(), message);
        NotSerializable { type_path, reason }
    }
}

/// Serializes a payload, and checks that it can be parsed to an equal payload.
///
/// # Errors
/// If the payload cannot be serialized or parsed, or the result differs.
pub fn check_round_trip<T: Data>(payload: &T) -> Result<String, NotSerializable> {
    check_encoded(payload, hash_of(payload), encoded(payload))
}

fn check_encoded<T: Data>(
    payload: &T,
    hash: u64,
    encoded: Result<String, serde_json::Error>,
) -> Result<String, NotSerializable> {
    RoundTripCheck { payload, hash, parse: &parse_and_hash::<T> }.check(encoded).map_err(|reason| {
        let type_path = variant_path(std::any::type_name::<T>(), payload);
        NotSerializable { type_path, reason }
    })
}

/// The hash and the body of the latest payload of one type that has passed the check.
#[derive(Clone, Debug, Default)]
pub struct LatestRoundTrip(Option<(u64, String)>);

impl LatestRoundTrip {
    /// Like [`check_round_trip`], but does not parse a body again, such as that of a multicast.
    ///
    /// # Errors
    /// As for that function.
    pub fn check<T: Data>(&mut self, payload: &T) -> Result<(), NotSerializable> {
        let hash = hash_of(payload);
        let encoded = encoded(payload);
        let is_repetition = match (&self.0, &encoded) {
            (Some((latest_hash, latest_body)), Ok(body)) => *latest_hash == hash && latest_body == body,
            (None, _) | (_, Err(_)) => false,
        };
        if !is_repetition {
            self.0 = Some((hash, check_encoded(payload, hash, encoded)?));
        }
        Ok(())
    }
}

fn parse_and_hash<T: Data>(tag: &str, body: &str) -> Result<(u64, Box<dyn fmt::Debug>), DecodeError> {
    let parsed: T = decode(tag, body)?;
    Ok((hash_of(&parsed), Box::new(parsed)))
}

/// The part of [`check_round_trip`] that is not generic, so that it is compiled once instead of for each
/// payload type.
struct RoundTripCheck<'a> {
    payload: &'a dyn fmt::Debug,
    hash: u64,
    /// Parses a `type` and a body as the payload's Rust type. Returns the hash of the result, and the result.
    parse: PayloadParser<'a>,
}

type PayloadParser<'a> = &'a dyn Fn(&str, &str) -> Result<(u64, Box<dyn fmt::Debug>), DecodeError>;

/// Values of `type` that Maelstrom's own protocol uses, and that messages between nodes must therefore avoid.
pub const RESERVED_TYPES: [&str; 5] = ["init", "init_ok", "topology", "topology_ok", "error"];

impl RoundTripCheck<'_> {
    /// Returns the payload's JSON body, or the reason why the payload cannot be sent.
    fn check(&self, encoded: Result<String, serde_json::Error>) -> Result<String, String> {
        let body = encoded.map_err(|error| match error.to_string() {
            text if text.starts_with("key must be") => {
                format!("{text}: the keys of a map must be strings or numbers; use a list of pairs instead")
            }
            text => text,
        })?;

        if body.len() > LONGEST_LINE {
            return Err(format!(
                "it has {} bytes, but a line may have at most {LONGEST_LINE}; send smaller messages",
                body.len()
            ));
        }

        let mut line = Vec::new();
        write_line(&mut line, Envelope { src: "n0", dest: "n1", in_reply_to: Some(1), msg_id: 2 }, &body);
        let line = String::from_utf8(line).expect("JSON is UTF-8");
        let (tag, received) = receive_line(&line, &body).ok_or_else(|| RESERVED_FIELD_HINT.to_owned())?;
        if RESERVED_TYPES.contains(&tag.as_ref()) {
            return Err(format!("its type is {tag:?}, which Maelstrom reserves; choose another name"));
        }

        self.check_parsing(&tag, received, &body)?;
        Ok(body)
    }

    /// Checks that `received`, which is `body` with the keys of an envelope, parses to an equal payload.
    /// If it does not, the error names the likely mistake in the payload's type.
    fn check_parsing(&self, tag: &str, received: &str, body: &str) -> Result<(), String> {
        let reason = match (self.parse)(tag, received) {
            Ok((hash, _)) if hash == self.hash => return Ok(()),
            Ok((_, parsed)) => format!(
                "{} is serialized as {}, but parsed as {}; is a field skipped, or do its serializer and its deserializer \
                 differ?",
                abbreviate(&format!("{:?}", self.payload)),
                abbreviate(body),
                abbreviate(&format!("{parsed:?}"))
            ),
            Err(error) if error.to_string().contains("unknown field `type`") => {
                let reason = "it rejects unknown keys, but every line has `type` and other keys; remove `#[serde(deny_unknown_fields)]`";
                return Err(reason.to_owned());
            }
            Err(error) => {
                format!("it is serialized as {}, which cannot be parsed: {error}", abbreviate(body))
            }
        };

        // If the round trip succeeds without the envelope, a payload field collides with an envelope key such
        // as `msg_id`.
        let passes_alone = (self.parse)(tag, body).is_ok_and(|(hash, _)| hash == self.hash);
        Err(if passes_alone { RESERVED_FIELD_HINT.to_owned() } else { reason })
    }
}

/// Returns the `type` and the body of the line with a payload, as its receiver sees them. Returns `None` if
/// the envelope does not come back intact, because a field of the payload has overwritten it.
fn receive_line<'a>(line: &'a str, payload: &'a str) -> Option<(Cow<'a, str>, &'a str)> {
    // Parsing the line takes more than half of a check, and most payloads cannot affect the envelope.
    if let Some(tag) = find_harmless_tag(payload) {
        let start = line[1..].find('{')? + 1;
        return Some((tag.into(), line[start..].strip_suffix("}\n")?));
    }

    let Ok(Line { tag: Ok(tag), body, in_reply_to: Some(1), msg_id: Some(2), .. }) = Line::parse(line) else {
        return None;
    };
    Some((tag, body))
}

/// Returns the `type` of a flat body without escapes, unless a later string in it is a key of the envelope.
fn find_harmless_tag(body: &str) -> Option<&str> {
    let (tag, _) = body.strip_prefix("{\"type\": \"")?.split_once('"')?;

    let mut rest = &body.as_bytes()["{\"type\"".len()..];
    while let [first, later @ ..] = rest {
        let is_key = |key: &str| later.starts_with(key.as_bytes());
        match (first, later) {
            (b'\\', _) => return None,
            // The first letter is only a fast filter.
            (b'"', [b't' | b'm' | b'i', ..])
                if is_key("type\"") || is_key("msg_id\"") || is_key("in_reply_to\"") =>
            {
                return None;
            }
            _ => rest = later,
        }
    }
    Some(tag)
}

const RESERVED_FIELD_HINT: &str =
    "a field is called `type`, `msg_id` or `in_reply_to`, but every line has these keys; rename the field";

/// Maximum length of a payload in an error message, in characters.
const MAX_PAYLOAD_CHARS: usize = 200;

fn abbreviate(text: &str) -> String {
    truncate_chars(&printable(text), MAX_PAYLOAD_CHARS).into_owned()
}

/// Returns a path such as `my_crate::Message::Ping`, from the type's path and the payload's `Debug` output.
/// Type arguments are left out. If `debug` does not begin with a variant, the result is the type's path.
fn variant_path(type_name: &str, payload: &dyn fmt::Debug) -> String {
    let path = name_type(payload, type_name);
    let path = path.split('<').next().unwrap_or_default();
    let debug = format!("{payload:?}");
    let name = path.rsplit("::").next().unwrap_or(path);
    let variant: String = debug.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    let is_variant = variant.starts_with(char::is_uppercase) && name != variant;
    if is_variant { format!("{path}::{variant}") } else { path.to_owned() }
}

/// A bit set of the enum variants that have been checked, indexed by discriminant modulo 64.
#[derive(Clone, Copy, Debug, Default)]
pub struct CheckedVariants(u64);

impl CheckedVariants {
    /// A set in which all variants count as checked, so that no further payload is checked.
    pub const ALL: CheckedVariants = CheckedVariants(u64::MAX);

    /// Returns whether this is the first payload of its variant, and marks the variant as checked.
    /// A mark is one of 64 bits, which the variant's discriminant selects.
    /// In enums with more than 64 variants, some variants share a mark.
    #[inline(always)]
    pub fn is_first<T>(&mut self, payload: &T) -> bool {
        mark_variant(self, number_variant(payload))
    }
}

/// Marks the variant with this number as checked, and returns whether that is new.
#[inline(always)]
pub fn mark_variant(checked: &mut CheckedVariants, variant: u64) -> bool {
    let bit = 1 << (variant % 64);
    let is_first = checked.0 & bit == 0;
    checked.0 |= bit;
    is_first
}

/// Returns the discriminant of an enum, or one number for all values of another type.
#[inline(always)]
pub fn number_variant<T>(payload: &T) -> u64 {
    let mut hasher = DiscriminantHasher(0);
    std::mem::discriminant(payload).hash(&mut hasher);
    hasher.0
}

/// An identity hasher, used to read the integer value of a `mem::Discriminant`.
struct DiscriminantHasher(u64);

impl Hasher for DiscriminantHasher {
    fn write(&mut self, bytes: &[u8]) {
        // The least significant byte is enough to distinguish variants. Its place depends on the byte order.
        let low = if cfg!(target_endian = "little") { bytes.first() } else { bytes.last() };
        self.0 = low.copied().map_or(0, u64::from);
    }
    fn write_isize(&mut self, number: isize) {
        self.0 = number as u64;
    }
    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use serde::{Deserialize, Serialize};

    use super::*;

    #[derive(Clone, Debug, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum Valid {
        Ping,
        Tell { value: u64 },
        Wrapped(Inner),
    }

    #[derive(Clone, Debug, Hash, Serialize, Deserialize)]
    struct Inner {
        deep: Vec<Option<String>>,
    }

    #[derive(Clone, Debug, Hash, Serialize, Deserialize)]
    #[serde(tag = "type", rename_all = "snake_case")]
    enum Tagged {
        Ping,
        Tell { value: u64 },
    }

    #[derive(Clone, Debug, Hash, Serialize, Deserialize)]
    enum Unnamed {
        One(u64),
        Two(u64, u64),
        List(Vec<u64>),
    }

    #[derive(Clone, Debug, Hash, Serialize, Deserialize)]
    enum Odd {
        Number {
            msg_id: u64,
        },
        Kind {
            r#type: String,
        },
        Skipped {
            kept: u8,
            #[serde(skip)]
            gone: u8,
        },
        Renamed {
            #[serde(rename(serialize = "one"))]
            two: u8,
        },
    }

    #[derive(Clone, Debug, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum More {
        Nested(Valid),
        Flat {
            #[serde(flatten)]
            inner: Inner,
        },
        Pairs {
            of: std::collections::BTreeMap<(u8, u8), u8>,
        },
        Strict(Strict),
        Maybe {
            #[serde(default, skip_serializing_if = "Option::is_none")]
            msg_id: Option<u64>,
        },
        Long {
            bytes: Vec<u8>,
        },
        Error {
            code: u8,
        },
    }

    #[derive(Clone, Debug, Hash, Serialize, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Strict {
        value: u8,
    }

    #[derive(Clone, Debug, Hash, Serialize, Deserialize)]
    #[repr(u16)]
    enum Wide {
        One,
        Two,
    }

    /// Returns the text of the error for a payload.
    /// Names of types are shortened: the path of this module is removed.
    fn error_text<T: Data>(payload: &T) -> String {
        let error = check_round_trip(payload).expect_err("the payload does not survive the round trip");
        error.to_string().replace(concat!(module_path!(), "::"), "")
    }

    #[test]
    fn payloads_that_survive_the_round_trip_pass() {
        assert_eq!(check_round_trip(&Valid::Ping).unwrap(), r#"{"type": "ping"}"#);
        assert_eq!(check_round_trip(&Valid::Tell { value: 3 }).unwrap(), r#"{"type": "tell", "value": 3}"#);
        let wrapped = Valid::Wrapped(Inner { deep: vec![None, Some("x".into())] });
        assert_eq!(check_round_trip(&wrapped).unwrap(), r#"{"type": "wrapped", "deep": [null, "x"]}"#);
    }

    #[test]
    fn each_error_says_how_to_fix_the_type() {
        let errors = [
            error_text(&Tagged::Ping),
            error_text(&Tagged::Tell { value: 3 }),
            error_text(&Unnamed::One(3)),
            error_text(&Unnamed::Two(3, 4)),
            error_text(&Unnamed::List(vec![3])),
            error_text(&Odd::Number { msg_id: 3 }),
            error_text(&Odd::Kind { r#type: "x".into() }),
            error_text(&Odd::Skipped { kept: 1, gone: 2 }),
            error_text(&Odd::Renamed { two: 1 }),
            error_text(&Inner { deep: vec![] }),
            error_text(&7_u32),
            error_text(&More::Nested(Valid::Ping)),
            error_text(&More::Flat { inner: Inner { deep: vec![] } }),
            error_text(&More::Pairs { of: [((1, 2), 3)].into() }),
            error_text(&More::Strict(Strict { value: 1 })),
            error_text(&More::Maybe { msg_id: None }),
            error_text(&More::Long { bytes: vec![100; 1_000_000] }),
            error_text(&More::Error { code: 1 }),
        ];
        expect_test::expect![[r#"
            Tagged::Ping cannot be sent between processes: it is serialized as a struct, but a message must be an enum: one variant for each type of message, with named fields, and without `#[serde(tag = ...)]` or `#[serde(untagged)]`
            Tagged::Tell cannot be sent between processes: it is serialized as a struct, but a message must be an enum: one variant for each type of message, with named fields, and without `#[serde(tag = ...)]` or `#[serde(untagged)]`
            Unnamed::One cannot be sent between processes: its field has no name; give it one, as in `Tell { value: u64 }`
            Unnamed::Two cannot be sent between processes: its fields have no names; give them names, as in `Tell { value: u64, hops: u32 }`
            Unnamed::List cannot be sent between processes: its field has no name; give it one, as in `Tell { value: u64 }`
            Odd::Number cannot be sent between processes: a field is called `type`, `msg_id` or `in_reply_to`, but every line has these keys; rename the field
            Odd::Kind cannot be sent between processes: a field is called `type`, `msg_id` or `in_reply_to`, but every line has these keys; rename the field
            Odd::Skipped cannot be sent between processes: Skipped { kept: 1, gone: 2 } is serialized as {"type": "Skipped", "kept": 1}, but parsed as Skipped { kept: 1, gone: 0 }; is a field skipped, or do its serializer and its deserializer differ?
            Odd::Renamed cannot be sent between processes: it is serialized as {"type": "Renamed", "one": 1}, which cannot be parsed: missing field `two`
            Inner cannot be sent between processes: it is serialized as a struct, but a message must be an enum: one variant for each type of message, with named fields, and without `#[serde(tag = ...)]` or `#[serde(untagged)]`
            u32 cannot be sent between processes: it is serialized as a number, but a message must be an enum: one variant for each type of message, with named fields, and without `#[serde(tag = ...)]` or `#[serde(untagged)]`
            More::Nested cannot be sent between processes: its field has no name; give it one, as in `Tell { value: u64 }`
            More::Flat cannot be sent between processes: its fields are serialized as a map; declare each field without `#[serde(flatten)]`, or put the map into a named field, as in `Tell { values: ... }`
            More::Pairs cannot be sent between processes: key must be a string: the keys of a map must be strings or numbers; use a list of pairs instead
            More::Strict cannot be sent between processes: it rejects unknown keys, but every line has `type` and other keys; remove `#[serde(deny_unknown_fields)]`
            More::Maybe cannot be sent between processes: a field is called `type`, `msg_id` or `in_reply_to`, but every line has these keys; rename the field
            More::Long cannot be sent between processes: it has 5000027 bytes, but a line may have at most 4194304; send smaller messages
            More::Error cannot be sent between processes: its type is "error", which Maelstrom reserves; choose another name
        "#]].assert_eq(&(errors.join("\n") + "\n"));
    }

    #[test]
    fn a_key_of_the_envelope_may_be_a_value() {
        for text in ["type", "msg_id", "a \"quoted\" {"] {
            check_round_trip(&Valid::Wrapped(Inner { deep: vec![Some(text.to_owned())] })).unwrap();
        }
    }

    #[test]
    fn a_payload_with_the_latest_body_but_other_contents_is_checked() {
        let mut latest = LatestRoundTrip::default();
        let passes = [0, 0, 2, 2].map(|gone| latest.check(&Odd::Skipped { kept: 1, gone }).is_ok());
        assert_eq!(passes, [true, true, false, false]);
    }

    #[test]
    fn only_the_first_payload_of_a_variant_is_checked() {
        let mut seen = CheckedVariants::default();
        let payloads = [Valid::Ping, Valid::Tell { value: 1 }, Valid::Ping, Valid::Tell { value: 2 }];
        assert_eq!(payloads.map(|payload| seen.is_first(&payload)), [true, true, false, false]);
        let mut seen = CheckedVariants::default();
        let is_first = [Wide::One, Wide::Two, Wide::One].map(|payload| seen.is_first(&payload));
        assert_eq!(is_first, [true, true, false]);
        assert!(!CheckedVariants::ALL.clone().is_first(&Valid::Ping));
    }
}
