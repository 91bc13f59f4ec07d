//! Converts EDN, as Clojure prints it, to JSON: the same history then gives the same values in both
//! notations.
//!
//! Keywords, symbols and characters become strings, lists and sets become arrays, and tags are dropped.
//! Numbers keep all their digits. No library is used: `edn-rs` is deprecated, and `clojure-reader` 0.7 has no
//! limit on nesting, refuses the escapes `\u`, `\f` and `\b`, and needs crates for big numbers to read `7N`.

use std::borrow::Cow;

use rumormill_node::value::MAX_DEPTH;

use super::quote;

/// What is wrong with a form.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum EdnError {
    #[error("a `{0}` is missing")]
    Unclosed(char),
    #[error("`{0}` is unexpected")]
    Unexpected(char),
    #[error("a value is missing")]
    NoValue,
    #[error("{0} is not a number")]
    BadNumber(String),
    #[error("a string has an unknown escape")]
    BadEscape,
    #[error("it is nested deeper than {MAX_DEPTH} levels")]
    TooDeep,
}

/// A position in a text of EDN.
pub(super) struct EdnReader<'a> {
    text: &'a str,
    pub(super) offset: usize,
}

impl<'a> EdnReader<'a> {
    pub(super) fn new(text: &'a str, offset: usize) -> EdnReader<'a> {
        EdnReader { text, offset }
    }

    /// Appends the next form to `json`.
    pub(super) fn convert(&mut self, json: &mut String) -> Result<(), EdnError> {
        self.convert_form(json, 0)
    }

    /// Skips white space, commas, comments and forms after `#_`, and returns the next byte.
    pub(super) fn peek(&mut self) -> Result<Option<u8>, EdnError> {
        self.peek_at(0)
    }

    fn peek_at(&mut self, depth: usize) -> Result<Option<u8>, EdnError> {
        loop {
            match self.text.as_bytes()[self.offset..] {
                [b' ' | b'\t' | b'\n' | b'\x0c' | b',', ..] => self.offset += 1,
                // A no-break space, as in text that was copied from a web page.
                [0xC2, 0xA0, ..] => self.offset += 2,
                [b';', ..] => self.offset += self.rest().find('\n').unwrap_or(self.rest().len()),
                [b'#', b'_', ..] => {
                    self.offset += 2;
                    self.convert_form(&mut String::new(), depth + 1)?;
                }
                [byte, ..] => return Ok(Some(byte)),
                [] => return Ok(None),
            }
        }
    }

    fn rest(&self) -> &'a str {
        &self.text[self.offset..]
    }

    fn convert_form(&mut self, json: &mut String, depth: usize) -> Result<(), EdnError> {
        if depth > MAX_DEPTH {
            return Err(EdnError::TooDeep);
        }
        match self.peek_at(depth)?.ok_or(EdnError::NoValue)? {
            b'[' => self.convert_sequence(b']', json, depth),
            b'(' => self.convert_sequence(b')', json, depth),
            b'{' => self.convert_map(json, depth),
            b'#' => self.convert_dispatch(json, depth),
            b'"' => self.take_string().map(|text| push_string(&text, json)),
            close @ (b']' | b')' | b'}') => Err(EdnError::Unexpected(close.into())),
            b'\\' => {
                // The character itself may be a delimiter.
                let start = self.offset + 1;
                self.offset = start + self.text[start..].chars().next().ok_or(EdnError::NoValue)?.len_utf8();
                self.take_word();
                push_string(&self.text[start..self.offset], json);
                Ok(())
            }
            _ => convert_word(self.take_word(), json),
        }
    }

    /// Returns whether a collection has another element. If not, consumes its closing bracket.
    fn has_element(&mut self, close: u8, depth: usize) -> Result<bool, EdnError> {
        let has_element = self.peek_at(depth)?.ok_or(EdnError::Unclosed(close.into()))? != close;
        self.offset += usize::from(!has_element);
        Ok(has_element)
    }

    fn convert_sequence(&mut self, close: u8, json: &mut String, depth: usize) -> Result<(), EdnError> {
        self.offset += 1;
        json.push('[');
        while self.has_element(close, depth)? {
            self.convert_form(json, depth + 1)?;
            json.push(',');
        }
        close_collection(json, ']');
        Ok(())
    }

