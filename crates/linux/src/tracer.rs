//! The tracer of one node, as a run sees it.
//! It joins the scheduler, the files and the network, which do not know each other's state.
//!
//! The kernel allows ptrace requests for a process only from the thread that began to trace it.
//! All times are nanoseconds of virtual time.
//!
//! `turns` notices that the filter has stopped a thread, and `dispatch` passes its call to the owner that the
//! table names. For a `write`, `descriptors` asks the disk and then the network whether the descriptor is
//! theirs. Nodes are forked from a template at its `fork_point`, and `waiters` explains a node that hangs.

use std::io;
use std::net::SocketAddr;
use std::process::ExitStatus;
use std::sync::Arc;

use rumormill_node::base::id::NodeId;
use rumormill_node::base::time::Time;
use rumormill_node::node::kernel::ThreadStall;
use rumormill_node::node::wire::JsonBody as Body;
use rustix::process::Pid;
use rustix::thread::{CpuSet, sched_setaffinity};

use crate::Disks;
use crate::files::host::SharedHost;
use crate::files::late_disk::LateDisk;
use crate::files::{Mount, NodeFiles};
use crate::machine::process::Process;
use crate::network::{OrphanedSockets, SocketTable};
use crate::ptrace::tracee::duplicate_file;
use crate::scheduler::{Node, deadlines, futex_calls, processes};
use crate::table::ClockKind;
use crate::{Caveat, ChildExit, Gap, Incarnation, MachineOptions, StallPace};

mod descriptors;
mod dispatch;
mod faults;
mod fork_point;
mod open_file;
mod read_files;
mod template;
mod turns;
mod waiters;

pub use faults::{PendingStep, Relative};
pub use fork_point::ForkPoint;
pub use template::{Fork, Template};
pub use turns::Progress;

/// The tracer of a node's process and its descendants.
#[derive(Debug)]
pub struct Tracer {
    node: Node,
    files: NodeFiles,
    /// `None` unless sockets are simulated.
    sockets: Option<SocketTable>,
    turns: turns::Turns,
    pending_step: Option<PendingStep>,
}

/// What a node has done since the last step.
#[derive(Debug)]
pub struct StepEvents {
    pub packets: Vec<(NodeId, Body)>,
    pub caveats: Vec<Caveat>,
    pub child_exits: Vec<ChildExit>,
    pub stalls: Vec<ThreadStall>,
    /// How often a thread has waited after a change of a file.
    pub separation_count: u32,
}

/// The start and the end of a node.
impl Tracer {
    /// Starts to trace a process that has stopped itself.
    ///
    /// # Errors
    /// If the system does not permit that.
    pub fn attach(
        pid: i32,
        incarnation: Incarnation,
        machine: Arc<MachineOptions>,
        mount: Option<Mount>,
    ) -> io::Result<Tracer> {
        let mut tracer = Tracer::seize(Process::new(pid, incarnation, machine)?)?;
        tracer.files.mount = mount;
        Ok(tracer)
    }

    /// Starts to trace a fork of a template.
    ///
    /// # Errors
    /// If the system does not permit that.
    pub fn attach_fork(fork: Fork) -> io::Result<Tracer> {
        let sockets = fork
            .has_sockets
            .then(|| SocketTable::new(fork.process.incarnation, Arc::clone(&fork.process.machine)));
        let mut tracer = Tracer { sockets, ..Tracer::seize(fork.process)? };
        tracer.node.notes.gaps = fork.gaps;
        tracer.node.scheduler.thread(0).robust_list = fork.robust_list;
        tracer.check_sandbox();
        Ok(tracer)
    }

    fn seize(root: Process) -> io::Result<Tracer> {
        Ok(Tracer {
            node: Node::seize(root)?,
            files: NodeFiles::default(),
            sockets: None,
            turns: Default::default(),
            pending_step: None,
        })
    }

    /// Makes a node without a disk mount one of these before it first changes a file.
    /// Its syncs then end at once.
    pub fn keep_changes_on(&mut self, disks: Disks) {
        self.files.late_disk = Some(LateDisk::new(disks, self.incarnation().node));
    }

    /// Returns whether the node has mounted a disk.
    pub fn has_disk(&self) -> bool {
        self.files.mount.is_some()
    }

    /// Gives the node simulated sockets.
    ///
    /// # Errors
    /// If the system does not let the tracer copy the node's descriptors.
    pub fn simulate_sockets(&mut self) -> io::Result<()> {
        duplicate_file(self.node.root_pid, 0)?;
        self.sockets = Some(SocketTable::new(self.incarnation(), Arc::clone(&self.node.root().machine)));
        Ok(())
    }

