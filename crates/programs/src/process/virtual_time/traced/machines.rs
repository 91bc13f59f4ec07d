//! The traced processes of one run, with what they share and what outlives them: disks, open connections,
//! caveats and gaps.

use std::io;
use std::mem::{Discriminant, discriminant};
use std::sync::atomic::Ordering;

use rumormill_engine::scenario::saved_program::DiskModel;
use rumormill_engine::scenario::{Date, Scenario};
use rumormill_engine::sim::Setup;
use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::script::driver::lock_driver;
use rumormill_engine::workload::{Entry, Verdict};
use rumormill_linux::{
    Caveat, ChildExit, Disks, Gap, Incarnation, OrphanedSockets, SharedHost, describe_gaps,
};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::NodeId;
use rumormill_node::node::adapters::{report_file_operation, report_stall};
use rumormill_node::time::Time;
use rumormill_search::Summary;
use rumormill_search::judging::summary::hang::Hang;
use rumormill_search::judging::summary::programs::{ProcessEnd, ProgramError, ProgramIncidents};
use rumormill_search::judging::warnings::{WarningCause, WarningKind, add_warnings};

use super::child_exit::ChildExits;
use super::host_faults::{FirstProcess, Host, HostFaults};
use super::pool::TracedPool;
use super::stalls::NodeStalls;
use super::{TracedOutput, TracedProcess};
use crate::process::external_node::{Body, ExternalNode, NodeContext, Timer};
use crate::process::history_lines::HISTORY_FILE;
use crate::process::virtual_time::nodes::{Excuse, Machines, Warnings};
use crate::process::virtual_time::run_state::RunState;
use crate::process::virtual_time::stepped_process::{
    Process, ProcessFailure, StepInput, StepOutput, StepResult, TimerUpdates,
};
use crate::process::virtual_time::{SpawnMode, StartError};

pub(crate) struct TracedMachines {
    pub pool: &'static TracedPool,
    seed: u64,
    start_date: Date,
    first_process: FirstProcess,
    pub processes: IndexMap<NodeId, TracedProcess>,
    /// The sockets of the nodes whose process has been killed or has exited.
    orphans: IndexMap<NodeId, OrphanedSockets>,
    /// The stalls of each node, by index.
    pub stalls: Vec<NodeStalls>,
    /// Whether time passes after each change of a file, once the servers have booted.
    pub separates_changes: bool,
    pub faults: HostFaults,
    /// The names of the children that faults have killed in the latest step.
    pub killed_children: Vec<String>,
    pub host: SharedHost,
    pub disks: Option<Disks>,
    /// Without `disks`, those of the nodes that have changed a file. The simulator does not know of them.
    private_files: Option<Disks>,
    /// Caveats of this run, each with the first node that it affected.
    caveats: Vec<(NodeId, Caveat)>,
    /// Gaps of this run, each with the first node that met it.
    gaps: Vec<(NodeId, Gap)>,
    child_exits: ChildExits,
}

/// What a warning about the machines is about.
#[derive(Hash)]
enum Concern {
    ChangeOutsideDisk,
    Gaps,
    WrittenFile,
    FullDisk,
    InheritedFile,
    KeptDisks,
}

impl WarningCause for Concern {
    const ID: &'static str = "rumormill::process::virtual_time::traced::machines::Concern";
}

/// The variant of a caveat, without its fields.
#[derive(Hash)]
struct CaveatKind(Discriminant<Caveat>);

impl WarningCause for CaveatKind {
    const ID: &'static str = "core::mem::Discriminant<rumormill_linux::interface::caveat::Caveat>";
}

impl Concern {
    fn with(self, text: Option<String>) -> Option<(String, WarningKind)> {
        Some((text?, WarningKind::of(&self)))
    }
}

/// Adds what a node has met to a list, unless another node has met it before.
fn add_new<T: PartialEq>(list: &mut Vec<(NodeId, T)>, node: NodeId, items: Vec<T>) {
    for item in items {
        if list.iter().all(|(_, known)| *known != item) {
            list.push((node, item));
        }
    }
}

