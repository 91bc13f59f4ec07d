//! What every run of programs keeps: the clocks and logs of its nodes, and what has gone wrong.
//! It knows no process and no client.

use std::io;
use std::sync::Arc;

use rumormill_engine::sim::deviations::Deviation;
use rumormill_engine::sim::fault::{Fault, FaultKind};
use rumormill_engine::sim::script::driver::SharedDriver;
use rumormill_engine::sim::{DiskConfig, Setup};
use rumormill_engine::watch::log_sink::{LineKind, LogSink};
use rumormill_engine::workload::Problem;
use rumormill_linux::message_bytes;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::{ClientId, Members, NodeId};
use rumormill_node::node::adapters::log_queue;
use rumormill_node::node::log::LogQueue;
use rumormill_node::time::{Span, Time};
use rumormill_search::Summary;
use rumormill_search::judging::summary::programs::ProgramIncidents;
use rustix::io::Errno;

use super::listed_writes::Baseline;
use super::node_clock::{ClockReading, NodeClock};
use super::nodes::Warnings;
use super::processor::PinnedCpu;
use super::secrets::Secrets;
use super::stepped_process::{Process, StepInput};
use super::traffic::TrafficSampler;
use super::{PreparationError, SpawnMode, StartError};
use crate::process::erased_workload::ErasedWorkload;
use crate::process::external_node::{Body, ExternalNode, NodeContext};
use crate::process::inspection::Inspection;
use crate::process::startup::StartupStage;
use crate::process::stderr::{Destination, log_message};
use crate::process::system::System;
use crate::process::violations::{ViolationKind, ViolationLog};

pub struct RunState {
    pub system: &'static System,
    pub judge: &'static dyn ErasedWorkload,
    pub members: Members,
    pub spawn_mode: SpawnMode,
    /// The startup of each node, by index.
    pub startups: Vec<NodeStartup>,
    /// The clocks of each node, by index.
    clocks: Vec<NodeClock>,
    /// For how long the nodes have run at time 0 of the scenario.
    /// `None` while servers start, which is before that time.
    pub boot_time: Option<Span>,
    /// What each node has logged before time 0, by index. Observers get it when the scenario begins.
    pub boot_logs: Vec<LogQueue>,
    pub violations: ViolationLog,
    /// The violations during the check of recovery, which reports them as its own problems.
    pub(super) recovery_violations: ViolationLog,
    /// The clients' timeout, for reporting late responses.
    /// `None` if the scenario delays nodes, because then a node is not to blame.
    pub(super) client_timeout: Option<Span>,
    pub incidents: ProgramIncidents,
    /// The warnings of the checks and of the probes that follow them.
    pub check_warnings: Warnings,
    pub baseline: Baseline,
    pub secrets: Secrets,
    /// In the workload `command`, the node to which each client has last sent a packet.
    pub command_peers: IndexMap<ClientId, NodeId>,
    /// The patterns that a log should sometimes show, and whether it has.
    pub reached: Vec<(&'static str, bool)>,
    /// The system's error if there were too few processes, files or memory.
    pub(super) shortage: Option<io::Error>,
    /// The log that the options `--log*` ask for, until the end of the run.
    pub log_sink: Option<Arc<dyn LogSink>>,
    /// Number of bytes in all lines and packets that programs have sent so far, counted as for the limit on
    /// bytes in flight.
    pub(super) sent_bytes: usize,
    pub(super) traffic: TrafficSampler,
    /// The processor that the simulator and its programs share until the end of the run.
    pub processor: Option<PinnedCpu>,
    pub inspection: Option<Inspection>,
    /// The driver of the run, for what no event of the simulator shows.
    pub driver: Option<SharedDriver>,
}

/// How often a node has started, and how far its latest startup has progressed.
#[derive(Clone, Copy, Default)]
pub struct NodeStartup {
    pub start_count: u32,
    pub(super) stage: StartupStage,
}

/// Returns whether a late answer may be due to the run: to a pause, a stall or a slow disk, or to any fault
/// of programs with disks.
///
/// Without disks, an answer that waited for a partition to end stays a violation, because it silences the
/// node in Maelstrom.
fn may_delay_nodes(setup: &Setup<ExternalNode>, system: &System) -> bool {
    use FaultKind::{Aimed, Busy, Disk, KillChild, Lookups, Pause, Stall, Suspend};
    let is_delay = |fault: &Fault| {
        matches!(
            fault.fault,
            Pause(_) | Suspend(_) | Busy(_) | Stall(_) | Disk(_) | Aimed(_) | Lookups(_) | KillChild(_)
        )
    };

    let has_faults = !setup.faults.is_empty() || !setup.deviations.is_empty();
    (has_faults && system.disk.is_some())
        || setup.faults.iter().any(is_delay)
        || setup.deviations.iter().any(|deviation| matches!(deviation, Deviation::Pause(_)))
        || setup.disk != DiskConfig::default()
}

impl RunState {
    /// Notes that faults which are not planned may delay an answer.
    pub(super) fn expect_delays(&mut self) {
        self.client_timeout = None;
    }

