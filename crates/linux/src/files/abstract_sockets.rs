//! The abstract names of Unix sockets (unix(7)).
//! The kernel gets a name that only this node has, and the program gets its own back.

use nix::libc;

use super::disks::Errno;
use super::host::SharedHost;
use super::unix_sockets::{ADDRESS_BYTES, FAMILY};
use crate::machine::private_names::PrivateNames;
use crate::ptrace::arguments::Message;
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::Action;
use crate::table::{Data, Direction, SocketAddress, SocketCall};

fn to_address(name: &[u8]) -> Vec<u8> {
    [&FAMILY[..], &[0], name].concat()
}

fn with_names<T>(host: &SharedHost, caller: &Caller<'_>, action: impl FnOnce(&mut PrivateNames) -> T) -> T {
    action(&mut host.lock().kernel(caller.process().incarnation.node).abstract_sockets)
}

/// Carries out a bind(2). Without a name it chooses five hexadecimal digits, as Linux does.
pub(super) fn bind(host: &SharedHost, caller: &mut Caller<'_>, name: Option<Vec<u8>>) -> Action {
    let real = with_names(host, caller, |names| {
        let name = name.unwrap_or_else(|| format!("{:05x}", names.count()).into());
        to_address(names.add(&name).as_bytes())
    });
    let call = caller.call.with_argument(2, real.len() as u64);
    caller.execute_with(call, &[(1, real)]).err().unwrap_or(Action::Continue)
}

/// Returns the real address for a name to which a call connects or sends.
pub(super) fn find_destination(
    host: &SharedHost,
    caller: &Caller<'_>,
    name: &[u8],
) -> Result<Vec<u8>, Errno> {
    let real = with_names(host, caller, |names| names.to_real(name)).ok_or(libc::ECONNREFUSED)?;
    Ok(to_address(real.as_bytes()))
}

/// Attempts a call that may return abstract names, and translates them. Returns `None` for any other call.
pub(crate) fn attempt_with_given_names(
    host: &SharedHost,
    caller: &mut Caller<'_>,
    request: SocketCall,
) -> Option<Action> {
    if with_names(host, caller, |names| names.count()) == 0 {
        return None;
    }

    let places = list_returned_addresses(caller, request);
    let buffers: Vec<AddressBuffer> =
        places.into_iter().filter_map(|place| AddressBuffer::read(caller, place)).collect();
    if buffers.is_empty() {
        return None;
    }

    let action = caller.attempt_in_kernel();
    for buffer in buffers {
        with_names(host, caller, |names| buffer.translate(caller, names));
    }
    Some(action)
}

fn list_returned_addresses(caller: &Caller<'_>, request: SocketCall) -> Vec<SocketAddress> {
    match request {
        SocketCall::Name(_, place) | SocketCall::Accept { peer: place, .. } => vec![place],
        SocketCall::Transfer(transfer) if transfer.direction == Direction::Read => {
            let count = if let Data::Messages(_, count) = transfer.data {
                count.min(libc::UIO_MAXIOV as u32)
            } else {
                1
            };

            let messages =
                (0..count).map_while(|index| Message::read(transfer, index.into(), caller.memory()).ok());
            messages.map(|message| [message.peer, message.peer_length]).collect()
        }
        _ => Vec::new(),
    }
}

/// The memory to which a call writes an address.
struct AddressBuffer {
    place: SocketAddress,
    /// What it held before the call. That comes back where the real name was longer.
    content: Vec<u8>,
}

impl AddressBuffer {
    fn read(caller: &Caller<'_>, place: SocketAddress) -> Option<AddressBuffer> {
        let [address, length_address] = place;
        let capacity = caller.memory().read_u32(length_address)? as usize;
        let content = caller.memory().read(address, capacity.min(ADDRESS_BYTES)).ok()?;
        (address != 0).then_some(AddressBuffer { place, content })
    }

    fn translate(mut self, caller: &Caller<'_>, names: &PrivateNames) -> Option<()> {
        let returned = AddressBuffer::read(caller, self.place)?.content;
        let given = to_address(names.to_given(returned.strip_prefix(&to_address(&[])[..])?)?);
        let length = given.len().min(self.content.len());
        self.content[..length].copy_from_slice(&given[..length]);

        let [address, length_address] = self.place;
        caller.memory().write(address, &self.content).ok()?;
        caller.memory().write(length_address, &(given.len() as u32).to_le_bytes()).ok()
    }
}
