//! Runs real processes as the nodes of a cluster, in real time, like Maelstrom without the JVM.
//!
//! The runner starts one program for each node and routes the messages through the simulator's network model.
//! It also uses the simulator's clients, faults and judges. Partitions, cuts and link faults act on the
//! network. Pauses and suspensions stop the process (SIGSTOP, SIGCONT). Kills, crashes and wipes kill the
//! process (SIGKILL) and start a new one. The runner cannot see a node's disk: after a crash the disk counts
//! as lost, after a kill as kept. Clock skew is not supported.
//!
//! One thread runs the cluster. Each pipe has a thread of its own, so a process that does not read or write
//! blocks nothing else. All nodes end with the run, even if the run fails. [`Guard`](super::Guard) decides
//! what happens to the processes that the nodes have started.
//!
//! # Why this is not a mode of the simulator
//!
//! The simulator knows the effects of a handler before it takes the next event, whereas a process answers at
//! any time. Each of these differences would need a second mode there, some on the path of every message:
//!
//! - Nodes use the network before time 0, until all have answered `init` and `topology`.
//! - A delivery fails if stdin is full or the process has exited.
//! - The sender of a message may be a client or a service, to which no fault of a link applies.
//! - Pipes have real delays, and no message may arrive early.
//! - After a kill, queued inputs wait for the answer to `init`.
//! - A busy process runs for a millisecond at a time, and not for one input.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use rumormill_engine::node::service::Services;
use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::backlog::Backlogs;
use rumormill_engine::sim::client::Clients;
use rumormill_engine::sim::deliverer::Deliverers;
use rumormill_engine::sim::fault::{Fault, FaultTransition, schedule_transitions};
use rumormill_engine::sim::network::Network;
use rumormill_engine::sim::{Counters, Observer, Setup, TraceEvent, WhenBusy};
use rumormill_engine::watch::log_sink::LogSink;
use rumormill_engine::workload::{Entry, Problem};
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::{Members, NodeId};
use rumormill_node::rng::{Key, Stream};
use rumormill_node::time::{Span, Time};
use rumormill_search::judging::recovery::{HeldEvents, Recovery};
use rumormill_search::judging::summary::programs::{
    ProgramError, ProgramFailure, ProgramIncidents, set_ignored_output,
};
use rustix::process::Signal;

use super::erased_workload::EngineEvidence;
use super::failures::LastInput;
use super::open_requests::OpenRequests;
use super::process_tree::CpuUsage;
use super::startup::{StartupStage, topology_fields};
use super::violations::ViolationLog;
use super::{Body, ErasedWorkload, ExternalNode, Program, read_clock};
use crate::recording::Observations;

mod child;
mod client_requests;
mod faults;
mod host;
mod observer;
mod rate_limit;
mod recovery;
mod routing;
mod services;
mod startup;

use child::{NodeOutput, RealTimeProcess};
use observer::RealTimeObserver;
use routing::{InFlight, NodeInput};

/// Capacity of the channel from the stdout readers to the runner.
/// When it is full, processes block on writes to stdout.
///
/// The capacity exceeds the limit of lines per second.
/// Otherwise a flooding process could block before it reaches that limit.
const MAX_UNREAD_OUTPUTS: usize = rate_limit::MAX_LINES_PER_SECOND as usize + 5_000;
/// Maximum time for which the runner handles process outputs before it checks for due events.
const MAX_OUTPUT_HANDLING_TIME: Duration = Duration::from_millis(2);
/// Maximum time between two checks for an interrupt and for the end of the run.
const MAX_SLEEP: Span = Span::from_millis(20);

/// Observations of a run in real time, from which a judge makes its verdict.
#[derive(Clone, Debug)]
pub struct Observed {
    /// Operations of the clients, with their outcomes.
    pub history: Vec<Entry<Body, Body>>,
    /// Counts of messages, requests and faults.
    pub counters: Counters,
    /// Time at which the run ended.
    pub ended: Time,
    /// Nodes of the cluster.
    pub members: Members,
    /// Faults of the run.
    pub faults: Vec<Fault>,
    /// Number of messages that each fault dropped on cut links, indexed like `faults`.
    pub cut_by: Vec<u64>,
    /// Nodes that lost their disks, each with the time of the loss.
    pub wipes: Vec<(NodeId, Time)>,
    /// The values that each node knew, with the time at which it learned them.
    /// Inferred from messages and from responses to reads.
    pub observations: Observations,
    /// Nodes that were killed but kept their files, each with the time of the kill.
    pub crashes: Vec<(NodeId, Time)>,
}

