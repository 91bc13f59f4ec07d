//! A fork server: starts a program once, and forks the processes of many nodes from it.
//!
//! Most programs start slowly: Python loads its modules for 50 ms, whereas fork(2) takes less than a
//! millisecond. So the program is started once, as a template, and each node gets a fork of the template.
//!
//! Each start of each node has its own template, because ids and clocks differ between them and are read
//! without a system call.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::SystemTime;

use rumormill_engine::scenario::Date;
use rumormill_linux::{Fork, ForkPoint, Incarnation, Template};
use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::id::NodeId;

use super::{Invocation, Launch, TracedProcess};
use crate::process::process_handle::ProcessHandle;
use crate::process::process_tree::ProcessTimeout;
use crate::process::virtual_time::processor::PinnedCpu;
use crate::process::virtual_time::stepped_process::{Process, STARTUP_TIMEOUT};
use crate::process::virtual_time::worker::Worker;

/// Maximum number of cached templates. Each is a stopped process, which uses memory.
const MAX_TEMPLATES: usize = 100;

/// A template may be evicted once this many fork requests have passed without using it.
const MAX_IDLE_REQUESTS: u64 = 1_000;

/// Maximum number of requested incarnations that are remembered, to detect repeated requests.
const MAX_REMEMBERED_REQUESTS: usize = 10_000;

/// Maximum number of times that a template is advanced past a call that opens a file descriptor.
/// See `ForkTemplate::advance_past_open`.
const MAX_TEMPLATE_ADVANCES: usize = 8;

/// A handle to the fork server. A single thread traces all templates, as ptrace requires.
#[derive(Debug)]
pub(super) struct ForkServer(Worker<Incarnation, Option<ForkedProcess>>);

/// A forked process, which is stopped.
#[derive(Debug)]
pub(super) struct ForkedProcess {
    pub(super) process: Process,
    pub(super) fork: Fork,
    pub(super) keep_alive: KeepAlive,
}

/// A token that a template and its running forks share.
/// When a template ends, its supervisor process also kills its forks, so the template must outlive them.
pub(super) type KeepAlive = Arc<()>;

