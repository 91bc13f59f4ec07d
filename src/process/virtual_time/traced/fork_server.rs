//! A fork server: starts a program once, and forks the processes of many nodes from it.
//!
//! Most programs start slowly: Python loads its modules for 50 ms, whereas fork(2) takes less than a millisecond. So the program is started
//! once, as a template, and each node gets a fork of the template.
//!
//! The template is stopped [before the first call](fork_point) after which a fork could differ from a process that was started: one that
//! starts a thread, writes a file, reads input or draws a random number. Seeds of [Python's generators](super::python_random) do not count.
//!
//! Each start of each node has its own template, because ids and clocks differ between them and are read without a system call.

use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::PathBuf;
use std::process::{ChildStderr, ChildStdin, ChildStdout};
use std::sync::Arc;
use std::time::SystemTime;

use nix::libc;
use rustix::process::Pid;

use super::TracedProcess;
use super::calls::Syscall;
use super::environment::{VirtualEnvironment, read_fdinfo};
use super::memory::read_mappings;
use super::python_random::Generators;
use super::signals::Signals;
use super::tracee::{StoppedBeforeCall, Tracee};
use crate::base::hash::{IndexMap, IndexSet};
use crate::base::id::NodeId;
use crate::process::Program;
use crate::process::guard::Launch;
use crate::process::process_handle::ProcessHandle;
use crate::process::process_tree::{ProcessTimeout, list_ids};
use crate::process::virtual_time::Incarnation;
use crate::process::virtual_time::gap::Gap;
use crate::process::virtual_time::processor::PinnedCpu;
use crate::process::virtual_time::stepped_process::{Process, STARTUP_TIMEOUT};
use crate::process::virtual_time::worker::Worker;
use crate::scenario::Date;

mod fork_point;
mod open_file;
mod read_files;

pub(super) use fork_point::ForkPoint;

use fork_point::{Obstacle, Seeds};
use open_file::OpenFile;
use read_files::ReadFiles;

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
    pub(super) has_sockets: bool,
    /// The gaps that the template has met.
    pub(super) gaps: Vec<Gap>,
    /// Address of the list of robust mutexes.
    pub(super) robust_list: u64,
}

/// A token that a template and its running forks share. When a template ends, its supervisor process also kills its forks, so the template
/// must outlive them.
pub(super) type KeepAlive = Arc<()>;

impl ForkServer {
    /// Starts the fork server for a program. Returns `None` if the system refuses to start a thread.
    #[expect(clippy::disallowed_methods, reason = "the times of files are real")]
    pub(in crate::process::virtual_time) fn start(program: &Program, launch: Launch) -> Option<ForkServer> {
        let mut server = ForkServerState {
            program: program.clone(),
            launch,
            templates: IndexMap::default(),
            requested_incarnations: IndexSet::default(),
            requested_starts: IndexSet::default(),
            retired_templates: Vec::new(),
            replaced_templates: IndexSet::default(),
            unstable_paths: IndexSet::default(),
            started_at: SystemTime::now(),
            request_count: 0,
        };
        Worker::start(move |incarnation| server.fork(incarnation)).ok().map(ForkServer)
    }

    /// Forks a process for this incarnation. Returns `None` if the program cannot be forked.
    pub(in crate::process::virtual_time) fn fork(&self, incarnation: Incarnation) -> Option<TracedProcess> {
        TracedProcess::from_fork(self.0.call(incarnation)??).ok()
    }
}

/// Key of a template: the node, its number of earlier starts, the seed if the startup draws random numbers, and the date. Processes with the same
/// key start in the same way.
type TemplateKey = (NodeId, u32, Option<u64>, Date);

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
    /// The keys for all seeds that have been requested so far. Only recorded if sockets are simulated.
    requested_starts: IndexSet<TemplateKey>,
    /// Replaced templates whose forks are still running.
    retired_templates: Vec<ForkTemplate>,
    /// The templates for all seeds that were replaced because a file had changed.
    replaced_templates: IndexSet<TemplateKey>,
    /// Files that no further template may look at.
    unstable_paths: IndexSet<PathBuf>,
    started_at: SystemTime,
    request_count: u64,
}

