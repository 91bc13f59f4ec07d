//! Gives the handlers of nodes with files the errors of failing and full disks, and restarts those nodes.
//!
//! Stopping is a correct response to such an error. So a panic that follows one, until shortly after its
//! fault, is an exit, and no failure of the run.

use std::any::Any;
use std::panic::resume_unwind;

use rumormill_node::node::file_support::{
    CallTiming, DiskFaults, FailingSyncs, FileDisk, LackOfSpace, Scope, postpones_power_loss,
};

use super::DataLoss;
use super::file_calls::HeldHandler;
use crate::base::byte_size::ByteSize;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::{EventOf, Node, Outbox};
use crate::sim::host::NodeState;
use crate::sim::network::FaultIndex;
use crate::sim::{Programs, Sim};
use crate::workload::EventCollector;

/// Time after the end of a fault in which a node may still stop because of its error. It cannot know that
/// end.
const MAX_EXIT_DELAY: Span = Span::from_secs(10);

/// The files of a node, and what faults have done to them.
pub(in crate::sim) struct NodeFiles {
    pub(in crate::sim) disk: FileDisk,
    /// The last fault that has filled the disk, with the bytes that still fit.
    space: Option<(FaultIndex, u64)>,
    /// The fault that has failed a sync since the last power loss. The node loses power at its end.
    failed_by: Option<FaultIndex>,
    /// The fault during which the node has exited. It starts again at its end.
    stopped_by: Option<FaultIndex>,
    /// Whether that fault has ended, and its power loss is postponed to the end of the run.
    awaits_power_loss: bool,
    /// The fault that has caused the last error, until it ends.
    hit_by: Option<FaultIndex>,
    /// The time after which the errors of faults that have ended excuse no panic.
    excused_until: Time,
}

impl NodeFiles {
    pub(in crate::sim) fn new(disk: FileDisk) -> NodeFiles {
        NodeFiles {
            disk,
            space: None,
            failed_by: None,
            stopped_by: None,
            awaits_power_loss: false,
            hit_by: None,
            excused_until: Time::ZERO,
        }
    }
}

