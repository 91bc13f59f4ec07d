//! Holds threads back before system calls: while a `stall` fault lasts, and after a change of a file.
//!
//! A race can hide behind any call, also one that no filter traps, such as a short write(2). So during the
//! fault threads stop at the entry of every call, as without a filter. At all other times there is no further
//! stop.

use nix::libc::user_regs_struct;
use rumormill_node::base::rng::Stream;
use rumormill_node::node::kernel::ThreadStall;

use super::queues::{Action, Scheduler, ThreadId, WaitKind};
use crate::StallPace;
use crate::machine::ids::Ids;
use crate::ptrace::tracee::{RESTART_ALWAYS, would_block};
use crate::table::Syscall;

/// The time that passes after a change of a file, in nanoseconds.
/// A fault can begin only between two instants.
const CHANGE_NANOS: u64 = 20_000;

/// The stalls of a node's threads.
#[derive(Debug, Default)]
pub(crate) struct Stalls {
    /// `None` unless a fault is active.
    draws: Option<(StallPace, Stream)>,
    /// The threads whose next call is one for which a stall has been drawn already.
    repeating: Vec<ThreadId>,
    /// The stalls that have begun since the last step.
    pub(crate) begun: Vec<ThreadStall>,
    /// Whether time passes after each change of a file, and how often it has since the last step.
    pub(crate) separates_changes: bool,
    pub(crate) separation_count: u32,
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

    pub(crate) fn is_active(&self) -> bool {
        self.draws.is_some()
    }

    /// Looks at a call that has ended.
    /// The watchdog interrupts calls at random times, so their restarts must draw nothing.
    pub(crate) fn on_call_exit(&mut self, id: ThreadId, registers: &user_regs_struct) {
        let is_interrupted = would_block(registers) || registers.rax.cast_signed() == RESTART_ALWAYS;
        if self.is_active() && is_interrupted && !self.repeating.contains(&id) {
            self.repeating.push(id);
        }
    }

    /// Lets a thread wait before a trapped call, if `take_change` says that a file has just changed.
    pub(crate) fn wait_after_change(
        &mut self,
        scheduler: &mut Scheduler,
        id: ThreadId,
        call: &Syscall,
        take_change: impl FnOnce() -> bool,
    ) -> Option<Action> {
        let thread = scheduler.thread(id);
        let is_first_try = thread.pending.is_none() && !thread.has_blocked_in_kernel;
        if !self.separates_changes || !is_first_try || call.row().stall_name.is_none() || !take_change() {
            return None;
        }
        thread.tracee.postpone_call(RESTART_ALWAYS);
        self.separation_count += 1;
        let deadline = scheduler.now.saturating_add(CHANGE_NANOS);
        Some(scheduler.wait(id, WaitKind::Stalled, Some(deadline)))
    }

    /// Draws whether a thread stalls before the call at whose entry it is stopped.
    /// If so, the kernel begins the call again afterwards.
    pub(crate) fn stall_before(
        &mut self,
        scheduler: &mut Scheduler,
        ids: &Ids,
        id: ThreadId,
        call: &Syscall,
    ) -> Option<Action> {
        let Stalls { draws, repeating, begun, .. } = self;
        let (pace, stream) = draws.as_mut()?;
        let is_repeated = repeating.extract_if(.., |other| *other == id).count() > 0;
        let thread = scheduler.thread(id);
        if is_repeated || thread.pending.is_some() || thread.has_blocked_in_kernel {
            return None;
        }

        let name = call.row().stall_name?;
        let lasts = pace.draw(stream)?;
        thread.tracee.postpone_call(RESTART_ALWAYS);
        repeating.push(id);

        let thread = ids.to_virtual(thread.tracee.0).cast_unsigned();
        begun.push(ThreadStall { thread, call: name, lasts, is_before_write: call.row().stalls_write });
        let deadline = scheduler.now.saturating_add(lasts.as_nanos());
        Some(scheduler.wait(id, WaitKind::Stalled, Some(deadline)))
    }
}
