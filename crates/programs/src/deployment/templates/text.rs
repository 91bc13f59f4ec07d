//! A text with variables, and how their values are escaped for the place in which it is used.
//!
//! `$ID` and the keys are filled in before a run.
//! Named values are known only to the client, and never reach a scenario.

use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};
use rumormill_node::base::text::truncate_chars;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Values, Variable};
use crate::deployment::http::HttpRequest;
use crate::deployment::http::selector::to_text;

/// Maximum length of an unknown variable in an error, in characters.
const MAX_NAME_CHARS: usize = 40;

/// All characters but those that mean nothing in a URL (RFC 3986, section 2.3).
const RESERVED_IN_URLS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// A text that may have variables, such as $ID, $KEY or $TOKEN.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct TextTemplate {
    pub(in crate::deployment) source: String,
    parts: Vec<Part>,
}

#[derive(Clone, Debug, PartialEq)]
enum Part {
    Text(String),
    Variable(Variable),
    /// A value that `keep` names, or a variable of the environment.
    Named(String),
}

/// The value of a name, and where it comes from.
#[derive(Clone, Debug)]
pub struct NamedValue {
    pub value: Value,
    /// Whether it has a type of JSON. A header, a match or a variable of the environment is only characters.
    pub is_typed: bool,
    /// The path of the request whose response had it. As a link, it is relative to that.
    pub base: String,
}

impl NamedValue {
    /// Returns a value that comes from no response. It has no type.
    pub fn new(value: impl Into<Value>) -> NamedValue {
        NamedValue { value: value.into(), is_typed: false, base: "/".to_owned() }
    }

    fn escape(&self, syntax: Syntax, before: &str) -> String {
        let text = to_text(&self.value);
        if syntax == Syntax::Json && !self.is_typed && text.parse::<serde_json::Number>().is_ok() {
            return text;
        }
        syntax.escape(&self.value, before)
    }
}

/// The syntax of the text around a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Syntax {
    /// A path, a query or a form.
    Url,
    Header,
    Json,
    Xml,
    Plain,
}

impl TryFrom<String> for TextTemplate {
    type Error = String;

    fn try_from(source: String) -> Result<TextTemplate, String> {
        let mut parts = Vec::new();
        let mut rest = source.as_str();
        while let Some((text, after)) = rest.split_once('$') {
            let part;
            (part, rest) = parse_after_dollar(after)?;
            parts.extend([Part::Text(text.to_owned()), part]);
        }

        parts.push(Part::Text(rest.to_owned()));
        parts.retain(|part| *part != Part::Text(String::new()));
        Ok(TextTemplate { source, parts })
    }
}

/// Returns what a dollar sign stands for, given the text after it, and the rest of that text.
fn parse_after_dollar(text: &str) -> Result<(Part, &str), String> {
    let dollar = Part::Text("$".to_owned());
    if let Some(rest) = text.strip_prefix('$') {
        return Ok((dollar, rest));
    }

    let word_end = text.find(|c: char| !is_name_char(c)).unwrap_or(text.len());
    let in_braces = text.strip_prefix('{').and_then(|rest| rest.split_once('}'));
    let (name, rest) = in_braces.unwrap_or(text.split_at(word_end));

    // Words such as $set and $filter belong to query languages.
    let looks_like_variable = text.starts_with(|c: char| c.is_ascii_uppercase() || c == '{');
    let is_misspelt = ["id", "key", "key2"].contains(&name);
    match name {
        "ID" => Ok((Part::Variable(Variable::Id), rest)),
        "KEY" => Ok((Part::Variable(Variable::Key), rest)),
        "KEY2" => Ok((Part::Variable(Variable::SecondKey), rest)),
        _ if is_misspelt || (looks_like_variable && !is_name(name)) => Err(format!(
            "unknown variable ${}; write $ID, $KEY, $KEY2 or another name in capitals, ${{ID}} before a letter, and $$ for a dollar sign",
            truncate_chars(name, MAX_NAME_CHARS)
        )),
        _ if looks_like_variable => Ok((Part::Named(name.to_owned()), rest)),
        _ => Ok((dollar, text)),
    }
}

fn is_name_char(character: char) -> bool {
    character.is_ascii_alphanumeric() || character == '_'
}

pub(in crate::deployment) fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(is_name_char)
}

impl From<TextTemplate> for String {
    fn from(template: TextTemplate) -> String {
        template.source
    }
}

impl TextTemplate {
    pub(in crate::deployment) fn has(&self, variable: Variable) -> bool {
        self.parts.contains(&Part::Variable(variable))
    }

