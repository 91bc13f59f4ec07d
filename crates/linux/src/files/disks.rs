//! The simulated disks of traced programs (`--disk`): one private folder for each node, which a crash treats
//! like a power loss.
//!
//! The files are real, so the kernel serves reads, writes, locks and memory maps. Next to them, a volume has
//! what a real disk would hold. Nothing here knows how long a sync takes or when a fault begins: the
//! simulator decides that, as it does for Rust nodes.

use std::io;
use std::sync::{Arc, Mutex};

use rumormill_node::base::hash::IndexMap;
use rumormill_node::base::id::NodeId;
use rumormill_node::base::rng::Stream;
use rumormill_node::base::rounded::format_seconds;
use rumormill_node::base::text::format_count;
use rumormill_node::base::time::Time;
use rumormill_node::node::file_operation::FileOperation;
use rumormill_node::node::program_disks::{DataLoss, ProgramDisks, SyncOutcome};
use rumormill_node::node::volume::EXPLORED_STATES;

use crate::system::lock;
use crate::{DiskOptions, Incarnation, MachineOptions, PrivatePaths};

mod answers;
mod changes;
mod copies;
mod disk;
mod full;
mod log_text;
mod lower_layer;
mod operations;
mod paths;
mod project_path;
mod real_files;
mod real_folder;
mod reboot;
mod resolver;
mod stand_ins;

pub use copies::KeptDisks;
pub(crate) use disk::Disk;
pub use full::SpaceFault;
pub(crate) use log_text::MAX_LOG_BYTES;
pub(crate) use lower_layer::with_rights;
pub(crate) use resolver::{Errno, Found, Lookup, Resolved, is_of_kernel, to_errno};
pub(crate) use rumormill_node::node::volume::{Inode, NameChange, SizeChange, SyncTarget, WHOLE_FILE};
pub(crate) use stand_ins::{CONTROL_GROUPS, StandIns};

/// Maximum number of crashes whose losses a report lists.
const MAX_LISTED_CRASHES: usize = 5;

pub(crate) type SharedDisk = Arc<Mutex<Disk>>;

/// A handle to the disks of one run.
/// A disk is removed when the last handle and the last process that uses it are gone.
#[derive(Clone, Debug)]
pub struct Disks(Arc<Mutex<RunDisks>>);

#[derive(Debug)]
struct RunDisks {
    options: DiskOptions,
    by_node: IndexMap<NodeId, SharedDisk>,
    /// The disks whose data some nodes begin with.
    prepared: IndexMap<NodeId, SharedDisk>,
    power_loss_counts: IndexMap<NodeId, u32>,
    /// What each crash has lost.
    losses: Vec<(Time, NodeId, String)>,
    /// The first error of a disk that has been wiped, or could not be created.
    error: Option<io::Error>,
}

impl Disks {
    pub fn new(options: &DiskOptions) -> Disks {
        let disks = RunDisks {
            options: options.clone(),
            by_node: IndexMap::default(),
            prepared: IndexMap::default(),
            power_loss_counts: IndexMap::default(),
            losses: Vec::new(),
            error: None,
        };
        Disks(Arc::new(Mutex::new(disks)))
    }

    /// Returns the disk of a node. Creates it if there is none.
    pub(crate) fn mount(
        &self,
        incarnation: Incarnation,
        machine: &Arc<MachineOptions>,
    ) -> io::Result<SharedDisk> {
        if let Some(disk) = self.find(incarnation.node) {
            return Ok(disk);
        }

        let disks = &mut *lock(&self.0);
        let mut options = disks.options.clone();
        if let Some(prepared) = disks.prepared.get(&incarnation.node) {
            options.initial_content = Some(lock(prepared).root().join(paths::DATA));
        }

        let disk = Disk::create(&options, incarnation, machine).map_err(|error| {
            disks.error.get_or_insert(explain(incarnation.node, &error));
            explain(incarnation.node, &error)
        })?;
        Ok(Arc::clone(disks.by_node.entry(incarnation.node).or_insert(Arc::new(Mutex::new(disk)))))
    }

    /// Lets each new disk of a node begin with the data that the node has in `source`.
    pub fn begin_with_data_of(&self, node: NodeId, source: &Disks) {
        let prepared = source.find(node).map(|disk| (node, disk));
        lock(&self.0).prepared.extend(prepared);
    }

    /// Returns whether a process of a node has mounted its disk.
    pub fn has_disk(&self, node: NodeId) -> bool {
        self.find(node).is_some()
    }

    /// Returns whether the data folder of a node has any entry.
    pub fn has_data(&self, node: NodeId) -> bool {
        let entries = self.find(node).and_then(|disk| lock(&disk).root().join(paths::DATA).read_dir().ok());
        entries.is_some_and(|mut entries| entries.next().is_some())
    }

    fn find(&self, node: NodeId) -> Option<SharedDisk> {
        lock(&self.0).by_node.get(&node).cloned()
    }

    /// Returns all disks, by ascending node.
    fn list(&self) -> Vec<(NodeId, SharedDisk)> {
        let mut disks: Vec<_> = lock(&self.0).by_node.clone().into_iter().collect();
        disks.sort_by_key(|(node, _)| *node);
        disks
    }

    /// Returns whether nodes can change only those files of the machine that the user has listed.
    pub(crate) fn is_all_private(&self) -> bool {
        lock(&self.0).options.private_paths != PrivatePaths::Usual
    }

    /// Returns how many syncs the processes of a node have begun since the last call.
    /// The simulator must be told of each.
    pub fn take_new_syncs(&self, node: NodeId) -> usize {
        self.find(node).map_or(0, |disk| std::mem::take(&mut lock(&disk).new_sync_count))
    }

