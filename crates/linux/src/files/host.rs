//! The real machine as the nodes of one run share it: the files that they change, the sockets that they bind,
//! and what they leave behind.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use rumormill_node::base::hash::{IndexMap, IndexSet};
use rumormill_node::base::id::NodeId;
use rumormill_node::base::text::printable;
use rumormill_node::base::time::Time;

use super::disks::Disks;
use crate::Subnet;
use crate::machine::kernel::Kernel;
use crate::system::lock;

mod files;
mod leftovers;

pub(crate) use files::{FileId, FileRecord, Files, Origin, changed_at};
pub(crate) use leftovers::Leftovers;

/// A handle to the state of a run. When the last one is dropped, the [`Leftovers`] are removed.
#[derive(Clone, Debug, Default)]
pub struct SharedHost(Arc<Mutex<Host>>);

#[derive(Debug, Default)]
pub(crate) struct Host {
    pub(crate) files: Files,
    pub(crate) leftovers: Leftovers,
    subnet: Subnet,
    kernels: IndexMap<NodeId, Kernel>,
    /// The Unix sockets that processes of the run have bound outside their disks.
    pub(crate) own_sockets: IndexSet<FileId>,
    /// The first path of the machine that a process with a disk has changed, or opened for writing.
    pub(crate) first_change_outside_disk: Option<(NodeId, PathBuf)>,
}

impl Host {
    pub(crate) fn kernel(&mut self, node: NodeId) -> &mut Kernel {
        self.kernels.entry(node).or_default()
    }
}

impl SharedHost {
    pub(crate) fn lock(&self) -> MutexGuard<'_, Host> {
        lock(&self.0)
    }

    /// Boots a node that has lost power since its last start. `now` is the time of its own clock.
    pub fn start_kernel(&self, node: NodeId, power_loss_count: u32, now: Time) {
        let mut host = self.lock();
        let kernel = host.kernel(node);
        if kernel.power_loss_count != power_loss_count {
            kernel.reboot(power_loss_count, now);
        }
    }

    /// Returns whether a program has set the host name or the domain name of a node since its boot.
    pub fn is_renamed(&self, node: NodeId) -> bool {
        self.lock().kernel(node).is_renamed()
    }

    pub fn subnet(&self) -> Subnet {
        self.lock().subnet.clone()
    }

    /// Returns a warning if a process with a disk has changed the machine's files.
    pub fn describe_change_outside_disk(&self) -> Option<String> {
        let (node, path) = self.lock().first_change_outside_disk.clone()?;
        Some(format!(
            "{node} writes or syncs a file outside its simulated disk: {}; no crash affects that file, and all nodes and runs share \
             it; use a relative path, or one in $RUMORMILL_DATA",
            printable(&path.to_string_lossy())
        ))
    }

    /// Returns a warning if a node has written a file that still exists, unless the warning above is given or
    /// the user has listed it.
    pub fn describe_written_file(&self, disks: Option<&Disks>) -> Option<String> {
        if disks.is_some_and(Disks::is_all_private) {
            return None;
        }

        let host = &mut *self.lock();
        let (node, path) = host.files.find_written().filter(|_| host.first_change_outside_disk.is_none())?;

        // The file may have been renamed.
        let (words, path) = if path.exists() { ("", &*path) } else { ("a file in ", path.parent()?) };
        let relative = std::env::current_dir().ok().and_then(|folder| path.strip_prefix(folder).ok());
        let path = relative.map_or(path.to_owned(), |relative| Path::new(".").join(relative));
        let advice = match disks {
            Some(_) => {
                "this one is not on the node's disk, so use a relative path, or one in $RUMORMILL_DATA"
            }
            None => "without --real-files, each node has files of its own",
        };

        Some(format!(
            "{node} wrote {words}{}; files outlive a run and are shared by all nodes and seeds; {advice}",
            path.display()
        ))
    }
}