impl ForkServerState {
    /// Forks a process for this incarnation. Returns `None` if the program cannot be forked, or is not worth forking yet.
    fn fork(&mut self, incarnation: Incarnation) -> Option<ForkedProcess> {
        let _pinned = PinnedCpu::pin();
        self.request_count += 1;
        self.retired_templates.retain(ForkTemplate::has_forks);
        let Incarnation { node, restart_count, seed, start_date } = incarnation;
        let (shared_key, seed_key) =
            ((node, restart_count, None, start_date), (node, restart_count, Some(seed), start_date));
        // A template starts more slowly than a plain process, and many tests of servers need only one long run.
        if self.launch == Launch::WithSockets && self.requested_starts.insert(shared_key) {
            return None;
        }
        self.retire_if_stale(shared_key);
        self.retire_if_stale(seed_key);
        if !self.templates.contains_key(&shared_key) && self.try_make_room() {
            let start = |generators| {
                // The template must not depend on which seed asks first.
                let incarnation = Incarnation { seed: 0, ..incarnation };
                let mut process = TracedProcess::spawn(&self.program, self.launch, incarnation).ok()?;
                process.tracer.root_environment().generators = generators;
                let read_files = ReadFiles::new(self.unstable_paths.clone(), self.started_at);
                let fork_point =
                    ForkPoint { seeds: Seeds::All, skips_first_call: false, obstacle: None, read_files };
                ForkTemplate::start(process, fork_point)
            };
            // Try to run past the seeding of Python's generators. If the startup draws from a generator, stop before the seeding.
            let template = start(Some(Generators::default())).or_else(|| start(None));
            self.add_template(shared_key, template);
        }
        // If the shared template stopped at its first random number, each fork must do the rest of the startup itself. To save this work,
        // a seed gets its own template at its second request.
        if self.find_template(shared_key)?.fork_point.obstacle == Some(Obstacle::Seed)
            && !self.templates.contains_key(&seed_key)
            && self.was_requested_before(incarnation)
            && self.try_make_room()
        {
            let shared = self.find_template(shared_key)?;
            let process = shared.fork_and_trace(incarnation)?;
            let fork_point = ForkPoint { seeds: Seeds::One, obstacle: None, ..shared.fork_point.clone() };
            self.add_template(seed_key, ForkTemplate::start(process, fork_point));
        }
        let key = if self.find_template(seed_key).is_some() { seed_key } else { shared_key };
        self.find_template(key)?.fork(incarnation).ok()
    }

