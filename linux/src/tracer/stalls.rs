//! Holds threads back before system calls, while a `stall` fault lasts.
//!
//! A race can hide behind any call, also one that no filter traps, such as a short write(2). So during the fault threads stop at the entry
//! of every call, as without a filter. At all other times there is no further stop.

use nix::libc::{self, user_regs_struct};
use rumormill_core::base::rng::Stream;
use rumormill_core::internal::ThreadStall;

use super::Ptracer;
use crate::StallPace;
use crate::calls::Syscall;
use crate::ptrace::tracee::{RESTART_ALWAYS, would_block};
use crate::scheduler::queues::{Action, ThreadId, WaitKind};

/// The calls that write data or change files.
const WRITING_CALLS: &[(i64, &str)] = &[
    (libc::SYS_write, "write"),
    (libc::SYS_writev, "writev"),
    (libc::SYS_pwrite64, "pwrite"),
    (libc::SYS_pwritev, "pwritev"),
    (libc::SYS_pwritev2, "pwritev"),
    (libc::SYS_fsync, "fsync"),
    (libc::SYS_fdatasync, "fdatasync"),
    (libc::SYS_msync, "msync"),
    (libc::SYS_truncate, "truncate"),
    (libc::SYS_ftruncate, "ftruncate"),
    (libc::SYS_fallocate, "fallocate"),
    (libc::SYS_rename, "rename"),
    (libc::SYS_renameat, "rename"),
    (libc::SYS_renameat2, "rename"),
    (libc::SYS_link, "link"),
    (libc::SYS_linkat, "link"),
    (libc::SYS_unlink, "unlink"),
    (libc::SYS_unlinkat, "unlink"),
    (libc::SYS_mkdir, "mkdir"),
    (libc::SYS_mkdirat, "mkdir"),
];

/// The other calls that can stall. Calls for memory, signal masks and the time are left out: runtimes make many, and they share nothing.
const OTHER_CALLS: &[(i64, &str)] = &[
    (libc::SYS_futex, "futex"),
    (libc::SYS_read, "read"),
    (libc::SYS_readv, "readv"),
    (libc::SYS_pread64, "pread"),
    (libc::SYS_preadv, "preadv"),
    (libc::SYS_sendto, "send"),
    (libc::SYS_sendmsg, "sendmsg"),
    (libc::SYS_sendmmsg, "sendmmsg"),
    (libc::SYS_recvfrom, "recv"),
    (libc::SYS_recvmsg, "recvmsg"),
    (libc::SYS_connect, "connect"),
    (libc::SYS_accept, "accept"),
    (libc::SYS_accept4, "accept"),
    (libc::SYS_open, "open"),
    (libc::SYS_openat, "open"),
    (libc::SYS_close, "close"),
    (libc::SYS_lseek, "lseek"),
    (libc::SYS_stat, "stat"),
    (libc::SYS_newfstatat, "stat"),
    (libc::SYS_statx, "stat"),
    (libc::SYS_access, "access"),
    (libc::SYS_flock, "flock"),
    (libc::SYS_fcntl, "fcntl"),
    (libc::SYS_semop, "semop"),
    (libc::SYS_kill, "kill"),
    (libc::SYS_nanosleep, "sleep"),
    (libc::SYS_clock_nanosleep, "sleep"),
    (libc::SYS_sched_yield, "sched_yield"),
];

/// The stalls of a node's threads.
#[derive(Debug, Default)]
pub(crate) struct Stalls {
    /// `None` unless a fault is active.
    draws: Option<(StallPace, Stream)>,
    /// The threads whose next call is one for which a stall has been drawn already.
    repeating: Vec<ThreadId>,
    /// The stalls that have begun since the last step.
    pub(crate) begun: Vec<ThreadStall>,
}

impl Stalls {
    /// Sets how threads stall from now on. The draws go on where they were if the pace is the same.
    pub(crate) fn set_pace(&mut self, pace: Option<StallPace>) {
        if pace != self.draws.as_ref().map(|(pace, _)| *pace) {
            self.draws = pace.map(|pace| (pace, pace.stream()));
        }
        if pace.is_none() {
            self.repeating.clear();
        }
    }

    pub(super) fn is_active(&self) -> bool {
        self.draws.is_some()
    }

    /// Looks at a call that has ended. The watchdog interrupts calls at random times, so their restarts must draw nothing.
    pub(super) fn on_call_exit(&mut self, id: ThreadId, registers: &user_regs_struct) {
        let is_interrupted = would_block(registers) || registers.rax.cast_signed() == RESTART_ALWAYS;
        if self.is_active() && is_interrupted && !self.repeating.contains(&id) {
            self.repeating.push(id);
        }
    }
}

impl Ptracer {
    /// Draws whether a thread stalls before the call at whose entry it is stopped. If so, the kernel begins the call again afterwards.
    pub(super) fn stall_before(&mut self, id: ThreadId, call: &Syscall) -> Option<Action> {
        let Stalls { draws, repeating, begun } = &mut self.stalls;
        let (pace, stream) = draws.as_mut()?;
        let is_repeated = repeating.extract_if(.., |other| *other == id).count() > 0;
        let thread = self.scheduler.thread(id);
        if is_repeated || thread.pending.is_some() || thread.has_blocked_in_kernel {
            return None;
        }
        let find = |calls: &[(i64, &'static str)]| {
            calls.iter().find(|(number, _)| *number == call.number).map(|(_, name)| *name)
        };
        let writing_name = find(WRITING_CALLS);
        let name = writing_name.or_else(|| find(OTHER_CALLS))?;
        let lasts = pace.draw(stream)?;
        thread.tracee.postpone_call(RESTART_ALWAYS);
        repeating.push(id);
        let thread = self.ids.to_virtual(thread.tracee.0).cast_unsigned();
        begun.push(ThreadStall { thread, call: name, lasts, is_before_write: writing_name.is_some() });
        let deadline = self.scheduler.now.saturating_add(lasts.as_nanos());
        Some(self.scheduler.wait(id, WaitKind::Throttled, Some(deadline)))
    }
}
