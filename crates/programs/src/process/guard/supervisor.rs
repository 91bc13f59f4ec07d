//! The supervisor process of a node.
//! It does not read the node's output, and exits with the node's exit status.
//!
//! The supervisor is a subreaper (PR_SET_CHILD_SUBREAPER): it adopts all orphaned descendants of the node,
//! whatever their group or session. It gets SIGTERM when the runner exits (PR_SET_PDEATHSIG).

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use nix::sys::signal::SigSet;
use procfs::process::{Process, all_processes};
use rustix::process::{Pid, Signal, WaitOptions, WaitStatus, kill_process, kill_process_group, wait};
use rustix::{process, stdio};
use signal_hook::consts::{FORBIDDEN, SIGCHLD, SIGCONT, SIGHUP, SIGINT, SIGTERM, SIGTSTP};
use signal_hook::{flag, low_level};

use super::SPAWN_ERROR_PREFIX;
use crate::process::read_clock;

/// Time within which a killed process usually exits.
const USUAL_EXIT_TIME: Duration = Duration::from_millis(3);

/// How long a supervisor keeps trying to kill processes.
/// It must give up eventually, because it cannot kill those of another user.
const KILL_TIMEOUT: Duration = Duration::from_secs(2);

/// Exit status of a supervisor whose node could not be started, or whose runner has ended.
const EXIT_NO_NODE: u8 = 1;

/// The runner wants the node's processes to run.
const RUNNING: usize = 0;
/// The runner wants the node's processes to be stopped.
const STOPPED: usize = 1;

/// Spawns and supervises a node.
/// When the node or the runner (the parent process) exits, kills the node and its descendants.
///
/// Returns the node's exit status. If a signal ended the node, the supervisor ends by the same signal.
///
/// # Errors
/// If a system call for the setup fails.
pub fn guard(runner_pid: u32, mut node: Command, out: &mut dyn Write) -> io::Result<u8> {
    let (mut wakeups, waker) = UnixStream::pair()?;
    let should_exit = Arc::new(AtomicBool::new(false));
    let target_state = Arc::new(AtomicUsize::new(RUNNING));
    for signal in [SIGTERM, SIGHUP, SIGINT] {
        flag::register(signal, Arc::clone(&should_exit))?;
    }

    // If SIGTSTP and SIGCONT both arrive before the loop below wakes up, the later one wins.
    flag::register_usize(SIGTSTP, Arc::clone(&target_state), STOPPED)?;
    flag::register_usize(SIGCONT, Arc::clone(&target_state), RUNNING)?;
    for signal in [SIGTERM, SIGHUP, SIGINT, SIGTSTP, SIGCONT, SIGCHLD] {
        low_level::pipe::register(signal, waker.try_clone()?)?;
    }

    stop_passing_on_signal_settings()?;
    process::set_child_subreaper(Some(process::getpid()))?;
    process::set_parent_process_death_signal(Some(Signal::TERM))?;

    // The runner may have exited before the parent-death signal was set.
    if process::getppid().is_none_or(|parent| parent.as_raw_nonzero().get().unsigned_abs() != runner_pid) {
        return Ok(EXIT_NO_NODE);
    }

    let node_pid = match node.process_group(0).spawn() {
        Ok(node) => Pid::from_child(&node),
        Err(error) => {
            report_spawn_error(&error, out)?;
            return Ok(EXIT_NO_NODE);
        }
    };

    // If this fails, the supervisor keeps the node's pipes open, which only delays EOF for the runner.
    _ = close_pipes();
    let mut state = RUNNING;
    while !should_exit.load(Ordering::Relaxed) {
        while let Ok(Some((pid, status))) = wait(WaitOptions::NOHANG) {
            if pid == node_pid {
                kill_all(node_pid);
                return Ok(exit_with_status(status));
            }
        }

        let target_state = target_state.load(Ordering::Relaxed);
        if state != target_state {
            state = target_state;
            signal_all(node_pid, if state == STOPPED { Signal::STOP } else { Signal::CONT });
        }

        // Each signal handler writes to this pipe, so this read returns when a signal arrives.
        _ = wakeups.read(&mut [0; 64]);
    }

    kill_all(node_pid);
    Ok(EXIT_NO_NODE)
}

/// Lets the node begin with the default action for every signal and an empty mask, however the runner was
/// started.
fn stop_passing_on_signal_settings() -> io::Result<()> {
    // An exec keeps a signal ignored, but gives one that has a handler its default action.
    let ignored = Process::myself().and_then(|process| process.status()).map_or(0, |status| status.sigign);
    for signal in (1..=64).filter(|signal| ignored & (1 << (signal - 1)) != 0) {
        if !FORBIDDEN.contains(&signal) {
            // The C library refuses the signals that it keeps for itself.
            _ = flag::register(signal, Arc::default());
        }
    }
    Ok(SigSet::empty().thread_set_mask()?)
}