impl TracedMachines {
    pub(super) fn new(
        pool: &'static TracedPool,
        run: &RunState,
        setup: &Setup<ExternalNode>,
        scenario: &Scenario,
    ) -> TracedMachines {
        let new_stalls = |id| NodeStalls::new(setup.seed, NodeId(id), &setup.faults, setup.storm_end);
        let choices = scenario.system.as_ref();
        let mut options = run.system.disk.clone();
        if let Some(options) = &mut options
            && choices.is_some_and(|choices| choices.strict_disk)
        {
            options.model = DiskModel::Strict;
        }

        let disks = options.as_ref().map(Disks::new);
        let host = SharedHost::default();
        for id in 0..setup.members.id_count() {
            host.subnet().add(NodeId(id));
        }

        TracedMachines {
            pool,
            seed: setup.seed,
            start_date: scenario.start_date.unwrap_or(Date::DEFAULT),
            processes: IndexMap::default(),
            orphans: IndexMap::default(),
            stalls: (0..setup.members.id_count()).map(new_stalls).collect(),
            first_process: run.system.deployment().map_or(FirstProcess::Program, |_| FirstProcess::Shell),
            separates_changes: choices.is_some_and(|choices| choices.separate_changes),
            faults: HostFaults::new(setup, disks.clone()),
            killed_children: Vec::new(),
            host,
            disks,
            private_files: run.system.private_files.as_ref().map(Disks::new),
            caveats: Vec::new(),
            gaps: Vec::new(),
            child_exits: ChildExits::default(),
        }
    }

    pub(crate) fn incarnation(&self, node: NodeId, restart_count: u32) -> Incarnation {
        let move_count = self.host.subnet().count_moves(node);
        Incarnation { seed: self.seed, node, restart_count, move_count, start_date: self.start_date }
    }

    /// The first half of [`step`](Machines::step): runs the process. Returns `None` if the node has none.
    pub(crate) fn run_process(
        &mut self,
        run: &mut RunState,
        input: StepInput<'_>,
        ctx: &mut NodeContext<'_>,
    ) -> Option<Result<TracedOutput, ProcessFailure>> {
        let me = ctx.me();
        let now = ctx.host_time();
        self.begin_inspection(run, me, now);
        let traced = self.processes.get_mut(&me)?;
        if let Some(processor) = run.begin_step(&mut traced.process, input, ctx) {
            traced.tracer.pin_to(processor);
        }

        traced.tracer.set_stall_pace(self.stalls[me.index()].pace_at(now).filter(|_| traced.may_stall));
        if self.separates_changes && traced.may_stall {
            traced.tracer.separate_changes();
        }

        let host = Host::of_node(me);
        let mut clocks = run.read_clocks(me, now);
        if run.boot_time.is_some() {
            self.killed_children = self.faults.kill_children(traced, self.first_process, me, now);
            self.faults.begin_step(traced, host, now);
            clocks = self.faults.apply_steps(host, now, clocks);
        }

        let mut result = traced.step(clocks, input);
        let read_count = self.faults.end_step(traced, host, now);
        if read_count > 0
            && let Some(driver) = &run.driver
        {
            lock_driver(driver).see_clock_reads(now, me, read_count);
        }

        traced.report_splits(None, &run.secrets, ctx);
        if let Some(inspection) = run.inspection.as_mut().filter(|inspection| inspection.is_running_on(me))
            && let Ok(output) = &mut result
        {
            inspection.take_lines(&mut output.lines, now);
        }

        add_new(&mut self.gaps, me, traced.tracer.take_gaps());
        self.report_disk_use(ctx);
        Some(result)
    }

    /// Keeps the end of a child from an earlier step.
    pub(crate) fn add_child_exit(&mut self, exit: ChildExit, context: ProgramError) {
        self.child_exits.add(exit, || context);
    }

    /// The second half of a step that has succeeded: keeps what the tracer has noticed, and returns the rest.
    pub(crate) fn end_step(&mut self, mut output: TracedOutput, ctx: &mut NodeContext<'_>) -> StepOutput {
        let node = ctx.me();
        let at = Some(ctx.host_time());
        let log = &mut self.processes[&node].process.stderr_log;
        for exit in std::mem::take(&mut output.child_exits) {
            self.child_exits.add(exit, || ProgramError { node, at, stderr: log.lines_of_step() });
        }

        log.end_step(output.wake_up);
        self.record_caveats_and_stalls(&mut output, ctx);
        StepOutput {
            lines: output.lines,
            packets: output.packets,
            timer_updates: TimerUpdates::tick(output.wake_up),
        }
    }

    pub(crate) fn record_caveats_and_stalls(&mut self, output: &mut TracedOutput, ctx: &mut NodeContext<'_>) {
        let is_clean = self.pool.invocation.variables.is_clean;
        output.caveats.retain(|caveat| *caveat != Caveat::InheritedVariables || !is_clean);
        add_new(&mut self.caveats, ctx.me(), std::mem::take(&mut output.caveats));
        for stall in output.stalls.drain(..) {
            report_stall(ctx, stall);
        }
    }