/// Returns the message of a handler's panic if it follows an error of the disk, and otherwise resumes it.
pub(in crate::sim) fn excuse(files: Option<&NodeFiles>, panic: Box<dyn Any + Send>) -> String {
    if !files.is_some_and(|files| files.disk.excuses_panic()) {
        resume_unwind(panic);
    }
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref().copied()).unwrap_or("a panic").to_owned()
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Returns the guard during which a handler must run, and gives its files the active faults.
    pub(in crate::sim) fn enter_files(&mut self, id: NodeId) -> Option<Scope> {
        let files = self.hosts.files_mut(id)?;
        let mut faults = DiskFaults::default();
        if self.disks.find_failure(id).is_some() {
            let handler = self.disks.key(id, self.now).stream().next_word();
            let rare_paths = self.rare_paths.clone();
            faults.syncs = Some(FailingSyncs { rare_paths, now: self.now, handler, has_hit: false });
        }

        if let Some((index, full)) = self.disks.find_full_disk(id) {
            files.space.take_if(|(earlier, _)| earlier != index);
            let (_, free_bytes) =
                *files.space.get_or_insert((*index, full.free.map_or(0, ByteSize::as_bytes)));
            faults.space =
                Some(LackOfSpace { free_bytes, refuses_appends: full.refuses_appends, has_hit: false });
        }

        let has_faults = faults.syncs.is_some() || faults.space.is_some();
        if !has_faults && files.hit_by.is_none() && self.now > files.excused_until {
            files.disk.forget_errors();
        }

        files.disk.replace_faults(faults);
        Some(files.disk.enter())
    }

    /// Queues the calls of a handler that has ended, and notes which faults they have met.
    pub(super) fn leave_files(&mut self, id: NodeId) {
        let Some(files) = self.hosts.files_mut(id) else { return };
        files.disk.queue_calls();

        let DiskFaults { syncs, space } = files.disk.replace_faults(DiskFaults::default());
        if syncs.is_some_and(|syncs| syncs.has_hit) {
            files.failed_by = self.disks.find_failure(id);
            files.hit_by = files.failed_by;
            self.faults.untouched.touch(|index| Some(index) == files.failed_by);
        }
        if let (Some(space), Some((fault, free_bytes))) = (space, &mut files.space) {
            *free_bytes = space.free_bytes;
            if space.has_hit {
                files.hit_by = Some(*fault);
            }
            self.faults.untouched.touch(|index| space.has_hit && index == *fault);
        }
    }

    /// Kills a node whose panic is excused. It starts again when its disk works.
    /// As under a real host, the calls of its last handler count, and its effects do not.
    pub(in crate::sim) fn exit_node(&mut self, id: NodeId, reason: &str, mut outbox: Box<Outbox<N>>) {
        self.disks.exit_count += 1;
        self.leave_files(id);
        while let Some(call) = self.file_disk(id).queued_calls().front() {
            let is_blocking = call.timing() == CallTiming::BlockingSync;
            self.perform_call(id);
            while is_blocking && self.file_disk(id).is_syncing() {
                self.end_file_sync(id);
            }
        }

        if let Some(log) = &outbox.notes.0 {
            log.push(self.now, id, &format_args!("exits after an error of its disk: {reason}"));
        }
        outbox.clear();
        outbox.syncs.clear();
        self.outbox = Some(outbox);

        // A blocked node is not asked for its durable state, which the panic may have left half changed.
        let disk = self.disk_mut(id).expect("a running node has a disk");
        disk.held_handler = Some(HeldHandler::new(Box::default()));
        let synced = disk.synced.clone();
        let host = &mut self.hosts[id.index()];
        if let NodeState::Down(stored) = &mut host.state {
            *stored = synced;
            host.incarnation += 1;
        }
        self.kill(id);

        let full_disk = self.disks.find_full_disk(id).map(|(index, _)| *index);
        match (self.disks.find_failure(id).or(full_disk), self.hosts.files_mut(id)) {
            (Some(fault), Some(files)) => files.stopped_by = Some(fault),
            _ => self.restart_node(id),
        }
    }

    /// Restarts the nodes that have exited during a fault which has just ended, or whose syncs it has failed.
    pub(in crate::sim) fn restart_after_file_errors(&mut self, fault: FaultIndex) {
        for id in (0..self.env.members.id_count()).map(NodeId) {
            let Some(files) = self.hosts.files_mut(id) else { continue };
            if files.hit_by.take_if(|index| *index == fault).is_some() {
                files.excused_until = self.now + MAX_EXIT_DELAY;
            }

            let has_exited = files.stopped_by.take_if(|index| *index == fault).is_some();
            let has_failed_sync = files.failed_by.take_if(|index| *index == fault).is_some();
            // A power loss follows a failed sync, either now or, on a rare path, after the run.
            if has_failed_sync {
                let word = self.disks.key(id, self.now).stream().next_word();
                if self.rare_paths.as_ref().is_some_and(|paths| postpones_power_loss(paths, self.now, word)) {
                    files.awaits_power_loss = true;
                } else {
                    self.interrupt_power(id);
                }
            }
            if has_exited {
                self.restart_node(id);
            }
        }
    }

    /// Returns the nodes that have kept their power after a failed sync.
    pub fn list_postponed_power_losses(&self) -> Vec<NodeId> {
        let awaits = |id: &NodeId| self.hosts.files(*id).is_some_and(|files| files.awaits_power_loss);
        self.env.members.iter().filter(awaits).collect()
    }

    /// Lets a node lose power, and starts it at once unless something else keeps it down.
    pub fn interrupt_power(&mut self, id: NodeId) {
        self.take_down(id, DataLoss::SomeUnsynced);
        self.restart_node(id);
    }

    /// Returns how often nodes have stopped after errors of their disks.
    pub fn count_exits(&self) -> usize {
        self.disks.exit_count
    }

    /// Undoes the count of a `take_down` that belongs to no fault of the node.
    fn restart_node(&mut self, id: NodeId) {
        self.hosts[id.index()].down_faults -= 1;
        self.start_or_resume(id);
    }

    /// Applies a loss to the files of a node that is down, and returns it in words.
    pub(super) fn take_files_down(&mut self, id: NodeId, loss: DataLoss) -> Option<String> {
        let files = self.hosts.files_mut(id)?;
        // The page cache outlives a process, and so do the pages that a failed sync has dropped.
        if loss != DataLoss::Nothing {
            files.failed_by = None;
            files.awaits_power_loss = false;
        }
        files.disk.take_down(loss, &mut self.disks.key(id, self.now).stream())
    }
}
