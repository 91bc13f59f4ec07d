//! Decodes the calls that move data, and builds the call for the rest of a transfer that was cut short.

use nix::libc;

use super::{Awaited, Syscall};
use crate::ptrace::memory::Memory;

/// Maximum number of bytes that Linux moves in one call (MAX_RW_COUNT).
const MAX_TRANSFER_BYTES: u64 = 0x7fff_f000;

/// The arguments of a call that reads or writes one file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Transfer {
    /// The address and the length of each buffer.
    pub(crate) buffers: Vec<[u64; 2]>,
    /// The `MSG_*` flags, or `None` if the call is not only for sockets.
    pub(crate) socket_flags: Option<i32>,
    pub(crate) has_destination: bool,
    pub(crate) has_control_data: bool,
}

impl Transfer {
    pub(crate) fn byte_count(&self) -> u64 {
        self.buffers.iter().fold(0, |sum, [_, length]| sum.saturating_add(*length))
    }
}

/// The arguments of a call that moves data from file to file: sendfile(2), copy_file_range(2), splice(2), tee(2) or vmsplice(2).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Splice {
    pub(crate) source_fd: i32,
    pub(crate) target_fd: i32,
    /// The index of the argument with the number of bytes, if the call can be continued.
    length_index: Option<usize>,
    /// The index of the argument with the `SPLICE_F_*` flags.
    flags_index: Option<usize>,
}

impl Syscall {
    /// Decodes a call that reads or writes one file at its current position. Returns `None` for other calls and for invalid arguments.
    pub(crate) fn transfer(&self, memory: &Memory) -> Option<Transfer> {
        const IOV_MAX: u64 = 1_024;
        let [_, address, length, flags, destination, _] = self.arguments;
        let read_buffers =
            |address, count| (count <= IOV_MAX).then(|| memory.read_buffers(address, count).ok())?;
        let plain = Transfer { buffers: vec![[address, length]], ..Transfer::default() };
        Some(match self.number {
            libc::SYS_read | libc::SYS_write => plain,
            libc::SYS_readv | libc::SYS_writev => {
                Transfer { buffers: read_buffers(address, length)?, ..plain }
            }
            libc::SYS_recvfrom | libc::SYS_sendto => {
                let has_destination = self.number == libc::SYS_sendto && destination != 0;
                Transfer { socket_flags: Some(flags as i32), has_destination, ..plain }
            }
            libc::SYS_recvmsg | libc::SYS_sendmsg => {
                // The fields of `struct msghdr`.
                let [name, _, buffers, count, _, control_length] = memory.read_words(address, 6).ok()?[..]
                else {
                    return None;
                };
                Transfer {
                    buffers: read_buffers(buffers, count)?,
                    socket_flags: Some(self.arguments[2] as i32),
                    has_destination: self.number == libc::SYS_sendmsg && name != 0,
                    has_control_data: control_length != 0,
                }
            }
            _ => return None,
        })
    }

    /// If a write or a MSG_WAITALL read has transferred only `bytes_done` bytes, returns a call for the next part.
    pub(crate) fn remaining_transfer(&self, bytes_done: u64, memory: &Memory) -> Option<Syscall> {
        let [fd, vector, ..] = self.arguments;
        let is_write = self.awaited() == Awaited::Room;
        if !is_write && !matches!(self.number, libc::SYS_recvfrom | libc::SYS_recvmsg) {
            return None;
        }
        let transfer = self.transfer(memory)?;
        let flags = transfer.socket_flags.unwrap_or(0);
        // A read ends at a message with control data, which the kernel has recorded in the header by now.
        let reads_all =
            flags & (libc::MSG_WAITALL | libc::MSG_PEEK) == libc::MSG_WAITALL && !transfer.has_control_data;
        if !(is_write || reads_all) || bytes_done >= transfer.byte_count().min(MAX_TRANSFER_BYTES) {
            return None;
        }
        let (mut index, mut offset) = (0, bytes_done);
        while offset >= transfer.buffers[index][1] {
            offset -= transfer.buffers[index][1];
            index += 1;
        }
        if self.number == libc::SYS_writev && offset == 0 {
            let rest = vector + (index * size_of::<libc::iovec>()) as u64;
            return Some(Syscall::new(
                libc::SYS_writev,
                &[fd, rest, (transfer.buffers.len() - index) as u64],
            ));
        }
        // A call for a single buffer needs no changed array of buffers, for which the program's memory has no room.
        let number = match transfer.socket_flags {
            None => libc::SYS_write,
            Some(_) if is_write => libc::SYS_sendto,
            Some(_) => libc::SYS_recvfrom,
        };
        let [address, length] = transfer.buffers[index];
        let length = (length - offset).min(MAX_TRANSFER_BYTES - bytes_done);
        Some(Syscall::new(number, &[fd, address + offset, length, flags.cast_unsigned().into()]))
    }

    pub(crate) fn splice(&self) -> Option<Splice> {
        let [first, second, third, ..] = self.arguments.map(|argument| argument as i32);
        let (source_fd, target_fd, length_index, flags_index) = match self.number {
            libc::SYS_sendfile => (second, first, Some(3), None),
            libc::SYS_copy_file_range => (first, third, Some(4), None),
            libc::SYS_splice => (first, third, Some(4), Some(5)),
            libc::SYS_tee => (first, second, None, Some(3)),
            libc::SYS_vmsplice => (first, first, None, Some(3)),
            _ => return None,
        };
        Some(Splice { source_fd, target_fd, length_index, flags_index })
    }
}

impl Splice {
    /// Returns a call for what `call` has left after `bytes_done` bytes, which does not wait for pipes. The kernel advances the offsets.
    pub(crate) fn remainder(&self, mut call: Syscall, bytes_done: u64) -> Option<Syscall> {
        if let Some(index) = self.flags_index {
            call.arguments[index] |= u64::from(libc::SPLICE_F_NONBLOCK);
        }
        if bytes_done == 0 {
            return Some(call);
        }
        let index = self.length_index?;
        let length = call.arguments[index].min(MAX_TRANSFER_BYTES).checked_sub(bytes_done)?;
        (length > 0).then(|| call.with_argument(index, length))
    }
}
