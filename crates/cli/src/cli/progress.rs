//! Progress on stderr: a line that is updated in place on a terminal, and an occasional line in a log.

use std::io::Write as _;
use std::sync::{Mutex, Once};
use std::time::{Duration, Instant};

use rumormill_harness::thread_pool::lock;
use rumormill_programs::clock::now;
use rumormill_programs::test_mode;

use super::{print_note, supports_ansi};
use crate::results::progress::{ProgressOutput, format_seconds};

/// Time between two lines in a log.
const LOG_INTERVAL: Duration = Duration::from_secs(15);

/// The latest line of progress, and when it came.
static LATEST_LINE: Mutex<Option<(String, Instant)>> = Mutex::new(None);

pub(super) fn progress_output() -> ProgressOutput {
    #[expect(clippy::disallowed_methods, reason = "the command line may look at its environment")]
    let is_log_wanted = match std::env::var("CI") {
        Ok(value) => !["", "0", "false"].contains(&value.as_str()),
        Err(_) => !test_mode::is_on(),
    };
    if supports_ansi(&std::io::stderr()) {
        ProgressOutput::InPlace(replace_line)
    } else if is_log_wanted {
        ProgressOutput::Log(keep_line)
    } else {
        ProgressOutput::Silent
    }
}

fn replace_line(text: &str) {
    // A failed write to stderr cannot be reported anywhere.
    _ = write!(std::io::stderr(), "\r\x1b[K{text}");
}

/// Keeps a line for the log. A thread of its own prints it, because a single run may take minutes.
fn keep_line(text: &str) {
    static LOGGER: Once = Once::new();
    *lock(&LATEST_LINE) = (!text.is_empty()).then(|| (text.to_owned(), now()));
    // Without the thread, only the progress is missing.
    LOGGER.call_once(|| _ = std::thread::Builder::new().spawn(log_forever));
}

fn log_forever() {
    let started_at = now();
    loop {
        std::thread::sleep(LOG_INTERVAL);
        if let Some((text, kept_at)) = &*lock(&LATEST_LINE) {
            print_note(&format_log_line(text, now() - started_at, now() - *kept_at));
        }
    }
}

/// Returns a line for the log. `age` is the time since its text was made.
fn format_log_line(text: &str, elapsed: Duration, age: Duration) -> String {
    let format = |time: Duration| format_seconds(time.as_secs() as f64);
    let remark = if age > LOG_INTERVAL { format!(" (no news for {})", format(age)) } else { String::new() };
    format!("after {}: {text}{remark}", format(elapsed))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_in_a_log_says_if_its_figures_are_old() {
        let line = |age| format_log_line("2 runs", Duration::from_secs(75), Duration::from_secs(age));
        assert_eq!(line(3), "after 1 min 15 s: 2 runs");
        assert_eq!(line(40), "after 1 min 15 s: 2 runs (no news for 40 s)");
    }
}
