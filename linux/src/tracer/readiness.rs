//! Saves the ptrace stops of calls that may block. An attempt (`blocking`) takes two stops, and so does each retry.
//!
//! - A call that is [certain to complete](crate::scheduler::forecast) just runs.
//! - A thread whose call is certain to block is held at the call's entry. So an input for a blocking reader takes one stop in all.
//! - A blocked thread is not resumed while its [watched files](crate::scheduler::watches) are not ready.
//!
//! Each of these has the same effect on the program and on the scheduler as the attempt that it replaces.

use std::sync::atomic::Ordering;

use nix::libc::{self, EAGAIN};

use super::Ptracer;
use crate::STOP_COUNTS;
use crate::calls::{Awaited, Syscall};
use crate::ptrace::signals::Signals;
use crate::ptrace::tracee::{RESTART_WITHOUT_HANDLER, is_at_entry, restart_code};
use crate::scheduler::forecast::{Forecast, blocks_until_ready, forecast};
use crate::scheduler::queues::{Action, PendingCall, ThreadId, WaitKind};
use crate::scheduler::watches::AwaitedFiles;

/// Features of Linux that a node has used, and that the tracer cannot observe through copies of files.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct WatchLimits {
    /// A signalfd is ready only for the process that has the signal. If another process polls an epoll instance that contains a ready
    /// signalfd, the event is even lost. So polls have no forecast, and each signal ends all watches.
    has_signalfd: bool,
    /// A file may cause a signal at any time. So each blocked thread is checked for signals after every event. If the node has a signalfd,
    /// too, no thread is watched.
    has_file_signals: bool,
}

impl Ptracer {
    /// Handles a thread's pending call without an attempt, if its outcome is certain. The thread is stopped at the call's entry.
    pub(super) fn follow_forecast(&mut self, id: ThreadId) -> Option<Action> {
        let thread = self.scheduler.thread(id);
        let (tracee, pid) = (thread.tracee, thread.pid);
        let pending = thread.pending.filter(|pending| {
            pending.bytes_done == 0 && pending.moved_fd.is_none() && !thread.has_blocked_in_kernel
        })?;
        let call = pending.call;
        if self.watch_limits.has_signalfd && !matches!(call.awaited(), Awaited::Data | Awaited::Room) {
            return None;
        }
        let files = self.copy_awaited_files(id, &call)?;
        Some(match forecast(&call, &self.processes[&pid].memory, &files)? {
            Forecast::Completes => {
                self.end_call(id, 0);
                Action::Continue
            }
            Forecast::Returned(result) => {
                if !pending.is_poll() {
                    self.write_remaining_time(id, &pending);
                }
                Action::Return(result)
            }
            Forecast::Blocks if pending.is_poll() => self.end_empty_poll(id, &call),
            Forecast::Blocks => self.wait_for_files(id, &call, Some(files)),
            Forecast::FindsNothing => {
                tracee.set_result((-EAGAIN).into());
                self.end_call(id, 0);
                self.count_poll(id)
            }
        })
    }

    /// Suspends a thread whose attempt of `call` has blocked.
    pub(super) fn wait_after_attempt(&mut self, id: ThreadId, call: &Syscall) -> Action {
        // The call may have unblocked a signal that was already pending.
        if call.has_signal_mask(&self.environment(id).memory) {
            self.may_have_signals |= Signals::read(self.scheduler.thread(id).tracee.0).would_interrupt();
        }
        let files = self.copy_awaited_files(id, call).filter(|files| blocks_until_ready(call, files));
        self.wait_for_files(id, call, files)
    }

    /// Suspends a thread at the entry of a call on a simulated socket that has to wait.
    pub(super) fn wait_for_socket(&mut self, id: ThreadId, call: &Syscall) -> Action {
        let waits_for_input = matches!(call.awaited(), Awaited::Data | Awaited::Connection);
        let files = if waits_for_input { self.copy_awaited_files(id, call) } else { None };
        self.wait_for_files(id, call, files)
    }