    /// Removes a template if a file that it has read has changed. One change is common, such as a new report in the folder of a script.
    /// After a second one, later templates stop before they read the file.
    fn retire_if_stale(&mut self, key: TemplateKey) {
        let Some(template) = self.find_template(key) else { return };
        let changed_paths = template.fork_point.read_files.list_changed();
        if changed_paths.is_empty() {
            return;
        }
        if key.2.is_none() && !self.replaced_templates.insert(key) {
            self.unstable_paths.extend(changed_paths);
        }
        self.retired_templates.extend(self.templates.swap_remove(&key).and_then(|cached| cached.template));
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

/// A template: a stopped process from which others are forked.
struct ForkTemplate {
    traced: TracedProcess,
    stopped_process: StoppedBeforeCall,
    fork_point: ForkPoint,
    files: Vec<OpenFile>,
    /// The flags of stdin, stdout and stderr, as for open(2).
    pipe_flags: [u64; 3],
    keep_alive: KeepAlive,
}

impl ForkTemplate {
    /// Runs a process up to its fork point. Returns `None` if a fork would share memory, files or random numbers with the process.
    fn start(mut process: TracedProcess, fork_point: ForkPoint) -> Option<ForkTemplate> {
        let pid = process.tracer.root_environment().pid;
        let target_of = |process: &str, fd: i32| std::fs::read_link(format!("/proc/{process}/fd/{fd}")).ok();
        let list_pipes = || [0, 1, 2].map(|fd| target_of(&pid.to_string(), fd));
        let pipes = list_pipes();
        process.tracer.fork_point = Some(fork_point);
        process.run_until_idle(&mut ProcessTimeout::start(STARTUP_TIMEOUT)).ok()?;
        let fork_point = process.tracer.fork_point.take().filter(ForkPoint::is_reached)?;
        let VirtualEnvironment { generators, memory, .. } = process.tracer.root_environment();
        if generators.as_mut().is_some_and(|generators| !generators.are_unused(pid, memory)) {
            return None;
        }
        let stopped_process = StoppedBeforeCall::new(Tracee(pid))?;
        let shares_memory = read_mappings(pid).ok()?.iter().any(|mapping| mapping.permissions == "rw-s");
        // A fork gets SIGCONT from its tracer, which would stay pending if it were blocked.
        let signals = Signals::read(pid);
        let would_differ_in_signals = signals.has_pending() || signals.is_blocked(libc::SIGCONT);
        if shares_memory || would_differ_in_signals || list_pipes() != pipes || !process.can_fork() {
            return None;
        }
        let (mut files, mut targets) = (Vec::new(), IndexSet::default());
        for fd in list_ids(&format!("/proc/{pid}/fd")).ok()? {
            let target = target_of(&pid.to_string(), fd);
            // Ignore stdin, stdout, stderr, and the file descriptors inherited from the simulator.
            if fd <= 2 || target == target_of("self", fd) {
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
        let keep_alive = KeepAlive::default();
        Some(ForkTemplate { traced: process, stopped_process, fork_point, files, pipe_flags, keep_alive })
    }

    fn has_forks(&self) -> bool {
        KeepAlive::strong_count(&self.keep_alive) > 1
    }

    /// If this template is stopped at a call that opens a file descriptor, returns a new template that has run past the call.
    ///
    /// Succeeds only if the descriptor is closed again before the next fork point, as happens when Python imports asyncio.
    fn advance_past_open(&mut self) -> Option<ForkTemplate> {
        self.fork_point.obstacle.filter(|obstacle| *obstacle == Obstacle::SharedFile)?;
        let incarnation = self.traced.tracer.root_environment().incarnation;
        let mut process = self.fork_and_trace(incarnation)?;
        let generators = self.traced.tracer.root_environment().generators.clone();
        process.tracer.root_environment().generators = generators;
        ForkTemplate::start(
            process,
            ForkPoint { skips_first_call: true, obstacle: None, ..self.fork_point.clone() },
        )
    }

    fn fork_and_trace(&mut self, incarnation: Incarnation) -> Option<TracedProcess> {
        TracedProcess::from_fork(self.fork(incarnation).ok()?).ok()
    }

    /// Forks a process for an incarnation.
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
        let mut injection = child.begin_injection();
        for (fd, pipe) in [OwnedFd::from(stdin), stdout.into(), stderr.into()].iter().enumerate() {
            // The new descriptor is the lowest free one.
            injection.call(&Syscall::new(libc::SYS_close, &[fd as u64]))?;
            let path = format!("/proc/{}/fd/{}", std::process::id(), pipe.as_raw_fd());
            open_file::open(&path, self.pipe_flags[fd], &mut injection, &environment.memory)?;
        }
        for file in &self.files {
            file.reopen(&mut injection, &environment.memory)?;
        }
        // Without its own process group, a signal to the group would reach the template and all other forks.
        injection.call(&Syscall::new(libc::SYS_setpgid, &[]))?;
        child.detach()?;
        let stdin = ChildStdin::from(OwnedFd::from(stdin_writer));
        let (stdout, stderr) = (OwnedFd::from(stdout_reader), OwnedFd::from(stderr_reader));
        let mut process =
            Process::new(handle, (stdin, ChildStdout::from(stdout), ChildStderr::from(stderr)))?;
        process.output.clone_from(&self.traced.process.output);
        process.stderr_log.clone_from(&self.traced.process.stderr_log);
        let tracer = &self.traced.tracer;
        Ok(ForkedProcess {
            process,
            environment,
            keep_alive: KeepAlive::clone(&self.keep_alive),
            has_sockets: tracer.sockets.is_some(),
            gaps: tracer.gaps.clone(),
            robust_list: tracer.scheduler.threads[0].robust_list,
        })
    }
}