    /// Makes the node part of a run whose nodes share `host`.
    pub fn share_host(&mut self, host: SharedHost) {
        let subnet = host.subnet();
        subnet.add(self.incarnation().node);
        if let Some(sockets) = &mut self.sockets {
            sockets.subnet = subnet;
        }
        self.files.host = host;
    }

    /// Lets the programs that the node's first process starts begin with the default action for every signal,
    /// as that process does.
    ///
    /// A shell makes its background commands ignore SIGINT and SIGQUIT, and no portable script can undo that.
    pub fn treat_root_as_launcher(&mut self) {
        self.node.is_root_launcher = true;
    }

    /// Pins all threads to this processor.
    pub fn pin_to(&self, processor: usize) {
        let mut set = CpuSet::new();
        set.set(processor);
        for thread in self.node.scheduler.threads.values() {
            _ = sched_setaffinity(Pid::from_raw(thread.tracee.0), &set);
        }
    }

    pub fn incarnation(&self) -> Incarnation {
        self.node.root().incarnation
    }

    /// Returns whether the program can be forked.
    /// Go programs cannot, because they seed their runtime from AT_RANDOM at exec.
    pub fn can_fork(&self) -> bool {
        !self.node.root().is_go
    }

    /// Returns the real ids of the node's processes, the oldest first.
    pub fn pids(&self) -> Vec<i32> {
        self.node.pids()
    }

    pub fn has_started_children(&self) -> bool {
        self.node.exits.child_count > 0
    }

    pub fn first_child_status(&self) -> Option<ExitStatus> {
        self.node.exits.first_child_status
    }

    /// Returns the exit status of the node's first process, if it has ended.
    pub fn exit_status(&self) -> Option<ExitStatus> {
        self.node.exits.root_status
    }

    /// Returns whether the first process has ended, or the tracer has lost control of a process.
    pub fn has_ended(&self) -> bool {
        self.exit_status().is_some() || self.node.notes.error.is_some()
    }

    /// Returns why the tracer has lost control of a process, if it has.
    pub fn take_error(&mut self) -> Option<io::Error> {
        self.node.notes.error.take()
    }

    /// Kills and reaps all processes.
    pub fn kill(&mut self) {
        processes::kill_all(&mut self.node);
    }
}

/// The passing of time.
impl Tracer {
    pub fn now(&self) -> u64 {
        self.node.scheduler.now
    }

    /// Advances the clocks of all processes. They never go back.
    pub fn advance_to(&mut self, now: u64) {
        deadlines::advance_to(&mut self.node, now);
        self.update_file_time();
    }

    /// Gives the files that change from now on the time of the node's wall clock.
    pub fn update_file_time(&self) {
        if let Some(root) = self.node.processes.get(&self.node.root_pid) {
            self.files.host.lock().files.set_time(root.clock.read_at(ClockKind::Wall, self.now()));
        }
    }

    /// Lets the monotonic clock of a new process with a disk show the uptime of its node.
    /// `origin` is the node's time at this tracer's time 0.
    pub fn align_uptime(&mut self, origin: Time) {
        if self.files.mount.is_some() {
            let uptime = self.files.host.lock().kernel(self.incarnation().node).uptime_at(origin);
            self.node.root_mut().clock.set_uptime_at_zero(uptime);
        }
    }

    /// Lets the wall clock jump, so that it is this far ahead of the monotonic clock.
    pub fn set_wall_offset(&mut self, nanos: i64) {
        deadlines::set_wall_offset(&mut self.node, nanos);
    }

    /// Resets virtual time to 0 without setting the program's clocks back.
    ///
    /// The clocks are first rounded up to a multiple of 100 ms.
    /// This hides the number of clock reads during startup, which varies, for example with a cold disk cache.
    pub fn reset_time(&mut self) {
        const GRANULARITY_NANOS: u64 = 100_000_000;
        let now = (self.now() + 1).next_multiple_of(GRANULARITY_NANOS);
        self.advance_to(now);
        for process in self.node.processes.values_mut() {
            process.clock.rebase(now);
        }

        self.node.scheduler.reset_time();
        if let Some(sockets) = &mut self.sockets {
            sockets.reset_time();
        }
    }

    /// Returns the earliest deadline of a wait, a timer or a retransmission.
    pub fn first_deadline(&self) -> Option<u64> {
        let retransmission = self.sockets.as_ref().and_then(SocketTable::first_deadline);
        deadlines::first_deadline(&self.node).into_iter().chain(retransmission).min()
    }

