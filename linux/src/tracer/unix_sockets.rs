//! Decides which Unix sockets a node with a disk or with simulated sockets may reach: only those that a process of its run has bound.
//!
//! All others belong to services of the machine, such as its database, or nscd, which would query real DNS. The rule is the same for paths
//! and abstract names, and for each call that takes an address.

use std::fs::{self, Metadata};
use std::io;
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};

use nix::libc::{self, mmsghdr};

use super::Ptracer;
use super::disk_calls::to_path;
use super::host_calls::to_own_path;
use crate::Gap;
use crate::calls::Syscall;
use crate::files::disks::{Errno, to_errno};
use crate::files::host::{FileId, UnixSocket};
use crate::network::duplicate_file;
use crate::ptrace::memory::encode_words;
use crate::scheduler::queues::{Action, ThreadId};

/// Number of bytes in a `struct sockaddr_un`.
pub(super) const ADDRESS_BYTES: usize = size_of::<libc::sockaddr_un>();

/// The first bytes of a `struct sockaddr_un`.
pub(super) const FAMILY: [u8; 2] = (libc::AF_UNIX as u16).to_le_bytes();

/// Maximum number of messages in one sendmmsg(2), as in Linux.
const MAX_MESSAGES: u64 = 1_024;

/// Maximum number of addresses of one sendmmsg(2) that are replaced, on the thread's stack. The call then sends fewer messages.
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

impl Ptracer {
    /// Refuses or carries out a call with the address of a Unix socket. Returns `None` if the call may go on as it is.
    pub(super) fn guard_unix_sockets(&mut self, id: ThreadId, call: Syscall) -> Option<Action> {
        if self.sockets.is_none() && self.mount.is_none() {
            return None;
        }
        let result = match call.number {
            libc::SYS_bind => {
                let name = self.read_name(id, call.arguments[1], call.arguments[2]);
                name.map(|name| Some(self.bind_unix_socket(id, call, name?)))
            }
            libc::SYS_connect => self.send_to_argument(id, call, 1),
            libc::SYS_sendto => self.send_to_argument(id, call, 4),
            libc::SYS_sendmsg => self.send_messages(id, call, 1),
            libc::SYS_sendmmsg => self.send_messages(id, call, (call.arguments[2] as u32).into()),
            _ => return None,
        };
        result.unwrap_or_else(|errno| Some(Action::Return((-errno).into())))
    }

    /// Returns `None` for the address of another family, and for one that the kernel refuses.
    fn read_name(&mut self, id: ThreadId, address: u64, length: u64) -> Result<Option<Name>, Errno> {
        let length = length as u32 as usize;
        if address == 0 || length > ADDRESS_BYTES {
            return Ok(None);
        }
        let bytes = self.environment(id).memory.read(address, length).or(Err(libc::EFAULT))?;
        Ok(bytes.strip_prefix(&FAMILY).map(|name| match name {
            [] => Name::Empty,
            [0, name @ ..] => Name::Abstract(name.to_vec()),
            path => Name::Path(path.iter().copied().take_while(|byte| *byte != 0).collect()),
        }))
    }

    /// Returns the path by which this process reaches the file that a thread without a disk names.
    fn locate_without_disk(&self, id: ThreadId, text: &[u8]) -> PathBuf {
        let (thread, path) = (self.scheduler.threads[&id].tracee.0, to_path(text));
        to_own_path(thread, path).unwrap_or_else(|| Path::new(&format!("/proc/{thread}/cwd")).join(path))
    }

    fn bind_unix_socket(&mut self, id: ThreadId, call: Syscall, name: Name) -> Action {
        let bound = match &name {
            Name::Path(text) if self.mount.is_some() => self.bind_with_disk(id, call, text),
            Name::Path(text) => self
                .execute_with(id, &call, call, &[])
                .map(|_| fs::metadata(self.locate_without_disk(id, text)).ok()),
            Name::Abstract(_) | Name::Empty => self.execute_with(id, &call, call, &[]).map(|_| None),
        };
        let socket = match (bound, name) {
            (Err(action), _) => return action,
            (Ok(file), Name::Path(_)) => file.map(|file| UnixSocket::File(FileId::of(&file))),
            (Ok(_), Name::Abstract(name)) => Some(UnixSocket::Abstract(name)),
            (Ok(_), Name::Empty) => {
                let chosen = duplicate_file(self.scheduler.thread(id).pid, call.arguments[0])
                    .and_then(|socket| socket.local_addr());
                chosen.ok().and_then(|chosen| Some(UnixSocket::Abstract(chosen.as_abstract_name()?.to_vec())))
            }
        };
        self.host.lock().own_sockets.extend(socket);
        Action::Continue
    }

