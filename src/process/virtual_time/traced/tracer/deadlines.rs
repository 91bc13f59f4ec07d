//! The passing of virtual time: timers of processes expire, and waits of threads end.

use std::time::Duration;

use super::super::alarms::{Expiry, KernelTimer};
use super::super::calls::Syscall;
use super::super::environment::read_fdinfo;
use super::super::scheduler::{Action, WaitKind};
use super::super::signals::Recipient;
use super::super::sockets::SocketTable;
use super::Ptracer;

/// Real time to wait for the kernel to fire a timerfd that was set to 1 ns.
const KERNEL_TIMER_DELAY: Duration = Duration::from_millis(1);

impl Ptracer {
    /// Advances the clocks of all processes. The clocks never go back, even if a fault has set the node's clock back.
    pub(in super::super) fn advance_to(&mut self, now: u64) {
        self.scheduler.now = self.scheduler.now.max(now);
        self.processes.values_mut().for_each(|process| process.advance_to(now));
    }

    /// Resets virtual time to 0 without setting the program's clocks back.
    ///
    /// The clocks are first rounded up to a multiple of 100 ms. This hides the number of clock reads during startup, which varies, for
    /// example with a cold disk cache.
    pub(in super::super) fn reset_time(&mut self) {
        const GRANULARITY_NANOS: u64 = 100_000_000;
        self.advance_to((self.scheduler.now + 1).next_multiple_of(GRANULARITY_NANOS));
        self.processes.values_mut().for_each(|process| process.rebase(self.scheduler.now));
        self.scheduler.reset_time();
        self.sockets.iter_mut().for_each(SocketTable::reset_time);
    }

    /// Returns the earliest deadline of a wait or a timer.
    pub(in super::super) fn first_deadline(&self) -> Option<u64> {
        let wait = self.scheduler.first_deadline().map(|(deadline, _)| deadline);
        let retransmission = self.sockets.as_ref().and_then(SocketTable::first_deadline);
        let timer = self.first_timer().map(|(deadline, ..)| deadline);
        [wait, retransmission, timer].iter().filter_map(|deadline| *deadline).min()
    }

    /// Returns the earliest timer of all processes as `(deadline, process index, pid, timer)`. The process index breaks ties.
    fn first_timer(&self) -> Option<(u64, u64, i32, KernelTimer)> {
        let timers = self.processes.values().filter_map(|process| {
            let (deadline, timer) = process.timers.first_deadline()?;
            Some((deadline, process.process_index, process.pid, timer))
        });
        timers.min()
    }

    /// Ends the earliest wait or fires the earliest timer. Returns false if neither is due.
    pub(in super::super) fn expire_next(&mut self) -> bool {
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
        let expiry = process.timers.expire(timer);
        // Any thread of the process can run the injected call, except one that waits in vfork(2) or is exiting.
        let threads = self.scheduler.find_threads(|thread| {
            thread.pid == pid && !matches!(thread.wait, Some((WaitKind::Process(_), _)))
        });
        let Some(&id) = threads.first() else { return };
        // Errors of the injected system calls mean that the thread has ended or the file is closed.
        match expiry {
            Expiry::Nothing => {}
            Expiry::Signal { signal, recipient, info } => {
                let recipient = match recipient {
                    Recipient::Process => recipient,
                    Recipient::Thread(virtual_id) => Recipient::Thread(self.ids.to_real(virtual_id)),
                };
                _ = self.inject(id, &info, &|info| Syscall::queue_signal(pid, recipient, signal, info));
                self.may_have_signals = true;
            }
            Expiry::File(fd) => {
                let ticks = (read_fdinfo(pid, fd, "ticks:", 10) + 1).to_le_bytes();
                if self.inject(id, &ticks, &|ticks| Syscall::expire_timerfd(fd, ticks)).is_err() {
                    // Kernels without CONFIG_CHECKPOINT_RESTORE refuse this call. Let the timer expire in real time instead.
                    // An `itimerspec`: no interval, and a first expiry after 0 s and 1 ns.
                    let one_nanosecond = [0, 0, 0, 1].map(u64::to_le_bytes).concat();
                    if self.inject(id, &one_nanosecond, &|time| Syscall::set_timerfd(fd, time)).is_ok() {
                        std::thread::sleep(KERNEL_TIMER_DELAY);
                    }
                }
            }
        }
        self.scheduler.retry_blocked();
    }
}
