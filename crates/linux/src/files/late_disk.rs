//! The disk that a node without `--disk` mounts before it first changes a file, so that the machine's files
//! stay as they are.
//!
//! The plain version mounts it at the start. But most programs change no file, and without a disk they stop
//! at fewer calls, and can be forked from a template.

use nix::libc;
use rumormill_node::base::id::NodeId;

use super::disks::Disks;
use super::host_calls::HostCall;
use super::{Mount, NodeFiles};
use crate::ptrace::tracee::RESTART_ALWAYS;
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::{Action, fail};
use crate::table::{CallPath, PathCall, encode_disk_filter};

/// Where a node gets its disk, and whether it needs one.
#[derive(Debug)]
pub(crate) struct LateDisk {
    disks: Disks,
    is_needed: bool,
}

impl LateDisk {
    pub(crate) fn new(disks: Disks, node: NodeId) -> LateDisk {
        // After a restart, the node must find the files of its earlier process.
        LateDisk { is_needed: disks.has_disk(node), disks }
    }
}

impl NodeFiles {
    /// If a call would change a file of the machine, mounts the disk, and makes the call begin again.
    pub(super) fn mount_before_change(
        &mut self,
        caller: &mut Caller<'_>,
        usage: PathCall,
        paths: &[CallPath],
    ) -> Option<Action> {
        let late_disk = self.late_disk.as_mut()?;
        let call = HostCall { host: &self.host, caller, real_path: None };
        late_disk.is_needed |= paths.iter().any(|path| call.would_change(usage, *path));
        self.prepare_late_disk(caller)
    }

    /// If the node needs its disk, mounts it, and makes the calling process stop at all calls that concern
    /// it. Returns an action if the call must begin again, or fails.
    ///
    /// A process reaches a file of the disk only by a call that stops it in any run, so none can come too
    /// late.
    pub(super) fn prepare_late_disk(&mut self, caller: &mut Caller<'_>) -> Option<Action> {
        let late_disk = self.late_disk.as_ref().filter(|late_disk| late_disk.is_needed)?;
        if caller.process().has_late_disk_filter {
            return None;
        }

        if self.mount.is_none() {
            let process = caller.process();
            // The disks keep the error, which ends the run.
            let Ok(mount) = Mount::new(&late_disk.disks, process.incarnation, &process.machine) else {
                return Some(fail(libc::EIO));
            };
            self.mount = Some(mount.with_instant_syncs());
        }

        caller.tracee.postpone_call(RESTART_ALWAYS);
        if let Err(error) = caller.add_filter(&encode_disk_filter()) {
            let text = format!(
                "it changes files, and the system has refused the seccomp filter that keeps them private \
                 ({error}); --real-files lets it change yours"
            );
            caller.notes().give_up(&std::io::Error::other(text));
        }

        caller.process_mut().has_late_disk_filter = true;
        Some(Action::Continue)
    }
}