    fn convert_map(&mut self, json: &mut String, depth: usize) -> Result<(), EdnError> {
        self.offset += 1;
        json.push('{');
        while self.has_element(b'}', depth)? {
            let key_offset = self.offset;
            let key_start = json.len();
            self.convert_form(json, depth + 1)?;
            if !json[key_start..].starts_with('"') {
                // The key as it was written.
                // Its JSON would be escaped again at each level of nesting, and double in length.
                json.truncate(key_start);
                push_string(&self.text[key_offset..self.offset], json);
            }

            json.push(':');
            if self.peek_at(depth)? == Some(b'}') {
                return Err(EdnError::NoValue);
            }

            self.convert_form(json, depth + 1)?;
            json.push(',');
        }

        close_collection(json, '}');
        Ok(())
    }

    /// Converts a form that begins with `#`: a set, a symbolic value such as `##Inf`, a var, a pattern, an
    /// object, or a tagged form.
    fn convert_dispatch(&mut self, json: &mut String, depth: usize) -> Result<(), EdnError> {
        if self.rest().starts_with("##") || self.rest().starts_with("#'") {
            push_string(self.take_word(), json);
            return Ok(());
        }

        if let Some(close) =
            [("#\"", '"'), ("#<", '>')].iter().find(|(open, _)| self.rest().starts_with(open))
        {
            return self.take_verbatim(close.1).map(|text| push_string(text, json));
        }

        if !self.rest().starts_with("#{") {
            self.take_word();
            return self.convert_form(json, depth + 1);
        }

        self.offset += 2;
        let mut elements = Vec::new();
        while self.has_element(b'}', depth)? {
            let mut element = String::new();
            self.convert_form(&mut element, depth + 1)?;
            elements.push(element);
        }

        // Equal sets become equal arrays. Shorter texts come first, so that numbers ascend.
        elements.sort_unstable_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
        json.extend(["[", &elements.join(","), "]"]);
        Ok(())
    }

    fn take_word(&mut self) -> &'a str {
        let bytes = self.text.as_bytes();
        let start = self.offset;
        while self.offset < bytes.len() {
            match bytes[self.offset] {
                b' ' | b'\t' | b'\n' | b'\x0c' | b',' | b';' | b'"' => break,
                b'[' | b']' | b'(' | b')' | b'{' | b'}' => break,
                0xC2 if bytes[self.offset + 1] == 0xA0 => break,
                _ => self.offset += 1,
            }
        }
        &self.text[start..self.offset]
    }

    /// Takes a form such as `#"\d+"`, whose escapes are not those of strings, and returns the text between
    /// its delimiters.
    fn take_verbatim(&mut self, close: char) -> Result<&'a str, EdnError> {
        let rest = &self.rest()[2..];
        let mut is_escaped = false;
        let is_end = |c: char| {
            let is_end = c == close && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            is_end
        };
        let text = &rest[..rest.find(is_end).ok_or(EdnError::Unclosed(close))?];
        if close == '>' && text.contains('\n') {
            return Err(EdnError::Unclosed(close));
        }

        self.offset += text.len() + 3;
        Ok(text)
    }

    fn take_string(&mut self) -> Result<Cow<'a, str>, EdnError> {
        self.offset += 1;
        let mut text = Cow::Borrowed("");
        loop {
            let length = self.rest().find(['"', '\\']).ok_or(EdnError::Unclosed('"'))?;
            text += &self.rest()[..length];
            self.offset += length + 1;
            if self.text.as_bytes()[self.offset - 1] == b'"' {
                return Ok(text);
            }

            // The escapes are those of JSON. The two halves of a surrogate pair are read together.
            let length = match self.rest().as_bytes() {
                [b'u', b'd' | b'D', b'8'..=b'9' | b'a'..=b'b' | b'A'..=b'B', ..] => 11,
                [b'u', ..] => 5,
                _ => 1,
            };
            let escape = self.rest().get(..length).ok_or(EdnError::BadEscape)?;
            let unescaped = serde_json::from_str::<String>(&format!("\"\\{escape}\""));
            text.to_mut().push_str(&unescaped.map_err(|_| EdnError::BadEscape)?);
            self.offset += length;
        }
    }
}