    pub(super) fn new(
        system: &'static System,
        judge: &'static dyn ErasedWorkload,
        setup: &Setup<ExternalNode>,
        spawn_mode: SpawnMode,
        log_sink: Option<Arc<dyn LogSink>>,
    ) -> RunState {
        let ids = (0..setup.members.id_count()).map(NodeId);
        RunState {
            system,
            judge,
            members: setup.members.clone(),
            spawn_mode,
            startups: vec![NodeStartup::default(); ids.len()],
            clocks: ids.map(|id| NodeClock::new(id, &setup.faults, setup.storm_end)).collect(),
            boot_time: Some(Span::ZERO),
            boot_logs: Vec::new(),
            violations: ViolationLog::default(),
            recovery_violations: ViolationLog::default(),
            client_timeout: (!may_delay_nodes(setup, system)).then_some(setup.timeout),
            incidents: ProgramIncidents::default(),
            driver: None,
            check_warnings: Warnings::new(),
            baseline: Baseline::default(),
            secrets: system.secrets.clone(),
            command_peers: IndexMap::default(),
            reached: Vec::new(),
            shortage: (spawn_mode == SpawnMode::None).then(|| Errno::MFILE.into()),
            log_sink,
            sent_bytes: 0,
            traffic: TrafficSampler::default(),
            processor: PinnedCpu::pin(),
            inspection: None,
        }
    }

    /// Counts a start of a node, and returns the number of its earlier ones.
    /// Fails once the run has lacked processes, files or memory.
    pub(super) fn count_start(&mut self, node: NodeId) -> Result<u32, StartError> {
        if let Some(shortage) = &self.shortage {
            return Err(StartError::repeating(shortage));
        }
        self.startups[node.index()].start_count += 1;
        Ok(self.startups[node.index()].start_count - 1)
    }

    pub fn read_clocks(&self, node: NodeId, host_time: Time) -> ClockReading {
        let Some(boot_time) = self.boot_time else { return ClockReading::correct(host_time) };
        let reading = self.clocks[node.index()].read(host_time);
        ClockReading { monotonic: reading.monotonic + boot_time, ..reading }
    }

    /// Returns the time that logs and reports show. All that happens before the scenario begins has time 0.
    pub fn to_scenario_time(&self, host_time: Time) -> Time {
        self.boot_time.map_or(Time::ZERO, |_| host_time)
    }

    /// Returns where the stderr of a node goes while this handler runs.
    pub fn stderr_destination(&self, ctx: &NodeContext<'_>) -> Destination {
        let inspection = self.inspection.as_ref().filter(|inspection| inspection.is_running_on(ctx.me()));
        let queue = match (inspection, self.boot_time) {
            (Some(inspection), _) => Some(inspection.log.clone()),
            (None, Some(_)) => log_queue(ctx),
            (None, None) => Some(self.boot_logs[ctx.me().index()].clone()),
        };
        let now = self.to_scenario_time(ctx.host_time());
        Destination { node: ctx.me(), now, queue, sink: self.log_sink.clone() }
    }