    /// Ends the earliest wait or fires the earliest timer. Returns false if nothing is due.
    /// A retransmission waits for `exchange_packets`.
    pub fn expire_next(&mut self) -> bool {
        let due = self.first_deadline().filter(|due| *due <= self.now());
        due.map(|due| deadlines::expire(&mut self.node, due)).is_some()
    }

    /// Fires all timers that are due, but ends no wait.
    pub fn fire_due_timers(&mut self) {
        deadlines::fire_due_timers(&mut self.node);
    }

    /// Wakes the threads whose syncs have ended. Returns whether there were any.
    pub fn wake_synced_threads(&mut self) -> bool {
        self.files.mount.as_mut().is_some_and(|mount| mount.wake_synced_threads(&mut self.node.scheduler))
    }

    /// Lets some time pass after each change of a file from now on.
    pub fn separate_changes(&mut self) {
        self.turns.stalls.separates_changes = true;
    }

    /// Sets how threads stall from now on, if at all.
    pub fn set_stall_pace(&mut self, pace: Option<StallPace>) {
        self.turns.stalls.set_pace(pace);
    }

    /// Returns the deadline in nanoseconds of each thread that stalls, or waits after a change of a file.
    pub fn list_stall_ends(&self) -> impl Iterator<Item = u64> {
        self.node.scheduler.list_stall_ends()
    }
}

/// Input and output.
impl Tracer {
    /// Returns whether a thread waits in a read of stdin.
    pub fn is_reading_stdin(&self) -> bool {
        self.node.scheduler.is_reading_stdin()
    }

    /// Returns whether the node has sent a packet, or may be waiting for a line.
    pub fn needs_cluster(&self) -> bool {
        self.sockets.as_ref().is_some_and(SocketTable::has_outgoing) || self.node.scheduler.awaits_input()
    }

    /// Records that a line or a packet has arrived.
    pub fn on_input(&mut self) {
        self.node.scheduler.on_input();
    }

    /// Lets blocked threads try their calls again.
    pub fn retry_blocked(&mut self) {
        self.node.scheduler.retry_blocked();
    }

    /// Like `retry_blocked`, and also wakes the threads whose futexes a process of another tracer has
    /// changed.
    pub fn retry_waits(&mut self) {
        self.retry_blocked();
        futex_calls::wake_changed_futexes(&mut self.node);
    }

    /// Returns the addresses at which the program waits for connections or datagrams.
    pub fn listeners(&self) -> Vec<SocketAddr> {
        self.sockets.as_ref().map_or_else(Vec::new, SocketTable::listeners)
    }

    /// Queues a packet from the network for the next `exchange_packets`.
    pub fn receive_packet(&mut self, body: &str) {
        if let Some(sockets) = &mut self.sockets {
            sockets.receive(body);
        }
    }

    /// Moves data between the sockets and the network. Returns whether this may have unblocked a thread.
    pub fn exchange_packets(&mut self) -> bool {
        self.sockets.as_mut().is_some_and(|sockets| sockets.exchange(self.node.scheduler.now))
    }

    /// Returns whether the node has sent too much in one step, and must be stopped.
    pub fn is_flooding(&self) -> bool {
        self.sockets.as_ref().is_some_and(|sockets| sockets.is_flooded)
    }

    /// Returns the closed sockets of a node that has been killed, if they are simulated.
    pub fn take_orphans(&mut self) -> Option<OrphanedSockets> {
        self.sockets.take().map(SocketTable::into_orphans)
    }

    /// Continues the connections that the node's previous process has left.
    pub fn adopt(&mut self, orphans: OrphanedSockets) {
        if let Some(sockets) = &mut self.sockets {
            sockets.adopt(orphans);
        }
    }

    /// Returns the source file of Python that the programs have read after `count` others, if they have a
    /// disk. Python reads the source of a module only if it has no compiled form.
    pub fn find_python_source(&self, count: usize) -> Option<&std::path::Path> {
        Some(self.files.mount.as_ref()?.python_sources.get_index(count)?)
    }

    /// Returns the gaps that the program has met since the last call.
    pub fn take_gaps(&mut self) -> Vec<Gap> {
        std::mem::take(&mut self.node.notes.gaps)
    }

    pub fn take_events(&mut self) -> StepEvents {
        if self.node.scheduler.has_overslept {
            self.node.notes.add_caveat(Caveat::Oversleeps);
        }
        StepEvents {
            packets: self.sockets.as_mut().map_or(Vec::new(), SocketTable::take_outgoing),
            caveats: self.node.notes.take_caveats(),
            child_exits: std::mem::take(&mut self.node.exits.children),
            stalls: std::mem::take(&mut self.turns.stalls.begun),
            separation_count: std::mem::take(&mut self.turns.stalls.separation_count),
        }
    }
}
