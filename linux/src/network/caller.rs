//! Access to the memory and the file descriptors of a thread that makes a socket call.

use std::io;
use std::mem::offset_of;
use std::net::{Shutdown, SocketAddrV4};
use std::os::unix::net::UnixStream;

use nix::libc::{self, mmsghdr, msghdr};
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use crate::calls::Syscall;
use crate::filter::encode_write_filter;
use crate::machine::process::VirtualEnvironment;
use crate::ptrace::memory::{BorrowedBytes, encode_words};
use crate::ptrace::tracee::Tracee;
use crate::system::proc::read_fdinfo;

/// A thread that is stopped at the entry of a socket call.
pub(crate) struct Caller<'a> {
    pub(crate) tracee: Tracee,
    pub(crate) environment: &'a VirtualEnvironment,
    pub(crate) call: Syscall,
    /// The node's time, in nanoseconds.
    pub(crate) now: u64,
    /// Whether earlier attempts of the call have transferred data. It then returns their bytes, and leaves an error for the next call.
    pub(crate) has_partial_result: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Direction {
    Send,
    Receive,
}

/// What a call that sends or receives passes for one message. Addresses are 0 if they are absent.
#[derive(Debug, Default)]
pub(super) struct MessageLayout {
    /// The address and the length of each buffer.
    pub(super) buffers: Vec<[u64; 2]>,
    /// The address of the peer's `struct sockaddr`.
    pub(super) peer: u64,
    /// For a call that sends, the length of that `sockaddr`.
    pub(super) peer_bytes: u64,
    /// For a call that receives, the address at which it stores that length.
    pub(super) peer_length: u64,
    /// The address of the `struct msghdr`.
    pub(super) header: u64,
    /// The address of the control messages.
    pub(super) control: u64,
    pub(super) control_bytes: u64,
}

impl MessageLayout {
    /// Returns the total length of the buffers.
    pub(super) fn capacity(&self) -> u64 {
        self.buffers.iter().fold(0, |sum, [_, length]| sum.saturating_add(*length))
    }
}

/// Returns in which direction a call moves data through the file in its first argument. `None` for other calls.
pub(super) fn direction_of(call: &Syscall) -> Option<Direction> {
    match call.number {
        libc::SYS_write
        | libc::SYS_writev
        | libc::SYS_sendto
        | libc::SYS_sendmsg
        | libc::SYS_sendmmsg
        | libc::SYS_sendfile => Some(Direction::Send),
        libc::SYS_recvfrom | libc::SYS_recvmsg | libc::SYS_recvmmsg => Some(Direction::Receive),
        _ => call.is_read().then_some(Direction::Receive),
    }
}

/// Returns a `struct sockaddr_in`.
pub(super) fn encode_address(address: SocketAddrV4) -> Vec<u8> {
    [&[libc::AF_INET as u8, 0][..], &address.port().to_be_bytes(), &address.ip().octets(), &[0; 8]].concat()
}

/// Returns the result of a system call that fails.
pub(super) fn fail<T>(errno: i32) -> io::Result<T> {
    Err(io::Error::from_raw_os_error(errno))
}

