//! A handle that kills a process and its children when it is dropped.
//! It does not read or write the process's pipes.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::thread::JoinHandle;
use std::time::Duration;

use rumormill_linux::system::proc::read_proc;
use rumormill_node::base::text::file_names::to_os;
use rustix::process::{Pid, Signal, kill_process, kill_process_group};

use super::program::{Guard, Program};
use super::{guard, java};

/// Maximum wait for the exit and the remaining stderr of a process that has closed its stdout.
pub(super) const EXIT_TIMEOUT: Duration = Duration::from_millis(500);

/// A running process. Dropping it kills the process and its children, and waits for its exit.
#[derive(Debug)]
pub enum ProcessHandle {
    /// A child process of the runner: the program itself, or its supervisor.
    Child { child: Child, is_guarded: bool },
    /// A fork of another traced process. The tracer reports the exit of the fork with `set_exit_status`.
    Fork { pid: Pid, exit_status: Option<ExitStatus> },
}

/// All environment variables of a process.
pub(super) type Environment = BTreeMap<OsString, OsString>;

/// The runner's ends of a process's pipes: stdin, stdout and stderr.
pub(super) type Pipes = (ChildStdin, ChildStdout, ChildStderr);

impl ProcessHandle {
    /// Starts a program with exactly these environment variables, or with those of this process.
    pub(super) fn spawn(
        program: &Program,
        variables: Option<Environment>,
    ) -> io::Result<(ProcessHandle, Pipes)> {
        let guarded_command = match program.guard {
            Guard::Nobody => None,
            Guard::ThisProgram => guard::command(program),
        };
        let is_guarded = guarded_command.is_some();
        let mut command = guarded_command.unwrap_or_else(|| Command::new(&program.path));
        command.args(program.args.iter().map(|arg| to_os(arg)));

        match variables {
            Some(variables) => command.env_clear().envs(variables),
            None => command.env(java::OPTIONS_VARIABLE, java::options("")),
        };

        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        // The process gets its own group, so that Ctrl-C reaches only the runner, which then ends all nodes.
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let mut child = command.spawn()?;
        let pipes = (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let (Some(stdin), Some(stdout), Some(stderr)) = pipes else {
            unreachable!("stdin, stdout and stderr were requested as pipes")
        };

        Ok((ProcessHandle::Child { child, is_guarded }, (stdin, stdout, stderr)))
    }

    /// Sends SIGSTOP, SIGCONT or SIGKILL to the process and its children.
    /// For a `Fork`, only the process itself gets the signal.
    pub(super) fn signal(&self, signal: Signal) -> io::Result<()> {
        let result = match self {
            ProcessHandle::Child { child, is_guarded: true } => {
                guard::forward_signal(Pid::from_child(child), signal)
            }
            ProcessHandle::Child { child, .. } => kill_process_group(Pid::from_child(child), signal),
            // The fork has exited, so the system may have given its process id to another process.
            ProcessHandle::Fork { exit_status: Some(_), .. } => Ok(()),
            ProcessHandle::Fork { pid, .. } => kill_process(*pid, signal),
        };
        Ok(result?)
    }

    /// Returns the process id of the program. `None` until the supervisor has started the program.
    pub(super) fn pid(&self) -> Option<i32> {
        match self {
            ProcessHandle::Child { child, is_guarded: true } => {
                // The program is the supervisor's first child.
                let supervisor = child.id();
                let children = read_proc(&format!("{supervisor}/task/{supervisor}/children"));
                children.split_ascii_whitespace().next()?.parse().ok()
            }
            ProcessHandle::Child { child, .. } => i32::try_from(child.id()).ok(),
            ProcessHandle::Fork { pid, .. } => Some(pid.as_raw_nonzero().get()),
        }
    }

    /// Returns the process id of the program's supervisor, which passes its exit status on.
    pub(super) fn supervisor_pid(&self) -> Option<i32> {
        match self {
            ProcessHandle::Child { child, is_guarded: true } => i32::try_from(child.id()).ok(),
            ProcessHandle::Child { is_guarded: false, .. } | ProcessHandle::Fork { .. } => None,
        }
    }

    /// Returns the exit status, if the process has exited.
    pub(super) fn exit_status(&mut self) -> Option<ExitStatus> {
        match self {
            ProcessHandle::Child { child, .. } => child.try_wait().ok().flatten(),
            ProcessHandle::Fork { exit_status, .. } => *exit_status,
        }
    }

    /// Stores the exit status of a fork.
    pub(super) fn set_exit_status(&mut self, status: Option<ExitStatus>) {
        if let ProcessHandle::Fork { exit_status, .. } = self {
            *exit_status = status;
        }
    }

    /// Kills the process and waits for its exit.
    pub(super) fn kill(&mut self) {
        // The only possible error is that the process has already exited.
        _ = self.signal(Signal::KILL);
        if let ProcessHandle::Child { child, .. } = self {
            _ = child.wait();
        }
    }
}

impl Drop for ProcessHandle {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Spawns a thread for work that blocks, such as reading a pipe.
pub(super) fn spawn_io_thread<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    std::thread::Builder::new().spawn(work)
}
