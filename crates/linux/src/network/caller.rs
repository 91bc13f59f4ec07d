//! Access to the memory and the file descriptors of a thread that makes a socket call.

use std::io;
use std::net::SocketAddr;
use std::os::unix::net::UnixStream;

use nix::libc;

use super::addresses::Family;
use crate::machine::process::Process;
use crate::ptrace::arguments::Message;
use crate::ptrace::memory::{BorrowedBytes, encode_words};
use crate::ptrace::tracee::{Tracee, duplicate_file};
use crate::system::proc::read_fdinfo;
use crate::table::{Data, SocketAddress, Syscall, Transfer, encode_write_filter};

/// A thread that is stopped at the entry of a socket call.
pub(crate) struct SocketCaller<'a> {
    pub(crate) tracee: Tracee,
    pub(crate) process: &'a Process,
    pub(crate) call: Syscall,
    /// The node's time, in nanoseconds.
    pub(crate) now: u64,
    /// Whether earlier attempts of the call have transferred data.
    /// It then returns their bytes, and leaves an error for the next call.
    pub(crate) has_partial_result: bool,
}

/// Returns the result of a system call that fails.
pub(super) fn fail<T>(errno: i32) -> io::Result<T> {
    Err(io::Error::from_raw_os_error(errno))
}

