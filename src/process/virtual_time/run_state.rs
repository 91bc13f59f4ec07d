//! State that the external programs of one run share.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use rumormill_core::internal::{
    LogSink, ProcessEnd, ProgramFailure, ProgramIncidents, Recovery, WarningKind, log_queue,
};
use rumormill_linux::{Caveat, Gap, describe_gaps};
use rustix::io::Errno;
use serde::{Deserialize, Serialize};

use super::child_exit::ChildExits;
use super::node_clock::{ClockReading, NodeClock};
use super::processor::PinnedCpu;
use super::stalls::NodeStalls;
use super::stepped_process::ProcessFailure;
use super::traced::{Disks, OrphanedSockets, SharedHost, TracedProcess};
use super::{Incarnation, ProgramPool, SpawnMode, StartError, StepMode, SteppedProcess};
use crate::base::hash::IndexMap;
use crate::base::id::{ClientId, Members, NodeId};
use crate::base::time::{Span, Time};
use crate::node::{Call, Context};
use crate::process::erased_workload::ErasedWorkload;
use crate::process::external_node::{Body, ExternalNode, Timer};
use crate::process::failures::to_process_end;
use crate::process::guard::Launch;
use crate::process::line::{format_line, with_msg_id};
use crate::process::lock;
use crate::process::open_requests::{OpenRequests, RequestKind};
use crate::process::startup::{self, StartupRound, StartupStage};
use crate::process::stderr::Destination;
use crate::process::violations::{ViolationKind, ViolationLog};
use crate::scenario::{Date, Scenario};
use crate::sim::deviations::Deviation;
use crate::sim::fault::{Fault, FaultKind};
use crate::sim::{DiskConfig, Setup};
use crate::workload::{Evidence, Problem};

mod answers;
mod kernel;
mod node_io;
mod servers;

use servers::Servers;

/// Sender of timer messages in the lockstep protocol.
pub(in crate::process) const TIMER_SENDER: &str = "lockstep";

/// Smallest id of the clients that send `init` and `topology`. Clients that send operations have smaller ids.
const FIRST_STARTUP_CLIENT: u32 = 1_000_000_000;

/// State that the programs of one run share. Passed to nodes as their configuration. The state is empty if the programs run in real time.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct SharedRunState {
    #[serde(skip)]
    shared: Option<Arc<Mutex<ProgramRunState>>>,
    /// Whether the sockets of the programs are simulated.
    #[serde(skip)]
    pub(in crate::process) has_sockets: bool,
    /// `None` unless the nodes have simulated disks.
    #[serde(skip)]
    pub(in crate::process) disks: Option<Disks>,
    /// Whether the nodes are servers, and client programs take the requests.
    #[serde(skip)]
    pub(in crate::process) has_clients: bool,
}

struct ProgramRunState {
    pool: &'static ProgramPool,
    judge: &'static dyn ErasedWorkload,
    seed: u64,
    members: Members,
    /// The startup state of each node, by index.
    nodes: Vec<NodeStartup>,
    kills: Vec<Fault>,
    start_date: Date,
    /// The clocks of each node, by index.
    clocks: Vec<NodeClock>,
    /// The stalls of each node, by index.
    stalls: Vec<NodeStalls>,
    host: SharedHost,
    disks: Option<Disks>,
    /// `None` without `--client`.
    servers: Option<Servers>,
    /// The sockets of the nodes whose process has been killed or has exited.
    orphans: IndexMap<NodeId, OrphanedSockets>,
    /// Whether processes may be forked from templates.
    may_fork: bool,
    /// Caveats of this run, each with the first node that it affected.
    caveats: Vec<(NodeId, Caveat)>,
    /// Gaps of this run, each with the first node that met it.
    gaps: Vec<(NodeId, Gap)>,
    /// The JSON fields of the `topology` request.
    topology: String,
    open_requests: OpenRequests,
    /// Unanswered client calls with their requests, by operation number.
    calls: IndexMap<usize, (Call, Body)>,
    violations: ViolationLog,
    /// The clients' timeout, for reporting late responses. `None` if the scenario delays nodes, because then a node is not to blame.
    client_timeout: Option<Span>,
    incidents: ProgramIncidents,
    child_exits: ChildExits,
    /// The system's error if there were too few processes, files or memory.
    shortage: Option<io::Error>,
    /// The log that the options `--log*` ask for, until the end of the run.
    log_sink: Option<Arc<dyn LogSink>>,
    /// Number of lines sent to programs so far, which is also the id of the next line.
    next_line_id: u64,
    /// Number of bytes in all lines and packets that programs have sent so far.
    sent_bytes: usize,
    /// The processor that the simulator and its programs share until the end of the run.
    processor: Option<PinnedCpu>,
}