    /// Checks the address to which a call connects or sends.
    fn check_destination(&mut self, id: ThreadId, address: u64, length: u64) -> Result<RealAddress, Errno> {
        match self.read_name(id, address, length)? {
            Some(Name::Path(text)) if self.mount.is_some() => self.find_socket_with_disk(id, &text),
            Some(Name::Path(text)) => {
                let path = self.locate_without_disk(id, &text);
                self.check_socket_of_machine(&path, fs::metadata(&path)).map(|()| None)
            }
            Some(Name::Abstract(name)) => {
                let is_own = self.host.lock().own_sockets.contains(&UnixSocket::Abstract(name));
                if is_own { Ok(None) } else { Err(libc::ECONNREFUSED) }
            }
            Some(Name::Empty) | None => Ok(None),
        }
    }

    /// Checks a destination outside the disk. A socket that is not the run's behaves like one whose server has ended.
    pub(super) fn check_socket_of_machine(
        &mut self,
        path: &Path,
        file: io::Result<Metadata>,
    ) -> Result<(), Errno> {
        let file = file.map_err(to_errno)?;
        if self.host.lock().own_sockets.contains(&UnixSocket::File(FileId::of(&file))) {
            return Ok(());
        }
        // The C library tries the services in /run, and does not need them.
        if file.file_type().is_socket() && path.canonicalize().is_ok_and(|path| !path.starts_with("/run")) {
            self.add_gap(Gap::Named("a Unix socket that the run has not bound (refused)"));
        }
        Err(libc::ECONNREFUSED)
    }

    /// Handles a call whose address is the argument with this index, followed by its length.
    fn send_to_argument(
        &mut self,
        id: ThreadId,
        call: Syscall,
        index: usize,
    ) -> Result<Option<Action>, Errno> {
        let real = self.check_destination(id, call.arguments[index], call.arguments[index + 1])?;
        Ok(real.map(|real| {
            self.attempt_with(id, call, call.with_argument(index + 1, real.len() as u64), &[(index, real)])
        }))
    }

    /// Handles a call with `count` message headers. As in Linux, it ends before the first message that cannot be sent.
    fn send_messages(
        &mut self,
        id: ThreadId,
        original: Syscall,
        count: u64,
    ) -> Result<Option<Action>, Errno> {
        let (mut call, mut replaced) = (original, Vec::new());
        for index in 0..count.min(MAX_MESSAGES) {
            // A header begins with the address of the name, and its length.
            let header = original.arguments[1].wrapping_add(index * size_of::<mmsghdr>() as u64);
            let words = self.environment(id).memory.read_words(header, 2).or(Err(libc::EFAULT));
            match words.and_then(|words| self.check_destination(id, words[0], words[1])) {
                Ok(None) => {}
                Ok(Some(real)) if replaced.len() < MAX_REPLACED_ADDRESSES => replaced.push((header, real)),
                Err(errno) if index == 0 => return Err(errno),
                Ok(Some(_)) | Err(_) => {
                    call.arguments[2] = index;
                    break;
                }
            }
        }
        if call == original && replaced.is_empty() {
            return Ok(None);
        }
        let stack = self.scheduler.thread(id).tracee.scratch_address(replaced.len() * ADDRESS_BYTES);
        let (memory, mut borrowed) = (&self.environment(id).memory, Vec::new());
        for ((header, real), address) in replaced.into_iter().zip((stack..).step_by(ADDRESS_BYTES)) {
            for (address, bytes) in [(header, encode_words(&[address, real.len() as u64])), (address, real)] {
                borrowed.push(memory.borrow_bytes(address, &bytes).or(Err(libc::EFAULT))?);
            }
        }
        if call != original {
            return Ok(Some(self.attempt_replacement(id, original, call)));
        }
        self.begin_call(id, call);
        Ok(Some(self.attempt_with_real_ids(id)))
    }
}
