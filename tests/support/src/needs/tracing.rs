//! Tries the system calls that the tracer needs, and that containers, sandboxes and emulators deny.

use std::fmt::Display;
use std::process::{Child, Stdio};

use nix::sys::personality::{self, Persona};
use nix::sys::ptrace::{self, Options};
use nix::sys::wait::waitpid;
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use super::Lack;
use crate::fixed_command;

/// Stops a child, and reads its registers.
pub(super) fn trace_child() -> Result<(), Lack> {
    const REMEDY: &str = "set /proc/sys/kernel/yama/ptrace_scope to 0 or 1, and use no emulator; in Docker or \
                          Podman, add --security-opt seccomp=unconfined";
    let registers = with_child(|child| {
        let pid = nix::unistd::Pid::from_raw(child.id().cast_signed());
        ptrace::seize(pid, Options::PTRACE_O_TRACESECCOMP)?;
        ptrace::interrupt(pid)?;
        waitpid(pid, None)?;
        ptrace::getregs(pid)
    });

    check_call("ptrace", registers, REMEDY)
}

/// Copies a file descriptor of a child, as simulated sockets do.
pub(super) fn copy_file_of_child() -> Result<(), Lack> {
    const REMEDY: &str = "use Linux 5.6 or later; in Docker or Podman, add --security-opt seccomp=unconfined";
    let copy = with_child(|child| {
        let process = pidfd_open(Pid::from_child(child), PidfdFlags::empty())?;
        pidfd_getfd(process, 0, PidfdGetfdFlags::empty())
    });
    check_call("pidfd_getfd", copy, REMEDY)
}

/// Turns address randomization off for this thread, and then restores the setting.
pub(super) fn fix_addresses() -> Result<(), Lack> {
    const REMEDY: &str = "start Docker or Podman with --security-opt seccomp=unconfined";
    let restored = personality::set(Persona::ADDR_NO_RANDOMIZE).and_then(personality::set);
    check_call("personality", restored, REMEDY)
}

fn check_call<T>(name: &str, result: Result<T, impl Display>, remedy: &'static str) -> Result<(), Lack> {
    result.map(drop).map_err(|error| Lack { reason: format!("{name}(2) fails with \"{error}\""), remedy })
}

/// Calls `probe` with a child that waits for input.
fn with_child<T>(probe: impl FnOnce(&Child) -> T) -> T {
    let mut child = fixed_command("cat").stdin(Stdio::piped()).spawn().expect("cat can be started");
    let result = probe(&child);
    _ = child.kill();
    _ = child.wait();
    result
}
