//! Tolerates common deviations from JSON: comments, trailing commas, typographic quotes and unusual white
//! space.
//!
//! Everything that is not JSON is replaced by spaces of the same length, so that positions in the text stay
//! valid.

/// Typographic quotes that word processors use instead of `"`.
const TYPOGRAPHIC_QUOTES: [char; 5] = ['“', '”', '„', '‟', '″'];

/// Blanks out comments and trailing commas, and normalizes quotes and white space.
/// Byte offsets are preserved.
pub(super) fn to_strict_json(text: &str) -> String {
    let mut json = String::with_capacity(text.len());
    // Position of the last comma, if nothing but white space and comments has followed it.
    let mut trailing_comma = None;
    let mut unread = text;
    while let Some(c) = unread.chars().next() {
        let (kind, len) = classify_token(c, unread);
        let (token, after_token) = unread.split_at(len);
        match kind {
            TokenKind::Blank => push_spaces(token, &mut json),
            TokenKind::TypographicString => {
                push_with_plain_quotes(token, &mut json);
                trailing_comma = None;
            }
            TokenKind::Comma => {
                trailing_comma = Some(json.len());
                json.push(',');
            }
            TokenKind::ClosingBracket => {
                if let Some(index) = trailing_comma.take() {
                    json.replace_range(index..=index, " ");
                }
                json.push_str(token);
            }
            TokenKind::Other => {
                json.push_str(token);
                trailing_comma = None;
            }
        }
        unread = after_token;
    }
    json
}

enum TokenKind {
    /// A comment, white space, a space without width, or a byte order mark.
    Blank,
    TypographicString,
    Comma,
    ClosingBracket,
    /// A JSON string, or any other character.
    Other,
}

/// Returns the kind and the length in bytes of the token that begins `text`, whose first character is `c`.
fn classify_token(c: char, text: &str) -> (TokenKind, usize) {
    match c {
        '"' => (TokenKind::Other, string_len(text)),
        ',' => (TokenKind::Comma, 1),
        '}' | ']' => (TokenKind::ClosingBracket, 1),
        '#' => (TokenKind::Blank, line_len(text)),
        '/' if text.starts_with("//") => (TokenKind::Blank, line_len(text)),
        '/' if text.starts_with("/*") => {
            (TokenKind::Blank, text[2..].find("*/").map_or(text.len(), |end| end + "/**/".len()))
        }
        '\u{feff}' | '\u{200b}' => (TokenKind::Blank, c.len_utf8()),
        _ if c.is_whitespace() => (TokenKind::Blank, c.len_utf8()),
        _ if TYPOGRAPHIC_QUOTES.contains(&c) => (TokenKind::TypographicString, typographic_string_len(text)),
        _ => (TokenKind::Other, c.len_utf8()),
    }
}

/// Appends a typographically quoted string, with `"` in place of both quotes.
/// A typographic quote has more bytes than `"`, so spaces outside the quotes make up the length.
/// A quote that is not closed is a token of one character, and is appended unchanged.
fn push_with_plain_quotes(token: &str, json: &mut String) {
    let mut content = token.chars();
    let (Some(opening), Some(closing)) = (content.next(), content.next_back()) else {
        json.push_str(token);
        return;
    };

    json.push_str(&" ".repeat(opening.len_utf8() - 1));
    json.push('"');
    json.push_str(content.as_str());
    json.push('"');
    json.push_str(&" ".repeat(closing.len_utf8() - 1));
}

/// Appends as many spaces to `json` as `text` has bytes. Line breaks stay.
fn push_spaces(text: &str, json: &mut String) {
    json.extend(text.bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }));
}

/// Returns the length of the first line in bytes, without its line break.
fn line_len(text: &str) -> usize {
    text.find(['\n', '\r']).unwrap_or(text.len())
}

/// Returns the length in bytes of the JSON string at the start of a text, with its quotes, or 1 if the string
/// does not end on its line.
fn string_len(text: &str) -> usize {
    let mut is_escaped = false;
    for (index, byte) in text.bytes().enumerate().skip(1) {
        match byte {
            b'\n' | b'\r' => return 1,
            b'"' if !is_escaped => return index + 1,
            _ => is_escaped = byte == b'\\' && !is_escaped,
        }
    }
    1
}

