//! The canonical spelling of a JSON value, so that different spellings of one value are equal.
//!
//! Two spellings denote the same value if every JSON library reads them alike: `"é"` and `"\u00e9"`, `1e2`
//! and `100.0`, `-0` and `0`, or objects with their keys in a different order. Integers keep all their
//! digits. `1` and `1.0` differ, because one is an integer and the other a float.

use std::fmt::Write as _;

/// Returns the canonical spelling of valid JSON text, such as `100.0` for `1e2`.
/// Returns `None` if the text is already canonical.
pub(super) fn canonical(json: &str) -> Option<String> {
    let is_plain_string = json.starts_with('"') && !json.contains('\\');
    if is_plain_string || matches!(json, "null" | "true" | "false") {
        return None;
    }

    let mut parser = Canonicalizer { input: json, output: String::with_capacity(json.len()) };
    parser.write_value();
    if parser.output == json { None } else { Some(parser.output) }
}

/// A parser that writes the canonical spelling of its input.
struct Canonicalizer<'a> {
    /// The text that is not parsed yet.
    input: &'a str,
    output: String,
}

impl<'a> Canonicalizer<'a> {
    /// Consumes the next JSON value of the input, and appends its canonical spelling to the output.
    fn write_value(&mut self) {
        match self.peek() {
            Some('{') => self.write_object(),
            Some('[') => self.write_list(),
            Some('"') => {
                let string = self.read_string();
                self.output += &string;
            }
            _ => {
                let end = self.input.find([',', ']', '}', ' ', ':']).unwrap_or(self.input.len());
                let token = self.take(end);
                self.output += &canonical_number(token);
            }
        }
    }

    /// Skips white space and returns the next character.
    fn peek(&mut self) -> Option<char> {
        self.input = self.input.trim_start();
        self.input.chars().next()
    }

    fn take(&mut self, byte_count: usize) -> &'a str {
        let (taken, unread) = self.input.split_at(byte_count);
        self.input = unread;
        taken
    }

    /// Skips white space and one punctuation character, which valid JSON must have here.
    fn skip(&mut self, punctuation: char) {
        self.input = self.input.trim_start().strip_prefix(punctuation).expect("the text is valid JSON");
    }

    fn write_list(&mut self) {
        self.skip('[');
        self.output.push('[');
        while self.peek() != Some(']') {
            if self.peek() == Some(',') {
                self.skip(',');
                self.output += ", ";
            }
            self.write_value();
        }

        self.skip(']');
        self.output.push(']');
    }

    /// Writes an object with sorted keys. If a key occurs twice, its last value counts, as in most libraries.
    fn write_object(&mut self) {
        self.skip('{');
        let mut fields = Vec::new();
        while self.peek() != Some('}') {
            if self.peek() == Some(',') {
                self.skip(',');
            }

            let key = self.read_string();
            self.skip(':');

            // Write the value to an empty buffer, so that it can be sorted with its key.
            let outer_output = std::mem::take(&mut self.output);
            self.write_value();
            let value = std::mem::replace(&mut self.output, outer_output);
            fields.push((key, value));
        }

        self.skip('}');
        // `dedup_by` keeps the first of equal keys, so the last occurrence must come first.
        fields.reverse();
        fields.sort_by(|(a, _), (b, _)| a.cmp(b));
        fields.dedup_by(|(a, _), (b, _)| a == b);

        let fields: Vec<String> = fields.iter().map(|(key, value)| format!("{key}: {value}")).collect();
        _ = write!(self.output, "{{{}}}", fields.join(", "));
    }

    /// Consumes a string literal, and returns it with its quotes and with normalized escapes.
    fn read_string(&mut self) -> String {
        self.input = self.input.trim_start();
        let string = self.take(string_literal_len(self.input));
        if string.contains('\\') { normalize_escapes(string) } else { string.to_owned() }
    }
}

/// Returns the length in bytes of the string literal with which `json` begins, including its quotes.
fn string_literal_len(json: &str) -> usize {
    let mut is_escaped = false;
    for (offset, byte) in json.bytes().enumerate().skip(1) {
        if byte == b'"' && !is_escaped {
            return offset + 1;
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    json.len()
}

/// Rewrites a quoted string so that it escapes only what JSON requires.
fn normalize_escapes(string: &str) -> String {
    let mut text = String::with_capacity(string.len());
    let mut unread = &string[1..string.len() - 1];
    text.push('"');
    while let Some(offset) = unread.find('\\') {
        text += &unread[..offset];
        let escape = unread.as_bytes()[offset + 1];
        unread = &unread[offset + 2..];
        match escape {
            b'u' => unread = push_unicode_escape(&mut text, unread),
            b'/' => text.push('/'),
            _ => text.extend(['\\', char::from(escape)]),
        }
    }
    text + unread + "\""
}

/// Appends the character of a `\u` escape, and returns the input that follows it.
/// `input` starts with four hex digits, or with the ten bytes of a surrogate pair such as `d83d\ude00`.
fn push_unicode_escape<'a>(text: &mut String, input: &'a str) -> &'a str {
    let code_unit = parse_code_unit(input).unwrap_or_default();
    let rest = &input[4..];
    if let Some(c) = char::from_u32(code_unit.into()) {
        push_escaped(text, c);
        return rest;
    }

    if let Some(next_escape) = rest.strip_prefix("\\u")
        && let Some(low_surrogate) = parse_code_unit(next_escape)
        && let Some(Ok(c)) = char::decode_utf16([code_unit, low_surrogate]).next()
    {
        text.push(c);
        return &next_escape[4..];
    }

    // An unpaired surrogate, which a Rust string cannot contain, stays escaped.
    _ = write!(text, "\\u{code_unit:04x}");
    rest
}

