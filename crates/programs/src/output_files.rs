//! The one rule for a file that exists where a command wants to write: only our own output of the same
//! [`Format`] is replaced, and its content shows that.
//!
//! A name that a command has chosen gets a number instead. This module knows no command and no option, and
//! writes nothing.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use rumormill_node::time::Time;

/// Number of bytes at the start of a file by which its format is recognised.
const HEAD_BYTES: u64 = 1 << 20;

/// Some columns of each table that commands write: of a sweep, of a comparison, and of events.
const CSV_COLUMNS: [&str; 3] = ["runs,failures,failure_rate,", "at,figure,pairs,", "at_ns,kind,src,dst,"];

/// The format of a file that a command writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Scenario,
    SweepJson,
    Perfetto,
    Trace,
    Junit,
    Page,
    Drawing,
    Csv,
    Markdown,
    Mermaid,
    Capture,
    /// The command that makes the other files of its folder again.
    Command,
    /// The lines that all nodes of a run have logged.
    Timeline,
}

impl Format {
    /// Returns whether a path has the usual extension of the format.
    /// A format that shares its extension with scenarios has none.
    pub fn is_named_by(self, path: &Path) -> bool {
        let extensions: &[&str] = match self {
            Format::Scenario => &["json"],
            Format::Trace => &["jsonl"],
            Format::Junit => &["xml"],
            Format::Page => &["html", "htm"],
            Format::Drawing => &["svg"],
            Format::Csv => &["csv"],
            Format::Markdown => &["md"],
            Format::Mermaid => &["mmd", "mermaid"],
            Format::Capture => &["pcapng"],
            Format::SweepJson | Format::Perfetto | Format::Command | Format::Timeline => &[],
        };
        path.extension().is_some_and(|extension| extensions.iter().any(|usual| extension == *usual))
    }

    /// Returns whether a file begins as those do that this program writes in the format.
    fn is_start(self, head: &str) -> bool {
        let first_line = head.lines().next().unwrap_or_default();
        match self {
            Format::Scenario => {
                head.starts_with("{\n  \"format\": ") && head.contains("\n  \"operations\": ")
            }
            Format::SweepJson => head.starts_with("{\n  \"complete\": ") && head.contains("\"engines\""),
            Format::Perfetto => head.starts_with("{\"displayTimeUnit\": \"ms\", \"traceEvents\""),
            Format::Trace => head.starts_with("{\"trace\""),
            Format::Junit => head.starts_with("<?xml") && head.contains("<testsuites name=\"rumormill\""),
            Format::Page => {
                head.starts_with("<!doctype html>") && head.contains("img-src data:; script-src 'nonce-")
            }
            Format::Drawing => {
                head.starts_with("<svg xmlns=\"http://www.w3.org/2000/svg\" class=\"drawing\"")
            }
            Format::Csv => CSV_COLUMNS.iter().any(|columns| first_line.contains(columns)),
            Format::Markdown => first_line.contains("| runs | failed |"),
            Format::Mermaid => head.starts_with("sequenceDiagram\n  participant "),
            Format::Capture => head.starts_with("\n\r\r\n"),
            Format::Command => head.starts_with("# rumormill "),
            Format::Timeline => {
                first_line.split_once(' ').is_some_and(|(time, _)| time.parse::<Time>().is_ok())
            }
        }
    }
}

/// Returns the start of a regular file, which is empty if there is none.
/// Returns `None` if the file cannot be read.
fn read_head(path: &Path) -> Option<String> {
    let mut head = Vec::new();
    if path.is_file() {
        File::open(path).ok()?.take(HEAD_BYTES).read_to_end(&mut head).ok()?;
    }
    Some(String::from_utf8_lossy(&head).into_owned())
}

/// Returns whether a path has no content that could be lost.
pub fn is_empty(path: &Path) -> bool {
    read_head(path).is_some_and(|head| head.is_empty())
}

/// Returns whether a path has no content, or what this program writes in the format.
pub fn is_empty_or_own(path: &Path, format: Format) -> bool {
    read_head(path).is_some_and(|head| head.is_empty() || format.is_start(&head))
}

/// Returns the first of `NAME.EXT`, `NAME-2.EXT` and so on that is new, or whose file `is_replaceable`.
pub fn choose_path(first: &Path, is_replaceable: impl Fn(&Path) -> bool) -> PathBuf {
    let to_numbered = |number: u32| {
        let mut name = first.file_stem().unwrap_or_default().to_owned();
        name.push(format!("-{number}"));
        if let Some(extension) = first.extension() {
            name.push(".");
            name.push(extension);
        }
        first.with_file_name(name)
    };

    let mut paths = std::iter::once(first.to_owned()).chain((2..).map(to_numbered));
    paths.find(|path| !path.is_file() || is_replaceable(path)).expect("not every numbered file exists")
}

/// Returns [`choose_path`] for a file with this content, which replaces only an equal one.
pub fn choose_path_for(first: &Path, content: &[u8]) -> PathBuf {
    choose_path(first, |path| std::fs::read(path).is_ok_and(|old| old == content))
}