impl Caller<'_> {
    pub(super) fn read(&self, address: u64, length: usize) -> io::Result<Vec<u8>> {
        self.environment.memory.read(address, length).or(fail(libc::EFAULT))
    }

    pub(super) fn write(&self, address: u64, bytes: &[u8]) -> io::Result<()> {
        self.environment.memory.write(address, bytes).or(fail(libc::EFAULT))
    }

    pub(super) fn read_words<const COUNT: usize>(&self, address: u64) -> io::Result<[u64; COUNT]> {
        let words = self.environment.memory.read_words(address, COUNT).ok();
        words.and_then(|words| words.try_into().ok()).map_or(fail(libc::EFAULT), Ok)
    }

    fn put_on_stack(&self, words: &[u64]) -> io::Result<BorrowedBytes> {
        self.tracee.put_on_stack(&self.environment.memory, &encode_words(words))
    }

    /// Reads the `int` in which a program passes the size of a buffer. A negative size is an error.
    fn read_capacity(&self, address: u64) -> io::Result<usize> {
        let Some(capacity) = self.environment.memory.read_u32(address) else { return fail(libc::EFAULT) };
        usize::try_from(capacity.cast_signed()).or(fail(libc::EINVAL))
    }

    /// Reads an array of `struct iovec`.
    pub(super) fn read_buffers(&self, address: u64, count: u64) -> io::Result<Vec<[u64; 2]>> {
        self.environment.memory.read_buffers(address, count).or(fail(libc::EFAULT))
    }

    /// Writes as much of `data` as fits into the buffers, and returns the number of bytes.
    pub(super) fn scatter(&self, buffers: &[[u64; 2]], data: &[u8]) -> io::Result<usize> {
        self.environment.memory.scatter(buffers, data).or(fail(libc::EFAULT))
    }

    /// Reads a `struct sockaddr_in` of `length` bytes. Returns `None` for the family AF_UNSPEC.
    pub(super) fn read_address(&self, address: u64, length: u64) -> io::Result<Option<SocketAddrV4>> {
        let bytes = self.read(address, (length as u32 as usize).min(size_of::<libc::sockaddr_in>()))?;
        match bytes[..] {
            [0, 0, ..] => Ok(None),
            [family, 0, high, low, a, b, c, d, _, _, _, _, _, _, _, _] => match family.into() {
                libc::AF_INET => {
                    Ok(Some(SocketAddrV4::new([a, b, c, d].into(), u16::from_be_bytes([high, low]))))
                }
                _ => fail(libc::EAFNOSUPPORT),
            },
            _ => fail(libc::EINVAL),
        }
    }

    /// Writes a `struct sockaddr_in` with [`write_sized`](Caller::write_sized).
    pub(super) fn write_address(
        &self,
        buffer: u64,
        length_address: u64,
        address: SocketAddrV4,
    ) -> io::Result<()> {
        self.write_sized(buffer, length_address, &encode_address(address))
    }

    /// Writes as much of `value` as fits, and reports that size, as getsockopt(2) does.
    pub(super) fn write_option(&self, buffer: u64, length_address: u64, value: &[u8]) -> io::Result<()> {
        let length = value.len().min(self.read_capacity(length_address)?);
        self.write(buffer, &value[..length])?;
        self.write(length_address, &(length as u32).to_le_bytes())
    }

    /// Writes `value` to `buffer`, unless that is null. `length_address` points to the buffer's capacity, and receives the value's size.
    pub(super) fn write_sized(&self, buffer: u64, length_address: u64, value: &[u8]) -> io::Result<()> {
        if buffer == 0 {
            return Ok(());
        }
        self.write(buffer, &value[..value.len().min(self.read_capacity(length_address)?)])?;
        self.write(length_address, &(value.len() as u32).to_le_bytes())
    }

    /// Returns the `MSG_*` flags of a call that sends or receives.
    pub(super) fn message_flags(&self) -> i32 {
        match self.call.number {
            libc::SYS_sendmsg | libc::SYS_recvmsg => self.call.arguments[2] as i32,
            libc::SYS_sendto | libc::SYS_recvfrom | libc::SYS_sendmmsg | libc::SYS_recvmmsg => {
                self.call.arguments[3] as i32
            }
            _ => 0,
        }
    }

    /// Decodes the call's pointers for one message. `index` is its position in a sendmmsg(2) or recvmmsg(2) batch, and otherwise 0.
    pub(super) fn decode_message(&self, index: u64) -> io::Result<MessageLayout> {
        let [_, address, length, _, peer, peer_length] = self.call.arguments;
        let plain = MessageLayout { buffers: vec![[address, length]], ..MessageLayout::default() };
        match self.call.number {
            libc::SYS_read | libc::SYS_write => Ok(plain),
            libc::SYS_readv | libc::SYS_writev => {
                Ok(MessageLayout { buffers: self.read_buffers(address, length)?, ..plain })
            }
            libc::SYS_sendto => Ok(MessageLayout { peer, peer_bytes: peer_length, ..plain }),
            libc::SYS_recvfrom => Ok(MessageLayout { peer, peer_length, ..plain }),
            libc::SYS_sendmsg | libc::SYS_recvmsg | libc::SYS_sendmmsg | libc::SYS_recvmmsg => {
                let header = address.wrapping_add(index * size_of::<mmsghdr>() as u64);
                let [peer, peer_bytes, buffers, count, control, control_bytes] = self.read_words(header)?;
                let peer_length = header + offset_of!(msghdr, msg_namelen) as u64;
                let buffers = self.read_buffers(buffers, count)?;
                Ok(MessageLayout { buffers, peer, peer_bytes, peer_length, header, control, control_bytes })
            }
            // The remaining calls take a file offset, which a socket does not have.
            _ => fail(libc::ESPIPE),
        }
    }

    /// If the call is a sendto(2) or sendmsg(2) with a destination, runs it without the destination and without waiting.
    pub(super) fn send_without_destination(&self) -> Option<io::Result<i64>> {
        let flags = (self.message_flags() | libc::MSG_DONTWAIT) as u64;
        let header;
        let call = match self.call.number {
            libc::SYS_sendto if self.call.arguments[4] != 0 => {
                self.call.with_argument(3, flags).with_argument(4, 0).with_argument(5, 0)
            }
            libc::SYS_sendmsg => {
                let [_, _, buffers, count] =
                    self.read_words(self.call.arguments[1]).ok().filter(|words: &[u64; 4]| words[0] != 0)?;
                header = self.put_on_stack(&[0, 0, buffers, count, 0, 0, 0]).ok()?;
                self.call.with_argument(1, header.address).with_argument(2, flags)
            }
            _ => return None,
        };
        Some(self.tracee.inject(&call))
    }

    /// Returns the second argument of shutdown(2).
    pub(super) fn shutdown_direction(&self) -> io::Result<Shutdown> {
        match self.call.arguments[1] as i32 {
            libc::SHUT_RD => Ok(Shutdown::Read),
            libc::SHUT_WR => Ok(Shutdown::Write),
            libc::SHUT_RDWR => Ok(Shutdown::Both),
            _ => fail(libc::EINVAL),
        }
    }

    /// Injects seccomp(2), so that all threads of the process and its later children stop at short writes, too.
    pub(super) fn trap_all_writes(&self) -> io::Result<()> {
        let instructions = encode_write_filter().map_err(io::Error::other)?;
        // A `struct sock_fprog`, followed by its instructions.
        let address = self.tracee.scratch_address(size_of::<libc::sock_fprog>() + 8 * instructions.len());
        let header = [instructions.len() as u64, address + size_of::<libc::sock_fprog>() as u64];
        let program = self.put_on_stack(&[&header[..], &instructions].concat())?;
        let arguments =
            [libc::SECCOMP_SET_MODE_FILTER.into(), libc::SECCOMP_FILTER_FLAG_TSYNC, program.address];
        // Any other result is the id of a thread that has a filter of its own.
        let result = self.tracee.inject(&Syscall::new(libc::SYS_seccomp, &arguments))?;
        if result == 0 { Ok(()) } else { fail(libc::ESRCH) }
    }

    /// Injects socketpair(2) into the program. Returns the program's file descriptor and the simulator's end of the pair.
    pub(super) fn open_pair(&self, type_and_flags: i32) -> io::Result<(u64, UnixStream)> {
        let result = self.put_on_stack(&[0])?;
        let arguments = [libc::AF_UNIX as u64, type_and_flags as u64, 0, result.address];
        self.tracee.inject(&Syscall::new(libc::SYS_socketpair, &arguments))?;
        // The two 32-bit descriptors are read as one word.
        let pair = self.environment.memory.read_words(result.address, 1)?[0];
        let (program_fd, simulator_fd) = (pair & 0xffff_ffff, pair >> 32);
        let simulator_end = duplicate_file(self.environment.pid, simulator_fd);
        self.tracee.inject(&Syscall::new(libc::SYS_close, &[simulator_fd]))?;
        let simulator_end = simulator_end?;
        simulator_end.set_nonblocking(true)?;
        Ok((program_fd, simulator_end))
    }

    /// Replaces the call's socket with a new socket pair, keeping its descriptor and flags. Returns the simulator's end.
    pub(super) fn replace_socket(&self) -> io::Result<UnixStream> {
        let flags = self.file_flags();
        let (fd, simulator_end) = self.open_pair(libc::SOCK_STREAM | (flags & libc::O_NONBLOCK))?;
        let arguments = [fd, self.call.arguments[0], (flags & libc::O_CLOEXEC) as u64];
        self.environment.file_names.forget(&(arguments[1] as u32..=arguments[1] as u32));
        self.tracee.inject(&Syscall::new(libc::SYS_dup3, &arguments))?;
        self.tracee.inject(&Syscall::new(libc::SYS_close, &[fd])).map(|_| simulator_end)
    }

    /// Duplicates the program's descriptor of the call's socket. While the duplicate exists, a close(2) by the program goes unnoticed.
    pub(super) fn program_end(&self) -> io::Result<UnixStream> {
        duplicate_file(self.environment.pid, self.call.arguments[0])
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
        read_fdinfo(self.environment.pid, self.call.arguments[0] as i32, "flags:", 8) as i32
    }
}

/// Returns a copy of a file descriptor of another process.
pub(crate) fn duplicate_file(pid: i32, fd: u64) -> io::Result<UnixStream> {
    let process = pidfd_open(Pid::from_raw(pid).ok_or(io::ErrorKind::NotFound)?, PidfdFlags::empty())?;
    Ok(pidfd_getfd(process, fd as i32, PidfdGetfdFlags::empty())?.into())
}