/// Result of a run in real time.
#[derive(Debug)]
pub struct RealTimeResult {
    /// Observations for the judge.
    pub seen: Observed,
    /// Violations of the process protocol that fail the run.
    pub problems: Vec<Problem>,
    /// Violations of the process protocol that Maelstrom tolerates, one sentence each.
    pub warnings: Vec<String>,
    /// Last lines on stderr of each node that ended during the run.
    pub last_words: Vec<String>,
    /// Explanation why this machine was too busy for a reliable verdict. `None` if it was not too busy.
    pub too_busy: Option<String>,
    /// Whether the run was interrupted before its end.
    pub interrupted: bool,
}

/// Runs a program as the nodes of a cluster.
///
/// The run ends when its time has passed and all operations are complete, or when `interrupt` is set.
/// `judge` defines the valid responses. `observer` receives every event.
///
/// # Errors
/// If a process cannot be started.
pub fn run<'a>(
    setup: Setup<ExternalNode>,
    judge: &'a dyn ErasedWorkload,
    program: &'a Program,
    interrupt: &AtomicBool,
    observer: Option<&'a mut dyn Observer>,
) -> io::Result<RealTimeResult> {
    let log_sink = program.log_settings().open(&setup.members);
    run_in_full(setup, None, judge, program, log_sink, interrupt, observer).map(|run| run.result)
}

/// All that is known about a run in real time.
pub struct FullRun {
    pub result: RealTimeResult,
    /// The failures and errors of the processes.
    pub incidents: ProgramIncidents,
    pub evidence: EngineEvidence,
    pub recovery: Recovery,
    /// The events of the check of recovery.
    pub held: HeldEvents,
}

/// Returns a runner whose nodes have not started.
fn build_runner<'a>(
    setup: Setup<ExternalNode>,
    judge: &'a dyn ErasedWorkload,
    program: &'a Program,
    log_sink: Option<Arc<dyn LogSink>>,
    observer: Option<&'a mut dyn Observer>,
) -> Runner<'a> {
    let (output_sender, output_receiver) = sync_channel(MAX_UNREAD_OUTPUTS);
    let node_count = setup.members.id_count();

    // In real time the set of clients is fixed: an operation of a busy client goes to the next idle client,
    // not to a new one.
    let when_busy = match setup.when_busy {
        WhenBusy::StandIn => WhenBusy::NextFree,
        policy => policy,
    };

    Runner {
        judge,
        topology: topology_fields(&setup.members, setup.topology, setup.neighbours.as_deref()),
        network: Network::new(&setup.network, setup.profile, &setup.members, setup.seed, setup.reseed),
        deliverers: Deliverers::for_profile(setup.profile, node_count),
        // With n nodes, the first 2n client ids are reserved for the clients that send `init` and `topology`.
        clients: Clients::new(setup.operations, setup.workers, when_busy, setup.seed)
            .with_sessions((setup.memory)(), setup.workers)
            .numbered_from(2 * setup.members.present_count(), setup.members.iter().collect())
            .in_closed_loop(setup.load_start..setup.storm_end),
        fault_transitions: schedule_transitions(&setup.faults, setup.storm_end),
        drops_by_fault: vec![0; setup.faults.len()],
        faults: setup.faults,
        end: setup.end,
        timeout: setup.timeout,
        is_checking: false,
        hosts: (0..node_count).map(|_| NodeHost::default()).collect(),
        log_sink,
        members: setup.members,
        program,
        output_sender,
        output_receiver,
        seed: setup.seed,
        startup_started_at: read_clock(),
        run_started_at: Arc::default(),
        queue: BinaryHeap::new(),
        last_sequence_number: 0,
        in_flight: IndexMap::default(),
        last_slot: 0,
        next_line_id: 0,
        counters: Counters::default(),
        open_requests: OpenRequests::default(),
        services: Services::default(),
        service_rng: Key::new(setup.seed, "services").stream(),
        incidents: ProgramIncidents::default(),
        violations: ViolationLog::default(),
        wipes: Vec::new(),
        crashes: Vec::new(),
        backlogs: Backlogs::default(),
        observer: RealTimeObserver::new(observer),
    }
}

