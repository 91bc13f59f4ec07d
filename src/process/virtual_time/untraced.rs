//! Stub of `traced` for systems that cannot trace programs. On these, virtual time needs a program that speaks the lockstep protocol.

use std::convert::Infallible;
use std::net::SocketAddrV4;
use std::process::ExitStatus;

use rumormill_core::internal::{DataLoss, ProgramDisks, SyncOutcome};
use rumormill_linux::{Gap, StallPace};

use super::node_clock::ClockReading;
use super::stepped_process::{Process, ProcessFailure, StepInput, StepOutput};
use super::{DiskOptions, Incarnation, StartError};
use crate::base::id::NodeId;
use crate::base::rng::Stream;
use crate::base::time::{Span, Time};
use crate::process::Program;
use crate::process::external_node::Body;
use crate::process::guard::Launch;

/// Stub of a traced process. The type has no values.
#[derive(Debug)]
pub(in crate::process) struct TracedProcess {
    pub(super) process: Process,
    never: Infallible,
}

/// Stub of the fork server. The type has no values, because no process is forked on such systems.
#[derive(Debug)]
pub(super) struct ForkServer(Infallible);

/// Stub of the sockets that a process has left. There are never any.
#[derive(Debug)]
pub(super) struct OrphanedSockets;

impl OrphanedSockets {
    pub(super) fn none(_: NodeId) -> OrphanedSockets {
        OrphanedSockets
    }

    pub(super) fn step(&mut self, _: Time, _: Option<&str>) -> (Vec<(NodeId, Body)>, Option<Span>) {
        (Vec::new(), None)
    }
}

/// Stub of the machine that the nodes of a run share. Nothing is known about it.
#[derive(Clone, Debug, Default)]
pub(super) struct SharedHost {}

impl SharedHost {
    pub(super) fn describe_change_outside_disk(&self) -> Option<String> {
        None
    }

    pub(super) fn describe_written_file(&self, _: Option<&Disks>) -> Option<String> {
        None
    }
}

/// Stub of the disks of a run. No process gets one.
#[derive(Clone, Debug)]
pub(in crate::process) struct Disks;

impl Disks {
    pub(super) fn new(_: &DiskOptions) -> Disks {
        Disks
    }

    pub(super) fn take_new_syncs(&self, _: NodeId) -> usize {
        0
    }

    pub(super) fn end_syncs_of(&self, _: NodeId) {}

    pub(super) fn has_failed(&self, _: NodeId) -> bool {
        false
    }

    pub(super) fn take_error(&self) -> Option<std::io::Error> {
        None
    }

    pub(super) fn list_warnings(&self) -> [Option<String>; 2] {
        [None, None]
    }

    pub(super) fn describe_losses(&self) -> Option<String> {
        None
    }
}

impl ProgramDisks for Disks {
    fn end_sync(&self, _: NodeId, _: SyncOutcome) {}

    fn last_crash_state(&self, _: NodeId) -> u32 {
        0
    }

    fn take_down(&self, _: NodeId, _: Time, _: DataLoss, _: &mut Stream) -> Option<String> {
        None
    }
}

/// Stub of the disks that a command has kept.
#[derive(Debug, Default)]
pub(super) struct KeptDisks {}

impl KeptDisks {
    pub(super) fn keep(&self, _: &Disks, _: u64, _: String) -> Option<String> {
        None
    }
}

impl ForkServer {
    pub(super) fn start(_: &Program, _: Launch) -> Option<ForkServer> {
        None
    }

    pub(super) fn fork(&self, _: Incarnation) -> Option<TracedProcess> {
        match self.0 {}
    }
}

impl TracedProcess {
    pub(super) fn spawn(_: &Program, _: Launch, _: Incarnation) -> Result<TracedProcess, StartError> {
        Err(StartError::Unready(
            "answers init without \"lockstep\": 1. Only Linux on x86-64 can run such a program in virtual time; use one of the libraries \
             in contrib/nodes, or leave out --virtual to run it in real time"
                .to_owned(),
        ))
    }

    pub(super) fn spawn_on_disk(
        _: &Program,
        _: Launch,
        _: Incarnation,
        _: &Disks,
    ) -> Result<TracedProcess, StartError> {
        Err(StartError::Unready("cannot have a simulated disk: it needs Linux on x86-64".to_owned()))
    }

    pub(super) fn boot(&mut self, _: ClockReading) -> Result<(), StartError> {
        match self.never {}
    }

    pub(super) fn has_started_children(&self) -> bool {
        match self.never {}
    }

    pub(super) fn pids(&self) -> Vec<i32> {
        match self.never {}
    }

    pub(super) fn join_run(&mut self, _: SharedHost, _: ClockReading) {
        match self.never {}
    }

    pub(super) fn run_until_reading(&mut self) -> Result<(), StartError> {
        match self.never {}
    }

    pub(super) fn run_until_waiting(&mut self) -> Result<(), ProcessFailure> {
        match self.never {}
    }

    pub(super) fn first_child_status(&self) -> Option<ExitStatus> {
        match self.never {}
    }

    pub(super) fn listeners(&self) -> Vec<SocketAddrV4> {
        match self.never {}
    }

    pub(super) fn is_reading_stdin(&self) -> bool {
        match self.never {}
    }

    pub(super) fn retry_waits(&mut self) {
        match self.never {}
    }

    pub(super) fn allow_long_steps(&mut self) {
        match self.never {}
    }

    pub(super) fn can_fork(&self) -> bool {
        match self.never {}
    }

    pub(super) fn pin_to(&self, _: usize) {
        match self.never {}
    }

    pub(super) fn step(&mut self, _: ClockReading, _: StepInput<'_>) -> Result<StepOutput, ProcessFailure> {
        match self.never {}
    }

    pub(super) fn into_orphans(self) -> Option<OrphanedSockets> {
        match self.never {}
    }

    pub(super) fn adopt(&mut self, _: OrphanedSockets) {
        match self.never {}
    }

    pub(super) fn set_stall_pace(&mut self, _: Option<StallPace>) {
        match self.never {}
    }

    pub(super) fn take_gaps(&mut self) -> Vec<Gap> {
        match self.never {}
    }

    pub(super) fn describe_failure(&mut self, _: ProcessFailure) -> String {
        match self.never {}
    }
}
