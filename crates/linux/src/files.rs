//! The files of a node: its simulated disk, if it has one, and the files of the real machine, which get
//! virtual times and ids.
//!
//! Each call goes to the disk first, whose resolver decides whether a path may reach the machine.
//! Only then do the other steps see it.

use std::ops::RangeInclusive;

use nix::libc::{self, EPERM};

use crate::machine::kernel_files::Reader;
use crate::machine::proc_files::ProcFile;
use crate::machine::random;
use crate::network::SocketTable;
use crate::ptrace::arguments::Message;
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::{Action, fail};
use crate::system::lock;
use crate::table::{CallPath, FileCall, FileCopy, ObjectCall, Owner, PathCall, StatLayout, Transfer};
use crate::{Caveat, Gap};

pub(crate) mod abstract_sockets;
mod disk_calls;
pub(crate) mod disks;
pub(crate) mod fence;
pub(crate) mod host;
mod host_calls;
pub(crate) mod host_name;
pub(crate) mod late_disk;
mod machine_paths;
mod objects;
mod proc_calls;
pub(crate) mod unix_sockets;

pub use disk_calls::Mount;
use disk_calls::{DiskCall, Handled};
use disks::StandIns;
use host::SharedHost;
use host_calls::HostCall;
use late_disk::LateDisk;
use proc_calls::{ProcRead, ProcSnapshot};

/// What the tracer knows about the files of a node.
#[derive(Debug, Default)]
pub(crate) struct NodeFiles {
    pub(crate) host: SharedHost,
    /// `None` unless the node has a simulated disk.
    pub(crate) mount: Option<Mount>,
    /// `None` if the node has had a disk from its start, or may change the machine's files.
    pub(crate) late_disk: Option<LateDisk>,
    /// Whether the process is to become a template.
    /// It then belongs to no run, and stops before it changes a file or looks at a changed one.
    pub(crate) is_template: bool,
    proc_snapshot: ProcSnapshot,
    /// `None` if the disk has them, or no path has been used yet.
    stand_ins: Option<StandIns>,
}

/// Returns whether the tracer answers the reads of the open file with this name.
pub(crate) fn has_emulated_content(name: &str) -> bool {
    matches!(name, "/dev/urandom" | "/dev/random" | "/dev/hwrng" | "/proc/sys/kernel/random/uuid")
        || ProcFile::from_path(name).is_some()
}

impl NodeFiles {
    /// Lets the disk handle a call.
    /// Returns `None` if there is no disk, or if the call is to be treated as without one.
    fn ask_disk(
        &mut self,
        caller: &mut Caller<'_>,
        handle: impl FnOnce(&mut DiskCall<'_, '_>) -> Handled,
    ) -> Option<Action> {
        let mut disk_call = DiskCall { mount: self.mount.as_mut()?, host: &self.host, caller };
        handle(&mut disk_call).unwrap_or_else(|error| {
            // An error of the real file system also ends the run.
            disk_call.disk().error.get_or_insert(error);
            Some(fail(libc::EIO))
        })
    }

    /// Like `ask_disk`, for what must happen only once for each call.
    fn ask_disk_once(
        &mut self,
        caller: &mut Caller<'_>,
        handle: impl FnOnce(&mut DiskCall<'_, '_>) -> Handled,
    ) -> Option<Action> {
        if caller.is_retry { None } else { self.ask_disk(caller, handle) }
    }

    /// Lets the machine's files see a call. Returns `None` if it needs nothing but the kernel.
    fn ask_host(
        &self,
        caller: &mut Caller<'_>,
        handle: impl FnOnce(&mut HostCall<'_, '_>) -> Option<Action>,
    ) -> Option<Action> {
        if caller.is_retry || self.is_template {
            None
        } else {
            handle(&mut HostCall { host: &self.host, caller, real_path: None })
        }
    }