    fn copy_awaited_files(&mut self, id: ThreadId, call: &Syscall) -> Option<AwaitedFiles> {
        if self.watch_limits.has_file_signals && self.watch_limits.has_signalfd {
            return None;
        }
        let pid = self.scheduler.thread(id).pid;
        let interests = call.interests(&self.processes[&pid].memory)?;
        self.scheduler.watches.copy_files(pid, interests)
    }

    /// Suspends a thread in its pending call. Without `files`, the thread retries the call after every event.
    fn wait_for_files(&mut self, id: ThreadId, call: &Syscall, files: Option<AwaitedFiles>) -> Action {
        let thread = self.scheduler.thread(id);
        let pid = thread.pid;
        if thread.pending.is_some_and(|pending| pending.has_waited) {
            STOP_COUNTS
                .futile_stops
                .fetch_add(self.watchdog.wait_count - self.stops_at_progress, Ordering::Relaxed);
        }
        if let Some(files) = files {
            self.scheduler.watches.add(id, pid, files);
            if call.awaited() == Awaited::Signal || self.watch_limits.has_signalfd {
                self.scheduler.watches.end_at_signal(id);
            }
        }
        self.keep_waiting(id)
    }

    fn keep_waiting(&mut self, id: ThreadId) -> Action {
        let action = self.scheduler.wait_in_call(id, WaitKind::Blocked);
        if !self.watch_limits.has_file_signals {
            self.scheduler.set_aside(id);
        }
        action
    }

    /// Gives a blocked thread its turn: it retries its call, receives a signal, or keeps waiting.
    pub(super) fn retry_call(&mut self, id: ThreadId) -> Action {
        self.scheduler.poll_watches();
        let tracee = self.scheduler.thread(id).tracee;
        let may_have_signals = self.may_have_signals || self.watch_limits.has_file_signals;
        let signals = if may_have_signals { Signals::read(tracee.0) } else { Signals::default() };
        let is_signalled = signals.would_interrupt();
        // sigtimedwait(2) also takes signals that are blocked. So does a call with its own mask, which an injected call has ended.
        let thread = &self.scheduler.threads[&id];
        let takes_signals = |PendingCall { call, .. }| {
            call.number == libc::SYS_rt_sigtimedwait
                || call.has_signal_mask(&self.processes[&thread.pid].memory)
        };
        let may_take_signal = signals.has_pending() && thread.pending.is_some_and(takes_signals);
        if self.scheduler.watches.contains(id) && !is_signalled && !may_take_signal {
            return self.keep_waiting(id);
        }
        self.scheduler.watches.remove(id);
        let Some(registers) = tracee.registers() else { return Action::Continue };
        let call = Syscall::from_registers(&registers);
        if !is_signalled {
            return if is_at_entry(&registers) { self.handle_call(id, call) } else { Action::Continue };
        }
        tracee.postpone_call(restart_code(&call));
        // With a timeout, a call on a socket is not restarted after a signal handler.
        let has_deadline =
            self.scheduler.thread(id).pending.is_some_and(|pending| pending.deadline.is_some());
        if has_deadline && call.timeout_option().is_some() {
            tracee.set_restart_code(RESTART_WITHOUT_HANDLER);
        }
        Action::Continue
    }

    pub(super) fn has_signalfd(&self) -> bool {
        self.watch_limits.has_signalfd
    }

    /// Tells the scheduler if a signal may be pending.
    pub(super) fn note_signals(&mut self) {
        if self.may_have_signals {
            self.scheduler.on_signal();
        }
    }

    /// Ends the watches that a call makes unreliable. Returns `None` unless the call closes descriptors.
    pub(super) fn handle_descriptor_call(&mut self, id: ThreadId, call: &Syscall) -> Option<Action> {
        let opens_signalfd = matches!(call.number, libc::SYS_signalfd | libc::SYS_signalfd4);
        if opens_signalfd || call.requests_file_signals() {
            self.watch_limits.has_signalfd |= opens_signalfd;
            self.watch_limits.has_file_signals |= !opens_signalfd;
            self.scheduler.end_all_watches();
        }
        let fds = call.closed_fds()?;
        let pid = self.scheduler.thread(id).pid;
        let threads = self.scheduler.watches.take_closed(pid, &fds);
        self.scheduler.bring_back(&threads);
        Some(self.close_files(id, call, &fds))
    }
}
