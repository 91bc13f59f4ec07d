//! Reads what the command of a check has printed. This module runs nothing.

use rumormill_node::base::text::log_line::{clean as clean_log_line, decode as decode_log_line};
use rumormill_node::base::text::{printable, truncate_chars};
use rumormill_node::id::NodeId;

use crate::deployment::{Check, Demand};
use crate::process::line::shorten_line;
use crate::process::servers::scripts::advise_on_shell_status;
use crate::process::servers::tasks::TaskEnd;
use crate::report::error_lines::{exit_cause, find_error, is_frame};

/// Maximum length of a check's sentence, in characters.
const MAX_SENTENCE_CHARS: usize = 500;

/// The word with which a line of a check's output cites operations.
const CITE: &str = "cite";

/// How the output of md5sum, sha1sum, sha256sum, sha512sum and cksum begins if their input is empty.
const CHECKSUMS_OF_NOTHING: [&str; 5] =
    ["d41d8cd98f00", "da39a3ee5e6b", "e3b0c44298fc", "cf83e1357eef", "4294967295 0"];

/// Words with which a program in a pipe says on stderr that it has failed.
const ERROR_WORDS: [&str; 5] = ["error", "fatal", "failed", "refused", "no such"];

/// What a check that fails has said.
pub(super) struct Findings {
    pub(super) sentence: String,
    /// The whole sentence, and the error of a stack trace on stderr: a check may print a line, and then
    /// crash.
    pub(super) cause: String,
    /// The positions of the cited operations in the history.
    pub(super) cited: Vec<usize>,
    /// Whether the rest of its output adds nothing to a report.
    pub(super) is_complete: bool,
}

pub(super) fn parse_findings(check: &Check, end: &TaskEnd, operation_count: usize) -> Findings {
    let mut cited = Vec::new();
    let mut others = Vec::new();

    // With a demand, stdout is data, and does not say why the command has failed.
    let stdout = if matches!(check.demand, Demand::Nothing) { &end.stdout[..] } else { &[] };
    for line in stdout.iter().map(|line| decode_log_line(line)) {
        let parse_ids = |ids: &str| -> Option<Vec<usize>> {
            let ids = ids.split([' ', '\t', '\r', ',', '[', ']']).filter(|id| !id.is_empty());
            ids.map(|id| id.parse().ok().filter(|id| *id < operation_count)).collect()
        };
        match line.strip_prefix(CITE).and_then(parse_ids) {
            Some(ids) => cited.extend(ids),
            None => others.push(line),
        }
    }

    let advice = check.command().and_then(|command| advise_on_shell_status(command, end.status));
    let words = match (others.first().cloned().or_else(|| exit_cause(&end.stderr)), advice) {
        (Some(words), None) => words,
        (_, advice) => format!("the check exited with status {}{}", end.status, advice.unwrap_or_default()),
    };
    let sentence = printable(&truncate_chars(words.trim(), MAX_SENTENCE_CHARS));
    let cause = match find_error(&end.stderr) {
        Some(index)
            if cited.is_empty()
                && end.stderr.iter().any(|line| is_frame(line) || line.starts_with("Traceback")) =>
        {
            format!("{} {}", clean_log_line(&words), end.stderr[index])
        }
        Some(_) | None => clean_log_line(&words),
    };

    Findings {
        sentence,
        cause,
        is_complete: !cited.is_empty() || others.len() + end.stderr.len() <= 1,
        cited,
    }
}

/// Says which program the shell has not found, if any. In a pipe, the exit status does not show that.
pub(super) fn describe_missing_program(end: &TaskEnd) -> Option<String> {
    let line = end.stderr.iter().find(|line| {
        line.ends_with(": command not found") || (line.contains("sh: ") && line.ends_with(": not found"))
    })?;
    Some(format!(
        "the check printed `{}`; install that program, or correct its path",
        shorten_line(line.as_bytes())
    ))
}

/// Says why a check that has passed could not have failed.
/// A pipe has the status of its last command, and so hides the errors of others.
pub(super) fn explain_empty_pass(
    check: &Check,
    results: &[(NodeId, TaskEnd)],
    history: &str,
) -> Option<String> {
    let (first_host, first) = results.first()?;
    let quote = |line: &str| format!("`{}`", shorten_line(line.as_bytes()));
    let is_error = |line: &&String| ERROR_WORDS.iter().any(|word| line.to_lowercase().contains(word));
    if matches!(check.demand, Demand::Prints(_))
        && let Some(line) = results.iter().flat_map(|(_, end)| &end.stderr).find(is_error)
    {
        return Some(format!("it printed what it should, but stderr has {}", quote(line)));
    }

    if !check.equal {
        return None;
    }
    if results.len() == 1 {
        return Some(format!("it ran only on {first_host}, so there was nothing to compare"));
    }

    let is_empty_checksum =
        |line: &Vec<u8>| CHECKSUMS_OF_NOTHING.iter().any(|start| line.starts_with(start.as_bytes()));
    let output = if first.stdout.is_empty() {
        "nothing"
    } else if first.stdout.iter().all(is_empty_checksum) {
        "the checksum of nothing"
    } else if first.stdout.iter().map(Vec::as_slice).eq(history.lines().map(str::as_bytes)) {
        "the history from its stdin"
    } else if results.iter().all(|(_, end)| find_error(&end.stderr).is_some()) {
        "an error"
    } else {
        return None;
    };

    let cause = exit_cause(&first.stderr).map(|line| format!("; stderr has {}", quote(&line)));
    Some(format!("it printed {output} on all nodes{}", cause.unwrap_or_default()))
}

/// Describes the first line in which a host's output differs from the first host's. Also returns both hosts.
pub(super) fn find_difference(results: &[(NodeId, TaskEnd)]) -> Option<(String, [NodeId; 2])> {
    let ((first, expected), others) = results.split_first()?;
    let (other, end) = others.iter().find(|(_, end)| end.stdout != expected.stdout)?;
    let index = (0..).find(|index| end.stdout.get(*index) != expected.stdout.get(*index))?;
    let quote = |end: &TaskEnd| {
        end.stdout.get(index).map_or("missing".to_owned(), |line| format!("`{}`", shorten_line(line)))
    };

    let text = format!(
        "the replicas differ: line {} is {} on {first}, but {} on {other}",
        index + 1,
        quote(expected),
        quote(end)
    );
    Some((text, [*first, *other]))
}
