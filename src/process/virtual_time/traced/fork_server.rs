//! A fork server: starts a program once, and forks the processes of many nodes from it.
//!
//! Most programs start slowly: Python loads its modules for 50 ms, whereas fork(2) takes less than a millisecond. So the program is started
//! once, as a template, and each node gets a fork of the template.
//!
//! The template is stopped at the last point at which it [can be forked](super::calls::Syscall::prevents_fork): before its first thread,
//! pipe, socket, random number or input line. Random numbers that only seed [Python's generators](super::python_random) do not count.
//!
//! Until the template is stopped, nothing in it depends on the run, so a fork behaves like a process that was started separately.

use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::process::{ChildStderr, ChildStdin, ChildStdout};
use std::sync::Arc;

use nix::libc;
use rustix::process::Pid;

use super::TracedProcess;
use super::calls::Syscall;
use super::environment::VirtualEnvironment;
use super::memory::read_mappings;
use super::python_random::Generators;
use super::tracee::{StoppedBeforeCall, Tracee};
use super::tracer::ForkPoint;
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;
use crate::process::Program;
use crate::process::guard::Launch;
use crate::process::process_handle::ProcessHandle;
use crate::process::process_tree::{ProcessTimeout, list_ids};
use crate::process::virtual_time::Incarnation;
use crate::process::virtual_time::processor::PinnedCpu;
use crate::process::virtual_time::stepped_process::{Process, STARTUP_TIMEOUT};
use crate::process::virtual_time::worker::Worker;

mod open_file;

use open_file::{FileKind, OpenFile};

/// Maximum number of cached templates. Each is a stopped process, which uses memory.
const MAX_TEMPLATES: usize = 100;

/// A template may be evicted once this many fork requests have passed without using it.
const MAX_IDLE_REQUESTS: u64 = 1_000;

/// Maximum number of requested incarnations that are remembered, to detect repeated requests.
const MAX_REMEMBERED_REQUESTS: usize = 10_000;

/// Maximum number of times that a template is advanced past a call that opens a file descriptor. See `ForkTemplate::advance_past_open`.
const MAX_TEMPLATE_ADVANCES: usize = 8;

/// A handle to the fork server. A single thread traces all templates, as ptrace requires.
#[derive(Debug)]
pub(in crate::process) struct ForkServer(Worker<Incarnation, Option<ForkedProcess>>);

/// A forked process, which is stopped.
#[derive(Debug)]
pub(super) struct ForkedProcess {
    pub(super) process: Process,
    pub(super) environment: VirtualEnvironment,
    pub(super) keep_alive: KeepAlive,
}

/// A token that a template and its running forks share. When a template ends, its supervisor process also kills its forks, so the template
/// must outlive them.
pub(super) type KeepAlive = Arc<()>;

impl ForkServer {
    /// Starts the fork server for a program. Returns `None` if the system refuses to start a thread.
    pub(in crate::process::virtual_time) fn start(program: &Program, launch: Launch) -> Option<ForkServer> {
        let mut server = ForkServerState {
            program: program.clone(),
            launch,
            templates: IndexMap::default(),
            requested_incarnations: IndexSet::default(),
            retired_templates: Vec::new(),
            request_count: 0,
        };
        Worker::start(move |incarnation| server.fork(incarnation)).ok().map(ForkServer)
    }

    /// Forks a process for this incarnation. Returns `None` if the program cannot be forked.
    pub(in crate::process::virtual_time) fn fork(&self, incarnation: Incarnation) -> Option<TracedProcess> {
        TracedProcess::from_fork(self.0.call(incarnation)??).ok()
    }
}

/// Key of a template: the node, its number of earlier starts and, if the startup draws random numbers, the seed. Processes with the same
/// key start in the same way.
type TemplateKey = (NodeId, u32, Option<u64>);

struct CachedTemplate {
    /// `None` if the program cannot be forked.
    template: Option<ForkTemplate>,
    /// Number of the last request that used the template.
    last_request: u64,
}

struct ForkServerState {
    program: Program,
    launch: Launch,
    templates: IndexMap<TemplateKey, CachedTemplate>,
    /// The incarnations requested so far. Only recorded if the program's startup depends on the seed.
    requested_incarnations: IndexSet<Incarnation>,
    /// Replaced templates whose forks are still running.
    retired_templates: Vec<ForkTemplate>,
    request_count: u64,
}

