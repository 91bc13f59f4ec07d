//! SQL statements and their results as text, for both PostgreSQL and MySQL. This module knows no wire format,
//! and parses no SQL.

use std::ops::Range;

use rumormill_node::base::text::format_count;

use super::message::{Effect, MAX_TEXT_CHARS, Message, MessageKind, describe_value};

pub(super) const NULL: &str = "NULL";
/// Stands for a statement whose preparation is not among the events.
pub(super) const UNKNOWN_STATEMENT: &str = "<a statement that was prepared earlier>";

/// A list of selected columns that is longer than this, in bytes, is left out of a long statement. The result
/// names them.
const MAX_COLUMNS_BYTES: usize = 40;

/// Returns a value as it would stand in a statement.
pub(super) fn to_literal(data: &[u8]) -> String {
    let text = describe_value(data);
    let is_number = text.parse::<f64>().is_ok() && !text.contains(char::is_alphabetic);
    if is_number { text } else { format!("'{}'", text.replace('\'', "''")) }
}

/// Returns where a statement has `marker` and the digits after it, outside quotes and comments.
pub(super) fn find_placeholders(statement: &str, marker: u8) -> Vec<Range<usize>> {
    let bytes = statement.as_bytes();
    let skip = |start: usize, end: &str| {
        statement[start..].find(end).map_or(bytes.len(), |length| start + length + end.len())
    };

    let mut places = Vec::new();
    let mut offset = 0;
    while offset < bytes.len() {
        offset = match bytes[offset..] {
            [b'\'' | b'"' | b'`', ..] => skip(offset + 1, &statement[offset..=offset]),
            [b'-', b'-', ..] => skip(offset, "\n"),
            [b'/', b'*', ..] => skip(offset, "*/"),
            [first, ref rest @ ..] if first == marker => {
                let end = offset + 1 + rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
                places.push(offset..end);
                end
            }
            _ => offset + 1,
        };
    }
    places
}

/// Puts parameters in place of `$1`, `$2` and so on, or of each `?`.
pub(super) fn with_parameters(statement: &str, marker: u8, parameters: &[String]) -> String {
    let places = find_placeholders(statement, marker);
    if places.is_empty() && !parameters.is_empty() {
        return format!("{statement} with {}", parameters.join(", "));
    }

    let mut text = String::new();
    let mut copied = 0;
    for (place, position) in places.into_iter().zip(1..MAX_TEXT_CHARS) {
        let number =
            if marker == b'?' { Some(position) } else { statement[place.start + 1..place.end].parse().ok() };
        if let Some(parameter) = number.and_then(|number| parameters.get(number.checked_sub(1)?)) {
            text += &statement[copied..place.start];
            text += parameter;
            copied = place.end;
        }
    }
    text + &statement[copied..]
}

pub(super) fn to_request(statement: &str) -> Message {
    let statement = without_leading_comments(statement).trim_end().trim_end_matches(';');
    let code = statement.split('\'').step_by(2).collect::<String>().to_ascii_lowercase();
    let effects: Vec<Effect> = code.split(';').map(find_effect).collect();
    let strongest =
        [Effect::Writes, Effect::Reads, Effect::Controls].into_iter().find(|effect| effects.contains(effect));
    Message::new(MessageKind::Request(strongest.unwrap_or(Effect::Prepares)), statement)
}

fn without_leading_comments(mut statement: &str) -> &str {
    loop {
        statement = statement.trim_start();
        let split = [("--", "\n"), ("/*", "*/")]
            .iter()
            .find_map(|(start, end)| statement.strip_prefix(start)?.split_once(end));

        match split {
            Some((_, rest)) if !rest.trim().is_empty() => statement = rest,
            Some(_) | None => return statement,
        }
    }
}

fn find_effect(statement: &str) -> Effect {
    let has_any = |parts: &[&str]| parts.iter().any(|part| statement.contains(part));
    match statement.split(|c: char| !c.is_ascii_alphabetic()).find(|word| !word.is_empty()) {
        Some("begin" | "start" | "commit" | "end" | "rollback" | "abort" | "savepoint" | "release") => {
            Effect::Controls
        }
        Some("set") if has_any(&["autocommit", "isolation"]) => Effect::Controls,
        Some("set")
            if has_any(&[
                "names ",
                "client_",
                "datestyle",
                "extra_float",
                "application_name",
                "sql_mode",
            ]) =>
        {
            Effect::Prepares
        }
        Some("set") => Effect::Controls,
        Some("select") if statement == "select 1" || has_any(&["pg_catalog.", "select @@", "version()"]) => {
            Effect::Prepares
        }
        Some("select") => Effect::Reads,
        Some("with") if !has_any(&["insert", "update", "delete"]) => Effect::Reads,
        Some("show" | "deallocate" | "ping") | None => Effect::Prepares,
        Some(_) => Effect::Writes,
    }
}

/// Shortens what object-relational mappers write: quoted names, the name of the only table before each
/// column, and long lists of columns.
pub(crate) fn abbreviate(statement: &str) -> String {
    let lower = statement.to_ascii_lowercase();
    let table = [" from ", "update ", " into "].iter().find_map(|word| Some(lower.find(word)? + word.len()));
    let table = table.and_then(|start| statement[start..].split(' ').next());
    let has_one_table = !lower.contains(" join ") && lower.matches(" from ").count() <= 1;

    let mut parts: Vec<String> = statement.split('\'').map(str::to_owned).collect();
    for code in parts.iter_mut().step_by(2) {
        if has_one_table && let Some(table) = table {
            for before in [" ", "("] {
                *code = code.replace(&format!("{before}{table}."), before);
            }
        }
        code.retain(|c| c != '"' && c != '`');
    }

    let mut text = parts.join("'");

    let start = "select ".len();
    if lower.starts_with("select ")
        && let Some(end) = text.to_ascii_lowercase().find(" from ")
        && text
            .get(start..end)
            .is_some_and(|columns| columns.len() > MAX_COLUMNS_BYTES && !columns.contains('('))
    {
        text.replace_range(start..end, "..");
    }
    text
}

/// A column of a result.
#[derive(Clone, Debug)]
pub(super) struct Column {
    pub(super) name: String,
    /// The type, as its protocol numbers it.
    pub(super) type_id: u64,
}

/// The rows of a result, as far as a message can show them.
#[derive(Clone, Debug, Default)]
pub(super) struct Rows {
    pub(super) count: u64,
    text: String,
}

impl Rows {
    /// Adds a row. Only the first one names its columns.
    pub(super) fn push(&mut self, columns: &[Column], mut values: Vec<String>) {
        self.count += 1;
        if self.count == 1 {
            for (value, column) in
                values.iter_mut().zip(columns).filter(|(_, column)| column.name != "?column?")
            {
                *value = format!("{}={value}", column.name);
            }
            self.text = values.join(", ");
        } else if self.text.chars().nth(MAX_TEXT_CHARS).is_none() {
            self.text += &format!(" | {}", values.join(", "));
        }
    }

    pub(super) fn into_text(self) -> String {
        match self.count {
            0 => "no rows".to_owned(),
            count if self.text.trim_matches([' ', '|']).is_empty() => format_count(count, "row"),
            1 => self.text,
            count => format!("{}: {}", format_count(count, "row"), self.text),
        }
    }
}

/// Formats a time of day, with a fraction only if it has one.
pub(super) fn format_clock(micros: u64) -> String {
    let seconds = micros / 1_000_000;
    let text = format!(
        "{:02}:{:02}:{:02}.{:06}",
        seconds / 3_600,
        seconds / 60 % 60,
        seconds % 60,
        micros % 1_000_000
    );
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}
