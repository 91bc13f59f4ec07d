//! A fork server: starts a program once, and forks the processes of many nodes from it.
//!
//! Most programs take long until they read their first line: Python loads its modules for 50 ms. A hundred runs with five nodes each would
//! spend this time five hundred times. So a template process is started once, and stopped at the last point at which it [can be
//! forked](super::calls::Syscall::prevents_fork): before its first thread, its first pipe or socket, its first random number, or its first
//! line. Each node gets a fork of the template, which takes less than a millisecond (fork(2)). Random numbers that only seed [Python's
//! generators](super::python_random) do not stop the template.
//!
//! Until the template is stopped, nothing in it depends on the run, so a fork behaves like a process that was started separately.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::process::{ChildStderr, ChildStdin, ChildStdout};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, TryRecvError, channel};
use std::task::Poll;
use std::time::{Duration, Instant};

use rustix::process::Pid;

use super::TracedProcess;
use super::calls::Syscall;
use super::environment::VirtualEnvironment;
use super::python_random::Generators;
use super::stopped_thread::StoppedBeforeCall;
use super::threads::BlockedThread;
use crate::base::id::NodeId;
use crate::process::child::spawn_io_thread;
use crate::process::process_handle::ProcessHandle;
use crate::process::virtual_time::Incarnation;
use crate::process::virtual_time::processor::startup_cpu;
use crate::process::virtual_time::stepped_process::{Process, STARTUP_TIMEOUT};
use crate::process::{Program, read_clock};

mod open_file;

use open_file::{FileKind, OpenFile};

/// Maximum number of templates. Each of them uses memory.
const MAX_TEMPLATES: usize = 100;

/// Number of requests after which an unused template may be removed.
const EVICTION_AGE: u64 = 1_000;

/// Maximum number of requested incarnations that are remembered, to detect repeated requests.
const MAX_REMEMBERED_REQUESTS: usize = 10_000;

/// Interval between two checks of templates that are starting.
const POLL_INTERVAL: Duration = Duration::from_micros(500);

/// A handle to the fork server. A single thread traces all templates, as ptrace requires.
#[derive(Debug)]
pub(in crate::process) struct ForkServer(Sender<ForkRequest>);

/// A request for a forked process, with the channel for the answer. The answer is `None` if the program cannot be forked.
type ForkRequest = (Incarnation, Sender<Option<ForkedProcess>>);

/// A forked process that has been requested.
#[derive(Debug)]
pub(in crate::process) struct PendingFork(Receiver<Option<ForkedProcess>>);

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
    pub(in crate::process::virtual_time) fn start(
        program: &Program,
        model_pid: Option<i32>,
    ) -> Option<ForkServer> {
        let (sender, requests) = channel();
        let program = program.clone();
        spawn_io_thread(move || serve(program, model_pid, &requests)).ok()?;
        Some(ForkServer(sender))
    }

    /// Requests a process for this incarnation.
    pub(in crate::process::virtual_time) fn request(&self, incarnation: Incarnation) -> PendingFork {
        let (reply, receiver) = channel();
        // If the server has ended, the receiver reports it.
        _ = self.0.send((incarnation, reply));
        PendingFork(receiver)
    }
}

impl PendingFork {
    /// Returns the forked process if it is ready, or `Ready(None)` if the program cannot be forked.
    pub(in crate::process::virtual_time) fn poll(&self) -> Poll<Option<TracedProcess>> {
        match self.0.try_recv() {
            Ok(fork) => Poll::Ready(fork.and_then(|fork| TracedProcess::from_fork(fork).ok())),
            Err(TryRecvError::Empty) => Poll::Pending,
            Err(TryRecvError::Disconnected) => Poll::Ready(None),
        }
    }
}

/// Key of a template: the node, its number of earlier starts and, if the startup draws random numbers, the seed. Processes with the same
/// key start in the same way.
type TemplateKey = (NodeId, u32, Option<u64>);

/// State of a template.
enum TemplateState {
    /// The process is starting.
    Starting(Box<TracedProcess>),
    /// The template is ready. One fork of the template may continue its startup. If this fork reaches a later point at which it can be
    /// forked, it replaces the template. For example, asyncio opens files while it is loaded, and closes them again.
    Ready(Box<ForkTemplate>, Option<Box<TracedProcess>>),
    /// The program has used a random number generator before the point at which the template would be forked. A template that stops before
    /// its first random number has to replace this one.
    DependsOnSeed(Incarnation),
    /// The program cannot be forked.
    Unforkable,
}

struct TemplateEntry {
    state: TemplateState,
    started_at: Instant,
    /// Number of the last request that used the template.
    last_used: u64,
}

