//! Completes calls that the tracer itself has cut short, with the interrupt of an attempt or with the
//! watchdog's signal.
//!
//! The watchdog acts at random times.
//! So whatever it interrupts must end with the same result and the same effects as without it.

use std::os::unix::fs::MetadataExt as _;

use nix::libc::{self, EAGAIN, user_regs_struct};

use super::Node;
use super::attempts::{adopt_socket_timeout, end_call, read_socket_option, set_timeout};
use super::caller::{Caller, Executed};
use super::forecast::FileKind;
use super::queues::{Action, PendingCall, ThreadId};
use super::readiness::wait_after_attempt;
use crate::ptrace::arguments::Message;
use crate::ptrace::memory::Memory;
use crate::ptrace::tracee::{RESTART_AFTER_HANDLER, would_block};
use crate::system::proc::read_fdinfo;
use crate::table::{Awaited, CopyKind, FileCopy, Syscall};

/// Maximum number of bytes that Linux moves in one call (MAX_RW_COUNT).
pub(crate) const MAX_TRANSFER_BYTES: u64 = 0x7fff_f000;

/// Handles a thread that the watchdog has stopped.
/// Returns `None` unless that may have cut a system call short.
pub(crate) fn resume_disturbed_call(
    node: &mut Node,
    id: ThreadId,
    registers: &user_regs_struct,
) -> Option<Action> {
    let call = Syscall::from_registers(registers);
    let result = registers.rax.cast_signed();
    let was_asleep = node.watchdog.found_asleep();
    let thread = node.scheduler.thread(id);
    if would_block(registers) {
        thread.tracee.prepare_restart(registers);
        if was_asleep {
            thread.has_blocked_in_kernel = true;
            thread.stops_at_next_call = !call.is_trapped();
        } else if thread.pending.is_none() {
            // The call was only slow, and an attempt might abort it again.
            node.watchdog.extend_next_wait();
        }

        return Some(Action::Continue);
    }

    // A call that the tracer has answered has the number -1, and so is neither of these.
    let pid = thread.pid;
    let bytes_done = u64::try_from(result).ok().filter(|count| *count > 0)?;
    if thread.pending.is_some() {
        return None;
    }

    if let Some(copy) = call.file_copy() {
        remaining_copy(call, copy.kind, bytes_done)
            .filter(|_| file_kind(pid, copy.target[0] as i32) != FileKind::Pipe)?;
        thread.pending = Some(PendingCall { bytes_done, ..PendingCall::new(call, None) });
        return Some(Action::Attempt);
    }

    // Even a short write may block halfway, if the buffer of its socket is tiny.
    if call.awaited() != Awaited::Room || !was_asleep {
        return None;
    }

    thread.pending = Some(PendingCall::new(call, None));
    if !continue_transfer(node, id, result) {
        end_call(node, id, result);
    }
    Some(Action::Continue)
}

/// If a part of a transfer has ended with `result`, and Linux would have gone on, makes the thread's next
/// call transfer the rest.
pub(super) fn continue_transfer(node: &mut Node, id: ThreadId, result: i64) -> bool {
    let thread = node.scheduler.thread(id);
    let (Some(pending), Ok(count @ 1..)) = (thread.pending, u64::try_from(result)) else { return false };
    let pid = thread.pid;
    let call = pending.moved_call();
    let bytes_done = pending.bytes_done + count;
    let Some(rest) = remaining_transfer(&call, bytes_done, &node.processes[&pid].memory) else {
        return false;
    };

    let fd = call.arguments[0];
    let may_continue = match call.awaited() {
        _ if pending.bytes_done > 0 => true,
        // MSG_WAITALL has no effect on datagrams.
        Awaited::Data => {
            read_socket_option(node, id, fd, libc::SO_TYPE) == Some([libc::SOCK_STREAM as u64, 0])
        }
        _ => file_kind(pid, fd as i32) != FileKind::Storage,
    };

    if may_continue {
        let thread = node.scheduler.thread(id);
        thread.pending = Some(PendingCall { bytes_done, ..pending });
        thread.stops_at_next_call = !rest.is_trapped();
        // The kernel restarts the call, now with the new arguments.
        thread.tracee.replace_call(&rest);
        thread.tracee.set_restart_code(RESTART_AFTER_HANDLER);
        node.stops_at_progress = node.watchdog.wait_count;
    }
    may_continue
}

