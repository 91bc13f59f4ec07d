//! Saves the ptrace stops of calls that may block.
//! An attempt (`attempts`) takes two stops, and so does each retry.
//!
//! - A call that is [certain to complete](crate::scheduler::forecast) just runs.
//! - A thread whose call is certain to block is held at the call's entry.
//!   So an input for a blocking reader takes one stop in all.
//! - A blocked thread is not resumed while its [watched files](crate::scheduler::watches) are not ready.
//!
//! Each of these has the same effect on the program and on the scheduler as the attempt that it replaces.

use std::ops::ControlFlow::{self, Break};
use std::sync::atomic::Ordering;

use nix::libc::{self, EAGAIN};

use super::Node;
use super::attempts::{count_poll, end_call, end_empty_poll, write_remaining_time};
use super::forecast::{Forecast, blocks_until_ready, forecast};
use super::queues::{Action, PendingCall, ThreadId, WaitKind};
use super::watches::AwaitedFiles;
use crate::STOP_COUNTS;
use crate::ptrace::signals::Signals;
use crate::ptrace::tracee::{RESTART_WITHOUT_HANDLER, is_at_entry, restart_code};
use crate::table::{Awaited, Syscall};

/// Handles a thread's pending call without an attempt, if its outcome is certain.
/// The thread is stopped at the call's entry.
pub(super) fn follow_forecast(node: &mut Node, id: ThreadId) -> Option<Action> {
    let thread = node.scheduler.thread(id);
    let tracee = thread.tracee;
    let pid = thread.pid;
    let pending = thread.pending.filter(|pending| {
        pending.bytes_done == 0 && pending.moved_fd.is_none() && !thread.has_blocked_in_kernel
    })?;
    let call = pending.call;
    if node.signals.has_signalfd && !matches!(call.awaited(), Awaited::Data | Awaited::Room) {
        return None;
    }

    let files = copy_awaited_files(node, id, &call)?;
    Some(match forecast(&call, &node.processes[&pid].memory, &files)? {
        Forecast::Completes => {
            end_call(node, id, 0);
            Action::Continue
        }
        Forecast::Returned(result) => {
            if !pending.is_poll() {
                write_remaining_time(node, id, &pending);
            }
            Action::Return(result)
        }
        Forecast::Blocks if pending.is_poll() => end_empty_poll(node, id, &call),
        Forecast::Blocks => wait_for_files(node, id, &call, Some(files)),
        Forecast::FindsNothing => {
            tracee.set_result((-EAGAIN).into());
            end_call(node, id, 0);
            count_poll(node, id)
        }
    })
}

/// Suspends a thread whose attempt of `call` has blocked.
pub(super) fn wait_after_attempt(node: &mut Node, id: ThreadId, call: &Syscall) -> Action {
    // The call may have unblocked a signal that was already pending.
    if call.has_signal_mask(&node.process(id).memory) {
        node.signals.may_be_pending |= Signals::read(node.scheduler.thread(id).tracee.0).would_interrupt();
    }
    let files = copy_awaited_files(node, id, call).filter(|files| blocks_until_ready(call, files));
    wait_for_files(node, id, call, files)
}

pub(super) fn copy_awaited_files(node: &mut Node, id: ThreadId, call: &Syscall) -> Option<AwaitedFiles> {
    if node.signals.has_file_signals && node.signals.has_signalfd {
        return None;
    }
    let pid = node.scheduler.thread(id).pid;
    let interests = call.interests(&node.processes[&pid].memory)?;
    node.scheduler.watches.copy_files(pid, interests)
}

/// Suspends a thread in its pending call. Without `files`, the thread retries the call after every event.
pub(super) fn wait_for_files(
    node: &mut Node,
    id: ThreadId,
    call: &Syscall,
    files: Option<AwaitedFiles>,
) -> Action {
    let thread = node.scheduler.thread(id);
    let pid = thread.pid;
    if thread.pending.is_some_and(|pending| pending.has_waited) {
        STOP_COUNTS
            .futile_stops
            .fetch_add(node.watchdog.wait_count - node.stops_at_progress, Ordering::Relaxed);
    }

    if let Some(files) = files {
        node.scheduler.watches.add(id, pid, files);
        if call.awaited() == Awaited::Signal || node.signals.has_signalfd {
            node.scheduler.watches.end_at_signal(id);
        }
    }
    keep_waiting(node, id)
}

fn keep_waiting(node: &mut Node, id: ThreadId) -> Action {
    let action = node.scheduler.wait_in_call(id, WaitKind::Blocked);
    if !node.signals.has_file_signals {
        node.scheduler.set_aside(id);
    }
    action
}

/// Gives a blocked thread its turn: it retries its call, receives a signal, or keeps waiting.
/// If it is held at the entry of its call, this returns the call, which its owner handles again.
pub(crate) fn retry_call(node: &mut Node, id: ThreadId) -> ControlFlow<Action, Syscall> {
    node.scheduler.poll_watches();
    let tracee = node.scheduler.thread(id).tracee;
    let may_have_signals = node.signals.may_be_pending || node.signals.has_file_signals;
    let signals = if may_have_signals { Signals::read(tracee.0) } else { Signals::default() };
    let is_signalled = signals.would_interrupt();

    // sigtimedwait(2) also takes signals that are blocked.
    // So does a call with its own mask, which an injected call has ended.
    let thread = &node.scheduler.threads[&id];
    let takes_signals = |PendingCall { call, .. }| {
        call.number == libc::SYS_rt_sigtimedwait || call.has_signal_mask(&node.processes[&thread.pid].memory)
    };
    let may_take_signal = signals.has_pending() && thread.pending.is_some_and(takes_signals);
    if node.scheduler.watches.contains(id) && !is_signalled && !may_take_signal {
        return Break(keep_waiting(node, id));
    }

    node.scheduler.watches.remove(id);
    let Some(registers) = tracee.registers() else { return Break(Action::Continue) };
    let call = Syscall::from_registers(&registers);
    if !is_signalled {
        return if is_at_entry(&registers) { ControlFlow::Continue(call) } else { Break(Action::Continue) };
    }

    tracee.postpone_call(restart_code(&call));
    // With a timeout, a call on a socket is not restarted after a signal handler.
    let has_deadline = node.scheduler.thread(id).pending.is_some_and(|pending| pending.deadline.is_some());
    if has_deadline && call.timeout_option().is_some() {
        tracee.set_restart_code(RESTART_WITHOUT_HANDLER);
    }
    Break(Action::Continue)
}

/// Tells the scheduler if a signal may be pending.
pub(crate) fn note_signals(node: &mut Node) {
    if node.signals.may_be_pending {
        node.scheduler.on_signal();
    }
}
