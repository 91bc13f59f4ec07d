//! Hostile input: JSON values that few programs expect, and texts that were valid once.

use rumormill::rng::Stream;

/// What has broken programs before.
const TOKENS: [&str; 36] = [
    "1e400",
    "-1e400",
    "1e-400",
    "-0",
    "-0.0",
    "0.1e1",
    "18446744073709551615",
    "18446744073709551616",
    "-9223372036854775809",
    "9007199254740993",
    "0.30000000000000004",
    "null",
    "true",
    "[]",
    "{}",
    "\"\"",
    "\"\\u0000\"",
    "\"\\ud800\"",
    "\"\\ud83d\\ude00\"",
    "\"\\u001b[31m\"",
    "\"\\u202e\"",
    "\"n0\"",
    "\"n99\"",
    "\"c0\"",
    "\"1h\"",
    "\"9999999h\"",
    "\"-1ns\"",
    "\"</script>\"",
    "\"\\\\\"",
    "\"\\\"\"",
    "[[[[[[[[]]]]]]]]",
    "{\"type\":\"x\"}",
    "{\"a\":1,\"a\":2}",
    "\"\\r\\n\"",
    "\"halves\"",
    "\"rest\"",
];

/// What may stand in the place of a length of time, of nodes, of a number, of anything.
const LENGTHS: [&str; 7] = ["\"0s\"", "\"1ns\"", "\"7ms\"", "\"1s\"", "\"3.5s\"", "\"10s\"", "\"1h\""];
const NODES: [&str; 4] = ["\"n0\"", "\"n1..n3\"", "\"n2\"", "\"rest\""];
const NUMBERS: [&str; 10] = ["0", "1", "2", "3", "5", "12", "0.05", "0.5", "1.0", "1e2"];
const ANYTHING: [&str; 5] = ["null", "[]", "{}", "\"<5\"", "\">=10ms\""];

/// Something of the same kind, which may well fit.
fn like(stream: &mut Stream, part: &str) -> &'static str {
    let mut letters = part.chars();
    match (letters.next(), letters.next()) {
        (Some('"'), Some('0'..='9')) => one::<&str>(stream, &LENGTHS),
        (Some('"'), Some('n')) => one::<&str>(stream, &NODES),
        (Some('0'..='9'), _) => one::<&str>(stream, &NUMBERS),
        _ => one::<&str>(stream, &ANYTHING),
    }
}

/// One of a list.
pub(crate) fn one<'a, T>(stream: &mut Stream, of: &'a [T]) -> &'a T {
    &of[stream.below(of.len() as u64) as usize]
}

/// A JSON value, mostly small.
pub(crate) fn value(stream: &mut Stream, depth: u32) -> String {
    let parts = |stream: &mut Stream| stream.below(4);
    match stream.below(if depth == 0 { 6 } else { 9 }) {
        0..=3 => (*one(stream, &TOKENS)).to_owned(),
        4 => (stream.next_word() as i64).to_string(),
        5 => {
            let letters =
                (0..stream.below(8)).map(|_| char::from_u32(stream.below(0x3000) as u32).unwrap_or('x'));
            serde_json::to_string(&letters.collect::<String>()).expect("a text is JSON")
        }
        6 | 7 => {
            let items: Vec<String> = (0..parts(stream)).map(|_| value(stream, depth - 1)).collect();
            format!("[{}]", items.join(","))
        }
        _ => {
            let field = |stream: &mut Stream| {
                format!(
                    "\"{}\":{}",
                    one(stream, &["a", "type", "valid", "x_ns", "é"]),
                    value(stream, depth - 1)
                )
            };

            let fields: Vec<String> = (0..parts(stream)).map(|_| field(stream)).collect();
            format!("{{{}}}", fields.join(","))
        }
    }
}

/// A valid text with a few things changed: a value for another, a part twice, a part gone, a byte flipped.
pub(crate) fn mutated(stream: &mut Stream, text: &str) -> String {
    let mut text = text.to_owned();
    for _ in 0..=stream.below(2) {
        let (from, until) = span(stream, &text);
        let part = text[from..until].to_owned();
        match stream.below(16) {
            0..=9 => text.replace_range(from..until, like(stream, &part)),
            10 | 11 => text.replace_range(from..until, &value(stream, 2)),
            12 => text.insert_str(until, &part),
            13 => text.replace_range(from..until, ""),
            14 => text.truncate(from),
            _ => {
                let mut bytes = std::mem::take(&mut text).into_bytes();
                if let Some(byte) = bytes.get_mut(from) {
                    *byte ^= 1 << stream.below(8);
                }
                text = String::from_utf8_lossy(&bytes).into_owned();
            }
        }
    }
    text
}

/// A part of a text: mostly a value, as a key that nobody knows is soon refused, sometimes any.
fn span(stream: &mut Stream, text: &str) -> (usize, usize) {
    let values = values(text);
    if stream.below(8) > 0 && !values.is_empty() {
        return *one(stream, &values);
    }
    let any = |stream: &mut Stream| text.floor_char_boundary(stream.below(text.len() as u64 + 1) as usize);
    let one = any(stream);
    let other = any(stream);
    (one.min(other), one.max(other).min(text.floor_char_boundary(one.min(other) + 60)))
}

/// Where the words, numbers and strings of a JSON text are that are no keys.
fn values(text: &str) -> Vec<(usize, usize)> {
    let mut found = Vec::new();
    let mut at = 0;
    while let Some(from) = text[at..].find(|c: char| !" ,:[]{}\n".contains(c)).map(|next| at + next) {
        let rest = &text[from..];
        let length = match rest.strip_prefix('"') {
            Some(string) => string.find('"').map_or(rest.len(), |end| end + 2),
            None => rest.find([' ', ',', ':', ']', '}', '\n']).unwrap_or(rest.len()).max(1),
        };
        at = text.ceil_char_boundary(from + length);
        if !text[at..].starts_with(':') {
            found.push((from, at));
        }
    }
    found
}
