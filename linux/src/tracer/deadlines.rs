//! The passing of virtual time: timers of processes expire, and waits of threads end.

use super::Ptracer;
use crate::calls::{Syscall, SyscallTimeout};
use crate::machine::clocks::ClockKind;
use crate::machine::timers::{Expiry, KernelTimer};
use crate::network::SocketTable;
use crate::ptrace::signals::Recipient;
use crate::scheduler::queues::{Action, Thread, ThreadId, WaitKind};

impl Ptracer {
    /// Advances the clocks of all processes. They never go back.
    pub fn advance_to(&mut self, now: u64) {
        self.scheduler.now = self.scheduler.now.max(now);
        self.processes.values_mut().for_each(|process| process.advance_to(now));
        self.update_file_time();
    }

    /// Gives the files that change from now on the time of the node's wall clock.
    pub fn update_file_time(&self) {
        if let Some(process) = self.processes.get(&self.root_pid) {
            self.host.lock().files.set_time(process.clock.read_at(ClockKind::Wall, self.scheduler.now));
        }
    }

    /// Lets the wall clock jump, so that it is this far ahead of the monotonic clock. Waits until a wall time move with it.
    pub fn set_wall_offset(&mut self, nanos: i64) {
        let Some(previous) = self.processes.get(&self.root_pid).map(|root| root.clock.wall_offset_nanos())
        else {
            return;
        };
        if previous == Some(nanos) {
            return;
        }
        for process in self.processes.values_mut() {
            // This fails only if the process has ended.
            _ = process.clock.set_wall_offset(&process.memory, nanos);
        }
        let awaits_wall_time = |thread: &Thread| {
            let timeout =
                thread.pending.map(|pending| pending.call.timeout(&self.processes[&thread.pid].memory));
            matches!(timeout, Some(SyscallTimeout::At(ClockKind::Wall, _)))
        };
        for id in self.scheduler.find_threads(awaits_wall_time) {
            self.scheduler.move_deadline(id, previous.unwrap_or(0).saturating_sub(nanos));
        }
    }

    /// Resets virtual time to 0 without setting the program's clocks back.
    ///
    /// The clocks are first rounded up to a multiple of 100 ms. This hides the number of clock reads during startup, which varies, for
    /// example with a cold disk cache.
    pub fn reset_time(&mut self) {
        const GRANULARITY_NANOS: u64 = 100_000_000;
        self.advance_to((self.scheduler.now + 1).next_multiple_of(GRANULARITY_NANOS));
        self.processes.values_mut().for_each(|process| process.clock.rebase(self.scheduler.now));
        self.scheduler.reset_time();
        self.sockets.iter_mut().for_each(SocketTable::reset_time);
    }

    /// Returns the earliest deadline of a wait or a timer.
    pub fn first_deadline(&self) -> Option<u64> {
        let wait = self.scheduler.first_deadline().map(|(deadline, _)| deadline);
        let retransmission = self.sockets.as_ref().and_then(SocketTable::first_deadline);
        let timer = self.first_timer().map(|(deadline, ..)| deadline);
        [wait, retransmission, timer].iter().filter_map(|deadline| *deadline).min()
    }

    /// Returns the earliest timer of all processes as `(deadline, process index, pid, timer)`. The process index breaks ties.
    fn first_timer(&self) -> Option<(u64, u64, i32, KernelTimer)> {
        let timers = self.processes.values().filter_map(|process| {
            let (deadline, timer) = process.timers.first_deadline(&process.clock)?;
            Some((deadline, process.process_index, process.pid, timer))
        });
        timers.min()
    }

    /// Ends the earliest wait or fires the earliest timer. Returns false if neither is due.
    pub fn expire_next(&mut self) -> bool {
        let Some(due) = self.first_deadline().filter(|due| *due <= self.scheduler.now) else { return false };
        match (self.first_timer(), self.scheduler.first_deadline()) {
            (Some((deadline, _, pid, timer)), _) if deadline == due => self.fire_timer(pid, timer),
            (_, Some((deadline, id))) if deadline == due => self.scheduler.wake(id, Action::TimeOut),
            // A TCP retransmission or probe is due. `SocketTable::exchange` sends it once the node is idle.
            _ => {}
        }
        true
    }

    /// Expires a timer, and injects the system call that queues its signal or makes its timerfd readable.
    fn fire_timer(&mut self, pid: i32, timer: KernelTimer) {
        let Some(process) = self.processes.get_mut(&pid) else { return };
        match process.timers.expire(timer, &process.clock) {
            Expiry::Nothing => {}
            Expiry::Signal { signal, recipient, info } => {
                let Some(id) = self.find_thread_for_injection(pid) else { return };
                let recipient = match recipient {
                    Recipient::Process => recipient,
                    Recipient::Thread(virtual_id) => Recipient::Thread(self.ids.to_real(virtual_id)),
                };
                // This fails only if the thread has ended.
                _ = self.inject(id, &info, &|info| Syscall::queue_signal(pid, recipient, signal, info));
                self.may_have_signals = true;
            }
            Expiry::File(timerfd, count) => self.expire_timerfd(timerfd, count),
        }
        self.scheduler.retry_blocked();
    }

    /// Returns a thread of a process that can run an injected call: any that does not wait in vfork(2) and is not exiting.
    pub(super) fn find_thread_for_injection(&self, pid: i32) -> Option<ThreadId> {
        let is_usable =
            |thread: &Thread| thread.pid == pid && !matches!(thread.wait, Some((WaitKind::Process(_), _)));
        self.scheduler.find_threads(is_usable).first().copied()
    }
}