    /// Brings the disk up to date before any call.
    /// Returns an action if the disk refuses the call, or if the call must begin again.
    pub(crate) fn prepare_call(&mut self, caller: &mut Caller<'_>) -> Option<Action> {
        if let Some(action) = self.prepare_late_disk(caller) {
            return Some(action);
        }

        self.ask_disk(caller, |disk| {
            let row = disk.caller.call.row();
            let arguments = disk.caller.call.arguments;
            if let Some(errno) = row.errno_with_disk {
                // Programs do without the other calls, as on an old kernel.
                if errno == EPERM || row.gap.is_some() {
                    disk.caller.notes().add_gap(Gap::Refused(row.name));
                }
                return Ok(Some(fail(errno)));
            }

            if !disk.caller.is_retry && disk.reopen_copied_files() {
                return Ok(Some(Action::Continue));
            }

            // A series of closes is reported at its end.
            if !matches!(row.owner, Owner::Closing(decode) if decode(arguments).is_some()) {
                disk.catch_up()?;
            }
            Ok(None)
        })
    }

    pub(crate) fn handle_path_call(
        &mut self,
        caller: &mut Caller<'_>,
        sockets: Option<&SocketTable>,
        usage: PathCall,
    ) -> Action {
        let paths = caller.call.paths(usage);
        if let Some(action) = self.ask_disk(caller, |disk| disk.handle_path_call(usage, &paths)) {
            return action;
        }

        if self.mount.is_none() {
            let process = caller.process();
            let stand_ins = self
                .stand_ins
                .get_or_insert_with(|| StandIns::new(process.incarnation.node, &process.machine));
            if let Some(action) =
                paths.iter().find_map(|path| machine_paths::redirect_by_name(caller, stand_ins, usage, *path))
            {
                return action;
            }

            if let Some(action) = self.mount_before_change(caller, usage, &paths) {
                return action;
            }
            if usage == PathCall::ChangeRoot {
                caller.notes().add_gap(Gap::Named("chroot without a disk"));
            }
        }

        let action = match usage {
            PathCall::Space(address) => host_calls::fix_disk_space(caller, address),
            _ => self.ask_host(caller, |host| host.handle_path_call(usage, paths[0], sockets)),
        };

        match action {
            Some(action) => action,
            None if caller.call.row().is_lookup => proc_calls::look_up(caller, usage, paths[0]),
            None => caller.leave_to_kernel(),
        }
    }

    pub(crate) fn handle_file_call(
        &mut self,
        caller: &mut Caller<'_>,
        sockets: Option<&SocketTable>,
        request: FileCall,
    ) -> Action {
        if let Some(action) = self.ask_disk(caller, |disk| disk.handle_file_call(request)) {
            return action;
        }

        let action = match request {
            FileCall::Stat { fd, address } => self.ask_host(caller, |host| {
                host.answer_status(CallPath::of_descriptor(fd as i32), StatLayout::Stat, address, sockets)
            }),
            FileCall::Space { address, .. } => host_calls::fix_disk_space(caller, address),
            FileCall::List { fd, address, capacity } => {
                self.ask_host(caller, |host| host.list_folder(fd, address)).or_else(|| {
                    let path = caller.process().file_name(fd)?;
                    self.read_in_proc(caller, &path, fd, ProcRead::Entries { address, capacity })
                })
            }
            // The tracer must see where the code of a library lies.
            FileCall::Map { .. } if caller.call.is_trapped() => Some(caller.begin_attempt()),
            _ => None,
        };

        action.unwrap_or_else(|| caller.leave_to_kernel())
    }

    pub(crate) fn handle_object_call(&mut self, caller: &mut Caller<'_>, request: ObjectCall) -> Action {
        match (request, &self.mount) {
            (ObjectCall::Get(lookup), Some(mount)) => objects::get_private(caller, &mount.disk, lookup),
            (ObjectCall::Get(lookup), None) => objects::get_shared(caller, &self.host, lookup),
            (ObjectCall::Change(kind, id), Some(mount)) => objects::change_private(&mount.disk, kind, id),
            (ObjectCall::NameQueue(address), Some(_)) => {
                objects::name_private_queue(caller, &self.host, address)
            }
            (ObjectCall::Change(..) | ObjectCall::NameQueue(_), None) => Action::Continue,
        }
    }