/// Parses the four hex digits with which `text` begins.
fn parse_code_unit(text: &str) -> Option<u16> {
    u16::from_str_radix(text.get(..4)?, 16).ok()
}

/// Appends a character to the content of a JSON string, with an escape only if JSON requires one.
fn push_escaped(text: &mut String, c: char) {
    match c {
        '"' | '\\' => text.extend(['\\', c]),
        '\n' => *text += "\\n",
        '\r' => *text += "\\r",
        '\t' => *text += "\\t",
        '\u{8}' => *text += "\\b",
        '\u{c}' => *text += "\\f",
        c if c < ' ' => _ = write!(text, "\\u{:04x}", u32::from(c)),
        c => text.push(c),
    }
}

/// Returns the canonical spelling of a number. The words true, false and null are returned unchanged.
fn canonical_number(token: &str) -> String {
    if token == "-0" {
        return "0".to_owned();
    }

    let is_number = token.starts_with(|c: char| c == '-' || c.is_ascii_digit());
    let is_float = is_number && token.contains(['.', 'e', 'E']);
    if !is_float {
        return token.to_owned();
    }

    match token.parse::<f64>() {
        // This also matches -0.0, which is equal to 0.0.
        Ok(0.0) => "0.0".to_owned(),
        Ok(float) if float.is_finite() => format!("{float:?}"),
        _ => canonical_huge_float(token),
    }
}

/// Normalises a number that overflows `f64` to `<digits>e<exponent>` with the fewest digits: `1.50e400`
/// becomes `15e399`.
fn canonical_huge_float(token: &str) -> String {
    let (digits, exponent) = token.split_once(['e', 'E']).unwrap_or((token, "0"));
    let Ok(exponent) = exponent.parse::<i64>() else { return token.to_owned() };
    let (integer, fraction) = digits.split_once('.').unwrap_or((digits, ""));

    // Dropping the point and the trailing zeros changes the exponent.
    let mantissa = format!("{}{fraction}", integer.trim_start_matches('-'));
    let significant = mantissa.trim_start_matches('0').trim_end_matches('0');
    let trailing_zeros = mantissa.len() - mantissa.trim_end_matches('0').len();
    let exponent = i128::from(exponent) - fraction.len() as i128 + trailing_zeros as i128;

    let sign = if token.starts_with('-') { "-" } else { "" };
    format!("{sign}{significant}e{exponent}")
}

#[cfg(test)]
mod tests {
    use super::canonical;

    fn are_equal(a: &str, b: &str) -> bool {
        let normalize = |text: &str| canonical(text).unwrap_or_else(|| text.to_owned());
        normalize(a) == normalize(b)
    }

    #[test]
    fn equivalent_spellings_have_one_canonical_form() {
        for (a, b) in [
            (r#""é""#, r#""\u00e9""#),
            (r#""\u00E9""#, r#""\u00e9""#),
            (r#""\/""#, r#""/""#),
            (r#""\n\t\"\\""#, r#""\u000a\u0009\u0022\u005c""#),
            (r#""\ud83d\ude00""#, r#""😀""#),
            ("1e2", "100.0"),
            ("1E+2", "1e2"),
            ("-0", "0"),
            ("-0.0", "0.0"),
            ("0.10", "0.1"),
            ("1e400", "10E+399"),
            ("-1.50e400", "-15e399"),
            (r#"{"a": 1, "b": [1e1, "\u0041"]}"#, r#"{"b": [10.0, "A"], "a": 1}"#),
            (r#"{"a": 1, "a": 2}"#, r#"{"a": 2}"#),
            ("[]", "[]"),
        ] {
            assert!(are_equal(a, b), "{a} {b}: {:?} {:?}", canonical(a), canonical(b));
        }
    }

    #[test]
    fn different_values_stay_different() {
        for (a, b) in [
            ("0", "0.0"),
            ("1", "\"1\""),
            ("18446744073709551616", "18446744073709551617"),
            ("1e400", "1e401"),
            ("1e400", "-1e400"),
            (r#""\ud83d""#, r#""\ud83e""#),
            (r#""\\u0041""#, r#""A""#),
            ("[1, 2]", "[2, 1]"),
            ("{}", "[]"),
            ("null", "\"null\""),
        ] {
            assert!(!are_equal(a, b), "{a} {b}");
        }
    }

    #[test]
    fn canonical_text_is_not_copied() {
        for text in ["\"n0-12\"", "null", "12345678901234567890", "0.5", r#"{"a": [1, 2]}"#, r#""a\nb""#] {
            assert_eq!(canonical(text), None, "{text}");
        }
    }
}
