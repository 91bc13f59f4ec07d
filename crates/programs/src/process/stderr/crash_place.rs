//! Finds the place of a crash in what a runtime has printed. That place tells the exits of a program apart.
//!
//! Messages are not compared, because one crash may name other keys and values in each run.
//! A traceback counts even if a line such as "fatal: giving up" follows it. Otherwise all bugs of a program
//! with a handler for all exceptions would be one failure.

use std::sync::LazyLock;

use regex_lite::Regex;
use rumormill_node::base::text::log_line::clean as clean_log_line;
use rumormill_search::judging::summary::programs::ProcessEnd;

use crate::report::error_lines::{find_error, is_frame, looks_like_error};

/// Matches a source file and a line. Only its extension tells `store.go:80` from a host and a port.
static PLACE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"([\w.-]+\.(?:rs|go|py|rb|[cm]?js|ts|java|kt|scala|clj|cc?|cpp|h|hpp)):(\d+)")
        .expect("the expression is valid")
});

static PYTHON_FRAME: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r#"File "(?:[^"]*/)?([^"]+)", line (\d+)"#).expect("the expression is valid")
});

/// Matches the last line of a traceback.
static PYTHON_EXCEPTION: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"^([\w.]+Error|[\w.]*Exception)(:|$)").expect("the expression is valid"));

/// Matches the whole report of an exception that Python ignores, as in a destructor, or of a failed shutdown.
static PYTHON_CLEANUP_ERROR: LazyLock<Regex> = LazyLock::new(|| {
    let heading =
        r"Exception ignored .*|.* exception was never retrieved\nfuture: .*|  File .*, in _exitfunc";
    let traceback = r"(Traceback .*\n)?( .*\n)*.*";
    let chained = format!(r"(\n\S.*)*?\n(During handling of|The above exception) .*\n{traceback}");
    let ignored = format!(r"({heading})\n{traceback}({chained})*");
    let failed_shutdown = r"Fatal Python error: .*\nPython runtime state: finalizing(?s:.*)";
    Regex::new(&format!("(?m)^({ignored}|{failed_shutdown})")).expect("the expression is valid")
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
/// `steps` has the lines of each step that may have logged the error, in their order.
pub(super) fn locate_crash(steps: &[Vec<String>], end: ProcessEnd) -> Option<String> {
    // In Rust, further panics and errors follow from the first panic, as through a poisoned lock.
    let mut panics = steps.iter().flatten().filter_map(|line| line.split_once("panicked at "));
    if let Some(place) = panics.find_map(|(_, rest)| parse_place(&PLACE, rest)) {
        return Some(place);
    }

    // The errors of Python's cleanup follow different crashes alike, so any other error comes first.
    let cleaned: Vec<_> = steps.iter().map(|step| remove_cleanup_errors(step)).collect();
    let lines = list_from_last_error(&cleaned).or_else(|| list_from_last_error(steps))?;
    if matches!(end, ProcessEnd::Signaled(_))
        && let Some(place) = locate_in_extension(&lines)
    {
        return Some(place);
    }

    locate_in_traceback(&lines).or_else(|| locate_after_error(&lines))
}

/// Returns the place of an error that follows Python's last exception, such as an assertion in C.
fn locate_in_extension(lines: &[String]) -> Option<String> {
    let last_frame = lines.iter().rposition(|line| PYTHON_FRAME.is_match(line))?;
    let exception = (last_frame + 1..lines.len()).find(|index| !is_frame(&lines[*index]))?;

    // A later place in Python is only that of a call to a logger.
    locate_after_error(&lines[exception + 1..]).filter(|place| !place.contains(".py:"))
}

fn remove_cleanup_errors(lines: &[String]) -> Vec<String> {
    PYTHON_CLEANUP_ERROR.replace_all(&lines.join("\n"), "").lines().map(str::to_owned).collect()
}

/// Returns the lines of the last step with an error, and those of later steps, which may continue its trace.
/// The program has survived the errors before it.
fn list_from_last_error(steps: &[Vec<String>]) -> Option<Vec<String>> {
    let start = steps.iter().rposition(|step| has_error(step))?;
    let lines = steps[start..].concat();
    if !lines.iter().any(|line| PYTHON_EXCEPTION.is_match(line)) {
        return Some(lines);
    }

    // The frames precede the exception, and their thread may have waited for the lock of stderr since.
    let earlier = steps[..start].concat();
    let unfinished = earlier.rsplit(|line| PYTHON_EXCEPTION.is_match(line)).next().unwrap_or_default();
    let frames = unfinished.iter().filter(|line| PYTHON_FRAME.is_match(line));
    Some(frames.cloned().chain(lines).collect())
}

fn has_error(lines: &[String]) -> bool {
    lines.iter().any(|line| looks_like_error(line) || ERROR_LEVEL.is_match(line))
        || locate_in_traceback(lines).is_some()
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
fn locate_after_error(lines: &[String]) -> Option<String> {
    let mut end = lines.len();
    while let Some(error) = find_error(&lines[..end]) {
        let frames = lines[error..end].iter().filter(|line| is_frame(line));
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

    // The frames of the recovering function stand above the call of `panic`.
    &trace[trace.iter().rposition(|line| line.starts_with("panic(")).unwrap_or(0)..]
}

fn find_own_place<'a>(pattern: &Regex, mut lines: impl Iterator<Item = &'a String>) -> Option<String> {
    let line = lines.find(|line| pattern.is_match(line) && !LIBRARY_FRAME.is_match(line))?;
    parse_place(pattern, line)
}

fn parse_place(pattern: &Regex, line: &str) -> Option<String> {
    let parts = pattern.captures(line)?;
    Some(format!("{}:{}", clean_log_line(&parts[1]), &parts[2]))
}
