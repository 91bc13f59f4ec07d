//! Output that must get past the test harness, or past a stuck handler.

use std::io::{self, Write};

/// Prints a text on stderr. The test harness would hide the output of `eprintln!` if the test passes.
pub fn print_note(text: &str) {
    _ = io::stderr().write_all(format!("note: {text}\n").as_bytes());
}

/// Writes to stderr, even if a stuck handler holds its lock.
pub fn write_to_stderr(text: &str) {
    write_without_lock(io::stderr(), text);
}

/// Writes to stdout or stderr, even if a stuck handler holds its lock. Errors are ignored.
#[cfg(unix)]
pub fn write_without_lock(stream: impl std::os::fd::AsFd, text: &str) {
    if let Ok(copy) = stream.as_fd().try_clone_to_owned() {
        _ = std::fs::File::from(copy).write_all(text.as_bytes());
    }
}

/// Writes to stdout or stderr. Errors are ignored.
#[cfg(not(unix))]
pub fn write_without_lock(mut stream: impl Write, text: &str) {
    _ = stream.write_all(text.as_bytes());
}
