//! Reader for the stored runs of a sweep. It converts older formats to the current one, and never writes.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::BufRead;
use std::path::{Path, PathBuf};

use rumormill_programs::encoding;

use super::checksum::verify_checksum;
use super::folder::{FolderError, Line, RUNS, io_error};
use super::format_1;
use super::vary::Point;
use crate::report::RawFields;

/// Reads the lines of a file in order, and checks that each belongs to the expected run.
pub(super) struct RunReader {
    path: PathBuf,
    /// Format version of the lines.
    format: u32,
    reader: Box<dyn BufRead>,
    buffer: Vec<u8>,
    /// Number of valid lines read so far.
    pub(super) line_count: u64,
    /// Length in bytes of the valid lines read so far.
    pub(super) valid_bytes: u64,
}

impl RunReader {
    pub(super) fn open(path: &Path, format: u32) -> Result<RunReader, FolderError> {
        let reader = File::open(path).map(encoding::utf8_reader).map_err(io_error(path.display()))?;
        let path = path.to_owned();
        Ok(RunReader { path, format, reader, buffer: Vec::new(), line_count: 0, valid_bytes: 0 })
    }

    /// Reads the next run.
    /// Returns `None` at the end of the file, or if the line is damaged or belongs to another run.
    pub(super) fn next_run<L: Line>(&mut self, seed: u64, point: &Point) -> Result<Option<L>, FolderError> {
        let length = self.read_line()?;
        let run = self.normalized_line().and_then(|line| L::read(&line, seed, point));
        if run.is_some() {
            self.line_count += 1;
            self.valid_bytes += length;
        }
        Ok(run)
    }

    /// Reads the next line that is not blank.
    /// Returns the number of bytes read, which is 0 at the end of the file.
    fn read_line(&mut self) -> Result<u64, FolderError> {
        let mut length = 0;
        loop {
            self.buffer.clear();
            let result = self.reader.read_until(b'\n', &mut self.buffer);
            let count = result.map_err(io_error(self.path.display()))?;
            length += count as u64;
            if count == 0 || !self.buffer.trim_ascii().is_empty() {
                return Ok(length);
            }
        }
    }

    /// Returns the buffered line, converted to the current format and ending with `\n`.
    ///
    /// Tolerates changes by editors and Git: `\r\n`, and a missing line end on the last line of a complete
    /// file.
    fn normalized_line(&self) -> Option<Cow<'_, str>> {
        let line = std::str::from_utf8(&self.buffer).ok()?;
        let is_complete_file = self.path.ends_with(RUNS);
        let line = match line.strip_suffix('\n') {
            Some(text) if text.ends_with('\r') => Cow::Owned(format!("{}\n", text.trim_end_matches('\r'))),
            None if is_complete_file && !line.is_empty() => Cow::Owned(format!("{line}\n")),
            Some(_) | None => Cow::Borrowed(line),
        };
        if self.format == 1 { format_1::upgrade_line(&line).map(Cow::Owned) } else { Some(line) }
    }

    /// Returns the number of remaining lines that have a valid checksum.
    pub(super) fn count_intact_lines(mut self) -> Result<u64, FolderError> {
        let mut count = 0;
        while self.read_line()? > 0 {
            count += u64::from(self.normalized_line().is_some_and(|line| verify_checksum(&line).is_some()));
        }
        Ok(count)
    }

    /// Returns the keys of the figures in the next line.
    pub(super) fn figure_keys(mut self) -> Option<BTreeSet<String>> {
        self.read_line().ok()?;
        let line = self.normalized_line()?;
        let fields: RawFields<'_> = serde_json::from_str(&line).ok()?;
        let figures: RawFields<'_> = serde_json::from_str(fields.get("figures")?.get()).ok()?;
        Some(figures.into_keys().collect())
    }

    /// Reads the next run, and fails if it is missing or damaged.
    pub(super) fn expect_run<L: Line>(&mut self, seed: u64, point: &Point) -> Result<L, FolderError> {
        let settings = point.to_string();
        let suffix = if settings.is_empty() { String::new() } else { format!(" with {settings}") };
        self.next_run(seed, point)?.ok_or_else(|| self.damaged_line_error(format!("seed {seed}{suffix}")))
    }

    /// Checks that the file has no further lines.
    pub(super) fn expect_end(mut self) -> Result<(), FolderError> {
        self.read_line()?;
        let is_at_end = self.buffer.is_empty();
        if is_at_end { Ok(()) } else { Err(self.damaged_line_error("any seed of this sweep".to_owned())) }
    }

    fn damaged_line_error(&self, run: String) -> FolderError {
        FolderError::Damaged { path: self.path.display().to_string(), line: self.line_count + 1, run }
    }
}
