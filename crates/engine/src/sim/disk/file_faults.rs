//! Gives the handlers of nodes with files the errors of failing and full disks, and restarts those nodes.
//!
//! Stopping is a correct response to such an error. So a panic that follows one, until shortly after its
//! fault, is an exit, and no failure of the run. The same holds after damage, which is then mended.

use std::any::Any;
use std::panic::resume_unwind;

use rumormill_node::node::file_support::{
    CallTiming, DamageKind, DiskFaults, FailingSyncs, FileDisk, LackOfSpace, Scope, postpones_power_loss,
};
use rumormill_node::node::halting::is_halt;
use rumormill_node::node::invariants::history::StateLoss;
use rumormill_node::node::roles::layout::{HostFaults, find_host_faults};
use rumormill_node::node::upgrade::rollout::Rollout;

use super::DataLoss;
use super::file_calls::HeldHandler;
use crate::base::byte_size::ByteSize;
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::{EventOf, Node, Outbox};
use crate::sim::host::NodeState;
use crate::sim::network::FaultIndex;
use crate::sim::{Programs, Sim, TraceEvent};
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

/// Returns the line for the exit of a node whose handler has panicked. It resumes the panic unless that
/// follows a fault of the disk, or is the halt of a node that is too old for the others in this `rollout`.
pub(in crate::sim) fn excuse(
    id: NodeId,
    files: Option<&NodeFiles>,
    rollout: Option<&Rollout>,
    panic: Box<dyn Any + Send>,
) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    let text = text.or_else(|| panic.downcast_ref().copied()).unwrap_or("a panic");
    if files.is_some_and(|files| files.disk.excuses_panic()) {
        return format!("exits after an error of its disk: {text}");
    }
    if is_halt(text) && rollout.is_some_and(|rollout| rollout.upgrade_halted(id)) {
        return format!("exits with the old version: {text}");
    }
    resume_unwind(panic)
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    /// Whether the panic of a handler can be an exit.
    pub(in crate::sim) const CAN_EXIT: bool = Self::HAS_FILES || N::FIND_ROLLOUT.is_some();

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
    /// `earlier_state` is the durable state before that handler, for a node that does not sync it.
    pub(in crate::sim) fn exit_node(
        &mut self,
        id: NodeId,
        line: &str,
        mut outbox: Box<Outbox<N>>,
        earlier_state: Option<N::Durable>,
    ) {
        self.disks.exit_count += 1;
        let has_files = const { Self::HAS_FILES } && self.hosts.files(id).is_some();
        if has_files {
            self.finish_last_calls(id);
        }

        if let Some(log) = &outbox.notes.0 {
            log.push(self.now, id, &format_args!("{line}"));
        }
        outbox.clear();
        outbox.syncs.clear();
        self.outbox = Some(outbox);

        // A blocked node is not asked for its durable state, which the panic may have left half changed.
        if let Some(disk) = self.disk_mut(id) {
            disk.held_handler = Some(HeldHandler::new(Box::default()));
            let synced = disk.synced.clone();
            let host = &mut self.hosts[id.index()];
            if let NodeState::Down(stored) = &mut host.state {
                *stored = synced;
                host.incarnation += 1;
            }
        }
        self.kill(id);
        if let (Some(state), NodeState::Down(stored)) = (earlier_state, &mut self.hosts[id.index()].state) {
            *stored = state;
        }
        if !has_files {
            return self.restart_node(id);
        }

        if let Some(text) = self.file_disk(id).mend_damage() {
            self.notify_observer(TraceEvent::Log(id, &text));
        }

        let full_disk = self.disks.find_full_disk(id).map(|(index, _)| *index);
        match (self.disks.find_failure(id).or(full_disk), self.hosts.files_mut(id)) {
            (Some(fault), Some(files)) => files.stopped_by = Some(fault),
            _ => self.restart_node(id),
        }
    }

    /// Performs the calls of a handler that has panicked, in no time.
    fn finish_last_calls(&mut self, id: NodeId) {
        self.leave_files(id);
        while let Some(call) = self.file_disk(id).queued_calls().front() {
            let is_blocking = call.timing() == CallTiming::BlockingSync;
            self.perform_call(id);
            while is_blocking && self.file_disk(id).is_syncing() {
                self.end_file_sync(id);
            }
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

    /// Kills a node, and starts it at once unless something else keeps it down.
    pub fn restart_process(&mut self, id: NodeId) {
        self.kill(id);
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
        let lost = files.disk.take_down(loss, &mut self.disks.key(id, self.now).stream());

        let is_power_loss = !matches!(loss, DataLoss::Nothing | DataLoss::WholeDisk);
        let damaged = if is_power_loss { self.damage_by_chance(id) } else { None };
        damaged.into_iter().chain(lost).reduce(|damaged, lost| format!("{damaged}; {lost}"))
    }

    /// Returns the faults of a node's role if they include damage.
    fn find_damage_faults(&self, id: NodeId) -> Option<HostFaults> {
        find_host_faults(self.roles.as_ref()?, id).filter(HostFaults::allows_damage)
    }

    /// Lets the disk of a node that starts keep what damage needs, if its role allows that.
    pub(in crate::sim) fn expect_damage(&mut self, id: NodeId) {
        if self.find_damage_faults(id).is_some()
            && let Some(files) = self.hosts.files_mut(id)
        {
            files.disk.expect_damage();
        }
    }

    /// Damages a synced file of a node that has lost power, if the run takes such a rare path. Returns that
    /// in words. So searches and the shrinker need no fault of their own for damage.
    fn damage_by_chance(&mut self, id: NodeId) -> Option<String> {
        let allowed = self.find_damage_faults(id).filter(|allowed| self.faults.may_harm(id, allowed))?;
        let paths = self.rare_paths.as_ref()?;
        let disk = &mut self.hosts.files_mut(id)?.disk;
        let kinds = [
            (DamageKind::FlippedBit, allowed.damage),
            (DamageKind::ZeroedBlock, allowed.damage),
            (DamageKind::LostWrite, allowed.lost_write),
        ];

        let damage = kinds.into_iter().filter(|(_, is_allowed)| *is_allowed).find_map(|(kind, _)| {
            // The place does not depend on the time, so it stays similar while a run is shrunk.
            let damage = disk.draw_damage(kind, &mut self.disks.key(id, Time::ZERO).with(1).stream())?;
            let word = self.disks.key(id, self.now).with(kind as u64).stream().next_word();
            paths.decide(kind.to_path(), self.now, &mut || word).then_some(damage)
        })?;

        let text = disk.apply_damage(damage);
        self.faults.note_harm(id);
        self.report_outage(id, StateLoss::Everything);
        Some(text)
    }
}
