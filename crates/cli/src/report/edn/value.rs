//! Converts any valid JSON value from a client or node to EDN.
//!
//! The text is read character by character, because JSON has values that Rust's types lack: half of a
//! surrogate pair, and numbers of any size.

use super::{Edn, truncate};

/// The part of a JSON text that is not converted yet.
struct JsonToEdn<'a> {
    chars: std::iter::Peekable<std::str::Chars<'a>>,
}

/// Converts a JSON value as Maelstrom does: lists become vectors, and objects become maps with keywords as
/// keys.
pub(super) fn convert(json: &str) -> Edn {
    JsonToEdn { chars: json.chars().peekable() }.parse_value()
}

/// Formats a text as an EDN string. Characters that a terminal does not show are escaped.
pub(super) fn quoted(text: &str) -> String {
    let mut edn = "\"".to_owned();
    for c in text.chars() {
        push_escaped(c, &mut edn);
    }
    edn + "\""
}

/// Returns whether EDN allows this name for a keyword.
pub(super) fn is_keyword(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic())
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "*+!-_?.$%&=<>".contains(c))
}

/// Returns whether the text is a JSON number. Every JSON number is also a valid EDN number.
pub(super) fn is_number(text: &str) -> bool {
    text.parse::<f64>().is_ok() && serde_json::from_str::<serde_json::Number>(text).is_ok()
}

impl JsonToEdn<'_> {
    fn parse_value(&mut self) -> Edn {
        match self.next_non_space() {
            Some('"') => Edn::Scalar(format!("\"{}\"", self.parse_string())),
            Some('[') => {
                let mut items = Vec::new();
                while self.has_next_element(']') {
                    items.push((None, self.parse_value()));
                }
                Edn::Collection("[", truncate(items), "]")
            }
            Some('{') => {
                let mut fields = Vec::new();
                while self.has_next_element('}') {
                    let key = self.parse_key();
                    let _colon = self.next_non_space();
                    fields.push((Some(key), self.parse_value()));
                }
                Edn::map(fields)
            }
            first => {
                let mut literal: String = first.into_iter().collect();
                while let Some(c) = self.chars.next_if(|c| c.is_ascii_alphanumeric() || "+-.".contains(*c)) {
                    literal.push(c);
                }
                Edn::Scalar(convert_literal(literal))
            }
        }
    }

    fn next_non_space(&mut self) -> Option<char> {
        while self.chars.next_if(|c| c.is_ascii_whitespace()).is_some() {}
        self.chars.next()
    }

    /// Skips to the next element, and returns whether there is one. If not, consumes the closing bracket.
    fn has_next_element(&mut self, close: char) -> bool {
        while self.chars.next_if(|c| c.is_ascii_whitespace() || *c == ',').is_some() {}
        self.chars.peek().is_some() && self.chars.next_if_eq(&close).is_none()
    }

    /// Consumes the key of an object. Returns it as a keyword if possible, otherwise as a string.
    fn parse_key(&mut self) -> Edn {
        let _opening_quote = self.next_non_space();
        let name = self.parse_string();
        Edn::Scalar(if is_keyword(&name) { format!(":{name}") } else { format!("\"{name}\"") })
    }

    /// Consumes a JSON string after its opening quote. Returns its content with EDN escapes.
    fn parse_string(&mut self) -> String {
        let mut edn = String::new();
        while let Some(c) = self.chars.next().filter(|c| *c != '"') {
            match (c, if c == '\\' { self.chars.next() } else { None }) {
                ('\\', Some('u')) => self.parse_unicode_escape(&mut edn),
                ('\\', Some('n')) => edn.push_str("\\n"),
                ('\\', Some('r')) => edn.push_str("\\r"),
                ('\\', Some('t')) => edn.push_str("\\t"),
                ('\\', Some('b')) => edn.push_str("\\u0008"),
                ('\\', Some('f')) => edn.push_str("\\u000c"),
                ('\\', Some(escaped)) => push_escaped(escaped, &mut edn),
                (c, _) => push_escaped(c, &mut edn),
            }
        }
        edn
    }

    /// Converts the digits of a `\u` escape. After a high surrogate it also consumes the following escape.
    fn parse_unicode_escape(&mut self, edn: &mut String) {
        let mut units = vec![self.parse_code_unit()];
        let mut lookahead = self.chars.clone();
        let has_second_escape = (lookahead.next(), lookahead.next()) == (Some('\\'), Some('u'));
        let is_high_surrogate = (0xd800..0xdc00).contains(&units[0]);

        if is_high_surrogate && has_second_escape {
            self.chars = lookahead;
            units.push(self.parse_code_unit());
        }

        for c in char::decode_utf16(units) {
            match c {
                Ok(c) => push_escaped(c, edn),
                Err(error) => edn.push_str(&format!("\\u{:04x}", error.unpaired_surrogate())),
            }
        }
    }

    /// Reads the four digits of a UTF-16 code unit.
    fn parse_code_unit(&mut self) -> u16 {
        let digits: String = self.chars.by_ref().take(4).collect();
        u16::from_str_radix(&digits, 16).unwrap_or(char::REPLACEMENT_CHARACTER as u16)
    }
}

/// Adds a character to an EDN string, escaped if necessary.
fn push_escaped(c: char, edn: &mut String) {
    match c {
        '"' => edn.push_str("\\\""),
        '\\' => edn.push_str("\\\\"),
        '\n' => edn.push_str("\\n"),
        '\r' => edn.push_str("\\r"),
        '\t' => edn.push_str("\\t"),
        ' '..='~' => edn.push(c),
        // Ask `Debug` whether `c` is invisible.
        // Prepend `a`, because `Debug` would also escape a leading combining accent.
        c if format!("{:?}", format!("a{c}")).contains('\\') => {
            for unit in c.encode_utf16(&mut [0; 2]).iter() {
                edn.push_str(&format!("\\u{unit:04x}"));
            }
        }
        c => edn.push(c),
    }
}

/// Converts `null`, a boolean or a number.
fn convert_literal(json: String) -> String {
    let is_float = json.contains(['.', 'e', 'E']);
    match json.parse::<f64>() {
        _ if json == "null" => "nil".to_owned(),
        Ok(float) if is_float && float.is_finite() => format!("{float:?}"),
        // EDN marks integers that need more than 64 bits with the suffix `N`.
        Ok(_) if !is_float && json.parse::<i64>().is_err() => json + "N",
        _ => json,
    }
}
