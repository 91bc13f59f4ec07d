//! The part of a short report that quotes a program: how its process ended, its last input, and the error on its stderr.
//!
//! Nodes usually fail in the same way, so only the first one is quoted, and the others are counted.

use rumormill_core::internal::{
    LogQuote, ProblemKind, ProcessEnd, ProgramError, ProgramFailure, format_all_nodes, looks_like_error,
};

use crate::base::id::{NodeId, abbreviate_nodes};
use crate::base::rounded::format_time;
use crate::base::text::{capitalized, printable, truncate_chars};
use crate::report::Report;
use crate::report::terminal::{Row, Screen, Style, Terminal};

/// Maximum number of quoted lines of stderr, for a process that has ended.
const MAX_FATAL_LINES: usize = 12;
/// Maximum number of quoted lines of stderr, for an error that the process survived. The report also has a diagram then.
const MAX_SURVIVED_LINES: usize = 7;
/// Number of lines before an error that are quoted if a stack trace follows it.
const LINES_BEFORE_ERROR: usize = 2;
/// Maximum length of a quoted line, in characters. It is never wrapped, because that would garble a stack trace.
const MAX_QUOTED_CHARS: usize = 200;

impl Report<'_> {
    /// Returns whether a process has ended by itself, or had to be stopped, or whether a log explains the failure.
    pub(crate) fn has_crash(&self) -> bool {
        !self.summary.programs.failures.is_empty() || !self.summary.programs.quotes.is_empty()
    }

    /// Quotes the first process that has ended, or else the first error that came before the violation. Returns "" if there is neither.
    pub(super) fn quote_program(&self, terminal: Terminal) -> String {
        let programs = &self.summary.programs;
        let mut screen = Screen::new(terminal);
        if !programs.quotes.is_empty() {
            for LogQuote { heading, lines } in &programs.quotes {
                screen.paragraph(2, &format!("{heading}:"));
                screen.verbatim(&quote_lines(terminal, lines, MAX_FATAL_LINES / programs.quotes.len()));
            }
        } else if let Some(failure @ ProgramFailure { node, at, stderr, last_input, .. }) =
            programs.failures.first()
        {
            let end = format!("{node} {} at {}.", describe_end(failure.end), format_time(*at));
            match last_input {
                Some(input) => {
                    screen.paragraph(2, &format!("{end} It last received:"));
                    screen.verbatim(&quote_line(terminal, Style::Dim, input));
                }
                None => screen.paragraph(2, &end),
            }
            if !stderr.is_empty() {
                screen.paragraph(2, "Its stderr ends with:");
                screen.verbatim(&quote_lines(terminal, stderr, MAX_FATAL_LINES));
            }
        } else if let Some(error) = self.first_survived_error() {
            let time = error.at.map_or_else(String::new, |at| format!(" at {}", format_time(at)));
            screen.paragraph(2, &format!("{} wrote to stderr{time}, and went on:", error.node));
            screen.verbatim(&quote_lines(terminal, &error.stderr, MAX_SURVIVED_LINES));
        }
        screen.finish()
    }

    fn first_survived_error(&self) -> Option<&ProgramError> {
        let certain_at = self.summary.evidence().map(|evidence| evidence.certain_at);
        self.summary
            .programs
            .errors
            .iter()
            .find(|error| error.at.zip(certain_at).is_none_or(|(at, end)| at <= end))
    }

    /// Returns the lines of stderr that the diagram need not repeat: those of the quoted error, and of processes that ended alike.
    pub(super) fn quoted_lines(&self) -> Vec<String> {
        let Some((first, others)) = self.summary.programs.failures.split_first() else {
            return self.first_survived_error().map_or_else(Vec::new, |error| error.stderr.clone());
        };
        let alike = others.iter().filter(|other| is_alike(first, other));
        let errors = alike.filter_map(|other| other.stderr.get(find_error(&other.stderr)?));
        first.stderr.iter().chain(errors).cloned().collect()
    }

    /// Returns the sentence for the verdict if the first problem is the end of the quoted process: "All 5 nodes exited with this error."
    pub(super) fn describe_crashes(&self) -> Option<String> {
        let failures = &self.summary.programs.failures;
        let first = failures.first().filter(|first| first.end != ProcessEnd::Stopped)?;
        self.summary
            .problems
            .first()
            .filter(|problem| ProblemKind::of(problem) == Some(ProblemKind::ProcessEnded))?;
        let mut nodes: Vec<NodeId> =
            failures.iter().filter(|other| is_alike(first, other)).map(|other| other.node).collect();
        nodes.sort_unstable();
        nodes.dedup();
        let subject = match nodes.len() as u32 {
            count @ 2.. if count == self.summary.nodes => capitalized(&format_all_nodes(count)),
            _ => abbreviate_nodes(&nodes),
        };
        let end = describe_end(first.end);
        Some(match find_error(&first.stderr) {
            Some(_) => format!("{subject} exited with this error."),
            None if first.end == ProcessEnd::Exited(0) => {
                format!("{subject} {end}, but a node must run until its stdin ends.")
            }
            None if first.stderr.is_empty() => format!("{subject} {end}, and wrote nothing to stderr."),
            None => format!("{subject} {end}."),
        })
    }

    /// Returns a row for the first process that has ended in another way than the quoted one.
    pub(super) fn other_crash_row(&self) -> Option<Row> {
        let (first, others) = self.summary.programs.failures.split_first()?;
        let ProgramFailure { node, at, end, stderr, .. } =
            others.iter().find(|other| !is_alike(first, other))?;
        let error =
            find_error(stderr).map(|index| format!(": {}", truncate_chars(&stderr[index], MAX_QUOTED_CHARS)));
        Some(Row::text(
            "also",
            &format!("{node} {} at {}{}", describe_end(*end), format_time(*at), error.unwrap_or_default()),
        ))
    }
}

