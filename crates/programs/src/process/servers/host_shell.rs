//! A shell that no simulator runs: for a check on a host of its own, and for the commands that prepare a run.

use rumormill_linux::{Disks, Incarnation, SharedHost};
use rumormill_node::id::NodeId;
use rumormill_node::time::Span;

use super::client_processes::SYNC_TIME;
use super::tasks::{TaskEnd, TaskOutput};
use crate::process::Body;
use crate::process::virtual_time::node_clock::ClockReading;
use crate::process::virtual_time::stepped_process::StepInput;
use crate::process::virtual_time::traced::{TracedPool, TracedProcess};
use crate::process::virtual_time::{StartError, UnsupportedProgram};

/// The host of checks, and of the command that prints requests. No client has so high a number.
pub(super) const SPARE_HOST: NodeId = NodeId(0xFFFE);

pub(super) struct HostShell {
    traced: TracedProcess,
    host: NodeId,
    disks: Disks,
    pub(super) output: TaskOutput,
}

/// What a shell has done with one input.
pub(super) struct ShellStep {
    pub(super) packets: Vec<(NodeId, Body)>,
    pub(super) wake_up: Option<Span>,
    pub(super) ended_task: Option<TaskEnd>,
}

impl HostShell {
    pub(super) fn start(
        pool: &TracedPool,
        incarnation: Incarnation,
        disks: &Disks,
        machine: SharedHost,
        clocks: ClockReading,
    ) -> Result<HostShell, StartError> {
        let mut traced = TracedProcess::spawn(&pool.invocation, incarnation, Some(disks))?;
        traced.join_run(machine, clocks);
        traced.allow_long_steps();
        traced.boot(clocks)?;
        Ok(HostShell { traced, host: incarnation.node, disks: disks.clone(), output: TaskOutput::default() })
    }

    /// Gives the shell an input. An error has words that follow the name of its command.
    pub(super) fn step(&mut self, clocks: ClockReading, input: StepInput<'_>) -> Result<ShellStep, String> {
        let output =
            self.traced.step(clocks, input).map_err(|failure| self.traced.describe_failure(failure))?;
        let has_synced = self.disks.take_new_syncs(self.host) > 0;
        self.disks.end_syncs_of(self.host);
        Ok(ShellStep {
            ended_task: output.lines.iter().filter_map(|line| self.output.add(line, |_| false)).last(),
            wake_up: output.wake_up.into_iter().chain(has_synced.then_some(SYNC_TIME)).min(),
            packets: output.packets,
        })
    }
}

/// Says why a shell has not started, in words that follow the name of its command.
pub(super) fn describe_start_error(error: StartError) -> String {
    UnsupportedProgram::from(error).to_string()
}