/// Returns the byte length of the typographically quoted string that begins `text`.
/// If it is unclosed, only its opening quote counts.
fn typographic_string_len(text: &str) -> usize {
    let is_delimiter = |c: char| "\n\r\"".contains(c) || TYPOGRAPHIC_QUOTES.contains(&c);
    match text.char_indices().skip(1).find(|(_, c)| is_delimiter(*c)) {
        Some((index, c)) if TYPOGRAPHIC_QUOTES.contains(&c) => index + c.len_utf8(),
        _ => text.chars().next().map_or(0, char::len_utf8),
    }
}

/// Recognizes common syntax errors, and returns the position and a hint.
/// `offset` is where the parser stopped.
pub(super) fn diagnose(text: &str, offset: usize) -> Option<(usize, &'static str)> {
    if let Some(hint) = diagnose_file(text) {
        return Some((0, hint));
    }
    let hint = diagnose_position(text, offset)?;
    Some((offset, hint))
}

/// Returns a hint if the text as a whole is something other than JSON.
fn diagnose_file(text: &str) -> Option<&'static str> {
    match text.trim_start() {
        "" => Some("the file is empty"),
        start if start.starts_with('<') => Some("this is a web page; download the file itself"),
        start if start.starts_with("```") => {
            Some("this is part of a Markdown page; remove the lines with ```")
        }
        start if is_yaml(start) => {
            Some("this looks like YAML, and a scenario is JSON: { \"name\": \"...\", ... }")
        }
        _ => None,
    }
}

/// Returns a hint about the character at which the parser stopped.
fn diagnose_position(text: &str, offset: usize) -> Option<&'static str> {
    let before = text[..offset].trim_end();
    match text[offset..].chars().next() {
        None => Some("the text ends too early: a bracket or a quote is not closed"),
        Some('\'' | '‘' | '’' | '`') => Some("write strings in double quotes"),
        Some(c) if c.is_alphabetic() && before.ends_with(['{', ',']) => Some("write keys in double quotes"),
        Some(c) if c.is_alphabetic() && before.ends_with([':', '[']) => {
            Some("write a number, or a string in double quotes")
        }
        Some('"' | '{' | '[') if !before.ends_with(['{', '[', ',', ':']) => {
            Some("a comma is missing before this position")
        }
        Some('}' | ']') if before.ends_with(',') => Some("remove the comma before this bracket"),
        Some('=') => Some("write a colon between a key and its value"),
        Some(_) => None,
    }
}

/// Returns whether a text starts like YAML: with a document marker or with a key without quotes.
fn is_yaml(start: &str) -> bool {
    let line = start.lines().next().unwrap_or_default();
    if line == "---" {
        return true;
    }

    let Some((key, _)) = line.split_once(':') else { return false };
    !key.is_empty() && key.chars().all(|c| c.is_alphanumeric() || "_-$. ".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_trailing_commas_become_spaces() {
        for (text, expected) in [
            ("{ \"a\": 1, // one\n}", "{ \"a\": 1        \n}"),
            ("[1, /* two\n */ 2, ]", "[1,       \n    2  ]"),
            ("[1 /*/ two */]", "[1           ]"),
            ("[1,\u{200b}]", "[1    ]"),
            ("{ # none\n}", "{       \n}"),
            ("{\u{a0}\"a\":\u{a0}1 }", "{  \"a\":  1 }"),
            ("{ “a”: „b” }", "{   \"a\"  :   \"b\"   }"),
            // Some editors end lines with a carriage return only.
            ("{ // one\r\"a\": 1 }", "{        \"a\": 1 }"),
            // Strings stay as they are.
            (r#"{ "a//": "b, } # “c” \" // d" }"#, r#"{ "a//": "b, } # “c” \" // d" }"#),
            // Other errors are not corrected.
            ("[1,, 2]", "[1,, 2]"),
            ("{ \"a }\n", "{ \"a }\n"),
        ] {
            let json = to_strict_json(text);
            assert_eq!((json.as_str(), json.len()), (expected, text.len()));
        }
    }
}
