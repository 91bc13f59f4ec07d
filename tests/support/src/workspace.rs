//! Runs the compiled program in a temporary folder and captures its output and its exit code.
//!
//! This module knows nothing about scenarios. The program runs as in a script: its output is not a terminal.

use std::path::PathBuf;

use assert_cmd::Command;
use tempfile::TempDir;

use crate::{CommandOutput, TIMEOUT, fixed_command, program};

/// A temporary folder in which the program runs. It is deleted when dropped.
pub struct Workspace(TempDir);

impl Workspace {
    #[expect(clippy::new_without_default, reason = "it creates a folder")]
    pub fn new() -> Workspace {
        Workspace(tempfile::tempdir().expect("there is room for temporary files"))
    }

    /// Creates a folder that contains one file.
    pub fn with(name: &str, contents: impl AsRef<[u8]>) -> Workspace {
        let workspace = Workspace::new();
        workspace.write(name, contents);
        workspace
    }

    /// Creates a folder with a Python program that imports `quick_json`.
    pub fn with_quick_json(name: &str, program: &str) -> Workspace {
        let workspace = Workspace::with("quick_json.py", include_str!("../../fixtures/quick_json.py"));
        workspace.write(name, program);
        workspace
    }

    pub fn write(&self, name: &str, contents: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), contents).expect("a temporary file can be written");
    }

    pub fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.path(name)).unwrap_or_else(|error| panic!("{name}: {error}"))
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn command(&self) -> Command {
        let mut command = Command::from_std(fixed_command(program()));
        command.current_dir(self.0.path()).timeout(TIMEOUT);
        command
    }

    pub fn run<A: AsRef<std::ffi::OsStr>>(&self, args: impl IntoIterator<Item = A>) -> CommandOutput {
        CommandOutput::new(self.command().args(args).output().expect("the program can be run"))
    }

    /// Like [`Workspace::run`], with `--verbose`: the report has every figure, and the digest.
    pub fn run_verbose<A: AsRef<std::ffi::OsStr>>(&self, args: impl IntoIterator<Item = A>) -> CommandOutput {
        CommandOutput::new(
            self.command().arg("--verbose").args(args).output().expect("the program can be run"),
        )
    }

    /// Runs a command that the program has printed, with `--verbose`.
    #[cfg(unix)]
    pub fn shell_verbose(&self, command: &str) -> CommandOutput {
        self.shell(&command.replacen(' ', " --verbose ", 1))
    }

    /// Runs a shell command. `$RUMORMILL` is the path of the program. Its callers need `#[cfg(unix)]`.
    #[cfg(unix)]
    pub fn shell(&self, line: &str) -> CommandOutput {
        let mut shell = Command::from_std(fixed_command("sh"));
        shell.args(["-c", line]).current_dir(self.0.path()).env("RUMORMILL", program()).timeout(TIMEOUT);
        CommandOutput::new(shell.output().expect("there is a shell"))
    }
}
