//! Converts scenarios of released versions, which name their program in a sentence of `about`, to the key
//! `tested_program`.

use rumormill_engine::scenario::document::Document;
use rumormill_engine::scenario::saved_program::SavedProgram;
use rumormill_engine::scenario::tested_program::TestedProgram;
use rumormill_node::base::text::file_names::from_os;

use super::unknown_program;
use crate::campaign::save::{PROGRAM_KEY, with_program};

/// Moves the program from `about` to its key. If its options are not as a release wrote them, they are
/// dropped: the scenario still needs a program, but no text of it is shown as a command.
pub(in crate::cli) fn migrate_about(document: &mut Document) {
    let Some(Ok(about)) = document.get::<String>("about") else { return };
    let Some(note) = TestedProgram::find(&about) else { return };
    if document.root().child(PROGRAM_KEY).is_none() {
        let program = parse_options(note.arguments).unwrap_or_else(unknown_program);
        *document = with_program(document.clone(), Some(&program));
    }
    let about = serde_json::Value::from(TestedProgram::remove(&about));
    document.set(&format!("about={about}")).expect("a scenario with `about` is an object");
}

/// Parses `--bin PROGRAM --virtual [--sockets] [-- ARGUMENTS]`.
fn parse_options(text: &str) -> Option<SavedProgram> {
    let (bin, rest) = parse_word(text.strip_prefix("--bin ")?)?;
    let mut program = SavedProgram::new(bin);
    let mut rest = rest.strip_prefix(" --virtual")?;
    if let Some(after) = rest.strip_prefix(" --sockets") {
        program.sockets = true;
        rest = after;
    }
    if !rest.is_empty() {
        rest = rest.strip_prefix(" --")?;
    }

    while !rest.is_empty() {
        let (argument, after) = parse_word(rest.strip_prefix(' ')?)?;
        program.arguments.push(argument);
        rest = after;
    }
    Some(program)
}

/// Parses a word in one of the three forms of `shell_word`, and returns it with the text after it.
fn parse_word(text: &str) -> Option<(String, &str)> {
    if let Some(rest) = text.strip_prefix("\"$(printf '") {
        let (format, rest) = rest.split_once('\'')?;
        return Some((parse_printf_format(format)?, rest.strip_prefix(")\"")?));
    }

    if let Some(mut rest) = text.strip_prefix('\'') {
        let mut word = String::new();
        loop {
            let (quoted, after) = rest.split_once('\'')?;
            word += quoted;
            let Some(after) = after.strip_prefix(r"\''") else { return Some((word, after)) };
            word.push('\'');
            rest = after;
        }
    }

    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./=:,+@%".contains(c);
    let (word, rest) = text.split_at(text.find(|c| !is_plain(c)).unwrap_or(text.len()));
    (!word.is_empty()).then(|| (word.to_owned(), rest))
}

/// Resolves `%%`, `\\` and octal bytes such as `\351`.
#[cfg(unix)]
fn parse_printf_format(mut format: &str) -> Option<String> {
    let mut bytes = Vec::new();
    while let Some(start) = format.find(['%', '\\']) {
        let (plain, escape) = format.split_at(start);
        let (byte, length) = match escape.get(..2)? {
            "%%" => (b'%', 2),
            r"\\" => (b'\\', 2),
            _ => (u8::from_str_radix(escape.strip_prefix('\\')?.get(..3)?, 8).ok()?, 4),
        };
        bytes.extend(plain.bytes().chain([byte]));
        format = &escape[length..];
    }

    bytes.extend(format.bytes());
    Some(from_os(std::os::unix::ffi::OsStrExt::from_bytes(&bytes)))
}

/// Only Unix has names that are not Unicode.
#[cfg(not(unix))]
fn parse_printf_format(format: &str) -> Option<String> {
    Some(from_os(format.as_ref()))
}
