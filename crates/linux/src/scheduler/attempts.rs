//! System calls that may block in the kernel, such as `read`, `epoll_wait` or `wait4`.
//!
//! The tracer asks the kernel to interrupt the thread, and only then lets the call begin. A call that can
//! complete does so. A call that would block returns as if a signal had arrived, and the kernel restarts it
//! when the thread is resumed. So no thread ever sleeps in the kernel, no real timeout expires, and the
//! tracer need not know what a call waits for. Where it does know, it saves stops (`readiness`).

use nix::libc::{self, EAGAIN};

use super::Node;
use super::closed_files::close_moved_files;
use super::fifos::{hold_fifo_open, stand_in_for_fifo_partner};
use super::long_calls::continue_transfer;
use super::polling::THROTTLE_NANOS;
use super::queues::{Action, PendingCall, ThreadId, WaitKind};
use super::readiness::{follow_forecast, wait_after_attempt};
use crate::ptrace::memory::{NANOS_PER_SECOND, encode_words};
use crate::ptrace::tracee::{RESTART_ALWAYS, TraceStop, would_block};
use crate::table::{Awaited, Syscall};

/// Records `call` as the thread's pending call and returns it.
/// If a call is pending already, this is a retry, which keeps its deadline.
pub(super) fn begin_call(node: &mut Node, id: ThreadId, call: Syscall) -> PendingCall {
    if let Some(pending) = node.scheduler.thread(id).pending {
        return pending;
    }
    let process = node.process(id);
    let rounded = if process.is_go { super::go_runtime::count_rounded_nanos(&call) } else { 0 };
    let deadline = process.call_deadline(&call).map(|deadline| deadline.saturating_add(rounded));
    let pending = PendingCall::new(call, deadline);
    *node.scheduler.thread(id).pending.insert(pending)
}

/// Lets the kernel attempt a thread's pending call, without blocking. The thread must be stopped at the entry
/// of that call. The call ends in one of four ways: as an empty poll, blocked, partly transferred, or
/// complete.
pub(super) fn attempt_call(node: &mut Node, id: ThreadId) -> Action {
    if let Some(action) = follow_forecast(node, id) {
        return action;
    }

    let thread = node.scheduler.thread(id);
    let tracee = thread.tracee;
    let pending = thread.pending.expect("the thread has begun a call");
    let fifo_partner = stand_in_for_fifo_partner(node, id);
    let far_deadline = pending.call.hide_deadline(&node.process(id).memory);

    // With an interrupt pending, the call completes or returns at once instead of blocking.
    tracee.interrupt();
    tracee.resume(0);
    let stop = node.watchdog.wait(tracee);
    drop(fifo_partner);
    drop(far_deadline);

    let (TraceStop::Interrupted, Some(registers)) = (stop, tracee.registers()) else {
        return Action::Stopped(stop);
    };

    let call = Syscall::from_registers(&registers);
    let result = registers.rax.cast_signed();
    let is_blocked = would_block(&registers) || result == RESTART_ALWAYS;
    if pending.is_poll() && (is_blocked || (call.is_file_poll() && result == 0)) {
        return end_empty_poll(node, id, &call);
    }

    write_remaining_time(node, id, &pending);
    let thread = node.scheduler.thread(id);
    if is_blocked {
        thread.stops_at_next_call = !call.is_trapped();
        tracee.prepare_restart(&registers);
        if result == -i64::from(libc::EINTR) {
            adopt_socket_timeout(node, id, &call);
        }
        hold_fifo_open(node, id, &call);
        return wait_after_attempt(node, id, &call);
    }

    if continue_transfer(node, id, result) {
        node.scheduler.retry_blocked();
        return Action::Continue;
    }

    if call.awaited() == Awaited::Object && pending.has_waited && result == -i64::from(libc::EINVAL) {
        // The semaphores or the queue have been removed during the wait.
        tracee.set_result((-libc::EIDRM).into());
    }

    end_call(node, id, result);
    close_moved_files(node, id);
    if call.number == libc::SYS_mmap {
        node.process(id).on_code_mapped(&call, result);
        return Action::Continue;
    }

    let found_nothing = result == -i64::from(EAGAIN) || (result == 0 && call.number == libc::SYS_wait4);
    if found_nothing { count_poll(node, id) } else { Action::Continue }
}

/// Gives a blocked call the deadline of its socket's SO_RCVTIMEO or SO_SNDTIMEO.
/// Such a call is interrupted with EINTR.
pub(super) fn adopt_socket_timeout(node: &mut Node, id: ThreadId, call: &Syscall) {
    let has_deadline = node.scheduler.thread(id).pending.is_some_and(|pending| pending.deadline.is_some());
    let Some(option) = call.timeout_option().filter(|_| !has_deadline) else { return };
    let Some([seconds, micros]) = read_socket_option(node, id, call.arguments[0], option) else { return };
    let nanos = seconds.saturating_mul(NANOS_PER_SECOND).saturating_add(micros * 1_000);
    set_timeout(node, id, (nanos > 0).then_some(nanos));
}