/// Stops this process with SIGSTOP, and execs the node's program after SIGCONT. Returns only on failure.
pub fn stop_then_exec(mut node: Command, out: &mut dyn Write) -> io::Error {
    if let Err(error) = kill_process(process::getpid(), Signal::STOP) {
        return error.into();
    }

    // Errors are ignored: the node runs anyway, but its clock, random numbers and memory addresses may not be
    // reproducible.
    #[cfg(target_arch = "x86_64")]
    let _ = rumormill_linux::trap_environment_calls();
    crate::process::variables::pad_stack(&mut node);
    let error = node.exec();
    _ = report_spawn_error(&error, out);
    error
}

/// Returns a command that starts the program that another process is running, with the same arguments,
/// environment and working directory.
///
/// This skips launcher scripts, which may take longer to find an interpreter than the program takes to start.
pub fn command_of_process(pid: u32) -> Option<Command> {
    let process = Process::new(pid.try_into().ok()?).ok()?;
    // `Process::cmdline` drops empty arguments, and fails at those that are not UTF-8.
    // Each argument ends with a zero byte.
    let command_line = std::fs::read(format!("/proc/{pid}/cmdline")).ok()?;
    let mut words = command_line.strip_suffix(b"\0")?.split(|byte| *byte == 0).map(OsStr::from_bytes);
    let mut command = Command::new(process.exe().ok()?);
    command.arg0(words.next()?).args(words).current_dir(process.cwd().ok()?).envs(process.environ().ok()?);
    Some(command)
}

fn report_spawn_error(error: &io::Error, out: &mut dyn Write) -> io::Result<()> {
    out.write_all(SPAWN_ERROR_PREFIX)?;
    writeln!(out, "{}", error.raw_os_error().unwrap_or(rustix::io::Errno::IO.raw_os_error()))
}

/// Closes the supervisor's copies of the node's pipes.
/// Otherwise the runner would not notice when the node closes its pipes.
fn close_pipes() -> io::Result<()> {
    let dev_null = File::options().read(true).write(true).open("/dev/null")?;
    stdio::dup2_stdin(&dev_null)?;
    stdio::dup2_stdout(&dev_null)?;
    Ok(stdio::dup2_stderr(&dev_null)?)
}

/// Kills the node and all its descendants, and waits for their exit.
fn kill_all(node_pid: Pid) {
    // Usually all processes of the node are in the node's process group.
    _ = kill_process_group(node_pid, Signal::KILL);
    let start = read_clock();
    while start.elapsed() < KILL_TIMEOUT {
        match wait(WaitOptions::NOHANG) {
            Ok(Some(_reaped)) => {}
            // Some children are still alive.
            Ok(None) => {
                if start.elapsed() > USUAL_EXIT_TIME {
                    for pid in list_descendants() {
                        _ = kill_process(pid, Signal::KILL);
                    }
                }
                std::thread::sleep(Duration::from_millis(1));
            }
            // No children are left.
            Err(_) => return,
        }
    }
}

fn signal_all(node_pid: Pid, signal: Signal) {
    // Errors are ignored: the node may already have exited.
    _ = kill_process_group(node_pid, signal);
    for pid in list_descendants() {
        _ = kill_process(pid, signal);
    }
}

/// Returns all descendants of this process, as listed in /proc.
fn list_descendants() -> Vec<Pid> {
    let stats = all_processes().into_iter().flatten().filter_map(|process| process.ok()?.stat().ok());
    let parent_links: Vec<(Pid, Pid)> =
        stats.filter_map(|stat| Pid::from_raw(stat.pid).zip(Pid::from_raw(stat.ppid))).collect();
    let mut tree = vec![process::getpid()];
    let mut index = 0;
    while let Some(parent) = tree.get(index).copied() {
        index += 1;
        tree.extend(parent_links.iter().filter(|(_, ppid)| *ppid == parent).map(|(child, _)| *child));
    }
    tree.split_off(1)
}

/// Returns the node's exit code. If a signal ended the node, raises the same signal in this process instead.
fn exit_with_status(status: WaitStatus) -> u8 {
    if let Some(signal) = status.terminating_signal() {
        // The supervisor writes no core dump, because only the node's core dump is useful.
        let no_core_dumps = process::Rlimit { current: Some(0), maximum: Some(0) };
        _ = process::setrlimit(process::Resource::Core, no_core_dumps);
        _ = low_level::emulate_default_handler(signal);
    }
    status.exit_status().and_then(|code| u8::try_from(code).ok()).unwrap_or(EXIT_NO_NODE)
}
