//! Decides which Unix sockets a node with a disk or with simulated sockets may reach: only those that a
//! process of its run has bound.
//!
//! All others belong to services of the machine, such as its database, or nscd, which would query real DNS.
//! The rule is the same for each call that takes an address. An abstract name must have been bound by the
//! same node.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};

use nix::libc::{self, mmsghdr};

use super::disk_calls::{DiskCall, to_path};
use super::disks::{Errno, to_errno};
use super::host::{FileId, SharedHost};
use super::host_calls::to_own_path;
use super::{NodeFiles, abstract_sockets};
use crate::Gap;
use crate::ptrace::memory::encode_words;
use crate::scheduler::caller::Caller;
use crate::scheduler::notes::Notes;
use crate::scheduler::queues::{Action, fail};
use crate::table::{Data, Direction, SocketAddress, SocketCall, Transfer};

/// Number of bytes in a `struct sockaddr_un`.
pub(super) const ADDRESS_BYTES: usize = size_of::<libc::sockaddr_un>();

/// The first bytes of a `struct sockaddr_un`.
pub(super) const FAMILY: [u8; 2] = (libc::AF_UNIX as u16).to_le_bytes();

/// Maximum number of messages in one sendmmsg(2), as in Linux.
const MAX_MESSAGES: u64 = 1_024;

/// Maximum number of addresses of one sendmmsg(2) that are replaced, on the thread's stack.
/// The call then sends fewer messages.
const MAX_REPLACED_ADDRESSES: usize = 16;

/// The name in a `struct sockaddr_un`.
enum Name {
    Path(Vec<u8>),
    Abstract(Vec<u8>),
    /// With this, bind(2) chooses an abstract name.
    Empty,
}

/// The address that the kernel gets, or `None` if that is the program's own.
pub(super) type RealAddress = Option<Vec<u8>>;

/// A call of a node with a disk or with simulated sockets, which may have the address of a Unix socket.
struct SocketGuard<'a, 'b> {
    files: &'a mut NodeFiles,
    caller: &'a mut Caller<'b>,
}

/// Refuses, answers or carries out a call with the address of a Unix socket.
/// Returns `None` if the call may go on as it is.
pub(crate) fn guard(files: &mut NodeFiles, caller: &mut Caller<'_>, request: SocketCall) -> Option<Action> {
    let mut guard = SocketGuard { files, caller };
    let result = match request {
        SocketCall::Bind(address) => guard.read_name(address).map(|name| Some(guard.bind_unix_socket(name?))),
        SocketCall::Connect(address) => guard.send_to_argument(address, 1),
        SocketCall::Transfer(Transfer { direction: Direction::Write, data, peer, .. }) => match data {
            Data::Buffer(..) | Data::Vector(..) => guard.send_to_argument(peer, 4),
            Data::Message(header) => guard.send_messages(header, 1),
            Data::Messages(headers, count) => guard.send_messages(headers, count.into()),
        },
        SocketCall::Name(end, address) => {
            Ok(guard.on_disk().and_then(|mut disk| disk.answer_socket_name(end, address)))
        }
        _ => Ok(None),
    };

    result.unwrap_or_else(|errno| Some(fail(errno)))
}

/// Checks a destination outside the disk.
/// A socket that is not the run's behaves like one whose server has ended.
pub(super) fn check_socket_of_machine(
    host: &SharedHost,
    notes: &mut Notes,
    path: &Path,
    file: io::Result<Metadata>,
) -> Result<(), Errno> {
    let file = file.map_err(to_errno)?;
    if host.lock().own_sockets.contains(&FileId::of(&file)) {
        return Ok(());
    }
    // The C library tries the services in /run, and does not need them.
    if file.file_type().is_socket() && path.canonicalize().is_ok_and(|path| !path.starts_with("/run")) {
        notes.add_gap(Gap::Refused("a Unix socket that the run has not bound"));
    }
    Err(libc::ECONNREFUSED)
}