/// How often a node has started, and how far its latest startup has progressed.
#[derive(Clone, Default)]
struct NodeStartup {
    start_count: u32,
    stage: StartupStage,
    /// The node's last output during startup, if that output does not end with a newline.
    partial_line: Vec<u8>,
    /// When the node last answered `init`.
    last_started_at: Option<Time>,
}

/// Problems, warnings and stderr excerpts from the programs of a run.
pub(super) struct ProgramDiagnostics {
    /// Problems that fail the run.
    pub(super) problems: Vec<Problem>,
    pub(super) warnings: Vec<String>,
    pub(super) caveats: Vec<(NodeId, Caveat)>,
    pub(super) incidents: ProgramIncidents,
    pub(super) child_exits: ChildExits,
    /// The system's error if there were too few processes, files or memory.
    pub(super) shortage: Option<io::Error>,
}

impl fmt::Debug for SharedRunState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SharedRunState").finish_non_exhaustive()
    }
}

/// A node's `Config` must implement `Hash`. This one contains no settings, so nothing is hashed.
impl Hash for SharedRunState {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}

impl SharedRunState {
    pub(super) fn new(
        pool: &'static ProgramPool,
        spawn_mode: SpawnMode,
        judge: &'static dyn ErasedWorkload,
        setup: &Setup<ExternalNode>,
        scenario: &Scenario,
        log_sink: Option<Arc<dyn LogSink>>,
    ) -> SharedRunState {
        let is_kill = |fault: &&Fault| matches!(fault.fault, FaultKind::Kill(_));
        let disks = pool.disk.as_ref().map(Disks::new);
        let shared = ProgramRunState {
            pool,
            judge,
            seed: setup.seed,
            members: setup.members.clone(),
            nodes: vec![NodeStartup::default(); setup.members.id_count() as usize],
            start_date: scenario.start_date.unwrap_or(Date::DEFAULT),
            clocks: (0..setup.members.id_count())
                .map(|id| NodeClock::new(NodeId(id), &setup.faults, setup.storm_end))
                .collect(),
            stalls: (0..setup.members.id_count())
                .map(|id| NodeStalls::new(setup.seed, NodeId(id), &setup.faults, setup.storm_end))
                .collect(),
            host: SharedHost::default(),
            disks: disks.clone(),
            servers: pool.commands.as_ref().map(|commands| Servers::new(commands, scenario, setup)),
            caveats: Vec::new(),
            gaps: Vec::new(),
            orphans: IndexMap::default(),
            kills: setup.faults.iter().filter(is_kill).cloned().collect(),
            may_fork: spawn_mode == SpawnMode::Fork,
            log_sink,
            topology: startup::topology_fields(&setup.members, setup.topology, setup.neighbours.as_deref()),
            open_requests: OpenRequests::default(),
            calls: IndexMap::default(),
            violations: ViolationLog::default(),
            client_timeout: (!may_delay_nodes(setup, pool)).then_some(setup.timeout),
            incidents: ProgramIncidents::default(),
            child_exits: ChildExits::default(),
            shortage: (spawn_mode == SpawnMode::None).then(|| Errno::MFILE.into()),
            next_line_id: 0,
            sent_bytes: 0,
            processor: PinnedCpu::pin(),
        };
        // An error of `mode` is ignored here, because each node reports the same error at its start.
        let is_lockstep = || matches!(pool.mode(&setup.members), Ok(StepMode::Lockstep { .. }));
        if spawn_mode != SpawnMode::None && is_lockstep() {
            pool.fill_idle_pool(setup.members.iter().count());
        }
        let has_sockets =
            matches!(pool.mode.get(), Some(StepMode::Traced { launch: Launch::WithSockets, .. }));
        SharedRunState {
            shared: Some(Arc::new(Mutex::new(shared))),
            has_sockets,
            disks,
            has_clients: pool.commands.is_some(),
        }
    }

