//! Lines of programs' logs: what a diagram need not repeat of them, and their level.
//!
//! This module knows the habits of logging libraries, but no program.

use rumormill_engine::base::id::NodeId;
use rumormill_engine::base::text::{printable, truncate_chars};
use rumormill_engine::watch::descriptions::Fields;

use super::event_kind::{has_digit, words};
use super::labels::Labeller;

const MAX_LINE_CHARS: usize = 400;
/// A timestamp or a level is looked for in this many words at the start of a line.
const PREFIX_WORDS: usize = 7;
const QUIET_LEVELS: [&str; 6] = ["trace", "debug", "dbg", "info", "inf", "notice"];
const LOUD_LEVELS: [&str; 9] =
    ["warn", "warning", "wrn", "error", "err", "severe", "critical", "fatal", "panic"];
const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const TIME_KEYS: [&str; 5] = ["time", "ts", "timestamp", "@timestamp", "asctime"];
const LEVEL_KEYS: [&str; 4] = ["level", "lvl", "levelname", "severity"];

/// Returns whether a line has a level such as "WARN".
pub(crate) fn is_loud(line: &str) -> bool {
    words(line)
        .take(2 * PREFIX_WORDS)
        .any(|word| LOUD_LEVELS.iter().any(|level| word.eq_ignore_ascii_case(level)))
}

/// Returns whether a log line says nothing by itself.
/// That is an indented line, which continues another one as a frame of a backtrace does, or a line that
/// prints a whole JSON message. An indented line that begins with a digit does not count as a continuation.
pub fn is_noise(line: &str) -> bool {
    let is_indented =
        line.starts_with(char::is_whitespace) && !line.trim_start().starts_with(|c: char| c.is_ascii_digit());
    is_indented || (line.contains('{') && words(line).any(|word| word == "type" || word == "msg_id"))
}

/// Returns whether a line only records a request of HTTP, as those of an access log do.
pub fn is_about_access(line: &str) -> bool {
    line.contains(" HTTP/1.") && !is_loud(line)
}

/// Returns whether a client program has written a line.
/// Such a line is in the log of the client's node, with a prefix such as "c3: ".
pub fn is_of_client(line: &str) -> bool {
    let number = line.strip_prefix('c').and_then(|rest| rest.split_once(": "));
    number.is_some_and(|(number, _)| number.parse::<u32>().is_ok())
}

/// Returns a line without its timestamp, its node's name and a level below "warning".
/// The result is safe to print.
pub(crate) fn without_prefix(line: &str, node: NodeId) -> String {
    let text = from_json(line).unwrap_or_else(|| from_words(line, &node.to_string()));
    printable(&truncate_chars(if text.is_empty() { line.trim() } else { &text }, MAX_LINE_CHARS))
}

/// Turns a log line in JSON into text: its level, its message, and then its other fields as "key=value".
/// The time, the caller, the logger and a level below "warning" are left out. Returns `None` if the line is
/// no JSON object.
fn from_json(line: &str) -> Option<String> {
    let fields: Fields<'_> = serde_json::from_str(line).ok()?;
    let mut head = Vec::new();
    let mut rest = Vec::new();
    for (key, value) in &fields {
        let key = key.as_str();
        let text = serde_json::from_str::<String>(value.get()).ok();
        match text {
            _ if TIME_KEYS.contains(&key) || key == "caller" || key == "logger" => {}
            Some(level) if LEVEL_KEYS.contains(&key) => {
                if !QUIET_LEVELS.contains(&level.to_lowercase().as_str()) {
                    head.insert(0, level);
                }
            }
            Some(message) if ["msg", "message", "event"].contains(&key) => head.push(message),
            Some(_) | None => rest.push(format!("{key}={}", Labeller::default().field(value.get(), 1))),
        }
    }

    head.extend(rest);
    Some(head.join(" "))
}