impl SocketCaller<'_> {
    pub(super) fn read(&self, address: u64, length: usize) -> io::Result<Vec<u8>> {
        self.process.memory.read(address, length).or(fail(libc::EFAULT))
    }

    pub(super) fn write(&self, address: u64, bytes: &[u8]) -> io::Result<()> {
        self.process.memory.write(address, bytes).or(fail(libc::EFAULT))
    }

    pub(super) fn read_words<const COUNT: usize>(&self, address: u64) -> io::Result<[u64; COUNT]> {
        let words = self.process.memory.read_words(address, COUNT).ok();
        words.and_then(|words| words.try_into().ok()).map_or(fail(libc::EFAULT), Ok)
    }

    fn put_on_stack(&self, words: &[u64]) -> io::Result<BorrowedBytes> {
        self.tracee.put_on_stack(&self.process.memory, &encode_words(words))
    }

    /// Reads the `int` in which a program passes the size of a buffer. A negative size is an error.
    fn read_capacity(&self, address: u64) -> io::Result<usize> {
        let Some(capacity) = self.process.memory.read_u32(address) else { return fail(libc::EFAULT) };
        usize::try_from(capacity.cast_signed()).or(fail(libc::EINVAL))
    }

    /// Writes as much of `data` as fits into the buffers, and returns the number of bytes.
    pub(super) fn scatter(&self, buffers: &[[u64; 2]], data: &[u8]) -> io::Result<usize> {
        self.process.memory.scatter(buffers, data).or(fail(libc::EFAULT))
    }

    /// Reads an address of `length` bytes. Returns `None` for the family AF_UNSPEC.
    pub(super) fn read_address(
        &self,
        family: Family,
        [address, length]: SocketAddress,
    ) -> io::Result<Option<SocketAddr>> {
        family.decode(&self.read(address, (length as u32 as usize).min(size_of::<libc::sockaddr_in6>()))?)
    }

    /// Reads the peer of a UDP socket. One for IPv6 also takes a `struct sockaddr_in`.
    pub(super) fn read_datagram_peer(
        &self,
        family: Family,
        address: SocketAddress,
    ) -> io::Result<Option<SocketAddr>> {
        self.read_address(family, address)
            .or_else(|error| self.read_address(Family::Ipv4, address).or(Err(error)))
    }

    /// Writes an address with [`write_sized`](SocketCaller::write_sized).
    pub(super) fn write_address(
        &self,
        family: Family,
        [buffer, length_address]: SocketAddress,
        address: SocketAddr,
    ) -> io::Result<()> {
        self.write_sized(buffer, length_address, &family.encode(address))
    }

    /// Writes as much of `value` as fits, and reports that size, as getsockopt(2) does.
    pub(super) fn write_option(&self, buffer: u64, length_address: u64, value: &[u8]) -> io::Result<()> {
        let length = value.len().min(self.read_capacity(length_address)?);
        self.write(buffer, &value[..length])?;
        self.write(length_address, &(length as u32).to_le_bytes())
    }

    /// Writes `value` to `buffer`, unless that is null.
    /// `length_address` points to the buffer's capacity, and receives the value's size.
    pub(super) fn write_sized(&self, buffer: u64, length_address: u64, value: &[u8]) -> io::Result<()> {
        if buffer == 0 {
            return Ok(());
        }
        self.write(buffer, &value[..value.len().min(self.read_capacity(length_address)?)])?;
        self.write(length_address, &(value.len() as u32).to_le_bytes())
    }

    /// Returns the `MSG_*` flags of a call that sends or receives.
    pub(super) fn message_flags(&self) -> i32 {
        self.call.transfer().and_then(|transfer| transfer.socket_flags).unwrap_or(0)
    }

    /// Reads one message of a transfer.
    /// `index` is its position in a sendmmsg(2) or recvmmsg(2) batch, and otherwise 0.
    pub(super) fn read_message(&self, index: u64) -> io::Result<Message> {
        // A socket has no offset.
        let Some(transfer) = self.call.transfer().filter(|transfer| transfer.offset.is_none()) else {
            return fail(libc::ESPIPE);
        };
        Message::read(transfer, index, &self.process.memory).or(fail(libc::EFAULT))
    }

    /// If the call is a sendto(2) or sendmsg(2) with a destination, runs it without the destination and
    /// without waiting.
    pub(super) fn send_without_destination(&self) -> Option<io::Result<i64>> {
        let flags = (self.message_flags() | libc::MSG_DONTWAIT) as u64;
        let header;
        let call = match self.call.transfer()? {
            Transfer { peer: [peer, _], .. } if peer != 0 => {
                self.call.with_argument(3, flags).with_argument(4, 0).with_argument(5, 0)
            }
            Transfer { data: Data::Message(address), .. } => {
                let [_, _, buffers, count] =
                    self.read_words(address).ok().filter(|words: &[u64; 4]| words[0] != 0)?;
                header = self.put_on_stack(&[0, 0, buffers, count, 0, 0, 0]).ok()?;
                self.call.with_argument(1, header.address).with_argument(2, flags)
            }
            _ => return None,
        };
        Some(self.tracee.inject(&call))
    }

    /// Injects seccomp(2), so that all threads of the process and its later children stop at short writes,
    /// too.
    pub(super) fn trap_all_writes(&self) -> io::Result<()> {
        self.tracee.inject_filter(&self.process.memory, &encode_write_filter())
    }

    /// Injects socketpair(2) into the program.
    /// Returns the program's file descriptor and the simulator's end of the pair.
    pub(super) fn open_pair(&self, type_and_flags: i32) -> io::Result<(u64, UnixStream)> {
        let result = self.put_on_stack(&[0])?;
        let arguments = [libc::AF_UNIX as u64, type_and_flags as u64, 0, result.address];
        self.tracee.inject(&Syscall::new(libc::SYS_socketpair, &arguments))?;

        // The two 32-bit descriptors are read as one word.
        let pair = self.process.memory.read_words(result.address, 1)?[0];
        let program_fd = pair & 0xffff_ffff;
        let simulator_fd = pair >> 32;
        let simulator_end = duplicate_file(self.process.pid, simulator_fd);
        self.tracee.inject(&Syscall::new(libc::SYS_close, &[simulator_fd]))?;

        let simulator_end = simulator_end?;
        simulator_end.set_nonblocking(true)?;
        Ok((program_fd, simulator_end))
    }

    /// Replaces the call's socket with a new socket pair, keeping its descriptor and flags.
    /// Returns the simulator's end.
    pub(super) fn replace_socket(&self) -> io::Result<UnixStream> {
        let flags = self.file_flags();
        let (fd, simulator_end) = self.open_pair(libc::SOCK_STREAM | (flags & libc::O_NONBLOCK))?;
        let arguments = [fd, self.call.arguments[0], (flags & libc::O_CLOEXEC) as u64];
        self.process.file_names.forget(&(arguments[1] as u32..=arguments[1] as u32));
        self.tracee.inject(&Syscall::new(libc::SYS_dup3, &arguments))?;
        self.tracee.inject(&Syscall::new(libc::SYS_close, &[fd])).map(|_| simulator_end)
    }

    /// Duplicates the program's descriptor of the call's socket.
    /// While the duplicate exists, a close(2) by the program goes unnoticed.
    pub(super) fn program_end(&self) -> io::Result<UnixStream> {
        duplicate_file(self.process.pid, self.call.arguments[0])
    }

    /// Returns whether the call's socket is in blocking mode.
    pub(super) fn is_blocking(&self) -> bool {
        self.file_flags() & libc::O_NONBLOCK == 0
    }

    /// Returns whether the call may wait, by its flags and the mode of its socket.
    pub(super) fn may_wait(&self) -> bool {
        self.message_flags() & libc::MSG_DONTWAIT == 0 && self.is_blocking()
    }

    fn file_flags(&self) -> i32 {
        read_fdinfo(self.process.pid, self.call.arguments[0] as i32, "flags:", 8) as i32
    }
}