/// Like [`run`], but logs to `log_sink`.
/// With the scenario of the setup, it also checks that the nodes have recovered.
pub fn run_in_full<'a>(
    setup: Setup<ExternalNode>,
    scenario: Option<&Scenario>,
    judge: &'a dyn ErasedWorkload,
    program: &'a Program,
    log_sink: Option<Arc<dyn LogSink>>,
    interrupt: &AtomicBool,
    observer: Option<&'a mut dyn Observer>,
) -> io::Result<FullRun> {
    let storm_end = setup.storm_end;
    let mut runner = build_runner(setup, judge, program, log_sink, observer);
    runner.start_nodes(interrupt)?;
    // If no node has started, the run fails with the problems reported so far.
    // Clients' requests would add no information.
    if runner.hosts.iter().any(|host| host.stage == StartupStage::Ready) {
        runner.run_event_loop(interrupt)?;
    }

    let (seen, too_busy) = runner.end_run();
    let operation_indices = runner.clients.operation_indices();
    let untouched_faults = runner.network.unused_link_faults(&runner.faults);
    let recovery = match scenario.filter(|_| runner.violations.problems().is_empty()) {
        Some(scenario) => runner.check_recovery(scenario, storm_end, interrupt)?,
        None => Recovery::default(),
    };

    // The last log lines of the check arrive only when the processes end.
    runner.kill_nodes(seen.ended);
    let held = runner.observer.held.take().unwrap_or_default();
    let Runner { violations, mut incidents, .. } = runner;
    set_ignored_output(&mut incidents, violations.find_ignored_output());
    let result = RealTimeResult {
        seen,
        problems: violations.problems(),
        warnings: violations.warnings(),
        last_words: incidents.failures.iter().filter_map(ProgramFailure::excerpt).collect(),
        too_busy,
        interrupted: interrupt.load(Ordering::Relaxed),
    };

    let evidence = EngineEvidence {
        operation_indices,
        problems: violations.evidence(),
        untouched_faults,
        warning_kinds: violations.warning_kinds(),
    };

    Ok(FullRun { result, incidents, evidence, recovery, held })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum RunnerEvent {
    /// The message or request in this slot of `in_flight` arrives.
    Arrive(u32),
    /// A delivery to this node ends, so the next can begin.
    /// Maelstrom delivers one message at a time to each node.
    FinishDelivery(NodeId),
    /// The operation with this index begins.
    Invoke(usize),
    /// The request of the operation with this index times out.
    Expire(usize),
}

/// A node's process and the state that the runner keeps about it.
#[derive(Debug, Default)]
struct NodeHost {
    process: Option<RealTimeProcess>,
    incarnation: u32,
    /// Number of active faults that keep the node down.
    down_faults: u32,
    /// Number of active faults that keep the node paused.
    pause_faults: u32,
    /// When the runner first found the process's stdin closed.
    stdin_closed_at: Option<Instant>,
    /// When the process was last resumed after a pause.
    resumed_at: Time,
    stage: StartupStage,
    /// The text that the process has printed after its last newline: the start of an incomplete line.
    partial_line: Option<Vec<u8>>,
    cpu_samples: Vec<(Time, CpuUsage)>,
    /// When the process closed its stdout. The process usually exits soon after.
    stdout_closed_at: Option<Instant>,
    last_input: LastInput,
}

/// The state of a run: processes, network, clients, faults and services.
struct Runner<'a> {
    judge: &'a dyn ErasedWorkload,
    members: Members,
    /// The JSON fields of the `topology` request that nodes get during startup.
    topology: String,
    program: &'a Program,
    hosts: Vec<NodeHost>,
    output_sender: SyncSender<NodeOutput>,
    output_receiver: Receiver<NodeOutput>,
    seed: u64,
    /// When the nodes began to start.
    startup_started_at: Instant,
    /// When the run began. Unset while the nodes start. The threads that read stderr share it.
    run_started_at: Arc<OnceLock<Instant>>,
    network: Network,
    deliverers: Option<Deliverers>,
    clients: Clients<Body, Body>,
    faults: Vec<Fault>,
    /// Number of messages that each fault has dropped.
    drops_by_fault: Vec<u64>,
    /// The remaining starts and ends of faults. The earliest is last, so that it can be popped.
    fault_transitions: Vec<FaultTransition>,
    end: Time,
    timeout: Span,
    /// Whether the check of recovery has begun. A late response is no violation then.
    is_checking: bool,
    /// Min-heap of `(time, sequence number, event)`.
    /// Times count from `startup_started_at`, because the run's clock stays at 0 during startup.
    queue: BinaryHeap<Reverse<(Time, u64, RunnerEvent)>>,
    last_sequence_number: u64,
    /// Messages and requests in flight, by slot: the number that identifies them in `queue` and `deliverers`.
    in_flight: IndexMap<u32, InFlight>,
    last_slot: u32,
    services: Services,
    service_rng: Stream,
    /// The `id` of the next message to a node.
    next_line_id: u64,
    counters: Counters,
    open_requests: OpenRequests,
    incidents: ProgramIncidents,
    violations: ViolationLog,
    wipes: Vec<(NodeId, Time)>,
    crashes: Vec<(NodeId, Time)>,
    backlogs: Backlogs<NodeInput>,
    observer: RealTimeObserver<'a>,
    log_sink: Option<Arc<dyn LogSink>>,
}

/// Returns the real time since a run began, or 0 if it has not.
fn time_since(run_started_at: &OnceLock<Instant>) -> Time {
    let elapsed = run_started_at.get().map_or(0, |start| (read_clock() - *start).as_nanos());
    Time::from_nanos(u64::try_from(elapsed).unwrap_or(u64::MAX))
}

