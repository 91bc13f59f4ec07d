//! Writes what nodes log, send and receive to stderr and to files, for the options `--log-stderr`, `--logs`
//! and `--log-net-*`.

use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use rumormill_engine::watch::log_sink::{LineKind, LogSink};
use rumormill_node::base::text::printable;
use rumormill_node::id::{Members, NodeId};
use rumormill_node::time::Time;

use super::ci_log::escape_commands;
use crate::output_files::{Format, is_empty, is_empty_or_own};

mod logged_protocol;

pub use logged_protocol::LoggedRuns;

/// The file that has the lines of all nodes with their times. Its name keeps it out of `*.log`.
const TIMELINE: &str = "timeline.txt";

/// Maximum number of nodes that all get a file. In a larger cluster only the nodes that log get one.
const MAX_EMPTY_FILES: u32 = 1_000;

/// What is logged, and where.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LogSettings {
    /// The kinds of lines that go to stderr.
    pub printed: Vec<LineKind>,
    /// The folder for the nodes' logs.
    pub folder: Option<PathBuf>,
    /// The text before each line on stderr, which tells runs apart.
    pub prefix: String,
}

impl LogSettings {
    pub fn is_empty(&self) -> bool {
        self.printed.is_empty() && self.folder.is_none()
    }

    /// Returns the settings for some of the runs of a command.
    /// `label` goes before their lines, and `folder_name` names their subfolder.
    pub fn with_label(&self, label: &str, folder_name: &str) -> LogSettings {
        LogSettings {
            printed: self.printed.clone(),
            folder: self.folder.as_ref().map(|folder| folder.join(folder_name)),
            prefix: format!("{}[{}] ", self.prefix, printable(label)),
        }
    }

    /// Returns the settings for one of many seeds.
    pub fn with_seed(&self, seed: u64) -> LogSettings {
        self.with_label(&format!("seed {seed}"), &format!("seed-{seed}"))
    }

    /// Begins the log of a run, and empties the files of an earlier one. Returns `None` if nothing is logged.
    pub fn open(&self, members: &Members) -> Option<Arc<dyn LogSink>> {
        if self.is_empty() {
            return None;
        }
        let create = |folder: &Path| LogFiles::create(folder, members).map_err(|error| warn(folder, &error));
        let files = self.folder.as_deref().and_then(|folder| create(folder).ok());
        Some(Arc::new(RunLog { settings: self.clone(), files: Mutex::new(files) }))
    }
}

/// Says that a log is incomplete. That does not end a run.
fn warn(folder: &Path, error: &io::Error) {
    let folder = printable(&folder.display().to_string());
    _ = writeln!(io::stderr(), "warning: --logs {folder}: the logs of this run cannot be written: {error}");
}

/// The log of one run. Nothing is buffered, so it is complete even if the command is killed.
#[derive(Debug)]
struct RunLog {
    settings: LogSettings,
    /// `None` without a folder, and after an error.
    files: Mutex<Option<LogFiles>>,
}

impl RunLog {
    fn write_to_files(&self, write: impl FnOnce(&mut LogFiles) -> io::Result<()>) {
        let mut files = self.files.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(open_files) = &mut *files
            && let Err(error) = write(open_files)
        {
            warn(&open_files.folder, &error);
            *files = None;
        }
    }
}

impl LogSink for RunLog {
    fn wants(&self, kind: LineKind) -> bool {
        self.settings.printed.contains(&kind) || (kind == LineKind::Log && self.settings.folder.is_some())
    }

    fn write_line(&self, now: Time, node: NodeId, kind: LineKind, text: &str) {
        let line = match kind {
            LineKind::Log => format!("{now} {node}: {text}\n"),
            LineKind::Sent => format!("{now} send {node}: {text}\n"),
            LineKind::Received => format!("{now} recv {node}: {text}\n"),
        };

        if self.settings.printed.contains(&kind) {
            // Errors are ignored: stderr may be closed.
            _ = io::stderr()
                .write_all(escape_commands(&format!("{}{line}", self.settings.prefix)).as_bytes());
        }

        self.write_to_files(|files| files.timeline.write_all(line.as_bytes()));
    }

    fn write_bytes(&self, node: NodeId, bytes: &[u8]) {
        self.write_to_files(|files| files.node_file(node)?.write_all(bytes));
    }
}

/// The files of one run.
#[derive(Debug)]
struct LogFiles {
    folder: PathBuf,
    timeline: File,
    /// The file of the node that wrote last.
    /// The others are closed, because a cluster may have more nodes than a process may open files.
    last_node: Option<(NodeId, File)>,
}

fn node_path(folder: &Path, node: NodeId) -> PathBuf {
    folder.join(format!("{node}.log"))
}

/// Returns a file that the logs would replace, unless they are those of an earlier run.
/// The timeline shows that.
fn find_foreign_file(folder: &Path, members: &Members) -> Option<PathBuf> {
    let timeline = folder.join(TIMELINE);
    if timeline.is_file() && is_empty_or_own(&timeline, Format::Timeline) {
        return None;
    }
    members.iter().map(|node| node_path(folder, node)).chain([timeline]).find(|path| !is_empty(path))
}

impl LogFiles {
    fn create(folder: &Path, members: &Members) -> io::Result<LogFiles> {
        std::fs::create_dir_all(folder)?;
        if let Some(path) = find_foreign_file(folder, members) {
            let text =
                format!("{} exists, and is not from an earlier run; choose another DIR", path.display());
            return Err(io::Error::other(text));
        }

        for path in members.iter().map(|node| node_path(folder, node)) {
            if members.present_count() <= MAX_EMPTY_FILES || path.exists() {
                File::create(path)?;
            }
        }

        Ok(LogFiles {
            folder: folder.to_owned(),
            timeline: File::create(folder.join(TIMELINE))?,
            last_node: None,
        })
    }

    fn node_file(&mut self, node: NodeId) -> io::Result<&mut File> {
        let file = match self.last_node.take().filter(|(last_node, _)| *last_node == node) {
            Some((_, file)) => file,
            None => File::options().append(true).create(true).open(node_path(&self.folder, node))?,
        };
        Ok(&mut self.last_node.insert((node, file)).1)
    }
}
