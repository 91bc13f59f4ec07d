//! Job control: a signal stops a process until SIGCONT, and its parent learns of both.
//!
//! The kernel sees none of this, because the [watchdog](crate::ptrace::watchdog) uses SIGSTOP. A stopped process just gets no turns.

use nix::libc::{self, SIGCHLD, SIGCONT};
use rumormill_core::base::hash::IndexMap;

use super::Ptracer;
use crate::calls::Syscall;
use crate::machine::ids::{group_of, parent_of};
use crate::ptrace::signals::{Recipient, SignalAction, SignalInfo};
use crate::scheduler::queues::{Action, ThreadId, WaitKind};
use crate::system::proc::read_fdinfo;

/// What signals have done to the processes of a node, by real ids, as far as the kernel does not know it.
#[derive(Debug, Default)]
pub(super) struct Jobs {
    /// The stopped processes, with the turns that their threads have missed.
    stopped: IndexMap<i32, Vec<(ThreadId, Action)>>,
    /// The last change of each process, until its parent has waited for that.
    unreported: IndexMap<i32, JobChange>,
    /// The real-time signals that have ended processes. The kernel got SIGKILL in their place.
    exit_signals: IndexMap<i32, i32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum JobChange {
    /// The process was stopped by this signal.
    Stopped(i32),
    Continued,
}

impl JobChange {
    fn to_signal_info(self, child: i32) -> SignalInfo {
        match self {
            JobChange::Stopped(signal) => SignalInfo::of_child(child, libc::CLD_STOPPED, signal),
            JobChange::Continued => SignalInfo::of_child(child, libc::CLD_CONTINUED, SIGCONT),
        }
    }
}

impl Jobs {
    pub(super) fn is_stopped(&self, pid: i32) -> bool {
        self.stopped.contains_key(&pid)
    }

    pub(super) fn exit_signal(&self, pid: i32) -> Option<i32> {
        self.exit_signals.get(&pid).copied()
    }

    pub(super) fn set_exit_signal(&mut self, pid: i32, signal: i32) {
        self.exit_signals.insert(pid, signal);
    }

    /// Forgets an earlier process with the same real id.
    pub(super) fn on_start(&mut self, pid: i32) {
        self.exit_signals.swap_remove(&pid);
    }

    pub(super) fn on_exit(&mut self, pid: i32) {
        self.stopped.swap_remove(&pid);
        self.unreported.shift_remove(&pid);
    }
}

impl Ptracer {
    /// If the thread's process is stopped, keeps this turn until it continues, and returns true.
    pub(super) fn defer_turn_if_stopped(&mut self, id: ThreadId, action: Action) -> bool {
        if self.jobs.stopped.is_empty() {
            return false;
        }
        let missed_turns = self.jobs.stopped.get_mut(&self.scheduler.threads[&id].pid);
        missed_turns.map(|turns| turns.push((id, action))).is_some()
    }

    pub(super) fn stop_process(&mut self, pid: i32, signal: i32) {
        if !self.jobs.is_stopped(pid) {
            self.jobs.stopped.insert(pid, Vec::new());
            self.notify_parent(pid, JobChange::Stopped(signal));
        }
    }

    pub(super) fn continue_process(&mut self, pid: i32) {
        let Some(missed_turns) = self.jobs.stopped.swap_remove(&pid) else { return };
        for (id, action) in missed_turns {
            self.scheduler.wake(id, action);
        }
        self.notify_parent(pid, JobChange::Continued);
    }

    /// Records a change for wait(2), and sends SIGCHLD unless the parent has declined it (SA_NOCLDSTOP).
    fn notify_parent(&mut self, pid: i32, change: JobChange) {
        self.jobs.unreported.insert(pid, change);
        self.may_have_signals = true;
        self.scheduler.retry_blocked();
        let Some(parent) = parent_of(pid) else { return };
        // Only the main thread may queue a signal that seems to come from the kernel.
        let threads = self.scheduler.find_threads(|thread| {
            thread.tracee.0 == parent && !matches!(thread.wait, Some((WaitKind::Process(_), _)))
        });
        let Some(&id) = threads.first() else { return };
        let (tracee, memory) = (self.scheduler.thread(id).tracee, &self.environment(id).memory);
        let action = tracee.put_on_stack(memory, &[0; SignalAction::BYTES]).and_then(|action| {
            tracee.inject(&Syscall::signal_action(SIGCHLD, 0, action.address))?;
            SignalAction::read(memory, action.address)
        });
        if action.is_ok_and(|action| !action.has_flag(libc::SA_NOCLDSTOP)) {
            let info = change.to_signal_info(pid).to_bytes();
            _ = self
                .inject(id, &info, &|info| Syscall::queue_signal(parent, Recipient::Process, SIGCHLD, info));
        }
    }

    /// Answers wait4(2) or waitid(2) if it asks for a child that has stopped or continued.
    pub(super) fn report_job_change(&mut self, id: ThreadId, call: &Syscall) -> Option<Action> {
        if self.jobs.unreported.is_empty() {
            return None;
        }
        let (pid, is_wait4) = (self.scheduler.thread(id).pid, call.number == libc::SYS_wait4);
        let [first, second, third, fourth, ..] =
            self.with_real_ids(id, call).arguments.map(|word| word as i32);
        // As for wait4: a process, -1 for any, 0 for the caller's group, or a negated group.
        let (target, options) = match first.cast_unsigned() {
            _ if is_wait4 => (first, third),
            libc::P_PID => (second, fourth),
            libc::P_PGID => (second.saturating_neg(), fourth),
            libc::P_PIDFD => (read_fdinfo(pid, second, "Pid:", 10) as i32, fourth),
            _ => (-1, fourth),
        };
        let (&child, &change) = self.jobs.unreported.iter().find(|(child, change)| {
            let option = if **change == JobChange::Continued { libc::WCONTINUED } else { libc::WSTOPPED };
            let is_target = match target {
                -1 => true,
                0 => group_of(**child) == group_of(pid),
                ..0 => group_of(**child) == Some(target.saturating_neg()),
                _ => **child == target,
            };
            options & option != 0 && is_target && parent_of(**child) == Some(pid)
        })?;
        if options & libc::WNOWAIT == 0 {
            self.jobs.unreported.shift_remove(&child);
        }
        let (child, memory) = (self.ids.to_virtual(child), &self.processes[&pid].memory);
        if !is_wait4 {
            _ = change.to_signal_info(child).write(memory, call.arguments[2]);
            return Some(Action::Return(0));
        }
        let status: i32 = match change {
            JobChange::Stopped(signal) => (signal << 8) | 0x7f,
            JobChange::Continued => 0xffff,
        };
        _ = memory.write(call.arguments[1], &status.to_le_bytes());
        Some(Action::Return(child.into()))
    }
}