/// Says how a process ended, in words that follow the name of its node.
pub(crate) fn describe_end(end: ProcessEnd) -> String {
    match end {
        ProcessEnd::Exited(status) => format!("exited with status {status}"),
        ProcessEnd::Signaled(signal) => match signal_hook::low_level::signal_name(signal) {
            Some(name) => format!("died of {name}"),
            None => format!("died of signal {signal}"),
        },
        ProcessEnd::ClosedPipes => "closed its stdin or stdout".to_owned(),
        ProcessEnd::Stopped => "had to be stopped".to_owned(),
    }
}

/// Returns whether two processes ended in the same way, with errors that differ at most in their numbers.
fn is_alike(a: &ProgramFailure, b: &ProgramFailure) -> bool {
    let error = |failure: &ProgramFailure| {
        find_error(&failure.stderr)
            .map(|index| failure.stderr[index].replace(|c: char| c.is_ascii_digit(), ""))
    };
    a.end == b.end && error(a) == error(b)
}

/// Returns the index of the last line that names an error.
fn find_error(lines: &[String]) -> Option<usize> {
    lines.iter().rposition(|line| looks_like_error(line))
}

/// Quotes at most `max_lines` lines around the error. Python names it after its stack trace, and most other languages before.
fn quote_lines(terminal: Terminal, lines: &[String], max_lines: usize) -> String {
    let error = find_error(lines);
    let last_start = lines.len().saturating_sub(max_lines);
    let start = error.map_or(last_start, |error| error.saturating_sub(LINES_BEFORE_ERROR).min(last_start));
    let mut text = String::new();
    for (index, line) in lines.iter().enumerate().skip(start).take(max_lines) {
        text += &match index {
            _ if index == start + max_lines - 1 && start < last_start => {
                quote_line(terminal, Style::Dim, "...")
            }
            _ if Some(index) == error => quote_line(terminal, Style::Bad, line),
            _ => format!("    {}\n", printable(&truncate_chars(line, MAX_QUOTED_CHARS))),
        };
    }
    text
}

fn quote_line(terminal: Terminal, style: Style, line: &str) -> String {
    format!("    {}\n", terminal.paint(style, &printable(&truncate_chars(line, MAX_QUOTED_CHARS))))
}