    /// Returns what the processes of a node have done to its files since the last call.
    pub fn take_operations(&self, node: NodeId) -> Vec<FileOperation> {
        self.find(node).map_or_else(Vec::new, |disk| lock(&disk).take_operations())
    }

    /// Returns the whole lines that the processes of a node have written to log files since the last call.
    pub fn take_log_lines(&self, node: NodeId) -> Vec<u8> {
        self.find(node).map_or_else(Vec::new, |disk| std::mem::take(&mut lock(&disk).log_text.lines))
    }

    /// Treats the unfinished lines in the log files of a node as whole ones.
    pub fn end_log_lines(&self, node: NodeId) {
        if let Some(disk) = self.find(node) {
            lock(&disk).log_text.end_lines();
        }
    }

    /// Completes the syncs that a node has begun, and that no simulator will end.
    pub fn end_syncs_of(&self, node: NodeId) {
        if let Some(disk) = self.find(node) {
            let disk = &mut *lock(&disk);
            while !disk.sync_operations.is_empty() {
                disk.end_sync(SyncOutcome::Durable);
            }
        }
    }

    /// Sets the fault that fills the disk of a node, if any.
    /// One that is already set keeps the space that it has left.
    pub fn set_space_fault(&self, node: NodeId, fault: Option<SpaceFault>) {
        let Some(disk) = self.find(node) else { return };
        let present = &mut lock(&disk).space_fault;
        if present.map(|fault| fault.id) != fault.map(|fault| fault.id) {
            *present = fault;
        }
    }

    /// Returns the id of that fault, if a program has noticed it since the last call.
    pub fn take_space_hit(&self, node: NodeId) -> Option<usize> {
        self.find(node).and_then(|disk| lock(&disk).space_hit.take())
    }

    pub fn count_power_losses(&self, node: NodeId) -> u32 {
        lock(&self.0).power_loss_counts.get(&node).copied().unwrap_or(0)
    }

    /// Returns whether a sync of this node has failed since its last start.
    pub fn has_failed(&self, node: NodeId) -> bool {
        self.find(node).is_some_and(|disk| lock(&disk).volume.has_failed_sync())
    }

    /// Returns the first error of the real file system.
    pub fn take_error(&self) -> Option<io::Error> {
        let earlier = lock(&self.0).error.take();
        earlier.or_else(|| {
            self.list().iter().find_map(|(node, disk)| Some(explain(*node, lock(disk).error.as_ref()?)))
        })
    }

    /// Returns a paragraph on what the first crashes have lost.
    pub fn describe_losses(&self) -> Option<String> {
        let losses = &lock(&self.0).losses;
        let mut text =
            format!("unsynced writes were lost at {}:", format_count(losses.len() as u64, "power cut"));
        for (time, node, lost) in losses.iter().take(MAX_LISTED_CRASHES) {
            text += &format!("\n  at {}, {node} lost {lost}", format_seconds(*time));
        }
        (!losses.is_empty()).then_some(text)
    }

    /// Returns the warnings that may explain a failure: of a full disk, and of a file that an earlier run has
    /// left.
    pub fn list_warnings(&self) -> [Option<String>; 2] {
        let disks = self.list();
        let full = disks.iter().find(|(_, disk)| lock(disk).was_full).map(|(node, _)| {
            format!("the disk of {node} was full, and a call failed with ENOSPC; --disk-size makes it larger")
        });

        let inherited = disks.iter().find_map(|(node, disk)| {
            let path = lock(disk).first_inherited_file.clone()?;
            Some(format!(
                "{node} opened {path} for writing, which existed before the run, so it began with that content; if it should \
                 begin without the file, use a path in $RUMORMILL_DATA"
            ))
        });
        [full, inherited]
    }
}

impl ProgramDisks for Disks {
    fn end_sync(&self, node: NodeId, outcome: SyncOutcome) {
        if let Some(disk) = self.find(node) {
            lock(&disk).end_sync(outcome);
        }
    }

    fn last_crash_state(&self, node: NodeId) -> u32 {
        let has_unsynced = self.find(node).is_some_and(|disk| lock(&disk).volume.has_unsynced_changes());
        if has_unsynced { EXPLORED_STATES } else { 0 }
    }

    fn take_down(&self, node: NodeId, now: Time, loss: DataLoss, stream: &mut Stream) -> Option<String> {
        if !matches!(loss, DataLoss::Nothing) {
            *lock(&self.0).power_loss_counts.entry(node).or_default() += 1;
        }

        let disk = self.find(node)?;
        let disk = &mut *lock(&disk);
        disk.volume.abandon_syncs(loss);
        disk.sync_operations.clear();
        disk.new_sync_count = 0;
        disk.operations.clear();
        disk.log_text = log_text::LogText::default();

        let losses = match loss {
            DataLoss::Nothing => disk.volume.close_all().map(|()| None),
            DataLoss::WholeDisk => {
                let disks = &mut *lock(&self.0);
                disks.by_node.swap_remove(&node);
                disks.error = disks.error.take().or(disk.error.as_ref().map(|error| explain(node, error)));
                return None;
            }
            DataLoss::SomeUnsynced | DataLoss::AllUnsynced | DataLoss::AllButState(_) => {
                disk.lose_power(loss, stream)
            }
        };

        let losses = losses.map_err(|error| _ = disk.error.get_or_insert(error)).ok()??;
        lock(&self.0).losses.push((now, node, losses.clone()));
        Some(losses)
    }
}

fn explain(node: NodeId, error: &io::Error) -> io::Error {
    io::Error::other(format!("the files behind the disk of {node} cannot be used: {error}"))
}
