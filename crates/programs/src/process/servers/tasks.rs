//! The output of the tasks that a shell runs, as their scripts print it.

use crate::process::stderr::StderrLog;

/// The line after which a task's script prints what the command has written to stderr.
pub(super) const STDERR_MARK: &str = "rumormill-task-stderr";

/// Begins the line with which a script reports the end of its task.
/// The task's code and its exit status follow.
pub(super) const END_MARK: &str = "rumormill-task-ended";

/// Maximum number of bytes of stdout that are kept of a task.
const MAX_STDOUT_BYTES: usize = 64 << 20;

/// What the tasks of one shell have printed since the last of them has ended.
#[derive(Default)]
pub(super) struct TaskOutput {
    stdout: Vec<Vec<u8>>,
    stdout_bytes: usize,
    /// `Some` after the mark of stderr.
    stderr: Option<StderrLog>,
}

/// A task that has ended.
#[derive(Clone, Debug, Default)]
pub(super) struct TaskEnd {
    pub(super) code: usize,
    pub(super) status: i32,
    /// The lines of stdout that are not empty.
    pub(super) stdout: Vec<Vec<u8>>,
    /// The last lines of stderr.
    pub(super) stderr: Vec<String>,
}

impl TaskOutput {
    /// Adds a line of the shell's stdout. Returns the task that it ends.
    /// If `keeps_stdout` says so of its code, that is another task's.
    pub(super) fn add(&mut self, line: &[u8], keeps_stdout: impl FnOnce(usize) -> bool) -> Option<TaskEnd> {
        let line = without_byte_order_mark(line);
        if let Some((code, status)) = parse_end(line) {
            let stderr = self.stderr.take().map_or_default(|log| log.last_lines());
            let mut end = TaskEnd { code, status, stdout: Vec::new(), stderr };
            if !keeps_stdout(code) {
                end.stdout = std::mem::take(&mut self.stdout);
                if std::mem::take(&mut self.stdout_bytes) > MAX_STDOUT_BYTES {
                    let error = format!("error: it printed more than {} MiB", MAX_STDOUT_BYTES >> 20);
                    end = TaskEnd { code, status: 1, stdout: Vec::new(), stderr: vec![error] };
                }
            }

            return Some(end);
        }

        match &mut self.stderr {
            Some(log) => log.add(&[line, b"\n"].concat()),
            None if line == STDERR_MARK.as_bytes() => self.stderr = Some(StderrLog::default()),
            None if line.trim_ascii().is_empty() => {}
            None => {
                self.stdout_bytes += line.len() + 1;
                self.stdout.extend((self.stdout_bytes <= MAX_STDOUT_BYTES).then(|| line.to_vec()));
            }
        }
        None
    }

    /// Returns the last lines of stdout so far.
    pub(super) fn last_lines(&self) -> Vec<String> {
        to_last_lines(&self.stdout)
    }
}

impl TaskEnd {
    /// Returns the last lines of stdout, and then those of stderr.
    pub(super) fn last_lines(&self) -> Vec<String> {
        [to_last_lines(&self.stdout), self.stderr.clone()].concat()
    }
}

fn to_last_lines(lines: &[Vec<u8>]) -> Vec<String> {
    let mut log = StderrLog::default();
    for line in lines {
        log.add(&[line, &b"\n"[..]].concat());
    }
    log.last_lines()
}

fn parse_end(line: &[u8]) -> Option<(usize, i32)> {
    let words = std::str::from_utf8(line).ok()?.strip_prefix(END_MARK)?;
    let (code, status) = words.trim().split_once(' ')?;
    Some((code.parse().ok()?, status.parse().ok()?))
}

/// Returns whether a line is one of the marks, and not the output of a command.
pub(super) fn is_mark(line: &[u8]) -> bool {
    line == STDERR_MARK.as_bytes() || parse_end(line).is_some()
}

/// Removes the mark with which some editors and runtimes begin a text.
/// A command may print several files, so any line may have one.
pub(super) fn without_byte_order_mark(line: &[u8]) -> &[u8] {
    line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line)
}
