//! The simulated disk of one node. It performs the calls of a handler after that has returned, one by one.
//!
//! A crash discards the calls that it has not reached, and the view on which the handler ran. So a crash can
//! fall inside a handler, without threads or unwinding. The host decides when each call is due.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::{fmt, io};

use super::calls::{Call, CallTiming, Edit, Work};
use super::damage::{Damage, DamageKind, WriteLog};
use super::faults::DiskFaults;
use super::file::SyncScope;
use super::memory::{SharedView, View};
use super::remains::describe_remains;
use super::root::{Root, Scope, enter};
use super::settings::Settings;
use super::tree::{ROOT_PATH, Tree};
use crate::base::id::NodeId;
use crate::base::rng::{Key, Stream};
use crate::base::time::Time;
use crate::node::Node;
use crate::node::file_operation::FileOperation;
use crate::node::program_disks::{DataLoss, SyncOutcome};
use crate::node::roles::layout::find_files;
use crate::node::volume::{
    Cache as _, EXPLORED_STATES, Inode, LostFile, NameChange, PAGE, ROOT, SizeChange, SyncTarget, Tearing,
    Volume, WHOLE_FILE,
};

/// The units in bytes of which each power loss draws one. Small ones tear short records, and large ones leave
/// a long record with an intact header.
const TORN_UNITS: [usize; 4] = [1, 8, 64, 512];

/// The first two states that `explore` tries keep all unsynced changes, and none. Those of the volume follow.
const ALL_KEPT: u32 = 1;
const NONE_KEPT: u32 = 2;

const IN_MEMORY: &str = "files in memory cannot fail";

/// The files of one node through all its incarnations.
pub struct FileDisk {
    settings: Settings,
    listing_key: Key,
    view: SharedView,
    volume: Volume<Tree>,
    queued: VecDeque<Call>,
    unfinished_syncs: VecDeque<Call>,
    change_count: u64,
    /// `Some` while the disk may still be damaged, which happens at most once.
    write_log: Option<WriteLog>,
    damage: Option<Damage>,
}

impl fmt::Debug for FileDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FileDisk").finish_non_exhaustive()
    }
}

impl FileDisk {
    /// Returns an empty disk, if the node or its role has files.
    pub fn of_node<N: Node>(config: &N::Config, node: NodeId, seed: u64) -> Option<FileDisk> {
        let settings = N::FILES.0.and_then(|_| find_files::<N>(config, node).0)?;
        Some(FileDisk::new(settings, Key::new(seed, "listing").with(u64::from(node.0))))
    }

    pub(super) fn new(settings: Settings, listing_key: Key) -> FileDisk {
        let mut view = View::new(settings, listing_key, Tree::new(), ROOT);
        view.has_disk = true;
        FileDisk {
            settings,
            listing_key,
            view: view.into_shared(),
            volume: Volume::new(settings.model, Tree::new(), 0),
            queued: VecDeque::new(),
            unfinished_syncs: VecDeque::new(),
            change_count: 0,
            write_log: None,
            damage: None,
        }
    }

    /// Lets the calling thread use the files of the present incarnation, while the result lives.
    pub fn enter(&self) -> Scope {
        enter(&Root::of_view(self.view.clone()))
    }

    /// Returns a copy of the files after the calls that have been performed.
    pub fn copy_files(&self) -> Root {
        Root::of_view(self.to_view().into_shared())
    }

    fn to_view(&self) -> View {
        View::new(self.settings, self.listing_key, self.volume.cache.clone(), self.view.lock().last_number)
    }

    /// Sets the faults for the next calls, and returns the previous ones with what they have hit.
    pub fn replace_faults(&self, faults: DiskFaults) -> DiskFaults {
        std::mem::replace(&mut self.view.lock().faults, faults)
    }

    /// Returns whether a fault has given this incarnation an error, after which it may panic.
    pub fn excuses_panic(&self) -> bool {
        self.view.lock().excuses_panic()
    }

    /// Lets the errors so far excuse no further panic.
    pub fn forget_errors(&self) {
        self.view.lock().has_met_fault = false;
    }

    /// Returns whether a power loss could undo a call that has been performed.
    pub fn has_unsynced_changes(&self) -> bool {
        self.volume.has_unsynced_changes()
    }

    /// Queues the calls of the handler that has just ended.
    pub fn queue_calls(&mut self) {
        if self.damage.is_some() {
            self.follow_mending();
        }

        let calls = &mut self.view.lock().calls;
        if calls.is_empty() {
            return;
        }

        self.change_count += calls.iter().filter(|call| call.timing() == CallTiming::Change).count() as u64;
        self.queued.extend(calls.drain(..));
    }

    /// Returns the calls that are still to be performed.
    pub fn queued_calls(&self) -> &VecDeque<Call> {
        &self.queued
    }

    /// Returns how many changes handlers have made.
    pub fn change_count(&self) -> u64 {
        self.change_count
    }

