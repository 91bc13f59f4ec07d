//! A template: a process that has been started once, and from which the processes of many nodes are forked.
//!
//! It is stopped [before the first call](super::fork_point) after which a fork could differ from a process
//! that was started: one that starts a thread, writes a file, reads input or draws a random number. Seeds of
//! [Python's generators](crate::machine::python_random) do not count.

use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::PathBuf;
use std::process::{ChildStderr, ChildStdin, ChildStdout};

use nix::libc;
use rumormill_node::base::hash::IndexSet;
use rustix::process::{Pid, Signal, kill_process};

use super::open_file::{self, OpenFile};
use super::{ForkPoint, Tracer};
use crate::machine::process::Process;
use crate::ptrace::memory::{Memory, read_mappings};
use crate::ptrace::signals::Signals;
use crate::ptrace::tracee::{StoppedBeforeCall, Tracee};
use crate::system::proc::{list_ids, read_fdinfo};
use crate::table::Syscall;
use crate::{Gap, Incarnation};

/// The simulator's ends of a process's pipes.
type Pipes = (ChildStdin, ChildStdout, ChildStderr);

/// A stopped process from which others are forked.
pub struct Template {
    pub fork_point: ForkPoint,
    stopped_process: StoppedBeforeCall,
    files: Vec<OpenFile>,
    /// The flags of stdin, stdout and stderr, as for open(2).
    pipe_flags: [u64; 3],
}

/// A forked process. It is stopped, and not traced yet.
#[derive(Debug)]
pub struct Fork {
    pub pid: Pid,
    pub(super) process: Process,
    pub(super) has_sockets: bool,
    /// The gaps that the template has met.
    pub(super) gaps: Vec<Gap>,
    /// Address of the list of robust mutexes.
    pub(super) robust_list: u64,
}

fn read_target(process: &str, fd: i32) -> Option<PathBuf> {
    std::fs::read_link(format!("/proc/{process}/fd/{fd}")).ok()
}

/// Returns the names of the files behind stdin, stdout and stderr.
fn list_pipes(pid: i32) -> [Option<PathBuf>; 3] {
    [0, 1, 2].map(|fd| read_target(&pid.to_string(), fd))
}

impl Tracer {
    /// Makes the node's first process stop at a fork point.
    pub fn stop_at(&mut self, mut fork_point: ForkPoint) {
        let process = self.node.root_mut();
        fork_point.pipes = list_pipes(process.pid);
        process.generators = fork_point.generators.take();
        self.turns.fork_point = Some(fork_point);
        self.files.is_template = true;
    }
}

impl Template {
    /// Takes a process that has run to its fork point.
    /// Returns `None` if a fork would share memory, files or random numbers with it.
    pub fn new(tracer: &mut Tracer) -> Option<Template> {
        let mut fork_point = tracer.turns.fork_point.take().filter(ForkPoint::is_reached)?;
        let Process { pid, generators, memory, .. } = tracer.node.root_mut();
        let pid = *pid;
        if generators.as_mut().is_some_and(|generators| !generators.are_unused(pid, memory)) {
            return None;
        }

        fork_point.generators.clone_from(generators);
        let stopped_process = StoppedBeforeCall::new(Tracee(pid))?;
        let shares_memory = read_mappings(pid).ok()?.iter().any(|mapping| mapping.permissions == "rw-s");

        // A fork gets SIGCONT from its tracer, which would stay pending if it were blocked.
        let signals = Signals::read(pid);
        let would_differ_in_signals = signals.has_pending() || signals.is_blocked(libc::SIGCONT);
        if shares_memory
            || would_differ_in_signals
            || list_pipes(pid) != fork_point.pipes
            || !tracer.can_fork()
        {
            return None;
        }

        let mut files = Vec::new();
        let mut targets = IndexSet::default();
        for fd in list_ids(&format!("/proc/{pid}/fd")).ok()? {
            let target = read_target(&pid.to_string(), fd);
            // Ignore stdin, stdout, stderr, and the file descriptors inherited from the simulator.
            if fd <= 2 || target == read_target("self", fd) {
                continue;
            }

            let file = OpenFile::from_proc(pid, fd as u64)?;
            // Two descriptors of one file may share their position.
            if !targets.insert(target) && file.is_seekable() {
                return None;
            }

            files.push(file);
        }

        let pipe_flags = [0, 1, 2].map(|fd| read_fdinfo(pid, fd, "flags:", 8));
        Some(Template { fork_point, stopped_process, files, pipe_flags })
    }

    /// Forks a process for an incarnation. `tracer` is that of the template.
    ///
    /// # Errors
    /// If the system lacks processes or files.
    pub fn fork(&self, tracer: &Tracer, incarnation: Incarnation) -> io::Result<(Fork, Pipes)> {
        tracer.pin_to(rustix::thread::sched_getcpu());
        let child = self.stopped_process.fork()?;
        let pid = Pid::from_raw(child.tracee.0).ok_or(io::ErrorKind::NotFound)?;
        let prepared = tracer.node.root().for_fork(child.tracee.0, incarnation).and_then(|process| {
            let pipes = self.separate(child, &process.memory)?;
            Ok((process, pipes))
        });
        let (process, pipes) = prepared.inspect_err(|_| _ = kill_process(pid, Signal::KILL))?;
        let has_sockets = tracer.sockets.is_some();
        let gaps = tracer.node.notes.gaps.clone();
        let robust_list = tracer.node.scheduler.threads[0].robust_list;
        Ok((Fork { pid, process, has_sockets, gaps, robust_list }, pipes))
    }

    /// Gives a fork pipes, open files and a process group of its own, and stops tracing it.
    fn separate(&self, child: StoppedBeforeCall, memory: &Memory) -> io::Result<Pipes> {
        let (stdin, stdin_writer) = io::pipe()?;
        let (stdout_reader, stdout) = io::pipe()?;
        let (stderr_reader, stderr) = io::pipe()?;

        let mut injection = child.begin_injection();
        for (fd, pipe) in [OwnedFd::from(stdin), stdout.into(), stderr.into()].iter().enumerate() {
            // The new descriptor is the lowest free one.
            injection.call(&Syscall::new(libc::SYS_close, &[fd as u64]))?;
            let path = format!("/proc/{}/fd/{}", std::process::id(), pipe.as_raw_fd());
            open_file::open(&path, self.pipe_flags[fd], &mut injection, memory)?;
        }

        for file in &self.files {
            file.reopen(&mut injection, memory)?;
        }

        // Without its own process group, a signal to the group would reach the template and all other forks.
        injection.call(&Syscall::new(libc::SYS_setpgid, &[]))?;
        child.detach()?;
        let [stdin, stdout, stderr] =
            [OwnedFd::from(stdin_writer), stdout_reader.into(), stderr_reader.into()];
        Ok((stdin.into(), stdout.into(), stderr.into()))
    }
}