struct ForkServerState {
    program: Program,
    model_pid: Option<i32>,
    templates: BTreeMap<TemplateKey, TemplateEntry>,
    /// Incarnations that have been requested, of programs whose startup depends on the seed.
    requested: BTreeSet<Incarnation>,
    /// Replaced templates whose forks are still running.
    retired: Vec<ForkTemplate>,
    /// Requests without an answer.
    pending: Vec<ForkRequest>,
    /// Number of requests so far.
    request_count: u64,
}

fn serve(program: Program, model_pid: Option<i32>, requests: &Receiver<ForkRequest>) {
    let mut server = ForkServerState {
        program,
        model_pid,
        templates: BTreeMap::new(),
        requested: BTreeSet::new(),
        retired: Vec::new(),
        pending: Vec::new(),
        request_count: 0,
    };
    loop {
        let request = match server.templates.values().any(|entry| entry.state.is_starting()) {
            true => requests.recv_timeout(POLL_INTERVAL),
            false => requests.recv().map_err(|_| RecvTimeoutError::Disconnected),
        };
        match request {
            Ok(request) => {
                server.request_count += 1;
                server.pending.push(request);
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        for ((_, _, seed), entry) in &mut server.templates {
            let state = std::mem::replace(&mut entry.state, TemplateState::Unforkable);
            // Give up a process that hangs during its startup.
            let is_late = state.is_starting() && entry.started_at.elapsed() > STARTUP_TIMEOUT;
            let next = if is_late {
                state.abort_startup()
            } else {
                state.advance(seed.is_none(), &mut server.retired)
            };
            entry.state = match next {
                TemplateState::DependsOnSeed(incarnation) => {
                    let process = TracedProcess::spawn(&server.program, server.model_pid, incarnation).ok();
                    TemplateState::start(process, incarnation.node, seed.is_none(), None)
                }
                next => next,
            };
        }
        server.retired.retain(ForkTemplate::has_forks);
        for (incarnation, reply) in std::mem::take(&mut server.pending) {
            match server.fork(incarnation) {
                // The requester may have ended.
                Poll::Ready(fork) => _ = reply.send(fork),
                Poll::Pending => server.pending.push((incarnation, reply)),
            }
        }
    }
}

impl ForkServerState {
    /// Forks a process for this incarnation. Returns `None` if the program cannot be forked, and `Pending` while its template is starting.
    fn fork(&mut self, incarnation: Incarnation) -> Poll<Option<ForkedProcess>> {
        let (shared_key, seed_key) = (
            (incarnation.node, incarnation.number, None),
            (incarnation.node, incarnation.number, Some(incarnation.seed)),
        );
        if let Some(template) = self.find_template(seed_key) {
            return Poll::Ready(template.fork(incarnation).ok());
        }
        if !self.templates.contains_key(&shared_key) && self.make_room() {
            let process = TracedProcess::spawn(&self.program, self.model_pid, incarnation).ok();
            let state = TemplateState::start(process, incarnation.node, true, Some(Generators::default()));
            self.add_template(shared_key, state);
        }
        if matches!(
            self.templates.get(&shared_key),
            Some(TemplateEntry { state: TemplateState::Starting(_), .. })
        ) {
            return Poll::Pending;
        }
        // The template stopped at its first random number, so each fork has to do the rest of the startup, which is the same for the same
        // seed. From the second request for a seed on, a separate template for this seed saves time.
        if self.find_template(shared_key).is_some_and(|template| template.stopped.returns_random())
            && !self.templates.contains_key(&seed_key)
            && self.was_requested_before(incarnation)
            && self.make_room()
        {
            let fork = self.find_template(shared_key).and_then(|template| template.fork(incarnation).ok());
            let process = fork.and_then(|fork| TracedProcess::from_fork(fork).ok());
            self.add_template(seed_key, TemplateState::start(process, incarnation.node, false, None));
        }
        Poll::Ready(self.find_template(shared_key).and_then(|template| template.fork(incarnation).ok()))
    }

    fn find_template(&mut self, key: TemplateKey) -> Option<&mut ForkTemplate> {
        let entry = self.templates.get_mut(&key)?;
        entry.last_used = self.request_count;
        if let TemplateState::Ready(template, _) = &mut entry.state { Some(template) } else { None }
    }

    fn add_template(&mut self, key: TemplateKey, state: TemplateState) {
        self.templates
            .insert(key, TemplateEntry { state, started_at: read_clock(), last_used: self.request_count });
    }

    /// Records a request, and returns whether the same incarnation was requested before.
    fn was_requested_before(&mut self, incarnation: Incarnation) -> bool {
        if self.requested.len() > MAX_REMEMBERED_REQUESTS {
            self.requested.clear();
        }
        !self.requested.insert(incarnation)
    }

    /// Returns whether there is room for another template. If necessary, removes a template that has not been used for long.
    fn make_room(&mut self) -> bool {
        if self.templates.len() < MAX_TEMPLATES {
            return true;
        }
        let oldest = self.templates.iter().min_by_key(|(_, entry)| entry.last_used);
        let oldest = oldest.filter(|(_, entry)| entry.last_used + EVICTION_AGE < self.request_count);
        let oldest = oldest.map(|(key, _)| *key);
        let evicted = oldest.and_then(|oldest| self.templates.remove(&oldest));
        let has_evicted = evicted.is_some();
        if let Some(TemplateEntry { state: TemplateState::Ready(template, _), .. }) = evicted {
            self.retired.push(*template);
        }
        has_evicted
    }
}

impl TemplateState {
    /// Lets a process start until it is a template. Without a process, marks the program as one that cannot be forked. `generators`: the
    /// process may seed Python's generators before it stops.
    fn start(
        process: Option<TracedProcess>,
        node: NodeId,
        seeds_differ: bool,
        generators: Option<Generators>,
    ) -> TemplateState {
        process.map_or(TemplateState::Unforkable, |mut process| {
            // Many processes start in parallel, so use all processors.
            process.pin_to(startup_cpu(node, None));
            process.tracer.stop_at_fork_point(seeds_differ, false);
            process.environment.generators = generators;
            TemplateState::Starting(Box::new(process))
        })
    }

    /// Whether a process is still starting.
    fn is_starting(&self) -> bool {
        matches!(self, TemplateState::Starting(_) | TemplateState::Ready(_, Some(_)))
    }

    /// Drops the process that is still starting.
    fn abort_startup(self) -> TemplateState {
        if let TemplateState::Ready(template, _) = self {
            TemplateState::Ready(template, None)
        } else {
            TemplateState::Unforkable
        }
    }

    /// Advances the process that is still starting, if any. If this process replaces a template, the old template moves to `retired`.
    fn advance(self, seeds_differ: bool, retired: &mut Vec<ForkTemplate>) -> TemplateState {
        match self {
            TemplateState::Starting(process) => process.advance_template(seeds_differ),
            TemplateState::Ready(template, Some(successor)) => match successor.advance_template(seeds_differ)
            {
                TemplateState::Starting(successor) => TemplateState::Ready(template, Some(successor)),
                TemplateState::Unforkable | TemplateState::DependsOnSeed(_) => {
                    TemplateState::Ready(template, None)
                }
                successor @ TemplateState::Ready(..) => {
                    retired.push(*template);
                    successor
                }
            },
            _ => self,
        }
    }
}

impl TracedProcess {
    /// Handles the events of a process that is starting, until it is stopped as a template.
    fn advance_template(mut self: Box<Self>, seeds_differ: bool) -> TemplateState {
        let Ok(threads) = self.poll_blocked() else { return TemplateState::Unforkable };
        // A program that sleeps before it reads its first line may do so again and again, to poll its input.
        let is_wait = |thread: &BlockedThread| thread.call.reads_input() || thread.call.has_timeout();
        let is_waiting = threads.is_some_and(|threads| threads.values().any(is_wait));
        let Some(stopped) = self.tracer.take_at_fork_point(is_waiting, &mut self.environment) else {
            let has_exited = self.threads.list().is_none_or(|threads| threads.is_empty());
            return if has_exited { TemplateState::Unforkable } else { TemplateState::Starting(self) };
        };
        let VirtualEnvironment { generators, memory, incarnation, .. } = &mut self.environment;
        if generators.as_mut().is_some_and(|generators| !generators.are_unused(stopped.pid(), memory)) {
            return TemplateState::DependsOnSeed(*incarnation);
        }
        ForkTemplate::new(*self, stopped).map_or(TemplateState::Unforkable, |mut template| {
            let successor = template.fork_successor(seeds_differ);
            TemplateState::Ready(Box::new(template), successor)
        })
    }

    /// Whether the program can be forked. Perl programs cannot be forked, because Perl reads its seed at its start. Go programs cannot,
    /// because their runtime starts threads in its own way.
    pub(in crate::process::virtual_time) fn can_fork(&self) -> bool {
        let program = self.process.handle.pid().map(|pid| std::fs::read_link(format!("/proc/{pid}/exe")));
        let program = program.and_then(Result::ok).unwrap_or_default();
        let is_perl = program.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"perl"));
        !is_perl && !self.environment.is_go()
    }
}