    /// Performs the next call. A sync only begins.
    pub fn perform_call(&mut self, now: Time) {
        let Some(call) = self.queued.pop_front() else { return };
        self.volume.set_time(now.as_nanos());
        match call.work {
            Work::Edit(ref edit) => self.apply(edit, &call).expect(IN_MEMORY),
            Work::Sync { inode, scope, .. } => {
                let ranges = vec![(inode, WHOLE_FILE)];
                let target = match scope {
                    SyncScope::All => SyncTarget::Inodes(ranges),
                    SyncScope::Data => SyncTarget::Data(ranges),
                };
                self.volume.begin_sync(&target).expect(IN_MEMORY);
                if let Some(log) = &mut self.write_log {
                    log.begin_sync(inode);
                }
                self.unfinished_syncs.push_back(call);
            }
            Work::Barrier => self.unfinished_syncs.push_back(call),
            Work::Close(file) => self.volume.close(file).expect(IN_MEMORY),
            Work::Evict(file) => self.volume.revive_dropped_pages(file),
            Work::Stall(_) | Work::Refusal | Work::Read(_) => {}
        }

        // Removed files are kept until their removal is durable, and must not fill the memory.
        if self.volume.used_pages() > 2 * (self.settings.max_bytes / PAGE) {
            self.volume.commit_all();
        }
    }

    fn apply(&mut self, edit: &Edit, call: &Call) -> io::Result<()> {
        let volume = &mut self.volume;
        if let Some(log) = &mut self.write_log {
            log.note_edit(edit, &volume.cache);
        }

        match *edit {
            Edit::Write { file, offset, ref bytes } => {
                volume.write(file, &(offset..offset + bytes.len() as u64), volume.cache.size_of(file))?;
            }
            Edit::Resize { file, size } => {
                let change = SizeChange { from: volume.cache.size_of(file), to: size };
                volume.change_size(file, call.path.to_string(), change);
            }
            Edit::CreateFile(ref entry) => {
                let file = entry.target.expect("a new name leads somewhere");
                volume.add_empty_file(file);
                volume.mark_created(file);
            }
            Edit::CreateFolder(_) | Edit::Names(..) => {}
        }
        volume.cache.apply(edit);

        let (change, entries) = match edit {
            Edit::CreateFile(entry) | Edit::CreateFolder(entry) => (NameChange::Create, vec![entry.clone()]),
            Edit::Names(change, entries) => (*change, entries.clone()),
            Edit::Write { .. } | Edit::Resize { .. } => return Ok(()),
        };
        let paths = [&call.path].into_iter().chain(&call.new_path).map(ToString::to_string).collect();
        volume.change_names(change, paths, entries)
    }

    /// Returns whether a sync has begun and not ended.
    pub fn is_syncing(&self) -> bool {
        !self.unfinished_syncs.is_empty()
    }

    /// Ends the oldest sync or barrier. If it fails, returns what observers see of that.
    pub fn end_sync(&mut self) -> Option<FileOperation> {
        let call = self.unfinished_syncs.pop_front()?;
        let Work::Sync { inode, outcome, .. } = call.work else { return None };
        self.volume.end_sync(outcome);
        self.view.lock().finished_syncs += 1;
        match outcome {
            SyncOutcome::Durable => {
                if let Some(log) = &mut self.write_log {
                    log.end_sync(inode);
                }
                None
            }
            SyncOutcome::Failed => {
                Some(FileOperation { error: Some("EIO".to_owned()), ..call.to_operation()? })
            }
        }
    }

    /// Performs the calls of a handler in no time. Returns whether one was a background sync.
    pub(crate) fn finish_calls(&mut self) -> bool {
        self.queue_calls();
        let has_background_sync = self.queued.iter().any(|call| call.timing() == CallTiming::BackgroundSync);
        while !self.queued.is_empty() {
            self.perform_call(Time::ZERO);
            self.end_sync();
        }
        has_background_sync
    }

    /// Returns the highest number for [`DataLoss::AllButState`] that is worth a run now, or 0 if none is.
    pub fn last_crash_state(&self) -> u32 {
        if self.volume.has_unsynced_changes() {
            NONE_KEPT + EXPLORED_STATES
        } else {
            u32::from(!self.queued.is_empty())
        }
    }

    /// Does what [`take_down`](FileDisk::take_down) does, for a loss that is not random.
    pub(crate) fn restart(&mut self, loss: DataLoss) {
        self.take_down(loss, &mut self.listing_key.stream());
    }

    /// Ends an incarnation. Returns the unsynced changes that are lost, in words that follow "n1 loses".
    pub fn take_down(&mut self, loss: DataLoss, stream: &mut Stream) -> Option<String> {
        let loss = self.prepare_loss(loss);
        self.queued.clear();
        self.unfinished_syncs.clear();
        self.volume.abandon_syncs(loss);

        let mut unread_losses = std::mem::take(&mut self.view.lock().unread_losses);
        let mut text = None;
        match loss {
            DataLoss::Nothing => self.volume.close_all().expect(IN_MEMORY),
            DataLoss::WholeDisk => self.volume = Volume::new(self.settings.model, Tree::new(), 0),
            DataLoss::SomeUnsynced | DataLoss::AllUnsynced | DataLoss::AllButState(_) => {
                text = self.lose_power(loss, stream, &mut unread_losses);
            }
        }

        self.begin_view(unread_losses);
        text
    }

