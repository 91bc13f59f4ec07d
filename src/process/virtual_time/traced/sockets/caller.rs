//! Access to the memory and the file descriptors of a thread that makes a socket call.

use std::io;
use std::net::SocketAddrV4;
use std::os::unix::net::UnixStream;

use nix::libc;
use rustix::process::{Pid, PidfdFlags, PidfdGetfdFlags, pidfd_getfd, pidfd_open};

use super::super::calls::Syscall;
use super::super::environment::{VirtualEnvironment, read_fdinfo};
use super::super::tracee::Tracee;

/// A thread that is stopped at the entry of a socket call.
pub(in super::super) struct Caller<'a> {
    pub(in super::super) tracee: Tracee,
    pub(in super::super) environment: &'a VirtualEnvironment,
    pub(in super::super) call: Syscall,
    /// The node's time, in nanoseconds.
    pub(in super::super) now: u64,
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

    /// Reads a `struct sockaddr_in`. Returns `None` for the family AF_UNSPEC.
    pub(super) fn read_address(&self, address: u64) -> io::Result<Option<SocketAddrV4>> {
        let bytes = self.read(address, 8)?;
        let (port, ip) = (u16::from_be_bytes([bytes[2], bytes[3]]), [bytes[4], bytes[5], bytes[6], bytes[7]]);
        match i32::from(bytes[0]) {
            libc::AF_UNSPEC => Ok(None),
            libc::AF_INET => Ok(Some(SocketAddrV4::new(ip.into(), port))),
            _ => fail(libc::EAFNOSUPPORT),
        }
    }

    /// Writes a `struct sockaddr_in` with [`write_sized`](Caller::write_sized).
    pub(super) fn write_address(
        &self,
        buffer: u64,
        length_address: u64,
        address: SocketAddrV4,
    ) -> io::Result<()> {
        let (family, port, ip) =
            ([libc::AF_INET as u8, 0], address.port().to_be_bytes(), address.ip().octets());
        self.write_sized(buffer, length_address, &[&family[..], &port, &ip, &[0; 8]].concat())
    }

    /// Writes `value` to `buffer`, unless that is null. `length_address` points to the buffer's capacity, and receives the value's size.
    pub(super) fn write_sized(&self, buffer: u64, length_address: u64, value: &[u8]) -> io::Result<()> {
        if buffer == 0 {
            return Ok(());
        }
        let capacity = self.environment.memory.read_u32(length_address).map_or(fail(libc::EFAULT), Ok)?;
        self.write(buffer, &value[..value.len().min(capacity as usize)])?;
        self.write(length_address, &(value.len() as u32).to_le_bytes())
    }

    /// Injects socketpair(2) into the program. Returns the program's file descriptor and the simulator's end of the pair.
    pub(super) fn open_pair(&self, type_and_flags: i32) -> io::Result<(u64, UnixStream)> {
        let address = self.tracee.scratch_address(8);
        let arguments = [libc::AF_UNIX as u64, type_and_flags as u64, 0, address];
        self.tracee.inject(&Syscall::new(libc::SYS_socketpair, &arguments))?;
        // The two 32-bit descriptors are read as one word.
        let pair = self.environment.memory.read_words(address, 1)?[0];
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

    fn file_flags(&self) -> i32 {
        read_fdinfo(self.environment.pid, self.call.arguments[0] as i32, "flags:", 8) as i32
    }
}

/// Returns a copy of a file descriptor of another process.
pub(in super::super) fn duplicate_file(pid: i32, fd: u64) -> io::Result<UnixStream> {
    let process = pidfd_open(Pid::from_raw(pid).ok_or(io::ErrorKind::NotFound)?, PidfdFlags::empty())?;
    Ok(pidfd_getfd(process, fd as i32, PidfdGetfdFlags::empty())?.into())
}