/// Makes a thread's pending call time out after this many nanoseconds, unless it has a deadline already.
pub(super) fn set_timeout(node: &mut Node, id: ThreadId, timeout_nanos: Option<u64>) {
    let deadline = timeout_nanos.map(|nanos| node.process(id).clock.now().saturating_add(nanos));
    if let Some(pending) = &mut node.scheduler.thread(id).pending {
        pending.deadline = pending.deadline.or(deadline);
    }
}

/// Lets a thread read an option of one of its real sockets. Returns the first two words of the value.
pub(super) fn read_socket_option(node: &mut Node, id: ThreadId, fd: u64, option: i32) -> Option<[u64; 2]> {
    // Room for the value, followed by its size.
    let tracee = node.scheduler.thread(id).tracee;
    let memory = &node.process(id).memory;
    let value = tracee.put_on_stack(memory, &encode_words(&[0, 0, 16])).ok()?;
    let arguments = [fd, libc::SOL_SOCKET as u64, option as u64, value.address, value.address + 16];
    tracee.inject(&Syscall::new(libc::SYS_getsockopt, &arguments)).ok()?;
    memory.read_words(value.address, 2).ok()?.try_into().ok()
}

/// Records an unsuccessful poll.
/// The thread yields or, after too many polls, sleeps so that virtual time advances.
pub(super) fn count_poll(node: &mut Node, id: ThreadId) -> Action {
    // The thread may be waiting for another, which sleeps until then because it has read the clock too often.
    if let Some(deadline) = node.process(id).clock.throttle_deadline() {
        return node.scheduler.wait(id, WaitKind::Throttled, Some(deadline));
    }
    if node.scheduler.thread(id).polls.count_poll() {
        node.scheduler.wait(id, WaitKind::Throttled, Some(node.scheduler.now + THROTTLE_NANOS))
    } else {
        node.scheduler.yield_to_others(id, Action::Continue)
    }
}

/// Ends a call with a timeout of zero that has found nothing.
pub(super) fn end_empty_poll(node: &mut Node, id: ThreadId, call: &Syscall) -> Action {
    let result = call.complete_as_timed_out(&node.process(id).memory);
    node.scheduler.thread(id).tracee.set_result(result);
    end_call(node, id, 0);
    count_poll(node, id)
}

/// Clears a thread's pending call.
/// After a transfer in several parts, the program gets its original arguments and the total byte count.
pub(crate) fn end_call(node: &mut Node, id: ThreadId, result: i64) {
    let now = node.scheduler.now;
    let thread = node.scheduler.thread(id);
    thread.stops_at_next_call = false;
    thread.has_blocked_in_kernel = false;
    thread.fifo_end = None;

    let Some(pending) = thread.pending.take() else { return };
    if pending.has_waited {
        thread.wait_start.note_end(pending.deadline, now);
    }
    if pending.bytes_done > 0 || pending.moved_fd.is_some() {
        thread.tracee.replace_arguments(&pending.call);
    }
    if pending.bytes_done > 0 {
        thread.tracee.set_result(pending.bytes_done as i64 + result.max(0));
    }

    let pid = thread.pid;
    node.scheduler.unused_moved_fds.extend(pending.moved_fd.map(|fd| (pid, fd)));
}

/// Ends the pending call of a thread, if any, because a signal handler runs.
pub(super) fn abort_call(node: &mut Node, id: ThreadId) {
    if let Some(pending) = node.scheduler.thread(id).pending {
        write_remaining_time(node, id, &pending);
    }
    end_call(node, id, 0);
}

/// Ends a thread's pending call at its deadline.
/// A partial transfer returns its byte count; any other call returns as timed out.
pub(crate) fn time_out(node: &mut Node, id: ThreadId) -> Action {
    let Some(pending) = node.scheduler.thread(id).pending else { return Action::Continue };
    if pending.bytes_done > 0 {
        end_call(node, id, 0);
        return Action::Continue;
    }
    if pending.call.awaited() != Awaited::Time {
        write_remaining_time(node, id, &pending);
    }
    Action::Return(pending.call.complete_as_timed_out(&node.process(id).memory))
}

/// Writes the remaining virtual time to the program, for calls that report it, such as nanosleep(2) and
/// select(2).
pub(super) fn write_remaining_time(node: &mut Node, id: ThreadId, pending: &PendingCall) {
    let Some((address, unit_nanos)) = pending.call.remaining_time_address() else { return };
    let Some(deadline) = pending.deadline else { return };
    let process = node.process(id);
    _ = process.memory.write_nanos(address, process.time_until(deadline), unit_nanos);
}
