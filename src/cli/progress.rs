//! Progress on stderr: a line that is updated in place on a terminal, an occasional line in the log of a CI system, and nothing elsewhere.

use std::io::Write as _;

use super::{print_note, supports_ansi};
use crate::campaign::progress::ProgressOutput;

pub(super) fn progress_output() -> ProgressOutput {
    #[expect(clippy::disallowed_methods, reason = "the command line may look at its environment")]
    let is_ci = std::env::var("CI").is_ok_and(|value| !["", "0", "false"].contains(&value.as_str()));
    if supports_ansi(&std::io::stderr()) {
        ProgressOutput::InPlace(replace_line)
    } else if is_ci {
        ProgressOutput::Log(print_note)
    } else {
        ProgressOutput::Silent
    }
}

fn replace_line(text: &str) {
    // A failed write to stderr cannot be reported anywhere.
    _ = write!(std::io::stderr(), "\r\x1b[K{text}");
}