fn close_collection(json: &mut String, close: char) {
    if json.ends_with(',') {
        json.pop();
    }
    json.push(close);
}

fn push_string(text: &str, json: &mut String) {
    if text.bytes().any(|byte| matches!(byte, ..b' ' | b'"' | b'\\')) {
        json.push_str(&serde_json::Value::from(text).to_string());
    } else {
        json.push('"');
        json.push_str(text);
        json.push('"');
    }
}

/// Converts a keyword, a symbol or a number.
fn convert_word(word: &str, json: &mut String) -> Result<(), EdnError> {
    match word.as_bytes() {
        b"nil" | b"null" => json.push_str("null"),
        b"true" | b"false" | b"0" => json.push_str(word),
        b":" => return Err(EdnError::Unexpected(':')),
        [b':', ..] => push_string(&word[1..], json),
        [b'1'..=b'9', rest @ ..] if rest.iter().all(u8::is_ascii_digit) => json.push_str(word),
        [b'0'..=b'9', ..] | [b'+' | b'-', b'0'..=b'9', ..] => {
            let is_number = |text: &str| {
                text.starts_with(|c: char| c == '-' || c.is_ascii_digit())
                    && serde_json::from_str::<serde::de::IgnoredAny>(text).is_ok()
            };

            let unsigned = word.trim_prefix('+');
            let number = unsigned.strip_suffix(['N', 'M']).unwrap_or(unsigned);
            let is_ratio = number.split_once('/').is_some_and(|(a, b)| is_number(a) && is_number(b));
            if is_number(number) {
                json.push_str(number);
            } else if is_ratio || word.starts_with("0x") {
                // Clojure prints the address of a Java object in hexadecimal.
                push_string(word, json);
            } else {
                return Err(EdnError::BadNumber(quote(word)));
            }
        }
        _ => push_string(word, json),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn convert(edn: &str) -> Result<String, EdnError> {
        let mut json = String::new();
        EdnReader::new(edn, 0).convert(&mut json).map(|()| json)
    }

    #[test]
    fn forms_become_json() {
        for (edn, json) in [
            ("{:a/b nil, \"c\" (1 -2.5e3 +3)}", r#"{"a/b":null,"c":[1,-2.5e3,3]}"#),
            (
                "[7N 1.50M 123456789012345678901234567890N 1/3 ##Inf]",
                r###"[7,1.50,123456789012345678901234567890,"1/3","##Inf"]"###,
            ),
            ("#{10 9 #_ 8 ; comment\n}", "[9,10]"),
            (
                "#a.b.Op{:id #uuid \"0a\", [1 2] #object[Foo 0x1f \"x\"]}",
                r#"{"id":"0a","[1 2]":["Foo","0x1f","x"]}"#,
            ),
            (r#"["\u00e9\ud83d\ude00\f\"" \] \space]"#, r#"["é😀\f\"","]","space"]"#),
        ] {
            assert_eq!(convert(edn).as_deref(), Ok(json));
        }
    }

    #[test]
    fn damaged_forms_are_errors() {
        assert_eq!(convert("{:a [1}"), Err(EdnError::Unexpected('}')));
        assert_eq!(convert("{:a 1 :b}"), Err(EdnError::NoValue));
        assert_eq!(convert("[\"a]"), Err(EdnError::Unclosed('"')));
        assert_eq!(convert("[12x]"), Err(EdnError::BadNumber("`12x`".to_owned())));
        for nested in ["[", "#a ", "#_", "{"] {
            assert_eq!(convert(&nested.repeat(100_000)), Err(EdnError::TooDeep));
        }
    }

    proptest! {
        #[test]
        fn any_text_gives_json_or_an_error(edn in r##"([\[\](){}#_:;,"\\ 0-9a-fuNM.+/é\n\x01\u{a0}-]){0,16}"##) {
            if let Ok(json) = convert(&edn) {
                prop_assert!(serde_json::from_str::<serde::de::IgnoredAny>(&json).is_ok(), "{json}");
            }
        }
    }
}
