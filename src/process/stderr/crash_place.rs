//! Finds the place of a crash in what a runtime has printed. That place tells the exits of a program apart.
//!
//! Messages are not compared, because one crash may name other keys and values in each run.
//! docs/reference/logs.md states the rules.

use std::sync::LazyLock;

use regex_lite::Regex;

use super::TAIL_LINES;
use crate::report::error_lines::{NEAR_FRAMES, find_error, is_frame, looks_like_error};

/// Matches a source file and a line. Only its extension tells `store.go:80` from a host and a port.
static PLACE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"([\w.-]+\.(?:rs|go|py|rb|[cm]?js|ts|java|kt|scala|clj|cc?|cpp|h|hpp)):(\d+)")
        .expect("the expression is valid")
});

static PYTHON_FRAME: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"File "(?:[^"]*/)?([^"]+)", line (\d+)"#).expect("the expression is valid")
});

/// Matches the level with which a program may log the reason for its exit.
static ERROR_LEVEL: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\bERROR\b").expect("the expression is valid"));

/// Matches a frame of a runtime or of an installed library. Different crashes share such frames, and one
/// call can fail in several of them.
static LIBRARY_FRAME: LazyLock<Regex> = LazyLock::new(|| {
    let of_go = r"/(lib|lib64|local|sdk|snap|hostedtoolcache)/go[/\d-]|/src/runtime/|/pkg/mod/";
    let of_others = r"/lib(64)?/(python|ruby)|<frozen |/node_modules/|at java\.";
    Regex::new(&format!("{of_go}|{of_others}")).expect("the expression is valid")
});

/// Returns the place of the crash that these lines report, such as `node.py:40`.
/// It has no folder, because that may differ between nodes and between machines.
///
/// `steps` has the lines of each step that may have logged the error, the latest step first.
pub(super) fn locate_crash(steps: &[Vec<String>]) -> Option<String> {
    // In Rust, further panics and errors follow from the first panic, as through a poisoned lock.
    let mut panics = steps.iter().rev().flatten().filter_map(|line| line.split_once("panicked at "));
    if let Some(place) = panics.find_map(|(_, rest)| parse_place(&PLACE, rest)) {
        return Some(place);
    }

    // The last step with an error decides, because the program has survived the errors before it.
    // Its trace may continue in later steps.
    let mut lines = Vec::new();
    for step in steps {
        lines.splice(..0, step.iter().cloned());
        let place = locate_in_traceback(&lines).or_else(|| locate_after_error(&lines, step.len()));
        if place.is_some() || step.iter().any(|line| looks_like_error(line) || ERROR_LEVEL.is_match(line)) {
            return place;
        }
    }
    None
}

/// Returns the innermost place of Python's last traceback.
fn locate_in_traceback(lines: &[String]) -> Option<String> {
    // Python prints the innermost frame last, except after a fatal signal, where it marks the failing thread.
    let mut stacks = (0..lines.len()).filter(|index| lines[*index].contains("most recent call first"));
    if let Some(start) = stacks.find(|index| !lines[*index].starts_with("Thread")) {
        return find_own_place(&PYTHON_FRAME, lines[start..].iter());
    }
    find_own_place(&PYTHON_FRAME, lines.iter().rev())
}

/// Returns the place of the last error that has one, for runtimes that print the innermost frame first.
/// An error without a place may be the closing line of a handler for all exceptions.
///
/// The first `step_line_count` lines are those of the step with the errors.
fn locate_after_error(lines: &[String], step_line_count: usize) -> Option<String> {
    let mut end = lines.len();
    while let Some(error) = find_error(&lines[..end]) {
        // A trace that fills the tail has lost its middle, and may end with the frames of another thread.
        let max_frames = if step_line_count < error + TAIL_LINES { TAIL_LINES } else { NEAR_FRAMES };
        let frames = lines[error..end].iter().filter(|line| is_frame(line)).take(max_frames);
        let trace: Vec<_> = std::iter::once(&lines[error]).chain(frames).collect();
        if let Some(place) = find_own_place(&PLACE, trim_go_trace(&trace).iter().copied()) {
            return Some(place);
        }
        end = error;
    }
    None
}

/// Returns an error and its frames without other goroutines, and without a function that has recovered it.
fn trim_go_trace<'a>(trace: &'a [&'a String]) -> &'a [&'a String] {
    let mut headers = (0..trace.len()).filter(|index| trace[*index].starts_with("goroutine "));
    let trace = &trace[..headers.nth(1).unwrap_or(trace.len())];

    // The frames of the recovering function stand above the call of `panic`. A long trace has only them left.
    match trace.iter().rposition(|line| line.starts_with("panic(")) {
        Some(call) => &trace[call..],
        None if trace[0].contains("[recovered") => &[],
        None => trace,
    }
}

fn find_own_place<'a>(pattern: &Regex, lines: impl Iterator<Item = &'a String>) -> Option<String> {
    lines.filter(|line| !LIBRARY_FRAME.is_match(line)).find_map(|line| parse_place(pattern, line))
}

fn parse_place(pattern: &Regex, line: &str) -> Option<String> {
    let parts = pattern.captures(line)?;
    Some(format!("{}:{}", &parts[1], &parts[2]))
}
