//! Labels the binary data of hosts and async nodes: its strings as text, and the rest in hexadecimal.
//! Most binary protocols begin a message with its type, its length and its number, so the order is kept.

use rumormill_engine::base::text::{format_count, truncate_chars};
use rumormill_engine::watch::descriptions::Fields;
use rumormill_node::node::streams::STREAM_PREFIX;

use super::{Content, Label, MIN_WORD_BYTES, has_one_case, string_field, to_hex, truncate_field};

/// Maximum number of bytes in a row that are shown in hexadecimal.
const MAX_HEX_BYTES: usize = 32;
/// Maximum length of a string, in characters, so that a long one does not hide the next header.
const MAX_STRING_CHARS: usize = 100;
/// Random data rarely has this many printable bytes in a row.
const MIN_TEXT_BYTES: usize = 12;

/// Returns whether a packet comes from a host or an async node. The types of traced programs have a port.
pub(super) fn is_of_rust_code(packet: &Fields<'_>) -> bool {
    string_field(packet, "type")
        .is_some_and(|name| name.starts_with(STREAM_PREFIX) || matches!(&*name, "udp" | "udp:connected"))
}

pub(super) fn label_own_bytes(name: String, data: &[u8]) -> (Label, Content) {
    // Each run of printable bytes that looks like text is quoted, and the bytes between such runs are
    // described.
    let mut parts = Vec::new();
    let mut content = Content::StreamBytes;
    let mut shown_bytes = 0;
    let mut offset = 0;
    for run in data.split(|byte| !(b' '..=b'~').contains(byte)) {
        // After the first string, a run of letters and digits also counts if the byte before is its length.
        let is_prefixed_word = content == Content::Words
            && run.len() > 1
            && usize::from(data[offset - 1]) == run.len()
            && run.iter().all(u8::is_ascii_alphanumeric);
        if is_prefixed_word || run.len() >= MIN_TEXT_BYTES || run.windows(MIN_WORD_BYTES).any(has_one_case) {
            parts.extend(describe_bytes(&data[shown_bytes..offset]));
            parts.push(format!("\"{}\"", truncate_chars(&String::from_utf8_lossy(run), MAX_STRING_CHARS)));
            content = Content::Words;
            shown_bytes = offset + run.len();
        }
        offset += run.len() + 1;
    }
    parts.extend(describe_bytes(&data[shown_bytes..]));

    let mut fields = vec![format_count(data.len() as u64, "byte")];
    if !parts.is_empty() {
        fields.push(truncate_field(&parts.join(" ")));
    }
    (Label { head: name, fields }, content)
}

/// Returns the first of these bytes in hexadecimal, or `None` if there are none.
fn describe_bytes(bytes: &[u8]) -> Option<String> {
    match bytes.len() {
        0 => None,
        1..=MAX_HEX_BYTES => Some(to_hex(bytes)),
        _ => Some(to_hex(&bytes[..MAX_HEX_BYTES]) + ".."),
    }
}