impl ForkServerState {
    /// Forks a process for this incarnation. Returns `None` if the program cannot be forked.
    fn fork(&mut self, incarnation: Incarnation) -> Option<ForkedProcess> {
        let _pinned = PinnedCpu::pin();
        self.request_count += 1;
        self.retired_templates.retain(ForkTemplate::has_forks);
        let Incarnation { node, restart_count, seed } = incarnation;
        let (shared_key, seed_key) = ((node, restart_count, None), (node, restart_count, Some(seed)));
        if !self.templates.contains_key(&shared_key) && self.try_make_room() {
            let start = |generators| {
                let mut process = TracedProcess::spawn(&self.program, self.launch, incarnation).ok()?;
                process.tracer.root_environment().generators = generators;
                ForkTemplate::start(process, ForkPoint::FOR_ALL_SEEDS)
            };
            // Try to run past the seeding of Python's generators. If the startup draws from a generator, stop before the seeding.
            let template = start(Some(Generators::default())).or_else(|| start(None));
            self.add_template(shared_key, template);
        }
        // If the shared template stopped at its first random number, each fork must do the rest of the startup itself. To save this work,
        // a seed gets its own template at its second request.
        if self.find_template(shared_key)?.stopped_process.call.returns_random()
            && !self.templates.contains_key(&seed_key)
            && self.was_requested_before(incarnation)
            && self.try_make_room()
        {
            let process = self.find_template(shared_key)?.fork_and_trace(incarnation)?;
            let fork_point = ForkPoint { is_for_all_seeds: false, ..ForkPoint::FOR_ALL_SEEDS };
            self.add_template(seed_key, ForkTemplate::start(process, fork_point));
        }
        let key = if self.find_template(seed_key).is_some() { seed_key } else { shared_key };
        self.find_template(key)?.fork(incarnation).ok()
    }

    fn find_template(&mut self, key: TemplateKey) -> Option<&mut ForkTemplate> {
        let cached = self.templates.get_mut(&key)?;
        cached.last_request = self.request_count;
        cached.template.as_mut()
    }

    /// Advances a template as far through the program's startup as possible, and caches it under `key`.
    fn add_template(&mut self, key: TemplateKey, mut template: Option<ForkTemplate>) {
        for _ in 0..MAX_TEMPLATE_ADVANCES {
            let successor = template.as_mut().and_then(ForkTemplate::advance_past_open);
            let Some(successor) = successor else { break };
            self.retired_templates.extend(template.replace(successor));
        }
        self.templates.insert(key, CachedTemplate { template, last_request: self.request_count });
    }

    /// Records a request, and returns whether the same incarnation was requested before.
    fn was_requested_before(&mut self, incarnation: Incarnation) -> bool {
        if self.requested_incarnations.len() > MAX_REMEMBERED_REQUESTS {
            self.requested_incarnations.clear();
        }
        !self.requested_incarnations.insert(incarnation)
    }

    /// Returns whether there is room for another template. If necessary, removes a template that has not been used for long.
    fn try_make_room(&mut self) -> bool {
        if self.templates.len() < MAX_TEMPLATES {
            return true;
        }
        let oldest = self.templates.iter().map(|(key, cached)| (cached.last_request, *key)).min();
        let idle = oldest.filter(|(last_request, _)| last_request + MAX_IDLE_REQUESTS < self.request_count);
        let Some((_, key)) = idle else { return false };
        self.retired_templates.extend(self.templates.swap_remove(&key).and_then(|cached| cached.template));
        true
    }
}

impl TracedProcess {
    /// Returns whether the program can be forked. Go programs cannot, because they seed their runtime from AT_RANDOM at exec.
    pub(in crate::process::virtual_time) fn can_fork(&mut self) -> bool {
        !self.tracer.root_environment().is_go
    }
}

impl ForkPoint {
    const FOR_ALL_SEEDS: ForkPoint =
        ForkPoint { is_for_all_seeds: true, skips_first_stop: false, is_reached: false };
}

/// A template: a stopped process from which others are forked.
struct ForkTemplate {
    traced: TracedProcess,
    stopped_process: StoppedBeforeCall,
    files: Vec<OpenFile>,
    keep_alive: KeepAlive,
}

