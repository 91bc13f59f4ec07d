//! Turns a line of a node's log into plain text of limited length.

use std::fmt::Write as _;

use super::printable;

/// Maximum length of a log line in bytes, including [`CUT_MARK`].
pub const MAX_LINE_BYTES: usize = 8_192;

/// The end of a line that was too long.
pub const CUT_MARK: &str = " [rest of the line left out]";

const ESCAPE: char = '\u{1b}';
const BELL: char = '\u{7}';

/// Returns a line without the escape sequences of terminals, such as colours, and without trailing spaces.
/// Tabs become spaces, other control characters are escaped, and a long line is cut. A line that was cleaned
/// before stays the same.
pub fn clean(line: &str) -> String {
    let mut text = printable(strip_escape_sequences(line).replace('\t', "    ").trim_end());
    if text.len() > MAX_LINE_BYTES {
        text.truncate(text.floor_char_boundary(MAX_LINE_BYTES - CUT_MARK.len()));
        text += CUT_MARK;
    }
    text
}

/// Decodes UTF-8, and writes each invalid byte as `\xff`.
pub fn decode(bytes: &[u8]) -> String {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text += chunk.valid();
        for byte in chunk.invalid() {
            _ = write!(text, "\\x{byte:02x}");
        }
    }
    text
}

/// Returns a line without the escape sequences of terminals.
pub fn strip_escape_sequences(mut line: &str) -> String {
    let mut text = String::new();
    while let Some((before, after)) = line.split_once(ESCAPE) {
        text += before;
        match skip_escape_sequence(after) {
            Some(rest) => line = rest,
            None => {
                text.push(ESCAPE);
                line = after;
            }
        }
    }
    text + line
}

/// Returns the text that follows a sequence of ECMA-48. `text` begins after the escape character.
/// `None` if no complete sequence is there.
fn skip_escape_sequence(text: &str) -> Option<&str> {
    if let Some(parameters) = text.strip_prefix('[') {
        // A control sequence, such as a colour.
        let end = parameters.trim_start_matches(|c| matches!(c, ' '..='?'));
        end.strip_prefix(|c| matches!(c, '@'..='~'))
    } else if let Some(command) = text.strip_prefix(']') {
        // A command for the terminal, such as a title or a link.
        let end = &command[command.find([BELL, ESCAPE])?..];
        end.strip_prefix(BELL).or_else(|| end.strip_prefix("\u{1b}\\"))
    } else {
        // The choice of a character set, which `tput sgr0` prints.
        text.strip_prefix("(B")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn odd_text_becomes_plain_text() {
        for (line, expected) in [
            (&b"\x1b[1;31mred\x1b[0m\x1b(B text \r"[..], "red text"),
            (b"\x1b]8;;http://x\x1b\\link\x1b]8;;\x07", "link"),
            (b"a\x1b]0;no end", r"a\u{1b}]0;no end"),
            (b"a\x1bc\x00\rb\x1b[", r"a\u{1b}c\u{0}\rb\u{1b}["),
            (b"\tat \xff\xc3\xa9\xc3", r"    at \xffé\xc3"),
        ] {
            assert_eq!(clean(&decode(line)), expected);
            assert_eq!(clean(expected), expected);
        }
    }

    #[test]
    fn a_long_line_is_cut_once() {
        let line = clean(&"é".repeat(MAX_LINE_BYTES));
        assert!(line.len() <= MAX_LINE_BYTES && line.ends_with(CUT_MARK));
        assert_eq!(clean(&line), line);
    }
}