/// A template: a stopped process from which others are forked.
struct ForkTemplate {
    traced: TracedProcess,
    stopped: StoppedBeforeCall,
    files: Vec<OpenFile>,
    keep_alive: KeepAlive,
}

impl ForkTemplate {
    /// Creates a template from a stopped process. Returns `None` if a fork would share memory or files with this process, or if the program
    /// cannot be forked.
    fn new(process: TracedProcess, stopped: StoppedBeforeCall) -> Option<ForkTemplate> {
        let proc_path = |name: &str| format!("/proc/{}/{name}", stopped.pid());
        let maps = std::fs::read_to_string(proc_path("maps")).ok()?;
        let shares_memory = maps.lines().any(|line| line.split(' ').nth(1) == Some("rw-s"));
        if shares_memory || !process.can_fork() {
            return None;
        }
        let fds = std::fs::read_dir(proc_path("fd")).ok()?;
        let fds = fds.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
        // Ignore files that the simulator itself has open and passes on to all its child processes.
        let file = |process: &str, fd| std::fs::read_link(format!("/proc/{process}/fd/{fd}")).ok();
        let pid = stopped.pid().to_string();
        let is_own = |fd: &u64| *fd > 2 && file(&pid, *fd) != file("self", *fd);
        let files = fds.filter(is_own).map(|fd| OpenFile::from_proc(stopped.pid(), fd));
        let files = files.collect::<Option<_>>()?;
        Some(ForkTemplate { traced: process, stopped, files, keep_alive: KeepAlive::default() })
    }

