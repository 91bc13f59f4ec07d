//! The syncs of one node. Its disk handles them one after the other.
//! A blocking sync delays the node's later effects and all its inputs.

use std::collections::VecDeque;

use rumormill_node::node::adapters::has_opaque_parts;
use rumormill_node::node::file_support::has_files;

use super::DataLoss;
use super::file_calls::{GAP, HeldHandler};
use crate::base::hash::{hash_of, stable_hash};
use crate::base::id::NodeId;
use crate::base::json_difference::{Extent, list_changes};
use crate::base::time::{Span, Time};
use crate::node::inspection::to_json;
use crate::node::kernel::KernelEvent;
use crate::node::program_disks::SyncOutcome;
use crate::node::torn_writes::{CrashStates, mix_files, pick_version};
use crate::node::{Durability, EventOf, Node, Outbox, SyncRequest};
use crate::sim::active_faults::untouched::Contact;
use crate::sim::fault::Activity;
use crate::sim::pending::ScheduledEvent;
use crate::sim::{Observer as _, Programs, Sim, TraceEvent};
use crate::workload::EventCollector;

/// The changes that a crash has undone, in words.
/// They are listed only for an observer that wants annotations.
pub(crate) struct LostWrites(Vec<String>);

/// The durable state that a crash leaves.
pub(crate) struct SurvivingState<D> {
    pub state: D,
    /// `Some` if its hash differs from that of the latest state.
    pub lost_writes: Option<LostWrites>,
    /// Whether it may differ from the latest state, also in a part that its hash leaves out.
    pub(crate) may_be_older: bool,
}

/// A sync that has not finished.
#[derive(Debug)]
struct PendingSync<N: Node> {
    due: Time,
    /// `None` for the sync of a file.
    state: Option<N::Durable>,
    /// `None` if the sync blocks the node.
    timer: Option<N::Timer>,
}

/// The disk of a node that is up.
#[derive(Debug)]
pub(crate) struct Disk<N: Node> {
    /// The state of the last finished sync.
    pub(super) synced: N::Durable,
    /// Unfinished syncs, the next one first.
    pending: VecDeque<PendingSync<N>>,
    /// The handler whose calls on files are being performed.
    pub(super) held_handler: Option<Box<HeldHandler<N>>>,
    /// The effects that the node requested after a blocking sync. They wait here until the sync finishes.
    blocked_effects: Option<Box<Outbox<N>>>,
    /// An empty outbox for the next blocking sync, which would otherwise allocate several times.
    spare_outbox: Option<Box<Outbox<N>>>,
}

impl<N: Node> Disk<N> {
    pub(crate) fn new(synced: N::Durable) -> Box<Disk<N>> {
        Box::new(Disk {
            synced,
            pending: VecDeque::new(),
            held_handler: None,
            blocked_effects: None,
            spare_outbox: None,
        })
    }

    pub(crate) fn blocks_node(&self) -> bool {
        self.blocked_effects.is_some() || (const { has_files::<N>() } && self.held_handler.is_some())
    }

    /// Returns a copy, or `None` during a sync, because the effects that wait for a sync cannot be copied.
    pub(crate) fn snapshot(&self) -> Option<Box<Disk<N>>> {
        if !self.pending.is_empty() || self.blocks_node() {
            return None;
        }
        Some(Disk::new(self.synced.clone()))
    }

    /// Returns every state that a crash could leave on disk, oldest first: the synced state, each pending
    /// sync, and the current state.
    fn versions(&self, node: &N) -> Vec<N::Durable> {
        let current = self.current_version(node);
        let pending = self.pending.iter().filter_map(|sync| sync.state.clone());
        std::iter::once(self.synced.clone()).chain(pending).chain(current).collect()
    }

    /// Returns the node's current state, or `None` if the node is blocked. Its state then includes writes
    /// that follow its sync, which a real program would not have made yet.
    fn current_version(&self, node: &N) -> Option<N::Durable> {
        if self.blocks_node() { None } else { Some(node.to_durable()) }
    }