    /// Handles a call that changes the user or the group.
    /// `user` is the new effective user, if the call sets one.
    pub(crate) fn change_user(&mut self, caller: &mut Caller<'_>, user: Option<u32>) -> Action {
        if let Some(user) = user.filter(|user| *user != 0 && *user != u32::MAX)
            && let Some(action) = self.ask_disk(caller, |disk| disk.disk().hand_over_to(user).map(|()| None))
        {
            return action;
        }

        if let Err(action) = caller.execute(caller.call) {
            return action;
        }
        if let Err(error) = std::fs::read_link(format!("/proc/{}/exe", caller.tracee.0)) {
            caller.notes().give_up(&error);
        }
        Action::Continue
    }

    /// Handles a write to a file on the disk. Returns `None` for any other file.
    pub(crate) fn write(&mut self, caller: &mut Caller<'_>, transfer: Transfer) -> Option<Action> {
        self.ask_disk_once(caller, |disk| disk.handle_write(transfer))
    }

    /// Handles a copy to a file on the disk. Returns `None` if the kernel may simply carry it out.
    pub(crate) fn copy(&mut self, caller: &mut Caller<'_>, copy: FileCopy) -> Option<Action> {
        self.ask_disk_once(caller, |disk| disk.handle_copy(copy))
    }

    /// Begins the sync of a copy that has moved this many bytes, if its target has O_DSYNC and is on the
    /// disk.
    pub(crate) fn sync_copy(
        &mut self,
        caller: &mut Caller<'_>,
        copy: FileCopy,
        count: u64,
    ) -> Option<Action> {
        self.ask_disk(caller, |disk| disk.sync_copy(copy, count))
    }

    /// Emulates a read of /dev/urandom, /dev/random or a file of /proc with ids or measurements.
    /// Returns `None` for other files.
    pub(crate) fn read_special_file(
        &mut self,
        caller: &mut Caller<'_>,
        transfer: Transfer,
    ) -> Option<Action> {
        match caller.process().file_name(transfer.fd)?.as_str() {
            "/dev/urandom" | "/dev/random" => {
                let buffers = Message::read_or_empty(transfer, caller.memory()).buffers;
                Some(Action::Return(random::fill_buffers(caller.process_mut(), &buffers)))
            }
            // These reads end after one page if a signal or an interrupt is pending.
            "/dev/zero" | "/dev/full" => Some(Action::Return(caller.run_undisturbed(&{ caller.call }))),
            "/dev/hwrng" | "/proc/sys/kernel/random/uuid" => {
                caller.notes().add_caveat(Caveat::KernelRandom);
                None
            }
            path => self.read_in_proc(caller, path, transfer.fd, ProcRead::Content(transfer)),
        }
    }

    fn read_in_proc(&mut self, caller: &Caller<'_>, path: &str, fd: u64, read: ProcRead) -> Option<Action> {
        if !path.starts_with("/proc") {
            return None;
        }
        let process = caller.process();
        let is_all_private = self.mount.as_ref().is_some_and(|mount| lock(&mount.disk).is_all_private());
        let mut host = self.host.lock();
        let reader = Reader { process, kernel: host.kernel(process.incarnation.node), is_all_private };
        self.proc_snapshot.read(caller, reader, path, fd, read)
    }

    /// Notes that a process is about to close these descriptors.
    pub(crate) fn note_closing(&mut self, pid: i32, fds: &RangeInclusive<u32>) {
        if let Some(mount) = &mut self.mount {
            mount.open_files.note_closing(pid, fds);
        }
    }
}
