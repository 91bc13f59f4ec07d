//! Reads what the arguments of a call point to: buffers, message headers, timeouts and signal masks.

use std::io;
use std::mem::offset_of;

use nix::libc::{self, mmsghdr, msghdr};

use super::memory::{BorrowedBytes, Memory};
use crate::table::{Awaited, Clock, ClockKind, Data, Mask, PathCall, Syscall, Timeout, Transfer};

/// Maximum number of buffers in one call.
const IOV_MAX: u64 = 1_024;

/// What a transfer passes for one message. Addresses are 0 if they are absent.
#[derive(Debug, Default)]
pub(crate) struct Message {
    /// The address and the length of each buffer.
    pub(crate) buffers: Vec<[u64; 2]>,
    /// Whether the kernel would refuse the number of buffers. Only the first ones have been read.
    pub(crate) has_too_many_buffers: bool,
    /// The address of the peer's `struct sockaddr`.
    pub(crate) peer: u64,
    /// For a call that sends, the length of that `sockaddr`.
    pub(crate) peer_bytes: u64,
    /// For a call that receives, the address at which it stores that length.
    pub(crate) peer_length: u64,
    /// The address of the `struct msghdr`.
    pub(crate) header: u64,
    /// The address of the control messages.
    pub(crate) control: u64,
    pub(crate) control_bytes: u64,
}

impl Message {
    /// Reads a message. `index` is its position in a call with several, and otherwise 0.
    pub(crate) fn read(transfer: Transfer, index: u64, memory: &Memory) -> io::Result<Message> {
        let read_vector = |address, count| {
            let buffers = memory.read_buffers(address, count)?;
            io::Result::Ok(Message { buffers, has_too_many_buffers: count > IOV_MAX, ..Message::default() })
        };
        match transfer.data {
            Data::Buffer(address, length) => {
                let [peer, size] = transfer.peer;
                let buffers = vec![[address, length]];
                Ok(Message { buffers, peer, peer_bytes: size, peer_length: size, ..Message::default() })
            }
            Data::Vector(address, count) => read_vector(address, count),
            Data::Message(first) | Data::Messages(first, _) => {
                let header = first.wrapping_add(index * size_of::<mmsghdr>() as u64);
                let words: [u64; 6] = memory.read_words(header, 6)?.try_into().expect("six words were read");
                let [peer, peer_bytes, buffers, count, control, control_bytes] = words;
                let peer_length = header + offset_of!(msghdr, msg_namelen) as u64;
                Ok(Message {
                    peer,
                    peer_bytes,
                    peer_length,
                    header,
                    control,
                    control_bytes,
                    ..read_vector(buffers, count)?
                })
            }
        }
    }

    /// Like `read`, for a call with one message. If its memory cannot be read, the message has no buffers.
    pub(crate) fn read_or_empty(transfer: Transfer, memory: &Memory) -> Message {
        Message::read(transfer, 0, memory).unwrap_or_default()
    }

    /// Reads the message of a transfer that has only one and no offset.
    /// Returns `None` for other transfers, and for invalid arguments.
    pub(crate) fn read_plain(transfer: Transfer, memory: &Memory) -> Option<Message> {
        let is_plain = transfer.offset.is_none() && !matches!(transfer.data, Data::Messages(..));
        is_plain
            .then(|| Message::read(transfer, 0, memory).ok())?
            .filter(|message| !message.has_too_many_buffers)
    }

    /// Returns the total length of the buffers.
    pub(crate) fn byte_count(&self) -> u64 {
        self.buffers.iter().fold(0, |sum, [_, length]| sum.saturating_add(*length))
    }
}

