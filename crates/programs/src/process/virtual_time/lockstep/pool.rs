//! The processes of a program that speaks the lockstep protocol: those that are idle, and those of the nodes
//! of a run.

use std::io;
use std::sync::Mutex;

use rumormill_engine::scenario::Scenario;
use rumormill_engine::sim::Setup;
use rumormill_node::base::hash::IndexMap;
use rumormill_node::id::{Members, NodeId};

use super::Lockstep;
use crate::cancellation::has_cancelled;
use crate::process::external_node::{ExternalNode, NodeContext};
use crate::process::line::shorten_line;
use crate::process::lock;
use crate::process::system::System;
use crate::process::violations::ViolationKind;
use crate::process::virtual_time::message_nodes::MessageNodes;
use crate::process::virtual_time::nodes::Machines;
use crate::process::virtual_time::processor::pin_thread;
use crate::process::virtual_time::run_state::RunState;
use crate::process::virtual_time::stepped_process::{Process, StepInput, StepOutput, StepResult};
use crate::process::virtual_time::worker::Worker;
use crate::process::virtual_time::{BegunRun, Launcher, SpawnMode, StartError};

#[derive(Debug)]
pub(crate) struct LockstepPool {
    /// Processes that can serve as any node.
    idle: Mutex<Vec<Lockstep>>,
    /// The thread that spawns processes.
    spawner: Worker<(), io::Result<Lockstep>>,
    /// Whether a later `init` drops all state, so that a process can be reused.
    can_reset: bool,
    /// What the program writes to stderr before its first input.
    /// A reused process repeats it, so that it logs like a new one.
    startup_stderr: Vec<u8>,
}

impl LockstepPool {
    /// Offers the lockstep protocol to a process of the program. Returns `None` if it declines.
    pub(crate) fn offer(system: &System, members: &Members) -> Result<Option<LockstepPool>, StartError> {
        let system = system.clone();
        let spawner = Worker::start(move |()| Lockstep::start(&system)).map_err(StartError::NotStarted)?;
        let mut pool =
            LockstepPool { idle: Mutex::default(), spawner, can_reset: false, startup_stderr: Vec::new() };
        let mut probe = pool.spawn().map_err(StartError::NotStarted)?;
        let Some(can_reset) = probe.offer_lockstep(members)? else { return Ok(None) };
        pool.can_reset = can_reset;

        if can_reset && let Some(text) = probe.find_startup_stderr(members) {
            pool.startup_stderr = text;
            pool.release(probe);
        }
        Ok(Some(pool))
    }

    fn spawn(&self) -> io::Result<Lockstep> {
        let result = self.spawner.call(());
        result.unwrap_or_else(|| Err(io::Error::other("the thread that starts processes has ended")))
    }

    /// Keeps a process for reuse if it can reset its state. Otherwise kills the process.
    fn release(&self, mut lockstep: Lockstep) {
        // Read the remaining output first, so that stderr goes to the log of the node that last used this
        // process.
        if self.can_reset && lockstep.process.read_output().is_ok() {
            lockstep.process.stderr_log.reset();
            lockstep.process.stderr_log.add(&self.startup_stderr);
            lock(&self.idle).push(lockstep);
        }
    }
}

impl Launcher for LockstepPool {
    fn begin_run(&'static self, run: RunState, setup: Setup<ExternalNode>, _: &Scenario) -> BegunRun {
        // The processes start up in parallel, because some programs start slowly.
        while run.spawn_mode != SpawnMode::None
            && lock(&self.idle).len() < setup.members.iter().count()
            && let Ok(process) = self.spawn()
        {
            lock(&self.idle).push(process);
        }
        let machines = Box::new(LockstepMachines { pool: self, processes: IndexMap::default() });
        (Setup { config: MessageNodes::share(run, machines, &setup), ..setup }, None)
    }

    fn is_lockstep(&self) -> bool {
        true
    }
}

struct LockstepMachines {
    pool: &'static LockstepPool,
    processes: IndexMap<NodeId, Lockstep>,
}

impl Machines for LockstepMachines {
    fn start(&mut self, run: &mut RunState, ctx: &NodeContext<'_>) -> Result<(), StartError> {
        run.count_start(ctx.me())?;
        let idle = lock(&self.pool.idle).pop();
        let mut lockstep = idle.map_or_else(|| self.pool.spawn(), Ok).map_err(StartError::NotStarted)?;
        lockstep.process.stderr_log.assign_to(run.stderr_destination(ctx));
        self.processes.insert(ctx.me(), lockstep);
        Ok(())
    }

    fn process(&mut self, node: NodeId) -> Option<&mut Process> {
        Some(&mut self.processes.get_mut(&node)?.process)
    }

    fn step(&mut self, run: &mut RunState, input: StepInput<'_>, ctx: &mut NodeContext<'_>) -> StepResult {
        let (Some(lockstep), StepInput::Line(line)) = (self.processes.get_mut(&ctx.me()), input) else {
            return Ok(StepOutput::default());
        };

        // The main thread alone determines the output, so other threads are not pinned.
        if let Some(processor) = run.begin_step(&mut lockstep.process, input, ctx)
            && let Some(pid) = lockstep.process.handle.pid()
        {
            pin_thread(pid, processor);
        }

        let stray_output = lockstep.take_stray_output()?;
        let output = lockstep.step(line)?;
        if let Some(stray_output) = stray_output {
            let text = format!(
                "printed output while it had no input to handle: {}; use the library's timers instead of your own threads",
                shorten_line(&stray_output)
            );
            run.report_violation(ViolationKind::PrintsBetweenSteps, text, ctx);
        }
        Ok(output)
    }

    fn kill(&mut self, node: NodeId) {
        self.processes.swap_remove(&node);
    }

    fn release(&mut self, node: NodeId) {
        // After a panic or a cancellation, the process may be in the middle of a line, so it cannot be used
        // again.
        if let Some(lockstep) = self.processes.swap_remove(&node)
            && !std::thread::panicking()
            && !has_cancelled()
            && !crate::cancellation::is_past_deadline()
        {
            self.pool.release(lockstep);
        }
    }

    fn is_lockstep(&self) -> bool {
        true
    }
}