    fn has_forks(&self) -> bool {
        KeepAlive::strong_count(&self.keep_alive) > 1
    }

    /// Forks a process that continues past the system call at which the template is stopped. Returns `None` if the process could not be
    /// forked after that call.
    fn fork_successor(&mut self, seeds_differ: bool) -> Option<Box<TracedProcess>> {
        if !self.stopped.call().only_opens() {
            return None;
        }
        let fork = self.fork(self.traced.environment.incarnation).ok()?;
        let mut successor = TracedProcess::from_fork(fork).ok()?;
        successor.tracer.stop_at_fork_point(seeds_differ, true);
        successor.environment.generators.clone_from(&self.traced.environment.generators);
        Some(Box::new(successor))
    }

    /// Forks a process for an incarnation.
    ///
    /// The C library caches thread ids and stores them in locks. A fork has the cached ids of its template. These ids stay unique because
    /// the template is alive, so the system does not assign its id to another process.
    fn fork(&mut self, incarnation: Incarnation) -> io::Result<ForkedProcess> {
        // Output of the template so far also counts as output of its forks.
        _ = self.traced.process.read_output();
        let child = self.stopped.fork()?;
        let pid = Pid::from_raw(child.pid()).ok_or(io::ErrorKind::NotFound)?;
        let handle = ProcessHandle::Fork { pid, exit_status: None };
        let environment = self.traced.environment.for_fork(child.pid(), incarnation)?;
        let (stdin, stdin_writer) = std::io::pipe()?;
        let (stdout_reader, stdout) = std::io::pipe()?;
        let (stderr_reader, stderr) = std::io::pipe()?;
        let input = OpenFile { fd: 0, kind: FileKind::Regular(0), flags: 0 };
        let output = |fd| OpenFile { fd, kind: FileKind::Regular(0), flags: 1 };
        let pipes = [(input, OwnedFd::from(stdin)), (output(1), stdout.into()), (output(2), stderr.into())];
        for (file, pipe) in &pipes {
            let path = format!("/proc/{}/fd/{}", std::process::id(), pipe.as_raw_fd());
            file.open(&path, &child, &environment.memory)?;
        }
        for file in &self.files {
            match file.kind {
                FileKind::Regular(offset) => {
                    file.open(&format!("/proc/self/fd/{}", file.fd), &child, &environment.memory)?;
                    child.make_call(&Syscall::seek(file.fd, offset))?;
                }
                FileKind::EventFd(value) => {
                    file.replace(&Syscall::open_eventfd(value, file.flags), &child)?
                }
            }
        }
        // Without its own process group, a signal to the group would reach the template and all other forks.
        child.make_call(&Syscall::new_process_group())?;
        child.detach()?;
        let pipes = (
            ChildStdin::from(OwnedFd::from(stdin_writer)),
            ChildStdout::from(OwnedFd::from(stdout_reader)),
            ChildStderr::from(OwnedFd::from(stderr_reader)),
        );
        let mut process = Process::new(handle, pipes)?;
        process.output.clone_from(&self.traced.process.output);
        Ok(ForkedProcess { process, environment, keep_alive: KeepAlive::clone(&self.keep_alive) })
    }
}