    /// Returns the end of an error that names the calls which were refused so far, or an empty text.
    pub(crate) fn describe_refusals(&self) -> String {
        let refused = self.gaps.iter().copied().filter(|(_, gap)| matches!(gap, Gap::Refused(_)));
        describe_gaps(&refused.into_iter().collect::<Vec<_>>()).map_or_default(|words| format!("; {words}"))
    }

    pub(crate) fn record_gaps(&mut self, node: NodeId, process: &mut TracedProcess) {
        add_new(&mut self.gaps, node, process.tracer.take_gaps());
    }

    /// Tells the simulator what the processes of this node have done to its disk.
    /// The node gets a tick at the end of each sync.
    pub(crate) fn report_disk_use(&self, ctx: &mut NodeContext<'_>) {
        if let Some(disks) = &self.private_files {
            // Without faults of disks they explain nothing, and would only use memory.
            disks.take_operations(ctx.me());
            disks.take_log_lines(ctx.me());
        }

        let Some(disks) = &self.disks else { return };
        for operation in
            disks.take_operations(ctx.me()).into_iter().filter(|operation| operation.path != HISTORY_FILE)
        {
            report_file_operation(ctx, operation);
        }
        for _ in 0..disks.take_new_syncs(ctx.me()) {
            ctx.start_sync(&(), Timer::Tick);
        }
    }

    /// Lets the sockets that a process has left handle a packet, or only the passing of time.
    pub(crate) fn step_orphans(
        &mut self,
        run: &RunState,
        input: StepInput<'_>,
        ctx: &NodeContext<'_>,
    ) -> StepOutput {
        let Some(orphans) = self.orphans.get_mut(&ctx.me()) else { return StepOutput::default() };
        let packet = if let StepInput::Packet(packet) = input { Some(packet) } else { None };
        let (packets, delay) = orphans.step(run.read_clocks(ctx.me(), ctx.host_time()).monotonic, packet);
        StepOutput { lines: Vec::new(), packets, timer_updates: TimerUpdates::tick(delay) }
    }
}

impl Machines for TracedMachines {
    fn start(&mut self, run: &mut RunState, ctx: &NodeContext<'_>) -> Result<(), StartError> {
        self.inspect_alone_before(run, ctx.host_time());
        let me = ctx.me();
        let log = run.stderr_destination(ctx);
        if run.boot_time.is_some() && log.now > Time::ZERO {
            self.faults.excuses.note_restart(me, log.now);
        }

        self.faults.prepare_start(me, log.now, &self.host.subnet());
        let incarnation = self.incarnation(me, run.count_start(me)?);

        // A template has read the host name, the address and the files with which the node began.
        let has_changed = self.host.is_renamed(me)
            || incarnation.move_count > 0
            || self.private_files.as_ref().is_some_and(|disks| disks.has_disk(me));
        let may_fork = run.spawn_mode == SpawnMode::Fork && !has_changed;
        let fork_server = if may_fork { self.pool.fork_server.as_ref() } else { None };
        let mut traced = match fork_server.and_then(|server| server.fork(incarnation)) {
            Some(fork) => fork,
            None => TracedProcess::spawn(&self.pool.invocation, incarnation, self.disks.as_ref())?,
        };

        if let Some(disks) = &self.private_files {
            traced.tracer.keep_changes_on(disks.clone());
        }

        let host = Host::of_node(me);
        let mut clocks = run.read_clocks(me, log.now);

        // A template may have run part of the start, and a fork must act like a new process.
        // Programs with disks have none.
        if run.boot_time.is_some() {
            clocks = self.faults.apply_steps(host, log.now, clocks);
            if self.disks.is_some() {
                self.faults.begin_step(&mut traced, host, log.now);
            }
        }

        if let Some(disks) = &self.disks {
            self.host.start_kernel(me, disks.count_power_losses(me), clocks.monotonic);
        }

        traced.started_at = log.now;
        traced.join_run(self.host.clone(), clocks);
        traced.process.stderr_log.assign_to(log);
        let started = match self.disks {
            Some(_) => traced.boot(clocks),
            None => traced.run_until_reading(),
        };

        self.faults.end_step(&mut traced, host, ctx.host_time());
        started?;
        if let Some(orphans) = self.orphans.swap_remove(&me) {
            traced.tracer.adopt(orphans);
        }
        if self.pool.has_rdrand && self.caveats.is_empty() {
            self.caveats.push((me, Caveat::ProcessorRandom));
        }

        self.processes.insert(me, traced);
        Ok(())
    }