/// Returns a line of plain text without the timestamp, the quiet level and the node's name at its start.
/// For example, `[12:00:07.250 n1 term=3] won` becomes `[term=3] won`. Long hexadecimal ids are shortened.
fn from_words(line: &str, node: &str) -> String {
    let line = split_python_prefix(line);
    let all: Vec<&str> = line.split_whitespace().collect();
    let clock = all.iter().take(PREFIX_WORDS).position(|word| is_clock(bare(word)));
    let mut kept: Vec<String> = Vec::new();

    // Whether only the prefix has been seen so far, and whether an opening bracket was dropped with its word.
    let mut is_leading = true;
    let mut has_open_bracket = false;
    for (index, word) in all.iter().enumerate() {
        let text = bare(word);
        let is_time_or_level = is_part_of_timestamp(text, index, clock) || is_level(word, &QUIET_LEVELS);
        // A timestamp or a level may also follow a word or two that are kept, such as the name of a logger.
        let is_dropped = if is_leading {
            is_time_or_level || is_filler(word, all.get(index + 1).copied(), node)
        } else {
            is_time_or_level && kept.len() <= 2
        };

        if index >= PREFIX_WORDS || !is_dropped {
            // A loud level is kept, but the prefix goes on after it. Any other kept word ends the prefix.
            is_leading &= is_level(word, &LOUD_LEVELS);
            let bracket = if has_open_bracket { "[" } else { "" };
            kept.push(format!("{bracket}{}", shorten_id(word)));
            has_open_bracket = false;
            continue;
        }

        // The bracket of a dropped word moves to the nearest word that is kept.
        match (word.starts_with('['), word.contains(']')) {
            (true, false) => has_open_bracket = true,
            (false, true) if has_open_bracket => has_open_bracket = false,
            (false, true) => {
                if let Some(last) = kept.last_mut() {
                    last.push(']');
                }
            }
            (true, true) | (false, false) => {}
        }
    }
    kept.join(" ")
}

/// Returns the value of a word such as "level=info", if it has one of these keys.
fn value_under<'a>(text: &'a str, keys: &[&str]) -> Option<&'a str> {
    let (key, value) = text.split_once('=')?;
    if keys.contains(&key) { Some(value) } else { None }
}

/// Returns whether a word is one of these levels, and is marked as a level by a key, punctuation or capitals.
fn is_level(word: &str, levels: &[&str]) -> bool {
    let text = bare(word);
    let value = value_under(text, &LEVEL_KEYS);
    let is_marked = value.is_some() || text != word || !text.contains(char::is_lowercase);
    is_marked && levels.contains(&value.unwrap_or(text).to_lowercase().as_str())
}

/// Returns whether `text`, the word at `index` of its line, belongs to a timestamp.
/// `clock` is the index of the line's time of day, if it has one. Parts of a date before that word count, and
/// so does "UTC" directly after it.
fn is_part_of_timestamp(text: &str, index: usize, clock: Option<usize>) -> bool {
    if is_clock(value_under(text, &TIME_KEYS).unwrap_or(text)) {
        return true;
    }
    let Some(clock) = clock else { return false };
    (index < clock && is_date_part(text)) || (index == clock + 1 && text == "UTC")
}

/// Returns whether a word before the message is a reading of a clock, the name of the node, the initial of a
/// quiet level, or punctuation.
fn is_filler(word: &str, next_word: Option<&str>, node: &str) -> bool {
    let text = bare(word);
    let time = value_under(text, &TIME_KEYS).or(value_under(text, &["t"])).unwrap_or(text);
    let is_own_name = value_under(text, &["node", "id"]).unwrap_or(text) == node;
    // As in "I | text".
    let is_initial_of_level = ["I", "N", "D"].contains(&word) && next_word == Some("|");
    is_seconds(time) || is_own_name || is_initial_of_level || text.is_empty()
}

/// Turns "INFO:name:text", the default format of Python's `logging`, into "INFO text".
fn split_python_prefix(line: &str) -> String {
    match line.splitn(3, ':').collect::<Vec<_>>()[..] {
        [level @ ("DEBUG" | "INFO" | "WARNING" | "ERROR"), name, text] if !name.contains(' ') => {
            format!("{level} {text}")
        }
        _ => line.to_owned(),
    }
}