impl<'b> SocketGuard<'_, 'b> {
    fn on_disk(&mut self) -> Option<DiskCall<'_, 'b>> {
        Some(DiskCall { mount: self.files.mount.as_mut()?, host: &self.files.host, caller: self.caller })
    }

    /// Returns `None` for the address of another family, and for one that the kernel refuses.
    fn read_name(&mut self, [address, length]: SocketAddress) -> Result<Option<Name>, Errno> {
        let length = length as u32 as usize;
        if address == 0 || length > ADDRESS_BYTES {
            return Ok(None);
        }

        let bytes = self.caller.memory().read(address, length).or(Err(libc::EFAULT))?;
        Ok(bytes.strip_prefix(&FAMILY).map(|name| match name {
            [] => Name::Empty,
            [0, name @ ..] => Name::Abstract(name.to_vec()),
            path => Name::Path(path.iter().copied().take_while(|byte| *byte != 0).collect()),
        }))
    }

    /// Returns the path by which this process reaches the file that a thread without a disk names.
    fn locate_without_disk(&self, text: &[u8]) -> PathBuf {
        let thread = self.caller.tracee.0;
        let path = to_path(text);
        to_own_path(thread, path).unwrap_or_else(|| Path::new(&format!("/proc/{thread}/cwd")).join(path))
    }

    fn bind_unix_socket(&mut self, name: Name) -> Action {
        let call = self.caller.call;
        let text = match name {
            Name::Path(text) => text,
            Name::Abstract(name) => return abstract_sockets::bind(&self.files.host, self.caller, Some(name)),
            Name::Empty => return abstract_sockets::bind(&self.files.host, self.caller, None),
        };

        let bound = match self.on_disk() {
            Some(mut disk) => disk.bind_with_disk(&text),
            None => self.caller.execute(call).map(|_| fs::metadata(self.locate_without_disk(&text)).ok()),
        };

        if let Ok(Some(file)) = &bound {
            self.files.host.lock().own_sockets.insert(FileId::of(file));
        }

        bound.err().unwrap_or(Action::Continue)
    }

    /// Checks the address to which a call connects or sends.
    fn check_destination(&mut self, address: SocketAddress) -> Result<RealAddress, Errno> {
        match self.read_name(address)? {
            Some(Name::Path(text)) => {
                if let Some(mut disk) = self.on_disk() {
                    return disk.find_socket_with_disk(&text);
                }
                let path = self.locate_without_disk(&text);
                check_socket_of_machine(&self.files.host, self.caller.notes(), &path, fs::metadata(&path))
                    .map(|()| None)
            }
            Some(Name::Abstract(name)) => {
                abstract_sockets::find_destination(&self.files.host, self.caller, &name).map(Some)
            }
            Some(Name::Empty) | None => Ok(None),
        }
    }

    /// Handles a call whose address is the argument with this index, followed by its length.
    fn send_to_argument(&mut self, address: SocketAddress, index: usize) -> Result<Option<Action>, Errno> {
        let real = self.check_destination(address)?;
        Ok(real.map(|real| {
            self.caller
                .attempt_with(self.caller.call.with_argument(index + 1, real.len() as u64), &[(index, real)])
        }))
    }

    /// Handles a call with `count` message headers.
    /// As in Linux, it ends before the first message that cannot be sent.
    fn send_messages(&mut self, headers: u64, count: u64) -> Result<Option<Action>, Errno> {
        let mut call = self.caller.call;
        let mut replaced = Vec::new();
        for index in 0..count.min(MAX_MESSAGES) {
            // A header begins with the address of the name, and its length.
            let header = headers.wrapping_add(index * size_of::<mmsghdr>() as u64);
            let words = self.caller.memory().read_words(header, 2).or(Err(libc::EFAULT));
            match words.and_then(|words| self.check_destination([words[0], words[1]])) {
                Ok(None) => {}
                Ok(Some(real)) if replaced.len() < MAX_REPLACED_ADDRESSES => replaced.push((header, real)),
                Err(errno) if index == 0 => return Err(errno),
                Ok(Some(_)) | Err(_) => {
                    call.arguments[2] = index;
                    break;
                }
            }
        }

        if call == self.caller.call && replaced.is_empty() {
            return Ok(None);
        }

        let stack = self.caller.tracee.scratch_address(replaced.len() * ADDRESS_BYTES);
        let memory = self.caller.memory();
        let mut borrowed = Vec::new();
        for ((header, real), address) in replaced.into_iter().zip((stack..).step_by(ADDRESS_BYTES)) {
            for (address, bytes) in [(header, encode_words(&[address, real.len() as u64])), (address, real)] {
                borrowed.push(memory.borrow_bytes(address, &bytes).or(Err(libc::EFAULT))?);
            }
        }

        Ok(Some(if call == self.caller.call {
            self.caller.attempt_now()
        } else {
            self.caller.attempt_instead(call)
        }))
    }
}