impl ForkTemplate {
    /// Runs a process up to its fork point. Returns `None` if a fork would share memory, files or random numbers with the process.
    fn start(mut process: TracedProcess, fork_point: ForkPoint) -> Option<ForkTemplate> {
        process.tracer.fork_point = Some(fork_point);
        process.run_until_idle(&mut ProcessTimeout::start(STARTUP_TIMEOUT)).ok()?;
        process.tracer.fork_point.filter(|fork_point| fork_point.is_reached)?;
        let VirtualEnvironment { generators, memory, pid, .. } = process.tracer.root_environment();
        if generators.as_mut().is_some_and(|generators| !generators.are_unused(*pid, memory)) {
            return None;
        }
        let pid = *pid;
        let stopped_process = StoppedBeforeCall::new(Tracee(pid))?;
        let shares_memory = read_mappings(pid).ok()?.iter().any(|mapping| mapping.permissions == "rw-s");
        if shares_memory || !process.can_fork() {
            return None;
        }
        let mut files = Vec::new();
        for fd in list_ids(&format!("/proc/{pid}/fd")).ok()? {
            let target_in = |process: &str| std::fs::read_link(format!("/proc/{process}/fd/{fd}")).ok();
            // Ignore stdin, stdout, stderr, and the file descriptors inherited from the simulator.
            if fd > 2 && target_in(&pid.to_string()) != target_in("self") {
                files.push(OpenFile::from_proc(pid, fd as u64)?);
            }
        }
        Some(ForkTemplate { traced: process, stopped_process, files, keep_alive: KeepAlive::default() })
    }

    fn has_forks(&self) -> bool {
        KeepAlive::strong_count(&self.keep_alive) > 1
    }

    /// If this template is stopped at a call that opens a file descriptor, returns a new template that has run past the call.
    ///
    /// Succeeds only if the descriptor is closed again before the next fork point, as happens when Python imports asyncio.
    fn advance_past_open(&mut self) -> Option<ForkTemplate> {
        let fork_point =
            self.traced.tracer.fork_point.filter(|_| self.stopped_process.call.opens_shared_fd())?;
        let incarnation = self.traced.tracer.root_environment().incarnation;
        let mut process = self.fork_and_trace(incarnation)?;
        let generators = self.traced.tracer.root_environment().generators.clone();
        process.tracer.root_environment().generators = generators;
        ForkTemplate::start(process, ForkPoint { skips_first_stop: true, is_reached: false, ..fork_point })
    }

    fn fork_and_trace(&mut self, incarnation: Incarnation) -> Option<TracedProcess> {
        TracedProcess::from_fork(self.fork(incarnation).ok()?).ok()
    }

    /// Forks a process for an incarnation.
    ///
    /// A fork inherits the thread id that the C library has cached and stores in locks. No other process can get this id, because the
    /// template stays alive.
    fn fork(&mut self, incarnation: Incarnation) -> io::Result<ForkedProcess> {
        // Output of the template so far also counts as output of its forks.
        _ = self.traced.process.read_output();
        self.traced.pin_to(rustix::thread::sched_getcpu());
        let child = self.stopped_process.fork()?;
        let pid = Pid::from_raw(child.tracee.0).ok_or(io::ErrorKind::NotFound)?;
        let handle = ProcessHandle::Fork { pid, exit_status: None };
        let environment = self.traced.tracer.root_environment().for_fork(child.tracee.0, incarnation)?;
        let (stdin, stdin_writer) = std::io::pipe()?;
        let (stdout_reader, stdout) = std::io::pipe()?;
        let (stderr_reader, stderr) = std::io::pipe()?;
        let input = OpenFile { fd: 0, kind: FileKind::Regular(0), flags: libc::O_RDONLY as u64 };
        let output = |fd| OpenFile { fd, kind: FileKind::Regular(0), flags: libc::O_WRONLY as u64 };
        let pipes = [(input, OwnedFd::from(stdin)), (output(1), stdout.into()), (output(2), stderr.into())];
        for (file, pipe) in &pipes {
            let path = format!("/proc/{}/fd/{}", std::process::id(), pipe.as_raw_fd());
            file.open(&path, &child, &environment.memory)?;
        }
        for file in &self.files {
            match file.kind {
                FileKind::Regular(offset) => {
                    file.open(&format!("/proc/self/fd/{}", file.fd), &child, &environment.memory)?;
                    child.inject_call(&Syscall::new(libc::SYS_lseek, &[file.fd, offset]))?;
                }
                FileKind::EventFd(value) => {
                    file.replace(&Syscall::new(libc::SYS_eventfd2, &[value, file.flags]), &child)?
                }
            }
        }
        // Without its own process group, a signal to the group would reach the template and all other forks.
        child.inject_call(&Syscall::new(libc::SYS_setpgid, &[]))?;
        child.detach()?;
        let stdin = ChildStdin::from(OwnedFd::from(stdin_writer));
        let (stdout, stderr) = (OwnedFd::from(stdout_reader), OwnedFd::from(stderr_reader));
        let mut process =
            Process::new(handle, (stdin, ChildStdout::from(stdout), ChildStderr::from(stderr)))?;
        process.output.clone_from(&self.traced.process.output);
        process.stderr_log.clone_from(&self.traced.process.stderr_log);
        Ok(ForkedProcess { process, environment, keep_alive: KeepAlive::clone(&self.keep_alive) })
    }
}
