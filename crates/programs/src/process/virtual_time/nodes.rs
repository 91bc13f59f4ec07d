//! The two choices that a run of programs makes, each as a trait: what its nodes speak ([`Nodes`]), and how
//! their processes are stepped ([`Machines`]). The modules `servers` and `traced` are reached only through
//! them, so other platforms can leave both out.

use std::hash::{Hash, Hasher};
use std::sync::{Arc, Mutex, MutexGuard};
use std::{fmt, io};

use rumormill_engine::sim::fault::Fault;
use rumormill_engine::sim::{Observer, TraceEvent};
use rumormill_engine::workload::{Entry, Problem, Verdict};
use rumormill_node::id::{Members, NodeId};
use rumormill_node::node::InputOf;
use rumormill_node::node::client_hosts::ClientHosts;
use rumormill_node::node::program_disks::ProgramDisks;
use rumormill_node::time::Time;
use rumormill_search::Summary;
use rumormill_search::judging::recovery::Recovery;
use rumormill_search::judging::summary::hang::Hang;
use rumormill_search::judging::summary::programs::{ProcessEnd, ProgramIncidents};
use rumormill_search::judging::warnings::WarningKind;
use serde::{Deserialize, Serialize};

use super::StartError;
use super::checks::Examine;
use super::run_state::RunState;
use super::stepped_process::{Process, ProcessFailure, StepInput, StepOutput, StepResult};
use crate::process::external_node::{Body, ExternalNode, NodeContext};
use crate::process::lock;

/// Texts for the report, each with the kind by which it groups them.
pub(crate) type Warnings = Vec<(String, WarningKind)>;

/// All nodes of a run: programs that speak JSON (`message_nodes`), or servers with their clients (`servers`).
pub trait Nodes: Send {
    fn parts(&mut self) -> (&mut RunState, &mut dyn Machines);

    fn run(&mut self) -> &mut RunState {
        self.parts().0
    }

    fn machines(&mut self) -> &mut dyn Machines {
        self.parts().1
    }

