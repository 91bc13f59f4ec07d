//! The end of what a process has printed and written to its log files.
//!
//! The text is kept as bytes, because most steps never need its lines.

use std::collections::VecDeque;

use rumormill_node::base::text::log_line::{decode as decode_log_line, strip_escape_sequences};

/// Number of bytes at the end of a log that are kept to find the error of a crash.
pub(super) const MAX_BYTES: usize = 1 << 20;

/// The last [`MAX_BYTES`] from each source of a log.
#[derive(Clone, Debug, Default)]
pub(super) struct LoggedText {
    printed: VecDeque<u8>,
    in_files: VecDeque<u8>,
}

impl LoggedText {
    pub(super) fn add_printed(&mut self, text: &[u8]) {
        extend_within_limit(&mut self.printed, text);
    }

    pub(super) fn add_from_file(&mut self, text: &[u8]) {
        extend_within_limit(&mut self.in_files, text);
    }

    pub(super) fn append(&mut self, mut later: LoggedText) {
        self.add_printed(later.printed.make_contiguous());
        self.add_from_file(later.in_files.make_contiguous());
    }

    pub(super) fn count_bytes(&self) -> usize {
        self.printed.len() + self.in_files.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.count_bytes() == 0
    }

    /// Returns the non-empty lines, in their full length and without colours.
    ///
    /// Printed lines come last. The real order is unknown, but runtimes print their fatal errors.
    pub(super) fn to_lines(&self) -> Vec<String> {
        let text: Vec<u8> = self.in_files.iter().chain(b"\n").chain(&self.printed).copied().collect();
        let text = decode_log_line(&text);
        let lines = text.lines().map(|line| strip_escape_sequences(line).trim_end().to_owned());
        lines.filter(|line| !line.is_empty()).collect()
    }
}

fn extend_within_limit(kept: &mut VecDeque<u8>, text: &[u8]) {
    kept.extend(text);
    kept.drain(..kept.len().saturating_sub(MAX_BYTES));
}
