//! Tells from copies of a call's files what the call would do, so that the thread need not be stopped a
//! second time to find out.
//!
//! A forecast must be certain, because a run has to be the same without it.
//! All unusual files and arguments are left to the kernel.

use std::os::fd::OwnedFd;
use std::sync::LazyLock;

use nix::libc;
use rustix::event::{EventfdFlags, PollFlags, epoll, eventfd};
use rustix::fs::{FileType, OFlags, fcntl_getfl, fstat, fstatfs};
use rustix::io::Errno;

use super::watches::{AwaitedFiles, SpareFile, poll_files};
use crate::ptrace::arguments::Message;
use crate::ptrace::memory::Memory;
use crate::table::{ATOMIC_WRITE_BYTES, Awaited, Syscall};

/// The type of the file system of pipes that have no name.
const PIPEFS_MAGIC: i64 = 0x5049_5045;

/// The flags of socket calls that do not change what the call waits for.
const PLAIN_SOCKET_FLAGS: i32 = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL | libc::MSG_CMSG_CLOEXEC;

/// What a call would do now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Forecast {
    /// The kernel completes the call without waiting.
    Completes,
    /// The call has been emulated, with this result.
    Returned(i64),
    /// The call blocks until one of its files is ready, or its timeout expires.
    Blocks,
    /// The call fails with EAGAIN.
    FindsNothing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileKind {
    /// A regular file, a folder or a disk. These are always ready.
    Storage,
    Pipe,
    Socket,
    /// A file without an inode of its own, such as an eventfd, a timerfd or an epoll instance.
    Anonymous,
    /// A character device, such as /dev/zero or a terminal.
    Device,
}

impl FileKind {
    pub(crate) fn of(file: &SpareFile) -> FileKind {
        FileKind::from_mode(fstat(file).map_or(libc::S_IFCHR, |status| status.st_mode))
    }

    pub(crate) fn from_mode(mode: u32) -> FileKind {
        match FileType::from_raw_mode(mode) {
            FileType::RegularFile | FileType::Directory | FileType::BlockDevice => FileKind::Storage,
            FileType::Fifo => FileKind::Pipe,
            FileType::Socket => FileKind::Socket,
            FileType::Unknown => FileKind::Anonymous,
            FileType::CharacterDevice | FileType::Symlink => FileKind::Device,
        }
    }
}

/// Returns what a call would do, or `None` if only an attempt can tell.
/// `files` are the copies of the call's files.
pub(super) fn forecast(call: &Syscall, memory: &Memory, files: &AwaitedFiles) -> Option<Forecast> {
    match call.awaited() {
        Awaited::Data | Awaited::Room => forecast_transfer(call, memory, files),
        Awaited::Epoll | Awaited::Poll | Awaited::Select => forecast_poll(call, memory, files),
        _ => None,
    }
}

/// Returns whether a call that has blocked will block again for as long as none of its files is ready.
pub(super) fn blocks_until_ready(call: &Syscall, files: &AwaitedFiles) -> bool {
    let mut kinds = files.iter().map(|(_, file)| FileKind::of(file));
    match call.awaited() {
        Awaited::Data => {
            kinds.all(|kind| matches!(kind, FileKind::Pipe | FileKind::Socket | FileKind::Anonymous))
        }
        // A socket takes more data long before it polls as writable.
        Awaited::Room => kinds.all(|kind| kind == FileKind::Pipe),
        Awaited::Connection | Awaited::Epoll | Awaited::Poll | Awaited::Select | Awaited::Signal => true,
        _ => false,
    }
}

fn forecast_poll(call: &Syscall, memory: &Memory, files: &AwaitedFiles) -> Option<Forecast> {
    if call.has_signal_mask(memory) || call.timeout_error(memory).is_some() {
        return None;
    }

    let events = poll_files(files)?;
    let is_ready = events.iter().any(|(_, occurred)| !occurred.is_empty());
    match call.awaited() {
        Awaited::Epoll if is_ready => Some(Forecast::Completes),
        Awaited::Epoll => {
            let has_room =
                (1..=i32::MAX / size_of::<libc::epoll_event>() as i32).contains(&(call.arguments[2] as i32));
            (has_room && is_epoll(&files[0].1)).then_some(Forecast::Blocks)
        }
        Awaited::Select if !is_ready => Some(Forecast::Blocks),
        // The kernel would write the remaining real time to the program, so these calls are emulated.
        _ => call
            .complete_poll(memory, &events)
            .map(|count| if is_ready { Forecast::Returned(count) } else { Forecast::Blocks }),
    }
}

fn forecast_transfer(call: &Syscall, memory: &Memory, files: &AwaitedFiles) -> Option<Forecast> {
    let file = &files[0].1;
    let transfer = call.transfer()?;
    let kind = FileKind::of(file);
    if kind == FileKind::Storage && transfer.file_flags.is_none() {
        return Some(Forecast::Completes);
    }

    let has_destination = |message: &Message| call.awaited() == Awaited::Room && message.peer != 0;
    let message = Message::read_plain(transfer, memory)
        .filter(|message| !has_destination(message) && message.control_bytes == 0)?;
    let socket_flags = transfer.socket_flags.unwrap_or(0);
    if kind == FileKind::Device || socket_flags & !PLAIN_SOCKET_FLAGS != 0 {
        return None;
    }

    let (_, events) = poll_files(files)?[0];
    if call.awaited() == Awaited::Room {
        let fits = events.contains(PollFlags::OUT) && message.byte_count() <= ATOMIC_WRITE_BYTES;
        return (fits && kind != FileKind::Anonymous).then_some(Forecast::Completes);
    }
    if !events.is_empty() {
        return Some(Forecast::Completes);
    }

    let mode = fcntl_getfl(file).ok()?;
    let waits_for_data = match kind {
        // A named pipe that has never had a writer is not ready, and yet reads as ended.
        FileKind::Pipe => {
            transfer.socket_flags.is_none()
                && !mode.contains(OFlags::WRONLY)
                && fstatfs(file).ok()?.f_type == PIPEFS_MAGIC
        }
        FileKind::Socket => is_plain_unix_socket(file),
        FileKind::Storage | FileKind::Anonymous | FileKind::Device => false,
    };

    let may_wait = !mode.contains(OFlags::NONBLOCK) && socket_flags & libc::MSG_DONTWAIT == 0;
    let has_room = (1..=i64::MAX as u64).contains(&message.byte_count());
    (waits_for_data && has_room).then_some(if may_wait { Forecast::Blocks } else { Forecast::FindsNothing })
}

/// Returns whether a socket is a connected Unix socket without a timeout for reads.
/// Simulated sockets are of this kind.
fn is_plain_unix_socket(file: &SpareFile) -> bool {
    file.0.peer_addr().is_ok() && matches!(file.0.read_timeout(), Ok(None))
}

fn is_epoll(file: &SpareFile) -> bool {
    static UNUSED: LazyLock<Option<OwnedFd>> = LazyLock::new(|| eventfd(0, EventfdFlags::CLOEXEC).ok());
    // An epoll instance does not find the file to remove. All other files give EINVAL.
    UNUSED.as_ref().is_some_and(|unused| epoll::delete(file, unused) == Err(Errno::NOENT))
}
