//! The calls that read and set the host name and the domain name of a node.
//! Those that set one never reach the real kernel.

use std::mem::offset_of;

use nix::libc::{EFAULT, EINVAL, EPERM, utsname};

use super::host::SharedHost;
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::{Action, fail};
use crate::table::{NameCall, NameKind};

/// Size of each field of a `struct utsname`, with its final zero.
const FIELD_BYTES: usize = 65;

const FIELD_OFFSETS: [(NameKind, usize); 2] =
    [(NameKind::Host, offset_of!(utsname, nodename)), (NameKind::Domain, offset_of!(utsname, domainname))];

pub(crate) fn handle_name_call(caller: &mut Caller<'_>, host: &SharedHost, request: NameCall) -> Action {
    let node = caller.process().incarnation.node;
    match request {
        NameCall::Get(address) => {
            if let Err(action) = caller.execute(caller.call) {
                return action;
            }

            for (kind, offset) in FIELD_OFFSETS {
                if let Some(mut name) = host.lock().kernel(node).name(kind, caller.process()) {
                    name.resize(FIELD_BYTES, 0);
                    // The kernel has just written there.
                    _ = caller.memory().write(address + offset as u64, &name);
                }
            }
            Action::Continue
        }
        NameCall::Set { .. } if !caller.is_root() => fail(EPERM),
        NameCall::Set { length, .. } if length as usize >= FIELD_BYTES => fail(EINVAL),
        NameCall::Set { kind, address, length } => {
            let Ok(name) = caller.memory().read(address, length as usize) else { return fail(EFAULT) };
            host.lock().kernel(node).set_name(kind, name);
            Action::Return(0)
        }
    }
}