    /// Locks the shared state. The lock is never contended, because one thread drives the run.
    fn lock(&self) -> MutexGuard<'_, ProgramRunState> {
        lock(self.shared.as_ref().expect("this state is set whenever programs run in virtual time"))
    }

    /// Handles a message to a client, from a node or from a service that answers on behalf of the node.
    pub(in crate::process) fn handle_reply(
        &self,
        client: ClientId,
        body: &str,
        ctx: &mut Context<'_, ExternalNode>,
    ) {
        self.lock().handle_reply(client, body, ctx);
    }

    /// Returns the violations that fail the run, with their times and nodes.
    pub(super) fn violation_evidence(&self) -> Vec<(Problem, Evidence)> {
        self.lock().violations.evidence()
    }

    pub(super) fn violation_warning_kinds(&self) -> Vec<(String, WarningKind)> {
        self.lock().violations.warning_kinds()
    }

    /// Returns the first violation that fails the run.
    pub(super) fn first_violation(&self) -> Option<Problem> {
        self.lock().first_violation()
    }

    /// Runs the check of recovery, unless a program has failed before. Violations during the check are not the run's: Maelstrom makes no
    /// such check. The first of them must stop it, and a late response is none.
    pub(super) fn check_recovery(&self, check: impl FnOnce() -> Recovery) -> Recovery {
        if self.first_violation().is_some() {
            return Recovery::default();
        }
        self.lock().client_timeout = None;
        let of_run = std::mem::take(&mut self.lock().violations);
        let recovery = check();
        self.lock().violations = of_run;
        recovery
    }

    /// Returns the number of bytes that programs have sent so far, counted as for the limit on bytes in flight.
    pub(super) fn sent_bytes(&self) -> usize {
        self.lock().sent_bytes
    }

    /// Returns the warnings that may explain a failure: what the programs have used without effect, and a file that they have left.
    pub(super) fn describe_gaps(&self) -> impl Iterator<Item = (String, WarningKind)> {
        let shared = self.lock();
        let written_file = shared.host.describe_written_file(shared.disks.as_ref());
        let [full_disk, inherited_file] = shared.disks.as_ref().map(Disks::list_warnings).unwrap_or_default();
        // Each position is a kind.
        let warnings =
            [describe_gaps(&shared.gaps), written_file, full_disk, inherited_file].into_iter().enumerate();
        warnings.filter_map(|(position, text)| Some((text?, WarningKind::of(&position))))
    }

    /// Returns a warning if a program with a disk has changed the machine's files.
    pub(super) fn describe_change_outside_disk(&self) -> Option<String> {
        self.lock().host.describe_change_outside_disk()
    }

    /// Unpins the CPU, ends the log and the clients, and returns the problems, warnings and stderr excerpts collected during the run.
    pub(super) fn finish(&self) -> ProgramDiagnostics {
        let shared = &mut *self.lock();
        (shared.processor, shared.log_sink) = (None, None);
        shared.servers.iter_mut().for_each(Servers::end_processes);
        shared.report_unanswered_startup();
        ProgramDiagnostics {
            problems: shared.violations.problems(),
            warnings: shared.violations.warnings(),
            caveats: shared.caveats.clone(),
            incidents: std::mem::take(&mut shared.incidents),
            child_exits: std::mem::take(&mut shared.child_exits),
            shortage: shared.shortage.take().or_else(|| shared.disks.as_ref()?.take_error()),
        }
    }
}

/// Returns whether a late answer may be due to the run: to a pause, a stall or a slow disk, or to any fault of programs with disks.
///
/// Without disks, an answer that waited for a partition to end stays a violation, because it silences the node in Maelstrom.
fn may_delay_nodes(setup: &Setup<ExternalNode>, pool: &ProgramPool) -> bool {
    use FaultKind::{Aimed, Busy, Disk, Pause, Stall, Suspend};
    let is_delay = |fault: &Fault| {
        matches!(fault.fault, Pause(_) | Suspend(_) | Busy(_) | Stall(_) | Disk(_) | Aimed(_))
    };
    let has_faults = !setup.faults.is_empty() || !setup.deviations.is_empty();
    (has_faults && pool.disk.is_some())
        || setup.faults.iter().any(is_delay)
        || setup.deviations.iter().any(|deviation| matches!(deviation, Deviation::Pause(_)))
        || setup.disk != DiskConfig::default()
}