    /// Starts the node of the context.
    fn start(&mut self, ctx: &mut NodeContext<'_>);

    fn handle(&mut self, input: InputOf<ExternalNode>, ctx: &mut NodeContext<'_>);

    /// Ends the run.
    /// Records the violations that only its end shows, and ends the processes that no node owns.
    fn finish(&mut self);

    /// Is called when a node with simulated sockets is killed or crashes.
    fn begin_outage(&mut self, _: &mut NodeContext<'_>) {}

    /// Returns the bytes of the messages that a node has sent, but the simulator does not carry.
    fn count_held_bytes(&self, _: NodeId) -> usize {
        0
    }

    /// Returns the problem that ends the run early, because the rest would show only its consequences.
    fn find_reason_to_stop(&mut self, _now: Time) -> Option<Problem> {
        None
    }

    /// Adds a fault that was not planned, and begins now.
    fn note_fault(&mut self, fault: &Fault);

    /// Returns the members that a workload may ask and judge, if only some of them serve it.
    fn list_served_members(&self) -> Option<Members> {
        None
    }

    /// Returns the indices of the `listed` faults that the simulator leaves to the nodes, and that have had
    /// no effect.
    fn list_untouched_faults(&self, _listed: &[Fault]) -> Vec<usize> {
        Vec::new()
    }

    /// Returns the warnings about client programs, with their kinds.
    fn explain_clients(&mut self, _history: &[Entry<Body, Body>], _ended: Time) -> Warnings {
        Vec::new()
    }
}

/// The processes of all nodes of a run: in lockstep (`lockstep`), or traced (`traced`).
/// A method with a context concerns its node.
///
/// The provided methods suit machines without simulated sockets and disks, of which nothing is known but
/// their output.
pub trait Machines: Send {
    /// Gives the node a new process, which waits for its first input.
    fn start(&mut self, run: &mut RunState, ctx: &NodeContext<'_>) -> Result<(), StartError>;

    /// Returns the process of a node, unless it has failed or the node is down.
    fn process(&mut self, node: NodeId) -> Option<&mut Process>;

    /// Sets the node's clocks, delivers the input, and returns the output once the program has handled it.
    /// Without a process, only the sockets that the last one has left react.
    fn step(&mut self, run: &mut RunState, input: StepInput<'_>, ctx: &mut NodeContext<'_>) -> StepResult;

    /// Describes the step in which a node's process has just failed, in words that follow the program's name.
    fn describe_failure(&mut self, node: NodeId, failure: ProcessFailure) -> String {
        self.process(node).map_or_default(|process| process.describe_failure(failure))
    }

    /// Ends the process of a node, if it has one, and closes its sockets. Their next step tells the peers.
    fn kill(&mut self, node: NodeId);

    /// Ends the process of a node that goes down, or keeps it for another node.
    fn release(&mut self, node: NodeId);

    /// Ends the process of a node and its sockets. The peers are not told.
    fn crash(&mut self, _: NodeId) {}

    /// Lets stalls hit the threads of the node's process.
    /// No node has to expect a message while it still handles `init`.
    fn allow_stalls(&mut self, _: NodeId) {}

    /// See [`Nodes::note_fault`].
    fn note_fault(&mut self, _: &Fault) {}

    /// Returns the indices of the `listed` faults that the simulator leaves to the machines, and that have
    /// had no effect.
    fn list_untouched_faults(&self, _listed: &[Fault]) -> Vec<usize> {
        Vec::new()
    }

    /// Returns whether each line must carry the time and a seed.
    fn is_lockstep(&self) -> bool {
        false
    }

    /// Returns whether a fault has made a sync of the node fail.
    fn has_failed_disk(&self, _: NodeId) -> bool {
        false
    }

    /// Returns the fault that excuses this end of a process.
    fn find_excuse(&self, _: NodeId, _: ProcessEnd) -> Option<Excuse> {
        None
    }

    /// Returns whether the failure of a step is the program's.
    /// If the system could not spawn it, records that.
    fn is_to_blame(&mut self, run: &mut RunState, failure: ProcessFailure, ctx: &NodeContext<'_>) -> bool {
        // To exit is the right response to a failed sync. The node restarts at the end of the fault.
        let is_excused = failure == ProcessFailure::Ended && self.has_failed_disk(ctx.me());
        let Some(process) = self.process(ctx.me()) else { return false };
        if let Some(error) = process.spawn_error() {
            run.report_spawn_failure(error, ctx);
            return false;
        }

        if is_excused {
            process.stderr_log.flush();
        }
        !is_excused
    }

    /// Returns the system's error if it could not store the disks.
    fn take_error(&mut self) -> Option<io::Error> {
        None
    }

    /// Returns the reasons why a run with this verdict may not repeat.
    fn list_caveats(&mut self, _: Verdict) -> Warnings {
        Vec::new()
    }

    /// Runs the command of `--exec` with only the files of its node, unless it has begun.
    fn inspect_alone(&self, _: &mut RunState, _now: Time) {}

    /// Returns the node that has stopped answering the requests of this history, with what its threads wait
    /// for.
    fn find_hang(&self, _: &RunState, _history: &[Entry<Body, Body>], _now: Time) -> Option<Hang> {
        None
    }

    /// Names the children of nodes whose end may explain a run that does not pass.
    fn explain_exits(&mut self, _: &mut Summary, _: &mut Warnings, _: &mut ProgramIncidents) {}

    /// Adds what else may explain a failure, and keeps its disks if the user asks for that.
    fn explain_failure(&mut self, _: &mut Summary, _seed: u64) {}
}

/// Without a way to run the program, each node fails to start with this error.
impl Machines for StartError {
    fn start(&mut self, run: &mut RunState, ctx: &NodeContext<'_>) -> Result<(), StartError> {
        run.count_start(ctx.me())?;
        Err(match self {
            StartError::NotStarted(error) => StartError::repeating(error),
            StartError::Exited { text, .. } | StartError::Unready(text) => StartError::Unready(text.clone()),
        })
    }

    fn process(&mut self, _: NodeId) -> Option<&mut Process> {
        None
    }

    fn step(&mut self, _: &mut RunState, _: StepInput<'_>, _: &mut NodeContext<'_>) -> StepResult {
        Ok(StepOutput::default())
    }

    fn kill(&mut self, _: NodeId) {}

    fn release(&mut self, _: NodeId) {}
}

/// The nodes of a run, as the simulator sees them. Passed to each node as its configuration.
/// It is empty if the programs run in real time.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct SharedRunState {
    #[serde(skip)]
    pub nodes: Option<Arc<Mutex<dyn Nodes>>>,
    #[serde(skip)]
    pub has_sockets: bool,
    #[serde(skip)]
    pub disks: Option<Arc<dyn ProgramDisks + Send + Sync>>,
    #[serde(skip)]
    pub client_hosts: Option<Arc<dyn ClientHosts<ExternalNode> + Send + Sync>>,
    #[serde(skip)]
    pub examiner: Option<Arc<dyn Examine + Send + Sync>>,
}

/// Problems, warnings and stderr excerpts from the programs of a run.
pub(super) struct ProgramDiagnostics {
    /// Problems that fail the run.
    pub(super) problems: Vec<Problem>,
    pub(super) warnings: Vec<String>,
    pub(super) incidents: ProgramIncidents,
    /// The system's error if there were too few processes, files or memory.
    pub(super) shortage: Option<io::Error>,
}

impl SharedRunState {
    /// Returns the state for nodes without sockets, disks and client programs.
    pub fn new(nodes: Arc<Mutex<dyn Nodes>>) -> SharedRunState {
        SharedRunState { nodes: Some(nodes), ..SharedRunState::default() }
    }

    /// Locks the nodes. The lock is never contended, because one thread drives the run.
    pub fn lock(&self) -> MutexGuard<'_, dyn Nodes + 'static> {
        lock(self.nodes.as_ref().expect("this state is set whenever programs run in virtual time"))
    }

    /// See [`Machines::find_hang`].
    pub(super) fn find_hang(&self, history: &[Entry<Body, Body>], now: Time) -> Option<Hang> {
        let mut nodes = self.lock();
        let (run, machines) = nodes.parts();
        machines.find_hang(run, history, now)
    }

    /// Returns the first violation that fails the run.
    pub(super) fn first_violation(&self) -> Option<Problem> {
        self.lock().run().first_violation()
    }

    /// Runs the check of recovery, unless a program has failed before. Violations during the check are not
    /// the run's: Maelstrom makes no such check. The first of them must stop it, and a late response is none.
    pub(super) fn check_recovery(&self, check: impl FnOnce() -> Recovery) -> Recovery {
        if self.first_violation().is_some() {
            return Recovery::default();
        }
        self.lock().run().client_timeout = None;
        let of_run = std::mem::take(&mut self.lock().run().violations);
        let recovery = check();

        let of_check = std::mem::replace(&mut self.lock().run().violations, of_run);
        self.lock().run().recovery_violations = of_check;
        recovery
    }

    /// Unpins the CPU, ends the log and the clients, and returns what has gone wrong during the run.
    pub(super) fn finish(&self) -> ProgramDiagnostics {
        let mut nodes = self.lock();
        nodes.run().processor = None;
        nodes.run().log_sink = None;
        nodes.finish();
        let disk_error = nodes.machines().take_error();
        let run = nodes.run();
        ProgramDiagnostics {
            problems: run.violations.problems(),
            warnings: run.violations.warnings(),
            incidents: std::mem::take(&mut run.incidents),
            shortage: run.shortage.take().or(disk_error),
        }
    }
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

/// Tells the nodes of a run about its reactive faults, as they know the planned ones.
pub(super) struct FaultFeed<'a> {
    pub(super) state: &'a SharedRunState,
    pub(super) planned_count: usize,
}

impl Observer for FaultFeed<'_> {
    fn wants_logs(&self) -> bool {
        false
    }

    fn see(&mut self, _: Time, event: &TraceEvent<'_>) {
        if let TraceEvent::FaultBegins(index, fault) = *event
            && index >= self.planned_count
        {
            let mut nodes = self.state.lock();
            nodes.note_fault(fault);
            nodes.machines().note_fault(fault);
        }
    }
}

/// A fault that a program has met, and to which an exit is a right response.
#[derive(Clone, Copy)]
pub struct Excuse {
    pub cause: ExitCause,
    pub fault_end: Time,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ExitCause {
    FullDisk,
    LostChild,
    FailedLookup,
}

impl ExitCause {
    pub fn describe(self) -> &'static str {
        match self {
            ExitCause::FullDisk => "a full disk",
            ExitCause::LostChild => "the loss of a child",
            ExitCause::FailedLookup => "a failed look-up during its start",
        }
    }
}