impl Runner<'_> {
    /// Returns the real time since the run began, or 0 during startup.
    fn now(&self) -> Time {
        time_since(&self.run_started_at)
    }

    fn record(&mut self, event: TraceEvent<'_>) {
        self.observer.see(self.now(), &event);
    }

    /// Queues an event.
    /// `time` counts from the start of the run, whereas times in the queue count from the start of the nodes.
    fn schedule(&mut self, time: Time, event: RunnerEvent) {
        self.last_sequence_number += 1;
        let time = time + self.startup_duration();
        self.queue.push(Reverse((time, self.last_sequence_number, event)));
    }

    fn handle_due_events(&mut self, now: Time) {
        let time_since_startup = now + self.startup_duration();
        while let Some(&Reverse((time, _, event))) = self.queue.peek()
            && time <= time_since_startup
        {
            self.queue.pop();
            match event {
                RunnerEvent::Arrive(slot) => self.deliver_unless_cut(slot),
                RunnerEvent::FinishDelivery(node) => self.finish_delivery(node),
                RunnerEvent::Invoke(operation) => self.invoke(operation),
                RunnerEvent::Expire(operation) => self.time_out_operation(operation),
            }
        }
    }

    /// Runs until the end of the run.
    /// Each iteration handles the due events, and then waits for process outputs until the next event.
    fn run_event_loop(&mut self, interrupt: &AtomicBool) -> io::Result<()> {
        while !interrupt.load(Ordering::Relaxed) {
            let now = self.now();
            if now > self.end && !self.clients.has_unfinished() {
                break;
            }

            self.apply_fault_transitions(now)?;
            self.handle_due_events(now);
            self.invoke_due_operations();
            let next_fault = self.fault_transitions.last().map_or(Time::MAX, |transition| transition.at);
            let next_event = self.queue.peek().map_or(Time::MAX, |Reverse((time, _, _))| *time);
            let now = self.now();
            let until_event = next_event - (now + self.startup_duration());
            let until_fault_or_request = next_fault.min(self.clients.next_due()) - now;
            let timeout = until_event.min(until_fault_or_request).min(MAX_SLEEP);
            self.poll_outputs(Duration::from_nanos(timeout.as_nanos()))?;
        }
        Ok(())
    }

    /// Handles queued process outputs. If the queue is empty, waits at most `timeout` for an output.
    fn poll_outputs(&mut self, timeout: Duration) -> io::Result<()> {
        if self.hosts.iter().any(|host| host.stdout_closed_at.is_some()) {
            self.reap_closed_processes();
        }

        // The only possible error is a timeout: the runner keeps a sender, so the channel stays open.
        let output = self.output_receiver.recv_timeout(timeout);
        self.observer.report_logs(self.now());
        let Ok(output) = output else { return Ok(()) };
        self.handle_output(output)?;

        // Handle the other queued outputs, too.
        // Stop after a short time, because a scheduled event may be due.
        let started_at = read_clock();
        while started_at.elapsed() < MAX_OUTPUT_HANDLING_TIME {
            let Ok(output) = self.output_receiver.try_recv() else { break };
            self.handle_output(output)?;
        }
        Ok(())
    }

    /// Returns what the judge gets to know about the run, and why the machine was too busy for it, if it was.
    fn end_run(&mut self) -> (Observed, Option<String>) {
        let now = self.now();
        self.report_undelivered_messages(now);
        while self.hosts.iter().any(|host| host.stdout_closed_at.is_some()) {
            self.reap_closed_processes();
            std::thread::sleep(Duration::from_millis(1));
        }

        self.wait_for_newlines();
        self.observer.report_logs(now);
        let Clients { late, late_reads, stand_ins, .. } = self.clients;
        let observed = Observed {
            history: self.clients.history().to_vec(),
            counters: Counters { late, late_reads, stand_ins, pace: self.clients.pace(), ..self.counters },
            ended: now,
            members: self.members.clone(),
            cut_by: self.drops_by_fault.clone(),
            faults: self.faults.clone(),
            wipes: self.wipes.clone(),
            observations: Observations::default(),
            crashes: self.crashes.clone(),
        };

        (observed, self.overload_warning(now))
    }

    /// Kills all nodes, and keeps the errors that they have written.
    fn kill_nodes(&mut self, ended: Time) {
        // Signal all processes before the hosts are dropped: dropping a host waits for the exit of its
        // process.
        for node in self.members.iter() {
            self.signal(node, Signal::KILL);
        }

        for (node, host) in (0..).map(NodeId).zip(std::mem::take(&mut self.hosts)) {
            if let Some(stderr) = host.process.and_then(RealTimeProcess::kill_and_take_error) {
                self.incidents.add_error(ProgramError { node, at: None, stderr });
            }
        }

        self.observer.report_logs(ended);
    }
}