    /// Logs a line or a packet that a program on the node of the context sends or receives.
    pub fn log(&self, kind: LineKind, line: &[u8], ctx: &NodeContext<'_>) {
        log_message(self.log_sink.as_deref(), self.to_scenario_time(ctx.host_time()), kind, ctx.me(), line);
    }

    /// Logs the input of a step, and directs the stderr of its process.
    /// Returns the processor to which the process must move, if any.
    pub(super) fn begin_step(
        &mut self,
        process: &mut Process,
        input: StepInput<'_>,
        ctx: &NodeContext<'_>,
    ) -> Option<usize> {
        if let Some(message) = input.as_message() {
            self.log(LineKind::Received, message, ctx);
            process.last_input.set(message);
        }
        process.stderr_log.begin_step(ctx.host_time() + self.boot_time.unwrap_or(Span::ZERO));
        process.stderr_log.assign_to(self.stderr_destination(ctx));
        let processor = self.processor.as_mut()?.cpu();
        (process.processor.replace(processor) != Some(processor)).then_some(processor)
    }

    /// Counts and logs a packet that the node of the context sends.
    pub fn record_packet(&mut self, packet: &Body, ctx: &NodeContext<'_>) {
        self.sent_bytes += message_bytes(packet);
        self.log(LineKind::Sent, packet.text.as_bytes(), ctx);
    }

    /// Records a problem of a node. `text` continues a sentence that begins with the node's name.
    pub fn report_violation(&mut self, kind: ViolationKind, text: String, ctx: &NodeContext<'_>) {
        let NodeStartup { stage, start_count } = self.startups[ctx.me().index()];
        let is_starting = stage < StartupStage::Ready && start_count == 1;
        let kind = if is_starting { kind.during_startup() } else { kind };
        self.violations.add(ctx.me(), ctx.host_time(), kind, text);
    }

    /// Records that a process could not be created for lack of resources.
    /// This is not a problem of the program.
    pub fn report_spawn_failure(&mut self, error: io::Error, ctx: &NodeContext<'_>) {
        self.report_violation(ViolationKind::NotStarted, format!("cannot be started: {error}"), ctx);
        self.shortage.get_or_insert(error);
    }

    /// Records that a command which the run needs has failed, so that no node starts.
    pub fn report_preparation_error(&mut self, PreparationError { text, quote }: PreparationError) {
        self.violations.add_sentence(NodeId(0), Time::ZERO, ViolationKind::SetupFailed, text);
        self.incidents.quotes.extend(quote.filter(|quote| !quote.lines.is_empty()));
    }

    /// Adds the evidence of the violations.
    /// One that has stopped the run or its check of recovery knows its node and its place, so its evidence
    /// replaces that of the simulator.
    pub(super) fn add_evidence_to(&self, summary: &mut Summary) {
        for (problem, evidence) in [self.violations.evidence(), self.recovery_violations.evidence()].concat()
        {
            summary.set_evidence(problem, evidence);
        }
    }

    /// Makes the node that a failed command last talked to the offending one.
    /// A command may ignore the node that it was given.
    pub(super) fn blame_command_peers(&self, summary: &mut Summary) {
        for problem in summary.problems.clone() {
            let Some(evidence) = summary.evidence_of(&problem) else { continue };
            let peer = evidence.offending_operation().and_then(|run| self.command_peers.get(&run.client));
            if let Some(peer) = peer {
                let mut evidence = evidence.clone();
                evidence.nodes = vec![*peer];
                summary.set_evidence(problem, evidence);
            }
        }
    }

    /// Returns the first violation that fails the run.
    pub fn first_violation(&self) -> Option<Problem> {
        self.violations.problems().into_iter().next()
    }
}
