//! Starts and signals supervisors.
//! Each node has a supervisor process, which ends all processes that the node has started.
//!
//! The supervisor is another process of this executable, and the node is its child. Only Linux supports this.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use rustix::process::{Pid, Signal, kill_process};

use super::open_file_limit;
use super::program::Program;

#[cfg(target_os = "linux")]
mod supervisor;

#[cfg(target_os = "linux")]
pub use supervisor::{command_of_process, guard, stop_then_exec};

/// Path of this executable. The path stays valid if the file is replaced during the run.
pub(super) const CURRENT_EXE: &str = "/proc/self/exe";

/// Prefix of the line that a supervisor prints if it cannot spawn its node. The errno follows.
const SPAWN_ERROR_PREFIX: &[u8] = b"\0cannot be started: ";

/// Returns the command that starts a program under a supervisor, without the program's arguments.
/// `None` if unsupported here.
pub(super) fn command(program: &Program) -> Option<Command> {
    let can_supervise = cfg!(target_os = "linux") && Path::new(CURRENT_EXE).exists();
    let mut command = can_supervise.then(|| Command::new(CURRENT_EXE))?;
    command.arg0("rumormill").arg("guard").args(file_limit_option());
    command.args([&std::process::id().to_string(), "--"]).arg(&program.path);
    Some(command)
}

/// Returns the command-line option that makes a supervisor restore the original limit on open files for its
/// node.
pub(super) fn file_limit_option() -> Option<String> {
    open_file_limit::original_limit().map(|files| format!("--files={files}"))
}

/// Parses the line with which a supervisor reports that it could not start its node.
pub(super) fn parse_spawn_error(line: &[u8]) -> Option<io::Error> {
    let errno = std::str::from_utf8(line.strip_prefix(SPAWN_ERROR_PREFIX)?).ok()?;
    Some(io::Error::from_raw_os_error(errno.parse().ok()?))
}

/// Asks a supervisor to forward a signal to its node and the node's children.
pub(super) fn forward_signal(supervisor: Pid, signal: Signal) -> rustix::io::Result<()> {
    match signal {
        // SIGSTOP and SIGKILL cannot be caught, so the supervisor gets SIGTSTP and SIGTERM instead.
        Signal::STOP => kill_process(supervisor, Signal::TSTP),
        Signal::KILL => {
            kill_process(supervisor, Signal::TERM)?;
            // A supervisor that is stopped handles the forwarded signal only after SIGCONT.
            kill_process(supervisor, Signal::CONT)
        }
        signal => kill_process(supervisor, signal),
    }
}