/// Returns the client that sends `init` or `topology` to a node.
fn startup_client(node: NodeId, round: StartupRound) -> ClientId {
    ClientId(FIRST_STARTUP_CLIENT + 2 * node.0 + round as u32)
}

impl ProgramRunState {
    fn read_clocks(&self, node: NodeId, host_time: Time) -> ClockReading {
        let Some(boot_time) = self.boot_time() else { return ClockReading::correct(host_time) };
        let reading = self.clocks[node.index()].read(host_time);
        ClockReading { monotonic: reading.monotonic + boot_time, ..reading }
    }

    /// Returns for how long the nodes have run at time 0 of the scenario. `None` while servers start, which is before that time.
    fn boot_time(&self) -> Option<Span> {
        self.servers.as_ref().map_or(Some(Span::ZERO), |servers| servers.boot_time)
    }

    /// Returns the time that logs and reports show. All that happens before the scenario begins has time 0.
    fn to_scenario_time(&self, host_time: Time) -> Time {
        self.boot_time().map_or(Time::ZERO, |_| host_time)
    }

    /// Returns where the stderr of a node goes while this handler runs.
    fn stderr_destination(&self, ctx: &Context<'_, ExternalNode>) -> Destination {
        Destination {
            node: ctx.me(),
            now: self.to_scenario_time(ctx.host_time()),
            queue: self
                .servers
                .as_ref()
                .and_then(|servers| servers.start_log(ctx.me()))
                .or_else(|| log_queue(ctx)),
            sink: self.log_sink.clone(),
        }
    }

    /// Returns a process for the next incarnation of a node: an idle lockstep process, a fork of a template, or a new process.
    fn next_process(&mut self, node: NodeId, log: Destination) -> Result<SteppedProcess, StartError> {
        if let Some(shortage) = &self.shortage {
            let errno = shortage.raw_os_error().unwrap_or_default();
            return Err(StartError::NotStarted(io::Error::from_raw_os_error(errno)));
        }
        let start_count = &mut self.nodes[node.index()].start_count;
        let incarnation =
            Incarnation { seed: self.seed, node, restart_count: *start_count, start_date: self.start_date };
        *start_count += 1;
        let StepMode::Traced { launch, fork_server, .. } = self.pool.mode(&self.members)? else {
            let mut lockstep = self.pool.acquire_lockstep()?;
            lockstep.process.stderr_log.assign_to(log);
            return Ok(SteppedProcess::Lockstep(Box::new(lockstep)));
        };
        let fork = fork_server.as_ref().filter(|_| self.may_fork).and_then(|server| server.fork(incarnation));
        let mut traced_process = match (fork, &self.disks) {
            (Some(fork), _) => fork,
            (None, Some(disks)) => {
                TracedProcess::spawn_on_disk(&self.pool.program, *launch, incarnation, disks)?
            }
            (None, None) => TracedProcess::spawn(&self.pool.program, *launch, incarnation)?,
        };
        let clocks = self.read_clocks(node, log.now);
        traced_process.join_run(self.host.clone(), clocks);
        traced_process.process.stderr_log.assign_to(log);
        if self.servers.is_some() {
            traced_process.allow_long_steps();
        }
        match self.disks {
            Some(_) => traced_process.boot(clocks)?,
            None => traced_process.run_until_reading()?,
        }
        if let Some(orphans) = self.orphans.swap_remove(&node) {
            traced_process.adopt(orphans);
        }
        if self.pool.has_rdrand && self.caveats.is_empty() {
            self.caveats.push((node, Caveat::ProcessorRandom));
        }
        Ok(SteppedProcess::Traced(Box::new(traced_process)))
    }

    /// Tells the simulator of the syncs that the processes of this node have begun. The node gets a tick at the end of each.
    fn start_syncs(&self, ctx: &mut Context<'_, ExternalNode>) {
        for _ in 0..self.disks.as_ref().map_or(0, |disks| disks.take_new_syncs(ctx.me())) {
            ctx.start_sync(&(), Timer::Tick);
        }
    }

    fn record_caveats(&mut self, node: NodeId, caveats: Vec<Caveat>) {
        for caveat in caveats {
            if self.caveats.iter().all(|(_, known_caveat)| *known_caveat != caveat) {
                self.caveats.push((node, caveat));
            }
        }
    }

