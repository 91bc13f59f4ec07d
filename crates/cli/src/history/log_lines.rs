//! Finds the entries in Jepsen's log and in its `history.txt`.
//! A line has the process, the type, the function, the value and any error:
//!
//! ```text
//! INFO  jepsen.util - 3   :ok     :cas    [1 4]
//! ```

use super::edn::EdnReader;
use super::entry::Entry;
use super::names::{EntryType, Names};
use super::pairing::Pairing;
use super::{HistoryError, Place, quote};

/// The loggers with which Jepsen's versions print operations.
const LOGGERS: [&str; 2] = ["jepsen.util", "jepsen.print"];

/// The columns of a line that begins like an operation.
struct Columns<'a> {
    process: &'a str,
    entry_type: &'a str,
    function: &'a str,
    /// The value and the error.
    rest: &'a str,
}

pub(super) fn has_operations(text: &str) -> bool {
    text.lines().filter_map(split_columns).any(|columns| columns.parse_type().is_some())
}

/// Passes all entries to `pairing`. Other output of the test is skipped.
pub(super) fn read(text: &str, names: Names<'_>, pairing: &mut Pairing) -> Result<(), HistoryError> {
    for (index, line) in text.split_inclusive('\n').enumerate().filter(|(_, line)| !line.trim().is_empty()) {
        let place = Place::at_line(index + 1);
        let Some(columns) = split_columns(line) else {
            pairing.skip_line(place);
            continue;
        };

        let damaged = |cause: String| HistoryError::at(place, format!("this line is damaged: {cause}"));
        match columns.to_json() {
            Ok(json) => pairing.add(place, &Entry::parse(&json, names).map_err(damaged)?)?,
            Err(_) if !line.ends_with('\n') => pairing.skip_cut_line(place),
            Err(cause) => return Err(damaged(cause)),
        }
    }
    Ok(())
}

/// Splits the message of a line, if it begins with a process and a keyword.
/// After the name of a logger, the process is enough.
fn split_columns(line: &str) -> Option<Columns<'_>> {
    let after_logger = LOGGERS.iter().find_map(|logger| Some(line.split_once(logger)?.1));
    let (mut process, mut rest) = split_word(after_logger.unwrap_or(line));
    if after_logger.is_some() && ["-", ":"].contains(&process) {
        (process, rest) = split_word(rest);
    }

    let (entry_type, rest) = split_word(rest);
    let (function, rest) = split_word(rest);
    let is_process = process == ":nemesis" || process.parse::<u64>().is_ok();
    let columns = Columns { process, entry_type, function, rest };
    let is_operation = match after_logger {
        Some(_) => entry_type.is_empty() || entry_type.starts_with(':') || function.starts_with(':'),
        // The results at the end of a log have lines such as `5 :ok}`.
        None => columns.parse_type().is_some() || (entry_type.starts_with(':') && line.contains('\t')),
    };
    (is_process && is_operation).then_some(columns)
}

fn split_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once(char::is_whitespace).unwrap_or((text, ""))
}

/// Returns a text as JSON, if it is exactly one value of EDN.
fn convert_whole(text: &str) -> Option<String> {
    let mut json = String::new();
    let mut reader = EdnReader::new(text, 0);
    reader.convert(&mut json).ok()?;
    (reader.offset == text.len()).then_some(json)
}

impl Columns<'_> {
    fn parse_type(&self) -> Option<EntryType> {
        EntryType::from_name(self.entry_type.strip_prefix(':')?)
    }

    fn to_json(&self) -> Result<String, String> {
        let entry_type = self
            .parse_type()
            .ok_or_else(|| format!("{} is not :invoke, :ok, :fail or :info", quote(self.entry_type)))?;

        let text = |text: &str| serde_json::Value::from(text.trim()).to_string();
        let function = match self.function {
            "nil" => "null".to_owned(),
            function if function.starts_with(':') => text(function),
            _ => return Err("the function is missing, such as :read".to_owned()),
        };

        let mut value = String::new();
        let mut reader = EdnReader::new(self.rest, 0);
        match reader.convert(&mut value) {
            Ok(()) => {}
            // These values are only quoted.
            Err(_)
                if self.process == ":nemesis" || matches!(entry_type, EntryType::Fail | EntryType::Info) =>
            {
                value = text(self.rest);
                reader.offset = self.rest.len();
            }
            Err(error) => return Err(error.to_string()),
        }

        let error = Some(self.rest[reader.offset..].trim()).filter(|error| !error.is_empty());
        let process = text(self.process);
        let entry_type = text(self.entry_type);
        let error =
            error.map_or("null".to_owned(), |error| convert_whole(error).unwrap_or_else(|| text(error)));
        Ok(format!(
            r#"{{"process":{process},"type":{entry_type},"f":{function},"value":{value},"error":{error}}}"#
        ))
    }
}
