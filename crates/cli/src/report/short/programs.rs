//! The part of a short report that quotes a program: how its process ended, its last input, and the error on
//! its stderr.
//!
//! Nodes usually fail in the same way, so only the first one is quoted, and the others are counted.

use rumormill_engine::base::text::capitalized;
use rumormill_engine::workload::problem_kind::ProblemKind;
use rumormill_engine::workload::synopsis::format_all_nodes;
use rumormill_node::base::rounded::format_time;
use rumormill_node::base::text::{printable, truncate_chars};
use rumormill_node::id::{NodeId, abbreviate_nodes};
use rumormill_programs::report::error_lines::{choose_quote, find_error, is_frame};
use rumormill_programs::report::failures::describe_end;
use rumormill_search::judging::summary::programs::{LogQuote, ProcessEnd, ProgramError, ProgramFailure};

use crate::report::Report;
use crate::report::terminal::{Row, Screen, Style, Terminal};

/// Minimum number of quoted lines of a log, however long the rest of the report is.
pub(super) const MIN_QUOTED_LINES: usize = 5;
/// Maximum number of quoted lines of a log.
pub(super) const MAX_QUOTED_LINES: usize = 12;
/// Maximum number of quoted lines of stderr, for an error that the process survived.
const MAX_SURVIVED_LINES: usize = 7;
/// Maximum length of a quoted line, in characters.
/// It is never wrapped, because that would garble a stack trace.
const MAX_QUOTED_CHARS: usize = 200;

impl Report<'_> {
    /// Returns whether a process has ended by itself, or had to be stopped, or whether a log explains the
    /// failure.
    pub(crate) fn has_crash(&self) -> bool {
        !self.summary.programs.failures.is_empty() || !self.summary.programs.quotes.is_empty()
    }

    /// Quotes the first process that has ended, or else the first error that came before the violation.
    /// Returns "" if there is neither.
    pub(super) fn quote_program(&self, terminal: Terminal, max_lines: usize) -> String {
        let programs = &self.summary.programs;
        let mut screen = Screen::new(terminal);
        let quotes = self.list_quotes();
        if !quotes.is_empty() {
            for LogQuote { heading, lines } in &quotes {
                screen.paragraph(2, &format!("{heading}:"));
                screen.verbatim(&quote_lines(terminal, lines, max_lines / quotes.len()));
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
                screen.verbatim(&quote_lines(terminal, stderr, max_lines));
            }
        } else if let Some(error) = self.first_survived_error() {
            let time = error.at.map_or_else(String::new, |at| format!(" at {}", format_time(at)));
            screen.paragraph(2, &format!("{} wrote to stderr{time}, and went on:", error.node));
            screen.verbatim(&quote_lines(terminal, &error.stderr, max_lines.min(MAX_SURVIVED_LINES)));
        }
        screen.finish()
    }

    /// Returns the quotes that explain the first problem.
    fn list_quotes(&self) -> Vec<&LogQuote> {
        let programs = &self.summary.programs;
        match self.summary.problems.first() {
            Some(problem) => programs.quotes_of(problem),
            None => programs.quotes.iter().collect(),
        }
    }

    fn first_survived_error(&self) -> Option<&ProgramError> {
        let certain_at = self.summary.evidence().map(|evidence| evidence.certain_at);
        self.summary
            .programs
            .errors
            .iter()
            .find(|error| error.at.zip(certain_at).is_none_or(|(at, end)| at <= end))
    }

    /// Returns the lines of stderr that the diagram need not repeat: those of the quoted error, and of
    /// processes that ended alike.
    pub(super) fn quoted_lines(&self) -> Vec<String> {
        if let Some(LogQuote { lines, .. }) = self.list_quotes().first() {
            // The other lines of a server may be older than the fault, and the diagram shows their times.
            let error = find_error(lines).map(|index| &lines[index]);
            return lines.iter().filter(|line| is_frame(line)).chain(error).cloned().collect();
        }

        let Some((first, others)) = self.summary.programs.failures.split_first() else {
            return self.first_survived_error().map_or_else(Vec::new, |error| error.stderr.clone());
        };

        let alike = others.iter().filter(|other| is_alike(first, other));
        let errors = alike.filter_map(|other| other.stderr.get(find_error(&other.stderr)?));
        first.stderr.iter().chain(errors).cloned().collect()
    }

    /// Returns the sentence for the verdict if the first problem is the end of the quoted process: "All 5
    /// nodes exited with this error."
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

    /// Returns a row that tells how to see the files, if a program has failed after a crash that lost writes.
    pub(super) fn damaged_files_row(&self) -> Option<Row> {
        let text = "a crash lost unsynced writes; --keep-disks DIR copies the files at the end of the run";
        (self.has_crash() && self.summary.disk.lossy_crashes > 0).then(|| Row::text("files", text))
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

/// Returns whether two processes ended in the same way, with errors that differ at most in their numbers.
fn is_alike(a: &ProgramFailure, b: &ProgramFailure) -> bool {
    let error = |failure: &ProgramFailure| {
        find_error(&failure.stderr)
            .map(|index| failure.stderr[index].replace(|c: char| c.is_ascii_digit(), ""))
    };
    a.end == b.end && error(a) == error(b)
}

/// Quotes at most `max_lines` lines of a log, and marks its error.
fn quote_lines(terminal: Terminal, lines: &[String], max_lines: usize) -> String {
    let error = find_error(lines);
    let quote = |index: Option<usize>| match index {
        None => quote_line(terminal, Style::Dim, "..."),
        Some(index) if Some(index) == error => quote_line(terminal, Style::Bad, &lines[index]),
        Some(index) => format!("    {}\n", printable(&truncate_chars(&lines[index], MAX_QUOTED_CHARS))),
    };
    choose_quote(lines, max_lines).into_iter().map(quote).collect()
}

fn quote_line(terminal: Terminal, style: Style, line: &str) -> String {
    format!("    {}\n", terminal.paint(style, &printable(&truncate_chars(line, MAX_QUOTED_CHARS))))
}
