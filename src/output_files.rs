//! The one rule for a file that exists where a command wants to write: it is replaced only by its like.
//!
//! - A file that the user has named is replaced only if it has the [`Format`] of the output.
//! - A name that a command has chosen gets a number, unless its file has nothing that would be lost.
//!
//! This module knows no command and no option, and writes nothing.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use crate::base::time::Time;

/// Number of bytes at the start of a file by which its format is recognised.
const HEAD_BYTES: u64 = 4_096;

/// The format of a file that a command writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    Scenario,
    /// Any JSON but a scenario.
    JsonReport,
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
    /// Returns the usual extensions of the format's files.
    pub(crate) fn extensions(self) -> &'static [&'static str] {
        match self {
            Format::Scenario | Format::JsonReport => &["json"],
            Format::Trace => &["jsonl", "ndjson", "trace"],
            Format::Junit => &["xml"],
            Format::Page => &["html", "htm"],
            Format::Drawing => &["svg"],
            Format::Csv => &["csv"],
            Format::Markdown => &["md"],
            Format::Mermaid => &["mmd", "mermaid"],
            Format::Capture => &["pcapng", "pcap"],
            Format::Command | Format::Timeline => &[],
        }
    }

    /// Returns whether a file begins as those do that this program writes in the format.
    fn is_start(self, head: &str) -> bool {
        let first_line = head.lines().next().unwrap_or_default();
        match self {
            Format::Scenario => head.starts_with('{') && head.contains("\"workload\""),
            Format::JsonReport => head.starts_with(['{', '[']),
            Format::Trace => head.starts_with("{\"trace\""),
            Format::Junit => head.starts_with("<?xml") && head.contains("<testsuite"),
            Format::Page => {
                head.starts_with("<!doctype html>") && head.contains("img-src data:; script-src 'nonce-")
            }
            Format::Drawing => head.starts_with("<svg xmlns"),
            Format::Csv => first_line.contains(',') && !first_line.contains([' ', '{']),
            Format::Markdown => head.starts_with("| "),
            Format::Mermaid => head.starts_with("sequenceDiagram"),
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
pub(crate) fn is_empty(path: &Path) -> bool {
    read_head(path).is_some_and(|head| head.is_empty())
}

/// Returns whether a path has no content, or what this program writes in the format.
pub(crate) fn is_empty_or_own(path: &Path, format: Format) -> bool {
    read_head(path).is_some_and(|head| head.is_empty() || format.is_start(&head))
}

/// Returns whether an output may replace the file that the user has named for it.
/// Its extension or its start must be that of the format, and only a scenario replaces a scenario.
pub(crate) fn may_replace(path: &Path, format: Format) -> bool {
    let extension = path.extension().unwrap_or_default();
    let has_extension = format.extensions().iter().any(|usual| extension.eq_ignore_ascii_case(usual));
    (has_extension || is_empty_or_own(path, format)) && (format == Format::Scenario || !is_scenario(path))
}

/// Returns whether a file is a JSON object with a workload, and without the results of a run.
fn is_scenario(path: &Path) -> bool {
    #[derive(serde::Deserialize)]
    struct Keys {
        #[serde(rename = "workload")]
        _workload: serde_json::Map<String, serde_json::Value>,
        verdict: Option<serde::de::IgnoredAny>,
    }

    let Some(file) = path.is_file().then(|| File::open(path).ok()).flatten() else { return false };
    serde_json::from_reader(std::io::BufReader::new(file)).is_ok_and(|keys: Keys| keys.verdict.is_none())
}

/// Returns the first of `NAME.EXT`, `NAME-2.EXT` and so on that is new, or whose file `is_replaceable`.
pub(crate) fn choose_path(first: &Path, is_replaceable: impl Fn(&Path) -> bool) -> PathBuf {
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
pub(crate) fn choose_path_for(first: &Path, content: &[u8]) -> PathBuf {
    choose_path(first, |path| std::fs::read(path).is_ok_and(|old| old == content))
}
