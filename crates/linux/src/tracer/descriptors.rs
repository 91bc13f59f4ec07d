//! Owns the calls whose descriptor may be a file on the disk, a simulated socket, or any other file.
//!
//! A descriptor is only one of these, so at most one part takes a call.
//! What none takes is left to the kernel.

use std::io;

use nix::libc::{EFAULT, EINVAL, EPIPE};

use crate::files::{NodeFiles, abstract_sockets, has_emulated_content, unix_sockets};
use crate::network::{SocketCaller, SocketOutcome, SocketTable};
use crate::scheduler::Node;
use crate::scheduler::caller::Caller;
use crate::scheduler::queues::{Action, ThreadId, fail};
use crate::scheduler::{long_calls, timerfds};
use crate::table::{CopyKind, Direction, FileCopy, SocketCall, Syscall, Transfer};

/// The sockets of a node, if they are simulated.
type Sockets = Option<SocketTable>;

/// Handles a call that reads or writes.
pub(super) fn transfer(
    caller: &mut Caller<'_>,
    files: &mut NodeFiles,
    sockets: &mut Sockets,
    transfer: Transfer,
) -> Action {
    let request = SocketCall::Transfer(transfer);
    let action = match transfer {
        Transfer { socket_flags: Some(_), .. } => return handle_socket_call(caller, files, sockets, request),
        Transfer { direction: Direction::Write, offset: Some(_), .. } => files.write(caller, transfer),
        Transfer { direction: Direction::Write, .. } => {
            files.write(caller, transfer).or_else(|| pass_to_network(caller, sockets, request))
        }
        Transfer { direction: Direction::Read, .. } => {
            timerfds::report_cancellation(caller, transfer.fd as i32)
                .or_else(|| pass_to_network(caller, sockets, request))
                .or_else(|| if caller.is_retry { None } else { files.read_special_file(caller, transfer) })
        }
    };

    action.unwrap_or_else(|| caller.leave_to_kernel())
}

/// Handles a call that is only for sockets.
/// With a disk or a simulated network, no address of a Unix socket passes unchecked.
pub(super) fn handle_socket_call(
    caller: &mut Caller<'_>,
    files: &mut NodeFiles,
    sockets: &mut Sockets,
    request: SocketCall,
) -> Action {
    if (sockets.is_some() || files.mount.is_some())
        && let Some(action) = unix_sockets::guard(files, caller, request)
    {
        return action;
    }
    pass_to_network(caller, sockets, request)
        .or_else(|| abstract_sockets::attempt_with_given_names(&files.host, caller, request))
        .unwrap_or_else(|| caller.leave_to_kernel())
}

/// Handles a call that copies from file to file.
pub(super) fn copy(
    caller: &mut Caller<'_>,
    files: &mut NodeFiles,
    sockets: &mut Sockets,
    copy: FileCopy,
) -> Action {
    // The kernel would copy the real content.
    // Linux refuses to splice many such files, so programs then read them.
    let is_emulated = |name: String| {
        has_emulated_content(&name)
            || (sockets.is_some() && name.starts_with("/proc/") && name.contains("/net/"))
    };
    if caller.process().file_name(copy.source[0]).is_some_and(is_emulated) {
        return fail(EINVAL);
    }

    let action = match files.copy(caller, copy) {
        None if copy.kind == CopyKind::SendFile => pass_to_network(caller, sockets, SocketCall::SendFile),
        action => action,
    };
    action.unwrap_or_else(|| caller.leave_to_kernel())
}

/// Attempts a thread's pending copy.
pub(super) fn attempt_copy(
    caller: &mut Caller<'_>,
    files: &mut NodeFiles,
    sockets: &mut Sockets,
    copy: FileCopy,
) -> Action {
    let find_timeout = |caller: &mut Caller<'_>| match ask_network(caller, sockets, SocketCall::SendFile)? {
        Ok(SocketOutcome::PassThrough(timeout)) => timeout,
        Ok(SocketOutcome::Returns(_) | SocketOutcome::Blocks(_)) | Err(_) => None,
    };
    match long_calls::attempt_copy(caller, copy, find_timeout) {
        Ok(count) => files.sync_copy(caller, copy, count).unwrap_or(Action::Continue),
        Err(action) => action,
    }
}

/// Replaces the EPIPE of a write with the pending error of its socket.
/// Returns whether it did, and so SIGPIPE must be dropped.
pub(super) fn report_write_error(node: &mut Node, id: ThreadId, sockets: &mut Sockets) -> bool {
    let registers = node.scheduler.thread(id).tracee.registers();
    let failed = registers.filter(|registers| registers.rax.cast_signed() == -i64::from(EPIPE));
    let (Some(sockets), Some(registers)) = (sockets, failed) else { return false };
    let caller = Caller::new(node, id, Syscall::from_registers(&registers));
    let is_write = caller.call.transfer().is_some_and(|transfer| transfer.direction == Direction::Write)
        || caller.call.file_copy().is_some_and(|copy| copy.kind == CopyKind::SendFile);
    let errno = is_write.then(|| sockets.take_write_error(&to_network_caller(&caller))).flatten();
    errno.inspect(|errno| caller.tracee.set_result((-errno).into())).is_some()
}

/// Carries out the network's answer to a call.
/// Returns `None` if the kernel can treat the call like any other.
fn pass_to_network(caller: &mut Caller<'_>, sockets: &mut Sockets, request: SocketCall) -> Option<Action> {
    Some(match ask_network(caller, sockets, request)? {
        Ok(SocketOutcome::Returns(result)) => caller.complete(result),
        Ok(SocketOutcome::PassThrough(None)) => return None,
        Ok(SocketOutcome::PassThrough(timeout)) => {
            caller.begin_with_timeout(timeout);
            Action::Attempt
        }
        Ok(SocketOutcome::Blocks(timeout)) => {
            caller.begin_with_timeout(timeout);
            caller.wait_for_socket()
        }
        Err(error) => caller.complete((-error.raw_os_error().unwrap_or(EFAULT)).into()),
    })
}

fn ask_network(
    caller: &mut Caller<'_>,
    sockets: &mut Sockets,
    request: SocketCall,
) -> Option<io::Result<SocketOutcome>> {
    let sockets = sockets.as_mut()?;
    let outcome = sockets.handle_call(&to_network_caller(caller), request);
    for gap in sockets.gaps.drain(..) {
        caller.notes().add_gap(gap);
    }
    Some(outcome)
}

fn to_network_caller<'a>(caller: &'a Caller<'_>) -> SocketCaller<'a> {
    let Caller { tracee, call, .. } = *caller;
    SocketCaller {
        tracee,
        process: caller.process(),
        call,
        now: caller.now(),
        has_partial_result: caller.has_partial_result(),
    }
}
