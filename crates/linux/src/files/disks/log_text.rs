//! The text that programs write to their log files, until the simulator takes it. The model of the disk never
//! reads it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use rumormill_node::node::log_files::is_log_file;

use super::disk::Disk;

/// Maximum number of bytes that are read of one write, and that wait for the simulator.
pub(crate) const MAX_LOG_BYTES: usize = 1 << 22;

#[derive(Debug, Default)]
pub(super) struct LogText {
    /// Whole lines of all files, in the order in which they were ended.
    pub(super) lines: Vec<u8>,
    /// The unfinished line of each file. A buffered stream is written in blocks, which end anywhere.
    open_lines: BTreeMap<PathBuf, Vec<u8>>,
}

impl LogText {
    pub(super) fn end_lines(&mut self) {
        for line in std::mem::take(&mut self.open_lines).into_values() {
            self.lines.extend(line);
            self.lines.push(b'\n');
        }
    }
}

impl Disk {
    /// Returns whether what is written to this real path should be passed to
    /// [`note_log_text`](Disk::note_log_text).
    pub(crate) fn wants_log_text(&self, path: &Path) -> bool {
        self.log_text.lines.len() < MAX_LOG_BYTES && is_log_file(&self.shorten(path).to_string_lossy())
    }

    /// Keeps what is written to a log file, unless it is binary.
    pub(crate) fn note_log_text(&mut self, path: &Path, data: &[u8]) {
        let LogText { lines, open_lines } = &mut self.log_text;
        let mut text = open_lines.remove(path).unwrap_or_default();
        if data.iter().any(|byte| *byte < 7) {
            return;
        }

        text.extend_from_slice(data);
        if let Some(last_newline) = memchr::memrchr(b'\n', data) {
            lines.extend(text.drain(..=text.len() - data.len() + last_newline));
        }
        if (1..MAX_LOG_BYTES).contains(&text.len()) {
            open_lines.insert(path.to_owned(), text);
        }
    }
}