/// Returns the flags of a call that opens a file, and `None` for any other.
pub(crate) fn read_open_flags(usage: PathCall, memory: &Memory) -> Option<i32> {
    match usage {
        PathCall::Open { flags, .. } => Some(flags),
        PathCall::OpenHow(address) => memory.read_u32(address).map(u32::cast_signed),
        _ => None,
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SyscallTimeout {
    None,
    /// A duration in nanoseconds.
    After(u64),
    /// A deadline on a clock, in nanoseconds.
    At(ClockKind, u64),
}

impl Syscall {
    /// Returns the call's timeout pointer, and the nanoseconds per sub-second unit: 1 for a `timespec`, 1,000
    /// for a `timeval`.
    fn timeout_address(&self) -> Option<(u64, u64)> {
        let (index, unit_nanos) = match self.row().timeout {
            Timeout::None | Timeout::Millis(_) => return None,
            Timeout::Span(index) | Timeout::Sleep(index) | Timeout::Deadline(index, _) => (index, 1),
            Timeout::Countdown(index, unit_nanos) => (index, unit_nanos),
        };
        (self.arguments[index] != 0).then_some((self.arguments[index], unit_nanos))
    }

    pub(crate) fn timeout(&self, memory: &Memory) -> SyscallTimeout {
        let nanos = match self.row().timeout {
            Timeout::Millis(index) => {
                u64::try_from(self.arguments[index] as i32).ok().map(|millis| millis * 1_000_000)
            }
            _ => self
                .timeout_address()
                .and_then(|(address, unit_nanos)| memory.read_nanos(address, unit_nanos)),
        };

        let Some(nanos) = nanos else { return SyscallTimeout::None };
        let Timeout::Deadline(_, clock) = self.row().timeout else { return SyscallTimeout::After(nanos) };
        let operation = self.arguments[1] as i32;
        let clock = match clock {
            Clock::Wall => ClockKind::Wall,
            Clock::InArgument(index) => ClockKind::from_id(self.arguments[index]),
            Clock::OfFutex if operation & libc::FUTEX_CLOCK_REALTIME != 0 => ClockKind::Wall,
            Clock::OfFutex if operation & libc::FUTEX_CMD_MASK == libc::FUTEX_LOCK_PI => ClockKind::Wall,
            Clock::OfFutex => ClockKind::Monotonic,
        };
        SyscallTimeout::At(clock, nanos)
    }

    /// Moves the call's deadline far into the future until the result is dropped.
    /// The kernel compares it with the real clock, which may be ahead of the node's.
    pub(crate) fn hide_deadline(&self, memory: &Memory) -> Option<BorrowedBytes> {
        const FAR_SECONDS: u64 = 1 << 33;
        if !matches!(self.row().timeout, Timeout::Deadline(..)) || self.timeout_error(memory).is_some() {
            return None;
        }
        let (address, _) = self.timeout_address()?;
        memory.borrow_bytes(address, &FAR_SECONDS.to_le_bytes()).ok()
    }

    /// Returns the errno with which the kernel refuses the call's timeout.
    pub(crate) fn timeout_error(&self, memory: &Memory) -> Option<i32> {
        match self.timeout_address() {
            Some((address, unit_nanos)) => memory.read_valid_nanos(address, unit_nanos).err(),
            None => (self.awaited() == Awaited::Time).then_some(libc::EFAULT),
        }
    }

    /// Returns the address to which the call writes its remaining time, and the nanoseconds per sub-second
    /// unit.
    pub(crate) fn remaining_time_address(&self) -> Option<(u64, u64)> {
        match self.row().timeout {
            Timeout::Sleep(index) => {
                Some((self.arguments[index + 1], 1)).filter(|(address, _)| *address != 0)
            }
            Timeout::Countdown(..) => self.timeout_address(),
            Timeout::None | Timeout::Millis(_) | Timeout::Span(_) | Timeout::Deadline(..) => None,
        }
    }

    /// Returns whether the call replaces the thread's signal mask while it waits.
    pub(crate) fn has_signal_mask(&self, memory: &Memory) -> bool {
        match self.row().mask {
            Mask::None => false,
            Mask::At(index) => self.arguments[index] != 0,
            Mask::Behind(index) => {
                let pair = self.arguments[index];
                pair != 0 && !memory.read_words(pair, 1).is_ok_and(|mask| mask == [0])
            }
        }
    }
}