    fn record_gaps(&mut self, node: NodeId, gaps: Vec<Gap>) {
        for gap in gaps {
            if self.gaps.iter().all(|(_, known_gap)| *known_gap != gap) {
                self.gaps.push((node, gap));
            }
        }
    }

    /// Records a start of a node, and returns whether a `kill` fault hit the node since its previous start. Maelstrom does not send
    /// `topology` again after a `kill`.
    fn record_start_and_check_kill(&mut self, node: NodeId, now: Time) -> bool {
        let previous_start = self.nodes[node.index()].last_started_at.replace(now);
        let Some(previous_start) = previous_start else { return false };
        let affects_node = |fault: &Fault| fault.hosts().is_some_and(|nodes| nodes.contains(node));
        self.kills.iter().any(|fault| (previous_start..now).contains(&fault.at) && affects_node(fault))
    }

    /// Formats an input line for a node. In the lockstep protocol it also carries the time and a seed for random choices.
    fn format_line(
        &mut self,
        src: &str,
        dest: NodeId,
        time_and_seed: Option<(Time, u64)>,
        body: &str,
    ) -> String {
        let lockstep_fields = time_and_seed.map_or(String::new(), |(time, seed)| {
            let (millis, nanos) = (time.as_nanos() / 1_000_000, time.as_nanos() % 1_000_000);
            format!("\"at\":{millis}.{nanos:06},\"seed\":{seed},")
        });
        let line = format_line(self.next_line_id, &src, dest, &lockstep_fields, body);
        self.next_line_id += 1;
        line
    }

    /// Registers a client's request. Returns its body with the `msg_id`.
    fn register_request(&mut self, client: ClientId, request: Body, call: Call, now: Time) -> String {
        let operation = call.number() as usize;
        let msg_id = self.open_requests.add_request(client, RequestKind::Operation(operation), now);
        let body = with_msg_id(&request.text, msg_id);
        self.calls.insert(operation, (call, request));
        body
    }

    /// Records that a process could not be created for lack of resources. This is not a problem of the program.
    fn report_spawn_failure(&mut self, node: NodeId, time: Time, error: io::Error) {
        self.report_violation(node, time, ViolationKind::NotStarted, format!("cannot be started: {error}"));
        self.shortage.get_or_insert(error);
    }

    /// Reports a process that has failed to handle an input, with the end of its stderr.
    fn report_failure(
        &mut self,
        node: NodeId,
        time: Time,
        process: &mut SteppedProcess,
        failure: ProcessFailure,
    ) {
        if let Some(error) = process.process().spawn_error() {
            return self.report_spawn_failure(node, time, error);
        }
        // To exit is the right response to a failed sync. The node restarts at the end of the fault.
        if failure == ProcessFailure::Ended && self.disks.as_ref().is_some_and(|disks| disks.has_failed(node))
        {
            return process.process().stderr_log.flush();
        }
        if self.servers.is_some() {
            return self.report_server_failure(node, time, process, failure);
        }
        let text = process.describe_failure(failure);
        let kind = match failure {
            ProcessFailure::Ended => ViolationKind::Ended,
            ProcessFailure::Hangs | ProcessFailure::Polls => ViolationKind::Hangs,
            ProcessFailure::Floods | ProcessFailure::FloodsSockets | ProcessFailure::FloodsStderr => {
                ViolationKind::Floods
            }
            ProcessFailure::OutOfMemory => ViolationKind::TakesMemory,
        };
        let process = process.process();
        let end = match failure {
            ProcessFailure::Ended => to_process_end(process.handle.exit_status()),
            _ => ProcessEnd::Stopped,
        };
        process.stderr_log.flush();
        let (stderr, last_input) = (process.stderr_log.last_lines(), process.last_input.to_text());
        self.incidents.failures.push(ProgramFailure { node, at: time, end, stderr, last_input });
        self.report_violation(node, time, kind, text);
    }

    /// Registers an `init` or `topology` request with these JSON fields. Returns its body with the `msg_id`.
    fn register_startup_request(&mut self, client: ClientId, round: StartupRound, fields: &str) -> String {
        let msg_id = self.open_requests.add_request(client, RequestKind::Startup(round), Time::ZERO);
        with_msg_id(&format!("{{{fields}}}"), msg_id)
    }
}
