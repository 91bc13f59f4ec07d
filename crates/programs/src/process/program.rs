//! The program that runs as a node, in real or in virtual time.

use std::path::PathBuf;

use rumormill_engine::watch::log_sink::LineKind;

use crate::report::node_logs::LogSettings;

/// The program that runs as a node, and how to run it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program {
    /// Path of the executable. It runs without a shell.
    pub path: PathBuf,
    /// Arguments of the program.
    pub args: Vec<String>,
    /// Destination of the program's stderr.
    pub logs: Logs,
    /// How the program's child processes are cleaned up when the node or the run ends.
    pub guard: Guard,
    /// Which of the program's messages the runner prints to its own stderr.
    pub wire: Wire,
}

impl Program {
    /// Returns a program that runs under a supervisor, and logs nothing.
    pub fn supervised(path: PathBuf, args: Vec<String>) -> Program {
        Program { path, args, logs: Logs::Nowhere, guard: Guard::ThisProgram, wire: Wire::default() }
    }

    /// Returns what `logs` and `wire` ask for.
    pub(super) fn log_settings(&self) -> LogSettings {
        let kinds = [
            (self.logs == Logs::Stderr).then_some(LineKind::Log),
            self.wire.sent.then_some(LineKind::Sent),
            self.wire.received.then_some(LineKind::Received),
        ];

        let folder = match &self.logs {
            Logs::Folder(folder) | Logs::FolderForEachSeed(folder) => Some(folder.clone()),
            Logs::Nowhere | Logs::Stderr => None,
        };
        LogSettings { printed: kinds.into_iter().flatten().collect(), folder, prefix: String::new() }
    }
}

/// Selects the messages that the runner prints to its own stderr during the run (`--log-net-send` and
/// `--log-net-recv`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct Wire {
    /// Whether to print each message that a node sends.
    pub sent: bool,
    /// Whether to print each message that a node receives.
    pub received: bool,
}

/// How a node's child processes are cleaned up when the node or the run ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guard {
    /// The runner kills the node's process group. Processes that have left the group survive.
    /// If the runner itself is killed, a node that ignores the end of its stdin survives, too.
    Nobody,
    /// A supervisor process for each node kills everything that the node has started. The supervisor is this
    /// executable, so its `main` must call `cli::main`. Supervisors need Linux; on other
    /// systems this variant acts like `Nobody`.
    ThisProgram,
}

/// Destination of the nodes' stderr.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Logs {
    /// The nodes' stderr is discarded.
    Nowhere,
    /// The nodes' stderr goes to the runner's stderr, with the time and the node's name before each line.
    Stderr,
    /// The nodes' stderr goes to one file for each node in this folder: `n0.log` and so on.
    Folder(PathBuf),
    /// The nodes' stderr goes to one file for each node, in a subfolder of this folder for each seed, such as
    /// `seed-7/n0.log`.
    FolderForEachSeed(PathBuf),
}
