//! Annotations on GitHub Actions.
//! The runner reads its commands from both stdout and stderr; they go to stderr, so that results stay intact.

use std::io::Write as _;

use rumormill_node::base::hash::IndexSet;
use rumormill_node::base::text::{printable, truncate_chars};
use rumormill_programs::report::ci_log::is_running_actions;

use super::Suite;
use crate::report::terminal::join_facts;

/// Maximum number of annotations. GitHub shows no more for one step.
const MAX_ANNOTATIONS: usize = 10;
/// Maximum length of a title, in characters.
const MAX_TITLE_CHARS: usize = 200;

/// The severity of annotations.
#[derive(Clone, Copy, Debug)]
pub(super) enum Level {
    /// For failed runs of a command that succeeds, as with `--fail-exit 0`.
    Warning,
    Error,
}

/// Annotates each file that does not pass, and the first seed with each kind of problem.
pub(super) fn annotate(suite: &Suite, level: Level) {
    if !is_running_actions() {
        return;
    }

    let command = match level {
        Level::Warning => "warning",
        Level::Error => "error",
    };

    let mut seen = IndexSet::default();
    let cases = suite.cases.iter().filter(|case| case.outcome.is_bad() && !case.details.is_empty());
    for case in cases.filter(|case| seen.insert((&case.file, &case.kind))).take(MAX_ANNOTATIONS) {
        let file = case.file.as_ref().map(|file| file.trim_prefix("./"));
        let file = file.map_or_else(String::new, |file| format!("file={},", escape_property(file)));
        let title = join_facts([&case.kind, &case.name, &suite.name]);
        let title = escape_property(&truncate_chars(&title, MAX_TITLE_CHARS));
        let message: Vec<String> = case.details.lines().map(escape_line).collect();

        // A failed write to stderr cannot be reported anywhere.
        let line = format!("::{command} {file}title={title}::{}\n", message.join("%0A"));
        _ = std::io::stderr().write_all(line.as_bytes());
    }
}

fn escape_line(text: &str) -> String {
    printable(text).replace('%', "%25")
}

fn escape_property(text: &str) -> String {
    escape_line(text).replace(':', "%3A").replace(',', "%2C")
}
