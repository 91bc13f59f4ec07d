//! Finds and creates System V objects (sysvipc(7)) and POSIX message queues.
//! They are real, and are removed at the end of the run.

use nix::libc::{self, IPC_CREAT, IPC_PRIVATE};

use super::disks::SharedDisk;
use super::host::SharedHost;
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::{Action, fail};
use crate::system::lock;
use crate::table::{IpcKind, ObjectLookup};

/// Handles the call of a node with a disk. It has keys of its own, as if it were a machine.
pub(super) fn get_private(
    caller: &mut Caller<'_>,
    disk: &SharedDisk,
    ObjectLookup { kind, key, flags }: ObjectLookup,
) -> Action {
    let known = lock(disk).ipc_ids.get(&(kind, key)).copied();
    let exclusive = IPC_CREAT | libc::IPC_EXCL;
    match known.filter(|object| key != IPC_PRIVATE && kind.has_id(*object)) {
        Some(_) if flags & exclusive == exclusive => return fail(libc::EEXIST),
        Some(object) => return Action::Return(object.into()),
        None if key != IPC_PRIVATE && flags & IPC_CREAT == 0 => return fail(libc::ENOENT),
        None => {}
    }

    let created = caller.execute(caller.call.with_argument(0, IPC_PRIVATE as u64)).map(|object| {
        let mut disk = lock(disk);
        disk.ipc_ids.insert((kind, key), object as i32);
        disk.ipc_objects.add_object(kind, IPC_PRIVATE, object as i32);
    });
    created.err().unwrap_or(Action::Continue)
}

/// Handles the call of a node without a disk. It shares its keys with the machine.
pub(super) fn get_shared(
    caller: &mut Caller<'_>,
    host: &SharedHost,
    ObjectLookup { kind, key, flags }: ObjectLookup,
) -> Action {
    if key != IPC_PRIVATE && (flags & IPC_CREAT == 0 || kind.has_key(key)) {
        return Action::Continue;
    }
    let created =
        caller.execute(caller.call).map(|object| host.lock().leftovers.add_object(kind, key, object as i32));
    created.err().unwrap_or(Action::Continue)
}

/// Lets a node with a disk remove or give away only its own objects.
/// It can list the ids of all others, as `ipcrm --all` does.
pub(super) fn change_private(disk: &SharedDisk, kind: IpcKind, id: i32) -> Action {
    if lock(disk).ipc_objects.has_object(kind, IPC_PRIVATE, id) {
        Action::Continue
    } else {
        fail(libc::EINVAL)
    }
}

/// Carries out a call whose first argument names a message queue, with a name that only this node has.
pub(super) fn name_private_queue(caller: &mut Caller<'_>, host: &SharedHost, address: u64) -> Action {
    let name = match caller.memory().read_string(address) {
        None => return fail(libc::EFAULT),
        Some(name) if name.is_empty() => return fail(libc::ENOENT),
        Some(name) if name.contains(&b'/') => return fail(libc::EACCES),
        Some(name) => name,
    };
    let real = host.lock().kernel(caller.process().incarnation.node).message_queues.add(&name);
    caller.execute_with(caller.call, &[(0, real.into())]).err().unwrap_or(Action::Continue)
}
