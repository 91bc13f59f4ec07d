//! Quotes the words of the shell commands that reports print.

use rumormill_node::base::text::file_names::raw_byte;
use rumormill_node::base::text::{is_deceptive, printable};

/// Quotes text as one word of a shell command, if necessary.
/// The word has only [`printable`] characters, so it can be copied from a report.
pub fn shell_word(text: &str) -> String {
    // The logs of a CI system escape `##[`, which would change the word.
    if printable(text) == text && !text.contains("##[") {
        return script_word(text);
    }

    // A shell removes the line breaks at the end of a command's output, so `printf` cannot write them. IFS is
    // a space, a tab and a line break, so `${IFS#??}` expands to one line break.
    let start = text.trim_end_matches('\n');
    let line_break_count = text.len() - start.len();
    printf_word(start) + &r#""${IFS#??}""#.repeat(line_break_count)
}

/// Quotes text as one word of a script that no person reads.
/// Control characters stay as they are, so the shell starts no process for them.
pub fn script_word(text: &str) -> String {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "-_./=:,+@%".contains(c);
    if !text.is_empty() && text.chars().all(is_safe) {
        text.to_owned()
    } else if text.chars().any(|c| raw_byte(c).is_some()) {
        printf_word(text)
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}

/// Returns a shell word of the form `"$(printf '...')"` that expands to the text.
/// It uses `printf` for the escapes, because not every shell supports $'...' quoting.
fn printf_word(text: &str) -> String {
    let mut escaped = String::new();
    for (offset, c) in text.char_indices() {
        match (raw_byte(c), c) {
            (Some(byte), _) => push_octal(&mut escaped, &[byte]),
            (None, '%') => escaped += "%%",
            (None, '\\') => escaped += r"\\",
            (None, '\n') => escaped += r"\n",
            (None, '\t') => escaped += r"\t",
            // `printf` would take a leading dash for an option, and an interactive bash may expand `!`
            // between double quotes.
            (None, '-') if offset == 0 => push_octal(&mut escaped, b"-"),
            // The logs of a CI system would escape `##[`.
            (None, '[') if text[..offset].ends_with("##") => push_octal(&mut escaped, b"["),
            (None, c) if matches!(c, '\'' | '!') || c.is_control() || is_deceptive(c) => {
                push_octal(&mut escaped, c.to_string().as_bytes());
            }
            (None, c) => escaped.push(c),
        }
    }

    format!("\"$(printf '{escaped}')\"")
}

/// Appends the escapes with which `printf` writes these bytes.
fn push_octal(text: &mut String, bytes: &[u8]) {
    for byte in bytes {
        *text += &format!("\\{byte:03o}");
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_is_not_utf_8_survives() {
        use std::ffi::OsStr;
        use std::os::unix::ffi::OsStrExt as _;
        use std::process::Command;

        use rumormill_node::base::text::file_names::{from_os, to_os};

        let name = OsStr::from_bytes(b"caf\xe9 100% 'a'\\n.json");
        let text = from_os(name);
        assert_eq!(to_os(&text), name);
        assert_eq!(printable(&text), "caf\\xe9 100% 'a'\\n.json");

        let echoed =
            Command::new("sh").arg("-c").arg(format!("printf %s {}", shell_word(&text))).output().unwrap();
        assert_eq!(OsStr::from_bytes(&echoed.stdout), name, "{}", shell_word(&text));
        assert_eq!((from_os("é.json".as_ref()).as_str(), to_os("é.json")), ("é.json", "é.json".into()));
    }
}
