//! Opens and recognizes trace files, and finds the first difference between two of them.
//! Also provides a temporary folder for traces.

use std::collections::VecDeque;
use std::fmt;
use std::fs::File;
use std::io::{BufRead, Read as _};
use std::path::Path;

use rumormill_engine::sim::ENGINE;
use rumormill_engine::watch::trace::RESULT;
use rumormill_engine::watch::trace_reader::comparison::is_annotation;
use rumormill_engine::watch::trace_reader::{header, is_newer_than, is_same_event, is_trace};
use rumormill_node::base::text::printable;
use rumormill_programs::encoding;
use tempfile::TempDir;
use unicode_width::UnicodeWidthStr as _;

use crate::failure::Failure;

/// Number of equal events that are shown before the difference.
const CONTEXT_EVENTS: usize = 4;

/// If two lines first differ after more characters than this, the mark stands under excerpts, because the
/// lines may be wrapped.
const MAX_MARKED_COLUMN: usize = 80;
const EXCERPT_CHARS: usize = 60;

/// The first event in which two traces differ.
#[derive(Debug)]
pub(crate) struct Difference {
    /// Position of the differing event in the traces, counted from 1.
    pub(crate) event_number: u64,
    /// The last equal events before the difference.
    context: VecDeque<String>,
    /// The name of each trace, and its line. If a trace has ended, its line is "(nothing more)".
    lines: [(&'static str, String); 2],
}

/// Compares two traces line by line, without their headers, log lines and results.
/// Each trace is given with its label for the report.
pub(crate) fn find_first_difference(
    traces: [(&'static str, &Path); 2],
) -> Result<Option<Difference>, Failure> {
    let [(name_a, path_a), (name_b, path_b)] = traces;
    let mut trace_a = TraceLines::open(path_a)?;
    let mut trace_b = TraceLines::open(path_b)?;

    // A truncated trace may be empty, and so lack its header.
    let engine_of = |line: Option<String>| {
        line.and_then(|line| header(&line).ok()).map_or(ENGINE, |header| header.engine())
    };
    let engine_a = engine_of(trace_a.next_line()?);
    let engine_b = engine_of(trace_b.next_line()?);

    let mut context = VecDeque::new();
    for event_number in 1_u64.. {
        let mut a = trace_a.next_event()?;
        let mut b = trace_b.next_event()?;
        while !matches!((&a, &b), (Some(a), Some(b)) if is_same_event(a, b)) {
            // An older engine does not write the kinds of events that were added later.
            // Skip those in the other trace.
            if a.as_deref().is_some_and(|line| is_newer_than(engine_b, line)) {
                a = trace_a.next_event()?;
            } else if b.as_deref().is_some_and(|line| is_newer_than(engine_a, line)) {
                b = trace_b.next_event()?;
            } else {
                break;
            }
        }

        match (a, b) {
            (None, None) => break,
            (Some(a), Some(b)) if is_same_event(&a, &b) => {
                context.push_back(a);
                if context.len() > CONTEXT_EVENTS {
                    context.pop_front();
                }
            }
            (a, b) => {
                let line_or_end = |line: Option<String>| line.unwrap_or_else(|| "(nothing more)".to_owned());
                let lines = [(name_a, line_or_end(a)), (name_b, line_or_end(b))];
                return Ok(Some(Difference { event_number, context, lines }));
            }
        }
    }
    Ok(None)
}

impl Difference {
    /// Returns the two lines that differ. Each is JSON, or "(nothing more)" if its trace has ended.
    pub(crate) fn lines(&self) -> [&str; 2] {
        [&self.lines[0].1, &self.lines[1].1]
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = self.lines.iter().map(|(label, _)| label.len()).max().unwrap_or_default() + 1;
        for line in &self.context {
            writeln!(f, "  {:width$} {}", "", printable(line))?;
        }

        for (label, line) in &self.lines {
            writeln!(f, "  {:<width$} {}", format!("{label}:"), printable(line))?;
        }

        let [a, b] = self.lines().map(printable);
        let common_length = a.chars().zip(b.chars()).take_while(|(a, b)| a == b).count();
        let skipped = if common_length > MAX_MARKED_COLUMN { common_length - EXCERPT_CHARS / 2 } else { 0 };
        if skipped > 0 {
            for line in [&a, &b] {
                let excerpt: String = line.chars().skip(skipped).take(EXCERPT_CHARS).collect();
                writeln!(f, "  {:>width$} {excerpt}", "...")?;
            }
        }

        let common: String = a.chars().take(common_length).skip(skipped).collect();
        writeln!(f, "  {:width$} {}^", "", " ".repeat(common.width()))
    }
}

/// A reader of the lines of a trace.
struct TraceLines<'a> {
    path: &'a Path,
    file: Box<dyn BufRead>,
}

impl TraceLines<'_> {
    fn open(path: &Path) -> Result<TraceLines<'_>, Failure> {
        Ok(TraceLines { path, file: open_text(path)? })
    }

    /// Returns the next event; `None` at the result of the run or the end of the file.
    fn next_event(&mut self) -> Result<Option<String>, Failure> {
        let is_result = |line: &String| line.contains(&format!("\"kind\": \"{RESULT}\", \"result\""));
        loop {
            match self.next_line()? {
                Some(line) if is_annotation(&line) => {}
                line => return Ok(line.filter(|line| !is_result(line))),
            }
        }
    }

    /// Returns the next line that is not blank.
    fn next_line(&mut self) -> Result<Option<String>, Failure> {
        let mut line = String::new();
        while line.trim().is_empty() {
            line.clear();
            if self.file.read_line(&mut line).map_err(|error| Failure::file(self.path, &error))? == 0 {
                return Ok(None);
            }
        }
        Ok(Some(line.trim_end().to_owned()))
    }
}

/// Opens a text file, and decodes it to UTF-8.
pub(crate) fn open_text(path: &Path) -> Result<Box<dyn BufRead>, Failure> {
    File::open(path).map(encoding::utf8_reader).map_err(|error| Failure::file(path, &error))
}

pub(crate) fn is_trace_file(path: &Path) -> Result<bool, Failure> {
    Ok(path.is_file() && is_trace(&read_first_line(path)?))
}

/// Returns the first line of a file.
pub(crate) fn read_first_line(path: &Path) -> Result<String, Failure> {
    /// Maximum number of bytes to read.
    /// The header of a trace is far shorter, but other files may have very long lines.
    const MAX_HEADER_BYTES: u64 = 1 << 16;
    let mut line = String::new();
    let mut reader = open_text(path)?.take(MAX_HEADER_BYTES);
    reader.read_line(&mut line).map_err(|error| Failure::file(path, &error))?;
    Ok(line)
}

/// Creates a temporary folder, which is deleted when the result is dropped.
pub(crate) fn temp_folder() -> Result<TempDir, Failure> {
    TempDir::with_prefix("rumormill-").map_err(|error| {
        let advice = "cannot create a temporary folder; set TMPDIR to a folder that exists";
        Failure::io(&format!("{}: {advice}", std::env::temp_dir().display()), &error)
    })
}