    /// Returns the same states as `versions`, but moves them out of the disk instead of cloning them.
    fn into_versions(self, node: &N) -> Vec<N::Durable> {
        let current = self.current_version(node);

        let mut versions = Vec::with_capacity(self.pending.len() + 2);
        versions.push(self.synced);
        for sync in self.pending {
            if let Some(state) = sync.state {
                versions.push(state);
            }
        }
        if let Some(current) = current {
            versions.push(current);
        }
        versions
    }
}

impl<N: Node, W: EventCollector<EventOf<N>>, P: Programs<N>> Sim<'_, N, W, P> {
    pub(super) fn disk_mut(&mut self, id: NodeId) -> Option<&mut Disk<N>> {
        self.hosts[id.index()].cold_state_mut().disk.as_deref_mut()
    }

    /// Sets aside the effects that follow a handler's first blocking sync, until that sync has finished.
    /// Removes and returns the syncs that can begin now: all up to and including the blocking one.
    pub(crate) fn block_effects(&mut self, id: NodeId, outbox: &mut Outbox<N>) -> Vec<SyncRequest<N>> {
        // The kernel of a program has effects while its node is down, but no syncs.
        if let Some(disk) = self.disk_mut(id) {
            disk.blocked_effects = outbox.move_blocked_to(&mut disk.spare_outbox);
        }
        std::mem::take(&mut outbox.syncs)
    }

    /// Queues a sync of a `state` or else of a file behind the pending ones, and schedules its completion.
    /// Also triggers the aimed faults that wait for a sync of this node.
    pub(crate) fn begin_sync(&mut self, id: NodeId, state: Option<N::Durable>, timer: Option<N::Timer>) {
        self.disks.counters.syncs += 1;
        self.faults.note_contact(id, Contact::SyncBegins);
        let blocks = timer.is_none();
        self.record_rare(TraceEvent::Sync { node: id, blocks }, &());

        let disk = self.hosts[id.index()].cold_state_mut().disk.as_mut().expect("a running node has a disk");
        let start = disk.pending.back().map_or(self.now, |sync| sync.due);
        let mut due = start + self.disks.draw_sync_time(id, self.now, disk.pending.len());
        if const { Self::HAS_FILES } {
            due = due.max(start + GAP);
        }
        if let (Some(checks), Some(timer)) = (&mut self.invariant_checks, timer) {
            checks.outputs.note_background_sync(id, timer, self.now..due);
        }
        disk.pending.push_back(PendingSync { due, state, timer });
        self.queue.push(due, ScheduledEvent::FinishSync(id).into());
        self.aim_at(id, Activity::Sync, due);
    }

    /// Finishes the node's oldest sync.
    /// A background sync then fires its timer; a blocking sync lets the node continue.
    ///
    /// If a disk fault makes the sync fail, a node in Rust crashes, unless it has synced a file.
    /// An external program gets an error.
    pub(crate) fn finish_sync(&mut self, id: NodeId) {
        if const { Self::HAS_FILES } && self.is_gap_over(id) {
            self.wake_blocked(id);
            return;
        }

        let now = self.now;
        // If no sync is due, this event belongs to a sync from before a crash.
        let next_sync = self.disk_mut(id).and_then(|disk| disk.pending.front());
        if next_sync.is_none_or(|sync| sync.due > now) {
            return;
        }

        if self.fault_injector.is_some() {
            self.inject_sync_fault(id);
        }
        // The injected fault may have crashed the node.
        let Some(disk) = &mut self.hosts[id.index()].cold_state_mut().disk else { return };

        if const { Self::HAS_FILES } && disk.pending[0].state.is_none() {
            let timer = disk.pending.pop_front().and_then(|sync| sync.timer);
            let outcome = self.end_file_sync(id);
            self.announce_sync(id, outcome, timer);
            return;
        }

        self.faults.note_contact(id, Contact::SyncEnds);
        let outcome =
            if self.disks.check_sync_failure(id) { SyncOutcome::Failed } else { SyncOutcome::Durable };
        if let Some(disks) = P::disks(&self.config) {
            // A program gets the error, and goes on.
            disks.end_sync(id, outcome);
        } else if outcome == SyncOutcome::Failed {
            self.take_down(id, DataLoss::SomeUnsynced);
            return;
        }

        let sync = disk.pending.pop_front().expect("a sync is due");
        disk.synced = sync.state.expect("only the sync of a file has no state");
        self.announce_sync(id, outcome, sync.timer);
    }

    /// Records the end of a sync. Then fires its timer, or else lets the node continue.
    #[inline(always)]
    fn announce_sync(&mut self, id: NodeId, outcome: SyncOutcome, timer: Option<N::Timer>) {
        let blocks = timer.is_none();
        if outcome == SyncOutcome::Durable {
            self.record_rare(TraceEvent::Synced { node: id, blocks }, &());
        }

        if let Some(timer) = timer {
            self.set_timer(id, timer, Span::ZERO);
        } else {
            self.wake_blocked(id);
        }
    }

    /// Lets a node continue that has waited for its disk, unless it is paused.
    #[inline(always)]
    fn wake_blocked(&mut self, id: NodeId) {
        if const { Self::HAS_FILES } {
            self.end_wait_for_files(id);
        }

        if self.hosts[id.index()].pause_faults == 0 {
            self.unblock(id);
            self.drain_inbox(id);
            // A stream may have failed meanwhile, which leaves no input.
            if const { Self::HAS_STREAMS } && self.hosts[id.index()].is_ready() {
                self.wake_streams(id);
            }
        } else {
            // The node is paused, so its blocked effects wait until it runs again.
            self.faults.note_contact(id, Contact::Delay);
        }
    }

    /// Delivers the queued inputs of a node, until none is left or the node blocks again.
    fn drain_inbox(&mut self, id: NodeId) {
        while self.hosts[id.index()].is_ready()
            && let Some(input) = self.hosts[id.index()].cold_state_mut().inbox.pop_front()
        {
            self.handle_queued(id, input);
        }
    }

    /// Applies the effects that have waited for a sync, if that sync has finished.
    pub(crate) fn unblock(&mut self, id: NodeId) {
        if const { Self::HAS_FILES } && self.resume_held_handler(id) {
            return;
        }

        if let Some(disk) = &mut self.hosts[id.index()].cold_state_mut().disk
            && disk.pending.is_empty()
            && let Some(effects) = disk.blocked_effects.take()
        {
            // Applying `effects` empties it and makes it the simulator's outbox. The outbox that it replaces
            // is kept for the next blocking sync, which then need not allocate one.
            disk.spare_outbox = self.outbox.take();
            self.apply_blocked_effects(id, effects);
        }
    }

    /// Restarts a node whose sync has failed, at the end of the disk fault.
    /// A node in Rust has been down since the failure. An external program has kept running, so it crashes
    /// first.
    pub(crate) fn restart_after_failed_sync(&mut self, id: NodeId) {
        if P::disks(&self.config).is_some() {
            self.take_down(id, DataLoss::SomeUnsynced);
            self.notify_kernel(id, KernelEvent::Crash);
        }
        // This undoes the count of `take_down`, here or at the failed sync.
        self.hosts[id.index()].down_faults -= 1;
        self.start_or_resume(id);
    }

    /// Applies `loss` to the files of a node that is down.
    /// Unsynced files outlive a kill, so a later crash can still lose them.
    pub(crate) fn lose_files(&mut self, id: NodeId, loss: DataLoss) {
        let lost = if const { Self::HAS_FILES } {
            self.take_files_down(id, loss)
        } else {
            let Some(disks) = P::disks(&self.config) else { return };
            disks.take_down(id, self.now, loss, &mut self.disks.key(id, self.now).stream())
        };

        if let Some(text) = lost {
            self.disks.counters.lossy_crashes += 1;
            self.record_rare(TraceEvent::FilesLost(id, &text), &());
        }
    }

    /// Returns the highest number of the states that a crash now can leave on the node's disk.
    /// States with unsynced writes are numbered from 1. Returns 0 if all writes are synced, or the node is
    /// down.
    pub(crate) fn last_crash_state(&self, id: NodeId) -> u32 {
        let disk = self.hosts[id.index()].cold_state().and_then(|cold| cold.disk.as_deref());
        let (Some(disk), Some(node)) = (disk, self.node(id)) else { return 0 };

        let _ambient = self.env.begin_ambient::<N>(id, self.now);
        match P::disks(&self.config) {
            Some(disks) => disks.last_crash_state(id),
            None => {
                let of_files = self.hosts.files(id).map_or(0, |files| files.disk.last_crash_state());
                CrashStates::new(disk.versions(node), N::DURABILITY).last_number().max(of_files)
            }
        }
    }

    /// Removes the disk of a node that crashes now, and returns the durable state that survives `loss`.
    /// Returns `None` if the node is down or loses its whole disk.
    pub(crate) fn surviving_state(
        &mut self,
        id: NodeId,
        loss: DataLoss,
    ) -> Option<SurvivingState<N::Durable>> {
        let disk = self.hosts[id.index()].cold_state_mut().disk.take()?;
        // The versions are ordered from the synced one to the latest.
        let mut versions = disk.into_versions(self.node(id)?);
        let latest_hash = hash_of(versions.last()?);
        let is_watched = self.observer.as_ref().is_some_and(|attached| attached.observer.wants_logs());
        // The lost changes are listed only for an observer that wants logs.
        let latest_json = if is_watched { versions.last().map(to_json) } else { None };

        // Only invariants need to know of a loss that the hash does not show.
        let needs_content = self.invariant_checks.is_some() && loss != DataLoss::Nothing;
        let latest_content = if needs_content { versions.last().map(stable_hash) } else { None };

        let mut is_latest = loss == DataLoss::Nothing;
        let stream = &mut self.disks.key(id, self.now).stream();
        let state = match loss {
            DataLoss::Nothing => versions.pop()?,
            DataLoss::SomeUnsynced if N::DURABILITY == Durability::FilesOnSync => {
                mix_files(&versions, stream)
            }
            DataLoss::SomeUnsynced => {
                let picked = pick_version(&versions, stream);
                is_latest = std::ptr::eq(picked, versions.last()?);
                picked.clone()
            }
            DataLoss::AllUnsynced => versions.swap_remove(0),
            // For an external program, the number refers to its files, and `lose_files` applies it.
            DataLoss::AllButState(_) if P::disks(&self.config).is_some() => versions.swap_remove(0),
            // Files may have more states than the durable state.
            DataLoss::AllButState(number) if const { Self::HAS_FILES } => {
                let states = CrashStates::new(versions, N::DURABILITY);
                states.get(number % (states.last_number() + 1))
            }
            DataLoss::AllButState(number) => CrashStates::new(versions, N::DURABILITY).get(number),
            DataLoss::WholeDisk => return None,
        };

        if hash_of(&state) == latest_hash {
            // Nothing can compare the fields that the `Debug` text of an `Opaque` leaves out.
            let may_be_older = !is_latest
                && latest_content
                    .is_none_or(|latest| has_opaque_parts(&state) || stable_hash(&state) != latest);
            return Some(SurvivingState { state, lost_writes: None, may_be_older });
        }

        let changes = match latest_json {
            Some(latest_json) => list_changes(&to_json(&state), &latest_json, Extent::Whole),
            None => Vec::new(),
        };
        Some(SurvivingState { state, lost_writes: Some(LostWrites(changes)), may_be_older: true })
    }

    /// Counts and reports a crash that has lost writes.
    pub(crate) fn record_lost_writes(&mut self, id: NodeId, LostWrites(changes): &LostWrites) {
        self.disks.counters.lossy_crashes += 1;
        self.record_rare(TraceEvent::WritesLost(id), &());
        for change in changes {
            self.notify_observer(TraceEvent::ChangeLost(id, change));
        }
    }
}