/// Shortens a long hexadecimal id to its first digits, which are enough to tell it from others.
fn shorten_id(word: &str) -> String {
    let id = word.trim_matches(|c: char| !c.is_alphanumeric());
    let is_id = id.len() >= 15
        && id.chars().all(|c| c.is_ascii_hexdigit())
        && id.contains(char::is_alphabetic)
        && has_digit(id);
    if is_id { word.replacen(id, &format!("{}..", &id[..6]), 1) } else { word.to_owned() }
}

/// Returns a word without the brackets and separators around it.
fn bare(word: &str) -> &str {
    word.trim_matches(|c| "[]()<>|:-,*\"".contains(c))
}

/// Returns whether a word has a time of day, such as "12:00:07,250" or "2024-01-01T12:00:07Z".
fn is_clock(word: &str) -> bool {
    word.chars().all(|c| c.is_ascii_digit() || "-/:.,+TZ\"".contains(c))
        && word.as_bytes().windows("0:00:00".len()).any(is_time_of_day)
}

/// Returns whether the bytes have the form "0:00:00".
fn is_time_of_day(bytes: &[u8]) -> bool {
    let [a, b':', b, c, b':', d, e] = bytes else { return false };
    [a, b, c, d, e].iter().all(|byte| byte.is_ascii_digit())
}

/// Returns whether a word could be a date or a part of one, such as "2024-01-01", "Jan" or "01".
fn is_date_part(word: &str) -> bool {
    // Go's logger puts its prefix directly before the date.
    let word = if word.contains('/') { word.trim_start_matches(char::is_alphabetic) } else { word };
    MONTHS.contains(&word)
        || (!word.is_empty() && word.chars().all(|c| c.is_ascii_digit() || "-/.".contains(c)))
}

/// Returns whether a word is a reading of a clock, such as "12.250", "+12.250s" or "12250ms".
fn is_seconds(word: &str) -> bool {
    let number = word.trim_start_matches('+').trim_end_matches(['m', 's']);
    let is_number = number.starts_with(|c: char| c.is_ascii_digit()) && number.parse::<f64>().is_ok();
    // A bare whole number counts only if it is as long as a Unix timestamp.
    is_number && (number.contains('.') || word.ends_with("ms") || number.len() >= 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_quiet_levels_and_the_own_name_are_dropped() {
        for (line, expected) in [
            ("2024-01-01 12:00:07,250 INFO [n1] won term 3", "won term 3"),
            ("2024/01/01 12:00:07 n1: won term 3", "won term 3"),
            ("[  12.250] [WARN] n1 | lease ends at 12:00:09", "[WARN] lease ends at 12:00:09"),
            ("[12:00:07.250 n1 term=3] won", "[term=3] won"),
            ("[leader 12:00:07] won", "[leader] won"),
            ("2024-01-01T12:00:07Z raft DEBUG n2 is slow", "raft n2 is slow"),
            ("7:M 01 Jan 2024 12:00:07.250 # failover", "7:M # failover"),
            ("time=2024-01-01T12:00:07Z level=INFO msg=won term=3", "msg=won term=3"),
            ("WARNING:root:no quorum: 1 of 3", "WARNING no quorum: 1 of 3"),
            (r#"{"level":"warn","ts":1.5,"msg":"slow disk","took":"2s"}"#, r#"warn slow disk took="2s""#),
            ("raft2024/01/01 12:00:07 INFO: 66ccd30745dd9b16: won", "66ccd3..: won"),
            ("2024-01-01 12:00:07.25 I | server: ready", "server: ready"),
            ("3 votes, info follows", "3 votes, info follows"),
            ("12:00:07", "12:00:07"),
        ] {
            assert_eq!(without_prefix(line, NodeId(1)), expected);
        }
    }
}
