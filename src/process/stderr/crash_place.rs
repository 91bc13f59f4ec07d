//! Finds the place of a crash in what a runtime has printed. That place tells the exits of a program apart.
//!
//! Messages are not compared, because one crash may name other keys and values in each run.
//! docs/reference/logs.md states the rules.

use std::sync::LazyLock;

use regex_lite::Regex;

use super::TAIL_LINES;
use crate::report::error_lines::{NEAR_FRAMES, find_error, is_frame};

/// Matches a source file and a line. Only its extension tells `store.go:80` from a host and a port.
static PLACE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"([\w.-]+\.(?:rs|go|py|rb|[cm]?js|ts|java|kt|scala|clj|cc?|cpp|h|hpp)):(\d+)")
        .expect("the expression is valid")
});

static PYTHON_FRAME: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"File "(?:[^"]*/)?([^"]+)", line (\d+)"#).expect("the expression is valid")
});

/// Matches a frame of a runtime or of an installed library. Different crashes share such frames, and one
/// call can fail in several of them.
static LIBRARY_FRAME: LazyLock<Regex> = LazyLock::new(|| {
    let of_go = r"/(lib|lib64|local|sdk|snap|hostedtoolcache)/go[/\d-]|/src/runtime/|/pkg/mod/";
    let of_others = r"/lib(64)?/(python|ruby)|<frozen |/node_modules/|at java\.";
    Regex::new(&format!("{of_go}|{of_others}")).expect("the expression is valid")
});

/// Returns the place of the crash that these lines report, such as `node.py:40`.
/// It has no folder, because that may differ between nodes and between machines.
pub(super) fn locate_crash(lines: &[String]) -> Option<String> {
    // In Rust, further panics follow from the first one, as through a poisoned lock.
    if let Some(panic) = lines.iter().find(|line| line.contains("panicked at ")) {
        return parse_place(&PLACE, panic);
    }

    // Python prints the innermost frame last, except after a fatal signal, where it marks the failing thread.
    let mut stacks = (0..lines.len()).filter(|index| lines[*index].contains("most recent call first"));
    if let Some(start) = stacks.find(|index| !lines[*index].starts_with("Thread")) {
        return find_own_place(&PYTHON_FRAME, lines[start..].iter());
    }
    if let Some(place) = find_own_place(&PYTHON_FRAME, lines.iter().rev()) {
        return Some(place);
    }

    // Other runtimes print it first, after the error.
    let error = find_error(lines)?;
    // A trace that fills the tail has lost its middle, and may end with the frames of another thread.
    let max_frames = if lines.len() - error < TAIL_LINES { TAIL_LINES } else { NEAR_FRAMES };
    let frames = lines[error..].iter().filter(|line| is_frame(line)).take(max_frames);
    find_own_place(&PLACE, std::iter::once(&lines[error]).chain(frames))
}

fn find_own_place<'a>(pattern: &Regex, lines: impl Iterator<Item = &'a String>) -> Option<String> {
    lines.filter(|line| !LIBRARY_FRAME.is_match(line)).find_map(|line| parse_place(pattern, line))
}

fn parse_place(pattern: &Regex, line: &str) -> Option<String> {
    let parts = pattern.captures(line)?;
    Some(format!("{}:{}", &parts[1], &parts[2]))
}