    fn process(&mut self, node: NodeId) -> Option<&mut Process> {
        Some(&mut self.processes.get_mut(&node)?.process)
    }

    fn step(&mut self, run: &mut RunState, input: StepInput<'_>, ctx: &mut NodeContext<'_>) -> StepResult {
        match self.run_process(run, input, ctx) {
            Some(result) => Ok(self.end_step(result?, ctx)),
            None => Ok(self.step_orphans(run, input, ctx)),
        }
    }

    fn describe_failure(&mut self, node: NodeId, failure: ProcessFailure) -> String {
        self.processes[&node].describe_failure(failure)
    }

    fn kill(&mut self, node: NodeId) {
        match self.processes.swap_remove(&node) {
            Some(process) => self.orphans.extend(process.into_orphans().map(|orphans| (node, orphans))),
            None => {
                let incarnation = self.incarnation(node, 0);
                self.orphans.entry(node).or_insert_with(|| OrphanedSockets::none(incarnation));
            }
        }
    }

    fn crash(&mut self, node: NodeId) {
        self.processes.swap_remove(&node);
        self.orphans.swap_remove(&node);
    }

    fn allow_stalls(&mut self, node: NodeId) {
        self.processes.entry(node).and_modify(|traced| traced.may_stall = true);
    }

    fn note_fault(&mut self, fault: &Fault) {
        self.faults.add(fault);
    }

    fn list_untouched_faults(&self, listed: &[Fault]) -> Vec<usize> {
        self.faults.list_untouched(listed)
    }

    fn release(&mut self, node: NodeId) {
        self.processes.swap_remove(&node);
    }

    fn has_failed_disk(&self, node: NodeId) -> bool {
        self.disks.as_ref().is_some_and(|disks| disks.has_failed(node))
    }

    fn find_excuse(&self, node: NodeId, end: ProcessEnd) -> Option<Excuse> {
        self.faults.excuses.find(node, end)
    }

    fn take_error(&mut self) -> Option<io::Error> {
        self.disks.as_ref().or(self.private_files.as_ref())?.take_error()
    }

    fn list_caveats(&mut self, verdict: Verdict) -> Warnings {
        self.caveats.retain(|(_, caveat)| !caveat.is_minor() || verdict != Verdict::Pass);
        let is_restricted = self.caveats.iter().any(|(_, caveat)| caveat.is_system_restriction());
        self.pool.is_restricted.fetch_or(is_restricted, Ordering::Relaxed);
        let describe = |(node, caveat): &(NodeId, Caveat)| {
            (format!("{node} {}", caveat.describe()), WarningKind::of(&CaveatKind(discriminant(caveat))))
        };
        let outside = Concern::ChangeOutsideDisk.with(self.host.describe_change_outside_disk());
        self.caveats.iter().map(describe).chain(outside).collect()
    }

    fn inspect_alone(&self, run: &mut RunState, now: Time) {
        self.run_inspection_alone(run, now);
    }

    fn find_hang(&self, run: &RunState, history: &[Entry<Body, Body>], now: Time) -> Option<Hang> {
        self.explain_silence(run, history, now)
    }

    fn explain_exits(
        &mut self,
        summary: &mut Summary,
        warnings: &mut Warnings,
        incidents: &mut ProgramIncidents,
    ) {
        let first = self.first_process;
        incidents.has_children =
            self.processes.values().any(|process| !first.list_children(process).is_empty());
        std::mem::take(&mut self.child_exits).explain(summary, warnings, incidents);
    }

    fn explain_failure(&mut self, summary: &mut Summary, seed: u64) {
        add_warnings(summary, Concern::Gaps.with(describe_gaps(&self.gaps)));
        add_warnings(
            summary,
            Concern::WrittenFile.with(self.host.describe_written_file(self.disks.as_ref())),
        );

        if let Some([full_disk, _]) = self.private_files.as_ref().map(Disks::list_warnings) {
            add_warnings(summary, Concern::FullDisk.with(full_disk));
        }

        let Some(disks) = &self.disks else { return };
        let [full_disk, inherited_file] = disks.list_warnings();
        add_warnings(summary, Concern::FullDisk.with(full_disk));
        add_warnings(summary, Concern::InheritedFile.with(inherited_file));
        summary.stories.extend(disks.describe_losses());

        let kept = self.pool.kept_disks.keep(disks, seed, summary.digest.to_string());
        add_warnings(summary, Concern::KeptDisks.with(kept));
    }
}