    /// Returns the names of the values that only the client knows.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().filter_map(|part| match part {
            Part::Named(name) => Some(name.as_str()),
            Part::Text(_) | Part::Variable(_) => None,
        })
    }

    /// Returns the name with which the text begins, and the template of the rest.
    pub fn split_first_name(&self) -> Option<(&str, TextTemplate)> {
        let (Part::Named(name), rest) = self.parts.split_first()? else { return None };
        Some((name, TextTemplate { source: String::new(), parts: rest.to_vec() }))
    }

    /// Fills in the values of a request. The text must have no names.
    pub(super) fn fill(&self, values: &Values) -> String {
        let to_text = |part: &Part| match part {
            Part::Text(text) => text.clone(),
            Part::Variable(variable) => values.to_text(*variable),
            Part::Named(name) => unreachable!("${name} is filled in by the client"),
        };
        self.parts.iter().map(to_text).collect()
    }

    /// Fills in the values of a request, and returns a template that still has the names.
    pub(super) fn fill_partly(&self, values: &Values) -> String {
        let mut source = String::new();
        for part in self.parts.iter().rev() {
            let text = match part {
                Part::Text(text) => text.replace('$', "$$"),
                Part::Variable(variable) => values.to_text(*variable),
                Part::Named(name)
                    if source.starts_with(is_name_char) || !name.starts_with(char::is_uppercase) =>
                {
                    format!("${{{name}}}")
                }
                Part::Named(name) => format!("${name}"),
            };
            source.insert_str(0, &text);
        }
        source
    }

    /// Returns the text that is sent for a request, or the name of a variable that has no value.
    pub fn render(
        &self,
        request: &HttpRequest,
        find_value: &dyn Fn(&str) -> Option<NamedValue>,
        syntax: Syntax,
    ) -> Result<String, String> {
        let mut text = String::new();
        for part in &self.parts {
            let filled = match part {
                Part::Text(text) => text.clone(),
                Part::Variable(Variable::Id) => request.id.clone().ok_or("ID")?,
                Part::Variable(Variable::Key) => to_text(request.key.as_ref().ok_or("KEY")?),
                Part::Variable(Variable::SecondKey) => return Err("KEY2".to_owned()),
                Part::Named(name) => find_value(name).ok_or(name)?.escape(syntax, &text),
            };
            text += &filled;
        }
        Ok(text)
    }
}

impl Syntax {
    pub fn of_content_type(content_type: &str) -> Syntax {
        let content_type = content_type.to_ascii_lowercase();
        let words = [
            ("json", Syntax::Json),
            ("urlencoded", Syntax::Url),
            ("xml", Syntax::Xml),
            ("html", Syntax::Xml),
        ];

        words
            .into_iter()
            .find(|(word, _)| content_type.contains(word))
            .map_or(Syntax::Plain, |(_, syntax)| syntax)
    }

    /// Returns the form in which a value stays one value after the text `before`.
    pub fn escape(self, value: &Value, before: &str) -> String {
        let text = to_text(value);
        match self {
            // As a segment of a path, these would lead to another resource.
            Syntax::Url if text == "." || text == ".." => text.replace('.', "%2E"),
            Syntax::Url => utf8_percent_encode(&text, RESERVED_IN_URLS).to_string(),
            Syntax::Header if text.contains(char::is_control) => {
                utf8_percent_encode(&text, CONTROLS).to_string()
            }
            Syntax::Json if ends_in_json_string(before) => {
                let quoted = Value::from(text).to_string();
                quoted[1..quoted.len() - 1].to_owned()
            }
            Syntax::Json => value.to_string(),
            Syntax::Xml => quick_xml::escape::escape(text.as_str()).into_owned(),
            Syntax::Header | Syntax::Plain => text,
        }
    }
}

fn ends_in_json_string(json: &str) -> bool {
    let mut is_inside = false;
    let mut characters = json.chars();
    while let Some(character) = characters.next() {
        match character {
            '"' => is_inside = !is_inside,
            '\\' => _ = characters.next(),
            _ => {}
        }
    }
    is_inside
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::deployment::templates::RequestId;

    fn render(source: &str, value: &Value, syntax: Syntax) -> String {
        let values = Values { id: RequestId::Load(7), key: 1, second_key: 2 };
        let saved = TextTemplate::try_from(source.to_owned()).unwrap().fill_partly(&values);
        let template = TextTemplate::try_from(saved).unwrap();
        template.render(&HttpRequest::default(), &|_| Some(NamedValue::new(value.clone())), syntax).unwrap()
    }

    #[test]
    fn a_value_stays_one_value_in_each_syntax() {
        let value = json!("a/\"b\"\r\n<&$V é");
        for (source, syntax, expected) in [
            ("/x/$V?$$V", Syntax::Url, "/x/a%2F%22b%22%0D%0A%3C%26%24V%20%C3%A9?$V"),
            ("$V$ID", Syntax::Header, "a/\"b\"%0D%0A<&$V %C3%A9id00007"),
            (r#"["\"$V", $V]"#, Syntax::Json, r#"["\"a/\"b\"\r\n<&$V é", "a/\"b\"\r\n<&$V é"]"#),
            ("<a>$V</a>", Syntax::Xml, "<a>a/&quot;b&quot;\r\n&lt;&amp;$V é</a>"),
        ] {
            assert_eq!(render(source, &value, syntax).replace("&#13;", "\r"), expected);
        }

        assert_eq!(render("/x/$V", &json!(".."), Syntax::Url), "/x/%2E%2E");
    }

    #[test]
    fn outside_of_quotes_a_value_is_json() {
        for (value, expected) in
            [(json!("17"), "17"), (json!("1, 2"), "\"1, 2\""), (json!({"a": 1}), "{\"a\":1}")]
        {
            assert_eq!(render("$V", &value, Syntax::Json), expected);
        }
        let typed = NamedValue { is_typed: true, ..NamedValue::new("17") };
        assert_eq!(typed.escape(Syntax::Json, ""), "\"17\"");
    }
}
