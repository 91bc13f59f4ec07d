//! What a test says although it passes.

use std::io::Write as _;

/// Prints a line on stderr. The test harness would hide the output of `eprintln!` if the test passes.
pub(super) fn print_note(text: &str) {
    _ = std::io::stderr().write_all(format!("note: {text}\n").as_bytes());
}