    /// Creates the view of the next incarnation.
    fn begin_view(&mut self, unread_losses: BTreeSet<String>) {
        let mut view = self.to_view();
        view.has_disk = true;
        view.unread_losses = unread_losses;
        view.damage = self.damage.clone().filter(|damage| damage.is_in(&self.volume.cache));
        self.view = view.into_shared();
    }

    /// Begins to keep the writes that damage can hit, unless the disk has had its damage.
    pub fn expect_damage(&mut self) {
        if self.damage.is_none() {
            self.write_log.get_or_insert_default();
        }
    }

    /// Draws damage for a disk that has just lost power, if it can have any.
    pub fn draw_damage(&self, kind: DamageKind, stream: &mut Stream) -> Option<Damage> {
        self.write_log.as_ref()?.draw_damage(kind, &self.volume.cache, stream)
    }

    /// Applies that damage, and returns it in words that follow "n1 loses".
    pub fn apply_damage(&mut self, damage: Damage) -> String {
        self.overwrite(damage.file, damage.offset, damage.bad.clone());
        let mut unread_losses = std::mem::take(&mut self.view.lock().unread_losses);
        unread_losses.insert(damage.path.to_string());

        let text = damage.describe();
        self.write_log = None;
        self.damage = Some(damage);
        self.begin_view(unread_losses);
        text
    }

    /// Restores the damaged bytes of a node that is down, and returns a line that says so.
    pub fn mend_damage(&mut self) -> Option<String> {
        let text = self.view.lock().mend_damage();
        self.follow_mending();
        text
    }

    /// Writes to the volume what the view has mended.
    fn follow_mending(&mut self) {
        let mended = self.view.lock().mended.take();
        if let Some(Damage { file, offset, good, .. }) = mended {
            self.overwrite(file, offset, good);
        }
    }

    /// Replaces durable bytes of a file.
    fn overwrite(&mut self, file: Inode, offset: u64, bytes: Vec<u8>) {
        let volume = &mut self.volume;
        let range = offset..offset + bytes.len() as u64;
        volume.write(file, &range, volume.cache.size_of(file)).expect(IN_MEMORY);
        volume.cache.apply(&Edit::Write { file, offset, bytes });
        volume.begin_sync(&SyncTarget::Data(vec![(file, range)])).expect(IN_MEMORY);
        volume.end_sync(SyncOutcome::Durable);
    }

    /// Returns what a loss means for the volume, and makes durable what it is certain to keep.
    fn prepare_loss(&mut self, loss: DataLoss) -> DataLoss {
        match loss {
            DataLoss::AllButState(ALL_KEPT) => {
                self.volume.abandon_syncs(DataLoss::Nothing);
                self.volume.begin_sync(&SyncTarget::Everything).expect(IN_MEMORY);
                self.volume.end_sync(SyncOutcome::Durable);
                DataLoss::AllUnsynced
            }
            DataLoss::AllButState(0 | NONE_KEPT) => DataLoss::AllUnsynced,
            DataLoss::AllButState(number) => DataLoss::AllButState(number - NONE_KEPT),
            DataLoss::Nothing | DataLoss::SomeUnsynced | DataLoss::AllUnsynced | DataLoss::WholeDisk => loss,
        }
    }

    fn lose_power(
        &mut self,
        loss: DataLoss,
        stream: &mut Stream,
        paths: &mut BTreeSet<String>,
    ) -> Option<String> {
        let written = self.volume.cache.clone();
        let mut survival = self.volume.begin_power_loss(loss, stream).expect(IN_MEMORY);
        if let Some(stream) = &mut survival {
            let promised = self.settings.sector_bytes;
            let sector_bytes = stream.pick_one(&TORN_UNITS).max(promised);
            self.volume.tearing = Tearing { sector_bytes, size_unit: promised as u64 };
        }

        let losses = self.volume.lose_power(survival).expect(IN_MEMORY);
        self.rebuild_folders();
        self.volume.end_power_loss(&losses);
        self.volume.commit_all();

        let left = &self.volume.cache;
        let old_paths: BTreeMap<_, _> = written.list_paths(ROOT, ROOT_PATH.into()).into_iter().collect();
        let name = |file| {
            let remark = left.files.get(&file).map(|image| describe_remains(&written.files[&file], image));
            Some(LostFile { path: old_paths.get(&file)?.to_string(), remark })
        };
        losses.describe(&name, |_| true, paths)
    }

    /// Gives each folder its durable entries. A folder with two durable names keeps only one.
    fn rebuild_folders(&mut self) {
        let mut visited = BTreeSet::new();
        let mut pending = vec![ROOT];
        while let Some(folder) = pending.pop() {
            let mut names = BTreeMap::new();
            for (name, inode) in self.volume.journal.list_durable_names(folder) {
                if self.volume.cache.is_folder(inode) && visited.insert(inode) {
                    pending.push(inode);
                } else if !self.volume.has_file(inode) {
                    self.volume.drop_durable_name(folder, name);
                    continue;
                }
                names.insert(name, inode);
            }
            self.volume.cache.folders.insert(folder, names);
        }
    }
}
