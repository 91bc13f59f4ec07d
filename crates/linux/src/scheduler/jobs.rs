//! Job control: a signal stops a process until SIGCONT, and its parent learns of both.
//!
//! The kernel sees none of this, because the watchdog uses SIGSTOP. A stopped process just gets no turns.

use nix::libc::{self, SIGCHLD, SIGCONT};
use rumormill_node::base::hash::IndexMap;

use super::Node;
use super::queues::{Action, ThreadId, WaitKind};
use super::real_ids::with_real_ids;
use crate::machine::ids::{group_of, parent_of};
use crate::ptrace::signals::{Recipient, SignalAction, SignalInfo, queue_signal, signal_action};
use crate::system::proc::read_fdinfo;
use crate::table::{Syscall, WaitStyle};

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

/// If the thread's process is stopped, keeps this turn until it continues, and returns true.
pub(crate) fn defer_turn_if_stopped(node: &mut Node, id: ThreadId, action: Action) -> bool {
    if node.jobs.stopped.is_empty() {
        return false;
    }
    let missed_turns = node.jobs.stopped.get_mut(&node.scheduler.threads[&id].pid);
    missed_turns.map(|turns| turns.push((id, action))).is_some()
}

pub(super) fn stop_process(node: &mut Node, pid: i32, signal: i32) {
    if !node.jobs.is_stopped(pid) {
        node.jobs.stopped.insert(pid, Vec::new());
        notify_parent(node, pid, JobChange::Stopped(signal));
    }
}

pub(super) fn continue_process(node: &mut Node, pid: i32) {
    let Some(missed_turns) = node.jobs.stopped.swap_remove(&pid) else { return };
    for (id, action) in missed_turns {
        node.scheduler.wake(id, action);
    }
    notify_parent(node, pid, JobChange::Continued);
}

/// Records a change for wait(2), and sends SIGCHLD unless the parent has declined it (SA_NOCLDSTOP).
fn notify_parent(node: &mut Node, pid: i32, change: JobChange) {
    node.jobs.unreported.insert(pid, change);
    node.signals.may_be_pending = true;
    node.scheduler.retry_blocked();
    let Some(parent) = parent_of(pid) else { return };

    // Only the main thread may queue a signal that seems to come from the kernel.
    let threads = node.scheduler.find_threads(|thread| {
        thread.tracee.0 == parent && !matches!(thread.wait, Some((WaitKind::Process(_), _)))
    });
    let Some(&id) = threads.first() else { return };
    let tracee = node.scheduler.thread(id).tracee;
    let memory = &node.process(id).memory;
    let action = tracee.put_on_stack(memory, &[0; SignalAction::BYTES]).and_then(|action| {
        tracee.inject(&signal_action(SIGCHLD, 0, action.address))?;
        SignalAction::read(memory, action.address)
    });

    if action.is_ok_and(|action| !action.has_flag(libc::SA_NOCLDSTOP)) {
        let info = change.to_signal_info(pid).to_bytes();
        _ = node.inject(id, &info, &|info| queue_signal(parent, Recipient::Process, SIGCHLD, info));
    }
}

/// Answers wait4(2) or waitid(2) if it asks for a child that has stopped or continued.
pub(super) fn report_job_change(
    node: &mut Node,
    id: ThreadId,
    call: &Syscall,
    style: WaitStyle,
) -> Option<Action> {
    if node.jobs.unreported.is_empty() {
        return None;
    }

    let pid = node.scheduler.thread(id).pid;
    let is_wait4 = style == WaitStyle::Wait4;
    let [first, second, third, fourth, ..] = with_real_ids(node, id, call).arguments.map(|word| word as i32);

    // As for wait4: a process, -1 for any, 0 for the caller's group, or a negated group.
    let (target, options) = match first.cast_unsigned() {
        _ if is_wait4 => (first, third),
        libc::P_PID => (second, fourth),
        libc::P_PGID => (second.saturating_neg(), fourth),
        libc::P_PIDFD => (read_fdinfo(pid, second, "Pid:", 10) as i32, fourth),
        _ => (-1, fourth),
    };

    let (&child, &change) = node.jobs.unreported.iter().find(|(child, change)| {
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
        node.jobs.unreported.shift_remove(&child);
    }

    let child = node.ids.to_virtual(child);
    let memory = &node.processes[&pid].memory;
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