/// Attempts a thread's pending call of sendfile(2), splice(2) or their like.
/// Returns the number of bytes if it has ended.
///
/// These calls do nothing while an interrupt is pending.
/// So they run without one, and their files are non-blocking in the meantime.
pub(crate) fn attempt_copy(
    caller: &mut Caller<'_>,
    copy: FileCopy,
    find_simulated_timeout: impl FnOnce(&mut Caller<'_>) -> Option<u64>,
) -> Executed {
    let node = &mut *caller.node;
    let id = caller.id;
    let [source_fd, target_fd] = [copy.source[0] as i32, copy.target[0] as i32];
    let thread = node.scheduler.thread(id);
    let tracee = thread.tracee;
    let pid = thread.pid;
    let mut pending = thread.pending.expect("the thread has begun a call");
    let call = pending.moved_call();
    let has_blocked = thread.has_blocked_in_kernel;
    let files = [source_fd, target_fd].map(|fd| (fd, read_fdinfo(pid, fd, "flags:", 8)));
    let is_blocking = |(fd, flags): &(i32, u64)| {
        flags & libc::O_NONBLOCK as u64 == 0 && file_kind(pid, *fd) != FileKind::Storage
    };
    let blocking_files: Vec<_> = files.iter().filter(|file| is_blocking(file)).collect();
    let set_flags = |added_flags: i32| {
        for (fd, flags) in &blocking_files {
            let arguments = [*fd as u64, libc::F_SETFL as u64, flags | added_flags as u64];
            _ = tracee.inject(&Syscall::new(libc::SYS_fcntl, &arguments));
        }
    };

    set_flags(libc::O_NONBLOCK);
    // A transfer to a pipe ends when the pipe is full.
    let ends_early = file_kind(pid, target_fd) == FileKind::Pipe;
    let bytes_before = pending.bytes_done;
    let result = loop {
        let rest = remaining_copy(call, copy.kind, pending.bytes_done)
            .filter(|_| !ends_early || pending.bytes_done == 0);
        match rest.map_or(0, |rest| run_undisturbed(node, id, &rest)) {
            count @ 1.. => pending.bytes_done += count as u64,
            result => break result,
        }
    };

    set_flags(0);
    let waits = match copy.kind {
        CopyKind::SendFile => is_blocking(&files[1]),
        _ => has_blocked && pending.bytes_done == 0,
    };

    let thread = node.scheduler.thread(id);
    thread.pending = Some(pending);
    if result != -i64::from(EAGAIN) || !waits {
        tracee.set_result(result);
        end_call(node, id, result);
        return Ok(pending.bytes_done);
    }

    thread.stops_at_next_call = true;
    tracee.set_restart_code(RESTART_AFTER_HANDLER);
    if pending.bytes_done > bytes_before {
        node.scheduler.retry_blocked();
        node.stops_at_progress = node.watchdog.wait_count;
    }

    if copy.kind == CopyKind::SendFile && !pending.has_waited {
        let timeout = find_simulated_timeout(caller);
        set_timeout(caller.node, id, timeout);
        adopt_socket_timeout(caller.node, id, &call);
    }

    Err(wait_after_attempt(caller.node, id, &call))
}

/// Lets a thread make a call that cannot block, with no signal of the watchdog pending. Returns its result.
pub(super) fn run_undisturbed(node: &mut Node, id: ThreadId, call: &Syscall) -> i64 {
    node.watchdog.flush();
    // The thread returns to the program's code before the injected call, and discards a pending signal of the
    // watchdog on its way.
    let tracee = node.scheduler.thread(id).tracee;
    tracee.postpone_call(RESTART_AFTER_HANDLER);
    let result = tracee.inject(call);
    result.unwrap_or_else(|error| (-error.raw_os_error().unwrap_or(libc::EIO)).into())
}

fn file_kind(pid: i32, fd: i32) -> FileKind {
    let metadata = std::fs::metadata(format!("/proc/{pid}/fd/{fd}"));
    metadata.map_or(FileKind::Device, |metadata| FileKind::from_mode(metadata.mode()))
}

/// If a write or a MSG_WAITALL read has transferred only `bytes_done` bytes, returns a call for the next
/// part.
fn remaining_transfer(call: &Syscall, bytes_done: u64, memory: &Memory) -> Option<Syscall> {
    let [fd, vector, ..] = call.arguments;
    let transfer = call.transfer()?;
    let is_write = call.awaited() == Awaited::Room;
    if !is_write && transfer.socket_flags.is_none() {
        return None;
    }

    let message = Message::read_plain(transfer, memory)?;
    let flags = transfer.socket_flags.unwrap_or(0);

    // A read ends at a message with control data, which the kernel has recorded in the header by now.
    let reads_all =
        flags & (libc::MSG_WAITALL | libc::MSG_PEEK) == libc::MSG_WAITALL && message.control_bytes == 0;
    if !(is_write || reads_all) || bytes_done >= message.byte_count().min(MAX_TRANSFER_BYTES) {
        return None;
    }

    let mut index = 0;
    let mut offset = bytes_done;
    while offset >= message.buffers[index][1] {
        offset -= message.buffers[index][1];
        index += 1;
    }

    if call.number == libc::SYS_writev && offset == 0 {
        let rest = vector + (index * size_of::<libc::iovec>()) as u64;
        return Some(Syscall::new(libc::SYS_writev, &[fd, rest, (message.buffers.len() - index) as u64]));
    }

    // A call for a single buffer needs no changed array of buffers, for which the program's memory has no
    // room.
    let number = match transfer.socket_flags {
        None => libc::SYS_write,
        Some(_) if is_write => libc::SYS_sendto,
        Some(_) => libc::SYS_recvfrom,
    };

    let [address, length] = message.buffers[index];
    let length = (length - offset).min(MAX_TRANSFER_BYTES - bytes_done);
    Some(Syscall::new(number, &[fd, address + offset, length, flags.cast_unsigned().into()]))
}

/// Returns a call for what a copy has left after `bytes_done` bytes, which does not wait for pipes.
/// The kernel advances the offsets.
fn remaining_copy(mut call: Syscall, kind: CopyKind, bytes_done: u64) -> Option<Syscall> {
    let (length_index, flags_index) = match kind {
        CopyKind::SendFile => (Some(3), None),
        CopyKind::Range => (Some(4), None),
        CopyKind::Splice => (Some(4), Some(5)),
        CopyKind::Pipes => (None, Some(3)),
    };

    if let Some(index) = flags_index {
        call.arguments[index] |= u64::from(libc::SPLICE_F_NONBLOCK);
    }
    if bytes_done == 0 {
        return Some(call);
    }

    let index = length_index?;
    let length = call.arguments[index].min(MAX_TRANSFER_BYTES).checked_sub(bytes_done)?;
    (length > 0).then(|| call.with_argument(index, length))
}