impl ForkServer {
    /// Starts the fork server for a program. Returns `None` if the system refuses to start a thread.
    #[expect(clippy::disallowed_methods, reason = "the times of files are real")]
    pub(super) fn start(invocation: &Invocation) -> Option<ForkServer> {
        let mut server = ForkServerState {
            invocation: invocation.clone(),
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
    pub(super) fn fork(&self, incarnation: Incarnation) -> Option<TracedProcess> {
        TracedProcess::from_fork(self.0.call(incarnation)??).ok()
    }
}

/// Key of a template: the node, its number of earlier starts, the seed if the startup draws random numbers,
/// and the date. Processes with the same key start in the same way.
type TemplateKey = (NodeId, u32, Option<u64>, Date);

struct CachedTemplate {
    /// `None` if the program cannot be forked.
    template: Option<ForkTemplate>,
    /// Number of the last request that used the template.
    last_request: u64,
}

struct ForkServerState {
    invocation: Invocation,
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
    /// Forks a process for this incarnation.
    /// Returns `None` if the program cannot be forked, or is not worth forking yet.
    fn fork(&mut self, incarnation: Incarnation) -> Option<ForkedProcess> {
        let _pinned = PinnedCpu::pin();
        self.request_count += 1;
        self.retired_templates.retain(ForkTemplate::has_forks);
        let Incarnation { node, restart_count, seed, start_date, .. } = incarnation;
        let shared_key = (node, restart_count, None, start_date);
        let seed_key = (node, restart_count, Some(seed), start_date);

        // A template starts more slowly than a plain process, and many tests of servers need only one long
        // run.
        if self.invocation.launch == Launch::WithSockets && self.requested_starts.insert(shared_key) {
            return None;
        }

        self.retire_if_stale(shared_key);
        self.retire_if_stale(seed_key);
        if !self.templates.contains_key(&shared_key) && self.try_make_room() {
            let start = |fork_point| {
                // The template must not depend on which seed asks first.
                let incarnation = Incarnation { seed: 0, ..incarnation };
                ForkTemplate::start(
                    TracedProcess::spawn(&self.invocation, incarnation, None).ok()?,
                    fork_point,
                )
            };

            // Try to run past the seeding of Python's generators.
            // If the startup draws from a generator, stop before the seeding.
            let fork_point = ForkPoint::for_all_seeds(self.unstable_paths.clone(), self.started_at);
            let template = start(fork_point.past_python_seeding()).or_else(|| start(fork_point));
            self.add_template(shared_key, template);
        }

        // If the shared template stopped at its first random number, each fork must do the rest of the
        // startup itself. To save this work, a seed gets its own template at its second request.
        if self.find_template(shared_key)?.template.fork_point.is_at_random_number()
            && !self.templates.contains_key(&seed_key)
            && self.was_requested_before(incarnation)
            && self.try_make_room()
        {
            let shared = self.find_template(shared_key)?;
            let process = shared.fork_and_trace(incarnation)?;
            let fork_point = shared.template.fork_point.for_one_seed();
            self.add_template(seed_key, ForkTemplate::start(process, fork_point));
        }

        let key = if self.find_template(seed_key).is_some() { seed_key } else { shared_key };
        self.find_template(key)?.fork(incarnation).ok()
    }

    /// Removes a template if a file that it has read has changed. One change is common, such as a new report
    /// in the folder of a script. After a second one, later templates stop before they read the file.
    fn retire_if_stale(&mut self, key: TemplateKey) {
        let Some(template) = self.find_template(key) else { return };
        let changed_paths = template.template.fork_point.list_changed_files();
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

    /// Returns whether there is room for another template.
    /// If necessary, removes a template that has not been used for long.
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

/// A template with its process.
struct ForkTemplate {
    traced: TracedProcess,
    template: Template,
    keep_alive: KeepAlive,
}

impl ForkTemplate {
    /// Runs a process up to its fork point. Returns `None` if it cannot be forked there.
    fn start(mut traced: TracedProcess, fork_point: ForkPoint) -> Option<ForkTemplate> {
        traced.tracer.stop_at(fork_point);
        traced.run_until_idle(&mut ProcessTimeout::start(STARTUP_TIMEOUT)).ok()?;
        let template = Template::new(&mut traced.tracer)?;
        Some(ForkTemplate { traced, template, keep_alive: KeepAlive::default() })
    }

    fn has_forks(&self) -> bool {
        KeepAlive::strong_count(&self.keep_alive) > 1
    }

    /// If this template is stopped at a call that opens a file descriptor, returns a new template that has
    /// run past the call.
    ///
    /// Succeeds only if the descriptor is closed again before the next fork point, as happens when Python
    /// imports asyncio.
    fn advance_past_open(&mut self) -> Option<ForkTemplate> {
        let fork_point = self.template.fork_point.past_shared_file()?;
        let process = self.fork_and_trace(self.traced.tracer.incarnation())?;
        ForkTemplate::start(process, fork_point)
    }

    fn fork_and_trace(&mut self, incarnation: Incarnation) -> Option<TracedProcess> {
        TracedProcess::from_fork(self.fork(incarnation).ok()?).ok()
    }

    /// Forks a process for an incarnation.
    fn fork(&mut self, incarnation: Incarnation) -> io::Result<ForkedProcess> {
        // Output of the template so far also counts as output of its forks.
        _ = self.traced.process.read_output();
        let (fork, pipes) = self.template.fork(&self.traced.tracer, incarnation)?;
        let mut process = Process::new(ProcessHandle::Fork { pid: fork.pid, exit_status: None }, pipes)?;
        process.output.clone_from(&self.traced.process.output);
        process.stderr_log.clone_from(&self.traced.process.stderr_log);
        Ok(ForkedProcess { process, fork, keep_alive: KeepAlive::clone(&self.keep_alive) })
    }
}
